/* batch_response.h - pure: what a function's answer says of the items of its batch (ReportBatchItemFailures, ESM-180). */
#ifndef LII_MAPPING_BATCH_RESPONSE_H
#define LII_MAPPING_BATCH_RESPONSE_H

#include <lambdainvoke/mapping.h>
#include <lambdainvoke/source.h>

/* Whether a mapping with these response_types looks at this response. If not, the whole batch has succeeded. */
int lii_report_counts(uint32_t response_types, const char *answer, size_t len);

/* failed[i] is set to 1 for each item that failed. Returns how many; n when the whole batch did. */
size_t lii_report_read(const char *answer, size_t len, const li_item *const *items, size_t n, unsigned char *failed);

#endif
