/* durable.h - what the operations on durable executions share. */
#ifndef LII_API_LAMBDA_DURABLE_H
#define LII_API_LAMBDA_DURABLE_H

#include <lambdainvoke/durable.h>

#include "api/request.h"

/* The ARN that a path names: one segment with %2F, or four as some clients send them. */
li_slice lii_durable_arn(const lii_request *request, char out[LI_DURABLE_ARN_SIZE]);
/* Answer an error as these operations word it. */
void lii_durable_refuse(lii_request *request, li_status status, const li_error *err);
/* The same for an operation on one execution, whose ARN may be none at all. */
void lii_durable_refuse_arn(lii_request *request, li_slice arn, li_status status, const li_error *err);
void lii_write_time(lii_json_writer *w, const char *name, uint64_t ms); /* seconds with a fraction; nothing for 0 */
/* What answers say of each execution: names, function, status and times. */
void lii_write_execution_names(lii_json_writer *w, const li_durable_info *info);
/* A query parameter that is true or false: 0, or -1 when it is answered. */
int lii_query_bool(lii_request *request, const char *name, int standard, int *value);
/* All values of a query parameter that may be there more than once, each with a blank behind it. */
void lii_query_all(const lii_request *request, const char *name, char out[100]);
/* MaxItems, where 0 is 100; or -1, answered. */
long lii_durable_max(lii_request *request);
/* Marker, the number from which a page goes on, 0: from the first; or -1, answered. */
long lii_durable_marker(lii_request *request);

/* Start an execution for Invoke, if the function is durable. 0: it is not, and nothing has happened; else the request
 * is answered, now or when the execution ends. */
int lii_durable_invoke(lii_request *request, const li_invoke_options *options);

#endif
