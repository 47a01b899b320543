/* fault.c - the fault plan of the engine: put, looked at, ended. */
#include <lambdainvoke/testing.h>

#include "api/request.h"

static void add_fault(void *user, const li_fault_report *report)
{
    lii_json_writer *w = user;

    lii_json_open(w, '{');
    lii_json_member_string(w, "Do", report->what, LI_Z);
    lii_json_member_string(w, "Subject", report->subject, LI_Z);
    lii_json_member_u64(w, "Seen", report->seen);
    lii_json_member_u64(w, "Fired", report->fired);
    lii_json_key(w, "Left");
    if (report->left == UINT64_MAX)
        lii_json_null(w);        /* without end */
    else
        lii_json_u64(w, report->left);
    lii_json_close(w, '}');
}

static void get_faults(lii_request *request)
{
    lii_json_writer w;

    lii_reply_list(request, &w, "Faults");
    li_faults_report(request->engine, add_fault, &w);
    lii_reply_list_end(request, &w);
}

static void put_faults(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_status status = li_faults_apply(request->engine, request->given.body.ptr ? request->given.body.ptr : "",
                                       request->given.body.len, &err);

    if (status == LI_OK)
        get_faults(request);
    else if (status == LI_E_NOMEM)
        lii_reply_status(request, status, &err);
    else
        lii_reply_error(request, status == LI_E_NOTSUP ? 409 : 400,
                        status == LI_E_NOTSUP ? "ResourceConflictException" : "InvalidParameterValueException", "User",
                        "%s (byte %llu)", err.text, (unsigned long long)err.offset);
}

static void delete_faults(lii_request *request)
{
    li_faults_clear(request->engine);
    lii_reply_empty(request, 204);
}

const lii_route lii_fault_routes[] = {
    { "GET", "/_lambdainvoke/faults", "faults", get_faults, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/faults", "faults", put_faults, LII_DOCUMENT, LII_ADMIN },
    { "DELETE", "/_lambdainvoke/faults", "faults", delete_faults, LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};
