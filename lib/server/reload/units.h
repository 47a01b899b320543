/* units.h - what units.c and unit_code.c share. Other files use the functions of pipeline.h. */
#ifndef SERVER_UNITS_H
#define SERVER_UNITS_H

#include "server/reload/pipeline.h"

/* The packages that the functions with one package.json or one Python interpreter load from folders of sources. */
typedef struct package_list {
    text_set folders;
    int is_python;
    unsigned found_in; /* n_renewals when they were looked for */
    char path[];       /* of that file */
} package_list;

typedef struct unit {
    prepared_code code; /* it is first, because project.prepared has the same pointers */
    text_set texts;     /* owns the strings of code, and the following ones */
    const char *id;
    const char *function; /* its name; "": it is a layer */
    const char *runtime;
    const char *path;       /* in the project, as in li_project_code; "": none */
    const char *source;     /* the same */
    int is_watched;         /* a change at path is a change of its code */
    int is_copy;            /* it runs from a copy of the files at path */
    int is_covered;         /* a command builds it */
    int is_from_source;     /* it runs from a function_source */
    int has_held_change;    /* a failed command has held back a change of its code */
    int lacks_build;        /* its build has failed, and has never succeeded */
    int lacks_esbuild;      /* that build could not even be started */
    package_list *packages; /* NULL: none, or not known yet */
    int is_current;         /* the templates have it */
    char key[];
} unit;

/* One call of a template, while its unit is renewed. */
typedef struct unit_draft {
    const li_template_call *call;
    cJSON *input;
    unit *unit;
    const unit *previous;          /* NULL: it is new */
    const function_source *source; /* NULL: none is asked for */
    li_project_code location;
} unit_draft;

static inline int unit_is_runtime(const char *runtime, const char *language)
{
    return strncmp(runtime, language, strlen(language)) == 0;
}

/* ---- unit_code.c */
const char *unit_keep(unit *u, const char *text); /* a copy that lives as long as the unit; "": out of memory */
int unit_choose_code(pipeline *p, unit_draft *d); /* fills d->unit; 0: the previous unit stays */

#endif
