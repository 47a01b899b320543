/* cluster.c - reports the hosts that share a database, and the state and metrics of this host's use of it. */
#include "json/write.h"
#include "storage/postgres/postgres.h"

enum { LANES_TOLD = 100 };

/* Writes a JSON object with the number of events that this host has leased, for up to LANES_TOLD lanes. */
void lii_pg_write_running(lii_pg *q, lii_buf *out)
{
    lii_json_writer w;
    size_t n = 0;

    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    pthread_mutex_lock(&q->lock);
    for (uint32_t slot = 0; slot < q->locked.n_slots && n < LANES_TOLD; slot++) {
        const lii_pg_lane *lane = lii_pg_lane_of_slot_locked(q, slot);

        if (!lane)
            continue;
        lii_json_key_text(&w, lane->name, lane->name_len);
        lii_json_u64(&w, lane->leased);
        n++;
    }
    pthread_mutex_unlock(&q->lock);
    lii_json_close(&w, '}');
}

static lii_pg *of_store(const li_store *store)
{
    if (store && store->ops == &lii_pg_store_ops)
        return store->self;
    return NULL;
}

li_status li_postgres_cluster(const li_store *store, li_status (*write)(void *user, const char *text, size_t text_len),
                              void *user, li_error *err)
{
    lii_pg *q = of_store(store);
    PGresult *result;
    lii_pg_call call;
    li_status status;
    li_slice text;

    if (!q)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "store", LI_Z, "the store is not a PostgreSQL store");
    lii_pg_call_init(&call, LII_PG_CLUSTER);
    pthread_mutex_lock(&q->lend.lock);
    status = lii_pg_ask(q, &q->lend, &call, 1, &result, err);
    pthread_mutex_unlock(&q->lend.lock);
    if (status == LI_OK) {
        text = lii_pg_bytes(result, 0, 0);
        status = write(user, text.ptr, text.len);
    }
    lii_pg_clear(&result, 1);
    return status;
}

void li_postgres_leave(const li_store *store)
{
    lii_pg *q = of_store(store);

    if (q)
        atomic_store(&q->is_leaving, 1);
}

void li_postgres_continue(const li_store *store, const li_store *before)
{
    lii_pg *q = of_store(store);
    lii_pg *old = of_store(before);
    uint64_t late;

    if (!q || !old || q == old)
        return;
    atomic_fetch_add(&q->told.commits, atomic_exchange(&old->told.commits, 0));
    atomic_fetch_add(&q->told.commit_ms, atomic_exchange(&old->told.commit_ms, 0));
    atomic_fetch_add(&q->told.looked_up, atomic_exchange(&old->told.looked_up, 0));
    pthread_mutex_lock(&old->lock);
    late = old->locked.late;
    old->locked.late = 0;
    pthread_mutex_unlock(&old->lock);
    pthread_mutex_lock(&q->lock);
    q->locked.late += late;
    pthread_mutex_unlock(&q->lock);
}

li_status li_postgres_metrics(const li_store *store, li_status (*write)(void *user, const char *text, size_t text_len),
                              void *user)
{
    lii_pg *q = of_store(store);
    uint64_t late, silent_ms, events;
    uint64_t oldest_ms = 0;
    uint64_t now_ms;
    li_status status;
    lii_buf out;
    size_t i;

    if (!q)
        return LI_E_INVALID;
    now_ms = q->host ? q->host->now_ms(q->host->engine) : 0;
    pthread_mutex_lock(&q->lock);
    late = q->locked.late;
    events = q->locked.events;
    for (i = 0; i < q->locked.n_lanes; i++) {
        uint64_t since_ms = q->locked.lanes[i].oldest_ms;

        if (since_ms && since_ms < now_ms && now_ms - since_ms > oldest_ms)
            oldest_ms = now_ms - since_ms;
    }
    silent_ms = atomic_load(&q->has_keeper) ? lii_pg_clock_ms() - q->locked.alive_ms : 0;
    pthread_mutex_unlock(&q->lock);
    lii_buf_init(&out, &q->allocator);
    {
        const struct {
            const char *name, *type, *help;
            uint64_t value;
        } rows[] = {
            { "events", "gauge", "Unfinished events across all servers", events },
            { "oldest_event_seconds", "gauge", "Age of the oldest unfinished event", oldest_ms / 1000 },
            { "commits_total", "counter", "Transactions that wrote events or settings", atomic_load(&q->told.commits) },
            { "commit_milliseconds_total", "counter", "Total duration of the write transactions",
              atomic_load(&q->told.commit_ms) },
            { "commits_looked_up_total", "counter", "Transactions whose commit was not confirmed",
              atomic_load(&q->told.looked_up) },
            { "late_ends_total", "counter", "Events that finished here after another server had taken them over",
              late },
            { "silent_seconds", "gauge", "Time since this server's last heartbeat was written", silent_ms / 1000 },
            { "dead_rows", "gauge", "Finished events that have not been vacuumed yet",
              atomic_load(&q->told.dead_rows) },
            { "oldest_snapshot_seconds", "gauge", "Age of the oldest transaction that prevents vacuuming",
              atomic_load(&q->told.snapshot_s) },
        };

        for (i = 0; i < sizeof rows / sizeof rows[0]; i++)
            lii_buf_addf(
                &out,
                "# HELP lambdainvoke_database_%s %s\n# TYPE lambdainvoke_database_%s %s\nlambdainvoke_database_%s %llu\n",
                rows[i].name, rows[i].help, rows[i].name, rows[i].type, rows[i].name,
                (unsigned long long)rows[i].value);
    }
    status = out.status == LI_OK ? write(user, out.data, out.len) : out.status;
    lii_buf_fini(&out);
    return status;
}
