/* api.h - serve the Lambda API from an HTTP server of your own. You hand over a parsed request and get the response, at once or
 * later; the library opens no socket. The engine's own routes under /_lambdainvoke/ are served too.
 *
 * This is the optional library liblambdainvoke-api: link with pkg-config lambdainvoke-api. */
#ifndef LAMBDAINVOKE_API_H
#define LAMBDAINVOKE_API_H

#include <lambdainvoke/engine.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_api li_api;
struct li_api_request;
struct li_api_response;

enum { LI_API_ADMIN = 1 }; /* flags: routes under /_lambdainvoke/ other than health and metrics; loopback only is the host's duty */
/* A flag of li_api_options: a function that the API or a template creates is bound to "poll:", unless a C handler is registered for it. A binding
 * in another language then takes its invocations with li_next. On a virtual clock, this also turns on the setting poll.ahead. */
enum { LI_API_POLL = 2 };
/* A flag of li_api_request for requests that the server itself makes. Such a request may use every route and needs no signature. A function that
 * it creates needs no Role. Its Code may be {"CodeSha256":"…"} to name a stored package, and the response to new code contains only that hash. */
enum { LI_API_OF_HOST = 1 };
/* li_api_request.flags: the request came to a port that serves only functions, never the Lambda API. Its response then has no
 * "Content-Security-Policy: sandbox", which otherwise keeps a function's web page from calling the API. */
enum { LI_API_OWN_ORIGIN = 2 };

/* A setting or limit of the engine, by its name in lambdainvoke-limits(7). */
typedef struct li_api_setting {
    const char *name;
    int64_t value;
} li_api_setting;

/* The operations of API Gateway's management API (/@connections/ID) on a WebSocket client, and the description of a client. */
enum { LI_API_CONNECTION_SEND = 0, LI_API_CONNECTION_GET = 1, LI_API_CONNECTION_END = 2 };
typedef struct li_api_connection {
    size_t size;
    uint64_t connected_ms, active_ms;    /* Unix milliseconds */
    char source_ip[48], user_agent[256]; /* end in NUL */
} li_api_connection;

typedef struct li_api_options {
    size_t size;
    li_slice allowed_hosts;   /* names besides loopback addresses and localhost, separated by commas; {NULL, 0}: none */
    /* The admin routes that only a host can do; NULL: 404. reset forgets all and sets up what the host begins with;
     * done with LI_E_CONFLICT: what the host keeps is in a file, a 409 says what to do.
     * advance moves a virtual clock by delta_ns and calls done when idle. */
    void (*reset)(void *user, void (*done)(void *done_user, li_status status), void *done_user);
    void (*advance)(void *user, uint64_t delta_ns, void (*done)(void *done_user, li_status status), void *done_user);
    void *user;
    uint32_t flags;           /* LI_API_* */
    uint32_t reserved;        /* 0 */
    /* Persists settings that were changed through the API; NULL: they last until the process exits. The settings are borrowed for the call. If
     * it fails, they are reverted and the client gets the error. Any thread. */
    li_status (*keep)(void *user, const li_api_setting *settings, size_t n, li_error *err);
    li_slice code_directory;  /* the folder for uploaded code, created if necessary (default: code stays in memory) */
    /* Writes the secret of an access key as a C string, and returns 0 if the key is unknown. If this is set, AWS's operations and function URLs
     * with AWS_IAM require a valid signature. If it is NULL, signatures are not checked, and such a URL
     * responds with 501 unless the clock is virtual. Any thread. */
    int32_t (*secret)(void *user, li_slice key_id, char *out, size_t size);
    uint32_t signature_skew_s; /* the allowed clock skew of a client, in seconds; 0: 300 */
    uint32_t reserved_2;      /* 0 */
    /* For servers that share a database. cluster writes the response of /_lambdainvoke/cluster, which is a 404 if it is NULL. metrics appends
     * lines to /_lambdainvoke/metrics, and may be NULL. Any thread. */
    li_status (*cluster)(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to, li_error *err);
    li_status (*metrics)(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to);
    /* Replays a history against a durable function that runs in a process, using li_durable_replay_program, and calls done with the result from
     * any thread. The texts are borrowed for the call. If this is NULL, such replays are refused. Any thread. */
    void (*replay)(void *user, li_slice function, li_slice history, void (*done)(void *done_user, li_status status, const li_error *err),
                   void *done_user);
    /* Sends a message to a WebSocket client, describes the client, or closes its connection. It returns LI_E_NOT_FOUND if the client has
     * disconnected, and LI_E_FULL if it is not reading. NULL: the server has no WebSocket APIs. Any thread. */
    li_status (*connection)(void *user, int32_t what, const char *id, li_slice message, li_api_connection *found);
    /* For a server that forwards requests for other AWS services to an emulator. is_forwarded returns 1 for such a service, named as in a
     * signature ("s3"). forward then gets each request, borrowed for the call, and calls respond once. A response with the status 0 means
     * that the emulator did not respond, and its body says why. NULL: nothing is forwarded. Any thread. */
    int32_t (*is_forwarded)(void *user, const char *service);
    void (*forward)(void *user, const char *service, const struct li_api_request *request,
                    void (*respond)(void *respond_user, const struct li_api_response *response), void *respond_user);
    /* For servers that share a database: the engine's store, which then keeps code and layers for all of them. code_directory is only the
     * place where this server unpacks them. The structure is copied. NULL: code and layers are this server's own. */
    const li_store *shared_store;
    /* Returns 1 for a runtime that the server can run although AWS has none of that name. The Lambda API refuses other unknown runtimes. May be
     * NULL. Any thread. */
    int32_t (*has_runtime)(void *user, const char *name);
} li_api_options;
#define LI_API_OPTIONS_INIT { sizeof(li_api_options), { NULL, 0 }, NULL, NULL, NULL, 0u, 0u, NULL, { NULL, 0 }, NULL, 0u, 0u, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL }
LI_API li_status li_api_options_init(li_api_options *options, size_t size);

/* Make the API of an engine. engine is borrowed until li_api_free. Errors: LI_E_NOMEM, LI_E_INVALID; LI_E_NOTSUP secret
 * is given, and the library was built without nettle; LI_E_IO, LI_E_DENIED, LI_E_CORRUPT code_directory. Threads: any. */
LI_API li_status li_api_new(li_engine *engine, const li_api_options *options, li_api **api);
/* End the API; its engine stays. NULL is fine. Errors: LI_E_BUSY a request is not answered yet. */
LI_API li_status li_api_free(li_api *api);

typedef struct li_api_header {
    li_slice name;
    li_slice value;
} li_api_header;

/* An answer that comes in pieces, buffered by the library up to a window and read by the host as its client takes them. */
typedef struct li_api_stream li_api_stream;

struct cJSON;

typedef struct li_api_request {
    size_t size;
    li_slice method;
    li_slice target;               /* path and query as received, not decoded */
    const li_api_header *headers;
    size_t n_headers;
    li_slice body;
    void (*ready)(void *user);     /* NULL: streamed answers come whole. Else what li_api_stream_read wants, by user of respond */
    li_slice peer;                 /* the client's address, which function URLs report (default: 127.0.0.1) */
    li_slice tls_version;          /* such as "TLSv1.3"; empty for plain HTTP */
    li_slice tls_cipher;           /* OpenSSL's name of the cipher suite; optional */
    uint32_t flags;                /* LI_API_OF_HOST, LI_API_OWN_ORIGIN, or 0 */
    uint32_t reserved;             /* 0 */
    /* The parsed body of a Lambda operation, for a server that uses the same cJSON as this library. It must not have duplicate names. If this is
     * NULL, body is parsed. */
    const struct cJSON *document;
    /* Returns 1 if the client has disconnected, so that its long poll takes no messages. It gets the user of respond, and is called from any
     * thread, but not after respond. May be NULL. */
    int32_t (*is_abandoned)(void *user);
    /* For tests: the IAM identity or the JWT claims of a request to an API or a function URL, as li_http_caller_check describes them. An invalid
     * caller gets status 400. May be empty. */
    li_slice caller;
} li_api_request;

typedef struct li_api_response {
    size_t size;
    int32_t status;
    uint32_t n_headers;
    const li_api_header *headers; /* names and values end in NUL, too, and no value has a line break */
    li_slice body;
    li_api_stream *stream;        /* NULL: body is all of it. Else the body is empty and comes from here: yours, to be closed */
    li_status cause;              /* the library's error that an error response reports, or LI_OK */
    int32_t detail;               /* its LI_DETAIL_* */
} li_api_response;

/* Called once for each request, from any thread, perhaps before li_api_handle returns; the response is borrowed for the
 * call. */
typedef void (*li_api_respond)(void *user, const li_api_response *response);

/* What a request may be before its body is read: call it with the head only. LI_OK: read up to *max_body bytes, then call
 * li_api_handle. Otherwise respond has been called with the refusal (413 for a declared length over the route's limit, 403
 * for a foreign page, 404 …): do not read the body.
 *   declared_len  Content-Length; UINT64_MAX: not declared
 * Threads: any. Spec: REL-75, REL-78. */
LI_API li_status li_api_check(li_api *api, const li_api_request *head, uint64_t declared_len, uint64_t *max_body,
                              li_api_respond respond, void *user);

/* Check whether CreateEventSourceMapping would accept a body with these properties. It needs no engine and creates nothing.
 * Errors: LI_E_INVALID the body would be refused, and respond was called with that response; LI_E_NOMEM. Threads: any. */
LI_API li_status li_api_check_mapping(const char *properties, size_t len, li_api_respond respond, void *user);

/* Answer a request. Everything in it is borrowed for the call.
 * Errors: LI_E_NOMEM: respond is not called (answer 500). Threads: any, many at once. */
LI_API li_status li_api_handle(li_api *api, const li_api_request *request, li_api_respond respond, void *user);

/* Respond to a request that the server itself refuses, in the error format of the API. Use it for a request that is malformed, too slow or too
 * large (400, 408, 413, 431), and when the server is overloaded or shutting down (429, 503). The response has the header "Connection: close".
 *   status  the HTTP status, at least 400
 *   why     one sentence for the client; copied
 * Errors: LI_E_NOMEM, and respond is not called. Threads: any, many at once. Spec: REL-74. */
LI_API li_status li_api_refuse(li_api *api, int32_t status, const char *why, li_api_respond respond, void *user);

/* What has come of a streamed answer.
 *   out, max  the reader's      n  out: bytes put there. 0 with LI_OK: nothing yet; then ready is called once, from any thread,
 *             when there is something, or the end
 * Errors: LI_E_CLOSED it has ended, whole; LI_E_NOMEM it broke off: end the connection. Threads: one at a time. */
LI_API li_status li_api_stream_read(li_api_stream *stream, char *out, size_t max, size_t *n);

/* Be done with it. Before the end this says that the client has gone: the handler learns it, runs to its end, and its result is
 * dropped (INV-151). No ready comes afterwards; one that is under way is waited for. NULL is fine.
 * Threads: any, not inside ready. Spec: REL-77. */
LI_API void li_api_stream_close(li_api_stream *stream);

/* ---- unpacked code, for a server that runs it */

typedef struct li_api_code li_api_code;

/* Unpack the code of a function or layer. All callers that ask for the same code share one folder, and must not change it. The folder is below
 * code_directory, or below $TMPDIR. It is removed when no function and no li_api_code uses it. If the process is killed, the next one removes
 * it.
 *   sha256  the function's CodeSha256, or the ARN of a layer version
 *   code    receives a handle, which must be closed, even after li_api_free
 * Errors: LI_E_NOT_FOUND the code does not exist; LI_E_CORRUPT the package is damaged; LI_E_NOSPC, LI_E_DENIED, LI_E_IO, LI_E_NOMEM.
 * Threads: any. Spec: INV-621, REL-81. */
LI_API li_status li_api_code_open(li_api *api, const char *sha256, size_t len, li_api_code **code, li_error *err);
LI_API const char *li_api_code_get_path(const li_api_code *code);        /* the absolute path of the folder */
LI_API void li_api_code_close(li_api_code *code);                        /* NULL is fine */

#ifdef __cplusplus
}
#endif
#endif
