/* render.c - walks the syntax tree of a mapping template by the rules of Velocity 1.7.
 *
 * API Gateway differs from Velocity's defaults in that a null reference renders as an empty string, and that #foreach
 * has a quota. */
#include "service/vtl/state.h"

#include "service/number.h"

static lii_vtl_value evaluate(lii_vtl *v, const lii_vtl_node *node);

/* $x.name reads a member of a map, and otherwise calls getName() or isName(). */
static lii_vtl_value get_property(lii_vtl *v, lii_vtl_value x, li_slice name)
{
    lii_vtl_value found;
    char getter[24] = "get";

    if (x.type == LII_VTL_MAP || name.len > sizeof getter - 3)
        return lii_vtl_get(v, x, lii_vtl_string(name));
    memcpy(getter + 3, name.ptr, name.len);
    getter[3] = (char)(getter[3] & 0xdf);
    found = lii_vtl_call(v, lii_piece(getter, name.len + 3), &x, 0);
    memcpy(getter + 1, "is", 2);
    if (found.type != LII_VTL_NULL)
        return found;
    return lii_vtl_call(v, lii_piece(getter + 1, name.len + 2), &x, 0);
}

/* A negative index counts from the end of a list. */
static lii_vtl_value evaluate_index(lii_vtl *v, const lii_vtl_node *step, lii_vtl_value container)
{
    lii_vtl_value index = evaluate(v, step->a);

    if (container.type == LII_VTL_LIST && index.type == LII_VTL_INTEGER && index.integer < 0)
        index.integer += container.items->n;
    v->offset = step->offset;
    return index;
}

/* A block of #define is rendered each time that it is used, with the variables of that moment. #break ends it. */
static lii_vtl_value get_variable(lii_vtl *v, li_slice name)
{
    lii_vtl_value x = lii_vtl_get(v, v->variables, lii_vtl_string(name));
    size_t mark = v->text.len;

    if (x.type != LII_VTL_BLOCK)
        return x;
    if (++v->n_blocks > LII_VTL_BLOCKS)
        lii_vtl_fail(v, LI_E_TOO_LARGE, "blocks of #define use each other more than %d levels deep", LII_VTL_BLOCKS);
    lii_vtl_run(v, x.block);
    v->n_blocks--;
    if (v->flow == LII_VTL_BREAKING)
        v->flow = LII_VTL_RUNNING;
    return lii_vtl_take(v, mark);
}

/* Evaluates a reference up to the step `end`. */
static lii_vtl_value follow(lii_vtl *v, const lii_vtl_node *reference, const lii_vtl_node *end)
{
    lii_vtl_value x[1 + LII_VTL_ARGUMENTS] = { get_variable(v, reference->text) };
    const lii_vtl_node *step, *argument;
    unsigned n;

    for (step = reference->a; step != end && x->type != LII_VTL_NULL; step = step->next) {
        if (step->kind == LII_VTL_PROPERTY) {
            x[0] = get_property(v, x[0], step->text);
        } else if (step->kind == LII_VTL_INDEX) {
            x[1] = evaluate_index(v, step, x[0]);
            x[0] = lii_vtl_call(v, LII_S("get"), x, 1);
        } else {
            for (n = 0, argument = step->a; argument; argument = argument->next)
                x[++n] = evaluate(v, argument);
            v->offset = step->offset;
            x[0] = lii_vtl_call(v, step->text, x, n);
        }
        lii_vtl_spend(v, LII_VTL_NODE_STEPS);
    }
    return x[0];
}

/* Only references and booleans can be true: Velocity 1.7 takes #if("text") and #if(1) as false. */
static int is_true(lii_vtl *v, const lii_vtl_node *node)
{
    lii_vtl_value x;

    while (node->kind == LII_VTL_GROUP)
        node = node->a;
    x = evaluate(v, node);
    if (x.type == LII_VTL_BOOL)
        return (int)x.integer;
    return x.type != LII_VTL_NULL && node->kind == LII_VTL_REFERENCE;
}

static int compare_numbers(lii_vtl *v, lii_vtl_value a, lii_vtl_value b)
{
    double x, y;

    if (a.type == LII_VTL_INTEGER && b.type == LII_VTL_INTEGER) {
        if (a.integer < b.integer)
            return -1;
        return a.integer > b.integer;
    }
    x = lii_vtl_double(v, a);
    y = lii_vtl_double(v, b);
    if (x < y)
        return -1;
    return x > y;
}

/* op is one of < > l g, where l stands for <= and g for >=. */
static int is_in_order(char op, int order)
{
    switch (op) {
    case '<':
        return order < 0;
    case '>':
        return order > 0;
    case 'l':
        return order <= 0;
    default:
        return order >= 0;
    }
}

static double calculate_doubles(lii_vtl *v, char op, double x, double y)
{
    enum { REMAINDER_STEPS = 4200 };

    switch (op) {
    case '+':
        return x + y;
    case '-':
        return x - y;
    case '*':
        return x * y;
    case '/':
        return x / y;
    default:
        lii_vtl_spend(v, REMAINDER_STEPS);
        return lii_number_remainder(x, y);
    }
}

/* Returns 0 after an overflow. A divisor must not be 0. */
static int calculate_integers(char op, int64_t a, int64_t b, int64_t *result)
{
    if (op == '+')
        return !__builtin_add_overflow(a, b, result);
    if (op == '-')
        return !__builtin_sub_overflow(a, b, result);
    if (op == '*')
        return !__builtin_mul_overflow(a, b, result);
    if (a == INT64_MIN && b == -1)
        return 0;
    if (op == '/')
        *result = a / b;
    else
        *result = a % b;
    return 1;
}

/* Unlike in Velocity, null equals an empty string, because templates for API Gateway test for a missing value with !=
 * "". */
static int are_equal(lii_vtl *v, lii_vtl_value a, lii_vtl_value b)
{
    if (lii_vtl_is_number(a) && lii_vtl_is_number(b))
        return compare_numbers(v, a, b) == 0;
    if (a.type == b.type)
        return lii_vtl_equals(v, a, b, 0);
    if (a.type == LII_VTL_NULL || b.type == LII_VTL_NULL)
        return (a.type == LII_VTL_STRING || b.type == LII_VTL_STRING) && a.len + b.len == 0;
    return lii_vtl_equals(v, lii_vtl_to_string(v, a), lii_vtl_to_string(v, b), 0);
}

static lii_vtl_value calculate(lii_vtl *v, char op, lii_vtl_value a, lii_vtl_value b)
{
    double x = lii_vtl_double(v, a);
    double y = lii_vtl_double(v, b);
    int64_t n = 0;

    if ((op == '/' || op == '%') && y == 0)
        return LII_VTL_NONE;
    if (a.type != LII_VTL_INTEGER || b.type != LII_VTL_INTEGER)
        return LII_VTL_DOUBLE_OF(calculate_doubles(v, op, x, y));
    if (!calculate_integers(op, a.integer, b.integer, &n))
        lii_vtl_fail(v, LI_E_NOTSUP, "integers of more than 64 bits are not supported");
    return LII_VTL_INTEGER_OF(n);
}

/* Velocity concatenates a null operand as its source text. */
static lii_vtl_value concatenate(lii_vtl *v, lii_vtl_value a, li_slice a_source, lii_vtl_value b, li_slice b_source)
{
    size_t mark = v->text.len;

    if (a.type == LII_VTL_NULL)
        a = lii_vtl_string(a_source);
    if (b.type == LII_VTL_NULL)
        b = lii_vtl_string(b_source);
    lii_vtl_print(v, a, 0);
    lii_vtl_print(v, b, 0);
    return lii_vtl_take(v, mark);
}

static lii_vtl_value operate(lii_vtl *v, const lii_vtl_node *first)
{
    const lii_vtl_node *node;
    lii_vtl_value a, b;
    int is_or = first->next->op == '|';

    if (is_or || first->next->op == '&') {
        for (node = first; node; node = node->next)
            if (is_true(v, node) == is_or)
                return LII_VTL_BOOL_OF(is_or);
        return LII_VTL_BOOL_OF(!is_or);
    }
    a = evaluate(v, first);
    for (node = first->next; node; node = node->next) {
        b = evaluate(v, node);
        if (node->op == '=' || node->op == '!') {
            a = LII_VTL_BOOL_OF(are_equal(v, a, b) == (node->op == '='));
        } else if (node->op == '+' && (a.type == LII_VTL_STRING || b.type == LII_VTL_STRING)) {
            a = concatenate(v, a, first->source, b, node->source);
        } else if (!lii_vtl_is_number(a) || !lii_vtl_is_number(b)) {
            a = strchr("<>lg", node->op) ? LII_VTL_BOOL_OF(0) : LII_VTL_NONE;
        } else if (strchr("<>lg", node->op)) {
            a = LII_VTL_BOOL_OF(is_in_order(node->op, compare_numbers(v, a, b)));
        } else {
            a = calculate(v, node->op, a, b);
        }
    }
    return a;
}

static lii_vtl_value new_range(lii_vtl *v, const lii_vtl_node *node)
{
    lii_vtl_value from = evaluate(v, node->a);
    lii_vtl_value to = evaluate(v, node->b);
    lii_vtl_value list = lii_vtl_new(v, LII_VTL_LIST);

    if (!lii_vtl_is_number(from) || !lii_vtl_is_number(to))
        return LII_VTL_NONE;
    from = lii_vtl_call(v, LII_S("intValue"), &from, 0);
    to = lii_vtl_call(v, LII_S("intValue"), &to, 0);
    lii_vtl_append(v, list, from);
    while (from.integer != to.integer) {
        if (from.integer < to.integer)
            from.integer++;
        else
            from.integer--;
        lii_vtl_append(v, list, from);
    }
    return list;
}

static lii_vtl_value new_collection(lii_vtl *v, const lii_vtl_node *node)
{
    lii_vtl_value x = lii_vtl_new(v, node->kind == LII_VTL_NEW_MAP ? LII_VTL_MAP : LII_VTL_LIST);

    for (node = node->a; node; node = node->next) {
        lii_vtl_value first = evaluate(v, node);

        if (x.type == LII_VTL_MAP)
            lii_vtl_put(v, x, first, evaluate(v, node = node->next));
        else
            lii_vtl_append(v, x, first);
    }
    return x;
}

static lii_vtl_value evaluate(lii_vtl *v, const lii_vtl_node *node)
{
    size_t mark = v->text.len;

    v->offset = node->offset;
    lii_vtl_spend(v, LII_VTL_NODE_STEPS);
    switch (node->kind) {
    case LII_VTL_REFERENCE:
        return follow(v, node, NULL);
    case LII_VTL_INTERPOLATION:
        lii_vtl_run(v, node->a);
        return lii_vtl_take(v, mark);
    case LII_VTL_NEW_LIST:
    case LII_VTL_NEW_MAP:
        return new_collection(v, node);
    case LII_VTL_RANGE:
        return new_range(v, node);
    case LII_VTL_NOT:
        return LII_VTL_BOOL_OF(!is_true(v, node->a));
    case LII_VTL_GROUP:
        return evaluate(v, node->a);
    case LII_VTL_OPERATION:
        return operate(v, node->a);
    default:
        return node->value;
    }
}

/* Each pair of backslashes gives one. An odd one escapes the reference, and is dropped only if the reference has a
 * value. */
static void run_print(lii_vtl *v, const lii_vtl_node *node)
{
    lii_vtl_value x = evaluate(v, node->a);
    unsigned n = node->count / 2;

    if (node->count % 2 && x.type == LII_VTL_NULL)
        n++;
    while (n-- > 0)
        lii_vtl_write(v, LII_S("\\"));
    if (node->count % 2)
        lii_vtl_write(v, node->a->source);
    else if (x.type != LII_VTL_NULL)
        lii_vtl_print(v, x, 0);
}

/* Assigning null changes nothing. */
static void run_set(lii_vtl *v, const lii_vtl_node *node)
{
    lii_vtl_value x[3] = { v->variables, lii_vtl_string(node->a->text), evaluate(v, node->b) };
    const lii_vtl_node *last = node->a->a;

    if (x[2].type == LII_VTL_NULL)
        return;
    while (last && last->next)
        last = last->next;
    if (last) {
        x[0] = follow(v, node->a, last);
        if (last->kind == LII_VTL_INDEX)
            x[1] = evaluate_index(v, last, x[0]);
        else
            x[1] = lii_vtl_string(last->text);
    }
    if (x->type == LII_VTL_LIST)
        lii_vtl_call(v, LII_S("set"), x, 2);
    else
        lii_vtl_call(v, LII_S("put"), x, 2);
}

static void run_if(lii_vtl *v, const lii_vtl_node *condition)
{
    while (condition && !is_true(v, condition))
        condition = condition->next;
    if (condition)
        lii_vtl_run(v, condition->body);
}

static void run_foreach(lii_vtl *v, const lii_vtl_node *node)
{
    const li_slice names[] = { node->text, LII_S("foreach"), LII_S("velocityCount"), LII_S("velocityHasNext") };
    lii_vtl_value collection = evaluate(v, node->a);
    lii_vtl_value outer[4];
    uint32_t n, at, i;
    lii_vtl_loop *loop;

    if (collection.type != LII_VTL_MAP && collection.type != LII_VTL_LIST)
        return;
    loop = lii_vtl_alloc(v, sizeof *loop);
    loop->parent = v->loop;
    v->loop = loop;
    for (i = 0; i < 4; i++)
        outer[i] = lii_vtl_get(v, v->variables, lii_vtl_string(names[i]));
    n = collection.items->n;
    for (at = lii_vtl_first_value(collection); at < n; at += lii_vtl_stride(collection)) {
        if (loop->index >= LII_VTL_ITERATIONS || v->flow != LII_VTL_RUNNING)
            break;
        v->offset = node->offset;
        if (collection.items->n != n)
            lii_vtl_fail(v, LI_E_INVALID, "the collection was changed inside its #foreach");
        loop->has_next = at + 1 < n;
        lii_vtl_put(v, v->variables, lii_vtl_string(names[1]), (lii_vtl_value){ .type = LII_VTL_LOOP, .loop = loop });
        lii_vtl_put(v, v->variables, lii_vtl_string(names[2]), LII_VTL_INTEGER_OF(loop->index + 1));
        lii_vtl_put(v, v->variables, lii_vtl_string(names[3]), LII_VTL_BOOL_OF(loop->has_next));
        lii_vtl_put(v, v->variables, lii_vtl_string(names[0]), collection.items->at[at]);
        lii_vtl_run(v, node->b);
        loop->index++;
    }
    for (i = 0; i < 4; i++)
        lii_vtl_put(v, v->variables, lii_vtl_string(names[i]), outer[i]);
    v->loop = loop->parent;
    if (v->flow == LII_VTL_BREAKING)
        v->flow = LII_VTL_RUNNING;
}

void lii_vtl_run(lii_vtl *v, const lii_vtl_node *block)
{
    for (; block && v->flow == LII_VTL_RUNNING; block = block->next) {
        v->offset = block->offset;
        lii_vtl_spend(v, LII_VTL_NODE_STEPS);
        if (block->kind == LII_VTL_TEXT)
            lii_vtl_write(v, block->text);
        else if (block->kind == LII_VTL_PRINT)
            run_print(v, block);
        else if (block->kind == LII_VTL_SET)
            run_set(v, block);
        else if (block->kind == LII_VTL_IF)
            run_if(v, block->a);
        else if (block->kind == LII_VTL_FOREACH)
            run_foreach(v, block);
        else if (block->kind == LII_VTL_DEFINE)
            lii_vtl_put(v, v->variables, lii_vtl_string(block->text),
                        (lii_vtl_value){ .type = LII_VTL_BLOCK, .block = block->b });
        else if (block->kind == LII_VTL_BREAK)
            v->flow = LII_VTL_BREAKING;
        else
            v->flow = LII_VTL_STOPPING;
    }
}
