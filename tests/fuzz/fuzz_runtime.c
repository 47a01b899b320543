/* fuzz_runtime.c - runtimes that do anything at any time. Each line of the input does one thing, by its first byte: i
 * invokes, s invokes and reads pieces, r reads on, x ends the program, l prints, t lets a second pass, c opens a
 * request and leaves it in its body, and anything else is a whole request, "METHOD TARGET" and, behind a tab each, its
 * headers and its body. In a target @ is the id of the last event. All callers and all requests must have been answered
 * once at the end. */
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/runtime.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { MAX_OPEN = 4, MAX_HEADERS = 8 };

static struct {
    li_engine *engine;
    li_clock *clock;
    li_runtime *runtime; /* retained; NULL: none was started yet */
    li_stream *reader;
    li_runtime_request *open[MAX_OPEN];
    int n_open;
    int n_begun, n_answered, n_called, n_done, n_chunks;
    char id[LI_ID_TEXT_SIZE];
} f;

static int32_t start(void *user, li_runtime *runtime, li_init *init, void **program)
{
    (void)user, (void)init;
    if (f.runtime)
        li_runtime_release(f.runtime);
    li_runtime_retain(runtime);
    f.runtime = *program = runtime;
    return LI_DONE;
}

static void stop(void *user, void *program, int32_t reason)
{
    (void)user, (void)program, (void)reason;
}

static void respond(void *user, const li_api_response *response)
{
    uint32_t i;

    (void)user;
    f.n_answered++;
    for (i = 0; i < response->n_headers; i++)
        if (strcmp(response->headers[i].name.ptr, "Lambda-Runtime-Aws-Request-Id") == 0)
            snprintf(f.id, sizeof f.id, "%s", response->headers[i].value.ptr);
}

static void ready(void *user)
{
    (void)user;
}

static void done(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    (void)user, (void)status, (void)result, (void)err;
    f.n_done++;
}

static int32_t chunk(void *user, const char *data, size_t len)
{
    (void)user, (void)data, (void)len;
    return ++f.n_chunks % 3 == 0 ? LI_STREAM_FULL : LI_STREAM_MORE;
}

static void read_pieces(void)
{
    li_stream_caller caller = LI_STREAM_CALLER_INIT;

    caller.chunk = chunk;
    caller.done = done;
    li_stream_release(f.reader);
    f.reader = NULL;
    f.n_called += li_invoke_stream(f.engine, "f", LI_Z, "{}", 2, NULL, &caller, &f.reader) == LI_OK;
}

/* The next field of a line, which ends at a tab. */
static li_slice field(char **at, char end)
{
    char *from = *at;
    size_t len = 0;

    while (from[len] && from[len] != end)
        len++;
    *at = from + len + (from[len] != '\0');
    return (li_slice){ from, len };
}

static void request(char *line, int is_left_open)
{
    li_api_header headers[MAX_HEADERS];
    li_runtime_request *made;
    li_api_request head;
    char target[256];
    li_slice text;
    char *mark;

    memset(&head, 0, sizeof head);
    head.size = sizeof head;
    head.method = field(&line, ' ');
    text = field(&line, '\t');
    mark = memchr(text.ptr, '@', text.len);
    if (mark)
        snprintf(target, sizeof target, "%.*s%s%.*s", (int)(mark - text.ptr), text.ptr, f.id,
                 (int)(text.ptr + text.len - mark - 1), mark + 1);
    head.target = mark ? li_z(target) : text;
    head.headers = headers;
    head.ready = ready;
    while (head.n_headers < MAX_HEADERS && strchr(line, '\t')) {
        char *end = strchr(line, '\t');

        *end = '\0';
        headers[head.n_headers].name = field(&line, ':');
        headers[head.n_headers++].value = li_z(line);
        line = end + 1;
    }
    if (!f.runtime || li_runtime_begin(f.runtime, &head, respond, NULL, &made) != LI_OK)
        return;
    f.n_begun++;
    if (is_left_open && f.n_open < MAX_OPEN) {
        f.open[f.n_open++] = made;
        li_runtime_add(made, line, strlen(line));
        return;
    }
    if (li_runtime_add(made, line, strlen(line)) == LI_E_WOULD_BLOCK) {
        li_stream_resume(f.reader);
        li_engine_run_until_idle(f.engine, NULL);
    }
    li_runtime_end(made, headers, head.n_headers, 1);
}

static void take(char *line)
{
    switch (line[0]) {
    case 'i':
        f.n_called += li_invoke_begin(f.engine, "f", LI_Z, "{\"a\":1}", LI_Z, NULL, done, NULL) == LI_OK;
        break;
    case 's':
        read_pieces();
        break;
    case 'r':
        if (f.reader)
            li_stream_resume(f.reader);
        break;
    case 'x':
        if (f.runtime)
            li_runtime_exited(f.runtime, line[1] % 4 - 2, line[1] == 'm');
        break;
    case 'l':
        if (f.runtime)
            li_runtime_log(f.runtime, line, LI_Z);
        break;
    case 't':
        li_clock_advance(f.clock, LI_SECOND_NS, NULL);
        break;
    case 'c':
        request(line + 1, 1);
        break;
    default:
        request(line, 0);
    }
    li_engine_run_until_idle(f.engine, NULL);
}

static int begin(li_runtimes **runtimes)
{
    li_clock_virtual_options clock = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    li_runtimes_options options = LI_RUNTIMES_OPTIONS_INIT;
    li_engine_options engine = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    memset(&f, 0, sizeof f);
    clock.watchdog_ms = 0;
    options.start = start;
    options.stop = stop;
    spec.name = li_z("f");
    spec.binding = li_z("proc:");
    if (li_clock_virtual_new(NULL, &clock, &f.clock) != LI_OK)
        return -1;
    engine.clock = f.clock;
    return li_engine_new(&f.engine, &engine, NULL) == LI_OK &&
                   li_runtimes_new(f.engine, &options, runtimes, NULL) == LI_OK &&
                   li_function_create(f.engine, &spec, NULL, NULL) == LI_OK
               ? 0
               : -1;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = malloc(size + 1), *line, *next;
    li_runtimes *runtimes;
    size_t i;

    if (!text || begin(&runtimes) != 0)
        abort();
    for (i = 0; i < size; i++)
        text[i] = data[i] ? (char)data[i] : ' ';
    text[size] = '\0';
    for (line = text; line; line = next) {
        next = strchr(line, '\n');
        if (next)
            *next++ = '\0';
        take(line);
    }
    while (f.n_open > 0)
        li_runtime_end(f.open[--f.n_open], NULL, 0, 0);
    li_clock_advance(f.clock, 7200 * LI_SECOND_NS, NULL);
    if (f.n_done != f.n_called || li_engine_free(f.engine) != LI_OK)
        abort();
    li_stream_release(f.reader);
    if (f.runtime)
        li_runtime_release(f.runtime);
    li_runtimes_free(runtimes);
    if (f.n_answered != f.n_begun)
        abort();
    li_clock_free(f.clock);
    free(text);
    return 0;
}
