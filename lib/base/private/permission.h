/* permission.h - the private exports that check permissions and report other findings (api/findings.h). */
#ifndef LII_BASE_PRIVATE_PERMISSION_H
#define LII_BASE_PRIVATE_PERMISSION_H

#include <stdio.h>

#include <lambdainvoke/api.h>
#include <lambdainvoke/log.h>

struct li_runtimes;

/* The packages know a finding among the warnings by these words. */
#define LII_FINDING_WORDS "would fail on AWS"
#define LII_FINDING "This " LII_FINDING_WORDS ": "

/* The core: what a template says about a trigger, by its ID, or about a function URL. GRANTED passes policy.enforce, and
 * REFUSED fails without it. NONE removes the key. Errors: LI_E_NOMEM. */
enum { LII_VERDICT_NONE, LII_VERDICT_GRANTED, LII_VERDICT_REFUSED };
LI_API li_status li_private_verdict_put(li_engine *engine, const char *key, int verdict);
LI_API int li_private_verdict_get(li_engine *engine, const char *key);

enum { LII_URL_VERDICT_SIZE = 256 };
static inline void lii_url_verdict_key(char key[LII_URL_VERDICT_SIZE], const char *function, const char *qualifier)
{
    snprintf(key, LII_URL_VERDICT_SIZE, "url %.80s:%.140s", function, qualifier);
}

/* liblambdainvoke-api: the roles and policies of a stack. api/permission/permission.h describes the facts. */
#define LII_ANY_ROLE "any role"
#define LII_ANY_FUNCTION "any function"
#define LII_UNREAD_STACKS "unread stacks"
typedef struct li_private_roles li_private_roles;
typedef struct li_private_facts {
    const char *file; /* the name of the template, or "" */
    const char *json;
} li_private_facts;
/* The facts are copied. NULL: out of memory. */
LI_API li_private_roles *li_private_roles_new(li_engine *engine, const li_private_facts *templates, size_t n);
LI_API void li_private_roles_free(li_private_roles *roles);
/* Judge the needs of a template's call. The roles remember those that cannot be judged. api, which may be NULL, gets the
 * findings that are never enforced. Errors: LI_E_DENIED, and text has the finding; LI_E_NOMEM. */
LI_API li_status li_private_roles_check(li_private_roles *roles, struct li_api *api, const char *needs, char *text,
                                        size_t size);
enum { LII_ROLES_WARN, LII_ROLES_ENFORCE, LII_ROLES_ENFORCE_ALL };
/* From now on, the API checks calls against these roles, which it takes. They replace the owner's earlier ones, and any
 * that have one of their functions. roles may be NULL. */
LI_API void li_private_api_give_roles(struct li_api *api, const void *owner, li_private_roles *roles, int mode);
/* For the server: log the findings, and check each request that is signed with this key, which may be NULL. Call it before
 * the first request. */
LI_API void li_private_api_check_requests(struct li_api *api, const char *access_key, const li_logger *logger);
/* The API checks the presigned URLs in the responses of these runtimes. Call this again with NULL before you free it. */
LI_API void li_private_runtimes_check_responses(struct li_runtimes *runtimes, struct li_api *api);
/* The API knows the requests of a function by its AWS_SDK_UA_APP_ID: this, and the CRC-32 of its ARN as %08x. */
#define LII_APP_ID "lambdainvoke-"

#endif
