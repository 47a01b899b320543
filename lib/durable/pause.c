/* pause.c - executions that begin no turns for a while (DUR-95).
 *
 * To the rules such an execution still runs: its timers come due, and its callbacks are answered. Its event sleeps
 * until the next timer, and turns.c holds the function back. */
#include "durable/live.h"

enum { TOKEN_MS = 900000, REASON_MOST = 1024, TOKEN_MOST = 64 };

/* A pause that was asked for begins. */
li_durable_event lii_pause_event(const lii_live *l, uint64_t now_ms)
{
    li_durable_event e = LII_EVENT_INIT;

    e.kind = LI_DURABLE_EXECUTION_PAUSED;
    e.time_ms = now_ms;
    e.start_ms = l->x.pause.asked_ms;
    e.payload = l->x.pause.reason;
    e.tenant = l->x.pause.token;
    e.flags = l->x.pause.flags;
    if (l->has_turn && (l->is_cut || l->x.n_news_of_others > 0))
        e.flags |= LII_PAUSE_OWES_TURN;
    return e;
}

li_status lii_pause_reached(lii_live *l, li_error *err)
{
    li_durable_event e;
    li_status status;

    if (l->x.status == LI_DURABLE_RUNNING && l->x.pause.state == LII_PAUSED)
        l->is_cut = l->has_turn; /* another host did not know of the turn */
    if (l->x.status != LI_DURABLE_RUNNING || l->x.pause.state != LII_PAUSING)
        return LI_OK;
    do {
        e = lii_pause_event(l, lii_durable_now_ms(l->registry->engine));
        if (l->has_turn)
            e.flags |= LII_PAUSE_OWES_TURN;
        status = lii_live_add(l, &e, err);
    } while (status == LI_E_CONFLICT && l->x.status == LI_DURABLE_RUNNING && l->x.pause.state == LII_PAUSING);
    if (status == LI_E_CONFLICT)
        return LI_OK; /* it has ended, or goes on */
    l->is_cut = status == LI_OK && l->has_turn;
    return status;
}

/* ---- asked for */

li_status li_durable_pause_options_init(li_durable_pause_options *options, size_t size)
{
    static const li_durable_pause_options defaults = LI_DURABLE_PAUSE_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

static li_status read_options(li_durable_pause_options *o, const li_durable_pause_options *given, li_error *err)
{
    li_status status = lii_options_read(o, sizeof *o, given, "li_durable_pause_options", err);

    if (status != LI_OK)
        return status;
    o->reason = lii_measured(o->reason);
    o->client_token = lii_measured(o->client_token);
    if (o->reason.len > REASON_MOST)
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, NULL, 0, "a reason must have at most %d bytes",
                        REASON_MOST);
    if (o->client_token.len > TOKEN_MOST)
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, NULL, 0, "a client token must have at most %d characters",
                        TOKEN_MOST);
    return LI_OK;
}

/* The same question again, whose answer was lost on its way. */
static int is_repeated(li_slice token, li_slice last, uint64_t last_ms, uint64_t now_ms)
{
    return token.len > 0 && lii_slice_equal(token, last) && now_ms - last_ms < TOKEN_MS;
}

static li_status close_with(lii_live *l, li_status status)
{
    lii_live_close(l);
    return status;
}

/* The execution, locked, and what was asked of it as an event of now. */
static lii_live *open_for(li_engine *engine, li_slice arn, const li_durable_pause_options *given, li_durable_event *e,
                          li_status *status, li_error *err)
{
    li_durable_pause_options o = LI_DURABLE_PAUSE_OPTIONS_INIT;
    lii_live *l = NULL;

    *status = read_options(&o, given, err);
    if (*status == LI_OK)
        l = lii_live_open_arn(lii_durables_get(engine), arn, status, err);
    e->time_ms = e->start_ms = lii_durable_now_ms(engine);
    e->payload = o.reason;
    e->tenant = o.client_token;
    e->flags = o.flags;
    return l;
}

li_status li_durable_pause(li_engine *engine, const char *arn, size_t arn_len, const li_durable_pause_options *options,
                           li_error *err)
{
    li_durable_event e = LII_EVENT_INIT;
    li_status status;
    lii_live *l = open_for(engine, lii_slice(arn, arn_len), options, &e, &status, err);
    uint32_t flags = e.flags & LI_DURABLE_TIMEOUT_RUNS;

    if (!l)
        return status;
    do {
        if (is_repeated(e.tenant, l->x.pause.token, l->x.pause.asked_ms, e.time_ms))
            return close_with(l, LI_OK);
        if (l->x.status != LI_DURABLE_RUNNING || l->x.pause.state)
            return close_with(
                l, lii_fail(err, LI_E_STATE, LI_DETAIL_NONE, arn, arn_len, "Only a RUNNING execution can be paused."));
        e.kind = l->has_turn ? LII_EVENT_PAUSE_ASKED : LI_DURABLE_EXECUTION_PAUSED;
        e.flags = flags;
        /* another host may have a turn for it, which ends at its next checkpoint */
        if (!l->has_turn && (l->x.n_news_of_others > 0 || l->registry->host[0]))
            e.flags |= LII_PAUSE_OWES_TURN;
        /* Its event is left alone: when it is due, it finds the pause. One that has never run would grow too old if it
         * were moved. */
        status = lii_live_add(l, &e, err);
    } while (status == LI_E_CONFLICT);
    return close_with(l, status);
}

li_status li_durable_resume(li_engine *engine, const char *arn, size_t arn_len, const li_durable_pause_options *options,
                            li_error *err)
{
    li_durable_event e = LII_EVENT_INIT;
    li_status status;
    lii_live *l = open_for(engine, lii_slice(arn, arn_len), options, &e, &status, err);

    if (!l)
        return status;
    e.flags = 0;
    do {
        if (is_repeated(e.tenant, l->x.pause.resume_token, l->x.pause.resumed_ms, e.time_ms))
            return close_with(l, LI_OK);
        if (l->x.status != LI_DURABLE_RUNNING || !l->x.pause.state)
            return close_with(l,
                              lii_fail(err, LI_E_STATE, LI_DETAIL_NONE, arn, arn_len, "The execution is not paused."));
        if (l->x.pause.state == LII_PAUSING)
            e.kind = LII_EVENT_PAUSE_CANCELLED;
        else
            e.kind = LI_DURABLE_EXECUTION_RESUMED;
        status = lii_live_add(l, &e, err);
    } while (status == LI_E_CONFLICT);
    pthread_mutex_unlock(&l->lock);
    if (status == LI_OK)
        lii_live_wake(l);
    lii_live_release(l);
    return status;
}
