/* store.c - triggers in the store of settings: a row each, written before a change is seen, read when they are first asked
 * for. A row that cannot be read stays where it is. */
#include "base/base64.h"
#include "base/sends.h"
#include "trigger/firing.h"
#include "trigger/swap.h"

static const char table[] = "trigger";

static li_store_change change_of(const li_trigger *t)
{
    li_store_change change;

    memset(&change, 0, sizeof change);
    change.table = LII_S(table);
    change.key = lii_slice(t->id, LI_Z);
    return change;
}

static const char *const origin_names[] = { [LII_ORIGIN_OTHER] = "other", [LII_ORIGIN_NUMBERED] = "numbered", [LII_ORIGIN_NAMED] = "named" };

/* A key may have any bytes. It is stored beside the options, because those belong to the kind. */
static void write_unique_key(lii_json_writer *w, li_slice key)
{
    lii_json_key(w, "unique_key_base64");
    lii_buf_add_byte(w->out, '"');
    lii_base64(w->out, key.ptr, key.len);
    lii_buf_add_byte(w->out, '"');
    w->needs_comma = 1;
}

enum { KEY_DIGITS_MAX = (LI_IDEMPOTENCY_KEY_MAX + 2) / 3 * 4 };

/* A damaged key counts as none, so that the schedule still runs. */
static li_slice read_unique_key(lii_json_value row, char bytes[KEY_DIGITS_MAX])
{
    lii_json_value digits = lii_json_get(row, "unique_key_base64", LI_Z);
    size_t len = 0;

    if (digits.type == LII_JSON_STRING && digits.len - 2 <= KEY_DIGITS_MAX)
        len = lii_base64_read(digits.ptr + 1, digits.len - 2, bytes);
    return len > 0 && len <= LI_IDEMPOTENCY_KEY_MAX ? lii_piece(bytes, len) : lii_piece(NULL, 0);
}

static void write_row_as(const li_trigger *t, int is_enabled, lii_origin origin, uint64_t stored_ms, lii_buf *row)
{
    lii_json_writer w;

    lii_json_begin(&w, row);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "kind", t->kind->name, LI_Z);
    lii_json_member_string(&w, "function", t->function.ptr, t->function.len);
    lii_json_key(&w, "enabled");
    lii_json_bool(&w, is_enabled);
    lii_json_member_u64(&w, "sequence", t->sequence);
    lii_json_member_u64(&w, "created_ms", t->created_ms);
    lii_json_member_u64(&w, "declared", t->declared);
    if (lii_last_run_is_kept(t)) /* earlier times of its schedule were not missed */
        lii_json_member_u64(&w, "stored_ms", stored_ms);
    if (origin != LII_ORIGIN_GUESSED)
        lii_json_member_string(&w, "origin", origin_names[origin], LI_Z);
    if (t->unique_key.ptr)
        write_unique_key(&w, t->unique_key);
    lii_json_key(&w, "options");
    lii_json_raw(&w, t->options.ptr, t->options.len);
    lii_json_close(&w, '}');
}

static void write_row(const li_trigger *t, int is_enabled, lii_buf *row)
{
    write_row_as(t, is_enabled, t->origin, li_engine_now_ms(t->engine), row);
}

static li_status no_memory(li_error *err)
{
    return lii_no_memory(err, "the row of a trigger");
}

li_status lii_trigger_store_with(const li_trigger *t, int is_enabled, const li_store_change *more, li_error *err)
{
    li_store_change changes[2];
    li_status status = lii_sends_check(lii_engine_serial(t->engine), "a trigger or a schedule", err);
    lii_buf row;

    if (status != LI_OK || !lii_store_is_given(t->engine))
        return status;
    lii_buf_init(&row, lii_engine_allocator(t->engine));
    write_row(t, is_enabled, &row);
    changes[0] = change_of(t);
    changes[0].value = lii_piece(row.data, row.len);
    if (more)
        changes[1] = *more;
    status = row.status == LI_OK ? lii_store_write(t->engine, changes, more ? 2 : 1, err) : no_memory(err);
    lii_buf_fini(&row);
    return status;
}

li_status lii_trigger_store(const li_trigger *t, int is_enabled, li_error *err)
{
    return t->is_displaced ? LI_OK : lii_trigger_store_with(t, is_enabled, NULL, err);
}

/* The row keeps its time, so that a missed run survives a kill right after this. */
li_status lii_trigger_store_origin(const li_trigger *t, lii_origin origin, li_error *err)
{
    li_store_change change = change_of(t);
    li_status status;
    lii_buf row;

    if (!lii_store_is_given(t->engine))
        return LI_OK;
    lii_buf_init(&row, lii_engine_allocator(t->engine));
    write_row_as(t, t->is_enabled, origin, t->is_restored ? t->stored_ms : li_engine_now_ms(t->engine), &row);
    change.value = lii_piece(row.data, row.len);
    status = row.status == LI_OK ? lii_store_write(t->engine, &change, 1, err) : no_memory(err);
    lii_buf_fini(&row);
    return status;
}

enum { ROWS_OF_TRIGGER = 3 };

/* Lists the removals of the trigger's own row, its last run and its mark, as far as it can have them. */
static size_t list_row_removals(const li_trigger *t, li_store_change *changes)
{
    size_t n = 0;

    changes[n] = change_of(t);
    changes[n++].is_removal = 1;
    if (lii_last_run_is_kept(t))
        changes[n++] = lii_last_run_removal(t);
    if (t->group)
        changes[n++] = lii_mark_removal(t);
    return n;
}

/* The row of a replaced trigger is overwritten instead. */
static size_t list_removals(const lii_swap *swap, li_store_change *changes)
{
    const li_trigger *t;
    size_t n = 0;

    for (t = swap->removed; t; t = t->next_leaving)
        if (t->is_leaving != LII_REPLACED)
            n += list_row_removals(t, changes + n);
    return n;
}

li_status lii_swap_store(const lii_swap *swap, li_error *err)
{
    li_engine *engine = swap->registry->engine;
    size_t n = swap->n_added + lii_marks_count(&swap->marks);
    li_store_change *changes;
    li_status status;
    lii_buf rows;
    size_t i, at = 0;

    if (!lii_store_is_given(engine) || n + swap->n_removed == 0)
        return LI_OK;
    changes = lii_alloc(lii_engine_allocator(engine), (n + ROWS_OF_TRIGGER * swap->n_removed) * sizeof *changes);
    if (!changes)
        return no_memory(err);
    lii_buf_init(&rows, lii_engine_allocator(engine));
    for (i = 0; i < swap->n_added; i++) {
        size_t before = rows.len;

        changes[i] = change_of(swap->added[i].trigger);
        write_row(swap->added[i].trigger, swap->added[i].is_enabled, &rows);
        changes[i].value.len = rows.len - before;
    }
    for (i = swap->n_added; i < n; i++)
        changes[i] = lii_mark_write(lii_marks_at(&swap->marks, i - swap->n_added), &rows);
    for (i = 0; i < n; at += changes[i++].value.len)     /* the buffer stays where it is now */
        changes[i].value.ptr = rows.data + at;
    n += list_removals(swap, changes + n);
    status = rows.status == LI_OK ? lii_store_write(engine, changes, n, err) : no_memory(err);
    lii_buf_fini(&rows);
    lii_free(lii_engine_allocator(engine), changes);
    return status;
}

li_status lii_trigger_unstore(const li_trigger *t, li_error *err)
{
    li_store_change changes[ROWS_OF_TRIGGER];

    if (!lii_store_is_given(t->engine))
        return LI_OK;
    return lii_store_write(t->engine, changes, list_row_removals(t, changes), err);
}

typedef struct loading {
    li_engine *engine;
    li_status (*take)(void *user, li_trigger *t);
    void *user;
    li_status status;            /* of the last row that could not be taken for want of memory */
    lii_buf marks;
} loading;

/* Releases before 0.8 store no origin. */
static lii_origin read_origin(const li_trigger *t, lii_json_value name)
{
    const char *colon = memchr(t->function.ptr, ':', t->function.len);
    size_t len = colon ? (size_t)(colon - t->function.ptr) : t->function.len;
    int has_short_id = lii_trigger_group_len(t) == len + 1 + strlen(t->kind->name) && memcmp(t->id, t->function.ptr, len) == 0;

    if (name.type != LII_JSON_STRING)
        return has_short_id ? LII_ORIGIN_GUESSED : LII_ORIGIN_OTHER;
    if (lii_json_text_is(name, origin_names[LII_ORIGIN_NUMBERED], LI_Z))
        return LII_ORIGIN_NUMBERED;
    return lii_json_text_is(name, origin_names[LII_ORIGIN_NAMED], LI_Z) ? LII_ORIGIN_NAMED : LII_ORIGIN_OTHER;
}

static li_status read_row(li_engine *engine, li_slice key, lii_json_value row, li_trigger **out)
{
    lii_json_value function = lii_json_get(row, "function", LI_Z), options = lii_json_get(row, "options", LI_Z);
    lii_json_value kind = lii_json_get(row, "kind", LI_Z);
    const lii_trigger_kind *k = NULL;
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    char name[300], kind_name[40], unique_key[KEY_DIGITS_MAX];
    size_t len = lii_json_text(function, name, sizeof name), kind_len = lii_json_text(kind, kind_name, sizeof kind_name);
    int64_t sequence = 0, created = 0, declared = 0, stored = 0;
    li_status status = LI_E_INVALID;
    li_trigger *t;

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
    lii_json_i64(lii_json_get(row, "declared", LI_Z), &declared);        /* 0.1 does not write it */
    t->declared = (uint32_t)declared;
    lii_json_i64(lii_json_get(row, "stored_ms", LI_Z), &stored);
    t->stored_ms = (uint64_t)stored;
    t->origin = read_origin(t, lii_json_get(row, "origin", LI_Z));
    t->is_restored = 1;
    *out = t;
    return LI_OK;
}

li_status lii_trigger_read(li_engine *engine, li_slice key, li_slice value, li_trigger **out)
{
    return lii_json_check(value.ptr, value.len, 130, NULL) == 0 ? read_row(engine, key, lii_json_root(value.ptr, value.len), out) : LI_E_JSON;
}

static int32_t load_row(void *user, li_slice key, li_slice value)
{
    loading *l = user;
    li_trigger *t;
    li_status status = lii_trigger_read(l->engine, key, value, &t);

    if (status == LI_OK) {
        lii_marks_restore(&l->marks, t);
        status = l->take(l->user, t);
    }
    if (status == LI_E_NOMEM)
        l->status = status;
    else if (status != LI_OK)
        lii_engine_journal(l->engine, LI_STEP_TRIGGER, NULL, "", 0, "stored-trigger-unreadable");
    return 0;
}

li_status lii_triggers_load(li_engine *engine, li_status (*take)(void *user, li_trigger *t), void *user)
{
    loading l = { .engine = engine, .take = take, .user = user };
    li_status status;

    if (!lii_store_is_given(engine))
        return LI_OK;
    lii_buf_init(&l.marks, lii_engine_allocator(engine));
    status = lii_marks_load(engine, &l.marks); /* first, so that a superseded trigger cannot fire meanwhile */
    if (status == LI_OK)
        status = lii_store_each(engine, LII_S(table), load_row, &l);
    lii_buf_fini(&l.marks);
    if (status == LI_OK)
        return l.status;
    lii_engine_journal(engine, LI_STEP_TRIGGER, NULL, "", 0, "stored-triggers-unreadable");
    return status;               /* so that they are read again */
}
