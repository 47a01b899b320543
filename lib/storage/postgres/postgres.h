/* postgres.h - the queue and the store in a PostgreSQL database, which any number of hosts share: what its files have
 * in common.
 *
 * What is true stands in rows. A host owns nothing but its leases; whatever else it has in memory is a copy or a count.
 *
 *   link.c     a connection: statements go out together, and their results are awaited until a deadline
 *   dial.c, ending.c   how a connection is opened, and how the engine's end limits all waits
 *   tables.c   the tables, and how they are made
 *   schema.c   all statements
 *   batch.c, commit.c   all puts, outcomes, settings, ends and delays that wait become one transaction
 *   held.c     puts that wait for a lock of another session, outside those transactions
 *   row_locks.c   ends and delays whose rows another session has locked
 *   stall.c    work that keeps failing while heartbeats succeed
 *   take_round.c   all takes that wait become one transaction
 *   take.c, lease.c, list.c   events are leased, read and listed
 *   jobs.c     events by state, and the index of failed ones
 *   lanes.c    lanes, and what is in them
 *   keeper.c   heartbeats, with hosts.c for dead hosts and upkeep.c for maintenance
 *   pulse.c    heartbeats while the keeper waits for a slow query
 *   excuse.c   events of a process that stops or was paused do not count as crashes
 *   reconcile.c   compares the host's leases with the table's after a gap
 *   watch.c    the keeper's thread, which also notices the events and settings of other hosts
 *   clock.c    converts between the host's clock and the database's
 *   dates.c    moves the events that wait for a date, after a step of the host's wall clock
 *   outcome.c  the state of an event that another host may have run
 *   locate.c   lanes and events that another host has just added
 *   credit.c   reserved concurrency, which hosts lend each other
 *   cluster.c  what is told of the hosts
 *   follow.c   the changes of settings that other hosts have made, and the lock for changes
 *   message*.c, reader.c   shared local queues, and the leases of mappings (message.h)
 *   queue.c, store.c, part.c   the tables of functions, and how a URI becomes them
 *
 * A lease is a number: the host's in the upper bits, one of its own in the lower ones. Every later write must match it.
 * It ends by the event's end, or when its host is known to be gone: no clock ends it.
 *
 * Lock order: a link's lock, then lock. Nothing asks the database under lock, and callbacks are called without
 * either. */
#ifndef LII_STORAGE_POSTGRES_POSTGRES_H
#define LII_STORAGE_POSTGRES_POSTGRES_H

#include <libpq-fe.h>
#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/postgres.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/crc.h"
#include "base/error.h"
#include "base/options.h"
#include "base/os.h"
#include "base/owed.h"
#include "base/sharing.h"
#include "base/slice.h"
#include "base/table.h"
#include "storage/postgres/message_sql.h"

enum {
    LII_PG_SCHEMA = 7,      /* version of the tables */
    LII_PG_USABLE = 3,      /* the lowest version that a host or an export can use without an upgrade */
    LII_PG_HAS_UNIQUE = 4,  /* the first version with unique keys */
    LII_PG_HAS_FAILURE = 5, /* the first version with the table failure and with mark_writer() */
    LII_PG_HAS_REPLACE = 6, /* the first version whose put_unique() applies LI_TAIL_REPLACE */
    LII_PG_OLDEST = 3,      /* the lowest version whose hosts leave these tables intact */
    LII_PG_HOST_SHIFT = 40, /* of a lease: where the host's number begins */
    LII_PG_BATCH = 4096,    /* events, and changes, of one transaction */
    LII_PG_BATCH_BYTES = 8 << 20,
    LII_PG_ANSWER_MS = 15000,   /* a statement is waited for so long */
    LII_PG_PATIENCE_MS = 10000, /* so long a commit is tried before its callers are told that it failed */
    LII_PG_AGAIN_MS = 100,      /* between two tries */
    LII_PG_CHANGES_MS = 1000,   /* and, when only changes are left that nobody waits for */
    LII_PG_FOLLOW_MS = 5000,    /* a statement of follow.c is waited for so long */
    LII_PG_FAILURE_MS = 30000,  /* the check then forgets a failure, which may have stopped the traffic */
    LII_PG_LOCKED_MS = 30000,   /* a write waits so long for a locked table */
    LII_PG_LOST_TAKES = 64,
    LII_PG_TOLD = 32,
    LII_PG_ARRAYS = 65,                      /* arguments of a commit */
    LII_PG_CALLS = 16 + LII_PG_MESSAGE_CALLS /* and its statements */
};

#define LII_PG_FEW 10000 /* events that a heartbeat counts; a macro, because it is part of a statement */

/* It is added to the due time of an event that waits for its predecessor (tables.c): 2 to the power of 50. */
#define LII_PG_PARKED 1125899906842624

/* The function and the time in a row of the table "failed", for its index. */
#define LII_PG_FAILED_FUNCTION "substring(encode(value, 'escape') FROM '^.\"function\":\"([^\"]{1,64})') COLLATE \"C\""
#define LII_PG_FAILED_MS "coalesce(substring(encode(value, 'escape') FROM ',\"failedMs\":([0-9]{1,18})')::bigint, 0)"

/* ---- statements: @ stands for the schema (schema.c) */
#define LII_PG_SQL_MAP(X) \
    X(SESSION) X(KEEPALIVE) X(OPTIONS) X(QUICKLY) X(FENCE) X(LOOK_UP) X(LOCK_TIMEOUT) X(USUAL_TIMEOUT) X(NEW_LANES) X(NEW_BATCH) X(PUT) X(PUT_KEYED) X(KNOWN_KEYS) X(PUT_UNIQUE) X(PUT_RUNS) X(KNOWN_UNIQUE) X(RESOLVE) X(END) X(DELAY) X(ASIDE) X(SETTINGS) X(APPEND) X(APPENDED) X(CHANGED) X(FORGET_CHANGES) X(INHERIT) X(OWNER) \
    X(LANE) X(LANES) X(COUNTS) X(FEW_COUNTS) X(OLD_KEYS) X(TELL_KEYS) X(TAKE) X(TAKE_ID) X(FIND_ID) X(LOCATE) X(FUNCTION_LANES) X(COUNT_LANE) X(NEXT_DUE) X(EACH) X(START) X(INTERRUPT) \
    X(GET) X(ROWS) X(LIVES) X(HOST) X(HOST_OF_NAME) X(BEAT) X(HOSTS) X(GONE) X(LEAVE) X(DUE_LANES) X(FORGET_HOSTS) X(CREDITS) X(BORROW) X(WANT) X(GIVE_BACK) \
    X(NEWS) X(LISTEN) X(NOTIFY) X(FAILURES) X(OUTCOME) X(OLD_OUTCOME) X(VERSION) X(WRITER) X(FORGET_BATCHES) X(UNTRIED) X(SET_DUE) \
    X(SAFETY) X(CLUSTER) X(HEALTH) X(VACUUM) X(EXPORT) X(EXPORT_SETTINGS) \
    X(LAST_CHANGE) X(NEW_CHANGES) X(ALL_SETTINGS) X(GUARD) X(LOCK) X(RENEW_LOCK) X(UNLOCK) X(RAISE_OLDEST) \
    X(COUNT_STATES) X(LIST_NEW) X(LIST_RETRYING) X(LIST_RUNNING) X(GET_EVENT) X(COUNT_FAILED) X(LIST_FAILED) \
    X(FIND_UNIQUE) X(COUNT_ASIDE) X(LIST_ASIDE) X(REMOVE_ASIDE) X(FREE_STRANDED) X(SUPERSEDED) X(AWAIT_TABLES) \
    X(OLD_TAKE) X(OLD_SUPERSEDED) \
    X(OBSTACLE) X(LOCKED_ROWS) X(EXCUSE)
#define LII_PG_SQL_ENUM(name) LII_PG_##name,
enum { LII_PG_SQL_MAP(LII_PG_SQL_ENUM) LII_PG_MESSAGE_SQL_MAP(LII_PG_SQL_ENUM) LII_PG_N_SQL };

/* The tables of settings that all hosts keep a copy of, as a list in SQL. So do all tables whose name begins with
 * "shared-". A change of this list needs a new version of the schema, because the triggers of tables.c contain it. */
#define LII_PG_FOLLOWED "'function', 'version', 'alias', 'event-config', 'provisioned', 'trigger', 'policy', 'mapping', 'topic', 'local-queue', 'config'"
#define LII_PG_IS_FOLLOWED(tab) "(" tab " IN (" LII_PG_FOLLOWED ") OR (" tab " >= 'shared-' AND " tab " < 'shared.'))"

/* ---- link.c */

typedef struct lii_pg lii_pg;

typedef struct lii_pg_link {
    pthread_mutex_t lock;              /* whoever asks holds it */
    PGconn *conn;                      /* NULL: not connected */
    uint64_t n_opened;                 /* connections so far: another number means that there was a gap */
    uint64_t generation;               /* of lii_pg, when this connection was opened */
    int is_doubted;                    /* the server said that a commit may not have reached its standby */
    int is_over_limit;                 /* the last attempt to connect met a limit of connections or descriptors */
    int is_locked_out;                 /* the last transaction ended with a lock timeout */
    uint64_t used_ms;                  /* monotonic: when it was last needed */
    uint64_t failed_ms;                /* monotonic: when connecting failed last; 0: it did not */
    uint32_t n_unread;                 /* results of statements that were sent and not waited for */
    uint8_t is_prepared[LII_PG_N_SQL]; /* the statements that this connection has */
    int has_prepared;                  /* any of them */
    uint64_t answer_ms;                /* a statement is waited for so long */
} lii_pg_link;

/* One statement with its arguments, which are borrowed; numbers are kept here. */
typedef struct lii_pg_call {
    int sql; /* LII_PG_… */
    int n;
    const char *values[12]; /* NULL: the number */
    int lengths[12];
    char numbers[12][8];
} lii_pg_call;

void lii_pg_call_init(lii_pg_call *call, int sql);
void lii_pg_add_number(lii_pg_call *call, uint64_t value);
void lii_pg_add_bytes(lii_pg_call *call, const void *data, size_t len);
void lii_pg_add_array(lii_pg_call *call, const lii_buf *array);
void lii_pg_make_null(lii_pg_call *call, int n); /* the argument with this number, from 0 */

enum { LII_PG_INT8 = 20, LII_PG_BYTEA = 17, LII_PG_UUID = 2950 }; /* types of elements, as pg_type has them */
void lii_pg_array_begin(lii_buf *array, uint32_t type);
/* Begins an array for each letter of types: n for numbers, u for IDs, and b for bytes. */
void lii_pg_arrays_begin(lii_buf *arrays, const char *types);
void lii_pg_array_add(lii_buf *array, const void *data, size_t len); /* data NULL: NULL */
void lii_pg_array_add_number(lii_buf *array, uint64_t value);

uint64_t lii_pg_number(const PGresult *result, int row, int column);
li_slice lii_pg_bytes(const PGresult *result, int row, int column); /* ptr is never NULL */

/* Run n statements as one transaction; all of this with link->lock. results has n places, of which each gets a result
 * or NULL; lii_pg_clear ends them. LI_E_UNKNOWN: no answer came, and the link is closed. Any other error: nothing has
 * changed. */
li_status lii_pg_ask(lii_pg *q, lii_pg_link *link, const lii_pg_call *calls, size_t n, PGresult **results,
                     li_error *err);
void lii_pg_clear(PGresult **results, size_t n);
li_status lii_pg_connect(lii_pg *q, lii_pg_link *link, li_error *err);
void lii_pg_disconnect(lii_pg_link *link);
/* one transaction, and do not wait for it */
void lii_pg_send(lii_pg *q, lii_pg_link *link, const lii_pg_call *calls, size_t n);
int lii_pg_is_error(const PGresult *result, const char *sqlstate);
uint64_t lii_pg_silent_ms(lii_pg *q); /* for how long the keeper has had no answer */
uint64_t lii_pg_clock_ms(void);       /* monotonic */

/* ---- dial.c */
void lii_pg_dial_learn(lii_pg *q, PGconn *conn); /* from the first connection, before any other thread has q */
/* Like PQconnectdbParams. After a timeout, the status is neither CONNECTION_OK nor CONNECTION_BAD. */
PGconn *lii_pg_dial(lii_pg *q, const char *const *names, const char *const *values);

/* ---- ending.c */
void lii_pg_set_deadline(void *self, uint64_t deadline_ns);        /* lii_sharing_ops.set_deadline */
uint64_t lii_pg_count_unstored(void *self);                        /* lii_sharing_ops.count_unstored */
void lii_pg_begin_end(lii_pg *q);                                  /* the engine is being freed */
int lii_pg_ends_within(lii_pg *q, uint64_t ms);                    /* whether the deadline will have passed by then */
int lii_pg_keeper_is_ending(lii_pg *q);                            /* this is the keeper's thread, and it is to stop */
int lii_pg_stops_waiting(lii_pg *q, uint64_t began_ms);            /* for a response that has been awaited since then */
int lii_pg_has_stopped_trying(lii_pg *q, const lii_pg_link *link); /* its next statement must fail at once */
void lii_pg_note_sign_of_server(lii_pg *q);

/* ---- events and lanes */

enum { LII_PG_ENDED = 1, LII_PG_DELAYED = 2, LII_PG_SET_ASIDE = 3 };

/* An event under a lease. When that ends it becomes the change that a commit writes: no end needs memory. */
typedef struct lii_pg_event lii_pg_event;
struct lii_pg_event {
    li_event_header header;
    lii_pg_event *next; /* of its lane's leases; of the changes */
    lii_pg_event *prev;
    uint64_t key;
    uint64_t lease;
    uint64_t until_ms;
    uint64_t row_due;   /* by the database's clock */
    const char *record; /* in data */
    char *error;        /* of note_error, which the delay stores; NULL: none */
    uint32_t record_len;
    uint32_t error_len;
    uint32_t slot;
    uint8_t lost;
    uint8_t outcome;
    uint8_t change;         /* LII_PG_ENDED, …; 0: leased */
    uint8_t is_marked;      /* the take has already counted its start in the row */
    uint8_t is_started;     /* its handler was entered during this lease */
    uint8_t is_superseded;  /* its row is due again, or has a newer lease */
    uint8_t is_interrupted; /* excuse.c: its row is not to count this start */
    uint8_t was_absent;     /* excuse.c has noted this lease */
    uint8_t has_successor;  /* when it was taken */
    struct {                /* as in li_outcome; state 0: it has not failed */
        uint8_t state;
        uint8_t condition;
        uint8_t drop_reason;
    } failure;
    char data[]; /* payload, tail, record */
};

typedef struct lii_pg_slot {
    lii_pg_event *event; /* NULL: free */
    uint32_t generation;
    uint32_t next; /* free one */
} lii_pg_slot;

typedef struct lii_pg_lane {
    char *name;
    uint32_t name_len;
    uint32_t id;     /* in the database; 0: it has none yet, and so no events */
    uint64_t events; /* of all hosts, as far as we know: counted from time to time, and by what we do in between */
    uint64_t leased; /* by us */
    uint64_t bytes;
    uint64_t oldest_ms;      /* accepted; 0: none */
    uint64_t first_until_ms; /* the first of our leases that ends by its time */
    lii_pg_event *leases;
    uint64_t from_due; /* a take begins where the last one ended: what ended before may still lie there */
    uint64_t from_key;
    uint64_t from_start_ms;   /* monotonic: when one last began at the start; 0: the next one must */
    uint64_t rest_until_ms;   /* monotonic: until then, no other reason makes one begin there */
    int may_have_earlier;     /* the keeper has seen due events, which may be before from_due */
    uint64_t next_due;        /* what next_due says, if it is known */
    uint64_t due_before_take; /* stands in for next_due while a take asks for it again; otherwise UINT64_MAX */
    struct {                  /* due.c */
        uint64_t poll;        /* the last one that has found due events; see n_polls */
        uint64_t since_ms;    /* every poll from then to that one has found some; 0: none has */
        uint64_t counted_ms;  /* the earliest due time of the waiting events at the last count; 0: unknown */
    } due;
    int is_due_known;
    int is_woken;     /* the engine was told of due events, and has not come for them yet */
    int is_asked_for; /* the engine knows it */
} lii_pg_lane;

/* ---- requests: what a commit answers */

/* Kinds of work. A request is a put, a resolve, a write, or a change of a local queue's messages. */
enum {
    LII_PG_A_CHANGE,
    LII_PG_A_PUT,
    LII_PG_A_RESOLVE,
    LII_PG_A_WRITE,
    LII_PG_A_MESSAGE,
    LII_PG_A_TAKE,
    LII_PG_KINDS_OF_WORK
};

/* The failures of one kind of work since its last success. */
typedef struct lii_pg_stall {
    lii_owed owed;
    uint64_t until_ms; /* monotonic: when they are forgotten */
    int is_overdue;    /* at the last failure */
    char cause[200];
} lii_pg_stall;

/* A row of the table `change`. The stamp tells it from one with the same number that was written after a failover or a
 * restore. */
typedef struct lii_pg_cursor {
    uint64_t revision;
    uint64_t stamp;
} lii_pg_cursor;

/* The conditions of a write of settings. */
typedef struct lii_pg_guard {
    lii_pg_cursor applied; /* no other writer has changed its rows after this */
    uint64_t writer;       /* 0: the write has no conditions */
    uint64_t holder;       /* this host still holds the lock; 0: it need not */
    int may_overwrite;     /* the write succeeds even if another writer has changed its rows */
} lii_pg_guard;

typedef struct lii_pg_request {
    struct lii_pg_request *next;
    li_queue_done done;
    void *user;
    li_status status;
    int32_t kind;
    uint64_t bytes;
    uint64_t key; /* RESOLVE */
    uint64_t lease;
    int32_t outcome;
    uint32_t reserved;
    size_t n;                       /* events or changes */
    li_queue_event *events;         /* PUT: behind, with their bytes */
    const li_store_change *changes; /* WRITE: the caller's until the answer */
    /* WRITE: the change whose row must be new, or another host was first and nothing is written; n: none */
    size_t first;
    lii_pg_guard guard; /* WRITE: one with conditions has a transaction of its own */
    const char *record; /* RESOLVE: behind */
    size_t record_len;
    size_t max_together; /* after a lock timeout: its batch has at most so many requests; 0: any number */
    uint64_t held_ms;    /* PUT, monotonic: when it was first held */
    int has_new_lane;    /* PUT: one of its lanes had no known row when it came */
} lii_pg_request;

/* Another host, and since when its counter has stood still. */
typedef struct lii_pg_watched {
    uint64_t id;
    uint64_t beat;
    uint64_t since_ms;
    uint64_t seen_ms; /* when it was last listed as alive */
} lii_pg_watched;

/* The schedule of one query of reconcile.c. */
typedef struct lii_pg_comparison {
    uint64_t next_ms; /* monotonic: it does not run before */
    int is_needed;
    int n_failures; /* in a row */
} lii_pg_comparison;

/* Reserved concurrency of a function. */
typedef struct lii_pg_credit {
    char name[72];
    uint64_t made;     /* rows that there are at least */
    uint64_t held;     /* of them, ours */
    uint64_t next;     /* so many are asked for next time */
    uint64_t again_ms; /* monotonic: not before */
    int is_doubted;    /* more may be ours */
    int is_yielding;   /* other hosts wait, so each credit goes back as soon as its handler ends */
} lii_pg_credit;

struct lii_pg {
    li_allocator allocator;
    char *uri; /* without our own options; may hold a password: never shown */
    char *schema;
    char *name; /* of this host */
    char *sql[LII_PG_N_SQL];
    /* of prepared statements: by their text, since sessions behind a pooler may have those of another version */
    char names[LII_PG_N_SQL][24];
    lii_crc_words crc;
    char place[128]; /* for messages: server and database */
    uint64_t ttl_ms;
    atomic_uint refs;       /* queue, store */
    atomic_int is_threaded; /* the engine has workers, and the committer runs */
    atomic_int has_keeper;  /* the keeper and the lender run; otherwise the engine's calls do their work */
    atomic_int is_stepped;  /* the application steps the engine and has handlers, so it does not only send */
    atomic_int has_peers;   /* other hosts were alive at the last heartbeat */
    atomic_int has_gap;     /* the leases in the table may differ from those in memory */
    int is_visit;           /* a command has opened it, and needs no estimate of the queue's size */
    int is_reader;          /* a visit whose role may not write: it is no host, and has no keeper */
    int is_watching;        /* lii_sharing_ops.watch is on */
    lii_sharing *sharing;   /* NULL: the host is no engine, or has a virtual clock */
    /* monotonic: since when the keeper has been trying to reach the database; 0: it has reached it */
    atomic_ullong unanswered_ms;
    atomic_int is_leaving; /* its process ends soon */
    /* a connection is one session of the server's: no pooler gives us another for each transaction */
    atomic_int is_direct;
    struct { /* for metrics */
        atomic_ullong commits;
        atomic_ullong commit_ms;
        atomic_ullong looked_up;
        atomic_ullong dead_rows;
        atomic_ullong snapshot_s;
    } told;
    atomic_int version;    /* of the tables; the keeper reads it again while it is below LII_PG_SCHEMA */
    char why_old[400];     /* the warning about tables that could not be upgraded; "": they are up to date */
    atomic_int is_changed; /* another host has changed settings since we read them */
    uint64_t seen_change;  /* the last one of that time */
    uint64_t owner;        /* our row of batches when we opened: what is in our memory is under it */

    struct {                   /* clock.c; changed under lock */
        atomic_llong ahead_ms; /* the host's clock minus the database's */
        int64_t least_ms;      /* the range of all values that it has had */
        int64_t most_ms;
        int is_known;
    } clock;

    struct { /* dial.c */
        uint64_t timeout_ms;
        int has_one_address;
    } dialing;
    struct {                        /* ending.c */
        atomic_ullong deadline_ns;  /* monotonic; 0: none */
        atomic_ullong responded_ms; /* monotonic: the last response on any connection */
        atomic_int has_shut_down;
        atomic_int is_silent; /* a wait has ended after the deadline, and nothing has come since it began */
    } ending;

    atomic_int owes_interruptions; /* excuse.c */
    atomic_int suspects_lock;      /* a statement had a lock timeout (stall.c) */
    atomic_int was_denied;         /* a statement was, and stall.c has not yet seen all privileges */
    atomic_ullong generation;      /* grows when the database was read-only or silent; older connections are replaced */

    lii_pg_link commit;   /* whoever has the turn */
    lii_pg_link take;     /* takes, questions */
    lii_pg_link keep;     /* the keeper */
    lii_pg_link starts;   /* starts of handlers that their take has not counted */
    lii_pg_link care;     /* while the table is vacuumed; the keeper's */
    lii_pg_link lend;     /* credits */
    lii_pg_link follow;   /* changes of settings, and their lock */
    lii_pg_link search;   /* questions of locate.c, which must not delay takes */
    lii_pg_link counting; /* while events are counted, which takes seconds when there are millions; the keeper's */

    const li_queue_host *host;
    const li_store_host *store_host;
    int is_closing; /* the engine is told nothing any more */

    struct {                      /* of who has the turn */
        uint64_t id;              /* of our row of batches; 0: none yet */
        uint64_t number;          /* of the last commit that is known to be there */
        int is_doubted;           /* the next one may be there, too */
        atomic_ullong failing_ms; /* monotonic: the first failed commit of this outage, or 0; the keeper resets it */
        uint64_t failed_ms;       /* monotonic: the latest */
        uint64_t notified_ms;     /* monotonic: when other hosts were last told of new events */
        int suspects_row_locks;   /* row_locks.c */
        lii_buf arrays[LII_PG_ARRAYS];
    } batch;

    pthread_mutex_t lock;
    pthread_cond_t work;     /* for the committer */
    pthread_cond_t gathered; /* the requests that the next commit waits for have come */
    pthread_cond_t idle;     /* a turn ended, or a write was answered */
    struct {
        lii_table names; /* lane name -> number + 1 */
        lii_table rows;  /* locate.c: the rows of recently found events, by ID */
        lii_pg_lane *lanes;
        size_t n_lanes;
        size_t cap_lanes;
        lii_pg_slot *slots; /* the first is not used */
        uint32_t n_slots;
        uint32_t cap_slots;
        uint32_t free_slot;
        uint32_t reserved;
        uint64_t events;
        uint64_t bytes;
        uint64_t moves; /* of events into and out of the queue, by us */
        lii_pg_request *first, *last;
        lii_pg_event *changed_first, *changed_last;
        lii_pg_event *writing; /* changes of the commit that is under way */
        lii_pg_event *again;   /* changes of a commit that failed */
        uint64_t asked;        /* requests ever */
        uint64_t settled;      /* of them, those that a commit has decided */
        uint64_t answered;     /* and those whose callers know */
        uint64_t changed;      /* changes ever */
        uint64_t written;      /* of them, those that a commit has tried */
        uint64_t n_flushing;   /* threads in lii_pg_flush, or waiting for a message's commit */
        uint64_t n_nested;     /* of them, those inside a callback of a commit */
        uint64_t n_expected;   /* the next commit waits for so many requests ... */
        uint64_t gather_ns;    /* ... until this monotonic time */
        int is_committing;
        int is_stopping;
        uint32_t *by_id; /* number + 1 of the lane with this id in the database; 0: none */
        uint32_t cap_by_id;
        uint32_t id; /* this host's number; 0: it has none now, and takes nothing */
        uint64_t next_lease;
        uint64_t n_ended_takes; /* next_lease, without a take that is under way */
        uint64_t alive_ms;      /* monotonic: our last sign of life that was written */
        uint64_t *gone;         /* numbers of hosts that are gone and may still have leases */
        size_t n_gone;
        uint64_t lost_takes[LII_PG_LOST_TAKES]; /* leases whose answer did not come */
        size_t n_lost_takes;
        lii_buf absent_leases; /* excuse.c: those that other hosts may have taken over */
        lii_pg_stall stalls[LII_PG_KINDS_OF_WORK];
        char obstacle[200];       /* a locked table or a missing privilege; "": none is known */
        char trouble[200];        /* why the last heartbeat failed; "": it did not */
        char commit_trouble[200]; /* the same for the last commit, until a heartbeat succeeds */
        uint64_t limit_until_ms;  /* monotonic: that was a connection limit, which no heartbeat clears before */
        uint64_t full_until_ms;   /* monotonic: until then, the disk counts as full */
        uint64_t n_counted;       /* events that the last count found */
        uint64_t n_polls;         /* due.c: that have asked for the lanes with due events */
        uint64_t recount_ms;      /* monotonic: a queue that seems full is not counted again before */
        uint64_t late;            /* ends that came too late */
        size_t n_new_lane_puts;   /* unsettled requests with has_new_lane */
        struct {                  /* held.c */
            lii_pg_request *first, *last;
            lii_pg_request *retried; /* it has left this list, and is a request again */
            size_t n;                /* including that one */
            uint64_t retry_ms;       /* monotonic: when the first of the list is retried */
            uint64_t closed_ms;      /* monotonic: since when no put is held any more; 0: they are */
            int is_enabled;          /* 0: no keeper would retry them, so a commit waits for all locks */
            int has_warned;
        } held;
        struct { /* take_round.c: the threads that wait for the next round */
            struct lii_pg_taker *first, *last;
            int has_leader;
        } takers;
    } locked;
    struct {                   /* of who holds keep.lock */
        lii_pg_watched *hosts; /* the others, by number */
        size_t n_hosts;
        size_t cap_hosts;
        uint64_t n_opened; /* of the connection on which they were watched */
        uint64_t beat_ms;  /* monotonic: when we last did what we do from time to time */
        uint64_t pulse_ms; /* monotonic: the last heartbeat of pulse.c; 0: none */
        uint64_t counted_ms;
        uint64_t count_took_ms;
        uint64_t count_moves;  /* locked.moves when the count under way began */
        int count_is_quiet;    /* nothing was on its way then */
        uint64_t n_used_lanes; /* lanes in which the last count found events */
        uint64_t forgot_ms;
        uint64_t n_beats;        /* the counter in our row, at the last heartbeat */
        int has_raised_oldest;   /* older releases are locked out */
        uint64_t last_lane;      /* the highest id that we know */
        uint64_t counted_lane;   /* and knew at the last count */
        uint64_t vacuumed;       /* locked.moves when the table was last vacuumed */
        uint64_t told_ms;        /* keys that were accepted before are known to the engine */
        uint64_t holder;         /* process id of the session with an old snapshot that was told last */
        char *told[LII_PG_TOLD]; /* the texts of warnings */
        size_t n_told;
        uint8_t n_skips[LII_PG_N_SQL];    /* how many more times a heartbeat leaves out this failed question */
        uint8_t has_warned[LII_PG_N_SQL]; /* of its failure */
        lii_pg_comparison superseded;
        lii_pg_comparison stranded;
        uint64_t obstacle_ms; /* monotonic: since when the catalog shows an obstacle; 0: it does not */
        int is_stalled;       /* as last logged */
    } keeping;
    struct { /* watch.c: of the keeper's thread */
        lii_os_wakeup wakeup;
        atomic_int is_stopping;
        uint64_t look_ms;    /* monotonic: when it next asks for due events and changed settings */
        uint64_t looked_ms;  /* monotonic: when the last such poll ended */
        uint64_t sweep_ms;   /* monotonic: lii_pg_wake_all leaves out empty lanes until then */
        uint64_t n_listened; /* keep.n_opened of the connection that listens */
    } watching;
    struct {                 /* of who holds lend.lock */
        pthread_cond_t work; /* for the lender */
        lii_pg_credit *credits;
        size_t n;
        size_t cap;
        uint64_t host; /* our number when we borrowed them */
        int is_stopping;
        int reserved;
    } lending;
    struct {                   /* follow.c */
        pthread_mutex_t lock;  /* nothing is locked or asked under it */
        lii_pg_cursor applied; /* the last change that the engine has */
        uint64_t writer;       /* marks our own changes, which the engine need not apply */
        lii_table keys;        /* of all rows that the engine may have a copy of */
        uint64_t n_reloads;    /* how often all settings were read again */
        uint64_t renewed_ms;   /* monotonic: when our lease on the lock was last extended */
        pthread_t holder;      /* while is_holding */
        int is_holding;
        int is_active; /* the application refreshes, so its writes have conditions */
    } following;
    struct lii_pg_messages *messages; /* message.h; NULL unless one engine has both the queue and the store */
    pthread_t committer;
    pthread_t keeper;
    pthread_t lender;
};

/* ---- clock.c */
enum { LII_PG_LONG_AGO = 1 }; /* the host's time for everything before its clock began; 0 means "none" */
uint64_t lii_pg_to_db(const lii_pg *q, uint64_t ms);
uint64_t lii_pg_from_db(const lii_pg *q, uint64_t ms);
uint64_t lii_pg_host_ms(const lii_pg *q); /* 0 without a host */
/* database_ms is the result of a statement that was sent at the host's time asked_ms, and has just returned. */
void lii_pg_compare_clocks(lii_pg *q, uint64_t asked_ms, uint64_t database_ms);
li_status lii_pg_ask_clock(lii_pg *q, lii_pg_link *link); /* and compare */
void lii_pg_db_range(lii_pg *q, uint64_t ms, uint64_t *least,
                     uint64_t *most);        /* all that lii_pg_to_db ever made of ms */
uint64_t lii_pg_keys_since(const lii_pg *q); /* li_queue_host.keys_since, by the database's clock */

/* ---- dates.c */
li_status lii_pg_follow_dates(void *self, int64_t offset_ms); /* lii_dates.follow */

/* ---- watch.c */
li_status lii_pg_keeper_start(lii_pg *q); /* and the lender; both calls may be repeated */
void lii_pg_keeper_stop(lii_pg *q);
void lii_pg_keeper_wake_locked(lii_pg *q); /* it may have work sooner than it has planned */
int lii_pg_is_keeper(void);                /* whether this is the keeper's thread */
int lii_pg_runs_events(const lii_pg *q);   /* 0: the engine only sends */
void lii_pg_start_polling(void *self);     /* lii_sharing_ops.start_polling */
void lii_pg_wake_all(lii_pg *q);           /* the engine must look for events and settings itself */
/* A poll for due events and changed settings, as calls of a transaction on keep. The caller ends arrays with
 * lii_pg_end_free, and passes the host's time from before the transaction as asked_ms. */
enum { LII_PG_LOOK_CALLS = 3 };
void lii_pg_look_calls(lii_pg *q, lii_pg_call calls[LII_PG_LOOK_CALLS], lii_buf arrays[2]);
void lii_pg_read_look(lii_pg *q, const PGresult *due, const PGresult *news, uint64_t asked_ms, int is_beat);
void lii_pg_notify(lii_pg *q, uint32_t number); /* with the turn, after a commit has put due events into this lane */

/* ---- outcome.c */
li_status lii_pg_find(void *self, uint32_t number, const li_id *id, uint64_t accepted_ms, li_outcome *outcome);

/* ---- jobs.c: methods of the queue and the store */
li_status lii_pg_count_states(void *self, uint32_t number, uint64_t now_ms, li_queue_counts *counts);
li_status lii_pg_list(void *self, uint32_t number, int32_t state, uint64_t now_ms, li_queue_cursor *cursor, size_t max,
                      li_queue_visitor each, void *user);
li_status lii_pg_get(void *self, uint32_t number, const li_id *id, li_queue_visitor each, void *user);
li_status lii_pg_count_failed(void *self, void (*each)(void *user, li_slice function, uint64_t n), void *user);
li_status lii_pg_list_failed(void *self, li_slice function, uint64_t before_ms, li_slice before_key, size_t max,
                             int32_t (*each)(void *user, li_slice key, li_slice value), void *user);

/* ---- locate.c: members of lii_sharing_ops, and a helper */
/* Runs a question that may take long, after this host's own writes. The caller clears the result, also after an error. */
li_status lii_pg_search(lii_pg *q, const lii_pg_call *call, PGresult **result);
li_status lii_pg_locate(void *self, const li_id *id, li_event_header *header);
li_status lii_pg_find_unique(void *self, const char *lane, li_slice key, li_id *id);
/* Most IDs are in no index. These remember the primary key of an event's row, so that the next calls need no search. */
void lii_pg_remember_row(lii_pg *q, const li_id *id, uint64_t row);
void lii_pg_add_id(lii_pg *q, lii_pg_call *call, const li_id *id); /* two arguments: the ID, and its row or 0 */
void lii_pg_forget_rows_locked(lii_pg *q);
li_status lii_pg_open_lanes(void *self, const char *function);
li_status lii_pg_count_lane(void *self, uint32_t number, uint64_t *n);

/* ---- schema.c */
char *lii_pg_sql_text(const lii_pg *q, const char *text); /* with the schema's name; NULL: no memory */
int lii_pg_sql_make(lii_pg *q);                           /* all statements; -1: no memory */

/* ---- tables.c */
li_status lii_pg_schema_name(li_slice name, char quoted[68], li_error *err);
/* look whether the tables are ours; make them, or what they lack */
li_status lii_pg_schema_ready(lii_pg *q, int may_make, li_error *err);

/* ---- batch.c */

/* A transaction in the making: what it writes, and the calls that write it. */
typedef struct lii_pg_batch {
    lii_pg_request *requests;
    lii_pg_event *changes; /* by next */
    size_t n_requests;
    size_t n_changes; /* without those that are tried again */
    lii_pg_call calls[LII_PG_CALLS];
    size_t n_calls;
    int keys; /* which call it is; -1: none */
    int uniques;
    lii_pg_call known_uniques; /* asks what that call did, if its answer is lost */
    int appends;
    int resolves;
    int n_resolves;
    int ends;
    size_t n_ends;
    int has_compared_clocks;  /* just before this try */
    li_error error;           /* of the last try that failed */
    uint64_t lock_timeout_ms; /* for the locks of keys and lanes; 0: none */
    int is_blocked;           /* that timeout has expired, and nothing was written */
    int has_postponed;        /* changes of locked rows have moved to locked.again */
} lii_pg_batch;

void lii_pg_batch_take_locked(lii_pg *q, lii_pg_batch *b);
int lii_pg_batch_may_reuse_key(const lii_pg_batch *b); /* it ends an event with a unique key, and puts one */
li_status lii_pg_batch_build(lii_pg *q, lii_pg_batch *b);
lii_pg_request *lii_pg_next_of(lii_pg_request *r, int32_t kind); /* r, or the next of its kind */
uint32_t lii_pg_lane_id(lii_pg *q, uint32_t number);

/* ---- commit.c */
li_status lii_pg_new_number(lii_pg *q); /* our row of batches; with the turn, or before anybody has us */
void lii_pg_ask_locked(lii_pg *q, lii_pg_request *r);
void lii_pg_changed_locked(lii_pg *q, lii_pg_event *e);
void lii_pg_turn_locked(lii_pg *q);       /* one commit, or the wait for one */
void lii_pg_flush(lii_pg *q);             /* until all that was asked before is decided */
int lii_pg_pause(lii_pg *q, unsigned ms); /* 0: the queue is being closed */
void *lii_pg_committer(void *user);

/* ---- held.c */
void lii_pg_holding_begin(lii_pg *q);
void lii_pg_holding_end(lii_pg *q); /* the keeper has stopped; the next flush tries all held puts for the last time */
uint64_t lii_pg_lock_timeout_locked(const lii_pg *q, const lii_pg_batch *b);
/* Takes the requests out of a blocked batch, whose try took took_ms. After an error they stay, and fail. */
li_status lii_pg_blocked(lii_pg *q, lii_pg_batch *b, uint64_t took_ms);
void lii_pg_held_settled_locked(lii_pg *q, const lii_pg_request *r); /* for each put that gets its result */
uint64_t lii_pg_held_due_locked(const lii_pg *q); /* monotonic: when to call lii_pg_held_retry; UINT64_MAX: never */
void lii_pg_held_retry(lii_pg *q);
int lii_pg_is_held(lii_pg *q, const li_id *id);

/* ---- row_locks.c; with the turn */
void lii_pg_postpone_locked_rows(lii_pg *q, lii_pg_batch *b);
int lii_pg_reuses_postponed_key(const lii_pg *q, const lii_pg_batch *b); /* a put has the unique key of such an end */

/* ---- stall.c */
void lii_pg_note_work_locked(lii_pg *q, int kind, li_status status, const li_error *err);
void lii_pg_forget_stalls_locked(lii_pg *q);            /* their cause has ended */
const char *lii_pg_stall_cause_locked(const lii_pg *q); /* NULL: nothing is stalled */
void lii_pg_watch_stalls(lii_pg *q);                    /* after each heartbeat; with keep.lock */

/* ---- take_round.c */
li_status lii_pg_take(void *self, uint32_t number, uint64_t now_ms, uint64_t until_ms, size_t max, li_lease *leases,
                      size_t *n);

/* ---- take.c, list.c */
uint64_t lii_pg_new_lease_locked(lii_pg *q); /* 0: other hosts may consider this one dead, so it must take nothing */
void lii_pg_lose_take(lii_pg *q, uint64_t lease, li_status status); /* frees the rows of a take that has failed */
/* Reads the intact rows of a take, in order. events has room for all rows. After LI_E_NOMEM, *n is 0. */
li_status lii_pg_read_events(lii_pg *q, const PGresult *result, uint32_t lane, uint64_t lease, lii_pg_event **events,
                             size_t *n);
/* After LI_E_NOMEM, the events go back to the queue. */
li_status lii_pg_lease_all_locked(lii_pg *q, lii_pg_event **events, size_t n, uint64_t until_ms, li_lease *leases);
li_status lii_pg_take_id(void *self, uint32_t number, const li_id *id, uint64_t until_ms, li_lease *lease);
uint64_t lii_pg_next_due(void *self, uint32_t number);
void lii_pg_each(void *self, uint32_t number,
                 int32_t (*each)(void *user, const li_event_header *header, int32_t is_leased), void *user);
void lii_pg_lease_end_locked(lii_pg *q, lii_pg_event *e); /* its slot is free; it is on no list */
/* with take.lock; the two arguments below go last */
li_status lii_pg_ask_free(lii_pg *q, lii_pg_call *call, PGresult **result);
uint32_t lii_pg_id_of_lane(lii_pg *q, uint32_t number); /* in the database; 0: none */
/* Two arguments more: leases and hosts whose events are free, beside those that nobody took. */
void lii_pg_add_free(lii_pg *q, lii_pg_call *call, lii_buf arrays[2]);
void lii_pg_begin_free(lii_pg *q, lii_buf arrays[2]); /* the same arrays, for several calls */
void lii_pg_end_free(lii_buf arrays[2]);
uint32_t lii_pg_sum(const lii_pg *q, const li_id *id, const char *payload, uint32_t payload_len, const char *tail,
                    uint32_t tail_len);

/* ---- due.c */

void lii_pg_note_due_lanes(lii_pg *q, const PGresult *due); /* the result of LII_PG_DUE_LANES, whose lanes are known */
uint64_t lii_pg_oldest_due(void *self, uint32_t number);

/* ---- lease.c */
li_status lii_pg_slots_reserve_locked(lii_pg *q, size_t n);
uint64_t lii_pg_lease_begin_locked(lii_pg *q, lii_pg_event *e, uint64_t until_ms); /* there is room for its slot */
void lii_pg_lease_fill(const lii_pg_event *e, uint64_t token, li_lease *lease);
size_t lii_pg_take_expired_locked(lii_pg *q, lii_pg_lane *lane, uint64_t now_ms, uint64_t until_ms, size_t max,
                                  li_lease *leases);

/* ---- queue.c */
li_status lii_pg_lane_locked(lii_pg *q, const char *name, size_t len, uint32_t *number);
void lii_pg_count_put_locked(lii_pg *q, const lii_pg_request *r);
void lii_pg_leave_locked(lii_pg *q, const li_event_header *h); /* one event less, in what we count */
void lii_pg_note(lii_pg *q, int32_t what, const li_id *id, const char *lane, const char *why);
extern const li_queue_ops lii_pg_queue_ops;
lii_quarantine lii_pg_quarantine(lii_pg *q); /* quarantine.c */

/* ---- lanes.c; those that ask hold keep.lock */
uint32_t lii_pg_number_of_locked(const lii_pg *q, uint64_t id);
li_status lii_pg_know_lane_locked(lii_pg *q, uint64_t id, li_slice name);
int lii_pg_tell_lane(lii_pg *q, uint32_t number); /* 1: the engine did not know it, and does now */
li_status lii_pg_count(lii_pg *q, li_error *err); /* also finds the lanes that others made */
void lii_pg_count_beside(lii_pg *q);              /* begins it, or reads it: signs of life do not wait for it */
void lii_pg_recount(lii_pg *q);                   /* before events are refused; without any lock */
/* Parts of a heartbeat: each is a call, and a function that reads its result. */
void lii_pg_lanes_call(lii_pg *q, lii_pg_call *call); /* the lanes that were created since the last time */
li_status lii_pg_read_lanes(lii_pg *q, const PGresult *result, li_error *err);
void lii_pg_keys_call(lii_pg *q, lii_pg_call *call); /* the idempotency keys that were accepted since the last time */
li_status lii_pg_read_keys(lii_pg *q, const PGresult *result, uint64_t asked_ms);
void lii_pg_few_counts_call(lii_pg *q, lii_pg_call *call);
void lii_pg_read_few_counts(lii_pg *q, const PGresult *result);

/* ---- keeper.c and hosts.c */
enum { LII_PG_BEATS = 5 }; /* heartbeats in a TTL */
li_status lii_pg_host_begin(lii_pg *q, li_error *err);
void lii_pg_host_end(lii_pg *q);
void lii_pg_beat(lii_pg *q); /* what is due now; by the keeper, or by whom drives the engine */
li_status lii_pg_lanes_load(lii_pg *q, li_error *err); /* names, and what is in them; asks with keep */
li_status lii_pg_ask_keep(lii_pg *q, const lii_pg_call *call, PGresult **result, li_error *err);
li_status lii_pg_check(void *self, li_error *err);
const char *lii_pg_keep_text(lii_pg *q, li_slice why);                 /* with keep.lock */
void lii_pg_warn(lii_pg *q, li_slice why);                             /* logs a copy of the text; with keep.lock */
void lii_pg_beat_call(lii_pg *q, lii_pg_call *call, lii_buf *running); /* the caller frees running after the call */

/* ---- pulse.c; with keep.lock */
void lii_pg_pulse(lii_pg *q, uint64_t waited_ms); /* sends a heartbeat if one is late */
int lii_pg_has_pulse(const lii_pg *q);            /* such a heartbeat has just been written */

/* ---- excuse.c */
void lii_pg_interrupt(void *self);          /* li_queue_ops.interrupt */
void lii_pg_interrupt_soon(void *self);     /* lii_sharing_ops.interrupt_soon */
void lii_pg_store_interruptions(lii_pg *q); /* those of that call; with keep.lock */
void lii_pg_note_lease_end_locked(lii_pg *q, lii_pg_event *e);
void lii_pg_note_presence_locked(lii_pg *q, uint64_t asked_ms); /* a heartbeat of that time has found this host alive */
void lii_pg_excuse_absence(lii_pg *q);                          /* one has found it dead; with keep.lock */

/* ---- reconcile.c; with keep.lock */
void lii_pg_reconcile(lii_pg *q);

/* ---- credit.c */
void lii_pg_borrow(void *self, const char *function, uint64_t reserved, uint64_t timeout_ms);
void lii_pg_give_back(lii_pg *q);   /* what is not used; by the lender, or by whom drives the engine */
void lii_pg_lending_end(lii_pg *q); /* no handler runs any more */
void *lii_pg_lender(void *user);

/* ---- follow.c */
li_status lii_pg_changes(void *self, li_store_apply apply, void *user, li_error *err);
li_status lii_pg_lock(void *self, li_error *err);
void lii_pg_unlock(void *self);
li_status lii_pg_note_row(lii_pg *q, li_slice table, li_slice key); /* the engine is about to get this row */
li_status lii_pg_guard_write(lii_pg *q, const li_store_change *changes, size_t n, lii_pg_guard *guard);
void lii_pg_doubt_write(lii_pg *q); /* a write with conditions may or may not have been committed */
void lii_pg_following_free(lii_pg *q);

/* ---- cluster.c */
void lii_pg_write_running(lii_pg *q, lii_buf *out);

/* ---- store.c, part.c */
extern const li_store_ops lii_pg_store_ops;
li_status lii_pg_open(li_slice uri, const li_allocator *given, int may_make, lii_pg **out, li_error *err);
void lii_pg_release(lii_pg *q);

#endif
