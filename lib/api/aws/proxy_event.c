/* proxy_event.c - corrects the events that ministack posts for a proxy. It gives a function the SNS notification that
 * AWS sends to queues and HTTP endpoints, whose members differ from those of a Lambda event. invoke.c calls it. */
#include "api/aws/aws.h"
#include "base/os.h"
#include "json/document.h"

static void correct_notification(cJSON *sns)
{
    lii_doc_rename(sns, "SigningCertURL", "SigningCertUrl");
    lii_doc_rename(sns, "UnsubscribeURL", "UnsubscribeUrl");
    if (!cJSON_GetObjectItemCaseSensitive(sns, "Subject"))
        lii_doc_add(sns, "Subject", cJSON_CreateNull());
    if (!cJSON_GetObjectItemCaseSensitive(sns, "MessageAttributes"))
        lii_doc_add_object(sns, "MessageAttributes");
}

li_status lii_proxy_correct_event(li_slice event, char **corrected)
{
    cJSON *document, *record, *sns;
    li_status status;

    *corrected = NULL;
    if (!lii_contains(event, "\"SigningCertURL\"") || lii_contains(event, "\\u0000")) /* cJSON ends a string at a NUL */
        return LI_OK;
    if (lii_doc_parse(event.ptr, event.len, &document) == LI_E_NOMEM)
        return LI_E_NOMEM;
    record = cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(document, "Records"), 0);
    sns = cJSON_GetObjectItemCaseSensitive(record, "Sns");
    status = LI_OK;
    if (strcmp(lii_aws_text(record, "EventSource"), "aws:sns") == 0 && lii_aws_member(sns, "SigningCertURL")) {
        correct_notification(sns);
        *corrected = cJSON_PrintUnformatted(document);
        status = *corrected ? LI_OK : LI_E_NOMEM;
    }
    cJSON_Delete(document);
    return status;
}
