#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sources.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A source of one's own: a file that grows, a number a line. A record's sequence is the place behind its line, where a lane goes on. */
typedef struct lines {
    const li_source_host *host;
    FILE *file;
    long at;
} lines;

typedef struct line {
    char text[20], place[20];
} line;

static li_slice slice(const char *text)
{
    li_slice s = { text, strlen(text) };

    return s;
}

static li_status open_source(void *self, const li_source_host *host, li_error *err)
{
    (void)err;
    ((lines *)self)->host = host;
    return LI_OK;
}

static li_status lanes(void *self, li_source_lane *list, size_t max, size_t *n)
{
    (void)self;
    *n = 1;
    if (max > 0)
        list[0].id = slice("only");
    return LI_OK;
}

static li_status start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    char place[20] = "0";

    (void)lane;
    if (from->kind == LI_POSITION_STORED)
        snprintf(place, sizeof place, "%.*s", (int)from->stored.len, from->stored.ptr);
    ((lines *)self)->at = atol(place);
    return LI_OK;
}

static li_status fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *f)
{
    lines *s = self;
    line *all = calloc(f->max + 1, sizeof *all), *l;

    (void)lane, (void)wait_ms;
    if (!all)
        return LI_E_NOMEM;
    f->internal = all;
    fseek(s->file, s->at, SEEK_SET);
    for (f->n = 0; f->n < f->max; f->n++) {
        l = &all[f->n];
        if (!fgets(l->text, sizeof l->text, s->file) || !strchr(l->text, '\n'))
            break;                     /* there is no more, or half a line */
        s->at = ftell(s->file);
        snprintf(l->place, sizeof l->place, "%ld", s->at);
        memset(&f->items[f->n], 0, sizeof f->items[f->n]);
        f->items[f->n].sequence = f->items[f->n].identifier = slice(l->place);
        f->items[f->n].data = l->text;
        f->items[f->n].data_len = strlen(l->text) - 1;
        f->items[f->n].arrival_ms = s->host->now_ms(s->host->host);
        f->items[f->n].lease_until_ms = UINT64_MAX;
    }
    return LI_OK;
}

static void release(void *self, li_fetch *f)
{
    (void)self;
    free(f->internal);
}

static uint64_t next_ready_ms(void *self, const li_source_lane *lane)
{
    const li_source_host *host = ((lines *)self)->host;

    (void)lane;
    return host->now_ms(host->host) + 1000;
}

static size_t encoded_size(void *self, const li_item *item)
{
    (void)self;
    return item->data_len + 1;
}

static li_status encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    li_status status = out->write(out->self, "[", 1);
    size_t i;

    (void)self;
    for (i = 0; i < n && status == LI_OK; i++) {
        if (i > 0)
            status = out->write(out->self, ",", 1);
        if (status == LI_OK)
            status = out->write(out->self, items[i]->data, items[i]->data_len);
    }
    return status == LI_OK ? out->write(out->self, "]", 1) : status;
}

static li_status settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how, uint64_t delay_ms)
{
    (void)self, (void)lane, (void)items, (void)n, (void)how, (void)delay_ms;
    return LI_OK;                      /* of a stream it is not called */
}

static void close_source(void *self)
{
    (void)self;
}

static const li_source_traits traits = { .size = sizeof traits, .features = LI_TRAIT_KEEPS, .window_from = LI_WINDOW_FROM_RECORD };
static const li_source_ops ops = { .size = sizeof ops, .version = 1, .name = "lines", .open = open_source, .lanes = lanes, .start = start,
                                   .fetch = fetch, .encoded_size = encoded_size, .encode = encode, .settle = settle, .release = release,
                                   .next_ready_ms = next_ready_ms, .close = close_source, .traits = &traits };

/* It fails once: the same numbers come again, and those behind them wait. */
static int32_t show(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len);
    int *n = user;

    (void)environment;
    printf("%.*s%s\n", (int)len, event, ++*n == 2 ? " fails" : "");
    return *n == 2 ? LI_FAILED : LI_DONE;
}

static void append(lines *s, const char *text)
{
    fseek(s->file, 0, SEEK_END);
    fputs(text, s->file);
}

int main(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    lines self = { NULL, tmpfile(), 0 };
    li_engine *engine;
    int n = 0;

    mapping.source_arn = li_z("arn:own:lines");
    mapping.function = li_z("show");
    mapping.batch_size = 2;
    mapping.source.ops = &ops;
    mapping.source.self = &self;
    if (!self.file || li_clock_virtual_new(NULL, NULL, &options.clock) != LI_OK || li_engine_new(&engine, &options, NULL) != LI_OK ||
        li_function_add(engine, "show", show, &n, NULL) != LI_OK ||
        li_mapping_create(engine, &mapping, NULL, NULL) != LI_OK)
        return 1;
    append(&self, "1\n2\n3\n4\n5");
    li_clock_advance(options.clock, 10 * LI_SECOND_NS, NULL);
    append(&self, "0\n");
    li_clock_advance(options.clock, 10 * LI_SECOND_NS, NULL);
    li_engine_free(engine);
    li_clock_free(options.clock);
    fclose(self.file);
    return 0;
}
