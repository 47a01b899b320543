/* replay.c - the history of an execution against the function of today: the same calls have to be made again.
 *
 * The function runs once, and all that its history knows is known to it. Operations are found by their place, the
 * second call in the first child: so a history is good for a function whatever made the ids in it. Nothing of this
 * reaches the store or the queue. */
#include <stdio.h>

#include "durable/live.h"
#include "json/scan.h"

typedef struct place {
    char name[65];  /* "2-1" */
    uint8_t is_met; /* the function has asked for it */
    uint32_t n_children;
    uint32_t event; /* where it started */
    uint32_t end;   /* where what came last happened to it */
} place;

struct lii_replay {
    lii_table by_place; /* -> operation */
    place *places;      /* of each operation of the execution */
    size_t cap;
    uint32_t n_top; /* operations without a parent */
    uint32_t n_events;
    int32_t end; /* how the function ended it; 0: it did not */
    int32_t is_different;
    li_error *err;
};

/* ---- the history */

/* An operation has been started: it gets its place. */
static li_status take_place(lii_live *l, const li_durable_event *e)
{
    lii_replay *r = l->replay;
    lii_operation *o = l->x.operations[l->x.n - 1];
    lii_operation *parent = lii_operation_find(&l->x, e->parent_id);
    place *p = &r->places[o->number];

    if (parent == o)
        return LI_E_CORRUPT;
    if (parent) {
        place *outer = &r->places[parent->number];
        char name[sizeof p->name]; /* gcc cannot tell that outer is not p */

        outer->n_children++;
        snprintf(name, sizeof name, "%.50s-%u", outer->name, (unsigned)outer->n_children);
        memcpy(p->name, name, strlen(name) + 1);
    } else {
        r->n_top++;
        snprintf(p->name, sizeof p->name, "%u", (unsigned)r->n_top);
    }
    p->event = e->number;
    return lii_table_put(&r->by_place, p->name, strlen(p->name), o, NULL);
}

static li_status take(void *user, const li_durable_event *given, li_error *err)
{
    li_durable_event changed = *given;
    li_durable_event *e = &changed;
    lii_live *l = user;
    lii_replay *r = l->replay;
    size_t n = l->x.n;
    lii_operation *o;
    lii_events events;
    li_status status;
    li_slice row;
    size_t at = 0;
    lii_buf text;

    r->n_events = e->number;
    if (e->kind >= LI_DURABLE_EXECUTION_SUCCEEDED && e->kind <= LI_DURABLE_EXECUTION_STOPPED) {
        r->end = e->kind <= LI_DURABLE_EXECUTION_FAILED ? e->kind : 0; /* others may end it anywhere */
        return LI_OK;
    }
    if (n == r->cap)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0,
                        "event %u: an execution can have at most %d operations", (unsigned)e->number,
                        LII_OPERATIONS_MOST);
    lii_buf_init(&text, l->registry->allocator);
    o = lii_operation_find(&l->x, e->id);
    if (e->kind == LI_DURABLE_CONTEXT_SUCCEEDED && o && lii_has_branches(o->sub_type))
        e->payload = lii_record_add(e->payload, &text);
    lii_events_init(&events, l->registry->allocator);
    status = lii_events_add(&events, e);
    if (status == LI_OK && lii_events_next(&events, &at, &row))
        status = lii_execution_add(&l->x, row);
    if (status == LI_OK && l->x.n > n)
        status = take_place(l, e);
    o = lii_operation_find(&l->x, e->id);
    if (status == LI_OK && o)
        r->places[o->number].end = e->number;
    lii_events_fini(&events);
    lii_buf_fini(&text);
    if (status == LI_E_CORRUPT)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0,
                        "event %u: %s does not belong to any operation of the history", (unsigned)e->number,
                        li_durable_event_name(e->kind));
    if (status != LI_OK)
        return lii_no_memory(err, "a history");
    return LI_OK;
}

/* ---- the function */

static int32_t start_of(int8_t type)
{
    static const int32_t starts[] = { 0,
                                      LI_DURABLE_STEP_STARTED,
                                      LI_DURABLE_WAIT_STARTED,
                                      LI_DURABLE_CALLBACK_STARTED,
                                      LI_DURABLE_INVOKE_STARTED,
                                      LI_DURABLE_CONTEXT_STARTED };

    return starts[type];
}

/* StepStarted "charge" */
static void describe(char out[96], int32_t kind, li_slice name)
{
    size_t i;

    if (name.len > 0)
        snprintf(out, 96, "%s \"%.*s\"", li_durable_event_name(kind), (int)(name.len < 64 ? name.len : 64), name.ptr);
    else
        snprintf(out, 96, "%s", li_durable_event_name(kind));
    for (i = 0; out[i]; i++) /* it is read in terminals */
        if ((unsigned char)out[i] < ' ' || out[i] == 127)
            out[i] = '?';
}

/* The first difference is the one that counts. */
static void differ(lii_live *l, uint32_t event, const char *expected, const char *got)
{
    if (!l->replay->is_different)
        lii_fail(l->replay->err, LI_E_MISMATCH, LI_DETAIL_NONE, NULL, 0, "event %u: %s expected, got %s",
                 (unsigned)event, expected, got);
    l->replay->is_different = 1;
}

static int have_other_sub_types(li_slice a, li_slice b)
{
    return a.len > 0 && b.len > 0 && !lii_slice_equal(a, b);
}

static void describe_sub_type(char out[96], li_slice sub_type, const char *suffix)
{
    if (sub_type.len > 32)
        sub_type.len = 32;
    snprintf(out, 96, "a %.*s%s", (int)sub_type.len, sub_type.ptr, suffix);
}

/* The function makes a call in the place of o, inside parent. LI_DONE: it has ended, or is a child; LI_PENDING: it goes
 * no further. */
static int32_t meet(lii_live *l, const lii_operation *o, const lii_operation *parent, const lii_update *call)
{
    char expected[96], got[96];
    const char *other = got;
    int is_same;

    if (l->replay->is_different)
        return LI_FAILED;
    describe(got, start_of(call->type), call->name);
    if (!o && parent && !parent->is_open) {
        if (parent->state == LII_IS_SUCCEEDED)
            describe(expected, LI_DURABLE_CONTEXT_SUCCEEDED, parent->name);
        else
            describe(expected, LI_DURABLE_CONTEXT_FAILED, parent->name);
        differ(l, l->replay->places[parent->number].end, expected, got);
        return LI_FAILED;
    }
    if (!o && !l->replay->end) /* from here on it is new */
        return LI_PENDING;
    if (!o) {
        differ(l, l->replay->n_events, li_durable_event_name(l->replay->end), got);
        return LI_FAILED;
    }
    l->replay->places[o->number].is_met = 1;
    is_same = o->type == call->type && lii_slice_equal(o->name, call->name);
    if (is_same && l->is_foreign && have_other_sub_types(o->sub_type, call->sub_type)) {
        /* its SDK would not take the one for the other */
        describe_sub_type(expected, o->sub_type, "");
        describe_sub_type(got, call->sub_type, " of that name");
        differ(l, l->replay->places[o->number].event, expected, got);
        return LI_FAILED;
    }
    if (is_same && o->is_open && o->type != LII_TYPE_CONTEXT)
        return LI_PENDING;
    if (is_same)
        return LI_DONE;
    describe(expected, start_of(o->type), o->name);
    if (o->type == call->type) /* only the name differs */
        other = strchr(got, '"');
    if (!other)
        other = "one without a name";
    differ(l, l->replay->places[o->number].event, expected, other);
    return LI_FAILED;
}

int32_t lii_replay_meet(lii_live *l, li_invocation *inv, const lii_update *call, lii_operation **found)
{
    int32_t verdict = LI_FAILED;

    pthread_mutex_lock(&l->lock);
    if (l->invocation == inv) { /* else it timed out, and nobody compares any more */
        *found = lii_table_get(&l->replay->by_place, call->id.ptr, call->id.len);
        verdict = meet(l, *found, lii_table_get(&l->replay->by_place, call->parent_id.ptr, call->parent_id.len), call);
    }
    pthread_mutex_unlock(&l->lock);
    if (verdict != LI_PENDING)
        return verdict;
    return lii_durable_sleep(inv);
}

int lii_replay_begin(li_invocation *inv)
{
    lii_durables *r = lii_durables_get(li_invocation_get_engine(inv));
    lii_live *l;
    li_id id;

    if (!r || li_id_parse(li_invocation_get_request_id(inv), LI_Z, &id) != LI_OK)
        return 0;
    pthread_mutex_lock(&r->lock);
    l = lii_table_get(&r->by_id, (const char *)id.bytes, sizeof id);
    if (l && !l->replay)
        l = NULL; /* an execution may go at any time; a replay stays for the time of this call */
    pthread_mutex_unlock(&r->lock);
    if (!l)
        return 0;
    pthread_mutex_lock(&l->lock);
    l->has_turn = 1;
    l->invocation = inv;
    li_invocation_retain(inv); /* until the end is compared */
    pthread_mutex_unlock(&l->lock);
    return 1;
}

void lii_replay_free(lii_live *l)
{
    if (!l->replay)
        return;
    lii_table_fini(&l->replay->by_place);
    lii_free(l->registry->allocator, l->replay->places);
    lii_free(l->registry->allocator, l->replay);
}

/* ---- a handler in C */

/* Of branches some may be cut off, as the others were enough: an SDK does not run them again. */
static int is_cut_off(const lii_live *l, const lii_operation *o)
{
    int is_open = 0;

    for (; o; o = lii_operation_find(&l->x, o->parent_id)) {
        if (is_open && !o->is_open)
            return 1;
        if (o->is_open)
            is_open = 1;
    }
    return 0;
}

/* What the function did not ask for, and how it ended; 0: it waits. */
static li_status compare_end(lii_live *l, int32_t end)
{
    const char *got = end ? li_durable_event_name(end) : "a function that waits";
    lii_replay *r = l->replay;
    char expected[96];
    size_t i;

    for (i = 0; i < l->x.n && !r->is_different; i++) {
        const lii_operation *o = l->x.operations[i];

        if (r->places[i].is_met || (l->is_foreign && (lii_operation_is_hidden(l, o) || is_cut_off(l, o))))
            continue;
        describe(expected, start_of(o->type), o->name);
        differ(l, r->places[i].event, expected, got);
    }
    if (r->end && end != r->end)
        differ(l, r->n_events, li_durable_event_name(r->end), got);
    if (r->is_different)
        return LI_E_MISMATCH;
    return LI_OK;
}

/* The function is back, or has timed out: then it keeps what it has of the replay until it returns. */
static void leave(lii_live *l)
{
    li_invocation *inv;

    pthread_mutex_lock(&l->lock);
    inv = l->invocation;
    if (l->has_turn)
        lii_root_end(l);
    l->has_turn = 0;
    l->invocation = NULL;
    pthread_mutex_unlock(&l->lock);
    if (inv)
        li_invocation_release(inv);
}

/* The kind of event with which this result would end the execution; 0: the function waits. */
static int32_t end_of_result(const li_invoke_result *result)
{
    if (result->function_error)
        return LI_DURABLE_EXECUTION_FAILED;
    if (result->payload_len == 0)
        return 0;
    return LI_DURABLE_EXECUTION_SUCCEEDED;
}

static li_status run(lii_live *l, li_slice function, li_error *err)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    li_status status;

    options.flags = LI_INVOKE_WITH_ID | LII_INVOKE_TURNS;
    options.request_id = l->id;
    status = li_invoke(l->registry->engine, function.ptr, function.len, l->x.input.ptr, l->x.input.len, &options,
                       &result, err);
    leave(l);
    if (status == LI_OK)
        status = compare_end(l, end_of_result(&result));
    li_invoke_result_fini(&result);
    return status;
}

/* ---- a program: it runs once, apart, and says then which calls its function has made */

typedef struct program {
    li_durable_program run;
    void *user;
} program;

/* Whether it can be seen what was done in it. AWS's SDKs would take the result of a child that has ended; here it runs
 * again, as after a large result. Of branches they have to know by the record which had ended: a function that writes
 * its results in a way of its own has none. */
static int runs_again(const lii_operation *o)
{
    if (o->type != LII_TYPE_CONTEXT || o->state != LII_IS_SUCCEEDED)
        return 0;
    if (!lii_has_branches(o->sub_type))
        return 1;
    return lii_json_field(lii_json_parse(o->result.ptr, o->result.len), "totalCount").type == LII_JSON_NUMBER;
}

/* What is open in the history stays so: a step that a crash has cut off does not run, and no timer comes due. */
static void stand_still(lii_live *l)
{
    static const uint64_t year_3000_ms = 32503680000000;
    size_t i;

    for (i = 0; i < l->x.n; i++) {
        lii_operation *o = l->x.operations[i];

        o->replays_children = (int8_t)runs_again(o);
        if (!o->is_open)
            continue;
        o->due_ms = year_3000_ms;
        if (o->type == LII_TYPE_STEP)
            o->state = LII_IS_PENDING;
    }
}

/* ["ID", "STEP", "charge"], perhaps with the id of its child and its sub-type */
static li_status compare_call(lii_live *l, lii_json_value call, lii_buf *text)
{
    enum { WORD_ID, WORD_TYPE, WORD_NAME, WORD_PARENT, WORD_SUB_TYPE, N_WORDS };
    li_slice words[N_WORDS] = { { NULL, 0 } };
    lii_json_value key, word;
    lii_update update;
    size_t i;
    size_t at = 0;
    lii_operation *o;

    lii_buf_clear(text);
    if (lii_buf_reserve(text, call.len) != LI_OK)
        return LI_E_NOMEM;
    for (i = 0; i < N_WORDS && lii_json_next(call, &at, &key, &word); i++)
        if (word.type == LII_JSON_STRING) {
            words[i] =
                lii_slice(text->data + text->len, lii_json_text(word, text->data + text->len, text->cap - text->len));
            text->len += words[i].len;
        }
    memset(&update, 0, sizeof update);
    update.name = words[WORD_NAME];
    update.sub_type = words[WORD_SUB_TYPE];
    for (i = LII_TYPE_STEP; i < LII_TYPE_EXECUTION; i++)
        if (lii_slice_is(words[WORD_TYPE], lii_operation_names[i]))
            update.type = (int8_t)i;
    if (!update.type)
        return LI_E_JSON;
    o = lii_operation_find(&l->x, words[WORD_ID]);
    meet(l, o, lii_operation_find(&l->x, words[WORD_PARENT]), &update);
    return LI_OK;
}

static li_status run_program(lii_live *l, const program *p, li_error *err)
{
    lii_json_value root, calls, ended, key, call;
    li_slice answer = { NULL, 0 };
    li_status status;
    size_t at = 0;
    lii_buf text;

    l->is_foreign = 1;
    stand_still(l);
    lii_envelope_write(l);
    if (l->envelope.status == LI_OK)
        status = p->run(p->user, lii_slice(l->envelope.data, l->envelope.len), &answer, err);
    else
        status = lii_no_memory(err, "a replay");
    if (status != LI_OK)
        return status;
    answer = lii_measured(answer);
    root = lii_json_parse(answer.ptr, answer.len);
    calls = lii_json_field(root, "Calls");
    ended = lii_json_field(root, "Status");
    if (calls.type != LII_JSON_ARRAY || ended.type != LII_JSON_STRING)
        status = LI_E_JSON;
    lii_buf_init(&text, l->registry->allocator);
    while (status == LI_OK && lii_json_next(calls, &at, &key, &call))
        status = compare_call(l, call, &text);
    lii_buf_fini(&text);
    if (status == LI_E_NOMEM)
        return lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "out of memory for a replay");
    if (status != LI_OK)
        return lii_fail(err, status, LI_DETAIL_NONE, NULL, 0,
                        "the function's process did not report which operations it called");
    if (lii_json_text_is(ended, "SUCCEEDED", 9))
        return compare_end(l, LI_DURABLE_EXECUTION_SUCCEEDED);
    if (lii_json_text_is(ended, "FAILED", 6))
        return compare_end(l, LI_DURABLE_EXECUTION_FAILED);
    return compare_end(l, 0);
}

/* ---- both */

static li_status check_function(li_engine *engine, li_slice name, const program *p, lii_head *head, li_error *err)
{
    li_function_info info = { .size = sizeof info };
    li_status status = li_function_describe(engine, name.ptr, name.len, NULL, 0, &info, err);

    if (status != LI_OK)
        return status;
    if (!(info.flags & LI_FUNCTION_DURABLE))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, info.name, LI_Z, "%s is not a durable function", info.name);
    if (!p && strncmp(info.binding, "c:", 2) != 0)
        return lii_fail(err, LI_E_NOTSUP, LI_DETAIL_NONE, info.name, LI_Z,
                        "%s runs in a separate process, where a replay cannot prevent new steps from running; use "
                        "li_durable_replay_program",
                        info.name);
    memset(head, 0, sizeof *head); /* without a status no list shows it */
    snprintf(head->function, sizeof head->function, "%s", info.name);
    snprintf(head->version, sizeof head->version, "%s", info.full_version);
    return LI_OK;
}

static li_status replay_by(li_engine *engine, li_slice function, li_slice history, const program *p, li_error *err)
{
    lii_durables *r = lii_durables_get(engine);
    li_error own = LI_ERROR_INIT;
    lii_replay *replay;
    li_status status;
    lii_head head;
    lii_live *l;
    li_id id;

    if (!r)
        return lii_fail(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL, 0,
                        "durable functions are not enabled; call li_durable_add for this engine");
    status = check_function(engine, function, p, &head, err);
    if (status != LI_OK)
        return status;
    lii_engine_new_id(engine, &id);
    l = lii_live_new(r, &id, &head);
    if (!l)
        return lii_no_memory(err, "a replay");
    replay = lii_calloc(r->allocator, 1, sizeof *replay);
    l->replay = replay;
    if (replay) {
        lii_table_init(&replay->by_place, r->allocator);
        replay->err = err ? err : &own;
        replay->cap = LII_OPERATIONS_MOST + 1;
        replay->places = lii_calloc(r->allocator, replay->cap, sizeof *replay->places);
    }
    if (replay && replay->places)
        status = lii_history_read(history, r->allocator, take, l, err);
    else
        status = lii_no_memory(err, "a replay");
    pthread_mutex_unlock(&l->lock);
    if (status == LI_OK && p)
        status = run_program(l, p, err);
    else if (status == LI_OK)
        status = run(l, function, err);
    pthread_mutex_lock(&l->lock);
    if (!l->overran)     /* else lii_root_left does it */
        l->x.status = 0; /* nothing remembers it */
    lii_live_close(l);
    return status;
}

li_status li_durable_replay(li_engine *engine, const char *name, size_t name_len, const char *history,
                            size_t history_len, li_error *err)
{
    return replay_by(engine, lii_slice(name, name_len), lii_slice(history, history_len), NULL, err);
}

li_status li_durable_replay_program(li_engine *engine, const char *name, size_t name_len, const char *history,
                                    size_t history_len, li_durable_program run_it, void *user, li_error *err)
{
    program p = { run_it, user };

    return replay_by(engine, lii_slice(name, name_len), lii_slice(history, history_len), &p, err);
}
