/* notice.c - logs why an SDK call fails or may miss its resource. The response alone is not enough, because handlers
 * often catch the error. Each text is logged once, and only on the server. */
#include <stdarg.h>
#include <stdio.h>

#include "api/aws/aws.h"
#include "base/format/names.h"
#include "base/log.h"

void lii_aws_notice(li_api *api, const char *format, ...)
{
    char text[600];
    va_list args;
    int is_new;

    if (!api->findings.logger)
        return;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    for (char *c = text; *c; c++) /* it quotes the request */
        if (*c < ' ' || *c > '~')
            *c = '?';
    pthread_mutex_lock(&api->findings.lock);
    is_new = notices_add(&api->findings.notices, text);
    pthread_mutex_unlock(&api->findings.lock);
    if (is_new)
        lii_log(api->findings.logger, LI_LOG_WARN, "%s", text);
}

void lii_aws_notice_missing(const lii_request *request, const char *noun, li_slice name)
{
    const char *account = li_engine_get_account(request->engine);
    const char *region = li_engine_get_region(request->engine);
    int len = name.len < 300 ? (int)name.len : 300;
    lii_arn arn;
    int has_scope = lii_arn_parse(name.ptr, name.len, &arn) == 0 && arn.account.len > 0 && arn.region.len > 0;

    if (has_scope && (!lii_slice_is(arn.account, account) || !lii_slice_is(arn.region, region)))
        lii_aws_notice(
            request->api,
            "a call names %.*s, but runs in the account %s in %s. Start again with --account %.*s --region %.*s", len,
            name.ptr, account, region, (int)arn.account.len, arn.account.ptr, (int)arn.region.len, arn.region.ptr);
    else
        lii_aws_notice(request->api,
                       "no running stack has the %s %.*s. Run its stack too (lambdainvoke dev PATH PATH, or another "
                       "--template), or add a %s of that name to a template",
                       noun, len, name.ptr, noun);
}

void lii_aws_notice_missing_target(const lii_aws_call *call, const char *noun, li_slice name)
{
    static const char sending[] = "GetQueueUrl SendMessage SendMessageBatch Publish PublishBatch PutRecord PutRecords";

    if (name.len > 0 && lii_is_listed(sending, call->operation))
        lii_aws_notice_missing(call->request, noun, name);
}

/* SDKs sign for us-east-1 when they call a global endpoint, whatever their own region is. */
static int may_be_global(const lii_aws_call *call)
{
    static const char services[] = "account budgets ce cloudfront health iam organizations route53 s3 shield sts waf";

    return strcmp(call->region, "us-east-1") == 0 && lii_is_listed(services, call->service);
}

void lii_aws_check_region(const lii_aws_call *call)
{
    const char *own = li_engine_get_region(call->request->engine);
    int is_name = call->region[0] && !call->region[strspn(call->region, "abcdefghijklmnopqrstuvwxyz0123456789-")];

    if (!is_name || strcmp(call->region, own) == 0 || may_be_global(call))
        return;
    lii_aws_notice(call->request->api,
                   "A call to %s is for the region %s, but this server's resources are in %s. Start the server with "
                   "--region %s, or let the client use AWS_REGION",
                   call->service, call->region, own, call->region);
}
