/* log.h - lines on standard error for whoever runs the server. */
#ifndef LOG_H
#define LOG_H

#include <lambdainvoke/log.h>

/* For who works on functions: what LI_LOG_INFO has, and what the functions say, as `NAME | text`. */
enum { LOG_PROJECT = 100 };

/* Say from now on what is of this level (LI_LOG_*, LOG_PROJECT) or more important, as text or as a JSON object a line. */
void log_open(int level, int is_json);
/* One line. It is left out when there are too many, which a later line then says; a slow reader is waited for only briefly. */
void log_line(int level, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* For an engine. What its handlers say is for LI_LOG_DEBUG. */
const li_logger *log_of_engine(void);

#endif
