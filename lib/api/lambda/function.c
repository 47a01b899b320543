/* function.c - functions: listed, looked at, deleted. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/lambda/function.h"
#include "api/lambda/tags.h"
#include "api/url/url.h"
#include "base/format/names.h"

static void get_function(lii_request *request)
{
    li_function_info info;
    lii_json_writer w;

    if (lii_request_function(request, &info) != 0)
        return;
    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    lii_json_key(&w, "Configuration");
    lii_configuration_write(request->engine, &w, &info, lii_request_qualifier(request), LII_READ);
    lii_json_key(&w, "Code");
    lii_json_open(&w, '{');
    lii_code_location(request, &info, &w);
    lii_json_close(&w, '}');
    lii_tags_write(request->engine, &info, &w);
    if (info.reserved_concurrency >= 0) {
        lii_json_key(&w, "Concurrency");
        lii_json_open(&w, '{');
        lii_json_member_u64(&w, "ReservedConcurrentExecutions", (uint64_t)info.reserved_concurrency);
        lii_json_close(&w, '}');
    }
    lii_json_close(&w, '}');
    lii_reply(request, 200);
}

/* ---- ListFunctions: a page goes on behind the function, or the version, that the one before ended with */

typedef struct listing {
    li_engine *engine;
    lii_json_writer w;
    size_t n, max;
    int with_versions, has_more;
    char name[72], version[24];      /* of the last one */
} listing;

static void list_one(void *user, const li_function_info *info)
{
    listing *l = user;

    if (l->n == l->max) {
        l->has_more = 1;
        return;
    }
    l->n++;
    memcpy(l->name, info->name, sizeof l->name);
    memcpy(l->version, info->full_version, sizeof l->version);
    lii_configuration_write(l->engine, &l->w, info, l->with_versions ? info->full_version : "", LII_LISTED);
}

static void list_versions_of(listing *l, const char *name, uint64_t after)
{
    if (!l->has_more)
        li_version_each(l->engine, name, LI_Z, after, l->max - l->n + 1, list_one, l, NULL);
}

static void list_with_versions(void *user, const li_function_info *info)
{
    list_versions_of(user, info->name, 0);
}

/* functions/NAME or functions/NAME/VERSION, into the last one. 0, or -1: answered. */
static int read_marker(lii_request *request, listing *l)
{
    char marker[128] = "", *slash;

    if (lii_request_query(request, "Marker", marker, sizeof marker) < 0 || (marker[0] && strncmp(marker, "functions/", 10) != 0)) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User", "The Marker is not valid for this list.");
        return -1;
    }
    slash = marker[0] ? strchr(marker + 10, '/') : NULL;
    if (slash) {
        snprintf(l->version, sizeof l->version, "%.23s", slash + 1);
        *slash = '\0';
    }
    if (marker[0])
        snprintf(l->name, sizeof l->name, "%.71s", marker + 10);
    return 0;
}

static void write_functions(listing *l)
{
    char after[sizeof l->name];

    memcpy(after, l->name, sizeof after);
    if (!l->with_versions) {
        li_function_each(l->engine, after, LI_Z, l->max + 1, list_one, l);
        return;
    }
    if (l->version[0] && strcmp(l->version, "$LATEST.PUBLISHED") != 0)      /* that one is a function's last */
        list_versions_of(l, after, l->version[0] == '$' ? LI_AFTER_LATEST : strtoull(l->version, NULL, 10));
    li_function_each(l->engine, after, LI_Z, SIZE_MAX, list_with_versions, l);
}

static void list_functions(lii_request *request)
{
    char marker[128], version[16] = "";
    long max = lii_request_max_items(request, 10000);
    listing l;
    int found;

    if (max < 0)
        return;
    found = lii_request_query(request, "FunctionVersion", version, sizeof version);
    if (found != 0 && (found < 0 || strcmp(version, "ALL") != 0)) {
        lii_reply_validation(request, "functionVersion", version, "Member must satisfy enum value set: [ALL]");
        return;
    }
    memset(&l, 0, sizeof l);
    if (read_marker(request, &l) != 0)
        return;
    l.engine = request->engine;
    l.max = (size_t)max;
    l.with_versions = found;
    lii_reply_list(request, &l.w, "Functions");
    write_functions(&l);
    lii_json_close(&l.w, ']');
    if (l.has_more) {
        snprintf(marker, sizeof marker, "functions/%s%s%s", l.name, found ? "/" : "", found ? l.version : "");
        lii_json_member_string(&l.w, "NextMarker", marker, LI_Z);
    }
    lii_json_close(&l.w, '}');
    lii_reply(request, 200);
}

/* The name without the qualifier that it ends in. */
static void drop_qualifier(lii_request *request)
{
    const char *q;

    request->qualifier = lii_slice(NULL, 0);
    q = lii_request_qualifier(request);
    if (*q == '\0')
        return;
    request->parts[0].len = (size_t)(q - 1 - request->parts[0].ptr);
    request->path.data[q - 1 - request->path.data] = '\0';
}

/* A version alone; the function itself goes without a qualifier (INV-620). */
static void delete_version(lii_request *request, const char *version)
{
    li_error err = LI_ERROR_INIT;
    li_function_info info = { .size = sizeof info };
    li_status status;

    status = li_function_describe(request->engine, request->parts[0].ptr, request->parts[0].len, version, LI_Z, &info, &err);
    if (status == LI_E_NOT_FOUND) {      /* a version that is not there is gone already */
        drop_qualifier(request);
        status = li_function_describe(request->engine, request->parts[0].ptr, request->parts[0].len, NULL, 0, &info, &err);
    }
    if (status == LI_OK)
        status = li_version_remove(request->engine, info.name, LI_Z, version, LI_Z, &err);
    lii_reply_result(request, 204, status, &err);
}

static void delete_all(lii_request *request)
{
    li_slice name = request->parts[0], own = lii_name_in(name.ptr);
    li_error err = LI_ERROR_INIT;
    li_status status;
    char text[72];

    snprintf(text, sizeof text, "%.*s", LII_TEXT_OF(own));
    pthread_mutex_lock(&request->api->changing);
    status = li_function_remove(request->engine, name.ptr, name.len, &err);
    if (status == LI_OK)
        lii_url_index_forget(request->api, text, NULL);
    lii_code_released(request->api);
    pthread_mutex_unlock(&request->api->changing);
    lii_reply_result(request, 204, status, &err);
}

static void delete_function(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_function_info info;
    char qualifier[1100];
    lii_name name;

    snprintf(qualifier, sizeof qualifier, "%s", lii_request_qualifier(request));
    if (lii_name_parse(request->parts[0].ptr, request->parts[0].len, request->qualifier, &name, &err) != LI_OK) {
        lii_reply_status(request, err.status, &err);
    } else if (!qualifier[0]) {
        delete_all(request);
    } else if (strcmp(qualifier, "$LATEST") == 0) {
        lii_reply_invalid(request, "$LATEST version cannot be deleted without deleting the function.");
    } else if (lii_qualifier_is_version(name.qualifier) || strcmp(qualifier, "$LATEST.PUBLISHED") == 0) {
        delete_version(request, qualifier);
    } else if (!strchr(qualifier, '$')) {
        lii_reply_invalid(request, "Deletion of aliases is not currently supported.");
    } else {                     /* neither a version nor an alias can have this name */
        drop_qualifier(request);
        if (lii_request_function(request, &info) == 0)
            lii_reply_empty(request, 204);
    }
}

const lii_route lii_function_routes[] = {
    { "GET", "/2015-03-31/functions", "ListFunctions", list_functions, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2015-03-31/functions/{}", "GetFunction", get_function, LII_DOCUMENT, LII_OPEN },
    { "DELETE", "/2015-03-31/functions/{}", "DeleteFunction", delete_function, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};
