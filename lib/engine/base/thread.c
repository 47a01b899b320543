/* thread.c - what this thread is inside of, and whether it may call the engine now. */
#include "engine/base/state.h"

_Thread_local lii_frame *lii_frames LII_FAST_TLS;

int lii_is_shut(const li_engine *engine)
{
    return lii_is_forked(engine) || lii_is_telling(engine);
}

li_status lii_forked(li_error *err)
{
    return lii_error(err, LI_E_FORKED, LI_DETAIL_NONE, NULL,
                     "the engine cannot be used after fork; the child may only exec, exit or call li_engine_abandon");
}

/* A running handler may still invoke functions. Callbacks and timers may only queue events, as a destination does: a callback that
 * begins the next call would never let the engine become idle. */
int lii_stop_refuses(const li_engine *engine, int32_t type)
{
    int phase = lii_phase(engine);
    uint32_t depth;

    if (phase != LII_PHASE_STOPPING)
        return phase == LII_PHASE_JOINING;
    return type == LI_EVENT ? !lii_inside(engine) : !lii_current(engine, &depth);
}

li_status lii_stopped(li_error *err)
{
    return lii_error(err, LI_E_CLOSED, LI_DETAIL_NONE, NULL, "the engine is being stopped");
}

li_status lii_shut(const li_engine *engine, li_error *err)
{
    if (lii_is_forked(engine))
        return lii_forked(err);
    return lii_error(err, LI_E_MISUSE, LI_DETAIL_LISTENER, NULL, "%s", li_detail_text(LI_DETAIL_LISTENER));
}

li_status lii_engine_check_fork(const li_engine *engine, li_error *err)
{
    return lii_is_shut(engine) ? lii_shut(engine, err) : LI_OK;
}

int lii_inside(const li_engine *engine)
{
    const lii_frame *frame;

    for (frame = lii_frames; frame; frame = frame->outer)
        if (frame->engine == engine)
            return 1;
    return 0;
}

li_invocation *lii_current(const li_engine *engine, uint32_t *depth)
{
    li_invocation *found = NULL;
    const lii_frame *frame;

    *depth = 0;
    for (frame = lii_frames; frame; frame = frame->outer)
        if (frame->engine == engine && frame->invocation) {
            found = found ? found : frame->invocation;
            (*depth)++;
        }
    return found;
}
