/* contract.h - the state of a run, which all contract suites share. lambdainvoke/contract.h describes the suites, and
 * lists the names that are meant for users. */
#ifndef LAMBDAINVOKE_CONTRACT_CONTRACT_H
#define LAMBDAINVOKE_CONTRACT_CONTRACT_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/status.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { LI_CONTRACT_PASSED = 1, LI_CONTRACT_FAILED = 2, LI_CONTRACT_NOT_CLAIMED = 3 };

/* Receives one verdict. why is "" unless the rule failed. It is then the condition that did not hold, with its file and line. For the rule
 * "model", it has several lines: the problem, the steps that lead to it, and the seed. It is valid only during the call. */
typedef void (*li_contract_report)(void *user, const char *suite, const char *rule, int32_t verdict, const char *why);

struct li_queue;
struct li_store;

typedef struct li_contract {
    li_contract_report report; /* may be NULL */
    void *user;
    const char *only;          /* the one rule to run; NULL: all of them */
    const char *suite;
    const char *rule;
    uint32_t n_passed;
    uint32_t n_failed;
    uint32_t n_not_claimed;
    int32_t has_failed;        /* the rule that runs */
    /* The rule "model" runs several random sequences for each of n_seeds consecutive seeds. Set these after li_contract_init. */
    uint32_t seed;             /* the first seed; 0: 1 */
    uint32_t n_seeds;          /* 0: one if seed is set, and otherwise the suite's default */
    uint32_t n_replays;        /* the most sequences that are tried to shorten a failure; 0: the suite's default */
    /* The number of calls in the rule "model" that a backend has refused because of its limits. If it is not 0, a part of the rule has
     * not run. Raise the limits in your environment to run all of it. */
    uint32_t n_refused;
    /* These functions get the user of the suite's environment. Set them after li_contract_init. They are not members of the environments,
     * because a program may fill those in without clearing them.
     * The first two create a second backend on the storage of the open one, or return LI_E_BUSY. The suite calls its open and its free.
     * NULL: the rule "one-owner" does not run. */
    li_status (*open_second_queue)(void *user, struct li_queue *queue);
    li_status (*open_second_store)(void *user, struct li_store *store);
    /* These make the nth write or read of the storage from now on fail; later ones may fail too. With n = 0, all work again. A function that
     * cannot count makes all fail. NULL: the rule "model" has no such outages. */
    li_status (*fail_writes)(void *user, int32_t n);
    li_status (*fail_reads)(void *user, int32_t n);
    /* The rules that the run has left out, wholly or in part, because one of your functions is NULL. Each such rule and function
     * counts, and has a line in the text if it fits. Rules that do not apply to the backend are not among them. */
    uint32_t n_left_out;
    char left_out[2044];
} li_contract;

static inline void li_contract_init(li_contract *c, const char *only, li_contract_report report, void *user)
{
    memset(c, 0, sizeof *c);
    c->only = only;
    c->report = report;
    c->user = user;
}

/* ---- The rest is internal. */

/* Notes that a rule of the running suite cannot run, or not all of it, without the named function. */
static inline void li_contract_leave_out(li_contract *c, const char *rule, const char *function)
{
    size_t len = strlen(c->left_out);
    size_t space = sizeof c->left_out - len;
    int n;

    if (c->only && strcmp(c->only, rule) != 0)
        return;
    c->n_left_out++;
    n = snprintf(c->left_out + len, space, "%s, rule %s: needs %s\n", c->suite, rule, function);
    if (n < 0 || (size_t)n >= space)
        c->left_out[len] = '\0';
}

/* The same for a rule that has crashes and outages. */
static inline void li_contract_leave_out_faults(li_contract *c, const char *rule, int can_crash)
{
    if (!can_crash)
        li_contract_leave_out(c, rule, "reopen_after_crash");
    if (!c->fail_writes)
        li_contract_leave_out(c, rule, "fail_writes");
    if (!c->fail_reads)
        li_contract_leave_out(c, rule, "fail_reads");
}

static inline int li_contract_has_selected(const li_contract *c, const char *rule)
{
    return c->only && strcmp(c->only, rule) == 0;
}

static inline int li_contract_begin(li_contract *c, const char *suite, const char *rule)
{
    if (c->only && strcmp(c->only, rule) != 0)
        return 0;
    c->suite = suite;
    c->rule = rule;
    c->has_failed = 0;
    return 1;
}

/* Fails the running rule. Only its first failure is reported. */
static inline void li_contract_fail_with(li_contract *c, const char *why)
{
    if (c->has_failed)
        return;
    c->has_failed = 1;
    c->n_failed++;
    if (c->report)
        c->report(c->user, c->suite, c->rule, LI_CONTRACT_FAILED, why);
}

/* Fails the running rule because a condition in a header of the suite does not hold. */
static inline void li_contract_fail(li_contract *c, const char *claim, int line)
{
    char why[300];

    snprintf(why, sizeof why, "%s (line %d)", claim, line);
    li_contract_fail_with(c, why);
}

/* Like li_contract_fail, and names the file too, because a suite has many. */
static inline void li_contract_fail_in(li_contract *c, const char *claim, const char *path, int line)
{
    const char *slash = strrchr(path, '/');
    char why[400];

    snprintf(why, sizeof why, "%s (%s:%d)", claim, slash ? slash + 1 : path, line);
    li_contract_fail_with(c, why);
}

static inline void li_contract_end(li_contract *c)
{
    if (c->has_failed)
        return;
    c->n_passed++;
    if (c->report)
        c->report(c->user, c->suite, c->rule, LI_CONTRACT_PASSED, "");
}

static inline void li_contract_not_claimed(li_contract *c)
{
    c->n_not_claimed++;
    if (c->report)
        c->report(c->user, c->suite, c->rule, LI_CONTRACT_NOT_CLAIMED, "");
}

/* Like li_contract_begin, for a rule that needs optional functions of the environment. Without them it is not claimed. */
static inline int li_contract_begin_if(li_contract *c, const char *suite, const char *rule, int has_functions)
{
    if (!li_contract_begin(c, suite, rule))
        return 0;
    if (!has_functions)
        li_contract_not_claimed(c);
    return has_functions;
}

/* The same for a rule that has begun, and needs optional methods or capabilities of the backend. */
static inline int li_contract_needs(li_contract *c, int has_methods)
{
    if (has_methods)
        return 1;
    li_contract_not_claimed(c);
    c->has_failed = 1; /* so that it gets no other verdict */
    return 0;
}

/* After an outage of its storage, a backend may fail this many calls, for example to reconnect. */
enum { LI_CONTRACT_RECOVERY_CALLS = 10 };

#define LI_CONTRACT_CHECK(c, claim)                               \
    do {                                                          \
        if (!(claim))                                             \
            li_contract_fail_in((c), #claim, __FILE__, __LINE__); \
    } while (0)

#ifdef __cplusplus
}
#endif
#endif
