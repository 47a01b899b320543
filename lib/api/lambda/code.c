/* code.c - functions made over the API: their code is checked, hashed and kept, and comes back byte for byte
 * (INV-610..624).
 *
 * Such a function is bound to the handler that a program registers by its name, or by "c:SYMBOL" as its Handler; where
 * there is none, and programs run functions, its code runs in one of them (INV-611). */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <string.h>

#include "api/lambda/function.h"
#include "api/lambda/model.h"
#include "api/lambda/tags.h"
#include "base/error.h"
#include "base/format/names.h"
#include "base/zip.h"
#include "json/document.h"

enum { LII_CODE_BODY = 70167211 };

static const lii_member code_members[] = { LII_MODEL_PACKAGE_MEMBERS,
                                           { "ImageUri", LII_TEXT_MEMBER, 0, 0, 0, NULL, NULL },
                                           { "SourceKMSKeyArn", LII_TEXT_MEMBER, 0, 0, 10000, LII_MODEL_ARN_OR_NOTHING,
                                             NULL },
                                           LII_MEMBERS_END };

void li_private_api_set_packer(li_api *api, li_private_packer pack)
{
    api->pack = pack;
}

static li_status replace_bytes(void *buf, const char *bytes, size_t len)
{
    lii_buf_clear(buf);
    return lii_buf_add(buf, bytes, len);
}

/* A package that only names a folder is replaced by the files of that folder. */
static li_status pack_named_folder(lii_request *request, li_error *err)
{
    const li_api *api = request->api;
    char hash[LII_SHELF_NAME];
    li_status status;

    lii_code_hash_of(request->parts[0].ptr, hash);
    status = api->pack(api->options.user, hash, replace_bytes, &request->out, err);
    return status == LI_E_NOT_FOUND ? LI_OK : status;
}

/* A cluster stores all files of a template's folder, because the code may load them. Those that may hold keys are marked. */
static void reply_with_public_files(lii_request *request)
{
    lii_zip zip;

    lii_zip_init(&zip, &lii_malloc_allocator);
    if (!lii_zip_copy_public(&zip, lii_slice(request->out.data, request->out.len)))
        lii_reply_raw(request, 200, "application/zip", request->out.data, request->out.len);
    else if (lii_zip_end(&zip, "") == LI_OK)
        lii_reply_raw(request, 200, "application/zip", zip.out.data, zip.out.len);
    else
        lii_reply_status(request, LI_E_NOMEM, NULL);
    lii_zip_fini(&zip);
}

static void get_code(lii_request *request)
{
    li_status status = lii_shelf_get(&request->api->shelf, request->parts[0].ptr, &request->out);
    li_error err = LI_ERROR_INIT;

    if (status == LI_OK && request->api->pack && pack_named_folder(request, &err) != LI_OK)
        lii_reply_error(request, 500, "ServiceException", "Service", "The code cannot be packed: %s",
                        err.text[0] ? err.text : "out of memory");
    else if (status == LI_OK)
        reply_with_public_files(request);
    else if (status == LI_E_NOT_FOUND)
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "The code package was not found.");
    else
        lii_reply_status(request, status, NULL);
}

/* ---- code comes in */

/* The host may name code that it has sent before by its hash. */
static li_status find_code(const lii_request *request, li_slice known, char hash[48], size_t *len)
{
    char name[LII_SHELF_NAME];

    if (!(request->given.flags & LI_API_OF_HOST) || !known.ptr || known.len >= 48)
        return LI_E_NOT_FOUND;
    memcpy(hash, known.ptr, known.len + 1);
    lii_code_name(hash, name);
    if (!lii_shelf_has(&request->api->shelf, name, len))
        return LI_E_NOT_FOUND;
    return LI_OK;
}

/* Checks and stores the code of a request, and puts its hash and size into the attributes. */
static li_status take_code(const lii_request *request, const cJSON *code, li_slice zip, cJSON *attributes, int is_dry,
                           li_error *err)
{
    li_status status;
    char hash[48], size[24];
    size_t len = zip.len;

    cJSON_DeleteItemFromObjectCaseSensitive(attributes, "ImageUri");
    if (lii_body_text(code, "ImageUri").ptr) { /* an image is known by its name alone */
        cJSON_DeleteItemFromObjectCaseSensitive(attributes, "PackageType");
        if (lii_doc_add_string(attributes, "PackageType", "Image") &&
            lii_doc_add_string(attributes, "ImageUri", lii_body_text(code, "ImageUri").ptr))
            return LI_OK;
        return LI_E_NOMEM;
    }
    status = find_code(request, lii_body_text(code, "CodeSha256"), hash, &len);
    if (status != LI_OK && !zip.ptr)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_CODE_MISSING, "code", LI_Z,
                        "Please provide a source for function code.");
    if (status != LI_OK)
        status = lii_code_keep(request, zip, is_dry, hash, err);
    cJSON_DeleteItemFromObjectCaseSensitive(attributes, "CodeSha256");
    cJSON_DeleteItemFromObjectCaseSensitive(attributes, "CodeSize");
    if (status != LI_OK)
        return status;
    snprintf(size, sizeof size, "%zu", len);
    lii_doc_add_string(attributes, "CodeSha256", hash);
    lii_doc_add(attributes, "CodeSize", cJSON_CreateRaw(size));
    /* The code is a template's for as long as the two hashes are equal. Clients can neither see nor set this one. */
    if (lii_request_replaces(request) ||
        (request->given.flags & LI_API_OF_HOST && li_settings_is_shared(request->engine)))
        lii_doc_set(attributes, "TemplateCodeSha256", cJSON_CreateString(hash));
    return lii_doc_is_complete(attributes) ? LI_OK : LI_E_NOMEM;
}

/* What a function is after its change, or the version that the request wants published of it. The host gets the hash of
 * its code alone. */
static li_status describe_changed(lii_request *request, li_slice name, const cJSON *body, const lii_draft *s,
                                  li_function_info *info, li_error *err)
{
    li_slice hash = lii_body_text(s->attributes, "CodeSha256"); /* of an image there is none */
    int is_numbered = cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(body, "Publish"));
    li_version_spec version = LI_VERSION_SPEC_INIT;
    li_status status = LI_OK;
    lii_json_writer w;

    version.is_latest_published = lii_body_text(body, "PublishTo").ptr != NULL;
    if (version.is_latest_published)
        status = li_version_publish(request->engine, name.ptr, name.len, &version, info, err);
    if (status != LI_OK)
        return status;
    if (is_numbered && !version.is_latest_published)
        return li_version_publish(request->engine, name.ptr, name.len, NULL, info, err);
    if (!(request->given.flags & LI_API_OF_HOST)) {
        if (version.is_latest_published)
            return LI_OK;
        return li_function_describe(request->engine, name.ptr, name.len, NULL, 0, info, err);
    }
    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "CodeSha256", hash.ptr ? hash.ptr : "", LI_Z);
    lii_json_close(&w, '}');
    return LI_OK;
}

/* AWS reports a version that a change has published as Pending. The ARN that CreateFunction returns is never
 * qualified. */
static void reply_changed(lii_request *request, int32_t http, int how, li_status status, const li_function_info *info,
                          const li_error *err)
{
    int is_version = strcmp(info->full_version, "$LATEST") != 0;
    const char *qualifier = "";
    lii_json_writer w;

    if (is_version && how != LII_CREATED)
        qualifier = info->full_version;
    if (is_version)
        how = LII_CREATED;
    if (status == LI_OK)
        lii_version_announce(request, info);
    lii_json_begin(&w, &request->out);
    if (status == LI_OK && request->out.len == 0) /* a trial, and what the host gets, is written already */
        lii_configuration_write(request->engine, &w, info, qualifier, how);
    lii_code_reply(request, http, status, err);
}

/* ---- CreateFunction */

static const lii_member create_members[] = { { "FunctionName", LII_TEXT_MEMBER, 1, 1, 140, LII_MODEL_FUNCTION, NULL },
                                             { "Code", LII_OBJECT_MEMBER, 1, 0, 0, NULL, code_members },
                                             { "Publish", LII_BOOL_MEMBER, 0, 0, 0, NULL, NULL },
                                             { "PublishTo", LII_WORD_MEMBER, 0, 0, 0, "LATEST_PUBLISHED", NULL },
                                             { "CodeSigningConfigArn", LII_TEXT_MEMBER, 0, 0, 200,
                                               LII_MODEL_LAMBDA "code-signing-config:csc-[a-z0-9]{17}", NULL },
                                             { "Tags", LII_MAP_MEMBER, 0, 0, 0, NULL, lii_tag_members },
                                             LII_MEMBERS_END };

/* Who runs a function, by its name and its Handler. text: for the answer. */
static li_slice choose_binding(const lii_request *request, li_slice name, li_slice handler, char text[80])
{
    li_engine *engine = request->engine;

    if (handler.len > 2 && memcmp(handler.ptr, "c:", 2) == 0)
        return handler;
    snprintf(text, 80, "c:%.*s", LII_TEXT_OF(name));
    if (li_handler_is_there(engine, text, LI_Z))
        return lii_slice(text, LI_Z);
    if (request->api->options.flags & LI_API_POLL)
        return LII_S("poll:");
    if (li_handler_is_there(engine, "proc:", LI_Z))
        return LII_S("proc:");
    return lii_slice(text, LI_Z);
}

/* A program that runs a package has to know how: C handlers do without (INV-610). */
static li_status check_program(const lii_request *request, li_slice name, const cJSON *attributes, li_slice binding,
                               li_error *err)
{
    li_function_info info = { .size = sizeof info };

    if (!lii_slice_is(binding, "proc:") || lii_slice_is(lii_body_text(attributes, "PackageType"), "Image"))
        return LI_OK;
    if (lii_body_text(attributes, "Handler").len > 0 && lii_body_text(attributes, "Runtime").len > 0)
        return LI_OK;
    /* If the function exists, the conflict is reported instead. */
    if (!lii_request_replaces(request) &&
        li_function_describe(request->engine, name.ptr, name.len, NULL, 0, &info, NULL) == LI_OK)
        return LI_OK;
    return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "handler", LI_Z,
                    "Runtime and Handler are mandatory parameters for functions created with deployment packages.");
}

/* The name may be an ARN, but only an unqualified one of this region and account. */
static li_status check_new_name(li_engine *engine, li_slice name, li_error *err)
{
    li_function_info info = { .size = sizeof info };
    li_status status = li_function_describe(engine, name.ptr, name.len, NULL, 0, &info, err);
    lii_name parsed;

    if (status != LI_OK && err->detail != LI_DETAIL_FUNCTION_NOT_FOUND)
        return status;
    lii_name_parse(name.ptr, name.len, lii_slice(NULL, 0), &parsed, NULL);
    if (parsed.qualifier.len > 0)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_QUALIFIED_NAME, name.ptr, name.len,
                        "the name of a new function must not have a qualifier");
    return LI_OK;
}

/* An earlier release may have left the same attributes in another order, or without TemplateCodeSha256 and the seal.
 * Keeping that text avoids a change, which would publish a new version. */
static void keep_equal_attributes(li_engine *engine, lii_draft *s)
{
    li_function_info was = { .size = sizeof was };
    cJSON *before = NULL;
    cJSON *after = NULL;
    char *text = NULL;

    if (li_function_describe(engine, s->spec.name.ptr, s->spec.name.len, NULL, 0, &was, NULL) == LI_OK)
        before = lii_attributes_of(engine, &was);
    if (before)
        after = cJSON_Parse(s->text); /* the draft has raw members, which do not compare */
    if (!cJSON_HasObjectItem(before, "TemplateCodeSha256") && !li_settings_is_shared(engine))
        cJSON_DeleteItemFromObjectCaseSensitive(after, "TemplateCodeSha256");
    if (!lii_doc_get(before, LI_PRIVATE_SEAL))
        cJSON_DeleteItemFromObjectCaseSensitive(after, LI_PRIVATE_SEAL);
    if (cJSON_Compare(before, after, 1))
        text = cJSON_PrintUnformatted(before);
    if (text) {
        cJSON_free(s->text);
        s->text = text;
        s->spec.attributes = li_z(text);
    }
    cJSON_Delete(before);
    cJSON_Delete(after);
}

static li_status put_function(const lii_request *request, lii_draft *s, li_error *err)
{
    if (!lii_request_replaces(request))
        return li_function_create(request->engine, &s->spec, NULL, err);
    keep_equal_attributes(request->engine, s);
    return li_private_function_replace(request->engine, &s->spec, err);
}

/* Creates the function, or replaces it for a template. The engine decides whether it exists, because another request or
 * the application may create it meanwhile. */
static li_status create(lii_request *request, cJSON *body, li_slice zip, li_function_info *info, li_error *err)
{
    cJSON *code = cJSON_GetObjectItemCaseSensitive(body, "Code");
    cJSON *tags = cJSON_GetObjectItemCaseSensitive(body, "Tags");
    li_slice name = lii_name_in(lii_body_text(body, "FunctionName").ptr);
    li_slice handler = lii_body_text(body, "Handler");
    li_engine *engine = request->engine;
    li_status status = lii_tags_check(tags, tags, err);
    char text[80];
    li_slice binding = choose_binding(request, name, handler, text);
    lii_draft s;

    if (status != LI_OK)
        return status;
    status = lii_draft_begin(request, body, NULL, &s, err);
    s.spec.name = name;
    s.spec.binding = binding;
    if (status == LI_OK)
        status = take_code(request, code, zip, s.attributes, 0, err);
    if (status == LI_OK)
        status = check_program(request, name, s.attributes, binding, err);
    if (status == LI_OK)
        status = lii_seal_add(request, s.attributes);
    if (status == LI_OK)
        status = lii_draft_close(request, &s, err);
    if (status == LI_OK)
        status = put_function(request, &s, err);
    if (status == LI_OK && tags && tags->child)
        status = lii_tags_set(engine, name, tags, err);
    if (status == LI_OK)
        status = describe_changed(request, name, body, &s, info, err);
    lii_draft_end(&s);
    return status;
}

static void create_function(lii_request *request)
{
    li_function_info info = { .size = sizeof info };
    li_error err = LI_ERROR_INIT;
    cJSON *body = lii_body(request);
    lii_upload source = { .zip = { NULL, 0 } };
    li_status status;

    if (!body || lii_draft_check(request, body, create_members) != 0) {
        cJSON_Delete(body);
        return;
    }
    lii_buf_init(&source.download, &lii_malloc_allocator);
    status = check_new_name(request->engine, lii_body_text(body, "FunctionName"), &err);
    if (status == LI_OK)
        status = lii_upload_read(request, cJSON_GetObjectItemCaseSensitive(body, "Code"), &source, &err);
    if (status == LI_OK) {
        pthread_mutex_lock(&request->api->changing);
        status = create(request, body, source.zip, &info, &err);
        if (status != LI_OK || (lii_request_replaces(request) && source.zip.ptr))
            lii_code_released(request->api);
        pthread_mutex_unlock(&request->api->changing);
    }
    lii_buf_fini(&source.download);
    reply_changed(request, 201, LII_CREATED, status, &info, &err);
    cJSON_Delete(body);
}

/* ---- UpdateFunctionCode */

static const lii_member code_architecture = { "", LII_WORD_MEMBER, 0, 0, 0, LII_MODEL_ARCHITECTURES, NULL };
static const lii_member update_code_members[] = { { "Architectures", LII_LIST_MEMBER, 0, 1, 1, NULL,
                                                    &code_architecture },
                                                  { "DryRun", LII_BOOL_MEMBER, 0, 0, 0, NULL, NULL },
                                                  { "Publish", LII_BOOL_MEMBER, 0, 0, 0, NULL, NULL },
                                                  { "PublishTo", LII_WORD_MEMBER, 0, 0, 0, "LATEST_PUBLISHED", NULL },
                                                  { "RevisionId", LII_TEXT_MEMBER, 0, 0, 0, NULL, NULL },
                                                  LII_MEMBERS_END };

/* An image stays an image, and a package a package (INV-624). */
static li_status check_kind(const cJSON *body, const cJSON *attributes, li_error *err)
{
    li_slice kind = lii_body_text(attributes, "PackageType");
    int is_image = lii_slice_is(kind, "Image");
    int gives_image = lii_body_text(body, "ImageUri").ptr != NULL;

    if (is_image == gives_image)
        return LI_OK;
    if (is_image)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "code", LI_Z,
                        "Please provide ImageUri when updating a function with packageType Image.");
    return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "code", LI_Z,
                    "Please don't provide ImageUri when updating a function with packageType Zip.");
}

static li_status update(lii_request *request, cJSON *body, li_slice zip, li_function_info *info, li_error *err)
{
    int is_dry = cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(body, "DryRun"));
    li_engine *engine = request->engine;
    li_slice name = request->parts[0];
    lii_draft s = { .text = NULL };
    lii_json_writer w;
    li_status status = li_function_describe(engine, name.ptr, name.len, NULL, 0, info, err);

    if (status == LI_OK)
        status = lii_configuration_may_change(engine, body, info, err);
    if (status != LI_OK)
        return status;
    li_function_spec_init(&s.spec, sizeof s.spec);
    s.spec.name = name;
    s.attributes = lii_attributes_of(engine, info);
    status = s.attributes ? check_kind(body, s.attributes, err) : LI_E_NOMEM;
    if (status == LI_OK)
        status = take_code(request, body, zip, s.attributes, is_dry, err);
    if (status == LI_OK)
        status = lii_seal_check(request, info, s.attributes, err);
    if (status == LI_OK && cJSON_IsArray(cJSON_GetObjectItemCaseSensitive(body, "Architectures"))) {
        cJSON_DeleteItemFromObjectCaseSensitive(s.attributes, "Architectures");
        /* it keeps its name */
        lii_doc_append(s.attributes, cJSON_DetachItemFromObjectCaseSensitive(body, "Architectures"));
    }
    if (status == LI_OK)
        status = lii_draft_close(request, &s, err);
    if (status == LI_OK && is_dry) {
        lii_json_begin(&w, &request->out);
        lii_configuration_write_with(engine, &w, info, s.text);
    } else if (status == LI_OK) {
        status = li_function_update(engine, &s.spec, LI_FUNCTION_SET_ATTRIBUTES, err);
        if (status == LI_OK)
            status = describe_changed(request, name, body, &s, info, err);
    }
    lii_draft_end(&s);
    return status;
}

static void update_code(lii_request *request)
{
    li_function_info info = { .size = sizeof info };
    li_error err = LI_ERROR_INIT;
    cJSON *body = lii_body(request);
    lii_upload source;
    li_status status;

    if (!body || lii_members_check(request, body, code_members, update_code_members) != 0) {
        cJSON_Delete(body);
        return;
    }
    lii_buf_init(&source.download, &lii_malloc_allocator);
    status = li_function_describe(request->engine, request->parts[0].ptr, request->parts[0].len, NULL, 0, &info, &err);
    if (status == LI_OK)
        status = lii_upload_read(request, body, &source, &err);
    if (status == LI_OK) {
        pthread_mutex_lock(&request->api->changing);
        status = update(request, body, source.zip, &info, &err);
        lii_code_released(request->api);
        pthread_mutex_unlock(&request->api->changing);
    }
    lii_buf_fini(&source.download);
    reply_changed(request, 200, LII_CHANGED, status, &info, &err);
    cJSON_Delete(body);
}

const lii_route lii_code_routes[] = {
    { "POST", "/2015-03-31/functions", "CreateFunction", create_function, LII_CODE_BODY, LII_OPEN },
    { "PUT", "/2015-03-31/functions/{}/code", "UpdateFunctionCode", update_code, LII_CODE_BODY, LII_OPEN },
    { "GET", "/_lambdainvoke/code/{}", "GetCode", get_code, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};
