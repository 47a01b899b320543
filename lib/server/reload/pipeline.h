/* build.h - builds a project's code when its sources are saved, and warns of builds that are out of date. deploy.c,
 * reload.c and watch.c call these functions, on the main loop. */
#ifndef SERVER_BUILD_H
#define SERVER_BUILD_H

#include "server/project/project.h"

/* ---- build.c: the commands of --build. Without that option, these functions do nothing. */
void builds_run_first(project *proj); /* runs the commands that have not run, and waits; only the first call does so */
int builds_take_new_templates(project *proj); /* 1, once, if the first build has written the templates */
/* Returns whether a command builds this function or layer, and then points the location to the command's output. */
int builds_cover_code(project *proj, const char *id, const cJSON *input, li_project_code *location);
/* For code that a command builds: returns whether it is a Java project whose own package should run, and its path. */
int builds_find_package(const cJSON *input, const li_project_code *location, char path[PATH_MAX]);
int builds_have_id(const project *proj, const char *id);
void builds_watch(project *proj);
int builds_poll(project *proj); /* 1: builds_work is due, usually because a command has ended */
/* Reports a command that has ended, and starts the next. saved is the result of watch_take_changes. */
void builds_work(project *proj, const cJSON *saved);
/* 0 while a command runs, and after one without an ID has failed. Removes the code of other failed commands from
 * proj->pending. */
int builds_allow_reload(project *proj);

/* ---- bundles.c: the functions whose BuildMethod is esbuild. These calls wait for their builds. */
/* A deployment begins. Unless only code has changed, this builds the bundles that the templates have added. */
void bundles_prepare(project *proj, deploy_mode mode);
/* Returns whether the server has bundled this function, and then points the location to the bundle. Otherwise it may
 * explain why the code is missing. */
int bundles_cover_code(project *proj, const li_template_call *call, li_project_code *location);
void bundles_watch(project *proj);
int bundles_poll(project *proj); /* 1, once: a file was saved while it could not be watched */
/* Builds the bundles that proj->pending names, and removes those that have failed from it. */
void bundles_work(project *proj);

/* ---- esbuild.c: the command line and the results of esbuild */
/* The arguments that `sam build` would pass for a function. code and input are those of its call. NULL: out of memory. */
char **esbuild_make_arguments(const cJSON *code, const cJSON *input, const char *source);
/* Finds a path such as node_modules/.bin/esbuild in a folder or above it. Returns 0 if it finds nothing. */
int esbuild_find_above(const char *folder, const char *name, char out[PATH_TEXT]);
/* Both paths are PACKAGE/bin/esbuild. Returns whether the two packages have the same version. */
int esbuild_is_same_version(const char *script, const char *program);
/* Add the paths of source files to an array: those that a metafile lists, or that error messages name. */
void esbuild_add_inputs(cJSON *paths, const char *source, const char *metafile);
void esbuild_add_error_files(cJSON *paths, const char *source, const lii_buf *output);

/* ---- build_job.c: one run of a build tool */

typedef struct build_job {
    li_process *process; /* NULL: it could not be started, or has been finished */
    int wake_fd;
    uint64_t started_ms; /* of the monotonic clock */
    uint64_t started_ns; /* comparable with the times of files */
    lii_buf output;      /* this and status belong to the thread of the processes until has_ended is set */
    int status;          /* the exit status, or minus the signal */
    _Atomic int has_ended;
} build_job;

/* The job gets the server's environment variables. If it cannot be started, it ends at once, with the reason as its
 * output. arguments may be NULL, as after running out of memory. The main loop is woken when it has ended. */
void build_job_start(project *proj, build_job *job, char *const *arguments, const char *folder);
void build_job_wait(build_job *job); /* a signal that stops the server also stops the job */
/* After has_ended: prints the result, and after a failure the output. Returns whether it has succeeded. */
int build_job_finish(build_job *job, const char *name);

/* ---- stale.c: warns once if a source is newer than its build */
void stale_forget_code(project *proj); /* a deployment begins, and adds its code again */
void stale_add_code(project *proj, const char *id, const cJSON *input, const li_project_code *location);
void stale_watch(project *proj);
void stale_check_soon(project *proj);
uint64_t stale_get_due_ms(const project *proj); /* of the monotonic clock; 0: no check is due */
void stale_work(project *proj);

/* ---- sources.c: tells the sources of a build from its output. Paths are absolute. */

/* Lists of extensions have a space before and after each. */
#define SOURCES_NATIVE " .go .rs .c .cc .cpp .h .hpp .zig .swift "
#define SOURCES_ALL SOURCES_NATIVE ".java .kt .kts .scala .groovy .gradle .cs .fs .ts .tsx .mts .cts .js .jsx .mjs .cjs .py .rb "

static inline uint64_t sources_time_ns(const struct timespec *time)
{
    return (uint64_t)time->tv_sec * 1000000000 + (uint64_t)time->tv_nsec;
}

int sources_is_output_folder(const char *path); /* such as target beside pom.xml */
int sources_is_ignored(const char *path);       /* output, a hidden file or a log, by its last component */
int sources_is_ignored_below(const char *path, size_t root_len); /* the same, by all components after the root */
int sources_is_ignored_by_git(const char *path);
void sources_drop_ignored_by_git(cJSON *paths); /* from an array, which may be NULL; it runs git once */
/* Whether people write such a file: it has one of the extensions, or is a build tool's project file. */
int sources_is_source(const char *path, const char *extensions);
/* The latest modification time of a file, or of the sources in a folder; 0: there are none. With extensions NULL, all
 * files count. newest receives the path. */
uint64_t sources_find_newest(const char *path, const char *extensions, char newest[PATH_MAX]);
/* The path of the executable that a function with this CreateFunction input has in a folder. Returns 0 if it is missing. */
int sources_find_executable(const cJSON *input, const char *folder, char path[PATH_MAX]);
/* The jar or zip file that Maven or Gradle has last written for the project in a folder. Returns its modification time,
 * or 0 if there is none. */
uint64_t sources_find_package(const char *folder, char path[PATH_MAX]);

#endif
