/* log.c - passes the connector's incidents and librdkafka's warnings to the mapping, which counts them and logs them at a
 * bounded rate. The lines that the setting debug asks for are too many for that, and go to standard error. */
#include <stdarg.h>
#include <stdio.h>

#include "connector/kafka/kafka.h"

enum { LEVEL_WARNING = 4, LEVEL_DEBUG = 7 }; /* as in syslog */
enum { LINE_SIZE = 2048 };

void lii_kafka_report(const li_source_host *host, int32_t incident, const lii_kafka_lane *lane, uint64_t n,
                      const char *format, ...)
{
    li_source_lane where = { .size = sizeof where };
    char text[LINE_SIZE];
    va_list arguments;

    if (!host->report)
        return;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (lane)
        where.id = lii_slice(lane->id, LI_Z);
    host->report(host->host, incident, lane ? &where : NULL, n, text);
}

/* A failed connection also arrives as an error event. The settings for a producer are used for the on-failure topic. */
static int is_redundant(const char *facility, const char *text)
{
    return strcmp(facility, "FAIL") == 0 || strstr(text, "is a producer property");
}

static void on_line(const rd_kafka_t *handle, int level, const char *facility, const char *text)
{
    lii_kafka_client *c = handle ? rd_kafka_opaque(handle) : NULL;
    char line[LINE_SIZE];

    if (!c)
        return;
    lii_kafka_commit_see_line(c, facility, text);
    if ((level > c->log_level && !c->is_debugging) || c->secrets.status != LI_OK)
        return;
    snprintf(line, sizeof line, "%s", text);
    li_uri_redact(line, sizeof line, c->secrets.data, c->secrets.len);
    if (level == LEVEL_DEBUG && c->is_debugging)
        rd_kafka_log_print(handle, level, facility, line);
    if (level > LEVEL_WARNING || is_redundant(facility, text))
        return;
    pthread_mutex_lock(&c->host_lock);
    if (c->host)
        lii_kafka_report(c->host, LI_SOURCE_WARNING, NULL, 0, "librdkafka: %s: %s", facility, line);
    pthread_mutex_unlock(&c->host_lock);
}

/* An ampersand ends a parameter, so each piece becomes a secret of its own. */
static void add_secret(lii_kafka_client *c, char *value)
{
    char *rest;

    for (const char *piece = strtok_r(value, "&", &rest); piece; piece = strtok_r(NULL, "&", &rest))
        lii_buf_addf(&c->secrets, "&password=%s", piece);
}

/* librdkafka hides these settings when it prints its configuration, but a server's response could repeat them. */
void lii_kafka_log_attach(lii_kafka_client *c, rd_kafka_conf_t *conf)
{
    static const char *const names[] = { "sasl.password", "ssl.key.password", "ssl.keystore.password",
                                         "sasl.oauthbearer.client.secret" };
    char debug[LINE_SIZE] = "";
    size_t debug_size = sizeof debug;

    rd_kafka_conf_get(conf, "debug", debug, &debug_size);
    c->is_debugging = debug[0] != '\0';
    c->log_level = (int)lii_kafka_number(conf, "log_level");
    lii_buf_init(&c->secrets, &lii_malloc_allocator);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        char value[LINE_SIZE] = "";
        size_t size = sizeof value;

        if (rd_kafka_conf_get(conf, names[i], value, &size) == RD_KAFKA_CONF_OK)
            add_secret(c, value);
    }
    rd_kafka_conf_set_log_cb(conf, on_line);
}
