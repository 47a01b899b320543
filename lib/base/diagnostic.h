/* diagnostic.h - an error, warning or notice about a project, on its way from the template's reader or an apply to the
 * server. The public structs and callbacks get it as one text. */
#ifndef LII_BASE_DIAGNOSTIC_H
#define LII_BASE_DIAGNOSTIC_H

#include <stdint.h>
#include <stdio.h>

typedef enum lii_diagnostic_kind {
    LII_DIAGNOSTIC_NOTICE,
    LII_DIAGNOSTIC_WARNING,
    LII_DIAGNOSTIC_ADVICE, /* a warning that --strict does not turn into an error */
    LII_DIAGNOSTIC_DENIAL, /* a warning that a role lacks a permission, which matters only if permissions are enforced */
    LII_DIAGNOSTIC_IMAGE,  /* a warning that a function runs only if someone else starts its runtime */
    LII_DIAGNOSTIC_BLOCKING, /* a warning that a function cannot run, or that a route cannot reach it */
    LII_DIAGNOSTIC_ERROR
} lii_diagnostic_kind;

/* The problems that a program can act on. Each comment names the diagnostic's subject. */
typedef enum lii_diagnostic_code {
    LII_PROBLEM_OTHER,
    LII_PROBLEM_MISSING_CODE,      /* the path that is missing, or that lacks the handler's file */
    LII_PROBLEM_NOT_BUILT,         /* the source folder that `sam build` would build */
    LII_PROBLEM_MISSING_ESBUILD,   /* the source folder */
    LII_PROBLEM_MISSING_PARAMETER, /* its name */
    LII_PROBLEM_NEEDS_EMULATOR     /* the service, as --endpoint names it; NULL: not known */
} lii_diagnostic_code;

/* Each text except effect may be NULL. */
typedef struct lii_diagnostic {
    lii_diagnostic_kind kind;
    uint32_t line; /* line and column start at 1; 0: not known */
    uint32_t column;
    const char *file;
    const char *resource; /* a logical ID, or a name such as "parameter Stage" */
    const char *effect;   /* what is wrong, and what follows from it */
    const char *remedy;   /* it is a sentence of its own if it begins with a capital */
    lii_diagnostic_code code;
    const char *subject;
    const char *declaration; /* of a missing parameter, as JSON */
} lii_diagnostic;

enum { LII_DIAGNOSTIC_SIZE = 4096 };

/* Writes "RESOURCE: EFFECT; REMEDY" into out, and returns out. */
static inline const char *lii_diagnostic_format(const lii_diagnostic *d, char out[LII_DIAGNOSTIC_SIZE])
{
    const char *resource = d->resource ? d->resource : "";
    const char *colon = d->resource ? ": " : "";
    const char *remedy = d->remedy ? d->remedy : "";
    const char *joint = d->remedy ? "; " : "";

    if (remedy[0] >= 'A' && remedy[0] <= 'Z')
        joint = ". ";
    snprintf(out, LII_DIAGNOSTIC_SIZE, "%.300s%s%.3000s%s%.500s", resource, colon, d->effect, joint, remedy);
    return out;
}

#endif
