/* xml.h - finds an element in the XML of an AWS request or response. The AWS connector, exploring and the server use it.
 *
 * It is no parser: it knows no comments, CDATA or namespace prefixes, and no element inside one of the same name. */
#ifndef LII_BASE_FORMAT_XML_H
#define LII_BASE_FORMAT_XML_H

#include <lambdainvoke/types.h>

typedef enum lii_xml_found {
    LII_XML_MISSING,   /* the contents are empty */
    LII_XML_TRUNCATED, /* there is no end tag, and the contents are the rest of the text */
    LII_XML_WHOLE
} lii_xml_found;

/* Finds the first element with this name. *contents is the text between its tags, with its children and entities
 * unchanged. xml may have the length LI_Z. */
lii_xml_found lii_xml_find(li_slice xml, const char *name, li_slice *contents);

#endif
