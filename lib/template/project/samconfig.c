/* samconfig.c - reads samconfig.toml or samconfig.yaml as the SAM CLI does: the parameter overrides, the stack's name,
 * the region and the file of environment variables. project.c calls it. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/os.h"
#include "base/private.h"
#include "template/project/project.h"
#include "template/reader.h"

enum { DEPTH_MAX = 16, FILES_MAX = 100, PARAMETERS_MAX = 1000 };

typedef struct config_reader {
    li_project *project;
    lii_samconfig *out;
    const char *path; /* of the file that is being read */
    int n_files;
    int skips_deploy;
} config_reader;

#define complain(r, ...) lii_project_add_problem((r)->project, 1, (r)->path, 0, 0, __VA_ARGS__)

/* ---- files */

/* The document in r->path, or NULL after an error. */
static cJSON *read_document(config_reader *r)
{
    const char *end = strrchr(r->path, '.');
    int is_toml = end && strcmp(end, ".toml") == 0;
    int is_yaml = end && (strcmp(end, ".yaml") == 0 || strcmp(end, ".yml") == 0);
    cJSON *document;
    lii_data_file_error error = { .line = 0 };
    char *text;

    if (!is_toml && !is_yaml) {
        complain(r, "the name must end in .toml, .yaml or .yml");
        return NULL;
    }
    text = lii_project_read_text(r->project, r->path);
    if (!text)
        return NULL;
    if (is_toml)
        document = lii_toml_read(text, error.why, sizeof error.why);
    else
        document = lii_data_file_read(text, 1, &error);
    if (!document)
        lii_project_add_problem(r->project, 1, r->path, error.line, 0, "%s", error.why);
    free(text);
    return document;
}

/* A path in a file is relative to the folder of that file. */
static void resolve_path(const config_reader *r, const char *path, char out[LII_PATH_SIZE])
{
    const char *slash = lii_path_is_absolute(path) ? NULL : lii_os_last_separator(r->path);

    snprintf(out, LII_PATH_SIZE, "%.*s%s", slash ? (int)(slash + 1 - r->path) : 0, r->path, path);
}

/* ---- parameter_overrides */

/* Add text without the quotes around it, and without the backslashes before spaces and quotes. */
static void add_unquoted(lii_buf *out, const char *text, size_t len)
{
    size_t i;

    if (len >= 2 && strchr("\"'", text[0]) && text[len - 1] == text[0]) {
        text++;
        len -= 2;
    }
    for (i = 0; i < len; i++) {
        int is_escape = text[i] == '\\' && i + 1 < len && strchr(" \"'", text[i + 1]);

        if (!is_escape)
            lii_buf_add_byte(out, text[i]);
    }
}

static void add_parameter(config_reader *r, li_slice name, li_slice value)
{
    lii_buf pair;

    lii_buf_init(&pair, &lii_malloc_allocator);
    add_unquoted(&pair, name.ptr, name.len);
    lii_buf_add_byte(&pair, '=');
    add_unquoted(&pair, value.ptr, value.len);
    if (r->out->n_parameters++ == PARAMETERS_MAX)
        complain(r, "parameter_overrides has more than %d entries", PARAMETERS_MAX);
    if (lii_buf_add_byte(&pair, '\0') != LI_OK || !lii_doc_append(r->out->parameters, cJSON_CreateString(pair.data)))
        complain(r, "out of memory");
    lii_buf_fini(&pair);
}

/* A value ends at its closing quote, or else at the next space. A backslash protects the next character. */
static size_t measure_value(const char *value)
{
    size_t len = 1;

    if (value[0] == '"' || value[0] == '\'') {
        while (value[len] && value[len] != value[0])
            len += value[len] == '\\' && value[len + 1] ? 2 : 1;
        if (value[len])
            return len + 1;
    }
    for (len = 0; value[len] && !isspace((unsigned char)value[len]);)
        len += value[len] == '\\' && value[len + 1] ? 2 : 1;
    return len;
}

/* `A=1 B="two words"`, or `ParameterKey=A,ParameterValue=1`. */
static void add_pairs(config_reader *r, const char *text, int is_item)
{
    static const char key[] = "ParameterKey=", value[] = ",ParameterValue=";
    const char *name;
    const char *mark = strchr(text, '=');
    int n_before = r->out->n_parameters;
    size_t len;

    /* one pair, whose value may have spaces */
    if (is_item && mark && !strchr(mark + 1, '=') && !strpbrk(text, "\"'")) {
        add_parameter(r, (li_slice){ text, (size_t)(mark - text) }, (li_slice){ mark + 1, strlen(mark + 1) });
        return;
    }
    while (*(text += strspn(text, " \t\r\n"))) {
        name = strncmp(text, key, sizeof key - 1) == 0 ? text + sizeof key - 1 : text;
        for (len = 0; isalnum((unsigned char)name[len]) || name[len] == '"' || name[len] == '\'';)
            len++;
        mark = name == text ? "=" : value;
        if (len == 0 || strncmp(name + len, mark, strlen(mark)) != 0) {
            len = strcspn(text, " \t\r\n");
            /* The SAM CLI skips it if the string has a pair. */
            lii_project_add_problem(
                r->project, r->out->n_parameters == n_before, r->path, 0, 0,
                "parameter_overrides: \"%.*s\" is not NAME=VALUE; put a value with spaces in quotes", (int)len, text);
            text += len;
            continue;
        }
        text = name + len + strlen(mark);
        add_parameter(r, (li_slice){ name, len }, (li_slice){ text, measure_value(text) });
        text += measure_value(text);
    }
}

/* The SAM CLI converts a value with Python's str(), and joins the items of a list with commas. A number keeps its text,
 * as in a template. */
static void add_text(lii_buf *out, const cJSON *value)
{
    const cJSON *each;

    if (cJSON_IsRaw(value) || cJSON_IsNumber(value) || cJSON_IsObject(value)) {
        char *printed = cJSON_PrintUnformatted(value);

        if (printed)
            lii_buf_add_z(out, printed);
        else
            out->status = LI_E_NOMEM;
        cJSON_free(printed);
    } else if (cJSON_IsString(value)) {
        lii_buf_add_z(out, value->valuestring);
    } else if (cJSON_IsBool(value)) {
        lii_buf_add_z(out, cJSON_IsTrue(value) ? "True" : "False");
    }
    for (each = cJSON_IsArray(value) ? value->child : NULL; each; each = each->next) {
        if (out->len > 0 && !cJSON_IsNull(each) && !(cJSON_IsString(each) && !each->valuestring[0]))
            lii_buf_add_byte(out, ',');
        add_text(out, each);
    }
}

static void add_member(config_reader *r, const cJSON *member)
{
    lii_buf text;

    lii_buf_init(&text, &lii_malloc_allocator);
    add_text(&text, member);
    if (text.status != LI_OK)
        r->project->is_out_of_memory = 1;
    add_parameter(r, (li_slice){ member->string, strlen(member->string) }, (li_slice){ text.data, text.len });
    lii_buf_fini(&text);
}

/* A string of pairs, a file, a map, or a list of these. */
static void add_overrides(config_reader *r, const cJSON *overrides, int depth)
{
    const char *text = cJSON_GetStringValue(overrides);
    const char *outer = r->path;
    const cJSON *each;
    char path[LII_PATH_SIZE];
    cJSON *included;

    if (text && strncmp(text, "file://", 7) == 0) {
        if (depth > DEPTH_MAX || ++r->n_files > FILES_MAX) {
            complain(r, "%.200s includes itself, or too many other files", text);
            return;
        }
        resolve_path(r, text + 7, path);
        r->path = path;
        included = read_document(r);
        add_overrides(r, included, depth + 1);
        cJSON_Delete(included);
        r->path = outer;
    } else if (text) {
        add_pairs(r, text, !overrides->string);
    } else if (cJSON_IsRaw(overrides) || cJSON_IsNumber(overrides) || cJSON_IsBool(overrides)) {
        complain(r, "parameter_overrides must be a string, a map or a list of these");
    }
    for (each = overrides ? overrides->child : NULL; each && r->project->n_errors == 0; each = each->next)
        if (cJSON_IsArray(overrides) || strcmp(each->string, "$include") == 0)
            add_overrides(r, each, depth);
        else
            add_member(r, each);
}

/* ---- the whole file */

/* Adds a line with the names of the parameters from index `first` on. Their values may be secret. */
static void note_source(config_reader *r, const char *environment, const char *command, int first)
{
    char *sources = r->out->sources;
    char names[200] = "";
    const cJSON *each;

    for (each = cJSON_GetArrayItem(r->out->parameters, first); each; each = each->next) {
        int len = (int)strcspn(each->valuestring, "=");

        if (strlen(names) + (size_t)len + sizeof ", , ..." > sizeof names) {
            strcat(names, ", ...");
            break;
        }
        snprintf(names + strlen(names), sizeof names - strlen(names), "%s%.*s", names[0] ? ", " : "", len,
                 each->valuestring);
    }
    if (names[0])
        snprintf(sources + strlen(sources), sizeof r->out->sources - strlen(sources),
                 "Parameters from [%.30s.%s] in %.300s: %s\n", environment, command, r->out->path, names);
}

static void read_values(config_reader *r, const char *environment, const char *command, const cJSON *settings)
{
    int n_before = r->out->n_parameters;

    add_overrides(r, lii_member(settings, "parameter_overrides"), 0);
    note_source(r, environment, command, n_before);
    if (lii_member_text(settings, "env_vars")[0])
        resolve_path(r, lii_member_text(settings, "env_vars"), r->out->env_vars);
}

/* `sam deploy --guided` writes the live system's hosts and URLs there, which a schedule would then call. */
static void skip_deployed_values(config_reader *r, const cJSON *settings)
{
    char *sources = r->out->sources;

    r->out->has_skipped_parameters = lii_member(settings, "parameter_overrides") != NULL;
    if (r->out->has_skipped_parameters)
        snprintf(sources + strlen(sources), sizeof r->out->sources - strlen(sources),
                 "The deployed stack's parameters, from [default.deploy] in %.300s, are not used. To use them, pass "
                 "--config-env default.\n",
                 r->out->path);
}

/* Later commands take precedence: the settings for all commands, those of `sam deploy`, and then those of `sam
 * local`. */
static void read_environment(config_reader *r, const cJSON *config, const char *environment)
{
    static const char *const commands[] = { "global", "deploy", "local_invoke", "local_start_lambda",
                                            "local_start_api" };
    const cJSON *settings;
    size_t i;

    for (i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        settings = lii_member(lii_member(lii_member(config, environment), commands[i]), "parameters");
        if (r->skips_deploy && strcmp(commands[i], "deploy") == 0)
            skip_deployed_values(r, settings);
        else
            read_values(r, environment, commands[i], settings);
        if (lii_member_text(settings, "stack_name")[0])
            snprintf(r->out->stack_name, sizeof r->out->stack_name, "AWS::StackName=%s",
                     lii_member_text(settings, "stack_name"));
        if (lii_member_text(settings, "region")[0])
            snprintf(r->out->region, sizeof r->out->region, "%s", lii_member_text(settings, "region"));
    }
}

static void complain_of_environment(config_reader *r, const cJSON *config, const char *name)
{
    char known[300] = "";
    const cJSON *each;

    for (each = cJSON_IsObject(config) ? config->child : NULL; each; each = each->next)
        if (cJSON_IsObject(each))
            snprintf(known + strlen(known), sizeof known - strlen(known), "%s%s", known[0] ? ", " : "", each->string);
    if (!known[0])
        snprintf(known, sizeof known, "none");
    complain(r, "%s %s: the file has no such environment; it has: %s",
             lii_project_option_name(r->project, "--config-env", "config_env"), name, known);
}

/* An entry of parameter_overrides takes precedence over stack_name. */
static void note_stack_name(lii_samconfig *config)
{
    static const char prefix[] = "AWS::StackName=";
    const char *pair = config->stack_name;
    const cJSON *each;

    cJSON_ArrayForEach(each, config->parameters) {
        if (strncmp(each->valuestring, prefix, strlen(prefix)) == 0)
            pair = each->valuestring;
    }
    if (pair[0])
        snprintf(config->chosen_name, sizeof config->chosen_name, "%s", pair + strlen(prefix));
}

void lii_samconfig_read(li_project *p, const char *environment, int skips_deploy, lii_samconfig *out)
{
    static const char *const names[] = { "samconfig.toml", "samconfig.yaml", "samconfig.yml", NULL };
    config_reader r = { .project = p, .out = out, .path = out->path, .skips_deploy = skips_deploy };
    int is_default = strcmp(environment, "default") == 0;
    int i;
    cJSON *config;

    out->parameters = cJSON_CreateArray();
    for (i = 0; names[i]; i++) {
        snprintf(out->path, sizeof out->path, "%s/%s", p->root->folder, names[i]);
        if (lii_file_exists(out->path, NULL))
            break;
    }
    if (!names[i] && !is_default)
        lii_project_add_problem(p, 1, "", 0, 0, "%s %s: %s has no samconfig.toml or samconfig.yaml",
                                lii_project_option_name(p, "--config-env", "config_env"), environment, p->root->folder);
    if (!names[i])
        return;
    config = read_document(&r);
    if (config && !is_default && !cJSON_IsObject(lii_member(config, environment)))
        complain_of_environment(&r, config, environment);
    read_environment(&r, config, environment);
    note_stack_name(out);
    cJSON_Delete(config);
}

const char *li_private_project_get_parameter_sources(const li_project *p, size_t i)
{
    return p && i < p->n_roots ? p->roots[i].config.sources : NULL;
}
