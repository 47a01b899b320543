/* watch.h - the state of hot reload that watch.c and watch_paths.c share. Other files use the functions of project.h. */
#ifndef SERVER_WATCH_H
#define SERVER_WATCH_H

#include "server/reload/pipeline.h"
#include "server/reload/snapshot.h"

/* The project's own files, the sources of its builds, or the code at one path together with the functions that run it. */
typedef struct subject {
    struct subject *next;
    cJSON *functions; /* their names */
    int is_sources;   /* the output of builds is no change */
    int is_inputs;    /* of one bundle */
    char path[];      /* as in local_code; "" for the project's own files */
} subject;

/* A change at this path concerns these subjects. */
typedef struct place {
    struct interest {
        const subject *subject;
        int is_tree; /* also a change below it */
    } *interests;
    size_t n;
    char path[];
} place;

typedef struct watched {
    int number; /* the watch descriptor. The kernel does not reuse them, so they are no index */
    char *path; /* NULL: out of memory */
    int is_wanted;
    const subject *walker; /* the last subject that has visited its content, which ends a cycle of links */
} watched;

typedef struct watch {
    pthread_mutex_t lock; /* guards all of it */
    server_context *context;
    int fd, n_wanted;
    lii_table folders;          /* of watched, by number */
    lii_table subjects, places; /* by path */
    subject *first;
    char data[PATH_MAX]; /* the folder of --data, which may be inside the code */
    cJSON *changed;      /* the paths of the subjects that have changed; NULL: none */
    cJSON *saved;        /* the paths of the sources that have changed; NULL: none */
    cJSON *written;      /* the files that functions were reported for */
    uint64_t due_ms;     /* of the monotonic clock; 0: nothing has happened */
    int is_any_running;  /* a function was running when the current events were read */
    int is_building;     /* a build command is running, and may write to the code */
    snapshot *snapshot;  /* NULL: --poll is not given */
    uint64_t scan_ms;    /* when the next scan is due */
    int is_full;         /* the warning about too many folders was logged */
} watch;

static inline watched *watch_find_folder(const watch *w, int number)
{
    return lii_table_get(&w->folders, (const char *)&number, sizeof number);
}

/* Replaces the subjects, places and folders by those of the current templates. The caller holds the lock. */
void watch_paths_renew(project *proj);

#endif
