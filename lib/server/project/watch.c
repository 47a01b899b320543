/* watch.c - the project is watched: what was saved is gathered for a moment and then in force. A file of code counts with the next request,
 * of a template only the difference; one that is wrong changes nothing. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/project/project.h"

enum { GATHER_MS = 100, FOLDERS_MAX = 20000, DEPTH_MAX = 40 };
enum { EVENTS = IN_CLOSE_WRITE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE | IN_CREATE | IN_ONLYDIR | IN_EXCL_UNLINK };

/* Folders by the numbers that the kernel gives them, from 1 on. */
typedef struct watched {
    char *path;                  /* NULL: not watched any more */
    int is_wanted;
} watched;
struct watch {
    int fd, n, n_wanted;
    watched *folders;
    uint64_t due_ms;             /* of the monotonic clock; 0: nothing was saved */
    int is_full;                 /* it was said that not all can be watched */
};

/* ---- what is watched */

static void tell_full(watch *w, const char *path)
{
    if (!w->is_full)
        log_line(LI_LOG_WARN, "%s and other folders are not watched (%s): what is saved there counts after a restart", path,
                 errno == ENOSPC ? "fs.inotify.max_user_watches" : "there are too many");
    w->is_full = 1;
}

/* 0: it is watched, or is no folder. */
static int want(watch *w, const char *path)
{
    int number = w->n_wanted < FOLDERS_MAX ? inotify_add_watch(w->fd, path, EVENTS) : -1;
    watched *more;

    if (number < 0) {
        if (errno == ENOSPC || w->n_wanted >= FOLDERS_MAX)
            tell_full(w, path);
        return -1;
    }
    if (number >= w->n) {
        more = realloc(w->folders, (size_t)(number + 1) * 2 * sizeof *more);
        if (!more)
            return -1;
        memset(more + w->n, 0, (size_t)((number + 1) * 2 - w->n) * sizeof *more);
        w->folders = more;
        w->n = (number + 1) * 2;
    }
    if (!w->folders[number].path || strcmp(w->folders[number].path, path) != 0) {
        free(w->folders[number].path);
        w->folders[number].path = strdup(path);
    }
    w->n_wanted += !w->folders[number].is_wanted;
    w->folders[number].is_wanted = 1;
    return 0;
}

/* Names that no source has: what tools and editors leave, and packages, which are many. */
static int is_nothing(const char *name)
{
    static const char *const names[] = { "node_modules", "__pycache__", ".git", ".aws-sam", ".venv", "venv", ".idea", ".vscode", ".DS_Store", "4913", NULL };
    size_t len = strlen(name), i;

    for (i = 0; names[i]; i++)
        if (strcmp(names[i], name) == 0)
            return 1;
    return len == 0 || name[len - 1] == '~' || (len > 4 && (strcmp(name + len - 4, ".swp") == 0 || strcmp(name + len - 4, ".pyc") == 0)) ||
           strncmp(name, ".#", 2) == 0;
}

static void want_all(watch *w, const char *path, int depth)
{
    DIR *folder = want(w, path) == 0 && depth < DEPTH_MAX ? opendir(path) : NULL;
    char below[PATH_MAX];
    const struct dirent *each;
    struct stat info;

    while (folder && (each = readdir(folder)) != NULL) {
        if (each->d_name[0] == '.' && (!each->d_name[1] || strcmp(each->d_name, "..") == 0))
            continue;
        if (is_nothing(each->d_name) || (each->d_type != DT_DIR && each->d_type != DT_UNKNOWN) ||
            snprintf(below, sizeof below, "%s/%s", path, each->d_name) >= PATH_MAX)
            continue;
        if (each->d_type == DT_DIR || (lstat(below, &info) == 0 && S_ISDIR(info.st_mode)))
            want_all(w, below, depth + 1);
    }
    if (folder)
        closedir(folder);
}

static void want_folder_of(watch *w, const char *file)
{
    char folder[PATH_MAX];
    const char *slash = strrchr(file, '/');

    if (slash && snprintf(folder, sizeof folder, "%.*s", slash == file ? 1 : (int)(slash - file), file) < PATH_MAX)
        want(w, folder);
}

static void renew(server *h)
{
    watch *w = h->watch;
    char build[PATH_MAX + 20];
    const template_code *code;
    const cJSON *each;
    const char *last = "";
    int i;

    w->n_wanted = 0;
    for (i = 0; i < w->n; i++)
        w->folders[i].is_wanted = 0;
    want(w, h->project.folder);
    snprintf(build, sizeof build, "%s/.aws-sam", h->project.folder);
    if (want(w, build) == 0)
        want(w, strcat(build, "/build"));
    cJSON_ArrayForEach(each, h->project.files)
        want_folder_of(w, each->string);
    cJSON_ArrayForEach(each, h->current->made)
    {
        code = template_find_code(h, template_text(each, template_text(each, "CodeSha256")[0] ? "CodeSha256" : "Id"));
        if (code && code->folder[0] && !strstr(code->folder, "/.aws-sam/") && strcmp(code->folder, last) != 0)
            want_all(w, last = code->folder, 0);         /* functions often share one */
        want_folder_of(w, template_text(each, "File"));
    }
    for (i = 0; i < w->n; i++)
        if (w->folders[i].path && !w->folders[i].is_wanted) {
            inotify_rm_watch(w->fd, i);
            free(w->folders[i].path);
            w->folders[i].path = NULL;
        }
}

/* ---- what was saved */

static uint64_t now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static void note(server *h, const struct inotify_event *event)
{
    watch *w = h->watch;
    const char *folder = event->wd >= 0 && event->wd < w->n ? w->folders[event->wd].path : NULL, *name = event->len > 0 ? event->name : "";
    char path[2 * PATH_MAX];
    int is_new_file = event->mask & IN_CREATE && !(event->mask & IN_ISDIR);      /* its bytes are still to come */

    if (!folder || is_new_file || (is_nothing(name) && strcmp(name, ".aws-sam") != 0))
        return;
    snprintf(path, sizeof path, "%s/%s", folder, name);
    if (!h->touched)
        h->touched = cJSON_CreateObject();
    if (cJSON_GetArraySize(h->touched) < 1000 && !template_has(h->touched, path))
        cJSON_AddTrueToObject(h->touched, path);
    if (w->due_ms == 0)
        w->due_ms = now_ms() + GATHER_MS;
}

void watch_read(server *h)
{
    union { struct inotify_event event; char bytes[16384]; } room;
    ssize_t n, at;

    while ((n = read(h->watch->fd, &room, sizeof room)) > 0)
        for (at = 0; at < n;) {
            const struct inotify_event *event = (const void *)(room.bytes + at);

            note(h, event);
            at += (ssize_t)(sizeof *event + event->len);
        }
}

int watch_wait(const server *h)
{
    uint64_t now;

    if (!h->watch || h->watch->due_ms == 0)
        return -1;
    now = now_ms();
    return h->watch->due_ms > now ? (int)(h->watch->due_ms - now) : 0;
}

/* The template, and what is read with it. */
static int is_project(const server *h, const char *path)
{
    size_t len = strlen(h->project.folder);
    const char *name = strncmp(path, h->project.folder, len) == 0 && path[len] == '/' ? path + len + 1 : "";

    return template_has(h->project.files, path) || strncmp(name, "samconfig.", 10) == 0 || strcmp(name, ".aws-sam") == 0 ||
           strcmp(name, ".aws-sam/build") == 0 || strcmp(name, ".aws-sam/build/template.yaml") == 0;
}

static int has_changed_project(const server *h)
{
    const cJSON *path;

    cJSON_ArrayForEach(path, h->touched)
        if (is_project(h, path->string))
            return 1;
    return 0;
}

/* The new template is in force, or the old one stays. */
static int read_again(server *h)
{
    project old = h->project;

    if (template_load(h) != 0) {
        fprintf(stderr, "%s: what was there stays\n", h->options.template);
        return -1;
    }
    if (generation_try(h) == 0) {
        template_forget(&old);
        return 0;
    }
    fprintf(stderr, "%s: what was there stays\n", h->options.template);
    template_forget(&h->project);
    h->project = old;
    api_ports_open(h, &old);
    return -1;
}

static void tell(const server *h, int is_new_template)
{
    const cJSON *function;

    if (is_new_template) {
        project_print_summary(h, h->current->changed);
        return;
    }
    cJSON_ArrayForEach(function, h->current->changed)
        printf("%s has new code\n", function->string);
    fflush(stdout);
}

void watch_work(server *h)
{
    li_error err = LI_ERROR_INIT;
    int is_new_template;

    if (watch_wait(h) != 0)
        return;
    watch_read(h);
    h->watch->due_ms = 0;
    renew(h);                    /* what is saved from here on is seen, also in new folders */
    is_new_template = has_changed_project(h);
    if (!is_new_template || read_again(h) == 0) {
        template_apply(h, h->current, &err);
        tell(h, is_new_template);
    }
    api_ports_close_unwanted(h);
    cJSON_Delete(h->touched);
    h->touched = NULL;
    renew(h);
}

int watch_start(server *h)
{
    h->watch = calloc(1, sizeof *h->watch);
    if (!h->watch)
        return -1;
    h->watch->fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    if (h->watch->fd < 0) {
        log_line(LI_LOG_WARN, "the project is not watched (%s): what is saved counts after a restart", strerror(errno));
        free(h->watch);
        h->watch = NULL;
        return -1;
    }
    renew(h);
    printf("%s: it is watched, what is saved counts with the next request\n", h->options.template);
    fflush(stdout);
    return h->watch->fd;
}
