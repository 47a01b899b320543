/* from_source.h - finds the source of a function that CDK or the Serverless Framework has packaged, for --from-source and
 * for an entry file of --code. Other files use the functions of pipeline.h.
 *
 *     from_source.c             chooses a source for each function, and knows which saves then need no command
 *     from_source_cdk.c         finds the folder of which an asset is a copy, or the entry of its bundle
 *     from_source_bundle.c      reads a bundle that esbuild has written
 *     from_source_serverless.c  reads the Serverless Framework's state file */
#ifndef SERVER_FROM_SOURCE_H
#define SERVER_FROM_SOURCE_H

#include "server/reload/pipeline.h"

/* One function or layer, while its source is looked for. */
typedef struct source_search {
    pipeline *pipeline;
    const char *id;                  /* its logical ID */
    const cJSON *input;              /* of its call */
    const li_project_code *packaged; /* the code that the template names */
    int is_asset;                    /* of CDK */
    int is_bundled_asset;            /* CDK has built it, and not only copied it */
    int is_node;
    char module[PATH_MAX]; /* the handler's file, without an extension */
    char given[PATH_MAX];  /* the entry file of --code; "": none */

    function_source *found;
    int is_module;     /* the bundle is an ES module */
    int needs_require; /* that module gets require, __dirname and __filename, which bundled packages may use */
    int lacks_paths;   /* it gets only require, as the deployed bundle does */
} source_search;

/* ---- from_source.c */
/* The handler's file in a folder: TypeScript first. Returns 0 if it is missing. */
int from_source_find_handler(const source_search *s, const char *folder, char path[PATH_MAX]);
void from_source_refuse(source_search *s, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* ---- These return 0 if the code is not their framework's. Otherwise they set the members of s->found. */
int from_source_search_cdk(source_search *s);
int from_source_search_serverless(source_search *s);

/* ---- from_source_bundle.c */

typedef struct built_bundle {
    char entry[PATH_MAX]; /* "": the bundle does not name it, or there is no such file */
    int names_files;      /* it has comments or a source map that name its files */
    int creates_require;
    int defines_paths; /* __dirname or __filename */
    char **externals;  /* an argument of esbuild for each package that it imports at run time */
} built_bundle;

/* The caller frees externals, which is NULL if memory has run out. */
void from_source_read_bundle(const char *path, built_bundle *out);

#endif
