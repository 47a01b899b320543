/* state.h - what the files of the VTL engine share: values, the syntax tree, and the state of one check or rendering.
 *
 * parse.c builds the tree and render.c walks it. The methods that templates call are in string.c, collection.c and
 * gateway.c. All memory is in one arena. An error or an exceeded limit jumps back to vtl.c, so no function here returns
 * a status. */
#ifndef LII_SERVICE_VTL_STATE_H
#define LII_SERVICE_VTL_STATE_H

#include <setjmp.h>

#include "base/chunks.h"
#include "base/regex.h"
#include "service/vtl/vtl.h"

enum {
    LII_VTL_DEPTH = 100,  /* levels of directives, expressions and values */
    LII_VTL_TEXT_MB = 32, /* the output and the strings that are being built */
    LII_VTL_MEMORY_MB = 128,
    LII_VTL_STEPS = 200000000, /* a step is about the work of looking at one byte */
    LII_VTL_NODE_STEPS = 16,   /* the cost of visiting a node or a value */
    LII_VTL_ITERATIONS = 1000, /* API Gateway's quota: a #foreach ends after so many iterations */
    LII_VTL_BLOCKS = 8,        /* levels of #define blocks that use each other */
    LII_VTL_ARGUMENTS = 2
};

typedef enum lii_vtl_type {
    LII_VTL_NULL,
    LII_VTL_BOOL,
    LII_VTL_INTEGER,
    LII_VTL_DOUBLE,
    LII_VTL_DECIMAL, /* a number with too many digits for the other two; its text is kept */
    LII_VTL_STRING,
    LII_VTL_LIST,
    LII_VTL_MAP,
    LII_VTL_ENTRY, /* an element of entrySet(): a list of a key and a value */
    LII_VTL_LOOP,  /* $foreach */
    LII_VTL_BLOCK, /* of #define; only a variable holds it, and a reference gives its output */
    LII_VTL_INPUT,
    LII_VTL_UTIL
} lii_vtl_type;

typedef struct lii_vtl_value {
    lii_vtl_type type;
    uint32_t len; /* of text */
    union {
        int64_t integer; /* also a bool */
        double real;
        const char *text;
        struct lii_vtl_items *items;
        struct lii_vtl_loop *loop;
        const struct lii_vtl_node *block;
    };
} lii_vtl_value;

/* The elements of a list, or the keys and values of a map, alternating and in the order of insertion. */
typedef struct lii_vtl_items {
    lii_vtl_value *at;
    uint32_t n, capacity;
    uint32_t *index; /* of a large map: a hash table of `capacity` slots, each 0 or 1 + the position of a key */
    int is_json;     /* a list that was read from JSON, which API Gateway also prints as JSON */
} lii_vtl_items;

typedef struct lii_vtl_loop {
    int64_t index;
    int has_next;
    struct lii_vtl_loop *parent;
} lii_vtl_loop;

typedef enum lii_vtl_kind {
    LII_VTL_TEXT,    /* text */
    LII_VTL_PRINT,   /* a: a reference; count: the backslashes before it */
    LII_VTL_SET,     /* a = b */
    LII_VTL_IF,      /* a: conditions, each with its block in `body`; the condition of #else is true */
    LII_VTL_FOREACH, /* text: the variable; a: the collection; b: the block */
    LII_VTL_DEFINE,  /* text: the variable; b: the block */
    LII_VTL_BREAK,
    LII_VTL_STOP,
    LII_VTL_CONSTANT,      /* value */
    LII_VTL_INTERPOLATION, /* a: the block inside double quotes */
    LII_VTL_NEW_LIST,      /* a: the elements */
    LII_VTL_NEW_MAP,       /* a: keys and values */
    LII_VTL_RANGE,         /* [a..b] */
    LII_VTL_NOT,           /* a */
    LII_VTL_GROUP,         /* (a) */
    LII_VTL_OPERATION,     /* a: operands of one precedence, each but the first with its operator in `op` */
    LII_VTL_REFERENCE,     /* text: the variable; a: the properties, calls and indexes after it */
    LII_VTL_PROPERTY,      /* text */
    LII_VTL_CALL,          /* text: the method; a: the arguments; count: their number */
    LII_VTL_INDEX          /* [a] */
} lii_vtl_kind;

typedef struct lii_vtl_node {
    lii_vtl_kind kind;
    char op; /* one of | & = ! < > + - * / %, or l for <= and g for >= */
    unsigned count;
    size_t offset; /* in the template */
    li_slice text;
    li_slice source; /* of an expression */
    lii_vtl_value value;
    struct lii_vtl_node *a, *b, *body, *next;
} lii_vtl_node;

typedef struct lii_vtl {
    li_slice template;
    const lii_vtl_input *input;
    lii_chunks arena;
    size_t memory;
    int64_t steps_left;
    lii_buf text;    /* a stack: the output, and above it the strings that are being built */
    lii_regex regex; /* the last pattern that was compiled, and its scratch memory */
    uint32_t *scratch;
    lii_vtl_value variables, body, params;
    int is_body_read;
    lii_vtl_loop *loop;
    unsigned n_blocks; /* the #define blocks that are being rendered */
    enum { LII_VTL_RUNNING, LII_VTL_BREAKING, LII_VTL_STOPPING } flow;
    size_t offset; /* the position in the template that an error is reported for */
    li_status status;
    li_error *err;
    jmp_buf end;
} lii_vtl;

/* vtl.c */
_Noreturn void lii_vtl_fail(lii_vtl *v, li_status status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void lii_vtl_spend(lii_vtl *v, size_t steps);
void lii_vtl_check_depth(lii_vtl *v, unsigned depth);
void *lii_vtl_alloc(lii_vtl *v, size_t size); /* zeroed */
void lii_vtl_write(lii_vtl *v, li_slice text);
/* Pops v->text down to the length `mark`, and returns that text as a string. */
lii_vtl_value lii_vtl_take(lii_vtl *v, size_t mark);

/* value.c */
#define LII_VTL_NONE ((lii_vtl_value){ .type = LII_VTL_NULL })
#define LII_VTL_BOOL_OF(b) ((lii_vtl_value){ .type = LII_VTL_BOOL, .integer = !!(b) })
#define LII_VTL_INTEGER_OF(i) ((lii_vtl_value){ .type = LII_VTL_INTEGER, .integer = (int64_t)(i) })
#define LII_VTL_DOUBLE_OF(d) ((lii_vtl_value){ .type = LII_VTL_DOUBLE, .real = (d) })

static inline lii_vtl_value lii_vtl_string(li_slice text)
{
    return (lii_vtl_value){ .type = LII_VTL_STRING, .len = (uint32_t)text.len, .text = text.len ? text.ptr : "" };
}

/* A map keeps each key before its value. These two give the position of the first value of a map or a list, and the
 * distance from one value to the next. */
static inline uint32_t lii_vtl_first_value(lii_vtl_value collection)
{
    if (collection.type == LII_VTL_MAP)
        return 1;
    return 0;
}

static inline uint32_t lii_vtl_stride(lii_vtl_value collection)
{
    if (collection.type == LII_VTL_MAP)
        return 2;
    return 1;
}

static inline li_slice lii_vtl_slice(lii_vtl_value string)
{
    return lii_piece(string.text, string.len);
}

static inline int lii_vtl_is_number(lii_vtl_value x)
{
    return x.type >= LII_VTL_INTEGER && x.type <= LII_VTL_DECIMAL;
}

lii_vtl_value lii_vtl_number(li_slice digits);
double lii_vtl_double(lii_vtl *v, lii_vtl_value number);
lii_vtl_value lii_vtl_new(lii_vtl *v, lii_vtl_type type);
void lii_vtl_append(lii_vtl *v, lii_vtl_value list, lii_vtl_value x);
lii_vtl_value *lii_vtl_find(lii_vtl *v, lii_vtl_value map, lii_vtl_value key); /* the value, or NULL */
lii_vtl_value lii_vtl_get(lii_vtl *v, lii_vtl_value map, lii_vtl_value key);   /* null also if map is not a map */
/* returns the previous value */
lii_vtl_value lii_vtl_put(lii_vtl *v, lii_vtl_value map, lii_vtl_value key, lii_vtl_value x);
void lii_vtl_remove(lii_vtl *v, lii_vtl_value container, size_t at, size_t n);
int lii_vtl_equals(lii_vtl *v, lii_vtl_value a, lii_vtl_value b, unsigned depth); /* Java's equals() */

/* convert.c */
void lii_vtl_print(lii_vtl *v, lii_vtl_value x, unsigned depth); /* writes Java's toString() */
lii_vtl_value lii_vtl_to_string(lii_vtl *v, lii_vtl_value x);
void lii_vtl_print_json(lii_vtl *v, lii_vtl_value x, unsigned depth);
lii_vtl_value lii_vtl_read_json(lii_vtl *v, li_slice text, const char *what);

/* parse.c and render.c */
lii_vtl_node *lii_vtl_parse(lii_vtl *v);
void lii_vtl_run(lii_vtl *v, const lii_vtl_node *block);

/* A method of Java or API Gateway. Its signature has one letter for the object and one for each argument: s a string, i
 * an integer, n a number, l a list, m a map, e an entry, f $foreach, I $input, U $util, and * anything. x[0] is the
 * object. */
typedef struct lii_vtl_method {
    const char *name, *signature;
    lii_vtl_value (*call)(lii_vtl *v, const lii_vtl_value *x, int variant);
    int variant;
} lii_vtl_method;

/* Each table ends with a row that has no name. */
extern const lii_vtl_method lii_vtl_string_methods[], lii_vtl_collection_methods[], lii_vtl_gateway_methods[];

/* method.c. As in Velocity, a call gives null if no method fits the types of x[0] to x[n_arguments]. */
lii_vtl_value lii_vtl_call(lii_vtl *v, li_slice name, const lii_vtl_value *x, unsigned n_arguments);
/* Fails unless some type has the method, and its constant regular expression or JSONPath is supported. */
void lii_vtl_check_call(lii_vtl *v, const lii_vtl_node *call);

/* string.c. Compiles the pattern into v->regex. */
void lii_vtl_compile(lii_vtl *v, li_slice pattern, int is_whole);

/* path.c. Returns 0 if a path without wildcards selects nothing. The whole path is validated in any case. */
int lii_vtl_select(lii_vtl *v, lii_vtl_value root, li_slice path, lii_vtl_value *found);

#endif
