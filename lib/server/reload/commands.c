/* build.c - runs the commands of --build: at the start, and whenever a file below the server's working directory is
 * saved. They run one at a time, in the order of the command line, and hot reload waits for the last.
 *
 * inotify does not say who wrote a file. A file that changes while a command runs is therefore taken for its output,
 * unless it looks like a source. A generated source is recognized by changing during several builds in a row. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/reload/pipeline.h"

/* A source that changes during so many rounds in a row is generated. More are needed if a person seems to edit it. */
enum { GENERATED_ROUNDS = 3, GENERATED_ROUNDS_IF_EDITED = 10 };
enum { REPEATS_MAX = 20 }; /* of rounds in a row; a generated source may have a new name each time */
enum { REMEMBERED_MAX = 10000 };

typedef struct command {
    char id[256];     /* "": it builds the whole project */
    const char *text; /* for the shell */
    char *path;       /* of the code of id, as in local_code; NULL: not known */
    char *folder;     /* the real path of that code; NULL: not known */
    int is_wanted, has_failed;
} command;

/* What is known about a source. */
typedef struct source_file {
    int is_edited;     /* it has changed while no command ran */
    unsigned n_rounds; /* in a row, during which it has changed */
    unsigned last_round;
    char path[];
} source_file;

typedef struct builds {
    char folder[PATH_MAX];
    build_job job;
    command *running;   /* NULL: none */
    int has_ended;      /* builds_poll has seen the end of the job */
    unsigned round;     /* counts the passes through the commands */
    unsigned n_repeats; /* the rounds that have followed another without a pause */
    lii_table sources;  /* by path */
    int has_run_first;  /* builds_run_first has been called */
    int has_new_templates;
    uint64_t unwatched_ns; /* when the first build began; 0 once the saves since then have been looked for */
    int n;
    command commands[];
} builds;

/* ---- the commands */

/* Whether a command begins with NAME=, and NAME does not look like a variable. */
static int seems_to_have_id(const char *text)
{
    size_t len = strcspn(text, "= \t");

    return text[len] == '=' && strcspn(text, "abcdefghijklmnopqrstuvwxyz") < len && !memchr(text, '_', len);
}

/* A command may begin with NAME=VALUE, so NAME is an ID only if the template has it. */
static void read_id(const project *proj, command *c)
{
    const char *given = c->text;
    size_t len = strcspn(given, "= \t");
    const char *id;

    if (given[len] != '=')
        return;
    id = template_find_id(proj->templates, given);
    if (id) {
        snprintf(c->id, sizeof c->id, "%s", id);
        c->text = given + len + 1;
        return;
    }
    if (seems_to_have_id(given))
        fprintf(stderr,
                "%s: warning: --build: the template has no resource \"%.*s\", so the shell takes it for a variable\n",
                template_label(&proj->context->options), (int)len, given);
}

static const char *name_of(const command *c)
{
    return c->id[0] ? c->id : c->text;
}

/* Starts the first wanted command from this one on. Returns 0 if it finds nothing. */
static int start_next(project *proj, command *c)
{
    builds *b = proj->builds;
    char **arguments;

    while (c < b->commands + b->n && !c->is_wanted)
        c++;
    if (c == b->commands + b->n)
        return 0;
    c->is_wanted = 0;
    b->running = c;
    printf("Building: %s\n", c->text);
    fflush(stdout);
    watch_set_building(proj, 1);
    arguments = list_add(list_add(list_add(list_new(), "/bin/sh"), "-c"), "%s", c->text);
    build_job_start(proj, &b->job, arguments, b->folder);
    list_free(arguments);
    return 1;
}

/* Returns the command after it. */
static command *finish(project *proj)
{
    builds *b = proj->builds;
    command *c = b->running;

    c->has_failed = !build_job_finish(&b->job, name_of(c));
    if (!c->has_failed && c->path)
        watch_add_key(&proj->pending, c->path);
    b->running = NULL;
    b->has_ended = 0;
    watch_set_building(proj, 0);
    return c + 1;
}

/* ---- the first build */

/* The template of `sam build` is not among the project's files, so it is always read again. */
static int has_template_since(const project *proj, uint64_t since_ns)
{
    char newest[PATH_MAX];
    const char *file;
    size_t i;

    for (i = 0; (file = li_project_get_file(proj->templates, i)) != NULL; i++)
        if (sources_find_newest(file, NULL, newest) >= since_ns)
            return 1;
    for (i = 0; (file = li_private_project_get_root(proj->templates, i, NULL)) != NULL; i++) {
        snprintf(newest, sizeof newest, "%.4000s/.aws-sam/build/template.yaml", file);
        if (access(newest, F_OK) == 0)
            return 1;
    }
    return 0;
}

static builds *builds_new(const project *proj)
{
    const server_options *o = &proj->context->options;
    builds *b = calloc(1, sizeof *b + (size_t)o->n_builds * sizeof b->commands[0]);

    if (!b || !getcwd(b->folder, sizeof b->folder)) {
        log_line(LI_LOG_ERROR, "--build has no effect: %s", strerror(errno));
        free(b);
        return NULL;
    }
    lii_table_init(&b->sources, &lii_malloc_allocator);
    for (b->n = 0; b->n < o->n_builds; b->n++)
        b->commands[b->n] = (command){ .text = o->builds[b->n], .is_wanted = 1 };
    return b;
}

/* Runs a command that is wanted, and waits for it. */
static void run_now(project *proj, command *c)
{
    builds *b = proj->builds;

    start_next(proj, c);
    if (b->unwatched_ns == 0)
        b->unwatched_ns = b->job.started_ns;
    build_job_wait(&b->job);
    finish(proj);
}

int builds_are_needed_for_templates(const project *proj)
{
    const server_options *o = &proj->context->options;

    return o->n_builds > 0 && !o->dry_run && template_is_missing(o);
}

void builds_make_templates(project *proj)
{
    builds *b = proj->builds = builds_new(proj);
    int i;

    for (i = 0; b && i < b->n && template_is_missing(&proj->context->options); i++)
        if (!seems_to_have_id(b->commands[i].text))
            run_now(proj, &b->commands[i]);
}

void builds_run_first(project *proj)
{
    const server_options *o = &proj->context->options;
    builds *b;
    int i;

    if (o->n_builds == 0 || o->dry_run)
        return;
    if (!proj->builds)
        proj->builds = builds_new(proj);
    b = proj->builds;
    if (!b || b->has_run_first)
        return;
    b->has_run_first = 1;
    for (i = 0; i < b->n; i++)
        read_id(proj, &b->commands[i]);
    for (i = 0; i < b->n; i++) {
        if (!b->commands[i].is_wanted)
            continue;
        run_now(proj, &b->commands[i]);
        if (b->job.status == 0 && has_template_since(proj, b->job.started_ns))
            b->has_new_templates = 1;
    }
}

int builds_take_new_templates(project *proj)
{
    if (!proj->builds || !proj->builds->has_new_templates)
        return 0;
    proj->builds->has_new_templates = 0;
    return 1;
}

/* ---- the code that they build */

/* The output of an earlier `sam build` must not hide an executable that a command has put beside the source. */
static void prefer_newer_executable(const cJSON *input, li_project_code *location)
{
    char own[PATH_MAX], of_sam[PATH_MAX], newest[PATH_MAX];

    if (strcmp(location->folder, location->source) == 0 || !sources_find_executable(input, location->source, own))
        return;
    if (sources_find_executable(input, location->folder, of_sam) &&
        sources_find_newest(of_sam, NULL, newest) >= sources_find_newest(own, NULL, newest))
        return;
    location->folder = location->name = location->source;
}

int builds_cover_code(project *proj, const char *id, const cJSON *input, li_project_code *location)
{
    builds *b = proj->builds;
    int is_covered = 0;
    int i;

    for (i = 0; b && i < b->n; i++) {
        command *c = &b->commands[i];

        if (c->id[0] && strcmp(c->id, id) != 0)
            continue;
        is_covered = 1;
        if (!c->id[0] || !location->path[0])
            continue;
        free(c->path);
        free(c->folder);
        c->path = strdup(location->path);
        c->folder = realpath(location->path, NULL);
    }
    if (is_covered)
        prefer_newer_executable(input, location);
    return is_covered;
}

int builds_find_package(const cJSON *input, const li_project_code *location, char path[PATH_MAX])
{
    uint64_t of_sam_ns = 0;
    struct stat info;

    if (strncmp(member_text(input, "Runtime"), "java", 4) != 0 || !location->source[0])
        return 0;
    if (!location->is_unbuilt) {
        if (strcmp(location->folder, location->source) == 0 || stat(location->folder, &info) != 0)
            return 0;
        of_sam_ns = sources_time_ns(&info.st_mtim);
    }
    return sources_find_package(location->source, path) > of_sam_ns;
}

int builds_have_id(const project *proj, const char *id)
{
    int i;

    for (i = 0; proj->builds && i < proj->builds->n; i++)
        if (strcmp(proj->builds->commands[i].id, id) == 0)
            return 1;
    return 0;
}

int builds_allow_reload(project *proj)
{
    const builds *b = proj->builds;
    int i;

    if (!b)
        return 1;
    for (i = 0; i < b->n; i++) {
        const command *c = &b->commands[i];

        if (c->has_failed && !c->id[0])
            return 0;
        if (c->has_failed && c->path)
            cJSON_DeleteItemFromObjectCaseSensitive(proj->pending, c->path);
    }
    return b->running == NULL;
}

/* ---- saved files */

void builds_watch(project *proj)
{
    if (proj->builds)
        watch_sources(proj, proj->builds->folder);
}

/* Returns NULL if memory runs out. */
static source_file *find_source(builds *b, const char *path)
{
    size_t len = strlen(path);
    source_file *file = lii_table_get(&b->sources, path, len);

    if (file || b->sources.count >= REMEMBERED_MAX || lii_table_reserve(&b->sources, 1) != LI_OK)
        return file;
    file = calloc(1, sizeof *file + len + 1);
    if (file)
        lii_table_put(&b->sources, memcpy(file->path, path, len), len, file, NULL);
    return file;
}

static int is_generated(const builds *b, source_file *file)
{
    unsigned limit = file->is_edited ? GENERATED_ROUNDS_IF_EDITED : GENERATED_ROUNDS;

    if (file->n_rounds >= limit)
        return 1;
    if (file->last_round == b->round)
        return 0;
    if (file->last_round + 1 != b->round)
        file->n_rounds = 0;
    file->last_round = b->round;
    if (++file->n_rounds < limit)
        return 0;
    if (!sources_is_ignored_by_git(file->path))
        log_line(LI_LOG_WARN, "%s changes during every build, so it no longer starts another one", file->path);
    return 1;
}

/* Whether a person has changed the file, and not a command. Some tools write a source for a moment only. */
static int is_edit(builds *b, const char *path)
{
    source_file *file;

    if (!path[0])
        return !b->running;
    if (!b->running) {
        file = find_source(b, path);
        if (file) {
            file->is_edited = 1;
            file->n_rounds = 0;
        }
        return 1;
    }
    if (!sources_is_source(path, SOURCES_ALL) || access(path, F_OK) != 0)
        return 0;
    if (b->n_repeats == REPEATS_MAX)
        return 0;
    file = find_source(b, path);
    return file && !is_generated(b, file);
}

static int is_in_folder(const char *path, const char *folder)
{
    return folder && strncmp(path, folder, strlen(folder)) == 0 && strchr("/", path[strlen(folder)]);
}

/* The innermost code folder of a command with an ID that contains the path, or NULL. */
static const char *find_owner(const builds *b, const char *path)
{
    const char *owner = NULL;
    int i;

    for (i = 0; i < b->n; i++) {
        const char *folder = b->commands[i].folder;

        if (is_in_folder(path, folder) && (!owner || strlen(folder) > strlen(owner)))
            owner = folder;
    }
    return owner;
}

/* A file in the folder of one function does not concern the command of a function in a separate folder. */
static int is_concerned(const command *c, const char *owner)
{
    return !owner || !c->folder || is_in_folder(owner, c->folder) || is_in_folder(c->folder, owner);
}

static void want_commands(builds *b, const char *path)
{
    const char *owner = find_owner(b, path);
    int i;

    for (i = 0; i < b->n; i++)
        if (is_concerned(&b->commands[i], owner))
            b->commands[i].is_wanted = 1;
}

/* Nothing is watched yet during the first build. A time in the future is no save. */
static void find_unwatched_save(builds *b)
{
    char newest[PATH_MAX];
    uint64_t newest_ns = sources_find_newest(b->folder, SOURCES_ALL, newest);

    if (newest_ns > b->unwatched_ns && newest_ns / 1000000 <= clock_ms(CLOCK_REALTIME) &&
        !sources_is_ignored_by_git(newest))
        want_commands(b, newest);
    b->unwatched_ns = 0;
}

int builds_poll(project *proj)
{
    builds *b = proj->builds;

    if (b && b->unwatched_ns != 0) {
        find_unwatched_save(b);
        return 1;
    }
    if (!b || !b->running)
        return 0;
    b->has_ended = b->job.has_ended;
    return b->has_ended;
}

/* is_repeat: the previous round has just ended. */
static void start_round(project *proj, int is_repeat)
{
    builds *b = proj->builds;

    if (!start_next(proj, b->commands))
        return;
    b->round++;
    b->n_repeats = is_repeat ? b->n_repeats + 1 : 0;
    if (b->n_repeats == REPEATS_MAX)
        log_line(LI_LOG_WARN,
                 "--build: sources have changed during %d builds in a row, so changes during this one are ignored. "
                 "If a command generates them, add them to .gitignore",
                 REPEATS_MAX);
}

static void want_commands_for_edits(builds *b, const cJSON *saved)
{
    cJSON *edits = cJSON_CreateArray();
    const cJSON *each;

    cJSON_ArrayForEach(each, saved) {
        if (!is_edit(b, each->string))
            continue;
        if (!each->string[0] || !lii_doc_append(edits, cJSON_CreateString(each->string)))
            want_commands(b, each->string);
    }
    sources_drop_ignored_by_git(edits);
    cJSON_ArrayForEach(each, edits)
        want_commands(b, each->valuestring);
    cJSON_Delete(edits);
}

void builds_work(project *proj, const cJSON *saved)
{
    builds *b = proj->builds;
    int has_ended;

    if (!b)
        return;
    has_ended = b->has_ended;
    want_commands_for_edits(b, saved);
    if (has_ended)
        start_next(proj, finish(proj));
    if (!b->running)
        start_round(proj, has_ended);
}
