/* explore.h - run a test again and again, each time with a fault that can happen on AWS, to find the bugs that retries,
 * duplicates and races cause.
 *
 * The first scenario has no fault, and notes each point at which AWS may do something else. Then each single fault is
 * tried, then each pair, so the first failure is also a smallest one. The test's own assertions decide what is a bug.
 * The order of the scenarios is deterministic. Each scenario needs new engines on a virtual clock. */
#ifndef LAMBDAINVOKE_EXPLORE_H
#define LAMBDAINVOKE_EXPLORE_H

#include <lambdainvoke/engine.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_explorer li_explorer;

/* The faults of a call that a handler makes; see li_explore_call. The engine injects the others itself: "duplicate",
 * "late_duplicate", "topic_duplicate", "delay" of a delivery, "batching", and the "cold_start" of an executor's
 * environment. */
enum {
    LI_EXPLORE_CRASH = 1,  /* "crash": make the call, and then end the invocation with li_invocation_exit */
    LI_EXPLORE_RESEND = 2, /* "resend": make the call twice, and use the second response */
    LI_EXPLORE_ERROR = 4,  /* "error": do not make the call, which fails with the service's throttling error */
    LI_EXPLORE_ENTRY_ERROR =
        8,                 /* "error" or "partial_failure": one entry of a batch call fails, and the call succeeds */
    LI_EXPLORE_DELAY = 16, /* "delay": wait for LI_EXPLORE_DELAY_MS before the call, without a timeout */
    LI_EXPLORE_PAUSE = 32, /* no fault: deliveries overlap, so wait for a millisecond before the call */
    LI_EXPLORE_COLD_START = 256,    /* "cold_start": forget all state in memory. Offer it alone, before any work */
    LI_EXPLORE_LOST_RESPONSE = 4096 /* "lost_response": make the call, and then fail as after a timeout */
};
enum { LI_EXPLORE_DELAY_MS = 500 };

/* The flags of li_explore_options. */
enum {
    LI_EXPLORE_SYNCHRONOUS = 1,  /* also inject crashes and errors into invocations whose caller waits for the result */
    LI_EXPLORE_ALL_FINDINGS = 2, /* go on after a failure, and report each distinct finding once */
    LI_EXPLORE_STALE_ANSWERS = 4 /* also make reads stale in a synchronous invocation that changes nothing */
};

typedef struct li_explore_options {
    size_t size;
    const char *only;       /* faults, or a release for all that it had, separated by commas; NULL: all */
    const char *skip;       /* the same for faults to leave out; NULL: none */
    const char *token;      /* run only the scenario of an earlier report; NULL: search */
    uint32_t max_faults;    /* in one scenario, from 1 to 3 (default: 1) */
    uint32_t max_scenarios; /* including the first, from 1 to 1,000,000 (default: 200) */
    uint32_t flags;         /* LI_EXPLORE_SYNCHRONOUS and the others above */
    uint32_t reserved;      /* 0 */
    const char *accept;     /* findings that do not fail the test, one on each line; NULL: none */
} li_explore_options;
#define LI_EXPLORE_OPTIONS_INIT { sizeof(li_explore_options), NULL, NULL, NULL, 1u, 200u, 0u, 0u, NULL }
LI_API li_status li_explore_options_init(li_explore_options *options, size_t size);

/* Create the search for one test.
 *   options   borrowed for the call; may be NULL
 *   explorer  receives the result, for li_explorer_free
 * Errors: LI_E_INVALID an option, which err names; LI_E_NOMEM. Threads: any, as all of these. */
LI_API li_status li_explorer_new(const li_explore_options *options, li_explorer **explorer, li_error *err);
/* Engines that were attached may live on. NULL is fine. */
LI_API void li_explorer_free(li_explorer *explorer);

enum {
    LI_EXPLORE_OVER = 0, /* the search has ended; see li_explorer_report */
    LI_EXPLORE_TRY = 1,  /* run the test, and do not report a failure */
    LI_EXPLORE_SHOW = 2  /* run the test, and show its failure as usual. This is the last scenario */
};

/* Begin the next scenario. Returns: LI_EXPLORE_OVER, LI_EXPLORE_TRY or LI_EXPLORE_SHOW. */
LI_API int32_t li_explorer_next(li_explorer *explorer);

/* Inject the current scenario's faults into an engine, until that scenario ends. The engine's logger gets a warning for
 * each fault.
 * Errors: LI_E_NOTSUP the engine has a real clock; LI_E_STATE no scenario runs, or the engine has been attached before;
 *         LI_E_INVALID. */
LI_API li_status li_explorer_attach(li_explorer *explorer, li_engine *engine, li_error *err);

/* End the current scenario with the test's result.
 * Errors: LI_E_STATE no scenario runs; LI_E_NOMEM the search ends early. */
LI_API li_status li_explorer_end(li_explorer *explorer, int32_t has_passed);

/* Announce a call or another side effect that a handler is about to make.
 *   what      its name, such as "dynamodb UpdateItem". It must be the same in each scenario
 *   where     its position in the source, for the report; may be NULL
 *   possible  the faults that the handler can carry out here. Offer a crash or a resend only if the call changes
 *             something, and a delay only if the handler can be suspended
 * A synchronous invocation gets a failed entry and a lost response even without LI_EXPLORE_SYNCHRONOUS. That scenario
 * counts only if the caller still gets a success: no function error, and no statusCode of 400 or more.
 * A durable function gets errors only with LI_EXPLORE_SYNCHRONOUS. At its "lambda CheckpointDurableExecution", a crash is the
 * only fault, and counts as "cold_start".
 * Returns: the fault to carry out, LI_EXPLORE_PAUSE if a delay is possible, or 0. It is always 0 in an engine that does
 *          not explore. Threads: those of the handler. */
LI_API uint32_t li_explore_call(li_invocation *invocation, const char *what, const char *where, uint32_t possible);

/* Say that a step of the test has ended, and that the test is about to look at its results. An event or a batch of the
 * step before may then be delivered again, as a "late_duplicate". A step counts only if a function ran in it.
 * Returns: 1 if such an invocation has begun, so that the engine must run again; otherwise 0. It is always 0 in an
 *          engine that does not explore. */
LI_API int32_t li_explore_step(li_engine *engine);

/* What AWS may do to a call of one of its SDKs, for a language binding.
 *   service          as in its endpoint, such as "dynamodb" or "events"
 *   operation        such as "UpdateItem"
 *   throttling_code  receives the code of the service's throttling error, a static string; may be NULL
 *   http_status      receives the status of that error; may be NULL
 * Returns: the possible faults for li_explore_call. Leave out a resend if the call has an idempotency token or the client
 *          does not retry, and an entry's error if the batch is too small for one. */
LI_API uint32_t li_explore_sdk_faults(const char *service, const char *operation, const char **throttling_code,
                                      int32_t *http_status);

enum {
    LI_EXPLORE_PASSES = 0,  /* in all scenarios that ran */
    LI_EXPLORE_BUG = 1,     /* it passes without faults, and fails with those of the token */
    LI_EXPLORE_FAILS = 2,   /* also without faults */
    LI_EXPLORE_UNSTABLE = 3 /* it does something different on a second run, so nothing can be concluded */
};

typedef struct li_explore_report {
    size_t size;
    const char *text;        /* some lines for the test's author */
    const char *token;       /* of the failing scenario, or "" */
    uint32_t n_scenarios;    /* that have run; repetitions do not count */
    uint32_t n_dead_letters; /* scenarios that failed after a fault sent an event to a dead-letter queue or failure
                                destination. These are no bugs, because each of its attempts had a fault */
    int32_t verdict;         /* LI_EXPLORE_PASSES, LI_EXPLORE_BUG, LI_EXPLORE_FAILS or LI_EXPLORE_UNSTABLE */
    int32_t is_complete;     /* 1: all possible scenarios ran, and none showed a bug */
    const char
        *findings; /* the texts that accept the bugs, such as "crash: Notify: ses SendEmail", one on each line. */
} li_explore_report;
#define LI_EXPLORE_REPORT_INIT { sizeof(li_explore_report), NULL, NULL, 0u, 0u, 0, 0, NULL }
LI_API li_status li_explore_report_init(li_explore_report *report, size_t size);

/* Describe the search. During the last scenario, the report already has the bug that it shows.
 *   report  its strings stay valid until the next call with this explorer
 * Errors: LI_E_INVALID; LI_E_NOMEM. */
LI_API li_status li_explorer_report(li_explorer *explorer, li_explore_report *report);

#ifdef __cplusplus
}
#endif
#endif
