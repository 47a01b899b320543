/* declare.c - the calls that a program repeats at each start: li_trigger_put, and the `on` calls of lib/wiring.
 *
 * A put finds its stored or ended trigger by ID, and an `on` call by content. Neither writes anything if that is stored
 * and unchanged. A call ends only the triggers that conflict with its own, because the program's next line may declare
 * any other. reconcile.c ends the rest. */
#include "trigger/change/declare.h"

#include "base/format/names.h"
#include "base/log.h"
#include "trigger/change/swap.h"
#include "trigger/schedule/schedule.h"

/* The versions of a program's Nth call get the IDs with the numbers N, N + VERSION_STEP, and so on. */
enum { VERSION_STEP = 1000000, TRIGGER_ID_SIZE = sizeof((li_trigger *)NULL)->id };

/* An entry of the registry's `calls`. */
typedef struct call_entry {
    char key[TRIGGER_ID_SIZE];
    uint64_t n_calls;             /* if the key is FUNCTION-KIND */
    char stored[TRIGGER_ID_SIZE]; /* if it is FUNCTION-KIND-N: the ID of that call's trigger */
} call_entry;

typedef struct trigger_call {
    lii_triggers *registry;
    const lii_trigger_kind *kind;
    li_trigger_spec spec;
    char function[LII_FUNCTION_MAX + 1]; /* without its tenant */
    lii_origin origin;                   /* of a new trigger: OTHER, PENDING or NUMBERED */
    uint32_t checksum;
    call_entry *group; /* this and the next are NULL for a put */
    call_entry *entry;
    char id[TRIGGER_ID_SIZE];
    li_trigger *trigger; /* the result */
} trigger_call;

/* ---- the numbers of `on` calls */

static void name_group(const char *function, const lii_trigger_kind *kind, char key[TRIGGER_ID_SIZE])
{
    snprintf(key, TRIGGER_ID_SIZE, "%.*s-%s", (int)strcspn(function, ":"), function, kind->name);
}

static li_slice numbered_id(const call_entry *group, uint64_t number, char id[TRIGGER_ID_SIZE])
{
    snprintf(id, TRIGGER_ID_SIZE, "%.82s-%llu", group->key, (unsigned long long)number);
    return lii_slice(id, LI_Z);
}

/* Returns NULL if memory runs out. */
static call_entry *get_entry_locked(lii_triggers *r, const char *key)
{
    call_entry *entry = lii_table_get(&r->locked.calls, key, strlen(key));

    if (entry || lii_table_reserve(&r->locked.calls, 1) != LI_OK)
        return entry;
    entry = lii_zalloc(r->allocator, sizeof *entry);
    if (entry)
        lii_table_put(&r->locked.calls, memcpy(entry->key, key, strlen(key)), strlen(key), entry, NULL);
    return entry;
}

/* Of the rows of release 0.7, only those that are numbered from 1 without a gap are of `on` calls. */
static li_status number_call_locked(trigger_call *c)
{
    li_trigger *t;

    name_group(c->function, c->kind, c->id);
    c->group = get_entry_locked(c->registry, c->id);
    if (!c->group)
        return LI_E_NOMEM;
    for (uint64_t n = 1; c->group->n_calls == 0 && (t = lii_trigger_find(c->registry, numbered_id(c->group, n, c->id)));
         n++)
        if (t->origin == LII_ORIGIN_GUESSED)
            t->origin = LII_ORIGIN_INFERRED;
    c->entry = get_entry_locked(c->registry, numbered_id(c->group, c->group->n_calls + 1, c->id).ptr);
    return c->entry ? LI_OK : LI_E_NOMEM;
}

static int is_others_call(const li_trigger *t)
{
    return t->origin >= LII_ORIGIN_NUMBERED && !lii_trigger_is_own(t);
}

/* FUNCTION-KIND-N names the trigger of the Nth call, even if an edit has stored that under another ID. */
li_trigger *lii_trigger_retain_named(lii_triggers *r, li_slice id)
{
    const call_entry *entry;
    li_trigger *t;

    if (!id.ptr)
        return NULL;
    pthread_mutex_lock(&r->locked.lock);
    t = lii_trigger_find(r, id);
    entry = lii_table_get(&r->locked.calls, id.ptr, id.len);
    if (entry && entry->stored[0] && (!t || is_others_call(t)))
        t = lii_trigger_find(r, lii_slice(entry->stored, LI_Z));
    if (t)
        atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
    pthread_mutex_unlock(&r->locked.lock);
    return t;
}

/* ---- finding the stored trigger */

/* An empty key is invalid, so it must not pass for none. */
static int has_declared_key(const li_trigger *t, const li_trigger_spec *spec)
{
    if (!t->unique_key.ptr || !spec->unique_key.ptr)
        return t->unique_key.ptr == spec->unique_key.ptr;
    return lii_slice_equal(t->unique_key, spec->unique_key);
}

/* A trigger with a chosen ID may be a customer's. */
static int is_earlier_add(const li_trigger *t)
{
    li_id generated;

    return t->origin == LII_ORIGIN_OTHER && t->is_restored && li_id_parse(t->id, LI_Z, &generated) == LI_OK;
}

/* Equal calls give one trigger each, oldest first. */
static li_trigger *find_by_content(lii_triggers *r, const lii_trigger_kind *kind, const li_trigger_spec *spec,
                                   int (*is_free)(const li_trigger *t))
{
    uint32_t checksum = lii_trigger_declared(kind, spec);
    li_trigger *t = lii_table_get(&r->locked.by_content, (const char *)&checksum, sizeof checksum);
    li_trigger *oldest = NULL;

    for (; t; t = t->alike.next) {
        int is_older = !oldest || t->sequence < oldest->sequence;

        if (is_older && t->kind == kind && has_declared_key(t, spec) && is_free(t))
            oldest = t;
    }
    return oldest;
}

li_trigger *lii_trigger_find_added(lii_triggers *r, const lii_trigger_kind *kind, const li_trigger_spec *spec)
{
    return find_by_content(r, kind, spec, is_earlier_add);
}

/* Updates that were made since an earlier run's declaration stay, as with functions. */
static li_trigger *find_unchanged(const trigger_call *c)
{
    li_trigger *t;

    if (c->group)
        return find_by_content(c->registry, c->kind, &c->spec, is_others_call);
    t = lii_trigger_find(c->registry, c->spec.id);
    if (!t || t->declared != c->checksum || !has_declared_key(t, &c->spec))
        return NULL;
    return t->is_restored || lii_trigger_is_as(t, c->kind, &c->spec) ? t : NULL;
}

/* ---- finding the ended trigger, or else a free ID */

/* Sets c->trigger if the ended trigger with this ID is that of the call. *is_taken: there is one, or a listed one. */
static li_status try_ended(trigger_call *c, li_slice id, int *is_taken, li_error *err)
{
    li_status status = LI_OK;
    li_trigger *t = NULL;

    *is_taken = lii_trigger_find(c->registry, id) != NULL;
    if (!*is_taken && c->origin != LII_ORIGIN_OTHER && lii_store_is_given(c->registry->engine))
        status = lii_trigger_read_ended(c->registry->engine, id, &t, err);
    if (!t)
        return status;
    *is_taken = 1;
    t->origin = c->group ? LII_ORIGIN_NUMBERED : LII_ORIGIN_DECLARED;
    if (t->declared == c->checksum && has_declared_key(t, &c->spec))
        c->trigger = t;
    else
        lii_trigger_release(t);
    return LI_OK;
}

/* An `on` call may have had another position. A new version leaves the IDs of ended ones alone, because those may return. */
static li_status find_ended(trigger_call *c, li_error *err)
{
    li_status status = LI_OK;
    int is_taken = 1;

    if (!c->group)
        return try_ended(c, c->spec.id, &is_taken, err);
    c->id[0] = '\0';
    if (lii_store_is_given(c->registry->engine))
        status = lii_trigger_find_ended(c->registry->engine, c->checksum, c->id, err);
    if (status == LI_OK && c->id[0])
        status = try_ended(c, lii_slice(c->id, LI_Z), &is_taken, err);
    for (uint64_t n = c->group->n_calls + 1; status == LI_OK && !c->trigger; n += VERSION_STEP) {
        c->spec.id = numbered_id(c->group, n, c->id);
        status = try_ended(c, c->spec.id, &is_taken, err);
        if (!is_taken)
            break;
    }
    return status;
}

/* ---- a new, changed or returning trigger */

static li_status make_declared(trigger_call *c, li_error *err)
{
    li_trigger *t;
    li_status status = lii_trigger_make_as(c->registry->engine, c->kind, &c->spec, &t, err);

    if (status != LI_OK)
        return status;
    t->declared = c->checksum;
    t->origin = c->origin;
    t->is_enabled = !c->spec.is_disabled;
    t->sequence = c->registry->locked.sequence + 1;
    status = lii_trigger_check_target(t, err);
    if (status == LI_OK)
        status = lii_trigger_check_permission(t, err);
    if (status == LI_OK)
        c->trigger = t;
    else
        lii_trigger_release(t);
    return status;
}

/* A kept put ends only an `on` call that this program has replaced with others of its function and kind. */
static int gives_way_to_call(const void *call, const li_trigger *other)
{
    const trigger_call *c = call;
    char group[TRIGGER_ID_SIZE];

    if (c->origin != LII_ORIGIN_OTHER)
        return other->origin > LII_ORIGIN_PENDING && !lii_trigger_is_own(other);
    name_group(other->function.ptr, other->kind, group);
    return is_others_call(other) && lii_table_get(&c->registry->locked.calls, group, strlen(group));
}

/* At the limit, an edited call ends a previous version at once. */
static void make_room(const trigger_call *c, lii_swap *swap)
{
    for (size_t i = 0; i < c->registry->locked.count && swap->n_removed == 0; i++) {
        li_trigger *t = c->registry->locked.list[i];

        if (t->kind == c->kind && strcmp(t->function.ptr, c->function) == 0 && is_others_call(t))
            lii_swap_end(swap, t);
    }
}

/* Takes c->trigger. An edit of a declaration is one too, so that a start that fails leaves nothing behind. */
static li_status plan_swap(trigger_call *c, lii_swap *swap, li_error *err)
{
    lii_triggers *r = c->registry;
    li_trigger *t = c->trigger;
    li_trigger *old = lii_trigger_find(r, lii_slice(t->id, LI_Z));
    int64_t limit = 0;
    li_status status;

    li_config_get(r->engine, "limits.triggers", &limit);
    if (old && c->origin == LII_ORIGIN_PENDING && old->origin == LII_ORIGIN_DECLARED && !lii_trigger_is_own(old))
        t->origin = LII_ORIGIN_DECLARED;
    if (old)
        lii_swap_remove(swap, old);
    pthread_mutex_lock(&r->locked.lock);
    lii_swap_displace_locked(swap, t, gives_way_to_call, c);
    if (c->group && (int64_t)r->locked.count >= limit)
        make_room(c, swap);
    status = lii_trigger_check_others_locked(r, t, old, swap->n_removed > 0 ? INT64_MAX : limit, err);
    if (old)
        lii_trigger_copy_life(t, old);
    pthread_mutex_unlock(&r->locked.lock);
    lii_swap_add(swap, t, old, t->is_enabled);
    return status;
}

/* Two calls of engine.schedule have the same default ID. A chosen ID, keep() or a removal shows that a change is meant. */
static li_status check_default_id(const trigger_call *c, li_error *err)
{
    const li_trigger *old = c->origin == LII_ORIGIN_PENDING ? lii_trigger_find(c->registry, c->spec.id) : NULL;
    int has_default_id = old && lii_firing_of(old) && strcmp(old->id, old->journal_name) == 0;

    if (!has_default_id || old->is_restored || !lii_trigger_is_own(old))
        return LI_OK;
    return lii_error(
        err, LI_E_CONFLICT, LI_DETAIL_NONE, old->id,
        "%s already has a schedule with the function's name as its ID; give the second schedule its own ID, "
        "or remove the first if you mean to change it",
        old->id);
}

/* IDs are common to all services of a store. A declaration may move to another function, as when that is renamed. */
static li_status check_other_function(const trigger_call *c, li_error *err)
{
    const li_trigger *old = c->origin == LII_ORIGIN_PENDING ? lii_trigger_find(c->registry, c->spec.id) : NULL;

    if (!old || lii_function_stage(old->engine, old->function.ptr) != LII_FUNCTION_UNREGISTERED)
        return LI_OK;
    if (old->origin == LII_ORIGIN_OTHER && li_settings_is_shared(old->engine))
        return lii_error(err, LI_E_CONFLICT, LI_DETAIL_NONE, old->id,
                         "the ID %s belongs to a kept trigger of %s; choose another ID, or remove that trigger first",
                         old->id, lii_trigger_label(old));
    lii_log(lii_engine_logger(old->engine), LI_LOG_WARN,
            "%s: the trigger %s replaces that of %s, which has the same ID; if both are meant to run, change one ID",
            c->function, old->id, lii_trigger_label(old));
    return LI_OK;
}

static li_status store_call(trigger_call *c, li_error *err)
{
    lii_swap swap;
    li_status status = lii_swap_init(&swap, c->registry, 1);

    status = status == LI_OK ? check_default_id(c, err) : lii_no_memory(err, "a trigger");
    if (status == LI_OK)
        status = check_other_function(c, err);
    if (status == LI_OK)
        status = find_ended(c, err);
    if (status == LI_OK && !c->trigger)
        status = make_declared(c, err);
    if (status == LI_OK)
        status = plan_swap(c, &swap, err);
    if (status == LI_OK)
        status = lii_swap_apply(&swap, "which conflicts with one that the program now declares", err);
    lii_swap_fini(&swap);
    return status;
}

/* ---- the calls */

/* A put that repeats a declaration leaves it one. Any other put is kept, at least until its function closes. */
static li_status adopt_trigger(const trigger_call *c, li_error *err)
{
    li_trigger *t = c->trigger;
    int is_repeat = c->origin == LII_ORIGIN_PENDING && t->origin == LII_ORIGIN_DECLARED;
    lii_origin origin = is_repeat ? LII_ORIGIN_DECLARED : c->origin;
    li_status status = origin == t->origin ? LI_OK : lii_trigger_store_as(t, t->is_enabled, origin, err);

    pthread_mutex_lock(&c->registry->locked.lock);
    if (status == LI_OK)
        t->origin = origin;
    pthread_mutex_unlock(&c->registry->locked.lock);
    return status;
}

/* outdated is the highest sequence number from before the call. */
static li_status note_declaration(const trigger_call *c, uint64_t outdated, li_error *err)
{
    const li_trigger *t = c->trigger;
    lii_wiring wiring = lii_trigger_wiring(t);
    lii_declaration d = {
        LII_WIRING_TRIGGER,     wiring.name, wiring.slot, lii_trigger_content(t), t->origin == LII_ORIGIN_PENDING,
        lii_slice(t->id, LI_Z), { NULL, 0 }
    };
    li_status status;
    lii_buf row;

    if (c->origin == LII_ORIGIN_OTHER) {
        lii_program_withdraw(t->engine, wiring.name);
        return LI_OK;
    }
    lii_buf_init(&row, c->registry->allocator);
    lii_trigger_write_row(t, t->is_enabled, c->group ? LII_ORIGIN_NUMBERED : LII_ORIGIN_DECLARED, &row);
    d.value = lii_piece(row.data, row.len);
    if (row.status == LI_OK)
        status = lii_program_declare(t->engine, &d, lii_store_is_given(t->engine) ? outdated : 0, err);
    else
        status = lii_no_memory(err, "a trigger");
    lii_buf_fini(&row);
    return status;
}

/* The caller holds `changing`, and gets a reference to c->trigger. */
static li_status run_call(trigger_call *c, li_error *err)
{
    lii_triggers *r = c->registry;
    uint64_t outdated = r->locked.sequence;
    li_status status = LI_OK;

    pthread_mutex_lock(&r->locked.lock);
    if (c->origin == LII_ORIGIN_NUMBERED)
        status = number_call_locked(c);
    pthread_mutex_unlock(&r->locked.lock);
    if (status != LI_OK)
        return lii_no_memory(err, "a trigger");
    c->checksum = lii_trigger_declared(c->kind, &c->spec);
    c->trigger = find_unchanged(c);
    status = c->trigger ? adopt_trigger(c, err) : store_call(c, err);
    if (status == LI_OK)
        status = note_declaration(c, outdated, err);
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&r->locked.lock);
    c->trigger->is_restored = 0;
    if (c->group) {
        c->group->n_calls++;
        memcpy(c->entry->stored, c->trigger->id, sizeof c->entry->stored);
    }
    lii_firing_unpark_locked(r, c->trigger); /* out of memory, the reconciliation does it */
    pthread_mutex_unlock(&r->locked.lock);
    atomic_fetch_add_explicit(&c->trigger->refs, 1, memory_order_relaxed);
    return LI_OK;
}

static li_status make_call(li_engine *engine, const li_trigger_spec *spec, trigger_call *c, li_error *err)
{
    lii_buf unused; /* it is for LI_TRIGGER_BY_FORM */
    li_status status = lii_trigger_spec_read_new(engine, spec, LI_TRIGGER_DECLARED, &c->spec, &c->kind, &unused, err);
    li_slice function = c->spec.function;

    lii_name_cut_tenant(&function);
    if (function.len > 0 && function.len < sizeof c->function)
        memcpy(c->function, function.ptr, function.len);
    if (status != LI_OK)
        return status;
    lii_buf_fini(&unused);
    if (!c->spec.id.ptr && c->origin != LII_ORIGIN_NUMBERED)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_TRIGGER_OPTIONS, "id",
                         "a trigger must have an ID to be created or replaced with put");
    if ((c->spec.flags & LI_TRIGGER_DECLARED) && lii_function_is_open(engine, c->function))
        c->origin = LII_ORIGIN_PENDING;
    status = lii_triggers_open(engine, &c->registry, err);
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&c->registry->changing);
    status = run_call(c, err);
    pthread_mutex_unlock(&c->registry->changing);
    if (status != LI_OK)
        return status;
    lii_trigger_lint(c->trigger);
    lii_trigger_release(c->trigger);
    return LI_OK;
}

li_status li_trigger_put(li_engine *engine, const li_trigger_spec *spec, li_trigger **trigger, li_error *err)
{
    trigger_call c = { .origin = LII_ORIGIN_OTHER };
    li_status status;

    lii_settings_catch_up(engine, 1);
    status = make_call(engine, spec, &c, err);
    if (status == LI_OK && trigger)
        *trigger = c.trigger;
    return c.spec.flags & LI_TRIGGER_DECLARED ? lii_function_note_wiring(engine, c.function, status) : status;
}

/* The lock keeps processes that start together from giving one ID to different triggers. */
li_status lii_trigger_declare(li_engine *engine, const li_trigger_spec *spec, li_error *err)
{
    trigger_call c = { .origin = LII_ORIGIN_NUMBERED };
    li_status status = lii_settings_hold(engine, err);

    if (status != LI_OK)
        return status;
    status = make_call(engine, spec, &c, err);
    li_settings_unlock(engine);
    return status;
}
