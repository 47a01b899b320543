/* iam.c - policies of identities looked at, and the roles by which services invoke functions (TRG-21). */
#include "service/iam.h"

#include <lambdainvoke/services.h>

#include "base/format/names.h"
#include "service/http.h"

enum { ROLES_MAX = 10000, ARN_MAX = 2048, DOCUMENT_MAX = 10240 };

lii_iam_verdict lii_iam_evaluate(lii_json_value policy, li_slice action, li_slice resource)
{
    const lii_iam_request request = { .action = action, .resource = resource, .has = LII_IAM_NO_CONDITIONS };
    lii_iam_verdict verdict = lii_iam_judge(policy, &request);

    /* Only a malformed value is unknown here, and that must not open access. */
    return verdict == LII_IAM_UNKNOWN ? LII_IAM_NOT_ALLOWED : verdict;
}

int lii_iam_allows(lii_json_value policy, li_slice action, li_slice resource)
{
    lii_iam_verdict verdict = lii_iam_evaluate(policy, action, resource);

    return verdict == LII_IAM_DENIED ? 0 : (int)verdict;
}

static int is_plain(lii_json_value statement)
{
    lii_json_value key, value;
    size_t at = 0;

    if (lii_json_next(lii_json_get(statement, "Condition", LI_Z), &at, &key, &value))
        return 0;
    return lii_json_get(statement, "Action", LI_Z).type != LII_JSON_NONE &&
           lii_json_get(statement, "Resource", LI_Z).type != LII_JSON_NONE;
}

int lii_iam_is_plain(lii_json_value policy)
{
    lii_json_value statements = lii_json_get(policy, "Statement", LI_Z), entry;
    size_t at = 0;

    if (statements.type == LII_JSON_OBJECT)
        return is_plain(statements);
    while (lii_json_next(statements, &at, NULL, &entry))
        if (!is_plain(entry))
            return 0;
    return 1;
}

/* ---- roles */

typedef struct role {
    size_t arn_len, len;
    char bytes[];                /* the ARN, and the document behind it */
} role;

typedef struct roles {
    const li_allocator *allocator;
    struct {
        pthread_mutex_t lock;    /* innermost */
        lii_table by_arn;
    } locked;
} roles;

static void *roles_make(li_engine *engine)
{
    roles *r = lii_calloc(lii_engine_allocator(engine), 1, sizeof *r);

    if (!r)
        return NULL;
    r->allocator = lii_engine_allocator(engine);
    if (pthread_mutex_init(&r->locked.lock, NULL) != 0) {
        lii_free(r->allocator, r);
        return NULL;
    }
    lii_table_init(&r->locked.by_arn, r->allocator);
    return r;
}

static void roles_free(void *registry)
{
    roles *r = registry;

    lii_table_free_values(&r->locked.by_arn);
    pthread_mutex_destroy(&r->locked.lock);
    lii_free(r->allocator, r);
}

static li_status roles_of(li_engine *engine, roles **r, li_error *err)
{
    li_status status = engine ? lii_engine_check_fork(engine, err)
                              : lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0, "engine must not be NULL");

    *r = status == LI_OK ? lii_engine_registry(engine, LII_REGISTRY_ROLES, roles_make, roles_free) : NULL;
    return status != LI_OK || *r ? status : lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory for roles");
}

static li_status check(li_slice arn, li_slice document, li_error *err)
{
    if (arn.len < 5 || arn.len > ARN_MAX || !lii_looks_like_arn(arn.ptr, arn.len))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_ROLE, arn.ptr, arn.len, "a role must be an ARN of at most %d bytes", (int)ARN_MAX);
    if (document.len > DOCUMENT_MAX)
        return lii_fail(err, LI_E_TOO_LARGE, LI_DETAIL_ROLE, arn.ptr, arn.len, "a role's policy must have at most %d bytes",
                        (int)DOCUMENT_MAX);
    if (lii_json_check(document.ptr, document.len, 128, NULL) != 0 ||
        lii_iam_allows(lii_json_root(document.ptr, document.len), LII_S("a"), LII_S("b")) < 0)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_ROLE, arn.ptr, arn.len,
                        "a role's policy must be JSON with a Statement whose entries have the Effect Allow or Deny");
    return LI_OK;
}

li_status li_role_put(li_engine *engine, const char *arn, size_t arn_len, const char *document, size_t document_len, li_error *err)
{
    li_slice name = lii_slice(arn, arn_len), text = lii_slice(document, document_len);
    void *old = NULL;
    roles *r;
    role *one;
    li_status status = roles_of(engine, &r, err);

    if (status == LI_OK)
        status = check(name, text, err);
    if (status != LI_OK)
        return status;
    one = lii_alloc(r->allocator, sizeof *one + name.len + text.len);
    if (!one)
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory for a role");
    one->arn_len = name.len;
    one->len = text.len;
    memcpy(one->bytes, name.ptr, name.len);
    memcpy(one->bytes + name.len, text.ptr, text.len);
    pthread_mutex_lock(&r->locked.lock);
    if (r->locked.by_arn.count >= ROLES_MAX && !lii_table_get(&r->locked.by_arn, name.ptr, name.len)) {
        status = LI_E_FULL;
    } else {
        status = lii_table_reserve(&r->locked.by_arn, 1);
        if (status == LI_OK) {
            old = lii_table_remove(&r->locked.by_arn, name.ptr, name.len);
            lii_table_put(&r->locked.by_arn, one->bytes, name.len, one, NULL);   /* there is room */
            one = NULL;
        }
    }
    pthread_mutex_unlock(&r->locked.lock);
    lii_free(r->allocator, old);
    lii_free(r->allocator, one);
    return status == LI_OK ? LI_OK
                           : lii_fail(err, status, LI_DETAIL_ROLE, name.ptr, name.len,
                                      status == LI_E_FULL ? "an engine can have at most 10000 roles" : "out of memory for a role");
}

li_status li_role_remove(li_engine *engine, const char *arn, size_t arn_len, li_error *err)
{
    li_slice name = lii_slice(arn, arn_len);
    void *gone;
    roles *r;
    li_status status = roles_of(engine, &r, err);

    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&r->locked.lock);
    gone = name.ptr ? lii_table_remove(&r->locked.by_arn, name.ptr, name.len) : NULL;
    pthread_mutex_unlock(&r->locked.lock);
    if (!gone)
        return lii_fail(err, LI_E_NOT_FOUND, LI_DETAIL_ROLE, name.ptr, name.len, "no IAM role with this ARN has been registered");
    lii_free(r->allocator, gone);
    return LI_OK;
}

int lii_role_allows(const li_trigger *t)
{
    li_slice arn = lii_option_text(t, "roleArn");
    int is_allowed = 0;
    const role *one;
    roles *r;

    if (arn.len == 0)
        return 1;
    if (roles_of(t->engine, &r, NULL) != LI_OK)
        return 0;
    pthread_mutex_lock(&r->locked.lock);
    one = lii_table_get(&r->locked.by_arn, arn.ptr, arn.len);
    if (one)
        is_allowed = lii_iam_allows(lii_json_root(one->bytes + one->arn_len, one->len), LII_S("lambda:InvokeFunction"),
                                    lii_slice(t->function_arn, LI_Z)) == 1;
    pthread_mutex_unlock(&r->locked.lock);
    return is_allowed;
}
