/* poller.h - mappings whose source has traits: streams and logs.
 *
 * plan.h decides what happens; this room carries it out. It owns the poller of each such mapping, its lanes, and what was fetched of
 * them. The registry of mappings is the core's (source/mapping.h), and so is the actor: its turn is the only one that calls the source
 * and the plan. Whoever has something for a poller (an answer, a source with news) puts it down in `posted` under the registry's lock
 * and wakes the mapping. */
#ifndef LII_MAPPING_POLLER_H
#define LII_MAPPING_POLLER_H

#include <lambdainvoke/sources.h>

#include "json/scan.h"
#include "mapping/mapping.h"
#include "mapping/plan.h"

enum { LII_PARTITIONS_MOST = 10000, LII_ON_FAILURE_MOST = 1024 };

enum { LII_LISTED_AGAIN = 2 };         /* is_listed of a lane that is still being stopped */

typedef struct lii_poller lii_poller;
typedef struct lii_partition lii_partition;

/* One fetch of the source, until its last record is done with. */
typedef struct lii_taken lii_taken;
typedef struct lii_delivery_state lii_delivery_state;
typedef struct lii_decoded lii_decoded;
typedef struct lii_done lii_done;

/* A failure record in a run's text, and behind it its folder in a bucket, or its key in a topic. */
typedef struct lii_failure_record {
    size_t at, len, more;
    int32_t has_key;
    int32_t is_sent;
} lii_failure_record;

typedef struct lii_polled_record {
    lii_plan_record plan;              /* first: plan.c links it */
    const li_item *item;               /* NULL: a place in the lane, taken->fetch.position */
    lii_taken *taken;
    lii_decoded *decoded;              /* schema.c; NULL: it goes over as it came */
} lii_polled_record;

struct lii_taken {
    li_fetch fetch;
    size_t refs;
    size_t n_scratch;                  /* its items are the poller's scratch, with that room; 0: they stand behind the records */
    lii_polled_record records[];
};

/* What a way of a lane does: an invocation, or a failure record on its way. There is one at a time. */
typedef struct lii_batch {
    struct lii_batch *next;              /* registry lock: answered */
    lii_partition *partition;
    lii_partition *first;            /* the lanes of the batch, this one among them: a list by lii_batch_joined */
    uint32_t slot;
    uint32_t attempts;
    lii_timer timer;                   /* it begins on it */
    li_id id;                          /* of the invocation; the same when the same batch is tried again (ESM-175) */
    const li_item **items;             /* n of them, and a byte for each behind them: it failed */
    const lii_decoded **decoded;       /* of each; NULL: the mapping has no registry */
    size_t n;
    lii_buf text;                      /* the event, or the failure records */
    lii_failure_record *failure_records;               /* n_failure_records of them: the failure records */
    size_t n_failure_records;
    lii_buf state;                     /* of a tumbling window, as it was answered */
    lii_target_entry *target;          /* failure records go there */
    lii_delivery_state *delivery;                /* they are on their way; NULL: none is */
    int32_t is_refused;                /* the function was not called */
    int32_t is_too_large;              /* because the event is */
    int32_t is_report;
    int32_t last_call;                 /* LII_LAST_*: of a tumbling window */
    int32_t reason;                    /* LII_GIVEN_UP_* */
    int32_t function_error;            /* of the last answer */
    int32_t status_code;               /* 0: there was no answer */
    char version[24];
    size_t n_done;                     /* of its lane's records */
    size_t n_all_done;                 /* of all in the batch */
    li_status status;                  /* of the delivery of a report */
    uint32_t tries;
} lii_batch;

struct lii_partition {
    lii_plan_partition plan;                /* first */
    lii_poller *poller;
    li_source_lane lane;
    char id[LII_LANE_MOST + 1];
    int32_t is_late;                   /* it appeared when the mapping had begun: it is read from its first record on (ESM-274) */
    int32_t is_listed;
    int32_t is_astray;                 /* its source gave records that were not taken: it begins again behind the last one */
    int32_t is_revoked;                /* registry lock: until this, with the next turn */
    uint32_t failures;                 /* batches of a queue, in a row */
    uint32_t reserved;
    uint64_t revoked_ms;
    lii_buf state;                     /* of the tumbling window that is open, a JSON object; empty: {} */
    lii_batch batches[];                    /* one a way */
};

struct lii_poller {
    li_mapping *mapping;
    li_engine *engine;
    const li_allocator *allocator;
    lii_plan plan;
    lii_plan_options options;
    uint64_t max_age_ms;               /* 0: none */
    li_source_host host;
    li_source_position from;           /* where the mapping begins */
    char *on_failure;                  /* NULL: none */
    li_item *scratch;                  /* what a fetch fills: room for n_scratch; NULL: one that was filled has it */
    size_t n_scratch;
    lii_done *done;                    /* done.c; NULL: nothing */
    int32_t has_begun;                 /* a place of it is in the store */
    int32_t has_before;                /* batches of the mapping that it replaces may run */
    li_slice registry;                 /* SchemaRegistryConfig; empty: none */
    int32_t is_decoding[2];            /* keys, values */
    int32_t is_lacking;                /* nobody decodes them */
    int32_t is_counting_errors;        /* as is_counting, for the group ErrorCount */
    int32_t is_counting;               /* its events are measured */
    int32_t is_listed;                 /* lanes are known, those at least that were there when it began */
    int32_t has_partitions;                 /* there may be more */
    uint64_t look_ms;                  /* posted.look_ms, as this turn found it */
    struct {                           /* the registry's lock */
        lii_batch *answered, **last;
        int32_t is_ready, has_partitions, has_revoked, reserved;    /* posted by the source */
        uint64_t look_ms;              /* the source wants to be asked for its lanes then; UINT64_MAX: it does not */
        lii_partition **partitions;       /* by which a revoked one is found; changed by the poller alone */
        size_t n_partitions;
    } posted;
};

/* ---- done.c */
void lii_done_keep(lii_partition *partition, const lii_plan_record *records);      /* those that are left of a lane that ends */
int lii_done_has(lii_poller *poller, li_slice partition, li_slice sequence);         /* asked once for each record, in order */
void lii_done_free(lii_poller *poller);

/* ---- locals.c */
li_status lii_finders_ask(li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *err);  /* LI_E_NOT_FOUND: nobody has it */

/* ---- options.c: what a spec says beyond a queue's, checked, and as JSON in the mapping's row */
li_status lii_poller_check(const li_mapping *mapping, const li_mapping_spec *spec, li_error *err);
li_status lii_poller_write(li_mapping *mapping, const li_mapping_spec *spec);
li_status lii_poller_read(lii_poller *poller);
li_slice lii_poller_properties(const li_mapping *mapping);              /* of its row; empty: none */

/* ---- poller.c */
void lii_poller_count(const lii_poller *poller, const char *metric, uint64_t n);    /* of the group EventCount (ESM-243) */

/* ---- partition.c */
li_status lii_partitions_list(lii_poller *poller);
li_status lii_partition_start(lii_partition *partition);
li_status lii_partition_fetch(lii_partition *partition, size_t max, size_t wanted, uint64_t now_ms);
void lii_partition_end(lii_partition *partition);              /* out of the plan, and freed */
void lii_records_release(lii_poller *poller, lii_plan_record *records);

/* ---- invoke.c */
void lii_batch_begin(lii_partition *partition, const lii_action *action, uint64_t now_ms); /* INVOKE or REPORT */
void lii_batch_end(lii_batch *batch, uint64_t now_ms);
void lii_batch_drop(lii_batch *batch);
int lii_batch_is_undeliverable(const lii_batch *batch);            /* its one record is too large for an event, and is not tried again */
void lii_batch_post(lii_batch *batch);                       /* its answer is there: the next turn takes it; any thread */
lii_partition *lii_batch_joined(const lii_batch *batch, const lii_partition *partition);       /* the next one of its batch; NULL: there is none */

/* ---- response.c */
void lii_response_read(lii_batch *batch, const li_invoke_result *result);    /* n_done of each lane's run */

/* ---- failure_record.c */
li_status lii_failure_records_write(lii_batch *batch);              /* the letters of a batch that was given up */

/* ---- failure_delivery.c */
void lii_failure_records_send(lii_batch *batch);                    /* its letters that are not sent; it is posted when all are answered */
void lii_failure_records_detach(lii_batch *batch);                     /* whether they were or not */

/* ---- settle.c: queues alone */
void lii_partition_extend(const lii_partition *partition, lii_taken *taken, uint64_t now_ms);      /* for the mapping's window */
void lii_partition_give_back(const lii_partition *partition);          /* it is not wanted any more */
void lii_batch_extend(const lii_batch *batch, uint64_t now_ms);      /* it begins */
void lii_batch_settle(const lii_batch *batch);                       /* it was answered */

/* ---- window.c: what a tumbling window adds to the event, and its state */
li_status lii_window_write(const lii_batch *batch, lii_buf *event);                 /* to the event */
void lii_window_describe(const lii_batch *batch, lii_buf *out);                     /* timeWindowInfo of a failure record */
int lii_window_take(lii_batch *batch, const li_invoke_result *result);              /* 0: the answer has no state, and has failed */
void lii_window_answered(lii_batch *batch);                                         /* and it succeeded */
void lii_window_save(const lii_partition *partition, lii_buf *row);                /* members of the lane's row */
void lii_window_restore(lii_partition *partition, lii_json_value row);

/* ---- checkpoint.c: how far lanes have come, in the store */
li_slice lii_checkpoint_of(const lii_plan_record *record);  /* where the lane goes on behind it */
enum { LII_CHECKPOINT_NONE = 0, LII_CHECKPOINT_FOUND = 1, LII_CHECKPOINT_ENDED = 2 };
/* state: whose tumbling window the row may have; NULL: it is not wanted */
li_status lii_checkpoint_read(const lii_poller *poller, li_slice partition, char *out, size_t *len, int *found, lii_partition *state);
li_status lii_checkpoints_save(lii_poller *poller);

/* ---- state.c: li_source_host.state, whose host is the mapping */
void lii_source_state(void *mapping, li_status status, const char *reason, const char *text);

/* ---- schema.c: of mappings that have a registry */
void lii_schema_options(lii_poller *poller, lii_json_value properties);
int lii_schema_lacks(lii_poller *poller);              /* there is nobody who decodes */
li_status lii_schema_read(lii_poller *poller, lii_polled_record *record, int32_t *is_wanted);        /* LI_E_BUSY: not yet */
void lii_schema_end(const lii_poller *poller, lii_polled_record *record);
const char *lii_schema_why(const lii_decoded *decoded);         /* the condition of one that could not be decoded */
/* An event of n records gets what was decoded of them. */
li_status lii_schema_write(const lii_poller *poller, const lii_decoded *const *decoded, size_t n, lii_buf *event);

/* ---- failure.c: pure */
typedef struct lii_failure {
    const char *request_id, *function_arn, *version;
    const char *condition;             /* of one that was LII_DISCARD_UNDELIVERABLE */
    const char *batch_info;            /* NULL: none */
    li_slice described;                /* its members */
    li_slice window;                   /* timeWindowInfo; empty: there is none */
    li_slice payload;                  /* the event, for a bucket or a topic; empty: the record goes without */
    uint64_t time_ms;
    uint32_t attempts;
    int32_t reason, status_code, function_error;
    int32_t is_object;                 /* the payload is JSON, and no text */
    int32_t is_uncalled;               /* nobody could be given it: there is no response, and the record says so */
} lii_failure;
void lii_failure_write(lii_buf *out, const lii_failure *failure);

#endif
