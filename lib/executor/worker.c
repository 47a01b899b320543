/* worker.c - the program's side: calls come by the standard input, and a function of this process answers them. */
#include "base/os.h"

#ifdef LII_HAVE_EXECUTOR

#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/process.h>

#include "base/relayed.h"
#include "base/slice.h"
#include "executor/wire.h"

/* "NAME REQUEST-ID: what the handler said": its last part alone; the other side knows the rest. */
static void print(void *self, int32_t level, const char *text, size_t len)
{
    const char *said = memmem(text, len, ": ", 2);
    struct iovec line[2] = { { NULL, 0 }, { (void *)(uintptr_t)"\n", 1 } };

    (void)self;
    (void)level;
    said = said ? said + 2 : text;
    line[0].iov_base = (void *)(uintptr_t)said;
    line[0].iov_len = (size_t)(text + len - said);
    (void)!writev(STDOUT_FILENO, line, 2);
}

const li_logger *li_worker_logger(void)
{
    static const li_logger_ops ops = { sizeof ops, 1, 0, "worker", print };
    static const li_logger logger = { &ops, NULL };

    return &logger;
}

static int answer(li_engine *engine, li_slice function, const lii_wire *call, const char *parts,
                  li_invoke_result *result)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_slice out[LII_WIRE_PARTS] = { { NULL, 0 } };
    lii_wire head;

    memset(&head, 0, sizeof head);
    options.client_context = lii_slice(parts + call->len[0] + 1, call->len[1]);
    options.trace = lii_slice(parts + call->len[0] + call->len[1] + 2, call->len[2]);
    options.flags = LI_INVOKE_TRUSTED | LI_INVOKE_WITH_ID;
    options.request_id = call->id;
    if (li_invoke(engine, function.ptr, function.len, parts, call->len[0], &options, result, &err) == LI_OK) {
        out[0] = lii_slice(result->payload, result->payload_len);
        head.function_error = result->function_error;
    } else {
        print(NULL, 0, err.text, strlen(err.text));
        out[0] = LII_S(
            "{\"errorType\":\"Runtime.Unknown\",\"errorMessage\":\"The worker process could not call the handler; see the "
            "function logs\"}");
        head.function_error = LI_FUNCTION_ERROR_UNHANDLED;
    }
    head.len[0] = out[0].len;
    return lii_wire_write(STDIN_FILENO, &head, out, -1);
}

int32_t li_worker_main(li_engine *engine, const char *function, size_t function_len)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    li_slice name = lii_slice(function, function_len);
    lii_wire call;
    lii_buf parts;
    int failed = 0;

    lii_relayed_begin();
    lii_buf_init(&parts, &lii_malloc_allocator);
    while (!failed && lii_wire_read(STDIN_FILENO, &call, &parts, -1) == 1)
        failed = answer(engine, name, &call, parts.data, &result);
    lii_buf_fini(&parts);
    li_invoke_result_fini(&result);
    return failed ? 1 : 0;
}

#endif
