/* explore.c - li_test_explore, which gives each scenario of an explorer a new test. */
#include "kit/kit.h"

typedef struct explored_test {
    li_test_body body;
    void *user;
    li_explorer *explorer;
    lii_buf timeline; /* of the last scenario that has failed */
    int has_run;
} explored_test;

static li_status run_scenario(explored_test *x, li_error *err)
{
    li_engine *test;
    li_status status = li_test_new(&test, NULL, err);
    lii_kit *kit;
    int has_passed;

    if (status == LI_OK)
        status = li_explorer_attach(x->explorer, test, err);
    if (status != LI_OK) {
        li_test_free(test);
        return status;
    }
    kit = lii_kit_of(test, NULL);
    kit->is_quiet = x->has_run;
    x->has_run = 1;
    has_passed = x->body(test, x->user) > 0 && kit->failure.status == LI_OK;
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
        status = lii_buf_add_byte(&x.timeline, '\0');
    if (status == LI_OK)
        status = li_explorer_report(x.explorer, &result);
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
