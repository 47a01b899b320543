/* source.h - write an event source of your own for mappings to poll. It can be a queue, a sharded log or a grouped log.
 *
 * The engine owns batching, filters, retries and destinations; a source owns lanes, fetching, the event's shape, and
 * settling. One thread calls a source at a time, except wake. Spec: ESM-350..364.
 *
 * A source with traits is a stream or a log: its records keep their order and are held by the engine until they are finished.
 * The least that one has are traits of { .size, .features = LI_TRAIT_KEEPS, .window_from }, and
 * records with a sequence. A source without traits is a queue of one lane, as in 0.1: extend, commit and stop are not called, and a record
 * that failed goes back to it.
 *
 * li_contract_source of contract.h tests a source of yours without an engine. */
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
    LI_SOURCE_STOPS = 32        /* a queue without _ORDERED: stop is called, too, whenever nobody reads it until the next fetch. Since 0.2 */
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
    li_slice stored;       /* LI_POSITION_STORED, maybe of a life before. With traits: the sequence of the last record that is finished, behind
                              which the lane goes on, or a li_fetch.position, as you gave it. Without: what position_put has kept last */
    uint64_t time_ms;      /* LI_POSITION_TIME */
    int32_t kind;          /* LI_POSITION_* */
    uint32_t reserved;
} li_source_position;

typedef struct li_item {   /* one record; memory belongs to the fetch until release */
    uint64_t tag;          /* the source's handle */
    li_slice sequence;     /* printable position, by which start finds what comes behind it; empty for queues */
    li_slice group;        /* order key inside the lane; empty: none */
    li_slice identifier;   /* what batchItemFailures names it by; no two in a batch are the same */
    uint64_t arrival_ms;   /* for age and windows: Unix milliseconds, as host->now_ms has them */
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
    /* For sources with traits, since 0.2. */
    uint64_t seen_ms;      /* out: every record that arrived before has been given; 0: unknown */
    li_slice position;     /* out: where to go on once all of this fetch is finished; empty: behind the last item's sequence. The first fetch
                              after a start at LI_POSITION_LATEST or _TIME has one if it gives no record: without it a restart skips what
                              comes until one is finished */
    /* Since 0.2, for all. */
    size_t wanted;         /* in: records for which batches could begin now, this fetch's included. A source that asks a server ahead asks for
                              so many and no more */
    uint64_t hold_ms;      /* in: so long a batch may have what is fetched now: the mapping's window, and the time that its function may run.
                              A queue that hides messages for less hides them for half a minute longer than this (ESM-82) */
} li_fetch;

enum { LI_SETTLE_DONE = 1, LI_SETTLE_RETRY = 2, LI_SETTLE_DROP = 3, /* delete, give back, gave up (reported already) */
       LI_SETTLE_EXTEND = 4, LI_SETTLE_COMMIT = 5 };                /* of li_source_change */
/* What post_event says.
 *   LI_SOURCE_READY   fetch has more; lane is not looked at
 *   LI_SOURCE_LANES   lanes has others; with a deadline_ms, of a source with traits: it is to be called then
 *   LI_SOURCE_REVOKE  the lane is taken away: until deadline_ms what is finished is committed, then stop is called; 0: it is lost already
 *   LI_SOURCE_FATAL   the source has ended for good, and its mapping is disabled */
enum { LI_SOURCE_LANES = 1, LI_SOURCE_REVOKE = 2, LI_SOURCE_FATAL = 3, LI_SOURCE_READY = 4 };

/* What a source gets at open, valid until close. */
typedef struct li_source_host {
    size_t size;
    const li_allocator *allocator;
    uint64_t (*now_ms)(void *host);
    void (*post_event)(void *host, int32_t event, const li_source_lane *lane, uint64_t deadline_ms); /* any thread */
    /* Bytes that the engine's store keeps for a lane, up to 4096 of them; the lane's id has up to 512. They go when the mapping is
     * removed. start gets them, and only then may some be put. LI_E_NOT_FOUND there are none, or no such mapping any more, or the source has
     * traits: then the engine keeps its places; LI_E_TOO_LARGE; what the store says. May wait for the disk. */
    li_status (*position_get)(void *host, const char *lane, size_t lane_len, char *out, size_t out_size, size_t *len);
    li_status (*position_put)(void *host, const char *lane, size_t lane_len, const char *data, size_t len);
    const char *region;
    const char *source_arn;
    void (*md5)(const void *data, size_t len, uint8_t digest[16]); /* NULL: none */
    void *host;
    /* Since 0.2 for sources with traits, and since 0.3 for all. */
    /* Reports a failure of the source, or its recovery with LI_OK (ESM-20). reason is a static StateTransitionReason. text describes the failure,
     * is copied, and may be NULL. The failure is logged when the reason changes. Until the recovery, LastProcessingResult shows the text for
     * LI_E_DENIED, and a general connection error for LI_E_IO, LI_E_TIMEOUT and LI_E_NOT_FOUND. Since 0.3, a text that begins with "PROBLEM: ", as
     * AWS's results do, is shown unchanged for every error, and is also logged when only the text changes. */
    void (*state)(void *host, li_status status, const char *reason, const char *text);
    const char *uuid;      /* of the mapping, through all its changes and lives: the name of who reads, where the source needs one (ESM-143) */
    const li_source_position *from; /* where the mapping begins */
    /* A sample of the mapping, by its AWS name, as "OffsetLag" is. metric: static */
    void (*measure)(void *host, const char *metric, uint64_t value);
    /* Since 0.2, for all. */
    /* For so long a queue hides messages, as soon as it is known: a function that may run for longer is refused (ESM-39). */
    void (*hides)(void *host, uint64_t hidden_ms);
} li_source_host;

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

/* Who reads filters: li_pattern_filter_ops() of liblambdainvoke-match. Threads: any; one a filter. */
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

/* What differs between kinds of sources, as data. Since 0.2. */
enum { LI_TRAIT_KEEPS = 1,         /* the engine holds records that failed, and their lane waits: a stream or a log. Queues have _ORDERED, or
                                      LI_SOURCE_GROUPS, instead */
       LI_TRAIT_LIMITS = 2,        /* mappings may limit retries and age, halve batches, and have an on-failure destination */
       LI_TRAIT_PARALLEL = 4,      /* and run several batches of a lane at once, in order by group */
       LI_TRAIT_ORDERED = 8,       /* without _KEEPS: a queue that keeps its order. A lane has one batch at a time; when it fails, all that the
                                      lane holds is settled with LI_SETTLE_RETRY, and comes again in its order */
       LI_TRAIT_DROPS = 16 };      /* a record too large for any event is dropped, and not tried again: its lane goes on (ESM-52) */
enum { LI_WINDOW_FROM_ANSWER = 1, LI_WINDOW_FROM_RECORD = 2 };
enum { LI_REPORT_IDENTIFIER = 0,   /* batchItemFailures name a record by li_item.identifier */
       LI_REPORT_OFFSET = 1 };     /* by {"partition":the lane's id,"offset":li_item.sequence} (ESM-185) */

typedef struct li_source_traits {
    size_t size;
    const char *batch_info;        /* "KinesisBatchInfo", …: the object of failure records that describe fills; NULL: none */
    uint32_t features;             /* LI_TRAIT_* */
    uint32_t positions;            /* 1 << LI_POSITION_*: where a mapping may begin, and has to say so; 0: it is not asked */
    uint32_t fetch_max;            /* records that one fetch may ask for; 0: 10 */
    int32_t window_from;           /* LI_WINDOW_*: when a batching window begins */
    int32_t report;                /* LI_REPORT_* */
    uint32_t reserved;
} li_source_traits;

/* One verb for all that changes the source; its answer may come later. What it points at is borrowed until change returns: a source that
 * answers later copies what it needs. DONE, RETRY and DROP are about records of queues, EXTEND about those whose batch runs for longer than
 * their lease. Since 0.2. */
typedef struct li_source_change {
    size_t size;
    const li_source_lane *lane;
    const li_item *const *items;
    size_t n;
    li_slice position;             /* COMMIT: all up to here is finished */
    uint64_t delay_ms;             /* RETRY: not before; EXTEND: so long from now */
    int32_t kind;                  /* LI_SETTLE_* */
    uint32_t reserved;
    /* Call it once, from any thread, before the source is freed. Of LI_SETTLE_DONE, n_done messages count as deleted. */
    void (*done)(void *user, li_status status, size_t n_done);
    void *user;
} li_source_change;

/* Methods are called by threads of the engine, one at a time. They may use li_source_host, and call nothing else of the engine. lanes, start and
 * fetch do not wait: what a server says comes by a thread of the source's own, which posts an event. When one of them fails nothing has changed,
 * and it is called again within 8 seconds; what people are to know of it the source says by host->state. Texts that a source gives may have
 * LI_Z as their length, as li_z makes them. */
typedef struct li_source_ops {
    size_t size;
    uint32_t version; /* 1 */
    uint32_t caps;    /* LI_SOURCE_* */
    const char *name; /* the kind: "sqs", "kinesis", … */

    /* Once, before all else; host lives until close. An error refuses the mapping, with *err, and free alone is called. */
    li_status (*open)(void *self, const li_source_host *host, li_error *err);                              /* required */

    /* Fill in up to max of the lanes that are known now; *n is how many there are, also with max 0. A queue has one. None is an answer, too:
     * post LI_SOURCE_LANES when there are others. */
    li_status (*lanes)(void *self, li_source_lane *lanes, size_t max, size_t *n);                          /* required */

    /* Begin a lane, or begin it again, at a place: of a stream that is behind the last record that was finished, a source with
     * LI_SOURCE_OWN_POSITION has its own. */
    li_status (*start)(void *self, const li_source_lane *lane, const li_source_position *from);            /* required */

    /* Give the next records, up to fetch->max; wait_ms is 0. After fewer than that it is called again when LI_SOURCE_READY was posted, or by
     * next_ready_ms. After LI_E_NOMEM a stream is started again first. */
    li_status (*fetch)(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch);         /* required */

    /* Write the event of these records, in their order: valid JSON, also with n 0. It has at most as many bytes as it has with n 0, and
     * encoded_size of each record. */
    size_t (*encoded_size)(void *self, const li_item *item);                                               /* required */
    li_status (*encode)(void *self, const li_item *const *items, size_t n, const li_writer *out);          /* required */

    /* Queues: what becomes of records, LI_SETTLE_DONE, _RETRY after delay_ms, or _DROP. Of a stream it is not called. */
    li_status (*settle)(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how,
                        uint64_t delay_ms);                                                                /* required */
    /* Hide records for so long from now. NULL: none */
    li_status (*extend)(void *self, const li_item *const *items, size_t n, uint64_t for_ms);
    /* With LI_SOURCE_OWN_POSITION: all up to this sequence is finished. NULL: none */
    li_status (*commit)(void *self, const li_source_lane *lane, const char *position, size_t len);

    /* Once for each fetch that was LI_OK, in any order, also after stop: until then its records stay readable. */
    void (*release)(void *self, li_fetch *fetch);                                                          /* required */
    /* When fetch may give more, as Unix milliseconds; UINT64_MAX: when LI_SOURCE_READY is posted. NULL: so, too; a queue is asked each second. */
    uint64_t (*next_ready_ms)(void *self, const li_source_lane *lane);
    void (*wake)(void *self);                                            /* not called: fetch never waits */
    /* Nobody reads the lane any more. NULL: nothing to do. A source with traits that has LI_SOURCE_REVOKES is also told by lane NULL that nobody
     * reads it until lanes is called again: its mapping is disabled, and all that it gave has been released. */
    void (*stop)(void *self, const li_source_lane *lane);
    /* Forget the host. All fetches have been released. */
    void (*close)(void *self);                                                                             /* required */
    void (*free)(void *self);                                            /* NULL: the caller keeps self */

    const li_source_data *data;                                          /* NULL: no filters */
    /* What filters see of an item: an object of its metadata, without the data, written to metadata; the data as it was sent,
     * by the names, living as long as the item (ESM-223, ESM-355). LI_E_NOMEM. NULL: no filters. */
    li_status (*view)(void *self, const li_item *item, const li_writer *metadata, li_slice data[2]);

    /* Since 0.2. */
    const li_source_traits *traits;      /* static; NULL: a queue of one lane, as in 0.1 */
    li_status (*change)(void *self, const li_source_change *change);     /* NULL: settle, extend and commit, which wait */
    /* The members of traits->batch_info for a failure record about these items, without braces; n is 0 when the last call of a
     * tumbling window was given up. NULL: none */
    li_status (*describe)(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, const li_writer *out);
} li_source_ops;

typedef struct li_source {
    const li_source_ops *ops; /* static */
    void *self;
} li_source;

#ifdef __cplusplus
}
#endif
#endif
