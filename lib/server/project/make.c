/* make.c - has the steps that create resources, for apply.c and its helpers. Lambda's resources go through requests to the API, while
 * queues, streams and triggers are created directly in the engine. It also maintains the entries of generation.made. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "json/scan.h"
#include "server/project/project.h"

void entry_set(cJSON *entry, const char *name, const char *text)
{
    cJSON_DeleteItemFromObjectCaseSensitive(entry, name);
    if (text[0])                 /* template_text reads what is not there as "" */
        cJSON_AddItemToObjectCS(entry, name, cJSON_CreateString(text));
}

const cJSON *entry_input(const cJSON *entry, cJSON **own)
{
    const cJSON *input = cJSON_GetObjectItemCaseSensitive(entry, "Input");

    *own = cJSON_IsRaw(input) ? cJSON_Parse(input->valuestring) : NULL;
    return *own ? *own : input;
}

/* Copy a string member of a JSON object that is known to be valid, without parsing all of it. It is "" if there is none. */
static void find_text(li_slice json, const char *name, char *out, size_t size)
{
    size_t len = lii_json_text(lii_json_get(lii_json_root(json.ptr, json.len), name, LI_Z), out, size - 1);

    out[len < size ? len : size - 1] = '\0';
}

void entry_read(const cJSON *entry, const char *name, char *out, size_t size)
{
    const cJSON *input = cJSON_GetObjectItemCaseSensitive(entry, "Input");

    if (cJSON_IsRaw(input))
        find_text((li_slice){ input->valuestring, strlen(input->valuestring) }, name, out, size);
    else
        snprintf(out, size, "%s", member_text(input, name));
}

void entry_keep_input(const work *w, cJSON *entry, cJSON *input, char *text)
{
    char *printed = strcmp(w->op->name, "CreateFunction") == 0 && !text ? cJSON_PrintUnformatted(input) : NULL;
    cJSON *kept = text || printed ? cJSON_CreateRaw(text ? text : printed) : NULL;

    cJSON_DeleteItemFromObjectCaseSensitive(entry, "Input");
    cJSON_AddItemToObjectCS(entry, "Input", kept ? kept : input);
    if (kept)
        cJSON_Delete(input);
    cJSON_free(printed);
    free(text);
}

void note_changed(work *w, const cJSON *input)
{
    const char *function = member_text(input, "FunctionName");
    char name[100];

    if (w->is_start)             /* at start-up everything is new, and the summary lists it */
        return;
    snprintf(name, sizeof name, "%.*s", (int)strcspn(function, ":"), function);
    if (name[0] && !map_get(w->g->changed, name))
        map_add(w->g->changed, name);
}

/* ---- requests */

static void take_response(void *user, const li_api_response *response)
{
    api_response *a = user;

    a->status = response->status;
    if (a->hash && a->status / 100 == 2)
        find_text(response->body, "CodeSha256", a->hash, HASH_SIZE);
    else
        a->body = cJSON_ParseWithLength(response->body.ptr, response->body.len);
}

static void expand(const char *path, const cJSON *input, const char *id, char *out, size_t size)
{
    size_t len = 0;

    while (*path && len + 1 < size) {
        char name[40];
        int is_query = path[1] == '?';
        const char *value;

        if (*path != '{') {
            out[len++] = *path++;
            continue;
        }
        path += 1 + is_query;
        snprintf(name, sizeof name, "%.*s", (int)strcspn(path, "}"), path);
        path += strcspn(path, "}") + 1;
        value = strcmp(name, "Id") == 0 ? id : member_text(input, name);
        if (value[0])
            len += (size_t)snprintf(out + len, size - len, "%s%s%s%s", is_query ? "?" : "", is_query ? name : "", is_query ? "=" : "", value);
    }
    out[len < size ? len : size - 1] = '\0';
}

static int ask(work *w, const char *what, const cJSON *input, const char *id, api_response *a)
{
    char target[1000];
    li_api_header headers[2] = { { li_z("content-type"), li_z("application/json") }, { li_z("host"), { NULL, 0 } } };
    li_api_request asked = { .size = sizeof asked, .flags = LI_API_OF_HOST, .headers = headers, .n_headers = 2, .document = input };
    size_t method = strcspn(what, " ");

    a->status = 0;
    a->body = NULL;
    headers[1].value = li_z(strstr(w->proj->context->url, "//") + 2);
    expand(what + method + 1, input, id, target, sizeof target);
    asked.method = (li_slice){ what, method };
    asked.target = li_z(target);
    asked.body = li_z("");
    li_api_handle(w->g->api, &asked, take_response, a);
    if (a->status / 100 == 2)
        return 0;
    snprintf(w->why, sizeof w->why, "%s", member_text(a->body, member_text(a->body, "Message")[0] ? "Message" : "message"));
    return -1;
}

int make_ask(work *w, const char *what, const cJSON *input, const char *id, api_response *a)
{
    a->hash = NULL;
    return ask(w, what, input, id, a);
}

int make_ask_hash(work *w, const char *what, const cJSON *input, char hash[HASH_SIZE], int32_t *status)
{
    api_response a = { .hash = hash };
    int result = ask(w, what, input, "", &a);

    cJSON_Delete(a.body);
    *status = a.status;
    return result;
}

/* No update of a mapping names the virtual host of a broker: it stays. Another one than before is sent, and refused. */
static void leave_virtual_host(const cJSON *before, cJSON *input)
{
    static const char member[] = "SourceAccessConfigurations";
    cJSON *list = cJSON_GetObjectItemCaseSensitive(input, member), *each, *next;
    const cJSON *was;

    cJSON_ArrayForEach(was, cJSON_GetObjectItemCaseSensitive(before, member))
        for (each = strcmp(member_text(was, "Type"), "VIRTUAL_HOST") == 0 && list ? list->child : NULL; each; each = next) {
            next = each->next;
            if (cJSON_Compare(was, each, 1))
                cJSON_Delete(cJSON_DetachItemViaPointer(list, each));
        }
    if (list && !list->child)
        cJSON_DeleteItemFromObjectCaseSensitive(input, member);
}

void make_defaults(const cJSON *before, cJSON *input)
{
    static const char text[] = "{\"Environment\":{\"Variables\":{}},\"Layers\":[],\"Description\":\"\",\"Timeout\":3,\"MemorySize\":128,\"EphemeralStorage\":"
                               "{\"Size\":512},\"DeadLetterConfig\":{\"TargetArn\":\"\"},\"Enabled\":true,\"MaximumBatchingWindowInSeconds\":0,\"MaximumRetryAttempts\":-1,"
                               "\"MaximumRecordAgeInSeconds\":-1,\"BisectBatchOnFunctionError\":false,\"ParallelizationFactor\":1,\"TumblingWindowInSeconds\":0,"
                               "\"FunctionResponseTypes\":[],\"FilterCriteria\":{},\"ScalingConfig\":{}}";
    static const char retention[] = "RetentionPeriodInDays";
    cJSON *defaults = cJSON_Parse(text), *durable = cJSON_GetObjectItemCaseSensitive(input, "DurableConfig");
    const cJSON *each;

    cJSON_ArrayForEach(each, before)
        if (!template_has(input, each->string) && template_has(defaults, each->string))
            cJSON_AddItemToObject(input, each->string, cJSON_DetachItemFromObjectCaseSensitive(defaults, each->string));
    if (template_has(before, "BatchSize") && !template_has(input, "BatchSize"))
        cJSON_AddNumberToObject(input, "BatchSize", strstr(member_text(input, "EventSourceArn"), ":sqs:") ? 10 : 100);
    if (cJSON_IsObject(durable) && !template_has(durable, retention) &&
        template_has(cJSON_GetObjectItemCaseSensitive(before, "DurableConfig"), retention))
        cJSON_AddNumberToObject(durable, retention, 14);
    cJSON_Delete(defaults);
    leave_virtual_host(before, input);
}

/* ---- queues and streams are the engine's own */

static const char *last_part(const char *arn)
{
    const char *colon = strrchr(arn, ':');

    return colon ? colon + 1 : arn;
}

static double number_in(const cJSON *map, const char *name, double standard)
{
    const cJSON *number = cJSON_GetObjectItemCaseSensitive(map, name);

    return cJSON_IsNumber(number) && number->valuedouble >= 0 ? number->valuedouble : standard;
}

static li_status make_queue(li_engine *engine, const cJSON *input, int is_changed, li_error *err)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;
    const cJSON *redrive = cJSON_GetObjectItemCaseSensitive(input, "RedrivePolicy");
    const char *name = member_text(input, "QueueName"), *dead = last_part(member_text(redrive, "deadLetterTargetArn"));

    o.name = li_z(name);
    o.is_change = (uint64_t)is_changed;
    o.visibility_timeout_ms = (uint64_t)(number_in(input, "VisibilityTimeout", 30) * 1000);
    o.delay_ms = (uint64_t)(number_in(input, "DelaySeconds", 0) * 1000);
    o.dead_letter_queue = (li_slice){ dead[0] ? dead : NULL, strlen(dead) };
    o.max_receive_count = dead[0] ? (uint64_t)number_in(redrive, "maxReceiveCount", 10) : 0;
    o.is_fifo = strlen(name) > 5 && strcmp(name + strlen(name) - 5, ".fifo") == 0;
    o.is_content_based = o.is_fifo && (cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(input, "ContentBasedDeduplication")) ||
                                       strcmp(member_text(input, "ContentBasedDeduplication"), "true") == 0);
    return li_local_queue_new(engine, &o, NULL, err);
}

int make_source(work *w, cJSON *entry, const cJSON *input)
{
    li_local_stream_options s = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_status status = LI_OK;
    const cJSON *before = cJSON_GetObjectItemCaseSensitive(entry, "Input");
    int is_changed = !cJSON_Compare(before, input, 1);

    if (strcmp(w->op->name, "CreateQueue") == 0)
        status = make_queue(w->g->engine, input, is_changed, &err);
    else if (strcmp(w->op->name, "CreateStream") == 0) {
        s.name = li_z(member_text(input, "StreamName"));
        s.n_shards = (uint32_t)number_in(input, "ShardCount", 1);
        status = li_local_stream_new(w->g->engine, &s, NULL, &err);
    }
    if (status == LI_E_CONFLICT && before && is_changed)
        fprintf(stderr, "%s:%u: warning: hot reload cannot change %s; restart the server to apply the change\n", w->path, w->call->line, w->call->logical_id);
    snprintf(w->why, sizeof w->why, "%s", err.text);
    return status == LI_OK || status == LI_E_CONFLICT ? 0 : -1;
}

/* ---- triggers */

/* The ID is a hash of the key, so the trigger is the same one after a restart. */
int make_trigger(work *w, const char *key, cJSON *entry, const cJSON *input)
{
    char *options = cJSON_PrintUnformatted(cJSON_GetObjectItemCaseSensitive(input, "Options")), id[40];
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    li_status status;

    snprintf(id, sizeof id, "template-%016llx", (unsigned long long)lii_fnv(LII_FNV_START, (li_slice){ key, strlen(key) }));
    spec.id = li_z(id);
    spec.kind = li_z(member_text(input, "Kind"));
    spec.function = li_z(member_text(input, "FunctionName"));
    spec.options = li_z(options ? options : "{}");
    spec.is_disabled = strcmp(member_text(input, "State"), "DISABLED") == 0;
    status = li_trigger_put(w->g->engine, &spec, NULL, &err);
    cJSON_free(options);
    entry_set(entry, "Id", id);
    snprintf(w->why, sizeof w->why, "%s", err.text);
    return status == LI_OK ? 0 : -1;
}
