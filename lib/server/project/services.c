/* services.c - calls an operation of another AWS service at its endpoint, in that service's protocol, and waits for it.
 * deploy.c uses it to create a template's resources there. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/format/service_call.h"
#include "server/project/project.h"

static li_status call_json(const server_options *o, const char *service, const char *target, const char *input,
                           const li_writer *output, li_error *err)
{
    char *response;
    li_status status = endpoints_ask(o, endpoints_find(o, service), service, target, input, &response, err);

    if (status == LI_OK && response)
        status = output->write(output->self, response, strlen(response));
    free(response);
    return status;
}

li_status services_put_to_s3(const server_options *o, const char *path, const char *xml, li_error *err)
{
    char action[200];

    snprintf(action, sizeof action, "PUT %s", path);
    return endpoints_ask(o, endpoints_find(o, "s3"), "s3", action, xml, NULL, err);
}

static li_status send_call(project *proj, const char *service, const char *operation, const char *input,
                           const li_writer *output, li_error *err)
{
    const server_options *o = &proj->context->options;
    lii_service_call call;
    li_status status;

    if (strcmp(operation, "PutBucketCors") == 0 && endpoints_is_emulator(o, endpoints_find(o, service)))
        return bucket_cors_apply(o, input, err);
    status = lii_service_call_encode(o->region, service, operation, input, &call, err);
    if (status != LI_OK)
        return status;
    if (call.target[0])
        return call_json(o, service, call.target, input, output, err);
    status = services_put_to_s3(o, call.path, call.xml, err);
    if (strcmp(operation, "CreateBucket") == 0 && (status == LI_OK || status == LI_E_CONFLICT))
        return emulator_watch_bucket(proj, call.bucket, err);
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
    /* Only the migration of template/apply/upgrade.c sends messages, and it does not run on the main loop. */
    if (strcmp(operation, "SendMessage") == 0)
        return send_call(proj, service, operation, input, output, err);
    if (emulator_is_down(proj, url))
        return LI_E_IO;
    status = send_call(proj, service, operation, input, output, err);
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
