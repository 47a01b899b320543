/* search.h - the state of an explorer (lambdainvoke/explore.h). search.c decides which scenario runs, and trial.c follows
 * the one that runs. scenario.c has the names of faults and the tokens, search_findings.c the failing and the accepted
 * scenarios, and search_report.c writes the report. environment/explore.c asks for faults. */
#ifndef LII_ENGINE_BASE_SEARCH_H
#define LII_ENGINE_BASE_SEARCH_H

#include <pthread.h>

#include <lambdainvoke/explore.h>

#include "base/buf.h"
#include "base/random.h"
#include "engine/extend.h"

enum {
    LII_SCENARIO_FAULTS_MAX = 3,
    LII_SENTENCE_SIZE = 512,
    LII_WRITERS_MAX = 256,
    LII_SCENARIO_TOKEN_SIZE = 80,
    LII_FINDING_PART_SIZE = 232,
    LII_CALL_LINE_SIZE = 201,
    LII_TEST_MESSAGE_SIZE = 512,
    LII_FINDING_SIZE = LII_SCENARIO_FAULTS_MAX * (LII_FINDING_PART_SIZE + LII_CALL_LINE_SIZE + 6) +
        LII_TEST_MESSAGE_SIZE,
    LII_FINDINGS_MAX = 100 /* of a search, and again that are accepted */
};

/* At the start of a token, in this order. */
#define LII_TOKEN_REAL_RANDOM "r." /* the handlers get real random values */
#define LII_TOKEN_WARM_UP     "w." /* a run without faults comes first */

/* At its end, before the Unix seconds at which the clock started. Without it, that was the default date of a virtual clock. */
#define LII_TOKEN_START "@"

/* A place at which a fault is possible. */
typedef struct lii_point {
    const char *function;
    const char *what;  /* a call, or "its event" and the like */
    const char *where; /* of a call */
    const li_id *id;   /* of the invocation; NULL before it begins */
    int is_call;
    int has_caller;      /* the invocation is synchronous, so a fault may fail its caller */
    int may_only_answer; /* a stale read is tried here only if the invocation goes on to change something */
} lii_point;

/* A scenario counts its points from 0. It counts the extra ones (LII_EXPLORE_EXTRA) apart from the others. */
typedef struct lii_injection {
    uint32_t point;
    uint32_t fault; /* LI_EXPLORE_* or LII_EXPLORE_* */
    uint16_t hash;  /* of the points up to this one, to notice a test that meets other points */
    uint16_t is_extra;
} lii_injection;

typedef struct lii_scenario {
    uint32_t n;
    lii_injection choices[LII_SCENARIO_FAULTS_MAX]; /* in the order of their points */
} lii_scenario;

/* A scenario with an extra point or a variant of a fault. It runs after the others, so that those keep their share of the budget. */
typedef struct lii_later_scenario {
    lii_scenario scenario;
    li_id reader;
    uint64_t function; /* the hash of its name */
    int needs_write;   /* it runs as it is only if the invocation with that ID changes something */
} lii_later_scenario;

typedef enum lii_search_phase {
    LII_SEARCH_TRYING,
    LII_SEARCH_CONTROL, /* a scenario has failed, so the one without faults must pass once more; or a replay warms up */
    LII_SEARCH_SHOWING,
    LII_SEARCH_OVER
} lii_search_phase;

/* The faults that a scenario has injected, in words. */
typedef struct lii_fault_texts {
    char sentences[LII_SCENARIO_FAULTS_MAX][LII_SENTENCE_SIZE];
    char parts[LII_SCENARIO_FAULTS_MAX][LII_FINDING_PART_SIZE]; /* of a finding: "crash: Notify: ses SendEmail" */
    char lines[LII_SCENARIO_FAULTS_MAX][LII_CALL_LINE_SIZE];    /* of their calls: "app.py:12", or "" */
} lii_fault_texts;

/* What has happened in a run. A scenario's counts are compared with those of the run without faults. */
typedef struct lii_run_counts {
    size_t n_dead_letters;
    size_t n_own_failures; /* attempts of events and batches that failed without a fault */
    size_t n_expiries;     /* batches that succeeded after their visibility timeout */
} lii_run_counts;

/* The progress of the current scenario. */
typedef struct lii_trial {
    lii_scenario scenario;
    uint64_t hash;       /* of all points but the extra ones */
    uint64_t extra_hash; /* of all points */
    uint32_t n_points;   /* without the extra ones */
    uint32_t n_extra_points;
    uint32_t n_injected;
    lii_run_counts counts;
    uint64_t victims[LII_SCENARIO_FAULTS_MAX];  /* by choice: the hash of the function; 0 once an attempt has failed */
    int has_strayed;                            /* the point of a fault is not the one that was noted */
    int has_told_caller;                        /* a synchronous invocation has passed its fault on to its caller */
    li_id overlapping[LII_SCENARIO_FAULTS_MAX]; /* by choice: the invocation that runs twice at once */
    uint64_t writers[LII_WRITERS_MAX];          /* the hashes of the first functions that have changed something */
    uint32_t n_writers;
    lii_fault_texts texts;
    lii_random random;
    int has_drawn;                       /* from random */
    size_t compared;                     /* bytes of first_points */
    char difference[LII_SENTENCE_SIZE];  /* the first one from the first run; "": none */
    char message[LII_TEST_MESSAGE_SIZE]; /* the start of the test's failure, if a package has passed it */
} lii_trial;

typedef struct lii_search_finding {
    char text[LII_FINDING_SIZE];       /* its parts, with " + " between them */
    int has_occurred;                  /* of an accepted one */
    char lines[2][LII_CALL_LINE_SIZE]; /* the first two at which an accepted one has occurred */
    uint32_t number;                   /* of its scenario, from 1 */
    lii_scenario scenario;
    lii_fault_texts texts;
} lii_search_finding;

struct li_explorer {
    pthread_mutex_t lock; /* a leaf, for all members */
    uint32_t refs;        /* its owner, and each attached engine */
    uint32_t faults;      /* those that may be injected */
    uint32_t max_faults;
    uint32_t max_scenarios;
    uint32_t flags;
    int has_token;
    uint64_t token_start_ms;
    uint64_t start_ms;     /* 0: the caller chooses the date */
    int is_warmed_up;      /* the first run was different, perhaps because it filled a cache, and does not count */
    int is_random_real;    /* the test has failed without faults when random values were repeated */
    int has_engine;        /* one has been attached */
    int has_left_out;      /* a fault, for a visibility timeout */
    int has_spared_answer; /* a stale read was left out, because its invocation only answered its caller */

    lii_search_phase phase;
    uint32_t serial; /* of the current run, from 1; engines of earlier runs are ignored */
    int is_running;
    lii_trial trial;

    lii_buf scenarios;   /* of lii_scenario, in the order in which they run; at most max_scenarios */
    lii_buf later;       /* of lii_later_scenario, that follow from the current run; at most twice that */
    size_t n_kept;       /* scenarios; the rest follow from the current run, and stay only if it passes */
    uint32_t n_tried;    /* scenarios */
    uint64_t n_left_out; /* for the budget */
    uint64_t n_noted;    /* that the current run would add beyond the budget */
    uint32_t n_excused;  /* see li_explore_report.n_dead_letters */
    uint32_t n_accepted; /* scenarios that failed with an accepted finding */
    uint64_t first_hash; /* of the scenario without faults */
    lii_run_counts first_counts;
    lii_buf first_points; /* their descriptions, each with a NUL; only those that fit its limit */
    int32_t verdict;
    lii_search_finding failing; /* in a control run, the suspect; then the scenario to show */
    lii_buf findings;           /* of lii_search_finding */
    lii_buf accepted;           /* the same */

    lii_buf text;
    lii_buf finding_texts;
    char token[LII_SCENARIO_TOKEN_SIZE];
};

/* ---- trial.c. serial is that of the run to which the engine was attached. */

/* One point. Returns the fault to inject, or 0. *choice is then its index in the scenario. */
uint32_t lii_search_ask(li_explorer *x, uint32_t serial, const lii_point *p, uint32_t possible, uint32_t *choice);
void lii_search_describe(li_explorer *x, uint32_t choice, const lii_point *p, const char *sentence);
/* Whether an invocation takes turns with others at its calls. After a scattered batch, all do. */
int lii_search_overlaps(li_explorer *x, uint32_t serial, const li_id *id);
int lii_search_awaits(li_explorer *x, uint32_t serial, uint32_t faults);
int lii_search_has_injected(li_explorer *x, uint32_t serial);
void lii_search_note_left_out(li_explorer *x);
void lii_search_note_dead_letters(li_explorer *x, uint32_t serial, size_t n);
void lii_search_note_failure(li_explorer *x, uint32_t serial, const char *function);
void lii_search_note_expiry(li_explorer *x, uint32_t serial);
void lii_search_note_told(li_explorer *x, uint32_t serial);
/* The first call of an invocation that changes something. */
void lii_search_note_write(li_explorer *x, uint32_t serial, const char *function, const li_id *id);
void lii_trial_end_locked(li_explorer *x); /* compares the end of the run, and adds its later scenarios */

/* ---- search_findings.c */

li_status lii_findings_accept(li_explorer *x, const char *lines, li_error *err);
/* The first finding of a list whose faults are all among those of the trial, or NULL. */
lii_search_finding *lii_findings_match(const lii_buf *list, const lii_trial *t);
void lii_finding_of_trial(const li_explorer *x, lii_search_finding *finding);
void lii_finding_note_occurrence(lii_search_finding *accepted, const lii_trial *t);

static inline size_t lii_findings_count(const lii_buf *list)
{
    return list->len / sizeof(lii_search_finding);
}

static inline lii_search_finding *lii_findings_at(const lii_buf *list, size_t i)
{
    return (lii_search_finding *)(void *)list->data + i;
}

/* ---- scenario.c */

/* Read a list of names. option is the name of that list, for the error. With variants, a name also stands for the newer
 * faults that are like it. */
li_status lii_faults_of_names(const char *names, const char *option, int with_variants, uint32_t *faults,
                              li_error *err);
uint32_t lii_faults_all(void);
uint32_t lii_faults_of_name(li_slice name, int with_variants); /* 0: there is no such name */
const char *lii_fault_name(uint32_t fault);
void lii_scenario_write(const li_explorer *x, const lii_scenario *scenario, char token[LII_SCENARIO_TOKEN_SIZE]);
li_status lii_scenario_read(li_explorer *x, const char *token, li_error *err); /* into failing, and the flags */

#endif
