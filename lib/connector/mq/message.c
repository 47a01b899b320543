/* message.c - messages of a broker in the event of a batch. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/base64.h"
#include "base/format/unpacker.h"
#include "connector/mq/broker.h"

void lii_message_init(lii_message *m, const li_allocator *allocator)
{
    lii_buf_init(&m->text, allocator);
    lii_buf_init(&m->body, allocator);
}

void lii_message_fini(lii_message *m)
{
    lii_buf_fini(&m->text);
    lii_buf_fini(&m->body);
}

/* As on AWS, a partial batch response cannot name a broker's message, so any entry in it fails the whole batch. A bare
 * number as the identifier could equal an ID of the handler's own, and the message that failed would be acknowledged. */
void lii_message_give(lii_message *m, lii_broker *b, li_item *item)
{
    memset(item, 0, sizeof *item);
    item->tag = ++b->n_given;
    snprintf(m->identifier, sizeof m->identifier, "(delivery %llu)", (unsigned long long)item->tag);
    item->identifier = lii_slice(m->identifier, LI_Z);
    item->arrival_ms = m->arrival_ms;
    item->lease_until_ms = UINT64_MAX;
    item->data = m->body.data;
    item->data_len = m->body.len;
    item->internal = m;
}

static lii_json_value value_in(const lii_message *m, lii_message_span span)
{
    return lii_json_root(m->text.data + span.at, span.end - span.at);
}

/* The ID and the headers are read back from the event's text, so that each type has the same form as in a JSON event. */
li_status lii_message_read(const lii_message *m, li_batch_record *record, li_slice properties, li_record_taker take,
                           void *user)
{
    lii_unpacker u;
    li_status status;

    lii_unpacker_init(&u, m->text.allocator);
    lii_unpacker_begin(&u, m->text.len);
    record->value = lii_piece(m->body.len > 0 ? m->body.data : "", m->body.len);
    record->id = lii_unpack_string(&u, value_in(m, m->id));
    record->time_ms = m->sent_ms;
    lii_unpack_broker_headers(&u, value_in(m, m->headers));
    status = lii_unpacker_end(&u, record);
    if (status == LI_OK)
        status = take(user, record, properties);
    lii_unpacker_fini(&u);
    return status;
}

size_t lii_broker_encoded_size(void *self, const li_item *item)
{
    const lii_message *m = item->internal;

    (void)self;
    return m->text.len + (m->body.len + 2) / 3 * 4 + sizeof ",\"data\":\"\"},";
}

size_t lii_broker_number(double value, int is_float, char out[LII_BROKER_NUMBER])
{
    int digits = 0;
    int most = is_float ? 9 : 17;
    double read_back;
    int power;
    char *point;

    if (isnan(value))
        return (size_t)snprintf(out, LII_BROKER_NUMBER, "NaN");
    if (isinf(value))
        return (size_t)snprintf(out, LII_BROKER_NUMBER, "%s", value < 0 ? "-Infinity" : "Infinity");
    do {
        snprintf(out, LII_BROKER_NUMBER, "%.*e", digits, value);
        digits++;
        if (is_float)
            read_back = (double)strtof(out, NULL);
        else
            read_back = strtod(out, NULL);
    } while (digits < most && read_back != value);
    power = (int)strtol(strchr(out, 'e') + 1, NULL, 10);
    if (power >= -3 && power < 7) {
        int decimals = digits - 1 > power ? digits - 1 - power : 1;

        snprintf(out, LII_BROKER_NUMBER, "%.*f", decimals, value);
    } else {
        snprintf(out, LII_BROKER_NUMBER, "%.*e", digits > 1 ? digits - 1 : 1, value);
        snprintf(strchr(out, 'e'), sizeof "E-324", "E%d", power);
    }
    point = out + strspn(out, "-0123456789");
    memmove(point + 1, point + strcspn(point, "0123456789"), strlen(point + strcspn(point, "0123456789")) + 1);
    *point = '.';
    return strlen(out);
}

static li_status flush(lii_buf *text, const li_writer *out)
{
    li_status status = text->status;

    if (status == LI_OK)
        status = out->write(out->self, text->data, text->len);

    lii_buf_clear(text);
    return status;
}

li_status lii_messages_write(lii_buf *scratch, const li_item *const *items, size_t n, const char *tail,
                             const li_writer *out)
{
    li_status status = LI_OK;
    size_t i;

    for (i = 0; status == LI_OK && i < n; i++) {
        const lii_message *m = items[i]->internal;

        if (i > 0)
            lii_buf_add_byte(scratch, ',');
        lii_buf_add(scratch, m->text.data, m->text.len);
        lii_buf_add_z(scratch, ",\"data\":\"");
        lii_base64(scratch, m->body.data, m->body.len);
        lii_buf_add_z(scratch, "\"}");
        status = flush(scratch, out);
    }
    lii_buf_add_z(scratch, tail);
    if (status != LI_OK)
        return status;
    return flush(scratch, out);
}

li_status lii_broker_view(void *self, const li_item *item, const li_writer *out, li_slice data[2])
{
    const lii_message *m = item->internal;
    li_status status = out->write(out->self, m->text.data, m->text.len);

    (void)self;
    data[0] = lii_slice(m->body.len ? m->body.data : "", m->body.len);
    if (status != LI_OK)
        return status;
    return out->write(out->self, "}", 1);
}
