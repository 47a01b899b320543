/* source.h - contract tests for li_source: what an event source mapping requires of a queue, stream or topic
 * (ESM-350..362).
 *
 * The tests need no engine. The traits and capabilities of the source determine which of them apply. */
#ifndef LAMBDAINVOKE_CONTRACT_SOURCE_H
#define LAMBDAINVOKE_CONTRACT_SOURCE_H

#include <lambdainvoke/contract/json.h>
#include <lambdainvoke/contract/source_model.h>
#include <lambdainvoke/contract/source_places.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- tests; they return 0 if the source does not claim the behavior */

static inline int li_cv_rule_lanes(li_cv *t)
{
    size_t i, k, n = 0;

    for (i = 0; i < t->n_lanes; i++) {
        LI_CONTRACT_CHECK(t->c, t->lanes[i].id.len > 0 && t->lanes[i].id.len <= 512);
        for (k = 0; k < i; k++)
            LI_CONTRACT_CHECK(t->c, t->lanes[i].id.len != t->lanes[k].id.len ||
                                        memcmp(t->lanes[i].id.ptr, t->lanes[k].id.ptr, t->lanes[i].id.len) != 0);
    }
    LI_CONTRACT_CHECK(t->c, t->ops.lanes(t->source.self, NULL, 0, &n) == LI_OK && n == t->n_lanes);
    return 1;
}

static inline int li_cv_rule_all(li_cv *t)
{
    size_t i, k;

    li_cv_put(t, 0, 25);
    LI_CONTRACT_CHECK(t->c, li_cv_take(t, 25, LI_SETTLE_DONE) == 25 && li_cv_has(t, 0, 25));
    for (i = 0; i < t->n_got; i++) {
        LI_CONTRACT_CHECK(t->c, t->got[i].identifier[0]);
        for (k = 0; k < i; k++)
            LI_CONTRACT_CHECK(t->c, t->got[i].lane != t->got[k].lane ||
                                        strcmp(t->got[i].identifier, t->got[k].identifier) != 0);
    }
    return 1;
}

static inline int li_cv_rule_order(li_cv *t)
{
    size_t i;

    if (!li_cv_is_ordered(t))
        return 0;
    li_cv_put(t, 0, 25);
    li_cv_take(t, 25, LI_SETTLE_DONE);
    for (i = 0; i < t->n_got; i++)
        LI_CONTRACT_CHECK(t->c, atoi(t->got[i].data) == (int)i);
    return 1;
}

static inline int li_cv_rule_demand(li_cv *t)
{
    const unsigned char *beyond = (const unsigned char *)&t->items[2];
    size_t lane, i;
    li_fetch fetch;

    li_cv_put(t, 0, 5);
    for (lane = 0; lane < t->n_lanes; lane++) {
        if (li_cv_fetch(t, lane, 2, &fetch) != LI_OK)
            continue;
        for (i = 0; i < sizeof t->items[2]; i++)
            LI_CONTRACT_CHECK(t->c, beyond[i] == 0x5a);
        t->ops.release(t->source.self, &fetch);
    }
    return 1;
}

static inline int li_cv_rule_bytes(li_cv *t)
{
    static const char text[] = "{ \"a\" : 1.0 ,\"\xc3\xa9\\u0041\":[ ] }";

    LI_CONTRACT_CHECK(t->c, t->env->put(t->env->user, "g", text) == LI_OK);
    LI_CONTRACT_CHECK(t->c, li_cv_take(t, 1, LI_SETTLE_DONE) == 1 && strcmp(t->got[0].data, text) == 0);
    return 1;
}

/* ---- the event */

typedef struct li_cv_event {
    char text[65536];
    size_t len;
} li_cv_event;

static inline li_status li_cv_write(void *self, const char *data, size_t len)
{
    li_cv_event *e = (li_cv_event *)self;

    if (len >= sizeof e->text - e->len)
        return LI_E_TOO_LARGE;
    if (len > 0)
        memcpy(e->text + e->len, data, len);
    e->len += len;
    e->text[e->len] = '\0';
    return LI_OK;
}

/* Checks that brackets and quotes are balanced, which is enough to detect truncated or wrongly joined JSON. */
static inline int li_cv_is_whole(const char *text, size_t len)
{
    int depth = 0, in_text = 0;
    size_t i;

    for (i = 0; i < len; i++) {
        if (in_text && text[i] == '\\')
            i++;
        else if (text[i] == '"')
            in_text = !in_text;
        else if (!in_text && (text[i] == '{' || text[i] == '['))
            depth++;
        else if (!in_text && (text[i] == '}' || text[i] == ']') && --depth < 0)
            return 0;
    }
    return depth == 0 && !in_text;
}

/* An event may be any JSON value, also if it has no records. */
static inline int li_cv_rule_event(li_cv *t)
{
    li_cv_event *e = (li_cv_event *)calloc(2, sizeof *e);
    const li_item *list[3];
    size_t lane, i, size;
    li_writer out;
    li_fetch fetch;

    li_cv_put(t, 0, 3);
    out.write = li_cv_write;
    for (lane = 0; e && lane < t->n_lanes; lane++) {
        if (li_cv_fetch(t, lane, 3, &fetch) != LI_OK)
            continue;
        out.self = &e[0];
        e[0].len = e[1].len = 0;
        LI_CONTRACT_CHECK(t->c, t->ops.encode(t->source.self, NULL, 0, &out) == LI_OK);
        LI_CONTRACT_CHECK(t->c, li_contract_is_json(e[0].text, e[0].len));
        size = e[0].len;
        out.self = &e[1];
        for (i = 0; i < fetch.n; i++) {
            list[i] = &t->items[i];
            size += t->ops.encoded_size(t->source.self, list[i]);
        }
        LI_CONTRACT_CHECK(t->c, t->ops.encode(t->source.self, list, fetch.n, &out) == LI_OK &&
                                    li_contract_is_json(e[1].text, e[1].len));
        LI_CONTRACT_CHECK(t->c, e[1].len <= size); /* the declared sizes must cover the output */
        t->ops.release(t->source.self, &fetch);
    }
    free(e);
    return 1;
}

/* ---- notifications and memory */

/* The records of a running batch stay valid even if its partition is revoked (ESM-358). */
static inline int li_cv_rule_stop(li_cv *t)
{
    char before[LI_CV_DATA];
    li_fetch fetch;
    size_t lane;

    li_cv_put(t, 0, 2);
    for (lane = 0; lane < t->n_lanes; lane++) {
        if (li_cv_fetch(t, lane, 1, &fetch) != LI_OK)
            fetch.n = 0;
        before[0] = '\0';
        if (fetch.n > 0)
            li_cv_copy(before, sizeof before, t->items[0].data, t->items[0].data_len);
        if (t->ops.stop)
            t->ops.stop(t->source.self, &t->lanes[lane]);
        LI_CONTRACT_CHECK(t->c, fetch.n == 0 || (t->items[0].data_len == strlen(before) &&
                                                 memcmp(t->items[0].data, before, strlen(before)) == 0));
        t->ops.release(t->source.self, &fetch);
    }
    t->n_lanes = 0;
    li_cv_close(t);
    li_cv_put(t, 2, 3); /* the source sends no notification for it */
    return 1;
}

/* An empty source announces new records, with a notification or a time to poll again (ESM-353). A queue without
 * next_ready_ms need not, because the engine polls it. */
static inline int li_cv_rule_ready(li_cv *t)
{
    uint32_t i;

    li_cv_take(t, 1, 0);
    __atomic_store_n(&t->n_posted, 0u, __ATOMIC_RELAXED);
    li_cv_put(t, 0, 1);
    if (t->is_queue && !t->ops.next_ready_ms) {
        LI_CONTRACT_CHECK(t->c, li_cv_take(t, 1, LI_SETTLE_DONE) == 1);
        return 1;
    }
    for (i = 0; __atomic_load_n(&t->n_posted, __ATOMIC_RELAXED) == 0 && t->env->work &&
                i < (t->env->n_rounds ? t->env->n_rounds : 1000u);
         i++)
        t->env->work(t->env->user);
    LI_CONTRACT_CHECK(t->c,
                      __atomic_load_n(&t->n_posted, __ATOMIC_RELAXED) > 0 ||
                          (t->ops.next_ready_ms && t->ops.next_ready_ms(t->source.self, &t->lanes[0]) != UINT64_MAX));
    return 1;
}

/* ---- memory */

static inline int li_cv_rule_steady(li_cv *t)
{
    uint32_t many = t->env->n_many ? t->env->n_many : 100000u, n = 0;
    int64_t live = 0;

    li_cv_put(t, 0, 10);
    li_cv_take(t, 10, LI_SETTLE_DONE);
    live = t->memory->live;
    if (t->memory->made == 0 && !t->env->memory)
        return 0;
    while (n < many && !t->c->has_failed) {
        li_fetch fetch;
        size_t lane;

        li_cv_put(t, 0, 10);
        n += 10;
        li_cv_take(t, 10, LI_SETTLE_DONE);
        for (lane = 0; lane < t->n_lanes; lane++) /* also for fetches that return nothing */
            if (li_cv_fetch(t, lane, 1, &fetch) == LI_OK)
                t->ops.release(t->source.self, &fetch);
    }
    LI_CONTRACT_CHECK(t->c, t->memory->live <= live + 1000);
    return 1;
}

/* All records arrive, whichever allocation fails. */
static inline int li_cv_rule_memory(li_cv *t)
{
    int64_t nth;
    li_fetch fetch;
    size_t i, lane, n = 0;
    int is_used = 0, has_failed = 1;

    li_cv_put(t, 0, 20);
    for (nth = 0; has_failed && nth < 100; nth++)
        for (has_failed = 0, lane = 0; lane < t->n_lanes; lane++) {
            li_status status;

            t->memory->fail_in = nth;
            status = li_cv_fetch(t, lane, 1, &fetch);
            if (t->memory->fail_in < 0) {
                has_failed = 1;
                is_used = 1;
            }
            t->memory->fail_in = -1;
            LI_CONTRACT_CHECK(t->c, status == LI_OK || status == LI_E_NOMEM);
            for (i = 0; status == LI_OK && i < fetch.n; i++, n++)
                li_cv_keep(t, lane, &t->items[i]);
            if (status == LI_OK && t->is_queue && fetch.n > 0)
                li_cv_change(t, lane, t->items, fetch.n, LI_SETTLE_DONE, "");
            if (status == LI_OK)
                t->ops.release(t->source.self, &fetch);
        }
    if (!is_used && !t->env->memory)
        return 0;
    if (n < 20)
        li_cv_take(t, 20 - n, LI_SETTLE_DONE);
    LI_CONTRACT_CHECK(t->c, li_cv_has(t, 0, 20));
    return 1;
}

/* ---- failure records */

static inline int li_cv_rule_describe(li_cv *t)
{
    li_cv_event *e;
    const li_item *list[2];
    size_t lane, i;
    li_writer out;
    li_fetch fetch;

    if (!t->ops.describe || !t->ops.traits || !t->ops.traits->batch_info)
        return 0;
    e = (li_cv_event *)calloc(1, sizeof *e);
    li_cv_put(t, 0, 2);
    out.write = li_cv_write;
    out.self = e;
    for (lane = 0; e && lane < t->n_lanes; lane++) {
        if (li_cv_fetch(t, lane, 2, &fetch) != LI_OK)
            continue;
        for (i = 0; i < fetch.n; i++)
            list[i] = &t->items[i];
        if (fetch.n > 0)
            LI_CONTRACT_CHECK(t->c, t->ops.describe(t->source.self, &t->lanes[lane], list, fetch.n, &out) == LI_OK &&
                                        e->text[0] == '"' && li_cv_is_whole(e->text, e->len));
        t->ops.release(t->source.self, &fetch);
    }
    free(e);
    return 1;
}

/* Runs the tests, and reports the results to c. Afterwards, c->n_failed is the number of failures. */
static inline void li_contract_source(li_contract *c, const li_contract_source_env *env)
{
    static const struct {
        const char *name;
        int (*run)(li_cv *t);
    } rules[] = {
        { "lanes", li_cv_rule_lanes },   /* partitions have unique IDs, and can be counted without a buffer */
        { "all", li_cv_rule_all },       /* each record arrives, with a unique ID */
        { "order", li_cv_rule_order },   /* within a partition or message group */
        { "demand", li_cv_rule_demand }, /* a fetch returns no more records than requested */
        { "bytes", li_cv_rule_bytes },   /* records arrive unchanged */
        { "event", li_cv_rule_event },   /* the event is complete JSON, within the declared size */
        { "place", li_cv_rule_place },   /* a stream resumes after the last finished record */
        { "latest", li_cv_rule_latest }, /* LATEST delivers later records only */
        { "again", li_cv_rule_again },   /* unfinished records are delivered again after a crash */
        { "done", li_cv_rule_done },     /* finished records are not delivered again */
        { "retry", li_cv_rule_retry },   /* returned records are delivered again, in order */
        { "stop", li_cv_rule_stop },   /* after a revocation, fetched records stay valid and no others are announced */
        { "ready", li_cv_rule_ready }, /* new records are announced */
        { "steady", li_cv_rule_steady },     /* memory does not grow with the number of processed records */
        { "memory", li_cv_rule_memory },     /* no record is lost when memory runs out */
        { "describe", li_cv_rule_describe }, /* members of a JSON object */
    };
    li_cv *t = (li_cv *)malloc(sizeof *t);
    size_t i;

    for (i = 0; t && i < sizeof rules / sizeof rules[0]; i++) {
        int is_claimed = 1;

        if (!li_contract_begin(c, "source", rules[i].name))
            continue;
        li_cv_begin(t, c, env);
        if (li_cv_open(t, 1)) {
            li_cv_start(t, LI_POSITION_TRIM_HORIZON, NULL);
            is_claimed = rules[i].run(t);
        }
        li_cv_close(t);
        if (is_claimed)
            li_contract_end(c);
        else
            li_contract_not_claimed(c);
    }
    free(t);
    li_cv_rule_model(c, env);
}

#ifdef __cplusplus
}
#endif
#endif
