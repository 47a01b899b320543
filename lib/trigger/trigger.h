/* trigger.h - the types that all of lib/trigger shares: a trigger, the registry of an engine's triggers, and a source event.
 *
 * Each service is a kind: a row that describes its options and events, and code for its own rules. Three kinds are here, and the others
 * in lib/service. A source event is an occurrence. It is read and checked, finds the triggers that match, and becomes an event for each.
 *
 * Each folder has a header with its name, and uses only the folders below it in this list:
 *
 *   kinds/     S3, schedules and custom triggers
 *   change/    adds, updates, declares, stores and removes triggers
 *   schedule/  fires the triggers that run by the clock
 *   delivery/  takes an occurrence to its functions and other targets, and their response back
 *   policy/    the resource policies of functions
 *   registry/  finds triggers by ID, source, place and content
 *   form/      validates options, makes a trigger of them, and fills templates
 *
 * open.c and kinds.c put them together. Any folder may ask those two for the registry or a kind, because the first such call creates the
 * registry. The store is read at the engine's first step, when somebody asks for triggers, and again when kinds are added.
 *
 * A trigger is made from its options, written to the store, and then listed. When it has left the list, it lives until its last delivery
 * has ended.
 *
 * The registry has three locks, taken in this order: changing, for one change with its write to the store; loading, while
 * triggers are read from the store; locked.lock, for a look at the triggers. All of them come before the engine's. No
 * event is built or submitted under locked.lock.
 *
 * Callers are the public functions of triggers and of policies, from any thread, the engine's timers, and the code of
 * kinds. */
#ifndef LII_TRIGGER_TRIGGER_H
#define LII_TRIGGER_TRIGGER_H

#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/schedule.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/heap.h"
#include "base/intern.h"
#include "base/random.h"
#include "base/slice.h"
#include "base/table.h"
#include "engine/extend.h"
#include "iam/evaluate.h"
#include "json/scan.h"
#include "json/write.h"
#include "program/program.h"
#include "trigger/kind.h"

typedef struct lii_triggers lii_triggers;

/* ---- a stored trigger */

enum { LII_AT_SOURCE = 1, LII_AT_PLACE = 2, LII_AT_CONTENT = 3 };
typedef struct lii_trigger_chain {
    li_trigger *next, *prev;
} lii_trigger_chain;

/* Which call has stored a trigger. The last three are declarations. */
typedef enum lii_origin {
    LII_ORIGIN_OTHER,    /* it is kept */
    LII_ORIGIN_PENDING,  /* a put with LI_TRIGGER_DECLARED whose function is still open; it is kept */
    LII_ORIGIN_NAMED,    /* a put with LI_TRIGGER_DECLARED in release 0.8 or 0.9; it is kept until a prune */
    LII_ORIGIN_GUESSED,  /* the row has no origin, but its ID is one that li_function_on gives; it is kept */
    LII_ORIGIN_DECLARED, /* a put with LI_TRIGGER_DECLARED */
    LII_ORIGIN_NUMBERED, /* li_function_on */
    LII_ORIGIN_INFERRED  /* it was guessed, and this process has made an `on` call for its function and kind */
} lii_origin;

struct li_trigger {
    atomic_uint refs;            /* one of the registry, one of each delivery under way */
    int32_t is_enabled;          /* registry lock */
    int32_t type;                /* LI_EVENT or LI_REQUEST_RESPONSE */
    uint32_t n_values;
    int32_t is_listed;           /* registry lock; it has a reference of the registry's */
    int32_t is_foreign;          /* its events are as a client sent them: not known to be JSON */
    uint32_t declared;           /* sum of the words in which it was added or put, whatever was updated since */
    int32_t is_restored;         /* changing; read from the store, and not put or updated since */
    int32_t is_direct;           /* kind->code->direct handles its events, and function may be empty */
    int32_t is_leaving;          /* changing; a swap (swap.h) is about to remove it */
    int32_t is_lost;             /* changing; the store has lost its row, which is to be written again (follow.c) */
    int32_t is_parked;           /* registry lock; its schedule came due in a process that does not run it, and has left the heap */
    lii_origin origin;           /* changes under both `changing` and the registry lock */
    lii_trigger_chain alike;     /* registry lock; those with the same checksum `declared` */
    lii_program *program;        /* set when it is linked */
    li_engine *engine;
    const lii_trigger_kind *kind;
    li_trigger *next_leaving;    /* changing; in the list of that swap */
    lii_trigger_chain same, at;  /* registry lock; of the same source ARN, at the same place */
    const char *journal_name;    /* NAME or NAME:QUALIFIER; lives as long as the registry's engine */
    uint64_t sequence;           /* of creation */
    uint64_t created_ms;
    uint64_t stored_ms;          /* changing; earlier times of its schedule were not missed; 0: not known */
    atomic_ullong deliveries;
    atomic_ullong failures;
    atomic_llong n_waiting;      /* its events that wait in memory for a retry */
    _Atomic(const char *) last_result; /* a word about the newest delivery; NULL: there was none */
    atomic_ullong last_ms;       /* when; set before it */
    _Atomic(const char *) warning;   /* what may go wrong with it, a sentence; NULL: nothing known */
    lii_heap_node due;           /* registry lock; of schedules */
    void *state;                 /* of kind->code */
    /* Sends an event to the dead-letter queue in place of kind->code->dead_letter. prepare may set it. */
    void (*redrive)(li_trigger *t, const lii_occurrence *o, li_slice event);
    li_slice target;             /* FUNCTION or FUNCTION@TENANT, as given */
    li_slice function;           /* as given, without the tenant */
    li_slice tenant;             /* the end of target, or {NULL, 0} */
    li_slice options;            /* as given */
    li_slice unique_key;         /* of a schedule's events; an allocation of its own, or {NULL, 0} */
    lii_value *values;           /* by the place of the field in kind->fields */
    char id[104];
    char source_arn[1100];
    char function_arn[520];      /* with the qualifier, if there is one */
    char texts[];
};

static inline int lii_trigger_is_declaration(const li_trigger *t)
{
    return t->origin >= LII_ORIGIN_DECLARED;
}

/* What log lines about the trigger begin with. */
static inline const char *lii_trigger_label(const li_trigger *t)
{
    return t->function.len > 0 ? t->journal_name : t->kind->label;
}

/* In the state of a trigger; what changes is guarded by the registry's lock. */
typedef struct lii_firing {
    li_schedule *schedule;    /* NULL: none */
    uint64_t period_ms;       /* without a schedule: it fires every so many ms; 0: it does not fire by the clock */
    uint64_t base_ms;         /* what a rate counts from */
    uint64_t next_ms;         /* the grid's next time, as a date */
    uint64_t done_ms;         /* the grid's times up to this date have run, or are skipped */
    struct lii_open_run *newest_open; /* of the runs that wait in memory; NULL: none */
    int32_t has_next;         /* 0: the grid has no more times */
    int32_t is_unchecked;     /* 1: the store may know of a later run than done_ms */
    int32_t is_refused;       /* 1: the queue has refused its last run, which is logged */
    int32_t has_missed_option; /* 0: the setting schedule.missed_once counts instead of makes_up_one */
    uint64_t window_ms;       /* a firing comes anywhere in it, from the grid's time on; 0: at the grid's time */
    int32_t keeps_base;       /* 1: counted from the trigger's creation (Scheduler); 0: from each enabling (rules) */
    int32_t makes_up_one;     /* 1: what was missed is made up for by one firing; 0: not at all */
    int32_t is_deleted_after; /* 1: the trigger goes when its last firing has been delivered */
    int32_t has_start;        /* 1: a rate counts from a whole second of the options */
    int32_t starts_now;       /* 1: it fires when it is started, too, whatever its grid; not when the store brings it back */
    int32_t is_created;       /* 1: its next start belongs to its creation, however long the store has taken */
} lii_firing;

/* The registry of an engine. */
typedef struct lii_trigger_delivery lii_trigger_delivery;
typedef struct lii_try lii_try;
struct lii_triggers {
    struct {
        pthread_mutex_t lock;
        lii_table by_id;
        lii_table by_source;     /* the first of each source ARN: only these can be rivals */
        lii_table by_place;      /* the first at each place, of any kind */
        lii_table place_records; /* by place: one allocation that a kind has derived from the triggers there; freed when they change */
        lii_table by_content;    /* the first of each chain `alike` */
        lii_table calls;         /* this process's `on` calls, by FUNCTION-KIND and by FUNCTION-KIND-N (declare.c) */
        lii_intern names;
        li_trigger **list;       /* in order of creation */
        size_t count;
        size_t cap;
        const lii_trigger_kind *const *kinds; /* n_kinds, in the order of their names */
        size_t n_kinds;
        struct lii_kind_table *tables;
        uint64_t sequence;
        uint64_t occurrences;    /* sequence numbers of occurrences (S3's sequencer) */
        lii_heap due;            /* schedules by (next_ms, sequence) */
        struct lii_delayed *delayed; /* firings in their flexible windows */
        lii_trigger_delivery *waiting; /* refused ones that their service tries again */
        lii_try *tries;          /* of services that wait for the answer */
    } locked;
    li_engine *engine;
    atomic_llong n_waiting;      /* the length of locked.waiting */
    const li_allocator *allocator;
    lii_timer timer;             /* of the earliest schedule */
    lii_program *program;
    atomic_int has_unread;       /* the store has a row that it cannot read, such as one of a kind that it lacks */
    li_zones *zones;             /* the engine's options', or own_zones */
    li_zones *own_zones;         /* NULL when the options have some */
    pthread_mutex_t changing;    /* one change at a time, its write to the store included */
    pthread_mutex_t loading;     /* reading the store */
    pthread_t restorer;          /* makes triggers of stored rows while is_restoring is 1 */
    atomic_int is_restoring;
    atomic_int is_loaded;
    size_t n_kinds_read;         /* loading; lii_triggers_reload has nothing to do for so many kinds */
    int are_routes_open;         /* see li_private_routes_open */
    atomic_ullong n_changes;     /* grows under locked.lock whenever the set of triggers changes */
    int (*_Atomic role_allows)(const li_trigger *t); /* the part's; NULL: it is not there */
    li_status (*remove)(li_engine *engine, const char *id, size_t id_len, li_error *err); /* li_trigger_remove, for a finished schedule */
    li_trigger_heard heard;      /* of li_trigger_listen; NULL: none */
    void *heard_user;
    _Atomic(lii_resolver) resolve;   /* finds local topics and event buses; NULL without li_services_add */
};

/* The trigger that this thread makes was there before: options that were right then are not refused by rules that came later. */
static inline int lii_triggers_restore(const lii_triggers *r)
{
    return atomic_load_explicit(&r->is_restoring, memory_order_acquire) && pthread_equal(r->restorer, pthread_self());
}

/* ---- what happened at a source, read and checked; all deliveries made from it share it, nobody changes it */

struct lii_occurrence {
    li_engine *engine;
    const lii_trigger_kind *kind;
    lii_json_value json;         /* the object; type NONE when it came as a struct */
    uint64_t time_ms;
    uint64_t sequence;
    li_id ids[4];
    void *state;                 /* of kind->code */
    uint32_t attempt;            /* of kinds that count, which have one delivery an occurrence; 0: the first */
    char root[48];               /* of the request that this source event is a part of, as for an authorizer; "": it is a request of its own */
    int32_t caller_retries;      /* of li_trigger_publish: an event that the queue cannot take now is reported, not retried */
    int32_t is_part;             /* its kind has split a larger source event, and has given the listener the whole */
    size_t first_item;           /* of a part: the index of its first item in the whole */
};

/* What the service answers to its own client. headers are pairs of texts that end in NUL. */
struct lii_reaction {
    int32_t status;              /* as HTTP has it; 202: accepted */
    int32_t again;               /* 1: the service asks the function again */
    const char *verdict;         /* a word for what the service makes of it; static */
    lii_buf headers;
    size_t n_headers;
    lii_buf body;
    char malformed[200];         /* what is wrong with the function's response, for the log; "": nothing */
};

/* ---- open.c */
lii_triggers *lii_triggers_get(li_engine *engine);   /* with what the store has; NULL: out of memory, or a read has failed */
lii_triggers *lii_triggers_bare(li_engine *engine);  /* before the store is looked at; never NULL while there is a trigger */
li_status lii_triggers_open(li_engine *engine, lii_triggers **r, li_error *err);  /* for a call from outside */
li_status lii_triggers_live(li_engine *engine);      /* what the store has is loaded; LI_E_NOMEM: not all of it */
li_status lii_triggers_reload(lii_triggers *triggers); /* stored rows of kinds that have just come */

/* ---- kinds.c */
typedef struct lii_kind_table {
    struct lii_kind_table *next;
    const lii_trigger_kind *rows[];
} lii_kind_table;
void lii_kinds_init(lii_triggers *triggers);
void lii_kinds_fini(lii_triggers *triggers);
li_status lii_kind_find(li_engine *engine, li_slice name, const lii_trigger_kind **kind, li_error *err); /* polled: an error */
li_status lii_kind_known(li_engine *engine, li_slice name, const lii_trigger_kind **kind, li_error *err);

#endif
