/* combinations_wiring.h - the consumers of combinations.c, and the functions that it declares with the short calls of
 * wiring.h. combinations_wiring.py controls them, and describes the kinds of item.
 *
 * Each start declares the routes that the environment variable ROUTES names. A route is a source and a function of the
 * same name. An item's text is "item-", its number and its kind. Handlers print "NAME item NUMBER ROUTE WHAT". */
#ifndef COMBINATIONS_WIRING_H
#define COMBINATIONS_WIRING_H

#include "combinations_operations.h"

enum { ITEM_TIMEOUT_MS = 300, ITEM_VISIBILITY_MS = 1000, ITEM_ATTEMPTS = 100, ITEM_BACKOFF_MS = 100, LOOK_US = 10000 };

#define FIFO_QUEUE "consumer.fifo"

static void must(li_status status);

typedef struct item_run {
    li_invocation *invocation;
    long number;
    char kind; /* its first letter */
    int has_record;
} item_run;

static atomic_int n_responders;

/* ---- handlers */

static item_run read_item(const char *text, size_t len)
{
    const char *found = memmem(text, len, "item-", 5);
    item_run run = { 0 };
    char *kind;

    if (!found)
        abort();
    run.number = strtol(found + 5, &kind, 10);
    run.kind = *kind;
    return run;
}

static void say_item(const item_run *run, const char *what)
{
    say("item %ld %s %s", run->number, li_invocation_get_function_name(run->invocation), what);
}

/* An invocation is cancelled from its deadline on, but accepts a response until the engine has noticed that. */
static int has_timed_out(li_invocation *invocation)
{
    return li_invocation_is_cancelled(invocation) && li_invocation_extend(invocation, 0) == LI_E_STATE;
}

/* A late response is a success, which the engine must ignore. */
static void *respond_to_item(void *argument)
{
    item_run *run = argument;
    int is_late = run->kind != 'p';

    do
        usleep(LOOK_US);
    while (is_late && !has_timed_out(run->invocation));
    say_item(run, is_late ? "late" : "ok");
    if (run->has_record)
        li_batch_respond(run->invocation);
    else
        li_invocation_respond(run->invocation, "{}", 2);
    free(run);
    n_responders--;
    return NULL;
}

static int32_t respond_on_thread(const item_run *run)
{
    item_run *copy = malloc(sizeof *copy);
    pthread_t thread;

    if (!copy)
        abort();
    *copy = *run;
    n_responders++;
    if (pthread_create(&thread, NULL, respond_to_item, copy) != 0)
        abort();
    pthread_detach(thread);
    return LI_PENDING;
}

static int32_t run_item(li_invocation *invocation, li_slice text, int has_record)
{
    const char *route = li_invocation_get_function_name(invocation);
    const char *variable = li_invocation_get_variable(invocation, "ROUTE");
    item_run run = read_item(text.ptr, text.len);
    int is_first = server->item_runs[run.number]++ == 0;

    run.invocation = invocation;
    run.has_record = has_record;
    if (strstr(route, "wired") && (!variable || strcmp(variable, route) != 0))
        say("fatal the function %s lacks its environment variable", route);
    say_item(&run, "start");
    if (is_first && strchr("os", run.kind))
        usleep(ITEM_TIMEOUT_MS * 1500);
    if (run.kind == 'p' || (is_first && strchr("lo", run.kind)))
        return respond_on_thread(&run);
    if (run.kind == 'b')
        li_invocation_no_retry(invocation);
    if (run.kind == 'b' || (is_first && strchr("fs", run.kind))) {
        say_item(&run, "fail");
        return LI_FAILED;
    }
    say_item(&run, "ok");
    return LI_DONE;
}

static int32_t handle_item_record(li_invocation *invocation, const li_batch_record *item, void *user)
{
    (void)user;
    return run_item(invocation, item->value, 1);
}

static int32_t handle_item_event(li_invocation *invocation, void *environment, void *user)
{
    li_slice event;

    (void)environment;
    (void)user;
    event.ptr = li_invocation_get_payload(invocation, &event.len);
    return run_item(invocation, event, 0);
}

static li_status take_dead_item(void *route, const li_batch_record *item, const char *error)
{
    (void)error;
    say("item %ld %s dead", read_item(item->value.ptr, item->value.len).number, (const char *)route);
    return LI_OK;
}

/* Returns 0 if this invocation of poll mode is not a consumer's. */
static int take_item_invocation(li_invocation *invocation)
{
    if (!strstr(li_invocation_get_function_name(invocation), "consumer-"))
        return 0;
    li_batch_each(invocation, handle_item_record, NULL);
    return 1;
}

/* ---- declarations */

static const char *source_of(const char *route)
{
    return strstr(route, "fifo") ? FIFO_QUEUE : route;
}

static li_status add_route_source(const char *route)
{
    li_local_queue_options queue = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_stream_options stream = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_topic_options topic = LI_LOCAL_TOPIC_OPTIONS_INIT;
    li_status status = LI_OK;

    queue.name = stream.name = topic.name = li_z(source_of(route));
    queue.visibility_timeout_ms = ITEM_VISIBILITY_MS;
    stream.n_shards = 2;
    if (strstr(route, "queue") || strstr(route, "fifo"))
        return li_local_queue_add_with(engine, &queue, &err);
    if (strstr(route, "stream"))
        return li_local_stream_new(engine, &stream, NULL, &err);
    if (strstr(route, "topic"))
        status = li_local_topic_new(engine, &topic, &err);
    return status == LI_E_CONFLICT ? LI_OK : status;
}

static void add_consumer(char *route, int is_polled)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;

    options.function = route;
    options.user = route;
    options.on_dead_letter = take_dead_item;
    options.attempts = ITEM_ATTEMPTS;
    options.timeout_ms = ITEM_TIMEOUT_MS;
    options.parallel = 3;
    if (strstr(route, "batch")) {
        options.batch_size = 3;
        options.batch_wait_ms = 50;
    }
    must(li_consume(engine, NULL, NULL, source_of(route), is_polled ? NULL : handle_item_record, &options, NULL, &err));
}

static int32_t handle_item_batch(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    return li_batch_each(invocation, handle_item_record, user);
}

static void add_wired_function(const char *route, li_handler handler)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_event_config config = LI_EVENT_CONFIG_INIT;

    spec.name = li_z(route);
    spec.handler = handler;
    spec.timeout_ms = ITEM_TIMEOUT_MS;
    config.max_retries = ITEM_ATTEMPTS;
    config.backoff_ms = config.backoff_max_ms = ITEM_BACKOFF_MS;
    must(li_function_add_with(engine, &spec, &err));
    must(li_function_set_variable(engine, route, "ROUTE", route, &err));
    must(li_event_config_put(engine, route, LI_Z, NULL, 0, &config, NULL, &err));
}

/* Only a batch of one record may be pending. */
static void add_wiring(const char *route)
{
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    int has_mapping = strstr(route, "queue") || strstr(route, "stream");

    mapping.batch_size = 1;
    add_wired_function(route, has_mapping ? handle_item_batch : handle_item_event);
    if (strstr(route, "queue"))
        must(li_function_on_queue(engine, route, route, &mapping, &err));
    else if (strstr(route, "stream"))
        must(li_function_on_stream(engine, route, route, &mapping, &err));
    else if (strstr(route, "topic"))
        must(li_function_on_topic(engine, route, route, &err));
    else
        must(li_function_on_upload(engine, route, route, &err));
}

static void add_routes(int is_polled)
{
    char *rest = getenv("ROUTES");

    if (!rest || !rest[0])
        return;
    must(li_config_set(engine, "local_sources.store", 1, &err));
    must(li_services_add(engine, &err));
    while (rest) {
        char *route = strsep(&rest, ",");

        must(add_route_source(route));
        if (strstr(route, "consumer"))
            add_consumer(route, is_polled);
        else
            add_wiring(route);
    }
}

/* A loop may have ended with pending invocations. Their responses must come before the engine is freed. */
static void end_routes(void)
{
    must(li_engine_close(engine, 60000, NULL, NULL));
    while (n_responders > 0)
        usleep(LOOK_US);
}

/* ---- commands */

static li_resource resource_of(int32_t type, const char *route)
{
    li_resource found = LI_RESOURCE_INIT;

    must(li_resource_find(engine, type, source_of(route), &found, &err));
    return found;
}

/* A start that kept the trigger of an earlier one beside its own would make two subscriptions match. */
static li_status publish_item(const char *route, const char *text)
{
    const li_resource topic = resource_of(LI_RESOURCE_TOPIC, route);
    uint64_t n_matched = 0;
    li_status status;
    char json[640];

    snprintf(json, sizeof json, "{\"topic\":\"%s\",\"message\":\"%s\"}", topic.arn, text);
    status = li_trigger_occur(engine, "sns", LI_Z, json, LI_Z, &n_matched, &err);
    if (status == LI_OK && n_matched != 1)
        say("fatal %llu subscriptions match", (unsigned long long)n_matched);
    return status;
}

/* ROUTE TEXT KEY */
static li_status send_item(char **words)
{
    li_local_send message = LI_LOCAL_SEND_INIT;
    const char *route = words[0];
    const char *text = words[1];

    if (strstr(route, "queue"))
        return li_message_send(engine, route, text, &err);
    if (strstr(route, "stream"))
        return li_local_stream_put(resource_of(LI_RESOURCE_STREAM, route).stream, words[2], LI_Z, text, LI_Z, NULL);
    if (strstr(route, "topic"))
        return publish_item(route, text);
    if (strstr(route, "upload"))
        return li_s3_upload(engine, route, text, 1, &err);
    message.body = message.deduplication_id = li_z(text);
    message.group = li_z(words[2]);
    return li_message_send_with(resource_of(LI_RESOURCE_QUEUE, route).queue, &message, &err);
}

/* ROUTE */
static li_status count_messages(char **words)
{
    size_t n = li_local_queue_count(resource_of(LI_RESOURCE_QUEUE, words[0]).queue);

    snprintf(response, sizeof response, "%zu", n);
    return LI_OK;
}

static const command wiring_commands[] = { { "item", send_item }, { "messages", count_messages }, { NULL, NULL } };

#endif
