/* recover.c - after a crash: an execution that goes on and has no event gets one. Its rows were written first, so none
 * is forgotten. */
#include "durable/live.h"

/* How many ids, and what they add up to. */
typedef struct tally {
    uint64_t n, sum;
} tally;

static void count(tally *t, const void *id)
{
    t->n++;
    t->sum += lii_id_number(id);
}

typedef struct running {
    const li_allocator *allocator;
    tally executions, events;
    lii_buf others;      /* ids of those that others wake */
    lii_table functions; /* their names, which the table owns */
    li_slice last;       /* of them: most heads follow one of the same function */
    uint64_t n_running, n_paused;
    li_status status;
} running;

static void note_function(running *found, li_slice name)
{
    char *copy;

    if (found->status != LI_OK || lii_slice_equal(found->last, name) ||
        lii_table_get(&found->functions, name.ptr, name.len))
        return;
    copy = lii_copy_text(found->allocator, name.ptr, name.len);
    if (copy)
        found->status = lii_table_put(&found->functions, copy, name.len, copy, NULL);
    else
        found->status = LI_E_NOMEM;
    if (found->status != LI_OK)
        lii_free(found->allocator, copy);
    else
        found->last = lii_slice(copy, name.len);
}

/* No more of a head is read than is asked for here: there may be very many. */
static int32_t take_running(void *user, li_slice id, li_slice row)
{
    running *found = user;
    int32_t pause, awaits_others;
    li_slice function;

    if (id.len != sizeof(li_id) || !lii_head_runs(row, &function, &pause, &awaits_others))
        return 0;
    if (pause == LII_PAUSED)
        found->n_paused++;
    else
        found->n_running++;
    note_function(found, function);
    count(&found->executions, id.ptr);
    if (awaits_others)
        lii_buf_add(&found->others, id.ptr, id.len);
    return 0;
}

/* ---- the events that there are */

static void count_event(void *user, const li_id *id)
{
    count(user, id->bytes);
}

static void take_event(void *user, const li_id *id)
{
    lii_buf_add(user, id, sizeof *id);
}

static void each_event(lii_durables *r, const running *found, void (*take)(void *user, const li_id *id), void *user)
{
    lii_table_slot *slot;
    size_t i;

    for (i = 0; (slot = lii_table_next(&found->functions, &i)) != NULL; i++)
        lii_event_ids(r->engine, slot->value, take, user);
}

static int32_t take_id(void *user, li_slice id, li_slice row)
{
    int32_t pause, awaits_others;
    li_slice function;

    if (id.len == sizeof(li_id) && lii_head_runs(row, &function, &pause, &awaits_others))
        lii_buf_add(user, id.ptr, id.len);
    return 0;
}

/* may_be_there: workers run, and an event can have changed its page while it was looked for. That of an execution which
 * began meanwhile has come since. None leaves the queue before its execution has ended, which takes the lock.
 * LI_E_BUSY: another host may be about to put it. */
li_status lii_recover_one(lii_durables *r, const li_id *id, int may_be_there)
{
    li_event_info info = LI_EVENT_INFO_INIT;
    int is_alone;
    li_status status;
    lii_live *l = lii_live_open(r, id, &status);

    if (!l && (status == LI_E_CORRUPT || status == LI_E_NOT_FOUND))
        return LI_OK; /* set aside; the others go on */
    if (!l)
        return status;
    is_alone = l->x.status == LI_DURABLE_RUNNING && !l->is_beginning;
    if (is_alone && (may_be_there || l->x.start_ms >= r->made_ms))
        is_alone = li_event_get(r->engine, id, &info, NULL) != LI_OK;
    if (is_alone && r->host[0] && lii_durable_now_ms(r->engine) < l->x.start_ms + LII_YOUNG_MS)
        status = LI_E_BUSY;
    else
        status = LI_OK;
    pthread_mutex_unlock(&l->lock);
    if (status == LI_OK && is_alone)
        status = lii_event_again(l);
    lii_live_release(l);
    if (status == LI_E_NOT_FOUND)
        return LI_OK;
    return status;
}

/* The two differ: look for those that have none. */
static li_status put_missing(lii_durables *r, const running *found)
{
    li_status status, one;
    li_status busy = LI_OK;
    lii_buf executions, ids;
    lii_table events;
    size_t at;
    li_id id;

    lii_buf_init(&executions, r->allocator);
    lii_buf_init(&ids, r->allocator);
    lii_table_init(&events, r->allocator);
    status = lii_heads_each(r, take_id, &executions);
    each_event(r, found, take_event, &ids);
    if (status == LI_OK)
        status = executions.status;
    if (status == LI_OK)
        status = ids.status;
    for (at = 0; status == LI_OK && at < ids.len; at += sizeof id)
        status = lii_table_put(&events, ids.data + at, sizeof id, ids.data + at, NULL);
    for (at = 0; status == LI_OK && at < executions.len; at += sizeof id)
        if (!lii_table_get(&events, executions.data + at, sizeof id)) {
            memcpy(&id, executions.data + at, sizeof id);
            one = lii_recover_one(r, &id, ids.len > 0);
            if (one == LI_E_BUSY)
                busy = one;
            else
                status = one;
        }
    lii_table_fini(&events);
    lii_buf_fini(&ids);
    lii_buf_fini(&executions);
    if (status != LI_OK)
        return status;
    return busy;
}

static li_status recover(lii_durables *r, running *found)
{
    li_status status = LI_OK;
    size_t at;
    li_id id;

    if (r->host[0])
        each_event(r, found, count_event, &found->events);
    else /* an event that has come or gone since makes a difference, and they are looked at */
        found->events.n = lii_turns_found(r->engine, &found->events.sum);
    if (found->events.n != found->executions.n || found->events.sum != found->executions.sum)
        status = put_missing(r, found);
    for (at = 0; status == LI_OK && at < found->others.len; at += sizeof id) {
        memcpy(&id, found->others.data + at, sizeof id);
        lii_calls_later(r, &id, 0);
        lii_wake_later(r, &id, 0); /* an answer was written, and its event had not been moved */
    }
    return status;
}

static li_status look_at_all(lii_durables *r)
{
    running found = { .allocator = r->allocator };
    li_status status;

    lii_buf_init(&found.others, r->allocator);
    lii_table_init(&found.functions, r->allocator);
    status = lii_heads_each(r, take_running, &found);
    if (status == LI_OK)
        status = found.status;
    if (status == LI_OK)
        status = found.others.status;
    if (status == LI_OK) {
        lii_measure_all(r, found.n_running, found.n_paused, found.others.len / sizeof(li_id));
        status = recover(r, &found);
    }
    lii_table_free_values(&found.functions);
    lii_buf_fini(&found.others);
    return status;
}

void lii_recover(lii_timer *timer)
{
    lii_durables *r = timer->user;
    li_status status = LI_OK;

    if (lii_left_holds(r))
        lii_measure_all(r, r->left.running, r->left.paused, 0);
    else
        status = look_at_all(r);
    if (status == LI_OK)
        status = lii_jobs_recover(r);
    if (status == LI_OK)
        r->is_recovered = 1;
    else
        lii_timer_set(r->engine, timer, lii_engine_now_ns(r->engine) + LI_SECOND_NS); /* set before: cannot fail */
}
