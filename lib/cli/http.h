/* http.h - HTTP requests to a running lambdainvoked, for the commands invoke, trigger and durable. */
#ifndef CLI_HTTP_H
#define CLI_HTTP_H

#include <stddef.h>

/* The options that say how to reach the server. NULL means that the environment or the default applies. */
typedef struct cli_server {
    const char *endpoint;        /* LAMBDAINVOKE_ENDPOINT, else http://127.0.0.1:9001 */
    const char *ca_bundle;       /* AWS_CA_BUNDLE, else the certificates of the system */
} cli_server;

/* Their rows in a table of cli_option, and their lines in --help. */
#define CLI_SERVER_OPTIONS(server) { "endpoint", &(server).endpoint, NULL }, { "ca-bundle", &(server).ca_bundle, NULL }
#define CLI_SERVER_HELP                                                                                                   \
    "  --endpoint URL        the server's URL (default: LAMBDAINVOKE_ENDPOINT, else http://127.0.0.1:9001)\n"             \
    "  --ca-bundle FILE      CA certificates that verify an https endpoint (default: AWS_CA_BUNDLE, else the system's)\n" \
    "\nRequests are signed if AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are set; see lambdainvoke(1).\n"

typedef struct cli_reply {
    int status;
    char *text;                  /* the block that holds the body and the headers; the caller frees it */
    const char *headers;         /* each line ends in CR LF */
    const char *body;
    size_t body_len;
} cli_reply;

/* Send one request with a JSON body and wait for the response. `headers` is NULL, or a list of "Name: value" that ends in NULL. The
 * parameters of a query in `path` must be sorted by name, because libcurl before 8.3 signs them in the order given.
 * Returns CLI_OK and a reply, or CLI_FAILED after printing the error. */
int cli_http(const char *command, const cli_server *server, const char *method, const char *path, const char *const *headers,
             const char *body, size_t body_len, cli_reply *reply);

/* Copy the value of a response header, truncated to size. Returns 0 if there is no such header. */
int cli_http_header(const cli_reply *reply, const char *name, char *value, size_t size);

/* Copy the error message of a response, truncated to size, with advice if the signature was refused. It is "" if there is none. */
void cli_http_message(const cli_reply *reply, char *text, size_t size);

/* Build a path. The arguments alternate between literal text and user input, which is percent-encoded, and end in NULL. The caller frees
 * the result. Returns NULL after printing the error. */
char *cli_path(const char *command, const char *piece, ...) __attribute__((sentinel));

#endif
