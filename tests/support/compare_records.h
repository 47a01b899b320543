/* compare_records.h - runs same_records.h on a connector's mapping, for the suites of connector/. */
#ifndef TESTS_SUPPORT_COMPARE_RECORDS_H
#define TESTS_SUPPORT_COMPARE_RECORDS_H

#include <poll.h>

#include "base/random.h"
#include "support/fixture.h"
#include "support/same_records.h"

typedef struct comparison {
    unsigned left_out; /* SAME_BUT_* */
    size_t n_records, n_headers;
    char route[40]; /* EXCHANGE/ROUTING_KEY of the last record that had them */
} comparison;

static inline size_t random_below(lii_random *random, size_t limit)
{
    return (size_t)(lii_random_u64(random) % limit);
}

/* Returns the length, which may be 0. */
static inline size_t random_bytes(lii_random *random, char *out, size_t size)
{
    size_t len = random_below(random, size);

    for (size_t i = 0; i < len; i++)
        out[i] = (char)lii_random_u64(random);
    return len;
}

static inline int32_t compare_batch(li_invocation *invocation, void *environment, void *user)
{
    comparison *c = user;
    const char *difference = same_records_differ(invocation, c->left_out);
    const li_batch_record *record;

    (void)environment;
    ck_assert_msg(!difference, "%s", difference);
    while ((record = li_batch_next(invocation)) != NULL) {
        c->n_records++;
        c->n_headers += record->n_headers;
        if (record->exchange.ptr)
            snprintf(c->route, sizeof c->route, "%s/%s", record->exchange.ptr, record->routing_key.ptr);
    }
    return LI_DONE;
}

static inline void compare_records(world *in, li_mapping_spec *spec, comparison *c, size_t n_records)
{
    li_error error = LI_ERROR_INIT;

    ck_assert_int_eq(same_records_register(in->engine), LI_OK);
    add_function(in->engine, "compare", compare_batch, c);
    spec->function = li_z("compare");
    ck_assert_msg(li_mapping_create(in->engine, spec, NULL, &error) == LI_OK, "%s", error.text);
    for (int i = 0; i < 20000 && c->n_records < n_records; i++) {
        ck_assert_int_eq(li_clock_advance(in->clock, 10 * LI_MS_NS, NULL), LI_OK);
        poll(NULL, 0, 1);
    }
    ck_assert_uint_eq(c->n_records, n_records);
}

#endif
