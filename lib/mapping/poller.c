/* poller.c - the turn of a mapping: what was posted is told to the plan, and its orders are carried out. */
#include "mapping/poller.h"

#include "base/options.h"

enum { AGAIN_MS = 1000, ORDERS_MOST = 1000 };

/* ---- what a source gets */

static uint64_t host_now_ms(void *host)
{
    return li_engine_now_ms(((lii_poller *)host)->engine);
}

static void revoke_locked(lii_poller *p, const li_source_lane *partition, uint64_t deadline_ms)
{
    size_t i;

    for (i = 0; partition && i < p->posted.n_partitions; i++)
        if (lii_slice_equal(p->posted.partitions[i]->lane.id, partition->id)) {
            p->posted.partitions[i]->is_revoked = p->posted.has_revoked = 1;
            p->posted.partitions[i]->revoked_ms = deadline_ms;
        }
}

static void host_post_event(void *host, int32_t event, const li_source_lane *partition, uint64_t deadline_ms)
{
    lii_poller *p = host;
    li_mapping *m = p->mapping;

    pthread_mutex_lock(&m->registry->lock);
    if (event == LI_SOURCE_READY)
        p->posted.is_ready = 1;
    else if (event == LI_SOURCE_LANES && deadline_ms > 0)
        p->posted.look_ms = deadline_ms;
    else if (event == LI_SOURCE_LANES)
        p->posted.has_partitions = 1;
    else if (event == LI_SOURCE_REVOKE)
        revoke_locked(p, partition, deadline_ms);
    else if (event == LI_SOURCE_FATAL && m->locked.is_enabled) {
        m->locked.is_enabled = 0;
        m->locked.is_ended = 1;
    }
    if (m->locked.is_live)
        lii_mapping_wake_locked(m);
    pthread_mutex_unlock(&m->registry->lock);
}

/* Positions of these sources are the poller's. */
static li_status host_position_get(void *host, const char *partition, size_t partition_len, char *out, size_t out_size, size_t *len)
{
    (void)host, (void)partition, (void)partition_len, (void)out, (void)out_size, (void)len;
    return LI_E_NOT_FOUND;
}

static li_status host_position_put(void *host, const char *partition, size_t partition_len, const char *data, size_t len)
{
    (void)host, (void)partition, (void)partition_len, (void)data, (void)len;
    return LI_E_NOT_FOUND;
}

/* A source that is well does not mean that its records can be read. */
static void host_state(void *host, li_status status, const char *reason, const char *text)
{
    lii_poller *p = host;

    if (status == LI_OK && p->is_lacking) {
        status = LI_E_NOTSUP;
        reason = "ESM_CONFIG_NOT_VALID";
        text = "no program decodes by schemas here";
    }
    lii_source_state(p->mapping, status, reason, text);
}

static void host_hides(void *host, uint64_t hidden_ms)
{
    li_mapping *m = ((lii_poller *)host)->mapping;

    m->host.hides(m, hidden_ms);
}

static void host_measure(void *host, const char *metric, uint64_t value)
{
    const lii_poller *p = host;

    lii_engine_measure(p->engine, metric, p->mapping->info.function, p->mapping->info.uuid, value);
}

void lii_poller_count(const lii_poller *p, const char *metric, uint64_t n)
{
    if (p->is_counting)
        lii_engine_measure(p->engine, metric, p->mapping->info.function, p->mapping->info.uuid, n);
}

static void fill_host(lii_poller *p)
{
    p->host = p->mapping->host;
    p->host.size = sizeof p->host;
    p->host.now_ms = host_now_ms;
    p->host.post_event = host_post_event;
    p->host.position_get = host_position_get;
    p->host.position_put = host_position_put;
    p->host.state = host_state;
    p->host.uuid = p->mapping->info.uuid;
    p->host.from = &p->from;
    p->host.measure = host_measure;
    p->host.hides = host_hides;
    p->host.host = p;
}

/* ---- its life */

/* The one whose place it took has not ended yet: its batches run, and the lanes are where they leave them (ESM-26). A queue holds back
 * by itself what has to wait for them: they only count for how many may run (ESM-76, 91). */
static int is_early(lii_poller *p)
{
    const li_mapping *other, *m = p->mapping;
    int has_other = 0;
    uint32_t n = 0;

    pthread_mutex_lock(&m->registry->lock);
    for (other = p->has_before ? m->registry->made : NULL; other; other = other->next_made)
        if (other != m && other->locked.is_removed && other->poller && strcmp(other->info.uuid, m->info.uuid) == 0) {
            has_other = 1;
            n += other->locked.in_flight;
        }
    pthread_mutex_unlock(&m->registry->lock);
    p->has_before = has_other;
    if (!p->options.is_queue || p->options.is_ordered)
        return has_other;
    p->plan.options.most_running = p->options.most_running > n ? p->options.most_running - n : 1;
    return n >= p->options.most_running;
}

/* Who came in its place may begin. */
static void poller_free(lii_poller *p)
{
    li_mapping *m = p->mapping, *next;

    pthread_mutex_lock(&m->registry->lock);
    m->poller = NULL;
    for (next = m->registry->first; next && (next == m || strcmp(next->info.uuid, m->info.uuid) != 0);)
        next = next->next;
    if (next && next->poller && p->done) {
        ((lii_poller *)next->poller)->done = p->done;
        p->done = NULL;
    }
    if (next)
        lii_mapping_wake_locked(next);
    pthread_mutex_unlock(&m->registry->lock);
    lii_done_free(p);
    lii_free(p->allocator, p->posted.partitions);
    lii_free(p->allocator, p->scratch);
    lii_free(p->allocator, p->on_failure);
    lii_free(p->allocator, p);
}

static li_status measure(void *self, const char *data, size_t len)
{
    (void)data;
    *(size_t *)self += len;
    return LI_OK;
}

/* The event without records. */
static size_t measure_envelope(const li_mapping *m)
{
    size_t size = 0;
    li_writer writer = { measure, &size };

    m->ops.encode(m->source.self, NULL, 0, &writer);
    return size;
}

/* Its source's table is read. */
static li_status poller_new(li_mapping *m, li_error *err)
{
    lii_poller *p = lii_calloc(m->registry->allocator, 1, sizeof *p);
    li_status status;

    if (!p)
        return lii_no_memory(err, "a mapping");
    p->mapping = m;
    p->engine = m->engine;
    p->allocator = m->registry->allocator;
    p->posted.last = &p->posted.answered;
    p->posted.look_ms = UINT64_MAX;
    p->has_partitions = p->has_before = 1;
    m->poller = p;
    fill_host(p);
    status = lii_poller_read(p);
    if (status != LI_OK)
        lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "the mapping cannot begin: %s", li_strerror(status));
    else
        status = m->ops.open(m->source.self, &p->host, err);
    if (status != LI_OK) {
        poller_free(p);
        return status;
    }
    p->options.envelope = measure_envelope(m);
    p->options.needs_positions = p->from.kind != LI_POSITION_TRIM_HORIZON && !(m->ops.caps & LI_SOURCE_OWN_POSITION);
    lii_plan_begin(&p->plan, &p->options);
    return LI_OK;
}

/* One of the store. A source that only its program has it waits for; who has not said this time where a server is finds it in the log. */
static li_status open_again(li_mapping *m)
{
    li_error err = LI_ERROR_INIT;
    li_status status = lii_local_find(m, NULL, &err);

    if (status == LI_OK || err.detail == LI_DETAIL_MAPPING_SOURCE)
        lii_source_state(m, status, "ESM_CONFIG_NOT_VALID", err.text);
    if (status != LI_OK)
        return status;
    memset(&m->ops, 0, sizeof m->ops);
    status = lii_ops_read(&m->ops, sizeof m->ops, m->source.ops, "li_source_ops", NULL);
    if (status == LI_OK)
        status = lii_filter_again(m);
    if (status == LI_OK)
        status = poller_new(m, NULL);
    if (status != LI_OK) {
        if (m->ops.free)
            m->ops.free(m->source.self);
        m->source.ops = NULL;
        return status;
    }
    pthread_mutex_lock(&m->registry->lock);
    m->locked.is_open = 1;
    pthread_mutex_unlock(&m->registry->lock);
    return LI_OK;
}

static void stop_partition(lii_partition *partition)
{
    const li_mapping *m = partition->poller->mapping;

    if (m->ops.stop)
        m->ops.stop(m->source.self, &partition->lane);
}

/* ---- a turn */

static void take_revoked(lii_poller *p)
{
    size_t i;

    for (i = 0; i < p->posted.n_partitions; i++)
        if (p->posted.partitions[i]->is_revoked) {
            p->posted.partitions[i]->is_revoked = 0;
            lii_plan_revoked(&p->plan, &p->posted.partitions[i]->plan, p->posted.partitions[i]->revoked_ms);
        }
}

static void take_posted(lii_poller *p, uint64_t now_ms)
{
    pthread_mutex_t *lock = &p->mapping->registry->lock;
    lii_batch *batch, *next;

    pthread_mutex_lock(lock);
    batch = p->posted.answered;
    p->posted.answered = NULL;
    p->posted.last = &p->posted.answered;
    if (p->posted.is_ready)
        lii_plan_ready(&p->plan);
    if (p->posted.look_ms <= now_ms) {
        p->posted.look_ms = UINT64_MAX;
        p->has_partitions = 1;
    }
    p->look_ms = p->posted.look_ms;
    p->has_partitions |= p->posted.has_partitions;
    if (p->posted.has_revoked)
        take_revoked(p);
    p->posted.is_ready = p->posted.has_partitions = p->posted.has_revoked = 0;
    pthread_mutex_unlock(lock);
    for (; batch; batch = next) {
        next = batch->next;
        lii_batch_end(batch, now_ms);
    }
}

/* What ended since the last turn is kept, so that the next life does not replay it (GS-27). One that has not begun keeps nothing: for who comes
 * after it all lanes would be later ones, and read from their first record on (ESM-105). */
void lii_poller_close(li_mapping *m)
{
    lii_poller *p = m->poller;

    take_posted(p, li_engine_now_ms(p->engine));
    if (p->plan.n_passing > 0 && (!p->plan.options.needs_positions || p->plan.n_starting == 0))
        lii_checkpoints_save(p);
    while (p->posted.n_partitions > 0) {
        lii_partition *partition = p->posted.partitions[p->posted.n_partitions - 1];

        if (partition->plan.state == LII_PARTITION_OPEN)
            stop_partition(partition);
        lii_partition_end(partition);
    }
    m->ops.close(m->source.self);
    poller_free(p);
}

/* Lanes that are stopped leave; finished ones stay for their children as long as the source lists them, and the mapping is wanted. */
static void sweep(lii_poller *p)
{
    size_t i, n_open = 0;

    for (i = p->posted.n_partitions; i-- > 0;) {
        if (!p->posted.partitions[i]->plan.is_finished && lii_plan_is_over(&p->posted.partitions[i]->plan)) {
            p->has_partitions |= p->posted.partitions[i]->is_listed == LII_LISTED_AGAIN;
            lii_partition_end(p->posted.partitions[i]);
        } else
            n_open += !p->posted.partitions[i]->plan.is_finished;
    }
    if (p->plan.is_wanted || n_open > 0)
        return;
    while (p->posted.n_partitions > 0)
        lii_partition_end(p->posted.partitions[p->posted.n_partitions - 1]);
    if (p->is_listed && (p->mapping->ops.caps & LI_SOURCE_REVOKES) && p->mapping->ops.stop)
        p->mapping->ops.stop(p->mapping->source.self, NULL);
    p->is_listed = 0;
    p->has_partitions = 1;
}

/* What waits in a queue's lane, or is still on its way, does not wait for the batches that run (ESM-24). */
static void leave_queue(const lii_poller *p)
{
    size_t i;

    for (i = 0; i < p->posted.n_partitions; i++) {
        lii_partition_give_back(p->posted.partitions[i]);
        if ((p->mapping->ops.caps & LI_SOURCE_STOPS) && p->posted.partitions[i]->plan.state == LII_PARTITION_OPEN)
            stop_partition(p->posted.partitions[i]);
    }
}

/* One that is enabled again begins when all its lanes have been stopped. */
static void want(lii_poller *p, int is_wanted)
{
    if (!is_wanted) {
        if (p->plan.is_wanted && p->options.is_queue && !p->options.is_ordered)
            leave_queue(p);
        p->plan.is_wanted = 0;
    } else if (!p->plan.is_wanted && p->posted.n_partitions == 0) {
        p->options.needs_positions &= !p->has_begun;
        lii_plan_begin(&p->plan, &p->options);
    }
}

static void note_trouble(lii_poller *p, li_status status)
{
    pthread_mutex_lock(&p->mapping->registry->lock);
    p->mapping->locked.trouble = status;
    pthread_mutex_unlock(&p->mapping->registry->lock);
    if (status != LI_OK)
        lii_engine_journal(p->engine, LI_STEP_BATCH, NULL, p->mapping->name, 0, li_status_name(status));
}

static void obey(lii_poller *p, const lii_action *o, uint64_t now_ms)
{
    lii_partition *partition = (lii_partition *)(void *)o->partition;
    li_status status = LI_OK;

    switch (o->kind) {
    case LII_ACTION_START:
    case LII_ACTION_FETCH:
        status = o->kind == LII_ACTION_START ? lii_partition_start(partition) : lii_partition_fetch(partition, o->n, o->wanted, now_ms);
        if (status != LI_OK)
            lii_plan_troubled(o->partition, o->kind == LII_ACTION_FETCH, now_ms);
        break;
    case LII_ACTION_SAVE:
        status = lii_checkpoints_save(p);
        if (status != LI_OK)
            lii_plan_unsaved(&p->plan, now_ms);
        break;
    case LII_ACTION_STOP:
        if (p->options.is_queue && !p->options.is_ordered)
            lii_partition_give_back(partition);  /* a broker has all of it when its connection ends */
        stop_partition(partition);
        break;
    default:
        lii_batch_begin(partition, o, now_ms);
        break;
    }
    if (status != LI_OK)
        note_trouble(p, status);
}

static int has_begun(const lii_poller *p)
{
    char none[LII_POSITION_MOST];
    size_t len;
    int found;

    return lii_checkpoint_read(p, lii_slice(NULL, 0), none, &len, &found, NULL) != LI_OK || found != LII_CHECKPOINT_NONE;
}

/* A mapping that begins at the latest record begins when it is made, not with its first turn. What cannot be done now is done then. One of the
 * store that its program makes again goes on where the batches that run leave it. */
static void take_positions(lii_poller *p)
{
    lii_action action;

    if (!p->options.needs_positions || has_begun(p) || lii_partitions_list(p) != LI_OK)
        return;
    p->plan.is_held = 1;
    while (lii_plan_next(&p->plan, li_engine_now_ms(p->engine), &action) == LII_ACTION_START || action.kind == LII_ACTION_FETCH)
        obey(p, &action, li_engine_now_ms(p->engine));
}

li_status lii_poller_open(li_mapping *m, const li_mapping_spec *spec, li_error *err)
{
    li_status status = lii_poller_check(m, spec, err);

    if (status == LI_OK && lii_poller_write(m, spec) != LI_OK)
        status = lii_no_memory(err, "a mapping");
    if (status == LI_OK)
        status = poller_new(m, err);
    if (status == LI_OK && !m->is_replacing)
        take_positions(m->poller);
    return status;
}

static uint64_t carry_out(lii_poller *p, uint64_t now_ms)
{
    lii_action action;
    int n;

    for (n = 0; n < ORDERS_MOST; n++) {
        if (lii_plan_next(&p->plan, now_ms, &action) == LII_ACTION_WAIT)
            return action.at_ms;
        obey(p, &action, now_ms);
    }
    return now_ms;                     /* others have their turn */
}

/* Nobody reads it any more, but what still runs of it may be committed, and for that a source asks for its turn. Its lanes are not listed. */
static void serve(lii_poller *p)
{
    size_t n;

    p->has_partitions = 0;
    p->mapping->ops.lanes(p->mapping->source.self, NULL, 0, &n);
}

uint64_t lii_poller_turn(li_mapping *m, int is_wanted)
{
    uint64_t now_ms = li_engine_now_ms(m->engine), timeout_ms, due_ms, again_ms = UINT64_MAX;
    li_status status;
    lii_poller *p;

    if (!m->poller && (!is_wanted || open_again(m) != LI_OK))
        return UINT64_MAX;
    p = m->poller;
    if (is_wanted && !p->is_listed && is_early(p))
        return UINT64_MAX;
    take_posted(p, now_ms);
    want(p, is_wanted);
    p->plan.is_held = m->is_stopped || lii_function_timeout(m->engine, m->name, &timeout_ms) != LI_OK || lii_schema_lacks(p) ||
                      (p->has_before && is_early(p));
    if (p->plan.is_wanted && p->has_partitions && (status = lii_partitions_list(p)) != LI_OK) {
        note_trouble(p, status);
        again_ms = now_ms + AGAIN_MS;
    }
    if (!p->plan.is_wanted && p->has_partitions && p->posted.n_partitions > 0)
        serve(p);
    due_ms = carry_out(p, now_ms);
    sweep(p);
    if (is_wanted && p->plan.is_held)
        again_ms = now_ms + AGAIN_MS;
    if (is_wanted && ((!p->plan.is_wanted && p->posted.n_partitions == 0) || (p->plan.is_wanted && p->has_partitions && again_ms == UINT64_MAX)))
        return now_ms;                 /* enabled again while it was being stopped, or there are lanes to be listed */
    due_ms = due_ms < p->look_ms ? due_ms : p->look_ms;
    return due_ms < again_ms ? due_ms : again_ms;
}
