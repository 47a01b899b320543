/* kind.h - how a service that invokes functions is described: a row with its options and the shape of its events, and a table of functions
 * for the rules that only this service has. The rows are in lib/trigger (custom, S3, schedules) and lib/service. */
#ifndef LII_TRIGGER_KIND_H
#define LII_TRIGGER_KIND_H

#include "base/buf.h"
#include "json/scan.h"
#include "trigger/form/fields.h"
#include "trigger/form/template.h"

typedef struct lii_trigger_kind lii_trigger_kind;
typedef struct lii_occurrence lii_occurrence;
typedef struct lii_reaction lii_reaction;
struct lii_occasion;
struct lii_triggers;
typedef struct lii_choice lii_choice;
typedef void (*lii_direct_done)(void *user, li_status status);

/* ---- the row of a kind: everything that front ends show and the generic code needs; rules of its own are in code */

enum { LII_KIND_POLLED = 1,      /* an event source mapping, never a trigger */
       LII_KIND_SCHEDULED = 2,   /* fires by itself, has no occurrences */
       LII_KIND_ONE = 4,         /* an occurrence goes to one trigger: the best, then the first made */
       LII_KIND_ROLE = 8,        /* permission by a role of the service, not by the function's policy */
       LII_KIND_OPEN = 16,       /* an occurrence may have members beyond those of the row */
       LII_KIND_TYPED = 32,      /* option invocationType chooses between Event and RequestResponse */
       LII_KIND_ASKS = 64,       /* a trigger is only made when the policy lets the service in */
       LII_KIND_COUNTS = 128 };  /* events say which attempt they are: built again for each */

/* How a service tries again what Lambda did not accept: waits of phases, one after the other. */
typedef struct lii_retry_phase {
    uint32_t times;
    uint32_t first_ms;
    uint32_t last_ms;            /* grows by doubling up to here */
} lii_retry_phase;
typedef struct lii_service_retry {
    const lii_retry_phase *phases;
    size_t n_phases;
    uint64_t max_age_ms;         /* 0: no end but the phases' */
    int32_t is_forgiving;        /* 1: also denied and not found are tried again */
    int32_t reserved;
} lii_service_retry;

/* Rules of its own; each may be NULL. prepare and finish bracket a trigger's state, read and forget an occurrence's. */
typedef struct lii_kind_code {
    li_status (*prepare)(li_trigger *t, li_error *err);    /* options are in values; fills state */
    void (*finish)(li_trigger *t);
    li_status (*check)(const li_trigger *mine, const li_trigger *other, li_error *err); /* may both be? Of one source ARN */
    void (*inherit)(li_trigger *mine, const li_trigger *old); /* registry lock; after an update of the options */
    li_status (*read)(lii_occurrence *o, li_error *err);   /* completes what the generic check has accepted */
    void (*forget)(lii_occurrence *o);
    int (*matches)(const li_trigger *t, const lii_occurrence *o);
    /* Of kinds that are LII_KIND_ONE: where those that can match are all found, LII_AT_*, and its name; 0: anywhere. */
    int (*where)(const lii_occurrence *o, li_slice *name);
    /* If where has returned LII_AT_PLACE: offers the triggers that can match, from an index (registry lock). NULL: all at that place. */
    li_status (*offer)(struct lii_triggers *triggers, lii_choice *choice);
    /* The trigger that protects the chosen one, with one more reference, or NULL (registry lock). It becomes the occasion's guard, so
     * that a deployment cannot come between the two. */
    li_trigger *(*guard)(const li_trigger *t);
    /* Forgets what admit has added to the source event. With this hook, a source event whose trigger and function a deployment has
     * removed in the meantime goes to the trigger that would get it now. */
    void (*restart)(lii_occurrence *o);
    /* Instead of asking every trigger (registry lock): those that match, are enabled and listed, in order of creation, each
     * with a reference more; the list is freed by the caller. NULL with *n 0: none, or (*status) no memory. */
    li_trigger **(*pick)(const lii_occurrence *o, size_t *n, li_status *status);
    int (*better)(const li_trigger *a, const li_trigger *b, const lii_occurrence *o); /* a goes before b */
    void (*build)(const li_trigger *t, const lii_occurrence *o, lii_buf *event);
    void (*answer)(const li_trigger *t, const lii_occurrence *o, li_status status, const li_invoke_result *result,
                   lii_reaction *out);                       /* what the service makes of it (synchronous kinds) */
    void (*nobody)(const lii_occurrence *o, lii_reaction *out); /* no trigger matched */
    int (*refuse)(const lii_occurrence *o, lii_reaction *out);  /* 1: answered before any trigger is asked */
    void (*refused)(li_trigger *t, li_status status);      /* Lambda did not accept an event; before another try */
    const lii_service_retry *(*retry)(const li_trigger *t, lii_service_retry *mine); /* limits by options; mine: room */
    void (*dead_letter)(const li_trigger *t, const lii_occurrence *o, li_status status, uint32_t attempts, lii_buf *body,
                        void (*attribute)(void *user, const char *name, const char *type, const char *value), void *user);
    const char *(*lint)(const li_trigger *t);              /* a warning, static; NULL: none */
    struct lii_firing *(*firing)(const li_trigger *t);     /* of triggers that fire by the clock: in their state */
    void (*fired)(li_trigger *t, uint64_t time_ms);        /* instead of one event; takes over a reference */
    /* Whether the object is not an occurrence but an event of this kind as functions get it: begin reads it, as it is. */
    int (*is_event)(lii_json_value object);
    /* Takes over an occurrence whose members are right: kinds in which one may be several events. */
    li_status (*begin)(li_engine *engine, lii_json_value object, li_trigger_answered done, void *user, uint64_t *n_matched,
                       li_error *err);
    /* Of kind events: something happened in a bucket, and the setting s3.event_bridge is 1. */
    li_status (*hears_s3)(const lii_occurrence *o, li_trigger_answered done, void *user);     /* LI_OK: done is called once */
    /* The answer to an event of kinds whose functions send it another way; token: what the event named. */
    li_status (*respond)(li_engine *engine, li_slice token, li_slice answer, li_error *err);
    /* Returns 1 if the trigger's options make the service handle events itself, with direct. Such a trigger needs no function. */
    int (*is_direct)(const li_trigger *t);
    /* Handles one event in place of the invocation. After LI_OK it calls done exactly once, from any thread, perhaps before it returns. The
     * arguments stay valid until then. For an asynchronous trigger, a failure is retried like an event that Lambda refused, and out is NULL.
     * For a synchronous trigger, direct fills out, and answer is not called; a failure that leaves out unchanged becomes status 500. */
    li_status (*direct)(li_trigger *t, const lii_occurrence *o, li_slice event, lii_reaction *out, lii_direct_done done, void *user);
    /* Checks a source event before it is delivered, for a kind that is LII_KIND_ONE. It takes over a reference to both arguments, and
     * ends, perhaps later, with lii_occasion_deliver, or with its own response and lii_occasion_settle. */
    void (*admit)(li_trigger *t, struct lii_occasion *occasion);
    /* Appends the tenant ID with which the service invokes the function. Nothing is appended if there is none. */
    void (*tenant)(const li_trigger *t, const lii_occurrence *o, lii_buf *out);
} lii_kind_code;

struct lii_trigger_kind {
    const char *name, *label;
    const char *principal;       /* "" when there is none */
    const char *source_arn;      /* template over options; "" when there is none */
    int32_t type;                /* LI_EVENT or LI_REQUEST_RESPONSE */
    uint32_t flags;              /* LII_KIND_* */
    uint32_t answer_ms;          /* a synchronous service waits so long; 0: as long as the function may run */
    uint32_t tries;              /* a synchronous service asks so often; 0, 1: once */
    const char *retries;         /* who tries again, and how, in words */
    const lii_field *fields;     /* ends with a name of NULL; qualifier and enabled are the registry's */
    const char *members;         /* of an occurrence, as lii_shape_check reads them */
    const char *match;           /* "option=member …" that must be equal; an option that is not given takes all */
    const char *place;           /* the option that names the API, the balancer …; NULL: none. Triggers are found by it */
    const char *same;            /* options that make two triggers rivals when all are equal (of lists, an entry); NULL: none.
                                  * Rivals have the same source ARN */
    uint32_t same_max;           /* rivals at most */
    const char *event;           /* template over options and occurrence; "": the occurrence's bytes are the event */
    const char *shape;           /* of its events (TRG-213) */
    const char *response;        /* shape of an answer; NULL: any */
    const char *options_example; /* with which example makes an event */
    const char *example;         /* an occurrence */
    const lii_service_retry *retry;
    const lii_kind_code *code;
};

#endif
