/* latest.h - tells a connector when the mapping of its source was created, so that LATEST skips nothing that arrived
 * since (ESM-105). */
#ifndef LII_CONNECTOR_ACCESS_LATEST_H
#define LII_CONNECTOR_ACCESS_LATEST_H

#include <lambdainvoke/source.h>

/* Returns 1 for a mapping at LATEST that existed before it opened this source, because it has been updated or
 * restored. */
static inline int lii_source_is_resumed(const li_source_host *host)
{
    return host->from && host->from->kind == LI_POSITION_LATEST && host->from->time_ms > 0;
}

/* The date by the engine's clock. A test's host may lack date_ms. */
static inline uint64_t lii_source_date_ms(const li_source_host *host)
{
    if (host->date_ms)
        return host->date_ms(host->host);
    return host->now_ms(host->host);
}

/* The age of such a mapping, and 0 for any other. Subtract it from the real time, because the engine's clock may be
 * virtual. */
static inline uint64_t lii_source_age_ms(const li_source_host *host)
{
    uint64_t now_ms = 0;

    if (lii_source_is_resumed(host))
        now_ms = lii_source_date_ms(host);
    if (now_ms > 0 && now_ms > host->from->time_ms)
        return now_ms - host->from->time_ms;
    return 0;
}

#endif
