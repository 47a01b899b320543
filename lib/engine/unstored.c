/* unstored.c - counts and reports the accepted work that is only in memory. li_engine_free and li_engine_shutdown call
 * it. The registries of triggers and local streams count their own. */
#include "engine/unstored.h"

#include <stdio.h>

#include "engine/event/event.h"

void lii_unstored_add(lii_unstored *unstored, const char *name, uint64_t n)
{
    static const char more[] = ", ...";
    size_t len = strlen(unstored->places);
    size_t capacity = sizeof unstored->places - sizeof more;
    int n_written;

    unstored->count += n;
    if (n == 0 || (len > 0 && unstored->places[len - 1] == '.'))
        return;
    n_written = snprintf(unstored->places + len, capacity - len, "%s%s (%llu)", len > 0 ? ", " : "", name,
                         (unsigned long long)n);
    if ((size_t)n_written >= capacity - len)
        memcpy(unstored->places + len, more, sizeof more);
}

void lii_registry_unstored(li_engine *engine, int which, void (*count)(void *registry, lii_unstored *unstored))
{
    pthread_mutex_lock(&engine->lock);
    engine->locked.registries.unstored[which] = count;
    pthread_mutex_unlock(&engine->lock);
}

/* ---- counting */

static void add_registry(li_engine *engine, int which, lii_unstored *unstored)
{
    void (*count)(void *registry, lii_unstored *unstored);
    void *registry;

    pthread_mutex_lock(&engine->lock);
    count = engine->locked.registries.unstored[which];
    registry = engine->locked.registries.all[which];
    pthread_mutex_unlock(&engine->lock);
    if (count && registry)
        count(registry, unstored);
}

static uint64_t unstored_trigger_events(li_engine *engine)
{
    lii_unstored unstored = { 0 };

    add_registry(engine, LII_REGISTRY_TRIGGERS, &unstored);
    return unstored.count;
}

static lii_unstored unstored_records(li_engine *engine)
{
    lii_unstored unstored = { 0 };

    add_registry(engine, LII_REGISTRY_LOCAL_STREAMS, &unstored);
    add_registry(engine, LII_REGISTRY_STREAMS, &unstored); /* the buffers of Firehose */
    return unstored;
}

static lii_unstored unstored_messages(li_engine *engine)
{
    lii_unstored unstored = { 0 };
    const lii_table_slot *slot;

    pthread_mutex_lock(&engine->lock);
    for (size_t i = 0; (slot = lii_table_next(&engine->locked.targets.local_queues, &i)) != NULL; i++)
        lii_unstored_add(&unstored, li_local_queue_get_name(slot->value), lii_local_queue_unstored(slot->value));
    pthread_mutex_unlock(&engine->lock);
    return unstored;
}

/* An unsettled event is still leased, but it has its result. */
static uint64_t unstored_events(li_engine *engine)
{
    li_queue_stats stats;
    uint64_t n_unsettled;

    if (lii_engine_is_durable(engine) && !atomic_load(&engine->is_queue_deleted))
        return 0;
    stats = lii_events_in_queue(engine);
    pthread_mutex_lock(&engine->lock);
    n_unsettled = engine->locked.unsettled.n;
    pthread_mutex_unlock(&engine->lock);
    if (stats.leased <= n_unsettled)
        return stats.pending;
    return stats.pending + stats.leased - n_unsettled;
}

static uint64_t unstored_deliveries(li_engine *engine)
{
    li_queue_stats stats;

    if (lii_engine_is_durable(engine))
        return 0;
    pthread_mutex_lock(&engine->lock);
    stats = lii_undelivered_counts_locked(engine);
    pthread_mutex_unlock(&engine->lock);
    return stats.pending + stats.leased;
}

uint64_t lii_unstored_count(li_engine *engine)
{
    uint64_t n = unstored_events(engine);

    n += unstored_deliveries(engine);
    n += unstored_messages(engine).count;
    n += unstored_trigger_events(engine);
    n += unstored_records(engine).count;
    return n;
}

/* ---- reporting */

/* Returns 0 if an earlier report of this kind has covered the count. */
static int is_new_count(li_engine *engine, const lii_loss *loss)
{
    uint64_t *n_reported = &engine->locked.losses.n_unstored[loss->kind];
    int is_new;

    pthread_mutex_lock(&engine->lock);
    is_new = loss->count > *n_reported;
    if (is_new)
        *n_reported = loss->count;
    pthread_mutex_unlock(&engine->lock);
    return is_new;
}

void lii_unstored_report_events(li_engine *engine, uint64_t n)
{
    const lii_loss loss = { .kind = LII_LOSS_UNSTORED_EVENTS, .count = n };
    const char *why = atomic_load(&engine->is_queue_deleted) ? "has a deleted file or log" : "is in memory";

    if (is_new_count(engine, &loss))
        lii_loss_report(engine, &loss, "dropped %llu unfinished %s, because the engine has ended and its queue %s",
                        (unsigned long long)n, n == 1 ? "event" : "events", why);
}

static void report_unstored_deliveries(li_engine *engine)
{
    const lii_loss loss = { .kind = LII_LOSS_DELIVERY, .count = unstored_deliveries(engine) };

    if (is_new_count(engine, &loss))
        lii_loss_report(engine, &loss,
                        "dropped %llu %s for destinations, because the engine has ended and its queue is in memory",
                        (unsigned long long)loss.count, loss.count == 1 ? "record" : "records");
}

void lii_unstored_report_messages(li_engine *engine)
{
    const lii_unstored messages = unstored_messages(engine);
    const lii_loss loss = { .kind = LII_LOSS_UNSTORED_MESSAGES, .count = messages.count };

    if (is_new_count(engine, &loss))
        lii_loss_report(engine, &loss,
                        "dropped %llu %s, because the engine has ended and its local queues are in memory: %s",
                        (unsigned long long)loss.count, loss.count == 1 ? "message" : "messages", messages.places);
}

void lii_unstored_report_records(li_engine *engine)
{
    const lii_unstored records = unstored_records(engine);
    const lii_loss loss = { .kind = LII_LOSS_UNSTORED_RECORDS, .count = records.count };

    if (is_new_count(engine, &loss))
        lii_loss_report(
            engine, &loss,
            "dropped %llu unfinished %s, because the engine has ended and its local streams and topics are in memory: %s",
            (unsigned long long)loss.count, loss.count == 1 ? "record" : "records", records.places);
}

/* The triggers report each waiting event once, as they do at the end of li_engine_stop. */
static void report_waiting_trigger_events(li_engine *engine)
{
    void (*stopped)(void *registry);
    void *triggers;

    pthread_mutex_lock(&engine->lock);
    stopped = engine->locked.registries.stopped[LII_REGISTRY_TRIGGERS];
    triggers = engine->locked.registries.all[LII_REGISTRY_TRIGGERS];
    pthread_mutex_unlock(&engine->lock);
    if (stopped && triggers)
        stopped(triggers);
}

void lii_unstored_report(li_engine *engine)
{
    lii_unstored_report_records(engine);
    report_waiting_trigger_events(engine);
    lii_unstored_report_messages(engine);
    report_unstored_deliveries(engine);
    lii_unstored_report_events(engine, unstored_events(engine));
    lii_loss_flush(engine);
}
