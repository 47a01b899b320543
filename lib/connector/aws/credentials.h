/* credentials.h - access keys that are renewed. credentials.c caches them and has the thread that fetches them. chain.c
 * chooses a provider as the AWS SDKs do, provider_http.c and provider_process.c implement the providers, and sign.c
 * signs what libcurl cannot.
 *
 * Only that thread waits for a provider. The client holds back requests until their key is there. The cache's lock is
 * taken after the lock of a source, and no other lock is taken while it is held. */
#ifndef LII_CONNECTOR_AWS_CREDENTIALS_H
#define LII_CONNECTOR_AWS_CREDENTIALS_H

#include "connector/aws/config.h"

enum { LII_AWS_ORIGIN = 300 };

/* The state of the fetching thread, which providers get. */
typedef struct lii_aws_fetch {
    lii_aws *client;
    const char *region; /* the engine's region */
    li_aws_credentials result;
    char origin[LII_AWS_ORIGIN]; /* where the result comes from, for messages: "the container's credential endpoint" */
    char why[LII_AWS_MESSAGE];   /* after a failure */
    char file[LII_PATH_SIZE];    /* a change of this file calls for another fetch; may be empty */
    lii_file_info stamp;         /* of file, before it was read */
    int is_from_profile;         /* a profile has supplied keys, so the chain never falls back to another identity */
    pthread_mutex_t lock;        /* guards the following members, and the cache */
    pthread_cond_t changed;
    int is_done; /* the request or process that a provider waits for has ended */
    int is_ending;
} lii_aws_fetch;

/* A role to assume. Empty members are left out. */
typedef struct lii_aws_role {
    li_slice arn, session_name, external_id, duration_s, region;
    lii_aws_route sts;
    int is_sts_global;      /* sts_regional_endpoints is legacy */
    const char *token_file; /* of a web identity. NULL: the request is signed with fetch->result */
} lii_aws_role;

/* ---- credentials.c */
/* Starts the thread. *keys stays NULL if the options name no source of credentials. */
li_status lii_aws_keys_new(lii_aws *client, li_engine *engine, const li_aws_options *options, lii_aws_keys **keys,
                           li_error *err);
void lii_aws_keys_stop(lii_aws_keys *keys); /* waits for the thread; the last key stays in use */
void lii_aws_keys_free(lii_aws_keys *keys);
/* Returns LI_OK; LI_E_BUSY while a fetch is awaited, after which the client is woken; or LI_E_DENIED with the reason in
 * why. */
li_status lii_aws_keys_take(lii_aws_keys *keys, li_aws_credentials *out, uint64_t *generation,
                            char why[LII_AWS_MESSAGE]);
void lii_aws_keys_reject(lii_aws_keys *keys, uint64_t generation); /* a service has refused that key */
int lii_aws_keys_are_ready(lii_aws_keys *keys);

/* For providers, which return 1 with fetch->result and fetch->origin, or 0 with fetch->why. */
int lii_aws_fetch_fail(lii_aws_fetch *fetch, const char *format, ...) __attribute__((format(printf, 2, 3)));
int lii_aws_fetch_set(lii_aws_fetch *fetch, li_slice key, li_slice secret, li_slice token, li_slice expiration);
int lii_aws_fetch_set_json(lii_aws_fetch *fetch, const lii_buf *json, const char *token_member);
void lii_aws_fetch_watch(lii_aws_fetch *fetch, const char *path);
void lii_aws_fetch_signal(lii_aws_fetch *fetch); /* may be called from any thread */
/* for the signal; 0: the time is over, or the engine is being freed */
int lii_aws_fetch_wait(lii_aws_fetch *fetch, uint64_t timeout_ms);

/* ---- the providers */
int lii_aws_from_chain(lii_aws_fetch *fetch);
/* Follows the chain without asking a provider. Returns 0 with config->why if a setting is wrong or not supported. */
int lii_aws_check_chain(lii_aws_config *config);
int lii_aws_from_file(lii_aws_fetch *fetch, const char *path);
int lii_aws_from_process(lii_aws_fetch *fetch, const char *profile, li_slice command);
int lii_aws_from_role(lii_aws_fetch *fetch, const lii_aws_role *role);
int lii_aws_from_container(lii_aws_fetch *fetch);
int lii_aws_from_instance(lii_aws_fetch *fetch, const lii_aws_config *config);

/* ---- sign.c. Errors stick in out. */
/* Appends the headers Host, X-Amz-Date and Authorization of a GET request without a query, each ending in NUL. */
void lii_aws_sign_get(const li_aws_credentials *keys, const lii_aws_request *request, const char *host, lii_buf *out);
/* Appends the result of LI_ACCESS_MSK_TOKEN. */
void lii_aws_sign_msk_token(const li_aws_credentials *keys, const char *region, lii_buf *out);

#endif
