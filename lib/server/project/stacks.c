/* stacks.c - all templates of a project: one; or those of a folder that CDK or the Serverless Framework has written, with what they
 * export to one another. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/http/http.h"
#include "server/project/project.h"

const li_template_call *template_next(const project *p, call_cursor *at)
{
    for (; at->stack < p->n_stacks; at->stack++, at->next = 0) {
        const template_calls *its = p->stacks[at->stack].calls;

        if (its && at->next < its->n)
            return &its->list[at->next++];
    }
    return NULL;
}

void template_forget(project *p)
{
    while (p->n_stacks > 0) {
        free(p->stacks[--p->n_stacks].path);
        free(p->stacks[p->n_stacks].calls);
    }
    free(p->build);
    cJSON_Delete(p->variables);
    cJSON_Delete(p->files);
}

/* ---- which files */

static int ends_in(const char *name, const char *end)
{
    size_t len = strlen(name), n = strlen(end);

    return len >= n && strcmp(name + len - n, end) == 0;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct stack *)a)->path, ((const struct stack *)b)->path);
}

static void add(project *p, const char *folder, const char *name)
{
    char *path;

    if (p->n_stacks < MAX_STACKS && asprintf(&path, "%s%s%s", folder, *folder ? "/" : "", name) >= 0)
        p->stacks[p->n_stacks++].path = path;
}

/* cdk.out has a template for each stack; .serverless one for the bucket, and one for all. */
static void find_stacks(const char *path, project *p)
{
    static const char serverless[] = "cloudformation-template-update-stack.json";
    char one[PATH_MAX];
    const struct dirent *each;
    struct stat info;
    DIR *folder;

    if (stat(path, &info) != 0 || !S_ISDIR(info.st_mode)) {
        add(p, "", path);
        return;
    }
    snprintf(one, sizeof one, "%.4000s/%s", path, serverless);
    if (access(one, R_OK) == 0) {
        add(p, path, serverless);
        return;
    }
    folder = opendir(path);
    while (folder && (each = readdir(folder)) != NULL)
        if (ends_in(each->d_name, ".template.json") && !ends_in(each->d_name, ".nested.template.json"))
            add(p, path, each->d_name);
    if (folder)
        closedir(folder);
    qsort(p->stacks, (size_t)p->n_stacks, sizeof p->stacks[0], by_path);
}

/* ---- what they export to one another */

static cJSON *list_exports(const project *p)
{
    cJSON *list = cJSON_CreateArray(), *input;
    const li_template_call *call;
    call_cursor at = { 0, 0 };
    char text[4000];

    while ((call = template_next(p, &at)) != NULL) {
        input = strcmp(call->name, "Output") == 0 ? cJSON_Parse(call->input) : NULL;
        if (template_text(input, "Export")[0]) {
            snprintf(text, sizeof text, "Fn::ImportValue:%s=%s", template_text(input, "Export"), template_text(input, "Value"));
            cJSON_AddItemToArray(list, cJSON_CreateString(text));
        }
        cJSON_Delete(input);
    }
    return list;
}

/* Until nothing new comes of it: a stack may export what it has imported. */
static void read_exports(reading *r, project *p)
{
    int turn, k;
    cJSON *now;

    r->is_quiet = 1;
    for (turn = 0; turn <= p->n_stacks; turn++) {
        for (k = 0; k < p->n_stacks; k++) {
            free(p->stacks[k].calls);
            p->stacks[k].calls = template_read(r, p->stacks[k].path);
        }
        now = list_exports(p);
        k = cJSON_Compare(now, r->exports, 1);
        cJSON_Delete(r->exports);
        r->exports = now;
        if (k)
            break;
    }
    r->is_quiet = 0;
}

int project_read(reading *r, project *p)
{
    int k, is_right = 1;
    char *slash;

    if (!parts_template()) {
        fprintf(stderr, "lambdainvoked: --template needs liblambdainvoke-template, which is not installed\n");
        template_forget(p);
        return -1;
    }
    find_stacks(r->options->template, p);
    if (p->n_stacks == 0)
        fprintf(stderr, "lambdainvoked: %s: there is no template in this folder\n", r->options->template);
    if (p->n_stacks > 1)
        read_exports(r, p);
    for (k = 0; k < p->n_stacks; k++) {
        free(p->stacks[k].calls);
        p->stacks[k].calls = template_read(r, p->stacks[k].path);
        is_right &= p->stacks[k].calls != NULL;
    }
    cJSON_Delete(r->exports);
    r->exports = NULL;
    if (p->n_stacks > 0 && realpath(p->stacks[0].path, p->folder) && (slash = strrchr(p->folder, '/')) != NULL)
        slash[slash == p->folder] = '\0';
    if (p->n_stacks > 0 && is_right)
        return 0;
    template_forget(p);
    return -1;
}

/* --code for what is not there would be without effect. */
static void check_codes(const server *h, const project *p)
{
    int i;

    for (i = 0; i < h->options.n_codes; i++) {
        const char *given = h->options.codes[i];
        const li_template_call *call;
        call_cursor at = { 0, 0 };
        size_t len = strcspn(given, "=");

        while ((call = template_next(p, &at)) != NULL && (strncmp(call->logical_id, given, len) != 0 || call->logical_id[len]))
            ;
        if (!call)
            fprintf(stderr, "%s: warning: --code %s: the template has no resource \"%.*s\"\n", h->options.template, given, (int)len, given);
    }
}

static int load(server *h)
{
    project p = { .files = cJSON_CreateObject() };
    reading r = { .options = &h->options, .files = p.files };
    char endpoint[400], build[PATH_MAX + 40];
    const char *queues;

    listen_name(&h->options, h->options.address, h->options.port, endpoint);
    queues = endpoints_find(&h->options, "sqs");
    if (queues && strncmp(queues, "http://", 7) == 0)    /* a queue's URL leads to where SQS is answered */
        snprintf(endpoint, sizeof endpoint, "//%.*s", (int)strcspn(queues + 7, "/"), queues + 7);
    r.endpoint = strstr(endpoint, "//") + 2;
    if (h->options.env_vars && realpath(h->options.env_vars, build))
        cJSON_AddTrueToObject(p.files, build);
    if (h->options.env_vars && variables_read(h->options.env_vars, &p.variables) != 0) {
        template_forget(&p);
        return -1;
    }
    if (project_read(&r, &p) != 0)
        return -1;
    check_codes(h, &p);
    if (api_ports_open(h, &p) != 0) {
        template_forget(&p);
        return -1;
    }
    snprintf(build, sizeof build, "%s/.aws-sam/build/template.yaml", p.folder);
    r.is_quiet = 1;
    r.files = NULL;
    p.build = template_read(&r, build);
    h->project = p;
    return 0;
}

int template_load(server *h)
{
    int failed = load(h);

    parts_forget_template();     /* until it is saved again: an idle server has no use for it */
    return failed;
}
