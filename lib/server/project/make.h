/* make.h - what the files ask of one another that make what a template comes to. */
#ifndef HOST_TEMPLATE_MAKE_H
#define HOST_TEMPLATE_MAKE_H

#include "server/project/project.h"

/* What a call of a template is here. In paths {Member} stands for a member of the input, or for the Id of what was made; {?Qualifier} for a query
 * with it, if there is one. */
typedef struct operation {
    const char *name;
    const char *keys;            /* which members say that it is the same one as before */
    const char *make, *change, *remove;  /* METHOD /path; change NULL: it is made anew; remove NULL: it stays, or goes with its function */
} operation;

/* A look at the whole template. */
typedef struct work {
    server *h;
    generation *g;
    const li_template_call *call;
    const char *path;            /* of its template */
    const operation *op;
    cJSON *wanted;               /* keys of all that the template has; NULL: nothing was made before, and nothing goes */
    cJSON *changed;              /* functions whose code or settings are other ones now */
    cJSON *missing;              /* functions that could not be made */
    const cJSON *sent;           /* the entry of the function that was made last; NULL: there is none */
    int is_start;                /* nothing was looked at before, in this process */
    int is_second;               /* look at the same template */
    size_t n_wrong;
    char address[100];           /* of the server, as requests name it */
    char why[1000];
} work;

typedef struct api_response {
    int32_t status;
    cJSON *body;                 /* to be deleted */
    char *hash;                  /* room of HASH_SIZE: of a good answer only its CodeSha256 is wanted; NULL: all is */
} api_response;
enum { HASH_SIZE = 64 };

void entry_set(cJSON *entry, const char *name, const char *text);         /* name: static, it is not copied */
/* What it was made with, which entry_input finds; text: the same, or NULL. Both are taken. */
void entry_keep_input(const work *w, cJSON *entry, cJSON *input, char *text);

/* Each makes or changes what an entry stands for: 0, or -1 with the reason in w->why. */
int make_ask(work *w, const char *what, const cJSON *input, const char *id, api_response *a);
int make_ask_hash(work *w, const char *what, const cJSON *input, char hash[HASH_SIZE], int32_t *status);    /* of a function's code */
int make_coded(work *w, cJSON *entry, cJSON *input);             /* a function or a layer */
int make_source(work *w, cJSON *entry, const cJSON *input);
void make_remote(work *w, cJSON *entry, const cJSON *input);  /* template_server.c: says what goes wrong, and all goes on */
int make_feed(work *w, const char *key, cJSON *entry, cJSON *input);    /* template_feed.c */
int make_trigger(work *w, const char *key, cJSON *entry, const cJSON *input);

/* What holds when a template does not say it any more: an update leaves as it is what it does not name. */
void make_defaults(const cJSON *before, cJSON *input);
/* Something about its function is another one now: who has saved it is told. */
void note_changed(work *w, const cJSON *input);

#endif
