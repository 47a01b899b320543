/* warning_kind.h - tells the server what a warning of liblambdainvoke-template means for the project's functions. It is
 * private, like private.h: any release may change it. */
#ifndef LII_BASE_WARNING_KIND_H
#define LII_BASE_WARNING_KIND_H

#include <lambdainvoke/project.h>

typedef enum lii_warning_kind {
    LII_WARNING_ORDINARY,
    LII_WARNING_BLOCKING, /* a function cannot run, or a route cannot reach it */
    LII_WARNING_IMAGE     /* a function runs only if someone else starts its runtime */
} lii_warning_kind;

/* Each result of li_project_get_problem is the first member of this struct. */
typedef struct lii_project_problem {
    li_project_problem out;
    lii_warning_kind kind;
} lii_project_problem;

static inline lii_warning_kind lii_project_problem_get_kind(const li_project_problem *problem)
{
    return ((const lii_project_problem *)problem)->kind;
}

/* A flag of li_apply_options, beside those of private.h: `report` gets the level LII_LOG_BLOCKING for such a warning. */
enum { LI_PRIVATE_APPLY_REPORT_BLOCKING = 1 << 24 };
enum { LII_LOG_BLOCKING = 100 };

#endif
