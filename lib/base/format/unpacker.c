/* unpacker.c - decodes the members of a record in a JSON event. No value grows when it is decoded, so one block of the
 * JSON's size holds them all. */
#include "base/format/unpacker.h"

#include "base/base64.h"
#include "base/slice.h"

void lii_unpacker_init(lii_unpacker *u, const li_allocator *allocator)
{
    lii_buf_init(&u->bytes, allocator);
    lii_buf_init(&u->headers, allocator);
    u->member = NULL;
    u->expected = NULL;
}

void lii_unpacker_fini(lii_unpacker *u)
{
    lii_buf_fini(&u->bytes);
    lii_buf_fini(&u->headers);
}

void lii_unpacker_begin(lii_unpacker *u, size_t len)
{
    u->bytes.len = 0;
    u->headers.len = 0;
    u->bytes.limit = len;
}

li_status lii_unpacker_end(lii_unpacker *u, li_batch_record *record)
{
    if (u->bytes.status != LI_OK || u->headers.status != LI_OK)
        return LI_E_NOMEM;
    record->headers = (const li_record_attribute *)(const void *)u->headers.data;
    record->n_headers = u->headers.len / sizeof *record->headers;
    return u->member ? LI_E_INVALID : LI_OK;
}

void lii_unpacker_refuse(lii_unpacker *u, const char *member, const char *expected)
{
    if (u->member)
        return;
    u->member = member;
    u->expected = expected;
}

void lii_unpacker_add_header(lii_unpacker *u, li_slice name, li_slice type, li_slice value)
{
    li_record_attribute header = { name, type, value };

    lii_buf_add(&u->headers, &header, sizeof header);
}

/* The block is allocated at its first use, because many records need none. */
static char *space_for(lii_unpacker *u, lii_json_value value)
{
    lii_buf_reserve(&u->bytes, u->bytes.limit - u->bytes.len);
    return lii_buf_extend(&u->bytes, value.len);
}

lii_json_value lii_unpack_member(lii_unpacker *u, lii_json_value object, const char *name, int32_t type)
{
    static const char *const nouns[] = { [LII_JSON_OBJECT] = "an object",
                                         [LII_JSON_ARRAY] = "an array",
                                         [LII_JSON_STRING] = "a string",
                                         [LII_JSON_NUMBER] = "a number" };
    lii_json_value value = lii_json_get(object, name, LI_Z);

    if (value.type == type)
        return value;
    if (value.type != LII_JSON_NONE && value.type != LII_JSON_NULL)
        lii_unpacker_refuse(u, name, nouns[type]);
    return (lii_json_value){ NULL, 0, LII_JSON_NONE };
}

li_slice lii_unpack_string(lii_unpacker *u, lii_json_value string)
{
    char *text;

    if (string.type != LII_JSON_STRING)
        return lii_piece(NULL, 0);
    if (!memchr(string.ptr, '\\', string.len))
        return lii_piece(string.ptr + 1, string.len - 2);
    text = space_for(u, string);
    return lii_piece(text, text ? lii_json_text(string, text, string.len) : 0);
}

li_slice lii_unpack_text(lii_unpacker *u, lii_json_value object, const char *name)
{
    return lii_unpack_string(u, lii_unpack_member(u, object, name, LII_JSON_STRING));
}

li_slice lii_unpack_base64(lii_unpacker *u, lii_json_value object, const char *name)
{
    lii_json_value string = lii_unpack_member(u, object, name, LII_JSON_STRING);
    char *bytes = string.ptr ? space_for(u, string) : NULL;
    size_t len;

    if (!bytes)
        return lii_piece(NULL, 0);
    len = lii_base64_read(bytes, lii_json_text(string, bytes, string.len), bytes);
    if (len != SIZE_MAX)
        return lii_piece(bytes, len);
    lii_unpacker_refuse(u, name, "base64");
    return lii_piece(NULL, 0);
}

/* Lambda writes Java's signed bytes, and other tools write unsigned ones. */
li_slice lii_unpack_byte_array(lii_unpacker *u, lii_json_value array)
{
    char *bytes = array.type == LII_JSON_ARRAY ? space_for(u, array) : NULL;
    lii_json_value element;
    size_t len = 0;

    for (size_t at = 0; bytes && lii_json_next(array, &at, NULL, &element);) {
        int64_t number;

        if (lii_json_i64(element, &number) != 0 || number < INT8_MIN || number > UINT8_MAX)
            return lii_piece(NULL, 0);
        bytes[len++] = (char)number;
    }
    return lii_piece(bytes, len);
}

/* RabbitMQ's strings are {"bytes":[...]}. Numbers, Booleans, arrays and tables stay JSON. */
void lii_unpack_broker_headers(lii_unpacker *u, lii_json_value headers)
{
    lii_json_value name, value;

    for (size_t at = 0; lii_json_next(headers, &at, &name, &value);) {
        li_slice type = value.type == LII_JSON_NUMBER ? LII_S("Number") : LII_S("String");
        li_slice text = lii_unpack_string(u, value);

        if (value.type == LII_JSON_OBJECT)
            text = lii_unpack_byte_array(u, lii_json_get(value, "bytes", LI_Z));
        if (!text.ptr && value.type != LII_JSON_NULL)
            text = lii_piece(value.ptr, value.len);
        lii_unpacker_add_header(u, lii_unpack_string(u, name), type, text);
    }
}
