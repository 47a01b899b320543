/* resolve.c - completes the input of a template's call with what only the server knows: the local addresses of APIs and function URLs, the
 * current versions of layers and functions, and the variables of --env-vars. apply.c calls it for each call. */
#include <ctype.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/project/project.h"

/* cJSON_HasObjectItem ignores case. */
int template_has(const cJSON *map, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(map, name) != NULL;
}

/* ---- addresses of AWS become those of here */

enum { URL_KEY = 300 };

static const char *url_key(const char *id, size_t len, char key[URL_KEY])
{
    size_t i;

    for (i = 0; i < len && i < URL_KEY - 1; i++)
        key[i] = (char)tolower((unsigned char)id[i]);
    key[i] = '\0';
    return key;
}

void template_note_url(generation *g, const cJSON *entry, int exists)
{
    const char *id = member_text(entry, "LogicalId"), *url = member_text(entry, "Url");
    char key[URL_KEY];

    if (!url[0])
        return;
    url_key(id, strlen(id), key);
    if (exists)
        entry_set(map_add(g->urls, key), "Url", url);
    else if (strcmp(member_text(map_get(g->urls, key), "Url"), url) == 0)
        map_remove(g->urls, key);
}

/* hellourl of a function Hello, or the id of a URL that is a resource of its own. */
static const char *find_url(const generation *g, const char *id, size_t len)
{
    char key[URL_KEY];
    const cJSON *url = map_get(g->urls, url_key(id, len, key));

    if (!url && len > 3 && strncasecmp(id + len - 3, "url", 3) == 0)
        url = map_get(g->urls, url_key(id, len - 3, key));
    return member_text(url, "Url");
}

/* The local address of a URL of AWS; NULL: it stays as it is. *end: what follows it. */
static const char *find_address(const project *proj, const generation *g, const char *id, const char **end, char room[300])
{
    size_t len = strcspn(id, "."), n;
    const char *rest = id + len + strspn(id + len, "abcdefghijklmnopqrstuvwxyz0123456789.-"), *url;
    const api_port *d;

    *end = rest;
    if (strncmp(id + len, ".lambda-url.", 12) == 0) {
        url = find_url(g, id, len);
        *end = rest + (*rest == '/');
        snprintf(room, 300, "%s%.200s", proj->context->url, url);
        return url[0] ? room : NULL;
    }
    if (strncmp(id + len, ".execute-api.", 13) != 0)
        return NULL;
    for (d = proj->http->api_ports; d && (strncmp(d->api, id, len) != 0 || d->api[len] != '\0'); d = d->next)
        ;
    if (!d)
        return NULL;
    if (d->port == 0)            /* its messages are fired by hand: what asks for it is told so, and not by AWS */
        snprintf(room, 300, "%s%.200s", proj->context->url, d->prefix);
    n = strlen(d->stage);
    if (*rest == '/' && strncmp(rest + 1, d->stage, n) == 0 && !isalnum((unsigned char)rest[n + 1]) && !strchr("-_", rest[n + 1] ? rest[n + 1] : ' '))
        *end = rest + n + 1;
    return d->port ? d->address : room;
}

char *template_localize(const project *proj, const generation *g, const char *text)
{
    char *out = NULL;
    const char *mark, *address;
    char room[300];
    size_t size;
    FILE *to;

    if (!strstr(text, "s://"))           /* most have none */
        return strdup(text);
    to = open_memstream(&out, &size);
    if (!to)
        return NULL;
    while ((mark = strstr(text, "s://")) != NULL) {
        int is_socket = mark - text >= 2 && memcmp(mark - 2, "ws", 2) == 0;      /* wss: */

        mark -= is_socket ? 2 : mark - text >= 4 ? 4 : 0;
        fwrite(text, 1, (size_t)(mark - text), to);
        address = find_address(proj, g, strstr(mark, "://") + 3, &text, room);
        if (address)
            fprintf(to, "%s%s", is_socket ? "ws" : "", address + (is_socket ? 4 : 0));
        else
            fwrite(mark, 1, (size_t)(text - mark), to);
    }
    fputs(text, to);
    fclose(to);
    return out;
}

/* ---- variables of --env-vars, in SAM's form: {"Parameters":{…},"FUNCTION":{…}} */

static void add_variables(cJSON *variables, const cJSON *given)
{
    const cJSON *each;
    char *text;

    cJSON_ArrayForEach(each, given)
    {
        text = cJSON_IsString(each) ? NULL : cJSON_PrintUnformatted(each);
        cJSON_DeleteItemFromObjectCaseSensitive(variables, each->string);
        if (!cJSON_IsNull(each))
            cJSON_AddStringToObject(variables, each->string, text ? text : member_text(given, each->string));
        cJSON_free(text);
    }
}

static void give_variables(const project *proj, const char *id, cJSON *input)
{
    const char *keys[] = { "Parameters", member_text(input, "FunctionName"), id };
    cJSON *environment, *variables;
    size_t i;

    if (!proj->templates.variables)
        return;
    environment = cJSON_GetObjectItemCaseSensitive(input, "Environment");
    environment = environment ? environment : cJSON_AddObjectToObject(input, "Environment");
    variables = cJSON_GetObjectItemCaseSensitive(environment, "Variables");
    variables = variables ? variables : cJSON_AddObjectToObject(environment, "Variables");
    for (i = 0; i < sizeof keys / sizeof keys[0]; i++)
        add_variables(variables, cJSON_GetObjectItemCaseSensitive(proj->templates.variables, keys[i]));
}

/* ---- what has more than one version */

/* The template knows the first version of a layer. The newest one is meant; a layer of AWS or of another template is left out. */
static void choose_layers(const generation *g, cJSON *input)
{
    cJSON *layers = cJSON_GetObjectItemCaseSensitive(input, "Layers"), *layer;
    int i = 0;

    while ((layer = cJSON_GetArrayItem(layers, i)) != NULL) {
        const char *arn = cJSON_GetStringValue(layer), *mark = arn ? strstr(arn, ":layer:") : NULL;
        char key[300];
        const cJSON *entry;

        snprintf(key, sizeof key, "PublishLayerVersion %.*s", mark ? (int)strcspn(mark + 7, ":") : 0, mark ? mark + 7 : "");
        entry = map_get(g->made, key);
        if (entry)
            cJSON_ReplaceItemInArray(layers, i++, cJSON_CreateString(member_text(entry, "Id")));
        else
            cJSON_DeleteItemFromArray(layers, i);
    }
}

static void choose_version(const generation *g, cJSON *input)
{
    char key[300];
    const char *version;

    snprintf(key, sizeof key, "PublishVersion %.200s", member_text(input, "FunctionName"));
    version = member_text(map_get(g->made, key), "Id");
    if (strcmp(member_text(input, "FunctionVersion"), "$LATEST") != 0)
        cJSON_ReplaceItemInObjectCaseSensitive(input, "FunctionVersion", cJSON_CreateString(version[0] ? version : "$LATEST"));
}

/* A handler that a module has registered under the function's id or Handler is the function. */
static void find_handler(const generation *g, const char *id, cJSON *input)
{
    const char *names[2] = { id, member_text(input, "Handler") };
    char binding[200];
    int i;

    for (i = 0; i < 2; i++) {
        snprintf(binding, sizeof binding, "c:%s", names[i]);
        if (names[i][0] && li_handler_is_there(g->engine, binding, LI_Z)) {
            cJSON_ReplaceItemInObjectCaseSensitive(input, "Handler", cJSON_CreateString(binding));
            return;
        }
    }
}

/* The stream of a table has the name that its server gave it. */
static void find_stream(const generation *g, cJSON *input)
{
    const char *arn = member_text(input, "EventSourceArn"), *table = strstr(arn, ":table/"), *id;
    char key[300];

    if (!table || !strstr(table, "/stream/"))
        return;
    snprintf(key, sizeof key, "CreateTable %.*s", (int)strcspn(table + 7, "/"), table + 7);
    id = member_text(map_get(g->made, key), "Id");
    if (id[0])
        cJSON_ReplaceItemInObjectCaseSensitive(input, "EventSourceArn", cJSON_CreateString(id));
}

/* A trigger's function has its alias in its name here. */
static void name_alias(cJSON *input)
{
    cJSON *qualifier = cJSON_DetachItemFromObjectCaseSensitive(cJSON_GetObjectItemCaseSensitive(input, "Options"), "qualifier");
    char name[300];

    if (qualifier) {
        snprintf(name, sizeof name, "%s:%s", member_text(input, "FunctionName"), qualifier->valuestring);
        cJSON_ReplaceItemInObjectCaseSensitive(input, "FunctionName", cJSON_CreateString(name));
    }
    cJSON_Delete(qualifier);
}

cJSON *template_resolve(const project *proj, const generation *g, const li_template_call *call, char **same)
{
    char *text = template_localize(proj, g, call->input);
    cJSON *input = text ? cJSON_Parse(text) : NULL;

    *same = NULL;
    if (input && strcmp(call->name, "CreateFunction") == 0 && !proj->templates.variables && proj->context->options.n_modules == 0 && !template_has(input, "Layers"))
        *same = text;            /* nothing below changes it */
    else
        free(text);
    if (!input)
        return NULL;
    if (strcmp(call->name, "CreateFunction") == 0) {
        give_variables(proj, call->logical_id, input);
        choose_layers(g, input);
        if (proj->context->options.n_modules > 0)
            find_handler(g, call->logical_id, input);
    } else if (strcmp(call->name, "CreateAlias") == 0)
        choose_version(g, input);
    else if (strcmp(call->name, "CreateEventSourceMapping") == 0)
        find_stream(g, input);
    else if (strcmp(call->name, "AddTrigger") == 0)
        name_alias(input);
    return input;
}
