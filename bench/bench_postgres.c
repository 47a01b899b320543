/* bench_postgres.c - what it costs that PostgreSQL keeps the events: the queue beside a loop that does nothing but
 * insert into, or delete from, the same table. 256 bytes an event, a server of the bench's own with one synchronous
 * standby; the cases take turns.
 *
 * Rows: PG1 put with 1, 64 and 256 in flight, beside INSERT of as many rows a commit, and puts of 100 events, beside
 * INSERT of 1,000; PG2 take and ack by 16 and by 256, beside DELETE … RETURNING of as many; PG3 the same while
 * BENCH_WAITING events (1,000,000) wait in 10,000 other lanes, beside an empty table; PG4 the same while somebody keeps
 * an old snapshot, beside nobody; PG5 how long until what a dead host had taken is offered to another; PG6, only with
 * BENCH_THROUGH=5000000, which takes minutes: so many events go through one table, and neither their last fifth is
 * slower than the second, nor the table larger than after the first; PG7 messages through a shared local queue and its
 * mapping, beside asynchronous events through the same engine. */
#include "bench.h"

#include <stdatomic.h>
#include <string.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/postgres.h>

#include "storage/postgres/postgres.h"
#include "../tests/support/postgres.h"

enum { BYTES = 256, MOST = 256, TIMES = 40 };

static pg_server server;
static PGconn *bare;
static li_queue q;
static li_queue_host host;
static uint32_t lane;
static char payload[BYTES];

static void die(const char *what)
{
    fprintf(stderr, "bench_postgres: %s\n", what);
    pg_end(&server);
    exit(1);
}

static uint64_t now_ms(void *engine)
{
    (void)engine;
    return UINT64_C(1766000000000);
}

static void wake(void *engine, uint32_t number)
{
    (void)engine, (void)number;
}

static void done(void *user, li_status status)
{
    (void)user;
    if (status != LI_OK)
        fprintf(stderr, "bench_postgres: a put has failed: %s\n", li_strerror(status));
}

/* ---- ours */

static void put(void *arg, size_t n)
{
    size_t flight = *(const size_t *)arg, i;
    li_queue_event e;

    memset(&e, 0, sizeof e);
    e.header.accepted_ms = e.header.due_ms = now_ms(NULL);
    e.header.lane = lane;
    e.header.payload_len = BYTES;
    e.payload = payload;
    for (i = 0; i < n; i++) {
        memcpy(e.header.id.bytes, &i, sizeof i);
        if (q.ops->put(q.self, &e, 1, done, NULL, NULL) != LI_OK)
            die("a put is refused");
        if (i % flight == flight - 1)
            q.ops->flush(q.self);
    }
}

static void put_many(void *arg, size_t n)
{
    static li_queue_event events[100];
    size_t i;

    (void)arg;
    for (i = 0; i < 100; i++) {
        events[i].header.accepted_ms = events[i].header.due_ms = now_ms(NULL);
        events[i].header.lane = lane;
        events[i].header.payload_len = BYTES;
        events[i].payload = payload;
        memcpy(events[i].header.id.bytes, &i, sizeof i);
    }
    for (i = 0; i < n; i += 100) {
        if (q.ops->put(q.self, events, 100, done, NULL, NULL) != LI_OK)
            die("a put is refused");
        if (i % 1600 == 1500)
            q.ops->flush(q.self);
    }
    q.ops->flush(q.self);
}

/* A host whose last heartbeat is older than half its TTL answers LI_E_BUSY until the next one is committed, because
 * others may have taken it for dead. That can happen on a busy machine. An engine asks again, and so does this. */
static size_t take_some(const li_queue *queue, uint32_t number, size_t max, li_lease *leases)
{
    uint64_t deadline = bench_now_ns() + UINT64_C(60000000000);
    li_status status;
    size_t n;

    while ((status = queue->ops->take(queue->self, number, now_ms(NULL), UINT64_MAX, max, leases, &n)) == LI_E_BUSY &&
           bench_now_ns() < deadline)
        usleep(10000);
    if (status != LI_OK || n == 0)
        die(status != LI_OK ? li_strerror(status) : "an event that was put cannot be taken");
    return n;
}

static void take(void *arg, size_t n)
{
    size_t batch = *(const size_t *)arg, i, k, taken;
    uint64_t tokens[MOST];
    li_lease leases[MOST];

    for (i = 0; i < n; i += taken) {
        taken = take_some(&q, lane, batch, leases);
        for (k = 0; k < taken; k++)
            tokens[k] = leases[k].token;
        q.ops->ack(q.self, tokens, taken);
    }
    q.ops->flush(q.self);
}

/* ---- the floor: one prepared statement a commit */

static void run(const char *name, int n_values, const char *const *values, const int *lengths)
{
    static const int binary[2] = { 1, 1 };
    PGresult *result = PQexecPrepared(bare, name, n_values, values, lengths, binary, 1);

    if (PQresultStatus(result) != PGRES_COMMAND_OK && PQresultStatus(result) != PGRES_TUPLES_OK)
        die(PQerrorMessage(bare));
    PQclear(result);
}

static void insert(void *arg, size_t n)
{
    size_t flight = *(const size_t *)arg, i;
    const char *values[1];
    int lengths[1];
    lii_buf rows;

    lii_buf_init(&rows, &lii_malloc_allocator);
    lii_pg_array_begin(&rows, LII_PG_BYTEA);
    for (i = 0; i < flight; i++)
        lii_pg_array_add(&rows, payload, BYTES);
    values[0] = rows.data;
    lengths[0] = (int)rows.len;
    for (i = 0; i < n; i += flight)
        run("put", 1, values, lengths);
    lii_buf_fini(&rows);
}

static void remove_rows(void *arg, size_t n)
{
    size_t batch = *(const size_t *)arg, i;
    lii_pg_call call;
    const char *values[1] = { call.numbers[0] };

    lii_pg_call_init(&call, 0);
    lii_pg_add_number(&call, batch);
    for (i = 0; i < n; i += batch)
        run("end", 1, values, call.lengths);
}

static void tell(const char *sql)
{
    PGresult *result = PQexec(bare, sql);

    if (PQresultStatus(result) != PGRES_COMMAND_OK && PQresultStatus(result) != PGRES_TUPLES_OK)
        die(PQerrorMessage(bare));
    PQclear(result);
}

/* Nanoseconds an event, by 256 at once. */
static double time_takes(size_t n)
{
    size_t batch = MOST;
    uint64_t began;

    put_many(NULL, n);
    began = bench_now_ns();
    take(&batch, n);
    return (double)(bench_now_ns() - began) / (double)n;
}

static double median_of_takes(size_t n)
{
    enum { ROUNDS = 5 };
    double ns[ROUNDS];

    for (int i = 0; i < ROUNDS; i++)
        ns[i] = time_takes(n);
    return bench_middle(ns, ROUNDS);
}

static void compare(const char *id, const char *what, double ours, const char *with, double theirs, double limit)
{
    char left[48], right[96];

    bench_format_time(left, sizeof left, "", ours);
    bench_format_time(right, sizeof right, with, theirs);
    bench_row(id, what, left, right, theirs / ours, limit);
}

/* An old snapshot holds up VACUUM in the whole database, so the baseline is measured before it is taken. */
static void bench_old_snapshot(void)
{
    size_t n = 10000;
    PGconn *reader = PQconnectdb(pg_uri(&server, ""));
    double alone;

    tell("TRUNCATE lambdainvoke.event");
    time_takes(n);
    alone = median_of_takes(n);
    PQclear(PQexec(reader, "BEGIN ISOLATION LEVEL REPEATABLE READ"));
    PQclear(PQexec(reader, "SELECT 1"));
    time_takes(10 * n); /* they have ended, and cannot go */
    compare("PG4", "take and ack, while an old snapshot is held", median_of_takes(n), "without", alone, -0.2);
    PQfinish(reader);
}

/* Opens a second queue, in whose table that many events of other functions wait. */
static void open_crowded(size_t waiting, li_queue *queue, uint32_t *number)
{
    const li_part *part = li_part_postgres();
    li_error err = LI_ERROR_INIT;
    char sql[400];

    if (li_part_open(&part, 1, pg_uri(&server, "&schema=crowded"), LI_Z, NULL, queue, NULL, &err) != LI_OK ||
        queue->ops->open(queue->self, &host, &err) != LI_OK ||
        queue->ops->lane(queue->self, "f", 1, number, &err) != LI_OK || queue->ops->drive(queue->self, 1) != LI_OK)
        die(err.text);
    tell("INSERT INTO crowded.lane (name) SELECT convert_to('waits' || i, 'UTF8') FROM generate_series(1, 10000) AS i");
    snprintf(
        sql, sizeof sql,
        "INSERT INTO crowded.event (lane, id, accepted, due, payload) SELECT l.id, gen_random_uuid(), 1, 1866000000000 + i, "
        "convert_to(repeat('x', %d), 'UTF8') FROM generate_series(1, %zu) AS i, crowded.lane l WHERE l.name LIKE 'waits%%'",
        BYTES, waiting / 10000);
    tell(sql);
}

/* Both tables are measured in each round. The first round does not count, because the server is still writing the new rows. */
static void bench_crowd(void)
{
    const char *given = getenv("BENCH_WAITING");
    size_t waiting = given ? strtoull(given, NULL, 10) : 1000000, n = 10000;
    bench_case cases[] = { { .name = "the queue" }, { .name = "empty table" } };
    li_queue queues[2] = { [1] = q };
    uint32_t lanes[2] = { [1] = lane };
    int rounds = bench_rounds_or(7);
    char what[80];

    tell("TRUNCATE lambdainvoke.event");
    open_crowded(waiting, &queues[0], &lanes[0]);
    for (int round = -1; round < rounds; round++)
        for (int i = 0; i < 2; i++) {
            q = queues[i];
            lane = lanes[i];
            cases[i].ns[round < 0 ? 0 : round] = time_takes(n);
        }
    queues[0].ops->close(queues[0].self);
    queues[0].ops->free(queues[0].self);
    snprintf(what, sizeof what, "take and ack, %zu events of 10000 other functions wait", waiting);
    bench_compare_row("PG3", what, &cases[0], &cases[1], rounds, -0.8);
}

/* ---- a host dies */

enum { TTL_MS = 2000 };

static atomic_int is_woken;

static void wake_living(void *engine, uint32_t number)
{
    (void)engine, (void)number;
    atomic_store(&is_woken, 1);
}

static void open_host(const char *name, li_queue *queue, const li_queue_host *with, uint32_t *number)
{
    const li_part *part = li_part_postgres();
    li_error err = LI_ERROR_INIT;
    char rest[60];

    snprintf(rest, sizeof rest, "&name=%s&ttl=%d", name, TTL_MS);
    if (li_part_open(&part, 1, pg_uri(&server, rest), LI_Z, NULL, queue, NULL, &err) != LI_OK ||
        queue->ops->open(queue->self, with, &err) != LI_OK ||
        queue->ops->lane(queue->self, "dead", 4, number, &err) != LI_OK || queue->ops->drive(queue->self, 1) != LI_OK)
        die(err.text);
}

/* Without its threads a host gives no sign of life: that is all that others see of a death. */
static void bench_death(void)
{
    li_queue_host living_host = host;
    li_queue dead, living;
    uint32_t number, same;
    li_queue_event e;
    li_lease leases[MOST];
    double ms[3];
    char text[40];
    uint64_t began;
    size_t n;
    int i;

    living_host.wake = wake_living;
    open_host("living", &living, &living_host, &same);
    for (i = 0; i < 3; i++) {
        open_host("dead", &dead, &host, &number);
        memset(&e, 0, sizeof e);
        e.header.lane = number;
        if (dead.ops->put(dead.self, &e, 1, done, NULL, NULL) != LI_OK)
            die("a put is refused");
        dead.ops->flush(dead.self);
        take_some(&dead, number, 1, leases);
        atomic_store(&is_woken, 0);
        began = bench_now_ns();
        dead.ops->drive(dead.self, 0);
        do {
            while (!atomic_exchange(&is_woken, 0))
                usleep(1000);
        } while (living.ops->take(living.self, same, now_ms(NULL), UINT64_MAX, 1, leases, &n) != LI_OK || n == 0);
        ms[i] = (double)(bench_now_ns() - began) / 1e6;
        living.ops->ack(living.self, &leases[0].token, 1);
        dead.ops->close(dead.self);
        dead.ops->free(dead.self);
    }
    living.ops->close(living.self);
    living.ops->free(living.self);
    snprintf(text, sizeof text, "%.0f ms", bench_middle(ms, 3));
    bench_row("PG5", "takeover of a dead server's events", text, "its TTL 2000 ms", bench_middle(ms, 3) / TTL_MS, 1.5);
}

/* ---- many events, one after the other */

static double table_mb(void)
{
    return atof(pg_ask(&server, "SELECT pg_total_relation_size('lambdainvoke.event')")) / 1e6;
}

static void bench_through(size_t n)
{
    enum { FIFTHS = 5, STEP = 16000 };
    double ns[FIFTHS], mb[FIFTHS];
    size_t batch = MOST, all = n / FIFTHS / STEP * STEP, i, k;
    char what[80], left[40], right[40];
    uint64_t began;

    tell("TRUNCATE lambdainvoke.event");
    for (i = 0; i < FIFTHS && all > 0; i++) {
        began = bench_now_ns();
        for (k = 0; k < all; k += STEP) {
            put_many(NULL, STEP);
            take(&batch, STEP);
        }
        ns[i] = (double)(bench_now_ns() - began) / (double)all;
        mb[i] = table_mb();
    }
    if (all == 0)
        die("BENCH_THROUGH is at least 80000");
    snprintf(what, sizeof what, "%zu events through one table: the last fifth", FIFTHS * all);
    compare("PG6", what, ns[FIFTHS - 1], "the second", ns[1], -0.9);
    snprintf(left, sizeof left, "%.0f MB", mb[FIFTHS - 1]);
    snprintf(right, sizeof right, "after the first fifth %.0f MB", mb[0]);
    bench_row("PG6", "its size in the end", left, right, mb[FIFTHS - 1] / mb[0], 1.5);
}

/* ---- a shared local queue, from the sender to the handler */

enum { SENDERS = 16, GROUPS = 64 };

typedef struct route {
    li_engine *engine;
    li_local_queue *queue; /* NULL: asynchronous events */
    size_t n;              /* for each sender */
} route;

static char marked[BYTES + 1];
static atomic_size_t n_handled, n_sent;

/* The text of each event and of each message has one "#". */
static int32_t count_marks(li_invocation *invocation, void *environment, void *user)
{
    size_t len, n = 0;
    const char *at = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    while (len-- > 0)
        n += *at++ == '#';
    atomic_fetch_add(&n_handled, n);
    li_invocation_respond(invocation, NULL, 0);
    return LI_DONE;
}

static void *sender(void *arg)
{
    const route *r = arg;
    char group[8], id[24];
    size_t i;

    for (i = 0; i < r->n; i++) {
        li_local_send send = LI_LOCAL_SEND_INIT;
        size_t number = atomic_fetch_add(&n_sent, 1);

        snprintf(group, sizeof group, "%zu", number % GROUPS);
        snprintf(id, sizeof id, "%zu", number);
        send.body = li_z(marked);
        if (r->queue && li_local_queue_is_fifo(r->queue)) {
            send.group = li_z(group);
            send.deduplication_id = li_z(id);
        }
        if ((r->queue ? li_local_queue_send_message(r->queue, &send)
                      : li_invoke_event(r->engine, "g", 1, marked, BYTES, NULL, NULL, NULL)) != LI_OK)
            die("a send is refused");
    }
    return NULL;
}

static void send_and_handle(void *arg, size_t n)
{
    pthread_t threads[SENDERS];
    route *r = arg;
    size_t i;

    r->n = n / SENDERS;
    for (i = 0; i < SENDERS; i++)
        if (pthread_create(&threads[i], NULL, sender, r) != 0)
            die("no threads");
    for (i = 0; i < SENDERS; i++)
        pthread_join(threads[i], NULL);
    while (atomic_load(&n_handled) < atomic_load(&n_sent))
        usleep(500);
}

static route mapped_queue(li_engine *engine, const char *name)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    route r = { engine, NULL, 0 };
    char arn[80];

    snprintf(arn, sizeof arn, "arn:aws:sqs:us-east-1:000000000000:%s", name);
    options.name = li_z(name);
    options.is_fifo = strchr(name, '.') != NULL;
    mapping.source_arn = li_z(arn);
    mapping.function = li_z("g");
    if (li_local_queue_new(engine, &options, &r.queue, &err) != LI_OK ||
        li_mapping_create(engine, &mapping, NULL, &err) != LI_OK)
        die(err.text);
    return r;
}

static void bench_local_queues(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    const li_part *part = li_part_postgres();
    li_error err = LI_ERROR_INIT;
    route routes[3] = { { NULL, NULL, 0 } };
    bench_case cases[] = { { "events", send_and_handle, &routes[0], 3200, BENCH_WALL, { 0 }, NULL },
                           { "standard", send_and_handle, &routes[1], 3200, BENCH_WALL, { 0 }, NULL },
                           { "FIFO", send_and_handle, &routes[2], 3200, BENCH_WALL, { 0 }, NULL } };
    int rounds;

    snprintf(marked, sizeof marked, "\"#%0*d\"", BYTES - 3, 0);
    function.name = li_z("g");
    function.handler = count_marks;
    if (li_part_open(&part, 1, pg_uri(&server, "&schema=queues"), LI_Z, NULL, &options.queue, &options.store, &err) !=
            LI_OK ||
        li_engine_new(&routes[0].engine, &options, &err) != LI_OK ||
        li_function_register(routes[0].engine, &function, NULL, &err) != LI_OK ||
        li_engine_start(routes[0].engine, 4, &err) != LI_OK)
        die(err.text);
    routes[1] = mapped_queue(routes[0].engine, "in");
    routes[2] = mapped_queue(routes[0].engine, "in.fifo");
    rounds = bench_run_rounds(cases, 3, bench_rounds_or(5));
    bench_compare_row("PG7", "shared standard queue and its mapping, 16 senders", &cases[1], &cases[0], rounds, -0.5);
    bench_compare_row("PG7", "shared FIFO queue with 64 groups and its mapping, 16 senders", &cases[2], &cases[0],
                      rounds, -0.5);
    li_engine_stop(routes[0].engine, 10000, NULL, NULL);
    li_engine_free(routes[0].engine);
}

static void prepare(void)
{
    static const char *const texts[] = {
        "CREATE TABLE bare (LIKE lambdainvoke.event INCLUDING ALL) WITH (fillfactor = 50)",
        "PREPARE put (bytea[]) AS INSERT INTO bare (lane, id, accepted, due, payload) SELECT 1, '00000000-0000-0000-0000-000000000000', 1, 1, p "
        "FROM unnest($1) AS p",
        "PREPARE \"end\" (bigint) AS DELETE FROM bare WHERE key = ANY(ARRAY(SELECT key FROM bare WHERE lane = 1 ORDER BY due, key LIMIT $1 "
        "FOR UPDATE SKIP LOCKED)) RETURNING *",
        "SET enable_seqscan = off", "SET enable_bitmapscan = off"
    };
    size_t i;

    bare = PQconnectdb(pg_uri(&server, ""));
    for (i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        PGresult *result = PQexec(bare, texts[i]);

        if (PQresultStatus(result) != PGRES_COMMAND_OK)
            die(PQerrorMessage(bare));
        PQclear(result);
    }
}

int main(void)
{
    static const size_t flights[] = { 1, 64, 256 }, batches[] = { 16, 256 };
    static const double put_limits[] = { -0.8, -0.7, -0.7 }, take_limits[] = { -1.2, -0.6 };
    const li_part *part = li_part_postgres();
    const char *through = getenv("BENCH_THROUGH");
    li_error err = LI_ERROR_INIT;
    char what[80];
    size_t i;

    if (!pg_find(&server)) {
        bench_absent("PG1", "events in PostgreSQL", "no server is installed");
        return 0;
    }
    server.is_safe = 1;
    if (pg_start(&server) != 0 || pg_add_standby(&server) != 0)
        die("the servers do not start");
    host.size = sizeof host;
    host.now_ms = now_ms;
    host.wake = wake;
    host.max_events = host.max_bytes = UINT64_MAX;
    if (li_part_open(&part, 1, pg_uri(&server, ""), LI_Z, NULL, &q, NULL, &err) != LI_OK ||
        q.ops->open(q.self, &host, &err) != LI_OK || q.ops->lane(q.self, "f", 1, &lane, &err) != LI_OK)
        die(err.text);
    bench_local_queues();
    prepare();
    for (i = 0; i < 3; i++) {
        bench_case cases[] = {
            { "the queue", put, (void *)(uintptr_t)&flights[i], flights[i] * TIMES, BENCH_WALL, { 0 }, NULL },
            { "INSERT", insert, (void *)(uintptr_t)&flights[i], flights[i] * TIMES, BENCH_WALL, { 0 }, NULL }
        };
        int rounds = bench_run_rounds(cases, 2, bench_rounds_or(7));

        snprintf(what, sizeof what, "put, %zu in flight", flights[i]);
        bench_compare_row("PG1", what, &cases[0], &cases[1], rounds, put_limits[i]);
    }
    {
        size_t many = 1000;
        bench_case cases[] = { { "the queue", put_many, NULL, 16000, BENCH_WALL, { 0 }, NULL },
                               { "INSERT of 1000", insert, &many, 16000, BENCH_WALL, { 0 }, NULL } };
        int rounds = bench_run_rounds(cases, 2, bench_rounds_or(7));

        bench_compare_row("PG1", "puts of 100 events, 16 in flight", &cases[0], &cases[1], rounds, -0.9);
    }
    if (q.ops->drive(q.self, 1) != LI_OK) /* ends are written while the next are taken */
        die("no threads");
    for (i = 0; i < 2; i++) {
        size_t n = batches[i] * TIMES / 4;
        bench_case cases[] = { { "the queue", take, (void *)(uintptr_t)&batches[i], n, BENCH_WALL, { 0 }, NULL },
                               { "DELETE", remove_rows, (void *)(uintptr_t)&batches[i], n, BENCH_WALL, { 0 }, NULL } };
        int rounds = bench_run_rounds(cases, 2, bench_rounds_or(7));

        snprintf(what, sizeof what, "take and ack, %zu at once", batches[i]);
        bench_compare_row("PG2", what, &cases[0], &cases[1], rounds, take_limits[i]);
    }
    bench_death(); /* before the table is large, because a slow open would use up a part of the TTL */
    bench_old_snapshot();
    bench_crowd();
    if (through)
        bench_through(strtoull(through, NULL, 10));
    q.ops->close(q.self);
    q.ops->free(q.self);
    PQfinish(bare);
    pg_end(&server);
    return 0;
}
