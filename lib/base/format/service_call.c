/* service_call.c - encodes the calls that create a template's resources in other services (service_call.h). */
#include "base/format/service_call.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "json/scan.h"

static const struct json_service {
    const char *name;
    const char *prefix; /* of X-Amz-Target */
} json_services[] = {
    { "sqs", "AmazonSQS" },
    { "kinesis", "Kinesis_20131202" },
    { "dynamodb", "DynamoDB_20120810" },
    { "dynamodbstreams", "DynamoDBStreams_20120810" },
    { "ssm", "AmazonSSM" },
    { "secretsmanager", "secretsmanager" },
    { "states", "AWSStepFunctions" },
};

static li_status read_bucket(const char *input, lii_service_call *call, li_error *err)
{
    lii_json_value value = lii_json_get(lii_json_parse(input, strlen(input)), "Bucket", LI_Z);
    char name[101];
    size_t len = 0;

    if (value.type == LII_JSON_STRING)
        len = lii_json_text(value, name, sizeof name);
    name[len < sizeof name ? len : sizeof name - 1] = '\0';
    if (len == 0 || len >= sizeof call->bucket || strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-") != len)
        return lii_error(
            err, LI_E_INVALID, LI_DETAIL_NONE, name,
            "a bucket name must have at most 63 lowercase letters, digits, dots and hyphens, but is \"%s\"", name);
    memcpy(call->bucket, name, len + 1);
    return LI_OK;
}

static li_status encode_for_s3(const char *region, const char *operation, const char *input, lii_service_call *call,
                               li_error *err)
{
    int is_versioning = strcmp(operation, "PutBucketVersioning") == 0;
    li_status status;

    if (!is_versioning && strcmp(operation, "CreateBucket") != 0)
        return LI_E_NOTSUP;
    status = read_bucket(input, call, err);
    if (status != LI_OK)
        return status;
    snprintf(call->path, sizeof call->path, "/%s%s", call->bucket, is_versioning ? "?versioning" : "");
    if (is_versioning)
        snprintf(call->xml, sizeof call->xml,
                 "<VersioningConfiguration " LII_S3_XMLNS "><Status>Enabled</Status></VersioningConfiguration>");
    else if (strcmp(region, "us-east-1") != 0) /* S3 refuses that region as a location */
        snprintf(call->xml, sizeof call->xml,
                 "<CreateBucketConfiguration " LII_S3_XMLNS
                 "><LocationConstraint>%.64s</LocationConstraint></CreateBucketConfiguration>",
                 region);
    return LI_OK;
}

li_status lii_service_call_encode(const char *region, const char *service, const char *operation, const char *input,
                                  lii_service_call *call, li_error *err)
{
    size_t i;

    memset(call, 0, sizeof *call);
    if (strcmp(service, "s3") == 0)
        return encode_for_s3(region, operation, input, call, err);
    for (i = 0; i < sizeof json_services / sizeof json_services[0]; i++) {
        if (strcmp(json_services[i].name, service) == 0) {
            snprintf(call->target, sizeof call->target, "%s.%s", json_services[i].prefix, operation);
            return LI_OK;
        }
    }
    return LI_E_NOTSUP;
}

const char *lii_service_content_type(const char *target)
{
    if (strncmp(target, "AmazonSQS", 9) == 0 || strncmp(target, "DynamoDB", 8) == 0 ||
        strncmp(target, "AWSStepFunctions", 16) == 0)
        return "application/x-amz-json-1.0";
    return "application/x-amz-json-1.1";
}

int lii_service_is_conflict(const char *code)
{
    return strstr(code, "InUse") || strstr(code, "Exists") || strstr(code, "AlreadyOwned");
}
