/* rate_starts.c - keeps the recent starts of a stored rate in the store, if the queue does not count them itself.
 * rate_limit.c and tenant_starts.c call it before a start, so a kill forgets none.
 *
 * A write for each start would be slow, so each one also counts starts that are still to come: those of a second, or a 64th
 * of the limit. After a kill, the unused ones count as starts. The end of the engine takes them back.
 *
 * The row is {"starts":[TIME,COUNT,...]}, oldest first. A group counts as if all its starts were at the time of the last. */
#include <stdio.h>

#include "engine/base/calls.h"
#include "engine/event/event.h"
#include "json/scan.h"

enum { GROUPS = LII_STARTS_GROUPS, AHEAD_MS = 1000 };

/* Processes on a shared queue would overwrite each other's row. A test on a virtual clock has one at a time. */
int lii_rate_stores_starts(const li_engine *engine)
{
    return engine->store_is_given && (engine->is_virtual || !(engine->queue_ops.caps & LI_QUEUE_SHARED));
}

int lii_rate_is_stored_ahead(const lii_rate_limit *limit, uint64_t now_ns)
{
    return limit->n_ahead > 0 && now_ns <= limit->ahead_until_ns;
}

int lii_rate_needs_store_locked(const li_function *function, uint64_t now_ns)
{
    const lii_rate_limit *limit = function->locked.rate_limit;

    if (!limit || !limit->is_stored || !lii_rate_stores_starts(function->engine))
        return 0;
    return !lii_rate_is_stored_ahead(limit, now_ns);
}

/* ---- writing */

static void add_group(lii_starts_row *row, int64_t start_ms, size_t n)
{
    const char *comma = row->text[row->len - 1] == '[' ? "" : ",";

    row->len += (size_t)snprintf(row->text + row->len, sizeof row->text - row->len, "%s%lld,%zu", comma,
                                 (long long)start_ms, n);
}

/* The times are rounded up. */
void lii_rate_write_row(const li_engine *engine, const lii_rate_limit *limit, size_t n_ahead, lii_starts_row *row)
{
    uint64_t now_ns = lii_now_ns(engine);
    int64_t now_ms = (int64_t)lii_ms_of_ns(engine, now_ns + LI_MS_NS - 1);
    size_t group = (limit->n + GROUPS - 1) / GROUPS;
    size_t n_recent = 0;

    for (size_t step = (size_t)1 << 20; step > 0; step /= 2) {
        int64_t start_ns = lii_rate_get_start(limit, n_recent + step);

        if (start_ns > (int64_t)now_ns - (int64_t)(limit->period_ms * LI_MS_NS))
            n_recent += step;
    }
    row->len = (size_t)snprintf(row->text, sizeof row->text, "{\"starts\":[");
    while (n_recent > 0) {
        size_t n = n_recent < group ? n_recent : group;
        int64_t age_ns = (int64_t)now_ns - lii_rate_get_start(limit, n_recent - n + 1);

        add_group(row, now_ms - age_ns / (int64_t)LI_MS_NS, n);
        n_recent -= n;
    }
    if (n_ahead > 0)
        add_group(row, now_ms + AHEAD_MS, n_ahead);
    row->len += (size_t)snprintf(row->text + row->len, sizeof row->text - row->len, "]}");
}

void lii_rate_begin_ahead_locked(const li_engine *engine, lii_rate_limit *limit, size_t n_ahead, lii_starts_row *row)
{
    limit->n_ahead = 0;
    limit->ahead_until_ns = lii_now_ns(engine) + AHEAD_MS * LI_MS_NS;
    lii_rate_write_row(engine, limit, n_ahead, row);
}

li_status lii_rate_store_row(li_engine *engine, const char *name, const lii_starts_row *row)
{
    li_store_change change = { .table = LII_S(LII_RATE_STARTS_TABLE),
                               .key = lii_slice(name, LI_Z),
                               .value = lii_piece(row->text, row->len) };

    return lii_call_write(engine, &change, 1, NULL);
}

size_t lii_rate_count_ahead(uint64_t n, uint64_t period_ms)
{
    uint64_t by_time = (n * AHEAD_MS + period_ms - 1) / period_ms;
    uint64_t by_share = n / GROUPS;

    return (size_t)(by_time > by_share ? by_time : by_share);
}

/* No start is counted during the write. The settings lock keeps the limit from being replaced. */
li_status lii_rate_store_ahead(li_function *function)
{
    li_engine *engine = function->engine;
    li_status status = LI_OK;
    lii_starts_row row;

    pthread_mutex_lock(&engine->settings_lock);
    pthread_mutex_lock(&engine->lock);
    if (lii_rate_needs_store_locked(function, lii_now_ns(engine))) {
        lii_rate_limit *limit = function->locked.rate_limit;
        size_t n_ahead = lii_rate_count_ahead(limit->n, limit->period_ms);

        lii_rate_begin_ahead_locked(engine, limit, n_ahead, &row);
        pthread_mutex_unlock(&engine->lock);
        status = lii_rate_store_row(engine, function->name, &row);
        pthread_mutex_lock(&engine->lock);
        if (status == LI_OK)
            limit->n_ahead = n_ahead;
    }
    pthread_mutex_unlock(&engine->lock);
    pthread_mutex_unlock(&engine->settings_lock);
    return status;
}

/* After an error, the store counts too many starts, which is safe. No other thread has the engine any more. */
void lii_rates_store_exactly(li_engine *engine)
{
    li_function *function;
    lii_starts_row row;
    size_t at = 0;

    while ((function = lii_function_next_locked(engine, &at)) != NULL) {
        if (!function->locked.rate_limit || function->locked.rate_limit->ahead_until_ns == 0)
            continue;
        lii_rate_write_row(engine, function->locked.rate_limit, 0, &row);
        if (lii_rate_store_row(engine, function->name, &row) != LI_OK)
            return;
    }
}

/* ---- reading */

uint64_t lii_rate_count_stored(lii_json_value row)
{
    lii_json_value groups = lii_json_get(row, "starts", LI_Z);
    lii_json_value time, count;
    uint64_t sum = 0;
    size_t at = 0;
    int64_t n;

    if (groups.type != LII_JSON_ARRAY)
        return 0;
    while (lii_json_next(groups, &at, NULL, &time) && lii_json_next(groups, &at, NULL, &count))
        if (lii_json_i64(count, &n) == 0 && n > 0)
            sum += (uint64_t)n;
    return sum;
}

/* No start of a previous run is later than now. */
void lii_rate_restore_starts(const li_engine *engine, lii_rate_limit *limit, lii_json_value row)
{
    lii_json_value groups = lii_json_get(row, "starts", LI_Z);
    uint64_t now_ns = lii_now_ns(engine);
    int64_t now_ms = (int64_t)lii_ms_of_ns(engine, now_ns);
    lii_json_value time, count;
    int64_t start_ms, n;
    size_t at = 0;

    if (!limit || groups.type != LII_JSON_ARRAY || !lii_rate_stores_starts(engine))
        return;
    while (lii_json_next(groups, &at, NULL, &time) && lii_json_next(groups, &at, NULL, &count)) {
        if (lii_json_i64(time, &start_ms) != 0 || lii_json_i64(count, &n) != 0 ||
            start_ms < now_ms - (int64_t)limit->period_ms)
            continue;
        if (start_ms > now_ms)
            start_ms = now_ms;
        for (int64_t i = 0; i < n && i < (int64_t)limit->n; i++)
            lii_rate_add_start(limit, (int64_t)now_ns - (now_ms - start_ms) * (int64_t)LI_MS_NS);
    }
}
