/* metrics.c - the mappings' part of li_metrics_text, in the text format of Prometheus: counters for each mapping, and gauges
 * for each of its partitions. A figure that is unknown has no line. */
#include "mapping/mapping.h"

#include <stdio.h>

static const struct {
    const char *name, *help;
    size_t at; /* in li_mapping_info */
} counters[] = {
#define MAPPINGS(name, type, help, field) { name, help, offsetof(li_mapping_info, field) }
    /* clang-format off */
    MAPPINGS("mapping_polled_total", "counter", "Records read by event source mappings", polled),
    MAPPINGS("mapping_filtered_total", "counter", "Records dropped by filter criteria", filtered),
    MAPPINGS("mapping_done_total", "counter", "Records that event source mappings have finished processing", deleted),
    MAPPINGS("mapping_batches_total", "counter", "Batches sent to functions", invoked),
    MAPPINGS("mapping_failed_batches_total", "counter", "Batches whose invocation failed", failed),
    MAPPINGS("mapping_dropped_total", "counter", "Records that will never be handled, and reached no destination", dropped),
    MAPPINGS("mapping_dead_letters_total", "counter", "Records reported to an on-failure destination", dead_letters),
    MAPPINGS("mapping_failed_commits_total", "counter", "Commits and checkpoints that failed", failed_commits),
    MAPPINGS("mapping_lost_partitions_total", "counter", "Partitions taken away before their work was committed", lost_partitions),
    MAPPINGS("mapping_warnings_total", "counter", "Warnings of mappings, their sources and client libraries", warnings),
    /* clang-format on */
};

enum { POSITION, LAG, AGE, ATTEMPTS, STALLED, N_GAUGES, N_COUNTERS = sizeof counters / sizeof counters[0] };

static const struct {
    const char *name, *help;
} gauges[N_GAUGES] = {
#define PARTITIONS(name, type, help, which) [which] = { name, help }
    /* clang-format off */
    PARTITIONS("mapping_position", "gauge", "Committed offset or checkpoint of a partition, if it is a number", POSITION),
    PARTITIONS("mapping_lag_records", "gauge", "Unfinished records of a partition, shard or queue", LAG),
    PARTITIONS("mapping_oldest_record_age_milliseconds", "gauge", "Age of the oldest unfinished record of a partition", AGE),
    PARTITIONS("mapping_blocked_attempts", "gauge", "Failed attempts since a partition last finished a record", ATTEMPTS),
    PARTITIONS("mapping_stalled", "gauge", "1 if a partition has work and makes no progress", STALLED),
    /* clang-format on */
};

/* The lines of one metric must stand together, so each has a buffer. */
typedef struct metric_lines {
    li_engine *engine;
    int with_idle;
    li_status status;
    lii_buf counters[N_COUNTERS];
    lii_buf gauges[N_GAUGES];
} metric_lines;

static void add_label_value(lii_buf *out, const char *text)
{
    for (; *text; text++) {
        if (strchr("\\\"\n", *text))
            lii_buf_add_byte(out, '\\');
        lii_buf_add(out, *text == '\n' ? "n" : text, 1);
    }
}

static void add_gauge(metric_lines *lines, int which, const li_partition_progress *p, const char *value)
{
    lii_buf *out = &lines->gauges[which];

    lii_buf_addf(out, "lambdainvoke_%s{mapping=\"%s\",function=\"%s\",partition=\"", gauges[which].name, p->mapping,
                 p->function);
    add_label_value(out, p->partition);
    lii_buf_addf(out, "\"} %s\n", value);
}

static void add_if_known(metric_lines *lines, int which, const li_partition_progress *p, int64_t value)
{
    char text[24];

    if (value < 0)
        return;
    snprintf(text, sizeof text, "%lld", (long long)value);
    add_gauge(lines, which, p, text);
}

static void add_partition(void *lines, const li_partition_progress *p)
{
    if (p->position && p->position[strspn(p->position, "0123456789")] == '\0')
        add_gauge(lines, POSITION, p, p->position);
    add_if_known(lines, LAG, p, p->lag);
    add_if_known(lines, AGE, p, p->age_ms);
    add_if_known(lines, ATTEMPTS, p, p->attempts);
    add_if_known(lines, STALLED, p, p->is_stalled);
}

static void note_lag(void *is_idle, const li_partition_progress *p)
{
    if (p->lag > 0)
        *(int *)is_idle = 0;
}

static void add_mapping(void *user, const li_mapping_info *info)
{
    metric_lines *lines = user;
    int is_idle = info->polled == 0 && info->dropped == 0 && info->warnings == 0;
    uint64_t value;

    if (is_idle && !lines->with_idle)
        li_mapping_progress(lines->engine, info->uuid, LI_Z, note_lag, &is_idle, NULL);
    if (is_idle && !lines->with_idle)
        return;
    for (size_t i = 0; i < N_COUNTERS; i++) {
        memcpy(&value, (const char *)info + counters[i].at, sizeof value);
        lii_buf_addf(&lines->counters[i], "lambdainvoke_%s{mapping=\"%s\",function=\"%s\"} %llu\n", counters[i].name,
                     info->uuid, info->function, (unsigned long long)value);
    }
    if (li_mapping_progress(lines->engine, info->uuid, LI_Z, add_partition, lines, NULL) == LI_E_NOMEM)
        lines->status = LI_E_NOMEM;
}

static void begin_metric(lii_buf *out, const li_allocator *allocator, const char *name, const char *type,
                         const char *help)
{
    lii_buf_init(out, allocator);
    lii_buf_addf(out, "# HELP lambdainvoke_%s %s\n# TYPE lambdainvoke_%s %s\n", name, help, name, type);
}

static void end_metric(metric_lines *lines, lii_buf *metric, lii_buf *text)
{
    if (metric->status != LI_OK || lii_buf_add(text, metric->data, metric->len) != LI_OK)
        lines->status = LI_E_NOMEM;
    lii_buf_fini(metric);
}

li_status lii_mappings_write_metrics(void *registry, int with_idle, lii_buf *text)
{
    const lii_mappings *r = registry;
    metric_lines lines = { .engine = r->engine, .with_idle = with_idle, .status = text->status };

    for (size_t i = 0; i < N_COUNTERS; i++)
        begin_metric(&lines.counters[i], r->allocator, counters[i].name, "counter", counters[i].help);
    for (size_t i = 0; i < N_GAUGES; i++)
        begin_metric(&lines.gauges[i], r->allocator, gauges[i].name, "gauge", gauges[i].help);
    li_mapping_each(r->engine, add_mapping, &lines);
    for (size_t i = 0; i < N_COUNTERS; i++)
        end_metric(&lines, &lines.counters[i], text);
    for (size_t i = 0; i < N_GAUGES; i++)
        end_metric(&lines, &lines.gauges[i], text);
    return lines.status;
}
