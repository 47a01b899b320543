/* failed_event.c - the admin routes that list the failed events in the store, and the deleted functions that still have
 * events. The web console calls them, and event.c has the route that redrives such an event. */
#include <lambdainvoke/jobs.h>

#include "api/request.h"

enum { FAILED_PER_PAGE = 100 };

static void write_failed_event(void *w, const li_job *job)
{
    char id[LI_ID_TEXT_SIZE];

    li_id_format(&job->id, id);
    lii_json_open(w, '{');
    lii_json_member_string(w, "RequestId", id, LI_Z);
    if (job->qualifier[0])
        lii_json_member_string(w, "Qualifier", job->qualifier, LI_Z);
    lii_json_member_u64(w, "FailedMs", job->failed_ms);
    lii_json_member_u64(w, "Starts", job->attempts);
    lii_json_member_u64(w, "PayloadBytes", job->payload_len);
    lii_json_member_string(w, "ErrorType", job->error_type, LI_Z);
    lii_json_member_string(w, "ErrorMessage", job->error_message, LI_Z);
    lii_json_close(w, '}');
}

static void note_event(void *is_found, const li_job *job)
{
    (void)job;
    *(int *)is_found = 1;
}

/* The engine also returns a cursor after a last page that is full. */
static int has_next_page(li_engine *engine, const char *function, const char marker[LI_JOBS_CURSOR_SIZE])
{
    char cursor[LI_JOBS_CURSOR_SIZE];
    int is_found = 0;

    if (!marker[0])
        return 0;
    memcpy(cursor, marker, sizeof cursor);
    return li_jobs_list(engine, function, LI_JOB_FAILED, cursor, 1, note_event, &is_found, NULL) != LI_OK || is_found;
}

static void list_failed_events(lii_request *request)
{
    const char *function = request->parts[0].ptr;
    char marker[LI_JOBS_CURSOR_SIZE] = "";
    li_error err = LI_ERROR_INIT;
    lii_json_writer w;
    li_status status;

    if (lii_request_query(request, "marker", marker, sizeof marker) < 0) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "The parameter marker must be the NextMarker of the previous page");
        return;
    }
    lii_reply_list(request, &w, "Events");
    status =
        li_jobs_list(request->engine, function, LI_JOB_FAILED, marker, FAILED_PER_PAGE, write_failed_event, &w, &err);
    lii_json_close(&w, ']');
    if (status == LI_OK && has_next_page(request->engine, function, marker))
        lii_json_member_string(&w, "NextMarker", marker, LI_Z);
    lii_json_close(&w, '}');
    lii_reply_result(request, 200, status, &err);
}

typedef struct deleted_listing {
    lii_json_writer w;
    li_engine *engine;
} deleted_listing;

static void write_if_deleted(void *user, const li_job_counts *counts)
{
    li_function_info info = { .size = sizeof info };
    deleted_listing *l = user;

    if (li_function_describe(l->engine, counts->function, LI_Z, NULL, 0, &info, NULL) != LI_E_NOT_FOUND)
        return;
    lii_json_open(&l->w, '{');
    lii_json_member_string(&l->w, "FunctionName", counts->function, LI_Z);
    lii_json_member_u64(&l->w, "Waiting", counts->due + counts->scheduled + counts->retrying);
    lii_json_member_u64(&l->w, "Failed", counts->failed);
    lii_json_close(&l->w, '}');
}

static void list_deleted_functions(lii_request *request)
{
    deleted_listing l = { .engine = request->engine };
    li_error err = LI_ERROR_INIT;
    li_status status;

    lii_reply_list(request, &l.w, "Functions");
    status = li_jobs_count(request->engine, NULL, write_if_deleted, &l, &err);
    lii_json_close(&l.w, ']');
    lii_json_close(&l.w, '}');
    lii_reply_result(request, 200, status, &err);
}

const lii_route lii_failed_event_routes[] = {
    { "GET", "/_lambdainvoke/functions/{}/failed", "failed", list_failed_events, LII_DOCUMENT, LII_ADMIN },
    { "GET", "/_lambdainvoke/deleted-functions", "deleted-functions", list_deleted_functions, LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};
