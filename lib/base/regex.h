/* regex.h - the matcher behind the regular expressions of CloudWatch Logs filters, API Gateway selection patterns and CloudFormation's
 * AllowedPattern. Each of these dialects has a parser that produces the steps below.
 *
 * All paths through the steps are followed at once (Thompson's method), so the time is at most the number of steps times the length of the
 * text, whatever the expression. Nothing is allocated. */
#ifndef LII_BASE_REGEX_H
#define LII_BASE_REGEX_H

#include "base/slice.h"

typedef struct lii_byte_set {
    uint64_t bits[4];
} lii_byte_set;

void lii_byte_set_add(lii_byte_set *set, unsigned from, unsigned to);
void lii_byte_set_invert(lii_byte_set *set);
/* Adds the class \d, \D, \s, \S, \w or \W that the letter names. Returns 0 for any other letter. */
int lii_byte_set_add_class(lii_byte_set *set, char letter);

enum {
    LII_REGEX_TAKE,              /* consumes a byte of its set, and goes on with the following step */
    LII_REGEX_FORK,              /* goes on with both next and other */
    LII_REGEX_BEGIN,             /* goes on only at the start of the text */
    LII_REGEX_END,               /* goes on only at its end */
    LII_REGEX_MATCH
};

typedef struct lii_regex_step {
    uint16_t kind, set, next, other;
} lii_regex_step;

typedef struct lii_regex {
    lii_regex_step *steps;
    lii_byte_set *sets;
    unsigned n_steps;
    int is_search;               /* a match may begin anywhere in the text, and not only at its start */
    int is_utf8;                 /* a step consumes a whole character, and tests its first byte */
} lii_regex;

#define LII_REGEX_SCRATCH(n_steps) (5 * (n_steps) + 1)

/* Whether a MATCH step is reached. scratch has LII_REGEX_SCRATCH(regex->n_steps) elements. */
int lii_regex_matches(const lii_regex *regex, li_slice text, uint32_t *scratch);

#endif
