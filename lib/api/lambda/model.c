/* model.c - checks the parameters in the path and the query of a request against AWS's service model, before the
 * operation runs, and knows the names of runtimes. The members of a body are checked by each operation. */
#include <cjson/cJSON.h>

#include "api/lambda/model.h"
#include "base/log.h"
#include "json/document.h"

#define TAGGABLE                                                                                                                      \
    "arn:(aws[a-zA-Z-]*):lambda:" LII_MODEL_REGION ":\\d{12}:(function:[a-zA-Z0-9-_]+(:(\\$LATEST|[a-zA-Z0-9-_]+))?|"                  \
    "layer:([a-zA-Z0-9-_]+)|code-signing-config:csc-[a-z0-9]{17}|event-source-mapping:[0-9a-fA-F]{8}-[0-9a-fA-F]{4}-[0-9a-fA-F]{4}-"  \
    "[0-9a-fA-F]{4}-[0-9a-fA-F]{12}|(capacity-provider|network-connector):[a-zA-Z0-9-_]{1,64})"
#define WITH_POLICY LII_MODEL_LAMBDA "(function:[a-zA-Z0-9-_]+(:(\\$LATEST(\\.PUBLISHED)?|[a-zA-Z0-9-_])+)?|runtime/[a-zA-Z0-9-_./]+)"
#define LAYER_NAME "(" LII_MODEL_LAMBDA "layer:[a-zA-Z0-9-_]{1,140}|[a-zA-Z0-9-_]{1,140})"
#define QUALIFIED_OPERATIONS                                                                                                   \
    "GetFunction GetFunctionConfiguration DeleteFunction AddPermission RemovePermission GetPolicy PutFunctionEventInvokeConfig " \
    "UpdateFunctionEventInvokeConfig GetFunctionEventInvokeConfig DeleteFunctionEventInvokeConfig GetRuntimeManagementConfig "   \
    "PutRuntimeManagementConfig"
#define URL_OPERATIONS "CreateFunctionUrlConfig GetFunctionUrlConfig UpdateFunctionUrlConfig DeleteFunctionUrlConfig"
#define SCALING_OPERATIONS "GetFunctionScalingConfig PutFunctionScalingConfig"

enum { IN_QUERY = -1, PARAMETERS_MAX = 8 };

/* Of the rows that fit a request and have the same name, the first one applies. */
static const struct parameter {
    const char *operations; /* their names, or a part of their routes' path */
    int part;               /* of the path, or IN_QUERY */
    lii_member member;
} parameters[] = {
    { QUALIFIED_OPERATIONS, IN_QUERY, { "Qualifier", LII_TEXT_MEMBER, 0, 1, 128, LII_MODEL_QUALIFIER, NULL } },
    { URL_OPERATIONS, IN_QUERY, { "Qualifier", LII_TEXT_MEMBER, 0, 1, 128, "((?!^\\d+$)^[0-9a-zA-Z-_]+$)", NULL } },
    { SCALING_OPERATIONS,
      IN_QUERY,
      { "Qualifier", LII_TEXT_MEMBER, 0, 1, 128, "(\\$LATEST\\.PUBLISHED|[0-9]+)", NULL } },
    { "/provisioned-concurrency", IN_QUERY, { "Qualifier", LII_TEXT_MEMBER, 0, 1, 128, "(|[a-zA-Z0-9$_-]+)", NULL } },
    { QUALIFIED_OPERATIONS
      " ListVersionsByFunction ListFunctionEventInvokeConfigs GetFunctionCodeSigningConfig PutFunctionCodeSigningConfig "
      "DeleteFunctionCodeSigningConfig",
      0,
      { "FunctionName", LII_TEXT_MEMBER, 0, 1, 256, LII_MODEL_NAMESPACED, NULL } },
    { SCALING_OPERATIONS " GetFunctionRecursionConfig PutFunctionRecursionConfig",
      0,
      { "FunctionName", LII_TEXT_MEMBER, 0, 1, 140, LII_MODEL_BEFORE_NAME "([a-zA-Z0-9-_]+)", NULL } },
    { URL_OPERATIONS " ListFunctionUrlConfigs",
      0,
      { "FunctionName", LII_TEXT_MEMBER, 0, 1, 140, LII_MODEL_URL_FUNCTION, NULL } },
    { "/functions/{}", 0, { "FunctionName", LII_TEXT_MEMBER, 0, 1, 140, LII_MODEL_FUNCTION, NULL } },
    { "RemovePermission", 1, { "StatementId", LII_TEXT_MEMBER, 0, 1, 100, "([a-zA-Z0-9-_.]+)", NULL } },
    { "ListFunctions", IN_QUERY, { "MasterRegion", LII_TEXT_MEMBER, 0, 1, 50, "ALL|" LII_MODEL_REGION, NULL } },
    { "ListEventSourceMappings", IN_QUERY, { "FunctionName", LII_TEXT_MEMBER, 0, 1, 256, LII_MODEL_NAMESPACED, NULL } },
    { "ListEventSourceMappings", IN_QUERY, { "EventSourceArn", LII_TEXT_MEMBER, 0, 0, 10000, LII_MODEL_ARN, NULL } },
    { "/event-source-mappings/{}", 0, { "UUID", LII_TEXT_MEMBER, 0, 36, 36, NULL, NULL } },
    { "/layers/{}", 0, { "LayerName", LII_TEXT_MEMBER, 0, 1, 2048, LAYER_NAME, NULL } },
    { "RemoveLayerVersionPermission", 2, { "StatementId", LII_TEXT_MEMBER, 0, 1, 100, "([a-zA-Z0-9-_]+)", NULL } },
    { "ListLayers", IN_QUERY, { "Arn", LII_TEXT_MEMBER, 0, 1, 2048, LII_MODEL_LAYER_VERSION, NULL } },
    { "ListLayers ListLayerVersions",
      IN_QUERY,
      { "CompatibleArchitecture", LII_WORD_MEMBER, 0, 0, 0, LII_MODEL_ARCHITECTURES, NULL } },
    { "/tags/{}", 0, { "Resource", LII_TEXT_MEMBER, 0, 1, 10000, TAGGABLE, NULL } },
    { "/resource-policy/{}", 0, { "ResourceArn", LII_TEXT_MEMBER, 0, 0, 512, WITH_POLICY, NULL } },
    { "DeleteResourcePolicy", IN_QUERY, { "RevisionId", LII_TEXT_MEMBER, 0, 36, 36, LII_MODEL_UUID, NULL } },
};

static int is_parameter_of(const struct parameter *p, const lii_route *route)
{
    if (p->operations[0] == '/')
        return strstr(route->path, p->operations) != NULL;
    return lii_is_listed(p->operations, route->operation);
}

/* Returns the value of a parameter, which may be in text, or NULL if the request has none. */
static const char *parameter_value(const lii_request *request, const struct parameter *p, char *text, size_t size)
{
    int found;

    if (p->part != IN_QUERY)
        return request->parts[p->part].ptr;
    found = lii_request_query(request, p->member.name, text, size);
    if (found < 0)
        return "(invalid)";
    if (found == 0 || !text[0]) /* some SDKs send an empty value for one that is not set */
        return NULL;
    return text;
}

int lii_model_check_parameters(lii_request *request, const lii_route *route)
{
    lii_member members[PARAMETERS_MAX + 1] = { LII_MEMBERS_END };
    const struct parameter *p;
    char text[2100];
    cJSON *given;
    int result;
    int n = 0;

    /* Invocations and durable executions check their own, without allocating. */
    if (strncmp(route->path, "/2", 2) != 0 || strncmp(route->operation, "Invoke", 6) == 0 ||
        strstr(route->operation, "Durable"))
        return 0;
    given = cJSON_CreateObject();
    for (p = parameters; given && p < parameters + sizeof parameters / sizeof parameters[0] && n < PARAMETERS_MAX;
         p++) {
        const char *value;

        if (!is_parameter_of(p, route) || cJSON_GetObjectItemCaseSensitive(given, p->member.name))
            continue;
        value = parameter_value(request, p, text, sizeof text);
        if (!value)
            continue;
        lii_doc_add_string(given, p->member.name, value);
        members[n++] = p->member;
    }
    if (lii_doc_is_complete(given)) {
        result = lii_members_check(request, given, members, NULL);
    } else {
        lii_reply_status(request, LI_E_NOMEM, NULL);
        result = -1;
    }
    cJSON_Delete(given);
    return result;
}

/* ---- runtimes */

static int is_listed(const char *list, const char *name)
{
    size_t len = strlen(name);
    const char *at;

    for (at = list; len > 0 && !strchr(name, ',') && (at = strstr(at, name)) != NULL; at++)
        if ((at == list || at[-1] == ' ') && (at[len] == ',' || at[len] == '\0'))
            return 1;
    return 0;
}

static int is_own_runtime(const li_api *api, const char *name)
{
    return api->options.has_runtime && api->options.has_runtime(api->options.user, name);
}

int lii_model_is_runtime(const li_api *api, const char *name)
{
    return is_listed(LII_MODEL_RUNTIMES ", " LII_MODEL_RETIRED_RUNTIMES, name) || is_own_runtime(api, name);
}

/* The functions of a template often share their runtime, which then gets one warning. */
static int is_first_warning(const lii_request *request, const char *name)
{
    li_api *api = request->api;
    char *warned = api->locked.warned_runtimes;
    size_t len;
    int is_first;

    if (!(request->given.flags & LI_API_OF_HOST))
        return 1;
    pthread_mutex_lock(&api->locked.lock);
    len = strlen(warned);
    is_first = !lii_is_listed(warned, name);
    if (is_first && len + strlen(name) + 2 <= sizeof api->locked.warned_runtimes)
        snprintf(warned + len, sizeof api->locked.warned_runtimes - len, "%s%s", len > 0 ? " " : "", name);
    pthread_mutex_unlock(&api->locked.lock);
    return is_first;
}

/* A template is not refused, because it may be newer than the list. */
int lii_model_check_runtime(lii_request *request, const char *name)
{
    const li_logger *logger = li_engine_get_logger(request->engine);

    if (is_listed(LII_MODEL_RETIRED_RUNTIMES, name) && is_first_warning(request, name))
        lii_log(logger, LI_LOG_WARN,
                "AWS has retired the runtime %s, and would refuse to create or update a function with it", name);
    if (lii_model_is_runtime(request->api, name) || strncmp(name, "arn:", 4) == 0)
        return 0;
    if (request->given.flags & LI_API_OF_HOST) {
        if (is_first_warning(request, name))
            lii_log(logger, LI_LOG_WARN, "The runtime %s is not among AWS's runtimes that this version knows", name);
        return 0;
    }
    lii_reply_error(
        request, 400, "InvalidParameterValueException", "User",
        "Value %s at 'runtime' failed to satisfy constraint: Member must satisfy enum value set: [" LII_MODEL_RUNTIMES
        "] or be a valid ARN",
        name);
    return -1;
}
