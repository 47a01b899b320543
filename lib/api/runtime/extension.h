/* extension.h - the extensions of an execution environment (INV-430 to 441).
 *
 * extension.c has their states, and holds back the end of the initialization and the next invocation until all of them
 * wait for an event. extension_request.c serves their requests. platform_event.c writes the platform events of the
 * Telemetry API. The lock of the runtimes guards all of it. */
#ifndef LII_API_RUNTIME_EXTENSION_H
#define LII_API_RUNTIME_EXTENSION_H

#include "api/runtime/runtime.h"
#include "json/write.h"

enum { LII_EXTENSION_NAME = 256 };

enum {
    LII_EXTENSION_STARTED, /* an external one that has not registered yet */
    LII_EXTENSION_REGISTERED,
    LII_EXTENSION_READY,    /* it has asked for its next event */
    LII_EXTENSION_RUNNING,  /* it has an INVOKE event */
    LII_EXTENSION_SHUTDOWN, /* it has the SHUTDOWN event */
    LII_EXTENSION_ENDED,
};

typedef struct lii_extension {
    struct lii_extension *next;
    li_runtime_request *parked; /* its `next`, which waits for an event */
    int32_t state;              /* LII_EXTENSION_* */
    uint8_t is_external, wants_invoke, wants_shutdown;
    char id[LI_ID_TEXT_SIZE]; /* "" until it has registered */
    char name[LII_EXTENSION_NAME];
} lii_extension;

/* The invocation whose platform.report is not written yet. */
typedef struct lii_open_report {
    uint64_t start_ns, memory_bytes;
    uint64_t deadline_ms; /* as lii_api_ticks_ms counts */
    const char *status;   /* NULL while the runtime works on it */
    char error_type[128];
    char id[LI_ID_TEXT_SIZE];       /* "": no report is due */
    char tenant[LI_TENANT_MAX + 1]; /* "": none */
} lii_open_report;

struct lii_extensions {
    li_extension_options options;
    lii_extension *first;
    li_runtime_request *outbox; /* responses that are ready, and are sent without the lock */
    unsigned n;
    uint8_t is_registration_told; /* options.registered has been called */
    uint8_t is_shutting_down;
    uint32_t memory_mb;
    uint64_t init_start_ns, init_ns;
    uint64_t shutdown_deadline_ms;
    const char *initialization;
    lii_open_report report;
    char version[LI_ID_TEXT_SIZE], handler[132];
    char failure_type[128], failure[400]; /* why an extension has ended the environment; "": none has */
};

/* Whether the functions below have anything to do. */
static inline int lii_has_extensions(const li_runtime *runtime)
{
    return runtime->extensions && runtime->extensions->first;
}

/* ---- extension.c */

lii_extensions *lii_extensions_get_locked(li_runtime *runtime); /* creates them on first use; NULL: out of memory */
lii_extension *lii_extension_add_locked(lii_extensions *all, li_slice name); /* NULL: out of memory */
/* Returns NULL if no extension has this name. `all` may be NULL. */
lii_extension *lii_extension_find_locked(const lii_extensions *all, const char *name);
void lii_extensions_free(lii_extensions *all);
int lii_extensions_are_ready_locked(const li_runtime *runtime); /* all of them wait for an event */
/* one has outlasted the timeout of the last invocation */
int lii_extensions_are_late_locked(const li_runtime *runtime);
void lii_extensions_invoke_locked(li_runtime *runtime, li_invocation *invocation);
/* Give the extension's waiting `next` the SHUTDOWN event. */
void lii_extension_shut_down_locked(li_runtime *runtime, lii_extension *extension);
void lii_extension_dismiss_locked(lii_extensions *all, lii_extension *extension, int32_t status, const char *type,
                                  const char *why);
void lii_extensions_over_locked(li_runtime *runtime); /* the internal ones end with their runtime */
/* End the environment because of an extension. Opens the lock. */
void lii_extensions_fail_unlock(li_runtime *runtime, const char *type, const char *message);
void lii_extensions_log_states_locked(li_runtime *runtime); /* the EXTENSION lines of an initialization that ends */
/* Send the responses that are ready, and tell the server if all external extensions have registered. Not under the
 * lock. */
void lii_extensions_flush(li_runtime *runtime);

/* ---- extension_request.c */

/* Returns 0 if the path is not one that extensions use. */
int lii_extension_read_head(li_runtime_request *request, const li_api_request *head, li_slice path);
void lii_extension_end(li_runtime_request *request); /* responds now, or when there is an event */

/* ---- platform_event.c */

void lii_platform_init_start_locked(li_runtime *runtime);
void lii_platform_extension_locked(li_runtime *runtime, const lii_extension *extension);
void lii_platform_init_end_locked(li_runtime *runtime, const char *status, const char *error_type);
void lii_platform_start_locked(li_runtime *runtime, li_invocation *invocation);
/* status is "success", "error", "failure" or "timeout". error_type may be NULL. */
void lii_platform_runtime_done_locked(li_runtime *runtime, const char *status, const char *error_type,
                                      size_t produced_bytes);
void lii_platform_report_locked(li_runtime *runtime); /* does nothing unless one is due */
void lii_platform_add_tracing(lii_json_writer *w, li_invocation *invocation);

#endif
