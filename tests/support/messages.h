/* messages.h - sends a message to a FIFO queue, and looks at one message of any local queue. It needs no test framework. */
#ifndef TESTS_SUPPORT_MESSAGES_H
#define TESTS_SUPPORT_MESSAGES_H

#include <lambdainvoke/local_queue.h>
#include <stdlib.h>
#include <string.h>

static inline li_local_queue_options fifo_options(void)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;

    options.is_fifo = 1;
    return options;
}

/* deduplication_id may be NULL. Each length may be LI_Z. */
static inline li_status send_to_group(li_local_queue *queue, const char *group, size_t group_len,
                                      const char *deduplication_id, size_t id_len, const char *body, size_t body_len)
{
    li_local_send message = LI_LOCAL_SEND_INIT;

    message.group = (li_slice){ group, group_len };
    message.deduplication_id = (li_slice){ deduplication_id, id_len };
    message.body = (li_slice){ body, body_len };
    return li_local_queue_send_message(queue, &message);
}

enum { PEEKED_ATTRIBUTES_MAX = 32 };

typedef struct peeked_message {
    size_t index, n_seen;
    li_local_message message;
    li_record_attribute attributes[PEEKED_ATTRIBUTES_MAX];
    char *texts[1 + 3 * PEEKED_ATTRIBUTES_MAX];
    size_t n_texts;
} peeked_message;

static inline li_slice keep_peeked_text(peeked_message *p, li_slice text)
{
    char *copy = calloc(1, text.len + 1);

    if (!copy)
        abort();
    if (text.len > 0)
        memcpy(copy, text.ptr, text.len);
    p->texts[p->n_texts++] = copy;
    return (li_slice){ copy, text.len };
}

static inline void keep_peeked_message(void *user, const li_local_message *m)
{
    peeked_message *p = user;

    if (p->n_seen++ != p->index)
        return;
    if (m->n_attributes + m->n_system > PEEKED_ATTRIBUTES_MAX)
        abort();
    p->message = *m;
    p->message.body = keep_peeked_text(p, (li_slice){ m->body, m->body_len }).ptr;
    p->message.attributes = p->attributes;
    for (size_t i = 0; i < m->n_attributes + m->n_system; i++) {
        p->attributes[i].name = keep_peeked_text(p, m->attributes[i].name);
        p->attributes[i].type = keep_peeked_text(p, m->attributes[i].type);
        p->attributes[i].value = keep_peeked_text(p, m->attributes[i].value);
    }
}

/* Copies the message with this index, where 0 is the oldest. Its pointers are valid until the next call. */
static inline li_status peek_at(li_local_queue *queue, size_t index, li_local_message *message)
{
    static peeked_message p;
    li_status status;

    while (p.n_texts > 0)
        free(p.texts[--p.n_texts]);
    p.index = index;
    p.n_seen = 0;
    status = li_local_queue_peek_each(queue, index + 1, keep_peeked_message, &p);
    if (status != LI_OK)
        return status;
    if (p.n_seen <= index)
        return LI_E_NOT_FOUND;
    *message = p.message;
    return LI_OK;
}

#endif
