/* idle.c - to wait for the end of a commit. Many threads do: with a condition, all that wake at once would queue for its lock and wake one
 * another, and here nobody needs it. */
#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "storage/sqlite/sqlite.h"

static void futex(atomic_uint *word, int what, unsigned value)
{
    syscall(SYS_futex, word, what, value, NULL, NULL, 0);
}

uint32_t lii_sq_idle_now(lii_sq *q)
{
    return atomic_load(&q->idle.ends);
}

void lii_sq_idle_wait(lii_sq *q, uint32_t seen)
{
    atomic_fetch_add(&q->idle.n_waiting, 1);
    futex(&q->idle.ends, FUTEX_WAIT_PRIVATE, seen);
    atomic_fetch_sub(&q->idle.n_waiting, 1);
}

void lii_sq_idle_wait_locked(lii_sq *q)
{
    uint32_t seen = lii_sq_idle_now(q);

    pthread_mutex_unlock(&q->lock);
    lii_sq_idle_wait(q, seen);
    pthread_mutex_lock(&q->lock);
}

void lii_sq_idle_tell(lii_sq *q)
{
    atomic_fetch_add(&q->idle.ends, 1);
    if (atomic_load(&q->idle.n_waiting) > 0)     /* whoever comes now finds another number, and does not wait */
        futex(&q->idle.ends, FUTEX_WAKE_PRIVATE, INT32_MAX);
}
