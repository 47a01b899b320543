/* old_sdk.c - warns if Go or Java code has an AWS SDK that ignores AWS_ENDPOINT_URL, because the calls of such an SDK
 * go to real AWS. Python and Node.js redirect those calls instead (runtime/scripts/redirect.cjs). deploy_code.c calls it
 * for each function and layer, so that the warning comes before the first invocation. It runs none of their files. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "server/project/old_sdk.h"

enum {
    VERSION_TEXT = 64,
    CHUNK = 1 << 20, /* of a Go binary */
    OVERLAP = 256
};

typedef struct sdk {
    const char *name;  /* the path of the Go module, or Maven's artifact */
    const char *since; /* the first version that reads the variable; NULL: none does */
    const char *upgrade;
    const char *group; /* of Maven */
} sdk;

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
    char path[2 * PATH_TEXT];
    walk jars;
    size_t i;

    snprintf(path, sizeof path, "%.4000s/%.200s", s->root, folder);
    walk_open(&jars, path);
    while (walk_next(&jars))
        for (i = 0; i < N_JAVA_SDKS; i++)
            check_jar(s, &java_sdks[i], jars.name);
    walk_close(&jars);
}

static void check_properties(scan *s, const sdk *found, const char *file)
{
    char path[2 * PATH_TEXT];
    const char *why, *line;
    size_t len;
    char *text;

    snprintf(path, sizeof path, "%.4000s/%.200s", s->root, file);
    text = lii_file_read(path, &len, &why);
    line = text ? strstr(text, "version=") : NULL;
    if (line)
        check_version(s, found, line + strlen("version="), file);
    free(text);
}

/* A shaded jar keeps Maven's description of each artifact in it. */
static void check_shaded_jar(scan *s)
{
    char file[200];
    size_t i;

    for (i = 0; i < N_JAVA_SDKS; i++) {
        snprintf(file, sizeof file, "META-INF/maven/%s/%s/pom.properties", java_sdks[i].group, java_sdks[i].name);
        check_properties(s, &java_sdks[i], file);
    }
}

/* ---- a function or a layer */

/* A layer has no runtime. */
static void check_folder(scan *s, const char *runtime, const char *executable)
{
    if (!runtime[0]) {
        check_jars(s, "java/lib");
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

    if (is_layer || strncmp(kind->runtime, "java", 4) == 0)
        return strstr(path, "sdk-core") != NULL;
    return strcmp(path, kind->executable) == 0;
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
        check_folder(s, kind->runtime, kind->executable);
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

/* With real credentials and no emulator, functions get no AWS_ENDPOINT_URL, because their calls are meant for AWS. */
static int has_endpoint_url(const project *proj)
{
    const server_options *o = &proj->context->options;

    return !o->has_aws_credentials || o->emulator;
}

/* Only calls with the placeholder key are redirected. */
static void warn_of_real_credentials(project *proj)
{
    if (proj->context->options.has_aws_credentials)
        machine_notice(
            proj->runtimes, LI_LOG_WARN,
            "With --aws-credentials, an SDK that ignores AWS_ENDPOINT_URL calls your AWS account and not the "
            "emulator. Use boto3 1.28.0 or @aws-sdk/client-* 3.428.0 or later, and no aws-sdk 2");
}

void old_sdk_check(project *proj, const li_stack_resource *resource, const li_project_code *location, lii_table *seen)
{
    scan s = { .runtimes = proj->runtimes, .name = resource->logical_id, .root = location->folder };
    const char *code = location->zip[0] ? location->zip : location->folder;
    const char *runtime, *executable;
    cJSON *input;

    if (!has_endpoint_url(proj) || location->missing[0])
        return;
    input = cJSON_Parse(resource->input);
    runtime = member_text(input, "Runtime");
    executable = strcmp(runtime, "go1.x") == 0 ? member_text(input, "Handler") : "bootstrap";
    if (strncmp(runtime, "python", 6) == 0 || strncmp(runtime, "nodejs", 6) == 0) {
        warn_of_real_credentials(proj);
    } else if (code[0] && is_new_code(seen, code, runtime, executable)) {
        if (location->zip[0])
            check_zip(&s, location->zip, &(code_kind){ runtime, executable });
        else
            check_folder(&s, runtime, executable);
    }
    cJSON_Delete(input);
}
