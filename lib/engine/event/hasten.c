/* hasten.c - li_jobs_run_all_now, and the same for chosen jobs and for the records of undelivered.c.
 *
 * The IDs are collected before any event is moved. Otherwise a job that fails again at once would be met again, and
 * could use up all its attempts during one call. */
#include "engine/base/calls.h"
#include "engine/event/event.h"

enum { HASTEN_BATCH = 100 };

typedef struct lane_move {
    li_engine *engine;
    lii_lane *lane;
    uint32_t number;
    uint64_t now_ms;
    lii_buf ids;
    size_t n_listed; /* on the last page */
    uint64_t n_moved;
} lane_move;

static void collect_if_later(void *user, const li_queue_entry *entry)
{
    lane_move *h = user;

    h->n_listed++;
    if (lii_own_due_ms(entry->header.due_ms) > h->now_ms)
        lii_buf_add(&h->ids, &entry->header.id, sizeof(li_id));
}

static li_status collect_later_events(lane_move *h, int32_t state)
{
    li_queue_cursor cursor = { 0, 0 };
    li_status status;

    do {
        h->n_listed = 0;
        status = h->engine->queue_ops.list(h->engine->queue, h->number, state, h->now_ms, &cursor, LI_EVENT_PAGE,
                                           collect_if_later, h);
    } while (status == LI_OK && h->n_listed == LI_EVENT_PAGE);
    return status == LI_OK ? h->ids.status : status;
}

/* All events are leased before the first is put back, so that PostgreSQL commits their new times together. */
static li_status hasten_batch(lane_move *h, const li_id *ids, size_t n_ids)
{
    lii_lease_end ends[HASTEN_BATCH];
    li_status status = LI_OK;
    size_t n = 0;

    for (size_t i = 0; i < n_ids && status == LI_OK; i++) {
        li_lease lease;

        status = lii_call_take_id(h->engine, h->number, &ids[i], UINT64_MAX, &lease);
        if (status == LI_OK)
            ends[n++] = (lii_lease_end){ .lane = h->lane, .token = lease.token, .header = *lease.header };
        else if (status == LI_E_STATE || status == LI_E_NOT_FOUND) /* it has started or ended meanwhile */
            status = LI_OK;
    }
    for (size_t i = 0; i < n; i++) {
        if (lii_own_due_ms(ends[i].header.due_ms) > h->now_ms)
            lii_set_own_due(&ends[i].header, h->now_ms);
        if (h->lane)
            lii_dated_pin(&ends[i].header);
        if (lii_lease_settle(h->engine, &ends[i]) == LI_OK)
            h->n_moved++;
        else
            status = LI_E_UNKNOWN;
    }
    return status;
}

static li_status hasten_ids(lane_move *h, const li_id *ids, size_t n)
{
    li_status status = LI_OK;

    for (size_t at = 0; at < n && status == LI_OK; at += HASTEN_BATCH)
        status = hasten_batch(h, ids + at, n - at < HASTEN_BATCH ? n - at : HASTEN_BATCH);
    return status;
}

static li_status hasten_choice(lane_move *h, const lii_hasten_choice *choice)
{
    li_status status;

    if (choice->ids)
        return hasten_ids(h, choice->ids, choice->n_ids);
    lii_buf_init(&h->ids, &h->engine->allocator);
    status = collect_later_events(h, choice->state);
    if (status == LI_OK)
        status = hasten_ids(h, (const li_id *)(void *)h->ids.data, h->ids.len / sizeof(li_id));
    lii_buf_fini(&h->ids);
    return status;
}

li_status lii_hasten_lane(li_engine *engine, lii_lane *lane, uint32_t number, const lii_hasten_choice *choice,
                          uint64_t *n, li_error *err)
{
    lane_move h = { .engine = engine, .lane = lane, .number = number, .now_ms = lii_engine_steady_ms(engine) };
    li_status committed;
    li_status status;

    if (!engine->queue_ops.list || !engine->queue_ops.take_id)
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_BACKEND_METHOD, "list",
                         "the queue backend cannot run all jobs now, because it lacks the method list or take_id");
    status = hasten_choice(&h, choice);
    *n += h.n_moved;
    if (status == LI_OK && h.n_moved == 0) /* a function may have many lanes */
        return LI_OK;
    committed = lii_queue_commit(engine, err);
    pthread_mutex_lock(&engine->lock);
    lii_queue_wake_locked(engine, number);
    pthread_mutex_unlock(&engine->lock);
    if (status != LI_OK)
        return lii_error(err, status, LI_DETAIL_NONE, NULL, "cannot make all of them due: %s; try again",
                         li_strerror(status));
    return committed;
}

static li_status hasten_function(li_engine *engine, const char *name, int32_t state, uint64_t *n, li_error *err)
{
    lii_lane_walk lanes = { .state = state };
    lii_jobs_name parts;
    li_status status = lii_jobs_check_call(engine, name, &parts, err);

    if (status == LI_OK)
        status = lii_lanes_open(engine, name, err);
    if (status != LI_OK)
        return status;
    lanes.function = lii_jobs_function(engine, parts.function);
    lanes.tenant = parts.tenant;
    while (status == LI_OK && lii_lane_walk_next(&lanes))
        status =
            lii_hasten_lane(engine, lanes.at.lane, lanes.at.number, &(lii_hasten_choice){ .state = state }, n, err);
    lii_lane_ref_close(&lanes.at);
    return lanes.status == LI_OK ? status : lii_failed(err, lanes.status);
}

typedef struct chosen_jobs {
    const li_function *function;
    uint64_t *n_moved;
    li_error *err;
} chosen_jobs;

static li_status hasten_chosen(const lii_lane_ref *in, const li_id *id, void *user)
{
    const chosen_jobs *chosen = user;
    uint64_t n_before = *chosen->n_moved;
    li_status status = LI_OK;

    if (in->lane->function == chosen->function)
        status = lii_hasten_lane(in->lane->engine, in->lane, in->number, &(lii_hasten_choice){ .ids = id, .n_ids = 1 },
                                 chosen->n_moved, chosen->err);
    return status == LI_OK && *chosen->n_moved == n_before ? LI_E_NOT_FOUND : status;
}

/* The jobs may be those of any tenant of the function. */
li_status lii_hasten_jobs(li_engine *engine, const char *name, const li_id *ids, size_t n_ids, uint64_t *n,
                          li_error *err)
{
    chosen_jobs chosen = { NULL, n, err };
    lii_jobs_name parts;
    li_status status = lii_jobs_check_call(engine, name, &parts, err);
    int32_t state;

    if (status == LI_OK)
        status = lii_lanes_open(engine, name, err);
    if (status == LI_OK)
        chosen.function = lii_jobs_function(engine, parts.function);
    for (size_t i = 0; i < n_ids && status == LI_OK; i++) {
        status = lii_lanes_try(engine, &ids[i], hasten_chosen, &chosen, &state);
        if (status == LI_E_NOT_FOUND) /* it has started or ended meanwhile */
            status = LI_OK;
    }
    return status;
}

li_status li_jobs_run_all_now(li_engine *engine, const char *name, int32_t state, uint64_t *n, li_error *err)
{
    uint64_t unwanted;

    if (!n)
        n = &unwanted;
    *n = 0;
    if (!engine || !name)
        return lii_is_null(err, "engine or name");
    if (state != LI_JOB_RETRYING && state != LI_JOB_SCHEDULED)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "state",
                         "state must be LI_JOB_RETRYING or LI_JOB_SCHEDULED, but is %d", (int)state);
    return hasten_function(engine, name, state, n, err);
}
