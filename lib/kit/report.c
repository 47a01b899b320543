/* report.c - what a test can read about its past: the report, the logs, and the numbers of runs and messages. The
 * timeline is the engine's history, to which lii_harness_note adds warnings and failed records. */
#include <lambdainvoke/history.h>
#include <lambdainvoke/testing.h>

#include "backend/queue/local_queue.h"
#include "base/log.h"
#include "base/os.h"
#include "base/utf8.h"
#include "kit/kit.h"

enum { LINE_END_BYTES = 350, FIRST_ENTRIES = 20, LAST_ENTRIES = 30, MIDDLE_ERRORS = 10 };

/* ---- text */

static void append_logged(void *out, int32_t level, const char *text, size_t len)
{
    (void)level;
    lii_buf_add(out, text, len);
}

/* lii_log escapes control characters, but would stop at a NUL. */
static void add_escaped(lii_buf *out, const char *text, size_t len)
{
    static const li_logger_ops ops = { sizeof ops, 1, 0, "report", append_logged };
    const li_logger logger = { &ops, out };

    while (len > 0) {
        size_t n = strnlen(text, len);

        lii_log(&logger, LI_LOG_INFO, "%.*s", (int)n, text);
        if (n == len)
            return;
        lii_buf_add_z(out, "\\x00");
        text += n + 1;
        len -= n + 1;
    }
}

void lii_kit_add_line(lii_buf *out, li_slice text)
{
    size_t rest = 0;

    if (text.len > 0 && text.ptr[text.len - 1] == '\n')
        text.len--;
    if (text.len > 2 * (size_t)LINE_END_BYTES) {
        add_escaped(out, text.ptr, lii_utf8_cut(text.ptr, text.len, LINE_END_BYTES));
        lii_buf_add_z(out, " ... ");
        rest = lii_utf8_cut(text.ptr, text.len, text.len - LINE_END_BYTES);
    }
    if (text.len > 0)
        add_escaped(out, text.ptr + rest, text.len - rest);
    lii_buf_add_byte(out, '\n');
}

void lii_kit_show(const lii_kit *kit, int32_t level, const char *text)
{
    if (!kit->is_quiet)
        lii_log(kit->user_logger ? kit->user_logger : li_logger_stderr(), level, "%s", text);
}

/* NULL: out of memory. */
static const char *end_text(lii_buf *text, li_error *err)
{
    if (lii_buf_add_byte(text, '\0') != LI_OK) {
        lii_no_memory(err, "a text");
        return NULL;
    }
    text->len--;
    return text->data;
}

/* ---- the timeline */

static int is_platform_line(li_slice line)
{
    static const char *const starts[] = { "START RequestId: ", "END RequestId: ", "REPORT RequestId: " };
    static const char json_type[] = "Z\",\"type\":\"platform.";

    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (line.len >= strlen(starts[i]) && memcmp(line.ptr, starts[i], strlen(starts[i])) == 0)
            return 1;
    return lii_memmem(line.ptr, line.len, json_type, strlen(json_type)) != NULL;
}

static int is_failed_result(const li_history_entry *e)
{
    return e->kind == LI_HISTORY_RESULT && strcmp(e->what, "success") != 0;
}

static int is_error_entry(const li_history_entry *e)
{
    if (e->kind == LI_HISTORY_FINDING)
        return strcmp(e->what, LII_NOTE_FAILURE) == 0;
    return is_failed_result(e);
}

/* The words between the function and the text. NULL: the entry is not shown. */
static const char *verb_of(const li_history_entry *e)
{
    switch (e->kind) {
    case LI_HISTORY_INVOKE:
        return " gets ";
    case LI_HISTORY_LOG:
        return is_platform_line(e->text) ? NULL : " logs ";
    case LI_HISTORY_RESULT:
        return is_failed_result(e) ? " fails with " : " returns ";
    case LI_HISTORY_FINDING:
        return e->function[0] ? ": " : "";
    default:
        return NULL;
    }
}

typedef struct timeline_writer {
    lii_kit *kit;
    size_t n_entries, n_seen, n_omitted, n_middle_errors;
} timeline_writer;

static int32_t count_entry(void *writer, const li_history_entry *e)
{
    if (verb_of(e))
        ((timeline_writer *)writer)->n_entries++;
    return 0;
}

static int is_omitted(timeline_writer *w, const li_history_entry *e)
{
    w->n_seen++;
    if (w->n_seen <= FIRST_ENTRIES || w->n_seen + LAST_ENTRIES > w->n_entries)
        return 0;
    return !is_error_entry(e) || ++w->n_middle_errors > MIDDLE_ERRORS;
}

static int32_t write_entry(void *writer, const li_history_entry *e)
{
    timeline_writer *w = writer;
    lii_buf *out = &w->kit->report;
    unsigned long long ms = e->time_ms - w->kit->start_ms;
    const char *verb = verb_of(e);

    if (!verb)
        return 0;
    if (is_omitted(w, e)) {
        w->n_omitted++;
        return 0;
    }
    if (w->n_omitted > 0)
        lii_buf_addf(out, "               ... %zu more ...\n", w->n_omitted);
    w->n_omitted = 0;
    lii_buf_addf(out, "%3llu:%02llu:%02llu.%03llu  %s%s", ms / 3600000, ms / 60000 % 60, ms / 1000 % 60, ms % 1000,
                 e->function, verb);
    lii_kit_add_line(out, e->text);
    return 0;
}

static void write_queue(void *out, li_local_queue *queue, const char *name)
{
    unsigned long long n = li_local_queue_count(queue);

    if (n > 0)
        lii_buf_addf(out, "The queue %s has %llu message%s.\n", name, n, n == 1 ? "" : "s");
}

typedef struct waiting_writer {
    lii_buf *out;
    int has_pending;
} waiting_writer;

static void write_waiting(void *writer, const char *function, const char *what, int32_t is_pending)
{
    const char *subject = function[0] ? function : "The engine";
    waiting_writer *w = writer;

    lii_buf_addf(w->out, "%s has %s%s.\n", subject, is_pending ? "pending work: " : "", what);
    if (is_pending)
        w->has_pending = 1;
}

static void write_all_waiting(li_engine *test, lii_buf *out)
{
    waiting_writer w = { .out = out };

    li_private_test_each_waiting(test, write_waiting, &w);
    if (w.has_pending)
        lii_buf_add_z(out, "Pending work runs when the test calls settle, or in C li_test_settle.\n");
}

const char *li_test_report(li_engine *test)
{
    timeline_writer w = { .kit = lii_kit_of(test, NULL) };
    lii_buf *out;

    if (!w.kit)
        return "";
    out = &w.kit->report;
    lii_buf_clear(out);
    li_history_each(test, 0, count_entry, &w);
    lii_buf_add_z(out, w.n_entries > 0 ? "Timeline (virtual time since the start):\n" : "No handler has run.\n");
    li_history_each(test, 0, write_entry, &w);
    li_local_queue_list(test, write_queue, out);
    write_all_waiting(test, out);
    if (w.kit->skipped.len > 0)
        lii_kit_add_line(out, lii_piece(w.kit->skipped.data, w.kit->skipped.len));
    if (w.kit->failures.len > 0)
        lii_buf_addf(out, "Failed events:\n%.*s", (int)w.kit->failures.len, w.kit->failures.data);
    if (w.kit->warnings.len > 0)
        lii_buf_addf(out, "Warnings:\n%s", li_test_get_warnings(test));
    if (w.kit->is_explored || w.kit->failures.len > 0 || lii_kit_has_sources(w.kit))
        lii_kit_write_start(w.kit, out);
    return end_text(out, NULL) ? out->data : "Out of memory for the report.\n";
}

void li_test_note(li_engine *test, const char *text)
{
    if (test && text)
        lii_harness_note(test, "%s", text);
}

/* ---- single facts */

const char *li_test_get_warnings(li_engine *test)
{
    lii_kit *kit = lii_kit_of(test, NULL);

    if (!kit)
        return "";
    kit->are_warnings_lent = 1;
    return end_text(&kit->warnings, NULL) ? kit->warnings.data : "Out of memory for the warnings.\n";
}

static li_status find_in_test(li_engine *test, int32_t type, const char *name, li_resource *found, li_error *err)
{
    return lii_kit_of(test, err) ? li_resource_find(test, type, name, found, err) : LI_E_MISUSE;
}

int64_t li_test_count_runs(li_engine *test, const char *function, li_error *err)
{
    li_resource found = LI_RESOURCE_INIT;
    li_status status = find_in_test(test, LI_RESOURCE_FUNCTION, function, &found, err);

    if (status != LI_OK)
        return status;
    found.name[strcspn(found.name, ":")] = '\0';
    return lii_names_count(test, LII_COUNT_RUNS, found.name, 0);
}

int64_t li_test_count_messages(li_engine *test, const char *queue, li_error *err)
{
    li_resource found = LI_RESOURCE_INIT;
    li_status status = find_in_test(test, LI_RESOURCE_QUEUE, queue, &found, err);

    return status == LI_OK ? (int64_t)li_local_queue_count(found.queue) : status;
}

typedef struct body_copy {
    lii_buf *text;
    int is_found;
} body_copy;

static void copy_body(void *user, const li_local_message *message)
{
    body_copy *copy = user;

    lii_buf_clear(copy->text);
    lii_buf_add(copy->text, message->body, message->body_len);
    copy->is_found = 1;
}

const char *li_test_get_message(li_engine *test, const char *queue, size_t index, li_error *err)
{
    li_resource found = LI_RESOURCE_INIT;
    body_copy copy = { NULL, 0 };

    if (find_in_test(test, LI_RESOURCE_QUEUE, queue, &found, err) != LI_OK)
        return NULL;
    copy.text = &lii_kit_of(test, NULL)->text;
    lii_local_queue_peek_from(found.queue, index, 1, copy_body, &copy);
    if (!copy.is_found) {
        lii_error(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, queue, "the queue %s has no message with the index %zu", queue,
                  index);
        return NULL;
    }
    return end_text(copy.text, err);
}

typedef struct log_reader {
    li_slice function;
    lii_buf *out;
} log_reader;

static int32_t add_log_line(void *reader, const li_history_entry *e)
{
    const log_reader *r = reader;

    if (e->kind != LI_HISTORY_LOG || !lii_slice_is(r->function, e->function) || is_platform_line(e->text))
        return 0;
    lii_buf_add(r->out, e->text.ptr, e->text.len);
    if (e->text.len == 0 || e->text.ptr[e->text.len - 1] != '\n')
        lii_buf_add_byte(r->out, '\n');
    return 0;
}

const char *li_test_get_logs(li_engine *test, const char *function, li_error *err)
{
    li_resource found = LI_RESOURCE_INIT;
    log_reader reader;

    if (find_in_test(test, LI_RESOURCE_FUNCTION, function, &found, err) != LI_OK)
        return NULL;
    reader = (log_reader){ lii_piece(found.name, strcspn(found.name, ":")), &lii_kit_of(test, NULL)->text };
    lii_buf_clear(reader.out);
    li_history_each(test, 0, add_log_line, &reader);
    return end_text(reader.out, err);
}
