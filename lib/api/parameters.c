/* parameters.c - reads the parameters of a path or query that many operations share, and responds with an error if one is wrong. */
#include <stdlib.h>

#include "api/request.h"

enum { PAGE = 50 };

int lii_request_function(lii_request *request, li_function_info *info)
{
    li_error err = LI_ERROR_INIT;
    li_status status;

    memset(info, 0, sizeof *info);
    info->size = sizeof *info;
    status = li_function_describe(request->engine, request->parts[0].ptr, request->parts[0].len,
                                  request->qualifier.ptr, request->qualifier.len, info, &err);
    if (status == LI_OK)
        return 0;
    lii_reply_status(request, status, &err);
    return -1;
}

long lii_request_max_items(lii_request *request, long highest)
{
    return lii_request_page(request, highest, PAGE);
}

long lii_request_page(lii_request *request, long highest, long page)
{
    char text[32];
    long value;
    int found = lii_request_query(request, "MaxItems", text, sizeof text);

    if (found == 0)
        return page;
    value = found == 1 ? strtol(text, NULL, 10) : 0;
    if (value < 1 || value > highest) {
        lii_reply_range(request, "maxItems", found == 1 ? text : "", value, 1, highest);
        return -1;
    }
    return value < page ? value : page;
}

int lii_request_event_id(lii_request *request, li_id *id)
{
    if (li_id_parse(request->parts[0].ptr, request->parts[0].len, id) == LI_OK)
        return 0;
    lii_reply_error(request, 400, "InvalidParameterValueException", "User", "The request ID must be a UUID.");
    return -1;
}
