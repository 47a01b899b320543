/* source.c - the calls of lambdainvoke/wiring.h that create an event source mapping. */
#include "wiring/wiring.h"

enum { QUEUE_BATCH = 10, STREAM_BATCH = 100 }; /* as on AWS */

static li_status read_mapping_spec(int32_t type, const li_mapping_spec *given, li_mapping_spec *spec, li_error *err)
{
    li_status status = lii_options_read(spec, sizeof *spec, given, "li_mapping_spec", err);

    if (!given)
        spec->response_types = LI_MAPPING_REPORT_IF_PRESENT;
    if (!given || spec->batch_size == 0)
        spec->batch_size = type == LI_RESOURCE_QUEUE ? QUEUE_BATCH : STREAM_BATCH;
    if (type == LI_RESOURCE_STREAM && spec->position == 0)
        spec->position = LI_POSITION_TRIM_HORIZON;
    if (status == LI_OK && spec->source.ops)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "source", "pass your own source to li_mapping_create");
    return status;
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
    spec.function = li_z(target.name);
    spec.source_arn = li_z(is_arn ? source : local.arn);
    return li_mapping_create(engine, &spec, NULL, err);
}

li_status li_function_on_queue(li_engine *engine, const char *function, const char *source, const li_mapping_spec *spec,
                               li_error *err)
{
    return map_source(engine, function, LI_RESOURCE_QUEUE, source, spec, err);
}

li_status li_function_on_stream(li_engine *engine, const char *function, const char *source,
                                const li_mapping_spec *spec, li_error *err)
{
    return map_source(engine, function, LI_RESOURCE_STREAM, source, spec, err);
}
