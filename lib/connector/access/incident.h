/* incident.h - checks the li_source_host that a connector is opened with, and reports incidents to it. */
#ifndef LII_CONNECTOR_ACCESS_INCIDENT_H
#define LII_CONNECTOR_ACCESS_INCIDENT_H

#include <stddef.h>
#include <string.h>

#include <lambdainvoke/source.h>

#include "base/error.h"
#include "base/private.h"

/* A connector calls it first in its open, and may then read every member of the host. */
static inline li_status lii_host_check(const li_source_host *host, li_error *err)
{
    size_t last_member_size = sizeof host->is_consumer;

    if (host->size >= offsetof(li_source_host, is_consumer) + last_member_size)
        return LI_OK;
    return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "host", "host->size must be sizeof(li_source_host), but is %zu",
                     host->size);
}

/* Calls li_source_host.report. host is NULL for a closed source, and lane_id for an incident of the whole source. */
static inline void lii_host_report(const li_source_host *host, int32_t incident, const char *lane_id, uint64_t n,
                                   const char *text)
{
    const li_source_lane lane = { .size = sizeof lane, .id = { lane_id, lane_id ? strlen(lane_id) : 0 } };

    if (host && host->report)
        host->report(host->host, incident, lane_id ? &lane : NULL, n, text);
}

/* For a stream whose checkpoints are in the engine's store. Without one, each start at LATEST would skip records. Only the
 * server allows that, because its mappings are gone after such a restart too. engine may be NULL. */
static inline li_status lii_host_check_store(const li_source_host *host, const li_engine *engine, li_error *err)
{
    int would_skip = host->from && host->from->kind == LI_POSITION_LATEST;

    if (host->is_stored)
        return LI_OK;
    if (would_skip && engine && !li_private_engine_imitates_lambda(engine))
        return lii_error(
            err, LI_E_INVALID, LI_DETAIL_MAPPING_OPTIONS, "position",
            "a mapping that starts at LATEST needs a store, or each restart skips records; set li_engine_options.store, if need be to li_store_memory_new");
    lii_host_report(host, LI_SOURCE_WARNING, NULL, 0,
                    "its position is only in memory, so a restart will skip or repeat records; "
                    "set li_engine_options.store, or start lambdainvoked with --data");
    return LI_OK;
}

#endif
