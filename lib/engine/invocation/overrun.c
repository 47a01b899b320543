/* overrun.c - tells a mapping when a handler that has timed out has ended, so that a retry does not run beside it. The
 * invocation and the mapping's loan point to each other meanwhile. extend.h describes the mapping's calls. */
#include "engine/base/timers.h"
#include "engine/invocation/invocation.h"

#define PENDING_MOST_NS (900 * LI_SECOND_NS)

void lii_overrun_begin_locked(li_invocation *inv)
{
    if (!inv->loan || !inv->loan->awaits_handler)
        return;
    inv->overrun_loan = inv->loan;
    inv->loan->overrun.invocation = inv;
}

static void forget_handler_locked(lii_loan *loan)
{
    if (loan->overrun.invocation)
        loan->overrun.invocation->overrun_loan = NULL;
    loan->overrun.invocation = NULL;
    loan->overrun.timer = NULL;
}

/* If the timer is not set, the mapping is about to look by itself. Moving a timer cannot fail. */
void lii_overrun_end_locked(li_invocation *inv)
{
    lii_loan *loan = inv->overrun_loan;

    if (!loan)
        return;
    if (loan->overrun.timer && loan->overrun.timer->node.place != 0)
        lii_timer_set_locked(inv->engine, loan->overrun.timer, lii_now_ns(inv->engine));
    forget_handler_locked(loan);
}

/* When the wait ends. A handler that has not returned has no limit, but it may still become pending. */
static uint64_t overrun_limit_locked(const lii_loan *loan, uint64_t now_ns)
{
    const li_invocation *inv = loan->overrun.invocation;

    if (!inv)
        return now_ns;
    return (inv->awaits_response ? inv->end_ns : now_ns) + PENDING_MOST_NS;
}

int lii_loan_is_overrun(li_engine *engine, lii_loan *loan)
{
    uint64_t now_ns = lii_now_ns(engine);
    int is_overrun;

    pthread_mutex_lock(&engine->lock);
    is_overrun = now_ns < overrun_limit_locked(loan, now_ns);
    if (!is_overrun)
        forget_handler_locked(loan);
    pthread_mutex_unlock(&engine->lock);
    return is_overrun;
}

li_status lii_loan_await_handler(li_engine *engine, lii_loan *loan, lii_timer *timer, uint64_t latest_ns)
{
    uint64_t limit_ns;
    li_status status;

    pthread_mutex_lock(&engine->lock);
    limit_ns = overrun_limit_locked(loan, lii_now_ns(engine));
    loan->overrun.timer = timer;
    status = lii_timer_set_locked(engine, timer, limit_ns < latest_ns ? limit_ns : latest_ns);
    pthread_mutex_unlock(&engine->lock);
    return status;
}

void lii_loan_forget_handler(li_engine *engine, lii_loan *loan)
{
    pthread_mutex_lock(&engine->lock);
    forget_handler_locked(loan);
    pthread_mutex_unlock(&engine->lock);
}
