/* message.c - pure: a message of RabbitMQ as Lambda's functions see it, without its data (ESM-130). */
#include <math.h>
#include <stdio.h>

#include "base/error.h"
#include "base/sha256.h"
#include "base/time.h"
#include "connector/rabbitmq/rabbit.h"
#include "json/write.h"

enum { DEPTH = 16 }; /* of lists and tables in headers */

/* Returns where the value is. */
static lii_message_span text(lii_json_writer *w, const char *name, const amqp_basic_properties_t *p, amqp_flags_t flag,
                             amqp_bytes_t value)
{
    size_t at;

    lii_json_key(w, name);
    at = w->out->len;
    if (p->_flags & flag)
        lii_json_string(w, value.bytes, value.len);
    else
        lii_json_null(w);
    return (lii_message_span){ at, w->out->len };
}

static void number(lii_json_writer *w, const char *name, const amqp_basic_properties_t *p, amqp_flags_t flag,
                   uint64_t value)
{
    lii_json_key(w, name);
    if (p->_flags & flag)
        lii_json_u64(w, value);
    else
        lii_json_null(w);
}

/* Java's "MMM d, yyyy, h:mm:ss a", in UTC. */
static void date(lii_json_writer *w, uint64_t seconds)
{
    static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
    char out[80];
    lii_date d;
    int hour;

    lii_date_read(seconds * 1000, &d);
    hour = d.hour % 12;
    if (hour == 0)
        hour = 12;
    snprintf(out, sizeof out, "%.3s %d, %d, %d:%02d:%02d %s", months + 3 * (d.month - 1), d.day, d.year, hour, d.minute,
             d.second, d.hour < 12 ? "AM" : "PM");
    lii_json_string(w, out, LI_Z);
}

static void bytes(lii_json_writer *w, amqp_bytes_t value)
{
    size_t i;

    lii_json_open(w, '{');
    lii_json_key(w, "bytes");
    lii_json_open(w, '[');
    for (i = 0; i < value.len; i++)
        lii_json_int(w, ((const signed char *)value.bytes)[i]);
    lii_json_close(w, ']');
    lii_json_close(w, '}');
}

static void real(lii_json_writer *w, double value, int is_float)
{
    char number[LII_BROKER_NUMBER];

    if (isfinite(value))
        lii_json_raw(w, number, lii_broker_number(value, is_float, number));
    else
        lii_json_null(w);
}

static void table(lii_json_writer *w, const amqp_table_t *all, int depth);

static void header(lii_json_writer *w, const amqp_field_value_t *v, int depth)
{
    int i;

    switch (depth < DEPTH ? v->kind : AMQP_FIELD_KIND_VOID) {
    case AMQP_FIELD_KIND_BOOLEAN:
        lii_json_bool(w, v->value.boolean);
        break;
    case AMQP_FIELD_KIND_I8:
        lii_json_int(w, v->value.i8);
        break;
    case AMQP_FIELD_KIND_I16:
        lii_json_int(w, v->value.i16);
        break;
    case AMQP_FIELD_KIND_I32:
        lii_json_int(w, v->value.i32);
        break;
    case AMQP_FIELD_KIND_I64:
        lii_json_int(w, v->value.i64);
        break;
    case AMQP_FIELD_KIND_U8:
        lii_json_u64(w, v->value.u8);
        break;
    case AMQP_FIELD_KIND_U16:
        lii_json_u64(w, v->value.u16);
        break;
    case AMQP_FIELD_KIND_U32:
        lii_json_u64(w, v->value.u32);
        break;
    case AMQP_FIELD_KIND_U64:
        lii_json_u64(w, v->value.u64);
        break;
    case AMQP_FIELD_KIND_F32:
        real(w, (double)v->value.f32, 1);
        break;
    case AMQP_FIELD_KIND_F64:
        real(w, v->value.f64, 0);
        break;
    case AMQP_FIELD_KIND_DECIMAL:
        real(w, (int32_t)v->value.decimal.value / pow(10, v->value.decimal.decimals), 0);
        break;
    case AMQP_FIELD_KIND_TIMESTAMP:
        date(w, v->value.u64);
        break;
    case AMQP_FIELD_KIND_TABLE:
        table(w, &v->value.table, depth + 1);
        break;
    case AMQP_FIELD_KIND_ARRAY:
        lii_json_open(w, '[');
        for (i = 0; i < v->value.array.num_entries; i++)
            header(w, &v->value.array.entries[i], depth + 1);
        lii_json_close(w, ']');
        break;
    case AMQP_FIELD_KIND_UTF8:
    case AMQP_FIELD_KIND_BYTES:
        bytes(w, v->value.bytes);
        break;
    default:
        lii_json_null(w);
        break;
    }
}

static void table(lii_json_writer *w, const amqp_table_t *all, int depth)
{
    int i;

    lii_json_open(w, '{');
    for (i = 0; i < all->num_entries; i++) {
        lii_json_key_text(w, all->entries[i].key.bytes, all->entries[i].key.len);
        header(w, &all->entries[i].value, depth);
    }
    lii_json_close(w, '}');
}

/* A quorum queue sets the header at each redelivery. On a first delivery, it can only be a copy from another queue. */
uint8_t lii_rabbit_count_redeliveries(const amqp_basic_properties_t *p)
{
    int n_headers = p->_flags & AMQP_BASIC_HEADERS_FLAG ? p->headers.num_entries : 0;

    for (int i = 0; i < n_headers; i++) {
        const amqp_table_entry_t *h = &p->headers.entries[i];

        if (!lii_slice_is(lii_piece(h->key.bytes, h->key.len), "x-delivery-count"))
            continue;
        if (h->value.kind == AMQP_FIELD_KIND_I64 && h->value.value.i64 > 0)
            return h->value.value.i64 < UINT8_MAX ? (uint8_t)h->value.value.i64 : UINT8_MAX;
    }
    return 1;
}

void lii_rabbit_write(lii_rabbit_message *m, const amqp_basic_properties_t *p, int is_again)
{
    static const uint64_t last_ms = 253402300799000u; /* of the year 9999, where the dates of events end */
    static const amqp_table_t none = { 0, NULL };
    lii_json_writer w;

    m->n_deliveries = is_again ? lii_rabbit_count_redeliveries(p) : 0;
    lii_json_begin(&w, &m->event.text);
    lii_json_open(&w, '{');
    lii_json_key(&w, "basicProperties");
    lii_json_open(&w, '{');
    text(&w, "contentType", p, AMQP_BASIC_CONTENT_TYPE_FLAG, p->content_type);
    text(&w, "contentEncoding", p, AMQP_BASIC_CONTENT_ENCODING_FLAG, p->content_encoding);
    lii_json_key(&w, "headers");
    m->event.headers.at = w.out->len;
    table(&w, p->_flags & AMQP_BASIC_HEADERS_FLAG ? &p->headers : &none, 0);
    m->event.headers.end = w.out->len;
    number(&w, "deliveryMode", p, AMQP_BASIC_DELIVERY_MODE_FLAG, p->delivery_mode);
    number(&w, "priority", p, AMQP_BASIC_PRIORITY_FLAG, p->priority);
    text(&w, "correlationId", p, AMQP_BASIC_CORRELATION_ID_FLAG, p->correlation_id);
    text(&w, "replyTo", p, AMQP_BASIC_REPLY_TO_FLAG, p->reply_to);
    text(&w, "expiration", p, AMQP_BASIC_EXPIRATION_FLAG, p->expiration);
    m->event.id = text(&w, "messageId", p, AMQP_BASIC_MESSAGE_ID_FLAG, p->message_id);
    if (p->_flags & AMQP_BASIC_TIMESTAMP_FLAG)
        m->event.sent_ms = p->timestamp < last_ms / 1000 ? p->timestamp * 1000 : last_ms;
    lii_json_key(&w, "timestamp");
    if (p->_flags & AMQP_BASIC_TIMESTAMP_FLAG)
        date(&w, p->timestamp);
    else
        lii_json_null(&w);
    text(&w, "type", p, AMQP_BASIC_TYPE_FLAG, p->type);
    text(&w, "userId", p, AMQP_BASIC_USER_ID_FLAG, p->user_id);
    text(&w, "appId", p, AMQP_BASIC_APP_ID_FLAG, p->app_id);
    text(&w, "clusterId", p, AMQP_BASIC_CLUSTER_ID_FLAG, p->cluster_id);
    lii_json_member_u64(&w, "bodySize", m->body_size);
    lii_json_close(&w, '}');
    lii_json_key(&w, "redelivered");
    lii_json_bool(&w, is_again);
}

static lii_rabbit_property keep_property(lii_rabbit_message *m, amqp_flags_t is_present, const amqp_bytes_t *value)
{
    size_t at = m->envelope.len;

    if (!is_present)
        return (lii_rabbit_property){ 0 };
    lii_buf_add(&m->envelope, value->bytes, value->len);
    return (lii_rabbit_property){ (uint16_t)at, (uint8_t)value->len, 1 };
}

/* A record cannot take these from the event, whose JSON would change a binary correlation ID. */
void lii_rabbit_keep_properties(lii_rabbit_message *m, const amqp_basic_properties_t *p, amqp_bytes_t encoded)
{
    m->reply_to = keep_property(m, p->_flags & AMQP_BASIC_REPLY_TO_FLAG, &p->reply_to);
    m->correlation_id = keep_property(m, p->_flags & AMQP_BASIC_CORRELATION_ID_FLAG, &p->correlation_id);
    m->content_type = keep_property(m, p->_flags & AMQP_BASIC_CONTENT_TYPE_FLAG, &p->content_type);
    m->properties_at = m->envelope.len;
    lii_buf_add(&m->envelope, encoded.bytes, encoded.len);
}

/* The name is the message ID in JSON, or else how sha256sum's output for the body begins. */
void lii_rabbit_name(const li_item *item, char text[LII_RECORD_NAME_SIZE])
{
    const lii_message *m = item->internal;
    li_slice id = lii_piece(m->text.data + m->id.at, m->id.end - m->id.at);
    uint8_t sum[LII_SHA256_SIZE];

    if (id.ptr[0] == '"' && id.len > 2 && id.len < LII_RECORD_NAME_SIZE) {
        snprintf(text, LII_RECORD_NAME_SIZE, "%.*s", LII_TEXT(id));
        return;
    }
    lii_sha256(m->body.len > 0 ? m->body.data : "", m->body.len, sum);
    snprintf(text, LII_RECORD_NAME_SIZE, "sha256:%02x%02x%02x%02x%02x%02x (size %zu)", sum[0], sum[1], sum[2], sum[3],
             sum[4], sum[5], m->body.len);
}
