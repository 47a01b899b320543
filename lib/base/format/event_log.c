/* event_log.c - traits of topics, and their ranges of offsets. */
#include "base/format/event_log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/time.h"

const li_source_data lii_log_data = { sizeof lii_log_data, { "key", "value" }, LI_FILTER_LENIENT, 0u };

const li_source_traits lii_log_traits = { .size = sizeof lii_log_traits,
                                          .batch_info = "KafkaBatchInfo",
                                          .features = LI_TRAIT_KEEPS | LI_TRAIT_LIMITS | LI_TRAIT_DROPS,
                                          .positions = 1u << LI_POSITION_LATEST | 1u << LI_POSITION_TRIM_HORIZON |
                                                       1u << LI_POSITION_TIME,
                                          .fetch_max = LII_LOG_FETCH_MOST,
                                          .window_from = LI_WINDOW_FROM_RECORD,
                                          .report = LI_REPORT_OFFSET };

static void member_time(lii_json_writer *w, const char *name, const li_item *item)
{
    char time[LII_TIME_SIZE];

    lii_time_ms(item->arrival_ms, time);
    lii_json_member_string(w, name, time, LI_Z);
}

void lii_log_describe(lii_json_writer *w, const char *topic, int32_t (*partition_of)(const li_item *item),
                      const li_item *const *items, size_t n)
{
    char id[300];
    size_t i, end;

    lii_json_key(w, "recordsInfo");
    lii_json_open(w, '{');
    for (i = 0; i < n; i = end) {
        for (end = i + 1; end < n && partition_of(items[end]) == partition_of(items[i]); end++)
            ;
        lii_json_key_text(w, id, (size_t)snprintf(id, sizeof id, "%s-%d", topic, partition_of(items[i])));
        lii_json_open(w, '{');
        lii_json_member_string(w, "firstRecordOffset", items[i]->sequence.ptr, items[i]->sequence.len);
        lii_json_member_string(w, "lastRecordOffset", items[end - 1]->sequence.ptr, items[end - 1]->sequence.len);
        member_time(w, "firstRecordTimestamp", items[i]);
        member_time(w, "lastRecordTimestamp", items[end - 1]);
        lii_json_close(w, '}');
    }
    lii_json_close(w, '}');
}

int lii_log_offset(const char *text, size_t len, uint64_t *offset)
{
    char digits[24] = "";

    if (len == 0 || len >= sizeof digits)
        return 0;
    memcpy(digits, text, len);
    *offset = strtoull(digits, NULL, 10) + 1;
    return 1;
}
