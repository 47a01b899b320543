/* xml.c - the search for an element that xml.h describes. */
#include "base/format/xml.h"

#include "base/slice.h"

static int ends_name(char c)
{
    return c != '\0' && strchr("/> \t\r\n", c) != NULL;
}

/* Returns the start of the first tag with this name, or NULL. opening is "<" or "</". */
static const char *find_tag(const char *at, const char *end, li_slice opening, li_slice name)
{
    const size_t len = opening.len + name.len;

    for (; (size_t)(end - at) > len; at++) {
        if (!lii_starts_with(lii_piece(at, len), opening))
            continue;
        if (lii_ends_with(lii_piece(at, len), name) && ends_name(at[len]))
            return at;
    }
    return NULL;
}

lii_xml_found lii_xml_find(li_slice xml, const char *name, li_slice *contents)
{
    const li_slice wanted = lii_slice(name, LI_Z);
    const char *end, *start_tag, *bracket, *first, *end_tag;

    *contents = LII_S("");
    xml = lii_measured(xml);
    if (xml.len == 0)
        return LII_XML_MISSING;
    end = xml.ptr + xml.len;
    start_tag = find_tag(xml.ptr, end, LII_S("<"), wanted);
    if (!start_tag)
        return LII_XML_MISSING;
    bracket = memchr(start_tag, '>', (size_t)(end - start_tag));
    if (!bracket)
        return LII_XML_MISSING;
    if (bracket[-1] == '/') /* an empty element, such as <Failed/> */
        return LII_XML_WHOLE;
    first = bracket + 1;
    end_tag = find_tag(first, end, LII_S("</"), wanted);
    if (!end_tag) {
        *contents = lii_piece(first, (size_t)(end - first));
        return LII_XML_TRUNCATED;
    }
    *contents = lii_piece(first, (size_t)(end_tag - first));
    return LII_XML_WHOLE;
}
