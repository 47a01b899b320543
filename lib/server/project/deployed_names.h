/* deployed_names.h - remembers which stack each deployed resource belongs to, and which name it has. The template
 * library works the names out (template/project/stack_names.h). */
#ifndef SERVER_DEPLOYED_NAMES_H
#define SERVER_DEPLOYED_NAMES_H

#include "server/project/project.h"

/* Call it before the templates are read. It changes no storage. Returns 0, or -1 after printing the error. */
int deployed_names_load(project *proj);
void deployed_names_pass(const project *proj, li_private_project_input *input);
/* Call these before a deployment and after it has succeeded. The caller holds the lock of the settings. The first may
 * replace proj->templates. */
li_status deployed_names_begin(project *proj, generation *g, li_error *err);
void deployed_names_end(project *proj, const generation *g);

/* ---- record.c. *text is left alone if there is no such file in --data, or no such row in the record's table. */
li_status record_read_file(const server_options *o, const char *name, char **text, li_error *err);
li_status record_read_row(const generation *g, const char *key, char **text, li_error *err);
li_status record_write_row(const generation *g, const char *key, li_slice text, li_error *err);

#endif
