/* options.c - a trigger made of its options, and what rows without rules of their own do with it: source ARN, matching by
 * equal members, the event by its template. */
#include <stdio.h>

#include "base/format/names.h"
#include "base/time.h"
#include "trigger/form/form.h"

enum { ARN_MAX = 1024 };

/* ---- looking at options and occurrences */

static const lii_value *value_of(const li_trigger *t, const char *name)
{
    size_t i = lii_field_find(t->kind->fields, name);

    return i == SIZE_MAX || i >= t->n_values ? NULL : &t->values[i];
}

li_slice lii_option_text(const li_trigger *t, const char *name)
{
    static const li_slice none = { NULL, 0 };
    const lii_value *v = value_of(t, name);

    return v ? v->text : none;
}

int64_t lii_option_number(const li_trigger *t, const char *name)
{
    const lii_value *v = value_of(t, name);

    return v ? v->number : 0;
}

lii_json_value lii_option_json(const li_trigger *t, const char *name)
{
    const lii_value *v = value_of(t, name);
    lii_json_value none;

    memset(&none, 0, sizeof none);
    return v ? v->json : none;
}

lii_json_value lii_occurrence_get(const lii_occurrence *o, const char *path)
{
    lii_json_value none;

    memset(&none, 0, sizeof none);
    return o->json.type == LII_JSON_OBJECT ? lii_json_path(o->json, path, LI_Z) : none;
}

/* ---- names in templates */

static int set_text(lii_variable *out, const char *text, size_t len)
{
    size_t n = lii_len(text, len);

    if (text != out->room && n < sizeof out->room) {
        memcpy(out->room, text, n);
        text = out->room;
    }
    out->text = lii_piece(text, n);
    return 1;
}

static const char months[][4] = { "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec" };

/* NAME: engine facts begin with @, options with $, all else are members of the occurrence. */
typedef struct names {
    const li_trigger *t;
    const lii_occurrence *o;     /* NULL: none */
} names;

enum { FACT_REGION, FACT_ACCOUNT, FACT_PARTITION, FUNCTION, SOURCE, OCCURRENCE, VERSION, FUNCTION_ARN, TRIGGER, ID0, ID1, ID2, ID3, TIME_MS, TIME_S,
       TIME_OFFSET, TIME_LOG, EPOCH_MS, EPOCH_US, EPOCH_S };
static const char facts[] = "region account partition function source occurrence version function_arn trigger id0 id1 id2 id3 time_ms "
                            "time_s time_offset time_log epoch_ms epoch_us epoch_s";

static int set_time(lii_variable *out, uint64_t ms, int fact)
{
    lii_date date;

    if (fact == TIME_MS)
        lii_time_ms(ms, out->room);
    else if (fact == TIME_S)
        lii_time_s(ms, out->room);
    else if (fact == TIME_OFFSET)
        lii_time_offset(ms, out->room);
    else if (fact == TIME_LOG) {
        lii_date_read(ms, &date);
        snprintf(out->room, sizeof out->room, "%02d/%s/%04d:%02d:%02d:%02d +0000", date.day, months[date.month - 1],
                 date.year, date.hour, date.minute, date.second);
    } else
        snprintf(out->room, sizeof out->room, "%llu%s", (unsigned long long)(fact == EPOCH_S ? ms / 1000 : ms),
                 fact == EPOCH_US ? "000" : "");
    out->text = lii_slice(out->room, LI_Z);
    return 1;
}

static int find_fact(const names *n, const char *name, size_t len, lii_variable *out)
{
    li_engine *engine = n->t->engine;
    int fact = lii_word_place(facts, ' ', lii_slice(name, len));

    switch (fact) {
    case FACT_REGION:
        return set_text(out, li_engine_get_region(engine), LI_Z);
    case FACT_ACCOUNT:
        return set_text(out, li_engine_get_account(engine), LI_Z);
    case FACT_PARTITION:
        return set_text(out, li_engine_get_partition(engine), LI_Z);
    case FUNCTION:
        return set_text(out, n->t->journal_name ? n->t->journal_name : "", LI_Z);
    case SOURCE:
        out->text = lii_slice(n->t->source_arn, LI_Z);
        return 1;
    case VERSION:                /* payload formats 1.0 say so */
        return lii_slice_is(lii_option_text(n->t, "format"), "1.0") ? set_text(out, "1.0", 3) : 0;
    case FUNCTION_ARN:
        out->text = lii_slice(n->t->function_arn, LI_Z);
        return 1;
    case TRIGGER:
        out->text = lii_slice(n->t->id, LI_Z);
        return 1;
    default:
        break;
    }
    if (!n->o || fact < 0)
        return 0;
    if (fact == OCCURRENCE) {
        out->json = n->o->json;
        return out->json.type != LII_JSON_NONE;
    }
    if (fact >= TIME_MS)
        return set_time(out, n->o->time_ms, fact);
    li_id_format(&n->o->ids[fact - ID0], out->room);
    out->text = lii_slice(out->room, LI_Z);
    return 1;
}

static int find_name(void *user, const char *name, size_t len, lii_variable *out)
{
    const names *n = user;

    if (len > 0 && name[0] == '@')
        return find_fact(n, name + 1, len - 1, out);
    if (len > 0 && name[0] == '$') {
        char option[64];
        const lii_value *v;

        if (len > sizeof option)
            return 0;
        memcpy(option, name + 1, len - 1);
        option[len - 1] = '\0';
        v = value_of(n->t, option);
        if (!v || v->json.type == LII_JSON_NONE)
            return 0;
        out->json = v->json;
        return 1;
    }
    if (!n->o || n->o->json.type != LII_JSON_OBJECT)
        return 0;
    out->json = lii_json_path(n->o->json, name, len);
    return out->json.type != LII_JSON_NONE;
}

static lii_scope scope_of(names *n)
{
    const li_codec *codec = lii_engine_codec(n->t->engine);
    lii_scope scope = { find_name, n, NULL };

    scope.md5 = codec->md5;
    return scope;
}

/* ---- making */

static void set_function_arn(li_trigger *t)
{
    li_slice none = { NULL, 0 };
    lii_name name;

    if (t->function.len == 0)
        return;
    memset(&name, 0, sizeof name);
    if (lii_name_parse(t->function.ptr, t->function.len, none, &name, NULL) != LI_OK)
        name.function = t->function;
    snprintf(t->function_arn, sizeof t->function_arn, "arn:%s:lambda:%s:%s:function:%.*s%s%.*s",
             li_engine_get_partition(t->engine), li_engine_get_region(t->engine), li_engine_get_account(t->engine),
             LII_TEXT(name.function), name.qualifier.len > 0 ? ":" : "", LII_TEXT(name.qualifier));
}

static void set_source(li_trigger *t, lii_buf *text)
{
    names n = { t, NULL };
    lii_scope scope = scope_of(&n);

    if (t->source_arn[0])
        return;
    lii_template_text(t->kind->source_arn, &scope, text);
    snprintf(t->source_arn, sizeof t->source_arn, "%.*s", (int)text->len, text->len ? text->data : "");
}

/* The block is zeroed, so the copy ends in NUL. */
static li_slice copy_into_trigger(char **at, li_slice text)
{
    li_slice copy = lii_piece(*at, text.len);

    if (text.len > 0)
        memcpy(*at, text.ptr, text.len);
    *at += text.len + 1;
    return copy;
}

/* The trigger, its values and its copies of the target and the options, and space for their texts: one block. */
static li_trigger *trigger_new(li_engine *engine, const lii_field *fields, li_slice target, li_slice options, li_slice id)
{
    size_t n_values = lii_fields_count(fields);
    size_t texts = 2 * target.len + 2 * options.len + lii_fields_room(fields) + 3;
    size_t values = (sizeof(li_trigger) + texts + 15) / 16 * 16;
    li_trigger *t = lii_zalloc(lii_engine_allocator(engine), values + n_values * sizeof(lii_value));
    li_slice function;
    li_id made;
    char *at;

    if (!t)
        return NULL;
    atomic_init(&t->refs, 1);
    t->engine = engine;
    t->values = (lii_value *)(void *)((char *)t + values);
    t->n_values = (uint32_t)n_values;
    at = t->texts;
    t->target = copy_into_trigger(&at, target);
    function = t->target;
    t->tenant = lii_name_cut_tenant(&function);
    t->function = copy_into_trigger(&at, function);
    t->options = copy_into_trigger(&at, options);
    t->created_ms = t->stored_ms = li_engine_now_ms(engine);
    if (id.ptr) {
        memcpy(t->id, id.ptr, id.len);
    } else {
        lii_engine_new_id(engine, &made);
        li_id_format(&made, t->id);
    }
    return t;
}

/* A kind with the hook `tenant` reads the tenant from each source event. */
static li_status check_takes_tenant(const li_trigger *t, li_error *err)
{
    if (t->type == LI_EVENT && !(t->kind->code && t->kind->code->tenant))
        return LI_OK;
    return lii_fail(err, LI_E_INVALID, LI_DETAIL_TENANT, t->target.ptr, t->target.len,
                    "this %s trigger waits for its function's response, so it sends no jobs and cannot have a tenant; use the plain name %.*s",
                    t->kind->name, LII_TEXT(t->function));
}

li_status lii_trigger_make(li_engine *engine, const lii_trigger_kind *kind, li_slice function, li_slice options,
                           li_slice id, li_trigger **out, li_error *err)
{
    li_trigger *t = trigger_new(engine, kind->fields, function, options, id);
    const lii_triggers *r = lii_triggers_bare(engine);
    lii_arena arena;
    li_status status;
    lii_buf text;

    if (!t)
        return lii_no_memory(err, "a trigger");
    t->kind = kind;
    t->type = kind->type;
    set_function_arn(t);
    arena.at = t->texts + t->target.len + t->function.len + t->options.len + 3;
    status = lii_form_read(kind->fields, t->options.ptr, t->options.len, &arena, t->values, err);
    if (status == LI_OK && !(r && lii_triggers_restore(r)))
        status = lii_form_fits(kind->fields, t->values, kind->options_example, err);
    if (status == LI_OK && (kind->flags & LII_KIND_TYPED))
        t->type = lii_slice_is(lii_option_text(t, "invocationType"), "RequestResponse") ? LI_REQUEST_RESPONSE : LI_EVENT;
    if (status == LI_OK && kind->code && kind->code->prepare)
        status = kind->code->prepare(t, err);
    if (status == LI_OK && t->tenant.ptr)
        status = check_takes_tenant(t, err);
    t->is_direct = status == LI_OK && kind->code && kind->code->is_direct && kind->code->is_direct(t);
    lii_buf_init(&text, lii_engine_allocator(engine));
    text.limit = ARN_MAX;
    if (status == LI_OK)
        set_source(t, &text);
    if (text.status != LI_OK)
        status = lii_error(err, text.status == LI_E_NOMEM ? LI_E_NOMEM : LI_E_INVALID, LI_DETAIL_TRIGGER_OPTIONS, NULL,
                           "the source's ARN must have at most %d bytes", ARN_MAX);
    lii_buf_fini(&text);
    if (status != LI_OK)
        lii_trigger_release(t);
    else
        *out = t;
    return status;
}

static li_status check_unique_key(const lii_trigger_kind *kind, li_slice key, li_error *err)
{
    if (strcmp(kind->name, "schedule") != 0)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_TRIGGER_OPTIONS, "unique_key",
                         "only a trigger of the kind schedule can have a unique key, but this one is of the kind %s", kind->name);
    if (key.len < 1 || key.len > LI_IDEMPOTENCY_KEY_MAX)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_IDEMPOTENCY_KEY, "unique_key", "a unique key must have 1 to %d bytes, but has %zu",
                         LI_IDEMPOTENCY_KEY_MAX, key.len);
    return LI_OK;
}

li_status lii_trigger_make_as(li_engine *engine, const lii_trigger_kind *kind, const li_trigger_spec *spec, li_trigger **out, li_error *err)
{
    li_slice key = spec->unique_key;
    li_status status = key.ptr ? check_unique_key(kind, key, err) : LI_OK;
    li_trigger *t = NULL;

    if (status == LI_OK)
        status = lii_trigger_make(engine, kind, spec->function, spec->options, spec->id, &t, err);
    if (status != LI_OK)
        return status;
    if (key.ptr)
        t->unique_key = lii_piece(lii_copy_text(lii_engine_allocator(engine), key.ptr, key.len), key.len);
    if (key.ptr && !t->unique_key.ptr) {
        lii_trigger_release(t);
        return lii_no_memory(err, "a trigger");
    }
    *out = t;
    return LI_OK;
}

void *lii_state_new(li_trigger *t, size_t size, li_error *err)
{
    t->state = lii_zalloc(lii_engine_allocator(t->engine), size);
    if (!t->state)
        lii_no_memory(err, "a trigger");
    return t->state;
}

/* ---- matching and building by the row */

/* Text of an option against a member of the occurrence: equal, or one of a list. */
static int is_equal(const li_trigger *t, const lii_occurrence *o, const char *option, const char *member)
{
    const lii_value *v = value_of(t, option);
    lii_json_value found = lii_occurrence_get(o, member), entry;
    size_t at = 0;

    if (!v || v->json.type == LII_JSON_NONE)
        return 1;
    if (v->json.type == LII_JSON_ARRAY) {
        while (lii_json_next(v->json, &at, NULL, &entry)) {
            char text[1100];
            size_t n = lii_json_text(entry, text, sizeof text);

            if (lii_json_text_is(entry, "*", 1) || lii_json_text_is(entry, "all", 3) ||
                (n <= sizeof text && lii_json_text_is(found, text, n)))
                return 1;
        }
        return 0;
    }
    return lii_json_text_is(found, v->text.ptr, v->text.len);
}

int lii_matches(const li_trigger *t, const lii_occurrence *o)
{
    const char *p = t->kind->match;

    while (p && *p) {
        size_t n = strcspn(p, " "), equals = strcspn(p, "=");
        char option[64], member[64];

        snprintf(option, sizeof option, "%.*s", (int)equals, p);
        snprintf(member, sizeof member, "%.*s", (int)(n - equals - 1), p + equals + 1);
        if (!is_equal(t, o, option, member))
            return 0;
        p += n + (p[n] == ' ');
    }
    return !t->kind->code || !t->kind->code->matches || t->kind->code->matches(t, o);
}

void lii_build_template(const li_trigger *t, const lii_occurrence *o, const char *text, lii_buf *event)
{
    names n = { t, o };
    lii_scope scope = scope_of(&n);

    lii_template_render(text, &scope, event);
}

void lii_build(const li_trigger *t, const lii_occurrence *o, lii_buf *event)
{
    if (t->kind->code && t->kind->code->build)
        t->kind->code->build(t, o, event);
    else if (!t->kind->event || !t->kind->event[0])
        lii_buf_add(event, o->json.ptr, o->json.len);
    else
        lii_build_template(t, o, t->kind->event, event);
}

/* ---- rivals */

static int share(const lii_value *a, const lii_value *b)
{
    lii_json_value x = a->json, y = b->json, entry, other;
    size_t at = 0, from;

    if (x.type != LII_JSON_ARRAY || y.type != LII_JSON_ARRAY)
        return x.type == y.type && (x.type != LII_JSON_STRING ? x.len == y.len && memcmp(x.ptr, y.ptr, x.len) == 0
                                                              : lii_slice_equal(a->text, b->text));
    while (lii_json_next(x, &at, NULL, &entry))
        for (from = 0; lii_json_next(y, &from, NULL, &other);)
            if (entry.len == other.len && memcmp(entry.ptr, other.ptr, entry.len) == 0)
                return 1;
    return 0;
}

int lii_are_rivals(const li_trigger *a, const li_trigger *b)
{
    const char *p = a->kind->same;

    while (*p) {
        size_t n = strcspn(p, " ");
        char name[64];
        const lii_value *x, *y;

        snprintf(name, sizeof name, "%.*s", (int)n, p);
        x = value_of(a, name);
        y = value_of(b, name);
        if (x && y && !share(x, y))
            return 0;
        p += n + (p[n] == ' ');
    }
    return 1;
}

void lii_trigger_release(li_trigger *t)
{
    if (atomic_fetch_sub_explicit(&t->refs, 1, memory_order_acq_rel) != 1)
        return;
    if (t->state && t->kind->code && t->kind->code->finish)
        t->kind->code->finish(t);
    lii_free(lii_engine_allocator(t->engine), (void *)(uintptr_t)t->unique_key.ptr);
    lii_free(lii_engine_allocator(t->engine), t);
}

lii_firing *lii_firing_of(const li_trigger *t)
{
    lii_firing *f = t->state && t->kind->code && t->kind->code->firing ? t->kind->code->firing(t) : NULL;

    return f && (f->schedule || f->period_ms || f->starts_now) ? f : NULL;
}

int lii_last_run_is_kept(const li_trigger *t)
{
    const lii_firing *f = lii_firing_of(t);

    return f && f->schedule && lii_store_is_given(t->engine) && !li_clock_is_virtual(li_engine_get_clock(t->engine));
}
