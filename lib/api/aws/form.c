/* form.c - the query protocol, which SNS uses, and which SQS clients used until the end of 2023. The parameters of a
 * form become the object that the JSON protocol would send, and a JSON response becomes XML. parameters.c and
 * response.c call it. */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/aws/aws.h"
#include "base/os.h"
#include "base/utf8.h"
#include "json/document.h"

enum { MEMBERS_MAX = 2000, PARTS_MAX = 12 }; /* ten messages with ten attributes each have 400 members */

/* SQS repeats the singular of a list or a map, where other services have NAME.member.N and NAME.entry.N. */
static const struct flattened {
    const char *singular, *plural;
    const char *key; /* of a map; NULL: a list */
} flattened[] = {
    { "Attribute", "Attributes", "Name" },
    { "MessageAttribute", "MessageAttributes", "Name" },
    { "MessageSystemAttribute", "MessageSystemAttributes", "Name" },
    { "Tag", "Tags", "Key" },
    { "AttributeName", "AttributeNames", NULL },
    { "MessageAttributeName", "MessageAttributeNames", NULL },
    { "MessageSystemAttributeName", "MessageSystemAttributeNames", NULL },
    { "TagKey", "TagKeys", NULL },
    { "SendMessageBatchRequestEntry", "Entries", NULL },
    { "DeleteMessageBatchRequestEntry", "Entries", NULL },
    { "ChangeMessageVisibilityBatchRequestEntry", "Entries", NULL },
    { "Message", "Messages", NULL },
    { "QueueUrl", "QueueUrls", NULL },
    { "QueueUrl", "queueUrls", NULL },
    { "BatchResultErrorEntry", "Failed", NULL },
    { "ListMessageMoveTasksResultEntry", "Results", NULL },
};

static const struct flattened *find_flattened(const char *name, int is_plural)
{
    size_t i;

    for (i = 0; i < sizeof flattened / sizeof flattened[0]; i++)
        if (strcmp(name, is_plural ? flattened[i].plural : flattened[i].singular) == 0)
            return &flattened[i];
    return NULL;
}

/* ---- the request */

/* A.1.B=text: member B of member 1 of member A. name is cut into its parts. */
static void put(cJSON *to, char *name, const char *value)
{
    char *dot;
    cJSON *inside;
    int n;

    for (n = 1; n < PARTS_MAX && (dot = strchr(name, '.')) != NULL; name = dot + 1, n++) {
        *dot = '\0';
        inside = lii_doc_ensure_object(to, name);
        to = inside;
        if (!cJSON_IsObject(to))
            return;
    }
    lii_doc_add_string(to, name, value);
}

/* Some clients sort the parameters as text, so that number 10 comes before number 2. */
static cJSON *take_lowest(cJSON *numbered)
{
    cJSON *lowest = numbered->child;
    cJSON *each;

    cJSON_ArrayForEach(each, numbered) {
        if (strtol(each->string, NULL, 10) < strtol(lowest->string, NULL, 10))
            lowest = each;
    }
    return cJSON_DetachItemViaPointer(numbered, lowest);
}

static void collect_all(cJSON *object, int is_sqs_send);

/* Make a list of numbered members, or a map if they have a key and a value. */
static cJSON *collect(cJSON *numbered, int is_map, int is_sqs_send)
{
    cJSON *to = is_map ? cJSON_CreateObject() : cJSON_CreateArray();
    cJSON *each, *value;
    const cJSON *key;

    while (to && (each = take_lowest(numbered)) != NULL) {
        collect_all(each, is_sqs_send);
        if (cJSON_IsInvalid(each))
            lii_doc_fail(to, NULL);
        if (!is_map) {
            lii_doc_append(to, each);
            continue;
        }
        /* of any case */
        key = cJSON_GetObjectItem(each, "Name");
        if (!key)
            key = cJSON_GetObjectItem(each, "Key");
        if (cJSON_HasObjectItem(each, "Value"))
            value = cJSON_DetachItemFromObject(each, "Value");
        else
            value = cJSON_CreateNull();
        lii_doc_add(to, lii_aws_string(key), value);
        cJSON_Delete(each);
    }
    return to;
}

/* A form may spell one list or map in several ways. This moves the members of a later spelling to the first. */
static void merge_spellings(cJSON *object, cJSON *later)
{
    cJSON *first = cJSON_GetObjectItemCaseSensitive(object, later->string);

    if (first == later || !first->valueint || first->type != later->type)
        return;
    while (later->child)
        lii_doc_append(first, cJSON_DetachItemViaPointer(later, later->child)); /* it keeps its key */
    cJSON_Delete(cJSON_DetachItemViaPointer(object, later));
}

/* SQS also accepts the plural, as in MessageAttributes.1.Name. */
static void collect_all(cJSON *object, int is_sqs_send)
{
    cJSON *each, *next, *numbered, *collected;
    const struct flattened *f;
    int is_map;

    for (each = object->child; each; each = next) {
        next = each->next;
        if (!cJSON_IsObject(each) || !each->child || each->valueint)
            continue;
        f = find_flattened(each->string, 0);
        if (!f && is_sqs_send && strtol(each->child->string, NULL, 10) > 0)
            f = find_flattened(each->string, 1);
        if (f)
            is_map = f->key != NULL;
        else
            is_map = strcmp(each->child->string, "entry") == 0;
        if (f)
            numbered = each;
        else if (is_map || strcmp(each->child->string, "member") == 0)
            numbered = each->child;
        else
            continue;
        collected = lii_doc_add(object, f ? f->plural : each->string, collect(numbered, is_map, is_sqs_send));
        if (!collected)
            return;
        collected->valueint = 1; /* this loop comes to it again, and the keys of a map can be any text */
        cJSON_Delete(cJSON_DetachItemViaPointer(object, each));
        merge_spellings(object, collected);
    }
}

/* Decode into a C string. A NUL becomes LII_AWS_NUL, which is shorter than its escape. */
static int decode(li_slice text, lii_buf *room)
{
    const char *nul;
    size_t len;

    lii_buf_clear(room);
    if (lii_buf_reserve(room, text.len + 1) != LI_OK || memchr(text.ptr, '\0', text.len))
        return 0;
    do {
        nul = lii_memmem(text.ptr, text.len, "%00", 3);
        len = nul ? (size_t)(nul - text.ptr) : text.len;
        len = lii_percent_decode_in(lii_piece(text.ptr, len), LII_PERCENT_PLUS | LII_PERCENT_STRICT,
                                    room->data + room->len);
        if (len == SIZE_MAX)
            return 0;
        room->len += len;
        if (nul) {
            lii_buf_add_z(room, LII_AWS_NUL);
            text = lii_piece(nul + 3, text.len - (size_t)(nul + 3 - text.ptr));
        }
    } while (nul);
    return lii_buf_add_byte(room, '\0') == LI_OK;
}

/* Returns 0 if the form has too many members, or one that cannot be decoded. */
static int read_members(li_slice form, cJSON *body)
{
    const char *end, *is;
    lii_buf name, value;
    int n = 0;
    int is_right = 1;
    size_t len;

    lii_buf_init(&name, &lii_malloc_allocator);
    lii_buf_init(&value, &lii_malloc_allocator);
    for (; is_right && form.len > 0; form = lii_piece(form.ptr + len, form.len - len)) {
        end = memchr(form.ptr, '&', form.len);
        len = end ? (size_t)(end - form.ptr) : form.len;
        is = memchr(form.ptr, '=', len);
        if (is && is > form.ptr) {
            is_right = ++n <= MEMBERS_MAX && decode(lii_piece(form.ptr, (size_t)(is - form.ptr)), &name) &&
                       decode(lii_piece(is + 1, len - (size_t)(is + 1 - form.ptr)), &value);
            if (is_right)
                put(body, name.data, value.data);
        }
        if (end)
            len++;
    }
    if (name.status != LI_OK || value.status != LI_OK)
        lii_doc_fail(body, NULL);
    lii_buf_fini(&name);
    lii_buf_fini(&value);
    return is_right;
}

static int sends_to_queue(const cJSON *members)
{
    const char *action = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(members, "Action"));

    return action && strncmp(action, "SendMessage", strlen("SendMessage")) == 0;
}

li_status lii_aws_form_read(li_slice query, li_slice form, cJSON **body)
{
    cJSON *members = cJSON_CreateObject();
    li_status status = LI_OK;

    if (!read_members(form, members) || !read_members(query, members))
        status = LI_E_INVALID;
    else if (lii_doc_is_complete(members))
        collect_all(members, sends_to_queue(members));
    if (!lii_doc_is_complete(members))
        status = LI_E_NOMEM;
    if (status != LI_OK) {
        cJSON_Delete(members);
        members = NULL;
    }
    *body = members;
    return status;
}

/* ---- the response */

/* What XML cannot have, even as a reference, becomes U+FFFD. */
void lii_aws_xml(lii_buf *out, const char *text, size_t len)
{
    static const char special[] = "<>&\"\r";
    static const char *const references[] = { "&lt;", "&gt;", "&amp;", "&quot;", "&#xD;" };
    size_t i, n, good;
    const char *at;

    for (i = 0; i < len; i += n) {
        n = lii_utf8_length((const unsigned char *)text + i, len - i, &good);
        at = memchr(special, text[i], sizeof special - 1);
        if (at)
            lii_buf_add_z(out, references[at - special]);
        else if (n == 0 || ((unsigned char)text[i] < ' ' && text[i] != '\t' && text[i] != '\n'))
            lii_buf_add_z(out, "\xef\xbf\xbd");
        else
            lii_buf_add(out, text + i, n);
        if (n == 0) /* not UTF-8 */
            n = 1;
    }
}

static void write_member(const lii_aws_call *call, const cJSON *member);

static void write_element(const lii_aws_call *call, const char *name, const cJSON *value)
{
    lii_buf *out = &call->request->out;
    const cJSON *each;

    lii_buf_addf(out, "<%s>", name);
    if (cJSON_IsString(value))
        lii_aws_xml(out, value->valuestring, strlen(value->valuestring));
    else if (cJSON_IsNumber(value))
        lii_buf_addf(out, "%.0f", value->valuedouble);
    else if (cJSON_IsBool(value))
        lii_buf_add_z(out, cJSON_IsTrue(value) ? "true" : "false");
    cJSON_ArrayForEach(each, value) {
        write_member(call, each);
    }
    lii_buf_addf(out, "</%s>", name);
}

static void write_entry(const lii_aws_call *call, const char *name, const char *key, const char *value,
                        const cJSON *entry)
{
    lii_buf *out = &call->request->out;

    lii_buf_addf(out, "<%s><%s>", name, key);
    lii_aws_xml(out, entry->string, strlen(entry->string));
    lii_buf_addf(out, "</%s>", key);
    write_element(call, value, entry);
    lii_buf_addf(out, "</%s>", name);
}

/* A member that is an object is always a map. */
static void write_member(const lii_aws_call *call, const cJSON *member)
{
    const struct flattened *f = find_flattened(member->string, 1);
    int is_flat = strcmp(call->service, "sqs") == 0;
    char item[sizeof call->operation + 20];
    const cJSON *each;
    const char *item_name = item;

    if (!cJSON_IsArray(member) && !cJSON_IsObject(member)) {
        write_element(call, member->string, member);
        return;
    }
    snprintf(item, sizeof item, "%sResultEntry", call->operation);
    if (!is_flat) {
        item_name = "member";
        lii_buf_addf(&call->request->out, "<%s>", member->string);
    } else if (f) {
        item_name = f->singular;
    }
    cJSON_ArrayForEach(each, member) {
        if (cJSON_IsArray(member))
            write_element(call, item_name, each);
        else if (is_flat && f && f->key)
            write_entry(call, f->singular, f->key, "Value", each);
        else
            write_entry(call, "entry", "key", "value", each);
    }
    if (!is_flat)
        lii_buf_addf(&call->request->out, "</%s>", member->string);
}

/* A message that a program has sent can contain a NUL, at which cJSON would end it. */
static void replace_nul(lii_buf *json)
{
    size_t i;

    for (i = 0; i + 6 <= json->len; i++) {
        if (memcmp(json->data + i, "\\u0000", 6) == 0)
            json->data[i + 5] = '1';
        if (json->data[i] == '\\')
            i++;
    }
}

/* API Gateway's direct integrations ask for JSON, which has the same nesting as the XML. */
static void reply_json(const lii_aws_call *call, const char *name, cJSON *result)
{
    lii_buf *out = &call->request->out;
    lii_json_writer w;

    lii_buf_addf(out, "{\"%sResponse\":{", call->operation);
    lii_json_begin(&w, out);
    lii_doc_write(&w, name, result);
    lii_buf_add_z(out, ",\"ResponseMetadata\":{\"RequestId\":\"" LII_AWS_REQUEST_ID "\"}}}");
    cJSON_Delete(result);
    lii_reply_raw(call->request, 200, "application/json", out->data, out->len);
}

void lii_aws_form_reply(const lii_aws_call *call)
{
    lii_buf *out = &call->request->out;
    char name[sizeof call->operation + 10];
    const char *xmlns = "http://sns.amazonaws.com/doc/2010-03-31/";
    cJSON *result = NULL;

    replace_nul(out);
    if (out->status == LI_OK)
        result = cJSON_ParseWithLength(out->data, out->len);
    if (!result) {
        lii_aws_refuse_unstored(call, LI_E_NOMEM);
        return;
    }
    lii_buf_clear(out);
    snprintf(name, sizeof name, "%sResult", call->operation);
    if (call->accepts_json) {
        reply_json(call, name, result);
        return;
    }
    if (strcmp(call->service, "sqs") == 0)
        xmlns = "http://queue.amazonaws.com/doc/2012-11-05/";
    else if (strcmp(call->service, "sts") == 0)
        xmlns = "https://sts.amazonaws.com/doc/2011-06-15/";
    lii_buf_addf(out, "<%sResponse xmlns=\"%s\">", call->operation, xmlns);
    write_element(call, name, result);
    lii_buf_addf(out, "<ResponseMetadata><RequestId>" LII_AWS_REQUEST_ID "</RequestId></ResponseMetadata></%sResponse>",
                 call->operation);
    cJSON_Delete(result);
    lii_reply_raw(call->request, 200, "text/xml", out->data, out->len);
}
