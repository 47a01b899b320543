/* test_sqlite_machines.c - queue files and the machine that wrote them: checksums and byte order. */
#include "storage/sqlite/sqlite.h"
#include "support/numbered.h"

START_TEST(test_the_processors_checksum_is_that_of_the_table)
{
    static lii_crc_table table;
    unsigned char data[80];
    size_t from, len, wrong = 0;

    lii_crc_init(&table);
    ck_assert(table.is_in_processor || !lii_os_has_arm_crc());
    ck_assert_uint_eq(lii_crc(&table, 0, "123456789", 9), 0xE3069283);
    for (len = 0; len < sizeof data; len++)
        data[len] = (unsigned char)(len * 167 + 13);
    for (from = 0; from < 8; from++)
        for (len = 0; from + len <= sizeof data; len++)
            wrong += lii_crc(&table, 7, data + from, len) != lii_crc_by_words(&table.words, 7, data + from, len);
    ck_assert_uint_eq(wrong, 0);
}
END_TEST

static void swap_byte_order(const char *path)
{
    sqlite3 *db;

    ck_assert_int_eq(sqlite3_open(path, &db), SQLITE_OK);
    ck_assert_int_eq(
        lii_sq_run(db, "UPDATE meta SET value = CASE CAST(value AS TEXT) WHEN 'big' THEN 'little' ELSE 'big' END "
                       "WHERE key = 'byte_order'"),
        LI_OK);
    ck_assert_int_eq(sqlite3_changes(db), 1);
    sqlite3_close(db);
}

START_TEST(test_a_file_of_the_other_byte_order_is_refused)
{
    li_error err = LI_ERROR_INIT;
    li_queue q;

    ck_assert_int_eq(count_file(1), 0);
    swap_byte_order(file_of(1, ""));
    ck_assert_int_eq(open_path(file_of(1, ""), &q, &err), LI_E_NOTSUP);
    check_contains(err.text, "little-endian");
    check_contains(err.text, "big-endian");
    ck_assert_int_eq(li_sqlite_check(file_of(1, ""), LI_Z, NULL, NULL, NULL, &err), LI_E_NOTSUP);
    swap_byte_order(file_of(1, ""));
    ck_assert_int_eq(count_file(1), 0);
}
END_TEST

Suite *suite_sqlite_machines(void)
{
    Suite *suite = suite_create("sqlite_machines");
    TCase *t = tcase_create("machines");

    tcase_add_checked_fixture(t, set_up, tear_down_place);
    tcase_add_test(t, test_the_processors_checksum_is_that_of_the_table);
    tcase_add_test(t, test_a_file_of_the_other_byte_order_is_refused);
    suite_add_tcase(suite, t);
    return suite;
}
