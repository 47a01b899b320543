/* patterns.c - matches text against the regular expressions of AWS's service model, for members.c and the operations.
 * Each pattern is compiled at its first use. */
#include "api/lambda/model.h"
#include "base/regex.h"

typedef struct lii_pattern {
    struct lii_pattern *next;
    const char *pattern; /* static */
    lii_regex regex;
    uint32_t *scratch; /* unused: several threads match at once, so each match has its own */
} lii_pattern;

/* The matcher has neither lookaround nor Unicode properties. The last equivalent accepts every character beyond
 * ASCII. */
static const char *const equivalents[][2] = {
    { "(?!^[0-9]+$)([a-zA-Z0-9-_]+)", "[0-9]*[a-zA-Z_-][a-zA-Z0-9_-]*" },
    { "((?!^\\d+$)^[0-9a-zA-Z-_]+$)", "[0-9]*[a-zA-Z_-][a-zA-Z0-9_-]*" },
    /* url_config.c refuses a version in the name, with the message for a qualifier. */
    { LII_MODEL_URL_FUNCTION, LII_MODEL_BEFORE_NAME "([a-zA-Z0-9-_]{1,64})(:[0-9a-zA-Z-_]+)?" },
    { "[0-9A-Za-z\\.\\-_]*(?<!\\.)", "([0-9A-Za-z._-]*[0-9A-Za-z_-])?" },
    { "([\\p{L}\\p{Z}\\p{N}_.:/=+\\-@]*)", "[^\\x00-\\x1f!-*,;<>?\\[-\\^`{-\\x7f]*" },
};

static lii_pattern *compile_pattern(const char *pattern)
{
    lii_pattern *p = lii_calloc(&lii_malloc_allocator, 1, sizeof *p);
    const char *source = pattern;
    size_t i;

    for (i = 0; i < sizeof equivalents / sizeof equivalents[0]; i++)
        if (strcmp(pattern, equivalents[i][0]) == 0)
            source = equivalents[i][1];
    if (p && lii_regex_compile(&lii_malloc_allocator, lii_slice(source, LI_Z), 1, &p->regex, &p->scratch) == LI_OK) {
        p->pattern = pattern;
        return p;
    }
    lii_free(&lii_malloc_allocator, p);
    return NULL;
}

int lii_pattern_fits(li_api *api, const char *pattern, const char *text)
{
    lii_pattern *first = atomic_load_explicit(&api->patterns, memory_order_acquire);
    lii_pattern *found = first;
    uint32_t *scratch;
    int fits;

    while (found && found->pattern != pattern)
        found = found->next;
    if (!found) {
        found = compile_pattern(pattern);
        if (!found)
            return 0;
        found->next = first;
        while (!atomic_compare_exchange_weak_explicit(&api->patterns, &found->next, found, memory_order_release,
                                                      memory_order_relaxed))
            ; /* another thread has added a pattern */
    }
    scratch = lii_calloc(&lii_malloc_allocator, LII_REGEX_SCRATCH(found->regex.n_steps), sizeof *scratch);
    fits = scratch && lii_regex_matches(&found->regex, lii_slice(text, LI_Z), scratch);
    lii_free(&lii_malloc_allocator, scratch);
    return fits;
}

void lii_patterns_free(li_api *api)
{
    lii_pattern *p, *next;

    for (p = atomic_load(&api->patterns); p; p = next) {
        next = p->next;
        lii_regex_free(&lii_malloc_allocator, &p->regex, p->scratch);
        lii_free(&lii_malloc_allocator, p);
    }
}
