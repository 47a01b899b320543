/* port.h - reserves a TCP port for a program that needs the number in advance. All other test servers listen on port 0
 * and read the port back. reserve_port in tests/integration/harness.py takes the same locks, so C and Python tests
 * exclude each other. */
#ifndef TESTS_SUPPORT_PORT_H
#define TESTS_SUPPORT_PORT_H

#include <arpa/inet.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { PORT_FIRST = 10000, PORT_COUNT = 65536 - PORT_FIRST };

/* Returns the bound socket, or -1. */
static inline int port_bind(const struct sockaddr *address, size_t size)
{
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd >= 0 && bind(fd, address, (socklen_t)size) != 0) {
        close(fd);
        return -1;
    }
    return fd;
}

/* The lock is an abstract Unix socket. Like the port, it belongs to the network namespace. Returns it, or -1. */
static inline int port_lock(int port)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int len = snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "lambdainvoke-test-port-%d", port);

    return port_bind((struct sockaddr *)&address, offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len);
}

static inline int port_is_unused(int port)
{
    struct sockaddr_in address = { .sin_family = AF_INET };
    int fd;

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons((uint16_t)port);
    fd = port_bind((struct sockaddr *)&address, sizeof address);
    if (fd < 0)
        return 0;
    close(fd);
    return 1;
}

/* Returns a port that no other test gets until this process exits, or -1. The port is outside the ephemeral range, so
 * the kernel gives it to no other socket. */
static inline int reserve_port(void)
{
    FILE *range = fopen("/proc/sys/net/ipv4/ip_local_port_range", "r");
    int low, high, n_read, i;

    if (!range)
        return -1;
    n_read = fscanf(range, "%d %d", &low, &high);
    fclose(range);
    if (n_read != 2)
        return -1;
    for (i = 0; i < PORT_COUNT; i++) {
        int port = PORT_FIRST + (getpid() + i) % PORT_COUNT; /* a server of the previous run may still be exiting */
        int lock;

        if (port >= low && port <= high)
            continue;
        lock = port_lock(port);
        if (lock < 0)
            continue;
        if (port_is_unused(port))
            return port; /* the lock stays open */
        close(lock);
    }
    return -1;
}

#endif
