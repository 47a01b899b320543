/* claim.c - lets several threads wait for the events of one lane, so that PostgreSQL can serve them with one query.
 * lane.c calls it around each take from that queue.
 *
 * A thread claims the events that it asks for, until the first of them starts. Claims count against the function's
 * concurrency and rate limit, so the threads together do not lease more than can start. The claims of other functions
 * on the account's concurrency are not counted; an event that finds no slot goes back to the queue.
 *
 * Callers in poll mode come by themselves. A worker invites the next one by arming the lane before its take. The number
 * of invitations grows while there is a backlog, so that a single event does not wake every worker. */
#include "engine/base/calls.h"
#include "engine/event/event.h"

enum { GROWTH = 4 }; /* more invitations, for each take that leaves due events behind */

void lii_claim_locked(lii_batch *batch, size_t n)
{
    batch->n_claimed = n;
    batch->lane->function->locked.n_claimed += n;
    batch->lane->claims.n_threads++;
}

int lii_claim_invite_locked(lii_lane *lane, uint64_t now_ns)
{
    if (lane->claims.n_threads > lane->claims.n_invitations)
        return 0;
    lii_lane_arm_locked(lane, now_ns);
    return 1;
}

/* A take serves one tenant, who may have fewer jobs than were claimed. */
static int is_batch_full(const lii_batch *batch)
{
    return lii_lane_has_tenants(batch->lane) ? batch->n > 0 : batch->n == batch->n_claimed;
}

void lii_claim_taken(lii_batch *batch)
{
    lii_lane *lane = batch->lane;
    li_engine *engine = lane->engine;
    int has_backlog = is_batch_full(batch) && lii_lane_next_due(lane) <= lii_engine_steady_ms(engine);
    uint32_t n_workers = lii_engine_workers(engine);
    int may_start;

    pthread_mutex_lock(&engine->lock);
    if (has_backlog && lane->claims.n_invitations < n_workers)
        lane->claims.n_invitations += GROWTH;
    may_start = lii_lane_may_start_locked(lane);
    pthread_mutex_unlock(&engine->lock);
    if (may_start)
        return;
    for (size_t i = 0; i < batch->n; i++)
        lii_lease_give_back(lane, &batch->leases[i]);
    batch->n = 0;
    if (batch->counted.latest_ns != 0)
        lii_shared_limits_note_unused(lane->function);
    batch->counted.latest_ns = 0;
}

void lii_claim_release(lii_batch *batch)
{
    li_function *function = batch->lane->function;
    li_engine *engine = function->engine;

    if (batch->n_claimed == 0)
        return;
    pthread_mutex_lock(&engine->lock);
    function->locked.n_claimed -= batch->n_claimed;
    if (!is_batch_full(batch))
        batch->lane->claims.n_invitations /= 2;
    batch->n_claimed = 0;
    batch->lane->claims.n_threads--;
    for (lii_lane *lane = function->locked.lanes; lane; lane = lane->next) {
        if (lane->claims.is_waiting)
            lii_lane_arm_locked(lane, lii_now_ns(engine));
        lane->claims.is_waiting = 0;
    }
    pthread_mutex_unlock(&engine->lock);
}
