/* sender.c - sends a record to its destination, and decides what follows a failure. Functions (delivery.c), queued
 * records (undelivered.c), triggers and mappings all use it, so that the settings delivery.*, the destination's backlog,
 * the fault plan and the health check treat their records alike. extend.h has the interface.
 *
 * A call makes one attempt. With delivery.queued, it then hands a refused record to the engine's queue. An engine that
 * keeps records also does so with any record that another engine would discard. The owner starts any further attempt,
 * because each has something else to keep meanwhile: a lease, a queue entry or a shard. */
#include <stdio.h>

#include "base/backoff.h"
#include "base/invariant.h"
#include "base/log.h"
#include "base/remote.h"
#include "engine/base/faults.h"
#include "engine/base/journal.h"
#include "engine/base/timers.h"
#include "engine/event/event.h"

enum { WAIT_MAX_MS = 86400000, BACKLOG_WAIT_MS = 1000, MAPPING_ATTEMPTS = 3 };

typedef enum sending_state {
    SENDING_IDLE,      /* its owner has it, or a thread works on it here */
    SENDING_WAITING,   /* its timer will begin an attempt */
    SENDING_SLOWED,    /* its timer will go on with an attempt that the fault plan has delayed */
    SENDING_CALLING,   /* a thread is inside the put of the destination or of the queue */
    SENDING_AWAITING,  /* that put has returned without a response */
    SENDING_RESPONDED, /* the caller of put will handle the response, or else the timer */
    SENDING_ORPHANED   /* the engine is being freed, and the response will only release the record */
} sending_state;

static int may_move(sending_state from, sending_state to)
{
    switch (from) {
    case SENDING_IDLE:
        return to == SENDING_WAITING || to == SENDING_SLOWED || to == SENDING_CALLING;
    case SENDING_CALLING:
        return to == SENDING_RESPONDED || to == SENDING_AWAITING || to == SENDING_ORPHANED;
    case SENDING_AWAITING:
        return to == SENDING_RESPONDED || to == SENDING_ORPHANED;
    case SENDING_WAITING:
    case SENDING_SLOWED:
    case SENDING_RESPONDED:
    case SENDING_ORPHANED:
        return to == SENDING_IDLE;
    }
    return 0;
}

/* Returns the state before. */
static sending_state move_locked(lii_sending *s, sending_state to)
{
    sending_state from = (sending_state)s->state;

    LII_ASSERT(may_move(from, to));
    s->state = (int)to;
    return from;
}

static sending_state move(lii_sending *s, sending_state to)
{
    sending_state from;

    pthread_mutex_lock(&s->engine->lock);
    from = move_locked(s, to);
    pthread_mutex_unlock(&s->engine->lock);
    return from;
}

static void wait_in(lii_sending *s, sending_state state, uint64_t wait_ns)
{
    move(s, state);
    lii_timer_set(s->engine, &s->timer, lii_now_ns(s->engine) + wait_ns); /* it is promised, so this cannot fail */
}

/* ---- the rules */

/* Whether a later attempt may succeed. Unlike li_status_is_retryable, this includes I/O errors and timeouts. */
static int is_transient(li_status status)
{
    switch (status) {
    case LI_E_IO:
    case LI_E_TIMEOUT:
    case LI_E_UNKNOWN:
    case LI_E_CLOSED:
        return 1;
    default:
        return li_status_is_retryable(status);
    }
}

static int has_attempts_left(const li_engine *engine, uint32_t n_attempts)
{
    return n_attempts < LII_CONFIG(engine, delivery_attempts);
}

static uint64_t wait_after(const li_engine *engine, uint32_t n_attempts)
{
    return lii_backoff((uint64_t)LII_CONFIG(engine, delivery_wait_ms), WAIT_MAX_MS, n_attempts - 1);
}

/* Whether a refused record waits until it is taken. Only the program's own callback can ask for its deletion. */
static int is_kept(const lii_sending *s)
{
    int is_unwanted = s->is_callback && s->obstacle == LII_OBSTACLE_NONE && s->status == LI_E_INVALID;

    return s->engine->keeps_records && !is_unwanted;
}

/* Without delivery.queued, a destination that does not exist is a permanent refusal. */
static int is_retried_from_queue(const lii_sending *s)
{
    if (s->obstacle == LII_OBSTACLE_MISSING && !is_transient(s->status))
        return s->owner->is_queue || LII_CONFIG(s->engine, delivery_queued);
    return (s->owner->is_queue || LII_CONFIG(s->engine, delivery_queued)) && is_transient(s->status);
}

static int is_retried_from_memory(const lii_sending *s)
{
    int is_network_error = s->is_remote && (s->status == LI_E_IO || s->status == LI_E_TIMEOUT);

    if (!s->owner->is_mapping)
        return (is_network_error || li_status_is_retryable(s->status)) && has_attempts_left(s->engine, s->n_attempts);
    return s->n_attempts < MAPPING_ATTEMPTS || (is_transient(s->status) && has_attempts_left(s->engine, s->n_attempts));
}

/* ---- reports */

/* The journal keeps only a pointer to the name, and the record's copy ends with its lease. A function's own name lives as
 * long as the engine. */
const char *lii_record_function(li_engine *engine, const li_record *record)
{
    const li_function *function;

    pthread_mutex_lock(&engine->lock);
    function = lii_function_lookup_locked(engine, record->function_name.ptr, record->function_name.len);
    pthread_mutex_unlock(&engine->lock);
    return function ? function->name : "";
}

void lii_record_discarded(li_engine *engine, const li_record *record, const char *lane, uint32_t starts,
                          uint32_t n_attempts, const char *why)
{
    const lii_loss loss = { .kind = LII_LOSS_DELIVERY, .function = lane, .count = 1 };
    int is_dead_letter = record->kind == LI_RECORD_DEAD_LETTER;
    const char *what = record->is_success ? "success record" : "failure record";
    char id[LI_ID_TEXT_SIZE];
    li_function *function;

    pthread_mutex_lock(&engine->lock);
    function = lii_function_lookup_locked(engine, record->function_name.ptr, record->function_name.len);
    if (function && is_dead_letter)
        function->locked.sums.dead_letter_errors++;
    else if (function)
        function->locked.sums.destination_delivery_failures++;
    pthread_mutex_unlock(&engine->lock);
    if (function && engine->metrics_ops.sample)
        lii_measure(engine, is_dead_letter ? "DeadLetterErrors" : "DestinationDeliveryFailures", function->name, lane,
                    NULL, 1, li_engine_now_ms(engine));
    lii_journal(engine, LI_STEP_DELIVERY_FAILED, &record->id, lane, starts,
                is_dead_letter ? "dead-letter" : "destination");
    li_id_format(&record->id, id);
    lii_loss_report(engine, &loss, "%s %s: discarded the %s for %.*s after %u %s: %s", lane, id,
            is_dead_letter ? "dead letter" : what, LII_TEXT(record->target), (unsigned)n_attempts,
            n_attempts == 1 ? "attempt" : "attempts", why);
}

const char *lii_sending_why(const lii_sending *s)
{
    return s->error[0] ? s->error : li_strerror(s->status);
}

/* With delivery.queued, undelivered.c logs the outage of a record's destination, or the record's owner logs its loss. The
 * next attempt may be hours away, and the health check shows the failure until then. */
static void note_put(lii_target_entry *entry, li_status status, uint32_t n_attempts, const char *error)
{
    const li_engine *engine = entry->outage.engine;
    int is_callback = (entry->ops.caps & LI_DESTINATION_CALLBACK) != 0;
    lii_failure failure = { .status = status };

    if (!lii_is_outage(status)) {
        lii_outage_note(&entry->outage, LII_METHOD_PUT, LI_OK);
        return;
    }
    failure.is_logged = n_attempts > 0 && (lii_undelivered_is_on(engine) || !li_status_is_retryable(status));
    if (status == LI_E_IO && (entry->ops.caps & LII_DESTINATION_REMOTE))
        failure.cause = "the service is unreachable or has an internal error";
    if (status == LI_E_BUSY && !is_callback)
        failure.cause = "busy, or low on memory or disk space";
    if (is_callback && error[0]) {
        failure.detail = error;
        failure.is_of_callback = 1;
    }
    if (n_attempts > 0 && (engine->keeps_records || has_attempts_left(engine, n_attempts)) && is_transient(status))
        failure.again_ms = wait_after(engine, n_attempts);
    lii_outage_report(&entry->outage, LII_METHOD_PUT, &failure);
}

void lii_destination_note(lii_target_entry *entry, li_status status, uint32_t n_attempts)
{
    lii_outage_end_call(&entry->outage, LII_ASYNC_PUT);
    note_put(entry, status, n_attempts, "");
}

/* ---- the destination's backlog (REL-64) */

/* With delivery.queued, a new record over limits.deliveries goes straight to the queue. */
static int is_over_limit(const lii_sending *s)
{
    li_engine *engine = s->engine;
    int is_over;

    if (s->n_attempts > 0 || !lii_undelivered_is_on(engine))
        return 0;
    pthread_mutex_lock(&engine->lock);
    is_over = (int64_t)engine->locked.deliveries > LII_CONFIG(engine, deliveries);
    pthread_mutex_unlock(&engine->lock);
    return is_over;
}

static int enter_backlog(li_engine *engine, lii_target_entry *entry)
{
    if (atomic_fetch_add(&entry->in_flight, 1) < (uint64_t)LII_CONFIG(engine, destination_backlog))
        return 1;
    atomic_fetch_sub(&entry->in_flight, 1);
    return 0;
}

/* Sets entry, or else status. */
static lii_obstacle enter_destination(lii_sending *s)
{
    lii_target_entry *entry = lii_destination_find(s->engine, s->record.target.ptr, &s->status);

    if (!entry)
        return LII_OBSTACLE_MISSING;
    s->is_callback = (entry->ops.caps & LI_DESTINATION_CALLBACK) != 0;
    if (lii_destination_is_skipped(entry)) {
        lii_destination_release(s->engine, entry);
        s->status = LI_E_CLOSED;
        snprintf(s->error, sizeof s->error, "the engine was closed before it called the destination");
        return LII_OBSTACLE_CLOSED;
    }
    if (is_over_limit(s) || !enter_backlog(s->engine, entry)) {
        lii_destination_release(s->engine, entry);
        s->status = LI_E_FULL;
        return LII_OBSTACLE_BACKLOG;
    }
    s->entry = entry;
    return LII_OBSTACLE_NONE;
}

/* A mapping logs nothing before its last attempt in memory, so the outage must be logged here. */
static void leave_destination(lii_sending *s)
{
    lii_target_entry *entry = s->entry;
    int is_silent = s->owner->is_mapping && !lii_undelivered_is_on(s->engine);

    atomic_fetch_sub(&entry->in_flight, 1);
    atomic_fetch_add(s->status == LI_OK ? &entry->taken : &entry->refused, 1);
    if (s->status == LI_OK)
        atomic_store(&entry->failures, 0);
    else
        atomic_fetch_add(&entry->failures, 1);
    note_put(entry, s->status, is_silent ? 0 : s->n_attempts + 1, s->error);
    lii_destination_release(s->engine, entry);
    s->entry = NULL;
}

/* ---- a call of put */

/* A backend calls this from any thread, perhaps with its own locks, so a late response is handled on the timer. */
static void responded(void *user, li_status status)
{
    lii_sending *s = user;
    li_engine *engine = s->engine;
    sending_state from;

    pthread_mutex_lock(&engine->lock);
    if (s->entry) /* not on the timer, which may be late */
        lii_outage_end_call(&s->entry->outage, LII_ASYNC_PUT);
    s->response = status;
    from = move_locked(s, s->state == SENDING_ORPHANED ? SENDING_IDLE : SENDING_RESPONDED);
    if (from == SENDING_AWAITING)
        lii_timer_set_locked(engine, &s->timer, lii_now_ns(engine));
    pthread_mutex_unlock(&engine->lock);
    if (from != SENDING_ORPHANED)
        return;
    s->status = status;
    s->owner->done(s, LII_SEND_ABANDONED);
}

/* No timer runs any more. A destination may respond only when it is freed, so the record must not retain it. */
static void abandon(lii_sending *s)
{
    li_engine *engine = s->engine;
    lii_target_entry *entry = s->entry;
    int is_lent;

    pthread_mutex_lock(&engine->lock);
    is_lent = s->state == SENDING_CALLING || s->state == SENDING_AWAITING;
    s->status = s->state == SENDING_RESPONDED ? s->response : LI_E_CLOSED;
    s->entry = NULL;
    move_locked(s, is_lent ? SENDING_ORPHANED : SENDING_IDLE);
    pthread_mutex_unlock(&engine->lock);
    if (entry)
        lii_destination_release(engine, entry);
    if (!is_lent)
        s->owner->done(s, LII_SEND_ABANDONED);
}

/* Takes the result of put. Returns 1 if the response is there. Otherwise the caller must not touch the record. */
static int has_response(lii_sending *s, li_status status)
{
    li_engine *engine = s->engine;
    int is_there;

    if (status != LI_OK)
        responded(s, status);
    if (engine->is_freeing) {
        abandon(s);
        return 0;
    }
    pthread_mutex_lock(&engine->lock);
    is_there = s->state == SENDING_RESPONDED;
    move_locked(s, is_there ? SENDING_IDLE : SENDING_AWAITING);
    pthread_mutex_unlock(&engine->lock);
    return is_there;
}

/* ---- an attempt */

static void end_queueing(lii_sending *s)
{
    s->owner->done(s, s->response == LI_OK ? LII_SEND_TAKEN : LII_SEND_UNQUEUED);
}

static void add_to_queue(lii_sending *s)
{
    move(s, SENDING_CALLING);
    if (has_response(s, lii_undelivered_add(s, responded, s)))
        end_queueing(s);
}

/* The record goes to the engine's queue even without delivery.queued, and uses up no attempt. A queue in memory logs its
 * loss when the engine is freed. A mapping does not use such a queue, because its source may outlive the process. */
static void leave_for_next_start(lii_sending *s)
{
    const li_record *record = &s->record;

    s->wait_ms = WAIT_MAX_MS; /* this engine need not try again */
    if (s->owner->is_queue) {
        s->owner->done(s, LII_SEND_RETRY);
    } else if (s->owner->is_mapping && !lii_engine_is_durable(s->engine)) {
        lii_log(s->engine->logger, LI_LOG_WARN, "%.*s: the failure record for %.*s was not sent, and its batch stays in the source: %s",
                LII_TEXT(record->function_name), LII_TEXT(record->target), lii_sending_why(s));
        s->owner->done(s, LII_SEND_UNQUEUED);
    } else {
        add_to_queue(s);
    }
}

static void attempt_failed(lii_sending *s)
{
    int is_for_queue = is_retried_from_queue(s);
    int is_retried;

    if (s->engine->is_freeing) {
        s->owner->done(s, LII_SEND_ABANDONED);
        return;
    }
    if (s->owner->is_endless) {
        s->owner->done(s, LII_SEND_RETRY);
        return;
    }
    if (s->obstacle == LII_OBSTACLE_CLOSED) {
        leave_for_next_start(s);
        return;
    }
    if (s->owner->is_patient && s->obstacle == LII_OBSTACLE_BACKLOG && !is_for_queue) {
        s->wait_ms = BACKLOG_WAIT_MS;
        s->owner->done(s, LII_SEND_RETRY);
        return;
    }
    s->n_attempts++;
    s->wait_ms = wait_after(s->engine, s->n_attempts);
    is_retried = is_for_queue ? has_attempts_left(s->engine, s->n_attempts) : is_retried_from_memory(s);
    if (is_kept(s) && (!is_retried || LII_CONFIG(s->engine, delivery_queued)))
        is_retried = is_for_queue = 1;
    if (!is_retried)
        s->owner->done(s, LII_SEND_DISCARDED);
    else if (is_for_queue && !s->owner->is_queue)
        add_to_queue(s);
    else
        s->owner->done(s, LII_SEND_RETRY);
}

/* A topic or a bus refuses a record if it has had to skip a callback among its targets. */
static void end_put(lii_sending *s)
{
    s->status = s->response;
    leave_destination(s);
    if (s->status == LI_E_CLOSED && lii_skips_callbacks(s->engine))
        s->obstacle = LII_OBSTACLE_CLOSED;
    if (s->status == LI_OK)
        s->owner->done(s, LII_SEND_TAKEN);
    else
        attempt_failed(s);
}

static void attempt(lii_sending *s, lii_obstacle obstacle)
{
    li_status status;

    s->obstacle = obstacle;
    s->is_remote = s->entry && (s->entry->ops.caps & LII_DESTINATION_REMOTE);
    if (s->owner->attempting)
        s->owner->attempting(s);
    if (obstacle != LII_OBSTACLE_NONE) {
        attempt_failed(s);
        return;
    }
    move(s, SENDING_CALLING);
    lii_outage_begin_call(&s->entry->outage, LII_METHOD_PUT);
    status = lii_destination_put(s->entry, &s->record, responded, s);
    lii_outage_end_call(&s->entry->outage, LII_METHOD_PUT);
    if (has_response(s, status))
        end_put(s);
}

static int has_fault(const lii_sending *s, lii_fault *fault)
{
    li_engine *engine = s->engine;
    const li_record *record = &s->record;

    if (!lii_fault_armed(engine, LII_FAULTS_DELIVERY) || engine->is_freeing)
        return 0;
    if (!lii_fault_ask(engine, LII_FAULTS_DELIVERY, lii_record_function(engine, record), record->target.ptr,
                       &record->id, 0, fault))
        return 0;
    return fault->what == LII_DO_DESTINATION_DOWN || fault->duration_ns > 0;
}

void lii_send(lii_sending *s)
{
    lii_fault fault;

    s->record.size = sizeof s->record;
    s->record.error = s->error;
    s->record.error_size = sizeof s->error;
    s->error[0] = '\0';
    if (!has_fault(s, &fault)) {
        attempt(s, enter_destination(s));
    } else if (fault.what == LII_DO_DESTINATION_DOWN) {
        s->status = fault.status;
        attempt(s, LII_OBSTACLE_FAULT);
    } else {
        wait_in(s, SENDING_SLOWED, fault.duration_ns);
    }
}

void lii_send_through_queue(lii_sending *s)
{
    s->error[0] = '\0';
    s->status = LI_OK;
    s->obstacle = LII_OBSTACLE_NONE;
    s->wait_ms = 0;
    add_to_queue(s);
}

void lii_send_again(lii_sending *s)
{
    wait_in(s, SENDING_WAITING, s->wait_ms * LI_MS_NS);
}

static void run_timer(lii_timer *timer)
{
    lii_sending *s = timer->user;
    sending_state from = move(s, SENDING_IDLE);

    if (from == SENDING_WAITING)
        lii_send(s);
    else if (from == SENDING_SLOWED)
        attempt(s, enter_destination(s));
    else if (s->entry)
        end_put(s);
    else
        end_queueing(s);
}

/* ---- the engine's list */

li_status lii_sending_init(lii_sending *s, li_engine *engine, const lii_sending_owner *owner)
{
    li_status status;

    s->engine = engine;
    s->owner = owner;
    s->timer.run = run_timer;
    s->timer.urgency = LII_URGENT_DESTINATION;
    s->timer.user = s;
    s->timer.is_once = 1;
    pthread_mutex_lock(&engine->lock);
    status = lii_timer_promise_locked(engine, &s->timer);
    if (status == LI_OK) {
        s->next = engine->locked.sendings.first;
        if (s->next)
            s->next->previous = s;
        engine->locked.sendings.first = s;
        engine->locked.sendings.n++;
    }
    pthread_mutex_unlock(&engine->lock);
    return status;
}

static void unlink_locked(lii_sending *s)
{
    li_engine *engine = s->engine;
    lii_sending **link = s->previous ? &s->previous->next : &engine->locked.sendings.first;

    if (*link != s)
        return;
    *link = s->next;
    if (s->next)
        s->next->previous = s->previous;
    s->previous = NULL;
    engine->locked.sendings.n--;
}

void lii_sending_fini(lii_sending *s)
{
    li_engine *engine = s->engine;

    if (!engine)
        return;
    pthread_mutex_lock(&engine->lock);
    LII_ASSERT(s->state == SENDING_IDLE && !s->entry);
    lii_timer_release_locked(engine, &s->timer);
    unlink_locked(s);
    pthread_mutex_unlock(&engine->lock);
}

int lii_sendings_are_too_many(li_engine *engine)
{
    int is_over;

    pthread_mutex_lock(&engine->lock);
    is_over = (int64_t)engine->locked.sendings.n > LII_CONFIG(engine, deliveries);
    pthread_mutex_unlock(&engine->lock);
    return is_over;
}

void lii_sendings_hurry_skipped_locked(li_engine *engine)
{
    if (!lii_skips_callbacks(engine))
        return;
    for (lii_sending *s = engine->locked.sendings.first; s; s = s->next)
        if (s->state == SENDING_WAITING && s->is_callback && s->timer.node.place != 0)
            lii_timer_set_locked(engine, &s->timer, lii_now_ns(engine));
}

void lii_sendings_abandon(li_engine *engine)
{
    lii_sending *s;

    pthread_mutex_lock(&engine->lock);
    while ((s = engine->locked.sendings.first) != NULL) {
        unlink_locked(s);
        if (s->state == SENDING_IDLE || s->state == SENDING_ORPHANED)
            continue;
        pthread_mutex_unlock(&engine->lock);
        abandon(s);
        pthread_mutex_lock(&engine->lock);
    }
    pthread_mutex_unlock(&engine->lock);
}
