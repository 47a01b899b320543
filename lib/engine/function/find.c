/* find.c - functions found by any form of their name, described, listed. */
#include <stdio.h>
#include <stdlib.h>

#include "base/relayed.h"
#include "engine/function/function.h"
#include "engine/function/index.h"

li_function *lii_function_next_locked(li_engine *engine, size_t *i)
{
    const lii_table_slot *slot = lii_table_next(&engine->locked.known.functions, i);

    ++*i;
    return slot ? slot->value : NULL;
}

li_function *lii_function_lookup_locked(li_engine *engine, const char *name, size_t len)
{
    return lii_table_get(&engine->locked.known.functions, name, len);
}

int lii_function_exists_locked(const li_function *function)
{
    return function->latest.locked.code != NULL;
}

int lii_version_parse(li_slice text, uint64_t *number)
{
    int is_published = lii_slice_is(text, "$LATEST.PUBLISHED");

    *number = is_published ? LII_LATEST_PUBLISHED : lii_version_number(text);
    return is_published || lii_qualifier_is_version(text);
}

void lii_version_format(uint64_t number, char out[24])
{
    if (number == 0 || number == LII_LATEST_PUBLISHED)
        snprintf(out, 24, "%s", number == 0 ? "$LATEST" : "$LATEST.PUBLISHED");
    else
        snprintf(out, 24, "%llu", (unsigned long long)number);
}

lii_alias *lii_alias_find_locked(const li_function *function, li_slice name)
{
    lii_alias *alias = function->locked.aliases;

    while (alias && !lii_slice_is(name, alias->name))
        alias = alias->next;
    return alias;
}

lii_version *lii_version_locked(li_function *function, const char *qualifier, int draw)
{
    lii_version *version = NULL;
    const lii_alias *alias;
    uint64_t number;

    if (qualifier[0] == '\0' || strcmp(qualifier, "$LATEST") == 0)
        return lii_function_exists_locked(function) ? &function->latest : NULL;
    if (lii_version_parse(lii_slice(qualifier, LI_Z), &number))
        return lii_version_number_locked(function, number);
    alias = lii_alias_find_locked(function, lii_slice(qualifier, LI_Z));
    if (!alias)
        return NULL;
    if (alias->additional > 0 && draw) {
        double drawn = (double)(lii_engine_random(function->engine) >> 11) * 0x1p-53;

        if (drawn < alias->weight)
            version = lii_version_number_locked(function, alias->additional);
    }
    if (alias->version == 0)
        return &function->latest;
    return version ? version : lii_version_number_locked(function, alias->version);
}

lii_version *lii_version_invoked_locked(li_function *function, const char *qualifier, int draw)
{
    if (qualifier[0] == '\0' && atomic_load_explicit(&function->latest.is_shared, memory_order_relaxed))
        return lii_version_number_locked(function, LII_LATEST_PUBLISHED);
    return lii_version_locked(function, qualifier, draw);
}

const lii_code *lii_code_invoked_locked(li_function *function, const char *qualifier)
{
    const lii_version *version = lii_version_invoked_locked(function, qualifier, 0);

    return version ? version->locked.code : NULL;
}

lii_code *lii_code_locked(li_function *function, const char *qualifier)
{
    lii_version *version = lii_version_locked(function, qualifier, 0);

    return version ? version->locked.code : NULL;
}

void lii_function_arn(const li_function *function, const char *qualifier, char *out, size_t out_size)
{
    const li_engine *e = function->engine;
    const char *const parts[] = { "arn:", e->partition, ":lambda:", e->region, ":", e->account, ":function:", function->name, qualifier[0] ? ":" : "", qualifier };
    size_t i, len, left = out_size - 1;

    for (i = 0; i < sizeof parts / sizeof parts[0]; i++, out += len, left -= len) {       /* each event has one: snprintf takes four times as long */
        len = strlen(parts[i]);
        len = len < left ? len : left;
        memcpy(out, parts[i], len);
    }
    *out = '\0';
}

li_status lii_not_found(li_engine *engine, const char *name, size_t name_len, const char *qualifier, li_error *err)
{
    char arn[288];

    snprintf(arn, sizeof arn, "arn:%s:lambda:%s:%s:function:%.*s%s%s", engine->partition, engine->region, engine->account,
             (int)(name_len > 140 ? 140 : name_len), name, qualifier[0] ? ":" : "", qualifier);
    return lii_error(err, LI_E_NOT_FOUND, LI_DETAIL_FUNCTION_NOT_FOUND, arn, "function not found: %s%s", arn,
                     lii_is_relayed() ? "; a child process cannot send to or invoke the functions of its parent" : "");
}

li_status lii_not_there(const li_function *function, const char *qualifier, li_error *err)
{
    return lii_not_found(function->engine, function->name, function->name_len, qualifier, err);
}

/* Shape, region, account: what a name can be refused for before the function is looked for. */
static li_status parse_own(li_engine *engine, const char *name, size_t name_len, li_slice qualifier, lii_name *out,
                           li_error *err)
{
    li_status status = lii_name_parse(name, name_len, qualifier, out, err);

    if (status != LI_OK)
        return status;
    if (out->region.len > 0 && !lii_slice_is(out->region, engine->region))
        return lii_fail(err, LI_E_NOT_FOUND, LI_DETAIL_OTHER_REGION, out->region.ptr, out->region.len,
                        "functions in region %.*s cannot be invoked from region %s", LII_TEXT(out->region), engine->region);
    if (out->account.len > 0 && !lii_slice_is(out->account, engine->account))
        return lii_fail(err, LI_E_DENIED, LI_DETAIL_OTHER_ACCOUNT, out->account.ptr, out->account.len,
                        "account %.*s does not match the engine's account %s", LII_TEXT(out->account), engine->account);
    return LI_OK;
}

li_status lii_function_find(li_engine *engine, const char *name, size_t name_len, li_slice qualifier,
                            lii_target_ref *target, li_error *err)
{
    li_function *function;
    lii_name parsed;
    li_status status;
    int exists;

    if (lii_is_shut(engine))
        return lii_shut(engine, err);
    name_len = lii_len(name, name_len);
    function = qualifier.ptr || !name ? NULL : lii_index_find(&engine->index, name, name_len);
    if (function && atomic_load_explicit(&function->exists, memory_order_acquire)) {   /* as most names are: no lock */
        target->function = function;
        target->qualifier[0] = '\0';
        return LI_OK;
    }
    status = parse_own(engine, name, name_len, qualifier, &parsed, err);
    if (status != LI_OK)
        return status;
    memset(target->qualifier, 0, sizeof target->qualifier);
    if (parsed.qualifier.len > 0)
        memcpy(target->qualifier, parsed.qualifier.ptr, parsed.qualifier.len);
    pthread_mutex_lock(&engine->lock);
    function = lii_function_lookup_locked(engine, parsed.function.ptr, parsed.function.len);
    exists = function && lii_code_locked(function, target->qualifier) != NULL;
    pthread_mutex_unlock(&engine->lock);
    target->function = function;
    if (!exists)
        return lii_not_found(engine, parsed.function.ptr, parsed.function.len, target->qualifier, err);
    return LI_OK;
}

/* An engine that only sends hears of changes only with each heartbeat, so a call that uses the settings reads them itself. */
static int may_be_stale(li_engine *engine)
{
    enum { FRESH_MS = 100 };

    if (atomic_load(&engine->is_threaded) || atomic_load(&engine->signs_of_running) == LII_RUNS_EVENTS)
        return 0;
    return lii_now_ns(engine) > atomic_load(&engine->refreshed_ns) + FRESH_MS * LI_MS_NS;
}

void lii_settings_refresh_if_stale(li_engine *engine)
{
    if (engine->catch_up && may_be_stale(engine))
        lii_settings_catch_up(engine, 1);
}

void lii_function_catch_up_to_send(li_engine *engine, const char *name, size_t name_len, li_slice qualifier)
{
    lii_target_ref target;

    if (engine->catch_up)
        lii_settings_catch_up(engine, lii_function_find(engine, name, name_len, qualifier, &target, NULL) == LI_E_NOT_FOUND);
}

void lii_function_catch_up(li_engine *engine, const char *name, size_t name_len, li_slice qualifier)
{
    if (!engine || !engine->catch_up)
        return;
    if (may_be_stale(engine))
        lii_settings_catch_up(engine, 1);
    else
        lii_function_catch_up_to_send(engine, name, name_len, qualifier);
}

li_status lii_function_find_current(li_engine *engine, const char *name, size_t name_len, li_slice qualifier,
                                    lii_target_ref *target, li_error *err)
{
    lii_function_catch_up(engine, name, name_len, qualifier);
    return lii_function_find(engine, name, name_len, qualifier, target, err);
}

void lii_describe_locked(const lii_version *version, const lii_code *code, li_function_info *info)
{
    const li_function *function = version->function;

    memset(info, 0, sizeof *info);
    info->size = sizeof *info;
    memcpy(info->name, function->name, sizeof info->name);
    lii_function_arn(function, "", info->arn, sizeof info->arn);
    memcpy(info->version, code->version, sizeof info->version - 1);
    memcpy(info->full_version, code->version, sizeof info->full_version);
    memcpy(info->description, code->description, sizeof info->description);
    memcpy(info->binding, code->binding_text, sizeof info->binding);
    memcpy(info->dead_letter_target, code->dead_letter, sizeof info->dead_letter_target);
    memcpy(info->revision_id, version->number ? version->locked.revision : function->locked.revision,
           sizeof info->revision_id);
    info->modified_ms = version->number ? version->locked.modified_ms : function->locked.modified_ms;
    info->reserved_concurrency = function->locked.reserved;
    info->timeout_ms = code->timeout_ms;
    info->memory_mb = code->memory_mb;
    info->run_on = code->run_on;
    info->flags = code->flags;
    info->log_format = code->log_format;
    info->application_log_level = code->application_level;
    info->system_log_level = code->system_level;
    info->state = code->active_ns != 0 && lii_now_ns(function->engine) < code->active_ns ? LI_FUNCTION_PENDING : LI_FUNCTION_ACTIVE;
    info->is_paused = lii_function_is_paused_locked(function);
    info->recursive_loop = atomic_load(&function->allows_loop) ? LI_RECURSION_ALLOW : LI_RECURSION_TERMINATE;
    info->is_bound = code->binding != LII_BIND_C || code->handler.handler != NULL;
}

li_status li_function_describe(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                               size_t qualifier_len, li_function_info *info, li_error *err)
{
    lii_function_catch_up(engine, name, name_len, lii_slice(qualifier, qualifier_len));
    return lii_function_describe(engine, name, name_len, qualifier, qualifier_len, info, err);
}

li_status lii_function_describe(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                               size_t qualifier_len, li_function_info *info, li_error *err)
{
    const lii_version *version;
    li_function_info found;
    lii_target_ref target;
    li_status status;

    status = lii_function_find(engine, name, name_len, lii_slice(qualifier, qualifier_len), &target, err);
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&engine->lock);
    version = lii_version_locked(target.function, target.qualifier, 0);
    if (version)
        lii_describe_locked(version, version->locked.code, &found);
    else
        status = lii_not_there(target.function, target.qualifier, err);
    pthread_mutex_unlock(&engine->lock);
    return status == LI_OK ? lii_options_write(info, &found, sizeof found) : status;
}

uint32_t li_function_get_flags(li_engine *engine, const char *name, size_t name_len)
{
    li_slice none = { NULL, 0 };
    lii_target_ref target;
    const lii_code *code;
    uint32_t flags;

    if (lii_function_find(engine, name, name_len, none, &target, NULL) != LI_OK)
        return 0;
    flags = atomic_load_explicit(&target.function->fast_flags, memory_order_relaxed);
    if (flags & LII_FAST_LANE && !target.qualifier[0])
        return flags & ~(uint32_t)LII_FAST_LANE;
    pthread_mutex_lock(&engine->lock);
    code = lii_code_locked(target.function, target.qualifier);
    flags = code ? code->flags : 0;
    pthread_mutex_unlock(&engine->lock);
    return flags;
}

li_status lii_function_timeout(li_engine *engine, const char *name, uint64_t *timeout_ms, int *is_poll)
{
    li_slice none = { NULL, 0 };
    lii_target_ref target;
    const lii_code *code;
    li_status status = lii_function_find(engine, name, LI_Z, none, &target, NULL);

    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&engine->lock);
    code = lii_code_locked(target.function, target.qualifier);
    if (code && (code->binding != LII_BIND_C || code->handler.handler) && !lii_is_polled_elsewhere_locked(target.function, code))
        *timeout_ms = code->timeout_ns / LI_MS_NS;
    else
        status = LI_E_NOT_FOUND;
    if (is_poll)
        *is_poll = code && code->binding == LII_BIND_POLL;
    pthread_mutex_unlock(&engine->lock);
    return status;
}

static int by_name(const void *a, const void *b)
{
    const li_function *const *x = a, *const *y = b;

    return strcmp((*x)->name, (*y)->name);
}

size_t li_function_each(li_engine *engine, const char *after, size_t after_len, size_t max,
                        void (*each)(void *user, const li_function_info *info), void *user)
{
    li_function **list, *function;
    char from[72] = "";
    size_t i = 0, n = 0, given = 0, cap;

    if (lii_is_forked(engine))
        return 0;
    after_len = lii_len(after, after_len);
    if (after_len > 0 && after_len < sizeof from)
        memcpy(from, after, after_len);
    pthread_mutex_lock(&engine->lock);
    cap = engine->locked.known.functions.count;
    list = cap ? lii_calloc(&engine->allocator, cap, sizeof(li_function *)) : NULL;
    while (list && n < cap && (function = lii_function_next_locked(engine, &i)) != NULL)
        if (function->latest.locked.code && strcmp(function->name, from) > 0)
            list[n++] = function;
    pthread_mutex_unlock(&engine->lock);
    if (n > 0)
        qsort(list, n, sizeof(li_function *), by_name);
    for (i = 0; i < n && given < max; i++) {
        li_function_info info;
        int exists;

        pthread_mutex_lock(&engine->lock);
        exists = lii_function_exists_locked(list[i]);
        if (exists)
            lii_describe_locked(&list[i]->latest, list[i]->latest.locked.code, &info);
        pthread_mutex_unlock(&engine->lock);
        if (exists) {
            each(user, &info);
            given++;
        }
    }
    lii_free(&engine->allocator, list);
    return given;
}

li_status li_function_get(li_engine *engine, const char *name, size_t name_len, li_function **out)
{
    li_function *function;

    if (lii_is_forked(engine))
        return LI_E_FORKED;
    lii_function_catch_up(engine, name, name_len, lii_piece(NULL, 0));
    pthread_mutex_lock(&engine->lock);
    function = lii_function_lookup_locked(engine, name, lii_len(name, name_len));
    if (function && !function->latest.locked.code)
        function = NULL;
    pthread_mutex_unlock(&engine->lock);
    if (!function)
        return LI_E_NOT_FOUND;
    *out = function;
    return LI_OK;
}

void lii_code_retain(lii_code *code)
{
    atomic_fetch_add_explicit(&code->refs, 1, memory_order_relaxed);
}

void lii_code_copy(lii_code *to, const lii_code *from)
{
    size_t rest = offsetof(lii_code, flags);

    memcpy((char *)to + rest, (const char *)from + rest, sizeof *to - rest);
    atomic_init(&to->refs, 1);
    lii_attributes_retain(to->attributes);
    lii_closure_retain(to->handler.closure);
}

void lii_code_release(li_engine *engine, lii_code *code)
{
    /* release pairs with the acquire of the last one: all uses happen before the free */
    if (code && atomic_fetch_sub_explicit(&code->refs, 1, memory_order_acq_rel) == 1) {
        lii_attributes_release(engine, code->attributes);
        lii_closure_release(engine, code->handler.closure);
        lii_free(&engine->allocator, code);
    }
}

lii_closure *lii_closure_retain(lii_closure *closure)
{
    if (closure)
        atomic_fetch_add_explicit(&closure->refs, 1, memory_order_relaxed);
    return closure;
}

void lii_closure_release(li_engine *engine, lii_closure *closure)
{
    if (!closure || atomic_fetch_sub_explicit(&closure->refs, 1, memory_order_acq_rel) != 1)
        return;
    closure->next = atomic_load(&engine->unused);
    while (!atomic_compare_exchange_weak(&engine->unused, &closure->next, closure))
        continue;
}

void lii_closures_end(li_engine *engine)
{
    lii_closure *closure = atomic_exchange(&engine->unused, NULL), *next;

    for (; closure; closure = next) {
        next = closure->next;
        closure->release(closure->user);
        lii_free(&engine->allocator, closure);
    }
}

lii_attributes *lii_attributes_retain(lii_attributes *attributes)
{
    if (attributes)
        atomic_fetch_add_explicit(&attributes->refs, 1, memory_order_relaxed);
    return attributes;
}

void lii_attributes_release(li_engine *engine, lii_attributes *attributes)
{
    if (attributes && atomic_fetch_sub_explicit(&attributes->refs, 1, memory_order_acq_rel) == 1)
        lii_free(&engine->allocator, attributes);
}

lii_version *lii_version_number_locked(li_function *function, uint64_t number)
{
    lii_version *version = &function->latest;

    if (number == 0)
        return NULL;
    while (version && (version->number != number || !version->locked.code))
        version = version->next;
    return version;
}

const char *lii_qualifier_or_latest(const char *qualifier)
{
    return qualifier[0] ? qualifier : "$LATEST";
}

lii_event_config *lii_event_config_find_locked(const li_function *function, const char *qualifier)
{
    lii_event_config *config = function->locked.configs;

    while (config && strcmp(config->qualifier, lii_qualifier_or_latest(qualifier)) != 0)
        config = config->next;
    return config;
}

int lii_function_is_paused_locked(const li_function *function)
{
    const lii_pacer *pacer = atomic_load(&function->pacer);

    return pacer ? atomic_load(&pacer->is_paused) : function->locked.is_paused;
}
