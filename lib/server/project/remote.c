/* remote.c - creates a template's queues, streams and tables in the service that --endpoint names, unless they exist there. apply.c calls
 * it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/project/project.h"

static const struct maker {
    const char *call, *service, *action;
} makers[] = {
    { "CreateQueue", "sqs", "AmazonSQS.CreateQueue" },
    { "CreateStream", "kinesis", "Kinesis_20131202.CreateStream" },
    { "CreateTable", "dynamodb", "DynamoDB_20120810.CreateTable" },
};

/* SQS has texts for all that a queue is. */
static void put_attribute(cJSON *attributes, const char *name, const cJSON *value)
{
    char *text = cJSON_IsString(value) || !value ? NULL : cJSON_PrintUnformatted(value);

    if (value)
        cJSON_AddStringToObject(attributes, name, text ? text : value->valuestring);
    cJSON_free(text);
}

static char *write_body(const struct maker *m, const cJSON *input)
{
    static const char *const same[] = { "VisibilityTimeout", "DelaySeconds", "RedrivePolicy", "ContentBasedDeduplication" };
    const char *name = member_text(input, "QueueName");
    cJSON *body = m->service[0] == 's' ? cJSON_CreateObject() : cJSON_Duplicate(input, 1), *attributes;
    char *text;
    size_t i;

    if (m->service[0] == 's') {
        cJSON_AddStringToObject(body, "QueueName", name);
        attributes = cJSON_AddObjectToObject(body, "Attributes");
        for (i = 0; i < sizeof same / sizeof same[0]; i++)
            put_attribute(attributes, same[i], cJSON_GetObjectItemCaseSensitive(input, same[i]));
        if (strlen(name) > 5 && strcmp(name + strlen(name) - 5, ".fifo") == 0)
            cJSON_AddStringToObject(attributes, "FifoQueue", "true");
    } else if (m->service[0] == 'k' && !template_has(body, "ShardCount"))
        cJSON_AddNumberToObject(body, "ShardCount", 1);
    text = cJSON_PrintUnformatted(body);
    cJSON_Delete(body);
    return text;
}

/* The server says what the stream of a table is called; a mapping has to know. */
static void keep_stream(work *w, cJSON *entry, const cJSON *input, const char *made)
{
    cJSON *said = made ? cJSON_Parse(made) : NULL, *which = cJSON_CreateObject();
    li_error err = LI_ERROR_INIT;
    char *text, *described = NULL;

    cJSON_AddStringToObject(which, "TableName", member_text(input, "TableName"));
    text = cJSON_PrintUnformatted(which);
    if (!said && text && endpoints_ask(&w->proj->context->options, "dynamodb", "DynamoDB_20120810.DescribeTable", text, &described, &err) == LI_OK)
        said = cJSON_Parse(described);
    entry_set(entry, "Id", member_text(said && said->child ? said->child : NULL, "LatestStreamArn"));
    cJSON_free(text);
    free(described);
    cJSON_Delete(which);
    cJSON_Delete(said);
}

void make_remote(work *w, cJSON *entry, const cJSON *input)
{
    const struct maker *m = makers;
    li_error err = LI_ERROR_INIT;
    char *body, *made = NULL;
    li_status status;

    while (strcmp(m->call, w->op->name) != 0)
        m++;
    if (w->g->is_trial || w->is_second || !endpoints_find(&w->proj->context->options, m->service) ||
        (!w->is_start && cJSON_Compare(cJSON_GetObjectItemCaseSensitive(entry, "Input"), input, 1)))
        return;
    body = write_body(m, input);
    status = body ? endpoints_ask(&w->proj->context->options, m->service, m->action, body, &made, &err) : LI_E_NOMEM;
    if (m->service[0] == 'd' && (status == LI_OK || status == LI_E_CONFLICT))
        keep_stream(w, entry, input, made);
    if (status != LI_OK && status != LI_E_CONFLICT && status != LI_E_NOTSUP)
        fprintf(stderr, "%s:%u: warning: %s: %s at %s: %s\n", w->path, w->call->line, w->call->logical_id, w->op->name,
                endpoints_find(&w->proj->context->options, m->service), err.text[0] ? err.text : li_strerror(status));
    cJSON_free(body);
    free(made);
}
