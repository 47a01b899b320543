/* os_fork.h - closes descriptors in a child of fork, as O_CLOEXEC does at an exec. A child that kept the lock file or
 * the control socket of a job queue would keep the next worker out after its parent has died.
 *
 * The hooks do not run after _Fork or a raw clone. On systems without fork, these functions do nothing. */
#ifndef LII_BASE_OS_FORK_H
#define LII_BASE_OS_FORK_H

#include "base/os.h"

/* It begins as zeros. */
typedef struct lii_os_fork_hook {
    struct lii_os_fork_hook *next;
    void (*in_child)(void *self);
    void *self;
    uint64_t process;
    uint64_t device;
    uint64_t inode;
} lii_os_fork_hook;

/* Makes each child call in_child, which may only make system calls. A second call updates the hook. file is for
 * lii_os_is_inherited, and may be NULL or missing. Returns 0 or -ENOMEM. */
int lii_os_fork_hook_add(lii_os_fork_hook *hook, void (*in_child)(void *self), void *self, const char *file);
void lii_os_fork_hook_remove(lii_os_fork_hook *hook); /* a hook that was not added is fine */

/* Whether this process has a hook for the file that an ancestor has added. */
int lii_os_is_inherited(const char *file);

/* A fork waits between these calls, so that a hook never sees a descriptor that is half opened or half closed. */
void lii_os_forks_block(void);
void lii_os_forks_unblock(void);

#endif
