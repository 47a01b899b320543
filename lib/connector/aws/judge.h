/* judge.h - classifies the outcome of a request, and reports failures with the service's own error code and message. */
#ifndef LII_CONNECTOR_AWS_JUDGE_H
#define LII_CONNECTOR_AWS_JUDGE_H

#include "connector/aws/aws.h"
#include "json/scan.h"

enum { LII_AWS_TEXT = LII_AWS_CODE + LII_AWS_MESSAGE + 210 };

/* Whether the calls of one event source work. The source's lock protects it. */
typedef struct lii_aws_health {
    int32_t n_failing; /* kinds of call with a reported failure */
    uint32_t shown;    /* the key of the failure that the mapping shows, or 0 */
} lii_aws_health;

/* Whether one kind of call works, such as the deletions from a queue or the reads from one shard. It starts zeroed. */
typedef struct lii_aws_failure {
    uint32_t key;               /* of the failure that the mapping has been told, or 0 */
    uint64_t first_ms, last_ms; /* of the failures since the last success, by lii_aws_now_ms; 0: no failure */
} lii_aws_failure;

/* Sets status, http, code, message and needs_new_key. curl is a CURLcode, and error_type is the header x-amzn-ErrorType
 * or NULL. */
void lii_aws_judge(lii_aws_request *request, int curl, long http, const char *error_type);
/* Sets code and message from a failed entry of a batch response, and returns the entry's status. */
li_status lii_aws_judge_entry(lii_aws_request *request, lii_json_value entry);
/* Whether sending that entry again cannot help. */
int lii_aws_is_entry_final(lii_json_value entry);
/* Copies the first line of the first element with this name. The result is empty if there is no such element. */
void lii_aws_element(const lii_buf *xml, const char *name, char *out, size_t size);

/* Writes "ListShards failed (HTTP 400): AccessDeniedException: User: … is not authorized". Advice follows if the
 * cause is a missing permission, a wrong region, an expired key or an untrusted certificate. */
void lii_aws_describe(const lii_aws_request *request, li_status status, char out[LII_AWS_TEXT]);
/* Identifies a failure by its operation, its code and the first words of its message. The rest of a message can contain
 * times and request IDs. The key is never 0. */
uint32_t lii_aws_failure_key(const lii_aws_request *request, li_status status);
/* Reports a new failure to the mapping, and reports recovery when no kind of call fails any more (ESM-20). Throttling
 * is reported only when it has lasted as long as base/owed.h allows. */
void lii_aws_tell(const li_source_host *host, lii_aws_health *health, lii_aws_failure *last,
                  const lii_aws_request *request, li_status status);
/* The same for a batch whose entries have all failed, which is treated like throttling. */
void lii_aws_tell_entries(const li_source_host *host, lii_aws_health *health, lii_aws_failure *last,
                          const lii_aws_request *request, li_status status);

#endif
