/* test_contract_model.c - the rule "model" of the contracts finds each planted mistake of contract/planted.h, accepts
 * what the headers allow, and explains a failure. */
#include "support/fixture.h"

#define LI_CONTRACT_PROBE_SECONDS 1 /* only backends that block the probe meet it here */
#define LI_CONTRACT_HANG_SECONDS 1 /* likewise */
#include <lambdainvoke/contract.h>

#include "contract/mutants.h"
#include "contract/planted.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof((array)[0])))

static const planted_choice queue_mistakes[] = {
    { PLANTED_AT_ONCE, "lane-names-not-stored" },
    { PLANTED_AT_ONCE, "lane-name-cut-at-128" },
    { PLANTED_AT_ONCE, "lane-qualifier-not-stored" },
    { PLANTED_AT_ONCE, "tail-not-stored" },
    { PLANTED_AT_ONCE, "delay-drops-tail" },
    { PLANTED_AT_ONCE, "16-bit-tail-length" },
    { PLANTED_AT_ONCE, "16-bit-length" },
    { PLANTED_AT_ONCE, "8-bit-lane" },
    { PLANTED_AT_ONCE, "8-bit-system-failures" },
    { PLANTED_AT_ONCE, "signed-function-failures" },
    { PLANTED_AT_ONCE, "put-drops-counters" },
    { PLANTED_AT_ONCE, "due-in-seconds" },
    { PLANTED_AT_ONCE, "32-bit-delay" },
    { PLANTED_AT_ONCE, "due-not-stored" },
    { PLANTED_AT_ONCE, "accepted-not-stored" },
    { PLANTED_AT_ONCE, "half-an-id" },
    { PLANTED_AT_ONCE, "ack-not-stored" },
    { PLANTED_AT_ONCE, "start-outlives-event" },
    { PLANTED_AT_ONCE, "outcome-outlives-event" },
    { PLANTED_AT_ONCE, "delay-not-stored" },
    { PLANTED_AT_ONCE, "delay-stored-only-with-new-due" },
    { PLANTED_AT_ONCE, "delay-drops-outcome" },
    { PLANTED_AT_ONCE, "empty-event-not-stored" },
    { PLANTED_AT_ONCE, "strlen" },
    { PLANTED_AT_ONCE, "lost-starts-never-reset" },
    { PLANTED_AT_ONCE, "delay-keeps-start" },
    { PLANTED_AT_ONCE, "8-bit-tag" },
    { PLANTED_AT_ONCE, "key-only-in-first-tag" },
    { PLANTED_AT_ONCE, "empty-tag-ends-tail" },
    { PLANTED_AT_ONCE, "key-cut-at-255" },
    { PLANTED_AT_ONCE, "keys-ignore-lane" },
    { PLANTED_AT_ONCE, "reused-key-not-stored" },
    { PLANTED_AT_ONCE, "outcome-not-stored" },
    { PLANTED_AT_ONCE, "16-bit-record-length" },
    { PLANTED_AT_ONCE, "outcome-is-a-flag" },
    { PLANTED_AT_ONCE, "no-idempotency-keys" },
    { PLANTED_AT_ONCE, "newest-key-first" },
    { PLANTED_AT_ONCE, "loads-first-100-keys" },
    { PLANTED_AT_ONCE, "key-time-is-now" },
    { PLANTED_AT_ONCE, "keys-in-lane-0" },
    { PLANTED_AT_ONCE, "unique-keys-only-if-due" },
    { PLANTED_AT_ONCE, "unique-key-is-a-string" },
    { PLANTED_AT_ONCE, "unique-keys-in-lane-0" },
    { PLANTED_AT_ONCE, "loads-first-100" },
    { PLANTED_AT_ONCE, "loads-first-1024" },
    { PLANTED_AT_ONCE, "loads-first-lane" },
    { PLANTED_AT_ONCE, "loads-only-due" },
    { PLANTED_AT_ONCE, "lost-starts-is-a-flag" },
    { PLANTED_AT_ONCE, "start-counted-at-each-open" },
    { PLANTED_AT_ONCE, "batch-stores-first-key" },
    { PLANTED_DEFERRED, "flush-only-for-puts" },
    { PLANTED_DEFERRED, "flush-calls-last-done" },
    { PLANTED_DEFERRED, "done-before-commit" },
    { PLANTED_AT_ONCE, "stats-ignore-lane" },
    { PLANTED_AT_ONCE, "stats-count-only-due" },
    { PLANTED_AT_ONCE, "bytes-without-tails" },
    { PLANTED_AT_ONCE, "bytes-not-restored" },
    { PLANTED_AT_ONCE, "counter-is-count" },
    { PLANTED_AT_ONCE, "counter-restarts" },
    { PLANTED_AT_ONCE, "little-endian-key" },
    { PLANTED_AT_ONCE, "lane-counter-restarts" },
    { PLANTED_AT_ONCE, "lane-prefix" },
    { PLANTED_AT_ONCE, "lane-number-is-a-hash" },
    { PLANTED_AT_ONCE, "next-due-not-restored" },
    { PLANTED_AT_ONCE, "lane-ignores-case" },
    { PLANTED_AT_ONCE, "lanes-stop-at-empty-one" },
    { PLANTED_AT_ONCE, "lanes-not-listed-after-open" },
    { PLANTED_AT_ONCE, "limits-for-each-lane" },
    { PLANTED_AT_ONCE, "limits-ignore-leased" },
    { PLANTED_AT_ONCE, "byte-limit-off-by-one" },
    { PLANTED_AT_ONCE, "batch-in-part" },
    { PLANTED_AT_ONCE, "refused-put-keeps-key" },
    { PLANTED_AT_ONCE, "8-bit-batch-size" },
    { PLANTED_AT_ONCE, "batch-in-first-lane" },
    { PLANTED_AT_ONCE, "batch-stores-first" },
    { PLANTED_DEFERRED, "batch-not-atomic" },
    { PLANTED_AT_ONCE, "newest-first" },
    { PLANTED_AT_ONCE, "delayed-event-blocks-lane" },
    { PLANTED_AT_ONCE, "token-is-row-with-expiry" },
    { PLANTED_AT_ONCE, "8-bit-token" },
    { PLANTED_AT_ONCE, "lease-not-cleared" },
    { PLANTED_AT_ONCE, "leases-share-a-buffer" },
    { PLANTED_AT_ONCE, "take-removes-from-disk" },
    { PLANTED_AT_ONCE, "take-counts-as-start" },
    { PLANTED_AT_ONCE, "leases-never-expire" },
    { PLANTED_AT_ONCE, "take-all-ends-leases" },
    { PLANTED_AT_ONCE, "lease-ends-early" },
    { PLANTED_AT_ONCE, "due-off-by-one" },
    { PLANTED_AT_ONCE, "due-1-ms-early" },
    { PLANTED_AT_ONCE, "signed-now" },
    { PLANTED_AT_ONCE, "take-ignores-lane" },
    { PLANTED_AT_ONCE, "take-id-ignores-lane" },
    { PLANTED_AT_ONCE, "take-id-compares-half" },
    { PLANTED_AT_ONCE, "take-id-takes-leased" },
    { PLANTED_AT_ONCE, "next-due-ignores-lane" },
    { PLANTED_AT_ONCE, "next-due-of-oldest" },
    { PLANTED_AT_ONCE, "each-skips-leased" },
    { PLANTED_AT_ONCE, "each-in-row-order" },
    { PLANTED_AT_ONCE, "each-has-one-page" },
    { PLANTED_AT_ONCE, "ack-stops-at-lost-lease" },
    { PLANTED_AT_ONCE, "ack-stores-first" },
    { PLANTED_AT_ONCE, "pin-does-nothing" },
    { PLANTED_AT_ONCE, "delay-accepts-lost-lease" },
    { PLANTED_AT_ONCE, "delay-drops-function-failures" },
    { PLANTED_AT_ONCE, "delay-only-postpones" },
    { PLANTED_AT_ONCE, "delay-resets-accepted" },
    { PLANTED_AT_ONCE, "delay-moves-to-lane-0" },
    { PLANTED_AT_ONCE, "resolve-ends-lease" },
    { PLANTED_AT_ONCE, "extend-overflows" },
    { PLANTED_AT_ONCE, "extend-does-nothing" },
    { PLANTED_AT_ONCE, "start-not-stored" },
    { PLANTED_AT_ONCE, "interrupt-does-nothing" },
    { PLANTED_DEFERRED, "claims-at-once" },
    { PLANTED_AT_ONCE, "refuses-everything" },
    { PLANTED_AT_ONCE, "refuses-after-crash" },
    { PLANTED_AT_ONCE, "token-is-row" },
    { PLANTED_AT_ONCE, "32-bit-seconds" },
    { PLANTED_AT_ONCE, "drops-old-events" },
    { PLANTED_AT_ONCE, "lane-name-is-a-number" },
    { PLANTED_AT_ONCE, "close-removes-leased" },
    { PLANTED_AT_ONCE, "lane-ignores-write-errors" },
    { PLANTED_AT_ONCE, "failed-lane-is-cached" },
    { PLANTED_AT_ONCE, "lost-request-loses-lane-name" },
    { PLANTED_AT_ONCE, "ignores-write-errors" },
    { PLANTED_AT_ONCE, "refused-write-is-stored" },
    { PLANTED_AT_ONCE, "put-in-two-writes" },
    { PLANTED_AT_ONCE, "never-recovers" },
    { PLANTED_AT_ONCE, "ack-ends-lease-first" },
    { PLANTED_AT_ONCE, "delay-ends-lease-first" },
    { PLANTED_AT_ONCE, "delay-ignores-write-errors" },
    { PLANTED_AT_ONCE, "resolve-ignores-write-errors" },
    { PLANTED_AT_ONCE, "failed-take-keeps-leases" },
    { PLANTED_AT_ONCE, "read-error-is-not-found" },
    { PLANTED_AT_ONCE, "read-error-means-none-due" },
    { PLANTED_AT_ONCE, "open-ignores-first-read-error" },
    { PLANTED_AT_ONCE, "read-error-ends-data" },
    { PLANTED_AT_ONCE, "later-read-error-ends-data" },
    { PLANTED_AT_ONCE, "failed-open-erases" },
    { PLANTED_DEFERRED, "ignores-write-errors" },
};

static const planted_choice store_mistakes[] = {
    { PLANTED_AT_ONCE, "table-and-key-joined" },
    { PLANTED_AT_ONCE, "key-is-a-string" },
    { PLANTED_AT_ONCE, "key-matches-prefix" },
    { PLANTED_AT_ONCE, "key-ignores-case" },
    { PLANTED_AT_ONCE, "removal-not-stored" },
    { PLANTED_AT_ONCE, "update-not-stored" },
    { PLANTED_AT_ONCE, "empty-key-not-stored" },
    { PLANTED_AT_ONCE, "stored-only-at-close" },
    { PLANTED_AT_ONCE, "16-bit-value-length" },
    { PLANTED_AT_ONCE, "8-bit-key-length" },
    { PLANTED_AT_ONCE, "key-cut-at-511" },
    { PLANTED_AT_ONCE, "value-is-a-string" },
    { PLANTED_AT_ONCE, "batch-in-reverse" },
    { PLANTED_AT_ONCE, "refusal-keeps-part" },
    { PLANTED_AT_ONCE, "batch-in-first-table" },
    { PLANTED_AT_ONCE, "empty-value-removes" },
    { PLANTED_AT_ONCE, "null-value-means-removal" },
    { PLANTED_AT_ONCE, "missing-row-ends-batch" },
    { PLANTED_AT_ONCE, "batch-stores-first" },
    { PLANTED_DEFERRED, "submits-in-reverse" },
    { PLANTED_DEFERRED, "only-first-done" },
    { PLANTED_DEFERRED, "write-overtakes-submit" },
    { PLANTED_DEFERRED, "done-before-commit" },
    { PLANTED_DEFERRED, "submit-not-atomic" },
    { PLANTED_AT_ONCE, "empty-value-not-found" },
    { PLANTED_AT_ONCE, "signed-order" },
    { PLANTED_AT_ONCE, "shorter-keys-first" },
    { PLANTED_AT_ONCE, "each-matches-table-prefix" },
    { PLANTED_AT_ONCE, "each-starts-after-empty-key" },
    { PLANTED_AT_ONCE, "each-does-not-stop" },
    { PLANTED_AT_ONCE, "each-has-one-page" },
    { PLANTED_AT_ONCE, "loads-first-1024" },
    { PLANTED_AT_ONCE, "open-truncates-file" },
    { PLANTED_AT_ONCE, "refuses-everything" },
    { PLANTED_AT_ONCE, "refuses-after-reopening" },
    { PLANTED_AT_ONCE, "ignores-write-errors" },
    { PLANTED_AT_ONCE, "changes-memory-first" },
    { PLANTED_AT_ONCE, "one-write-for-each-change" },
    { PLANTED_AT_ONCE, "never-recovers" },
    { PLANTED_AT_ONCE, "read-error-is-not-found" },
    { PLANTED_AT_ONCE, "read-error-ends-data" },
    { PLANTED_AT_ONCE, "later-read-error-ends-data" },
};

static const planted_choice source_mistakes[] = {
    { PLANTED_STREAM, "8-bit-position" },
    { PLANTED_STREAM, "restart-ignored" },
    { PLANTED_STREAM, "resumes-one-late" },
    { PLANTED_STREAM, "resumes-one-early" },
    { PLANTED_STREAM, "resumes-at-end" },
    { PLANTED_STREAM, "start-moves-all-lanes" },
    { PLANTED_STREAM, "positions-compared-as-text" },
    { PLANTED_STREAM, "no-sequence" },
    { PLANTED_STREAM, "fetch-drops-the-rest" },
    { PLANTED_STREAM, "position-is-end-of-lane" },
    { PLANTED_STREAM, "fetches-share-a-buffer" },
    { PLANTED_TOPIC, "fetch-commits" },
    { PLANTED_TOPIC, "commits-all-fetched" },
    { PLANTED_TOPIC, "commits-only-once" },
    { PLANTED_TOPIC, "commits-to-lane-0" },
    { PLANTED_QUEUE, "identifier-is-group" },
    { PLANTED_QUEUE, "item-not-cleared" },
    { PLANTED_QUEUE, "fetch-does-not-hide" },
    { PLANTED_QUEUE, "fetch-deletes" },
    { PLANTED_QUEUE, "release-deletes" },
    { PLANTED_QUEUE, "deletion-not-stored" },
    { PLANTED_QUEUE, "deletes-first-of-batch" },
    { PLANTED_QUEUE, "deletion-is-cumulative" },
    { PLANTED_QUEUE, "drop-returns" },
    { PLANTED_QUEUE, "retry-deletes" },
    { PLANTED_QUEUE, "returns-first-of-batch" },
    { PLANTED_QUEUE, "hidden-for-ever" },
    { PLANTED_FIFO, "newest-first" },
};

static const planted_choice correct_queues[] = {
    { PLANTED_AT_ONCE, "" },
    { PLANTED_DEFERRED, "" },
    { PLANTED_DEFERRED, "writes-before-flush" },
    { PLANTED_DEFERRED, "unordered" },
    { PLANTED_DEFERRED, "short-takes" },
    { PLANTED_DEFERRED, "resolve-clears-start" },
    { PLANTED_AT_ONCE, "always-calls-note" },
    { PLANTED_AT_ONCE, "cannot-count" },
    { PLANTED_AT_ONCE, "loses-replies" },
    { PLANTED_AT_ONCE, "loses-requests" },
    { PLANTED_DEFERRED, "cannot-count" },
    { PLANTED_DEFERRED, "loses-replies" },
};

static const planted_choice correct_stores[] = {
    { PLANTED_AT_ONCE, "" },
    { PLANTED_DEFERRED, "" },
    { PLANTED_DEFERRED, "writes-before-done" },
    { PLANTED_DEFERRED, "cannot-count" },
    { PLANTED_DEFERRED, "loses-requests" },
};

static const planted_choice correct_sources[] = {
    { PLANTED_STREAM, "" },
    { PLANTED_TOPIC, "" },
    { PLANTED_QUEUE, "" },
    { PLANTED_FIFO, "" },
    { PLANTED_QUEUE, "newest-first" },
    { PLANTED_QUEUE, "no-traits" },
    { PLANTED_QUEUE, "holds-25-records" },
    { PLANTED_STREAM, "holds-25-records" },
};

typedef struct limited {
    planted_choice choice;
    planted_limits limits;
} limited;

static const limited correct_limited_queues[] = {
    { { PLANTED_AT_ONCE, "" }, { .rows = 5 } },
    { { PLANTED_DEFERRED, "" }, { .rows = 64, .status = LI_E_NOSPC } },
    { { PLANTED_DEFERRED, "" }, { .rows = 1000 } },
    { { PLANTED_AT_ONCE, "" }, { .rows = 16, .status = LI_E_NOSPC, .is_told_by_done = 1 } },
    { { PLANTED_DEFERRED, "" }, { .rows = 16, .size = 256, .status = LI_E_IO, .is_told_by_done = 1 } },
    { { PLANTED_DEFERRED, "" }, { .batch = 3, .status = LI_E_TOO_LARGE } },
    { { PLANTED_AT_ONCE, "" }, { .size = 256, .status = LI_E_TOO_LARGE } },
    { { PLANTED_AT_ONCE, "" }, { .name = 8, .status = LI_E_INVALID } },
    { { PLANTED_DEFERRED, "" }, { .name = 128, .status = LI_E_TOO_LARGE } },
    { { PLANTED_AT_ONCE, "" }, { .lanes = 3, .status = LI_E_INTERNAL } },
    { { PLANTED_DEFERRED, "" }, { .lanes = 8 } },
    { { PLANTED_DEFERRED, "" }, { .lanes = 64 } },
    { { PLANTED_DEFERRED, "" }, { .leases = 5 } },
    { { PLANTED_DEFERRED, "" }, { .leases = 16, .status = LI_E_NOMEM } },
    { { PLANTED_AT_ONCE, "full-still-acks" }, { .writes = 10 } },
};

static const limited wrong_limited_queues[] = {
    { { PLANTED_AT_ONCE, "" }, { .rows = 3 } },
    { { PLANTED_AT_ONCE, "" }, { .lanes = 2 } },
    { { PLANTED_AT_ONCE, "" }, { .name = 4 } },
    { { PLANTED_AT_ONCE, "" }, { .leases = 2 } },
    { { PLANTED_AT_ONCE, "" }, { .writes = 10 } },
    { { PLANTED_AT_ONCE, "full-refuses-open" }, { .rows = 16, .status = LI_E_NOSPC } },
    { { PLANTED_AT_ONCE, "" }, { .rows = 16, .status = LI_E_CONFLICT } },
    { { PLANTED_DEFERRED, "refuses-everything" }, { .is_told_by_done = 1 } },
    { { PLANTED_AT_ONCE, "own-limit-keeps-part" }, { .rows = 16 } },
    { { PLANTED_DEFERRED, "own-limit-keeps-part" }, { .rows = 16, .is_told_by_done = 1 } },
    { { PLANTED_AT_ONCE, "own-limit-drops-silently" }, { .rows = 1000 } },
    { { PLANTED_AT_ONCE, "loads-first-100" }, { .rows = 200 } },
    { { PLANTED_AT_ONCE, "counter-restarts" }, { .rows = 5, .name = 8 } },
    { { PLANTED_AT_ONCE, "byte-limit-off-by-one" }, { .rows = 16 } },
};

static const limited correct_limited_stores[] = {
    { { PLANTED_AT_ONCE, "" }, { .rows = 8, .status = LI_E_NOSPC } },
    { { PLANTED_DEFERRED, "" }, { .rows = 8, .status = LI_E_IO } },
    { { PLANTED_DEFERRED, "" }, { .name = 511, .status = LI_E_TOO_LARGE } },
    { { PLANTED_DEFERRED, "" }, { .size = 256, .status = LI_E_INVALID } },
    { { PLANTED_AT_ONCE, "" }, { .batch = 4 } },
    { { PLANTED_DEFERRED, "writes-all-before-done" }, { .size = 256, .status = LI_E_NOSPC } },
};

static const limited wrong_limited_stores[] = {
    { { PLANTED_AT_ONCE, "" }, { .rows = 8, .status = LI_E_CORRUPT } },
    { { PLANTED_AT_ONCE, "full-drops-silently" }, { .rows = 8 } },
    { { PLANTED_AT_ONCE, "removal-not-stored" }, { .rows = 16 } },
    { { PLANTED_AT_ONCE, "full-refuses-removals" }, { .rows = 8, .status = LI_E_NOSPC } },
};

static char failure[10000];

/* With SHOW_FAILURES set, this prints what the author of each faulty backend would read. */
static void keep_failure(void *user, const char *suite, const char *rule, int32_t verdict, const char *why)
{
    (void)user;
    if (verdict != LI_CONTRACT_FAILED)
        return;
    snprintf(failure, sizeof failure, "%s", why);
    if (getenv("SHOW_FAILURES"))
        fprintf(stderr, "%s with %s, rule %s: %s\n\n", suite, planted.name, rule, why);
}

/* rule is NULL for all rules. */
static li_contract begin(planted_choice choice, const char *rule)
{
    li_contract c;

    planted = choice;
    planted_limit = (planted_limits){ 0 };
    failure[0] = '\0';
    li_contract_init(&c, rule, keep_failure, NULL);
    c.open_second_queue = planted_second_queue;
    c.open_second_store = planted_second_store;
    c.fail_writes = planted_fail_writes;
    c.fail_reads = planted_fail_reads;
    return c;
}

/* Shortening a failure takes hundreds of replays, and is of use only if the failure is printed. */
static li_contract begin_search(planted_choice mistake)
{
    li_contract c = begin(mistake, "model");

    if (!getenv("SHOW_FAILURES"))
        c.n_replays = 1;
    return c;
}

static void expect_found(const li_contract *c)
{
    ck_assert_msg(c->n_failed == 1, "the mistake %s was not found", planted.name);
}

static void expect_passed(const li_contract *c)
{
    ck_assert_msg(c->n_passed == 1, "a correct backend (%s) failed: %.3000s", planted.name, failure);
}

START_TEST(test_rel_106_the_model_finds_a_mistake_in_a_queue)
{
    li_contract c = begin_search(queue_mistakes[_i]);

    li_contract_queue(&c, &planted_queue_env);
    expect_found(&c);
}
END_TEST

START_TEST(test_rel_106_the_model_accepts_a_correct_queue)
{
    li_contract c = begin(correct_queues[_i], "model");

    li_contract_queue(&c, &planted_queue_env);
    expect_passed(&c);
    ck_assert_uint_eq(c.n_refused, 0);
}
END_TEST

/* A reused token does harm only when a call is repeated after an error. */
START_TEST(test_rel_106_a_queue_without_outages_may_reuse_a_token)
{
    li_contract c = begin((planted_choice){ PLANTED_DEFERRED, "token-is-row" }, "model");

    c.fail_writes = NULL;
    c.fail_reads = NULL;
    li_contract_queue(&c, &planted_queue_env);
    expect_passed(&c);
}
END_TEST

START_TEST(test_rel_106_the_model_accepts_a_queue_with_limits_and_counts_its_refusals)
{
    li_contract c = begin(correct_limited_queues[_i].choice, "model");

    planted_limit = correct_limited_queues[_i].limits;
    li_contract_queue(&c, &planted_queue_env);
    expect_passed(&c);
    ck_assert_uint_gt(c.n_refused, 0);
}
END_TEST

START_TEST(test_rel_106_the_model_finds_a_mistake_in_a_queue_with_limits)
{
    li_contract c = begin_search(wrong_limited_queues[_i].choice);

    planted_limit = wrong_limited_queues[_i].limits;
    li_contract_queue(&c, &planted_queue_env);
    expect_found(&c);
}
END_TEST

START_TEST(test_rel_106_the_model_finds_a_mistake_in_a_store)
{
    li_contract c = begin_search(store_mistakes[_i]);

    li_contract_store(&c, &planted_store_env);
    expect_found(&c);
}
END_TEST

START_TEST(test_rel_106_the_model_accepts_a_correct_store)
{
    li_contract c = begin(correct_stores[_i], "model");

    li_contract_store(&c, &planted_store_env);
    expect_passed(&c);
    ck_assert_uint_eq(c.n_refused, 0);
}
END_TEST

START_TEST(test_rel_106_the_model_accepts_a_store_with_limits_and_counts_its_refusals)
{
    li_contract c = begin(correct_limited_stores[_i].choice, "model");

    planted_limit = correct_limited_stores[_i].limits;
    li_contract_store(&c, &planted_store_env);
    expect_passed(&c);
    ck_assert_uint_gt(c.n_refused, 0);
}
END_TEST

START_TEST(test_rel_106_the_model_finds_a_mistake_in_a_store_with_limits)
{
    li_contract c = begin_search(wrong_limited_stores[_i].choice);

    planted_limit = wrong_limited_stores[_i].limits;
    li_contract_store(&c, &planted_store_env);
    expect_found(&c);
}
END_TEST

START_TEST(test_esm_360_the_model_finds_a_mistake_in_a_source)
{
    li_contract c = begin_search(source_mistakes[_i]);

    li_contract_source(&c, &planted_source_env);
    expect_found(&c);
}
END_TEST

START_TEST(test_esm_360_the_model_accepts_a_correct_source)
{
    li_contract c = begin(correct_sources[_i], "model");

    li_contract_source(&c, &planted_source_env);
    expect_passed(&c);
}
END_TEST

static const struct {
    uint32_t n_many;
    const char *fixture;
} small_fixtures[] = {
    { 0, "aborts-after-25-records" },
    { 1, "aborts-after-25-records" },
    { 30, "aborts-after-30-records" },
};

START_TEST(test_esm_360_the_model_puts_no_more_records_than_the_other_rules)
{
    li_contract c = begin((planted_choice){ PLANTED_QUEUE, small_fixtures[_i].fixture }, NULL);
    li_contract_source_env env = planted_source_env;

    env.n_many = small_fixtures[_i].n_many;
    li_contract_source(&c, &env);
    ck_assert_str_eq(failure, "");
}
END_TEST

START_TEST(test_esm_360_25_records_find_each_mistake_that_does_not_need_more)
{
    li_contract c = begin_search(source_mistakes[_i]);
    li_contract_source_env env = planted_source_env;

    env.n_many = 0;
    li_contract_source(&c, &env);
    if (is_planted("8-bit-position"))
        expect_passed(&c);
    else
        expect_found(&c);
}
END_TEST

START_TEST(test_esm_360_a_source_whose_memory_is_counted_gets_all_records)
{
    li_contract c = begin_search((planted_choice){ PLANTED_STREAM, "8-bit-position" });
    li_contract_source_env env = planted_source_env;
    li_contract_memory memory;

    li_contract_memory_init(&memory);
    env.memory = &memory;
    env.n_many = 0;
    li_contract_source(&c, &env);
    expect_found(&c);
}
END_TEST

START_TEST(test_a_failure_shows_the_shortest_sequence_and_the_seed)
{
    li_contract c = begin((planted_choice){ PLANTED_DEFERRED, "done-before-commit" }, "model");

    li_contract_queue(&c, &planted_queue_env);
    ck_assert_str_eq(failure,
                     "after the crash, stats counts 0 waiting events, but there must be 1.\n"
                     "The shortest sequence found, starting with an empty queue:\n"
                     "   1. ask lane for the number of \"fn\"\n"
                     "   2. put event 1 into lane \"fn\" (payload of 4 bytes); done is called\n"
                     "   3. crash, and open the queue again\n"
                     "To replay it, pass \"model\" to li_contract_init, and then set the contract's seed to 1.");
}
END_TEST

START_TEST(test_the_seed_of_a_failure_replays_it)
{
    planted_choice mistake = { PLANTED_AT_ONCE, "8-bit-lane" };
    li_contract c = begin(mistake, "model");
    char first[sizeof failure];

    li_contract_queue(&c, &planted_queue_env);
    check_contains(failure, "seed to 13.");
    memcpy(first, failure, sizeof first);

    c = begin(mistake, "model");
    c.seed = 13;
    li_contract_queue(&c, &planted_queue_env);
    ck_assert(strcmp(failure, first) == 0);

    c = begin(mistake, "model");
    c.seed = 1;
    li_contract_queue(&c, &planted_queue_env);
    expect_passed(&c);

    c = begin(mistake, "model");
    c.seed = 12;
    c.n_seeds = 2;
    li_contract_queue(&c, &planted_queue_env);
    expect_found(&c);
}
END_TEST

/* ---- the rules beside the model */

START_TEST(test_esm_360_a_polled_queue_whose_event_is_an_array_keeps_the_contract)
{
    li_contract c = begin((planted_choice){ PLANTED_QUEUE, "no-traits" }, NULL);

    li_contract_source(&c, &planted_source_env);
    ck_assert_str_eq(failure, "");
    ck_assert_uint_eq(c.n_passed, 11);
}
END_TEST

START_TEST(test_esm_360_the_model_runs_with_the_other_rules)
{
    li_contract c = begin((planted_choice){ PLANTED_QUEUE, "deletion-is-cumulative" }, NULL);

    li_contract_source(&c, &planted_source_env);
    expect_found(&c);
    check_contains(failure, "The shortest sequence");
}
END_TEST

START_TEST(test_esm_360_an_event_that_is_not_json_is_found)
{
    li_contract c = begin((planted_choice){ PLANTED_QUEUE, "event-without-commas" }, "event");

    li_contract_source(&c, &planted_source_env);
    expect_found(&c);
}
END_TEST

START_TEST(test_a_failed_condition_names_its_file)
{
    li_contract c = begin((planted_choice){ PLANTED_AT_ONCE, "ack-not-stored" }, "acked-stays-away");

    li_contract_queue(&c, &planted_queue_env);
    check_contains(failure, " (queue_crash.h:");
}
END_TEST

START_TEST(test_the_json_check_accepts_any_value_and_nothing_else)
{
    static const char *const valid[] = { "[]",      " { } ",           "null",
                                         "-0.5e+3", "\"a\\u00e9\\n\"", "{\"a\":[1, {\"b\":false}]}" };
    static const char *const invalid[] = { "",   "[1,]", "[1 2]",  "{\"a\"}", "{a:1}", "01",
                                           "1.", "\"\\", "\"\n\"", "[}",      "{}{}" };

    for (int i = 0; i < COUNT(valid); i++)
        ck_assert_msg(li_contract_is_json(valid[i], strlen(valid[i])), "%s is refused", valid[i]);
    for (int i = 0; i < COUNT(invalid); i++)
        ck_assert_msg(!li_contract_is_json(invalid[i], strlen(invalid[i])), "%s is accepted", invalid[i]);
}
END_TEST

static li_status open_locking_queue(void *user, li_queue *queue)
{
    (void)user;
    ck_assert_int_eq(li_queue_memory_new(NULL, queue), LI_OK);
    mutate_queue("unlocked", queue);
    return LI_OK;
}

static void free_queue(void *user, li_queue *queue)
{
    (void)user;
    queue->ops->free(queue->self);
}

START_TEST(test_rel_106_a_queue_that_calls_done_under_its_lock_is_found)
{
    li_contract_queue_env env = { .open = open_locking_queue, .close = free_queue };
    li_contract c = begin((planted_choice){ PLANTED_AT_ONCE, "done-under-lock" }, "unlocked");

    li_contract_queue(&c, &env);
    check_contains(failure, "put calls done while it holds a lock");
}
END_TEST

static li_status open_locking_store(void *user, li_store *store)
{
    (void)user;
    ck_assert_int_eq(li_store_memory_new(NULL, store), LI_OK);
    mutate_store("unlocked", store);
    return LI_OK;
}

static void free_store(void *user, li_store *store)
{
    (void)user;
    store->ops->free(store->self);
}

START_TEST(test_rel_106_a_store_that_calls_value_under_its_lock_is_found)
{
    li_contract_store_env env = { .open = open_locking_store, .close = free_store };
    li_contract c = begin((planted_choice){ PLANTED_AT_ONCE, "value-under-lock" }, "unlocked");

    li_contract_store(&c, &env);
    check_contains(failure, "get calls value while it holds a lock");
}
END_TEST

static const struct {
    const char *mistake;
    const char *queue_failure; /* NULL: the backend is correct */
    const char *store_failure;
} storage_cases[] = {
    { "", NULL, NULL },
    { "no-lock", "another queue has open", "another store has open" },
    { "refused-open-unlocks", "has released the lock", "has released the lock" },
};

static void expect_verdict(const li_contract *c, const char *expected_failure)
{
    if (expected_failure)
        check_contains(failure, expected_failure);
    else
        expect_passed(c);
}

START_TEST(test_rel_106_a_queue_has_one_owner)
{
    li_contract c = begin((planted_choice){ PLANTED_DEFERRED, storage_cases[_i].mistake }, "one-owner");

    li_contract_queue(&c, &planted_queue_env);
    expect_verdict(&c, storage_cases[_i].queue_failure);
}
END_TEST

START_TEST(test_rel_106_a_store_has_one_owner)
{
    li_contract c = begin((planted_choice){ PLANTED_AT_ONCE, storage_cases[_i].mistake }, "one-owner");

    li_contract_store(&c, &planted_store_env);
    expect_verdict(&c, storage_cases[_i].store_failure);
}
END_TEST

static const struct {
    const char *rule;
    const char *mistake;
    const char *failure; /* NULL: the queue is correct */
} rule_cases[] = {
    { "same-id", "", NULL },
    { "same-id", "unordered", NULL },
    { "same-id", "keyed-by-id", "IDs can repeat" },
    { "over-limit", "", NULL },
    { "over-limit", "loads-up-to-max-events", "only in put" },
    { "unlocked", "wakes-after-done", NULL },
    { "unlocked", "done-before-index", "before stats or next_due finds the event" },
    { "reconnect", "", NULL },
    { "reconnect", "cannot-count", NULL },
    { "reconnect", "loses-requests", NULL },
    { "reconnect", "finds-unconfirmed-events", NULL },
    { "reconnect", "loses-replies", "only after a restart" },
    { "reconnect", "confirms-in-take", NULL },
    { "reconnect", "confirms-only-once", "only after a restart" },
    { "reconnect", "confirms-first-event", "only after a restart" },
    { "reconnect", "confirms-without-next-due", "only after a restart" },
    { "reconnect", "loses-lock", NULL },
    { "reconnect", "reconnects-without-lock", "Take the lock again" },
    { "reconnect", "reconnects-after-other-owner", "an event was lost" },
    { "reconnect", "stops-reconnecting", "Never stop trying to reconnect" },
    { "reconnect", "delay-not-prepared-again", "delay did not work again" },
    { "reconnect", "take-not-prepared-again", "take did not work again" },
    { "reconnect", "ack-not-prepared-again", "ack did not work again" },
};

START_TEST(test_rel_106_other_rules_find_mistakes_that_the_model_cannot)
{
    planted_kind kind = _i % 2 ? PLANTED_DEFERRED : PLANTED_AT_ONCE;
    li_contract c = begin((planted_choice){ kind, rule_cases[_i / 2].mistake }, rule_cases[_i / 2].rule);

    li_contract_queue(&c, &planted_queue_env);
    expect_verdict(&c, rule_cases[_i / 2].failure);
}
END_TEST

START_TEST(test_a_selected_rule_without_its_function_is_not_claimed)
{
    li_contract c = begin((planted_choice){ PLANTED_AT_ONCE, "no-lock" }, "one-owner");

    c.open_second_queue = NULL;
    li_contract_queue(&c, &planted_queue_env);
    ck_assert_uint_eq(c.n_not_claimed, 1);
    ck_assert_uint_eq(c.n_passed + c.n_failed, 0);
}
END_TEST

static li_status open_hanging_queue(void *user, li_queue *queue)
{
    (void)user;
    ck_assert_int_eq(li_queue_memory_new(NULL, queue), LI_OK);
    mutate_queue("start-hangs", queue);
    return LI_OK;
}

START_TEST(test_rel_106_a_queue_whose_start_hangs_among_threads_is_reported)
{
    li_contract_queue_env env = { .open = open_hanging_queue, .close = free_queue };
    li_contract c = begin((planted_choice){ PLANTED_AT_ONCE, "start-hangs" }, "threads");

    li_contract_queue(&c, &env);
    check_contains(failure, "a method hangs when several threads call the queue");
}
END_TEST

START_TEST(test_a_failure_names_outcomes_and_shows_the_keys_of_a_batch)
{
    li_contract c = begin((planted_choice){ PLANTED_AT_ONCE, "outcome-not-stored" }, "model");

    li_contract_queue(&c, &planted_queue_env);
    check_contains(failure, "with the outcome 0 (none), but it must be LI_EVENT_");
    check_contains(failure, "with outcome LI_EVENT_");

    c = begin((planted_choice){ PLANTED_AT_ONCE, "keys-ignore-lane" }, "model");
    li_contract_queue(&c, &planted_queue_env);
    check_contains(failure, "with idempotency key #");
}
END_TEST

Suite *suite_contract_model(void);
Suite *suite_contract_model(void)
{
    Suite *suite = suite_create("contract_model");
    TCase *tcase = tcase_create("model");

    tcase_add_loop_test(tcase, test_rel_106_the_model_finds_a_mistake_in_a_queue, 0, COUNT(queue_mistakes));
    tcase_add_loop_test(tcase, test_rel_106_the_model_accepts_a_correct_queue, 0, COUNT(correct_queues));
    tcase_add_loop_test(tcase, test_rel_106_the_model_accepts_a_queue_with_limits_and_counts_its_refusals, 0,
                        COUNT(correct_limited_queues));
    tcase_add_loop_test(tcase, test_rel_106_the_model_finds_a_mistake_in_a_queue_with_limits, 0,
                        COUNT(wrong_limited_queues));
    tcase_add_loop_test(tcase, test_rel_106_the_model_finds_a_mistake_in_a_store, 0, COUNT(store_mistakes));
    tcase_add_loop_test(tcase, test_rel_106_the_model_accepts_a_correct_store, 0, COUNT(correct_stores));
    tcase_add_loop_test(tcase, test_rel_106_the_model_accepts_a_store_with_limits_and_counts_its_refusals, 0,
                        COUNT(correct_limited_stores));
    tcase_add_loop_test(tcase, test_rel_106_the_model_finds_a_mistake_in_a_store_with_limits, 0,
                        COUNT(wrong_limited_stores));
    tcase_add_loop_test(tcase, test_esm_360_the_model_finds_a_mistake_in_a_source, 0, COUNT(source_mistakes));
    tcase_add_loop_test(tcase, test_esm_360_the_model_accepts_a_correct_source, 0, COUNT(correct_sources));
    tcase_add_loop_test(tcase, test_esm_360_the_model_puts_no_more_records_than_the_other_rules, 0,
                        COUNT(small_fixtures));
    tcase_add_loop_test(tcase, test_esm_360_25_records_find_each_mistake_that_does_not_need_more, 0,
                        COUNT(source_mistakes));
    tcase_add_test(tcase, test_esm_360_a_source_whose_memory_is_counted_gets_all_records);
    tcase_add_test(tcase, test_a_failure_shows_the_shortest_sequence_and_the_seed);
    tcase_add_test(tcase, test_rel_106_a_queue_without_outages_may_reuse_a_token);
    tcase_add_test(tcase, test_the_seed_of_a_failure_replays_it);
    tcase_add_test(tcase, test_esm_360_a_polled_queue_whose_event_is_an_array_keeps_the_contract);
    tcase_add_test(tcase, test_esm_360_the_model_runs_with_the_other_rules);
    tcase_add_test(tcase, test_esm_360_an_event_that_is_not_json_is_found);
    tcase_add_test(tcase, test_a_failed_condition_names_its_file);
    tcase_add_test(tcase, test_the_json_check_accepts_any_value_and_nothing_else);
    tcase_add_test(tcase, test_rel_106_a_queue_that_calls_done_under_its_lock_is_found);
    tcase_add_test(tcase, test_rel_106_a_store_that_calls_value_under_its_lock_is_found);
    tcase_add_loop_test(tcase, test_rel_106_a_queue_has_one_owner, 0, COUNT(storage_cases));
    tcase_add_loop_test(tcase, test_rel_106_a_store_has_one_owner, 0, COUNT(storage_cases));
    tcase_add_loop_test(tcase, test_rel_106_other_rules_find_mistakes_that_the_model_cannot, 0, 2 * COUNT(rule_cases));
    tcase_add_test(tcase, test_a_selected_rule_without_its_function_is_not_claimed);
    tcase_add_test(tcase, test_rel_106_a_queue_whose_start_hangs_among_threads_is_reported);
    tcase_add_test(tcase, test_a_failure_names_outcomes_and_shows_the_keys_of_a_batch);
    suite_add_tcase(suite, tcase);
    return suite;
}
