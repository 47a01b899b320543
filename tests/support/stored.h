/* stored.h - worlds one after the other on one store of settings, as after restarts; writes to it can be made to fail. */
#ifndef TESTS_SUPPORT_STORED_H
#define TESTS_SUPPORT_STORED_H

#include <lambdainvoke/services.h>

#include "fixture.h"

typedef struct stored {
    li_store store;
    li_store_ops ops;            /* its own, without free: the store outlives its engines */
    long writes_left;            /* then they fail; -1: never */
} stored;

static inline li_status stored_write(void *self, const li_store_change *changes, size_t n, li_error *err);

/* The store's methods are called with its self alone: one such store a process. */
static stored stored_now;

static inline li_status stored_write(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    if (stored_now.writes_left == 0)
        return LI_E_IO;
    if (stored_now.writes_left > 0)
        stored_now.writes_left--;
    return stored_now.store.ops->write(self, changes, n, err);
}

/* As ops.submit, this makes the store keep local queues. */
static inline li_status stored_submit(void *self, const li_store_change *changes, size_t n, li_store_done done, void *user)
{
    done(user, stored_write(self, changes, n, NULL));
    return LI_OK;
}

static inline void stored_new(void)
{
    memset(&stored_now, 0, sizeof stored_now);
    ck_assert_int_eq(li_store_memory_new(NULL, &stored_now.store), LI_OK);
    stored_now.ops = *stored_now.store.ops;
    stored_now.ops.free = NULL;
    stored_now.ops.write = stored_write;
    stored_now.writes_left = -1;
}

static inline void stored_end(void)
{
    stored_now.store.ops->free(stored_now.store.self);
}

/* A world on it that knows the kinds of all services. allocator may be NULL. Its clock starts at start_ms, or at the default if that is 0. */
static inline void stored_open_at(world *w, const li_allocator *allocator, uint64_t start_ms)
{
    li_clock_virtual_options clock = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;

    memset(w, 0, sizeof *w);
    if (start_ms > 0)
        clock.wall_ms = start_ms;
    ck_assert_int_eq(li_clock_virtual_new(NULL, &clock, &w->clock), LI_OK);
    options.clock = w->clock;
    options.allocator = allocator;
    options.store.ops = &stored_now.ops;
    options.store.self = stored_now.store.self;
    ck_assert_msg(li_engine_new(&w->engine, &options, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_services_add(w->engine, NULL), LI_OK);
}

static inline void stored_open(world *w, const li_allocator *allocator)
{
    stored_open_at(w, allocator, 0);
}

#endif
