/* code.c - locates the code of a project's functions and layers: in the folder that the template names, in the output
 * of `sam build`, or among the assets that CDK and the Serverless Framework leave beside the template. */
#include "base/error.h"
#include "base/slice.h"
#include "template/project/project.h"

/* One call of li_project_locate_code. */
typedef struct code_search {
    li_project *project;
    const char *id, *runtime, *handler;
    const cJSON *code; /* li_template_call.code */
    li_error *err;
    int is_given; /* the caller has given the path */
    int is_layer;
} code_search;

static void put_text(char *out, size_t size, const char *text)
{
    lii_slice_copy(out, size, lii_slice(text, LI_Z));
}

static void note_code_problem(li_project *p, lii_diagnostic_code code, const char *subject, const char *effect,
                              const char *remedy)
{
    p->location.problem = (lii_diagnostic){
        .kind = LII_DIAGNOSTIC_BLOCKING, .code = code, .subject = subject, .effect = effect, .remedy = remedy
    };
}

const lii_diagnostic *li_private_project_get_code_problem(const li_project *p)
{
    return &p->location.problem;
}

/* A path in a template is relative to the template's folder. */
static const char *make_absolute(const li_project *p, const char *path, char out[2 * LII_PATH_SIZE])
{
    if (lii_path_is_absolute(path))
        snprintf(out, 2 * LII_PATH_SIZE, "%.4000s", path);
    else
        snprintf(out, 2 * LII_PATH_SIZE, "%s/%.4000s", p->root->folder, path);
    return out;
}

/* ---- CDK's assets */

static void read_assets(void *user, const char *name)
{
    li_project *p = user;
    char path[2 * LII_PATH_SIZE];
    const char *why;
    size_t len = 0;
    char *text = lii_file_read(make_absolute(p, name, path), &len, &why);
    cJSON *assets = NULL;
    const cJSON *files, *file;

    if (text && lii_doc_parse(text, len, &assets) == LI_E_NOMEM)
        p->is_out_of_memory = 1;
    files = lii_member(assets, "files");
    if (cJSON_IsObject(files)) {
        cJSON_ArrayForEach(file, files) {
            if (!lii_json_map_set(p->root->assets, file->string, "Path",
                                  lii_member_text(lii_member(file, "source"), "path")))
                p->is_out_of_memory = 1;
        }
    }
    cJSON_Delete(assets);
    free(text);
}

const char *lii_project_find_asset(li_project *p, const char *name)
{
    char hash[200];

    if (!p->root->assets) {
        p->root->assets = lii_json_map_new(NULL);
        if (p->root->assets)
            lii_folder_each(p->root->folder, ".assets.json", read_assets, p);
        else
            p->is_out_of_memory = 1;
    }
    snprintf(hash, sizeof hash, "%.*s", (int)strcspn(name, "."), name);
    return lii_member_text(lii_json_map_get(p->root->assets, hash), "Path");
}

/* ---- a folder, or its build */

static int is_script(const char *runtime)
{
    return strncmp(runtime, "python", 6) == 0 || strncmp(runtime, "nodejs", 6) == 0 || strncmp(runtime, "ruby", 4) == 0;
}

static int has_file(const lii_code_source *s, const char *name)
{
    return lii_path_exists("%s/%.190s", s->real, name);
}

static void note_found(void *user, const char *name)
{
    (void)name;
    *(int *)user = 1;
}

static int has_file_ending(const lii_code_source *s, const char *suffix)
{
    int is_found = 0;

    lii_folder_each(s->real, suffix, note_found, &is_found);
    return is_found;
}

/* Returns NULL if the file cannot be read. The caller frees the text. */
static char *read_source_file(const lii_code_source *s, const char *name)
{
    char path[LII_PATH_SIZE + 40];
    const char *why;
    size_t len;

    snprintf(path, sizeof path, "%s/%s", s->real, name);
    return lii_file_read(path, &len, &why);
}

/* Whether the file has a line that is not a comment and begins with the prefix. */
static int has_line(const lii_code_source *s, const char *name, const char *prefix)
{
    char *text = read_source_file(s, name);
    const char *line = text ? text : "";
    int is_found = 0;

    for (; !is_found && *(line += strspn(line, " \t\r\n")); line += strcspn(line, "\n"))
        is_found = line[0] != '#' && strncmp(line, prefix, strlen(prefix)) == 0;
    free(text);
    return is_found;
}

static int has_node_dependencies(const lii_code_source *s)
{
    char *text = read_source_file(s, "package.json");
    cJSON *package = text ? cJSON_Parse(text) : NULL;
    int has = cJSON_GetArraySize(lii_member(package, "dependencies")) > 0 ||
              cJSON_GetArraySize(lii_member(package, "optionalDependencies")) > 0;

    cJSON_Delete(package);
    free(text);
    return has;
}

/* Whether the folder lists dependencies that do not seem to be installed. runtime is the first letter of its name. */
static int has_packages(lii_code_source *s, char runtime)
{
    if (s->asked == runtime)
        return s->has_packages;
    s->asked = runtime;
    if (runtime == 'p')
        s->has_packages = has_line(s, "requirements.txt", "");
    else if (runtime == 'r')
        s->has_packages = !has_file(s, "vendor/bundle") && has_line(s, "Gemfile", "gem");
    else
        s->has_packages = !has_file(s, "node_modules") && has_node_dependencies(s);
    return s->has_packages;
}

/* Whether the folder has the project file from which `sam build` compiles a function without a BuildMethod. */
static int has_project_file(const lii_code_source *s, const char *runtime)
{
    if (strncmp(runtime, "java", 4) == 0)
        return has_file(s, "pom.xml") || has_file(s, "build.gradle") || has_file(s, "build.gradle.kts");
    if (strncmp(runtime, "dotnet", 6) == 0)
        return has_file_ending(s, "proj");
    if (strcmp(runtime, "go1.x") == 0)
        return has_file_ending(s, ".go");
    return strncmp(runtime, "provided", 8) == 0 && has_file(s, "Makefile");
}

/* A template in .aws-sam is the output of `sam build`, and CDK has bundled its assets already. */
static int is_built_by_sam(const code_search *search)
{
    const char *name = strrchr(search->project->source.real, '/');
    int is_asset = name && strncmp(name, "/asset.", 7) == 0;

    return !is_asset && !strstr(search->project->root->folder, "/.aws-sam/");
}

/* Whether a compiled function has only its source, and `sam build` can build that. Any other folder is run as it is: it
 * may be the output of another tool, or a layer may have its bootstrap. */
static int needs_build(const code_search *search, const char *method)
{
    const li_project *p = search->project;
    int is_go = strcmp(search->runtime, "go1.x") == 0;

    if (!search->runtime[0] || !is_built_by_sam(search) || has_file(&p->source, "bootstrap"))
        return 0;
    if (is_go && search->handler[0] && has_file(&p->source, search->handler))
        return 0;
    return method[0] || has_project_file(&p->source, search->runtime);
}

/* A layer has no runtime, but its BuildMethod may name one. Only the server can put a layer's source below python/ or
 * nodejs/, so other callers get the build. */
static const char *find_language(const code_search *search, const char *method)
{
    int is_interpreted = strncmp(method, "python", 6) == 0 || strncmp(method, "nodejs", 6) == 0;

    if (search->is_layer && is_interpreted && search->project->flags & LI_PROJECT_COMMAND_LINE)
        return method;
    return search->runtime;
}

/* Python and Node run from their source folder, so that an edit takes effect, and get their dependencies from a build.
 * Compiled code runs from the build. So does Ruby if there is one, because Bundler looks for gems beside the code. A
 * folder that the caller has given is never replaced by a build. */
static void choose_folder(const code_search *search)
{
    li_project *p = search->project;
    lii_code_location *location = &p->location;
    const char *method = lii_member_text(search->code, "BuildMethod");
    const char *uri = lii_member_text(lii_json_map_get(p->root->builds, search->id), "CodeUri");
    const char *language = find_language(search, method);
    /* a runtime as the method only installs packages */
    int is_compiled = !is_script(language) || (method[0] && !is_script(method));
    char build[2 * LII_PATH_SIZE];
    const char *packages = search->runtime[0] == 'n' ? "/node_modules" : "";
    const char *shown;
    int has_build;

    snprintf(build, sizeof build, "%s/.aws-sam/build/%.4000s", p->root->folder, uri);
    has_build = uri[0] && lii_file_exists(build, NULL);
    if (has_build && !search->is_given && lii_build_is_of_other_source(p, uri, p->source.real))
        has_build = 0;
    if (has_build && strncmp(search->runtime, "ruby", 4) == 0)
        is_compiled = 1;
    if (is_compiled && search->is_given)
        has_build = 0;
    location->code.source = p->source.real;
    put_text(location->folder, sizeof location->folder, is_compiled && has_build ? build : p->source.real);
    shown = strstr(location->folder, "/.aws-sam/build/");
    if (shown)
        put_text(location->name, sizeof location->name, shown + 1);
    if (is_compiled)
        location->code.is_unbuilt = !has_build && !search->is_given && needs_build(search, method);
    else if (has_build)
        snprintf(location->packages, sizeof location->packages, "%.*s%s", LII_PATH_SIZE - 20, build, packages);
    else if (is_built_by_sam(search) && has_packages(&p->source, language[0]))
        location->code.note = "run `sam build` to install its dependencies";
    if (!location->code.is_unbuilt)
        return;
    note_code_problem(p, LII_PROBLEM_NOT_BUILT, p->source.real, "the function is not built",
                      "run `sam build` in the template's directory, or give your own build command with --build");
    snprintf(location->missing, sizeof location->missing,
             "%.255s is not built: run `sam build` in the template's directory%s", search->id,
             lii_project_option_name(p, ", or give your own build command with --build", ""));
}

/* ---- a path */

/* Fills in the source. Returns NULL, or why the path cannot be used. */
static const char *find_source(lii_code_source *s, const char *path)
{
    const char *why;

    if (strcmp(s->path, path) == 0)
        return NULL;
    s->path[0] = '\0';
    s->asked = '\0';
    why = lii_path_resolve(path, s->real);
    if (why)
        return why;
    if (!lii_file_exists(s->real, &s->info))
        return "it cannot be read";
    put_text(s->path, sizeof s->path, path);
    return NULL;
}

static int is_source_file(const char *path)
{
    const char *dot = strrchr(path, '.');

    if (!dot)
        return 0;
    return strcmp(dot, ".py") == 0 || strcmp(dot, ".js") == 0 || strcmp(dot, ".mjs") == 0 || strcmp(dot, ".cjs") == 0;
}

/* Only the server can run such a file, which it bundles. */
static int is_entry_file(const code_search *search, const char *path)
{
    const char *dot = strrchr(path, '.');

    if (!dot || !search->is_given || !(search->project->flags & LI_PROJECT_COMMAND_LINE))
        return 0;
    return lii_is_listed(".ts .tsx .mts .cts .jsx", dot);
}

/* rest follows the path in the message. */
static li_status refuse_code_path(const code_search *search, const char *uri, const char *joint, const char *rest)
{
    lii_code_location *location = &search->project->location;

    snprintf(location->missing, sizeof location->missing, "CodeUri %.280s%s%s", uri, joint, rest);
    note_code_problem(search->project, LII_PROBLEM_MISSING_CODE, location->path, location->missing,
                      "Build the code, or pass --build COMMAND or --code LOGICAL_ID=PATH");
    return lii_error(search->err, LI_E_NOT_FOUND, LI_DETAIL_NONE, uri, "%s", location->missing);
}

/* Several projects may have the same CodeUri, so their code is shown relative to the working directory. */
static void name_among_projects(lii_code_location *location)
{
    const char *path = location->folder[0] ? location->folder : location->code.zip;
    char here[LII_PATH_SIZE];

    if (!lii_path_resolve(".", here) && strncmp(path, here, strlen(here)) == 0) {
        const char *rest = path + strlen(here);

        if (rest[0] == '/')
            path = rest + 1;
        else if (!rest[0])
            path = ".";
    }
    put_text(location->name, sizeof location->name, path);
}

static li_status locate_path(const code_search *search, const char *uri)
{
    lii_code_location *location = &search->project->location;
    lii_code_source *s = &search->project->source;
    const char *why = find_source(s, make_absolute(search->project, uri, location->path));

    put_text(location->name, sizeof location->name, uri);
    if (why)
        return refuse_code_path(search, uri, ": ", why);
    if (!s->info.is_folder && is_entry_file(search, uri)) {
        note_code_problem(search->project, LII_PROBLEM_OTHER, NULL,
                          "an entry file is bundled only for a Node.js function, and not in a cluster",
                          "give --code a folder or a zip file");
        snprintf(location->missing, sizeof location->missing,
                 "%.255s is not built: an entry file is bundled only for a Node.js function, and not in a cluster",
                 search->id);
    }
    /* `sam deploy` zips a source file; here it runs from its folder */
    if (!s->info.is_folder && (is_source_file(uri) || location->missing[0])) {
        *strrchr(location->path, '/') = '\0';
        why = find_source(s, location->path);
    }
    if (why || (!s->info.is_folder && !lii_file_begins_with(s->real, "PK")))
        return refuse_code_path(search, uri, " ",
                                "must be a directory or a zip file; give the directory that contains this file");
    if (s->info.is_folder) {
        choose_folder(search);
    } else {
        location->code.zip = s->real;
        location->code.modified_ns = s->info.modified_ns;
    }
    if (search->project->n_roots > 1)
        name_among_projects(location);
    return LI_OK;
}

/* The code is in S3, but CDK and the Serverless Framework leave a copy beside the template. */
static li_status locate_stored(const code_search *search)
{
    li_project *p = search->project;
    const char *key = lii_member_text(lii_member(search->code, "Code"), "S3Key");
    const char *name = strrchr(key, '/') ? strrchr(key, '/') + 1 : key;
    char path[2 * LII_PATH_SIZE];

    if (key[0] && lii_file_exists(make_absolute(p, name, path), NULL))
        return locate_path(search, name);
    if (key[0] && lii_project_find_asset(p, name)[0])
        return locate_path(search, lii_project_find_asset(p, name));
    put_text(p->location.name, sizeof p->location.name, "S3");
    note_code_problem(p, LII_PROBLEM_OTHER, NULL,
                      search->is_layer ? "The layer is in S3, so functions run without it"
                                       : "The code of the function is in S3",
                      "Give a local copy with --code LOGICAL_ID=PATH");
    snprintf(p->location.missing, sizeof p->location.missing, "The code of %.255s is in S3%s", search->id,
             lii_project_option_name(p, ". Give a local copy with --code LOGICAL_ID=PATH", ""));
    return LI_OK;
}

static li_status locate(const code_search *search)
{
    lii_code_location *location = &search->project->location;
    const cJSON *code = search->code;
    const char *uri = lii_member_text(code, "CodeUri");
    const char *asset = lii_member_text(code, "AssetPath");

    if (lii_inline_code(code)[0]) {
        location->code.is_inline = 1;
        put_text(location->name, sizeof location->name, "the template");
        return LI_OK;
    }
    if (asset[0])
        return locate_path(search, asset);
    if (strncmp(uri, "s3://", 5) == 0 || lii_member(code, "Code") || cJSON_IsObject(lii_member(code, "CodeUri")))
        return locate_stored(search);
    return locate_path(search, uri[0] ? uri : ".");
}

static void clear_location(lii_code_location *l)
{
    l->path[0] = l->folder[0] = l->packages[0] = l->name[0] = l->missing[0] = '\0';
    l->problem = (lii_diagnostic){ .effect = NULL };
    l->code = (li_project_code){ .size = sizeof l->code,
                                 .path = l->path,
                                 .source = "",
                                 .folder = l->folder,
                                 .packages = l->packages,
                                 .zip = "",
                                 .missing = l->missing,
                                 .name = l->name,
                                 .note = "" };
}

li_status li_project_locate_code(li_project *p, const li_template_call *call, const char *input, const char *path,
                                 const li_project_code **out, li_error *err)
{
    char real[LII_PATH_SIZE];
    cJSON *members, *code;
    code_search search;
    li_status status;

    if (!p || !call || !input || !out)
        return lii_is_null(err, "project, call, input or code");
    members = cJSON_Parse(input);
    code = cJSON_Parse(call->code);
    search = (code_search){ .project = p,
                            .id = call->logical_id,
                            .runtime = lii_member_text(members, "Runtime"),
                            .handler = lii_member_text(members, "Handler"),
                            .code = code,
                            .err = err,
                            .is_given = path != NULL,
                            .is_layer = strcmp(call->name, "PublishLayerVersion") == 0 };
    p->root = lii_roots_find(p, call);
    clear_location(&p->location);
    if (path && !lii_path_resolve(path, real)) /* the caller's path is relative to the current directory */
        path = real;
    if (!members || (call->code && !code))
        status = lii_no_memory(err, "the location of code");
    else if (path)
        status = locate_path(&search, path);
    else
        status = locate(&search);
    cJSON_Delete(members);
    cJSON_Delete(code);
    if (status == LI_OK)
        *out = &p->location.code;
    return status;
}

const li_project_code *lii_project_find_code(li_project *p, const li_template_call *call, const char *input)
{
    li_error err = LI_ERROR_INIT;
    const li_project_code *code = NULL;

    if (strstr(input, "\"PackageType\":\"Image\""))
        snprintf(err.text, sizeof err.text, "%.200s is a container image", call->logical_id);
    else if (li_project_locate_code(p, call, input, NULL, &code, &err) == LI_OK)
        return code;
    if (err.status == LI_E_NOMEM)
        p->is_out_of_memory = 1;
    clear_location(&p->location);
    put_text(p->location.missing, sizeof p->location.missing, err.text);
    return &p->location.code;
}
