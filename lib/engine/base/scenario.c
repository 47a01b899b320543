/* scenario.c - the names of the faults that an explorer injects, and the tokens of scenarios. search.c calls it.
 *
 * A token has a part for each fault, such as 12c-9f3a: the number of its point, a letter for the fault, and the hash of
 * the points so far. An x comes before the number of an extra point. Dots separate the parts. */
#include <stdio.h>
#include <stdlib.h>

#include "base/error.h"
#include "base/slice.h"
#include "engine/base/search.h"

/* Where a test names faults, a release stands for all those that it had. */
enum { RELEASE_0_4, RELEASE_0_5, RELEASE_0_6, RELEASE_0_7, RELEASE_0_8, RELEASE_0_9, RELEASE_0_10, N_RELEASES };
static const char *const release_names[N_RELEASES] = { "0.4", "0.5", "0.6", "0.7", "0.8", "0.9", "0.10" };

/* A test that skips a fault also skips its variants. */
static const struct {
    const char *name;
    uint32_t fault;
    char letter;
    const char *variant_of;
    int since;
} fault_names[] = {
    { "duplicate", LII_EXPLORE_DUPLICATE, 'd', "", RELEASE_0_4 },
    { "duplicate", LII_EXPLORE_OVERLAP, 'o', "", RELEASE_0_4 },
    { "crash", LI_EXPLORE_CRASH, 'c', "", RELEASE_0_4 },
    { "resend", LI_EXPLORE_RESEND, 'r', "", RELEASE_0_4 },
    { "error", LI_EXPLORE_ERROR, 'e', "", RELEASE_0_4 },
    { "error", LI_EXPLORE_ENTRY_ERROR, 'p', "", RELEASE_0_4 },
    { "delay", LI_EXPLORE_DELAY, 'w', "", RELEASE_0_4 },
    { "cold_start", LI_EXPLORE_COLD_START, 's', "", RELEASE_0_4 },
    { "cold_start", LII_EXPLORE_REPLAY, 'k', "", RELEASE_0_4 },
    { "batching", LII_EXPLORE_BATCHING, 'b', "", RELEASE_0_4 },
    { "batching", LII_EXPLORE_SCATTER, 'h', "", RELEASE_0_4 },
    { "stale_read", LII_EXPLORE_STALE_READ, 't', "", RELEASE_0_5 },
    { "stale_read", LII_EXPLORE_STALE_CHECK, 'q', "", RELEASE_0_5 },
    { "stale_read", LII_EXPLORE_STALE_ALL, 'i', "", RELEASE_0_6 },
    { "stale_read", LII_EXPLORE_STALE_ALL_CHECK, 'j', "", RELEASE_0_6 },
    { "lost_response", LI_EXPLORE_LOST_RESPONSE, 'l', "resend", RELEASE_0_5 },
    { "http_crash", LII_EXPLORE_HTTP_CRASH, 'm', "crash", RELEASE_0_5 },
    { "http_delay", LII_EXPLORE_HTTP_DELAY, 'v', "delay", RELEASE_0_5 },
    { "http_error", LII_EXPLORE_HTTP_ERROR, 'g', "error", RELEASE_0_6 },
    { "late_duplicate", LII_EXPLORE_LATE_DUPLICATE, 'a', "duplicate", RELEASE_0_5 },
    { "topic_duplicate", LII_EXPLORE_TOPIC_DUPLICATE, 'u', "duplicate", RELEASE_0_5 },
    { "partial_failure", LII_EXPLORE_PARTIAL_ENTRY, 'n', "error", RELEASE_0_5 },
    { "partial_failure", LII_EXPLORE_CANCELLED, 'z', "error", RELEASE_0_5 },
    { "partial_failure", LII_EXPLORE_FUNCTION_ERROR, 'f', "error", RELEASE_0_5 },
};
enum { N_FAULT_NAMES = sizeof fault_names / sizeof fault_names[0] };

uint32_t lii_faults_of_name(li_slice name, int with_variants)
{
    uint32_t faults = 0;
    size_t i;

    for (i = 0; i < N_FAULT_NAMES && name.len > 0; i++)
        if (lii_slice_is(name, fault_names[i].name) || (with_variants && lii_slice_is(name, fault_names[i].variant_of)))
            faults |= fault_names[i].fault;
    return faults;
}

/* Returns 0 if the name is no release. */
static uint32_t faults_of_release(li_slice name)
{
    uint32_t faults = 0;

    for (int release = 0; release < N_RELEASES; release++) {
        for (size_t i = 0; i < N_FAULT_NAMES; i++)
            if (fault_names[i].since == release)
                faults |= fault_names[i].fault;
        if (lii_slice_is(name, release_names[release]))
            return faults;
    }
    return 0;
}

uint32_t lii_faults_all(void)
{
    return faults_of_release(lii_slice(release_names[N_RELEASES - 1], LI_Z));
}

li_status lii_faults_of_names(const char *names, const char *option, int with_variants, uint32_t *faults, li_error *err)
{
    *faults = 0;
    for (names += strspn(names, ", "); *names; names += strspn(names, ", ")) {
        size_t len = strcspn(names, ", ");
        uint32_t named = lii_faults_of_name(lii_piece(names, len), with_variants);

        if (!named)
            named = faults_of_release(lii_piece(names, len));
        if (!named && names[0] >= '0' && names[0] <= '9')
            return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, option,
                             "%s has the unknown release \"%.*s\"; give one from %s to %s, without a third number",
                             option, (int)(len < 30 ? len : 30), names, release_names[0],
                             release_names[N_RELEASES - 1]);
        if (!named)
            return lii_error(
                err, LI_E_INVALID, LI_DETAIL_NONE, option,
                "%s has the unknown fault \"%.*s\"; the faults are duplicate, crash, resend, error, delay, "
                "cold_start, batching, stale_read, lost_response, http_crash, http_delay, http_error, "
                "late_duplicate, topic_duplicate and partial_failure",
                option, (int)(len < 30 ? len : 30), names);
        *faults |= named;
        names += len;
    }
    return LI_OK;
}

static size_t find_fault_row(uint32_t fault)
{
    size_t i = 0;

    while (i < N_FAULT_NAMES - 1 && fault_names[i].fault != fault)
        i++;
    return i;
}

const char *lii_fault_name(uint32_t fault)
{
    return fault_names[find_fault_row(fault)].name;
}

void lii_scenario_write(const li_explorer *x, const lii_scenario *scenario, char token[LII_SCENARIO_TOKEN_SIZE])
{
    uint32_t i;

    strcpy(token, x->is_random_real ? LII_TOKEN_REAL_RANDOM : "");
    if (x->is_warmed_up)
        strcat(token, LII_TOKEN_WARM_UP);
    for (i = 0; i < scenario->n; i++) {
        const lii_injection *c = &scenario->choices[i];
        size_t len;

        if (i > 0)
            strcat(token, ".");
        len = strlen(token);
        snprintf(token + len, LII_SCENARIO_TOKEN_SIZE - len, "%s%lu%c-%04x", c->is_extra ? "x" : "",
                 (unsigned long)c->point, fault_names[find_fault_row(c->fault)].letter, (unsigned)c->hash);
    }
    if (x->start_ms > 0)
        snprintf(token + strlen(token), LII_SCENARIO_TOKEN_SIZE - strlen(token), LII_TOKEN_START "%llu",
                 (unsigned long long)(x->start_ms / 1000));
}

static int skip_token_prefix(const char **text, const char *prefix)
{
    if (strncmp(*text, prefix, strlen(prefix)) != 0)
        return 0;
    *text += strlen(prefix);
    return 1;
}

/* Returns the text after the part, or NULL if the part is not valid. */
static const char *read_choice(const char *text, lii_injection *choice)
{
    size_t n_digits, i = 0;
    const char *rest;

    choice->is_extra = (uint16_t)skip_token_prefix(&text, "x");
    n_digits = strspn(text, "0123456789");
    rest = text + n_digits;
    if (n_digits == 0 || n_digits > 9)
        return NULL;
    while (i < N_FAULT_NAMES && fault_names[i].letter != rest[0])
        i++;
    if (i == N_FAULT_NAMES || rest[1] != '-' || strspn(rest + 2, "0123456789abcdef") != 4)
        return NULL;
    choice->point = (uint32_t)strtoul(text, NULL, 10);
    choice->fault = fault_names[i].fault;
    choice->hash = (uint16_t)strtoul(rest + 2, NULL, 16);
    return rest + 6;
}

static int is_before_its_predecessor(const lii_injection *choice)
{
    return choice->is_extra == choice[-1].is_extra && choice->point <= choice[-1].point;
}

/* Returns 0 if the text is not the end of a token. */
static int read_token_end(const char *text, uint64_t *start_ms)
{
    static const li_clock_virtual_options defaults = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    size_t n_digits;

    *start_ms = defaults.wall_ms;
    if (!skip_token_prefix(&text, LII_TOKEN_START))
        return *text == '\0';
    n_digits = strspn(text, "0123456789");
    *start_ms = strtoull(text, NULL, 10) * 1000;
    return n_digits <= 11 && text[n_digits] == '\0' && *start_ms > 0;
}

li_status lii_scenario_read(li_explorer *x, const char *token, li_error *err)
{
    lii_scenario *scenario = &x->failing.scenario;
    const char *rest = token;

    x->is_random_real = skip_token_prefix(&rest, LII_TOKEN_REAL_RANDOM);
    x->is_warmed_up = skip_token_prefix(&rest, LII_TOKEN_WARM_UP);
    for (scenario->n = 0; scenario->n < LII_SCENARIO_FAULTS_MAX; rest++) {
        lii_injection *choice = &scenario->choices[scenario->n++];

        rest = read_choice(rest, choice);
        if (!rest || (scenario->n > 1 && is_before_its_predecessor(choice)))
            break;
        if (read_token_end(rest, &x->token_start_ms))
            return LI_OK;
        if (*rest != '.')
            break;
    }
    return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "token",
                     "\"%.60s\" is not the token of a scenario, such as 12c-9f3a; copy it from the report of a failure",
                     token);
}
