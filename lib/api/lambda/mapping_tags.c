/* mapping_tags.c - tags of event source mappings (ESM-14). */
#include <cjson/cJSON.h>

#include <lambdainvoke/sources.h>

#include "api/lambda/mapping.h"
#include "api/lambda/tags.h"
#include "json/document.h"

static void parse(void *user, const char *text, size_t len)
{
    cJSON **tags = user;

    if (lii_doc_parse(text, len, tags) == LI_E_JSON) /* the mapping has never had tags */
        *tags = cJSON_CreateObject();
}

/* NULL: no memory. */
static cJSON *tags_of(li_engine *engine, const char *uuid)
{
    cJSON *tags = NULL;

    if (li_mapping_get_annotations(engine, uuid, LI_Z, parse, &tags) == LI_E_NOT_FOUND)
        return cJSON_CreateObject();
    return tags;
}

static li_status keep(li_engine *engine, const char *uuid, const cJSON *tags, const cJSON *given, li_error *err)
{
    char *text = cJSON_PrintUnformatted(tags);
    li_status status = text ? lii_tags_check(tags, given, err) : LI_E_NOMEM;

    if (status == LI_OK)
        status = li_mapping_annotate(engine, uuid, LI_Z, li_z(text), err);
    cJSON_free(text);
    return status;
}

int lii_mapping_tags_check(lii_request *request, const cJSON *body)
{
    static const lii_member members[] = { { "Tags", LII_MAP_MEMBER, 0, 0, 0, NULL, lii_tag_members }, LII_MEMBERS_END };
    const cJSON *tags = cJSON_GetObjectItemCaseSensitive(body, "Tags");
    li_error err = LI_ERROR_INIT;
    li_status status = LI_OK;

    if (!tags || cJSON_IsNull(tags))
        return 0;
    if (lii_members_check(request, body, members, NULL) != 0)
        return -1;
    status = lii_tags_check(tags, tags, &err);
    if (status != LI_OK)
        lii_reply_status(request, status, &err);
    return status == LI_OK ? 0 : -1;
}

li_status lii_mapping_tag(li_engine *engine, const char *uuid, const cJSON *given, li_error *err)
{
    cJSON *tags = tags_of(engine, uuid);
    const cJSON *one;
    li_status status;

    cJSON_ArrayForEach(one, given) {
        lii_doc_set(tags, one->string, cJSON_Duplicate(one, 1));
    }
    status = keep(engine, uuid, tags, given, err);
    cJSON_Delete(tags);
    return status;
}

li_status lii_mapping_replace_tags(li_engine *engine, const char *uuid, const cJSON *tags, li_error *err)
{
    cJSON *before;
    int had_tags;

    if (cJSON_IsObject(tags))
        return keep(engine, uuid, tags, tags, err);
    before = tags_of(engine, uuid);
    if (!before)
        return LI_E_NOMEM;
    had_tags = before->child != NULL;
    cJSON_Delete(before);
    if (!had_tags)
        return LI_OK;
    return li_mapping_annotate(engine, uuid, LI_Z, li_z("{}"), err);
}

const char *lii_mapping_of_arn(lii_request *request, int *is_answered)
{
    static const char mark[] = ":event-source-mapping:";
    const char *arn = request->parts[0].ptr;
    const char *uuid = strstr(arn, mark);
    li_mapping_info info = { .size = sizeof info };

    *is_answered = 0;
    if (!uuid)
        return NULL;
    uuid += sizeof mark - 1;
    if (li_mapping_describe(request->engine, uuid, LI_Z, &info) == LI_OK)
        return uuid;
    *is_answered = 1;
    lii_reply_error(request, 404, "ResourceNotFoundException", "User", "Event source mapping not found: %s", arn);
    return NULL;
}

void lii_mapping_tags_list(lii_request *request, const char *uuid)
{
    cJSON *tags = tags_of(request->engine, uuid);
    lii_json_writer w;

    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    lii_doc_write(&w, "Tags", tags);
    lii_json_close(&w, '}');
    cJSON_Delete(tags);
    lii_reply(request, 200);
}

void lii_mapping_untag(lii_request *request, const char *uuid)
{
    li_error err = LI_ERROR_INIT;
    cJSON *tags = tags_of(request->engine, uuid);

    if (lii_tags_remove(request, tags) > 0) {
        li_status status = keep(request->engine, uuid, tags, NULL, &err);

        if (status == LI_OK)
            lii_reply_empty(request, 204);
        else
            lii_reply_status(request, status, &err);
    } else {
        lii_reply_validation(request, "tagKeys", NULL, "Member must not be null");
    }
    cJSON_Delete(tags);
}
