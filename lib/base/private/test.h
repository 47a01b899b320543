/* test.h - the private exports that the test kit and the test packages share (lib/wiring, lib/kit). */
#ifndef LII_BASE_PRIVATE_TEST_H
#define LII_BASE_PRIVATE_TEST_H

#include <lambdainvoke/engine.h>
#include <lambdainvoke/trigger.h>

/* Note that a template calls a resource by this alias. type is an LI_RESOURCE_*. Errors: LI_E_NOMEM. */
LI_API li_status li_private_name_declare(li_engine *engine, int32_t type, const char *alias, const char *name);

/* The state of one settle(). The Python package repeats these declarations. new returns NULL if memory runs out. */
typedef struct li_private_settling li_private_settling;
LI_API uint64_t li_private_settling_default(uint64_t n_inputs); /* max_runs for so many messages and events */
LI_API li_private_settling *li_private_settling_new(li_engine *engine, uint64_t max_runs);
LI_API void li_private_settling_free(li_private_settling *settling);
/* Call it before each run. Errors: LI_E_FULL this is a loop. */
LI_API li_status li_private_settling_count(li_private_settling *settling, const char *function, li_error *err);
/* Call it after each step of the clock. Returns LI_OK if nothing is pending, and LI_E_WOULD_BLOCK for another step.
 * Errors: LI_E_RECURSION; LI_E_BUSY the pending work never runs; LI_E_NOMEM. */
LI_API li_status li_private_settling_check(li_private_settling *settling, li_error *err);

/* What a package's test hears. The Python and Go packages repeat the declarations from here to li_private_test_each_waiting. */
enum {
    LI_PRIVATE_HEAR_NOTE,         /* a line for the timeline */
    LI_PRIVATE_HEAR_LOSS,         /* lost work, which the package prints once for each key */
    LI_PRIVATE_HEAR_INJECTED_LOSS /* the same after a fault of exploring, which is not printed */
};
/* It may run under a lock, so it may call only what a logger may. */
typedef void (*li_private_hear)(void *user, int32_t what, const char *key, const char *text);
/* No other thread may use the engine meanwhile. Pass NULL before the engine ends, because that discards its work. */
LI_API void li_private_test_listen(li_engine *engine, li_private_hear hear, void *user);

/* Call it after time has passed. Local queues and streams report their expired items only when something looks at them. */
LI_API void li_private_test_find_expired(li_engine *engine);

/* For the report of a test: list the work that settling would run, and the disabled mappings, for which is_pending is 0.
 * function is "" for the engine's own work. */
typedef void (*li_private_waiting)(void *user, const char *function, const char *what, int32_t is_pending);
LI_API void li_private_test_each_waiting(li_engine *engine, li_private_waiting each, void *user);

/* What liblambdainvoke-template adds to a test. close is called before the engine is freed, and free after it. */
struct li_http_occurrence;
typedef struct li_private_test_project {
    li_status (*send)(struct li_private_test_project *project, const struct li_http_occurrence *request,
                      li_trigger_answered done, void *user);
    void (*close)(struct li_private_test_project *project);
    void (*free)(struct li_private_test_project *project);
} li_private_test_project;
/* Returns where the test keeps it, or NULL with LI_E_MISUSE in err if the engine is not a test. */
LI_API li_private_test_project **li_private_test_get_project(li_engine *test, li_error *err);
/* Both take the JSON of li_project_describe. Errors: LI_E_NOMEM. */
LI_API void li_private_test_add_problems(li_engine *test, li_slice description);
LI_API li_status li_private_test_add_resources(li_engine *test, li_slice description);

#endif
