#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/runtime.h>
#include <stdio.h>
#include <string.h>

static li_runtime *started;

/* A host opens a port for the runtime here, and starts the program with AWS_LAMBDA_RUNTIME_API=127.0.0.1:PORT. */
static int32_t start(void *user, li_runtime *runtime, li_init *init, void **program)
{
    (void)user;
    (void)program;
    printf("start %s\n", li_init_get_function_name(init));
    started = runtime;
    return LI_DONE;
}

static void stop(void *user, void *program, int32_t reason)
{
    (void)user;
    (void)program;
    (void)reason;
    puts("stop");
}

static void respond(void *user, const li_api_response *response)
{
    char *id = user;
    uint32_t i;

    printf("%d %.*s\n", response->status, (int)response->body.len, response->body.ptr);
    for (i = 0; i < response->n_headers; i++)
        if (strcmp(response->headers[i].name.ptr, "Lambda-Runtime-Aws-Request-Id") == 0)
            snprintf(id, 37, "%s", response->headers[i].value.ptr);
}

/* What a server does with a request that comes to the port. */
static void ask(const char *method, const char *target, const char *body, char *id)
{
    li_runtime_request *request;
    li_api_request head;

    memset(&head, 0, sizeof head);
    head.size = sizeof head;
    head.method = li_z(method);
    head.target = li_z(target);
    if (li_runtime_begin(started, &head, respond, id, &request) != LI_OK)
        return;
    li_runtime_add(request, body, strlen(body));
    li_runtime_end(request, NULL, 0, 1);
}

static void done(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    (void)user;
    (void)err;
    if (result)
        printf("%s %.*s\n", li_status_name(status), (int)result->payload_len, result->payload);
    else
        puts(li_status_name(status));
}

int main(void)
{
    li_runtimes_options options = LI_RUNTIMES_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_runtimes *runtimes;
    li_engine *engine;
    char id[37], target[100];

    options.start = start;
    options.stop = stop;
    spec.name = li_z("hello");
    spec.binding = li_z("proc:");
    if (li_engine_new(&engine, NULL, NULL) != LI_OK || li_runtimes_new(engine, &options, &runtimes, NULL) != LI_OK ||
        li_function_create(engine, &spec, NULL, NULL) != LI_OK)
        return 1;
    li_invoke_begin(engine, "hello", LI_Z, "{\"a\":1}", LI_Z, NULL, done, NULL);
    li_engine_run_until_idle(engine, NULL);
    ask("GET", "/2018-06-01/runtime/invocation/next", "", id); /* is answered when there is an event */
    li_engine_run_until_idle(engine, NULL);
    snprintf(target, sizeof target, "/2018-06-01/runtime/invocation/%s/response", id);
    ask("POST", target, "\"hello\"", id);
    li_engine_run_until_idle(engine, NULL);
    li_engine_free(engine);
    li_runtimes_free(runtimes);
    return 0;
}
