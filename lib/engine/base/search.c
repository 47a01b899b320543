/* search.c - the explorer's search (lambdainvoke/explore.h): which scenario runs next, and what its result means.
 *
 * The search is breadth first. While a scenario runs, each point after its last fault adds scenarios with one more
 * fault. A failure is a bug only if the test then passes again without faults, and meets the same points as at first. */
#include "engine/base/search.h"

#include "base/error.h"
#include "base/hash.h"
#include "base/private.h"
#include "base/options.h"

enum {
    SCENARIOS_MAX = 1000000,
    FIRST_POINTS_BYTES_MAX = 1 << 20,
    EXPLORE_FLAGS = LI_EXPLORE_SYNCHRONOUS | LI_EXPLORE_ALL_FINDINGS | LI_EXPLORE_STALE_ANSWERS
};

static const li_explore_options default_options = LI_EXPLORE_OPTIONS_INIT;

/* ---- an explorer's life */

li_status li_explore_options_init(li_explore_options *options, size_t size)
{
    return lii_options_init(options, size, &default_options, sizeof default_options);
}

static void begin_replay(li_explorer *x)
{
    x->phase = x->is_warmed_up ? LII_SEARCH_CONTROL : LII_SEARCH_SHOWING;
}

static li_status read_options(li_explorer *x, const li_explore_options *o, li_error *err)
{
    li_status status = LI_OK;
    uint32_t skipped = 0;

    if (o->max_faults < 1 || o->max_faults > LII_SCENARIO_FAULTS_MAX)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "max_faults",
                         "the number of faults in a scenario must be between 1 and %d, but is %lu",
                         LII_SCENARIO_FAULTS_MAX, (unsigned long)o->max_faults);
    if (o->max_scenarios < 1 || o->max_scenarios > SCENARIOS_MAX)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "max_scenarios",
                         "the number of scenarios must be between 1 and %d, but is %lu", SCENARIOS_MAX,
                         (unsigned long)o->max_scenarios);
    if ((o->flags & ~(uint32_t)EXPLORE_FLAGS) || o->reserved)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "flags",
                         "flags may have LI_EXPLORE_SYNCHRONOUS, LI_EXPLORE_ALL_FINDINGS and LI_EXPLORE_STALE_ANSWERS, "
                         "and reserved must be 0");
    x->max_faults = o->max_faults;
    x->max_scenarios = o->max_scenarios;
    x->flags = o->flags;
    x->faults = lii_faults_all();
    status = o->only ? lii_faults_of_names(o->only, "only", 0, &x->faults, err) : LI_OK;
    if (status == LI_OK && o->skip)
        status = lii_faults_of_names(o->skip, "skip", 1, &skipped, err);
    if (status == LI_OK && o->accept)
        status = lii_findings_accept(x, o->accept, err);
    x->faults &= ~skipped;
    if (status != LI_OK || !o->token)
        return status;
    x->has_token = 1;
    x->verdict = LI_EXPLORE_BUG;
    status = lii_scenario_read(x, o->token, err);
    begin_replay(x);
    return status;
}

static void for_each_search_buffer(li_explorer *x, void (*each)(lii_buf *buffer))
{
    lii_buf *buffers[] = { &x->scenarios, &x->later, &x->first_points, &x->findings,
                           &x->accepted,  &x->text,  &x->finding_texts };
    size_t i;

    for (i = 0; i < sizeof buffers / sizeof buffers[0]; i++)
        each(buffers[i]);
}

static void init_search_buffer(lii_buf *buffer)
{
    lii_buf_init(buffer, &lii_malloc_allocator);
}

li_status li_explorer_new(const li_explore_options *options, li_explorer **explorer, li_error *err)
{
    static const lii_scenario without_faults;
    li_explore_options o = default_options;
    li_status status = lii_options_read(&o, sizeof o, options, "li_explore_options", err);
    li_explorer *x;

    if (!explorer)
        return lii_is_null(err, "explorer");
    *explorer = NULL;
    if (status != LI_OK)
        return status;
    x = lii_zalloc(&lii_malloc_allocator, sizeof *x);
    if (!x || pthread_mutex_init(&x->lock, NULL) != 0) {
        lii_free(&lii_malloc_allocator, x);
        return LI_E_NOMEM;
    }
    x->refs = 1;
    for_each_search_buffer(x, init_search_buffer);
    x->first_points.limit = FIRST_POINTS_BYTES_MAX;
    x->n_kept = 1;
    status = read_options(x, &o, err);
    if (status == LI_OK)
        status = lii_buf_add(&x->scenarios, &without_faults, sizeof without_faults);
    if (status != LI_OK) {
        li_explorer_free(x);
        return status;
    }
    *explorer = x;
    return LI_OK;
}

void li_explorer_free(li_explorer *x)
{
    uint32_t refs;

    if (!x)
        return;
    pthread_mutex_lock(&x->lock);
    refs = --x->refs;
    pthread_mutex_unlock(&x->lock);
    if (refs > 0)
        return;
    for_each_search_buffer(x, lii_buf_fini);
    pthread_mutex_destroy(&x->lock);
    lii_free(&lii_malloc_allocator, x);
}

/* ---- beginning and ending a scenario */

static size_t count_scenarios(const li_explorer *x)
{
    return x->scenarios.len / sizeof(lii_scenario);
}

static void conclude_search(li_explorer *x, int32_t verdict)
{
    x->verdict = verdict;
    x->phase = LII_SEARCH_OVER;
}

/* No more scenarios are tried. If there is a finding, the first one is shown. Otherwise, the verdict holds. */
static void stop_trying(li_explorer *x, int32_t verdict)
{
    if (lii_findings_count(&x->findings) == 0) {
        conclude_search(x, verdict);
        return;
    }
    x->failing = *lii_findings_at(&x->findings, 0);
    x->verdict = LI_EXPLORE_BUG;
    x->phase = LII_SEARCH_SHOWING;
}

static int32_t next_locked(li_explorer *x)
{
    if (x->phase == LII_SEARCH_TRYING && x->n_tried == x->n_kept)
        stop_trying(x, LI_EXPLORE_PASSES);
    x->is_running = x->phase != LII_SEARCH_OVER;
    if (!x->is_running)
        return LI_EXPLORE_OVER;
    x->serial++;
    x->n_noted = 0;
    x->scenarios.len = x->n_kept * sizeof(lii_scenario);
    memset(&x->trial, 0, sizeof x->trial);
    x->later.len = 0;
    x->trial.hash = LII_FNV_START;
    x->trial.extra_hash = LII_FNV_START;
    lii_random_seed(&x->trial.random, 0);
    if (x->phase == LII_SEARCH_TRYING)
        memcpy(&x->trial.scenario, x->scenarios.data + x->n_tried * sizeof(lii_scenario), sizeof(lii_scenario));
    if (x->phase != LII_SEARCH_SHOWING)
        return LI_EXPLORE_TRY;
    x->trial.scenario = x->failing.scenario;
    return LI_EXPLORE_SHOW;
}

int32_t li_explorer_next(li_explorer *x)
{
    int32_t what;

    if (!x)
        return LI_EXPLORE_OVER;
    pthread_mutex_lock(&x->lock);
    what = next_locked(x);
    pthread_mutex_unlock(&x->lock);
    return what;
}

static void begin_search_again(li_explorer *x)
{
    x->phase = LII_SEARCH_TRYING;
    x->n_kept = 1;
    x->n_tried = 0;
    x->n_left_out = 0;
    x->n_excused = 0;
    x->n_accepted = 0;
    x->findings.len = 0;
    lii_buf_clear(&x->first_points);
}

uint64_t li_private_explorer_start_ms(li_explorer *x, uint64_t wanted_ms)
{
    uint64_t start_ms;

    pthread_mutex_lock(&x->lock);
    if (x->start_ms == 0)
        x->start_ms = wanted_ms;
    start_ms = x->start_ms;
    pthread_mutex_unlock(&x->lock);
    return start_ms;
}

/* A run has met other points than the first, or than its token has. A search begins again once, because only the first
 * run may fill caches. So does a replay at the present, because schedules may fire at other points on its token's date. */
static void end_strayed(li_explorer *x)
{
    if (x->has_token && x->start_ms > 0 && x->start_ms != x->token_start_ms) {
        x->start_ms = x->token_start_ms;
        begin_replay(x);
    } else if (x->has_token || x->phase == LII_SEARCH_SHOWING) {
        conclude_search(x, LI_EXPLORE_UNSTABLE);
    } else if (x->is_warmed_up) {
        stop_trying(x, LI_EXPLORE_UNSTABLE);
    } else {
        x->is_warmed_up = 1;
        begin_search_again(x);
    }
}

/* A dead letter is by design only if a fault was in each attempt. One that also fails on its own would fail for ever. */
static int is_dead_by_design(const li_explorer *x)
{
    const lii_run_counts *now = &x->trial.counts;

    return now->n_dead_letters > x->first_counts.n_dead_letters &&
           now->n_own_failures <= x->first_counts.n_own_failures;
}

/* The test has failed in a scenario with faults. */
static void end_failed(li_explorer *x)
{
    const lii_trial *t = &x->trial;
    lii_search_finding *accepted = lii_findings_match(&x->accepted, t);

    if (t->has_told_caller)
        return;
    if (t->counts.n_expiries > x->first_counts.n_expiries) {
        x->has_left_out = 1;
    } else if (is_dead_by_design(x)) {
        x->n_excused++;
    } else if (accepted) {
        lii_finding_note_occurrence(accepted, t);
        x->n_accepted++;
    } else if (!lii_findings_match(&x->findings, t)) {
        lii_finding_of_trial(x, &x->failing);
        x->failing.number = x->n_tried;
        x->phase = LII_SEARCH_CONTROL;
    }
}

static void end_trying(li_explorer *x, int has_passed)
{
    int is_first = x->n_tried++ == 0;

    if (is_first) {
        x->first_hash = x->trial.hash;
        x->first_counts = x->trial.counts;
    }
    if (has_passed) {
        x->n_kept = count_scenarios(x);
        x->n_left_out += x->n_noted;
    } else if (is_first && x->is_warmed_up) {
        conclude_search(x, LI_EXPLORE_UNSTABLE);
    } else if (is_first) {
        x->verdict = LI_EXPLORE_FAILS;
        x->failing.scenario.n = 0;
        x->phase = LII_SEARCH_SHOWING;
    } else {
        end_failed(x);
    }
}

/* The test has passed without faults again, so the suspect is a finding. */
static void confirm_finding(li_explorer *x)
{
    lii_buf_add(&x->findings, &x->failing, sizeof x->failing);
    if ((x->flags & LI_EXPLORE_ALL_FINDINGS) && lii_findings_count(&x->findings) < LII_FINDINGS_MAX)
        x->phase = LII_SEARCH_TRYING;
    else
        stop_trying(x, LI_EXPLORE_BUG);
}

static void end_control(li_explorer *x, int has_passed)
{
    if (x->has_token)
        x->phase = LII_SEARCH_SHOWING;
    else if (!has_passed)
        stop_trying(x, LI_EXPLORE_UNSTABLE);
    else if (x->trial.hash != x->first_hash)
        end_strayed(x);
    else
        confirm_finding(x);
}

static void end_showing(li_explorer *x, int has_passed)
{
    if (!has_passed)
        conclude_search(x, x->verdict);
    else
        conclude_search(x, x->has_token ? LI_EXPLORE_PASSES : LI_EXPLORE_UNSTABLE);
}

/* Repeated random values may collide with those of an earlier run, in a database that the test does not empty. */
static int may_need_real_random(const li_explorer *x, int has_passed)
{
    int is_without_faults = x->trial.scenario.n == 0 && x->phase != LII_SEARCH_SHOWING;

    return !has_passed && is_without_faults && x->trial.has_drawn && !x->has_token;
}

static li_status end_locked(li_explorer *x, int has_passed)
{
    const lii_trial *t = &x->trial;

    if (!x->is_running)
        return LI_E_STATE;
    x->is_running = 0;
    lii_trial_end_locked(x);
    if (may_need_real_random(x, has_passed)) {
        x->is_random_real = 1;
        x->is_warmed_up = 0;
        begin_search_again(x);
    } else if (t->has_strayed || t->n_injected < t->scenario.n) {
        end_strayed(x);
    } else if (x->phase == LII_SEARCH_TRYING) {
        end_trying(x, has_passed);
    } else if (x->phase == LII_SEARCH_CONTROL) {
        end_control(x, has_passed);
    } else {
        end_showing(x, has_passed);
    }
    if (x->scenarios.status == LI_OK && x->later.status == LI_OK && x->findings.status == LI_OK)
        return LI_OK;
    x->n_left_out++;
    x->phase = LII_SEARCH_OVER;
    return LI_E_NOMEM;
}

li_status li_explorer_end(li_explorer *x, int32_t has_passed)
{
    li_status status;

    if (!x)
        return LI_E_INVALID;
    pthread_mutex_lock(&x->lock);
    status = end_locked(x, has_passed != 0);
    pthread_mutex_unlock(&x->lock);
    return status;
}
