/* members.c - the members of a request against their table. */
#include <cjson/cJSON.h>
#include <math.h>
#include <stdio.h>

#include "api/members.h"
#include "base/ascii.h"

/* No object or list that the model has is longer; and no message shows more, though all that is wrong is counted. */
enum { ITEMS_MAX = 2048, SHOWN_MAX = 4096 };

/* Where something stands. It is written out only where something is wrong. */
typedef struct place {
    const struct place *in; /* NULL: the request */
    const char *name;       /* of a member */
    int item;               /* of a list, from 1 on; -1: of a map, by its name; 0: it is a member of an object */
} place;

typedef struct checker {
    lii_request *request;
    lii_buf found; /* the violations, one after the other */
    int n;
    const char *wrong_type; /* what would be right: the request cannot be read at all then, */
    const char *wrong_name; /* for this member */
    char at[200];           /* the path of what was wrong last */
} checker;

static void write_place(checker *c, const place *at)
{
    size_t end;

    c->at[0] = '\0';
    if (!at)
        return;
    write_place(c, at->in);
    end = strlen(c->at);
    if (at->item > 0) {
        snprintf(c->at + end, sizeof c->at - end, ".%d.member", at->item);
    } else if (at->item < 0) {
        snprintf(c->at + end, sizeof c->at - end, ".%.60s.member", at->name);
    } else {
        char initial = lii_ascii_to_lower(at->name[0]);

        snprintf(c->at + end, sizeof c->at - end, "%s%c%s", end ? "." : "", initial, at->name + 1);
    }
}

/* As the service shows it: [a, b] for a list, {key=value} for a map. */
static void show(lii_buf *out, const cJSON *item)
{
    const cJSON *one;
    char number[32];

    if (!item || cJSON_IsNull(item)) {
        lii_buf_add_z(out, "null");
    } else if (cJSON_IsString(item)) {
        lii_buf_add_z(out, item->valuestring);
    } else if (cJSON_IsNumber(item)) {
        snprintf(number, sizeof number, "%.15g", item->valuedouble);
        lii_buf_add_z(out, number);
    } else if (cJSON_IsArray(item) || cJSON_IsObject(item)) {
        lii_buf_add_byte(out, cJSON_IsArray(item) ? '[' : '{');
        cJSON_ArrayForEach(one, item) {
            if (one != item->child)
                lii_buf_add_z(out, ", ");
            if (one->string) {
                lii_buf_add_z(out, one->string);
                lii_buf_add_byte(out, '=');
            }
            show(out, one);
        }
        lii_buf_add_byte(out, cJSON_IsArray(item) ? ']' : '}');
    } else {
        lii_buf_add_z(out, cJSON_IsTrue(item) ? "true" : "false");
    }
}

static void violate(checker *c, const place *at, const cJSON *item, const char *what)
{
    size_t before;

    if (c->found.len > SHOWN_MAX) {
        c->n++;
        return;
    }
    if (c->n > 0)
        lii_buf_add_z(&c->found, "; ");
    c->n++;
    lii_buf_add_z(&c->found, "Value ");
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

static void check_range(checker *c, const place *at, const cJSON *item, const char *of, int64_t value, int64_t low,
                        int64_t high)
{
    char what[100];

    if ((low == 0 && high == 0) || (value >= low && value <= high))
        return;
    if (value < low)
        snprintf(what, sizeof what, "Member must have %s greater than or equal to %lld", of, (long long)low);
    else
        snprintf(what, sizeof what, "Member must have %s less than or equal to %lld", of, (long long)high);
    violate(c, at, item, what);
}

static int64_t characters(const char *text)
{
    int64_t n = 0;

    for (; *text; text++)
        if ((*text & 0xc0) != 0x80) /* not a continuation byte */
            n++;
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

static int has_length(const lii_member *m, const char *text)
{
    return (m->low == 0 && m->high == 0) || (characters(text) >= m->low && characters(text) <= m->high);
}

/* A text that is far too long is refused for its length alone, so that a request cannot keep the matcher busy. */
static int has_form(const checker *c, const lii_member *m, const char *text)
{
    if (!m->of || (m->high > 0 && strlen(text) > (size_t)m->high * 4 + SHOWN_MAX))
        return 1;
    if (m->type == LII_WORD_MEMBER)
        return is_word_of(m->of, text);
    return lii_pattern_fits(c->request->api, m->of, text);
}

static void write_form(const lii_member *m, char *out, size_t size)
{
    if (m->type == LII_WORD_MEMBER)
        snprintf(out, size, "Member must satisfy enum value set: [%s]", m->of);
    else
        snprintf(out, size, "Member must satisfy regular expression pattern: %s", m->of);
}

static void check_text(checker *c, const place *at, const cJSON *item, const lii_member *m)
{
    char what[1000];

    check_range(c, at, item, "length", characters(item->valuestring), m->low, m->high);
    if (has_form(c, m, item->valuestring))
        return;
    write_form(m, what, sizeof what);
    violate(c, at, item, what);
}

/* AWS reports a list of strings as a whole, with all constraints of its items. Returns 0 if an item is not a string. */
static int check_texts(checker *c, const place *at, const cJSON *list, const lii_member *m)
{
    char lengths[140] = "";
    char form[1000] = "";
    char what[1300];
    const cJSON *one;
    int is_valid = 1;

    cJSON_ArrayForEach(one, list) {
        if (!cJSON_IsString(one))
            return 0;
        is_valid = is_valid && has_length(m, one->valuestring) && has_form(c, m, one->valuestring);
    }
    if (is_valid)
        return 1;
    if (m->high > 0)
        snprintf(
            lengths, sizeof lengths,
            "Member must have length less than or equal to %lld, Member must have length greater than or equal to %lld, ",
            (long long)m->high, (long long)m->low);
    if (m->of)
        write_form(m, form, sizeof form);
    snprintf(what, sizeof what, "Member must satisfy constraint: [%s%s%sMember must not be null]", lengths, form,
             m->of ? ", " : "");
    violate(c, at, list, what);
    return 1;
}

static void check_object(checker *c, const place *at, const cJSON *object, const lii_member *members);

static int has_member_type(const cJSON *item, const lii_member *m)
{
    switch (m->type) {
    case LII_TEXT_MEMBER:
    case LII_WORD_MEMBER:
        return cJSON_IsString(item);
    case LII_WHOLE_MEMBER:
        return cJSON_IsNumber(item) && item->valuedouble == floor(item->valuedouble);
    case LII_NUMBER_MEMBER:
        return cJSON_IsNumber(item);
    case LII_BOOL_MEMBER:
        return cJSON_IsBool(item);
    case LII_LIST_MEMBER:
        return cJSON_IsArray(item);
    default:
        return cJSON_IsObject(item);
    }
}

static void check_one(checker *c, const place *at, const cJSON *item, const lii_member *m)
{
    static const char *const right[] = {
        [LII_TEXT_MEMBER] = "a string",      [LII_WORD_MEMBER] = "a string",    [LII_WHOLE_MEMBER] = "a whole number",
        [LII_BOOL_MEMBER] = "true or false", [LII_OBJECT_MEMBER] = "an object", [LII_LIST_MEMBER] = "a list",
        [LII_MAP_MEMBER] = "an object",      [LII_NUMBER_MEMBER] = "a number",
    };
    place inner = { at, NULL, 0 };
    const cJSON *one, *few;
    int size;

    if (!has_member_type(item, m)) {
        write_place(c, at);
        c->wrong_type = right[m->type];
        c->wrong_name = m->name[0] ? m->name : c->at;
        return;
    }
    size = cJSON_GetArraySize(item);
    few = size > ITEMS_MAX ? NULL : item;
    if (m->type <= LII_WORD_MEMBER) {
        check_text(c, at, item, m);
    } else if (m->type == LII_WHOLE_MEMBER || m->type == LII_NUMBER_MEMBER) {
        /* The number is compared as a double, because it may not fit an integer. */
        if (item->valuedouble > (double)m->high)
            check_range(c, at, item, "value", INT64_MAX, m->low, m->high);
        else if (item->valuedouble < (double)m->low)
            check_range(c, at, item, "value", INT64_MIN, m->low, m->high);
    } else if (m->type == LII_OBJECT_MEMBER) {
        check_object(c, at, item, m->inner);
    } else if (m->type == LII_LIST_MEMBER) {
        check_range(c, at, item, "length", size, m->low, m->high ? m->high : ITEMS_MAX);
        if (m->inner->type <= LII_WORD_MEMBER && check_texts(c, at, few, m->inner))
            return;
        cJSON_ArrayForEach(one, few) {
            inner.item++;
            if (!c->wrong_type)
                check_one(c, &inner, one, m->inner);
        }
    } else if (m->type == LII_MAP_MEMBER) {
        check_range(c, at, item, "length", size, 0, ITEMS_MAX);
        inner.item = -1;
        cJSON_ArrayForEach(one, few) {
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
        lii_reply_error(request, 400, "SerializationException", "User", "The request body can have at most %d fields.",
                        ITEMS_MAX);
        return -1;
    }
    lii_buf_init(&c.found, &lii_malloc_allocator);
    check_object(&c, NULL, object, members);
    check_object(&c, NULL, object, more);
    lii_buf_add_byte(&c.found, '\0');
    if (c.wrong_type) {
        lii_reply_error(request, 400, "SerializationException", "User", "%s must be %s", c.wrong_name, c.wrong_type);
    } else if (c.n > 0) {
        const char *list = c.found.status == LI_OK ? c.found.data : "out of memory while listing them";

        lii_reply_error(request, 400, "ValidationException", NULL, "%d validation error%s detected: %s", c.n,
                        c.n > 1 ? "s" : "", list);
    }
    lii_buf_fini(&c.found);
    if (c.wrong_type || c.n > 0)
        return -1;
    return 0;
}
