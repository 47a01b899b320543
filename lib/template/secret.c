/* secret.c - collects the values of NoEcho parameters, and what Fn::Base64 and Fn::Split make of them. parameter.c and
 * the intrinsic functions call it, and project/mask.c hides these texts in what is printed. */
#include <string.h>

#include "base/private.h"
#include "template/sheet.h"

static void add_secret(li_template *t, const char *text)
{
    if (!t->secrets)
        t->secrets = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    if (text[0])
        lii_tree_put_text(&t->tree, t->secrets, text, "");
}

/* A value may also stand inside a text that is JSON, such as the result of Fn::ToJsonString. */
static void add_value(li_template *t, const lii_node *value)
{
    const lii_node plain = lii_tree_node(LII_TEXT, value->text, NULL);
    const char *quoted = lii_tree_json(&t->tree, &plain);

    add_secret(t, value->text);
    add_secret(t, lii_tree_copy(&t->tree, quoted + 1, strlen(quoted) - 2));
}

void lii_secrets_note_parameter(li_template *t, const lii_node *rules, const lii_node *value)
{
    if (!lii_tree_is_true(lii_tree_get(rules, "NoEcho")) || value->is_unknown)
        return;
    for (const lii_node *each = lii_tree_first_of(value); each; each = lii_tree_next_of(value, each))
        add_value(t, each);
}

void lii_secrets_note_encoding(li_template *t, const char *plain, const char *encoded)
{
    for (const lii_node *each = lii_tree_first_member(t->secrets); each; each = each->next) {
        if (strstr(plain, each->key)) {
            add_secret(t, encoded);
            return;
        }
    }
}

void lii_secrets_note_parts(li_template *t, const char *whole, const lii_node *parts)
{
    if (!lii_tree_get(t->secrets, whole))
        return;
    for (const lii_node *each = parts->first; each; each = each->next)
        add_value(t, each);
}

const char *lii_template_get_secrets(const li_template *t)
{
    return t ? t->secrets_json : NULL;
}
