/* response.c - responses to a runtime's requests. request.c sends most of them; runtime.c sends the one to a waiting `next`. */
#include <stdarg.h>
#include <stdio.h>

#include "api/runtime/runtime.h"
#include "json/write.h"

void lii_ask_refuse(li_runtime_request *request, int32_t status, const char *type, const char *format, ...)
{
    char message[256];
    lii_json_writer w;
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    request->what = LII_ASKS_REFUSED;
    request->status = status;
    lii_buf_clear(&request->body);
    lii_json_begin(&w, &request->body);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "errorMessage", message, LI_Z);
    lii_json_member_string(&w, "errorType", type, LI_Z);
    lii_json_close(&w, '}');
}

static void free_request(li_runtime_request *request)
{
    if (request->invocation)
        li_invocation_release(request->invocation);
    li_runtime_release(request->runtime);
    lii_buf_fini(&request->body);
    lii_buf_fini(&request->texts);
    lii_free(&lii_malloc_allocator, request);
}

void lii_ask_answer(li_runtime_request *request)
{
    static const char lost[] = "{\"errorMessage\":\"out of memory\",\"errorType\":\"InternalServerError\"}";
    li_api_header headers[LII_EVENT_HEADERS] = { { LII_S("Content-Type"), LII_S("application/json") } };
    li_api_response response = { sizeof response, request->status, 1, headers, lii_slice(request->body.data, request->body.len), NULL };

    if (request->body.status != LI_OK || request->texts.status != LI_OK) {
        response.status = 500;
        response.body = LII_S(lost);
    } else if (request->what == LII_ASKS_NEXT) {
        response.n_headers = lii_event_headers(request, headers);
    } else if (request->what == LII_ASKS_PING) {
        headers[0].value = LII_S("text/plain; charset=utf-8");
    }
    request->respond(request->user, &response);
    free_request(request);
}

void lii_ask_ready(void *user, li_invocation *inv)
{
    li_runtimes *runtimes = user;
    li_runtime_request **link, *request;

    pthread_mutex_lock(&runtimes->lock);
    for (link = &runtimes->waiting; *link && (*link)->invocation != inv; link = &(*link)->next_waiting) {
    }
    request = *link;
    if (request)
        *link = request->next_waiting;
    pthread_mutex_unlock(&runtimes->lock);
    if (request)
        request->ready(request->user);
}
