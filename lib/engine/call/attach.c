/* attach.c - attaches an explorer (lambdainvoke/explore.h) to an engine. It also has the faults that need a call: a second
 * delivery at the same time, and a late one. */
#include "base/error.h"
#include "engine/base/faults.h"
#include "engine/base/late.h"
#include "engine/base/search.h"
#include "engine/call/call.h"

/* Records of idempotency expire, by default after an hour in Powertools. A duplicate must come well before that. */
enum { LATE_MS_MAX = 15 * 60 * 1000 };

static void ignore_result(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    (void)user;
    (void)status;
    (void)result;
    (void)err;
}

/* The copy is not retried. So the original makes each call first, and wins any claim on the event. The function's concurrency may
 * throttle the copy. */
static void deliver_twice(li_invocation *inv)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    inv->delivery |= LII_DELIVERY_LEADS;
    options.flags = LI_INVOKE_TRUSTED | LI_INVOKE_WITH_ID;
    options.request_id = inv->id;
    options.trace = lii_piece(inv->trace_in, inv->trace_in_len);
    if (lii_invocation_tenant(inv)[0])
        options.tenant = lii_slice(lii_invocation_tenant(inv), LI_Z);
    li_invoke_begin(inv->engine, li_invocation_get_invoked_arn(inv), LI_Z, inv->payload, inv->payload_len, &options,
                    ignore_result, NULL);
}

/* The copy is not retried, so it gets no crash and no error. */
static void deliver_late(li_engine *engine, const lii_late_delivery *d)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.flags = LI_INVOKE_TRUSTED | LI_INVOKE_WITH_ID | LII_INVOKE_BATCH | LII_INVOKE_WHOLE;
    options.request_id = d->id;
    if (d->trace.len > 0)
        options.trace = d->trace;
    if (d->tenant.len > 0)
        options.tenant = d->tenant;
    li_invoke_begin(engine, d->arn.ptr, d->arn.len, d->payload.ptr, d->payload.len, &options, ignore_result, NULL);
}

int32_t li_explore_step(li_engine *engine)
{
    lii_late_delivery *earlier, *d;
    int32_t has_begun = 0;

    if (!engine || lii_is_forked(engine) || !lii_engine_explores(engine))
        return 0;
    earlier = lii_late_end_step(engine);
    for (d = earlier; d; d = d->next) {
        if (lii_engine_steady_ms(engine) - d->at_ms > LATE_MS_MAX)
            continue;
        if (!lii_explore_delivery(engine, d->function.ptr, d->what, LII_EXPLORE_LATE_DUPLICATE | LII_EXPLORE_EXTRA))
            continue;
        deliver_late(engine, d);
        has_begun = 1;
    }
    lii_late_free(earlier);
    return has_begun;
}

li_status li_explorer_attach(li_explorer *x, li_engine *engine, li_error *err)
{
    uint32_t serial = 0;

    if (!x || !engine)
        return lii_is_null(err, x ? "engine" : "explorer");
    if (lii_is_forked(engine))
        return lii_forked(err);
    if (!engine->is_virtual)
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_NONE, "engine",
                         "an engine on the real clock cannot be explored, because its runs cannot be repeated");
    pthread_mutex_lock(&x->lock);
    if (x->is_running && !lii_faults_explorer(engine)) {
        serial = x->serial;
        x->refs++;
        x->has_engine = 1;
    }
    pthread_mutex_unlock(&x->lock);
    if (serial == 0)
        return lii_error(err, LI_E_STATE, LI_DETAIL_NONE, "engine",
                         "each scenario needs a new engine, which is attached after li_explorer_next");
    lii_faults_explore(engine, x, serial, deliver_twice);
    return LI_OK;
}
