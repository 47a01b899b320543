/* call.h - a caller waits for its answer, or is called back with it.
 *
 * wait_fast.c takes a call that asks for nothing but the answer; wait.c handles every other one that waits; begin.c has those
 * that are called back. They share the steps below: read the options, check the payload, get an environment, run. No lock is
 * held while the handler runs. */
#ifndef LII_ENGINE_CALL_CALL_H
#define LII_ENGINE_CALL_CALL_H

#include "engine/environment/environment.h"

/* What a call asks for beside the answer, as one word; 0: nothing. */
static inline uint64_t lii_call_asks(const li_invoke_options *o)
{
    return (uint64_t)(uintptr_t)o->qualifier.ptr | (uint64_t)(uintptr_t)o->idempotency_key.ptr |
           (uint64_t)(uintptr_t)o->trace.ptr | (uint64_t)(uintptr_t)o->client_context.ptr | (uint64_t)(uintptr_t)o->tenant.ptr |
           ((uint32_t)o->type ^ LI_REQUEST_RESPONSE) | ((uint32_t)o->log_type ^ LI_LOG_TYPE_NONE) | o->delay_ms |
           (uint64_t)(uintptr_t)o->unique_key.ptr | (uint64_t)(uintptr_t)o->order_key.ptr |
           (o->flags & ~(uint32_t)LI_INVOKE_TRUSTED);
}

/* The general way of a call that waits, for what the fast path does not take: by a handle, or by a name in any form. */
li_status lii_wait_by_handle(li_function *function, const char *payload, size_t payload_len,
                             const li_invoke_options *options, li_invoke_result *result, li_error *err);
li_status lii_wait_by_name(li_engine *engine, const char *name, size_t name_len, const char *payload, size_t payload_len,
                           const li_invoke_options *options, li_invoke_result *result, li_error *err);
/* Bring a call to its end whose handler has returned: wait if it is pending. */
li_status lii_call_returned(li_invocation *invocation, int32_t verdict, li_invoke_result *result, li_error *err);

/* Options as this library knows them: the given ones where they are, or read into storage. */
li_status lii_call_options(li_invoke_options *storage, const li_invoke_options *given, const li_invoke_options **out,
                           li_error *err);
li_status lii_call_check(li_engine *engine, const li_invoke_options *options, li_error *err); /* what they ask for */
/* Check the payload for what the function is now: size, JSON, and its state (lii_payload_check). Then check the tenant. */
li_status lii_call_payload(li_engine *engine, li_function *function, const char *qualifier, const char **payload, size_t *len,
                           const li_invoke_options *options, li_error *err);
/* *caller: the invocation that this thread is inside, or NULL. LI_E_DEPTH: there are too many of them. */
li_status lii_call_depth(li_engine *engine, li_invocation **caller, li_error *err);
/* A call of a durable function needs no environment, which is given back; env NULL: there was none to be had. Its answer is the end of the
 * execution that it begins, by engine->turns->call. */
int lii_call_is_execution(li_function *function, lii_env *env, const li_invoke_options *options);
/* Count and report a call that got no environment, and return its status with the text. */
li_status lii_call_throttled(li_function *function, const char *qualifier, li_status status, int32_t detail, li_error *err);
/* Copy what a call borrows, for an invocation that outlives it. */
li_status lii_call_own_input(li_invocation *invocation, const char *payload, size_t len, const li_invoke_options *options,
                             const char *qualifier);
void lii_call_want(li_invocation *invocation, const li_invoke_options *options);

#endif
