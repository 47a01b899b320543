/* registry.c - adds durable functions to an engine, and keeps track of the executions that are in memory. */
#include <stdio.h>

#include "durable/live.h"

static void live_free(lii_live *l)
{
    while (l->stale) {
        lii_stale *old = l->stale;

        l->stale = old->next;
        lii_execution_fini(&old->x);
        lii_free(l->registry->allocator, old);
    }
    lii_execution_fini(&l->x);
    lii_buf_fini(&l->envelope);
    lii_buf_fini(&l->answer);
    lii_buf_fini(&l->trace);
    lii_root_close(l, l->root);
    while (l->overran) { /* the engine ends before they do */
        li_durable *d = l->overran;

        l->overran = d->next;
        lii_root_close(l, d);
    }
    lii_replay_free(l);
    lii_waiters_free(l->registry, l->waiters); /* the engine ends before they do */
    pthread_mutex_destroy(&l->lock);
    lii_free(l->registry->allocator, l);
}

static void end(void *registry)
{
    lii_durables *r = registry;

    if (lii_store_is_given(r->engine))
        lii_left_write(r);
    lii_turns_each(r, live_free);
    lii_table_fini(&r->by_id);
    pthread_mutex_destroy(&r->lock);
    pthread_mutex_destroy(&r->starting);
    lii_jobs_end(r);
    lii_deferred_end_all(r);
    lii_calls_end(r);
    lii_tenants_end(r);
    lii_unwritten_end(r);
    lii_waiters_free(r, r->gone);
    pthread_mutex_destroy(&r->jobs_lock);
    pthread_mutex_destroy(&r->measures.lock);
    lii_free(r->allocator, r);
}

static void *make(li_engine *engine)
{
    const li_allocator *allocator = lii_engine_allocator(engine);
    lii_durables *r = lii_calloc(allocator, 1, sizeof *r);

    if (!r)
        return NULL;
    r->engine = engine;
    r->allocator = allocator;
    lii_table_init(&r->by_id, allocator);
    r->turns.next = r->turns.before = r->expected = &r->turns;
    lii_table_init(&r->calls, allocator);
    lii_table_init(&r->tenants, allocator);
    lii_table_init(&r->unwritten, allocator);
    pthread_mutex_init(&r->lock, NULL);
    pthread_mutex_init(&r->starting, NULL);
    pthread_mutex_init(&r->jobs_lock, NULL);
    pthread_mutex_init(&r->measures.lock, NULL);
    r->measures.is_counted = !lii_store_is_given(engine);
    r->first.run = lii_recover;
    r->first.user = r;
    r->made_ms = lii_durable_now_ms(engine);
    atomic_init(&r->swept_ms, r->made_ms);
    lii_registry_removed(engine, LII_REGISTRY_DURABLE, lii_retention_removed);
    return r;
}

lii_durables *lii_durables_get(li_engine *engine)
{
    if (!engine)
        return NULL;
    return lii_engine_registry(engine, LII_REGISTRY_DURABLE, NULL, NULL);
}

static void take_host(void *user, const char *data, size_t len)
{
    lii_durables *r = user;

    snprintf(r->host, sizeof r->host, "%.*s", (int)len, data);
}

li_status li_durable_add(li_engine *engine, li_error *err)
{
    li_status status;
    lii_durables *r;

    if (!engine)
        return lii_is_null(err, "engine");
    status = lii_engine_check_fork(engine, err);
    if (status != LI_OK)
        return status;
    r = lii_engine_registry(engine, LII_REGISTRY_DURABLE, make, end);
    if (!r || (lii_store_is_given(engine) && lii_timer_set(engine, &r->first, lii_engine_now_ns(engine)) != LI_OK))
        return lii_no_memory(err, "durable executions");
    if (lii_store_is_given(engine))
        lii_store_get(engine, LII_S(LII_HOSTS), lii_slice("", 0), take_host, r);
    lii_left_read(r);
    lii_turns_set(engine, &lii_durable_turns);
    return LI_OK;
}

/* ---- executions in memory */

static lii_live *live_new(lii_durables *r, const li_id *id)
{
    lii_live *l = lii_calloc(r->allocator, 1, sizeof *l);

    if (!l)
        return NULL;
    l->registry = r;
    l->id = *id;
    l->refs = 1;
    pthread_mutex_init(&l->lock, NULL);
    lii_execution_init(&l->x, r->allocator);
    lii_buf_init(&l->envelope, r->allocator);
    lii_buf_init(&l->answer, r->allocator);
    lii_buf_init(&l->trace, r->allocator);
    return l;
}

static const char *key_of(const li_id *id)
{
    return (const char *)id->bytes;
}

/* In the table, locked: whoever finds it waits until it has been read or written. */
static lii_live *add_locked(lii_durables *r, const li_id *id)
{
    lii_live *l = live_new(r, id);

    if (l && lii_table_put(&r->by_id, key_of(&l->id), sizeof l->id, l, NULL) != LI_OK) {
        live_free(l);
        return NULL;
    }
    if (l) {
        (void)pthread_mutex_trylock(&l->lock); /* nobody else has it: this is no order of locks */
        lii_turn_join_locked(l);
    }
    return l;
}

lii_live *lii_live_new(lii_durables *r, const li_id *id, const lii_head *head)
{
    lii_live *l, *known;

    pthread_mutex_lock(&r->lock);
    known = lii_table_get(&r->by_id, key_of(id), sizeof *id);
    l = known;
    if (known) /* somebody looks for it, and does not find it */
        known->refs++;
    else
        l = add_locked(r, id);
    pthread_mutex_unlock(&r->lock);
    if (known)
        pthread_mutex_lock(&known->lock);
    if (l && l->x.n_events == 0)
        l->head = *head;
    return l;
}

/* There was no memory for what had been written. */
static li_status read_again(lii_live *l)
{
    lii_stale *old = lii_alloc(l->registry->allocator, sizeof *old);

    if (!old)
        return LI_E_NOMEM;
    old->x = l->x;
    old->next = l->stale;
    l->stale = old;
    lii_execution_init(&l->x, l->registry->allocator);
    l->trouble = LI_OK;
    return lii_live_load(l);
}

lii_live *lii_live_open(lii_durables *r, const li_id *id, li_status *status)
{
    int is_new = 0;
    lii_live *l;

    pthread_mutex_lock(&r->lock);
    l = lii_expected_locked(r, id);
    if (!l)
        l = lii_table_get(&r->by_id, key_of(id), sizeof *id);
    if (l) {
        l->refs++;
    } else if (lii_store_is_given(r->engine)) {
        l = add_locked(r, id);
        is_new = 1;
    }
    pthread_mutex_unlock(&r->lock);
    *status = is_new ? LI_E_NOMEM : LI_E_NOT_FOUND;
    if (!l)
        return NULL;
    if (is_new)
        l->trouble = lii_live_load(l);
    else
        pthread_mutex_lock(&l->lock);
    if (!is_new && l->trouble == LI_E_NOMEM)
        l->trouble = read_again(l);
    else if (!is_new && r->host[0] && !l->has_turn && l->x.status == LI_DURABLE_RUNNING)
        lii_live_catch_up(l);
    *status = l->trouble;
    if (l->x.status == 0 && l->trouble == LI_OK)
        *status = LI_E_NOT_FOUND;
    if (*status == LI_OK)
        return l;
    lii_live_close(l);
    return NULL;
}

/* Their locks come before the registry's: first who they are, then each. */
li_status lii_lives_each(lii_durables *r, int32_t (*each)(void *user, const li_id *id, const lii_head *head),
                         void *user)
{
    lii_table_slot *slot;
    int32_t is_enough = 0;
    li_status status;
    lii_buf ids;
    size_t i;

    lii_buf_init(&ids, r->allocator);
    pthread_mutex_lock(&r->lock);
    for (i = 0; (slot = lii_table_next(&r->by_id, &i)) != NULL; i++)
        lii_buf_add(&ids, slot->key, sizeof(li_id));
    pthread_mutex_unlock(&r->lock);
    for (i = 0; ids.status == LI_OK && !is_enough && i < ids.len; i += sizeof(li_id)) {
        lii_live *l;
        li_id id;

        memcpy(&id, ids.data + i, sizeof id);
        l = lii_live_open(r, &id, &status);
        if (!l)
            continue;
        is_enough = each(user, &id, &l->head);
        lii_live_close(l);
    }
    status = ids.status;
    lii_buf_fini(&ids);
    return status;
}

void lii_live_retain(lii_live *l)
{
    pthread_mutex_lock(&l->registry->lock);
    LII_ASSERT(l->refs > 0);
    l->refs++;
    pthread_mutex_unlock(&l->registry->lock);
}

void lii_live_take_turn(lii_live *l)
{
    lii_durables *r = l->registry;

    pthread_mutex_lock(&r->lock);
    LII_ASSERT(l->refs > 0);
    l->refs++;
    lii_turn_begins_locked(l);
    pthread_mutex_unlock(&r->lock);
}

static void release(lii_live *l, uint32_t n, const lii_turn *needs)
{
    lii_durables *r = l->registry;
    int is_unused;

    pthread_mutex_lock(&r->lock);
    LII_ASSERT(l->refs >= n);
    l->refs -= n;
    if (needs) {
        l->turn.waits = needs->waits;
        l->turn.memory = needs->memory;
        l->turn.root = needs->root;
        l->turn.known = needs->known;
    }
    if (l->refs == 0)
        LII_ASSERT(!l->is_out); /* an event that is out holds a reference */
    is_unused = l->refs == 0 && (lii_store_is_given(r->engine) || l->x.status == 0);
    if (is_unused) {
        lii_table_remove(&r->by_id, key_of(&l->id), sizeof l->id);
        lii_turn_leave_locked(l);
    }
    pthread_mutex_unlock(&r->lock);
    if (is_unused)
        live_free(l);
}

void lii_live_end_turn(lii_live *l, const lii_turn *needs, int sleeps)
{
    if (sleeps)
        release(l, 2, needs);
    else
        release(l, 1, needs);
}

void lii_live_release(lii_live *l)
{
    release(l, 1, NULL);
}

void lii_live_close(lii_live *l)
{
    pthread_mutex_unlock(&l->lock);
    lii_live_release(l);
}

/* ---- what others see of one */

void lii_arn_write(const li_engine *e, const lii_head *head, const li_id *id, char arn[LI_DURABLE_ARN_SIZE])
{
    char text[LI_ID_TEXT_SIZE];

    li_id_format(id, text);
    snprintf(arn, LI_DURABLE_ARN_SIZE, "arn:%s:lambda:%s:%s:function:%s:%s/durable-execution/%s/%s",
             li_engine_get_partition(e), li_engine_get_region(e), li_engine_get_account(e), head->function,
             head->version, head->name[0] ? head->name : text, text);
}

void lii_live_write_arn(const lii_live *l, char arn[LI_DURABLE_ARN_SIZE])
{
    lii_arn_write(l->registry->engine, &l->head, &l->id, arn);
}

li_status lii_live_read_arn(lii_durables *r, li_slice arn, li_id *id, li_error *err)
{
    enum { ID = LI_ID_TEXT_SIZE - 1 };

    arn = lii_measured(arn);
    if (!r)
        return lii_fail(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL, 0,
                        "durable functions are not enabled; call li_durable_add for this engine");
    if (arn.len > ID + 1 && arn.ptr[arn.len - ID - 1] == '/' && li_id_parse(arn.ptr + arn.len - ID, ID, id) == LI_OK)
        return LI_OK;
    return lii_fail(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, arn.ptr, arn.len, "Durable Execution does not exist");
}

lii_live *lii_live_open_arn(lii_durables *r, li_slice arn, li_status *status, li_error *err)
{
    char known[LI_DURABLE_ARN_SIZE];
    lii_live *l;
    li_id id;

    arn = lii_measured(arn);
    *status = lii_live_read_arn(r, arn, &id, err);
    l = NULL;
    if (*status == LI_OK)
        l = lii_live_open(r, &id, status);
    if (l) {
        lii_live_write_arn(l, known);
        if (lii_slice_is(arn, known) && !lii_retention_is_over(&l->head, lii_durable_now_ms(r->engine)))
            return l;
        lii_live_close(l); /* the id alone is not its name: somebody means another function's, or another version's */
        *status = LI_E_NOT_FOUND;
    }
    if (*status == LI_E_NOT_FOUND)
        lii_fail(err, *status, LI_DETAIL_NONE, arn.ptr, arn.len, "Durable Execution does not exist");
    return NULL;
}

void lii_live_describe(const lii_live *l, char arn[LI_DURABLE_ARN_SIZE], li_durable_info *info)
{
    memset(info, 0, sizeof *info);
    info->size = sizeof *info;
    lii_live_write_arn(l, arn);
    info->arn = lii_slice(arn, LI_Z);
    info->function = lii_slice(l->head.function, LI_Z);
    info->version = lii_slice(l->head.version, LI_Z);
    info->name = lii_slice(l->head.name, LI_Z);
    if (!l->head.name[0]) /* made up: its id, the last part of the ARN */
        info->name = lii_slice(strrchr(arn, '/') + 1, LI_Z);
    info->input = l->x.input;
    info->trace = l->x.trace;
    info->result = l->x.result;
    info->error = l->x.error;
    info->start_ms = lii_durable_date(l->registry->engine, l->head.start_ms);
    info->end_ms = lii_durable_date(l->registry->engine, l->head.end_ms);
    info->timeout_s = l->head.timeout_s;
    info->retention_days = l->head.retention_days;
    if (l->head.status != LI_DURABLE_RUNNING || !l->head.pause)
        info->status = l->head.status;
    else if (l->head.pause == LII_PAUSED)
        info->status = LI_DURABLE_PAUSED;
    else
        info->status = LI_DURABLE_PAUSING;
    if (l->x.status != LI_DURABLE_RUNNING)
        return;
    info->expires_ms = lii_durable_date(l->registry->engine, lii_execution_end(&l->x));
    if (!l->x.pause.state)
        return;
    info->pause_ms = lii_durable_date(l->registry->engine, l->x.pause.asked_ms);
    info->pause_reason = l->x.pause.reason;
    info->flags = l->x.pause.flags & LI_DURABLE_TIMEOUT_RUNS;
}
