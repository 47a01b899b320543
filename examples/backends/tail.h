/* An event source that follows a text file. man/guide/triggers-and-mappings-c.md explains and tests it. */
#include <errno.h>
#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FETCH_MAX = 100, POLL_MS = 1000 };

typedef struct {
    const char *path;
    const li_source_host *host;
    FILE *file;
    long offset; /* of the next line */
    uint64_t polled_ms;
} tail;

/* The memory of one fetch, which must stay valid until release. */
typedef struct {
    char *lines[FETCH_MAX];
    char sequences[FETCH_MAX][24];
} tail_records;

static li_status tail_open(void *self, const li_source_host *host, li_error *err)
{
    tail *t = self;

    t->host = host;
    t->file = fopen(t->path, "a+"); /* creates a missing file */
    if (t->file)
        return LI_OK;
    if (err)
        snprintf(err->text, sizeof err->text, "cannot open %s: %s", t->path, strerror(errno));
    return LI_E_IO;
}

/* The API calls a shard or partition a lane. A file has one. */
static li_status tail_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    if (max > 0)
        lanes[0] = (li_source_lane){ .size = sizeof *lanes, .id = li_z("file") };
    *n = 1;
    return LI_OK;
}

static li_status tail_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    tail *t = self;
    char sequence[24] = "0";

    (void)lane;
    if (from->kind == LI_POSITION_STORED)
        snprintf(sequence, sizeof sequence, "%.*s", (int)from->stored.len, from->stored.ptr);
    t->offset = atol(sequence);
    return LI_OK;
}

static li_status tail_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    tail *t = self;
    tail_records *records;

    (void)lane;
    (void)wait_ms;
    t->polled_ms = t->host->now_ms(t->host->host);
    if (fseek(t->file, t->offset, SEEK_SET) != 0)
        return LI_E_IO;
    records = calloc(1, sizeof *records);
    if (!records)
        return LI_E_NOMEM;
    fetch->internal = records;
    fetch->n = 0;
    for (size_t i = 0; i < fetch->max; i++) {
        size_t capacity = 0;
        ssize_t len = getline(&records->lines[i], &capacity, t->file);

        if (len <= 0 || records->lines[i][len - 1] != '\n') /* the end, or a line that is still being written */
            break;
        t->offset += len;
        sprintf(records->sequences[i], "%ld", t->offset);
        fetch->items[i] = (li_item){ .sequence = li_z(records->sequences[i]),
                                     .identifier = li_z(records->sequences[i]),
                                     .arrival_ms = t->polled_ms,
                                     .lease_until_ms = UINT64_MAX,
                                     .data = records->lines[i],
                                     .data_len = len - 1 };
        fetch->n++;
    }
    return LI_OK;
}

static void tail_release(void *self, li_fetch *fetch)
{
    tail_records *records = fetch->internal;

    (void)self;
    for (size_t i = 0; i < FETCH_MAX; i++)
        free(records->lines[i]);
    free(records);
}

static uint64_t tail_next_ready_ms(void *self, const li_source_lane *lane)
{
    tail *t = self;

    (void)lane;
    return t->polled_ms + POLL_MS;
}

/* An upper limit: each byte may be escaped, and the line needs quotes and a comma. */
static size_t tail_encoded_size(void *self, const li_item *item)
{
    (void)self;
    return 6 * item->data_len + 3;
}

static li_status write_string(const li_writer *out, const char *text, size_t len)
{
    li_status status = out->write(out->self, "\"", 1);

    for (size_t i = 0; i < len && status == LI_OK; i++) {
        unsigned char c = text[i];
        char escape[8];

        if (c < ' ' || c == '"' || c == '\\')
            status = out->write(out->self, escape, sprintf(escape, "\\u%04x", c));
        else
            status = out->write(out->self, &text[i], 1);
    }
    return status == LI_OK ? out->write(out->self, "\"", 1) : status;
}

/* The event must be valid JSON. Here it is an array of strings. */
static li_status tail_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    li_status status = out->write(out->self, "[", 1);

    (void)self;
    for (size_t i = 0; i < n && status == LI_OK; i++) {
        if (i > 0)
            status = out->write(out->self, ",", 1);
        if (status == LI_OK)
            status = write_string(out, items[i]->data, items[i]->data_len);
    }
    return status == LI_OK ? out->write(out->self, "]", 1) : status;
}

/* Required, but never called for a stream. */
static li_status tail_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how,
                             uint64_t delay_ms)
{
    (void)self;
    (void)lane;
    (void)items;
    (void)n;
    (void)how;
    (void)delay_ms;
    return LI_OK;
}

static void tail_close(void *self)
{
    tail *t = self;

    fclose(t->file);
}

static const li_source_traits tail_traits = {
    .size = sizeof tail_traits,
    .features = LI_TRAIT_KEEPS | LI_TRAIT_LIMITS, /* a stream, whose mappings may limit their retries */
    .fetch_max = FETCH_MAX,
    .window_from = LI_WINDOW_FROM_RECORD,
};

static const li_source_ops tail_ops = {
    .size = sizeof tail_ops,
    .version = 1,
    .name = "tail",
    .traits = &tail_traits,
    .open = tail_open,
    .lanes = tail_lanes,
    .start = tail_start,
    .fetch = tail_fetch,
    .release = tail_release,
    .next_ready_ms = tail_next_ready_ms,
    .encoded_size = tail_encoded_size,
    .encode = tail_encode,
    .settle = tail_settle,
    .close = tail_close,
    .free = free,
};

static li_status tail_new(const char *path, li_source *source)
{
    tail *t = calloc(1, sizeof *t);

    if (!t)
        return LI_E_NOMEM;
    t->path = path;
    *source = (li_source){ &tail_ops, t };
    return LI_OK;
}
