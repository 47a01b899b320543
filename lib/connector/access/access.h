/* access.h - fetches what a connector needs before it logs in to a broker: secrets from the engine's access provider,
 * the brokers of an MSK cluster, and the login file of an endpoint. The Kafka, RabbitMQ, ActiveMQ and DocumentDB
 * connectors use it.
 *
 * No function waits for the provider. A connector calls lii_access_poll until the values are there, and
 * lii_access_expire after a failed login, so that a rotated password is fetched. Only one thread at a time may call
 * these functions for one lii_access. */
#ifndef LII_CONNECTOR_ACCESS_ACCESS_H
#define LII_CONNECTOR_ACCESS_ACCESS_H

#include <lambdainvoke/sources.h>

#include "json/scan.h"

enum { LII_ACCESS_FILE = 0 }; /* a kind beside LI_ACCESS_*: the name is the path of a login file */
enum { LII_ACCESS_ITEMS = 8, LII_ACCESS_NAME = 1024, LII_ACCESS_WHY = 780, LII_ACCESS_LOGIN = 1024 };

typedef struct lii_access lii_access;

/* provider may be NULL if only files are added. Returns NULL when out of memory. */
lii_access *lii_access_new(const li_access_provider *provider);
/* Lookups in progress end by themselves. NULL is fine. */
void lii_access_free(lii_access *access);
/* Adds one of at most LII_ACCESS_ITEMS items, before the first poll. Returns its index. */
size_t lii_access_add(lii_access *access, int32_t kind, const char *name);
/* Has event posted to host whenever a lookup ends. With host NULL, nothing is posted after this returns. access may be
 * NULL. */
void lii_access_watch(lii_access *access, const li_source_host *host, int32_t event);

/* Returns LI_OK when all values are there, and LI_E_BUSY while they are being fetched. After another status, why has a
 * text for li_source_host.state, and the next call tries again. */
li_status lii_access_poll(lii_access *access, char why[LII_ACCESS_WHY]);
/* Makes the next poll fetch all values again. */
void lii_access_expire(lii_access *access);
/* A number that changes when a poll has brought different values. It is 0 before the first ones. */
uint32_t lii_access_version(const lii_access *access);
/* The value of an item, which is a JSON object. It is valid until the next poll. */
lii_json_value lii_access_value(const lii_access *access, size_t index);
/* Polls, and then copies the user name and the password of the first item. */
li_status lii_access_poll_login(lii_access *access, char user[LII_ACCESS_LOGIN], char password[LII_ACCESS_LOGIN],
                                char why[LII_ACCESS_WHY]);

/* Checks that a login file can be read and has the right form. Errors: LI_E_INVALID. */
li_status lii_access_check_file(const char *path, li_error *err);
/* Copies the URI of a mapping's BASIC_AUTH, and returns 1 if the provider, which may be NULL, can fetch it. */
int lii_access_find_login(const li_access_provider *provider, lii_json_value properties, char uri[LII_ACCESS_NAME]);

#endif
