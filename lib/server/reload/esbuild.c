/* esbuild.c - turns a function's BuildProperties into arguments of esbuild, by the rules of `sam build`, and reads from
 * the results which files a bundle is made of. bundles.c calls it. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/reload/pipeline.h"

enum { ERROR_FILES_MAX = 100 };

int esbuild_find_above(const char *folder, const char *name, char out[PATH_TEXT])
{
    size_t len;

    for (len = strlen(folder) + 1; len-- > 0;)
        if (strchr("/", folder[len]) && snprintf(out, PATH_TEXT, "%.*s/%s", (int)len, folder, name) < PATH_TEXT &&
            access(out, F_OK) == 0)
            return 1;
    return 0;
}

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

/* The prefix keeps a name from being read as an option. A name without an extension means TypeScript first. */
static char **add_entry_point(char **arguments, const char *source, const char *name, size_t len)
{
    const char *prefix = name[0] == '/' ? "" : "./";
    const char *slash = memrchr(name, '/', len);
    const char *file = slash ? slash : name;
    char path[2 * PATH_TEXT];

    if (memchr(file, '.', len - (size_t)(file - name)))
        return list_add(arguments, "%s%.*s", prefix, (int)len, name);
    snprintf(path, sizeof path, "%s/%.*s.js", source, (int)len, name);
    if (access(path, F_OK) == 0) {
        path[strlen(path) - 2] = 't';
        if (access(path, F_OK) != 0)
            return list_add(arguments, "%s%.*s.js", prefix, (int)len, name);
    }
    return list_add(arguments, "%s%.*s.ts", prefix, (int)len, name);
}

static char **add_entry_points(char **arguments, const cJSON *list, const char *handler, const char *source)
{
    const cJSON *each;

    if (cJSON_GetArraySize(list) == 0) {
        if (strncmp(handler, "./", 2) == 0)
            handler += 2;
        return add_entry_point(arguments, source, handler, strcspn(handler, "."));
    }
    cJSON_ArrayForEach(each, list)
        if (cJSON_IsString(each))
            arguments = add_entry_point(arguments, source, each->valuestring, strlen(each->valuestring));
    return arguments;
}

/* OutExtension becomes out-extension. */
static void name_option(const char *property, char out[200])
{
    size_t n = 0;

    for (; *property && n < 197; property++) {
        if (isupper((unsigned char)*property) && n > 0)
            out[n++] = '-';
        out[n++] = (char)(*property == '_' ? '-' : tolower((unsigned char)*property));
    }
    out[n] = '\0';
}

/* `sam build` sets the first three itself, and the next two are not for esbuild. The last two would never end. */
static int is_passed_on(const char *option)
{
    static const char *const others[] = {
        "bundle", "platform", "outdir", "entry-points", "use-npm-ci", "watch", "serve"
    };
    size_t i;

    for (i = 0; i < sizeof others / sizeof others[0]; i++)
        if (strcmp(option, others[i]) == 0)
            return 0;
    return 1;
}

/* For `sam build`, the external ./node_modules/ with a star stands for the dependencies of package.json. */
static char **add_dependencies(char **arguments, const char *source)
{
    char path[PATH_TEXT];
    cJSON *package = esbuild_find_above(source, "package.json", path) ? read_json_file(path) : NULL;
    const cJSON *each;

    cJSON_ArrayForEach(each, cJSON_GetObjectItemCaseSensitive(package, "dependencies"))
        if (each->string)
            arguments = list_add(arguments, "--external:%s", each->string);
    cJSON_Delete(package);
    return arguments;
}

/* A value of any other type is passed as JSON, so that esbuild reports it. */
static char **add_value(char **arguments, const char *option, char separator, const cJSON *value)
{
    char *text;

    if (cJSON_IsString(value))
        return list_add(arguments, "--%s%c%s", option, separator, value->valuestring);
    text = cJSON_PrintUnformatted(value);
    arguments = text ? list_add(arguments, "--%s%c%s", option, separator, text) : list_add_all(arguments, NULL);
    cJSON_free(text);
    return arguments;
}

static char **add_property(char **arguments, const cJSON *property, const char *source)
{
    const cJSON *each;
    char option[200];

    name_option(property->string, option);
    if (!is_passed_on(option) || cJSON_IsFalse(property))
        return arguments;
    if (cJSON_IsTrue(property))
        return list_add(arguments, "--%s", option);
    if (!cJSON_IsArray(property))
        return add_value(arguments, option, '=', property);
    cJSON_ArrayForEach(each, property) {
        int is_all = cJSON_IsString(each) && strcmp(each->valuestring, "./node_modules/*") == 0;

        if (is_all && strcmp(option, "external") == 0)
            arguments = add_dependencies(arguments, source);
        else
            arguments = add_value(arguments, option, ':', each);
    }
    return arguments;
}

/* Of two equal options, esbuild takes the later one. */
char **esbuild_make_arguments(const cJSON *code, const cJSON *input, const char *source)
{
    const cJSON *properties = cJSON_GetObjectItemCaseSensitive(code, "BuildProperties");
    const cJSON *entry_points = cJSON_GetObjectItemCaseSensitive(code, "EntryPoints");
    char **arguments = add_entry_points(list_new(), entry_points, member_text(input, "Handler"), source);
    const cJSON *each;

    arguments = list_add(list_add(arguments, "--bundle"), "--platform=node");
    arguments = list_add(list_add(arguments, "--target=es2020"), "--format=cjs");
    if (!cJSON_GetObjectItem(properties, "Minify"))
        arguments = list_add(arguments, "--minify");
    cJSON_ArrayForEach(each, properties)
        arguments = add_property(arguments, each, source);
    return arguments;
}

/* ---- the inputs */

/* name is relative to the folder in which esbuild has run. Installed packages are too many to watch. */
static void add_file(cJSON *paths, const char *source, const char *name, size_t len)
{
    char path[2 * PATH_TEXT];

    if (memmem(name, len, "node_modules/", 13))
        return;
    snprintf(path, sizeof path, "%s/%.*s", name[0] == '/' ? "" : source, (int)len, name);
    if (access(path, F_OK) == 0)
        lii_doc_append(paths, cJSON_CreateString(path));
}

void esbuild_add_inputs(cJSON *paths, const char *source, const char *metafile)
{
    cJSON *document = read_json_file(metafile);
    const cJSON *each;

    cJSON_ArrayForEach(each, cJSON_GetObjectItemCaseSensitive(document, "inputs"))
        if (each->string)
            add_file(paths, source, each->string, strlen(each->string));
    cJSON_Delete(document);
}

/* A message has its location on a line of its own, such as "    ../lib/a.ts:3:7:". */
void esbuild_add_error_files(cJSON *paths, const char *source, const lii_buf *output)
{
    size_t at = 0;
    int n = 0;

    while (at < output->len && n < ERROR_FILES_MAX) {
        const char *line = output->data + at;
        const char *end = memchr(line, '\n', output->len - at);
        size_t len = end ? (size_t)(end - line) : output->len - at;

        at += len + 1;
        if (len < 10 || memcmp(line, "    ", 4) != 0 || line[4] == ' ' || line[len - 1] != ':')
            continue;
        add_file(paths, source, line + 4, strcspn(line + 4, ":"));
        n++;
    }
}
