/* find.c - finds the source of a mapping by its ARN. It asks the finders of li_source_finder_add first, and then looks
 * for a local queue, stream or Kafka topic. With the setting local_queues.auto it creates a missing one (ESM-10).
 * create.c calls it. */
#include <stdio.h>

#include <lambdainvoke/local_queue.h>

#include "backend/queue/local_queue.h"
#include "base/log.h"
#include "mapping/local/local_queue.h"
#include "mapping/local/stream.h"

enum { VISIBLE_LEAST_MS = 30000, VISIBLE_MOST_MS = 43200000, VISIBILITY_BY_TIMEOUT = 6 };

/* Returns the rest of the source's ARN if it begins with this engine's "arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE",
 * or else NULL. */
static const char *own(const li_mapping *m, const char *service, const char *resource)
{
    char start[300];
    size_t len = (size_t)snprintf(start, sizeof start, "arn:%s:%s:%s:%s:%s", li_engine_get_partition(m->engine),
                                  service, li_engine_get_region(m->engine), li_engine_get_account(m->engine), resource);

    if (strncmp(m->info.source_arn, start, len) != 0)
        return NULL;
    return m->info.source_arn + len;
}

/* The name of the service for --endpoint. NULL: the ARN is of a local queue or stream, or of no known service. */
static const char *service_of(const li_mapping *m, const char *arn)
{
    if (own(m, "sqs", "") || own(m, "kinesis", "stream/"))
        return NULL;
    if (strstr(arn, ":mq:"))
        return "mq";
    if (strstr(arn, ":rds:"))
        return "docdb";
    if (strstr(arn, ":dynamodb:"))
        return "dynamodb";
    if (strstr(arn, ":sqs:"))
        return "sqs";
    if (strstr(arn, ":kinesis:"))
        return "kinesis";
    if (strstr(arn, ":kafka:") || strncmp(arn, "kafka://", 8) == 0)
        return "kafka";
    return NULL;
}

static li_status not_found(const li_mapping *m, li_error *err)
{
    const char *arn = m->info.source_arn;
    const char *service = service_of(m, arn);

    if (service)
        return lii_fail(
            err, LI_E_INVALID, LI_DETAIL_MAPPING_SOURCE, arn, LI_Z,
            "Unrecognized event source. No endpoint is configured for %.*s. Start lambdainvoked with --endpoint %s=URI.",
            (int)strcspn(arn, "#"), arn, service);

    if (own(m, "sqs", ""))
        return lii_fail(
            err, LI_E_INVALID, LI_DETAIL_MAPPING_SOURCE, arn, LI_Z,
            "Error occurred while ReceiveMessage. SQS Error Code: AWS.SimpleQueueService.NonExistentQueue. SQS Error Message: "
            "The specified queue does not exist.");
    if (own(m, "kinesis", "stream/"))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_MAPPING_SOURCE, arn, LI_Z, "Stream not found: %s", arn);
    return lii_fail(err, LI_E_INVALID, LI_DETAIL_MAPPING_SOURCE, arn, LI_Z, "Unrecognized event source.");
}

/* ---- creating a missing source */

/* AWS recommends a visibility timeout of six times the function's timeout (ESM-81). */
static uint64_t visibility_ms(const li_mapping *m)
{
    uint64_t timeout_ms = 0;

    lii_function_timeout(m->engine, m->name, &timeout_ms, NULL);
    timeout_ms *= VISIBILITY_BY_TIMEOUT;
    if (timeout_ms < VISIBLE_LEAST_MS)
        return VISIBLE_LEAST_MS;
    if (timeout_ms > VISIBLE_MOST_MS)
        return VISIBLE_MOST_MS;
    return timeout_ms;
}

/* The length of an ARN or name without the /consumer/NAME:TIME of an enhanced fan-out consumer (ESM-100). */
static size_t without_consumer(const char *text)
{
    const char *end = strstr(text, "/consumer/");

    if (end)
        return (size_t)(end - text);
    return strlen(text);
}

/* A user who meant a real queue or stream would otherwise wait for records that never come. */
static void log_created(const li_mapping *m, const char *what, const char *service)
{
    lii_log(
        lii_engine_logger(m->engine), LI_LOG_WARN,
        "%s: no endpoint is configured for %s, so its mapping reads a new, empty local %s; to read an existing one, use --aws or --endpoint %s=URI",
        m->name, m->info.source_arn, what, service);
}

static li_status make_stream(const li_mapping *m, const char *name, const lii_stream_kind *kind,
                             li_local_stream **stream, li_error *err)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_status status;

    options.name = lii_slice(name, without_consumer(name));
    options.n_shards = 0;
    status = lii_stream_create(m->engine, &options, kind, stream, err);
    if (status == LI_OK)
        log_created(m, kind->is_topic ? "topic" : "stream", kind->service);
    if (status == LI_E_CONFLICT && (*stream)->kind == kind)
        return LI_OK;
    return status;
}

static li_status make_queue(const li_mapping *m, const char *name, li_local_queue **queue, li_error *err)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_status status;

    options.name = lii_slice(name, LI_Z);
    options.is_fifo = (uint32_t)lii_is_fifo_name(options.name);
    options.visibility_timeout_ms = visibility_ms(m);
    status = li_local_queue_new(m->engine, &options, queue, err);
    if (status == LI_OK)
        log_created(m, "queue", "sqs");
    if (status == LI_E_CONFLICT)
        return LI_OK;
    return status;
}

/* The name of the local topic if the ARN is of a Kafka cluster in this engine's account, or else NULL. */
static const char *topic_of(const li_mapping *m)
{
    const char *topic = own(m, lii_kind_topic.service, lii_kind_topic.arn);
    const char *cluster = own(m, lii_kind_topic.service, "cluster/");

    if (topic)
        return topic;
    if (cluster && strchr(cluster, '#'))
        return strchr(cluster, '#') + 1;
    return NULL;
}

/* A stored mapping does not create a standard queue. It waits for the application to do so, with the right options. */
static li_status create_missing(li_mapping *m, int is_new, li_local_stream **stream, li_local_queue **queue,
                                li_error *err)
{
    const char *name;
    int64_t is_on = 0;

    li_config_get(m->engine, "local_queues.auto", &is_on);
    if (!is_on)
        return not_found(m, err);
    name = own(m, lii_kind_stream.service, lii_kind_stream.arn);
    if (name)
        return make_stream(m, name, &lii_kind_stream, stream, err);
    name = topic_of(m);
    if (name)
        return make_stream(m, name, &lii_kind_topic, stream, err);
    name = own(m, "sqs", "");
    if (name && (is_new || lii_is_fifo_name(lii_slice(name, LI_Z))))
        return make_queue(m, name, queue, err);
    return not_found(m, err);
}

/* ---- finding */

static li_status ask_finders(li_mapping *m, li_error *err)
{
    char arn[sizeof m->info.source_arn];
    li_source_wanted wanted = { .size = sizeof wanted, .arn = arn };

    snprintf(arn, sizeof arn, "%.*s", (int)strcspn(m->info.source_arn, "#"), m->info.source_arn);
    if (m->options.properties)
        wanted.properties = lii_slice(m->options.properties, LI_Z);
    return lii_finders_ask(m->engine, &wanted, &m->source, err);
}

li_status lii_source_find(li_mapping *m, int is_new, li_error *err)
{
    li_status status = ask_finders(m, err);
    const char *name = own(m, "sqs", "");
    li_local_stream *stream = NULL;
    li_local_queue *queue = NULL;
    char arn[sizeof m->info.source_arn];

    m->is_local = 0;
    if (status != LI_E_NOT_FOUND)
        return status;
    if (!is_new && m->options.has_kind && !m->options.has_traits)
        return LI_E_NOTSUP;
    snprintf(arn, sizeof arn, "%.*s", (int)without_consumer(m->info.source_arn), m->info.source_arn);
    if (name)
        li_local_queue_find(m->engine, name, LI_Z, &queue);
    else
        stream = lii_stream_by_arn(m->engine, arn);
    if (!stream && !queue) {
        status = create_missing(m, is_new, &stream, &queue, err);
        if (status != LI_OK)
            return status;
    }
    if (stream)
        status = lii_stream_source_new(stream, m->info.source_arn + strlen(arn), &m->source);
    else
        status = lii_source_local_new(m->registry->allocator, queue, li_engine_get_account(m->engine), &m->source);
    m->is_local = !stream;
    if (stream)
        m->is_volatile = !stream->table[0];
    else
        m->is_volatile = !lii_store_is_given(m->engine);
    if (status != LI_OK)
        return lii_no_memory(err, "a source");
    return LI_OK;
}
