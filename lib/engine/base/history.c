/* history.c - stores the entries of the invocation history in a list of blocks, and hands them to readers.
 *
 * An entry is appended to the last block and never changes. The oldest block is deleted as a whole when the history is
 * full. A reader holds a reference to one block at a time and no lock, so a slow search does not delay invocations. */
#include "engine/base/history.h"

#include "base/list.h"
#include "base/lock.h"
#include "base/utf8.h"

enum {
    HISTORY_BLOCK = 65536,
    HISTORY_STRINGS = 10,
    HISTORY_STRING_MAX = 1100,
    HISTORY_SHARE = 8
}; /* one block, or one entry's text, takes at most this fraction of the limit */

struct lii_history_block {
    struct lii_history_block *next;
    uint64_t first, last; /* sequences */
    size_t used, capacity;
    size_t n_readers;
    uint64_t is_deleted; /* it has left the list, and its last reader frees it */
    char data[];
};

/* The strings, each with its NUL, and the text follow it. It is copied in and out, so it needs no alignment. */
typedef struct stored_entry {
    uint64_t time_ms, invocation, duration_ns, init_ns;
    li_id id;
    uint32_t text_len, full_len;
    uint16_t lengths[HISTORY_STRINGS], attempt;
    uint8_t kind, type;
} stored_entry;

static const size_t string_offsets[HISTORY_STRINGS] = {
    offsetof(li_history_entry, function),     offsetof(li_history_entry, qualifier),
    offsetof(li_history_entry, version),      offsetof(li_history_entry, log_group),
    offsetof(li_history_entry, log_stream),   offsetof(li_history_entry, trace),
    offsetof(li_history_entry, parent_trace), offsetof(li_history_entry, what),
    offsetof(li_history_entry, resource),     offsetof(li_history_entry, tenant)
};

li_status lii_history_new(li_engine *engine)
{
    if (pthread_mutex_init(&engine->history.lock, NULL) != 0)
        return LI_E_NOMEM;
    return LI_OK;
}

/* ---- the limit */

static void make_room_locked(li_engine *engine, uint64_t limit, size_t needed)
{
    struct lii_history_block *block;

    while ((block = engine->history.first) != NULL && engine->history.bytes + needed > limit) {
        engine->history.first = block->next;
        if (!block->next)
            engine->history.last = NULL;
        engine->history.bytes -= sizeof *block + block->capacity;
        block->is_deleted = 1;
        if (block->n_readers == 0)
            lii_free(&engine->allocator, block);
    }
}

void lii_history_free(li_engine *engine)
{
    make_room_locked(engine, 0, 0);
    pthread_mutex_destroy(&engine->history.lock);
}

uint64_t lii_history_trim(li_engine *engine)
{
    uint64_t bytes;

    pthread_mutex_lock(&engine->history.lock);
    make_room_locked(engine, (uint64_t)LII_CONFIG(engine, history_bytes), 0);
    bytes = engine->history.bytes;
    pthread_mutex_unlock(&engine->history.lock);
    return bytes;
}

/* ---- writing */

/* The block that has room for an entry of this size. NULL: the entry cannot be stored. */
static struct lii_history_block *block_for_locked(li_engine *engine, size_t size)
{
    uint64_t limit = (uint64_t)LII_CONFIG(engine, history_bytes);
    struct lii_history_block *block = engine->history.last;
    size_t capacity = limit / HISTORY_SHARE < HISTORY_BLOCK ? (size_t)(limit / HISTORY_SHARE) : HISTORY_BLOCK;

    if (block && block->capacity - block->used >= size)
        return block;
    capacity = capacity > size ? capacity : size;
    if (sizeof *block + capacity > limit)
        return NULL;
    make_room_locked(engine, limit, sizeof *block + capacity);
    block = lii_alloc(&engine->allocator, sizeof *block + capacity);
    if (!block)
        return NULL;
    memset(block, 0, sizeof *block);
    block->first = engine->history.sequence + 1;
    block->capacity = capacity;
    engine->history.bytes += sizeof *block + capacity;
    LII_LIST_ADD(engine->history.first, engine->history.last, block);
    return block;
}

static size_t kept_length(const li_engine *engine, int32_t kind, li_slice text)
{
    uint64_t most = (uint64_t)LII_CONFIG(engine, history_bytes) / HISTORY_SHARE;
    uint64_t payload = (uint64_t)LII_CONFIG(engine, history_payload_bytes);

    if (kind != LI_HISTORY_LOG && kind != LI_HISTORY_STEP && payload < most)
        most = payload;
    if (text.len <= most)
        return text.len;
    return lii_utf8_cut(text.ptr, text.len, (size_t)most);
}

uint64_t lii_history_add(li_engine *engine, const li_history_entry *entry)
{
    li_slice text = lii_measured(entry->text);
    stored_entry stored = { .time_ms = li_engine_now_ms(engine),
                            .invocation = entry->invocation,
                            .duration_ns = entry->duration_ns,
                            .init_ns = entry->init_ns,
                            .id = entry->id,
                            .text_len = (uint32_t)kept_length(engine, entry->kind, text),
                            .full_len = (uint32_t)text.len,
                            .attempt = (uint16_t)entry->attempt,
                            .kind = (uint8_t)entry->kind,
                            .type = (uint8_t)entry->type };
    size_t size = sizeof stored + stored.text_len;
    size_t i;
    const char *strings[HISTORY_STRINGS];
    struct lii_history_block *block;
    uint64_t sequence = 0;

    for (i = 0; i < HISTORY_STRINGS; i++) {
        memcpy(&strings[i], (const char *)entry + string_offsets[i], sizeof strings[i]);
        if (!strings[i])
            strings[i] = "";
        stored.lengths[i] = (uint16_t)strnlen(strings[i], HISTORY_STRING_MAX);
        size += stored.lengths[i] + 1u;
    }
    lii_lock_soon(&engine->history.lock);
    block = block_for_locked(engine, size);
    if (block) {
        char *at = block->data + block->used + sizeof stored;

        /* A client that follows a log asks for what is newer than the last time that it has seen. */
        if (stored.time_ms < engine->history.time_ms)
            stored.time_ms = engine->history.time_ms;
        engine->history.time_ms = stored.time_ms;
        memcpy(at - sizeof stored, &stored, sizeof stored);
        for (i = 0; i < HISTORY_STRINGS; i++) {
            memcpy(at, strings[i], stored.lengths[i]);
            at += stored.lengths[i];
            *at++ = '\0';
        }
        if (stored.text_len > 0)
            memcpy(at, text.ptr, stored.text_len);
        block->used += size;
        sequence = block->last = ++engine->history.sequence;
    }
    pthread_mutex_unlock(&engine->history.lock);
    return sequence;
}

li_status li_history_add(li_engine *engine, const li_history_entry *entry)
{
    if (!engine || !entry || entry->size < sizeof *entry)
        return LI_E_INVALID;
    if (entry->kind != LI_HISTORY_CAUSE && entry->kind != LI_HISTORY_SEND)
        return LI_E_INVALID;
    if (lii_is_forked(engine))
        return LI_E_FORKED;
    if (lii_history_is_on(engine))
        lii_history_add(engine, entry);
    return LI_OK;
}

void lii_history_step(li_engine *engine, int32_t step, const li_id *id, const char *function, const char *why,
                      const char *resource)
{
    li_history_entry entry = { .kind = LI_HISTORY_STEP, .id = *id, .function = function, .resource = resource };

    if (!lii_history_is_on(engine))
        return;
    entry.what = li_step_name(step);
    entry.text = lii_slice(why, LI_Z);
    lii_history_add(engine, &entry);
}

int lii_engine_has_history(const li_engine *engine)
{
    return lii_history_is_on(engine);
}

/* ---- reading */

/* Returns where the next entry begins. */
static const char *read_stored(const char *at, li_history_entry *entry)
{
    stored_entry stored;
    size_t i;

    memcpy(&stored, at, sizeof stored);
    at += sizeof stored;
    for (i = 0; i < HISTORY_STRINGS; i++) {
        memcpy((char *)entry + string_offsets[i], &at, sizeof at);
        at += stored.lengths[i] + 1u;
    }
    entry->time_ms = stored.time_ms;
    entry->invocation = stored.kind == LI_HISTORY_INVOKE ? entry->sequence : stored.invocation;
    entry->duration_ns = stored.duration_ns;
    entry->init_ns = stored.init_ns;
    entry->full_len = stored.full_len;
    entry->text = lii_piece(at, stored.text_len);
    entry->id = stored.id;
    entry->kind = stored.kind;
    entry->type = stored.type;
    entry->attempt = stored.attempt;
    return at + stored.text_len;
}

uint64_t li_history_each(li_engine *engine, uint64_t after, int32_t (*each)(void *user, const li_history_entry *entry),
                         void *user)
{
    li_history_entry entry = { .size = sizeof entry };
    struct lii_history_block *block, *next;
    uint64_t newest, last;
    int32_t is_stopped = 0;
    const char *at;

    if (!engine || lii_is_forked(engine))
        return 0;
    pthread_mutex_lock(&engine->history.lock);
    newest = engine->history.sequence;
    for (block = each ? engine->history.first : NULL; block && block->first <= newest && !is_stopped; block = next) {
        last = block->last < newest ? block->last : newest;
        if (last > after) {
            block->n_readers++;
            pthread_mutex_unlock(&engine->history.lock);
            for (at = block->data, entry.sequence = block->first; entry.sequence <= last && !is_stopped;
                 entry.sequence++) {
                at = read_stored(at, &entry);
                is_stopped = entry.sequence > after && each(user, &entry);
            }
            pthread_mutex_lock(&engine->history.lock);
            block->n_readers--;
        }
        next = block->is_deleted ? engine->history.first : block->next;
        if (block->is_deleted && block->n_readers == 0)
            lii_free(&engine->allocator, block);
    }
    pthread_mutex_unlock(&engine->history.lock);
    return newest;
}
