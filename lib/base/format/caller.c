/* caller.c - completes the IAM identity of a request's caller, and writes it for payload format 2.0. */
#include "base/format/caller.h"

#include <stdio.h>
#include <string.h>

lii_json_value lii_caller_get(li_slice caller, const char *name)
{
    lii_json_value none = { NULL, 0, LII_JSON_NONE };

    if (caller.len == 0)
        return none;
    return lii_json_get(lii_json_root(caller.ptr, caller.len), name, LI_Z);
}

/* Leaves the default in text if iam has no such member. */
static void read_text(lii_json_value iam, const char *name, char *text, size_t size)
{
    lii_json_value value = lii_json_get(iam, name, LI_Z);

    if (value.type == LII_JSON_STRING)
        lii_json_copy(value, text, size);
}

/* Returns the text after the nth colon, or "". */
static const char *skip_fields(const char *arn, int n)
{
    for (; n > 0 && *arn; arn++)
        if (*arn == ':')
            n--;
    return arn;
}

/* The forms are those of the policy variable aws:userid. */
static void set_defaults(lii_identity *identity, const char *resource)
{
    const char *key = "AKIAEXAMPLE";
    size_t size = sizeof identity->user_id;

    if (strncmp(resource, "assumed-role/", 13) == 0) {
        snprintf(identity->user_id, size, "AROAEXAMPLE:%.64s", strrchr(resource, '/') + 1);
        key = "ASIAEXAMPLE";
    } else if (strncmp(resource, "federated-user/", 15) == 0) {
        snprintf(identity->user_id, size, "%s:%.64s", identity->account_id, resource + 15);
        key = "ASIAEXAMPLE";
    } else if (strcmp(resource, "root") == 0) {
        snprintf(identity->user_id, size, "%s", identity->account_id);
    } else {
        snprintf(identity->user_id, size, "AIDAEXAMPLE");
    }
    snprintf(identity->access_key, sizeof identity->access_key, "%s", key);
}

void lii_identity_read(lii_json_value iam, const char *partition, const char *account, lii_identity *identity)
{
    char own_account[sizeof identity->account_id];
    const char *in_arn;

    snprintf(own_account, sizeof own_account, "%s", account);
    read_text(iam, "accountId", own_account, sizeof own_account);
    snprintf(identity->user_arn, sizeof identity->user_arn, "arn:%s:iam::%s:root", partition, own_account);
    read_text(iam, "userArn", identity->user_arn, sizeof identity->user_arn);
    in_arn = skip_fields(identity->user_arn, 4);
    snprintf(identity->account_id, sizeof identity->account_id, "%.*s", (int)strcspn(in_arn, ":"), in_arn);
    read_text(iam, "accountId", identity->account_id, sizeof identity->account_id);
    set_defaults(identity, skip_fields(in_arn, 1));
    read_text(iam, "accessKey", identity->access_key, sizeof identity->access_key);
    read_text(iam, "userId", identity->user_id, sizeof identity->user_id);
    memcpy(identity->caller_id, identity->user_id, sizeof identity->caller_id);
    read_text(iam, "callerId", identity->caller_id, sizeof identity->caller_id);
    identity->organization = lii_json_get(iam, "principalOrgId", LI_Z);
    identity->cognito = lii_json_get(iam, "cognitoIdentity", LI_Z);
}

void lii_caller_write_member(lii_json_writer *w, const char *name, lii_json_value value)
{
    lii_json_key(w, name);
    if (value.type == LII_JSON_NONE)
        lii_json_null(w);
    else
        lii_json_raw(w, value.ptr, value.len);
}

void lii_identity_write_authorizer(const lii_identity *identity, lii_json_writer *w)
{
    lii_json_key(w, "authorizer");
    lii_json_open(w, '{');
    lii_json_key(w, "iam");
    lii_json_open(w, '{');
    lii_json_member_string(w, "accessKey", identity->access_key, LI_Z);
    lii_json_member_string(w, "accountId", identity->account_id, LI_Z);
    lii_json_member_string(w, "callerId", identity->caller_id, LI_Z);
    lii_caller_write_member(w, "cognitoIdentity", identity->cognito);
    lii_caller_write_member(w, "principalOrgId", identity->organization);
    lii_json_member_string(w, "userArn", identity->user_arn, LI_Z);
    lii_json_member_string(w, "userId", identity->user_id, LI_Z);
    lii_json_close(w, '}');
    lii_json_close(w, '}');
}
