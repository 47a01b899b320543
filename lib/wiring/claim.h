/* claim.h - stores which settings of functions are declared. setting.c writes claims for the calls, settle.c ends and
 * restores the settings, and own.c gives this process its own values.
 *
 * Each such setting has a claim: a row of the table "declared", with the key "FUNCTION OPTION VARIABLE" and a checksum
 * of the declared value. A setting with another value is kept. Claims are apart from the functions' rows, because a
 * change through the Lambda API rewrites those.
 *
 * When a declared value changes, its claim is written first, and covers both values until the setting is stored too.
 * When it ends, its claim changes last. Neither a kill nor another process can therefore take it for a kept value. */
#ifndef LII_WIRING_CLAIM_H
#define LII_WIRING_CLAIM_H

#include "wiring/wiring.h"

enum { CLAIM_KEY_SIZE = 2048 };

/* The members are checksums, or 0. */
typedef struct option_claim {
    int64_t value;    /* 0 in an owned claim: it has ended */
    int64_t earlier;  /* the other value that it covers */
    int64_t previous; /* the value of the declaration before this one */
    int is_owned;     /* 0: there is no row, or it is of release 0.8 or 0.9, and kept until a prune */
    int64_t current;  /* not stored: the value that is in effect */
} option_claim;

static inline int claim_holds(const option_claim *claim)
{
    return claim->current != 0 && (claim->current == claim->value || claim->current == claim->earlier);
}

static inline int claim_has_ended(const option_claim *claim)
{
    return claim->is_owned && claim->value == 0;
}

uint64_t lii_option_name(const lii_option *option); /* see program/program.h */
/* Records a call in this process. lii_declared_option reads it, and returns an option that points into its arguments. */
li_status lii_option_note_call(li_engine *engine, const lii_option *option, int is_kept, li_error *err);
lii_option lii_declared_option(const lii_declaration *declaration, char key[CLAIM_KEY_SIZE]);

li_status lii_claim_read(li_engine *engine, const lii_option *option, option_claim *claim, li_error *err);
/* Makes it an owned claim for this value, or an ended one for 0. Nothing is written if it is that already. */
li_status lii_claim_write(li_engine *engine, const lii_option *option, option_claim *claim, int64_t value,
                          li_error *err);
li_status lii_claim_remove(li_engine *engine, const lii_option *option, li_error *err);
/* Calls visit for each claim whose option this release knows. The first error ends it. */
li_status lii_claims_each(li_engine *engine, li_status (*visit)(void *user, const lii_option *, option_claim *),
                          void *user, li_error *err);

#endif
