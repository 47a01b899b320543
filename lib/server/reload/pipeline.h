/* pipeline.h - the way from a save to new code. reload.c calls its stages in this order, and no stage calls an earlier
 * one:
 *
 *     changes      watch.c reports changed files, and edits.c tells a person's saves from the files that commands write
 *     builds       builds.c runs the builds that they affect. commands.c and bundles.c are the two kinds
 *     outputs      outputs.c keeps the result of each successful build where the next build cannot touch it
 *     units        units.c chooses the code of each function and layer, and leaves it in project.prepared. from_source.c
 *                  finds the sources of what CDK and the Serverless Framework have packaged
 *     deployment   project/deploy.c applies it
 *
 * While a request waits, awaited.c lets the bundles that it needs go through the last stages before the others.
 * After that, the stages say which paths they depend on (watch_want), and stale.c warns of what no build renews.
 * Nothing waits for a build: each step returns, and the main loop is woken when a build has ended. */
#ifndef SERVER_PIPELINE_H
#define SERVER_PIPELINE_H

#include "base/intern.h"
#include "server/common/files.h"
#include "server/reload/reload.h"

/* ---- sets of paths or other texts */

typedef lii_intern text_set;

#define TEXT_SET_EMPTY ((text_set){ { .allocator = &lii_malloc_allocator } })

static inline int set_has(const text_set *set, const char *text)
{
    return lii_table_get(&set->table, text, strlen(text)) != NULL;
}

/* Returns whether the text is new. */
static inline int set_add(text_set *set, const char *text)
{
    size_t n_before = set->table.count;

    if (!lii_intern_text(set, text, strlen(text)))
        log_line(LI_LOG_WARN, "out of memory: hot reload may miss a change of %s", text);
    return set->table.count > n_before;
}

static inline void set_clear(text_set *set)
{
    lii_intern_fini(set);
    *set = TEXT_SET_EMPTY;
}

/* The next value of a table, or NULL. *index begins at 0. */
static inline void *table_next(const lii_table *table, size_t *index)
{
    lii_table_slot *slot = lii_table_next(table, index);

    ++*index;
    return slot ? slot->value : NULL;
}

static inline const char *set_next(const text_set *set, size_t *index)
{
    return table_next(&set->table, index);
}

/* ---- watch.c, watch_paths.c */

typedef struct watch watch;

/* What a path is watched for. The key of watch_want tells the paths of one purpose apart. */
typedef enum watch_purpose {
    WATCH_TEMPLATE,       /* a file that is read with the templates */
    WATCH_SAM_BUILD,      /* the template that `sam build` writes last */
    WATCH_CODE,           /* a folder or zip file of functions; the key is its path */
    WATCH_FUNCTION,       /* the "path" is the name of a function that runs in the folder with this key */
    WATCH_NODE_PACKAGE,   /* as WATCH_CODE, without hidden files */
    WATCH_PYTHON_PACKAGE, /* as WATCH_CODE, but only its *.py files */
    WATCH_INPUT,          /* a file or folder of sources of the bundle with this key */
    WATCH_REPAIR,         /* a folder of sources, any of which may repair a bundle */
    WATCH_SOURCES,        /* a folder of sources of commands or of stale.c; the key is its path */
    WATCH_LINK,           /* only within watch_paths.c */
    N_WATCH_PURPOSES
} watch_purpose;

/* Changes that a stage has not handled yet. */
typedef struct changes {
    text_set sources; /* the paths below WATCH_SOURCES; a folder stands for all that is in it */
    text_set bundles; /* the keys of WATCH_INPUT */
    int has_repair;
    int has_templates, has_sam_build;
    text_set code; /* the keys of WATCH_CODE and of packages */
} changes;

#define CHANGES_EMPTY ((changes){ .sources = TEXT_SET_EMPTY, .bundles = TEXT_SET_EMPTY, .code = TEXT_SET_EMPTY })

watch *watch_new(runtimes *all);         /* NULL: out of memory */
int watch_get_fd(const watch *w);        /* -1: hot reload is unavailable, which has been logged */
void watch_read(watch *w);               /* when that descriptor is readable */
void watch_read_unless_walking(void *w); /* the same, for the threads that serve requests */
uint64_t watch_get_due_ms(watch *w);     /* of the monotonic clock, for watch_is_due; 0: nothing is due */
int watch_is_due(watch *w);              /* scans, if --poll is due; returns whether changes should be taken now */
void watch_make_due(watch *w);
void watch_hurry(watch *w); /* a request has come, so the saves of bundles are complete; any thread */
void watch_take_changes(watch *w, changes *to);
/* Sets server_context.build_wait. A save of code or of a source sets it too, to WAIT_FOR_ALL_BUILDS. */
void watch_set_building(watch *w, int build_wait);
/* Any number of watch_want, and then watch_renew, replace what is watched. The folders are walked only if the wishes or
 * the folders themselves have changed. */
void watch_want(watch *w, watch_purpose purpose, const char *key, const char *path);
void watch_renew(watch *w);

/* ---- build_job.c: one run of a build tool */

typedef struct build_job {
    li_process *process; /* NULL: it could not be started, or has been finished */
    int wake_fd;
    uint64_t started_ms; /* of the monotonic clock */
    uint64_t started_ns; /* comparable with the times of files */
    int status;          /* the exit status, or minus the signal; valid after has_ended */
    _Atomic int has_ended;
    _Atomic int is_followed; /* new output wakes the main loop */
    pthread_mutex_t lock;    /* guards output */
    lii_buf output;
} build_job;

/* The job gets the server's environment variables. If it cannot be started, it ends at once, with the reason as its
 * output. arguments may be NULL, as after running out of memory. The main loop is woken when it has ended. */
void build_job_start(project *proj, build_job *job, char *const *arguments, const char *folder);
char *build_job_take_output(build_job *job); /* the text since the last call, which the caller frees; NULL: none */
void build_job_finish(build_job *job);       /* after has_ended */

/* ---- builds.c */

typedef struct build build;

/* The differences between a command of --build and a bundle. */
typedef struct build_kind {
    int is_exclusive;                    /* it may write anywhere, so no other build runs beside it */
    int (*start)(pipeline *p, build *b); /* starts b->job; 0: the build has failed without one */
    /* prints a piece of the job's output, without the messages for which builds_is_new_message returns 0 */
    void (*print)(pipeline *p, build *b, const char *output);
    int (*finish)(pipeline *p, build *b, int has_succeeded); /* may be NULL; 0: the output cannot be used */
} build_kind;

typedef enum build_result { BUILD_NOT_RUN, BUILD_SUCCEEDED, BUILD_FAILED } build_result;

struct build {
    build *next;
    const build_kind *kind;
    const char *name;
    build_result result;  /* of its last run that has ended */
    int has_new_output;   /* it has succeeded since the last deployment */
    int is_wanted;        /* it is to run, or to run again */
    int is_from_source;   /* it bundles an entry file, so a failed command does not hold it back */
    uint64_t took_ms;     /* by its last successful run; 0: there was none */
    int is_awaited;       /* a request waits for it */
    int is_needed_by_all; /* any request would wait for it */
    uint64_t awaited_ms;  /* when one last did, by the monotonic clock; 0: never */

    int is_running;   /* the following members are about this run */
    int is_slow;      /* its output is shown as it comes */
    int is_outdated;  /* a source has been saved since its start */
    int is_replaced;  /* it has been told to stop */
    int has_ended;    /* builds_notice_ends has seen the end of the job */
    size_t n_printed; /* bytes of its output */
    build_job job;
};

enum { BUILDS_PARALLEL_MAX = 16 };

typedef struct build_list {
    build *first, *last; /* the commands in their order, and then the bundles */
    build *running[BUILDS_PARALLEL_MAX];
    int n_running;
    text_set messages;    /* that were printed since the last time when no build ran */
    lii_buf failed_names; /* of the builds that have failed with failed_status, and are not reported yet */
    int failed_status;
} build_list;

void builds_add(pipeline *p, build *b, const build_kind *kind, const char *name);
void builds_note_save(pipeline *p); /* a running build that hangs will be replaced */
int builds_notice_ends(
    pipeline *p); /* returns whether a command has ended; builds_work finishes only those it has seen */
/* Finishes, replaces and starts builds. Returns whether any is running, or is held back for an awaited one. */
int builds_work(pipeline *p);
uint64_t builds_get_due_ms(const pipeline *p); /* of the monotonic clock; 0: nothing is due */
void builds_stop(pipeline *p);                 /* waits for them */
int builds_is_new_message(pipeline *p, uint64_t hash);

/* ---- commands.c: the commands of --build. Without that option, these functions do nothing. */

/* What the commands mean for the code of one function or layer. */
typedef struct coverage {
    int is_covered;     /* a command builds it */
    int has_failed;     /* one of those has not succeeded, so the code's files may be in any state */
    int has_new_output; /* one of them has succeeded since the last deployment */
    int is_renewed;     /* that command has the code's ID */
} coverage;

int commands_open(pipeline *p);                    /* 0, or -1 after logging the error */
int commands_want_next_for_templates(pipeline *p); /* 0: all commands without an ID have run */
void commands_read_ids(pipeline *p);               /* once the templates are loaded; wants those that have not run */
int commands_have_id(const pipeline *p, const char *id);
void commands_set_code(pipeline *p, const char *id, const char *path); /* for the commands with that ID */
coverage commands_cover(const pipeline *p, const char *id, const char *path);
/* A command without an ID has failed. That holds back the templates, and all code that does not run from source. */
int commands_hold_back_all(const pipeline *p);
void commands_take_changes(pipeline *p); /* wants the commands that changes.sources concern */
/* Whether a JavaScript or TypeScript file has been created since the last command, which therefore has not read it. */
int commands_is_new_script(const pipeline *p, const char *path);
void commands_watch(pipeline *p);
void commands_watch_sources(pipeline *p, const char *folder); /* one that may be outside the working directory */
void commands_print_folder(const pipeline *p);
/* These two need --build. */
const char *commands_get_folder(const pipeline *p); /* the working directory */
uint64_t commands_get_first_start_ns(const pipeline *p);

/* ---- edits.c: inotify does not say who wrote a file */

typedef struct edits {
    const char *folder; /* in which the commands run */
    lii_table files;    /* what is known about each, by path */
    unsigned round;     /* counts the passes through the commands */
    unsigned n_repeats; /* the rounds that have followed another without a pause */
    uint64_t first_ns;  /* when the first command began; 0: it has not */
    uint64_t last_ns;   /* the same for the latest */
} edits;

void edits_init(edits *e, const char *folder);
void edits_learn_sources(edits *e);              /* after the first build: a file that it has not written is a source */
void edits_begin_round(edits *e, int is_repeat); /* is_repeat: the previous round has just ended */
/* Adds to `saved` those of the changed paths that a person has saved. may_be_output: a tool was running meanwhile. */
void edits_find(edits *e, const text_set *changed, int may_be_output, text_set *saved);

/* ---- from_source.c: --from-source, and the entry files of --code */

#define NOT_FROM_SOURCE "not from source: "

/* Without a folder, the function runs the code that its template names. Paths are real ones, or "". */
typedef struct function_source {
    int is_given;            /* --code names its entry */
    int is_of_framework;     /* CDK or the Serverless Framework has packaged it */
    char note[1200];         /* why it has no folder */
    char folder[PATH_MAX];   /* in which it runs, or in which esbuild does */
    char packages[PATH_MAX]; /* as in li_project_code */
    char entry[PATH_MAX];    /* "": it is not bundled. The following members are for a bundle */
    char module[PATH_MAX];   /* the path of the output, without its extension */
    char beside[PATH_MAX];   /* a folder with other files that the function may read */
    char **arguments;        /* of esbuild; NULL: out of memory */
    const char *caveat;      /* for the summary: the build options that the server cannot know; may be NULL */
} function_source;

typedef struct known_source {
    function_source source;
    uint64_t stamp; /* a hash of the call for which it was found */
    char key[DEPLOY_KEY_SIZE];
} known_source;

typedef struct from_source {
    lii_table known; /* by deploy_make_key */
    /* as of the last units_renew */
    int n_units;           /* that run from a source */
    int has_other_bundles; /* a command builds a Node.js function whose files are not known */
    text_set folders;      /* in which those units run */
    /* from_source_cdk.c */
    text_set copied; /* the names of the files that CDK has put beside a bundle, since the start */
    lii_table scripts;
    char scripts_folder[PATH_MAX]; /* "": they are not listed */
} from_source;

/* Returns NULL if no source is asked for. It ends the lifetime of the result of deploy_locate_code. */
const function_source *from_source_find(pipeline *p, const li_template_call *call);
void from_source_forget_scripts(pipeline *p); /* when that has been called for all units */
/* The next two are called again for each unit. */
void from_source_begin_renewal(pipeline *p);
void from_source_note_use(pipeline *p, const function_source *source);
void from_source_note_packaged(pipeline *p, const li_template_call *call, const cJSON *input);
int from_source_covers(const pipeline *p, const char *path);    /* a save of this file needs no build of the project */
int from_source_is_copied(const pipeline *p, const char *path); /* CDK has put a file of this name beside a bundle */
int from_source_runs(const pipeline *p, const char *path);      /* it is a script of a function that runs from source */

/* ---- bundles.c: the functions whose BuildMethod is esbuild, and those that run from an entry file */

typedef struct bundle {
    build build;
    char key[32];   /* esbuild-HASH: its name among the changes, and that of its folder */
    char name[256]; /* of its first function */
    char **arguments;
    text_set inputs; /* the paths that the last successful build has read, and those that later errors have named */
    int is_used;     /* by the templates that were last read */
    int was_used;    /* by those before */
    int has_output, has_esbuild;
    int has_new_inputs; /* they may not be watched yet */
    char source[PATH_TEXT], folder[PATH_TEXT];
    char template[PATH_MAX];                 /* the real path of its first function's template; "": not known */
    char module[PATH_MAX], beside[PATH_MAX]; /* as in function_source; "": it has a BuildMethod */
} bundle;

/* Returns NULL if the server does not bundle this code, whose source is that of its location. A new bundle is wanted. */
bundle *bundles_find(pipeline *p, const li_template_call *call, const char *source);
/* The same for a function_source that has an entry. */
bundle *bundles_find_for_entry(pipeline *p, const li_template_call *call, const function_source *source);
int bundles_have_source(const pipeline *p, const char *path);              /* one of those has read this file */
int bundles_has_source_failed(const pipeline *p);                          /* the last build of one of those has */
bundle *bundles_find_by_function(const pipeline *p, const char *function); /* NULL: it is not bundled */
void bundles_forget_use(pipeline *p);                                      /* bundles_find marks them again */
void bundles_take_changes(pipeline *p);
void bundles_watch(pipeline *p);
void bundles_find_missed_saves(pipeline *p); /* after watch_renew: wants those whose new inputs changed unwatched */

/* ---- awaited.c: the requests that wait for bundles */

typedef struct awaited {
    pthread_mutex_t lock;    /* guards the next three sets, whose members are the names of functions */
    text_set asked;          /* requests wait for them */
    text_set unready;        /* their bundles are not deployed yet */
    text_set unaffected;     /* the running command builds other projects */
    text_set saved_projects; /* their folders, since the last deployment; "" stands for all */
    int is_any;              /* a request waits, and its bundles can be deployed alone */
    int is_built;            /* all bundles of some request are built */
} awaited;

void awaited_init(pipeline *p);
void awaited_mark(pipeline *p);    /* sets is_any and is_built, and is_awaited of the builds */
void awaited_forget(pipeline *p);  /* after a deployment; a request that waits on will ask again */
void awaited_publish(pipeline *p); /* lets the requests go that need no more builds */

/* ---- affected.c */
void affected_note_save(pipeline *p, const char *path);  /* a path outside the projects, such as "", affects them all */
void affected_list_others(pipeline *p, text_set *names); /* adds the functions that no save affects */

/* ---- esbuild.c: the command line and the results of esbuild */
/* The arguments that `sam build` would pass for a function. code and input are those of its call. NULL: out of memory. */
char **esbuild_make_arguments(const cJSON *code, const cJSON *input, const char *source);
/* Adds an option of esbuild's JavaScript API, such as keepNames. */
char **esbuild_add_api_option(char **arguments, const char *key, const cJSON *option, const char *source);
/* Both paths are PACKAGE/bin/esbuild. Returns whether the two packages have the same version. */
int esbuild_is_same_version(const char *script, const char *program);
void esbuild_add_inputs(text_set *paths, const char *source, const char *metafile);
void esbuild_add_settings(text_set *paths, const char *source, char *const *arguments); /* such as tsconfig.json */
/* Returns the length of the first message in the output, and a hash that is the same for all bundles with that error.
 * Adds the file that it is about to paths. */
size_t esbuild_read_message(const char *output, const char *source, text_set *paths, uint64_t *hash);

/* ---- outputs.c: the finished outputs of builds, in the server's temporary folder */

/* Puts FOLDER.next in the place of FOLDER, and keeps the old one for the invocations that are running. Returns 0, or -1
 * with errno. */
int outputs_replace(pipeline *p, const char *folder);
/* Returns the path from which to run a folder or zip file that commands build: that of a copy, or else its own. Unless
 * is_touched is set, an existing copy is not renewed. Sets *is_new if the copy differs from the previous deployment's. */
const char *outputs_keep(pipeline *p, const char *path, int is_touched, int *is_new);
void outputs_hold(pipeline *p, const char *path); /* its copy stays as it is, and is still in use */
void outputs_remove_old(pipeline *p);             /* after a deployment */

/* ---- bundle_links.c: links what a function may load or read into the folder of its new bundle */
void bundle_links_add(const bundle *b, const char *folder);

/* ---- units.c: a unit is the code of one function or layer */
void units_plan(pipeline *p);   /* tells the builds what the templates need, and wants new bundles */
int units_renew(pipeline *p);   /* when no command is running; returns whether any has changed */
void units_settle(pipeline *p); /* after their deployment */
void units_watch(pipeline *p);
/* Why some unit that may have had code before has none after a failed build, or NULL. ids is a JSON object that names the
 * units which have had code, or NULL if that is not known. */
const char *units_find_unbuilt(const pipeline *p, const cJSON *ids);
int units_list_built(const pipeline *p, cJSON *ids); /* adds those that have code; returns whether any was new there */

/* ---- packages.c: packages that functions load from a folder of sources. Paths are absolute. */
/* The package.json that names the dependencies of a folder. Returns 0 if there is none. */
int packages_find_manifest(const char *folder, char manifest[PATH_TEXT]);
void packages_add_linked(const char *manifest, text_set *folders); /* such as those of a workspace */
/* The Python interpreter of a function in a folder. Returns 0 if there is none. */
int packages_find_python(project *proj, const char *runtime, const char *folder, char python[PATH_TEXT]);
void packages_add_editable(const char *python, text_set *folders); /* those of `pip install -e` */
/* The file that a Node.js package runs. Returns 0 if it has none. */
int packages_find_entry(const char *folder, char entry[PATH_MAX]);

/* ---- stale.c: warns once if a source is newer than its build */
void stale_forget_code(pipeline *p); /* the units are renewed, and add their code again */
void stale_add_code(pipeline *p, const char *id, const cJSON *input, const li_project_code *location);
void stale_add_package(pipeline *p, const char *id, const char *folder); /* a linked Node.js package */
void stale_watch(pipeline *p);
void stale_check_soon(pipeline *p);
void stale_work(pipeline *p);

/* ---- sources.c: tells the sources of a build from its output. Paths are absolute. */

/* Lists of extensions have a space before and after each. */
#define SOURCES_NATIVE " .go .rs .c .cc .cpp .h .hpp .zig .swift "
#define SOURCES_TYPESCRIPT " .ts .tsx .mts .cts "
#define SOURCES_JAVASCRIPT " .js .jsx .mjs .cjs "
#define SOURCES_SCRIPTS " .js .mjs .cjs .py .rb "
#define SOURCES_ALL SOURCES_NATIVE ".java .kt .kts .scala .groovy .gradle .cs .fs .ts .tsx .mts .cts .js .jsx .mjs .cjs .py .rb "

/* Finds a path such as node_modules/.bin/esbuild in a folder or above it. Returns 0 if it finds nothing. */
int sources_find_above(const char *folder, const char *name, char out[PATH_TEXT]);
int sources_is_output_folder(const char *path); /* such as target beside pom.xml */
int sources_is_dotenv(const char *path);        /* .env or .env.STAGE */
int sources_is_ignored(const char *path);       /* output, a hidden file or a log, by its last component */
int sources_is_ignored_below(const char *path, size_t root_len); /* the same, by all components after the root */
int sources_has_extension(const char *path, const char *extensions);
/* Whether people write such a file: it has one of the extensions, or is a build tool's project file. */
int sources_is_source(const char *path, const char *extensions);
/* Calls visit with each regular file below a folder that is not ignored, up to a limit. Links are not followed. */
void sources_each(const char *folder, void (*visit)(void *user, const char *path, const struct stat *info), void *user);
/* The latest modification time of a file, or of the sources in a folder; 0: there are none. With extensions NULL, all
 * files count. newest receives the path. */
uint64_t sources_find_newest(const char *path, const char *extensions, char newest[PATH_MAX]);
/* The path of the executable that a function with this CreateFunction input has in a folder. Returns 0 if it is missing. */
int sources_find_executable(const cJSON *input, const char *folder, char path[PATH_MAX]);
/* The jar or zip file that Maven or Gradle has last written for the project in a folder. Returns its modification time,
 * or 0 if there is none. */
uint64_t sources_find_package(const char *folder, char path[PATH_MAX]);

/* ---- the state */

typedef enum pipeline_phase {
    PIPELINE_STARTING,
    PIPELINE_AWAITING_REPAIR, /* a first build has failed, and the start waits for a save */
    PIPELINE_RUNNING
} pipeline_phase;

struct pipeline {
    project *proj;
    pipeline_phase phase;
    watch *watch;
    changes changes;

    build_list builds;
    struct commands *commands; /* NULL: --build is not given */
    lii_table bundles;         /* by key */
    lii_table bundled;         /* those that are in use, by the name of each of their functions */
    text_set bundled_names;    /* owns those names */
    awaited awaited;
    from_source from_source;

    lii_table copies;                   /* of outputs.c, by the original's path */
    unsigned n_renewals;                /* counts the calls of units_renew */
    unsigned n_replaced;                /* outputs, since the last deployment */
    unsigned first_replaced, n_batches; /* the numbers of the folders of replaced outputs: the oldest, and the next */

    li_project *staged;    /* new templates that wait for their bundles; NULL: none */
    int is_sam_built;      /* `sam build` has run since the last deployment */
    int has_deploy_failed; /* the last deployment has, so the next one repeats its changes of code */
    lii_table packages;    /* of units.c: the packages of each package.json or Python interpreter */

    lii_table stale_checks;
    uint64_t stale_due_ms; /* of the monotonic clock; 0: no check is due */

    cJSON *ever_built; /* the IDs in the file of reload.c; NULL: there is no --data */
};

/* Of two times, which are 0 if nothing is due. */
static inline uint64_t pipeline_earlier(uint64_t a, uint64_t b)
{
    if (a == 0 || (b != 0 && b < a))
        return b;
    return a;
}

#endif
