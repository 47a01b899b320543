/* parse.c - parses a mapping template into a syntax tree, and refuses what the engine cannot render.
 *
 * White space follows Velocity 1.7. A directive swallows the blanks and the line break that follow it, if nothing else
 * is on the rest of the line. #set also swallows the blanks before it, if they are the only text since the last
 * reference, directive or comment. */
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
    return (size_t)(p->end - p->c) > ahead ? p->c[ahead] : '\0';
}

static int is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static int is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

/* A word is accepted only as a whole. */
static int accept(parser *p, const char *token)
{
    size_t n = strlen(token);

    if ((size_t)(p->end - p->c) < n || memcmp(p->c, token, n) != 0 ||
        (is_letter(token[n - 1]) && (is_letter(peek(p, n)) || is_digit(peek(p, n)))))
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

    while (is_letter(peek(p, 0)) || (p->c > begin && (is_digit(peek(p, 0)) || (has_hyphens && peek(p, 0) == '-'))))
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

        if (last && !accept(p, is_after_key ? ":" : ","))
            require(p, is_after_key ? ":" : closing);
        last = *(last ? &last->next : &parent->a) = read_value(p);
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
    step = new_node(p, LII_VTL_PROPERTY, ++p->c);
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
    size_t n = 1 + (peek(p, 1) == '!');
    int has_braces = peek(p, n) == '{';
    node *reference, **tail;

    if (peek(p, 0) != '$' || !is_letter(peek(p, n + (size_t)has_braces)))
        return NULL;
    reference = new_node(p, LII_VTL_REFERENCE, begin);
    p->c += n + (size_t)has_braces;
    reference->text = read_name(p, 1);
    for (tail = &reference->a; (*tail = read_step(p)) != NULL;)
        tail = &(*tail)->next;
    if (has_braces && !accept(p, "}"))
        expected(p, "\"}\"");
    reference->source = since(p, begin);
    return reference;
}

/* Reads \uXXXX, or two of them for a surrogate pair, and appends the character. */
static int read_unicode_escape(parser *p, char *out, size_t *len)
{
    size_t n = 0;

    while (n < 12 && peek(p, n) == '\\' && peek(p, n + 1) == 'u' && lii_hex_digit(peek(p, n + 2)) >= 0 &&
           lii_hex_digit(peek(p, n + 3)) >= 0 && lii_hex_digit(peek(p, n + 4)) >= 0 &&
           lii_hex_digit(peek(p, n + 5)) >= 0 && (n == 0 || (peek(p, 2) | 0x20) == 'd'))
        n += 6;
    *len += n ? lii_json_unescape(p->c, n, out + *len) : 0;
    p->c += n;
    return n > 0;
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
    n = peek(p, 1) == '-' || peek(p, 1) == '+' ? 2 : 1;
    if ((peek(p, 0) | 0x20) == 'e' && is_digit(peek(p, n))) {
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
    } else if ((value = read_reference(p)) == NULL) {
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
    if (peek(p, 0) == '-' && is_digit(peek(p, 1)))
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
    for (first = last = read_expression(p, level + 1); (op = read_operator(p, level)) != 0; last->op = op)
        last = last->next = read_expression(p, level + 1);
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
    directive d = has_braces || accept(p, "#") ? (directive)lii_word_place(directives, ' ', read_name(p, 0)) : NONE;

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

static void require_end(parser *p, const node *opener)
{
    p->v->offset = opener->offset;
    if (p->closer == NONE)
        lii_vtl_fail(p->v, LI_E_INVALID, "syntax error: %s has no #end",
                     opener->kind == LII_VTL_IF       ? "#if"
                     : opener->kind == LII_VTL_DEFINE ? "#define"
                                                      : "#foreach");
    if (p->closer != END)
        expected(p, "#end");
}

static void read_set(parser *p, node *set)
{
    skip(p, " \t\r\n");
    if ((set->a = read_reference(p)) == NULL)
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
    else if (skip(p, " "), !accept(p, "("))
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

    p->c = found ? found + strlen(token) : p->end;
    return found != NULL;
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
        p->c += n == 0;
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
    return read_directive_name(&ahead) == SET && (skip(&ahead, " "), accept(&ahead, "("));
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
    if ((d = read_directive_name(p)) != NONE)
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
            last->text.ptr + last->text.len == next->text.ptr)
            last->text.len += next->text.len;
        else
            last = *(last ? &last->next : &first) = next;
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
