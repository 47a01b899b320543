/* draft.c - what a request says of a function: some of it is for the engine, the rest is kept in the function's
 * attributes. */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <string.h>

#include "api/lambda/function.h"
#include "api/lambda/model.h"
#include "base/error.h"
#include "base/format/variables.h"
#include "json/document.h"

/* ---- what members may be */

static const lii_member subnet = { "", LII_TEXT_MEMBER, 0, 0, 1024, "subnet-[0-9a-z]*", NULL };
static const lii_member security_group = { "", LII_TEXT_MEMBER, 0, 0, 1024, "sg-[0-9a-zA-Z]*", NULL };
static const lii_member layer = { "", LII_TEXT_MEMBER, 0, 1, 2048, LII_MODEL_LAYER_VERSION, NULL };
static const lii_member architecture = { "", LII_WORD_MEMBER, 0, 0, 0, LII_MODEL_ARCHITECTURES, NULL };
static const lii_member any_text = { "", LII_TEXT_MEMBER, 0, 0, 0, NULL, NULL };
static const lii_member variable[] = { { "", LII_TEXT_MEMBER, 0, 0, 0, "[a-zA-Z]([a-zA-Z0-9_])+", NULL },
                                       { "", LII_TEXT_MEMBER, 0, 0, 0, NULL, NULL } };
static const lii_member vpc[] = { { "SubnetIds", LII_LIST_MEMBER, 0, 0, 16, NULL, &subnet },
                                  { "SecurityGroupIds", LII_LIST_MEMBER, 0, 0, 5, NULL, &security_group },
                                  { "Ipv6AllowedForDualStack", LII_BOOL_MEMBER, 0, 0, 0, NULL, NULL },
                                  LII_MEMBERS_END };
static const lii_member environment[] = { { "Variables", LII_MAP_MEMBER, 0, 0, 0, NULL, variable }, LII_MEMBERS_END };
static const lii_member tracing[] = { { "Mode", LII_WORD_MEMBER, 0, 0, 0, "Active, PassThrough", NULL },
                                      LII_MEMBERS_END };
static const lii_member dead_letter[] = { { "TargetArn", LII_TEXT_MEMBER, 0, 0, 10000, LII_MODEL_ARN_OR_NOTHING, NULL },
                                          LII_MEMBERS_END };
static const lii_member storage[] = { { "Size", LII_WHOLE_MEMBER, 1, 512, 32768, NULL, NULL }, LII_MEMBERS_END };
static const lii_member snap_start[] = { { "ApplyOn", LII_WORD_MEMBER, 0, 0, 0, "PublishedVersions, None", NULL },
                                         LII_MEMBERS_END };
static const lii_member image[] = { { "EntryPoint", LII_LIST_MEMBER, 0, 0, 1500, NULL, &any_text },
                                    { "Command", LII_LIST_MEMBER, 0, 0, 1500, NULL, &any_text },
                                    { "WorkingDirectory", LII_TEXT_MEMBER, 0, 0, 1000, NULL, NULL },
                                    LII_MEMBERS_END };
static const lii_member s3_files[] = { { "DirectS3Read", LII_WORD_MEMBER, 0, 0, 0, "ENABLED, DISABLED, AUTO", NULL },
                                       LII_MEMBERS_END };
static const lii_member file_system_members[] = { { "Arn", LII_TEXT_MEMBER, 1, 0, 256, NULL, NULL },
                                                  { "LocalMountPath", LII_TEXT_MEMBER, 1, 0, 160,
                                                    "/mnt/[a-zA-Z0-9-_.]+", NULL },
                                                  { "S3FilesConfig", LII_OBJECT_MEMBER, 0, 0, 0, NULL, s3_files },
                                                  LII_MEMBERS_END };
static const lii_member file_system = { "", LII_OBJECT_MEMBER, 0, 0, 0, NULL, file_system_members };
static const lii_member logging[] = { { "LogFormat", LII_WORD_MEMBER, 0, 0, 0, "JSON, Text", NULL },
                                      { "ApplicationLogLevel", LII_WORD_MEMBER, 0, 0, 0,
                                        "TRACE, DEBUG, INFO, WARN, ERROR, FATAL", NULL },
                                      { "SystemLogLevel", LII_WORD_MEMBER, 0, 0, 0, "DEBUG, INFO, WARN", NULL },
                                      { "LogGroup", LII_TEXT_MEMBER, 0, 1, 512, "[\\.\\-_/#A-Za-z0-9]+", NULL },
                                      LII_MEMBERS_END };

static const lii_member runtime_config[] = { { "RuntimeArn", LII_TEXT_MEMBER, 0, 48, 2048,
                                               "arn:[a-z-]+:lambda:[a-z0-9-]+:\\d{12}:runtime/.+", NULL },
                                             { "RuntimeAlias", LII_TEXT_MEMBER, 0, 1, 128, NULL, NULL },
                                             LII_MEMBERS_END };
static const lii_member durable[] = { { "ExecutionTimeout", LII_WHOLE_MEMBER, 0, 1, 31622400, NULL, NULL },
                                      { "RetentionPeriodInDays", LII_WHOLE_MEMBER, 0, 1, 90, NULL, NULL },
                                      { "KMSKeyArn", LII_TEXT_MEMBER, 0, 0, 10000, LII_MODEL_ARN_OR_NOTHING, NULL },
                                      LII_MEMBERS_END };

enum { RETENTION_DAYS = 14 }; /* as the executions have it that say nothing else */
enum { TIMEOUT, ROLE }; /* rows that a request changes: the longest time is a limit, a new function needs a role */
static const lii_member members[] = {
    { "Timeout", LII_WHOLE_MEMBER, 0, 1, 0, NULL, NULL }, /* up to a limit of the engine */
    { "Role", LII_TEXT_MEMBER, 0, 0, 10000, "arn:(aws[a-zA-Z-]*)?:iam::\\d{12}:role/?[a-zA-Z_0-9+=,.@\\-_/]+", NULL },
    { "Runtime", LII_TEXT_MEMBER, 0, 1, 256, NULL, NULL },
    { "Handler", LII_TEXT_MEMBER, 0, 0, 128, "[^\\s]+", NULL },
    { "Description", LII_TEXT_MEMBER, 0, 0, 256, NULL, NULL },
    { "MemorySize", LII_WHOLE_MEMBER, 0, 128, 32768, NULL, NULL },
    { "VpcConfig", LII_OBJECT_MEMBER, 0, 0, 0, NULL, vpc },
    { "PackageType", LII_WORD_MEMBER, 0, 0, 0, "Zip, Image", NULL },
    { "DeadLetterConfig", LII_OBJECT_MEMBER, 0, 0, 0, NULL, dead_letter },
    { "Environment", LII_OBJECT_MEMBER, 0, 0, 0, NULL, environment },
    { "KMSKeyArn", LII_TEXT_MEMBER, 0, 0, 10000, LII_MODEL_ARN_OR_NOTHING, NULL },
    { "TracingConfig", LII_OBJECT_MEMBER, 0, 0, 0, NULL, tracing },
    { "Layers", LII_LIST_MEMBER, 0, 0, 0, NULL, &layer },
    { "FileSystemConfigs", LII_LIST_MEMBER, 0, 0, 1, NULL, &file_system },
    { "ImageConfig", LII_OBJECT_MEMBER, 0, 0, 0, NULL, image },
    { "Architectures", LII_LIST_MEMBER, 0, 1, 1, NULL, &architecture },
    { "EphemeralStorage", LII_OBJECT_MEMBER, 0, 0, 0, NULL, storage },
    { "SnapStart", LII_OBJECT_MEMBER, 0, 0, 0, NULL, snap_start },
    { "LoggingConfig", LII_OBJECT_MEMBER, 0, 0, 0, NULL, logging },
    { "RevisionId", LII_TEXT_MEMBER, 0, 0, 0, NULL, NULL },
    { "RuntimeConfig", LII_OBJECT_MEMBER, 0, 0, 0, NULL, runtime_config },
    { "DurableConfig", LII_OBJECT_MEMBER, 0, 0, 0, NULL, durable },
    { "TenancyConfig", LII_OBJECT_MEMBER, 0, 0, 0, NULL, lii_tenancy_members },
    { "CapacityProviderConfig", LII_OBJECT_MEMBER, 0, 0, 0, NULL, lii_capacity_members },
    LII_MEMBERS_END
};

/* 0, or -1 and answered. */
static int check_variables(lii_request *request, const cJSON *variables)
{
    static const char unable[] =
        "Lambda was unable to configure your environment variables because the environment variables you have provided";
    enum { MOST = 4096 };
    const lii_lambda_variable *each;
    char names[1000] = ""; /* enough for all of them */
    char *text;
    size_t n = 0;

    for (each = lii_variables(); each->name; each++)
        if (each->flags & LII_VARIABLE_REFUSED && cJSON_GetObjectItemCaseSensitive(variables, each->name))
            n += (size_t)snprintf(names + n, sizeof names - n, "%s%s", n > 0 ? ", " : "", each->name);
    if (n > 0) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "%s contains reserved keys that are currently not supported for "
                        "modification. Reserved keys used in this request: %s",
                        unable, names);
        return -1;
    }
    text = cJSON_PrintUnformatted(variables);
    if (!text) {
        lii_reply_status(request, LI_E_NOMEM, NULL);
        return -1;
    }
    n = strlen(text);
    if (n > MOST)
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "%s exceeded the 4KB limit. String measured: %s", unable, text);
    cJSON_free(text);
    return n > MOST ? -1 : 0;
}

/* Whether two ARNs differ at most in their version. */
static int is_same_layer(const char *arn, const char *other)
{
    if (!strstr(arn, ":layer:"))
        return strcmp(arn, other) == 0;
    return strncmp(arn, other, (size_t)(strrchr(arn, ':') + 1 - arn)) == 0;
}

/* A list of more than five layers is refused later. */
static int check_distinct_layers(lii_request *request, const cJSON *layers)
{
    const cJSON *one, *other;

    if (!cJSON_IsArray(layers) || cJSON_GetArraySize(layers) > 5)
        return 0;
    for (one = layers->child; one; one = one->next)
        for (other = one->next; other; other = other->next) {
            if (!is_same_layer(one->valuestring, other->valuestring))
                continue;
            lii_reply_error(
                request, 400, "InvalidParameterValueException", "User",
                "Two different versions of the same layer are not allowed to be referenced in the same function. %s and %s are "
                "versions of the same layer.",
                one->valuestring, other->valuestring);
            return -1;
        }
    return 0;
}

int lii_draft_check(lii_request *request, const cJSON *body, const lii_member *of_new)
{
    const cJSON *variables =
        cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(body, "Environment"), "Variables");
    lii_member now[sizeof members / sizeof members[0]];
    li_slice runtime = lii_body_text(body, "Runtime");
    int64_t longest_ms = 0;

    memcpy(now, members, sizeof members);
    if (cJSON_GetObjectItemCaseSensitive(body, "Timeout"))
        li_config_get(request->engine, "limits.timeout_max_ms", &longest_ms);
    now[TIMEOUT].high = longest_ms / 1000;
    now[ROLE].is_required = of_new != NULL && !(request->given.flags & LI_API_OF_HOST);
    if (lii_members_check(request, body, now, of_new) != 0 ||
        (runtime.ptr && lii_model_check_runtime(request, runtime.ptr) != 0) ||
        check_distinct_layers(request, cJSON_GetObjectItemCaseSensitive(body, "Layers")) != 0)
        return -1;
    if (!variables)
        return 0;
    return check_variables(request, variables);
}

/* ---- what the engine uses */

static int64_t number(const cJSON *body, const char *name)
{
    const cJSON *item = cJSON_GetObjectItemCaseSensitive(body, name);

    return cJSON_IsNumber(item) ? (int64_t)item->valuedouble : -1;
}

static int32_t level(const cJSON *logging_config, const char *name, int32_t standard)
{
    li_slice word = lii_body_text(logging_config, name);

    if (!word.ptr)
        return standard;
    return li_level_parse(word.ptr, word.len);
}

/* What is not given stays as it was, but for the levels of a format that becomes another (INV-706). */
static void read_logging(const cJSON *config, const li_function_info *was, int is_managed, lii_draft *s)
{
    li_slice format = lii_body_text(config, "LogFormat");

    s->mask |= LI_FUNCTION_SET_LOGGING;
    s->spec.log_format = was->log_format;
    if (is_managed && !was->name[0]) /* a new function */
        s->spec.log_format = LI_LOG_FORMAT_JSON;
    if (format.ptr)
        s->spec.log_format = lii_slice_is(format, "JSON") ? LI_LOG_FORMAT_JSON : LI_LOG_FORMAT_TEXT;
    if (s->spec.log_format == was->log_format) {
        s->spec.application_log_level = was->application_log_level;
        s->spec.system_log_level = was->system_log_level;
    } else {
        s->spec.application_log_level = 0;
        s->spec.system_log_level = 0;
    }
    s->spec.application_log_level = level(config, "ApplicationLogLevel", s->spec.application_log_level);
    s->spec.system_log_level = level(config, "SystemLogLevel", s->spec.system_log_level);
}

static void read_engine_settings(const cJSON *body, const li_function_info *was, lii_draft *s)
{
    const cJSON *config = cJSON_GetObjectItemCaseSensitive(body, "LoggingConfig");
    li_slice target = lii_body_text(cJSON_GetObjectItemCaseSensitive(body, "DeadLetterConfig"), "TargetArn");
    int64_t timeout_s = number(body, "Timeout");
    int64_t memory_mb = number(body, "MemorySize");

    if (timeout_s > 0) {
        s->spec.timeout_ms = (uint32_t)timeout_s * 1000;
        s->mask |= LI_FUNCTION_SET_TIMEOUT;
    }
    if (memory_mb > 0) {
        s->spec.memory_mb = (uint32_t)memory_mb;
        s->mask |= LI_FUNCTION_SET_MEMORY;
    }
    s->spec.description = lii_body_text(body, "Description");
    if (s->spec.description.ptr)
        s->mask |= LI_FUNCTION_SET_DESCRIPTION;
    if (target.ptr) { /* without one, and with {}, it stays as it was (INV-238) */
        s->spec.dead_letter_target = target;
        s->mask |= LI_FUNCTION_SET_DEAD_LETTER;
    }
    if (cJSON_IsObject(config))
        read_logging(config, was, cJSON_IsObject(cJSON_GetObjectItemCaseSensitive(body, "CapacityProviderConfig")), s);
    if (cJSON_IsObject(cJSON_GetObjectItemCaseSensitive(body, "DurableConfig")))
        s->spec.flags |= LI_FUNCTION_DURABLE; /* of a new function: an update does not change this flag */
}

/* ---- what is kept for the next read, in the form that answers have */

/* Members that are not of a configuration, or that only we say. */
int lii_configuration_is_ours(const char *name)
{
    static const char *const ours[] = { "FunctionName",
                                        "FunctionArn",
                                        "Description",
                                        "Timeout",
                                        "MemorySize",
                                        "LastModified",
                                        "Version",
                                        "DeadLetterConfig",
                                        "RevisionId",
                                        "State",
                                        "StateReason",
                                        "StateReasonCode",
                                        "LastUpdateStatus",
                                        "LastUpdateStatusReason",
                                        "LastUpdateStatusReasonCode",
                                        "LoggingConfig",
                                        "TemplateCodeSha256",
                                        LI_PRIVATE_SEAL,
                                        "RuntimeVersionConfig",
                                        "TenancyConfig" };
    size_t i = 0;

    while (i < sizeof ours / sizeof ours[0] && (ours[i][0] != name[0] || strcmp(ours[i], name) != 0))
        i++;
    return i < sizeof ours / sizeof ours[0];
}

static const char *const not_kept[] = { "Code",       "Publish",  "PublishTo", "Tags", "CodeSigningConfigArn",
                                        "CodeSha256", "CodeSize", "LogGroup" };

static int is_kept(const char *name)
{
    size_t i;

    if (lii_configuration_is_ours(name))
        return 0;
    for (i = 0; i < sizeof not_kept / sizeof not_kept[0]; i++)
        if (not_kept[i][0] == name[0] && strcmp(not_kept[i], name) == 0)
            return 0;
    return 1;
}

static void keep_layers(cJSON *attributes, const cJSON *arns)
{
    cJSON *layers = lii_doc_add_array(attributes, "Layers");
    const cJSON *arn;

    cJSON_ArrayForEach(arn, arns) {
        cJSON *kept = lii_doc_append(layers, cJSON_CreateObject());

        lii_doc_add_string(kept, "Arn", arn->valuestring);
        lii_doc_add_number(kept, "CodeSize", -1); /* lii_layers_check sets it */
    }
}

/* Adds a member of the body to the attributes. Some have more fields in a response than in a request. The others are
 * moved out of the body. */
static void keep_member(cJSON *attributes, cJSON *body, cJSON *item)
{
    const char *name = item->string;

    if (strcmp(name, "Layers") == 0)
        keep_layers(attributes, item);
    else if (strcmp(name, "VpcConfig") == 0)
        lii_doc_add_string(lii_doc_add_copy(attributes, name, item), "VpcId", "");
    else if (strcmp(name, "SnapStart") == 0)
        lii_doc_add_string(lii_doc_add_copy(attributes, name, item), "OptimizationStatus", "Off");
    else if (strcmp(name, "ImageConfig") == 0)
        lii_doc_add_copy(lii_doc_add_object(attributes, "ImageConfigResponse"), name, item);
    else
        lii_doc_append(attributes, cJSON_DetachItemViaPointer(body, item));
}

/* An empty list, object or string removes the setting. */
static int is_nothing(const cJSON *item)
{
    if (cJSON_IsString(item))
        return item->valuestring[0] == '\0';
    return (cJSON_IsArray(item) || cJSON_IsObject(item)) && !item->child;
}

static void keep(cJSON *attributes, cJSON *body)
{
    const cJSON *config = cJSON_GetObjectItemCaseSensitive(body, "LoggingConfig");
    li_slice group = lii_body_text(config, "LogGroup");
    cJSON *item, *next;

    for (item = body->child; item; item = next) {
        const char *name = strcmp(item->string, "ImageConfig") == 0 ? "ImageConfigResponse" : item->string;

        next = item->next;
        if (!is_kept(item->string) || cJSON_IsNull(item))
            continue;
        cJSON_DeleteItemFromObjectCaseSensitive(attributes, name);
        if (!is_nothing(item))
            keep_member(attributes, body, item);
    }
    if (group.ptr) {
        lii_doc_set(attributes, "LogGroup", cJSON_CreateString(group.ptr));
    }
}

static int has(const cJSON *config, const char *name)
{
    const cJSON *item = cJSON_GetObjectItemCaseSensitive(config, name);

    return item && !cJSON_IsNull(item);
}

/* Of a durable function: what a request does not name stays as it was, or as it is by itself. An empty key is none. */
static void complete(cJSON *config, const cJSON *was)
{
    const cJSON *one;

    cJSON_ArrayForEach(one, was) {
        if (!has(config, one->string)) {
            lii_doc_set(config, one->string, cJSON_Duplicate(one, 1));
        }
    }
    if (!has(config, "RetentionPeriodInDays")) {
        lii_doc_set(config, "RetentionPeriodInDays", cJSON_CreateNumber(RETENTION_DAYS));
    }
    if (lii_body_text(config, "KMSKeyArn").len == 0)
        cJSON_DeleteItemFromObjectCaseSensitive(config, "KMSKeyArn");
}

cJSON *lii_attributes_of(li_engine *engine, const li_function_info *f)
{
    cJSON *attributes = NULL;

    li_function_get_attributes(engine, f->name, LI_Z, f->full_version, LI_Z, lii_doc_receive, &attributes, NULL);
    return attributes;
}

/* ---- all of it */

li_status lii_draft_begin(const lii_request *request, cJSON *body, const li_function_info *was, lii_draft *s,
                          li_error *err)
{
    static const li_function_info nothing = { .size = sizeof nothing };
    cJSON *config = cJSON_GetObjectItemCaseSensitive(body, "DurableConfig");
    li_status status;

    memset(s, 0, sizeof *s);
    li_function_spec_init(&s->spec, sizeof s->spec);
    read_engine_settings(body, was ? was : &nothing, s);
    if (was)
        s->attributes = lii_attributes_of(request->engine, was);
    else
        s->attributes = cJSON_CreateObject();
    if (!s->attributes)
        return lii_no_memory(err, "a function");
    if (cJSON_IsObject(config))
        complete(config, cJSON_GetObjectItemCaseSensitive(s->attributes, "DurableConfig"));
    status = lii_isolation_read(request, body, was, s, err);
    if (!lii_doc_is_complete(body)) /* both calls add defaults to it */
        return lii_no_memory(err, "a function");
    if (status == LI_OK)
        keep(s->attributes, body);
    return status;
}

li_status lii_draft_close(const lii_request *request, lii_draft *s, li_error *err)
{
    li_status status = lii_layers_check(request, s->attributes, err);

    if (status != LI_OK)
        return status;
    s->text = s->attributes ? cJSON_PrintUnformatted(s->attributes) : NULL;
    s->spec.attributes = lii_slice(s->text, LI_Z);
    s->mask |= LI_FUNCTION_SET_ATTRIBUTES;
    if (!s->text)
        return lii_no_memory(err, "a function");
    return LI_OK;
}

void lii_draft_end(lii_draft *s)
{
    cJSON_Delete(s->attributes);
    cJSON_free(s->text);
}
