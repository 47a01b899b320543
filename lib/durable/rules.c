/* rules.c - what may happen in an execution: checkpoints of its function by the table of the service, and timers. */
#include <stdio.h>

#include "base/ascii.h"
#include "base/error.h"
#include "durable/execution.h"

static void put_names(li_durable_event *e, const lii_operation *o)
{
    e->id = o->id;
    e->name = o->name;
    e->sub_type = o->sub_type;
    e->parent_id = o->parent_id;
}

li_durable_event lii_event_of(const lii_operation *o, int32_t kind, uint64_t now_ms)
{
    li_durable_event e = LII_EVENT_INIT;

    e.kind = kind;
    e.time_ms = now_ms;
    put_names(&e, o);
    return e;
}

/* ---- DUR-47: from which states an action may come, what it makes of the operation, and what is said otherwise */

#define FROM(state) (1u << LII_IS_##state)

static const struct rule {
    int8_t type, action;
    int16_t from;
    int32_t kind;
    const char *otherwise;
} rules[] = { { LII_TYPE_STEP, LII_ACT_START, FROM(NEW) | FROM(READY), LI_DURABLE_STEP_STARTED,
                "Invalid current STEP state to start." },
              { LII_TYPE_STEP, LII_ACT_SUCCEED, FROM(NEW) | FROM(STARTED) | FROM(READY), LI_DURABLE_STEP_SUCCEEDED,
                "Invalid current STEP state to close." },
              { LII_TYPE_STEP, LII_ACT_FAIL, FROM(NEW) | FROM(STARTED) | FROM(READY), LI_DURABLE_STEP_FAILED,
                "Invalid current STEP state to close." },
              { LII_TYPE_STEP, LII_ACT_RETRY, FROM(NEW) | FROM(STARTED) | FROM(READY), LI_DURABLE_STEP_FAILED,
                "Invalid current STEP state to re-attempt." },
              { LII_TYPE_WAIT, LII_ACT_START, FROM(NEW), LI_DURABLE_WAIT_STARTED,
                "Cannot start a WAIT that already exist." },
              { LII_TYPE_WAIT, LII_ACT_CANCEL, FROM(STARTED), LI_DURABLE_WAIT_CANCELLED,
                "Cannot cancel a WAIT that does not exist or has already completed." },
              { LII_TYPE_CALLBACK, LII_ACT_START, FROM(NEW), LI_DURABLE_CALLBACK_STARTED,
                "Cannot start a CALLBACK that already exist." },
              { LII_TYPE_CHAINED_INVOKE, LII_ACT_START, FROM(NEW), LI_DURABLE_INVOKE_STARTED,
                "Cannot start a CHAINED_INVOKE that already exist." },
              { LII_TYPE_CONTEXT, LII_ACT_START, FROM(NEW), LI_DURABLE_CONTEXT_STARTED,
                "Cannot start a CONTEXT that already exist." },
              { LII_TYPE_CONTEXT, LII_ACT_SUCCEED, FROM(STARTED), LI_DURABLE_CONTEXT_SUCCEEDED,
                "Invalid current CONTEXT state to close." },
              { LII_TYPE_CONTEXT, LII_ACT_FAIL, FROM(STARTED), LI_DURABLE_CONTEXT_FAILED,
                "Invalid current CONTEXT state to close." },
              { LII_TYPE_EXECUTION, LII_ACT_SUCCEED, FROM(NEW), LI_DURABLE_EXECUTION_SUCCEEDED, "" },
              { LII_TYPE_EXECUTION, LII_ACT_FAIL, FROM(NEW), LI_DURABLE_EXECUTION_FAILED, "" } };

static const struct rule *rule_of(const lii_update *u)
{
    size_t i;

    for (i = 0; i < sizeof rules / sizeof rules[0]; i++)
        if (rules[i].type == u->type && rules[i].action == u->action)
            return &rules[i];
    return NULL;
}

/* ---- one batch: an id occurs once in it, or starts and ends (DUR-48) */

typedef struct batch {
    const lii_execution *x;
    const lii_update *updates;
    size_t n;
    size_t n_new;
    size_t bytes;
    lii_table started; /* id -> its update, of this batch */
} batch;

static int differs(li_slice given, li_slice known)
{
    return given.ptr && !lii_slice_equal(given, known);
}

static const char *wrong_parent(const batch *b, const lii_update *u)
{
    const lii_update *started;
    const lii_operation *parent;

    if (!u->parent_id.ptr)
        return NULL;
    started = lii_table_get(&b->started, u->parent_id.ptr, u->parent_id.len);
    if (started && started->type == LII_TYPE_CONTEXT)
        return NULL;
    parent = lii_operation_find(b->x, u->parent_id);
    if (!started && parent && parent->type == LII_TYPE_CONTEXT)
        return NULL;
    return "Invalid parent operation id.";
}

/* DUR-49 */
static const char *wrong_names(const lii_operation *o, const lii_update *u)
{
    if (!o)
        return NULL;
    if (u->type != o->type)
        return "Inconsistent operation type.";
    if (differs(u->sub_type, o->sub_type))
        return "Inconsistent operation subtype.";
    if (differs(u->name, o->name))
        return "Inconsistent operation name.";
    if (differs(u->parent_id, o->parent_id))
        return "Inconsistent parent operation id.";
    return NULL;
}

enum { CALLBACK_MOST_S = 99999999 };

/* DUR-50, and options that an action needs. */
static const char *wrong_content(const lii_update *u)
{
    if (u->action == LII_ACT_FAIL && u->payload.ptr)
        return "Cannot provide a Payload for FAIL action.";
    if (u->action == LII_ACT_SUCCEED && u->error.ptr)
        return "Cannot provide an Error for SUCCEED action.";
    if (u->action == LII_ACT_RETRY && u->payload.ptr && u->error.ptr)
        return "Cannot provide both error and payload to RETRY a STEP.";
    if (u->action == LII_ACT_RETRY && (!u->has_options || u->seconds < 1 || u->seconds > LII_WAIT_MOST_S))
        return "Invalid StepOptions for the given action.";
    if (u->type == LII_TYPE_WAIT && u->action == LII_ACT_START && (!u->has_options || u->seconds < 1))
        return "Update for WAIT operation requires WaitOptions.";
    if (u->type == LII_TYPE_WAIT && u->seconds > LII_WAIT_MOST_S)
        return "WaitSeconds must be between 1 and 31622400.";
    if (u->type == LII_TYPE_CHAINED_INVOKE && u->function.len == 0)
        return "Update for CHAINED_INVOKE operation requires ChainedInvokeOptions.";
    if (u->type == LII_TYPE_CALLBACK && (u->seconds > CALLBACK_MOST_S || u->heartbeat_s > CALLBACK_MOST_S))
        return "TimeoutSeconds and HeartbeatTimeoutSeconds must be between 0 and 99999999.";
    if (u->type == LII_TYPE_CHAINED_INVOKE && u->payload.len > LII_PAYLOAD_MOST)
        return "CHAINED_INVOKE input payload size must be less than or equal to 1048576 bytes.";
    if (u->type != LII_TYPE_EXECUTION && u->payload.len > LII_PAYLOAD_MOST)
        return "Payload size must be less than or equal to 1048576 bytes.";
    if (u->error.len > LII_PAYLOAD_MOST)
        return "Error payload size must be less than or equal to 1048576 bytes.";
    return NULL;
}

/* DUR-52: what the service's model lets texts have. Names of handlers in C may be of any language; for others
 * checkpoint.c looks at them. */
static const char *wrong_text(const lii_update *u)
{
    if (!lii_is_word(u->id, 64, "-_"))
        return "Id must have 1 to 64 characters of [a-zA-Z0-9-_].";
    if (u->name.ptr && (u->name.len < 1 || u->name.len > 256))
        return "Name must have 1 to 256 characters.";
    if (u->sub_type.ptr && !lii_is_word(u->sub_type, 32, "-_"))
        return "SubType must have 1 to 32 characters of [a-zA-Z0-9-_].";
    if (u->tenant.ptr && !lii_is_word(u->tenant, 256, "._:/=+-@ "))
        return "TenantId must be 1 to 256 characters matching [a-zA-Z0-9._:/=+-@ ].";
    return NULL;
}

static li_status add_event(const lii_update *u, const struct rule *rule, const lii_operation *o, uint64_t now_ms,
                           lii_events *events)
{
    li_durable_event *e = lii_event_begin(events, rule->kind, now_ms);

    if (u->type != LII_TYPE_EXECUTION) {
        e->id = u->id;
        if (o) { /* those of its start, where this update has none */
            e->name = o->name;
            e->sub_type = o->sub_type;
            e->parent_id = o->parent_id;
        } else {
            e->name = u->name;
            e->sub_type = u->sub_type;
            e->parent_id = u->parent_id;
        }
    }
    e->payload = u->payload;
    e->error = u->error;
    e->seconds = u->seconds;
    e->heartbeat_s = u->heartbeat_s;
    e->target = u->function;
    e->arn = u->arn;
    e->version = u->version;
    e->tenant = u->tenant;
    e->trace = u->trace;
    e->client_context = u->context;
    e->flags = u->replays_children != 0;
    if (u->type == LII_TYPE_STEP && u->action != LII_ACT_START)
        e->attempt = o ? o->attempt + 1 : 1;
    if (u->action == LII_ACT_RETRY && !u->error.ptr) /* a condition that is polled (DUR-51) */
        e->kind = LI_DURABLE_STEP_SUCCEEDED;
    return lii_event_end(events);
}

static const char *wrong_execution_update(const batch *b, size_t i)
{
    const lii_update *u = &b->updates[i];

    if (i + 1 < b->n)
        return "EXECUTION checkpoint must be the last update.";
    if (u->payload.len > b->x->output_most)
        return LII_OUTPUT_TOO_LARGE;
    if (u->action == LII_ACT_RETRY) /* there is no such rule */
        return NULL;
    return wrong_content(u);
}

/* One request may update an operation twice only to start a step or a context, and then to end it. */
static int may_follow(const lii_update *before, const lii_update *u)
{
    if (before->type != LII_TYPE_STEP && before->type != LII_TYPE_CONTEXT)
        return 0;
    return before->action == LII_ACT_START && u->action != LII_ACT_START;
}

/* What is wrong with an update, as the service says it; NULL: nothing. */
static const char *check(batch *b, size_t i, const struct rule *rule, const lii_operation *o)
{
    const lii_update *u = &b->updates[i];
    const lii_update *before = NULL;
    const char *wrong = NULL;
    unsigned state = o ? (unsigned)o->state : LII_IS_NEW;

    if (u->type == LII_TYPE_EXECUTION)
        return wrong_execution_update(b, i);
    if (!o)
        wrong = wrong_text(u);
    if (wrong)
        return wrong;
    if (b->n > 1)
        before = lii_table_get(&b->started, u->id.ptr, u->id.len);
    if (before && !may_follow(before, u))
        return "Cannot update the same operation twice in a single request.";
    wrong = wrong_parent(b, u);
    if (!wrong)
        wrong = wrong_names(o, u);
    if (wrong)
        return wrong;
    if (!rule)
        return "Invalid action for the given operation type.";
    if (before)
        state = before->type == u->type ? LII_IS_STARTED : LII_IS_END;
    if (!(rule->from & (1 << state)))
        return rule->otherwise;
    if (!o && !before)
        b->n_new++;
    b->bytes += u->payload.len + u->error.len;
    if (b->x->n + b->n_new > LII_OPERATIONS_MOST)
        return "An execution can have at most 3000 operations.";
    if (b->x->written + b->bytes > LII_WRITTEN_MOST)
        return "An execution can write at most 104857600 bytes.";
    return wrong_content(u);
}

li_status lii_updates_check(const lii_execution *x, const lii_update *updates, size_t n, uint64_t now_ms,
                            lii_events *events, li_error *err)
{
    li_status status = LI_OK;
    batch b;
    size_t i;

    memset(&b, 0, sizeof b);
    b.x = x;
    b.updates = updates;
    b.n = n;
    lii_table_init(&b.started, x->allocator);
    for (i = 0; i < n && status == LI_OK; i++) {
        const lii_update *u = &updates[i];
        const lii_operation *o = lii_operation_find(x, u->id);
        const struct rule *rule = rule_of(u);
        const char *wrong = check(&b, i, rule, o);

        if (wrong)
            status = lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, u->id.ptr, u->id.len, "%s", wrong);
        else if (!rule)
            status = lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, u->id.ptr, u->id.len, "Invalid EXECUTION action.");
        else if (add_event(u, rule, o, now_ms, events) != LI_OK ||
                 (u->id.len > 0 && i + 1 < n &&
                  lii_table_put(&b.started, u->id.ptr, u->id.len, (void *)(uintptr_t)u, NULL) != LI_OK))
            status = lii_no_memory(err, "a checkpoint");
    }
    lii_table_fini(&b.started);
    return status;
}

/* ---- timers */

static uint64_t earlier(uint64_t a, uint64_t b)
{
    if (a == 0 || (b != 0 && b < a))
        return b;
    return a;
}

uint64_t lii_execution_end(const lii_execution *x)
{
    uint64_t most = x->start_ms + LII_WAIT_MOST_S * 1000ull;
    uint64_t end = x->start_ms + x->timeout_s * 1000 + x->pause.longer_ms;
    int stands_still = x->pause.state == LII_PAUSED && !(x->pause.flags & LI_DURABLE_TIMEOUT_RUNS);

    if (stands_still || end > most)
        return most;
    return end;
}

uint64_t lii_timers_next(const lii_execution *x)
{
    const lii_operation *o;
    uint64_t next = lii_execution_end(x);

    for (o = x->open; o; o = o->next_open)
        next = earlier(next, earlier(o->due_ms, o->heartbeat_ms));
    return next ? next : 1;
}

int lii_execution_waits(const lii_execution *x)
{
    const lii_operation *o;

    for (o = x->open; o; o = o->next_open)
        if (o->state == LII_IS_PENDING ||
            (o->state == LII_IS_STARTED && o->type != LII_TYPE_STEP && o->type != LII_TYPE_CONTEXT))
            return 1;
    return x->n_news_of_others > 0;
}

/* What becomes of an operation whose time has come. The texts are the service's (DUR-73, 81). */
static li_status run_timer(const lii_operation *o, uint64_t now_ms, lii_events *events)
{
    li_durable_event *e = lii_event_begin(events, LI_DURABLE_WAIT_SUCCEEDED, now_ms);
    lii_buf text;
    li_status status;

    put_names(e, o);
    if (o->type == LII_TYPE_WAIT)
        e->seconds = (o->due_ms - o->start_ms) / 1000;
    if (o->type == LII_TYPE_STEP)
        e->kind = LII_EVENT_STEP_READY;
    lii_buf_init(&text, events->rows.allocator);
    if (o->type == LII_TYPE_CALLBACK) {
        int is_beat = o->due_ms == 0 || (o->heartbeat_ms != 0 && o->heartbeat_ms < o->due_ms);

        e->kind = LI_DURABLE_CALLBACK_TIMED_OUT;
        if (is_beat)
            e->error =
                LII_S("{\"ErrorType\":\"Callback.Heartbeat\",\"ErrorMessage\":\"Callback timed out on heartbeat\"}");
        else
            e->error = LII_S("{\"ErrorType\":\"Callback.Timeout\",\"ErrorMessage\":\"Callback timed out\"}");
    } else if (o->type == LII_TYPE_CHAINED_INVOKE) {
        e->kind = LI_DURABLE_INVOKE_TIMED_OUT;
        lii_buf_addf(
            &text,
            "{\"ErrorType\":\"ChainedInvoke.Timeout\",\"ErrorMessage\":\"CHAINED_INVOKE timed out after %llu seconds.\"}",
            (unsigned long long)((o->due_ms - o->start_ms) / 1000));
        e->error = lii_slice(text.data, text.len);
    }
    status = text.status;
    if (status == LI_OK)
        status = lii_event_end(events);
    lii_buf_fini(&text);
    return status;
}

static uint64_t due_of(const lii_operation *o)
{
    return earlier(o->due_ms, o->heartbeat_ms);
}

/* The next one that is due, behind another: by time, and then in the order of their start. */
static const lii_operation *next_due(const lii_execution *x, uint64_t now_ms, const lii_operation *last)
{
    const lii_operation *o;
    const lii_operation *found = NULL;

    for (o = x->open; o; o = o->next_open) {
        uint64_t due = due_of(o);

        if (due == 0 || due > now_ms || due > lii_execution_end(x))
            continue;
        if (last && (due < due_of(last) || (due == due_of(last) && o->number <= last->number)))
            continue;
        if (!found || due < due_of(found) || (due == due_of(found) && o->number < found->number))
            found = o;
    }
    return found;
}

static li_status run_end(const lii_execution *x, uint64_t now_ms, lii_events *events)
{
    char error[100];

    snprintf(error, sizeof error, "{\"ErrorMessage\":\"Execution timed out after %llu seconds.\"}",
             (unsigned long long)x->timeout_s);
    lii_event_begin(events, LI_DURABLE_EXECUTION_TIMED_OUT, now_ms)->error = lii_slice(error, LI_Z);
    return lii_event_end(events);
}

li_status lii_timers_run(const lii_execution *x, uint64_t now_ms, lii_events *events)
{
    const lii_operation *o = NULL;
    li_status status = LI_OK;

    if (x->status != LI_DURABLE_RUNNING)
        return LI_OK;
    while (status == LI_OK && (o = next_due(x, now_ms, o)) != NULL)
        status = run_timer(o, now_ms, events);
    if (status != LI_OK || now_ms < lii_execution_end(x))
        return status;
    return run_end(x, now_ms, events);
}
