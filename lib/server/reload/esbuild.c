/* esbuild.c - gets the arguments of esbuild from the library, and reads from esbuild's results which files a bundle is
 * made of. bundles.c calls it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/reload/pipeline.h"

enum { EXTENDS_DEPTH_MAX = 20 };

static cJSON *read_package_of(const char *command)
{
    char path[PATH_TEXT + 20];

    snprintf(path, sizeof path, "%.*s/package.json", (int)(strlen(command) - strlen("/bin/esbuild")), command);
    return read_json_file(path);
}

int esbuild_is_same_version(const char *script, const char *program)
{
    cJSON *of_script = read_package_of(script);
    cJSON *of_program = read_package_of(program);
    const char *version = member_text(of_script, "version");
    int is_same = version[0] && strcmp(version, member_text(of_program, "version")) == 0;

    cJSON_Delete(of_script);
    cJSON_Delete(of_program);
    return is_same;
}

/* ---- the arguments */

/* Takes the array. */
static char **add_array(char **arguments, cJSON *array)
{
    const cJSON *each;

    if (!lii_doc_is_complete(array))
        arguments = list_add_all(arguments, NULL);
    cJSON_ArrayForEach(each, array)
        arguments = list_add(arguments, "%s", each->valuestring);
    cJSON_Delete(array);
    return arguments;
}

char **esbuild_add_api_option(char **arguments, const char *key, const cJSON *option, const char *source)
{
    cJSON *array = cJSON_CreateArray();

    li_private_esbuild_add_api_option(array, key, option, source);
    return add_array(arguments, array);
}

char **esbuild_make_arguments(const cJSON *code, const cJSON *input, const char *source)
{
    cJSON *array = cJSON_CreateArray();

    li_private_esbuild_add_arguments(array, code, member_text(input, "Handler"), source);
    return add_array(list_new(), array);
}

/* ---- the settings */

static void add_tsconfig(text_set *paths, const char *path, int depth);

/* The name is a path or a package, and may lack ".json". Installed packages are not watched, but linked ones are. */
static void add_extended(text_set *paths, const char *config, const char *name, int depth)
{
    static const char *const endings[] = { ".json", "/tsconfig.json", "" };
    char folder[PATH_TEXT], below[PATH_TEXT], path[2 * PATH_TEXT], real[PATH_MAX];

    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(config, '/') - config), config);
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
        snprintf(below, sizeof below, "node_modules/%.2000s%s", name, endings[i]);
        if (name[0] == '.' || name[0] == '/')
            snprintf(path, sizeof path, "%s/%.2000s%s", name[0] == '/' ? "" : folder, name, endings[i]);
        else if (!sources_find_above(folder, below, path))
            continue;
        if (!realpath(path, real))
            continue;
        if (!strstr(real, "/node_modules/"))
            add_tsconfig(paths, real, depth + 1);
        return;
    }
}

/* The file may have comments and trailing commas, so only the value of "extends" is parsed. It is a name or a list. */
static void add_tsconfig(text_set *paths, const char *path, int depth)
{
    static const char member[] = "\"extends\":";
    const char *why, *at;
    size_t len;
    char *text;

    if (!set_add(paths, path) || depth > EXTENDS_DEPTH_MAX)
        return;
    text = lii_file_read(path, &len, &why);
    if (!text)
        return;
    cJSON_Minify(text);
    at = strstr(text, member);
    if (at)
        at += strlen(member);
    while (at) {
        cJSON *name = cJSON_ParseWithOpts(at + strspn(at, "[,"), &at, 0);
        int is_name = cJSON_IsString(name);

        if (is_name)
            add_extended(paths, path, name->valuestring, depth);
        cJSON_Delete(name);
        if (!is_name || strncmp(at, ",\"", 2) != 0)
            break;
    }
    free(text);
}

/* esbuild applies the nearest of these files to each source. */
static void add_nearest_settings(text_set *paths, const char *folder)
{
    char path[PATH_TEXT];

    if (sources_find_above(folder, "package.json", path))
        set_add(paths, path);
    if (sources_find_above(folder, "tsconfig.json", path) || sources_find_above(folder, "jsconfig.json", path))
        add_tsconfig(paths, path, 0);
}

void esbuild_add_settings(text_set *paths, const char *source, char *const *arguments)
{
    static const char *const locks[] = { "package-lock.json", "yarn.lock", "pnpm-lock.yaml" };
    static const char option[] = "--tsconfig=";
    char path[2 * PATH_TEXT];

    add_nearest_settings(paths, source);
    snprintf(path, sizeof path, "%s/tsconfig.json", source);
    set_add(paths, path); /* it may be created */
    for (size_t i = 0; i < sizeof locks / sizeof locks[0]; i++)
        if (sources_find_above(source, locks[i], path))
            set_add(paths, path);
    for (; *arguments; arguments++) {
        const char *name = *arguments + strlen(option);

        if (strncmp(*arguments, option, strlen(option)) != 0)
            continue;
        snprintf(path, sizeof path, "%s/%.4000s", name[0] == '/' ? "" : source, name);
        add_tsconfig(paths, path, 0);
    }
}

/* ---- the inputs */

/* name is relative to the folder in which esbuild has run. Returns 0 if there is no such file. */
static int resolve_name(const char *source, const char *name, size_t len, char real[PATH_MAX])
{
    char path[2 * PATH_TEXT];

    snprintf(path, sizeof path, "%s/%.*s", name[0] == '/' ? "" : source, (int)len, name);
    return realpath(path, real) != NULL;
}

/* An import with a variable, such as require(`./lang/${name}.json`), includes any new file that matches. The metafile
 * has it as a pattern with stars. */
static void add_pattern_folders(text_set *paths, const char *folder, const cJSON *input)
{
    const cJSON *each;
    char real[PATH_MAX];

    cJSON_ArrayForEach(each, cJSON_GetObjectItemCaseSensitive(input, "imports")) {
        const char *pattern = member_text(each, "path");
        const char *star = strchr(pattern, '*');
        const char *slash = star ? memrchr(pattern, '/', (size_t)(star - pattern)) : NULL;

        if (slash && resolve_name(folder, pattern, (size_t)(slash - pattern), real))
            set_add(paths, real);
    }
}

/* An import without an extension prefers TypeScript to JavaScript, and a file to a folder's index. So these files would
 * take the place of an input if they were created. */
static void add_rivals(text_set *paths, const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    const char *extension = strrchr(name, '.');
    char rival[2 * PATH_TEXT + 10];

    if (extension && !strstr(".ts .tsx", extension)) {
        snprintf(rival, sizeof rival, "%.*s.ts", (int)(extension - path), path);
        set_add(paths, rival);
        set_add(paths, strcat(rival, "x"));
    }
    if (strncmp(name, "index.", strlen("index.")) == 0 && name - 1 > path) {
        snprintf(rival, sizeof rival, "%.*s.js", (int)(name - 1 - path), path);
        set_add(paths, rival);
        add_rivals(paths, rival);
    }
}

/* Installed packages are too many to watch. */
void esbuild_add_inputs(text_set *paths, const char *source, const char *metafile)
{
    cJSON *document = read_json_file(metafile);
    text_set folders = TEXT_SET_EMPTY;
    char path[2 * PATH_TEXT], real[PATH_MAX];
    const cJSON *each;

    cJSON_ArrayForEach(each, cJSON_GetObjectItemCaseSensitive(document, "inputs")) {
        const char *name = each->string;

        if (!name || strstr(name, "node_modules/") || !resolve_name(source, name, strlen(name), real))
            continue;
        snprintf(path, sizeof path, "%s/%.4000s", name[0] == '/' ? "" : source, name);
        set_add(paths, path);
        set_add(paths, real);
        add_rivals(paths, real);
        *strrchr(real, '/') = '\0';
        if (set_add(&folders, real))
            add_nearest_settings(paths, real);
        add_pattern_folders(paths, real, each);
    }
    set_clear(&folders);
    cJSON_Delete(document);
}

/* ---- the messages */

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return *line ? line + 1 : line;
}

/* A message begins at the left margin, and its other lines are indented or empty. Its first location is on a line such as
 * "    ../lib/a.ts:3:7:", whose path depends on the bundle's folder. */
size_t esbuild_read_message(const char *output, const char *source, text_set *paths, uint64_t *hash)
{
    const char *line = next_line(output);
    int is_located = 0;
    char real[PATH_MAX];

    *hash = lii_hash(output, (size_t)(line - output));
    for (; line[0] == ' ' || line[0] == '\n'; line = next_line(line)) {
        size_t len = strcspn(line, "\n");
        size_t name_end = strcspn(line, ":\n");

        if (is_located || strspn(line, " ") != 4 || line[len - 1] != ':')
            continue;
        is_located = resolve_name(source, line + 4, name_end - 4, real);
        if (!is_located)
            continue;
        *hash += 31 * lii_hash(real, strlen(real)) + lii_hash(line + name_end, len - name_end);
        if (!strstr(real, "/node_modules/"))
            set_add(paths, real);
    }
    return (size_t)(line - output);
}
