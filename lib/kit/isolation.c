/* isolation.c - takes the developer's AWS identity out of the process's environment for good, and points the SDKs at the
 * port of refusal.c. kit.c calls it for each new test. The packages have the same rules in their own languages, because
 * they act before the library is loaded; tests/packages/isolation runs one table of cases in all of them. */
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/os.h"
#include "kit/kit.h"

/* Its value is that of AWS_ENDPOINT_URL if a test has set that, perhaps in a parent process. */
#define OWN_ENDPOINT "LAMBDAINVOKE_OWN_ENDPOINT"

typedef struct variable {
    const char *name;
    const char *value; /* NULL removes it */
} variable;

static const variable placeholder_key[] = {
    { "AWS_ACCESS_KEY_ID", "testing" },
    { "AWS_SECRET_ACCESS_KEY", "testing" },
    { "AWS_SESSION_TOKEN", NULL }, /* an emulator would reject it beside a key that the test sets later */
};

/* A profile that the code names takes precedence over the key. Where there is no /dev/null, a missing file does as well. */
static const variable without_identity[] = {
    { "AWS_CONFIG_FILE", "/dev/null" },
    { "AWS_SHARED_CREDENTIALS_FILE", "/dev/null" },
    { "BOTO_CONFIG", "/dev/null" },
    { "AWS_EC2_METADATA_DISABLED", "true" },
    { "AWS_SECURITY_TOKEN", NULL },
    { "AWS_ACCESS_KEY", NULL },
    { "AWS_SECRET_KEY", NULL },
    { "AMAZON_ACCESS_KEY_ID", NULL },
    { "AMAZON_SECRET_ACCESS_KEY", NULL },
    { "AMAZON_SESSION_TOKEN", NULL },
    { "AWS_CREDENTIAL_EXPIRATION", NULL },
    { "AWS_CREDENTIAL_FILE", NULL },
    { "AWS_PROFILE", NULL },
    { "AWS_DEFAULT_PROFILE", NULL },
    { "AWS_WEB_IDENTITY_TOKEN_FILE", NULL },
    { "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL },
    { "AWS_CONTAINER_CREDENTIALS_FULL_URI", NULL },
    { "AWS_CONTAINER_AUTHORIZATION_TOKEN", NULL },
    { "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", NULL },
    { "AWS_BEARER_TOKEN_BEDROCK", NULL },
    /* With these, an SDK ignores or rejects AWS_ENDPOINT_URL. */
    { "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", NULL },
    { "AWS_USE_FIPS_ENDPOINT", NULL },
    { "AWS_USE_DUALSTACK_ENDPOINT", NULL },
};

/* Returns 0 or -1. */
static int set_variables(const variable *all, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (lii_os_set_variable(all[i].name, all[i].value) != 0)
            return -1;
    return 0;
}

static int is_turned_off(void)
{
    static int has_warned;
    char value[LII_KIT_VARIABLE_SIZE];

    if (!lii_kit_read_variable("LAMBDAINVOKE_USE_AWS", value) || strcmp(value, "0") == 0)
        return 0;
    if (strcmp(value, "1") == 0)
        return 1;
    if (!has_warned)
        lii_log(li_logger_stderr(), LI_LOG_WARN,
                "LAMBDAINVOKE_USE_AWS must be 1 or 0, but is \"%s\", so the tests do not use AWS", value);
    has_warned = 1;
    return 0;
}

/* AWS accepts only keys of its own form, and none of the examples in its documentation. */
static int has_key_of_emulator(void)
{
    char key[LII_KIT_VARIABLE_SIZE];

    if (!lii_kit_read_variable("AWS_ACCESS_KEY_ID", key))
        return 0;
    return (strncmp(key, "AKIA", 4) != 0 && strncmp(key, "ASIA", 4) != 0) || strstr(key, "EXAMPLE");
}

/* A hidden profile may have had the region. */
static int choose_region(void)
{
    static const variable fallback[] = { { "AWS_REGION", "us-east-1" }, { "AWS_DEFAULT_REGION", "us-east-1" } };
    char region[LII_KIT_VARIABLE_SIZE];

    if (lii_kit_read_variable("AWS_REGION", region) || lii_kit_read_variable("AWS_DEFAULT_REGION", region))
        return 0;
    return set_variables(fallback, sizeof fallback / sizeof *fallback);
}

static int choose_endpoint(void)
{
    char url[LII_KIT_VARIABLE_SIZE], own[LII_KIT_VARIABLE_SIZE];
    const variable endpoint[] = { { "AWS_ENDPOINT_URL", url }, { OWN_ENDPOINT, url } };

    lii_kit_read_variable(OWN_ENDPOINT, own);
    if (lii_kit_read_variable("AWS_ENDPOINT_URL", url) && strcmp(url, own) != 0)
        return 0;
    snprintf(url, sizeof url, "http://127.0.0.1:%d", lii_kit_open_refusal());
    return set_variables(endpoint, sizeof endpoint / sizeof *endpoint);
}

li_status lii_kit_isolate(li_error *err)
{
    int result;

    if (is_turned_off())
        return LI_OK;
    result = set_variables(without_identity, sizeof without_identity / sizeof *without_identity);
    if (result == 0 && !has_key_of_emulator())
        result = set_variables(placeholder_key, sizeof placeholder_key / sizeof *placeholder_key);
    if (result == 0)
        result = choose_region();
    if (result == 0)
        result = choose_endpoint();
    return result == 0 ? LI_OK : lii_no_memory(err, "environment variables");
}
