/* harness.h - the hooks of the test kit. */
#ifndef LII_ENGINE_EXTEND_HARNESS_H
#define LII_ENGINE_EXTEND_HARNESS_H

#include <lambdainvoke/lambdainvoke.h>

struct lii_loss;

/* The test kit of an engine (lib/kit). enter precedes each handler and init, and leave follows it. If enter returns 0, the attempt fails
 * without either. */
typedef struct lii_harness {
    int (*enter)(struct lii_harness *harness, li_invocation *invocation, int is_init);
    void (*leave)(struct lii_harness *harness);
    li_status (*check_registration)(struct lii_harness *harness, li_slice function, li_error *err); /* by li_function_register */
    li_status (*find_function)(struct lii_harness *harness, li_slice given, char *physical, size_t size, li_error *err);
    void (*warn)(struct lii_harness *harness, const char *text); /* also in a test that has no logger */
    void (*lose)(struct lii_harness *harness, const struct lii_loss *loss, const char *text); /* by lii_loss_report */
    int has_template;
} lii_harness;
void lii_engine_set_harness(li_engine *engine, lii_harness *harness); /* before anything runs */
lii_harness *lii_engine_harness(const li_engine *engine);             /* NULL: the engine is not a test */
/* Takes the date of a virtual clock again. The engine must have nothing yet that has a time. */
void lii_engine_restart_dates(li_engine *engine);
/* Adds a line to the timeline of a test, also in a package. Other engines ignore it. what is "", or LII_NOTE_FAILURE for a line that a shortened report keeps. */
void lii_harness_note_as(li_engine *engine, const char *what, const char *format, ...) __attribute__((format(printf, 3, 4)));
#define lii_harness_note(engine, ...) lii_harness_note_as(engine, "", __VA_ARGS__)
#define LII_NOTE_FAILURE "failure"
#define LII_PENDING_MAPPING "an event source mapping" /* in li_engine_pending */
#define LII_PENDING_EXECUTION "a durable execution" /* in li_engine_pending */
/* The environment variables as NAME NUL VALUE NUL, up to an empty name. A later one takes precedence. NULL: out of memory. */
const char *lii_invocation_variables(li_invocation *invocation);
/* Gives a function the handler of a spec, or the one that is registered under a symbol, and keeps its settings. A published version keeps
 * a handler that it has, except in a test. The spec's release is called as by li_function_register. */
struct li_function_spec;
li_status lii_function_set_handler(li_engine *engine, const char *name, const struct li_function_spec *spec, li_error *err);
li_status lii_function_share_handler(li_engine *engine, const char *name, const char *symbol, li_error *err);

#endif
