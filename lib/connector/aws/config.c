/* config.c - implements config.h. */
#include "connector/aws/config.h"

#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/ascii.h"

int lii_aws_config_fail(lii_aws_config *c, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(c->why, sizeof c->why, format, arguments);
    va_end(arguments);
    return 0;
}

/* ---- files */

/* Appends the value of the $NAME or ${NAME} at text, and returns what follows. An unknown name stays as it is. */
static const char *add_variable(lii_buf *out, const char *text)
{
    size_t n_braces = text[1] == '{' ? 1 : 0;
    const char *start = text + 1 + n_braces;
    size_t len = strspn(start, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_");
    const char *value;
    char name[200];

    snprintf(name, sizeof name, "%.*s", (int)len, start);
    value = getenv(name);
    if (!value || (n_braces > 0 && start[len] != '}')) {
        lii_buf_add_byte(out, '$');
        return text + 1;
    }
    lii_buf_add_z(out, value);
    return start + len + n_braces;
}

/* Appends the home directory for the ~ or ~USER at text, and returns what follows. A service often has no HOME. */
static const char *add_home(lii_buf *out, const char *text)
{
    size_t len = strcspn(text, "/");
    struct passwd entry, *found = NULL;
    char user[200], strings[4096];

    snprintf(user, sizeof user, "%.*s", (int)len - 1, text + 1);
    if (!user[0] && lii_aws_getenv("HOME")) {
        lii_buf_add_z(out, lii_aws_getenv("HOME"));
        return text + len;
    }
    if (user[0])
        getpwnam_r(user, &entry, strings, sizeof strings, &found);
    else
        getpwuid_r(getuid(), &entry, strings, sizeof strings, &found);
    if (!found)
        return text;
    lii_buf_add_z(out, found->pw_dir);
    return text + len;
}

static int expand_path(const char *path, char out[LII_PATH_SIZE])
{
    lii_buf text;
    int is_expanded;

    lii_buf_init(&text, &lii_malloc_allocator);
    if (path[0] == '~')
        path = add_home(&text, path);
    while (*path) {
        if (*path == '$')
            path = add_variable(&text, path);
        else
            lii_buf_add_byte(&text, *path++);
    }
    is_expanded = lii_buf_add_byte(&text, '\0') == LI_OK;
    snprintf(out, LII_PATH_SIZE, "%s", is_expanded ? text.data : "");
    lii_buf_fini(&text);
    return is_expanded;
}

int lii_aws_config_read_file(lii_aws_config *c, const char *path, lii_aws_file *file)
{
    const char *why = NULL;
    size_t len;

    memset(file, 0, sizeof *file);
    if (!expand_path(path, file->path))
        return lii_aws_config_fail(c, "out of memory");
    if (!lii_file_exists(file->path, &file->stamp) || file->stamp.is_folder || strcmp(file->path, "/dev/null") == 0)
        return 1;
    file->text = lii_file_read_text(file->path, &len, &why);
    return !why || lii_aws_config_fail(c, "cannot read %.120s: %s", file->path, why);
}

static const char *variable_or(const char *name, const char *usual)
{
    const char *value = lii_aws_getenv(name);

    return value ? value : usual;
}

int lii_aws_config_load(lii_aws_config *c)
{
    memset(c, 0, sizeof *c);
    c->profile = "default";
    if (lii_aws_getenv("AWS_DEFAULT_PROFILE"))
        c->profile_variable = "AWS_DEFAULT_PROFILE";
    else if (lii_aws_getenv("AWS_PROFILE"))
        c->profile_variable = "AWS_PROFILE";
    if (c->profile_variable)
        c->profile = lii_aws_getenv(c->profile_variable);
    return lii_aws_config_read_file(c, variable_or("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials"),
                                    &c->credentials) &&
           lii_aws_config_read_file(c, variable_or("AWS_CONFIG_FILE", "~/.aws/config"), &c->config) &&
           lii_aws_config_check_syntax(c, c->profile);
}

void lii_aws_config_end(lii_aws_config *c)
{
    free(c->credentials.text);
    free(c->config.text);
}

/* ---- profiles */

/* The config file calls a profile "profile NAME". It may also have a section "default", and the later one is used. */
const char *lii_aws_config_section(const lii_aws_config *c, const char *profile, char out[LII_PROFILE_NAME])
{
    snprintf(out, LII_PROFILE_NAME, "profile %.240s", profile);
    if (strcmp(profile, "default") == 0 &&
        lii_profile_find(c->config.text, profile) > lii_profile_find(c->config.text, out))
        return profile;
    return out;
}

int lii_aws_config_has_profile(const lii_aws_config *c, const char *profile)
{
    char section[LII_PROFILE_NAME];

    return lii_profile_find(c->credentials.text, profile) ||
           lii_profile_find(c->config.text, lii_aws_config_section(c, profile, section));
}

static int check_section(lii_aws_config *c, const lii_aws_file *file, const char *section)
{
    unsigned line;
    const char *why = lii_profile_check(file->text, section, &line);

    return !why || lii_aws_config_fail(c, "%.120s:%u: %s", file->path, line, why);
}

int lii_aws_config_check_syntax(lii_aws_config *c, const char *profile)
{
    char section[LII_PROFILE_NAME];

    return check_section(c, &c->credentials, profile) &&
           check_section(c, &c->config, lii_aws_config_section(c, profile, section));
}

/* block is NULL for a setting that is not nested. */
static li_slice get_setting(const lii_aws_config *c, const char *profile, const char *block, const char *name)
{
    li_slice value = lii_profile_get(c->credentials.text, profile, block, name);
    char section[LII_PROFILE_NAME];

    if (!value.ptr)
        value = lii_profile_get(c->config.text, lii_aws_config_section(c, profile, section), block, name);
    return value.ptr ? value : LII_S("");
}

li_slice lii_aws_config_get(const lii_aws_config *c, const char *profile, const char *name)
{
    return get_setting(c, profile, NULL, name);
}

li_slice lii_aws_config_choose(const lii_aws_config *c, const char *variable, const char *name)
{
    if (lii_aws_getenv(variable))
        return lii_slice(lii_aws_getenv(variable), LI_Z);
    return lii_aws_config_get(c, c->profile, name);
}

/* Even an empty variable takes precedence over the profile. */
int lii_aws_config_is_true(const lii_aws_config *c, const char *variable, const char *name)
{
    if (getenv(variable))
        return lii_aws_is_true(variable);
    return lii_slice_is_nocase(lii_aws_config_get(c, c->profile, name), "true");
}

/* ---- endpoints */

static int find_in_services(lii_aws_config *c, const char *id, li_slice *url, lii_aws_route *route)
{
    li_slice name = lii_aws_config_get(c, c->profile, "services");
    char section[LII_PROFILE_NAME], block[40];
    size_t i;

    if (name.len == 0)
        return 1;
    snprintf(section, sizeof section, "services %.*s", LII_TEXT(name));
    if (!lii_profile_find(c->config.text, section))
        return lii_aws_config_fail(c, "the profile \"%.40s\" has a services setting, but %.100s has no section [%.60s]",
                                   c->profile, c->config.path, section);
    snprintf(block, sizeof block, "%s", id);
    for (i = 0; block[i]; i++)
        block[i] = lii_ascii_to_lower(block[i]);
    *url = lii_profile_get(c->config.text, section, block, "endpoint_url");
    snprintf(route->setting, sizeof route->setting, "the endpoint_url of %s in [%.60s]", block, section);
    return check_section(c, &c->config, section);
}

/* Sets route->setting if it finds a URL. */
static int find_url(lii_aws_config *c, const char *id, li_slice *url, lii_aws_route *route)
{
    snprintf(route->setting, sizeof route->setting, "AWS_ENDPOINT_URL_%s", id);
    if (!lii_aws_getenv(route->setting))
        snprintf(route->setting, sizeof route->setting, "AWS_ENDPOINT_URL");
    *url = lii_slice(lii_aws_getenv(route->setting), LI_Z);
    if (url->len == 0 && !find_in_services(c, id, url, route))
        return 0;
    if (url->len == 0) {
        *url = lii_aws_config_get(c, c->profile, "endpoint_url");
        snprintf(route->setting, sizeof route->setting, "the endpoint_url of the profile \"%.60s\"", c->profile);
    }
    return 1;
}

int lii_aws_config_route(lii_aws_config *c, const char *id, lii_aws_route *route)
{
    int is_dual_stack_s3 = strcmp(id, "S3") == 0 &&
                           lii_slice_is_nocase(get_setting(c, c->profile, "s3", "use_dualstack_endpoint"), "true");
    li_slice url;

    memset(route, 0, sizeof *route);
    if (lii_aws_config_is_true(c, "AWS_USE_FIPS_ENDPOINT", "use_fips_endpoint"))
        route->variant |= LII_AWS_FIPS;
    if (is_dual_stack_s3 || lii_aws_config_is_true(c, "AWS_USE_DUALSTACK_ENDPOINT", "use_dualstack_endpoint"))
        route->variant |= LII_AWS_DUAL_STACK;
    if (lii_aws_config_is_true(c, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "ignore_configured_endpoint_urls"))
        return 1;
    if (!find_url(c, id, &url, route))
        return 0;
    if (url.len == 0)
        return 1;
    if (url.ptr[url.len - 1] == '/')
        url.len--;
    if (!lii_aws_is_endpoint_url(url))
        return lii_aws_config_fail(c, "%s must have the form https://HOST[:PORT]", route->setting);
    snprintf(route->url, sizeof route->url, "%.*s", (int)url.len, url.ptr);
    return 1;
}

int lii_aws_config_ca_file(lii_aws_config *c, char path[LII_PATH_SIZE])
{
    li_slice file = lii_aws_config_choose(c, "AWS_CA_BUNDLE", "ca_bundle");
    const char *setting = lii_aws_getenv("AWS_CA_BUNDLE") ? "AWS_CA_BUNDLE" : "the profile's ca_bundle";
    const char *why = NULL;
    size_t len;

    if (file.len == 0) {
        setting = "REQUESTS_CA_BUNDLE";
        file = lii_slice(variable_or(setting, ""), LI_Z);
    }
    snprintf(path, LII_PATH_SIZE, "%.*s", (int)file.len, file.ptr);
    if (path[0])
        free(lii_file_read(path, &len, &why));
    return !why || lii_aws_config_fail(c, "cannot read %s %.150s: %s", setting, path, why);
}

li_slice lii_aws_config_region(const lii_aws_config *c)
{
    const char *region = lii_aws_getenv("AWS_REGION");

    return region ? lii_slice(region, LI_Z) : lii_aws_config_choose(c, "AWS_DEFAULT_REGION", "region");
}

int lii_aws_config_check_supported(lii_aws_config *c, const li_engine *engine)
{
    li_slice region = lii_aws_config_choose(c, "AWS_DEFAULT_REGION", "region");
    char name[LII_AWS_REGION];

    snprintf(name, sizeof name, "%.*s", LII_TEXT(region));
    if (strstr(name, "fips"))
        return lii_aws_config_fail(
            c, "the region %s is not supported; remove \"fips\" from it, and set use_fips_endpoint = true", name);
    if (lii_slice_is_nocase(get_setting(c, c->profile, "s3", "use_accelerate_endpoint"), "true"))
        return lii_aws_config_fail(
            c, "use_accelerate_endpoint in the profile \"%.60s\" is not supported; use a profile without it",
            c->profile);
    if (lii_slice_is(get_setting(c, c->profile, "s3", "addressing_style"), "virtual"))
        li_part_log(engine, LI_LOG_WARN, "addressing_style = virtual is not supported; S3 requests use the path style");
    if (lii_aws_config_choose(c, "AWS_DATA_PATH", "data_path").len > 0)
        li_part_log(engine, LI_LOG_WARN, "AWS_DATA_PATH and data_path are not supported; their endpoints are not used");
    return 1;
}
