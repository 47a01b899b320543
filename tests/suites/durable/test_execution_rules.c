/* test_execution_rules.c - the state machine of durable executions alone: updates, operations and times in, events
 * out. */
#include "durable/live.h"
#include "support/fixture.h"

static lii_execution x;
static li_error err;
static uint64_t now_ms;

static void set_up(void)
{
    li_durable_event e = LII_EVENT_INIT;
    lii_events events;
    size_t at = 0;
    li_slice row;

    now_ms = 1000000;
    li_error_init(&err, sizeof err);
    lii_execution_init(&x, &lii_malloc_allocator);
    lii_events_init(&events, &lii_malloc_allocator);
    e.kind = LI_DURABLE_EXECUTION_STARTED;
    e.time_ms = now_ms;
    e.seconds = 86400;
    ck_assert_int_eq(lii_events_add(&events, &e), LI_OK);
    ck_assert(lii_events_next(&events, &at, &row));
    ck_assert_int_eq(lii_execution_add(&x, row), LI_OK);
    lii_events_fini(&events);
}

static void tear_down(void)
{
    lii_execution_fini(&x);
}

static void take_in(const lii_events *events)
{
    size_t at = 0;
    li_slice row;

    while (lii_events_next(events, &at, &row))
        ck_assert_int_eq(lii_execution_add(&x, row), LI_OK);
}

static lii_update update(int8_t type, int8_t action, const char *id)
{
    lii_update u;

    memset(&u, 0, sizeof u);
    u.type = type;
    u.action = action;
    u.id = lii_slice(id, LI_Z);
    u.has_options = 1;
    u.seconds = type == LII_TYPE_WAIT || action == LII_ACT_RETRY ? 10 : 0;
    if (type == LII_TYPE_CHAINED_INVOKE)
        u.function = LII_S("f");
    return u;
}

/* "" when it was taken, or what was said. */
static const char *send(const lii_update *updates, size_t n)
{
    static char said[256];
    lii_events events;
    li_status status;

    lii_events_init(&events, &lii_malloc_allocator);
    err.text[0] = '\0';
    status = lii_updates_check(&x, updates, n, now_ms, &events, &err);
    ck_assert_msg(status == LI_OK || status == LI_E_INVALID, "%s", li_strerror(status));
    if (status == LI_OK)
        take_in(&events);
    lii_events_fini(&events);
    snprintf(said, sizeof said, "%s", status == LI_OK ? "" : err.text);
    return said;
}

static const char *send_one(int8_t type, int8_t action, const char *id)
{
    lii_update u = update(type, action, id);

    return send(&u, 1);
}

static void run_timers(void)
{
    lii_events events;

    lii_events_init(&events, &lii_malloc_allocator);
    ck_assert_int_eq(lii_timers_run(&x, now_ms, &events), LI_OK);
    take_in(&events);
    lii_events_fini(&events);
}

/* Bring an operation of the type into a state; 0: it cannot have it. */
static int bring(int8_t type, int state, const char *id)
{
    int8_t closes = state == LII_IS_FAILED      ? LII_ACT_FAIL
                    : state == LII_IS_CANCELLED ? LII_ACT_CANCEL
                                                : LII_ACT_SUCCEED;

    if (state == LII_IS_NEW)
        return 1;
    if (send_one(type, LII_ACT_START, id)[0])
        return 0;
    if (state == LII_IS_STARTED)
        return 1;
    if (type == LII_TYPE_WAIT && state == LII_IS_SUCCEEDED) {
        now_ms += 10000;
        run_timers();
        return 1;
    }
    if (type == LII_TYPE_STEP && (state == LII_IS_PENDING || state == LII_IS_READY)) {
        ck_assert_str_eq(send_one(type, LII_ACT_RETRY, id), "");
        if (state == LII_IS_READY) {
            now_ms += 10000;
            run_timers();
        }
        return 1;
    }
    return state > LII_IS_READY && !send_one(type, closes, id)[0] &&
           lii_operation_find(&x, lii_slice(id, LI_Z))->state == state;
}

/* The table of DUR-47: each action from each state that an operation can have. */
START_TEST(test_dur_47_an_action_is_taken_from_the_states_that_the_table_names)
{
    static const struct {
        int8_t type, action, to;
        const char *from; /* states, a letter each: New Started Pending Ready sUcceeded Failed Cancelled */
        const char *otherwise;
    } rows[] = {
        { LII_TYPE_STEP, LII_ACT_START, LII_IS_STARTED, "NR", "Invalid current STEP state to start." },
        { LII_TYPE_STEP, LII_ACT_SUCCEED, LII_IS_SUCCEEDED, "NSR", "Invalid current STEP state to close." },
        { LII_TYPE_STEP, LII_ACT_FAIL, LII_IS_FAILED, "NSR", "Invalid current STEP state to close." },
        { LII_TYPE_STEP, LII_ACT_RETRY, LII_IS_PENDING, "NSR", "Invalid current STEP state to re-attempt." },
        { LII_TYPE_WAIT, LII_ACT_START, LII_IS_STARTED, "N", "Cannot start a WAIT that already exist." },
        { LII_TYPE_WAIT, LII_ACT_CANCEL, LII_IS_CANCELLED, "S",
          "Cannot cancel a WAIT that does not exist or has already completed." },
        { LII_TYPE_CALLBACK, LII_ACT_START, LII_IS_STARTED, "N", "Cannot start a CALLBACK that already exist." },
        { LII_TYPE_CHAINED_INVOKE, LII_ACT_START, LII_IS_STARTED, "N",
          "Cannot start a CHAINED_INVOKE that already exist." },
        { LII_TYPE_CONTEXT, LII_ACT_START, LII_IS_STARTED, "N", "Cannot start a CONTEXT that already exist." },
        { LII_TYPE_CONTEXT, LII_ACT_SUCCEED, LII_IS_SUCCEEDED, "S", "Invalid current CONTEXT state to close." },
        { LII_TYPE_CONTEXT, LII_ACT_FAIL, LII_IS_FAILED, "S", "Invalid current CONTEXT state to close." }
    };
    static const char letters[] = "NSPRUFC";
    size_t i;
    int state, n = 0;

    for (i = 0; i < sizeof rows / sizeof rows[0]; i++)
        for (state = LII_IS_NEW; state <= LII_IS_CANCELLED; state++) {
            const char *said;
            char id[16];

            snprintf(id, sizeof id, "%zu-%d", i, state);
            if (!bring(rows[i].type, state, id))
                continue;
            said = send_one(rows[i].type, rows[i].action, id);
            ck_assert_msg(strcmp(said, strchr(rows[i].from, letters[state]) ? "" : rows[i].otherwise) == 0,
                          "row %zu from %c: \"%s\"", i, letters[state], said);
            if (!said[0])
                ck_assert_int_eq(lii_operation_find(&x, lii_slice(id, LI_Z))->state, rows[i].to);
            n++;
        }
    ck_assert_int_ge(n, 30);
}
END_TEST

START_TEST(test_dur_47_options_that_an_action_needs_are_asked_for)
{
    lii_update u = update(LII_TYPE_STEP, LII_ACT_RETRY, "a");

    u.has_options = 0;
    ck_assert_str_eq(send(&u, 1), "Invalid StepOptions for the given action.");
    u = update(LII_TYPE_WAIT, LII_ACT_START, "a");
    u.has_options = 0;
    ck_assert_str_eq(send(&u, 1), "Update for WAIT operation requires WaitOptions.");
    u = update(LII_TYPE_WAIT, LII_ACT_START, "a");
    u.seconds = 367 * 86400;
    ck_assert_str_ne(send(&u, 1), "");
    ck_assert_uint_eq(x.n, 0);
}
END_TEST

START_TEST(test_dur_48_an_id_occurs_once_in_a_batch_or_starts_and_ends)
{
    lii_update u[3];

    u[0] = update(LII_TYPE_STEP, LII_ACT_START, "a");
    u[1] = update(LII_TYPE_STEP, LII_ACT_SUCCEED, "a");
    u[2] = update(LII_TYPE_STEP, LII_ACT_SUCCEED, "a");
    ck_assert_str_eq(send(u, 3), "Cannot update the same operation twice in a single request.");
    ck_assert_uint_eq(x.n, 0); /* none of it happened (DUR-41) */
    ck_assert_str_eq(send(u, 2), "");
    ck_assert_int_eq(lii_operation_find(&x, LII_S("a"))->state, LII_IS_SUCCEEDED);
    u[0] = update(LII_TYPE_WAIT, LII_ACT_START, "w");
    u[1] = update(LII_TYPE_WAIT, LII_ACT_CANCEL, "w");
    ck_assert_str_eq(send(u, 2), "Cannot update the same operation twice in a single request.");
}
END_TEST

/* The table of DUR-49. */
START_TEST(test_dur_49_what_an_operation_is_never_changes)
{
    static const struct {
        int8_t type;
        const char *sub_type, *name, *parent, *said;
    } rows[] = { { LII_TYPE_CONTEXT, "Step", "charge", "c", "Inconsistent operation type." },
                 { LII_TYPE_STEP, "Other", "charge", "c", "Inconsistent operation subtype." },
                 { LII_TYPE_STEP, "Step", "reserve", "c", "Inconsistent operation name." },
                 { LII_TYPE_STEP, "Step", "charge", "d", "Inconsistent parent operation id." },
                 { LII_TYPE_STEP, "Step", "charge", "s", "Invalid parent operation id." },
                 { LII_TYPE_STEP, "Step", "charge", "none", "Invalid parent operation id." },
                 { LII_TYPE_STEP, "Step", "charge", "c", "" } };
    lii_update u;
    size_t i;

    ck_assert_str_eq(send_one(LII_TYPE_CONTEXT, LII_ACT_START, "c"), "");
    ck_assert_str_eq(send_one(LII_TYPE_CONTEXT, LII_ACT_START, "d"), "");
    u = update(LII_TYPE_STEP, LII_ACT_START, "s");
    u.sub_type = LII_S("Step");
    u.name = LII_S("charge");
    u.parent_id = LII_S("c");
    ck_assert_str_eq(send(&u, 1), "");
    for (i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        u = update(rows[i].type, LII_ACT_SUCCEED, "s");
        u.sub_type = lii_slice(rows[i].sub_type, LI_Z);
        u.name = lii_slice(rows[i].name, LI_Z);
        u.parent_id = lii_slice(rows[i].parent, LI_Z);
        ck_assert_str_eq(send(&u, 1), rows[i].said);
    }
}
END_TEST

START_TEST(test_dur_50_a_failure_has_no_payload_and_a_success_no_error)
{
    lii_update u = update(LII_TYPE_STEP, LII_ACT_FAIL, "a");

    u.payload = LII_S("1");
    ck_assert_str_eq(send(&u, 1), "Cannot provide a Payload for FAIL action.");
    u = update(LII_TYPE_STEP, LII_ACT_SUCCEED, "a");
    u.error = LII_S("{}");
    ck_assert_str_eq(send(&u, 1), "Cannot provide an Error for SUCCEED action.");
    u = update(LII_TYPE_STEP, LII_ACT_RETRY, "a");
    u.payload = LII_S("1");
    u.error = LII_S("{}");
    ck_assert_str_eq(send(&u, 1), "Cannot provide both error and payload to RETRY a STEP.");
}
END_TEST

START_TEST(test_dur_51_each_end_of_an_attempt_counts_it)
{
    lii_update u = update(LII_TYPE_STEP, LII_ACT_RETRY, "a");
    const lii_operation *o;

    u.payload = LII_S("7"); /* the state of a condition that is polled */
    ck_assert_str_eq(send(&u, 1), "");
    o = lii_operation_find(&x, LII_S("a"));
    ck_assert_uint_eq(o->attempt, 1);
    ck_assert_int_eq(o->state, LII_IS_PENDING);
    now_ms += 10000;
    run_timers();
    ck_assert_int_eq(o->state, LII_IS_READY);
    ck_assert(lii_slice_is(o->result, "7"));
    ck_assert_str_eq(send_one(LII_TYPE_STEP, LII_ACT_START, "a"), "");
    ck_assert_str_eq(send_one(LII_TYPE_STEP, LII_ACT_SUCCEED, "a"), "");
    ck_assert_uint_eq(o->attempt, 2);
}
END_TEST

/* Texts as the service's model has them: one that is refused there is refused here. */
START_TEST(test_dur_52_ids_names_and_sub_types_have_their_lengths_and_signs)
{
    static const char id[] = "Id must have 1 to 64 characters of [a-zA-Z0-9-_].";
    static const char name[] = "Name must have 1 to 256 characters.";
    static const char sub_type[] = "SubType must have 1 to 32 characters of [a-zA-Z0-9-_].";
    static const char tenant[] = "TenantId must be 1 to 256 characters matching [a-zA-Z0-9._:/=+-@ ].";
    static char long_text[258];
    const struct {
        size_t member, len;
        const char *text, *said;
    } rows[] = { { offsetof(lii_update, id), 0, NULL, id },
                 { offsetof(lii_update, id), 0, "", id },
                 { offsetof(lii_update, id), 65, long_text, id },
                 { offsetof(lii_update, id), LI_Z, "a b", id },
                 { offsetof(lii_update, id), LI_Z, "a.b", id },
                 { offsetof(lii_update, name), 0, "", name },
                 { offsetof(lii_update, name), 257, long_text, name },
                 { offsetof(lii_update, sub_type), 33, long_text, sub_type },
                 { offsetof(lii_update, sub_type), LI_Z, "a b", sub_type },
                 { offsetof(lii_update, tenant), 257, long_text, tenant },
                 { offsetof(lii_update, tenant), LI_Z, "a*b", tenant },
                 { offsetof(lii_update, id), 64, long_text, "" },
                 { offsetof(lii_update, name), 256, long_text, "" },
                 { offsetof(lii_update, name), LI_Z, "\xC3\xA9", "" }, /* of a handler in C */
                 { offsetof(lii_update, sub_type), 32, long_text, "" },
                 { offsetof(lii_update, tenant), LI_Z, "a._:/=+-@ 9", "" } };
    lii_update u;
    char each[16];
    size_t i;

    memset(long_text, 'x', sizeof long_text);
    for (i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        li_slice text = lii_slice(rows[i].text, rows[i].len);

        snprintf(each, sizeof each, "%zu", i);
        u = update(LII_TYPE_STEP, LII_ACT_START, each);
        memcpy((char *)&u + rows[i].member, &text, sizeof text);
        ck_assert_msg(strcmp(send(&u, 1), rows[i].said) == 0, "row %zu: %s", i, err.text);
    }
}
END_TEST

START_TEST(test_dur_53_an_execution_has_at_most_3000_operations)
{
    char id[16];
    int i;

    for (i = 0; i < 3000; i++) {
        snprintf(id, sizeof id, "%d", i);
        ck_assert_str_eq(send_one(LII_TYPE_STEP, LII_ACT_SUCCEED, id), "");
    }
    ck_assert_str_eq(send_one(LII_TYPE_STEP, LII_ACT_SUCCEED, "one-more"),
                     "An execution can have at most 3000 operations.");
    ck_assert_uint_eq(x.n, 3000);
}
END_TEST

START_TEST(test_dur_60_dur_61_timers_end_in_their_order_and_not_before)
{
    lii_update u = update(LII_TYPE_WAIT, LII_ACT_START, "long");

    u.seconds = 20;
    ck_assert_str_eq(send(&u, 1), "");
    ck_assert_str_eq(send_one(LII_TYPE_WAIT, LII_ACT_START, "short"), "");
    ck_assert_uint_eq(lii_timers_next(&x), now_ms + 10000);
    now_ms += 9999;
    run_timers();
    ck_assert_int_eq(lii_operation_find(&x, LII_S("short"))->state, LII_IS_STARTED);
    now_ms += 1;
    run_timers();
    ck_assert_int_eq(lii_operation_find(&x, LII_S("short"))->state, LII_IS_SUCCEEDED);
    ck_assert_int_eq(lii_operation_find(&x, LII_S("long"))->state, LII_IS_STARTED);
    ck_assert_uint_eq(lii_timers_next(&x), now_ms + 10000);
}
END_TEST

START_TEST(test_dur_30_the_whole_has_a_time_out_of_its_own)
{
    lii_update u = update(LII_TYPE_WAIT, LII_ACT_START, "w");

    u.seconds = 200000;
    ck_assert_str_eq(send(&u, 1), "");
    ck_assert_uint_eq(lii_timers_next(&x), now_ms + 86400000);
    now_ms += 86400000;
    run_timers();
    ck_assert_int_eq(x.status, LI_DURABLE_TIMED_OUT);
    ck_assert_int_eq(lii_operation_find(&x, LII_S("w"))->state, LII_IS_STARTED);
}
END_TEST

START_TEST(test_rows_of_events_give_back_what_was_written_and_refuse_any_other)
{
    li_durable_event e = LII_EVENT_INIT, back;
    lii_buf row;
    size_t len;

    e.kind = LI_DURABLE_STEP_FAILED;
    e.time_ms = UINT64_C(1) << 60;
    e.seconds = 127;
    e.attempt = 128;
    e.id = LII_S("1");
    e.payload = lii_slice("", 0);
    lii_buf_init(&row, &lii_malloc_allocator);
    lii_event_row_write(&row, &e);
    ck_assert_int_eq(lii_event_row_read(lii_slice(row.data, row.len), &back), 0);
    ck_assert(back.time_ms == e.time_ms && back.seconds == 127 && back.attempt == 128);
    ck_assert(lii_slice_is(back.id, "1") && back.payload.ptr && back.payload.len == 0 && !back.error.ptr);
    for (len = 0; len < row.len; len++)
        ck_assert_int_eq(lii_event_row_read(lii_slice(row.data, len), &back), -1);
    lii_buf_fini(&row);
}
END_TEST

START_TEST(test_dur_110_rows_of_older_builds_are_read)
{
    /* seven numbers, and always ten texts */
    static const char old[] = "\x0A\x05\0\x07\0\0\0\0\x02"
                              "1\0\0\0\0\0\0\0\0";

    ck_assert_int_eq(lii_row_read(&x, lii_slice(old, sizeof old)), LI_OK);
    ck_assert_uint_eq(x.n, 1);
    ck_assert(x.operations[0]->type == LII_TYPE_WAIT && x.operations[0]->due_ms == 7005 &&
              lii_slice_is(x.operations[0]->id, "1"));
}
END_TEST

/* One that has begun, and whose first event is in a row that nothing joins. */
static void begin_stored(void)
{
    lii_execution_fini(&x);
    set_up();
    x.unwritten = x.last;
    x.n_written = x.n_events;
}

START_TEST(test_dur_110_events_join_the_last_row_while_it_is_short)
{
    li_durable_event e = LII_EVENT_INIT;
    lii_events events;
    size_t len, n = 0;
    lii_row row;
    lii_buf out;

    begin_stored();
    lii_buf_init(&out, &lii_malloc_allocator);
    e.kind = LI_DURABLE_STEP_SUCCEEDED;
    e.id = LII_S("1");
    e.payload = LII_S("1234567890");
    do {
        lii_events_init(&events, &lii_malloc_allocator);
        ck_assert_int_eq(lii_events_add(&events, &e), LI_OK);
        lii_buf_clear(&out);
        row = lii_row_write(&x, &events, 1, &out);
        lii_events_fini(&events);
        if (row.number == 1) /* as the next life reads it */
            begin_stored();
        for (len = 0; n == 0 && len < out.len; len++)
            ck_assert_int_eq(lii_row_read(&x, lii_slice(out.data, len)), LI_E_CORRUPT);
        ck_assert_int_eq(lii_row_read(&x, lii_slice(out.data, out.len)), LI_OK);
        ck_assert_uint_eq(x.n_events, 2 + n++);
    } while (row.number == 1);
    ck_assert_uint_gt(n, 5);
    ck_assert_uint_eq(row.number, n);
    /* said, and not written yet */
    ck_assert_int_eq(lii_execution_add(&x, lii_slice(out.data + 5, out.len - 5)), LI_OK);
    lii_buf_clear(&out);
    ck_assert_uint_gt(lii_row_write(&x, &(lii_events){ .n = 0 }, 1, &out).len, 0);
    x.unwritten = x.last;
    ck_assert_uint_eq(lii_row_write(&x, &(lii_events){ .n = 0 }, 1, &out).len, 0);
    lii_buf_fini(&out);
}
END_TEST

START_TEST(test_dur_110_an_event_that_was_given_is_taken_in_as_it_will_be_read)
{
    static const size_t lengths[] = { 0, 1, 126, 127, 128, 16382, 16383, 16384, 70000 };
    char *text = malloc(70000);
    size_t i;

    for (i = 0; i < sizeof lengths / sizeof lengths[0]; i++) {
        li_durable_event e = LII_EVENT_INIT;
        const lii_operation *o;
        lii_events events;

        memset(text, 'a', 70000);
        lii_events_init(&events, &lii_malloc_allocator);
        e.kind = LI_DURABLE_STEP_SUCCEEDED;
        e.time_ms = now_ms;
        e.id = lii_slice("123456789" + i, 1);
        e.name = lii_slice(text, lengths[i]);
        e.payload = lii_slice(text, lengths[sizeof lengths / sizeof lengths[0] - 1 - i]);
        ck_assert_int_eq(lii_events_add(&events, &e), LI_OK);
        ck_assert_int_eq(lii_execution_take(&x, &events), LI_OK);
        lii_events_fini(&events);
        memset(text, 'b', 70000); /* the caller's */
        o = lii_operation_find(&x, lii_slice("123456789" + i, 1));
        ck_assert(o && lii_slice_is(o->id, (char[]){ (char)('1' + i), '\0' }));
        ck_assert(o->name.ptr && !o->sub_type.ptr && !o->parent_id.ptr && !o->error.ptr);
        ck_assert_uint_eq(o->name.len, lengths[i]);
        ck_assert_uint_eq(o->result.len, e.payload.len);
        ck_assert(!memchr(o->name.ptr, 'b', o->name.len) && !memchr(o->result.ptr, 'b', o->result.len));
        ck_assert(o->result.len == 0 || (o->result.ptr[0] == 'a' && o->result.ptr[o->result.len - 1] == 'a'));
    }
    free(text);
}
END_TEST

Suite *suite_execution_rules(void);
Suite *suite_execution_rules(void)
{
    const TTest *const tests[] = { test_dur_47_an_action_is_taken_from_the_states_that_the_table_names,
                                   test_dur_47_options_that_an_action_needs_are_asked_for,
                                   test_dur_48_an_id_occurs_once_in_a_batch_or_starts_and_ends,
                                   test_dur_49_what_an_operation_is_never_changes,
                                   test_dur_50_a_failure_has_no_payload_and_a_success_no_error,
                                   test_dur_51_each_end_of_an_attempt_counts_it,
                                   test_dur_52_ids_names_and_sub_types_have_their_lengths_and_signs,
                                   test_dur_53_an_execution_has_at_most_3000_operations,
                                   test_dur_60_dur_61_timers_end_in_their_order_and_not_before,
                                   test_dur_30_the_whole_has_a_time_out_of_its_own,
                                   test_rows_of_events_give_back_what_was_written_and_refuse_any_other,
                                   test_dur_110_rows_of_older_builds_are_read,
                                   test_dur_110_events_join_the_last_row_while_it_is_short,
                                   test_dur_110_an_event_that_was_given_is_taken_in_as_it_will_be_read };

    return suite_of("execution_rules", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}
