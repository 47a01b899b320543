/* event_log.h - pure: what topics have in common, whoever reads them: local logs, and Kafka's. */
#ifndef LII_BASE_FORMAT_EVENT_LOG_H
#define LII_BASE_FORMAT_EVENT_LOG_H

#include <lambdainvoke/source.h>

#include "json/write.h"

enum { LII_LOG_FETCH_MOST = 1000 };

extern const li_source_traits lii_log_traits;
extern const li_source_data lii_log_data;

/* The member "recordsInfo" of a failure record: a range for each partition. Records of a partition stand together
 * (ESM-204). */
void lii_log_describe(lii_json_writer *w, const char *topic, int32_t (*partition_of)(const li_item *item),
                      const li_item *const *items, size_t n);

/* The offset behind the one that a commit names. 0: it names none. */
int lii_log_offset(const char *text, size_t len, uint64_t *offset);

#endif
