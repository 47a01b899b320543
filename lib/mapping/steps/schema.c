/* schema.c - decodes the keys and values of Kafka records with the engine's schema decoder, and puts the results into
 * events (ESM-246). It is used only by mappings that have a SchemaRegistryConfig. fetch.c calls it for each record, and
 * invoke.c for each event. */
#include <lambdainvoke/schema.h>

#include "base/base64.h"
#include "json/write.h"
#include "mapping/poller.h"

enum { PART_KEY, PART_VALUE }; /* the parts of a record that can be decoded */

static const char *const names[] = { "key", "value" };
static const char null_key[] = ",\"key\":null";

struct lii_decoded {
    const char *why; /* the condition of its failure record; NULL: it was decoded */
    lii_buf text;    /* the key, followed by the value */
    size_t key_len;
    li_schema_data parts[2]; /* size 0: it is delivered unmodified */
};

/* ---- options */

void lii_schema_options(lii_poller *p)
{
    static const char *const configs[] = { "AmazonManagedKafkaEventSourceConfig", "SelfManagedKafkaEventSourceConfig" };
    const li_source_data *data = p->mapping->ops.data;
    lii_json_value registry, each;
    size_t i;
    size_t at = 0;

    for (i = 0; i < 2; i++) {
        registry = lii_json_get(lii_mapping_property(p->mapping, configs[i]), "SchemaRegistryConfig", LI_Z);
        if (registry.type == LII_JSON_OBJECT && data && data->names[1] && strcmp(data->names[1], names[1]) == 0)
            p->registry = lii_slice(registry.ptr, registry.len);
    }
    if (p->registry.len == 0)
        return;
    registry = lii_json_get(lii_json_root(p->registry.ptr, p->registry.len), "SchemaValidationConfigs", LI_Z);
    while (registry.type == LII_JSON_ARRAY && lii_json_next(registry, &at, NULL, &each)) {
        each = lii_json_get(each, "Attribute", LI_Z);
        if (each.type != LII_JSON_STRING)
            continue;
        if (lii_json_text_is(each, "VALUE", LI_Z))
            p->is_decoding[PART_VALUE] = 1;
        else
            p->is_decoding[PART_KEY] = 1;
    }
}

/* Nothing is fetched without a decoder, because the function expects decoded records. */
int lii_schema_lacks(lii_poller *p)
{
    li_mapping *m = p->mapping;
    int lacks = p->registry.len > 0 && !li_schema_decoder_get(p->engine);

    if (lacks == m->locked.lacks_decoder) /* only the turn writes it */
        return lacks;
    pthread_mutex_lock(&m->registry->lock);
    m->locked.lacks_decoder = lacks;
    pthread_mutex_unlock(&m->registry->lock);
    m->host.state(m, LI_OK, NULL, NULL);
    return lacks;
}

/* ---- a record */

/* Returns an error only if a retry may succeed. */
static li_status decode(const lii_poller *p, lii_decoded *d, int i, li_slice data)
{
    const li_schema_decoder *decoder = li_schema_decoder_get(p->engine);
    li_schema_data *part = &d->parts[i];
    li_writer out = { lii_write_to_buf, &d->text };
    li_status status;

    part->size = sizeof *part;
    part->registry = p->registry;
    part->data = data;
    part->source_arn = p->mapping->info.source_arn;
    part->is_key = i == PART_KEY;
    status = decoder->decode(decoder->user, part, &out);
    part->data_format[sizeof part->data_format - 1] = part->schema_id[sizeof part->schema_id - 1] = '\0';
    if (d->text.status != LI_OK)
        return d->text.status;
    if (li_status_is_retryable(status))
        return status;
    if (status == LI_E_NOT_FOUND)
        d->why = "SCHEMA_NOT_FOUND";
    else if (status != LI_OK)
        d->why = "DESERIALIZATION_ERROR";
    return LI_OK;
}

static void note(const lii_poller *p, const char *why)
{
    lii_engine_journal(p->engine, LI_STEP_BATCH, NULL, p->mapping->name, 0, why);
    if (p->is_counting_errors)
        lii_mapping_measure(p->mapping, "SchemaRegistryErrorCount", 1);
}

static size_t digits_of(size_t len)
{
    return (len + 2) / 3 * 4;
}

/* Points the parts at the text, which is complete now. Returns by how much they may lengthen the encoded record. */
static size_t point_at_parts(lii_decoded *d, li_slice data[2])
{
    static const char ids[] = ",\"valueSchemaMetadata\":{\"dataFormat\":\"\",\"schemaId\":\"\"}";
    const char *text = d->text.data ? d->text.data : "";
    const li_slice key_and_value[2] = { { text, d->key_len }, { text + d->key_len, d->text.len - d->key_len } };
    size_t more = sizeof null_key;
    size_t i;

    for (i = 0; i < 2; i++) {
        li_slice now = key_and_value[i];

        if (d->parts[i].size == 0)
            continue;
        more += digits_of(now.len) + sizeof ids + 6 * (strlen(d->parts[i].data_format) + strlen(d->parts[i].schema_id));
        data[i] = now;
        d->parts[i].data = now;
    }
    return more;
}

li_status lii_schema_read(lii_poller *p, lii_polled_record *r, int32_t *is_wanted)
{
    li_mapping *m = p->mapping;
    li_slice data[2] = { { NULL, 0 }, { NULL, 0 } };
    li_writer metadata = { lii_write_to_buf, &p->view };
    lii_decoded *d = lii_calloc(p->allocator, 1, sizeof *d);
    li_status status = d ? LI_OK : LI_E_NOMEM;
    int i;

    r->decoded = d;
    *is_wanted = 1;
    if (!d)
        return status;
    lii_buf_init(&d->text, p->allocator);
    lii_buf_clear(&p->view);
    status = lii_source_note(m, LII_METHOD_VIEW, m->ops.view(m->source.self, r->item, &metadata, data));
    for (i = 0; status == LI_OK && !d->why && i < 2; i++) {
        if (p->is_decoding[i] && data[i].ptr)
            status = decode(p, d, i, data[i]);
        if (!i)
            d->key_len = d->text.len;
    }
    if (status != LI_OK && r->plan.until_ms > lii_engine_steady_ms(p->engine))
        return status;
    if (status != LI_OK) { /* it has expired, and is discarded without being decoded */
        lii_schema_end(p, r);
        return LI_OK;
    }
    if (d->why) {
        r->plan.until_ms = 0; /* it is discarded at once */
        note(p, d->why);
        return LI_OK;
    }
    r->plan.size += point_at_parts(d, data);
    if (!m->filter)
        return LI_OK;
    return m->filtering.passes(m->filter, p->view.data, p->view.len, data, is_wanted);
}

void lii_schema_end(const lii_poller *p, lii_polled_record *r)
{
    if (r->decoded)
        lii_buf_fini(&r->decoded->text);
    lii_free(p->allocator, r->decoded);
    r->decoded = NULL;
}

const char *lii_schema_why(const lii_decoded *d)
{
    if (d && d->why)
        return d->why;
    return "DESERIALIZATION_ERROR";
}

/* ---- an event */

static void write_ids(lii_buf *out, const lii_decoded *d)
{
    static const char *const members[] = { "keySchemaMetadata", "valueSchemaMetadata" };
    lii_json_writer w;
    size_t i;

    lii_json_begin(&w, out);
    w.needs_comma = 1;
    for (i = 0; i < 2; i++) {
        if (d->parts[i].size == 0)
            continue;
        lii_json_key(&w, members[i]);
        lii_json_open(&w, '{');
        lii_json_member_string(&w, "dataFormat", d->parts[i].data_format, LI_Z);
        lii_json_member_string(&w, "schemaId", d->parts[i].schema_id, LI_Z);
        lii_json_close(&w, '}');
    }
}

/* Other events leave out a missing key. Those of a topic in memory keep it here, because the guides show that output. */
static void write_null_key(lii_buf *out, const char **from, lii_json_value record)
{
    lii_json_value before = lii_json_get(record, "timestampType", LI_Z);

    if (before.type != LII_JSON_STRING || lii_json_get(record, "key", LI_Z).type == LII_JSON_STRING)
        return;
    lii_buf_add(out, *from, (size_t)(before.ptr + before.len - *from));
    lii_buf_add_z(out, null_key);
    *from = before.ptr + before.len;
}

/* *from is the end of what has been copied of the original event. */
static void write_record(lii_buf *out, const char **from, lii_json_value record, const lii_decoded *d)
{
    const char *end = record.ptr + record.len - 1;
    lii_json_value name, value;
    size_t at = 0;
    int i;

    while (lii_json_next(record, &at, &name, &value)) {
        if (lii_json_text_is(name, names[0], LI_Z))
            i = 0;
        else if (lii_json_text_is(name, names[1], LI_Z))
            i = 1;
        else
            i = -1;
        if (i < 0 || d->parts[i].size == 0)
            continue;
        lii_buf_add(out, *from, (size_t)(value.ptr - *from));
        lii_buf_add_byte(out, '"');
        lii_base64(out, d->parts[i].data.ptr, d->parts[i].data.len);
        lii_buf_add_byte(out, '"');
        *from = value.ptr + value.len;
    }
    lii_buf_add(out, *from, (size_t)(end - *from));
    write_ids(out, d);
    *from = end;
}

li_status lii_schema_write(const lii_poller *p, const lii_decoded *const *decoded, size_t n, lii_buf *event)
{
    lii_json_value partitions = lii_json_get(lii_json_root(event->data, event->len), "records", LI_Z);
    lii_json_value list, record;
    const char *from = event->data;
    size_t at = 0;
    size_t in;
    size_t i = 0;
    lii_buf out;

    lii_buf_init(&out, p->allocator);
    lii_buf_reserve(&out, event->len);
    while (partitions.type == LII_JSON_OBJECT && lii_json_next(partitions, &at, NULL, &list))
        for (in = 0; i < n && lii_json_next(list, &in, NULL, &record); i++) {
            if (!decoded[i] || decoded[i]->why)
                continue;
            if (p->mapping->is_volatile)
                write_null_key(&out, &from, record);
            write_record(&out, &from, record, decoded[i]);
        }
    lii_buf_add(&out, from, (size_t)(event->data + event->len - from));
    if (out.status != LI_OK) {
        lii_buf_fini(&out);
        return LI_E_NOMEM;
    }
    lii_buf_fini(event);
    *event = out;
    return LI_OK;
}
