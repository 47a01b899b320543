/* trigger.h - let an event source invoke a function. A trigger is a stored row that connects one source with one function.
 *
 * A function can have any number of triggers. They are independent, and each event carries the data of one trigger. The kind of a trigger
 * is its service (li_trigger_kind_each lists them). It determines the options, the format of the event, the invocation type and the
 * retries. The kinds "custom", "s3" and "schedule" are built in, and li_services_add (services.h) adds the others. An occurrence is a
 * source event, such as an upload, that fires triggers.
 * Triggers are saved in the engine's store. With a persistent store, they are active again from the engine's first step after a restart.
 * An application that defines its own triggers calls li_trigger_put at each start. The guide triggers-and-mappings-c.md shows how. */
#ifndef LAMBDAINVOKE_TRIGGER_H
#define LAMBDAINVOKE_TRIGGER_H

#include <lambdainvoke/status.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A flag of li_trigger_spec: add the trigger as the AWS console does. The options may then also have qualifier ($LATEST means the
 * unqualified function) and enabled. They must confirm the console's warnings: recursiveAck for s3, and confirmReplication for edge.
 * In the same step, the function's resource policy gets a statement that allows the service to invoke it. The kind custom, and kinds that
 * invoke with a role, get none. The statement has the trigger's ID, and stays when the trigger is removed; li_permission_remove deletes it.
 * Spec: TRG-20, 194, 195, 198. */
enum { LI_TRIGGER_BY_FORM = 1 };

/* A flag for li_trigger_put: the program makes this call at each start, so the trigger ends when it no longer does (wiring.h). The put must
 * come between its function's registration and the engine's first start, step, li_next or prune. Otherwise the trigger is kept. */
enum { LI_TRIGGER_DECLARED = 2 };

typedef struct li_trigger_spec {
    size_t size;
    li_slice kind;          /* "s3", "sns", "alb", "custom", …: li_trigger_kind_each lists them */
    li_slice function;      /* a name or ARN, with an optional qualifier (INV-120). It may be empty if the options
                             * make the service handle the event itself, such as by sending it to a queue */
    li_slice id;            /* 1..100 of [a-zA-Z0-9-_]; {NULL, 0}: li_trigger_add generates an ID */
    li_slice options;       /* JSON object; lambdainvoke-triggers(7) has the members of each kind */
    int32_t is_disabled;    /* 1: the trigger starts disabled */
    uint32_t flags;         /* 0, LI_TRIGGER_BY_FORM for li_trigger_add, or LI_TRIGGER_DECLARED for li_trigger_put */
    li_slice unique_key;    /* of the events of a "schedule" (event.h). A run is skipped, with a warning, while an event of the
                             * function with this key waits, runs or retries. A declaration with another key than the
                             * stored one counts as changed. {NULL, 0}: none */
} li_trigger_spec;
#define LI_TRIGGER_SPEC_INIT \
    { sizeof(li_trigger_spec), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, 0, 0u, { NULL, 0 } }
LI_API li_status li_trigger_spec_init(li_trigger_spec *spec, size_t size);

/* Add a trigger. A rate schedule first runs one period from now (TRG-150).
 * While the program starts, a call without an ID returns the equal trigger that an earlier start has stored, and adds no second one.
 *   trigger  receives a handle that is valid until the trigger is removed or updated; may be NULL
 * Errors: LI_E_INVALID the kind is unknown or needs an event source mapping, an option is invalid, or the filters overlap those of another
 *         trigger of the bucket (TRG-31); LI_E_NOT_FOUND the function or the time zone does not exist; LI_E_CONFLICT the ID is in use;
 *         LI_E_TOO_LARGE the resource policy would be too large (LI_TRIGGER_BY_FORM); LI_E_NOTSUP unknown flags; LI_E_DENIED the setting
 *         policy.enforce is 1, the service checks its permission in advance, and the function's resource policy does not grant it;
 *         LI_E_FULL; LI_E_NOMEM; errors of the store. After an error, nothing was created.
 * Threads: any. Spec: TRG-1, 2, 4, 20, 22, 27..33, 149..152, 194, 195, 199..204, 212. */
LI_API li_status li_trigger_add(li_engine *engine, const li_trigger_spec *spec, li_trigger **trigger, li_error *err);

/* Create or update a trigger so that it matches spec. A program calls this at each start. If no trigger has the ID, one is created. If spec
 * differs from the last one that was put, the trigger gets its kind, function, options, key and state. It keeps its creation time and counters, and
 * its next firing if the schedule is unchanged. If spec is the same as the last one, even in a previous run, nothing changes, so later updates
 * and disabling remain in effect.
 *   spec     its id is required, and its flags must be 0 or LI_TRIGGER_DECLARED
 *   trigger  receives a handle that is valid until the trigger is removed or changed; may be NULL
 * Errors: those of li_trigger_add, except that an existing ID is allowed; LI_E_INVALID the ID is missing; LI_E_CONFLICT it is a second,
 *         different declaration of a schedule whose ID is the function's name. After an error, nothing has changed.
 * Threads: any. Spec: TRG-1, TRG-163, REL-20. */
LI_API li_status li_trigger_put(li_engine *engine, const li_trigger_spec *spec, li_trigger **trigger, li_error *err);

/* Change the options, the function or the key of the trigger spec->id; members of spec that are {NULL, 0} stay. Its id, age and
 * counts stay, and whether it is enabled. The kind cannot change, and flags are 0.
 * Errors: LI_E_NOT_FOUND trigger or function; LI_E_INVALID, LI_E_NOTSUP as li_trigger_add; LI_E_NOMEM. The trigger is as before then.
 * Threads: any. Spec: TRG-163. */
LI_API li_status li_trigger_update(li_engine *engine, const li_trigger_spec *spec, li_error *err);

/* Remove, enable, disable: new deliveries stop at once, queued ones still run (TRG-9).
 * Errors: LI_E_NOT_FOUND; what the store says: nothing has changed. Threads: any. */
LI_API li_status li_trigger_remove(li_engine *engine, const char *id, size_t id_len, li_error *err);
LI_API li_status li_trigger_set_enabled(li_engine *engine, const char *id, size_t id_len, int32_t is_enabled,
                                        li_error *err);

typedef struct li_trigger_info {
    size_t size;
    char id[104];
    char kind[32];
    char function[264];        /* as given; "" for a trigger without a function */
    char source_arn[520];
    const char *options;       /* JSON as given; belongs to the trigger */
    size_t options_len;
    uint64_t created_ms;
    uint64_t deliveries;
    uint64_t failures;         /* deliveries that the service gave up */
    int32_t is_enabled;
    uint32_t reserved;
    const char *warning;       /* what may go wrong with it, such as a function that invokes itself; NULL: nothing known.
                                * Static; also told to the logger and the journal. TRG-40, TRG-72 */
    const char *last_result;   /* of the newest delivery, a word: "accepted", "ok", what the service makes of the answer, or the
                                * name of the status with which it was refused; NULL: there was none. Static. TRG-194 */
    uint64_t last_ms;          /* when; 0: there was none. Neither outlives the engine */
} li_trigger_info;

/* The trigger's id, by which the other functions know it; valid as long as the trigger. Threads: any. */
LI_API const char *li_trigger_get_id(const li_trigger *trigger);
/* One trigger: each() is called with it. Errors: LI_E_NOT_FOUND. Threads: any. */
LI_API li_status li_trigger_get(li_engine *engine, const char *id, size_t id_len,
                                void (*each)(void *user, const li_trigger_info *info), void *user, li_error *err);
/* Triggers of a function (name NULL: all) in order of creation, then id (TRG-11); li_mapping_each has its mappings, whose
 * created_ms says where they belong. each() may call the engine except to remove triggers. Returns how many.
 * Threads: any. */
LI_API size_t li_trigger_each(li_engine *engine, const char *function, size_t function_len,
                              void (*each)(void *user, const li_trigger_info *info), void *user);

/* Triggers of what has this name at its service, in order of creation, then id: routes of an API (apiId), target groups of a load
 * balancer (loadBalancer). Others are not asked, however many there are.
 *   place   the name, borrowed for the call; place_len may be LI_Z
 *   each    as with li_trigger_each
 * Returns how many; 0 also when there is no memory. Threads: any. Spec: TRG-86, TRG-107. */
LI_API size_t li_trigger_each_at(li_engine *engine, const char *place, size_t place_len,
                                 void (*each)(void *user, const li_trigger_info *info), void *user);

/* Report a source event. Each enabled trigger of the kind that matches it invokes its function. If the kind has LI_TRIGGER_ONE, only the
 * best match does. With a durable queue, and in a job queue, the call waits until the events are in the engine's own storage, and
 * fails if one is refused. The other triggers may then have their events, so a second call can deliver duplicates. In other engines a refusal
 * is no error: it is retried as the service would retry it, and then counted in the trigger's failures. li_trigger_publish does not wait.
 *   occurrence  the source event, as a JSON object; lambdainvoke-triggers(7) lists its members. The kinds s3, events and sns also accept
 *               the event that a function gets. s3 also accepts the notifications and test events of S3-compatible servers
 *   n_matched   receives the number of triggers that matched; may be NULL
 * Errors: LI_E_INVALID the kind or the source event is invalid, and nothing was delivered; LI_E_FULL limits.deliveries events await a retry;
 *         LI_E_CLOSED as for li_engine_shutdown; those of li_invoke_event.
 *         A stored engine or a job queue refuses Firehose's records with LI_E_INVALID.
 * Threads: any, also inside a handler. Spec: TRG-5, TRG-7. */
LI_API li_status li_trigger_occur(li_engine *engine, const char *kind, size_t kind_len, const char *occurrence,
                                  size_t occurrence_len, uint64_t *n_matched, li_error *err);

typedef struct li_trigger_header {
    li_slice name;             /* ends in NUL, too */
    li_slice value;            /* the same */
} li_trigger_header;

/* What the service answers to whoever made the occurrence. */
typedef struct li_trigger_answer {
    size_t size;
    const char *verdict;       /* a word for what the service makes of it: "accepted", "ok", "STOP_RULE", "refused", … */
    const char *body;          /* of HTTP kinds the decoded body, else the document that the service takes over; or NULL */
    size_t body_len;
    const li_trigger_header *headers;
    size_t n_headers;
    uint64_t n_matched;
    uint64_t n_refused;        /* of these, not accepted at the first try */
    li_id request_id;          /* of the first one; all zero when nothing was invoked */
    int32_t status;            /* as HTTP has it; 202: accepted, asynchronous */
    int32_t function_error;    /* LI_FUNCTION_ERROR_* of the answer */
    li_status refusal;         /* of li_trigger_publish: LI_OK, or why an event was not stored */
    uint32_t reserved;
    const char *function;      /* NAME or NAME:QUALIFIER whose response the service waited for; NULL: none */
} li_trigger_answer;

/* Called once; everything is borrowed for the call. From any thread, perhaps before the call that asked returns. */
typedef void (*li_trigger_answered)(void *user, const li_trigger_answer *answer);

/* Like li_trigger_occur, but does not wait, and calls done with the service's response. A stored engine (engine.h) or a job queue reports
 * refusals there as li_trigger_publish does. For an asynchronous kind, that happens when the queue has accepted or
 * rejected the events. For a synchronous kind, it happens when the function has responded or the service has given up. For a
 * CloudFormation custom resource (kind "cfn") without its own responseURL, it happens when the operation ends. The verdict is then
 * "SUCCESS" or "FAILED" with the response as the body, or "timeout", "invalid", "refused" or "nobody".
 * Errors: as li_trigger_occur, and LI_E_NOMEM: done is not called.
 * Threads: any, also inside a handler. Spec: TRG-8, 90, 91, 99, 100, 110, 111, 117, 123, 205. */
LI_API li_status li_trigger_occur_begin(li_engine *engine, const char *kind, size_t kind_len, const char *occurrence,
                                        size_t occurrence_len, li_trigger_answered done, void *user, li_error *err);

/* Like li_trigger_occur_begin, for a caller that acknowledges the source event to a client of its own. done is called when the events for
 * all matching asynchronous triggers are committed to the queue or refused.
 * If the queue cannot take an event now (LI_E_FULL, LI_E_NOSPC, LI_E_IO, ...), the service does not retry, because its retries would be
 * in memory only. Instead, answer->refusal has the reason, and the caller must retry. The events for other triggers may have been stored, so
 * a retry can deliver duplicates to them. For a PutEvents request, the body has ErrorCode "ThrottlingException" or "InternalFailure" for
 * each such entry. Permanent errors, such as a missing function, go to the trigger's dead-letter queue as usual. If it has none, a stored
 * engine or a job queue reports them in answer->refusal too.
 * A process that only sends to PostgreSQL first reads the changed triggers, at most every 100 ms, and waits for that.
 * Errors: as li_trigger_occur_begin. Threads: any, also inside a handler. */
LI_API li_status li_trigger_publish(li_engine *engine, const char *kind, size_t kind_len, const char *occurrence, size_t occurrence_len,
                                    li_trigger_answered done, void *user, li_error *err);

typedef void (*li_trigger_heard)(void *user, const char *kind, const char *json, size_t len);

/* Watch the source events of an engine, such as the messages of a topic, whether or not a trigger matches them. This includes those that a
 * destination or another trigger causes. An engine has one listener; heard NULL removes it.
 *   heard  gets the kind and the source event as it was given, as JSON that is borrowed for the call. It runs before the deliveries, on the
 *          thread that caused the event, and must not call the engine. Schedules, and source events that were given as a struct, are not
 *          reported
 * Errors: LI_E_INVALID engine is NULL; LI_E_NOMEM. Threads: any, while no source event is being reported. */
LI_API li_status li_trigger_listen(li_engine *engine, li_trigger_heard heard, void *user);

/* One member of an occurrence: by name and type, instead of JSON made by hand. Kinds and their members: li_trigger_kind_form. */
enum { LI_MEMBER_TEXT = 0,       /* value is text; escaped by the library */
       LI_MEMBER_JSON = 1,       /* value is JSON: objects and lists */
       LI_MEMBER_BYTES = 2,      /* value is any bytes; becomes base64 */
       LI_MEMBER_INTEGER = 3,    /* number */
       LI_MEMBER_BOOL = 4 };     /* number: 1 or 0 */
typedef struct li_member {
    const char *name;
    li_slice value;              /* {NULL, 0}: the member is left out */
    int64_t number;
    int32_t type;                /* LI_MEMBER_* */
    uint32_t reserved;           /* 0 */
} li_member;

static inline li_member li_member_text(const char *name, const char *text)
{
    li_member m = { name, { text, text ? LI_Z : 0 }, 0, LI_MEMBER_TEXT, 0 };

    return m;
}

static inline li_member li_member_json(const char *name, const char *json)
{
    li_member m = { name, { json, json ? LI_Z : 0 }, 0, LI_MEMBER_JSON, 0 };

    return m;
}

static inline li_member li_member_bytes(const char *name, const void *data, size_t len)
{
    li_member m = { name, { (const char *)data, len }, 0, LI_MEMBER_BYTES, 0 };

    return m;
}

static inline li_member li_member_integer(const char *name, int64_t number)
{
    li_member m = { name, { NULL, 0 }, number, LI_MEMBER_INTEGER, 0 };

    return m;
}

static inline li_member li_member_bool(const char *name, int32_t is_true)
{
    li_member m = { name, { NULL, 0 }, is_true, LI_MEMBER_BOOL, 0 };

    return m;
}

/* li_trigger_occur and li_trigger_occur_begin with the occurrence as members; of S3 and HTTP there are structs, too.
 *   members    borrowed for the call
 *   done       NULL: the call waits for the storage, as li_trigger_occur does
 *   n_matched  out, may be NULL
 * Errors: LI_E_INVALID a member without a name, of an unknown type, or whose JSON is not valid (its name is the error's
 *         subject), and as li_trigger_occur_begin. Threads: any, also inside a handler. Spec: TRG-5, TRG-7. */
LI_API li_status li_trigger_occur_with(li_engine *engine, const char *kind, size_t kind_len, const li_member *members,
                                       size_t n_members, li_trigger_answered done, void *user, uint64_t *n_matched,
                                       li_error *err);

/* The answer to an event whose function sends it another way than by returning: what it would PUT to the ResponseURL of a
 * CloudFormation custom resource (kind "cfn").
 *   token   what the event named: the URL, or its last part
 *   answer  borrowed; the first one counts, and one that is not valid makes the operation fail
 * Errors: LI_E_NOT_FOUND nothing waits for an answer under that name: it has been answered, is too late, or never was;
 *         LI_E_INVALID the answer is not valid (the operation has failed), or the kind has no such answers; LI_E_NOMEM: it
 *         waits as before.
 * Threads: any, also inside a handler. Spec: TRG-76, TRG-78. */
LI_API li_status li_trigger_respond(li_engine *engine, const char *kind, size_t kind_len, const char *token, size_t token_len,
                                    const char *answer, size_t answer_len, li_error *err);

/* An S3 event, such as an upload. */
typedef struct li_s3_occurrence {
    size_t size;
    li_slice bucket;       /* required */
    li_slice key;          /* required; as the application has it, not URL-encoded */
    li_slice event_name;   /* default "ObjectCreated:Put" */
    li_slice etag;         /* {NULL, 0}: one is made up, because S3 always sends one */
    li_slice version_id;   /* {NULL, 0}: left out */
    li_slice principal_id; /* default "EXAMPLE" */
    li_slice source_ip;    /* default "127.0.0.1" */
    uint64_t object_size;
} li_s3_occurrence;
#define LI_S3_OCCURRENCE_INIT                                                                                        \
    { sizeof(li_s3_occurrence), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, 0u }
LI_API li_status li_s3_occurrence_init(li_s3_occurrence *occurrence, size_t size);

/* Report an S3 event, as li_trigger_occur does for the kind "s3". No object is stored.
 *   occurrence  borrowed for the call
 *   n_matched   receives the number of triggers that matched; may be NULL
 * Errors: LI_E_INVALID the bucket, the key or the event name is invalid; LI_E_NOMEM; those of li_trigger_occur.
 * Threads: any, also inside a handler. */
LI_API li_status li_s3_occur(li_engine *engine, const li_s3_occurrence *occurrence, uint64_t *n_matched, li_error *err);

enum { LI_TRIGGER_POLLED = 1,    /* flags: an event source mapping, no trigger */
       LI_TRIGGER_SCHEDULED = 2, /* fires by the clock */
       LI_TRIGGER_ONE = 4,       /* an occurrence goes to one trigger */
       LI_TRIGGER_ROLE = 8 };    /* the service needs a role, not a statement in the function's policy */

/* A kind of trigger. Texts are static. */
typedef struct li_trigger_kind_info {
    size_t size;
    const char *name;
    const char *label;
    const char *principal;     /* "" for none */
    const char *retries;       /* who tries again, and how */
    const char *options_example; /* JSON; with it the occurrence makes an event */
    const char *occurrence_example;
    int32_t type;              /* LI_EVENT or LI_REQUEST_RESPONSE */
    uint32_t flags;            /* LI_TRIGGER_* */
} li_trigger_kind_info;

typedef void (*li_trigger_kind_seen)(void *user, const li_trigger_kind_info *info);

/* All kinds of an engine, in the order of their names. Threads: any. Spec: TRG-22. */
LI_API void li_trigger_kind_each(li_engine *engine, li_trigger_kind_seen each, void *user);

/* Called with a document. */
typedef void (*li_form_write)(void *user, const char *data, size_t len);

/* The form of a kind as JSON: {"kind","label","group","type","principal","permission","retries","fields":[…],"occurrence"},
 * from which options are checked and from which a page or a command line draws itself.
 *   kind  NULL: an array of all
 * Errors: LI_E_INVALID no such kind; LI_E_NOMEM: write is not called.
 * Threads: any. Spec: TRG-193, 195, 196. */
LI_API li_status li_trigger_kind_form(li_engine *engine, const char *kind, size_t kind_len,
                                      li_form_write write, void *user, li_error *err);

/* Has this event the shape that the kind's functions get? For events that come from elsewhere: samples, recordings.
 * Errors: LI_E_INVALID no such kind, or the member that is wrong; LI_E_JSON (offset). Threads: any. Spec: TRG-213. */
LI_API li_status li_trigger_event_check(li_engine *engine, const char *kind, size_t kind_len, const char *event,
                                        size_t event_len, li_error *err);

#ifdef __cplusplus
}
#endif
#endif
