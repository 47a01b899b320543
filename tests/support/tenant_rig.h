/* tenant_rig.h - a job queue whose function "work" notes each start, for tenant_cases.h and order_cases.h.
 *
 * A payload is a JSON string. Its first letter says what the job does: f fails its first attempt, F fails always, z snoozes
 * once for ten seconds, L takes a minute, and any other takes a second. */
#ifndef TESTS_SUPPORT_TENANT_RIG_H
#define TESTS_SUPPORT_TENANT_RIG_H

#include "support/operation_cases.h"

static struct {
    char starts[4000];              /* each as PAYLOAD@SECOND and a space */
    char tenant[LI_TENANT_MAX + 1]; /* of the last */
    int n_starts;
    int has_snoozed;
} worked;

static inline int32_t note_work(li_invocation *invocation, void *environment, void *user)
{
    const char *tenant = li_invocation_get_tenant(invocation);
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    char text[60];

    (void)environment;
    (void)user;
    worked.n_starts++;
    snprintf(worked.tenant, sizeof worked.tenant, "%s", tenant ? tenant : "");
    snprintf(text, sizeof text, "%.*s@%d ", (int)len - 2, payload + 1,
             (int)((li_engine_now_ms(w.engine) - w.script.base_ms) / 1000));
    if (strlen(worked.starts) + strlen(text) < sizeof worked.starts)
        append_text(worked.starts, sizeof worked.starts, text);
    li_invocation_simulate(invocation, (payload[1] == 'L' ? 60 : 1) * LI_SECOND_NS);
    if (payload[1] == 'z' && !worked.has_snoozed++)
        DONE(li_invocation_snooze(invocation, 10000));
    if (payload[1] == 'F' || (payload[1] == 'f' && li_invocation_get_attempt(invocation) == 1))
        return LI_FAILED;
    return LI_DONE;
}

/* Its retries come after ten seconds, and there is one. */
static inline void add_work(void)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;

    add_function(w.engine, "work", note_work, NULL);
    config.max_retries = 1;
    config.backoff_ms = 10000;
    config.jitter_percent = 0;
    put_config("work", &config);
}

static inline void become_job_queue(void)
{
    memset(&worked, 0, sizeof worked);
    DONE(li_engine_free(w.engine));
    is_job_queue = 1;
    open_engine();
    add_work();
}

static inline void restart_work(void)
{
    restart();
    add_work();
}

/* key may be NULL. */
static inline li_id send_work(const char *name, const char *word, const char *key)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    char payload[40];

    if (key)
        options.order_key = li_z(key);
    snprintf(payload, sizeof payload, "\"%s\"", word);
    return submit(name, payload, &options);
}

static inline void send_many(const char *name, const char *word, int n)
{
    for (int i = 0; i < n; i++)
        send_work(name, word, NULL);
}

static inline void limit_to(const char *name, int64_t n)
{
    DONE(li_function_set_option(w.engine, name, LI_OPTION_CONCURRENCY, n, NULL, &why));
}

/* How often a text such as "a@0 " is among the starts. */
static inline int count_starts(const char *text)
{
    int n = 0;

    for (const char *at = worked.starts; (at = strstr(at, text)) != NULL; at++)
        n++;
    return n;
}

#endif
