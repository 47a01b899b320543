/* skipped.c - has the emulator's CloudFormation create the resources that functions refer to and that the server does
 * not implement, such as user pools and keys. stacks.c calls it, and reads the templates again with the new IDs.
 *
 * Each resource is a stack of its own, so the emulator gets plain values, and a type that it lacks fails alone. The
 * stack's name follows from the project's folder and the resource's key, as they were at the first deployment that
 * deployed_names.c remembers. A later run therefore finds the resource again, also beside other projects. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/hash.h"
#include "server/common/proxy.h"
#include "server/project/skipped.h"
#include "server/project/warnings.h"

enum { NAMES_IN_WARNING = 10, FUNCTIONS_IN_WARNING = LII_SKIPPED_FUNCTIONS - 1, EXPORT_CHAIN_MAX = 4 };

typedef struct skipped_resource {
    const lii_skipped *node; /* in skipped.listed; NULL: the templates no longer need it */
    cJSON *values;           /* its Ref and attributes; NULL: the emulator has given none */
    uint64_t sent;           /* the hash of the definition that was sent last; 0: it must be sent again */
    int is_due;
    int is_deployed;                /* since skipped_begin */
    int has_obstacle;               /* the options do not let the emulator create it */
    char reason[STACK_REASON_SIZE]; /* why it is not as the template says; "": it is, or the emulator is down */
    char stack[128];
    char key[];
} skipped_resource;

static struct {
    lii_skipped *listed; /* the result of li_private_project_take_skipped */
    lii_table resources; /* by their keys */
    cJSON *parameters;
    int has_changed; /* some values, since skipped_create last said so */
} skipped = { .resources = { .allocator = &lii_malloc_allocator } };

/* Begin with *at 0. Returns NULL at the end. */
static skipped_resource *next_skipped(size_t *at)
{
    const lii_table_slot *slot = lii_table_next(&skipped.resources, at);

    if (!slot)
        return NULL;
    ++*at;
    return slot->value;
}

static skipped_resource *find_skipped(const char *key)
{
    return lii_table_get(&skipped.resources, key, strlen(key));
}

/* Takes values, which may be NULL. */
static void set_values(skipped_resource *r, cJSON *values)
{
    if ((values || r->values) && !cJSON_Compare(values, r->values, 1))
        skipped.has_changed = 1;
    cJSON_Delete(r->values);
    r->values = values;
}

const cJSON *skipped_get_parameters(void)
{
    const skipped_resource *r;
    const cJSON *value;
    size_t at = 0;

    cJSON_Delete(skipped.parameters);
    skipped.parameters = cJSON_CreateArray();
    while ((r = next_skipped(&at)) != NULL) {
        cJSON_ArrayForEach(value, r->values) {
            char *text;

            if (asprintf(&text, LI_PRIVATE_EMULATOR_VALUE "%s.%s=%s", r->key, value->string, value->valuestring) < 0)
                return NULL;
            lii_doc_append(skipped.parameters, cJSON_CreateString(text));
            free(text);
        }
    }
    return lii_doc_is_complete(skipped.parameters) ? skipped.parameters : NULL;
}

/* ---- where a resource can be created */

/* The endpoint that functions use for a type's service. Its name begins like the type's: cognito-idp for Cognito. */
static const char *find_endpoint_of_type(const server_options *o, const char *type)
{
    const char *service = type + strlen("AWS::");
    size_t len = strcspn(service, ":");

    for (int i = 0; i < o->n_endpoints; i++) {
        const char *given = o->endpoints[i];

        if (strncasecmp(given, service, len) == 0 && (given[len] == '=' || given[len] == '-'))
            return strchr(given, '=') + 1;
    }
    return o->emulator;
}

static int is_same_url(const server_options *o, const char *one, const char *other)
{
    if (!one || !other)
        return 0;
    return strcmp(one, other) == 0 || (endpoints_is_emulator(o, one) && endpoints_is_emulator(o, other));
}

/* Returns why the options do not let the emulator create a resource of this type, or NULL. */
static const char *find_obstacle(const server_context *context, const char *type)
{
    const char *url = endpoints_find(&context->options, "cloudformation");

    if (!url)
        return "no emulator is configured";
    if (endpoints_is_aws(url))
        return "the endpoint of CloudFormation is real AWS, where the server never creates stacks";
    if (!context->relay.send)
        return "the library liblambdainvoke-aws is not installed";
    if (!is_same_url(&context->options, url, find_endpoint_of_type(&context->options, type)))
        return "the service does not have the same endpoint as CloudFormation";
    return NULL;
}

static uint64_t hash_string(uint64_t hash, const char *text)
{
    return lii_fnv(hash, lii_piece(text, strlen(text) + 1));
}

/* The servers of a cluster may have the project in different folders. */
static void name_stack(const project *proj, skipped_resource *r)
{
    uint64_t hash = hash_string(LII_FNV_START, proj->context->is_shared ? "" : r->node->first_folder);

    hash = hash_string(hash_string(hash, r->node->first_key), r->node->type);
    snprintf(r->stack, sizeof r->stack, "lambdainvoked-%.40s-%012llx", r->node->logical_id,
             (unsigned long long)(hash & 0xffffffffffffu));
    for (char *c = r->stack; *c; c++)
        if (!isalnum((unsigned char)*c))
            *c = '-';
}

/* ---- the list */

static uint64_t hash_definition(const skipped_resource *r)
{
    uint64_t hash = hash_string(hash_string(LII_FNV_START, r->node->type), r->node->properties);

    for (size_t i = 0; i < r->node->n_attributes; i++)
        hash = hash_string(hash, r->node->attributes[i]);
    return hash;
}

/* Returns NULL if memory ran out. */
static skipped_resource *add_skipped(const char *key)
{
    skipped_resource *r = find_skipped(key);

    if (r)
        return r;
    r = calloc(1, sizeof *r + strlen(key) + 1);
    if (!r)
        return NULL;
    memcpy(r->key, key, strlen(key));
    if (lii_table_put(&skipped.resources, r->key, strlen(key), r, NULL) == LI_OK)
        return r;
    free(r);
    return NULL;
}

static void drop_unlisted(void)
{
    skipped_resource *r;
    size_t at = 0;

    while ((r = next_skipped(&at)) != NULL) {
        if (r->node)
            continue;
        set_values(r, NULL);
        lii_table_remove(&skipped.resources, r->key, strlen(r->key));
        free(r);
    }
}

static void take_node(const project *proj, const lii_skipped *node)
{
    skipped_resource *r = add_skipped(node->key);
    const char *obstacle;

    if (!r) {
        log_line(LI_LOG_WARN, "%s is not created in the emulator: out of memory", node->key);
        return;
    }
    r->node = node;
    obstacle = find_obstacle(proj->context, node->type);
    r->has_obstacle = obstacle != NULL;
    r->is_due = !obstacle && r->sent != hash_definition(r);
    if (obstacle)
        snprintf(r->reason, sizeof r->reason, "%s", obstacle);
}

/* A resource that has failed is tried again, because the cause may be gone. */
void skipped_begin(void)
{
    skipped_resource *r;
    size_t at = 0;

    while ((r = next_skipped(&at)) != NULL) {
        r->is_deployed = 0;
        if (r->reason[0])
            r->sent = 0;
    }
}

int skipped_list(project *proj, li_project *p)
{
    lii_skipped *listed;
    skipped_resource *r;
    size_t at = 0;
    int has_work = 0;

    if (li_private_project_has_user_pool(p))
        scratch_mark_user_pool(proj->runtimes);
    if (li_private_project_take_skipped(p, &listed) != LI_OK) {
        log_line(LI_LOG_WARN, "the template's resources are not created in the emulator: out of memory");
        return 0;
    }
    while ((r = next_skipped(&at)) != NULL) {
        r->node = NULL;
        r->is_due = 0;
    }
    lii_skipped_free(skipped.listed);
    skipped.listed = listed;
    for (const lii_skipped *node = listed; node; node = node->next)
        if (node->kind == LII_SKIPPED_RESOURCE)
            take_node(proj, node);
    for (at = 0; (r = next_skipped(&at)) != NULL;)
        if (r->is_due || (!r->node && r->values))
            has_work = 1;
    return has_work;
}

int skipped_doubt(void)
{
    skipped_resource *r;
    size_t at = 0;
    int has_any = 0;

    while ((r = next_skipped(&at)) != NULL) {
        r->sent = 0;
        if (r->node && !r->has_obstacle)
            has_any = 1;
    }
    return has_any;
}

/* ---- the functions that a resource invokes */

typedef struct invoked_job {
    proxies_job job;
    char logical_id[100];
    char properties[];
} invoked_job;

static void run_invoked_job(proxies_job *job)
{
    static const char mark[] = ":function:";
    invoked_job *j = (invoked_job *)job;
    char name[72];

    for (const char *text = strstr(j->properties, mark); text; text = strstr(text, mark)) {
        const char *why;

        text += strlen(mark);
        snprintf(name, sizeof name, "%.*s", (int)strcspn(text, ":/*\"\\"), text);
        why = name[0] ? proxies_expect(name) : NULL;
        if (why)
            log_line(LI_LOG_WARN, "%s names the function %s, but the emulator cannot invoke it: %s", j->logical_id,
                     name, why);
    }
    free(j);
}

static void create_proxies(const server_context *context, const char *url, const skipped_resource *r)
{
    const char *id = r->node->logical_id;
    size_t size = strlen(r->node->properties) + 1;
    invoked_job *j;

    if (!strstr(r->node->properties, ":function:"))
        return;
    if (!endpoints_is_emulator(&context->options, url)) {
        log_line(LI_LOG_WARN, "%s names a function, but only the ministack of --emulator can invoke it", id);
        return;
    }
    j = malloc(sizeof *j + size);
    if (!j) {
        log_line(LI_LOG_WARN, "the functions of %s get no proxies in the emulator: out of memory", id);
        return;
    }
    j->job.run = run_invoked_job;
    memcpy(j->properties, r->node->properties, size);
    snprintf(j->logical_id, sizeof j->logical_id, "%s", id);
    proxies_post(&j->job);
}

/* ---- creating */

/* Whether the definition has an ID that may still change. */
static int waits_for_another(const lii_skipped *node, int depth)
{
    for (size_t i = 0; i < node->n_needs; i++) {
        const lii_skipped *other = node->needs[i].to;
        const skipped_resource *r = find_skipped(node->needs[i].key);

        if (!other || other == node)
            continue;
        if (r && r->is_due)
            return 1;
        if (other->kind == LII_SKIPPED_EXPORT && depth < EXPORT_CHAIN_MAX && waits_for_another(other, depth + 1))
            return 1;
    }
    return 0;
}

/* While the emulator is down, the resource keeps its IDs. emulator.c has the templates read again when it is back. */
static void deploy_skipped(project *proj, skipped_resource *r)
{
    emulator_stack stack = { .context = proj->context, .resource = r->node };
    cJSON *values = NULL;
    li_status status = LI_E_IO;

    stack.url = endpoints_find(&proj->context->options, "cloudformation");
    name_stack(proj, r);
    memcpy(stack.name, r->stack, sizeof stack.name);
    if (!emulator_is_down(proj, stack.url))
        status = cloudformation_deploy(&stack, &values);
    r->sent = hash_definition(r);
    r->reason[0] = '\0';
    r->is_deployed = status == LI_OK;
    if (status == LI_E_IO) {
        emulator_note_down(proj, stack.url, stack.reason);
        cJSON_Delete(values);
        return;
    }
    if (status != LI_OK)
        memcpy(r->reason, stack.reason, sizeof r->reason);
    set_values(r, values);
    if (values)
        create_proxies(proj->context, stack.url, r);
}

/* Deploys the resources that wait for no other. They stay due meanwhile, because the definitions that refer to them
 * are renewed only by the next read. Returns their number. */
static size_t deploy_ready(project *proj)
{
    skipped_resource *r;
    size_t n = 0;
    size_t at = 0;

    while ((r = next_skipped(&at)) != NULL) {
        if (r->is_due && !waits_for_another(r->node, 0)) {
            deploy_skipped(proj, r);
            n++;
        }
    }
    for (at = 0; (r = next_skipped(&at)) != NULL;)
        if (r->is_due && r->sent == hash_definition(r))
            r->is_due = 0;
    return n;
}

int skipped_create(project *proj)
{
    size_t n_deployed = 1;

    skipped.has_changed = 0;
    drop_unlisted();
    while (!skipped.has_changed && n_deployed > 0)
        n_deployed = deploy_ready(proj);
    return skipped.has_changed;
}

void skipped_discard(const char *why)
{
    skipped_resource *r;
    size_t at = 0;

    while ((r = next_skipped(&at)) != NULL) {
        set_values(r, NULL);
        r->is_due = 0;
        snprintf(r->reason, sizeof r->reason, "with the emulator's IDs, the template has an error: %.200s", why);
    }
}

/* ---- the output */

/* Adds a name to an object that serves as a set. One more than `most` shows that there are others. */
static void add_to_set(cJSON *set, const char *name, int most)
{
    if (cJSON_GetArraySize(set) <= most && !cJSON_GetObjectItemCaseSensitive(set, name))
        lii_doc_add_string(set, name, "");
}

static void write_set(const cJSON *set, int most, char *out, size_t size)
{
    const cJSON *each;
    size_t len = 0;
    int n = 0;

    out[0] = '\0';
    for (each = set ? set->child : NULL; each && len < size; each = each->next, n++) {
        const char *name = n < most ? each->string : "and others";

        len += (size_t)snprintf(out + len, size - len, "%s%s", n > 0 ? ", " : "", name);
    }
}

/* Resources that are missing for the same reason share a warning. Each member of `missing` has a reason as its name. */
static void add_missing(cJSON *missing, const skipped_resource *r)
{
    const char *reason = r->reason[0] ? r->reason : "its references are circular, or too deep";
    cJSON *group = cJSON_GetObjectItemCaseSensitive(missing, reason);

    if (!group) {
        group = lii_doc_add_object(missing, reason);
        lii_doc_add_object(group, "Ids");
        lii_doc_add_object(group, "Functions");
    }
    add_to_set(cJSON_GetObjectItemCaseSensitive(group, "Ids"), r->node->logical_id, NAMES_IN_WARNING);
    for (size_t i = 0; i < r->node->n_functions; i++)
        add_to_set(cJSON_GetObjectItemCaseSensitive(group, "Functions"), r->node->functions[i], FUNCTIONS_IN_WARNING);
}

static void warn_of_missing(project *proj, const cJSON *group)
{
    const cJSON *ids = cJSON_GetObjectItemCaseSensitive(group, "Ids");
    const char *verb = cJSON_GetArraySize(ids) > 1 ? "are" : "is";
    const char *remedy = "Set those environment variables with --env-vars FILE";
    char id_list[500], function_list[500];

    if (!proj->context->options.emulator)
        remedy = "Start again with `lambdainvoke dev`, run ministack and pass --emulator URL, "
                 "or set those environment variables with --env-vars FILE";
    write_set(ids, NAMES_IN_WARNING, id_list, sizeof id_list);
    write_set(cJSON_GetObjectItemCaseSensitive(group, "Functions"), FUNCTIONS_IN_WARNING, function_list,
              sizeof function_list);
    if (function_list[0])
        warnings_add(proj, "%s %s not created (%s), so %s may get IDs that do not exist. %s", id_list, verb,
                     group->string, function_list, remedy);
    else
        warnings_add(proj, "%s %s not created (%s); no environment variable is affected", id_list, verb, group->string);
}

/* ministack 1.5 stores these triggers of a user pool, but has no code that invokes them. */
static void warn_of_triggers(project *proj, const skipped_resource *r)
{
    static const char never_invoked[] =
        "CustomEmailSender CustomSMSSender PostAuthentication PostConfirmation PreAuthentication UserMigration";
    cJSON *properties = cJSON_Parse(r->node->properties);
    const cJSON *trigger;

    cJSON_ArrayForEach(trigger, cJSON_GetObjectItemCaseSensitive(properties, "LambdaConfig")) {
        if (trigger->string && lii_is_listed(never_invoked, trigger->string))
            warnings_add(
                proj,
                "%s: the emulator does not invoke the trigger %s; send its event with `lambdainvoke trigger occur`",
                r->node->logical_id, trigger->string);
    }
    cJSON_Delete(properties);
}

static void print_deployed(void)
{
    cJSON *ids = cJSON_CreateObject();
    char list[500];

    for (const lii_skipped *node = skipped.listed; node; node = node->next) {
        const skipped_resource *r = find_skipped(node->key);

        if (r && r->is_deployed && r->values)
            add_to_set(ids, node->logical_id, NAMES_IN_WARNING);
    }
    write_set(ids, NAMES_IN_WARNING, list, sizeof list);
    if (list[0]) {
        printf("Deployed to the emulator's CloudFormation: %s\n", list);
        fflush(stdout);
    }
    cJSON_Delete(ids);
}

void skipped_end(project *proj)
{
    cJSON *missing = cJSON_CreateObject();
    const cJSON *group;

    drop_unlisted();
    print_deployed();
    for (const lii_skipped *node = skipped.listed; node; node = node->next) {
        const skipped_resource *r = find_skipped(node->key);

        if (r && r->values)
            warn_of_triggers(proj, r);
        if (!r || (!r->reason[0] && !r->is_due))
            continue;
        if (r->values && r->reason[0]) {
            warnings_add(proj,
                         "%s keeps its previous definition in the emulator (%s). To create it again, without its "
                         "data, delete the stack %s there and save the template",
                         node->logical_id, r->reason, r->stack);
            continue;
        }
        add_missing(missing, r);
    }
    cJSON_ArrayForEach(group, missing) {
        warn_of_missing(proj, group);
    }
    if (!lii_doc_is_complete(missing))
        log_line(LI_LOG_WARN, "out of memory: a resource that the emulator has not created may have no warning");
    cJSON_Delete(missing);
}
