/* kept_model.h - random steps on a stored engine with its default settings, for test_sqlite_kept.c and
 * test_postgres_kept.c. The invariant: whatever was acknowledged has succeeded, waits, is a failed job, or was deleted
 * on request.
 *
 * Each item has a number in its payload. After each step, the jobs are listed to check this. At the end everything is
 * repaired and retried, and each item must then have succeeded, and its record must have arrived. A failure prints the
 * seed and the steps. KEPT_SEED=N runs other seeds. */
#ifndef TESTS_SUPPORT_KEPT_MODEL_H
#define TESTS_SUPPORT_KEPT_MODEL_H

#include "base/buf.h"
#include "base/private.h"
#include "support/stepped_clock.h"
#include "support/wait.h"

#define KEPT_MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s; %s", #call, rig.err.text, kept.steps)
#define KEPT_TARGET "app://ledger"

enum { KEPT_STEPS = 150, KEPT_ITEMS = 4 * KEPT_STEPS, KEPT_LIMIT = 16 };
enum { KEPT_SUCCEED, KEPT_FAIL, KEPT_FAIL_FOR_GOOD };

typedef struct kept_storage {
    const li_part *part;
    const char *uri;
    void (*age)(int64_t ms); /* lets this time pass while no engine is open */
} kept_storage;

typedef struct kept_item {
    int is_acknowledged;
    int has_succeeded;
    int is_deleted;
    int is_listed;
    int needs_record; /* it has succeeded, and its record has neither arrived nor been discarded */
    char request_id[LI_ID_TEXT_SIZE];
} kept_item;

static struct {
    kept_storage storage;
    int is_job_queue;
    uint64_t random;
    kept_item items[KEPT_ITEMS];
    int n_items;
    int handler;           /* KEPT_SUCCEED, and so on */
    li_status destination; /* its response */
    li_id jobs[KEPT_ITEMS];
    size_t n_jobs;
    char steps[2500];
} kept;

static unsigned kept_pick(size_t n)
{
    kept.random = kept.random * UINT64_C(6364136223846793005) + 1;
    return (unsigned)((kept.random >> 33) % n);
}

static kept_item *kept_item_in(const char *text, size_t len)
{
    const char *mark = memmem(text, len, "item-", strlen("item-"));

    ck_assert_ptr_nonnull(mark);
    return &kept.items[strtol(mark + strlen("item-"), NULL, 10)];
}

static int32_t kept_work(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    kept_item *item = kept_item_in(payload, len);

    (void)environment;
    (void)user;
    if (kept.handler == KEPT_FAIL_FOR_GOOD)
        li_invocation_no_retry(invocation);
    if (kept.handler != KEPT_SUCCEED)
        return LI_FAILED;
    item->has_succeeded = 1;
    item->needs_record = 1;
    snprintf(item->request_id, sizeof item->request_id, "%s", li_invocation_get_request_id(invocation));
    return LI_DONE;
}

static li_status kept_receive(void *user, const li_record *record)
{
    (void)user;
    if (kept.destination == LI_OK)
        kept_item_in(record->body.ptr, record->body.len)->needs_record = 0;
    return kept.destination;
}

static void kept_open(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    const char *uri = kept.storage.uri;
    li_destination ledger;

    options.clock = rig.w.clock;
    if (kept.is_job_queue) {
        KEPT_MUST(li_jobs_open(&rig.w.engine, kept.storage.part, uri, NULL, &options, &rig.err));
    } else {
        KEPT_MUST(li_part_open(&kept.storage.part, 1, uri, LI_Z, NULL, &options.queue, &options.store, &rig.err));
        KEPT_MUST(li_engine_new(&rig.w.engine, &options, &rig.err));
    }
    KEPT_MUST(li_function_add(rig.w.engine, "work", kept_work, NULL, &rig.err));
    KEPT_MUST(li_destination_callback_new(kept_receive, NULL, &ledger));
    KEPT_MUST(li_destination_add(rig.w.engine, KEPT_TARGET, LI_Z, &ledger, &rig.err));
    KEPT_MUST(li_function_set_option(rig.w.engine, "work", LI_OPTION_ON_SUCCESS, 0, KEPT_TARGET, &rig.err));
    KEPT_MUST(li_function_on(rig.w.engine, "work", "events", "{\"ruleName\":\"r\",\"pattern\":{\"source\":[\"app\"]}}",
                             &rig.err));
    li_config_set(rig.w.engine, "limits.queued_events", KEPT_LIMIT, NULL); /* refused if more events wait */
}

/* ---- the invariant */

static void kept_note_id(void *user, const li_job *job)
{
    (void)user;
    kept.jobs[kept.n_jobs++] = job->id;
}

static void kept_list(int32_t first_state, int32_t last_state)
{
    kept.n_jobs = 0;
    for (int32_t state = first_state; state <= last_state; state++) {
        char cursor[LI_JOBS_CURSOR_SIZE] = "";

        KEPT_MUST(li_jobs_list(rig.w.engine, "work", state, cursor, KEPT_ITEMS, kept_note_id, NULL, &rig.err));
    }
}

static void kept_note_item(void *item, const li_job *job)
{
    *(kept_item **)item = kept_item_in(job->payload.ptr, job->payload.len);
}

static kept_item *kept_item_of(const li_id *id)
{
    kept_item *item = NULL;

    KEPT_MUST(li_job_get(rig.w.engine, id, kept_note_item, &item, &rig.err));
    return item;
}

static void kept_check(void)
{
    kept_list(LI_JOB_DUE, LI_JOB_FAILED);
    for (size_t i = 0; i < kept.n_jobs; i++)
        kept_item_of(&kept.jobs[i])->is_listed = 1;
    for (int i = 0; i < kept.n_items; i++) {
        kept_item *item = &kept.items[i];

        if (item->is_acknowledged && !item->has_succeeded && !item->is_deleted && !item->is_listed)
            ck_abort_msg("item %d is lost; %s", i, kept.steps);
        item->is_listed = 0;
    }
}

/* ---- the steps */

static void kept_send(void)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_event_request request = LI_EVENT_REQUEST_INIT;
    size_t n_queued = 0;
    char payload[40];
    li_status status;
    li_id id;

    snprintf(payload, sizeof payload, "\"item-%d\"", kept.n_items);
    if (kept_pick(2))
        options.unique_key = li_z("key");
    else if (kept_pick(3) == 0)
        options.delay_ms = MINUTE_MS;
    request.name = li_z("work");
    request.payload = li_z(payload);
    request.options = &options;
    status = li_invoke_events(rig.w.engine, &request, 1, &id, &n_queued, &rig.err);
    if (status != LI_E_FULL)
        KEPT_MUST(status);
    kept.items[kept.n_items++].is_acknowledged = status == LI_OK && n_queued == 1;
}

static void kept_occur(void)
{
    for (int i = 0; i < 3; i++) {
        char event[100];
        li_status status;

        snprintf(event, sizeof event, "{\"source\":\"app\",\"detailType\":\"t\",\"detail\":{\"a\":\"item-%d\"}}",
                 kept.n_items);
        status = li_trigger_occur(rig.w.engine, "events", LI_Z, event, LI_Z, NULL, &rig.err);
        if (status != LI_E_FULL)
            KEPT_MUST(status);
        kept.items[kept.n_items++].is_acknowledged = status == LI_OK;
    }
}

/* Returns the response to a request of `lambdainvoke jobs`, which lives until the next one. */
static const char *kept_ask(const char *request)
{
    static char text[2000];
    lii_buf response;

    lii_buf_init(&response, &lii_malloc_allocator);
    KEPT_MUST(li_private_control_call(rig.w.engine, request, strlen(request), &response));
    snprintf(text, sizeof text, "%.*s", (int)response.len, response.data);
    lii_buf_fini(&response);
    check_lacks(text, "\"error\":");
    return text;
}

static void kept_run_due(void)
{
    KEPT_MUST(li_engine_run_until_idle(rig.w.engine, NULL));
}

static void kept_end_waits(void)
{
    KEPT_MUST(li_jobs_run_all_now(rig.w.engine, "work", LI_JOB_RETRYING, NULL, &rig.err));
    kept_ask("{\"op\":\"run-records\"}");
    kept_run_due();
}

/* Sometimes this uses up more attempts than any default allows. */
static void kept_hasten(void)
{
    for (unsigned n = kept_pick(4) ? 1 : 26; n > 0; n--)
        kept_end_waits();
}

static void kept_restart(void)
{
    rig_close();
    if (kept_pick(2))
        kept.storage.age(21 * DAY_MS);
    kept_open();
}

static void kept_change_handler(void)
{
    kept.handler = (int)kept_pick(3);
}

static void kept_change_destination(void)
{
    static const li_status responses[] = { LI_OK, LI_E_IO, LI_E_BUSY, LI_E_DENIED, LI_E_NOT_FOUND };

    kept.destination = responses[kept_pick(sizeof responses / sizeof responses[0])];
}

static void kept_change_concurrency(void)
{
    KEPT_MUST(li_function_set_concurrency(rig.w.engine, "work", LI_Z, kept_pick(3) ? LI_UNRESERVED : 0, &rig.err));
}

static void kept_change_pause(void)
{
    if (kept_pick(3))
        KEPT_MUST(li_function_resume(rig.w.engine, "work", LI_Z, &rig.err));
    else
        KEPT_MUST(li_function_pause(rig.w.engine, "work", LI_Z, &rig.err));
}

/* A taken key or a limit may refuse it. */
static void kept_redrive(void)
{
    kept_list(LI_JOB_FAILED, LI_JOB_FAILED);
    for (size_t i = 0; i < kept.n_jobs && i < 3; i++)
        li_event_redrive(rig.w.engine, &kept.jobs[i], NULL, NULL);
}

static void kept_ignore_result(void *user, const li_retried_job *job)
{
    (void)user;
    (void)job;
}

static void kept_retry_all(void)
{
    KEPT_MUST(li_jobs_retry_all(rig.w.engine, NULL, kept_ignore_result, NULL, &rig.err));
}

static void kept_discard_job(void)
{
    const li_id *id;

    kept_list(LI_JOB_FAILED, LI_JOB_FAILED);
    if (kept.n_jobs == 0)
        return;
    id = &kept.jobs[kept_pick(kept.n_jobs)];
    kept_item_of(id)->is_deleted = 1;
    KEPT_MUST(li_event_discard(rig.w.engine, id, &rig.err));
}

static void kept_discard_record(void)
{
    const char *page = kept_ask("{\"op\":\"records\",\"destination\":\"" KEPT_TARGET "\",\"limit\":1}");
    const char *id = strstr(page, "\"id\":");
    char request[200];

    if (!id)
        return;
    for (int i = 0; i < kept.n_items; i++)
        if (kept.items[i].needs_record && strstr(page, kept.items[i].request_id))
            kept.items[i].needs_record = 0;
    snprintf(request, sizeof request, "{\"op\":\"discard-records\",\"destination\":\"%s\",\"ids\":[%.38s]}",
             KEPT_TARGET, id + strlen("\"id\":"));
    kept_ask(request);
}

static void kept_step(void)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } steps[] = {
        { "send", kept_send },
        { "send", kept_send },
        { "send", kept_send },
        { "occur", kept_occur },
        { "hasten", kept_hasten },
        { "restart", kept_restart },
        { "handler", kept_change_handler },
        { "destination", kept_change_destination },
        { "concurrency", kept_change_concurrency },
        { "pause", kept_change_pause },
        { "redrive", kept_redrive },
        { "retry-all", kept_retry_all },
        { "discard", kept_discard_job },
        { "discard-record", kept_discard_record },
    };
    unsigned chosen = kept_pick(sizeof steps / sizeof steps[0]);
    size_t len = strlen(kept.steps);

    snprintf(kept.steps + len, sizeof kept.steps - len, " %s", steps[chosen].name);
    steps[chosen].run();
    if (kept_pick(3))
        kept_run_due();
}

/* ---- a run */

/* Returns whether no job and no record is left. */
static int kept_drain(void)
{
    rig.skipped_ms += 1000; /* the operator's requests do not end every wait of the engine */
    kept_retry_all();
    KEPT_MUST(li_jobs_run_all_now(rig.w.engine, "work", LI_JOB_SCHEDULED, NULL, &rig.err));
    kept_end_waits();
    kept_check();
    return kept.n_jobs == 0 && strstr(kept_ask("{\"op\":\"count\"}"), "\"destinations\":[]");
}

/* Runs with an even number use li_engine_new, and the others li_jobs_open. */
static void kept_run(kept_storage storage, int number)
{
    const char *first = getenv("KEPT_SEED");
    long seed = (first ? strtol(first, NULL, 10) : 1) + number;

    memset(&kept, 0, sizeof kept);
    kept.storage = storage;
    kept.is_job_queue = number % 2;
    kept.random = (uint64_t)seed;
    snprintf(kept.steps, sizeof kept.steps, "seed %ld:", seed);
    rig_set_up(NULL);
    kept_open();
    for (int i = 0; i < KEPT_STEPS; i++) {
        kept_step();
        kept_check();
    }
    kept.handler = KEPT_SUCCEED;
    kept.destination = LI_OK;
    KEPT_MUST(li_config_set(rig.w.engine, "limits.queued_events", KEPT_ITEMS, &rig.err));
    KEPT_MUST(li_function_set_concurrency(rig.w.engine, "work", LI_Z, LI_UNRESERVED, &rig.err));
    KEPT_MUST(li_function_resume(rig.w.engine, "work", LI_Z, &rig.err));
    WAIT_UNTIL(kept_drain());
    for (int i = 0; i < kept.n_items; i++)
        ck_assert_msg(!kept.items[i].needs_record, "the record of item %d is lost; %s", i, kept.steps);
    rig_tear_down();
}

#endif
