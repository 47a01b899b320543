/* dead_letters.c - the health rule for dead letters: in an engine that keeps work, they must not fill half of a limit of
 * their local queue. Nothing deletes them there, and a full queue takes no more, which holds up their sources.
 * li_engine_check_backends calls it, and the mappings' check does for their on-failure destinations. */
#include "backend/queue/local_queue.h"
#include "base/format/names.h"
#include "engine/event/event.h"
#include "engine/extend/failed.h"

static li_status check_dead_letter_queue(li_local_queue *queue, li_error *err)
{
    const char *limit = lii_local_queue_half_full(queue);
    const char *name = li_local_queue_get_name(queue);

    if (!limit)
        return LI_OK;
    return lii_error(err, LI_E_IO, LI_DETAIL_NONE, name,
                     "the dead letters in the queue %s fill half of %s; redrive or delete them, or raise the limit",
                     name, limit);
}

/* NULL: the target is no local queue. That of a consumer ends in # and its function. */
static li_local_queue *queue_of_target_locked(li_engine *engine, const char *target)
{
    lii_arn arn;

    if (lii_arn_parse(target, strcspn(target, "#"), &arn) != 0)
        return NULL;
    if (!lii_slice_is(arn.service, "sqs") || !lii_engine_owns(engine, &arn))
        return NULL;
    return lii_table_get(&engine->locked.targets.local_queues, arn.resource.ptr, arn.resource.len);
}

li_status lii_dead_letters_check_target(li_engine *engine, const char *target, li_error *err)
{
    li_local_queue *queue;

    if (!engine->keeps_work)
        return LI_OK;
    pthread_mutex_lock(&engine->lock);
    queue = queue_of_target_locked(engine, target);
    pthread_mutex_unlock(&engine->lock);
    return queue ? check_dead_letter_queue(queue, err) : LI_OK;
}

/* ---- all queues that functions and other queues send dead letters to */

typedef struct queue_set {
    lii_table by_name;
    li_status status;
} queue_set;

/* queue may be NULL. */
static void queue_set_add(queue_set *set, li_local_queue *queue)
{
    const char *name = queue ? li_local_queue_get_name(queue) : NULL;

    if (name && set->status == LI_OK)
        set->status = lii_table_put(&set->by_name, name, strlen(name), queue, NULL);
}

static void add_function_queues_locked(queue_set *set, const li_function *function)
{
    const lii_code *code = function->latest.locked.code;

    if (!code)
        return;
    queue_set_add(set, queue_of_target_locked(function->engine, code->dead_letter));
    for (const lii_event_config *config = function->locked.configs; config; config = config->next)
        queue_set_add(set, queue_of_target_locked(function->engine, config->on_failure));
}

static void collect_dead_letter_queues(li_engine *engine, queue_set *set)
{
    const lii_table_slot *slot;
    const li_function *function;

    pthread_mutex_lock(&engine->lock);
    for (size_t i = 0; (slot = lii_table_next(&engine->locked.targets.local_queues, &i)) != NULL; i++)
        queue_set_add(set, lii_local_queue_dead_letters(slot->value));
    for (size_t i = 0; (function = lii_function_next_locked(engine, &i)) != NULL;)
        add_function_queues_locked(set, function);
    pthread_mutex_unlock(&engine->lock);
}

li_status lii_dead_letters_check(li_engine *engine, li_error *err)
{
    queue_set set = { .status = LI_OK };
    const lii_table_slot *slot;
    li_status status = LI_OK;

    if (!engine->keeps_work)
        return LI_OK;
    lii_table_init(&set.by_name, &engine->allocator);
    collect_dead_letter_queues(engine, &set);
    if (set.status != LI_OK)
        status = lii_no_memory(err, "the list of dead-letter queues");
    for (size_t i = 0; status == LI_OK && (slot = lii_table_next(&set.by_name, &i)) != NULL; i++)
        status = check_dead_letter_queue(slot->value, err);
    lii_table_fini(&set.by_name);
    return status;
}
