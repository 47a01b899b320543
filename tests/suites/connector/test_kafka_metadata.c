/* test_kafka_metadata.c - the format in which a consumer commits its finished records, against a model of a partition. */
#include <stdlib.h>

#include "base/slice.h"
#include "connector/kafka/metadata.h"
#include "support/fixture.h"

enum { RECORDS = 5000, PLACE = 77 };

static lii_metadata written, found;
static lii_buf text;
static lii_gap records[RECORDS];
static int is_finished[RECORDS];

static int read_back(uint32_t place, int64_t offset)
{
    lii_metadata_begin(&found, place, offset);
    return lii_metadata_read(&found, (li_slice){ text.data, text.len });
}

/* Key 0 is no key. The records of any other finish in order. */
static void make_partition(unsigned seed)
{
    static const int keys[] = { 1, 3, 200, RECORDS };
    static const int odds[] = { 2, 30, 2000 };
    char is_blocked[RECORDS] = { 0 };
    int64_t offset = (int64_t)seed << (seed % 50);

    srand(seed);
    for (int i = 0; i < RECORDS; i++) {
        int key = rand() % keys[seed % 4];
        int fails = i == 0 || (rand() % odds[seed % 3] == 0 && !is_blocked[key]);

        offset += rand() % 20 ? 1 : 1 + rand();
        records[i] = (lii_gap){ .offset = offset, .key = (uint32_t)key * 2654435761u };
        if (fails && seed % 5)
            records[i].past =
                (lii_record_past){ (uint32_t)rand() % 300, (uint8_t)(rand() % 16), (uint8_t)(rand() % 4), 0 };
        is_finished[i] = !fails && !is_blocked[key];
        is_blocked[key] = key != 0 && !is_finished[i];
    }
}

static void write_partition(void)
{
    lii_metadata_begin(&written, PLACE, records[0].offset);
    for (int i = 0; i < RECORDS && (is_finished[i] || lii_metadata_add(&written, records[i])); i++)
        written.last = records[i].offset;
    lii_buf_init(&text, &lii_malloc_allocator);
    lii_metadata_write(&written, &text);
}

START_TEST(test_exactly_the_finished_records_are_skipped)
{
    for (unsigned seed = 0; seed < 240; seed++) {
        make_partition(seed);
        write_partition();
        ck_assert_uint_le(text.len + LII_TOPIC_TAG_LEN, LII_METADATA_MOST);
        ck_assert(written.last == records[RECORDS - 1].offset || written.n_gaps > 300);
        ck_assert(read_back(PLACE, records[0].offset));
        for (int i = 0; i < RECORDS; i++) {
            lii_gap record = { .offset = records[i].offset, .key = records[i].key };
            int is_covered = record.offset <= written.last;
            int is_compacted = seed >= 120 && rand() % 3 == 0;
            lii_record_past past = is_covered ? records[i].past : record.past;

            if (is_compacted)
                continue;
            if (lii_metadata_is_finished(&found, &record) != (is_finished[i] && is_covered))
                ck_abort_msg("seed %u: record %d has the wrong state", seed, i);
            if (record.past.attempts != past.attempts || record.past.interruptions != past.interruptions ||
                record.past.crashes != past.crashes)
                ck_abort_msg("seed %u: record %d has the wrong past", seed, i);
        }
        lii_buf_fini(&text);
    }
}
END_TEST

START_TEST(test_a_moved_damaged_or_shortened_text_is_void)
{
    make_partition(2);
    write_partition();
    ck_assert(!read_back(PLACE + 1, written.offset));
    ck_assert(!read_back(PLACE, written.offset - 1));
    for (size_t i = 0; i + 4 < text.len; i++) {
        text.data[i] ^= 1;
        ck_assert(!read_back(PLACE, written.offset));
        text.data[i] ^= 1;
    }
    for (text.len -= 3; text.len > 0; text.len--)
        ck_assert(!read_back(PLACE, written.offset));
    lii_buf_fini(&text);
}
END_TEST

/* Later releases must read this text, which was encoded from the description in metadata.h. */
START_TEST(test_version_1_stays_readable)
{
    lii_gap record = { .offset = 1002, .key = lii_metadata_key((li_slice){ "ann", 3 }) };
    static const char stored[] = "li1:2QQB782rAAvdUTWUyQIAPyRM";

    lii_metadata_begin(&found, PLACE, 1000);
    ck_assert(lii_metadata_read(&found, (li_slice){ stored, sizeof stored - 1 }));
    ck_assert(found.is_open && found.last == 1299 && found.fingerprint == 0xABCDEF01);
    ck_assert(!lii_metadata_is_finished(&found, &record));
    ck_assert(record.past.attempts == 5 && record.past.interruptions == 2 && record.past.crashes == 1);
    record.offset++;
    ck_assert(!lii_metadata_is_finished(&found, &record));
    record.key++;
    ck_assert(lii_metadata_is_finished(&found, &record));
}
END_TEST

START_TEST(test_a_topic_tag_follows_the_text_or_stands_alone)
{
    li_slice plain = LII_S("li1:2QQB782rAAvdUTWUyQIAPyRM");
    li_slice tagged = LII_S("li1:2QQB782rAAvdUTWUyQIAPyRM@0000004dfffffffffffffffe");
    char tag[LII_TOPIC_TAG_LEN + 1];

    lii_topic_tag_write(tag, 77, -2);
    ck_assert_str_eq(tag, tagged.ptr + plain.len);
    ck_assert_int_eq(lii_topic_tag_read(lii_slice(tag, LI_Z), 77), -2);
    ck_assert_int_eq(lii_topic_tag_read(tagged, 77), -2);
    ck_assert_int_eq(lii_topic_tag_read(tagged, 78), 0);
    ck_assert_int_eq(lii_topic_tag_read(plain, 77), 0);
    ck_assert_uint_eq(lii_topic_tag_remove(lii_slice(tag, LI_Z)).len, 0);
    ck_assert_uint_eq(lii_topic_tag_remove(tagged).len, plain.len);
    ck_assert_uint_eq(lii_topic_tag_remove(plain).len, plain.len);
    lii_metadata_begin(&found, PLACE, 1000);
    ck_assert(!lii_metadata_read(&found, tagged)); /* as 0.9 reads it */
}
END_TEST

Suite *suite_kafka_metadata(void);
Suite *suite_kafka_metadata(void)
{
    Suite *suite = suite_create("kafka_metadata");
    TCase *tcase = tcase_create("format");

    tcase_add_test(tcase, test_exactly_the_finished_records_are_skipped);
    tcase_add_test(tcase, test_a_moved_damaged_or_shortened_text_is_void);
    tcase_add_test(tcase, test_version_1_stays_readable);
    tcase_add_test(tcase, test_a_topic_tag_follows_the_text_or_stands_alone);
    suite_add_tcase(suite, tcase);
    return suite;
}
