/* probe.h - the calls that listings.py puts into a service in place of its handler's body and its address. */
#ifndef DRILL_PROBE_H
#define DRILL_PROBE_H

#include <string.h>

#include <lambdainvoke/batch.h>
#include <lambdainvoke/part.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The value of an environment variable, or "". */
const char *drill_setting(const char *name);

/* The storage or broker of the cell. */
const char *drill_address(void);
const li_part *drill_part(void);

/* These do what work.h describes, and return LI_DONE or LI_FAILED. Work that a listing sends itself just succeeds. */
int32_t drill_job(const li_invocation *job);
int32_t drill_record(const char *value, size_t len, uint32_t attempt);

/* Whether a consumer's handler is to snooze this record, or to fail it with no_retry. */
int drill_snoozes(const char *value);
int drill_is_invalid(const char *value);

/* The job that this thread runs, for a C++ handler that takes only the payload. */
const li_invocation *drill_current_job(void);

#ifdef __cplusplus
}
#endif
#endif
