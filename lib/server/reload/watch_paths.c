/* watch_paths.c - decides which folders inotify watches, and whom a change at a path concerns. watch.c calls it.
 *
 * Each path is followed from the root of the file system, and every folder on the way is watched. A folder that is
 * deleted and created again, or a link that gets another target, is therefore noticed in its parent.
 *
 * A subject is attached only to the root of its tree, so a folder is walked once, however many subjects have it. A link in
 * a tree is a subject of its own, which passes changes of its target on to the link's path. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/slice.h"
#include "server/reload/watch.h"

enum { FOLDERS_MAX = 20000, LINKS_MAX = 20 };
enum { EVENTS = IN_CLOSE_WRITE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE | IN_CREATE | IN_ONLYDIR | IN_EXCL_UNLINK };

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

/* Returns NULL if memory runs out. */
static place *add_interest(watch *w, const char *path, subject *s, int is_tree)
{
    size_t len = strlen(path);
    place *p = lii_table_get(&w->places, path, len);
    struct interest *more;

    if (!p) {
        if (lii_table_reserve(&w->places, 1) != LI_OK)
            return NULL;
        p = calloc(1, sizeof *p + len + 1);
        if (!p)
            return NULL;
        memcpy(p->path, path, len);
        lii_table_put(&w->places, p->path, len, p, NULL);
    }
    if (watch_find_extent(s->purpose) == EXTENT_NONE)
        p->is_template = 1;
    if (p->n > 0 && p->interests[p->n - 1].subject == s) {
        if (is_tree)
            p->interests[p->n - 1].is_tree = 1;
        return p;
    }
    more = realloc(p->interests, (p->n + 1) * sizeof *more);
    if (!more)
        return p;
    p->interests = more;
    more[p->n++] = (struct interest){ s, is_tree };
    return p;
}

/* Returns NULL if memory runs out. */
static subject *find_or_add_subject(watch *w, watch_purpose purpose, const char *key)
{
    lii_table *subjects = &w->subjects[purpose];
    size_t len = strlen(key);
    subject *s = lii_table_get(subjects, key, len);

    if (s || lii_table_reserve(subjects, 1) != LI_OK)
        return s;
    s = calloc(1, sizeof *s + len + 1);
    if (!s)
        return NULL;
    s->purpose = purpose;
    s->functions = TEXT_SET_EMPTY;
    lii_table_put(subjects, memcpy(s->key, key, len), len, s, NULL);
    return s;
}

/* Watch the way to an absolute path, through its links, and put the real path into `real`. Returns 0 if it does not
 * exist. */
static int watch_way(watch *w, subject *s, const char *path, char real[PATH_MAX], int n_links)
{
    char next[2 * PATH_MAX], *slash;
    size_t len, at;
    place *p;
    ssize_t n;

    for (real[0] = '\0'; *(path += strspn(path, "/")); path += len) {
        len = strcspn(path, "/");
        if (len == 2 && memcmp(path, "..", 2) == 0 && (slash = strrchr(real, '/')) != NULL)
            *slash = '\0';
        if (len <= 2 && strspn(path, ".") == len)
            continue;
        at = strlen(real);
        if (snprintf(real + at, PATH_MAX - at, "/%.*s", (int)len, path) >= (int)(PATH_MAX - at))
            return 0;
        p = add_interest(w, real, s, 0);
        if (p && p->is_plain)
            continue;
        memcpy(next, real, at);
        next[at] = '\0';
        watch_folder(w, next);
        next[at] = '/';
        n = readlink(real, next + at + 1, PATH_MAX - 1);
        if (n < 0 && errno != EINVAL)
            return 0;
        if (n < 0 && p)
            p->is_plain = 1;
        if (n < 0)
            continue;
        next[at + 1 + (size_t)n] = '\0';
        if (n_links++ >= 8 || !watch_way(w, s, next[at + 1] == '/' ? next + at + 1 : next, real, n_links))
            return 0;
    }
    return 1;
}

static void watch_tree(watch *w, subject *s, const char *path, watch_extent extent, int n_links);

/* Watches a folder. Returns whether its content is still to be walked. */
static int claim_folder(watch *w, const char *path, watch_extent extent)
{
    watched *folder = watch_folder(w, path);

    if (!folder || folder->extent >= extent)
        return 0;
    folder->extent = extent;
    return 1;
}

static void watch_content(watch *w, const char *folder, watch_extent extent, int n_links)
{
    walk entries;

    if (!claim_folder(w, folder, extent))
        return;
    walk_open(&entries, folder);
    while (walk_next(&entries)) {
        const char *path = entries.path;

        if (!entries.is_link && !S_ISDIR(entries.info.st_mode))
            continue;
        if (file_is_ignored(entries.name) || (extent == EXTENT_SOURCES && sources_is_ignored(path)))
            continue;
        if (entries.is_link)
            watch_tree(w, find_or_add_subject(w, WATCH_LINK, path), path, extent, n_links + 1);
        else if (claim_folder(w, path, extent))
            walk_enter(&entries);
    }
    walk_close(&entries);
}

static void watch_tree(watch *w, subject *s, const char *path, watch_extent extent, int n_links)
{
    char real[PATH_MAX];

    if (!s || n_links > LINKS_MAX || !watch_way(w, s, path, real, 0) || extent == EXTENT_NONE)
        return;
    add_interest(w, real, s, 1);
    watch_content(w, real, extent, n_links);
}

static void grant_wish(watch *w, watch_purpose purpose, const char *key, const char *path)
{
    subject *s = find_or_add_subject(w, purpose == WATCH_FUNCTION ? WATCH_CODE : purpose, key);

    if (s && purpose == WATCH_FUNCTION)
        set_add(&s->functions, path);
    else
        watch_tree(w, s, path, watch_find_extent(purpose), 0);
}

static void forget_subjects(lii_table *subjects)
{
    size_t index = 0;
    subject *s;

    while ((s = table_next(subjects, &index)) != NULL) {
        set_clear(&s->functions);
        free(s);
    }
    lii_table_fini(subjects);
    lii_table_init(subjects, &lii_malloc_allocator);
}

static void forget(watch *w)
{
    lii_table_slot *slot;
    size_t index = 0;

    for (; (slot = lii_table_next(&w->places, &index)) != NULL; index++) {
        free(((place *)slot->value)->interests);
        free(slot->value);
    }
    lii_table_fini(&w->places);
    lii_table_init(&w->places, &lii_malloc_allocator);
    for (int i = 0; i < N_WATCH_PURPOSES; i++)
        forget_subjects(&w->subjects[i]);
    w->n_wanted = 0;
    for (index = 0; (slot = lii_table_next(&w->folders, &index)) != NULL; index++) {
        watched *folder = slot->value;

        folder->is_wanted = 0;
        folder->extent = EXTENT_NONE;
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

void watch_paths_renew(watch *w)
{
    size_t at = 0;

    forget(w);
    while (at < w->wishes.len) {
        const char *wish = w->wishes.data + at;
        const char *key = wish + 1;
        const char *path = key + strlen(key) + 1;

        grant_wish(w, (watch_purpose)wish[0], key, path);
        at += (size_t)(path - wish) + strlen(path) + 1;
    }
    remove_unwanted_folders(w);
}
