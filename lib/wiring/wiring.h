/* wiring.h - what the files behind lambdainvoke/wiring.h share with each other and with the test kit.
 *
 *   names.c      remembers the logical IDs of templates
 *   resource.c   finds a resource by any of its names, or lists the names that exist
 *   option.c     reads, writes and resets one setting of a function
 *   claim.h      stores which settings are declared, for setting.c, settle.c and own.c
 *   reserve.c    lifts undeclared limits that are in the way of a new one
 *   advice.c     warns of a setting that does not have the effect that it seems to have
 *   reconcile.c  makes the stored wiring follow the programs that run, and has li_engine_prune
 *   function.c, queue.c, source.c and trigger.c have the calls. A static program links only those that it uses */
#ifndef LII_WIRING_WIRING_H
#define LII_WIRING_WIRING_H

#include <lambdainvoke/wiring.h>

#include "base/error.h"
#include "base/options.h"
#include "base/private.h"
#include "base/slice.h"
#include "program/program.h"

enum { LII_RESOURCE_NAME_SIZE = sizeof((li_resource *)NULL)->name };

/* Returns 1 and the physical name if a template has a resource that is called so. */
int lii_names_translate(li_engine *engine, int32_t type, const char *alias, char name[LII_RESOURCE_NAME_SIZE]);
/* each must not call the engine. */
void lii_names_each(li_engine *engine, int32_t type, void (*each)(void *user, const char *alias), void *user);
/* Adds to the counter of this key, which begins at 0. Returns the sum, or 0 if memory runs out. */
enum {
    LII_COUNT_RUNS = 8,  /* of a test, by function */
    LII_COUNT_SLOW_RUNS, /* likewise */
    LII_COUNT_NOTES      /* by the keys of advice.c */
};
int64_t lii_names_count(li_engine *engine, int32_t counter, const char *key, int64_t n);

/* One setting of a function. */
typedef struct lii_option {
    const char *function; /* NAME or NAME:QUALIFIER */
    int32_t which;        /* LI_OPTION_* or LII_OPTION_* */
    const char *variable; /* the name, for LII_OPTION_VARIABLE; the tenant or *, for LII_OPTION_TENANT_* */
    int64_t number;       /* the value is this, or text if its ptr is set */
    int64_t cap;          /* the second number of LII_OPTION_BACKOFF, and the period of a rate */
    li_slice text;
} lii_option;

/* ---- option.c */
extern const char *const lii_option_names[LII_OPTION_COUNT]; /* they are stored */
int64_t lii_option_checksum(const lii_option *option);       /* of its value; never 0 */
/* Gets the checksum of the value that is in effect, or 0 if there is none. Errors: LI_E_NOMEM. */
li_status lii_option_read(li_engine *engine, const lii_option *option, int64_t *checksum);
li_status lii_option_write(li_engine *engine, const lii_option *option, li_error *err);
/* Changes the members that config sets, and creates the function's event invoke config if it has none. */
li_status lii_event_config_merge(li_engine *engine, const char *function, const li_event_config *config, li_error *err);
li_status lii_option_reset(li_engine *engine, const lii_option *option,
                           li_error *err); /* to the registration's value */
/* Changes one variable in a function's attributes. An option without a text gets the registration's value. */
li_status lii_option_put_variable(li_engine *engine, lii_option option, lii_buf *attributes);

/* ---- setting.c, settle.c and own.c */
/* Writes one option, or else puts config, whose members are the n options. While the function is open, they become
 * declarations. */
li_status lii_options_declare(li_engine *engine, const lii_option *options, size_t n, const li_event_config *config,
                              li_error *err);
int lii_option_is_stale(li_engine *engine, const lii_option *option); /* it is declared, but not by this process */
li_status lii_option_note_end(li_engine *engine, const lii_option *option, li_error *err); /* after its reset */
li_status lii_options_close(lii_review *review);                                           /* as lii_triggers_close */
li_status lii_options_reconcile(lii_review *review); /* as lii_triggers_reconcile */
/* On a shared store, gives the handlers of closed functions the timeouts and variables that this process declares. */
li_status lii_options_apply_own(li_engine *engine);

/* ---- reserve.c */
li_status lii_reservation_write(li_engine *engine, const lii_option *option, li_error *err);

/* ---- reconcile.c; for lib/open.c */
extern const lii_wiring_hooks lii_reconciliation;
li_status lii_wiring_follow(void *engine, const li_store_change *changes, size_t n);

/* ---- advice.c */
void lii_advise_on_option(li_engine *engine, const lii_option *option);
void lii_advise_on_config(li_engine *engine, const char *function, const lii_option *options, size_t n);
void lii_advise_on_mapping(li_engine *engine, const char *function);

/* Collects the names that are most like a wrong one, for its error message. Set wrong, and zero the rest. */
enum { LII_CHOICES_SHOWN = 12, LII_CHOICE_SIZE = 100 };
typedef struct lii_choices {
    const char *wrong;
    size_t n;
    int has_more;
    struct {
        size_t distance;
        char name[LII_CHOICE_SIZE];
    } best[LII_CHOICES_SHOWN + 1];
} lii_choices;

void lii_choices_add(void *choices, const char *name);
/* Returns LI_E_NOT_FOUND. remedy is shown if there are no names. */
li_status lii_choices_refuse(const lii_choices *choices, const char *what, const char *remedy, li_error *err);

#endif
