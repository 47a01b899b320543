/* regex.h - the matcher behind the regular expressions of CloudWatch Logs filters, API Gateway selection patterns, and
 * the patterns in Java's syntax (regex_java.c). Each of these dialects has a parser that produces the steps below.
 *
 * All paths through the steps are followed at once (Thompson's method), so the time is at most the number of steps
 * times the length of the text, whatever the expression. Matching allocates nothing. */
#ifndef LII_BASE_REGEX_H
#define LII_BASE_REGEX_H

#include "base/alloc.h"
#include "base/slice.h"

typedef struct lii_byte_set {
    uint64_t bits[4];
} lii_byte_set;

void lii_byte_set_add(lii_byte_set *set, unsigned from, unsigned to);
void lii_byte_set_invert(lii_byte_set *set);
/* Adds the class \d, \D, \s, \S, \w or \W that the letter names. Returns 0 for any other letter. */
int lii_byte_set_add_class(lii_byte_set *set, char letter);

enum {
    LII_REGEX_TAKE,  /* consumes a byte of its set, and goes on with the following step */
    LII_REGEX_FORK,  /* goes on with both next and other, and prefers next */
    LII_REGEX_BEGIN, /* goes on only at the start of the text */
    LII_REGEX_END,   /* goes on only at its end */
    LII_REGEX_SAVE,  /* records the position in the capture slot that set names */
    LII_REGEX_MATCH
};

typedef struct lii_regex_step {
    uint16_t kind, set, next, other;
} lii_regex_step;

/* Characters beyond ASCII that are exceptions to a set. Those of a TAKE step are ranges[next] to ranges[other - 1]. */
typedef struct lii_regex_range {
    uint32_t from, to;
    int is_taken;
} lii_regex_range;

typedef struct lii_regex {
    lii_regex_step *steps;
    lii_byte_set *sets;
    unsigned n_steps;
    int is_search; /* a match may begin anywhere in the text, and not only at its start */
    int is_utf8;   /* a step consumes a whole character, and tests its first byte */
    lii_regex_range *ranges;
    unsigned n_groups; /* including group 0, the whole match */
    unsigned work;     /* how many steps and characters the compiler handled */
} lii_regex;

#define LII_REGEX_SCRATCH(n_steps) (5 * (n_steps) + 1)

/* Whether a MATCH step is reached. scratch has LII_REGEX_SCRATCH(regex->n_steps) elements. */
int lii_regex_matches(const lii_regex *regex, li_slice text, uint32_t *scratch);

enum { LII_REGEX_GROUPS = 10 }; /* later groups match, but are not captured */
#define LII_REGEX_UNSET UINT32_MAX
#define LII_REGEX_FIND_SCRATCH(regex) ((size_t)(regex)->n_steps * (7 + 4 * (regex)->n_groups) + 2)

/* Finds the leftmost match that begins at or after `from`, and of these the one that a backtracking matcher would find.
 * Group i is text[slots[2 * i]] up to text[slots[2 * i + 1]], or LII_REGEX_UNSET. Each step that is visited is
 * subtracted from *budget. Returns 1 for a match, 0 for none, and -1 if the budget is used up. scratch has
 * LII_REGEX_FIND_SCRATCH(regex) elements. */
int lii_regex_find(const lii_regex *regex, li_slice text, size_t from, uint32_t slots[2 * LII_REGEX_GROUPS],
                   uint32_t *scratch, int64_t *budget);

/* Compiles a pattern in the syntax that Java and ECMAScript share. With is_whole, the pattern must match the whole
 * text. *scratch is large enough for both matchers, and is freed with the rest. Errors: LI_E_INVALID the pattern is
 * malformed; LI_E_NOTSUP it has a back reference, lookaround, a word boundary, a Unicode property, a possessive count
 * or a flag other than a leading (?i) or (?s), or it is too large; LI_E_NOMEM. */
li_status lii_regex_compile(const li_allocator *allocator, li_slice pattern, int is_whole, lii_regex *regex,
                            uint32_t **scratch);
void lii_regex_free(const li_allocator *allocator, lii_regex *regex, uint32_t *scratch);

/* Compiles such a pattern, and matches all of text. Returns 1 or 0, or -1 if it cannot be compiled. */
int lii_regex_test(const li_allocator *allocator, li_slice pattern, li_slice text);

#endif
