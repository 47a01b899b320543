/* sqs_send.c - sends a message that has the members of SendMessage to a local queue, and writes the members of the response.
 * The SQS API (sqs.c) and the admin route of queues (admin/queue.c) call it. */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/aws/aws.h"
#include "base/base64.h"

const char *lii_aws_text(const cJSON *map, const char *name)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(map, name));

    return text ? text : "";
}

#ifdef LII_HAVE_CODE
#include <nettle/md5.h>

#include "api/digest.h"
#endif

enum { ATTRIBUTES_MAX = 10, DELAY_MAX_S = 900 };

/* ---- MD5 digests, which clients compare with their own */

#ifdef LII_HAVE_CODE
static void add_part(struct md5_ctx *sum, const char *text, size_t len)
{
    const uint8_t head[4] = { (uint8_t)(len >> 24), (uint8_t)(len >> 16), (uint8_t)(len >> 8), (uint8_t)len };

    nettle_md5_update(sum, sizeof head, head);
    nettle_md5_update(sum, len, (const uint8_t *)text);
}

static void write_hex(const uint8_t *digest, size_t n, char *out)
{
    size_t i;

    for (i = 0; i < n; i++)
        snprintf(out + 2 * i, 3, "%02x", digest[i]);
}

static void write_sum(lii_json_writer *w, const char *name, struct md5_ctx *sum)
{
    uint8_t digest[16];
    char hex[33];

    LII_DIGEST(nettle_md5_digest, sum, sizeof digest, digest);
    write_hex(digest, sizeof digest, hex);
    lii_json_member_string(w, name, hex, 32);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const li_record_attribute *)a)->name.ptr, ((const li_record_attribute *)b)->name.ptr);
}

static void write_sums(lii_json_writer *w, li_slice body, li_record_attribute *attributes, size_t n)
{
    struct md5_ctx sum;
    uint8_t form;
    size_t i;

    nettle_md5_init(&sum);
    nettle_md5_update(&sum, body.len, (const uint8_t *)body.ptr);
    write_sum(w, "MD5OfMessageBody", &sum);
    if (n == 0)
        return;
    qsort(attributes, n, sizeof *attributes, by_name);
    nettle_md5_init(&sum);
    for (i = 0; i < n; i++) {
        add_part(&sum, attributes[i].name.ptr, attributes[i].name.len);
        add_part(&sum, attributes[i].type.ptr, attributes[i].type.len);
        form = strncmp(attributes[i].type.ptr, "Binary", 6) == 0 ? 2 : 1;
        nettle_md5_update(&sum, 1, &form);
        add_part(&sum, attributes[i].value.ptr, attributes[i].value.len);
    }
    write_sum(w, "MD5OfMessageAttributes", &sum);
}
#else
static void write_sums(lii_json_writer *w, li_slice body, li_record_attribute *attributes, size_t n)
{
    (void)w, (void)body, (void)attributes, (void)n;
}
#endif

/* ---- messages */

/* Binary values are decoded in place. */
static size_t read_attributes(const cJSON *message, li_record_attribute *out)
{
    const cJSON *each;
    size_t n = 0;

    cJSON_ArrayForEach(each, cJSON_GetObjectItemCaseSensitive(message, "MessageAttributes"))
    {
        cJSON *binary = cJSON_GetObjectItemCaseSensitive(each, "BinaryValue");
        size_t len = cJSON_IsString(binary) ? lii_base64_read(binary->valuestring, strlen(binary->valuestring), binary->valuestring) : 0;

        if (n == ATTRIBUTES_MAX)
            break;
        out[n].name = li_z(each->string);
        out[n].type = li_z(lii_aws_text(each, "DataType"));
        out[n].value = cJSON_IsString(binary) && len != SIZE_MAX ? lii_slice(binary->valuestring, len) : li_z(lii_aws_text(each, "StringValue"));
        out[n].name.len = strlen(out[n].name.ptr);
        out[n].type.len = strlen(out[n].type.ptr);
        if (out[n].value.len == LI_Z)
            out[n].value.len = strlen(out[n].value.ptr);
        n++;
    }
    return n;
}

/* A form has DelaySeconds as text. Returns what is wrong with it, or NULL. */
static const char *read_delay(const li_local_queue *queue, const cJSON *message, uint64_t *delay_ms)
{
    const cJSON *given = cJSON_GetObjectItemCaseSensitive(message, "DelaySeconds");
    double seconds;

    if (!cJSON_IsString(given) && !cJSON_IsNumber(given))
        return NULL;
    seconds = cJSON_IsString(given) ? strtod(given->valuestring, NULL) : given->valuedouble;
    if (!(seconds >= 0 && seconds <= DELAY_MAX_S))
        return "DelaySeconds must be >= 0 and <= 900.";
    *delay_ms = (uint64_t)(seconds * 1000 + 0.5);
    return seconds > 0 && li_local_queue_is_fifo(queue) ? "DelaySeconds of a message is not valid for a FIFO queue." : NULL;
}

li_status lii_aws_message_send(li_local_queue *queue, int is_content_based, const cJSON *message, lii_json_writer *w, const char **code,
                               const char **why)
{
    li_record_attribute attributes[ATTRIBUTES_MAX];
    li_local_send send = LI_LOCAL_SEND_INIT;
    char text[LI_ID_TEXT_SIZE];
    li_status status;

    send.body = lii_slice(lii_aws_text(message, "MessageBody"), LI_Z);
    send.group = lii_slice(lii_aws_text(message, "MessageGroupId"), LI_Z);
    send.deduplication_id = li_z(lii_aws_text(message, "MessageDeduplicationId"));
    send.is_content_based = is_content_based != 0;
    send.attributes = attributes;
    send.n_attributes = read_attributes(message, attributes);
    *code = "com.amazon.coral.service#InvalidParameterValue";
    *why = cJSON_GetArraySize(cJSON_GetObjectItemCaseSensitive(message, "MessageAttributes")) > ATTRIBUTES_MAX
               ? "A message can have at most 10 attributes."
               : read_delay(queue, message, &send.delay_ms);
    if (!*why && (send.body.len == 0 || (send.group.len == 0 && li_local_queue_is_fifo(queue)))) {
        *code = "com.amazon.coral.service#MissingParameter";
        *why = send.body.len > 0 ? "The request must contain the parameter MessageGroupId." : "The request must contain the parameter MessageBody.";
    }
    if (*why)
        return LI_E_VALIDATION;
    status = li_local_queue_send_message(queue, &send);
    if (status == LI_E_VALIDATION) {
        *why = "MessageGroupId and MessageDeduplicationId must have at most 128 characters.";
    } else if (status != LI_OK) {
        *code = status == LI_E_TOO_LARGE ? "com.amazonaws.sqs#InvalidMessageContents" : NULL;
        *why = lii_aws_unstored_text(status);
    }
    if (status != LI_OK)
        return status;
    li_id_format(&send.id, text);
    lii_json_member_string(w, "MessageId", text, LI_Z);
    write_sums(w, send.body, attributes, send.n_attributes);
    if (li_local_queue_is_fifo(queue))
        lii_json_member_string(w, "SequenceNumber", text, (size_t)snprintf(text, sizeof text, "%020llu", (unsigned long long)send.sequence));
    return LI_OK;
}
