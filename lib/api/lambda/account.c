/* account.c - the limits of the account, and what it uses of them. */
#include "api/lambda/function.h"

static void sum_reserved(void *user, const li_function_info *info)
{
    int64_t *sums = user;

    sums[0]++;
    sums[1] += info->reserved_concurrency > 0 ? info->reserved_concurrency : 0;
}

static void get_account_settings(lii_request *request)
{
    int64_t limit = 1000, sums[2] = { 0, 0 };

    pthread_mutex_lock(&request->api->changing);
    if (request->api->sweep.n_changes > 0)       /* TotalCodeSize does not count unused code */
        lii_code_sweep(request->api);
    pthread_mutex_unlock(&request->api->changing);
    li_config_get(request->engine, "limits.account_concurrency", &limit);
    li_function_each(request->engine, NULL, 0, SIZE_MAX, sum_reserved, sums);
    lii_buf_addf(&request->out,
                 "{\"AccountLimit\":{\"TotalCodeSize\":80530636800,\"CodeSizeUnzipped\":262144000,\"CodeSizeZipped\":52428800,"
                 "\"ConcurrentExecutions\":%lld,\"UnreservedConcurrentExecutions\":%lld},"
                 "\"AccountUsage\":{\"TotalCodeSize\":%llu,\"FunctionCount\":%lld}}",
                 (long long)limit, (long long)(limit - sums[1]), (unsigned long long)lii_shelf_bytes(&request->api->shelf),
                 (long long)sums[0]);
    lii_reply(request, 200);
}

const lii_route lii_account_routes[] = {
    { "GET", "/2016-08-19/account-settings", "GetAccountSettings", get_account_settings, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};
