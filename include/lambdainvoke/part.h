/* part.h - use the optional libraries: open a queue or a store by a URI such as sqlite:FILE, and connect to the endpoints of services.
 *
 * Each optional library, or part, has a li_part that lists its URI schemes and services. A program links the libraries that it needs and passes
 * these tables to the functions below. Nothing is loaded automatically. */
#ifndef LAMBDAINVOKE_PART_H
#define LAMBDAINVOKE_PART_H

#include <lambdainvoke/destination.h>
#include <lambdainvoke/engine.h>
#include <lambdainvoke/queue.h>
#include <lambdainvoke/source.h>
#include <lambdainvoke/store.h>

#ifdef __cplusplus
extern "C" {
#endif

/* One scheme of a part. Threads: any. */
typedef struct li_part_scheme {
    size_t size;
    const char *scheme;  /* "sqlite": of URIs like sqlite:FILE */
    const char *help;    /* the form of its URIs and what they mean, for a host's --help */

    /* Open what the URI names. queue, store: out; NULL is not wanted; LI_E_NOTSUP when the scheme has no such backend.
     * uri is borrowed and measured; allocator is borrowed for the backends' lives, NULL: malloc. */
    li_status (*open)(li_slice uri, const li_allocator *allocator, li_queue *queue, li_store *store, li_error *err);
} li_part_scheme;

/* The endpoint of a service. */
typedef struct li_endpoint {
    size_t size;
    li_slice service;      /* "sqs" */
    li_slice target;       /* the ARN that it serves, or a prefix that ends in a colon, such as "arn:aws:sqs:" */
    li_slice uri;          /* http://127.0.0.1:9324 */
    li_slice key;          /* the access key ID or user name; if it is empty, requests that need a signature use a dummy key */
    li_slice secret;
    li_slice token;        /* the session token; optional */
} li_endpoint;

/* What li_consume asks of a part. The members for the result are zero at first. */
typedef struct li_part_consumer {
    size_t size;
    const char *where;          /* these four are the caller's, and borrowed for the call. Only name is never NULL */
    const char *name;
    const char *group;
    const char *dead_letters;
    li_source source;           /* out */
    li_destination destination; /* out: it is registered for on_failure. ops NULL: the engine or the source provides that target */
    char source_arn[520];       /* out: it is shown in logs, so it must have no secret */
    char on_failure[1024];      /* out, with dead_letters: the target of the LI_RECORD_CONSUMED records, also without a secret */
    const void *internal;       /* out: only for this project's own parts */
    const struct li_consume_options *options; /* the caller's, without defaults, and borrowed for the call */
} li_part_consumer;

typedef struct li_part {
    size_t size;
    uint32_t version;              /* 1 */
    uint32_t reserved;             /* 0 */
    const char *name;              /* "sqlite" */
    const char *library;           /* what it stands on, and the version in use: "SQLite 3.40.1" */
    const li_part_scheme *schemes; /* n_schemes of them */
    size_t n_schemes;
    const char *services;          /* the services that it supports, separated by spaces: "sqs sns"; NULL: none */
    /* Implements li_engine_connect, which has already checked the services of the endpoints. NULL: the library supports no services. */
    li_status (*connect)(li_engine *engine, const li_endpoint *endpoints, size_t n, li_error *err);
    /* Sends one request to an endpoint and waits at most 10 seconds for the response, for example to create a queue before a mapping reads it.
     * action is the operation, such as "AmazonSQS.CreateQueue", and body is JSON. For S3, action is the method and the path, such as
     * "PUT /bucket", and body is XML. answer receives the body of a successful response, and may be NULL.
     * Errors: LI_E_CONFLICT the resource exists; LI_E_NOT_FOUND; LI_E_DENIED; LI_E_TIMEOUT or LI_E_IO the server does not respond; LI_E_INVALID
     *         the request was refused, and err has the reason; LI_E_NOMEM. NULL: the library does not support this. */
    li_status (*ask)(const li_endpoint *endpoint, li_slice region, li_slice action, li_slice body, const li_writer *answer, li_error *err);
    /* Opens the storage of a job queue, with defaults that suit one. where is measured. For SQLite, it is a URI if it begins with "sqlite:", and
     * otherwise a path. The other arguments are those of li_part_scheme.open. NULL: the schemes' defaults suit a job queue. */
    li_status (*open_jobs)(li_slice where, const li_allocator *allocator, li_queue *queue, li_store *store, li_error *err);
    /* Creates the source and the dead-letter destination of a consumer, without waiting for a server. After an error, it must have freed both.
     * NULL: the library has no consumer. */
    li_status (*open_consumer)(li_engine *engine, li_part_consumer *consumer, li_error *err);
} li_part;

/* Open a queue, a store or both by a URI, from the parts given; "memory:" needs none.
 *   parts      n_parts of them; borrowed for the call
 *   uri        SCHEME:…; uri_len may be LI_Z
 *   allocator  borrowed for the backends' lives; NULL: malloc
 *   queue, store  out; NULL: not wanted. They are the caller's, who hands them to an engine's options or frees them
 * Errors: LI_E_NOTSUP no part has that scheme, or it has no such backend; what the scheme's open returns. Nothing is open then.
 * Threads: any. */
LI_API li_status li_part_open(const li_part *const *parts, size_t n_parts, const char *uri, size_t uri_len,
                              const li_allocator *allocator, li_queue *queue, li_store *store, li_error *err);

/* What a host's --queue and --data mean: events in the queue that the URI names, or in DIRECTORY/lambdainvoke.db beside the
 * settings when there is no URI; settings in that file when there is a directory. The directory is made when it is not there.
 *   queue_uri  for li_part_open; NULL: as said     directory  NULL: settings end with the engine
 *   queue, store  out, for li_engine_options; ops NULL where the engine's own default is meant
 * Errors: as li_part_open; LI_E_NOTSUP no part has the scheme "sqlite" and there is a directory; LI_E_IO, LI_E_DENIED the
 *         directory cannot be made; LI_E_INVALID a new one has a blank behind its name. Threads: any. */
LI_API li_status li_part_open_data(const li_part *const *parts, size_t n_parts, const char *queue_uri, const char *directory,
                                   const li_allocator *allocator, li_queue *queue, li_store *store, li_error *err);

/* Connect an engine to outside services through an optional library, for as long as the engine lives. Event source mappings then read from
 * these endpoints, and destinations send to them, in place of local sources of the same names. Call it once for each engine and library. It
 * does not wait for a server.
 *   part       li_part_aws(), li_part_kafka(), li_part_amqp(), li_part_activemq() or li_part_mongo()
 *   endpoints  n of them, each for one of part->services; borrowed for the call
 * Errors: LI_E_INVALID a NULL argument, URI or target; LI_E_NOTSUP the library has no client for an endpoint's service; LI_E_NOMEM.
 * Threads: any. */
LI_API li_status li_engine_connect(li_engine *engine, const li_part *part, const li_endpoint *endpoints, size_t n, li_error *err);

/* Write one line to the engine's logger, for a part that has no caller to return an error to. level is one of LI_LOG_*. Nothing happens if
 * engine is NULL or has no logger. Threads: any. */
LI_API void li_part_log(const li_engine *engine, int32_t level, const char *text);

/* Replace the secrets of a URI with *** wherever they appear in a message. To print the URI itself, copy it into text first.
 *
 * Secrets are the password before the last @, a port that is not a number, and the values of parameters with names such as password, secret,
 * token or key. The URI may be malformed, lack its scheme, follow NAME= or be a keyword string of libpq. If a secret contains a delimiter such as
 * @, /, ? or a space, each of its words is replaced too, because a parser may have taken that word for a host or an option.
 *   text  a C string in a buffer of size bytes; changed in place, and truncated if it no longer fits
 *   uri   borrowed, and not inside text; may be NULL; uri_len may be LI_Z
 * Threads: any. */
LI_API void li_uri_redact(char *text, size_t size, const char *uri, size_t uri_len);

#ifdef __cplusplus
}
#endif
#endif
