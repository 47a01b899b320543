/* warnings.h - prints the warnings and errors of a project. Equal warnings share one line, and those that stop a
 * function from running come at the end of the start's output. */
#ifndef SERVER_PROJECT_WARNINGS_H
#define SERVER_PROJECT_WARNINGS_H

#include "base/diagnostic.h"
#include "server/project/project.h"

/* Prints the problems of a project that was read, and returns the number of errors. */
size_t warnings_print_problems(project *proj, const li_project *p);
/* Adds a warning about the templates as a whole. Call it after they were read, and before they are deployed. */
void warnings_add(project *proj, const char *format, ...) __attribute__((format(printf, 2, 3)));

void warnings_add_error(project *proj, const char *text); /* about the templates as a whole */

/* ---- during a deployment */

void warnings_report(project *proj, const lii_diagnostic *problem);
/* For a problem that each deployment finds again, which is printed only if it is new. */
void warnings_report_lasting(project *proj, const lii_diagnostic *problem);
void warnings_end_deployment(project *proj, deploy_mode mode, li_status status); /* prints what was reported */

#endif
