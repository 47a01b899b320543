/* lanes.c - gives numbers to lanes, and takes back those of forgotten lanes. The engine calls the methods lane, lanes
 * and forget_lane, and load.c and commit.c call the rest.
 *
 * Events, idempotency keys and quarantined rows have only the number of their lane. So a number is reused only after a
 * commit has deleted all that had it:
 *
 *   OPEN       The lane is in use. Its first put writes its row.
 *   FORGOTTEN  It waits until a commit has taken the ends of all its events.
 *   LEAVING    That commit deletes its row and its old idempotency keys.
 *   FREE       It has no name.
 *
 * Until it is free, its name opens it again, so the file never has a name twice. */
#include "storage/sqlite/sqlite.h"

/* The lanes of the engine's own records are not those of a tenant, whatever their names contain. */
static int is_name_with_tenant(li_slice name)
{
    return name.len > 0 && name.ptr[0] != '$' && memchr(name.ptr, '@', name.len) != NULL;
}

static void empty_sq_lane(lii_sq *q, lii_sq_lane *lane)
{
    memset(lane, 0, sizeof *lane);
    lii_set_init(&lane->events, &q->allocator);
    lii_heap_init(&lane->leased, &q->allocator);
}

static void list_as_free_locked(lii_sq *q, uint32_t number)
{
    q->locked.lanes[number].next = q->locked.free_lane;
    q->locked.free_lane = number + 1;
}

/* Adds lanes without names, which are in no list, until this number exists. */
static li_status reach_lane_locked(lii_sq *q, size_t number)
{
    lii_sq_lane *lanes;

    if (number >= UINT32_MAX - 1)
        return LI_E_NOMEM;
    lanes = lii_grow(&q->allocator, q->locked.lanes, &q->locked.cap_lanes, number + 1, sizeof *lanes);
    if (!lanes)
        return LI_E_NOMEM;
    q->locked.lanes = lanes;
    while (q->locked.n_lanes <= number)
        empty_sq_lane(q, &lanes[q->locked.n_lanes++]);
    return LI_OK;
}

static li_status name_sq_lane_locked(lii_sq *q, uint32_t number, li_slice name)
{
    lii_sq_lane *lane = &q->locked.lanes[number];

    if (lii_table_reserve(&q->locked.names, 1) != LI_OK)
        return LI_E_NOMEM;
    lane->name = lii_copy_text(&q->allocator, name.ptr, name.len);
    if (!lane->name)
        return LI_E_NOMEM;
    lane->name_len = (uint32_t)name.len;
    lane->has_tenant = (uint8_t)is_name_with_tenant(name);
    lane->state = LII_SQ_LANE_OPEN;
    return lii_table_put(&q->locked.names, lane->name, name.len, (void *)((uintptr_t)number + 1), NULL);
}

/* ---- the methods */

static li_status open_sq_lane_locked(lii_sq *q, li_slice name, uint32_t *number)
{
    uintptr_t found = (uintptr_t)lii_table_get(&q->locked.names, name.ptr, name.len);

    if (found != 0) {
        *number = (uint32_t)(found - 1);
        q->locked.lanes[*number].state = LII_SQ_LANE_OPEN;
        return LI_OK;
    }
    if (q->locked.free_lane == 0) {
        if (reach_lane_locked(q, q->locked.n_lanes) != LI_OK)
            return LI_E_NOMEM;
        list_as_free_locked(q, (uint32_t)q->locked.n_lanes - 1);
    }
    if (name_sq_lane_locked(q, q->locked.free_lane - 1, name) != LI_OK)
        return LI_E_NOMEM;
    *number = q->locked.free_lane - 1;
    q->locked.free_lane = q->locked.lanes[*number].next;
    return LI_OK;
}

li_status lii_sq_open_lane(void *self, const char *name, size_t name_len, uint32_t *number, li_error *err)
{
    lii_sq *q = self;
    size_t len = lii_len(name, name_len);
    li_status status;

    if (len > 100000)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL,
                         "the function's name is too long for the event queue (%zu bytes)", len);
    pthread_mutex_lock(&q->lock);
    status = open_sq_lane_locked(q, lii_piece(name, len), number);
    pthread_mutex_unlock(&q->lock);
    if (status != LI_OK)
        return lii_fail(err, status, LI_DETAIL_NONE, name, len,
                        "out of memory for the event queue of another function");
    return LI_OK;
}

void lii_sq_lanes(void *self, void (*each)(void *user, uint32_t lane, const char *name, size_t name_len), void *user)
{
    lii_sq *q = self;

    pthread_mutex_lock(&q->lock);
    for (uint32_t i = 0; i < q->locked.n_lanes; i++) {
        li_slice name = lii_piece(q->locked.lanes[i].name, q->locked.lanes[i].name_len);

        if (q->locked.lanes[i].events.count == 0)
            continue;
        q->locked.lanes[i].n_holds++;
        pthread_mutex_unlock(&q->lock);
        each(user, i, name.ptr, name.len);
        pthread_mutex_lock(&q->lock);
        q->locked.lanes[i].n_holds--;
    }
    pthread_mutex_unlock(&q->lock);
}

void lii_sq_lane_note_key(lii_sq_lane *lane, uint64_t accepted_ms)
{
    if (accepted_ms >= lane->keys_until_ms)
        lane->keys_until_ms = accepted_ms + 1;
}

/* Idempotency keys that were accepted before this are over. */
static uint64_t lane_keys_since(const lii_sq *q)
{
    return q->host->keys_since ? q->host->keys_since(q->host->engine) : UINT64_MAX;
}

static li_status forget_sq_lane_locked(lii_sq *q, uint32_t number, uint64_t keys_since_ms)
{
    lii_sq_lane *lane = number < q->locked.n_lanes ? &q->locked.lanes[number] : NULL;

    if (!lane || lane->state != LII_SQ_LANE_OPEN)
        return LI_E_NOT_FOUND;
    if (lane->events.count > 0 || lane->n_holds > 0 || lane->keys_until_ms > keys_since_ms)
        return LI_E_BUSY;
    lane->state = LII_SQ_LANE_FORGOTTEN;
    if (lane->is_listed)
        return LI_OK;
    lane->is_listed = 1;
    lane->next = q->locked.forgotten_lane;
    q->locked.forgotten_lane = number + 1;
    lii_sq_count_change_locked(q);
    return LI_OK;
}

li_status lii_sq_forget_lane(void *self, uint32_t number)
{
    lii_sq *q = self;
    uint64_t keys_since_ms = lane_keys_since(q);
    li_status status;

    pthread_mutex_lock(&q->lock);
    status = forget_sq_lane_locked(q, number, keys_since_ms);
    pthread_mutex_unlock(&q->lock);
    return status;
}

/* ---- loading */

li_status lii_sq_lane_load_locked(lii_sq *q, uint32_t number, li_slice name)
{
    if (number < q->locked.n_lanes || lii_table_get(&q->locked.names, name.ptr, name.len))
        return LI_E_CORRUPT;
    if (reach_lane_locked(q, number) != LI_OK || name_sq_lane_locked(q, number, name) != LI_OK)
        return LI_E_NOMEM;
    q->locked.lanes[number].is_stored = 1;
    return LI_OK;
}

/* Only a row with a right checksum has a tail. The number of any other may be wrong, so it adds no lanes. */
li_status lii_sq_lane_hold_locked(lii_sq *q, const lii_quarantined *row)
{
    enum { MAX_LANES = 1 << 24 };
    uint32_t number = row->event.header.lane;

    if (row->event.tail && number < MAX_LANES && reach_lane_locked(q, number) != LI_OK)
        return LI_E_NOMEM;
    if (number < q->locked.n_lanes)
        q->locked.lanes[number].n_holds = 1;
    return LI_OK;
}

/* No engine opens the tenants that were idle when the previous run ended, so none would forget them. A command leaves
 * them, because it does not know how long the program keeps idempotency keys. */
void lii_sq_lanes_loaded_locked(lii_sq *q)
{
    int knows_keys = !q->is_visit && q->host->key && q->host->keys_since;
    uint64_t keys_since_ms = lane_keys_since(q);

    for (uint32_t number = (uint32_t)q->locked.n_lanes; number-- > 0;) {
        const lii_sq_lane *lane = &q->locked.lanes[number];

        if (!lane->name && lane->n_holds == 0)
            list_as_free_locked(q, number);
        else if (lane->has_tenant && knows_keys)
            forget_sq_lane_locked(q, number, keys_since_ms);
    }
}

/* ---- a commit */

void lii_sq_lanes_take_locked(lii_sq *q)
{
    while (q->locked.forgotten_lane != 0 && q->db.n_leaving < LII_SQ_BATCH_LANES) {
        uint32_t number = q->locked.forgotten_lane - 1;
        lii_sq_lane *lane = &q->locked.lanes[number];

        q->locked.forgotten_lane = lane->next;
        q->locked.taken++;
        lane->is_listed = 0;
        if (lane->state != LII_SQ_LANE_FORGOTTEN)
            continue;
        lane->state = LII_SQ_LANE_LEAVING;
        lane->is_stored = 0; /* if it is opened again, its next put writes the row again */
        q->db.leaving[q->db.n_leaving++] = number;
    }
}

static int delete_by_lane(sqlite3_stmt *st, uint32_t number)
{
    sqlite3_bind_int64(st, 1, number);
    sqlite3_step(st);
    return sqlite3_reset(st);
}

int lii_sq_lanes_delete(lii_sq *q)
{
    int rc = SQLITE_OK;

    for (size_t i = 0; i < q->db.n_leaving && rc == SQLITE_OK; i++) {
        rc = delete_by_lane(q->db.st.drop_lane, q->db.leaving[i]);
        if (rc == SQLITE_OK)
            rc = delete_by_lane(q->db.st.drop_lane_keys, q->db.leaving[i]);
    }
    return rc;
}

void lii_sq_lanes_deleted_locked(lii_sq *q)
{
    while (q->db.n_leaving > 0) {
        uint32_t number = q->db.leaving[--q->db.n_leaving];
        lii_sq_lane *lane = &q->locked.lanes[number];

        if (lane->state != LII_SQ_LANE_LEAVING)
            continue;
        lii_table_remove(&q->locked.names, lane->name, lane->name_len);
        lii_set_fini(&lane->events, NULL, NULL);
        lii_heap_fini(&lane->leased);
        lii_free(&q->allocator, lane->name);
        empty_sq_lane(q, lane);
        list_as_free_locked(q, number);
    }
}
