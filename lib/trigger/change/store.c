/* store.c - triggers in the store of settings: a row each, written before a change is seen, read when they are first asked
 * for. A row that cannot be read stays where it is. */
#include "base/base64.h"
#include "base/sends.h"
#include "trigger/change/swap.h"
#include "trigger/schedule/schedule.h"

static const char table[] = LII_TRIGGER_TABLE;

static const char *const origin_names[] = { [LII_ORIGIN_OTHER] = "other", [LII_ORIGIN_PENDING] = "pending", [LII_ORIGIN_NAMED] = "named",
                                            [LII_ORIGIN_DECLARED] = "declared", [LII_ORIGIN_NUMBERED] = "numbered",
                                            [LII_ORIGIN_INFERRED] = "numbered" };

enum { KIND_SIZE = 40, KEY_DIGITS_MAX = (LI_IDEMPOTENCY_KEY_MAX + 2) / 3 * 4 };

/* A damaged key counts as none, so that the schedule still runs. */
static li_slice read_unique_key(lii_json_value row, char bytes[KEY_DIGITS_MAX])
{
    lii_json_value digits = lii_json_get(row, "unique_key_base64", LI_Z);
    size_t len = 0;

    if (digits.type == LII_JSON_STRING && digits.len - 2 <= KEY_DIGITS_MAX)
        len = lii_base64_read(digits.ptr + 1, digits.len - 2, bytes);
    return len > 0 && len <= LI_IDEMPOTENCY_KEY_MAX ? lii_piece(bytes, len) : lii_piece(NULL, 0);
}

/* Release 0.9 would ignore the member "tenant", and send the jobs without one. So such a row has the kind KIND@, which that
 * release leaves unread. */
static void write_kind_and_target(lii_json_writer *w, const li_trigger *t)
{
    char kind[KIND_SIZE];

    snprintf(kind, sizeof kind, "%s%s", t->kind->name, t->tenant.ptr ? "@" : "");
    lii_json_member_string(w, "kind", kind, LI_Z);
    lii_json_member_string(w, "function", t->function.ptr, t->function.len);
    if (t->tenant.ptr)
        lii_json_member_string(w, "tenant", t->tenant.ptr, t->tenant.len);
}

/* Writes FUNCTION or FUNCTION@TENANT. Returns its length, which is above LII_FUNCTION_MAX if the row is damaged. */
static size_t read_target(lii_json_value row, char target[LII_FUNCTION_MAX])
{
    lii_json_value tenant = lii_json_get(row, "tenant", LI_Z);
    size_t len = lii_json_text(lii_json_get(row, "function", LI_Z), target, LII_FUNCTION_MAX);
    size_t tenant_len;

    if (tenant.type == LII_JSON_NONE)
        return len;
    if (len >= LII_FUNCTION_MAX)
        return SIZE_MAX;
    target[len++] = '@';
    tenant_len = lii_json_text(tenant, target + len, LII_FUNCTION_MAX - len);
    return tenant_len > LII_FUNCTION_MAX ? SIZE_MAX : len + tenant_len;
}

void lii_trigger_write_row(const li_trigger *t, int is_enabled, lii_origin origin, lii_buf *row)
{
    lii_json_writer w;

    lii_json_begin(&w, row);
    lii_json_open(&w, '{');
    write_kind_and_target(&w, t);
    lii_json_member_bool(&w, "enabled", is_enabled);
    lii_json_member_u64(&w, "sequence", t->sequence);
    lii_json_member_u64(&w, "created_ms", t->created_ms);
    lii_json_member_u64(&w, "declared", t->declared);
    if (lii_last_run_is_kept(t)) /* earlier times of its schedule were not missed */
        lii_json_member_u64(&w, "stored_ms", t->stored_ms);
    if (origin != LII_ORIGIN_GUESSED)
        lii_json_member_string(&w, "origin", origin_names[origin], LI_Z);
    if (t->origin >= LII_ORIGIN_NUMBERED && origin >= LII_ORIGIN_NUMBERED) /* for a process that lacks its kind */
        lii_json_member_u64(&w, "slot", lii_trigger_wiring(t).slot);
    if (t->unique_key.ptr) { /* it may have any bytes, and is stored beside the options because those belong to the kind */
        lii_json_key(&w, "unique_key_base64");
        lii_json_base64(&w, t->unique_key.ptr, t->unique_key.len);
    }
    lii_json_member_raw(&w, "options", t->options.ptr, t->options.len);
    lii_json_close(&w, '}');
}

li_status lii_trigger_store_as(const li_trigger *t, int is_enabled, lii_origin origin, li_error *err)
{
    li_status status = lii_sends_check(lii_engine_serial(t->engine), "a trigger or a schedule", err);
    lii_rows rows;

    if (status != LI_OK || !lii_store_is_given(t->engine))
        return status;
    lii_rows_init(&rows, t->engine);
    lii_trigger_write_row(t, is_enabled, origin, lii_rows_add(&rows, table, lii_slice(t->id, LI_Z)));
    status = lii_rows_write(&rows, err);
    lii_rows_fini(&rows);
    return status;
}

/* A schedule that is enabled now has missed nothing. */
li_status lii_trigger_store(li_trigger *t, int is_enabled, li_error *err)
{
    t->stored_ms = li_engine_now_ms(t->engine);
    return lii_trigger_store_as(t, is_enabled, t->origin, err);
}

/* An older ended row with its ID goes too, or that could return. */
static void remove_trigger_rows(lii_rows *rows, const li_trigger *t)
{
    li_slice id = lii_slice(t->id, LI_Z);

    lii_rows_remove(rows, table, id);
    lii_trigger_remove_ended(rows, id);
    if (lii_last_run_is_kept(t))
        lii_rows_remove(rows, LII_LAST_RUN_TABLE, id);
}

static void end_trigger_row(lii_rows *rows, const li_trigger *t)
{
    lii_buf row;

    lii_buf_init(&row, lii_engine_allocator(t->engine));
    lii_trigger_write_row(t, t->is_enabled, t->origin, &row);
    lii_trigger_end_row(rows, lii_slice(t->id, LI_Z), lii_piece(row.data, row.len));
    if (row.status != LI_OK)
        rows->text.status = row.status;
    lii_buf_fini(&row);
}

/* The row of a replaced trigger is overwritten. An added one that is read from the store was ended. */
li_status lii_swap_store(const lii_swap *swap, li_error *err)
{
    li_status status = LI_OK;
    lii_rows rows;

    if (swap->n_added > 0)
        status = lii_sends_check(lii_engine_serial(swap->registry->engine), "a trigger or a schedule", err);
    if (status != LI_OK || !lii_store_is_given(swap->registry->engine))
        return status;
    lii_rows_init(&rows, swap->registry->engine);
    for (const li_trigger *t = swap->removed; t; t = t->next_leaving) {
        if (t->is_leaving == LII_ENDED)
            end_trigger_row(&rows, t);
        else if (t->is_leaving == LII_REMOVED)
            remove_trigger_rows(&rows, t);
    }
    for (size_t i = 0; i < swap->n_added; i++) {
        const li_trigger *t = swap->added[i].trigger;

        lii_trigger_write_row(t, swap->added[i].is_enabled, t->origin, lii_rows_add(&rows, table, lii_slice(t->id, LI_Z)));
        if (t->is_restored)
            lii_trigger_remove_ended(&rows, lii_slice(t->id, LI_Z));
    }
    if (swap->more)
        lii_buf_add(lii_rows_add(&rows, swap->more->table.ptr, swap->more->key), swap->more->value.ptr, swap->more->value.len);
    status = lii_rows_write(&rows, err);
    lii_rows_fini(&rows);
    return status;
}

li_status lii_trigger_unstore(const li_trigger *t, li_error *err)
{
    li_status status;
    lii_rows rows;

    if (!lii_store_is_given(t->engine))
        return LI_OK;
    lii_rows_init(&rows, t->engine);
    remove_trigger_rows(&rows, t);
    status = lii_rows_write(&rows, err);
    lii_rows_fini(&rows);
    return status;
}

lii_origin lii_trigger_row_origin(lii_json_value row)
{
    for (lii_origin origin = LII_ORIGIN_PENDING; origin <= LII_ORIGIN_NUMBERED; origin++)
        if (origin_names[origin] && lii_json_text_is(lii_json_get(row, "origin", LI_Z), origin_names[origin], LI_Z))
            return origin;
    return LII_ORIGIN_OTHER;
}

uint64_t lii_trigger_row_name(const char *id, lii_json_value row)
{
    return lii_trigger_name_of(id, lii_trigger_row_origin(row), (uint32_t)lii_row_u64(row, "declared"));
}

/* Releases before 0.8 store no origin. */
static lii_origin read_origin(const li_trigger *t, lii_json_value row)
{
    char prefix[LII_FUNCTION_MAX + 64];
    size_t len;

    if (lii_json_get(row, "origin", LI_Z).type == LII_JSON_STRING)
        return lii_trigger_row_origin(row);
    len = (size_t)snprintf(prefix, sizeof prefix, "%.*s-%s-", (int)strcspn(t->function.ptr, ":"), t->function.ptr, t->kind->name);
    if (strncmp(t->id, prefix, len) != 0 || t->id[len] < '1' || t->id[len + strspn(t->id + len, "0123456789")])
        return LII_ORIGIN_OTHER;
    return LII_ORIGIN_GUESSED;
}

static li_status read_row(li_engine *engine, li_slice key, lii_json_value row, li_trigger **out)
{
    lii_json_value options = lii_json_get(row, "options", LI_Z);
    lii_json_value kind = lii_json_get(row, "kind", LI_Z);
    const lii_trigger_kind *k = NULL;
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    char name[LII_FUNCTION_MAX], kind_name[KIND_SIZE], unique_key[KEY_DIGITS_MAX];
    size_t len = read_target(row, name), kind_len = lii_json_text(kind, kind_name, sizeof kind_name);
    int64_t sequence = 0, created = 0;
    li_status status = LI_E_INVALID;
    li_trigger *t;

    if (kind_len > 0 && kind_len <= sizeof kind_name && kind_name[kind_len - 1] == '@')
        kind_len--;
    if (len > sizeof name || kind_len > sizeof kind_name || key.len > 100 || options.type != LII_JSON_OBJECT ||
        lii_json_i64(lii_json_get(row, "sequence", LI_Z), &sequence) != 0 ||
        lii_json_i64(lii_json_get(row, "created_ms", LI_Z), &created) != 0 ||
        lii_kind_find(engine, lii_slice(kind_name, kind_len), &k, NULL) != LI_OK)
        return status;
    spec.id = key;
    spec.function = lii_slice(name, len);
    spec.options = lii_piece(options.ptr, options.len);
    spec.unique_key = read_unique_key(row, unique_key);
    status = lii_trigger_make_as(engine, k, &spec, &t, NULL);
    if (status != LI_OK)
        return status;
    if (len == 0 && !t->is_direct) {
        lii_trigger_release(t);
        return LI_E_INVALID;
    }
    t->is_enabled = lii_json_get(row, "enabled", LI_Z).type == LII_JSON_TRUE;
    t->sequence = (uint64_t)sequence;
    t->created_ms = (uint64_t)created;
    t->declared = (uint32_t)lii_row_u64(row, "declared");        /* 0.1 does not write it */
    t->stored_ms = lii_row_u64(row, "stored_ms");
    t->origin = read_origin(t, row);
    t->is_restored = 1;
    *out = t;
    return LI_OK;
}

/* The caller holds `loading`. */
static li_status read_checked(li_engine *engine, li_slice key, li_slice value, li_trigger **out)
{
    li_status status = read_row(engine, key, lii_row_object(value), out);

    if (status != LI_OK)
        atomic_store(&lii_triggers_bare(engine)->has_unread, 1);
    return status;
}

li_status lii_trigger_read(li_engine *engine, li_slice key, li_slice value, li_trigger **out)
{
    lii_triggers *r = lii_triggers_bare(engine);
    li_status status;

    pthread_mutex_lock(&r->loading);
    r->restorer = pthread_self();
    atomic_store_explicit(&r->is_restoring, 1, memory_order_release);
    status = read_checked(engine, key, value, out);
    atomic_store_explicit(&r->is_restoring, 0, memory_order_release);
    pthread_mutex_unlock(&r->loading);
    return status;
}

/* The only error is LI_E_NOMEM. The trigger may be listed already, when kinds have been added. */
static li_status load_row(lii_swap *swap, const li_store_change *stored)
{
    li_engine *engine = swap->registry->engine;
    li_trigger *t;
    li_status status = read_checked(engine, stored->key, stored->value, &t);

    if (status == LI_E_NOMEM)
        return status;
    if (status != LI_OK)
        lii_engine_journal(engine, LI_STEP_TRIGGER, NULL, "", 0, "stored-trigger-unreadable");
    else if (lii_trigger_find(swap->registry, stored->key))
        lii_trigger_release(t);
    else
        lii_swap_add(swap, t, NULL, t->is_enabled);
    return LI_OK;
}

static li_status load_rows(lii_triggers *r, const lii_rows *rows)
{
    lii_swap swap;
    li_status status = lii_swap_init(&swap, r, rows->n);

    for (size_t i = 0; status == LI_OK && i < rows->n; i++)
        status = load_row(&swap, &rows->all[i]);
    if (status == LI_OK)
        status = lii_swap_prepare(&swap);
    if (status == LI_OK)
        lii_swap_commit(&swap);
    lii_swap_fini(&swap);
    return status;
}

li_status lii_triggers_load(lii_triggers *r)
{
    li_status status;
    lii_rows rows;

    if (!lii_store_is_given(r->engine))
        return LI_OK;
    lii_rows_init(&rows, r->engine);
    status = lii_rows_read(&rows, table, NULL);
    if (status != LI_OK)
        lii_engine_journal(r->engine, LI_STEP_TRIGGER, NULL, "", 0, "stored-triggers-unreadable");
    else if (rows.n > 0)
        status = load_rows(r, &rows);
    lii_rows_fini(&rows);
    return status;
}
