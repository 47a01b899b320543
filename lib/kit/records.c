/* records.c - finds the records that a test has dropped or not delivered, or that wait or are stuck. None of them is
 * pending work or a failed event, so kit.c asks here after time has passed. */
#include <stdarg.h>

#include "base/os.h"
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

/* Returns 0 if the test has this warning already. */
static int add_warning(lii_kit *kit, li_slice text)
{
    size_t n_before = kit->shown.table.count;

    if (lii_intern_text(&kit->shown, text.ptr, text.len) && kit->shown.table.count == n_before)
        return 0;
    if (copy_lent_warnings(kit) == LI_OK)
        lii_kit_add_line(&kit->warnings, text);
    return 1;
}

__attribute__((format(printf, 2, 3))) static void warn_test_once(lii_kit *kit, const char *format, ...)
{
    char text[1000];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (add_warning(kit, lii_slice(text, LI_Z)))
        lii_kit_show(kit, LI_LOG_WARN, text);
}

/* A trigger's count of failures includes dead letters and refusals that its caller got, so only the log shows a loss. */
void lii_kit_warn_of_lost_event(lii_kit *kit, li_slice line)
{
    static const char subject[] = ": an event of trigger ";
    static const char loss[] = " is lost: ";

    if (!lii_memmem(line.ptr, line.len, subject, strlen(subject)) ||
        !lii_memmem(line.ptr, line.len, loss, strlen(loss)))
        return;
    if (kit->user_logger) /* it gets the line anyway */
        add_warning(kit, line);
    else
        warn_test_once(kit, "%.*s", LII_TEXT(line));
}

static void warn_of_drop(void *kit, const li_mapping_info *mapping)
{
    if (mapping->dropped > 0)
        warn_test_once(kit, "%s has dropped records of %s, which no destination has received", mapping->function,
                       mapping->source_arn);
}

/* function is NULL for all of them. */
static int has_failed_deliveries(const lii_kit *kit, const char *function)
{
    li_metrics metrics = LI_METRICS_INIT;

    li_metrics_get(kit->engine, function, function ? LI_Z : 0, &metrics);
    return metrics.destination_delivery_failures > 0 || metrics.dead_letter_errors > 0;
}

static void warn_of_delivery(void *kit, const li_function_info *function)
{
    if (has_failed_deliveries(kit, function->name))
        warn_test_once(kit, "%s has failed to deliver a record to its destination or dead-letter queue",
                       function->name);
}

void lii_kit_warn_of_drops(lii_kit *kit)
{
    li_mapping_each(kit->engine, warn_of_drop, kit);
    if (has_failed_deliveries(kit, NULL))
        li_function_each(kit->engine, NULL, 0, SIZE_MAX, warn_of_delivery, kit);
}

static void warn_of_pause(void *user, const li_partition_progress *progress)
{
    li_function_info function = { .size = sizeof function };
    lii_kit *kit = user;

    if (progress->lag == 0)
        return;
    li_function_describe(kit->engine, progress->function, LI_Z, NULL, 0, &function, NULL);
    if (function.is_paused)
        warn_test_once(kit, "%s is paused, so the test has settled without its waiting records", function.name);
}

static void warn_of_paused_events(void *user, const li_function_info *function)
{
    li_metrics metrics = LI_METRICS_INIT;
    lii_kit *kit = user;

    if (!function->is_paused)
        return;
    li_metrics_get(kit->engine, function->name, LI_Z, &metrics);
    if (metrics.pending > 0)
        warn_test_once(kit, "%s is paused, so the test has settled without its waiting events", function->name);
}

static const char *remedy_for_stuck(li_engine *engine, const char *name)
{
    li_function_info function = { .size = sizeof function };

    if (li_function_describe(engine, name, LI_Z, NULL, 0, &function, NULL) == LI_OK &&
        function.reserved_concurrency == 0)
        return "its concurrency is 0; raise it, or use advance instead of settle";
    return "in a consumer, use no_retry for bad data, with unlimited attempts and dead_letters";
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
    if (stuck.status == LI_OK)
        return status;
    lii_error_copy(err, &stuck);
    return stuck.status;
}
