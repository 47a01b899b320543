/* reconcile.c - makes the stored wiring follow the programs that run (program/program.h).
 *
 * An engine reconciles before its first work, in li_engine_prune, and a second after a later declaration. On a shared
 * store it also renews its presence every 5 seconds, and then reconciles if an engine or a declaration has changed. */
#include <lambdainvoke/jobs.h>

#include "base/log.h"
#include "mapping/declare.h"
#include "trigger/change/declare.h"
#include "wiring/wiring.h"

/* Mappings go before settings, because their queues limit a function's timeout. */
static li_status review_wiring(lii_review *review)
{
    static li_status (*const steps[])(lii_review *review) = {
        lii_triggers_close,     lii_options_close,      lii_presence_join,
        lii_triggers_reconcile, lii_mappings_reconcile, lii_options_reconcile,
    };
    li_status status = LI_OK;

    atomic_store(&review->program->is_due, 0);
    atomic_store(&review->program->is_changing, 1);
    for (size_t i = 0; i < sizeof steps / sizeof *steps && status == LI_OK; i++)
        status = steps[i](review);
    atomic_store(&review->program->is_changing, 0);
    if (status == LI_OK)
        status = lii_options_apply_own(review->engine);
    if (status != LI_OK)
        atomic_store(&review->program->is_due, 1);
    return status;
}

/* Its settings have gone with the function. */
static li_status review_removed(lii_review *review)
{
    li_status status = lii_triggers_reconcile(review);

    return status == LI_OK ? lii_mappings_reconcile(review) : status;
}

/* An engine that has stopped meanwhile must not join the others again. */
static li_status reconcile(lii_review review)
{
    lii_program *p = review.program;
    li_status status = lii_settings_hold(review.engine, review.err);

    if (status != LI_OK)
        return status;
    lii_table_init(&review.others, lii_engine_allocator(review.engine));
    pthread_mutex_lock(&p->reviewing);
    if (review.removed)
        status = review_removed(&review);
    else if (atomic_load(&p->is_running))
        status = review_wiring(&review);
    pthread_mutex_unlock(&p->reviewing);
    lii_table_free_values(&review.others);
    li_settings_unlock(review.engine);
    return status == LI_E_NOMEM ? lii_no_memory(review.err, "the wiring") : status;
}

/* ---- running */

static li_status renew_later(lii_program *p)
{
    return lii_timer_set(p->engine, &p->renewal, lii_engine_now_ns(p->engine) + LII_RENEW_MS * LI_MS_NS);
}

/* The engine logs a store that fails, and shows that in its health check. */
static void renew_and_reconcile(lii_timer *timer)
{
    lii_program *p = timer->user;
    int is_shared = lii_presence_is_needed(p->engine);
    li_status status = LI_OK;

    pthread_mutex_lock(&p->reviewing);
    if (is_shared && atomic_load(&p->is_running))
        status = lii_presence_renew(p);
    pthread_mutex_unlock(&p->reviewing);
    if (status == LI_OK && atomic_load(&p->is_running) && atomic_load(&p->is_due))
        status = reconcile((lii_review){ .engine = p->engine, .program = p });
    if ((is_shared || status != LI_OK) && atomic_load(&p->is_running))
        renew_later(p);
}

static int has_wiring(lii_program *p)
{
    lii_buf functions;
    int has_functions;

    lii_buf_init(&functions, lii_engine_allocator(p->engine));
    lii_functions_list_closed(p->engine, &functions);
    has_functions = functions.len > 0 || functions.status != LI_OK;
    lii_buf_fini(&functions);
    return has_functions || lii_program_count(p) > 0;
}

/* An engine without functions and declarations, such as a server's, leaves the store alone. */
static li_status begin_running(li_engine *engine, int is_prune, li_error *err)
{
    lii_program *p = lii_program_of(engine);
    li_status status;

    if (!p)
        return lii_no_memory(err, "the wiring");
    pthread_mutex_lock(&p->reviewing);
    if (!p->renewal.run) {
        p->renewal =
            (lii_timer){ .run = renew_and_reconcile, .user = p, .is_passive = 1, .urgency = LII_URGENT_STORAGE };
        p->late = (lii_timer){ .run = renew_and_reconcile, .user = p, .is_passive = 1, .urgency = LII_URGENT_STORAGE };
    }
    atomic_store(&p->is_running, 1);
    pthread_mutex_unlock(&p->reviewing);
    if (!is_prune && !has_wiring(p))
        return LI_OK;
    status = reconcile((lii_review){ .engine = engine, .program = p, .is_prune = is_prune, .err = err });
    if (status == LI_OK && lii_presence_is_needed(engine) && renew_later(p) != LI_OK)
        return lii_no_memory(err, "the wiring");
    return status;
}

static li_status run_engine(li_engine *engine, li_error *err)
{
    return begin_running(engine, 0, err);
}

static void stop_engine(li_engine *engine)
{
    lii_program *p = lii_program_find(engine);

    if (!p || !atomic_exchange(&p->is_running, 0))
        return;
    lii_timer_withdraw(engine, &p->renewal);
    lii_timer_withdraw(engine, &p->late);
    if (has_wiring(p))
        lii_engine_call_briefly(engine, lii_presence_leave, p);
}

/* ---- changes */

li_status lii_wiring_follow(void *engine, const li_store_change *changes, size_t n)
{
    (void)changes;
    (void)n;
    lii_program_touch(engine);
    return lii_options_apply_own(engine);
}

/* A reconciliation applies all of its changes at its end. After an error, the next one applies this change. */
static void follow_own_update(li_engine *engine)
{
    lii_program *p = lii_program_find(engine);

    if (p && !atomic_load(&p->is_changing))
        lii_wiring_follow(engine, NULL, 0);
}

static void end_removed(li_engine *engine, const char *function)
{
    li_error err = LI_ERROR_INIT;
    lii_review review = { .engine = engine, .program = lii_program_of(engine), .removed = function, .err = &err };
    li_status status = review.program ? reconcile(review) : lii_no_memory(&err, "the wiring");

    if (status != LI_OK)
        lii_log(lii_engine_logger(engine), LI_LOG_WARN,
                "%s: the function is removed, but its declared triggers and mappings stay: %s", function, err.text);
}

const lii_wiring_hooks lii_reconciliation = { run_engine, stop_engine, follow_own_update, end_removed };

/* ---- li_engine_prune */

static void warn_of_stranded_jobs(void *engine, const li_job_counts *counts)
{
    unsigned long long n = counts->due + counts->scheduled + counts->retrying;
    lii_baseline baseline;

    lii_baseline_get(engine, counts->function, &baseline, NULL);
    if (n == 0 || baseline.timeout_ms > 0) /* only a registration has a baseline */
        return;
    lii_log(lii_engine_logger(engine), LI_LOG_WARN,
            "%s: %llu %s for this function, which the program has not registered; "
            "keep it registered until its jobs have run, or cancel them",
            counts->function, n, n == 1 ? "job waits" : "jobs wait");
}

/* The prune has succeeded, so an error here is only logged. */
static void log_stranded_jobs(li_engine *engine)
{
    li_error why = LI_ERROR_INIT;
    li_status status = li_jobs_count(engine, NULL, warn_of_stranded_jobs, engine, &why);

    if (status != LI_OK && status != LI_E_NOTSUP)
        lii_log(lii_engine_logger(engine), LI_LOG_WARN, "cannot count the jobs of unregistered functions: %s",
                why.text);
}

li_status li_engine_prune(li_engine *engine, li_error *err)
{
    li_status status = engine ? lii_engine_check_fork(engine, err) : lii_is_null(err, "engine");

    if (status != LI_OK)
        return status;
    lii_engine_close_functions(engine);
    if (!lii_store_is_given(engine))
        return LI_OK;
    status = begin_running(engine, 1, err);
    if (status == LI_OK)
        log_stranded_jobs(engine);
    return status;
}
