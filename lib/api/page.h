/* page.h - lists by pages: {"NAME":[ …items… ],"NextMarker":"…"} (INV-608). */
#ifndef LII_API_PAGE_H
#define LII_API_PAGE_H

#include "api/request.h"

/* A page of a list whose items come in an order that stays, each with a key of its own. */
typedef struct lii_page {
    lii_json_writer w;
    long max, n;
    int is_behind; /* the item that the page before ended with was passed */
    int has_more;
    const char *list;           /* the marker of one list is none of another */
    char after[170], last[170]; /* keys */
} lii_page;

/* Begin the page that a request asks for; highest: of MaxItems. 0, or -1: answered. */
int lii_page_begin(lii_request *request, lii_page *page, const char *name, const char *list, long highest);
/* The same with another rule for MaxItems; below 0: it is answered. */
int lii_page_of(lii_request *request, lii_page *page, const char *name, const char *list, long max);
/* Whether the next item is on the page: then it is to be written. */
int lii_page_takes(lii_page *page, const char *key);
/* End the document. 0; or -1, answered: what the page before ended with has gone, and nobody knows what came behind
 * it. */
int lii_page_end(lii_request *request, lii_page *page);

#endif
