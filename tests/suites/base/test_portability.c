/* test_portability.c - behaviour that differs between C libraries unless the library takes care of it. .ci/builds runs all suites
 * with musl and with an unsigned char; this one imitates musl's defaults with any C library. */
#include <pthread.h>

#include "support/fixture.h"

static int32_t use_a_large_stack(li_invocation *invocation, void *environment, void *user)
{
    volatile char locals[4 << 20];
    size_t i;

    (void)environment, (void)user;
    for (i = sizeof locals; i > 0; i -= 1024)
        locals[i - 1] = '1';
    return li_invocation_respond(invocation, locals[1023] == '1' ? "1" : "0", 1) == LI_OK ? LI_DONE : LI_FAILED;
}

START_TEST(test_a_worker_has_a_large_stack_where_the_default_is_small)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    pthread_attr_t small;
    li_engine *engine;

    ck_assert_int_eq(pthread_attr_init(&small), 0);
    ck_assert_int_eq(pthread_attr_setstacksize(&small, 128 << 10), 0);
    ck_assert_int_eq(pthread_setattr_default_np(&small), 0);
    pthread_attr_destroy(&small);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    spec.name = li_z("large");
    spec.handler = use_a_large_stack;
    spec.run_on = LI_RUN_WORKER;
    spec.timeout_ms = 60000;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 1, NULL), LI_OK);
    ck_assert_int_eq(li_invoke(engine, "large", LI_Z, "{}", LI_Z, NULL, &result, NULL), LI_OK);
    ck_assert_mem_eq(result.payload, "1", 1);
    li_invoke_result_fini(&result);
    ck_assert_int_eq(li_engine_stop(engine, 20000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

Suite *suite_portability(void)
{
    Suite *suite = suite_create("portability");
    TCase *t = tcase_create("threads");

    tcase_add_test(t, test_a_worker_has_a_large_stack_where_the_default_is_small);
    suite_add_tcase(suite, t);
    return suite;
}
