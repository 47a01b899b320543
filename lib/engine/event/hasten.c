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
    if (entry->header.due_ms > h->now_ms)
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
        if (ends[i].header.due_ms > h->now_ms)
            ends[i].header.due_ms = h->now_ms;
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
    committed = lii_queue_commit(engine, err);
    pthread_mutex_lock(&engine->lock);
    lii_queue_wake_locked(engine, number);
    pthread_mutex_unlock(&engine->lock);
    if (status != LI_OK)
        return lii_error(err, status, LI_DETAIL_NONE, NULL, "cannot make all of them due: %s; try again",
                         li_strerror(status));
    return committed;
}

static li_status hasten_function(li_engine *engine, const char *name, const lii_hasten_choice *choice, uint64_t *n,
                                 li_error *err)
{
    li_status status = lii_jobs_check_call(engine, name, err);
    li_function *function;
    lii_lane *lane = NULL;

    if (status == LI_OK)
        status = lii_lanes_open(engine, name, err);
    if (status != LI_OK)
        return status;
    function = lii_jobs_function(engine, name);
    while (status == LI_OK && function && (lane = lii_lane_next(function, lane)) != NULL)
        status = lii_hasten_lane(engine, lane, lane->number, choice, n, err);
    return status;
}

li_status lii_hasten_jobs(li_engine *engine, const char *name, const li_id *ids, size_t n_ids, uint64_t *n,
                          li_error *err)
{
    return hasten_function(engine, name, &(lii_hasten_choice){ .ids = ids, .n_ids = n_ids }, n, err);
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
    return hasten_function(engine, name, &(lii_hasten_choice){ .state = state }, n, err);
}
