/* os_streams.h - the standard streams of the process, which may be closed, full, or shared with other processes. */
#ifndef LII_BASE_OS_STREAMS_H
#define LII_BASE_OS_STREAMS_H

/* Opens /dev/null for reading in place of each closed descriptor from 0 to 2, so that writes to it still fail. Call it
 * before opening a descriptor, also through another library. Otherwise a database or a connection could become the
 * standard error, and receive whatever the process prints. */
void lii_os_streams_reserve(void);

/* Prints how many lines li_logger_stderr has dropped, if it has dropped any and the standard error has room now. */
void lii_os_stderr_report_dropped(void);

#endif
