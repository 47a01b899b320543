/* loan.c - links an invocation to the records that a mapping has lent to it (extend.h). call/begin.c begins and ends a
 * loan, and mapping/records/ reads it on the handler's thread. */
#include "engine/invocation/invocation.h"

lii_loan *lii_loan_lock(li_invocation *inv)
{
    lii_guard_lock(inv);
    return inv->loan;
}

void lii_loan_unlock(li_invocation *inv)
{
    lii_guard_unlock(inv);
}

void lii_loan_end(li_invocation *inv)
{
    lii_guard_lock(inv);
    inv->loan = NULL;
    lii_guard_unlock(inv);
}

/* The lender may have to wait, so it is called without the lock. If it fails, the payload stays {}. */
void lii_loan_build_event(li_invocation *inv)
{
    lii_loan loan = { 0 };

    if (!inv->lacks_event)
        return;
    inv->lacks_event = 0;
    if (lii_loan_lock(inv)) {
        loan.write_event = inv->loan->write_event;
        loan.lender = inv->loan->lender;
    }
    lii_loan_unlock(inv);
    lii_buf_clear(&inv->event);
    if (!loan.write_event || loan.write_event(loan.lender, inv, &inv->event) != LI_OK)
        return;
    inv->payload = inv->event.data;
    inv->payload_len = inv->event.len;
}

li_status lii_loan_set_retry(li_invocation *inv, uint64_t retry_after_ms)
{
    lii_loan *loan = lii_loan_lock(inv);
    int is_taken = loan && loan->is_of_consumer;

    if (is_taken)
        loan->retry_after_ms = retry_after_ms;
    if (is_taken && retry_after_ms == LII_RETRY_SNOOZE)
        loan->snooze_ms = atomic_load(&inv->snooze_ms);
    lii_loan_unlock(inv);
    return is_taken ? LI_OK : lii_parent_call_set_retry(inv, retry_after_ms);
}

lii_attachment *lii_attachment_get(const li_invocation *inv)
{
    return inv->has_attachment ? inv->attachment : NULL;
}

void lii_attachment_set(li_invocation *inv, lii_attachment *attachment)
{
    if (inv->attachment)
        inv->attachment->free(inv->attachment);
    inv->attachment = attachment;
    inv->has_attachment = 1;
}

static int take_failure_locked(li_invocation *inv, lii_buf *out)
{
    if (atomic_load(&inv->state) != LII_INV_RUNNING || inv->answer_kind == LII_ANSWER_EXIT)
        return -1;
    if (inv->answer_kind != LII_ANSWER_UNHANDLED && inv->answer_kind != LII_ANSWER_HANDLED)
        return 0;
    if (!out)
        return -1;
    lii_buf_add(out, inv->response_buf.data, inv->response_buf.len);
    inv->answer_kind = LII_ANSWER_NONE;
    inv->response = NULL;
    inv->response_len = 0;
    atomic_store(&inv->has_answer, LII_RESPONSE_NONE);
    return 1;
}

/* Returns -1 if the invocation has a result that stands: one that was given outside its handler or too late, an exit,
 * or a failure while out is NULL. */
int lii_invocation_take_failure(li_invocation *inv, lii_buf *out)
{
    int taken;

    if (atomic_load(&inv->has_answer) == LII_RESPONSE_NONE)
        return 0;
    if (lii_current(inv->engine) != inv)
        return -1;
    pthread_mutex_lock(&inv->engine->lock); /* against a timeout */
    taken = take_failure_locked(inv, out);
    pthread_mutex_unlock(&inv->engine->lock);
    return taken;
}
