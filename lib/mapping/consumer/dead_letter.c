/* dead_letter.c - hands a consumer's record to its dead-letter callback, or to the engine's sender. runner.c calls it
 * for each attempt. A destination may respond while the engine is being freed, so a letter owns all that it points to. */
#include <stdio.h>

#include "base/letter.h"
#include "mapping/consumer/consumer.h"

typedef struct dead_letter {
    lii_sending sending; /* first, so that its callback can find the rest */
    const li_allocator *allocator;
    lii_consumer *consumer;
    lii_task *task;
    lii_record_copy *copy;
    char target[LII_ON_FAILURE_MOST + 1];
    char function[sizeof((li_mapping_info *)NULL)->function];
    char uuid[LI_ID_TEXT_SIZE];
    char origin[LII_PLACE_SIZE];
    char error[LII_TASK_ERROR_MOST + 1];
    char time[24];
    char group[LII_GROUP_SIZE];
    li_record_attribute headers[];
} dead_letter;

static const char *error_of(const lii_task *task)
{
    return task->error ? task->error : li_strerror(LI_E_NOMEM);
}

/* text is the error, or the queue that has taken an overdue record. It may be NULL. */
static void post_result(lii_consumer *c, lii_task *task, lii_task_outcome outcome, const char *text)
{
    lii_task_set_result(c, task, outcome, text);
    lii_task_post(c, task);
}

static void letter_free(dead_letter *letter)
{
    lii_sending_fini(&letter->sending);
    lii_free(letter->allocator, letter->copy);
    lii_free(letter->allocator, letter);
}

static void sent(lii_sending *sending, lii_send_result result)
{
    dead_letter *letter = (dead_letter *)(void *)sending;

    if (result == LII_SEND_TAKEN)
        post_result(letter->consumer, letter->task, LII_TASK_DONE,
                    letter->task->plan.is_overdue ? sending->error : NULL);
    else if (result != LII_SEND_ABANDONED)
        post_result(letter->consumer, letter->task, LII_TASK_FAILED, lii_sending_why(sending));
    letter_free(letter);
}

/* SQS refuses control characters in an attribute. */
static li_record_attribute text_header(const char *name, char *text)
{
    for (char *at = text; *at; at++)
        if ((unsigned char)*at < ' ')
            *at = ' ';
    return (li_record_attribute){ lii_slice(name, LI_Z), LII_S("String"), lii_slice(text, LI_Z) };
}

static int is_added(li_slice name)
{
    return lii_slice_is(name, LII_LETTER_ORIGIN) || lii_slice_is(name, LII_LETTER_ERROR) ||
           lii_letter_is_optional(name);
}

/* A record that was a dead letter before loses the headers that it got then. */
static size_t write_headers(dead_letter *letter)
{
    const li_batch_record *from = &letter->copy->record;
    li_slice place = from->position.ptr ? from->position : from->id;
    size_t n = 0;

    for (size_t i = 0; i < from->n_headers; i++)
        if (!is_added(from->headers[i].name))
            letter->headers[n++] = from->headers[i];
    snprintf(letter->origin, sizeof letter->origin, "%s%s%.*s", lii_partition_of(letter->task->plan.partition)->id,
             place.len > 0 ? "@" : "", LII_TEXT(place));
    snprintf(letter->error, sizeof letter->error, "%s", error_of(letter->task));
    snprintf(letter->time, sizeof letter->time, "%llu", (unsigned long long)from->time_ms);
    memcpy(letter->group, letter->consumer->settings->group, sizeof letter->group);
    letter->headers[n++] = text_header(LII_LETTER_ORIGIN, letter->origin);
    letter->headers[n++] = text_header(LII_LETTER_ERROR, letter->error);
    if (from->time_ms > 0)
        letter->headers[n++] = text_header(LII_LETTER_TIME, letter->time);
    if (letter->group[0])
        letter->headers[n++] = text_header(LII_LETTER_GROUP, letter->group);
    return n;
}

/* Only the ID of a queue's message is unique; an offset is also in other partitions. */
static void write_record(dead_letter *letter)
{
    const lii_poller *p = letter->consumer->poller;
    const li_mapping *m = p->mapping;
    li_record *record = &letter->sending.record;

    snprintf(letter->target, sizeof letter->target, "%s", m->options.on_failure);
    memcpy(letter->function, m->info.function, sizeof letter->function);
    memcpy(letter->uuid, m->info.uuid, sizeof letter->uuid);
    lii_engine_new_id(m->engine, &record->id);
    record->kind = LI_RECORD_CONSUMED;
    record->time_ms = li_engine_now_ms(m->engine);
    record->target = lii_slice(letter->target, LI_Z);
    record->function_name = lii_slice(letter->function, LI_Z);
    record->function_arn = record->function_name;
    record->mapping = lii_slice(letter->uuid, LI_Z);
    record->body = letter->copy->record.value;
    record->group = letter->copy->record.key;
    record->properties = letter->copy->properties;
    record->attributes = letter->headers;
    record->n_attributes = write_headers(letter);
    record->deduplication_id = p->options.is_queue ? letter->copy->record.id : lii_slice(letter->origin, LI_Z);
}

/* Takes copy. */
static li_status send_letter(lii_consumer *c, lii_task *task, lii_record_copy *copy)
{
    static const lii_sending_owner owner = { .done = sent, .is_mapping = 1, .is_endless = 1 };
    const li_allocator *allocator = c->poller->allocator;
    dead_letter *letter = lii_zalloc(allocator, sizeof *letter + (copy->record.n_headers + LII_LETTER_ADDED_MOST) *
                                                                     sizeof letter->headers[0]);

    if (!letter) {
        lii_free(allocator, copy);
        return LI_E_NOMEM;
    }
    letter->allocator = allocator;
    letter->consumer = c;
    letter->task = task;
    letter->copy = copy;
    write_record(letter);
    if (lii_sending_init(&letter->sending, c->poller->engine, &owner) != LI_OK) {
        letter_free(letter);
        return LI_E_NOMEM;
    }
    lii_send(&letter->sending);
    return LI_OK;
}

void lii_task_send_dead_letter(lii_consumer *c, lii_task *task)
{
    const li_consume_options *o = &c->settings->options;
    const lii_partition *partition = lii_partition_of(task->plan.partition);
    lii_records one = { .allocator = c->poller->allocator };
    li_status status = lii_item_copy(partition, lii_task_item(&task->plan), task->plan.attempts, &one);
    lii_record_copy *copy = one.first;

    if (status == LI_OK && o->on_dead_letter) {
        status = o->on_dead_letter(o->user, &copy->record, error_of(task));
        lii_free(c->poller->allocator, copy);
        if (status == LI_OK)
            post_result(c, task, LII_TASK_DONE, NULL);
    } else if (status == LI_OK) {
        status = send_letter(c, task, copy);
    }
    if (status != LI_OK)
        post_result(c, task, LII_TASK_FAILED, li_strerror(status));
}
