/* source.h - write your own event source for mappings to poll: a queue, a sharded stream or a partitioned topic.
 *
 * The engine does the batching, filtering, retries and destinations. The source lists its shards, partitions or queues, which this API calls
 * lanes. It fetches records from them, encodes the event, and deletes what was processed. Only one thread calls a source at a time. Spec:
 * ESM-350..364.
 *
 * A stream or topic must have traits. Its records then keep their order, and the engine holds them until they are finished. The minimum is
 * traits of { .size, .features = LI_TRAIT_KEEPS, .window_from }, and a sequence in each record. A source without traits is a queue with one
 * lane. Its extend, commit and stop are not called, and a failed record is returned to it.
 *
 * li_contract_source in contract.h tests a source without an engine. */
#ifndef LAMBDAINVOKE_SOURCE_H
#define LAMBDAINVOKE_SOURCE_H

#include <lambdainvoke/allocator.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    LI_SOURCE_SHARDED = 1,      /* lanes appear and end; parents first */
    LI_SOURCE_REVOKES = 2,      /* lanes can be taken away */
    LI_SOURCE_LEASED = 4,       /* items come back by themselves when not settled in time */
    LI_SOURCE_OWN_POSITION = 8, /* the source stores positions */
    LI_SOURCE_GROUPS = 16,      /* items carry an order key */
    LI_SOURCE_STOPS = 32,       /* for an unordered queue: call stop whenever the mapping stops reading it */
    LI_SOURCE_DATES = 64        /* for a stream: arrival_ms is by the wall clock, such as a broker's time or host->date_ms */
};

typedef struct li_source_lane { /* shard, partition, queue; texts belong to the source until close */
    size_t size;
    li_slice id;
    li_slice parents[2];
    uint32_t flags;
    uint32_t reserved;
} li_source_lane;

enum { LI_POSITION_LATEST = 1, LI_POSITION_TRIM_HORIZON = 2, LI_POSITION_TIME = 3, LI_POSITION_STORED = 4 };

typedef struct li_source_position {
    size_t size;
    li_slice stored;       /* for LI_POSITION_STORED, the checkpoint, possibly from a previous run. With traits, it is the sequence of the last
                              finished record, or a li_fetch.position. Without traits, it is the last value given to position_put */
    uint64_t time_ms;      /* the time of LI_POSITION_TIME. With LI_POSITION_LATEST: if the mapping has been updated or restored, its
                              creation time on the clock of host->date_ms, and otherwise 0. Start there, so that no record is skipped */
    int32_t kind;          /* LI_POSITION_* */
    uint32_t reserved;
} li_source_position;

typedef struct li_item {   /* one record; memory belongs to the fetch until release */
    uint64_t tag;          /* the source's handle */
    li_slice sequence;     /* printable position, by which start finds what comes behind it; empty for queues */
    li_slice group;        /* order key inside the lane; empty: none */
    li_slice identifier;   /* what batchItemFailures names it by; no two in a batch are the same */
    uint64_t arrival_ms;   /* for age and windows: Unix milliseconds of host->now_ms, unless the source has LI_SOURCE_DATES */
    uint64_t lease_until_ms; /* when it comes back by itself; UINT64_MAX: never */
    const char *data;      /* payload bytes, unparsed */
    size_t data_len;
    void *internal;        /* the source's record, for encode */
    li_slice trace;        /* X-Amzn-Trace-Id that came with it; empty: none */
} li_item;

typedef struct li_fetch {
    size_t size;
    li_item *items;        /* in/out: the engine's array, not cleared: set each member */
    size_t max;            /* of them; 0: only say where the lane is, in position */
    size_t n;              /* out */
    uint64_t behind_ms;    /* out: lag */
    int32_t is_end;        /* out: 1: the lane is closed and drained */
    int32_t reserved;
    void *internal;        /* the source's, until release */
    /* The following members apply to sources with traits. */
    uint64_t seen_ms;      /* out: all records that arrived before this time of host->now_ms have been returned; 0: unknown */
    li_slice position;     /* out: the checkpoint once this whole fetch is finished (default: the last item's sequence). Set it if the first fetch
                              at LI_POSITION_LATEST or _TIME returns no record. Otherwise a restart skips records until one is finished */
    /* The following members apply to all sources. */
    size_t wanted;         /* in: how many records the mapping could process now, including this fetch. A source should prefetch no more */
    uint64_t hold_ms;      /* in: how long a batch may hold these records: the batching window plus the function's timeout. If the queue's
                              visibility timeout is shorter, extend it to this time plus 30 seconds (ESM-82) */
    size_t n_retried;      /* in: how many of the lane's records a consumer holds for another attempt */
} li_fetch;

enum { LI_SETTLE_DONE = 1, LI_SETTLE_RETRY = 2, LI_SETTLE_DROP = 3, /* delete, give back, gave up (reported already) */
       LI_SETTLE_EXTEND = 4, LI_SETTLE_COMMIT = 5 };                /* of li_source_change */
/* The events that a source reports with post_event.
 *   LI_SOURCE_READY   fetch has more records; lane is ignored
 *   LI_SOURCE_LANES   the list of lanes has changed. A source with traits may give a deadline_ms at which lanes is to be called
 *   LI_SOURCE_REVOKE  the lane is revoked. Records that finish before deadline_ms are committed, and then stop is called. 0: it is already lost.
 *                     Each revocation of a listed lane gets a stop, even if the lane was not started since the last one
 *   LI_SOURCE_FATAL   the source has failed permanently, and its mapping is disabled */
enum { LI_SOURCE_LANES = 1, LI_SOURCE_REVOKE = 2, LI_SOURCE_FATAL = 3, LI_SOURCE_READY = 4 };

/* The incidents that a source reports with li_source_host.report. */
enum {
    LI_SOURCE_SKIPPED = 1,       /* n records will never be handled, for example because of retention or their type */
    LI_SOURCE_COMMIT_FAILED = 2, /* a commit has failed after the source had accepted it */
    LI_SOURCE_WARNING = 3        /* anything else that an operator should know, such as a warning of the client library */
};

struct li_batch_record;
struct li_destination;

/* What a source gets at open, valid until close. */
typedef struct li_source_host {
    size_t size;
    const li_allocator *allocator;
    uint64_t (*now_ms)(void *host); /* the steady time (lambdainvoke/clock.h), for deadlines and leases */
    void (*post_event)(void *host, int32_t event, const li_source_lane *lane, uint64_t deadline_ms); /* any thread */
    /* Read and write a lane's checkpoint in the engine's store, for a source without traits. A checkpoint has up to 4096 bytes, and a lane ID up
     * to 512. start receives the checkpoint, and position_put may be called only after that. Checkpoints are deleted with the mapping. Both may
     * wait for the disk. They return LI_E_NOT_FOUND if there is no checkpoint, the mapping was removed, or the source has traits. Other errors
     * are LI_E_TOO_LARGE and those of the store. */
    li_status (*position_get)(void *host, const char *lane, size_t lane_len, char *out, size_t out_size, size_t *len);
    li_status (*position_put)(void *host, const char *lane, size_t lane_len, const char *data, size_t len);
    const char *region;
    const char *source_arn;
    void (*md5)(const void *data, size_t len, uint8_t digest[16]); /* NULL: none */
    void *host;
    /* Reports a failure of the source, or its recovery with LI_OK (ESM-20). reason is a static StateTransitionReason. text describes the failure,
     * is copied, and may be NULL. The failure is logged when the reason changes. Until the recovery, LastProcessingResult shows the text for
     * LI_E_DENIED, and a general connection error for LI_E_IO, LI_E_TIMEOUT and LI_E_NOT_FOUND. A text that begins with "PROBLEM: ", as
     * AWS's results do, is shown unchanged for every error, and is also logged when only the text changes. */
    void (*state)(void *host, li_status status, const char *reason, const char *text);
    const char *uuid;      /* the mapping's UUID, which survives updates and restarts; use it as the consumer's name (ESM-143) */
    const li_source_position *from; /* the mapping's starting position */
    /* Records a metric of the mapping under its AWS name, such as "OffsetLag". metric must be a static string. */
    void (*measure)(void *host, const char *metric, uint64_t value);
    /* The following member applies to all sources. */
    /* Reports the queue's visibility timeout as soon as it is known. A function with a longer timeout is then refused (ESM-39). */
    void (*hides)(void *host, uint64_t hidden_ms);
    uint64_t (*date_ms)(void *host); /* Unix milliseconds by the wall clock. It equals now_ms until that clock is set */
    /* The following members apply to all sources. The functions are NULL in a host that does not support them. */
    /* Counts an incident, and logs it at a bounded rate. Any thread may call it. lane may be NULL. text is copied, and must have no
     * secret. n is the number of skipped records, or 0 if that is unknown, which counts as one. */
    void (*report)(void *host, int32_t incident, const li_source_lane *lane, uint64_t n, const char *text);
    const char *on_failure; /* the mapping's on-failure destination, or NULL */
    /* Registers a destination as li_destination_add does, for a source that can serve on_failure itself. Call it from open. If the
     * engine has a destination for on_failure already, this frees the new one and returns LI_E_CONFLICT. */
    li_status (*add_destination)(void *host, const char *target, const struct li_destination *destination);
    int32_t is_stored;      /* 1: the engine was given a store, so the UUID and the checkpoints can outlive the process */
    int32_t is_consumer;    /* 1: the mapping is of li_consume. It holds failed messages, and settles messages in any order */
} li_source_host;

/* What a source knows about the records of a lane that still wait. The engine sets all figures to unknown first. */
typedef struct li_source_backlog {
    size_t size;
    const char *position;  /* the committed one, with LI_SOURCE_OWN_POSITION; valid until the next call of the source. NULL: unknown */
    int64_t n_records;     /* of a stream: those after the last fetched one. Of a queue: all that are due and not deleted. -1: unknown */
    int64_t age_ms;        /* of the oldest of these records; -1: unknown */
    int32_t has_dead_letters; /* 1: the queue moves a message that keeps failing to a dead-letter queue, so a few of those are no stall */
    int32_t reserved;
} li_source_backlog;

/* A piece of an event being written: append bytes; LI_E_NOMEM or LI_E_TOO_LARGE. */
typedef struct li_writer {
    li_status (*write)(void *self, const char *data, size_t len);
    void *self;
} li_writer;

/* What becomes of a record whose data has another form than a pattern has for it (ESM-221, PAT-113). */
enum {
    LI_FILTER_STRICT = 1,       /* the pattern does not match: SQS */
    LI_FILTER_OBJECT = 2,       /* nor does it; and a pattern that has no object for the data is refused: Kinesis, DynamoDB */
    LI_FILTER_LENIENT = 3       /* the rest of the pattern counts: MQ, Kafka */
};

/* What filters look for beside the metadata of a source's records. */
typedef struct li_source_data {
    size_t size;
    const char *names[2];       /* "body"; "key", "value"; … in patterns; NULL: no such */
    int32_t rule;               /* LI_FILTER_* */
    uint32_t reserved;
} li_source_data;

/* Who reads filters: li_pattern_filter_ops() of pattern.h. Threads: any; one a filter. */
typedef struct li_filter_ops {
    size_t size;
    uint32_t version; /* 1 */
    uint32_t reserved;
    const char *name;
    /* filters: JSON array of at most max patterns, each an object or a string that holds one; all borrowed, data static.
     * *filter NULL: the list is empty. LI_E_INVALID LI_DETAIL_MAPPING_FILTER; LI_E_VALIDATION too many or too long; LI_E_NOMEM */
    li_status (*compile)(const li_allocator *allocator, const li_source_data *data, const char *filters, size_t len, size_t max,
                         void **filter, li_error *err);                                                    /* required */
    /* Whether any pattern matches. metadata: a JSON object; data: bytes as sent, by the names, ptr NULL: none. LI_E_NOMEM */
    li_status (*passes)(void *filter, const char *metadata, size_t len, const li_slice data[2], int32_t *is_wanted); /* required */
    void (*free)(void *filter);                                                                            /* required */
} li_filter_ops;

/* Traits describe how a kind of source behaves. */
enum { LI_TRAIT_KEEPS = 1,         /* a stream or topic: the engine holds failed records, and they block their lane. A queue has _ORDERED or
                                      LI_SOURCE_GROUPS instead */
       LI_TRAIT_LIMITS = 2,        /* mappings may limit retries and record age, bisect batches, and have an on-failure destination */
       LI_TRAIT_PARALLEL = 4,      /* mappings may have a ParallelizationFactor; the order within each group is kept */
       LI_TRAIT_ORDERED = 8,       /* without _KEEPS: an ordered queue, which runs one batch at a time. After a failure, all fetched messages are
                                      settled with LI_SETTLE_RETRY, and must come again in order */
       LI_TRAIT_DROPS = 16 };      /* a record that is too large for an event is dropped without retries (ESM-52) */
enum { LI_WINDOW_FROM_ANSWER = 1, LI_WINDOW_FROM_RECORD = 2 };
enum { LI_REPORT_IDENTIFIER = 0,   /* batchItemFailures names a record by li_item.identifier */
       LI_REPORT_OFFSET = 1 };     /* it names a record by {"partition":LANE ID,"offset":li_item.sequence} (ESM-185) */

typedef struct li_source_traits {
    size_t size;
    const char *batch_info;        /* the member of failure records that describe fills, such as "KinesisBatchInfo"; NULL: none */
    uint32_t features;             /* LI_TRAIT_* */
    uint32_t positions;            /* the allowed starting positions, as 1 << LI_POSITION_*. If it is not 0, a mapping must give one */
    uint32_t fetch_max;            /* the most records that one fetch may ask for; 0: 10 */
    int32_t window_from;           /* LI_WINDOW_*: when a batching window begins */
    int32_t report;                /* LI_REPORT_* */
    uint32_t reserved;
} li_source_traits;

/* A request to delete, return, extend or commit records, which the source may complete later. Its pointers are valid only until change returns,
 * so copy what you need. DONE, RETRY and DROP apply to the messages of queues. EXTEND applies to messages whose batch runs longer than their
 * visibility timeout. */
typedef struct li_source_change {
    size_t size;
    const li_source_lane *lane;
    const li_item *const *items;
    size_t n;
    li_slice position;             /* COMMIT: all records up to this position are finished */
    uint64_t delay_ms;             /* RETRY: the delay before redelivery; EXTEND: the new visibility timeout, from now */
    int32_t kind;                  /* LI_SETTLE_* */
    uint32_t reserved;
    /* Call it once, from any thread, before the source is freed. Of LI_SETTLE_DONE, n_done messages count as deleted. */
    void (*done)(void *user, li_status status, size_t n_done);
    void *user;
} li_source_change;

/* Copies a record for li_source_ops.read. properties is empty, or has in any form what the source's own dead-letter destination needs
 * besides the record, such as a content type. It fails only with LI_E_NOMEM. */
typedef li_status (*li_record_taker)(void *user, const struct li_batch_record *record, li_slice properties);

/* The engine calls these methods one at a time, from its threads or from li_next.
 * The methods may use li_source_host, but no other function of the engine. lanes, start
 * and fetch must not block: talk to a server on your own thread, and post an event when it has responded. If one of these three fails, it must
 * change nothing, and it is called again within 8 seconds. Report the reason to users with host->state. The length of any text that a source
 * returns may be LI_Z.
 *
 * The other methods may fail too. The engine logs one warning for each outage, and shows it in li_engine_check_backends (REL-110).
 *   view, encode, describe  the records are tried again after a backoff
 *   commit                  the call is repeated, and the records stay held
 *   settle                  with LI_SOURCE_LEASED or without traits, the source must deliver the messages again. Otherwise the call is repeated
 *                           for each message, and nothing is fetched meanwhile. After 30 seconds the engine logs a warning, fetches again,
 *                           and repeats no call until one has succeeded; the source must then deliver those messages again.
 *                           LI_E_NOT_FOUND, LI_E_STATE, LI_E_INVALID and LI_E_NOTSUP are final
 *   extend                  the batch runs, and its messages may come again as duplicates
 *   change                  an error that it returns counts as one of settle, extend or commit, and done must not be called. After a failure
 *                           that done reports, the source must deliver the messages again. A later commit makes up for a failed one */
typedef struct li_source_ops {
    size_t size;
    uint32_t version; /* 1 */
    uint32_t caps;    /* LI_SOURCE_* */
    const char *name; /* the kind: "sqs", "kinesis", … */

    /* Called once, before all other methods. host is valid until close. An error refuses the mapping with *err, and then only free is called. */
    li_status (*open)(void *self, const li_source_host *host, li_error *err);                              /* required */

    /* Writes up to max of the known lanes, and sets *n to their total number, even if max is 0. A queue has one lane. If none is known yet, set
     * *n to 0, and post LI_SOURCE_LANES later. */
    li_status (*lanes)(void *self, li_source_lane *lanes, size_t max, size_t *n);                          /* required */

    /* Starts or restarts a lane at a position. For a stream, that is after the last finished record. A source with LI_SOURCE_OWN_POSITION uses
     * its own committed position. */
    li_status (*start)(void *self, const li_source_lane *lane, const li_source_position *from);            /* required */

    /* Returns the next records, up to fetch->max. wait_ms is always 0. If it returns fewer, it is called again after LI_SOURCE_READY is posted,
     * or at next_ready_ms. After LI_E_NOMEM, a stream is restarted first. */
    li_status (*fetch)(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch);         /* required */

    /* encode writes the event for these records, in their order. It must be valid JSON, even if n is 0. Its size must not exceed that of an
     * empty event plus the encoded_size of each record. */
    size_t (*encoded_size)(void *self, const li_item *item);                                               /* required */
    li_status (*encode)(void *self, const li_item *const *items, size_t n, const li_writer *out);          /* required */

    /* Deletes messages of a queue (LI_SETTLE_DONE or _DROP), or returns them after delay_ms (_RETRY). It is not called for streams.
     * _DROP is for a message that no handler can get. _RETRY has a delay_ms of 0 for messages that were not tried.
     * If that makes messages available, such as the next of a FIFO group, post LI_SOURCE_READY or report it in next_ready_ms. */
    li_status (*settle)(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how,
                        uint64_t delay_ms);                                                                /* required */
    /* Sets the visibility timeout of messages, counted from now. May be NULL. */
    li_status (*extend)(void *self, const li_item *const *items, size_t n, uint64_t for_ms);
    /* With LI_SOURCE_OWN_POSITION, commits all records up to this sequence. May be NULL. */
    li_status (*commit)(void *self, const li_source_lane *lane, const char *position, size_t len);

    /* Frees the records of a fetch, which must stay readable until then. It is called once for each successful fetch, in any order, even after
     * stop. */
    void (*release)(void *self, li_fetch *fetch);                                                          /* required */
    /* Returns when fetch may have more records, in Unix milliseconds, or UINT64_MAX to wait for LI_SOURCE_READY. If this is NULL, the engine
     * waits for LI_SOURCE_READY, and also polls a queue once per second. */
    uint64_t (*next_ready_ms)(void *self, const li_source_lane *lane);
    void (*wake)(void *self);                                            /* not called: fetch never waits */
    /* Called when the mapping stops reading a lane. May be NULL. A source with traits and LI_SOURCE_REVOKES is also called with lane NULL when
     * its mapping is disabled and all fetches have been released. Reading resumes with the next call of lanes. */
    void (*stop)(void *self, const li_source_lane *lane);
    /* Called last, after all fetches have been released. The source must not use host afterwards. */
    void (*close)(void *self);                                                                             /* required */
    void (*free)(void *self);                                            /* NULL: the caller keeps self */

    const li_source_data *data;                                          /* NULL: no filters */
    /* What filters see of an item: an object of its metadata, without the data, written to metadata; the data as it was sent,
     * by the names, living as long as the item (ESM-223, ESM-355). LI_E_NOMEM. NULL: no filters. */
    li_status (*view)(void *self, const li_item *item, const li_writer *metadata, li_slice data[2]);

    const li_source_traits *traits;      /* static; NULL: a queue with one lane */
    li_status (*change)(void *self, const li_source_change *change);     /* NULL: the blocking methods settle, extend and commit are used */
    /* Writes the members of traits->batch_info, without braces, for a failure record about these items. n is 0 if the final invocation of a
     * tumbling window was discarded. May be NULL. */
    li_status (*describe)(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, const li_writer *out);

    /* Fills in the figures that the source knows about a started lane, without blocking. The thread that asks for a mapping's progress
     * may call it too, but never during another method. May be NULL. */
    void (*backlog)(void *self, const li_source_lane *lane, li_source_backlog *backlog);
    /* Completes a record (batch.h) that the engine has filled in from its item, for example with headers. It must then call take once, and
     * return that result. Unlike the other methods, it runs on the threads of handlers, so it may use only the item and state that never
     * changes. take may get a copy of the record. NULL: the item has everything. */
    li_status (*read)(void *self, const li_item *item, struct li_batch_record *record, li_record_taker take, void *user);
} li_source_ops;

typedef struct li_source {
    const li_source_ops *ops; /* static */
    void *self;
} li_source;

#ifdef __cplusplus
}
#endif
#endif
