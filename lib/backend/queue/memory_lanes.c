/* memory_lanes.c - gives numbers to the lanes of the queue in memory, and takes back those of forgotten lanes. The
 * engine calls these functions as the methods lane, lanes and forget_lane. */
#include "backend/queue/memory.h"
#include "base/cold.h"

static void empty_memory_lane(lii_memory_queue *q, lii_memory_lane *l)
{
    memset(l, 0, sizeof *l);
    lii_heap_init(&l->retries, &q->allocator);
    lii_set_init(&l->later, &q->allocator);
}

static void free_memory_lane_locked(lii_memory_queue *q, uint32_t number)
{
    empty_memory_lane(q, &q->locked.lanes[number]);
    q->locked.lanes[number].next_free = q->locked.free_lane;
    q->locked.free_lane = number + 1;
}

static LII_COLD li_status add_memory_lane_locked(lii_memory_queue *q)
{
    lii_memory_lane *lanes;

    if (q->locked.n_lanes >= UINT32_MAX - 1)
        return LI_E_NOMEM;
    lanes = lii_grow(&q->allocator, q->locked.lanes, &q->locked.cap_lanes, q->locked.n_lanes + 1, sizeof *lanes);
    if (!lanes)
        return LI_E_NOMEM;
    q->locked.lanes = lanes;
    free_memory_lane_locked(q, (uint32_t)q->locked.n_lanes++);
    pthread_mutex_lock(&q->in.lock);
    q->in.n_lanes = q->locked.n_lanes;
    pthread_mutex_unlock(&q->in.lock);
    return LI_OK;
}

static LII_COLD li_status name_memory_lane_locked(lii_memory_queue *q, const char *name, size_t len, uint32_t *number)
{
    lii_memory_lane *l;

    if (q->locked.free_lane == 0 && add_memory_lane_locked(q) != LI_OK)
        return LI_E_NOMEM;
    if (lii_table_reserve(&q->locked.names, 1) != LI_OK)
        return LI_E_NOMEM;
    l = &q->locked.lanes[q->locked.free_lane - 1];
    l->name = lii_copy_text(&q->allocator, name, len);
    if (!l->name)
        return LI_E_NOMEM;
    l->name_len = (uint32_t)len;
    l->has_tenant = memchr(l->name, '@', len) != NULL;
    lii_table_put(&q->locked.names, l->name, len, (void *)(uintptr_t)q->locked.free_lane, NULL);
    *number = q->locked.free_lane - 1;
    q->locked.free_lane = l->next_free;
    return LI_OK;
}

LII_COLD li_status lii_memory_open_lane(void *self, const char *name, size_t name_len, uint32_t *number, li_error *err)
{
    lii_memory_queue *q = self;
    size_t len = lii_len(name, name_len);
    li_status status = LI_OK;
    uintptr_t found;

    if (len > UINT32_MAX)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL,
                         "the function's name is too long for the event queue (%zu bytes)", len);
    pthread_mutex_lock(&q->lock);
    found = (uintptr_t)lii_table_get(&q->locked.names, name, len);
    if (found != 0)
        *number = (uint32_t)(found - 1);
    else
        status = name_memory_lane_locked(q, name, len, number);
    pthread_mutex_unlock(&q->lock);
    if (status != LI_OK)
        return lii_fail(err, status, LI_DETAIL_NONE, name, len,
                        "out of memory for the event queue of another function");
    return LI_OK;
}

static int has_memory_events(const lii_memory_lane *l)
{
    return l->pending + l->leased > 0;
}

LII_COLD void lii_memory_lanes(void *self, void (*each)(void *user, uint32_t lane, const char *name, size_t name_len),
                               void *user)
{
    lii_memory_queue *q = self;

    pthread_mutex_lock(&q->lock);
    lii_memory_gather(q);
    for (uint32_t i = 0; i < q->locked.n_lanes; i++) {
        li_slice name = lii_piece(q->locked.lanes[i].name, q->locked.lanes[i].name_len);

        if (!has_memory_events(&q->locked.lanes[i]))
            continue;
        q->locked.lanes[i].n_readers++;
        pthread_mutex_unlock(&q->lock);
        each(user, i, name.ptr, name.len);
        pthread_mutex_lock(&q->lock);
        q->locked.lanes[i].n_readers--;
    }
    pthread_mutex_unlock(&q->lock);
}

static li_status forget_memory_lane_locked(lii_memory_queue *q, uint32_t number)
{
    lii_memory_lane *l = number < q->locked.n_lanes ? &q->locked.lanes[number] : NULL;

    if (!l || !l->name)
        return LI_E_NOT_FOUND;
    if (has_memory_events(l) || l->n_readers > 0)
        return LI_E_BUSY;
    lii_table_remove(&q->locked.names, l->name, l->name_len);
    lii_heap_fini(&l->retries);
    lii_set_fini(&l->later, NULL, NULL);
    lii_free(&q->allocator, l->name);
    free_memory_lane_locked(q, number);
    return LI_OK;
}

li_status lii_memory_forget_lane(void *self, uint32_t number)
{
    lii_memory_queue *q = self;
    li_status status;

    pthread_mutex_lock(&q->lock);
    lii_memory_gather(q);
    status = forget_memory_lane_locked(q, number);
    pthread_mutex_unlock(&q->lock);
    return status;
}
