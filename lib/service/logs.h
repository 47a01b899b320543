/* logs.h - filter patterns of log events, and the wrapping of what is sent. */
#ifndef LII_SERVICE_LOGS_H
#define LII_SERVICE_LOGS_H

#include "trigger/services.h"

enum { LII_LOG_FIELDS = 64 };

extern const lii_trigger_kind lii_logs_kind;

/* Validates and counts the log events of a source event. Errors: LI_E_INVALID. */
li_status lii_logs_count(lii_json_value events, size_t *n, li_error *err);
/* Delivers a source event, in several parts if it is large. */
li_status lii_logs_begin(li_engine *engine, lii_json_value object, li_trigger_answered done, void *user,
                         uint64_t *n_matched, li_error *err);

/* Is it a pattern? LI_E_INVALID with the place of what is wrong. (TRG-70) */
li_status lii_log_pattern_check(li_slice pattern, li_error *err);
/* Does it take the message? Space-delimited patterns give its fields: names and values, up to LII_LOG_FIELDS; else *n is 0. */
int lii_log_pattern_takes(li_slice pattern, li_slice message, li_slice *names, li_slice *values, size_t *n);
/* Whether the pattern is space-delimited, so that it extracts fields. */
int lii_log_pattern_extracts(li_slice pattern);
/* Is what stands between two % an expression? NULL, or what would be right, and where. (TRG-70) */
const char *lii_log_regex_check(li_slice regex, size_t *at);
/* Is there such a text in the message? 0 for what is no expression. */
int lii_log_regex_takes(li_slice regex, li_slice message);
/* The bytes as a gzip file of stored blocks: any reader takes it, and nothing is needed to write it. */
void lii_gzip_stored(lii_buf *out, const char *data, size_t len);

#endif
