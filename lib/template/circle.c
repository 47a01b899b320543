/* circle.c - notes which resources depend on which, reports circular dependencies, and sorts the resources for order.c.
 * template.c calls it, and names.c notes each reference that it resolves. */
#include "base/slice.h"
#include "template/nested.h"
#include "template/properties.h"

static void add_edge(li_template *t, lii_resource *from, lii_resource *to, lii_edge_kind kind)
{
    lii_edge *edge;

    if (from->edges && from->edges->to == to && from->edges->kind == kind)
        return;
    edge = lii_tree_alloc(&t->tree, sizeof *edge);
    edge->to = to;
    edge->kind = kind;
    edge->next = from->edges;
    from->edges = edge;
}

static int is_sam_type(const char *type)
{
    return strncmp(type, "AWS::Serverless::", 17) == 0;
}

/* CloudFormation rejects a resource that refers to itself, but names are known in advance here, so that is only a
 * warning. SAM turns its other types into several resources, which may refer to each other. */
void lii_note_reference(li_template *t, lii_resource *to)
{
    if (t->asking && t->asking != to)
        add_edge(t, t->asking, to, LII_NEEDS);
    else if (t->asking && (!is_sam_type(to->type) || strcmp(to->type, "AWS::Serverless::Function") == 0))
        add_edge(t, to, to, LII_TOLERATED);
}

/* A bucket tells its functions what happens, so that it is made after them; and an API has their names in its body. */
static void note_event(li_template *t, lii_resource *function, const lii_node *event)
{
    const lii_node *p = lii_tree_get(event, "Properties");
    const lii_node *ref;
    const char *type = lii_tree_text(event, "Type");
    lii_resource *source;

    if (!type)
        return;
    if (strcmp(type, "S3") == 0)
        ref = lii_tree_get(p, "Bucket");
    else if (strcmp(type, "Api") == 0)
        ref = lii_tree_get(p, "RestApiId");
    else
        return;
    ref = lii_tree_get(ref, "Ref");
    source = lii_tree_is_scalar(ref) ? lii_resource_find(t, ref->text) : NULL;
    if (source)
        add_edge(t, source, function, LII_TOLERATED);
}

/* Whether SAM puts a property into a resource of its own, such as a stage, which then has its dependencies. */
static int is_apart(const lii_resource *r, const char *key)
{
    static const char apart[] = "Events EventInvokeConfig FunctionUrlConfig DeploymentPreference AccessLogSetting "
                                "AccessLogSettings CanarySetting Domain StageVariables Variables";

    if (strcmp(r->type, "AWS::Serverless::GraphQLApi") == 0 || strcmp(r->type, "AWS::Serverless::WebSocketApi") == 0)
        return 1;
    return lii_is_listed(apart, key);
}

/* from is the resource itself, or the start of its nested stack. */
static void note_depends_on(li_template *t, lii_resource *from, const lii_resource *r)
{
    const lii_node *on = lii_tree_get(r->at, "DependsOn");
    const lii_node *each;

    t->asking = from;
    t->need = lii_section_is_known(r->type) ? LII_REQUIRED : LII_OPTIONAL;
    for (each = lii_tree_first_of(on); each; each = lii_tree_next_of(on, each))
        lii_depend(t, each);
    t->need = LII_REQUIRED;
    t->asking = NULL;
}

static void note_properties(li_template *t, lii_resource *r)
{
    int notifies = strcmp(r->type, "AWS::SNS::Topic") == 0 || strcmp(r->type, "AWS::S3::Bucket") == 0;
    const lii_node *each;
    lii_edge *edge;

    t->asking = r;
    if (!is_sam_type(r->type))
        lii_value(t, r->properties);
    for (each = is_sam_type(r->type) ? r->properties->first : NULL; each; each = each->next) {
        if (!each->is_open)
            continue;
        t->asking = is_apart(r, each->key) ? NULL : r;
        lii_value(t, each);
    }
    t->asking = NULL;
    for (edge = notifies ? r->edges : NULL; edge; edge = edge->next)
        if (edge->kind == LII_NEEDS)
            edge->kind = LII_NOTIFIES;
}

/* A nested stack is complete when its resources are, and they begin after the stack's own dependencies. */
static void note_stacks(li_template *t)
{
    const lii_nested *file, *outer;
    lii_resource *stack;

    for (file = t->nested; file; file = file->next) {
        stack = lii_resource_find(t, file->id);
        outer = lii_nested_find(t, file->at.line);
        t->where = file->id;
        if (stack)
            note_depends_on(t, file->start, stack);
        if (outer)
            add_edge(t, file->start, outer->start, LII_NEEDS);
    }
}

void lii_references_note(li_template *t, lii_resource *r)
{
    const lii_nested *file = lii_nested_find(t, r->at->line);
    lii_resource *stack = file ? lii_resource_find(t, file->id) : NULL;
    const lii_node *each;

    note_properties(t, r);
    note_depends_on(t, r, r);
    if (stack) {
        add_edge(t, stack, r, LII_NEEDS);
        add_edge(t, r, file->start, LII_NEEDS);
    }
    if (strcmp(r->type, "AWS::Serverless::Function") != 0)
        return;
    for (each = lii_tree_first_member(lii_tree_get(r->properties, "Events")); each; each = each->next)
        note_event(t, r, each);
}

/* The edge from last to first closes the circle. With a tolerated edge, it is only a warning. */
static void say_circle(li_template *t, const lii_resource *last, const lii_resource *first, int is_tolerated)
{
    const char *path = first->id;
    int is_quiet = t->is_quiet;
    const lii_resource *r;

    for (r = last; r && r != first; r = r->before) {
        path = lii_tree_format(&t->tree, "%s → %.200s", r->id, path);
        if (r->is_tolerated)
            is_tolerated = 1;
    }
    t->where = first->id;
    t->is_quiet = 0;
    if (is_tolerated)
        lii_warn_at(t, first->at, "CloudFormation would reject this circular dependency: %s → %.600s", first->id, path);
    else
        lii_wrong_at(t, first->at, "circular dependency: %s → %.600s", first->id, path);
    t->is_quiet = is_quiet;
    t->where = NULL;
}

/* One depth-first search over all resources. */
typedef struct dependency_search {
    int follows_tolerated;
    lii_resource **last_sorted;
    unsigned n_circles;
} dependency_search;

static void enter(lii_resource *r, lii_resource *before, int is_tolerated)
{
    r->before = before;
    r->is_tolerated = is_tolerated;
    r->next_edge = r->edges;
    r->turn = LII_ON_PATH;
}

/* It does not recurse, because a chain can be as long as the template. Each report walks along its circle, so only the
 * first ones are made. */
static void follow(li_template *t, dependency_search *search, lii_resource *r)
{
    enum { REPORTED_MAX = 20 };

    enter(r, NULL, 0);
    while (r) {
        const lii_edge *edge = r->next_edge;

        if (!edge) {
            r->turn = LII_VISITED;
            *search->last_sorted = r;
            search->last_sorted = &r->next_sorted;
            r = r->before;
            continue;
        }
        r->next_edge = edge->next;
        if (edge->kind == LII_TOLERATED && !search->follows_tolerated)
            continue;
        if (edge->to->turn == LII_ON_PATH && search->n_circles++ < REPORTED_MAX)
            say_circle(t, r, edge->to, edge->kind == LII_TOLERATED);
        if (edge->to->turn == LII_UNVISITED) {
            enter(edge->to, r, edge->kind == LII_TOLERATED);
            r = edge->to;
        }
    }
}

/* Sets t->sorted. */
static void search_all(li_template *t, int follows_tolerated)
{
    dependency_search search = { follows_tolerated, &t->sorted, 0 };
    lii_resource *r;

    for (r = t->sorted; r; r = r->next_sorted)
        r->turn = LII_UNVISITED;
    for (r = t->resources; r; r = r->next)
        if (r->turn == LII_UNVISITED)
            follow(t, &search, r);
    *search.last_sorted = NULL;
}

/* The second search leaves out the tolerated edges, which must neither hide another circle nor disturb the order. */
void lii_circles_check(li_template *t)
{
    note_stacks(t);
    search_all(t, 1);
    search_all(t, 0);
}
