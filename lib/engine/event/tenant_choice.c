/* tenant_choice.c - decides which tenant a send is for (tenant.h). accept.c calls it for each request.
 *
 * In a job queue, that is the one in the name, or else the one in the options, or else that of the sending handler. Any
 * other engine keeps AWS's rules, except when a command redrives the failed job of a job queue. */
#include "engine/event/event.h"

/* A function that the handler has invoked synchronously sends on its behalf. */
static li_slice tenant_of_thread(const li_engine *engine)
{
    for (const li_invocation *inv = lii_current(engine); inv; inv = inv->outer) {
        const char *id = lii_invocation_tenant(inv);

        if (id[0])
            return lii_slice(id, LI_Z);
        if (inv->lane)
            break;
    }
    return lii_piece(NULL, 0);
}

static li_status check_named(li_slice named, li_slice given, li_error *err)
{
    li_status status = lii_tenant_check_text(named, err);

    if (status != LI_OK || !given.ptr || lii_slice_equal(named, given))
        return status;
    return lii_error(err, LI_E_INVALID, LI_DETAIL_TENANT, "tenant",
                     "the name and the options have different tenants; give only one of \"%.*s\" and \"%.*s\"",
                     LII_TEXT(named), LII_TEXT(given));
}

/* A handler that waits may run the engine's own sends and the callbacks of others on its thread. */
static int may_inherit(const li_invoke_options *o)
{
    const uint32_t not_of_thread = LI_INVOKE_INHERITED_TENANT | LII_INVOKE_REDRIVE | LII_INVOKE_TURNS;

    return lii_inside_any() && lii_entered.n_accepting == 0 && !(o->flags & not_of_thread);
}

li_status lii_tenant_choose(const li_engine *engine, const li_invoke_options *o, li_slice *name,
                            lii_send_tenant *tenant, li_error *err)
{
    int may_name = engine->keeps_work || (o->flags & LII_INVOKE_REDRIVE);
    li_slice given = o->flags & LI_INVOKE_INHERITED_TENANT ? lii_piece(NULL, 0) : lii_measured(o->tenant);

    *tenant = (lii_send_tenant){ { NULL, 0 }, { NULL, 0 } };
    if (may_name)
        tenant->of_lane = lii_name_cut_tenant(name);
    if (tenant->of_lane.ptr)
        return check_named(tenant->of_lane, given, err);
    if (!engine->keeps_work)
        tenant->of_tail = given;
    else if (o->tenant.ptr)
        tenant->of_lane = lii_measured(o->tenant);
    else if (may_inherit(o))
        tenant->of_lane = tenant_of_thread(engine);
    return LI_OK;
}
