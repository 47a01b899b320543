/* test_function.c - a registration hands over its user data, and the library says when it does not need it any more. */
#include <pthread.h>
#include <stdatomic.h>

#include "support/fixture.h"
#include "support/scarce.h"
#include "support/stored.h"

static world w;

/* The user data of a function. Nothing uses it after its release. */
typedef struct closure {
    int released, inits, finis;
    li_invocation *held; /* of a handler that answers later */
} closure;
static closure a, b;

static void use(const closure *c)
{
    ck_assert_int_eq(c->released, 0);
}

static int32_t init(li_init *i, void *user, void **environment)
{
    closure *c = user;

    (void)i;
    use(c);
    c->inits++;
    *environment = c;
    return LI_DONE;
}

static int32_t run(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    use(user);
    return LI_DONE;
}

static int32_t run_later(li_invocation *invocation, void *environment, void *user)
{
    closure *c = user;

    (void)environment;
    use(c);
    c->held = invocation;
    return LI_PENDING;
}

static void fini(void *environment, void *user, int32_t reason)
{
    closure *c = user;

    (void)environment;
    (void)reason;
    use(c);
    c->finis++;
}

static void release(void *user)
{
    closure *c = user;

    ck_assert_int_eq(c->inits, c->finis);
    c->released++;
}

static li_function_spec spec_of(const char *name, li_handler handler, closure *c)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = handler;
    spec.init = init;
    spec.fini = fini;
    spec.user = c;
    spec.release = release;
    return spec;
}

static void add(const char *name, li_handler handler, closure *c)
{
    li_function_spec spec = spec_of(name, handler, c);

    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
}

static void call(const char *name)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;

    ck_assert_int_eq(li_invoke(w.engine, name, LI_Z, "{}", 2, NULL, &result, NULL), LI_OK);
    ck_assert_int_eq(result.function_error, 0);
    li_invoke_result_fini(&result);
}

static void set_up(void)
{
    memset(&a, 0, sizeof a);
    memset(&b, 0, sizeof b);
    world_new(&w);
}

static void tear_down(void)
{
    world_free(&w);
}

/* ---- when it is not needed any more */

START_TEST(test_user_is_released_when_its_function_is_registered_with_another_or_removed)
{
    add("f", run, &a);
    call("f");
    ck_assert_int_eq(a.released, 0);
    add("f", run, &b);
    ck_assert_int_eq(a.released, 1);
    call("f");
    ck_assert_int_eq(li_function_remove(w.engine, "f", LI_Z, NULL), LI_OK);
    ck_assert_int_eq(b.released, 1);
    ck_assert_int_eq(a.released, 1);
}
END_TEST

START_TEST(test_user_is_kept_by_a_version_and_by_what_still_runs)
{
    add("f", run_later, &a);
    ck_assert_int_eq(li_version_publish(w.engine, "f", LI_Z, NULL, NULL, NULL), LI_OK);
    send_event(&w, "f", "{}");
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_ptr_nonnull(a.held);
    add("f", run, &b);
    ck_assert_int_eq(li_version_remove(w.engine, "f", LI_Z, "1", LI_Z, NULL), LI_OK);
    ck_assert_int_eq(a.released, 0);
    ck_assert_int_eq(li_invocation_respond(a.held, "1", 1), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(a.released, 1);
    ck_assert_int_eq(b.released, 0);
}
END_TEST

START_TEST(test_user_is_kept_by_other_functions_of_its_handler)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    add("f", run, &a);
    spec.name = li_z("g");
    spec.binding = li_z("c:f");
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    spec.timeout_ms = 5000;
    ck_assert_int_eq(li_function_update(w.engine, &spec, LI_FUNCTION_SET_TIMEOUT, NULL), LI_OK);
    ck_assert_int_eq(li_function_remove(w.engine, "f", LI_Z, NULL), LI_OK);
    call("g");
    ck_assert_int_eq(a.released, 0);
    ck_assert_int_eq(li_handler_register(w.engine, "f", LI_Z, echo, NULL, NULL, NULL), LI_OK);
    ck_assert_int_eq(a.released, 1);
}
END_TEST

static int32_t executor_init(void *self, li_init *i, void **environment)
{
    return init(i, self, environment);
}

static int32_t executor_run(void *self, li_invocation *invocation, void *environment)
{
    return run(invocation, environment, self);
}

static void executor_retire(void *self, void *environment, int32_t reason)
{
    fini(environment, self, reason);
}

START_TEST(test_user_of_an_executor_or_of_poll_mode_is_released_with_its_function)
{
    static const li_executor_ops ops = { sizeof ops,      1,    0,   "test", executor_init, executor_run, NULL,
                                         executor_retire, NULL, NULL };
    li_executor executor = { &ops, &a };
    li_function_spec spec = spec_of("f", NULL, &a);

    spec.executor = &executor;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    call("f");
    spec.executor = NULL;
    spec.binding = li_z("poll:");
    spec.user = &b;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(a.released, 1);
    ck_assert_int_eq(li_function_remove(w.engine, "f", LI_Z, NULL), LI_OK);
    ck_assert_int_eq(b.released, 1);
}
END_TEST

START_TEST(test_user_is_released_with_the_engine)
{
    li_function_spec spec = spec_of("f", run, &a);
    world other;

    world_new(&other);
    ck_assert_int_eq(li_function_register(other.engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_invoke(other.engine, "f", LI_Z, "{}", 2, NULL, NULL, NULL), LI_OK);
    world_free(&other);
    ck_assert_int_eq(a.released, 1);
}
END_TEST

/* Each of these registers, calls and removes the same functions as the others. */
enum { THREADS = 4, ROUNDS = 200 };
static atomic_int handed, given_back;

static int32_t run_counted(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    ck_assert_int_eq(atomic_load((atomic_int *)user), 1);
    li_invocation_respond(invocation, "1", 1);
    return LI_DONE;
}

static void release_counted(void *user)
{
    ck_assert_int_eq(atomic_fetch_sub((atomic_int *)user, 1), 1);
    free(user);
    atomic_fetch_add(&given_back, 1);
}

static void *register_and_call(void *engine)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    int i;

    for (i = 0; i < ROUNDS; i++) {
        atomic_int *user = malloc(sizeof *user);

        atomic_init(user, 1);
        atomic_fetch_add(&handed, 1);
        spec.name = li_z(i % 2 ? "f" : "g");
        spec.handler = run_counted;
        spec.user = user;
        spec.release = release_counted;
        ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
        li_invoke(engine, "f", LI_Z, "{}", 2, NULL, NULL, NULL);
        li_invoke(engine, "g", LI_Z, "{}", 2, NULL, NULL, NULL);
        if (i % 5 == 0)
            li_function_remove(engine, "f", LI_Z, NULL);
    }
    return NULL;
}

START_TEST(test_user_is_released_once_whatever_other_threads_do)
{
    pthread_t threads[THREADS];
    li_engine *engine = NULL;
    int i;

    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    for (i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, register_and_call, engine), 0);
    for (i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    ck_assert_int_ge(atomic_load(&given_back), THREADS * ROUNDS - 2);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    ck_assert_int_eq(atomic_load(&given_back), atomic_load(&handed));
}
END_TEST

/* ---- registrations that fail */

START_TEST(test_user_of_a_registration_that_fails_is_released)
{
    li_function_spec spec = spec_of("no name", run, &a);

    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_E_VALIDATION);
    ck_assert_int_eq(a.released, 1);
    spec = spec_of("echo", run, &b);
    ck_assert_int_eq(li_function_create(w.engine, &spec, NULL, NULL), LI_E_CONFLICT);
    ck_assert_int_eq(b.released, 1);
}
END_TEST

START_TEST(test_rel_40_a_registration_that_the_store_refuses_leaves_no_handler)
{
    li_function_spec spec = spec_of("f", run, &a);
    world kept;

    stored_new();
    stored_open(&kept, NULL);
    ck_assert_int_eq(li_function_register(kept.engine, &spec, NULL, NULL), LI_OK);
    stored_now.writes_left = 0;
    spec.user = &b;
    spec.timeout_ms = 5000;
    ck_assert_int_eq(li_function_register(kept.engine, &spec, NULL, NULL), LI_E_IO);
    ck_assert_int_eq(b.released, 1);
    ck_assert_int_eq(li_invoke(kept.engine, "f", LI_Z, "{}", 2, NULL, NULL, NULL), LI_OK); /* by a */
    spec.name = li_z("g");
    ck_assert_int_eq(li_function_register(kept.engine, &spec, NULL, NULL), LI_E_IO);
    ck_assert_int_eq(b.released, 2);
    stored_now.writes_left = -1;
    spec.handler = NULL;
    ck_assert_int_eq(li_function_register(kept.engine, &spec, NULL, NULL), LI_E_INVALID); /* no handler "g" */
    world_free(&kept);
    stored_end();
    ck_assert_int_eq(a.released, 1);
}
END_TEST

START_TEST(test_rel_40_user_is_released_once_whatever_memory_there_is)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_status status = LI_E_NOMEM;
    long i;

    for (i = 0; status != LI_OK; i++) {
        scarce s = { -1, 0 };
        li_allocator allocator = { &all_but_one_ops, &s };
        li_function_spec spec = spec_of("f", run, &a);
        li_engine *engine = NULL;

        memset(&a, 0, sizeof a);
        options.allocator = &allocator;
        ck_assert_int_eq(li_engine_new(&engine, &options, NULL), LI_OK);
        s.left = i;
        status = li_function_register(engine, &spec, NULL, NULL);
        s.left = -1;
        ck_assert_int_eq(a.released, status != LI_OK);
        ck_assert_int_eq(li_engine_free(engine), LI_OK);
        ck_assert_int_eq(a.released, 1);
        ck_assert_int_eq(s.live, 0);
    }
    ck_assert_int_gt(i, 3);
}
END_TEST

Suite *suite_function(void)
{
    Suite *s = suite_create("function");
    TCase *c = tcase_create("release");

    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_test(c, test_user_is_released_when_its_function_is_registered_with_another_or_removed);
    tcase_add_test(c, test_user_is_kept_by_a_version_and_by_what_still_runs);
    tcase_add_test(c, test_user_is_kept_by_other_functions_of_its_handler);
    tcase_add_test(c, test_user_of_an_executor_or_of_poll_mode_is_released_with_its_function);
    tcase_add_test(c, test_user_is_released_with_the_engine);
    tcase_add_test(c, test_user_is_released_once_whatever_other_threads_do);
    tcase_add_test(c, test_user_of_a_registration_that_fails_is_released);
    tcase_add_test(c, test_rel_40_a_registration_that_the_store_refuses_leaves_no_handler);
    tcase_add_test(c, test_rel_40_user_is_released_once_whatever_memory_there_is);
    suite_add_tcase(s, c);
    return s;
}
