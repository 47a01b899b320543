/* tags.c - li_mapping_annotate and li_mapping_get_annotations, in which the Lambda API keeps the tags of a mapping. The
 * annotations are stored among the mapping's checkpoints, so that they are removed with it. */
#include "mapping/mapping.h"

#include <stdio.h>

enum { TAGS_MOST = 65536, KEY_SIZE = 64 };

static li_status key_of(li_engine *engine, const char *uuid, size_t uuid_len, char key[KEY_SIZE], li_error *err)
{
    li_mapping_info info = { .size = sizeof info };

    if (li_mapping_describe(engine, uuid, uuid_len, &info) != LI_OK)
        return lii_fail(err, LI_E_NOT_FOUND, LI_DETAIL_MAPPING_NOT_FOUND, uuid, uuid_len,
                        "The resource you requested does not exist.");
    snprintf(key, KEY_SIZE, "%s/\ttags", info.uuid); /* no partition ID begins with a tab */
    return LI_OK;
}

li_status li_mapping_annotate(li_engine *engine, const char *uuid, size_t uuid_len, li_slice text, li_error *err)
{
    char key[KEY_SIZE];
    li_store_change change = { .table = LII_S("checkpoint") };
    char id[KEY_SIZE];
    li_status status = key_of(engine, uuid, uuid_len, key, err);

    text = lii_measured(text);
    if (status == LI_OK && (text.len > TAGS_MOST || lii_json_check(text.ptr, text.len, LII_JSON_DEPTH, NULL) != 0))
        status =
            lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "text", LI_Z, "annotations must be JSON of at most 64 KiB");
    if (status != LI_OK)
        return status;
    snprintf(id, sizeof id, "%.*s", (int)strcspn(key, "/"), key);
    change.key = lii_slice(key, LI_Z);
    change.value = text;
    return lii_checkpoint_write(engine, id, &change, 1, err);
}

li_status li_mapping_get_annotations(li_engine *engine, const char *uuid, size_t uuid_len,
                                     void (*write)(void *user, const char *text, size_t len), void *user)
{
    char key[KEY_SIZE];
    li_status status = key_of(engine, uuid, uuid_len, key, NULL);

    if (status != LI_OK)
        return status;
    return lii_store_get(engine, LII_S("checkpoint"), lii_slice(key, LI_Z), write, user);
}
