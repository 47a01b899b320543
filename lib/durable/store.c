/* store.c - rows of executions: a head each, names, and events. */
#include <stdio.h>

#include "durable/live.h"

/* A head is written as an event is: the same numbers and texts under other names. */
static void head_write(lii_buf *out, const lii_head *h, li_slice events)
{
    li_durable_event e = LII_EVENT_INIT;

    e.kind = h->status;
    e.time_ms = h->start_ms;
    e.start_ms = h->end_ms;
    e.seconds = h->timeout_s;
    e.heartbeat_s = h->retention_days;
    e.flags = (uint32_t)(h->awaits_others | h->pause << 1);
    e.id = lii_slice(h->function, LI_Z);
    e.version = lii_slice(h->version, LI_Z);
    e.name = lii_slice(h->name, LI_Z);
    e.parent_id = lii_slice(h->parent, LI_Z);
    e.payload = events;
    lii_event_row_write(out, &e);
}

/* events: its first, which are a row of their own when there are none here. */
static int read_head(li_slice row, lii_head *h, li_slice *events)
{
    li_durable_event e;

    memset(h, 0, sizeof *h);
    if (lii_event_row_read(row, &e) != 0)
        return -1;
    *events = e.payload;
    h->status = e.kind;
    h->start_ms = e.time_ms;
    h->end_ms = e.start_ms;
    h->timeout_s = e.seconds;
    h->retention_days = e.heartbeat_s;
    h->awaits_others = e.flags & 1;
    h->pause = (int32_t)(e.flags >> 1) & 3;
    lii_slice_copy(h->function, sizeof h->function, e.id);
    lii_slice_copy(h->version, sizeof h->version, e.version);
    lii_slice_copy(h->name, sizeof h->name, e.name);
    lii_slice_copy(h->parent, sizeof h->parent, e.parent_id);
    return 0;
}

int lii_head_read(li_slice row, lii_head *h)
{
    li_slice events;

    return read_head(row, h, &events);
}

int lii_head_runs(li_slice row, li_slice *function, int32_t *pause, int32_t *awaits_others)
{
    uint32_t flags;

    if (row.len == 0 || row.ptr[0] != LI_DURABLE_RUNNING || lii_event_row_look(row, &flags, function) != 0)
        return 0;
    *awaits_others = flags & 1;
    *pause = (int32_t)(flags >> 1) & 3;
    return 1;
}

static li_slice id_key(const li_id *id)
{
    return lii_slice((const char *)id->bytes, sizeof id->bytes);
}

/* ---- reading */

static void take_head(void *user, const char *data, size_t len)
{
    lii_live *l = user;

    if (lii_head_read(lii_slice(data, len), &l->head) != 0)
        l->trouble = LI_E_CORRUPT;
}

/* It was measured where it was written. */
static void take_row(lii_live *l, li_slice row)
{
    l->trouble = lii_row_read(&l->x, row);
    lii_measure_loaded(l);
}

static void take_head_with_events(void *user, const char *data, size_t len)
{
    lii_live *l = user;
    li_slice events;

    if (read_head(lii_slice(data, len), &l->head, &events) != 0)
        l->trouble = LI_E_CORRUPT;
    else if (events.ptr)
        take_row(l, events);
    l->x.n_in_head = l->x.n_events;
    l->x.row.is_in_head = l->x.n_events > 0;
}

static int32_t take_event(void *user, li_slice key, li_slice row)
{
    lii_live *l = user;
    char expected[4];

    lii_row_suffix(l->x.n_events, expected);
    if (key.len != 4 || memcmp(key.ptr, expected, 4) != 0)
        l->trouble = LI_E_CORRUPT; /* one is missing: what comes after it may not be understood */
    else
        take_row(l, row);
    return l->trouble != LI_OK;
}

/* Damaged rows are left out of what a store gives. One in the middle is missed by its number; for the last one this has
 * to be asked. */
static li_status check_last(lii_live *l)
{
    char table[LII_EVENT_TABLE], next[4];
    li_status status;

    lii_row_suffix(l->x.n_events, next);
    status = lii_store_get(l->registry->engine, lii_event_table(&l->id, table), lii_slice(next, sizeof next),
                           lii_discard, NULL);
    if (status == LI_E_NOT_FOUND)
        return LI_OK;
    if (status == LI_OK)
        return LI_E_CORRUPT;
    return status;
}

static void take_more(void *user, const char *data, size_t len)
{
    lii_live *l = user;
    lii_past **from = l->x.last;
    const lii_past *past;

    take_row(l, lii_slice(data, len));
    for (past = *from; l->has_turn && past; past = past->next)
        if (lii_event_is_of_turn(past->bytes[0]))
            l->is_lost = 1;
}

/* Rows and head are written at once, but read one by one: until both say the same of its end. */
li_status lii_live_catch_up(lii_live *l)
{
    li_engine *engine = l->registry->engine;
    char table[LII_EVENT_TABLE], next[4];
    uint32_t n = l->x.n_events;
    li_status status = LI_OK;
    int tries;

    for (tries = 0; tries < 100; tries++) {
        while (status == LI_OK) {
            lii_row_suffix(l->x.n_events, next);
            status = lii_store_get(engine, lii_event_table(&l->id, table), lii_slice(next, sizeof next), take_more, l);
            if (status == LI_OK)
                status = l->trouble;
        }
        if (status != LI_E_NOT_FOUND)
            return status;
        if (l->x.n_events == n && l->head.status == l->x.status)
            return LI_OK;
        status = lii_store_get(engine, LII_S("durable"), id_key(&l->id), take_head, l);
        if (status != LI_OK)
            return status;
        if (l->head.status == l->x.status)
            return LI_E_CONFLICT;
    }
    return LI_E_CORRUPT;
}

static li_status load(lii_live *l)
{
    li_engine *engine = l->registry->engine;
    char table[LII_EVENT_TABLE];
    li_status status = lii_store_get(engine, LII_S("durable"), id_key(&l->id), take_head_with_events, l);

    if (status == LI_E_NOT_FOUND)
        return LI_OK; /* there is none: its status says so */
    if (status == LI_OK && l->trouble == LI_OK)
        status = lii_store_each(engine, lii_event_table(&l->id, table), take_event, l);
    if (status == LI_OK && l->trouble == LI_OK) {
        if (l->x.status == 0)
            status = LI_E_CORRUPT;
        else if (l->registry->host[0])
            status = lii_live_catch_up(l);
        else
            status = check_last(l);
    }
    if (status == LI_OK || status == LI_E_CONFLICT)
        return l->trouble;
    return status;
}

li_status lii_live_load(lii_live *l)
{
    li_status status;

    l->x.is_loading = 1;
    status = load(l);
    l->x.is_loading = 0;
    return status;
}

static void take_version(void *user, const char *data, size_t len)
{
    lii_head head;

    if (lii_head_read(lii_slice(data, len), &head) == 0)
        memcpy(user, head.version, sizeof head.version);
}

li_status lii_head_version(li_engine *engine, const li_id *id, char version[24])
{
    lii_durables *r = lii_durables_get(engine);
    li_status status = LI_E_NOT_FOUND;
    lii_live *l;

    version[0] = '\0';
    if (r && lii_store_is_given(engine)) { /* its head alone: the turn is about to read the rest */
        status = lii_store_get(engine, LII_S("durable"), id_key(id), take_version, version);
    } else if (r) {
        l = lii_live_open(r, id, &status);
        if (l) {
            memcpy(version, l->head.version, sizeof l->head.version);
            lii_live_close(l);
        }
    }
    if (status == LI_OK && !version[0])
        return LI_E_NOT_FOUND;
    return status;
}

li_status lii_heads_each(lii_durables *r, int32_t (*each)(void *user, li_slice id, li_slice row), void *user)
{
    return lii_store_each(r->engine, LII_S("durable"), each, user);
}

typedef struct head_visit {
    int32_t (*each)(void *user, const li_id *id, const lii_head *head);
    void *user;
} head_visit;

static int32_t visit_head(void *user, li_slice key, li_slice row)
{
    const head_visit *visit = user;
    lii_head head;
    li_id id;

    if (key.len != sizeof id || lii_head_read(row, &head) != 0)
        return 0;
    memcpy(&id, key.ptr, sizeof id);
    return visit->each(visit->user, &id, &head);
}

li_status lii_executions_each(lii_durables *r, int32_t (*each)(void *user, const li_id *id, const lii_head *head),
                              void *user)
{
    head_visit visit = { each, user };

    if (!lii_store_is_given(r->engine))
        return lii_lives_each(r, each, user);
    return lii_heads_each(r, visit_head, &visit);
}

size_t lii_name_key(const lii_head *h, char out[LII_NAME_KEY])
{
    return (size_t)snprintf(out, LII_NAME_KEY, "%s/%s", h->function, h->name);
}

static void take_id(void *user, const char *data, size_t len)
{
    if (len == sizeof(li_id))
        memcpy(user, data, len);
}

li_status lii_name_find(lii_durables *r, const lii_head *head, li_id *id)
{
    char key[LII_NAME_KEY];

    memset(id, 0, sizeof *id);
    return lii_store_get(r->engine, LII_S("durable-name"), lii_slice(key, lii_name_key(head, key)), take_id, id);
}

/* ---- writing */

/* Whether a head shows an event of this kind. */
static int is_of_head(const lii_live *l, int kind)
{
    if (kind == LI_DURABLE_INVOKE_STARTED || kind == LI_DURABLE_CALLBACK_STARTED)
        return !l->head.awaits_others;
    if (kind == LI_DURABLE_EXECUTION_PAUSED || kind == LI_DURABLE_EXECUTION_RESUMED)
        return 1;
    if (kind == LII_EVENT_PAUSE_ASKED || kind == LII_EVENT_PAUSE_CANCELLED)
        return 1;
    return kind < LI_DURABLE_INVOCATION_COMPLETED;
}

static int changes_head(const lii_live *l, const lii_events *events)
{
    size_t at = 0;
    li_slice row;

    while (lii_events_next(events, &at, &row))
        if (is_of_head(l, row.ptr[0]))
            return 1;
    return 0;
}

/* What a commit makes of the head. */
static void head_after(const lii_live *l, const lii_events *events, lii_head *head)
{
    li_durable_event e;
    size_t at = 0;
    li_slice row;

    *head = l->head;
    while (lii_events_next(events, &at, &row)) {
        if (!is_of_head(l, row.ptr[0]) || lii_event_row_read(row, &e) != 0)
            continue;
        if (e.kind == LI_DURABLE_INVOKE_STARTED || e.kind == LI_DURABLE_CALLBACK_STARTED) {
            head->awaits_others = 1;
            continue;
        }
        if (e.kind == LII_EVENT_PAUSE_ASKED)
            head->pause = LII_PAUSING;
        else if (e.kind == LI_DURABLE_EXECUTION_PAUSED)
            head->pause = LII_PAUSED;
        else
            head->pause = 0;
        if (e.kind >= LI_DURABLE_INVOCATION_COMPLETED)
            continue;
        head->status = e.kind;
        if (e.kind == LI_DURABLE_EXECUTION_STARTED)
            head->start_ms = e.time_ms;
        else
            head->end_ms = e.time_ms;
    }
}

static void change(li_store_change *c, li_slice table, li_slice key, li_slice value)
{
    memset(c, 0, sizeof *c);
    c->table = table;
    c->key = key;
    c->value = value;
}

/* The engine's own store, in memory, has names alone: all else is in memory anyway. head NULL: it stays as it is. */
static li_status write_rows(lii_live *l, const lii_events *events, const lii_head *head, int is_given, lii_row *row,
                            li_error *err)
{
    lii_durables *r = l->registry;
    char table[LII_EVENT_TABLE], name[LII_NAME_KEY], number[4];
    li_store_change changes[4];
    lii_buf head_row, event_row, old_row;
    li_slice of_head = { NULL, 0 };
    li_status status;
    size_t n = 0;
    size_t behind_head = 0;

    lii_buf_init(&head_row, r->allocator);
    lii_buf_init(&event_row, r->allocator);
    lii_buf_init(&old_row, r->allocator);
    if (is_given)
        *row = lii_row_write(&l->x, events, !r->host[0], &event_row);
    if (row->len > 0 && row->is_in_head) {
        of_head = lii_slice(event_row.data, event_row.len);
        if (!head)
            head = &l->head;
    } else if (head && l->x.n_in_head > 0) {
        lii_row_of_head(&l->x, &old_row);
        of_head = lii_slice(old_row.data, old_row.len);
    }
    if (head) {
        behind_head = 1;
        head_write(&head_row, head, of_head);
        if (is_given)
            change(&changes[n++], LII_S("durable"), id_key(&l->id), lii_slice(head_row.data, head_row.len));
        if (l->x.status == 0 && head->name[0])
            change(&changes[n++], LII_S("durable-name"), lii_slice(name, lii_name_key(head, name)), id_key(&l->id));
    }
    if (row->len > 0 && !row->is_in_head) {
        lii_row_suffix(row->number, number);
        change(&changes[n++], lii_event_table(&l->id, table), lii_slice(number, 4),
               lii_slice(event_row.data, event_row.len));
    }
    if (r->host[0] && n > behind_head) /* the name of one that begins, or the next event */
        changes[behind_head].reserved = LII_ROW_IS_NEW;
    if (is_given && lii_left_removal(r, &changes[n]))
        n++;
    LII_ASSERT(n <= sizeof changes / sizeof changes[0]);
    if (head_row.status != LI_OK)
        status = head_row.status;
    else if (event_row.status != LI_OK)
        status = event_row.status;
    else
        status = old_row.status;
    if (status == LI_OK && n > 0)
        status = lii_store_write(r->engine, changes, n, err);
    if (lii_is_outage(status) && status != LI_E_NOMEM && l->has_turn)
        lii_unwritten_note(r, &l->id, head_row.len + event_row.len);
    if (status == LI_OK && is_given)
        atomic_store(&r->left.stands, 0);
    lii_buf_fini(&head_row);
    lii_buf_fini(&event_row);
    lii_buf_fini(&old_row);
    return status;
}

li_status lii_live_commit(lii_live *l, lii_events *events, li_error *err)
{
    int is_given = lii_store_is_given(l->registry->engine);
    int has_head = changes_head(l, events);
    li_status status = events->rows.status;
    lii_row written = { .len = 0 };
    lii_past **first = l->x.unwritten;
    lii_head before, after;
    int takes_name = 0;

    LII_ASSERT(!l->replay); /* a replay never reaches the store */
    if (has_head) {
        before = l->head;
        head_after(l, events, &after);
        takes_name = l->x.status == 0 && after.name[0];
    }
    if (status == LI_OK && (is_given || takes_name))
        status = write_rows(l, events, has_head ? &after : NULL, is_given, &written, err);
    if (status == LI_E_CONFLICT && l->x.status != 0) {
        status = lii_live_catch_up(l);
        if (status == LI_OK) /* what was first is not there: this database is not the one that was written to */
            status = LI_E_IO;
    }
    if (status != LI_OK)
        return status;
    status = lii_execution_take(&l->x, events);
    if (written.len > 0) {
        l->x.row = written;
        if (!written.first)
            l->x.row.first = *first;
        l->x.unwritten = l->x.last;
        l->x.n_written = l->x.n_events;
        if (written.is_in_head)
            l->x.n_in_head = l->x.n_events;
    }
    if (has_head && (status == LI_OK || is_given))
        l->head = after;
    lii_measure_commit(l, has_head ? &before : NULL);
    if (is_given)
        l->trouble = status; /* it is read again, from what was written */
    return status;
}

li_status lii_live_note(lii_live *l, lii_events *events, li_error *err)
{
    li_status status;

    if (l->registry->host[0] || changes_head(l, events))
        return lii_live_commit(l, events, err);
    status = lii_execution_take(&l->x, events);
    if (lii_store_is_given(l->registry->engine))
        l->trouble = status;
    return status;
}

li_status lii_live_add(lii_live *l, const li_durable_event *event, li_error *err)
{
    lii_events events;
    li_status status;

    lii_events_init(&events, l->registry->allocator);
    lii_events_add(&events, event);
    status = lii_live_commit(l, &events, err);
    lii_events_fini(&events);
    return status;
}
