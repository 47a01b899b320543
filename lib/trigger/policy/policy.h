/* policy.h - statements of resource policies. */
#ifndef LII_TRIGGER_POLICY_POLICY_H
#define LII_TRIGGER_POLICY_POLICY_H

#include "trigger/registry/registry.h"

/* Texts lie behind; {NULL, 0}: not given. */
typedef struct lii_statement {
    struct lii_statement *next;
    li_slice id, principal, source_arn, source_account, token, json;
    int is_from_document;        /* of li_permission_put: only id and json are set */
    char texts[];
} lii_statement;

li_status lii_statement_check(li_permission *p, li_error *err);    /* measures its members, too */
void lii_statement_write(li_engine *engine, const char *name, const li_permission *p, lii_buf *out);
lii_statement *lii_statement_new(const li_allocator *allocator, const li_permission *given, li_slice json); /* NULL: no memory */
lii_statement *lii_statement_read(const li_allocator *allocator, lii_json_value json);   /* NULL: it is none, or no memory */
const char *lii_statement_warning(const lii_statement *s);

/* ---- policy.c */
li_status lii_policy_follow(void *engine, const li_store_change *change);    /* for lib/open.c */
/* What the resource policy says about an invocation by this service. function is any form of its name, with the qualifier. */
lii_iam_verdict lii_policy_judge(li_engine *engine, li_slice function, const char *principal, const char *source_arn,
                      li_slice token);
int lii_policies_are_loaded(li_engine *engine);      /* it tries to load them */

/* ---- document.c */

/* Checks a policy for the resource with this ARN, and returns its statements. The caller frees them, also after an error. */
li_status lii_document_read(const li_allocator *allocator, li_slice json, const char *arn, lii_statement **first, li_error *err);
lii_statement *lii_document_statement(const li_allocator *allocator, lii_json_value json);       /* NULL: out of memory */

/* A statement on its way into a policy. From begin, when that is LI_OK, to end no other change of a policy comes in between;
 * what is written to the store meanwhile is the caller's. Not under the registry's lock of triggers. */
enum { LII_POLICY_NAME_SIZE = 400 };
typedef struct lii_grant {
    struct policies *policies;
    lii_statement *statement;    /* NULL: the policy has it already, word for word */
    li_id revision;              /* the policy's next one */
    lii_buf json;                /* the statement's */
    lii_buf row;                 /* the policy's in the store, as it will be; empty: there is none to be written */
    int32_t is_again;            /* 1: a statement that is there, word for word, is fine */
    int32_t reserved;
    char name[LII_POLICY_NAME_SIZE];
} lii_grant;
li_status lii_grant_begin(lii_grant *g, li_engine *engine, li_slice function, li_slice qualifier, const li_permission *permission,
                          li_error *err);
int lii_grant_change(const lii_grant *g, li_store_change *change);   /* 0: nothing is to be written */
void lii_grant_end(lii_grant *g, int is_kept, li_permission_told told, void *user);

#endif
