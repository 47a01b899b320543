/* delivery.h - takes an occurrence to the triggers that match (occur.c, dispatch.c), makes an event for each (deliver.c), and turns
 * the response into that of the service (react.c). */
#ifndef LII_TRIGGER_DELIVERY_DELIVERY_H
#define LII_TRIGGER_DELIVERY_DELIVERY_H

#include "trigger/policy/policy.h"

/* Write the "Root=..." of a trace header that all invocations of a source event can share. */
void lii_occurrence_root(const lii_occurrence *o, char out[48]);
enum { LII_TRACE_ROOM = 512 };
/* The trace header that the targets of a source event get: that of the running handler, or else that of the SNS message or the PutEvents
 * entry. It is empty if there is none, and may point into room. */
li_slice lii_occurrence_trace(const lii_occurrence *o, char room[LII_TRACE_ROOM]);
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
/* The logger for failures that only the calling service sees, or NULL. A test's timeline always gets them. */
const li_logger *lii_trigger_failure_logger(const li_trigger *trigger);

/* ---- dispatch.c */
/* An occasion: an occurrence on its way to its triggers. state is what kind->code->forget ends; done may be NULL. */
typedef struct lii_occasion lii_occasion;
li_status lii_occasion_new(li_engine *engine, const lii_trigger_kind *kind, const char *text, size_t len,
                           lii_occasion **out, li_error *err);
lii_occurrence *lii_occasion_occurrence(lii_occasion *occasion);
void lii_occasion_free(lii_occasion *occasion);      /* one that is not run */
/* Calls the callback of li_trigger_listen. lii_occasion_run does that itself, except for an occurrence with is_part. */
void lii_triggers_tell_listener(const lii_triggers *triggers, const lii_trigger_kind *kind, lii_json_value source_event);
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
/* The source event for which a direct hook has got this callback, or NULL if it is another callback. */
const lii_occurrence *lii_direct_occurrence(lii_direct_done done, const void *user);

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
/* A message from the engine's queue that its target has refused for good (queued.c). */
typedef struct lii_refused_message {
    li_record record;                 /* with the body of its letter */
    const lii_occurrence *occurrence; /* it has only time_ms, attempt and ids[1] */
    li_status status;
    uint32_t attempts;
} lii_refused_message;
/* Makes one attempt to send its letter. After LI_OK, done reports without a lock whether the dead-letter queue or the engine's
 * queue has taken it. The caller keeps the message until then, so a failure is no loss. */
li_status lii_dead_letter_of_message(li_trigger *t, const lii_refused_message *message, li_destination_done done, void *user);
/* A record of these bytes to the destination that an option names, if it does. */
void lii_letter_send(li_trigger *t, const char *option, li_slice body);

/* ---- failed_job.c */
/* Stores the event as a failed job of the trigger's function, and waits for the store.
 * Errors: LI_E_JSON the event is not JSON; those of lii_failed_add_batch. */
li_status lii_trigger_keep_failed(const li_trigger *t, const lii_occurrence *o, li_status refusal);

/* ---- retry.c: pure; 1 and the wait before attempt number `attempts` + 1, or 0: given up */
int lii_service_wait(const lii_service_retry *retry, li_status status, uint32_t attempts, uint64_t age_ms,
                     uint64_t *wait_ms);
/* The trigger's retry policy after this refusal, which may point to storage. NULL: no retry. */
const lii_service_retry *lii_retry_of(const li_trigger *t, li_status status, lii_service_retry *storage);
int lii_has_dead_letter_queue(const li_trigger *t);
int lii_trigger_must_not_lose(const li_trigger *t);  /* its engine keeps work, and it has no dead-letter queue */
int lii_is_client_error(li_status status);           /* another try would end the same way */

#endif
