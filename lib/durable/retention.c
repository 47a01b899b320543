/* retention.c - executions that have ended are forgotten: after their retention, by request, or with their function. */
#include "durable/live.h"

/* so many, and the next after that time: whoever starts one waits for it */
enum { DAY_MS = 86400000, AT_ONCE = 100, REST_MS = 10000 };

/* ---- one of them */

typedef struct rows {
    lii_buf keys; /* four bytes each */
} rows;

static int32_t take_key(void *user, li_slice key, li_slice row)
{
    rows *r = user;

    (void)row;
    return key.len == 4 && lii_buf_add(&r->keys, key.ptr, 4) != LI_OK;
}

static void removal(li_store_change *c, li_slice table, li_slice key)
{
    memset(c, 0, sizeof *c);
    c->table = table;
    c->key = key;
    c->is_removal = 1;
}

/* Its name may be another's by now, if it was forgotten before. */
static int has_its_name(const lii_live *l)
{
    li_id id;

    return l->head.name[0] && lii_name_find(l->registry, &l->head, &id) == LI_OK && memcmp(&id, &l->id, sizeof id) == 0;
}

static li_status remove_rows(const lii_live *l, li_error *err)
{
    lii_durables *r = l->registry;
    char table[LII_EVENT_TABLE], name[LII_NAME_KEY];
    li_slice events = lii_event_table(&l->id, table);
    li_store_change *changes = NULL;
    li_status status = LI_OK;
    size_t n = 0;
    size_t at;
    rows found;

    lii_buf_init(&found.keys, r->allocator);
    if (lii_store_is_given(r->engine))
        status = lii_store_each(r->engine, events, take_key, &found);
    if (status == LI_OK)
        status = found.keys.status;
    if (status == LI_OK)
        changes = lii_calloc(r->allocator, found.keys.len / 4 + 2, sizeof *changes);
    if (changes) {
        for (at = 0; at < found.keys.len; at += 4)
            removal(&changes[n++], events, lii_slice(found.keys.data + at, 4));
        removal(&changes[n++], LII_S("durable"), lii_slice((const char *)l->id.bytes, sizeof l->id.bytes));
        if (has_its_name(l))
            removal(&changes[n++], LII_S("durable-name"), lii_slice(name, lii_name_key(&l->head, name)));
        status = lii_store_write(r->engine, changes, n, err);
    } else if (status == LI_OK) {
        status = lii_no_memory(err, "an execution");
    }
    lii_free(r->allocator, changes);
    lii_buf_fini(&found.keys);
    return status;
}

/* Locked, and ended. From now on nobody finds it; those who have it keep what they see. */
static li_status forget(lii_live *l, li_error *err)
{
    li_status status = remove_rows(l, err);

    if (status == LI_OK)
        l->x.status = l->head.status = 0;
    return status;
}

/* Without its head the event would begin the execution anew, perhaps after a crash: it leaves the queue first, as both
 * are written in order. */
static int has_event(const lii_live *l, int was_refused)
{
    li_engine *engine = l->registry->engine;
    int32_t state = lii_event_state(engine, &l->id);
    int is_known = state != 0;
    int waits = is_known && state < LI_EVENT_SUCCEEDED;
    li_status status;

    if ((was_refused && !l->registry->host[0]) || (is_known && !waits))
        return waits;
    /* It is forgotten when many have come since, and its end may be known to another host, or its event be put by one:
     * the queue is asked. */
    status = lii_event_move(engine, &l->id, lii_engine_steady_ms(engine));
    if (status == LI_E_NOTSUP)
        return waits;
    return status != LI_E_NOT_FOUND;
}

li_status lii_live_remove(lii_live *l, int was_refused, li_error *err)
{
    li_status status;
    int is_out;

    pthread_mutex_lock(&l->lock);
    is_out = l->is_out || (l->is_beginning && !was_refused);
    pthread_mutex_unlock(&l->lock);
    if (is_out || has_event(l, was_refused))
        return lii_fail(err, LI_E_STATE, LI_DETAIL_NONE, NULL, 0,
                        "The result of the execution is still being delivered. Try again later.");
    pthread_mutex_lock(&l->lock);
    status = LI_OK;
    if (l->x.status)
        status = forget(l, err);
    pthread_mutex_unlock(&l->lock);
    return status;
}

li_status li_durable_remove(li_engine *engine, const char *arn, size_t arn_len, li_error *err)
{
    li_status status;
    lii_live *l = lii_live_open_arn(lii_durables_get(engine), lii_slice(arn, arn_len), &status, err);
    int is_running;

    if (!l)
        return status;
    is_running = l->x.status == LI_DURABLE_RUNNING;
    pthread_mutex_unlock(&l->lock);
    if (is_running)
        status = lii_fail(err, LI_E_STATE, LI_DETAIL_NONE, arn, arn_len, "The execution has not ended: stop it first.");
    else
        status = lii_live_remove(l, 0, err);
    lii_live_release(l);
    return status;
}

/* ---- all whose time has come: looked for when another begins, once a day, as nothing grows without that. Until then
 * nobody finds them */

int lii_retention_is_over(const lii_head *head, uint64_t now_ms)
{
    return head->end_ms != 0 && head->end_ms + head->retention_days * DAY_MS <= now_ms;
}

typedef struct sweep {
    lii_buf ids;
    lii_buf paused; /* names of functions, each with its NUL */
    uint64_t now_ms;
    const char *function; /* of those that run, or FUNCTION:VERSION; NULL: those that are over */
} sweep;

static int is_of(const lii_head *head, const char *function)
{
    size_t len = strlen(head->function);

    return strncmp(function, head->function, len) == 0 &&
           (!function[len] || (function[len] == ':' && strcmp(function + len + 1, head->version) == 0));
}

static void note_paused(void *user, const li_function_info *info)
{
    if (info->is_paused)
        lii_buf_add(user, info->name, strlen(info->name) + 1);
}

/* The events of a function that is paused wait, and that of an execution which was stopped may be among them. */
static int is_held_back(const sweep *s, const char *function)
{
    size_t at = 0;

    while (at < s->paused.len && strcmp(s->paused.data + at, function) != 0)
        at += strlen(s->paused.data + at) + 1;
    return at < s->paused.len;
}

static int32_t look(void *user, const li_id *id, const lii_head *head)
{
    sweep *s = user;
    int is_wanted;

    if (s->function)
        is_wanted = head->status == LI_DURABLE_RUNNING && is_of(head, s->function);
    else
        is_wanted = lii_retention_is_over(head, s->now_ms) && !is_held_back(s, head->function);
    if (is_wanted && s->paused.status == LI_OK && lii_buf_add(&s->ids, id, sizeof *id) != LI_OK)
        return 1;
    return s->paused.status != LI_OK || (!s->function && s->ids.len == AT_ONCE * sizeof *id);
}

static void end_one(lii_live *l, const sweep *s)
{
    if (s->function) {
        lii_live_stop(l, LII_S("{\"ErrorType\":\"Durable.EventDropped\",\"ErrorMessage\":\"function-deleted\"}"), NULL);
        return;
    }
    if (l->x.status != LI_DURABLE_RUNNING && !l->is_out)
        forget(l, NULL);
    lii_live_close(l);
}

static void end_all(lii_durables *r, sweep *s)
{
    size_t at;

    lii_buf_init(&s->ids, r->allocator);
    lii_buf_init(&s->paused, r->allocator);
    if (!s->function)
        li_function_each(r->engine, NULL, 0, SIZE_MAX, note_paused, &s->paused);
    lii_executions_each(r, look, s);
    if (!s->function && s->ids.len == AT_ONCE * sizeof(li_id))
        atomic_store(&r->swept_ms, s->now_ms + REST_MS - DAY_MS); /* there may be more */
    for (at = 0; at + sizeof(li_id) <= s->ids.len; at += sizeof(li_id)) {
        li_status status;
        lii_live *l;
        li_id id;

        memcpy(&id, s->ids.data + at, sizeof id);
        l = lii_live_open(r, &id, &status);
        if (l)
            end_one(l, s);
    }
    lii_buf_fini(&s->ids);
    lii_buf_fini(&s->paused);
}

void lii_retention_sweep(lii_durables *r)
{
    uint64_t now_ms = lii_durable_now_ms(r->engine);
    unsigned long long last = atomic_load(&r->swept_ms);
    sweep s = { .now_ms = now_ms };

    if (now_ms >= last + DAY_MS && atomic_compare_exchange_strong(&r->swept_ms, &last, now_ms))
        end_all(r, &s);
}

/* A function has gone, or a version of it: its executions end with it, also when another of the name comes at once
 * (DUR-98). */
void lii_retention_removed(void *registry, const char *function)
{
    sweep s = { .function = function };

    end_all(registry, &s);
}
