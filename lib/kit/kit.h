/* kit.h - the test kit behind lambdainvoke/test.h. A kit is the harness of one engine, and only one thread uses it.
 *
 *   kit.c         creates and frees a test, watches its handlers, and advances its clock
 *   settling.c    decides when work has settled, and recognizes a loop; the Python package uses it too
 *   variables.c   gives the process a function's environment variables
 *   isolation.c   hides the developer's AWS identity from the process, and refusal.c answers its SDKs
 *   start.c       chooses the date at which the clock starts
 *   records.c     warns of lost work, and finds the records that are stuck
 *   waiting.c     lists the work that has not run yet, for the reports of all languages
 *   project.c     takes the description of a template from lib/template/bridge/test.c
 *   call.c        makes the calls that have a response, and http.c finds the API of a request
 *   report.c      reads the engine's history, which also has the kit's notes
 *   explore.c     runs a test once for each fault
 *
 * The kit allocates with malloc, so that the faults that a test injects into its engine do not affect it. */
#ifndef LII_KIT_KIT_H
#define LII_KIT_KIT_H

#include <lambdainvoke/test.h>

#include "base/buf.h"
#include "base/intern.h"
#include "base/table.h"
#include "json/scan.h"
#include "wiring/wiring.h"

/* Only settling.c uses its members. */
struct li_private_settling {
    li_engine *engine;
    lii_table functions;
    uint64_t max_runs;
    uint64_t step;
    uint64_t instant_ns;
    uint64_t n_counted, n_at_instant, n_in_step, n_idle_steps;
    int has_execution;
    int is_out_of_memory;
};

/* A call that waits for its response. One that was given up stays allocated, because the response may still come. */
typedef struct lii_kit_call {
    struct lii_kit_call *next;
    li_test_response response;
    lii_buf texts;
    lii_buf headers;
    uint64_t n_matched;
    int has_response;
    int has_returned;
} lii_kit_call;

typedef struct lii_kit_api {
    char logical_id[LII_RESOURCE_NAME_SIZE];
    char prefix[LII_RESOURCE_NAME_SIZE]; /* of its paths */
    char *routes;                        /* a JSON list; NULL for a function URL */
} lii_kit_api;

typedef struct lii_kit {
    lii_harness harness;
    li_engine *engine;
    li_clock *own_clock;
    li_logger_ops logger_ops;
    li_logger logger;
    const li_logger *user_logger; /* may be NULL */
    uint64_t start_ms;
    uint64_t max_runs;
    li_private_settling *settling; /* while the kit advances the clock */
    li_error failure;              /* no handler runs until a call has returned it */
    lii_buf running;               /* an entry for each handler that runs, the innermost last */
    lii_buf displaced;             /* variables.c */
    li_private_test_project *project;
    uint64_t before_load; /* the history's sequence when the last load began */
    lii_buf apis;
    lii_buf warnings;
    int are_warnings_lent; /* the test has a pointer to their text */
    lii_buf lent_warnings; /* a lii_buf for each earlier text of that kind */
    lii_intern shown;      /* the keys of the losses and warnings of records.c */
    lii_buf failures;      /* a line for each kind of event that has failed for good */
    lii_buf skipped;
    uint32_t flags; /* of li_test_use */
    int has_run;    /* any handler */
    int is_quiet;   /* an earlier scenario has shown the warnings */
    int is_explored;
    lii_kit_call *calls;
    lii_buf text;
    lii_buf report;
} lii_kit;

/* li_test_new for a scenario of explorer, which may be NULL. */
li_status lii_kit_new_test(li_engine **test, const li_engine_options *options, li_explorer *explorer, li_error *err);
/* NULL: the engine is not a test, and err has LI_E_MISUSE. */
lii_kit *lii_kit_of(li_engine *engine, li_error *err);
/* Returns the failure that a handler's run has caused, or else status. */
li_status lii_kit_finish(lii_kit *kit, li_status status, li_error *err);
int lii_kit_has_function(const lii_kit *kit);
/* Advances the clock until the flag is set. */
li_status lii_kit_await(lii_kit *kit, const int *is_done, li_error *err);

/* variables is a list as lii_invocation_variables returns it. NULL restores those of the test. */
li_status lii_kit_set_variables(lii_kit *kit, const char *variables);
enum { LII_KIT_VARIABLE_SIZE = 256 };
/* Copies as much of a variable as fits. Returns 0 if it is empty or not set. */
int lii_kit_read_variable(const char *name, char value[LII_KIT_VARIABLE_SIZE]);

/* Errors: LI_E_NOMEM. */
li_status lii_kit_isolate(li_error *err);
/* Returns the port, which stays open until the process ends. If the system has none to give, it returns 0, to which no
 * client can connect. */
int lii_kit_open_refusal(void);
/* explorer may be NULL. Errors: LI_E_INVALID LAMBDAINVOKE_START has no date. */
li_status lii_kit_choose_start(li_explorer *explorer, uint64_t *start_ms, li_error *err);
/* Whether the test has a trigger, a queue or a stream. Only their events have dates. */
int lii_kit_has_sources(const lii_kit *kit);
void lii_kit_write_start(const lii_kit *kit, lii_buf *out);

/* Writes to the test's logger, or else to standard error. The report and li_test_get_warnings do not get the line, so it
 * may depend on the machine. */
void lii_kit_show(const lii_kit *kit, int32_t level, const char *text);

void lii_kit_lose(lii_harness *harness, const lii_loss *loss, const char *text);
/* For a test in which nothing will run any more. Errors: LI_E_BUSY a mapping still holds a failed record; LI_E_NOMEM. */
li_status lii_kit_check_records(lii_kit *kit, li_error *err);

lii_kit_call *lii_kit_call_new(lii_kit *kit);
void lii_kit_call_answered(void *call, const li_trigger_answer *answer);
/* status is that of beginning the call. */
li_status lii_kit_call_wait(lii_kit *kit, lii_kit_call *call, li_status status, const li_test_response **response,
                            li_error *err);
void lii_kit_calls_free(lii_kit *kit);

/* Adds text without line breaks or control characters. A long text loses its middle. */
void lii_kit_add_line(lii_buf *out, li_slice text);

/* The text is cut to fit, and is "" for a value that is not a string. */
static inline const char *lii_kit_read_text(lii_json_value value, char *text, size_t size)
{
    size_t len = value.type == LII_JSON_STRING ? lii_json_text(value, text, size - 1) : 0;

    text[len < size ? len : size - 1] = '\0';
    return text;
}

#endif
