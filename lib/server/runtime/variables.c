/* variables.c - builds the environment variables of a function's process, as AWS Lambda sets them. process.c and
 * replay.c call it. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/crc.h"
#include "base/private.h"
#include "base/file.h"
#include "base/format/profile.h"
#include "base/format/variables.h"
#include "server/common/cluster_url.h"
#include "server/runtime/runtime.h"

/* Where a variable is in the list; at its end if it is not there. */
static size_t find(char **variables, const char *name)
{
    size_t len = strlen(name);
    size_t n = 0;

    while (variables[n] && (strncmp(variables[n], name, len) != 0 || variables[n][len] != '='))
        n++;
    return n;
}

/* Give a variable its value; one that is there changes. variables is NULL when there was no memory, and stays so. */
static char **set(char **variables, const char *name, const char *value)
{
    size_t n;
    char *text, **grown;

    if (!variables)
        return NULL;
    n = find(variables, name);
    text = malloc(strlen(name) + strlen(value) + 2);
    if (!text)
        grown = NULL;
    else if (variables[n])
        grown = variables;
    else
        grown = realloc(variables, (n + 2) * sizeof *variables);
    if (!grown) {
        free(text);
        list_free(variables);
        return NULL;
    }
    sprintf(text, "%s=%s", name, value);
    if (grown[n])
        free(grown[n]);
    else
        grown[n + 1] = NULL;
    grown[n] = text;
    return grown;
}

static char **unset(char **variables, const char *name)
{
    size_t n = 0;

    if (variables)
        n = find(variables, name);
    if (variables && variables[n]) {
        free(variables[n]);
        for (; variables[n]; n++)
            variables[n] = variables[n + 1];
    }
    return variables;
}

/* Append a folder to a search path, unless its base is "". */
static void add_folder(lii_buf *path, const char *base, const char *below)
{
    if (base && base[0])
        lii_buf_addf(path, "%s%s%s", path->len > 0 ? ":" : "", base, below);
}

/* An empty search path sets nothing. */
static char **set_path(char **variables, const char *name, lii_buf *path)
{
    if (lii_buf_add_byte(path, '\0') != LI_OK) {
        list_free(variables);
        return NULL;
    }
    if (--path->len > 0)
        return set(variables, name, path->data);
    return variables;
}

/* "ruby3.4" has its gems in folders named 3.4.0. The colon at the end of GEM_PATH makes RubyGems add its default
 * folders, which usually have the runtime client. */
static char **set_ruby_paths(const process_spec *of, char **variables, const char *opt)
{
    char bundled[100], of_layers[100];
    lii_buf path;

    snprintf(bundled, sizeof bundled, "/vendor/bundle/ruby/%.60s.0", of->runtime + 4);
    snprintf(of_layers, sizeof of_layers, "/ruby/gems/%.60s.0", of->runtime + 4);
    lii_buf_init(&path, &lii_malloc_allocator);
    add_folder(&path, of->task_root, bundled);
    add_folder(&path, opt, of_layers);
    add_folder(&path, getenv("GEM_HOME"), "");
    add_folder(&path, getenv("GEM_PATH"), "");
    lii_buf_add_byte(&path, ':');
    variables = set_path(variables, "GEM_PATH", &path);

    lii_buf_clear(&path);
    add_folder(&path, of->task_root, "");
    add_folder(&path, opt, "/ruby/lib");
    add_folder(&path, getenv("RUBYLIB"), "");
    variables = set_path(variables, "RUBYLIB", &path);
    lii_buf_fini(&path);
    return variables;
}

/* As on AWS, a function finds its own interpreter on PATH. A folder that is there already keeps its position, because
 * /usr/bin in front would hide the user's versions of other programs. */
static void add_interpreter_folder(const process_spec *of, lii_buf *path)
{
    char folder[PATH_TEXT];

    command_interpreter_folder(of, folder);
    if (!machine_has_on_path(folder))
        add_folder(path, folder, "");
}

static char **set_paths(const process_spec *of, char **variables)
{
    const char *opt = of->merged[0] ? of->opt : "";
    const char *sdk = sdk_find(of);
    int is_node = strncmp(of->runtime, "nodejs", 6) == 0;
    int is_python = strncmp(of->runtime, "python", 6) == 0;
    char versioned[100];
    char packages[PATH_TEXT] = "";
    lii_buf path;

    lii_buf_init(&path, &lii_malloc_allocator);
    add_folder(&path, opt, "/bin");
    add_interpreter_folder(of, &path);
    add_folder(&path, getenv("PATH") ? getenv("PATH") : "/usr/local/bin:/usr/bin:/bin", "");
    variables = set_path(variables, "PATH", &path);

    lii_buf_clear(&path);
    add_folder(&path, of->task_root, "");
    add_folder(&path, of->task_root, "/lib");
    add_folder(&path, opt, "/lib");
    add_folder(&path, getenv("LD_LIBRARY_PATH"), "");
    variables = set_path(variables, "LD_LIBRARY_PATH", &path);

    lii_buf_clear(&path);
    snprintf(versioned, sizeof versioned, "/python/lib/%.60s/site-packages", of->runtime);
    if (is_python) {
        add_folder(&path, of->packages, "");
        add_folder(&path, opt, versioned);
    }
    add_folder(&path, opt, "/python");
    if (is_python && !command_given(&of->context->options, of->runtime))
        /* scripts/_lambdainvoke_start.py reads their .pth files */
        variables = set_path(variables, "_LAMBDAINVOKE_SITE_DIRS", &path);
    add_folder(&path, getenv("PYTHONPATH"), "");
    if (is_python && sdk) { /* that script moves it behind the interpreter's own packages */
        add_folder(&path, sdk, "");
        variables = set(variables, "_LAMBDAINVOKE_SDK", sdk);
    }
    variables = set_path(variables, "PYTHONPATH", &path);

    lii_buf_clear(&path);
    if (is_node) {
        snprintf(versioned, sizeof versioned, "/nodejs/node%d/node_modules", atoi(of->runtime + 6));
        add_folder(&path, of->packages, "");
        add_folder(&path, opt, versioned);
    }
    add_folder(&path, opt, "/nodejs/node_modules");
    if (of->is_bundle)
        add_folder(&path, of->task_root, BUNDLE_SDK_FOLDER);
    if (is_node)
        command_node_packages(of, packages);
    add_folder(&path, getenv("NODE_PATH"), "");
    add_folder(&path, packages, "");
    if (is_node) {
        add_folder(&path, of->task_root, "");
        add_folder(&path, sdk, "");
    }
    variables = set_path(variables, "NODE_PATH", &path);
    lii_buf_fini(&path);
    if (strncmp(of->runtime, "ruby", 4) == 0)
        return set_ruby_paths(of, variables, opt);
    return variables;
}

/* Whether a function's calls of a service pass the server, which checks their permissions and forwards them. S3's do not by
 * default, because presigned URLs would then lead to the server, which refuses web pages and very large objects. Neither
 * do DynamoDB's if the server could refuse the signature, or the SDK the server's certificate. */
static int passes_server(const process_spec *of, const char *endpoint)
{
    const server_options *o = &of->context->options;
    const char *uri = strchr(endpoint, '=') + 1;

    if (!of->is_of_template || o->has_aws_credentials || o->permissions == PERMISSIONS_OFF || endpoints_is_aws(uri))
        return 0;
    if (o->permissions >= PERMISSIONS_ENFORCE)
        return 1;
    if (o->is_signed || o->tls_cert)
        return 0;
    return endpoints_is_emulator(o, uri) && strncmp(endpoint, "dynamodb=", strlen("dynamodb=")) == 0;
}

/* Where --endpoint says that a service is, as AWS's SDKs ask for it: AWS_ENDPOINT_URL_DYNAMODB. */
static char **set_endpoints(const process_spec *of, char **variables)
{
    static const char *const others[][2] = { { "events", "EVENTBRIDGE" },
                                             { "states", "SFN" },
                                             { "secretsmanager", "SECRETS_MANAGER" },
                                             { "logs", "CLOUDWATCH_LOGS" },
                                             { "monitoring", "CLOUDWATCH" },
                                             { "cognito-idp", "COGNITO_IDENTITY_PROVIDER" } };
    const server_options *o = &of->context->options;
    char name[100];
    size_t k;
    int i;

    for (i = 0; i < o->n_endpoints; i++) {
        const char *text = o->endpoints[i];
        const char *uri = strchr(text, '=') + 1;
        int len = (int)(uri - text) - 1;

        if (strncmp(text, "arn:", 4) == 0 || strncmp(uri, "http", 4) != 0)
            continue;
        snprintf(name, sizeof name, "AWS_ENDPOINT_URL_%.*s", len, text);
        for (k = 17; name[k]; k++)
            name[k] = (char)(name[k] == '-' ? '_' : toupper((unsigned char)name[k]));
        for (k = 0; k < sizeof others / sizeof others[0]; k++)
            if (strncmp(others[k][0], text, (size_t)len) == 0 && others[k][0][len] == '\0')
                snprintf(name, sizeof name, "AWS_ENDPOINT_URL_%s", others[k][1]);
        variables = set(variables, name, passes_server(of, text) ? of->context->url : uri);
    }
    return variables;
}

/* ---- --aws-credentials */

enum { IS_RESERVED = 1, IS_PATH = 2, IS_PROXY = 4 };

/* The variables by which an AWS SDK finds credentials and reaches AWS. Those that choose endpoints are left out,
 * because the server sets the endpoints of functions itself. */
static const struct {
    const char *name;
    unsigned flags; /* IS_RESERVED: a function cannot change it */
} inherited[] = {
    { "AWS_ACCESS_KEY_ID", IS_RESERVED },
    { "AWS_SECRET_ACCESS_KEY", IS_RESERVED },
    { "AWS_SESSION_TOKEN", IS_RESERVED },
    { "AWS_SECURITY_TOKEN", IS_RESERVED },
    { "AWS_CREDENTIAL_EXPIRATION", IS_RESERVED },
    { "HOME", IS_RESERVED },
    { "AWS_PROFILE", IS_RESERVED },
    { "AWS_DEFAULT_PROFILE", IS_RESERVED },
    { "AWS_CONFIG_FILE", IS_RESERVED | IS_PATH },
    { "AWS_SHARED_CREDENTIALS_FILE", IS_RESERVED | IS_PATH },
    { "AWS_CREDENTIAL_FILE", IS_PATH },
    { "BOTO_CONFIG", IS_PATH },
    { "AWS_LOGIN_CACHE_DIRECTORY", IS_PATH },
    { "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", 0 },
    { "AWS_CONTAINER_CREDENTIALS_FULL_URI", 0 },
    { "AWS_CONTAINER_AUTHORIZATION_TOKEN", 0 },
    { "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", IS_PATH },
    { "AWS_WEB_IDENTITY_TOKEN_FILE", IS_PATH },
    { "AWS_ROLE_ARN", 0 },
    { "AWS_ROLE_SESSION_NAME", 0 },
    { "AWS_STS_REGIONAL_ENDPOINTS", 0 },
    { "AWS_ENDPOINT_URL_STS", 0 }, /* except this one, from which credentials come */
    { "AWS_EC2_METADATA_DISABLED", 0 },
    { "AWS_EC2_METADATA_V1_DISABLED", 0 },
    { "AWS_EC2_METADATA_SERVICE_ENDPOINT", 0 },
    { "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", 0 },
    { "AWS_IMDS_USE_IPV6", 0 },
    { "AWS_METADATA_SERVICE_TIMEOUT", 0 },
    { "AWS_METADATA_SERVICE_NUM_ATTEMPTS", 0 },
    { "AWS_CA_BUNDLE", IS_PATH },
    { "REQUESTS_CA_BUNDLE", IS_PATH },
    { "NODE_EXTRA_CA_CERTS", IS_PATH },
    { "SSL_CERT_FILE", IS_PATH },
    { "SSL_CERT_DIR", IS_PATH },
    { "HTTPS_PROXY", IS_PROXY },
    { "https_proxy", IS_PROXY },
    { "HTTP_PROXY", IS_PROXY },
    { "http_proxy", IS_PROXY },
    { "NODE_USE_ENV_PROXY", 0 },
};

enum { N_INHERITED = sizeof inherited / sizeof inherited[0] };

/* A function has another working directory, so a relative path is made absolute. The SDKs expand ~ and $NAME. */
static char **set_inherited(char **variables, unsigned reserved)
{
    char folder[PATH_TEXT], path[2 * PATH_TEXT];
    size_t i;

    for (i = 0; i < N_INHERITED; i++) {
        const char *value = getenv(inherited[i].name);

        if (!value || (inherited[i].flags & IS_RESERVED) != reserved)
            continue;
        if (inherited[i].flags & IS_PATH && !strchr("/~$", value[0]) && getcwd(folder, sizeof folder)) {
            snprintf(path, sizeof path, "%s/%s", folder, value);
            value = path;
        }
        variables = set(variables, inherited[i].name, value);
    }
    return variables;
}

static int has_proxy(void)
{
    size_t i;

    for (i = 0; i < N_INHERITED; i++)
        if (inherited[i].flags & IS_PROXY && getenv(inherited[i].name))
            return 1;
    return 0;
}

/* The Runtime API and this server are never behind the proxy. A function's own list replaces that of the server. */
static char **set_no_proxy(const process_spec *of, char **variables)
{
    const char *lists[] = { variables_given(of, "no_proxy"), variables_given(of, "NO_PROXY"), getenv("no_proxy"),
                            getenv("NO_PROXY") };
    const char *list = "";
    lii_buf text;
    size_t i;

    for (i = 0; !list[0] && i < sizeof lists / sizeof lists[0]; i++)
        list = lists[i] ? lists[i] : "";
    lii_buf_init(&text, &lii_malloc_allocator);
    lii_buf_add_z(&text, list);
    if (strcmp(list, "*") != 0 && has_proxy())
        lii_buf_addf(&text, "%slocalhost,127.0.0.1,::1,%s", list[0] ? "," : "", of->context->options.address);
    variables = set_path(set_path(variables, "NO_PROXY", &text), "no_proxy", &text);
    lii_buf_fini(&text);
    return variables;
}

/* path may be NULL. */
static void add_if_hidden(lii_buf *list, const char *path)
{
    char real[PATH_TEXT];

    if (!path)
        return;
    if (strstr(path, "/tmp/") || strstr(path, "/opt/"))
        add_folder(list, path, "");
    if (realpath(path, real) && (strncmp(real, "/tmp/", 5) == 0 || strncmp(real, "/opt/", 5) == 0))
        add_folder(list, real, "");
}

static void add_files_of_profiles(lii_buf *list, const char *variable, const char *usual)
{
    enum { LIST_BYTES_MAX = 16384 };
    const char *home = getenv("HOME");
    char path[PATH_TEXT];
    lii_profile_reader r;
    const char *why;
    size_t len;
    char *text;

    if (getenv(variable))
        snprintf(path, sizeof path, "%s", getenv(variable));
    else
        snprintf(path, sizeof path, "%s/.aws/%s", home ? home : "", usual);
    add_if_hidden(list, path);
    text = lii_file_read_text(path, &len, &why);
    for (lii_profile_begin(&r, text); list->len < LIST_BYTES_MAX && lii_profile_next(&r);) {
        if (!lii_profile_is(&r, "ca_bundle") && !lii_profile_is(&r, "web_identity_token_file") &&
            !lii_profile_is(&r, "credential_process"))
            continue;
        if (lii_profile_is(&r, "credential_process")) /* its arguments may be secrets */
            r.value = lii_profile_first_word(r.value);
        snprintf(path, sizeof path, "%.*s", (int)r.value.len, r.value.ptr);
        add_if_hidden(list, path);
    }
    free(text);
}

/* A function has its own /tmp and /opt, and mounts.c keeps only those of the machine's paths that a variable names.
 * This variable names the ones that an SDK reaches through a symbolic link or a profile. */
static char **set_credential_paths(char **variables)
{
    lii_buf list;
    size_t i;

    lii_buf_init(&list, &lii_malloc_allocator);
    for (i = 0; i < N_INHERITED; i++)
        if (inherited[i].flags & IS_PATH)
            add_if_hidden(&list, getenv(inherited[i].name));
    add_files_of_profiles(&list, "AWS_CONFIG_FILE", "config");
    add_files_of_profiles(&list, "AWS_SHARED_CREDENTIALS_FILE", "credentials");
    variables = set_path(variables, "_LAMBDAINVOKE_CREDENTIAL_PATHS", &list);
    lii_buf_fini(&list);
    return variables;
}

/* ---- all variables */

typedef struct setting {
    char **variables;
    int32_t is_default; /* which of Lambda's variables to set */
} setting;

static void set_if_wanted(void *user, const char *name, const char *value, int32_t is_default)
{
    setting *s = user;

    if (is_default == s->is_default)
        s->variables = set(s->variables, name, value);
}

static char **set_of_lambda(const process_spec *of, char **variables, int32_t is_default)
{
    const lii_variable_values values = { .info = &of->info,
                                         .region = of->context->options.region,
                                         .runtime = of->runtime,
                                         .handler = of->handler,
                                         .initialization = of->initialization,
                                         .log_group = member_text(of->attributes, "LogGroup"),
                                         .log_stream = of->log_stream,
                                         .runtime_api = of->address,
                                         .task_root = of->task_root,
                                         .runtime_dir = of->runtime_dir };
    setting s = { variables, is_default };

    lii_variables_each(&values, set_if_wanted, &s);
    return s.variables;
}

/* Leaving HOME out does not hide ~/.aws, because the SDKs then find the home folder in the user database. An SDK that
 * misses a profile goes on to the role of the EC2 instance. */
static char **hide_identity(const process_spec *of, char **variables)
{
    variables = set(variables, "AWS_SHARED_CREDENTIALS_FILE", "/dev/null");
    variables = set(variables, "AWS_CONFIG_FILE", "/dev/null");
    variables = set(variables, "BOTO_CONFIG", "/dev/null");
    variables = set(variables, "AWS_EC2_METADATA_DISABLED", "true");
    /* for scripts/redirect.cjs and its Python counterpart */
    return set(variables, "LAMBDAINVOKE_PLACEHOLDER_KEY", credentials_key_of_functions(&of->context->options));
}

/* Defaults that a function may change. */
static char **set_defaults(const process_spec *of, char **variables)
{
    variables = set_of_lambda(of, variables, 1);
    variables = set_paths(of, variables);
    if (of->is_of_template && !of->context->options.no_sam_local)
        variables = set(variables, "AWS_SAM_LOCAL", "true");
    if (of->is_of_template) /* two changes within a second look alike in Python's cache */
        variables = set(variables, "PYTHONDONTWRITEBYTECODE", "1");
    if (of->debug_port && strncmp(of->runtime, "python", 6) == 0) /* so the editor opens the project's files */
        variables = set(variables, "PYDEVD_RESOLVE_SYMLINKS", "1");
    if (of->context->options.is_lenient)
        variables = set(variables, "_LAMBDAINVOKE_LENIENT", "1"); /* for the files of scripts/ */
    if (of->context->options.has_aws_credentials)
        variables = set_credential_paths(set_inherited(variables, 0));
    else
        variables = hide_identity(of, variables);
    if (of->ca_bundle) { /* it includes the certificates of an inherited AWS_CA_BUNDLE */
        variables = set(variables, "AWS_CA_BUNDLE", of->ca_bundle);
        variables = set(variables, "NODE_EXTRA_CA_CERTS", of->ca_bundle);
    }
    variables = set(variables, "AWS_ENDPOINT_URL_LAMBDA", of->context->url); /* functions call each other here, */
    variables = set_endpoints(of, variables);
    if (of->context->options.has_aws_credentials && !of->context->options.emulator)
        return variables;
    return set(variables, "AWS_ENDPOINT_URL", of->context->url); /* and nothing of AWS by accident */
}

/* Folders that a function names itself come before ours and do not replace them: what it has in /opt on AWS is in
 * ours. */
static char **set_own_folders(char **variables, const char *name, const char *own)
{
    const char *ours = NULL;
    char *both;

    if (variables)
        ours = variables[find(variables, name)];
    if (!ours || !own[0])
        return ours ? variables : set(variables, name, own);
    ours += strlen(name) + 1;
    both = malloc(strlen(own) + strlen(ours) + 2);
    if (!both) {
        list_free(variables);
        return NULL;
    }
    sprintf(both, "%s:%s", own, ours);
    variables = set(variables, name, both);
    free(both);
    return variables;
}

static char **set_with_own_url(const process_spec *of, char **variables, const char *name, const char *value)
{
    lii_buf text, with_host;

    lii_buf_init(&text, &lii_malloc_allocator);
    lii_buf_init(&with_host, &lii_malloc_allocator);
    if (of->connections_host && placeholder_replace(&with_host, value, CONNECTIONS_HOST, of->connections_host) == LI_OK)
        value = with_host.data;
    if (of->context->is_shared && cluster_url_replace(&text, value, of->context->url) == LI_OK)
        value = text.data;
    variables = set(variables, name, value);
    lii_buf_fini(&text);
    lii_buf_fini(&with_host);
    return variables;
}

const char *variables_given(const process_spec *of, const char *name)
{
    return member_text(
        cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(of->attributes, "Environment"), "Variables"),
        name);
}

static char **set_given(const process_spec *of, char **variables)
{
    static const char folders[] = " PATH PYTHONPATH NODE_PATH GEM_PATH RUBYLIB LD_LIBRARY_PATH ";
    const cJSON *environment = cJSON_GetObjectItemCaseSensitive(of->attributes, "Environment");
    const cJSON *given;
    char word[20];

    cJSON_ArrayForEach(given, cJSON_GetObjectItemCaseSensitive(environment, "Variables"))
        if (cJSON_IsString(given) && given->string[0] && !strchr(given->string, '=')) {
            snprintf(word, sizeof word, " %.17s ", given->string);
            if (strstr(folders, word))
                variables = set_own_folders(variables, given->string, given->valuestring);
            else
                variables = set_with_own_url(of, variables, given->string, given->valuestring);
        }
    return variables;
}

/* All functions have the same key, so the check of permissions knows a function by the application ID that its SDK
 * sends. A function's own ID takes precedence. */
static char **set_app_id(const process_spec *of, char **variables)
{
    static const char name[] = "AWS_SDK_UA_APP_ID";
    char id[sizeof LII_APP_ID + 8];

    if (!of->is_of_template || of->context->options.permissions == PERMISSIONS_OFF || variables_given(of, name)[0])
        return variables;
    snprintf(id, sizeof id, LII_APP_ID "%08x", (unsigned)lii_crc32(of->info.arn, strlen(of->info.arn)));
    return set(variables, name, id);
}

/* By default, functions get a key that is valid only on this server. */
static char **set_keys(const process_spec *of, char **variables)
{
    if (of->context->options.has_aws_credentials)
        return set_no_proxy(of, set_inherited(variables, IS_RESERVED));
    variables = set_app_id(of, variables);
    if (credentials_are_emulators(&of->context->options)) {
        variables = set(variables, "AWS_ACCESS_KEY_ID", KEY_OF_EMULATOR);
        variables = set(variables, "AWS_SESSION_TOKEN", ""); /* ministack refuses any token, but code may read it */
        return set(variables, "AWS_SECRET_ACCESS_KEY", KEY_OF_EMULATOR);
    }
    variables = set(variables, "AWS_ACCESS_KEY_ID", KEY_OF_FUNCTIONS);
    variables = set(variables, "AWS_SESSION_TOKEN", KEY_OF_FUNCTIONS);
    return set(variables, "AWS_SECRET_ACCESS_KEY", credentials_of_functions());
}

/* AWS's runtime clients send this many `next` requests in parallel. */
static char **set_concurrency(const process_spec *of, char **variables)
{
    const cJSON *config = cJSON_GetObjectItemCaseSensitive(of->attributes, "CapacityProviderConfig");
    const cJSON *instances = cJSON_GetObjectItemCaseSensitive(config, "LambdaManagedInstancesCapacityProviderConfig");
    const cJSON *most = cJSON_GetObjectItemCaseSensitive(instances, "PerExecutionEnvironmentMaxConcurrency");
    char text[16];

    if (!(of->info.flags & LI_FUNCTION_MANAGED) || of->is_replay)
        return variables;
    snprintf(text, sizeof text, "%d", cJSON_IsNumber(most) ? most->valueint : 1);
    return set(variables, "AWS_LAMBDA_MAX_CONCURRENCY", text);
}

/* The variables that a function cannot change (INV-420). */
static char **set_reserved(const process_spec *of, char **variables)
{
    return set_concurrency(of, set_keys(of, set_of_lambda(of, variables, 0)));
}

char **variables_make(const process_spec *of, int is_extension)
{
    char **variables = set_reserved(of, set_given(of, set_defaults(of, list_new())));
    const lii_lambda_variable *each;

    if (of->is_spare)
        variables = set(variables, "_LAMBDAINVOKE_SPARE", "1"); /* for the files of scripts/ */
    if (of->web_port[0])
        variables = set(set(variables, "PORT", of->web_port), "AWS_LWA_PORT", of->web_port);
    if (!is_extension)
        return variables;
    for (each = lii_variables(); each->name; each++)
        if (each->flags & LII_VARIABLE_RUNTIME_ONLY)
            variables = unset(variables, each->name);
    return unset(variables, "_LAMBDAINVOKE_SITE_DIRS");
}
