/* consistency.c - makes the servers of a cluster respond as a single server would. api.c and aws/service.c run each
 * operation through it.
 *
 * An operation that changes the configuration holds the cluster's lock. So do the reads of the Lambda API, because one
 * of its changes can be several writes, such as a new function and its tags. Other reads refresh the settings first.
 * Invocations and messages do not ask the database for settings, unless their target is unknown here: another server
 * may have just created it. */
#include "api/request.h"
#include "base/slice.h"

static int use_of(const lii_route *route)
{
    static const char admin_settings[] = "triggers notification limits queues functions pause resume destinations";
    li_slice path = lii_piece(route->path, strlen(route->path));
    li_slice operation = lii_piece(route->operation, strlen(route->operation));
    int is_settings;

    if (lii_starts_with(path, LII_S("/_")))
        is_settings = lii_word_place(admin_settings, ' ', operation) >= 0;
    else
        is_settings = lii_starts_with(path, LII_S("/20")) && !lii_starts_with(operation, LII_S("Invoke")) &&
                      !strstr(route->operation, "Durable");
    if (!is_settings)
        return strstr(route->path, "/functions/{}") ? LII_USES_FUNCTION : LII_USES_NOTHING;
    if (strcmp(route->method, "GET") == 0 && lii_starts_with(path, LII_S("/_")))
        return LII_READS_SETTINGS;
    return LII_LOCKS_SETTINGS;
}

int lii_request_refresh(lii_request *request)
{
    if (request->is_refreshed || !li_settings_is_shared(request->engine))
        return 0;
    request->is_refreshed = 1;
    return li_settings_refresh(request->engine, NULL) == LI_OK;
}

static int lacks_function(const lii_request *request)
{
    li_function_info info = { .size = sizeof info };
    li_slice name = request->parts[0];
    li_slice qualifier = request->qualifier;

    return li_function_describe(request->engine, name.ptr, name.len, qualifier.ptr, qualifier.len, &info, NULL) ==
           LI_E_NOT_FOUND;
}

li_status lii_request_enter(lii_request *request, int use, li_error *err)
{
    if (use == LII_USES_FUNCTION && lacks_function(request))
        lii_request_refresh(request);
    if (use != LII_READS_SETTINGS && use != LII_LOCKS_SETTINGS)
        return LI_OK;
    request->is_refreshed = 1;
    if (use == LII_LOCKS_SETTINGS)
        return li_settings_lock(request->engine, err);
    return li_settings_refresh(request->engine, err);
}

void lii_request_leave(li_engine *engine, int use)
{
    if (use == LII_LOCKS_SETTINGS)
        li_settings_unlock(engine);
}

void lii_route_run(lii_request *request, const lii_route *route)
{
    li_engine *engine = request->engine;
    li_error err = LI_ERROR_INIT;
    int use = LII_USES_NOTHING;

    if (li_settings_is_shared(engine))
        use = use_of(route);
    if (lii_request_enter(request, use, &err) != LI_OK) {
        lii_reply_error(request, 503, "ServiceException", "Service", LII_NO_SETTINGS, err.text);
        return;
    }
    route->run(request);
    lii_request_leave(engine, use);
}
