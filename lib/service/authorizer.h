/* authorizer.h - what the routes of an API need from the trigger of a Lambda authorizer: its cache, and a way to invoke
 * it. */
#ifndef LII_SERVICE_AUTHORIZER_H
#define LII_SERVICE_AUTHORIZER_H

#include "trigger/services.h"

extern const lii_trigger_kind lii_authorizer_kind;

/* The enabled authorizer with this ID in an API, with one more reference. NULL: there is none. */
li_trigger *lii_authorizer_find_locked(li_engine *engine, li_slice api, li_slice id);
/* An identity is the values of the identity sources, each followed by NUL. Returns 1 if a result for it is cached, and
 * appends it. */
int lii_authorizer_cached(const li_trigger *t, li_slice identity, lii_buf *result);
/* Invokes the function and caches its result. The occurrence is JSON with authorizer, apiId, methodArn, and the event
 * itself. The status that done gets is 200, 401, 403, 500 or 501, and the body is the function's result. */
li_status lii_authorizer_invoke(li_trigger *t, li_slice identity, li_slice occurrence, const lii_occurrence *request,
                                li_trigger_answered done, void *user);

#endif
