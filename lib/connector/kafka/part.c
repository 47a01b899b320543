/* part.c - clusters by their endpoints: kafka://HOST:PORT,…?SETTING=VALUE&…, for the mappings of an engine that say
 * their topic, and for a consumer. */
#include <stdio.h>
#include <stdlib.h>

#include <lambdainvoke/sources.h>

#include "base/percent.h"
#include "base/redact.h"
#include "connector/kafka/login.h"

enum { SERVERS_MOST = 2000, PROPERTY_MOST = 520 };

typedef lii_kafka_cluster cluster;

typedef struct lii_kafka_clusters {
    atomic_int refs;
    char dead_target[sizeof "kafka://" + LII_KAFKA_TOPIC_MOST]; /* of a consumer */
    lii_kafka_topics topics;
    lii_kafka_producer *usual; /* of the first endpoint, for the records of other mappings; may be NULL */
    size_t n;
    cluster all[];
} clusters;

static clusters *clusters_new(size_t capacity)
{
    clusters *c = calloc(1, sizeof *c + capacity * sizeof c->all[0]);

    if (!c)
        return NULL;
    atomic_init(&c->refs, 1);
    pthread_mutex_init(&c->topics.lock, NULL);
    return c;
}

void lii_kafka_clusters_release(void *self)
{
    clusters *c = self;

    if (!c || atomic_fetch_sub(&c->refs, 1) > 1)
        return;
    lii_kafka_producer_free(c->usual, 5000);
    pthread_mutex_destroy(&c->topics.lock);
    while (c->n > 0) {
        c->n--;
        free(c->all[c->n].target);
        free(c->all[c->n].servers);
        free(c->all[c->n].text);
        free(c->all[c->n].uri);
        free(c->all[c->n].user);
        free(c->all[c->n].password);
    }
    free(c);
}

/* ---- an endpoint */

/* loginfile, encoding and the mechanism AWS_MSK_IAM are not settings of librdkafka. */
static li_status read_settings(cluster *c, li_error *err)
{
    size_t n = 0;
    size_t n_read = 0;
    char *at = c->text;
    char *next, *value;

    for (; at && *at; at = next, n_read++) {
        next = strchr(at, '&');
        if (next)
            *next++ = '\0';
        value = strchr(at, '=');
        if (!value || n == LII_KAFKA_SETTINGS_MOST)
            return lii_fail(
                err, LI_E_INVALID, LI_DETAIL_NONE, c->target, LI_Z,
                "the query must have at most %d librdkafka settings as NAME=VALUE&…, but setting %zu for %.200s is invalid",
                LII_KAFKA_SETTINGS_MOST, n_read + 1, c->target);
        *value++ = '\0';
        if (strcmp(at, "loginfile") == 0) {
            value[lii_percent_decode_in(lii_slice(value, LI_Z), 0, value)] = '\0';
            c->login_file = value;
        } else if (strcmp(at, "encoding") == 0) {
            c->encoding = value;
        } else if (lii_word_place("sasl.mechanism sasl.mechanisms", ' ', lii_slice(at, LI_Z)) >= 0 &&
                   strcmp(value, "AWS_MSK_IAM") == 0) {
            c->is_iam = 1;
        } else {
            c->settings[2 * n] = at;
            c->settings[2 * n++ + 1] = value;
        }
    }
    if (!c->login_file)
        return LI_OK;
    return lii_access_check_file(c->login_file, err);
}

static int has_escape(const char *value)
{
    for (; (value = strchr(value, '%')) != NULL; value++)
        if (lii_hex_digit(value[1]) >= 0 && lii_hex_digit(value[2]) >= 0)
            return 1;
    return 0;
}

/* Values are decoded only on request, because a password may contain a percent sign. */
static li_status decode_settings(cluster *c, const li_engine *engine, li_error *err)
{
    int is_encoded = c->encoding && strcmp(c->encoding, "percent") == 0;
    char text[400];

    if (c->encoding && !is_encoded && strcmp(c->encoding, "none") != 0)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, c->target, LI_Z,
                        "the parameter encoding for %.200s must be percent or none", c->target);
    for (const char *const *s = c->settings; c->text && s[0]; s += 2) {
        char *value = c->text + (s[1] - c->text);

        if (is_encoded && lii_percent_decode(lii_slice(value, LI_Z), 0, value, strlen(value) + 1) < 0)
            return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, c->target, LI_Z,
                            "a setting for %.200s has an invalid escape; write %%25 for a percent sign", c->target);
        if (c->encoding || !has_escape(value))
            continue;
        snprintf(
            text, sizeof text,
            "a setting for %.200s looks percent-encoded, but is used as it is written; add encoding=percent or encoding=none to the endpoint",
            c->target);
        li_part_log(engine, LI_LOG_WARN, text);
    }
    return LI_OK;
}

static char *copy_slice(li_slice text)
{
    text = lii_measured(text);
    return strndup(text.len > 0 ? text.ptr : "", text.len);
}

static li_status read_endpoint(cluster *c, const li_endpoint *e, li_error *err)
{
    static const char scheme[] = "kafka://";
    li_slice uri = lii_measured(e->uri);
    li_slice target = lii_measured(e->target);
    const char *rest = uri.len > 0 ? memchr(uri.ptr, '?', uri.len) : NULL;
    const char *end = uri.ptr + uri.len;
    size_t len = (size_t)((rest ? rest : end) - uri.ptr);
    int has_user = lii_measured(e->key).len > 0;

    if (len < sizeof scheme || memcmp(uri.ptr, scheme, sizeof scheme - 1) != 0 || memchr(uri.ptr, '@', len) ||
        memchr(uri.ptr + sizeof scheme - 1, '/', len - (sizeof scheme - 1)))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, target.ptr, target.len,
                        "the endpoint for %.*s must have the form kafka://HOST:PORT,…[?SETTING=VALUE&…]",
                        LII_TEXT(target));
    c->target = copy_slice(target);
    c->servers = strndup(uri.ptr + sizeof scheme - 1, len - (sizeof scheme - 1));
    if (rest)
        c->text = strndup(rest + 1, (size_t)(end - rest - 1));
    else
        c->text = NULL;
    c->uri = strndup(uri.ptr, uri.len);
    c->user = has_user ? copy_slice(e->key) : NULL;
    c->password = copy_slice(e->secret);
    if (!c->target || !c->servers || !c->uri || !c->password)
        return lii_no_memory(err, "an endpoint");
    if ((rest && !c->text) || (has_user && !c->user))
        return lii_no_memory(err, "an endpoint");
    c->is_looked_up = strcmp(c->servers, "*") == 0;
    return read_settings(c, err);
}

static li_status add_endpoint(clusters *all, const li_engine *engine, const li_endpoint *endpoint, li_error *err)
{
    cluster *c = &all->all[all->n++];
    li_status status = read_endpoint(c, endpoint, err);

    return status == LI_OK ? decode_settings(c, engine, err) : status;
}

/* ---- the source of a mapping */

/* A target is a whole ARN, or a prefix that ends with a colon. */
static int target_matches(const char *target, const char *arn)
{
    size_t len = strlen(target);

    if (len > 0 && target[len - 1] == ':')
        return strncmp(target, arn, len) == 0;
    return strcmp(target, arn) == 0;
}

/* The endpoint with the longest target serves an ARN. */
static const cluster *cluster_of(const clusters *c, li_engine *engine, const char *arn)
{
    const li_access_provider *provider = li_access_provider_get(engine);
    const cluster *best = NULL;
    size_t i;

    for (i = 0; i < c->n; i++) {
        const cluster *one = &c->all[i];

        if (!target_matches(one->target, arn))
            continue;
        if (best && strlen(one->target) <= strlen(best->target))
            continue;
        if (!one->is_looked_up || (provider && provider->has(provider->user, LI_ACCESS_MSK_BROKERS, arn)))
            best = one;
    }
    return best;
}

static li_slice text_of(lii_json_value value, char out[PROPERTY_MOST])
{
    size_t len = 0;

    if (value.type == LII_JSON_STRING)
        len = lii_json_text(value, out, PROPERTY_MOST);
    return lii_slice(out, len < PROPERTY_MOST ? len : PROPERTY_MOST);
}

/* Joins the KAFKA_BOOTSTRAP_SERVERS of SelfManagedEventSource into "HOST:PORT,…". */
static void read_servers(lii_json_value properties, char out[SERVERS_MOST])
{
    lii_json_value list =
        lii_json_get(lii_json_get(lii_json_get(properties, "SelfManagedEventSource", LI_Z), "Endpoints", LI_Z),
                     "KAFKA_BOOTSTRAP_SERVERS", LI_Z);
    lii_json_value each;
    char one[PROPERTY_MOST];
    size_t at = 0;
    size_t n = 0;

    out[0] = '\0';
    while (list.type == LII_JSON_ARRAY && lii_json_next(list, &at, NULL, &each)) {
        li_slice server = text_of(each, one);

        if (server.len > 0 && n + server.len + 2 < SERVERS_MOST)
            n += (size_t)snprintf(out + n, SERVERS_MOST - n, "%s%.*s", n ? "," : "", (int)server.len, server.ptr);
    }
}

/* The rest of a comma-separated list, after its first server. */
static const char *next_server(const char *servers)
{
    servers += strcspn(servers, ",");
    if (*servers == ',')
        servers++;
    return servers;
}

static int has_server(const char *servers, const char *one, size_t len)
{
    for (; *servers; servers = next_server(servers))
        if (strcspn(servers, ",") == len && memcmp(servers, one, len) == 0)
            return 1;
    return 0;
}

static int names_one_of(const char *servers, const char *wanted)
{
    for (; *wanted; wanted = next_server(wanted))
        if (has_server(servers, wanted, strcspn(wanted, ",")))
            return 1;
    return 0;
}

/* Any client of the API can choose the addresses in a mapping. They therefore only select a configured cluster: nothing
 * is ever sent to them, in particular no password. */
static const cluster *cluster_at(const clusters *c, const char *servers)
{
    size_t i;

    for (i = 0; i < c->n; i++)
        if (!c->all[i].is_looked_up && names_one_of(c->all[i].servers, servers))
            return &c->all[i];
    for (i = 0; i < c->n; i++)
        if (!c->all[i].is_looked_up && c->all[i].target[0] && c->all[i].target[strlen(c->all[i].target) - 1] == ':')
            return &c->all[i];
    return NULL;
}

static li_status source_new(clusters *all, const cluster *c, li_engine *engine, li_kafka_options *o,
                            lii_json_value properties, li_source *source, li_error *err)
{
    const char *arn = o->cluster_arn.len > 0 ? o->cluster_arn.ptr : NULL;
    lii_kafka_login *login = NULL;
    li_status status;

    o->servers = lii_slice(c->servers, LI_Z);
    o->settings = c->settings;
    status = lii_kafka_login_new(c, engine, arn, properties, &login, err);
    if (status == LI_OK)
        status = lii_redact_error(err, li_kafka_source_new(o, source, err), lii_slice(c->uri, LI_Z));
    if (status != LI_OK) {
        lii_kafka_login_free(login);
        return status;
    }
    ((lii_kafka *)source->self)->login = login;
    ((lii_kafka *)source->self)->topics = &all->topics;
    return LI_OK;
}

static li_status find(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *err)
{
    lii_json_value properties, topics, topic;
    char servers[SERVERS_MOST], name[PROPERTY_MOST], group[PROPERTY_MOST];
    li_kafka_options o = LI_KAFKA_OPTIONS_INIT;
    clusters *all = user;
    const cluster *c;
    const char *arn = NULL;
    lii_json_value config;
    size_t at = 0;

    if (wanted->properties.len == 0 ||
        lii_json_check(wanted->properties.ptr, wanted->properties.len, LII_JSON_DEPTH, NULL) != 0)
        return LI_E_NOT_FOUND;
    properties = lii_json_root(wanted->properties.ptr, wanted->properties.len);
    topics = lii_json_get(properties, "Topics", LI_Z);
    read_servers(properties, servers);
    if (servers[0])
        c = cluster_at(all, servers);
    else
        c = cluster_of(all, engine, wanted->arn);
    if (!c || topics.type != LII_JSON_ARRAY || !lii_json_next(topics, &at, NULL, &topic))
        return LI_E_NOT_FOUND;
    if (servers[0]) {
        config = lii_json_get(properties, "SelfManagedKafkaEventSourceConfig", LI_Z);
    } else {
        config = lii_json_get(properties, "AmazonManagedKafkaEventSourceConfig", LI_Z);
        arn = wanted->arn;
    }
    o.shown_servers = lii_slice(servers, LI_Z);
    o.cluster_arn = lii_slice(arn, LI_Z);
    o.topic = text_of(topic, name);
    o.group = text_of(lii_json_get(config, "ConsumerGroupId", LI_Z), group);
    return source_new(all, c, engine, &o, properties, source, err);
}

/* ---- connecting the endpoints */

/* This also checks the settings of the first endpoint. */
static li_status create_usual_producer(clusters *all, li_error *err)
{
    static const lii_kafka_iam none = { .region = "" };
    const cluster *c = &all->all[0];
    rd_kafka_conf_t *conf = lii_kafka_producer_conf_new();
    li_status status = lii_kafka_set(conf, "bootstrap.servers", c->servers, err);

    if (status == LI_OK)
        status = lii_kafka_set_all(conf, c->settings, err);
    if (status != LI_OK || c->is_looked_up || c->is_iam) {
        rd_kafka_conf_destroy(conf);
        return lii_redact_error(err, status, lii_slice(c->uri, LI_Z));
    }
    all->usual = lii_kafka_producer_new(conf, &none, NULL);
    if (!all->usual)
        return lii_no_memory(err, "a destination");
    return LI_OK;
}

static li_status put(void *self, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    clusters *c = self;

    return lii_kafka_topics_put(&c->topics, c->usual, record, done, user, err);
}

static li_status connect_endpoints(li_engine *engine, const li_endpoint *endpoints, size_t n, li_error *err)
{
    static const li_destination_ops ops = { sizeof ops, 1,   LI_DESTINATION_DURABLE,
                                            "kafka",    put, lii_kafka_clusters_release };
    clusters *c = clusters_new(n);
    li_source_finder finder = { sizeof finder, find, c, NULL };
    li_destination topics = { &ops, c };
    li_status status = LI_OK;
    size_t i;

    if (!c)
        return lii_no_memory(err, "endpoints");
    for (i = 0; status == LI_OK && i < n; i++)
        status = add_endpoint(c, engine, &endpoints[i], err);
    if (status == LI_OK)
        status = create_usual_producer(c, err);
    if (status != LI_OK) {
        lii_kafka_clusters_release(c);
        return status;
    }
    status = li_destination_add(engine, "kafka:", LI_Z, &topics, err); /* the destination now owns c */
    if (status != LI_OK)
        return status;
    return li_source_finder_add(engine, &finder, err);
}

/* ---- a consumer, whose source and destination share an endpoint of their own */

static li_status put_dead_letter(void *self, const li_record *record, li_destination_done done, void *user,
                                 li_error *err)
{
    li_record letter = *record;

    letter.target = lii_slice(((clusters *)self)->dead_target, LI_Z);
    return put(self, &letter, done, user, err);
}

static void open_dead_letters(clusters *c, li_part_consumer *consumer)
{
    static const li_destination_ops ops = {
        sizeof ops, 1, LI_DESTINATION_DURABLE, "kafka", put_dead_letter, lii_kafka_clusters_release
    };
    lii_kafka *k = consumer->source.self;

    snprintf(c->dead_target, sizeof c->dead_target, "kafka://%s", consumer->dead_letters);
    snprintf(consumer->on_failure, sizeof consumer->on_failure, "%s", c->dead_target);
    k->dead_topic = c->dead_target + strlen("kafka://");
    atomic_fetch_add(&c->refs, 1);
    consumer->destination = (li_destination){ &ops, c };
}

/* The source is created for one topic, and then takes over the whole list. */
static li_status open_consumer_on(clusters *c, li_engine *engine, li_part_consumer *consumer,
                                  const lii_kafka_subscription *list, li_error *err)
{
    const li_endpoint endpoint = { .size = sizeof endpoint,
                                   .target = lii_slice(list->label, LI_Z),
                                   .uri = lii_slice(consumer->where ? consumer->where : "", LI_Z) };
    li_kafka_options o = LI_KAFKA_OPTIONS_INIT;
    li_status status = add_endpoint(c, engine, &endpoint, err);
    const char *stores;
    lii_kafka *k;

    if (status != LI_OK)
        return status;
    if (c->all[0].is_looked_up)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "where",
                         "a consumer needs the addresses of its brokers instead of *");
    stores = lii_kafka_setting(&c->all[0], "enable.auto.offset.store");
    if (stores && strcmp(stores, "false") != 0)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "where",
                         "enable.auto.offset.store could commit unfinished records; remove it from the address");
    o.topic = lii_slice(list->topics[0].name, LI_Z);
    o.group = lii_slice(consumer->group, LI_Z);
    status = source_new(c, &c->all[0], engine, &o, lii_json_root("{}", 2), &consumer->source, err);
    if (status != LI_OK)
        return status;
    k = consumer->source.self;
    lii_free(&k->allocator, k->subscription.topics);
    k->subscription = *list;
    k->own = c;
    consumer->internal = &lii_kafka_consumer_ops;
    lii_kafka_configure_consumer(k, &o);
    snprintf(consumer->source_arn, sizeof consumer->source_arn, "kafka://%s", list->label);
    if (consumer->dead_letters)
        open_dead_letters(c, consumer);
    return LI_OK;
}

static li_status open_consumer(li_engine *engine, li_part_consumer *consumer, li_error *err)
{
    lii_kafka_subscription list = { 0 };
    li_status status;
    clusters *c;

    if (!consumer->group)
        return lii_error(
            err, LI_E_INVALID, LI_DETAIL_NONE, "group",
            "a Kafka consumer needs a group, under which the broker stores its position; set the option group");
    if (consumer->dead_letters && lii_kafka_check_topic(lii_slice(consumer->dead_letters, LI_Z), err) != LI_OK)
        return LI_E_VALIDATION;
    c = clusters_new(1);
    if (!c)
        return lii_no_memory(err, "an endpoint");
    status = lii_kafka_subscription_read(&list, &lii_malloc_allocator, lii_slice(consumer->name, LI_Z), err);
    if (status == LI_OK && consumer->dead_letters && lii_kafka_topic_named(&list, consumer->dead_letters))
        status = lii_error(err, LI_E_INVALID, LI_DETAIL_MAPPING_OPTIONS, "dead_letters",
                           "dead_letters must not be in the list of topics, where each would fail again, but is \"%s\"",
                           consumer->dead_letters);
    if (status == LI_OK)
        status = open_consumer_on(c, engine, consumer, &list, err);
    if (status == LI_OK)
        return LI_OK;
    lii_free(&lii_malloc_allocator, list.topics);
    lii_kafka_clusters_release(c);
    return status;
}

const li_part *li_part_kafka(void)
{
    static const li_part part = { sizeof part,       1,    0,    "kafka",      "librdkafka", NULL, 0, "kafka",
                                  connect_endpoints, NULL, NULL, open_consumer };

    return &part;
}
