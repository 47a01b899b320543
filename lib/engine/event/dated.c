/* dated.c - moves the events that wait for a date (not_before_ms) after a step of the wall clock, and tells the schedules.
 * base/dates.c notices the step and sets the timer. A lane also calls lii_dated_follow before it takes events, so that none
 * starts early after a step back. */
#include "base/cold.h"
#include "engine/base/timers.h"
#include "engine/event/event.h"

static int32_t add_candidate(void *ids, const li_event_header *header, int32_t is_leased)
{
    if (is_leased || !lii_is_untried(header) || lii_own_due_ms(header->due_ms) == header->accepted_ms)
        return 0;
    return lii_buf_add(ids, &header->id, sizeof header->id) != LI_OK;
}

/* An event whose date has passed stays due just after its acceptance, so that add_candidate finds it at a step back. */
static li_status move_one(const lii_lane_ref *in, const li_id *id, int64_t offset_ms)
{
    li_event_header header;
    uint64_t date_ms, due_ms;
    li_lease lease;
    li_status status = lii_queue_take_id(in, id, &lease);

    if (status == LI_E_NOT_FOUND || status == LI_E_STATE)
        return LI_OK; /* it has started meanwhile */
    if (status != LI_OK)
        return status;
    header = *lease.header;
    date_ms = lii_tail_date(lease.tail, header.tail_len);
    due_ms = lii_own_due_ms(lii_due_by_date(&header, date_ms, offset_ms));
    if (date_ms != 0 && due_ms == header.accepted_ms)
        due_ms++;
    lii_set_own_due(&header, due_ms);
    lii_attempt_later(in->lane, lease.token, &header, header.due_ms);
    return LI_OK;
}

/* For a queue that cannot do it by itself. A listing has no tails, so each delayed event is leased to look for a date. */
static li_status move_each(const lii_lane_ref *in, int64_t offset_ms)
{
    li_engine *engine = in->lane->engine;
    li_status status;
    lii_buf ids;
    size_t at;

    if (!engine->queue_ops.each || !engine->queue_ops.take_id)
        return LI_OK;
    lii_buf_init(&ids, &engine->allocator);
    engine->queue_ops.each(engine->queue, in->number, add_candidate, &ids);
    status = ids.status;
    for (at = 0; status == LI_OK && at < ids.len; at += sizeof(li_id)) {
        li_id id;

        memcpy(&id, ids.data + at, sizeof id);
        status = move_one(in, &id, offset_ms);
    }
    lii_buf_fini(&ids);
    return status;
}

static li_status move_all(li_engine *engine)
{
    const lii_dates *dates = &engine->sharing.dates;
    int64_t offset_ms = lii_engine_offset_ms(engine);
    li_status status = dates->follow ? dates->follow(dates->self, offset_ms) : LI_OK;
    lii_lane_ref in;

    for (uint32_t number = 0; status == LI_OK && number < lii_lane_numbers(engine); number++) {
        if (!lii_lane_ref_open(engine, number, &in))
            continue;
        if (!dates->follow)
            status = move_each(&in, offset_ms);
        if (status == LI_OK)
            lii_lane_wake(in.lane, number, lii_engine_steady_ms(engine));
        lii_lane_ref_close(&in);
    }
    lii_queue_changed(engine);
    return status;
}

LII_COLD void lii_dated_follow(li_engine *engine)
{
    void (*changed)(li_engine *engine) = atomic_load(&engine->dates.changed);
    li_status status = LI_OK;
    unsigned n_changes;
    int is_stale;

    pthread_mutex_lock(&engine->dates.lock);
    n_changes = atomic_load(&engine->dates.n_changes);
    is_stale = n_changes != atomic_load(&engine->dates.n_followed);
    if (is_stale)
        status = move_all(engine);
    if (status == LI_OK)
        atomic_store(&engine->dates.n_followed, n_changes);
    pthread_mutex_unlock(&engine->dates.lock);
    if (is_stale && changed)
        changed(engine);
}

LII_COLD void lii_dated_refresh(li_engine *engine)
{
    lii_engine_offset_ms(engine);
    if (lii_dates_are_stale(engine) && !lii_inside(engine))
        lii_dated_follow(engine);
}

static void follow_step(lii_timer *timer)
{
    li_engine *engine = timer->user;

    lii_dated_follow(engine);
    if (lii_dates_are_stale(engine)) /* the queue has failed */
        lii_timer_set(engine, timer, lii_now_ns(engine) + LI_SECOND_NS);
}

static int64_t offset_for_queue(void *engine)
{
    return lii_engine_offset_ms(engine);
}

LII_COLD void lii_dated_init(li_engine *engine)
{
    engine->dates.timer.run = follow_step;
    engine->dates.timer.urgency = LII_URGENT_STORAGE;
    engine->dates.timer.user = engine;
    engine->dates.timer.is_passive = 1;
    engine->sharing.dates.offset_ms = offset_for_queue;
    engine->sharing.dates.resume = lii_dates_resume;
}

LII_COLD void lii_engine_on_step(li_engine *engine, void (*changed)(li_engine *engine))
{
    atomic_store(&engine->dates.changed, changed);
}
