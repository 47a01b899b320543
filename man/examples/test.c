#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>

static int32_t charge(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    if (li_invocation_get_attempt(invocation) > 1)
        return LI_DONE;
    li_invocation_fail_document(invocation, "{\"errorType\":\"BankUnavailable\"}", LI_Z, 0);
    return LI_FAILED;
}

int main(void)
{
    li_error err = LI_ERROR_INIT;
    li_engine *app;
    li_status status = li_test_new(&app, NULL, &err);

    if (status == LI_OK)
        status = li_function_add(app, "charge", charge, NULL, &err);
    if (status == LI_OK)
        status = li_invoke_event(app, "charge", LI_Z, "{\"order\":7}", LI_Z, NULL, NULL, &err);
    if (status == LI_OK)
        status = li_test_settle(app, &err);
    fputs(status == LI_OK ? li_test_report(app) : err.text, stdout);
    li_test_free(app);
    return status != LI_OK;
}
