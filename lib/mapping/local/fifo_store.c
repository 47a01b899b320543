/* fifo_store.c - local FIFO queues in the engine's store, if the setting local_sources.store is 1. fifo.c and locals.c call it.
 *
 * The table "fifo" has the options of each queue, and the table "fifo/NAME" has its messages by sequence number. A row is written under
 * the queue's lock, before anybody sees the change. Receive counts and visibility timeouts are not stored: after a restart, all
 * messages are visible. */
#include <stdio.h>

#include "base/log.h"
#include "mapping/local/fifo.h"
#include "mapping/local/rows.h"

enum { KEY_SIZE = 17 };

static const char *key_of(uint64_t sequence, char key[KEY_SIZE])
{
    snprintf(key, KEY_SIZE, "%016llx", (unsigned long long)sequence);
    return key;
}

/* ---- messages */

static void write_message(lii_buf *row, const lii_fifo_message *m, uint64_t sequence)
{
    size_t i;

    lii_row_add_number(row, sequence);
    lii_row_add_number(row, m->sent_ms);
    lii_buf_add(row, &m->id, sizeof m->id);
    lii_row_add_text(row, lii_slice(m->bytes, m->group_len));
    lii_row_add_text(row, lii_slice(m->bytes + m->group_len, m->duplicate_len));
    lii_row_add_text(row, lii_slice(m->bytes + m->group_len + m->duplicate_len, m->body_len));
    for (i = 0; i < m->n_attributes; i++) {
        lii_row_add_text(row, m->attributes[i].name);
        lii_row_add_text(row, m->attributes[i].type);
        lii_row_add_text(row, m->attributes[i].value);
    }
}

li_status lii_fifo_store_move(const li_local_fifo *from, const li_local_fifo *to, const lii_fifo_message *m)
{
    const li_local_fifo *q = to ? to : from;
    char old_key[KEY_SIZE], new_key[KEY_SIZE];
    li_store_change changes[2];
    li_status status;
    size_t n = 0;
    lii_buf row;

    lii_buf_init(&row, q->allocator);
    if (from && from->table[0])
        changes[n++] = lii_row_change(from->table, key_of(m->sequence, old_key), NULL);
    if (to && to->table[0]) {
        write_message(&row, m, to->sequence + 1);
        changes[n++] = lii_row_change(to->table, key_of(to->sequence + 1, new_key), &row);
    }
    status = row.status == LI_OK && n > 0 ? lii_store_write(q->engine, changes, n, NULL) : row.status;
    lii_buf_fini(&row);
    return status;
}

typedef struct loading {
    li_local_fifo *queue;
    li_status status;
} loading;

static int32_t read_message(void *user, li_slice key, li_slice row)
{
    li_record_attribute attributes[LII_FIFO_ATTRIBUTES_MOST];
    li_local_fifo_message given = { .size = sizeof given, .attributes = attributes };
    uint64_t sequence = lii_row_number(&row), sent_ms = lii_row_number(&row);
    li_slice id = lii_row_take(&row, sizeof(li_id));
    loading *l = user;
    lii_fifo_message *m;

    given.group = lii_row_text(&row);
    given.duplicate = lii_row_text(&row);
    given.body = lii_row_text(&row);
    for (; row.len > 0 && given.n_attributes < LII_FIFO_ATTRIBUTES_MOST; given.n_attributes++) {
        attributes[given.n_attributes].name = lii_row_text(&row);
        attributes[given.n_attributes].type = lii_row_text(&row);
        attributes[given.n_attributes].value = lii_row_text(&row);
    }
    if (!row.ptr || !id.ptr || given.group.len == 0 || sequence <= l->queue->sequence) {
        lii_log(lii_engine_logger(l->queue->engine), LI_LOG_WARN, "queue %s: the stored message %.*s is damaged and was skipped", l->queue->name,
                LII_TEXT(key));
        return 0;
    }
    m = lii_fifo_message_new(l->queue, &given);
    if (!m) {
        l->status = LI_E_NOMEM;
        return 1;
    }
    memcpy(&m->id, id.ptr, sizeof m->id);
    if (sent_ms < m->sent_ms) {
        m->sent_ms = sent_ms;
        m->hidden_until_ms = sent_ms + l->queue->delay_ms;
    }
    l->queue->sequence = sequence - 1;
    lii_fifo_append_locked(l->queue, m);
    l->status = lii_fifo_remember_locked(l->queue, m);
    return l->status != LI_OK;
}

/* ---- queues */

typedef struct comparison {
    li_slice row;
    int is_same;
} comparison;

static void compare(void *user, const char *data, size_t len)
{
    comparison *c = user;

    c->is_same = lii_slice_equal(c->row, lii_slice(data, len));
}

/* Unchanged options are not written again, so that the queue can be read while the disk is full. */
static li_status write_options(const li_local_fifo *q, li_error *err)
{
    li_store_change change;
    li_status status;
    comparison c;
    lii_buf row;

    lii_buf_init(&row, q->allocator);
    lii_row_add_number(&row, q->visibility_ms);
    lii_row_add_number(&row, q->delay_ms);
    lii_row_add_number(&row, q->max_messages);
    lii_row_add_number(&row, q->max_receive_count);
    lii_row_add_text(&row, lii_slice(q->dead ? q->dead->name : NULL, LI_Z));
    change = lii_row_change("fifo", q->name, &row);
    c = (comparison){ change.value, 0 };
    lii_store_get(q->engine, change.table, change.key, compare, &c);
    status = row.status == LI_OK && !c.is_same ? lii_store_write(q->engine, &change, 1, err) : row.status;
    lii_buf_fini(&row);
    return status;
}

li_status lii_fifo_store_open(li_local_fifo *q, li_error *err)
{
    loading l = { q, LI_OK };
    li_status status;

    if (!lii_locals_are_stored(q->engine))
        return LI_OK;
    snprintf(q->table, sizeof q->table, "fifo/%s", q->name);
    status = lii_store_each(q->engine, lii_slice(q->table, LI_Z), read_message, &l);
    status = status == LI_OK ? l.status : status;
    if (status != LI_OK)
        return lii_fail(err, status, LI_DETAIL_NONE, q->name, LI_Z, "cannot read the messages of %s: %s", q->name, li_strerror(status));
    return write_options(q, err);
}

typedef struct restoring {
    li_engine *engine;
    li_slice name;
    li_local_fifo *queue;
} restoring;

static void create_from_row(void *user, const char *data, size_t len)
{
    li_local_fifo_options o = LI_LOCAL_FIFO_OPTIONS_INIT;
    li_slice row = { data, len };
    restoring *r = user;

    o.name = r->name;
    o.visibility_timeout_ms = lii_row_number(&row);
    o.delay_ms = lii_row_number(&row);
    o.max_messages = lii_row_number(&row);
    o.max_receive_count = lii_row_number(&row);
    o.dead_letter_queue = lii_row_text(&row);
    if (row.ptr)
        li_local_fifo_new(r->engine, &o, &r->queue, NULL);
}

li_local_fifo *lii_fifo_restore(li_engine *engine, li_slice name)
{
    restoring r = { engine, name, NULL };

    if (lii_locals_are_stored(engine))
        lii_store_get(engine, LII_S("fifo"), name, create_from_row, &r);
    return r.queue;
}

static int32_t add_name(void *names, li_slice key, li_slice value)
{
    (void)value;
    lii_row_add_text(names, key);
    return 0;
}

void lii_fifo_restore_all(li_engine *engine)
{
    li_slice left, name;
    lii_buf names;

    if (!lii_locals_are_stored(engine))
        return;
    lii_buf_init(&names, lii_engine_allocator(engine));
    lii_store_each(engine, LII_S("fifo"), add_name, &names);     /* its callback must not call the store */
    for (left = lii_slice(names.data, names.len); (name = lii_row_text(&left)).ptr;)
        li_local_fifo_get(engine, name.ptr, name.len, NULL);
    lii_buf_fini(&names);
}
