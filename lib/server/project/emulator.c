/* emulator.c - stays in touch with the emulator beside the server, on the main loop. It turns uploads to the template's
 * buckets into events, and applies the templates again when an emulator that was down or has lost its state is back.
 *
 * Each bucket notifies one queue in the emulator, which is polled here. A notification is deleted only after its events
 * are stored. The queue also gets the failures of state machines. If it is gone, the emulator has restarted. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "base/format/service_call.h"
#include "base/hash.h"
#include "server/common/proxy.h"
#include "server/project/skipped.h"

enum { BATCH = 10, RETRY_MS = 1000, RETRY_MAX_MS = 8000, EMPTY_MS = 100 };
enum { IDLE, PROBING, RECEIVING, PUBLISHING, DELETING };

typedef struct emulator {
    server_context *context;
    int state;
    _Atomic int n_open; /* the responses and publications that this state waits for */
    int32_t status;     /* of the last response; 0: there was none, and body says why */
    char *body;
    cJSON *batch; /* the parsed response to ReceiveMessage, while it is being published */
    struct publication {
        struct emulator *emulator;
        int is_finished; /* its events are stored, or it is not an event at all */
    } publications[BATCH];
    /* The hashes of the newest objects whose last notification was ObjectCreated:Put; 0: none. */
    uint64_t last_puts[64];
    size_t next_put;
    uint64_t due_ms, retry_ms;           /* the next request; and the pause after the next failure */
    const char *down;                    /* the URL of an endpoint that does not respond; NULL: none */
    char queue_url[400], queue_arn[300]; /* "": the queue is not created yet */
    int has_no_queues;                   /* the server at the endpoint of S3 does not implement SQS */
} emulator;

static emulator *get(project *proj)
{
    static emulator only;

    if (!only.context) /* other threads read it */
        only.context = proj->context;
    return &only;
}

static void retry_later(emulator *e)
{
    if (e->retry_ms == 0)
        e->retry_ms = RETRY_MS;
    else if (e->retry_ms < RETRY_MAX_MS)
        e->retry_ms = 2 * e->retry_ms;
    else
        e->retry_ms = RETRY_MAX_MS;
    e->due_ms = clock_ms(CLOCK_MONOTONIC) + e->retry_ms;
}

int emulator_is_down(project *proj, const char *url)
{
    return get(proj)->down && strcmp(get(proj)->down, url) == 0;
}

void emulator_note_down(project *proj, const char *url, const char *why)
{
    emulator *e = get(proj);

    if (e->down) /* the apply after its return will find this one again */
        return;
    log_line(
        LI_LOG_WARN,
        "the emulator at %s does not respond (%s); the server keeps trying, and then creates the template's resources there",
        url, why);
    e->down = url;
    retry_later(e);
}

/* ---- the queue and the buckets */

static li_status call_sqs(const emulator *e, const char *operation, const char *input, cJSON **output, li_error *err)
{
    const server_options *o = &e->context->options;
    char action[60], *response;
    li_status status;

    snprintf(action, sizeof action, "AmazonSQS.%s", operation);
    status = endpoints_ask(o, endpoints_find(o, "s3"), "sqs", action, input, &response, err);
    *output = response ? cJSON_Parse(response) : NULL;
    free(response);
    return status;
}

/* The name depends on the project's folder, so that several projects can share an emulator. */
static li_status create_queue(project *proj, li_error *err)
{
    const char *folder = li_project_get_folder(proj->templates);
    emulator *e = get(proj);
    char input[800];
    cJSON *output;
    li_status status;

    snprintf(input, sizeof input,
             "{\"QueueName\":\"lambdainvoked-%016llx\",\"Attributes\":{\"VisibilityTimeout\":\"10\"}}",
             (unsigned long long)lii_fnv(LII_FNV_START, (li_slice){ folder, strlen(folder) }));
    note_use_of_services(proj->context);
    status = call_sqs(e, "CreateQueue", input, &output, err);
    if (strpbrk(member_text(output, "QueueUrl"), "\"\\"))
        e->queue_url[0] = '\0';
    else
        snprintf(e->queue_url, sizeof e->queue_url, "%s", member_text(output, "QueueUrl"));
    cJSON_Delete(output);
    if (e->queue_url[0]) {
        snprintf(input, sizeof input, "{\"QueueUrl\":\"%s\",\"AttributeNames\":[\"QueueArn\"]}", e->queue_url);
        status = call_sqs(e, "GetQueueAttributes", input, &output, err);
        snprintf(e->queue_arn, sizeof e->queue_arn, "%s",
                 member_text(cJSON_GetObjectItemCaseSensitive(output, "Attributes"), "QueueArn"));
        cJSON_Delete(output);
    }
    if (!e->queue_arn[0] || status != LI_OK)
        e->queue_url[0] = '\0';
    if (e->queue_url[0] &&
        endpoints_is_emulator(&proj->context->options, endpoints_find(&proj->context->options, "s3")))
        state_machines_report_to(&proj->context->options, e->queue_arn);
    e->has_no_queues = !e->queue_url[0] && status != LI_E_IO && status != LI_E_TIMEOUT;
    return e->has_no_queues ? LI_OK : status;
}

li_status emulator_watch_bucket(project *proj, const char *bucket, li_error *err)
{
    emulator *e = get(proj);
    int is_aws = endpoints_is_aws(endpoints_find(&proj->context->options, "s3"));
    li_status status = LI_OK;
    char path[100], xml[1000];

    if (!e->queue_url[0] && !e->has_no_queues && !is_aws)
        status = create_queue(proj, err);
    if (status != LI_OK)
        return status;
    if (!e->queue_url[0]) {
        snprintf(err->text, sizeof err->text,
                 "the bucket exists, but uploads to it trigger nothing: that needs an emulator that also has SQS");
        return LI_E_STATE;
    }
    snprintf(
        xml, sizeof xml,
        "<NotificationConfiguration " LII_S3_XMLNS "><QueueConfiguration><Id>lambdainvoked</Id><Queue>%s</Queue>"
        "<Event>s3:ObjectCreated:*</Event><Event>s3:ObjectRemoved:*</Event><Event>s3:ObjectTagging:*</Event><Event>s3:ObjectRestore:*</Event>"
        "</QueueConfiguration></NotificationConfiguration>",
        e->queue_arn);
    snprintf(path, sizeof path, "/%s?notification", bucket);
    return services_put_to_s3(&proj->context->options, path, xml, err);
}

/* ---- requests that the main loop does not wait for */

static void close_one(emulator *e)
{
    int wake_fd = e->context->wake_fd;

    if (--e->n_open == 0)
        eventfd_write(wake_fd, 1);
}

static void take_response(void *user, const li_api_response *response)
{
    emulator *e = user;

    free(e->body);
    e->body = strndup(response->body.len ? response->body.ptr : "", response->body.len);
    e->status = response->status;
    close_one(e);
}

/* Emulators choose the service by the scope of the signature, and do not verify it. */
static void send_request(emulator *e, int state, const char *url, const char *action, const char *body)
{
    char authorization[300];
    const li_api_header headers[] = { { li_z("X-Amz-Target"), li_z(action) },
                                      { li_z("Content-Type"), li_z("application/x-amz-json-1.0") },
                                      { li_z("Authorization"), { authorization, LI_Z } } };
    li_api_request message = { .size = sizeof message,
                               .method = li_z("POST"),
                               .target = li_z("/"),
                               .headers = headers,
                               .n_headers = 3,
                               .body = li_z(body),
                               .flags = state == DELETING ? 0 : LI_AWS_RELAY_POLL };

    snprintf(authorization, sizeof authorization,
             "AWS4-HMAC-SHA256 Credential=test/20260101/%s/sqs/aws4_request, SignedHeaders=host, Signature=0",
             e->context->options.region);
    e->state = state;
    e->n_open = 1;
    if (body && e->context->relay.send(e->context->relay.self, url, &message, take_response, e, NULL) == LI_OK)
        return;
    e->state = IDLE;
    e->n_open = 0;
    retry_later(e);
}

/* ---- notifications */

static void take_result(void *user, const li_trigger_answer *answer)
{
    struct publication *p = user;

    p->is_finished = answer->refusal == LI_OK;
    close_one(p->emulator);
}

/* Returns whether the object's notification before this one was ObjectCreated:Put. Parallel uploads mix theirs. */
static int note_notification(emulator *e, uint64_t object, int is_put)
{
    size_t n = sizeof e->last_puts / sizeof e->last_puts[0];
    size_t i = 0;

    while (i < n && e->last_puts[i] != object)
        i++;
    if (i < n)
        e->last_puts[i] = 0;
    if (is_put)
        e->last_puts[e->next_put++ % n] = object;
    return i < n;
}

/* Unlike those of S3 and ministack, moto's notifications of an upload have no sequencer. */
static int is_spurious(emulator *e, const char *body)
{
    cJSON *notification = cJSON_Parse(body);
    const cJSON *record = cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(notification, "Records"), 0);
    const cJSON *s3 = cJSON_GetObjectItemCaseSensitive(record, "s3");
    const cJSON *object = cJSON_GetObjectItemCaseSensitive(s3, "object");
    const char *bucket = member_text(cJSON_GetObjectItemCaseSensitive(s3, "bucket"), "name");
    const char *key = member_text(object, "key");
    const char *name = member_text(record, "eventName");
    uint64_t hash = lii_fnv(lii_fnv(LII_FNV_START, lii_piece(bucket, strlen(bucket) + 1)), lii_slice(key, LI_Z));
    int is_moto = !member_text(object, "sequencer")[0];
    int follows_put = note_notification(e, hash, is_moto && strcmp(name, "ObjectCreated:Put") == 0);
    int is = is_moto && li_private_moto_is_inner_step(name, member_text(object, "eTag"), NULL, follows_put);

    cJSON_Delete(notification);
    return is;
}

static void publish(emulator *e, struct publication *p, const char *body)
{
    li_error err = LI_ERROR_INIT;
    li_status status;

    *p = (struct publication){ e, state_machines_take_event(body) || is_spurious(e, body) };
    if (p->is_finished)
        return;
    e->n_open++;
    status = li_trigger_publish(e->context->current->engine, "s3", LI_Z, body, LI_Z, take_result, p, &err);
    if (status == LI_OK)
        return;
    log_line(LI_LOG_WARN, "cannot process a bucket notification of the emulator: %s", err.text);
    p->is_finished = status != LI_E_NOMEM;
    e->n_open--;
}

static void publish_batch(emulator *e)
{
    const cJSON *message;
    size_t n = 0;

    e->batch = cJSON_Parse(e->body);
    e->state = PUBLISHING;
    e->n_open = 1;
    cJSON_ArrayForEach(message, cJSON_GetObjectItemCaseSensitive(e->batch, "Messages"))
        if (n < BATCH)
            publish(e, &e->publications[n++], member_text(message, "Body"));
    if (n == 0) /* in case the emulator has no long polling */
        e->due_ms = clock_ms(CLOCK_MONOTONIC) + EMPTY_MS;
    close_one(e);
}

static void delete_finished(emulator *e)
{
    cJSON *input = cJSON_CreateObject();
    cJSON *entries = lii_doc_add_array(input, "Entries");
    cJSON *entry;
    const cJSON *message;
    char id[] = "0";
    char *text;

    lii_doc_add_string(input, "QueueUrl", e->queue_url);
    cJSON_ArrayForEach(message, cJSON_GetObjectItemCaseSensitive(e->batch, "Messages")) {
        if (id[0] == '0' + BATCH)
            break;
        if (e->publications[id[0] - '0'].is_finished) {
            entry = lii_doc_append(entries, cJSON_CreateObject());
            lii_doc_add_string(entry, "Id", id);
            lii_doc_add_string(entry, "ReceiptHandle", member_text(message, "ReceiptHandle"));
        }
        id[0]++;
    }
    if (entries && entries->child)
        text = cJSON_PrintUnformatted(input);
    else
        text = NULL;
    if (text)
        send_request(e, DELETING, endpoints_find(&e->context->options, "s3"), "AmazonSQS.DeleteMessageBatch", text);
    cJSON_free(text);
    cJSON_Delete(input);
    cJSON_Delete(e->batch);
    e->batch = NULL;
}

/* ---- the main loop */

static void recreate(project *proj, const char *url, const char *why)
{
    emulator *e = get(proj);

    e->down = NULL;
    e->queue_url[0] = '\0';
    if (skipped_doubt())
        proj->lacks_ssm_values = 1;
    template_recreate(proj);
    if (e->down)
        return;
    e->retry_ms = 0;
    printf("The emulator at %s %s, and now has the template's resources.\n", url, why);
    fflush(stdout);
}

static void finish_request(project *proj, int state)
{
    emulator *e = get(proj);
    const char *url = state == PROBING ? e->down : endpoints_find(&proj->context->options, "s3");
    const char *body = e->body ? e->body : "";

    if (state == PROBING && e->status != 0) {
        recreate(proj, url, "responds");
    } else if (state == PROBING) {
        e->due_ms = clock_ms(CLOCK_MONOTONIC) + RETRY_MS;
    } else if (e->status == 0) {
        emulator_note_down(proj, url, body);
    } else if (e->status != 200 && (strstr(body, "NonExistentQueue") || strstr(body, "QueueDoesNotExist"))) {
        recreate(proj, url, "had lost its state");
    } else if (e->status != 200) {
        log_line(LI_LOG_WARN, "the emulator at %s refuses to deliver bucket notifications (HTTP %d): %.200s", url,
                 (int)e->status, body);
        retry_later(e);
    } else if (state == RECEIVING) {
        e->retry_ms = 0;
        publish_batch(e);
    }
}

static int has_work(const emulator *e)
{
    if (!e->context->relay.send || e->context->shutdown_phase)
        return 0;
    return e->down || e->queue_url[0] || (e->context->options.emulator && !e->has_no_queues);
}

int emulator_wait(project *proj)
{
    const emulator *e = get(proj);
    uint64_t now = clock_ms(CLOCK_MONOTONIC);

    if (e->state != IDLE)
        return e->n_open == 0 ? 0 : -1;
    if (!has_work(e))
        return -1;
    if (e->due_ms > now)
        return (int)(e->due_ms - now);
    return 0;
}

void emulator_work(project *proj)
{
    emulator *e = get(proj);
    const char *url = endpoints_find(&proj->context->options, "s3");
    li_error err = LI_ERROR_INIT;
    int state = e->state;
    char input[800];

    if (emulator_wait(proj) != 0)
        return;
    e->state = IDLE;
    if (state == PUBLISHING) {
        delete_finished(e);
    } else if (state != IDLE) {
        if (!e->context->shutdown_phase)
            finish_request(proj, state);
    } else if (e->down) {
        send_request(e, PROBING, e->down, "AmazonSQS.ListQueues", "{}");
    } else if (e->queue_url[0]) {
        snprintf(input, sizeof input, "{\"QueueUrl\":\"%s\",\"MaxNumberOfMessages\":%d,\"WaitTimeSeconds\":5}",
                 e->queue_url, BATCH);
        send_request(e, RECEIVING, url, "AmazonSQS.ReceiveMessage", input);
    } else if (create_queue(proj, &err) != LI_OK) {
        emulator_note_down(proj, url, err.text);
    }
}
