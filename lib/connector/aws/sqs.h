/* sqs.h - a queue of SQS as event source: sqs.c receives, sqs_change.c deletes and gives back, sqs_event.c makes
 * records.
 *
 * Nothing is received that could not be invoked (ESM-76): a receive begins when its mapping has fetched, found nothing,
 * and wants more than is on its way. An empty queue has one long poll. While answers are full there are more and more
 * of them side by side, up to max_requests; messages of a group of a FIFO queue are never in two. sqs_consumer.c opens a
 * queue for li_consume, sqs_pace.c lets it receive ahead, and sqs_letter.c sends its dead letters. */
#ifndef LII_CONNECTOR_AWS_SQS_H
#define LII_CONNECTOR_AWS_SQS_H

#include "base/format/event_sqs.h"
#include "connector/aws/judge.h"

enum { LII_SQS_AT_ONCE = 10 };
enum { LII_SQS_LONGER_MS = 30000 }; /* a visibility timeout of our own exceeds li_fetch.hold_ms by this */

/* The limits of the parallel requests of one kind, for a mapping and for a consumer. */
enum { LII_SQS_MAPPING_REQUESTS = 10, LII_SQS_REQUESTS = 32 };

typedef struct lii_sqs_received {
    lii_sqs_record sqs;                                 /* must be the first member, for the methods of event_sqs.h */
    li_slice id, receipt, group, sequence, trace, body; /* unescaped, in text */
    char *text;                                         /* begins with the JSON; NULL once its fetch is released */
    uint64_t sent_ms;
    /* The end of its visibility timeout (engine's clock), and of the tries to settle it (client's clock). */
    uint64_t until_ms, valid_ms;
    int32_t was_extended;
    int32_t has_successor; /* its reception has a later message of its FIFO group */
} lii_sqs_received;

/* The response to one ReceiveMessage. */
typedef struct lii_sqs_reception {
    struct lii_sqs_reception *next;
    size_t n, n_given; /* the number of messages, and how many of them were fetched */
    size_t refs;       /* one for each fetch, and one while it is in the source's list */
    int32_t was_seen;  /* by lii_sqs_extend_unfetched_locked */
    lii_sqs_received messages[LII_SQS_AT_ONCE];
} lii_sqs_reception;

/* A pending deletion of a message, or a change of its visibility timeout. */
typedef struct lii_sqs_change {
    struct lii_sqs_change *next;
    uint64_t until_ms; /* the message's valid_ms; the change is discarded after that */
    size_t len;
    uint32_t delay_s;
    int32_t is_optional; /* it only shortens the queue's own visibility timeout */
    char receipt[];
} lii_sqs_change;

enum { LII_SQS_IDLE = 0, LII_SQS_CALLED = 1, LII_SQS_SENT = 2 };

/* A batch request for up to ten deletions, or up to ten visibility changes. */
typedef struct lii_sqs_sending {
    lii_aws_request request;
    struct lii_sqs_source *source;
    struct lii_sqs_changes *all;
    lii_sqs_change *sent; /* the changes in the request */
    int32_t state;        /* LII_SQS_IDLE, _CALLED or _SENT; guarded by the source's lock */
    uint32_t failures;    /* consecutive failures */
    uint64_t sent_ms;     /* client's clock */
} lii_sqs_sending;

/* The pending changes of one kind. The source's lock guards them. */
typedef struct lii_sqs_changes {
    lii_sqs_change *first, **last;
    size_t n, n_called;      /* pending changes; scheduled requests, which will take up to ten each */
    int32_t is_done;         /* 1: deletions; 0: visibility changes */
    lii_aws_failure failure; /* for lii_aws_tell */
    /* client's clock; the credentials lack the permission, so none is sent before. 0: they never did */
    uint64_t denied_until_ms;
    lii_sqs_sending *lingering; /* the request that waits for its tenth entry, or NULL */
    size_t n_to_group_end;      /* the changes up to the last one whose message has no successor */
    lii_sqs_sending sendings[LII_SQS_REQUESTS];
} lii_sqs_changes;

/* A slot for one ReceiveMessage request at a time. */
typedef struct lii_sqs_receive {
    lii_aws_request request;
    struct lii_sqs_source *source;
    size_t asked;       /* how many messages it asks for; 0: it is idle. Guarded by the source's lock */
    uint64_t hidden_ms; /* the visibility timeout of the messages that it receives */
    uint64_t sent_ms;   /* client's clock */
    char attempt[40];   /* ReceiveRequestAttemptId; a retry with it gets the same messages (ESM-94) */
} lii_sqs_receive;

typedef struct lii_sqs_source {
    const li_allocator *allocator;
    const lii_aws_endpoint *endpoint;
    struct lii_sqs_consumer *consumer; /* its owner, or NULL for an ordinary mapping */
    size_t max_requests;
    struct lii_sqs_source *next_open; /* in lii_aws_readers */
    pthread_mutex_t lock;             /* guards all following members */
    pthread_cond_t known;
    const li_source_host *host; /* NULL: the source is closed */
    unsigned refs;              /* one for the mapping, and one for each request in flight */
    int32_t is_fifo, is_known;  /* is_known: the queue was found */
    int32_t is_asking;          /* the request `setup` is in flight */
    int32_t needs_url;          /* setup asks GetQueueUrl next */
    int32_t has_asked_url;
    int32_t is_stopped;      /* messages that arrive are returned to the queue */
    int32_t is_paused;       /* its consumer */
    int32_t awaits_deletes;  /* its consumer wants an event when one has ended */
    lii_sqs_change *put_off; /* the returns of a pause, which an open long poll would receive again */
    size_t budget;           /* its consumer's, in bytes; 0: none */
    size_t message_size;     /* the average in the last response */
    li_status trouble;       /* the error that the next fetch returns */
    lii_aws_health health;
    lii_aws_failure failure;     /* of setup and receives, for lii_aws_tell */
    uint64_t visibility_ms;      /* the visibility timeout of the queue */
    uint64_t override_ms;        /* the one that receives ask for instead; 0: none (ESM-82) */
    int64_t may_extend;          /* SQS has accepted a ChangeMessageVisibility, and has not denied one since */
    uint64_t renewed_ms;         /* the visibility timeout that a mapping last gave to held messages; 0: none */
    int64_t is_renewed;          /* the mapping or the consumer extends the messages that it holds */
    uint64_t max_receives;       /* of the queue's redrive policy; 0: it has none */
    char name[100], account[20]; /* without an account, GetQueueUrl finds the queue */
    lii_buf url;
    lii_sqs_reception *first, **last; /* the receptions that have unfetched messages */
    size_t n_waiting;                 /* the number of those messages */
    size_t most;                      /* the most messages that the mapping fetches at once */
    size_t n_asked;                   /* how many messages the receives in flight ask for */
    size_t n_receives, most_receives; /* the receives in flight, and their current limit */
    uint64_t cancelled_until_ms;      /* client's clock; when SQS ends the last long poll that we have cancelled */
    struct {
        lii_aws_request request;
        int64_t n;                  /* visible messages and those in flight; -1: the server does not report them */
        uint64_t read_ms, asked_ms; /* client's clock */
        uint64_t polled_ms;         /* when a receive last succeeded */
        int32_t is_asking;
        int32_t has_received; /* a message has arrived since asked_ms */
    } depth;
    struct {
        double rate;          /* messages a second, as of finished_ms */
        uint64_t finished_ms; /* client's clock */
        uint64_t trip_ms;     /* measured on changes, because a receive may wait */
        uint64_t hold_ms;     /* of the last fetch */
        uint64_t look_ms;     /* engine's clock; when the unfetched messages are next extended */
        int32_t is_hungry;    /* a fetch has found nothing, and nothing has arrived since */
        int32_t is_limited;   /* by the circuit breaker */
        int32_t is_in_order;
    } pace; /* of a consumer */
    lii_aws_request setup;
    lii_sqs_receive receives[LII_SQS_REQUESTS];
    lii_sqs_changes deletes, returns;
} lii_sqs_source;

/* What the source and the destination of a consumer share. It is freed with the last of the two. */
typedef struct lii_sqs_consumer {
    atomic_uint refs;
    lii_aws_connection *connection;
    lii_sqs_source *source;
    char dead_letters[100]; /* the name of that queue, or "" */
    lii_aws_request check;  /* asks whether it exists */
} lii_sqs_consumer;

/* ---- sqs_consumer.c */
void lii_sqs_consumer_release(void *consumer);

/* ---- sqs_letter.c */
extern const li_destination_ops lii_sqs_letters;        /* self is the consumer */
void lii_sqs_letters_check(lii_sqs_consumer *consumer); /* once, when the source is opened */

/* ---- sqs_event.c */
/* Returns LI_E_JSON if the text is not a valid response to ReceiveMessage. */
li_status lii_sqs_parse(const lii_buf *answer, const li_source_host *host, const li_allocator *allocator,
                        lii_sqs_reception *all);

/* ---- sqs_change.c */
void lii_sqs_changes_begin(lii_sqs_source *source, const char *region);
void lii_sqs_changes_end(lii_sqs_source *source);
void lii_sqs_return_put_off_locked(lii_sqs_source *source);
void lii_sqs_hasten_deletes_locked(lii_sqs_source *source); /* after a change that may shorten their wait */
void lii_sqs_extend_unfetched_locked(lii_sqs_source *source);
int lii_sqs_has_settled(void *self);
li_status lii_sqs_change_held(void *self, const li_source_change *change); /* the method change of a consumer */
li_status lii_sqs_change_locked(lii_sqs_source *source, const lii_sqs_received *message, int is_done,
                                uint64_t delay_ms);

/* ---- sqs_pace.c */
void lii_sqs_note_finished_locked(lii_sqs_source *source, size_t n);
void lii_sqs_note_trip_locked(lii_sqs_source *source, uint64_t sent_ms);
uint64_t lii_sqs_prompt_ms_locked(const lii_sqs_source *source); /* the most that a receive takes with a backlog */
size_t lii_sqs_count_ahead_locked(const lii_sqs_source *source); /* to receive besides those that the mapping wants */
uint64_t lii_sqs_linger_ms_locked(const lii_sqs_source *source); /* how long fewer than ten deletions may wait */
void lii_sqs_adapt_receives_locked(lii_sqs_source *source, const lii_sqs_receive *receive, size_t n_received);

/* ---- sqs_depth.c */
void lii_sqs_depth_add_names(lii_buf *body); /* ends the array AttributeNames */
uint64_t lii_sqs_max_receives(void *self);
void lii_sqs_check_redrive_locked(const lii_sqs_source *s);
void lii_sqs_depth_begin(lii_sqs_source *source, const char *region);
void lii_sqs_depth_read_locked(lii_sqs_source *source, const lii_buf *response); /* of GetQueueAttributes */
void lii_sqs_backlog(void *self, const li_source_lane *lane, li_source_backlog *backlog);

/* ---- sqs.c */
li_source lii_sqs_source_adopt(lii_sqs_consumer *consumer); /* makes its new source that of a consumer */
void lii_sqs_return_unfetched_locked(lii_sqs_source *source);
void lii_sqs_release_locked(lii_sqs_source *source); /* drops a reference and unlocks; the last one frees it */

#endif
