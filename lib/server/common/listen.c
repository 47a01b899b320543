/* listen.c - sockets that listen. They are there before anything that has their addresses in it. */
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/common/common.h"

/* A socket that listens, or -1 with errno. port: out, the one that it has. */
static int open_socket(const struct addrinfo *address, uint16_t *port)
{
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), on = 1, failed;
    union { struct sockaddr any; struct sockaddr_in v4; struct sockaddr_in6 v6; } bound = { .v6 = { 0 } };
    socklen_t size = sizeof bound;

    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (address->ai_family == AF_INET6)
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
    if (bind(fd, address->ai_addr, address->ai_addrlen) != 0 || listen(fd, SOMAXCONN) != 0 ||
        getsockname(fd, &bound.any, &size) != 0) {
        failed = errno;
        close(fd);
        errno = failed;
        return -1;
    }
    *port = ntohs(address->ai_family == AF_INET6 ? bound.v6.sin6_port : bound.v4.sin_port);
    return fd;
}

int listen_at(const char *address, uint16_t *port)
{
    struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM };
    struct addrinfo *found = NULL;
    char text[8];
    int fd;

    snprintf(text, sizeof text, "%u", *port);
    if (getaddrinfo(address, text, &hints, &found) != 0) {
        errno = EADDRNOTAVAIL;
        return -1;
    }
    fd = open_socket(found, port);
    freeaddrinfo(found);
    return fd;
}

void listen_name(const server_options *o, const char *address, uint16_t port, char out[100])
{
    if (strcmp(address, "0.0.0.0") == 0 || strcmp(address, "::") == 0)
        address = "127.0.0.1";
    snprintf(out, 100, strchr(address, ':') ? "http%s://[%s]:%u" : "http%s://%s:%u", o->tls_cert ? "s" : "", address, port);
}

/* A published port is forwarded to the container's network interface, and not to its loopback. */
const char *listen_address(const server_options *o, const char *address)
{
    if (!o->is_container || !is_loopback(address))
        return address;
    return strchr(address, ':') ? "::" : "0.0.0.0";
}

int is_loopback(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0;
}
