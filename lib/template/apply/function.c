/* function.c - creates and updates the functions and layers of a template, for apply.c. It calls the API only if the
 * code or the configuration has changed. */
#include "template/apply/apply.h"

/* The hash of the previous function's package, if it has the same code, or "". It is used only in the first apply, when
 * no client can delete that function meanwhile. */
static const char *find_sent(const lii_apply *a, const char *text)
{
    if (a->is_first && strcmp(lii_member_text(a->sent, "Code"), text) == 0)
        return lii_member_text(a->sent, "CodeSha256");
    return "";
}

/* After an update, $LATEST.PUBLISHED follows it, or is deleted if the template no longer asks for it. */
static int publish_latest(lii_apply *a, const cJSON *before, const cJSON *input)
{
    static const char publish[] = "POST /2015-03-31/functions/{FunctionName}/versions";
    static const char unpublish[] = "DELETE /2015-03-31/functions/{FunctionName}?Qualifier=%24LATEST.PUBLISHED";
    cJSON *request = cJSON_CreateObject();
    int result = 0;
    char hash[LII_HASH_SIZE];
    int32_t status;

    lii_doc_add_string(request, "FunctionName", lii_member_text(input, "FunctionName"));
    lii_doc_add_string(request, "PublishTo", "LATEST_PUBLISHED");
    if (lii_member(input, "PublishTo"))
        result = lii_apply_request_hash(a, publish, request, hash, &status);
    else if (lii_member(before, "PublishTo"))
        result = lii_apply_request_hash(a, unpublish, request, hash, &status);
    cJSON_Delete(request);
    return result;
}

/* The code is `packed`, or else the stored package with the hash `known`, or else unchanged. */
static int send_function(lii_apply *a, cJSON *entry, cJSON *input, const char *packed, const char *known)
{
    int is_new = !lii_member_text(entry, "CodeSha256")[0];
    int result = 0;
    cJSON *code = cJSON_CreateObject();
    cJSON *changed, *own;
    char hash[LII_HASH_SIZE] = "";
    int32_t status;

    if (known[0])
        lii_doc_add_string(code, "CodeSha256", known);
    else
        lii_doc_add_string(code, "ZipFile", packed ? packed : "");
    if (is_new) {
        if (!lii_doc_add_static(input, "Code", code))
            return lii_apply_no_memory(a);
        result = lii_apply_request_hash(a, a->op->create, input, hash, &status);
        cJSON_DetachItemViaPointer(input, code);
        if (status == 409) { /* a previous run created it, and ended before it saved the stack */
            is_new = 0;
            result = 0;
        }
    }
    if (!is_new && (packed || known[0])) {
        lii_doc_add_string(code, "FunctionName", lii_member_text(input, "FunctionName"));
        result = lii_apply_request_hash(a, "PUT /2015-03-31/functions/{FunctionName}/code", code, hash, &status);
    }
    if (result == 0 && hash[0])
        lii_entry_set(entry, "CodeSha256", hash);
    if (!is_new && result == 0) {
        const cJSON *before = lii_apply_entry_input(a, entry, &own);

        changed = cJSON_Duplicate(input, 1);
        lii_apply_add_defaults(before, changed);
        result = lii_apply_request_hash(a, a->op->update, changed, hash, &status);
        if (result == 0)
            result = publish_latest(a, before, input);
        cJSON_Delete(own);
        cJSON_Delete(changed);
    }
    cJSON_Delete(code);
    return result;
}

static int send_layer(lii_apply *a, cJSON *entry, cJSON *input, const char *packed)
{
    cJSON *content = lii_doc_add_object(input, "Content");
    int result;
    lii_apply_response r;

    lii_doc_add_string(content, "ZipFile", packed);
    result = lii_apply_request(a, a->op->create, input, "", &r);
    cJSON_Delete(cJSON_DetachItemViaPointer(input, content));
    if (result == 0)
        lii_entry_set(entry, "Id", lii_member_text(r.body, "LayerVersionArn"));
    cJSON_Delete(r.body);
    return result;
}

/* The package of the template's inline code, or NULL. The file is named after the handler: index.handler of Python is
 * in index.py. */
static char *pack_inline(lii_apply *a, const cJSON *input)
{
    cJSON *code = cJSON_Parse(a->call->code ? a->call->code : "{}");
    const char *handler = lii_member_text(input, "Handler");
    const char *text = lii_inline_code(code);
    int is_python = strncmp(lii_member_text(input, "Runtime"), "python", 6) == 0;
    char *packed = NULL;
    char name[200];

    if (!handler[0])
        handler = "index";
    snprintf(name, sizeof name, "%.*s.%s", (int)strcspn(handler, "."), handler, is_python ? "py" : "js");
    if (text[0])
        packed = lii_zip_of_file(name, text);
    if (!code || (text[0] && !packed))
        lii_apply_no_memory(a);
    cJSON_Delete(code);
    return packed;
}

/* Send the code if it is new, and the configuration. *packed is its package, or NULL until one is needed. */
static int send_changes(lii_apply *a, cJSON *entry, cJSON *input, const li_stack_code *code, char **packed)
{
    int is_function = strcmp(a->op->name, "CreateFunction") == 0;
    int is_new_code = strcmp(code->previous, code->version) != 0;
    int is_same;
    const char *known = is_new_code && is_function ? find_sent(a, code->version) : "";
    cJSON *own;

    is_same = cJSON_Compare(lii_apply_entry_input(a, entry, &own), input, 1);
    cJSON_Delete(own);
    if (!is_new_code && (is_same || !is_function)) /* a layer version cannot be changed */
        return 0;
    if (is_new_code && !known[0] && !*packed) {
        if (code->zip.len > 0)
            *packed = lii_zip_encode(code->zip);
        else
            *packed = lii_zip_of_file("README", code->version);
        if (!*packed)
            return lii_apply_no_memory(a);
    }
    lii_apply_note_changed(a, input);
    lii_apply_note(a, a->updated, lii_member_text(input, is_function ? "FunctionName" : "LayerName"));
    if (is_function)
        return send_function(a, entry, input, is_new_code && !known[0] ? *packed : NULL, known);
    return send_layer(a, entry, input, *packed);
}

/* In the second pass, the code is the same as in the first. */
static li_status ask_for_code(lii_apply *a, const char *input, li_stack_code *code)
{
    li_error err = LI_ERROR_INIT;
    li_status status = LI_OK;

    if (a->is_second_pass)
        code->version = code->previous;
    else if (a->options->code)
        status = a->options->code(a->options->user, a->call, input, code, &err);
    else if (a->project->code)
        status = a->project->code(a->project->user, a->call, input, code, &err);
    snprintf(a->why, sizeof a->why, "%s", err.text[0] ? err.text : li_strerror(status));
    return status;
}

static li_status record_code(lii_apply *a, cJSON *entry, const char *input, const li_stack_code *code)
{
    li_stack_resource resource;
    li_status status;

    lii_entry_set(entry, "Code", code->version);
    lii_entry_set(entry, "Description", code->description ? code->description : "");
    if (cJSON_IsInvalid(entry))
        return LI_E_NOMEM;
    resource = lii_entry_describe(entry, input);
    status = a->options->deployed ? a->options->deployed(a->options->user, &resource) : LI_OK;
    snprintf(a->why, sizeof a->why, "%s", li_strerror(status));
    if (status == LI_OK && lii_member(entry, "CodeSha256"))
        a->sent = entry;
    return status;
}

int lii_apply_code(lii_apply *a, cJSON *entry, cJSON *input)
{
    li_stack_code code = { .size = sizeof code, .previous = lii_member_text(entry, "Code") };
    char *text = cJSON_PrintUnformatted(input);
    char *packed = NULL;
    int result;

    if (!text)
        return lii_apply_no_memory(a);
    result = ask_for_code(a, text, &code) == LI_OK ? 0 : -1;

    if (result == 0 && !code.version) {
        packed = pack_inline(a, input);
        if (packed)
            code.version = packed;
        else if (a->call->code)
            code.version = a->call->code;
        else
            code.version = "{}";
    }
    if (result == 0)
        result = send_changes(a, entry, input, &code, &packed);
    if (a->is_out_of_memory || cJSON_IsInvalid(entry))
        result = lii_apply_no_memory(a);
    if (result == 0 && !a->is_second_pass && record_code(a, entry, text, &code) != LI_OK)
        result = -1;
    free(packed);
    cJSON_free(text);
    return result;
}
