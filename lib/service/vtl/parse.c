/* parse.c - parses a mapping template into a syntax tree, and refuses what the engine cannot render.
 *
 * White space follows Velocity 1.7. A directive swallows the blanks and the line break that follow it, if nothing else
 * is on the rest of the line. #set also swallows the blanks before it, if they are the only text since the last
 * reference, directive or comment. */
#include "base/ascii.h"
#include "base/os.h"
#include "service/vtl/state.h"

#include <stdio.h>

#include "base/error.h"
#include "base/percent.h"
#include "json/scan.h"

typedef lii_vtl_node node;

typedef enum directive { NONE = -1, SET, IF, FOREACH, DEFINE, BREAK, STOP, ELSEIF, ELSE, END } directive;
/* The names after "end" are Velocity's other directives. Any further word after a # is text. */
static const char directives[] =
    "set if foreach define break stop elseif else end macro parse include evaluate literal";

typedef struct parser {
    lii_vtl *v;
    const char *c, *begin, *end;
    size_t offset; /* of begin in the template */
    unsigned depth;
    const char *step_end; /* where the last property or index ended */
    directive closer;     /* the directive that ended the last block, or NONE for the end of the text */
} parser;

static node *read_block(parser *p);
static node *read_expression(parser *p, unsigned level);
static node *read_value(parser *p);

static void locate(const parser *p, const char *at)
{
    p->v->offset = p->offset + (size_t)(at - p->begin);
}

_Noreturn static void expected(const parser *p, const char *what)
{
    locate(p, p->c);
    lii_vtl_fail(p->v, LI_E_INVALID, "syntax error: expected %s", what);
}

static void descend(parser *p)
{
    locate(p, p->c);
    lii_vtl_check_depth(p->v, ++p->depth);
}

static node *new_node(parser *p, lii_vtl_kind kind, const char *at)
{
    node *n;

    locate(p, at);
    n = lii_vtl_alloc(p->v, sizeof *n);
    n->kind = kind;
    n->offset = p->v->offset;
    return n;
}

static li_slice since(const parser *p, const char *begin)
{
    return lii_piece(begin, (size_t)(p->c - begin));
}

static char peek(const parser *p, size_t ahead)
{
    if (ahead >= (size_t)(p->end - p->c))
        return '\0';
    return p->c[ahead];
}

static int is_letter(char c)
{
    return c == '_' || lii_ascii_is_letter(c);
}

/* A word is accepted only as a whole. */
static int accept(parser *p, const char *token)
{
    size_t n = strlen(token);

    if ((size_t)(p->end - p->c) < n || memcmp(p->c, token, n) != 0)
        return 0;
    if (is_letter(token[n - 1]) && (is_letter(peek(p, n)) || lii_ascii_is_digit(peek(p, n))))
        return 0;
    p->c += n;
    return 1;
}

static size_t skip(parser *p, const char *characters)
{
    const char *begin = p->c;

    while (peek(p, 0) && strchr(characters, *p->c))
        p->c++;
    return (size_t)(p->c - begin);
}

static int accept_token(parser *p, const char *token)
{
    skip(p, " \t\r\n");
    return accept(p, token);
}

static void require(parser *p, const char *token)
{
    char what[16];

    snprintf(what, sizeof what, "\"%s\"", token);
    if (!accept_token(p, token))
        expected(p, what);
}

static void skip_line_end(parser *p)
{
    const char *begin = p->c;

    skip(p, " \t");
    if (!accept(p, "\r\n") && !accept(p, "\n") && !accept(p, "\r"))
        p->c = begin;
}

static li_slice read_name(parser *p, int has_hyphens)
{
    const char *begin = p->c;

    if (!is_letter(peek(p, 0)))
        return since(p, begin);
    while (is_letter(peek(p, 0)) || lii_ascii_is_digit(peek(p, 0)) || (has_hyphens && peek(p, 0) == '-'))
        p->c++;
    return since(p, begin);
}

/* ---- values and expressions */

/* Reads values with commas between them, up to the closing token. In a map, each is a key and a value. */
static void read_values(parser *p, node *parent, const char *closing)
{
    node *last = parent->a;

    while (!accept_token(p, closing)) {
        int is_after_key = parent->kind == LII_VTL_NEW_MAP && parent->count % 2;
        node *value;

        if (last && is_after_key && !accept(p, ":"))
            require(p, ":");
        else if (last && !is_after_key && !accept(p, ","))
            require(p, closing);
        value = read_value(p);
        if (last)
            last->next = value;
        else
            parent->a = value;
        last = value;
        parent->count++;
    }
    if (parent->kind == LII_VTL_NEW_MAP && parent->count % 2)
        expected(p, "a value for the last key");
}

static node *read_step(parser *p)
{
    node *step;

    if (accept(p, "[")) {
        step = new_node(p, LII_VTL_INDEX, p->c - 1);
        step->a = read_value(p);
        require(p, "]");
        p->step_end = p->c;
        return step;
    }
    if (peek(p, 0) != '.' || !is_letter(peek(p, 1)) || peek(p, 1) == '_')
        return NULL;
    p->c++;
    step = new_node(p, LII_VTL_PROPERTY, p->c);
    step->text = read_name(p, 1);
    p->step_end = p->c;
    if (accept(p, "(")) {
        step->kind = LII_VTL_CALL;
        read_values(p, step, ")");
        lii_vtl_check_call(p->v, step);
    }
    return step;
}

/* $name, $!name, ${name} or $!{name}, and the steps after the name. Returns NULL, and reads nothing, if there is no
 * reference. */
static node *read_reference(parser *p)
{
    const char *begin = p->c;
    size_t n = 1; /* the length of $, $!, ${ or $!{ */
    int has_braces;
    node *reference, *step, **tail;

    if (peek(p, n) == '!')
        n++;
    has_braces = peek(p, n) == '{';
    if (has_braces)
        n++;
    if (peek(p, 0) != '$' || !is_letter(peek(p, n)))
        return NULL;
    reference = new_node(p, LII_VTL_REFERENCE, begin);
    p->c += n;
    reference->text = read_name(p, 1);
    tail = &reference->a;
    while ((step = read_step(p)) != NULL) {
        *tail = step;
        tail = &step->next;
    }
    if (has_braces && !accept(p, "}"))
        expected(p, "\"}\"");
    reference->source = since(p, begin);
    return reference;
}

static int is_unicode_escape(const parser *p, size_t ahead)
{
    size_t i;

    if (peek(p, ahead) != '\\' || peek(p, ahead + 1) != 'u')
        return 0;
    for (i = 2; i < 6; i++)
        if (lii_hex_digit(peek(p, ahead + i)) < 0)
            return 0;
    return 1;
}

/* Reads \uXXXX, or two of them for a surrogate pair, and appends the character. */
static int read_unicode_escape(parser *p, char *out, size_t *len)
{
    int may_be_surrogate = peek(p, 2) == 'd' || peek(p, 2) == 'D';
    size_t n = 6;

    if (!is_unicode_escape(p, 0))
        return 0;
    if (may_be_surrogate && is_unicode_escape(p, 6))
        n = 12;
    *len += lii_json_unescape(p->c, n, out + *len);
    p->c += n;
    return 1;
}

/* A quote is escaped by doubling it. A backslash is an ordinary character, except in \uXXXX between double quotes. */
static node *read_string(parser *p)
{
    node *string = new_node(p, LII_VTL_CONSTANT, p->c);
    char quote = *p->c++;
    char *text;
    parser inner = *p;
    size_t len = 0;

    while (p->c < p->end && (*p->c != quote || peek(p, 1) == quote))
        p->c += *p->c == quote ? 2 : 1;
    if (p->c == p->end)
        lii_vtl_fail(p->v, LI_E_INVALID, "syntax error: the string has no closing quote");
    inner.end = p->c++;
    text = lii_vtl_alloc(p->v, (size_t)(p->c - inner.c));
    while (inner.c < inner.end)
        if (quote == '\'' || !read_unicode_escape(&inner, text, &len)) {
            text[len++] = *inner.c;
            inner.c += *inner.c == quote ? 2 : 1;
        }
    string->value = lii_vtl_string(lii_piece(text, len));
    if (quote == '\'' || (!memchr(text, '$', len) && !memchr(text, '#', len)))
        return string;
    inner = (parser){ p->v, text, text, text + len, string->offset + 1, p->depth, NULL, NONE };
    string->a = read_block(&inner);
    if (inner.closer != NONE)
        expected(&inner, "#if or #foreach before this directive");
    if (!string->a || string->a->kind != LII_VTL_TEXT || string->a->text.len != len) /* "$.name" is a constant */
        string->kind = LII_VTL_INTERPOLATION;
    return string;
}

static node *read_number(parser *p)
{
    static const char digits[] = "0123456789";
    const char *begin = p->c;
    node *number = new_node(p, LII_VTL_CONSTANT, begin);
    size_t n;

    accept(p, "-");
    n = skip(p, digits);
    if (peek(p, 1) != '.' && accept(p, "."))
        n += skip(p, digits);
    if (n == 0) {
        p->c = begin;
        expected(p, "a reference, string, number, boolean, list or map");
    }
    n = 1;
    if (peek(p, 1) == '-' || peek(p, 1) == '+')
        n++;
    if ((peek(p, 0) == 'e' || peek(p, 0) == 'E') && lii_ascii_is_digit(peek(p, n))) {
        p->c += n;
        skip(p, digits);
    }
    number->value = lii_vtl_number(since(p, begin));
    if (number->value.type == LII_VTL_DECIMAL)
        number->value = LII_VTL_DOUBLE_OF(lii_vtl_double(p->v, number->value));
    return number;
}

static node *read_list(parser *p)
{
    node *list = new_node(p, LII_VTL_NEW_LIST, p->c - 1);

    if (accept_token(p, "]"))
        return list;
    list->a = read_value(p);
    if (accept_token(p, "..")) {
        list->kind = LII_VTL_RANGE;
        list->b = read_value(p);
        require(p, "]");
    } else {
        read_values(p, list, "]");
    }
    return list;
}

/* Arguments, elements and indexes are values: Velocity 1.7 allows no operators in them. */
static node *read_value(parser *p)
{
    const char *begin;
    node *value;

    skip(p, " \t\r\n");
    begin = p->c;
    descend(p);
    if (peek(p, 0) == '"' || peek(p, 0) == '\'') {
        value = read_string(p);
    } else if (accept(p, "[")) {
        value = read_list(p);
    } else if (accept(p, "{")) {
        value = new_node(p, LII_VTL_NEW_MAP, begin);
        read_values(p, value, "}");
    } else if (accept(p, "true") || accept(p, "false")) {
        value = new_node(p, LII_VTL_CONSTANT, begin);
        value->value = LII_VTL_BOOL_OF(*begin == 't');
    } else {
        value = read_reference(p);
        if (!value)
            value = read_number(p);
    }
    p->depth--;
    return value;
}

static node *read_operand(parser *p)
{
    int is_not = accept_token(p, "!") || accept(p, "not");
    const char *begin = p->c;
    node *operand;

    if (!is_not && !accept(p, "("))
        return read_value(p);
    descend(p);
    operand = new_node(p, is_not ? LII_VTL_NOT : LII_VTL_GROUP, begin);
    if (is_not)
        operand->a = read_operand(p);
    else
        operand->a = read_expression(p, 0);
    if (!is_not)
        require(p, ")");
    operand->source = since(p, begin);
    p->depth--;
    return operand;
}

enum { LEVELS = 6 };

/* Reads an operator of this level of precedence, and returns its code, or 0. */
static char read_operator(parser *p, unsigned level)
{
    static const struct {
        char token[4], op;
    } operators[LEVELS][9] = {
        { { "||", '|' }, { "or", '|' } },
        { { "&&", '&' }, { "and", '&' } },
        { { "==", '=' }, { "eq", '=' }, { "!=", '!' }, { "ne", '!' } },
        { { "<=", 'l' },
          { "le", 'l' },
          { ">=", 'g' },
          { "ge", 'g' },
          { "<", '<' },
          { "lt", '<' },
          { ">", '>' },
          { "gt", '>' } },
        { { "+", '+' }, { "-", '-' } },
        { { "*", '*' }, { "/", '/' }, { "%", '%' } },
    };
    size_t i = 0;

    skip(p, " \t\r\n");
    if (peek(p, 0) == '-' && lii_ascii_is_digit(peek(p, 1)))
        expected(p, "a space after the minus sign");
    while (operators[level][i].op && !accept(p, operators[level][i].token))
        i++;
    return operators[level][i].op;
}

static node *read_expression(parser *p, unsigned level)
{
    node *first, *last, *operation;
    char op;

    if (level == LEVELS)
        return read_operand(p);
    first = read_expression(p, level + 1);
    last = first;
    while ((op = read_operator(p, level)) != 0) {
        last->next = read_expression(p, level + 1);
        last = last->next;
        last->op = op;
    }
    if (first == last)
        return first;
    operation = new_node(p, LII_VTL_OPERATION, p->c);
    operation->offset = first->offset;
    operation->a = first;
    return operation;
}

/* ---- directives and text */

/* Reads #name or #{name}. Returns NONE, and reads nothing, if there is no directive. */
static directive read_directive_name(parser *p)
{
    const char *begin = p->c;
    int has_braces = accept(p, "#{");
    directive d = NONE;

    if (has_braces || accept(p, "#"))
        d = (directive)lii_word_place(directives, ' ', read_name(p, 0));
    if (d != NONE && (!has_braces || accept(p, "}")))
        return d;
    p->c = begin;
    return NONE;
}

static void close_arguments(parser *p)
{
    require(p, ")");
    skip_line_end(p);
}

static const char *name_of_opener(const node *opener)
{
    if (opener->kind == LII_VTL_IF)
        return "#if";
    if (opener->kind == LII_VTL_DEFINE)
        return "#define";
    return "#foreach";
}

static void require_end(parser *p, const node *opener)
{
    p->v->offset = opener->offset;
    if (p->closer == NONE)
        lii_vtl_fail(p->v, LI_E_INVALID, "syntax error: %s has no #end", name_of_opener(opener));
    if (p->closer != END)
        expected(p, "#end");
}

static void read_set(parser *p, node *set)
{
    skip(p, " \t\r\n");
    set->a = read_reference(p);
    if (!set->a)
        expected(p, "a reference");
    require(p, "=");
    set->b = read_expression(p, 0);
    close_arguments(p);
}

static void read_if(parser *p, node *statement)
{
    node **tail = &statement->a;
    int is_else = 0;

    for (;; tail = &(*tail)->next, is_else = p->closer == ELSE) {
        if (is_else) {
            *tail = new_node(p, LII_VTL_CONSTANT, p->c);
            (*tail)->value = LII_VTL_BOOL_OF(1);
        } else {
            require(p, "(");
            *tail = read_expression(p, 0);
            close_arguments(p);
        }
        (*tail)->body = read_block(p);
        if (is_else || (p->closer != ELSE && p->closer != ELSEIF))
            break;
    }
    require_end(p, statement);
}

/* #foreach($name in collection) or #define($name), and the block. */
static void read_named_block(parser *p, node *statement)
{
    const node *variable;

    require(p, "(");
    skip(p, " \t\r\n");
    variable = read_reference(p);
    if (!variable || variable->a)
        expected(p, "a variable");
    statement->text = variable->text;
    if (statement->kind == LII_VTL_FOREACH) {
        require(p, "in");
        statement->a = read_value(p);
    }
    close_arguments(p);
    statement->b = read_block(p);
    require_end(p, statement);
}

static node *new_text(parser *p, const char *begin, size_t len)
{
    node *text = new_node(p, LII_VTL_TEXT, begin);

    text->text = lii_piece(begin, len);
    return text;
}

static int accept_arguments(parser *p)
{
    skip(p, " ");
    return accept(p, "(");
}

/* Reads the rest of a directive that began at `begin`. Returns NULL for one that ends a block. */
static node *read_directive(parser *p, directive d, const char *begin)
{
    static const lii_vtl_kind kinds[] = { LII_VTL_SET,    LII_VTL_IF,    LII_VTL_FOREACH,
                                          LII_VTL_DEFINE, LII_VTL_BREAK, LII_VTL_STOP };
    li_slice name = since(p, begin);
    node *statement;

    locate(p, begin);
    if (d > END)
        lii_vtl_fail(p->v, LI_E_NOTSUP, "the directive %.*s is not supported", LII_TEXT(name));
    if (d > STOP) {
        p->closer = d;
        if (d != ELSEIF)
            skip_line_end(p);
        return NULL;
    }
    statement = new_node(p, kinds[d], begin);
    if (d == IF)
        read_if(p, statement);
    else if (d == FOREACH || d == DEFINE)
        read_named_block(p, statement);
    else if (!accept_arguments(p))
        return d == SET ? new_text(p, begin, (size_t)(p->c - begin)) : statement;
    else if (d == SET)
        read_set(p, statement);
    else if (accept_token(p, ")"))
        skip_line_end(p);
    else
        lii_vtl_fail(p->v, LI_E_NOTSUP, "an argument of %.*s is not supported", LII_TEXT(name));
    return statement;
}

/* Skips past the token. Without one, skips to the end and returns 0. */
static int skip_past(parser *p, const char *token)
{
    const char *found = lii_memmem(p->c, (size_t)(p->end - p->c), token, strlen(token));

    if (!found) {
        p->c = p->end;
        return 0;
    }
    p->c = found + strlen(token);
    return 1;
}

/* Backslashes are ordinary text, except before a reference or a directive. There each pair gives one, and an odd one
 * escapes it. */
static node *read_escapes(parser *p)
{
    const char *begin = p->c;
    size_t n = skip(p, "\\");
    node *reference = read_reference(p);
    node *statement;

    if (reference) {
        statement = new_node(p, LII_VTL_PRINT, begin);
        statement->a = reference;
        statement->count = (unsigned)n;
        return statement;
    }
    if (n == 0 || read_directive_name(p) == NONE) {
        if (n == 0)
            p->c++;
        return new_text(p, begin, (size_t)(p->c - begin));
    }
    if (n % 2 == 0)
        p->c = begin + n;
    return new_text(p, begin + (n + 1) / 2, (size_t)(p->c - begin) - (n + 1) / 2);
}

static int is_before_set(const parser *p)
{
    parser ahead = *p;

    skip(&ahead, " \t");
    return read_directive_name(&ahead) == SET && accept_arguments(&ahead);
}

/* Returns NULL at the end of a block. A comment gives an empty text. */
static node *read_statement(parser *p)
{
    const char *begin;
    directive d;

    if (is_before_set(p))
        skip(p, " \t");
    begin = p->c;
    if (p->c == p->end) {
        p->closer = NONE;
        return NULL;
    }
    if (accept(p, "##")) {
        if (begin == p->step_end) /* Velocity 1.7 sees no comment in $a.b## or $a[0]## */
            return new_text(p, begin, 2);
        while (p->c < p->end && *p->c != '\n' && *p->c != '\r')
            p->c++;
        skip_line_end(p);
        return new_text(p, begin, 0);
    }
    if (accept(p, "#*")) {
        skip_past(p, "*#");
        return new_text(p, begin, 0);
    }
    if (accept(p, "#[[")) {
        if (!skip_past(p, "]]#"))
            expected(p, "\"]]#\"");
        return new_text(p, begin + 3, (size_t)(p->c - begin) - 6);
    }
    d = read_directive_name(p);
    if (d != NONE)
        return read_directive(p, d, begin);
    if (*begin == '\\' || *begin == '$' || *begin == '#')
        return read_escapes(p);
    while (p->c < p->end && *p->c != '\\' && *p->c != '$' && *p->c != '#')
        p->c++;
    return new_text(p, begin, (size_t)(p->c - begin));
}

static node *read_block(parser *p)
{
    node *first = NULL;
    node *last = NULL;
    node *next;

    descend(p);
    while ((next = read_statement(p)) != NULL) {
        if (last && last->kind == LII_VTL_TEXT && next->kind == LII_VTL_TEXT &&
            last->text.ptr + last->text.len == next->text.ptr) {
            last->text.len += next->text.len;
            continue;
        }
        if (last)
            last->next = next;
        else
            first = next;
        last = next;
    }
    p->depth--;
    return first;
}

lii_vtl_node *lii_vtl_parse(lii_vtl *v)
{
    const char *text = v->template.len ? v->template.ptr : "";
    parser p = { v, text, text, text + v->template.len, 0, 0, NULL, NONE };
    node *tree;

    if (v->template.len > (size_t)LII_VTL_TEXT_MB << 20)
        lii_vtl_fail(v, LI_E_TOO_LARGE, "the template is larger than %d MB", LII_VTL_TEXT_MB);
    tree = read_block(&p);
    if (p.closer != NONE)
        lii_vtl_fail(v, LI_E_INVALID, "syntax error: this directive has no #if or #foreach before it");
    return tree;
}
