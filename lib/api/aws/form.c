/* form.c - SQS as its clients spoke until the end of 2023: a form becomes the JSON that they send today, and the answer becomes XML. */
#include <cjson/cJSON.h>
#include <stdlib.h>
#include <string.h>

#include "api/aws/aws.h"

enum { MEMBERS_MAX = 1000 };     /* ten messages with ten attributes each have 400 */

/* ---- the question */

/* A.1.B=text: member B of member 1 of member A. name is cut into its parts. */
static void put(cJSON *to, char *name, const char *value)
{
    char *dot;
    cJSON *inside;

    for (; (dot = strchr(name, '.')) != NULL; name = dot + 1) {
        *dot = '\0';
        inside = cJSON_GetObjectItemCaseSensitive(to, name);
        to = inside ? inside : cJSON_AddObjectToObject(to, name);
        if (!cJSON_IsObject(to))
            return;
    }
    cJSON_AddStringToObject(to, name, value);
}

static void rename_lists(cJSON *message);

/* Numbered members become a list, or a map where each has its name. */
static void rename_list(cJSON *message, const char *name, const char *as, int is_map)
{
    cJSON *members = cJSON_DetachItemFromObjectCaseSensitive(message, name), *to, *each;

    if (!members)
        return;
    to = is_map ? cJSON_AddObjectToObject(message, as) : cJSON_AddArrayToObject(message, as);
    while (to && (each = members->child) != NULL) {
        const char *key = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(each, "Name"));

        cJSON_DetachItemViaPointer(members, each);
        rename_lists(each);
        if (!is_map)
            cJSON_AddItemToArray(to, each);
        else {
            cJSON_AddItemToObject(to, key ? key : "", cJSON_DetachItemFromObjectCaseSensitive(each, "Value"));
            cJSON_Delete(each);
        }
    }
    cJSON_Delete(members);
}

static void rename_lists(cJSON *message)
{
    rename_list(message, "MessageAttribute", "MessageAttributes", 1);
    rename_list(message, "MessageSystemAttribute", "MessageSystemAttributes", 1);
    rename_list(message, "AttributeName", "AttributeNames", 0);
    rename_list(message, "SendMessageBatchRequestEntry", "Entries", 0);
}

cJSON *lii_aws_form_read(li_slice form)
{
    cJSON *body = cJSON_CreateObject();
    char *room = lii_alloc(&lii_malloc_allocator, 2 * form.len + 2), *value = room ? room + form.len + 1 : NULL;
    const char *c = form.ptr, *last = form.ptr + form.len, *end, *is;
    int n;

    for (n = 0; body && room && c < last && n < MEMBERS_MAX; c = end + 1, n++) {
        end = memchr(c, '&', (size_t)(last - c));
        end = end ? end : last;
        is = memchr(c, '=', (size_t)(end - c));
        if (is && lii_percent_decode(lii_slice(c, (size_t)(is - c)), 1, room, form.len + 1) > 0 &&
            lii_percent_decode(lii_slice(is + 1, (size_t)(end - is) - 1), 1, value, form.len + 1) >= 0)
            put(body, room, value);
    }
    lii_free(&lii_malloc_allocator, room);
    rename_lists(body);
    return body;
}

/* ---- the answer */

void lii_aws_xml(lii_buf *out, const char *text, size_t len)
{
    size_t i;

    for (i = 0; i < len; i++)
        if (text[i] == '<' || text[i] == '>' || text[i] == '&' || text[i] == '"')
            lii_buf_add_z(out, text[i] == '<' ? "&lt;" : text[i] == '>' ? "&gt;" : text[i] == '&' ? "&amp;" : "&quot;");
        else
            lii_buf_add_byte(out, text[i]);
}

static void write_member(lii_buf *out, const char *name, const cJSON *value)
{
    static const struct {
        const char *list, *item;
    } lists[] = { { "Successful", "SendMessageBatchResultEntry" }, { "Failed", "BatchResultErrorEntry" } };
    const cJSON *each, *member;
    size_t i;

    if (!value->child) {
        const char *text = cJSON_IsString(value) ? value->valuestring : cJSON_IsTrue(value) ? "true" : "false";

        if (cJSON_IsArray(value) || cJSON_IsObject(value))
            return;
        lii_buf_addf(out, "<%s>", name);
        lii_aws_xml(out, text, strlen(text));
        lii_buf_addf(out, "</%s>", name);
        return;
    }
    if (cJSON_IsObject(value)) {
        cJSON_ArrayForEach(each, value)
        {
            lii_buf_addf(out, "<Attribute><Name>%s</Name>", each->string);
            write_member(out, "Value", each);
            lii_buf_add_z(out, "</Attribute>");
        }
        return;
    }
    i = strcmp(name, lists[0].list) != 0;
    cJSON_ArrayForEach(each, value)
    {
        lii_buf_addf(out, "<%s>", lists[i].item);
        cJSON_ArrayForEach(member, each)
            write_member(out, member->string, member);
        lii_buf_addf(out, "</%s>", lists[i].item);
    }
}

void lii_aws_form_reply(const lii_aws_call *call)
{
    lii_buf *out = &call->request->out;
    cJSON *answer = cJSON_ParseWithLength(out->data, out->len);
    const cJSON *each;

    lii_buf_clear(out);
    lii_buf_addf(out, "<%sResponse xmlns=\"http://queue.amazonaws.com/doc/2012-11-05/\"><%sResult>", call->operation, call->operation);
    cJSON_ArrayForEach(each, answer)
        write_member(out, each->string, each);
    lii_buf_addf(out, "</%sResult><ResponseMetadata><RequestId>00000000-0000-0000-0000-000000000000</RequestId></ResponseMetadata></%sResponse>",
                 call->operation, call->operation);
    cJSON_Delete(answer);
    lii_reply_raw(call->request, 200, "text/xml", out->data, out->len);
}
