/* trigger.c - the calls of lambdainvoke/wiring.h that add a trigger, and the one that reports an upload. */
#include <lambdainvoke/services.h>

#include "json/scan.h"
#include "json/write.h"
#include "trigger/change/declare.h"
#include "wiring/wiring.h"

/* Copies FUNCTION or FUNCTION@TENANT without the tenant. Returns NULL for NULL. */
static const char *copy_without_tenant(const char *function, char name[LII_RESOURCE_NAME_SIZE])
{
    if (!function)
        return NULL;
    snprintf(name, LII_RESOURCE_NAME_SIZE, "%.*s", (int)strcspn(function, "@"), function);
    return name;
}

/* A tenant's trigger is wiring of its function. */
static li_status note_trigger_call(li_engine *engine, const char *function, li_status status)
{
    char name[LII_RESOURCE_NAME_SIZE];

    return lii_function_note_wiring(engine, copy_without_tenant(function, name), status);
}

static li_status put_trigger(li_engine *engine, const char *function, const char *kind, const char *options,
                             li_error *err)
{
    const char *tenant_suffix = function ? function + strcspn(function, "@") : "";
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    li_resource found = LI_RESOURCE_INIT;
    char name[LII_RESOURCE_NAME_SIZE];
    char target[LI_QUEUE_LANE_MAX + 1];
    li_status status = li_resource_find(engine, LI_RESOURCE_FUNCTION, copy_without_tenant(function, name), &found, err);

    snprintf(target, sizeof target, "%s%s", found.name, tenant_suffix); /* if that cuts it, it is too long anyway */
    spec.kind = li_z(kind);
    spec.function = li_z(target);
    spec.options = li_z(options);
    if (status == LI_OK)
        status = li_services_add(engine, err);
    if (status == LI_OK)
        status = lii_trigger_declare(engine, &spec, err);
    return note_trigger_call(engine, function, status);
}

/* Frees the options. */
static li_status put_written(li_engine *engine, const char *function, const char *kind, lii_buf *options, li_error *err)
{
    li_status status;

    if (lii_buf_add_byte(options, '\0') == LI_OK)
        status = put_trigger(engine, function, kind, options->data, err);
    else
        status = note_trigger_call(engine, function, lii_no_memory(err, "a trigger"));
    lii_buf_fini(options);
    return status;
}

#define NEW_OBJECTS "\"events\":[\"s3:ObjectCreated:*\"],"

static const char *physical_bucket(li_engine *engine, const char *bucket, char name[LII_RESOURCE_NAME_SIZE])
{
    if (!engine || !bucket || lii_engine_check_fork(engine, NULL) != LI_OK)
        return bucket;
    return lii_names_translate(engine, LI_RESOURCE_BUCKET, bucket, name) ? name : bucket;
}

/* Adds the default events, and replaces a bucket's logical ID. */
static void complete_s3_options(li_engine *engine, lii_json_value object, lii_json_value bucket, lii_buf *out)
{
    char given[LII_RESOURCE_NAME_SIZE] = "";
    char name[LII_RESOURCE_NAME_SIZE];

    lii_json_text(bucket, given, sizeof given - 1);
    lii_buf_add_z(out, lii_json_get(object, "events", LI_Z).type == LII_JSON_NONE ? "{" NEW_OBJECTS : "{");
    lii_buf_add(out, object.ptr + 1, (size_t)(bucket.ptr - object.ptr)); /* with the opening quote */
    lii_json_escape(out, physical_bucket(engine, given, name), LI_Z);
    lii_buf_add_z(out, bucket.ptr + bucket.len - 1);
}

li_status li_function_on(li_engine *engine, const char *function, const char *kind, const char *options, li_error *err)
{
    lii_json_value object, bucket;
    lii_buf completed;

    if (!engine || !kind || !options)
        return note_trigger_call(engine, function, lii_is_null(err, "engine, kind or options"));
    object = lii_json_parse(options, strlen(options));
    bucket = lii_json_get(object, "bucket", LI_Z);
    if (strcmp(kind, "s3") != 0 || bucket.type != LII_JSON_STRING)
        return put_trigger(engine, function, kind, options, err);
    lii_buf_init(&completed, lii_engine_allocator(engine));
    complete_s3_options(engine, object, bucket, &completed);
    return put_written(engine, function, kind, &completed, err);
}

/* members is the JSON of the options, up to the value of the last one. */
static li_status put_with_text(li_engine *engine, const char *function, const char *kind, const char *members,
                               const char *value, li_error *err)
{
    lii_buf options;

    if (!engine || !value)
        return note_trigger_call(engine, function, lii_is_null(err, "an argument"));
    lii_buf_init(&options, lii_engine_allocator(engine));
    lii_buf_addf(&options, "{%s\"", members);
    lii_json_escape(&options, value, strlen(value));
    lii_buf_add_z(&options, "\"}");
    return put_written(engine, function, kind, &options, err);
}

li_status li_function_on_upload(li_engine *engine, const char *function, const char *bucket, li_error *err)
{
    char name[LII_RESOURCE_NAME_SIZE];

    return put_with_text(engine, function, "s3", NEW_OBJECTS "\"bucket\":", physical_bucket(engine, bucket, name), err);
}

li_status li_function_on_topic(li_engine *engine, const char *function, const char *topic, li_error *err)
{
    li_resource found = LI_RESOURCE_INIT;
    li_status status = li_resource_find(engine, LI_RESOURCE_TOPIC, topic, &found, err);

    if (status != LI_OK)
        return note_trigger_call(engine, function, status);
    return put_with_text(engine, function, "sns", "\"topic\":", found.arn, err);
}

li_status li_function_on_schedule(li_engine *engine, const char *function, const char *expression, li_error *err)
{
    return put_with_text(engine, function, "schedule", "\"expression\":", expression, err);
}

/* The route has no authorizer, so it passes on any claims that a test gives. */
li_status li_function_on_http(li_engine *engine, const char *function, const char *route, li_error *err)
{
    const char *members = "\"apiId\":\"api\",\"routeKey\":";

    if (engine && lii_engine_harness(engine))
        members = "\"apiId\":\"api\",\"caller\":\"ANY\",\"routeKey\":";
    return put_with_text(engine, function, "apigw-http", members, route, err);
}

/* With the setting s3.event_bridge, any bucket may have a rule in place of a trigger. */
li_status li_s3_upload(li_engine *engine, const char *bucket, const char *key, uint64_t size, li_error *err)
{
    li_s3_occurrence upload = LI_S3_OCCURRENCE_INIT;
    li_resource found = LI_RESOURCE_INIT;
    char name[LII_RESOURCE_NAME_SIZE];
    int64_t goes_to_bus = 0;
    uint64_t n_matched = 0;
    li_status status;

    upload.bucket = li_z(physical_bucket(engine, bucket, name));
    upload.key = li_z(key);
    upload.object_size = size;
    status = li_s3_occur(engine, &upload, &n_matched, err);
    if (status != LI_OK || n_matched > 0)
        return status;
    lii_harness_note(engine, "no S3 trigger matches the upload of %s to %s", key, bucket);
    li_config_get(engine, "s3.event_bridge", &goes_to_bus);
    return goes_to_bus ? LI_OK : li_resource_find(engine, LI_RESOURCE_BUCKET, bucket, &found, err);
}
