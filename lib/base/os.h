/* os.h - everything that differs between operating systems. The core and the API, template and SQLite libraries ask the
 * system for nothing else than ISO C, the plain mutexes and conditions of pthreads, and this header;
 * tests/house/platform.sh checks that.
 *
 * There are four backends: Linux, other POSIX systems, Windows (mingw-w64), and WebAssembly (WASI, without threads).
 * -DLII_OS_POSIX selects the POSIX backend on Linux too, which is how it is tested.
 *
 * A function that can fail returns a negative number of errno.h. -ENOTSUP means that the system lacks the feature. */
#ifndef LII_BASE_OS_H
#define LII_BASE_OS_H

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <time.h>

#include <lambdainvoke/status.h>

#if defined _WIN32
#define LII_OS_WINDOWS 1
#define LII_OS_NAME "Windows"
#elif defined __wasi__
#define LII_OS_WASI 1
#define LII_OS_NAME "WebAssembly"
#elif defined __linux__
#ifndef LII_OS_POSIX
#define LII_OS_LINUX 1
#endif
#define LII_OS_NAME "Linux"
#else
#undef LII_OS_POSIX
#define LII_OS_POSIX 1
#if defined __APPLE__
#define LII_OS_NAME "macOS"
#elif defined __FreeBSD__
#define LII_OS_NAME "FreeBSD"
#else
#define LII_OS_NAME "this system"
#endif
#endif

/* ---- what the system has */

/* The executor follows child processes through pidfd and /proc. The wheels leave it out, because it needs glibc
 * 2.29. */
#if defined __linux__ && !defined LII_WITHOUT_EXECUTOR
#define LII_HAVE_EXECUTOR 1
#endif

#if defined __GLIBC__ && (__GLIBC__ > 2 || __GLIBC_MINOR__ >= 34)
#define LII_HAVE_SPAWN_CLOSEFROM 1
#endif

#if defined LII_OS_WINDOWS
enum { LII_OS_HAS_THREADS = 1, LII_OS_HAS_ZONE_FILES = 0, LII_OS_CAN_UNPACK = 0 };
#elif defined LII_OS_WASI
enum { LII_OS_HAS_THREADS = 0, LII_OS_HAS_ZONE_FILES = 1, LII_OS_CAN_UNPACK = 0 };
#else
enum { LII_OS_HAS_THREADS = 1, LII_OS_HAS_ZONE_FILES = 1, LII_OS_CAN_UNPACK = 1 };
#endif

/* Returns LI_E_NOTSUP, with the message "FEATURE is not supported on SYSTEM; ADVICE". */
li_status lii_os_lacks(li_error *err, const char *feature, const char *advice);

/* The fastest model of thread-local storage. glibc reserves space for it, but musl refuses to dlopen a library that
 * uses it. */
#ifdef __GLIBC__
#define LII_FAST_TLS __attribute__((tls_model("initial-exec")))
#else
#define LII_FAST_TLS
#endif

/* ---- time and threads (os_thread.c) */

/* Readings of the system's clocks, whatever clock an engine has. */
static inline uint64_t lii_os_now_ns(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * LI_SECOND_NS + (uint64_t)t.tv_nsec;
}

static inline uint64_t lii_os_wall_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_REALTIME, &t);
    return t.tv_sec < 0 ? 0 : (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / LI_MS_NS;
}

/* The reading of lii_os_now_ns in so many milliseconds, but in a year at most. */
uint64_t lii_os_after_ms(uint64_t ms);

/* A condition whose waits ignore jumps of the wall clock. Returns 0, or a positive number of errno.h, as pthreads
 * do. */
int lii_os_cond_init(pthread_cond_t *condition);
/* Wait on such a condition. Returns 1 if the deadline, a reading of lii_os_now_ns, has passed. It may return 0
 * early. */
int lii_os_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns);

/* Start a thread that leaves every signal to the threads of the application, except for those that a crash of its own
 * code raises: it may call callbacks, and the application may have something to say when one crashes (REL-49). A worker
 * then sets its own mask. The stack has at least 8 MiB. Returns 0, or a positive number of errno.h. */
int lii_spawn(pthread_t *thread, void *(*main)(void *), void *argument);

/* A number for the calling thread, and whether the thread with such a number has ended. Only Linux can tell that. */
uint64_t lii_os_thread_id(void);
int lii_os_thread_has_ended(uint64_t id);

/* A counter whose next increment many threads wait for. On Linux it is a futex: with a condition, the threads that wake
 * would queue for its mutex. */
typedef struct lii_os_counter {
    atomic_uint value;
    atomic_uint n_waiting;
#ifndef LII_OS_LINUX
    pthread_mutex_t lock;
    pthread_cond_t changed;
#endif
} lii_os_counter;

int lii_os_counter_init(lii_os_counter *counter);
void lii_os_counter_fini(lii_os_counter *counter);
void lii_os_counter_wait(lii_os_counter *counter, uint32_t seen); /* while the value is `seen`; it may return early */
void lii_os_counter_increment(lii_os_counter *counter);

/* ---- the process (os_process.c) */

/* A byte that is 1 in this process, and 0 in every child that a fork creates later (REL-48). It is never freed. NULL:
 * out of memory. */
const volatile unsigned char *lii_fork_mark(void);

int lii_os_random(void *out, size_t len); /* at most 256 bytes */
uint64_t lii_os_process_id(void);
uint64_t lii_os_peak_bytes(void); /* of resident memory; 0: unknown */
int lii_os_has_arm_crc(void);     /* whether this is a 64-bit ARM processor with the CRC-32C instructions */
/* A copy of an environment variable in UTF-8, which the caller frees. NULL: it is not set, or out of memory. */
char *lii_os_variable(const char *name);
/* Sets one, or removes it if value is NULL. Returns 0 or -1. It is not thread-safe, so only the test kit calls it. */
int lii_os_set_variable(const char *name, const char *value);

/* ---- the descriptor of li_engine_fd (os_wakeup.c). The caller serializes the calls. */

/* fd is readable from a signal, or from the time that is set, until it is drained. */
typedef struct lii_os_wakeup {
    int fd; /* -1: closed, and only lii_os_wakeup_open may be called */
    int event;
    int timer;                  /* on Linux */
    struct lii_os_alarm *alarm; /* on other POSIX systems */
} lii_os_wakeup;

int lii_os_wakeup_open(lii_os_wakeup *wakeup); /* it begins signalled */
void lii_os_wakeup_signal(lii_os_wakeup *wakeup);
void lii_os_wakeup_set(lii_os_wakeup *wakeup, uint64_t in_ns); /* 0: never */
void lii_os_wakeup_drain(lii_os_wakeup *wakeup);
void lii_os_wakeup_close(lii_os_wakeup *wakeup); /* also in a child of fork */

/* ---- changes of files (os_watch.c), which only Linux reports. It misses writes through mapped memory, and those of
 * other machines to a network file system. */

typedef struct lii_os_watch {
    int fd;
    int interrupt;
} lii_os_watch;

int lii_os_watch_open(lii_os_watch *watch);
/* Report only the next time that this file is written, renamed or deleted. The file is not opened, so no lock on it is
 * dropped. Another thread may be waiting meanwhile. */
int lii_os_watch_add(lii_os_watch *watch, const char *path);
int lii_os_watch_wait(lii_os_watch *watch);       /* for a report; it may return early */
void lii_os_watch_interrupt(lii_os_watch *watch); /* from now on, a wait returns -ECANCELED */
void lii_os_watch_close(lii_os_watch *watch);     /* also in a child of fork */

/* ---- Unix domain sockets beside a file (os_socket.c). They do not block, raise no SIGPIPE, and are closed by exec.
 * Each end accepts only a peer that runs as the file's owner, as its own user, or as root. Paths are absolute, and only
 * Linux supports those of more than about 100 bytes. */

#if defined LII_OS_WINDOWS || defined LII_OS_WASI
enum { LII_OS_HAS_SOCKETS = 0 };
#else
enum { LII_OS_HAS_SOCKETS = 1 };
#endif

typedef struct lii_os_listener {
    int fd;
    int interrupt[2]; /* the first is readable after lii_os_listener_interrupt */
    uint32_t owner;
    uint64_t device; /* of the socket's name */
    uint64_t inode;
} lii_os_listener;

/* It replaces a socket at path, so the caller must have locked the file. -EEXIST: something else is there. */
int lii_os_listen(lii_os_listener *listener, const char *path, const char *file);
int lii_os_accept(const lii_os_listener *listener); /* -EACCES: a peer was refused */
/* The same for TCP on a free port of 127.0.0.1, where any user may connect. The first returns the port. */
int lii_os_listen_on_loopback(lii_os_listener *listener);
int lii_os_accept_any(const lii_os_listener *listener);
void lii_os_listener_interrupt(const lii_os_listener *listener);
/* Also removes path, unless that is NULL, as in a child of fork, or names another socket by now. */
void lii_os_listener_close(const lii_os_listener *listener, const char *path);
int lii_os_connect(const char *path, const char *file); /* -EPERM: the peer was refused */
int64_t lii_os_send(int fd, const void *data, size_t len);
int64_t lii_os_receive(int fd, void *data, size_t len);

enum { LII_OS_MAX_POLLED = 34 };

typedef struct lii_os_polled {
    int fd; /* -1 is ignored */
    int is_sending;
    int is_ready; /* out */
} lii_os_polled;

void lii_os_poll(lii_os_polled *sockets, size_t n, int timeout_ms); /* -1: no timeout; it may return early */

/* ---- files (os_file.c, os_windows.c). Paths are UTF-8, and a file is a descriptor of the C library. */

#ifdef LII_OS_WINDOWS
#define O_CLOEXEC O_NOINHERIT
#define O_NONBLOCK 0
#define EDQUOT 1122              /* never reported */
#define S_IFLNK 0120000          /* as in zip files */
#define S_ISLNK(mode) (((mode) & S_IFMT) == S_IFLNK)
#define LII_OS_SQLITE_VFS_WITHOUT_LOCKS "win32-none"
#else
#define LII_OS_SQLITE_VFS_WITHOUT_LOCKS "unix-none"
#endif

enum { LII_OS_FILE = 1, LII_OS_FOLDER, LII_OS_PIPE, LII_OS_SPECIAL };

typedef struct lii_os_info {
    int type;        /* LII_OS_FILE, and so on */
    unsigned mode;   /* the permission bits */
    int is_unlinked; /* it is open, but has no name any more */
    uint64_t size;
    uint64_t modified_ns;
    uint64_t device, inode; /* together they identify the file */
} lii_os_info;

/* These do what the POSIX calls of their names do, including -EINTR and short reads and writes. */
int lii_os_open(const char *path, int flags, unsigned mode);
int lii_os_close(int file);
int64_t lii_os_pread(int file, void *data, size_t len, uint64_t at);
int64_t lii_os_pwrite(int file, const void *data, size_t len, uint64_t at);
int lii_os_truncate(int file, uint64_t len);
int lii_os_stat(const char *path, lii_os_info *info);
int lii_os_fstat(int file, lii_os_info *info);
int lii_os_chmod(const char *path, unsigned mode);
int lii_os_rename(const char *from, const char *to);
int lii_os_link(const char *from, const char *to);
int lii_os_unlink(const char *path);
int lii_os_mkdir(const char *path, unsigned mode);
int lii_os_readlink(const char *path, char *out, size_t size); /* the length; no NUL is added */

/* lii_os_stat that sets at least device and inode. On Linux, asking for a file's times makes its next write and sync slower. */
#ifdef LII_OS_LINUX
int lii_os_identify(const char *path, lii_os_info *info);
#else
#define lii_os_identify lii_os_stat
#endif
int lii_os_name_exists(const char *path); /* 1 also for a symbolic link that leads nowhere */
/* Call each() with the name of every entry of a folder. */
int lii_os_list(const char *folder, void (*each)(void *user, const char *name), void *user);
/* The absolute path without symbolic links, with forward slashes. */
int lii_os_resolve(const char *path, char *out, size_t size);
int lii_os_is_absolute(const char *path);
const char *lii_os_last_separator(const char *path); /* NULL: there is none */

/* Wait until the data, or the entries of a folder, are on the storage medium itself. */
int lii_os_sync(int file);
int lii_os_sync_folder(const char *path);
void lii_os_start_sync(int file);                        /* a hint, which does not wait */
int lii_os_reserve(int file, uint64_t at, uint64_t len); /* allocates blocks, and keeps the size */
int lii_os_disk_space(int file, uint64_t *total, uint64_t *available);

/* Lock a file until this opening of it is closed, or the process ends. -EAGAIN: another opening has the lock, in any
 * process. */
int lii_os_lock(int file);
int lii_os_is_locked(const char *path);                   /* by lii_os_lock */
int lii_os_is_byte_locked(const char *path, uint64_t at); /* as SQLite locks */

#ifdef LII_OS_LINUX
int lii_os_has_ofd_locks(void); /* whether the kernel knows F_OFD_SETLK */
#endif

/* lii_os_lock for a short time, which only on Linux others can tell from the usual lock. */
#ifdef LII_OS_LINUX
int lii_os_lock_briefly(int file);
#define lii_os_is_locked_briefly(path) lii_os_is_byte_locked(path, 1)
#else
#define lii_os_lock_briefly lii_os_lock
#define lii_os_is_locked_briefly(path) 0
#endif

void *lii_os_map(int file, size_t len); /* shared and writable; NULL: it failed */
void lii_os_unmap(void *at, size_t len);

/* ---- unpacked code (os_folder.c), which only POSIX systems have */

int lii_os_symlink(const char *target, const char *path);
int lii_os_temporary_folder(char *pattern); /* as mkdtemp */
/* Returns a descriptor that holds the lock. It fails if another opening has the lock, or if the folder has been
 * removed. */
int lii_os_lock_folder(const char *path);
void lii_os_remove_tree(const char *path); /* symbolic links are not followed */

/* ---- strings (os_text.c). These do what the GNU functions of their names do. */

#ifdef LII_OS_LINUX
#define lii_memmem memmem
#define lii_memrchr memrchr
#define lii_stpcpy stpcpy
#define lii_strndup strndup
#define lii_strcasestr strcasestr
#define lii_explicit_bzero explicit_bzero
#else
void *lii_memmem(const void *text, size_t text_len, const void *wanted, size_t len);
void *lii_memrchr(const void *text, int c, size_t len);
char *lii_stpcpy(char *to, const char *from);
char *lii_strndup(const char *text, size_t len);
char *lii_strcasestr(const char *text, const char *wanted);
void lii_explicit_bzero(void *data, size_t len);
#endif

#endif
