/* keep.c - what stays of a template that is read: its calls and problems, in one piece. The tree, which is many times
 * as big, goes. */
#include "template/sheet.h"

#include "base/alloc.h"

static size_t size_of(const char *text)
{
    if (!text)
        return 0;
    return strlen(text) + 1;
}

static const char *take(char **to, const char *text)
{
    size_t size = size_of(text);
    char *copy = *to;

    if (!text)
        return NULL;
    memcpy(copy, text, size);
    *to += size;
    return copy;
}

static size_t measure(const li_template *t)
{
    size_t size = t->n_calls * (sizeof(lii_full_call) + sizeof(void *)) +
                  t->n_problems * (sizeof(lii_problem) + sizeof(void *));
    size_t i;

    for (i = 0; i < t->n_calls; i++) {
        const li_template_call *c = t->call_list[i];
        const lii_full_call *full = (const lii_full_call *)(const void *)c;

        size += size_of(c->name) + size_of(c->logical_id) + size_of(c->input) + size_of(c->code) + size_of(c->type) +
                size_of(c->reason) + size_of(full->marked_input) + size_of(full->variable_keys) +
                size_of(full->placeholder) + size_of(full->key) + size_of(full->needs);
    }
    for (i = 0; i < t->n_problems; i++) {
        const lii_problem *p = t->problem_list[i];

        size += size_of(p->out.text) + size_of(p->diagnostic.resource) + size_of(p->diagnostic.effect) +
                size_of(p->diagnostic.remedy) + size_of(p->diagnostic.subject) + size_of(p->diagnostic.declaration);
    }
    size += size_of(t->parameter_names) + size_of(t->empty_parameters) + size_of(t->secrets_json);
    return size + size_of(t->import_names) + size_of(t->facts_json) + 1;
}

void lii_template_keep(li_template *t)
{
    lii_full_call *calls = lii_alloc(&lii_malloc_allocator, measure(t));
    lii_problem *problems;
    const li_template_call **call_list;
    const lii_problem **problem_list;
    char *texts;
    size_t i;

    if (!calls)
        return; /* they are good where they are, too */
    problems = (lii_problem *)(void *)(calls + t->n_calls);
    call_list = (const li_template_call **)(void *)(problems + t->n_problems);
    problem_list = (const lii_problem **)(void *)(call_list + t->n_calls);
    texts = (char *)(problem_list + t->n_problems);
    for (i = 0; i < t->n_calls; i++) {
        li_template_call *c = &calls[i].call;

        calls[i] = *(const lii_full_call *)(const void *)t->call_list[i];
        c->name = take(&texts, c->name);
        c->logical_id = take(&texts, c->logical_id);
        c->input = take(&texts, c->input);
        c->code = take(&texts, c->code);
        c->type = take(&texts, c->type);
        c->reason = take(&texts, c->reason);
        calls[i].marked_input = take(&texts, calls[i].marked_input);
        calls[i].variable_keys = take(&texts, calls[i].variable_keys);
        calls[i].placeholder = take(&texts, calls[i].placeholder);
        calls[i].key = take(&texts, calls[i].key);
        calls[i].needs = take(&texts, calls[i].needs);
        call_list[i] = c;
    }
    for (i = 0; i < t->n_problems; i++) {
        lii_problem *p = &problems[i];

        *p = *t->problem_list[i];
        p->out.text = take(&texts, p->out.text);
        p->diagnostic.resource = take(&texts, p->diagnostic.resource);
        p->diagnostic.effect = take(&texts, p->diagnostic.effect);
        p->diagnostic.remedy = take(&texts, p->diagnostic.remedy);
        p->diagnostic.subject = take(&texts, p->diagnostic.subject);
        p->diagnostic.declaration = take(&texts, p->diagnostic.declaration);
        problem_list[i] = p;
    }
    t->empty_parameters = take(&texts, t->empty_parameters);
    t->parameter_names = take(&texts, t->parameter_names);
    t->secrets_json = take(&texts, t->secrets_json);
    t->import_names = take(&texts, t->import_names);
    t->facts_json = take(&texts, t->facts_json);
    lii_tree_fini(&t->tree);
    t->kept = calls;
    t->call_list = call_list;
    t->problem_list = problem_list;
}
