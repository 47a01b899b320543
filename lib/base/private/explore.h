/* explore.h - the faults of an explored test, for the packages. The Python and Go packages repeat these declarations. */
#ifndef LII_BASE_PRIVATE_EXPLORE_H
#define LII_BASE_PRIVATE_EXPLORE_H

#include <lambdainvoke/explore.h>
#include <lambdainvoke/invocation.h>
#include <lambdainvoke/source.h>

/* Pass the message of the test's failure before li_explorer_end, for the accepted findings that end with " => text". */
LI_API void li_private_explorer_message(li_explorer *explorer, const char *message);
/* The date for the clock of the current scenario, in a language whose handlers read the real clock. It is the wanted_ms
 * of the first call, and tokens then end with it. A token that does not fit at that date is replayed at its own. */
LI_API uint64_t li_private_explorer_start_ms(li_explorer *explorer, uint64_t wanted_ms);
/* Fill bytes with values that are the same in each scenario. Returns 0 if the handler is to get real random ones instead. */
LI_API int li_private_explorer_random(li_explorer *explorer, unsigned char *bytes, size_t n);
/* li_explore_call for an HTTP request that is not the AWS SDK's. host has no port, which may differ between runs. possible may
 * have LI_EXPLORE_CRASH, _ERROR, _DELAY and _LOST_RESPONSE. A method that only reads gets no fault. */
LI_API uint32_t li_private_explore_http(li_invocation *invocation, const char *method, const char *host,
                                        const char *where, uint32_t possible);
/* Choose and carry out the faults of a handler's call of an AWS SDK. Only one thread at a time may call this for an engine.
 *
 * A request has Service, Operation, Target (its path and query), Headers with names in lower case, and Body. Leave Body out if it
 * is a stream, and for S3 unless the method is POST. A response has Status, Headers and Body, which is text.
 * A message is a JSON object with one of these members:
 *   Announce  a request that the handler is about to make, once for each call. Only this message needs the invocation. Where is
 *             the line of the call. Possible has those of LI_EXPLORE_CRASH, _RESEND, _ERROR and _DELAY that the caller can carry
 *             out. IsReal says that the request may go to AWS itself.
 *             The reply has Fault. The caller carries out those four and LI_EXPLORE_PAUSE. For LI_EXPLORE_ERROR, the reply has
 *             Error with Code, Message and Status, and the same as a Response.
 *   Send      the request, each time that the caller would send it. Fault is that of the announcement.
 *   Response  to the last Request of the Exchange with that number. Its Status is 0 if there was none.
 * The reply to Send and Response is one of these:
 *   Exchange  and Request. Send the call's request, with the Operation, Headers and Body of Request if it has them, and pass the
 *             Response. With IsOwn, the request is the library's own: it skips the role and the test's fakes, and an error in
 *             sending it must not reach the handler. Such a request has the header x-lambdainvoke-own, and fires no trigger.
 *   Response  Give this to the SDK.
 *   nothing   Give the SDK the response to the last request without IsOwn. If there was none, send the call's request as it is.
 * Errors: LI_E_INVALID; LI_E_NOMEM; the writer's. */
LI_API li_status li_private_explore_sdk(li_engine *engine, li_invocation *invocation, const char *message,
                                        const li_writer *reply);
#define LII_OWN_REQUEST_HEADER "x-lambdainvoke-own"

#endif
