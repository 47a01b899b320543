/* provisioned.c - provisioned concurrency as callers ask for it, look at it and end it, and as the store has it. */
#include <stdio.h>

#include "engine/settings/rows.h"

/* At open, and when the handler of a version that was there before has been registered. */
li_status lii_provisioned_restore_locked(lii_version *version, const char *qualifier, uint64_t n, uint64_t modified_ms)
{
    lii_env *retired = NULL;     /* none was made yet */
    li_status status = lii_provisioned_ready_locked(version, NULL);

    if (status != LI_OK || version->locked.provisioned.requested > 0)
        return status;
    lii_provisioned_start_locked(version, n, qualifier, &retired);
    version->locked.provisioned.modified_ms = modified_ms;
    return LI_OK;
}

/* The version that is provisioned by this alias, which points to it; NULL: none. */
static lii_version *of_alias_locked(li_function *function, const char *alias, uint64_t number)
{
    lii_version *version = lii_version_number_locked(function, number);

    return version && version->locked.provisioned.requested > 0 &&
                   strcmp(version->locked.provisioned.qualifier, alias) == 0
               ? version
               : NULL;
}

li_status lii_provisioned_may_follow_locked(li_function *function, const char *alias, uint64_t before, uint64_t after,
                                            li_error *err)
{
    lii_version *to = lii_version_number_locked(function, after);

    if (!of_alias_locked(function, alias, before))
        return LI_OK;
    if (!to || after == LII_LATEST_PUBLISHED)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_PROVISIONED_LATEST, alias,
                         "provisioned concurrency requires a published version or an alias of one");
    if (to->locked.provisioned.requested > 0)
        return lii_error(err, LI_E_CONFLICT, LI_DETAIL_PROVISIONED_VERSION, to->locked.provisioned.qualifier,
                         "version %llu already has provisioned concurrency through %s",
                         (unsigned long long)after, to->locked.provisioned.qualifier);
    return lii_provisioned_ready_locked(to, err);
}

void lii_provisioned_follow_locked(li_function *function, const char *alias, uint64_t before, uint64_t after,
                                   lii_env **retired)
{
    lii_version *from = of_alias_locked(function, alias, before), *to = lii_version_number_locked(function, after);
    uint64_t n;

    if (!from)
        return;
    n = from->locked.provisioned.requested;
    lii_provisioned_end_locked(from, retired);
    if (to)
        lii_provisioned_start_locked(to, n, alias, retired);
}

static li_status check_room_locked(const lii_version *version, uint64_t n, li_error *err)
{
    const li_function *function = version->function;
    const li_engine *engine = version->engine;
    uint64_t others = function->locked.provisioned - version->locked.provisioned.requested;
    int64_t pool;

    if (function->locked.reserved >= 0) {
        if (n + others > (uint64_t)function->locked.reserved)
            return lii_error(err, LI_E_INVALID, LI_DETAIL_PROVISIONED_RESERVED, "n",
                             "provisioned concurrency of %llu exceeds the reserved concurrency of %lld", (unsigned long long)(n + others),
                             (long long)function->locked.reserved);
        return LI_OK;
    }
    pool = LII_CONFIG(engine, account_concurrency) - lii_pool_promised_locked(engine) +
           (int64_t)version->locked.provisioned.requested;
    if ((int64_t)n > pool)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_PROVISIONED_ACCOUNT, "n",
                         "provisioned concurrency of %llu exceeds the unreserved concurrency of %lld",
                         (unsigned long long)n, (long long)pool);
    if (pool - (int64_t)n < LII_CONFIG(engine, min_unreserved))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_PROVISIONED_MINIMUM, "n",
                         "provisioned concurrency of %llu would leave %lld unreserved; the minimum is %lld", (unsigned long long)n,
                         (long long)(pool - (int64_t)n), (long long)LII_CONFIG(engine, min_unreserved));
    return LI_OK;
}

/* The version of a qualifier that may be provisioned. */
static li_status find(li_engine *engine, const char *name, size_t name_len, const char *qualifier, size_t qualifier_len,
                      lii_target_ref *target, li_error *err)
{
    li_status status = lii_function_find_current(engine, name, name_len, lii_slice(qualifier, qualifier_len), target, err);

    if (status == LI_OK && (target->qualifier[0] == '\0' || strcmp(target->qualifier, "$LATEST") == 0))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_PROVISIONED_LATEST, "qualifier",
                         "provisioned concurrency requires a published version or an alias of one");
    return status;
}

static void fill_locked(const lii_version *version, li_provisioned_info *info)
{
    const lii_provisioned *p = &version->locked.provisioned;

    memset(info, 0, sizeof *info);
    info->size = sizeof *info;
    memcpy(info->qualifier, p->qualifier, sizeof info->qualifier);
    snprintf(info->reason, sizeof info->reason, "%s", p->reason ? p->reason : "");
    info->requested = p->requested;
    info->allocated = p->allocated;
    info->available = p->available;
    info->modified_ms = p->modified_ms;
    info->status = p->status;
}

/* NULL: the qualifier has no config of its own; err says so. */
static lii_version *own_config_locked(const lii_target_ref *target, li_error *err)
{
    lii_version *version = lii_version_locked(target->function, target->qualifier, 0);

    if (version && version->locked.provisioned.requested > 0 &&
        strcmp(version->locked.provisioned.qualifier, target->qualifier) == 0)
        return version;
    lii_error(err, LI_E_NOT_FOUND, LI_DETAIL_PROVISIONED_MISSING, target->qualifier,
              "no provisioned concurrency for %s:%s", target->function->name, target->qualifier);
    return NULL;
}

li_status li_provisioned_put(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                             size_t qualifier_len, uint64_t n, li_provisioned_info *info, li_error *err)
{
    li_provisioned_info found;
    lii_env *retired = NULL;
    lii_target_ref target;
    lii_version *version;
    li_status status = find(engine, name, name_len, qualifier, qualifier_len, &target, err);

    if (status != LI_OK)
        return status;
    if (n < 1 || n > 1000000)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_LIMIT_RANGE, "n",
                         "provisioned concurrency must be between 1 and 1000000, but is %llu",
                         (unsigned long long)n);
    lii_settings_lock(engine);
    version = lii_version_locked(target.function, target.qualifier, 0);
    if (!version || version == &target.function->latest)
        status = version ? lii_error(err, LI_E_INVALID, LI_DETAIL_PROVISIONED_LATEST, "qualifier",
                                     "the alias points to $LATEST, which cannot be provisioned")
                         : lii_not_there(target.function, target.qualifier, err);
    else if (version->number == LII_LATEST_PUBLISHED || (version->locked.code->flags & (LI_FUNCTION_PER_TENANT | LI_FUNCTION_MANAGED)))
        status = lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "qualifier", "provisioned concurrency is not supported for %s",
                           version->locked.code->flags & LI_FUNCTION_PER_TENANT ? "functions with tenant isolation"
                           : version->locked.code->flags & LI_FUNCTION_MANAGED  ? "functions on Managed Instances"
                                                                                : "$LATEST.PUBLISHED");
    else if (version->locked.provisioned.requested > 0 &&
             strcmp(version->locked.provisioned.qualifier, target.qualifier) != 0)
        status = lii_error(err, LI_E_CONFLICT,
                           lii_qualifier_is_version(lii_slice(target.qualifier, LI_Z)) ? LI_DETAIL_PROVISIONED_ALIAS
                                                                                       : LI_DETAIL_PROVISIONED_VERSION,
                           version->locked.provisioned.qualifier, "version %llu already has provisioned concurrency through %s",
                           (unsigned long long)version->number, version->locked.provisioned.qualifier);
    else
        status = check_room_locked(version, n, err);
    if (status == LI_OK)
        status = lii_provisioned_ready_locked(version, err);
    if (status == LI_OK)
        status = lii_settings_provisioned_locked(target.function, target.qualifier, n, err);
    if (status == LI_OK) {
        lii_provisioned_start_locked(version, n, target.qualifier, &retired);
        fill_locked(version, &found);
    }
    lii_settings_unlock(engine);
    lii_envs_retire_list(retired, LI_RETIRE_SPINDOWN);
    return status == LI_OK && info ? lii_options_write(info, &found, sizeof found) : status;
}

li_status li_provisioned_get(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                             size_t qualifier_len, li_provisioned_info *info, li_error *err)
{
    li_provisioned_info found;
    lii_target_ref target;
    const lii_version *version;
    li_status status = find(engine, name, name_len, qualifier, qualifier_len, &target, err);

    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&engine->lock);
    version = own_config_locked(&target, err);
    if (version)
        fill_locked(version, &found);
    pthread_mutex_unlock(&engine->lock);
    return version ? lii_options_write(info, &found, sizeof found) : LI_E_NOT_FOUND;
}

li_status li_provisioned_remove(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                                size_t qualifier_len, li_error *err)
{
    lii_env *retired = NULL;
    lii_target_ref target;
    lii_version *version;
    li_status status = find(engine, name, name_len, qualifier, qualifier_len, &target, err);

    if (status != LI_OK)
        return status;
    lii_settings_lock(engine);
    version = own_config_locked(&target, NULL);
    if (version)
        status = lii_settings_provisioned_locked(target.function, target.qualifier, 0, err);
    if (version && status == LI_OK)
        lii_provisioned_end_locked(version, &retired);
    lii_settings_unlock(engine);
    lii_envs_retire_list(retired, LI_RETIRE_SPINDOWN);
    return status;
}
