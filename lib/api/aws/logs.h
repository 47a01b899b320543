/* logs.h - what the operations of CloudWatch Logs share. They read the function logs in the engine's history: logs.c
 * has FilterLogEvents and GetLogEvents, and logs_describe.c has DescribeLogGroups and DescribeLogStreams. */
#ifndef LII_API_AWS_LOGS_H
#define LII_API_AWS_LOGS_H

#include <cjson/cJSON.h>

#include "api/aws/aws.h"

enum { LII_LOGS_NAME = 513 }; /* bytes of the name of a log group or log stream, with its NUL */

/* These functions return 0, or -1 after they have responded with an error. */
int lii_logs_refuse(const lii_aws_call *call, const char *message); /* InvalidParameterException */
/* Check the parameters. members is "NAME:TYPE ...", where TYPE is s (string), w (whole number, not negative), b
 * (boolean) or a (strings). */
int lii_logs_check(const lii_aws_call *call, const cJSON *body, const char *members);
int lii_logs_limit(const lii_aws_call *call, const cJSON *body, int64_t highest, int64_t *limit);
/* Read logGroupName or logGroupIdentifier. The log group must exist. */
int lii_logs_group(const lii_aws_call *call, const cJSON *body, char group[LII_LOGS_NAME]);

/* The name in an identifier, which is a name or an ARN. */
li_slice lii_logs_name_in(const char *identifier);
lii_aws_run lii_logs_describe_groups, lii_logs_describe_streams;

#endif
