/* test_postgres_doubt.c - a commit whose answer does not come: a relay before the server's socket takes the request
 * there, and cuts its answer off. */
#include "support/fixture.h"

#include <lambdainvoke/durable.h>
#include <lambdainvoke/postgres.h>

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "support/postgres.h"
#include "support/wait.h"

#define MARK "is this one here?"
enum { RELAY_PORT = 5444, PAIRS = 32 };

static pg_server server;
static int door;
static atomic_int is_armed, n_cut, is_over;
static atomic_int cuts_marked_response; /* like is_armed, but MARK is in the response instead of the request */
static pthread_t relay_thread;

/* ---- the relay: each client has a connection to the server, and bytes go both ways */

static struct sockaddr_un address_of(int port)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };

    snprintf(address.sun_path, sizeof address.sun_path, "%.80s/.s.PGSQL.%d", server.dir, port);
    return address;
}

/* The server has answered all that it was asked: "ready for query" ends it. */
static int is_ready(const char *text, ssize_t n)
{
    return n >= 6 && memcmp(text + n - 6, "Z\0\0\0\5", 5) == 0;
}

static int has_mark(const char *text, ssize_t n)
{
    return n > 0 && memmem(text, (size_t)n, MARK, strlen(MARK));
}

static ssize_t pass(int from, int to, char *text, size_t size, int is_dropped)
{
    ssize_t n = recv(from, text, size, 0), at = 0, sent;

    while (!is_dropped && at < n && (sent = send(to, text + at, (size_t)(n - at), MSG_NOSIGNAL)) > 0)
        at += sent;
    return n;
}

static void *relay(void *user)
{
    static char text[1 << 16];
    struct pollfd fds[1 + 2 * PAIRS];
    int doubted[PAIRS] = { 0 }, n = 0, i;
    struct sockaddr_un address = address_of(5432);

    (void)user;
    fds[0] = (struct pollfd){ door, POLLIN, 0 };
    while (!atomic_load(&is_over)) {
        poll(fds, 2 * (nfds_t)n + 1, 50);
        for (i = 0; i < n; i++) {
            int client = fds[1 + 2 * i].fd, there = fds[2 + 2 * i].fd, is_ended = 0;
            ssize_t len;

            if (client >= 0 && fds[1 + 2 * i].revents) {
                len = pass(client, there, text, sizeof text, 0);
                is_ended = len <= 0;
                if (has_mark(text, len) && atomic_exchange(&is_armed, 0))
                    doubted[i] = 1;
            }
            if (there >= 0 && !is_ended && fds[2 + 2 * i].revents) {
                len = recv(there, text, sizeof text, MSG_PEEK);
                if (has_mark(text, len) && atomic_exchange(&cuts_marked_response, 0))
                    doubted[i] = 1;
                if (len > 0)
                    len = pass(there, client, text, (size_t)len, doubted[i]);
                is_ended = len <= 0 || (doubted[i] && is_ready(text, len));
                n_cut += len > 0 && is_ended;
            }
            if (is_ended) {
                close(client);
                close(there);
                fds[1 + 2 * i].fd = fds[2 + 2 * i].fd = -1;
            }
        }
        if (fds[0].revents && n < PAIRS) {
            fds[1 + 2 * n] = (struct pollfd){ accept(door, NULL, NULL), POLLIN, 0 };
            fds[2 + 2 * n] = (struct pollfd){ socket(AF_UNIX, SOCK_STREAM, 0), POLLIN, 0 };
            if (connect(fds[2 + 2 * n].fd, (struct sockaddr *)&address, sizeof address) == 0)
                n++;
        }
    }
    for (i = 1; i <= 2 * n; i++)
        if (fds[i].fd >= 0)
            close(fds[i].fd);
    return NULL;
}

static void start_relay(void)
{
    struct sockaddr_un address = address_of(RELAY_PORT);

    unlink(address.sun_path);
    door = socket(AF_UNIX, SOCK_STREAM, 0);
    ck_assert_int_eq(bind(door, (struct sockaddr *)&address, sizeof address), 0);
    ck_assert_int_eq(listen(door, 16), 0);
    ck_assert_int_eq(pthread_create(&relay_thread, NULL, relay, NULL), 0);
}

static void stop_relay(void)
{
    atomic_store(&is_over, 1);
    pthread_join(relay_thread, NULL);
    close(door);
}

/* ---- */

static char said[4000];

static void keep_line(void *self, int32_t level, const char *text, size_t len)
{
    (void)self;
    (void)level;
    snprintf(said + strlen(said), sizeof said - strlen(said), "%.*s\n", (int)len, text);
}

static int count_of(const char *part)
{
    const char *at = said;
    int n = 0;

    while ((at = strstr(at, part)) != NULL) {
        at += strlen(part);
        n++;
    }
    return n;
}

static int n_steps;

static int32_t say_mark(li_durable *d, void *user)
{
    (void)user;
    n_steps++;
    li_durable_give(d, "\"" MARK "\"", LI_Z);
    return LI_DONE;
}

static int32_t one_step(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    return li_durable_step(li_durable_of(invocation), "mark", say_mark, NULL, NULL);
}

static void see_end(void *user, const li_durable_info *info)
{
    *(int32_t *)user = info->status;
}

/* What a step wrote is there, though nobody said so: it is its own, and not another host's (DUR-110). */
static void run_execution(li_engine *engine)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    char arn[LI_DURABLE_ARN_SIZE];
    li_error err = LI_ERROR_INIT;
    int32_t status = 0;

    ck_assert_msg(li_durable_add(engine, &err) == LI_OK, "%s", err.text);
    spec.name = li_z("order");
    spec.handler = one_step;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
    ck_assert_msg(li_durable_start(engine, "order", LI_Z, "1", LI_Z, NULL, arn, &err) == LI_OK, "%s", err.text);
    atomic_store(&is_armed, 1);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    ck_assert_int_eq(atomic_load(&n_cut), 2);
    ck_assert_int_eq(li_durable_get(engine, arn, LI_Z, see_end, &status, &err), LI_OK);
    ck_assert_int_eq(status, LI_DURABLE_SUCCEEDED);
    ck_assert_int_eq(n_steps, 1);
}

/* The message is there once, and a FIFO queue still tells its sequence number. */
static void send_message(li_engine *engine, const char *name)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_send send = LI_LOCAL_SEND_INIT;
    int n_before = atomic_load(&n_cut);
    li_local_queue *queue;

    options.name = li_z(name);
    options.is_fifo = strchr(name, '.') != NULL;
    ck_assert_int_eq(li_local_queue_new(engine, &options, &queue, NULL), LI_OK);
    send.body = send.group = send.deduplication_id = li_z(MARK);
    atomic_store(&is_armed, 1);
    ck_assert_int_eq(li_local_queue_send_message(queue, &send), LI_OK);
    ck_assert_int_eq(atomic_load(&n_cut), n_before + 1);
    ck_assert(!send.is_duplicate && (send.sequence > 0 || !options.is_fifo));
    ck_assert_uint_eq(li_local_queue_count(queue), 1);
}

START_TEST(test_rel_33_a_commit_whose_answer_was_lost_is_looked_up_and_not_sent_again)
{
    static const li_logger_ops ops = { sizeof ops, 1, 0, "keep", keep_line };
    li_logger logger = { &ops, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    const li_part *part = li_part_postgres();
    li_error err = LI_ERROR_INIT;
    li_engine *engine;
    li_id id;

    ck_assert_msg(li_part_open(&part, 1, pg_uri(&server, "&port=5444&schema=doubt"), LI_Z, NULL, &options.queue,
                               &options.store, &err) == LI_OK,
                  "%s", err.text);
    options.logger = &logger;
    ck_assert_int_eq(li_engine_new(&engine, &options, NULL), LI_OK);
    ck_assert_int_eq(count_of("the database has fsync=off"), 1);
    ck_assert_int_eq(count_of("the database has no synchronous standby"), 1);
    spec.name = li_z("task");
    spec.handler = echo;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
    atomic_store(&is_armed, 1);
    ck_assert_msg(li_invoke_event(engine, "task", LI_Z, "\"" MARK "\"", LI_Z, NULL, &id, &err) == LI_OK, "%s",
                  err.text);
    ck_assert_int_eq(atomic_load(&n_cut), 1);
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM doubt.event"), "1");
    run_execution(engine);
    send_message(engine, "standard");
    send_message(engine, "ordered.fifo");
    ck_assert_int_eq(count_of("the database has fsync=off"), 1);
    ck_assert_int_eq(li_engine_stop(engine, 1000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

static int32_t count_run(li_invocation *invocation, void *environment, void *n_runs)
{
    (void)invocation;
    (void)environment;
    atomic_fetch_add((atomic_int *)n_runs, 1);
    return LI_DONE;
}

/* The row has the lease of a process that is alive, so no other rule would free it. */
START_TEST(test_the_job_of_a_take_whose_response_was_lost_runs_once)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    const li_part *part = li_part_postgres();
    const char *uri = pg_uri(&server, "&port=5444&schema=lost_take&ttl=60000");
    atomic_int n_runs = 0;
    li_engine *engine;

    ck_assert_int_eq(li_part_open(&part, 1, uri, LI_Z, NULL, &options.queue, &options.store, NULL), LI_OK);
    ck_assert_int_eq(li_engine_new(&engine, &options, NULL), LI_OK);
    spec.name = li_z("task");
    spec.handler = count_run;
    spec.user = &n_runs;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_invoke_event(engine, "task", LI_Z, "\"" MARK "\"", LI_Z, NULL, NULL, NULL), LI_OK);
    atomic_store(&cuts_marked_response, 1);
    WAIT_WHILE(n_cut == 0)
        ck_assert_int_eq(li_engine_step(engine, NULL), LI_OK);
    ck_assert_int_eq(n_runs, 0);
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM lost_take.event WHERE lease <> 0"), "1");

    ck_assert_int_eq(li_engine_start(engine, 2, NULL), LI_OK);
    WAIT_UNTIL(strcmp(pg_ask(&server, "SELECT count(*) FROM lost_take.event"), "0") == 0);
    ck_assert_int_eq(li_engine_stop(engine, 60000, NULL, NULL), LI_OK);
    ck_assert_int_eq(n_runs, 1);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

static void begin(void)
{
    ck_assert_int_eq(pg_start(&server), 0);
}

static void end(void)
{
    pg_end(&server);
}

Suite *suite_postgres_doubt(void);
Suite *suite_postgres_doubt(void)
{
    Suite *s = suite_create("postgres_doubt");
    TCase *c = tcase_create("relay");

    if (!pg_find(&server)) {
        printf("skipped: postgres_doubt: no PostgreSQL server is installed: make all-deps\n");
        return s;
    }
    tcase_add_unchecked_fixture(c, begin, end);
    tcase_add_checked_fixture(c, start_relay, stop_relay);
    tcase_set_timeout(c, 120);
    tcase_add_test(c, test_rel_33_a_commit_whose_answer_was_lost_is_looked_up_and_not_sent_again);
    tcase_add_test(c, test_the_job_of_a_take_whose_response_was_lost_runs_once);
    suite_add_tcase(s, c);
    return s;
}
