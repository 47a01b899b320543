/* aws.h - use SQS, Kinesis and DynamoDB as event sources, and SQS, SNS, S3 and EventBridge as destinations, on AWS or a
 * compatible server.
 *
 * This is the optional library liblambdainvoke-aws: link with pkg-config lambdainvoke-aws, and call li_aws_connect or
 * li_engine_connect. It uses libcurl, and starts one thread for each engine at the first request. A second thread
 * renews credentials.
 *
 * These connectors have never been run against real AWS. They are tested against stand-in servers, and against mocks
 * that follow botocore's service models.
 *
 * The credentials need these permissions. AWS's managed execution policies include those of the sources. An SQS source
 * needs sqs:GetQueueAttributes, sqs:ReceiveMessage and sqs:DeleteMessage, and uses sqs:ChangeMessageVisibility if it is
 * allowed. A stored engine or a job queue needs that to keep a slow batch hidden.
 * A Kinesis source needs kinesis:DescribeStreamSummary, kinesis:ListShards, kinesis:GetShardIterator and
 * kinesis:GetRecords. A DynamoDB source needs dynamodb:DescribeStream, dynamodb:GetShardIterator and
 * dynamodb:GetRecords. A destination needs sqs:SendMessage, sns:Publish, events:PutEvents, kinesis:PutRecord or
 * s3:PutObject.
 * A resource that is encrypted with your own KMS key also needs access to that key.
 *
 * Shards are listed every 60 seconds while a mapping is enabled, and when a shard ends. A list that fails or lacks the
 * children of an ended shard is retried with backoff. A shard is polled once per second when the mapping has caught up,
 * and at most five times per second when it is behind. These are real seconds, even if the engine has a virtual clock.
 * The rates apply to each mapping, whereas Kinesis allows five calls per second for all readers of a shard together.
 * Throttled calls are retried with backoff. They and the failed entries of an SQS batch fail the health check after
 * 45 seconds without a success. The depth of an SQS queue is requested at most every 15 seconds, and not while the
 * queue stays empty.
 *
 * A mapping at LATEST remembers when it started, and resumes from that time if its first list is delayed, if its
 * iterator expires before the first record, or if it is updated or restored before it has a checkpoint.
 * DynamoDB gives times in whole seconds, so records from earlier in that second can then be delivered too.
 *
 * Kinesis streams are addressed by StreamARN. A position is discarded only when the stream has a later creation time
 * than the position, or when DynamoDB reports that its records were trimmed. Both are logged. Without
 * DescribeStreamSummary a stream is still read, but a new stream of the same name is not recognized. A record without a
 * partition key has an empty partitionKey, and a message without a body has an empty body.
 *
 * The ARN of an enhanced fan-out consumer is accepted with a warning, and its stream is polled with GetRecords. As in
 * Lambda, the aggregated records of the Kinesis Producer Library are unpacked only for such an ARN. Their user records
 * share one sequence number.
 *
 * The environment variable AWS_CA_BUNDLE names a file of trusted certificates, which replaces the system's.
 *
 * Requests are signed for the region in the ARN. Requests to S3 are signed for the engine's region, and are repeated
 * once if S3 names another region. Redirects are not followed. If a bucket needs another host, configure an endpoint
 * for the bucket's ARN.
 *
 * Errors are classified as in botocore's retry rules. A failed call is logged with the service's error code and
 * message, once until the cause changes. The mapping shows the same text in LastProcessingResult until the call
 * succeeds. A mapping of a queue has that member only while a call fails. Throttling and expired iterators are reported
 * when they occur three times without a successful GetRecords. */
#ifndef LAMBDAINVOKE_AWS_H
#define LAMBDAINVOKE_AWS_H

#include <lambdainvoke/api.h>
#include <lambdainvoke/part.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Get this library's description, for li_engine_connect. Its member services lists the services that it supports.
 *
 * For li_consume, name is the name, URL or ARN of an SQS queue, dead_letters is a queue of the same account and region,
 * and a group is refused. If where is NULL, the consumer uses AWS as with li_aws_options.is_real. Otherwise where is an
 * endpoint's URL, and the key is that of AWS_ACCESS_KEY_ID or a dummy. A consumer has its own threads, and does not use
 * li_aws_connect. It also needs sqs:ChangeMessageVisibility, and sqs:GetQueueUrl for a bare name.
 * Static. Threads: any; pure.
 * Spec: ESM-70..83, 90..94, 260..265. */
LI_API const li_part *li_part_aws(void);

/* ---- credentials that are renewed, and real AWS */

/* An access key. Each text ends in NUL. */
typedef struct li_aws_credentials {
    size_t size;
    uint64_t expires_ms; /* Unix time; 0: the key does not expire */
    char key[136];       /* the access key ID */
    char secret[136];
    char token[8192]; /* the session token; may be empty */
} li_aws_credentials;

/* Fills in credentials, which is zeroed except for its size. It is called on a thread of this library, and may block.
 * It is called at once, then five minutes before the key expires (or halfway, if less than ten minutes are left), and
 * whenever a service rejects the key as expired or unknown. After an error, the text of *err is logged, the last key
 * stays in use until it expires, and the call is repeated with backoff. li_engine_free waits for a call in progress. */
typedef li_status (*li_aws_credentials_callback)(void *user, li_aws_credentials *credentials, li_error *err);

/* The first of get_credentials, credentials_file and is_real that is set supplies the key for all endpoints that have
 * none of their own. */
typedef struct li_aws_options {
    size_t size;
    li_aws_credentials_callback get_credentials;
    void *user; /* must live as long as the engine */
    /* a file in the format of ~/.aws/credentials, which is read again when it changes. The key is that of the profile
     * AWS_DEFAULT_PROFILE or AWS_PROFILE, or else of [default], or else of the first profile */
    const char *credentials_file;
    int32_t is_real;   /* 1: use real AWS; see li_aws_connect */
    uint32_t reserved; /* 0 */
} li_aws_options;
#define LI_AWS_OPTIONS_INIT { sizeof(li_aws_options), NULL, NULL, NULL, 0, 0u }
LI_API li_status li_aws_options_init(li_aws_options *options, size_t size);

/* Connect an engine to AWS services, as li_engine_connect does, with credentials that are renewed. Requests wait while
 * their key is being fetched, but no call of the engine does. Call it once for each engine, and before you connect the
 * engine to brokers: unless the engine has an access provider (sources.h), it sets one that fetches their secrets from
 * Secrets Manager and signs in to Amazon MSK.
 *
 * With is_real, every ARN that none of the endpoints serves goes to the regional endpoint of AWS, in any partition.
 * ARNs of account 000000000000 stay local. The environment and the profile in ~/.aws/config are read as boto3 reads
 * them. An endpoint URL replaces the regional endpoints, for all accounts. The settings for FIPS and dual-stack
 * endpoints, the CA bundle and proxies apply too. Credentials come from the standard chain: the environment, a profile
 * with keys, a role or a credential_process, a web identity, the container, and the EC2 instance. Without is_real, none
 * of these is consulted.
 *   endpoints  n of them, and n may be 0; borrowed for the call
 *   options    borrowed for the call; NULL means LI_AWS_OPTIONS_INIT
 * Errors: as li_engine_connect; LI_E_INVALID credentials_file has no key, or an environment variable or a setting of
 *         the profile is invalid or not supported, as single sign-on is. Threads: any. */
LI_API li_status li_aws_connect(li_engine *engine, const li_endpoint *endpoints, size_t n,
                                const li_aws_options *options, li_error *err);

/* ---- relaying requests, for a server that implements li_api_options.forward */

typedef struct li_aws_relay li_aws_relay;

enum { LI_AWS_RELAY_BYTES = 67108864 }; /* the limit of a response's body */
enum { LI_AWS_RELAY_POLL = 256 };       /* li_api_request.flags: a long poll, which li_aws_relay_free cancels at once */
#define LI_AWS_RELAY_VIA "1.1 lambdainvoke" /* the Via header of relayed requests, by which a server detects a loop */

/* Create a relay. Its thread starts with the first request. Errors: LI_E_INVALID relay is NULL; LI_E_NOMEM. Threads:
 * any. */
LI_API li_status li_aws_relay_new(li_aws_relay **relay);
/* Free a relay. Requests in flight get five seconds, and are then cancelled. NULL is fine. Threads: not inside
 * respond. */
LI_API void li_aws_relay_free(li_aws_relay *relay);

/* Send a request to an endpoint with the headers that it has, including Host and Authorization. It is not signed again.
 *   uri      http://HOST[:PORT] or https://HOST[:PORT]
 *   request  its method, target, headers and body; borrowed for the call
 *   respond  called once on the relay's thread, and must not block. The status is 0 if no complete response came within
 *            six minutes, and the body then says why
 * Errors: LI_E_INVALID the URI or the target; LI_E_NOMEM. respond is not called then. Threads: any. */
LI_API li_status li_aws_relay_send(li_aws_relay *relay, const char *uri, const li_api_request *request,
                                   li_api_respond respond, void *user, li_error *err);

#ifdef __cplusplus
}
#endif
#endif
