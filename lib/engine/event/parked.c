/* parked.c - events whose handler this process does not have, for example after a restart. Their lane is parked: they
 * stay queued, and use no attempt. lane.c asks here before it takes events, and attempt.c before it runs one. */
#include <stdio.h>

#include "base/cold.h"
#include "base/log.h"
#include "engine/base/calls.h"
#include "engine/base/journal.h"
#include "engine/event/event.h"

static int awaits_handler(const lii_code *code)
{
    return code && code->is_parked && !code->handler.handler;
}

/* Returns the lane's alias if its additional version gets a share of the events, or else NULL. */
static const lii_alias *weighted_alias_locked(const lii_lane *lane)
{
    const lii_alias *alias = lii_alias_find_locked(lane->function, lii_slice(lane->qualifier, LI_Z));

    return alias && alias->additional > 0 && alias->weight > 0 ? alias : NULL;
}

static const lii_code *additional_code_locked(const lii_lane *lane, const lii_alias *alias)
{
    const lii_version *version = lii_version_number_locked(lane->function, alias->additional);

    return version ? version->locked.code : NULL;
}

/* Returns the code whose missing handler holds up the lane's events, or NULL. The argument is the code that the lane's
 * qualifier names. Events without a qualifier may run $LATEST.PUBLISHED instead. */
static const lii_code *awaited_code_locked(const lii_lane *lane, const lii_code *code)
{
    const lii_alias *alias = lane->qualifier[0] ? weighted_alias_locked(lane) : NULL;

    if (alias && alias->weight >= 1)
        code = additional_code_locked(lane, alias);
    else if (lane->qualifier[0] == '\0' && !awaits_handler(code))
        code = lii_code_invoked_locked(lane->function, "");
    return awaits_handler(code) ? code : NULL;
}

/* A durable execution outlives its alias, so it does not wait. */
int lii_lane_is_undeployed_locked(const lii_lane *lane, const lii_code *code)
{
    const lii_code *latest = lane->function->latest.locked.code;

    return !code && lane->tombstone.is_undeployed && !(latest && (latest->flags & LI_FUNCTION_DURABLE));
}

/* Without a store, events that were in the queue at its opening also wait until their function, version or alias is
 * created again. */
int lii_lane_is_parked_locked(const lii_lane *lane, const lii_code *code)
{
    if (lii_lane_is_undeployed_locked(lane, code))
        return 1;
    if (!code)
        return lane->is_recovered && !lane->function->was_removed && !lane->function->is_stored;
    return awaited_code_locked(lane, code) || lii_is_polled_elsewhere_locked(lane->function, code);
}

/* Returns why the lane's events wait, or NULL. A function without any handler gets no warning on an unshared queue,
 * because the program may register it later, or may only send. */
static const char *warning_locked(const lii_lane *lane, const lii_code *code)
{
    const lii_code *latest = lane->function->latest.locked.code;
    int has_function = latest && !awaits_handler(latest);
    int is_shared = (lane->engine->queue_ops.caps & LI_QUEUE_SHARED) != 0;

    if (lii_lane_is_undeployed_locked(lane, code))
        return lane->is_recovered ? "no template has it any more; its events stay queued until one does" : NULL;
    if (lii_is_polled_elsewhere_locked(lane->function, code))
        return "this process has no handler for the function; its events stay queued until a process registers it for "
               "poll mode, or asks for them with li_next";
    if (!lii_lane_is_parked_locked(lane, code))
        return NULL;
    if (is_shared && has_function)
        return "this process has no handler for a version; its events stay queued for a process that has one";
    if (is_shared && lane->is_recovered)
        return "this process has no handler for the function; its events stay queued for a process that has one";
    if (has_function && !code)
        return "this version or alias has not been created since the restart; its events stay queued until it is";
    if (has_function)
        return "this process has no handler for a version; its events stay queued until the handler is registered, or "
               "their alias is moved";
    return NULL;
}

/* Writes an addition to the warning, or an empty string. It is separate because the journal takes only static texts. */
static void name_handler(const lii_code *code, char *text, size_t size)
{
    text[0] = '\0';
    if (code && strncmp(code->binding_text, "c:", 2) == 0)
        snprintf(text, size, " (version %s needs the handler \"%s\")", code->version, code->binding_text + 2);
}

/* A lane also has turns while it is empty, and those need no warning. */
LII_COLD void lii_lane_warn_if_parked(lii_lane *lane)
{
    li_engine *engine = lane->engine;
    const lii_code *code;
    const char *why;
    char handler[200];

    pthread_mutex_lock(&engine->lock);
    code = lii_code_locked(lane->function, lane->qualifier);
    why = atomic_load(&lane->has_warned_parked) ? NULL : warning_locked(lane, code);
    if (why)
        name_handler(awaited_code_locked(lane, code), handler, sizeof handler);
    pthread_mutex_unlock(&engine->lock);
    if (!why || lii_lane_confirm_due(lane) == UINT64_MAX || atomic_exchange(&lane->has_warned_parked, 1))
        return;
    lii_journal(engine, LI_STEP_ENGINE, NULL, lane->name, 0, why);
    lii_log(engine->logger, LI_LOG_WARN, "%s: %s%s", lane->name, why, handler);
}

/* Any attempt may draw the primary version, so it can run the other's share too. To wait instead would stall the whole
 * alias during a deployment in which no process has both handlers. */
LII_COLD const char *lii_lane_runnable_qualifier(lii_lane *lane, char version[24])
{
    li_engine *engine = lane->engine;
    const lii_alias *alias;
    const lii_code *additional;
    char handler[200];
    int has_warned;

    pthread_mutex_lock(&engine->lock);
    alias = weighted_alias_locked(lane);
    additional = alias && alias->weight < 1 ? additional_code_locked(lane, alias) : NULL;
    if (!awaits_handler(additional)) {
        pthread_mutex_unlock(&engine->lock);
        return lane->qualifier;
    }
    lii_version_format(alias->version, version);
    name_handler(additional, handler, sizeof handler);
    has_warned = lane->has_warned_rerouted;
    lane->has_warned_rerouted = 1;
    pthread_mutex_unlock(&engine->lock);
    if (!has_warned)
        lii_log(engine->logger, LI_LOG_WARN,
                "%s: this process has no handler for the alias's additional version, so version %s runs its events%s",
                lane->name, version, handler);
    return version;
}
