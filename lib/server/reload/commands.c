/* commands.c - the builds of --build: shell commands, which run at the start and whenever a source is saved. They run
 * one at a time, in the order of the command line. This file decides which commands a save concerns, and which code a
 * command builds. builds.c runs them. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "server/reload/pipeline.h"

typedef struct command {
    build build;
    char id[256];     /* "": it builds the whole project */
    char name[256];   /* of the function with that ID, as in the lines about reloads */
    const char *text; /* for the shell */
    char *path;       /* of the code of id, as in li_project_code; NULL: not known */
    char *folder;     /* the real path of that code; NULL: not known */
} command;

typedef struct commands {
    char folder[PATH_MAX];
    edits edits;
    const command *previous; /* the one that ran last; NULL: there has been a pause since */
    int has_learned;         /* edits_learn_sources has been called */
    build_job keeper;        /* see start_keeper */
    text_set scripts;        /* with from_source.c: the JavaScript and TypeScript files after the last command */
    text_set passed_over; /* the scripts of functions that have been saved without starting a command, since the last */
    char *keepers_mark;   /* NULL: it is not running */
    int n;
    command each[];
} commands;

/* ---- running a command */

/* li_processes kills whatever has the mark of an ended child in its environment, and all the rest when the server
 * exits. Commands get the mark of a child that only sleeps, so that their daemons, such as Gradle's, live that long. */
static void start_keeper(project *proj, commands *all)
{
    const struct timespec pause = { 0, 200000 };
    char **arguments = list_add(list_add(list_new(), "/bin/sh"), "-c");

    if (all->keepers_mark)
        build_job_finish(&all->keeper);
    free(all->keepers_mark);
    all->keepers_mark = NULL;
    arguments = list_add(arguments, "echo \"$LAMBDAINVOKE_PROCESS\"; exec sleep 2147483647");
    build_job_start(proj, &all->keeper, arguments, "/");
    list_free(arguments);
    while (!all->keepers_mark && !all->keeper.has_ended) {
        nanosleep(&pause, NULL);
        all->keepers_mark = build_job_take_output(&all->keeper);
    }
    if (all->keepers_mark)
        all->keepers_mark[strcspn(all->keepers_mark, "\n")] = '\0';
    else
        build_job_finish(&all->keeper);
}

static int start_command(pipeline *p, build *b)
{
    commands *all = p->commands;
    const command *c = (const command *)b;
    char **arguments = list_add(list_add(list_new(), "/bin/sh"), "-c");

    if (!all->previous || c <= all->previous)
        edits_begin_round(&all->edits, all->previous != NULL);
    all->previous = c;
    if (!c->id[0])
        set_clear(&all->passed_over);
    printf("Building: %s\n", c->text);
    fflush(stdout);
    if (!all->keepers_mark || all->keeper.has_ended)
        start_keeper(p->proj, all);
    if (all->keepers_mark && !all->keeper.has_ended) {
        arguments = list_add(arguments, "LAMBDAINVOKE_PROCESS=$0 exec /bin/sh -c \"$1\"");
        arguments = list_add(arguments, "%s", all->keepers_mark);
    }
    arguments = list_add(arguments, "%s", c->text);
    build_job_start(p->proj, &b->job, arguments, all->folder);
    list_free(arguments);
    all->edits.last_ns = b->job.started_ns;
    if (all->edits.first_ns == 0)
        all->edits.first_ns = b->job.started_ns;
    return 1;
}

/* The format of a tool's messages is not known, so only an output that is equal as a whole is left out. */
static void print_command_output(pipeline *p, build *b, const char *output)
{
    if (builds_is_new_message(p, lii_hash(output, strlen(output)) + b->n_printed))
        fputs(output, stderr);
}

static void add_script(void *scripts, const char *path, const struct stat *info)
{
    (void)info;
    if (sources_has_extension(path, SOURCES_TYPESCRIPT SOURCES_JAVASCRIPT))
        set_add(scripts, path);
}

static void list_scripts(const pipeline *p)
{
    const server_options *o = &p->proj->context->options;

    set_clear(&p->commands->scripts);
    if (o->from_source || o->n_codes > 0)
        sources_each(p->commands->folder, add_script, &p->commands->scripts);
}

int commands_is_new_script(const pipeline *p, const char *path)
{
    return p->commands && file_is_in_folder(path, p->commands->folder) && !set_has(&p->commands->scripts, path);
}

/* A save that has not started the command may still have repaired it. */
static int finish_command(pipeline *p, build *b, int has_succeeded)
{
    commands *all = p->commands;
    int is_any_wanted = 0;
    int have_all_run = 1;

    list_scripts(p);
    if (!has_succeeded && b->is_outdated && !((command *)b)->id[0])
        b->is_wanted = 1;
    for (int i = 0; i < all->n; i++) {
        const build *each = &all->each[i].build;

        if (each->is_wanted)
            is_any_wanted = 1;
        if (each != b && each->result == BUILD_NOT_RUN)
            have_all_run = 0;
    }
    if (!is_any_wanted)
        all->previous = NULL;
    if (have_all_run && !all->has_learned) {
        all->has_learned = 1;
        edits_learn_sources(&all->edits);
    }
    return has_succeeded;
}

static const build_kind command_kind = {
    .is_exclusive = 1, .start = start_command, .print = print_command_output, .finish = finish_command
};

/* ---- the options */

int commands_open(pipeline *p)
{
    const server_options *o = &p->proj->context->options;
    commands *all;

    if (p->commands || o->n_builds == 0)
        return 0;
    all = calloc(1, sizeof *all + (size_t)o->n_builds * sizeof all->each[0]);
    if (!all || !getcwd(all->folder, sizeof all->folder)) {
        log_line(LI_LOG_ERROR, "--build cannot run in the working directory: %s", strerror(errno));
        free(all);
        return -1;
    }
    edits_init(&all->edits, all->folder);
    all->scripts = TEXT_SET_EMPTY;
    all->passed_over = TEXT_SET_EMPTY;
    for (all->n = 0; all->n < o->n_builds; all->n++) {
        command *c = &all->each[all->n];

        c->text = o->builds[all->n];
        builds_add(p, &c->build, &command_kind, c->text);
    }
    p->commands = all;
    return 0;
}

/* Whether a command begins with NAME=, and NAME does not look like a variable. */
static int seems_to_have_id(const char *text)
{
    size_t len = strcspn(text, "= \t");

    return text[len] == '=' && strcspn(text, "abcdefghijklmnopqrstuvwxyz") < len && !memchr(text, '_', len);
}

int commands_want_next_for_templates(pipeline *p)
{
    for (int i = 0; i < p->commands->n; i++) {
        command *c = &p->commands->each[i];

        if (c->build.result == BUILD_NOT_RUN && !seems_to_have_id(c->text)) {
            c->build.is_wanted = 1;
            return 1;
        }
    }
    return 0;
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
        template_name_function(proj->templates, id, c->name, sizeof c->name);
        c->build.name = c->name;
        return;
    }
    if (seems_to_have_id(given))
        fprintf(stderr,
                "%s: warning: --build: the template has no resource \"%.*s\", so the shell takes it for a variable\n",
                template_label(&proj->context->options), (int)len, given);
}

static int count_commands(const pipeline *p)
{
    return p->commands ? p->commands->n : 0;
}

/* A command of --rebuild counts as one that has just succeeded. */
static void skip_first_run(pipeline *p, build *b)
{
    b->result = BUILD_SUCCEEDED;
    if (p->commands->edits.first_ns != 0)
        return;
    p->commands->edits.first_ns = file_now_ns();
    list_scripts(p);
}

void commands_read_ids(pipeline *p)
{
    for (int i = 0; i < count_commands(p); i++) {
        command *c = &p->commands->each[i];

        read_id(p->proj, c);
        if (p->proj->context->options.is_rebuild[i] && c->build.result == BUILD_NOT_RUN)
            skip_first_run(p, &c->build);
        c->build.is_wanted = c->build.result == BUILD_NOT_RUN;
    }
}

static const char *describe_exceptions(const pipeline *p)
{
    if (p->from_source.n_units == 0)
        return "";
    if (p->from_source.has_other_bundles)
        return ", even a handler, because a Node.js function that is not from source may import it";
    return ", except for the code of the functions that run from source";
}

/* `lambdainvoke dev` passes --rebuild, so the user may have given no option that a message could name. */
static int is_rebuild(const pipeline *p)
{
    return p->commands && p->proj->context->options.is_rebuild[0];
}

void commands_print_folder(const pipeline *p)
{
    if (is_rebuild(p))
        printf("The build runs again when you save a file in %s%s. If it has sources elsewhere, start in a folder "
               "above them.\n",
               p->commands->folder, describe_exceptions(p));
    else if (p->commands)
        printf("--build runs when you save a file in %s%s. If it has sources elsewhere, start the server in a folder "
               "above them, and begin the command with cd.\n",
               p->commands->folder, describe_exceptions(p));
}

/* ---- the code that they build */

int commands_have_id(const pipeline *p, const char *id)
{
    for (int i = 0; i < count_commands(p); i++)
        if (strcmp(p->commands->each[i].id, id) == 0)
            return 1;
    return 0;
}

void commands_set_code(pipeline *p, const char *id, const char *path)
{
    for (int i = 0; i < count_commands(p); i++) {
        command *c = &p->commands->each[i];

        if (strcmp(c->id, id) != 0)
            continue;
        free(c->path);
        free(c->folder);
        c->path = strdup(path);
        c->folder = realpath(path, NULL);
    }
}

/* A command with an ID also builds the other functions that have the same code. */
coverage commands_cover(const pipeline *p, const char *id, const char *path)
{
    coverage found = { 0 };

    for (int i = 0; i < count_commands(p); i++) {
        const command *c = &p->commands->each[i];
        int is_own = strcmp(c->id, id) == 0 || (c->path && strcmp(c->path, path) == 0);

        if (c->id[0] && !is_own)
            continue;
        found.is_covered = 1;
        if (c->build.result != BUILD_SUCCEEDED)
            found.has_failed = 1;
        if (c->build.has_new_output)
            found.has_new_output = 1;
        if (is_own && c->build.has_new_output)
            found.is_renewed = 1;
    }
    return found;
}

/* At the start there is no old code to keep, so the functions that other builds provide get theirs. */
int commands_hold_back_all(const pipeline *p)
{
    for (int i = 0; i < count_commands(p) && p->phase == PIPELINE_RUNNING; i++)
        if (!p->commands->each[i].id[0] && p->commands->each[i].build.result == BUILD_FAILED)
            return 1;
    return 0;
}

const char *commands_get_folder(const pipeline *p)
{
    return p->commands->folder;
}

uint64_t commands_get_first_start_ns(const pipeline *p)
{
    return p->commands->edits.first_ns;
}

/* ---- saved files */

void commands_watch(pipeline *p)
{
    if (p->commands)
        watch_want(p->watch, WATCH_SOURCES, p->commands->folder, p->commands->folder);
}

void commands_watch_sources(pipeline *p, const char *folder)
{
    if (folder[0] && !file_is_in_folder(folder, p->commands->folder))
        watch_want(p->watch, WATCH_SOURCES, folder, folder);
}

/* The innermost code folder of a command with an ID that contains the path, or NULL. */
static const char *find_owner(const commands *all, const char *path)
{
    const char *owner = NULL;

    for (int i = 0; i < all->n; i++) {
        const char *folder = all->each[i].folder;

        if (file_is_in_folder(path, folder) && (!owner || strlen(folder) > strlen(owner)))
            owner = folder;
    }
    return owner;
}

/* A file in the folder of one function does not concern the command of a function in a separate folder. */
static int is_concerned(const command *c, const char *owner)
{
    return !owner || !c->folder || file_is_in_folder(owner, c->folder) || file_is_in_folder(c->folder, owner);
}

/* Whether a file that needs no command may still repair one that has failed. Requests would wait for that command, so a
 * function's script counts only if a bundle has failed too. A file that is gone was an editor's. */
static int may_repair_command(const pipeline *p, const char *path)
{
    if (from_source_runs(p, path))
        return bundles_has_source_failed(p);
    return access(path, F_OK) == 0;
}

/* Nothing tells which files a stack imports: the command reads the handlers too, to package them. */
static void tell_of_passed_over(pipeline *p, const char *path)
{
    commands *all = p->commands;

    if (!from_source_runs(p, path) || !set_add(&all->passed_over, path))
        return;
    if (file_is_in_folder(path, all->folder))
        path += strlen(all->folder) + 1;
    printf("%s runs from source, so %s does not run. If a stack or serverless.yml uses it, save that too.\n", path,
           is_rebuild(p) ? "the build" : "--build");
    fflush(stdout);
}

/* A command that has never run is still to come, and may have to wait for the templates. A file from which functions run
 * needs no build of the whole project. */
static void want_commands(pipeline *p, const char *path)
{
    commands *all = p->commands;
    const char *owner = find_owner(all, path);
    int is_covered = from_source_covers(p, path);

    for (int i = 0; i < all->n; i++) {
        build *b = &all->each[i].build;
        int is_retry = b->result == BUILD_FAILED && !b->is_running && may_repair_command(p, path);

        if (is_covered && !all->each[i].id[0] && !is_retry) {
            tell_of_passed_over(p, path);
            continue;
        }
        if (is_concerned(&all->each[i], owner) && (b->result != BUILD_NOT_RUN || b->is_running)) {
            b->is_wanted = 1;
            affected_note_save(p, p->proj->context->options.is_rebuild[i] ? path : "");
        }
    }
}

void commands_take_changes(pipeline *p)
{
    int is_command_running = p->builds.n_running > 0 && p->builds.running[0]->kind == &command_kind;
    text_set saved = TEXT_SET_EMPTY;
    const char *path;
    size_t index = 0;

    if (p->commands)
        edits_find(&p->commands->edits, &p->changes.sources, is_command_running || p->phase == PIPELINE_STARTING,
                   &saved);
    set_clear(&p->changes.sources);
    while ((path = set_next(&saved, &index)) != NULL) {
        want_commands(p, path);
        builds_note_save(p);
    }
    set_clear(&saved);
}
