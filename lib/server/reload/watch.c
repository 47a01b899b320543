/* watch.c - finds out with inotify which code and which templates of a project have changed, for reload.c.
 * watch_paths.c decides what is watched.
 *
 * Events are read by the main loop, and by the thread of the runtimes just before a function's response is passed on. A
 * file that a function writes is thus always seen while that function runs.
 *
 * With --poll, the same paths are compared with a snapshot instead, and inotify only numbers the folders. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/reload/watch.h"

enum { GATHER_MS = 100, GATHER_INPUTS_MS = 20, WARNINGS_MAX = 100, SAVED_MAX = 1000 };

static int is_program(const char *name)
{
    const char *dot = strrchr(name, '.');
    char word[12];

    snprintf(word, sizeof word, " %.8s ", dot ? dot : "");
    if (strstr(" .py .js .mjs .cjs .ts .rb .sh .so .node .wasm .jar .class .dll .zip ", word) != NULL)
        return dot != NULL;
    return strcmp(name, "bootstrap") == 0;
}

/* The name of a function of this subject that is running now, or NULL. */
static const char *find_running(watch *w, const subject *s)
{
    generation *g = generation_take(w->context);
    li_metrics metrics = LI_METRICS_INIT;
    const cJSON *each = s->functions && w->is_any_running ? s->functions->child : NULL;

    while (each && (li_metrics_get(g->engine, each->valuestring, LI_Z, &metrics) != LI_OK ||
                    metrics.concurrent_executions == 0))
        each = each->next;
    g->n_requests--;
    return each ? each->valuestring : NULL;
}

/* inotify does not say who wrote a file. Any file but a program is taken for the work of a function that is running
 * from that code. */
static int is_written_by_function(watch *w, const subject *s, const char *path)
{
    const char *function = NULL;

    if (!is_program(strrchr(path, '/') + 1) && !w->is_building)
        function = find_running(w, s);
    if (function && cJSON_GetArraySize(w->written) < WARNINGS_MAX &&
        !cJSON_GetObjectItemCaseSensitive(w->written, path)) {
        lii_doc_add_bool(w->written, path, 1);
        log_line(
            LI_LOG_WARN,
            "%s changed while %s was running, so it does not cause a reload. On AWS the code's folder is read-only: "
            "a function must write to /tmp",
            path, function);
    }
    return function != NULL;
}

void watch_add_key(cJSON **object, const char *key)
{
    if (!*object)
        *object = cJSON_CreateObject();
    if (!cJSON_GetObjectItemCaseSensitive(*object, key) && !lii_doc_add_bool(*object, key, 1))
        log_line(LI_LOG_WARN, "out of memory: a changed file is not reloaded; save it again");
}

/* path is "" if it is not known. */
static void note_change(watch *w, const subject *s, const char *path)
{
    if (s->is_sources && !s->is_inputs)
        watch_add_key(&w->saved, cJSON_GetArraySize(w->saved) < SAVED_MAX ? path : "");
    else
        watch_add_key(&w->changed, s->path);
    if (s->is_inputs || (s->is_sources && w->context->options.n_builds > 0))
        w->context->is_build_due = 1;
    if (w->due_ms == 0) {
        w->due_ms = clock_ms(CLOCK_MONOTONIC) + (s->is_inputs ? GATHER_INPUTS_MS : GATHER_MS);
        eventfd_write(w->context->wake_fd, 1);
    }
}

/* The path is in a tree of this subject, whose own path has root_len bytes. */
static int is_change_in_tree(watch *w, const subject *s, const char *path, size_t root_len, int is_template)
{
    if (s->is_sources)
        return !sources_is_ignored_below(path, root_len);
    return !is_template && !is_written_by_function(w, s, path);
}

/* A template is not part of the code, even if it is in the code's folder. */
static void note_path(void *user, const char *path)
{
    watch *w = user;
    const place *p = lii_table_get(&w->places, path, strlen(path));
    int is_template = p && !p->interests[0].subject->functions && !p->interests[0].subject->is_sources;
    size_t len, i;

    for (i = 0; p && i < p->n; i++)
        note_change(w, p->interests[i].subject, path);
    if (watch_is_ignored(strrchr(path, '/') + 1))
        return;
    for (len = strlen(path); len-- > 1;) {
        if (path[len] != '/')
            continue;
        p = lii_table_get(&w->places, path, len);
        for (i = 0; p && i < p->n; i++)
            if (p->interests[i].is_tree && is_change_in_tree(w, p->interests[i].subject, path, len, is_template))
                note_change(w, p->interests[i].subject, path);
    }
}

/* Does nothing without --poll. */
static void scan(watch *w)
{
    lii_table_slot *slot;
    size_t index = 0;

    if (!w->snapshot)
        return;
    for (; (slot = lii_table_next(&w->places, &index)) != NULL; index++)
        snapshot_add_path(w->snapshot, ((const place *)slot->value)->path);
    for (index = 0; (slot = lii_table_next(&w->folders, &index)) != NULL; index++) {
        const watched *folder = slot->value;

        if (folder->path && folder->walker)
            snapshot_add_folder(w->snapshot, folder->path);
    }
    snapshot_end(w->snapshot);
    w->scan_ms = clock_ms(CLOCK_MONOTONIC) + w->context->options.poll_ms;
}

void watch_renew(project *proj)
{
    pthread_mutex_lock(&proj->watch->lock);
    watch_paths_renew(proj);
    scan(proj->watch);
    pthread_mutex_unlock(&proj->watch->lock);
}

static int is_link(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 && (S_ISLNK(info.st_mode) || info.st_nlink > 1);
}

static void note_event(watch *w, const struct inotify_event *event)
{
    const watched *folder = watch_find_folder(w, event->wd);
    const subject *s;
    char path[2 * PATH_MAX];

    if (event->mask & IN_Q_OVERFLOW)
        for (s = w->first; s; s = s->next)
            note_change(w, s, "");
    if (!folder || !folder->path || event->len == 0)
        return;
    snprintf(path, sizeof path, "%s/%s", folder->path, event->name);
    /* The content of a new file is still to come. */
    if (!(event->mask & IN_CREATE) || event->mask & IN_ISDIR || is_link(path))
        note_path(w, path);
}

/* li_engine_external would be cheaper, but a quick function can write its file before the engine has counted it
 * there. */
static int is_any_running(const watch *w)
{
    generation *g = generation_take(w->context);
    li_metrics metrics = LI_METRICS_INIT;
    int is = li_metrics_get(g->engine, NULL, 0, &metrics) != LI_OK || metrics.concurrent_executions > 0;

    g->n_requests--;
    return is;
}

static void read_events(void *user)
{
    union {
        struct inotify_event event;
        char bytes[16384];
    } room;
    const struct inotify_event *event;
    watch *w = user;
    ssize_t n, at;

    pthread_mutex_lock(&w->lock);
    while ((n = read(w->fd, &room, sizeof room)) > 0) {
        w->is_any_running = is_any_running(w);
        for (at = 0; at < n; at += (ssize_t)(sizeof *event + event->len))
            note_event(w, event = (const void *)(room.bytes + at));
    }
    pthread_mutex_unlock(&w->lock);
}

void watch_read(project *proj)
{
    read_events(proj->watch);
}

/* Of two times, which are 0 if nothing is due. */
static uint64_t earlier(uint64_t a, uint64_t b)
{
    if (a == 0 || (b != 0 && b < a))
        return b;
    return a;
}

int watch_wait(const project *proj)
{
    uint64_t due, now;

    if (!proj->watch || proj->context->shutdown_phase)
        return -1;
    pthread_mutex_lock(&proj->watch->lock);
    due = earlier(earlier(proj->watch->due_ms, proj->watch->scan_ms), stale_get_due_ms(proj));
    pthread_mutex_unlock(&proj->watch->lock);
    if (due == 0)
        return -1;
    now = clock_ms(CLOCK_MONOTONIC);
    return due > now ? (int)(due - now) : 0;
}

int watch_work(project *proj)
{
    watch *w = proj->watch;
    uint64_t now = clock_ms(CLOCK_MONOTONIC);
    int is_due;

    pthread_mutex_lock(&w->lock);
    if (now >= w->scan_ms)
        scan(w);
    is_due = w->due_ms != 0 && now >= w->due_ms;
    pthread_mutex_unlock(&w->lock);
    return is_due;
}

void watch_set_building(project *proj, int is_building)
{
    if (!proj->watch)
        return;
    pthread_mutex_lock(&proj->watch->lock);
    proj->watch->is_building = is_building;
    if (is_building)
        proj->context->is_build_due = 1;
    pthread_mutex_unlock(&proj->watch->lock);
}

void watch_release_requests(project *proj)
{
    watch *w = proj->watch;

    pthread_mutex_lock(&w->lock);
    if (!w->is_building && w->due_ms == 0)
        proj->context->is_build_due = 0;
    pthread_mutex_unlock(&w->lock);
}

cJSON *watch_take_changes(project *proj)
{
    watch *w = proj->watch;
    const cJSON *each;
    cJSON *saved;

    read_events(w);
    pthread_mutex_lock(&w->lock);
    scan(w);
    if (proj->pending) {
        cJSON_ArrayForEach(each, w->changed)
            watch_add_key(&proj->pending, each->string);
        cJSON_Delete(w->changed);
    } else {
        proj->pending = w->changed;
    }
    saved = w->saved;
    w->changed = w->saved = NULL;
    w->due_ms = 0;
    pthread_mutex_unlock(&w->lock);
    return saved;
}

int watch_start(project *proj)
{
    int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    watch *w = NULL;

    if (fd >= 0)
        w = calloc(1, sizeof *w);
    if (!w) {
        log_line(LI_LOG_WARN, "hot reload is unavailable (inotify: %s); restart the server to apply changes",
                 strerror(errno));
        return -1;
    }
    pthread_mutex_init(&w->lock, NULL);
    lii_table_init(&w->folders, &lii_malloc_allocator);
    lii_table_init(&w->places, &lii_malloc_allocator);
    lii_table_init(&w->subjects, &lii_malloc_allocator);
    w->fd = fd;
    w->context = proj->context;
    w->written = cJSON_CreateObject();
    if (!proj->context->options.data || !realpath(proj->context->options.data, w->data))
        snprintf(w->data, sizeof w->data, "-");
    if (proj->context->options.poll_ms > 0)
        w->snapshot = snapshot_new(note_path, w);
    if (proj->context->options.poll_ms > 0 && !w->snapshot)
        log_line(LI_LOG_WARN, "out of memory: --poll has no effect");
    proj->watch = w;
    watch_renew(proj);
    proj->runtimes->before_response_user = w;
    proj->runtimes->before_response = read_events;
    printf("Hot reload is on: watching %s and the function code for changes.\n",
           proj->context->options.n_templates > 1 ? "the templates" : proj->context->options.template);
    fflush(stdout);
    return fd;
}
