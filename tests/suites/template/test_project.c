/* test_project.c - li_project reads a project from its files, applies it to an engine, and describes it.
 * tests/integration/templates/project_files.py has the many forms of samconfig and of files of environment variables. */
#include <cjson/cJSON.h>
#include <ftw.h>
#include <lambdainvoke/project.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/test.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/private.h"
#include "support/fixture.h"

#define HEAD "Transform: AWS::Serverless-2016-10-31\nGlobals: {Function: {Handler: app.handler, Runtime: python3.13}}\nResources:\n"
#define RESOURCE(name, type, properties) "  " name ": {Type: 'AWS::" type "', Properties: {" properties "}}\n"
#define FUNCTION(name, properties) RESOURCE(name, "Serverless::Function", properties)
#define EVENT(type, properties) "Events: {E: {Type: " type ", Properties: {" properties "}}}"
#define STAGE "Parameters: {Stage: {Type: String, Default: dev}, Note: {Type: String, Default: none}}\n"
#define QUEUE_JSON(id, name) "{\"Resources\":{\"" id "\":{\"Type\":\"AWS::SQS::Queue\",\"Properties\":{\"QueueName\":" name "}}}"
#define TABLE RESOURCE("Orders", "DynamoDB::Table", "KeySchema: [{AttributeName: id, KeyType: HASH}], StreamSpecification: {StreamViewType: NEW_IMAGE}") \
              FUNCTION("Audit", EVENT("DynamoDB", "Stream: !GetAtt Orders.StreamArn, StartingPosition: TRIM_HORIZON"))
#define HAS(text, part) do { const char *all = (text); ck_assert_msg(strstr(all, part), "no %s in %.3000s", part, all); } while (0)

static struct {
    char folder[PATH_MAX];
    li_clock *clock;
    li_engine *engine;
    li_api *api;
    li_stack *stack;
    li_project *project;
    li_project_options options;
    li_apply_options apply;
    li_error err;
    cJSON *description;
    char *member;
    const char *caller; /* of the requests of post() */
    char events[20000], requests[2000], problems[4000], response[2000];
} t;

static void setup(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    char folder[PATH_MAX];

    memset(&t, 0, sizeof t);
    snprintf(folder, sizeof folder, "%s/li project-XXXXXX", getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
    ck_assert(mkdtemp(folder) && realpath(folder, t.folder));
    t.err = (li_error)LI_ERROR_INIT;
    ck_assert_int_eq(li_project_options_init(&t.options, sizeof t.options), LI_OK);
    t.apply = (li_apply_options)LI_APPLY_OPTIONS_INIT;
    t.apply.flags = LI_APPLY_LOCAL_EVENTS;
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &t.clock), LI_OK);
    options.clock = t.clock;
    ck_assert_int_eq(li_engine_new(&t.engine, &options, NULL), LI_OK);
    ck_assert_int_eq(li_services_add(t.engine, NULL), LI_OK);
    ck_assert_int_eq(li_api_new(t.engine, NULL, &t.api), LI_OK);
    ck_assert_int_eq(li_stack_new(t.engine, t.api, NULL, &t.stack, NULL), LI_OK);
}

static int remove_file(const char *path, const struct stat *info, int type, struct FTW *walk)
{
    (void)info, (void)type, (void)walk;
    return remove(path);
}

static void teardown(void)
{
    cJSON_Delete(t.description);
    cJSON_free(t.member);
    li_project_free(t.project);
    ck_assert_int_eq(li_api_free(t.api), LI_OK);
    ck_assert_int_eq(li_engine_free(t.engine), LI_OK);
    li_stack_free(t.stack);
    li_clock_free(t.clock);
    ck_assert_int_eq(nftw(t.folder, remove_file, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static void save(const char *name, const char *text)
{
    char path[2 * PATH_MAX], *slash = path + strlen(t.folder);
    FILE *file;

    snprintf(path, sizeof path, "%s/%s", t.folder, name);
    while ((slash = strchr(slash + 1, '/')) != NULL) {
        *slash = '\0';
        mkdir(path, 0700);
        *slash = '/';
    }
    file = fopen(path, "w");
    ck_assert(file && fputs(text, file) >= 0 && fclose(file) == 0);
}

static li_status read_at(const char *name)
{
    char path[2 * PATH_MAX];

    li_project_free(t.project);
    snprintf(path, sizeof path, "%s/%s", t.folder, name);
    return li_project_read(path, &t.options, &t.project, &t.err);
}

/* Replaces the project's folder with "~". */
static char *shorten(char *text)
{
    char *at;

    while ((at = strstr(text, t.folder)) != NULL) {
        *at = '~';
        memmove(at + 1, at + strlen(t.folder), strlen(at + strlen(t.folder)) + 1);
    }
    return text;
}

static const char *problems(void)
{
    const li_project_problem *p;
    size_t i;

    t.problems[0] = '\0';
    for (i = 0; (p = li_project_get_problem(t.project, i)) != NULL; i++)
        snprintf(t.problems + strlen(t.problems), sizeof t.problems - strlen(t.problems), "%s:%u: %s: %s\n", p->file,
                 p->line, p->is_error ? "error" : "warning", p->text);
    return shorten(t.problems);
}

static li_status take_description(void *self, const char *data, size_t len)
{
    (void)self;
    cJSON_Delete(t.description);
    t.description = cJSON_ParseWithLength(data, len);
    return t.description ? LI_OK : LI_E_JSON;
}

static void describe(const li_stack *stack)
{
    ck_assert_int_eq(li_project_describe(t.project, stack, &(li_writer){ take_description, NULL }), LI_OK);
}

/* template may be NULL, if the files are saved already. */
static void load(const char *template)
{
    if (template)
        save("template.yaml", template);
    ck_assert_msg(read_at("") == LI_OK && li_project_apply(t.project, t.stack, &t.apply, &t.err) == LI_OK, "%s\n%s",
                  t.err.text, problems());
    describe(t.stack);
}

/* A member of the resource with this logical ID, or of the whole description if id is NULL. A string has no quotes, and
 * other values are JSON. */
static const char *member(const char *id, const char *name)
{
    const cJSON *owner = id ? cJSON_GetObjectItem(t.description, "Resources")->child : t.description, *value;

    while (id && owner && strcmp(cJSON_GetObjectItem(owner, "LogicalId")->valuestring, id) != 0)
        owner = owner->next;
    ck_assert_msg(owner, "no resource %s", id);
    value = cJSON_GetObjectItemCaseSensitive(owner, name);
    cJSON_free(t.member);
    t.member = value ? cJSON_PrintUnformatted(value) : NULL;
    return value && cJSON_IsString(value) ? value->valuestring : t.member ? shorten(t.member) : "absent";
}

static void take_response(void *user, const li_api_response *response)
{
    (void)user;
    snprintf(t.response, sizeof t.response, "%d %.*s", (int)response->status, (int)response->body.len,
             response->body.ptr);
}

static const char *post(const char *prefix, const char *path, const char *body)
{
    char target[300];
    li_api_request request = {
        .size = sizeof request, .method = li_z("POST"), .body = li_z(body), .flags = LI_API_OF_HOST
    };

    snprintf(target, sizeof target, "%s%s", prefix, path);
    request.target = li_z(target);
    request.caller = li_z(t.caller);
    ck_assert_int_eq(li_api_handle(t.api, &request, take_response, NULL), LI_OK);
    li_engine_run_until_idle(t.engine, NULL);
    return t.response;
}

static int32_t note_event(li_invocation *invocation, void *environment, void *name)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment;
    snprintf(t.events + strlen(t.events), sizeof t.events - strlen(t.events), "%s got %.*s\n", (const char *)name,
             (int)len, payload);
    li_invocation_respond(invocation, "\"done\"", LI_Z);
    return LI_DONE;
}

static void listen_as(const char *name)
{
    ck_assert_int_eq(li_handler_register(t.engine, name, LI_Z, note_event, NULL, NULL, (void *)(uintptr_t)name), LI_OK);
}

static li_status other_service(void *user, const char *service, const char *operation, const char *input,
                               const li_writer *output, li_error *err)
{
    static const char response[] =
        "{\"TableDescription\":{\"LatestStreamArn\":\"arn:aws:dynamodb:us-east-1:123456789012:table/Orders/stream/1\"},"
        "\"Parameter\":{\"Value\":\"from SSM\"}}";

    (void)user, (void)service, (void)err;
    snprintf(t.requests + strlen(t.requests), sizeof t.requests - strlen(t.requests), "%s ", operation);
    return strstr(input, "refused") ? LI_E_DENIED : output->write(output->self, response, strlen(response));
}

/* ---- finding and reading */

START_TEST(test_a_folder_leads_to_its_template)
{
    static const char *const cases[][2] = {
        { "template.yaml", "" },
        { "template.yml", "" },
        { "template.json", "" },
        { "other.yaml", "other.yaml" },
        { "cdk.out/A.template.json", "" },
        { "cdk.out/A.template.json", "cdk.out" },
        { ".serverless/cloudformation-template-update-stack.json", "" },
        { ".serverless/cloudformation-template-update-stack.json", ".serverless" },
    };

    save(cases[_i][0], QUEUE_JSON("Q", "\"q\"") "}");
    ck_assert_int_eq(read_at(cases[_i][1]), LI_OK);
    ck_assert_str_eq(li_project_get_path(t.project, 0) + strlen(t.folder) + 1, cases[_i][0]);
    ck_assert(li_project_get_template(t.project, 0) && !li_project_get_template(t.project, 1) &&
              !li_project_get_path(t.project, 1));
    describe(NULL);
    ck_assert_str_eq(member("Q", "Name"), "q");
    ck_assert_str_eq(member("Q", "IsCreated"), "false");
}
END_TEST

START_TEST(test_the_serverless_frameworks_state_file_has_the_region)
{
    save(".serverless/cloudformation-template-update-stack.json", QUEUE_JSON("Q", "\"q\"") "}");
    save(".serverless/serverless-state.json", "{\"service\":{\"provider\":{\"region\":\"eu-west-1\"}}}");
    ck_assert_int_eq(read_at(""), LI_OK);
    ck_assert_str_eq(li_project_get_region(t.project), "eu-west-1");
    save(".serverless/serverless-state.json", "{");
    ck_assert_int_eq(read_at(""), LI_OK);
    HAS(problems(), "its region is not used");
}
END_TEST

START_TEST(test_a_missing_template_is_a_problem_that_says_what_to_do)
{
    ck_assert_int_eq(read_at("none.yaml"), LI_E_INVALID);
    ck_assert_str_eq(problems(), ":0: error: ~/none.yaml: No such file or directory\n");
    ck_assert_int_eq(read_at(""), LI_E_INVALID);
    HAS(t.err.text, "no template found in this directory; give the path of the file");
    save("cdk.json", "{}");
    ck_assert_int_eq(read_at(""), LI_E_INVALID);
    HAS(t.err.text, "run `cdk synth` first");
    save("cdk.json", "{\n  \"output\": \"out\",\n}");
    ck_assert_int_eq(read_at(""), LI_E_INVALID);
    HAS(t.err.text, "cdk.json:3:1: invalid JSON");
    ck_assert_int_eq(li_project_apply(t.project, t.stack, NULL, NULL), LI_E_MISUSE);
}
END_TEST

START_TEST(test_errors_are_described_with_their_lines)
{
    save("template.yaml", "Parameters: {Stage: {Type: String}}\n" HEAD FUNCTION("A", "Description: !Ref Stage")
                              FUNCTION("B", "Timeout: !Ref Nothing"));
    ck_assert_int_eq(read_at(""), LI_E_INVALID);
    HAS(t.err.text, "template.yaml:1: ");
    HAS(problems(), "pass the parameter Stage=VALUE");
    HAS(problems(), "~/template.yaml:6: error: B: ");
    describe(NULL);
    HAS(member(NULL, "Problems"), "{\"File\":\"~/template.yaml\",\"Line\":6,\"Column\":");
    ck_assert_str_eq(member(NULL, "Resources"), "[]");
    ck_assert_str_eq(member(NULL, "Parameters"), "[\"Stage\"]");
}
END_TEST

START_TEST(test_an_undeclared_parameter_is_an_error_that_lists_the_declared_ones)
{
    t.options.parameters = (const char *[]){ "AWS::StackName=shop", "Stag=qa" };
    t.options.n_parameters = 2;
    save("template.yaml", STAGE HEAD FUNCTION("A", ""));
    save("samconfig.toml", "[default.deploy.parameters]\nparameter_overrides = \"Old=1\"\n");
    ck_assert_int_eq(read_at(""), LI_E_INVALID);
    ck_assert_str_eq(problems(),
                     "~/samconfig.toml:0: warning: the template has no parameter \"Old\"; it has: Stage, Note\n"
                     "~/template.yaml:0: error: the template has no parameter \"Stag\"; it has: Stage, Note\n");
    save("template.yaml", "Resources: [\n"); /* its parameters are not known, so only its syntax is reported */
    ck_assert_int_eq(read_at(""), LI_E_INVALID);
    ck_assert(!strstr(problems(), "Stag"));
}
END_TEST

START_TEST(test_the_caller_takes_precedence_over_samconfig)
{
    size_t n = 0;

    save(
        "samconfig.yaml",
        "default:\n  global:\n    parameters: {region: eu-west-1, env_vars: .env, parameter_overrides: Stage=qa Note=hello}\n");
    save(".env", "\xef\xbb\xbf"
                 "AA=file\r\nBB=file\r\n");
    t.options.parameters = (const char *[]){ "Stage=test" };
    t.options.n_parameters = 1;
    t.apply.variables = "{\"Parameters\":{\"BB\":\"first\",\"BB\":\"caller\"}}"; /* the last one takes effect */
    load(STAGE HEAD FUNCTION("F", "Environment: {Variables: {STAGE: !Ref Stage, NOTE: !Ref Note, AA: template}}"));
    HAS(member("F", "Input"), "{\"STAGE\":\"test\",\"NOTE\":\"hello\",\"AA\":\"file\",\"BB\":\"caller\"}");
    while (li_project_get_file(t.project, n))
        n++;
    ck_assert_uint_eq(n, 3);
    t.options.flags = LI_PROJECT_CONFIG_ONLY;
    ck_assert_int_eq(read_at(""), LI_OK);
    ck_assert_str_eq(li_project_get_region(t.project), "eu-west-1");
    ck_assert_str_eq(li_project_get_folder(t.project), t.folder);
    ck_assert_ptr_null(li_project_get_template(t.project, 0));
    t.options.config_env = "prod";
    ck_assert_int_eq(read_at(""), LI_E_INVALID);
    ck_assert_str_eq(t.err.text, "samconfig.yaml: config_env prod: the file has no such environment; it has: default");
}
END_TEST

START_TEST(test_a_test_takes_only_the_name_and_the_region_of_the_deployed_stack)
{
    li_function_info info = { .size = sizeof info };
    li_engine *test;

    save("samconfig.toml", "[default.deploy.parameters]\nstack_name = 'shop'\nregion = 'eu-west-1'\n"
                           "parameter_overrides = 'Stage=live'\n");
    save("template.yaml", "Parameters: {Stage: {Type: String, Default: sandbox}}\n" HEAD FUNCTION(
                              "F", "InlineCode: x, FunctionName: !Sub '${AWS::StackName}-${Stage}-${AWS::Region}'"));
    ck_assert_int_eq(li_test_open(&test, t.folder, NULL, &t.err), LI_OK);
    ck_assert_int_eq(li_function_describe(test, "shop-sandbox-eu-west-1", LI_Z, NULL, 0, &info, NULL), LI_OK);
    li_test_free(test);
    save("template.yaml", "Parameters: {Stage: {Type: String}}\n" HEAD FUNCTION("F", "FunctionName: !Ref Stage"));
    ck_assert_int_eq(li_test_open(&test, t.folder, NULL, &t.err), LI_E_INVALID);
    HAS(t.err.text, "section deploy are not used in tests");
}
END_TEST

START_TEST(test_the_stacks_of_cdk_share_exports_parameters_and_assets)
{
    t.options.parameters = (const char *[]){ "Name=shared" };
    t.options.n_parameters = 1;
    save(
        "cdk.out/A.template.json",
        "{\"Resources\":{\"F\":{\"Type\":\"AWS::Lambda::Function\",\"Properties\":{\"Handler\":\"a.b\",\"Runtime\":"
        "\"nodejs22.x\",\"Description\":{\"Fn::ImportValue\":\"Queue\"},\"Code\":{\"S3Bucket\":\"b\",\"S3Key\":\"12ab.zip\"}}}}}");
    save(
        "cdk.out/B.template.json",
        QUEUE_JSON(
            "Q",
            "{\"Ref\":\"Name\"}") ",\"Parameters\":{\"Name\":{\"Type\":\"String\"}},\"Outputs\":{\"O\":"
                                  "{\"Value\":{\"Fn::GetAtt\":[\"Q\",\"QueueName\"]},\"Export\":{\"Name\":\"Queue\"}}}}");
    save("cdk.out/A.assets.json", "{\"files\":{\"12ab\":{\"source\":{\"path\":\"asset.12ab\"}}}}");
    save("cdk.out/asset.12ab/a.js", "");
    load(NULL);
    ck_assert_str_eq(problems(), "");
    HAS(member("F", "Input"), "\"Description\":\"shared\"");
    HAS(member("F", "Code"), "\"Folder\":\"~/cdk.out/asset.12ab\"");
    ck_assert_str_eq(member(NULL, "Outputs"), "{\"O\":\"shared\"}");
}
END_TEST

#define TWIN(code) \
    "Resources:\n" RESOURCE("Jobs", "SQS::Queue", "") \
    RESOURCE("Shared", "Lambda::LayerVersion", "LayerName: shared, Content: {S3Key: " code ".zip}") \
    RESOURCE("Handler886CB40B", "Lambda::Function", \
             "Handler: a.b, Runtime: python3.13, Code: {ZipFile: " code "}, Layers: [!Ref Shared]") \
    "Outputs: {Queue: {Value: !GetAtt Jobs.QueueName}}\n"

START_TEST(test_the_stacks_of_cdk_do_not_share_a_logical_id)
{
    save("cdk.out/Orders.template.json", TWIN("orders"));
    save("cdk.out/Users.template.json", TWIN("users"));
    save("cdk.out/orders.zip", "PK");
    save("cdk.out/users.zip", "PK");
    load(NULL);
    ck_assert_str_eq(problems(), "");
    HAS(member("Handler886CB40B", "Code"), "\"Inline\":\"orders\"");
    HAS(member("Handler886CB40B", "Input"), "layer:shared:1\"");
    HAS(member("Users-Handler886CB40B", "Code"), "\"Inline\":\"users\"");
    HAS(member("Users-Handler886CB40B", "Input"), "layer:shared:2\"");
    HAS(member(NULL, "Aliases"), "\"Users-Handler\":\"Users-Handler886CB40B\"");
    ck_assert_str_eq(member(NULL, "Outputs"), "{\"Queue\":\"Jobs\",\"Users-Queue\":\"Users-Jobs\"}");
}
END_TEST

START_TEST(test_the_stacks_of_cdk_cannot_share_a_name_unless_one_is_a_leftover)
{
    save("cdk.out/New.template.json", QUEUE_JSON("Q", "\"jobs\"") "}");
    save("cdk.out/Old.template.json", QUEUE_JSON("Q", "\"jobs\"") "}");
    ck_assert_int_eq(read_at(""), LI_E_INVALID);
    HAS(problems(), "Old-Q: ~/cdk.out/New.template.json already has the name \"jobs\"");
    save("cdk.out/manifest.json",
         "{\"artifacts\":{\"New\":{\"properties\":{\"templateFile\":\"New.template.json\"}}}}");
    load(NULL);
    HAS(problems(), "~/cdk.out/Old.template.json is not run");
    ck_assert_ptr_null(li_project_get_path(t.project, 1));
}
END_TEST

/* ---- describing */

START_TEST(test_the_description_says_where_each_code_is)
{
    save("src/app.py", "");
    save("layer/python/shared.py", "");
    save("ready.zip", "PK");
    save(".aws-sam/build/Built/boto3.py", "");
    save(".aws-sam/build/template.yaml", HEAD FUNCTION("Built", "CodeUri: Built"));
    load(
        HEAD FUNCTION("Plain", "CodeUri: src, Layers: [!Ref Layer]") FUNCTION("Built", "CodeUri: src") FUNCTION(
            "Zip", "CodeUri: ready.zip") FUNCTION("Inline", "InlineCode: 'x = 1'") FUNCTION("Gone", "CodeUri: gone")
            FUNCTION("Stored", "CodeUri: 's3://b/k.zip'") FUNCTION(
                "Image",
                "PackageType: Image, ImageUri: a/b") "  Bundled: {Type: 'AWS::Serverless::Function', Properties: {CodeUri: src, Runtime: nodejs22.x},\n"
                                                     "            Metadata: {BuildMethod: esbuild, BuildProperties: {EntryPoints: [app.ts]}}}\n"
                                                     "  Layer: {Type: 'AWS::Serverless::LayerVersion', Properties: {ContentUri: layer}, Metadata: {BuildMethod: python3.13}}\n");
    ck_assert_str_eq(member("Plain", "Code"), "{\"Folder\":\"~/src\",\"Source\":\"~/src\"}");
    ck_assert_str_eq(member("Built", "Code"),
                     "{\"Folder\":\"~/src\",\"Packages\":\"~/.aws-sam/build/Built\",\"Source\":\"~/src\"}");
    ck_assert_str_eq(member("Zip", "Code"), "{\"Zip\":\"~/ready.zip\"}");
    ck_assert_str_eq(member("Inline", "Code"), "{\"Inline\":\"x = 1\"}");
    ck_assert_str_eq(member("Gone", "Code"), "{\"Missing\":\"CodeUri gone: No such file or directory\"}");
    ck_assert_str_eq(member("Gone", "IsCreated"), "true");
    ck_assert_str_eq(member("Stored", "Code"), "{\"Missing\":\"The code of Stored is in S3\"}");
    ck_assert_str_eq(member("Image", "Code"), "{\"Missing\":\"Image is a container image\"}");
    HAS(member("Bundled", "Code"), "\"Source\":\"~/src\",\"Missing\":\"Bundled is not built");
    HAS(member("Bundled", "Code"), "\"BuildMethod\":\"esbuild\",\"EsbuildOptions\":[\"--bundle\",");
    HAS(member("Bundled", "Code"), "\"EntryPoints\":[\"app.ts\"]");
    ck_assert_str_eq(member("Layer", "Code"),
                     "{\"Folder\":\"~/layer\",\"Source\":\"~/layer\",\"BuildMethod\":\"python3.13\"}");
    ck_assert_str_eq(member("Layer", "Arn"), "arn:aws:lambda:us-east-1:000000000000:layer:Layer:1");
    HAS(member("Plain", "Input"), "\"Layers\":[\"arn:aws:lambda:us-east-1:000000000000:layer:Layer:1\"]");
}
END_TEST

START_TEST(test_the_described_urls_reach_the_functions)
{
    listen_as("Web");
    load(HEAD FUNCTION(
        "Web",
        "FunctionUrlConfig: {AuthType: NONE}, Events: {A: {Type: Api, Properties: {Path: '/orders/{id}', Method: post}}, "
        "B: {Type: HttpApi, Properties: {Path: /hello, Method: post}}, C: {Type: HttpApi}}"));
    ck_assert_str_eq(member("ServerlessRestApi", "Routes"), "[\"POST /orders/{id}\"]");
    ck_assert_str_eq(member("ServerlessHttpApi", "Routes"), "[\"POST /hello\",\"$default\"]");
    post(member("ServerlessRestApi", "Url"), "/orders/7", "{}");
    HAS(t.events, "\"pathParameters\":{\"id\":\"7\"}");
    ck_assert_str_eq(post(member("ServerlessHttpApi", "Url"), "/hello", "{}"), "200 done");
    HAS(t.events, "\"routeKey\":\"POST /hello\"");
    HAS(post(member("Web", "Url"), "/direct", "{}"), "200 ");
    HAS(t.events, "\"rawPath\":\"/direct\"");
}
END_TEST

#define ROUTE(name, type, more) name ": {Type: " type ", Properties: {Method: post, Path: /" name ", " more "}}, "
#define IAM "Auth: {Authorizer: AWS_IAM}"
#define PROTECTED                                                                                                      \
    "Transform: AWS::Serverless-2016-10-31\nGlobals:\n  Function: {Handler: app.handler, Runtime: python3.13}\n"      \
    "  HttpApi: {Auth: {EnableIamAuthorizer: true, Authorizers: {Jwt: {IdentitySource: $request.header.Authorization, " \
    "JwtConfiguration: {issuer: 'https://id.example', audience: [shop]}}}}}\nResources:\n"                             \
    FUNCTION("Web", "FunctionUrlConfig: {AuthType: AWS_IAM}, Events: {" ROUTE("rest", "Api", IAM)                      \
             ROUTE("key", "Api", "Auth: {Authorizer: AWS_IAM, ApiKeyRequired: true}") ROUTE("http", "HttpApi", IAM)    \
             ROUTE("jwt", "HttpApi", "Auth: {Authorizer: Jwt, AuthorizationScopes: [write]}") ROUTE("open", "HttpApi", "") "}")
#define ADA "{\"iam\":{\"userArn\":\"arn:aws:sts::111122223333:assumed-role/admin/ada\"}}"

/* Returns the response. t.events has only the event of this request. */
static const char *post_as(const char *caller, const char *id, const char *path)
{
    t.events[0] = '\0';
    t.caller = caller;
    return post(member(id, "Url"), path, "{}");
}

START_TEST(test_iam_authorization_needs_a_caller_with_an_identity)
{
    listen_as("Web");
    load(PROTECTED);
    check_lacks(problems(), "IAM");
    HAS(post_as(NULL, "ServerlessRestApi", "/rest"), "403 {\"message\":\"Missing Authentication Token");
    HAS(post_as("{\"claims\":{}}", "ServerlessHttpApi", "/http"), "403 {\"message\":\"Forbidden");
    HAS(post_as(ADA, "ServerlessRestApi", "/key"), "403 {\"message\":\"Forbidden");
    HAS(post_as(NULL, "Web", "/"), "403 ");
    HAS(post_as("{\"iam\":7}", "Web", "/"), "400 ");
    HAS(post_as("{\"iam\":7}", "ServerlessHttpApi", "/open"), "400 ");
    post_as(ADA, "ServerlessRestApi", "/rest");
    HAS(t.events, "\"accountId\":\"111122223333\",\"cognitoIdentityId\":null,\"caller\":\"AROAEXAMPLE:ada\"");
    post_as(ADA, _i ? "Web" : "ServerlessHttpApi", "/http");
    HAS(t.events, "\"authorizer\":{\"iam\":{\"accessKey\":\"ASIAEXAMPLE\",\"accountId\":\"111122223333\"");
    HAS(post_as(ADA, "ServerlessHttpApi", "/open"), "200 ");
    check_lacks(t.events, "ada");
}
END_TEST

START_TEST(test_the_server_does_not_serve_iam_authorization_even_with_a_caller)
{
    listen_as("Web");
    t.options.flags = LI_PROJECT_COMMAND_LINE;
    load(PROTECTED);
    HAS(post_as(ADA, "ServerlessRestApi", "/rest"), "501 ");
}
END_TEST

START_TEST(test_the_claims_of_a_caller_are_completed_and_checked)
{
    listen_as("Web");
    load(PROTECTED);
    HAS(post_as("{\"claims\":{\"sub\":\"ada\",\"scope\":\"write\"}}", "ServerlessHttpApi", "/jwt"), "200 ");
    HAS(t.events, "{\"claims\":{\"iss\":\"https://id.example\",\"aud\":\"shop\",\"iat\":\"1767225600\","
                  "\"exp\":\"1767229200\",\"sub\":\"ada\",\"scope\":\"write\"},\"scopes\":[\"write\"]}");
    HAS(post_as("{\"claims\":{}}", "ServerlessHttpApi", "/jwt"), "403 ");
    HAS(post_as("{\"claims\":{\"scope\":\"write\",\"exp\":1}}", "ServerlessHttpApi", "/jwt"), "401 ");
    HAS(post_as(ADA, "ServerlessHttpApi", "/jwt"), "401 ");
}
END_TEST

START_TEST(test_without_authorizers_each_route_takes_any_caller)
{
    listen_as("Web");
    t.options.template_flags = LI_TEMPLATE_NO_AUTHORIZERS;
    load(PROTECTED);
    HAS(post_as(NULL, "ServerlessHttpApi", "/http"), "200 ");
    check_lacks(t.events, "authorizer");
    HAS(post_as("{\"claims\":{\"exp\":1,\"iat\":0}}", "ServerlessHttpApi", "/jwt"), "200 ");
    HAS(t.events, "{\"jwt\":{\"claims\":{\"exp\":\"1\",\"iat\":\"0\"},\"scopes\":null}}");
    HAS(post_as(ADA, "ServerlessHttpApi", "/open"), "200 ");
    HAS(t.events, "assumed-role/admin/ada");
}
END_TEST

#define NAMED_QUEUE(id, name) RESOURCE(id, "SQS::Queue", "QueueName: " name)

START_TEST(test_a_resource_has_aliases_unless_they_are_ambiguous)
{
    load("Resources:\n" NAMED_QUEUE("Jobs0123ABCD", "a") NAMED_QUEUE("Twin00000001", "b")
             NAMED_QUEUE("Twin00000002", "Own") NAMED_QUEUE("Own", "Late") NAMED_QUEUE("Late00000003", "Late00000003")
                 RESOURCE("Jobs4567ABCD", "SNS::Topic", "TopicName: a"));
    HAS(member(NULL, "Aliases"), "\"topic\":{\"a\":\"Jobs4567ABCD\",\"Jobs\":\"Jobs4567ABCD\"}");
    HAS(member(NULL, "Aliases"), "\"resource\":{\"b\":\"Twin00000001\",\"Late\":\"Own\"}");
    HAS(member(NULL, "Aliases"),
        "\"queue\":{\"a\":\"Jobs0123ABCD\",\"b\":\"Twin00000001\",\"Late\":\"Own\",\"Jobs\":\"Jobs0123ABCD\"}");
}
END_TEST

START_TEST(test_the_described_names_are_those_that_the_template_gives_to_functions)
{
    static const char *const ids[] = { "F", "Q", "T", "B", "K", "Orders", "S" };
    const cJSON *outputs;
    size_t i;

    t.options.endpoint = "example.test:1";
    load(
        HEAD FUNCTION("F", "EventInvokeConfig: {DestinationConfig: {OnFailure: {Type: SQS}}}")
            RESOURCE("Q", "SQS::Queue", "FifoQueue: true") RESOURCE("T", "SNS::Topic", "")
                RESOURCE("B", "Events::EventBus", "Name: b") RESOURCE("K", "Kinesis::Stream", "ShardCount: 1")
                    RESOURCE("S", "S3::Bucket", "") RESOURCE("R", "IAM::Role", "") TABLE
        "Outputs: {F: {Value: !GetAtt F.Arn}, Q: {Value: !GetAtt Q.Arn}, T: {Value: !Ref T}, B: {Value: !GetAtt B.Arn}, K: {Value: !GetAtt K.Arn},\n"
        "  Orders: {Value: !GetAtt Orders.Arn}, S: {Value: !GetAtt S.Arn}, Url: {Value: !Ref Q}, Stream: {Value: !GetAtt Orders.StreamArn}}\n");
    outputs = cJSON_GetObjectItem(t.description, "Outputs");
    for (i = 0; i < sizeof ids / sizeof ids[0]; i++)
        ck_assert_str_eq(member(ids[i], "Arn"), cJSON_GetObjectItem(outputs, ids[i])->valuestring);
    ck_assert_str_eq(member("Q", "Url"), cJSON_GetObjectItem(outputs, "Url")->valuestring);
    ck_assert_str_eq(member("Orders", "StreamArn"), cJSON_GetObjectItem(outputs, "Stream")->valuestring);
    ck_assert_str_eq(member("FEventInvokeConfigOnFailureQueue", "Type"), "queue");
    HAS(member(NULL, "Skipped"), "[{\"LogicalId\":\"R\",\"Type\":\"AWS::IAM::Role\",\"Reason\":");
}
END_TEST

START_TEST(test_the_problems_of_an_apply_replace_those_of_the_last)
{
    int i;

    save("template.yaml", HEAD RESOURCE("Q", "SQS::Queue", "VisibilityTimeout: 1")
                              FUNCTION("F", "Timeout: 9, " EVENT("SQS", "Queue: !GetAtt Q.Arn")));
    ck_assert_int_eq(read_at(""), LI_OK);
    for (i = 0; i < 2; i++) {
        ck_assert_int_eq(li_project_apply(t.project, t.stack, NULL, &t.err), LI_E_INVALID);
        HAS(problems(), "~/template.yaml:5: error: F: CreateEventSourceMapping: ");
        ck_assert_ptr_eq(strstr(strstr(t.problems, "CreateEventSourceMapping") + 1, "CreateEventSourceMapping"), NULL);
    }
}
END_TEST

/* ---- LI_APPLY_LOCAL_EVENTS; _i says whether there is a service */

START_TEST(test_a_table_s_stream_and_a_queue_stay_local)
{
    t.apply.service = _i ? other_service : NULL;
    listen_as("Audit");
    load(HEAD TABLE RESOURCE("Q", "SQS::Queue", "") RESOURCE("K", "Kinesis::Stream", "ShardCount: 1")
             RESOURCE("Uploads", "S3::Bucket", ""));
    ck_assert_str_eq(problems(), "");
    ck_assert_str_eq(t.requests, _i ? "CreateBucket CreateTable " : "");
    ck_assert_str_eq(member("Orders", "IsCreated"), _i ? "true" : "false");
    ck_assert_str_eq(member("Uploads", "IsCreated"), _i ? "true" : "false");
    ck_assert_str_eq(member("Q", "IsCreated"), "true");
    HAS(post("/_lambdainvoke/tables/Orders/records", "", "{\"NewImage\":{\"id\":{\"S\":\"7\"}}}"), "20");
    HAS(t.events, "\"NewImage\":{\"id\":{\"S\":\"7\"}}");
    HAS(t.events, member("Orders", "StreamArn"));
}
END_TEST

START_TEST(test_a_stream_is_found_whatever_date_its_arn_has)
{
    t.apply.service = _i ? other_service : NULL;
    listen_as("Dated");
    load(HEAD TABLE FUNCTION(
        "Dated",
        EVENT("DynamoDB", "StartingPosition: TRIM_HORIZON, Stream: "
                          "'arn:aws:dynamodb:us-east-1:000000000000:table/Orders/stream/2025-05-05T10:00:00.000'")));
    post("/_lambdainvoke/tables/Orders/records", "", "{\"NewImage\":{\"id\":{\"S\":\"7\"}}}");
    HAS(t.events, "\"NewImage\":{\"id\":{\"S\":\"7\"}}");
}
END_TEST

START_TEST(test_an_upload_fires_every_kind_of_notification)
{
    static const char *const names[] = { "Direct", "ByQueue", "ByTopic", "ByRule" };
    size_t i;

    t.apply.service = _i ? other_service : NULL;
    t.apply.flags |= LI_APPLY_NO_PERMISSIONS;
    for (i = 0; i < 4; i++)
        listen_as(names[i]);
    load(HEAD RESOURCE("Uploads", "S3::Bucket",
                       "NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: true}, "
                       "QueueConfigurations: [{Event: 's3:ObjectCreated:Copy', Queue: !GetAtt Q.Arn}], "
                       "TopicConfigurations: [{Event: 's3:ObjectRemoved:*', Topic: !Ref T}]}")
             RESOURCE("Q", "SQS::Queue", "") RESOURCE("T", "SNS::Topic", "")
                 FUNCTION("Direct", EVENT("S3", "Bucket: !Ref Uploads, Events: 's3:ObjectCreated:Put'"))
                     FUNCTION("ByQueue", EVENT("SQS", "Queue: !GetAtt Q.Arn"))
                         FUNCTION("ByTopic", EVENT("SNS", "Topic: !Ref T"))
                             FUNCTION("ByRule", EVENT("EventBridgeRule", "Pattern: {source: [aws.s3]}")));
    ck_assert_str_eq(problems(), "");
    post("/_lambdainvoke/occur/s3", "", "{\"bucket\":\"uploads\",\"key\":\"a.txt\"}");
    HAS(t.events, "Direct got ");
    HAS(t.events, "ByRule got ");
    ck_assert(!strstr(t.events, "ByQueue") && !strstr(t.events, "ByTopic"));
    post("/_lambdainvoke/occur/s3", "",
         "{\"bucket\":\"uploads\",\"key\":\"b.txt\",\"eventName\":\"ObjectCreated:Copy\"}");
    HAS(t.events, "ByQueue got ");
    post("/_lambdainvoke/occur/s3", "",
         "{\"bucket\":\"uploads\",\"key\":\"a.txt\",\"eventName\":\"ObjectRemoved:Delete\"}");
    HAS(t.events, "ByTopic got ");
}
END_TEST

START_TEST(test_a_dynamic_reference_goes_to_the_service_or_causes_a_warning)
{
    t.apply.service = _i ? other_service : NULL;
    load(HEAD FUNCTION("F", "Environment: {Variables: {AA: '{{resolve:ssm:/a}}'}}"));
    HAS(member("F", "Input"), _i ? "\"AA\":\"from SSM\"" : "\"AA\":\"{{resolve:ssm:/a}}\"");
    ck_assert_str_eq(
        problems(),
        _i ? ""
           : "~/template.yaml:4: warning: F: the dynamic reference {{resolve:ssm:/a}} is left unchanged: its service is not available\n");
}
END_TEST

START_TEST(test_a_resource_that_the_service_refuses_is_not_created)
{
    t.apply.service = other_service;
    load(HEAD RESOURCE("B", "S3::Bucket", "BucketName: refused"));
    ck_assert_str_eq(member("B", "IsCreated"), "false");
    HAS(problems(), "~/template.yaml:4: warning: B: CreateBucket: ");
}
END_TEST

/* A file with n lines or parts. `each` is followed by the number of the part and by `after`, unless after is NULL. */
typedef struct huge_file {
    const char *name, *head, *each, *after, *tail;
    int n;
    const char *error; /* NULL: the project can be read */
} huge_file;

#define X40 "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"
#define X160 X40 X40 X40 X40
#define X800 X160 X160 X160 X160 X160

static const huge_file huge_files[] = {
    { ".env", "A=", "${", NULL, "", 8000000, "longer than 64 KB" },
    { ".env", "A=\"", "${B:x", NULL, "}\"", 3000000, "longer than 64 KB" },
    { ".env", "A=\"", "\\\"", NULL, "", 8000000, "longer than 64 KB" },
    { ".env", "", X160, "=1\n", "", 90000, "too many variables" },
    { ".env", "A=" X800 "\n", "A=${A}${A}\n", NULL, "", 100, "longer than 64 KB" },
    { ".env", "A=" X800 "\nA=${A}${A}${A}${A}${A}${A}${A}${A}\nA=${A}${A}${A}${A}${A}${A}${A}${A}\n", "B", "=${A}\n",
      "", 1900, "limit of 16 MB" },
    { ".env", "", "A=${A}0123456789\n", NULL, "", 1999, NULL }, /* replaced values do not count */
    { "samconfig.toml", "", X800, "=1\n", "", 19000, NULL },
    { "samconfig.toml", "", "[" X800, "]\n", "", 19000, NULL },
    { "samconfig.toml", "", "[[" X800, "]]\n", "", 19000, NULL },
    { "samconfig.toml", "a={", X800, "=1,", "}", 19000, NULL },
    { "samconfig.toml", "", "[[a]]\n", NULL, "", 2000000, "too many keys" },
    { "samconfig.toml", "a=", "[", NULL, "", 8000000, "nested too deeply" },
    { "samconfig.toml", "a=\"\"\"", "\"\"\\u0041", NULL, "", 1000000, "no closing quote" },
    { "samconfig.toml", "default.global.parameters.parameter_overrides='''", "A=\" B=\\\" ", NULL, "'''", 300000,
      "more than 1000 entries" },
};

static void save_huge(const huge_file *huge, const char *mode)
{
    char path[2 * PATH_MAX];
    FILE *file;
    int i;

    snprintf(path, sizeof path, "%s/%s", t.folder, huge->name);
    file = fopen(path, mode);
    ck_assert(file != NULL);
    fputs(huge->head, file);
    for (i = 0; i < huge->n; i++) {
        fputs(huge->each, file);
        if (huge->after)
            fprintf(file, "%d%s", i, huge->after);
    }
    fputs(huge->tail, file);
    ck_assert_int_eq(fclose(file), 0);
    if (strcmp(huge->name, ".env") == 0)
        save("samconfig.toml", "default.global.parameters.env_vars = '.env'");
    save("template.yaml", HEAD FUNCTION("F", "InlineCode: x"));
}

/* This test and the next two check only the results. Quadratic work shows in the time that the suite takes. */
START_TEST(test_a_huge_file_is_read_or_refused)
{
    const huge_file *huge = &huge_files[_i];

    save_huge(huge, "w");
    ck_assert_int_eq(read_at("template.yaml"), huge->error ? LI_E_INVALID : LI_OK);
    if (huge->error)
        HAS(t.err.text, huge->error);
}
END_TEST

START_TEST(test_millions_of_references_are_looked_up_among_many_variables)
{
    save_huge(&(huge_file){ ".env", "", "V", "=\n", "V=\n", 1990, NULL }, "w");
    save_huge(&(huge_file){ ".env", "A=", "${V}", NULL, "\n", 4000000, NULL }, "a");
    ck_assert_int_eq(read_at("template.yaml"), LI_OK);
}
END_TEST

START_TEST(test_very_many_overrides_are_refused_for_their_size)
{
    save_huge(&(huge_file){ ".env", "{\"Parameters\":{", "\"V", "\":\"\",", "\"LAST\":\"\"}}", 300000, NULL }, "w");
    ck_assert_int_eq(read_at("template.yaml"), LI_OK);
    ck_assert_int_eq(li_project_apply(t.project, t.stack, &t.apply, &t.err), LI_E_INVALID);
    HAS(problems(), "at 'environment.variables' failed to satisfy constraint");
}
END_TEST

START_TEST(test_a_stack_follows_the_one_whose_layer_it_imports)
{
    char text[300];
    int version;

    save("cdk.out/App.template.json",
         "Resources:\n" RESOURCE(
             "F", "Lambda::Function",
             "Handler: a.b, Runtime: python3.13, Code: {ZipFile: x}, Layers: [!ImportValue Shared, other]"));
    for (version = 1; version <= 2; version++) {
        snprintf(text, sizeof text,
                 "Resources:\n" RESOURCE(
                     "L", "Lambda::LayerVersion",
                     "Content: {S3Key: '%d.zip'}") "Outputs: {O: {Value: !Ref L, Export: {Name: Shared}}}\n",
                 version);
        save("cdk.out/Base.template.json", text);
        snprintf(text, sizeof text, "cdk.out/%d.zip", version);
        save(text, "PK");
        load(NULL);
        if (version == 1)
            HAS(problems(), "~/cdk.out/App.template.json:2: warning: F: the layer other is not");
    }
    HAS(member("F", "Input"), "\"Layers\":[\"arn:aws:lambda:us-east-1:000000000000:layer:L:2\"]");
}
END_TEST

static const char *spoil_template(void *user, const char *name)
{
    (void)name;
    ++*(int *)user;
    save("template.yaml", "Resources: [");
    return "value";
}

/* The parameter is looked up between two passes over the template. */
START_TEST(test_a_save_during_a_read_does_not_mix_two_versions_of_a_template)
{
    const char *paths[] = { t.folder };
    int n_saves = 0;
    const li_private_project_input input = { paths, 1, spoil_template, &n_saves, NULL, NULL, 0 };

    save("template.yaml", "Parameters: {P: {Type: 'AWS::SSM::Parameter::Value<String>', Default: /p}}\n" HEAD RESOURCE(
                              "Jobs", "SQS::Queue", "QueueName: !Ref P"));
    ck_assert_msg(li_private_project_read(&input, &t.options, &t.project, &t.err) == LI_OK, "%s", t.err.text);
    ck_assert_int_eq(n_saves, 1);
}
END_TEST

START_TEST(test_the_keys_of_environment_variables_are_those_of_the_sam_cli)
{
    char path[2 * PATH_MAX];

    snprintf(path, sizeof path, "%s/env.json", t.folder);
    t.options.env_file = path;
    save("env.json",
         "{\"Mail/Inner/Send\": {\"VA\": \"path\"}, \"Send\": {\"VB\": \"id\"}, \"Ship\": {\"VC\": \"construct\"},"
         " \"Mail/Sent\": {\"VD\": \"none\"}}");
    save("mail.yaml", HEAD RESOURCE("Inner", "Serverless::Application", "Location: inner.yaml"));
    save("inner.yaml", HEAD FUNCTION("Send", ""));
    load(HEAD FUNCTION("Send", "") RESOURCE(
        "Mail", "Serverless::Application",
        "Location: mail.yaml") "  Ship1A2B: {Type: 'AWS::Serverless::Function', Metadata: {'aws:cdk:path': Shop/Ship/Resource}}\n");
    HAS(member("InnerSend", "Input"), "\"Variables\":{\"VA\":\"path\",\"VB\":\"id\"}");
    HAS(member("Send", "Input"), "\"Variables\":{\"VB\":\"id\"}");
    HAS(member("Ship1A2B", "Input"), "\"Variables\":{\"VC\":\"construct\"}");
    ck_assert_str_eq(problems(),
                     "~/env.json:0: warning: the key \"Mail/Sent\" matches no function, so its variables are not "
                     "set; use a logical ID, a function name, Stack/Function or Parameters\n");
}
END_TEST

Suite *suite_project(void);
Suite *suite_project(void)
{
    Suite *suite = suite_create("project");
    TCase *all = tcase_create("files");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_loop_test(all, test_a_folder_leads_to_its_template, 0, 8);
    tcase_add_test(all, test_the_serverless_frameworks_state_file_has_the_region);
    tcase_add_test(all, test_a_missing_template_is_a_problem_that_says_what_to_do);
    tcase_add_test(all, test_errors_are_described_with_their_lines);
    tcase_add_test(all, test_an_undeclared_parameter_is_an_error_that_lists_the_declared_ones);
    tcase_add_test(all, test_the_caller_takes_precedence_over_samconfig);
    tcase_add_test(all, test_a_test_takes_only_the_name_and_the_region_of_the_deployed_stack);
    tcase_add_test(all, test_the_stacks_of_cdk_share_exports_parameters_and_assets);
    tcase_add_test(all, test_the_stacks_of_cdk_do_not_share_a_logical_id);
    tcase_add_test(all, test_the_stacks_of_cdk_cannot_share_a_name_unless_one_is_a_leftover);
    tcase_add_test(all, test_the_description_says_where_each_code_is);
    tcase_add_test(all, test_the_described_urls_reach_the_functions);
    tcase_add_loop_test(all, test_iam_authorization_needs_a_caller_with_an_identity, 0, 2);
    tcase_add_test(all, test_the_server_does_not_serve_iam_authorization_even_with_a_caller);
    tcase_add_test(all, test_the_claims_of_a_caller_are_completed_and_checked);
    tcase_add_test(all, test_without_authorizers_each_route_takes_any_caller);
    tcase_add_test(all, test_a_resource_has_aliases_unless_they_are_ambiguous);
    tcase_add_test(all, test_the_described_names_are_those_that_the_template_gives_to_functions);
    tcase_add_test(all, test_the_problems_of_an_apply_replace_those_of_the_last);
    tcase_add_loop_test(all, test_a_table_s_stream_and_a_queue_stay_local, 0, 2);
    tcase_add_loop_test(all, test_a_stream_is_found_whatever_date_its_arn_has, 0, 2);
    tcase_add_loop_test(all, test_an_upload_fires_every_kind_of_notification, 0, 2);
    tcase_add_loop_test(all, test_a_dynamic_reference_goes_to_the_service_or_causes_a_warning, 0, 2);
    tcase_add_test(all, test_a_resource_that_the_service_refuses_is_not_created);
    tcase_add_loop_test(all, test_a_huge_file_is_read_or_refused, 0, sizeof huge_files / sizeof huge_files[0]);
    tcase_add_test(all, test_millions_of_references_are_looked_up_among_many_variables);
    tcase_add_test(all, test_very_many_overrides_are_refused_for_their_size);
    tcase_add_test(all, test_a_stack_follows_the_one_whose_layer_it_imports);
    tcase_add_test(all, test_the_keys_of_environment_variables_are_those_of_the_sam_cli);
    tcase_add_test(all, test_a_save_during_a_read_does_not_mix_two_versions_of_a_template);
    suite_add_tcase(suite, all);
    return suite;
}
