/* stream.c - a function URL whose answer goes out while the handler makes it (INV-550..555). */
#include <stdio.h>

#include "api/url/url.h"

/* Between the metadata of an answer and its body are eight zero bytes. */
enum { PRELUDE_MAX = 16384, MARK = 8 };

enum { IN_PRELUDE = 1, IN_BODY, WHOLE, REFUSED };

static const char bad_prelude[] =
    "the stream must begin with at most 16 KB of JSON metadata, followed by eight zero bytes";

typedef struct answer {
    li_api_stream *stream;
    lii_buf prelude; /* what came before the mark */
    int32_t state;   /* IN_PRELUDE …; WHOLE: the answer comes as one piece; 0: nothing came */
    char type[256];
} answer;

static void answer_free(answer *a)
{
    lii_buf_fini(&a->prelude);
    lii_free(&lii_malloc_allocator, a);
}

/* Instead of a stream that never began. */
static void refuse(answer *a, const char *malformed)
{
    lii_url_refuse(a->stream->request, malformed);
    a->stream->request = NULL;
    a->state = REFUSED;
}

static void on_head(void *user, const li_stream_head *head)
{
    answer *a = user;

    if (a->stream->request->is_gateway_stream ||
        strcmp(head->content_type, "application/vnd.awslambda.http-integration-response") == 0)
        a->state = IN_PRELUDE; /* API Gateway requires the metadata */
    else
        a->state = head->is_whole && !head->content_type[0] ? WHOLE : IN_BODY;
    if (a->state != IN_BODY)
        return;
    snprintf(a->type, sizeof a->type, "%s", head->content_type[0] ? head->content_type : "application/octet-stream");
    lii_api_stream_begin(a->stream);
}

/* Where the mark ends, or 0. */
static size_t find_mark(const lii_buf *prelude)
{
    size_t i;
    size_t n = 0;

    for (i = 0; i < prelude->len; i++) {
        n = prelude->data[i] == '\0' ? n + 1 : 0;
        if (n == MARK)
            return i + 1;
    }
    return 0;
}

/* Begin the answer with these metadata, of which there may be none. 0: they are malformed, and the request has got a
 * 502. */
static int begin_with(answer *a, lii_json_value metadata)
{
    const char *type = "application/json";
    const char *wrong = NULL;
    int32_t status = 200;

    if (metadata.type != LII_JSON_NONE)
        wrong = lii_url_head(a->stream->request, metadata, &status, &type);
    if (wrong) {
        refuse(a, wrong);
        return 0;
    }
    snprintf(a->type, sizeof a->type, "%s", type);
    a->stream->status = status;
    a->state = IN_BODY;
    lii_api_stream_begin(a->stream);
    return 1;
}

/* Of a handler that does not stream, status and headers hold, and the body is all that it returned (INV-553). */
static int begin_whole(answer *a, const char *data, size_t len)
{
    lii_json_value document = lii_json_parse(data, len);

    if (document.type != LII_JSON_OBJECT || lii_json_get(document, "statusCode", 10).type == LII_JSON_NONE)
        document.type = LII_JSON_NONE;
    return begin_with(a, document);
}

static int32_t add(answer *a, const char *data, size_t len)
{
    lii_buf_add(lii_api_stream_lock(a->stream), data, len);
    return lii_api_stream_unlock(a->stream);
}

static int32_t on_chunk(void *user, const char *data, size_t len)
{
    answer *a = user;
    size_t end;

    if (a->state == WHOLE && !begin_whole(a, data, len))
        return LI_STREAM_GONE;
    if (a->state != IN_PRELUDE)
        return a->state == IN_BODY ? add(a, data, len) : LI_STREAM_GONE;
    lii_buf_add(&a->prelude, data, len);
    if (a->prelude.status == LI_OK)
        end = find_mark(&a->prelude);
    else
        end = 0;
    if (end == 0 && a->prelude.len <= PRELUDE_MAX && a->prelude.status == LI_OK)
        return LI_STREAM_MORE;
    if (end == 0 || end > PRELUDE_MAX + MARK || lii_json_check(a->prelude.data, end - MARK, LII_JSON_DEPTH, NULL) != 0)
        refuse(a, bad_prelude);
    else if (begin_with(a, lii_json_root(a->prelude.data, end - MARK)))
        return add(a, a->prelude.data + end, a->prelude.len - end);
    return LI_STREAM_GONE;
}

static void on_done(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    answer *a = user;
    li_api_stream *s = a->stream;
    int failed = status != LI_OK || result->function_error != LI_FUNCTION_ERROR_NONE;
    lii_buf *out;

    if (a->state == WHOLE && !failed)
        begin_whole(a, NULL, 0); /* it returned nothing */
    if (a->state == IN_PRELUDE && !failed)
        refuse(a, bad_prelude);
    if (a->state != IN_BODY || (failed && s->request)) { /* nothing has been sent, or it is refused */
        if (s->request)
            lii_url_fail(s->request, status, err);
        lii_api_stream_release(s);
        answer_free(a);
        return;
    }
    out = lii_api_stream_lock(s);
    if (failed && out->status == LI_OK)
        out->status = LI_E_CANCELLED; /* the client sees a broken transfer (INV-554) */
    lii_api_stream_end_locked(s);
    answer_free(a);
}

li_status lii_url_stream(lii_request *request, li_slice function, li_slice event, const li_invoke_options *options)
{
    li_stream_caller caller = LI_STREAM_CALLER_INIT;
    answer *a = lii_calloc(&lii_malloc_allocator, 1, sizeof *a);
    li_status status = LI_E_NOMEM;

    if (!a)
        return status;
    lii_buf_init(&a->prelude, &lii_malloc_allocator);
    a->stream = lii_api_stream_new(request, a->type);
    if (a->stream) {
        caller.head = on_head;
        caller.chunk = on_chunk;
        caller.done = on_done;
        caller.user = a;
        status = li_invoke_stream(request->engine, function.ptr, function.len, event.ptr, event.len, options, &caller,
                                  &a->stream->source);
        if (status != LI_OK)
            lii_api_stream_release(a->stream);
    }
    if (status != LI_OK)
        answer_free(a);
    return status;
}
