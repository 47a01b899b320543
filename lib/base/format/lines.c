/* lines.c - events and settings as JSON lines. */
#include "base/format/lines.h"

#include "base/slice.h"
#include "base/utf8.h"
#include "json/write.h"

static int is_utf8(const char *text, size_t len)
{
    size_t at = 0, good, n;

    for (; at < len; at += n) {
        n = lii_utf8_length((const unsigned char *)text + at, len - at, &good);
        if (n == 0)
            return 0;
    }
    return 1;
}

static void write_bytes(lii_json_writer *w, const char *name, const char *name_64, const char *data, size_t len)
{
    if (is_utf8(data, len)) {
        lii_json_member_string(w, name, data ? data : "", len);
        return;
    }
    lii_json_key(w, name_64);
    lii_json_base64(w, data, len);
}

static void begin(lii_json_writer *w, lii_buf *line, const char *what)
{
    lii_buf_clear(line);
    lii_json_begin(w, line);
    lii_json_open(w, '{');
    lii_json_key(w, what);
    lii_json_open(w, '{');
}

static li_status end(lii_json_writer *w)
{
    lii_json_close(w, '}');
    lii_json_close(w, '}');
    return lii_buf_add_byte(w->out, '\n');
}

li_status lii_line_event_write(lii_buf *line, const lii_line_event *e)
{
    const li_event_header *h = e->header;
    char id[LI_ID_TEXT_SIZE];
    lii_json_writer w;

    li_id_format(&h->id, id);
    begin(&w, line, "event");
    lii_json_member_u64(&w, "sequence", e->sequence);
    lii_json_member_string(&w, "requestId", id, LI_Z);
    lii_json_member_string(&w, "function", e->lane.ptr ? e->lane.ptr : "", e->lane.len);
    lii_json_member_u64(&w, "acceptedMs", h->accepted_ms);
    lii_json_member_u64(&w, "dueMs", h->due_ms);
    lii_json_member_u64(&w, "starts", h->starts);
    lii_json_member_u64(&w, "functionFailures", h->function_failures);
    lii_json_member_u64(&w, "systemFailures", h->system_failures);
    write_bytes(&w, "payload", "payloadBase64", e->payload, h->payload_len);
    if (h->tail_len) {
        lii_json_key(&w, "tailBase64");
        lii_json_base64(&w, e->tail, h->tail_len);
    }
    if (e->record.ptr) {
        lii_json_member_u64(&w, "outcome", (uint64_t)e->outcome);
        write_bytes(&w, "record", "recordBase64", e->record.ptr, e->record.len);
    }
    return end(&w);
}

li_status lii_line_setting_write(lii_buf *line, li_slice table, li_slice key, li_slice value)
{
    lii_json_writer w;

    begin(&w, line, "setting");
    write_bytes(&w, "table", "tableBase64", table.ptr, table.len);
    write_bytes(&w, "key", "keyBase64", key.ptr, key.len);
    write_bytes(&w, "value", "valueBase64", value.ptr, value.len);
    return end(&w);
}
