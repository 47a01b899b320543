/* queue_import.c - implements `lambdainvoke queue import`, which loads the output of `queue export` into a SQLite file
 * or a PostgreSQL database. queue.c calls it. Events keep their IDs, times, counters and outcomes. The store remembers
 * imported events for two weeks, so a repeated import does nothing, even if they have run since. Existing settings are
 * not overwritten, and an event is skipped while another has its key. The events of an order key join it in the order of
 * their lines, after those that the queue has. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "cli/queue.h"

#include "base/base64.h"
#include "base/os.h"
#include "base/slice.h"
#include "base/table.h"
#include "base/tail.h"
#include "base/format/lines.h"
#include "json/scan.h"

enum { AT_ONCE = 500, KEPT_MS = 1209600000 };

typedef struct importer {
    li_queue queue;
    li_store store;
    li_queue_host queue_host;
    li_store_host store_host;
    lii_table known; /* IDs and unique keys of events: value is the key */
    lii_buf bytes;   /* of the events in hand */
    li_queue_event events[AT_ONCE];
    li_slice records[AT_ONCE];
    int32_t outcomes[AT_ONCE];
    size_t n;
    pthread_mutex_t lock;        /* guards the next two, because PostgreSQL also reports keys from its own thread */
    size_t n_putting;            /* the events of the put that is running */
    uint8_t is_refused[AT_ONCE]; /* the queue has not stored the event, because another has its key */
    li_status told;              /* by the last put or resolve */
    li_status status;
    uint64_t last_place; /* the highest LI_TAIL_ORDER_PLACE in the queue */
    uint64_t n_events, n_settings, n_known, n_skipped;
    char wrong[100]; /* why a number of the current line is invalid */
    li_error err;
} importer;

static uint64_t now_ms(void *engine)
{
    (void)engine;
    return lii_os_wall_ms();
}

static void wake(void *engine, uint32_t lane)
{
    (void)engine;
    (void)lane;
}

static uint64_t keys_since(void *engine) /* none is too old: only an engine knows its window */
{
    (void)engine;
    return 0;
}

static void told(void *user, li_status status)
{
    ((importer *)user)->told = status;
}

/* ---- what is there */

static void know(importer *m, const char *table, li_slice key)
{
    size_t len = strlen(table) + 1 + key.len;
    char *name = malloc(len);

    if (name) {
        memcpy(name, table, strlen(table) + 1);
        memcpy(name + len - key.len, key.ptr, key.len);
    }
    if (!name || lii_table_put(&m->known, name, len, name, NULL) != LI_OK) {
        free(name);
        m->status = LI_E_NOMEM;
    }
}

static int is_known(importer *m, const char *table, li_slice key)
{
    size_t len = strlen(table) + 1 + key.len;
    char *name = malloc(len);
    int is_there;

    if (!name)
        return 0;
    memcpy(name, table, strlen(table) + 1);
    memcpy(name + len - key.len, key.ptr, key.len);
    is_there = lii_table_get(&m->known, name, len) != NULL;
    free(name);
    return is_there;
}

/* Returns 0 if another event of the lane has this key. The tag says what kind of key it is. */
static int claim_key(importer *m, int tag, uint32_t lane, li_slice key)
{
    char table[32];

    snprintf(table, sizeof table, "key %d %u", tag, lane);
    if (is_known(m, table, key))
        return 0;
    know(m, table, key);
    return 1;
}

/* During a put, PostgreSQL reports the holder of each key that it has found taken. */
static void mark_refused(importer *m, uint16_t tag, uint32_t lane, li_slice key, const li_id *holder)
{
    size_t i;

    pthread_mutex_lock(&m->lock);
    for (i = 0; i < m->n_putting; i++) {
        const li_queue_event *e = &m->events[i];
        int has_key = e->header.lane == lane && lii_slice_equal(lii_tail_seek(e->tail, e->header.tail_len, tag), key);

        if (has_key && memcmp(&e->header.id, holder, sizeof *holder) != 0)
            m->is_refused[i] = 1;
    }
    pthread_mutex_unlock(&m->lock);
}

static li_status key_told(void *user, uint32_t lane, const char *key, size_t key_len, const li_id *id,
                          uint64_t accepted_ms)
{
    (void)accepted_ms;
    mark_refused(user, LI_TAIL_IDEMPOTENCY_KEY, lane, lii_slice(key, key_len), id);
    return LI_OK;
}

/* SQLite reports all unique keys while it opens, and leaves it to its host to keep them unique. */
static li_status unique_key_told(void *user, uint32_t lane, const char *key, size_t key_len, const li_id *id)
{
    importer *m = user;

    claim_key(m, LI_TAIL_UNIQUE_KEY, lane, lii_slice(key, key_len));
    mark_refused(m, LI_TAIL_UNIQUE_KEY, lane, lii_slice(key, key_len), id);
    return m->status;
}

static li_status order_key_told(void *user, const li_event_header *header, const char *tail)
{
    importer *m = user;
    li_slice stored = lii_tail_seek(tail, header->tail_len, LI_TAIL_ORDER_PLACE);
    li_slice key = lii_tail_seek(tail, header->tail_len, LI_TAIL_ORDER_KEY);
    uint64_t place = 0;

    if (!key.ptr)
        return m->status;
    if (stored.len == sizeof place)
        memcpy(&place, stored.ptr, sizeof place);
    if (place > m->last_place)
        m->last_place = place;
    claim_key(m, LI_TAIL_ORDER_KEY, header->lane, key);
    return m->status;
}

static int32_t know_event(void *user, const li_event_header *header, int32_t is_leased)
{
    (void)is_leased;
    know(user, LII_LINES_IMPORTED, lii_slice((const char *)header->id.bytes, sizeof header->id.bytes));
    return 0;
}

static void know_lane(void *user, uint32_t lane, const char *name, size_t name_len)
{
    importer *m = user;

    (void)name;
    (void)name_len;
    m->queue.ops->each(m->queue.self, lane, know_event, m);
}

typedef struct old_notes {
    importer *m;
    lii_buf keys; /* of 16 bytes each */
} old_notes;

static int32_t know_note(void *user, li_slice key, li_slice value)
{
    old_notes *old = user;
    char text[24] = "";

    memcpy(text, value.ptr, value.len < sizeof text ? value.len : sizeof text - 1);
    if (key.len == sizeof(li_id) && strtoull(text, NULL, 10) + KEPT_MS < now_ms(NULL))
        lii_buf_add(&old->keys, key.ptr, key.len);
    else
        know(old->m, LII_LINES_IMPORTED, key);
    return 0;
}

static void forget_old(importer *m)
{
    old_notes old = { m, { 0 } };
    li_store_change c;
    size_t at;

    lii_buf_init(&old.keys, &lii_malloc_allocator);
    memset(&c, 0, sizeof c);
    c.table = lii_slice(LII_LINES_IMPORTED, LI_Z);
    c.is_removal = 1;
    m->store.ops->each(m->store.self, c.table, know_note, &old);
    for (at = 0; at < old.keys.len; at += sizeof(li_id)) {
        c.key = lii_slice(old.keys.data + at, sizeof(li_id));
        m->store.ops->write(m->store.self, &c, 1, NULL);
    }
    lii_buf_fini(&old.keys);
}

/* ---- events, so many at once */

static li_status resolve(importer *m, size_t i)
{
    const li_queue_ops *ops = m->queue.ops;
    li_lease lease;
    li_status status =
        ops->take_id(m->queue.self, m->events[i].header.lane, &m->events[i].header.id, UINT64_MAX, &lease);

    if (status == LI_OK)
        status =
            ops->resolve(m->queue.self, lease.token, m->outcomes[i], m->records[i].ptr, m->records[i].len, told, m);
    if (status == LI_OK)
        ops->flush(m->queue.self);
    return status == LI_OK ? m->told : status;
}

static li_status note_events(importer *m)
{
    li_store_change changes[AT_ONCE];
    char time[24];
    size_t n = 0;
    size_t i;

    snprintf(time, sizeof time, "%llu", (unsigned long long)now_ms(NULL));
    memset(changes, 0, sizeof changes);
    for (i = 0; i < m->n; i++) {
        if (m->is_refused[i])
            continue;
        changes[n].table = lii_slice(LII_LINES_IMPORTED, LI_Z);
        changes[n].key = lii_slice((const char *)m->events[i].header.id.bytes, sizeof(li_id));
        changes[n++].value = lii_slice(time, LI_Z);
    }
    return n > 0 ? m->store.ops->write(m->store.self, changes, n, &m->err) : LI_OK;
}

static void set_putting(importer *m, size_t n)
{
    pthread_mutex_lock(&m->lock);
    m->n_putting = n;
    pthread_mutex_unlock(&m->lock);
}

/* Offsets in m->bytes become addresses only now: it may have moved. */
static li_status put_events(importer *m)
{
    li_status status;
    size_t i;

    if (m->n == 0)
        return LI_OK;
    for (i = 0; i < m->n; i++) {
        m->events[i].payload = m->bytes.data + (uintptr_t)m->events[i].payload;
        m->events[i].tail = m->bytes.data + (uintptr_t)m->events[i].tail;
        m->records[i].ptr = m->bytes.data + (uintptr_t)m->records[i].ptr;
    }
    memset(m->is_refused, 0, sizeof m->is_refused);
    set_putting(m, m->n);
    status = m->queue.ops->put(m->queue.self, m->events, m->n, told, m, &m->err);
    if (status == LI_OK) {
        m->queue.ops->flush(m->queue.self);
        status = m->told;
    }
    set_putting(m, 0);
    for (i = 0; i < m->n && status == LI_OK; i++) {
        if (m->is_refused[i]) {
            m->n_skipped++;
            continue;
        }
        m->n_events++;
        if (m->outcomes[i])
            status = resolve(m, i);
    }
    if (status == LI_OK)
        status = note_events(m);
    m->n = 0;
    lii_buf_clear(&m->bytes);
    return status;
}

/* ---- lines */

/* A member that is text, or base64 under its other name: appended to the bytes. Its offset, and length; -1: there is
 * none. */
static int read_bytes(importer *m, lii_json_value object, const char *name, size_t *at, size_t *len)
{
    lii_json_value text = lii_json_get(object, name, strlen(name));
    lii_json_value digits;
    char name_64[32];

    snprintf(name_64, sizeof name_64, "%sBase64", name);
    digits = lii_json_get(object, name_64, strlen(name_64));
    *at = m->bytes.len;
    *len = 0;
    if ((text.type != LII_JSON_STRING && digits.type != LII_JSON_STRING) ||
        lii_buf_reserve(&m->bytes, text.len + digits.len + 1) != LI_OK)
        return -1;
    if (text.type == LII_JSON_STRING)
        *len = lii_json_unescape(text.ptr + 1, text.len - 2, m->bytes.data + *at);
    else
        *len = lii_base64_read(digits.ptr + 1, digits.len - 2, m->bytes.data + *at);
    if (*len == SIZE_MAX)
        return -1;
    m->bytes.len += *len;
    return 0;
}

/* A number that is missing or null is 0. Many tools write 64-bit numbers as strings, so those are read too. Anything else
 * leaves its explanation in m->wrong. */
static uint64_t number(importer *m, lii_json_value object, const char *name, int64_t most)
{
    lii_json_value json = lii_json_get(object, name, strlen(name));
    int64_t value = 0;

    if (json.type == LII_JSON_NONE || json.type == LII_JSON_NULL)
        return 0;
    if (json.type == LII_JSON_STRING && lii_json_check(json.ptr + 1, json.len - 2, 1, NULL) == 0)
        json = lii_json_root(json.ptr + 1, json.len - 2);
    if (json.type == LII_JSON_NUMBER && lii_json_i64(json, &value) == 0 && value >= 0 && value <= most)
        return (uint64_t)value;
    snprintf(m->wrong, sizeof m->wrong, "%s must be a whole number between 0 and %lld", name, (long long)most);
    return 0;
}

/* Removes the place and the parking that an ordered event had in its previous queue. A shared queue keeps the order
 * itself. In any other, the event gets the next place, and is parked unless it is the first of its key. The tail must be
 * at the end of m->bytes. */
static void join_order_key(importer *m, li_event_header *header, size_t tail)
{
    enum { ENTRY_HEAD = 8 };
    const uint16_t tag[2] = { LI_TAIL_ORDER_PLACE, 0 };
    const uint32_t place_len = sizeof m->last_place;
    li_slice key = lii_tail_seek(m->bytes.data + tail, header->tail_len, LI_TAIL_ORDER_KEY);
    li_slice place = lii_tail_seek(m->bytes.data + tail, header->tail_len, LI_TAIL_ORDER_PLACE);
    int is_shared = (m->queue.ops->caps & LI_QUEUE_SHARED) != 0;

    if (!key.ptr)
        return;
    header->due_ms %= LI_QUEUE_PARKED_MS;
    if (!is_shared && !claim_key(m, LI_TAIL_ORDER_KEY, header->lane, key))
        header->due_ms += LI_QUEUE_PARKED_MS;
    if (place.ptr) {
        size_t from = (size_t)(place.ptr - m->bytes.data) - ENTRY_HEAD;
        size_t to = from + ENTRY_HEAD + place.len;

        memmove(m->bytes.data + from, m->bytes.data + to, m->bytes.len - to);
        m->bytes.len -= to - from;
    }
    if (!is_shared) {
        m->last_place++;
        lii_buf_add(&m->bytes, tag, sizeof tag);
        lii_buf_add(&m->bytes, &place_len, sizeof place_len);
        lii_buf_add(&m->bytes, &m->last_place, sizeof m->last_place);
    }
    if (m->bytes.status != LI_OK)
        m->status = m->bytes.status;
    header->tail_len = (uint32_t)(m->bytes.len - tail);
}

static int take_event(importer *m, lii_json_value event)
{
    li_queue_event *e = &m->events[m->n];
    size_t at, len, payload, tail, record;
    char id[LI_ID_TEXT_SIZE] = "";
    li_slice key;
    li_slice sender;
    int is_follower;

    memset(e, 0, sizeof *e);
    lii_json_text(lii_json_get(event, "requestId", 9), id, sizeof id - 1);
    if (li_id_parse(id, LI_Z, &e->header.id) != LI_OK || read_bytes(m, event, "function", &at, &len) != 0 || len == 0)
        return -1;
    if (m->queue.ops->lane(m->queue.self, m->bytes.data + at, len, &e->header.lane, NULL) != LI_OK ||
        read_bytes(m, event, "payload", &payload, &len) != 0)
        return -1;
    e->header.payload_len = (uint32_t)len;
    read_bytes(m, event, "tail", &tail, &len);
    e->header.tail_len = (uint32_t)len;
    e->payload = (const char *)(uintptr_t)payload;
    e->tail = (const char *)(uintptr_t)tail;
    e->header.accepted_ms = number(m, event, "acceptedMs", INT64_MAX);
    e->header.due_ms = number(m, event, "dueMs", INT64_MAX);
    e->header.starts = (uint8_t)number(m, event, "starts", UINT8_MAX);
    e->header.function_failures = (uint8_t)number(m, event, "functionFailures", UINT8_MAX);
    e->header.system_failures = (uint16_t)number(m, event, "systemFailures", UINT16_MAX);
    m->outcomes[m->n] = (int32_t)number(m, event, "outcome", INT32_MAX);
    if (m->wrong[0])
        return -1;
    if (is_known(m, LII_LINES_IMPORTED, lii_slice((const char *)e->header.id.bytes, sizeof(li_id)))) {
        m->n_known++;
        return 0;
    }
    know_event(m, &e->header, 0);
    key = lii_tail_seek(m->bytes.data + tail, e->header.tail_len, LI_TAIL_UNIQUE_KEY);
    sender = lii_tail_seek(m->bytes.data + tail, e->header.tail_len, LI_TAIL_SENDER);
    is_follower = sender.len > 0 && is_known(m, LII_LINES_IMPORTED, sender); /* it may share its sender's key */
    if (key.len > 0 && !claim_key(m, LI_TAIL_UNIQUE_KEY, e->header.lane, key) && !is_follower) {
        m->n_skipped++;
        return 0;
    }
    join_order_key(m, &e->header, tail);
    read_bytes(m, event, "record", &record, &len);
    m->records[m->n].ptr = (const char *)(uintptr_t)record;
    m->records[m->n].len = len;
    m->n++;
    return 0;
}

static void seen(void *user, const char *data, size_t len)
{
    (void)data;
    (void)len;
    *(int *)user = 1;
}

static int take_setting(importer *m, lii_json_value setting)
{
    size_t at[3], len[3];
    li_store_change c;
    int is_there = 0;

    if (read_bytes(m, setting, "table", &at[0], &len[0]) != 0 || read_bytes(m, setting, "key", &at[1], &len[1]) != 0 ||
        read_bytes(m, setting, "value", &at[2], &len[2]) != 0)
        return -1;
    memset(&c, 0, sizeof c);
    c.table = lii_slice(m->bytes.data + at[0], len[0]);
    c.key = lii_slice(m->bytes.data + at[1], len[1]);
    c.value = lii_slice(m->bytes.data + at[2], len[2]);
    m->store.ops->get(m->store.self, c.table, c.key, seen, &is_there);
    if (is_there) {
        m->n_known++;
        return 0;
    }
    m->n_settings++;
    m->status = m->store.ops->write(m->store.self, &c, 1, &m->err);
    return 0;
}

static int take_line(void *user, const char *line, size_t len, size_t line_number)
{
    lii_json_value root, event, setting;
    lii_json_error bad = { 0, 0, 0, "expected an event or a setting in the format of `queue export`" };
    importer *m = user;
    int failed = -1;

    if (lii_json_check(line, len, LII_JSON_DEPTH, &bad) == 0) {
        root = lii_json_root(line, len);
        event = lii_json_get(root, "event", 5);
        setting = lii_json_get(root, "setting", 7);
        if (event.type == LII_JSON_OBJECT) {
            failed = take_event(m, event);
        } else if (setting.type == LII_JSON_OBJECT) {
            m->status = put_events(m); /* they have the buffer */
            failed = m->status == LI_OK ? take_setting(m, setting) : 0;
            lii_buf_clear(&m->bytes);
        }
    }
    if (m->wrong[0])
        bad.reason = m->wrong;
    if (failed)
        return cli_fail("queue", "line %zu: %s", line_number,
                        bad.reason ? bad.reason : "a required field is missing or invalid");
    if (m->status == LI_OK && (m->n == AT_ONCE || m->bytes.len > 8 << 20))
        m->status = put_events(m);
    if (m->status != LI_OK)
        return cli_fail("queue", "%s", m->err.text[0] ? m->err.text : li_strerror(m->status));
    return CLI_OK;
}

static li_status attach(importer *m, const char *uri)
{
    li_status status = queue_open(uri, &m->queue, &m->store, &m->err);

    if (status != LI_OK)
        return status;
    m->queue_host = (li_queue_host){ .size = sizeof(li_queue_host),
                                     .allocator = &lii_malloc_allocator,
                                     .now_ms = now_ms,
                                     .wake = wake,
                                     .engine = m,
                                     .max_events = UINT64_MAX,
                                     .max_bytes = UINT64_MAX,
                                     .key = key_told,
                                     .keys_since = keys_since,
                                     .unique_key = unique_key_told,
                                     .order_key = order_key_told };
    m->store_host = (li_store_host){
        .size = sizeof(li_store_host), .allocator = &lii_malloc_allocator, .now_ms = now_ms, .engine = m
    };
    status = m->queue.ops->open(m->queue.self, &m->queue_host, &m->err);
    if (status == LI_OK && (status = m->store.ops->open(m->store.self, &m->store_host, &m->err)) != LI_OK)
        m->queue.ops->close(m->queue.self);
    if (status != LI_OK) {
        m->queue.ops->free(m->queue.self);
        m->store.ops->free(m->store.self);
    }
    return status;
}

int queue_import(const char *uri, char **files, int n_files)
{
    static importer m;
    int exit_status;

    li_error_init(&m.err, sizeof m.err);
    pthread_mutex_init(&m.lock, NULL);
    lii_table_init(&m.known, &lii_malloc_allocator);
    if (attach(&m, uri) != LI_OK)
        return cli_fail("queue", "%s", m.err.text);
    lii_buf_init(&m.bytes, &lii_malloc_allocator);
    m.queue.ops->lanes(m.queue.self, know_lane, &m);
    forget_old(&m);
    exit_status = cli_each_line("queue", files, n_files, take_line, &m);
    if (exit_status == CLI_OK && (m.status = put_events(&m)) != LI_OK)
        exit_status = cli_fail("queue", "%s", m.err.text[0] ? m.err.text : li_strerror(m.status));
    m.store.ops->close(m.store.self);
    m.queue.ops->close(m.queue.self);
    m.store.ops->free(m.store.self);
    m.queue.ops->free(m.queue.self);
    lii_table_free_values(&m.known);
    lii_buf_fini(&m.bytes);
    printf("%llu events and %llu settings imported, %llu already existed\n", (unsigned long long)m.n_events,
           (unsigned long long)m.n_settings, (unsigned long long)m.n_known);
    if (m.n_skipped > 0)
        printf("%llu events skipped, because other events have their unique or idempotency keys\n",
               (unsigned long long)m.n_skipped);
    return exit_status;
}
