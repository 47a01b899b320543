/* serve.c - li_engine_serve, the main loop of a service. It starts the workers, logs each change of health until a
 * signal arrives (base/os_signal.h), and then shuts the engine down (shutdown.c). */
#include "base/log.h"
#include "base/os_signal.h"
#include "base/os_streams.h"
#include "engine/stop.h"
#include "engine/unstored.h"

enum { HEALTH_EVERY_MS = 1000 };

static void read_health(li_engine *engine, li_error *health)
{
    li_status status;

    *health = (li_error)LI_ERROR_INIT;
    status = li_engine_check(engine, health);
    if (status == LI_OK)
        status = li_engine_check_backends(engine, health);
    if (status == LI_OK)
        *health = (li_error)LI_ERROR_INIT;
    health->status = status;
}

/* The texts are not compared, because they contain durations. */
static int is_same_health(const li_error *a, const li_error *b)
{
    return a->status == b->status && a->detail == b->detail && strcmp(a->subject, b->subject) == 0;
}

static void log_health(li_engine *engine, const li_error *health)
{
    if (health->status == LI_OK)
        lii_log(engine->logger, LI_LOG_WARN, "health: ok");
    else if (health->subject[0])
        lii_log(engine->logger, LI_LOG_WARN, "health: failing: %s: %s", health->subject, health->text);
    else
        lii_log(engine->logger, LI_LOG_WARN, "health: failing: %s", health->text);
}

static void watch_health_until_signal(li_engine *engine)
{
    li_error before = LI_ERROR_INIT;
    li_error now;

    while (!lii_os_signals_wait(HEALTH_EVERY_MS)) {
        lii_os_stderr_report_dropped();
        read_health(engine, &now);
        if (!is_same_health(&before, &now))
            log_health(engine, &now);
        before = now;
    }
}

static int has_second_signal(void *unused)
{
    (void)unused;
    return lii_os_signals_have_second();
}

static li_status catch_stop_signals(li_error *err)
{
    int failed = lii_os_signals_catch();

    if (failed == -ENOTSUP)
        return lii_os_lacks(err, "li_engine_serve", "call li_engine_shutdown when the program is to end");
    if (failed == -EBUSY)
        return lii_error(err, LI_E_STATE, LI_DETAIL_NONE, NULL,
                         "another thread is in li_engine_serve; for a second engine, call li_engine_start before that "
                         "call, and li_engine_shutdown after it");
    if (failed)
        return lii_error(err, LI_E_IO, LI_DETAIL_NONE, NULL, "cannot create the pipe or the thread for signals: %s",
                         strerror(-failed));
    return LI_OK;
}

/* The logger is set first, so that it gets the warnings of the start. */
static li_status start_service(li_engine *engine, uint32_t n_workers, li_error *err)
{
    const li_logger *given = engine->logger;
    li_status status = LI_OK;

    if (!given) {
        atomic_store(&engine->has_default_logger, 1);
        engine->logger = li_logger_stderr();
    }
    if (!atomic_load(&engine->is_threaded))
        status = li_engine_start(engine, n_workers, err);
    if (status != LI_OK)
        engine->logger = given;
    return status;
}

li_status li_engine_serve(li_engine *engine, uint32_t n_workers, uint64_t grace_ms, li_error *err)
{
    li_status status;

    if (!engine)
        return lii_is_null(err, "engine");
    status = lii_shutdown_check(engine, "li_engine_serve", err);
    if (status != LI_OK)
        return status;
    if (li_engine_is_stopping(engine)) /* it would wait for a signal, and start no job */
        return lii_error(err, LI_E_STATE, LI_DETAIL_NONE, NULL,
                         "the engine is draining, stopping or closed; li_engine_stop ends a drain");
    status = catch_stop_signals(err);
    if (status != LI_OK)
        return status;
    status = start_service(engine, n_workers, err);
    if (status == LI_OK) {
        watch_health_until_signal(engine);
        status = lii_shutdown(engine, grace_ms, has_second_signal, NULL, err);
        lii_unstored_report(engine); /* a further signal may end the process before li_engine_free */
        lii_os_stderr_report_dropped();
    }
    lii_os_signals_release();
    return status;
}
