/* spare_rules.c - decides whether a function may have a spare process, and whether a spare still fits it. spare.h
 * describes spares. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/slice.h"
#include "server/runtime/spare.h"

/* ---- which functions may have one */

/* The wrapper, and the variables of the dynamic loader and of the interpreters. NODE_ENV is only for packages. */
static int is_read_at_start(const char *name)
{
    static const char *const prefixes[] = { "AWS_LAMBDA_EXEC_WRAPPER", "LD_", "NODE_", "PYTHON", "OPENSSL_", "SSL_" };

    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
        if (lii_starts_with(li_z(name), li_z(prefixes[i])))
            return strcmp(name, "NODE_ENV") != 0;
    return 0;
}

/* Words such as "1", "--enable-source-maps" and "--stack-trace-limit=50" name no file and no module. */
static int has_only_flags_and_numbers(const char *text)
{
    while (*(text += strspn(text, " "))) {
        if (lii_starts_with(li_z(text), LII_S("--"))) {
            text += strcspn(text, "= ");
            if (*text == '=')
                text++;
        }
        text += strspn(text, "0123456789");
        if (*text && *text != ' ')
            return 0;
    }
    return 1;
}

static int may_preload(const process_spec *of)
{
    const cJSON *environment = cJSON_GetObjectItemCaseSensitive(of->attributes, "Environment");
    const cJSON *variable;

    cJSON_ArrayForEach(variable, cJSON_GetObjectItemCaseSensitive(environment, "Variables"))
        if (cJSON_IsString(variable) && is_read_at_start(variable->string) &&
            !has_only_flags_and_numbers(variable->valuestring))
            return 1;
    return 0;
}

static int has_file(const char *folder, const char *below, const char *name)
{
    return folder[0] && lii_path_exists("%s%s/%s", folder, below, name);
}

/* Python imports these at its start, from the folders that variables.c puts on PYTHONPATH. */
static int has_site_module(const process_spec *of)
{
    static const char *const names[] = { "sitecustomize.py", "sitecustomize.pyc", "sitecustomize",
                                         "usercustomize.py", "usercustomize.pyc", "usercustomize" };
    char versioned[100];

    snprintf(versioned, sizeof versioned, "/python/lib/%.60s/site-packages", of->runtime);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (has_file(of->packages, "", names[i]) || has_file(of->merged, "/python", names[i]) ||
            has_file(of->merged, versioned, names[i]))
            return 1;
    return 0;
}

/* A package gets a new folder with each change, and so does the copy of a command's output. The copy of a version can
 * be linked into the spare's /var/task, but the dynamic loader would not notice its libraries there. */
static int has_lasting_folder(const process_spec *of)
{
    if (of->is_copy)
        return of->temp[0] && !of->needs_surroundings && of->n_copied <= MAX_LINKED_FILES &&
               !has_file(of->folder, "", "lib");
    return !of->is_unpacked && scratch_find_original(of->all, of->folder) == of->folder;
}

int spare_is_possible(const process_spec *of)
{
    int is_python = lii_starts_with(li_z(of->runtime), LII_S("python3"));

    if (!is_python && !lii_starts_with(li_z(of->runtime), LII_S("nodejs")))
        return 0;
    if (!has_lasting_folder(of) || command_given(&of->context->options, of->runtime))
        return 0;
    if (may_preload(of) || freeze_has_debugger_configured(of) || has_file(of->merged, "", "extensions"))
        return 0;
    return !is_python || !has_site_module(of);
}

/* ---- what a spare gets when it starts, and what it gets later */

/* These differ between the execution environments of one function. Neither an interpreter nor our scripts read them
 * before the handler is loaded. */
static int is_late(const char *variable)
{
    static const char *const names[] = { "AWS_LAMBDA_RUNTIME_API=", "AWS_LAMBDA_LOG_STREAM_NAME=",
                                         "AWS_LAMBDA_FUNCTION_VERSION=", "AWS_LAMBDA_INITIALIZATION_TYPE=" };

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (lii_starts_with(li_z(variable), li_z(names[i])))
            return 1;
    return 0;
}

void spare_write_message(const process_spec *of, char *const *variables, lii_buf *message)
{
    for (; *variables; variables++)
        if (is_late(*variables))
            lii_buf_addf(message, "%s\n", *variables);
    if (of->temp[0]) /* bubblewrap has set it to the folder in which the spare waits */
        lii_buf_addf(message, "PWD=%s\n", of->task_root);
}

/* A mount or a running program stays with its file, even if another has taken the path. */
static void add_identity(lii_buf *key, const char *path)
{
    struct stat info;

    if (path[0] == '/' && stat(path, &info) == 0)
        lii_buf_addf(key, "%llu %llu\n", (unsigned long long)info.st_dev, (unsigned long long)info.st_ino);
}

static void add_command(lii_buf *key, const process_spec *of, const process_command *command)
{
    char libraries[PATH_TEXT + 10];

    for (char *const *each = command->arguments; *each; each++) {
        lii_buf_add(key, *each, strlen(*each) + 1);
        add_identity(key, *each);
    }
    for (char *const *each = command->variables; *each; each++)
        if (!is_late(*each))
            lii_buf_add(key, *each, strlen(*each) + 1);
    lii_buf_addf(key, "%u %s\n", (unsigned)of->all->n_generations, of->is_copy ? of->original : of->folder);

    /* the dynamic loader remembers which folders of LD_LIBRARY_PATH were missing at the start */
    snprintf(libraries, sizeof libraries, "%s/lib", of->folder);
    if (!of->is_bundle)
        add_identity(key, libraries);
}

/* Each spare has folders of its own, so words stand in for them. */
uint64_t spare_make_key(const process_spec *of)
{
    process_spec general = *of;
    process_command command = { NULL, NULL };
    char why[PATH_TEXT];
    uint64_t hash = 0;
    lii_buf key;

    general.is_spare = 1;
    if (of->temp[0])
        general.temp = "temp";
    if (of->is_bundle || of->is_copy)
        general.spare_folder = "bundle";
    lii_buf_init(&key, &lii_malloc_allocator);
    if (spare_is_possible(of) && command_make(&general, NULL, &command, why, sizeof why) == 0)
        add_command(&key, of, &command);
    if (key.len > 0 && lii_buf_add_byte(&key, '\0') == LI_OK)
        hash = lii_hash(key.data, key.len) | 1;
    lii_buf_fini(&key);
    command_free(&command);
    return hash;
}
