/* manage.c - gets, lists and stops executions. */
#include <stdlib.h>

#include "durable/live.h"
#include "json/scan.h"

li_status li_durable_get(li_engine *engine, const char *arn, size_t arn_len, li_durable_told told, void *user,
                         li_error *err)
{
    char text[LI_DURABLE_ARN_SIZE];
    li_durable_info info;
    li_status status;
    lii_live *l = lii_live_open_arn(lii_durables_get(engine), lii_slice(arn, arn_len), &status, err);

    if (!l)
        return status;
    lii_live_describe(l, text, &info);
    told(user, &info);
    lii_live_close(l);
    return LI_OK;
}

li_status li_durable_history(li_engine *engine, const char *arn, size_t arn_len,
                             int32_t (*each)(void *user, const li_durable_event *event), void *user, li_error *err)
{
    char request_id[LI_ID_TEXT_SIZE];
    const lii_past *past;
    li_durable_event e;
    uint32_t number = 0;
    li_status status;
    lii_live *l = lii_live_open_arn(lii_durables_get(engine), lii_slice(arn, arn_len), &status, err);

    if (!l)
        return status;
    li_id_format(&l->id, request_id); /* of a turn of a handler in C, and of one that an older build wrote */
    for (past = l->x.first; past; past = past->next) {
        if (lii_event_row_read(lii_slice(past->bytes, past->len), &e) != 0 || e.kind >= LI_DURABLE_EVENT_END_)
            continue;
        e.number = ++number;
        e.time_ms = lii_durable_date(engine, e.time_ms);
        e.start_ms = lii_durable_date(engine, e.start_ms);
        if (e.kind == LI_DURABLE_INVOCATION_COMPLETED && !e.target.ptr)
            e.target = lii_slice(request_id, LI_Z);
        if (each(user, &e) != 0)
            break;
    }
    lii_live_close(l);
    return LI_OK;
}

li_status lii_live_stop(lii_live *l, li_slice error, li_error *err)
{
    int is_running = l->x.status == LI_DURABLE_RUNNING;
    li_durable_event e = LII_EVENT_INIT;
    li_status status = LI_OK;

    e.kind = LI_DURABLE_EXECUTION_STOPPED;
    e.time_ms = lii_durable_now_ms(l->registry->engine);
    e.error = error.ptr ? error : LII_S("{}");
    while (l->x.status == LI_DURABLE_RUNNING) {
        status = lii_live_add(l, &e, err);
        if (status != LI_E_CONFLICT)
            break;
        status = LI_OK;
    }
    pthread_mutex_unlock(&l->lock);
    if (is_running && status == LI_OK) {
        lii_live_ended(l);
        lii_live_wake(l); /* its event is delivered, and goes */
    }
    lii_live_release(l);
    return status;
}

li_status li_durable_stop(li_engine *engine, const char *arn, size_t arn_len, li_slice error, li_error *err)
{
    li_slice given = lii_measured(error);
    li_status status = LI_OK;
    lii_live *l;

    if (given.ptr)
        status = lii_error_check(given, err);
    if (status != LI_OK)
        return status;
    l = lii_live_open_arn(lii_durables_get(engine), lii_slice(arn, arn_len), &status, err);
    if (!l)
        return status;
    return lii_live_stop(l, given, err);
}

/* ---- lists */

typedef struct entry {
    li_id id;
    lii_head head;
} entry;

typedef struct list {
    lii_buf entries;
    li_slice function;
    uint64_t now_ms;
} list;

static int32_t take_live(void *user, const li_id *id, const lii_head *head)
{
    list *l = user;
    entry e;

    if ((l->function.ptr && !lii_slice_is(l->function, head->function)) || lii_retention_is_over(head, l->now_ms))
        return 0;
    memset(&e, 0, sizeof e);
    e.id = *id;
    e.head = *head;
    return lii_buf_add(&l->entries, &e, sizeof e) != LI_OK;
}

static int newest_first(const void *a, const void *b)
{
    const entry *x = a;
    const entry *y = b;

    if (x->head.start_ms > y->head.start_ms)
        return -1;
    if (x->head.start_ms < y->head.start_ms)
        return 1;
    return memcmp(&y->id, &x->id, sizeof x->id);
}

li_status li_durable_each(li_engine *engine, const char *function, size_t function_len, int32_t is_oldest_first,
                          li_durable_told told, void *user, li_error *err)
{
    lii_durables *r = lii_durables_get(engine);
    char arn[LI_DURABLE_ARN_SIZE];
    li_durable_info info;
    li_status status;
    size_t i, n;
    list l;

    if (!r)
        return lii_fail(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL, 0,
                        "durable functions are not enabled; call li_durable_add for this engine");
    lii_buf_init(&l.entries, r->allocator);
    l.function = lii_slice(function, function_len);
    l.now_ms = lii_durable_now_ms(engine);
    status = lii_executions_each(r, take_live, &l);
    if (status == LI_OK)
        status = l.entries.status;
    n = status == LI_OK ? l.entries.len / sizeof(entry) : 0;
    if (n > 0)
        qsort(l.entries.data, n, sizeof(entry), newest_first);
    for (i = 0; i < n; i++) {
        size_t index = is_oldest_first ? n - 1 - i : i;
        lii_live one; /* what describes one looks at no more than this */
        entry e;

        memcpy(&e, l.entries.data + index * sizeof e, sizeof e);
        memset(&one, 0, sizeof one);
        one.registry = r;
        one.id = e.id;
        one.head = e.head;
        lii_live_describe(&one, arn, &info);
        told(user, &info);
    }
    lii_buf_fini(&l.entries);
    if (status != LI_OK)
        return lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "%s", li_strerror(status));
    return LI_OK;
}
