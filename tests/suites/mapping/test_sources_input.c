/* test_sources_input.c - what comes of records and places that are not as they should be: a row each, of a local
 * stream. Behind each comes a good record, which has to arrive. */
#define TIMEOUT_MS 30000
#include "support/fixture.h"

#include <lambdainvoke/pattern.h>
#include <lambdainvoke/sources.h>

static world w;
static li_local_stream *stream;
static li_local_queue *dead;
static char seen[400]; /* the data of records, in base64, or how long it is */

static int32_t see(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *at = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    while ((at = strstr(at, "\"data\":\"")) != NULL) {
        size_t n = strcspn(at += 8, "\""), end = strlen(seen);

        if (n > 20)
            snprintf(seen + end, sizeof seen - end, "%zu ", n);
        else
            snprintf(seen + end, sizeof seen - end, "%.*s ", (int)n, at);
    }
    return LI_DONE;
}

static const char not_utf8[] = "\xff\xfe", json[] = "{\"a\":1}";

static const struct {
    const char *what, *data;
    size_t len;
    const char *filter; /* NULL: none */
    const char *seen;   /* "Z29vZA==" is the good one */
    int n_dead;
    uint32_t retention_ms, wait_s; /* before the mapping is made */
} table[] = {
    { "nothing at all", "", 0, NULL, " Z29vZA== ", 0, 0, 0 },
    { "no UTF-8", not_utf8, 2, NULL, "//4= Z29vZA== ", 0, 0, 0 },
    { "a NUL", "\0", 1, NULL, "AA== Z29vZA== ", 0, 0, 0 },
    { "no JSON under a filter of JSON", "{", 1, "[{\"data\":{\"a\":[1]}}]", "", 0, 0, 0 },
    { "JSON under a filter", json, 7, "[{\"data\":{\"a\":[1]}}]", "eyJhIjoxfQ== ", 0, 0, 0 },
    { "an event of over 6 MiB", NULL, 5000000, NULL, "Z29vZA== ", 1, 0, 0 }, /* ESM-52 */
    { "as much as an event may have", NULL, 4000000, NULL, "5333336 Z29vZA== ", 0, 0, 0 },
    { "one that was trimmed before it was read", "x", 1, NULL, "Z29vZA== ", 0, 1000, 3600 },
    { "a clock that jumps", "x", 1, NULL, "eA== Z29vZA== ", 0, 0, 3600 },
};

START_TEST(test_esm_52_bad_records_hold_up_nobody)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    char *large = table[_i].data ? NULL : calloc(1, table[_i].len);

    world_new(&w);
    seen[0] = '\0';
    dead = add_queue(w.engine, "dead");
    add_function(w.engine, "see", see, NULL);
    options.name = li_z("in");
    if (table[_i].retention_ms)
        options.retention_ms = table[_i].retention_ms;
    ck_assert_int_eq(li_local_stream_new(w.engine, &options, &stream, NULL), LI_OK);
    ck_assert_int_eq(li_local_stream_put(stream, "k", 1, large ? large : table[_i].data, table[_i].len, NULL), LI_OK);
    free(large);
    advance_s(&w, table[_i].wait_s);
    spec.source_arn = li_z(li_local_stream_get_arn(stream));
    spec.function = li_z("see");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.max_attempts = 2;
    spec.on_failure = li_z(QUEUE "dead");
    spec.batch_size = 1;
    if (table[_i].filter) {
        spec.filters = li_z(table[_i].filter);
        spec.filtering = li_pattern_filter_ops();
    }
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_local_stream_put(stream, "k", 1, "good", 4, NULL), LI_OK);
    advance_s(&w, 60);
    ck_assert_msg(strcmp(seen, table[_i].seen) == 0, "%s: %s", table[_i].what, seen);
    ck_assert_uint_eq(li_local_queue_count(dead), (uint64_t)table[_i].n_dead);
    world_free(&w);
}
END_TEST

Suite *suite_sources_input(void);
Suite *suite_sources_input(void)
{
    Suite *s = suite_create("sources_input");
    TCase *t = tcase_create("records");

    tcase_add_loop_test(t, test_esm_52_bad_records_hold_up_nobody, 0, sizeof table / sizeof table[0]);
    suite_add_tcase(s, t);
    return s;
}
