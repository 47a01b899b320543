/* scale.c - how many batches of a queue run at once: five at first, more while messages wait, fewer when they fail (ESM-75, 76, 80, 210, 241). */
#include "json/scan.h"
#include "mapping/mapping.h"

enum { AT_FIRST = 5, AT_MOST = 1250, ONE_MORE_MS = 200, QUIET_MS = 10000, CALLS_OF_POLLER = 10, POLLERS_LEAST = 2, POLLERS_MOST = 200, LATE_MS = 100 };

static uint32_t pollers(lii_json_value config, const char *name, int64_t number)
{
    lii_json_i64(lii_json_get(config, name, LI_Z), &number);
    return (uint32_t)number * CALLS_OF_POLLER;
}

void lii_scale_begin_locked(li_mapping *m)
{
    const char *properties = m->properties ? m->properties : "{}";
    lii_json_value config = lii_json_get(lii_json_root(properties, strlen(properties)), "ProvisionedPollerConfig", LI_Z);

    m->locked.least = AT_FIRST;
    m->locked.most = lii_slice_is(lii_slice(m->info.kind, LI_Z), "sqs") ? AT_MOST : AT_FIRST;
    if (m->info.max_concurrency) {
        m->locked.least = m->locked.most = m->info.max_concurrency;
    } else if (config.type == LII_JSON_OBJECT) {
        m->locked.least = pollers(config, "MinimumPollers", POLLERS_LEAST);
        m->locked.most = pollers(config, "MaximumPollers", POLLERS_MOST);
    }
    m->locked.limit = m->locked.least;
}

/* Batches of this mapping as it was before it was changed. */
static uint32_t before_locked(li_mapping *m)
{
    const li_mapping *other;
    uint32_t n = 0;

    for (other = m->locked.has_before ? m->registry->made : NULL; other; other = other->next_made)
        if (other->locked.is_removed && strcmp(other->info.uuid, m->info.uuid) == 0)
            n += other->locked.in_flight;
    m->locked.has_before = n > 0;
    return n;
}

/* As many run as may. */
static void note_full_locked(li_mapping *m, uint64_t now_ms)
{
    if (m->locked.busy_since_ms == 0)
        m->locked.busy_since_ms = now_ms;
    m->locked.full_ms = now_ms;
}

/* A server needs a moment to give what waits at it: nothing does when there was room for a while. */
uint32_t lii_scale_room_locked(li_mapping *m, uint64_t now_ms)
{
    uint32_t n = m->locked.in_flight + before_locked(m);

    if (n >= m->locked.limit) {
        note_full_locked(m, now_ms);
        return 0;
    }
    if (now_ms >= m->locked.full_ms + QUIET_MS) {
        m->locked.busy_since_ms = 0;
        if (n < m->locked.least && m->locked.limit > m->locked.least)
            m->locked.limit = m->locked.least;
    }
    return m->locked.limit - n;
}

/* 300 more in a minute, and no more than begin at once: a batch that waits for a thread holds its messages for nothing. */
static int may_grow_locked(li_mapping *m, uint64_t now_ms, int is_late)
{
    if (m->locked.limit < m->locked.least)
        return 1;
    if (is_late || m->locked.limit >= m->locked.most || m->locked.busy_since_ms == 0 || now_ms < m->locked.busy_since_ms + ONE_MORE_MS)
        return 0;
    m->locked.busy_since_ms += ONE_MORE_MS;
    return 1;
}

/* Successes bring back what throttles took, when no batch waits. Failures of a function that reports single records do not slow
 * the poller down (ESM-80). */
void lii_scale_answered_locked(li_mapping *m, int is_error, uint64_t took_ms, uint64_t ran_ms)
{
    uint64_t now_ms = li_engine_now_ms(m->engine);

    if (m->locked.in_flight >= m->locked.limit)
        note_full_locked(m, now_ms);
    if (!is_error && m->locked.n_waiting == 0 && may_grow_locked(m, now_ms, took_ms > 2 * ran_ms + LATE_MS))
        m->locked.limit++;
    else if (is_error && m->info.response_types == 0 && m->locked.limit > 1)
        m->locked.limit--;
}
