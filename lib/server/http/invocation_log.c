/* invocation_log.c - logs one line for each invocation that has no line in request_log.c, such as one from a queue, a
 * stream or a schedule. The engine calls it on any thread, and the main loop prints how many lines were left out.
 *
 * The engine reports the cause of an invocation before it begins, and an asynchronous event does not carry it. The
 * newest causes are therefore remembered here by their request IDs. */
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>

#include "base/format/names.h"
#include "base/slice.h"
#include "server/http/http.h"

enum {
    CAUSES_KEPT = 4096,
    PERIOD_LINES = 50, /* the most lines in one period */
    PERIOD_MS = 5000
};

typedef struct invocation_cause {
    li_id id;
    size_t n_records;
    int is_request; /* an HTTP request, which has a line of its own */
    char text[128]; /* the kind and the name of the source */
} invocation_cause;

static struct {
    pthread_mutex_t lock;
    atomic_int wake_fd;
    lii_table by_id;
    size_t next_cause;
    uint64_t period_end_ms;
    unsigned n_printed;      /* in this period */
    atomic_ulong n_left_out; /* the same; it changes under the lock */
    unsigned long n_failed;  /* of those */
} invocations = { .lock = PTHREAD_MUTEX_INITIALIZER, .by_id = { .allocator = &lii_malloc_allocator } };

static invocation_cause invocation_causes[CAUSES_KEPT]; /* a ring */

/* ---- causes */

/* The name in an ARN, without its type and without the label of a table's stream. */
static li_slice name_source(const char *text)
{
    static const char types[] = "table stream rule schedule log-group";
    const char *stream;
    size_t type_len;
    lii_arn arn;

    if (lii_arn_parse(text, strlen(text), &arn) != 0)
        return lii_slice(text, LI_Z);
    text = arn.resource.ptr;
    type_len = strcspn(text, "/:");
    if (text[type_len] && lii_word_place(types, ' ', lii_piece(text, type_len)) >= 0)
        text += type_len + 1;
    stream = strstr(text, "/stream/");
    return lii_piece(text, stream ? (size_t)(stream - text) : strlen(text));
}

static void note_cause(const li_id *id, const char *kind, const char *source_arn, size_t n_records)
{
    static const char request_kinds[] = "apigw-rest apigw-http alb function-url";
    li_slice name = name_source(source_arn);
    invocation_cause *cause;

    pthread_mutex_lock(&invocations.lock);
    cause = &invocation_causes[invocations.next_cause++ % CAUSES_KEPT];
    if (lii_table_get(&invocations.by_id, (const char *)&cause->id, sizeof *id) == cause)
        lii_table_remove(&invocations.by_id, (const char *)&cause->id, sizeof *id);
    lii_table_remove(&invocations.by_id, (const char *)id, sizeof *id); /* a batch keeps its ID when it is retried */
    cause->id = *id;
    cause->n_records = n_records;
    cause->is_request = lii_is_listed(request_kinds, kind);
    snprintf(cause->text, sizeof cause->text, "%s%s%.*s", kind, name.len > 0 ? " " : "", (int)name.len, name.ptr);
    lii_table_put(&invocations.by_id, (const char *)&cause->id, sizeof *id, cause,
                  NULL); /* or the line has no source */
    pthread_mutex_unlock(&invocations.lock);
}

/* ---- the limit */

static void print_left_out_locked(void)
{
    char text[200];
    int len;

    if (invocations.n_left_out == 0)
        return;
    len = snprintf(text, sizeof text,
                   "left out the lines of %lu invocations, of which %lu failed (limit: %d lines in %d s)",
                   atomic_load(&invocations.n_left_out), invocations.n_failed, PERIOD_LINES, PERIOD_MS / 1000);
    log_always(LI_LOG_INFO, text, (size_t)len);
    invocations.n_left_out = 0;
    invocations.n_failed = 0;
}

/* Returns whether the invocation gets its line, and otherwise counts it. */
static int admit_line_locked(const li_private_invocation *invocation)
{
    uint64_t now = clock_ms(CLOCK_MONOTONIC);

    if (now >= invocations.period_end_ms) {
        print_left_out_locked();
        invocations.period_end_ms = now + PERIOD_MS;
        invocations.n_printed = 0;
    }
    if (invocations.n_printed < PERIOD_LINES) {
        invocations.n_printed++;
        return 1;
    }
    if (strcmp(invocation->status, "success") != 0)
        invocations.n_failed++;
    if (invocations.n_left_out++ == 0)
        eventfd_write(invocations.wake_fd, 1); /* the main loop has a new timeout */
    return 0;
}

int invocation_log_work(void)
{
    int timeout = -1;
    uint64_t now;

    if (invocations.n_left_out == 0)
        return -1;
    now = clock_ms(CLOCK_MONOTONIC);
    pthread_mutex_lock(&invocations.lock);
    if (now < invocations.period_end_ms)
        timeout = (int)(invocations.period_end_ms - now);
    else
        print_left_out_locked();
    pthread_mutex_unlock(&invocations.lock);
    return timeout;
}

void invocation_log_flush(void)
{
    pthread_mutex_lock(&invocations.lock);
    print_left_out_locked();
    pthread_mutex_unlock(&invocations.lock);
}

/* ---- one line */

/* As in "sqs Jobs success (Ship, 12 ms, 3 records)". cause may be NULL. */
static void write_invocation(const li_private_invocation *invocation, const invocation_cause *cause, lii_buf *line)
{
    const char *source = invocation->is_event ? "async invoke" : "invoke";

    lii_buf_addf(line, "%s %s (%s, %llu ms", cause ? cause->text : source, invocation->status, invocation->function,
                 (unsigned long long)(invocation->duration_ns / 1000000));
    if (cause && cause->n_records > 0)
        lii_buf_addf(line, ", %zu record%s", cause->n_records, cause->n_records > 1 ? "s" : "");
    if (invocation->is_event && invocation->attempt > 1)
        lii_buf_addf(line, ", attempt %u", invocation->attempt);
    lii_buf_add_z(line, ")");
}

/* The line of a request does not say how an asynchronous integration has ended, so that one gets both lines. */
static void note_end(const li_private_invocation *invocation)
{
    const invocation_cause *cause;
    int has_line;
    lii_buf line;

    lii_buf_init(&line, &lii_malloc_allocator);
    pthread_mutex_lock(&invocations.lock);
    cause = lii_table_get(&invocations.by_id, (const char *)&invocation->id, sizeof invocation->id);
    has_line = cause && cause->is_request && !invocation->is_event;
    if (!has_line && admit_line_locked(invocation))
        write_invocation(invocation, cause, &line);
    pthread_mutex_unlock(&invocations.lock);
    if (line.len > 0 && line.status == LI_OK)
        log_always(LI_LOG_INFO, line.data, line.len);
    lii_buf_fini(&line);
}

/* A server without a template may run at the debug level to collect the function logs, and does not get these lines. */
void invocation_log_attach(const server_context *context, li_engine *engine)
{
    static const li_private_observer observer = { note_cause, note_end };

    if (!context->options.template || !log_is_shown(LI_LOG_INFO))
        return;
    invocations.wake_fd = context->wake_fd;
    li_private_observer_set(engine, &observer);
}
