/* choices.c - the error for a wrong name. It lists the names that exist, and the most similar ones come first, because
 * a message has room for only a few. */
#include "base/distance.h"
#include "wiring/wiring.h"

static int comes_before(const lii_choices *c, size_t i, size_t distance, const char *name)
{
    if (distance != c->best[i].distance)
        return distance < c->best[i].distance;
    return strcmp(name, c->best[i].name) < 0;
}

void lii_choices_add(void *choices, const char *name)
{
    lii_choices *c = choices;
    size_t distance = lii_edit_distance(lii_slice(c->wrong, LI_Z), lii_slice(name, LI_Z));
    size_t at;

    for (at = 0; at < c->n; at++)
        if (strncmp(c->best[at].name, name, LII_CHOICE_SIZE - 1) == 0)
            return;
    for (; at > 0 && comes_before(c, at - 1, distance, name); at--)
        c->best[at] = c->best[at - 1];
    c->best[at].distance = distance;
    snprintf(c->best[at].name, LII_CHOICE_SIZE, "%s", name);
    if (c->n < LII_CHOICES_SHOWN)
        c->n++;
    else
        c->has_more = 1;
}

li_status lii_choices_refuse(const lii_choices *c, const char *what, const char *remedy, li_error *err)
{
    static const char more[] = " and others";
    char text[sizeof err->text - sizeof more];
    size_t len = (size_t)snprintf(text, sizeof text, "there is no %.20s \"%.80s\"; ", what, c->wrong);
    size_t i;

    if (c->n == 0)
        return lii_error(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, c->wrong, "%s%s", text, remedy);
    for (i = 0; i < c->n; i++) {
        const char *before = i == 0 ? "these exist: " : ", ";

        if (len + strlen(before) + strlen(c->best[i].name) >= sizeof text)
            break;
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%s", before, c->best[i].name);
    }
    return lii_error(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, c->wrong, "%s%s", text, c->has_more || i < c->n ? more : "");
}
