/* local_message.c - creates the messages of local queues, and encodes the rows in which they are stored. The other
 * local_*.c files call it.
 *
 * All rows are in the table "message". A key is the queue's name, a colon, and a sequence number in 16 hexadecimal
 * digits, so that rows are read in order. That key holds the message. With "." appended, it holds the state that a
 * receive changes. With "#" appended, it holds a deduplication ID (local_dedup.c). Numbers in values have eight bytes,
 * little-endian. */
#include "backend/queue/local_message.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/slice.h"

enum { KEY_DIGITS = 16, NUMBER = 8 };

typedef struct text {
    char key[LII_LOCAL_NAME + 1 + KEY_DIGITS + 2];
    /* the receive count, the time of the first receive, the time of writing, visible_ms, and earlier_receives unless
     * that is 0 */
    char state[5 * NUMBER];
} text;

/* Written out, so that compilers make one store or load of these two. */
static void put_number(char **at, uint64_t n)
{
    const unsigned char bytes[NUMBER] = { (unsigned char)n,         (unsigned char)(n >> 8),  (unsigned char)(n >> 16),
                                          (unsigned char)(n >> 24), (unsigned char)(n >> 32), (unsigned char)(n >> 40),
                                          (unsigned char)(n >> 48), (unsigned char)(n >> 56) };

    memcpy(*at, bytes, NUMBER);
    *at += NUMBER;
}

static uint64_t get_number(const char **at)
{
    const unsigned char *p = (const unsigned char *)*at;

    *at += NUMBER;
    return p[0] | (uint64_t)p[1] << 8 | (uint64_t)p[2] << 16 | (uint64_t)p[3] << 24 | (uint64_t)p[4] << 32 |
           (uint64_t)p[5] << 40 | (uint64_t)p[6] << 48 | (uint64_t)p[7] << 56;
}

/* ---- a message */

static void put_text(char **at, li_slice s)
{
    put_number(at, s.len);
    if (s.len > 0)
        memcpy(*at, s.ptr, s.len);
    *at += s.len;
    *(*at)++ = '\0';
}

static li_slice get_text(const char **at)
{
    size_t len = (size_t)get_number(at);
    li_slice s = { *at, len };

    *at += len + 1;
    return s;
}

static lii_local_message *block_new(const li_allocator *allocator, size_t n_attributes, size_t row_len, char **row)
{
    lii_local_message *m = lii_alloc(allocator, sizeof *m + n_attributes * sizeof *m->shown.attributes + row_len);

    if (!m)
        return NULL;
    memset(m, 0, sizeof *m);
    *row = (char *)((li_record_attribute *)(void *)(m + 1) + n_attributes);
    m->row = lii_slice(*row, row_len);
    return m;
}

/* Fill in m->shown from the row. An attribute is three texts: name, type and value. */
static void show(lii_local_message *m, size_t n)
{
    li_record_attribute *attributes = (li_record_attribute *)(void *)(m + 1);
    li_slice *texts = (li_slice *)(void *)attributes;
    li_slice body;
    const char *at = m->row.ptr + sizeof m->shown.id;
    size_t i;

    m->shown.size = sizeof m->shown;
    memcpy(&m->shown.id, m->row.ptr, sizeof m->shown.id);
    m->shown.sent_ms = get_number(&at);
    body = get_text(&at);
    m->shown.body = body.ptr;
    m->shown.body_len = body.len;
    m->shown.attributes = n > 0 ? attributes : NULL;
    for (i = 0; i < 3 * n; i++)
        texts[i] = get_text(&at);
    for (i = 0; i < n; i++)
        m->shown.n_system += (size_t)lii_slice_is(attributes[i].type, LI_ATTRIBUTE_SYSTEM);
    m->shown.n_attributes = n - m->shown.n_system;
}

lii_local_message *lii_local_message_new(const lii_local_host *host, li_slice body,
                                         const li_record_attribute *attributes, size_t n)
{
    const li_slice *texts = (const li_slice *)(const void *)attributes;
    size_t size = LII_ROW_HEAD + NUMBER + body.len + 1;
    size_t i;
    lii_local_message *m;
    int is_system;
    li_id id;
    char *at;

    for (i = 0; i < 3 * n; i++)
        size += lii_measured(texts[i]).len + NUMBER + 1;
    m = block_new(host->allocator, n, size, &at);
    if (!m)
        return NULL;
    host->new_id(host->owner, &id);
    memcpy(at, &id, sizeof id);
    at += sizeof(li_id);
    put_number(&at, host->now_ms(host->owner));
    put_text(&at, body);
    for (is_system = 0; is_system < 2; is_system++) /* system attributes come last */
        for (i = 0; i < n; i++)
            if (lii_slice_is(lii_measured(attributes[i].type), LI_ATTRIBUTE_SYSTEM) == is_system) {
                put_text(&at, lii_measured(attributes[i].name));
                put_text(&at, lii_measured(attributes[i].type));
                put_text(&at, lii_measured(attributes[i].value));
            }
    show(m, n);
    return m;
}

static int is_changed(const li_record_attribute *a, const li_record_attribute *changes, size_t n)
{
    while (n-- > 0)
        if (lii_slice_equal(a->name, changes[n].name))
            return 1;
    return 0;
}

lii_local_message *lii_local_message_copy(const lii_local_host *host, const lii_local_message *m,
                                          const li_record_attribute *changes, size_t n)
{
    size_t n_old = m->shown.n_attributes + m->shown.n_system;
    size_t n_new = 0;
    size_t i;
    li_record_attribute *attributes = lii_alloc(host->allocator, (n_old + n) * sizeof *attributes);
    lii_local_message *copy;

    if (!attributes)
        return NULL;
    for (i = 0; i < n_old; i++)
        if (i < m->shown.n_attributes || !is_changed(&m->shown.attributes[i], changes, n))
            attributes[n_new++] = m->shown.attributes[i];
    for (i = 0; i < n; i++)
        if (changes[i].value.len > 0)
            attributes[n_new++] = changes[i];
    copy = lii_local_message_new(host, lii_piece(m->shown.body, m->shown.body_len), attributes, n_new);
    lii_free(host->allocator, attributes);
    return copy;
}

void lii_local_message_stamp(lii_local_message *m, const li_id *id, uint64_t sent_ms)
{
    char *at = (char *)(uintptr_t)m->row.ptr;

    memcpy(at, id, sizeof *id);
    at += sizeof *id;
    put_number(&at, sent_ms);
    m->shown.id = *id;
    m->shown.sent_ms = sent_ms;
}

void lii_local_message_free(const li_allocator *allocator, lii_local_message *m)
{
    lii_local_message *earlier;

    for (; m; m = earlier) {
        earlier = m->earlier;
        lii_free(allocator, m);
    }
}

/* The queue appends its own attributes, so a search from the end finds them before a sender's of the same name. */
li_slice lii_local_system_attribute(const li_local_message *m, li_slice name)
{
    size_t i = m->n_attributes + m->n_system;

    while (m->attributes && i-- > m->n_attributes)
        if (lii_slice_equal(m->attributes[i].name, name))
            return m->attributes[i].value;
    return lii_piece(NULL, 0);
}

void lii_local_message_number(lii_local_message *m)
{
    li_slice digits = lii_local_system_attribute(&m->shown, LII_S(LII_SEQUENCE_NUMBER));
    uint64_t left = m->sequence;

    for (; digits.len-- > 0; left /= 10)
        ((char *)(uintptr_t)digits.ptr)[digits.len] = (char)('0' + left % 10);
}

li_status lii_local_message_read(const li_allocator *allocator, li_slice row, int is_fifo, lii_local_message **message)
{
    size_t left = row.len;
    size_t n = 0;
    const char *at = row.ptr + LII_ROW_HEAD;
    char *copy;

    if (left < LII_ROW_HEAD)
        return LI_E_CORRUPT;
    for (left -= LII_ROW_HEAD; left > NUMBER; n++) {
        uint64_t len = get_number(&at);

        left -= NUMBER + 1;
        if (len > left)
            return LI_E_CORRUPT;
        left -= (size_t)len;
        at += len + 1;
    }
    if (left > 0 || n % 3 != 1)
        return LI_E_CORRUPT;
    *message = block_new(allocator, n / 3, row.len, &copy);
    if (!*message)
        return LI_E_NOMEM;
    memcpy(copy, row.ptr, row.len);
    show(*message, n / 3);
    if (!is_fifo || lii_local_system_attribute(&(*message)->shown, LII_S(LII_GROUP_ID)).len > 0)
        return LI_OK;
    lii_free(allocator, *message);
    return LI_E_CORRUPT;
}

/* ---- rows */

void lii_local_rows_begin(lii_local_rows *rows, const lii_local_host *host)
{
    rows->host = host;
    lii_buf_init(&rows->changes, host->allocator);
    lii_buf_init(&rows->texts, host->allocator);
}

static li_status status_of(const lii_local_rows *rows)
{
    if (rows->changes.status != LI_OK)
        return rows->changes.status;
    return rows->texts.status;
}

/* A value that has a length and no pointer is t->state. */
static void add(lii_local_rows *rows, const char *queue, uint64_t sequence, char kind, li_slice value, text *t)
{
    const char suffix[2] = { kind, '\0' };
    li_store_change change;

    memset(&change, 0, sizeof change);
    change.key.len =
        (size_t)snprintf(t->key, sizeof t->key, "%s:%016llx%s", queue, (unsigned long long)sequence, suffix);
    change.value = value;
    change.is_removal = value.len == 0;
    lii_buf_add(&rows->texts, t, sizeof *t);
    lii_buf_add(&rows->changes, &change, sizeof change);
}

void lii_local_rows_set(lii_local_rows *rows, const char *queue, uint64_t sequence, char kind, li_slice value)
{
    text t;

    if (rows->host->store)
        add(rows, queue, sequence, kind, value, &t);
}

void lii_local_rows_add(lii_local_rows *rows, const char *queue, const lii_local_message *m)
{
    lii_local_rows_set(rows, queue, m->sequence, LII_ROW_MESSAGE, m->row);
}

void lii_local_rows_state(lii_local_rows *rows, const char *queue, const lii_local_message *m, uint64_t now_ms)
{
    text t;
    char *at = t.state;

    if (!rows->host->store)
        return;
    put_number(&at, m->shown.receive_count);
    put_number(&at, m->shown.first_received_ms);
    put_number(&at, now_ms);
    put_number(&at, m->visible_ms);
    if (m->earlier_receives > 0)
        put_number(&at, m->earlier_receives);
    add(rows, queue, m->sequence, LII_ROW_STATE, lii_piece(NULL, (size_t)(at - t.state)), &t);
}

void lii_local_rows_remove(lii_local_rows *rows, const char *queue, const lii_local_message *m)
{
    lii_local_rows_set(rows, queue, m->sequence, LII_ROW_MESSAGE, lii_piece(NULL, 0));
    if (m->visible_ms > 0) /* only a message that was received or delayed has a state row */
        lii_local_rows_set(rows, queue, m->sequence, LII_ROW_STATE, lii_piece(NULL, 0));
}

void lii_local_rows_end(lii_local_rows *rows)
{
    lii_buf_fini(&rows->changes);
    lii_buf_fini(&rows->texts);
}

void lii_local_rows_take(lii_local_rows *rows, lii_local_rows *from)
{
    if (status_of(from) != LI_OK)
        rows->changes.status = status_of(from);
    lii_buf_add(&rows->changes, from->changes.data, from->changes.len);
    lii_buf_add(&rows->texts, from->texts.data, from->texts.len);
    lii_local_rows_end(from);
    lii_local_rows_begin(from, from->host);
}

li_status lii_local_rows_write(lii_local_rows *rows, li_destination_done done, void *user)
{
    li_store_change *changes = (li_store_change *)(void *)rows->changes.data;
    const text *texts = (const text *)(const void *)rows->texts.data;
    size_t n = rows->changes.len / sizeof *changes;
    size_t i;
    const lii_local_host *host = rows->host;
    li_status status = status_of(rows);

    for (i = 0; i < n && status == LI_OK; i++) { /* the buffer of texts no longer moves */
        changes[i].table = LII_S("message");
        changes[i].key.ptr = texts[i].key;
        if (!changes[i].value.ptr)
            changes[i].value.ptr = texts[i].state;
    }
    if (done) {
        if (status == LI_OK)
            status = host->store->submit(host->store_self, changes, n, done, user);
        if (status == LI_OK)
            host->submitted(host->owner);
        return status;
    }
    if (status == LI_OK && n > 0) {
        if (host->writing)
            host->writing(host->owner, 0);
        status = host->store->write(host->store_self, changes, n, NULL);
        if (host->written)
            host->written(host->owner, 0, status);
    }
    lii_local_rows_end(rows);
    return status;
}

uint64_t lii_local_key_read(li_slice key, char *kind)
{
    char digits[KEY_DIGITS + 1] = "";

    memcpy(digits, key.ptr, key.len < sizeof digits ? key.len : sizeof digits);
    *kind = digits[KEY_DIGITS];
    digits[KEY_DIGITS] = '\0';
    return strtoull(digits, NULL, 16);
}

uint64_t lii_local_row_sent_ms(const char *head)
{
    head += sizeof(li_id);
    return get_number(&head);
}

void lii_local_state_read(li_slice value, uint64_t now_ms, lii_local_message *m)
{
    const char *at = value.ptr;
    uint64_t from_ms;

    if (value.len != 4 * NUMBER && value.len != 5 * NUMBER)
        return;
    m->shown.receive_count = get_number(&at);
    m->shown.first_received_ms = get_number(&at);
    from_ms = get_number(&at);
    m->visible_ms = get_number(&at);
    if (value.len == 5 * NUMBER)
        m->earlier_receives = (uint32_t)get_number(&at);
    if (from_ms > now_ms) /* a clock that was set back does not prolong the timeout */
        m->visible_ms -= from_ms - now_ms;
}
