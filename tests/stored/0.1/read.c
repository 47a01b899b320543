/* read.c - the second life: tells what a data folder of write.c holds, then lets all of it happen.
 *
 *   read FOLDER
 *
 * Each line says one thing by itself; what happens at the same moment may come in any order. */
#include "life.h"

static li_engine *engine;
static li_error err = LI_ERROR_INIT;

static void tell_function(const char *name, const char *qualifier)
{
    li_function_info f;

    memset(&f, 0, sizeof f);
    f.size = sizeof f;
    must(li_function_describe(engine, name, LI_Z, qualifier, LI_Z, &f, &err), name, &err);
    printf("function %s:%s: \"%s\", %s, dead letters to \"%s\", revision %s, modified %llu, reserved %lld, %u ms, %u MB, run %d, "
           "flags %u, bound %d, paused %d, loop %d, log %d %d %d\n",
           f.name, f.version, f.description, f.binding, f.dead_letter_target, f.revision_id, (unsigned long long)f.modified_ms,
           (long long)f.reserved_concurrency, f.timeout_ms, f.memory_mb, f.run_on, f.flags, f.is_bound, f.is_paused,
           f.recursive_loop, f.log_format, f.application_log_level, f.system_log_level);
}

static void on_version(void *user, const li_function_info *version)
{
    tell_function(user, version->version);
}

static void on_alias(void *user, const li_alias_info *a)
{
    (void)user;
    printf("alias %s: version %s, %s with %g, \"%s\", revision %s\n", a->arn, a->function_version, a->additional_version,
           a->weight, a->description, a->revision_id);
}

static void on_event_config(void *user, const li_event_config_info *c)
{
    (void)user;
    printf("event config %s: success to \"%s\", failure to \"%s\", %lld s, %lld retries, modified %llu\n", c->function_arn,
           c->on_success, c->on_failure, (long long)c->max_age_s, (long long)c->max_retries, (unsigned long long)c->modified_ms);
}

static void on_statement(void *user, const char *json, size_t len, const char *warning)
{
    (void)warning;
    printf("permission of %s: %.*s\n", (const char *)user, (int)len, json);
}

static void on_trigger(void *user, const li_trigger_info *t)
{
    (void)user;
    printf("trigger %s: %s of %s from %s, enabled %d, made %llu, %.*s\n", t->id, t->kind, t->function, t->source_arn, t->is_enabled,
           (unsigned long long)t->created_ms, (int)t->options_len, t->options);
}

static void on_event(void *user, const li_event_info *e)
{
    char id[LI_ID_TEXT_SIZE];

    (void)user;
    li_id_format(&e->id, id);
    printf("event %s: %s:%s, accepted %llu, due %llu, %llu bytes, started %u, failed %u and %u times\n", id, e->function,
           e->qualifier, (unsigned long long)e->accepted_ms, (unsigned long long)e->due_ms, (unsigned long long)e->payload_len,
           e->starts, e->function_failures, e->system_failures);
}

static void tell_settings(void)
{
    static char live[] = "orders:live";
    li_provisioned_info p;
    size_t i;

    for (i = 0; i < N_FUNCTIONS; i++) {
        char name[72];

        snprintf(name, sizeof name, "%s", functions[i]);
        must(li_version_each(engine, name, LI_Z, 0, 100, on_version, name, &err), name, &err);
        must(li_alias_each(engine, name, LI_Z, on_alias, NULL, &err), name, &err);
        must(li_event_config_each(engine, name, LI_Z, on_event_config, NULL, &err), name, &err);
        must(li_event_each(engine, name, LI_Z, NULL, 0, 0, 100, on_event, NULL, &err), name, &err);
    }
    memset(&p, 0, sizeof p);
    p.size = sizeof p;
    must(li_provisioned_get(engine, "orders", LI_Z, "2", LI_Z, &p, &err), "provisioned concurrency", &err);
    printf("provisioned for %s: %llu\n", p.qualifier, (unsigned long long)p.requested);
    li_permission_each(engine, live, LI_Z, NULL, 0, on_statement, live);
    li_trigger_each(engine, NULL, 0, on_trigger, NULL);
}

/* Terminal lines alone: which steps lead there may be told in more detail one day. */
static void on_journal(void *user, const li_journal_line *line)
{
    char id[LI_ID_TEXT_SIZE];

    (void)user;
    li_id_format(&line->id, id);
    if (strncmp(line->function, "clock", 5) != 0 &&
        (line->step == LI_STEP_SUCCEEDED || line->step == LI_STEP_DELIVERED || line->step == LI_STEP_DROPPED))
        printf("%6llu s: %s of %s has %s: %s, attempt %u\n", now_s(), id, line->function, li_step_name(line->step), line->why,
               line->attempt);
}

/* The event in a record as it stands there; a dead letter is the event. */
static void on_message(void *name, const li_local_message *m)
{
    static const char begins[] = "\"requestPayload\":", ends[] = ",\"responseContext\":";
    const char *event = memmem(m->body, m->body_len, begins, sizeof begins - 1);
    const char *end = memmem(m->body, m->body_len, ends, sizeof ends - 1);
    size_t len;

    event = event ? event + sizeof begins - 1 : m->body;
    len = event == m->body || !end ? m->body_len : (size_t)(end - event);
    printf("%s has a message sent at %llu s: %.*s (%zu bytes, sum %08x)\n", (const char *)name,
           (unsigned long long)(m->sent_ms - BEGIN_MS) / 1000, (int)(len < 60 ? len : 60), event, len, sum(event, len));
}

static void tell_messages(const char *name)
{
    li_local_queue *queue;

    must(li_local_queue_find(engine, name, LI_Z, &queue), name, &err);
    must(li_local_queue_peek_each(queue, SIZE_MAX, on_message, (void *)name), name, &err);
}

/* An idempotency key outlives its event: the answer is the id of the first one. */
static void submit_again(void)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    char text[LI_ID_TEXT_SIZE];
    li_id id;

    options.idempotency_key = li_z("once");
    must(li_invoke_event(engine, "paused", LI_Z, "{\"waits\":\"for resume\"}", LI_Z, &options, &id, &err), "again", &err);
    li_id_format(&id, text);
    printf("the key \"once\" is that of %s\n", text);
}

int main(int argc, char **argv)
{
    uint64_t n_matched = 0;
    size_t i;

    if (argc != 2)
        return 2;
    engine = open_engine(argv[1], 10, 2);
    tell_settings();
    submit_again();
    li_journal_listen(engine, on_journal, NULL);
    li_clock_advance(clock_now, 20 * LI_SECOND_NS, NULL);
    must(li_function_resume(engine, "paused", LI_Z, &err), "resume", &err);
    li_clock_advance(clock_now, 4 * LI_HOUR_NS, NULL);
    must(li_function_pause(engine, "orders", LI_Z, &err), "pause", &err);   /* its alias chooses a version at random */
    must(li_trigger_occur(engine, "s3", LI_Z, "{\"bucket\":\"photos\",\"key\":\"cat.jpg\"}", LI_Z, &n_matched, &err), "s3", &err);
    printf("an object in the bucket matches %llu trigger\n", (unsigned long long)n_matched);
    li_engine_run_until_idle(engine, NULL);
    for (i = 0; i < N_QUEUES; i++)
        tell_messages(queues[i]);
    must(li_engine_stop(engine, 0, NULL, NULL), "stop", &err);
    must(li_engine_free(engine), "end", &err);
    return li_clock_free(clock_now) != LI_OK;
}
