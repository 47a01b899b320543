/* lookup.c - asks the leaders of partitions for offsets, for lag.c and start_offset.c.
 *
 * Such a request waits behind the fetch on its connection. Since librdkafka 2.3, it expires with the caller's timeout,
 * which closes the connection and discards the fetch. So each request may take as long as a fetch, on a thread of its
 * own, and the caller waits only briefly. */
#include <stdlib.h>

#include "base/os.h"
#include "connector/kafka/kafka.h"

/* A request stays with a lost broker until it expires, so another one follows it to the partitions' new leaders. */
enum { AGAIN_MS = 10000 };

struct lii_kafka_lookup {
    lii_kafka_lookup *older;
    lii_kafka_client *client;
    rd_kafka_topic_partition_list_t *list; /* the thread's, until is_done */
    pthread_t thread;
    uint64_t began_ms;
    int is_done; /* guarded by the client's lock */
    int is_forgotten;
};

uint64_t lii_kafka_fetch_timeout_ms(const rd_kafka_conf_t *conf)
{
    return lii_kafka_number(conf, "socket.timeout.ms") + lii_kafka_number(conf, "fetch.wait.max.ms");
}

/* Each partition gets its offset or an error. */
static void *run_lookup(void *lookup)
{
    lii_kafka_lookup *l = lookup;
    lii_kafka_client *c = l->client;
    int timeout_ms = (int)lii_kafka_fetch_timeout_ms(rd_kafka_conf(c->handle));
    rd_kafka_resp_err_t err = rd_kafka_offsets_for_times(c->handle, l->list, timeout_ms);

    for (int i = 0; i < l->list->cnt; i++)
        if (!l->list->elems[i].err)
            l->list->elems[i].err = err;
    pthread_mutex_lock(&c->lock);
    l->is_done = 1;
    pthread_cond_broadcast(&c->looked_up);
    pthread_mutex_unlock(&c->lock);
    return NULL;
}

/* If the thread cannot be started, the caller gets no result, and its next call tries again. */
static void begin_lookup(lii_kafka_client *c, lii_kafka_lookup **newest, const rd_kafka_topic_partition_list_t *list)
{
    lii_kafka_lookup *l = malloc(sizeof *l);

    if (!l)
        return;
    *l = (lii_kafka_lookup){ .older = *newest, .client = c, .began_ms = lii_kafka_real_ms() };
    l->list = rd_kafka_topic_partition_list_copy(list);
    if (lii_spawn(&l->thread, run_lookup, l) == 0) {
        *newest = l;
        return;
    }
    rd_kafka_topic_partition_list_destroy(l->list);
    free(l);
}

static void remove_lookup(lii_kafka_lookup **link)
{
    lii_kafka_lookup *l = *link;

    *link = l->older;
    pthread_join(l->thread, NULL);
    rd_kafka_topic_partition_list_destroy(l->list);
    free(l);
}

static int is_finished(const lii_kafka_lookup *l)
{
    int is_done;

    pthread_mutex_lock(&l->client->lock);
    is_done = l->is_done;
    pthread_mutex_unlock(&l->client->lock);
    return is_done;
}

static const lii_kafka_lookup *find_result_locked(const lii_kafka_lookup *l)
{
    while (l && (l->is_forgotten || !l->is_done))
        l = l->older;
    return l;
}

static int needs_request(const lii_kafka_lookup *newest)
{
    if (!newest || newest->is_forgotten)
        return 1;
    return !is_finished(newest) && lii_kafka_real_ms() >= newest->began_ms + AGAIN_MS;
}

rd_kafka_topic_partition_list_t *lii_kafka_look_up(lii_kafka_client *c, lii_kafka_lookup **newest,
                                                   const rd_kafka_topic_partition_list_t *list, int wait_ms)
{
    uint64_t end_ns = lii_os_now_ns() + (uint64_t)wait_ms * 1000000;
    rd_kafka_topic_partition_list_t *result;
    const lii_kafka_lookup *done;

    if (needs_request(*newest))
        begin_lookup(c, newest, list);
    pthread_mutex_lock(&c->lock);
    while (!find_result_locked(*newest) && !lii_os_cond_wait(&c->looked_up, &c->lock, end_ns))
        continue;
    done = find_result_locked(*newest);
    pthread_mutex_unlock(&c->lock);
    if (!done)
        return NULL;
    result = rd_kafka_topic_partition_list_copy(done->list);
    lii_kafka_lookups_forget(newest);
    return result;
}

void lii_kafka_lookups_forget(lii_kafka_lookup **newest)
{
    lii_kafka_lookup **link = newest;

    while (*link) {
        (*link)->is_forgotten = 1;
        if (is_finished(*link))
            remove_lookup(link);
        else
            link = &(*link)->older;
    }
}

void lii_kafka_lookups_end(lii_kafka_lookup **newest)
{
    while (*newest)
        remove_lookup(newest);
}
