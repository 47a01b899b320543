/* store.h - write a store of your own for settings. Settings are functions, versions, aliases, event invoke configs, triggers,
 * mappings and their checkpoints. The store in memory is here too.
 *
 * A store has tables by name; a table has rows by key, in order of the keys' bytes. The engine writes each change of a
 * setting through its store before the change is seen, and reads all of them back when it is made; values are JSON
 * objects. The tables are "function", "version", "alias", "event-config", "provisioned", "trigger", "policy", "topic", "mapping",
 * "checkpoint", "last-run", "declared", "ended-trigger", "ended-call", "ended-mapping", "last-heir", "failed", "failed-payload" and
 * "shared-cancelled". A shared store also has "shared-program" and "program-seen". A store with submit also has "local-queue", "message" and "outcome", whose values are any bytes.
 *
 * Several engines can share one store, as the servers of a cluster do. The li_settings functions keep their settings the same. */
#ifndef LAMBDAINVOKE_STORE_H
#define LAMBDAINVOKE_STORE_H

#include <lambdainvoke/allocator.h>

#ifdef __cplusplus
extern "C" {
#endif

/* One row set or removed. All slices are borrowed for the call and measured (no LI_Z). */
typedef struct li_store_change {
    li_slice table;
    li_slice key;
    li_slice value;      /* not looked at in a removal */
    int32_t is_removal;  /* 1: the row goes; one that is not there is no error */
    uint32_t reserved;   /* 0 */
} li_store_change;

/* What a store gets from its engine at open. Valid until close. */
typedef struct li_store_host {
    size_t size;
    const li_allocator *allocator;
    uint64_t (*now_ms)(void *engine); /* the engine's steady time (lambdainvoke/clock.h); any thread */
    void *engine;
    int32_t is_virtual;               /* 1: that is a virtual clock's time */
    uint32_t reserved;                /* 0 */
} li_store_host;

/* Applies the changes that other engines have made. The changes are borrowed for the call. */
typedef li_status (*li_store_apply)(void *user, const li_store_change *changes, size_t n);

enum { LI_STORE_DURABLE = 1 }; /* a write is on disk when it returns */

/* Reports the result of a submit that returned LI_OK, with the statuses of write. The store calls it once, from any thread and possibly before
 * submit returns. It must not hold a lock that its methods take. */
typedef void (*li_store_done)(void *user, li_status status);

/* Every method may be called from any thread, several at once, except that open, close and free have the store to
 * themselves. get, write and each may block on the disk; they must not call the engine. After an error nothing has changed
 * unless a method says otherwise.
 *
 * Any method that returns a status may fail. The engine logs one warning for each outage, and shows it in li_engine_check_backends (REL-110).
 *   open                           li_engine_new fails
 *   get, each, write, submit, lock the error goes to the caller, and a change does not take effect.
 *                                  The engine repeats its own calls: a mapping waits for its checkpoint, and a failed event stays leased
 *                                  until it is stored
 *   changes                        the engine keeps the settings that it has until a later refresh succeeds */
typedef struct li_store_ops {
    size_t size;
    uint32_t version; /* 1 */
    uint32_t caps;    /* LI_STORE_* */
    const char *name;

    /* Once before all else, and again after a close. host is borrowed until close. LI_E_BUSY in use elsewhere; LI_E_CORRUPT
     * damaged, or not a store; LI_E_CLOCK written under the other kind of clock; LI_E_IO, LI_E_NOMEM. */
    li_status (*open)(void *self, const li_store_host *host, li_error *err);                      /* required */

    /* Look one row up: value(user, …) is called once before get returns, without a lock of the store that its other methods
     * take; the bytes are valid for that call. LI_E_NOT_FOUND no such row: value is not called. LI_E_IO, LI_E_CORRUPT. */
    li_status (*get)(void *self, li_slice table, li_slice key, void (*value)(void *user, const char *data, size_t len),
                     void *user);                                                                 /* required */

    /* All n changes or none, in their order; seen by every call that begins after it returns; on disk by then if the store is
     * DURABLE. LI_E_NOMEM, LI_E_NOSPC, LI_E_IO nothing has changed; LI_E_UNKNOWN it may be there after the next open. */
    li_status (*write)(void *self, const li_store_change *changes, size_t n, li_error *err);     /* required */

    /* The rows of a table in order of key bytes (a shorter key before a longer one that begins with it), as they were when it
     * was called. each() returning non-zero ends the walk; it must not call the store. A table that is not there is empty. */
    li_status (*each)(void *self, li_slice table, int32_t (*each)(void *user, li_slice key, li_slice value),
                      void *user);                                                                /* required */

    void (*close)(void *self);   /* forget the host; what was written stays */                    /* required */
    void (*free)(void *self);                                                                     /* NULL: caller keeps */

    /* Writes as write does, and in order with it, but does not wait for the disk. The changes are borrowed until done is called, which must
     * happen before any later write returns. A store may combine several submits into one write. If it shares a file with the engine's queue, it
     * may leave that to the queue's flush. A store that has submit also stores local queues, and is written for each of their messages. NULL:
     * local queues are in memory only. */
    li_status (*submit)(void *self, const li_store_change *changes, size_t n, li_store_done done, void *user);

    /* A store that several engines share has all of the next three methods; otherwise they are NULL.
     *
     * changes calls apply once, with the current state of each row of settings that other engines have changed since the last successful call, or
     * since open. The list may also contain rows that have not changed. apply may call get and each. If apply fails, its status is returned, and
     * the next call reports the same rows again. One call runs at a time. After the first call, a write fails with LI_E_CONFLICT if it would
     * overwrite a change that has not been applied yet. */
    li_status (*changes)(void *self, li_store_apply apply, void *user, li_error *err);
    /* lock waits until no other engine holds the lock. An engine that stops calling changes and write may lose the lock, and the writes of the
     * thread that took it then fail. That thread also calls unlock. One thread of an engine at a time calls them. */
    li_status (*lock)(void *self, li_error *err);
    void (*unlock)(void *self);

    /* The next two methods are an index of the table "failed", whose keys are request IDs. Each value begins with {"function":"NAME", and has
     * the integer member failedMs. An error goes to the caller. NULL: the engine reads the whole table instead.
     *
     * count_failed calls each once for each function that has rows. each must not call the store. */
    li_status (*count_failed)(void *self, void (*each)(void *user, li_slice function, uint64_t n), void *user);
    /* Visits the next max rows of a function, in descending order of (failedMs, key), that come after the row with before_ms and before_key.
     * That row may be gone. The first call has INT64_MAX and an empty key. each is as for the method each. */
    li_status (*list_failed)(void *self, li_slice function, uint64_t before_ms, li_slice before_key, size_t max,
                             int32_t (*each)(void *user, li_slice key, li_slice value), void *user);
} li_store_ops;

typedef struct li_store {
    const li_store_ops *ops; /* static */
    void *self;
} li_store;

/* A store in memory: rows sorted by key. What it holds ends with it.
 *   allocator  borrowed for the store's life; NULL: malloc
 *   store      out: give it to li_engine_options.store, whose engine then frees it
 * Errors: LI_E_NOMEM. Threads: any. */
LI_API li_status li_store_memory_new(const li_allocator *allocator, li_store *store);

/* ---- engines that share a store */

/* Returns 1 if other engines can change the settings in this engine's store. Threads: any. */
LI_API int32_t li_settings_is_shared(const li_engine *engine);

/* Apply the changes that other engines have made to a shared store. Only the changed functions, versions, aliases, triggers, mappings, queues and
 * topics are touched, and running invocations continue. An engine on a real clock whose queue and store are one PostgreSQL database does this by
 * itself, except for a second after each call. Otherwise call it regularly. Also call it before you read settings that must be current.
 * After the first call, a change fails with LI_E_CONFLICT instead of overwriting one that this engine has not seen. If the store
 * is not shared, it does nothing.
 * Errors: LI_E_IO the store cannot be reached; LI_E_NOMEM. Threads: any; it waits for the store. */
LI_API li_status li_settings_refresh(li_engine *engine, li_error *err);

/* Take the lock that all engines of a shared store use for changes, and then refresh. Until li_settings_unlock, the calling thread sees the latest
 * settings, and no other holder of the lock changes them. A thread may take the lock again while it holds it. If the engine is frozen or cut off,
 * the lock expires, and the thread's remaining changes fail with LI_E_IO. If the store is not shared, both functions do nothing.
 * Errors: LI_E_TIMEOUT other engines held the lock for too long; those of li_settings_refresh. After an error the lock is not held.
 * Threads: any; the thread that locks must unlock. */
LI_API li_status li_settings_lock(li_engine *engine, li_error *err);
LI_API void li_settings_unlock(li_engine *engine);

/* Receives the current state of a row, which is borrowed for the call. It may get the same state more than once, and the removal of a row that it
 * has never seen. It must not change settings or take the lock. If it returns LI_E_NOMEM, a later refresh reports the row again. */
typedef li_status (*li_settings_changed)(void *user, const li_store_change *row);

/* Keep a copy of a table up to date. changed is called for each existing row before this function returns. With a shared store, each refresh
 * then calls it for each row that another engine changes, after the engine has applied its own tables. The calls never overlap. Rows that this
 * engine writes are not reported.
 *   table  one of the engine's tables, "config", or a table of your own whose name begins with "shared-"; it must stay valid while it is watched
 * Errors: LI_E_INVALID an argument is NULL; those of the store and of changed. Threads: any, but not inside changed. */
LI_API li_status li_settings_watch(li_engine *engine, const char *table, li_settings_changed changed, void *user, li_error *err);
/* End all watches that have this user. It waits for a running call of changed. Threads: any, but not inside changed. */
LI_API void li_settings_unwatch(li_engine *engine, const void *user);

/* Write rows of your own tables to the engine's store: all of them or none.
 * Errors: those of li_store_ops.write; LI_E_CONFLICT as described at li_settings_refresh. Threads: any. */
LI_API li_status li_settings_write(li_engine *engine, const li_store_change *changes, size_t n, li_error *err);

#ifdef __cplusplus
}
#endif
#endif
