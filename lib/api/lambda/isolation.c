/* isolation.c - TenancyConfig and CapacityProviderConfig of a function, for draft.c. They decide which invocations may
 * share an execution environment: those of one tenant, or several at the same time.
 *
 * AWS fixes both when the function is created. A template may still change them, because it replaces the function. */
#include <cjson/cJSON.h>
#include <string.h>

#include "api/lambda/function.h"
#include "api/lambda/model.h"
#include "base/error.h"
#include "json/document.h"

#define INSTANCES_CONFIG "LambdaManagedInstancesCapacityProviderConfig"
#define MAX_CONCURRENCY "PerExecutionEnvironmentMaxConcurrency"
#define GIB_PER_VCPU "ExecutionEnvironmentMemoryGiBPerVCpu"

enum { CONCURRENCY_LIMIT = 1600, MANAGED_MEMORY_MB = 2048, ORDINARY_MEMORY_MB = 128 };

const lii_member lii_tenancy_members[] = { { "TenantIsolationMode", LII_WORD_MEMBER, 1, 0, 0, "PER_TENANT", NULL },
                                           LII_MEMBERS_END };

static const lii_member instances_members[] = {
    { "CapacityProviderArn", LII_TEXT_MEMBER, 1, 1, 140,
      "arn:aws[a-zA-Z-]*:lambda:" LII_MODEL_REGION ":\\d{12}:capacity-provider:[a-zA-Z0-9-_]+", NULL },
    { MAX_CONCURRENCY, LII_WHOLE_MEMBER, 0, 1, CONCURRENCY_LIMIT, NULL, NULL },
    { GIB_PER_VCPU, LII_NUMBER_MEMBER, 0, 2, 8, NULL, NULL },
    LII_MEMBERS_END
};
const lii_member lii_capacity_members[] = { { INSTANCES_CONFIG, LII_OBJECT_MEMBER, 1, 0, 0, NULL, instances_members },
                                            LII_MEMBERS_END };

/* The defaults that AWS documents for each runtime. */
static int concurrency_per_vcpu(li_slice runtime)
{
    const char *name = runtime.ptr ? runtime.ptr : "";

    if (strncmp(name, "nodejs", 6) == 0)
        return 64;
    if (strncmp(name, "java", 4) == 0 || strncmp(name, "dotnet", 6) == 0)
        return 32;
    return strncmp(name, "python", 6) == 0 ? 16 : 8;
}

static double number_or_add(cJSON *object, const char *name, double standard)
{
    const cJSON *given = cJSON_GetObjectItemCaseSensitive(object, name);

    if (cJSON_IsNumber(given))
        return given->valuedouble;
    lii_doc_set(object, name, cJSON_CreateNumber(standard));
    return standard;
}

static void add_capacity_defaults(cJSON *config, li_slice runtime, uint32_t memory_mb)
{
    cJSON *instances = cJSON_GetObjectItemCaseSensitive(config, INSTANCES_CONFIG);
    int vcpus = (int)(memory_mb / 1024.0 / number_or_add(instances, GIB_PER_VCPU, 2));
    int concurrency = concurrency_per_vcpu(runtime) * (vcpus > 1 ? vcpus : 1);

    if (concurrency > CONCURRENCY_LIMIT)
        concurrency = CONCURRENCY_LIMIT;
    number_or_add(instances, MAX_CONCURRENCY, concurrency);
}

/* Memory size and log format have other defaults on Managed Instances. */
static void set_compute_defaults(lii_draft *s, int is_managed)
{
    if (!(s->mask & LI_FUNCTION_SET_MEMORY))
        s->spec.memory_mb = is_managed ? MANAGED_MEMORY_MB : ORDINARY_MEMORY_MB;
    if (!(s->mask & LI_FUNCTION_SET_LOGGING))
        s->spec.log_format = is_managed ? LI_LOG_FORMAT_JSON : LI_LOG_FORMAT_TEXT;
    s->mask |= LI_FUNCTION_SET_MEMORY | LI_FUNCTION_SET_LOGGING;
}

static uint32_t flag_after(const cJSON *config, uint32_t flag, uint32_t before)
{
    return cJSON_IsObject(config) ? flag : before & flag;
}

li_status lii_isolation_read(const lii_request *request, cJSON *body, const li_function_info *was, lii_draft *s,
                             li_error *err)
{
    cJSON *capacity = cJSON_GetObjectItemCaseSensitive(body, "CapacityProviderConfig");
    const cJSON *snap_start = cJSON_GetObjectItemCaseSensitive(body, "SnapStart");
    li_slice runtime = lii_body_text(body, "Runtime");
    uint32_t before = was ? was->flags & (LI_FUNCTION_PER_TENANT | LI_FUNCTION_MANAGED) : 0;
    uint32_t after =
        flag_after(cJSON_GetObjectItemCaseSensitive(body, "TenancyConfig"), LI_FUNCTION_PER_TENANT, before) |
        flag_after(capacity, LI_FUNCTION_MANAGED, before);
    int changes_compute = ((before ^ after) & LI_FUNCTION_MANAGED) != 0;
    int is_change_by_client = was && after != before && !(request->given.flags & LI_API_OF_HOST);
    const char *isolation = after & LI_FUNCTION_MANAGED ? "a CapacityProviderConfig" : "tenant isolation";
    uint32_t memory_mb;

    if (is_change_by_client && changes_compute)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, was->arn, LI_Z,
                        "CapacityProviderConfig isn't supported for Lambda Default functions.");
    if (is_change_by_client)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, was->arn, LI_Z,
                        "TenancyConfig can only be set when a function is created.");
    if (after != 0 && lii_slice_is(lii_body_text(snap_start, "ApplyOn"), "PublishedVersions"))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "SnapStart", LI_Z,
                        "SnapStart is not supported for functions with %s.", isolation);
    s->spec.flags |= after;
    s->mask |= LI_FUNCTION_SET_ISOLATION;
    if (changes_compute)
        set_compute_defaults(s, (after & LI_FUNCTION_MANAGED) != 0);
    if (!runtime.ptr)
        runtime = lii_body_text(s->attributes, "Runtime");
    memory_mb = s->spec.memory_mb;
    if (was && !(s->mask & LI_FUNCTION_SET_MEMORY))
        memory_mb = was->memory_mb;
    if (!(after & LI_FUNCTION_MANAGED))
        cJSON_DeleteItemFromObjectCaseSensitive(s->attributes, "CapacityProviderConfig");
    else if (cJSON_IsObject(capacity))
        add_capacity_defaults(capacity, runtime, memory_mb);
    return LI_OK;
}
