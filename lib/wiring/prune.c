/* prune.c - li_engine_prune. Triggers, mappings and settings each know their own origin. */
#include <lambdainvoke/jobs.h>
#include <lambdainvoke/services.h>

#include "base/log.h"
#include "mapping/declare.h"
#include "trigger/declare.h"
#include "wiring/wiring.h"

static int32_t count_stored_trigger(void *n, li_slice key, li_slice value)
{
    (void)key;
    (void)value;
    ++*(size_t *)n;
    return 0;
}

static void skip_trigger(void *user, const li_trigger_info *info)
{
    (void)user;
    (void)info;
}

/* A program that has lost its last short call for a trigger no longer loads the stored ones of most kinds. */
static li_status load_all_triggers(li_engine *engine, li_error *err)
{
    size_t n_stored = 0;
    li_status status = lii_store_each(engine, LII_S("trigger"), count_stored_trigger, &n_stored);

    if (status != LI_OK)
        return lii_error(err, status, LI_DETAIL_NONE, NULL, "cannot list the stored triggers: %s", li_strerror(status));
    return li_trigger_each(engine, NULL, 0, skip_trigger, NULL) < n_stored ? li_services_add(engine, err) : LI_OK;
}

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

/* Mappings go before settings, because their queues limit a function's timeout. */
li_status li_engine_prune(li_engine *engine, li_error *err)
{
    li_status status = engine ? lii_engine_check_fork(engine, err) : lii_is_null(err, "engine");

    if (status != LI_OK || !lii_store_is_given(engine))
        return status;
    lii_engine_note_prune(engine);
    status = lii_settings_hold(engine, err);
    if (status != LI_OK)
        return status;
    status = load_all_triggers(engine, err);
    if (status == LI_OK)
        status = lii_triggers_prune(engine, err);
    if (status == LI_OK)
        status = lii_mappings_prune(engine, err);
    if (status == LI_OK)
        status = lii_options_prune(engine, err);
    if (status == LI_OK)
        status = lii_options_declare_late(engine, err);
    li_settings_unlock(engine);
    if (status == LI_OK)
        log_stranded_jobs(engine);
    return status;
}
