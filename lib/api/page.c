/* page.c - lists by pages. */
#include <stdio.h>

#include "api/page.h"

int lii_page_begin(lii_request *request, lii_page *page, const char *name, const char *list, long highest)
{
    return lii_page_of(request, page, name, list, lii_request_max_items(request, highest));
}

/* A marker is the name of its list, a slash, and the last item of the previous page. */
static int is_marker_of(const lii_page *page, const char *marker)
{
    size_t len = strlen(page->list);

    return strncmp(marker, page->list, len) == 0 && marker[len] == '/' && strlen(marker + len + 1) < sizeof page->after;
}

int lii_page_of(lii_request *request, lii_page *page, const char *name, const char *list, long max)
{
    size_t len = strlen(list);
    char marker[200] = "";

    memset(page, 0, sizeof *page);
    page->list = list;
    page->max = max;
    if (max < 0)
        return -1;
    if (lii_request_query(request, "Marker", marker, sizeof marker) < 0 || (marker[0] && !is_marker_of(page, marker))) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "The Marker is not valid for this list.");
        return -1;
    }
    page->is_behind = !marker[0];
    if (marker[0])
        memcpy(page->after, marker + len + 1, strlen(marker + len + 1) + 1);
    lii_reply_list(request, &page->w, name);
    return 0;
}

int lii_page_takes(lii_page *page, const char *key)
{
    if (!page->is_behind) {
        page->is_behind = strcmp(key, page->after) == 0;
        return 0;
    }
    if (page->n == page->max) {
        page->has_more = 1;
        return 0;
    }
    page->n++;
    snprintf(page->last, sizeof page->last, "%s", key);
    return 1;
}

int lii_page_end(lii_request *request, lii_page *page)
{
    char marker[200];

    if (!page->is_behind) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "The Marker is no longer valid. List again from the first page.");
        return -1;
    }
    lii_json_close(&page->w, ']');
    if (page->has_more) {
        snprintf(marker, sizeof marker, "%s/%s", page->list, page->last);
        lii_json_member_string(&page->w, "NextMarker", marker, LI_Z);
    }
    lii_json_close(&page->w, '}');
    return 0;
}
