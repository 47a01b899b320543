/* provisioned.c - the operations on provisioned concurrency (INV-320..324). */
#include <stdio.h>
#include <string.h>

#include "api/page.h"
#include "api/ticks.h"
#include "base/time.h"

static const char *status_name(int32_t status)
{
    return status == LI_PROVISIONED_READY ? "READY" : status == LI_PROVISIONED_FAILED ? "FAILED" : "IN_PROGRESS";
}

/* AWS counts an execution environment as allocated when it is initialized, and takes state.pending_ms for that. */
static void write_members(li_engine *engine, lii_json_writer *w, const li_provisioned_info *p)
{
    char modified[LII_TIME_SIZE];
    int64_t pending_ms = 0;
    int is_pending;

    li_config_get(engine, "state.pending_ms", &pending_ms);
    is_pending = lii_api_is_recent(engine, p->modified_ms, (uint64_t)pending_ms);
    lii_time_offset(p->modified_ms, modified);
    lii_json_member_u64(w, "RequestedProvisionedConcurrentExecutions", p->requested);
    lii_json_member_u64(w, "AvailableProvisionedConcurrentExecutions", is_pending ? 0 : p->available);
    lii_json_member_u64(w, "AllocatedProvisionedConcurrentExecutions", is_pending ? 0 : p->available);
    lii_json_member_string(w, "Status", status_name(is_pending ? LI_PROVISIONED_IN_PROGRESS : p->status), LI_Z);
    if (p->reason[0] && !is_pending)
        lii_json_member_string(w, "StatusReason", p->reason, LI_Z);
    lii_json_member_string(w, "LastModified", modified, LI_Z);
}

static void reply_info(lii_request *request, int32_t http, const li_provisioned_info *p)
{
    lii_json_writer w;

    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    write_members(request->engine, &w, p);
    lii_json_close(&w, '}');
    lii_reply(request, http);
}

/* These operations need a qualifier. 0, or -1. */
static int check_qualifier(lii_request *request)
{
    if (lii_request_qualifier(request)[0])
        return 0;
    lii_reply_validation(request, "qualifier", NULL, "Member must not be null");
    return -1;
}

static void put_provisioned(lii_request *request)
{
    li_slice name = request->parts[0], q = request->qualifier;
    li_error err = LI_ERROR_INIT;
    li_provisioned_info info = { .size = sizeof info };
    li_status status;
    int64_t n;

    if (check_qualifier(request) != 0 || lii_body_one_number(request, "ProvisionedConcurrentExecutions", 1, 1000000, &n) != 0)
        return;
    status = li_provisioned_put(request->engine, name.ptr, name.len, q.ptr, q.len, (uint64_t)n, &info, &err);
    if (status != LI_OK) {
        lii_reply_qualified(request, 0, status, &err);
        return;
    }
    info.available = info.allocated = 0;     /* as the service answers, whatever is there by now */
    info.status = LI_PROVISIONED_IN_PROGRESS;
    info.reason[0] = '\0';
    reply_info(request, 202, &info);
}

typedef struct listing {
    lii_request *request;
    lii_page page;
    char arn[192];
} listing;

/* One version or alias: listed if it is what concurrency was provisioned by. */
static void list_qualifier(listing *l, const char *qualifier)
{
    li_slice name = l->request->parts[0];
    li_provisioned_info info = { .size = sizeof info };
    char arn[340];

    if (li_provisioned_get(l->request->engine, name.ptr, name.len, qualifier, LI_Z, &info, NULL) != LI_OK ||
        strcmp(info.qualifier, qualifier) != 0 || !lii_page_takes(&l->page, qualifier))
        return;
    snprintf(arn, sizeof arn, "%s:%s", l->arn, qualifier);
    lii_json_open(&l->page.w, '{');
    lii_json_member_string(&l->page.w, "FunctionArn", arn, LI_Z);
    write_members(l->request->engine, &l->page.w, &info);
    lii_json_close(&l->page.w, '}');
}

static void list_version(void *user, const li_function_info *info)
{
    if (strcmp(info->full_version, "$LATEST") != 0)
        list_qualifier(user, info->full_version);
}

static void list_alias(void *user, const li_alias_info *info)
{
    list_qualifier(user, info->name);
}

static void list_all(lii_request *request)
{
    li_slice name = request->parts[0];
    li_error err = LI_ERROR_INIT;
    li_function_info info = { .size = sizeof info };
    li_status status;
    listing l;

    status = li_function_describe(request->engine, name.ptr, name.len, NULL, 0, &info, &err);
    if (status != LI_OK) {
        lii_reply_status(request, status, &err);
        return;
    }
    l.request = request;
    memcpy(l.arn, info.arn, sizeof l.arn);
    if (lii_page_begin(request, &l.page, "ProvisionedConcurrencyConfigs", "provisioned", 50) != 0)
        return;
    li_version_each(request->engine, info.name, LI_Z, 0, SIZE_MAX, list_version, &l, NULL);
    li_alias_each(request->engine, info.name, LI_Z, list_alias, &l, NULL);
    if (lii_page_end(request, &l.page) == 0)
        lii_reply(request, 200);
}

/* GET of one, or with ?List=ALL of all of the function. */
static void get_provisioned(lii_request *request)
{
    li_slice name = request->parts[0], q = request->qualifier;
    li_error err = LI_ERROR_INIT;
    li_provisioned_info info = { .size = sizeof info };
    char list[8] = "";
    li_status status;

    if (lii_request_query(request, "List", list, sizeof list) == 1 && strcmp(list, "ALL") == 0) {
        request->operation = "ListProvisionedConcurrencyConfigs";
        list_all(request);
        return;
    }
    if (check_qualifier(request) != 0)
        return;
    status = li_provisioned_get(request->engine, name.ptr, name.len, q.ptr, q.len, &info, &err);
    if (status == LI_OK)
        reply_info(request, 200, &info);
    else
        lii_reply_qualified(request, 0, status, &err);
}

static void delete_provisioned(lii_request *request)
{
    li_slice name = request->parts[0], q = request->qualifier;
    li_error err = LI_ERROR_INIT;
    li_status status;

    if (check_qualifier(request) != 0)
        return;
    status = li_provisioned_remove(request->engine, name.ptr, name.len, q.ptr, q.len, &err);
    lii_reply_qualified(request, 204, status, &err);
}

const lii_route lii_provisioned_routes[] = {
    { "PUT", "/2019-09-30/functions/{}/provisioned-concurrency", "PutProvisionedConcurrencyConfig",
      put_provisioned, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2019-09-30/functions/{}/provisioned-concurrency", "GetProvisionedConcurrencyConfig",
      get_provisioned, LII_DOCUMENT, LII_OPEN },
    { "DELETE", "/2019-09-30/functions/{}/provisioned-concurrency", "DeleteProvisionedConcurrencyConfig",
      delete_provisioned, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};
