/* variables.c - the list of Lambda's environment variables, and their values for an execution environment (INV-420). */
#include "base/format/variables.h"

#include <stdio.h>
#include <string.h>

enum source {
    CONSTANT,
    REGION,
    EXECUTION_ENV,
    MEMORY,
    NAME,
    VERSION,
    INITIALIZATION,
    LOG_FORMAT,
    LOG_GROUP,
    LOG_LEVEL,
    LOG_STREAM,
    RUNTIME_API,
    RUNTIME_DIR,
    TASK_ROOT,
    HANDLER
};

/* In the order of their names, as AWS lists them when it refuses a function. */
static const lii_lambda_variable variables[] = {
    { "AWS_ACCESS_KEY_ID", LII_VARIABLE_REFUSED, CONSTANT, NULL },
    { "AWS_DEFAULT_REGION", LII_VARIABLE_REFUSED, REGION, NULL },
    { "AWS_EXECUTION_ENV", LII_VARIABLE_REFUSED | LII_VARIABLE_RUNTIME_ONLY, EXECUTION_ENV, NULL },
    { "AWS_LAMBDA_FUNCTION_MEMORY_SIZE", LII_VARIABLE_REFUSED, MEMORY, NULL },
    { "AWS_LAMBDA_FUNCTION_NAME", LII_VARIABLE_REFUSED, NAME, NULL },
    { "AWS_LAMBDA_FUNCTION_VERSION", LII_VARIABLE_REFUSED, VERSION, NULL },
    { "AWS_LAMBDA_INITIALIZATION_TYPE", LII_VARIABLE_REFUSED, INITIALIZATION, NULL },
    { "AWS_LAMBDA_LOG_FORMAT", 0, LOG_FORMAT, NULL },
    { "AWS_LAMBDA_LOG_GROUP_NAME", LII_VARIABLE_REFUSED | LII_VARIABLE_RUNTIME_ONLY, LOG_GROUP, NULL },
    { "AWS_LAMBDA_LOG_LEVEL", 0, LOG_LEVEL, NULL },
    { "AWS_LAMBDA_LOG_STREAM_NAME", LII_VARIABLE_REFUSED | LII_VARIABLE_RUNTIME_ONLY, LOG_STREAM, NULL },
    { "AWS_LAMBDA_RUNTIME_API", LII_VARIABLE_REFUSED, RUNTIME_API, NULL },
    { "AWS_REGION", LII_VARIABLE_REFUSED, REGION, NULL },
    { "AWS_SECRET_ACCESS_KEY", LII_VARIABLE_REFUSED, CONSTANT, NULL },
    { "AWS_SESSION_TOKEN", LII_VARIABLE_REFUSED, CONSTANT, NULL },
    { "AWS_XRAY_CONTEXT_MISSING", LII_VARIABLE_DEFAULT | LII_VARIABLE_RUNTIME_ONLY, CONSTANT, "LOG_ERROR" },
    { "AWS_XRAY_DAEMON_ADDRESS", LII_VARIABLE_DEFAULT | LII_VARIABLE_RUNTIME_ONLY, CONSTANT, "127.0.0.1:2000" },
    { "LAMBDA_RUNTIME_DIR", LII_VARIABLE_REFUSED | LII_VARIABLE_RUNTIME_ONLY, RUNTIME_DIR, NULL },
    { "LAMBDA_TASK_ROOT", LII_VARIABLE_REFUSED | LII_VARIABLE_RUNTIME_ONLY, TASK_ROOT, NULL },
    { "LANG", LII_VARIABLE_DEFAULT, CONSTANT, "en_US.UTF-8" },
    { "TZ", LII_VARIABLE_DEFAULT, CONSTANT, ":UTC" },
    { "_HANDLER", LII_VARIABLE_RUNTIME_ONLY, HANDLER, NULL },
    { NULL, 0, CONSTANT, NULL },
};

const lii_lambda_variable *lii_variables(void)
{
    return variables;
}

/* Returns NULL if the variable is not set. The result may be in text. */
static const char *find_value(const lii_lambda_variable *variable, const lii_variable_values *of, char *text,
                              size_t size)
{
    const li_function_info *info = of->info;
    const char *level = li_level_name(info->application_log_level);
    int is_json = info->log_format == LI_LOG_FORMAT_JSON;

    switch ((enum source)variable->source) {
    case CONSTANT:
        return variable->constant;
    case REGION:
        return of->region;
    case EXECUTION_ENV:
        if (!of->runtime[0] || strncmp(of->runtime, "provided", 8) == 0)
            return NULL;
        snprintf(text, size, "AWS_Lambda_%.60s", of->runtime);
        return text;
    case MEMORY:
        snprintf(text, size, "%u", (unsigned)info->memory_mb);
        return text;
    case NAME:
        return info->name;
    case VERSION:
        return info->full_version;
    case INITIALIZATION:
        return of->initialization;
    case LOG_FORMAT:
        return is_json ? "JSON" : NULL;
    case LOG_GROUP:
        if (of->log_group[0])
            return of->log_group;
        snprintf(text, size, "/aws/lambda/%.*s", (int)sizeof info->name, info->name);
        return text;
    case LOG_LEVEL:
        return is_json && level[0] ? level : NULL;
    case LOG_STREAM:
        return of->log_stream;
    case RUNTIME_API:
        return of->runtime_api;
    case RUNTIME_DIR:
        return of->runtime_dir;
    case TASK_ROOT:
        return of->task_root;
    case HANDLER:
        return of->handler;
    }
    return NULL;
}

void lii_variables_each(const lii_variable_values *of, li_variable_visitor each, void *user)
{
    const lii_lambda_variable *variable;
    char text[100];

    for (variable = variables; variable->name; variable++) {
        const char *value = find_value(variable, of, text, sizeof text);

        if (value)
            each(user, variable->name, value, (variable->flags & LII_VARIABLE_DEFAULT) != 0);
    }
}
