/* poll.c - poll mode: invocations for those who call us and cannot be called. */
#include "base/cold.h"
#include "engine/base/journal.h"
#include "engine/base/timers.h"
#include "engine/invocation/invocation.h"

li_status li_respond(li_invocation *inv, const char *data, size_t len)
{
    return li_invocation_respond(inv, data, len);
}

li_status li_respond_error(li_invocation *inv, const char *error_type, const char *message)
{
    return li_invocation_fail(inv, error_type, message);
}

li_status li_invocation_extend(li_invocation *inv, uint64_t ms)
{
    li_engine *engine = inv->engine;
    li_status status = LI_E_STATE;
    uint32_t state;

    pthread_mutex_lock(&engine->lock);
    state = atomic_load(&inv->state);
    if (state == LII_INV_PENDING || state == LII_INV_RUNNING) {
        inv->deadline_ns += (ms < 3600000 ? ms : 3600000) * LI_MS_NS;
        status = LI_OK;
    }
    if (state == LII_INV_PENDING)        /* else it is watched as soon as its handler answers LI_PENDING */
        status = lii_deadline_set_locked(engine, &inv->deadline, inv->deadline_ns);
    pthread_mutex_unlock(&engine->lock);
    return status;
}

static li_invocation *poll_pop_locked(li_function *function)
{
    li_invocation *inv = function->locked.polls_first;

    if (!inv)
        return NULL;
    function->locked.polls_first = inv->next;
    if (!function->locked.polls_first)
        function->locked.polls_last = NULL;
    inv->next = NULL;
    inv->polled = 2;
    inv->start_ns = lii_now_ns(inv->engine);
    inv->deadline_ns = inv->start_ns + inv->code->timeout_ns;
    lii_deadline_set_locked(inv->engine, &inv->deadline, inv->deadline_ns);
    return inv;
}

static uint64_t real_ms(void)
{
    return lii_os_now_ns() / LI_MS_NS;
}

static void wait_changed_locked(li_engine *engine, uint64_t ms)
{
    lii_os_cond_wait(&engine->changed, &engine->lock, lii_os_after_ms(ms));
}

static li_status find_locked(li_engine *engine, const char *name, size_t name_len, li_function **out)
{
    li_function *function = *out = lii_function_lookup_locked(engine, name, lii_len(name, name_len));

    if (!function || !function->latest.locked.code)
        return LI_E_NOT_FOUND;
    return function->latest.locked.code->binding == LII_BIND_POLL ? LI_OK : LI_E_INVALID;
}

/* Who waits without a thread. */
typedef struct lii_taker {
    struct lii_taker *next;
    void (*taken)(void *user, li_invocation *invocation);
    void *user;
} lii_taker;

static void tell(li_function *function, lii_taker *taker, li_invocation *inv)
{
    if (inv)
        lii_journal(function->engine, LI_STEP_START, &inv->id, function->name, inv->attempt, "poll");
    taker->taken(taker->user, inv);
    lii_free(&function->engine->allocator, taker);
}

LII_COLD void lii_poll_give(li_function *function)
{
    li_engine *engine = function->engine;
    lii_taker *taker = NULL;
    li_invocation *inv;

    do {
        pthread_mutex_lock(&engine->lock);
        taker = function->locked.takers;
        inv = taker ? poll_pop_locked(function) : NULL;
        if (inv)
            function->locked.takers = taker->next;
        pthread_mutex_unlock(&engine->lock);
        if (inv)
            tell(function, taker, inv);
    } while (inv);
}

LII_COLD void lii_poll_end(li_function *function)
{
    lii_taker *taker;

    while ((taker = function->locked.takers) != NULL) {
        function->locked.takers = taker->next;
        tell(function, taker, NULL);
    }
}

li_status li_next_begin(li_engine *engine, const char *name, size_t name_len, void (*taken)(void *user, li_invocation *invocation),
                        void *user)
{
    lii_taker *taker, **link;
    li_function *function;
    li_status status;

    if (lii_is_shut(engine))
        return lii_shut(engine, NULL);
    lii_note_running(engine, LII_HAS_HANDLERS);
    taker = lii_alloc(&engine->allocator, sizeof *taker);
    if (!taker)
        return LI_E_NOMEM;
    *taker = (lii_taker){ NULL, taken, user };
    pthread_mutex_lock(&engine->lock);
    status = find_locked(engine, name, name_len, &function);
    if (status == LI_OK) {
        for (link = &function->locked.takers; *link; link = &(*link)->next) {
        }
        *link = taker;
    }
    pthread_mutex_unlock(&engine->lock);
    if (status == LI_OK)
        lii_poll_give(function);
    else
        lii_free(&engine->allocator, taker);
    return status;
}

li_status li_next_cancel(li_engine *engine, const char *name, size_t name_len, void *user)
{
    lii_taker **link, *taker = NULL;
    li_function *function;

    pthread_mutex_lock(&engine->lock);
    function = lii_function_lookup_locked(engine, name, lii_len(name, name_len));
    for (link = function ? &function->locked.takers : &taker; *link && (*link)->user != user;)
        link = &(*link)->next;
    taker = *link;
    if (taker)
        *link = taker->next;
    pthread_mutex_unlock(&engine->lock);
    lii_free(&engine->allocator, taker);
    return taker ? LI_OK : LI_E_NOT_FOUND;
}

li_status li_next(li_engine *engine, const char *name, size_t name_len, uint64_t wait_ms, li_invocation **out)
{
    uint64_t until = real_ms() + wait_ms, now;
    int driven = !atomic_load(&engine->is_threaded);
    li_function *function;
    li_status status;

    if (lii_is_forked(engine))
        return LI_E_FORKED;
    *out = NULL;
    if (wait_ms > 0 && lii_inside(engine))
        return LI_E_MISUSE;
    lii_note_running(engine, LII_HAS_HANDLERS);
    for (;;) {
        while (driven && !lii_inside(engine) && lii_step(engine)) {
        }
        pthread_mutex_lock(&engine->lock);
        status = find_locked(engine, name, name_len, &function);
        if (status == LI_OK)
            *out = poll_pop_locked(function);
        now = real_ms();
        if (status != LI_OK || *out || now >= until || (driven && engine->is_virtual) || lii_phase(engine) >= LII_PHASE_STOPPING)
            break;
        wait_changed_locked(engine, driven && until - now > 20 ? 20 : until - now);
        pthread_mutex_unlock(&engine->lock);
    }
    pthread_mutex_unlock(&engine->lock);
    if (status == LI_OK && !*out && lii_phase(engine) >= LII_PHASE_STOPPING)
        return LI_E_CLOSED;
    if (*out)
        lii_journal(engine, LI_STEP_START, &(*out)->id, (*out)->function->name, (*out)->attempt, "poll");
    return status;
}
