/* os_socket.c - Unix domain sockets that only a file's owner can use, for control/listener.c and the command that
 * connects to it, and a loopback port for the test kit. Windows and WebAssembly have none. */
#include "base/os.h"

#include "base/os_streams.h"

#if defined LII_OS_LINUX || defined LII_OS_POSIX

#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { BACKLOG = 128 };

#ifdef SO_NOSIGPIPE
enum { SEND_FLAGS = 0 };
#else
enum { SEND_FLAGS = MSG_NOSIGNAL };
#endif

/* Closes fd, and returns the error that came before. */
static int fail_closing(int fd)
{
    int failed = -errno;

    close(fd);
    return failed;
}

#ifdef SOCK_CLOEXEC
enum { TYPE = SOCK_STREAM | SOCK_CLOEXEC };
#define accept_socket(listener) accept4(listener, NULL, NULL, SOCK_CLOEXEC)
#else
enum { TYPE = SOCK_STREAM };
#define accept_socket(listener) accept(listener, NULL, NULL)
#endif

/* Takes the result of a call that creates a socket. */
static int prepare_socket(int fd)
{
    if (fd < 0)
        return -errno;
#ifdef SO_NOSIGPIPE
    setsockopt(fd, SOL_SOCKET, SO_NOSIGPIPE, &(int){ 1 }, sizeof(int));
#endif
    if (fcntl(fd, F_SETFD, FD_CLOEXEC) != 0 || fcntl(fd, F_SETFL, O_NONBLOCK) != 0)
        return fail_closing(fd);
    return fd;
}

#ifdef __linux__

static int get_peer_user(int fd, uid_t *user)
{
    struct ucred peer = { 0 };
    socklen_t len = sizeof peer;
    int result = getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len);

    *user = peer.uid;
    return result;
}

/* /proc gives the folder a short name. The socket's own name may be too long as well, so it gets that afterwards. */
static int bind_long_path(int fd, const char *path)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    char folder[4096];
    uint64_t number = 0;
    int result;
    int at;

    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') - path) + 1, path);
    at = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (at < 0)
        return -errno;
    lii_os_random(&number, sizeof number);
    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/.socket-%llx", at,
             (unsigned long long)number);
    if (bind(fd, (struct sockaddr *)&address, sizeof address) != 0)
        return fail_closing(at);
    result = rename(address.sun_path, path) == 0 ? 0 : -errno;
    if (result < 0)
        unlink(address.sun_path);
    close(at);
    return result;
}

static int connect_long_path(int fd, const char *path)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int at = open(path, O_PATH | O_CLOEXEC);

    if (at < 0)
        return -errno;
    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d", at);
    if (connect(fd, (struct sockaddr *)&address, sizeof address) != 0)
        return fail_closing(at);
    close(at);
    return 0;
}

#else

static int get_peer_user(int fd, uid_t *user)
{
    gid_t group;

    return getpeereid(fd, user, &group);
}

static int bind_long_path(int fd, const char *path)
{
    (void)fd;
    (void)path;
    return -ENAMETOOLONG;
}

#define connect_long_path bind_long_path

#endif

static int has_trusted_peer(int fd, uint32_t owner)
{
    uid_t user;

    return get_peer_user(fd, &user) == 0 && (user == owner || user == geteuid() || user == 0);
}

/* Returns 0 if the path is too long. */
static int set_address(struct sockaddr_un *address, const char *path)
{
    *address = (struct sockaddr_un){ .sun_family = AF_UNIX };
    if (strlen(path) >= sizeof address->sun_path)
        return 0;
    memcpy(address->sun_path, path, strlen(path));
    return 1;
}

static int bind_path(int fd, const char *path)
{
    struct sockaddr_un address;
    struct stat old;

    if (lstat(path, &old) == 0 && !S_ISSOCK(old.st_mode))
        return -EEXIST;
    if (unlink(path) != 0 && errno != ENOENT)
        return -errno;
    if (!set_address(&address, path))
        return bind_long_path(fd, path);
    return bind(fd, (struct sockaddr *)&address, sizeof address) == 0 ? 0 : -errno;
}

/* Nobody can connect before listen, so the mode that the umask gave the socket does no harm. */
static int restrict_and_listen(lii_os_listener *listener, const char *path)
{
    struct stat bound;

    if (fchmodat(AT_FDCWD, path, 0600, AT_SYMLINK_NOFOLLOW) != 0 && (errno != ENOTSUP || chmod(path, 0600) != 0))
        return -errno;
    (void)!lchown(path, listener->owner, (gid_t)-1); /* only root can */
    if (lstat(path, &bound) != 0 || listen(listener->fd, BACKLOG) != 0)
        return -errno;
    listener->device = (uint64_t)bound.st_dev;
    listener->inode = (uint64_t)bound.st_ino;
    return 0;
}

/* Returns 0, or -1 with errno. */
static int open_interrupt(lii_os_listener *listener)
{
    lii_os_streams_reserve();
    if (socketpair(AF_UNIX, TYPE, 0, listener->interrupt) != 0)
        return -1;
    fcntl(listener->interrupt[0], F_SETFD, FD_CLOEXEC);
    fcntl(listener->interrupt[1], F_SETFD, FD_CLOEXEC);
    return 0;
}

/* Returns the port. */
static int bind_loopback(int fd)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof address;

    if (bind(fd, (struct sockaddr *)&address, len) != 0 || listen(fd, BACKLOG) != 0 ||
        getsockname(fd, (struct sockaddr *)&address, &len) != 0)
        return -errno;
    return ntohs(address.sin_port);
}

int lii_os_listen_on_loopback(lii_os_listener *listener)
{
    int result;

    if (open_interrupt(listener) != 0)
        return -errno;
    listener->fd = prepare_socket(socket(AF_INET, TYPE, 0));
    result = listener->fd < 0 ? listener->fd : bind_loopback(listener->fd);
    if (result < 0)
        lii_os_listener_close(listener, NULL);
    return result;
}

int lii_os_accept_any(const lii_os_listener *listener)
{
    return prepare_socket(accept_socket(listener->fd));
}

int lii_os_listen(lii_os_listener *listener, const char *path, const char *file)
{
    struct stat owned;
    int result;

    if (stat(file, &owned) != 0 || open_interrupt(listener) != 0)
        return -errno;
    listener->owner = owned.st_uid;
    listener->fd = prepare_socket(socket(AF_UNIX, TYPE, 0));
    result = listener->fd < 0 ? listener->fd : bind_path(listener->fd, path);
    if (result == 0 && (result = restrict_and_listen(listener, path)) < 0)
        unlink(path);
    if (result < 0)
        lii_os_listener_close(listener, NULL);
    return result;
}

int lii_os_accept(const lii_os_listener *listener)
{
    int fd = lii_os_accept_any(listener);

    if (fd < 0 || has_trusted_peer(fd, listener->owner))
        return fd;
    close(fd);
    return -EACCES;
}

void lii_os_listener_interrupt(const lii_os_listener *listener)
{
    (void)!write(listener->interrupt[1], "", 1);
}

void lii_os_listener_close(const lii_os_listener *listener, const char *path)
{
    struct stat now;

    if (path && lstat(path, &now) == 0 && (uint64_t)now.st_dev == listener->device &&
        (uint64_t)now.st_ino == listener->inode)
        unlink(path);
    if (listener->fd >= 0)
        close(listener->fd);
    close(listener->interrupt[0]);
    close(listener->interrupt[1]);
}

int lii_os_connect(const char *path, const char *file)
{
    struct sockaddr_un address;
    struct stat owned;
    int result = 0;
    int fd;

    if (stat(file, &owned) != 0)
        return -errno;
    lii_os_streams_reserve();
    fd = prepare_socket(socket(AF_UNIX, TYPE, 0));
    if (fd < 0)
        return fd;
    if (!set_address(&address, path))
        result = connect_long_path(fd, path);
    else if (connect(fd, (struct sockaddr *)&address, sizeof address) != 0)
        result = -errno;
    if (result == 0 && has_trusted_peer(fd, owned.st_uid))
        return fd;
    close(fd);
    return result < 0 ? result : -EPERM;
}

int64_t lii_os_send(int fd, const void *data, size_t len)
{
    ssize_t n = send(fd, data, len, SEND_FLAGS);

    return n < 0 ? -errno : n;
}

int64_t lii_os_receive(int fd, void *data, size_t len)
{
    ssize_t n = recv(fd, data, len, 0);

    return n < 0 ? -errno : n;
}

void lii_os_poll(lii_os_polled *sockets, size_t n, int timeout_ms)
{
    struct pollfd fds[LII_OS_MAX_POLLED];

    for (size_t i = 0; i < n; i++)
        fds[i] = (struct pollfd){ sockets[i].fd, sockets[i].is_sending ? POLLOUT : POLLIN, 0 };
    poll(fds, (nfds_t)n, timeout_ms);
    for (size_t i = 0; i < n; i++)
        sockets[i].is_ready = fds[i].revents != 0;
}

#else

int lii_os_listen(lii_os_listener *listener, const char *path, const char *file)
{
    (void)listener;
    return lii_os_connect(path, file);
}

int lii_os_accept(const lii_os_listener *listener)
{
    (void)listener;
    return -ENOTSUP;
}

int lii_os_listen_on_loopback(lii_os_listener *listener)
{
    return lii_os_accept(listener);
}

int lii_os_accept_any(const lii_os_listener *listener)
{
    return lii_os_accept(listener);
}

void lii_os_listener_interrupt(const lii_os_listener *listener)
{
    (void)listener;
}

void lii_os_listener_close(const lii_os_listener *listener, const char *path)
{
    (void)listener;
    (void)path;
}

int lii_os_connect(const char *path, const char *file)
{
    (void)path;
    (void)file;
    return -ENOTSUP;
}

int64_t lii_os_send(int fd, const void *data, size_t len)
{
    (void)data;
    return lii_os_receive(fd, NULL, len);
}

int64_t lii_os_receive(int fd, void *data, size_t len)
{
    (void)fd;
    (void)data;
    (void)len;
    return -ENOTSUP;
}

void lii_os_poll(lii_os_polled *sockets, size_t n, int timeout_ms)
{
    (void)sockets;
    (void)n;
    (void)timeout_ms;
}

#endif
