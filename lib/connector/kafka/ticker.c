/* ticker.c - a thread for the periodic lookups that librdkafka offers only as blocking calls. lag.c and topics.c use it. */
#include "base/os.h"
#include "connector/kafka/kafka.h"

uint64_t lii_kafka_real_ms(void)
{
    return lii_os_now_ns() / 1000000;
}

/* Returns 0 if the ticker was stopped. */
static int wait_a_second(lii_kafka_ticker *t)
{
    uint64_t end_ns = lii_os_now_ns() + 1000000000;
    int is_ended;

    pthread_mutex_lock(&t->lock);
    while (!t->is_ended && !lii_os_cond_wait(&t->changed, &t->lock, end_ns))
        ;
    is_ended = t->is_ended;
    pthread_mutex_unlock(&t->lock);
    return !is_ended;
}

static void *run(void *ticker)
{
    lii_kafka_ticker *t = ticker;

    while (t->tick(t->user) && wait_a_second(t))
        ;
    return NULL;
}

static void ticker_fini(lii_kafka_ticker *t)
{
    pthread_cond_destroy(&t->changed);
    pthread_mutex_destroy(&t->lock);
    t->tick = NULL;
}

int lii_kafka_ticker_start(lii_kafka_ticker *t, int (*tick)(void *user), void *user)
{
    if (lii_os_cond_init(&t->changed) != 0)
        return 0;
    pthread_mutex_init(&t->lock, NULL);
    t->tick = tick;
    t->user = user;
    if (lii_spawn(&t->thread, run, t) == 0)
        return 1;
    ticker_fini(t);
    return 0;
}

void lii_kafka_ticker_stop(lii_kafka_ticker *t)
{
    if (!t->tick)
        return;
    pthread_mutex_lock(&t->lock);
    t->is_ended = 1;
    pthread_cond_signal(&t->changed);
    pthread_mutex_unlock(&t->lock);
    pthread_join(t->thread, NULL);
    ticker_fini(t);
}
