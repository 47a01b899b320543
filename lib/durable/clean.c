/* clean.c - an engine that ends in order leaves a row which says so, and the next one need not look at each execution
 * that sleeps.
 *
 * The row goes with the first change of any execution, in the same write: while it stands, all is as it was left. */
#include "durable/live.h"

#define TABLE LII_S("durable-left")

static void take(void *user, const char *data, size_t len)
{
    lii_durables *r = user;
    li_durable_event e;

    if (lii_event_row_read(lii_slice(data, len), &e) != 0)
        return;
    r->left.running = e.seconds;
    r->left.paused = e.heartbeat_s;
    atomic_store(&r->left.stands, 1);
}

void lii_left_read(lii_durables *r)
{
    if (lii_store_is_given(r->engine) && !r->host[0])
        lii_store_get(r->engine, TABLE, LII_S("1"), take, r);
}

/* The queue may be another than then, or somebody has taken events out of it. */
int lii_left_holds(lii_durables *r)
{
    return atomic_load(&r->left.stands) && lii_turns_found(r->engine, NULL) == r->left.running + r->left.paused;
}

int lii_left_removal(lii_durables *r, li_store_change *c)
{
    memset(c, 0, sizeof *c);
    c->table = TABLE;
    c->key = LII_S("1");
    c->is_removal = 1;
    return atomic_load(&r->left.stands);
}

void lii_left_write(lii_durables *r)
{
    li_durable_event e = LII_EVENT_INIT;
    li_store_change c;
    lii_buf row;

    if (!r->is_recovered || r->host[0])
        return;
    if (r->deferred || r->measures.awaiting > 0 || atomic_load(&r->left.stands))
        return;
    e.kind = LI_DURABLE_EXECUTION_STARTED; /* the kind is not read */
    e.seconds = r->measures.sums.running;
    e.heartbeat_s = r->measures.sums.paused;
    if (e.seconds + e.heartbeat_s == 0)
        return;
    lii_buf_init(&row, r->allocator);
    lii_event_row_write(&row, &e);
    lii_left_removal(r, &c);
    c.is_removal = 0;
    c.value = lii_slice(row.data, row.len);
    if (row.status == LI_OK)
        lii_store_write(r->engine, &c, 1, NULL);
    lii_buf_fini(&row);
}
