/* storage_calls.c - finds the DynamoDB tables and S3 buckets that functions use, for the web console. api.c calls it for
 * each request that it has admitted, and a call to one of them is added to the history. Many calls go straight to an
 * emulator, so admin/link.c also asks which of them a function's role names. */
#include <stdio.h>

#include "api/permission/permission.h"
#include "base/format/names.h"

enum { CALL_RESOURCES_MAX = 25 };

/* ---- calls */

typedef struct storage_call {
    char trace[LII_AWS_TRACE];
    char last[LII_NEED_ARN]; /* the resource of the last entry */
    int n_entries;
} storage_call;

/* A request may have a need for each of its keys, and several for one object. A request to S3 does not name its
 * operation, so the IAM action stands for it. */
static void record_need(lii_sdk_call *call, lii_need *need)
{
    storage_call *recorded = call->user;
    li_slice owner = lii_arn_owner(need->resources[0]);
    li_slice action = lii_first_word(need->actions);
    li_history_entry entry = { .size = sizeof entry, .kind = LI_HISTORY_SEND, .parent_trace = recorded->trace };
    char name[100];

    if (!lii_looks_like_arn(owner.ptr, owner.len) || lii_slice_is(owner, recorded->last) ||
        recorded->n_entries == CALL_RESOURCES_MAX)
        return;
    recorded->n_entries++;
    snprintf(recorded->last, sizeof recorded->last, "%.*s", LII_TEXT_OF(owner));
    snprintf(name, sizeof name, "%.*s", LII_TEXT_OF(action));
    entry.what = strncmp(name, "s3:", 3) == 0 ? name + 3 : call->aws.operation;
    entry.resource = recorded->last;
    li_history_add(call->aws.request->engine, &entry);
}

static void record_needs(lii_sdk_call *call)
{
    li_engine *engine = call->aws.request->engine;
    li_private_roles place = { .owner = NULL }; /* only for the region and the account in ARNs */
    storage_call recorded = { .n_entries = 0 };

    snprintf(place.region, sizeof place.region, "%s", li_engine_get_region(engine));
    snprintf(place.account, sizeof place.account, "%s", li_engine_get_account(engine));
    lii_aws_trace(&call->aws, recorded.trace);
    call->roles = &place;
    call->take = record_need;
    call->user = &recorded;
    lii_call_list_needs(call);
    call->roles = NULL;
    call->user = NULL;
}

/* Only a request with a trace header has a known sender. */
void lii_storage_call_record(lii_request *request)
{
    lii_sdk_call call = { .method = request->given.method, .host = request->host };
    int is_storage;

    if (!lii_request_header(request, "X-Amzn-Trace-Id").ptr)
        return;
    lii_sdk_call_read(request, request->given.target, &call);
    is_storage = strcmp(call.aws.service, "dynamodb") == 0 || strcmp(call.aws.service, "s3") == 0;
    if (is_storage && lii_sdk_call_is_signed(request))
        record_needs(&call);
}

/* ---- roles */

typedef struct storage_search {
    const li_private_roles *roles;
    void (*each)(void *user, const char *function, const char *arn);
    void *user;
    char function[200];
} storage_search;

/* A resource with a wildcard in its name is not declared, and is left out. */
static void visit_statement(void *user, lii_json_value statement)
{
    storage_search *s = user;
    lii_json_value resources = lii_json_get(statement, "Resource", LI_Z);
    lii_json_value resource;
    char arn[LII_NEED_ARN];
    size_t at = 0;

    if (!lii_json_text_is(lii_json_get(statement, "Effect", LI_Z), "Allow", LI_Z))
        return;
    while (lii_iam_next(resources, &at, &resource)) {
        size_t len = resource.type == LII_JSON_STRING ? lii_json_text(resource, arn, sizeof arn) : 0;
        const lii_entity *entity;

        if (len == 0 || len >= sizeof arn)
            continue;
        arn[len] = '\0';
        if (strstr(arn, "/stream/") || !(lii_arn_is_of(arn, len, "dynamodb") || lii_arn_is_of(arn, len, "s3")))
            continue;
        arn[lii_arn_owner(lii_piece(arn, len)).len] = '\0';
        entity = lii_entity_find(s->roles, lii_slice(arn, LI_Z));
        if (entity && entity->is_declared)
            s->each(s->user, s->function, arn);
    }
}

static void visit_functions(storage_search *s)
{
    const lii_table_slot *slot;
    size_t i;

    for (i = 0; (slot = lii_table_next(&s->roles->by_lineage, &i)) != NULL; i++) {
        const lii_entity *function = slot->value;
        const lii_entity *role = lii_entity_find(s->roles, function->role);

        snprintf(s->function, sizeof s->function, "%.*s", LII_TEXT_OF(function->arn));
        if (role)
            lii_role_each_statement(role, visit_statement, s);
    }
}

void lii_storage_each_allowed(li_api *api, void (*each)(void *user, const char *function, const char *arn), void *user)
{
    storage_search s = { .each = each, .user = user };

    pthread_mutex_lock(&api->checks.lock);
    for (s.roles = api->checks.roles; s.roles; s.roles = s.roles->older)
        visit_functions(&s);
    pthread_mutex_unlock(&api->checks.lock);
}
