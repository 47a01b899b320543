/* old_sdk.c - warns if the code of a function or a layer has an AWS SDK that ignores AWS_ENDPOINT_URL, because the calls
 * of such an SDK go to real AWS. deploy.c calls it for each function and layer, so that the warning comes before the
 * first invocation. It only reads files, and runs none of them. */
#include <ctype.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "server/project/old_sdk.h"

enum {
    VERSION_TEXT = 64,
    CHUNK = 1 << 20, /* of a Go binary */
    OVERLAP = 256,
    MAX_DEPTH = 5,        /* of the folders in which JavaScript files are read */
    MAX_ENTRIES = 2000,   /* of those folders, for one function */
    MAX_INDENTED = 200,   /* bytes before an import in which a comment may begin */
    MAX_DESCRIPTION = 400 /* bytes between the name and the version of a package */
};

typedef struct sdk {
    const char *name;  /* the package, the path of the Go module, or Maven's artifact */
    const char *since; /* the first version that reads the variable; NULL: none does */
    const char *upgrade;
    const char *group; /* of Maven */
} sdk;

static const sdk botocore = { "botocore", "1.31.0", "boto3 1.28.0 (botocore 1.31.0) or later", NULL };
static const sdk javascript = { "aws-sdk", NULL, "@aws-sdk/client-* 3.428.0 or later", NULL };
static const sdk javascript_client = { "@aws-sdk/client-*", "3.428.0", "3.428.0 or later", NULL };
static const sdk go_sdks[] = {
    { "github.com/aws/aws-sdk-go", NULL, "github.com/aws/aws-sdk-go-v2 with config v1.21.0 or later", NULL },
    { "github.com/aws/aws-sdk-go-v2/config", "v1.21.0", "v1.21.0 or later, together with the service modules", NULL },
};
static const sdk java_sdks[] = {
    { "aws-java-sdk-core", NULL, "software.amazon.awssdk 2.28.1 or later", "com.amazonaws" },
    { "sdk-core", "2.28.1", "software.amazon.awssdk 2.28.1 or later", "software.amazon.awssdk" },
};

enum { N_GO_SDKS = sizeof go_sdks / sizeof go_sdks[0], N_JAVA_SDKS = sizeof java_sdks / sizeof java_sdks[0] };

typedef struct scan {
    runtimes *runtimes;
    const char *name; /* the logical ID */
    const char *root; /* the folder of the code */
    int n_entries;
    int has_warned;
} scan;

static void warn(scan *s, const sdk *found, const char *version, const char *file)
{
    char text[1000];

    snprintf(
        text, sizeof text,
        "%.140s: %s %s (%.300s) ignores AWS_ENDPOINT_URL, so its calls go to real AWS. Upgrade to %s, or give each "
        "client the value of AWS_ENDPOINT_URL as its endpoint",
        s->name, found->name, version, file, found->upgrade);
    machine_notice(s->runtimes, LI_LOG_WARN, text);
    s->has_warned = 1;
}

/* text begins with the version, and goes on with anything. */
static void check_version(scan *s, const sdk *found, const char *text, const char *file)
{
    char version[VERSION_TEXT];
    size_t len = strspn(text, "v0123456789.");

    if (len > 0 && text[len - 1] == '.') /* of ".jar" */
        len--;
    snprintf(version, sizeof version, "%.*s", (int)len, text);
    if (strchr(version, '.') && (!found->since || strverscmp(version, found->since) < 0))
        warn(s, found, version, file);
}

/* The caller frees the text. NULL: it cannot be read. */
static char *read_file(const scan *s, const char *file)
{
    char path[2 * PATH_TEXT];
    const char *why;
    size_t len;

    snprintf(path, sizeof path, "%.4000s/%.4000s", s->root, file);
    return lii_file_read(path, &len, &why);
}

/* Checks the version that follows `key`, spaces and a quote in a file. Returns whether the file exists. */
static int check_version_file(scan *s, const sdk *found, const char *file, const char *key)
{
    char *text = read_file(s, file);
    const char *value;

    if (!text)
        return 0;
    value = strstr(text, key);
    if (value) {
        value += strlen(key);
        check_version(s, found, value + strspn(value, " '\""), file);
    }
    free(text);
    return 1;
}

static void open_folder(const scan *s, const char *folder, walk *w)
{
    char path[2 * PATH_TEXT];

    snprintf(path, sizeof path, "%.4000s/%.4000s", s->root, folder);
    walk_open(w, path);
}

/* ---- Python */

static int check_botocore(scan *s, const char *folder)
{
    char file[400];

    snprintf(file, sizeof file, "%.300sbotocore/__init__.py", folder);
    return check_version_file(s, &botocore, file, "__version__ = ");
}

static void check_python_layer(scan *s)
{
    char folder[300];
    walk versions;

    check_botocore(s, ""); /* a layer that runs from its source */
    check_botocore(s, "python/");
    open_folder(s, "python/lib", &versions);
    while (walk_next(&versions)) {
        snprintf(folder, sizeof folder, "python/lib/%.100s/site-packages/", versions.name);
        check_botocore(s, folder);
    }
    walk_close(&versions);
}

/* ---- JavaScript. node_modules/aws-sdk is no evidence, because tools such as the Serverless Framework install it. */

#define CLIENT_PREFIX "@aws-sdk/client-"
#define CLIENT_FILES "node_modules/" CLIENT_PREFIX "*/package.json"

static int follows(const char *text, const char *at, const char *word)
{
    size_t len = strlen(word);

    return (size_t)(at - text) >= len && memcmp(at - len, word, len) == 0;
}

static int is_in_comment(const char *text, const char *at)
{
    const char *line = at;

    while (line > text && line[-1] != '\n' && at - line < MAX_INDENTED)
        line--;
    line += strspn(line, " \t");
    return line[0] == '*' || strncmp(line, "//", 2) == 0 || strncmp(line, "/*", 2) == 0;
}

/* name points to "aws-sdk" in the text. */
static int is_import(const char *text, const char *name)
{
    const char *before = name > text ? name - 1 : name;
    char next = name[strlen(javascript.name)];

    if (*before != '"' && *before != '\'')
        return 0;
    if (next != *before && next != '/')
        return 0;
    while (before > text && isspace((unsigned char)before[-1]))
        before--;
    if (!follows(text, before, "require(") && !follows(text, before, "from") && !follows(text, before, "import("))
        return 0;
    return !is_in_comment(text, before);
}

/* A bundle that contains the SDK has its class SequentialExecutor and its VERSION, even after minifying. */
static void check_bundle(scan *s, const char *text, const char *file)
{
    const char *at = strstr(text, "SequentialExecutor") ? text : NULL;

    while (at && !s->has_warned && (at = strstr(at, "VERSION:")) != NULL) {
        at += strlen("VERSION:");
        at += strspn(at, " '\"`");
        if (strncmp(at, "2.", 2) == 0)
            check_version(s, &javascript, at, file);
    }
}

/* A bundle has the package.json of each client of version 3, which begins with its name, description and version. */
static void check_bundled_clients(scan *s, const char *text, const char *file)
{
    for (const char *at = text; !s->has_warned && (at = strstr(at, "\"" CLIENT_PREFIX)) != NULL; at++) {
        const char *version = memmem(at, strnlen(at, MAX_DESCRIPTION), "version:", strlen("version:"));
        int is_name = follows(text, at, "name:") || follows(text, at, "name: ");

        if (is_name && version)
            check_version(s, &javascript_client, version + strcspn(version, "0123456789"), file);
    }
}

/* Unlike version 2, a client of version 3 is evidence even in node_modules, because tools install only recent ones. */
static void check_installed_clients(scan *s)
{
    char file[400];
    walk packages;

    open_folder(s, "node_modules/@aws-sdk", &packages);
    while (!s->has_warned && walk_next(&packages)) {
        snprintf(file, sizeof file, "node_modules/@aws-sdk/%.300s/package.json", packages.name);
        if (fnmatch(CLIENT_FILES, file, FNM_PATHNAME) == 0)
            check_version_file(s, &javascript_client, file, "\"version\":");
    }
    walk_close(&packages);
}

static void check_script(scan *s, const char *text, const char *file)
{
    const char *at;

    check_bundle(s, text, file);
    check_bundled_clients(s, text, file);
    for (at = strstr(text, javascript.name); at && !s->has_warned; at = strstr(at + 1, javascript.name))
        if (is_import(text, at))
            warn(s, &javascript, "2", file);
}

static int is_script(const char *name)
{
    const char *end = name + strlen(name);

    if (strstr(name, ".test.") || strstr(name, ".spec."))
        return 0;
    return follows(name, end, ".js") || follows(name, end, ".mjs") || follows(name, end, ".cjs");
}

static int is_skipped(const char *name)
{
    static const char *const names[] = { "node_modules", "test", "tests", "__tests__", "__mocks__", "cdk.out" };
    size_t i;

    for (i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcmp(name, names[i]) == 0)
            return 1;
    return name[0] == '.';
}

static void check_scripts(scan *s)
{
    walk w;

    walk_open(&w, s->root);
    while (!s->has_warned && s->n_entries++ < MAX_ENTRIES && walk_next(&w)) {
        char *text;

        if (is_skipped(w.name))
            continue;
        if (S_ISDIR(w.info.st_mode) && w.depth < MAX_DEPTH)
            walk_enter(&w);
        text = is_script(w.name) ? read_file(s, w.below) : NULL;
        if (text)
            check_script(s, text, w.below);
        free(text);
    }
    walk_close(&w);
}

/* ---- Go */

/* The build information of a Go binary has a line "dep TAB module TAB version TAB checksum" for each module. A line
 * that begins in the overlap is left for the next chunk. chunk ends in a NUL. */
static void check_chunk(scan *s, const char *chunk, size_t len, const char *file)
{
    char start[100];
    size_t i;

    for (i = 0; i < N_GO_SDKS; i++) {
        size_t start_len = (size_t)snprintf(start, sizeof start, "\ndep\t%s\t", go_sdks[i].name);
        const char *line = memmem(chunk, len, start, start_len);

        if (line && line - chunk < CHUNK)
            check_version(s, &go_sdks[i], line + start_len, file);
    }
}

static void check_binary(scan *s, const char *file)
{
    char path[2 * PATH_TEXT];
    char *chunk;
    off_t at = 0;
    ssize_t n;
    int fd;

    snprintf(path, sizeof path, "%.4000s/%.200s", s->root, file);
    if (!lii_file_begins_with(path, "\177ELF"))
        return;
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return;
    chunk = malloc(CHUNK + OVERLAP + 1);
    while (chunk && (n = pread(fd, chunk, CHUNK + OVERLAP, at)) > 0) {
        chunk[n] = '\0';
        check_chunk(s, chunk, (size_t)n, file);
        at += CHUNK;
    }
    free(chunk);
    close(fd);
}

/* ---- Java */

/* A jar is named ARTIFACT-VERSION.jar, and some tools put GROUP and a dot before that. */
static void check_jar(scan *s, const sdk *found, const char *file)
{
    size_t group_len = strlen(found->group);
    size_t len = strlen(found->name);
    const char *name = file;

    if (strncmp(name, found->group, group_len) == 0 && name[group_len] == '.')
        name += group_len + 1;
    if (strncmp(name, found->name, len) == 0 && name[len] == '-' && strstr(name, ".jar"))
        check_version(s, found, name + len + 1, file);
}

static void check_jars(scan *s, const char *folder)
{
    walk jars;
    size_t i;

    open_folder(s, folder, &jars);
    while (walk_next(&jars))
        for (i = 0; i < N_JAVA_SDKS; i++)
            check_jar(s, &java_sdks[i], jars.name);
    walk_close(&jars);
}

/* A shaded jar keeps Maven's description of each artifact in it. */
static void check_shaded_jar(scan *s)
{
    char file[200];
    size_t i;

    for (i = 0; i < N_JAVA_SDKS; i++) {
        snprintf(file, sizeof file, "META-INF/maven/%s/%s/pom.properties", java_sdks[i].group, java_sdks[i].name);
        check_version_file(s, &java_sdks[i], file, "version=");
    }
}

/* ---- a function or a layer */

/* packages is as in li_project_code. A layer has no runtime. */
static void check_folder(scan *s, const char *runtime, const char *executable, const char *packages)
{
    if (!runtime[0]) {
        check_python_layer(s);
        check_jars(s, "java/lib");
        s->root = packages;
        if (packages[0])
            check_python_layer(s);
    } else if (strncmp(runtime, "python", 6) == 0) {
        if (check_botocore(s, "") || !packages[0])
            return;
        s->root = packages;
        check_botocore(s, "");
    } else if (strncmp(runtime, "nodejs", 6) == 0) {
        check_scripts(s);
        check_installed_clients(s);
    } else if (strncmp(runtime, "java", 4) == 0) {
        check_jars(s, "lib");
        check_shaded_jar(s);
    } else {
        check_binary(s, executable);
    }
}

typedef struct code_kind {
    const char *runtime, *executable;
} code_kind;

/* Whether check_folder may read this file. Extracting the others would take most of the server's start. */
static int is_evidence(const void *user, const char *path)
{
    const code_kind *kind = user;
    int is_layer = !kind->runtime[0];

    if (is_layer || strncmp(kind->runtime, "python", 6) == 0 || strncmp(kind->runtime, "java", 4) == 0)
        return strstr(path, "botocore/__init__.py") || strstr(path, "sdk-core");
    if (strncmp(kind->runtime, "nodejs", 6) != 0)
        return strcmp(path, kind->executable) == 0;
    if (fnmatch(CLIENT_FILES, path, FNM_PATHNAME) == 0)
        return 1;
    return is_script(path) && fnmatch("node_modules/*", path, 0) != 0 && !strstr(path, "/node_modules/");
}

/* If the file cannot be extracted, the first invocation says why. */
static void check_zip(scan *s, const char *zip, const code_kind *kind)
{
    const li_private_file_filter filter = { is_evidence, kind };
    li_error err = LI_ERROR_INIT;
    const char *scratch = scratch_get(s->runtimes, &err);
    char folder[PATH_TEXT];
    const char *why;
    size_t len;
    char *bytes;

    if (!scratch)
        return;
    snprintf(folder, sizeof folder, "%.4000s/old-sdk", scratch);
    bytes = lii_file_read_package(zip, &len, &why);
    if (bytes && li_private_code_unpack_some(bytes, len, &filter, folder, NULL) == LI_OK) {
        s->root = folder;
        check_folder(s, kind->runtime, kind->executable, "");
        s->root = "";
        scratch_remove(folder);
    }
    free(bytes);
}

/* Functions often share their code, which is then read and reported once. */
static int is_new_code(lii_table *seen, const char *code, const char *runtime, const char *executable)
{
    char key[2 * PATH_TEXT];
    char *copy;

    snprintf(key, sizeof key, "%.4s %.200s %.4000s", runtime, executable, code);
    if (lii_table_get(seen, key, strlen(key)))
        return 0;
    copy = strdup(key);
    if (copy && lii_table_put(seen, copy, strlen(copy), copy, NULL) != LI_OK)
        free(copy);
    return 1;
}

void old_sdk_forget(lii_table *seen)
{
    const lii_table_slot *slot;
    size_t i;

    for (i = 0; (slot = lii_table_next(seen, &i)) != NULL; i++)
        free(slot->value);
    lii_table_fini(seen);
}

/* With real credentials and no emulator, functions get no AWS_ENDPOINT_URL, because their calls are meant for AWS. */
static int has_endpoint_url(const project *proj)
{
    const server_options *o = &proj->context->options;

    return !o->has_aws_credentials || o->emulator;
}

void old_sdk_check_inline(project *proj, const li_template_call *call)
{
    scan s = { .runtimes = proj->runtimes, .name = call->logical_id };
    cJSON *input = cJSON_Parse(call->input);
    cJSON *code = cJSON_Parse(call->code);
    const char *text = member_text(code, "InlineCode");

    if (!text[0])
        text = member_text(cJSON_GetObjectItemCaseSensitive(code, "Code"), "ZipFile");
    if (has_endpoint_url(proj) && strncmp(member_text(input, "Runtime"), "nodejs", 6) == 0)
        check_script(&s, text, "inline code");
    cJSON_Delete(code);
    cJSON_Delete(input);
}

void old_sdk_check(project *proj, const li_stack_resource *resource, const li_project_code *location, lii_table *seen)
{
    scan s = { .runtimes = proj->runtimes, .name = resource->logical_id, .root = location->folder };
    const char *runtime, *executable;
    cJSON *input;

    if (!has_endpoint_url(proj) || location->missing[0] || (!location->folder[0] && !location->zip[0]))
        return;
    input = cJSON_Parse(resource->input);
    runtime = member_text(input, "Runtime");
    executable = strcmp(runtime, "go1.x") == 0 ? member_text(input, "Handler") : "bootstrap";
    if (is_new_code(seen, location->zip[0] ? location->zip : location->folder, runtime, executable)) {
        if (location->zip[0])
            check_zip(&s, location->zip, &(code_kind){ runtime, executable });
        else
            check_folder(&s, runtime, executable, location->packages);
    }
    cJSON_Delete(input);
}
