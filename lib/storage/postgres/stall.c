/* stall.c - notices work that keeps failing while heartbeats succeed, for the health check and the log.
 *
 * Commits and takes report their results here, and each kind of work follows the rule of base/owed.h. After a lock
 * timeout or a denied statement, the keeper also asks the catalog for an obstacle: a locked table or a missing
 * privilege. It repeats that with each heartbeat until the obstacle is gone, so the check does not depend on traffic. */
#include <stdio.h>

#include "storage/postgres/postgres.h"

void lii_pg_note_work_locked(lii_pg *q, int kind, li_status status, const li_error *err)
{
    lii_pg_stall *stall = &q->locked.stalls[kind];
    uint64_t now_ms;

    if (status == LI_OK) {
        stall->until_ms = 0;
        return;
    }
    if (status == LI_E_CONFLICT || status == LI_E_TOO_LARGE) /* only this request is wrong */
        return;
    now_ms = lii_pg_clock_ms();
    if (now_ms >= stall->until_ms)
        lii_owed_clear(&stall->owed);
    lii_owed_begin(&stall->owed);
    stall->is_overdue = lii_owed_is_overdue(&stall->owed);
    stall->until_ms = now_ms + LII_PG_FAILURE_MS;
    snprintf(stall->cause, sizeof stall->cause, "%.199s", err->text[0] ? err->text : li_strerror(status));
}

void lii_pg_forget_stalls_locked(lii_pg *q)
{
    for (int kind = 0; kind < LII_PG_KINDS_OF_WORK; kind++)
        q->locked.stalls[kind].until_ms = 0;
    q->locked.commit_trouble[0] = '\0';
}

const char *lii_pg_stall_cause_locked(const lii_pg *q)
{
    uint64_t now_ms = lii_pg_clock_ms();

    if (q->locked.obstacle[0])
        return q->locked.obstacle;
    for (int kind = 0; kind < LII_PG_KINDS_OF_WORK; kind++)
        if (q->locked.stalls[kind].is_overdue && now_ms < q->locked.stalls[kind].until_ms)
            return q->locked.stalls[kind].cause;
    if (q->locked.commit_trouble[0] && now_ms < q->locked.limit_until_ms)
        return q->locked.commit_trouble;
    return NULL;
}

/* A lock counts only after a while, because a short one just delays the work. */
static void read_obstacle_locked(lii_pg *q, const PGresult *result)
{
    enum { SHORT_LOCK_MS = 6000 };
    uint64_t now_ms = lii_pg_clock_ms();
    int is_lock;

    if (PQntuples(result) == 0) {
        if (q->locked.obstacle[0]) {
            lii_pg_forget_stalls_locked(q);
            atomic_store(&q->batch.failing_ms, 0);
        }
        q->locked.obstacle[0] = '\0';
        q->keeping.obstacle_ms = 0;
        return;
    }
    if (q->keeping.obstacle_ms == 0)
        q->keeping.obstacle_ms = now_ms;
    is_lock = lii_pg_number(result, 0, 0) != 0;
    if (is_lock && !q->locked.trouble[0] && now_ms - q->keeping.obstacle_ms < SHORT_LOCK_MS)
        return;
    snprintf(q->locked.obstacle, sizeof q->locked.obstacle, "%.90s: %.100s", q->place, PQgetvalue(result, 0, 1));
}

/* If the role may not read the catalog, the rule of base/owed.h still applies. */
static void look_for_obstacle(lii_pg *q)
{
    int was_denied = atomic_load(&q->was_denied);
    int is_suspected = atomic_exchange(&q->suspects_lock, 0) || was_denied;
    PGresult *result;
    lii_pg_call call;

    if (!is_suspected && q->keeping.obstacle_ms == 0)
        return;
    lii_pg_call_init(&call, LII_PG_OBSTACLE);
    lii_pg_add_number(&call, (uint64_t)lii_pg_runs_events(q));
    lii_pg_add_number(&call, (uint64_t)was_denied);
    if (lii_pg_ask_keep(q, &call, &result, NULL) != LI_E_UNKNOWN) {
        pthread_mutex_lock(&q->lock);
        read_obstacle_locked(q, result);
        pthread_mutex_unlock(&q->lock);
    }
    if (was_denied && q->keeping.obstacle_ms == 0)
        atomic_store(&q->was_denied, 0);
    PQclear(result);
}

void lii_pg_watch_stalls(lii_pg *q)
{
    int was_stalled = q->keeping.is_stalled;
    const char *cause;
    char text[300];

    look_for_obstacle(q);
    pthread_mutex_lock(&q->lock);
    cause = lii_pg_stall_cause_locked(q);
    snprintf(text, sizeof text, "writes to the database keep failing: %s", cause ? cause : "");
    pthread_mutex_unlock(&q->lock);
    q->keeping.is_stalled = cause != NULL;
    if (cause && !was_stalled) {
        const char *kept = lii_pg_keep_text(q, lii_slice(text, LI_Z));

        lii_pg_note(q, LI_QUEUE_NOTE_STATE, NULL, NULL,
                    kept ? kept : "writes to the database keep failing; the health check names the cause");
    }
    if (!cause && was_stalled)
        lii_pg_note(q, LI_QUEUE_NOTE_STATE, NULL, NULL, "writes to the database no longer fail");
}
