/* job_defaults.c - the settings that make an engine a job queue, for li_jobs_open and the test kit. */
#include <lambdainvoke/jobs.h>

#include "engine/base/state.h"

/* jobs.h explains these. */
static const struct {
    const char *name;
    int64_t value;
} job_defaults[] = {
    { "async.retries", 24 },
    { "async.backoff_ms", 5000 },
    { "async.backoff_max_ms", 86400000 },
    { "async.jitter_percent", 20 },
    { "async.max_age_s", LI_UNLIMITED },
    { "async.throttle_wake", 2 },
    { "delivery.queued", 1 },
    { "delivery.attempts", LII_QUEUED_ATTEMPTS },
    { "delivery.wait_ms", LII_QUEUED_WAIT_MS },
    { "recursion.limit", 0 },
    { "failed.events", 1000000 },
    { "schedule.missed_once", 1 },
    { "limits.timeout_max_ms", 86400000 },
    { "poll.registered_only", 1 },
    { "poll.hold_timed_out", 1 },
};

li_status lii_engine_set_job_defaults(li_engine *engine, li_error *err)
{
    for (size_t i = 0; i < sizeof job_defaults / sizeof job_defaults[0]; i++) {
        li_status status = li_config_set(engine, job_defaults[i].name, job_defaults[i].value, err);

        if (status != LI_OK)
            return status;
    }
    engine->has_job_defaults = 1;
    return LI_OK;
}

int lii_engine_gives_job_timeout(const li_engine *engine)
{
    return engine->has_job_defaults && LII_CONFIG(engine, timeout_max_ms) >= LI_JOBS_TIMEOUT_MS;
}
