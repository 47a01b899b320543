/* moto.c - recognizes the stream records and S3 notifications that moto has and AWS does not. The DynamoDB connector, the
 * server, the template library's bridge and the Python package call it. */
#include "base/hash.h"
#include "base/private.h"
#include "json/scan.h"
#include "json/write.h"

/* Concurrent requests may put the records of other items between the two of an update. */
enum { LOOK_AHEAD = 64 };

int li_private_moto_is_shard(const char *id)
{
    return strcmp(id, "shardId-00000001541626099285-f35f62ef") == 0; /* every stream of moto has only this one */
}

/* ---- stream records */

static uint64_t hash_raw(lii_json_value value)
{
    return lii_fnv(LII_FNV_START, lii_piece(value.ptr, value.len));
}

static uint64_t mix_hashes(uint64_t first, uint64_t second)
{
    uint64_t hash = (first ^ (second >> 29) ^ (second << 35)) * UINT64_C(0x9e3779b97f4a7c15);

    return hash ^ (hash >> 32);
}

/* In DynamoDB's JSON, only the elements of the type L have an order. The recursion is limited by LII_JSON_DEPTH. */
static uint64_t hash_item(lii_json_value value, int is_ordered)
{
    lii_json_value name, each;
    uint64_t hash = (uint64_t)value.type;
    size_t at = 0;

    if (value.type == LII_JSON_OBJECT) {
        while (lii_json_next(value, &at, &name, &each))
            hash += mix_hashes(hash_raw(name), hash_item(each, lii_json_text_is(name, "L", 1)));
        return hash;
    }
    if (value.type != LII_JSON_ARRAY)
        return hash_raw(value);
    while (lii_json_next(value, &at, NULL, &each)) {
        if (is_ordered)
            hash = mix_hashes(hash, hash_item(each, 0));
        else
            hash += mix_hashes(1, hash_item(each, 0));
    }
    return hash;
}

static int is_same_item(lii_json_value a, lii_json_value b)
{
    if (a.type != LII_JSON_OBJECT || b.type != LII_JSON_OBJECT)
        return 0;
    return hash_item(a, 0) == hash_item(b, 0);
}

static lii_json_value get_of_change(lii_json_value record, const char *name)
{
    return lii_json_get(lii_json_get(record, "dynamodb", LI_Z), name, LI_Z);
}

static int is_insert(lii_json_value record)
{
    return lii_json_text_is(lii_json_get(record, "eventName", LI_Z), "INSERT", LI_Z);
}

/* To update a missing item, moto inserts its keys and then reports the update as a second INSERT. at is the position in
 * records after this record. */
static int is_inserted_again(lii_json_value record, lii_json_value records, size_t at)
{
    lii_json_value keys = get_of_change(record, "Keys");
    lii_json_value image = get_of_change(record, "NewImage");
    lii_json_value later;
    int n;

    if (!is_insert(record) || (image.type == LII_JSON_OBJECT && !is_same_item(image, keys)))
        return 0;
    for (n = 0; n < LOOK_AHEAD && lii_json_next(records, &at, NULL, &later); n++)
        if (is_same_item(get_of_change(later, "Keys"), keys))
            return is_insert(later);
    return 0;
}

static int changes_nothing(lii_json_value record)
{
    return is_same_item(get_of_change(record, "OldImage"), get_of_change(record, "NewImage"));
}

li_status li_private_moto_correct_records(const char *text, size_t len, const li_writer *to)
{
    lii_json_value records, record;
    lii_json_writer w;
    li_status status;
    lii_buf list;
    size_t at = 0;

    records = lii_json_parse(text, len);
    if (records.type != LII_JSON_ARRAY)
        return LI_E_JSON;
    lii_buf_init(&list, &lii_malloc_allocator);
    lii_json_begin(&w, &list);
    lii_json_open(&w, '[');
    while (lii_json_next(records, &at, NULL, &record))
        if (!changes_nothing(record) && !is_inserted_again(record, records, at))
            lii_json_raw(&w, record.ptr, record.len);
    lii_json_close(&w, ']');
    status = list.status;
    if (status == LI_OK)
        status = to->write(to->self, list.data, list.len);
    lii_buf_fini(&list);
    return status;
}

/* ---- S3 notifications */

int li_private_moto_is_inner_step(const char *event_name, const char *etag, const char *operation, int follows_put)
{
    /* Only a multipart upload has a hyphen in its ETag. moto reports it as a Put, and then as what it is. */
    if (strcmp(event_name, "ObjectCreated:Put") == 0)
        return strchr(etag, '-') != NULL;
    if (strcmp(event_name, "ObjectTagging:Put") == 0)
        return operation ? strcmp(operation, "PutObjectTagging") != 0 : follows_put;
    if (strcmp(event_name, "ObjectAcl:Put") == 0)
        return operation && strcmp(operation, "PutObjectAcl") != 0;
    return 0;
}
