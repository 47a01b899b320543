/* lease.c - in a cluster, every server has every mapping, but only the server that holds its lease reads a stream. The
 * others ask for the lease once a second, and get it when the holder is gone or has given it up. They continue at the
 * stored checkpoints, which only the holder can write.
 *
 * One lease covers all shards of a mapping, so the order between parent and child shards holds as on a single server.
 * Queues need no lease, because they hand each message to one consumer. Nor does Kafka, whose consumer group assigns
 * the partitions. The turn in poller.c calls this. */
#include "mapping/poller.h"

#include "base/cluster.h"
#include "base/log.h"

int lii_lease_is_needed(const lii_poller *p)
{
    return !p->options.is_queue && !(p->mapping->ops.caps & LI_SOURCE_OWN_POSITION) &&
           lii_engine_cluster(p->engine)->ops;
}

/* Running batches finish, but save no checkpoint. The records that were fetched ahead are dropped. */
static void lose_lease(lii_poller *p, const char *why)
{
    lii_plan_partition *each;

    lii_log(lii_engine_logger(p->engine), LI_LOG_WARN,
            "%s: mapping %s: this server has lost the stream, because %s; its last batches may run twice",
            p->mapping->name, p->mapping->info.uuid, why);
    p->lease = 0;
    p->plan.is_wanted = 0;
    for (each = p->plan.first; each; each = each->next)
        lii_plan_revoked(&p->plan, each, 0);
}

/* A new lease is taken only when the partitions of the last one have been removed, so that all start again at their
 * checkpoints. */
int lii_lease_update(lii_poller *p, int may_take)
{
    const lii_cluster *cluster = lii_engine_cluster(p->engine);
    const li_mapping *m = p->mapping;
    li_status status;

    if (!lii_lease_is_needed(p))
        return LII_LEASE_HELD;
    if (p->lease == 0 && may_take && !p->plan.first) {
        status = cluster->ops->lease(cluster->self, m->info.uuid, &p->lease);
        if (status == LI_OK && p->lease != 0)
            lii_log(lii_engine_logger(p->engine), LI_LOG_INFO, "%s: mapping %s: this server reads the stream", m->name,
                    m->info.uuid);
    }
    if (p->lease == 0)
        return LII_LEASE_ELSEWHERE;
    status = cluster->ops->holds(cluster->self, p->lease);
    if (status == LI_OK)
        return LII_LEASE_HELD;
    if (status != LI_E_NOT_FOUND)
        return LII_LEASE_DOUBTED;
    lose_lease(p, "it was considered dead");
    return LII_LEASE_ELSEWHERE;
}

/* A server that is shutting down, or cannot run the function, leaves the stream to the others. If this fails, the next
 * turn tries again. */
void lii_lease_give_up(lii_poller *p)
{
    const lii_cluster *cluster = lii_engine_cluster(p->engine);

    if (cluster->ops->give_up(cluster->self, p->mapping->info.uuid, p->lease) == LI_OK)
        p->lease = 0;
}

li_status lii_lease_save(lii_poller *p, const li_store_change *changes, size_t n)
{
    const lii_cluster *cluster = lii_engine_cluster(p->engine);
    li_status status;

    if (p->lease == 0)
        return LI_E_NOT_FOUND;
    status = cluster->ops->save(cluster->self, p->mapping->info.uuid, p->lease, changes, n);
    if (status == LI_E_NOT_FOUND)
        lose_lease(p, "it was considered dead or the mapping was deleted");
    return status;
}
