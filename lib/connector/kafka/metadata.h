/* metadata.h - the text that a consumer commits with an offset. It says which later records are finished.
 *
 * It covers the records up to `last`. A key's records finish in order, so only the first unfinished one of each key is
 * listed, as a gap. Two keys with the same hash count as one, which can only cause repeats.
 *
 * Version 1 is "li1:" and the base64 of these fields. A number is in LEB128, and a word has 4 bytes, the lowest first.
 *   number  twice the count of offsets that it covers, plus is_open
 *   word    the fingerprint
 *   for each gap:
 *     number  4 times its distance from the previous gap or the offset, plus 1 if it has a key, plus 2 if it has a past
 *     word    the key's hash, if any
 *     number  the past, if any: attempts * 64 + interruptions * 4 + crashes
 *   word    a checksum of these bytes, the offset, the group and the partition, so that a copied text is void
 *
 * A topic tag may follow that text, or stand alone. It names the topic that the offset belongs to: "@", 8 hexadecimal
 * digits of a hash of the cluster's ID, and the last 16 of the topic's ID. Releases before 0.10 ignore a text that has one. */
#ifndef LII_CONNECTOR_KAFKA_METADATA_H
#define LII_CONNECTOR_KAFKA_METADATA_H

#include "base/buf.h"
#include "base/consumer_ops.h"

#define LII_METADATA_PREFIX "li1:"

/* The first is the default of the broker's offset.metadata.max.bytes. */
enum { LII_METADATA_MOST = 4096, LII_GAPS_MOST = 2048, LII_GAP_KEYS = 1024 };
enum { LII_TOPIC_TAG_LEN = 25 };

typedef struct lii_gap {
    int64_t offset;
    uint32_t key; /* lii_metadata_key */
    lii_record_past past;
} lii_gap;

typedef struct lii_metadata {
    int64_t offset;       /* that is committed */
    int64_t last;         /* offset - 1 if it covers no record */
    uint32_t place;       /* a hash of the group and the partition */
    uint32_t fingerprint; /* of the record at last. It shows that the log is still the same */
    int32_t is_open;      /* its writer had not stopped */
    uint32_t n_bytes;     /* of its gaps */
    uint32_t n_gaps;
    uint32_t n_passed; /* by lii_metadata_is_finished */
    lii_gap gaps[LII_GAPS_MOST];
    uint32_t keys[LII_GAP_KEYS]; /* a hash set, of the gaps that were added or passed */
} lii_metadata;

uint32_t lii_metadata_hash(uint32_t hash, li_slice bytes); /* begin with 0 */
uint32_t lii_metadata_hash_number(uint32_t hash, int64_t number);
uint32_t lii_metadata_key(li_slice key); /* 0 if ptr is NULL, and only then */

void lii_metadata_begin(lii_metadata *m, uint32_t place, int64_t offset);
/* Call it for each unfinished record, in order. Returns 0 if the text is full, so that last must be an earlier record. */
int lii_metadata_add(lii_metadata *m, lii_gap gap);
void lii_metadata_write(const lii_metadata *m, lii_buf *text);

int lii_metadata_is_ours(li_slice text); /* by its prefix */
/* Call it after lii_metadata_begin. Returns 0 if the text was not written for this place and offset. */
int lii_metadata_read(lii_metadata *m, li_slice text);
/* Call it for each record, in order. An unfinished one gets its past. */
int lii_metadata_is_finished(lii_metadata *m, lii_gap *record);

void lii_topic_tag_write(char tag[LII_TOPIC_TAG_LEN + 1], uint32_t cluster, int64_t topic_id);
int64_t lii_topic_tag_read(li_slice text, uint32_t cluster); /* 0: the text has no tag of this cluster */
li_slice lii_topic_tag_remove(li_slice text);

#endif
