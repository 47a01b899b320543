/* letter.c - the properties of a consumer's dead letter, for publisher.c. They are those of its message, except for three
 * on which the broker would act. These become headers:
 *   expiration     would delete the dead letter
 *   user_id        is refused unless it names the publisher
 *   the header CC  would route copies to other queues, perhaps to the source */
#include "base/letter.h"
#include "connector/rabbitmq/rabbit.h"

enum { MAX_ADDED = LII_LETTER_ADDED_MOST + 2, POOL_BYTES = 4096 };

static amqp_bytes_t bytes_of(li_slice text)
{
    return (amqp_bytes_t){ lii_len(text.ptr, text.len), (void *)(uintptr_t)text.ptr };
}

static li_slice slice_of(amqp_bytes_t bytes)
{
    return lii_piece(bytes.bytes, bytes.len);
}

/* A message that was a dead letter before has the header already. */
static void set_header(amqp_table_t *headers, li_slice name, amqp_bytes_t value)
{
    int i = 0;

    while (i < headers->num_entries && !lii_slice_equal(slice_of(headers->entries[i].key), name))
        i++;
    headers->entries[i] = (amqp_table_entry_t){ bytes_of(name), { AMQP_FIELD_KIND_UTF8, { .bytes = value } } };
    if (i == headers->num_entries)
        headers->num_entries++;
}

/* A classic queue would pass the delivery count on as if it were its own. */
static int enlarge_headers(amqp_basic_properties_t *p, amqp_pool_t *pool)
{
    int n = p->_flags & AMQP_BASIC_HEADERS_FLAG ? p->headers.num_entries : 0;
    amqp_table_entry_t *entries = amqp_pool_alloc(pool, ((size_t)n + MAX_ADDED) * sizeof *entries);
    int n_copied = 0;

    if (!entries)
        return 0;
    for (int i = 0; i < n; i++)
        if (!lii_slice_is(slice_of(p->headers.entries[i].key), "x-delivery-count"))
            entries[n_copied++] = p->headers.entries[i];
    p->headers = (amqp_table_t){ n_copied, entries };
    p->_flags |= AMQP_BASIC_HEADERS_FLAG;
    return 1;
}

static void move_to_headers(amqp_basic_properties_t *p, const char *user)
{
    for (int i = 0; i < p->headers.num_entries; i++)
        if (lii_slice_is(slice_of(p->headers.entries[i].key), "CC"))
            p->headers.entries[i].key = amqp_cstring_bytes("lambdainvoke-cc");
    if (p->_flags & AMQP_BASIC_EXPIRATION_FLAG) {
        set_header(&p->headers, LII_S("lambdainvoke-expiration"), p->expiration);
        p->_flags &= ~(amqp_flags_t)AMQP_BASIC_EXPIRATION_FLAG;
    }
    if ((p->_flags & AMQP_BASIC_USER_ID_FLAG) && !lii_slice_is(slice_of(p->user_id), user)) {
        set_header(&p->headers, LII_S("lambdainvoke-user-id"), p->user_id);
        p->_flags &= ~(amqp_flags_t)AMQP_BASIC_USER_ID_FLAG;
    }
}

amqp_basic_properties_t *lii_rabbit_letter_properties(const li_record *record, const char *user, amqp_pool_t *pool)
{
    amqp_basic_properties_t *p;
    void *decoded;

    if (amqp_decode_properties(AMQP_BASIC_CLASS, pool, bytes_of(record->properties), &decoded) != AMQP_STATUS_OK)
        return NULL;
    p = decoded;
    if (!enlarge_headers(p, pool))
        return NULL;
    move_to_headers(p, user);
    for (size_t i = lii_letter_count_own(record); i < record->n_attributes; i++)
        set_header(&p->headers, lii_measured(record->attributes[i].name), bytes_of(record->attributes[i].value));
    p->_flags |= AMQP_BASIC_DELIVERY_MODE_FLAG;
    p->delivery_mode = AMQP_DELIVERY_PERSISTENT;
    return p;
}

int lii_rabbit_letter_is_overdue(const li_record *record)
{
    amqp_pool_t pool;
    void *decoded;
    int is_overdue = 0;

    init_amqp_pool(&pool, POOL_BYTES);
    if (amqp_decode_properties(AMQP_BASIC_CLASS, &pool, bytes_of(record->properties), &decoded) == AMQP_STATUS_OK)
        is_overdue = lii_rabbit_is_overdue(lii_rabbit_count_redeliveries(decoded));
    empty_amqp_pool(&pool);
    return is_overdue;
}
