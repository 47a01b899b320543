/* history.h - what the admin routes that read the invocation history share. invocation.c lists invocations,
 * invocation_detail.c shows one and runs it again, and link.c finds the connections between functions and resources. */
#ifndef LII_API_ADMIN_HISTORY_H
#define LII_API_ADMIN_HISTORY_H

#include "api/request.h"

/* The value of a key such as "Root=" in a trace header; empty if it has none. All invocations of a request have the
 * same Root. The Parent of an invocation's own trace is unique, and is found again in the parent_trace of everything
 * that it causes. */
static inline li_slice lii_trace_field(const char *trace, const char *key)
{
    size_t n = strlen(key);

    while (*trace && strncmp(trace, key, n) != 0) {
        trace += strcspn(trace, ";");
        if (*trace == ';')
            trace++;
    }
    if (*trace)
        return lii_piece(trace + n, strcspn(trace + n, ";"));
    return LII_S("");
}

/* Write a payload as the string `name`, and its size before truncation as NAMEBytes. */
void lii_history_write_payload(lii_json_writer *w, const char *name, const li_history_entry *entry);

#endif
