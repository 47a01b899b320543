/* reader.h - what project/ needs of the template reader beyond lambdainvoke/template.h. */
#ifndef LII_TEMPLATE_READER_H
#define LII_TEMPLATE_READER_H

#include <lambdainvoke/template.h>

/* A flag of li_template_options. Problems then name no options of lambdainvoked, and the caller checks for undeclared
 * parameters. */
enum { LII_TEMPLATE_EMBEDDED = 1 << 30 };

/* The names of a template's parameters as a JSON list, or NULL if reading ended before them. */
const char *lii_template_get_parameters(const li_template *t);

/* Convert any YAML document to JSON, for the caller to free. NULL: see why. */
char *lii_yaml_to_json(const char *text, char *why, size_t size);

#endif
