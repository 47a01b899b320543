/* event_sqs.c - messages of a queue as SQS has them in an event. */
#include "base/format/event_sqs.h"

#include <stdlib.h>

#include "base/number.h"
#include "base/os.h"
#include "base/random.h"
#include "base/slice.h"
#include "json/write.h"

static void member_number(lii_json_writer *w, const char *name, uint64_t number)
{
    lii_json_key(w, name);
    lii_json_raw(w, "\"", 1);
    lii_buf_add_u64(w->out, number);
    lii_buf_add_byte(w->out, '"');
}

/* "Binary", or with a label of the sender's behind it: "Binary.png". */
static int is_binary(const li_record_attribute *a)
{
    return a->type.len >= 6 && memcmp(a->type.ptr, "Binary", 6) == 0;
}

static void write_value(lii_json_writer *w, const li_record_attribute *a)
{
    if (!is_binary(a)) {
        lii_json_member_string(w, "stringValue", a->value.ptr, a->value.len);
        return;
    }
    lii_json_key(w, "binaryValue");
    lii_json_base64(w, a->value.ptr, a->value.len);
}

/* The record begins at this offset of the buffer. */
static void write_attributes(lii_json_writer *w, const lii_sqs_message *m, size_t at, lii_sqs_record *r)
{
    size_t i;

    lii_json_key(w, "attributes");
    lii_json_open(w, '{');
    member_number(w, "ApproximateReceiveCount", m->receive_count);
    member_number(w, "SentTimestamp", m->sent_ms);
    lii_json_member_string(w, "SenderId", m->sender_id, LI_Z);
    member_number(w, "ApproximateFirstReceiveTimestamp", m->first_received_ms);
    for (i = m->n_attributes; i < m->n_attributes + m->n_system; i++) {
        lii_json_key_text(w, m->attributes[i].name.ptr, m->attributes[i].name.len);
        lii_json_string(w, m->attributes[i].value.ptr, m->attributes[i].value.len);
        if (lii_slice_is(m->attributes[i].name, "SequenceNumber")) {
            r->sequence_end = w->out->len - at - 1;
            r->sequence_at = r->sequence_end - m->attributes[i].value.len;
        }
    }
    lii_json_close(w, '}');
    lii_json_key(w, "messageAttributes");
    r->attributes_at = w->out->len - at;
    lii_json_open(w, '{');
    for (i = 0; i < m->n_attributes; i++) {
        const li_record_attribute *a = &m->attributes[i];

        lii_json_key_text(w, a->name.ptr, a->name.len);
        lii_json_open(w, '{');
        write_value(w, a);
        lii_json_member_raw(w, "stringListValues", "[]", 2);
        lii_json_member_raw(w, "binaryListValues", "[]", 2);
        lii_json_member_string(w, "dataType", a->type.ptr, a->type.len);
        lii_json_close(w, '}');
    }
    lii_json_close(w, '}');
}

static void member_md5(lii_json_writer *w, const li_source_host *host, const char *name, const char *data, size_t len)
{
    uint8_t digest[16];
    char hex[32];

    host->md5(data, len, digest);
    lii_id_hex(digest, sizeof digest, hex);
    lii_json_member_string(w, name, hex, sizeof hex);
}

static int by_name(const void *a, const void *b)
{
    const li_record_attribute *const *x = a, *const *y = b;
    size_t n = (*x)->name.len < (*y)->name.len ? (*x)->name.len : (*y)->name.len;
    int order = memcmp((*x)->name.ptr, (*y)->name.ptr, n);

    return order ? order : ((*x)->name.len > n) - ((*y)->name.len > n);
}

static void add_part(lii_buf *out, li_slice part)
{
    lii_buf_add_be(out, part.len, 4);
    lii_buf_add(out, part.ptr, part.len);
}

/* What is hashed are the attributes in order of name: name, type and value, each behind its length, and before the value a byte
 * that says how it was sent (ESM-71). It stands at the end of the buffer meanwhile. */
static void member_md5_of_attributes(lii_json_writer *w, const lii_sqs_message *m, const li_source_host *host)
{
    const li_record_attribute **sorted = lii_alloc(w->out->allocator, m->n_attributes * sizeof(*sorted));
    size_t at = w->out->len, i;

    for (i = 0; sorted && i < m->n_attributes; i++)
        sorted[i] = &m->attributes[i];
    if (sorted)
        qsort(sorted, m->n_attributes, sizeof(*sorted), by_name);
    else
        w->out->status = LI_E_NOMEM;
    for (i = 0; sorted && i < m->n_attributes; i++) {
        add_part(w->out, sorted[i]->name);
        add_part(w->out, sorted[i]->type);
        lii_buf_add_byte(w->out, is_binary(sorted[i]) ? 2 : 1);
        add_part(w->out, sorted[i]->value);
    }
    lii_free(w->out->allocator, sorted);
    if (w->out->status != LI_OK)
        return;
    i = w->out->len - at;
    w->out->len = at;
    member_md5(w, host, "md5OfMessageAttributes", w->out->data + at, i);
}

void lii_sqs_write(lii_buf *out, const lii_sqs_message *m, const li_source_host *host, lii_sqs_record *r)
{
    size_t at = out->len;
    lii_json_writer w;

    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "messageId", m->id.ptr, m->id.len);
    lii_json_member_string(&w, "receiptHandle", m->receipt.ptr, m->receipt.len);
    r->body_at = out->len - at;
    lii_json_member_string(&w, "body", m->body.ptr, m->body.len);
    r->body_end = out->len - at;
    r->sequence_at = r->sequence_end = 0;
    write_attributes(&w, m, at, r);
    r->attributes_end = out->len - at;
    r->sent_ms = m->sent_ms;
    r->receive_count = m->receive_count;
    r->allocator = out->allocator;
    if (host->md5) {
        member_md5(&w, host, "md5OfBody", m->body.ptr, m->body.len);
        if (m->n_attributes > 0)
            member_md5_of_attributes(&w, m, host);
    }
    lii_json_member_string(&w, "eventSource", "aws:sqs", LI_Z);
    lii_json_member_string(&w, "eventSourceARN", host->source_arn, LI_Z);
    lii_json_member_string(&w, "awsRegion", host->region, LI_Z);
    lii_json_close(&w, '}');
    r->len = out->len - at;
}

size_t lii_sqs_encoded_size(void *self, const li_item *item)
{
    const lii_sqs_record *r = item->internal;

    (void)self;
    return r->len + 1;
}

li_status lii_sqs_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    li_status status = out->write(out->self, "{\"Records\":[", 12);
    size_t i;

    (void)self;
    for (i = 0; status == LI_OK && i < n; i++) {
        const lii_sqs_record *r = items[i]->internal;

        if (i > 0)
            status = out->write(out->self, ",", 1);
        if (status == LI_OK)
            status = out->write(out->self, r->json, r->len);
    }
    return status == LI_OK ? out->write(out->self, "]}", 2) : status;
}

/* What filters see beside the body is the record without it. */
li_status lii_sqs_view(void *self, const li_item *item, const li_writer *metadata, li_slice data[2])
{
    const lii_sqs_record *r = item->internal;
    li_status status = metadata->write(metadata->self, r->json, r->body_at);

    (void)self;
    data[0] = lii_slice(item->data, item->data_len);
    return status == LI_OK ? metadata->write(metadata->self, r->json + r->body_end, r->len - r->body_end) : status;
}

void lii_sqs_unpack_attributes(lii_unpacker *u, lii_json_value attributes)
{
    lii_json_value name, attribute;

    for (size_t at = 0; lii_json_next(attributes, &at, &name, &attribute);) {
        li_record_attribute a = { .type = lii_unpack_text(u, attribute, "dataType") };

        if (attribute.type != LII_JSON_OBJECT)
            lii_unpacker_refuse(u, "each message attribute", "an object");
        if (is_binary(&a))
            a.value = lii_unpack_base64(u, attribute, "binaryValue");
        else
            a.value = lii_unpack_text(u, attribute, "stringValue");
        lii_unpacker_add_header(u, lii_unpack_string(u, name), a.type, a.value);
    }
}

/* The attributes are read back from the JSON, so that a fetch need not hold them twice. */
li_status lii_sqs_read(void *self, const li_item *item, li_batch_record *record, li_record_taker take, void *user)
{
    const lii_sqs_record *r = item->internal;
    lii_json_value attributes = lii_json_root(r->json + r->attributes_at, r->attributes_end - r->attributes_at);
    lii_unpacker u;
    li_status status;

    (void)self;
    record->time_ms = r->sent_ms;
    if (r->receive_count > 0 && r->receive_count <= UINT32_MAX)
        record->attempt = (uint32_t)r->receive_count;
    if (r->sequence_at > 0)
        record->position = lii_piece(r->json + r->sequence_at, r->sequence_end - r->sequence_at);
    lii_unpacker_init(&u, r->allocator);
    lii_unpacker_begin(&u, attributes.len);
    lii_sqs_unpack_attributes(&u, attributes);
    status = lii_unpacker_end(&u, record);
    if (status == LI_OK)
        status = take(user, record, lii_piece(NULL, 0));
    lii_unpacker_fini(&u);
    return status;
}

/* The count of a message that a redrive policy has moved includes its receives in the other queue, so it tells little. */
lii_record_past lii_sqs_recall(const li_item *item)
{
    static const char moved[] = "\"DeadLetterQueueSourceArn\":";
    const lii_sqs_record *r = item->internal;
    uint64_t n = r->receive_count > 0 ? r->receive_count - 1 : 0;

    if (n > 1 && lii_memmem(r->json + r->body_end, r->attributes_at - r->body_end, moved, sizeof moved - 1))
        n = 1;
    return (lii_record_past){ .interruptions = n < UINT8_MAX ? (uint8_t)n : UINT8_MAX };
}

uint64_t lii_sqs_count_receives(const li_item *item)
{
    return ((const lii_sqs_record *)item->internal)->receive_count;
}

const li_source_data lii_sqs_data = { sizeof lii_sqs_data, { "body", NULL }, LI_FILTER_STRICT, 0u };
