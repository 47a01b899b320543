/* source_world.h - the fixture for the tests of source.h. It opens a source as a mapping does, and fetches its
 * records. */
#ifndef LAMBDAINVOKE_CONTRACT_SOURCE_WORLD_H
#define LAMBDAINVOKE_CONTRACT_SOURCE_WORLD_H

#include <lambdainvoke/contract/contract.h>
#include <lambdainvoke/source.h>

#ifdef __cplusplus
extern "C" {
#endif

/* An allocator that counts live blocks, and can be made to fail once. */
typedef struct li_contract_memory {
    li_allocator allocator;
    int64_t live;    /* blocks */
    int64_t made;    /* in total */
    int64_t fail_in; /* fail after this many more allocations; -1: never */
} li_contract_memory;

static inline void *li_cm_realloc(void *self, void *block, size_t size)
{
    li_contract_memory *m = (li_contract_memory *)self;
    void *got;

    if (m->fail_in >= 0 && m->fail_in-- == 0)
        return NULL;
    got = realloc(block, size);
    if (got && !block) {
        m->live++;
        m->made++;
    }
    return got;
}

static inline void *li_cm_alloc(void *self, size_t size)
{
    return li_cm_realloc(self, NULL, size);
}

static inline void li_cm_free(void *self, void *block)
{
    if (block)
        ((li_contract_memory *)self)->live--;
    free(block);
}

static inline void li_contract_memory_init(li_contract_memory *memory)
{
    static const li_allocator_ops ops = {
        sizeof(li_allocator_ops), 1, 0, "counted", li_cm_alloc, li_cm_realloc, li_cm_free
    };

    memory->allocator.ops = &ops;
    memory->allocator.self = memory;
    memory->live = memory->made = 0;
    memory->fail_in = -1;
}

/* Describes your source to the tests. A test may call open and put many times. With is_new 1, open must start with an
 * empty queue or stream that has at least one partition. */
typedef struct li_contract_source_env {
    li_status (*open)(void *user, int32_t is_new, li_source *source);
    /* Adds a record. group is its message group or partition key, if the source has them. Strings are
     * NUL-terminated. */
    li_status (*put)(void *user, const char *group, const char *data);
    /* lets the source work for some ms, and is called until a record arrives; NULL: the source responds at once */
    void (*work)(void *user);
    /* passes the visibility timeout of unacknowledged records; NULL: those tests are skipped */
    void (*pass)(void *user);
    uint64_t (*now_ms)(void *user);
    /* Set this if the source allocates its memory here and not through li_source_host. If it uses neither allocator,
     * the memory tests are skipped. */
    li_contract_memory *memory;
    const char *arn;
    /* The number of records in the test "steady" (default: 100000). Records that the source retains count as growth.
     * Set it to at least 324 to run all of the test "model", which puts up to that many records into each new source.
     * With a lower value, "model" puts up to n_many or 25, whichever is more. With 0 it puts 25, unless the source's
     * memory is counted. put may refuse any record after the first 25, and "model" then continues without more. */
    uint32_t n_many;
    uint32_t n_rounds; /* how often work is called before a test gives up; 0: 1000 */
    void *user;
} li_contract_source_env;

enum { LI_CV_LANES = 16, LI_CV_FETCH = 10, LI_CV_RECORDS = 64, LI_CV_DATA = 64, LI_CV_PLACE = 512 };

/* A copy of one fetched record. */
typedef struct li_cv_record {
    char data[LI_CV_DATA], sequence[LI_CV_PLACE], identifier[LI_CV_PLACE];
    size_t lane;
} li_cv_record;

/* The state of one test. */
typedef struct li_cv {
    li_contract *c;
    const li_contract_source_env *env;
    li_source source;
    li_source_ops ops; /* with NULL for members that an older table lacks */
    li_source_host host;
    li_source_position from;
    li_contract_memory own;
    li_contract_memory *memory;
    li_source_lane lanes[LI_CV_LANES];
    size_t n_lanes;
    li_item items[LI_CV_FETCH + 1];
    li_cv_record got[LI_CV_RECORDS];
    size_t n_got;
    char places[LI_CV_LANES][LI_CV_PLACE]; /* for each partition, the position that its last empty fetch reported */
    uint32_t n_posted, n_done;
    int32_t is_open, is_queue;
    li_status done;
    uint32_t reserved;
} li_cv;

/* ---- the callbacks that a mapping provides */

static inline uint64_t li_cv_now(void *host)
{
    const li_cv *t = (const li_cv *)host;

    return t->env->now_ms(t->env->user);
}

static inline void li_cv_post(void *host, int32_t event, const li_source_lane *lane, uint64_t deadline_ms)
{
    li_cv *t = (li_cv *)host;

    (void)event;
    (void)lane;
    (void)deadline_ms;
    __atomic_fetch_add(&t->n_posted, 1u, __ATOMIC_RELAXED); /* any thread */
    if (!t->is_open)
        li_contract_fail(t->c, "nothing is posted after close", __LINE__);
}

static inline li_status li_cv_position_get(void *host, const char *lane, size_t lane_len, char *out, size_t out_size,
                                           size_t *len)
{
    (void)host;
    (void)lane;
    (void)lane_len;
    (void)out;
    (void)out_size;
    (void)len;
    return LI_E_NOT_FOUND;
}

static inline li_status li_cv_position_put(void *host, const char *lane, size_t lane_len, const char *data, size_t len)
{
    (void)host;
    (void)lane;
    (void)lane_len;
    (void)data;
    (void)len;
    return LI_E_NOT_FOUND;
}

static inline void li_cv_measure(void *host, const char *metric, uint64_t value)
{
    (void)host;
    (void)metric;
    (void)value;
}

static inline void li_cv_state(void *host, li_status status, const char *reason, const char *text)
{
    (void)host;
    (void)status;
    (void)reason;
    (void)text;
}

/* ---- opening and closing */

static inline li_slice li_cv_text(const char *text)
{
    li_slice s;

    s.ptr = text[0] ? text : NULL;
    s.len = strlen(text);
    return s;
}

/* Strings from a source may be NUL-terminated, with LI_Z as their length. */
static inline void li_cv_measure_text(li_slice *text)
{
    if (text->len == LI_Z)
        text->len = text->ptr ? strlen(text->ptr) : 0;
}

/* stored is NULL if the partition has no checkpoint yet. */
static inline void li_cv_start_lane(li_cv *t, size_t lane, int32_t kind, const char *stored)
{
    li_source_position from;

    memset(&from, 0, sizeof from);
    from.size = sizeof from;
    from.kind = stored ? LI_POSITION_STORED : kind;
    if (stored)
        from.stored = li_cv_text(stored);
    LI_CONTRACT_CHECK(t->c, t->ops.start(t->source.self, &t->lanes[lane], &from) == LI_OK);
}

static inline void li_cv_start(li_cv *t, int32_t kind, const char *stored)
{
    size_t i;

    for (i = 0; i < t->n_lanes; i++)
        li_cv_start_lane(t, i, kind, stored);
}

/* Returns 0, and fails the test, if the source cannot be opened. */
static inline int li_cv_open(li_cv *t, int32_t is_new)
{
    li_error err = LI_ERROR_INIT;
    uint32_t i;
    size_t k;

    t->source.ops = NULL;
    if (t->env->open(t->env->user, is_new, &t->source) != LI_OK || !t->source.ops) {
        li_contract_fail(t->c, "the environment opens a source", __LINE__);
        return 0;
    }
    memset(&t->ops, 0, sizeof t->ops);
    memcpy(&t->ops, t->source.ops, t->source.ops->size < sizeof t->ops ? t->source.ops->size : sizeof t->ops);
    t->is_queue = !t->ops.traits || !(t->ops.traits->features & LI_TRAIT_KEEPS);
    t->is_open = 1;
    if (t->ops.open(t->source.self, &t->host, &err) != LI_OK) {
        li_contract_fail(t->c, err.text[0] ? err.text : "open", __LINE__);
        return 0;
    }
    for (i = 0; i < (t->env->n_rounds ? t->env->n_rounds : 1000u); i++) {
        t->n_lanes = 0;
        LI_CONTRACT_CHECK(t->c, t->ops.lanes(t->source.self, t->lanes, LI_CV_LANES, &t->n_lanes) == LI_OK);
        if (t->n_lanes > 0 || !t->env->work)
            break;
        t->env->work(t->env->user);
    }
    LI_CONTRACT_CHECK(t->c, t->n_lanes > 0 && t->n_lanes <= LI_CV_LANES);
    t->n_lanes = t->n_lanes < (size_t)LI_CV_LANES ? t->n_lanes : (size_t)LI_CV_LANES;
    for (k = 0; k < t->n_lanes; k++)
        li_cv_measure_text(&t->lanes[k].id);
    return !t->c->has_failed;
}

static inline void li_cv_close(li_cv *t)
{
    size_t i;

    if (!t->source.ops)
        return;
    for (i = 0; t->ops.stop && i < t->n_lanes; i++)
        t->ops.stop(t->source.self, &t->lanes[i]);
    t->ops.close(t->source.self);
    t->is_open = 0;
    if (t->ops.free)
        t->ops.free(t->source.self);
    t->source.ops = NULL;
}

static inline void li_cv_begin(li_cv *t, li_contract *c, const li_contract_source_env *env)
{
    memset(t, 0, sizeof *t);
    t->c = c;
    t->env = env;
    li_contract_memory_init(&t->own);
    t->memory = env->memory ? env->memory : &t->own;
    t->host.size = sizeof t->host;
    t->host.allocator = &t->memory->allocator;
    t->host.now_ms = li_cv_now;
    t->host.post_event = li_cv_post;
    t->host.position_get = li_cv_position_get;
    t->host.position_put = li_cv_position_put;
    t->host.region = "us-east-1";
    t->host.source_arn = env->arn;
    t->host.state = li_cv_state;
    t->host.measure = li_cv_measure;
    t->from.size = sizeof t->from;
    t->from.kind = LI_POSITION_TRIM_HORIZON;
    t->host.from = &t->from;
    t->host.uuid = "00000000-0000-4000-8000-000000000001";
    t->host.host = t;
}

/* ---- records */

static inline void li_cv_copy(char *out, size_t size, const char *ptr, size_t len)
{
    len = len < size ? len : size - 1;
    if (!ptr)
        len = 0;
    if (len > 0)
        memcpy(out, ptr, len);
    out[len] = '\0';
}

static inline li_status li_cv_fetch(li_cv *t, size_t lane, size_t max, li_fetch *fetch)
{
    li_status status;
    size_t i;

    memset(fetch, 0, sizeof *fetch);
    memset(t->items, 0x5a, sizeof t->items);
    fetch->size = sizeof *fetch;
    fetch->items = t->items;
    fetch->max = max;
    status = t->ops.fetch(t->source.self, &t->lanes[lane], 0, fetch);
    LI_CONTRACT_CHECK(t->c, status != LI_OK || fetch->n <= max);
    for (i = 0; status == LI_OK && i < fetch->n && i < max; i++) {
        li_cv_measure_text(&fetch->items[i].sequence);
        li_cv_measure_text(&fetch->items[i].identifier);
    }
    li_cv_measure_text(&fetch->position);
    if (status == LI_OK && fetch->n == 0 && fetch->position.len > 0)
        li_cv_copy(t->places[lane], sizeof t->places[lane], fetch->position.ptr, fetch->position.len);
    return status;
}

static inline void li_cv_settled(void *user, li_status status, size_t n_done)
{
    li_cv *t = (li_cv *)user;

    (void)n_done;
    t->n_done++;
    t->done = status;
}

/* Uses change if the source has it, and waits for the result. position is used by COMMIT. */
static inline void li_cv_change(li_cv *t, size_t lane, const li_item *items, size_t n, int32_t kind,
                                const char *position)
{
    const li_item *list[LI_CV_FETCH];
    li_source_change change;
    li_status status;
    uint32_t i;

    for (i = 0; i < n; i++)
        list[i] = &items[i];
    if (!t->ops.change) {
        if (kind == LI_SETTLE_COMMIT)
            status = t->ops.commit(t->source.self, &t->lanes[lane], position, strlen(position));
        else
            status = t->ops.settle(t->source.self, &t->lanes[lane], list, n, kind, 0);
        LI_CONTRACT_CHECK(t->c, status == LI_OK);
        return;
    }
    memset(&change, 0, sizeof change);
    change.size = sizeof change;
    change.lane = &t->lanes[lane];
    change.items = list;
    change.n = n;
    change.kind = kind;
    change.position = li_cv_text(position);
    change.done = li_cv_settled;
    change.user = t;
    t->n_done = 0;
    LI_CONTRACT_CHECK(t->c, t->ops.change(t->source.self, &change) == LI_OK);
    for (i = 0; t->n_done == 0 && t->env->work && i < (t->env->n_rounds ? t->env->n_rounds : 1000u); i++)
        t->env->work(t->env->user);
    LI_CONTRACT_CHECK(t->c, t->n_done == 1 && t->done == LI_OK);
}

static inline void li_cv_keep(li_cv *t, size_t lane, const li_item *item)
{
    li_cv_record *r;

    if (t->n_got == LI_CV_RECORDS)
        return;
    r = &t->got[t->n_got++];
    li_cv_copy(r->data, sizeof r->data, item->data, item->data_len);
    li_cv_copy(r->sequence, sizeof r->sequence, item->sequence.ptr, item->sequence.len);
    li_cv_copy(r->identifier, sizeof r->identifier, item->identifier.ptr, item->identifier.len);
    r->lane = lane;
}

/* Fetches up to n records, and settles those of a queue as given; 0 leaves them unsettled. */
static inline size_t li_cv_take(li_cv *t, size_t n, int32_t how)
{
    uint32_t rounds = t->env->n_rounds ? t->env->n_rounds : 1000u, i = 0;
    size_t lane, count = 0, k;
    li_fetch fetch;

    while (count < n && !t->c->has_failed) {
        size_t before = count;

        for (lane = 0; lane < t->n_lanes && count < n; lane++) {
            if (li_cv_fetch(t, lane, n - count < (size_t)LI_CV_FETCH ? n - count : (size_t)LI_CV_FETCH, &fetch) !=
                LI_OK)
                continue;
            for (k = 0; k < fetch.n && k < LI_CV_FETCH; k++)
                li_cv_keep(t, lane, &t->items[k]);
            if (t->is_queue && how && fetch.n > 0)
                li_cv_change(t, lane, t->items, fetch.n, how, "");
            count += fetch.n;
            t->ops.release(t->source.self, &fetch);
        }
        if (count > before)
            i = 0;
        else if (!t->env->work || i++ == rounds)
            break;
        else
            t->env->work(t->env->user);
    }
    return count;
}

/* Adds numbered records to one group. */
static inline void li_cv_put(li_cv *t, int from, int to)
{
    char data[16];

    for (; from < to; from++) {
        snprintf(data, sizeof data, "%d", from);
        LI_CONTRACT_CHECK(t->c, t->env->put(t->env->user, "group", data) == LI_OK);
    }
}

/* Returns whether these records were fetched, in any order and possibly among others. */
static inline int li_cv_has(const li_cv *t, int from, int to)
{
    char data[16];
    size_t i;

    for (; from < to; from++) {
        snprintf(data, sizeof data, "%d", from);
        for (i = 0; i < t->n_got && strcmp(t->got[i].data, data) != 0;)
            i++;
        if (i == t->n_got)
            return 0;
    }
    return 1;
}

#ifdef __cplusplus
}
#endif
#endif
