/* version.c - published versions: made, removed, listed. */
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/journal.h"
#include "engine/settings/rows.h"

li_status li_version_spec_init(li_version_spec *spec, size_t size)
{
    return lii_sized_init(spec, size);
}

void lii_revision(li_engine *engine, char out[40])
{
    li_id id;

    lii_engine_new_id(engine, &id);
    li_id_format(&id, out);
}

/* Removed ones are linked as well: the newest numbered version that is there. */
static lii_version *newest_locked(li_function *function)
{
    lii_version *version = function->latest.next;

    while (version && (!version->locked.code || version->number == LII_LATEST_PUBLISHED))
        version = version->next;
    return version;
}

/* Fast slots sit on cache lines of their own; the block's start is kept just below. */
lii_version *lii_version_new(li_engine *engine)
{
    char *raw = lii_zalloc(&engine->allocator, sizeof(lii_version) + 64 + sizeof(void *));
    lii_version *version;

    if (!raw)
        return NULL;
    version = (lii_version *)(void *)(raw + 64 + sizeof(void *) - ((uintptr_t)raw + sizeof(void *)) % 64);
    ((void **)(void *)version)[-1] = raw;
    return version;
}

static void version_free(li_engine *engine, lii_version *version)
{
    if (version)
        lii_free(&engine->allocator, ((void **)(void *)version)[-1]);
}

static lii_code *code_copy(li_engine *engine, const lii_code *from)
{
    lii_code *code = lii_alloc(&engine->allocator, sizeof *code);

    if (code)
        lii_code_copy(code, from);
    return code;
}

void lii_version_link_locked(li_function *function, lii_version *version, lii_env **retired)
{
    lii_version **link = &function->latest.next;

    version->engine = function->engine;
    version->function = function;
    while (*link && (*link)->number > version->number)
        link = &(*link)->next;
    version->next = *link;
    *link = version;
    function->engine->locked.known.n_versions++;
    if (version->number == LII_LATEST_PUBLISHED) {
        atomic_store(&function->latest.is_shared, 1);
        lii_version_changed_locked(&function->latest, retired);      /* empties its slots, which closes the fast paths */
    }
}

static li_status check_locked(li_function *function, const li_version_spec *s, li_error *err)
{
    if (!lii_function_exists_locked(function))
        return lii_not_there(function, "", err);
    if (s->revision_id.ptr && !lii_slice_is(lii_measured(s->revision_id), function->locked.revision))
        return lii_error(err, LI_E_PRECONDITION, LI_DETAIL_REVISION, function->locked.revision,
                         "the latest revision ID of $LATEST is %s, not %.*s",
                         function->locked.revision, LII_TEXT(lii_measured(s->revision_id)));
    return LI_OK;
}

/* The state of one li_version_publish. What is left in fresh, code and retired is released without the lock. */
typedef struct publication {
    li_function *function;
    li_version_spec spec;
    lii_version *version;        /* the result; before that, the version that it would repeat or replace, or NULL */
    lii_version *fresh;
    lii_code *code;
    lii_env *retired;
} publication;

/* $LATEST.PUBLISHED keeps its object, so that a development loop can publish it any number of times. */
static void replace_published_locked(publication *p)
{
    lii_version *version = p->version;
    lii_code *old = version->locked.code;

    version->locked.code = p->code;
    version->locked.generation = p->function->locked.generation;
    version->locked.modified_ms = p->fresh->locked.modified_ms;
    memcpy(version->locked.revision, p->fresh->locked.revision, sizeof version->locked.revision);
    lii_version_changed_locked(version, &p->retired);
    p->code = old;
}

static li_status publish_locked(publication *p, li_error *err)
{
    li_function *function = p->function;
    li_engine *engine = function->engine;
    int is_numbered = !p->spec.is_latest_published, replaces = !is_numbered && p->version;
    uint64_t number = is_numbered ? function->locked.n_published + 1 : LII_LATEST_PUBLISHED;
    char latest_revision[40];
    li_status status = LI_OK;

    if (!replaces && (int64_t)engine->locked.known.n_versions >= LII_CONFIG(engine, versions))
        return lii_error(err, LI_E_FULL, LI_DETAIL_VERSIONS_FULL, function->name, "too many published versions: limits.versions is %lld",
                         (long long)LII_CONFIG(engine, versions));
    if (!p->fresh || !(p->code = code_copy(engine, function->latest.locked.code)))
        return lii_no_memory(err, "a version");
    if (p->spec.description.ptr)
        status = lii_read_text(p->code->description, sizeof p->code->description - 7, p->spec.description, LI_DETAIL_TEXT, "description", err);
    if (status != LI_OK)
        return status;
    lii_version_format(number, p->code->version);
    p->fresh->locked.modified_ms = li_engine_now_ms(engine);
    lii_revision(engine, p->fresh->locked.revision);
    if (is_numbered)
        lii_revision(engine, latest_revision);
    status = lii_settings_version_locked(function, p->code, number, p->fresh, is_numbered ? latest_revision : NULL, err);
    if (status != LI_OK)
        return status;
    if (replaces) {
        replace_published_locked(p);
        return LI_OK;
    }
    if (is_numbered) {
        function->locked.n_published = number;
        memcpy(function->locked.revision, latest_revision, sizeof latest_revision);
    }
    p->version = p->fresh;
    p->version->number = number;
    p->version->locked.code = p->code;
    p->version->locked.generation = function->locked.generation;
    lii_version_link_locked(function, p->version, &p->retired);
    p->fresh = NULL;
    p->code = NULL;
    return LI_OK;
}

li_status li_version_publish(li_engine *engine, const char *name, size_t name_len, const li_version_spec *spec,
                             li_function_info *info, li_error *err)
{
    publication p = { .spec = LI_VERSION_SPEC_INIT };
    li_function_info found;
    int is_new;
    li_status status = lii_options_read(&p.spec, sizeof p.spec, spec, "li_version_spec", err);

    if (status == LI_OK)
        status = lii_find_unqualified(engine, name, name_len, &p.function, err);
    if (status != LI_OK)
        return status;
    p.fresh = lii_version_new(engine);
    lii_settings_lock(engine);
    status = check_locked(p.function, &p.spec, err);
    p.version = p.spec.is_latest_published ? lii_version_number_locked(p.function, LII_LATEST_PUBLISHED) : newest_locked(p.function);
    is_new = !p.version || p.version->locked.generation != p.function->locked.generation;
    if (status == LI_OK && is_new)
        status = publish_locked(&p, err);
    if (status == LI_OK) {
        lii_wake_lanes_locked(p.function);
        lii_describe_locked(p.version, p.version->locked.code, &found);
    }
    lii_settings_unlock(engine);
    version_free(engine, p.fresh);
    lii_code_release(engine, p.code);
    lii_closures_end(engine);
    lii_envs_retire_list(p.retired, LI_RETIRE_UPDATED);
    if (status != LI_OK)
        return status;
    if (is_new)
        lii_journal(engine, LI_STEP_FUNCTION, NULL, p.function->name, 0, "published");
    return info ? lii_options_write(info, &found, sizeof found) : LI_OK;
}

static const lii_alias *alias_of_locked(const li_function *function, uint64_t number)
{
    const lii_alias *alias = function->locked.aliases;

    while (alias && alias->version != number && alias->additional != number)
        alias = alias->next;
    return alias;
}

lii_code *lii_version_end_locked(lii_version *version, lii_env **retired)
{
    lii_code *code = version->locked.code;

    lii_provisioned_end_locked(version, retired);
    version->engine->locked.known.n_versions -= code != NULL;
    version->locked.code = NULL;
    if (code && version->number == LII_LATEST_PUBLISHED)
        atomic_store(&version->function->latest.is_shared, 0);
    lii_version_changed_locked(version, retired);
    return code;
}

li_status li_version_remove(li_engine *engine, const char *name, size_t name_len, const char *version, size_t version_len,
                            li_error *err)
{
    li_slice text = lii_slice(version, version_len);
    li_function *function = NULL;
    lii_env *retired = NULL;
    lii_code *code = NULL;
    lii_version *found;
    const lii_alias *alias;
    char digits[24];
    uint64_t number;
    li_status status = lii_find_unqualified(engine, name, name_len, &function, err);

    if (status != LI_OK)
        return status;
    if (!lii_version_parse(text, &number))
        return lii_blame(err, LI_E_VALIDATION, LI_DETAIL_QUALIFIER, text, "a version must be a number, but is \"%.*s\"");
    lii_version_format(number, digits);
    lii_settings_lock(engine);
    found = lii_version_number_locked(function, number);
    alias = found ? alias_of_locked(function, found->number) : NULL;
    if (alias)
        status = lii_error(err, LI_E_CONFLICT, LI_DETAIL_VERSION_IN_USE, alias->name, "the alias %s still points to version %s",
                           alias->name, digits);
    else if (found)
        status = lii_settings_version_locked(function, NULL, found->number, NULL, NULL, err);
    if (status == LI_OK && found) {
        lii_event_config_entomb_locked(function, digits);
        code = lii_version_end_locked(found, &retired);
        lii_wake_lanes_locked(function); /* events without a qualifier may have waited for $LATEST.PUBLISHED */
    }
    lii_settings_unlock(engine);
    lii_code_release(engine, code);
    lii_closures_end(engine);
    lii_envs_retire_list(retired, LI_RETIRE_SPINDOWN);
    if (code)
        lii_registries_qualifier_removed(function, digits);
    return status;
}

void lii_versions_remove_locked(li_function *function, lii_env **retired)
{
    lii_version *version;

    for (version = function->latest.next; version; version = version->next)
        lii_code_release(function->engine, lii_version_end_locked(version, retired));
    function->locked.n_published = 0;
    lii_aliases_free_locked(function);
    lii_version_changed_locked(&function->latest, retired);
}

void lii_versions_free(li_function *function)
{
    lii_version *version = function->latest.next, *next;

    lii_pool_free(&function->latest);
    for (; version; version = next) {
        next = version->next;
        lii_pool_free(version);
        version_free(function->engine, version);
    }
    function->latest.next = NULL;
}

/* The version after this number, or NULL: the list has the newest first. */
static lii_version *following_locked(li_function *function, uint64_t after)
{
    lii_version *version, *best = NULL;

    for (version = function->latest.next; version && version->number > after; version = version->next)
        if (version->locked.code)
            best = version;
    return best;
}

li_status li_version_each(li_engine *engine, const char *name, size_t name_len, uint64_t after, size_t max,
                          void (*each)(void *user, const li_function_info *info), void *user, li_error *err)
{
    li_function *function = NULL;
    li_function_info info;
    lii_version *version;
    size_t given;
    int is_latest = after == 0;
    li_status status = lii_find_unqualified(engine, name, name_len, &function, err);

    if (after == LI_AFTER_LATEST)
        after = 0;
    for (given = 0; status == LI_OK && given < max; given++, is_latest = 0) {
        pthread_mutex_lock(&engine->lock);
        version = is_latest ? &function->latest : following_locked(function, after);
        if (version && version->locked.code)
            lii_describe_locked(version, version->locked.code, &info);
        else
            version = NULL;
        pthread_mutex_unlock(&engine->lock);
        if (!version)
            break;
        after = version->number;
        each(user, &info);
    }
    return status;
}
