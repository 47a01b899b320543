/* test_postgres_messages.c - local queues that engines share through PostgreSQL: they behave like the queues of a
 * single engine. */
#include "support/fixture.h"

#include <lambdainvoke/postgres.h>

#include "backend/queue/local_queue.h"
#include "base/slice.h"
#include "engine/extend.h"
#include "support/postgres.h"

enum { MOST = 400, TEXT = 200 };

static pg_server server;
static li_clock *shared_clock;
static uint64_t n_engines, dice;

static char losses[2000];

static void note_loss(void *self, int32_t level, const char *text, size_t len)
{
    size_t at = strlen(losses);

    (void)self;
    (void)level;
    if (len > 6 && memcmp(text, "queue ", 6) == 0)
        snprintf(losses + at, sizeof losses - at, "%.*s\n", (int)len, text);
}

static int below(int n)
{
    dice = dice * UINT64_C(6364136223846793005) + 1442695040888963407u;
    return (int)(dice >> 33) % n;
}

/* schema is NULL for an engine in memory. The long TTL keeps engines that are not driven alive. */
static li_engine *open_engine(const char *schema)
{
    static const li_logger_ops ops = { sizeof ops, 1, 0, "test", note_loss };
    static const li_logger logger = { &ops, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    const li_part *part = li_part_postgres();
    li_error err = LI_ERROR_INIT;
    li_engine *engine;
    char rest[80];

    if (!shared_clock)
        ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &shared_clock), LI_OK);
    options.clock = shared_clock;
    options.logger = &logger;
    options.seed = ++n_engines;
    snprintf(rest, sizeof rest, "&ttl=600000&schema=%s", schema ? schema : "");
    if (schema)
        ck_assert_msg(li_part_open(&part, 1, pg_uri(&server, rest), LI_Z, NULL, &options.queue, &options.store, &err) ==
                          LI_OK,
                      "%s", err.text);
    ck_assert_msg(li_engine_new(&engine, &options, &err) == LI_OK, "%s", err.text);
    return engine;
}

static void end_engine(li_engine *engine)
{
    ck_assert_int_eq(li_engine_stop(engine, 1000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}

static li_local_queue *make_queue(li_engine *engine, const char *name, const char *dead_letter, uint64_t max_messages)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_local_queue *queue;

    o.name = li_z(name);
    o.is_fifo = strchr(name, '.') != NULL;
    o.max_messages = max_messages;
    o.retention_ms = 900000;
    if (dead_letter) {
        o.dead_letter_queue = li_z(dead_letter);
        o.max_receive_count = 2;
    }
    ck_assert_msg(li_local_queue_new(engine, &o, &queue, &err) == LI_OK, "%s", err.text);
    return queue;
}

/* ---- random operations, on a queue in memory and on either of two engines that share one */

typedef struct received {
    char text[TEXT]; /* all that must be the same */
    li_id receipt;
} received;

static int by_text(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* IDs and sequence numbers differ between the queues, and so does the order of groups. */
static size_t receive_all(li_local_queue *queue, uint64_t timeout_ms, received *out)
{
    static li_local_message messages[MOST];
    size_t n, i, k;

    messages[0].size = sizeof messages[0];
    n = li_local_queue_receive(queue, timeout_ms, MOST, messages);
    for (i = 0; i < n; i++) {
        const li_local_message *m = &messages[i];
        unsigned long long sum = 0;
        li_slice dedup = lii_local_system_attribute(m, LII_S(LII_DEDUPLICATION_ID));
        char id[LI_ID_TEXT_SIZE];

        for (k = 0; k < m->n_attributes + m->n_system; k++)
            sum += m->attributes[k].name.len * 1000 + m->attributes[k].value.len;
        /* a shared message that is moved out of a dead-letter queue has its first deduplication ID again */
        sum -= dedup.len;
        li_id_format(&m->id, id);
        if (strcmp(li_local_queue_get_name(queue), "dead.fifo") == 0)
            ck_assert_str_eq(dedup.ptr, id);
        snprintf(out[i].text, TEXT, "%.*s, received %llu times since %llu, sent %llu, attributes %zu %zu %llu",
                 (int)m->body_len, m->body, (unsigned long long)m->receive_count,
                 (unsigned long long)m->first_received_ms, (unsigned long long)m->sent_ms, m->n_attributes, m->n_system,
                 sum);
        out[i].receipt = m->receipt;
    }
    qsort(out, n, sizeof *out, by_text);
    return n;
}

static void send_both(li_local_queue *const pair[2], int number)
{
    const li_record_attribute attribute = { li_z("colour"), li_z("String"), li_z("red") };
    li_local_send sends[2] = { LI_LOCAL_SEND_INIT, LI_LOCAL_SEND_INIT };
    char body[16], group[2] = { (char)('a' + below(4)), '\0' }, id[16];
    uint64_t delay_ms = below(4) == 0 && !li_local_queue_is_fifo(pair[0]) ? 45000 : 0;
    int i;

    snprintf(body, sizeof body, "%04d", number);
    snprintf(id, sizeof id, "%04d", below(60));
    for (i = 0; i < 2; i++) {
        sends[i].body = li_z(body);
        sends[i].group = li_z(group);
        sends[i].deduplication_id = li_z(id);
        sends[i].delay_ms = delay_ms;
        sends[i].attributes = &attribute;
        sends[i].n_attributes = 1;
        ck_assert_int_eq(li_local_queue_send_message(pair[i], &sends[i]), LI_OK);
    }
    ck_assert_uint_eq(sends[1].is_duplicate, sends[0].is_duplicate);
}

START_TEST(test_two_engines_share_a_queue_that_behaves_like_one_in_memory)
{
    const char *name = _i ? "in.fifo" : "in", *dead_name = _i ? "dead.fifo" : "dead", *seed = getenv("SEED");
    li_engine *engines[3] = { open_engine(NULL), open_engine("model"), open_engine("model") };
    uint64_t n_moved[2], n_all_moved = 0, n_received = 0;
    li_local_queue *queues[3][2];
    static received held[2][MOST];
    size_t n_held = 0, i;
    int step, of_held = 0;

    for (i = 0; i < 3; i++) {
        queues[i][1] = make_queue(engines[i], dead_name, NULL, MOST);
        queues[i][0] = make_queue(engines[i], name, dead_name, MOST);
    }
    dice = seed ? strtoull(seed, NULL, 10) : 1;
    for (step = 0; step < 500; step++) {
        int on = 1 + below(2), what = below(100), which = what < 30 ? 0 : what < 70 ? of_held : below(5) == 0;
        li_local_queue *const pair[2] = { queues[0][which], queues[on][which] };
        uint64_t ms = (uint64_t)(below(4)) * 20000;

        i = n_held > 0 ? (size_t)below((int)n_held) : 0;
        if (what < 30) {
            send_both(pair, step);
        } else if (what < 52 && n_held > 0) {
            ck_assert_int_eq(li_local_queue_delete(pair[1], &held[1][i].receipt),
                             li_local_queue_delete(pair[0], &held[0][i].receipt));
        } else if (what < 60 && n_held > 0) {
            ck_assert_int_eq(li_local_queue_change_visibility(pair[1], &held[1][i].receipt, ms),
                             li_local_queue_change_visibility(pair[0], &held[0][i].receipt, ms));
        } else if (what < 78) {
            ck_assert_int_eq(li_clock_advance(shared_clock, ms * 1000000, NULL), LI_OK);
            /* deletes expired ones */
            ck_assert_uint_eq(li_local_queue_count(queues[on][!which]), li_local_queue_count(queues[0][!which]));
        } else if (what < 97) {
            n_held = receive_all(pair[0], ms, held[0]);
            ck_assert_uint_eq(receive_all(pair[1], ms, held[1]), n_held);
            for (i = 0; i < n_held; i++)
                ck_assert_str_eq(held[1][i].text, held[0][i].text);
            n_received += n_held;
            of_held = which;
        } else if (step % 5 > 0) {
            ck_assert_int_eq(li_local_queue_move(queues[0][1], queues[0][0], step % 2, &n_moved[0]), LI_OK);
            ck_assert_int_eq(li_local_queue_move(queues[on][1], queues[on][0], step % 2, &n_moved[1]), LI_OK);
            ck_assert_uint_eq(n_moved[1], n_moved[0]);
            n_all_moved += n_moved[0];
        } else {
            ck_assert_int_eq(li_local_queue_clear(pair[1]), li_local_queue_clear(pair[0]));
        }
        ck_assert_uint_eq(li_local_queue_count(pair[1]), li_local_queue_count(pair[0]));
        ck_assert_uint_eq(li_local_queue_visible(pair[1]), li_local_queue_visible(pair[0]));
        ck_assert_uint_eq(li_local_queue_delayed(pair[1]), li_local_queue_delayed(pair[0]));
    }
    ck_assert_uint_gt(n_received, 50);
    ck_assert_uint_gt(n_all_moved, 0);
    for (i = 0; i < 3; i++)
        end_engine(engines[i]);
}
END_TEST

/* ---- limits, and more messages than one page has */

START_TEST(test_a_full_queue_takes_messages_again_when_another_engine_has_deleted_some)
{
    li_engine *one = open_engine("limit"), *two = open_engine("limit");
    li_local_queue *at_one = make_queue(one, "small", NULL, 2), *at_two = make_queue(two, "small", NULL, 2);
    li_local_message m = { .size = sizeof m };
    int tries;

    ck_assert_int_eq(li_local_queue_send(at_one, "a", 1, NULL, 0, NULL), LI_OK);
    ck_assert_int_eq(li_local_queue_send(at_one, "b", 1, NULL, 0, NULL), LI_OK);
    ck_assert_int_eq(li_local_queue_send(at_one, "c", 1, NULL, 0, NULL), LI_E_FULL);
    ck_assert_int_eq(li_local_queue_send(at_two, "c", 1, NULL, 0, NULL), LI_E_FULL);
    ck_assert_int_eq(peek_at(at_two, 1, &m), LI_OK);
    ck_assert_str_eq(m.body, "b");
    ck_assert_uint_eq(li_local_queue_receive(at_two, 0, 1, &m), 1);
    ck_assert_str_eq(m.body, "a");
    ck_assert_uint_eq(li_local_queue_next_visible_ms(at_one), li_engine_now_ms(one) + 30000);
    ck_assert_int_eq(li_local_queue_delete(make_queue(two, "other", NULL, 2), &m.receipt), LI_E_NOT_FOUND);
    ck_assert_int_eq(li_local_queue_delete(at_two, &m.receipt), LI_OK);
    /* a slow count is not repeated at once */
    for (tries = 0; li_local_queue_send(at_one, "c", 1, NULL, 0, NULL) == LI_E_FULL; tries++) {
        ck_assert_int_lt(tries, 5000);
        usleep(10000);
    }
    ck_assert_uint_eq(li_local_queue_count(at_two), 2);
    end_engine(one);
    end_engine(two);
}
END_TEST

START_TEST(test_a_long_queue_is_moved_and_purged_completely)
{
    li_engine *engine = open_engine("pages");
    li_local_queue *from = make_queue(engine, "from.fifo", NULL, 10000),
                   *to = make_queue(engine, "to.fifo", NULL, 10000);
    li_local_send send = LI_LOCAL_SEND_INIT;
    uint64_t n_moved;

    send.body = send.group = li_z("x");
    ck_assert_int_eq(li_local_queue_send_message(from, &send), LI_OK);
    pg_ask(&server,
           "INSERT INTO pages.message (queue, grp, id, sent, visible, data) "
           "SELECT queue, grp, gen_random_uuid(), sent, visible, data FROM pages.message, generate_series(1, 4499)");
    ck_assert_int_eq(li_local_queue_move(from, to, 0, &n_moved), LI_OK);
    ck_assert_uint_eq(n_moved, 4500);
    ck_assert_uint_eq(li_local_queue_count(from), 0);
    ck_assert_uint_eq(li_local_queue_visible(to), 4500);
    ck_assert_int_eq(li_local_queue_remove(engine, to), LI_OK);
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM pages.message"), "0");
    end_engine(engine);
}
END_TEST

/* ---- shutdown */

START_TEST(test_a_receive_that_a_shutdown_cut_off_is_not_counted)
{
    li_engine *one = open_engine("stop"), *two;
    li_local_queue *queue = make_queue(one, "jobs", NULL, 10);
    lii_local_loan loan = { .timeout_ms = 30000, .max = 1, .is_held = 1 };
    li_local_message m = { .size = sizeof m };

    ck_assert_int_eq(li_local_queue_send(queue, "held", 4, NULL, 0, NULL), LI_OK);
    ck_assert_int_eq(li_local_queue_send(queue, "with a client", 13, NULL, 0, NULL), LI_OK);
    ck_assert_int_eq(lii_local_queue_borrow(queue, &loan, &m), LI_OK);
    lii_local_queue_uncount(queue, &m.receipt, 1);
    lii_local_queue_uncount(queue, &m.receipt, 1);
    lii_local_queue_return(queue, &loan);
    ck_assert_uint_eq(li_local_queue_receive(queue, 0, 1, &m), 1);
    ck_assert_uint_eq(li_local_queue_visible(queue), 0);
    end_engine(one);
    two = open_engine("stop");
    queue = make_queue(two, "jobs", NULL, 10);
    ck_assert_uint_eq(li_local_queue_visible(queue), 1);
    ck_assert_uint_eq(li_local_queue_receive(queue, 0, 1, &m), 1);
    ck_assert_str_eq(m.body, "held");
    ck_assert_uint_eq(m.receive_count, 1);
    end_engine(two);
}
END_TEST

/* ---- lost messages (REL-41) */

#define EXPIRED(queue, n) "queue " queue ": deleted " n " at the end of the retention period\n"

static void check_losses(const char *expected)
{
    ck_assert_str_eq(losses, expected);
    losses[0] = '\0';
}

static void send_many_to_group(li_local_queue *queue, const char *group, int n)
{
    li_local_send send = LI_LOCAL_SEND_INIT;
    char id[24];

    for (int i = 0; i < n; i++) {
        snprintf(id, sizeof id, "%s%d", group, i);
        send.body = send.deduplication_id = li_z(id);
        send.group = li_z(group);
        ck_assert_int_eq(li_local_queue_send_message(queue, &send), LI_OK);
    }
}

static void pass_s(uint64_t seconds)
{
    ck_assert_int_eq(li_clock_advance(shared_clock, seconds * LI_SECOND_NS, NULL), LI_OK);
}

/* The messages become visible again at once. */
static size_t receive_some(li_local_queue *queue)
{
    li_local_message messages[10] = { { .size = sizeof messages[0] } };
    size_t n = li_local_queue_receive(queue, 1000, 10, messages);

    pass_s(1);
    return n;
}

enum { BY_RECEIVE, BY_COUNT, BY_MOVE, N_FINDERS };

START_TEST(test_rel_41_expired_messages_are_reported_once_by_the_engine_that_deletes_them)
{
    int is_fifo = _i % 2;
    int finder = _i / 2;
    const char *name = is_fifo ? "in.fifo" : "in";
    li_engine *engines[2];
    li_local_queue *queue, *other, *target;
    uint64_t n_moved;
    char schema[24];

    snprintf(schema, sizeof schema, "expiry%d", _i);
    engines[0] = open_engine(schema);
    engines[1] = open_engine(schema);
    queue = make_queue(engines[0], name, NULL, MOST);
    other = make_queue(engines[1], name, NULL, MOST);
    target = make_queue(engines[0], is_fifo ? "out.fifo" : "out", NULL, MOST);
    send_many_to_group(queue, "old", 3);
    pass_s(600);
    send_many_to_group(queue, "new", 1);
    pass_s(300);
    check_losses("");
    if (finder == BY_RECEIVE)
        ck_assert_uint_eq(receive_some(queue), 1);
    else if (finder == BY_COUNT)
        ck_assert_uint_eq(li_local_queue_count(queue), 1);
    else
        ck_assert_int_eq(li_local_queue_move(queue, target, 0, &n_moved), LI_OK);
    check_losses(is_fifo ? EXPIRED("in.fifo", "3 messages") : EXPIRED("in", "3 messages"));
    receive_some(queue);
    li_local_queue_count(other);
    li_local_queue_purge(queue);
    check_losses("");
    end_engine(engines[0]);
    end_engine(engines[1]);
}
END_TEST

START_TEST(test_rel_41_one_receive_reports_expired_and_exhausted_messages_apart)
{
    li_engine *engine = open_engine("exhausted");
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_queue *queue;

    o.name = li_z("in.fifo");
    o.is_fifo = 1;
    o.retention_ms = 900000;
    o.max_receive_count = 1;
    ck_assert_int_eq(li_local_queue_new(engine, &o, &queue, NULL), LI_OK);
    send_many_to_group(queue, "old", 1);
    pass_s(600);
    send_many_to_group(queue, "tried", 2);
    ck_assert_uint_eq(receive_some(queue), 3);
    send_many_to_group(queue, "new", 1);
    pass_s(300);
    check_losses("");
    ck_assert_uint_eq(receive_some(queue), 1);
    check_losses(EXPIRED("in.fifo", "1 message") "queue in.fifo: deleted 2 messages beyond its max_receive_count, "
                                                 "because it has no dead-letter queue\n");
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM exhausted.message"), "1");
    end_engine(engine);
}
END_TEST

START_TEST(test_rel_41_a_dead_letter_is_no_loss)
{
    li_engine *engine = open_engine("letters");
    li_local_queue *dead = make_queue(engine, _i ? "dead.fifo" : "dead", NULL, MOST);
    li_local_queue *queue = make_queue(engine, _i ? "in.fifo" : "in", li_local_queue_get_name(dead), MOST);

    send_many_to_group(queue, "tried", 2);
    ck_assert_uint_eq(receive_some(queue), 2);
    ck_assert_uint_eq(receive_some(queue), 2);
    ck_assert_uint_eq(receive_some(queue), 0);
    ck_assert_uint_eq(li_local_queue_count(dead), 2);
    check_losses("");
    end_engine(engine);
}
END_TEST

/* ---- leases */

START_TEST(test_only_the_holder_of_a_lease_moves_a_checkpoint)
{
    li_engine *engines[2] = { open_engine("lease"), open_engine("lease") };
    const lii_cluster *one = lii_engine_cluster(engines[0]), *two = lii_engine_cluster(engines[1]);
    li_store_change row = { .key = { "m/shard", 7 }, .value = { "1", 1 } };
    uint64_t first, second;

    ck_assert_int_eq(one->ops->lease(one->self, "m", &first), LI_OK);
    ck_assert_int_eq(two->ops->lease(two->self, "m", &second), LI_OK);
    ck_assert(first != 0 && second == 0);
    ck_assert_int_eq(one->ops->save(one->self, "m", first, &row, 1), LI_OK);
    pg_ask(&server, "UPDATE lease.host SET is_gone = true WHERE id = (SELECT host FROM lease.reader)");
    row.value.ptr = "2";
    ck_assert_int_eq(one->ops->save(one->self, "m", first, &row, 1), LI_E_NOT_FOUND);
    ck_assert_int_eq(two->ops->lease(two->self, "m", &second), LI_OK);
    ck_assert_uint_ne(second, 0);
    ck_assert_int_eq(one->ops->save(one->self, "m", first, &row, 1), LI_E_NOT_FOUND);
    ck_assert_str_eq(pg_ask(&server, "SELECT encode(value, 'escape') FROM lease.setting WHERE tab = 'checkpoint'"),
                     "1");
    ck_assert_int_eq(two->ops->save(two->self, "m", second, &row, 1), LI_OK);
    ck_assert_str_eq(pg_ask(&server, "SELECT encode(value, 'escape') FROM lease.setting WHERE tab = 'checkpoint'"),
                     "2");
    end_engine(engines[0]);
    end_engine(engines[1]);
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

static void free_clock(void)
{
    ck_assert_int_eq(li_clock_free(shared_clock), LI_OK);
    shared_clock = NULL;
    losses[0] = '\0';
}

Suite *suite_postgres_messages(void)
{
    Suite *suite = suite_create("postgres_messages");
    TCase *tcase = tcase_create("one server");

    if (!pg_find(&server)) {
        printf("skipped: postgres_messages: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, begin, end);
    tcase_add_checked_fixture(tcase, NULL, free_clock);
    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, test_two_engines_share_a_queue_that_behaves_like_one_in_memory, 0, 2);
    tcase_add_test(tcase, test_a_full_queue_takes_messages_again_when_another_engine_has_deleted_some);
    tcase_add_test(tcase, test_a_long_queue_is_moved_and_purged_completely);
    tcase_add_test(tcase, test_a_receive_that_a_shutdown_cut_off_is_not_counted);
    tcase_add_loop_test(tcase, test_rel_41_expired_messages_are_reported_once_by_the_engine_that_deletes_them, 0,
                        2 * N_FINDERS);
    tcase_add_test(tcase, test_rel_41_one_receive_reports_expired_and_exhausted_messages_apart);
    tcase_add_loop_test(tcase, test_rel_41_a_dead_letter_is_no_loss, 0, 2);
    tcase_add_test(tcase, test_only_the_holder_of_a_lease_moves_a_checkpoint);
    suite_add_tcase(suite, tcase);
    return suite;
}
