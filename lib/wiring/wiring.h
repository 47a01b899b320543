/* wiring.h - what the files behind lambdainvoke/wiring.h share with each other and with the test kit.
 *
 *   names.c      remembers the logical IDs of templates, and counts the triggers of each function
 *   resource.c   finds a resource by any of its names, or lists the names that exist
 *   function.c, queue.c, source.c and trigger.c have the calls. A static program links only those that it uses */
#ifndef LII_WIRING_WIRING_H
#define LII_WIRING_WIRING_H

#include <lambdainvoke/wiring.h>

#include "base/error.h"
#include "base/options.h"
#include "base/private.h"
#include "base/slice.h"
#include "engine/extend.h"

enum { LII_RESOURCE_NAME_SIZE = sizeof((li_resource *)NULL)->name };

/* Returns 1 and the physical name if a template has a resource that is called so. */
int lii_names_translate(li_engine *engine, int32_t type, const char *alias, char name[LII_RESOURCE_NAME_SIZE]);
/* each must not call the engine. */
void lii_names_each(li_engine *engine, int32_t type, void (*each)(void *user, const char *alias), void *user);
/* Adds to the counter of this key, which begins at 0. Returns the sum, or 0 if memory runs out. The keys are
 * FUNCTION-KIND for triggers, and FUNCTION for the runs of a test. */
enum { LII_COUNT_TRIGGERS = 8, LII_COUNT_RUNS = 9 };
int64_t lii_names_count(li_engine *engine, int32_t counter, const char *key, int64_t n);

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
