/* source.c - the calls of lambdainvoke/wiring.h that create an event source mapping. */
#include "mapping/declare.h"
#include "wiring/wiring.h"

enum { QUEUE_BATCH = 10, STREAM_BATCH = 100 }; /* as on AWS */

/* A member that the spec leaves at 0 gets the same value as without a spec. */
static li_status read_mapping_spec(int32_t type, const li_mapping_spec *given, li_mapping_spec *spec, li_error *err)
{
    li_status status = lii_options_read(spec, sizeof *spec, given, "li_mapping_spec", err);

    if (spec->response_types == 0)
        spec->response_types = LI_MAPPING_REPORT_IF_PRESENT;
    if (!given || spec->batch_size == 0)
        spec->batch_size = type == LI_RESOURCE_QUEUE ? QUEUE_BATCH : STREAM_BATCH;
    if (type == LI_RESOURCE_STREAM && spec->position == 0)
        spec->position = LI_POSITION_TRIM_HORIZON;
    if (status == LI_OK && spec->source.ops)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "source", "pass your own source to li_mapping_create");
    return status;
}

/* A timeout that an earlier version of the program has left must not prevent a start that works on a new file. */
static li_status declare_mapping(li_engine *engine, const li_mapping_spec *spec, li_error *err)
{
    lii_option timeout = { .function = spec->function.ptr, .which = LI_OPTION_TIMEOUT_MS };
    li_function_info info = { .size = sizeof info };
    li_error refusal = LI_ERROR_INIT;
    li_status status = lii_mapping_declare(engine, spec, &refusal);

    if (status == LI_OK)
        return LI_OK;
    if (refusal.detail != LI_DETAIL_QUEUE_VISIBILITY || !lii_option_is_stale(engine, &timeout)) {
        lii_error_copy(err, &refusal);
        return status;
    }
    status = li_function_describe(engine, timeout.function, LI_Z, NULL, 0, &info, err);
    if (status == LI_OK)
        status = lii_option_reset(engine, &timeout, err);
    if (status != LI_OK)
        return status;
    status = lii_mapping_declare(engine, spec, err);
    timeout.number = info.timeout_ms;
    if (status == LI_OK)
        lii_option_note_end(engine, &timeout, NULL);
    else
        lii_option_write(engine, &timeout, NULL);
    return status;
}

static int is_local_arn(li_engine *engine, int32_t type, const char *arn)
{
    const char *separator = strrchr(arn, strchr(arn, '/') ? '/' : ':');
    li_resource local = LI_RESOURCE_INIT;

    return li_resource_find(engine, type, separator + 1, &local, NULL) == LI_OK && strcmp(local.arn, arn) == 0;
}

static li_status map_source(li_engine *engine, const char *function, int32_t type, const char *source,
                            const li_mapping_spec *given, li_error *err)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_resource target = LI_RESOURCE_INIT;
    li_resource local = LI_RESOURCE_INIT;
    int is_arn = source && strchr(source, ':');
    li_status status = read_mapping_spec(type, given, &spec, err);

    if (status == LI_OK)
        status = li_resource_find(engine, LI_RESOURCE_FUNCTION, function, &target, err);
    if (status == LI_OK && !is_arn)
        status = li_resource_find(engine, type, source, &local, err);
    if (status != LI_OK)
        return status;
    lii_advise_on_mapping(engine, target.name);
    spec.function = li_z(target.name);
    spec.source_arn = li_z(is_arn ? source : local.arn);
    if (is_arn && !is_local_arn(engine, type, source)) { /* the lock could expire while a remote source opens */
        lii_settings_catch_up(engine, 1);
        return declare_mapping(engine, &spec, err);
    }
    status = lii_settings_hold(engine, err); /* or processes that start together would create one mapping each */
    if (status != LI_OK)
        return status;
    status = declare_mapping(engine, &spec, err);
    li_settings_unlock(engine);
    return status;
}

li_status li_function_on_queue(li_engine *engine, const char *function, const char *source, const li_mapping_spec *spec,
                               li_error *err)
{
    return lii_function_note_wiring(engine, function,
                                    map_source(engine, function, LI_RESOURCE_QUEUE, source, spec, err));
}

li_status li_function_on_stream(li_engine *engine, const char *function, const char *source,
                                const li_mapping_spec *spec, li_error *err)
{
    return lii_function_note_wiring(engine, function,
                                    map_source(engine, function, LI_RESOURCE_STREAM, source, spec, err));
}
