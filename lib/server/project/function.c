/* function.c - creates and updates the functions and layers of a template, for apply.c. It calls the API only if the code, its location or
 * the configuration has changed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/project/project.h"

static int is_below(const char *path, const char *folder)
{
    size_t len = strlen(folder);

    return len > 1 && strncmp(path, folder, len) == 0 && (path[len] == '/' || path[len] == '\0');
}

/* `sam build` writes its template last: then all of the build is another one. */
static int is_new_build(const char *path, const char *folder)
{
    size_t len = strlen(path);

    return len > 14 && strcmp(path + len - 14, "/template.yaml") == 0 && strstr(path, "/.aws-sam/build/") && strncmp(path, folder, len - 13) == 0;
}

/* Was a file of it saved since the last look? */
static int is_touched(const project *proj, const code_location *location)
{
    const cJSON *path;

    cJSON_ArrayForEach(path, proj->touched)
        if (!template_has(proj->templates.files, path->string) &&
            (is_below(path->string, location->folder) || is_below(path->string, location->packages) || is_new_build(path->string, location->folder) ||
             is_new_build(path->string, location->packages)))
            return 1;
    return 0;
}

static void describe_entry(cJSON *entry, const code_location *location, const char *text)
{
    entry_set(entry, "Code", text);
    entry_set(entry, "Says", location->says);
    entry_set(entry, "Note", location->missing[0] ? location->missing : location->note);
    entry_set(entry, "File", location->file);
}

/* The hash of a package that another function has just brought; "": this one is another. Only at the start, when nobody can remove it meanwhile. */
static const char *find_sent(const work *w, const char *text)
{
    return w->is_start && strcmp(member_text(w->sent, "Code"), text) == 0 ? member_text(w->sent, "CodeSha256") : "";
}

/* packed: its package, NULL: the code is known by its hash; or, without one, the same as before. */
static int send_function(work *w, cJSON *entry, cJSON *input, const char *packed, const char *known)
{
    int is_new = !member_text(entry, "CodeSha256")[0], result = 0;
    cJSON *code = cJSON_CreateObject(), *changed, *own;
    char hash[HASH_SIZE] = "";
    int32_t status;

    cJSON_AddStringToObject(code, known[0] ? "CodeSha256" : "ZipFile", packed ? packed : known);
    if (is_new) {
        cJSON_AddItemToObjectCS(input, "Code", code);
        result = make_ask_hash(w, w->op->make, input, hash, &status);
        cJSON_DetachItemViaPointer(input, code);
        if (status == 409) {                     /* it is there from a life that ended in the middle */
            is_new = 0;
            result = 0;
        }
    }
    if (!is_new && (packed || known[0])) {
        cJSON_AddStringToObject(code, "FunctionName", member_text(input, "FunctionName"));
        result = make_ask_hash(w, "PUT /2015-03-31/functions/{FunctionName}/code", code, hash, &status);
    }
    if (result == 0 && hash[0])
        entry_set(entry, "CodeSha256", hash);
    if (!is_new && result == 0) {
        changed = cJSON_Duplicate(input, 1);
        make_defaults(entry_input(entry, &own), changed);
        cJSON_Delete(own);
        result = make_ask_hash(w, w->op->change, changed, hash, &status);
        cJSON_Delete(changed);
    }
    cJSON_Delete(code);
    return result;
}

static int send_layer(work *w, cJSON *entry, cJSON *input, const char *packed)
{
    cJSON *content = cJSON_AddObjectToObject(input, "Content");
    int result;
    api_response a;

    cJSON_AddStringToObject(content, "ZipFile", packed);
    result = make_ask(w, w->op->make, input, "", &a);
    cJSON_Delete(cJSON_DetachItemViaPointer(input, content));
    if (result == 0)
        entry_set(entry, "Id", member_text(a.body, "LayerVersionArn"));
    cJSON_Delete(a.body);
    return result;
}

/* Sent where its code, its place or its settings are other ones than before. */
int make_coded(work *w, cJSON *entry, cJSON *input)
{
    cJSON *code = cJSON_Parse(w->call->code ? w->call->code : "{}"), *own = NULL;
    int is_function = strcmp(w->op->name, "CreateFunction") == 0, turn = member_text(entry, "Turn")[0] == '1', is_new_code, is_same, result = 0;
    char text[LOCATION_TEXT], *packed = NULL;
    const char *known = "";
    code_location location;

    if (template_locate_code(w->proj, w->call->logical_id, input, code, &location, w->why, sizeof w->why) != 0) {
        cJSON_Delete(code);
        return -1;
    }
    turn ^= !w->is_second && is_touched(w->proj, &location);
    template_describe(&location, turn, text);
    is_new_code = location.text[0] != '\0' || strcmp(member_text(entry, "Code"), text) != 0;
    if (location.text[0]) {
        packed = template_pack(input, &location, text, w->why, sizeof w->why);
        is_new_code = packed && strcmp(member_text(entry, "Code"), packed) != 0;
    }
    is_same = !is_new_code && cJSON_Compare(entry_input(entry, &own), input, 1);
    cJSON_Delete(own);
    if (is_new_code && !packed && is_function)
        known = find_sent(w, text);
    if (is_new_code && !packed && !known[0])
        packed = template_pack(input, &location, text, w->why, sizeof w->why);
    if (!is_same) {
        result = is_new_code && !packed && !known[0] ? -1
                 : is_function                       ? send_function(w, entry, input, is_new_code ? packed : NULL, known)
                                                     : send_layer(w, entry, input, packed ? packed : "");
        note_changed(w, input);
        map_add(w->changed, member_text(input, is_function ? "FunctionName" : "LayerName"));
    }
    if (result == 0) {
        describe_entry(entry, &location, location.text[0] && packed ? packed : text);
        entry_set(entry, "Turn", turn ? "1" : "");
        result = local_code_add(w->proj->runtimes, member_text(entry, is_function ? "CodeSha256" : "Id"), location.folder, location.packages,
                                location.missing);
        w->sent = result == 0 && is_function ? entry : w->sent;
    }
    free(packed);
    cJSON_Delete(code);
    return result;
}
