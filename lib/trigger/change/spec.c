/* spec.c - reads and validates the li_trigger_spec that a caller gives to trigger.c. */
#include "base/format/names.h"
#include "base/options.h"
#include "trigger/change/change.h"
#include "trigger/form/by_form.h"
#include "trigger/policy/policy.h"

enum { ID_MAX = 100 };

static li_status check_trigger_tenant(li_engine *engine, li_slice target, li_slice tenant, li_error *err)
{
    if (!tenant.ptr)
        return LI_OK;
    if (!lii_engine_keeps_work(engine))
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_FUNCTION_NAME, target.ptr, target.len,
                        "a trigger's function can be NAME@TENANT only in a job queue; use li_jobs_open, or a name without @");
    return lii_tenant_check_text(tenant, err);
}

/* The target is FUNCTION or FUNCTION@TENANT. */
static li_status check_function(li_engine *engine, li_slice target, li_error *err)
{
    li_slice function = target;
    li_slice tenant = lii_name_cut_tenant(&function);
    li_function_info info;
    li_status status;

    memset(&info, 0, sizeof info);
    info.size = sizeof info;
    if (function.len == 0 || target.len > LII_FUNCTION_MAX)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_FUNCTION_NAME, target.ptr, target.len,
                        "a trigger requires a function name of 1 to %d bytes%s", LII_FUNCTION_MAX, tenant.ptr ? ", with its @TENANT" : "");
    status = check_trigger_tenant(engine, target, tenant, err);
    if (status != LI_OK)
        return status;
    return lii_function_describe(engine, function.ptr, function.len, NULL, 0, &info, err);
}

li_status lii_trigger_check_named(li_engine *engine, const lii_trigger_kind *kind, li_slice function, li_error *err)
{
    return function.len == 0 && kind->code && kind->code->is_direct ? LI_OK : check_function(engine, function, err);
}

li_status lii_trigger_check_target(const li_trigger *t, li_error *err)
{
    return t->function.len > 0 || t->is_direct ? LI_OK : check_function(t->engine, t->function, err);
}

li_status lii_trigger_check_permission(const li_trigger *t, li_error *err)
{
    if (!(t->kind->flags & LII_KIND_ASKS) || lii_option_number(t, "skipDestinationValidation"))
        return LI_OK;
    if (lii_trigger_allowed_by_policy(t) == LI_OK)
        return LI_OK;
    return lii_fail(err, LI_E_DENIED, LI_DETAIL_TRIGGER_PERMISSION, t->function.ptr, t->function.len,
                    "the resource policy of function %.*s does not allow %s to invoke it for %.80s", LII_TEXT(t->function),
                    t->kind->principal, t->source_arn);
}

li_status li_trigger_spec_init(li_trigger_spec *spec, size_t size)
{
    return lii_sized_init(spec, size);
}

/* flags: those that may be set. */
li_status lii_trigger_spec_read(li_engine *engine, const li_trigger_spec *given, li_trigger_spec *s, uint32_t flags, li_error *err)
{
    li_status status;

    if (!engine || !given)
        return lii_is_null(err, "engine or spec");
    li_trigger_spec_init(s, sizeof *s);
    status = lii_engine_check_fork(engine, err);
    if (status == LI_OK)
        status = lii_options_read(s, sizeof *s, given, "li_trigger_spec", err);
    if (status != LI_OK)
        return status;
    s->kind = lii_measured(s->kind);
    s->function = lii_measured(s->function);
    s->id = lii_measured(s->id);
    s->options = lii_measured(s->options);
    s->unique_key = lii_measured(s->unique_key);
    if (s->flags & ~flags)
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_NONE, "flags",
                         "the only valid flags are LI_TRIGGER_BY_FORM for li_trigger_add, and LI_TRIGGER_DECLARED for li_trigger_put");
    if (s->id.ptr && !lii_is_plain(s->id, ID_MAX))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_TRIGGER_OPTIONS, s->id.ptr, s->id.len,
                        "a trigger ID must have 1 to %d characters of a-z, A-Z, 0-9, - and _", ID_MAX);
    return LI_OK;
}

/* What is read lies in room. */
li_status lii_trigger_spec_read_new(li_engine *engine, const li_trigger_spec *spec, uint32_t flags, li_trigger_spec *s,
                                    const lii_trigger_kind **kind, lii_buf *room, li_error *err)
{
    li_status status = lii_trigger_spec_read(engine, spec, s, flags, err);

    if (status != LI_OK)
        return status;
    lii_buf_init(room, lii_engine_allocator(engine));
    status = lii_kind_find(engine, s->kind, kind, err);
    if (status == LI_OK && (s->flags & LI_TRIGGER_BY_FORM))
        status = lii_form_take(engine, s, room, err);
    if (status == LI_OK)
        status = lii_trigger_check_named(engine, *kind, s->function, err);
    if (!s->options.ptr)
        s->options = LII_S("{}");
    if (status != LI_OK)
        lii_buf_fini(room);
    return status;
}
