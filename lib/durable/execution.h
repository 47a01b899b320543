/* execution.h - pure: what an execution has done, and what it may do next.
 *
 * An execution is its history. Events are added at the end, and operations are what they say: nothing else is
 * remembered, so what is stored is events alone. A change goes through three hands: a function of this room makes
 * events of updates, timers or answers and a time; the caller stores them; lii_execution_add takes them in. Whatever
 * cannot be stored has not happened.
 *
 * Nothing here reads a clock, takes a lock or calls anybody. Texts of operations stand in the events and live as long
 * as the execution. */
#ifndef LII_DURABLE_EXECUTION_H
#define LII_DURABLE_EXECUTION_H

#include <lambdainvoke/durable.h>

#include "base/buf.h"
#include "base/chunks.h"
#include "base/invariant.h"
#include "base/slice.h"
#include "base/table.h"

enum {
    LII_OPERATIONS_MOST = 3000,
    LII_WRITTEN_MOST = 100 << 20,
    LII_PAYLOAD_MOST = 1 << 20,
    LII_OUTPUT_MOST = 6 << 20,
    LII_TURN_FAILURES = 5
};
enum { LII_FEW = 16 };
enum { LII_WAIT_MOST_S = 31622400 }; /* 366 days: of waits, and of a whole execution */

/* Kinds of events that no history shows. The second is never stored: time alone says it. The last one names the host
 * that invokes a function. */
enum {
    LII_EVENT_HEARTBEAT = 100,
    LII_EVENT_STEP_READY = 101,
    LII_EVENT_PAUSE_ASKED = 102,
    LII_EVENT_PAUSE_CANCELLED = 103,
    LII_EVENT_INVOKED = 104
};

/* Beside LI_DURABLE_TIMEOUT_RUNS in the flags of a pause: a turn has to follow it, as one was cut off or has not seen
 * what is new. */
enum { LII_PAUSE_OWES_TURN = 2 };
enum { LII_PAUSING = 1, LII_PAUSED = 2 };
/* In the flags of a completed invocation: the function has not heard all news; it returned PENDING with nothing
 * pending. AWS's SDKs do the latter when an operation ends after its branch has suspended, so the execution fails only
 * with the third in a row (DUR-26). */
enum { LII_TURN_HAS_NEWS = 1, LII_TURN_STALLED = 2, LII_TURN_STALLS = 3 };
/* In the flags of a start: no caller waits for it, and what it answers is smaller (DUR-10). */
enum { LII_STARTED_ASYNC = 1 };

#define LII_OPERATION_MAP(X) X(STEP) X(WAIT) X(CALLBACK) X(CHAINED_INVOKE) X(CONTEXT) X(EXECUTION)
#define LII_ACTION_MAP(X) X(START) X(SUCCEED) X(FAIL) X(RETRY) X(CANCEL)
#define LII_STATE_MAP(X) X(STARTED) X(PENDING) X(READY) X(SUCCEEDED) X(FAILED) X(CANCELLED) X(TIMED_OUT) X(STOPPED)
#define LII_OPERATION_ENUM(name) LII_TYPE_##name,
#define LII_ACTION_ENUM(name) LII_ACT_##name,
#define LII_STATE_ENUM(name) LII_IS_##name,
enum { LII_TYPE_NONE, LII_OPERATION_MAP(LII_OPERATION_ENUM) LII_TYPE_END };
enum { LII_ACT_NONE, LII_ACTION_MAP(LII_ACTION_ENUM) LII_ACT_END };
enum { LII_IS_NEW, LII_STATE_MAP(LII_STATE_ENUM) LII_IS_END }; /* new: there is no such operation */
extern const char *const lii_operation_names[], *const lii_action_names[], *const lii_state_names[];

/* Of an operation that others end. */
typedef struct lii_called {
    li_slice target;         /* a callback's id, or the function that is invoked */
    li_slice arn;            /* of the execution that is invoked */
    li_slice input;          /* of an invoked function */
    li_slice tenant;         /* whose work that is */
    li_slice trace, context; /* of its own; the trace without one is the execution's */
    li_slice host;           /* which invokes it, when several share the execution */
} lii_called;

/* lii_operation.is_news */
enum { LII_NEWS_OF_ITS_OWN = 1, LII_NEWS_OF_OTHERS = 2 };

typedef struct lii_operation {
    struct lii_operation *next_open, *prev_open; /* those that have not ended */
    struct lii_operation *next_news;
    li_slice id, name, sub_type, parent_id;
    li_slice result, error;
    lii_called *called; /* of a callback and of an invoked function; NULL for others */
    uint64_t start_ms, end_ms;
    uint64_t due_ms; /* its timer; 0: none */
    uint64_t heartbeat_ms, heartbeat_s;
    uint32_t attempt;
    uint32_t number; /* in the order of their start */
    int8_t type, state;
    int8_t is_open;
    int8_t is_news; /* LII_NEWS_*: it has changed, and the function has not been told; 0: it has not */
    int8_t replays_children;
    int8_t is_called; /* of the caller: the function was invoked in this process */
} lii_operation;

typedef struct lii_past lii_past; /* an event as it is stored */
struct lii_past {
    lii_past *next;
    size_t len;
    char bytes[];
};

typedef struct lii_row { /* the last of its rows in a store: rows.c */
    lii_past *first;     /* of its events; those behind it are in it as well. NULL: none was written */
    uint32_t number, len;
    int32_t is_in_head, reserved; /* the first one may be a part of the head */
} lii_row;

typedef struct lii_execution {
    /* what each turn needs */
    const li_allocator *allocator;
    lii_chunks memory; /* of events and operations: those of a turn lie together */
    lii_past **last;
    size_t written;             /* bytes */
    uint32_t n_events;          /* that are stored, seen or not */
    uint32_t failures;          /* of turns, in a row */
    lii_operation **operations; /* in the order of their start */
    size_t n, cap;
    lii_operation *open, *news, **last_news;
    size_t n_news_of_others;
    int32_t status;     /* LI_DURABLE_*; 0: not started */
    int32_t is_loading; /* it is being read: what came before the end of a turn is no news */
    int32_t owes_turn;  /* the function has not begun, or has to go on though nothing has changed */
    uint64_t start_ms, timeout_s;
    uint32_t signs[LII_FEW];     /* of ids: a few are looked through, */
    lii_operation *few[LII_FEW]; /* and stand here */
    li_slice tenant;
    lii_past **unwritten; /* from there on events are in no row yet: they go with the next */
    struct {              /* DUR-95; while it is paused, its status is LI_DURABLE_RUNNING */
        int32_t state;    /* LII_PAUSING until the turn that runs ends; 0: none */
        uint32_t flags;
        uint64_t longer_ms; /* by so much earlier pauses have moved the end */
        /* and what it does not */
        uint64_t asked_ms, began_ms;
        uint64_t total_ms; /* of pauses that are over */
        li_slice reason;
        li_slice token, resume_token; /* of clients, for the last pause and its end */
        uint64_t resumed_ms;
    } pause;
    lii_table by_id; /* when there are more than a few */
    lii_past *first;
    lii_row row;
    uint32_t n_written;
    uint32_t n_in_head; /* events that the head has */
    uint64_t end_ms;
    li_slice input, result, error;
    li_slice trace, context; /* as given at its start */
    uint32_t output_most;    /* bytes */
    uint32_t stalls;         /* invocations in a row with LII_TURN_STALLED */
} lii_execution;

void lii_execution_init(lii_execution *x, const li_allocator *allocator);
void lii_execution_fini(lii_execution *x);

/* ---- events as they are stored: event_row.c */

void lii_event_row_write(lii_buf *out, const li_durable_event *event);
int lii_event_row_read(li_slice row, li_durable_event *event);       /* -1: it is damaged. Texts stay where they are */
int lii_event_row_look(li_slice row, uint32_t *flags, li_slice *id); /* the same for what stands first, and no more */
void lii_event_point_texts(li_durable_event *event, li_slice row);   /* makes its texts point into a copy of its row */
#define LII_EVENT_INIT { .size = sizeof(li_durable_event) }

/* Events that are about to happen, in a buffer: each as it is stored, behind its length. */
typedef struct lii_events {
    lii_buf rows;
    size_t n;
    li_durable_event last; /* the last of them, as it was given */
    char few[480];         /* most have room here */
} lii_events;
void lii_events_init(lii_events *events, const li_allocator *allocator);
void lii_events_fini(lii_events *events);
li_status lii_events_add(lii_events *events, const li_durable_event *event);
/* The same with one that is filled in where it is, between these two. */
li_durable_event *lii_event_begin(lii_events *events, int32_t kind, uint64_t now_ms);
li_status lii_event_end(lii_events *events);
int lii_events_next(const lii_events *events, size_t *at, li_slice *row); /* 0: no more */
static inline int lii_event_is_stored(li_slice row)
{
    return row.len > 0 && row.ptr[0] != LII_EVENT_STEP_READY;
}

/* ---- history.c */

/* Whether nobody writes such an event but the function's turn. */
int lii_event_is_of_turn(int32_t kind);
/* Take in one that is stored, or need not be. LI_E_NOMEM, LI_E_CORRUPT: nothing has changed. */
li_status lii_execution_add(lii_execution *x, li_slice row);
li_status lii_execution_take(lii_execution *x, lii_events *events); /* the same with all of these, once */

/* ---- read.c: a history as the API answers it. Texts live as long as the call; an error ends the walk */
typedef li_status (*lii_event_taker)(void *user, const li_durable_event *event, li_error *err);
li_status lii_history_read(li_slice json, const li_allocator *allocator, lii_event_taker each, void *user,
                           li_error *err);

/* ---- what may happen: rules.c */

typedef struct lii_update {
    li_slice id, name, sub_type, parent_id, payload, error, tenant;
    li_slice trace, context; /* for an invoked function; context is JSON */
    li_slice function;       /* to be invoked; of a callback: its id, which the caller makes */
    li_slice arn, version;   /* of what is invoked, from the caller */
    uint64_t seconds;        /* of its options: a wait, a delay, a time-out */
    uint64_t heartbeat_s;
    int8_t type, action;
    int8_t has_options;
    int8_t replays_children;
} lii_update;

#define LII_OUTPUT_TOO_LARGE "Execution output payload size must be less than or equal to 1048576 bytes."

/* Events of a checkpoint. LI_E_INVALID with the words of the service: none of it may happen (DUR-41, 46 to 53). */
li_status lii_updates_check(const lii_execution *x, const lii_update *updates, size_t n, uint64_t now_ms,
                            lii_events *events, li_error *err);
/* Events of timers that are due, the earliest first (DUR-45, 60, 73); the end of the whole execution among them
 * (DUR-30). */
li_status lii_timers_run(const lii_execution *x, uint64_t now_ms, lii_events *events);
/* The next timer. Never 0; an execution that goes on always has one. */
uint64_t lii_timers_next(const lii_execution *x);
uint64_t lii_execution_end(const lii_execution *x); /* when its time is over */
/* Whether something is awaited that will come by itself or from others (DUR-26). */
int lii_execution_waits(const lii_execution *x);
lii_operation *lii_operation_find(const lii_execution *x, li_slice id);
/* The function has been told of all that has changed. */
void lii_news_told(lii_execution *x);
/* An event of an operation, with its names. */
li_durable_event lii_event_of(const lii_operation *o, int32_t kind, uint64_t now_ms);

#endif
