/* shop.h - the handlers that test_shop.c tests. */
#ifndef SHOP_H
#define SHOP_H

#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>
#include <stdlib.h>

static inline int32_t greet(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    return li_invocation_respond(invocation, "{\"hello\":\"world\"}", LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

static inline int32_t log_event(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    return li_invocation_log(invocation, event, len) == LI_OK ? LI_DONE : LI_FAILED;
}

static inline int32_t ship(li_invocation *invocation, const li_batch_record *order, void *user)
{
    const char *carrier = getenv("CARRIER");
    char line[100];

    (void)user;
    if (order->value.len == 0 || order->value.ptr[0] != '{')
        return li_batch_fail(invocation, order, "an order must be a JSON object");
    snprintf(line, sizeof line, "shipped by %s\n", carrier ? carrier : "post");
    return li_invocation_log(invocation, line, LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

#endif
