/* watch_paths.c - decides which folders inotify watches, and whom a change at a path concerns. watch.c calls it.
 *
 * Each path is followed from the root of the file system, and every folder on the way is watched. A folder that is
 * deleted and created again, or a link that gets another target, is therefore noticed in its parent. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/reload/watch.h"

enum { FOLDERS_MAX = 20000, DEPTH_MAX = 40 };
enum { EVENTS = IN_CLOSE_WRITE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE | IN_CREATE | IN_ONLYDIR | IN_EXCL_UNLINK };

#define WATCH_SOURCES "sources"

static void warn_too_many(watch *w, const char *path, const char *advice)
{
    if (w->is_full)
        return;
    w->is_full = 1;
    log_line(LI_LOG_WARN,
             "hot reload cannot watch %s and further directories (%s); restart the server to apply changes in them",
             path, advice);
}

static watched *find_or_add_folder(watch *w, int number)
{
    watched *folder = watch_find_folder(w, number);

    if (folder || lii_table_reserve(&w->folders, 1) != LI_OK)
        return folder;
    folder = calloc(1, sizeof *folder);
    if (!folder)
        return NULL;
    folder->number = number;
    lii_table_put(&w->folders, (const char *)&folder->number, sizeof number, folder, NULL);
    return folder;
}

static watched *watch_folder(watch *w, const char *path)
{
    uint32_t events = w->snapshot ? IN_DELETE_SELF | IN_ONLYDIR : EVENTS;
    int number;
    watched *folder;

    if (w->n_wanted >= FOLDERS_MAX) {
        warn_too_many(w, path, "the project has too many directories");
        return NULL;
    }
    number = inotify_add_watch(w->fd, path[0] ? path : "/", events);
    if (number < 0 && errno == ENOSPC)
        warn_too_many(w, path, "raise fs.inotify.max_user_watches");
    if (number < 0)
        return NULL;
    folder = find_or_add_folder(w, number);
    if (!folder)
        return NULL;
    if (!folder->path || strcmp(folder->path, path) != 0) {
        free(folder->path);
        folder->path = strdup(path);
    }
    if (!folder->is_wanted)
        w->n_wanted++;
    folder->is_wanted = 1;
    return folder;
}

static void add_interest(watch *w, const char *path, const subject *s, int is_tree)
{
    size_t len = strlen(path);
    place *p = lii_table_get(&w->places, path, len);
    struct interest *more;

    if (!p) {
        if (lii_table_reserve(&w->places, 1) != LI_OK)
            return;
        p = calloc(1, sizeof *p + len + 1);
        if (!p)
            return;
        memcpy(p->path, path, len);
        lii_table_put(&w->places, p->path, len, p, NULL);
    }
    if (p->n > 0 && p->interests[p->n - 1].subject == s) {
        if (is_tree)
            p->interests[p->n - 1].is_tree = 1;
        return;
    }
    more = realloc(p->interests, (p->n + 1) * sizeof *more);
    if (!more)
        return;
    p->interests = more;
    more[p->n++] = (struct interest){ s, is_tree };
}

/* Files of tools and editors, and installed packages, which are many. */
int watch_is_ignored(const char *name)
{
    static const char *const names[] = { ".",    "..",    "node_modules", "__pycache__", ".git", ".aws-sam", ".venv",
                                         "venv", ".idea", ".vscode",      ".DS_Store",   "4913", NULL };
    size_t len = strlen(name);
    size_t i;

    for (i = 0; names[i]; i++)
        if (strcmp(names[i], name) == 0)
            return 1;
    if (len == 0 || name[len - 1] == '~' || strncmp(name, ".#", 2) == 0)
        return 1;
    return len > 4 && (strcmp(name + len - 4, ".swp") == 0 || strcmp(name + len - 4, ".pyc") == 0);
}

/* Watch the way to an absolute path, through its links, and put the real path into `real`. Returns 0 if it does not
 * exist. */
static int watch_way(watch *w, const subject *s, const char *path, char real[PATH_MAX], int n_links)
{
    char next[2 * PATH_MAX], *slash;
    size_t len, at;
    ssize_t n;

    for (real[0] = '\0'; *(path += strspn(path, "/")); path += len) {
        len = strcspn(path, "/");
        if (len == 2 && memcmp(path, "..", 2) == 0 && (slash = strrchr(real, '/')) != NULL)
            *slash = '\0';
        if (len <= 2 && strspn(path, ".") == len)
            continue;
        watch_folder(w, real);
        at = strlen(real);
        if (snprintf(real + at, PATH_MAX - at, "/%.*s", (int)len, path) >= (int)(PATH_MAX - at))
            return 0;
        add_interest(w, real, s, 0);
        memcpy(next, real, at + 1);
        n = readlink(real, next + at + 1, PATH_MAX - 1);
        if (n < 0 && errno != EINVAL)
            return 0;
        if (n < 0)
            continue;
        next[at + 1 + (size_t)n] = '\0';
        if (n_links++ >= 8 || !watch_way(w, s, next[at + 1] == '/' ? next + at + 1 : next, real, n_links))
            return 0;
    }
    return 1;
}

static void watch_tree(watch *w, const subject *s, const char *path, int depth);

static void watch_content(watch *w, const subject *s, const char *path, int depth)
{
    watched *folder = strcmp(path, w->data) != 0 ? watch_folder(w, path) : NULL;
    DIR *listing = NULL;
    char below[PATH_MAX];
    const struct dirent *each;
    struct stat info;

    if (folder && folder->walker != s && depth < DEPTH_MAX)
        listing = opendir(path);
    if (!listing)
        return;
    folder->walker = s;
    while ((each = readdir(listing)) != NULL) {
        if (each->d_type == DT_REG || watch_is_ignored(each->d_name) ||
            snprintf(below, sizeof below, "%s/%s", path, each->d_name) >= PATH_MAX || lstat(below, &info) != 0)
            continue;
        if (s->is_sources && sources_is_ignored(below))
            continue;
        if (S_ISLNK(info.st_mode))
            watch_tree(w, s, below, depth + 1);
        else if (S_ISDIR(info.st_mode))
            watch_content(w, s, below, depth + 1);
    }
    closedir(listing);
}

static void watch_tree(watch *w, const subject *s, const char *path, int depth)
{
    char real[PATH_MAX];

    if (!watch_way(w, s, path, real, 0))
        return;
    add_interest(w, real, s, 1);
    watch_content(w, s, real, depth);
}

/* Returns NULL if memory ran out. A new subject has no functions yet. */
static subject *find_subject(watch *w, const char *path)
{
    size_t len = strlen(path);
    subject *s = lii_table_get(&w->subjects, path, len);

    if (s || lii_table_reserve(&w->subjects, 1) != LI_OK)
        return s;
    s = calloc(1, sizeof *s + len + 1);
    if (!s)
        return NULL;
    lii_table_put(&w->subjects, memcpy(s->path, path, len), len, s, NULL);
    s->next = w->first;
    w->first = s;
    return s;
}

/* The output of `sam build` is not watched, because its template stands for all of it. */
static void watch_code(void *user, const li_stack_resource *resource)
{
    const project *proj = user;
    const local_code *code = local_code_find(proj->runtimes, resource->id);
    subject *s = code && code->path[0] ? find_subject(proj->watch, code->path) : NULL;
    cJSON *input = NULL;

    if (s)
        input = cJSON_Parse(resource->input);
    if (s && !s->functions) {
        s->functions = cJSON_CreateArray();
        if (!strstr(code->folder, "/.aws-sam/") && !code->is_bundle)
            watch_tree(proj->watch, s, code->path, 0);
    }
    if (s && member_text(input, "FunctionName")[0])
        lii_doc_append(s->functions, cJSON_DetachItemFromObjectCaseSensitive(input, "FunctionName"));
    cJSON_Delete(input);
}

/* The files beside a template, which may not exist yet. `sam build` writes its template last. */
static void watch_root(const project *proj, const char *folder, const subject *s, const subject *build)
{
    static const char *const names[] = { "samconfig.toml", "samconfig.yaml", "samconfig.yml", NULL };
    char path[PATH_MAX + 40], real[PATH_MAX];
    const char *output = strstr(folder, "/.aws-sam/");
    size_t i;

    for (i = 0; names[i]; i++) {
        snprintf(path, sizeof path, "%s/%s", folder, names[i]);
        watch_way(proj->watch, s, path, real, 0);
    }
    snprintf(path, sizeof path, "%.*s/.aws-sam/build/template.yaml", output ? (int)(output - folder) : PATH_MAX,
             folder);
    watch_way(proj->watch, build, path, real, 0);
}

static void watch_project(const project *proj)
{
    const subject *s = find_subject(proj->watch, "");
    const subject *build = find_subject(proj->watch, WATCH_BUILD);
    char real[PATH_MAX];
    const char *path;
    size_t i;

    if (!s || !build)
        return;
    for (i = 0; (path = li_project_get_file(proj->templates, i)) != NULL; i++)
        watch_way(proj->watch, s, path, real, 0);
    for (i = 0; (path = li_private_project_get_root(proj->templates, i, NULL)) != NULL; i++)
        watch_root(proj, path, s, build);
}

void watch_sources(project *proj, const char *folder)
{
    subject *s = find_subject(proj->watch, WATCH_SOURCES);

    if (!s)
        return;
    s->is_sources = 1;
    watch_tree(proj->watch, s, folder, 0);
}

void watch_input(project *proj, const char *key, const char *path)
{
    subject *s = find_subject(proj->watch, key);

    if (!s)
        return;
    s->is_sources = s->is_inputs = 1;
    watch_tree(proj->watch, s, path, 0);
}

static void forget(watch *w)
{
    lii_table_slot *slot;
    size_t index = 0;
    subject *s;

    for (; (slot = lii_table_next(&w->places, &index)) != NULL; index++) {
        free(((place *)slot->value)->interests);
        free(slot->value);
    }
    while ((s = w->first) != NULL) {
        w->first = s->next;
        cJSON_Delete(s->functions);
        free(s);
    }
    lii_table_fini(&w->places);
    lii_table_fini(&w->subjects);
    lii_table_init(&w->places, &lii_malloc_allocator);
    lii_table_init(&w->subjects, &lii_malloc_allocator);
    w->n_wanted = 0;
    for (index = 0; (slot = lii_table_next(&w->folders, &index)) != NULL; index++) {
        watched *folder = slot->value;

        folder->is_wanted = 0;
        folder->walker = NULL;
    }
}

static void remove_unwanted_folders(watch *w)
{
    lii_table_slot *slot;
    size_t index;

    for (index = 0; (slot = lii_table_next(&w->folders, &index)) != NULL; index++) {
        watched *folder = slot->value;

        if (folder->is_wanted)
            continue;
        inotify_rm_watch(w->fd, folder->number);
        lii_table_remove(&w->folders, slot->key, slot->key_len);
        free(folder->path);
        free(folder);
    }
}

void watch_paths_renew(project *proj)
{
    watch *w = proj->watch;

    forget(w);
    watch_project(proj);
    li_stack_each(proj->context->current->stack, watch_code, proj);
    builds_watch(proj);
    bundles_watch(proj);
    stale_watch(proj);
    remove_unwanted_folders(w);
}
