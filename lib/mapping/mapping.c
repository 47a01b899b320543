/* mapping.c - the registry of event source mappings: kept, removed, enabled, described (ESM-16, ESM-24). */
#include "mapping/mapping.h"

#include "base/options.h"
#include "mapping/local/local_queue.h"

/* ---- the registry */

static uint64_t registry_count(void *registry)
{
    lii_mappings *r = registry;
    uint64_t n;

    pthread_mutex_lock(&r->lock);
    n = r->count;
    pthread_mutex_unlock(&r->lock);
    return n;
}

static void *registry_make(li_engine *engine)
{
    const li_allocator *allocator = lii_engine_allocator(engine);
    lii_mappings *r = lii_zalloc(allocator, sizeof *r);

    if (r && pthread_mutex_init(&r->lock, NULL) != 0) {
        lii_free(allocator, r);
        return NULL;
    }
    if (r) {
        pthread_mutex_init(&r->changing, NULL);
        r->engine = engine;
        r->allocator = allocator;
        lii_intern_init(&r->names, allocator);
        lii_registry_counts(engine, LII_REGISTRY_MAPPINGS, registry_count);
        lii_registry_stopped(engine, LII_REGISTRY_MAPPINGS, lii_mappings_stopped);
    }
    return r;
}

static void registry_free(void *registry)
{
    lii_mappings *r = registry;
    li_mapping *m, *next;

    for (m = r->made; m; m = m->next_made) {
        lii_timer_cancel(m->engine, &m->timer);
        if (m->locked.is_live) {
            lii_mapping_drop(m);
            lii_mapping_close(m);
        }
    }
    for (m = r->made; m; m = next) {
        next = m->next_made;
        lii_timer_cancel(m->engine, &m->timer);        /* what was settled, or its source before it was closed, has woken it */
        lii_free(r->allocator, m);
    }
    lii_intern_fini(&r->names);
    pthread_mutex_destroy(&r->changing);
    pthread_mutex_destroy(&r->lock);
    lii_free(r->allocator, r);
}

li_status lii_mappings_get(li_engine *engine, lii_mappings **out, li_error *err)
{
    li_status status = engine ? lii_engine_check_fork(engine, err) : lii_is_null(err, "engine");
    lii_mappings *r;

    if (status != LI_OK)
        return status;
    r = *out = lii_engine_registry(engine, LII_REGISTRY_MAPPINGS, registry_make, registry_free);
    if (!r)
        return lii_no_memory(err, "mappings");
    if (atomic_load_explicit(&r->is_loaded, memory_order_acquire))
        return LI_OK;
    pthread_mutex_lock(&r->changing);
    if (!atomic_load(&r->is_loaded))
        status = lii_mappings_load(r);
    atomic_store_explicit(&r->is_loaded, status == LI_OK, memory_order_release);    /* pairs with the acquire above */
    pthread_mutex_unlock(&r->changing);
    if (status == LI_OK)
        return LI_OK;
    return lii_error(err, status, LI_DETAIL_NONE, NULL, "the store does not give its mappings: %s", li_strerror(status));
}

li_status lii_mappings_live(li_engine *engine)
{
    lii_mappings *r;
    li_status status = lii_mappings_get(engine, &r, NULL);
    li_mapping *m;

    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&r->lock);
    for (m = r->first; m; m = m->next)
        if (lii_mapping_wake_locked(m) != LI_OK)
            status = LI_E_NOMEM;
    pthread_mutex_unlock(&r->lock);
    return status;
}

const char *lii_mapping_intern(lii_mappings *r, li_slice text)
{
    const char *kept;

    pthread_mutex_lock(&r->lock);
    kept = lii_intern_text(&r->names, text.ptr, text.len);
    pthread_mutex_unlock(&r->lock);
    return kept;
}

/* Its table may be of an older caller, and end before the members that came later. */
void lii_source_free(const li_source *source)
{
    const li_source_ops *ops = source->ops;

    if (ops && ops->size >= offsetof(li_source_ops, free) + sizeof ops->free && ops->free)
        ops->free(source->self);
}

static void forget(li_mapping *m)
{
    if (m->filter)
        m->filtering.free(m->filter);
    m->filter = NULL;
    lii_buf_fini(&m->filters);
    lii_buf_fini(&m->view);
    lii_source_free(&m->source);
    m->source.ops = NULL;
}

void lii_mapping_end_source(li_mapping *m)
{
    if (m->poller)
        lii_poller_close(m);
    else if (m->source.ops)
        m->ops.close(m->source.self);
}

void lii_mapping_close(li_mapping *m)
{
    lii_mapping_end_source(m);
    forget(m);
}

void lii_mapping_unused_locked(li_mapping *m)
{
    memset(&m->locked, 0, sizeof m->locked);
    memset(&m->info, 0, sizeof m->info);
    m->next = m->registry->unused;
    m->registry->unused = m;
}

void lii_mapping_put_back(li_mapping *m)
{
    forget(m);
    pthread_mutex_lock(&m->registry->lock);
    lii_mapping_unused_locked(m);
    pthread_mutex_unlock(&m->registry->lock);
}

/* Take a mapping that is nobody's: one that was used before, or a new one. Its host stays the same for ever. */
li_mapping *lii_mapping_take(lii_mappings *r)
{
    li_mapping *m;

    pthread_mutex_lock(&r->lock);
    m = r->unused;
    if (m)
        r->unused = m->next;
    pthread_mutex_unlock(&r->lock);
    if (m) {
        m->more = m->properties = NULL;
        m->is_volatile = 0;
        m->locked.hidden_ms = UINT64_MAX;
        lii_buf_clear(&m->filters);
        return m;
    }
    m = lii_zalloc(r->allocator, sizeof *m);
    if (!m)
        return NULL;
    m->registry = r;
    m->engine = r->engine;
    lii_buf_init(&m->filters, r->allocator);
    lii_buf_init(&m->view, r->allocator);
    m->timer.run = lii_mapping_poll;
    m->timer.user = m;
    lii_mapping_host(m);
    m->locked.hidden_ms = UINT64_MAX;
    pthread_mutex_lock(&r->lock);
    m->next_made = r->made;
    r->made = m;
    pthread_mutex_unlock(&r->lock);
    return m;
}

/* ---- removing, enabling */

li_mapping *lii_mapping_find(const lii_mappings *r, li_slice uuid)
{
    li_mapping *m = r->first;

    while (m && !lii_slice_is(uuid, m->info.uuid))
        m = m->next;
    return m;
}

li_status lii_mapping_none(li_slice uuid, li_error *err)
{
    return lii_fail(err, LI_E_NOT_FOUND, LI_DETAIL_MAPPING_NOT_FOUND, uuid.ptr, uuid.len,
                    "The resource you requested does not exist.");
}

void lii_mapping_link_locked(li_mapping *m)
{
    lii_mappings *r = m->registry;
    li_mapping **link = &r->first;

    m->locked.is_live = 1;
    m->locked.last_finished = &m->locked.finished;
    lii_scale_begin_locked(m);
    while (*link && (*link)->sequence < m->sequence)
        link = &(*link)->next;
    m->next = *link;
    *link = m;
    r->count++;
    if (r->sequence < m->sequence)
        r->sequence = m->sequence;
}

void lii_mapping_end_locked(li_mapping *m)
{
    li_mapping **link = &m->registry->first;

    while (*link != m)
        link = &(*link)->next;
    *link = m->next;
    m->registry->count--;
    m->locked.is_removed = 1;
    m->locked.hidden_ms = UINT64_MAX;
    lii_mapping_hold_locked(m, NULL);
}

/* What it has counted is of the one that came in its place. */
void lii_mapping_hand_on_locked(li_mapping *m, li_mapping *next)
{
    li_mapping_info *from = &m->info, *to = &next->info;

    to->polled += from->polled;
    to->invoked += from->invoked;
    to->failed += from->failed;
    to->deleted += from->deleted;
    to->filtered += from->filtered;
    from->polled = from->invoked = from->failed = from->deleted = from->filtered = 0;
}

/* Say to the function for how long the local queues that it reads hide messages, by this mapping and those in the list.
 * LI_E_INVALID: it may run for longer (ESM-39). */
li_status lii_mapping_hold_locked(const li_mapping *m, li_error *err)
{
    uint64_t least_ms = m->locked.hidden_ms;
    const li_mapping *other;

    for (other = m->registry->first; other; other = other->next)
        if (other->name == m->name && other->locked.hidden_ms < least_ms)
            least_ms = other->locked.hidden_ms;
    return lii_function_set_hidden(m->engine, m->name, least_ms, err);
}

/* Find one and change it; the poller does the rest. change: 0 disable, 1 enable, -1 remove. */
static li_status change(li_engine *engine, li_slice uuid, int how, li_error *err)
{
    lii_mappings *r;
    li_status status = lii_mappings_get(engine, &r, err);
    uint64_t now_ms;
    li_mapping *m;

    if (status != LI_OK)
        return status;
    now_ms = li_engine_now_ms(engine);
    pthread_mutex_lock(&r->changing);
    m = lii_mapping_find(r, uuid);
    status = !m ? lii_mapping_none(uuid, err) : how < 0 ? lii_mapping_unstore(m, err) : lii_mapping_store(m, how, now_ms, err);
    if (status == LI_OK) {
        pthread_mutex_lock(&r->lock);
        if (how < 0) {
            lii_mapping_end_locked(m);
        } else {
            m->locked.is_enabled = how;
            m->locked.is_ended = 0;
            m->info.changed_ms = now_ms;
        }
        pthread_mutex_unlock(&r->lock);
    }
    pthread_mutex_unlock(&r->changing);
    if (status == LI_OK)
        lii_mapping_wake(m);
    return status;
}

li_status li_mapping_remove(li_engine *engine, const char *uuid, size_t uuid_len, li_error *err)
{
    return change(engine, lii_slice(uuid, uuid_len), -1, err);
}

li_status li_mapping_set_enabled(li_engine *engine, const char *uuid, size_t uuid_len, int32_t is_enabled, li_error *err)
{
    return change(engine, lii_slice(uuid, uuid_len), is_enabled != 0, err);
}

/* ---- looking */

const char *li_mapping_get_uuid(const li_mapping *mapping)
{
    return mapping ? mapping->info.uuid : "";
}

const char *lii_mapping_reason_locked(const li_mapping *m)
{
    if (m->locked.is_enabled && !m->locked.is_open && !m->locked.why)
        return "waits for its queue, or for its program to make it again";
    if (m->locked.why && (m->locked.is_enabled || m->locked.is_ended))
        return m->locked.why;
    if (!m->locked.is_ended)
        return "USER_INITIATED";
    return m->locked.trouble == LI_OK ? "the source has ended" : li_strerror(m->locked.trouble);
}

static void describe_locked(const li_mapping *m, li_mapping_info *info)
{
    *info = m->info;
    info->size = sizeof *info;
    info->state = m->locked.is_enabled ? "Enabled" : "Disabled";
    info->reason = lii_mapping_reason_locked(m);
    info->sequence = m->sequence;
}

li_status li_mapping_describe(li_engine *engine, const char *uuid, size_t uuid_len, li_mapping_info *info)
{
    li_mapping_info found;
    lii_mappings *r;
    li_status status = info ? lii_mappings_get(engine, &r, NULL) : LI_E_INVALID;
    li_mapping *m;

    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&r->lock);
    m = lii_mapping_find(r, lii_slice(uuid, uuid_len));
    if (m)
        describe_locked(m, &found);
    pthread_mutex_unlock(&r->lock);
    return m ? lii_options_write(info, &found, sizeof found) : LI_E_NOT_FOUND;
}

size_t li_mapping_each(li_engine *engine, void (*each)(void *user, const li_mapping_info *info), void *user)
{
    lii_mappings *r;
    li_mapping_info *list = NULL;
    size_t i, n = 0;
    li_mapping *m;

    if (!each || lii_mappings_get(engine, &r, NULL) != LI_OK)
        return 0;
    pthread_mutex_lock(&r->lock);
    if (r->count > 0)
        list = lii_alloc(r->allocator, r->count * sizeof *list);
    for (m = r->first; list && m; m = m->next)
        describe_locked(m, &list[n++]);
    pthread_mutex_unlock(&r->lock);
    for (i = 0; i < n; i++)
        each(user, &list[i]);
    lii_free(r->allocator, list);
    return n;
}

/* ---- released functions that have nothing left to do: every engine polls all sources */

const li_mapping_kinds *li_sources_kinds(void)
{
    static const char unused;

    return (const void *)&unused;
}

li_status li_mapping_kinds_add(li_engine *engine, const li_mapping_kinds *kinds, li_error *err)
{
    if (!engine || !kinds)
        return lii_is_null(err, engine ? "kinds" : "engine");
    return lii_engine_check_fork(engine, err);
}
