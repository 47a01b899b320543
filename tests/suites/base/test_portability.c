/* test_portability.c - behaviour that differs between C libraries and processors unless the library takes care of it.
 * `make check-platforms` runs it with the POSIX backend and with NEON too. */
#include <pthread.h>

#include "base/os.h"
#include "base/time.h"
#include "json/plain.h"
#include "support/fixture.h"

static int32_t use_a_large_stack(li_invocation *invocation, void *environment, void *user)
{
    volatile char locals[4 << 20];
    size_t i;

    (void)environment, (void)user;
    for (i = sizeof locals; i > 0; i -= 1024)
        locals[i - 1] = '1';
    return li_invocation_respond(invocation, locals[1023] == '1' ? "1" : "0", 1) == LI_OK ? LI_DONE : LI_FAILED;
}

START_TEST(test_a_worker_has_a_large_stack_where_the_default_is_small)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    pthread_attr_t small;
    li_engine *engine;

    ck_assert_int_eq(pthread_attr_init(&small), 0);
    ck_assert_int_eq(pthread_attr_setstacksize(&small, 128 << 10), 0);
    ck_assert_int_eq(pthread_setattr_default_np(&small), 0);
    pthread_attr_destroy(&small);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    spec.name = li_z("large");
    spec.handler = use_a_large_stack;
    spec.run_on = LI_RUN_WORKER;
    spec.timeout_ms = 60000;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 1, NULL), LI_OK);
    ck_assert_int_eq(li_invoke(engine, "large", LI_Z, "{}", LI_Z, NULL, &result, NULL), LI_OK);
    ck_assert_mem_eq(result.payload, "1", 1);
    li_invoke_result_fini(&result);
    ck_assert_int_eq(li_engine_stop(engine, 20000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

START_TEST(test_the_vector_masks_agree_with_the_bytes_at_every_position)
{
    unsigned char block[16];
    unsigned at, c, wrong = 0;

    for (at = 0; at < 16 && LII_JSON_WIDE; at++)
        for (c = 0; c < 256; c++) {
            memset(block, 'x', sizeof block);
            block[at] = (unsigned char)c;
            wrong += lii_json_special16(block) != (unsigned)!lii_json_is_plain(block[at]) << at;
            wrong += lii_json_digits16(block) != (unsigned)(c >= '0' && c <= '9') << at;
            wrong += lii_json_equal16(block, '.') != (unsigned)(c == '.') << at;
            wrong += lii_json_ink16(block) != (0xFFFFu ^ (unsigned)(c == ' ') << at);
        }
    ck_assert_uint_eq(wrong, 0);
#if defined __x86_64__ || defined __AARCH64EL__
    ck_assert_int_eq(LII_JSON_WIDE, 1);
#endif
}
END_TEST

START_TEST(test_the_string_functions_agree_with_those_of_the_c_library)
{
    static const char text[] = "abaabAab\0aab";
    size_t len, from, n, wrong = 0;
    char copy[8], *start = lii_strndup(text, 3);

    for (len = 0; len < sizeof text; len++)
        for (from = 0; from < sizeof text; from++) {
            for (n = 0; from + n <= sizeof text; n++)
                wrong += lii_memmem(text, len, text + from, n) != memmem(text, len, text + from, n);
            wrong += lii_memrchr(text, text[from], len) != memrchr(text, text[from], len);
            wrong += lii_strcasestr(text + len, text + from) != strcasestr(text + len, text + from);
        }
    ck_assert_uint_eq(wrong, 0);
    ck_assert_ptr_eq(lii_stpcpy(copy, start), copy + 3);
    ck_assert_str_eq(copy, "aba");
    free(start);
}
END_TEST

START_TEST(test_a_date_becomes_the_seconds_that_it_was_made_of)
{
    lii_date date;
    int64_t seconds, back = 0, wrong = 0;

    for (seconds = 0; seconds < INT64_C(253402300800); seconds += 86400 * 37 + 3661) {
        lii_date_read((uint64_t)seconds * 1000, &date);
        wrong += lii_date_seconds(&date, &back) != 0 || back != seconds;
    }
    ck_assert_int_eq(wrong, 0);
    date = (lii_date){ .year = 1969, .month = 12, .day = 31 };
    ck_assert(lii_date_seconds(&date, &back) == 0 && back == -86400);
    date.month = 13;
    ck_assert_int_eq(lii_date_seconds(&date, &back), -1);
}
END_TEST

Suite *suite_portability(void)
{
    Suite *suite = suite_create("portability");
    TCase *t = tcase_create("portability");

    tcase_add_test(t, test_a_worker_has_a_large_stack_where_the_default_is_small);
    tcase_add_test(t, test_the_vector_masks_agree_with_the_bytes_at_every_position);
    tcase_add_test(t, test_the_string_functions_agree_with_those_of_the_c_library);
    tcase_add_test(t, test_a_date_becomes_the_seconds_that_it_was_made_of);
    suite_add_tcase(suite, t);
    return suite;
}
