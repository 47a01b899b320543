/* project.h - what a SAM or CloudFormation template makes in this server. template.c reads it, template_resolve.c puts in what only the server
 * knows, template_apply.c makes the difference to what is there, template_code.c knows where code lies, project_print_summary.c says what there is. */
#ifndef HOST_TEMPLATE_H
#define HOST_TEMPLATE_H

#include <limits.h>
#include <time.h>

#include <cjson/cJSON.h>
#include <lambdainvoke/template.h>

#include "server/server.h"

typedef struct watch watch;

/* ---- parts.c: the functions of lambdainvoke/template.h, which are loaded while templates are read; NULL: they are not installed */
typedef struct template_part {
    void *library;
    li_status (*read)(const char *text, size_t len, const li_template_options *options, li_template **out, li_error *err);
    void (*free)(li_template *read);
    const li_template_call *(*get_call)(const li_template *read, size_t i);
    const li_template_problem *(*get_problem)(const li_template *read, size_t i);
} template_part;
const template_part *parts_template(void);
void parts_forget_template(void);

/* ---- template.c */
int template_print(const server_options *o);       /* --dry-run: the exit status */
/* How templates are read. */
typedef struct reading {
    const server_options *options;
    const char *endpoint;        /* HOST:PORT of queues; NULL: localhost */
    cJSON *files;                /* out: paths of all that is read; NULL: nobody asks */
    cJSON *exports;              /* Fn::ImportValue:NAME=VALUE */
    int is_quiet;                /* nothing is said */
} reading;
/* What it comes to, in one block. */
typedef struct template_calls {
    size_t n;
    li_template_call list[];
} template_calls;
template_calls *template_read(const reading *r, const char *path);        /* NULL: it is wrong, and said why */
int project_read(reading *r, project *p);        /* template_project.c; 0, or -1: said, and p has nothing */
/* The next call of any stack, from { 0, 0 } on; NULL: there are no more. */
typedef struct call_cursor {
    int stack;
    size_t next;
} call_cursor;
const li_template_call *template_next(const project *p, call_cursor *at);
int template_load(server *h);                      /* h->project is another one; -1: said why, and it is as it was */
void template_forget(project *p);
/* The text of a file, to be freed; NULL: *why is a text. */
char *template_read_file(const char *path, size_t *len, const char **why);

/* ---- template_config.c: what lies beside the template */
typedef struct parameters {
    const char *texts[2 * MAX_PARAMETERS];       /* NAME=VALUE; of samconfig, then those of the command line */
    size_t n, n_read;
} parameters;
void parameters_read(const server_options *o, const char *folder, parameters *p);
void parameters_free(parameters *p);
int variables_read(const char *path, cJSON **out);       /* 0, or -1 and said why */

/* ---- template_apply.c: g->made becomes what h->template comes to; all of it, or an error */
li_status template_apply(server *h, generation *g, li_error *err);

/* An entry of g->made: what a call has made. Its members: Call, LogicalId, Input; of some Id, CodeSha256, Version, Url; of code Says, Note. */
const char *template_text(const cJSON *map, const char *name);           /* "": there is none */
int template_has(const cJSON *map, const char *name);
/* Its Input. Functions are many, and theirs is kept as text: *own is to be deleted. */
const cJSON *entry_input(const cJSON *entry, cJSON **own);
void entry_read(const cJSON *entry, const char *name, char *out, size_t size);   /* a text of its input; "": there is none */

/* ---- template_resolve.c: the input of a call with local addresses, layers and versions */
/* text: the same as JSON, to be freed; NULL: it is not at hand. */
cJSON *template_resolve(const server *h, const generation *g, const li_template_call *call, char **text);
char *template_localize(const server *h, const generation *g, const char *text);   /* to be freed */

/* ---- project_print_summary.c: what there is, and how to call it; only: names of functions, NULL: all */
void project_print_summary(const server *h, const cJSON *only);

/* ---- template_code.c */

enum { LOCATION_TEXT = 4 * PATH_MAX };

/* Where the code of a function or a layer is. */
typedef struct code_location {
    const char *text;            /* within the template; "": it is not */
    char folder[PATH_MAX];       /* where it is run; "": it is in its package */
    char packages[PATH_MAX];     /* of a build, behind the folder on the module path */
    char file[PATH_MAX];         /* a zip */
    struct timespec changed_at;  /* of the file */
    char missing[200];           /* what to do before it can run; "": nothing */
    char says[PATH_MAX];         /* for who reads it */
    char note[80];
} code_location;
int template_locate_code(const server *h, const char *id, const cJSON *input, const cJSON *code, code_location *location, char *why, size_t size);
/* Equal texts, equal code, also of different functions. turn: another one for the same place after a change. */
void template_describe(const code_location *location, int turn, char out[LOCATION_TEXT]);
/* A package in base64, to be freed; NULL: why. text: of template_describe. */
char *template_pack(const cJSON *input, const code_location *location, const char *text, char *why, size_t size);

/* Code that a template has named, by the hash of its package, or the ARN of a layer. It stays until the server ends. */
typedef struct template_code {
    struct template_code *next;
    char *folder, *packages, *missing;   /* as above */
    char key[];
} template_code;
int template_trust(server *h, const char *key, const code_location *location);
const template_code *template_find_code(server *h, const char *key);    /* NULL: no template has named it */

/* ---- template_zip.c: texts to be freed; NULL: no memory */
char *template_zip(const char *name, const char *text);          /* a zip with this file, in base64 */
char *template_base64(const unsigned char *data, size_t len);

#endif
