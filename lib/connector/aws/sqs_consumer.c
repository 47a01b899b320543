/* sqs_consumer.c - opens an SQS queue for li_consume. Each consumer has its own connection, so that it changes nothing for
 * the engine's other sources and destinations. */
#include <stdio.h>

#include <lambdainvoke/consume.h>

#include "connector/aws/config.h"
#include "connector/aws/sqs.h"

enum { MAX_NAME = 80, MAX_ACCOUNT = 19, AWAIT_MS = 10 };

/* ---- the names of queues */

static int is_queue_name(li_slice name)
{
    size_t suffix_len = lii_is_fifo_name(name) ? strlen(".fifo") : 0;

    return lii_is_plain(lii_piece(name.ptr, name.len - suffix_len), MAX_NAME - suffix_len);
}

/* The URL ends in /ACCOUNT/NAME. Its host is never contacted, but names the region if it begins with sqs.REGION. */
static int read_url(const char *host, lii_arn *queue)
{
    const char *name = strrchr(host, '/');
    const char *account = name ? memrchr(host, '/', (size_t)(name - host)) : NULL;

    if (!account)
        return 0;
    queue->resource = lii_slice(name + 1, LI_Z);
    queue->account = lii_piece(account + 1, (size_t)(name - account - 1));
    if (strncmp(host, "sqs.", 4) == 0)
        queue->region = lii_piece(host + 4, strcspn(host + 4, ".:/"));
    return 1;
}

static int is_empty_or_plain(li_slice text, size_t max_len)
{
    return text.len == 0 || lii_is_plain(text, max_len);
}

/* The parts that the text does not have stay empty. */
static li_status read_queue(const char *what, const char *text, lii_arn *queue, li_error *err)
{
    const char *scheme_end = strstr(text, "://");
    int is_valid = 1;

    *queue = (lii_arn){ .region = LII_S(""), .account = LII_S(""), .resource = lii_slice(text, LI_Z) };
    if (lii_arn_is_of(text, LI_Z, "sqs"))
        is_valid = lii_aws_arn_read(text, strlen(text), queue) == 0;
    else if (scheme_end)
        is_valid = read_url(scheme_end + 3, queue);
    if (is_valid && is_queue_name(queue->resource) && is_empty_or_plain(queue->account, MAX_ACCOUNT) &&
        is_empty_or_plain(queue->region, LII_AWS_REGION - 1))
        return LI_OK;
    return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, what,
                     "%s must be the name, URL or ARN of an SQS queue; a name has up to 80 letters, digits, - and _, "
                     "and may end in .fifo",
                     what);
}

static li_status read_dead_letters(const char *text, const lii_arn *source, lii_sqs_consumer *consumer, li_error *err)
{
    lii_arn queue;
    li_status status = read_queue("dead_letters", text, &queue, err);
    int is_beside = lii_slice_equal(queue.account, source->account) && lii_slice_equal(queue.region, source->region);

    if (status != LI_OK)
        return status;
    if (queue.resource.ptr != text && !is_beside)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "dead_letters",
                         "the dead-letter queue must be in the account and region of its source; give only its name");
    if (lii_slice_equal(queue.resource, source->resource))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "dead_letters",
                         "the dead-letter queue must differ from its source");
    snprintf(consumer->dead_letters, sizeof consumer->dead_letters, "%.*s", LII_TEXT(queue.resource));
    return LI_OK;
}

/* ---- the connection */

static li_status read_configured_region(char region[LII_AWS_REGION], li_error *err)
{
    li_status status = LI_OK;
    lii_aws_config config;

    if (!lii_aws_config_load(&config))
        status = lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, "%s", config.why);
    else if (lii_aws_config_region(&config).len == 0)
        status = lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "name",
                           "the queue's region is unknown; set AWS_REGION, or give the queue's URL or ARN");
    else
        snprintf(region, LII_AWS_REGION, "%.*s", LII_TEXT(lii_aws_config_region(&config)));
    lii_aws_config_end(&config);
    return status;
}

static li_status choose_region(const li_engine *engine, const char *where, const lii_arn *queue,
                               char region[LII_AWS_REGION], li_error *err)
{
    const char *variable = lii_aws_getenv("AWS_REGION");

    if (!variable)
        variable = lii_aws_getenv("AWS_DEFAULT_REGION");
    if (queue->region.len > 0)
        snprintf(region, LII_AWS_REGION, "%.*s", LII_TEXT(queue->region));
    else if (where)
        snprintf(region, LII_AWS_REGION, "%s", variable ? variable : li_engine_get_region(engine));
    else
        return read_configured_region(region, err);
    return LI_OK;
}

/* An explicit endpoint is usually an emulator, so it gets no key from a profile or an instance. */
static li_status connect_consumer(li_engine *engine, const char *where, const char *target, lii_sqs_consumer *consumer,
                                  li_error *err)
{
    const li_aws_options options = { .size = sizeof options, .is_real = !where };
    const li_endpoint endpoint = { .size = sizeof endpoint,
                                   .service = LII_S("sqs"),
                                   .target = lii_slice(target, LI_Z),
                                   .uri = lii_slice(where, LI_Z),
                                   .key = lii_slice(lii_aws_getenv("AWS_ACCESS_KEY_ID"), LI_Z),
                                   .secret = lii_slice(lii_aws_getenv("AWS_SECRET_ACCESS_KEY"), LI_Z),
                                   .token = lii_slice(lii_aws_getenv("AWS_SESSION_TOKEN"), LI_Z) };

    return lii_aws_connection_new(engine, &endpoint, where ? 1 : 0, &options, &consumer->connection, err);
}

/* ---- the methods of lii_consumer_ops */

static void set_paused(void *self, int is_paused)
{
    lii_sqs_source *s = self;

    pthread_mutex_lock(&s->lock);
    s->is_paused = is_paused;
    lii_sqs_return_put_off_locked(s);
    if (is_paused) /* after a short pause, they would overtake those that the mapping returns */
        lii_sqs_return_unfetched_locked(s);
    pthread_mutex_unlock(&s->lock);
}

/* li_fetch.wanted already respects n_messages, so nothing is received beyond it while there is such a limit. */
static void limit(void *self, size_t n_messages, size_t n_bytes)
{
    lii_sqs_source *s = self;

    pthread_mutex_lock(&s->lock);
    s->budget = n_bytes;
    s->pace.is_limited = n_messages < SIZE_MAX;
    lii_sqs_extend_unfetched_locked(s);
    pthread_mutex_unlock(&s->lock);
}

static const lii_consumer_ops consumer_ops = { .recall = lii_sqs_recall,
                                               .set_paused = set_paused,
                                               .limit = limit,
                                               .has_settled = lii_sqs_has_settled,
                                               .max_receives = lii_sqs_max_receives,
                                               .count_receives = lii_sqs_count_receives };

/* ---- the consumer */

/* With a backlog, the open receives have already hidden messages, which can be returned only if they arrive. */
static void await_receives(lii_sqs_source *s)
{
    pthread_mutex_lock(&s->lock);
    for (size_t i = 0; i < LII_SQS_REQUESTS; i++)
        while (s->receives[i].asked > 0 && lii_aws_now_ms() < s->receives[i].sent_ms + lii_sqs_prompt_ms_locked(s))
            lii_aws_sleep(&s->known, &s->lock, lii_aws_real_ms() + AWAIT_MS);
    pthread_mutex_unlock(&s->lock);
}

/* The connection finishes the last deletions first. */
void lii_sqs_consumer_release(void *self)
{
    lii_sqs_consumer *consumer = self;

    if (atomic_fetch_sub(&consumer->refs, 1) > 1)
        return;
    if (consumer->source)
        await_receives(consumer->source);
    if (consumer->connection)
        lii_aws_connection_free(consumer->connection);
    if (consumer->source) {
        pthread_mutex_lock(&consumer->source->lock);
        lii_sqs_release_locked(consumer->source);
    }
    lii_free(&lii_malloc_allocator, consumer);
}

static li_status create_source(lii_sqs_consumer *consumer, const char *target, lii_arn queue, const char *region,
                               li_error *err)
{
    const lii_aws_endpoint *endpoint = lii_aws_endpoint_of(consumer->connection->first, target);
    char url[LII_AWS_URL], why[LII_AWS_MESSAGE];
    li_source source;

    if (!lii_aws_base_url(endpoint, region, url, why))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "name", "%s", why);
    queue.region = lii_slice(region, LI_Z);
    if (lii_sqs_source_make(endpoint, &queue, &source) != LI_OK)
        return lii_no_memory(err, "a source");
    consumer->source = source.self;
    return LI_OK;
}

/* The account of a bare name is not known yet, so its ARN has the engine's. */
static li_status open_source(li_engine *engine, li_part_consumer *c, const lii_arn *queue, lii_sqs_consumer *consumer,
                             li_error *err)
{
    li_slice account = queue->account.len > 0 ? queue->account : lii_slice(li_engine_get_account(engine), LI_Z);
    char region[LII_AWS_REGION] = "";
    li_status status = choose_region(engine, c->where, queue, region, err);
    const lii_aws_partition *partition = lii_aws_partition_of(region);
    char target[40];

    if (status != LI_OK)
        return status;
    snprintf(target, sizeof target, "arn:%s:sqs:", partition ? partition->name : "aws");
    snprintf(c->source_arn, sizeof c->source_arn, "%s%s:%.*s:%.*s", target, region, LII_TEXT(account),
             LII_TEXT(queue->resource));
    status = connect_consumer(engine, c->where, target, consumer, err);
    if (status != LI_OK)
        return status;
    return create_source(consumer, target, *queue, region, err);
}

static void open_destination(li_part_consumer *c, lii_sqs_consumer *consumer)
{
    atomic_fetch_add(&consumer->refs, 1);
    c->destination = (li_destination){ &lii_sqs_letters, consumer };
    snprintf(c->on_failure, sizeof c->on_failure, "sqs://%s", consumer->dead_letters);
}

li_status lii_sqs_consumer_open(li_engine *engine, li_part_consumer *c, li_error *err)
{
    lii_sqs_consumer *consumer;
    li_status status;
    lii_arn queue;

    if (c->group)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "group",
                         "SQS has no consumer groups, because all consumers of a queue share it; remove the group");
    consumer = lii_calloc(&lii_malloc_allocator, 1, sizeof *consumer);
    if (!consumer)
        return lii_no_memory(err, "a consumer");
    atomic_init(&consumer->refs, 1);
    status = read_queue("name", c->name, &queue, err);
    if (status == LI_OK && c->dead_letters)
        status = read_dead_letters(c->dead_letters, &queue, consumer, err);
    if (status == LI_OK)
        status = open_source(engine, c, &queue, consumer, err);
    if (status != LI_OK) {
        lii_sqs_consumer_release(consumer);
        return status;
    }
    c->source = lii_sqs_source_adopt(consumer);
    c->internal = &consumer_ops;
    if (c->options)
        consumer->source->pace.is_in_order = (c->options->flags & LI_CONSUME_IN_ORDER) != 0;
    if (c->dead_letters)
        open_destination(c, consumer);
    return LI_OK;
}
