/* ask.h - an engine with its API for fuzzers: asked once, it has to answer once, and well-formed. */
#ifndef TESTS_FUZZ_ASK_H
#define TESTS_FUZZ_ASK_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/api.h>
#include <lambdainvoke/lambdainvoke.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

typedef struct asked {
    li_clock *clock;
    li_engine *engine;
    li_api *api;
    int n_answers, status;
    char body[1 << 16];
    size_t len;
} asked;

#define MUST(condition) ((condition) ? (void)0 : (fprintf(stderr, "%s:%d: not so: %s\n", __FILE__, __LINE__, #condition), abort()))

static inline void ask_begin(asked *a, const li_api_options *options, const char *name, li_handler handler, void *user)
{
    li_engine_options of_engine = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    a->n_answers = 0;
    MUST(li_clock_virtual_new(NULL, NULL, &a->clock) == LI_OK);
    of_engine.clock = a->clock;
    MUST(li_engine_new(&a->engine, &of_engine, NULL) == LI_OK);
    spec.name = li_z(name);
    spec.handler = handler;
    spec.user = user;
    MUST(li_function_register(a->engine, &spec, NULL, NULL) == LI_OK);
    MUST(li_api_new(a->engine, options, &a->api) == LI_OK);
}

static inline void ask_answered(void *user, const li_api_response *response)
{
    asked *a = user;
    uint32_t i;

    a->n_answers++;
    a->status = response->status;
    a->len = response->body.len < sizeof a->body ? response->body.len : sizeof a->body - 1;
    memcpy(a->body, response->body.ptr, a->len);
    a->body[a->len] = '\0';
    MUST(response->status >= 200 && response->status < 600);
    for (i = 0; i < response->n_headers; i++) {
        li_slice name = response->headers[i].name, value = response->headers[i].value;

        MUST(name.ptr[0] && !strpbrk(name.ptr, "\r\n: ") && !strpbrk(value.ptr, "\r\n"));
    }
}

/* What is not answered at once is within a day, as what waits for a function. */
static inline void ask(asked *a, const li_api_request *request)
{
    uint64_t left = 0;

    a->n_answers = 0;
    MUST(li_api_handle(a->api, request, ask_answered, a) == LI_OK);
    li_engine_run_until_idle(a->engine, NULL);
    if (a->n_answers == 0)
        li_clock_advance(a->clock, UINT64_C(86400000000000), &left);
    MUST(a->n_answers == 1);
}

static inline void ask_end(asked *a)
{
    MUST(li_api_free(a->api) == LI_OK);
    li_engine_stop(a->engine, 0, NULL, NULL);
    MUST(li_engine_free(a->engine) == LI_OK);
    li_clock_free(a->clock);
}

/* "METHOD TARGET", lines with headers, an empty line, and the body. The texts are those of data, which is written
 * into. */
static inline int ask_read(char *data, size_t size, li_api_header *headers, size_t max, li_api_request *request)
{
    char *line = data, *end = data + size, *stop, *middle;

    memset(request, 0, sizeof *request);
    request->size = sizeof *request;
    request->headers = headers;
    for (; line < end && (stop = memchr(line, '\n', (size_t)(end - line))) != NULL && stop > line; line = stop + 1) {
        middle = memchr(line, request->method.ptr ? ':' : ' ', (size_t)(stop - line));
        if (!middle || middle + 1 == stop || memchr(line, '\0', (size_t)(stop - line)))
            return 0;
        if (!request->method.ptr) {
            request->method = (li_slice){ line, (size_t)(middle - line) };
            request->target = (li_slice){ middle + 1, (size_t)(stop - middle) - 1 };
        } else if (request->n_headers < max) {
            headers[request->n_headers].name = (li_slice){ line, (size_t)(middle - line) };
            headers[request->n_headers++].value = (li_slice){ middle + 1, (size_t)(stop - middle) - 1 };
        }
    }
    if (line < end && *line == '\n')
        line++;
    request->body = (li_slice){ line, (size_t)(end - line) };
    return request->method.ptr != NULL;
}

#endif
