/* call.c - the calls of a test that have a response. The kit keeps a copy of it, so that the test frees nothing. */
#include <stdlib.h>

#include "kit/kit.h"

static void kit_call_free(lii_kit_call *call)
{
    lii_buf_fini(&call->texts);
    lii_buf_fini(&call->headers);
    free(call);
}

void lii_kit_calls_free(lii_kit *kit)
{
    while (kit->calls) {
        lii_kit_call *call = kit->calls;

        kit->calls = call->next;
        kit_call_free(call);
    }
}

static void free_other_calls(lii_kit *kit, const lii_kit_call *current)
{
    lii_kit_call **link = &kit->calls;

    while (*link) {
        lii_kit_call *call = *link;

        if (call != current && call->has_response && call->has_returned) {
            *link = call->next;
            kit_call_free(call);
        } else {
            link = &call->next;
        }
    }
}

lii_kit_call *lii_kit_call_new(lii_kit *kit)
{
    lii_kit_call *call = calloc(1, sizeof *call);

    if (!call)
        return NULL;
    lii_buf_init(&call->texts, &lii_malloc_allocator);
    lii_buf_init(&call->headers, &lii_malloc_allocator);
    call->next = kit->calls;
    kit->calls = call;
    return call;
}

/* The buffer has room for it, so earlier copies do not move. */
static li_slice keep_text(lii_buf *texts, li_slice text)
{
    li_slice copy = lii_piece(texts->data + texts->len, lii_measured(text).len);

    lii_buf_add(texts, text.ptr, copy.len);
    lii_buf_add_byte(texts, '\0');
    return copy;
}

void lii_kit_call_answered(void *user, const li_trigger_answer *answer)
{
    lii_kit_call *call = user;
    size_t size = answer->body_len + 1;

    call->has_response = 1;
    call->n_matched = answer->n_matched;
    for (size_t i = 0; i < answer->n_headers; i++)
        size += lii_measured(answer->headers[i].name).len + lii_measured(answer->headers[i].value).len + 2;
    if (lii_buf_reserve(&call->texts, size) != LI_OK)
        return;
    for (size_t i = 0; i < answer->n_headers; i++) {
        li_trigger_header header;

        header.name = keep_text(&call->texts, answer->headers[i].name);
        header.value = keep_text(&call->texts, answer->headers[i].value);
        lii_buf_add(&call->headers, &header, sizeof header);
    }
    call->response = (li_test_response){ .size = sizeof call->response,
                                         .body = keep_text(&call->texts, lii_piece(answer->body, answer->body_len)).ptr,
                                         .body_len = answer->body_len,
                                         .headers = (const void *)call->headers.data,
                                         .n_headers = answer->n_headers,
                                         .status = answer->status,
                                         .function_error = answer->function_error };
}

/* Earlier responses are freed last, and not in a handler, because one may be the argument of the call that runs. */
li_status lii_kit_call_wait(lii_kit *kit, lii_kit_call *call, li_status status, const li_test_response **response,
                            li_error *err)
{
    if (status == LI_OK)
        status = lii_kit_await(kit, &call->has_response, err);
    else
        call->has_response = 1;
    if (kit->running.len == 0)
        free_other_calls(kit, call);
    call->has_returned = 1;
    if (call->texts.status != LI_OK || call->headers.status != LI_OK)
        status = lii_no_memory(err, "a response");
    status = lii_kit_finish(kit, status, err);
    if (response)
        *response = status == LI_OK ? &call->response : NULL;
    return status;
}

li_status li_test_invoke(li_engine *test, const char *function, const char *event, size_t event_len,
                         const li_test_response **response, li_error *err)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    li_resource target = LI_RESOURCE_INIT;
    lii_kit *kit = lii_kit_of(test, err);
    lii_kit_call *call;
    li_status status;

    if (!kit)
        return LI_E_MISUSE;
    call = lii_kit_call_new(kit);
    if (!call)
        return lii_no_memory(err, "a call");
    status = li_resource_find(test, LI_RESOURCE_FUNCTION, function, &target, err);
    if (status == LI_OK)
        status = li_invoke(test, target.name, LI_Z, event, event_len, NULL, &result, err);
    if (status == LI_OK)
        lii_kit_call_answered(call, &(li_trigger_answer){ .body = result.payload,
                                                          .body_len = result.payload_len,
                                                          .status = result.status_code,
                                                          .function_error = result.function_error });
    li_invoke_result_fini(&result);
    return lii_kit_call_wait(kit, call, status, response, err);
}

li_status li_test_occur(li_engine *test, const char *kind, const char *json, const li_test_response **response,
                        li_error *err)
{
    lii_kit *kit = lii_kit_of(test, err);
    lii_kit_call *call;
    li_status status;

    if (!kit)
        return LI_E_MISUSE;
    call = lii_kit_call_new(kit);
    if (!call)
        return lii_no_memory(err, "a call");
    status = li_trigger_occur_begin(test, kind, LI_Z, json, LI_Z, lii_kit_call_answered, call, err);
    status = lii_kit_call_wait(kit, call, status, response, err);
    if (status == LI_OK && call->n_matched == 0)
        return lii_error(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, kind, "no trigger of the kind %s matches %s", kind, json);
    return status;
}
