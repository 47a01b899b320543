/* change.c - changes as functions see them, and checkpoints in a stream (ESM-160, 162). */
#include <stdio.h>

#include "base/buf.h"
#include "connector/mongo/mongo.h"

enum {
    EVENT_MOST = 6291456,
    ENVELOPE = 2300,        /* of all events together, and what stands around them */
    CHECKPOINT_MOST = 4096, /* what the engine keeps */
};

/* libbson writes a blank around everything. */
static size_t squeeze(char *text)
{
    char *to = text;
    const char *p;
    int in_text = 0;

    for (p = text; *p; p++) {
        if (*p == ' ' && !in_text)
            continue;
        if (*p == '"')
            in_text = !in_text;
        *to++ = *p;
        if (*p == '\\')
            *to++ = *++p;
    }
    *to = '\0';
    return (size_t)(to - text);
}

/* A document as text, in memory of libbson's. */
static char *text_of(const bson_t *document, size_t *len)
{
    char *text = bson_as_relaxed_extended_json(document, NULL);

    *len = text ? squeeze(text) : 0;
    return text;
}

static lii_mongo_change *change_new(const li_allocator *allocator, const char *event, size_t len,
                                    const char *checkpoint)
{
    size_t checkpoint_len = strlen(checkpoint);
    lii_mongo_change *c = lii_alloc(allocator, sizeof *c + len + checkpoint_len);

    if (!c)
        return NULL;
    memset(c, 0, sizeof *c);
    c->len = len;
    c->checkpoint_len = checkpoint_len;
    if (len > 0)
        memcpy(c->text, event, len);
    memcpy(c->text + len, checkpoint, checkpoint_len);
    return c;
}

lii_mongo_change *lii_mongo_checkpoint_new(const li_allocator *allocator, const char *checkpoint)
{
    return change_new(allocator, NULL, 0, checkpoint);
}

char *lii_mongo_checkpoint_of(const li_allocator *allocator, const char *option, const bson_t *token)
{
    char *text;
    char *checkpoint = NULL;
    lii_buf out;
    size_t len;

    lii_buf_init(&out, allocator);
    text = text_of(token, &len);
    if (text) {
        lii_buf_addf(&out, "{\"%s\":", option);
        lii_buf_add(&out, text, len);
        lii_buf_add(&out, "}", 2);
        checkpoint = lii_buf_take(&out, &len);
    }
    bson_free(text);
    lii_buf_fini(&out);
    return checkpoint;
}

char *lii_mongo_checkpoint_at(const li_allocator *allocator, uint32_t seconds, uint32_t increment)
{
    char text[100];
    int len = snprintf(text, sizeof text, "{\"startAtOperationTime\":{\"$timestamp\":{\"t\":%u,\"i\":%u}}}", seconds,
                       increment);

    return lii_copy_text(allocator, text, (size_t)len);
}

/* Behind an event that ends the stream, as when its collection is dropped, a new one goes on by another option
 * (ESM-321). */
static const char *option_behind(const bson_t *change)
{
    bson_iter_t type;

    if (bson_iter_init_find(&type, change, "operationType") && BSON_ITER_HOLDS_UTF8(&type) &&
        strcmp(bson_iter_utf8(&type, NULL), "invalidate") == 0)
        return "startAfter";
    return "resumeAfter";
}

lii_mongo_change *lii_mongo_change_new(const lii_mongo *s, const bson_t *change)
{
    const li_allocator *allocator = s->server->allocator;
    uint32_t seconds = 0;
    uint32_t increment = 0;
    uint32_t size;
    lii_mongo_change *made = NULL;
    const uint8_t *data;
    char *checkpoint = NULL;
    char *text;
    bson_iter_t member;
    bson_t token;
    size_t len;

    if (bson_iter_init_find(&member, change, "_id") && BSON_ITER_HOLDS_DOCUMENT(&member)) {
        bson_iter_document(&member, &size, &data);
        if (bson_init_static(&token, data, size))
            checkpoint = lii_mongo_checkpoint_of(allocator, option_behind(change), &token);
    }
    if (bson_iter_init_find(&member, change, "clusterTime") && BSON_ITER_HOLDS_TIMESTAMP(&member))
        bson_iter_timestamp(&member, &seconds, &increment);
    /* a token has the document's key in it, which may be long: this change comes again */
    if (checkpoint && strlen(checkpoint) > CHECKPOINT_MOST) {
        lii_free(allocator, checkpoint);
        checkpoint = lii_mongo_checkpoint_at(allocator, seconds, increment);
    }
    text = checkpoint ? text_of(change, &len) : NULL;
    if (text) {
        int is_dropped = len > EVENT_MOST - ENVELOPE;

        made = change_new(allocator, text, is_dropped ? 0 : len, checkpoint);
        if (made) {
            made->is_dropped = is_dropped;
            made->arrival_ms = (uint64_t)seconds * 1000;
        }
    }
    bson_free(text);
    lii_free(allocator, checkpoint);
    return made;
}
