/* apply.c - compares the calls of a template with the resources that exist, and creates, updates or deletes only those that differ. The
 * first start, a restart with --data and hot reload all take this path. generation.c and watch.c call it. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/project/project.h"

#define FUNCTION "functions/{FunctionName}"
static const operation operations[] = {
    { "CreateQueue", "QueueName", NULL, NULL, NULL },
    { "CreateStream", "StreamName", NULL, NULL, NULL },
    { "CreateTable", "TableName", NULL, NULL, NULL },
    { "PublishLayerVersion", "LayerName", "POST /2018-10-31/layers/{LayerName}/versions", NULL, NULL },
    { "CreateFunction", "FunctionName", "POST /2015-03-31/functions", "PUT /2015-03-31/" FUNCTION "/configuration", "DELETE /2015-03-31/" FUNCTION },
    { "PublishVersion", "FunctionName", "POST /2015-03-31/" FUNCTION "/versions", NULL, NULL },
    { "CreateAlias", "FunctionName Name", "POST /2015-03-31/" FUNCTION "/aliases", "PUT /2015-03-31/" FUNCTION "/aliases/{Name}",
      "DELETE /2015-03-31/" FUNCTION "/aliases/{Name}" },
    { "CreateFunctionUrlConfig", "FunctionName Qualifier", "POST /2021-10-31/" FUNCTION "/url{?Qualifier}", "PUT /2021-10-31/" FUNCTION "/url{?Qualifier}",
      "DELETE /2021-10-31/" FUNCTION "/url{?Qualifier}" },
    { "CreateEventSourceMapping", "FunctionName EventSourceArn SelfManagedEventSource Topics Queues StartingPosition StartingPositionTimestamp",
      "POST /2015-03-31/event-source-mappings", "PUT /2015-03-31/event-source-mappings/{Id}", "DELETE /2015-03-31/event-source-mappings/{Id}" },
    { "PutFunctionEventInvokeConfig", "FunctionName Qualifier", "PUT /2019-09-25/" FUNCTION "/event-invoke-config{?Qualifier}",
      "PUT /2019-09-25/" FUNCTION "/event-invoke-config{?Qualifier}", "DELETE /2019-09-25/" FUNCTION "/event-invoke-config{?Qualifier}" },
    { "PutFunctionConcurrency", "FunctionName", "PUT /2017-10-31/" FUNCTION "/concurrency", "PUT /2017-10-31/" FUNCTION "/concurrency",
      "DELETE /2017-10-31/" FUNCTION "/concurrency" },
    { "PutProvisionedConcurrencyConfig", "FunctionName Qualifier", "PUT /2019-09-30/" FUNCTION "/provisioned-concurrency{?Qualifier}",
      "PUT /2019-09-30/" FUNCTION "/provisioned-concurrency{?Qualifier}", "DELETE /2019-09-30/" FUNCTION "/provisioned-concurrency{?Qualifier}" },
    { "AddTrigger", NULL, NULL, NULL, NULL },    /* all of it says which one it is */
    { "AddFeed", NULL, NULL, NULL, NULL },
};

static const operation *find_operation(const char *name)
{
    size_t i;

    for (i = 0; i < sizeof operations / sizeof operations[0]; i++)
        if (strcmp(operations[i].name, name) == 0)
            return &operations[i];
    return NULL;                 /* of Skip, Output and CreateApi, which make nothing in an engine */
}

/* ---- what goes */

static void remove_entry(work *w, const cJSON *entry)
{
    const operation *op = find_operation(member_text(entry, "Call"));
    cJSON *own;
    const cJSON *input = entry_input(entry, &own);
    li_local_queue *queue;
    const char *name;
    api_response a;

    note_changed(w, input);
    if (strcmp(op->name, "CreateFunction") == 0)
        printf("%s: deleted, because it was removed from the template\n", member_text(input, "FunctionName"));
    if (!op->keys)
        li_trigger_remove(w->g->engine, member_text(entry, "Id"), LI_Z, NULL);
    else if (strcmp(op->name, "CreateQueue") == 0) {
        name = member_text(input, "QueueName");
        if (li_local_queue_get(w->g->engine, name, LI_Z, &queue) == LI_OK && li_local_queue_count(queue) > 0)
            fprintf(stderr, "%s: warning: the queue %s was removed from the template, but is not deleted because it holds %llu messages\n",
                    w->proj->context->options.template, name, (unsigned long long)li_local_queue_count(queue));
    } else if (op->remove) {
        make_ask(w, op->remove, input, member_text(entry, "Id"), &a);       /* what is not there need not go */
        cJSON_Delete(a.body);
    }
    cJSON_Delete(own);
}

/* The newest first, since it may need what is older. */
static void remove_unwanted(work *w, const char *call)
{
    cJSON *made = w->g->made->object, *entry = made->child ? made->child->prev : NULL, *before;

    if (!w->wanted)
        return;
    for (; entry; entry = before) {
        before = entry == made->child ? NULL : entry->prev;
        if (map_get(w->wanted, entry->string) || (call && strcmp(member_text(entry, "Call"), call) != 0))
            continue;
        remove_entry(w, entry);
        template_note_url(w->g, entry, 0);
        map_remove(w->g->made, entry->string);
    }
}

/* ---- the whole */

/* NULL: there was none, or no memory. */
static char *add_word(char *key, const char *word)
{
    size_t len = key ? strlen(key) : 0, size = strlen(word) + 1;
    char *longer = key ? realloc(key, len + 1 + size) : NULL;

    if (!longer) {
        free(key);
        return NULL;
    }
    longer[len] = ' ';
    memcpy(longer + len + 1, word, size);
    return longer;
}

/* What the call makes, among all: its name and the members that say which one it is. */
static char *make_key(const work *w, const cJSON *input)
{
    const char *word = w->op->keys;
    char name[60], *out = strdup(w->op->name), *text;

    if (!word) {
        text = cJSON_PrintUnformatted(input);
        out = add_word(out, text ? text : "");
        cJSON_free(text);
    }
    for (; word && *word; word += strspn(word, " ")) {
        const cJSON *item;
        size_t len = strcspn(word, " ");

        memcpy(name, word, len);
        name[len] = '\0';
        word += len;
        item = cJSON_GetObjectItemCaseSensitive(input, name);
        text = cJSON_IsString(item) ? NULL : item ? cJSON_PrintUnformatted(item) : NULL;
        if (item)
            out = add_word(out, text ? text : item->valuestring);
        cJSON_free(text);
    }
    return out;
}

/* Aliases lead to the newest version from now on, and calls may still run on the one before: the one before that goes. */
static void forget_version(work *w, cJSON *entry, const cJSON *input)
{
    const char *old = member_text(entry, "Older");
    cJSON *which = cJSON_Duplicate(input, 1);
    api_response a;

    cJSON_AddStringToObject(which, "Qualifier", old);
    if (old[0] && strcmp(old, member_text(entry, "Id")) != 0) {
        make_ask(w, "DELETE /2015-03-31/functions/{FunctionName}{?Qualifier}", which, "", &a);
        cJSON_Delete(a.body);
    }
    cJSON_Delete(which);
    entry_set(entry, "Older", member_text(entry, "Id"));
}

/* 0, or -1 with the reason. */
static int make(work *w, const char *key, cJSON *entry, cJSON *input)
{
    const cJSON *before = cJSON_GetObjectItemCaseSensitive(entry, "Input");
    cJSON *sent;
    int result;
    api_response a;

    if (strcmp(w->op->name, "CreateFunction") == 0 || strcmp(w->op->name, "PublishLayerVersion") == 0)
        return make_coded(w, entry, input);
    if (!w->op->make && w->op->keys) {           /* also at each start: what it has comes from the store */
        make_remote(w, entry, input);
        return make_source(w, entry, input);
    }
    if (strcmp(w->op->name, "AddFeed") == 0)
        return make_feed(w, key, entry, input);
    if (before && cJSON_Compare(before, input, 1) &&
        !(strcmp(w->op->name, "PublishVersion") == 0 && map_get(w->changed, member_text(input, "FunctionName"))))
        return 0;
    if (strcmp(w->op->name, "AddTrigger") == 0) {
        if (!w->has_removed_triggers)            /* one route, one function: the old one goes just before the new one comes */
            remove_unwanted(w, "AddTrigger");
        w->has_removed_triggers = 1;
        return make_trigger(w, key, entry, input);
    }
    sent = cJSON_Duplicate(input, 1);
    if (before)
        make_defaults(before, sent);
    result = make_ask(w, before && w->op->change ? w->op->change : w->op->make, sent, member_text(entry, "Id"), &a);
    if (a.status == 409 && w->op->change && !before)     /* it is there from a life that ended in the middle */
        result = strcmp(w->op->name, "CreateEventSourceMapping") == 0 ? 0 : (cJSON_Delete(a.body), make_ask(w, w->op->change, sent, "", &a));
    if (result == 0 && strcmp(w->op->name, "PublishVersion") == 0) {
        map_remove(w->changed, member_text(input, "FunctionName"));
        if (before)
            forget_version(w, entry, input);
    }
    if (result == 0) {
        if (member_text(a.body, "UUID")[0] || member_text(a.body, "Version")[0])
            entry_set(entry, "Id", member_text(a.body, member_text(a.body, "UUID")[0] ? "UUID" : "Version"));
        if (strstr(member_text(a.body, "FunctionUrl"), "/_aws/"))
            entry_set(entry, "Url", strstr(member_text(a.body, "FunctionUrl"), "/_aws/"));     /* the rest can be another one after a restart */
    }
    cJSON_Delete(a.body);
    cJSON_Delete(sent);
    return result;
}

/* A function that could not be made is an error once, and not again with each call that needs it. */
static int needs_missing(const work *w, const cJSON *input)
{
    const char *function = member_text(input, "FunctionName");
    char name[100];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(function, ":"), function);
    return map_get(w->missing, name) != NULL;
}

/* A broker, a database, a queue of somebody else, a rule in more of SQL than is known here: not here, and no mistake. */
static int is_for_aws(const work *w, const cJSON *input)
{
    const char *arn = member_text(input, "EventSourceArn"), *name = strrchr(arn, strstr(arn, ":sqs:") ? ':' : '/');
    char key[300];

    if (strcmp(w->call->name, "AddFeed") == 0)
        return strstr(member_text(input, "TargetArn"), ":sqs:") != NULL;
    if (strcmp(w->call->name, "AddTrigger") == 0)
        return strncmp(w->why, "sql: ", 5) == 0;
    if (strcmp(w->call->name, "CreateEventSourceMapping") != 0)
        return 0;
    snprintf(key, sizeof key, "%s %.200s", strstr(arn, ":sqs:") ? "CreateQueue" : "CreateStream", name ? name + 1 : "");
    return !map_get(w->g->made, key);
}

/* What is elsewhere is looked for with each change of a file, and said once. */
static void say_wrong(work *w, const cJSON *input)
{
    int is_elsewhere = is_for_aws(w, input);
    char told[sizeof w->why + 100];

    snprintf(told, sizeof told, "%.90s %s", w->call->logical_id, w->why);
    if (strcmp(w->call->name, "CreateFunction") == 0)
        map_add(w->missing, member_text(input, "FunctionName"));
    w->n_wrong += !is_elsewhere;
    if (is_elsewhere && (w->g->is_trial || map_get(w->g->told, told)))
        return;
    if (is_elsewhere)
        map_add(w->g->told, told);
    fprintf(stderr, "%s:%u: %s: %s: %s: %s\n", w->path, w->call->line, is_elsewhere ? "warning" : "error", w->call->logical_id, w->call->name, w->why);
}

static void look_at(work *w)
{
    char *text, *key;
    cJSON *input = template_resolve(w->proj, w->g, w->call, &text), *entry, *own = NULL;
    int is_new, is_other;

    key = input ? make_key(w, input) : NULL;
    if (!key || needs_missing(w, input)) {
        w->n_wrong += !key;
        cJSON_Delete(input);
        free(key);
        free(text);
        return;
    }
    map_add(w->wanted, key);     /* a server may just have given it another name */
    entry = map_get(w->g->made, key);
    is_new = !entry;
    if (is_new) {
        entry = map_add(w->g->made, key);
        cJSON_AddItemToObjectCS(entry, "Call", cJSON_CreateStringReference(w->op->name));
    }
    if (strcmp(w->call->name, "CreateFunctionUrlConfig") == 0)
        entry_set(entry, "LogicalId", w->call->logical_id);      /* for who refers to its address */
    is_other = is_new || !cJSON_Compare(entry_input(entry, &own), input, 1);
    cJSON_Delete(own);
    if (make(w, key, entry, input) == 0) {
        if (is_other)
            note_changed(w, input);
        entry_keep_input(w, entry, input, text);
        template_note_url(w->g, entry, 1);
    } else {
        say_wrong(w, input);
        if (is_new)
            map_remove(w->g->made, key);
        cJSON_Delete(input);
        free(text);
    }
    free(key);
}

static void want(work *w)
{
    char *text, *key;
    cJSON *input = template_resolve(w->proj, w->g, w->call, &text);

    key = input ? make_key(w, input) : NULL;
    free(text);
    if (key)
        map_add(w->wanted, key);
    cJSON_Delete(input);
    free(key);
}

static void for_each(work *w, void (*each)(work *w))
{
    call_cursor at = { 0, 0 };

    while ((w->call = template_next(&w->proj->templates, &at)) != NULL) {
        w->path = w->proj->templates.stacks[at.stack].path;
        w->op = find_operation(w->call->name);
        if (w->op)
            each(w);
    }
}

/* ---- from one start to the next: what was made stands beside the functions, in the folder of --data */

static void name_file(const project *proj, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/template.json", proj->context->options.data);
}

static json_map *read_made(const project *proj)
{
    char path[PATH_MAX], *text;
    const char *why;
    cJSON *made;
    size_t len;

    name_file(proj, path);
    text = proj->context->options.data ? template_read_file(path, &len, &why) : NULL;
    made = text ? cJSON_ParseWithLength(text, len) : NULL;
    free(text);
    return map_new(made);
}

/* Written beside its place and moved there. */
static void keep_made(const project *proj, const generation *g)
{
    char path[PATH_MAX], beside[PATH_MAX + 10], *text;
    FILE *file;
    int is_persistent;

    if (!proj->context->options.data || g->is_trial)
        return;
    name_file(proj, path);
    snprintf(beside, sizeof beside, "%s.part", path);
    text = cJSON_PrintUnformatted(g->made->object);
    file = fopen(beside, "we");
    is_persistent = text && file && fputs(text, file) >= 0 && fflush(file) == 0 && fsync(fileno(file)) == 0;
    if (file)
        is_persistent &= fclose(file) == 0;
    if (!is_persistent || rename(beside, path) != 0)
        log_line(LI_LOG_WARN, "cannot write %s: %s; the next start will deploy the whole template again", path, strerror(errno));
    cJSON_free(text);
}

li_status template_apply(project *proj, generation *g, li_error *err)
{
    work w = { .proj = proj, .g = g, .is_start = !g->made };
    const cJSON *entry;

    if (proj->templates.n_stacks == 0)
        return LI_OK;
    if (!g->made) {
        g->made = g->is_trial ? map_new(NULL) : read_made(proj);
        g->urls = map_new(NULL);
        g->told = map_new(NULL);
        MAP_FOR_EACH(entry, g->made)
            template_note_url(g, entry, 1);
    }
    if (!g->made || !g->urls) {
        snprintf(err->text, sizeof err->text, "out of memory");
        return LI_E_NOMEM;
    }
    map_free(g->changed);
    g->changed = map_new(NULL);
    proj->n_looks++;
    w.changed = map_new(NULL);
    w.missing = map_new(NULL);
    if (g->made->object->child) {
        w.wanted = map_new(NULL);
        for_each(&w, want);
    }
    for_each(&w, look_at);
    w.is_second = 1;
    if (w.n_wrong == 0 && g->urls->object->child)     /* functions may have the URL of others among their variables */
        for_each(&w, look_at);
    if (w.n_wrong == 0)
        remove_unwanted(&w, NULL);
    map_free(w.wanted);
    map_free(w.missing);
    map_free(w.changed);
    keep_made(proj, g);
    if (w.n_wrong == 0)
        return LI_OK;
    snprintf(err->text, sizeof err->text, "%s has errors, so the server did not start", proj->context->options.template);
    return LI_E_INVALID;
}

/* An engine of its own, in memory, which never starts. */
int template_try(project *proj)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_api_options of_api = LI_API_OPTIONS_INIT;
    generation g = { .is_trial = 1 };
    li_error err = LI_ERROR_INIT;
    li_status status;

    options.account = li_z(proj->context->options.account);
    options.region = li_z(proj->context->options.region);
    status = li_engine_new(&g.engine, &options, &err);
    if (status == LI_OK)
        status = li_services_add(g.engine, &err);
    if (status == LI_OK)
        status = li_durable_add(g.engine, &err);
    li_config_set(g.engine, "local_queues.auto", 1, NULL);
    if (status == LI_OK)
        status = settings_apply(&proj->context->options, &g, &err);
    if (status == LI_OK)
        status = li_api_new(g.engine, &of_api, &g.api);
    if (status == LI_OK)
        status = template_apply(proj, &g, &err);
    li_api_free(g.api);
    li_engine_free(g.engine);
    map_free(g.made);
    map_free(g.changed);
    map_free(g.urls);
    map_free(g.told);
    return status == LI_OK ? 0 : -1;
}
