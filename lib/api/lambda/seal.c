/* seal.c - keeps clients from choosing what a template's function runs, on a server without --allow-code.
 *
 * A deployment seals each function: it copies the hash of the code and the settings that choose what runs into an
 * attribute, which clients can neither see nor set. Versions inherit the seal, and it is stored with them. code.c and
 * configuration.c refuse changes of these settings. The server also checks the seal before it starts a process
 * (server/runtime/allowed.c), because a previous run or another server may have accepted a change. */
#include <string.h>

#include "api/lambda/function.h"
#include "base/error.h"
#include "json/document.h"

static const char *const sealed[] = { "CodeSha256",          "ImageUri", "Handler", "Runtime", "Environment",
                                      "ImageConfigResponse", "Layers" };

void li_private_api_seal_templates(li_api *api, int32_t allows_code)
{
    api->seals_templates = 1;
    api->refuses_code = !allows_code;
}

/* ---- comparing */

static const char *text_or_empty(const cJSON *item)
{
    return cJSON_IsString(item) ? item->valuestring : "";
}

static int is_same_text(const cJSON *a, const cJSON *b)
{
    return strcmp(text_or_empty(a), text_or_empty(b)) == 0;
}

static int has_same_text(const cJSON *a, const cJSON *b, const char *name)
{
    return is_same_text(lii_doc_get(a, name), lii_doc_get(b, name));
}

/* {} and {"Variables":{}} mean the same as no object. */
static int is_empty(const cJSON *object)
{
    const cJSON *member;

    cJSON_ArrayForEach(member, object) {
        if (member->child || cJSON_IsString(member))
            return 0;
    }
    return 1;
}

static int is_same_object(const cJSON *a, const cJSON *b)
{
    return (is_empty(a) && is_empty(b)) || cJSON_Compare(a, b, 1);
}

static const cJSON *find_arn(const cJSON *layer)
{
    return cJSON_IsString(layer) ? layer : lii_doc_get(layer, "Arn");
}

static int has_same_layers(const cJSON *a, const cJSON *b)
{
    const cJSON *first = cJSON_GetArrayItem(lii_doc_get(a, "Layers"), 0);
    const cJSON *second = cJSON_GetArrayItem(lii_doc_get(b, "Layers"), 0);

    while (first && second && is_same_text(find_arn(first), find_arn(second))) {
        first = first->next;
        second = second->next;
    }
    return !first && !second;
}

static const cJSON *find_image_config(const cJSON *function)
{
    const cJSON *response = lii_doc_get(function, "ImageConfigResponse");

    return lii_doc_get(response ? response : function, "ImageConfig");
}

const char *li_private_seal_find_change(const cJSON *a, const cJSON *b)
{
    if (!has_same_text(a, b, "Handler"))
        return "Handler";
    if (!has_same_text(a, b, "Runtime"))
        return "Runtime";
    if (!has_same_layers(a, b))
        return "Layers";
    if (!is_same_object(lii_doc_get(a, "Environment"), lii_doc_get(b, "Environment")))
        return "Environment";
    if (!is_same_object(find_image_config(a), find_image_config(b)))
        return "ImageConfig";
    return NULL;
}

static const char *find_any_change(const cJSON *a, const cJSON *b)
{
    if (!has_same_text(a, b, "CodeSha256") || !has_same_text(a, b, "ImageUri"))
        return "code";
    return li_private_seal_find_change(a, b);
}

int32_t li_private_seal_is_intact(const cJSON *attributes)
{
    const cJSON *seal = lii_doc_get(attributes, LI_PRIVATE_SEAL);

    return seal && !find_any_change(seal, attributes);
}

/* ---- changes */

li_status lii_seal_add(const lii_request *request, cJSON *attributes)
{
    cJSON *seal;

    if (!request->api->seals_templates || !lii_request_replaces(request))
        return LI_OK;
    seal = lii_doc_add_object(attributes, LI_PRIVATE_SEAL);
    for (size_t i = 0; i < sizeof sealed / sizeof sealed[0]; i++) {
        const cJSON *value = lii_doc_get(attributes, sealed[i]);

        if (value)
            lii_doc_add_copy(seal, sealed[i], value);
    }
    return lii_doc_is_complete(attributes) ? LI_OK : LI_E_NOMEM;
}

/* A function that an earlier release has deployed has no seal until its template changes it. */
static int is_of_template(const cJSON *attributes)
{
    return lii_doc_get(attributes, LI_PRIVATE_SEAL) || lii_doc_get(attributes, "TemplateCodeSha256");
}

li_status lii_seal_check(const lii_request *request, const li_function_info *function, const cJSON *after,
                         li_error *err)
{
    const char *change;
    cJSON *before;

    if (!request->api->refuses_code || !is_of_template(after) || li_private_seal_is_intact(after))
        return LI_OK;
    before = lii_attributes_of(request->engine, function);
    if (!before)
        return lii_no_memory(err, "a function");
    change = find_any_change(before, after);
    cJSON_Delete(before);
    if (!change)
        return LI_OK;
    return lii_fail(
        err, LI_E_DENIED, LI_DETAIL_NONE, function->name, LI_Z,
        "The %s of %s cannot be changed through the API, because the function belongs to a template. Change "
        "the template, or start lambdainvoked with --allow-code",
        change, function->name);
}
