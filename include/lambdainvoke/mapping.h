/* mapping.h - create event source mappings, which poll a queue or a stream and invoke a function with batches of records.
 *
 * Mappings and their checkpoints are saved in the engine's store. With a persistent store, they resume polling at the engine's first step after
 * a restart. If a mapping reads a source of your own, create it again at each start; until then it is listed but fetches nothing.
 * In a stored engine or a job queue, records that reach max_attempts or max_age_ms, or are too large for an event, become failed jobs of the
 * function, with or without on_failure. Such a job's payload is the event of the batch, and a retry runs it outside the order of its stream.
 * The guide triggers-and-mappings-c.md shows a mapping for a queue, and one for a source of your own. */
#ifndef LAMBDAINVOKE_MAPPING_H
#define LAMBDAINVOKE_MAPPING_H

#include <lambdainvoke/source.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { LI_MAPPING_REPORT_BATCH_ITEM_FAILURES = 1,   /* response_types: partial batch responses, as on AWS */
       LI_MAPPING_REPORT_IF_PRESENT = 3,            /* the same, but a response that is not a JSON object is a success */
       LI_MAPPING_REPORT_NOTHING = 4 };             /* like 0, which the calls of wiring.h take for LI_MAPPING_REPORT_IF_PRESENT */

typedef struct li_mapping_spec {
    size_t size;
    li_slice source_arn;          /* ARN of a local queue; or any ARN together with source */
    li_slice function;            /* any form of INV-120, qualifier included */
    li_source source;             /* taken, also on failure; ops NULL: the local queue of source_arn */
    li_slice filters;             /* JSON array of patterns, objects or strings that hold one; any suffices; {NULL, 0}, []: all */
    li_slice on_failure;          /* streams only: ARN of a queue, a topic, a bucket, or any target of li_destination_add */
    uint64_t window_ms;           /* MaximumBatchingWindowInSeconds; 0..300000 */
    uint32_t batch_size;          /* 1..10000; default 10; more than 10 of an SQS queue needs a window of 1 s or more */
    uint32_t max_concurrency;     /* ScalingConfig.MaximumConcurrency 2..1000; 0: none */
    uint32_t response_types;      /* LI_MAPPING_*; 0: no partial batch responses. A stored engine or a job queue heeds them anyway */
    int32_t is_disabled;          /* 1: made disabled */
    const li_filter_ops *filtering; /* the implementation of filters, static; NULL: the built-in one, li_pattern_filter_ops() */
    /* The following members apply only to streams and Kafka topics. */
    uint64_t max_age_ms;          /* MaximumRecordAgeInSeconds in milliseconds, 60000..604800000; 0: no limit */
    uint64_t position_ms;         /* StartingPositionTimestamp, with LI_POSITION_TIME */
    int32_t position;             /* StartingPosition: LI_POSITION_LATEST, _TRIM_HORIZON or _TIME; 0: not given */
    uint32_t max_attempts;        /* MaximumRetryAttempts + 1: 1..10001; 0: no limit */
    uint32_t parallel;            /* ParallelizationFactor 1..10; 0: 1 */
    int32_t is_halving;           /* 1: BisectBatchOnFunctionError */
    /* The following members apply to any source. */
    li_slice replaces;            /* the UUID of a mapping to update. It keeps its UUID, checkpoints and state, and running batches finish */
    li_slice properties;          /* a JSON object of source settings in AWS's form, such as Topics, for li_source_finder; optional */
    /* The following member applies only to streams. */
    uint64_t tumbling_ms;         /* TumblingWindowInSeconds in milliseconds, 0..900000 */
} li_mapping_spec;
#define LI_MAPPING_SPEC_INIT                                                                            \
    { sizeof(li_mapping_spec), { NULL, 0 }, { NULL, 0 }, { NULL, NULL }, { NULL, 0 }, { NULL, 0 }, 0u, 10u, 0u, 0u, 0, \
      NULL, 0u, 0u, 0, 0u, 0u, 0, { NULL, 0 }, { NULL, 0 }, 0u }
LI_API li_status li_mapping_spec_init(li_mapping_spec *spec, size_t size);

/* Create a mapping, which starts polling at the engine's next step. If a stored mapping from a previous run has the same source and function,
 * the first call updates it instead. That mapping keeps its UUID, its checkpoints and whether it is enabled.
 *   mapping  receives a handle that is valid until li_mapping_remove; may be NULL
 * Errors: LI_E_VALIDATION or LI_E_INVALID a value, the function, the source or a filter is invalid (see the detail); LI_E_CONFLICT the source
 *         and function already have a mapping, which *mapping receives; LI_E_NOT_FOUND the mapping to replace does not exist; LI_E_NOTSUP the
 *         source does not support filters; LI_E_NOMEM; errors of the source's open and of the store. After an error, nothing was created.
 * Threads: any. Spec: ESM-1, 5, 8..11, 50, 55, 70..78, 220..228. */
LI_API li_status li_mapping_create(li_engine *engine, const li_mapping_spec *spec, li_mapping **mapping, li_error *err);

/* Stop polling and forget the mapping and its positions; a batch in flight finishes and is settled. Errors: LI_E_NOT_FOUND; what
 * the store says: the mapping stays. Threads: any, also inside a handler. */
LI_API li_status li_mapping_remove(li_engine *engine, const char *uuid, size_t uuid_len, li_error *err);

/* Enable or disable: a running batch finishes. Errors: LI_E_NOT_FOUND; what the store says: nothing has changed. Threads: any.
 * Spec: ESM-24. */
LI_API li_status li_mapping_set_enabled(li_engine *engine, const char *uuid, size_t uuid_len, int32_t is_enabled,
                                        li_error *err);

typedef struct li_mapping_info {
    size_t size;
    char uuid[40];
    char source_arn[520];
    char function[264];        /* as given */
    const char *state;         /* "Enabled", "Disabled"; static */
    uint64_t window_ms;
    uint32_t batch_size;
    uint32_t max_concurrency;
    uint32_t response_types;
    uint32_t reserved;
    uint64_t polled;           /* records taken from the source */
    uint64_t invoked;          /* batches given to the function */
    uint64_t failed;           /* batches that ended in an error */
    uint64_t deleted;          /* records settled as done */
    uint64_t filtered;         /* of them those that no filter let pass */
    uint64_t created_ms;
    const char *kind;          /* of the source: "sqs", …; as long as the mapping */
    const char *reason;        /* StateTransitionReason: "USER_INITIATED", or the problem with the source; static */
    uint64_t changed_ms;       /* LastModified */
    uint64_t sequence;         /* increases with each mapping that is created */
    uint64_t dropped;          /* records that will never be handled, and that reached no on-failure destination */
    uint64_t dead_letters;     /* records whose failure record the on-failure destination has taken */
    uint64_t failed_commits;   /* commits and checkpoints that have failed */
    uint64_t lost_partitions;  /* partitions that were taken away before their work could be committed */
    uint64_t warnings;         /* of the source, its client library and the mapping */
} li_mapping_info;

/* Fill *info with what a mapping is now and has done so far. Errors: LI_E_NOT_FOUND; what the store says when it is read first.
 * Threads: any. */
LI_API li_status li_mapping_describe(li_engine *engine, const char *uuid, size_t uuid_len, li_mapping_info *info);
/* Get the configuration of a mapping as JSON: {"source","function","kind","filters":[…],"more":{…},"window_ms","batch_size","max_concurrency",
 * "response_types","enabled","sequence","created_ms","changed_ms","result"}. filters is present only if the mapping has any. For a stream, more
 * has position, position_ms, max_attempts, max_age_ms, parallel, is_halving and on_failure. kind is absent for a local standard queue. result is
 * the LastProcessingResult, once a batch has ended.
 *   write  called once before this returns, with no lock held
 * Errors: LI_E_NOT_FOUND; LI_E_NOMEM; errors of the store. Threads: any. */
LI_API li_status li_mapping_settings(li_engine *engine, const char *uuid, size_t uuid_len,
                                     void (*write)(void *user, const char *data, size_t len), void *user);
/* The mapping's UUID, by which the other functions know it; valid as long as the mapping. Threads: any. */
LI_API const char *li_mapping_get_uuid(const li_mapping *mapping);

/* All mappings in order of creation. each() may call the engine. Returns how many. Threads: any. */
LI_API size_t li_mapping_each(li_engine *engine, void (*each)(void *user, const li_mapping_info *info), void *user);

/* The progress of a mapping in one partition, shard or queue. */
typedef struct li_partition_progress {
    size_t size;
    const char *mapping;   /* its UUID */
    const char *function;  /* as given */
    const char *partition; /* such as "orders-3", or the ID of a shard */
    const char *position;  /* Kafka's committed offset, or the checkpoint of a stream; NULL: unknown, as in all queues */
    const char *error;     /* the last error of the batch that blocks it; NULL: none does */
    int64_t lag;           /* records that are not finished, whether they were fetched or not; -1: unknown */
    int64_t age_ms;        /* of the oldest unfinished record; 0 if there is none; -1: unknown */
    uint32_t attempts;     /* failed attempts since it last finished a record */
    int32_t is_stalled;    /* 1: it has work and makes no progress (the setting mapping.stall_ms) */
} li_partition_progress;

/* Call each() for every partition, shard or queue that a mapping reads in this process. This asks no server, so a lag may be some
 * seconds old.
 *   uuid  of the mapping; NULL: all mappings, in order of creation
 *   each  called with no lock held; its argument is valid until it returns
 * Errors: LI_E_NOT_FOUND; LI_E_INVALID engine or each is NULL; LI_E_NOMEM; errors of the store. Threads: any. */
LI_API li_status li_mapping_progress(li_engine *engine, const char *uuid, size_t uuid_len,
                                     void (*each)(void *user, const li_partition_progress *progress), void *user, li_error *err);

#ifdef __cplusplus
}
#endif
#endif
