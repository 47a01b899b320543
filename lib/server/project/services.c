/* services.c - calls an operation of another AWS service at its endpoint, in that service's protocol, and waits for it.
 * deploy.c uses it to create a template's resources there. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/project/project.h"

/* The prefix of X-Amz-Target for each service that speaks JSON. */
static const char *const targets[][2] = {
    { "sqs", "AmazonSQS" }, { "kinesis", "Kinesis_20131202" },      { "dynamodb", "DynamoDB_20120810" },
    { "ssm", "AmazonSSM" }, { "secretsmanager", "secretsmanager" }, { "states", "AWSStepFunctions" },
    { NULL, NULL },
};

static li_status call_json(const server_options *o, const char *service, const char *operation, const char *input,
                           const li_writer *output, li_error *err)
{
    char action[200], *response;
    li_status status;
    size_t i = 0;

    while (targets[i][0] && strcmp(targets[i][0], service) != 0)
        i++;
    if (!targets[i][0])
        return LI_E_NOTSUP;
    snprintf(action, sizeof action, "%s.%s", targets[i][1], operation);
    status = endpoints_ask(o, endpoints_find(o, service), service, action, input, &response, err);
    if (status == LI_OK && response)
        status = output->write(output->self, response, strlen(response));
    free(response);
    return status;
}

li_status services_put_bucket(const server_options *o, const char *bucket, const char *query, const char *xml,
                              li_error *err)
{
    char action[200];

    if (!bucket[0] || strlen(bucket) > 63 || bucket[strspn(bucket, "abcdefghijklmnopqrstuvwxyz0123456789.-")]) {
        snprintf(err->text, sizeof err->text,
                 "a bucket name must have at most 63 lowercase letters, digits, dots and hyphens, but is \"%.100s\"",
                 bucket);
        return LI_E_INVALID;
    }
    snprintf(action, sizeof action, "PUT /%s%s", bucket, query);
    return endpoints_ask(o, endpoints_find(o, "s3"), "s3", action, xml, NULL, err);
}

static li_status call_s3(project *proj, const char *operation, const char *input, li_error *err)
{
    const server_options *o = &proj->context->options;
    cJSON *members = cJSON_Parse(input);
    const char *bucket = member_text(members, "Bucket");
    li_status status = LI_E_NOTSUP;
    char xml[300] = "";

    if (!members)
        return LI_E_NOMEM;
    if (strcmp(operation, "PutBucketVersioning") == 0) {
        status = services_put_bucket(
            o, bucket, "?versioning",
            "<VersioningConfiguration " S3_XMLNS "><Status>Enabled</Status></VersioningConfiguration>", err);
    } else if (strcmp(operation, "CreateBucket") == 0) {
        if (strcmp(o->region, "us-east-1") != 0)
            snprintf(xml, sizeof xml,
                     "<CreateBucketConfiguration " S3_XMLNS
                     "><LocationConstraint>%s</LocationConstraint></CreateBucketConfiguration>",
                     o->region);
        status = services_put_bucket(o, bucket, "", xml, err);
        if (status == LI_OK || status == LI_E_CONFLICT)
            status = emulator_watch_bucket(proj, bucket, err);
    }
    cJSON_Delete(members);
    return status;
}

static int changes_resources(const char *operation)
{
    return strncmp(operation, "Create", 6) == 0 || strncmp(operation, "Put", 3) == 0;
}

li_status services_call(project *proj, const char *service, const char *operation, const char *input,
                        const li_writer *output, li_error *err)
{
    const server_options *o = &proj->context->options;
    const char *url = endpoints_find(o, service);
    char reason[sizeof err->text];
    li_status status;

    if (!url)
        return LI_E_NOTSUP;
    if (changes_resources(operation) && endpoints_is_aws(url) && !o->may_create_in_aws) {
        log_line(
            LI_LOG_INFO,
            "%s is not sent to %s, which is real AWS: the resource must exist already, unless you pass --create-in-aws",
            operation, url);
        return LI_E_CONFLICT;
    }
    /* a forwarding function of release 0.2, which does not run on the main loop */
    if (strcmp(operation, "SendMessage") == 0)
        return call_json(o, service, operation, input, output, err);
    if (emulator_is_down(proj, url))
        return LI_E_IO;
    if (strcmp(service, "s3") == 0)
        status = call_s3(proj, operation, input, err);
    else
        status = call_json(o, service, operation, input, output, err);
    if (status == LI_OK &&
        (strcmp(operation, "CreateStateMachine") == 0 || strcmp(operation, "UpdateStateMachine") == 0))
        return triggers_check_state_machine(proj->context, input);
    if (status == LI_OK || status == LI_E_NOTSUP)
        return status;
    snprintf(reason, sizeof reason, "%s", err->text[0] ? err->text : li_strerror(status));
    if (status == LI_E_IO || status == LI_E_TIMEOUT)
        emulator_note_down(proj, url, reason);
    snprintf(err->text, sizeof err->text, "%.50s: %.190s", url, reason);
    return status;
}
