/* record.c - copies librdkafka's messages, for buffer.c. A message would keep the whole response that it came in, so a few
 * records of a blocked partition could hold many megabytes. */
#include "connector/kafka/kafka.h"

static li_slice copy_bytes(char *to, const void *from, size_t len)
{
    if (!from)
        return (li_slice){ NULL, 0 };
    return (li_slice){ memcpy(to, from, len), len };
}

static rd_kafka_headers_t *take_headers(const lii_kafka *k, rd_kafka_message_t *m)
{
    rd_kafka_headers_t *headers = NULL;
    rd_kafka_resp_err_t err = rd_kafka_message_detach_headers(m, &headers);

    if (err == RD_KAFKA_RESP_ERR_NO_ERROR)
        return headers;
    if (err != RD_KAFKA_RESP_ERR__NOENT)
        lii_kafka_report(k->host, LI_SOURCE_WARNING, lii_kafka_lane_at(k, m->partition), 0,
                         "the record at offset %lld is passed on without its headers: %s", (long long)m->offset,
                         rd_kafka_err2str(err));
    return NULL;
}

lii_kafka_record *lii_kafka_record_new(const lii_kafka *k, rd_kafka_message_t *m)
{
    lii_kafka_record *r = lii_alloc(&k->allocator, sizeof *r + m->key_len + m->len);
    rd_kafka_timestamp_type_t type;

    if (!r)
        return NULL;
    r->next = NULL;
    r->key = copy_bytes(r->data, m->key, m->key_len);
    r->value = copy_bytes(r->data + r->key.len, m->payload, m->len);
    r->headers = take_headers(k, m);
    r->size = lii_kafka_headers_size(r->headers);
    r->offset = m->offset;
    r->resume_at = m->offset + 1;
    r->timestamp = rd_kafka_message_timestamp(m, &type);
    r->is_append_time = type == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME;
    r->partition = m->partition;
    r->refs = 1;
    return r;
}

static li_slice write_offset(lii_kafka_record *r)
{
    uint64_t rest = (uint64_t)r->offset;
    char *end = r->digits + sizeof r->digits - 1;
    char *digit = end;

    *end = '\0';
    do
        *--digit = (char)('0' + rest % 10);
    while ((rest /= 10) > 0);
    return lii_piece(digit, (size_t)(end - digit));
}

void lii_kafka_record_lend(lii_kafka_record *r, li_item *item)
{
    li_slice offset = write_offset(r);

    r->refs++;
    *item = (li_item){ .tag = (uint64_t)r->offset,
                       .sequence = offset,
                       .identifier = offset,
                       .group = r->key,
                       .arrival_ms = r->timestamp > 0 ? (uint64_t)r->timestamp : 0,
                       .lease_until_ms = UINT64_MAX,
                       .data = r->value.ptr,
                       .data_len = r->value.len,
                       .internal = r };
}

li_status lii_kafka_read(void *self, const li_item *item, li_batch_record *record, li_record_taker take, void *user)
{
    enum { FEW = 16 };
    const lii_kafka *k = self;
    const rd_kafka_headers_t *from = ((const lii_kafka_record *)item->internal)->headers;
    size_t n = from ? rd_kafka_header_cnt(from) : 0;
    li_record_attribute few[FEW];
    li_record_attribute *headers = n > FEW ? lii_calloc(&k->allocator, n, sizeof *headers) : few;
    li_status status;

    if (!headers)
        return LI_E_NOMEM;
    for (size_t i = 0; i < n; i++) {
        const char *name;
        const void *value;
        size_t len;

        rd_kafka_header_get_all(from, i, &name, &value, &len);
        headers[i] = (li_record_attribute){ lii_slice(name, LI_Z), LII_S("Binary"), { value, len } };
    }
    record->headers = headers;
    record->n_headers = n;
    status = take(user, record, lii_piece(NULL, 0));
    record->headers = NULL;
    if (headers != few)
        lii_free(&k->allocator, headers);
    return status;
}

void lii_kafka_record_release(const lii_kafka *k, lii_kafka_record *r)
{
    if (--r->refs > 0)
        return;
    if (r->headers)
        rd_kafka_headers_destroy(r->headers);
    lii_free(&k->allocator, r);
}
