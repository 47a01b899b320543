/* chain.c - chooses the provider of credentials in botocore's order: the environment, a role to assume, a web identity,
 * the credentials file, credential_process, the config file, the container and the EC2 instance. The first provider
 * that is configured decides. If it fails, no later one is tried, because that would be another identity. The thread of
 * credentials.c calls it. */
#include <stdio.h>
#include <stdlib.h>

#include "base/format/profile.h"
#include "connector/aws/credentials.h"

enum { ROLES_MOST = 8, NOT_CONFIGURED = -1 };

typedef struct shared_file {
    char path[LII_PATH_SIZE];
    char *text; /* NULL: the file does not exist */
} shared_file;

typedef struct chain {
    lii_aws_fetch *fetch;
    shared_file credentials, config;
    const char *profile;
} chain;

static li_slice variable(const char *name)
{
    return lii_slice(lii_aws_getenv(name), LI_Z);
}

int lii_aws_from_file(lii_aws_fetch *f, const char *path)
{
    const char *why = NULL;
    lii_profile_keys keys;
    size_t len;
    char *text;
    int is_set;

    lii_aws_fetch_watch(f, path);
    text = lii_file_read(path, &len, &why);
    if (!text)
        return lii_aws_fetch_fail(f, "cannot read %.200s: %s", path, why);
    lii_profile_choose_keys(text, lii_aws_getenv("AWS_PROFILE"), &keys);
    snprintf(f->origin, sizeof f->origin, "the profile [%.60s] of %.200s", keys.profile, path);
    is_set = lii_aws_fetch_set(f, keys.key, keys.secret, keys.token, LII_S(""));
    free(text);
    return is_set;
}

/* ---- the shared files */

static int load(lii_aws_fetch *f, const char *name, const char *usual, int is_watched, shared_file *file)
{
    const char *path = lii_aws_getenv(name);
    const char *home = lii_aws_getenv("HOME");
    const char *why = NULL;
    size_t len;

    if (!path)
        path = usual;
    if (home && strncmp(path, "~/", 2) == 0)
        snprintf(file->path, sizeof file->path, "%s%s", home, path + 1);
    else
        snprintf(file->path, sizeof file->path, "%s", path);
    if (is_watched)
        lii_aws_fetch_watch(f, file->path);
    if (!lii_file_exists(file->path, NULL) || strcmp(file->path, "/dev/null") == 0)
        return 1;
    file->text = lii_file_read(file->path, &len, &why);
    return file->text || lii_aws_fetch_fail(f, "cannot read %.300s: %s", file->path, why);
}

/* The config file calls a profile "profile NAME", but may call the default one "default". */
static const char *config_section(const chain *c, const char *profile, char out[LII_PROFILE_NAME])
{
    snprintf(out, LII_PROFILE_NAME, "profile %.240s", profile);
    if (strcmp(profile, "default") == 0 && !lii_profile_exists(c->config.text, out))
        return profile;
    return out;
}

static li_slice setting(const chain *c, const char *profile, const char *name)
{
    li_slice value = lii_profile_get(c->credentials.text, profile, name);
    char section[LII_PROFILE_NAME];

    if (value.len > 0)
        return value;
    return lii_profile_get(c->config.text, config_section(c, profile, section), name);
}

static li_slice variable_or_setting(const chain *c, const char *name, const char *profile, const char *setting_name)
{
    if (variable(name).len > 0)
        return variable(name);
    return setting(c, profile, setting_name);
}

static int check_profile(const chain *c, const char *profile)
{
    char section[LII_PROFILE_NAME];

    return lii_profile_exists(c->credentials.text, profile) ||
           lii_profile_exists(c->config.text, config_section(c, profile, section)) ||
           lii_aws_fetch_fail(c->fetch, "the profile \"%.100s\" is neither in %.150s nor in %.150s", profile,
                              c->credentials.path, c->config.path);
}

/* ---- providers, which may also return NOT_CONFIGURED */

static int from_environment(lii_aws_fetch *f)
{
    if (variable("AWS_ACCESS_KEY_ID").len == 0)
        return NOT_CONFIGURED;
    snprintf(f->origin, sizeof f->origin, "the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
    return lii_aws_fetch_set(f, variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"),
                             variable("AWS_SESSION_TOKEN"), variable("AWS_CREDENTIAL_EXPIRATION"));
}

static int from_keys(const chain *c, const shared_file *file, const char *section)
{
    lii_profile_keys keys;

    if (!lii_profile_read_keys(file->text, section, &keys))
        return NOT_CONFIGURED;
    if (file == &c->config)
        lii_aws_fetch_watch(c->fetch, file->path);
    snprintf(c->fetch->origin, sizeof c->fetch->origin, "the profile [%.60s] of %.200s", section, file->path);
    return lii_aws_fetch_set(c->fetch, keys.key, keys.secret, keys.token, LII_S(""));
}

static int from_instance(const chain *c)
{
    return lii_aws_from_instance(
        c->fetch,
        variable_or_setting(c, "AWS_EC2_METADATA_SERVICE_ENDPOINT", c->profile, "ec2_metadata_service_endpoint"),
        variable_or_setting(c, "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", c->profile,
                            "ec2_metadata_service_endpoint_mode"));
}

static lii_aws_role role_of(const chain *c, const char *profile)
{
    lii_aws_role role = { .arn = setting(c, profile, "role_arn"),
                          .session_name = setting(c, profile, "role_session_name"),
                          .external_id = setting(c, profile, "external_id"),
                          .duration_s = setting(c, profile, "duration_seconds") };

    if (variable("AWS_REGION").len > 0)
        role.region = variable("AWS_REGION");
    else
        role.region = variable_or_setting(c, "AWS_DEFAULT_REGION", c->profile, "region");
    return role;
}

/* The environment variables apply only to the profile at which the chain begins. */
static int from_web_identity(const chain *c, const char *profile, int depth)
{
    li_slice file;
    lii_aws_role role = role_of(c, profile);
    char path[LII_PATH_SIZE];

    if (depth == 0)
        file = variable_or_setting(c, "AWS_WEB_IDENTITY_TOKEN_FILE", profile, "web_identity_token_file");
    else
        file = setting(c, profile, "web_identity_token_file");
    if (file.len == 0)
        return NOT_CONFIGURED;
    if (depth == 0) {
        role.arn = variable_or_setting(c, "AWS_ROLE_ARN", profile, "role_arn");
        role.session_name = variable_or_setting(c, "AWS_ROLE_SESSION_NAME", profile, "role_session_name");
    }
    if (role.arn.len == 0)
        return lii_aws_fetch_fail(
            c->fetch,
            "a web identity token file is configured, but no role; set AWS_ROLE_ARN or the profile's role_arn");
    snprintf(path, sizeof path, "%.*s", (int)file.len, file.ptr);
    role.token_file = path;
    role.external_id.len = 0;
    return lii_aws_from_role(c->fetch, &role);
}

/* The providers of a profile, except for assuming a role. */
static int from_own_settings(const chain *c, const char *profile, int depth)
{
    int result = from_web_identity(c, profile, depth);
    char section[LII_PROFILE_NAME];

    if (result == NOT_CONFIGURED)
        result = from_keys(c, &c->credentials, profile);
    if (result == NOT_CONFIGURED && setting(c, profile, "credential_process").len > 0)
        result = lii_aws_from_process(c->fetch, profile, setting(c, profile, "credential_process"));
    if (result == NOT_CONFIGURED)
        result = from_keys(c, &c->config, config_section(c, profile, section));
    if (result == NOT_CONFIGURED && setting(c, profile, "sso_session").len + setting(c, profile, "sso_start_url").len +
                                            setting(c, profile, "login_session").len >
                                        0)
        return lii_aws_fetch_fail(
            c->fetch,
            "the profile \"%.100s\" uses single sign-on or aws login, which is not supported; use a profile with "
            "credential_process = aws configure export-credentials --profile %.100s",
            profile, profile);
    return result;
}

static int from_credential_source(const chain *c, const char *profile)
{
    li_slice source = setting(c, profile, "credential_source");
    int result = NOT_CONFIGURED;

    if (lii_slice_is(source, "Environment"))
        result = from_environment(c->fetch);
    else if (lii_slice_is(source, "EcsContainer"))
        result = lii_aws_from_container(c->fetch);
    else if (lii_slice_is(source, "Ec2InstanceMetadata"))
        result = from_instance(c);
    if (result != NOT_CONFIGURED)
        return result;
    return lii_aws_fetch_fail(
        c->fetch,
        "the profile \"%.100s\" has a role_arn, so it needs a source_profile, or a credential_source that is "
        "available: Environment, EcsContainer or Ec2InstanceMetadata",
        profile);
}

/* A source profile that has keys ends the chain, even if it also names a role. */
static int from_profile(const chain *c, const char *profile, int depth)
{
    lii_aws_role role = role_of(c, profile);
    char source[LII_PROFILE_NAME];
    int result;

    if (role.arn.len == 0 || setting(c, profile, "web_identity_token_file").len > 0 ||
        (depth > 0 && setting(c, profile, "aws_access_key_id").len > 0))
        return from_own_settings(c, profile, depth);
    if (setting(c, profile, "mfa_serial").len > 0)
        return lii_aws_fetch_fail(
            c->fetch, "the profile \"%.100s\" has an mfa_serial, but a server cannot ask for an MFA code", profile);
    if (depth == ROLES_MOST)
        return lii_aws_fetch_fail(
            c->fetch, "the source_profile of \"%.100s\" is part of a cycle, or of a chain of more than %d roles",
            profile, ROLES_MOST);
    snprintf(source, sizeof source, "%.*s", LII_TEXT(setting(c, profile, "source_profile")));
    if (!source[0])
        result = from_credential_source(c, profile);
    else if (check_profile(c, source))
        result = from_profile(c, source, depth + 1);
    else
        result = 0;
    if (result == NOT_CONFIGURED)
        return lii_aws_fetch_fail(c->fetch, "the source_profile \"%.100s\" has no credentials", source);
    return result && lii_aws_from_role(c->fetch, &role);
}

static int from_files_or_machine(const chain *c)
{
    lii_aws_fetch *f = c->fetch;
    char why[LII_AWS_MESSAGE];
    int result;

    if (strcmp(c->profile, "default") != 0 && !check_profile(c, c->profile))
        return 0;
    result = from_profile(c, c->profile, 0);
    if (result == 1)
        f->is_from_profile = 1;
    if (result != NOT_CONFIGURED)
        return result;
    if (f->is_from_profile) /* the file may be empty while it is rewritten */
        return lii_aws_fetch_fail(f, "the profile \"%.100s\" no longer has credentials", c->profile);
    if (lii_aws_getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") ||
        lii_aws_getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI"))
        return lii_aws_from_container(f);
    if (from_instance(c))
        return 1;
    memcpy(why, f->why, sizeof why);
    return lii_aws_fetch_fail(
        f,
        "none are in the environment or the profile \"%.60s\", no web identity or container is configured, and %.350s",
        c->profile, why);
}

int lii_aws_from_chain(lii_aws_fetch *f)
{
    chain c = { .fetch = f, .profile = lii_aws_getenv("AWS_PROFILE") ? lii_aws_getenv("AWS_PROFILE") : "default" };
    int result = from_environment(f);

    if (result != NOT_CONFIGURED)
        return result;
    result = load(f, "AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials", 1, &c.credentials) &&
             load(f, "AWS_CONFIG_FILE", "~/.aws/config", 0, &c.config) && from_files_or_machine(&c);
    free(c.credentials.text);
    free(c.config.text);
    return result;
}
