/* fuzz_template.c - any bytes as a template: calls whose inputs are JSON, or errors with lines; and what cannot be read
 * says why. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/template.h>

#include "json/scan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(int is_right, const char *what)
{
    if (!is_right) {
        fprintf(stderr, "%s\n", what);
        abort();
    }
}

static li_status include(void *user, const char *location, li_slice *text, li_error *err)
{
    (void)err;
    *text = *(li_slice *)user; /* a template that includes itself */
    return location[0] == 'a' ? LI_OK : LI_E_NOT_FOUND;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const parameters[] = { "P=1", "AWS::StackName=s" };
    li_slice text = { (const char *)data, size };
    li_template_options o = LI_TEMPLATE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_template *read;
    const li_template_call *call;
    const li_template_problem *problem;
    li_status status;
    size_t i, n_errors = 0;

    o.parameters = parameters;
    o.n_parameters = 2;
    o.include = include;
    o.user = &text;
    status = li_template_read(size ? (const char *)data : "", size, &o, &read, &err);
    for (i = 0; (call = li_template_get_call(read, i)) != NULL; i++) {
        check(call->name && call->logical_id && call->line > 0, "a call without its place");
        check(call->input ? lii_json_check(call->input, strlen(call->input), LII_JSON_DEPTH, NULL) == 0
                          : call->reason != NULL,
              "an input that is no JSON");
    }
    for (i = 0; (problem = li_template_get_problem(read, i)) != NULL; i++)
        n_errors += problem->is_error != 0;
    check(read ? (status == LI_OK) == (n_errors == 0) : status == LI_E_TOO_LARGE || status == LI_E_NOMEM,
          "a status that its problems do not have");
    check(status == LI_OK || err.text[0], "an error without a text");
    li_template_free(read);
    return 0;
}
