/* chain.c - chooses the provider of credentials in botocore's order: the environment, a role to assume, a web identity,
 * single sign-on, the credentials file, aws login, credential_process, the config file, the files of older tools, the
 * container and the EC2 instance. The first provider that is configured decides. If it fails or is not supported, no
 * later one is tried, because that would be another identity. The thread of credentials.c calls it, and part.c checks
 * the settings with it. */
#include <stdio.h>
#include <stdlib.h>

#include "connector/aws/credentials.h"

enum { ROLES_MOST = 8, NOT_CONFIGURED = -1 };

typedef struct chain {
    lii_aws_fetch *fetch;
    lii_aws_config *files;
    int is_check; /* providers that make a request or start a process succeed without being asked */
} chain;

static li_slice variable(const char *name)
{
    return lii_slice(lii_aws_getenv(name), LI_Z);
}

int lii_aws_from_file(lii_aws_fetch *f, const char *path)
{
    const char *profile = lii_aws_getenv("AWS_DEFAULT_PROFILE");
    const char *why = NULL;
    lii_profile_keys keys;
    size_t len;
    char *text;
    int is_set;

    lii_aws_fetch_watch(f, path);
    text = lii_file_read_text(path, &len, &why);
    if (!text)
        return lii_aws_fetch_fail(f, "cannot read %.200s: %s", path, why);
    lii_profile_choose_keys(text, profile ? profile : lii_aws_getenv("AWS_PROFILE"), &keys);
    snprintf(f->origin, sizeof f->origin, "the profile [%.60s] of %.200s", keys.profile, path);
    is_set = lii_aws_fetch_set(f, keys.key, keys.secret, keys.token, LII_S(""));
    free(text);
    return is_set;
}

/* ---- the shared files */

static li_slice setting(const chain *c, const char *profile, const char *name)
{
    return lii_aws_config_get(c->files, profile, name);
}

static int has_setting(const chain *c, const char *profile, const char *name)
{
    return setting(c, profile, name).len > 0;
}

static int fail_with_config(const chain *c)
{
    return lii_aws_fetch_fail(c->fetch, "%s", c->files->why);
}

/* named_by is the variable or setting that names the profile. */
static int check_profile(const chain *c, const char *profile, const char *named_by)
{
    if (!lii_aws_config_has_profile(c->files, profile))
        return lii_aws_fetch_fail(c->fetch, "%s: the profile \"%.100s\" is neither in %.150s nor in %.150s", named_by,
                                  profile, c->files->credentials.path, c->files->config.path);
    return lii_aws_config_check_syntax(c->files, profile) || fail_with_config(c);
}

static void watch(lii_aws_fetch *f, const lii_aws_file *file)
{
    memcpy(f->file, file->path, sizeof f->file);
    f->stamp = file->stamp;
}

/* ---- providers, which may also return NOT_CONFIGURED */

static int from_environment(lii_aws_fetch *f)
{
    li_slice token = variable("AWS_SECURITY_TOKEN"); /* the older name takes precedence */

    if (variable("AWS_ACCESS_KEY_ID").len == 0)
        return NOT_CONFIGURED;
    if (token.len == 0)
        token = variable("AWS_SESSION_TOKEN");
    snprintf(f->origin, sizeof f->origin, "the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
    return lii_aws_fetch_set(f, variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"), token,
                             variable("AWS_CREDENTIAL_EXPIRATION"));
}

static int from_keys(const chain *c, const lii_aws_file *file, const char *section)
{
    lii_profile_keys keys;

    if (!lii_profile_read_keys(file->text, section, &keys))
        return NOT_CONFIGURED;
    watch(c->fetch, file);
    snprintf(c->fetch->origin, sizeof c->fetch->origin, "the profile [%.60s] of %.200s", section, file->path);
    return lii_aws_fetch_set(c->fetch, keys.key, keys.secret, keys.token, LII_S(""));
}

/* The file of the EC2 command-line tools has two lines, and no section. */
static int from_ec2_tools_file(const chain *c, const lii_aws_file *file)
{
    li_slice key = lii_profile_get(file->text, "", NULL, "AWSAccessKeyId");

    if (!file->text)
        return lii_aws_fetch_fail(c->fetch, "AWS_CREDENTIAL_FILE: %.200s does not exist", file->path);
    if (!key.ptr)
        return NOT_CONFIGURED;
    watch(c->fetch, file);
    snprintf(c->fetch->origin, sizeof c->fetch->origin, "AWS_CREDENTIAL_FILE %.200s", file->path);
    return lii_aws_fetch_set(c->fetch, key, lii_profile_get(file->text, "", NULL, "AWSSecretKey"), LII_S(""),
                             LII_S(""));
}

static int from_boto_file(const chain *c, const lii_aws_file *file)
{
    return from_keys(c, file, "Credentials");
}

/* path may be NULL. */
static int from_older_file(const chain *c, const char *path, int (*provider)(const chain *, const lii_aws_file *))
{
    lii_aws_file file;
    int result;

    if (!path)
        return NOT_CONFIGURED;
    result = lii_aws_config_read_file(c->files, path, &file) ? provider(c, &file) : fail_with_config(c);
    free(file.text);
    return result;
}

static int from_older_files(const chain *c)
{
    int result = from_older_file(c, lii_aws_getenv("AWS_CREDENTIAL_FILE"), from_ec2_tools_file);

    if (result == NOT_CONFIGURED && getenv("BOTO_CONFIG"))
        return from_older_file(c, lii_aws_getenv("BOTO_CONFIG"), from_boto_file);
    if (result == NOT_CONFIGURED)
        result = from_older_file(c, "/etc/boto.cfg", from_boto_file);
    if (result == NOT_CONFIGURED)
        result = from_older_file(c, "~/.boto", from_boto_file);
    return result;
}

static lii_aws_role role_of(const chain *c, const char *profile)
{
    lii_aws_role role = { .arn = setting(c, profile, "role_arn"),
                          .session_name = setting(c, profile, "role_session_name"),
                          .external_id = setting(c, profile, "external_id"),
                          .duration_s = setting(c, profile, "duration_seconds") };

    role.region = lii_aws_config_region(c->files);
    return role;
}

/* The endpoint of STS is that of the selected profile, even for the roles of its source profiles. */
static int assume(const chain *c, lii_aws_role *role)
{
    li_slice mode = lii_aws_config_choose(c->files, "AWS_STS_REGIONAL_ENDPOINTS", "sts_regional_endpoints");

    role->is_sts_global = lii_slice_is(mode, "legacy");
    if (!lii_aws_config_route(c->files, "STS", &role->sts))
        return fail_with_config(c);
    return c->is_check || lii_aws_from_role(c->fetch, role);
}

/* The environment variables apply only to the profile at which the chain begins. */
static int from_web_identity(const chain *c, const char *profile, int depth)
{
    li_slice file = setting(c, profile, "web_identity_token_file");
    lii_aws_role role = role_of(c, profile);
    char path[LII_PATH_SIZE];

    if (depth == 0) {
        file = lii_aws_config_choose(c->files, "AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file");
        role.arn = lii_aws_config_choose(c->files, "AWS_ROLE_ARN", "role_arn");
        role.session_name = lii_aws_config_choose(c->files, "AWS_ROLE_SESSION_NAME", "role_session_name");
    }
    if (file.len == 0)
        return NOT_CONFIGURED;
    if (role.arn.len == 0)
        return lii_aws_fetch_fail(
            c->fetch,
            "a web identity token file is configured, but no role; set AWS_ROLE_ARN or the profile's role_arn");
    snprintf(path, sizeof path, "%.*s", (int)file.len, file.ptr);
    role.token_file = path;
    role.external_id.len = 0;
    return assume(c, &role);
}

/* Fails if the profile has this setting. */
static int refuse_sign_on(const chain *c, const char *profile, const char *name)
{
    if (!has_setting(c, profile, name))
        return NOT_CONFIGURED;
    return lii_aws_fetch_fail(
        c->fetch,
        "the profile \"%.100s\" uses single sign-on or aws login (%s), which is not supported; use a profile with "
        "credential_process = aws configure export-credentials --profile %.100s",
        profile, name, profile);
}

/* The providers of a profile, except for assuming a role. */
static int from_own_settings(const chain *c, const char *profile, int depth)
{
    li_slice command = setting(c, profile, "credential_process");
    int result = from_web_identity(c, profile, depth);
    char section[LII_PROFILE_NAME];

    if (result == NOT_CONFIGURED)
        result = refuse_sign_on(c, profile, "sso_account_id");
    if (result == NOT_CONFIGURED)
        result = refuse_sign_on(c, profile, "sso_role_name");
    if (result == NOT_CONFIGURED)
        result = from_keys(c, &c->files->credentials, profile);
    if (result == NOT_CONFIGURED)
        result = refuse_sign_on(c, profile, "login_session");
    if (result == NOT_CONFIGURED && command.len > 0)
        result = c->is_check || lii_aws_from_process(c->fetch, profile, command);
    if (result == NOT_CONFIGURED)
        result = from_keys(c, &c->files->config, lii_aws_config_section(c->files, profile, section));
    /* botocore would go on to the machine's role, which is hardly what such a profile is meant to do. */
    if (result == NOT_CONFIGURED)
        result = refuse_sign_on(c, profile, "sso_session");
    if (result == NOT_CONFIGURED)
        result = refuse_sign_on(c, profile, "sso_start_url");
    return result;
}

static int from_credential_source(const chain *c, const char *profile)
{
    li_slice source = setting(c, profile, "credential_source");
    int result = NOT_CONFIGURED;

    if (lii_slice_is(source, "Environment"))
        result = from_environment(c->fetch);
    else if (lii_slice_is(source, "EcsContainer"))
        result = c->is_check || lii_aws_from_container(c->fetch);
    else if (lii_slice_is(source, "Ec2InstanceMetadata"))
        result = c->is_check || lii_aws_from_instance(c->fetch, c->files);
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

    if (role.arn.len == 0 || has_setting(c, profile, "web_identity_token_file") ||
        (depth > 0 && has_setting(c, profile, "aws_access_key_id")))
        return from_own_settings(c, profile, depth);
    if (has_setting(c, profile, "mfa_serial"))
        return lii_aws_fetch_fail(
            c->fetch, "the profile \"%.100s\" has an mfa_serial, but a server cannot ask for an MFA code", profile);
    if (depth == ROLES_MOST)
        return lii_aws_fetch_fail(
            c->fetch, "the source_profile of \"%.100s\" is part of a cycle, or of a chain of more than %d roles",
            profile, ROLES_MOST);
    snprintf(source, sizeof source, "%.*s", LII_TEXT(setting(c, profile, "source_profile")));
    if (source[0] && has_setting(c, profile, "credential_source"))
        return lii_aws_fetch_fail(
            c->fetch, "the profile \"%.100s\" has both source_profile and credential_source; remove one", profile);
    if (!source[0])
        result = from_credential_source(c, profile);
    else if (check_profile(c, source, "source_profile"))
        result = from_profile(c, source, depth + 1);
    else
        result = 0;
    if (result == NOT_CONFIGURED)
        return lii_aws_fetch_fail(c->fetch, "the source_profile \"%.100s\" has no credentials", source);
    return result && assume(c, &role);
}

static int from_files_or_machine(const chain *c)
{
    const char *profile = c->files->profile;
    lii_aws_fetch *f = c->fetch;
    char why[LII_AWS_MESSAGE];
    int result = from_profile(c, profile, 0);

    if (result == NOT_CONFIGURED && !f->is_from_profile)
        result = from_older_files(c);
    else if (result == 1)
        f->is_from_profile = 1;
    if (result != NOT_CONFIGURED || c->is_check)
        return result != 0;
    if (f->is_from_profile) /* the file may be empty while it is rewritten */
        return lii_aws_fetch_fail(f, "the profile \"%.100s\" no longer has credentials", profile);
    if (lii_aws_getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") ||
        lii_aws_getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI"))
        return lii_aws_from_container(f);
    if (lii_aws_from_instance(f, c->files))
        return 1;
    memcpy(why, f->why, sizeof why);
    return lii_aws_fetch_fail(
        f,
        "none are in the environment or the profile \"%.60s\", no web identity or container is configured, and %.350s",
        profile, why);
}

static int check_selected_profile(const chain *c)
{
    const lii_aws_config *files = c->files;

    return strcmp(files->profile, "default") == 0 || check_profile(c, files->profile, files->profile_variable);
}

int lii_aws_from_chain(lii_aws_fetch *f)
{
    lii_aws_config files;
    chain c = { .fetch = f, .files = &files };
    int result = from_environment(f);

    if (result != NOT_CONFIGURED)
        return result;
    result = lii_aws_config_load(&files) || fail_with_config(&c);
    watch(f, &files.credentials);
    result = result && check_selected_profile(&c) && from_files_or_machine(&c);
    lii_aws_config_end(&files);
    return result;
}

/* The profile must exist even if the key is in the environment, because it may name endpoints. */
int lii_aws_check_chain(lii_aws_config *config)
{
    lii_aws_fetch f = { .client = NULL };
    chain c = { .fetch = &f, .files = config, .is_check = 1 };

    if (check_selected_profile(&c) && (variable("AWS_ACCESS_KEY_ID").len > 0 || from_files_or_machine(&c)))
        return 1;
    return lii_aws_config_fail(config, "%s", f.why);
}
