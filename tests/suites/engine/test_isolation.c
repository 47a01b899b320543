/* test_isolation.c - tenant isolation, $LATEST.PUBLISHED, and the timeout of a function on Managed Instances. */
#include "support/fixture.h"

static world w;
static li_invoke_result result;
static li_error err;
static int n_created, n_retired, fails;
static char runs[1024]; /* "TENANT@ENVIRONMENT " for each invocation */

static int32_t create(li_init *init, void *user, void **environment)
{
    (void)init, (void)user;
    *environment = (void *)(uintptr_t)++n_created;
    return LI_DONE;
}

static void retire(void *environment, void *user, int32_t reason)
{
    (void)environment, (void)user, (void)reason;
    n_retired++;
}

static int32_t note(li_invocation *invocation, void *environment, void *user)
{
    const char *tenant = li_invocation_get_tenant(invocation);

    snprintf(runs + strlen(runs), sizeof runs - strlen(runs), "%s@%d ", tenant ? tenant : "",
             (int)(uintptr_t)environment);
    return fails ? LI_FAILED : li_invocation_respond(invocation, user, LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

static li_status add(uint32_t flags, const char *response)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("f");
    spec.handler = note;
    spec.init = create;
    spec.fini = retire;
    spec.flags = flags;
    spec.user = (void *)(uintptr_t)response;
    return li_function_register(w.engine, &spec, NULL, &err);
}

static void set_up(void)
{
    world_new(&w);
    li_invoke_result_init(&result, sizeof result);
    li_error_init(&err, sizeof err);
    n_created = n_retired = fails = 0;
    runs[0] = '\0';
}

static void tear_down(void)
{
    li_invoke_result_fini(&result);
    world_free(&w);
}

static li_status invoke_as(int32_t type, const char *tenant)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.type = type;
    if (tenant)
        options.tenant = li_z(tenant);
    return li_invoke(w.engine, "f", LI_Z, "{}", LI_Z, &options, &result, &err);
}

/* Each letter is a tenant. */
static void invoke_each(int32_t type, const char *tenants)
{
    char tenant[2] = "";

    for (; (tenant[0] = *tenants) != '\0'; tenants++)
        ck_assert_int_eq(invoke_as(type, tenant), LI_OK);
    advance_s(&w, 1);
}

START_TEST(test_each_tenant_has_environments_of_its_own)
{
    ck_assert_int_eq(add(LI_FUNCTION_PER_TENANT, "1"), LI_OK);
    if (_i & 2) /* the one unit of concurrency goes from tenant to tenant */
        ck_assert_int_eq(li_function_set_concurrency(w.engine, "f", LI_Z, 1, &err), LI_OK);
    invoke_each(_i & 1 ? LI_EVENT : LI_REQUEST_RESPONSE, "abacb");
    ck_assert_str_eq(runs, "a@1 b@2 a@1 c@3 b@2 ");
}
END_TEST

START_TEST(test_a_tenant_is_required_or_refused_on_every_path)
{
    int32_t type = _i ? LI_EVENT : LI_REQUEST_RESPONSE;
    char longest[LI_TENANT_MAX + 2] = "";

    li_config_set(w.engine, "journal.lines", 0, NULL);
    li_config_set(w.engine, "outcomes.events", 0, NULL);
    ck_assert_int_eq(add(0, "1"), LI_OK);
    ck_assert_int_eq(invoke_as(type, NULL), LI_OK);
    ck_assert_int_eq(invoke_as(type, "a"), LI_E_INVALID);
    advance_s(&w, 1);
    ck_assert_int_eq(add(LI_FUNCTION_PER_TENANT, "1"), LI_OK);
    invoke_each(type, "a");
    ck_assert_int_eq(invoke_as(type, NULL), LI_E_INVALID);
    ck_assert_int_eq(invoke_as(type, NULL), LI_E_INVALID);
    ck_assert_int_eq(err.detail, LI_DETAIL_TENANT);
    ck_assert_int_eq(li_invoke_event(w.engine, "f", LI_Z, "{}", 2, NULL, NULL, &err), LI_E_INVALID);
    ck_assert_int_eq(invoke_as(type, ""), LI_E_VALIDATION);
    ck_assert_int_eq(invoke_as(type, "a\n"), LI_E_VALIDATION);
    ck_assert_int_eq(invoke_as(type, memset(longest, 'x', LI_TENANT_MAX)), LI_OK);
    ck_assert_int_eq(invoke_as(type, memset(longest, 'x', LI_TENANT_MAX + 1)), LI_E_VALIDATION);
    ck_assert_int_eq(invoke_as(LI_DRY_RUN, NULL), LI_OK);
    ck_assert_int_eq(add(LI_FUNCTION_PER_TENANT | LI_FUNCTION_MANAGED, "1"), LI_E_INVALID);
}
END_TEST

START_TEST(test_retries_and_redrives_keep_their_tenant)
{
    li_id id;

    ck_assert_int_eq(add(LI_FUNCTION_PER_TENANT, "1"), LI_OK);
    invoke_each(LI_EVENT, "a");
    fails = 1;
    invoke_each(LI_EVENT, "b");
    id = result.request_id;
    advance_s(&w, 300);
    fails = 0;
    ck_assert_int_eq(li_event_redrive(w.engine, &id, NULL, &err), LI_OK);
    advance_s(&w, 1);
    ck_assert_str_eq(runs, "a@1 b@2 b@2 b@2 b@2 ");
}
END_TEST

START_TEST(test_queued_events_stay_apart_when_isolation_is_turned_off)
{
    ck_assert_int_eq(add(LI_FUNCTION_PER_TENANT, "1"), LI_OK);
    ck_assert_int_eq(invoke_as(LI_EVENT, "a"), LI_OK);
    ck_assert_int_eq(invoke_as(LI_EVENT, "b"), LI_OK);
    ck_assert_int_eq(add(0, "1"), LI_OK);
    ck_assert_int_eq(invoke_as(LI_REQUEST_RESPONSE, NULL), LI_OK);
    advance_s(&w, 1);
    ck_assert_str_eq(runs, "@1 a@2 b@3 ");
}
END_TEST

START_TEST(test_the_least_recently_used_tenant_is_shut_down)
{
    ck_assert_int_eq(li_config_set(w.engine, "env.idle_tenants", 2, &err), LI_OK);
    ck_assert_int_eq(add(LI_FUNCTION_PER_TENANT, "1"), LI_OK);
    invoke_each(LI_REQUEST_RESPONSE, "abacab");
    ck_assert_str_eq(runs, "a@1 b@2 a@1 c@3 a@1 b@4 ");
    ck_assert_int_eq(n_retired, 2);
}
END_TEST

/* ---- $LATEST.PUBLISHED */

static void check_runs(const char *name, const char *version, const char *response)
{
    int i;

    for (i = 0; i < 2; i++) { /* the second one may take the fast path */
        ck_assert_int_eq(li_invoke(w.engine, name, LI_Z, "{}", 2, NULL, &result, &err), LI_OK);
        ck_assert_str_eq(result.executed_version, version);
        check_text(result.payload, result.payload_len, response);
    }
}

START_TEST(test_latest_published_takes_the_unqualified_invocations)
{
    li_version_spec spec = LI_VERSION_SPEC_INIT;
    li_function_info info = { .size = sizeof info };

    spec.is_latest_published = 1;
    ck_assert_int_eq(add(0, "1"), LI_OK);
    check_runs("f", "$LATEST", "1");
    ck_assert_int_eq(li_version_publish(w.engine, "f", LI_Z, &spec, &info, &err), LI_OK);
    ck_assert_str_eq(info.full_version, "$LATEST.PUBLISHED");
    check_runs("f", "$LATEST.PUBLISHED", "1");
    ck_assert_int_eq(add(0, "2"), LI_OK);
    check_runs("f:$LATEST", "$LATEST", "2");
    check_runs("f", "$LATEST.PUBLISHED", "1");
    runs[0] = '\0';
    send_event(&w, "f", "{}");
    advance_s(&w, 1);
    ck_assert_str_eq(runs, "@2 ");
    ck_assert_int_eq(li_version_publish(w.engine, "f", LI_Z, NULL, &info, &err), LI_OK);
    ck_assert_str_eq(info.full_version, "1");
    ck_assert_int_eq(li_version_publish(w.engine, "f", LI_Z, &spec, NULL, &err), LI_OK);
    check_runs("f", "$LATEST.PUBLISHED", "2");
    check_runs("f:$LATEST.PUBLISHED", "$LATEST.PUBLISHED", "2");
    ck_assert_int_eq(li_version_remove(w.engine, "f", LI_Z, "$LATEST.PUBLISHED", LI_Z, &err), LI_OK);
    check_runs("f", "$LATEST", "2");
}
END_TEST

/* ---- Managed Instances */

static int32_t executor_init(void *self, li_init *init, void **environment)
{
    return create(init, self, environment);
}

static int32_t never_respond(void *self, li_invocation *invocation, void *environment)
{
    (void)self, (void)invocation, (void)environment;
    return LI_PENDING;
}

static void complete_now(void *self, li_invocation *invocation, void *environment)
{
    (void)self, (void)environment;
    li_invocation_exit(invocation, 0);
}

START_TEST(test_only_a_managed_environment_outlives_a_timeout)
{
    li_executor_ops ops = {
        sizeof ops, 1,   _i & 1 ? LI_EXECUTOR_MANAGED : 0, "slow", executor_init, never_respond, complete_now, retire,
        NULL,       NULL
    };
    li_executor executor = { &ops, NULL };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    int i;

    spec.name = li_z("f");
    spec.executor = &executor;
    spec.flags = _i & 2 ? LI_FUNCTION_MANAGED : 0;
    spec.reserved_concurrency = 1;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
    for (i = 0; i < 3; i++) {
        ck_assert_int_eq(invoke_as(LI_REQUEST_RESPONSE, NULL), LI_OK);
        ck_assert_int_eq(result.function_error, LI_FUNCTION_ERROR_UNHANDLED);
    }
    ck_assert_int_eq(n_created, _i == 3 ? 1 : 3);
}
END_TEST

Suite *suite_isolation(void);
Suite *suite_isolation(void)
{
    Suite *suite = suite_create("isolation");
    TCase *t = tcase_create("isolation");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_loop_test(t, test_each_tenant_has_environments_of_its_own, 0, 4);
    tcase_add_loop_test(t, test_a_tenant_is_required_or_refused_on_every_path, 0, 2);
    tcase_add_test(t, test_retries_and_redrives_keep_their_tenant);
    tcase_add_test(t, test_queued_events_stay_apart_when_isolation_is_turned_off);
    tcase_add_test(t, test_the_least_recently_used_tenant_is_shut_down);
    tcase_add_test(t, test_latest_published_takes_the_unqualified_invocations);
    tcase_add_loop_test(t, test_only_a_managed_environment_outlives_a_timeout, 0, 4);
    suite_add_tcase(suite, t);
    return suite;
}
