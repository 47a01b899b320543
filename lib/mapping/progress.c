/* progress.c - li_mapping_progress, and the mappings' part of the health check. Any thread may call them. They never wait for a
 * turn: they update the figures of an idle mapping themselves, and take the last ones of a busy mapping (steps/figures.c). */
#include "mapping/poller.h"

#include <stdlib.h>

typedef struct progress_row {
    uint64_t sequence; /* of the mapping */
    lii_figures figures;
    char uuid[sizeof((li_mapping_info *)NULL)->uuid];
    char function[sizeof((li_mapping_info *)NULL)->function];
    char partition[LII_PARTITION_ID_MOST + 1];
} progress_row;

static int is_polling_locked(const li_mapping *m)
{
    return m->locked.is_live && m->locked.is_open && m->poller;
}

/* Opens the lock. Meanwhile this thread has the mapping's turn, so a stop must wait: others may leave work for the next one. */
static void refresh_locked(li_mapping *m)
{
    if (m->locked.is_busy || li_engine_is_stopping(m->engine))
        return;
    lii_engine_count_delivery(m->engine, 1);
    m->locked.is_busy = 1;
    m->locked.thread = pthread_self();
    pthread_mutex_unlock(&m->registry->lock);
    pthread_mutex_lock(&m->turn_lock);
    lii_figures_update(m->poller);
    pthread_mutex_unlock(&m->turn_lock);
    pthread_mutex_lock(&m->registry->lock);
    m->locked.is_busy = 0;
    if (m->locked.is_again)
        lii_mapping_hurry_locked(m);
    lii_engine_count_delivery(m->engine, -1);
}

static const lii_partition *next_shown_locked(const li_mapping *m, size_t *at)
{
    const lii_table_slot *slot;

    while ((slot = lii_table_next(&m->poller->partitions, at)) != NULL) {
        const lii_partition *partition = slot->value;

        ++*at;
        if (partition->figures.is_shown)
            return partition;
    }
    return NULL;
}

/* ---- li_mapping_progress */

static void add_own_rows_locked(li_mapping *m, lii_buf *rows)
{
    const lii_partition *partition;
    progress_row row;
    size_t at = 0;

    if (!is_polling_locked(m))
        return;
    refresh_locked(m);
    row.sequence = m->sequence;
    memcpy(row.uuid, m->info.uuid, sizeof row.uuid);
    memcpy(row.function, m->info.function, sizeof row.function);
    while ((partition = next_shown_locked(m, &at)) != NULL) {
        row.figures = partition->figures;
        memcpy(row.partition, partition->id, sizeof row.partition);
        lii_buf_add(rows, &row, sizeof row);
    }
}

/* An updated mapping has no partitions until the batches of its predecessor have ended. */
static void add_rows_locked(li_mapping *m, lii_buf *rows)
{
    size_t len = rows->len;

    if (m->locked.is_removed)
        return;
    add_own_rows_locked(m, rows);
    for (li_mapping *before = m->locked.before; before && rows->len == len; before = before->locked.before)
        if (before->locked.in_flight > 0) {
            add_own_rows_locked(before, rows);
            return;
        }
}

static li_status collect_rows(lii_mappings *r, li_slice uuid, lii_buf *rows, li_error *err)
{
    li_mapping *only;

    pthread_mutex_lock(&r->lock);
    only = uuid.ptr ? lii_mapping_find(r, uuid) : NULL;
    if (only)
        add_rows_locked(only, rows);
    for (li_mapping *m = r->made; m && !uuid.ptr; m = m->next_made)
        add_rows_locked(m, rows);
    pthread_mutex_unlock(&r->lock);
    if (uuid.ptr && !only)
        return lii_mapping_none(uuid, err);
    return rows->status == LI_OK ? LI_OK : lii_no_memory(err, "the progress of a mapping");
}

/* Shorter names come first, so that partition 9 is before partition 10. */
static int compare_rows(const void *one, const void *other)
{
    const progress_row *a = one;
    const progress_row *b = other;

    if (a->sequence != b->sequence)
        return a->sequence < b->sequence ? -1 : 1;
    if (strlen(a->partition) != strlen(b->partition))
        return strlen(a->partition) < strlen(b->partition) ? -1 : 1;
    return strcmp(a->partition, b->partition);
}

static const char *text_or_null(const char *text)
{
    return text[0] ? text : NULL;
}

static void show_rows(lii_buf *all, void (*each)(void *user, const li_partition_progress *progress), void *user)
{
    progress_row *rows = (progress_row *)(void *)all->data;
    size_t n = all->len / sizeof *rows;

    qsort(rows, n, sizeof *rows, compare_rows);
    for (size_t i = 0; i < n; i++) {
        const lii_figures *f = &rows[i].figures;
        const li_partition_progress progress = { .size = sizeof progress,
                                                 .mapping = rows[i].uuid,
                                                 .function = rows[i].function,
                                                 .partition = rows[i].partition,
                                                 .position = text_or_null(f->position),
                                                 .error = text_or_null(f->error),
                                                 .lag = f->lag,
                                                 .age_ms = f->age_ms,
                                                 .attempts = f->attempts,
                                                 .is_stalled = f->is_stalled };

        each(user, &progress);
    }
}

li_status li_mapping_progress(li_engine *engine, const char *uuid, size_t uuid_len,
                              void (*each)(void *user, const li_partition_progress *progress), void *user,
                              li_error *err)
{
    li_slice wanted = { uuid, uuid ? lii_len(uuid, uuid_len) : 0 };
    lii_mappings *r;
    li_status status;
    lii_buf rows;

    if (!each)
        return lii_is_null(err, "each");
    status = lii_mappings_get(engine, &r, err);
    if (status != LI_OK)
        return status;
    lii_buf_init(&rows, r->allocator);
    status = collect_rows(r, wanted, &rows, err);
    if (status == LI_OK && rows.len > 0)
        show_rows(&rows, each, user);
    lii_buf_fini(&rows);
    return status;
}

/* ---- the health check */

/* A server shows the text to anybody, so it has neither names nor a handler's error. */
static li_status unhealthy(const li_mapping *m, const char *subject, const char *what, li_error *err)
{
    return lii_error(err, LI_E_IO, LI_DETAIL_NONE, subject, "mapping %s %s", m->info.uuid, what);
}

static int is_turn_stuck_locked(const li_mapping *m)
{
    uint64_t stall_ms = (uint64_t)atomic_load(m->registry->stall_ms);

    return m->locked.turn_ms != 0 && lii_engine_steady_ms(m->engine) >= m->locked.turn_ms + stall_ms;
}

static int is_unstarted_locked(const li_mapping *m)
{
    enum { START_MS = 2000 };

    return m->consumer && !m->locked.has_run && li_engine_now_ms(m->engine) >= m->info.created_ms + START_MS;
}

/* A server has no consumers, so this text may have names. */
static li_status breaker_is_open(const li_mapping *m, const lii_partition *partition, li_error *err)
{
    return lii_error(
        err, LI_E_IO, LI_DETAIL_NONE, m->info.source_arn,
        "the circuit breaker is open, because every record fails; unless this is an outage, use no_retry for record %s of %s and others like it",
        partition->figures.tried, partition->id);
}

static int has_function(const li_mapping *m)
{
    uint64_t timeout_ms;

    return lii_function_timeout(m->engine, m->name, &timeout_ms, NULL) != LI_E_NOT_FOUND;
}

/* A replaced mapping counts until it has ended, because its successor waits for it. */
static li_status check_locked(li_mapping *m, li_error *err)
{
    const lii_partition *partition;
    size_t at = 0;

    if (is_turn_stuck_locked(m))
        return unhealthy(m, m->info.source_arn, "is stuck: a call of its source or of the store does not return", err);
    if (m->locked.is_live && m->locked.is_ended && !m->locked.is_removed)
        return unhealthy(m, m->info.source_arn, "was disabled by a permanent failure of its source; see the log", err);
    if (!is_polling_locked(m) || !m->locked.is_enabled || m->locked.is_skipped)
        return LI_OK;
    if (m->locked.is_removed && m->locked.in_flight == 0)
        return LI_OK;
    if (is_unstarted_locked(m))
        return unhealthy(m, m->info.source_arn, "has not begun; call li_engine_start", err);
    if (m->consumer && !m->locked.is_removed && !has_function(m))
        return unhealthy(m, m->info.source_arn,
                         "cannot run, because its function was removed; remove it, and call li_consume again", err);
    refresh_locked(m);
    while ((partition = next_shown_locked(m, &at)) != NULL) {
        if (partition->figures.is_stuck)
            return unhealthy(m, m->info.source_arn,
                             "holds a failed record that no dead-letter destination takes; see the log", err);
        if (partition->figures.is_stalled && partition->figures.tried[0])
            return breaker_is_open(m, partition, err);
        if (partition->figures.fails_all)
            return unhealthy(m, m->info.source_arn,
                             "gives up on every record, because its handler always fails; see the log", err);
        if (partition->figures.is_stalled && partition->figures.is_blocked && m->consumer)
            return unhealthy(m, m->info.source_arn, "has a record that keeps failing or does not finish; see the log",
                             err);
        if (partition->figures.is_stalled)
            return unhealthy(m, m->info.source_arn, "has work and makes no progress; see its figures and the log", err);
    }
    if (m->locked.lacks_destination)
        return unhealthy(m, m->options.on_failure, "cannot use its on-failure destination", err);
    return LI_OK;
}

/* Opens the lock, because a shared queue asks the database. The target is interned, so it stays valid. */
static li_status check_dead_letters_locked(const li_mapping *m, li_error *err)
{
    const char *target = m->locked.is_live ? m->options.on_failure : NULL;
    li_status status;

    if (!target)
        return LI_OK;
    pthread_mutex_unlock(&m->registry->lock);
    status = lii_dead_letters_check_target(m->engine, target, err);
    pthread_mutex_lock(&m->registry->lock);
    return status;
}

/* Returns the first fault that it finds. */
li_status lii_mappings_check(void *registry, li_error *err)
{
    lii_mappings *r = registry;
    li_status status = LI_OK;

    pthread_mutex_lock(&r->lock);
    for (li_mapping *m = r->made; m && status == LI_OK; m = m->next_made) {
        status = check_locked(m, err);
        if (status == LI_OK)
            status = check_dead_letters_locked(m, err);
    }
    pthread_mutex_unlock(&r->lock);
    return status;
}
