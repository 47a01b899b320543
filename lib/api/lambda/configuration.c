/* configuration.c - the configuration of a function, as every answer writes it; looked at, and changed. */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <string.h>

#include "api/lambda/function.h"
#include "api/ticks.h"
#include "base/error.h"
#include "base/sha256.h"
#include "base/time.h"
#include "json/scan.h"

/* ---- writing */

/* What a function has that nobody said anything of. */
static const struct {
    const char *name, *standard;
} kept[] = { { "Runtime", "\"provided.al2023\"" },
             { "CodeSize", "0" },
             { "CodeSha256", "\"" LII_CODE_SHA256 "\"" },
             { "TracingConfig", "{\"Mode\":\"PassThrough\"}" },
             { "PackageType", "\"Zip\"" },
             { "Architectures", "[\"x86_64\"]" },
             { "EphemeralStorage", "{\"Size\":512}" },
             { "SnapStart", "{\"ApplyOn\":\"None\",\"OptimizationStatus\":\"Off\"}" } };
enum { N_KEPT = sizeof kept / sizeof kept[0] };
/* Their places among the attributes that have one, and those that are written elsewhere. */
enum { RUNTIME = 0, PACKAGE_TYPE = 4, ROLE = N_KEPT, HANDLER, LOG_GROUP, IMAGE_URI, N_KNOWN };
static const char *const others[] = { "Role", "Handler", "LogGroup", "ImageUri" };

typedef struct configuration {
    li_engine *engine;
    lii_json_writer *w;
    const li_function_info *f;
    const char *qualifier;
    int how;
    lii_json_value known[N_KNOWN];   /* attributes, by their places */
} configuration;

/* N_KNOWN: it has none. */
static size_t place_of(lii_json_value name)
{
    size_t i = 0;

    while (i < N_KNOWN && !lii_json_text_is(name, i < N_KEPT ? kept[i].name : others[i - N_KEPT], strlen(i < N_KEPT ? kept[i].name : others[i - N_KEPT])))
        i++;
    return i;
}

/* An image has neither a runtime nor a handler. */
static int is_image(const configuration *c)
{
    return c->known[PACKAGE_TYPE].type == LII_JSON_STRING && lii_json_text_is(c->known[PACKAGE_TYPE], "Image", 5);
}

static void write_logging(const configuration *c)
{
    lii_json_value group = c->known[LOG_GROUP];
    const li_function_info *f = c->f;
    lii_json_writer *w = c->w;
    char standard[100];

    snprintf(standard, sizeof standard, "/aws/lambda/%s", f->name);
    lii_json_key(w, "LoggingConfig");
    lii_json_open(w, '{');
    lii_json_member_string(w, "LogFormat", f->log_format == LI_LOG_FORMAT_JSON ? "JSON" : "Text", LI_Z);
    if (f->log_format == LI_LOG_FORMAT_JSON) {
        lii_json_member_string(w, "ApplicationLogLevel", li_level_name(f->application_log_level), LI_Z);
        lii_json_member_string(w, "SystemLogLevel", li_level_name(f->system_log_level), LI_Z);
    }
    lii_json_key(w, "LogGroup");
    if (group.type == LII_JSON_STRING)
        lii_json_raw(w, group.ptr, group.len);
    else
        lii_json_string(w, standard, LI_Z);
    lii_json_close(w, '}');
}

/* Changes take state.pending_ms; nothing of that is stored. */
static int is_changing(li_engine *engine, const li_function_info *f)
{
    int64_t pending_ms = 0;

    li_config_get(engine, "state.pending_ms", &pending_ms);
    return strcmp(f->full_version, "$LATEST") == 0 && lii_api_is_recent(engine, f->modified_ms, (uint64_t)pending_ms);
}

/* While a function changes it has a revision of its own, which its next one ends. */
static void write_state(const configuration *c)
{
    const li_function_info *f = c->f;
    int changes = c->how >= LII_CREATED || is_changing(c->engine, f);
    int is_created = c->how == LII_CREATED || f->state == LI_FUNCTION_PENDING;
    char revision[sizeof f->revision_id];
    size_t len = strlen(f->revision_id);

    memcpy(revision, f->revision_id, sizeof revision);
    if (changes && len > 0)
        revision[len - 1] = revision[len - 1] == '0' ? '1' : '0';
    lii_json_member_string(c->w, "RevisionId", revision, LI_Z);
    if (c->how == LII_LISTED)
        return;
    lii_json_member_string(c->w, "State", is_created ? "Pending" : "Active", LI_Z);
    if (!is_created)
        lii_json_member_string(c->w, "LastUpdateStatus", changes ? "InProgress" : "Successful", LI_Z);
    if (!changes && !is_created)
        return;
    lii_json_member_string(c->w, is_created ? "StateReason" : "LastUpdateStatusReason", "The function is being created.", LI_Z);
    lii_json_member_string(c->w, is_created ? "StateReasonCode" : "LastUpdateStatusReasonCode", "Creating", LI_Z);
}

static void write_attributes(const configuration *c, lii_json_value attributes)
{
    lii_json_value name, value;
    char key[128];
    size_t i, at = 0;

    for (i = 0; i < N_KEPT; i++) {
        value = c->known[i];
        if (value.type == LII_JSON_NONE && i == RUNTIME && is_image(c))
            continue;
        lii_json_key(c->w, kept[i].name);
        if (value.type != LII_JSON_NONE)
            lii_json_raw(c->w, value.ptr, value.len);
        else
            lii_json_raw(c->w, kept[i].standard, strlen(kept[i].standard));
    }
    while (lii_json_next(attributes, &at, &name, &value)) {
        if (place_of(name) < N_KNOWN || name.len >= sizeof key)
            continue;
        i = lii_json_text(name, key, sizeof key - 1);
        key[i] = '\0';
        if (lii_configuration_is_ours(key))
            continue;
        lii_json_key_text(c->w, key, i);
        lii_json_raw(c->w, value.ptr, value.len);
    }
}

/* There is one version of each runtime, so its hash is that of the runtime's name. */
static void write_runtime_version(const configuration *c)
{
    lii_json_value runtime = c->known[RUNTIME];
    li_slice name = runtime.type != LII_JSON_NONE ? lii_slice(runtime.ptr, runtime.len) : lii_slice(kept[RUNTIME].standard, LI_Z);
    uint8_t hash[LII_SHA256_SIZE];
    char arn[200];
    size_t i, n;

    lii_sha256(name.ptr, name.len, hash);
    n = (size_t)snprintf(arn, sizeof arn, "arn:%.40s:lambda:%.40s::runtime:", li_engine_get_partition(c->engine), li_engine_get_region(c->engine));
    for (i = 0; i < sizeof hash; i++)
        snprintf(arn + n + 2 * i, 3, "%02x", hash[i]);
    lii_json_key(c->w, "RuntimeVersionConfig");
    lii_json_open(c->w, '{');
    lii_json_member_string(c->w, "RuntimeVersionArn", arn, LI_Z);
    lii_json_close(c->w, '}');
}

static void write_or(lii_json_writer *w, const char *name, lii_json_value value, const char *standard)
{
    lii_json_key(w, name);
    if (value.type == LII_JSON_STRING)
        lii_json_raw(w, value.ptr, value.len);
    else
        lii_json_string(w, standard, LI_Z);
}

static void write_configuration(void *user, const char *json, size_t len)
{
    configuration *c = user;
    const li_function_info *f = c->f;
    lii_json_value attributes = lii_json_root(json, len), name, value;
    char modified[LII_TIME_SIZE], arn[340];
    lii_json_writer *w = c->w;
    size_t at = 0, place;

    while (lii_json_next(attributes, &at, &name, &value))
        if ((place = place_of(name)) < N_KNOWN)
            c->known[place] = value;
    lii_json_open(w, '{');
    lii_json_member_string(w, "FunctionName", f->name, LI_Z);
    snprintf(arn, sizeof arn, "%s%s%s", f->arn, c->qualifier[0] ? ":" : "", c->qualifier);
    lii_json_member_string(w, "FunctionArn", arn, LI_Z);
    snprintf(arn, sizeof arn, "arn:aws:iam::%.12s:role/lambdainvoke", strrchr(f->arn, ':') - strlen(":function") - 12);
    write_or(w, "Role", c->known[ROLE], arn);
    if (!is_image(c))
        write_or(w, "Handler", c->known[HANDLER], f->binding);
    lii_json_member_string(w, "Description", f->description, LI_Z);
    lii_json_member_u64(w, "Timeout", (f->timeout_ms + 999) / 1000);
    lii_json_member_u64(w, "MemorySize", f->memory_mb);
    lii_time_offset(f->modified_ms, modified);
    lii_json_member_string(w, "LastModified", modified, LI_Z);
    lii_json_member_string(w, "Version", f->full_version, LI_Z);
    if (f->dead_letter_target[0]) {
        lii_json_key(w, "DeadLetterConfig");
        lii_json_open(w, '{');
        lii_json_member_string(w, "TargetArn", f->dead_letter_target, LI_Z);
        lii_json_close(w, '}');
    }
    if (f->flags & LI_FUNCTION_PER_TENANT) {
        lii_json_key(w, "TenancyConfig");
        lii_json_open(w, '{');
        lii_json_member_string(w, "TenantIsolationMode", "PER_TENANT", LI_Z);
        lii_json_close(w, '}');
    }
    write_state(c);
    write_attributes(c, attributes);
    if (c->how != LII_LISTED && !is_image(c))
        write_runtime_version(c);
    write_logging(c);
    lii_json_close(w, '}');
}

void lii_configuration_write(li_engine *engine, lii_json_writer *w, const li_function_info *f, const char *qualifier, int how)
{
    configuration c = { engine, w, f, qualifier, how, { { 0 } } };

    if (li_function_get_attributes(engine, f->name, LI_Z, f->full_version, LI_Z, write_configuration, &c, NULL) != LI_OK)
        write_configuration(&c, "{}", 2);        /* it has just gone */
}

void lii_configuration_write_with(li_engine *engine, lii_json_writer *w, const li_function_info *f, const char *attributes)
{
    configuration c = { engine, w, f, "", LII_READ, { { 0 } } };

    write_configuration(&c, attributes, strlen(attributes));
}

/* ---- reading and changing */

static void get_configuration(lii_request *request)
{
    li_function_info info;
    lii_json_writer w;

    if (lii_request_function(request, &info) != 0)
        return;
    lii_json_begin(&w, &request->out);
    lii_configuration_write(request->engine, &w, &info, lii_request_qualifier(request), LII_READ);
    lii_reply(request, 200);
}

li_status lii_configuration_may_change(li_engine *engine, const cJSON *body, const li_function_info *f, li_error *err)
{
    li_slice revision = lii_body_text(body, "RevisionId");

    if (cJSON_IsObject(cJSON_GetObjectItemCaseSensitive(body, "DurableConfig")) && !(f->flags & LI_FUNCTION_DURABLE))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, f->arn, LI_Z,
                        "You cannot add a durable configuration to a function that was originally created with no durable configuration");
    if (is_changing(engine, f))
        return lii_fail(err, LI_E_CONFLICT, LI_DETAIL_NONE, f->arn, LI_Z,
                        "The operation cannot be performed at this time. An update is in progress for resource: %s", f->arn);
    if (revision.ptr && !lii_slice_is(revision, f->revision_id))
        return lii_fail(err, LI_E_PRECONDITION, LI_DETAIL_REVISION, revision.ptr, revision.len,
                        "RevisionId is not the function's latest revision");
    return LI_OK;
}

static li_status describe(lii_request *request, li_function_info *info, li_error *err)
{
    info->size = sizeof *info;
    return li_function_describe(request->engine, request->parts[0].ptr, request->parts[0].len, request->qualifier.ptr,
                                request->qualifier.len, info, err);
}

/* One change at a time: each begins from what the one before has left. */
static li_status change(lii_request *request, cJSON *body, li_function_info *info, li_error *err)
{
    lii_draft s = { .text = NULL };
    li_status status;

    pthread_mutex_lock(&request->api->changing);
    status = describe(request, info, err);
    if (status == LI_OK)
        status = lii_configuration_may_change(request->engine, body, info, err);
    if (status == LI_OK)
        status = lii_draft_begin(request, body, info, &s, err);
    if (status == LI_OK)
        status = lii_seal_check(request, info, s.attributes, err);
    if (status == LI_OK)
        status = lii_draft_close(request, &s, err);
    s.spec.name = request->parts[0];
    if (status == LI_OK)
        status = li_function_update(request->engine, &s.spec, s.mask, err);
    if (status == LI_OK)
        status = describe(request, info, err);
    pthread_mutex_unlock(&request->api->changing);
    lii_draft_end(&s);
    return status;
}

static void update_configuration(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_function_info info;
    lii_json_writer w;
    li_status status;
    cJSON *body;

    request->qualifier = lii_slice(NULL, 0);     /* $LATEST is what changes */
    if (lii_request_function(request, &info) != 0 || !(body = lii_body(request)))
        return;
    if (lii_draft_check(request, body, NULL) == 0) {
        status = change(request, body, &info, &err);
        lii_json_begin(&w, &request->out);
        if (status == LI_OK)
            lii_configuration_write(request->engine, &w, &info, "", LII_CHANGED);
        lii_reply_result(request, 200, status, &err);
    }
    cJSON_Delete(body);
}

const lii_route lii_configuration_routes[] = {
    { "GET", "/2015-03-31/functions/{}/configuration", "GetFunctionConfiguration", get_configuration, LII_DOCUMENT, LII_OPEN },
    { "PUT", "/2015-03-31/functions/{}/configuration", "UpdateFunctionConfiguration",
      update_configuration, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};
