/* change.c - changes as functions see them, and checkpoints in a stream (ESM-160, 162). */
#include <inttypes.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/utf8.h"
#include "connector/mongo/mongo.h"
#include "json/scan.h"

enum {
    EVENT_MOST = 6291456,
    ENVELOPE = 2300,        /* of all events together, and what stands around them */
    CHECKPOINT_MOST = 4096, /* what the engine keeps */
    DEPTH_MOST = 200,       /* libbson converts no deeper document */
    KEY_SHOWN = 200,
    NOTE_SIZE = 400,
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

/* Returns Extended JSON for bson_free, or NULL if the document has none. libbson refuses invalid UTF-8, and writes
 * invalid JSON for a document that is too deep. */
static char *text_of(const bson_t *document, size_t *len)
{
    char *text = bson_as_relaxed_extended_json(document, len);

    if (!text || lii_json_check(text, *len, LII_JSON_DEPTH, NULL) != 0) {
        bson_free(text);
        *len = 0;
        return NULL;
    }
    *len = squeeze(text);
    return text;
}

/* Makes inner a view of the document or array that a member holds. Returns 0 for any other member. */
static int view_of(const bson_iter_t *member, bson_t *inner)
{
    const uint8_t *data = NULL;
    uint32_t size = 0;

    if (BSON_ITER_HOLDS_DOCUMENT(member))
        bson_iter_document(member, &size, &data);
    else if (BSON_ITER_HOLDS_ARRAY(member))
        bson_iter_array(member, &size, &data);
    return data && bson_init_static(inner, data, size);
}

/* ---- invalid UTF-8, which MongoDB stores unchecked */

/* Returns a copy for bson_free, with U+FFFD for each invalid byte, and updates *len. */
static char *repair_text(const char *text, uint32_t *len)
{
    char *out = bson_malloc((size_t)*len * 3 + 1);
    size_t n_out = 0;

    for (size_t at = 0; at < *len;) {
        size_t good;
        size_t n = lii_utf8_length((const unsigned char *)text + at, *len - at, &good);
        li_slice piece = n > 0 ? lii_slice(text + at, n) : LII_S("\xef\xbf\xbd");

        memcpy(out + n_out, piece.ptr, piece.len);
        n_out += piece.len;
        at += n > 0 ? n : 1;
    }
    out[n_out] = '\0';
    *len = (uint32_t)n_out;
    return out;
}

static bson_t *repair(const bson_t *document, int depth);

static void append_repaired(bson_t *out, const char *key, const bson_iter_t *member, int depth)
{
    bson_t inner;

    if (BSON_ITER_HOLDS_UTF8(member)) {
        uint32_t len;
        const char *value = bson_iter_utf8(member, &len);
        char *text = repair_text(value, &len);

        bson_append_utf8(out, key, -1, text, (int)len);
        bson_free(text);
    } else if (depth < DEPTH_MOST && view_of(member, &inner)) {
        bson_t *copy = repair(&inner, depth + 1);

        if (BSON_ITER_HOLDS_ARRAY(member))
            bson_append_array(out, key, -1, copy);
        else
            bson_append_document(out, key, -1, copy);
        bson_destroy(copy);
    } else {
        bson_append_iter(out, key, -1, member);
    }
}

/* Returns a copy with repaired names and strings. Regular expressions and JavaScript code stay as they are. */
static bson_t *repair(const bson_t *document, int depth)
{
    bson_t *out = bson_new();
    bson_iter_t member;

    if (!bson_iter_init(&member, document))
        return out;
    while (bson_iter_next(&member)) {
        uint32_t len = bson_iter_key_len(&member);
        char *key = repair_text(bson_iter_key(&member), &len);

        append_repaired(out, key, &member, depth);
        bson_free(key);
    }
    return out;
}

static char *repaired_text_of(const bson_t *document, size_t *len)
{
    bson_t *copy = repair(document, 0);
    char *text = text_of(copy, len);

    bson_destroy(copy);
    return text;
}

/* ---- changes and checkpoints */

static lii_mongo_change *change_new(const li_allocator *allocator, const char *event, size_t len,
                                    const char *checkpoint, const char *note)
{
    size_t checkpoint_len = strlen(checkpoint);
    lii_mongo_change *c = lii_alloc(allocator, sizeof *c + len + checkpoint_len + strlen(note) + 1);

    if (!c)
        return NULL;
    memset(c, 0, sizeof *c);
    c->len = len;
    c->checkpoint_len = checkpoint_len;
    if (len > 0)
        memcpy(c->text, event, len);
    memcpy(c->text + len, checkpoint, checkpoint_len);
    if (note[0])
        c->note = memcpy(c->text + len + checkpoint_len, note, strlen(note) + 1);
    return c;
}

lii_mongo_change *lii_mongo_checkpoint_new(const li_allocator *allocator, const char *checkpoint)
{
    return change_new(allocator, NULL, 0, checkpoint, "");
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

/* A token is a KeyString in hexadecimal, in which 0x82 announces a timestamp. */
int lii_mongo_checkpoint_time(const char *checkpoint, uint32_t *seconds, uint32_t *increment)
{
    return sscanf(checkpoint, "{%*[^:]:{\"_data\":\"82%8" SCNx32 "%8" SCNx32, seconds, increment) == 2;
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

/* The note names the document's key, so that an operator can find it. */
static void write_note(const bson_t *change, const char *problem, char note[NOTE_SIZE])
{
    char *text = NULL;
    bson_iter_t member;
    bson_t key;
    size_t len;

    if (bson_iter_init_find(&member, change, "documentKey") && view_of(&member, &key))
        text = repaired_text_of(&key, &len);
    if (text)
        text[lii_utf8_cut(text, len, KEY_SHOWN)] = '\0';
    snprintf(note, NOTE_SIZE, "the change of %s %s", text ? text : "a document", problem);
    bson_free(text);
}

/* A change that no handler can get becomes a checkpoint with a note, so that the stream goes on after it. */
static lii_mongo_change *convert(const li_allocator *allocator, const bson_t *change, const char *checkpoint)
{
    char note[NOTE_SIZE] = "";
    lii_mongo_change *made;
    size_t len;
    char *text = text_of(change, &len);
    int is_invalid = !text;
    int is_too_large;

    if (is_invalid)
        text = repaired_text_of(change, &len);
    is_too_large = len > EVENT_MOST - ENVELOPE || bson_has_field(change, LII_MONGO_TOO_LARGE);
    if (is_too_large)
        write_note(change, "is larger than the 6 MB that an event may have", note);
    else if (!text)
        write_note(change, "cannot be converted to JSON", note);
    else if (is_invalid)
        write_note(change, "has invalid UTF-8, which the function gets as U+FFFD", note);
    made = change_new(allocator, text, is_too_large ? 0 : len, checkpoint, note);
    if (made)
        made->is_too_large = is_too_large;
    bson_free(text);
    return made;
}

lii_mongo_change *lii_mongo_change_new(const lii_mongo *s, const bson_t *change)
{
    const li_allocator *allocator = s->server->allocator;
    uint32_t seconds = 0;
    uint32_t increment = 0;
    lii_mongo_change *made = NULL;
    char *checkpoint = NULL;
    bson_iter_t member;
    bson_t token;

    if (bson_iter_init_find(&member, change, "_id") && view_of(&member, &token))
        checkpoint = lii_mongo_checkpoint_of(allocator, option_behind(change), &token);
    if (bson_iter_init_find(&member, change, "clusterTime") && BSON_ITER_HOLDS_TIMESTAMP(&member))
        bson_iter_timestamp(&member, &seconds, &increment);
    /* a token has the document's key in it, which may be long: this change comes again */
    if (checkpoint && strlen(checkpoint) > CHECKPOINT_MOST) {
        lii_free(allocator, checkpoint);
        checkpoint = lii_mongo_checkpoint_at(allocator, seconds, increment);
    }
    if (checkpoint)
        made = convert(allocator, change, checkpoint);
    if (made)
        made->arrival_ms = (uint64_t)seconds * 1000;
    lii_free(allocator, checkpoint);
    return made;
}
