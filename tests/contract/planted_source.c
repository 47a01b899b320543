/* planted_source.c - a source that is a stream, a topic with its own positions, a queue or a FIFO queue, and its
 * mistakes. A stream or topic has two lanes. Its queue has an array as its event, and posts nothing. */
#include "planted.h"

enum { MAX_RECORDS = 400, N_LANES = 2 };

typedef struct record {
    char data[64];
    char group[8];
    char sequence[12];
    size_t lane;
    int offset; /* in its lane, from 1 */
    int is_hidden;
    int is_deleted;
    int is_deletion_stored;
} record;

static struct {
    record records[MAX_RECORDS];
    size_t n_records;
    int last_offsets[N_LANES];
    int committed[N_LANES];
} server;

static struct {
    li_source_ops ops;
    int cursors[N_LANES]; /* the offset of the last fetched record */
    int is_started[N_LANES];
    char buffer[LI_CV_FETCH][64];
    char position[12];
} reader;

static int is_queue(void)
{
    return planted.kind == PLANTED_QUEUE || planted.kind == PLANTED_FIFO;
}

static size_t index_of(const li_source_lane *lane)
{
    return lane->id.ptr[0] == '1' ? 1 : 0;
}

static int parse(const char *text, size_t len)
{
    char copy[12];
    int offset;

    li_cv_copy(copy, sizeof copy, text, len);
    offset = (int)strtol(copy, NULL, 10);
    return is_planted("8-bit-position") ? offset & 0xff : offset;
}

static li_status source_open(void *self, const li_source_host *host, li_error *err)
{
    (void)self;
    (void)host;
    (void)err;
    return LI_OK;
}

static li_status source_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    *n = is_queue() ? 1 : N_LANES;
    for (size_t i = 0; i < *n && i < max; i++)
        lanes[i] = (li_source_lane){ .size = sizeof *lanes, .id = li_z(i == 0 ? "0" : "1") };
    return LI_OK;
}

static li_status source_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    size_t index = index_of(lane);
    int cursor = server.committed[index];

    (void)self;
    if (is_planted("restart-ignored") && reader.is_started[index])
        return LI_OK;
    if (from->kind == LI_POSITION_STORED)
        cursor = parse(from->stored.ptr, from->stored.len);
    if (is_planted("resumes-one-late") && cursor > 0)
        cursor++;
    if (is_planted("resumes-one-early") && cursor > 0)
        cursor--;
    if (is_planted("resumes-at-end") && cursor > 0)
        cursor = server.last_offsets[index];
    reader.cursors[index] = cursor;
    if (is_planted("start-moves-all-lanes"))
        reader.cursors[1 - index] = cursor;
    reader.is_started[index] = 1;
    return LI_OK;
}

/* ---- fetch */

static int is_available(const record *r, size_t lane)
{
    char cursor[12];

    if (is_queue())
        return !r->is_hidden && !r->is_deleted;
    if (r->lane != lane)
        return 0;
    snprintf(cursor, sizeof cursor, "%d", reader.cursors[lane]);
    if (is_planted("positions-compared-as-text"))
        return strcmp(r->sequence, cursor) > 0;
    return r->offset > reader.cursors[lane];
}

static void fill_item(li_item *item, record *r, size_t index)
{
    li_item unset = *item;

    *item = (li_item){ .identifier = li_z(is_planted("identifier-is-group") ? r->group : r->sequence),
                       .group = li_z(r->group),
                       .lease_until_ms = UINT64_MAX,
                       .data = r->data,
                       .data_len = strlen(r->data),
                       .internal = r };
    if (!is_queue() && !is_planted("no-sequence"))
        item->sequence = li_z(r->sequence);
    if (is_planted("item-not-cleared"))
        item->trace = unset.trace;
    if (is_planted("fetches-share-a-buffer"))
        item->data = memcpy(reader.buffer[index], r->data, sizeof r->data);
}

static li_status source_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    size_t index = index_of(lane);
    int last = reader.cursors[index];

    (void)self;
    (void)wait_ms;
    for (size_t i = 0; i < server.n_records && fetch->n < fetch->max; i++) {
        record *r = &server.records[is_planted("newest-first") ? server.n_records - 1 - i : i];

        if (!is_available(r, index))
            continue;
        fill_item(&fetch->items[fetch->n], r, fetch->n);
        fetch->n++;
        r->is_hidden = !is_planted("fetch-does-not-hide");
        r->is_deletion_stored = is_planted("fetch-deletes");
        last = r->offset;
    }
    reader.cursors[index] = is_planted("fetch-drops-the-rest") ? server.last_offsets[index] : last;
    if (is_planted("fetch-commits"))
        server.committed[index] = last;
    snprintf(reader.position, sizeof reader.position, "%d",
             is_planted("position-is-end-of-lane") ? server.last_offsets[index] : last);
    if (!is_queue())
        fetch->position = li_z(reader.position);
    return LI_OK;
}

static void source_release(void *self, li_fetch *fetch)
{
    (void)self;
    for (size_t i = 0; i < fetch->n && is_planted("release-deletes"); i++) {
        record *r = fetch->items[i].internal;

        r->is_deletion_stored |= r->is_hidden;
    }
}

/* ---- settlement */

static void delete_record(record *r, size_t index)
{
    r->is_deleted = 1;
    r->is_deletion_stored = !is_planted("deletion-not-stored");
    if (is_planted("deletes-first-of-batch") && index > 0)
        r->is_deletion_stored = 0;
    for (record *earlier = server.records; earlier < r && is_planted("deletion-is-cumulative"); earlier++)
        earlier->is_deletion_stored = 1;
}

static li_status source_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                               int32_t how, uint64_t delay_ms)
{
    (void)self;
    (void)lane;
    (void)delay_ms;
    if (is_planted("drop-returns") && how == LI_SETTLE_DROP)
        how = LI_SETTLE_RETRY;
    for (size_t i = 0; i < n; i++) {
        record *r = items[i]->internal;

        if (how != LI_SETTLE_RETRY || is_planted("retry-deletes"))
            delete_record(r, i);
        else if (i == 0 || !is_planted("returns-first-of-batch"))
            r->is_hidden = 0;
    }
    return LI_OK;
}

static li_status source_commit(void *self, const li_source_lane *lane, const char *position, size_t len)
{
    size_t index = index_of(lane);
    int offset = is_planted("commits-all-fetched") ? reader.cursors[index] : parse(position, len);

    (void)self;
    if (is_planted("commits-only-once") && server.committed[index] > 0)
        return LI_OK;
    server.committed[is_planted("commits-to-lane-0") ? 0 : index] = offset;
    return LI_OK;
}

/* ---- the event */

static size_t source_encoded_size(void *self, const li_item *item)
{
    (void)self;
    return item->data_len + 1;
}

static li_status source_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    li_status status = out->write(out->self, "[", 1);

    (void)self;
    for (size_t i = 0; i < n && status == LI_OK; i++) {
        if (i > 0)
            status = out->write(out->self, is_planted("event-without-commas") ? " " : ",", 1);
        if (status == LI_OK)
            status = out->write(out->self, items[i]->data, items[i]->data_len);
    }
    return status == LI_OK ? out->write(out->self, "]", 1) : status;
}

static void source_close(void *self)
{
    (void)self;
}

/* ---- the environment */

static li_status env_open(void *user, int32_t is_new, li_source *source)
{
    static const li_source_traits stream = { .size = sizeof stream, .features = LI_TRAIT_KEEPS };
    static const li_source_traits queue = { .size = sizeof queue };

    (void)user;
    if (is_new)
        memset(&server, 0, sizeof server);
    memset(&reader, 0, sizeof reader);
    reader.ops = (li_source_ops){ .size = sizeof reader.ops,
                                  .version = 1,
                                  .name = "planted",
                                  .open = source_open,
                                  .lanes = source_lanes,
                                  .start = source_start,
                                  .fetch = source_fetch,
                                  .encoded_size = source_encoded_size,
                                  .encode = source_encode,
                                  .settle = source_settle,
                                  .commit = source_commit,
                                  .release = source_release,
                                  .close = source_close,
                                  .traits = is_queue() ? &queue : &stream };
    if (planted.kind == PLANTED_TOPIC)
        reader.ops.caps = LI_SOURCE_OWN_POSITION;
    if (planted.kind == PLANTED_FIFO)
        reader.ops.caps = LI_SOURCE_GROUPS;
    if (is_planted("no-traits"))
        reader.ops.traits = NULL;
    *source = (li_source){ &reader.ops, NULL };
    return LI_OK;
}

static li_status env_put(void *user, const char *group, const char *data)
{
    record *r;

    (void)user;
    if (server.n_records == MAX_RECORDS || (server.n_records == 25 && is_planted("holds-25-records")))
        return LI_E_FULL;
    if (server.n_records == 25 && is_planted("aborts-after-25-records"))
        abort();
    if (server.n_records == 30 && is_planted("aborts-after-30-records"))
        abort();
    r = &server.records[server.n_records++];
    snprintf(r->data, sizeof r->data, "%s", data);
    snprintf(r->group, sizeof r->group, "%s", group);
    r->lane = is_queue() ? 0 : (size_t)group[0] % N_LANES;
    r->offset = ++server.last_offsets[r->lane];
    snprintf(r->sequence, sizeof r->sequence, "%d", r->offset);
    return LI_OK;
}

/* The reader's connection has ended, so only what the server has stored remains. */
static void env_pass(void *user)
{
    (void)user;
    for (size_t i = 0; i < server.n_records; i++) {
        record *r = &server.records[i];

        r->is_hidden = r->is_hidden && is_planted("hidden-for-ever");
        r->is_deleted = r->is_deletion_stored;
    }
}

static uint64_t env_now_ms(void *user)
{
    (void)user;
    return UINT64_C(1700000000000);
}

const li_contract_source_env planted_source_env = {
    .open = env_open, .put = env_put, .pass = env_pass, .now_ms = env_now_ms, .arn = "arn:planted", .n_many = 300
};
