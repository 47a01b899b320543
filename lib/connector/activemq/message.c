/* message.c - pure: a message of ActiveMQ as Lambda's functions see it, without its data (ESM-120). */
#include <inttypes.h>
#include <stdio.h>

#include "connector/activemq/activemq.h"
#include "json/write.h"

enum { JMS_BYTES = 3, JMS_TEXT = 5, ATOM_MOST = 48 };
enum { DATA_SECTION = 0x75 };
enum { JMS_NON_PERSISTENT = 1, JMS_PERSISTENT = 2 }; /* delivery modes */

static li_slice digits_of(int64_t n, char out[ATOM_MOST])
{
    snprintf(out, ATOM_MOST, "%" PRId64, n);
    return lii_slice(out, LI_Z);
}

static li_slice uuid_text(pn_uuid_t uuid, char out[ATOM_MOST])
{
    size_t len = 0;

    for (size_t i = 0; i < sizeof uuid.bytes; i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10)
            out[len++] = '-';
        len += (size_t)snprintf(out + len, ATOM_MOST - len, "%02x", (unsigned char)uuid.bytes[i]);
    }
    return lii_slice(out, len);
}

/* The function gets IDs and properties as text, whatever their AMQP type is. */
static li_slice text_of(pn_atom_t atom, char out[ATOM_MOST])
{
    switch (atom.type) {
    case PN_STRING:
    case PN_SYMBOL:
    case PN_BINARY:
        return lii_slice(atom.u.as_bytes.start ? atom.u.as_bytes.start : "", atom.u.as_bytes.size);
    case PN_UUID:
        return uuid_text(atom.u.as_uuid, out);
    case PN_BOOL:
        return lii_slice(atom.u.as_bool ? "true" : "false", LI_Z);
    case PN_BYTE:
        return digits_of(atom.u.as_byte, out);
    case PN_UBYTE:
        return digits_of(atom.u.as_ubyte, out);
    case PN_SHORT:
        return digits_of(atom.u.as_short, out);
    case PN_USHORT:
        return digits_of(atom.u.as_ushort, out);
    case PN_INT:
        return digits_of(atom.u.as_int, out);
    case PN_UINT:
        return digits_of(atom.u.as_uint, out);
    case PN_LONG:
        return digits_of(atom.u.as_long, out);
    case PN_ULONG:
        snprintf(out, ATOM_MOST, "%" PRIu64, atom.u.as_ulong);
        break;
    case PN_TIMESTAMP:
        return digits_of(atom.u.as_timestamp, out);
    case PN_FLOAT:
        return lii_slice(out, lii_broker_number((double)atom.u.as_float, 1, out));
    case PN_DOUBLE:
        return lii_slice(out, lii_broker_number(atom.u.as_double, 0, out));
    default:
        return lii_slice(NULL, 0);
    }
    return lii_slice(out, LI_Z);
}

/* Returns where the value is. */
static lii_message_span member(lii_json_writer *w, const char *name, li_slice text)
{
    size_t at;

    lii_json_key(w, name);
    at = w->out->len;
    if (text.ptr)
        lii_json_string(w, text.ptr, text.len);
    else
        lii_json_null(w);
    return (lii_message_span){ at, w->out->len };
}

/* The next name and value of a map that was entered; 0: there is none. */
static int next_pair(pn_data_t *map, li_slice *name)
{
    pn_bytes_t bytes;

    if (!pn_data_next(map))
        return 0;
    if (pn_data_type(map) == PN_STRING)
        bytes = pn_data_get_string(map);
    else
        bytes = pn_data_get_symbol(map);
    *name = lii_slice(bytes.start, bytes.size);
    return pn_data_next(map);
}

static void properties(lii_json_writer *w, pn_data_t *map)
{
    char digits[ATOM_MOST];
    li_slice name;

    lii_json_open(w, '{');
    pn_data_rewind(map);
    if (pn_data_next(map) && pn_data_type(map) == PN_MAP && pn_data_enter(map))
        while (next_pair(map, &name)) {
            li_slice value = text_of(pn_data_get_atom(map), digits);

            lii_json_key_text(w, name.ptr, name.len);
            lii_json_string(w, value.ptr ? value.ptr : "", value.len);
        }
    lii_json_close(w, '}');
}

/* Of what kind a message was that came by JMS; 0: it does not say. */
static int jms_kind(pn_data_t *map)
{
    li_slice name;

    pn_data_rewind(map);
    if (pn_data_next(map) && pn_data_type(map) == PN_MAP && pn_data_enter(map))
        while (next_pair(map, &name))
            if (lii_slice_is(name, "x-opt-jms-msg-type"))
                return pn_data_get_byte(map);
    return 0;
}

/* "jms/text-message" or "jms/bytes-message", and its data; NULL: it is another. ActiveMQ says of objects only that Java
 * has written them, and sends a text that is null as the value null. */
static const char *kind_of(pn_message_t *message, li_slice *data)
{
    pn_data_t *body = pn_message_body(message);
    int kind = jms_kind(pn_message_annotations(message));
    const char *content = pn_message_get_content_type(message);
    int has_value;
    pn_type_t type;
    pn_bytes_t bytes;

    pn_data_rewind(body);
    has_value = pn_data_next(body);
    type = has_value ? pn_data_type(body) : PN_NULL;
    if (content && strcmp(content, "application/x-java-serialized-object") == 0)
        return NULL;
    if (kind != 0 && kind != JMS_BYTES && kind != JMS_TEXT)
        return NULL;
    if (type != PN_STRING && type != PN_BINARY && type != PN_NULL)
        return NULL;
    if (type == PN_STRING)
        bytes = pn_data_get_string(body);
    else if (type == PN_BINARY)
        bytes = pn_data_get_binary(body);
    else
        bytes = pn_bytes(0, NULL);
    *data = lii_slice(bytes.start, bytes.size);
    if (kind == JMS_TEXT || (kind == 0 && has_value && type != PN_BINARY))
        return "jms/text-message";
    return "jms/bytes-message";
}

/* AMQP does not tell when the broker has got a message and sent it: it is when it was made, and when it came here. */
li_status lii_activemq_write(lii_message *event, pn_message_t *message, const char *queue)
{
    int64_t made_ms = pn_message_get_creation_time(message);
    int64_t expires_ms = pn_message_get_expiry_time(message);
    int64_t left_ms = (int64_t)pn_message_get_ttl(message);
    char id[ATOM_MOST];
    const char *kind;
    li_slice data;
    lii_json_writer w;

    kind = kind_of(message, &data);
    if (!kind)
        return LI_E_NOTSUP;
    if (made_ms == 0)
        made_ms = (int64_t)event->arrival_ms;
    lii_json_begin(&w, &event->text);
    lii_json_open(&w, '{');
    event->id = member(&w, "messageID", text_of(pn_message_get_id(message), id));
    member(&w, "messageType", lii_slice(kind, LI_Z));
    lii_json_member_int(&w, "timestamp", made_ms);
    lii_json_member_int(&w, "deliveryMode", pn_message_is_durable(message) ? JMS_PERSISTENT : JMS_NON_PERSISTENT);
    member(&w, "correlationID", text_of(pn_message_get_correlation_id(message), id));
    member(&w, "replyTo", lii_slice(pn_message_get_reply_to(message), LI_Z));
    lii_json_key(&w, "destination");
    lii_json_open(&w, '{');
    member(&w, "physicalName", lii_slice(queue, LI_Z));
    lii_json_close(&w, '}');
    lii_json_member_bool(&w, "redelivered", pn_message_get_delivery_count(message) > 0);
    member(&w, "type", lii_slice(pn_message_get_subject(message), LI_Z));
    if (expires_ms == 0 && left_ms != 0)
        expires_ms = (int64_t)event->arrival_ms + left_ms;
    lii_json_member_int(&w, "expiration", expires_ms);
    lii_json_member_int(&w, "priority", pn_message_get_priority(message));
    lii_json_member_int(&w, "brokerInTime", made_ms);
    lii_json_member_int(&w, "brokerOutTime", (int64_t)event->arrival_ms);
    lii_json_key(&w, "properties");
    event->headers.at = event->text.len;
    properties(&w, pn_message_properties(message));
    event->headers.end = event->text.len;
    event->sent_ms = made_ms > 0 ? (uint64_t)made_ms : 0;
    lii_buf_add(&event->body, data.ptr, data.len);
    if (event->text.status != LI_OK)
        return event->text.status;
    return event->body.status;
}

/* Returns 1 for a data section, and then leaves the cursor on its bytes. */
static int enter_data_section(pn_data_t *section)
{
    pn_bytes_t name;

    pn_data_rewind(section);
    if (!pn_data_next(section) || !pn_data_enter(section) || !pn_data_next(section))
        return 0;
    name = pn_data_get_symbol(section);
    if (pn_data_get_ulong(section) != DATA_SECTION &&
        !lii_slice_is(lii_slice(name.start, name.size), "amqp:data:binary"))
        return 0;
    return pn_data_next(section);
}

/* A body may consist of several data sections, of which Proton keeps only the last. */
static li_status join_data_sections(lii_buf *body, const char *bytes, size_t len)
{
    pn_data_t *section = pn_data(0);
    size_t n_found = 0;
    size_t at = 0;

    if (!section)
        return LI_E_NOMEM;
    while (at < len) {
        ssize_t used = pn_data_decode(section, bytes + at, len - at);

        if (used <= 0)
            break;
        at += (size_t)used;
        if (enter_data_section(section)) {
            pn_bytes_t data = pn_data_get_binary(section);

            if (n_found++ == 0)
                lii_buf_clear(body);
            lii_buf_add(body, data.start, data.size);
        }
        pn_data_clear(section);
    }
    pn_data_free(section);
    return at < len ? LI_E_NOTSUP : body->status;
}

/* The reader is cleared, because it would keep the fields of the last message that this one lacks. */
li_status lii_activemq_read(lii_message *event, pn_message_t *reader, const char *bytes, size_t len, const char *queue)
{
    li_status status;

    pn_message_clear(reader);
    if (pn_message_decode(reader, bytes, len) != 0)
        return LI_E_NOTSUP;
    status = lii_activemq_write(event, reader, queue);
    if (status != LI_OK || pn_data_type(pn_message_body(reader)) != PN_BINARY)
        return status;
    return join_data_sections(&event->body, bytes, len);
}
