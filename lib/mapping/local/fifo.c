/* fifo.c - the li_local_fifo_* functions of sources.h. A li_local_fifo is a li_local_queue in FIFO mode
 * (backend/queue/local_*), so this file only translates arguments and results. Programs call it; the library itself
 * uses local_queue.h. */
#include <lambdainvoke/sources.h>
#include <stdlib.h>

#include "backend/queue/local_queue.h"
#include "base/buf.h"
#include "base/error.h"
#include "base/options.h"
#include "base/slice.h"
#include "mapping/mapping.h"

static li_local_queue *queue_of(const li_local_fifo *fifo)
{
    return (li_local_queue *)(uintptr_t)fifo;
}

li_status li_local_fifo_options_init(li_local_fifo_options *options, size_t size)
{
    static const li_local_fifo_options defaults = LI_LOCAL_FIFO_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

li_status li_local_fifo_new(li_engine *engine, const li_local_fifo_options *options, li_local_fifo **fifo,
                            li_error *err)
{
    li_local_fifo_options given = LI_LOCAL_FIFO_OPTIONS_INIT;
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_status status;
    li_local_queue *queue = NULL;

    if (engine)
        status = lii_options_read(&given, sizeof given, options, "li_local_fifo_options", err);
    else
        status = lii_is_null(err, "engine");
    if (status != LI_OK)
        return status;
    if (given.visibility_timeout_ms == 0)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "visibility_timeout_ms",
                         "visibility_timeout_ms must be at least 1");
    o.is_fifo = 1;
    o.name = given.name;
    o.visibility_timeout_ms = given.visibility_timeout_ms;
    o.max_messages = given.max_messages;
    o.max_receive_count = given.max_receive_count;
    o.delay_ms = given.delay_ms;
    if (lii_measured(given.dead_letter_queue).len > 0)
        o.dead_letter_queue = given.dead_letter_queue;
    status = li_local_queue_new(engine, &o, &queue, err);
    if (fifo && queue)
        *fifo = (li_local_fifo *)queue;
    if (status == LI_OK)
        lii_wake_waiting_mappings(engine);
    return status;
}

li_status li_local_fifo_get(li_engine *engine, const char *name, size_t name_len, li_local_fifo **fifo)
{
    li_local_queue *queue;

    if (!engine || li_local_queue_find(engine, name, name_len, &queue) != LI_OK || !li_local_queue_is_fifo(queue))
        return LI_E_NOT_FOUND;
    if (fifo)
        *fifo = (li_local_fifo *)queue;
    return LI_OK;
}

static void collect(void *list, li_local_queue *queue, const char *name)
{
    (void)name;
    if (li_local_queue_is_fifo(queue))
        lii_buf_add(list, &queue, sizeof(li_local_queue *));
}

static int newest_first(const void *a, const void *b)
{
    uint64_t x = lii_local_queue_number(*(li_local_queue *const *)a);
    uint64_t y = lii_local_queue_number(*(li_local_queue *const *)b);

    if (x > y)
        return -1;
    if (x < y)
        return 1;
    return 0;
}

size_t li_local_fifo_each(li_engine *engine, void (*each)(void *user, li_local_fifo *queue, const char *name),
                          void *user)
{
    li_local_queue **queues;
    lii_buf list;
    size_t n, i;

    if (!engine || !each)
        return 0;
    lii_buf_init(&list, lii_engine_allocator(engine));
    li_local_queue_list(engine, collect, &list);
    queues = (li_local_queue **)(void *)list.data;
    n = list.len / sizeof(li_local_queue *);
    if (n > 0)
        qsort(queues, n, sizeof(li_local_queue *), newest_first);
    for (i = 0; i < n; i++)
        each(user, (li_local_fifo *)queues[i], li_local_queue_get_name(queues[i]));
    lii_buf_fini(&list);
    return n;
}

li_status li_local_fifo_put(li_local_fifo *fifo, const li_local_fifo_message *message, li_id *id)
{
    li_local_fifo_message given = { .size = sizeof given };
    li_local_send send = LI_LOCAL_SEND_INIT;
    li_status status = LI_E_INVALID;

    if (message)
        status = lii_options_read(&given, sizeof given, message, "li_local_fifo_message", NULL);
    send.body = given.body;
    send.attributes = given.attributes;
    send.n_attributes = given.n_attributes;
    send.group = given.group;
    send.deduplication_id = given.duplicate;
    if (status == LI_OK)
        status = li_local_queue_send_message(queue_of(fifo), &send);
    if (status == LI_OK && id) {
        *id = send.id;
        if (send.is_duplicate) /* this function gives a duplicate an ID that no message has */
            id->bytes[15] ^= 0xff;
    }
    return status;
}

li_status li_local_fifo_send(li_local_fifo *fifo, const char *group, size_t group_len, const char *duplicate,
                             size_t duplicate_len, const char *body, size_t body_len)
{
    li_local_send send = LI_LOCAL_SEND_INIT;

    send.body = lii_slice(body, body_len);
    send.group = lii_slice(group, group_len);
    send.deduplication_id = lii_slice(duplicate, duplicate_len);
    return li_local_queue_send_message(queue_of(fifo), &send);
}

li_status li_local_fifo_peek(li_local_fifo *fifo, size_t index, li_local_fifo_message *message)
{
    li_local_fifo_message found = { .size = sizeof found };
    li_local_message m;
    li_status status = lii_local_queue_peek(queue_of(fifo), index, &m, &found.is_out);

    if (status != LI_OK)
        return status;
    found.id = m.id;
    found.group = lii_local_system_attribute(&m, LII_S(LII_GROUP_ID));
    found.duplicate = lii_local_system_attribute(&m, LII_S(LII_DEDUPLICATION_ID));
    found.body = lii_piece(m.body, m.body_len);
    found.sent_ms = m.sent_ms;
    found.receive_count = m.receive_count;
    found.attributes = m.attributes;
    found.n_attributes = m.n_attributes;
    return lii_options_write(message, &found, sizeof found);
}

uint64_t li_local_fifo_count(li_local_fifo *fifo)
{
    return li_local_queue_count(queue_of(fifo));
}

uint64_t li_local_fifo_get_delay_ms(const li_local_fifo *fifo)
{
    return li_local_queue_get_delay_ms(queue_of(fifo));
}

uint64_t li_local_fifo_get_visibility_timeout_ms(const li_local_fifo *fifo)
{
    return li_local_queue_get_visibility_timeout_ms(queue_of(fifo));
}
