/* sdk.h - the faults of a handler's SDK calls in an explored test, for the Python, Node.js and Go packages
 * (li_private_explore_sdk). A package sends the requests and waits, and this folder decides everything else.
 *
 * calls.c says which faults a call can have, and asks the explorer. exchange.c then leads each sending of the call
 * through its steps. partial.c rewrites batch calls, stale.c makes reads of DynamoDB stale, and request.c reads and
 * writes the messages. JSON is never parsed into a tree, so each value goes on byte for byte. */
#ifndef LII_EXPLORE_SDK_H
#define LII_EXPLORE_SDK_H

#include "base/private.h"
#include "base/slice.h"
#include "base/table.h"
#include "engine/extend.h"
#include "json/scan.h"
#include "json/write.h"

#define LII_INJECTED " (injected by lambdainvoke)" /* ends the message of an error */

enum { LII_STALE_TRIES_MAX = 25 }; /* the writes that a stale read undoes */

typedef struct lii_sdk_request {
    char service[64];
    char operation[96];
    lii_json_value headers; /* in the message */
    lii_buf target;         /* this and body end with a NUL, which len does not count */
    lii_buf body;
    lii_json_value input; /* the body, if it is a JSON object */
    int is_form;
} lii_sdk_request;

typedef struct lii_sdk_response {
    int64_t status;
    lii_json_value headers;
    lii_buf body;          /* ends with a NUL, which len does not count */
    lii_json_value output; /* the body, if it is a JSON object */
} lii_sdk_response;

/* A handler's write of one item to DynamoDB. The last three members are empty until a scenario needs them. */
typedef struct lii_item_write {
    uint64_t at_ms;
    lii_buf table; /* all of these are JSON */
    lii_buf item;  /* as in the request: the whole item, or its key */
    lii_buf key;
    lii_buf before; /* null: there was no item */
    lii_buf after;
} lii_item_write;

/* What an engine remembers. */
typedef struct lii_sdk_state {
    li_engine *engine;
    lii_buf writes;      /* of lii_item_write *, oldest first */
    lii_table responses; /* by idempotency token */
    lii_table exchanges; /* by number */
    int64_t n_exchanges;
} lii_sdk_state;

typedef struct lii_exchange lii_exchange;
typedef void (*lii_exchange_step)(lii_exchange *e, const lii_sdk_response *response);

/* One sending of a call. Each step either asks for a request and names the next step, or ends the exchange. */
struct lii_exchange {
    int64_t number;
    lii_sdk_state *state;
    lii_buf message; /* the request points into it */
    lii_sdk_request request;
    uint32_t fault;
    lii_exchange_step next; /* NULL: it has ended */
    lii_buf *reply;         /* of the current message */
    lii_buf result;         /* the members of the last reply, once they are known */
    /* stale.c */
    size_t first_write, end_write, at_write; /* indexes of state->writes */
    uint32_t n_tries;
    size_t undone[LII_STALE_TRIES_MAX]; /* indexes of the writes to restore, newest first */
    uint32_t n_undone;
    void (*after_images)(lii_exchange *e);
    lii_buf fresh; /* the items of the read's true response */
};

/* ---- request.c */

/* Both must be followed by their fini, and return 0 if memory has run out. */
int lii_sdk_request_read(lii_sdk_request *r, lii_json_value request);
int lii_sdk_response_read(lii_sdk_response *r, lii_json_value response);
void lii_sdk_request_fini(lii_sdk_request *r);
int lii_sdk_is(const lii_sdk_request *r, const char *service, const char *operations); /* separated by spaces */
int lii_sdk_only_reads(const char *operation);
/* Appends a text that identifies the request's idempotency token. Returns 0 if it has none. key may be NULL. */
int lii_sdk_find_token(const lii_sdk_request *r, lii_buf *key);
/* Takes the next pair of a form or a query from *rest. Returns 0 at the end. */
int lii_sdk_next_pair(li_slice *rest, li_slice *name, li_slice *value);
/* Appends { and the members of an object, each with a comma after it, except those with the given names. */
void lii_sdk_open_without(lii_buf *out, lii_json_value object, const char *names);
void lii_sdk_add_string(lii_buf *out, li_slice text);
/* Appends the member Response. headers are more of them, as members of an object; old ones may have the type NONE. */
void lii_sdk_write_response(lii_buf *out, int64_t status, lii_json_value old_headers, const char *headers,
                            const lii_buf *body);

static inline void lii_sdk_add_value(lii_buf *out, lii_json_value value)
{
    lii_buf_add(out, value.ptr, value.len);
}

static inline lii_json_value lii_sdk_no_value(void)
{
    return (lii_json_value){ NULL, 0, LII_JSON_NONE };
}

/* ---- calls.c */

const char *lii_sdk_throttling_code(const lii_sdk_request *r);
/* Appends the members of the reply to Announce. */
li_status lii_sdk_announce(lii_sdk_state *state, li_invocation *invocation, lii_json_value message, lii_buf *out);

/* ---- exchange.c */

/* Ask for a request of our own to the call's endpoint. */
void lii_exchange_ask(lii_exchange *e, const char *operation, const lii_buf *body, lii_exchange_step next);
void lii_exchange_ask_call(lii_exchange *e, lii_exchange_step next); /* for the call's own request */
void lii_exchange_end(lii_exchange *e);                              /* with its result */

/* ---- partial.c */

uint32_t lii_partial_fault(const lii_sdk_request *r); /* the one that this request allows, or 0 */
/* Appends the Response of LII_EXPLORE_CANCELLED or LII_EXPLORE_FUNCTION_ERROR. */
void lii_partial_refuse(const lii_sdk_request *r, uint32_t fault, lii_buf *out);
/* The body without its last entry. It stays empty if that was the only one. */
void lii_partial_write_rest(const lii_sdk_request *r, lii_buf *body);
/* The body of the response, with the last entry as a failed one. */
void lii_partial_amend(const lii_sdk_request *r, const lii_sdk_response *response, lii_buf *body);

/* ---- stale.c */

uint32_t lii_stale_faults(const lii_sdk_state *state, const lii_sdk_request *r); /* those that the request allows */
/* Remembers the items that the exchange's request writes. Returns whether their images must be read. */
int lii_stale_note_writes(lii_exchange *e);
/* Reads those items. The first call of an exchange gives their images before the write, and the second those after it. */
void lii_stale_read_images(lii_exchange *e, void (*then)(lii_exchange *e));
void lii_stale_read(lii_exchange *e);
void lii_stale_free(lii_sdk_state *state);

#endif
