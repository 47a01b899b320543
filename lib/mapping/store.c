/* store.c - mappings and the positions of their sources in the store of settings: a row each, written before a change is seen.
 *
 * Rows are read when somebody asks for mappings, at the latest by the engine's first step. A mapping needs nothing but its row to
 * be there; its source is opened when it polls. */
#include <stdio.h>

#include "base/base64.h"
#include "base/utf8.h"
#include "json/scan.h"
#include "json/write.h"
#include "mapping/mapping.h"

static const char table[] = "mapping", positions[] = "checkpoint";

static li_store_change change_of(const char *of, const char *key, size_t len)
{
    li_store_change change;

    memset(&change, 0, sizeof change);
    change.table = lii_slice(of, LI_Z);
    change.key = lii_slice(key, len);
    return change;
}

static li_status write_row(li_engine *engine, li_store_change *change, lii_buf *row, li_error *err)
{
    li_status status = row->status;

    change->value = lii_piece(row->data, row->len);
    status = status == LI_OK ? lii_store_write(engine, change, 1, err) : lii_no_memory(err, "the row of a mapping");
    lii_buf_fini(row);
    return status;
}

/* ---- mappings */

static void write_settings(const li_mapping *m, int is_enabled, uint64_t changed_ms, lii_buf *row)
{
    lii_json_writer w;

    lii_buf_init(row, m->registry->allocator);
    lii_json_begin(&w, row);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "source", m->info.source_arn, LI_Z);
    lii_json_member_string(&w, "function", m->info.function, LI_Z);
    if (!m->is_local)
        lii_json_member_string(&w, "kind", m->info.kind, LI_Z);
    if (m->filters.len > 0) {
        lii_json_key(&w, "filters");
        lii_json_raw(&w, m->filters.data, m->filters.len);
    }
    if (m->more) {
        lii_json_key(&w, "more");
        lii_json_raw(&w, m->more, strlen(m->more));
    }
    if (m->properties) {
        lii_json_key(&w, "properties");
        lii_json_raw(&w, m->properties, strlen(m->properties));
    }
    lii_json_member_u64(&w, "window_ms", m->info.window_ms);
    lii_json_member_u64(&w, "batch_size", m->info.batch_size);
    lii_json_member_u64(&w, "max_concurrency", m->info.max_concurrency);
    lii_json_member_u64(&w, "response_types", m->info.response_types);
    lii_json_key(&w, "enabled");
    lii_json_bool(&w, is_enabled);
    lii_json_member_u64(&w, "sequence", m->sequence);
    lii_json_member_u64(&w, "created_ms", m->info.created_ms);
    lii_json_member_u64(&w, "changed_ms", changed_ms);
    lii_json_close(&w, '}');
}

li_status lii_mapping_store(const li_mapping *m, int is_enabled, uint64_t changed_ms, li_error *err)
{
    li_store_change change = change_of(table, m->info.uuid, LI_Z);
    lii_buf row;

    if (!lii_store_is_given(m->engine))
        return LI_OK;
    write_settings(m, is_enabled, changed_ms, &row);
    return write_row(m->engine, &change, &row, err);
}

/* Not in the store: how its last batch ended. */
static void add_result(const li_mapping *m, lii_buf *row)
{
    const char *result;
    lii_json_writer w;

    pthread_mutex_lock(&m->registry->lock);
    result = m->locked.problem[0] ? m->locked.problem : m->locked.result;
    if (result) {
        lii_json_begin(&w, row);
        w.needs_comma = 1;
        row->len--;
        lii_json_member_string(&w, "result", result, lii_utf8_end(result, strlen(result)));
        if (result == m->locked.problem)
            lii_json_member_u64(&w, "is_source_failing", 1);
        lii_json_close(&w, '}');
    }
    pthread_mutex_unlock(&m->registry->lock);
}

li_status li_mapping_settings(li_engine *engine, const char *uuid, size_t uuid_len,
                              void (*write)(void *user, const char *data, size_t len), void *user)
{
    lii_mappings *r;
    li_status status = lii_mappings_get(engine, &r, NULL);
    const li_mapping *m;
    lii_buf row;

    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&r->changing);
    m = lii_mapping_find(r, lii_slice(uuid, uuid_len));
    if (m)
        write_settings(m, m->locked.is_enabled, m->info.changed_ms, &row);
    if (m && row.status == LI_OK)
        add_result(m, &row);
    pthread_mutex_unlock(&r->changing);
    if (!m)
        return LI_E_NOT_FOUND;
    status = row.status;
    if (status == LI_OK)
        write(user, row.data, row.len);
    lii_buf_fini(&row);
    return status;
}

/* 0: it is there, and ends in NUL. */
static int read_text(lii_json_value row, const char *name, char *out, size_t out_size)
{
    lii_json_value text = lii_json_get(row, name, LI_Z);
    size_t len = text.type == LII_JSON_STRING ? lii_json_text(text, out, out_size) : 0;

    if (len == 0 || len >= out_size)
        return -1;
    out[len] = '\0';
    return 0;
}

static uint64_t number_of(lii_json_value row, const char *name)
{
    int64_t number = 0;

    lii_json_i64(lii_json_get(row, name, LI_Z), &number);
    return (uint64_t)number;
}

/* An object of a row, kept; absent: NULL. */
static li_status read_object(const li_mapping *m, lii_json_value row, const char *name, const char **out)
{
    lii_json_value object = lii_json_get(row, name, LI_Z);

    if (object.type == LII_JSON_OBJECT)
        *out = lii_mapping_intern(m->registry, lii_piece(object.ptr, object.len));
    return object.type != LII_JSON_OBJECT || *out ? LI_OK : LI_E_NOMEM;
}

static li_status read_row(li_mapping *m, li_slice uuid, lii_json_value row)
{
    lii_json_value filters = lii_json_get(row, "filters", LI_Z);
    char kind[64] = "";

    m->info.batch_size = (uint32_t)number_of(row, "batch_size");
    if (read_text(row, "source", m->info.source_arn, sizeof m->info.source_arn) != 0 ||
        read_text(row, "function", m->info.function, sizeof m->info.function) != 0 || m->info.batch_size == 0 || uuid.len >= sizeof m->info.uuid)
        return LI_E_INVALID;
    memcpy(m->info.uuid, uuid.ptr, uuid.len);
    m->info.uuid[uuid.len] = '\0';
    m->info.window_ms = number_of(row, "window_ms");
    m->info.max_concurrency = (uint32_t)number_of(row, "max_concurrency");
    m->info.response_types = (uint32_t)number_of(row, "response_types");
    m->sequence = number_of(row, "sequence");
    m->info.created_ms = number_of(row, "created_ms");
    m->info.changed_ms = number_of(row, "changed_ms");
    if (m->info.changed_ms == 0)       /* of a release that did not keep it */
        m->info.changed_ms = m->info.created_ms;
    m->locked.is_enabled = lii_json_get(row, "enabled", LI_Z).type == LII_JSON_TRUE;
    m->locked.is_restored = 1;
    m->is_local = lii_json_get(row, "kind", LI_Z).type == LII_JSON_NONE;
    read_text(row, "kind", kind, sizeof kind);
    m->info.kind = m->is_local ? "sqs" : lii_mapping_intern(m->registry, lii_slice(kind, LI_Z));
    if (filters.type == LII_JSON_ARRAY)
        lii_buf_add(&m->filters, filters.ptr, filters.len);
    if (read_object(m, row, "more", &m->more) != LI_OK || read_object(m, row, "properties", &m->properties) != LI_OK)
        return LI_E_NOMEM;
    return m->info.kind && m->filters.status == LI_OK ? lii_mapping_name(m) : LI_E_NOMEM;
}

static li_status take_row(lii_mappings *r, li_slice uuid, lii_json_value row)
{
    li_mapping *m = lii_mapping_take(r);
    li_status status = m ? read_row(m, uuid, row) : LI_E_NOMEM;

    if (status == LI_OK) {
        pthread_mutex_lock(&r->lock);
        lii_mapping_link_locked(m);
        pthread_mutex_unlock(&r->lock);
    } else if (m) {
        lii_mapping_put_back(m);
    }
    return status;
}

typedef struct loading {
    lii_mappings *registry;
    li_status status;
    uint32_t reserved;
} loading;

static int32_t load_row(void *user, li_slice key, li_slice value)
{
    loading *l = user;
    li_status status = LI_E_JSON;

    if (lii_mapping_find(l->registry, key))
        return 0;        /* there since the try before, which ran out of memory */
    if (lii_json_check(value.ptr, value.len, LII_JSON_DEPTH, NULL) == 0)
        status = take_row(l->registry, key, lii_json_root(value.ptr, value.len));
    if (status == LI_E_NOMEM)
        l->status = status;
    else if (status != LI_OK)
        lii_engine_journal(l->registry->engine, LI_STEP_ENGINE, NULL, "", 0, "a stored setting is damaged and was left out");
    return 0;
}

li_status lii_mappings_load(lii_mappings *r)
{
    loading l = { r, LI_OK, 0 };
    li_status status = lii_store_is_given(r->engine) ? lii_store_each(r->engine, LII_S(table), load_row, &l) : LI_OK;

    return status == LI_OK ? l.status : status;
}

/* ---- positions: the key is the mapping's UUID and the lane */

typedef struct position_key {
    size_t len;
    char text[LI_ID_TEXT_SIZE + LII_LANE_MOST];
} position_key;

static li_status key_of(const li_mapping *m, li_slice lane, position_key *key)
{
    if (lane.len > LII_LANE_MOST)
        return LI_E_TOO_LARGE;
    key->len = (size_t)snprintf(key->text, sizeof key->text, "%s/", m->info.uuid);
    if (lane.len > 0)
        memcpy(key->text + key->len, lane.ptr, lane.len);
    key->len += lane.len;
    return LI_OK;
}

typedef struct position {
    char *out;
    size_t size, len;
    li_status status;
    uint32_t reserved;
} position;

static void read_position(void *user, const char *data, size_t len)
{
    lii_json_value text = { NULL, 0, LII_JSON_NONE };
    char bytes[LII_POSITION_MOST / 3 * 4 + 4];
    position *p = user;

    if (lii_json_check(data, len, LII_JSON_DEPTH, NULL) == 0)
        text = lii_json_get(lii_json_root(data, len), "position", LI_Z);
    p->len = text.type == LII_JSON_STRING && text.len - 2 <= sizeof bytes ? lii_base64_read(text.ptr + 1, text.len - 2, bytes) : SIZE_MAX;
    if (p->len == SIZE_MAX)
        p->status = LI_E_CORRUPT;
    else if (p->len > p->size)
        p->status = LI_E_TOO_LARGE;
    else if (p->len > 0)
        memcpy(p->out, bytes, p->len);
}

li_status lii_position_get(void *host, const char *lane, size_t lane_len, char *out, size_t out_size, size_t *len)
{
    position p = { out, out_size, 0, LI_OK, 0 };
    const li_mapping *m = host;
    position_key key;
    li_status status = key_of(m, lii_slice(lane, lane_len), &key);

    if (status == LI_OK)
        status = lii_store_get(m->engine, LII_S(positions), lii_piece(key.text, key.len), read_position, &p);
    *len = p.len;
    return status == LI_OK ? p.status : status;
}

/* One that is not made yet, or removed, keeps nothing: nobody would take it out of the store again. */
li_status lii_position_put(void *host, const char *lane, size_t lane_len, const char *data, size_t len)
{
    const li_mapping *m = host;
    li_store_change change;
    position_key key;
    li_status status = len > LII_POSITION_MOST ? LI_E_TOO_LARGE : key_of(m, lii_slice(lane, lane_len), &key);
    lii_buf row;

    if (status != LI_OK)
        return status;
    change = change_of(positions, key.text, key.len);
    lii_buf_init(&row, m->registry->allocator);
    lii_buf_add_z(&row, "{\"position\":\"");
    lii_base64(&row, data, len);
    lii_buf_add_z(&row, "\"}");
    pthread_mutex_lock(&m->registry->changing);
    if (m->locked.is_live && !m->locked.is_removed) {
        status = write_row(m->engine, &change, &row, NULL);
    } else {
        lii_buf_fini(&row);
        status = LI_E_NOT_FOUND;
    }
    pthread_mutex_unlock(&m->registry->changing);
    return status;
}

typedef struct search {
    const char *uuid;
    position_key found;
} search;

static int32_t find_position(void *user, li_slice key, li_slice value)
{
    search *s = user;
    size_t len = strlen(s->uuid);

    (void)value;
    if (key.len <= len || key.len > sizeof s->found.text || memcmp(key.ptr, s->uuid, len) != 0)
        return 0;
    memcpy(s->found.text, key.ptr, key.len);
    s->found.len = key.len;
    return 1;
}

/* Its positions go first: without them it would begin anew, and without it nobody would remove them. */
li_status lii_mapping_unstore(const li_mapping *m, li_error *err)
{
    li_store_change change;
    search s;
    li_status status;

    s.uuid = m->info.uuid;
    do {
        s.found.len = 0;
        status = lii_store_each(m->engine, LII_S(positions), find_position, &s);
        change = s.found.len > 0 ? change_of(positions, s.found.text, s.found.len) : change_of(table, m->info.uuid, LI_Z);
        change.is_removal = 1;
        if (status == LI_OK)
            status = lii_store_write(m->engine, &change, 1, err);
    } while (status == LI_OK && s.found.len > 0);
    return status;
}
