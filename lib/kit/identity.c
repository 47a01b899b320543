/* identity.c - hides the developer's AWS identity from the process while a test exists, or warns that handlers
 * have it. The packages use its list of secrets and its search too. It opens no file of credentials. */
#include <stdlib.h>

#include "base/file.h"
#include "base/os.h"
#include "kit/kit.h"

/* A profile that the code names takes precedence over the key. Where there is no /dev/null, a missing file does as well. */
static const struct {
    const char *name;
    const char *value;
} placeholder_variables[] = {
    { "AWS_ACCESS_KEY_ID", "testing" },
    { "AWS_SECRET_ACCESS_KEY", "testing" },
    { "AWS_SESSION_TOKEN", "testing" },
    { "AWS_SECURITY_TOKEN", NULL },
    { "AWS_ACCESS_KEY", NULL },
    { "AWS_SECRET_KEY", NULL },
    { "AMAZON_ACCESS_KEY_ID", NULL },
    { "AMAZON_SECRET_ACCESS_KEY", NULL },
    { "AMAZON_SESSION_TOKEN", NULL },
    { "AWS_CREDENTIAL_EXPIRATION", NULL },
    { "AWS_CONFIG_FILE", "/dev/null" },
    { "AWS_SHARED_CREDENTIALS_FILE", "/dev/null" },
    { "AWS_EC2_METADATA_DISABLED", "true" },
};

static const char *const secret_variables[] = {
    "AWS_BEARER_TOKEN_BEDROCK",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
};

/* Each of these leads an SDK to a profile or a role. */
static const char *const identity_variables[] = {
    "AWS_PROFILE",
    "AWS_DEFAULT_PROFILE",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
};

/* Callbacks and threads read the environment too, and tests may end in any order. */
static struct {
    pthread_mutex_t lock;
    size_t n_tests;
    lii_buf displaced;
} hidden_identity = { .lock = PTHREAD_MUTEX_INITIALIZER };

const char *li_private_secret_variable(size_t index)
{
    return index < sizeof secret_variables / sizeof *secret_variables ? secret_variables[index] : NULL;
}

static li_status displace_identity(lii_buf *displaced)
{
    li_status status = LI_OK;

    lii_buf_init(displaced, &lii_malloc_allocator);
    for (size_t i = 0; status == LI_OK && i < sizeof placeholder_variables / sizeof *placeholder_variables; i++)
        status = lii_kit_displace_variable(displaced, placeholder_variables[i].name, placeholder_variables[i].value);
    for (size_t i = 0; status == LI_OK && i < sizeof identity_variables / sizeof *identity_variables; i++)
        status = lii_kit_displace_variable(displaced, identity_variables[i], NULL);
    for (size_t i = 0; status == LI_OK && li_private_secret_variable(i); i++)
        status = lii_kit_displace_variable(displaced, li_private_secret_variable(i), NULL);
    return status;
}

li_status lii_kit_hide_identity(li_error *err)
{
    li_status status = LI_OK;

    pthread_mutex_lock(&hidden_identity.lock);
    if (hidden_identity.n_tests++ == 0)
        status = displace_identity(&hidden_identity.displaced);
    pthread_mutex_unlock(&hidden_identity.lock);
    if (status == LI_OK)
        return LI_OK;
    lii_kit_restore_identity();
    return lii_no_memory(err, "environment variables");
}

void lii_kit_restore_identity(void)
{
    pthread_mutex_lock(&hidden_identity.lock);
    if (--hidden_identity.n_tests == 0) {
        lii_kit_restore_variables(&hidden_identity.displaced);
        lii_buf_fini(&hidden_identity.displaced);
    }
    pthread_mutex_unlock(&hidden_identity.lock);
}

/* Returns 0 if the variable is empty or not set. */
static int copy_variable(const char *name, char text[LII_PATH_SIZE])
{
    char *value = lii_os_variable(name);

    snprintf(text, LII_PATH_SIZE, "%s", value ? value : "");
    free(value);
    return text[0] != '\0';
}

static int is_real_key(const char *key)
{
    return (strncmp(key, "AKIA", 4) == 0 || strncmp(key, "ASIA", 4) == 0) && !strstr(key, "EXAMPLE");
}

static int has_content(const char *path)
{
    lii_file_info info;

    return lii_file_exists(path, &info) && (info.is_folder || info.size > 0);
}

static int is_in_home(const char *name)
{
    char path[LII_PATH_SIZE];

    if (!copy_variable("HOME", path) && !copy_variable("USERPROFILE", path))
        return 0;
    strncat(path, name, sizeof path - strlen(path) - 1);
    return has_content(path);
}

/* A key in the environment comes first, even a false one. */
const char *li_private_find_identity(void)
{
    char value[LII_PATH_SIZE];

    if (copy_variable("AWS_BEARER_TOKEN_BEDROCK", value)) /* it works without a key */
        return "AWS_BEARER_TOKEN_BEDROCK";
    if (copy_variable("AWS_ACCESS_KEY_ID", value))
        return is_real_key(value) ? "AWS_ACCESS_KEY_ID" : NULL;
    for (size_t i = 0; i < sizeof identity_variables / sizeof *identity_variables; i++)
        if (copy_variable(identity_variables[i], value))
            return identity_variables[i];
    if (copy_variable("AWS_SHARED_CREDENTIALS_FILE", value))
        return has_content(value) ? "AWS_SHARED_CREDENTIALS_FILE" : NULL;
    if (is_in_home("/.aws/credentials") || is_in_home("/.aws/sso") || is_in_home("/.aws/login"))
        return "~/.aws";
    return NULL;
}

void lii_kit_warn_of_identity(const lii_kit *kit)
{
    static atomic_int has_warned;
    const char *origin = li_private_find_identity();
    char text[300];

    if (!origin || kit->is_quiet || atomic_exchange(&has_warned, 1))
        return;
    snprintf(text, sizeof text,
             "this test's handlers get your AWS identity from %s, so their SDK calls reach your account; "
             "call hide_aws_identity(), or in C li_test_use with LI_TEST_HIDE_AWS_IDENTITY",
             origin);
    lii_kit_show(kit, LI_LOG_WARN, text);
}
