/* circle.c - resources that wait for one another: AWS could make none of them. */
#include "template/properties.h"

static void add_edge(li_template *t, lii_resource *from, lii_resource *to, int is_made)
{
    lii_edge *edge;

    if (from == to || (from->edges && from->edges->to == to))
        return;
    edge = lii_tree_alloc(&t->tree, sizeof *edge);
    edge->to = to;
    edge->is_made = is_made;
    edge->next = from->edges;
    from->edges = edge;
}

void lii_note_reference(li_template *t, lii_resource *to)
{
    if (t->asking)
        add_edge(t, t->asking, to, 0);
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
        add_edge(t, source, function, 1);
}

/* What SAM makes resources of their own of: these wait, and not the function. */
static int is_apart(const char *key)
{
    static const char *const apart[] = { "Events", "EventInvokeConfig", "FunctionUrlConfig", "DeploymentPreference" };
    size_t i;

    for (i = 0; i < sizeof apart / sizeof apart[0]; i++)
        if (strcmp(apart[i], key) == 0)
            return 1;
    return 0;
}

void lii_references_note(li_template *t, lii_resource *r)
{
    const lii_node *on = lii_tree_get(r->at, "DependsOn");
    const lii_node *each;
    int is_sam = strncmp(r->type, "AWS::Serverless::", 17) == 0;

    t->asking = r;
    t->need = lii_section_is_known(t, r->type) ? LII_REQUIRED : LII_OPTIONAL;
    for (each = lii_tree_first_of(on); each; each = lii_tree_next_of(on, each))
        lii_depend(t, each);
    t->need = LII_REQUIRED;
    if (!is_sam)
        lii_value(t, r->properties);
    for (each = is_sam ? r->properties->first : NULL; each; each = each->next) {
        if (!each->is_open)
            continue;
        if (is_apart(each->key) || strcmp(r->type, "AWS::Serverless::GraphQLApi") == 0)
            t->asking = NULL;
        else
            t->asking = r;
        lii_value(t, each);
    }
    t->asking = NULL;
    if (strcmp(r->type, "AWS::Serverless::Function") != 0)
        return;
    for (each = lii_tree_first_member(lii_tree_get(r->properties, "Events")); each; each = each->next)
        note_event(t, r, each);
}

/* From the one that the circle comes back to, by way of all others. */
static void say_circle(li_template *t, const lii_resource *last, const lii_resource *first, int is_made)
{
    const char *path = first->id;
    int is_quiet = t->is_quiet;
    const lii_resource *r;

    for (r = last; r && r != first; r = r->before) {
        path = lii_tree_format(&t->tree, "%s → %.200s", r->id, path);
        if (r->is_made)
            is_made = 1;
    }
    t->where = first->id;
    t->is_quiet = 0;
    if (is_made)
        lii_warn_at(t, first->at, "CloudFormation would reject this circular dependency: %s → %.600s", first->id, path);
    else
        lii_wrong_at(t, first->at, "circular dependency: %s → %.600s", first->id, path);
    t->is_quiet = is_quiet;
    t->where = NULL;
}

/* Without recursion: a chain can be as long as the template. */
static void follow(li_template *t, lii_resource *r)
{
    lii_resource *to;
    int is_made;

    r->before = NULL;
    r->turn = LII_ON_PATH;
    while (r) {
        if (!r->edges) {
            r->turn = LII_VISITED;
            r = r->before;
            continue;
        }
        to = r->edges->to;
        is_made = r->edges->is_made;
        r->edges = r->edges->next;
        if (to->turn == LII_ON_PATH)
            say_circle(t, r, to, is_made);
        if (to->turn != LII_UNVISITED)
            continue;
        to->before = r;
        to->is_made = is_made;
        to->turn = LII_ON_PATH;
        r = to;
    }
}

void lii_circles_check(li_template *t)
{
    lii_resource *r;

    for (r = t->resources; r; r = r->next)
        if (r->turn == LII_UNVISITED)
            follow(t, r);
}
