/* log.h - get the messages of the library itself.
 *
 * Without a logger, an engine on a real clock prints only lost work to the standard error (REL-41), such as an event or job that
 * fails for good, a discarded record, or what is still in memory when the engine ends. It prints at most one line a second for each
 * kind, and counts the others. A consumer also prints its warnings (consume.h). A logger whose ops is NULL turns all of that off.
 *
 * LI_LOG_WARN is what an operator has to know: an event did not succeed or cannot be read, the queue refuses events or takes them
 * again, a trigger does not do what it says. LI_LOG_INFO has the lines of handlers, and what a queue says when it is opened. */
#ifndef LAMBDAINVOKE_LOG_H
#define LAMBDAINVOKE_LOG_H

#include <lambdainvoke/status.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { LI_LOG_ERROR = 1, LI_LOG_WARN = 2, LI_LOG_INFO = 3, LI_LOG_DEBUG = 4 };

enum { LI_LOGGER_NO_HANDLERS = 1 }; /* caps: the logger does not want function logs, so they are not produced */
/* caps: also report every failed invocation with its cause, at LI_LOG_ERROR, and every throttled synchronous invocation, at
 * LI_LOG_WARN. The cause includes the error message of the handler. A consumer's failures are warnings, at a limited rate */
enum { LI_LOGGER_FAILURES = 2 };

/* One event is one line: text has no line end; control bytes and invalid UTF-8 come escaped (REL-84). A line of a handler that has more
 * than 256 KB arrives as several lines. Any other message is cut at about that size, and then ends in "[truncated]".
 * A handler's error message loses its middle instead.
 * Any thread, many at once; must not call the engine. */
typedef struct li_logger_ops {
    size_t size;
    uint32_t version; /* 1 */
    uint32_t caps;    /* LI_LOGGER_* */
    const char *name;
    void (*line)(void *self, int32_t level, const char *text, size_t text_len); /* required */
} li_logger_ops;

typedef struct li_logger {
    const li_logger_ops *ops; /* static; NULL: silent */
    void *self;
} li_logger;

/* A logger that prints warnings, errors and the cause of each failed attempt to standard error. It is never freed.
 * It writes to descriptor 2 without stdio, raises no signal, and does not wait for the reader, except on Windows and WebAssembly.
 * It drops the lines that a pipe, socket or terminal has no room for, and prints their number when there is room again. Threads: any. */
LI_API const li_logger *li_logger_stderr(void);

/* The logger of the engine's options, for executors and other libraries that report through it; may be NULL. Threads: any. */
LI_API const li_logger *li_engine_get_logger(const li_engine *engine);

#ifdef __cplusplus
}
#endif
#endif
