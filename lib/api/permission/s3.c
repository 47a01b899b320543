/* s3.c - finds the IAM actions and resources that a request to S3 needs, as the S3 User Guide lists them in "Required
 * permissions for Amazon S3 API operations". operation.c calls it. */
#include <stdio.h>

#include "api/permission/permission.h"
#include "base/os.h"

typedef struct s3_operation {
    const char *methods;
    int has_key;
    const char *subresource; /* the query parameter that selects the operation, or "" */
    const char *actions;
    const char *versioned; /* its actions with a versionId; NULL: not known */
} s3_operation;

static const s3_operation s3_operations[] = {
    { "GET HEAD", 1, "", "s3:GetObject", "s3:GetObjectVersion" },
    { "PUT", 1, "", "s3:PutObject", NULL },
    { "DELETE", 1, "", "s3:DeleteObject", "s3:DeleteObjectVersion" },
    { "POST", 1, "uploads", "s3:PutObject", NULL },
    { "PUT POST", 1, "uploadId", "s3:PutObject", NULL },
    { "GET", 1, "uploadId", "s3:ListMultipartUploadParts", NULL },
    { "DELETE", 1, "uploadId", "s3:AbortMultipartUpload", NULL },
    { "GET", 1, "tagging", "s3:GetObjectTagging", "s3:GetObjectVersionTagging" },
    { "PUT", 1, "tagging", "s3:PutObjectTagging", "s3:PutObjectVersionTagging" },
    { "DELETE", 1, "tagging", "s3:DeleteObjectTagging", "s3:DeleteObjectVersionTagging" },
    { "GET", 1, "acl", "s3:GetObjectAcl", "s3:GetObjectVersionAcl" },
    { "PUT", 1, "acl", "s3:PutObjectAcl", "s3:PutObjectVersionAcl" },
    { "GET", 1, "attributes", "s3:GetObject", "s3:GetObjectVersion" },
    { "POST", 1, "select", "s3:GetObject", NULL },
    { "POST", 1, "restore", "s3:RestoreObject", "s3:RestoreObject" },
    { "GET HEAD", 0, "", "s3:ListBucket", NULL },
    { "GET", 0, "versions", "s3:ListBucketVersions", NULL },
    { "GET", 0, "uploads", "s3:ListBucketMultipartUploads", NULL },
    { "GET", 0, "location", "s3:GetBucketLocation", NULL },
    { "GET", 0, "tagging", "s3:GetBucketTagging", NULL },
    { "GET", 0, "notification", "s3:GetBucketNotification", NULL },
    { "PUT", 0, "notification", "s3:PutBucketNotification", NULL },
    { "POST", 0, "delete", "s3:DeleteObject", NULL },
};

/* Parameters that do not select the operation. */
static int is_argument(li_slice name)
{
    static const char arguments[] =
        "x-id partNumber versionId list-type prefix delimiter encoding-type max-keys marker continuation-token "
        "start-after fetch-owner key-marker version-id-marker upload-id-marker max-uploads max-parts "
        "part-number-marker select-type";

    if (name.len > strlen("response-") && memcmp(name.ptr, "response-", strlen("response-")) == 0)
        return 1;
    return name.len == 0 || lii_word_place(arguments, ' ', name) >= 0;
}

static li_slice find_subresource(li_slice query)
{
    size_t at = 0;

    while (at < query.len) {
        size_t end = at;

        while (end < query.len && query.ptr[end] != '=' && query.ptr[end] != '&')
            end++;
        if (!is_argument(lii_piece(query.ptr + at, end - at)))
            return lii_piece(query.ptr + at, end - at);
        while (end < query.len && query.ptr[end] != '&')
            end++;
        at = end + 1;
    }
    return LII_S("");
}

static int has_version(li_slice text)
{
    return lii_contains(text, "versionId=");
}

/* The bucket in BUCKET.s3.REGION.amazonaws.com or BUCKET.localhost. It is empty if the path names the bucket. */
static li_slice bucket_of_host(li_slice host)
{
    static const char *const marks[] = { ".s3.", ".s3-", ".localhost" };
    size_t i;

    if (host.len == 0 || (host.len > 3 && memcmp(host.ptr, "s3.", 3) == 0))
        return LII_S("");
    for (i = 0; i < sizeof marks / sizeof *marks; i++) {
        const char *mark = lii_memmem(host.ptr, host.len, marks[i], strlen(marks[i]));

        if (mark)
            return lii_piece(host.ptr, (size_t)(mark - host.ptr));
    }
    return LII_S("");
}

/* path is percent-encoded. Returns 0 if the ARN does not fit. */
static int write_object_arn(li_slice bucket, li_slice path, char arn[LII_NEED_ARN])
{
    size_t len = (size_t)snprintf(arn, LII_NEED_ARN, "arn:aws:s3:::%.*s", LII_TEXT_OF(bucket));

    if (bucket.len == 0 && path.len > 0 && path.ptr[0] == '/')
        path = lii_piece(path.ptr + 1, path.len - 1);
    return lii_percent_decode(path, 0, arn + len, LII_NEED_ARN - len) >= 0;
}

int lii_s3_write_arn(const lii_sdk_call *call, char arn[LII_NEED_ARN])
{
    return write_object_arn(bucket_of_host(call->host), call->path, arn);
}

static void need_copy_source(lii_sdk_call *call)
{
    li_slice source = lii_request_header(call->aws.request, "x-amz-copy-source");
    const char *query = source.len > 0 ? memchr(source.ptr, '?', source.len) : NULL;
    const char *action = query ? "s3:GetObjectVersion" : "s3:GetObject";
    char arn[LII_NEED_ARN];

    if (query)
        source.len = (size_t)(query - source.ptr);
    if (source.len > 0 && write_object_arn(LII_S(""), source, arn))
        lii_call_need(call, action, arn, NULL);
}

/* Whether the tags of a copy need a permission depends on the source object, so only those in a header count. */
static void need_for_upload(lii_sdk_call *call, const char *arn)
{
    li_slice acl = lii_request_header(call->aws.request, "x-amz-acl");
    int is_plain_acl = acl.len == 0 || lii_slice_is(acl, "private") || lii_slice_is(acl, "bucket-owner-full-control");

    need_copy_source(call);
    if (lii_request_header(call->aws.request, "x-amz-tagging").len > 0)
        lii_call_need(call, "s3:PutObjectTagging", arn, NULL);
    if (!is_plain_acl)
        lii_call_need(call, "s3:PutObjectAcl", arn, NULL);
}

int lii_s3_next_key(li_slice body, size_t *at, li_slice *key)
{
    const char *begin = *at < body.len ? lii_memmem(body.ptr + *at, body.len - *at, "<Key>", strlen("<Key>")) : NULL;
    const char *end;

    if (!begin)
        return 0;
    begin += strlen("<Key>");
    end = memchr(begin, '<', (size_t)(body.ptr + body.len - begin));
    if (!end)
        return 0;
    *key = lii_piece(begin, (size_t)(end - begin));
    *at = (size_t)(end - body.ptr);
    return 1;
}

/* Each <Object> has a key, and may have a version. A key with an XML entity is not judged. */
static void need_each_key(lii_sdk_call *call, const char *bucket_arn)
{
    static const char end_tag[] = "</Object>", version_tag[] = "<VersionId>";
    li_slice rest = call->aws.request->given.body;
    char arn[2 * LII_NEED_ARN];
    const char *end;

    while (rest.len > 0 && (end = lii_memmem(rest.ptr, rest.len, end_tag, strlen(end_tag))) != NULL) {
        li_slice object = lii_piece(rest.ptr, (size_t)(end - rest.ptr) + strlen(end_tag));
        int is_version = lii_memmem(object.ptr, object.len, version_tag, strlen(version_tag)) != NULL;
        size_t at = 0;
        li_slice key;

        rest = lii_piece(rest.ptr + object.len, rest.len - object.len);
        if (!lii_s3_next_key(object, &at, &key) || key.len >= LII_NEED_ARN || memchr(key.ptr, '&', key.len)) {
            call->doubt = LII_DOUBT_OPERATION;
            continue;
        }
        snprintf(arn, sizeof arn, "%s/%.*s", bucket_arn, (int)key.len, key.ptr);
        lii_call_need(call, is_version ? "s3:DeleteObjectVersion" : "s3:DeleteObject", arn, NULL);
    }
}

static const s3_operation *find_s3_operation(const lii_sdk_call *call, int has_key)
{
    li_slice subresource = find_subresource(call->query);
    size_t i;

    for (i = 0; i < sizeof s3_operations / sizeof *s3_operations; i++) {
        const s3_operation *row = &s3_operations[i];

        if (row->has_key == has_key && lii_slice_is(subresource, row->subresource) &&
            lii_word_place(row->methods, ' ', call->method) >= 0)
            return row;
    }
    return NULL;
}

void lii_s3_list_needs(lii_sdk_call *call)
{
    const s3_operation *operation;
    const char *actions;
    char arn[LII_NEED_ARN];
    char *slash;

    if (!lii_s3_write_arn(call, arn))
        return;
    slash = strchr(arn, '/');
    if (slash && !slash[1])
        *slash = '\0';
    if (strcmp(arn, "arn:aws:s3:::") == 0) {
        if (lii_slice_is(call->method, "GET"))
            lii_call_need(call, "s3:ListAllMyBuckets", "", NULL);
        return;
    }
    operation = find_s3_operation(call, strchr(arn, '/') != NULL);
    if (!operation)
        return;
    actions = has_version(call->query) ? operation->versioned : operation->actions;
    if (!actions)
        return;
    if (strcmp(operation->subresource, "delete") == 0) {
        need_each_key(call, arn);
        return;
    }
    call->reads_object = strcmp(actions, "s3:GetObject") == 0 && !lii_slice_is(call->method, "POST");
    lii_call_need(call, actions, arn, NULL);
    if (strcmp(operation->subresource, "attributes") == 0)
        lii_call_need(call, has_version(call->query) ? "s3:GetObjectVersionAttributes" : "s3:GetObjectAttributes", arn,
                      NULL);
    if (strcmp(actions, "s3:PutObject") == 0)
        need_for_upload(call, arn);
}
