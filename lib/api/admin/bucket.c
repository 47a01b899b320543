/* bucket.c - says what events S3 sends after a request, for POST /_lambdainvoke/s3/events and for the template library's
 * bridge. Their callers have passed that request on to an emulator. */
#include <stdlib.h>
#include <string.h>

#include "api/request.h"
#include "base/error.h"
#include "base/percent.h"
#include "base/private.h"
#include "json/scan.h"

enum { TEXT_SIZE = 8192 };

typedef struct exchange {
    lii_json_value request_headers, response_headers;
    char method[16];
    char target[TEXT_SIZE];
    li_slice bucket, key; /* decoded, in target */
    li_slice subresource; /* the name of the first parameter that selects an operation */
    int has_version;
} exchange;

static int is_subresource(li_slice name)
{
    return name.len > 0 && !lii_slice_is(name, "x-id") && strncmp(name.ptr, "X-Amz-", 6) != 0;
}

static void read_query(exchange *x, const char *query)
{
    for (; *query; query += strcspn(query, "&")) {
        li_slice name;

        query++;
        name = lii_piece(query, strcspn(query, "=&"));
        if (lii_slice_is(name, "versionId"))
            x->has_version = 1;
        else if (x->subresource.len == 0 && is_subresource(name))
            x->subresource = name;
    }
}

static int read_exchange(lii_json_value body, exchange *x)
{
    char *bucket = x->target + 1;
    char *key, *query;

    if (!lii_json_copy_whole(lii_json_get(body, "Method", LI_Z), x->method, sizeof x->method))
        return 0;
    if (!lii_json_copy_whole(lii_json_get(body, "Target", LI_Z), x->target, sizeof x->target) || x->target[0] != '/')
        return 0;
    x->request_headers = lii_json_get(body, "RequestHeaders", LI_Z);
    x->response_headers = lii_json_get(body, "ResponseHeaders", LI_Z);
    x->bucket = lii_piece(bucket, strcspn(bucket, "/?"));
    key = bucket + x->bucket.len;
    if (*key == '/')
        key++;
    query = key + strcspn(key, "?");
    read_query(x, query);
    x->key = lii_piece(key, lii_percent_decode_in(lii_piece(key, (size_t)(query - key)), 0, key));
    return 1;
}

/* The event of a request for one object, or NULL. */
static const char *find_event_name(const exchange *x)
{
    int is_copy = lii_json_get(x->request_headers, "x-amz-copy-source", LI_Z).type != LII_JSON_NONE;
    int is_marker = lii_json_text_is(lii_json_get(x->response_headers, "x-amz-delete-marker", LI_Z), "true", 4);
    int is_tagging = lii_slice_is(x->subresource, "tagging");

    if (x->key.len == 0)
        return NULL;
    if (strcmp(x->method, "POST") == 0)
        return lii_slice_is(x->subresource, "uploadId") ? "ObjectCreated:CompleteMultipartUpload" : NULL;
    if (strcmp(x->method, "PUT") == 0 && is_tagging)
        return "ObjectTagging:Put";
    if (strcmp(x->method, "DELETE") == 0 && is_tagging)
        return "ObjectTagging:Delete";
    if (x->subresource.len > 0)
        return NULL;
    if (strcmp(x->method, "PUT") == 0)
        return is_copy ? "ObjectCreated:Copy" : "ObjectCreated:Put";
    if (strcmp(x->method, "DELETE") != 0)
        return NULL;
    return is_marker && !x->has_version ? "ObjectRemoved:DeleteMarkerCreated" : "ObjectRemoved:Delete";
}

static void open_event(const exchange *x, const char *name, li_slice key, lii_json_writer *w)
{
    lii_json_open(w, '{');
    lii_json_member_string(w, "bucket", x->bucket.ptr, x->bucket.len);
    lii_json_member_string(w, "key", key.ptr, key.len);
    lii_json_member_string(w, "eventName", name, LI_Z);
}

/* A body in aws-chunked encoding is longer than the object. */
static void write_size(const exchange *x, lii_json_writer *w)
{
    char text[24];

    if (lii_json_copy_whole(lii_json_get(x->request_headers, "x-amz-decoded-content-length", LI_Z), text,
                            sizeof text) ||
        lii_json_copy_whole(lii_json_get(x->request_headers, "content-length", LI_Z), text, sizeof text))
        lii_json_member_u64(w, "size", strtoull(text, NULL, 10));
    else
        lii_json_member_u64(w, "size", 0);
}

static void write_object_event(const exchange *x, const char *name, lii_json_writer *w)
{
    char text[1025];

    open_event(x, name, x->key, w);
    if (strcmp(name, "ObjectCreated:Put") == 0)
        write_size(x, w);
    if (lii_json_copy_whole(lii_json_get(x->response_headers, "etag", LI_Z), text, sizeof text)) {
        const char *tag = text + strspn(text, "\"");

        lii_json_member_string(w, "eTag", tag, strcspn(tag, "\""));
    }
    if (lii_json_copy_whole(lii_json_get(x->response_headers, "x-amz-version-id", LI_Z), text, sizeof text))
        lii_json_member_string(w, "versionId", text, LI_Z);
    lii_json_close(w, '}');
}

/* Decodes one character of XML text, and moves *text past it. The SDKs use numbers only for ASCII characters. */
static char take_character(const char **text)
{
    static const char *const entities[][2] = {
        { "&amp;", "&" }, { "&lt;", "<" }, { "&gt;", ">" }, { "&quot;", "\"" }, { "&apos;", "'" }
    };
    const char *at = *text;
    size_t i;

    for (i = 0; i < sizeof entities / sizeof entities[0]; i++) {
        if (strncmp(at, entities[i][0], strlen(entities[i][0])) == 0) {
            *text += strlen(entities[i][0]);
            return entities[i][1][0];
        }
    }
    if (strncmp(at, "&#", 2) == 0) {
        char *end;
        unsigned long code = at[2] == 'x' ? strtoul(at + 3, &end, 16) : strtoul(at + 2, &end, 10);

        if (*end == ';' && code > 0 && code < 128) {
            *text = end + 1;
            return (char)code;
        }
    }
    ++*text;
    return *at;
}

/* DeleteObjects has its keys in the request's body. */
static void write_deletions(const exchange *x, lii_json_value body, lii_json_writer *w)
{
    char *xml = lii_alloc(&lii_malloc_allocator, (size_t)body.len + 1);
    const char *at = xml;

    if (!xml) {
        w->out->status = LI_E_NOMEM;
        return;
    }
    lii_json_copy_whole(body, xml, (size_t)body.len + 1);
    while ((at = strstr(at, "<Key>")) != NULL) {
        size_t len = 0;

        for (at += 5; *at && *at != '<';) /* each key is decoded to the start of the text, which has been read */
            xml[len++] = take_character(&at);
        open_event(x, "ObjectRemoved:Delete", lii_piece(xml, len), w);
        lii_json_close(w, '}');
    }
    lii_free(&lii_malloc_allocator, xml);
}

/* Returns 0 if the text is not an exchange. */
static int write_events(li_slice text, lii_buf *out)
{
    lii_json_value body = { NULL, 0, LII_JSON_NONE };
    exchange x = { .has_version = 0 };
    const char *name;
    lii_json_writer w;

    if (lii_json_check(text.ptr, text.len, 8, NULL) == 0)
        body = lii_json_root(text.ptr, text.len);
    if (!read_exchange(body, &x))
        return 0;
    name = find_event_name(&x);
    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    lii_json_key(&w, "Events");
    lii_json_open(&w, '[');
    if (name)
        write_object_event(&x, name, &w);
    else if (strcmp(x.method, "POST") == 0 && lii_slice_is(x.subresource, "delete"))
        write_deletions(&x, lii_json_get(body, "RequestBody", LI_Z), &w);
    lii_json_close(&w, ']');
    lii_json_close(&w, '}');
    return 1;
}

li_status li_private_s3_list_events(const char *text, size_t len, const li_writer *to, li_error *err)
{
    li_status status;
    lii_buf events;

    lii_buf_init(&events, &lii_malloc_allocator);
    if (write_events(lii_piece(text, len), &events))
        status = events.status;
    else
        status = lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL,
                           "a request to S3 must have a method, and a target of the form /BUCKET/KEY?QUERY");
    if (status == LI_OK)
        status = to->write(to->self, events.data, events.len);
    lii_buf_fini(&events);
    return status;
}

static void list_events(lii_request *request)
{
    if (write_events(request->given.body, &request->out))
        lii_reply(request, 200);
    else
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "The body must be a JSON object with a Method, and a Target of the form /BUCKET/KEY?QUERY.");
}

const lii_route lii_bucket_routes[] = {
    { "POST", "/_lambdainvoke/s3/events", "s3-events", list_events, 16 * LII_DOCUMENT, LII_ADMIN }, LII_ROUTES_END
};
