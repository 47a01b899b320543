/* sqs_send.c - a message as SendMessage has it goes into a queue of this engine, with its attributes and its delay. */
#include <cjson/cJSON.h>
#include <lambdainvoke/sources.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/aws/aws.h"
#include "base/base64.h"

#ifdef LII_HAVE_CODE
#include <nettle/md5.h>
#include <nettle/sha2.h>

#include "api/digest.h"
#endif

enum { ATTRIBUTES_MAX = 10, DELAY_MAX_S = 900, CONTENT_SUM = 65 };

/* ---- sums: clients compare them with their own */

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

/* What ContentBasedDeduplication knows a body by. */
static void sum_content(const char *text, char out[CONTENT_SUM])
{
    uint8_t digest[SHA256_DIGEST_SIZE];
    struct sha256_ctx sum;

    nettle_sha256_init(&sum);
    nettle_sha256_update(&sum, strlen(text), (const uint8_t *)text);
    LII_DIGEST(nettle_sha256_digest, &sum, sizeof digest, digest);
    write_hex(digest, sizeof digest, out);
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

static void sum_content(const char *text, char out[CONTENT_SUM])
{
    (void)text;
    out[0] = '\0';
}
#endif

/* ---- messages */

/* Binary values are read where they stand. */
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

/* DelaySeconds, or the queue's own; a form has it as text. 0: it is wrong, and why says so. */
static int read_delay(const lii_aws_queue *q, const cJSON *message, double *seconds, const char **why)
{
    const cJSON *given = cJSON_GetObjectItemCaseSensitive(message, "DelaySeconds");
    double own = q->standard ? (double)li_local_queue_get_delay_ms(q->standard) / 1000 : 0;

    *seconds = cJSON_IsString(given) ? strtod(given->valuestring, NULL) : cJSON_IsNumber(given) ? given->valuedouble : own;
    *why = !(*seconds >= 0 && *seconds <= DELAY_MAX_S) ? "DelaySeconds must be >= 0 and <= 900."
           : *seconds > 0 && q->fifo              ? "DelaySeconds of a message is not valid for a FIFO queue."
                                                  : NULL;
    return *why == NULL;
}

/* What is sent, and the members of its answer. An error: its code and text. */
li_status lii_aws_message_send(const lii_aws_queue *q, const cJSON *message, lii_json_writer *w, const char **code, const char **why)
{
    static const char invalid[] = "com.amazon.coral.service#InvalidParameterValue";
    li_record_attribute attributes[ATTRIBUTES_MAX];
    const char *text = lii_aws_text(message, "MessageBody"), *group = lii_aws_text(message, "MessageGroupId"), *duplicate = lii_aws_text(message, "MessageDeduplicationId");
    size_t n = read_attributes(message, attributes);
    char id_text[LI_ID_TEXT_SIZE], content[CONTENT_SUM];
    li_status status = LI_E_VALIDATION;
    li_local_fifo_message sent;
    double seconds;
    li_id id;

    *code = invalid;
    *why = "A message has 10 attributes at most.";
    if (cJSON_GetArraySize(cJSON_GetObjectItemCaseSensitive(message, "MessageAttributes")) > ATTRIBUTES_MAX || !read_delay(q, message, &seconds, why))
        return LI_E_VALIDATION;
    *code = "com.amazon.coral.service#MissingParameter";
    *why = text[0] ? "The request must contain the parameter MessageGroupId." : "The request must contain the parameter MessageBody.";
    if (text[0] && q->standard)
        status = li_local_queue_send_later(q->standard, (uint64_t)(seconds * 1000 + 0.5), text, strlen(text), attributes, n, &id);
    else if (text[0] && group[0]) {
        if (q->is_by_content && !duplicate[0]) {
            sum_content(text, content);
            duplicate = content;
        }
        memset(&sent, 0, sizeof sent);
        sent.size = sizeof sent;
        sent.group = li_z(group);
        sent.duplicate = lii_slice(duplicate, strlen(duplicate));
        sent.body = li_z(text);
        sent.attributes = attributes;
        sent.n_attributes = n;
        status = li_local_fifo_put(q->fifo, &sent, &id);
        if (status == LI_E_VALIDATION) {
            *code = invalid;
            *why = "MessageGroupId and MessageDeduplicationId have 128 characters at most.";
        }
    }
    if (status != LI_OK) {
        if (status != LI_E_VALIDATION) {
            *code = status == LI_E_TOO_LARGE ? "com.amazonaws.sqs#InvalidMessageContents" : NULL;
            *why = lii_aws_unstored_text(status);
        }
        return status;
    }
    li_id_format(&id, id_text);
    lii_json_member_string(w, "MessageId", id_text, LI_Z);
    write_sums(w, lii_slice(text, strlen(text)), attributes, n);
    return LI_OK;
}

