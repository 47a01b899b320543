/* test_old_callers.c - a struct that begins with its size is filled as far as its caller knows it: a binding
 * may declare only the first members, and the memory behind them is not ours. */
#define TIMEOUT_MS 30000
#include <lambdainvoke/pattern.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/testing.h>

#include "support/fixture.h"

enum { ROOM = 4096, GUARD = 0xA5 };

static world w;
static li_local_queue *queue;
static char uuid[40];
static li_id waiting, ended;

static void set_up(void)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    li_alias_spec alias = LI_ALIAS_SPEC_INIT;
    li_mapping *made = NULL;

    world_new(&w);
    queue = add_queue(w.engine, "q");
    ck_assert_int_eq(li_version_publish(w.engine, "echo", LI_Z, NULL, NULL, NULL), LI_OK);
    alias.name = li_z("live");
    alias.function_version = li_z("1");
    ck_assert_int_eq(li_alias_create(w.engine, "echo", LI_Z, &alias, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_provisioned_put(w.engine, "echo", LI_Z, "live", LI_Z, 1, NULL, NULL), LI_OK);
    config.max_retries = 1;
    ck_assert_int_eq(li_event_config_put(w.engine, "echo", LI_Z, NULL, 0, &config, NULL, NULL), LI_OK);
    mapping.source_arn = li_z(QUEUE "q");
    mapping.function = li_z("echo");
    mapping.is_disabled = 1;
    ck_assert_int_eq(li_mapping_create(w.engine, &mapping, &made, NULL), LI_OK);
    snprintf(uuid, sizeof uuid, "%s", li_mapping_get_uuid(made));
    ck_assert_int_eq(li_invoke_event(w.engine, "echo", LI_Z, "1", 1, NULL, &ended, NULL), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_function_pause(w.engine, "echo", LI_Z, NULL), LI_OK);
    ck_assert_int_eq(li_invoke_event(w.engine, "echo", LI_Z, "1", 1, NULL, &waiting, NULL), LI_OK);
}

static void tear_down(void)
{
    world_free(&w);
}

/* ---- each function that fills one */

static li_status describe_function(void *out)
{
    return li_function_describe(w.engine, "echo", LI_Z, NULL, 0, out, NULL);
}

static li_status publish_version(void *out)
{
    return li_version_publish(w.engine, "echo", LI_Z, NULL, out, NULL);
}

static li_status update_alias(void *out)
{
    li_alias_spec spec = LI_ALIAS_SPEC_INIT;

    spec.name = li_z("live");
    return li_alias_update(w.engine, "echo", LI_Z, &spec, out, NULL);
}

static li_status create_alias(void *out)
{
    li_alias_spec spec = LI_ALIAS_SPEC_INIT;

    spec.name = li_z("new");
    spec.function_version = li_z("1");
    li_alias_remove(w.engine, "echo", LI_Z, "new", LI_Z, NULL);
    return li_alias_create(w.engine, "echo", LI_Z, &spec, out, NULL);
}

static li_status get_alias(void *out)
{
    return li_alias_get(w.engine, "echo", LI_Z, "live", LI_Z, out, NULL);
}

static li_status put_provisioned(void *out)
{
    return li_provisioned_put(w.engine, "echo", LI_Z, "live", LI_Z, 1, out, NULL);
}

static li_status get_provisioned(void *out)
{
    return li_provisioned_get(w.engine, "echo", LI_Z, "live", LI_Z, out, NULL);
}

static li_status put_event_config(void *out)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;

    config.max_retries = 1;
    return li_event_config_put(w.engine, "echo", LI_Z, NULL, 0, &config, out, NULL);
}

static li_status update_event_config(void *out)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;

    config.max_retries = 1;
    return li_event_config_update(w.engine, "echo", LI_Z, NULL, 0, &config, out, NULL);
}

static li_status get_event_config(void *out)
{
    return li_event_config_get(w.engine, "echo", LI_Z, NULL, 0, out, NULL);
}

static li_status get_event(void *out)
{
    return li_event_get(w.engine, &waiting, out, NULL);
}

static li_status get_outcome(void *out)
{
    return li_event_outcome(w.engine, &ended, out);
}

static li_status count_events(void *out)
{
    return li_event_count(w.engine, out);
}

static li_status get_metrics(void *out)
{
    return li_metrics_get(w.engine, "echo", LI_Z, out);
}

static li_status describe_mapping(void *out)
{
    return li_mapping_describe(w.engine, uuid, LI_Z, out);
}

static li_status receive_message(void *out)
{
    ck_assert_int_eq(li_local_queue_send(queue, "m", 1, NULL, 0, NULL), LI_OK);
    return li_local_queue_receive(queue, 0, 1, out) == 1 ? LI_OK : LI_E_NOT_FOUND;
}

static li_status invoke(void *out)
{
    li_status status = li_invoke(w.engine, "echo", LI_Z, "1", 1, NULL, out, NULL);

    li_invoke_result_fini(out);
    return status;
}

static li_status invoke_handle(void *out)
{
    li_function *function = NULL;
    li_status status = li_function_get(w.engine, "echo", LI_Z, &function);

    if (status == LI_OK)
        status = li_function_invoke(function, "1", 1, NULL, out, NULL);
    li_invoke_result_fini(out);
    return status;
}

/* Errors that say more than a status: the place in a text, or what an inner one said. */
static li_status fail_name(void *out)
{
    return li_function_describe(w.engine, "?", 1, "?", 1, &(li_function_info){ .size = sizeof(li_function_info) },
                                out) < 0
               ? LI_OK
               : 1;
}

static li_status fail_payload(void *out)
{
    return li_invoke(w.engine, "echo", LI_Z, "{", 1, NULL, &(li_invoke_result)LI_INVOKE_RESULT_INIT, out) < 0 ? LI_OK
                                                                                                              : 1;
}

static li_status fail_config(void *out)
{
    return li_event_config_get(w.engine, "nobody", LI_Z, NULL, 0,
                               &(li_event_config_info){ .size = sizeof(li_event_config_info) }, out) < 0
               ? LI_OK
               : 1;
}

static li_status fail_options(void *out)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z("custom");
    spec.function = li_z("echo");
    spec.options = li_z("{\"source\":}");
    return li_trigger_add(w.engine, &spec, NULL, out) < 0 ? LI_OK : 1;
}

static li_status fail_schedule(void *out)
{
    li_schedule *schedule = NULL;

    return li_schedule_new(NULL, "rate(0 minutes)", LI_Z, NULL, &schedule, out) < 0 ? LI_OK : 1;
}

static li_status fail_event(void *out)
{
    li_pattern *pattern = NULL;
    int32_t is_match = 0;
    li_status status = li_pattern_new(NULL, "{\"a\":[1]}", LI_Z, NULL, &pattern, NULL);

    if (status == LI_OK)
        status = li_pattern_match(pattern, "{", 1, &is_match, out) < 0 ? LI_OK : 1;
    li_pattern_free(pattern);
    return status;
}

static li_status fail_plan(void *out)
{
    return li_faults_apply(w.engine, "{\"faults\":[{\"do\":1}]}", LI_Z, out) < 0 ? LI_OK : 1;
}

static li_status fail_pattern(void *out)
{
    li_pattern *pattern = NULL;

    return li_pattern_new(NULL, "{\"a\":1}", LI_Z, NULL, &pattern, out) < 0 ? LI_OK : 1;
}

static li_status fail_pattern_of_set(void *out)
{
    li_pattern_set *set = NULL;
    li_status status = li_pattern_set_new(NULL, NULL, &set);

    if (status == LI_OK)
        status = li_pattern_set_add(set, 1, "{\"a\":1}", LI_Z, out) < 0 ? LI_OK : 1;
    li_pattern_set_free(set);
    return status;
}

static li_status count_queue(void *out)
{
    li_queue memory;

    ck_assert_int_eq(li_queue_memory_new(NULL, &memory), LI_OK);
    memory.ops->stats(memory.self, UINT32_MAX, out);
    memory.ops->free(memory.self);
    return LI_OK;
}

/* Those that write the defaults; the caller's size stands in the struct already. */
#define INITS(X) \
    X(li_alias_spec) X(li_clock_virtual_options) X(li_engine_options) X(li_error) X(li_event_config) \
    X(li_fault_rule) X(li_function_spec) X(li_http_occurrence) X(li_invoke_options) X(li_invoke_result) \
    X(li_local_queue_options) X(li_mapping_spec) X(li_metrics) X(li_outcome) X(li_pattern_error) \
    X(li_pattern_options) X(li_permission) X(li_retry_aws_options) X(li_retry_limits) \
    X(li_s3_object_response) X(li_s3_occurrence) X(li_schedule_options) X(li_trigger_spec) \
    X(li_version_spec)
#define INIT(type) \
    static li_status init_##type(void *out) { return type##_init(out, *(const size_t *)out); }
INITS(INIT)
#define INIT_ROW(type) { #type "_init", 8, sizeof(type), init_##type },

/* least: the smallest size that the function can work with. A struct that owns memory must reach to those members. */
static const struct {
    const char *name;
    size_t least, size;
    li_status (*fill)(void *out);
} rows[] = { { "li_function_describe", 8, sizeof(li_function_info), describe_function },
             { "li_version_publish", 8, sizeof(li_function_info), publish_version },
             { "li_alias_create", 8, sizeof(li_alias_info), create_alias },
             { "li_alias_update", 8, sizeof(li_alias_info), update_alias },
             { "li_alias_get", 8, sizeof(li_alias_info), get_alias },
             { "li_provisioned_put", 8, sizeof(li_provisioned_info), put_provisioned },
             { "li_provisioned_get", 8, sizeof(li_provisioned_info), get_provisioned },
             { "li_event_config_put", 8, sizeof(li_event_config_info), put_event_config },
             { "li_event_config_update", 8, sizeof(li_event_config_info), update_event_config },
             { "li_event_config_get", 8, sizeof(li_event_config_info), get_event_config },
             { "li_event_get", 8, sizeof(li_event_info), get_event },
             { "li_event_outcome", 256, sizeof(li_outcome), get_outcome },
             { "li_event_count", 8, sizeof(li_event_counts), count_events },
             { "li_metrics_get", 8, sizeof(li_metrics), get_metrics },
             { "li_mapping_describe", 8, sizeof(li_mapping_info), describe_mapping },
             { "li_local_queue_receive", offsetof(li_local_message, body), sizeof(li_local_message), receive_message },
             { "li_invoke", 272, sizeof(li_invoke_result), invoke },
             { "li_function_invoke", 272, sizeof(li_invoke_result), invoke_handle },
             { "li_error of a name", 8, sizeof(li_error), fail_name },
             { "li_error of a payload", 8, sizeof(li_error), fail_payload },
             { "li_error of an event config", 8, sizeof(li_error), fail_config },
             { "li_error of options", 8, sizeof(li_error), fail_options },
             { "li_error of a schedule", 8, sizeof(li_error), fail_schedule },
             { "li_error of an event", 8, sizeof(li_error), fail_event },
             { "li_error of faults", 8, sizeof(li_error), fail_plan },
             { "li_pattern_new", 8, sizeof(li_pattern_error), fail_pattern },
             { "li_pattern_set_add", 8, sizeof(li_pattern_error), fail_pattern_of_set },
             { "a queue's stats", 8, sizeof(li_queue_stats), count_queue },
             INITS(INIT_ROW) };
enum { ROWS = sizeof rows / sizeof rows[0] };

START_TEST(test_a_struct_is_filled_as_far_as_its_caller_knows_it)
{
    static union {
        size_t size;
        unsigned char bytes[ROOM];
    } out;
    size_t size, i;

    for (size = rows[_i].least; size <= rows[_i].size; size += 8) {
        memset(out.bytes, 0, size);
        memset(out.bytes + size, GUARD, ROOM - size);
        out.size = size;
        ck_assert_msg(rows[_i].fill(&out) == LI_OK, "%s with %zu bytes", rows[_i].name, size);
        ck_assert_msg(out.size == size, "%s: its size was %zu and is %zu", rows[_i].name, size, out.size);
        for (i = size; i < ROOM && out.bytes[i] == GUARD; i++)
            continue;
        ck_assert_msg(i == ROOM, "%s writes byte %zu of a struct of %zu", rows[_i].name, i, size);
    }
}
END_TEST

Suite *suite_old_callers(void)
{
    Suite *s = suite_create("old_callers");
    TCase *c = tcase_create("structs");

    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_loop_test(c, test_a_struct_is_filled_as_far_as_its_caller_knows_it, 0, ROWS);
    suite_add_tcase(s, c);
    return s;
}
