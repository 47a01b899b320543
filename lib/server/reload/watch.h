/* watch.h - the state that watch.c and watch_paths.c share. Other files use the functions of pipeline.h. */
#ifndef SERVER_WATCH_H
#define SERVER_WATCH_H

#include "server/reload/pipeline.h"
#include "server/reload/snapshot.h"

/* The paths that are watched for one purpose and key. */
typedef struct subject {
    watch_purpose purpose;
    text_set functions; /* of WATCH_CODE: the names of those that run in it */
    unsigned event;     /* of WATCH_LINK: the last one that it has passed on, which ends a cycle of links */
    char key[];         /* of WATCH_LINK: the link's path */
} subject;

/* A change at this path concerns these subjects. */
typedef struct place {
    struct interest {
        subject *subject;
        int is_tree; /* also a change below it */
    } *interests;
    size_t n;
    int is_template;
    int is_plain; /* it exists and is no link, and its parent is watched */
    char path[];
} place;

/* How much of a folder's content is watched. Each includes the one before. */
typedef enum watch_extent { EXTENT_NONE, EXTENT_SOURCES, EXTENT_ALL } watch_extent;

typedef struct watched {
    int number; /* the watch descriptor. The kernel does not reuse them, so they are no index */
    char *path; /* NULL: out of memory */
    int is_wanted;
    watch_extent extent;
} watched;

struct watch {
    lii_buf wishes, next_wishes; /* of watch_want: a purpose in one byte, then a key and a path with their NULs */
    server_context *context;
    runtimes *runtimes;
    int fd;
    char port_file[PATH_MAX + NAME_MAX]; /* the real path of --port-file; "": none */

    pthread_rwlock_t walk_lock; /* the main loop writes it while it walks through folders; it is taken before lock */
    pthread_mutex_t lock;       /* guards the following */
    int n_wanted;
    lii_table folders;                    /* of watched, by number */
    lii_table subjects[N_WATCH_PURPOSES]; /* by key */
    lii_table places;                     /* by path */
    changes changes;
    unsigned n_events;
    int has_new_layout; /* a folder or link has changed since the folders were walked */
    text_set written;   /* the files that functions were reported for */
    uint64_t due_ms;    /* of the monotonic clock; 0: nothing has happened */
    int is_any_running; /* a function without mounts was running when the current events were read */
    int is_building;    /* a build is running, and may write to the code */
    snapshot *snapshot; /* NULL: --poll is not given */
    uint64_t scan_ms;   /* when the next scan is due */
    int is_full;        /* the warning about too many folders was logged */
};

static inline watch_extent watch_find_extent(watch_purpose purpose)
{
    if (purpose == WATCH_TEMPLATE || purpose == WATCH_SAM_BUILD)
        return EXTENT_NONE;
    return purpose == WATCH_CODE || purpose == WATCH_NODE_PACKAGE ? EXTENT_ALL : EXTENT_SOURCES;
}

static inline watched *watch_find_folder(const watch *w, int number)
{
    return lii_table_get(&w->folders, (const char *)&number, sizeof number);
}

/* Replaces the subjects, places and folders by those of the wishes. The caller holds the lock. */
void watch_paths_renew(watch *w);

#endif
