/* function.h - functions as documents: what the operations on functions, their versions, code and configuration share.
 *
 * The engine has the settings that it uses itself. All else that AWS keeps of a function, as Runtime, Role, Environment
 * and the hash of its code, is in the function's attributes (li_function_get_attributes), in the form in which answers
 * have it. */
#ifndef LII_API_LAMBDA_FUNCTION_H
#define LII_API_LAMBDA_FUNCTION_H

#include "api/members.h"

/* ---- configuration.c */

enum {
    LII_LISTED, /* without its state */
    LII_READ,
    /* the answers to a change say Pending or InProgress, whatever the next request gets (INV-613, INV-614) */
    LII_CREATED,
    LII_CHANGED
};
/* Write the configuration of a function, as every answer has it; its ARN ends in the qualifier, if that is not "". */
void lii_configuration_write(li_engine *engine, lii_json_writer *w, const li_function_info *f, const char *qualifier,
                             int how);
/* The same, as it would be with other attributes. */
void lii_configuration_write_with(li_engine *engine, lii_json_writer *w, const li_function_info *f,
                                  const char *attributes);
/* A function that is changed already is refused (INV-614), and so is a revision that is not its newest (INV-615). */
li_status lii_configuration_may_change(li_engine *engine, const struct cJSON *body, const li_function_info *f,
                                       li_error *err);

/* ---- draft.c */

/* A function as a request wants it. The texts are in the body and in the attributes. */
typedef struct lii_draft {
    li_function_spec spec;
    uint32_t mask; /* LI_FUNCTION_SET_* */
    struct cJSON *attributes;
    char *text; /* of the attributes, when they are whole */
} lii_draft;

/* Check the members that CreateFunction and UpdateFunctionConfiguration have in common, and those that only a new one
 * has; NULL: it is not new. 0, or -1. */
int lii_draft_check(lii_request *request, const struct cJSON *body, const lii_member *of_new);
/* Take them over, on top of what the function was; was NULL: it is new. The body loses what is kept as it came, and has
 * to be there until the end, which is due. */
li_status lii_draft_begin(const lii_request *request, struct cJSON *body, const li_function_info *was, lii_draft *draft,
                          li_error *err);
/* attributes into the spec, once all are set */
li_status lii_draft_close(const lii_request *request, lii_draft *draft, li_error *err);
void lii_draft_end(lii_draft *draft);
/* Whether a member of a configuration says what the engine knows itself, whatever a request or an attribute says. */
int lii_configuration_is_ours(const char *name);
/* The attributes of a function to be changed, ended by cJSON_Delete; NULL: no memory. */
struct cJSON *lii_attributes_of(li_engine *engine, const li_function_info *f);

/* ---- version.c */

/* Calls li_api.on_version, unless this is $LATEST. The caller must not hold li_api.changing. */
void lii_version_announce(const lii_request *request, const li_function_info *version);

/* ---- seal.c */

li_status lii_seal_add(const lii_request *request, struct cJSON *attributes); /* if a template has sent the request */
/* Errors: LI_E_DENIED a client may not give the function the attributes `after`; LI_E_NOMEM. */
li_status lii_seal_check(const lii_request *request, const li_function_info *function, const struct cJSON *after,
                         li_error *err);

/* ---- isolation.c */

extern const lii_member lii_tenancy_members[], lii_capacity_members[];
/* Sets the draft's flags, and adds the defaults of Managed Instances to the draft and to the body. was is NULL for a
 * new function. */
li_status lii_isolation_read(const lii_request *request, struct cJSON *body, const li_function_info *was,
                             lii_draft *draft, li_error *err);

/* ---- code_source.c */

typedef struct lii_upload {
    li_slice zip;     /* ptr NULL: the request names no package */
    lii_buf download; /* the caller finishes it, also after an error */
} lii_upload;
/* code has ZipFile, which is decoded in place, or names an object in S3, for which this waits. */
li_status lii_upload_read(const lii_request *request, struct cJSON *code, lii_upload *source, li_error *err);

/* ---- code_store.c */

/* The hash of a function's code as answers have it, of its attributes or of no bytes. */
void lii_code_sha256(li_engine *engine, const li_function_info *f, char out[48]);
/* Write where the code can be fetched. */
void lii_code_location(lii_request *request, const li_function_info *f, lii_json_writer *w);
/* Checks and stores a zip, and writes its hash. Errors have a text for the client. */
li_status lii_code_keep(const lii_request *request, li_slice zip, int is_dry, char hash[48], li_error *err);
/* The size of a stored package after it is unzipped, or 0 if it is unknown. Under the lock of changes. */
uint64_t lii_code_unzipped_size(li_api *api, const char *hash);
void lii_code_url(const lii_request *request, const char *hash, char *out, size_t size);
/* Answer a change of code, which has errors of its own. */
void lii_code_reply(lii_request *request, int32_t http, li_status status, const li_error *err);
/* Remove code that no function and no version has any more; under the lock of changes. */
void lii_code_sweep(li_api *api);
/* A change may have left code unused. It is removed now, or soon if there are many functions. Under the same lock. */
void lii_code_released(li_api *api);
void lii_code_fetched(li_api *api); /* a package was unpacked; without the lock */

/* ---- layer_index.c */

void lii_code_mark(li_api *api, const char *hash); /* somebody has it: for lii_code_sweep */
/* Takes li_api.changing, and reads what other servers have published. Returns -1 after it has sent an error. */
int lii_layers_lock(lii_request *request);
struct cJSON *lii_layer_version(const li_api *api, const char *name, const char *number); /* NULL: it does not exist */
/* Stores a version that was just added to li_api.layers or changed there, or with NULL that it was removed. */
li_status lii_layers_save(li_api *api, const char *name, const char *number, const struct cJSON *version, int is_new,
                          li_error *err);
/* Memory must follow the store, so a change that was not saved is undone. Copy the layer before the change; *copy is
 * NULL if it does not exist. After a failure, lii_layer_restore takes the copy and puts it back. Code that undoes its
 * change in another way calls lii_layers_save_undone. */
li_status lii_layer_copy(const li_api *api, const char *name, struct cJSON **copy, li_error *err);
void lii_layer_restore(li_api *api, const char *name, struct cJSON *copy);
void lii_layers_save_undone(li_api *api);
li_status lii_layers_refresh(li_api *api); /* in a cluster: reads them from the database again */
/* The name in NAME or in the ARN of a layer or version. Returns the version's number, or "". */
const char *lii_layer_name_in(const char *arn, char name[160]);
void lii_layer_arn(li_engine *engine, const char *name, const char *version, char out[340]);
li_status lii_layers_open(li_api *api); /* those of an earlier life; LI_E_CORRUPT and others: nobody knows them */
void lii_layers_mark(li_api *api);      /* their code */
/* Checks the layers in the attributes of a function, and sets their sizes. Under the lock of changes. */
li_status lii_layers_check(const lii_request *request, struct cJSON *attributes, li_error *err);
/* "" for an unknown layer. It takes li_api.changing */
li_status lii_layer_hash(li_api *api, const char *arn, char out[48]);

#endif
