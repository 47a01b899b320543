/* trigger.h - what the files of this room share: the row of a kind, the stored trigger, what happened, a delivery.
 *
 * This room makes events of what happens at a service. It owns the triggers of an engine and what is on its way from
 * them. Each service is a kind: a row that says what its options and events look like, and code for what only this
 * service does. Three kinds are here, the others are in lib/service.
 *
 * What happened is an occurrence. It is read and checked (occur.c), finds the triggers that match (dispatch.c), and
 * becomes an event for each of them (deliver.c); what the service makes of the function's answer goes back to who told
 * of the occurrence (react.c). Triggers of schedules fire by themselves (firing.c).
 *
 * A trigger is made from its options, written to the store, and then seen: it is in the list. It can be disabled there.
 * When it has left the list, it lives until its last delivery has ended.
 *
 * What the store has is read at the engine's first step, when somebody asks for triggers, and again when kinds are added.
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
    li_slice function;           /* as given */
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

int lii_trigger_is_outdated(const li_trigger *t); /* see lii_program_skips */

/* Whether it gets source events. The caller holds the registry lock. */
static inline int lii_trigger_fires(const li_trigger *t)
{
    return t->is_enabled && !(atomic_load(&t->program->has_outdated) && lii_trigger_is_outdated(t));
}

/* What log lines about the trigger begin with. */
static inline const char *lii_trigger_label(const li_trigger *t)
{
    return t->function.len > 0 ? t->journal_name : t->kind->label;
}

/* Options by name; an absent one is {NULL, 0}, 0 or type NONE unless the form has a default. */
li_slice lii_option_text(const li_trigger *t, const char *name);
int64_t lii_option_number(const li_trigger *t, const char *name);
lii_json_value lii_option_json(const li_trigger *t, const char *name);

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
};

/* Write the "Root=..." of a trace header that all invocations of a source event can share. */
void lii_occurrence_root(const lii_occurrence *o, char out[48]);
enum { LII_TRACE_ROOM = 512 };
/* The trace header that the targets of a source event get: that of the running handler, or else that of the SNS message or the PutEvents
 * entry. It is empty if there is none, and may point into room. */
li_slice lii_occurrence_trace(const lii_occurrence *o, char room[LII_TRACE_ROOM]);
/* Members by name; dots go down. */
lii_json_value lii_occurrence_get(const lii_occurrence *o, const char *path);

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
void lii_reaction_header(lii_reaction *answer, const char *name, const char *value, size_t value_len);
void lii_reaction_body(lii_reaction *answer, const char *data, size_t len); /* replaces */
/* Note for the log why the service refuses the function's response. Returns 0, so that a check can return it. */
static inline int lii_reaction_malformed(lii_reaction *answer, const char *why)
{
    size_t len = strlen(why) < sizeof answer->malformed ? strlen(why) : sizeof answer->malformed - 1;

    memcpy(answer->malformed, why, len);
    answer->malformed[len] = '\0';
    return 0;
}

/* ---- kinds.c */
typedef struct lii_kind_table {
    struct lii_kind_table *next;
    const lii_trigger_kind *rows[];
} lii_kind_table;
void lii_kinds_init(lii_triggers *triggers);
void lii_kinds_fini(lii_triggers *triggers);
li_status lii_kind_find(li_engine *engine, li_slice name, const lii_trigger_kind **kind, li_error *err); /* polled: an error */
li_status lii_kind_known(li_engine *engine, li_slice name, const lii_trigger_kind **kind, li_error *err);
extern const lii_trigger_kind lii_custom_kind;
extern const lii_trigger_kind lii_s3_kind;
extern const lii_trigger_kind lii_schedule_kind;

/* ---- option_error.c */
li_status lii_option_wrong(const char *member, li_error *err, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
li_status lii_occurrence_wrong(const char *member, li_error *err, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ---- registry.c */
enum { LII_FUNCTION_MAX = 256 };
lii_triggers *lii_triggers_get(li_engine *engine);   /* with what the store has; NULL: out of memory, or a read has failed */
lii_triggers *lii_triggers_bare(li_engine *engine);  /* before the store is looked at; never NULL while there is a trigger */
li_status lii_triggers_live(li_engine *engine);      /* what the store has is loaded; LI_E_NOMEM: not all of it */
li_status lii_triggers_reload(lii_triggers *triggers); /* stored rows of kinds that have just come */
void lii_trigger_release(li_trigger *trigger);
void lii_triggers_sort(li_trigger **list, size_t n);                 /* in the order of creation */
li_status lii_trigger_name_locked(lii_triggers *r, li_trigger *t);   /* fills journal_name */
li_status lii_list_reserve_locked(lii_triggers *r, size_t more);
void lii_triggers_changed_locked(lii_triggers *r, const li_trigger *t);  /* t has come or gone */
size_t lii_trigger_place_locked(const lii_triggers *r, const li_trigger *t); /* in the list, which is in order of sequence */
/* Triggers of one source ARN are linked, and those at one place, in no order. LI_E_NOMEM: it is not among them. */
li_status lii_source_link_locked(lii_triggers *r, li_trigger *t);
void lii_source_unlink_locked(lii_triggers *r, li_trigger *t);

li_status lii_triggers_open(li_engine *engine, lii_triggers **r, li_error *err);  /* for a call from outside */
li_trigger *lii_trigger_retain(lii_triggers *r, li_slice id);                      /* NULL: there is none */
li_trigger *lii_trigger_find(lii_triggers *r, li_slice id);                        /* the same without a reference; the caller holds `changing` */
li_status lii_trigger_missing(const char *id, size_t len, li_error *err);          /* LI_E_NOT_FOUND */
/* Services that ask when they are told of a function, not first when they call it (TRG-33, TRG-68). */
/* In the list and not seen yet: is_enabled is 0. */
li_status lii_trigger_link_locked(lii_triggers *r, li_trigger *t, li_error *err);
li_status lii_trigger_link_stored_locked(lii_triggers *r, li_trigger *t);     /* keeps its sequence and is_enabled */
li_trigger *lii_trigger_unlink_locked(lii_triggers *r, const char *id, size_t len); /* with the registry's reference; NULL: none */

/* ---- trigger.c */
/* Check that t gets along with the other triggers of its source, except those that are leaving and old, which t replaces. Without
 * old, there must also be fewer triggers than limit. */
li_status lii_trigger_check_others_locked(lii_triggers *r, const li_trigger *t, const li_trigger *old, int64_t limit, li_error *err);
void lii_trigger_copy_life(li_trigger *t, const li_trigger *old);    /* its sequence number, creation time and counters */
uint32_t lii_trigger_declared(const lii_trigger_kind *kind, const li_trigger_spec *spec);    /* a checksum of the spec */
int lii_trigger_is_as(const li_trigger *t, const lii_trigger_kind *kind, const li_trigger_spec *spec);
void lii_trigger_lint(li_trigger *t);                                /* warns about what may go wrong with it */

/* ---- declare.c */
li_trigger *lii_trigger_retain_named(lii_triggers *r, li_slice id);  /* lii_trigger_retain for an ID from the program */
/* The trigger of an earlier start that equals this call of li_trigger_add, or NULL. The caller holds `changing`. */
li_trigger *lii_trigger_find_added(lii_triggers *r, const lii_trigger_kind *kind, const li_trigger_spec *spec);

/* ---- wiring.c */
uint64_t lii_trigger_name_of(const char *id, lii_origin origin, uint32_t declared); /* see program.h */
lii_wiring lii_trigger_wiring(const li_trigger *t);
uint32_t lii_trigger_content(const li_trigger *t);                   /* the checksum of its declaration */
int lii_trigger_is_own(const li_trigger *t);                         /* this process has declared it */
int lii_schedule_runs_here(const li_trigger *t);

/* ---- follow.c */
li_status lii_triggers_follow(void *engine, const li_store_change *changes, size_t n);   /* for lib/open.c */
li_status lii_triggers_store_lost(li_engine *engine, li_error *err);                     /* likewise */

/* ---- spec.c */
/* The function that a spec names must exist. A kind with direct triggers may name none; lii_trigger_check_target decides about that. */
li_status lii_trigger_check_named(li_engine *engine, const lii_trigger_kind *kind, li_slice function, li_error *err);
li_status lii_trigger_check_target(const li_trigger *t, li_error *err);
li_status lii_trigger_check_permission(const li_trigger *t, li_error *err);
li_status lii_trigger_spec_read(li_engine *engine, const li_trigger_spec *given, li_trigger_spec *spec, uint32_t flags, li_error *err);
li_status lii_trigger_spec_read_new(li_engine *engine, const li_trigger_spec *given, uint32_t flags, li_trigger_spec *spec,
                                    const lii_trigger_kind **kind, lii_buf *room, li_error *err);

/* ---- replace.c */
/* These take the place of all triggers of the kind and source, in one step; all or nothing. Kinds that fire by no clock and
 * have a check, and specs of that source only. (TRG-32) */
li_status lii_triggers_put(li_engine *engine, const lii_trigger_kind *kind, const char *source_arn, const li_trigger_spec *specs,
                           size_t n, li_error *err);

/* ---- store.c */
/* The trigger's row, or its removal. Nothing happens without a store that somebody gave. Not under the registry's lock. */
#define LII_TRIGGER_TABLE "trigger"
li_status lii_trigger_store(li_trigger *t, int is_enabled, li_error *err);
li_status lii_trigger_store_with(const li_trigger *t, int is_enabled, const li_store_change *more, li_error *err);   /* NULL: none */
void lii_trigger_write_row(const li_trigger *t, int is_enabled, lii_origin origin, lii_buf *row);
uint64_t lii_trigger_row_name(const char *id, lii_json_value row);
lii_origin lii_trigger_row_origin(lii_json_value row);               /* never a guess */
li_status lii_trigger_unstore(const li_trigger *t, li_error *err);
/* Call take for each stored row, in no order; it owns the trigger then, whose sequence and times are as they were.
 * LI_E_NOMEM: not all of them were made or taken. */
li_status lii_triggers_load(li_engine *engine, li_status (*take)(void *user, li_trigger *t), void *user);
/* The trigger of one row. The caller holds `changing`. */
li_status lii_trigger_read(li_engine *engine, li_slice key, li_slice value, li_trigger **out);

/* ---- ended.c: the rows of triggers whose declarations have ended */
void lii_trigger_end_row(lii_rows *rows, li_slice id, li_slice row);
void lii_trigger_remove_ended(lii_rows *rows, li_slice id);
/* The caller holds `changing`. *out stays NULL if there is no such row, or if it is damaged. */
li_status lii_trigger_read_ended(li_engine *engine, li_slice id, li_trigger **out, li_error *err);
/* Gets the ID of the last `on` call that has ended with this checksum, if there is one. It may have returned since. */
li_status lii_trigger_find_ended(li_engine *engine, uint32_t declared, char id[104], li_error *err);
li_status lii_triggers_delete_ended(lii_triggers *r, const lii_review *review); /* those that are 30 days old */

/* ---- options.c */
/* A trigger with its options read and its kind's state; not in the registry. */
li_status lii_trigger_make(li_engine *engine, const lii_trigger_kind *kind, li_slice function, li_slice options,
                           li_slice id, li_trigger **out, li_error *err);
/* The same for a spec, with its unique key. */
li_status lii_trigger_make_as(li_engine *engine, const lii_trigger_kind *kind, const li_trigger_spec *spec, li_trigger **out, li_error *err);
/* A zeroed state for kind->code->prepare; NULL: the error says no memory. */
void *lii_state_new(li_trigger *t, size_t size, li_error *err);
int lii_matches(const li_trigger *t, const lii_occurrence *o);
void lii_build(const li_trigger *t, const lii_occurrence *o, lii_buf *event);
void lii_build_template(const li_trigger *t, const lii_occurrence *o, const char *text, lii_buf *event);
int lii_are_rivals(const li_trigger *a, const li_trigger *b);

/* ---- dispatch.c */
/* An occasion: an occurrence on its way to its triggers. state is what kind->code->forget ends; done may be NULL. */
typedef struct lii_occasion lii_occasion;
li_status lii_occasion_new(li_engine *engine, const lii_trigger_kind *kind, const char *text, size_t len,
                           lii_occasion **out, li_error *err);
lii_occurrence *lii_occasion_occurrence(lii_occasion *occasion);
void lii_occasion_free(lii_occasion *occasion);      /* one that is not run */
/* Read, matched, delivered; releases the occasion. done is called once, when LI_OK is returned. */
li_status lii_occasion_run(lii_occasion *occasion, li_trigger_answered done, void *user, uint64_t *n_matched,
                           li_error *err);
/* Run an occasion as a part of another one, which is not answered before this one is. Releases the part. */
li_status lii_occasion_run_part(lii_occasion *whole, lii_occasion *part, uint64_t *n_matched, li_error *err);
void lii_occasion_end(lii_occasion *whole, uint64_t n_matched);    /* all parts have been run; releases it */
void lii_occasion_begin(lii_occasion *whole, li_trigger_answered done, void *user);    /* before its parts; it has no triggers of its own */
/* The callback of li_trigger_publish, with a lii_publisher. Occasions recognize such a caller by it. */
typedef struct lii_publisher {
    const li_allocator *allocator;
    li_trigger_answered done;
    void *user;
    int is_relay; /* it is a trigger or a destination of this engine, which would repeat a permanent refusal for ever */
} lii_publisher;
void lii_published(void *publisher, const li_trigger_answer *answer);
enum { LII_CALLER_RETRIES = 1, LII_CALLER_IS_PROGRAM = 2 };
int lii_caller_retries(li_trigger_answered done, const void *user); /* LII_CALLER_*; 0: it does not */
/* The search for the one trigger that gets a source event. */
struct lii_choice {
    const lii_occurrence *occurrence;
    li_trigger *best;            /* so far; NULL: none matches */
};
/* t becomes the best if it is enabled, matches, and is better. Among equals, the oldest one wins. */
void lii_choice_offer(lii_choice *choice, li_trigger *t);
/* The trigger that would have it, with a reference more; NULL: nobody. Of kinds whose occurrences need no reading first. */
li_status lii_occurrence_taker(const lii_occurrence *o, li_trigger **taker);
/* LI_E_DENIED: policy.enforce is on, and neither a policy nor the trigger's template allows it. */
li_status lii_trigger_allowed_by_policy(const li_trigger *t);
/* The same, and also LI_E_DENIED if the trigger's template lacks the permission and enforces that. */
li_status lii_trigger_allowed(const li_trigger *t);
/* One trigger that is due by the clock; takes over a reference to it. */
/* lii_occasion describes last_ms. With caller_retries, a transient refusal by the queue goes to done, and is not retried.
 * Otherwise done, which may be NULL, is called after the last retry, and not at all if the engine is freed before that.
 * Errors: LI_E_NOMEM, and done is not called. */
li_status lii_fire(li_trigger *trigger, uint64_t time_ms, uint64_t last_ms, int caller_retries, li_trigger_answered done, void *user);
void lii_deliveries_free(lii_triggers *triggers);    /* those that wait */

/* ---- react.c */
enum { LII_ANSWER_HEADERS = 96 };
/* The answer of a kind without rules of its own: the document when it has the row's shape. */
void lii_reaction_plain(const li_trigger *t, li_status status, const li_invoke_result *result, lii_reaction *answer);
/* Told to the logger and the journal, and shown with the trigger from now on. */
void lii_trigger_warn(li_trigger *t, const char *warning);
/* What has become of a delivery: a word, or with a status a failure that counts. */
void lii_trigger_ended(li_trigger *t, const char *word);
void lii_trigger_failed(li_trigger *t, li_status status);
/* Does it invoke a function from inside an invocation of that function? Then it is warned of (TRG-40). */
void lii_trigger_watch(li_trigger *t);

/* ---- dead_letter.c */
/* The service has given up: what it had goes to the dead-letter queue of option deadLetterArn, if there is one. */
void lii_dead_letter_send(li_trigger *t, const lii_occurrence *o, li_status status, uint32_t attempts,
                          const lii_buf *event);
/* A record of these bytes to the destination that an option names, if it does. */
void lii_letter_send(li_trigger *t, const char *option, li_slice body);

/* ---- retry.c: pure; 1 and the wait before attempt number `attempts` + 1, or 0: given up */
int lii_service_wait(const lii_service_retry *retry, li_status status, uint32_t attempts, uint64_t age_ms,
                     uint64_t *wait_ms);
int lii_trigger_must_not_lose(const li_trigger *t);  /* its engine keeps work, and it has no dead-letter queue */
int lii_is_client_error(li_status status);           /* another try would end the same way */

/* ---- schedule.c */
void lii_scheduled_event(const li_trigger *t, const lii_occurrence *o, lii_buf *event); /* of a rule (TRG-55) */

/* ---- s3.c: the state of an occurrence is a li_s3_occurrence with all its defaults */

/* ---- s3_events.c: pure */
extern const char lii_s3_choices[];      /* all types: "A|B|C" */
enum { LII_S3_HAS_SIZE = 1, LII_S3_HAS_ETAG = 2, LII_S3_HAS_SEQUENCER = 4 };
int lii_s3_event_find(li_slice name, uint64_t *mask);   /* of a configuration, "s3:…": 0; -1: no such type */
int lii_s3_event_named(li_slice name, uint64_t *mask);  /* of an occurrence: 0; -1: new in a family, -2: none */
uint32_t lii_s3_event_parts(li_slice name);

/* The object's ETag. If the application gave none, this makes one up from the occurrence's random IDs, and writes it to made_up. */
static inline li_slice lii_s3_etag(const li_s3_occurrence *s3, const lii_occurrence *o, char made_up[32])
{
    if (s3->etag.ptr)
        return s3->etag;
    lii_id_hex(o->ids[3].bytes, 16, made_up);
    return (li_slice){ made_up, 32 };
}

/* ---- policy.c */
li_status lii_policy_follow(void *engine, const li_store_change *change);    /* for lib/open.c */
/* What the resource policy says about an invocation by this service. function is any form of its name, with the qualifier. */
lii_iam_verdict lii_policy_judge(li_engine *engine, li_slice function, const char *principal, const char *source_arn,
                      li_slice token);
int lii_policies_are_loaded(li_engine *engine);      /* it tries to load them */

/* The logger for failures that only the calling service sees, or NULL. A test's timeline always gets them. */
const li_logger *lii_trigger_failure_logger(const li_trigger *trigger);

#endif
