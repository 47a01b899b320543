/* part.c - clusters by their endpoints: kafka://HOST:PORT,…?SETTING=VALUE&…, for the mappings of an engine that say their topic. */
#include <stdio.h>
#include <stdlib.h>

#include <lambdainvoke/sources.h>

#include "base/redact.h"
#include "connector/kafka/kafka.h"
#include "json/scan.h"
#include "json/write.h"

enum { SERVERS_MOST = 2000, SETTINGS_MOST = 32, ACCESS_MOST = 23, SECRET_SIZE = 2048, PROPERTY_MOST = 520 };

typedef struct cluster {
    char *target, *servers, *text;    /* text: the settings, cut into names and values */
    char *uri;                        /* to redact the messages of librdkafka */
    const char *settings[2 * SETTINGS_MOST + 1];
    char secret[SECRET_SIZE];         /* {"username":…,"password":…}; empty: none was given */
} cluster;

typedef struct clusters {
    size_t n;
    cluster all[];
} clusters;

static void clusters_free(void *self)
{
    clusters *c = self;

    while (c->n > 0) {
        c->n--;
        free(c->all[c->n].target);
        free(c->all[c->n].servers);
        free(c->all[c->n].text);
        free(c->all[c->n].uri);
        memset(c->all[c->n].secret, 0, SECRET_SIZE);
    }
    free(c);
}

/* ---- an endpoint */

static li_status read_settings(cluster *c, li_error *err)
{
    size_t n = 0;
    char *at = c->text, *next, *equals;

    for (; at && *at; at = next) {
        next = strchr(at, '&');
        if (next)
            *next++ = '\0';
        equals = strchr(at, '=');
        if (!equals || n == SETTINGS_MOST)
            return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, c->target, LI_Z,
                            "the query must have at most %d librdkafka settings as NAME=VALUE&…, but setting %zu for %.200s is invalid",
                            SETTINGS_MOST, n + 1,
                            c->target);
        *equals = '\0';
        c->settings[2 * n] = at;
        c->settings[2 * n + 1] = equals + 1;
        n++;
    }
    return LI_OK;
}

static void write_secret(cluster *c, const li_endpoint *e)
{
    lii_json_writer w;
    lii_buf out;

    lii_buf_init(&out, &lii_malloc_allocator);
    lii_json_begin(&w, &out);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "username", e->key.ptr, e->key.len);
    lii_json_member_string(&w, "password", e->secret.ptr, e->secret.len);
    lii_json_close(&w, '}');
    if (out.status == LI_OK && out.len < SECRET_SIZE && e->key.len > 0)
        memcpy(c->secret, out.data, out.len);
    lii_buf_fini(&out);
}

static li_status read_endpoint(cluster *c, const li_endpoint *e, li_error *err)
{
    static const char scheme[] = "kafka://";
    li_slice uri = lii_measured(e->uri), target = lii_measured(e->target);
    const char *rest = uri.len > 0 ? memchr(uri.ptr, '?', uri.len) : NULL, *end = uri.ptr + uri.len;
    size_t len = (size_t)((rest ? rest : end) - uri.ptr);

    if (len < sizeof scheme || memcmp(uri.ptr, scheme, sizeof scheme - 1) != 0 || memchr(uri.ptr, '@', len) ||
        memchr(uri.ptr + sizeof scheme - 1, '/', len - (sizeof scheme - 1)))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, target.ptr, target.len,
                        "the endpoint for %.*s must have the form kafka://HOST:PORT,…[?SETTING=VALUE&…]", LII_TEXT(target));
    c->target = strndup(target.ptr, target.len);
    c->servers = strndup(uri.ptr + sizeof scheme - 1, len - (sizeof scheme - 1));
    c->text = rest ? strndup(rest + 1, (size_t)(end - rest - 1)) : NULL;
    c->uri = strndup(uri.ptr, uri.len);
    if (!c->target || !c->servers || !c->uri || (rest && !c->text))
        return lii_no_memory(err, "an endpoint");
    write_secret(c, e);
    return read_settings(c, err);
}

/* ---- the source of a mapping */

static const cluster *cluster_of(const clusters *c, const char *arn)
{
    size_t i, len;

    for (i = 0; i < c->n; i++) {
        len = strlen(c->all[i].target);
        if (strcmp(c->all[i].target, arn) == 0 || (len > 0 && c->all[i].target[len - 1] == ':' && strncmp(c->all[i].target, arn, len) == 0))
            return &c->all[i];
    }
    return NULL;
}

static li_slice text_of(lii_json_value value, char out[PROPERTY_MOST])
{
    size_t len = value.type == LII_JSON_STRING ? lii_json_text(value, out, PROPERTY_MOST) : 0;

    return lii_slice(out, len < PROPERTY_MOST ? len : PROPERTY_MOST);
}

/* "HOST:PORT,…" of SelfManagedEventSource. */
static void read_servers(lii_json_value properties, char out[SERVERS_MOST])
{
    lii_json_value list = lii_json_get(lii_json_get(lii_json_get(properties, "SelfManagedEventSource", LI_Z), "Endpoints", LI_Z),
                                       "KAFKA_BOOTSTRAP_SERVERS", LI_Z), each;
    char one[PROPERTY_MOST];
    size_t at = 0, n = 0;

    out[0] = '\0';
    while (list.type == LII_JSON_ARRAY && lii_json_next(list, &at, NULL, &each)) {
        li_slice server = text_of(each, one);

        if (server.len > 0 && n + server.len + 2 < SERVERS_MOST)
            n += (size_t)snprintf(out + n, SERVERS_MOST - n, "%s%.*s", n ? "," : "", (int)server.len, server.ptr);
    }
}

/* The host has one user and password for a cluster; certificates are among its settings. */
static li_status read_access(const cluster *c, lii_json_value properties, li_kafka_access out[ACCESS_MOST], char types[ACCESS_MOST][64], size_t *n,
                             li_error *err)
{
    lii_json_value list = lii_json_get(properties, "SourceAccessConfigurations", LI_Z), each;
    char type[PROPERTY_MOST];
    size_t at = 0;

    *n = 0;
    while (list.type == LII_JSON_ARRAY && *n < ACCESS_MOST && lii_json_next(list, &at, NULL, &each)) {
        li_slice name = text_of(lii_json_get(each, "Type", LI_Z), type);

        if (name.len < 4 || memcmp(name.ptr, "VPC_", 4) == 0 || lii_slice_is(name, "CLIENT_CERTIFICATE_TLS_AUTH") ||
            lii_slice_is(name, "SERVER_ROOT_CA_CERTIFICATE"))
            continue;
        if (!c->secret[0])
            return lii_fail(err, LI_E_DENIED, LI_DETAIL_NONE, name.ptr, name.len,
                            "%.*s requires a user name and a password; set them as the credentials of the cluster's endpoint",
                            LII_TEXT(name));
        snprintf(types[*n], sizeof types[0], "%.*s", LII_TEXT(name));
        out[*n].type = lii_slice(types[*n], LI_Z);
        out[*n].secret = lii_slice(c->secret, LI_Z);
        ++*n;
    }
    return LI_OK;
}

static int has_server(const char *servers, const char *one, size_t len)
{
    for (; *servers; servers += strcspn(servers, ","), servers += *servers == ',')
        if (strcspn(servers, ",") == len && memcmp(servers, one, len) == 0)
            return 1;
    return 0;
}

static int names_one_of(const char *servers, const char *wanted)
{
    for (; *wanted; wanted += strcspn(wanted, ","), wanted += *wanted == ',')
        if (has_server(servers, wanted, strcspn(wanted, ",")))
            return 1;
    return 0;
}

/* Addresses in a mapping come from whoever may ask the API: they name a cluster, and nothing is sent there, least of all a password. */
static const cluster *cluster_at(const clusters *c, const char *servers)
{
    size_t i;

    for (i = 0; i < c->n; i++)
        if (names_one_of(c->all[i].servers, servers))
            return &c->all[i];
    for (i = 0; i < c->n; i++)
        if (c->all[i].target[0] && c->all[i].target[strlen(c->all[i].target) - 1] == ':')
            return &c->all[i];
    return NULL;
}

static li_status find(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *err)
{
    lii_json_value properties, topics, topic;
    char servers[SERVERS_MOST], name[PROPERTY_MOST], group[PROPERTY_MOST], types[ACCESS_MOST][64];
    li_kafka_access access[ACCESS_MOST];
    li_kafka_options o = LI_KAFKA_OPTIONS_INIT;
    const clusters *all = user;
    const cluster *c;
    li_status status;
    size_t at = 0;

    (void)engine;
    if (wanted->properties.len == 0 || lii_json_check(wanted->properties.ptr, wanted->properties.len, LII_JSON_DEPTH, NULL) != 0)
        return LI_E_NOT_FOUND;
    properties = lii_json_root(wanted->properties.ptr, wanted->properties.len);
    topics = lii_json_get(properties, "Topics", LI_Z);
    read_servers(properties, servers);
    c = servers[0] ? cluster_at(all, servers) : cluster_of(all, wanted->arn);
    if (!c || topics.type != LII_JSON_ARRAY || !lii_json_next(topics, &at, NULL, &topic))
        return LI_E_NOT_FOUND;
    o.servers = lii_slice(c->servers, LI_Z);
    o.shown_servers = lii_slice(servers, LI_Z);
    o.cluster_arn = lii_slice(servers[0] ? NULL : wanted->arn, LI_Z);
    o.topic = text_of(topic, name);
    o.group = text_of(lii_json_get(lii_json_get(properties, servers[0] ? "SelfManagedKafkaEventSourceConfig" : "AmazonManagedKafkaEventSourceConfig",
                                                LI_Z), "ConsumerGroupId", LI_Z), group);
    o.settings = c->settings;
    o.access = access;
    status = read_access(c, properties, access, types, &o.n_access, err);
    return status == LI_OK ? lii_redact_error(err, li_kafka_source_new(&o, source, err), lii_slice(c->uri, LI_Z)) : status;
}

/* ---- the part */

static li_status connect_endpoints(li_engine *engine, const li_endpoint *endpoints, size_t n, li_error *err)
{
    clusters *c = calloc(1, sizeof *c + n * sizeof c->all[0]);
    li_source_finder finder = { sizeof finder, find, c, NULL };
    li_destination topics;
    li_status status = LI_OK;
    size_t i;

    if (!c)
        return lii_no_memory(err, "endpoints");
    for (i = 0; status == LI_OK && i < n; i++) {
        c->n++;
        status = read_endpoint(&c->all[i], &endpoints[i], err);
    }
    if (status != LI_OK) {
        clusters_free(c);
        return status;
    }
    status = lii_kafka_topics_new(c->all[0].servers, c->all[0].settings, clusters_free, c, &topics, err);
    if (status == LI_OK)
        status = li_destination_add(engine, "kafka:", LI_Z, &topics, err);    /* which has the clusters from here on */
    return status == LI_OK ? li_source_finder_add(engine, &finder, err) : status;
}

const li_part *li_part_kafka(void)
{
    static const li_part part = { sizeof part, 1, 0, "kafka", "librdkafka", NULL, 0, "kafka", connect_endpoints, NULL };

    return &part;
}
