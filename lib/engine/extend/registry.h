/* registry.h - the registries in which the layers above the engine keep their state. */
#ifndef LII_ENGINE_EXTEND_REGISTRY_H
#define LII_ENGINE_EXTEND_REGISTRY_H

#include <pthread.h>

#include <lambdainvoke/lambdainvoke.h>

#include "base/buf.h"

/* One registry a topic, freed with the engine (before functions and queues go) in reverse order of this list. */
enum { LII_REGISTRY_PROGRAM, LII_REGISTRY_BUSES, LII_REGISTRY_TRIGGERS, LII_REGISTRY_MAPPINGS, LII_REGISTRY_POLICIES,
       LII_REGISTRY_LATER, LII_REGISTRY_STREAMS, LII_REGISTRY_ROLES, LII_REGISTRY_LOCAL_STREAMS,
       LII_REGISTRY_DURABLE, LII_REGISTRY_TOPICS, LII_REGISTRY_POLLS, LII_REGISTRY_FEEDER,
       LII_REGISTRY_VERDICTS, LII_REGISTRY_CONTROL, LII_REGISTRY_NAMES, LII_REGISTRY_COUNT };

/* The first member of LII_REGISTRY_CONTROL, whose thread calls the engine without the application's knowledge. */
typedef struct lii_controller {
    pthread_mutex_t lock; /* held during those calls, so it comes before all locks of the engine */
    int is_closed;        /* the engine is being freed, and gets no more calls */
    void (*abandon)(struct lii_controller *controller);
} lii_controller;

/* The registry of a topic; make(engine) makes it on first use (may return NULL: no memory), free(registry) ends it.
 * Any thread; make may be called twice at once: one result is freed again. */
void *lii_engine_registry(li_engine *engine, int which, void *(*make)(li_engine *engine), void (*free)(void *registry));
/* How many things a registry holds: the gauge of its limit. count takes the registry's own lock; from make. */
void lii_registry_counts(li_engine *engine, int which, uint64_t (*count)(void *registry));
/* What a registry does when a function has been removed: called without a lock. From make. */
void lii_registry_removed(li_engine *engine, int which, void (*removed)(void *registry, const char *function));
/* What the registry of mappings does when a local queue has got another visibility timeout. It is called without a lock. From make. */
void lii_registry_queue_changed(li_engine *engine, void (*changed)(void *mappings, const li_local_queue *queue));
/* What the registry of mappings adds to li_metrics_text, li_engine_check_backends and the first li_engine_drain. All are called without a lock. From make. */
typedef struct lii_mapping_reports {
    li_status (*write_metrics)(void *mappings, int with_idle, lii_buf *text);
    li_status (*check)(void *mappings, li_error *err);
    void (*drain)(void *mappings);
    void (*wake)(void *mappings, const char *function); /* for lii_function_wake_mappings */
} lii_mapping_reports;
void lii_registry_reports(li_engine *engine, const lii_mapping_reports *reports);
/* What a registry does at the end of li_engine_stop, after which the process may exit without freeing the engine. It is called without
 * a lock, possibly more than once, and while handlers still run if the stop has timed out. From make. */
void lii_registry_stopped(li_engine *engine, int which, void (*stopped)(void *registry));

#endif
