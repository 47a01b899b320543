/* proxy.h - what proxy.c, proxies.c, triggers.c and forward.c share to let ministack invoke the server's functions. */
#ifndef SERVER_COMMON_PROXY_H
#define SERVER_COMMON_PROXY_H

#include "server/common/common.h"

/* ---- proxy.c: calls to ministack, which wait for its response. LI_E_IO and LI_E_TIMEOUT: it did not respond. */

/* Errors: LI_E_NOTSUP the emulator is not a ministack that has Lambda. */
li_status proxy_probe(const server_context *context, li_error *err);
/* Calls visit with the name of each proxy that leads to this server. */
li_status proxy_each(const server_context *context, void (*visit)(const char *name), li_error *err);
/* Errors: LI_E_NOT_FOUND ministack has no function of this name. */
li_status proxy_check(const server_context *context, const char *name, li_error *err);
/* Creates or updates a proxy. qualifiers is an array with the names of the function's versions and aliases.
 * A proxy that the user has made stays as it is.
 * Errors: LI_E_CONFLICT ministack has another function of this name; LI_E_VALIDATION it has another account ID. */
li_status proxy_put(const server_context *context, const char *name, const cJSON *qualifiers, li_error *err);
/* Deletes the function of this name only if it is a proxy that leads to this server. */
li_status proxy_delete(const server_context *context, const char *name, li_error *err);

/* ---- proxies.c */

typedef struct proxies_job {
    struct proxies_job *next;
    void (*run)(struct proxies_job *job); /* it frees the job */
} proxies_job;

/* Runs the job on the thread of the proxies, after the update that proxies_update has asked for. Needs --emulator. */
void proxies_post(proxies_job *job);
/* Only within a job. Updates the proxy of a function, and returns why the emulator cannot invoke it, or NULL. */
const char *proxies_prepare(const char *name);

/* ---- triggers.c */

/* Whether the request may create a trigger or start a state machine, and therefore needs the proxies. */
int triggers_are_in(const char *service, const li_api_request *request);
/* Warns of the triggers in such a request that cannot work. If has_proxies is 1, it must be called within a job. */
void triggers_check_request(const server_context *context, const char *service, const li_api_request *request,
                            int has_proxies);

#endif
