/* aws.h - clients of AWS services: queues and streams as event sources, queues, topics, buses and buckets as
 * destinations.
 *
 * An engine that was told where services are has one client (client.c). It has one thread, from its first request on,
 * for all requests of all sources and destinations, long polls included; their callbacks run on it and never wait. A
 * source keeps what has arrived under a lock of its own, which is taken before those of the engine, and tells its
 * mapping that there is something. Redirects are not followed. Without li_aws_options.is_real, only the configured
 * endpoints are contacted. credentials.h describes how keys are renewed. */
#ifndef LII_CONNECTOR_AWS_AWS_H
#define LII_CONNECTOR_AWS_AWS_H

#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/aws.h>
#include <lambdainvoke/destination.h>
#include <lambdainvoke/sources.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/format/names.h"
#include "base/slice.h"

enum {
    LII_AWS_ANSWER_MOST = 33554432,
    LII_AWS_REGION = 32,
    LII_AWS_CODE = 64,
    LII_AWS_MESSAGE = 500,
    LII_AWS_URL = 1024
};

/* lii_aws_request.signing. With LII_AWS_MSK_TOKEN nothing is sent: the token becomes the response as soon as there is a
 * key to sign it. */
enum { LII_AWS_SIGNED = 0, LII_AWS_UNSIGNED = 1, LII_AWS_MSK_TOKEN = 2 };

/* Variants of the host names that are derived from a region. */
enum { LII_AWS_FIPS = 1, LII_AWS_DUAL_STACK = 2 };

typedef struct lii_aws lii_aws;
typedef struct lii_aws_keys lii_aws_keys;

typedef struct lii_aws_partition {
    const char *name;   /* "aws-cn"; NULL ends the table */
    const char *prefix; /* of its regions; NULL: any two letters */
    const char *domain;
    const char *dual_stack_domain; /* NULL: dual-stack endpoints are not supported */
    const char *region;            /* for a bucket or a role, whose ARNs have none */
} lii_aws_partition;

/* From the environment. A member is NULL if its variable is not set or does not apply. */
typedef struct lii_aws_network {
    char *proxy, *http_proxy, *ca_file;
} lii_aws_network;

/* A configured endpoint. It lives as long as the client. */
typedef struct lii_aws_endpoint {
    struct lii_aws_endpoint *next;
    lii_aws *client;
    /* as li_endpoint has them; the URI without a slash at its end, or NULL to derive it from the region */
    char *service, *target, *uri;
    const lii_aws_partition *partition; /* of an endpoint without a URI */
    uint32_t variant;                   /* of an endpoint without a URI: LII_AWS_FIPS, LII_AWS_DUAL_STACK */
    int32_t is_from_config;             /* its URI is an endpoint_url of the AWS configuration */
    li_aws_credentials *keys;           /* its own; NULL: those of the client */
    li_engine *engine;                  /* NULL in lii_aws_ask */
    uint32_t logged; /* the key of the last logged delivery failure; only the client's thread uses it */
} lii_aws_endpoint;

/* What li_aws_connect has added to an engine. It is freed with the engine's destinations, after all sources. */
typedef struct lii_aws_connection {
    lii_aws *client;
    lii_aws_keys *keys; /* NULL: none are renewed */
    lii_aws_endpoint *first;
} lii_aws_connection;

/* An HTTP request. Its owner reuses it for one call at a time. Initialize it once with lii_aws_request_begin, and call
 * lii_aws_request_end when no call is in flight. */
typedef struct lii_aws_request {
    struct lii_aws_request *next, **link; /* links in the client's lists */
    const lii_aws_endpoint *endpoint;
    void *easy, *headers;           /* libcurl's */
    const char *action;             /* such as "AmazonSQS.ReceiveMessage"; NULL if the path selects the operation */
    const char *operation;          /* its name in messages if action is NULL */
    const char *type;               /* the Content-Type */
    const char *method;             /* NULL: POST */
    const char *path;               /* NULL: "/" */
    const char *url;                /* NULL: the endpoint's, with path */
    const char *header;             /* one more header line; may be NULL */
    int32_t signing;                /* LII_AWS_SIGNED, … */
    const li_aws_credentials *keys; /* NULL: the endpoint's or the client's */
    uint64_t generation;            /* of the client's key that signed it; 0: another key did */
    int32_t is_direct;              /* it never goes through the proxy */
    int32_t needs_new_key;          /* it failed because it had no valid key, so it may succeed later */
    char hidden[17];                /* how its token begins; an error message is cut off there */
    char region[LII_AWS_REGION];
    lii_buf body, answer;
    _Atomic uint64_t due_ms; /* when to send it, by lii_aws_now_ms */
    uint32_t timeout_ms;
    int32_t is_cancelled;               /* guarded by the client's lock */
    int32_t is_poll;                    /* it may take long, so lii_aws_stop cancels it instead of waiting */
    li_status status;                   /* the result of the call */
    int32_t http;                       /* the status of an error response, otherwise 0 */
    char code[LII_AWS_CODE];            /* the service's error code, such as "QueueDoesNotExist", or empty */
    char message[LII_AWS_MESSAGE];      /* of the service's error, or libcurl's */
    char bucket_region[LII_AWS_REGION]; /* the region that an error response of S3 names, or empty */
    /* These run on the client's thread. prepare may be NULL; 0: there is nothing to send any more, and done is called
     * with LI_E_CANCELLED. */
    int (*prepare)(struct lii_aws_request *request);
    /* Sets more options of libcurl, after the usual ones. It returns a CURLcode, and may be NULL. */
    int (*configure)(struct lii_aws_request *request);
    void (*done)(struct lii_aws_request *request);
    void *user;
} lii_aws_request;

/* The open SQS sources, linked by next_open. Take this lock before the lock of a source. */
typedef struct lii_aws_readers {
    pthread_mutex_t lock;
    struct lii_sqs_source *first;
} lii_aws_readers;

/* ---- client.c */
extern atomic_uint lii_aws_clock_speed; /* 1; tests raise it so that a minute passes quickly */
lii_aws_readers *lii_aws_readers_of(lii_aws *client);
lii_aws *lii_aws_new(const li_allocator *allocator);
/* Call it before any request. ca_file may be NULL or empty. Only has_proxy makes it read HTTPS_PROXY and HTTP_PROXY. */
li_status lii_aws_configure(lii_aws *client, const char *ca_file, int has_proxy, li_error *err);
void lii_aws_use_keys(lii_aws *client, lii_aws_keys *keys); /* before any request that needs them; keys may be NULL */
int lii_aws_start(lii_aws *client);                         /* returns 1 if the thread is running */
void lii_aws_wake(lii_aws *client);
void lii_aws_stop(lii_aws *client); /* waits up to 5 seconds for requests in flight, then cancels them */
void lii_aws_free(lii_aws *client); /* call lii_aws_stop first */
const li_allocator *lii_aws_allocator(const lii_aws *client);
uint64_t lii_aws_now_ms(void);  /* the client's clock, which is monotonic */
uint64_t lii_aws_real_ms(void); /* Unix time, as the services have it */
void lii_aws_sleep(pthread_cond_t *news, pthread_mutex_t *lock, uint64_t until_real_ms);
/* Waits briefly for news. Returns 0 at once if the time is over, or if the endpoint's requests are waiting for
 * credentials. */
int lii_aws_wait(const lii_aws_endpoint *endpoint, pthread_cond_t *news, pthread_mutex_t *lock, uint64_t end_real_ms);
void lii_aws_request_begin(lii_aws_request *request, const lii_aws_endpoint *endpoint, const char *region);
void lii_aws_request_end(lii_aws_request *request);
/* Sends the request after delay_ms. Its done is called once, on the client's thread. Any thread may call this, also
 * while it holds the lock of a source. */
void lii_aws_send(lii_aws_request *request, uint64_t delay_ms);
void lii_aws_hasten(lii_aws_request *request, uint64_t due_ms); /* moves a delayed request forward, never back */
void lii_aws_cancel(lii_aws_request *request);                  /* closes its connection; done is still called */

/* ---- transfer.c */
/* Returns a CURLcode. keys is NULL for a request that is not signed. */
int lii_aws_set_up(lii_aws_request *request, const li_aws_credentials *keys, const lii_aws_network *network,
                   const char *base_url);
void lii_aws_hide(lii_aws_request *request, li_slice secret);

/* ---- region.c */
extern const lii_aws_partition lii_aws_partitions[];
const lii_aws_partition *lii_aws_partition_of(const char *region); /* NULL: the name is not that of a region */
/* 0: see why */
int lii_aws_base_url(const lii_aws_endpoint *endpoint, const char *region, char url[LII_AWS_URL],
                     char why[LII_AWS_MESSAGE]);
const char *lii_aws_getenv(const char *name); /* NULL if the variable is empty, too */
int lii_aws_is_true(const char *name);

/* ---- lookup.c: as li_access_provider has them */
int32_t lii_aws_lookup_has(void *connection, int32_t kind, const char *name);
void lii_aws_lookup_get(void *connection, int32_t kind, const char *name, li_access_done done, void *user);

/* ---- endpoint.c */
/* Adds an endpoint for each service in each partition. */
struct lii_aws_config;
li_status lii_aws_endpoints_derive(lii_aws *client, const li_engine *engine, struct lii_aws_config *config,
                                   lii_aws_endpoint **endpoints, li_error *err);
int lii_aws_is_endpoint_url(li_slice url);
/* Appends the URL of a queue. SQS finds a queue by the path of that URL, so GetQueueUrl is not needed. */
void lii_aws_queue_url(const lii_aws_request *request, const lii_arn *arn, lii_buf *out);
li_status lii_aws_endpoint_add(lii_aws *client, lii_aws_endpoint **endpoints, const li_endpoint *endpoint,
                               li_error *err);
/* Returns the endpoint with the longest target that matches the ARN, or NULL if none applies. */
const lii_aws_endpoint *lii_aws_endpoint_of(const lii_aws_endpoint *endpoints, const char *arn);
void lii_aws_endpoints_free(lii_aws_endpoint *endpoints);

/* Splits arn:partition:service:region:account:resource into slices that point into text. Returns 0, or -1 if text is
 * not an ARN. */
int lii_aws_arn_read(const char *text, size_t len, lii_arn *arn);

/* ---- part.c: a connection that is not added to the engine. Freeing it waits briefly for its requests. */
li_status lii_aws_connection_new(li_engine *engine, const li_endpoint *endpoints, size_t n,
                                 const li_aws_options *options, lii_aws_connection **connection, li_error *err);
void lii_aws_connection_free(void *connection);

/* ---- sqs_consumer.c: li_part.open_consumer */
li_status lii_sqs_consumer_open(li_engine *engine, li_part_consumer *consumer, li_error *err);

/* ---- sources */
li_status lii_sqs_source_make(const lii_aws_endpoint *endpoint, const lii_arn *arn, li_source *source);
li_status lii_shards_source_make(const lii_aws_endpoint *endpoint, const char *whole, const lii_arn *arn,
                                 li_source *source);

/* ---- ask.c: li_part.ask */
li_status lii_aws_ask(const li_endpoint *endpoint, li_slice region, li_slice action, li_slice body,
                      const li_writer *answer, li_error *err);

/* ---- destination.c */
/* What a destination of the endpoint does with a record; self is the endpoint. NULL: its service takes none. */
const li_destination_ops *lii_aws_destination_of(const lii_aws_endpoint *endpoint);
/* Appends the body of SendMessage. */
void lii_aws_write_message(const li_record *record, li_slice queue_url, lii_buf *out);

#endif
