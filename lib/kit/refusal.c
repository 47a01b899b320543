/* refusal.c - the loopback port that a test's AWS SDKs take for their endpoint. It refuses each request with a status
 * that no SDK retries. It has a thread of its own, because the test's thread may be the one that waits. */
#include <stdio.h>

#include "base/log.h"
#include "base/os.h"
#include "kit/kit.h"

#define REASON \
    "a call for AWS was not sent, because tests are isolated; set AWS_ENDPOINT_URL to an emulator, or " \
    "LAMBDAINVOKE_USE_AWS=1 to use your account"

enum { MAX_CLIENTS = LII_OS_MAX_POLLED - 2, LISTENER = MAX_CLIENTS, INTERRUPT };

static struct {
    const volatile unsigned char *mark; /* NULL or 0: this process has no thread */
    lii_os_listener listener;
    pthread_t thread;
    int port;
} refusal;

typedef struct client_table {
    lii_os_polled sockets[LII_OS_MAX_POLLED];
    int has_response[MAX_CLIENTS];
    size_t next; /* the slot of the next client, which ends the oldest one if that is still connected */
    int has_warned;
} client_table;

/* An SDK shows the message only if the error has the format of its service. */
static void respond(int socket, const char *request)
{
    int is_xml = strstr(request, "/s3/aws4_request") || strstr(request, "x-www-form-urlencoded");
    const char *body = is_xml ? "<ErrorResponse><Error><Code>NotImplemented</Code><Message>lambdainvoke: " REASON
                                "</Message></Error></ErrorResponse>"
                              : "{\"__type\":\"NotImplemented\",\"message\":\"lambdainvoke: " REASON "\"}";
    int is_head = strncmp(request, "HEAD ", 5) == 0;
    char response[1000];
    int len = snprintf(response, sizeof response,
                       "HTTP/1.1 501 Not Implemented\r\nX-Amzn-ErrorType: NotImplemented\r\nConnection: close\r\n"
                       "Content-Length: %zu\r\n\r\n%s",
                       strlen(body), is_head ? "" : body);

    lii_os_send(socket, response, (size_t)len);
}

static void end_client(client_table *table, size_t slot)
{
    if (table->sockets[slot].fd >= 0)
        lii_os_close(table->sockets[slot].fd);
    table->sockets[slot].fd = -1;
    table->has_response[slot] = 0;
}

/* It reads until the client closes, because closing with unread data would reset the connection. The warning is for
 * handlers that ignore the error. */
static void serve_client(client_table *table, size_t slot)
{
    char request[16384];
    int64_t len = lii_os_receive(table->sockets[slot].fd, request, sizeof request - 1);

    if (len == -EAGAIN)
        return;
    if (len <= 0) {
        end_client(table, slot);
        return;
    }
    if (table->has_response[slot])
        return;
    if (!table->has_warned)
        lii_log(li_logger_stderr(), LI_LOG_WARN, REASON);
    table->has_warned = 1;
    table->has_response[slot] = 1;
    request[len] = '\0';
    respond(table->sockets[slot].fd, request);
}

static void add_client(client_table *table)
{
    int socket = lii_os_accept_any(&refusal.listener);

    if (socket < 0)
        return;
    end_client(table, table->next);
    table->sockets[table->next].fd = socket;
    table->next = (table->next + 1) % MAX_CLIENTS;
}

static void *refuse_requests(void *unused)
{
    client_table table = { .next = 0 };

    for (size_t i = 0; i < MAX_CLIENTS; i++)
        table.sockets[i].fd = -1;
    table.sockets[LISTENER].fd = refusal.listener.fd;
    table.sockets[INTERRUPT].fd = refusal.listener.interrupt[0];
    while (!table.sockets[INTERRUPT].is_ready) {
        lii_os_poll(table.sockets, LII_OS_MAX_POLLED, -1);
        for (size_t i = 0; i < MAX_CLIENTS; i++)
            if (table.sockets[i].is_ready)
                serve_client(&table, i);
        if (table.sockets[LISTENER].is_ready)
            add_client(&table);
    }
    for (size_t i = 0; i < MAX_CLIENTS; i++)
        end_client(&table, i);
    return unused;
}

static int is_refusing(void)
{
    return refusal.mark && *refusal.mark;
}

int lii_kit_open_refusal(void)
{
    const volatile unsigned char *mark = lii_fork_mark();

    if (is_refusing())
        return refusal.port;
    if (!mark)
        return 0;
    refusal.port = lii_os_listen_on_loopback(&refusal.listener);
    if (refusal.port < 0)
        return 0;
    if (lii_spawn(&refusal.thread, refuse_requests, NULL) != 0) {
        lii_os_listener_close(&refusal.listener, NULL);
        return 0;
    }
    refusal.mark = mark;
    return refusal.port;
}

/* It runs after the program's atexit functions. A thread that outlived it would crash after dlclose, and count as a leak. */
__attribute__((destructor)) static void close_refusal(void)
{
    if (!is_refusing())
        return;
    lii_os_listener_interrupt(&refusal.listener);
    pthread_join(refusal.thread, NULL);
    lii_os_listener_close(&refusal.listener, NULL);
    refusal.mark = NULL;
}
