/* metadata.c - writes and reads the format of metadata.h, for progress.c, resume.c and topic_id.c. It does no I/O. */
#include "connector/kafka/metadata.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/slice.h"

enum { PREFIX_LEN = sizeof LII_METADATA_PREFIX - 1, WORD = 4, NUMBER_MOST = 10 };
enum { BYTES_MOST = (LII_METADATA_MOST - PREFIX_LEN) / 4 * 3 };
enum { GAP_BYTES_MOST = (LII_METADATA_MOST - PREFIX_LEN - LII_TOPIC_TAG_LEN) / 4 * 3 - NUMBER_MOST - 2 * WORD };
enum { ID_DIGITS = 16 };
enum { HAS_KEY = 1, HAS_PAST = 2, INTERRUPTIONS_MOST = 15, CRASHES_MOST = 3 };

_Static_assert(BYTES_MOST / (1 + WORD) < LII_GAP_KEYS, "the set of keys never fills up");

/* ---- hashes. They are stored, so they must never change: FNV-1a, with its basis applied on both sides */

uint32_t lii_metadata_hash(uint32_t hash, li_slice bytes)
{
    static const uint32_t basis = 2166136261u;

    hash ^= basis;
    for (size_t i = 0; i < bytes.len; i++)
        hash = (hash ^ (unsigned char)bytes.ptr[i]) * 16777619u;
    return hash ^ basis;
}

static char *put_number(char *at, uint64_t number)
{
    for (; number >= 128; number >>= 7)
        *at++ = (char)(number % 128 + 128);
    *at++ = (char)number;
    return at;
}

uint32_t lii_metadata_hash_number(uint32_t hash, int64_t number)
{
    char bytes[NUMBER_MOST];
    const char *end = put_number(bytes, (uint64_t)number);

    return lii_metadata_hash(hash, lii_piece(bytes, (size_t)(end - bytes)));
}

uint32_t lii_metadata_key(li_slice key)
{
    uint32_t hash = lii_metadata_hash(0, key);

    return key.ptr && hash == 0 ? 1 : hash;
}

static uint32_t checksum_of(const lii_metadata *m, const char *bytes, const char *end)
{
    return lii_metadata_hash(lii_metadata_hash_number(m->place, m->offset), lii_piece(bytes, (size_t)(end - bytes)));
}

/* The key's entry in the set, or a free one, which holds 0. */
static uint32_t *entry_of(lii_metadata *m, uint32_t key)
{
    uint32_t at = key % LII_GAP_KEYS;

    while (m->keys[at] != 0 && m->keys[at] != key)
        at = (at + 1) % LII_GAP_KEYS;
    return &m->keys[at];
}

/* ---- writing */

void lii_metadata_begin(lii_metadata *m, uint32_t place, int64_t offset)
{
    memset(m, 0, offsetof(lii_metadata, gaps));
    memset(m->keys, 0, sizeof m->keys);
    m->place = place;
    m->offset = offset;
    m->last = offset - 1;
}

static char *put_word(char *at, uint32_t word)
{
    for (int i = 0; i < WORD; i++)
        *at++ = (char)(word >> (8 * i));
    return at;
}

static uint64_t pack_past(lii_record_past past)
{
    uint64_t interruptions = past.interruptions < INTERRUPTIONS_MOST ? past.interruptions : INTERRUPTIONS_MOST;
    uint64_t crashes = past.crashes < CRASHES_MOST ? past.crashes : CRASHES_MOST;

    return (uint64_t)past.attempts * 64 + interruptions * 4 + crashes;
}

static int64_t offset_before(const lii_metadata *m, uint32_t i)
{
    return i > 0 ? m->gaps[i - 1].offset : m->offset;
}

static char *put_gap(char *at, const lii_gap *gap, int64_t previous)
{
    uint64_t past = pack_past(gap->past);
    uint64_t head = (uint64_t)(gap->offset - previous) * 4;

    head += gap->key ? HAS_KEY : 0;
    head += past ? HAS_PAST : 0;
    at = put_number(at, head);
    if (gap->key)
        at = put_word(at, gap->key);
    return past ? put_number(at, past) : at;
}

int lii_metadata_add(lii_metadata *m, lii_gap gap)
{
    uint32_t *entry = entry_of(m, gap.key);
    char bytes[2 * NUMBER_MOST + WORD];
    uint32_t size;

    if (*entry != 0 && pack_past(gap.past) == 0)
        return 1;
    size = (uint32_t)(put_gap(bytes, &gap, offset_before(m, m->n_gaps)) - bytes);
    if (m->n_gaps == LII_GAPS_MOST || m->n_bytes + size > GAP_BYTES_MOST)
        return 0;
    *entry = gap.key;
    m->n_bytes += size;
    m->gaps[m->n_gaps++] = gap;
    return 1;
}

void lii_metadata_write(const lii_metadata *m, lii_buf *text)
{
    char bytes[BYTES_MOST];
    char *at = put_number(bytes, (uint64_t)(m->last + 1 - m->offset) * 2 + (m->is_open ? 1 : 0));

    at = put_word(at, m->fingerprint);
    for (uint32_t i = 0; i < m->n_gaps; i++)
        at = put_gap(at, &m->gaps[i], offset_before(m, i));
    at = put_word(at, checksum_of(m, bytes, at));
    lii_buf_add_z(text, LII_METADATA_PREFIX);
    lii_base64(text, bytes, (size_t)(at - bytes));
}

/* ---- reading */

typedef struct metadata_reader {
    const char *at, *end;
    int is_bad;
} metadata_reader;

static uint32_t get_byte(metadata_reader *r)
{
    if (r->at < r->end)
        return (unsigned char)*r->at++;
    r->is_bad = 1;
    return 0;
}

static uint64_t get_number(metadata_reader *r)
{
    uint64_t number = 0;

    for (int i = 0; i < NUMBER_MOST; i++) {
        uint64_t byte = get_byte(r);

        number |= (byte % 128) << (7 * i);
        if (byte < 128)
            return number;
    }
    r->is_bad = 1;
    return 0;
}

static uint32_t get_word(metadata_reader *r)
{
    uint32_t word = 0;

    for (int i = 0; i < WORD; i++)
        word |= get_byte(r) << (8 * i);
    return word;
}

static int read_gap(lii_metadata *m, metadata_reader *r)
{
    int64_t previous = offset_before(m, m->n_gaps);
    uint64_t head = get_number(r);
    int64_t distance = (int64_t)(head / 4);
    uint32_t key = head & HAS_KEY ? get_word(r) : 0;
    uint64_t past = head & HAS_PAST ? get_number(r) : 0;

    if (m->n_gaps == LII_GAPS_MOST || distance > m->last - previous || past / 64 > INT32_MAX)
        return 0;
    m->gaps[m->n_gaps++] = (lii_gap){ previous + distance, key, { (uint32_t)(past / 64), past / 4 % 16, past % 4, 0 } };
    return 1;
}

static int read_fields(lii_metadata *m, metadata_reader *r)
{
    uint64_t head = get_number(r);

    if (head / 2 > (uint64_t)(INT64_MAX - m->offset))
        return 0;
    m->is_open = head % 2 != 0;
    m->last += (int64_t)(head / 2);
    m->fingerprint = get_word(r);
    while (r->at < r->end)
        if (!read_gap(m, r))
            return 0;
    return !r->is_bad;
}

int lii_metadata_is_ours(li_slice text)
{
    return text.len >= PREFIX_LEN && memcmp(text.ptr, LII_METADATA_PREFIX, PREFIX_LEN) == 0;
}

int lii_metadata_read(lii_metadata *m, li_slice text)
{
    char bytes[BYTES_MOST];
    metadata_reader fields, checksum;
    size_t len;

    if (!lii_metadata_is_ours(text) || text.len > LII_METADATA_MOST)
        return 0;
    len = lii_base64_read(text.ptr + PREFIX_LEN, text.len - PREFIX_LEN, bytes);
    if (len == SIZE_MAX || len < WORD || m->offset < 0)
        return 0;
    fields = (metadata_reader){ bytes, bytes + len - WORD, 0 };
    checksum = (metadata_reader){ fields.end, bytes + len, 0 };
    return get_word(&checksum) == checksum_of(m, bytes, fields.end) && read_fields(m, &fields);
}

/* Compaction can delete a gap's record. The later ones of its key are still unfinished. */
int lii_metadata_is_finished(lii_metadata *m, lii_gap *record)
{
    const lii_gap *latest;

    for (; m->n_passed < m->n_gaps && m->gaps[m->n_passed].offset <= record->offset; m->n_passed++)
        *entry_of(m, m->gaps[m->n_passed].key) = m->gaps[m->n_passed].key;
    latest = m->n_passed > 0 ? &m->gaps[m->n_passed - 1] : NULL;
    if (latest && latest->offset == record->offset) {
        record->past = latest->past;
        return 0;
    }
    return record->offset >= m->offset && record->offset <= m->last && *entry_of(m, record->key) == 0;
}

/* ---- the topic tag */

void lii_topic_tag_write(char tag[LII_TOPIC_TAG_LEN + 1], uint32_t cluster, int64_t topic_id)
{
    snprintf(tag, LII_TOPIC_TAG_LEN + 1, "@%08" PRIx32 "%016" PRIx64, cluster, (uint64_t)topic_id);
}

li_slice lii_topic_tag_remove(li_slice text)
{
    if (text.len >= LII_TOPIC_TAG_LEN && text.ptr[text.len - LII_TOPIC_TAG_LEN] == '@')
        text.len -= LII_TOPIC_TAG_LEN;
    return text;
}

/* A mirror copies commits to another cluster, where the same records are in a topic with another ID. */
int64_t lii_topic_tag_read(li_slice text, uint32_t cluster)
{
    char digits[ID_DIGITS + 1] = "";
    char expected[LII_TOPIC_TAG_LEN + 1];
    int64_t topic_id;

    if (text.len < LII_TOPIC_TAG_LEN)
        return 0;
    memcpy(digits, text.ptr + text.len - ID_DIGITS, ID_DIGITS);
    topic_id = (int64_t)strtoull(digits, NULL, 16);
    lii_topic_tag_write(expected, cluster, topic_id);
    return memcmp(text.ptr + text.len - LII_TOPIC_TAG_LEN, expected, LII_TOPIC_TAG_LEN) == 0 ? topic_id : 0;
}
