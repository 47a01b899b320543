/* aggregate.c - unpacks the aggregated records of the Kinesis Producer Library, as Lambda does for an enhanced fan-out
 * consumer (ESM-107). shard.c calls it with the records of a GetRecords response, and gets a list of the same form with
 * one entry for each user record.
 *
 * An aggregated record is four magic bytes, a protobuf message, and the MD5 of that message. The message lists
 * partition keys (field 1) and user records (field 3). A user record has the index of its key (field 1) and its data
 * (field 3). A record that does not have exactly this form is delivered unchanged. */
#include "base/base64.h"
#include "base/crc.h"
#include "base/md5.h"
#include "connector/aws/stream.h"

enum { MAGIC_SIZE = 4, MD5_SIZE = 16, KEY_BYTES_MAX = 1024, USER_RECORDS_MAX = 50000 };
enum { WIRE_VARINT = 0, WIRE_64_BITS = 1, WIRE_BYTES = 2, WIRE_32_BITS = 5 };
enum {
    TAG_KEY = 1 << 3 | WIRE_BYTES,
    TAG_RECORD = 3 << 3 | WIRE_BYTES,
    TAG_KEY_INDEX = 1 << 3 | WIRE_VARINT,
    TAG_DATA = 3 << 3 | WIRE_BYTES
};

typedef struct proto_field {
    uint64_t tag, number;
    li_slice bytes;
} proto_field;

typedef struct aggregate {
    lii_buf decoded;
    lii_buf keys; /* an array of li_slice */
    li_slice message;
    uint32_t n; /* user records */
} aggregate;

static int read_varint(li_slice *rest, uint64_t *value)
{
    unsigned shift;

    for (*value = 0, shift = 0; rest->len > 0 && shift < 64; shift += 7) {
        unsigned char byte = (unsigned char)*rest->ptr++;

        rest->len--;
        *value |= (uint64_t)(byte & 127) << shift;
        if (byte < 128)
            return 1;
    }
    return 0;
}

static int read_field(li_slice *rest, proto_field *f)
{
    uint64_t wire, len;

    if (!read_varint(rest, &f->tag))
        return 0;
    wire = f->tag & 7;
    if (wire == WIRE_VARINT)
        return read_varint(rest, &f->number);
    if (wire == WIRE_64_BITS)
        len = 8;
    else if (wire == WIRE_32_BITS)
        len = 4;
    else
        len = UINT64_MAX;
    if ((wire == WIRE_BYTES && !read_varint(rest, &len)) || len > rest->len)
        return 0;
    f->bytes = lii_piece(rest->ptr, (size_t)len);
    *rest = lii_piece(rest->ptr + len, rest->len - (size_t)len);
    return 1;
}

static int read_user_record(const aggregate *a, li_slice rest, li_slice *key, li_slice *data)
{
    uint64_t index = UINT64_MAX;
    proto_field f;

    data->ptr = NULL;
    while (rest.len > 0) {
        if (!read_field(&rest, &f))
            return 0;
        if (f.tag == TAG_KEY_INDEX)
            index = f.number;
        else if (f.tag == TAG_DATA)
            *data = f.bytes;
    }
    if (!data->ptr || index >= a->keys.len / sizeof *key)
        return 0;
    memcpy(key, a->keys.data + index * sizeof *key, sizeof *key);
    return key->len <= KEY_BYTES_MAX;
}

/* Returns 1 if the base64 text is a valid aggregate with at least one user record. */
static int read_aggregate(aggregate *a, lii_json_value text)
{
    li_slice rest, key, data;
    uint8_t digest[MD5_SIZE];
    proto_field f;
    size_t len;

    lii_buf_clear(&a->keys);
    if (text.type != LII_JSON_STRING || text.len < 6 || memcmp(text.ptr, "\"84ma", 5) != 0 ||
        lii_buf_reserve(&a->decoded, text.len) != LI_OK)
        return 0;
    len = lii_base64_read(a->decoded.data, lii_json_unescape(text.ptr + 1, text.len - 2, a->decoded.data),
                          a->decoded.data);
    if (len == SIZE_MAX || len < MAGIC_SIZE + MD5_SIZE || memcmp(a->decoded.data, "\xF3\x89\x9A\xC2", MAGIC_SIZE) != 0)
        return 0;
    a->message = lii_piece(a->decoded.data + MAGIC_SIZE, len - MAGIC_SIZE - MD5_SIZE);
    lii_md5(a->message.ptr, a->message.len, digest);
    if (memcmp(digest, a->message.ptr + a->message.len, MD5_SIZE) != 0)
        return 0;
    for (rest = a->message; rest.len > 0;)
        if (!read_field(&rest, &f) || (f.tag == TAG_KEY && lii_buf_add(&a->keys, &f.bytes, sizeof f.bytes) != LI_OK))
            return 0;
    rest = a->message;
    a->n = 0;
    while (rest.len > 0 && read_field(&rest, &f)) {
        if (f.tag != TAG_RECORD)
            continue;
        if (!read_user_record(a, f.bytes, &key, &data))
            return 0;
        a->n++;
    }
    return a->n > 0;
}

/* Writes at most *room user records, and leaves out those that the shard has read before. Returns 1 if it has written
 * the last one. */
static int write_user_records(const aggregate *a, const lii_aws_shard *shard, lii_json_value record, lii_json_writer *w,
                              size_t *room)
{
    lii_json_value sequence = lii_json_get(record, "SequenceNumber", LI_Z);
    lii_json_value arrival = lii_json_get(record, "ApproximateArrivalTimestamp", LI_Z);
    uint32_t sum = lii_crc32(sequence.ptr, sequence.len);
    uint32_t i = 0;
    uint32_t n_read = shard->part.sum == sum && shard->part.n_read < a->n ? shard->part.n_read : 0;
    li_slice rest = a->message;
    li_slice key, data;
    proto_field f;

    while (*room > 0 && rest.len > 0 && read_field(&rest, &f)) {
        if (f.tag != TAG_RECORD || ++i <= n_read || !read_user_record(a, f.bytes, &key, &data))
            continue;
        lii_json_open(w, '{');
        lii_json_member_string(w, "PartitionKey", key.ptr, key.len);
        lii_json_member_value(w, "SequenceNumber", sequence);
        lii_json_member_value(w, "ApproximateArrivalTimestamp", arrival);
        if (i < a->n) {
            lii_json_member_u64(w, "PartsRead", i);
            lii_json_member_u64(w, "PartsOf", sum);
        }
        lii_buf_add_z(w->out, ",\"Data\":\"");
        lii_base64(w->out, data.ptr, data.len);
        lii_buf_add_byte(w->out, '"');
        lii_json_close(w, '}');
        --*room;
    }
    return i == a->n;
}

int lii_shard_unpack(const lii_aws_shard *shard, lii_json_value records, lii_buf *out)
{
    size_t at = 0;
    size_t room = USER_RECORDS_MAX;
    lii_json_value record;
    lii_json_writer w;
    int is_whole = 1;
    aggregate a;

    lii_buf_init(&a.decoded, out->allocator);
    lii_buf_init(&a.keys, out->allocator);
    lii_json_begin(&w, out);
    lii_json_open(&w, '[');
    while (is_whole && out->status == LI_OK && lii_json_next(records, &at, NULL, &record)) {
        if (read_aggregate(&a, lii_json_get(record, "Data", LI_Z)))
            is_whole = write_user_records(&a, shard, record, &w, &room);
        else if (a.decoded.status != LI_OK || a.keys.status != LI_OK)
            out->status = LI_E_NOMEM;
        else
            lii_json_raw(&w, record.ptr, record.len);
    }
    lii_json_close(&w, ']');
    lii_buf_fini(&a.decoded);
    lii_buf_fini(&a.keys);
    return is_whole;
}

void lii_shard_read_part(lii_json_value record, lii_shards_part *part)
{
    int64_t n_read = 0;
    int64_t sum = 0;

    lii_json_i64(lii_json_get(record, "PartsRead", LI_Z), &n_read);
    lii_json_i64(lii_json_get(record, "PartsOf", LI_Z), &sum);
    *part = (lii_shards_part){ (uint32_t)n_read, (uint32_t)sum };
}
