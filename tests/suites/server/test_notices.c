/* test_notices.c - the server logs each notice once, however many others it has logged before. */
#include <check.h>
#include <stdio.h>

#include "base/notices.h"

static notice_set set;

static void set_up(void)
{
    memset(&set, 0, sizeof set);
}

/* Adds the notices with the numbers from first to before end, and returns how many of them were new. */
static int add_range(int first, int end)
{
    char text[60];
    int i, n_new = 0;

    for (i = first; i < end; i++) {
        snprintf(text, sizeof text, "function %d imports a file outside its code", i);
        n_new += notices_add(&set, text);
    }
    return n_new;
}

START_TEST(test_a_notice_for_each_of_a_thousand_functions_is_new_only_once)
{
    ck_assert_int_eq(add_range(0, 1000), 1000);
    ck_assert_int_eq(add_range(0, 1000), 0);
}
END_TEST

START_TEST(test_a_full_set_forgets_its_oldest_notice_and_remembers_the_new_one)
{
    ck_assert_int_eq(add_range(0, MAX_NOTICES + 1), MAX_NOTICES + 1);
    ck_assert_int_eq(add_range(1, MAX_NOTICES + 1), 0);
    ck_assert_int_eq(add_range(0, 1), 1);
}
END_TEST

Suite *suite_notices(void);
Suite *suite_notices(void)
{
    Suite *s = suite_create("notices");
    TCase *t = tcase_create("set");

    tcase_add_checked_fixture(t, set_up, NULL);
    tcase_add_test(t, test_a_notice_for_each_of_a_thousand_functions_is_new_only_once);
    tcase_add_test(t, test_a_full_set_forgets_its_oldest_notice_and_remembers_the_new_one);
    suite_add_tcase(s, t);
    return s;
}
