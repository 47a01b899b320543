/* turns.c - the invocations of an execution, which this folder calls turns: the input of each, its outcome, and when
 * the next is due. */
#include <stdio.h>

#include "base/log.h"
#include "durable/live.h"

lii_live *lii_live_of(const li_invocation *inv, const char **binding, li_status *status)
{
    lii_durables *r = lii_durables_get(li_invocation_get_engine(inv));

    *status = LI_E_NOT_FOUND;
    if (!r)
        return NULL;
    return lii_live_open(r, lii_invocation_id(inv, binding), status);
}

/* ---- the beginning */

/* An event that a trigger or anybody else sent: from now on it is an execution. */
static lii_live *adopt(li_invocation *inv, li_slice payload, li_status *status)
{
    lii_durables *r = lii_durables_get(li_invocation_get_engine(inv));
    li_durable_event start = LII_EVENT_INIT;
    const char *binding;

    start.payload = payload;
    if (li_invocation_get_tenant(inv))
        start.tenant = lii_slice(li_invocation_get_tenant(inv), LI_Z);
    start.flags = LII_STARTED_ASYNC;
    return lii_live_begin(r, lii_invocation_id(inv, &binding), "",
                          lii_slice(li_invocation_get_function_name(inv), LI_Z),
                          lii_slice(li_invocation_get_version(inv), LI_Z), lii_slice(NULL, 0), &start, status, NULL);
}

static void note_trace(lii_live *l, li_invocation *inv)
{
    lii_buf_clear(&l->trace);
    lii_buf_add_z(&l->trace, li_invocation_get_trace(inv));
}

li_status lii_live_run_timers(lii_live *l, li_error *err)
{
    li_status status;
    lii_events events;

    do {
        lii_events_init(&events, l->registry->allocator);
        status = lii_timers_run(&l->x, lii_durable_now_ms(l->registry->engine), &events);
        if (status == LI_OK && events.n > 0) {
            if (l->has_turn || l->x.pause.state)
                status = lii_live_commit(l, &events, err);
            else
                status = lii_live_note(l, &events, err);
        }
        lii_events_fini(&events);
    } while (status == LI_E_CONFLICT);
    return status;
}

/* It has ended already: the event has to be delivered, and nothing runs. */
static int32_t answer_end(lii_live *l, li_invocation *inv)
{
    if (l->x.status == LI_DURABLE_SUCCEEDED)
        return LI_DONE; /* turn_end has the words */
    li_invocation_fail(inv, "Durable.Ended", "");
    return LI_FAILED;
}

/* A function is invoked by a host that shares the store. Should that die, somebody has to notice: the event is due from
 * time to time, as long as a plain function runs, or a durable one is not known to have begun. */
static int is_watched(const lii_live *l)
{
    const lii_operation *o;

    if (!l->registry->host[0])
        return 0;
    for (o = l->x.open; o; o = o->next_open)
        if (o->type == LII_TYPE_CHAINED_INVOKE && !(o->called->arn.ptr && o->called->host.len))
            return 1;
    return 0;
}

/* As on Lambda each turn of a program has one of its own; that of the first is the event's. A handler in C has the
 * event's in all: it derives from it what it writes. */
static void write_request_id(const lii_live *l, char request_id[LI_ID_TEXT_SIZE])
{
    uint32_t i;
    uint32_t n = l->x.n_events - 1;
    li_id id = l->id;

    for (i = 0; i < sizeof n; i++)
        id.bytes[15 - i] ^= (uint8_t)(n >> 8 * i);
    li_id_format(&id, request_id);
}

enum { RUN_HANDLER = -1 }; /* the result of turn_begin when it has no verdict of its own */

static int32_t turn_begin(li_invocation *inv, int is_event, const char **payload, size_t *len, li_slice *context,
                          char *request_id)
{
    int32_t verdict = RUN_HANDLER;
    const char *binding = "";
    li_status status;
    lii_live *l;

    if (!is_event) { /* what is replayed begins nothing */
        lii_replay_begin(inv);
        return RUN_HANDLER;
    }
    l = lii_live_of(inv, &binding, &status);
    if (l && l->has_turn && (atomic_load(lii_invocation_turn(inv)) || *payload == l->envelope.data)) {
        lii_live_close(l); /* it has begun, and found no environment: it ends */
        return RUN_HANDLER;
    }
    if (!l && status == LI_E_NOT_FOUND)
        l = adopt(inv, lii_slice(*payload, *len), &status);
    if (l) {
        status = lii_live_run_timers(l, NULL);
        if (status == LI_OK && l->x.status == LI_DURABLE_RUNNING)
            status = lii_unwritten_check(l->registry, &l->id);
        if (status == LI_OK)
            status = lii_tenant_keep(l->registry, &l->id, l->x.tenant);
    }
    if (!l || status != LI_OK) { /* the store fails, or memory: later */
        if (l)
            lii_live_close(l);
        li_invocation_fail(inv, "Runtime.Store", li_strerror(status));
        return LI_FAILED;
    }
    if (l->x.status != LI_DURABLE_RUNNING) {
        verdict = answer_end(l, inv);
    } else if (l->x.pause.state) { /* its timers have run, and it sleeps until the next */
        lii_pause_reached(l, NULL);
        verdict = LI_DONE;
    } else if (is_watched(l) && !l->x.owes_turn && l->x.n_news_of_others == 0) {
        l->is_guarded = 1; /* nothing has happened: the function need not run */
        verdict = LI_DONE;
    } else {
        l->has_turn = 1;
        l->is_cut = l->is_lost = 0;
        l->invocation = inv;
        l->turn_ms = lii_durable_now_ms(l->registry->engine);
        /* no turn before had it, in this life or another */
        l->token = (uint64_t)l->x.n_events << 32 | (uint32_t)l->turn_ms;
        l->is_foreign = strncmp(binding, "c:", 2) != 0;
        if (lii_root_open(l) != LI_OK) {
            l->has_turn = 0;
            lii_live_close(l);
            li_invocation_fail(inv, "Runtime.Store", li_strerror(LI_E_NOMEM));
            return LI_FAILED;
        }
        if (l->is_foreign) {
            note_trace(l, inv); /* functions are invoked for it while it runs */
            write_request_id(l, request_id);
            lii_envelope_write(l);
            *payload = l->envelope.data;
            *len = l->envelope.len;
        } else {
            lii_live_take_turn(l); /* a reference: neither its handler nor its end looks for the execution again */
            atomic_store(lii_invocation_turn(inv), l->root);
        }
        *context = l->x.context;
        lii_news_told(&l->x); /* it sees all that is there */
        LII_ASSERT(l->is_foreign || l->root->invocation == inv);
    }
    l->is_out = 1;
    pthread_mutex_unlock(&l->lock); /* its reference is the event's: until it leaves the queue, or sleeps */
    /* its time was over; or the host that wrote its end may have died before it told anybody */
    if (verdict != RUN_HANDLER)
        lii_live_ended(l);
    return verdict;
}

/* ---- the end */

/* The turn has completed, and perhaps with it the execution: one write (DUR-101). */
static li_status write_end(lii_live *l, const lii_turn_outcome *o, uint64_t now_ms)
{
    int is_pending = o->status == LI_DURABLE_RUNNING && !o->has_failed && !l->is_cut;
    int is_stalled = l->is_foreign && is_pending && !lii_execution_waits(&l->x);
    li_durable_event *e;
    lii_events events;
    li_status status;

    LII_ASSERT(l->has_turn && l->invocation);
    LII_ASSERT(!l->replay);
    lii_events_init(&events, l->registry->allocator);
    e = lii_event_begin(&events, LI_DURABLE_INVOCATION_COMPLETED, now_ms);
    e->start_ms = l->turn_ms;
    /* With either flag another invocation is due, also when this is read again. */
    if (l->x.n_news_of_others > 0)
        e->flags |= LII_TURN_HAS_NEWS;
    if (is_stalled)
        e->flags |= LII_TURN_STALLED;
    if (o->has_failed)
        e->error = o->error;
    if (l->is_foreign)
        e->target = lii_slice(li_invocation_get_request_id(l->invocation), LI_Z);
    lii_event_end(&events);
    if (l->x.status == LI_DURABLE_RUNNING && o->status != LI_DURABLE_RUNNING) {
        e = lii_event_begin(&events, o->status, now_ms);
        e->payload = o->result;
        e->error = o->error;
        lii_event_end(&events);
    } else if (l->x.pause.state == LII_PAUSING) {
        li_durable_event pause = lii_pause_event(l, now_ms);

        if (is_stalled)
            pause.flags |= LII_PAUSE_OWES_TURN;
        lii_events_add(&events, &pause);
    }
    status = lii_live_commit(l, &events, NULL);
    lii_events_fini(&events);
    return status;
}

/* When there is something to do if nobody answers before. */
static uint64_t next_look(const lii_live *l, uint64_t now_ms)
{
    enum { WATCH_MS = 5000 };
    uint64_t next = lii_timers_next(&l->x);

    if (next > now_ms + WATCH_MS && is_watched(l))
        return now_ms + WATCH_MS;
    return next;
}

/* When a turn that failed is tried again (DUR-29): 1, 2, 4, 8 s. */
static uint64_t next_turn(const lii_live *l, const lii_turn_outcome *o, uint64_t now_ms)
{
    uint64_t next = next_look(l, now_ms);

    if (l->x.pause.state)
        return next < now_ms ? now_ms : next;
    if (o->has_failed)
        return now_ms + (500u << l->x.failures);
    if (l->x.n_news_of_others > 0 || l->is_cut || l->x.stalls > 0 || next < now_ms)
        return now_ms;
    return next;
}

/* The execution of a turn that ends, with a reference and locked. */
static lii_live *open_turn(li_invocation *inv, li_status *status)
{
    li_durable *root = atomic_exchange(lii_invocation_turn(inv), NULL);
    lii_live *l = root ? root->live : NULL;
    const char *binding;

    if (l) {
        pthread_mutex_lock(&l->lock);
        *status = l->trouble;
        if (*status == LI_OK)
            return l;
        lii_live_close(l);
    }
    return lii_live_of(inv, &binding, status);
}

static uint64_t turn_end(li_invocation *inv, li_slice *answer, int32_t *function_error)
{
    li_engine *engine = li_invocation_get_engine(inv);
    uint64_t now_ms = lii_durable_now_ms(engine);
    uint64_t due_ms = 0;
    int is_over = 0;
    int has_turn, has_missed_turn, sleeps;
    li_status status;
    lii_live *l = open_turn(inv, &status);
    lii_buf text;
    lii_turn_outcome o;
    lii_turn needs;

    if (!l && status == LI_E_CORRUPT) /* its rows are damaged: the others go on */
        return lii_durable_steady(engine, now_ms + 3600000);
    if (!l) /* its rows cannot be read now */
        return lii_durable_steady(engine, now_ms + 1000);
    has_turn = l->has_turn && l->invocation == inv;
    lii_buf_init(&text, l->registry->allocator);
    memset(&o, 0, sizeof o);
    if (has_turn) {
        lii_turn_read(l, *answer, *function_error, &o, &text);
        /* the engine took it for a success */
        if (o.status == LI_DURABLE_FAILED && *function_error == LI_FUNCTION_ERROR_NONE)
            lii_log(lii_failure_logger(li_engine_get_logger(engine)), LI_LOG_ERROR,
                    "%s %s: durable execution failed: %.*s", li_invocation_get_function_name(inv),
                    li_invocation_get_request_id(inv), (int)o.error.len, o.error.ptr ? o.error.ptr : "");
        do { /* a host that lacks the code, or has lost the turn, leaves it to others */
            if (l->is_lost || (o.has_failed && lii_is_without_code(l->registry, o.error)))
                status = LI_E_STATE;
            else
                status = write_end(l, &o, now_ms);
        } while (status == LI_E_CONFLICT);
        if (status != LI_OK) /* it was told its news, and what it made of them is lost */
            l->x.owes_turn = 1;
        l->has_turn = 0;
        lii_root_end(l);
        l->invocation = NULL;
        is_over = l->x.status != LI_DURABLE_RUNNING;
    }
    has_missed_turn = !has_turn && l->x.status == LI_DURABLE_RUNNING && !l->x.pause.state && !l->is_guarded;
    if (status != LI_OK || has_missed_turn) {
        due_ms = now_ms + 1000; /* the disk is full, or a fault struck before the turn: it runs again */
    } else if (l->x.status == LI_DURABLE_RUNNING) {
        due_ms = next_turn(l, &o, now_ms);
        if (!o.has_failed && lii_call_next(&l->x, 0)) {
            if (has_turn)
                note_trace(l, inv);
            lii_calls_later(l->registry, &l->id, 0);
        }
    } else {
        if (l->x.status == LI_DURABLE_SUCCEEDED) {
            *function_error = LI_FUNCTION_ERROR_NONE;
            *answer = l->x.result;
        } else {
            *function_error = LI_FUNCTION_ERROR_UNHANDLED;
            *answer = l->x.error;
        }
        if (!answer->ptr)
            *answer = LII_S("null");
    }
    lii_buf_fini(&text);
    l->is_guarded = 0;
    if (l->x.tenant.ptr)
        lii_tenant_forget(l->registry, &l->id);
    LII_ASSERT(due_ms != 0 || l->x.status != LI_DURABLE_RUNNING); /* a running execution keeps its event */
    sleeps = due_ms && l->is_out;
    if (due_ms)
        l->is_out = 0;
    needs.waits = l->x.open;
    needs.root = l->root;
    needs.known = l->root ? l->root->known : NULL;
    needs.memory = l->x.memory.at;
    pthread_mutex_unlock(&l->lock);
    if (is_over)
        lii_live_ended(l);
    lii_live_end_turn(l, &needs, sleeps);
    return lii_durable_steady(engine, due_ms);
}

/* The event leaves the queue. An execution that still runs had no say in that: its function is gone, or somebody
 * cancelled it. */
static void turn_over(li_engine *engine, const li_id *id, int32_t drop_reason)
{
    lii_durables *r = lii_durables_get(engine);
    li_durable_event e = LII_EVENT_INIT;
    li_status status;
    lii_live *l;
    int is_running, is_out;
    char error[160];

    if (!r)
        return;
    lii_unwritten_forget(r, id);
    l = lii_live_open(r, id, &status);
    if (!l)
        return;
    is_running = l->x.status == LI_DURABLE_RUNNING;
    if (is_running) {
        snprintf(error, sizeof error, "{\"ErrorType\":\"Durable.EventDropped\",\"ErrorMessage\":\"%s\"}",
                 li_drop_name(drop_reason));
        if (drop_reason == LI_DROP_RETRIES_EXHAUSTED || drop_reason == LI_DROP_POISON)
            e.kind = LI_DURABLE_EXECUTION_FAILED;
        else
            e.kind = LI_DURABLE_EXECUTION_STOPPED;
        e.time_ms = lii_durable_now_ms(engine);
        e.error = lii_slice(error, LI_Z);
        while (lii_live_add(l, &e, NULL) == LI_E_CONFLICT && l->x.status == LI_DURABLE_RUNNING)
            continue;
    }
    is_out = l->is_out;
    l->is_out = l->has_turn = 0;
    pthread_mutex_unlock(&l->lock);
    if (is_running)
        lii_live_ended(l);
    if (is_out)
        lii_live_release(l); /* the event's, which turn_end left: its answer was needed until now */
    lii_live_release(l);
}

const lii_turns lii_durable_turns = {
    lii_durable_call,       turn_begin, turn_end, turn_over, lii_head_version, lii_root_left,
    lii_executions_pending, lii_asleep
};

/* ---- others */

li_status lii_live_checkpoint(lii_live *l, lii_update *updates, size_t n, li_error *err)
{
    /* a handler in C, whose turn is about to end */
    int begins_to_wait = !l->is_foreign && n == 1 && updates[0].type == LII_TYPE_WAIT;
    lii_events events;
    li_status status = LI_E_CONFLICT;

    while (status == LI_E_CONFLICT && l->x.status == LI_DURABLE_RUNNING && !l->is_lost) {
        lii_events_init(&events, l->registry->allocator);
        status = lii_updates_check(&l->x, updates, n, lii_durable_now_ms(l->registry->engine), &events, err);
        if (status == LI_OK && events.n > 0) {
            if (begins_to_wait)
                status = lii_live_note(l, &events, err);
            else
                status = lii_live_commit(l, &events, err);
        }
        lii_events_fini(&events);
    }
    if (status == LI_E_CONFLICT)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0, "Invalid checkpoint token");
    return status;
}

/* The kind of event that ends a chained invoke whose execution has ended with this status. */
static int32_t invoke_end_of(int32_t status)
{
    switch (status) {
    case LI_DURABLE_SUCCEEDED:
        return LI_DURABLE_INVOKE_SUCCEEDED;
    case LI_DURABLE_TIMED_OUT:
        return LI_DURABLE_INVOKE_TIMED_OUT;
    case LI_DURABLE_STOPPED:
        return LI_DURABLE_INVOKE_STOPPED;
    default:
        return LI_DURABLE_INVOKE_FAILED;
    }
}

void lii_live_ended(lii_live *l)
{
    lii_durables *r = l->registry;
    char arn[LI_DURABLE_ARN_SIZE], parent[sizeof l->head.parent], error[140];
    li_durable_info info;
    lii_waiter *waiters;
    li_status status = LI_OK;

    pthread_mutex_lock(&l->lock);
    if (l->x.status == LI_DURABLE_RUNNING) { /* it is paused, or only watched */
        pthread_mutex_unlock(&l->lock);
        return;
    }
    memcpy(parent, l->head.parent, sizeof parent);
    /* whoever invokes it begins it anew. Who found it by its name, at another host, does not */
    if (lii_was_refused(&l->x))
        parent[0] = '\0';
    waiters = l->waiters;
    l->waiters = NULL;
    if (parent[0] || waiters)
        lii_live_describe(l, arn, &info);
    pthread_mutex_unlock(&l->lock);                         /* what has ended does not change any more */
    if (parent[0] && info.status == LI_DURABLE_TIMED_OUT) { /* whoever invoked it gets other words (DUR-81) */
        snprintf(
            error, sizeof error,
            "{\"ErrorType\":\"ChainedInvoke.Timeout\",\"ErrorMessage\":\"CHAINED_INVOKE timed out after %llu seconds.\"}",
            (unsigned long long)info.timeout_s);
        info.error = lii_slice(error, LI_Z);
    }
    if (parent[0])
        status = lii_operation_end(r, lii_slice(parent, LI_Z), LII_TYPE_CHAINED_INVOKE, invoke_end_of(info.status),
                                   info.result, info.error, NULL);
    if (lii_will_pass(status))
        lii_end_later(r, &l->id);
    if (waiters)
        lii_waiters_tell(l, waiters, &info);
}

/* Whether there is something to run for. After a heartbeat there is not. */
static int has_reason(const lii_live *l)
{
    return l->x.status != LI_DURABLE_RUNNING || (!l->x.pause.state && (l->x.n_news_of_others > 0 || l->x.owes_turn));
}

void lii_live_wake(lii_live *l)
{
    li_engine *engine = l->registry->engine;
    uint64_t now_ms = lii_durable_now_ms(engine);
    uint64_t due_ms = now_ms;
    int has_turn;
    int is_shared = l->registry->host[0] != '\0';
    int is_there, sleeps;
    li_status status;

    pthread_mutex_lock(&l->lock);
    has_turn = l->has_turn;
    is_there = l->x.status == LI_DURABLE_RUNNING || now_ms < l->x.end_ms + LII_YOUNG_MS;
    sleeps = !has_turn && !has_reason(l);
    if (sleeps)
        due_ms = next_look(l, due_ms);
    pthread_mutex_unlock(&l->lock);
    /* A turn asks for news at its end. An event that is out without one is about to have it, or to be put back; or
     * another host has the turn. Such hosts find each other's events after seconds. */
    status = LI_OK;
    if (!has_turn)
        status = lii_event_move(engine, &l->id, lii_durable_steady(engine, due_ms));
    if (status == LI_E_STATE || (status == LI_E_NOT_FOUND && is_shared && is_there))
        lii_wake_later(l->registry, &l->id, is_shared ? 500 : 1);
    else if (lii_will_pass(status))
        lii_wake_later(l->registry, &l->id, 1000);
    if (status != LI_OK || !sleeps)
        return;
    pthread_mutex_lock(&l->lock);
    sleeps = !has_reason(l);
    pthread_mutex_unlock(&l->lock);
    if (!sleeps) /* an answer came in between, and moved the event before we did */
        lii_live_wake(l);
}
