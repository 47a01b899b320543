/* remove.c - deletes the resources of a stack that its templates no longer have, for apply.c. routing.c removes the
 * triggers. */
#include "template/apply/apply.h"
#include "template/reader.h"

#define RETAINED "IsRetained" /* in the input of a mapping that stays only for its records */

/* Messages may arrive at any time, so a queue is never deleted. */
static void report_queue(lii_apply *a, const char *name)
{
    li_local_queue *queue;

    if (li_local_queue_find(a->stack->engine, name, LI_Z, &queue) != LI_OK)
        return;
    if (li_local_queue_count(queue) == 0)
        lii_apply_report(a, LII_DIAGNOSTIC_NOTICE,
                         "the queue %s was removed from the template, but stays until DeleteQueue deletes it", name);
    else
        lii_apply_report(
            a, LII_DIAGNOSTIC_WARNING,
            "the queue %s was removed from the template, but is not deleted because it holds %llu messages", name,
            (unsigned long long)li_local_queue_count(queue));
}

static int judge_status(lii_apply *a, li_status status, const li_error *err)
{
    if (status == LI_OK || status == LI_E_NOT_FOUND)
        return 0;
    if (status == LI_E_NOMEM)
        return lii_apply_no_memory(a);
    return lii_apply_fail(a, err->detail, err->text);
}

/* Returns 0 if the resource is gone, also if it was gone already. */
static int request_removal(lii_apply *a, const lii_apply_operation *op, const cJSON *input, const char *id)
{
    lii_apply_response r;
    int result = lii_apply_request(a, op->remove, input, id, &r);

    cJSON_Delete(r.body);
    if (result == 0 && strcmp(op->name, "CreateFunction") == 0)
        lii_apply_report(a, LII_DIAGNOSTIC_NOTICE, "%s: deleted, because it was removed from the template",
                         lii_member_text(input, "FunctionName"));
    return r.status == 404 ? 0 : result;
}

static int keep_for(lii_apply *a, const char *reason)
{
    return lii_apply_fail(a, LI_DETAIL_NONE, reason);
}

/* Deletes a function or an alias, so that its queued events wait. */
static int undeploy(lii_apply *a, const lii_apply_operation *op, const cJSON *input)
{
    const char *name = lii_member_text(input, "FunctionName");
    li_engine *engine = a->stack->engine;
    const char *work = strcmp(op->name, "CreateFunction") == 0 ? lii_apply_find_bound_work(engine, name) : NULL;
    li_error err = LI_ERROR_INIT;
    li_status status;
    int result;

    if (work)
        return keep_for(a, work);
    status = li_private_function_mark_undeploying(engine, name, 1, &err);
    if (status != LI_OK)
        return judge_status(a, status, &err);
    result = request_removal(a, op, input, "");
    li_private_function_mark_undeploying(engine, name, 0, NULL);
    return result;
}

typedef struct backlog {
    int n_shards;
    int n_finished;
} backlog;

static void count_shard(void *user, const li_partition_progress *progress)
{
    backlog *b = user;

    b->n_shards++;
    if (progress->lag == 0)
        b->n_finished++;
}

/* Whether a mapping would take unfinished records with it, because a new one at LATEST skips them. A mapping that has not
 * read its stream yet may have some if it could not run. */
static int strands_records(li_engine *engine, const char *uuid, const cJSON *input)
{
    li_function_info info = { .size = sizeof info };
    backlog b = { 0, 0 };

    if (strcmp(lii_member_text(input, "StartingPosition"), "LATEST") != 0)
        return 0;
    if (!strstr(lii_member_text(input, "EventSourceArn"), "stream/"))
        return 0;
    if (li_mapping_progress(engine, uuid, LI_Z, count_shard, &b, NULL) == LI_E_NOT_FOUND)
        return 0;
    if (b.n_shards > 0)
        return b.n_finished < b.n_shards;
    if (lii_member(input, RETAINED))
        return 1;
    return !lii_member(input, "Pipe") &&
           li_function_describe(engine, lii_member_text(input, "FunctionName"), LI_Z, NULL, 0, &info, NULL) != LI_OK;
}

static int is_disabled(li_engine *engine, const char *uuid)
{
    li_mapping_info info = { .size = sizeof info };

    return li_mapping_describe(engine, uuid, LI_Z, &info) == LI_OK && strcmp(info.state, "Disabled") == 0;
}

/* The mark makes the entry differ from a template that has the mapping again, so that its apply enables it. Each
 * later apply comes here again, and must not change the mapping's LastModified. */
static int stop_mapping(lii_apply *a, const cJSON *entry, const char *uuid)
{
    cJSON *input = cJSON_GetObjectItemCaseSensitive(entry, "Input");
    li_error err = LI_ERROR_INIT;

    if (lii_member(input, RETAINED) && is_disabled(a->stack->engine, uuid))
        return 0;
    if (input && !lii_doc_set(input, RETAINED, cJSON_CreateTrue()))
        return lii_apply_no_memory(a);
    return judge_status(a, li_mapping_set_enabled(a->stack->engine, uuid, LI_Z, 0, &err), &err);
}

static int retain_mapping(lii_apply *a, const cJSON *entry, const char *uuid)
{
    if (stop_mapping(a, entry, uuid) != 0)
        return -1;
    if (!lii_member(lii_member(entry, "Input"), "Pipe"))
        return keep_for(
            a, "its stream has unfinished records, so it is only disabled. DeleteEventSourceMapping skips them");
    snprintf(a->why, sizeof a->why,
             "its stream has unfinished records, so it is only stopped. DeleteEventSourceMapping with the UUID %.40s "
             "skips them",
             uuid);
    a->why_detail = LI_DETAIL_NONE;
    return -1;
}

/* A mapping that another entry has taken over stays. */
static int remove_mapping(lii_apply *a, const lii_apply_operation *op, const cJSON *entry, const cJSON *input)
{
    const char *uuid = lii_member_text(entry, "Id");

    if (!uuid[0] && lii_member(entry, "Planned")) /* an apply has crashed */
        uuid = lii_apply_find_mapping(a, input);
    if (!uuid[0] || lii_json_map_get(a->mappings, uuid))
        return 0;
    if (strands_records(a->stack->engine, uuid, input))
        return retain_mapping(a, entry, uuid);
    return request_removal(a, op, input, uuid);
}

/* Returns 0, or -1 with the reason in a->why. */
static int remove_resource(lii_apply *a, const lii_apply_operation *op, const cJSON *entry, const cJSON *input)
{
    li_engine *engine = a->stack->engine;
    li_error err = LI_ERROR_INIT;
    li_status status = LI_OK;

    if (lii_is_mapping_call(op->name))
        return remove_mapping(a, op, entry, input);
    if (strcmp(op->name, "CreateFunction") == 0 || strcmp(op->name, "CreateAlias") == 0)
        return undeploy(a, op, input);
    if (op->remove)
        return request_removal(a, op, input, "");
    if (strcmp(op->name, "CreateQueue") == 0)
        report_queue(a, lii_member_text(input, "QueueName"));
    else if (strcmp(op->name, "CreateTopic") == 0)
        status = li_local_topic_remove(engine, lii_member_text(input, "Name"), LI_Z, &err);
    else if (strcmp(op->name, "PutFunctionRecursionConfig") == 0) /* the API has no call that deletes it */
        status = li_function_set_recursion(engine, lii_member_text(input, "FunctionName"), LI_Z, LI_RECURSION_TERMINATE,
                                           &err);
    return judge_status(a, status, &err);
}

/* Whether the entry is a stream's pipe that the templates still have, but with a part that cannot run. */
static int is_skipped_pipe(const lii_apply *a, const cJSON *entry)
{
    const cJSON *input = lii_member(entry, "Input");
    const char *uuid = lii_member_text(entry, "Id");
    const li_template_call *call;

    if (!lii_member(input, "Pipe") || !strstr(lii_member_text(input, "EventSourceArn"), "stream/"))
        return 0;
    if (!uuid[0] || lii_json_map_get(a->mappings, uuid))
        return 0;
    for (size_t index = 0; index < a->n_templates; index++)
        for (size_t i = 0; (call = li_template_get_call(a->templates[index], i)) != NULL; i++)
            if (lii_call_is_unsupported(call) && strcmp(call->logical_id, lii_member_text(entry, "LogicalId")) == 0)
                return 1;
    return 0;
}

/* A mistake in an edit is enough to skip a pipe. Without its checkpoints, the repaired one would skip or repeat records.
 * The new checksum keeps the stop from looking like a change through the API. */
static void suspend_pipe(lii_apply *a, cJSON *entry)
{
    const char *name = lii_member_text(entry, "LogicalId");

    if (stop_mapping(a, entry, lii_member_text(entry, "Id")) != 0) {
        if (!a->is_out_of_memory)
            lii_apply_report(a, LII_DIAGNOSTIC_WARNING, "%s cannot be stopped, so its previous version runs on: %s",
                             name, a->why);
        return;
    }
    lii_apply_report(a, LII_DIAGNOSTIC_NOTICE, "%s is stopped, and keeps its checkpoints until it can run again", name);
    lii_drift_record(a, entry, lii_member(entry, "Input"));
    if (!cJSON_IsObject(entry))
        lii_apply_no_memory(a);
    entry->type = cJSON_Object; /* as in lii_apply_keep */
}

/* After a failure, the entry stays, so that the next apply tries again. */
static void remove_entry(lii_apply *a, cJSON *entry)
{
    const lii_apply_operation *op = lii_apply_find_operation(lii_member_text(entry, "Call"));
    cJSON *own;
    const cJSON *input = lii_apply_entry_input(a, entry, &own);
    int result = 0;

    if (!input)
        input = lii_member(entry, "Planned");
    if (op && !op->keys) /* a trigger, which routing.c could not remove */
        result = -1;
    else if (op && input && !a->is_out_of_memory) /* without op, a later release has saved it */
        result = remove_resource(a, op, entry, input);
    if (result == 0)
        lii_apply_note_changed(a, input);
    else if (op->keys && !a->is_out_of_memory)
        lii_apply_report(a, LII_DIAGNOSTIC_WARNING, "%s was removed from the template, but cannot be deleted yet: %s",
                         lii_member_text(entry, "LogicalId"), a->why);
    cJSON_Delete(own);
    if (result != 0 || a->is_out_of_memory)
        return;
    lii_entry_forget_url(a->stack->urls, entry);
    lii_json_map_remove(a->stack->entries, entry->string);
}

static int is_function_or_alias(const char *call)
{
    return strcmp(call, "CreateFunction") == 0 || strcmp(call, "CreateAlias") == 0;
}

/* The newest resource goes first, because it may depend on older ones. A pipe that is only skipped stays. */
void lii_apply_remove_unwanted(lii_apply *a, const char *call)
{
    cJSON *all = a->stack->entries->object;
    cJSON *entry = all->child ? all->child->prev : NULL;
    cJSON *before;

    for (; entry && !a->is_out_of_memory; entry = before) {
        const char *its_call;

        before = entry == all->child ? NULL : entry->prev;
        if (lii_json_map_get(a->wanted, entry->string) || lii_drift_is_mark(entry))
            continue;
        its_call = lii_member_text(entry, "Call");
        if (call ? strcmp(its_call, call) != 0 : is_function_or_alias(its_call))
            continue;
        if (lii_drift_before_change(a) != 0)
            return;
        if (is_skipped_pipe(a, entry))
            suspend_pipe(a, entry);
        else
            remove_entry(a, entry);
    }
}

/* Functions and aliases go first. Their waiting events then keep the destination and the maximum age that they had. */
void lii_apply_remove_all_unwanted(lii_apply *a)
{
    lii_apply_remove_unwanted(a, "CreateFunction");
    lii_apply_remove_unwanted(a, "CreateAlias");
    lii_apply_remove_unwanted(a, NULL);
}
