/* history.c - applies the events of an execution to its operations. The state of every step, wait, callback and chained
 * invoke is derived from the history here, and nothing else is stored. */
#include "durable/execution.h"

#define NAME(name) #name,
const char *const lii_operation_names[] = { "", LII_OPERATION_MAP(NAME) NULL };
const char *const lii_action_names[] = { "", LII_ACTION_MAP(NAME) NULL };
const char *const lii_state_names[] = { "", LII_STATE_MAP(NAME) NULL };

#define TEXT(constant, value, text) if (number == (value)) return text;
const char *li_durable_status_name(int32_t number)
{
    LI_DURABLE_STATUS_MAP(TEXT)
    return "";
}

const char *li_durable_event_name(int32_t number)
{
    LI_DURABLE_EVENT_MAP(TEXT)
    return "";
}

/* ---- operations */

enum { FIRST_BYTES = 544 }; /* a step or two */

void lii_execution_init(lii_execution *x, const li_allocator *allocator)
{
    memset(x, 0, sizeof *x);
    x->allocator = allocator;
    x->last = x->unwritten = &x->first;
    x->last_news = &x->news;
    lii_table_init(&x->by_id, allocator);
    lii_chunks_init(&x->memory, allocator, FIRST_BYTES);
    x->operations = x->few;
    x->cap = LII_FEW;
}

void lii_execution_fini(lii_execution *x)
{
    lii_chunks_fini(&x->memory);
    if (x->cap > LII_FEW)
        lii_free(x->allocator, x->operations);
    lii_table_fini(&x->by_id);
}

/* A few ids are told apart by their length and three of their signs, as a rule. */
static uint32_t sign_of(li_slice id)
{
    const unsigned char *at = (const unsigned char *)id.ptr;

    if (id.len == 0)
        return 0;
    return at[0] | (uint32_t)at[id.len / 2] << 8 | (uint32_t)at[id.len - 1] << 16 | (uint32_t)id.len << 24;
}

lii_operation *lii_operation_find(const lii_execution *x, li_slice id)
{
    uint32_t sign;
    size_t i;

    if (!id.ptr)
        return NULL;
    if (x->n > LII_FEW)
        return lii_table_get(&x->by_id, id.ptr, id.len);
    sign = sign_of(id);
    for (i = x->n; i > 0; i--)
        if (x->signs[i - 1] == sign && lii_slice_equal(x->operations[i - 1]->id, id))
            return x->operations[i - 1];
    return NULL;
}

static li_status index_operation(lii_execution *x, lii_operation *o)
{
    li_status status = LI_OK;
    size_t i;

    if (x->n < LII_FEW) {
        x->signs[x->n] = sign_of(o->id);
        return LI_OK;
    }
    if (x->n == LII_FEW)
        status = lii_table_reserve(&x->by_id, LII_FEW + 1);
    for (i = 0; x->n == LII_FEW && status == LI_OK && i < LII_FEW; i++)
        status = lii_table_put(&x->by_id, x->operations[i]->id.ptr, x->operations[i]->id.len, x->operations[i], NULL);
    if (status != LI_OK)
        return status;
    return lii_table_put(&x->by_id, o->id.ptr, o->id.len, o, NULL);
}

/* Which type an event's operation is of, and the state that it brings. */
static const struct {
    int8_t type, state;
} said[] = { [LI_DURABLE_STEP_STARTED] = { LII_TYPE_STEP, LII_IS_STARTED },
             [LI_DURABLE_STEP_SUCCEEDED] = { LII_TYPE_STEP, LII_IS_SUCCEEDED },
             [LI_DURABLE_STEP_FAILED] = { LII_TYPE_STEP, LII_IS_FAILED },
             [LI_DURABLE_WAIT_STARTED] = { LII_TYPE_WAIT, LII_IS_STARTED },
             [LI_DURABLE_WAIT_SUCCEEDED] = { LII_TYPE_WAIT, LII_IS_SUCCEEDED },
             [LI_DURABLE_WAIT_CANCELLED] = { LII_TYPE_WAIT, LII_IS_CANCELLED },
             [LI_DURABLE_CALLBACK_STARTED] = { LII_TYPE_CALLBACK, LII_IS_STARTED },
             [LI_DURABLE_CALLBACK_SUCCEEDED] = { LII_TYPE_CALLBACK, LII_IS_SUCCEEDED },
             [LI_DURABLE_CALLBACK_FAILED] = { LII_TYPE_CALLBACK, LII_IS_FAILED },
             [LI_DURABLE_CALLBACK_TIMED_OUT] = { LII_TYPE_CALLBACK, LII_IS_TIMED_OUT },
             [LI_DURABLE_INVOKE_STARTED] = { LII_TYPE_CHAINED_INVOKE, LII_IS_STARTED },
             [LI_DURABLE_INVOKE_SUCCEEDED] = { LII_TYPE_CHAINED_INVOKE, LII_IS_SUCCEEDED },
             [LI_DURABLE_INVOKE_FAILED] = { LII_TYPE_CHAINED_INVOKE, LII_IS_FAILED },
             [LI_DURABLE_INVOKE_TIMED_OUT] = { LII_TYPE_CHAINED_INVOKE, LII_IS_TIMED_OUT },
             [LI_DURABLE_INVOKE_STOPPED] = { LII_TYPE_CHAINED_INVOKE, LII_IS_STOPPED },
             [LI_DURABLE_CONTEXT_STARTED] = { LII_TYPE_CONTEXT, LII_IS_STARTED },
             [LI_DURABLE_CONTEXT_SUCCEEDED] = { LII_TYPE_CONTEXT, LII_IS_SUCCEEDED },
             [LI_DURABLE_CONTEXT_FAILED] = { LII_TYPE_CONTEXT, LII_IS_FAILED },
             [LII_EVENT_HEARTBEAT] = { LII_TYPE_CALLBACK, LII_IS_STARTED },
             [LII_EVENT_STEP_READY] = { LII_TYPE_STEP, LII_IS_READY },
             [LII_EVENT_INVOKED] = { LII_TYPE_CHAINED_INVOKE, LII_IS_STARTED } };

/* Twice as many operations; they leave the place for a few. */
static void grow(lii_execution *x)
{
    int are_few = x->cap == LII_FEW;
    lii_operation **operations =
        lii_realloc(x->allocator, are_few ? NULL : x->operations, x->cap * 2 * sizeof(lii_operation *));

    if (!operations)
        return;
    if (are_few)
        memcpy(operations, x->few, sizeof x->few);
    x->operations = operations;
    x->cap *= 2;
}

/* Room for one more operation, so that what follows cannot fail. */
static lii_operation *operation_new(lii_execution *x, const li_durable_event *e)
{
    int8_t type = said[e->kind].type;
    size_t size = sizeof(lii_operation);
    lii_operation *o;

    if (type == LII_TYPE_CALLBACK || type == LII_TYPE_CHAINED_INVOKE)
        size += sizeof(lii_called);
    o = lii_chunks_get(&x->memory, size);
    if (o)
        memset(o, 0, size);
    if (o && x->n == x->cap)
        grow(x);
    if (o)
        o->id = e->id;
    if (!o || x->n == x->cap || index_operation(x, o) != LI_OK)
        return NULL;
    o->number = (uint32_t)x->n;
    x->operations[x->n++] = o;
    o->type = type;
    if (size > sizeof *o)
        o->called = (lii_called *)(o + 1);
    o->name = e->name;
    o->sub_type = e->sub_type;
    o->parent_id = e->parent_id;
    o->start_ms = e->time_ms;
    return o;
}

static void open_or_close(lii_execution *x, lii_operation *o, int is_open)
{
    if (o->is_open == is_open)
        return;
    o->is_open = (int8_t)is_open;
    if (is_open) {
        o->prev_open = NULL;
        o->next_open = x->open;
        if (x->open)
            x->open->prev_open = o;
        x->open = o;
        return;
    }
    if (o->next_open)
        o->next_open->prev_open = o->prev_open;
    if (o->prev_open)
        o->prev_open->next_open = o->next_open;
    else
        x->open = o->next_open;
}

/* A function knows what it checkpoints; the rest comes from timers and others (DUR-23). */
static int is_of_others(const lii_operation *o)
{
    if (o->state <= LII_IS_STARTED || o->state == LII_IS_PENDING)
        return 0;
    if (o->type == LII_TYPE_WAIT)
        return o->state == LII_IS_SUCCEEDED;
    if (o->type == LII_TYPE_STEP)
        return o->state == LII_IS_READY;
    return o->type == LII_TYPE_CALLBACK || o->type == LII_TYPE_CHAINED_INVOKE;
}

static void note_news(lii_execution *x, lii_operation *o)
{
    if (!o->is_news) {
        o->next_news = NULL;
        *x->last_news = o;
        x->last_news = &o->next_news;
    }
    if (o->is_news != LII_NEWS_OF_OTHERS && is_of_others(o)) {
        o->is_news = LII_NEWS_OF_OTHERS;
        x->n_news_of_others++;
    } else if (!o->is_news) {
        o->is_news = LII_NEWS_OF_ITS_OWN;
    }
}

void lii_news_told(lii_execution *x)
{
    lii_operation *o;

    for (o = x->news; o; o = o->next_news)
        o->is_news = 0;
    x->news = NULL;
    x->last_news = &x->news;
    x->n_news_of_others = 0;
}

int lii_event_is_of_turn(int32_t kind)
{
    if (kind >= LI_DURABLE_INVOCATION_COMPLETED && kind <= LI_DURABLE_CALLBACK_STARTED)
        return kind != LI_DURABLE_WAIT_SUCCEEDED;
    if (kind >= LI_DURABLE_CONTEXT_STARTED && kind <= LI_DURABLE_CONTEXT_FAILED)
        return 1;
    return kind == LI_DURABLE_INVOKE_STARTED;
}

static void apply(lii_execution *x, lii_operation *o, const li_durable_event *e)
{
    int is_over;

    if (e->kind == LII_EVENT_INVOKED) {
        if (o->called)
            o->called->host = e->version;
        return;
    }
    o->state = said[e->kind].state;
    if (o->type != LII_TYPE_WAIT) /* of one that has ended it is still told */
        o->due_ms = 0;
    o->heartbeat_ms = 0;
    if (e->kind == LII_EVENT_HEARTBEAT) {
        o->due_ms = e->seconds; /* as it was */
        if (o->heartbeat_s)
            o->heartbeat_ms = e->time_ms + o->heartbeat_s * 1000;
        return;
    }
    if (e->kind == LI_DURABLE_STEP_SUCCEEDED || e->kind == LI_DURABLE_STEP_FAILED) {
        o->attempt = e->attempt;
        if (e->seconds > 0)
            o->state = LII_IS_PENDING;
    }
    if (e->seconds > 0 && (o->state == LII_IS_STARTED || o->state == LII_IS_PENDING))
        o->due_ms = e->time_ms + e->seconds * 1000;
    if (e->heartbeat_s > 0) {
        o->heartbeat_s = e->heartbeat_s;
        o->heartbeat_ms = e->time_ms + e->heartbeat_s * 1000;
    }
    if (o->called && (e->kind == LI_DURABLE_CALLBACK_STARTED || e->kind == LI_DURABLE_INVOKE_STARTED)) {
        o->called->target = e->target;
        o->called->arn = e->arn;
        o->called->input = e->payload;
        o->called->tenant = e->tenant;
        o->called->trace = e->trace;
        o->called->context = e->client_context;
    } else if (e->kind != LII_EVENT_STEP_READY && o->state != LII_IS_STARTED) {
        o->result = e->payload;
        o->error = e->error;
    }
    if (e->flags)
        o->replays_children = 1;
    is_over = o->state > LII_IS_READY;
    o->end_ms = is_over ? e->time_ms : 0;
    open_or_close(x, o, !is_over);
    note_news(x, o);
    if (lii_event_is_of_turn(e->kind)) /* until it has ended: a crash may have cut it off */
        x->owes_turn = 1;
}

static uint64_t paused_for(const lii_execution *x, uint64_t now_ms)
{
    if (x->pause.state == LII_PAUSED && now_ms > x->pause.began_ms)
        return now_ms - x->pause.began_ms;
    return 0;
}

static void apply_pause(lii_execution *x, const li_durable_event *e)
{
    if (e->kind == LI_DURABLE_EXECUTION_PAUSED || e->kind == LII_EVENT_PAUSE_ASKED) {
        if (e->kind == LII_EVENT_PAUSE_ASKED)
            x->pause.state = LII_PAUSING;
        else
            x->pause.state = LII_PAUSED;
        x->pause.flags = e->flags;
        x->pause.asked_ms = e->start_ms;
        x->pause.began_ms = e->time_ms;
        x->pause.reason = e->payload;
        x->pause.token = e->tenant;
        if (e->flags & LII_PAUSE_OWES_TURN)
            x->owes_turn = 1;
        return;
    }
    if (!(x->pause.flags & LI_DURABLE_TIMEOUT_RUNS))
        x->pause.longer_ms += paused_for(x, e->time_ms);
    x->pause.total_ms += paused_for(x, e->time_ms);
    x->pause.state = 0;
    x->pause.resume_token = e->tenant;
    x->pause.resumed_ms = e->time_ms;
}

static int is_pause(int32_t kind)
{
    return kind == LI_DURABLE_EXECUTION_PAUSED || kind == LI_DURABLE_EXECUTION_RESUMED ||
           kind == LII_EVENT_PAUSE_ASKED || kind == LII_EVENT_PAUSE_CANCELLED;
}

static void apply_to_whole(lii_execution *x, const li_durable_event *e)
{
    if (is_pause(e->kind)) {
        apply_pause(x, e);
    } else if (e->kind == LI_DURABLE_EXECUTION_STARTED) {
        x->owes_turn = 1;
        x->status = LI_DURABLE_RUNNING;
        x->start_ms = e->time_ms;
        x->timeout_s = e->seconds;
        x->input = e->payload;
        x->tenant = e->tenant;
        x->trace = e->trace;
        x->context = e->client_context;
        if (e->flags & LII_STARTED_ASYNC)
            x->output_most = LII_PAYLOAD_MOST;
        else
            x->output_most = LII_OUTPUT_MOST;
    } else if (e->kind == LI_DURABLE_INVOCATION_COMPLETED) {
        if (e->flags & LII_TURN_STALLED) {
            x->stalls++;
        } else {
            x->stalls = 0;
            x->failures = e->error.ptr ? x->failures + 1 : 0;
        }
        if (x->pause.state != LII_PAUSED)
            x->owes_turn = e->error.ptr != NULL || e->flags != 0;
        if (x->is_loading)
            lii_news_told(x);
    } else {
        x->pause.total_ms += paused_for(x, e->time_ms);
        x->pause.state = 0;
        x->status = e->kind; /* the same numbers */
        x->end_ms = e->time_ms;
        x->result = e->payload;
        x->error = e->error;
    }
}

/* ---- invariants. They hold for any history, even a damaged one. */

static void check_open_operations(const lii_execution *x)
{
    const lii_operation *o;
    size_t n_flagged = 0;
    size_t n_listed = 0;
    size_t i;

    for (i = 0; i < x->n; i++)
        if (x->operations[i]->is_open)
            n_flagged++;
    LII_ASSERT(!x->open || !x->open->prev_open);
    for (o = x->open; o; o = o->next_open) {
        LII_ASSERT(!o->next_open || o->next_open->prev_open == o);
        LII_ASSERT(o->is_open && o->state <= LII_IS_READY);
        n_listed++;
    }
    LII_ASSERT(n_listed == n_flagged);
}

static void check_news(const lii_execution *x)
{
    lii_operation *const *link;
    size_t n_flagged = 0;
    size_t n_listed = 0;
    size_t n_of_others = 0;
    size_t i;

    for (i = 0; i < x->n; i++)
        if (x->operations[i]->is_news)
            n_flagged++;
    for (link = &x->news; *link; link = &(*link)->next_news) {
        n_listed++;
        if ((*link)->is_news == LII_NEWS_OF_OTHERS)
            n_of_others++;
    }
    LII_ASSERT(link == x->last_news);
    LII_ASSERT(n_listed == n_flagged);
    LII_ASSERT(n_of_others == x->n_news_of_others);
}

/* The operations of a long execution are not walked, because this runs after each event. */
static void check_execution(const lii_execution *x)
{
    enum { OPERATIONS_WALKED = 2 * LII_FEW };
    size_t i;

    LII_ASSERT(x->n <= x->cap);
    LII_ASSERT(x->n <= LII_FEW || x->by_id.count == x->n);
    LII_ASSERT(x->n_news_of_others <= x->n);
    LII_ASSERT(*x->last == NULL);
    if (x->n > OPERATIONS_WALKED)
        return;
    for (i = 0; i < x->n; i++) {
        const lii_operation *o = x->operations[i];

        LII_ASSERT(o->number == i);
        LII_ASSERT(lii_operation_find(x, o->id) == o);
        if (o->type == LII_TYPE_CALLBACK || o->type == LII_TYPE_CHAINED_INVOKE)
            LII_ASSERT(o->called);
    }
    check_open_operations(x);
    check_news(x);
}

/* ---- adding events */

static int is_of_operation(const li_durable_event *e)
{
    return e->kind < (int)(sizeof said / sizeof said[0]) && said[e->kind].type && e->id.ptr;
}

/* given: the event as it was written, or NULL. */
static li_status take(lii_execution *x, li_slice row, li_durable_event *given)
{
    lii_past *past = lii_chunks_get(&x->memory, sizeof *past + row.len);
    lii_operation *o = NULL;
    li_durable_event read;
    li_durable_event *e = given ? given : &read;
    int is_whole;

    if (!past)
        return LI_E_NOMEM;
    past->next = NULL;
    past->len = row.len;
    memcpy(past->bytes, row.ptr, row.len);
    if (given)
        lii_event_point_texts(given, lii_slice(past->bytes, row.len));
    else if (lii_event_row_read(lii_slice(past->bytes, row.len), &read) != 0)
        return LI_E_CORRUPT;
    if (e->kind <= 0)
        return LI_E_CORRUPT;
    is_whole = e->kind <= LI_DURABLE_INVOCATION_COMPLETED || is_pause(e->kind);
    if (!is_whole) {
        if (!is_of_operation(e))
            return LI_E_CORRUPT;
        o = lii_operation_find(x, e->id);
        if (!o)
            o = operation_new(x, e);
        if (!o)
            return LI_E_NOMEM;
    }
    *x->last = past; /* one that is not stored, too: operations point into it */
    x->last = &past->next;
    if (lii_event_is_stored(row)) {
        x->n_events++;
        x->written += row.len;
    }
    if (o)
        apply(x, o, e);
    else
        apply_to_whole(x, e);
    if (LII_ASSERTIONS)
        check_execution(x);
    return LI_OK;
}

li_status lii_execution_add(lii_execution *x, li_slice row)
{
    return take(x, row, NULL);
}

li_status lii_execution_take(lii_execution *x, lii_events *events)
{
    li_status status = events->rows.status;
    size_t at = 0;
    li_slice row;

    while (status == LI_OK && lii_events_next(events, &at, &row)) {
        li_durable_event *given = at == events->rows.len ? &events->last : NULL;

        status = take(x, row, given);
    }
    return status;
}
