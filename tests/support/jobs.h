/* jobs.h - an engine on a virtual clock that is used as a job queue, and can be restarted on the same storage. The
 * suites jobs, sqlite_jobs and postgres_jobs run the cases of job_cases.h on it. */
#ifndef TESTS_SUPPORT_JOBS_H
#define TESTS_SUPPORT_JOBS_H

#include "support/fixture.h"

#define MINUTE_S UINT64_C(60)
#define HOUR_S (60 * MINUTE_S)
#define DAY_S (24 * HOUR_S)

static world w;
static li_error why;

/* Sets the queue and the store. NULL: the engine is in memory, and is never restarted. */
static void (*open_storage)(li_engine_options *options);

static int is_job_queue; /* the next engine is opened with li_jobs_open */

static inline void open_engine(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    options.clock = w.clock;
    if (open_storage)
        open_storage(&options);
    if (is_job_queue)
        ck_assert_msg(li_jobs_open(&w.engine, NULL, NULL, NULL, &options, &why) == LI_OK, "%s", why.text);
    else
        ck_assert_msg(li_engine_new(&w.engine, &options, &why) == LI_OK, "%s", why.text);
    ck_assert_int_eq(li_config_set(w.engine, "failed.events", 1000, &why), LI_OK);
    add_function(w.engine, "scripted", scripted, &w.script);
}

/* The clock starts in 2000, so that no test restarts within a day of today. PostgreSQL's queue would take such a
 * difference for an error of the host's clock, and shift all times by it. */
static inline void set_up_jobs(void)
{
    const li_error fresh = LI_ERROR_INIT;
    li_clock_virtual_options long_ago = LI_CLOCK_VIRTUAL_OPTIONS_INIT;

    why = fresh;
    is_job_queue = 0;
    memset(&w, 0, sizeof w);
    long_ago.wall_ms = UINT64_C(946684800000);
    ck_assert_int_eq(li_clock_virtual_new(NULL, &long_ago, &w.clock), LI_OK);
    open_engine();
    w.script.base_ms = li_engine_now_ms(w.engine);
}

static inline void tear_down_jobs(void)
{
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    ck_assert_int_eq(li_clock_free(w.clock), LI_OK);
}

static inline void restart(void)
{
    if (!open_storage)
        return;
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    open_engine();
}

static inline void put_config(const char *name, const li_event_config *config)
{
    ck_assert_msg(li_event_config_put(w.engine, name, LI_Z, NULL, 0, config, NULL, &why) == LI_OK, "%s", why.text);
}

static inline li_id submit(const char *name, const char *payload, const li_invoke_options *options)
{
    li_id id;

    ck_assert_msg(li_invoke_event(w.engine, name, LI_Z, payload, LI_Z, options, &id, &why) == LI_OK, "%s", why.text);
    return id;
}

static inline li_id submit_unique(const char *name, const char *key)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.unique_key = li_z(key);
    return submit(name, "{}", &options);
}

static inline int is_same(li_id one, li_id other)
{
    return memcmp(&one, &other, sizeof one) == 0;
}

static inline int32_t describe_failed(void *text, const li_failed_event *e)
{
    size_t used = strlen(text);

    snprintf((char *)text + used, 2000 - used, "%s %.*s %u %s %s: %s\n", e->function, (int)e->payload.len,
             e->payload.ptr, e->attempts, li_condition_name(e->condition), e->error_type, e->error_message);
    return 0;
}

/* The failed events of a function, or of all, with a line for each. */
static inline const char *failed_events(const char *name)
{
    static char text[2000];

    text[0] = '\0';
    ck_assert_msg(li_event_each_failed(w.engine, name, LI_Z, describe_failed, text, &why) == LI_OK, "%s", why.text);
    return text;
}

/* The outcome, without its record. */
static inline li_outcome outcome_of(li_id id)
{
    li_outcome outcome = LI_OUTCOME_INIT;

    ck_assert_int_eq(li_event_outcome(w.engine, &id, &outcome), LI_OK);
    li_outcome_fini(&outcome);
    return outcome;
}

#endif
