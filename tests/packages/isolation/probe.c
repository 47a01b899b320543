/* probe.c - the probe of cases.py in C. AWS has no SDK for C, so at each place a child makes the call. */
#include <lambdainvoke/test.h>
#include <stdlib.h>

static void run(const char *command)
{
    if (system(command) != 0) /* NOLINT: it is the user's test that runs a shell */
        abort();
}

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    run("$CLIENT handler");
    return LI_DONE;
}

static void *in_thread(void *unused)
{
    run("$CLIENT thread");
    return unused;
}

static void at_exit(void)
{
    run("$CLIENT exit");
}

int main(void)
{
    const li_test_response *response;
    li_engine *test;
    pthread_t thread;

    if (atexit(at_exit) != 0 || li_test_new(&test, NULL, NULL) != LI_OK)
        return 1;
    run("$CLIENT test child profile");
    if (li_function_add(test, "probe", handle, NULL, NULL) != LI_OK)
        return 1;
    if (li_test_invoke(test, "probe", "{}", LI_Z, &response, NULL) != LI_OK)
        return 1;
    if (pthread_create(&thread, NULL, in_thread, NULL) != 0 || pthread_join(thread, NULL) != 0)
        return 1;
    li_test_free(test);
    run("$CLIENT after greet");
    return 0;
}
