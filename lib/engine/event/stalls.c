/* stalls.c - the health rule for events: a lane is stalled if it has a due event, and none has started for 45 seconds.
 * The same holds for the rows of an outbox (feeder.c). The timekeeper and the steps look about once a second, and so
 * does each li_engine_check_backends. Mappings have their own time limits, but ask this file what explains a wait.
 *
 * A wait counts unless the program has asked for it, or jobs inside their timeouts cause it. The other causes below only
 * supply the words, so a cause that nobody has foreseen fails the check too. */
#include "base/log.h"
#include "base/owed.h"
#include "engine/base/timers.h"
#include "engine/environment/pool.h"
#include "engine/event/event.h"

#define STALL_NS (LII_OWED_LIMIT_S * LI_SECOND_NS)
#define RECENT_NS (10 * LI_SECOND_NS) /* two looks of an idle timekeeper */
#define EXPLAINED NULL
#define DRAINING "the engine is draining; a drain starts no stored work, so stop the engine after it"
#define OVERRUN "a handler has timed out and still counts toward the concurrency limit; it must return or respond"

/* One look at all lanes. */
typedef struct stall_look {
    li_engine *engine;
    uint64_t now_ns;
    int has_running_handler; /* on a worker, and inside its timeout */
    int has_overrun_pool;    /* a handler that has timed out holds unreserved concurrency; -1: not known yet */
    li_error first;          /* the first stall; its status is LI_OK if there is none */
    li_error news;           /* the first one that has not been logged */
} stall_look;

/* ---- why events wait */

static int has_overrun_slot_locked(const li_function *function)
{
    for (const lii_version *version = &function->latest; version; version = version->next)
        for (const lii_env *env = version->locked.all; env; env = env->next_all)
            if (env->is_abandoned && env->has_credit)
                return 1;
    return 0;
}

static int has_overrun_pool_locked(li_engine *engine)
{
    const li_function *function;
    size_t at = 0;

    while ((function = lii_function_next_locked(engine, &at)) != NULL)
        if (function->locked.reserved < 0 && has_overrun_slot_locked(function))
            return 1;
    return 0;
}

/* A throttled lane looks again at blocked_until_ns, and a step may look at it just before that. */
static int waits_for_slot_locked(const stall_look *look, const lii_lane *lane)
{
    return lane->blocked_until_ns != 0 && look->now_ns < lane->blocked_until_ns + LI_SECOND_NS;
}

/* The end of no handler would free a slot. Slots that the queue has not lent may be those of another process. */
static const char *find_lack_of_slots_locked(li_function *function)
{
    int64_t reserved = function->locked.reserved;

    if (reserved < 0 && lii_credit_limit_locked(function) == 0)
        return "the concurrency that is reserved or provisioned leaves no slot; raise limits.account_concurrency";
    if (reserved > 0 && (uint64_t)reserved == function->locked.provisioned && !lii_has_invocations_locked(function))
        return "all of its reserved concurrency is provisioned for other versions; raise its limit";
    return NULL;
}

static const char *slot_cause_locked(stall_look *look, li_function *function)
{
    const char *lack = find_lack_of_slots_locked(function);

    if (lack)
        return lack;
    if (lii_credits_used_locked(function) < lii_credit_limit_locked(function))
        return EXPLAINED;
    if (function->locked.reserved >= 0)
        return has_overrun_slot_locked(function) ? OVERRUN : EXPLAINED;
    if (look->has_overrun_pool < 0)
        look->has_overrun_pool = has_overrun_pool_locked(look->engine);
    return look->has_overrun_pool ? OVERRUN : EXPLAINED;
}

/* The engine does not know how many callers there are. Another function's job may hold ours if callers ask for any
 * function, or if no other job has started during this wait. */
static const char *caller_cause_locked(const stall_look *look, li_function *function, uint64_t since_ns)
{
    li_engine *engine = look->engine;
    int has_other_started = engine->locked.looks.before_start_ns >= since_ns;
    int may_share_callers = atomic_load(&engine->has_asked_for_any) || !has_other_started;

    if (lii_has_invocations_locked(function) || (may_share_callers && atomic_load(&engine->external) > 0))
        return EXPLAINED;
    return has_overrun_slot_locked(function) ? OVERRUN : "no caller asks for them in poll mode";
}

/* Nothing watches the timeout of a handler inside a step, so the longest of all timeouts stands in for it. */
static const char *step_cause_locked(const stall_look *look)
{
    li_engine *engine = look->engine;
    uint64_t active_ns = engine->outages.watch_ns;

    if (atomic_load(&engine->external) > 0) /* the callers of li_next step the engine, and are busy */
        return EXPLAINED;
    if (!lii_timers_is_stepping_locked(engine) && look->now_ns < active_ns + LI_SECOND_NS)
        return EXPLAINED;
    if (!lii_timers_is_stepping_locked(engine))
        return "the program no longer steps the engine, which has no workers";
    if (engine->locked.looks.started_ns > active_ns)
        active_ns = engine->locked.looks.started_ns;
    if (look->now_ns < active_ns + atomic_load(&engine->longest_ms) * LI_MS_NS)
        return EXPLAINED;
    return "a handler has outlasted its timeout, and blocks the engine's step";
}

/* For a timer that is due, and has not run. A look may miss quick handlers, so recent starts count too. */
static const char *thread_cause_locked(const stall_look *look)
{
    li_engine *engine = look->engine;

    if (!atomic_load(&engine->is_threaded))
        return step_cause_locked(look);
    if (lii_workers_have_run_out_locked(engine))
        return "handlers that have timed out hold the workers, and no more threads can be started (limits.max_threads)";
    if (lii_timers_has_sleeper_locked(engine))
        return "the workers are idle";
    if (look->has_running_handler || look->now_ns < engine->locked.looks.started_ns + RECENT_NS)
        return EXPLAINED;
    return "the workers are blocked outside a handler, such as in the logger or another callback";
}

static int is_overdue(const stall_look *look, uint64_t due_ns)
{
    return due_ns < look->now_ns && look->now_ns - due_ns >= LI_SECOND_NS;
}

static int is_rate_limited_locked(const stall_look *look, const li_function *function)
{
    uint64_t allowed_ns;

    return function->locked.rate_limit && lii_rate_allows_locked(function, look->now_ns, 1, &allowed_ns) == 0;
}

/* Returns why a due event of the lane would not start now, or EXPLAINED. The order is that of lane.c, so that a busy
 * process does not explain the events that it could not start anyway. */
static const char *lane_cause_locked(stall_look *look, lii_lane *lane)
{
    li_engine *engine = look->engine;
    li_function *function = lane->function;
    const lii_code *code = lii_code_locked(function, lane->qualifier);
    const char *stranded = lii_stranded_cause_locked(lane);
    int is_shared = (engine->queue_ops.caps & LI_QUEUE_SHARED) != 0;
    int lacks_turn = is_overdue(look, atomic_load(&lane->armed_ns));

    if (function->locked.is_paused)
        return EXPLAINED;
    if (stranded)
        return stranded;
    if (lii_lane_is_parked_locked(lane, code) || atomic_load(&lane->is_unrunnable))
        return is_shared ? EXPLAINED : "this process has no handler for them; register it, or delete the function";
    if (!lii_lane_may_start_locked(lane))
        return DRAINING;
    if (!code || function->locked.reserved == 0) /* its events fail, or wait as in a pause */
        return EXPLAINED;
    if (lii_has_too_many_stuck_locked(function))
        return "too many of its handlers have timed out and still run; they must return";
    if (is_rate_limited_locked(look, function))
        return EXPLAINED;
    if (waits_for_slot_locked(look, lane))
        return slot_cause_locked(look, function);
    if (lane->n_suspects > 0 && engine->locked.suspects.is_running)
        return "events that were interrupted twice run one at a time; a kill now would fail the running one";
    if (lii_code_is_pulled(engine, code))
        return caller_cause_locked(look, function, lane->stall.since_ns);
    if (lacks_turn || lane->n_suspects > 0)
        return thread_cause_locked(look);
    return "the queue does not hand them out; see the log";
}

/* The feeder's own cause counts only while it gets turns. */
static const char *outbox_cause_locked(const stall_look *look)
{
    li_engine *engine = look->engine;
    const char *cause = engine->locked.outbox.cause;

    if (look->now_ns >= engine->locked.outbox.read_ns + RECENT_NS)
        return cause || engine->locked.outbox.has_changed ? thread_cause_locked(look) : EXPLAINED;
    return cause && lii_phase(engine) == LII_PHASE_DRAINING ? DRAINING : cause;
}

/* ---- the rule */

static void restart_wait(lii_stall *stall, uint64_t since_ns)
{
    stall->since_ns = since_ns;
    stall->is_logged = 0;
}

static int has_waited_too_long(const stall_look *look, const lii_stall *stall)
{
    uint64_t running_ns = atomic_load(&look->engine->running_since_ns);
    uint64_t since_ns = stall->since_ns > running_ns ? stall->since_ns : running_ns;

    return look->now_ns >= since_ns + STALL_NS;
}

/* Each look logs at most one stall, which also limits the log's rate. */
static void note_stall(stall_look *look, lii_stall *stall, const char *what, const char *name, const char *cause)
{
    li_error found = LI_ERROR_INIT;

    lii_error(&found, LI_E_IO, LI_DETAIL_NONE, name, "the due %s of %s have not started for %d seconds: %s", what, name,
              LII_OWED_LIMIT_S, cause);
    if (look->first.status == LI_OK)
        look->first = found;
    if (look->news.status != LI_OK || stall->is_logged)
        return;
    look->news = found;
    stall->is_logged = 1;
}

/* Opens the lock for a moment. A suspect that waits has a lease, so the queue does not count it as due. */
static uint64_t ask_oldest_due_locked(lii_lane *lane)
{
    uint64_t due_ms;

    if (lane->n_suspects > 0)
        return 0;
    pthread_mutex_unlock(&lane->engine->lock);
    due_ms = lii_lane_oldest_due(lane, 1);
    pthread_mutex_lock(&lane->engine->lock);
    return due_ms;
}

/* The queue is asked last, so an idle lane costs one call in 45 seconds. */
static void judge_lane_locked(stall_look *look, lii_lane *lane)
{
    const char *cause = atomic_exchange(&lane->has_progress, 0) ? EXPLAINED : lane_cause_locked(look, lane);
    uint64_t now_ms = lii_ms_of_ns(look->engine, look->now_ns);
    uint64_t due_ms;
    uint64_t waited_ms;

    if (cause == EXPLAINED)
        restart_wait(&lane->stall, look->now_ns);
    if (!has_waited_too_long(look, &lane->stall))
        return;
    due_ms = ask_oldest_due_locked(lane);
    waited_ms = due_ms < now_ms ? now_ms - due_ms : 0;
    if (waited_ms < STALL_NS / LI_MS_NS)
        restart_wait(&lane->stall, look->now_ns - waited_ms * LI_MS_NS);
    else
        note_stall(look, &lane->stall, "events", lane->name, cause);
}

static void judge_outbox_locked(stall_look *look)
{
    li_engine *engine = look->engine;
    lii_stall *stall = &engine->locked.outbox.stall;
    const char *cause = outbox_cause_locked(look);

    if (cause == EXPLAINED || engine->locked.outbox.has_progress)
        restart_wait(stall, look->now_ns);
    engine->locked.outbox.has_progress = 0;
    if (!has_waited_too_long(look, stall))
        return;
    if (engine->locked.outbox.function[0])
        note_stall(look, stall, "outbox rows", engine->locked.outbox.function, cause);
    else
        note_stall(look, stall, "rows", "the outbox", cause);
}

/* The drain of a shutdown ends by itself. */
static int is_judged(const li_engine *engine)
{
    if (engine->is_virtual || lii_is_ending(engine))
        return 0;
    return atomic_load(&engine->running_since_ns) != 0 && lii_phase(engine) <= LII_PHASE_DRAINING;
}

static int has_any_progress_locked(const li_engine *engine)
{
    for (size_t i = 0; i < engine->locked.lanes.n; i++)
        if (engine->locked.lanes.by_number[i] && atomic_load(&engine->locked.lanes.by_number[i]->has_progress))
            return 1;
    return 0;
}

static void begin_look_locked(stall_look *look)
{
    li_engine *engine = look->engine;

    look->now_ns = lii_now_ns(engine);
    look->has_running_handler = lii_watch_first_due(engine, look->now_ns) != LI_NEVER;
    if (has_any_progress_locked(engine)) {
        engine->locked.looks.before_start_ns = engine->locked.looks.last_ns;
        engine->locked.looks.started_ns = look->now_ns;
    }
    engine->locked.looks.last_ns = look->now_ns;
    if (atomic_load(&engine->is_threaded) && thread_cause_locked(look) == EXPLAINED)
        engine->locked.looks.busy_ns = look->now_ns;
}

LII_COLD li_status lii_stalls_check(li_engine *engine, li_error *err)
{
    stall_look look = { .engine = engine, .has_overrun_pool = -1, .first = LI_ERROR_INIT, .news = LI_ERROR_INIT };

    if (!is_judged(engine))
        return LI_OK;
    pthread_mutex_lock(&engine->lock);
    begin_look_locked(&look);
    for (size_t i = 0; i < engine->locked.lanes.n; i++)
        if (engine->locked.lanes.by_number[i])
            judge_lane_locked(&look, engine->locked.lanes.by_number[i]);
    if (engine->locked.outbox.read_ns != 0)
        judge_outbox_locked(&look);
    pthread_mutex_unlock(&engine->lock);
    if (look.news.status != LI_OK)
        lii_log(engine->logger, LI_LOG_WARN, "%s", look.news.text);
    if (look.first.status != LI_OK)
        lii_error_copy(err, &look.first);
    return look.first.status;
}

/* ---- the waits of mappings */

/* A refusal that the concurrency limit has not caused has no explanation. Nor has a limit of 0, which no handler holds. An
 * engine that keeps work pauses the mapping at that limit instead. */
static int is_limit_explained_locked(stall_look *look, li_function *function)
{
    int is_at_limit = lii_lacks_loan_locked(function) ||
                      lii_credits_used_locked(function) >= lii_credit_limit_locked(function);

    return is_at_limit && function->locked.reserved != 0 && slot_cause_locked(look, function) == EXPLAINED;
}

/* A mapping may not have been asked while the workers were busy, so the timekeeper's last look counts too. */
static uint64_t explained_ns_locked(stall_look *look, li_function *function, const lii_wait *wait)
{
    li_engine *engine = look->engine;
    uint64_t since_ns = lii_engine_ns_of_ms(engine, wait->since_ms);
    int lacks_turn = is_overdue(look, lii_timer_due_locked(engine, wait->turn));

    if (lii_has_too_many_stuck_locked(function))
        return 0;
    if (wait->lacks_slot && is_limit_explained_locked(look, function))
        return look->now_ns;
    if (wait->lacks_caller)
        return caller_cause_locked(look, function, since_ns) == EXPLAINED ? look->now_ns : 0;
    if (engine->is_virtual || !(wait->has_invocations || lacks_turn))
        return 0;
    look->has_running_handler = lii_watch_first_due(engine, look->now_ns) != LI_NEVER;
    return thread_cause_locked(look) == EXPLAINED ? look->now_ns : engine->locked.looks.busy_ns;
}

LII_COLD uint64_t lii_wait_explained_ms(li_engine *engine, const lii_wait *wait)
{
    const li_slice no_qualifier = { NULL, 0 };
    stall_look look = { .engine = engine, .has_overrun_pool = -1 };
    lii_target_ref target;
    uint64_t explained_ns;

    if (lii_function_find(engine, wait->function, LI_Z, no_qualifier, &target, NULL) != LI_OK)
        return 0;
    pthread_mutex_lock(&engine->lock);
    look.now_ns = lii_now_ns(engine);
    explained_ns = explained_ns_locked(&look, target.function, wait);
    pthread_mutex_unlock(&engine->lock);
    return explained_ns == 0 ? 0 : lii_ms_of_ns(engine, explained_ns);
}
