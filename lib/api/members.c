/* members.c - the members of a request against their table. */
#include <cjson/cJSON.h>
#include <math.h>
#include <regex.h>
#include <stdio.h>

#include "api/members.h"

/* ---- regular expressions as the model writes them, in the system's words */

/* A bracket expression: its classes spelt out, escapes resolved, and a minus that is no range at its end. Behind it. */
static const char *copy_brackets(const char *p, lii_buf *out)
{
    int has_minus = 0;

    lii_buf_add_byte(out, *p++);
    if (*p == '^')
        lii_buf_add_byte(out, *p++);
    for (; *p && *p != ']'; p++) {
        if (*p == '-' || (*p == '\\' && p[1] == '-')) {
            has_minus = 1;
            p += *p == '\\';
        } else if (*p == '\\' && p[1] == 's') {
            lii_buf_add_z(out, "[:space:]");
            p++;
        } else {
            p += *p == '\\';
            lii_buf_add_byte(out, *p);
            if (p[1] == '-' && p[2] != ']' && p[2] != '\\') {
                lii_buf_add(out, p + 1, 2);
                p += 2;
            }
        }
    }
    if (has_minus)
        lii_buf_add_byte(out, '-');
    lii_buf_add_byte(out, ']');
    return *p ? p + 1 : p;
}

/* One that was compiled, which costs a hundred times what its use does. There are as many as the model has. */
typedef struct lii_pattern {
    struct lii_pattern *next;
    const char *pattern;         /* static */
    int is_right;
    regex_t all;
} lii_pattern;

static void compile(const char *pattern, lii_pattern *out)
{
    const char *p = pattern;
    lii_buf ere;

    lii_buf_init(&ere, &lii_malloc_allocator);
    lii_buf_add_z(&ere, "^(");
    while (*p) {
        if (*p == '[') {
            p = copy_brackets(p, &ere);
        } else if (*p == '\\' && p[1] == 'd') {
            lii_buf_add_z(&ere, "[0-9]");
            p += 2;
        } else {
            lii_buf_add_byte(&ere, *p++);
        }
    }
    lii_buf_add(&ere, ")$", 3);
    out->pattern = pattern;
    out->is_right = ere.status == LI_OK && regcomp(&out->all, ere.data, REG_EXTENDED | REG_NOSUB) == 0;
    lii_buf_fini(&ere);
}

/* Whether a bracket expression has a sign, as copy_brackets reads it. */
static int is_in(const char *brackets, char sign)
{
    int is_without = brackets[1] == '^', is_there = 0;
    const char *p;

    for (p = brackets + 1 + is_without; *p != ']'; p++) {
        if (*p == '\\' && p[1] == 's') {
            is_there |= strchr(" \t\n\v\f\r", sign) != NULL;
            p++;
            continue;
        }
        p += *p == '\\';
        if (*p != '-' && p[1] == '-' && p[2] != ']' && p[2] != '\\') {
            is_there |= sign >= *p && sign <= p[2];
            p += 2;
        } else {
            is_there |= sign == *p;
        }
    }
    return sign != '\0' && is_there != is_without;
}

/* What each function has, its handler and its variables, is held to brackets of which the last may repeat, as [a-z]([a-z0-9])+: these need no
 * compiled one, which takes 20 KB. 1 or 0; -1: it is another pattern. */
static int fits_brackets(const char *pattern, const char *text)
{
    for (; *pattern; text++) {
        int is_group = *pattern == '(';
        const char *brackets = pattern + is_group, *end = *brackets == '[' ? strchr(brackets, ']') : NULL;

        if (!end || (is_group && end[1] != ')'))
            return -1;
        pattern = end + 1 + is_group;
        if (!strchr("([+", *pattern) || (*pattern == '+' && pattern[1]))
            return -1;
        if (!is_in(brackets, *text))
            return 0;
        if (*pattern != '+')
            continue;
        while (is_in(brackets, text[1]))
            text++;
        pattern++;
    }
    return *text == '\0';
}

int lii_pattern_fits(li_api *api, const char *pattern, const char *text)
{
    lii_pattern *first = atomic_load_explicit(&api->patterns, memory_order_acquire), *found = first;
    int is_right = fits_brackets(pattern, text);

    if (is_right >= 0)
        return is_right;
    while (found && found->pattern != pattern)
        found = found->next;
    if (!found) {
        found = lii_calloc(&lii_malloc_allocator, 1, sizeof *found);
        if (!found)
            return 0;
        compile(pattern, found);
        found->next = first;
        while (!atomic_compare_exchange_weak_explicit(&api->patterns, &found->next, found, memory_order_release, memory_order_relaxed))
            ;                    /* somebody else had one, too */
    }
    return found->is_right && regexec(&found->all, text, 0, NULL, 0) == 0;
}

void lii_patterns_free(li_api *api)
{
    lii_pattern *p, *next;

    for (p = atomic_load(&api->patterns); p; p = next) {
        next = p->next;
        if (p->is_right)
            regfree(&p->all);
        lii_free(&lii_malloc_allocator, p);
    }
}

/* ---- checking */

/* No object or list that the model has is longer; and no message shows more, though all that is wrong is counted. */
enum { ITEMS_MAX = 2048, SHOWN_MAX = 4096 };

/* Where something stands. It is written out only where something is wrong. */
typedef struct place {
    const struct place *in;      /* NULL: the request */
    const char *name;            /* of a member */
    int item;                    /* of a list, from 1 on; -1: of a map, by its name; 0: it is a member of an object */
} place;

typedef struct checker {
    lii_request *request;
    lii_buf found;               /* the violations, one after the other */
    int n;
    const char *wrong_type;      /* what would be right: the request cannot be read at all then, */
    const char *wrong_name;      /* for this member */
    char at[200];                /* the path of what was wrong last */
} checker;

static void write_place(checker *c, const place *at)
{
    size_t end;

    c->at[0] = '\0';
    if (!at)
        return;
    write_place(c, at->in);
    end = strlen(c->at);
    if (at->item > 0)
        snprintf(c->at + end, sizeof c->at - end, ".%d.member", at->item);
    else if (at->item < 0)
        snprintf(c->at + end, sizeof c->at - end, ".%.60s.member", at->name);
    else
        snprintf(c->at + end, sizeof c->at - end, "%s%c%s", end ? "." : "", at->name[0] | 0x20, at->name + 1);
}

/* As the service shows it: [a, b] for a list, {key=value} for a map. */
static void show(lii_buf *out, const cJSON *item)
{
    const cJSON *one;
    char number[32];

    if (!item) {
        lii_buf_add_z(out, "null");
    } else if (cJSON_IsString(item)) {
        lii_buf_add_z(out, item->valuestring);
    } else if (cJSON_IsNumber(item)) {
        snprintf(number, sizeof number, "%.15g", item->valuedouble);
        lii_buf_add_z(out, number);
    } else if (cJSON_IsArray(item) || cJSON_IsObject(item)) {
        lii_buf_add_byte(out, cJSON_IsArray(item) ? '[' : '{');
        cJSON_ArrayForEach(one, item)
        {
            lii_buf_add_z(out, one == item->child ? "" : ", ");
            lii_buf_add_z(out, one->string ? one->string : "");
            lii_buf_add_z(out, one->string ? "=" : "");
            show(out, one);
        }
        lii_buf_add_byte(out, cJSON_IsArray(item) ? ']' : '}');
    } else {
        lii_buf_add_z(out, cJSON_IsTrue(item) ? "true" : cJSON_IsFalse(item) ? "false" : "null");
    }
}

static void violate(checker *c, const place *at, const cJSON *item, const char *what)
{
    size_t before;

    if (c->found.len > SHOWN_MAX) {
        c->n++;
        return;
    }
    lii_buf_add_z(&c->found, c->n++ ? "; Value " : "Value ");
    if (item)
        lii_buf_add_byte(&c->found, '\'');
    before = c->found.len;
    show(&c->found, item);
    if (c->found.len > before + 300)
        c->found.len = before + 300;
    lii_buf_add_z(&c->found, item ? "' at '" : " at '");
    write_place(c, at);
    lii_buf_add_z(&c->found, c->at);
    lii_buf_add_z(&c->found, "' failed to satisfy constraint: ");
    lii_buf_add_z(&c->found, what);
}

static void check_range(checker *c, const place *at, const cJSON *item, const char *of, int64_t value, int64_t low, int64_t high)
{
    char what[100];

    if ((low == 0 && high == 0) || (value >= low && value <= high))
        return;
    snprintf(what, sizeof what, "Member must have %s %s than or equal to %lld", of, value < low ? "greater" : "less",
             (long long)(value < low ? low : high));
    violate(c, at, item, what);
}

static int64_t characters(const char *text)
{
    int64_t n = 0;

    for (; *text; text++)
        n += (*text & 0xc0) != 0x80;
    return n;
}

static int is_word_of(const char *set, const char *word)
{
    size_t len = strlen(word);

    for (; *set; set += strcspn(set, ","), set += strspn(set, ", "))
        if (strcspn(set, ",") == len && memcmp(set, word, len) == 0)
            return 1;
    return 0;
}

static void check_text(checker *c, const place *at, const cJSON *item, const lii_member *m)
{
    char what[700];

    check_range(c, at, item, "length", characters(item->valuestring), m->low, m->high);
    if (!m->of || (m->type == LII_WORD_MEMBER ? is_word_of(m->of, item->valuestring) : lii_pattern_fits(c->request->api, m->of, item->valuestring)))
        return;
    snprintf(what, sizeof what, m->type == LII_WORD_MEMBER ? "Member must satisfy enum value set: [%s]"
                                                           : "Member must satisfy regular expression pattern: %s", m->of);
    violate(c, at, item, what);
}

static void check_object(checker *c, const place *at, const cJSON *object, const lii_member *members);

static void check_one(checker *c, const place *at, const cJSON *item, const lii_member *m)
{
    static const char *const right[] = { NULL, "a string", "a string",
                                         "a whole number", "true or false", "an object", "a list", "an object" };
    int is_right = m->type <= LII_WORD_MEMBER     ? cJSON_IsString(item)
                   : m->type == LII_WHOLE_MEMBER  ? cJSON_IsNumber(item) && item->valuedouble == floor(item->valuedouble)
                   : m->type == LII_BOOL_MEMBER   ? cJSON_IsBool(item)
                   : m->type == LII_LIST_MEMBER   ? cJSON_IsArray(item)
                                                  : cJSON_IsObject(item);
    place inner = { at, NULL, 0 };
    const cJSON *one, *few;
    int size;

    if (!is_right) {
        write_place(c, at);
        c->wrong_type = right[m->type];
        c->wrong_name = m->name[0] ? m->name : c->at;
        return;
    }
    size = cJSON_GetArraySize(item);
    few = size > ITEMS_MAX ? NULL : item;
    if (m->type <= LII_WORD_MEMBER) {
        check_text(c, at, item, m);
    } else if (m->type == LII_WHOLE_MEMBER) {
        check_range(c, at, item, "value", item->valuedouble > 1e15 ? INT64_MAX : item->valuedouble < -1e15 ? INT64_MIN : (int64_t)item->valuedouble,
                    m->low, m->high);
    } else if (m->type == LII_OBJECT_MEMBER) {
        check_object(c, at, item, m->inner);
    } else if (m->type == LII_LIST_MEMBER) {
        check_range(c, at, item, "length", size, m->low, m->high ? m->high : ITEMS_MAX);
        cJSON_ArrayForEach(one, few)
        {
            inner.item++;
            if (!c->wrong_type)
                check_one(c, &inner, one, m->inner);
        }
    } else if (m->type == LII_MAP_MEMBER) {
        check_range(c, at, item, "length", size, 0, ITEMS_MAX);
        inner.item = -1;
        cJSON_ArrayForEach(one, few)
        {
            cJSON key = { .type = cJSON_String, .valuestring = one->string };

            inner.name = one->string;
            if (!c->wrong_type)
                check_one(c, &inner, &key, &m->inner[0]);
            if (!c->wrong_type)
                check_one(c, &inner, one, &m->inner[1]);
        }
    }
}

/* Most that are looked for are not there. */
static const cJSON *find(const cJSON *object, const char *name)
{
    const cJSON *item = object->child;

    while (item && (item->string[0] != name[0] || strcmp(item->string, name) != 0))
        item = item->next;
    return item;
}

static void check_object(checker *c, const place *at, const cJSON *object, const lii_member *members)
{
    place inner = { at, NULL, 0 };

    for (; members && members->name && !c->wrong_type; members++) {
        const cJSON *item = find(object, members->name);

        inner.name = members->name;
        if (item && !cJSON_IsNull(item))
            check_one(c, &inner, item, members);
        else if (members->is_required)
            violate(c, &inner, NULL, "Member must not be null");
    }
}

int lii_members_check(lii_request *request, const cJSON *object, const lii_member *members, const lii_member *more)
{
    checker c = { .request = request };

    if (cJSON_GetArraySize(object) > ITEMS_MAX) {
        lii_reply_error(request, 400, "SerializationException", "User", "The request body can have at most %d fields.", ITEMS_MAX);
        return -1;
    }
    lii_buf_init(&c.found, &lii_malloc_allocator);
    check_object(&c, NULL, object, members);
    check_object(&c, NULL, object, more);
    lii_buf_add_byte(&c.found, '\0');
    if (c.wrong_type)
        lii_reply_error(request, 400, "SerializationException", "User", "%s must be %s", c.wrong_name, c.wrong_type);
    else if (c.n > 0)
        lii_reply_error(request, 400, "ValidationException", NULL, "%d validation error%s detected: %s", c.n, c.n > 1 ? "s" : "",
                        c.found.status == LI_OK ? c.found.data : "out of memory while listing them");
    lii_buf_fini(&c.found);
    return c.wrong_type || c.n > 0 ? -1 : 0;
}
