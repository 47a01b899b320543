/* from_source.c - chooses the source from which a function runs in place of the code that its template names, and tells
 * commands.c and stale.c which saves that covers. from_source.h lists the files that look for a source.
 *
 * Looking reads bundles and walks the project, so a result is kept until the template names other code. */
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "server/reload/from_source.h"

/* Members of li_template_call.code. */
#define ASSET_PATH "\"AssetPath\":"
#define ASSET_IS_BUNDLED "\"AssetIsBundled\":"

/* These are global, because the code may declare the same names. */
#define REQUIRE_BANNER                                                 \
    "import { createRequire as __createRequire } from 'node:module'; " \
    "globalThis.require = __createRequire(import.meta.url); "
#define PATHS_BANNER                                         \
    "import { fileURLToPath as __toPath } from 'node:url'; " \
    "globalThis.__filename = __toPath(import.meta.url); "    \
    "globalThis.__dirname = globalThis.__filename.slice(0, globalThis.__filename.lastIndexOf('/'));"

static int is_runtime(const cJSON *input, const char *language)
{
    return strncmp(member_text(input, "Runtime"), language, strlen(language)) == 0;
}

int from_source_find_handler(const source_search *s, const char *folder, char path[PATH_MAX])
{
    static const char *const of_node[] = { ".ts", ".tsx", ".mts", ".cts", ".js", ".mjs", ".cjs", ".jsx", NULL };
    static const char *const of_others[] = { ".py", "/__init__.py", ".rb", NULL };
    int is_asset = strcmp(folder, s->packaged->folder) == 0;

    for (const char *const *ending = s->is_node ? of_node : of_others; s->module[0] && *ending; ending++) {
        if (snprintf(path, PATH_MAX, "%s/%s%s", folder, s->module, *ending) >= PATH_MAX || access(path, F_OK) != 0)
            continue;
        if (!is_asset || !sources_has_extension(path, SOURCES_TYPESCRIPT))
            return 1;
    }
    return 0;
}

void from_source_refuse(source_search *s, const char *format, ...)
{
    char *note = s->found->note;
    size_t len = (size_t)sprintf(note, NOT_FROM_SOURCE);
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(note + len, sizeof s->found->note - len, format, arguments);
    va_end(arguments);
}

/* ---- the search */

/* In Node.js, the first dot of the last part ends the module. In Python, the last dot does, and the others are slashes. */
static void read_module(source_search *s)
{
    const char *handler = member_text(s->input, "Handler");
    const char *slash = strrchr(handler, '/');
    const char *last_part = slash ? slash : handler;
    const char *end = s->is_node ? strchr(last_part, '.') : strrchr(handler, '.');

    if (!end)
        return;
    if (strncmp(handler, "./", 2) == 0 && end > handler + 2)
        handler += 2;
    snprintf(s->module, sizeof s->module, "%.*s", (int)(end - handler), handler);
    for (char *dot = s->module; !s->is_node && (dot = strchr(dot, '.')) != NULL;)
        *dot = '/';
}

/* If --code names the handler's own JavaScript file, that runs from its folder and needs no esbuild, unless
 * --from-source is given. Returns 0 if --code names no entry. */
static int find_given_entry(const source_search *s, const char *given, char entry[PATH_MAX])
{
    char folder[PATH_MAX], handler[PATH_MAX];
    struct stat info;

    if (!s->is_node || !realpath(given, entry) || stat(entry, &info) != 0 || !S_ISREG(info.st_mode))
        return 0;
    if (sources_has_extension(entry, SOURCES_TYPESCRIPT " .jsx "))
        return 1;
    if (!sources_has_extension(entry, SOURCES_JAVASCRIPT))
        return 0;
    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(entry, '/') - entry), entry);
    return s->pipeline->proj->context->options.from_source || !from_source_find_handler(s, folder, handler);
}

/* The output has the name that the handler needs. Of two equal options, esbuild takes the later one. */
static void finish_arguments(source_search *s)
{
    const server_options *o = &s->pipeline->proj->context->options;
    function_source *found = s->found;
    char **arguments = list_add(list_new(), "%s=%s", s->module, found->entry);

    if (!found->folder[0])
        snprintf(found->folder, sizeof found->folder, "%.*s", (int)(strrchr(found->entry, '/') - found->entry),
                 found->entry);
    arguments = list_add(list_add(arguments, "--bundle"), "--platform=node");
    arguments = list_add(list_add(arguments, "--target=es2022"), "--external:/opt/*");
    arguments = list_add(arguments, "--format=%s", s->is_module ? "esm" : "cjs");
    if (s->is_module)
        arguments = list_add(arguments, "--out-extension:.js=.mjs");
    if (s->is_module && s->needs_require)
        arguments = list_add(arguments, "--banner:js=%s%s", REQUIRE_BANNER, s->lacks_paths ? "" : PATHS_BANNER);
    arguments = list_add_all(arguments, found->arguments);
    for (int i = 0; i < o->n_esbuild_options; i++)
        arguments = list_add(arguments, "%s", o->esbuild_options[i]);
    list_free(found->arguments);
    found->arguments = arguments;
    snprintf(found->module, sizeof found->module, "%s", s->module);
}

/* Returns whether the code is that of a framework. */
static int search_packaged(source_search *s, const li_template_call *call)
{
    const li_project_code *packaged;

    if (li_project_locate_code(s->pipeline->proj->templates, call, call->input, NULL, &packaged, NULL) != LI_OK)
        return 0;
    s->packaged = packaged;
    return from_source_search_cdk(s) || from_source_search_serverless(s);
}

static void search(source_search *s, const li_template_call *call, const char *given)
{
    function_source *found = s->found;

    read_module(s);
    if (given && !find_given_entry(s, given, s->given))
        return;
    found->is_given = given != NULL;
    found->is_of_framework = search_packaged(s, call);
    if (given && !found->entry[0]) {
        strcpy(found->entry, s->given);
        found->arguments = list_add(list_add(found->arguments, "--external:aws-sdk"), "--external:@aws-sdk/*");
        s->is_module = sources_has_extension(s->given, " .mts .mjs ");
        s->needs_require = 1;
    }
    if (found->entry[0])
        finish_arguments(s);
}

/* A handler that was saved during `cdk synth` differs from its copy, but its folder is still the source. */
static void keep_folder(const source_search *s, const char *previous)
{
    char handler[PATH_MAX];

    if (s->found->note[0] && previous[0] && from_source_find_handler(s, previous, handler)) {
        snprintf(s->found->folder, sizeof s->found->folder, "%s", previous);
        s->found->note[0] = '\0';
    }
}

static void renew_source(pipeline *p, const li_template_call *call, const char *given, function_source *found)
{
    static const li_project_code nowhere = { .folder = "", .zip = "" };
    cJSON *input = cJSON_Parse(call->input);
    source_search s = { .pipeline = p,
                        .id = call->logical_id,
                        .input = input,
                        .packaged = &nowhere,
                        .is_asset = call->code && strstr(call->code, ASSET_PATH),
                        .is_bundled_asset = call->code && strstr(call->code, ASSET_IS_BUNDLED),
                        .is_node = is_runtime(input, "nodejs"),
                        .found = found };
    char previous[PATH_MAX];

    strcpy(previous, found->entry[0] ? "" : found->folder);
    list_free(found->arguments);
    *found = (function_source){ .arguments = list_new() };
    search(&s, call, given);
    keep_folder(&s, previous);
    cJSON_Delete(input);
}

/* Returns NULL after logging that memory has run out. */
static known_source *find_known(pipeline *p, const li_template_call *call)
{
    lii_table *known = &p->from_source.known;
    char key[DEPLOY_KEY_SIZE];
    size_t len = deploy_make_key(call, key);
    known_source *found = lii_table_get(known, key, len);

    if (found)
        return found;
    found = lii_table_reserve(known, 1) == LI_OK ? calloc(1, sizeof *found) : NULL;
    if (found)
        lii_table_put(known, memcpy(found->key, key, len), len, found, NULL);
    else
        log_line(LI_LOG_WARN, "out of memory: %s does not run from source", call->logical_id);
    return found;
}

const function_source *from_source_find(pipeline *p, const li_template_call *call)
{
    const server_context *context = p->proj->context;
    const char *given = deploy_find_given_code(p->proj, call->logical_id);
    int is_asked_for = given || (context->options.from_source && !commands_have_id(p, call->logical_id));
    known_source *known;
    uint64_t stamp;

    if (context->is_shared || !is_asked_for)
        return NULL;
    known = find_known(p, call);
    if (!known)
        return NULL;
    stamp = 31 * deploy_hash_call(call) + lii_hash(call->input, strlen(call->input));
    if (known->stamp != stamp)
        renew_source(p, call, given, &known->source);
    known->stamp = stamp;
    return known->source.is_given || known->source.is_of_framework ? &known->source : NULL;
}

/* ---- saved files */

void from_source_begin_renewal(pipeline *p)
{
    p->from_source.n_units = 0;
    p->from_source.has_other_bundles = 0;
    set_clear(&p->from_source.folders);
}

void from_source_note_use(pipeline *p, const function_source *source)
{
    p->from_source.n_units++;
    if (!source->entry[0])
        set_add(&p->from_source.folders, source->folder);
}

/* CDK's copies, and the frameworks' own functions for custom resources, have no file that a bundle has too. */
void from_source_note_packaged(pipeline *p, const li_template_call *call, const cJSON *input)
{
    const char *code = call->code ? call->code : "";
    int is_copy = strstr(code, ASSET_PATH) && !strstr(code, ASSET_IS_BUNDLED);

    if (is_runtime(input, "nodejs") && !is_copy && !strstr(code, "/custom-resources.zip\""))
        p->from_source.has_other_bundles = 1;
}

/* Documents and tests, and the temporary files of editors. */
static int is_never_deployed(const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    int is_named_as_test = strstr(name, ".test.") || strstr(name, ".spec.");

    if (sources_has_extension(path, " .md .rst .adoc "))
        return 1;
    if (strcasecmp(name, "README") == 0 || strcasecmp(name, "README.txt") == 0)
        return 1;
    if (is_named_as_test && sources_has_extension(path, SOURCES_TYPESCRIPT SOURCES_JAVASCRIPT))
        return 1;
    return access(path, F_OK) != 0 && !sources_is_source(path, SOURCES_ALL);
}

/* The scripts of a CDK app are its stacks, even if the app is in the folder of a function. */
static int is_in_source_folder(const pipeline *p, const char *path)
{
    char folder[PATH_MAX];
    char *slash;

    if (!sources_has_extension(path, SOURCES_SCRIPTS) || strncmp(strrchr(path, '/'), "/serverless.", 12) == 0)
        return 0;
    snprintf(folder, sizeof folder, "%s", path);
    while ((slash = strrchr(folder, '/')) != NULL) {
        *slash = '\0';
        if (lii_path_exists("%s/cdk.json", folder))
            return 0;
        if (set_has(&p->from_source.folders, folder))
            return 1;
    }
    return 0;
}

int from_source_runs(const pipeline *p, const char *path)
{
    if (is_never_deployed(path))
        return 0;
    if (sources_has_extension(path, SOURCES_TYPESCRIPT SOURCES_JAVASCRIPT) && bundles_have_source(p, path))
        return 1;
    return is_in_source_folder(p, path);
}

/* A document may be in an asset, such as the text of a mail. A new script matters only when another imports it, whose
 * save then decides. */
static int covers_file(const pipeline *p, const char *path)
{
    if (from_source_is_copied(p, path) || sources_is_dotenv(path))
        return 0;
    if (is_never_deployed(path))
        return 1;
    if (!sources_has_extension(path, SOURCES_TYPESCRIPT SOURCES_JAVASCRIPT))
        return is_in_source_folder(p, path);
    if (commands_is_new_script(p, path))
        return 1;
    return !p->from_source.has_other_bundles && from_source_runs(p, path);
}

typedef struct folder_check {
    const pipeline *pipeline;
    int is_covered;
} folder_check;

static void check_file(void *user, const char *path, const struct stat *info)
{
    folder_check *check = user;

    (void)info;
    if (!covers_file(check->pipeline, path))
        check->is_covered = 0;
}

/* A new folder stands for all that is in it. */
int from_source_covers(const pipeline *p, const char *path)
{
    folder_check check = { p, 1 };
    struct stat info;

    if (p->from_source.n_units == 0)
        return 0;
    if (stat(path, &info) != 0 || !S_ISDIR(info.st_mode))
        return covers_file(p, path);
    sources_each(path, check_file, &check);
    return check.is_covered;
}
