/* project.h - runs a SAM or CloudFormation project: reads its templates, creates their resources in an engine, and applies changes when
 * a file is saved. This folder uses websocket/ and the folders below it. Only the main loop calls it.
 *
 * liblambdainvoke-template turns a template into a list of API calls. apply.c compares that list with generation.made, which has one
 * entry for each resource created so far, and makes only the calls that differ. */
#ifndef SERVER_PROJECT_H
#define SERVER_PROJECT_H

#include <limits.h>

#include <lambdainvoke/template.h>

#include "server/websocket/websocket.h"

enum { MAX_STACKS = 32 };

/* The templates of a project, and the files that are read with them. */
typedef struct template_set {
    struct stack {
        char *path;
        li_template *calls;
    } stacks[MAX_STACKS];        /* the output folder of CDK may have several */
    int n_stacks;
    li_template *build;          /* the template that `sam build` has written; NULL: none */
    cJSON *variables;            /* --env-vars; NULL: none */
    cJSON *files;                /* the paths of all files that were read */
    char folder[PATH_MAX];       /* of the first template */
} template_set;

typedef struct project {
    server_context *context;
    runtimes *runtimes;
    http_server *http;
    websockets *websockets;
    template_set templates;      /* the last version that was valid */
    unsigned n_looks;            /* how often they have been applied */
    struct watch *watch;         /* NULL: nothing is watched */
    cJSON *touched;              /* the paths that were saved since the last apply; NULL: none */
    struct feed *feeds;
} project;

/* ==== for the top of the server. Functions that return 0 or -1 print their errors. */

int template_print(const server_options *o);     /* --dry-run; returns the exit status */
int template_load(project *proj);                /* replaces proj->templates without freeing them; -1: they are unchanged */
int template_try(project *proj);                 /* applies the templates to a temporary engine; 0 or -1 */
li_status template_apply(project *proj, generation *g, li_error *err);
void project_print_summary(const project *proj, const json_map *only);      /* only: the names of functions; NULL: all */

/* ---- watch.c */
int watch_start(project *proj);                  /* returns a descriptor to poll, or -1 */
int watch_wait(const project *proj);             /* milliseconds until watch_work is due; -1: nothing was saved */
void watch_read(project *proj);                  /* when the descriptor is readable */
void watch_work(project *proj);                  /* applies what was saved */

/* ==== within this folder */

/* ---- read.c */
typedef struct reading {
    const server_options *options;
    const char *endpoint;        /* HOST:PORT in the URLs of queues; NULL: localhost */
    cJSON *files;                /* receives the path of each file that is read; may be NULL */
    cJSON *exports;              /* Fn::ImportValue:NAME=VALUE */
    int is_quiet;                /* errors are not printed */
} reading;
li_template *template_read(const reading *r, const char *path);  /* NULL: it is invalid */

/* ---- stacks.c */
typedef struct call_cursor {
    int stack;
    size_t next;
} call_cursor;
const li_template_call *template_next(const template_set *p, call_cursor *at);   /* begin with { 0, 0 }; NULL: no more calls */
int template_open_ports(project *proj, const template_set *p);   /* 0 or -1 */
void template_forget(template_set *p);

/* ---- config.c */
char *template_read_file(const char *path, size_t *len, const char **why);       /* the caller frees it; NULL: see *why */

typedef struct parameters {
    const char *texts[2 * MAX_PARAMETERS];       /* NAME=VALUE; first from samconfig, then from the command line */
    size_t n, n_read;
} parameters;
void parameters_read(const server_options *o, const char *folder, parameters *p);
void parameters_free(parameters *p);
int variables_read(const char *path, cJSON **out);               /* 0 or -1 */

/* ---- resolve.c */
int template_has(const cJSON *map, const char *name);
void template_note_url(generation *g, const cJSON *entry, int exists);   /* for references to the function URL of an entry */
/* The input of a call, with local addresses, layers and versions. *text is the same as JSON, for the caller to free, or NULL. */
cJSON *template_resolve(const project *proj, const generation *g, const li_template_call *call, char **text);
char *template_localize(const project *proj, const generation *g, const char *text);     /* the caller frees it */

/* ---- code.c */

enum { LOCATION_TEXT = 4 * PATH_MAX };

/* Where the code of a function or a layer is. */
typedef struct code_location {
    const char *text;            /* inline code; "": none */
    char folder[PATH_MAX];       /* the folder that it runs from; "": it runs from its package */
    char packages[PATH_MAX];     /* dependencies from a build, which follow the folder on the module path */
    char file[PATH_MAX];         /* a zip file */
    struct timespec changed_at;  /* of that file */
    char missing[200];           /* what the user must do before it can run; "": nothing */
    char says[PATH_MAX];         /* the location as the summary shows it */
    char note[80];
} code_location;
int template_locate_code(const project *proj, const char *id, const cJSON *input, const cJSON *code, code_location *location, char *why, size_t size);
/* A text that identifies the code. Flipping `turn` gives another text for the same location, after a file in it has changed. */
void template_describe(const code_location *location, int turn, char out[LOCATION_TEXT]);
/* A package in base64, for the caller to free; NULL: see why. `text` comes from template_describe. */
char *template_pack(const cJSON *input, const code_location *location, const char *text, char *why, size_t size);

/* ---- zip.c: the caller frees the results; NULL: out of memory */
char *template_zip(const char *name, const char *text);          /* a zip with this one file, in base64 */
char *template_base64(const unsigned char *data, size_t len);

/* ---- make.c, and the files that create one kind of resource */

/* How a call of a template is carried out. In a path, {Member} is a member of the input or the Id of the resource, and {?Qualifier} is a
 * query with that member, if the input has it. */
typedef struct operation {
    const char *name;
    const char *keys;            /* the members that identify the resource */
    const char *make, *change, *remove;  /* METHOD /path. change NULL: it is created again. remove NULL: it stays, or goes with its function */
} operation;

/* The state of one template_apply. */
typedef struct work {
    project *proj;
    generation *g;
    const li_template_call *call;
    const char *path;            /* of the call's template */
    const operation *op;
    json_map *wanted;            /* the keys of all resources in the templates; NULL: this is the first apply, so nothing is removed */
    json_map *changed;           /* functions whose code or configuration has changed */
    json_map *missing;           /* functions that could not be created */
    const cJSON *sent;           /* the entry of the function that was created last, or NULL */
    int is_start;                /* the first apply to this generation */
    int has_removed_triggers;    /* those that are not wanted are gone */
    int is_second;               /* the second pass over the same templates */
    size_t n_wrong;
    char why[1000];
} work;

enum { HASH_SIZE = 64 };

typedef struct api_response {
    int32_t status;
    cJSON *body;                 /* the caller deletes it */
    char *hash;                  /* HASH_SIZE bytes that receive only the CodeSha256 of a success; NULL: body is wanted */
} api_response;

/* An entry of generation.made has the members Call, LogicalId and Input. Some have Id, CodeSha256, Version, Url, Says or Note. The Input
 * of a function is stored as text to save memory, so entry_input may parse it into *own, which the caller deletes. */
const cJSON *entry_input(const cJSON *entry, cJSON **own);
void entry_read(const cJSON *entry, const char *name, char *out, size_t size);   /* a string of its Input, or "" */
void entry_set(cJSON *entry, const char *name, const char *text);                /* name is not copied */
void entry_keep_input(const work *w, cJSON *entry, cJSON *input, char *text);    /* takes input, and text, which is its JSON or NULL */

/* These create or update the resource of an entry. They return 0, or -1 with the reason in w->why. */
int make_ask(work *w, const char *what, const cJSON *input, const char *id, api_response *a);
int make_ask_hash(work *w, const char *what, const cJSON *input, char hash[HASH_SIZE], int32_t *status);
int make_coded(work *w, cJSON *entry, cJSON *input);             /* a function or a layer */
int make_source(work *w, cJSON *entry, const cJSON *input);      /* a queue, a stream or a table */
int make_feed(work *w, const char *key, cJSON *entry, cJSON *input);
int make_trigger(work *w, const char *key, cJSON *entry, const cJSON *input);
void make_remote(work *w, cJSON *entry, const cJSON *input);     /* a failure is only a warning */

/* An update leaves the members alone that it does not name, so this adds the defaults of those that the template has dropped. */
void make_defaults(const cJSON *before, cJSON *input);
void note_changed(work *w, const cJSON *input);                  /* its function will be listed after a save */

#endif
