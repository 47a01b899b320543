/* watch.c - finds out with inotify which of a project's files have changed, for reload.c.
 * watch_paths.c decides what is watched.
 *
 * Events are read by the main loop, and by other threads before an invocation and before its response. A request thus
 * finds the save before it, and a file that a function writes is seen while that function runs.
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

enum { GATHER_MS = 100, GATHER_INPUTS_MS = 20, GATHER_AWAITED_MS = 2, WARNINGS_MAX = 100, SOURCES_MAX = 100000 };

/* A change of one path. */
typedef struct file_event {
    const char *path; /* without links */
    int is_layout;    /* it is a folder or a link, so there may be other folders to watch */
    int is_link;
    int is_template;
} file_event;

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
    li_metrics metrics = LI_METRICS_INIT;
    const char *name;
    size_t index = 0;
    generation *g;

    if (!w->is_any_running)
        return NULL;
    g = generation_take(w->context);
    while ((name = set_next(&s->functions, &index)) != NULL)
        if (li_metrics_get(g->engine, name, LI_Z, &metrics) == LI_OK && metrics.concurrent_executions > 0)
            break;
    g->n_requests--;
    return name;
}

/* inotify does not say who wrote a file. Any file but a program is taken for the work of a function that is running
 * from that code. */
static int is_written_by_function(watch *w, const subject *s, const char *path)
{
    const char *function = NULL;

    if (!is_program(strrchr(path, '/') + 1) && !w->is_building)
        function = find_running(w, s);
    if (function && w->written.table.count < WARNINGS_MAX && set_add(&w->written, path))
        log_line(
            LI_LOG_WARN,
            "%s changed while %s was running, so it does not cause a reload. On AWS the code's folder is read-only: "
            "a function must write to /tmp",
            path, function);
    return function != NULL;
}

/* ---- from a path to the changes */

static void make_due(watch *w, unsigned delay_ms)
{
    if (w->due_ms != 0)
        return;
    w->due_ms = clock_ms(CLOCK_MONOTONIC) + delay_ms;
    eventfd_write(w->context->wake_fd, 1);
}

static void note_change(watch *w, const subject *s, const char *path)
{
    changes *c = &w->changes;
    int is_for_bundle = s->purpose == WATCH_INPUT || s->purpose == WATCH_REPAIR;
    int is_for_command = s->purpose == WATCH_SOURCES && w->context->options.n_builds > 0;

    switch (s->purpose) {
    case WATCH_TEMPLATE:
        c->has_templates = 1;
        break;
    case WATCH_SAM_BUILD:
        c->has_sam_build = 1;
        break;
    case WATCH_INPUT:
        set_add(&c->bundles, s->key);
        break;
    case WATCH_REPAIR:
        c->has_repair = 1;
        break;
    case WATCH_SOURCES:
        set_add(&c->sources, c->sources.table.count < SOURCES_MAX ? path : s->key);
        break;
    default:
        set_add(&c->code, s->key);
    }
    if (is_for_bundle || is_for_command || s->purpose == WATCH_CODE)
        w->context->build_wait = WAIT_FOR_ALL_BUILDS;
    make_due(w, is_for_bundle ? GATHER_INPUTS_MS : GATHER_MS);
}

/* The path is in a tree of this subject, whose own path has root_len bytes. */
static int is_in_extent(const subject *s, const char *path, size_t root_len)
{
    if (s->purpose == WATCH_NODE_PACKAGE)
        return !strstr(path + root_len, "/.");
    return watch_find_extent(s->purpose) == EXTENT_ALL || !sources_is_ignored_below(path, root_len);
}

/* A template is not part of the code, even if it is in the code's folder. Functions do not create links. */
static int is_change_in_tree(watch *w, const subject *s, const file_event *event)
{
    if (s->purpose == WATCH_CODE)
        return !event->is_template && (event->is_link || !is_written_by_function(w, s, event->path));
    if (s->purpose == WATCH_PYTHON_PACKAGE)
        return event->is_layout || sources_is_source(event->path, " .py ");
    return 1;
}

static void note_place(watch *w, const file_event *event, const char *path);

/* The subject is interested in the first len bytes of the path. */
static void note_interest(watch *w, subject *s, const file_event *event, const char *path, size_t len)
{
    char through_link[PATH_MAX];

    if (s->purpose == WATCH_LINK) {
        if (s->event == w->n_events)
            return;
        s->event = w->n_events;
        snprintf(through_link, sizeof through_link, "%s%s", s->key, path + len);
        note_place(w, event, through_link);
        return;
    }
    if (path[len] && !is_in_extent(s, path, len))
        return;
    if (event->is_layout)
        w->has_new_layout = 1;
    if (!path[len] || is_change_in_tree(w, s, event))
        note_change(w, s, event->path);
}

/* The path is that of the event, or leads to it through links. */
static void note_place(watch *w, const file_event *event, const char *path)
{
    const place *p = lii_table_get(&w->places, path, strlen(path));

    for (size_t i = 0; p && i < p->n; i++)
        note_interest(w, p->interests[i].subject, event, path, strlen(path));
    if (file_is_ignored(strrchr(path, '/') + 1))
        return;
    for (size_t len = strlen(path); len-- > 1;) {
        p = path[len] == '/' ? lii_table_get(&w->places, path, len) : NULL;
        for (size_t i = 0; p && i < p->n; i++)
            if (p->interests[i].is_tree)
                note_interest(w, p->interests[i].subject, event, path, len);
    }
}

/* main.c writes it as NAME.part first. */
static int is_port_file(const watch *w, const char *path)
{
    size_t len = strlen(w->port_file);

    return len > 0 && strncmp(path, w->port_file, len) == 0 && (!path[len] || strcmp(path + len, ".part") == 0);
}

static void note_path(watch *w, file_event event)
{
    const place *p = lii_table_get(&w->places, event.path, strlen(event.path));

    if (is_port_file(w, event.path))
        return;
    event.is_template = p && p->is_template;
    w->n_events++;
    note_place(w, &event, event.path);
}

/* ---- --poll */

/* A path that is gone may have been a folder. */
static void note_scanned(void *w, const char *path)
{
    struct stat info;
    mode_t type = lstat(path, &info) == 0 ? info.st_mode : 0;

    note_path(w, (file_event){ .path = path, .is_layout = !S_ISREG(type), .is_link = S_ISLNK(type) });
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

        if (folder->path && folder->extent != EXTENT_NONE)
            snapshot_add_folder(w->snapshot, folder->path);
    }
    snapshot_end(w->snapshot);
    w->scan_ms = clock_ms(CLOCK_MONOTONIC) + w->context->options.poll_ms;
}

/* ---- inotify */

/* Events were lost, so anything may have changed. */
static void note_overflow(watch *w)
{
    w->has_new_layout = 1;
    for (int i = 0; i < WATCH_LINK; i++) {
        const subject *s;
        size_t index = 0;

        while ((s = table_next(&w->subjects[i], &index)) != NULL)
            note_change(w, s, s->key);
    }
}

/* The content of a new file is still to come, unless it is a hard link. */
static void note_event(watch *w, const struct inotify_event *event)
{
    const watched *folder = watch_find_folder(w, event->wd);
    char path[2 * PATH_MAX];
    file_event change = { .path = path };
    struct stat info = { 0 };

    if (event->mask & IN_Q_OVERFLOW)
        note_overflow(w);
    if (!folder || !folder->path || event->len == 0)
        return;
    snprintf(path, sizeof path, "%s/%s", folder->path, event->name);
    if (event->mask & (IN_CREATE | IN_MOVED_TO) && lstat(path, &info) == 0)
        change.is_link = S_ISLNK(info.st_mode);
    change.is_layout = change.is_link || event->mask & IN_ISDIR;
    if (!(event->mask & IN_CREATE) || change.is_layout || info.st_nlink > 1)
        note_path(w, change);
}

/* With mounts, the code is read-only. The server does not start the processes of --attach, so they have no mounts. */
static int can_functions_write(const watch *w)
{
    return w->context->options.n_attached > 0 || !mounts_are_available(w->runtimes);
}

/* Whether a function is running that can write to its code. li_engine_external would be cheaper, but a quick function
 * can write its file before the engine has counted it there. No code is watched before there is an engine. */
static int is_any_running(const watch *w)
{
    li_metrics metrics = LI_METRICS_INIT;
    generation *g;
    int is;

    if (w->subjects[WATCH_CODE].count == 0 || !can_functions_write(w))
        return 0;
    g = generation_take(w->context);
    is = li_metrics_get(g->engine, NULL, 0, &metrics) != LI_OK || metrics.concurrent_executions > 0;
    g->n_requests--;
    return is;
}

void watch_read(watch *w)
{
    union {
        struct inotify_event event;
        char bytes[16384];
    } room;
    const struct inotify_event *event;
    ssize_t n, at;

    pthread_mutex_lock(&w->lock);
    while ((n = read(w->fd, &room, sizeof room)) > 0) {
        w->is_any_running = is_any_running(w);
        for (at = 0; at < n; at += (ssize_t)(sizeof *event + event->len))
            note_event(w, event = (const void *)(room.bytes + at));
    }
    pthread_mutex_unlock(&w->lock);
}

/* A response must not wait for a walk, which takes long in a large project or on a network file system. */
void watch_read_unless_walking(void *user)
{
    watch *w = user;

    if (pthread_rwlock_tryrdlock(&w->walk_lock) != 0)
        return;
    watch_read(w);
    pthread_rwlock_unlock(&w->walk_lock);
}

/* ---- for the pipeline */

/* Also renews the watched paths, if asked to. */
static void walk_folders(watch *w, int renews)
{
    if (!renews && !w->snapshot)
        return;
    pthread_rwlock_wrlock(&w->walk_lock);
    pthread_mutex_lock(&w->lock);
    if (renews) {
        w->has_new_layout = 0;
        watch_paths_renew(w);
    }
    scan(w);
    pthread_mutex_unlock(&w->lock);
    pthread_rwlock_unlock(&w->walk_lock);
}

static void resolve_port_file(watch *w, const char *given)
{
    const char *slash = strrchr(given, '/');
    const char *name = slash ? slash + 1 : given;
    char folder[PATH_MAX], real[PATH_MAX];

    snprintf(folder, sizeof folder, "%.*s.", (int)(name - given), given);
    if (realpath(folder, real))
        snprintf(w->port_file, sizeof w->port_file, "%s/%.250s", real, name);
}

watch *watch_new(runtimes *all)
{
    server_context *context = all->context;
    watch *w = calloc(1, sizeof *w);

    if (!w)
        return NULL;
    w->context = context;
    w->runtimes = all;
    w->fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    if (w->fd < 0)
        log_line(LI_LOG_WARN, "hot reload is unavailable (inotify: %s); restart the server to apply changes",
                 strerror(errno));
    pthread_rwlock_init(&w->walk_lock, NULL);
    pthread_mutex_init(&w->lock, NULL);
    lii_buf_init(&w->wishes, &lii_malloc_allocator);
    lii_buf_init(&w->next_wishes, &lii_malloc_allocator);
    lii_table_init(&w->folders, &lii_malloc_allocator);
    lii_table_init(&w->places, &lii_malloc_allocator);
    for (int i = 0; i < N_WATCH_PURPOSES; i++)
        lii_table_init(&w->subjects[i], &lii_malloc_allocator);
    if (context->options.port_file)
        resolve_port_file(w, context->options.port_file);
    w->changes = CHANGES_EMPTY;
    w->written = TEXT_SET_EMPTY;
    if (context->options.poll_ms > 0)
        w->snapshot = snapshot_new(note_scanned, w);
    if (context->options.poll_ms > 0 && !w->snapshot)
        log_line(LI_LOG_WARN, "out of memory: --poll has no effect");
    return w;
}

int watch_get_fd(const watch *w)
{
    return w->fd;
}

void watch_want(watch *w, watch_purpose purpose, const char *key, const char *path)
{
    lii_buf *wishes = &w->next_wishes;

    if (lii_buf_reserve(wishes, strlen(key) + strlen(path) + 3) != LI_OK) {
        log_line(LI_LOG_WARN, "out of memory: hot reload does not watch %s", path);
        return;
    }
    lii_buf_add_byte(wishes, (char)purpose);
    lii_buf_add(wishes, key, strlen(key) + 1);
    lii_buf_add(wishes, path, strlen(path) + 1);
}

/* Events that are still unread belong to the old subjects. */
void watch_renew(watch *w)
{
    lii_buf old = w->wishes;
    int is_same = old.len == w->next_wishes.len &&
                  (old.len == 0 || memcmp(old.data, w->next_wishes.data, old.len) == 0);

    w->wishes = w->next_wishes;
    w->next_wishes = old;
    lii_buf_clear(&w->next_wishes);
    watch_read(w);
    pthread_mutex_lock(&w->lock);
    if (w->has_new_layout)
        is_same = 0;
    pthread_mutex_unlock(&w->lock);
    if (!is_same)
        walk_folders(w, 1);
}

uint64_t watch_get_due_ms(watch *w)
{
    uint64_t due_ms;

    pthread_mutex_lock(&w->lock);
    due_ms = pipeline_earlier(w->due_ms, w->scan_ms);
    pthread_mutex_unlock(&w->lock);
    return due_ms;
}

int watch_is_due(watch *w)
{
    uint64_t now = clock_ms(CLOCK_MONOTONIC);
    int is_due;

    if (now >= w->scan_ms)
        walk_folders(w, 0);
    pthread_mutex_lock(&w->lock);
    is_due = w->due_ms != 0 && now >= w->due_ms;
    pthread_mutex_unlock(&w->lock);
    return is_due;
}

void watch_make_due(watch *w)
{
    pthread_mutex_lock(&w->lock);
    make_due(w, 0);
    pthread_mutex_unlock(&w->lock);
}

/* An editor may replace a file in two steps, so there is still a short wait. */
void watch_hurry(watch *w)
{
    uint64_t due_ms = clock_ms(CLOCK_MONOTONIC) + GATHER_AWAITED_MS;

    pthread_mutex_lock(&w->lock);
    if (w->changes.bundles.table.count > 0 && w->due_ms > due_ms)
        w->due_ms = due_ms;
    pthread_mutex_unlock(&w->lock);
}

/* A save that has not been taken yet keeps the requests waiting. */
void watch_set_building(watch *w, int build_wait)
{
    pthread_mutex_lock(&w->lock);
    w->is_building = build_wait != WAIT_FOR_NO_BUILD;
    if (build_wait == WAIT_FOR_ALL_BUILDS || w->due_ms == 0)
        w->context->build_wait = build_wait;
    pthread_mutex_unlock(&w->lock);
}

static void move_texts(text_set *from, text_set *to)
{
    const char *text;
    size_t index = 0;

    while ((text = set_next(from, &index)) != NULL)
        set_add(to, text);
    set_clear(from);
}

void watch_take_changes(watch *w, changes *to)
{
    changes *from = &w->changes;

    watch_read(w);
    walk_folders(w, 0);
    pthread_mutex_lock(&w->lock);
    move_texts(&from->sources, &to->sources);
    move_texts(&from->bundles, &to->bundles);
    move_texts(&from->code, &to->code);
    if (from->has_repair)
        to->has_repair = 1;
    if (from->has_templates)
        to->has_templates = 1;
    if (from->has_sam_build)
        to->has_sam_build = 1;
    *from = CHANGES_EMPTY;
    w->due_ms = 0;
    pthread_mutex_unlock(&w->lock);
}
