/* copy.c - copies records, for a handler or for a dead letter. */
#include "base/alloc.h"
#include "base/slice.h"
#include "mapping/records/records.h"

enum { COPY_BLOCK_MOST = 32768 };

static size_t size_of_slice(li_slice text)
{
    return text.ptr ? lii_len(text.ptr, text.len) + 1 : 0;
}

static size_t size_of_record(const li_batch_record *r)
{
    size_t size = size_of_slice(r->value) + size_of_slice(r->key) + size_of_slice(r->id) + size_of_slice(r->partition) +
                  size_of_slice(r->position) + size_of_slice(r->routing_key) + size_of_slice(r->exchange) +
                  size_of_slice(r->reply_to) + size_of_slice(r->correlation_id) + size_of_slice(r->content_type);

    for (size_t i = 0; i < r->n_headers; i++) {
        const li_record_attribute *h = &r->headers[i];

        size += sizeof *h + size_of_slice(h->name) + size_of_slice(h->type) + size_of_slice(h->value);
    }
    return size;
}

static inline li_slice copy_slice(char **at, li_slice text)
{
    return text.ptr ? lii_slice_append_z(at, lii_measured(text)) : lii_piece(NULL, 0);
}

static void write_copy(lii_record_copy *copy, const li_batch_record *r, li_slice identifier, li_slice properties)
{
    li_record_attribute *headers = (li_record_attribute *)(void *)(copy + 1);
    char *at = (char *)(headers + r->n_headers);

    copy->record = *r;
    copy->record.size = sizeof copy->record;
    copy->record.value = copy_slice(&at, r->value);
    copy->record.key = copy_slice(&at, r->key);
    copy->record.id = copy_slice(&at, r->id);
    copy->record.partition = copy_slice(&at, r->partition);
    copy->record.position = copy_slice(&at, r->position);
    copy->record.routing_key = copy_slice(&at, r->routing_key);
    copy->record.exchange = copy_slice(&at, r->exchange);
    copy->record.reply_to = copy_slice(&at, r->reply_to);
    copy->record.correlation_id = copy_slice(&at, r->correlation_id);
    copy->record.content_type = copy_slice(&at, r->content_type);
    copy->record.headers = headers;
    for (size_t i = 0; i < r->n_headers; i++) {
        headers[i].name = copy_slice(&at, r->headers[i].name);
        headers[i].type = copy_slice(&at, r->headers[i].type);
        headers[i].value = copy_slice(&at, r->headers[i].value);
    }
    copy->identifier = copy_slice(&at, identifier);
    copy->properties = copy_slice(&at, properties);
    copy->is_failed = 0;
    atomic_init(&copy->pass, 0);
}

/* Blocks grow with the batch, so that a large one needs few allocations. */
static lii_record_copy *allocate_copy(lii_records *records, size_t n_bytes)
{
    size_t size = sizeof(lii_record_copy) + (n_bytes + sizeof(uint64_t) - 1) / sizeof(uint64_t) * sizeof(uint64_t);
    int16_t begins_block = size > records->n_free;
    lii_record_copy *copy = (lii_record_copy *)(void *)records->free_at;

    if (begins_block) {
        size_t n_more = records->n < COPY_BLOCK_MOST / size ? records->n : COPY_BLOCK_MOST / size;

        copy = lii_alloc(records->allocator, (1 + n_more) * size);
        if (!copy)
            return NULL;
        records->n_free = (1 + n_more) * size;
    }
    copy->begins_block = begins_block;
    records->free_at = (char *)copy + size;
    records->n_free -= size;
    return copy;
}

static li_status grow_records(lii_records *records)
{
    lii_record_copy **old = records->capacity > 1 ? records->all : NULL;
    size_t capacity = old ? records->capacity * 2 : 16;
    lii_record_copy **all = lii_realloc(records->allocator, old, capacity * sizeof(lii_record_copy *));

    if (!all)
        return LI_E_NOMEM;
    all[0] = records->first;
    records->all = all;
    records->capacity = capacity;
    return LI_OK;
}

li_status lii_records_add(lii_records *records, const li_batch_record *record, li_slice identifier, li_slice properties)
{
    lii_record_copy *copy;

    if (records->n == 0) {
        records->all = &records->first;
        records->capacity = 1;
    }
    if (records->n == records->capacity && grow_records(records) != LI_OK)
        return LI_E_NOMEM;
    copy = allocate_copy(records, size_of_record(record) + size_of_slice(identifier) + size_of_slice(properties));
    if (!copy)
        return LI_E_NOMEM;
    write_copy(copy, record, identifier, properties);
    copy->record.index = (uint32_t)records->n;
    records->all[records->n++] = copy;
    return LI_OK;
}

void lii_records_clear(lii_records *records)
{
    for (size_t i = records->n; i > 0; i--)
        if (records->all[i - 1]->begins_block)
            lii_free(records->allocator, records->all[i - 1]);
    if (records->capacity > 1)
        lii_free(records->allocator, records->all);
    records->n = 0;
    records->capacity = 0;
    records->n_free = 0;
}
