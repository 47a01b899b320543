/* mongo.h - change streams of Amazon DocumentDB and MongoDB as event sources: what its files share.
 *
 * libmongoc waits for the server that it asks. So each server that was named has a thread, from the first mapping on,
 * which reads the change streams of all its mappings in turn (reader.c); a mapping's own turn only takes what has
 * arrived (source.c). What both of them know is under the server's lock, which is taken before those of the engine.
 *
 * A checkpoint in a stream is written as the option by which the server goes on there:
 * {"resumeAfter":{"_data":"82…"}}. */
#ifndef LII_CONNECTOR_MONGO_MONGO_H
#define LII_CONNECTOR_MONGO_MONGO_H

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsign-conversion" /* libbson's inline functions */
#include <mongoc/mongoc.h>
#pragma GCC diagnostic pop
#include <pthread.h>

#include <lambdainvoke/destination.h>
#include <lambdainvoke/mongo.h>
#include <lambdainvoke/sources.h>

#include "base/buf.h"
#include "base/slice.h"
#include "connector/access/access.h"

enum { LII_MONGO_FETCH_MOST = 1000 };

/* The member that marks a change whose documents the server has left out, because of their size. */
#define LII_MONGO_TOO_LARGE "isTooLarge"

/* One change as an event, or a checkpoint alone. */
typedef struct lii_mongo_change {
    struct lii_mongo_change *next;
    uint64_t arrival_ms;
    size_t len, checkpoint_len; /* of text: the event's object, and behind it the checkpoint; len 0: no event */
    const char *note;           /* in text: why the change was repaired or has no event; NULL: it is ordinary */
    int32_t is_too_large;
    int32_t reserved;
    char text[];
} lii_mongo_change;

typedef struct lii_mongo lii_mongo;

/* An endpoint with one login. It lives as long as the engine. Each secret of a mapping gets a copy of its endpoint. */
typedef struct lii_mongo_server {
    struct lii_mongo_server *next;
    const li_allocator *allocator;
    char *target;       /* of which ARNs: as li_endpoint has it */
    mongoc_uri_t *uri;  /* never changes */
    char *secret;       /* the URI of a copy's secret; NULL: this is the endpoint itself */
    lii_access *access; /* the thread's own; NULL: the login is in uri */
    char user[LII_ACCESS_LOGIN], password[LII_ACCESS_LOGIN]; /* the thread's own: what access has fetched */
    mongoc_client_t *client;                                 /* the thread's own */
    pthread_t thread;
    pthread_mutex_t lock; /* for what follows, and what sources say is under it */
    pthread_cond_t news;
    lii_mongo *first, **last;
    size_t n;
    int32_t has_thread, is_ending;
    int32_t is_broken; /* its connection */
    uint32_t n_slow;   /* the thread's own: the highest of its sources, when the client was created */
} lii_mongo_server;

/* The source of a mapping. */
struct lii_mongo {
    struct lii_mongo *next; /* the server's, until it is freed */
    lii_mongo_server *server;
    const li_engine *engine;           /* NULL: it was not created for one */
    char *arn, *database, *collection; /* collection NULL: all of the database */
    int32_t has_lookup;                /* updates come with the whole document */
    int32_t position;                  /* LI_POSITION_*: the server's lock, as all that follows */
    const li_source_host *host;        /* NULL: it is closed */
    char *from;                        /* where the stream is to be opened anew; NULL: position says it */
    int32_t is_new;                    /* and it was not yet */
    int32_t is_placing;                /* it begins at the latest change, and has not heard yet where that is */
    int32_t is_late;                   /* LATEST means latest_ms, because the server was not asked at that time */
    uint64_t latest_ms;                /* Unix time */
    int32_t is_started, is_freed;
    int32_t is_lost;      /* the server has forgotten its checkpoint */
    int32_t is_caught_up; /* the last read found no further change */
    lii_mongo_change *changes, **last;
    size_t n, wanted; /* changes that wait, and that were asked for and are not there */
    uint64_t due_ms;  /* not read before */
    const char *told_reason;
    li_status told;                 /* how it does, as the mapping knows */
    mongoc_change_stream_t *stream; /* the thread's own, as all that follows; NULL: to be opened */
    int32_t is_at_horizon;          /* it begins at the oldest change, as the server told it, and has read none */
    char *checkpoint;               /* behind what was read last */
    uint64_t placed_ms;             /* that was told then */
    uint32_t n_failed, n_empty;     /* in a row */
    uint32_t n_slow;                /* how often the timeout has been doubled for its scan of the oplog */
};

/* ---- reader.c: the thread of a server */
uint64_t lii_mongo_now_ms(void);                    /* never goes back */
int lii_mongo_run_locked(lii_mongo_server *server); /* 0: it has a thread, or an errno */
void lii_mongo_stop(lii_mongo_server *server);      /* waits for its thread */
void lii_mongo_drop_locked(lii_mongo *source);      /* what has arrived and was not fetched */
void lii_mongo_add_locked(lii_mongo *source, lii_mongo_change *change);
void lii_mongo_release(lii_mongo *source); /* its memory; nobody reads it any more */
/* The log handler of libmongoc. It passes warnings on to the mapping that the calling thread is reading for. */
void lii_mongo_log(mongoc_log_level_t level, const char *domain, const char *text, void *user);

/* ---- change.c: what a server says, as text */
lii_mongo_change *lii_mongo_change_new(const lii_mongo *source, const bson_t *change);
lii_mongo_change *lii_mongo_checkpoint_new(const li_allocator *allocator, const char *checkpoint);
char *lii_mongo_checkpoint_of(const li_allocator *allocator, const char *option, const bson_t *token);
char *lii_mongo_checkpoint_at(const li_allocator *allocator, uint32_t seconds, uint32_t increment);
/* Reads the cluster time in a resume token of MongoDB. Returns 0 for any other checkpoint. */
int lii_mongo_checkpoint_time(const char *checkpoint, uint32_t *seconds, uint32_t *increment);

/* ---- ask.c: the first and the last moment of which a server knows changes. NULL: an error, or no memory */
char *lii_mongo_begin(lii_mongo *source, bson_error_t *error);
int lii_mongo_is_guessed_begin(const lii_mongo *source); /* its checkpoint stands in for the start of a hidden oplog */
char *lii_mongo_end(const lii_mongo *source, bson_error_t *error);

/* ---- source.c */
li_status lii_mongo_source_make(lii_mongo_server *server, li_slice arn, li_slice database, li_slice collection,
                                int has_lookup, li_source *source);

/* ---- part.c */
li_status lii_mongo_server_new(const li_endpoint *endpoint, lii_mongo_server **server, li_error *err);
void lii_mongo_server_free(lii_mongo_server *server);

#endif
