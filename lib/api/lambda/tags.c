/* tags.c - checks tags, and stores those of functions among their annotations (INV-650). */
#include <cjson/cJSON.h>
#include <string.h>
#include <strings.h>

#include "api/lambda/annotations.h"
#include "api/lambda/tags.h"
#include "base/error.h"
#include "json/document.h"

enum { TAGS_MAX = 50 };

static const char tag_pattern[] = "([\\p{L}\\p{Z}\\p{N}_.:/=+\\-@]*)";
const lii_member lii_tag_members[] = { { "", LII_TEXT_MEMBER, 0, 1, 128, tag_pattern, NULL },
                                       { "", LII_TEXT_MEMBER, 0, 0, 256, tag_pattern, NULL } };

/* ---- annotations */

cJSON *lii_annotations_get(li_engine *engine, li_slice function, li_error *err)
{
    cJSON *annotations = NULL;
    li_status status =
        li_function_get_annotations(engine, function.ptr, function.len, lii_doc_receive, &annotations, err);

    if (status == LI_OK && !annotations)
        lii_no_memory(err, "annotations");
    return annotations;
}

li_status lii_annotations_set(li_engine *engine, li_slice function, cJSON *annotations, li_error *err)
{
    char *text = cJSON_PrintUnformatted(annotations);
    li_status status;

    if (text)
        status = li_function_annotate(engine, function.ptr, function.len, lii_slice(text, LI_Z), err);
    else
        status = lii_no_memory(err, "annotations");
    cJSON_Delete(annotations);
    cJSON_free(text);
    return status;
}

/* ---- tags among them */

cJSON *lii_tags_in(cJSON *annotations)
{
    return lii_doc_ensure_object(annotations, "Tags");
}

li_status lii_tags_check(const cJSON *tags, const cJSON *given, li_error *err)
{
    const cJSON *one;

    cJSON_ArrayForEach(one, given) {
        if (strncasecmp(one->string, "aws:", 4) == 0)
            return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "tags", LI_Z,
                            "aws: prefixed tag key names are not allowed for external use.");
    }
    if (cJSON_GetArraySize(tags) <= TAGS_MAX)
        return LI_OK;
    return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "tags", LI_Z, "Number of tags exceeds resource tag limit.");
}

li_status lii_tags_set(li_engine *engine, li_slice function, const cJSON *given, li_error *err)
{
    cJSON *annotations = lii_annotations_get(engine, function, err);
    cJSON *tags = lii_tags_in(annotations);
    const cJSON *one;

    if (!annotations)
        return err->status;
    cJSON_ArrayForEach(one, given) {
        cJSON_DeleteItemFromObjectCaseSensitive(tags, one->string);
        if (cJSON_IsString(one))
            lii_doc_add_string(tags, one->string, one->valuestring);
    }
    if (lii_tags_check(tags, given, err) == LI_OK)
        return lii_annotations_set(engine, function, annotations, err);
    cJSON_Delete(annotations);
    return LI_E_INVALID;
}

void lii_tags_write(li_engine *engine, const li_function_info *f, lii_json_writer *w)
{
    li_error err = LI_ERROR_INIT;
    cJSON *annotations = lii_annotations_get(engine, lii_slice(f->name, LI_Z), &err);
    cJSON *tags = cJSON_GetObjectItemCaseSensitive(annotations, "Tags");

    if (err.status == LI_E_NOMEM)
        w->out->status = LI_E_NOMEM;
    if (tags && tags->child)
        lii_doc_write(w, "Tags", tags);
    cJSON_Delete(annotations);
}

/* Take the tags of "tagKeys=a&tagKeys=b" away: how many keys there are, or -1. */
int lii_tags_remove(const lii_request *request, cJSON *tags)
{
    li_slice rest = request->query;
    char key[600];
    int n = 0;

    while (rest.len > 0) {
        const char *end = memchr(rest.ptr, '&', rest.len);
        size_t len = end ? (size_t)(end - rest.ptr) : rest.len;

        if (len > 8 && memcmp(rest.ptr, "tagKeys=", 8) == 0) {
            if (lii_percent_decode(lii_slice(rest.ptr + 8, len - 8), 1, key, sizeof key) < 0)
                return -1;
            cJSON_DeleteItemFromObjectCaseSensitive(tags, key);
            n++;
        }
        if (end)
            len++;
        rest = lii_slice(rest.ptr + len, rest.len - len);
    }
    return n;
}
