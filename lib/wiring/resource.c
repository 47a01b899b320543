/* resource.c - li_resource_find. Each type of resource has a function that finds one by its physical name, and one that
 * lists all names for an error message. */
#include <lambdainvoke/services.h>

#include "base/format/names.h"
#include "json/scan.h"
#include "wiring/wiring.h"

li_status li_resource_init(li_resource *resource, size_t size)
{
    return lii_sized_init(resource, size);
}

static void set_own_arn(li_engine *engine, const char *service, const char *prefix, li_resource *r)
{
    snprintf(r->arn, sizeof r->arn, "arn:%s:%s:%s:%s:%s%s", li_engine_get_partition(engine), service,
             li_engine_get_region(engine), li_engine_get_account(engine), prefix, r->name);
}

/* ---- functions, queues, streams and topics */

static int find_function(li_engine *engine, li_resource *r)
{
    li_function_info info = { .size = sizeof info };
    char name[sizeof r->name];
    lii_name parsed;

    if (li_function_describe(engine, r->name, LI_Z, NULL, 0, &info, NULL) != LI_OK)
        return 0;
    lii_name_parse(r->name, strlen(r->name), lii_slice(NULL, 0), &parsed, NULL);
    snprintf(name, sizeof name, "%s%s%.*s", info.name, parsed.qualifier.len ? ":" : "", LII_TEXT(parsed.qualifier));
    memcpy(r->name, name, sizeof name);
    set_own_arn(engine, "lambda", "function:", r);
    return 1;
}

static void offer_function(void *choices, const li_function_info *info)
{
    lii_choices_add(choices, info->name);
}

static void list_functions(li_engine *engine, lii_choices *choices)
{
    li_function_each(engine, NULL, 0, SIZE_MAX, offer_function, choices);
}

static int find_queue(li_engine *engine, li_resource *r)
{
    set_own_arn(engine, "sqs", "", r);
    return li_local_queue_find(engine, r->name, LI_Z, &r->queue) == LI_OK;
}

static void offer_queue(void *choices, li_local_queue *queue, const char *name)
{
    (void)queue;
    lii_choices_add(choices, name);
}

static void list_queues(li_engine *engine, lii_choices *choices)
{
    li_local_queue_list(engine, offer_queue, choices);
}

static int find_stream(li_engine *engine, li_resource *r)
{
    if (li_local_stream_get(engine, r->name, LI_Z, &r->stream) != LI_OK &&
        li_local_table_get(engine, r->name, LI_Z, &r->stream) != LI_OK)
        return 0;
    snprintf(r->arn, sizeof r->arn, "%s", li_local_stream_get_arn(r->stream));
    return 1;
}

/* The stream of a table is named TABLE/stream/DATE. */
static void offer_stream(void *choices, const li_local_stream_info *info)
{
    char name[LII_CHOICE_SIZE];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(info->name, "/"), info->name);
    lii_choices_add(choices, name);
}

static void list_streams(li_engine *engine, lii_choices *choices)
{
    li_local_stream_each(engine, offer_stream, choices);
}

static void take_topic(void *resource, const char *arn, const li_local_topic_options *options)
{
    li_resource *r = resource;

    (void)options;
    snprintf(r->arn, sizeof r->arn, "%s", arn);
}

static int find_topic(li_engine *engine, li_resource *r)
{
    return li_local_topic_get(engine, r->name, LI_Z, take_topic, r) == LI_OK;
}

static void offer_topic(void *choices, const char *arn, const li_local_topic_options *options)
{
    (void)options;
    lii_choices_add(choices, strrchr(arn, ':') + 1);
}

static void list_topics(li_engine *engine, lii_choices *choices)
{
    li_local_topic_each(engine, offer_topic, choices);
}

/* ---- event buses and buckets, which the engine knows only from the options of their triggers */

typedef struct option_search {
    const char *option;
    const char *name;
    lii_choices *choices; /* may be NULL */
    int is_found;
} option_search;

static void look_at_trigger(void *search, const li_trigger_info *info)
{
    option_search *s = search;
    lii_json_value value = lii_json_get(lii_json_root(info->options, info->options_len), s->option, LI_Z);
    char text[LII_RESOURCE_NAME_SIZE] = "";
    const char *bus;
    const char *name;

    if (value.type != LII_JSON_STRING)
        return;
    lii_json_text(value, text, sizeof text - 1);
    bus = strstr(text, ":event-bus/");
    name = bus ? bus + strlen(":event-bus/") : text;
    if (strcmp(name, s->name) == 0)
        s->is_found = 1;
    if (s->choices)
        lii_choices_add(s->choices, name);
}

static int search_triggers(li_engine *engine, const char *option, const char *name, lii_choices *choices)
{
    option_search search = { option, name, choices, 0 };

    li_trigger_each(engine, NULL, 0, look_at_trigger, &search);
    return search.is_found;
}

static int find_bus(li_engine *engine, li_resource *r)
{
    set_own_arn(engine, "events", "event-bus/", r);
    return r->is_declared || strcmp(r->name, "default") == 0 || search_triggers(engine, "bus", r->name, NULL);
}

static void list_buses(li_engine *engine, lii_choices *choices)
{
    lii_choices_add(choices, "default");
    search_triggers(engine, "bus", "", choices);
}

static int find_bucket(li_engine *engine, li_resource *r)
{
    snprintf(r->arn, sizeof r->arn, "arn:%s:s3:::%s", li_engine_get_partition(engine), r->name);
    return r->is_declared || search_triggers(engine, "bucket", r->name, NULL);
}

static void list_buckets(li_engine *engine, lii_choices *choices)
{
    search_triggers(engine, "bucket", "", choices);
}

/* ---- all types */

typedef struct resource_type {
    const char *what;
    int (*find)(li_engine *engine, li_resource *r);
    void (*list)(li_engine *engine, lii_choices *choices);
    const char *remedy;
} resource_type;

static const resource_type resource_types[] = {
    [LI_RESOURCE_FUNCTION] = { "function", find_function, list_functions, "add it first" },
    [LI_RESOURCE_QUEUE] = { "queue", find_queue, list_queues, "add it first" },
    [LI_RESOURCE_STREAM] = { "stream", find_stream, list_streams, "add it first" },
    [LI_RESOURCE_TOPIC] = { "topic", find_topic, list_topics, "add it first" },
    [LI_RESOURCE_BUS] = { "event bus", find_bus, list_buses, "give it a rule first" },
    [LI_RESOURCE_BUCKET] = { "bucket", find_bucket, list_buckets, "give it a trigger first" },
};

static li_status refuse_name(li_engine *engine, int32_t type, const char *name, li_error *err)
{
    lii_choices choices = { .wrong = name };

    if (!err)
        return LI_E_NOT_FOUND;
    lii_names_each(engine, type, lii_choices_add, &choices);
    resource_types[type].list(engine, &choices);
    return lii_choices_refuse(&choices, resource_types[type].what, resource_types[type].remedy, err);
}

/* A function's logical ID may have a qualifier. */
static void set_physical_name(li_engine *engine, int32_t type, const char *name, li_resource *r)
{
    size_t len = strcspn(name, ":");
    char alias[sizeof r->name];

    snprintf(alias, sizeof alias, "%.*s", (int)len, name);
    r->is_declared = lii_names_translate(engine, type, alias, r->name);
    if (r->is_declared)
        name += len;
    strncat(r->name, name, sizeof r->name - strlen(r->name) - 1);
}

li_status li_resource_find(li_engine *engine, int32_t type, const char *name, li_resource *resource, li_error *err)
{
    li_resource found = LI_RESOURCE_INIT;
    li_status status;

    if (!engine || !name || !resource)
        return lii_is_null(err, "the engine, a name or the result");
    if (type < LI_RESOURCE_FUNCTION || type > LI_RESOURCE_BUCKET)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "type", "type must be an LI_RESOURCE_*, but is %d", type);
    status = lii_engine_check_fork(engine, err);
    if (status != LI_OK)
        return status;
    set_physical_name(engine, type, name, &found);
    if (type == LI_RESOURCE_TOPIC && !resource_types[type].find(engine, &found))
        lii_settings_refresh_if_stale(engine);
    if (!resource_types[type].find(engine, &found))
        return refuse_name(engine, type, name, err);
    if (lii_options_write(resource, &found, sizeof found) != LI_OK)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_OPTIONS_SIZE, NULL, "begin the result with LI_RESOURCE_INIT");
    return LI_OK;
}
