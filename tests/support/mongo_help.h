/* mongo_help.h - a server of change streams in this process, on a free port of loopback, which refuses and says half of
 * an answer, as a real one (mongod.h) does not when it is told to. It speaks as much of MongoDB's protocol as a client
 * needs that watches. */
#ifndef TESTS_SUPPORT_MONGO_HELP_H
#define TESTS_SUPPORT_MONGO_HELP_H

#include <arpa/inet.h>
#include <check.h>
#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include "connector/mongo/mongo.h"

enum {
    MONGO_CHANGES = 1000,
    MONGO_CONNECTIONS = 16,
    MONGO_BEGAN = 1767139200,
    MONGO_TOKEN = 32,
    MONGO_QUERY = 2004,
    MONGO_MESSAGE = 2013
};

typedef struct mongo {
    pthread_t thread;
    pthread_mutex_t lock;           /* for what follows */
    bson_t *changes[MONGO_CHANGES]; /* number i has the token i + 1 */
    int n, first;                   /* those before first are forgotten, */
    int forgets;                    /* and so many more, one just before each stream is opened */
    int cursors[1000], n_cursors;   /* where each stands */
    int lost_token; /* atomic: the change with this token was rolled back, so no stream resumes after it */
    int hides_log;
    int scan_ms;     /* a stream that begins before the last change is opened only after this time */
    int truncations; /* this many reads of the oplog fail, because its oldest entry is deleted meanwhile */
    /* atomic, as cuts and n_watched: a code of the server's: every stream gets it; 0: none; -136: 136 in the sense of
     * CappedPositionLost */
    int refuse;
    int cuts;      /* so many answers end in their middle */
    int n_watched; /* streams that were opened */
    int listener, port, is_ending;
    char uri[100];
} mongo;

/* ---- what has happened */

static void mongo_add(mongo *m, bson_t *change)
{
    pthread_mutex_lock(&m->lock);
    ck_assert_int_lt(m->n, MONGO_CHANGES);
    m->changes[m->n++] = change;
    pthread_mutex_unlock(&m->lock);
}

/* It begins with the cluster time, as MongoDB's does, and ends with its number. */
static void mongo_token(char token[MONGO_TOKEN], int number)
{
    snprintf(token, MONGO_TOKEN, "82%08X00000001%08x", MONGO_BEGAN + number - 1, number);
}

static void mongo_insert(mongo *m, int id)
{
    char token[MONGO_TOKEN];

    mongo_token(token, m->n + 1);
    mongo_add(m, BCON_NEW("_id", "{", "_data", BCON_UTF8(token), "}", "operationType", "insert", "clusterTime",
                          BCON_TIMESTAMP(MONGO_BEGAN + m->n, 1), "fullDocument", "{", "_id", BCON_INT32(id), "}", "ns",
                          "{", "db", "shop", "coll", "orders", "}", "documentKey", "{", "_id", BCON_INT32(id), "}"));
}

/* ---- answers */

static int mongo_place(const mongo *m, const bson_t *options)
{
    bson_iter_t at, token;
    uint32_t seconds, increment;

    if ((bson_iter_init_find(&at, options, "resumeAfter") || bson_iter_init_find(&at, options, "startAfter")) &&
        bson_iter_recurse(&at, &token) && bson_iter_find(&token, "_data"))
        return (int)strtol(bson_iter_utf8(&token, NULL) + 18, NULL, 16);
    if (!bson_iter_init_find(&at, options, "startAtOperationTime"))
        return m->n;
    bson_iter_timestamp(&at, &seconds, &increment);
    return seconds < MONGO_BEGAN ? 0 : (int)(seconds - MONGO_BEGAN) + (increment > 1);
}

static bson_t *mongo_error(int code)
{
    return BCON_NEW("ok", BCON_DOUBLE(0), "errmsg",
                    BCON_UTF8(code == 136    ? "modifyChangeStreams has not been run for this collection"
                              : code == -136 ? "CappedPositionLost: CollectionScan died"
                                             : "no"),
                    "code", BCON_INT32(abs(code)));
}

static bson_t *mongo_batch(mongo *m, int cursor, const char *name)
{
    bson_t *answer = bson_new(), inner, list;
    char index[16], token[MONGO_TOKEN];
    int i;

    bson_append_document_begin(answer, "cursor", -1, &inner);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations" /* its successor in libbson 2 does not exist in version 1 */
    bson_append_array_begin(&inner, name, -1, &list);
#pragma GCC diagnostic pop
    for (i = 0; i < 1000 && m->cursors[cursor] < m->n; i++) {
        snprintf(index, sizeof index, "%d", i);
        bson_append_document(&list, index, -1, m->changes[m->cursors[cursor]++]);
    }
    bson_append_array_end(&inner, &list);
    mongo_token(token, m->cursors[cursor]);
    BCON_APPEND(&inner, "id", BCON_INT64(cursor + 1), "ns", "shop.orders", "postBatchResumeToken", "{", "_data",
                BCON_UTF8(token), "}");
    bson_append_document_end(answer, &inner);
    BCON_APPEND(answer, "ok", BCON_DOUBLE(1));
    return answer;
}

static bson_t *mongo_watch(mongo *m, const bson_t *command)
{
    bson_iter_t at, options;
    const uint8_t *data;
    uint32_t len;
    bson_t stage;
    int lost_token = __atomic_load_n(&m->lost_token, __ATOMIC_ACQUIRE);
    int refuse = __atomic_load_n(&m->refuse, __ATOMIC_ACQUIRE);

    ck_assert(bson_iter_init(&at, command) && bson_iter_find_descendant(&at, "pipeline.0.$changeStream", &options));
    bson_iter_document(&options, &len, &data);
    ck_assert(bson_init_static(&stage, data, len));
    __atomic_fetch_add(&m->n_watched, 1, __ATOMIC_RELEASE);
    if (m->forgets > 0) {
        m->forgets--;
        m->first++;
    }
    m->cursors[m->n_cursors] = mongo_place(m, &stage);
    if (refuse || m->cursors[m->n_cursors] < m->first)
        return mongo_error(refuse ? refuse : 286);
    if (lost_token && m->cursors[m->n_cursors] == lost_token && bson_has_field(&stage, "resumeAfter"))
        return BCON_NEW("ok", BCON_DOUBLE(0), "errmsg", "cannot resume stream; the resume token was not found.", "code",
                        BCON_INT32(280));
    if (m->cursors[m->n_cursors] < m->n)
        poll(NULL, 0, m->scan_ms);
    ck_assert_int_lt(m->n_cursors, 999);
    return mongo_batch(m, m->n_cursors++, "firstBatch");
}

/* The oldest entry of the log. */
static bson_t *mongo_find(mongo *m, const bson_t *command)
{
    bson_iter_t at, order;

    ck_assert(bson_iter_init(&at, command) && bson_iter_find_descendant(&at, "sort.$natural", &order) &&
              bson_iter_as_int64(&order) == 1);
    if (m->hides_log)
        return mongo_error(13);
    if (m->truncations > 0) {
        m->truncations--;
        m->first++;
        return mongo_error(-136);
    }
    return BCON_NEW("cursor", "{", "id", BCON_INT64(0), "ns", "local.oplog.rs", "firstBatch", "[", "{", "ts",
                    BCON_TIMESTAMP(MONGO_BEGAN + m->first, 1), "}", "]", "}", "ok", BCON_DOUBLE(1));
}

static bson_t *mongo_answer(mongo *m, const bson_t *command)
{
    bson_iter_t first;
    const char *name;

    ck_assert(bson_iter_init(&first, command) && bson_iter_next(&first));
    name = bson_iter_key(&first);
    if (strcmp(name, "aggregate") == 0)
        return mongo_watch(m, command);
    if (strcmp(name, "getMore") == 0)
        return __atomic_load_n(&m->refuse, __ATOMIC_ACQUIRE)
                   ? mongo_error(__atomic_load_n(&m->refuse, __ATOMIC_ACQUIRE))
                   : mongo_batch(m, (int)bson_iter_as_int64(&first) - 1, "nextBatch");
    if (strcmp(name, "find") == 0)
        return mongo_find(m, command);
    if (strcmp(name, "ping") == 0)
        return BCON_NEW("ok", BCON_DOUBLE(1), "operationTime", BCON_TIMESTAMP(MONGO_BEGAN + m->n - 1, 1));
    return BCON_NEW("ismaster", BCON_BOOL(true), "maxBsonObjectSize", BCON_INT32(16777216), "maxMessageSizeBytes",
                    BCON_INT32(48000000), "maxWriteBatchSize", BCON_INT32(100000), "minWireVersion", BCON_INT32(0),
                    "maxWireVersion", BCON_INT32(13), "ok", BCON_DOUBLE(1));
}

/* ---- messages */

static int mongo_read(int fd, void *to, size_t len)
{
    return recv(fd, to, len, MSG_WAITALL) == (ssize_t)len;
}

/* A length, two ids and a code stand before each; then come flags, and documents. */
static int mongo_serve(mongo *m, int fd)
{
    int32_t head[4], answer[9] = { 0 };
    size_t at, before;
    uint8_t *text;
    bson_t command, *said;
    int is_whole = 1;

    if (!mongo_read(fd, head, sizeof head))
        return 0;
    text = malloc((size_t)head[0]);
    if (!mongo_read(fd, text, (size_t)head[0] - sizeof head)) {
        free(text);
        return 0;
    }
    at = head[3] == MONGO_QUERY ? 4 + strlen((char *)text + 4) + 9 : 5;
    ck_assert(bson_init_static(&command, text + at, (size_t)head[0] - sizeof head - at));
    pthread_mutex_lock(&m->lock);
    said = mongo_answer(m, &command);
    is_whole = __atomic_load_n(&m->cuts, __ATOMIC_ACQUIRE) == 0 ||
               __atomic_fetch_sub(&m->cuts, 1, __ATOMIC_ACQ_REL) == 0;
    pthread_mutex_unlock(&m->lock);
    before = head[3] == MONGO_QUERY ? 36 : 21; /* a number of documents, or a byte that says that one follows */
    answer[0] = (int32_t)(before + said->len);
    answer[2] = head[1];
    answer[3] = head[3] == MONGO_QUERY ? 1 : MONGO_MESSAGE;
    answer[8] = head[3] == MONGO_QUERY;
    is_whole = send(fd, answer, before, MSG_NOSIGNAL) == (ssize_t)before &&
               send(fd, bson_get_data(said), is_whole ? said->len : said->len / 2, MSG_NOSIGNAL) == (ssize_t)said->len;
    bson_destroy(said);
    free(text);
    return is_whole;
}

static void *mongo_thread(void *user)
{
    struct pollfd fds[MONGO_CONNECTIONS + 1];
    mongo *m = user;
    nfds_t n = 1, i;

    fds[0].fd = m->listener;
    fds[0].events = POLLIN;
    while (!__atomic_load_n(&m->is_ending, __ATOMIC_ACQUIRE)) {
        poll(fds, n, 20);
        for (i = n; i-- > 1;)
            if (fds[i].revents && !mongo_serve(m, fds[i].fd)) {
                close(fds[i].fd);
                fds[i] = fds[--n];
            }
        if ((fds[0].revents & POLLIN) && n <= MONGO_CONNECTIONS) {
            fds[n].fd = accept(m->listener, NULL, NULL);
            fds[n].events = POLLIN;
            fds[n++].revents = 0;
        }
    }
    while (n > 1)
        close(fds[--n].fd);
    return NULL;
}

/* ---- its life */

static void mongo_begin(mongo *m)
{
    struct sockaddr_in address = { .sin_family = AF_INET };
    socklen_t len = sizeof address;

    memset(m, 0, sizeof *m);
    pthread_mutex_init(&m->lock, NULL);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    m->listener = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(bind(m->listener, (struct sockaddr *)&address, sizeof address), 0);
    ck_assert_int_eq(listen(m->listener, 8), 0);
    ck_assert_int_eq(getsockname(m->listener, (struct sockaddr *)&address, &len), 0);
    m->port = ntohs(address.sin_port);
    snprintf(m->uri, sizeof m->uri, "mongodb://127.0.0.1:%d", m->port);
    ck_assert_int_eq(pthread_create(&m->thread, NULL, mongo_thread, m), 0);
}

static void mongo_finish(mongo *m)
{
    __atomic_store_n(&m->is_ending, 1, __ATOMIC_RELEASE);
    pthread_join(m->thread, NULL);
    close(m->listener);
    while (m->n > 0)
        bson_destroy(m->changes[--m->n]);
    pthread_mutex_destroy(&m->lock);
}

#endif
