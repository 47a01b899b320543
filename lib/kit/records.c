/* records.c - warns of the work that a test has lost, when the engine reports it. It also finds the records that wait for
 * a paused function or a destination, or are stuck. Those are no pending work, so kit.c asks here after the test has
 * settled. */
#include <stdarg.h>

#include "kit/kit.h"

/* The text that li_test_get_warnings has returned must stay valid, so later warnings go to a copy. */
static li_status copy_lent_warnings(lii_kit *kit)
{
    lii_buf lent = kit->warnings;

    if (!kit->are_warnings_lent)
        return LI_OK;
    if (lii_buf_add(&kit->lent_warnings, &lent, sizeof lent) != LI_OK)
        return LI_E_NOMEM;
    kit->are_warnings_lent = 0;
    lii_buf_init(&kit->warnings, &lii_malloc_allocator);
    return lii_buf_add(&kit->warnings, lent.data, lent.len);
}

static int is_new_key(lii_kit *kit, const char *key)
{
    size_t n_before = kit->shown.table.count;

    return !lii_intern_text(&kit->shown, key, strlen(key)) || kit->shown.table.count > n_before;
}

static void add_warning(lii_kit *kit, const char *text)
{
    if (copy_lent_warnings(kit) == LI_OK)
        lii_kit_add_line(&kit->warnings, lii_slice(text, LI_Z));
}

__attribute__((format(printf, 2, 3))) static void warn_test_once(lii_kit *kit, const char *format, ...)
{
    char text[1000];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (!is_new_key(kit, text))
        return;
    add_warning(kit, text);
    lii_kit_show(kit, LI_LOG_WARN, text);
}

/* The warning of a test is shorter than the engine's own line, which the timeline has. Returns 0 for another kind. */
static int summarize_loss(const lii_loss *loss, char *text, size_t size)
{
    if (loss->kind == LII_LOSS_MAPPING_RECORDS)
        return snprintf(text, size, "%s has dropped records of %s, which no destination has received", loss->function,
                        loss->subject);
    if (loss->kind == LII_LOSS_DELIVERY && loss->function)
        return snprintf(text, size, "%.*s has failed to deliver a record to its destination or dead-letter queue",
                        (int)strcspn(loss->function, ":"), loss->function);
    return 0;
}

/* A failed event is no warning, because a test finds it with li_event_each_failed, and may expect no warning beside it. */
void lii_kit_lose(lii_harness *harness, const lii_loss *loss, const char *text)
{
    lii_kit *kit = (lii_kit *)(void *)harness;
    char key[LII_LOSS_KEY_SIZE], summary[1000];
    int has_summary = summarize_loss(loss, summary, sizeof summary) > 0;
    const char *line = has_summary ? summary : text;

    if (!kit->engine) /* the test is being freed */
        return;
    lii_loss_write_key(loss, key);
    if (!is_new_key(kit, key))
        return;
    if (loss->kind == LII_LOSS_FAILED_JOB)
        lii_kit_add_line(&kit->failures, lii_slice(line, LI_Z));
    else
        add_warning(kit, line);
    if (loss->is_echo || lii_explore_has_injected(kit->engine))
        return;
    if (has_summary || !kit->user_logger) /* a logger gets the engine's line anyway */
        lii_kit_show(kit, LI_LOG_WARN, line);
}

static void look_at_queue(void *user, li_local_queue *queue, const char *name)
{
    (void)user;
    (void)name;
    li_local_queue_count(queue);
}

static void look_at_stream(void *user, const li_local_stream_info *stream)
{
    (void)user;
    (void)stream;
}

void li_private_test_find_expired(li_engine *engine)
{
    li_local_queue_list(engine, look_at_queue, NULL);
    li_local_stream_each(engine, look_at_stream, NULL);
}

static void warn_of_pause(void *user, const li_partition_progress *progress)
{
    li_function_info function = { .size = sizeof function, .reserved_concurrency = LI_UNRESERVED };
    lii_kit *kit = user;

    if (progress->lag == 0)
        return;
    li_function_describe(kit->engine, progress->function, LI_Z, NULL, 0, &function, NULL);
    if (function.is_paused || function.reserved_concurrency == 0)
        warn_test_once(kit, "%s %s, so the test has settled without its waiting records", function.name,
                       function.is_paused ? "is paused" : "has a concurrency of 0");
}

static void warn_of_paused_events(void *user, const li_function_info *function)
{
    li_metrics metrics = LI_METRICS_INIT;
    lii_kit *kit = user;

    if (!function->is_paused && function->reserved_concurrency != 0)
        return;
    li_metrics_get(kit->engine, function->name, LI_Z, &metrics);
    if (metrics.pending > 0)
        warn_test_once(kit, "%s %s, so the test has settled without its waiting events", function->name,
                       function->is_paused ? "is paused" : "has a concurrency of 0");
}

static void note_waiting_target(void *targets, const lii_waiting_records *records)
{
    lii_buf_addf(targets, "%.*s%c", LII_TEXT(records->target), '\0');
}

/* The visitor must not call the engine, as a test's logger may. */
static void warn_of_waiting_records(lii_kit *kit)
{
    lii_buf targets;

    lii_buf_init(&targets, &lii_malloc_allocator);
    lii_undelivered_count(kit->engine, note_waiting_target, &targets, NULL);
    for (size_t at = 0; at < targets.len; at += strlen(targets.data + at) + 1)
        warn_test_once(kit, "%s has not taken its records, so the test has settled without them", targets.data + at);
    lii_buf_fini(&targets);
}

static const char *remedy_for_stuck(li_engine *engine, const char *name)
{
    li_function_info function = { .size = sizeof function };

    if (li_function_describe(engine, name, LI_Z, NULL, 0, &function, NULL) == LI_OK &&
        function.reserved_concurrency == 0)
        return "its concurrency is 0; raise it, or use advance instead of settle";
    return "in a consumer, use no_retry for bad data, and set dead_letters";
}

typedef struct stuck_search {
    li_engine *engine;
    li_error *stuck;
} stuck_search;

static void note_stuck_record(void *user, const li_partition_progress *progress)
{
    const stuck_search *search = user;
    li_error *stuck = search->stuck;

    if (stuck->status != LI_OK || !progress->is_stalled || !progress->error || progress->lag == 0)
        return;
    lii_error(stuck, LI_E_BUSY, LI_DETAIL_NONE, progress->function, "%s is stuck at a record of %s (%s): %s",
              progress->function, progress->partition, remedy_for_stuck(search->engine, progress->function),
              progress->error);
}

li_status lii_kit_check_records(lii_kit *kit, li_error *err)
{
    li_error stuck = LI_ERROR_INIT;
    stuck_search search = { kit->engine, &stuck };
    li_status status = li_mapping_progress(kit->engine, NULL, 0, note_stuck_record, &search, err);

    if (status == LI_OK)
        status = li_mapping_progress(kit->engine, NULL, 0, warn_of_pause, kit, err);
    li_function_each(kit->engine, NULL, 0, SIZE_MAX, warn_of_paused_events, kit);
    if (lii_engine_keeps_records(kit->engine))
        warn_of_waiting_records(kit);
    if (stuck.status == LI_OK)
        return status;
    lii_error_copy(err, &stuck);
    return stuck.status;
}
