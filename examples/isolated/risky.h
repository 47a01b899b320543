/* risky.h - the handler that service.c runs in child processes. */
#ifndef RISKY_H
#define RISKY_H

#include <lambdainvoke/lambdainvoke.h>

int32_t risky(li_invocation *job, void *environment, void *user);

#endif
