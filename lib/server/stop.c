/* stop.c - the graceful shutdown of the server, from the signal to the last log line. The main loop (loop.c) calls it.
 *
 * The listener stays open while work is running, because handlers call the server: they invoke functions, send messages
 * and write durable checkpoints. All other requests get 503 meanwhile. */
#include <signal.h>
#include <string.h>

#include "server/server.h"

/* ---- while work finishes */

/* A virtual clock does not advance any more, so only work outside of the engine can still finish. */
static int has_work(const server *s, const generation *g)
{
    int is_busy = li_engine_drain(g->engine) == LI_E_BUSY;

    li_local_queue_end_polls(g->engine); /* a long poll would hold the shutdown up */
    if (s->context.options.clock == CLOCK_REAL)
        return is_busy;
    return li_engine_external(g->engine) > 0 || li_engine_next_deadline(g->engine) <= li_clock_now_ns(s->context.clock);
}

static int is_busy(server *s)
{
    const generation *g;
    int has_any = 0;

    for (g = s->context.current; g; g = g->next)
        if (has_work(s, g))
            has_any = 1;
    return has_any || (s->context.options.clock == CLOCK_REAL && peers_count_served(&s->http) > 0);
}

void stop_begin(server *s, int signal_number)
{
    const postgres_part *postgres = parts_postgres(&s->context);

    s->context.shutdown_phase = SHUTDOWN_DRAINING;
    is_busy(s); /* this starts the drain of every engine */
    if (postgres)
        postgres->leave(&s->context.current->store);
    api_ports_close(&s->http);
    notify("STOPPING=1");
    log_line(LI_LOG_INFO, "%s: shutting down; running work has %u seconds to finish (--stop-time)",
             strsignal(signal_number), s->context.options.stop_time);
}

int stop_advance(server *s, uint64_t elapsed_ms)
{
    enum { GRACE_MS = 300 }; /* a client that is connected and about to send gets 503 instead of a connection reset */
    int is_late = elapsed_ms >= (uint64_t)s->context.options.stop_time * 1000;

    if (!is_late && is_busy(s))
        return 0;
    if (s->context.shutdown_phase == SHUTDOWN_CLOSED)
        return is_late || s->context.options.clock != CLOCK_REAL || s->http.n_peers == 0 || elapsed_ms >= GRACE_MS;
    if (++s->context.shutdown_phase == SHUTDOWN_CLOSED)
        http_close_listener(&s->http);
    return 0;
}

/* ---- what is left */

static void log_cut(void *user, const li_id *id, const char *function)
{
    char text[LI_ID_TEXT_SIZE];

    li_id_format(id, text);
    log_line(LI_LOG_WARN, "function %s, request %s: interrupted, because it did not finish within --stop-time",
             function, text);
    ++*(int *)user;
}

static void log_lost(const char *kind, const char *name, uint64_t n, const char *what)
{
    if (n > 0)
        log_line(LI_LOG_WARN, "%s %s: %llu %s are lost, because they are in memory only; use --data to keep them", kind,
                 name, (unsigned long long)n, what);
}

static void log_lost_events(void *user, const li_function_info *function)
{
    li_metrics metrics = LI_METRICS_INIT;

    if (li_metrics_get(user, function->name, LI_Z, &metrics) == LI_OK)
        log_lost("function", function->name, metrics.pending + metrics.leased, "accepted events");
}

static void log_lost_messages(void *user, li_local_queue *queue, const char *name)
{
    (void)user;
    log_lost("queue", name, li_local_queue_count(queue), "messages");
}

static void log_lost_records(void *user, const li_local_stream_info *stream)
{
    (void)user;
    log_lost(stream->is_log ? "Kafka topic" : "stream", stream->name, stream->n_unread, "unread records");
}

static void log_losses(const server *s, li_engine *engine)
{
    const server_options *o = &s->context.options;
    int is_in_memory = o->queue ? strncmp(o->queue, "memory", 6) == 0 : !o->data;

    if (is_in_memory)
        li_function_each(engine, NULL, 0, SIZE_MAX, log_lost_events, engine);
    if (!s->context.current->store.ops || !s->context.current->store.ops->submit)
        li_local_queue_list(engine, log_lost_messages, NULL);
    if (!o->data)
        li_local_stream_each(engine, log_lost_records, NULL);
}

int stop_engines(server *s, uint64_t left_ms)
{
    enum { LEAST_MS = 100 }; /* for idle threads to exit. With 0, an engine would not prepare its queue for our exit */
    int n_cut = 0;
    int is_stopped = 1;
    const generation *g;
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    pthread_sigmask(SIG_UNBLOCK, &set, NULL);
    for (g = s->context.current->next; g; g = g->next)
        if (li_engine_stop(g->engine, LEAST_MS, log_cut, &n_cut) != LI_OK)
            is_stopped = 0;
    if (left_ms < LEAST_MS)
        left_ms = LEAST_MS;
    if (li_engine_stop(s->context.current->engine, left_ms, log_cut, &n_cut) != LI_OK)
        is_stopped = 0;
    log_losses(s, s->context.current->engine);
    if (!is_stopped && n_cut == 0)
        log_line(LI_LOG_WARN,
                 "some work did not finish within --stop-time, such as the delivery of a record to a destination");
    log_line(n_cut > 0 ? LI_LOG_WARN : LI_LOG_INFO, "server stopped; %d invocations were interrupted", n_cut);
    return is_stopped;
}
