/* search_report.c - writes the report of an explorer's search (lambdainvoke/explore.h), for the test's author. */
#include <string.h>

#include "base/options.h"
#include "engine/base/search.h"

#include "base/time.h"

static const char *count_faults_in_words(uint32_t n)
{
    static const char *const amounts[LII_SCENARIO_FAULTS_MAX + 1] = { "no fault", "one fault", "two faults",
                                                                      "three faults" };

    return amounts[n];
}

static void write_sentences(li_explorer *x, const lii_fault_texts *texts, uint32_t n)
{
    uint32_t i;

    for (i = 0; i < n; i++)
        lii_buf_addf(&x->text, "\n    %s", texts->sentences[i]);
}

/* Those of the run that is shown, because only that run has the lines of its calls. */
static void write_faults(li_explorer *x)
{
    lii_buf_addf(&x->text, "with %s that can happen on AWS:", count_faults_in_words(x->trial.n_injected));
    write_sentences(x, &x->trial.texts, x->trial.n_injected);
}

static void write_other_findings(li_explorer *x)
{
    char token[LII_SCENARIO_TOKEN_SIZE];
    size_t i;

    for (i = 1; i < lii_findings_count(&x->findings); i++) {
        const lii_search_finding *f = lii_findings_at(&x->findings, i);

        lii_scenario_write(x, &f->scenario, token);
        lii_buf_addf(&x->text, "\nIt also fails in scenario %lu, whose token is %s, with %s:", (unsigned long)f->number,
                     token, count_faults_in_words(f->scenario.n));
        write_sentences(x, &f->texts, f->scenario.n);
    }
}

static uint64_t count_not_run(const li_explorer *x)
{
    return x->n_left_out + x->n_kept - x->n_tried;
}

static void write_accepted(li_explorer *x)
{
    size_t i;

    if (x->n_accepted > 0)
        lii_buf_addf(&x->text, " In %lu of them, the test failed with an accepted finding.",
                     (unsigned long)x->n_accepted);
    for (i = 0; i < lii_findings_count(&x->accepted); i++) {
        const lii_search_finding *f = lii_findings_at(&x->accepted, i);

        if (!f->has_occurred)
            lii_buf_addf(&x->text, " The accepted finding \"%s\" %s.", f->text,
                         count_not_run(x) == 0 ? "no longer occurs" : "did not occur in those that ran");
        if (f->lines[1][0])
            lii_buf_addf(&x->text,
                         " One accepted finding covers the calls at %s and %s. To narrow it, accept \"%s (%s)\".",
                         f->lines[0], f->lines[1], f->text, f->lines[0]);
    }
}

/* What the scenarios that ran do not show. */
static void write_reservations(li_explorer *x)
{
    if (x->has_left_out)
        lii_buf_add_z(&x->text, " Some faults were left out, because a queue's visibility timeout could have expired.");
    if (x->has_spared_answer)
        lii_buf_add_z(&x->text,
                      " Stale answers of invocations that change nothing did not count; an option asks for them.");
    if (x->n_excused > 0)
        lii_buf_addf(
            &x->text,
            " In %lu of them, the test failed after a fault sent an event to a dead-letter queue or failure destination.",
            (unsigned long)x->n_excused);
    write_accepted(x);
    if (x->n_tried < x->n_kept)
        lii_buf_addf(&x->text, " The search ended before %llu or more others.", (unsigned long long)count_not_run(x));
    else if (x->n_left_out > 0)
        lii_buf_addf(&x->text, " The budget did not cover %llu or more others.", (unsigned long long)x->n_left_out);
}

static void write_bug(li_explorer *x)
{
    if (x->has_token)
        lii_buf_add_z(&x->text, "The test fails in the replayed scenario, ");
    else
        lii_buf_addf(&x->text, "The test passes when nothing goes wrong. It fails in scenario %lu of %llu, ",
                     (unsigned long)x->failing.number, (unsigned long long)x->n_left_out + x->n_kept);
    write_faults(x);
    if (x->has_token || !(x->flags & LI_EXPLORE_ALL_FINDINGS))
        return;
    write_other_findings(x);
    lii_buf_addf(&x->text, "\n%lu scenarios ran.", (unsigned long)x->n_tried);
    write_reservations(x);
}

/* A bug that depends on the calendar would otherwise look fixed. */
static void write_token_date(li_explorer *x)
{
    char date[LII_TIME_SIZE];

    if (x->start_ms == 0 || x->start_ms == x->token_start_ms)
        return;
    lii_time_s(x->token_start_ms, date);
    lii_buf_addf(&x->text, "\nThe token is of another date. If the bug depends on that, set LAMBDAINVOKE_START=%s.",
                 date);
}

static void write_pass(li_explorer *x)
{
    if (x->has_token) {
        lii_buf_add_z(&x->text, "The test passes in the replayed scenario, ");
        write_faults(x);
        write_token_date(x);
        return;
    }
    if (!x->has_engine)
        lii_buf_add_z(&x->text,
                      "There was nothing to explore, because the test has no engine of its own. Each scenario "
                      "must create one.");
    else if (x->n_tried > 1)
        lii_buf_addf(&x->text, "%lu scenarios ran, and none showed a bug.", (unsigned long)x->n_tried);
    else if (x->n_left_out > 0)
        lii_buf_add_z(&x->text, "Only the scenario without faults ran.");
    else
        lii_buf_add_z(&x->text,
                      "There was nothing to explore, because no delivery or call allows one of the chosen faults.");
    write_reservations(x);
}

static void write_unstable(li_explorer *x)
{
    const char *difference = x->trial.difference;

    if (!difference[0] && x->trial.n_injected < x->trial.scenario.n)
        difference = "A call that allowed a fault in one run is missing or different in another.";
    else if (!difference[0])
        difference = "It passed in one run and failed in another, with the same faults.";
    lii_buf_addf(&x->text,
                 "The test does something different when it runs again, so it cannot be explored. %s "
                 "Look for state that outlives a run, and for randomness that changes the calls.",
                 difference);
}

static void write_finding_texts(li_explorer *x)
{
    size_t i;

    lii_buf_clear(&x->finding_texts);
    for (i = 0; x->verdict == LI_EXPLORE_BUG && i < lii_findings_count(&x->findings); i++)
        lii_buf_addf(&x->finding_texts, "%s\n", lii_findings_at(&x->findings, i)->text);
    lii_buf_add_byte(&x->finding_texts, '\0');
}

static void write_text(li_explorer *x)
{
    lii_buf_clear(&x->text);
    if (x->verdict == LI_EXPLORE_BUG)
        write_bug(x);
    else if (x->verdict == LI_EXPLORE_PASSES)
        write_pass(x);
    else if (x->verdict == LI_EXPLORE_FAILS)
        lii_buf_add_z(&x->text, "The test fails although nothing goes wrong, so no faults were tried.");
    else if (x->has_token)
        lii_buf_add_z(
            &x->text,
            "The token does not fit: the test or its handlers have changed since it was made. Search again without it.");
    else
        write_unstable(x);
    lii_buf_add_byte(&x->text, '\0');
}

li_status li_explore_report_init(li_explore_report *report, size_t size)
{
    static const li_explore_report empty = LI_EXPLORE_REPORT_INIT;

    return lii_options_init(report, size, &empty, sizeof empty);
}

li_status li_explorer_report(li_explorer *x, li_explore_report *report)
{
    li_explore_report ours = LI_EXPLORE_REPORT_INIT;
    li_status status;

    if (!x || !report)
        return LI_E_INVALID;
    pthread_mutex_lock(&x->lock);
    write_text(x);
    x->token[0] = '\0';
    if (x->verdict == LI_EXPLORE_BUG)
        lii_scenario_write(x, &x->failing.scenario, x->token);
    write_finding_texts(x);
    ours.findings = x->finding_texts.data;
    ours.text = x->text.data;
    ours.token = x->token;
    ours.n_scenarios = x->has_token ? 1 : x->n_tried;
    ours.n_dead_letters = x->n_excused;
    ours.verdict = x->verdict;
    ours.is_complete = x->n_left_out == 0 && x->n_tried == x->n_kept && x->verdict == LI_EXPLORE_PASSES;
    status = x->text.status == LI_OK ? x->finding_texts.status : x->text.status;
    pthread_mutex_unlock(&x->lock);
    return status == LI_OK ? lii_options_write(report, &ours, sizeof ours) : status;
}
