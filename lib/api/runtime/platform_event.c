/* platform_event.c - writes the platform events of the Telemetry API (INV-441), and hands them to the server, which
 * delivers them. The other files of this folder call it when an environment with extensions changes its state. */
#include <stdio.h>

#include "api/runtime/extension.h"
#include "api/ticks.h"

typedef struct platform_event {
    lii_buf text;
    lii_json_writer w;
} platform_event;

/* The engine may be gone once the runtime is over, so no event is written then. */
static int is_observed(const li_runtime *runtime)
{
    return lii_has_extensions(runtime) && runtime->extensions->options.record && !runtime->is_over;
}

static uint64_t engine_ns(const li_runtime *runtime)
{
    return li_clock_now_ns(li_engine_get_clock(runtime->runtimes->engine));
}

static lii_json_writer *open_event(platform_event *event)
{
    lii_buf_init(&event->text, &lii_malloc_allocator);
    lii_json_begin(&event->w, &event->text);
    lii_json_open(&event->w, '{');
    return &event->w;
}

static void emit_event(const li_runtime *runtime, const char *type, platform_event *event)
{
    const li_extension_options *o = &runtime->extensions->options;

    lii_json_close(&event->w, '}');
    if (event->text.status == LI_OK)
        o->record(o->user, type, event->text.data, event->text.len);
    lii_buf_fini(&event->text);
}

static void open_metrics(lii_json_writer *w, uint64_t duration_ns)
{
    lii_json_key(w, "metrics");
    lii_json_open(w, '{');
    lii_json_member_ms(w, "durationMs", duration_ns);
}

static void add_outcome(lii_json_writer *w, const char *status, const char *error_type)
{
    lii_json_member_string(w, "status", status, LI_Z);
    if (error_type && error_type[0])
        lii_json_member_string(w, "errorType", error_type, LI_Z);
}

void lii_platform_add_tracing(lii_json_writer *w, li_invocation *inv)
{
    lii_json_key(w, "tracing");
    lii_json_open(w, '{');
    lii_json_member_string(w, "type", "X-Amzn-Trace-Id", LI_Z);
    lii_json_member_string(w, "value", li_invocation_get_trace(inv), LI_Z);
    lii_json_close(w, '}');
}

/* ---- the initialization */

static lii_json_writer *open_init_event(const li_runtime *runtime, platform_event *event)
{
    lii_json_writer *w = open_event(event);

    lii_json_member_string(w, "initializationType", runtime->extensions->initialization, LI_Z);
    lii_json_member_string(w, "phase", "init", LI_Z);
    return w;
}

void lii_platform_init_start_locked(li_runtime *runtime)
{
    platform_event event;
    lii_json_writer *w;

    runtime->extensions->init_start_ns = engine_ns(runtime);
    if (!is_observed(runtime))
        return;
    w = open_init_event(runtime, &event);
    lii_json_member_string(w, "functionName", runtime->name, LI_Z);
    lii_json_member_string(w, "functionVersion", runtime->extensions->version, LI_Z);
    emit_event(runtime, "platform.initStart", &event);
}

void lii_platform_extension_locked(li_runtime *runtime, const lii_extension *extension)
{
    platform_event event;
    lii_json_writer *w;

    if (!is_observed(runtime))
        return;
    w = open_event(&event);
    lii_json_member_string(w, "name", extension->name, LI_Z);
    lii_json_member_string(w, "state", "Ready", LI_Z);
    lii_json_key(w, "events");
    lii_json_open(w, '[');
    if (extension->wants_invoke)
        lii_json_string(w, "INVOKE", LI_Z);
    if (extension->wants_shutdown)
        lii_json_string(w, "SHUTDOWN", LI_Z);
    lii_json_close(w, ']');
    emit_event(runtime, "platform.extension", &event);
}

void lii_platform_init_end_locked(li_runtime *runtime, const char *status, const char *error_type)
{
    platform_event event;
    lii_json_writer *w;

    if (!is_observed(runtime))
        return;
    runtime->extensions->init_ns = engine_ns(runtime) - runtime->extensions->init_start_ns + 1;
    add_outcome(open_init_event(runtime, &event), status, error_type);
    emit_event(runtime, "platform.initRuntimeDone", &event);
    w = open_init_event(runtime, &event);
    add_outcome(w, status, error_type);
    open_metrics(w, runtime->extensions->init_ns);
    lii_json_close(w, '}');
    emit_event(runtime, "platform.initReport", &event);
}

/* ---- an invocation */

static lii_json_writer *open_invocation_event(const lii_open_report *report, platform_event *event)
{
    lii_json_writer *w = open_event(event);

    lii_json_member_string(w, "requestId", report->id, LI_Z);
    if (report->tenant[0])
        lii_json_member_string(w, "tenantId", report->tenant, LI_Z);
    return w;
}

void lii_platform_start_locked(li_runtime *runtime, li_invocation *inv)
{
    lii_open_report *report = &runtime->extensions->report;
    platform_event event;
    lii_json_writer *w;

    *report = (lii_open_report){ .start_ns = engine_ns(runtime) };
    report->deadline_ms = lii_api_ticks_ms(runtime->runtimes->engine) + li_invocation_remaining_ms(inv);
    if (!is_observed(runtime))
        return;
    snprintf(report->id, sizeof report->id, "%s", li_invocation_get_request_id(inv));
    if (li_invocation_get_tenant(inv))
        snprintf(report->tenant, sizeof report->tenant, "%s", li_invocation_get_tenant(inv));
    w = open_invocation_event(report, &event);
    lii_json_member_string(w, "version", runtime->extensions->version, LI_Z);
    lii_platform_add_tracing(w, inv);
    emit_event(runtime, "platform.start", &event);
}

void lii_platform_runtime_done_locked(li_runtime *runtime, const char *status, const char *error_type,
                                      size_t produced_bytes)
{
    lii_open_report *report = is_observed(runtime) ? &runtime->extensions->report : NULL;
    platform_event event;
    lii_json_writer *w;

    if (!report || !report->id[0] || report->status)
        return;
    report->status = status;
    snprintf(report->error_type, sizeof report->error_type, "%s", error_type ? error_type : "");
    w = open_invocation_event(report, &event);
    add_outcome(w, status, error_type);
    open_metrics(w, engine_ns(runtime) - report->start_ns);
    lii_json_member_u64(w, "producedBytes", produced_bytes);
    lii_json_close(w, '}');
    emit_event(runtime, "platform.runtimeDone", &event);
}

void lii_platform_report_locked(li_runtime *runtime)
{
    lii_extensions *all = runtime->extensions;
    lii_open_report *report = is_observed(runtime) ? &all->report : NULL;
    platform_event event;
    lii_json_writer *w;
    uint64_t ns;

    if (!report || !report->id[0] || !report->status)
        return;
    ns = engine_ns(runtime) - report->start_ns;
    lii_json_member_string(open_event(&event), "requestId", report->id, LI_Z);
    emit_event(runtime, "platform.end", &event);
    w = open_invocation_event(report, &event);
    add_outcome(w, report->status, report->error_type);
    open_metrics(w, ns);
    lii_json_member_u64(w, "billedDurationMs", (ns + all->init_ns) / 1000000 + 1);
    lii_json_member_u64(w, "memorySizeMB", all->memory_mb);
    lii_json_member_u64(w, "maxMemoryUsedMB", (report->memory_bytes + 1048575) >> 20);
    if (all->init_ns > 0)
        lii_json_member_ms(w, "initDurationMs", all->init_ns);
    lii_json_close(w, '}');
    emit_event(runtime, "platform.report", &event);
    all->init_ns = 0;
    report->id[0] = '\0';
}
