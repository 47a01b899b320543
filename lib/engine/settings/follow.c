/* follow.c - keeps the settings of an engine the same as those of the other engines that share its store (the
 * li_settings functions of lambdainvoke/store.h). The store reports the changed rows, and this file hands each to the
 * owner of its table: apply.c, a registry of lib/open.c, or a watcher.
 *
 * If the queue reports changes (base/sharing.h), the engine follows by itself: in a timer, before it decides about an
 * event, and at the start of public functions. Callbacks therefore run only on workers and on the application's threads.
 * It leaves this to an application that calls li_settings_refresh regularly, as the server does. */
#include "engine/base/timers.h"
#include "engine/settings/rows.h"

typedef struct table_watcher {
    struct table_watcher *next;
    const char *table;
    li_settings_changed changed;
    void *user;
} table_watcher;

typedef struct lii_follower {
    /* recursive; its owner holds the store's lock, or waits for it. It is taken before `lock` */
    pthread_mutex_t writer;
    unsigned depth;           /* writer: how often its owner has taken it */
    int is_locked_for_change; /* settings_lock: lii_follower_begin_change has taken the store's lock */
    lii_timer timer;
    atomic_ullong n_reported;      /* calls of lii_follower_wake */
    atomic_ullong n_handled;       /* of them, those before the last refresh */
    atomic_int n_callers;          /* threads inside li_settings_refresh */
    atomic_ullong caller_until_ns; /* the application is expected to refresh again before this */
    atomic_ullong n_begun;         /* refreshes */
    pthread_mutex_t lock;          /* held during a refresh, and taken before the locks of all registries */
    struct {
        table_watcher *watchers;
        li_status status; /* of the last refresh */
        li_error error;
        int has_lost_rows; /* see lost.c */
    } locked;
} lii_follower;

/* Each table comes after those that its rows refer to. */
static const lii_stored own_tables[] = {
    { "function", NULL, lii_function_follow, NULL, NULL },
    { "version", NULL, lii_version_follow, NULL, NULL },
    { "alias", NULL, lii_alias_follow, NULL, NULL },
    { "event-config", NULL, lii_event_config_follow, NULL, NULL },
    { "provisioned", NULL, lii_provisioned_follow, NULL, NULL },
    { LII_RATE_TABLE, NULL, lii_rate_follow, NULL, NULL },
    { LII_TENANT_TABLE, NULL, lii_tenant_settings_follow, NULL, NULL },
    { "local-queue", NULL, lii_local_queue_follow, NULL, NULL },
    { LII_CANCELLED_TABLE, NULL, lii_cancel_follow, NULL, NULL },
    { NULL, NULL, NULL, NULL, NULL },
};

li_status lii_follower_new(li_engine *engine, li_error *err)
{
    lii_follower *f = lii_zalloc(&engine->allocator, sizeof *f);
    pthread_mutexattr_t recursive;

    if (!f)
        return lii_no_memory(err, "an engine");
    pthread_mutexattr_init(&recursive);
    pthread_mutexattr_settype(&recursive, PTHREAD_MUTEX_RECURSIVE);
    pthread_mutex_init(&f->writer, &recursive);
    pthread_mutexattr_destroy(&recursive);
    pthread_mutex_init(&f->lock, NULL);
    engine->follower = f;
    return LI_OK;
}

void lii_follower_free(li_engine *engine)
{
    lii_follower *f = engine->follower;
    table_watcher *w;

    if (!f)
        return;
    while ((w = f->locked.watchers) != NULL) {
        f->locked.watchers = w->next;
        lii_free(&engine->allocator, w);
    }
    pthread_mutex_destroy(&f->writer);
    pthread_mutex_destroy(&f->lock);
    lii_free(&engine->allocator, f);
}

int32_t li_settings_is_shared(const li_engine *engine)
{
    return engine && engine->follower;
}

int lii_settings_are_live(const li_engine *engine)
{
    return atomic_load(&engine->sharing.has_caller_refreshed) && atomic_load(&engine->is_threaded);
}

/* ---- applying changes */

/* One pass over the changes of a refresh. */
typedef struct follow_pass {
    li_engine *engine;
    const li_store_change *changes;
    size_t n;
    int is_removal; /* which of them it applies */
    int is_last;
    int has_skipped;
    li_status status; /* of an error that is worth another refresh */
} follow_pass;

static void apply_table(follow_pass *p, const char *table, li_settings_changed changed, void *user)
{
    size_t i;

    for (i = 0; i < p->n && p->status == LI_OK; i++) {
        const li_store_change *c = &p->changes[i];
        li_status status = !c->is_removal == !p->is_removal && lii_slice_is(c->table, table) ? changed(user, c) : LI_OK;

        if (status == LI_E_NOMEM || status == LI_E_IO)
            p->status = status;
        else if (status != LI_OK && p->is_last)
            lii_log(p->engine->logger, LI_LOG_WARN, "cannot apply another server's change of the %s %.*s: %s", table,
                    LII_TEXT(c->key), li_strerror(status));
        else if (status != LI_OK)
            p->has_skipped = 1;
    }
}

static int has_rows_of(const follow_pass *p, const char *table)
{
    size_t i;

    for (i = 0; i < p->n; i++)
        if (lii_slice_is(p->changes[i].table, table))
            return 1;
    return 0;
}

/* A table whose rows are applied together gets its removals along with its other changes, and only once. */
static void apply_stored(follow_pass *p, const lii_stored *t)
{
    int is_first_turn = !p->is_removal && !p->is_last;

    if (t->follow)
        apply_table(p, t->table, t->follow, p->engine);
    else if (is_first_turn && p->status == LI_OK && has_rows_of(p, t->table))
        p->status = t->follow_together(p->engine, p->changes, p->n);
}

/* Removals come last, so that an alias has left a version before that version goes. */
static void apply_tables(follow_pass *p)
{
    const lii_stored *const lists[] = { own_tables, p->engine->stored };
    const table_watcher *w;
    const lii_stored *t;
    size_t i;

    for (p->is_removal = 0; p->is_removal < 2; p->is_removal++) {
        for (i = 0; i < 2; i++)
            for (t = lists[i]; t->table; t++)
                apply_stored(p, t);
        for (w = p->engine->follower->locked.watchers; w; w = w->next)
            apply_table(p, w->table, w->changed, w->user);
    }
}

/* A row can depend on a later one, such as a queue on a higher limit. Applying a row twice changes nothing, so all get
 * a second pass. */
static li_status apply_changes(void *engine, const li_store_change *changes, size_t n)
{
    follow_pass p = { .engine = engine, .changes = changes, .n = n };
    const li_engine *outer = lii_applying_engine;

    if (lii_lost_mark(engine, changes, n))
        p.engine->follower->locked.has_lost_rows = 1;
    lii_applying_engine = engine;
    apply_tables(&p);
    p.is_last = 1;
    if (p.has_skipped)
        apply_tables(&p);
    lii_applying_engine = outer;
    return p.status;
}

/* The process keeps the settings that it has while it cannot read the changes. */
static void note_refresh(li_engine *engine, li_status status, const li_error *why)
{
    if (status == LI_OK)
        lii_outage_note(&engine->outages.store, LII_METHOD_CHANGES, LI_OK);
    else
        lii_outage_fail(&engine->outages.store, LII_METHOD_CHANGES, status, why->text[0] ? why->text : NULL);
}

/* The caller holds the follower's lock. A failed write fails the health check, and the timer repeats it. */
static void store_lost_rows(li_engine *engine)
{
    lii_follower *f = engine->follower;

    if (lii_lost_store(engine, NULL) == LI_OK) {
        f->locked.has_lost_rows = 0;
        return;
    }
    atomic_fetch_add(&f->n_reported, 1);
    lii_timer_set(engine, &f->timer, lii_now_ns(engine) + LI_SECOND_NS);
}

/* Callers that have waited for the lock share the result of any refresh that began after their call. */
static li_status refresh_settings(li_engine *engine, li_error *err)
{
    lii_follower *f = engine->follower;
    unsigned long long n_before;
    li_status status;

    if (lii_settings_is_applying(engine))
        return LI_OK;
    n_before = atomic_load(&f->n_begun);
    pthread_mutex_lock(&f->lock);
    if (atomic_load(&f->n_begun) == n_before) {
        unsigned long long n_reported = atomic_load(&f->n_reported);

        atomic_fetch_add(&f->n_begun, 1);
        f->locked.error = (li_error)LI_ERROR_INIT;
        lii_outage_begin_call(&engine->outages.store, LII_METHOD_CHANGES);
        f->locked.status = engine->store_ops.changes(engine->store, apply_changes, engine, &f->locked.error);
        lii_outage_end_call(&engine->outages.store, LII_METHOD_CHANGES);
        note_refresh(engine, f->locked.status, &f->locked.error);
        atomic_store(&f->n_handled, n_reported); /* after an error, the queue reports the changes again */
        atomic_store(&engine->refreshed_ns, lii_now_ns(engine));
        if (f->locked.status == LI_OK && f->locked.has_lost_rows)
            store_lost_rows(engine);
    }
    status = f->locked.status;
    if (status != LI_OK)
        lii_error(err, status, LI_DETAIL_NONE, NULL, "%s",
                  f->locked.error.text[0] ? f->locked.error.text : li_strerror(status));
    pthread_mutex_unlock(&f->lock);
    return status;
}

li_status li_settings_refresh(li_engine *engine, li_error *err)
{
    li_status status = engine ? lii_engine_check_fork(engine, err) : lii_is_null(err, "engine");
    lii_follower *f = engine && status == LI_OK ? engine->follower : NULL;

    if (!f || lii_settings_is_applying(engine))
        return status;
    atomic_store(&engine->refresh, refresh_settings);
    atomic_store(&engine->sharing.has_caller_refreshed, 1);
    atomic_fetch_add(&f->n_callers, 1);
    status = refresh_settings(engine, err);
    atomic_store(&f->caller_until_ns, lii_now_ns(engine) + LI_SECOND_NS);
    atomic_fetch_sub(&f->n_callers, 1);
    return status;
}

/* ---- the lock */

static li_status lock_store(li_engine *engine, li_status (*refresh)(li_engine *engine, li_error *err), li_error *err)
{
    lii_follower *f = engine->follower;
    li_status status = LI_OK;

    pthread_mutex_lock(&f->writer);
    if (f->depth == 0)
        status = lii_store_note(engine, LII_METHOD_LOCK, engine->store_ops.lock(engine->store, err));
    if (f->depth == 0 && status == LI_OK && (status = refresh(engine, err)) != LI_OK)
        engine->store_ops.unlock(engine->store);
    if (status == LI_OK)
        f->depth++;
    else
        pthread_mutex_unlock(&f->writer);
    return status;
}

li_status li_settings_lock(li_engine *engine, li_error *err)
{
    li_status status = engine ? lii_engine_check_fork(engine, err) : lii_is_null(err, "engine");
    lii_follower *f = engine && status == LI_OK ? engine->follower : NULL;

    if (!f)
        return status;
    if (lii_settings_is_applying(engine))
        return lii_error(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL,
                         "li_settings_lock must not be called while changes are being applied");
    return lock_store(engine, li_settings_refresh, err);
}

int lii_settings_may_lag(const li_engine *engine)
{
    int follows_by_itself = engine->catch_up && !atomic_load(&engine->sharing.has_caller_refreshed);

    return engine->follower && !follows_by_itself;
}

static li_status refresh_unless_caller_does(li_engine *engine, li_error *err)
{
    return lii_settings_may_lag(engine) ? LI_OK : refresh_settings(engine, err);
}

li_status lii_settings_hold(li_engine *engine, li_error *err)
{
    if (!engine->follower || lii_settings_is_applying(engine))
        return li_settings_lock(engine, err);
    return lock_store(engine, refresh_unless_caller_does, err);
}

void li_settings_unlock(li_engine *engine)
{
    lii_follower *f = engine && !lii_is_forked(engine) ? engine->follower : NULL;

    if (!f)
        return;
    if (--f->depth == 0)
        engine->store_ops.unlock(engine->store);
    pthread_mutex_unlock(&f->writer);
}

/* ---- following without a call */

static int is_left_to_caller(const li_engine *engine)
{
    lii_follower *f = engine->follower;

    return atomic_load(&f->n_callers) > 0 || lii_now_ns(engine) < atomic_load(&f->caller_until_ns);
}

static int catch_up(li_engine *engine, int is_forced)
{
    lii_follower *f = engine->follower;
    int is_behind = atomic_load(&f->n_handled) != atomic_load(&f->n_reported);

    if ((!is_behind && !is_forced) || is_left_to_caller(engine))
        return 0;
    return refresh_settings(engine, NULL) == LI_OK;
}

static void catch_up_run(lii_timer *timer)
{
    catch_up(timer->user, 0);
}

void lii_follower_automate(li_engine *engine)
{
    engine->follower->timer.run = catch_up_run;
    engine->follower->timer.urgency = LII_URGENT_STORAGE;
    engine->follower->timer.user = engine;
    engine->catch_up = catch_up;
    atomic_store(&engine->refresh, refresh_settings);
}

void lii_follower_wake(void *user)
{
    li_engine *engine = user;
    lii_follower *f = engine->follower;

    if (!engine->catch_up || is_left_to_caller(engine))
        return;
    atomic_fetch_add(&f->n_reported, 1);
    pthread_mutex_lock(&engine->lock);
    if (f->timer.node.place == 0) /* out of memory: the queue calls again */
        lii_timer_set_locked(engine, &f->timer, lii_now_ns(engine));
    pthread_mutex_unlock(&engine->lock);
}

/* A change writes the function's whole row, so a stale copy would undo the pause or the limit of another process. An
 * application that refreshes gets LI_E_CONFLICT instead. If the lock cannot be had, the write reports the outage. */
void lii_follower_begin_change(li_engine *engine)
{
    int needs_lock = engine->catch_up && !atomic_load(&engine->sharing.has_caller_refreshed) &&
                     !lii_settings_is_applying(engine);
    int is_locked = needs_lock && lock_store(engine, refresh_settings, NULL) == LI_OK;

    lii_settings_begin(engine);
    if (engine->follower)
        engine->follower->is_locked_for_change = is_locked;
}

void lii_follower_end_change(li_engine *engine)
{
    int is_locked = engine->follower && engine->follower->is_locked_for_change;

    lii_settings_end(engine);
    if (is_locked)
        li_settings_unlock(engine);
}

/* ---- tables of the application */

/* The callback of li_store_ops.each must not call the store, so the rows are copied first. */
static li_status report_existing(li_engine *engine, const table_watcher *w, li_error *err)
{
    const li_engine *outer = lii_applying_engine;
    li_status status;
    lii_rows rows;

    lii_rows_init(&rows, engine);
    status = lii_rows_read(&rows, w->table, NULL);
    lii_applying_engine = engine;
    for (size_t i = 0; status == LI_OK && i < rows.n; i++) {
        rows.all[i].table = lii_slice(w->table, LI_Z);
        status = w->changed(w->user, &rows.all[i]);
    }
    lii_applying_engine = outer;
    lii_rows_fini(&rows);
    if (status != LI_OK)
        return lii_error(err, status, LI_DETAIL_NONE, w->table, "cannot read the table \"%s\": %s", w->table,
                         li_strerror(status));
    return LI_OK;
}

li_status lii_settings_watch(li_engine *engine, const char *table, li_settings_changed changed, void *user,
                             li_error *err)
{
    table_watcher given = { NULL, table, changed, user };
    table_watcher **link;
    li_status status;
    lii_follower *f = engine->follower;

    if (!f)
        return report_existing(engine, &given, err);
    lii_note_running(engine, LII_HAS_HANDLERS); /* a watcher waits for changes as a handler does for events */
    pthread_mutex_lock(&f->lock);
    link = &f->locked.watchers;
    while (*link && ((*link)->changed != changed || (*link)->user != user || strcmp((*link)->table, table) != 0))
        link = &(*link)->next;
    status = report_existing(engine, &given, err);
    if (status == LI_OK && !*link) {
        *link = lii_alloc(&engine->allocator, sizeof **link);
        if (*link)
            **link = given;
        else
            status = lii_no_memory(err, "a watch");
    }
    pthread_mutex_unlock(&f->lock);
    return status;
}

li_status li_settings_watch(li_engine *engine, const char *table, li_settings_changed changed, void *user,
                            li_error *err)
{
    if (!engine || !table || !changed)
        return lii_is_null(err, "engine, table or callback");
    if (lii_is_forked(engine))
        return lii_forked(err);
    if (engine->follower)
        atomic_store(&engine->has_watchers, 1);
    return lii_settings_watch(engine, table, changed, user, err);
}

void li_settings_unwatch(li_engine *engine, const void *user)
{
    lii_follower *f = engine && !lii_is_forked(engine) ? engine->follower : NULL;
    table_watcher **link, *w;

    if (!f)
        return;
    pthread_mutex_lock(&f->lock);
    for (link = &f->locked.watchers; (w = *link) != NULL;) {
        if (w->user == user) {
            *link = w->next;
            lii_free(&engine->allocator, w);
        } else {
            link = &w->next;
        }
    }
    pthread_mutex_unlock(&f->lock);
}

li_status li_settings_write(li_engine *engine, const li_store_change *changes, size_t n, li_error *err)
{
    li_status status = engine && changes ? lii_engine_check_fork(engine, err) : lii_is_null(err, "engine or changes");

    if (status == LI_OK && n > 0)
        return lii_store_write(engine, changes, n, err);
    return status;
}
