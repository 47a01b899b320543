/* explore.c - the faults of a test: a plan whose names are checked, or a new test for each scenario of an explorer. */
#include <lambdainvoke/testing.h>

#include "kit/kit.h"

typedef struct plan_check {
    li_engine *test;
    li_status status;
    li_error *err;
} plan_check;

static void check_fault(void *user, const li_fault_report *fault)
{
    int names_target = strncmp(fault->what, "destination_", strlen("destination_")) == 0;
    li_resource function = LI_RESOURCE_INIT;
    plan_check *c = user;

    if (c->status != LI_OK || names_target || !fault->subject[0])
        return;
    c->status = li_resource_find(c->test, LI_RESOURCE_FUNCTION, fault->subject, &function, c->err);
    function.name[strcspn(function.name, ":")] = '\0';
    if (c->status == LI_OK && strcmp(function.name, fault->subject) != 0)
        c->status = lii_error(c->err, LI_E_INVALID, LI_DETAIL_FAULT_PLAN, fault->subject,
                              "a fault must name the function %s as \"%s\"", fault->subject, function.name);
}

li_status li_test_inject(li_engine *test, const char *plan, li_error *err)
{
    plan_check check = { test, LI_OK, err };
    li_status status = lii_kit_of(test, err) ? li_faults_apply(test, plan, LI_Z, err) : LI_E_MISUSE;

    if (status != LI_OK)
        return status;
    li_faults_report(test, check_fault, &check);
    if (check.status != LI_OK)
        li_faults_clear(test);
    return check.status;
}

typedef struct explored_test {
    li_test_body body;
    void *user;
    li_explorer *explorer;
    lii_buf timeline; /* of the last scenario that has failed */
    int has_run;
    int has_run_handler;
} explored_test;

static li_status run_scenario(explored_test *x, li_error *err)
{
    li_engine *test;
    li_status status = lii_kit_new_test(&test, NULL, x->explorer, err);
    lii_kit *kit;
    int has_passed;

    if (status == LI_OK)
        status = li_explorer_attach(x->explorer, test, err);
    if (status != LI_OK) {
        li_test_free(test);
        return status;
    }
    kit = lii_kit_of(test, NULL);
    kit->is_explored = 1;
    kit->is_quiet = x->has_run;
    x->has_run = 1;
    has_passed = x->body(test, x->user) > 0 && kit->failure.status == LI_OK;
    if (kit->has_run)
        x->has_run_handler = 1;
    if (!x->has_run_handler) {
        li_test_note(test, "no handler has run, so nothing can be explored; let the test settle before it checks");
        has_passed = 0;
    }
    if (!has_passed) {
        lii_buf_clear(&x->timeline);
        lii_buf_add_z(&x->timeline, li_test_report(test));
    }
    li_test_free(test);
    return li_explorer_end(x->explorer, has_passed);
}

li_status li_test_explore(li_test_body body, void *user, const li_explore_options *options, char *report,
                          size_t report_size)
{
    li_explore_report result = LI_EXPLORE_REPORT_INIT;
    explored_test x = { .body = body, .user = user };
    size_t size = report ? report_size : 0;
    li_error err = LI_ERROR_INIT;
    li_status status = body ? li_explorer_new(options, &x.explorer, &err) : lii_is_null(&err, "body");

    lii_buf_init(&x.timeline, &lii_malloc_allocator);
    while (status == LI_OK && li_explorer_next(x.explorer) != LI_EXPLORE_OVER)
        status = run_scenario(&x, &err);
    if (status == LI_OK)
        status = li_explorer_report(x.explorer, &result);
    if (status == LI_OK && result.token[0])
        lii_buf_addf(&x.timeline, "To run only this scenario, set li_explore_options.token to %s\n", result.token);
    if (status == LI_OK)
        status = lii_buf_add_byte(&x.timeline, '\0');
    if (status != LI_OK) {
        snprintf(report, size, "%s", err.text[0] ? err.text : li_strerror(status));
    } else if (result.verdict == LI_EXPLORE_PASSES) {
        snprintf(report, size, "%s", result.text);
    } else {
        snprintf(report, size, "%s\n%s", result.text, x.timeline.data);
        status = LI_E_MISMATCH;
    }
    lii_buf_fini(&x.timeline);
    li_explorer_free(x.explorer);
    return status;
}
