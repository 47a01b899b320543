/* jobs_web.c - serves the page of `lambdainvoke jobs FILE web` on loopback. The build embeds it from page/ and from the
 * web console's stylesheet and helpers.
 *
 * The page posts the requests of control/request.c to /call, and this file passes them on. Every local user can reach
 * the port, so a call needs a token. That is in the fragment of the printed URL, which browsers send to nobody.
 *
 * This file carries out three more operations itself:
 *
 *     op              members     response
 *     retry-begin     function    run, jobs       collects the failed jobs, and changes nothing
 *     retry-step      run         results, run    retries the next batch of the collected jobs
 *     find-program                is_found        whether a program listens on the control socket */
#include "cli/jobs.h"

#ifdef CLI_WEB

#include <arpa/inet.h>
#include <microhttpd.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/select.h>

#include "base/format/origin.h"
#include "base/os.h"
#include "base/private.h"
#include "base/random.h"
#include "jobs_page.h"
#include "json/write.h"

enum {
    TOKEN_BYTES = 16,
    MAX_CONNECTIONS = 64,
    CONNECTION_S = 10,
    LINGER_MS = 200 /* the file stays open for the other requests of the same click */
};

typedef struct page_server {
    jobs_client *client;
    char token[2 * TOKEN_BYTES + 1];
    uint64_t close_ns;
    lii_retry_run *retry; /* of the last "Retry all", until it ends */
    int64_t n_retries;    /* its number */
} page_server;

typedef struct page_body {
    size_t len;
    char text[LII_CONTROL_MAX_REQUEST];
} page_body;

static volatile sig_atomic_t is_stopping;

static void note_signal(int number)
{
    (void)number;
    is_stopping = 1;
}

static li_slice get_header(struct MHD_Connection *connection, const char *name)
{
    return lii_slice(MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name), LI_Z);
}

/* source may be NULL. */
static enum MHD_Result respond(struct MHD_Connection *connection, unsigned status, const char *type, li_slice body,
                               const char *source)
{
    static const char *const headers[][2] = LII_PAGE_HEADERS(PAGE_SCRIPT, PAGE_STYLE);
    struct MHD_Response *response =
        MHD_create_response_from_buffer(body.len, (void *)(uintptr_t)body.ptr, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result result;

    if (!response)
        return MHD_NO;
    for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++)
        MHD_add_response_header(response, headers[i][0], headers[i][1]);
    MHD_add_response_header(response, "Cache-Control", "no-store");
    MHD_add_response_header(response, "Content-Type", type);
    if (source)
        MHD_add_response_header(response, "Lambdainvoke-Source", source);
    result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

static enum MHD_Result refuse(struct MHD_Connection *connection, unsigned status, const char *why)
{
    return respond(connection, status, "text/plain; charset=utf-8", lii_slice(why, LI_Z), NULL);
}

/* Its time does not depend on how much of the token is right. */
static int has_token(const page_server *s, li_slice given)
{
    int difference = 0;

    if (given.len != strlen(s->token))
        return 0;
    for (size_t i = 0; i < given.len; i++)
        difference |= given.ptr[i] ^ s->token[i];
    return difference == 0;
}

static const char *name_source(const jobs_client *c)
{
    if (!c->engine)
        return "program";
    return jobs_client_has_file(c) ? "file" : "database";
}

static void write_retried(void *out, const li_retried_job *job, int is_last_in_key)
{
    char id[LI_ID_TEXT_SIZE];

    li_id_format(&job->id, id);
    lii_json_open(out, '{');
    lii_json_member_string(out, "id", id, LI_Z);
    if (job->error)
        lii_json_member_string(out, "reason", job->error->text, LI_Z);
    lii_json_member_bool(out, "last_in_order_key", is_last_in_key);
    lii_json_close(out, '}');
}

/* Writes the response for the next batch. Its member `run` is 0 after the last one. */
static li_status retry_batch(page_server *s, lii_buf *response, int *is_done, li_error *err)
{
    lii_json_writer out;
    li_status status;

    lii_json_begin(&out, response);
    lii_json_open(&out, '{');
    lii_json_key(&out, "results");
    lii_json_open(&out, '[');
    status = li_private_retry_step(s->retry, write_retried, &out, is_done, err);
    lii_json_close(&out, ']');
    lii_json_member_u64(&out, "run", *is_done ? 0 : (uint64_t)s->n_retries);
    lii_json_close(&out, '}');
    return status == LI_OK ? response->status : status;
}

static void end_retry(page_server *s)
{
    li_private_retry_free(s->retry);
    s->retry = NULL;
}

static enum MHD_Result begin_retry(page_server *s, struct MHD_Connection *connection, lii_json_value request)
{
    const lii_retry_client client = jobs_retry_client(s->client);
    li_error err = LI_ERROR_INIT;
    char function[LI_QUEUE_LANE_MAX + 1];
    char response[100];
    li_status status;

    if (!jobs_text(request, "function", function, sizeof function)[0])
        return refuse(connection, 400, "The function is missing.");
    end_retry(s);
    s->n_retries++;
    status = li_private_retry_begin(&client, function, NULL, 0, &s->retry, &err);
    if (status != LI_OK) {
        end_retry(s);
        return refuse(connection, 503, err.text[0] ? err.text : li_strerror(status));
    }
    snprintf(response, sizeof response, "{\"run\":%lld,\"jobs\":%zu}", (long long)s->n_retries,
             li_private_retry_count(s->retry));
    return respond(connection, 200, "application/json", lii_slice(response, LI_Z), NULL);
}

static enum MHD_Result continue_retry(page_server *s, struct MHD_Connection *connection, lii_json_value request)
{
    li_error err = LI_ERROR_INIT;
    enum MHD_Result result;
    li_status status;
    lii_buf response;
    int is_done = 0;

    if (!s->retry || lii_json_get_i64(request, "run", 0) != s->n_retries)
        return refuse(connection, 409, "This retry has stopped, because another window has begun one.");
    lii_buf_init(&response, &lii_malloc_allocator);
    status = retry_batch(s, &response, &is_done, &err);
    if (status != LI_OK || is_done)
        end_retry(s);
    if (status == LI_OK)
        result = respond(connection, 200, "application/json", lii_piece(response.data, response.len), NULL);
    else
        result = refuse(connection, 503, err.text[0] ? err.text : li_strerror(status));
    lii_buf_fini(&response);
    return result;
}

static enum MHD_Result find_program(page_server *s, struct MHD_Connection *connection)
{
    const char *response = jobs_client_finds_program(s->client) ? "{\"is_found\":true}" : "{\"is_found\":false}";

    return respond(connection, 200, "application/json", lii_slice(response, LI_Z), NULL);
}

static enum MHD_Result pass_on(page_server *s, struct MHD_Connection *connection, page_body *body)
{
    jobs_client *c = s->client;
    li_status status;

    for (size_t i = 0; i < body->len; i++) /* on the socket, a newline would end the request */
        if (body->text[i] == '\n')
            body->text[i] = ' ';
    status = jobs_send(c, body->text, body->len);
    if (status != LI_OK)
        return refuse(connection, 503, c->err.text);
    return respond(connection, 200, "application/json", lii_piece(c->response.data, c->response.len), name_source(c));
}

static enum MHD_Result serve_call(page_server *s, struct MHD_Connection *connection, page_body *body)
{
    lii_json_value request = lii_json_parse(body->text, body->len);
    enum MHD_Result result;
    char op[16];

    jobs_text(request, "op", op, sizeof op);
    if (strcmp(op, "find-program") == 0)
        return find_program(s, connection);
    if (strcmp(op, "retry-begin") == 0)
        result = begin_retry(s, connection, request);
    else if (strcmp(op, "retry-step") == 0)
        result = continue_retry(s, connection, request);
    else
        result = pass_on(s, connection, body);
    s->close_ns = lii_os_after_ms(LINGER_MS);
    return result;
}

/* Runs when the headers have arrived. Only a valid call gets a body, and is continued. */
static enum MHD_Result begin_request(page_server *s, struct MHD_Connection *connection, const char *url,
                                     const char *method, void **body)
{
    li_slice host = get_header(connection, "Host");
    const char *refusal;

    if (!host.ptr || !lii_origin_is_local(host))
        return refuse(connection, 403, "The Host header must be a loopback address or localhost.");
    /* The page itself has no data, and a link in another site's page, such as a terminal in a browser, may open it. */
    if (strcmp(method, "GET") == 0 && strcmp(url, "/") == 0)
        return respond(connection, 200, "text/html; charset=utf-8", lii_piece((const char *)page, sizeof page), NULL);
    refusal = lii_origin_refusal(host, get_header(connection, "Origin"), get_header(connection, "Sec-Fetch-Site"));
    if (refusal)
        return refuse(connection, 403, refusal);
    if (strcmp(method, "POST") != 0 || strcmp(url, "/call") != 0)
        return refuse(connection, 404, "Not found.");
    if (!has_token(s, get_header(connection, "Lambdainvoke-Token")))
        return refuse(connection, 403, "The token is missing or wrong. Open the URL that the command has printed.");
    *body = calloc(1, sizeof(page_body));
    return *body ? MHD_YES : MHD_NO;
}

static enum MHD_Result serve_request(void *user, struct MHD_Connection *connection, const char *url, const char *method,
                                     const char *version, const char *data, size_t *len, void **state)
{
    page_body *body = *state;

    (void)version;
    if (!body)
        return begin_request(user, connection, url, method, state);
    if (*len == 0)
        return serve_call(user, connection, body);
    if (*len > sizeof body->text - body->len)
        return MHD_NO;
    memcpy(body->text + body->len, data, *len);
    body->len += *len;
    *len = 0;
    return MHD_YES;
}

static void end_request(void *user, struct MHD_Connection *connection, void **state,
                        enum MHD_RequestTerminationCode reason)
{
    (void)user;
    (void)connection;
    (void)reason;
    free(*state);
}

static void serve_until_signal(page_server *s, struct MHD_Daemon *daemon)
{
    while (!is_stopping) {
        MHD_UNSIGNED_LONG_LONG wait_ms = LINGER_MS;
        struct timeval timeout = { 0 };
        fd_set sets[3];
        int max_fd = 0;

        for (size_t i = 0; i < 3; i++)
            FD_ZERO(&sets[i]);
        MHD_get_fdset(daemon, &sets[0], &sets[1], &sets[2], &max_fd);
        MHD_get_timeout(daemon, &wait_ms);
        timeout.tv_usec = (suseconds_t)(wait_ms < LINGER_MS ? wait_ms : LINGER_MS) * 1000;
        select(max_fd + 1, &sets[0], &sets[1], &sets[2], &timeout);
        MHD_run(daemon);
        if (jobs_client_has_file(s->client) && lii_os_now_ns() > s->close_ns)
            jobs_client_release(s->client);
    }
}

int jobs_serve_page(jobs_client *c, unsigned port)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
    page_server s = { .client = c };
    uint8_t secret[TOKEN_BYTES];
    struct MHD_Daemon *daemon;
    int status;

    if (jobs_ask(c, (jobs_request){ .op = "count" }).type == LII_JSON_NONE)
        return CLI_FAILED;
    if (lii_os_random(secret, sizeof secret) < 0)
        return cli_fail(c->command, "cannot get random bytes for the page's token");
    lii_id_hex(secret, sizeof secret, s.token);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    daemon = MHD_start_daemon(MHD_NO_FLAG, (uint16_t)port, NULL, NULL, serve_request, &s, MHD_OPTION_SOCK_ADDR,
                              &address, MHD_OPTION_CONNECTION_LIMIT, (unsigned)MAX_CONNECTIONS,
                              MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)CONNECTION_S, MHD_OPTION_NOTIFY_COMPLETED,
                              end_request, NULL, MHD_OPTION_END);
    if (!daemon)
        return cli_fail(c->command, "cannot listen on 127.0.0.1:%u; leave out --port to get a free one", port);
    signal(SIGINT, note_signal);
    signal(SIGTERM, note_signal);
    signal(SIGPIPE, SIG_IGN);
    if (jobs_client_has_file(c))
        jobs_client_release(c);
    printf("http://127.0.0.1:%u/#%s\n", MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_BIND_PORT)->port, s.token);
    status = cli_flush(c->command);
    if (status == CLI_OK) {
        fprintf(stderr, "Open this URL, and keep it to yourself: it can change the jobs. Ctrl-C stops the page.\n");
        serve_until_signal(&s, daemon);
    }
    MHD_stop_daemon(daemon);
    li_private_retry_free(s.retry);
    return status;
}

#else

int jobs_serve_page(jobs_client *c, unsigned port)
{
    (void)port;
    return cli_fail(c->command, "this lambdainvoke was built without libmicrohttpd, which the page needs");
}

#endif
