/* login.h - the configured Kafka clusters, and how a mapping logs in to one. part.c reads the endpoints, login.c
 * chooses and fetches a mapping's login, and client.c creates and destroys librdkafka's clients, with the token of
 * MSK's IAM authentication. */
#ifndef LII_CONNECTOR_KAFKA_LOGIN_H
#define LII_CONNECTOR_KAFKA_LOGIN_H

#include "connector/access/access.h"
#include "connector/kafka/kafka.h"

enum { LII_KAFKA_SETTINGS_MOST = 32 };

/* An endpoint. It lives longer than all sources. */
typedef struct lii_kafka_cluster {
    char *target, *servers, *text; /* text: the storage of the names and values in settings */
    char *uri;                     /* to redact the messages of librdkafka */
    const char *settings[2 * LII_KAFKA_SETTINGS_MOST + 1];
    const char *login_file; /* NULL: none */
    char *user, *password;  /* NULL: none */
    int is_looked_up;       /* the server list is an asterisk: MSK tells the brokers of each cluster */
    int is_iam;
    const char *encoding; /* of the values of the settings; NULL: it is not given */
} lii_kafka_cluster;

/* ---- login.c */
const char *lii_kafka_setting(const lii_kafka_cluster *cluster, const char *name); /* NULL: it is not set */
/* Chooses the login of a mapping. arn is that of an MSK cluster, or NULL. Errors: the mapping needs a secret that
 * nobody can supply. */
li_status lii_kafka_login_new(const lii_kafka_cluster *cluster, li_engine *engine, const char *arn,
                              lii_json_value properties, lii_kafka_login **login, li_error *err);
void lii_kafka_login_free(lii_kafka_login *login);
lii_access *lii_kafka_login_access(const lii_kafka_login *login); /* NULL: nothing is fetched. login may be NULL */
/* Adds the fetched login to conf. iam->provider.get is set if the client needs tokens. */
li_status lii_kafka_login_apply(const lii_kafka_login *login, rd_kafka_conf_t *conf, lii_kafka_iam *iam, li_error *err);

#endif
