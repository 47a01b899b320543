/* os_fork.c - the functions of os_fork.h. The list of hooks is global, because a fork concerns the whole process. */
#ifndef _FILE_OFFSET_BITS
#define _FILE_OFFSET_BITS 64
#endif
#include "base/os_fork.h"

#if defined LII_OS_LINUX || defined LII_OS_POSIX

static struct {
    pthread_mutex_t lock;
    lii_os_fork_hook *first;
    uint64_t parent;
    int are_installed;
} fork_hooks = { PTHREAD_MUTEX_INITIALIZER, NULL, 0, 0 };

static void prepare_fork_hooks(void)
{
    pthread_mutex_lock(&fork_hooks.lock);
    fork_hooks.parent = lii_os_process_id();
}

/* The descriptors of an earlier ancestor's hook may have been closed, and their numbers reused. */
static void run_fork_hooks(void)
{
    int saved_errno = errno;

    for (lii_os_fork_hook *hook = fork_hooks.first; hook; hook = hook->next)
        if (hook->process == fork_hooks.parent)
            hook->in_child(hook->self);
    lii_os_forks_unblock();
    errno = saved_errno;
}

static void install_fork_hooks(void)
{
    fork_hooks.are_installed = pthread_atfork(prepare_fork_hooks, lii_os_forks_unblock, run_fork_hooks) == 0;
}

void lii_os_forks_block(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, install_fork_hooks);
    pthread_mutex_lock(&fork_hooks.lock);
}

void lii_os_forks_unblock(void)
{
    pthread_mutex_unlock(&fork_hooks.lock);
}

static void unlink_fork_hook_locked(const lii_os_fork_hook *hook)
{
    lii_os_fork_hook **link = &fork_hooks.first;

    while (*link && *link != hook)
        link = &(*link)->next;
    if (*link)
        *link = hook->next;
}

int lii_os_fork_hook_add(lii_os_fork_hook *hook, void (*in_child)(void *self), void *self, const char *file)
{
    lii_os_fork_hook fresh = { .in_child = in_child, .self = self, .process = lii_os_process_id() };
    struct stat st;

    if (file && stat(file, &st) == 0) {
        fresh.device = (uint64_t)st.st_dev;
        fresh.inode = (uint64_t)st.st_ino;
    }
    lii_os_forks_block();
    unlink_fork_hook_locked(hook);
    fresh.next = fork_hooks.first;
    *hook = fresh;
    fork_hooks.first = hook;
    lii_os_forks_unblock();
    return fork_hooks.are_installed ? 0 : -ENOMEM;
}

void lii_os_fork_hook_remove(lii_os_fork_hook *hook)
{
    lii_os_forks_block();
    unlink_fork_hook_locked(hook);
    lii_os_forks_unblock();
}

int lii_os_is_inherited(const char *file)
{
    uint64_t self = lii_os_process_id();
    int is_inherited = 0;
    struct stat st;

    if (stat(file, &st) != 0)
        return 0;
    lii_os_forks_block();
    for (const lii_os_fork_hook *hook = fork_hooks.first; hook; hook = hook->next)
        if (hook->process != self && hook->device == (uint64_t)st.st_dev && hook->inode == (uint64_t)st.st_ino)
            is_inherited = 1;
    lii_os_forks_unblock();
    return is_inherited;
}

#else

int lii_os_fork_hook_add(lii_os_fork_hook *hook, void (*in_child)(void *self), void *self, const char *file)
{
    (void)hook;
    (void)in_child;
    (void)self;
    (void)file;
    return 0;
}

void lii_os_fork_hook_remove(lii_os_fork_hook *hook)
{
    (void)hook;
}

int lii_os_is_inherited(const char *file)
{
    (void)file;
    return 0;
}

void lii_os_forks_block(void)
{
}

void lii_os_forks_unblock(void)
{
}

#endif
