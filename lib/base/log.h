/* log.h - one line to the embedder's logger, escaped. */
#ifndef LII_BASE_LOG_H
#define LII_BASE_LOG_H

#include <lambdainvoke/log.h>

enum { LII_LOG_LINE = 262144 };  /* bytes of one line that a function prints */

/* In all of these, logger may be NULL or empty. */
void lii_log(const li_logger *logger, int32_t level, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Pass on the output of a function line by line, as "FUNCTION REQUEST-ID: LINE". */
void lii_log_output(const li_logger *logger, const char *function, const char *request_id, const char *text, size_t len);

/* The logger if it has asked for failed invocations (LI_LOGGER_FAILURES), and NULL otherwise. */
static inline const li_logger *lii_failure_logger(const li_logger *logger)
{
    return logger && logger->ops && (logger->ops->caps & LI_LOGGER_FAILURES) ? logger : NULL;
}

#endif
