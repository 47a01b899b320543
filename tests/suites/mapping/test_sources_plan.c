/* test_sources_plan.c - what the poller of streams and logs decides, without an engine: facts in, orders out
 * (ESM-363). */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "mapping/plan/plan.h"

/* ---- by hand: one lane, told what happens, and asked for its next order */

static lii_plan plan;
static lii_plan_slot slots[LII_SLOTS_MOST];
static lii_plan_partition partition;
static lii_plan_record records[64];
static size_t n_records;
static lii_action action;
static uint64_t lives_ms; /* so long after it came a record is given up; 0: never */

static lii_plan_options usual(void)
{
    lii_plan_options o;

    memset(&o, 0, sizeof o);
    o.batch_size = 10;
    o.max_bytes = 6291456;
    o.envelope = 13;
    o.fetch_max = 1000;
    o.ahead = 1000;
    o.ahead_bytes = 64u << 20;
    o.n_slots = 1;
    return o;
}

static void wants(int32_t kind, size_t n, uint64_t now_ms)
{
    int32_t was = lii_plan_next(&plan, now_ms, &action);

    ck_assert_msg(was == kind && action.n == n, "at %llu: order %d with %zu, not %d with %zu",
                  (unsigned long long)now_ms, was, action.n, kind, n);
}

static void waits_until(uint64_t at_ms, uint64_t now_ms)
{
    ck_assert_int_eq(lii_plan_next(&plan, now_ms, &action), LII_ACTION_WAIT);
    ck_assert_uint_eq(action.at_ms, at_ms);
}

static void give_slots(lii_plan_partition *to, lii_plan_slot all[LII_SLOTS_MOST])
{
    size_t i;

    for (i = 0; i < LII_SLOTS_MOST; i++)
        to->slots[i] = &all[i];
}

static void begin(const lii_plan_options *options)
{
    memset(&partition, 0, sizeof partition);
    memset(slots, 0, sizeof slots);
    give_slots(&partition, slots);
    memset(records, 0, sizeof records);
    n_records = 0;
    lii_plan_begin(&plan, options);
    lii_plan_add(&plan, &partition, 0);
    wants(LII_ACTION_START, 0, 0);
    wants(LII_ACTION_FETCH, 0, 0);
    lii_plan_fetched(&plan, &partition, NULL, 0, 0);
}

/* The lane is fetched, and gives so many records, each of a key of its own if there are more ways. */
static void come(size_t n, uint64_t now_ms)
{
    lii_plan_record *first = n ? &records[n_records] : NULL;
    size_t i;

    ck_assert_int_eq(lii_plan_next(&plan, now_ms, &action), LII_ACTION_FETCH);
    for (i = 0; i < n; i++, n_records++) {
        records[n_records].until_ms = lives_ms ? now_ms + lives_ms : UINT64_MAX;
        records[n_records].size = 100;
        records[n_records].key = (uint32_t)n_records;
        records[n_records].next = i + 1 < n ? &records[n_records + 1] : NULL;
    }
    lii_plan_fetched(&plan, &partition, first, 1, now_ms);
}

/* What was passed is saved; how many records that are. */
static size_t saved(uint64_t now_ms)
{
    lii_plan_record *r;
    size_t n = 0;

    ck_assert_int_eq(lii_plan_next(&plan, now_ms, &action), LII_ACTION_SAVE);
    for (r = lii_plan_saved(&plan, &partition, lii_plan_passed(&partition)); r; r = r->next)
        n++;
    return n;
}

START_TEST(test_esm_54_without_a_window_a_batch_begins_with_the_first_record)
{
    lii_plan_options o = usual();

    begin(&o);
    come(3, 5);
    wants(LII_ACTION_INVOKE, 3, 5);
    ck_assert_uint_eq(action.attempts, 1);
    waits_until(UINT64_MAX, 5);
    lii_plan_answered(&plan, &slots[0], 3, 0, 6);
    ck_assert_uint_eq(saved(6), 3);
    waits_until(UINT64_MAX, 6);
}
END_TEST

START_TEST(test_esm_53_the_next_window_begins_with_the_last_answer)
{
    lii_plan_options o = usual();

    o.window_ms = 5000;
    begin(&o);
    come(3, 1000);
    waits_until(5000, 1000);
    lii_plan_ready(&plan);
    come(1, 4000);
    wants(LII_ACTION_INVOKE, 4, 5000);
    lii_plan_answered(&plan, &slots[0], 4, 0, 7000);
    saved(7000);
    lii_plan_ready(&plan);
    come(1, 8000);
    waits_until(12000, 8000);
    wants(LII_ACTION_INVOKE, 1, 12000);
    lii_plan_answered(&plan, &slots[0], 1, 0, 12000);
    saved(12000);
    lii_plan_ready(&plan);
    come(1, 30000);
    wants(LII_ACTION_INVOKE, 1, 30000); /* the window is long over */
}
END_TEST

START_TEST(test_a_batch_that_the_budget_keeps_from_growing_does_not_wait_for_its_window)
{
    lii_plan_options o = usual();

    o.window_ms = 5000;
    o.ahead_bytes = 300;
    begin(&o);
    come(2, 1000);
    waits_until(5000, 1000);
    lii_plan_ready(&plan);
    come(1, 2000);
    wants(LII_ACTION_INVOKE, 3, 2000);
}
END_TEST

START_TEST(test_esm_50_a_batch_closes_by_count_and_by_size)
{
    lii_plan_options o = usual();

    o.max_bytes = 13 + 400;
    begin(&o);
    come(6, 0);
    wants(LII_ACTION_INVOKE, 4, 0);
    lii_plan_answered(&plan, &slots[0], 4, 0, 0);
    saved(0);
    wants(LII_ACTION_INVOKE, 2, 0);
}
END_TEST

START_TEST(test_esm_174_gs_11_three_attempts_then_the_batch_is_given_up)
{
    lii_plan_options o = usual();
    uint64_t now_ms = 0;
    uint32_t i;

    o.max_attempts = 3;
    begin(&o);
    come(3, 0);
    for (i = 1; i <= 3; i++) {
        wants(LII_ACTION_INVOKE, 3, now_ms);
        ck_assert_uint_eq(action.attempts, i);
        lii_plan_answered(&plan, &slots[0], 0, 1, now_ms);
        if (i < 3) {
            waits_until(now_ms + (1000u << (i - 1)), now_ms); /* ESM-174 */
            now_ms = action.at_ms;
        }
    }
    wants(LII_ACTION_DISCARD, 3, now_ms);
    ck_assert_uint_eq(action.attempts, 3);
    ck_assert_int_eq(action.reason, LII_DISCARD_RETRIES);
    waits_until(UINT64_MAX, now_ms); /* nothing is passed before the report has its place */
    lii_plan_discarded(&plan, &slots[0]);
    ck_assert_uint_eq(saved(now_ms), 3);
    lii_plan_ready(&plan);
    come(1, now_ms);
    wants(LII_ACTION_INVOKE, 1, now_ms);
}
END_TEST

START_TEST(test_gs_12_halves_find_the_one_bad_record)
{
    static const size_t wanted[] = { 4, 2, 1, 1, 1, 1, 2 };
    lii_plan_options o = usual();
    uint64_t now_ms = 0;
    size_t i, first = 0, reported = 0;

    o.max_attempts = 3;
    o.is_bisecting = 1;
    begin(&o);
    come(4, 0);
    for (i = 0; i < sizeof wanted / sizeof *wanted; i++) {
        if (lii_plan_next(&plan, now_ms, &action) == LII_ACTION_WAIT)
            lii_plan_next(&plan, now_ms = action.at_ms, &action);
        if (action.kind == LII_ACTION_DISCARD) {
            ck_assert_uint_eq(action.n, 1);
            ck_assert_uint_eq(action.attempts, 3);
            ck_assert_uint_eq(first, 1);
            reported++;
            first++;
            lii_plan_discarded(&plan, &slots[0]);
            saved(now_ms);
            lii_plan_next(&plan, now_ms, &action);
        }
        if (action.kind == LII_ACTION_SAVE) {
            lii_plan_saved(&plan, &partition, lii_plan_passed(&partition));
            lii_plan_next(&plan, now_ms, &action);
        }
        ck_assert_int_eq(action.kind, LII_ACTION_INVOKE);
        ck_assert_msg(action.n == wanted[i], "batch %zu has %zu records", i, action.n);
        if (first <= 1 && 1 < first + action.n) {
            lii_plan_answered(&plan, &slots[0], 0, 1, now_ms);
        } else {
            first += action.n;
            lii_plan_answered(&plan, &slots[0], action.n, 0, now_ms);
        }
    }
    ck_assert_uint_eq(reported, 1);
    ck_assert_uint_eq(first, 4);
}
END_TEST

START_TEST(test_esm_182_esm_186_what_is_left_after_a_partial_answer_has_a_budget_of_its_own)
{
    lii_plan_options o = usual();

    o.max_attempts = 2;
    begin(&o);
    come(5, 0);
    wants(LII_ACTION_INVOKE, 5, 0);
    lii_plan_answered(&plan, &slots[0], 2, 0, 0);
    ck_assert_uint_eq(saved(0), 2);
    wants(LII_ACTION_INVOKE, 3, 0);
    ck_assert_uint_eq(action.attempts, 1);
    lii_plan_answered(&plan, &slots[0], 0, 0, 0);
    waits_until(1000, 0);
    wants(LII_ACTION_INVOKE, 3, 1000);
    ck_assert_uint_eq(action.attempts, 2);
    lii_plan_answered(&plan, &slots[0], 0, 0, 1000);
    wants(LII_ACTION_DISCARD, 3, 1000); /* ESM-186 */
}
END_TEST

START_TEST(test_esm_362_a_tumbling_window_ends_when_all_that_arrived_in_it_was_seen_and_not_by_the_clock)
{
    lii_plan_options o = usual();

    o.tumbling_ms = 60000;
    begin(&o);
    come(2, 1000);
    wants(LII_ACTION_INVOKE, 2, 1000);
    lii_plan_answered(&plan, &slots[0], 2, 0, 1000);
    ck_assert_uint_eq(saved(1000), 2);
    partition.seen_ms = 59999;
    come(0, 61000);
    waits_until(62000, 61000);
    partition.seen_ms = 60000;
    wants(LII_ACTION_INVOKE, 0, 61000);
    ck_assert_int_eq(action.last_call, LII_LAST_DUE);
}
END_TEST

START_TEST(test_esm_171_throttles_spend_no_attempts)
{
    lii_plan_options o = usual();

    o.max_attempts = 1;
    begin(&o);
    come(1, 0);
    wants(LII_ACTION_INVOKE, 1, 0);
    lii_plan_refused(&plan, &slots[0], 0);
    wants(LII_ACTION_INVOKE, 1, 1000);
    ck_assert_uint_eq(action.attempts, 1);
    lii_plan_refused(&plan, &slots[0], 1000);
    waits_until(3000, 1000);
    wants(LII_ACTION_INVOKE, 1, 3000);
}
END_TEST

START_TEST(test_esm_205_a_report_that_cannot_be_written_is_tried_again_after_a_while)
{
    lii_plan_options o = usual();

    o.max_attempts = 1;
    begin(&o);
    come(1, 0);
    wants(LII_ACTION_INVOKE, 1, 0);
    lii_plan_answered(&plan, &slots[0], 0, 1, 0);
    wants(LII_ACTION_DISCARD, 1, 0);
    lii_plan_refused(&plan, &slots[0], 0);
    waits_until(1000, 0);
    wants(LII_ACTION_DISCARD, 1, 1000);
    lii_plan_discarded(&plan, &slots[0]);
    ck_assert_uint_eq(saved(1000), 1);
}
END_TEST

START_TEST(test_gs_13_only_records_that_are_too_old_are_given_up)
{
    lii_plan_options o = usual();

    o.max_attempts = 1;
    begin(&o);
    come(2, 70000);
    records[0].until_ms = 60001;
    records[1].until_ms = 110001;
    wants(LII_ACTION_DISCARD, 1, 70000);
    ck_assert_int_eq(action.reason, LII_DISCARD_AGE);
    lii_plan_discarded(&plan, &slots[0]);
    saved(70000);
    wants(LII_ACTION_INVOKE, 1, 70000);
}
END_TEST

START_TEST(test_esm_172_age_counts_while_a_window_is_open)
{
    lii_plan_options o = usual();

    o.window_ms = 300000;
    lives_ms = 60001;
    begin(&o);
    come(1, 10000);
    lives_ms = 0;
    waits_until(70001, 10000);
    wants(LII_ACTION_DISCARD, 1, 70001);
}
END_TEST

START_TEST(test_esm_104_gs_14_one_key_that_fails_holds_up_its_way_and_the_checkpoint)
{
    lii_plan_options o = usual();

    o.n_slots = 2;
    begin(&o);
    come(6, 0); /* 0, 2, 4 in one way, 1, 3, 5 in the other */
    wants(LII_ACTION_INVOKE, 3, 0);
    ck_assert_ptr_eq(action.slot, &slots[0]);
    wants(LII_ACTION_INVOKE, 3, 0);
    ck_assert_ptr_eq(action.slot, &slots[1]);
    lii_plan_answered(&plan, &slots[0], 0, 1, 0);
    lii_plan_answered(&plan, &slots[1], 3, 0, 0);
    waits_until(1000, 0); /* record 0 is not passed, so none is */
    lii_plan_ready(&plan);
    come(2, 500);
    wants(LII_ACTION_INVOKE, 1, 500); /* the other way goes on */
    ck_assert_ptr_eq(action.slot, &slots[1]);
    wants(LII_ACTION_INVOKE, 3, 1000);
    lii_plan_answered(&plan, &slots[0], 3, 0, 1000);
    ck_assert_uint_eq(saved(1000), 6);
}
END_TEST

START_TEST(test_gs_15_children_wait_for_all_their_parents)
{
    lii_plan_options o = usual();
    lii_plan_partition child;
    lii_plan_slot its;
    lii_plan_record end;

    begin(&o);
    memset(&child, 0, sizeof child);
    memset(&its, 0, sizeof its);
    child.slots[0] = &its;
    memset(&end, 0, sizeof end);
    child.parents[0] = &partition;
    lii_plan_add(&plan, &child, 0);
    wants(LII_ACTION_START, 0, 0); /* it takes its place … */
    wants(LII_ACTION_FETCH, 0, 0);
    lii_plan_fetched(&plan, &child, NULL, 0, 0);
    come(2, 0); /* … and only the parent is read */
    ck_assert_ptr_eq(action.partition, &partition);
    wants(LII_ACTION_INVOKE, 2, 0);
    lii_plan_ready(&plan);
    ck_assert_int_eq(lii_plan_next(&plan, 0, &action), LII_ACTION_FETCH);
    end.is_end = end.is_finished = 1;
    lii_plan_fetched(&plan, &partition, &end, 1, 0);
    waits_until(UINT64_MAX, 0); /* a batch of the parent still runs */
    lii_plan_answered(&plan, &slots[0], 2, 0, 0);
    ck_assert_uint_eq(saved(0), 3);
    ck_assert_int_eq(lii_plan_next(&plan, 0, &action), LII_ACTION_FETCH);
    ck_assert_ptr_eq(action.partition, &child);
    lii_plan_fetched(&plan, &child, NULL, 1, 0);
    wants(LII_ACTION_STOP, 0, 0);
    ck_assert_ptr_eq(action.partition, &partition);
}
END_TEST

START_TEST(test_gs_20_a_lane_that_is_taken_away_saves_what_is_finished_and_is_stopped_in_time)
{
    lii_plan_options o = usual();

    o.batch_size = 1;
    begin(&o);
    come(1, 0);
    wants(LII_ACTION_INVOKE, 1, 0);
    lii_plan_revoked(&plan, &partition, 5000);
    waits_until(5000, 0);
    lii_plan_answered(&plan, &slots[0], 1, 0, 4000);
    ck_assert_uint_eq(saved(4000), 1);
    wants(LII_ACTION_STOP, 0, 4000);
    ck_assert(lii_plan_is_over(&partition));

    begin(&o);
    come(1, 0);
    wants(LII_ACTION_INVOKE, 1, 0);
    lii_plan_revoked(&plan, &partition, 5000);
    wants(LII_ACTION_STOP, 0, 5000);
    ck_assert(!lii_plan_is_over(&partition));
    lii_plan_answered(&plan, &slots[0], 1, 0, 6000);
    waits_until(UINT64_MAX, 6000); /* too late: nothing is saved */
    ck_assert(lii_plan_is_over(&partition));
    partition.is_removed = 1;
    ck_assert_ptr_eq(lii_plan_remove(&plan), &partition);
    ck_assert_ptr_eq(partition.first, &records[0]);
}
END_TEST

/* li_engine_free does this if a timed-out handler has only just returned. */
START_TEST(test_a_partition_can_be_removed_before_its_batch_has_ended)
{
    lii_plan_options o = usual();

    o.batch_size = 1;
    begin(&o);
    come(1, 0);
    wants(LII_ACTION_INVOKE, 1, 0);
    partition.is_removed = 1;
    ck_assert_ptr_eq(lii_plan_remove(&plan), &partition);
    ck_assert_uint_eq(plan.n_running, 0);
}
END_TEST

START_TEST(test_esm_364_while_the_store_fails_no_batch_begins)
{
    lii_plan_options o = usual();

    o.batch_size = 1;
    begin(&o);
    come(1, 0);
    wants(LII_ACTION_INVOKE, 1, 0);
    lii_plan_ready(&plan);
    come(1, 0);
    lii_plan_answered(&plan, &slots[0], 1, 0, 0);
    wants(LII_ACTION_SAVE, 1, 0);
    lii_plan_unsaved(&plan, 0);
    do /* records may come meanwhile */
        lii_plan_next(&plan, 0, &action);
    while (action.kind == LII_ACTION_FETCH && (lii_plan_fetched(&plan, &partition, NULL, 1, 0), 1));
    ck_assert_int_eq(action.kind, LII_ACTION_WAIT);
    ck_assert_uint_eq(action.at_ms, 1000);
    ck_assert_uint_eq(saved(1000), 1);
    wants(LII_ACTION_INVOKE, 1, 1000);
}
END_TEST

/* ---- a random walk: a source that is split and taken away, a function and a store that fail, lives that end. Each
 * step is checked against what the walk itself knows of every record. */

enum { SHARDS = 12, PER_SHARD = 60, KEYS = 5, ALL = SHARDS * PER_SHARD };

typedef struct known {
    lii_plan_record record;
    int32_t shard, index;  /* index PER_SHARD: the shard's end */
    int32_t is_dealt_with; /* it succeeded, or its report has arrived; over all lives */
    int32_t runs;          /* it is in a batch now */
    uint64_t came_ms;
} known;

typedef struct shard {
    lii_plan_partition partition;
    lii_plan_slot slots[LII_SLOTS_MOST];
    int32_t parents[2];         /* -1: none */
    int32_t is_there, is_in;    /* it exists, it is in the plan */
    int32_t n_there, is_closed; /* records that were put; no more will be */
    int32_t next;               /* to be fetched */
    int32_t checkpoint;         /* saved: all before it need not come again */
    int32_t is_end_saved;
    int32_t awaits_stop;           /* it was revoked, and its group waits */
    int32_t batch[LII_SLOTS_MOST]; /* records of the way's batch; 0: none runs */
    int32_t is_report[LII_SLOTS_MOST];
} shard;

typedef struct walk {
    lii_plan plan;
    lii_plan_options options;
    shard shards[SHARDS];
    known all[SHARDS][PER_SHARD + 1];
    uint64_t now_ms, max_age_ms;
    uint32_t random, seed, step;
    int32_t n_shards, n_running;
    int32_t has_faults;
    int32_t is_revoking; /* lanes are taken away; else they are split and merged */
} walk;

static walk k;

#define check(condition, ...)                                                                                          \
    do {                                                                                                               \
        if (!(condition)) {                                                                                            \
            char what[200];                                                                                            \
            snprintf(what, sizeof what, __VA_ARGS__);                                                                  \
            ck_abort_msg("seed %u, step %u: %s", k.seed, k.step, what);                                                \
        }                                                                                                              \
    } while (0)

static uint32_t chance(uint32_t of)
{
    k.random = k.random * 1664525u + 1013904223u;
    return (k.random >> 8) % of;
}

static shard *shard_of(lii_plan_partition *l)
{
    return (shard *)(void *)l;
}

static known *known_of(lii_plan_record *r)
{
    return (known *)(void *)r;
}

static int32_t add_shard(int32_t parent, int32_t other)
{
    shard *s = &k.shards[k.n_shards];

    s->parents[0] = parent;
    s->parents[1] = other;
    s->is_there = 1;
    return k.n_shards++;
}

/* Somebody puts records, splits and merges. */
static void source_lives(void)
{
    int32_t i = (int32_t)chance((uint32_t)k.n_shards), other;
    shard *s = &k.shards[i];

    if (s->is_closed)
        return;
    if (s->n_there < PER_SHARD && chance(8)) {
        other = 1 + (int32_t)chance(12);
        for (; other > 0 && s->n_there < PER_SHARD; other--)
            k.all[i][s->n_there++].came_ms = k.now_ms;
        return;
    }
    if (k.n_shards + 2 > SHARDS || k.is_revoking)
        return;
    s->is_closed = 1;
    for (other = 0; other < k.n_shards && (other == i || k.shards[other].is_closed); other++)
        ;
    if (chance(2) && other < k.n_shards) {
        k.shards[other].is_closed = 1;
        add_shard(i, other);
    } else {
        add_shard(i, -1);
        add_shard(i, -1);
    }
}

/* The shell lists lanes; one whose end was saved comes as finished. */
static void list_partitions(void)
{
    int32_t i, p;

    for (i = 0; i < k.n_shards; i++) {
        shard *s = &k.shards[i];

        if (s->is_in || !k.plan.is_wanted)
            continue;
        memset(&s->partition, 0, sizeof s->partition);
        memset(s->slots, 0, sizeof s->slots);
        give_slots(&s->partition, s->slots);
        for (p = 0; p < 2; p++)
            s->partition.parents[p] = s->parents[p] >= 0 ? &k.shards[s->parents[p]].partition : NULL;
        s->partition.is_finished = s->is_end_saved;
        s->is_in = 1;
        lii_plan_add(&k.plan, &s->partition, k.now_ms);
    }
}

static void fetch(shard *s, size_t max)
{
    lii_plan_record *first = NULL, **last = &first;
    int32_t i = (int32_t)(s - k.shards), p;
    size_t n = 0;

    if (k.has_faults && chance(10) == 0) {
        lii_plan_troubled(&s->partition, 1, k.now_ms);
        return;
    }
    for (p = 0; max > 0 && p < 2; p++)
        check(s->parents[p] < 0 || k.shards[s->parents[p]].is_end_saved, "shard %d is read before its parent", i);
    while (n < max && s->next < s->n_there + s->is_closed) {
        known *one = &k.all[i][s->next];

        if (s->next == s->n_there && n > 0)
            break;
        memset(&one->record, 0, sizeof one->record);
        one->shard = i;
        one->index = s->next++;
        one->record.key = (uint32_t)one->index * 7 % KEYS;
        one->record.size = 50 + (uint32_t)one->index % 3 * 100;
        one->record.until_ms = k.max_age_ms ? one->came_ms + k.max_age_ms : UINT64_MAX;
        if (one->index == s->n_there) {
            one->record.is_end = one->record.is_finished = 1;
        } else if (one->index % 9 == 4) {
            one->record.is_finished = 1; /* a filter has refused it */
            one->is_dealt_with = 1;
        }
        *last = &one->record;
        last = &one->record.next;
        n++;
    }
    lii_plan_fetched(&k.plan, &s->partition, first, n < max, k.now_ms);
    check(s->partition.n <= k.options.ahead, "shard %d holds %zu records", i, s->partition.n);
}

/* All of the same key before it are dealt with, or in the same batch. */
static void check_order(const shard *s, known *one)
{
    int32_t i;

    for (i = 0; i < one->index; i++) {
        const known *before = &k.all[s - k.shards][i];

        check(i < s->checkpoint || (uint32_t)i * 7 % KEYS != one->record.key || before->is_dealt_with ||
                  before->runs == one->runs,
              "record %d of shard %d runs before %d", one->index, one->shard, i);
    }
}

static void invoke(shard *s, const lii_action *o)
{
    lii_plan_record *r = o->slot->first;
    size_t i, bytes = k.options.envelope;
    static int32_t batches;

    check(s->batch[o->slot - s->slots] == 0, "way %u of shard %d runs two batches", (unsigned)(o->slot - s->slots),
          (int)(s - k.shards));
    check(o->n > 0 && o->n <= k.options.batch_size, "a batch of %zu", o->n);
    check(!s->partition.is_passing, "a batch begins before the last one is saved");
    batches++;
    for (i = 0; i < o->n; i++, r = r->behind) {
        check(!known_of(r)->runs && !r->is_finished, "record %d of shard %d runs twice", known_of(r)->index,
              known_of(r)->shard);
        known_of(r)->runs = batches;
        bytes += r->size;
        check_order(s, known_of(r));
    }
    check(bytes <= k.options.max_bytes || o->n == 1, "an event of %zu bytes", bytes);
    s->batch[o->slot - s->slots] = (int32_t)o->n;
    k.n_running++;
    check(k.options.most_running == 0 || k.n_running <= (int32_t)k.options.most_running, "%d batches run", k.n_running);
}

static void end_batch(shard *s, uint32_t slot)
{
    lii_plan_record *r = s->slots[slot].first;
    int32_t n = s->batch[slot], done = n, i;
    int is_report = s->is_report[slot], is_error = 0;

    if (k.has_faults && !is_report && chance(3) == 0) {
        is_error = (int)chance(2);
        done = is_error ? 0 : (int32_t)chance((uint32_t)n);
    }
    for (i = 0; i < n; i++, r = r->behind) {
        known_of(r)->runs = 0;
        if (i < done)
            known_of(r)->is_dealt_with = 1;
    }
    s->batch[slot] = s->is_report[slot] = 0;
    k.n_running -= !is_report;
    if (is_report)
        lii_plan_discarded(&k.plan, &s->slots[slot]);
    else if (k.has_faults && done == 0 && chance(3) == 0)
        lii_plan_refused(&k.plan, &s->slots[slot], k.now_ms);
    else
        lii_plan_answered(&k.plan, &s->slots[slot], (size_t)done, is_error, k.now_ms);
}

static void some_batch_ends(void)
{
    uint32_t i = chance((uint32_t)k.n_shards), slot;

    for (slot = 0; slot < k.options.n_slots; slot++)
        if (k.shards[i].batch[slot] > 0 && (chance(2) || !k.has_faults))
            end_batch(&k.shards[i], slot);
}

static void save(void)
{
    lii_plan_record *passed;
    int32_t i, j;

    if (k.has_faults && chance(8) == 0) {
        lii_plan_unsaved(&k.plan, k.now_ms);
        return;
    }
    for (i = 0; i < k.n_shards; i++) {
        shard *s = &k.shards[i];

        if (!s->is_in || !s->partition.is_passing)
            continue;
        passed = lii_plan_passed(&s->partition);
        s->checkpoint = known_of(passed)->index + 1;
        s->is_end_saved = passed->is_end;
        for (j = 0; j < s->checkpoint - passed->is_end; j++)
            check(k.all[i][j].is_dealt_with, "shard %d is saved up to %d, and %d is not finished", i, s->checkpoint, j);
        lii_plan_saved(&k.plan, &s->partition, passed);
    }
}

static void leave(shard *s)
{
    check(!s->awaits_stop, "a revocation of shard %d got no stop", (int)(s - k.shards));
    s->partition.is_removed = 1;
    lii_plan_remove(&k.plan);
    s->is_in = 0;
}

static void obey(const lii_action *o)
{
    shard *s;

    if (o->kind == LII_ACTION_SAVE)
        save();
    if (!o->partition)
        return;
    s = shard_of(o->partition);
    switch (o->kind) {
    case LII_ACTION_START:
        s->next = s->checkpoint;
        if (k.has_faults && chance(10) == 0)
            lii_plan_troubled(&s->partition, 0, k.now_ms);
        break;
    case LII_ACTION_FETCH:
        fetch(s, o->n);
        break;
    case LII_ACTION_INVOKE:
        invoke(s, o);
        break;
    case LII_ACTION_DISCARD:
        check(k.has_faults || o->reason == LII_DISCARD_AGE || o->attempts > 0, "given up without a reason");
        s->batch[o->slot - s->slots] = (int32_t)o->n;
        s->is_report[o->slot - s->slots] = 1;
        break;
    case LII_ACTION_STOP:
        s->awaits_stop = 0;
        break;
    default:
        break;
    }
}

/* Whoever is stopped and has nothing under way leaves the plan, unless he is finished for good. */
static void sweep(void)
{
    int32_t i;

    for (i = 0; i < k.n_shards; i++)
        if (k.shards[i].is_in && !k.shards[i].partition.is_finished && lii_plan_is_over(&k.shards[i].partition))
            leave(&k.shards[i]);
}

/* Killed: what was not saved comes again. */
static void die(void)
{
    int32_t i, j;

    for (i = 0; i < k.n_shards; i++) {
        k.shards[i].is_in = 0;
        k.shards[i].awaits_stop = 0;
        memset(k.shards[i].batch, 0, sizeof k.shards[i].batch);
        memset(k.shards[i].is_report, 0, sizeof k.shards[i].is_report);
        for (j = 0; j < PER_SHARD; j++)
            k.all[i][j].runs = 0;
    }
    k.n_running = 0;
    lii_plan_begin(&k.plan, &k.options);
}

/* Enabled again, when all that was open is stopped. */
static void want_again(void)
{
    int32_t i;

    for (i = 0; i < k.n_shards; i++)
        if (k.shards[i].is_in && !k.shards[i].partition.is_finished)
            return;
    k.plan.is_wanted = 1;
}

static void something_happens(void)
{
    shard *s = &k.shards[chance((uint32_t)k.n_shards)];

    source_lives();
    if (chance(3) == 0)
        lii_plan_ready(&k.plan);
    if (k.is_revoking && s->is_in && chance(s->partition.lost_ms == UINT64_MAX ? 60 : 3) == 0) {
        lii_plan_revoked(&k.plan, &s->partition, chance(2) ? 0 : k.now_ms + chance(5000));
        s->awaits_stop = 1;
    }
    if (k.seed % 2 == 0)
        k.plan.n_startable = chance(3);
    if (chance(100) == 0)
        k.plan.is_wanted = 0;
    else if (!k.plan.is_wanted)
        want_again();
    if (chance(40) == 0)
        k.plan.is_held = !k.plan.is_held;
    if (chance(300) == 0)
        die();
}

static void walk_once(uint32_t seed)
{
    lii_action o;
    int32_t i, j;

    memset(&k, 0, sizeof k);
    k.seed = k.random = seed;
    k.options = usual();
    k.options.n_slots = 1 + chance(4);
    k.options.batch_size = 1 + chance(12);
    k.options.ahead = k.options.batch_size * k.options.n_slots + chance(40);
    k.options.max_bytes = 300 + chance(2000);
    k.options.window_ms = chance(2) ? 0 : chance(5000);
    k.options.max_attempts = chance(4);
    k.max_age_ms = chance(2) ? 0 : 60000;
    k.options.most_running = chance(4);
    k.options.is_bisecting = (int32_t)chance(2);
    k.options.is_window_of_record = (int32_t)chance(2);
    k.has_faults = 1;
    k.is_revoking = (int32_t)chance(2);
    lii_plan_begin(&k.plan, &k.options);
    add_shard(-1, -1);
    add_shard(-1, -1);
    for (k.step = 0; k.step < 3000; k.step++) {
        something_happens();
        list_partitions();
        if (lii_plan_next(&k.plan, k.now_ms, &o) == LII_ACTION_WAIT)
            k.now_ms += chance(2000);
        obey(&o);
        some_batch_ends();
        sweep();
    }
    k.has_faults = 0; /* all is well again: it comes to rest */
    k.plan.is_held = 0;
    k.plan.n_startable = UINT32_MAX;
    for (i = 0; i < k.n_shards; i++)
        k.shards[i].is_closed = 1;
    for (; k.step < 200000; k.step++) {
        lii_plan_ready(&k.plan);
        if (!k.plan.is_wanted)
            want_again();
        list_partitions();
        if (lii_plan_next(&k.plan, k.now_ms, &o) == LII_ACTION_WAIT && k.n_running == 0) {
            for (i = 0; i < k.n_shards && k.shards[i].is_end_saved; i++)
                ;
            if (i == k.n_shards)
                break;
            k.now_ms += 1000;
        }
        obey(&o);
        some_batch_ends();
        sweep();
    }
    for (i = 0; i < k.n_shards; i++) {
        check(k.shards[i].is_end_saved, "shard %d never ends", i);
        for (j = 0; j < k.shards[i].n_there; j++)
            check(k.all[i][j].is_dealt_with, "record %d of shard %d is lost", j, i);
    }
}

START_TEST(test_esm_363_whatever_happens_nothing_is_lost_overtaken_or_saved_too_early)
{
    const char *given = getenv("PLAN_SEED");
    uint32_t seed = given ? (uint32_t)strtoul(given, NULL, 10) : 1, last = given ? seed : 300;

    for (; seed <= last; seed++)
        walk_once(seed);
}
END_TEST

Suite *suite_sources_plan(void);
Suite *suite_sources_plan(void)
{
    Suite *s = suite_create("sources_plan");
    TCase *t = tcase_create("by hand");

    tcase_add_test(t, test_esm_54_without_a_window_a_batch_begins_with_the_first_record);
    tcase_add_test(t, test_esm_53_the_next_window_begins_with_the_last_answer);
    tcase_add_test(t, test_a_batch_that_the_budget_keeps_from_growing_does_not_wait_for_its_window);
    tcase_add_test(t, test_esm_50_a_batch_closes_by_count_and_by_size);
    tcase_add_test(t, test_esm_174_gs_11_three_attempts_then_the_batch_is_given_up);
    tcase_add_test(t, test_gs_12_halves_find_the_one_bad_record);
    tcase_add_test(t, test_esm_182_esm_186_what_is_left_after_a_partial_answer_has_a_budget_of_its_own);
    tcase_add_test(t, test_esm_362_a_tumbling_window_ends_when_all_that_arrived_in_it_was_seen_and_not_by_the_clock);
    tcase_add_test(t, test_esm_171_throttles_spend_no_attempts);
    tcase_add_test(t, test_esm_205_a_report_that_cannot_be_written_is_tried_again_after_a_while);
    tcase_add_test(t, test_gs_13_only_records_that_are_too_old_are_given_up);
    tcase_add_test(t, test_esm_172_age_counts_while_a_window_is_open);
    tcase_add_test(t, test_esm_104_gs_14_one_key_that_fails_holds_up_its_way_and_the_checkpoint);
    tcase_add_test(t, test_gs_15_children_wait_for_all_their_parents);
    tcase_add_test(t, test_gs_20_a_lane_that_is_taken_away_saves_what_is_finished_and_is_stopped_in_time);
    tcase_add_test(t, test_a_partition_can_be_removed_before_its_batch_has_ended);
    tcase_add_test(t, test_esm_364_while_the_store_fails_no_batch_begins);
    suite_add_tcase(s, t);
    t = tcase_create("walk");
    tcase_set_timeout(t, 60);
    tcase_add_test(t, test_esm_363_whatever_happens_nothing_is_lost_overtaken_or_saved_too_early);
    suite_add_tcase(s, t);
    return s;
}
