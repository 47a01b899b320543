/* fuzz_kafka_metadata.c - reads any bytes as the metadata of a Kafka commit, and as its fields with a correct checksum. No gap and
 * no record outside the covered offsets counts as finished. */
#include "ask.h"
#include "base/base64.h"
#include "connector/kafka/metadata.h"

enum { PLACE = 77, OFFSET = 1000 };

static void check_text(li_slice text)
{
    static lii_metadata m;

    lii_metadata_begin(&m, PLACE, OFFSET);
    if (!lii_metadata_read(&m, text))
        return;
    MUST(!lii_metadata_is_finished(&m, &(lii_gap){ .offset = OFFSET - 1 }));
    for (uint32_t i = 0; i < m.n_gaps; i++) {
        MUST(m.gaps[i].offset >= OFFSET && m.gaps[i].offset <= m.last);
        MUST(!lii_metadata_is_finished(&m, &(lii_gap){ .offset = m.gaps[i].offset }));
    }
    MUST(!lii_metadata_is_finished(&m, &(lii_gap){ .offset = m.last + 1 }));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    li_slice input = { (const char *)data, size };
    uint32_t checksum = lii_metadata_hash(lii_metadata_hash_number(PLACE, OFFSET), input);
    lii_buf bytes, text;

    check_text(input);
    lii_buf_init(&bytes, &lii_malloc_allocator);
    lii_buf_init(&text, &lii_malloc_allocator);
    lii_buf_add(&bytes, data, size);
    for (int i = 0; i < 4; i++)
        lii_buf_add_byte(&bytes, (char)(checksum >> (8 * i)));
    lii_buf_add_z(&text, LII_METADATA_PREFIX);
    lii_base64(&text, bytes.data, bytes.len);
    check_text((li_slice){ text.data, text.len });
    lii_buf_fini(&bytes);
    lii_buf_fini(&text);
    return 0;
}
