/* value_more.c - functions that are seldom used, and those of what is outside of the template. */
#include "template/value.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/base64.h"
#include "base/slice.h"

lii_node *lii_take_base64(li_template *t, const lii_node *args, const lii_node *at)
{
    const lii_node *value = lii_value(t, args);
    lii_buf out;
    const char *copy;

    if (!lii_tree_is_scalar(value))
        return REFUSE(t, at, "Fn::Base64 requires a string");
    copy = lii_unmark(t, value->text);
    lii_buf_init(&out, &lii_malloc_allocator);
    lii_base64(&out, copy, strlen(copy));
    if (out.status != LI_OK || t->tree.total + out.len > t->tree.most) {
        lii_buf_fini(&out);
        lii_tree_alloc(&t->tree, (size_t)-1);
    }
    copy = out.data ? lii_tree_format(&t->tree, "%.*s", (int)out.len, out.data) : "";
    lii_buf_fini(&out);
    lii_secrets_note_encoding(t, value->text, copy);
    return lii_tree_new(&t->tree, LII_TEXT, copy, at);
}

lii_node *lii_take_zones(li_template *t, const lii_node *args, const lii_node *at)
{
    const lii_node *region = lii_value(t, args);
    const char *name = lii_tree_is_scalar(region) && region->text[0] ? region->text : t->options.region;
    lii_node *list = lii_tree_new(&t->tree, LII_LIST, NULL, at);
    int zone;

    for (zone = 'a'; zone <= 'c'; zone++)
        lii_tree_add(&t->tree, list,
                     lii_tree_new(&t->tree, LII_TEXT, lii_tree_format(&t->tree, "%s%c", name, zone), at));
    return list;
}

void lii_note_import(li_template *t, const char *name)
{
    if (!t->imports)
        t->imports = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    lii_tree_put_text(&t->tree, t->imports, name, "");
}

const char *lii_template_get_imports(const li_template *t)
{
    return t->import_names;
}

lii_node *lii_take_import(li_template *t, const lii_node *args, const lii_node *at)
{
    const lii_node *name = lii_value(t, args);
    const char *text = lii_tree_text_or(name, "");
    lii_node *given = lii_parameter_find_export(t, lii_tree_format(&t->tree, "Fn::ImportValue:%s", text));

    if (given) {
        lii_node *value = lii_tree_new(&t->tree, given->kind, NULL, at);

        lii_note_import(t, text);
        *value = *given;
        value->export_name = text;
        return value;
    }
    if (lii_first(t, "import %s", text))
        lii_warn_at(t, at,
                    "the import \"%.200s\" is only available in AWS, so its name is used as a placeholder; pass %s "
                    "Fn::ImportValue:%.200s=VALUE",
                    text, lii_parameter_option(t), text);
    return lii_unknown(t, at, text);
}

lii_node *lii_take_stack_output(li_template *t, const lii_node *args, const lii_node *at)
{
    const char *name = lii_tree_text(lii_value(t, args), "OutputName");

    lii_warn_at(
        t, at,
        "the output of another stack is only available in AWS, so its name is used as a placeholder; use a parameter instead");
    return lii_unknown(t, at, name ? name : "");
}

/* Divides an IPv4 block into networks of equal size, as in [10.0.0.0/16, 6, 8]. For IPv6 and for a block that only AWS
 * knows, the result is a placeholder. */
lii_node *lii_take_cidr(li_template *t, const lii_node *args, const lii_node *at)
{
    const lii_node *list =
        lii_arguments(t, args, at, 2, 3, "Fn::Cidr requires an address block, a count and the number of subnet bits");
    unsigned a, b, c, d;
    unsigned n = 0;
    unsigned bits = 8;
    unsigned i;
    lii_node *out = lii_tree_new(&t->tree, LII_LIST, NULL, at);

    if (!list)
        return lii_unknown(t, at, "");
    if (lii_tree_is_scalar(list->first->next))
        n = (unsigned)strtoul(list->first->next->text, NULL, 10);
    if (list->n == 3 && lii_tree_is_scalar(list->last))
        bits = (unsigned)strtoul(list->last->text, NULL, 10);
    out->is_unknown = !lii_tree_is_scalar(list->first) ||
                      sscanf(list->first->text, "%3u.%3u.%3u.%3u", &a, &b, &c, &d) != 4;
    if (n < 1 || n > 256 || bits < 1 || bits > (out->is_unknown ? 128u : 32u))
        return REFUSE(t, at, "Fn::Cidr requires a count of 1 to 256, and 1 to 32 subnet bits, or up to 128 for IPv6");
    for (i = 0; i < n && !out->is_unknown; i++) {
        unsigned net = ((a << 24) | (b << 16) | (c << 8) | d) + (bits == 32 ? 0 : i << bits);

        lii_tree_add(&t->tree, out,
                     lii_tree_new(&t->tree, LII_TEXT,
                                  lii_tree_format(&t->tree, "%u.%u.%u.%u/%u", net >> 24, net >> 16 & 255,
                                                  net >> 8 & 255, net & 255, 32 - bits),
                                  at));
    }
    return out;
}
