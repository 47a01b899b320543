/* test_template_events.c - each type of a SAM function's events, by a template of its own in tests/data/events: what
 * SAM writes, the resources of CloudFormation that it stands for, requests to the API and calls of C make equal
 * triggers and mappings. */
#include <lambdainvoke/services.h>
#include <lambdainvoke/sources.h>
#include <lambdainvoke/template.h>

#include <cjson/cJSON.h>

#include "support/api_help.h"

static const char *const types[] = { "AlexaSkill",
                                     "Api",
                                     "CloudWatchEvent",
                                     "CloudWatchLogs",
                                     "Cognito",
                                     "DocumentDB",
                                     "DynamoDB",
                                     "EventBridgeRule",
                                     "HttpApi",
                                     "IoTRule",
                                     "Kinesis",
                                     "MQ",
                                     "MSK",
                                     "S3",
                                     "SNS",
                                     "SQS",
                                     "Schedule",
                                     "ScheduleV2",
                                     "SelfManagedKafka" };

static li_template *read_file(const char *type, const char *more)
{
    char path[200], text[8000];
    li_template *read = NULL;
    li_error err = LI_ERROR_INIT;
    FILE *file;
    size_t len;

    snprintf(path, sizeof path, "tests/data/events/%s%s.yaml", type, more);
    file = fopen(path, "r");
    ck_assert_msg(file != NULL, "%s", path);
    len = fread(text, 1, sizeof text, file);
    fclose(file);
    ck_assert_msg(li_template_read(text, len, NULL, &read, &err) == LI_OK, "%s: %s", path, err.text);
    return read;
}

static int is_caller(const li_template_call *call)
{
    return strcmp(call->name, "AddTrigger") == 0 || strcmp(call->name, "CreateEventSourceMapping") == 0;
}

/* What calls functions, a line each. */
static void list_calls(const li_template *read, char *out, size_t size)
{
    const li_template_call *call;
    size_t i, n = 0;

    out[0] = '\0';
    for (i = 0; (call = li_template_get_call(read, i)) != NULL; i++)
        if (is_caller(call))
            n += (size_t)snprintf(out + n, size - n, "%s\n", call->input);
    ck_assert(n > 0 && n < size);
}

static int32_t do_nothing(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation, (void)environment, (void)user;
    return LI_DONE;
}

static li_engine *make_engine(void)
{
    li_function_spec f = LI_FUNCTION_SPEC_INIT;
    li_engine *made = NULL;

    ck_assert_int_eq(li_engine_new(&made, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_services_add(made, NULL), LI_OK);
    li_config_set(made, "local_queues.auto", 1, NULL);
    f.name = li_z("F");
    f.handler = do_nothing;
    ck_assert_int_eq(li_function_register(made, &f, NULL, NULL), LI_OK);
    return made;
}

/* All of an engine, without the ids, which are made up; and the engine ends. */
static void list_triggers(li_engine *of, char *out, size_t size)
{
    li_api_options options = LI_API_OPTIONS_INIT;
    cJSON *list, *each;
    char *text;

    options.flags = LI_API_ADMIN;
    ck_assert_int_eq(li_api_new(of, &options, &api), LI_OK);
    ask("GET", "/_lambdainvoke/triggers", "");
    list = cJSON_Parse(got.body);
    cJSON_ArrayForEach(each, cJSON_GetObjectItem(list, "Triggers"))
        cJSON_DeleteItemFromObject(each, "Id");
    text = cJSON_PrintUnformatted(list);
    snprintf(out, size, "%s", text);
    cJSON_free(text);
    cJSON_Delete(list);
    li_api_free(api);
    li_engine_free(of);
}

static void make_by_api(li_engine *in, const li_template *read)
{
    li_api_options options = LI_API_OPTIONS_INIT;
    const li_template_call *call;
    size_t i;

    options.flags = LI_API_ADMIN;
    ck_assert_int_eq(li_api_new(in, &options, &api), LI_OK);
    for (i = 0; (call = li_template_get_call(read, i)) != NULL; i++)
        if (is_caller(call)) {
            int is_trigger = call->name[0] == 'A';

            ask("POST", is_trigger ? "/_lambdainvoke/triggers" : "/2015-03-31/event-source-mappings", call->input);
            ck_assert_msg(got.status / 100 == 2 || !is_trigger, "%s: %s", call->input, got.body);
        }
    li_api_free(api);
}

static li_slice text_in(const cJSON *map, const char *name)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(map, name));

    return (li_slice){ text, text ? LI_Z : 0 };
}

static void make_by_c(li_engine *in, const li_template *read)
{
    li_trigger_spec trigger = LI_TRIGGER_SPEC_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    const li_template_call *call;
    li_error err = LI_ERROR_INIT;
    char source[300];
    size_t i;

    for (i = 0; (call = li_template_get_call(read, i)) != NULL; i++) {
        cJSON *input = is_caller(call) ? cJSON_Parse(call->input) : NULL;
        char *options = input ? cJSON_PrintUnformatted(cJSON_GetObjectItem(input, "Options")) : NULL;

        if (input && call->name[0] == 'A') {
            const char *state = text_in(input, "State").ptr;

            trigger.kind = text_in(input, "Kind");
            trigger.function = text_in(input, "FunctionName");
            trigger.options = li_z(options);
            trigger.is_disabled = state && strcmp(state, "DISABLED") == 0;
            ck_assert_msg(li_trigger_add(in, &trigger, NULL, &err) == LI_OK, "%s: %s", call->input, err.text);
        } else if (input) {
            const char *topic = cJSON_GetStringValue(cJSON_GetArrayItem(cJSON_GetObjectItem(input, "Topics"), 0));

            snprintf(source, sizeof source, "%s%s%s",
                     text_in(input, "EventSourceArn").ptr ? text_in(input, "EventSourceArn").ptr : "", topic ? "#" : "",
                     topic ? topic : "");
            mapping.source_arn = li_z(source); /* a topic inside a cluster has its name behind it */
            mapping.function = text_in(input, "FunctionName");
            mapping.batch_size = cJSON_GetObjectItem(input, "BatchSize") ? 5 : 100;
            mapping.position = text_in(input, "StartingPosition").ptr ? LI_POSITION_LATEST : 0;
            li_mapping_create(in, &mapping, NULL, NULL); /* what polls elsewhere is refused, by the API, too */
        }
        cJSON_free(options);
        cJSON_Delete(input);
    }
}

START_TEST(test_trg_166_trg_207_sam_cloudformation_the_api_and_c_make_equal_triggers)
{
    li_template *sam = read_file(types[_i], ".sam"), *plain = read_file(types[_i], "");
    static char one[20000], two[20000];
    li_engine *by_api = make_engine(), *by_c = make_engine();

    list_calls(sam, one, sizeof one);
    list_calls(plain, two, sizeof two);
    ck_assert_str_eq(one, two);
    make_by_api(by_api, sam);
    make_by_c(by_c, plain);
    list_triggers(by_api, one, sizeof one);
    list_triggers(by_c, two, sizeof two);
    ck_assert_str_eq(one, two);
    li_template_free(sam);
    li_template_free(plain);
}
END_TEST

Suite *suite_template_events(void)
{
    Suite *suite = suite_create("template_events");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, test_trg_166_trg_207_sam_cloudformation_the_api_and_c_make_equal_triggers, 0,
                        sizeof types / sizeof types[0]);
    suite_add_tcase(suite, all);
    return suite;
}
