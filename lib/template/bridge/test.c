/* test.c - loads a project into a test of lambdainvoke/test.h. It uses a bridge, as the packages do, and passes the
 * project's description to lib/kit. */
#include <lambdainvoke/test.h>

#include "base/options.h"
#include "base/slice.h"
#include "template/bridge/bridge.h"

typedef struct tested_project {
    li_private_test_project base;
    li_api *api;
    li_private_bridge *bridge;
} tested_project;

/* ---- what the kit calls */

typedef struct test_request {
    li_trigger_answered done;
    void *user;
} test_request;

static void pass_response(void *user, const li_api_response *response)
{
    test_request *request = user;
    const li_trigger_answer answer = { .size = sizeof answer,
                                       .status = response->status,
                                       .headers = (const void *)response->headers,
                                       .n_headers = response->n_headers,
                                       .body = response->body.ptr,
                                       .body_len = response->body.len };

    request->done(request->user, &answer);
    free(request);
}

/* li_api_header and li_trigger_header have the same members. */
static li_status send_test_request(li_private_test_project *project, const li_http_occurrence *given,
                                   li_trigger_answered done, void *user)
{
    const li_api_request request = { .size = sizeof request,
                                     .method = given->method,
                                     .target = given->target,
                                     .headers = (const void *)given->headers,
                                     .n_headers = given->n_headers,
                                     .body = given->body,
                                     .peer = lii_measured(given->source_ip),
                                     .caller = given->caller };
    test_request *waiting = malloc(sizeof *waiting);
    li_status status;

    if (!waiting)
        return LI_E_NOMEM;
    *waiting = (test_request){ done, user };
    status = li_api_handle(((tested_project *)project)->api, &request, pass_response, waiting);
    if (status != LI_OK)
        free(waiting);
    return status;
}

static void tested_project_close(li_private_test_project *project)
{
    li_api_free(((tested_project *)project)->api);
}

static void tested_project_free(li_private_test_project *project)
{
    li_private_bridge_free(((tested_project *)project)->bridge);
    free(project);
}

static li_private_test_project *tested_project_new(li_engine *test)
{
    tested_project *p = calloc(1, sizeof *p);

    if (!p)
        return NULL;
    p->base = (li_private_test_project){ send_test_request, tested_project_close, tested_project_free };
    if (li_api_new(test, NULL, &p->api) == LI_OK && li_private_bridge_new(test, p->api, &p->bridge) == LI_OK)
        return &p->base;
    li_api_free(p->api);
    free(p);
    return NULL;
}

/* ---- loading */

li_status li_test_options_init(li_test_options *options, size_t size)
{
    return lii_sized_init(options, size);
}

static li_status write_read_message(const char *path, const li_test_options *options, lii_buf *out)
{
    lii_json_writer w;

    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    lii_json_key(&w, "Read");
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "Path", path, LI_Z);
    lii_json_key(&w, "MorePaths");
    lii_json_open(&w, '[');
    for (size_t i = 0; i < options->n_more_paths; i++)
        lii_json_string(&w, options->more_paths[i], LI_Z);
    lii_json_close(&w, ']');
    lii_json_member_string(&w, "Permissions", options->flags & LI_TEST_ENFORCE_PERMISSIONS ? "enforce" : "warn", LI_Z);
    lii_json_key(&w, "Calls");
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "Queue", "add_queue(\"NAME\").arn(), or in C li_local_queue_add", LI_Z);
    lii_json_member_string(&w, "Stream", "add_stream(\"NAME\").arn(), or in C li_local_stream_new", LI_Z);
    lii_json_member_string(&w, "Table", "add_table_stream(\"NAME\").arn(), or in C li_local_table_new", LI_Z);
    lii_json_close(&w, '}');
    lii_json_member_bool(&w, "LocalEvents", 1);
    lii_json_member_bool(&w, "NoAuthorizers", (options->flags & LI_TEST_NO_AUTHORIZERS) != 0);
    lii_json_key(&w, "Parameters");
    lii_json_open(&w, '[');
    for (size_t i = 0; i < options->n_parameters; i++)
        lii_json_string(&w, options->parameters[i], LI_Z);
    lii_buf_add_z(out, "]}}");
    return lii_buf_add_byte(out, '\0');
}

static li_status read_and_apply(li_engine *test, li_private_bridge *bridge, const char *message, li_error *err)
{
    lii_buf reply;
    const li_writer writer = { lii_write_to_buf, &reply };
    li_status status;

    lii_buf_init(&reply, &lii_malloc_allocator);
    status = li_private_bridge_call(bridge, message, &writer, err);
    if (status == LI_OK) {
        lii_buf_clear(&reply);
        status = li_private_bridge_call(bridge, "{\"Apply\":{}}", &writer, err);
    }
    if ((status == LI_OK || status == LI_E_INVALID) && reply.len > 0)
        li_private_test_add_problems(test, lii_piece(reply.data, reply.len));
    if (status == LI_OK && li_private_test_add_resources(test, lii_piece(reply.data, reply.len)) != LI_OK)
        status = lii_no_memory(err, "a project");
    lii_buf_fini(&reply);
    return status;
}

li_status li_test_load(li_engine *test, const char *path, const li_test_options *given, li_error *err)
{
    const uint32_t known_flags = LI_TEST_NO_AUTHORIZERS | LI_TEST_ENFORCE_PERMISSIONS;
    li_private_test_project **project = li_private_test_get_project(test, err);
    li_test_options options = LI_TEST_OPTIONS_INIT;
    li_status status;
    lii_buf message;

    if (!project)
        return LI_E_MISUSE;
    status = lii_options_read(&options, sizeof options, given, "li_test_options", err);
    if (status != LI_OK)
        return status;
    if (!path || (options.n_parameters > 0 && !options.parameters))
        return lii_is_null(err, "path or parameters");
    if (options.n_more_paths > 0 && !options.more_paths)
        return lii_is_null(err, "more_paths");
    if (options.flags & ~known_flags)
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_OPTIONS_UNKNOWN, "flags", "unknown flags: 0x%x", options.flags);
    if (!*project)
        *project = tested_project_new(test);
    lii_buf_init(&message, &lii_malloc_allocator);
    if (*project && write_read_message(path, &options, &message) == LI_OK)
        status = read_and_apply(test, ((tested_project *)*project)->bridge, message.data, err);
    else
        status = lii_no_memory(err, "a project");
    lii_buf_fini(&message);
    return status;
}

static void take_region_and_account(const li_project *project, li_engine_options *engine)
{
    if (li_project_get_region(project)[0])
        engine->region = li_z(li_project_get_region(project));
    else if (li_project_get_cdk_region(project)[0])
        engine->region = li_z(li_project_get_cdk_region(project));
    if (li_project_get_cdk_account(project)[0])
        engine->account = li_z(li_project_get_cdk_account(project));
}

/* li_test_load reports the errors of the project's files. */
li_status li_test_open(li_engine **test, const char *path, const li_test_options *options, li_error *err)
{
    const li_private_project_input input = { .paths = &path, .n_paths = 1, .skips_deploy = 1 };
    li_project_options only_config = LI_PROJECT_OPTIONS_INIT;
    li_engine_options engine = LI_ENGINE_OPTIONS_INIT;
    li_project *project = NULL;
    li_status status;

    only_config.flags = LI_PROJECT_CONFIG_ONLY;
    if (path && li_private_project_read(&input, &only_config, &project, NULL) == LI_OK)
        take_region_and_account(project, &engine);
    status = li_test_new(test, &engine, err);
    li_project_free(project);
    if (status != LI_OK)
        return status;
    status = li_test_load(*test, path, options, err);
    if (status != LI_OK) {
        li_test_free(*test);
        *test = NULL;
    }
    return status;
}
