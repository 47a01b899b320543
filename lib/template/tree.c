/* tree.c - nodes and their memory. */
#include "template/tree.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/table.h"

enum { BLOCK = 65536, INDEXED = 16 };

typedef struct lii_tree_block {
    struct lii_tree_block *next;
    size_t size;
} block;

void lii_tree_fini(lii_tree *tree)
{
    block *b, *next;

    for (b = tree->blocks; b; b = next) {
        next = b->next;
        lii_free(&lii_malloc_allocator, b);
    }
    tree->blocks = NULL;
    tree->left = 0;
}

_Noreturn void lii_tree_end(lii_tree *tree, li_status status)
{
    tree->status = status;
    longjmp(tree->end, 1);
}

void *lii_tree_alloc(lii_tree *tree, size_t size)
{
    block *b;
    size_t whole;

    if (size > tree->most)
        lii_tree_end(tree, LI_E_TOO_LARGE);
    size = (size + 15) & ~(size_t)15;
    if (size > tree->left) {
        whole = sizeof *b + (size > BLOCK / 4 ? size : BLOCK);
        if (tree->total + whole > tree->most)
            lii_tree_end(tree, LI_E_TOO_LARGE);
        b = lii_calloc(&lii_malloc_allocator, 1, whole);
        if (!b)
            lii_tree_end(tree, LI_E_NOMEM);
        tree->total += whole;
        b->size = whole;
        if (size > BLOCK / 4 && tree->blocks) { /* a block of its own; the last one still has room */
            b->next = tree->blocks->next;
            tree->blocks->next = b;
            return b + 1;
        }
        b->next = tree->blocks;
        tree->blocks = b;
        tree->left = whole - sizeof *b;
    }
    tree->left -= size;
    return (char *)tree->blocks + tree->blocks->size - tree->left - size;
}

char *lii_tree_copy(lii_tree *tree, const char *text, size_t len)
{
    char *copy = lii_tree_alloc(tree, len + 1);

    memcpy(copy, text, len);
    return copy;
}

const char *lii_tree_format(lii_tree *tree, const char *format, ...)
{
    va_list args, again;
    char *text, room[200]; /* most fit in, and are written once */
    size_t len;

    va_start(args, format);
    va_copy(again, args);
    len = (size_t)vsnprintf(room, sizeof room, format, args);
    text = lii_tree_alloc(tree, len + 1);
    if (len < sizeof room)
        memcpy(text, room, len);
    else
        vsnprintf(text, len + 1, format, again);
    va_end(again);
    va_end(args);
    return text;
}

lii_node lii_tree_node(lii_kind kind, const char *text, const lii_node *at)
{
    lii_node node = { .text = text, .kind = kind, .is_open = kind == LII_TEXT && text && strstr(text, "{{resolve:") };

    if (at) {
        node.word = kind == LII_BOOL && text == at->text ? at->word : NULL;
        node.line = at->line;
        node.column = at->column;
        node.key_line = at->key_line;
        node.key_column = at->key_column;
    }
    return node;
}

lii_node *lii_tree_new(lii_tree *tree, lii_kind kind, const char *text, const lii_node *at)
{
    lii_node *node = lii_tree_alloc(tree, sizeof *node);

    *node = lii_tree_node(kind, text, at);
    return node;
}

static unsigned hash_of(const char *key)
{
    return (unsigned)lii_hash(key, strlen(key));
}

static void index_one(lii_node *map, lii_node *node)
{
    unsigned i = hash_of(node->key) & (map->room - 1);

    while (map->index[i])
        i = (i + 1) & (map->room - 1);
    map->index[i] = node;
}

/* At most half of the places are taken. */
static void index_grown(lii_tree *tree, lii_node *map, lii_node *node)
{
    lii_node *each;

    if (map->n < INDEXED)
        return;
    if (map->index && map->n * 2 <= map->room) {
        index_one(map, node);
        return;
    }
    map->room = map->room ? map->room * 2 : INDEXED * 4;
    map->index = lii_tree_alloc(tree, map->room * sizeof(lii_node *));
    for (each = map->first; each; each = each->next)
        index_one(map, each);
}

/* A node in many places takes no memory, but whoever walks through them all takes the time: as much as memory would
 * be. */
static void take_in(lii_tree *tree, lii_node *node, const lii_node *child)
{
    if (child->is_open)
        node->is_open = 1;
    node->whole += 1 + child->whole;
    if (node->whole > tree->most / sizeof *node)
        lii_tree_end(tree, LI_E_TOO_LARGE);
}

lii_node *lii_tree_add(lii_tree *tree, lii_node *list, const lii_node *value)
{
    lii_node *copy = lii_tree_alloc(tree, sizeof *copy);

    *copy = *value;
    copy->next = NULL;
    copy->key = NULL;
    if (list->last)
        list->last->next = copy;
    else
        list->first = copy;
    list->last = copy;
    list->n++;
    take_in(tree, list, copy);
    return copy;
}

static lii_node *find(const lii_node *map, const char *key)
{
    lii_node *node;
    unsigned i;

    if (map->index) {
        for (i = hash_of(key) & (map->room - 1); (node = map->index[i]) != NULL; i = (i + 1) & (map->room - 1))
            if (strcmp(node->key, key) == 0)
                return node;
        return NULL;
    }
    for (node = map->first; node && (node->key[0] != key[0] || strcmp(node->key, key) != 0); node = node->next)
        ;
    return node;
}

lii_node *lii_tree_put(lii_tree *tree, lii_node *map, const char *key, const lii_node *value)
{
    lii_node *node = find(map, key);
    lii_node *next;

    if (strcmp(key, "Ref") == 0 || strncmp(key, "Fn::", 4) == 0)
        map->is_open = 1;
    if (node) {
        take_in(tree, map, value);
        next = node->next;
        *node = *value;
        node->next = next;
        node->key = key;
        return node;
    }
    node = lii_tree_add(tree, map, value);
    node->key = key;
    index_grown(tree, map, node);
    return node;
}

lii_node *lii_tree_put_text(lii_tree *tree, lii_node *map, const char *key, const char *text)
{
    lii_node node = lii_tree_node(LII_TEXT, text, map);

    if (!text)
        return NULL;
    return lii_tree_put(tree, map, key, &node);
}

lii_node *lii_tree_put_map(lii_tree *tree, lii_node *map, const char *key)
{
    lii_node node = lii_tree_node(LII_MAP, NULL, map);

    return lii_tree_put(tree, map, key, &node);
}

lii_node *lii_tree_get(const lii_node *map, const char *key)
{
    if (map && map->kind == LII_MAP)
        return find(map, key);
    return NULL;
}

const char *lii_tree_text(const lii_node *map, const char *key)
{
    const lii_node *node = lii_tree_get(map, key);

    if (lii_tree_is_scalar(node) && node->kind != LII_NULL)
        return node->text;
    return NULL;
}

int lii_tree_is(const lii_node *node, const char *text)
{
    return lii_tree_is_scalar(node) && node->text && strcmp(node->text, text) == 0;
}

int lii_tree_is_true(const lii_node *node)
{
    return lii_tree_is(node, "true") || lii_tree_is(node, "True") || lii_tree_is(node, "TRUE");
}

/* ---- as JSON: measured, then written */

static size_t put_text(char *out, size_t at, const char *text)
{
    static const char hex[] = "0123456789abcdef";
    const unsigned char *c = (const unsigned char *)text;
    const unsigned char *plain;
    char piece[6] = "\\u00";
    size_t n;

#define PUT(bytes, len) do { if (out) memcpy(out + at, bytes, len); at += (len); } while (0)
    PUT("\"", 1);
    for (;; c++) {
        for (plain = c; *c >= 0x20 && *c != '"' && *c != '\\'; c++)
            ;
        PUT(plain, (size_t)(c - plain));
        if (*c == '\0')
            break;
        n = 2;
        if (*c == '"' || *c == '\\')
            piece[1] = (char)*c;
        else if (*c == '\n')
            piece[1] = 'n';
        else if (*c == '\t')
            piece[1] = 't';
        else if (*c == '\r')
            piece[1] = 'r';
        else {
            memcpy(piece, "\\u00", 4);
            piece[4] = hex[*c >> 4];
            piece[5] = hex[*c & 15];
            n = 6;
        }
        PUT(piece, n);
    }
    PUT("\"", 1);
    return at;
}

static size_t put_node(char *out, size_t at, const lii_node *node)
{
    const lii_node *child;

    if (node->kind == LII_TEXT)
        return put_text(out, at, node->text);
    if (node->kind != LII_LIST && node->kind != LII_MAP) {
        const char *text = node->kind == LII_NULL ? "null" : node->text;

        PUT(text, strlen(text));
        return at;
    }
    PUT(node->kind == LII_LIST ? "[" : "{", 1);
    for (child = node->first; child; child = child->next) {
        if (child != node->first)
            PUT(",", 1);
        if (node->kind == LII_MAP) {
            at = put_text(out, at, child->key);
            PUT(":", 1);
        }
        at = put_node(out, at, child);
    }
    PUT(node->kind == LII_LIST ? "]" : "}", 1);
#undef PUT
    return at;
}

const char *lii_tree_json(lii_tree *tree, const lii_node *node)
{
    size_t len = put_node(NULL, 0, node);
    char *text = lii_tree_alloc(tree, len + 1);

    put_node(text, 0, node);
    return text;
}
