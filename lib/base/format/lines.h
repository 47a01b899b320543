/* lines.h - what a queue and its store hold as JSON lines, the same from every backend: {"event":{…}} and
 * {"setting":{…}}. Bytes that are no UTF-8 are base64, under a name that says so. */
#ifndef LII_BASE_FORMAT_LINES_H
#define LII_BASE_FORMAT_LINES_H

#include <lambdainvoke/queue.h>

#include "base/buf.h"

/* The table of a store in which `lambdainvoke queue import` notes what it has brought: it is left out of exports. */
#define LII_LINES_IMPORTED "imported"

typedef struct lii_line_event {
    const li_event_header *header;
    uint64_t sequence;
    li_slice lane;       /* its name */
    const char *payload; /* as long as the header says */
    const char *tail;
    li_slice record; /* ptr NULL: it has no outcome */
    int32_t outcome;
    uint32_t reserved;
} lii_line_event;

/* In place of what the buffer holds, with a newline at the end. */
li_status lii_line_event_write(lii_buf *line, const lii_line_event *event);
li_status lii_line_setting_write(lii_buf *line, li_slice table, li_slice key, li_slice value);

#endif
