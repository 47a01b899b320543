/* loss.h - the one function that reports a loss of accepted work (REL-41). The engine, triggers and mappings call it.
 *
 * Work that the application has cancelled, replaced or purged is no loss. Nor is a failure whose record a destination
 * has taken, or a call that has returned an error. */
#ifndef LII_ENGINE_BASE_LOSS_H
#define LII_ENGINE_BASE_LOSS_H

#include <lambdainvoke/lambdainvoke.h>

typedef enum lii_loss_kind {
    LII_LOSS_EVENT,            /* it has failed for good or expired, and no destination has taken it */
    LII_LOSS_FAILED_JOB,       /* the same, but it is kept with the failed events */
    LII_LOSS_DELETED,          /* an event whose function was deleted */
    LII_LOSS_UNREADABLE,       /* a stored event that is damaged */
    LII_LOSS_OLDEST_FAILED,    /* failed events beyond failed.events or failed.bytes */
    LII_LOSS_DELIVERY,         /* a record for a destination, or a dead letter */
    LII_LOSS_TRIGGER_EVENT,    /* a trigger could not deliver it, or still has it in memory when the engine stops */
    LII_LOSS_MAPPING_RECORDS,  /* a mapping has discarded them, or its source has skipped them */
    LII_LOSS_IGNORED_FAILURES, /* a handler has reported them to a mapping without ReportBatchItemFailures */
    LII_LOSS_EXPIRED,          /* unread messages or records that a local queue or stream has deleted for their age */
    LII_LOSS_RECEIVES,        /* messages of a local FIFO queue beyond max_receive_count, without a dead-letter queue */
    LII_LOSS_UNSTORED_EVENTS, /* this and the next two are only in memory when the engine ends */
    LII_LOSS_UNSTORED_MESSAGES,
    LII_LOSS_UNSTORED_RECORDS,
    LII_LOSS_SCHEDULED_RUN, /* a schedule has skipped it, or has merged it with other missed runs */
    LII_N_LOSS_KINDS
} lii_loss_kind;

typedef struct lii_loss {
    lii_loss_kind kind;
    const char *function; /* NAME or NAME:QUALIFIER; NULL or "": the loss does not belong to one function */
    const char *subject;  /* the queue, stream, source or reason, for its key; may be NULL */
    uint64_t count;       /* of events, messages or records; 1 if the number is unknown */
    int is_logged;        /* the caller has a logger, and has written its own line or has counted that as omitted */
    int is_echo;          /* a mapping has skipped records that its local source has reported already */
} lii_loss;

enum { LII_LOSS_KEY_SIZE = 900 };

/* Writes a text that is the same for each repetition of a loss, whereas its line has IDs and counts. */
void lii_loss_write_key(const lii_loss *loss, char key[LII_LOSS_KEY_SIZE]);
/* Logs the formatted line, and passes it to the engine's test. An engine on a real clock that has neither a logger nor
 * a test prints it to the standard error, at most once a second for each kind. Any thread may call this, but not under
 * engine.lock or a lock that follows it. */
void lii_loss_report(li_engine *engine, const lii_loss *loss, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Prints at once how many losses the rate limit has left out. Call it when the process may exit next. */
void lii_loss_flush(li_engine *engine);

/* ---- work that is only in memory (engine/unstored.c) */

typedef struct lii_unstored {
    uint64_t count;
    char places[400]; /* such as "orders (5), refunds (1)"; it ends in "..." if more do not fit */
} lii_unstored;

/* Adds the n items of a queue or stream. */
void lii_unstored_add(lii_unstored *unstored, const char *name, uint64_t n);
/* count adds what the registry would lose if the process exited now. It is called without a lock. From make. */
void lii_registry_unstored(li_engine *engine, int which, void (*count)(void *registry, lii_unstored *unstored));

#endif
