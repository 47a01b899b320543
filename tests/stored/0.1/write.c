/* write.c - the first life: writes a data folder that has settings of every kind, and events at every place where one can wait.
 *
 *   write FOLDER        ends in order
 *   write FOLDER dies   ends in the middle of a handler, as kill -9 would end it */
#include "life.h"

static li_engine *engine;
static li_error err = LI_ERROR_INIT;

static void publish(const char *name, const char *description, uint32_t timeout_ms)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.description = li_z(description);
    spec.timeout_ms = timeout_ms;
    must(li_function_update(engine, &spec, LI_FUNCTION_SET_DESCRIPTION | LI_FUNCTION_SET_TIMEOUT, &err), name, &err);
    must(li_version_publish(engine, name, LI_Z, NULL, NULL, &err), description, &err);
}

static void add_alias(const char *name, const char *version, const char *additional, double weight)
{
    li_alias_spec spec = LI_ALIAS_SPEC_INIT;

    spec.name = li_z(name);
    spec.function_version = li_z(version);
    spec.additional_version = li_z(additional);
    spec.weight = weight;
    spec.description = li_z("an alias");
    must(li_alias_create(engine, "orders", LI_Z, &spec, NULL, &err), name, &err);
}

static void set_event_config(const char *name, const char *qualifier, int64_t max_retries, int64_t max_age_s)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;

    config.on_success = li_z(QUEUE_ARN "good");
    config.on_failure = li_z(QUEUE_ARN "bad");
    config.max_retries = max_retries;
    config.max_age_s = max_age_s;
    must(li_event_config_put(engine, name, LI_Z, qualifier, LI_Z, &config, NULL, &err), name, &err);
}

static void add_trigger(const char *kind, const char *id, const char *function, const char *options, int is_disabled)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z(kind);
    spec.id = li_z(id);
    spec.function = li_z(function);
    spec.options = li_z(options);
    spec.is_disabled = is_disabled;
    must(li_trigger_add(engine, &spec, NULL, &err), id, &err);
}

static void set_letters(void)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("letters");
    spec.dead_letter_target = li_z(QUEUE_ARN "dead");
    spec.memory_mb = 256;
    spec.log_format = LI_LOG_FORMAT_JSON;
    spec.application_log_level = LI_LEVEL_WARN;
    spec.system_log_level = LI_LEVEL_DEBUG;
    must(li_function_update(engine, &spec, LI_FUNCTION_SET_DEAD_LETTER | LI_FUNCTION_SET_MEMORY | LI_FUNCTION_SET_LOGGING, &err),
         "letters", &err);
}

static void add_permission(void)
{
    li_permission permission = LI_PERMISSION_INIT;

    permission.statement_id = li_z("bucket");
    permission.action = li_z("lambda:InvokeFunction");
    permission.principal = li_z("s3.amazonaws.com");
    permission.source_arn = li_z("arn:aws:s3:::photos");
    permission.source_account = li_z("000000000000");
    must(li_permission_add(engine, "orders", LI_Z, "live", LI_Z, &permission, NULL, NULL, &err), "permission", &err);
}

static void write_settings(void)
{
    set_letters();
    publish("orders", "the first version", 17000);
    publish("orders", "the second version", 18000);
    add_alias("live", "1", "2", 0.25);
    add_alias("stable", "1", NULL, 0);
    set_event_config("orders", NULL, -1, 3600);
    set_event_config("orders", "stable", 0, -1);
    set_event_config("retried", NULL, 2, -1);
    set_event_config("paused", NULL, -1, -1);
    must(li_function_set_concurrency(engine, "orders", LI_Z, 5, &err), "reserved concurrency", &err);
    must(li_function_set_recursion(engine, "orders", LI_Z, LI_RECURSION_ALLOW, &err), "recursion", &err);
    must(li_provisioned_put(engine, "orders", LI_Z, "2", LI_Z, 1, NULL, &err), "provisioned concurrency", &err);
    must(li_function_pause(engine, "paused", LI_Z, &err), "pause", &err);
    add_permission();
    add_trigger("s3", "photos", "orders:live", "{\"bucket\":\"photos\",\"events\":[\"s3:ObjectCreated:*\"]}", 0);
    add_trigger("schedule", "hourly", "clock", "{\"name\":\"hourly\",\"expression\":\"rate(1 hour)\"}", 0);
    add_trigger("events", "bus", "orders", "{\"ruleName\":\"r\",\"pattern\":{\"source\":[\"shop\"]}}", 1);
}

static void submit(const char *name, const char *payload, const char *qualifier, const char *key, uint64_t wait_s)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.qualifier = li_z(qualifier);
    options.idempotency_key = li_z(key);
    options.not_before_ms = wait_s ? BEGIN_MS + wait_s * 1000 : 0;
    must(li_invoke_event(engine, name, LI_Z, payload, LI_Z, &options, NULL, &err), payload, &err);
}

static void write_events(void)
{
    static char large[100000];

    submit("retried", "{\"fails\":1,\"id\":9007199254740993}", NULL, NULL, 0);
    submit("retried", "{\"fails\":9,\"text\":\"Gr\xc3\xbc\xc3\x9f\x65 \\u0001\"}", NULL, NULL, 0);
    submit("letters", "{\"fails\":9, \"spaces\" : [ 1.0 ]}", NULL, NULL, 0);
    submit("orders", "{\"waits\":\"for its time\"}", "stable", NULL, 7200);
    submit("paused", "{\"waits\":\"for resume\"}", NULL, "once", 0);
    memset(large, 'x', sizeof large - 1);
    memcpy(large, "{\"large\":\"", 10);
    memcpy(large + sizeof large - 3, "\"}", 2);
    submit("paused", large, NULL, NULL, 0);
    li_clock_advance(clock_now, LI_SECOND_NS, NULL);
}

/* Its event ends by the settings that the function had. */
static void remove_function(void)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("removed");
    spec.handler = work;
    must(li_function_register(engine, &spec, NULL, &err), "removed", &err);
    set_event_config("removed", NULL, -1, -1);
    submit("removed", "{\"waits\":\"and its function goes\"}", NULL, NULL, 0);
    must(li_function_remove(engine, "removed", LI_Z, &err), "removed", &err);
}

static li_status refuse(void *user, const li_record *record)
{
    (void)user, (void)record;
    return LI_E_BUSY;
}

/* One event has run and its record is still to be delivered; in the middle of another one the process ends. */
static void die(void)
{
    li_destination away;

    must(li_destination_callback_new(refuse, NULL, &away), "destination", &err);
    must(li_destination_add(engine, QUEUE_ARN "good", LI_Z, &away, &err), "destination", &err);
    submit("orders", "{\"its record\":\"is refused\"}", NULL, NULL, 0);
    li_clock_advance(clock_now, LI_SECOND_NS, NULL);
    submit("crashing", "{\"dies\":1}", NULL, NULL, 0);
    li_clock_advance(clock_now, LI_SECOND_NS, NULL);
}

int main(int argc, char **argv)
{
    if (argc < 2)
        return 2;
    engine = open_engine(argv[1], 0, 1);
    write_settings();
    write_events();
    remove_function();
    if (argc > 2)
        die();
    must(li_engine_free(engine), "end", &err);
    return li_clock_free(clock_now) != LI_OK;
}
