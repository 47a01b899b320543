/* tags.h - tags of functions, which are among their annotations (INV-650). */
#ifndef LII_API_LAMBDA_TAGS_H
#define LII_API_LAMBDA_TAGS_H

#include "api/members.h"

extern const lii_member lii_tag_members[]; /* of a map: key and value */
/* Whether a function may have so many, and those that are given; NULL: none are. */
li_status lii_tags_check(const struct cJSON *tags, const struct cJSON *given, li_error *err);
/* The member Tags of annotations, which is added if it is missing. */
struct cJSON *lii_tags_in(struct cJSON *annotations);
/* Add tags to those of a function, under the lock of changes. */
li_status lii_tags_set(li_engine *engine, li_slice function, const struct cJSON *tags, li_error *err);
/* Write them as a member, if there are any. */
void lii_tags_write(li_engine *engine, const li_function_info *f, lii_json_writer *w);

/* Take those of the query's tagKeys away: how many keys there are, or -1. */
int lii_tags_remove(const lii_request *request, struct cJSON *tags);

#endif
