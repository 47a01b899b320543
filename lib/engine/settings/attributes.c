/* attributes.c - what a function has beside the settings that the engine uses: JSON objects that it keeps for
 * others. */
#include "engine/settings/rows.h"
#include "json/scan.h"

enum { ATTRIBUTES_MAX = 65536 };

li_status lii_attributes_read(li_engine *engine, li_slice json, lii_attributes **out, li_error *err)
{
    lii_attributes *made;

    *out = NULL;
    json = lii_measured(json);
    if (json.len == 0)
        return LI_OK;
    if (json.len > ATTRIBUTES_MAX)
        return lii_error(err, LI_E_TOO_LARGE, LI_DETAIL_NONE, "attributes",
                         "attributes must have at most %d bytes, but has %zu", ATTRIBUTES_MAX, json.len);
    if (lii_json_check(json.ptr, json.len, LII_JSON_DEPTH / 2, NULL) != 0 ||
        lii_json_root(json.ptr, json.len).type != LII_JSON_OBJECT)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "attributes", "attributes must be a JSON object");
    made = lii_alloc(&engine->allocator, sizeof *made + json.len + 1);
    if (!made)
        return lii_no_memory(err, "attributes");
    atomic_init(&made->refs, 1);
    made->len = json.len;
    memcpy(made->json, json.ptr, json.len);
    made->json[json.len] = '\0';
    *out = made;
    return LI_OK;
}

void lii_attributes_write(lii_json_writer *w, const char *name, const lii_attributes *attributes)
{
    if (!attributes)
        return;
    lii_json_member_raw(w, name, attributes->json, attributes->len);
}

/* Tell one that was retained under the lock. */
static void tell(li_engine *engine, lii_attributes *attributes, void (*told)(void *user, const char *json, size_t len),
                 void *user)
{
    if (attributes)
        told(user, attributes->json, attributes->len);
    else
        told(user, "{}", 2);
    lii_attributes_release(engine, attributes);
}

li_status li_function_get_attributes(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                                     size_t qualifier_len, void (*told)(void *user, const char *json, size_t len),
                                     void *user, li_error *err)
{
    lii_attributes *attributes = NULL;
    const lii_code *code;
    lii_target_ref target;
    li_status status;

    if (!engine || !told)
        return lii_is_null(err, "engine or callback");
    status = lii_function_find(engine, name, name_len, lii_slice(qualifier, qualifier_len), &target, err);
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&engine->lock);
    code = lii_code_locked(target.function, target.qualifier);
    if (code)
        attributes = lii_attributes_retain(code->attributes);
    else
        status = lii_not_there(target.function, target.qualifier, err);
    pthread_mutex_unlock(&engine->lock);
    if (status == LI_OK)
        tell(engine, attributes, told, user);
    return status;
}

/* ---- annotations */

li_status li_function_get_annotations(li_engine *engine, const char *name, size_t name_len,
                                      void (*told)(void *user, const char *json, size_t len), void *user, li_error *err)
{
    lii_attributes *annotations;
    li_function *function;
    li_status status;

    if (!engine || !told)
        return lii_is_null(err, "engine or callback");
    status = lii_find_unqualified(engine, name, name_len, &function, err);
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&engine->lock);
    annotations = lii_attributes_retain(function->locked.annotations);
    pthread_mutex_unlock(&engine->lock);
    tell(engine, annotations, told, user);
    return LI_OK;
}

li_status li_function_annotate(li_engine *engine, const char *name, size_t name_len, li_slice json, li_error *err)
{
    lii_attributes *annotations, *gone;
    li_function *function;
    lii_function_row row;
    li_status status;

    if (!engine)
        return lii_is_null(err, "engine");
    status = lii_find_unqualified(engine, name, name_len, &function, err);
    if (status == LI_OK)
        status = lii_attributes_read(engine, json, &annotations, err);
    if (status != LI_OK)
        return status;
    gone = annotations;
    status = lii_function_lock(function, &row, err);
    if (status == LI_OK) {
        row.annotations = annotations;
        status = lii_settings_function_locked(function, &row, err);
        if (status == LI_OK) {
            gone = function->locked.annotations;
            function->locked.annotations = annotations;
        }
        lii_settings_unlock(engine);
    }
    lii_attributes_release(engine, gone);
    return status;
}
