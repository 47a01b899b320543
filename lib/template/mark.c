/* mark.c - writes and removes the marks that stand for the numbers of versions (reader.h). names.c writes them for Ref
 * and Fn::GetAtt, and apply/resolve.c replaces them with the numbers. */
#include "template/sheet.h"

const char *lii_version_mark(li_template *t, const char *function)
{
    return lii_tree_format(&t->tree, LII_MARK_BEGIN "PublishVersion %s" LII_MARK_END, function);
}

int lii_layer_shares_name(li_template *t, lii_resource *layer)
{
    const char *name = lii_resource_name(t, layer);

    if (t->namer && t->namer->has_layer(t->namer->user, name))
        return 1;
    if (!t->layers)
        t->layers = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    if (!layer->is_left_out && !lii_tree_get(t->layers, name))
        lii_tree_put_text(&t->tree, t->layers, name, layer->id);
    return !lii_tree_is(lii_tree_get(t->layers, name), layer->id);
}

const char *lii_layer_mark(li_template *t, lii_resource *layer)
{
    const char *key = lii_resource_name(t, layer);

    if (lii_layer_shares_name(t, layer))
        key = lii_tree_format(&t->tree, "%s %s", key, lii_unique_id(t, layer->id));
    return lii_tree_format(&t->tree, LII_MARK_BEGIN "PublishLayerVersion %s" LII_MARK_END, key);
}

/* A problem's text may have been cut off within a mark. */
const char *lii_unmark(li_template *t, const char *text)
{
    const char *begin;
    char *plain, *to;

    if (!text || !strstr(text, LII_MARK_BEGIN))
        return text;
    plain = to = lii_tree_alloc(&t->tree, strlen(text) + 1);
    while ((begin = strstr(text, LII_MARK_BEGIN)) != NULL) {
        const char *end = strstr(begin, LII_MARK_END);

        memcpy(to, text, (size_t)(begin - text));
        to += begin - text;
        *to++ = '1';
        text = end ? end + strlen(LII_MARK_END) : begin + strlen(LII_MARK_BEGIN);
    }
    memcpy(to, text, strlen(text) + 1);
    return plain;
}
