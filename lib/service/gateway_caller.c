/* gateway_caller.c - the caller that a test gives to a request, in place of a signature or a token. This file checks
 * its format, and decides whether it passes a route. gateway_jwt.c checks its claims. */
#include "base/format/caller.h"
#include "service/gateway.h"

enum { CALLER_MAX = 65536, CALLER_DEPTH = 32, ARN_BYTES_MAX = 2048, ID_BYTES_MAX = 128 };

static li_status check_lengths(lii_json_value iam, li_error *err)
{
    lii_json_value key, value;
    size_t at = 0;

    while (lii_json_next(iam, &at, &key, &value)) {
        size_t max = lii_json_text_is(key, "userArn", LI_Z) ? ARN_BYTES_MAX : ID_BYTES_MAX;

        if (value.type == LII_JSON_STRING && value.len - 2 > max)
            return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "iam", "%.*s of iam must have at most %d bytes",
                             LII_TEXT(key), (int)max);
    }
    return LI_OK;
}

static li_status check_iam(const li_allocator *allocator, lii_json_value iam, li_error *err)
{
    static const char members[] =
        "userArn:s accountId:s accessKey:s userId:s callerId:s principalOrgId:sz cognitoIdentity:oz";
    static const char principal[] = "arn:[a-z-]+:(iam|sts)::[0-9]{12}:(root|(user|assumed-role|federated-user)/.+)";
    lii_json_value cognito = lii_json_field(iam, "cognitoIdentity");
    lii_json_value arn = lii_json_field(iam, "userArn");
    li_status status = lii_shape_check(iam, members, 1, "iam", LI_DETAIL_NONE, err);
    char text[ARN_BYTES_MAX];
    li_slice given;

    if (status == LI_OK && cognito.type == LII_JSON_OBJECT)
        status = lii_shape_check(cognito, "identityId:s! identityPoolId:s! amr:a!", 1, "cognitoIdentity",
                                 LI_DETAIL_NONE, err);
    if (status == LI_OK)
        status = check_lengths(iam, err);
    if (status != LI_OK || arn.type == LII_JSON_NONE)
        return status;
    given = lii_piece(text, lii_json_text(arn, text, sizeof text));
    if (lii_gateway_matches(allocator, LII_S(principal), given))
        return LI_OK;
    return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "userArn",
                     "userArn must be like arn:aws:iam::ACCOUNT:user/NAME or "
                     "arn:aws:sts::ACCOUNT:assumed-role/ROLE/SESSION, but is \"%.*s\"",
                     LII_TEXT(given));
}

li_status li_http_caller_check(const char *json, size_t len, li_error *err)
{
    li_slice caller = lii_slice(json, len);
    lii_json_value iam;
    li_status status;
    int is_json;

    if (caller.len == 0)
        return LI_OK;
    is_json = caller.len <= CALLER_MAX && lii_json_check(caller.ptr, caller.len, CALLER_DEPTH, NULL) == 0;
    if (!is_json || lii_json_root(caller.ptr, caller.len).type != LII_JSON_OBJECT)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "caller",
                         "the caller must be a JSON object with at most %d bytes and %d levels", (int)CALLER_MAX,
                         (int)CALLER_DEPTH);
    status = lii_shape_check(lii_json_root(caller.ptr, caller.len), "iam:o claims:o", 1, "caller", LI_DETAIL_NONE, err);
    iam = lii_caller_get(caller, "iam");
    if (status != LI_OK || iam.type == LII_JSON_NONE)
        return status;
    if (lii_caller_get(caller, "claims").type != LII_JSON_NONE)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "caller", "a request can have iam or claims, but not both");
    return check_iam(&lii_malloc_allocator, iam, err);
}

int lii_gateway_caller_passes(const li_trigger *t, const lii_occurrence *o, lii_reaction *a)
{
    lii_http *h = o->state;
    lii_json_value iam = lii_caller_get(h->caller, "iam");
    lii_json_value claims = lii_caller_get(h->caller, "claims");
    int needs_iam = lii_slice_is(lii_option_text(t, "caller"), "IAM");
    int takes_any = lii_slice_is(lii_option_text(t, "caller"), "ANY");

    if (needs_iam && iam.type == LII_JSON_NONE) {
        lii_gateway_log(t, o, "the route has IAM authorization",
                        "give the request an identity with iam, or load the template without authorizers");
        lii_gateway_fail(t, o, a, LII_GATEWAY_NOT_SIGNED, NULL);
        return 0;
    }
    if (needs_iam || takes_any)
        h->iam = iam;
    else if (iam.type != LII_JSON_NONE)
        lii_gateway_log(t, o, "the function does not get the identity", "the route has no IAM authorization");
    if (claims.type == LII_JSON_NONE || lii_option_json(t, "jwt").type != LII_JSON_NONE)
        return 1;
    if (takes_any)
        return lii_gateway_jwt_pass_on(t, o, claims, a);
    lii_gateway_log(t, o, "the function does not get the claims", "the route has no JWT or Cognito authorizer");
    return 1;
}
