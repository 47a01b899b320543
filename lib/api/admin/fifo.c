/* fifo.c - local FIFO queues: what queue.c does when the name ends in ".fifo". */
#include "api/admin/fifo.h"

#include <cjson/cJSON.h>

static void add_queue(void *user, li_local_fifo *queue, const char *name)
{
    lii_json_writer *w = user;

    lii_json_open(w, '{');
    lii_json_member_string(w, "Name", name, LI_Z);
    lii_json_member_u64(w, "Messages", li_local_fifo_count(queue));
    lii_json_close(w, '}');
}

void lii_fifo_list(lii_request *request, lii_json_writer *w)
{
    li_local_fifo_each(request->engine, add_queue, w);
}

int lii_fifo_is_named(const lii_request *request)
{
    li_slice name = request->parts[0];

    return name.len > 5 && memcmp(name.ptr + name.len - 5, ".fifo", 5) == 0;
}

static li_local_fifo *make(lii_request *request, uint64_t visibility_ms, int *is_new)
{
    li_local_fifo_options options = LI_LOCAL_FIFO_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_local_fifo *queue = NULL;
    li_status status;

    *is_new = 0;
    if (!visibility_ms && li_local_fifo_get(request->engine, request->parts[0].ptr, request->parts[0].len, &queue) == LI_OK)
        return queue;            /* a stored queue keeps its options */
    options.name = request->parts[0];
    if (visibility_ms)
        options.visibility_timeout_ms = visibility_ms;
    status = li_local_fifo_new(request->engine, &options, &queue, &err);
    *is_new = status == LI_OK;
    if (!queue)
        lii_reply_plain(request, status, &err);
    return queue;
}

void lii_fifo_put(lii_request *request, uint64_t visibility_ms)
{
    lii_json_writer w;
    int is_new;
    li_local_fifo *queue = make(request, visibility_ms, &is_new);

    if (!queue)
        return;
    if (visibility_ms && li_local_fifo_get_visibility_timeout_ms(queue) != visibility_ms) {
        lii_reply_error(request, 409, "ResourceConflictException", "User", "The queue %s exists, with a VisibilityTimeout of %llu", request->parts[0].ptr,
                        (unsigned long long)li_local_fifo_get_visibility_timeout_ms(queue) / 1000);
        return;
    }
    lii_json_begin(&w, &request->out);
    add_queue(&w, queue, request->parts[0].ptr);
    lii_reply(request, is_new ? 201 : 200);
}

li_local_fifo *lii_fifo_make(lii_request *request)
{
    int is_new;

    return make(request, 0, &is_new);
}

enum { MESSAGES_SHOWN = 1000 };

void lii_fifo_messages(lii_request *request)
{
    li_local_fifo *queue = NULL;
    li_local_fifo_message m;
    char id[LI_ID_TEXT_SIZE];
    lii_json_writer w;
    size_t i;

    if (li_local_fifo_get(request->engine, request->parts[0].ptr, request->parts[0].len, &queue) != LI_OK) {
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "There is no local queue %s", request->parts[0].ptr);
        return;
    }
    lii_reply_list(request, &w, "Messages");
    for (i = 0; i < MESSAGES_SHOWN; i++) {
        memset(&m, 0, sizeof m);
        m.size = sizeof m;
        if (li_local_fifo_peek(queue, i, &m) != LI_OK)
            break;
        li_id_format(&m.id, id);
        lii_json_open(&w, '{');
        lii_json_member_string(&w, "MessageId", id, LI_Z);
        lii_json_member_string(&w, "Body", m.body.ptr, m.body.len);
        lii_json_member_string(&w, "MessageGroupId", m.group.ptr, m.group.len);
        lii_json_member_u64(&w, "ApproximateReceiveCount", m.receive_count);
        lii_json_close(&w, '}');
    }
    lii_json_close(&w, ']');
    lii_json_close(&w, '}');
    lii_reply(request, 200);
}
