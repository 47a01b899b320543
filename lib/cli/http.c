/* http.c - sends the requests of invoke, trigger and durable to a server, with libcurl. It verifies TLS certificates and signs requests
 * according to the environment variables that the AWS CLI uses. In a build without libcurl every request fails with an explanation. */
#include "cli/http.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/percent.h"
#include "cli/cli.h"
#include "json/scan.h"

/* An empty environment variable is treated as one that is not set. */
static const char *variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);

    return value && value[0] ? value : otherwise;
}

static const char *region(void)
{
    return variable("AWS_REGION", variable("AWS_DEFAULT_REGION", "us-east-1"));
}

#ifdef CLI_CURL
#include <curl/curl.h>

enum { CONNECT_SECONDS = 60, MAX_RESPONSE = 1 << 30, ORIGIN = 300 };

typedef struct transfer {
    const char *command;
    CURL *curl;
    char origin[ORIGIN];         /* SCHEME://HOST[:PORT] */
    struct curl_slist *request_headers;
    lii_buf headers, body;       /* of the response */
    int is_out_of_memory;
    char error[CURL_ERROR_SIZE];
} transfer;

/* The scheme may be left out, and a path is ignored. */
static int read_endpoint(transfer *t, const char *endpoint)
{
    const char *mark = strstr(endpoint, "://"), *host = mark ? mark + 3 : endpoint;
    size_t blank = strcspn(endpoint, " \t\r\n"), len = strcspn(host, "/?#");
    const char *colon = len > 0 && host[len - 1] != ']' ? memrchr(host, ':', len) : NULL;
    int is_tls = strncasecmp(endpoint, "https://", 8) == 0;
    unsigned long port = colon ? strtoul(colon + 1, NULL, 10) : 1;

    if (endpoint[blank])
        return cli_fail(t->command, "\"%s\": the endpoint has white space at byte %zu; it must be http://HOST:PORT", endpoint, blank);
    if (mark && !is_tls && strncasecmp(endpoint, "http://", 7) != 0)
        return cli_fail(t->command, "%s: the endpoint must begin with http:// or https://", endpoint);
    if (memchr(host, '@', len))
        return cli_fail(t->command, "%s: the endpoint must not contain a user name; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", endpoint);
    if (port < 1 || port > 65535 || (colon && colon + 1 + strspn(colon + 1, "0123456789") != host + len))
        return cli_fail(t->command, "%s: the port must be between 1 and 65535, as in http://127.0.0.1:9001", endpoint);
    if (len == 0 || colon == host || snprintf(t->origin, ORIGIN, "http%s://%.*s", is_tls ? "s" : "", (int)len, host) >= ORIGIN)
        return cli_fail(t->command, "%s: the endpoint must be http://HOST:PORT", endpoint);
    return CLI_OK;
}

static void add_header(transfer *t, const char *name, const char *value)
{
    struct curl_slist *longer = NULL;
    char *line;

    if (asprintf(&line, "%s%s", name, value) >= 0) {
        longer = curl_slist_append(t->request_headers, line);
        free(line);
    }
    t->request_headers = longer ? longer : t->request_headers;
    t->is_out_of_memory |= !longer;
}

/* A signature covers the path in a form that is percent-encoded a second time, and libcurl does that only from version 8.14 on. An older
 * version therefore gets a URL in that form to sign, while CURLOPT_REQUEST_TARGET makes it send the real path. */
static void set_url(transfer *t, const char *path)
{
    int encodes_again = curl_version_info(CURLVERSION_NOW)->version_num < 0x080e00;
    const char *query = path + strcspn(path, "?"), *c;
    lii_buf url;

    lii_buf_init(&url, &lii_malloc_allocator);
    lii_buf_add_z(&url, t->origin);
    for (c = path; *c; c++)
        lii_buf_add(&url, *c == '%' ? "%25" : c, *c == '%' && c < query && encodes_again ? 3 : 1);
    t->is_out_of_memory |= lii_buf_add_byte(&url, '\0') != LI_OK || curl_easy_setopt(t->curl, CURLOPT_URL, url.data) != CURLE_OK ||
                           curl_easy_setopt(t->curl, CURLOPT_REQUEST_TARGET, path) != CURLE_OK;
    lii_buf_fini(&url);
}

/* Without credentials the request goes unsigned, which is enough for a server without --auth. */
static int set_signature(transfer *t)
{
    const char *id = variable("AWS_ACCESS_KEY_ID", NULL), *secret = variable("AWS_SECRET_ACCESS_KEY", NULL);
    const char *token = variable("AWS_SESSION_TOKEN", "");
    char scope[100];

    if (!id || !secret)
        return CLI_OK;
    if (strpbrk(id, "\r\n") || strpbrk(token, "\r\n"))
        return cli_fail(t->command, "%s must not contain a line break", strpbrk(id, "\r\n") ? "AWS_ACCESS_KEY_ID" : "AWS_SESSION_TOKEN");
    if (strpbrk(region(), ": \r\n") || strlen(region()) > 64)
        return cli_fail(t->command, "AWS_REGION or AWS_DEFAULT_REGION must be a region such as us-east-1, but is \"%s\"", region());
    snprintf(scope, sizeof scope, "aws:amz:%s:lambda", region());
    if (curl_easy_setopt(t->curl, CURLOPT_AWS_SIGV4, scope) != CURLE_OK)
        return cli_fail(t->command, "this libcurl cannot sign requests; unset AWS_ACCESS_KEY_ID to send them unsigned");
    curl_easy_setopt(t->curl, CURLOPT_USERNAME, id);
    curl_easy_setopt(t->curl, CURLOPT_PASSWORD, secret);
    if (token[0])
        add_header(t, "X-Amz-Security-Token: ", token);
    return CLI_OK;
}

static size_t collect(char *data, size_t one, size_t len, void *buf)
{
    (void)one;
    return lii_buf_add(buf, data, len) == LI_OK ? len : 0;
}

/* Only connecting has a timeout, because the response to an invocation takes as long as its function. Proxies are never used: the
 * server is usually on this machine, where a proxy could not reach it. */
static void set_transport(transfer *t, const char *ca_bundle)
{
    curl_easy_setopt(t->curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_SECONDS);
    curl_easy_setopt(t->curl, CURLOPT_PROXY, "");
    curl_easy_setopt(t->curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(t->curl, CURLOPT_ERRORBUFFER, t->error);
    curl_easy_setopt(t->curl, CURLOPT_HEADERFUNCTION, collect);
    curl_easy_setopt(t->curl, CURLOPT_HEADERDATA, &t->headers);
    curl_easy_setopt(t->curl, CURLOPT_WRITEFUNCTION, collect);
    curl_easy_setopt(t->curl, CURLOPT_WRITEDATA, &t->body);
    if (ca_bundle) {
        curl_easy_setopt(t->curl, CURLOPT_CAINFO, ca_bundle);
        curl_easy_setopt(t->curl, CURLOPT_CAPATH, NULL);
    }
}

static int report(const transfer *t, CURLcode code)
{
    const char *advice = code == CURLE_COULDNT_CONNECT            ? "; is lambdainvoked running there?"
                         : code == CURLE_PEER_FAILED_VERIFICATION ? "; to trust the server's certificate, use --ca-bundle FILE or AWS_CA_BUNDLE"
                         : code == CURLE_SSL_CACERT_BADFILE       ? "; --ca-bundle and AWS_CA_BUNDLE must name a file of PEM certificates"
                         : code == CURLE_SSL_CONNECT_ERROR        ? "; a server without --tls-cert needs an http:// endpoint"
                                                                  : "";

    if (t->body.status == LI_E_TOO_LARGE)
        return cli_fail(t->command, "%s: the response is larger than 1 GB", t->origin);
    return cli_fail(t->command, "%s: %s%s", t->origin, t->error[0] ? t->error : curl_easy_strerror(code), advice);
}

static int perform(transfer *t, cli_reply *reply)
{
    CURLcode code = t->is_out_of_memory ? CURLE_OUT_OF_MEMORY : curl_easy_perform(t->curl);
    size_t body_len = t->body.len;
    long status = 0;

    if (code != CURLE_OK)
        return report(t, code);
    lii_buf_add_byte(&t->body, '\0');
    lii_buf_add(&t->body, t->headers.data, t->headers.len);
    if (lii_buf_add_byte(&t->body, '\0') != LI_OK)
        return report(t, CURLE_OUT_OF_MEMORY);
    curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
    reply->status = (int)status;
    reply->body = reply->text = lii_buf_take(&t->body, NULL);
    reply->body_len = body_len;
    reply->headers = reply->body + body_len + 1;
    return CLI_OK;
}

int cli_http(const char *command, const cli_server *server, const char *method, const char *path, const char *const *headers,
             const char *body, size_t body_len, cli_reply *reply)
{
    transfer t = { .command = command };
    int status = read_endpoint(&t, server->endpoint ? server->endpoint : variable("LAMBDAINVOKE_ENDPOINT", "http://127.0.0.1:9001"));

    if (status != CLI_OK)
        return status;
    t.curl = curl_easy_init();
    if (!t.curl)
        return report(&t, CURLE_FAILED_INIT);
    lii_buf_init(&t.headers, &lii_malloc_allocator);
    lii_buf_init(&t.body, &lii_malloc_allocator);
    t.headers.limit = t.body.limit = MAX_RESPONSE;
    set_url(&t, path);
    set_transport(&t, server->ca_bundle ? server->ca_bundle : variable("AWS_CA_BUNDLE", NULL));
    add_header(&t, "Content-Type: ", "application/json");
    while (headers && *headers)
        add_header(&t, *headers++, "");
    if (strcmp(method, "GET") != 0) {
        curl_easy_setopt(t.curl, CURLOPT_CUSTOMREQUEST, method);
        curl_easy_setopt(t.curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body_len);
        curl_easy_setopt(t.curl, CURLOPT_POSTFIELDS, body ? body : "");
    }
    status = set_signature(&t);
    curl_easy_setopt(t.curl, CURLOPT_HTTPHEADER, t.request_headers);
    if (status == CLI_OK)
        status = perform(&t, reply);
    curl_easy_cleanup(t.curl);
    curl_slist_free_all(t.request_headers);
    lii_buf_fini(&t.headers);
    lii_buf_fini(&t.body);
    return status;
}

#else

int cli_http(const char *command, const cli_server *server, const char *method, const char *path, const char *const *headers,
             const char *body, size_t body_len, cli_reply *reply)
{
    (void)server, (void)method, (void)path, (void)headers, (void)body, (void)body_len, (void)reply;
    return cli_fail(command, "this lambdainvoke was built without libcurl, so it cannot reach a server; install libcurl and build it again");
}

#endif

int cli_http_header(const cli_reply *reply, const char *name, char *value, size_t size)
{
    const char *p = reply->headers;
    size_t n = strlen(name);

    while (p && *p) {
        size_t line = strcspn(p, "\r");

        if (strncasecmp(p, name, n) == 0 && p[n] == ':') {
            const char *from = p + n + 1 + strspn(p + n + 1, " ");

            snprintf(value, size, "%.*s", (int)(p + line - from), from);
            return 1;
        }
        p += line + strspn(p + line, "\r\n");
    }
    return 0;
}

static void add_signature_advice(const cli_reply *reply, char *text, size_t size)
{
    size_t len = strlen(text);
    char type[64] = "";

    cli_http_header(reply, "x-amzn-ErrorType", type, sizeof type);
    if (strcmp(type, "MissingAuthenticationTokenException") == 0)
        snprintf(text + len, size - len, ". The server checks signatures: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.");
    else if (strcmp(type, "UnrecognizedClientException") == 0)
        snprintf(text + len, size - len, " AWS_ACCESS_KEY_ID must be a key in the server's --credentials file.");
    else if (strcmp(type, "InvalidSignatureException") == 0)
        snprintf(text + len, size - len, " The request was signed with AWS_SECRET_ACCESS_KEY for the region %s (AWS_REGION).", region());
}

void cli_http_message(const cli_reply *reply, char *text, size_t size)
{
    lii_json_value root = lii_json_parse(reply->body, reply->body_len);
    lii_json_value message = lii_json_get(root, "message", LI_Z);

    lii_json_copy(message.type ? message : lii_json_get(root, "Message", LI_Z), text, size);
    add_signature_advice(reply, text, size);
}

char *cli_path(const char *command, const char *piece, ...)
{
    int is_word = 0;
    va_list args;
    lii_buf path;

    lii_buf_init(&path, &lii_malloc_allocator);
    va_start(args, piece);
    for (; piece; piece = va_arg(args, const char *), is_word = !is_word)
        if (is_word)
            lii_percent_encode(&path, (li_slice){ piece, strlen(piece) }, "-_.~");
        else
            lii_buf_add_z(&path, piece);
    va_end(args);
    lii_buf_add_byte(&path, '\0');
    if (path.status == LI_OK)
        return lii_buf_take(&path, NULL);
    lii_buf_fini(&path);
    cli_fail(command, "out of memory");
    return NULL;
}
