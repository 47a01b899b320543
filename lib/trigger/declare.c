/* declare.c - the triggers that a program states at each start: li_trigger_put, and the short calls of lib/wiring.
 *
 * A put finds its stored trigger by ID, and li_function_on by content. Neither writes anything if that is unchanged.
 * Each row has its origin, and the registry remembers which IDs this run has declared. A short call's trigger that this
 * run has not declared is stale. It stays until a prune, or until it is in the way of a declaration, because the program may declare
 * it in its next line, and other processes may use it.
 * supersede.c turns it off in the other processes. */
#include "trigger/declare.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/invariant.h"
#include "base/log.h"
#include "trigger/firing.h"
#include "trigger/swap.h"

enum { VERSIONS_MOST = 16, TRIGGER_ID_SIZE = sizeof((li_trigger *)NULL)->id };

typedef struct trigger_alias {
    char of_call[TRIGGER_ID_SIZE];
    char stored[TRIGGER_ID_SIZE];
} trigger_alias;

/* One call. */
typedef struct trigger_declaration {
    lii_triggers *registry;
    const lii_trigger_kind *kind;
    li_trigger_spec spec;
    lii_origin origin; /* for the row */
    int is_declared;   /* it is a short call, or a put with LI_TRIGGER_DECLARED, even if that comes at run time */
    int is_late;       /* it is such a put in LII_STAGE_RUNNING */
    uint32_t checksum;
    lii_trigger_group *group; /* only for LII_ORIGIN_NUMBERED */
    char id[TRIGGER_ID_SIZE];
    li_trigger *trigger; /* the result */
} trigger_declaration;

/* ---- groups, and what this run has declared */

size_t lii_trigger_group_len(const li_trigger *t)
{
    const char *dash = strrchr(t->id, '-');
    size_t kind_len = strlen(t->kind->name);
    size_t len;

    if (!dash || dash[1] < '1' || dash[1 + strspn(dash + 1, "0123456789")])
        return 0;
    len = (size_t)(dash - t->id);
    if (len <= kind_len || t->id[len - kind_len - 1] != '-')
        return 0;
    return memcmp(dash - kind_len, t->kind->name, kind_len) == 0 ? len : 0;
}

/* Returns NULL if memory runs out. */
static lii_trigger_group *get_group_locked(lii_triggers *r, const char *prefix, size_t len)
{
    lii_trigger_group *group = lii_table_get(&r->locked.groups, prefix, len);

    if (group || lii_table_reserve(&r->locked.groups, 1) != LI_OK)
        return group;
    group = lii_zalloc(r->allocator, sizeof *group + len + 1);
    if (!group)
        return NULL;
    memcpy(group->prefix, prefix, len);
    lii_table_put(&r->locked.groups, group->prefix, len, group, NULL);
    return group;
}

/* The ID counts and not the object, because another process may remove a declared trigger and create it again. */
li_status lii_trigger_join_locked(lii_triggers *r, li_trigger *t)
{
    size_t len = lii_trigger_group_len(t);

    if (lii_table_get(&r->locked.declared_ids, t->id, strlen(t->id)))
        t->is_declared = 1;
    if (len == 0)
        return LI_OK;
    t->number = strtoull(t->id + len + 1, NULL, 10);
    t->group = get_group_locked(r, t->id, len);
    t->call.group = (uintptr_t)t->group;
    if (t->call.position == 0) /* it has no mark */
        t->call.position = t->number % LII_VERSION_STEP;
    return t->group ? LI_OK : LI_E_NOMEM;
}

static li_slice numbered_id(const lii_trigger_group *group, uint64_t number, char id[TRIGGER_ID_SIZE])
{
    snprintf(id, TRIGGER_ID_SIZE, "%s-%llu", group->prefix, (unsigned long long)number);
    return lii_piece(id, strlen(id));
}

void lii_trigger_count_locked(lii_triggers *r, const li_trigger *t)
{
    lii_trigger_group *group = t->group;
    char id[TRIGGER_ID_SIZE];

    if (!group)
        return;
    while (lii_trigger_find(r, numbered_id(group, group->unbroken + 1, id)))
        group->unbroken++;
}

/* FUNCTION-KIND-N names the trigger of the Nth call, even if an edit has stored that under another ID. */
li_trigger *lii_trigger_retain_named(lii_triggers *r, li_slice id)
{
    const trigger_alias *alias;
    li_trigger *t;

    if (!id.ptr)
        return NULL;
    pthread_mutex_lock(&r->locked.lock);
    t = lii_trigger_find(r, id);
    alias = lii_table_get(&r->locked.aliases, id.ptr, id.len);
    if (alias && (!t || lii_trigger_is_dormant(t)))
        t = lii_trigger_find(r, lii_slice(alias->stored, LI_Z));
    if (t)
        atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
    pthread_mutex_unlock(&r->locked.lock);
    return t;
}

void lii_trigger_undeclare(lii_triggers *r, li_slice id)
{
    pthread_mutex_lock(&r->locked.lock);
    lii_free(r->allocator, lii_table_remove(&r->locked.declared_ids, id.ptr, id.len));
    lii_free(r->allocator, lii_table_remove(&r->locked.aliases, id.ptr, id.len));
    pthread_mutex_unlock(&r->locked.lock);
}

static int is_stale_trigger(const li_trigger *t)
{
    return (t->origin == LII_ORIGIN_NAMED || lii_trigger_is_numbered(t)) && !t->is_declared;
}

/* ---- warnings */

int lii_trigger_accepts_locked(li_trigger *t)
{
    if (!t->is_enabled || !lii_trigger_is_dormant(t))
        return t->is_enabled;
    if (!t->has_ignored)
        lii_log(lii_engine_logger(t->engine), LI_LOG_WARN,
                "%s: the stored trigger %s does not fire in this process, which has not declared it; %s",
                lii_trigger_label(t), t->id,
                t->is_superseded ? "another version of the program has declared a different trigger in its place"
                                 : "li_engine_prune removes it");
    t->has_ignored = 1;
    return 0;
}

/* The default ID of engine.schedule is the function's name. In a row of release 0.7, that is the only sign of it. */
int lii_trigger_is_doubled_locked(const lii_triggers *r, const li_trigger *t)
{
    const char *function = t->journal_name;
    int has_default_id = t->is_restored && strcmp(t->id, function) == 0;
    const lii_trigger_group *group;
    char prefix[TRIGGER_ID_SIZE];

    if (t->is_declared || lii_trigger_is_dormant(t))
        return 0;
    if (lii_trigger_is_numbered(t))
        return lii_table_get(&r->locked.declared_ids, function, strlen(function)) != NULL;
    if (t->origin != LII_ORIGIN_NAMED && !has_default_id)
        return 0;
    snprintf(prefix, sizeof prefix, "%.*s-%s", (int)strcspn(function, ":"), function, t->kind->name);
    group = lii_table_get(&r->locked.groups, prefix, strlen(prefix));
    return group && group->is_declared;
}

static void log_removed_triggers(const lii_swap *swap, const char *why)
{
    for (const li_trigger *t = swap->removed; t; t = t->next_leaving) {
        LII_ASSERT(t->is_leaving == LII_REPLACED || !t->is_declared);
        if (t->is_leaving == LII_REMOVED || lii_trigger_is_numbered(t))
            lii_log(lii_engine_logger(t->engine), LI_LOG_WARN, "%s: %s the trigger %s of %s, %s", lii_trigger_label(t),
                    t->is_leaving == LII_REMOVED ? "removed" : "replaced", t->id, t->source_arn, why);
    }
}

/* ---- finding the stored trigger */

/* Equal calls give one trigger each, oldest first. */
static li_trigger *find_by_content(const trigger_declaration *d)
{
    li_trigger *t = lii_table_get(&d->registry->locked.by_content, (const char *)&d->checksum, sizeof d->checksum);
    li_trigger *oldest = NULL;

    for (; t; t = t->alike.next) {
        if (t->group != d->group || !lii_trigger_is_numbered(t) || t->is_declared)
            continue;
        if (!oldest || t->sequence < oldest->sequence)
            oldest = t;
    }
    return oldest;
}

/* An empty key is invalid, so it must not pass for none. */
static int has_declared_key(const li_trigger *t, const li_trigger_spec *spec)
{
    if (!t->unique_key.ptr || !spec->unique_key.ptr)
        return t->unique_key.ptr == spec->unique_key.ptr;
    return lii_slice_equal(t->unique_key, spec->unique_key);
}

/* Updates that were made since an earlier run's declaration stay, as with functions. */
static li_trigger *find_unchanged(const trigger_declaration *d)
{
    li_trigger *t;

    if (d->group)
        return find_by_content(d);
    t = lii_trigger_find(d->registry, d->spec.id);
    if (!t || t->declared != d->checksum || !has_declared_key(t, &d->spec))
        return NULL;
    return t->is_restored || lii_trigger_is_as(t, d->kind, &d->spec) ? t : NULL;
}

/* ---- conflicts */

static int triggers_overlap(const li_trigger *t, const li_trigger *other)
{
    const lii_kind_code *code = t->kind->code;

    return code && code->check && code->check(t, other, NULL) != LI_OK;
}

static int triggers_compete(const li_trigger *t, const li_trigger *other)
{
    if (t->kind != other->kind)
        return 0;
    return triggers_overlap(t, other) || (t->kind->same && lii_are_rivals(t, other));
}

int lii_triggers_conflict(const li_trigger *t, const li_trigger *other)
{
    return triggers_compete(t, other) && (t->kind->same_max == 1 || triggers_overlap(t, other));
}

/* A plain put displaces only dormant triggers, because the program may still declare any other. */
static int may_displace(const li_trigger *t, const li_trigger *other)
{
    return t->is_declared ? is_stale_trigger(other) : lii_trigger_is_dormant(other);
}

/* Adds the stale triggers that are in the way of t to the swap's removals, and no more than necessary. */
static void displace_stale_locked(lii_swap *swap, const li_trigger *t)
{
    li_trigger *first = lii_table_get(&swap->registry->locked.by_source, t->source_arn, strlen(t->source_arn));
    uint32_t n_rivals = 0;

    if (!t->kind->same && !(t->kind->code && t->kind->code->check))
        return;
    for (li_trigger *other = first; other; other = other->same.next) {
        if (other->is_leaving || !triggers_compete(t, other))
            continue;
        if (may_displace(t, other) && triggers_overlap(t, other))
            lii_swap_remove(swap, other);
        else
            n_rivals++;
    }
    for (li_trigger *other = first; other && t->kind->same && n_rivals >= t->kind->same_max; other = other->same.next) {
        if (other->is_leaving || !may_displace(t, other) || !triggers_compete(t, other))
            continue;
        lii_swap_remove(swap, other);
        n_rivals--;
    }
}

/* ---- a new or changed trigger */

/* Chooses a free ID. A program that computes its options and never prunes would fill the store, so at a limit the call
 * takes the ID of its first stale version. */
static void choose_trigger_id(trigger_declaration *d)
{
    lii_triggers *r = d->registry;
    uint64_t number = d->group->n_calls + 1;
    uint64_t first_stale = 0;
    int64_t limit = 0;
    int n_stale = 0;
    const li_trigger *t;

    for (; (t = lii_trigger_find(r, numbered_id(d->group, number, d->id))) != NULL; number += LII_VERSION_STEP) {
        if (!lii_trigger_is_numbered(t) || t->is_declared)
            continue;
        if (n_stale++ == 0)
            first_stale = number;
    }
    li_config_get(r->engine, "limits.triggers", &limit);
    if (n_stale >= VERSIONS_MOST || (n_stale > 0 && (int64_t)r->locked.count >= limit))
        number = first_stale;
    d->spec.id = numbered_id(d->group, number, d->id);
}

static li_status make_declared(trigger_declaration *d, li_error *err)
{
    li_status status = lii_trigger_make_as(d->registry->engine, d->kind, &d->spec, &d->trigger, err);

    if (status != LI_OK)
        return status;
    d->trigger->declared = d->checksum;
    d->trigger->origin = d->origin;
    d->trigger->is_declared = d->is_declared;
    status = lii_trigger_check_target(d->trigger, err);
    if (status == LI_OK)
        status = lii_trigger_check_permission(d->trigger, err);
    if (status != LI_OK)
        lii_trigger_release(d->trigger);
    return status;
}

/* A trigger that displaces one of its own group is an edit of that one, and continues its ID and its schedule. The
 * ID changes if another process may go on with the old trigger (rollout.c). */
static li_status continue_displaced(trigger_declaration *d, const lii_swap *swap, li_trigger **old, li_error *err)
{
    for (li_trigger *t = swap->removed; t; t = t->next_leaving) {
        int may_go_on = li_settings_is_shared(t->engine) && !lii_firing_of(t);

        if (t->group != d->group || may_go_on)
            continue;
        *old = t;
        d->spec.id = lii_slice(t->id, LI_Z);
        lii_trigger_release(d->trigger);
        return make_declared(d, err);
    }
    return LI_OK;
}

static li_status plan_declaration(trigger_declaration *d, lii_swap *swap, li_error *err)
{
    lii_triggers *r = d->registry;
    li_trigger *old = lii_trigger_find(r, d->spec.id);
    li_status status = make_declared(d, err);
    int64_t limit = INT64_MAX;

    if (status != LI_OK)
        return status;
    LII_ASSERT(!d->group || !old || is_stale_trigger(old)); /* a short call replaces only a stale trigger */
    if (old)
        lii_swap_remove(swap, old);
    pthread_mutex_lock(&r->locked.lock);
    displace_stale_locked(swap, d->trigger);
    pthread_mutex_unlock(&r->locked.lock);
    if (d->group && !old)
        status = continue_displaced(d, swap, &old, err);
    if (status != LI_OK)
        return status;
    if (swap->n_removed == 0)
        li_config_get(r->engine, "limits.triggers", &limit);
    pthread_mutex_lock(&r->locked.lock);
    status = lii_trigger_check_others_locked(r, d->trigger, old, limit, err);
    d->trigger->sequence = r->locked.sequence + 1;
    if (old)
        lii_trigger_copy_life(d->trigger, old);
    if (status == LI_OK && d->group && lii_supersede_locked(swap, d->trigger, d->group) != LI_OK)
        status = lii_no_memory(err, "a trigger");
    pthread_mutex_unlock(&r->locked.lock);
    lii_swap_add(swap, d->trigger, old, !d->spec.is_disabled);
    return status;
}

static li_status apply_swap(lii_swap *swap, const char *why_removed, li_error *err)
{
    li_status status = lii_swap_prepare(swap) == LI_OK ? lii_swap_store(swap, err) : lii_no_memory(err, "a trigger");

    if (status != LI_OK)
        return status;
    lii_swap_commit(swap);
    log_removed_triggers(swap, why_removed);
    return lii_rollout_restore(swap, err);
}

/* Two calls of engine.schedule have the same default ID. A chosen ID, keep() or a removal shows that a change is meant. */
static int repeats_default_id(const trigger_declaration *d)
{
    const li_trigger *old = d->is_declared && !d->group ? lii_trigger_find(d->registry, d->spec.id) : NULL;

    return old && old->is_declared && lii_firing_of(old) && strcmp(old->id, old->journal_name) == 0;
}

static void warn_of_repeated_id(const li_trigger *t)
{
    lii_harness *harness = lii_engine_harness(t->engine);
    char text[TRIGGER_ID_SIZE + 200];

    snprintf(text, sizeof text,
             "%s: a second schedule has replaced the first, because both have the function's name as their ID; "
             "give each its own ID, or remove the first if you mean to change it",
             t->id);
    if (harness)
        harness->warn(harness, text);
    else
        lii_log(lii_engine_logger(t->engine), LI_LOG_WARN, "%s", text);
}

static li_status store_declaration(trigger_declaration *d, li_error *err)
{
    int is_repeated = repeats_default_id(d);
    li_status status;
    lii_swap swap;

    if (d->group)
        choose_trigger_id(d);
    if (lii_swap_init(&swap, d->registry, 1) == LI_OK)
        status = plan_declaration(d, &swap, err);
    else
        status = lii_no_memory(err, "a trigger");
    if (status == LI_OK)
        status = apply_swap(&swap, "which conflicts with one that the program now declares", err);
    if (status == LI_OK && is_repeated)
        warn_of_repeated_id(d->trigger);
    lii_swap_fini(&swap);
    return status;
}

/* ---- an unchanged trigger */

static li_status store_marks(const trigger_declaration *d, li_error *err)
{
    lii_swap swap;
    li_status status = lii_swap_init(&swap, d->registry, 0);

    pthread_mutex_lock(&d->registry->locked.lock);
    if (status == LI_OK)
        status = lii_supersede_locked(&swap, d->trigger, d->group);
    pthread_mutex_unlock(&d->registry->locked.lock);
    status = status == LI_OK ? apply_swap(&swap, "", err) : lii_no_memory(err, "a trigger");
    lii_swap_fini(&swap);
    return status;
}

static li_status adopt_trigger(const trigger_declaration *d, li_error *err)
{
    lii_triggers *r = d->registry;
    li_status status = LI_OK;

    pthread_mutex_lock(&r->locked.lock);
    if (d->trigger->is_parked)
        status = lii_firing_reserve_locked(r, d->trigger);
    pthread_mutex_unlock(&r->locked.lock);
    if (status != LI_OK)
        return lii_no_memory(err, "a trigger");
    if (d->trigger->origin != d->origin)
        status = lii_trigger_store_origin(d->trigger, d->origin, err);
    return status == LI_OK && d->group ? store_marks(d, err) : status;
}

/* ---- the calls */

static li_status reserve_declaration_locked(trigger_declaration *d)
{
    const char *function = d->spec.function.ptr;

    if (d->origin == LII_ORIGIN_NUMBERED) {
        snprintf(d->id, sizeof d->id, "%.*s-%s", (int)strcspn(function, ":"), function, d->kind->name);
        d->group = get_group_locked(d->registry, d->id, strlen(d->id));
        if (!d->group || lii_table_reserve(&d->registry->locked.aliases, 1) != LI_OK)
            return LI_E_NOMEM;
    }
    return lii_table_reserve(&d->registry->locked.declared_ids, 1);
}

/* Takes key, which is memory for an ID. */
static void note_declaration_locked(const trigger_declaration *d, char *key)
{
    lii_triggers *r = d->registry;
    li_trigger *t = d->trigger;

    t->is_restored = 0;
    t->origin = d->origin;
    t->is_declared = d->is_declared;
    t->is_late = d->is_late;
    memcpy(key, t->id, sizeof t->id);
    lii_free(r->allocator, lii_table_remove(&r->locked.declared_ids, key, strlen(key)));
    if (t->is_declared)
        lii_table_put(&r->locked.declared_ids, key, strlen(key), key, NULL);
    else
        lii_free(r->allocator, key);
    lii_firing_unpark_locked(r, t);
}

/* Takes alias. */
static void note_call_locked(const trigger_declaration *d, trigger_alias *alias)
{
    lii_triggers *r = d->registry;
    li_slice id = numbered_id(d->group, ++d->group->n_calls, alias->of_call);

    d->group->is_declared = 1;
    memcpy(alias->stored, d->trigger->id, sizeof alias->stored);
    if (lii_slice_is(id, alias->stored))
        lii_free(r->allocator, alias);
    else
        lii_table_put(&r->locked.aliases, id.ptr, id.len, alias, NULL);
}

/* The caller holds `changing`, and gets a reference to d->trigger. */
static li_status run_declaration(trigger_declaration *d, li_error *err)
{
    lii_triggers *r = d->registry;
    trigger_alias *alias = NULL;
    li_status status;
    char *key;

    pthread_mutex_lock(&r->locked.lock);
    status = reserve_declaration_locked(d);
    pthread_mutex_unlock(&r->locked.lock);
    key = status == LI_OK ? lii_alloc(r->allocator, sizeof d->id) : NULL;
    if (key && d->group)
        alias = lii_alloc(r->allocator, sizeof *alias);
    if (!key || (d->group && !alias)) {
        lii_free(r->allocator, key);
        return lii_no_memory(err, "a trigger");
    }
    d->checksum = lii_trigger_declared(d->kind, &d->spec);
    d->trigger = find_unchanged(d);
    status = d->trigger ? adopt_trigger(d, err) : store_declaration(d, err);
    if (status != LI_OK) {
        lii_free(r->allocator, alias);
        lii_free(r->allocator, key);
        return status;
    }
    pthread_mutex_lock(&r->locked.lock);
    note_declaration_locked(d, key);
    if (alias)
        note_call_locked(d, alias);
    pthread_mutex_unlock(&r->locked.lock);
    atomic_fetch_add_explicit(&d->trigger->refs, 1, memory_order_relaxed);
    return LI_OK;
}

static li_status declare_trigger(li_engine *engine, const li_trigger_spec *spec, lii_origin origin,
                                 li_trigger **trigger, li_error *err)
{
    trigger_declaration d = { .origin = origin };
    lii_buf unused; /* it is for LI_TRIGGER_BY_FORM */
    li_status status = lii_trigger_spec_read_new(engine, spec, LI_TRIGGER_DECLARED, &d.spec, &d.kind, &unused, err);

    if (status != LI_OK)
        return status;
    lii_buf_fini(&unused);
    if (!d.spec.id.ptr && origin != LII_ORIGIN_NUMBERED)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_TRIGGER_OPTIONS, "id",
                         "a trigger must have an ID to be created or replaced with put");
    d.is_declared = origin == LII_ORIGIN_NUMBERED || (d.spec.flags & LI_TRIGGER_DECLARED);
    if (d.spec.flags & LI_TRIGGER_DECLARED) {
        lii_stage stage = lii_engine_stage(engine);

        d.origin = stage == LII_STAGE_DECLARING ? LII_ORIGIN_NAMED : LII_ORIGIN_OTHER;
        d.is_late = stage == LII_STAGE_RUNNING;
    }
    status = lii_triggers_open(engine, &d.registry, err);
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&d.registry->changing);
    status = run_declaration(&d, err);
    pthread_mutex_unlock(&d.registry->changing);
    if (status != LI_OK)
        return status;
    if (trigger)
        *trigger = d.trigger;
    lii_trigger_lint(d.trigger);
    lii_trigger_release(d.trigger);
    return LI_OK;
}

li_status li_trigger_put(li_engine *engine, const li_trigger_spec *spec, li_trigger **trigger, li_error *err)
{
    lii_settings_catch_up(engine, 1);
    return declare_trigger(engine, spec, LII_ORIGIN_OTHER, trigger, err);
}

/* The lock keeps processes that start together from giving one ID to different triggers. */
li_status lii_trigger_declare(li_engine *engine, const li_trigger_spec *spec, li_error *err)
{
    li_status status = lii_settings_hold(engine, err);

    if (status != LI_OK)
        return status;
    status = declare_trigger(engine, spec, LII_ORIGIN_NUMBERED, NULL, err);
    li_settings_unlock(engine);
    return status;
}

/* A guess about the origin is enough only for a dormant trigger, which does not fire anyway. A declared
 * trigger is revived if an older version of the program has superseded it since, because that version's is removed. */
static void choose_pruned(lii_swap *swap)
{
    const lii_triggers *r = swap->registry;

    for (size_t i = 0; i < r->locked.count; i++) {
        li_trigger *t = r->locked.list[i];

        if (t->is_declared && t->is_superseded)
            lii_marks_add(&swap->marks, t, t->call.position, 0);
        if (!is_stale_trigger(t))
            continue;
        if (t->origin != LII_ORIGIN_GUESSED || lii_trigger_is_dormant(t))
            lii_swap_remove(swap, t);
        else
            lii_log(lii_engine_logger(r->engine), LI_LOG_WARN,
                    "%s: the undeclared trigger %s stays, because its origin is unknown; li_trigger_remove removes it",
                    lii_trigger_label(t), t->id);
    }
}

/* Stores the origin of the puts with LI_TRIGGER_DECLARED that came after the engine's start. */
static li_status declare_late_puts(lii_triggers *r, li_error *err)
{
    for (size_t i = 0; i < r->locked.count; i++) {
        li_trigger *t = r->locked.list[i];
        li_status status;

        if (!t->is_late)
            continue;
        status = lii_trigger_store_origin(t, LII_ORIGIN_NAMED, err);
        if (status != LI_OK)
            return status;
        pthread_mutex_lock(&r->locked.lock);
        t->origin = LII_ORIGIN_NAMED;
        t->is_late = 0;
        pthread_mutex_unlock(&r->locked.lock);
    }
    return LI_OK;
}

li_status lii_triggers_prune(li_engine *engine, li_error *err)
{
    lii_triggers *r;
    li_status status = lii_triggers_open(engine, &r, err);
    lii_swap swap;

    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&r->changing);
    if (lii_swap_init(&swap, r, 0) == LI_OK) {
        choose_pruned(&swap);
        status = apply_swap(&swap, "which the program no longer declares", err);
    } else {
        status = lii_no_memory(err, "triggers");
    }
    lii_swap_fini(&swap);
    if (status == LI_OK)
        status = declare_late_puts(r, err);
    pthread_mutex_unlock(&r->changing);
    return status;
}
