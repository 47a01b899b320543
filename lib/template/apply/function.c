/* function.c - creates or replaces the functions and layers of a template, for apply.c. A package is sent only if the
 * engine does not have the template's code. */
#include "json/scan.h"
#include "template/apply/apply.h"

/* The hash of the previous function's package, if it has the same code, or "". It is used only in the first apply, when
 * no client can delete that function meanwhile. */
static const char *find_sent(const lii_apply *a, const char *text)
{
    if (a->is_first && strcmp(lii_member_text(a->sent, "Code"), text) == 0)
        return lii_member_text(a->sent, "CodeSha256");
    return "";
}

/* CreateFunction publishes $LATEST.PUBLISHED. It is deleted if a template has asked for it, and this one does not. */
static int unpublish_latest(lii_apply *a, cJSON *entry, const cJSON *input)
{
    static const char route[] = "DELETE /2015-03-31/functions/{FunctionName}?Qualifier=%24LATEST.PUBLISHED";
    cJSON *own;
    const cJSON *before = lii_apply_entry_input(a, entry, &own); /* for the entries of release 0.3 */
    int was_published = lii_member(entry, "PublishTo") || lii_member(before, "PublishTo");
    lii_apply_response r = { .body = NULL };
    int result = 0;

    if (was_published && !lii_member(input, "PublishTo")) {
        result = lii_apply_request(a, route, input, "", &r);
        if (result == 0)
            lii_entry_set(entry, "PublishTo", "");
    }
    cJSON_Delete(r.body);
    cJSON_Delete(own);
    return result;
}

/* Its revision is "" if the function does not exist. */
static void describe_function(const lii_apply *a, const cJSON *input, li_function_info *info)
{
    *info = (li_function_info){ .size = sizeof *info };
    li_function_describe(a->stack->engine, lii_member_text(input, "FunctionName"), LI_Z, NULL, 0, info, NULL);
}

/* The code is `packed`, or else the stored package with the hash `known`. The API changes nothing if the function is
 * as requested. */
static int send_function(lii_apply *a, cJSON *entry, cJSON *input, const char *packed, const char *known)
{
    cJSON *code = cJSON_CreateObject();
    char hash[LII_HASH_SIZE] = "";
    li_function_info before, after;
    int32_t status;
    int result;

    if (packed)
        lii_doc_add_string(code, "ZipFile", packed);
    else
        lii_doc_add_string(code, "CodeSha256", known);
    if (!lii_doc_add_static(input, "Code", code))
        return lii_apply_no_memory(a);
    describe_function(a, input, &before);
    result = lii_apply_request_hash(a, a->op->create, input, hash, &status);
    cJSON_Delete(cJSON_DetachItemViaPointer(input, code));
    if (result != 0 && !packed && a->why_detail == LI_DETAIL_CODE_MISSING) /* the next pass sends the package */
        lii_entry_set(entry, "Code", "");
    if (result != 0)
        return result;
    lii_entry_set(entry, "CodeSha256", hash);
    if (lii_drift_is_wanted(a))
        lii_drift_record(a, entry, input);
    describe_function(a, input, &after);
    if (strcmp(before.revision_id, after.revision_id) != 0)
        lii_apply_note_changed(a, input);
    return unpublish_latest(a, entry, input);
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

/* ---- whether the engine has the code of an entry */

typedef struct hash_check {
    const char *hash;
    int is_same;
} hash_check;

static void compare_hash(void *user, const char *attributes, size_t len)
{
    hash_check *check = user;

    check->is_same =
        lii_json_text_is(lii_json_get(lii_json_root(attributes, len), "CodeSha256", LI_Z), check->hash, LI_Z);
}

static int has_function_code(const lii_apply *a, const cJSON *entry, const cJSON *input)
{
    hash_check check = { lii_member_text(entry, "CodeSha256"), 0 };

    li_function_get_attributes(a->stack->engine, lii_member_text(input, "FunctionName"), LI_Z, NULL, 0, compare_hash,
                               &check, NULL);
    return check.is_same;
}

/* A layer version cannot be changed, so other properties need a new one. */
static int has_layer_version(lii_apply *a, const cJSON *entry, const cJSON *input)
{
    const char *version = strrchr(lii_member_text(entry, "Id"), ':');
    lii_apply_response r;
    int result;

    if (!version || !cJSON_Compare(lii_member(entry, "Input"), input, 1))
        return 0;
    result = lii_apply_request(a, "GET /2018-10-31/layers/{LayerName}/versions/{Id}", input, version + 1, &r);
    cJSON_Delete(r.body);
    return result == 0;
}

/* The version of the code that the engine has, or "". */
static const char *find_deployed_code(lii_apply *a, const cJSON *entry, const cJSON *input)
{
    int is_there;

    if (strcmp(a->op->name, "CreateFunction") == 0)
        is_there = has_function_code(a, entry, input);
    else
        is_there = has_layer_version(a, entry, input);
    if (is_there)
        return lii_member_text(entry, "Code");
    a->is_code_only = 0;
    return "";
}

/* Whether a function was changed through the API, and may keep that. */
static int has_drifted(lii_apply *a, const cJSON *entry, const cJSON *input)
{
    lii_drift drift;

    if (!lii_drift_is_wanted(a) || strcmp(a->op->name, "CreateFunction") != 0)
        return 0;
    drift = lii_drift_find(a, entry);
    if (drift == LII_DRIFT_MISSING)
        lii_apply_note(a, a->renewed, lii_member_text(input, "FunctionName"));
    return drift == LII_DRIFT_CHANGED;
}

/* ---- sending */

/* *packed is the package, or NULL until one is needed. */
static int send_changes(lii_apply *a, cJSON *entry, cJSON *input, const li_stack_code *code, char **packed)
{
    int is_function = strcmp(a->op->name, "CreateFunction") == 0;
    const char *known = is_function ? find_sent(a, code->version) : "";
    int is_same_code = strcmp(code->previous, code->version) == 0;

    if (is_same_code && (!is_function || (a->is_code_only && lii_apply_has_input(a, entry, input))))
        return 0;
    if ((!is_same_code || !lii_apply_has_input(a, entry, input)) && lii_drift_before_change(a) != 0)
        return -1;
    if (is_same_code)
        return send_function(a, entry, input, NULL, lii_member_text(entry, "CodeSha256"));
    if (known[0])
        return send_function(a, entry, input, NULL, known);
    if (!*packed && code->zip.len > 0)
        *packed = lii_zip_encode(code->zip);
    else if (!*packed)
        *packed = lii_zip_of_file("README", code->version);
    if (!*packed)
        return lii_apply_no_memory(a);
    if (is_function)
        return send_function(a, entry, input, *packed, "");
    return send_layer(a, entry, input, *packed);
}

static li_status ask_for_code(lii_apply *a, const char *input, li_stack_code *code)
{
    li_error err = LI_ERROR_INIT;
    li_status status = LI_OK;

    if (a->options->code)
        status = a->options->code(a->options->user, a->call, input, code, &err);
    else if (a->project->code)
        status = a->project->code(a->project->user, a->call, input, code, &err);
    lii_apply_fail(a, LI_DETAIL_NONE, err.text[0] ? err.text : li_strerror(status));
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
    lii_apply_fail(a, LI_DETAIL_NONE, li_strerror(status));
    return status;
}

/* Fills in code->version. *packed gets the package if the code is in the template. */
static int choose_code(lii_apply *a, const cJSON *input, const char *text, li_stack_code *code, char **packed)
{
    if (ask_for_code(a, text, code) != LI_OK)
        return -1;
    if (code->version)
        return 0;
    *packed = pack_inline(a, input);
    if (*packed)
        code->version = *packed;
    else if (a->call->code)
        code->version = a->call->code;
    else
        code->version = "{}";
    return 0;
}

/* Whether a client has chosen what the function runs, and the server does not allow that. */
static int must_restore_code(lii_apply *a, const cJSON *entry, const cJSON *input)
{
    cJSON *attributes = NULL;
    int is_changed;

    if (!(a->options->flags & LI_PRIVATE_APPLY_RESTORE_CODE))
        return 0;
    li_function_get_attributes(a->stack->engine, lii_member_text(input, "FunctionName"), LI_Z, NULL, 0, lii_doc_receive,
                               &attributes, NULL);
    is_changed = li_private_seal_find_change(attributes, input) != NULL;
    if (strcmp(lii_member_text(attributes, "CodeSha256"), lii_member_text(entry, "CodeSha256")) != 0)
        is_changed = 1;
    cJSON_Delete(attributes);
    return is_changed;
}

/* Returns 1 if the function keeps changes that were made through the API, and is done; 0 if it is to be replaced; or
 * -1. The caller is asked for the code as if the engine had that of the last apply, to learn whether there is newer. */
static int try_to_keep(lii_apply *a, cJSON *entry, const cJSON *input, const char *text)
{
    li_stack_code code = { .size = sizeof code, .previous = lii_member_text(entry, "Code") };
    char *packed = NULL;
    int result = choose_code(a, input, text, &code, &packed);
    int has_other_code = result == 0 &&
                         (strcmp(code.version, code.previous) != 0 || must_restore_code(a, entry, input));

    if (result == 0 && lii_drift_keep(a, entry, input, has_other_code)) {
        lii_apply_note(a, a->kept, lii_member_text(input, "FunctionName"));
        result = record_code(a, entry, text, &code) == LI_OK ? 1 : -1;
    }
    free(packed);
    return result;
}

static int replace_code(lii_apply *a, cJSON *entry, cJSON *input, const char *text)
{
    li_stack_code code = { .size = sizeof code, .previous = find_deployed_code(a, entry, input) };
    /* An earlier pass has sent the code, and only the configuration has changed since then. */
    int is_repeated = code.previous[0] && lii_json_map_get(a->visited, entry->string);
    char *packed = NULL;
    int result = 0;

    if (is_repeated)
        code.version = code.previous;
    else
        result = choose_code(a, input, text, &code, &packed);
    if (result == 0)
        result = send_changes(a, entry, input, &code, &packed);
    if (a->is_out_of_memory || cJSON_IsInvalid(entry))
        result = lii_apply_no_memory(a);
    if (result == 0 && !is_repeated && record_code(a, entry, text, &code) != LI_OK)
        result = -1;
    if (result == 0 && lii_member(entry, "CodeSha256"))
        a->sent = entry;
    free(packed);
    return result;
}

int lii_apply_code(lii_apply *a, cJSON *entry, cJSON *input)
{
    char *text = cJSON_PrintUnformatted(input);
    int result = 0;

    if (!text)
        return lii_apply_no_memory(a);
    if (has_drifted(a, entry, input))
        result = try_to_keep(a, entry, input, text);
    if (result == 0)
        result = replace_code(a, entry, input, text);
    cJSON_free(text);
    return result < 0 ? -1 : 0;
}
