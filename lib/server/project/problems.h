/* problems.h - a project's diagnostics as data, for the output of a dry run, the summary and the web console. */
#ifndef SERVER_PROJECT_PROBLEMS_H
#define SERVER_PROJECT_PROBLEMS_H

#include "server/project/project.h"

int problems_is_blocking(const project *proj, const lii_diagnostic *problem);
void problems_print_json(const project *proj, const lii_diagnostic *problem); /* only with --dry-run --keep-going */

/* A deployment calls these in this order. */
void problems_begin(project *proj);
int problems_add(project *proj, const lii_diagnostic *problem); /* 0: this deployment has added it before */
void problems_stop_function(project *proj, const char *name, const char *logical_id);
void problems_publish(project *proj);

int problems_is_stopped(const project *proj, const char *function); /* the name may have a qualifier */

#endif
