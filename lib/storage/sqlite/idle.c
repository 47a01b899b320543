/* idle.c - to wait for the end of a commit, as many threads do at once. */
#include "storage/sqlite/sqlite.h"

uint32_t lii_sq_idle_now(lii_sq *q)
{
    return atomic_load(&q->idle.ends.value);
}

void lii_sq_idle_wait(lii_sq *q, uint32_t seen)
{
    lii_os_counter_wait(&q->idle.ends, seen);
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
    lii_os_counter_increment(&q->idle.ends);
}
