/* fuzz_extension.c - requests of the Extensions API, the Telemetry API and the Logs API, in any order and between
 * invocations. Each execution environment has the external extension "e". The first byte of each line of the input says
 * what happens:
 *
 *   i  an invocation                         n  the runtime asks for its next event
 *   a  the runtime responds                  x  the runtime's process exits
 *   k  the process of "e" exits              t  a second passes
 *
 * Any other line is a request: "METHOD TARGET" and, each after a tab, its headers and its body. A header whose value is
 * @ gets the identifier of the last registration, and one whose value is ^ that of the registration before it.
 *
 * Subscriptions go to the server's parser (server/runtime/telemetry.c). Its buffer is closed from the start, so that no
 * subscriber is started and nothing connects to a port that the input names. Every request must get one response, and
 * every response body and platform event must be valid JSON. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "json/scan.h"
#include "server/runtime/runtime.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { HEADERS_MOST = 8 };

static struct {
    li_engine *engine;
    li_clock *clock;
    li_runtimes *runtimes;
    li_runtime *runtime; /* the newest one; retained */
    li_runtime *stopped; /* its extensions are still to be shut down; retained */
    telemetry telemetry;
    int n_requests, n_responses, n_invoked, n_done;
    char request_id[LI_ID_TEXT_SIZE];
    char identifier[LI_ID_TEXT_SIZE], identifier_before[LI_ID_TEXT_SIZE];
} f;

static void require(int condition)
{
    if (!condition)
        abort();
}

/* ---- the server's side */

static li_status subscribe(void *user, const char *name, int32_t api, const char *json, size_t len, li_error *err)
{
    (void)user;
    require(telemetry_subscribe(&f.telemetry, name, api, json, len, err) != LI_OK);
    if (strstr(err->text, "is shutting down")) /* it is valid, and only the closed buffer has refused it */
        return LI_OK;
    return LI_E_VALIDATION;
}

static void record(void *user, const char *type, const char *json, size_t len)
{
    (void)user;
    (void)type;
    require(lii_json_validate(json, len, NULL) == LI_OK);
}

static void flushed(void *user)
{
    (void)user;
}

static int32_t start(void *user, li_runtime *runtime, li_init *init, void **program)
{
    static const char *const names[] = { "e", NULL };
    li_extension_options options = LI_EXTENSION_OPTIONS_INIT;

    (void)user;
    options.names = names;
    options.subscribe = subscribe;
    options.record = record;
    require(li_runtime_set_extensions(runtime, init, &options, NULL) == LI_OK);
    li_runtime_retain(runtime);
    li_runtime_release(f.runtime);
    f.runtime = runtime;
    li_runtime_retain(runtime); /* until stop */
    *program = runtime;
    return LI_DONE;
}

/* The extensions of a stopped environment may send requests until the next one is stopped. */
static void kill_stopped_extension(void)
{
    if (!f.stopped)
        return;
    li_runtime_extension_exited(f.stopped, "e", 0);
    li_runtime_release(f.stopped);
    f.stopped = NULL;
}

static void stop(void *user, void *program, int32_t reason)
{
    (void)user;
    (void)reason;
    kill_stopped_extension();
    f.stopped = program;
    li_runtime_shut_down_extensions(f.stopped, 2000);
}

/* ---- the clients' side */

static void respond(void *user, const li_api_response *response)
{
    uint32_t i;

    (void)user;
    f.n_responses++;
    require(response->status >= 200 && response->status <= 500);
    if (response->body.len > 0 && response->body.ptr[0] == '{')
        require(lii_json_validate(response->body.ptr, response->body.len, NULL) == LI_OK);
    for (i = 0; i < response->n_headers; i++) {
        const li_api_header *header = &response->headers[i];

        if (strcmp(header->name.ptr, "Lambda-Runtime-Aws-Request-Id") == 0)
            snprintf(f.request_id, sizeof f.request_id, "%s", header->value.ptr);
        if (strcmp(header->name.ptr, "Lambda-Extension-Identifier") == 0) {
            memcpy(f.identifier_before, f.identifier, sizeof f.identifier);
            snprintf(f.identifier, sizeof f.identifier, "%s", header->value.ptr);
        }
    }
}

static void done(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    (void)user;
    (void)status;
    (void)result;
    (void)err;
    f.n_done++;
}

/* Returns the text before the separator, and moves *rest past it. */
static char *cut(char **rest, char separator)
{
    char *field = *rest;
    char *end = strchr(field, separator);

    if (end) {
        *end = '\0';
        *rest = end + 1;
    } else {
        *rest = field + strlen(field);
    }
    return field;
}

static li_api_header read_header(char *text)
{
    li_api_header header;

    header.name = li_z(cut(&text, ':'));
    if (strcmp(text, "@") == 0)
        header.value = li_z(f.identifier);
    else if (strcmp(text, "^") == 0)
        header.value = li_z(f.identifier_before);
    else
        header.value = li_z(text);
    return header;
}

static void send_request(char *line)
{
    li_api_header headers[HEADERS_MOST];
    li_api_request head = { .size = sizeof head };
    li_runtime_request *request;
    size_t half;

    head.method = li_z(cut(&line, ' '));
    head.target = li_z(cut(&line, '\t'));
    head.headers = headers;
    while (head.n_headers < HEADERS_MOST && strchr(line, '\t'))
        headers[head.n_headers++] = read_header(cut(&line, '\t'));
    if (!f.runtime)
        return;
    require(li_runtime_begin(f.runtime, &head, respond, NULL, &request) == LI_OK);
    f.n_requests++;
    half = strlen(line) / 2;
    li_runtime_add(request, line, half);
    li_runtime_add(request, line + half, strlen(line + half));
    li_runtime_end(request, NULL, 0, 1);
}

static void take_line(char *line)
{
    char request[200];

    switch (line[0]) {
    case 'i':
        if (li_invoke_begin(f.engine, "f", LI_Z, "{}", LI_Z, NULL, done, NULL) == LI_OK)
            f.n_invoked++;
        break;
    case 'n':
        strcpy(request, "GET /2018-06-01/runtime/invocation/next");
        send_request(request);
        break;
    case 'a':
        snprintf(request, sizeof request, "POST /2018-06-01/runtime/invocation/%s/response\t{}", f.request_id);
        send_request(request);
        break;
    case 'x':
        if (f.runtime)
            li_runtime_exited(f.runtime, 1, 0);
        break;
    case 'k':
        if (f.runtime)
            li_runtime_extension_exited(f.runtime, "e", 1);
        break;
    case 't':
        li_clock_advance(f.clock, LI_SECOND_NS, NULL);
        break;
    default:
        send_request(line);
    }
    li_engine_run_until_idle(f.engine, NULL);
}

static void set_up(void)
{
    li_clock_virtual_options clock = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    li_runtimes_options options = LI_RUNTIMES_OPTIONS_INIT;
    li_engine_options engine = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    memset(&f, 0, sizeof f);
    telemetry_init(&f.telemetry, 1);
    telemetry_close(&f.telemetry, flushed, NULL);
    clock.watchdog_ms = 0;
    require(li_clock_virtual_new(NULL, &clock, &f.clock) == LI_OK);
    engine.clock = f.clock;
    require(li_engine_new(&f.engine, &engine, NULL) == LI_OK);
    options.start = start;
    options.stop = stop;
    require(li_runtimes_new(f.engine, &options, &f.runtimes, NULL) == LI_OK);
    spec.name = li_z("f");
    spec.binding = li_z("proc:");
    require(li_function_create(f.engine, &spec, NULL, NULL) == LI_OK);
}

static void tear_down(void)
{
    li_clock_advance(f.clock, 7200 * LI_SECOND_NS, NULL);
    require(f.n_done == f.n_invoked);
    require(li_engine_free(f.engine) == LI_OK);
    kill_stopped_extension();
    li_runtime_release(f.runtime);
    li_runtimes_free(f.runtimes);
    require(f.n_responses == f.n_requests);
    li_clock_free(f.clock);
    telemetry_fini(&f.telemetry);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = malloc(size + 1);
    char *rest = text;
    size_t i;

    require(text != NULL);
    for (i = 0; i < size; i++)
        text[i] = data[i] ? (char)data[i] : ' ';
    text[size] = '\0';
    set_up();
    while (*rest)
        take_line(cut(&rest, '\n'));
    tear_down();
    free(text);
    return 0;
}
