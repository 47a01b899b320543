/* check.c - checks the SDK calls of a template's functions against their roles. On the server, api.c passes each request
 * here. A package answers most calls elsewhere, so it first sends each one to the route at the end of this file. */
#include <stdio.h>

#include "api/findings.h"
#include "api/permission/permission.h"
#include "api/signature.h"
#include "base/crc.h"
#include "base/os.h"

/* ---- the roles of the stacks */

static int shares_function(const li_private_roles *a, const li_private_roles *b)
{
    const lii_table_slot *slot;
    size_t i;

    for (i = 0; (slot = lii_table_next(&a->by_lineage, &i)) != NULL; i++)
        if (lii_table_get(&b->by_lineage, slot->key, slot->key_len))
            return 1;
    return 0;
}

void li_private_api_give_roles(li_api *api, const void *owner, li_private_roles *roles, int mode)
{
    li_private_roles **link = &api->checks.roles;

    pthread_mutex_lock(&api->checks.lock);
    while (*link) {
        li_private_roles *old = *link;

        if (old->owner != owner && !(roles && shares_function(roles, old))) {
            link = &old->older;
            continue;
        }
        *link = old->older;
        li_private_roles_free(old);
    }
    if (roles) {
        roles->owner = owner;
        roles->mode = mode;
        roles->older = api->checks.roles;
        api->checks.roles = roles;
    }
    atomic_store(&api->checks.is_on, api->checks.roles != NULL);
    pthread_mutex_unlock(&api->checks.lock);
}

void lii_permissions_free(li_api *api)
{
    lii_permissions_log_summary(api);
    lii_unjudged_free(api->checks.unjudged);
    while (api->checks.roles)
        li_private_api_give_roles(api, api->checks.roles->owner, NULL, LII_ROLES_WARN);
}

uint32_t lii_lineage_of_function(li_engine *engine, const char *name)
{
    char arn[300];

    snprintf(arn, sizeof arn, "arn:aws:lambda:%s:%s:function:%.100s", li_engine_get_region(engine),
             li_engine_get_account(engine), name);
    return lii_crc32(arn, strlen(arn));
}

/* ---- one call */

typedef struct call_check {
    uint32_t lineage;
    lii_doubt doubt;  /* why the role does not decide this call, if it does not */
    int is_repeated;  /* it has been counted and reported before */
    int is_unsent;    /* it cannot be made to fail */
    const char *note; /* for its findings, or NULL */
    char trace[LII_AWS_TRACE];
    /* The check sets the rest. */
    const lii_entity *function;
    int n_needs;
    int result; /* LII_CALL_* */
    int has_finding;
    char subject[LII_SUBJECT_SIZE]; /* the last one that was not judged */
    char denial[LII_DENIAL_TEXT];   /* "": the call goes on */
} call_check;

static void raise_result(call_check *check, int result)
{
    if (result > check->result)
        check->result = result;
}

/* The needs of a batch often have the same subject, which is then counted once. */
static void note_unjudged(lii_sdk_call *call, const lii_need *need, lii_doubt doubt, li_slice cause)
{
    call_check *check = call->user;
    char subject[LII_SUBJECT_SIZE];

    raise_result(check, LII_CALL_UNJUDGED);
    lii_need_write_subject(need, cause, subject);
    if (check->is_repeated || strcmp(subject, check->subject) == 0)
        return;
    memcpy(check->subject, subject, strlen(subject) + 1);
    lii_unjudged_add(&call->aws.request->api->checks.unjudged, doubt, subject, 1);
    if (call->roles && call->roles->mode == LII_ROLES_ENFORCE_ALL && !check->denial[0])
        snprintf(check->denial, sizeof check->denial, "enforce-all denies a call that was not judged: %s. %.220s",
                 subject, lii_doubt_text(doubt));
}

/* For a call whose needs are not all known. */
static void note_unjudged_call(lii_sdk_call *call, li_slice who, lii_doubt doubt)
{
    li_slice operation = call->aws.operation[0] ? lii_slice(call->aws.operation, LI_Z) : call->method;
    lii_need need = { .who = who, .resources = { call->aws.operation[0] ? LII_S("") : call->path } };
    char name[LII_SUBJECT_SIZE];

    snprintf(name, sizeof name, "%s:%.*s", call->aws.service, LII_TEXT_OF(operation));
    need.actions = lii_slice(name, LI_Z);
    note_unjudged(call, &need, doubt, LII_S(""));
}

static void remember_object(lii_request *request, const call_check *check, li_slice arn)
{
    lii_object_read *object = &request->object;

    request->reads_object = 1;
    object->lineage = check->lineage;
    lii_aws_copy_text(object->bucket, sizeof object->bucket, lii_arn_owner(arn));
    lii_aws_copy_text(object->trace, sizeof object->trace, lii_slice(check->trace, LI_Z));
}

static void check_need(lii_sdk_call *call, lii_need *need)
{
    li_api *api = call->aws.request->api;
    call_check *check = call->user;
    lii_judgement judged;
    int is_refused;

    need->who = check->function->id;
    need->role = check->function->role;
    need->stacks = api->checks.roles;
    judged = lii_need_judge(call->roles, need);
    is_refused = lii_is_refusal(judged.verdict);
    check->n_needs++;
    if (call->reads_object)
        remember_object(call->aws.request, check, need->resources[0]);
    if (judged.doubt)
        note_unjudged(call, need, judged.doubt, judged.cause);
    if (is_refused)
        raise_result(check, LII_CALL_REFUSED);
    if (check->is_repeated || !(is_refused || judged.is_suspect))
        return;
    if (is_refused && call->roles->mode != LII_ROLES_WARN && !check->denial[0])
        lii_denial_write(call, need, judged.verdict, check->denial);
    check->has_finding = 1;
    lii_need_report(api, call->roles, need, judged.verdict, check->trace[0] ? check->trace : NULL, check->note);
}

static void split_target(lii_sdk_call *call, li_slice target)
{
    const char *mark = memchr(target.ptr, '?', target.len);

    call->path = mark ? lii_piece(target.ptr, (size_t)(mark - target.ptr)) : target;
    call->query = mark ? lii_piece(mark + 1, target.len - call->path.len - 1) : LII_S("");
}

void lii_sdk_call_split_url(lii_sdk_call *call, li_slice url)
{
    call->host = lii_piece(url.ptr, 0);
    while (call->host.len < url.len && url.ptr[call->host.len] != '/' && url.ptr[call->host.len] != '?')
        call->host.len++;
    split_target(call, lii_piece(url.ptr + call->host.len, url.len - call->host.len));
}

/* Smithy's RPC protocol has the operation at the end of the path. */
static void read_sdk_call(lii_request *request, lii_sdk_call *call)
{
    static const char mark[] = "/operation/";
    const char *found = lii_memmem(call->path.ptr, call->path.len, mark, strlen(mark));
    const char *end = call->path.ptr + call->path.len;

    lii_aws_read_call(request, &call->aws);
    if (strcmp(call->aws.service, "s3") == 0)
        call->aws.protocol = LII_AWS_REST; /* an object may look like a form */
    if (found && lii_request_header(request, "smithy-protocol").ptr)
        lii_aws_copy_text(call->aws.operation, sizeof call->aws.operation,
                          lii_piece(found + strlen(mark), (size_t)(end - found) - strlen(mark)));
}

void lii_sdk_call_read(lii_request *request, li_slice target, lii_sdk_call *call)
{
    split_target(call, target);
    read_sdk_call(request, call);
}

/* Prepares the call for check_need. Returns 0 if no template has the function. */
static int find_caller_locked(lii_sdk_call *call, call_check *check)
{
    call->take = check_need;
    call->user = check;
    for (call->roles = call->aws.request->api->checks.roles; call->roles; call->roles = call->roles->older) {
        check->function = lii_table_get(&call->roles->by_lineage, (const char *)&check->lineage, sizeof check->lineage);
        if (check->function)
            return 1;
    }
    return 0;
}

/* GetCallerIdentity needs no permission. */
static void judge_call_locked(lii_sdk_call *call, call_check *check)
{
    if (strcmp(call->aws.service, "sts") == 0 && strcmp(call->aws.operation, "GetCallerIdentity") == 0)
        return;
    call->doubt = check->doubt;
    if (!call->doubt)
        lii_call_list_needs(call);
    if (!call->doubt && check->n_needs == 0)
        call->doubt = LII_DOUBT_OPERATION;
    if (call->doubt && check->result != LII_CALL_REFUSED)
        note_unjudged_call(call, check->function->id, call->doubt);
}

/* Returns 1 if it has responded with a denial. call has the method, the host, the path and the query. */
static int check_call(lii_request *request, lii_sdk_call *call, call_check *check)
{
    li_api *api = request->api;

    read_sdk_call(request, call);
    lii_aws_trace(&call->aws, check->trace);
    pthread_mutex_lock(&api->checks.lock);
    if (find_caller_locked(call, check))
        judge_call_locked(call, check);
    else if (check->doubt == LII_DOUBT_CALLER)
        note_unjudged_call(call, LII_S("a function"), check->doubt);
    if (!check->is_repeated && (check->function || check->doubt == LII_DOUBT_CALLER))
        api->checks.n_calls[check->result]++;
    pthread_mutex_unlock(&api->checks.lock);
    request->object.result = check->result;
    if (!check->denial[0] || check->is_unsent)
        return 0;
    lii_reply_header(request, "X-Lambdainvoke-Finding", "denied", LI_Z);
    lii_denial_respond(call, check->denial);
    return 1;
}

/* S3 reveals that a key is missing only to a caller that may list the bucket. The call has been counted, so its count
 * moves if this need makes its result worse. The request's own bytes may be gone. */
int lii_permissions_deny_missing(const lii_aws_call *aws)
{
    lii_request *request = aws->request;
    const lii_object_read *object = &request->object;
    uint64_t *n_calls = request->api->checks.n_calls;
    call_check check = { .note = "Without it, S3 responds to a missing key with 403 AccessDenied, and not with 404." };
    lii_sdk_call call = { .aws = *aws };

    if (!request->reads_object || object->result == LII_CALL_REFUSED)
        return 0;
    check.lineage = object->lineage;
    check.result = object->result;
    snprintf(check.trace, sizeof check.trace, "%s", object->trace);
    pthread_mutex_lock(&request->api->checks.lock);
    if (object->bucket[0] && find_caller_locked(&call, &check))
        lii_call_need(&call, "s3:ListBucket", object->bucket, NULL);
    if (n_calls[object->result] > 0) {
        n_calls[object->result]--;
        n_calls[check.result]++;
    }
    pthread_mutex_unlock(&request->api->checks.lock);
    if (check.has_finding || check.denial[0])
        lii_reply_header(request, "X-Lambdainvoke-Finding", check.denial[0] ? "denied" : "reported", LI_Z);
    if (!check.denial[0])
        return 0;
    lii_aws_refuse(aws, 403, "AccessDenied", "%s", check.denial);
    return 1;
}

/* ---- on the server */

/* Reads the eight hexadecimal digits after a mark in a header. */
static int read_lineage(const lii_request *request, const char *header, const char *mark, uint32_t *lineage)
{
    enum { DIGITS = 8 };
    li_slice value = lii_request_header(request, header);
    const char *p = value.len > 0 ? lii_memmem(value.ptr, value.len, mark, strlen(mark)) : NULL;
    int i;

    if (!p || (size_t)(value.ptr + value.len - p) < strlen(mark) + DIGITS)
        return 0;
    p += strlen(mark);
    *lineage = 0;
    for (i = 0; i < DIGITS && lii_hex_digit(p[i]) >= 0; i++)
        *lineage = *lineage << 4 | (uint32_t)lii_hex_digit(p[i]);
    return i == DIGITS;
}

static int has_function_key(const lii_request *request)
{
    li_slice signature = lii_request_header(request, "Authorization");
    const char *scope = request->api->checks.scope;

    return scope[0] && signature.len > 0 && lii_memmem(signature.ptr, signature.len, scope, strlen(scope));
}

/* A request with a wrong signature must cause no finding, and must not learn the name of the role. */
int lii_sdk_call_is_signed(lii_request *request)
{
    lii_aws_call aws;
    const char *code;

    lii_aws_read_call(request, &aws);
    return lii_signature_refusal(request, aws.service, &code) == NULL;
}

/* An SDK names its function in the application ID. An older one has only the trace header, and only during an
 * invocation. */
int lii_permissions_deny(lii_request *request)
{
    lii_sdk_call call = { .method = request->given.method, .host = request->host };
    call_check check;
    uint32_t lineage = 0;
    int is_named;

    if (!lii_request_header(request, "Authorization").ptr)
        return 0;
    is_named = read_lineage(request, "User-Agent", "app/" LII_APP_ID, &lineage);
    if ((!is_named && !has_function_key(request)) || !lii_sdk_call_is_signed(request))
        return 0;
    check = (call_check){ .lineage = lineage };
    if (!has_function_key(request))
        check.doubt = LII_DOUBT_CREDENTIALS;
    else if (!is_named && !read_lineage(request, "X-Amzn-Trace-Id", "Lineage=1:", &check.lineage))
        check.doubt = LII_DOUBT_CALLER;
    split_target(&call, request->given.target);
    return check_call(request, &call, &check);
}

/* ---- in a package */

/* The header X-Lambdainvoke-Case says what only the package can see. Returns 0 if it is not valid. */
static int read_call_case(const lii_request *request, call_check *check)
{
    li_slice name = lii_request_header(request, "X-Lambdainvoke-Case");

    if (!name.ptr)
        return 1;
    if (lii_slice_is(name, "other-credentials")) {
        check->doubt = LII_DOUBT_CREDENTIALS;
    } else if (lii_slice_is(name, "stubbed")) {
        check->doubt = LII_DOUBT_MOCK;
        check->is_unsent = 1;
    } else if (lii_slice_is(name, "presigned")) {
        check->note = LII_PRESIGNED_NOTE;
        check->is_unsent = 1;
    } else if (lii_slice_is(name, "not-found")) {
        check->is_repeated = 1;
    } else {
        return 0;
    }
    return 1;
}

/* The header X-Lambdainvoke-Call has "METHOD URL". The other headers and the body are those of the SDK's request. */
static void check_described_call(lii_request *request)
{
    li_slice line = lii_request_header(request, "X-Lambdainvoke-Call");
    const char *scheme_end = line.len > 0 ? lii_memmem(line.ptr, line.len, "://", 3) : NULL;
    lii_sdk_call call = { .method = lii_first_word(line) };
    call_check check = { .lineage = lii_lineage_of_function(request->engine, request->parts[0].ptr) };
    li_slice rest;

    if (!read_call_case(request, &check)) {
        lii_reply_invalid(request,
                          "The header X-Lambdainvoke-Case must be other-credentials, stubbed, presigned or not-found.");
        return;
    }
    if (!scheme_end) {
        lii_reply_invalid(request, "The header X-Lambdainvoke-Call must have the method and the URL of the request.");
        return;
    }
    rest = lii_piece(scheme_end + 3, (size_t)(line.ptr + line.len - scheme_end) - 3);
    lii_sdk_call_split_url(&call, rest);
    if (check_call(request, &call, &check))
        return;
    if (check.is_repeated && lii_permissions_deny_missing(&call.aws))
        return;
    if (check.has_finding)
        lii_reply_header(request, "X-Lambdainvoke-Finding", "reported", LI_Z);
    lii_reply_empty(request, 204);
}

static void check_given_response(lii_request *request)
{
    lii_presigned_check(request->api, request->parts[0].ptr, request->given.body);
    lii_reply_empty(request, 204);
}

const lii_route lii_permission_routes[] = {
    { "POST", "/_lambdainvoke/permissions/{}/response", "permissions", check_given_response, 32 * LII_DOCUMENT,
      LII_ADMIN },
    { "POST", "/_lambdainvoke/permissions/{}", "permissions", check_described_call, 32 * LII_DOCUMENT, LII_ADMIN },
    { "GET", "/_lambdainvoke/permissions", "permissions", lii_permissions_summarize, LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};
