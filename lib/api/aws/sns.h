/* sns.h - what the files of the SNS API share. sns.c has the table of operations and those on topics, sns_publish.c
 * publishes, and sns_subscription.c has the operations on subscriptions. */
#ifndef LII_API_AWS_SNS_H
#define LII_API_AWS_SNS_H

#include <cjson/cJSON.h>

#include "api/aws/aws.h"

enum { LII_SNS_PAGE = 100, LII_SNS_ARN_SIZE = 640 };

/* Respond with an error. */
void lii_sns_refuse(const lii_aws_call *call, const lii_aws_error *error);
/* Respond with an error if status is one, where LI_E_VALIDATION stands for *error, and else with an empty result. */
void lii_sns_end(const lii_aws_call *call, li_status status, const lii_aws_error *error);
/* Check that arn is that of an existing topic, and call each with it unless that is NULL. */
li_status lii_sns_find_topic(const lii_aws_call *call, const char *arn, li_local_topic_seen each, void *user,
                             lii_aws_error *error);

lii_aws_run lii_sns_publish, lii_sns_publish_batch;
lii_aws_run lii_sns_subscribe, lii_sns_unsubscribe, lii_sns_list_subscriptions, lii_sns_get_subscription,
    lii_sns_set_subscription;

#endif
