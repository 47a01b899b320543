/* incident.h - lets a connector report to its mapping, whose li_source_host may be older than release 0.7. */
#ifndef LII_CONNECTOR_ACCESS_INCIDENT_H
#define LII_CONNECTOR_ACCESS_INCIDENT_H

#include <stddef.h>
#include <string.h>

#include <lambdainvoke/source.h>

/* Calls li_source_host.report. host is NULL for a closed source, and lane_id for an incident of the whole source. */
static inline void lii_host_report(const li_source_host *host, int32_t incident, const char *lane_id, uint64_t n,
                                   const char *text)
{
    const li_source_lane lane = { .size = sizeof lane, .id = { lane_id, lane_id ? strlen(lane_id) : 0 } };

    if (host && host->size > offsetof(li_source_host, report) && host->report)
        host->report(host->host, incident, lane_id ? &lane : NULL, n, text);
}

/* For a stream whose checkpoints are in the engine's store. */
static inline void lii_host_warn_if_unstored(const li_source_host *host)
{
    if (host->size > offsetof(li_source_host, is_stored) && !host->is_stored)
        lii_host_report(host, LI_SOURCE_WARNING, NULL, 0,
                        "its position is only in memory, so a restart will skip or repeat records; "
                        "set li_engine_options.store, or start lambdainvoked with --data");
}

#endif
