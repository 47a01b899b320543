/* kit.c - creates and frees a test, watches its handlers, and advances its clock. */
#include "kit/kit.h"

#include <stdlib.h>

#include <lambdainvoke/durable.h>

#include "base/os.h"

enum { HISTORY_BYTES = 64 << 20, HISTORY_PAYLOAD_BYTES = 16 << 10, FAILED_EVENTS = 1000000 };

typedef struct kit_run {
    const char *function;
    const char *variables;
    uint64_t deadline_ns; /* on the real clock */
} kit_run;

lii_kit *lii_kit_of(li_engine *engine, li_error *err)
{
    lii_harness *harness = engine ? lii_engine_harness(engine) : NULL;

    if (!harness)
        lii_error(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL, "the engine must be one of li_test_new or li_test_open");
    return (lii_kit *)(void *)harness;
}

li_status lii_kit_finish(lii_kit *kit, li_status status, li_error *err)
{
    if (kit->failure.status == LI_OK)
        return status;
    status = lii_error(err, kit->failure.status, LI_DETAIL_NONE, kit->failure.subject, "%s", kit->failure.text);
    if (kit->running.len == 0) /* a handler must not hide the failure from the test */
        kit->failure.status = LI_OK;
    return status;
}

/* ---- around each handler and init */

static const kit_run *innermost_run(const lii_kit *kit)
{
    const kit_run *all = (const void *)kit->running.data;

    return &all[kit->running.len / sizeof *all - 1];
}

static void use_innermost_variables(lii_kit *kit)
{
    const char *variables = kit->running.len > 0 ? innermost_run(kit)->variables : NULL;

    if (lii_kit_set_variables(kit, variables) != LI_OK)
        lii_no_memory(&kit->failure, "environment variables");
}

static void count_run(lii_kit *kit, const char *function)
{
    li_error loop = LI_ERROR_INIT;

    if (!kit->settling || li_private_settling_count(kit->settling, function, &loop) == LI_OK)
        return;
    lii_error(&kit->failure, LI_E_FULL, LI_DETAIL_NONE, function,
              "%s, the last of %s; a record that always fails needs a dead-letter queue or MaximumRetryAttempts "
              "(in a consumer: no_retry and dead_letters); if this is no loop, raise max_runs",
              loop.text, function);
}

static int kit_enter(lii_harness *harness, li_invocation *invocation, int is_init)
{
    lii_kit *kit = (lii_kit *)(void *)harness;
    kit_run run = { li_invocation_get_function_name(invocation), lii_invocation_variables(invocation), LI_NEVER };

    if (!is_init && kit->failure.status == LI_OK)
        count_run(kit, run.function);
    if (!is_init && kit->failure.status != LI_OK) {
        li_invocation_fail(invocation, "Test.Stopped", kit->failure.text);
        return 0;
    }
    if (!is_init)
        run.deadline_ns = lii_os_now_ns() + li_invocation_remaining_ms(invocation) * LI_MS_NS;
    if (!run.variables || lii_buf_add(&kit->running, &run, sizeof run) != LI_OK)
        return 0;
    kit->has_run = 1;
    if (!is_init)
        lii_names_count(kit->engine, LII_COUNT_RUNS, run.function, 1);
    use_innermost_variables(kit);
    return 1;
}

/* It is no failure, because a slow machine or a breakpoint must not change a test's result. */
static void warn_if_slow(const lii_kit *kit, const kit_run *run)
{
    char text[300];

    if (lii_os_now_ns() <= run->deadline_ns || lii_names_count(kit->engine, LII_COUNT_SLOW_RUNS, run->function, 1) > 1)
        return;
    snprintf(text, sizeof text,
             "%s has run past its timeout in real time, which a test does not count; "
             "raise the timeout, or declare the duration with simulate",
             run->function);
    lii_kit_show(kit, LI_LOG_WARN, text);
}

static void kit_leave(lii_harness *harness)
{
    lii_kit *kit = (lii_kit *)(void *)harness;

    warn_if_slow(kit, innermost_run(kit));
    kit->running.len -= sizeof(kit_run);
    use_innermost_variables(kit);
}

/* ---- what else the engine asks of its harness */

static void kit_warn(lii_harness *harness, const char *text)
{
    const lii_kit *kit = (lii_kit *)(void *)harness;

    lii_harness_note(kit->engine, "warning: %s", text);
    lii_kit_show(kit, LI_LOG_WARN, text);
}

/* A new name is only a warning, because this is also how a test adds a function of its own to a template. */
static li_status kit_check_registration(lii_harness *harness, li_slice function, li_error *err)
{
    char given[LII_RESOURCE_NAME_SIZE], name[LII_RESOURCE_NAME_SIZE], text[LII_RESOURCE_NAME_SIZE + 100];

    snprintf(given, sizeof given, "%.*s", LII_TEXT(function));
    if (lii_names_translate(((lii_kit *)(void *)harness)->engine, LI_RESOURCE_FUNCTION, given, name))
        return lii_blame(err, LI_E_CONFLICT, LI_DETAIL_FUNCTION_EXISTS, function,
                         "%.*s has the settings of its template; pass only the handler, in C with li_function_add");
    if (!harness->has_template)
        return LI_OK;
    snprintf(text, sizeof text, "the template has no function \"%s\", so only this test has it; check the name", given);
    kit_warn(harness, text);
    return LI_OK;
}

static li_status kit_find_function(lii_harness *harness, li_slice given, char *physical, size_t size, li_error *err)
{
    li_resource found = LI_RESOURCE_INIT;
    char name[LII_RESOURCE_NAME_SIZE];
    li_status status;

    snprintf(name, sizeof name, "%.*s", LII_TEXT(given));
    status = li_resource_find(((lii_kit *)(void *)harness)->engine, LI_RESOURCE_FUNCTION, name, &found, err);
    snprintf(physical, size, "%s", found.name);
    return status;
}

/* The engine never logs under the locks that the history needs. */
static void kit_log(void *self, int32_t level, const char *text, size_t len)
{
    lii_kit *kit = self;

    if (kit->engine && level <= LI_LOG_WARN)
        lii_harness_note(kit->engine, "warning: %.*s", (int)len, text);
    if (kit->user_logger)
        kit->user_logger->ops->line(kit->user_logger->self, level, text, len);
}

/* ---- creating and freeing */

static void each_buffer(lii_kit *kit, void (*each)(lii_buf *buffer))
{
    lii_buf *const all[] = { &kit->running, &kit->displaced, &kit->apis,          &kit->warnings, &kit->skipped,
                             &kit->text,    &kit->report,    &kit->lent_warnings, &kit->failures };

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        each(all[i]);
}

static void init_with_malloc(lii_buf *buffer)
{
    lii_buf_init(buffer, &lii_malloc_allocator);
}

/* After a longjmp, the engine allows no call but li_engine_discard, so the project's API is lost. */
static void kit_free(lii_kit *kit)
{
    const lii_kit_api *apis = (const void *)kit->apis.data;
    lii_buf *lent = (void *)kit->lent_warnings.data;
    li_engine *engine = kit->engine;

    lii_kit_set_variables(kit, NULL);
    if (kit->project && kit->running.len == 0)
        kit->project->close(kit->project);
    kit->engine = NULL;
    li_engine_discard(engine);
    if (kit->project)
        kit->project->free(kit->project);
    li_clock_free(kit->own_clock);
    li_private_settling_free(kit->settling);
    lii_kit_calls_free(kit);
    for (size_t i = 0; i < kit->apis.len / sizeof *apis; i++)
        free(apis[i].routes);
    for (size_t i = 0; i < kit->lent_warnings.len / sizeof *lent; i++)
        lii_buf_fini(&lent[i]);
    lii_intern_fini(&kit->shown);
    each_buffer(kit, lii_buf_fini);
    free(kit);
}

/* The options then refer to the kit. NULL: out of memory. */
static lii_kit *kit_new(li_engine_options *options, uint64_t start_ms)
{
    li_clock_virtual_options clock = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    lii_kit *kit = calloc(1, sizeof *kit);

    if (!kit)
        return NULL;
    clock.wall_ms = start_ms;
    if (!options->clock && li_clock_virtual_new(NULL, &clock, &kit->own_clock) != LI_OK) {
        free(kit);
        return NULL;
    }
    each_buffer(kit, init_with_malloc);
    lii_intern_init(&kit->shown, &lii_malloc_allocator);
    kit->harness = (lii_harness){ .enter = kit_enter,
                                  .leave = kit_leave,
                                  .check_registration = kit_check_registration,
                                  .find_function = kit_find_function,
                                  .warn = kit_warn,
                                  .lose = lii_kit_lose };
    kit->failure.size = sizeof kit->failure;
    kit->logger_ops = (li_logger_ops){ sizeof kit->logger_ops, 1, LI_LOGGER_NO_HANDLERS, "test", kit_log };
    kit->logger = (li_logger){ &kit->logger_ops, kit };
    if (options->logger && options->logger->ops && options->logger->ops->line) {
        kit->user_logger = options->logger;
        kit->logger_ops.caps = options->logger->ops->caps;
    }
    options->logger = &kit->logger;
    if (!options->clock)
        options->clock = kit->own_clock;
    return kit;
}

static li_status equip_engine(lii_kit *kit, li_error *err)
{
    li_engine *engine = kit->engine;
    li_status status;

    if (!li_clock_is_virtual(li_engine_get_clock(engine)))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "clock", "the clock of a test must be virtual, or NULL");
    lii_engine_set_harness(engine, &kit->harness);
    kit->start_ms = li_engine_now_ms(engine);
    status = li_config_set(engine, "history.bytes", HISTORY_BYTES, err);
    if (status == LI_OK)
        status = li_config_set(engine, "history.payload_bytes", HISTORY_PAYLOAD_BYTES, err);
    if (status == LI_OK && !lii_engine_is_durable(engine))
        status = li_config_set(engine, "failed.events", FAILED_EVENTS, err);
    if (status == LI_OK)
        status = li_services_add(engine, err);
    return status == LI_OK ? li_durable_add(engine, err) : status;
}

li_status lii_kit_new_test(li_engine **test, const li_engine_options *given, li_explorer *explorer, li_error *err)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_engine *engine = NULL;
    li_error unready = LI_ERROR_INIT;
    uint64_t start_ms = 0;
    li_status status;
    lii_kit *kit;

    *test = NULL;
    status = lii_options_read(&options, sizeof options, given, "li_engine_options", err);
    if (status != LI_OK)
        return status;
    if (lii_kit_isolate(&unready) == LI_OK)
        lii_kit_choose_start(explorer, &start_ms, &unready);
    kit = unready.status == LI_OK ? kit_new(&options, start_ms) : NULL;
    status = li_engine_new(&engine, &options, err); /* also without a kit, because it takes the backends */
    if (!kit) {
        li_engine_free(engine);
        lii_error_copy(err, &unready);
        return unready.status == LI_OK ? lii_no_memory(err, "a test") : unready.status;
    }
    kit->engine = engine;
    if (status == LI_OK)
        status = equip_engine(kit, err);
    if (status == LI_OK)
        *test = engine;
    else
        kit_free(kit);
    return status;
}

li_status li_test_new(li_engine **test, const li_engine_options *options, li_error *err)
{
    return test ? lii_kit_new_test(test, options, NULL, err) : lii_is_null(err, "test");
}

static void note_function(void *has_function, const li_function_info *info)
{
    (void)info;
    *(int *)has_function = 1;
}

int lii_kit_has_function(const lii_kit *kit)
{
    int has_function = 0;

    li_function_each(kit->engine, NULL, 0, 1, note_function, &has_function);
    return has_function;
}

static li_status use_job_defaults(const lii_kit *kit, li_error *err)
{
    if (lii_kit_has_function(kit))
        return lii_error(err, LI_E_STATE, LI_DETAIL_NONE, "flags",
                         "the test has a function already; ask for the job defaults before you add one");
    lii_engine_set_job_defaults(kit->engine);
    return LI_OK;
}

li_status li_test_use(li_engine *test, uint32_t flags, li_error *err)
{
    const uint32_t known_flags = LI_TEST_JOB_DEFAULTS | LI_TEST_HIDE_AWS_IDENTITY;
    lii_kit *kit = lii_kit_of(test, err);
    li_status status = LI_OK;

    if (!kit)
        return LI_E_MISUSE;
    if (flags & ~known_flags)
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_OPTIONS_UNKNOWN, "flags", "unknown flags: 0x%x", flags);
    flags &= ~kit->flags;
    if (flags & LI_TEST_JOB_DEFAULTS)
        status = use_job_defaults(kit, err);
    if (status == LI_OK)
        kit->flags |= flags;
    return status;
}

void li_test_free(li_engine *test)
{
    lii_kit *kit = lii_kit_of(test, NULL);

    if (kit)
        kit_free(kit);
}

/* ---- the clock */

li_status li_test_set_max_runs(li_engine *test, uint64_t max_runs)
{
    lii_kit *kit = lii_kit_of(test, NULL);

    if (!kit)
        return LI_E_MISUSE;
    kit->max_runs = max_runs;
    return LI_OK;
}

static void count_messages(void *n, li_local_queue *queue, const char *name)
{
    (void)name;
    *(uint64_t *)n += li_local_queue_count(queue);
}

static void count_records(void *n, const li_local_stream_info *info)
{
    *(uint64_t *)n += info->n_unread;
}

static uint64_t choose_max_runs(const lii_kit *kit)
{
    li_metrics metrics = LI_METRICS_INIT;
    uint64_t n_inputs = 0;

    if (kit->max_runs > 0)
        return kit->max_runs;
    li_metrics_get(kit->engine, NULL, 0, &metrics);
    li_local_queue_list(kit->engine, count_messages, &n_inputs);
    li_local_stream_each(kit->engine, count_records, &n_inputs);
    return li_private_settling_default(n_inputs + metrics.pending);
}

static li_status pass_time(lii_kit *kit, uint64_t duration_ns, li_error *err)
{
    li_status status = kit->failure.status;

    if (status == LI_OK)
        status = li_clock_advance(li_engine_get_clock(kit->engine), duration_ns, NULL);
    if (status != LI_OK)
        lii_failed(err, status);
    return lii_kit_finish(kit, status, err);
}

static li_status pass_to_next_timer(lii_kit *kit, li_error *err)
{
    uint64_t now_ns = li_clock_now_ns(li_engine_get_clock(kit->engine));
    uint64_t next_ns = li_engine_next_deadline(kit->engine);

    if (next_ns == LI_NEVER)
        return lii_error(err, LI_E_BUSY, LI_DETAIL_NONE, NULL,
                         "work is pending, but no timer would end it; check that each handler responds");
    return pass_time(kit, next_ns > now_ns ? next_ns - now_ns : 0, err);
}

/* Calls drive while the runs are counted. */
static li_status watch_runs(lii_kit *kit, li_status (*drive)(lii_kit *kit, const void *goal, li_error *err),
                            const void *goal, li_error *err)
{
    li_status status;

    if (!kit)
        return LI_E_MISUSE;
    if (kit->settling || kit->running.len > 0)
        return lii_error(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL, "only the test can let time pass, and not a handler");
    kit->settling = li_private_settling_new(kit->engine, choose_max_runs(kit));
    if (!kit->settling)
        return lii_no_memory(err, "a test");
    status = drive(kit, goal, err);
    li_private_test_find_expired(kit->engine);
    li_private_settling_free(kit->settling);
    kit->settling = NULL;
    return status;
}

static li_status pass_until_settled(lii_kit *kit, li_error *err)
{
    li_status status = pass_time(kit, 0, err);

    while (status == LI_OK) {
        status = li_private_settling_check(kit->settling, err);
        if (status != LI_E_WOULD_BLOCK)
            break;
        status = pass_to_next_timer(kit, err);
    }
    return status;
}

static li_status drive_to_settle(lii_kit *kit, const void *goal, li_error *err)
{
    li_status status = pass_until_settled(kit, err);

    (void)goal;
    if (status == LI_OK && li_explore_step(kit->engine))
        status = pass_until_settled(kit, err);
    if (status == LI_E_BUSY) /* a stuck record is the better explanation */
        lii_kit_check_records(kit, err);
    return status == LI_OK ? lii_kit_check_records(kit, err) : status;
}

static li_status drive_for_duration(lii_kit *kit, const void *duration_ns, li_error *err)
{
    li_status status = pass_time(kit, *(const uint64_t *)duration_ns, err);

    return status == LI_OK && li_explore_step(kit->engine) ? pass_time(kit, 0, err) : status;
}

/* A request ends even after a failure of the test, because its API cannot be freed before. */
static li_status drive_to_response(lii_kit *kit, const void *is_done, li_error *err)
{
    li_status status = LI_OK;

    while (!*(const int *)is_done) {
        li_status passed = pass_to_next_timer(kit, status == LI_OK ? err : NULL);

        if (status == LI_OK)
            status = passed;
        if (passed != LI_OK && passed != LI_E_STATE)
            break;
    }
    return status;
}

li_status li_test_settle(li_engine *test, li_error *err)
{
    return watch_runs(lii_kit_of(test, err), drive_to_settle, NULL, err);
}

li_status li_test_advance(li_engine *test, uint64_t duration_ns, li_error *err)
{
    return watch_runs(lii_kit_of(test, err), drive_for_duration, &duration_ns, err);
}

li_status lii_kit_await(lii_kit *kit, const int *is_done, li_error *err)
{
    return *is_done ? LI_OK : watch_runs(kit, drive_to_response, is_done, err);
}
