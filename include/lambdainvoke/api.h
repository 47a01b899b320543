/* api.h - serve the Lambda API from an HTTP server of your own. You hand over a parsed request and get the response, at once or
 * later; the library opens no socket. The engine's own routes under /_lambdainvoke/ are served too.
 *
 * This is the part liblambdainvoke-api: link with pkg-config lambdainvoke-api. */
#ifndef LAMBDAINVOKE_API_H
#define LAMBDAINVOKE_API_H

#include <lambdainvoke/engine.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_api li_api;

enum { LI_API_ADMIN = 1 }; /* flags: routes under /_lambdainvoke/ other than health and metrics; loopback only is the host's duty */
/* li_api_request.flags: the host itself asks. All routes are there, and no signature is wanted. A function that it makes needs no Role; its
 * Code may be {"CodeSha256":"…"}, of a package that is there already; and the answer to new code has that hash alone. Since 0.2. */
enum { LI_API_OF_HOST = 1 };
/* li_api_request.flags: the request came to a port that serves only functions, never the Lambda API. Its response then has no
 * "Content-Security-Policy: sandbox", which otherwise keeps a function's web page from calling the API. Since 0.3. */
enum { LI_API_OWN_ORIGIN = 2 };

/* A setting or limit of the engine, by its name in lambdainvoke-limits(7). */
typedef struct li_api_setting {
    const char *name;
    int64_t value;
} li_api_setting;

/* What a function asks of a client of a WebSocket API, by AWS's API for that (/@connections/ID), and what it learns of it. Since 0.2 */
enum { LI_API_CONNECTION_SEND = 0, LI_API_CONNECTION_GET = 1, LI_API_CONNECTION_END = 2 };
typedef struct li_api_connection {
    size_t size;
    uint64_t connected_ms, active_ms;    /* Unix */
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
    /* Settings that were changed over the API, to be kept beyond the process; NULL: they end with it. Borrowed for the call. After an
     * error they are set back, and the client is told. Any thread. Since 0.2. */
    li_status (*keep)(void *user, const li_api_setting *settings, size_t n, li_error *err);
    li_slice code_directory;  /* where code of functions is kept; made when it is not there. {NULL, 0}: in memory. Since 0.2 */
    /* The secret of an access key, ending in NUL; 0: there is no such key. Where this is given, AWS's operations and function URLs
     * with AWS_IAM want a right signature; NULL: any is accepted. Any thread. Since 0.2 */
    int32_t (*secret)(void *user, li_slice key_id, char *out, size_t size);
    uint32_t signature_skew_s; /* seconds between the clocks of clients and ours; 0: 300. Since 0.2 */
    uint32_t reserved_2;      /* 0 */
    /* Of hosts that share a database: the document of /_lambdainvoke/cluster, in pieces for write; NULL: 404. And more lines for
     * /_lambdainvoke/metrics; NULL: there are none. Any thread. Since 0.2. */
    li_status (*cluster)(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to, li_error *err);
    li_status (*metrics)(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to);
    /* Try a history on a durable function that runs in a program, by li_durable_replay_program, and call done with what that says, from any
     * thread. Texts are borrowed for the call. NULL: such a function is refused. Any thread. Since 0.2. */
    void (*replay)(void *user, li_slice function, li_slice history, void (*done)(void *done_user, li_status status, const li_error *err),
                   void *done_user);
    /* Clients of WebSocket APIs are the host's: message is sent, the client is described, or its connection ends. NULL: there are none. Any
     * thread. LI_E_NOT_FOUND: it has gone; LI_E_FULL: it does not read. Since 0.2 */
    li_status (*connection)(void *user, int32_t what, const char *id, li_slice message, li_api_connection *found);
} li_api_options;
#define LI_API_OPTIONS_INIT { sizeof(li_api_options), { NULL, 0 }, NULL, NULL, NULL, 0u, 0u, NULL, { NULL, 0 }, NULL, 0u, 0u, NULL, NULL, NULL, NULL }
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
    li_slice peer;                 /* the client's address, for functions that are reached by a URL; {NULL, 0}: 127.0.0.1. Since 0.2 */
    li_slice tls_version;          /* of a request by HTTPS: "TLSv1.3"; {NULL, 0}: it came by HTTP. Since 0.2 */
    li_slice tls_cipher;           /* the cipher suite by OpenSSL's name; {NULL, 0}: not known. Since 0.2 */
    uint32_t flags;                /* LI_API_OF_HOST, LI_API_OWN_ORIGIN, or 0. Since 0.2 */
    uint32_t reserved;             /* 0 */
    /* The body of an operation of Lambda as cJSON has read it, without a name that stands twice, for a host that uses the same cJSON as this
     * library; NULL: it is in body. Since 0.2 */
    const struct cJSON *document;
} li_api_request;

typedef struct li_api_response {
    size_t size;
    int32_t status;
    uint32_t n_headers;
    const li_api_header *headers; /* names and values end in NUL, too, and no value has a line break */
    li_slice body;
    li_api_stream *stream;        /* NULL: body is all of it. Else the body is empty and comes from here: yours, to be closed */
} li_api_response;

/* Called once for each request, from any thread, perhaps before li_api_handle returns; the response is borrowed for the
 * call. */
typedef void (*li_api_respond)(void *user, const li_api_response *response);

/* What a request may be before its body is read: call it with the head only. LI_OK: read up to *max_body bytes, then call
 * li_api_handle. Otherwise respond has been called with the refusal (413 for a declared length over the route's limit, 403
 * for a foreign page, 404 …): do not read the body.
 *   declared_len  Content-Length; UINT64_MAX: not declared
 * Threads: any. Spec: REL-75, REL-78. Since 0.1. */
LI_API li_status li_api_check(li_api *api, const li_api_request *head, uint64_t declared_len, uint64_t *max_body,
                              li_api_respond respond, void *user);

/* Whether CreateEventSourceMapping would take a body with these properties of a mapping. No engine is asked, and nothing is made.
 * LI_OK; LI_E_INVALID: respond has been called with the refusal; LI_E_NOMEM. Threads: any. Since 0.2. */
LI_API li_status li_api_check_mapping(const char *properties, size_t len, li_api_respond respond, void *user);

/* Answer a request. Everything in it is borrowed for the call.
 * Errors: LI_E_NOMEM: respond is not called (answer 500). Threads: any, many at once. Since 0.1. */
LI_API li_status li_api_handle(li_api *api, const li_api_request *request, li_api_respond respond, void *user);

/* Answer a request that the host itself refuses, in the form of the API's errors: what it cannot take in (400, 408, 413, 431), or
 * takes no more of (429, 503), as when it is about to end. The answer has the header "Connection: close".
 *   status  of HTTP, 400 and more      why  one sentence for the client, ends in NUL; copied
 * Errors: LI_E_NOMEM: respond is not called. Threads: any, many at once. Spec: REL-74. Since 0.2. */
LI_API li_status li_api_refuse(li_api *api, int32_t status, const char *why, li_api_respond respond, void *user);

/* What has come of a streamed answer.
 *   out, max  the reader's      n  out: bytes put there. 0 with LI_OK: nothing yet; then ready is called once, from any thread,
 *             when there is something, or the end
 * Errors: LI_E_CLOSED it has ended, whole; LI_E_NOMEM it broke off: end the connection. Threads: one at a time. Since 0.1. */
LI_API li_status li_api_stream_read(li_api_stream *stream, char *out, size_t max, size_t *n);

/* Be done with it. Before the end this says that the client has gone: the handler learns it, runs to its end, and its result is
 * dropped (INV-151). No ready comes afterwards; one that is under way is waited for. NULL is fine.
 * Threads: any, not inside ready. Spec: REL-77. Since 0.1. */
LI_API void li_api_stream_close(li_api_stream *stream);

/* ---- code as files, for a host that runs it */

typedef struct li_api_code li_api_code;

/* Unpack the code of a function. All who ask for the same share one folder, which nobody should change. It lies in a folder of
 * this process and li_api, below code_directory or where temporary files are ($TMPDIR), and goes when no function and no li_api_code needs
 * it. What a killed process leaves is removed by the next.
 *   sha256  CodeSha256 of the function's attributes, or the ARN of a layer's version      code  out: to be closed, also after li_api_free
 * Errors: LI_E_NOT_FOUND there is no such code; LI_E_CORRUPT it is damaged; LI_E_NOSPC, LI_E_DENIED, LI_E_IO, LI_E_NOMEM.
 * Threads: any. Spec: INV-621, REL-81. Since 0.2. */
LI_API li_status li_api_code_open(li_api *api, const char *sha256, size_t len, li_api_code **code, li_error *err);
LI_API const char *li_api_code_get_path(const li_api_code *code);        /* of the folder, absolute */
LI_API void li_api_code_close(li_api_code *code);                        /* NULL is fine */

#ifdef __cplusplus
}
#endif
#endif
