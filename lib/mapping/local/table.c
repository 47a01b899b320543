/* table.c - local streams with DynamoDB's records (ESM-110..113). Programs, templates and the admin API call the
 * li_local_table functions. The rest is that of other local streams: stream.c holds the records, and stream_source.c
 * lets mappings read them.
 *
 * The key of a record is the JSON of the item's keys. Its data is one letter for the kind of change, followed by the
 * members of "dynamodb" that come after Keys, so that a stored record keeps the view type that it was written with. */
#include <stdio.h>

#include "base/crc.h"
#include "base/md5.h"
#include "base/options.h"
#include "base/random.h"
#include "json/write.h"
#include "mapping/local/stream.h"

#define LABEL "/stream/2026-01-01T00:00:00.000"

/* DynamoDB nests 32 levels, each of which is two in JSON */
enum { TABLE_NAME_MAX = 255, ITEM_MAX = 1048576, ITEM_DEPTH = 70 };
enum { INSERT = 'I', MODIFY = 'M', REMOVE = 'R', EXPIRE = 'T' };

static const char *const view_types[] = { "NEW_AND_OLD_IMAGES", "NEW_IMAGE", "OLD_IMAGE", "KEYS_ONLY" };

/* ---- the event */

static const char *event_name_of(int kind)
{
    if (kind == INSERT)
        return "INSERT";
    if (kind == MODIFY)
        return "MODIFY";
    return "REMOVE";
}

static void write_record(const li_local_stream *s, const lii_shard *shard, lii_stream_record *r,
                         const lii_stream_content *content, lii_buf *out)
{
    li_slice key = content->key;
    li_slice data = content->data;
    int kind = data.len > 0 ? data.ptr[0] : REMOVE;
    char id[sizeof s->arn + sizeof r->sequence_text];
    uint8_t digest[16];

    (void)shard;
    lii_md5(id, (size_t)snprintf(id, sizeof id, "%s%s", s->arn, r->sequence_text), digest);
    lii_id_hex(digest, sizeof digest, id);
    lii_buf_addf(
        out,
        "{\"eventID\":\"%.32s\",\"eventName\":\"%s\",\"eventVersion\":\"1.1\",\"eventSource\":\"aws:dynamodb\",\"awsRegion\":\"%s\",",
        id, event_name_of(kind), li_engine_get_region(s->engine));
    if (kind == EXPIRE)
        lii_buf_add_z(out, "\"userIdentity\":{\"type\":\"Service\",\"principalId\":\"dynamodb.amazonaws.com\"},");
    r->data_at = out->len;
    lii_buf_addf(
        out, "\"dynamodb\":{\"ApproximateCreationDateTime\":%llu.0,\"Keys\":", (unsigned long long)(r->date_ms / 1000));
    lii_buf_add(out, key.ptr, key.len);
    lii_buf_addf(out, ",\"SequenceNumber\":\"%s\"", r->sequence_text);
    if (data.len > 0)
        lii_buf_add(out, data.ptr + 1, data.len - 1);
    lii_buf_add_z(out, "},");
    r->data_end = out->len;
    lii_buf_addf(out, "\"eventSourceARN\":\"%s\"}", s->arn);
}

static li_slice change_json(const li_item *item)
{
    const lii_stream_record *r = item->internal;
    size_t at = r->data_at + strlen("\"dynamodb\":");

    return lii_piece(lii_stream_record_json(item) + at, r->data_end - 1 - at);
}

/* DynamoDB rounds the time down to seconds. */
static li_status table_read(void *self, const li_item *item, li_batch_record *record, li_record_taker take, void *user)
{
    const lii_stream_record *r = item->internal;

    (void)self;
    record->value = change_json(item);
    record->time_ms = r->date_ms - r->date_ms % 1000;
    return take(user, record, lii_piece(NULL, 0));
}

/* Filters see the member "dynamodb" as the data, and the other members beside it. */
static li_status view(void *self, const li_item *item, const li_writer *out, li_slice data[2])
{
    const lii_stream_record *r = item->internal;
    const char *json = lii_stream_record_json(item);
    li_status status = out->write(out->self, json, r->data_at);

    (void)self;
    data[0] = change_json(item);
    if (status != LI_OK)
        return status;
    return out->write(out->self, json + r->data_end, r->json_len - r->data_end);
}

static const li_source_data filtered = { sizeof filtered, { "dynamodb", NULL }, LI_FILTER_OBJECT, 0u };

static const li_source_traits traits = { .size = sizeof traits,
                                         .batch_info = "DDBStreamBatchInfo",
                                         .features = LI_TRAIT_KEEPS | LI_TRAIT_LIMITS | LI_TRAIT_PARALLEL,
                                         .positions = 1u << LI_POSITION_LATEST | 1u << LI_POSITION_TRIM_HORIZON,
                                         .fetch_max = 1000,
                                         .window_from = LI_WINDOW_FROM_ANSWER };

static const li_source_ops ops = { .size = sizeof ops,
                                   .version = 1,
                                   .caps = LI_SOURCE_SHARDED | LI_SOURCE_GROUPS | LI_SOURCE_DATES,
                                   .name = "dynamodb",
                                   .open = lii_reader_open,
                                   .lanes = lii_reader_list_shards,
                                   .start = lii_reader_start,
                                   .fetch = lii_reader_fetch,
                                   .encoded_size = lii_reader_encoded_size,
                                   .encode = lii_reader_encode,
                                   .settle = lii_settle_nothing,
                                   .release = lii_reader_release,
                                   .backlog = lii_reader_backlog,
                                   .close = lii_reader_close,
                                   .free = lii_reader_free,
                                   .data = &filtered,
                                   .view = view,
                                   .traits = &traits,
                                   .describe = lii_reader_describe,
                                   .read = table_read };

const lii_stream_kind lii_kind_table_stream = { "table/", "dynamodb", write_record, &ops, 0, 1 };

/* ---- creating and finding */

li_status li_local_table_options_init(li_local_table_options *options, size_t size)
{
    return lii_sized_init(options, size);
}

static li_slice stream_name(li_slice table, char name[TABLE_NAME_MAX + sizeof LABEL])
{
    return lii_piece(name,
                     (size_t)snprintf(name, TABLE_NAME_MAX + sizeof LABEL, "%.*s" LABEL, (int)table.len, table.ptr));
}

static li_status check_options(const li_local_table_options *o, li_error *err)
{
    if (!lii_is_word(o->name, TABLE_NAME_MAX, "-_."))
        return lii_blame(err, LI_E_VALIDATION, LI_DETAIL_NONE, o->name,
                         "a table's name must be 1 to 255 characters of [a-zA-Z0-9_.-], not \"%.*s\"");
    if (o->partition_key.len > TABLE_NAME_MAX || o->sort_key.len > TABLE_NAME_MAX ||
        (o->sort_key.len > 0 && o->partition_key.len == 0))
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "partition_key",
                         "the name of a key must have at most 255 bytes, and a sort key needs a partition key");
    if (o->view_type < 0 || o->view_type > LI_VIEW_KEYS_ONLY)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "view_type",
                         "StreamViewType must be NEW_AND_OLD_IMAGES, NEW_IMAGE, OLD_IMAGE or KEYS_ONLY");
    return LI_OK;
}

li_status li_local_table_new(li_engine *engine, const li_local_table_options *options, li_local_stream **stream,
                             li_error *err)
{
    li_local_table_options o = LI_LOCAL_TABLE_OPTIONS_INIT;
    li_local_stream_options of_stream = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_status status;
    char name[TABLE_NAME_MAX + sizeof LABEL];
    li_local_stream *s = NULL;

    if (engine)
        status = lii_options_read(&o, sizeof o, options, "li_local_table_options", err);
    else
        status = lii_is_null(err, "engine");
    o.name = lii_measured(o.name);
    o.partition_key = lii_measured(o.partition_key);
    o.sort_key = lii_measured(o.sort_key);
    if (status == LI_OK)
        status = check_options(&o, err);
    if (status != LI_OK)
        return status;
    of_stream.name = stream_name(o.name, name);
    status = lii_stream_add(engine, &of_stream, &lii_kind_table_stream, &s, err);
    if (stream && s)
        *stream = s;
    if (!s || (status != LI_OK && !(status == LI_E_CONFLICT && o.is_change)))
        return status;
    pthread_mutex_lock(&s->lock);
    snprintf(s->key_names[0], sizeof s->key_names[0], "%.*s", (int)o.partition_key.len,
             o.partition_key.ptr ? o.partition_key.ptr : "");
    snprintf(s->key_names[1], sizeof s->key_names[1], "%.*s", (int)o.sort_key.len,
             o.sort_key.ptr ? o.sort_key.ptr : "");
    s->view_type = o.view_type;
    pthread_mutex_unlock(&s->lock);
    return LI_OK;
}

li_status li_local_table_get(li_engine *engine, const char *name, size_t name_len, li_local_stream **stream)
{
    li_slice table = lii_slice(name, name_len);
    char text[TABLE_NAME_MAX + sizeof LABEL];

    if (!lii_is_word(table, TABLE_NAME_MAX, "-_."))
        return LI_E_NOT_FOUND;
    return li_local_stream_get(engine, text, stream_name(table, text).len, stream);
}

/* ---- items */

static int is_value(lii_json_value value, size_t *size);

/* The members of an item or a map, or the elements of a list. *size grows by about what DynamoDB counts for them. */
static int are_values(lii_json_value container, size_t *size)
{
    lii_json_value name, value;
    size_t at = 0;

    while (lii_json_next(container, &at, container.type == LII_JSON_OBJECT ? &name : NULL, &value)) {
        if (container.type == LII_JSON_OBJECT)
            *size += lii_json_text(name, NULL, 0);
        else
            *size += 1;
        if (!is_value(value, size))
            return 0;
    }
    return 1;
}

static int is_set(lii_json_value set, size_t *size)
{
    lii_json_value element;
    size_t at = 0;
    size_t n = 0;

    for (; set.type == LII_JSON_ARRAY && lii_json_next(set, &at, NULL, &element); n++) {
        if (element.type != LII_JSON_STRING)
            return 0;
        *size += lii_json_text(element, NULL, 0);
    }
    return n > 0;
}

/* An AttributeValue is an object with one member, whose name is the type. */
static int is_value(lii_json_value value, size_t *size)
{
    enum { TYPE_S, TYPE_N, TYPE_B, TYPE_SS, TYPE_NS, TYPE_BS, TYPE_M, TYPE_L, TYPE_BOOL, TYPE_NULL };
    lii_json_value type, inner, other;
    size_t at = 0;
    int kind;

    if (value.type != LII_JSON_OBJECT || !lii_json_next(value, &at, &type, &inner) ||
        lii_json_next(value, &at, &other, &other))
        return 0;
    kind = lii_word_place("S N B SS NS BS M L BOOL NULL", ' ', lii_piece(type.ptr + 1, type.len - 2));
    switch (kind) {
    case TYPE_S:
    case TYPE_N:
    case TYPE_B:
        if (inner.type != LII_JSON_STRING)
            return 0;
        *size += lii_json_text(inner, NULL, 0);
        return 1;
    case TYPE_SS:
    case TYPE_NS:
    case TYPE_BS:
        return is_set(inner, size);
    case TYPE_M:
        *size += 3;
        return inner.type == LII_JSON_OBJECT && are_values(inner, size);
    case TYPE_L:
        *size += 3;
        return inner.type == LII_JSON_ARRAY && are_values(inner, size);
    case TYPE_BOOL:
    case TYPE_NULL:
        *size += 1;
        return inner.type == LII_JSON_TRUE || inner.type == LII_JSON_FALSE;
    default:
        return 0;
    }
}

typedef struct item {
    lii_json_value json; /* of type NONE if it is absent */
    size_t size;
} item;

static li_status read_item(li_slice text, const char *what, item *out, li_error *err)
{
    *out = (item){ { NULL, 0, LII_JSON_NONE }, 0 };
    text = lii_measured(text);
    if (text.len == 0)
        return LI_OK;
    if (text.len > ITEM_MAX)
        return lii_error(err, LI_E_TOO_LARGE, LI_DETAIL_NONE, what, "%s must have at most %d bytes", what, ITEM_MAX);
    if (lii_json_check(text.ptr, text.len, ITEM_DEPTH, NULL) == 0)
        out->json = lii_json_root(text.ptr, text.len);
    if (out->json.type == LII_JSON_OBJECT && are_values(out->json, &out->size) && out->size > 0)
        return LI_OK;
    return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, what,
                     "%s must be an item in DynamoDB's JSON, such as {\"id\":{\"S\":\"a\"}}", what);
}

/* Keys are written without white space, so that the changes of one item stay in order with a parallelization factor. */
static li_status write_key(lii_json_writer *w, const char *name, lii_json_value value, size_t *size, li_error *err)
{
    lii_json_value type, inner;
    size_t at = 0;

    if (value.type != LII_JSON_OBJECT || !lii_json_next(value, &at, &type, &inner) || inner.type != LII_JSON_STRING)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, name,
                         "the item must have the key attribute %.200s, of type S, N or B", name);
    *size += strlen(name) + lii_json_text(inner, NULL, 0);
    lii_json_key_text(w, name, strlen(name));
    lii_json_open(w, '{');
    lii_json_key_text(w, type.ptr + 1, type.len - 2);
    lii_json_raw(w, inner.ptr, inner.len);
    lii_json_close(w, '}');
    return LI_OK;
}

static li_status write_keys_locked(const li_local_stream *s, const item *keys, lii_json_value image, lii_buf *out,
                                   size_t *size, li_error *err)
{
    lii_json_value from = keys->json.ptr ? keys->json : image;
    lii_json_value name, value;
    char text[sizeof s->key_names[0]];
    li_status status = LI_OK;
    lii_json_writer w;
    size_t at = 0;
    size_t i, n;

    if (!s->key_names[0][0] && !keys->json.ptr)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "Keys",
                         "Keys is required, because the table has no KeySchema");
    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    for (i = 0; status == LI_OK && i < 2 && s->key_names[i][0]; i++)
        status = write_key(&w, s->key_names[i], lii_json_get(from, s->key_names[i], LI_Z), size, err);
    while (status == LI_OK && !s->key_names[0][0] && lii_json_next(from, &at, &name, &value)) {
        n = lii_json_text(name, text, sizeof text - 1);
        if (n >= sizeof text)
            n = sizeof text - 1;
        text[n] = '\0';
        status = write_key(&w, text, value, size, err);
    }
    lii_json_close(&w, '}');
    return status;
}

static void write_image(const char *name, const item *image, int is_shown, lii_buf *out, size_t *size)
{
    if (!image->json.ptr || !is_shown)
        return;
    lii_buf_addf(out, ",\"%s\":", name);
    lii_buf_add(out, image->json.ptr, image->json.len);
    *size += image->size;
}

static char kind_of_change(const li_local_change *c, const item *new, const item *old)
{
    if (c->is_expired)
        return EXPIRE;
    if (!new->json.ptr)
        return REMOVE;
    if (old->json.ptr)
        return MODIFY;
    return INSERT;
}

static li_status put(li_local_stream *s, li_local_change *c, const item *keys, const item *new, const item *old,
                     li_error *err)
{
    lii_buf key, data;
    li_status status;
    lii_json_value image = new->json.ptr ? new->json : old->json;
    size_t size = 0;

    lii_buf_init(&key, s->allocator);
    lii_buf_init(&data, s->allocator);
    pthread_mutex_lock(&s->lock);
    status = write_keys_locked(s, keys, image, &key, &size, err);
    lii_buf_add_byte(&data, kind_of_change(c, new, old));
    write_image("NewImage", new, s->view_type == LI_VIEW_NEW_IMAGE || s->view_type == LI_VIEW_NEW_AND_OLD_IMAGES, &data,
                &size);
    write_image("OldImage", old, s->view_type == LI_VIEW_OLD_IMAGE || s->view_type == LI_VIEW_NEW_AND_OLD_IMAGES, &data,
                &size);
    lii_buf_addf(&data, ",\"SizeBytes\":%zu,\"StreamViewType\":\"%s\"", size, view_types[s->view_type]);
    pthread_mutex_unlock(&s->lock);
    if (status == LI_OK) {
        lii_stream_putting putting = { .content = { .key = { key.data, key.len }, .data = { data.data, data.len } },
                                       .route = lii_crc32(key.data, key.len) };

        if (key.status != LI_OK || data.status != LI_OK)
            status = LI_E_NOMEM;
        else
            status = lii_stream_put(s, &putting);
        if (status == LI_OK)
            memcpy(c->sequence, putting.sequence_text, sizeof c->sequence);
        else if (status == LI_E_FULL)
            lii_error(err, status, LI_DETAIL_NONE, s->name,
                      "cannot append to %s: unread records fill max_bytes or limits.local_stream_bytes", s->name);
        else
            lii_failed(err, status);
    }
    lii_buf_fini(&key);
    lii_buf_fini(&data);
    return status;
}

li_status li_local_change_init(li_local_change *change, size_t size)
{
    return lii_sized_init(change, size);
}

li_status li_local_table_put(li_local_stream *s, li_local_change *change, li_error *err)
{
    li_local_change c = LI_LOCAL_CHANGE_INIT;
    item keys, new, old;
    li_status status;

    if (!s || !change)
        return lii_is_null(err, "stream or change");
    status = lii_options_read(&c, sizeof c, change, "li_local_change", err);
    if (status != LI_OK)
        return status;
    if (!s->kind->is_table)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, s->name, "%s is not the stream of a table", s->name);
    status = read_item(c.keys, "Keys", &keys, err);
    if (status == LI_OK)
        status = read_item(c.new_image, "NewImage", &new, err);
    if (status == LI_OK)
        status = read_item(c.old_image, "OldImage", &old, err);
    if (status != LI_OK)
        return status;
    if (!new.json.ptr && !old.json.ptr)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "NewImage",
                         "a change must have NewImage (an insert), OldImage (a removal) or both");
    if (c.is_expired && new.json.ptr)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "NewImage",
                         "an item that has expired is removed, so it cannot have a NewImage");
    status = put(s, &c, &keys, &new, &old, err);
    if (status != LI_OK)
        return status;
    return lii_options_write(change, &c, sizeof c);
}
