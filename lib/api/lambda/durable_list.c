/* durable_list.c - ListDurableExecutionsByFunction (DUR-91). */
#include <stdio.h>
#include <stdlib.h>

#include "api/lambda/durable.h"
#include "api/page.h"
#include "base/time.h"

typedef struct list {
    lii_page page;
    char version[24], name[72], statuses[100];
    int64_t started_after_ms, started_before_ms;
} list;

static int is_wanted(const list *l, const li_durable_info *info)
{
    if (l->version[0] && !lii_slice_is(info->version, l->version))
        return 0;
    if (l->name[0] && !lii_slice_is(info->name, l->name))
        return 0;
    if (l->statuses[0] && !strstr(l->statuses, li_durable_status_name(info->status)))
        return 0;
    return (int64_t)info->start_ms > l->started_after_ms && (int64_t)info->start_ms < l->started_before_ms;
}

static void list_one(void *user, const li_durable_info *info)
{
    list *l = user;

    /* what the page before ended with need not be wanted any more */
    if ((l->page.is_behind && !is_wanted(l, info)) || !lii_page_takes(&l->page, strrchr(info->arn.ptr, '/') + 1))
        return;
    lii_json_open(&l->page.w, '{');
    lii_write_execution_names(&l->page.w, info);
    lii_json_close(&l->page.w, '}');
}

void lii_query_all(const lii_request *request, const char *name, char out[100])
{
    const char *at = request->query.ptr;
    const char *end = at + request->query.len;
    size_t len = 0;
    size_t n = strlen(name);

    out[0] = '\0';
    while (at && at < end) {
        if ((size_t)(end - at) > n && memcmp(at, name, n) == 0 && at[n] == '=' && len < 100)
            len += (size_t)snprintf(out + len, 100 - len, "%.*s ", (int)strcspn(at + n + 1, "& "), at + n + 1);
        at = memchr(at, '&', (size_t)(end - at));
        if (at)
            at++;
    }
}

/* Reads seconds since 1970, or a timestamp, which it may change. Returns 0 or -1. */
static int parse_time_parameter(char *text, int64_t *ms)
{
    enum { SECONDS_MOST = 1000000000 };
    char *blank = strrchr(text, ' ');
    char *end;
    double seconds = strtod(text, &end);
    int is_number = end > text && *end == '\0';

    if (is_number && seconds > -100.0 * SECONDS_MOST && seconds < 1000.0 * SECONDS_MOST) {
        *ms = (int64_t)(seconds * 1000);
        return 0;
    }
    if (blank)
        *blank = '+'; /* the client did not escape the sign of the offset */
    return lii_time_read(text, ms);
}

/* A time of the query: seconds, or a date as the SDKs write it; standard without one. 0, or -1 when it is answered. */
static int read_time(lii_request *request, const char *name, int64_t standard, int64_t *ms)
{
    char text[64];
    int found = lii_request_query(request, name, text, sizeof text);

    *ms = standard;
    if (found == 0)
        return 0;
    if (found == 1 && parse_time_parameter(text, ms) == 0)
        return 0;
    lii_reply_error(request, 400, "ValidationException", NULL,
                    "%s must be seconds since 1970, or a timestamp such as 2026-12-24T12:00:00Z", name);
    return -1;
}

/* Each of them is a status: with a mistyped one the list would be empty, as if there were no such executions. */
static int check_statuses(lii_request *request, const char *statuses)
{
    static const char known[] = " RUNNING SUCCEEDED FAILED TIMED_OUT STOPPED DELETING PAUSING PAUSED ";
    char one[100 + 3]; /* with a blank on each side */
    size_t len;

    for (; *statuses; statuses += len + 1) {
        len = strcspn(statuses, " ");
        snprintf(one, sizeof one, " %.*s ", (int)len, statuses);
        if (len == 0 || !strstr(known, one)) {
            one[len + 1] = '\0';
            lii_reply_validation(
                request, "statuses", one + 1,
                "Member must satisfy enum value set: [RUNNING, SUCCEEDED, FAILED, TIMED_OUT, STOPPED, DELETING, PAUSING, PAUSED]");
            return -1;
        }
        if (!statuses[len])
            break;
    }
    return 0;
}

static void list_executions(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_function_info info;
    li_status status;
    int is_reverse;
    list l;

    memset(&l, 0, sizeof l);
    if (lii_query_bool(request, "ReverseOrder", 0, &is_reverse) != 0 || lii_request_function(request, &info) != 0 ||
        lii_page_of(request, &l.page, "DurableExecutions", "executions", lii_durable_max(request)) != 0)
        return;
    if (lii_request_qualifier(request)[0])
        snprintf(l.version, sizeof l.version, "%s", info.full_version);
    lii_request_query(request, "DurableExecutionName", l.name, sizeof l.name);
    lii_query_all(request, "Statuses", l.statuses);
    if (read_time(request, "StartedAfter", INT64_MIN, &l.started_after_ms) != 0 ||
        read_time(request, "StartedBefore", INT64_MAX, &l.started_before_ms) != 0 ||
        check_statuses(request, l.statuses) != 0)
        return;
    status = li_durable_each(request->engine, info.name, LI_Z, is_reverse, list_one, &l, &err);
    if (status != LI_OK)
        lii_durable_refuse(request, status, &err);
    else if (lii_page_end(request, &l.page) == 0)
        lii_reply(request, 200);
}

const lii_route lii_durable_list_routes[] = { { "GET", "/2025-12-01/functions/{}/durable-executions",
                                                "ListDurableExecutionsByFunction", list_executions, LII_DOCUMENT,
                                                LII_OPEN },
                                              LII_ROUTES_END };
