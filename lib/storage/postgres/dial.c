/* dial.c - opens a connection for link.c, so that the end of the engine can interrupt the attempt (ending.c).
 *
 * Only libpq's blocking call goes on to the next address after connect_timeout. A URI with several addresses therefore
 * uses that call, until a shutdown is near its deadline. */
#include <netdb.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_streams.h"
#include "storage/postgres/postgres.h"

enum { DIAL_LOOK_MS = 50, DIAL_NEAR_END_MS = 3000 };

static const char *libpq_option(const PQconninfoOption *all, const char *keyword)
{
    for (const PQconninfoOption *o = all; o && o->keyword; o++)
        if (strcmp(o->keyword, keyword) == 0 && o->val)
            return o->val;
    return "";
}

static int has_one_address(PGconn *conn, const PQconninfoOption *all)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *found;
    int is_one;

    if (strchr(libpq_option(all, "host"), ',') || strchr(libpq_option(all, "hostaddr"), ','))
        return 0;
    if (libpq_option(all, "hostaddr")[0] || !PQhostaddr(conn)[0]) /* the second is a Unix socket */
        return 1;
    if (getaddrinfo(PQhost(conn), NULL, &hints, &found) != 0)
        return 0;
    is_one = found->ai_next == NULL;
    freeaddrinfo(found);
    return is_one;
}

void lii_pg_dial_learn(lii_pg *q, PGconn *conn)
{
    PQconninfoOption *all = PQconninfo(conn);
    long timeout_s = strtol(libpq_option(all, "connect_timeout"), NULL, 10);

    q->dialing.timeout_ms = timeout_s > 0 ? (uint64_t)timeout_s * 1000 : UINT64_MAX;
    q->dialing.has_one_address = all && has_one_address(conn, all);
    PQconninfoFree(all);
}

/* Returns 0 if the attempt is to end. */
static int await_socket(lii_pg *q, PGconn *conn, PostgresPollingStatusType need, uint64_t began_ms)
{
    struct pollfd p = { PQsocket(conn), need == PGRES_POLLING_READING ? POLLIN : POLLOUT, 0 };

    while (poll(&p, 1, DIAL_LOOK_MS) <= 0)
        if (lii_pg_clock_ms() - began_ms >= q->dialing.timeout_ms || lii_pg_stops_waiting(q, began_ms))
            return 0;
    return 1;
}

PGconn *lii_pg_dial(lii_pg *q, const char *const *names, const char *const *values)
{
    PostgresPollingStatusType need = PGRES_POLLING_WRITING;
    uint64_t began_ms = lii_pg_clock_ms();
    PGconn *conn;

    lii_os_streams_reserve();
    if (!q->dialing.has_one_address && !lii_pg_ends_within(q, DIAL_NEAR_END_MS))
        return PQconnectdbParams(names, values, 1);
    conn = PQconnectStartParams(names, values, 1);
    if (PQstatus(conn) == CONNECTION_BAD)
        return conn;
    while (need != PGRES_POLLING_OK && need != PGRES_POLLING_FAILED && await_socket(q, conn, need, began_ms))
        need = PQconnectPoll(conn);
    return conn;
}
