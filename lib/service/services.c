/* services.c - the list of AWS services that invoke functions.
 *
 * This folder has a file for each service, or for a few similar ones. A file holds the service's row (lii_trigger_kind in
 * trigger/trigger.h) and code for what a row cannot express: what a source event means, which triggers it reaches, and what the service
 * does with the function's response. lib/trigger calls this code from any thread.
 *
 * The state of a service belongs to a trigger, to a source event, or to a registry of the engine (event buses, delivery streams, roles,
 * operations that wait for a response). Each registry has its own lock, and its file says which locks may be taken under it. */
#include <lambdainvoke/services.h>

#include "base/format/names.h"
#include "service/eventbridge_bus.h"
#include "service/iam.h"
#include "service/sns.h"
#include "trigger/services.h"

extern const lii_trigger_kind lii_alarm_kind;
extern const lii_trigger_kind lii_alb_kind;
extern const lii_trigger_kind lii_alexa_kind;
extern const lii_trigger_kind lii_alexa_home_kind;
extern const lii_trigger_kind lii_analytics_kind;
extern const lii_trigger_kind lii_authorizer_kind;
extern const lii_trigger_kind lii_apigw_http_kind;
extern const lii_trigger_kind lii_apigw_rest_kind;
extern const lii_trigger_kind lii_ws_kind;
extern const lii_trigger_kind lii_appsync_kind;
extern const lii_trigger_kind lii_bedrock_kind;
extern const lii_trigger_kind lii_cfn_kind;
extern const lii_trigger_kind lii_codecommit_kind;
extern const lii_trigger_kind lii_codepipeline_kind;
extern const lii_trigger_kind lii_cognito_kind;
extern const lii_trigger_kind lii_cognito_sync_kind;
extern const lii_trigger_kind lii_config_kind;
extern const lii_trigger_kind lii_connect_kind;
extern const lii_trigger_kind lii_documentdb_kind;
extern const lii_trigger_kind lii_dynamodb_kind;
extern const lii_trigger_kind lii_edge_kind;
extern const lii_trigger_kind lii_firehose_kind;
extern const lii_trigger_kind lii_iot_kind;
extern const lii_trigger_kind lii_iot_authorizer_kind;
extern const lii_trigger_kind lii_iotevents_kind;
extern const lii_trigger_kind lii_kafka_kind;
extern const lii_trigger_kind lii_kinesis_kind;
extern const lii_trigger_kind lii_lattice_kind;
extern const lii_trigger_kind lii_lex_kind;
extern const lii_trigger_kind lii_lexv2_kind;
extern const lii_trigger_kind lii_logs_kind;
extern const lii_trigger_kind lii_mq_kind;
extern const lii_trigger_kind lii_msk_kind;
extern const lii_trigger_kind lii_pipes_kind;
extern const lii_trigger_kind lii_rds_kind;
extern const lii_trigger_kind lii_s3batch_kind;
extern const lii_trigger_kind lii_s3ol_kind;
extern const lii_trigger_kind lii_scheduler_kind;
extern const lii_trigger_kind lii_secrets_kind;
extern const lii_trigger_kind lii_ses_kind;
extern const lii_trigger_kind lii_sfn_kind;
extern const lii_trigger_kind lii_sqs_kind;

static const lii_trigger_kind *const rows[] = {
    &lii_alarm_kind,
    &lii_alb_kind,
    &lii_alexa_kind,
    &lii_alexa_home_kind,
    &lii_analytics_kind,
    &lii_authorizer_kind,
    &lii_apigw_http_kind,
    &lii_apigw_rest_kind,
    &lii_ws_kind,
    &lii_appsync_kind,
    &lii_bedrock_kind,
    &lii_cfn_kind,
    &lii_codecommit_kind,
    &lii_codepipeline_kind,
    &lii_cognito_kind,
    &lii_cognito_sync_kind,
    &lii_config_kind,
    &lii_connect_kind,
    &lii_documentdb_kind,
    &lii_dynamodb_kind,
    &lii_edge_kind,
    &lii_events_kind,
    &lii_firehose_kind,
    &lii_iot_kind,
    &lii_iot_authorizer_kind,
    &lii_iotevents_kind,
    &lii_kafka_kind,
    &lii_kinesis_kind,
    &lii_lattice_kind,
    &lii_lex_kind,
    &lii_lexv2_kind,
    &lii_logs_kind,
    &lii_mq_kind,
    &lii_msk_kind,
    &lii_pipes_kind,
    &lii_rds_kind,
    &lii_s3batch_kind,
    &lii_s3ol_kind,
    &lii_scheduler_kind,
    &lii_secrets_kind,
    &lii_ses_kind,
    &lii_sfn_kind,
    &lii_sns_kind,
    &lii_sqs_kind,
};

static li_status resolve(li_engine *engine, const char *target, li_destination *destination)
{
    if (!lii_arn_is_of(target, LI_Z, "sns"))
        return lii_bus_resolve(engine, target, destination);
    destination->ops = &lii_topic_destination;
    destination->self = engine;
    return lii_topic_exists(engine, lii_slice(target, LI_Z)) ? LI_OK : LI_E_NOT_FOUND;
}

static const lii_trigger_kinds kinds = { sizeof rows / sizeof *rows, rows, lii_role_allows, resolve };

li_status li_services_add(li_engine *engine, li_error *err)
{
    li_status status = lii_trigger_kinds_add(engine, &kinds, err);

    return status == LI_OK && li_settings_is_shared(engine) ? lii_settings_watch(engine, "topic", lii_topic_follow, engine, err) : status;
}
