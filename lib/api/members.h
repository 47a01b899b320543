/* members.h - what the members of a request may be, as a table; everything that is wrong comes in one answer (INV-122,
 * INV-606).
 *
 * A table ends with a row without a name. Members that it does not have are let through: clients may be newer than we
 * are. */
#ifndef LII_API_MEMBERS_H
#define LII_API_MEMBERS_H

#include "api/request.h"

enum {
    LII_TEXT_MEMBER = 1, /* low..high characters; 0, 0: any length */
    LII_WORD_MEMBER,     /* one of `of`: "JSON, Text" */
    LII_WHOLE_MEMBER,    /* low..high */
    LII_BOOL_MEMBER,
    LII_OBJECT_MEMBER, /* its members are `inner` */
    LII_LIST_MEMBER,   /* low..high items, each as the one row of `inner` */
    LII_MAP_MEMBER,    /* of texts: keys as the first row of `inner`, values as the second */
    LII_NUMBER_MEMBER  /* low..high, with a fraction or without */
};

typedef struct lii_member {
    const char *name; /* "Timeout"; in messages "timeout" */
    int32_t type;     /* LII_*_MEMBER */
    int32_t is_required;
    int64_t low, high;
    /* the words; of a text the regular expression that all of it fits, as the service writes it; NULL: any */
    const char *of;
    const struct lii_member *inner;
} lii_member;
#define LII_MEMBERS_END { NULL, 0, 0, 0, 0, NULL, NULL }

/* Check the members of an object, by one table or two (more may be NULL). 0; or -1: answered. */
int lii_members_check(lii_request *request, const struct cJSON *object, const lii_member *members,
                      const lii_member *more);
/* Whether the whole text matches a regular expression of AWS's service model (patterns.c). */
int lii_pattern_fits(li_api *api, const char *pattern, const char *text); /* pattern: static */
void lii_patterns_free(li_api *api);

#endif
