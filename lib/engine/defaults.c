/* defaults.c - the settings in which an engine differs from Lambda, whose values are those of base/limits.h.
 *
 * The storage decides whether work is kept, so engine.c applies those settings to every stored engine. li_jobs_open and
 * the test kit add the ones that suit jobs. The server asks for Lambda's rules. */
#include <lambdainvoke/jobs.h>

#include "base/private.h"
#include "engine/base/state.h"

/* Each group also applies where the next one does. */
typedef enum group {
    FAILURES, /* an engine with a durable queue */
    RECORDS,  /* the same with a real clock */
    WORK,     /* the same, unless it is the server's */
    JOBS
} group;

/* engine.h and jobs.h explain these. */
static const struct {
    group group;
    const char *name;
    int64_t value;
} defaults[] = {
    { FAILURES, "failed.events", LI_UNLIMITED },
    { FAILURES, "failed.bytes", LI_UNLIMITED },
    { RECORDS, "delivery.queued", 1 },
    { RECORDS, "delivery.wait_ms", 5000 },
    { WORK, "async.max_age_s", LI_UNLIMITED },
    { WORK, "async.throttle_wake", 2 },
    { WORK, "recursion.limit", 0 },
    { WORK, "schedule.missed_once", 1 },
    { WORK, "poll.hold_timed_out", 1 },
    { JOBS, "async.retries", 24 },
    { JOBS, "async.backoff_ms", 5000 },
    { JOBS, "async.backoff_max_ms", 86400000 },
    { JOBS, "async.jitter_percent", 20 },
    { JOBS, "limits.timeout_max_ms", 86400000 },
    { JOBS, "poll.registered_only", 1 },
};

/* Applies the groups up to last. The settings of the later groups get Lambda's values. */
static void apply(li_engine *engine, group last)
{
    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0]; i++) {
        if (defaults[i].group <= last)
            lii_config_store(&engine->config, defaults[i].name, defaults[i].value);
        else
            lii_config_reset(&engine->config, defaults[i].name);
    }
    engine->keeps_records = last >= RECORDS;
    engine->keeps_work = last >= WORK;
    engine->has_job_defaults = last >= JOBS;
}

void lii_engine_set_storage_defaults(li_engine *engine)
{
    if (lii_engine_is_durable(engine))
        apply(engine, engine->is_virtual ? FAILURES : WORK);
}

void lii_engine_set_job_defaults(li_engine *engine)
{
    apply(engine, JOBS);
}

void li_private_engine_imitate_lambda(li_engine *engine)
{
    engine->imitates_lambda = 1;
    if (engine->keeps_work)
        apply(engine, RECORDS);
}

int32_t li_private_engine_imitates_lambda(const li_engine *engine)
{
    return engine->imitates_lambda;
}

void li_private_engine_set_stand_ins(li_engine *engine, int32_t has_stand_ins)
{
    engine->has_stand_ins = has_stand_ins;
}

int32_t li_private_engine_has_stand_ins(const li_engine *engine)
{
    return engine->has_stand_ins;
}

int lii_engine_keeps_work(const li_engine *engine)
{
    return engine->keeps_work;
}

int32_t li_private_engine_keeps_work(const li_engine *engine)
{
    return engine->keeps_work;
}

int lii_engine_keeps_records(const li_engine *engine)
{
    return engine->keeps_records;
}
