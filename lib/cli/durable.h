/* durable.h - declarations that the files of `lambdainvoke durable` share: reading histories, and printing them to a
 * terminal. */
#ifndef CLI_DURABLE_H
#define CLI_DURABLE_H

#include <stdio.h>

#include "base/buf.h"
#include "json/scan.h"

/* A history, {"Events": [...]}, out of its pages: begin, add each, end. out is a new buffer, to be freed by the
 * caller. */
void cli_history_begin(lii_buf *out);
/* A page, an answer of GetDurableExecutionHistory; *next: the text from which the next one goes on, or type NONE. 0: it
 * is no such answer. */
int cli_history_add(lii_buf *out, lii_json_value page, lii_json_value *next);
/* next: where it goes on, if pages are missing. CLI_OK, or CLI_FAILED and a sentence on stderr. */
int cli_history_end(lii_buf *out, lii_json_value next);
/* The history in a file as people save it; out is to be freed in any case. CLI_OK, or CLI_FAILED and a sentence on
 * stderr. */
int cli_history_read(const char *path, lii_buf *out);

/* Print a history, {"Events": [...]}, as a time line of 80 columns. CLI_OK, or CLI_FAILED and a sentence on stderr. */
int cli_time_line(const char *history, size_t len);

/* Text for a terminal, which no name can steer; cut to so many columns, or filled up to them when width is negative. */
void cli_print_text(lii_json_value text, int width);
void cli_print_text_to(FILE *to, lii_json_value text, int width);
/* Prints an error on one line: its first and last line, each in up to this many columns. A single line loses its middle. */
void cli_print_ends(FILE *to, lii_json_value text, int width);
/* A long one: broken between words into so many lines at most, of which the first begins at column. Ends with a
 * newline. */
void cli_print_lines(lii_json_value text, int column, int most);
/* Signs that steer a terminal become question marks. */
void cli_tame(char *text);
void cli_print_time(double seconds); /* 2027-01-05 12:00:00 */

#endif
