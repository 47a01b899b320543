/* suspects.c - runs the events that were running when a process died twice, so that only the one that kills it fails.
 *
 * One more crash would be a suspect's last, so suspects run one at a time. At first a suspect also runs alone: no other
 * event starts, and it waits for those that run. After ALONE_MS the others go on, because suspects may be long. A crash
 * fails none of those, but another event that crashes can then fail the suspect.
 * The suspects that wait stay leased, so that they hold up nothing in their lanes. attempt.c calls this file. */
#include "base/list.h"
#include "base/log.h"
#include "engine/base/calls.h"
#include "engine/base/timers.h"
#include "engine/event/event.h"

enum {
    LOOK_MS = 10,     /* how often a suspect checks whether it is alone */
    OFFER_MS = 1000,  /* how long it waits for a caller in poll mode, while it holds up the others */
    ALONE_MS = 30000, /* how long all suspects together may hold up the others */
    RENEW_MS = 60000  /* after so long without a suspect, new ones come from another crash */
};

typedef struct lii_suspect {
    struct lii_suspect *next;
    lii_lane *lane;
    li_lease lease;
    lii_counted_start counted;
} lii_suspect;

/* The first interruption proves nothing, because its cause is usually a deployment or a lost machine. A durable execution
 * survives many more crashes. */
int lii_is_suspect(const li_lease *lease)
{
    return lii_lease_stored_state(lease) == LII_LEASE_SUSPECT && lease->lost_starts + 1 >= LII_LOST_STARTS;
}

static void give_back(lii_lane *lane, const li_lease *lease, uint64_t due_ms)
{
    li_event_header header = *lease->header;

    lii_attempt_later(lane, lease->token, &header, due_ms);
}

/* Until the end of an attempt is stored, a crash would still count against its event. */
static void store_results(li_engine *engine)
{
    if (engine->queue_ops.flush)
        lii_call_flush(engine);
}

static void let_others_start_locked(li_engine *engine)
{
    if (atomic_exchange(&engine->is_isolating, 0))
        lii_lanes_wake_locked(engine);
}

/* The timer is set even if no suspect waits, so that it does not stay at alone_until_ns. */
static void end_turn(li_engine *engine)
{
    uint64_t now_ns = lii_now_ns(engine);

    pthread_mutex_lock(&engine->lock);
    engine->locked.suspects.is_running = 0;
    engine->locked.suspects.renew_ns = now_ns + RENEW_MS * LI_MS_NS;
    let_others_start_locked(engine);
    lii_timer_set_locked(engine, &engine->locked.suspects.timer, now_ns);
    pthread_mutex_unlock(&engine->lock);
}

void lii_suspect_done(li_invocation *inv)
{
    li_engine *engine = inv->engine;

    lii_attempt_done(inv);
    store_results(engine);
    end_turn(engine);
}

/* A suspect's handler may never return, so the next suspect waits only until its timeout. */
void lii_suspect_overdue(li_invocation *inv)
{
    if (inv->on_settled != lii_suspect_done)
        return;
    inv->on_settled = lii_attempt_done;
    end_turn(inv->engine);
}

/* Keeps other events from starting. Returns 1 if none is running any more. The handlers of unsettled leases have ended. */
static int isolate_locked(li_engine *engine)
{
    li_queue_stats stats = { sizeof stats, 0, 0, 0, UINT64_MAX };

    atomic_store(&engine->is_isolating, 1);
    engine->queue_ops.stats(engine->queue, UINT32_MAX, &stats);
    return stats.leased <= engine->locked.suspects.n_waiting + engine->locked.unsettled.n;
}

/* The first look comes at once, because the rest of the suspect's own batch is about to go back. */
static void look_again_locked(li_engine *engine, int is_first)
{
    uint64_t wait_ns = is_first ? 0 : LOOK_MS * LI_MS_NS;

    lii_timer_set_locked(engine, &engine->locked.suspects.timer, lii_now_ns(engine) + wait_ns);
}

static int lacks_caller_locked(const lii_lane *lane)
{
    const lii_code *code = lii_code_locked(lane->function, lane->qualifier);

    return lii_code_is_pulled(lane->engine, code) && !lii_poll_has_caller(lane->function);
}

/* Returns 0 if the suspect has been offered for long enough. */
static int offer_locked(li_engine *engine, const lii_suspect *s, int was_offered)
{
    uint64_t now_ns = lii_now_ns(engine);

    if (!was_offered)
        engine->locked.suspects.offered_ns = now_ns;
    if (now_ns - engine->locked.suspects.offered_ns >= OFFER_MS * LI_MS_NS)
        return 0;
    lii_offer_add_locked(engine, &engine->locked.suspects.offer, s->lane->function, &engine->locked.suspects.timer);
    look_again_locked(engine, 0);
    return 1;
}

/* Makes the timer end the isolation, if the running suspect has not ended by then. */
static void limit_isolation_locked(li_engine *engine)
{
    if (atomic_load(&engine->is_isolating))
        lii_timer_set_locked(engine, &engine->locked.suspects.timer, engine->locked.suspects.alone_until_ns);
}

/* Takes the first suspect off the list if its turn has come. It must go back to the queue unless *may_start is 1. */
static lii_suspect *begin_turn_locked(li_engine *engine, int *may_start)
{
    lii_suspect *s = engine->locked.suspects.first;
    int was_isolating = atomic_load(&engine->is_isolating);
    int was_offered = lii_offer_withdraw_locked(engine, &engine->locked.suspects.offer);
    int runs_alone = lii_now_ns(engine) < engine->locked.suspects.alone_until_ns;

    if (!runs_alone)
        let_others_start_locked(engine);
    if (engine->locked.suspects.is_running)
        limit_isolation_locked(engine);
    if (!s || engine->locked.suspects.is_running)
        return NULL;
    *may_start = lii_lane_may_start_locked(s->lane);
    if (*may_start && runs_alone && !isolate_locked(engine)) {
        look_again_locked(engine, !was_isolating);
        return NULL;
    }
    if (*may_start && lacks_caller_locked(s->lane)) {
        if (offer_locked(engine, s, was_offered))
            return NULL;
        *may_start = 0;
    }
    engine->locked.suspects.first = s->next;
    if (!s->next)
        engine->locked.suspects.last = NULL;
    engine->locked.suspects.n_waiting--;
    s->lane->n_suspects--;
    engine->locked.suspects.is_running = 1;
    limit_isolation_locked(engine);
    return s;
}

static void log_suspect(const lii_suspect *s)
{
    char id[LI_ID_TEXT_SIZE];

    li_id_format(&s->lease.header->id, id);
    lii_log(
        s->lane->engine->logger, LI_LOG_WARN,
        "%s %s: this event was interrupted twice in a row, so it runs alone; other events wait for at most %d seconds",
        s->lane->name, id, ALONE_MS / 1000);
}

static void run_next(lii_timer *timer)
{
    li_engine *engine = timer->user;
    int may_start = 0;
    lii_suspect *s;

    pthread_mutex_lock(&engine->lock);
    s = begin_turn_locked(engine, &may_start);
    pthread_mutex_unlock(&engine->lock);
    if (!s)
        return;
    if (may_start) {
        log_suspect(s);
        store_results(engine);
    } else {
        give_back(s->lane, &s->lease, s->lease.header->due_ms);
    }
    if (!may_start || !lii_attempt_suspect(s->lane, &s->lease, &s->counted))
        end_turn(engine);
    if (s->counted.latest_ns != 0)
        lii_shared_limits_note_unused(s->lane->function);
    lii_free(&engine->allocator, s);
}

static void renew_isolation_locked(li_engine *engine)
{
    uint64_t now_ns = lii_now_ns(engine);
    int has_suspects = engine->locked.suspects.first || engine->locked.suspects.is_running;

    if (!has_suspects && now_ns >= engine->locked.suspects.renew_ns)
        engine->locked.suspects.alone_until_ns = now_ns + ALONE_MS * LI_MS_NS;
}

static li_status append(li_engine *engine, lii_suspect *s)
{
    lii_timer *timer = &engine->locked.suspects.timer;
    li_status status = LI_OK;

    pthread_mutex_lock(&engine->lock);
    if (!timer->run)
        status = lii_timer_promise_locked(engine, timer);
    if (status == LI_OK && !timer->run) {
        timer->run = run_next;
        timer->user = engine;
    }
    if (status == LI_OK) {
        renew_isolation_locked(engine);
        LII_LIST_ADD(engine->locked.suspects.first, engine->locked.suspects.last, s);
        engine->locked.suspects.n_waiting++;
        s->lane->n_suspects++;
    }
    pthread_mutex_unlock(&engine->lock);
    return status;
}

/* A suspect may wait longer than its lease lasts. It goes back to the queue for a while if the lease cannot be extended. */
void lii_suspect_add(lii_lane *lane, const li_lease *lease, lii_counted_start counted)
{
    li_engine *engine = lane->engine;
    int is_extended = !lii_is_outage(lii_queue_extend(engine, lease->token));
    lii_suspect *s = is_extended ? lii_alloc(&engine->allocator, sizeof *s) : NULL;

    if (s)
        *s = (lii_suspect){ NULL, lane, *lease, counted };
    if (!s || append(engine, s) != LI_OK) {
        uint64_t wait_ms = lii_outage_wait_ms(&engine->outages.queue, LII_POSTPONED_MS);

        lii_free(&engine->allocator, s);
        give_back(lane, lease, lii_engine_steady_ms(engine) + wait_ms);
        return;
    }
    run_next(&engine->locked.suspects.timer);
}

void lii_suspects_free(li_engine *engine)
{
    lii_suspect *s;

    while ((s = engine->locked.suspects.first) != NULL) {
        engine->locked.suspects.first = s->next;
        lii_free(&engine->allocator, s);
    }
}
