/* client.c - creates and destroys the clients of librdkafka, for group.c and topics.c. It supplies the tokens of MSK's
 * IAM authentication through the OAUTHBEARER callback.
 *
 * If a broker is unreachable, librdkafka takes up to session.timeout.ms to close a consumer, and has no call that
 * shortens this. Nor can a lookup be canceled. A detached thread therefore destroys each consumer, and the caller waits
 * for it only briefly. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/os.h"
#include "connector/kafka/kafka.h"
#include "json/scan.h"

/* The state of a client's token callback. It has one reference for the client and one for each lookup in progress. */
struct lii_kafka_token {
    lii_kafka_iam iam;
    pthread_mutex_t calling; /* held while the provider is called; taken before lock */
    pthread_mutex_t lock;
    rd_kafka_t *client; /* NULL once the client is being destroyed; changed under both locks */
    unsigned refs;
};

/* ---- tokens */

static void token_release(lii_kafka_token *t)
{
    int is_last;

    if (!t)
        return;
    pthread_mutex_lock(&t->lock);
    is_last = --t->refs == 0;
    pthread_mutex_unlock(&t->lock);
    if (!is_last)
        return;
    pthread_mutex_destroy(&t->calling);
    pthread_mutex_destroy(&t->lock);
    free(t);
}

static void token_attach(lii_kafka_token *t, rd_kafka_t *client)
{
    if (!t)
        return;
    pthread_mutex_lock(&t->calling);
    pthread_mutex_lock(&t->lock);
    t->client = client;
    pthread_mutex_unlock(&t->lock);
    pthread_mutex_unlock(&t->calling);
}

static void set_token(rd_kafka_t *client, li_status status, const char *text, size_t len)
{
    int is_json = status == LI_OK && lii_json_check(text, len, LII_JSON_DEPTH, NULL) == 0;
    lii_json_value root = is_json ? lii_json_root(text, len) : lii_json_root("{}", 2);
    lii_json_value token = lii_json_get(root, "token", LI_Z);
    char why[700] = "the access provider returned no token";
    char *value = NULL;
    int64_t expires_ms = 0;

    if (token.type == LII_JSON_STRING)
        value = calloc(1, token.len);
    if (status != LI_OK && len > 0)
        snprintf(why, sizeof why, "%.*s", (int)(len < sizeof why ? len : sizeof why), text);
    if (value)
        lii_json_text(token, value, token.len);
    lii_json_i64(lii_json_get(root, "expires_ms", LI_Z), &expires_ms);
    if (!value || rd_kafka_oauthbearer_set_token(client, value, expires_ms, "lambdainvoke", NULL, 0, why, sizeof why) !=
                      RD_KAFKA_RESP_ERR_NO_ERROR)
        rd_kafka_oauthbearer_set_token_failure(client, why);
    free(value);
}

static void token_arrived(void *user, li_status status, const char *text, size_t len)
{
    lii_kafka_token *t = user;

    pthread_mutex_lock(&t->lock);
    if (t->client)
        set_token(t->client, status, text, len);
    pthread_mutex_unlock(&t->lock);
    token_release(t);
}

/* librdkafka calls it on its background thread: at first, after 80 % of a token's lifetime, and ten seconds after a
 * failure. */
static void refresh_token(rd_kafka_t *client, const char *config, void *user)
{
    lii_kafka_token *t = ((lii_kafka_client *)user)->token;

    (void)client;
    (void)config;
    pthread_mutex_lock(&t->calling);
    if (t->client) {
        pthread_mutex_lock(&t->lock);
        t->refs++;
        pthread_mutex_unlock(&t->lock);
        t->iam.provider.get(t->iam.provider.user, LI_ACCESS_MSK_TOKEN, t->iam.region, token_arrived, t);
    }
    pthread_mutex_unlock(&t->calling);
}

static lii_kafka_token *token_new(const lii_kafka_iam *iam, rd_kafka_conf_t *conf)
{
    lii_kafka_token *t = calloc(1, sizeof *t);

    if (!t)
        return NULL;
    t->iam = *iam;
    t->refs = 1;
    pthread_mutex_init(&t->calling, NULL);
    pthread_mutex_init(&t->lock, NULL);
    rd_kafka_conf_set_oauthbearer_token_refresh_cb(conf, refresh_token);
    rd_kafka_conf_enable_sasl_queue(conf, 1);
    return t;
}

/* A setting that is unset or unknown counts as empty. */
static int setting_is(const rd_kafka_conf_t *conf, const char *name, const char *wanted)
{
    char value[32] = "";
    size_t size = sizeof value;

    rd_kafka_conf_get(conf, name, value, &size);
    return strcasecmp(value, wanted) == 0;
}

/* Whether librdkafka would wait in silence until the program gives it a token. */
static int needs_token(const rd_kafka_conf_t *conf)
{
    int has_sasl = setting_is(conf, "security.protocol", "sasl_ssl") ||
                   setting_is(conf, "security.protocol", "sasl_plaintext");
    int gets_its_own = setting_is(conf, "sasl.oauthbearer.method", "oidc") ||
                       setting_is(conf, "enable.sasl.oauthbearer.unsecure.jwt", "true") ||
                       !setting_is(conf, "plugin.library.paths", "");

    return has_sasl && setting_is(conf, "sasl.mechanisms", "OAUTHBEARER") && !gets_its_own;
}

/* ---- clients */

static lii_kafka_client *client_alloc(rd_kafka_type_t type, rd_kafka_conf_t *conf, void *user)
{
    lii_kafka_client *c = calloc(1, sizeof *c);

    if (!c || lii_os_cond_init(&c->looked_up) != 0) {
        free(c);
        return NULL;
    }
    c->user = user;
    lii_buf_init(&c->partition_queues, &lii_malloc_allocator);
    pthread_mutex_init(&c->lock, NULL);
    pthread_mutex_init(&c->host_lock, NULL);
    rd_kafka_conf_set_opaque(conf, c);
    lii_kafka_log_attach(c, conf);
    if (type == RD_KAFKA_CONSUMER) {
        c->host = ((const lii_kafka *)user)->host;
        lii_kafka_commit_attach(c, conf);
    }
    return c;
}

lii_kafka_client *lii_kafka_client_new(rd_kafka_type_t type, rd_kafka_conf_t *conf, const lii_kafka_iam *iam,
                                       void *user, char *why, size_t size)
{
    lii_kafka_client *c = client_alloc(type, conf, user);
    rd_kafka_error_t *error;

    snprintf(why, size, "out of memory");
    if (!iam->provider.get && needs_token(conf))
        snprintf(
            why, size,
            "OAUTHBEARER has no source of tokens; set sasl.oauthbearer.method=oidc, or sasl.mechanisms=AWS_MSK_IAM for Amazon MSK");
    else if (c && (!iam->provider.get || (c->token = token_new(iam, conf)) != NULL))
        c->handle = rd_kafka_new(type, conf, why, size);
    if (!c || !c->handle) {
        rd_kafka_conf_destroy(conf);
        lii_kafka_client_free(c);
        return NULL;
    }
    token_attach(c->token, c->handle);
    if (c->token)
        error = rd_kafka_sasl_background_callbacks_enable(c->handle);
    else
        error = NULL;
    if (!error)
        return c;
    snprintf(why, size, "%s", rd_kafka_error_string(error));
    rd_kafka_error_destroy(error);
    lii_kafka_client_free(c);
    return NULL;
}

/* Waits for the threads that use the client's handle. */
static void end_lookups(lii_kafka_client *c)
{
    lii_kafka_ticker_stop(&c->ticker);
    lii_kafka_lookups_end(&c->end_lookups);
    lii_kafka_lookups_end(&c->start_lookups);
}

void lii_kafka_client_free(lii_kafka_client *c)
{
    if (!c)
        return;
    end_lookups(c);
    if (c->owned)
        rd_kafka_topic_partition_list_destroy(c->owned);
    if (c->ends)
        rd_kafka_topic_partition_list_destroy(c->ends);
    token_attach(c->token, NULL);
    if (c->handle)
        rd_kafka_destroy(c->handle);
    token_release(c->token);
    free(c->topic_check);
    lii_buf_fini(&c->partition_queues);
    lii_buf_fini(&c->secrets);
    pthread_cond_destroy(&c->looked_up);
    pthread_mutex_destroy(&c->lock);
    pthread_mutex_destroy(&c->host_lock);
    free(c);
}

/* ---- closing a consumer */

/* A lookup usually waits only for the end of an empty fetch, which takes half a second by default. */
enum { LOOKUPS_MS = 1000 };

typedef struct closing {
    lii_kafka_client *client;
    rd_kafka_queue_t *news, *commits, *records;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    uint64_t lookups_end_ns; /* the caller's deadline while the thread waits for lookups; otherwise UINT64_MAX */
    int is_closed, is_abandoned;
} closing;

/* librdkafka queues errors for partitions that are no longer assigned, such as those of a deleted topic. Each holds a
 * reference to its partition, for which rd_kafka_destroy would wait for ever. */
static void destroy_partition_queues(const lii_kafka_client *c)
{
    rd_kafka_queue_t **queues = (rd_kafka_queue_t **)(void *)c->partition_queues.data;
    rd_kafka_message_t *message;

    for (size_t i = 0; i < c->partition_queues.len / sizeof(rd_kafka_queue_t *); i++) {
        while ((message = rd_kafka_consume_queue(queues[i], 0)) != NULL)
            rd_kafka_message_destroy(message);
        rd_kafka_queue_destroy(queues[i]);
    }
}

static void destroy_consumer(const closing *c)
{
    destroy_partition_queues(c->client);
    rd_kafka_queue_destroy(c->records);
    rd_kafka_queue_destroy(c->news);
    rd_kafka_queue_destroy(c->commits);
    lii_kafka_client_free(c->client);
}

/* Returns NULL when out of memory. */
static closing *closing_new(const closing *given)
{
    closing *c = malloc(sizeof *c);

    if (!c)
        return NULL;
    *c = *given;
    if (lii_os_cond_init(&c->changed) != 0) {
        free(c);
        return NULL;
    }
    pthread_mutex_init(&c->lock, NULL);
    c->lookups_end_ns = UINT64_MAX;
    return c;
}

static void closing_free(closing *c)
{
    pthread_cond_destroy(&c->changed);
    pthread_mutex_destroy(&c->lock);
    free(c);
}

static void set_lookups_end(closing *c, uint64_t end_ns)
{
    pthread_mutex_lock(&c->lock);
    c->lookups_end_ns = end_ns;
    pthread_cond_signal(&c->changed);
    pthread_mutex_unlock(&c->lock);
}

static void *close_main(void *argument)
{
    closing *c = argument;
    int is_abandoned;

    rd_kafka_consumer_close(c->client->handle);
    set_lookups_end(c, lii_os_now_ns() + LOOKUPS_MS * UINT64_C(1000000));
    end_lookups(c->client);
    set_lookups_end(c, UINT64_MAX);
    destroy_consumer(c);
    pthread_mutex_lock(&c->lock);
    c->is_closed = 1;
    is_abandoned = c->is_abandoned;
    pthread_cond_signal(&c->changed);
    pthread_mutex_unlock(&c->lock);
    if (is_abandoned)
        closing_free(c);
    return NULL;
}

/* Returns 1 if the thread has finished in time. The consumer has left its group before it waits for slow lookups. */
static int wait_for_close(closing *c, unsigned wait_ms)
{
    uint64_t end_ns = lii_os_now_ns() + wait_ms * UINT64_C(1000000);
    int is_closed;

    pthread_mutex_lock(&c->lock);
    while (!c->is_closed) {
        uint64_t until_ns = c->lookups_end_ns < end_ns ? c->lookups_end_ns : end_ns;

        if (lii_os_now_ns() >= until_ns)
            break;
        lii_os_cond_wait(&c->changed, &c->lock, until_ns);
    }
    is_closed = c->is_closed;
    c->is_abandoned = !is_closed;
    pthread_mutex_unlock(&c->lock);
    return is_closed;
}

void lii_kafka_consumer_close(const lii_kafka *k, unsigned wait_ms)
{
    closing given = { .client = k->consumer, .news = k->news, .commits = k->commits, .records = k->buffer.queue };
    closing *c = closing_new(&given);
    pthread_t thread;

    token_attach(k->consumer->token, NULL);
    pthread_mutex_lock(&k->consumer->host_lock);
    k->consumer->host = NULL;
    pthread_mutex_unlock(&k->consumer->host_lock);
    if (!c || lii_spawn(&thread, close_main, c) != 0) {
        rd_kafka_consumer_close(k->consumer->handle);
        destroy_consumer(&given);
    } else if (wait_for_close(c, wait_ms)) {
        pthread_join(thread, NULL);
    } else {
        pthread_detach(thread);
        return;
    }
    if (c)
        closing_free(c);
}
