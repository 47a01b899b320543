/* metrics.c - the engine's metrics, as Prometheus reads them: those of the library, and its histograms. */
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <lambdainvoke/durable.h>

#include "api/request.h"

static const struct {
    const char *name, *help;
} histograms[] = { { "duration_seconds", "Duration" }, { "async_event_age_seconds", "AsyncEventAge" } };    /* by LI_HISTOGRAM_* */

typedef struct writer {
    lii_buf *out;
    li_engine *engine;
    int32_t which;
    int with_idle;               /* functions and mappings that have done nothing are listed too */
} writer;

/* In seconds, of which one has so many; no %f, whose point depends on the locale. */
static void add_seconds(lii_buf *out, uint64_t value, uint64_t second)
{
    uint64_t rest = value % second;

    lii_buf_addf(out, "%llu", (unsigned long long)(value / second));
    if (rest > 0)
        lii_buf_add_z(out, ".");
    for (; rest > 0; rest %= second) {
        second /= 10;
        lii_buf_add_byte(out, (char)('0' + rest / second));
    }
}

/* The buckets of one function, or of all for NULL; each has those below it, as Prometheus wants them. */
static void add_histogram(writer *w, const char *function)
{
    static const uint32_t edges[] = LI_HISTOGRAM_EDGES_MS;
    uint64_t counts[LI_HISTOGRAM_BUCKETS], sum = 0;
    li_metrics m = LI_METRICS_INIT;
    char of[100] = "";
    int i;

    if (li_metrics_get(w->engine, function, LI_Z, &m) != LI_OK ||
        li_metrics_histogram(w->engine, function, LI_Z, w->which, counts, LI_HISTOGRAM_BUCKETS) != LI_OK)
        return;                  /* it was removed just now */
    if (function && !w->with_idle && m.invocations == 0 && m.async_event_attempts == 0)
        return;
    if (function)
        snprintf(of, sizeof of, "function=\"%s\"", function);
    for (i = 0; i < LI_HISTOGRAM_BUCKETS; i++) {
        sum += counts[i];
        lii_buf_addf(w->out, "lambdainvoke_%s%s_bucket{%s%sle=\"", function ? "function_" : "", histograms[w->which].name, of, *of ? "," : "");
        if (i + 1 < LI_HISTOGRAM_BUCKETS)
            add_seconds(w->out, edges[i], 1000);
        else
            lii_buf_add_z(w->out, "+Inf");
        lii_buf_addf(w->out, "\"} %llu\n", (unsigned long long)sum);
    }
    if (function)
        snprintf(of, sizeof of, "{function=\"%s\"}", function);
    lii_buf_addf(w->out, "lambdainvoke_%s%s_sum%s ", function ? "function_" : "", histograms[w->which].name, of);
    if (w->which == LI_HISTOGRAM_AGE)
        add_seconds(w->out, m.async_event_age_ms, 1000);
    else
        add_seconds(w->out, m.duration_ns, 1000 * LI_MS_NS);
    lii_buf_addf(w->out, "\nlambdainvoke_%s%s_count%s %llu\n", function ? "function_" : "", histograms[w->which].name, of,
                 (unsigned long long)sum);
}

static void add_function(void *user, const li_function_info *info)
{
    add_histogram(user, info->name);
}

static void add_head(const writer *w, const char *of)
{
    lii_buf_addf(w->out, "# HELP lambdainvoke_%s%s %s\n# TYPE lambdainvoke_%s%s histogram\n", of, histograms[w->which].name,
                 histograms[w->which].help, of, histograms[w->which].name);
}

static void add_executions(lii_buf *out, li_engine *engine)
{
    li_durable_metrics m = LI_DURABLE_METRICS_INIT;
    li_status status = li_durable_metrics_get(engine, &m);
    const struct {
        const char *name, *type, *help;
        uint64_t value;
    } rows[] = {
#define EXECUTIONS(name, type, help, field) { name, type, help, m.field }
        EXECUTIONS("durable_executions_started_total", "counter", "DurableExecutionStarted", started),
        EXECUTIONS("durable_executions_succeeded_total", "counter", "DurableExecutionSucceeded", succeeded),
        EXECUTIONS("durable_executions_failed_total", "counter", "DurableExecutionFailed", failed),
        EXECUTIONS("durable_executions_timed_out_total", "counter", "DurableExecutionTimedOut", timed_out),
        EXECUTIONS("durable_executions_stopped_total", "counter", "DurableExecutionStopped", stopped),
        EXECUTIONS("durable_execution_duration_milliseconds_total", "counter", "Sum of DurableExecutionDuration", duration_ms),
        EXECUTIONS("durable_execution_operations_total", "counter", "DurableExecutionOperations", operations),
        EXECUTIONS("durable_execution_written_bytes_total", "counter", "DurableExecutionStorageWrittenBytes", written_bytes),
        EXECUTIONS("durable_executions_running", "gauge", "ApproximateRunningDurableExecutions", running),
        EXECUTIONS("durable_executions_paused", "gauge", "Durable executions that are paused", paused)
    };
    size_t i;

    if (status != LI_OK)
        return;
    for (i = 0; i < sizeof rows / sizeof rows[0]; i++)
        lii_buf_addf(out, "# HELP lambdainvoke_%s %s\n# TYPE lambdainvoke_%s %s\nlambdainvoke_%s %llu\n", rows[i].name, rows[i].help, rows[i].name,
                     rows[i].type, rows[i].name, (unsigned long long)rows[i].value);
}

static li_status add_more(void *user, const char *text, size_t len)
{
    lii_buf_add(user, text, len);
    return LI_OK;
}

static void get_metrics(lii_request *request)
{
    writer w = { &request->out, request->engine, 0, 1 };
    char functions[16] = "all";
    li_status status;

    if (lii_request_query(request, "functions", functions, sizeof functions) < 0 || (strcmp(functions, "all") != 0 && strcmp(functions, "invoked") != 0)) {
        lii_reply_invalid(request, "The query parameter \"functions\" must be \"all\" or \"invoked\".");
        return;
    }
    w.with_idle = strcmp(functions, "all") == 0;
    status = (w.with_idle ? li_metrics_text : li_metrics_text_active)(request->engine, lii_buf_collect, &request->out);
    if (status != LI_OK) {
        lii_reply_status(request, status, NULL);
        return;
    }
    for (; w.which < (int32_t)(sizeof histograms / sizeof histograms[0]); w.which++) {
        add_head(&w, "");
        add_histogram(&w, NULL);
        add_head(&w, "function_");
        li_function_each(request->engine, NULL, 0, SIZE_MAX, add_function, &w);
    }
    add_executions(&request->out, request->engine);
    if (request->api->options.metrics)
        request->api->options.metrics(request->api->options.user, add_more, &request->out);
    lii_reply_raw(request, 200, "text/plain; version=0.0.4", request->out.len ? request->out.data : "", request->out.len);
}

const lii_route lii_metrics_routes[] = {
    { "GET", "/_lambdainvoke/metrics", "metrics", get_metrics, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};
