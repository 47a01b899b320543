/* runnable.c - asks the executor of a function whether this process can run it. Engines that share a queue ask before
 * they take events or records, which another process may be able to run. So does every server. */
#include "base/log.h"
#include "base/os.h"
#include "base/private.h"
#include "engine/base/state.h"
#include "engine/extend.h"
#include "engine/function/function.h"

enum { YES_MS = 20 };

static lii_version *version_or_latest_locked(li_function *function, uint64_t number)
{
    if (number == 0)
        return &function->latest;
    return lii_version_number_locked(function, number);
}

/* A yes holds until the version changes. In a server it holds only for a moment of real time, because a build or a checkout
 * may delete the code at any time. */
static int is_known_runnable_locked(const li_engine *engine, const lii_version *version, const char *revision)
{
    if (!version->locked.is_runnable || strcmp(version->locked.checked, revision) != 0)
        return 0;
    return !engine->imitates_lambda || lii_os_now_ns() - version->locked.checked_ns < YES_MS * LI_MS_NS;
}

/* A no is logged once, and asked again each time. */
static int is_version_runnable_locked(li_function *function, uint64_t number)
{
    li_engine *engine = function->engine;
    lii_version *version = version_or_latest_locked(function, number);
    lii_code *code = version ? version->locked.code : NULL;
    li_function_info info = { .size = sizeof info };
    li_error why = LI_ERROR_INIT;
    li_slice attributes = LII_S("{}");
    int can_run;
    int is_news = 0;

    if (!code || code->binding != LII_BIND_EXECUTOR || !code->handler.executor.can_run)
        return 1;
    lii_describe_locked(version, code, &info);
    if (is_known_runnable_locked(engine, version, info.revision_id))
        return 1;
    lii_code_retain(code);
    pthread_mutex_unlock(&engine->lock);
    if (code->attributes)
        attributes = lii_piece(code->attributes->json, code->attributes->len);
    can_run = code->handler.executor.can_run(code->handler.user, &info, attributes.ptr, attributes.len, &why) != 0;
    pthread_mutex_lock(&engine->lock);
    version = version_or_latest_locked(function, number);
    if (version) {
        is_news = !can_run && (version->locked.is_runnable || strcmp(version->locked.checked, info.revision_id) != 0);
        memcpy(version->locked.checked, info.revision_id, sizeof version->locked.checked);
        version->locked.is_runnable = can_run;
        version->locked.checked_ns = lii_os_now_ns();
    }
    lii_code_release(engine, code);
    pthread_mutex_unlock(&engine->lock);
    lii_closures_end(engine);
    if (is_news && engine->awaits_code)
        lii_log(engine->logger, LI_LOG_DEBUG, "%s: its events wait: %s", function->name, why.text);
    else if (is_news && !(engine->queue_ops.caps & LI_QUEUE_SHARED))
        lii_log(engine->logger, LI_LOG_WARN, "%s: its events and records wait, because the function cannot run. %s",
                function->name, why.text);
    else if (is_news)
        lii_log(engine->logger, LI_LOG_WARN,
                "%s: this server cannot run the function, so its events stay queued for a server that can: %s",
                function->name, why.text);
    pthread_mutex_lock(&engine->lock);
    return can_run;
}

int lii_function_is_runnable(li_function *function, const char *qualifier)
{
    const lii_version *version;
    const lii_alias *alias;
    uint64_t additional;
    int is_runnable;

    pthread_mutex_lock(&function->engine->lock);
    alias = lii_alias_find_locked(function, lii_slice(qualifier, LI_Z));
    additional = alias ? alias->additional : 0;
    version = lii_version_locked(function, qualifier, 0);
    is_runnable = (!version || is_version_runnable_locked(function, version->number)) &&
                  (!additional || is_version_runnable_locked(function, additional));
    pthread_mutex_unlock(&function->engine->lock);
    return is_runnable;
}

void li_private_engine_await_code(li_engine *engine)
{
    engine->awaits_code = 1;
}

int lii_engine_asks_executors(const li_engine *engine)
{
    return (engine->queue_ops.caps & LI_QUEUE_SHARED) || engine->imitates_lambda;
}

int lii_function_is_for_others(li_engine *engine, const char *name)
{
    const li_slice none = { NULL, 0 };
    lii_target_ref target;

    return lii_engine_asks_executors(engine) && lii_function_find(engine, name, LI_Z, none, &target, NULL) == LI_OK &&
           !lii_function_is_runnable(target.function, target.qualifier);
}
