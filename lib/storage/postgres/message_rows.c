/* message_rows.c - converts between shared messages and the rows of the table "message", in which a single server
 * stores its local queues (backend/queue/local_message.c). A cluster has such rows from tables of version 2 and from
 * `queue import`, and adopts them once their owner is gone. `queue export` writes shared messages in that format, and
 * the engine reads every message in it.
 *
 * A row is an ID, the time when it was sent, the body, and three texts for each attribute. A number has eight bytes,
 * little-endian. A text is its length, its bytes and a NUL. */
#include <stdio.h>
#include <stdlib.h>

#include <lambdainvoke/destination.h>

#include "base/number.h"
#include "base/random.h"
#include "storage/postgres/message.h"

enum {
    NUMBER_SIZE = 8,
    HEAD_SIZE = sizeof(li_id) + NUMBER_SIZE,
    SEQUENCE_DIGITS = 16,
    ADOPTED_AT_ONCE = 100,
    CALLS_OF_ROW = 3
};

static const char source_name[] = "DeadLetterQueueSourceArn", id_name[] = "MessageDeduplicationId";

/* ---- the format */

/* Returns 0 if data is too short. */
static uint64_t number_at(li_slice data, size_t at)
{
    return data.len >= at + NUMBER_SIZE ? lii_read_le(data.ptr + at, NUMBER_SIZE) : 0;
}

/* Reads n texts at *at, and moves past them. Returns 0 if the row ends before. */
static int read_texts(li_slice row, size_t *at, li_slice *texts, size_t n)
{
    for (; n > 0; n--, texts++) {
        if (row.len <= *at + NUMBER_SIZE || number_at(row, *at) >= row.len - *at - NUMBER_SIZE)
            return 0;
        *texts = lii_piece(row.ptr + *at + NUMBER_SIZE, (size_t)number_at(row, *at));
        *at += NUMBER_SIZE + texts->len + 1;
    }
    return 1;
}

static int is_system(const li_slice attribute[3], const char *name)
{
    return lii_slice_is(attribute[0], name) && lii_slice_is(attribute[1], LI_ATTRIBUTE_SYSTEM);
}

static void add_system_attribute(lii_buf *out, const char *name, li_slice value)
{
    const li_slice texts[3] = { lii_slice(name, LI_Z), LII_S(LI_ATTRIBUTE_SYSTEM), value };
    size_t i;

    for (i = 0; i < 3; i++) {
        lii_buf_add_le(out, texts[i].len, NUMBER_SIZE);
        lii_buf_add(out, texts[i].ptr, texts[i].len);
        lii_buf_add_byte(out, '\0');
    }
}

/* A redrive or a move changes only columns, so those take precedence over the data. A FIFO dead letter has its ID as
 * its deduplication ID. */
void lii_pg_message_row(const lii_pg *q, const PGresult *result, int row, int column, int is_fifo, lii_buf *out)
{
    li_slice source = lii_pg_bytes(result, row, column + 2);
    li_slice data = lii_pg_bytes(result, row, column + 3);
    li_slice texts[3];
    int has_new_id = is_fifo && source.len > 0;
    char text[LI_ID_TEXT_SIZE];
    size_t at = HEAD_SIZE;
    size_t from;
    li_id id;

    memcpy(&id, lii_pg_bytes(result, row, column).ptr, sizeof id);
    lii_buf_clear(out);
    lii_buf_add(out, &id, sizeof id);
    lii_buf_add_le(out, lii_pg_from_db(q, lii_pg_number(result, row, column + 1)), NUMBER_SIZE);
    if (read_texts(data, &at, texts, 1))
        lii_buf_add(out, data.ptr + HEAD_SIZE, at - HEAD_SIZE);
    for (from = at; read_texts(data, &at, texts, 3); from = at)
        if (!is_system(texts, source_name) && !(has_new_id && is_system(texts, id_name)))
            lii_buf_add(out, data.ptr + from, at - from);
    if (source.len > 0)
        add_system_attribute(out, source_name, source);
    if (has_new_id) {
        li_id_format(&id, text);
        add_system_attribute(out, id_name, lii_slice(text, LI_Z));
    }
}

/* ---- adopting */

/* What a row holds: a message, its state, or a deduplication ID. */
enum { ROW_MESSAGE = '\0', ROW_STATE = '.', ROW_ID = '#' };

/* A row of LII_PG_OWNED. Its key is QUEUE:SEQUENCE, followed by its kind. */
typedef struct owned_row {
    li_slice key, value, state;
    li_slice queue, group, source;
    uint64_t owner, sequence;
    char kind;
} owned_row;

/* Returns 0 if the row is damaged. It then stays where it is. */
static int read_owned(const PGresult *result, int i, owned_row *r)
{
    char digits[SEQUENCE_DIGITS + 2] = "";
    size_t at = HEAD_SIZE;
    size_t rest;
    const char *colon;
    li_slice texts[3];

    *r = (owned_row){ lii_pg_bytes(result, i, 0), lii_pg_bytes(result, i, 2), lii_pg_bytes(result, i, 3),
                      .owner = lii_pg_number(result, i, 1) };
    colon = memchr(r->key.ptr, ':', r->key.len);
    r->queue = lii_piece(r->key.ptr, colon ? (size_t)(colon - r->key.ptr) : 0);
    rest = r->key.len - r->queue.len - 1;
    if (!colon || rest < SEQUENCE_DIGITS || rest > SEQUENCE_DIGITS + 1)
        return 0;
    memcpy(digits, colon + 1, rest);
    r->kind = digits[SEQUENCE_DIGITS];
    r->sequence = strtoull(digits, NULL, 16);
    if (r->kind != ROW_MESSAGE)
        return r->kind == ROW_STATE || (r->kind == ROW_ID && r->value.len > HEAD_SIZE);
    if (!read_texts(r->value, &at, texts, 1))
        return 0;
    while (read_texts(r->value, &at, texts, 3))
        if (is_system(texts, source_name))
            r->source = texts[2];
        else if (is_system(texts, "MessageGroupId") && memchr(r->queue.ptr, '.', r->queue.len))
            r->group = texts[2];
    return r->group.len > 0 || !memchr(r->queue.ptr, '.', r->queue.len);
}

static void add_pair(lii_pg_call *call, int sql, li_slice first, li_slice second)
{
    lii_pg_call_init(call, sql);
    lii_pg_add_bytes(call, first.ptr, first.len);
    lii_pg_add_bytes(call, second.ptr, second.len);
}

/* A state has the receive count, the time of the first receive, the time of writing, the end of the delay or the
 * visibility timeout, and optionally the receives from other queues. */
static void add_message(lii_pg *q, lii_pg_call *call, const owned_row *r, uint64_t now_ms)
{
    uint64_t visible_ms = lii_pg_to_db(q, number_at(r->state, 3 * NUMBER_SIZE));
    uint64_t first_ms = number_at(r->state, NUMBER_SIZE);
    uint64_t sent_ms = lii_pg_to_db(q, number_at(r->value, sizeof(li_id)));

    if (visible_ms <= now_ms)
        visible_ms = lii_pg_visible_at(sent_ms < now_ms ? sent_ms : now_ms, 0);
    lii_pg_add_bytes(call, r->group.ptr, r->group.len);
    lii_pg_add_number(call, visible_ms);
    lii_pg_add_number(call, number_at(r->state, 0) & INT32_MAX);
    lii_pg_add_number(call, first_ms > 0 ? lii_pg_to_db(q, first_ms) : 0);
    lii_pg_add_number(call, number_at(r->state, 4 * NUMBER_SIZE) & INT32_MAX);
    lii_pg_add_bytes(call, r->source.ptr, r->source.len);
    lii_pg_add_bytes(call, r->value.ptr, r->value.len);
}

/* Returns the number of calls that adopt the row. A state row follows its message, which has been adopted with it. */
static size_t add_adoption(lii_pg *q, const owned_row *r, lii_pg_call *calls)
{
    int is_grouped = r->group.len > 0;
    lii_pg_call *call = &calls[0];

    if (is_grouped) {
        add_pair(&calls[0], LII_PG_LOCK_QUEUE, r->queue, r->queue);
        call = &calls[1];
        add_pair(&calls[2], LII_PG_HEAD, r->queue, r->group);
    }
    if (r->kind == ROW_STATE)
        lii_pg_call_init(call, LII_PG_DROP_OWNED);
    else if (r->kind == ROW_ID)
        lii_pg_call_init(call, LII_PG_ADOPT_ID);
    else
        lii_pg_call_init(call, LII_PG_ADOPT);
    lii_pg_add_bytes(call, r->key.ptr, r->key.len);
    lii_pg_add_number(call, r->owner);
    if (r->kind == ROW_STATE)
        return 1;
    lii_pg_add_bytes(call, r->queue.ptr, r->queue.len);
    lii_pg_add_bytes(call, r->value.ptr, sizeof(li_id));
    lii_pg_add_number(call, lii_pg_to_db(q, number_at(r->value, sizeof(li_id))));
    if (r->kind == ROW_ID) {
        lii_pg_add_number(call, r->sequence);
        lii_pg_add_bytes(call, r->value.ptr + HEAD_SIZE, r->value.len - HEAD_SIZE);
    } else {
        add_message(q, call, r, lii_pg_message_now(q));
    }
    return is_grouped ? CALLS_OF_ROW : 1;
}

static li_status adopt_page(lii_pg *q, const PGresult *page)
{
    lii_pg_call *calls = lii_calloc(&q->allocator, 1 + ADOPTED_AT_ONCE * CALLS_OF_ROW, sizeof *calls);
    PGresult *results[1 + ADOPTED_AT_ONCE * CALLS_OF_ROW];
    lii_pg_link *link = &q->messages->watch;
    li_status status;
    owned_row row;
    size_t n = 0;
    int i;

    if (!calls)
        return LI_E_NOMEM;
    lii_pg_call_init(&calls[n++], LII_PG_OPTIONS);
    for (i = 0; i < PQntuples(page); i++)
        if (read_owned(page, i, &row))
            n += add_adoption(q, &row, &calls[n]);
    pthread_mutex_lock(&link->lock);
    status = lii_pg_ask(q, link, calls, n, results, NULL);
    pthread_mutex_unlock(&link->lock);
    lii_pg_clear(results, n);
    lii_free(&q->allocator, calls);
    return status;
}

li_status lii_pg_messages_adopt(lii_pg *q)
{
    PGresult *page = NULL;
    PGresult *last;
    lii_pg_call call;
    li_status status;

    do {
        li_slice after_key = LII_S("");
        uint64_t after_owner = 0;

        last = page;
        if (last) {
            after_key = lii_pg_bytes(last, ADOPTED_AT_ONCE - 1, 0);
            after_owner = lii_pg_number(last, ADOPTED_AT_ONCE - 1, 1);
        }
        lii_pg_call_init(&call, LII_PG_OWNED);
        lii_pg_add_bytes(&call, after_key.ptr, after_key.len);
        lii_pg_add_number(&call, after_owner);
        lii_pg_add_number(&call, q->owner);
        lii_pg_add_number(&call, ADOPTED_AT_ONCE);
        status = lii_pg_message_ask(q, &q->messages->watch, LII_PG_OPTIONS, &call, &page);
        PQclear(last);
        if (status == LI_OK && PQntuples(page) > 0)
            status = adopt_page(q, page);
    } while (status == LI_OK && PQntuples(page) == ADOPTED_AT_ONCE);
    PQclear(page);
    return status;
}

/* ---- exporting */

typedef struct message_export {
    lii_pg *q;
    lii_buf value;
    li_status (*each)(void *user, li_slice key, li_slice value);
    void *user;
} message_export;

/* Both statements begin with the queue, a text and the sequence number. */
static li_status export_value(message_export *x, const PGresult *page, int i, const char *suffix)
{
    char key[LII_PG_QUEUE_NAME + SEQUENCE_DIGITS + 3];

    snprintf(key, sizeof key, "%.*s:%016llx%s", LII_TEXT(lii_pg_bytes(page, i, 0)),
             (unsigned long long)lii_pg_number(page, i, 2), suffix);
    if (x->value.status != LI_OK)
        return x->value.status;
    return x->each(x->user, lii_slice(key, LI_Z), lii_piece(x->value.data, x->value.len));
}

static li_status export_message(message_export *x, const PGresult *page, int i)
{
    uint64_t sent_ms = lii_pg_number(page, i, 6);
    uint64_t visible_ms = lii_pg_number(page, i, 9);
    li_status status;

    lii_pg_message_row(x->q, page, i, 5, lii_pg_bytes(page, i, 1).len > 0, &x->value);
    status = export_value(x, page, i, "");
    if (status != LI_OK || (lii_pg_number(page, i, 3) == 0 && visible_ms <= sent_ms))
        return status;
    lii_buf_clear(&x->value);
    lii_buf_add_le(&x->value, lii_pg_number(page, i, 3), NUMBER_SIZE);
    lii_buf_add_le(&x->value, lii_pg_number(page, i, 4), NUMBER_SIZE);
    lii_buf_add_le(&x->value, sent_ms, NUMBER_SIZE);
    lii_buf_add_le(&x->value, visible_ms, NUMBER_SIZE);
    if (lii_pg_number(page, i, 10) > 0)
        lii_buf_add_le(&x->value, lii_pg_number(page, i, 10), NUMBER_SIZE);
    return export_value(x, page, i, ".");
}

static li_status export_id(message_export *x, const PGresult *page, int i)
{
    lii_buf_clear(&x->value);
    lii_buf_add(&x->value, lii_pg_bytes(page, i, 3).ptr, sizeof(li_id));
    lii_buf_add_le(&x->value, lii_pg_number(page, i, 4), NUMBER_SIZE);
    lii_buf_add(&x->value, lii_pg_bytes(page, i, 1).ptr, lii_pg_bytes(page, i, 1).len);
    return export_value(x, page, i, "#");
}

static li_status export_table(message_export *x, int sql,
                              li_status (*one)(message_export *x, const PGresult *page, int i), li_error *err)
{
    PGresult *page = NULL;
    PGresult *last;
    lii_pg_call call;
    li_status status;
    int i = 0;

    do {
        last = page;
        if (last) {
            add_pair(&call, sql, lii_pg_bytes(last, i - 1, 0), lii_pg_bytes(last, i - 1, 1));
            lii_pg_add_number(&call, lii_pg_number(last, i - 1, 2));
        } else {
            add_pair(&call, sql, LII_S(""), LII_S(""));
            lii_pg_add_number(&call, 0);
        }
        status = lii_pg_ask(x->q, &x->q->keep, &call, 1, &page, err);
        PQclear(last);
        for (i = 0; status == LI_OK && i < PQntuples(page); i++)
            status = one(x, page, i);
    } while (status == LI_OK && i > 0);
    PQclear(page);
    return status;
}

li_status lii_pg_messages_export(lii_pg *q, li_status (*each)(void *user, li_slice key, li_slice value), void *user,
                                 li_error *err)
{
    message_export x = { .q = q, .each = each, .user = user };
    li_status status;

    lii_buf_init(&x.value, &q->allocator);
    status = export_table(&x, LII_PG_EXPORT_MESSAGES, export_message, err);
    if (status == LI_OK)
        status = export_table(&x, LII_PG_EXPORT_IDS, export_id, err);
    lii_buf_fini(&x.value);
    return status;
}
