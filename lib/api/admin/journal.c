/* journal.c - the engine's journal, a line a thing that happened. */
#include <stdlib.h>
#include <string.h>

#include "api/request.h"

static void add_line(void *user, const li_journal_line *line)
{
    char text[1024];
    size_t n = li_journal_format(line, text, sizeof text);

    lii_buf_add(user, text, n < sizeof text ? n : sizeof text - 1);
    lii_buf_add_byte(user, '\n');
}

static void get_journal(lii_request *request)
{
    char since[32] = "0";

    if (lii_request_query(request, "since", since, sizeof since) < 0 || strspn(since, "0123456789") != strlen(since)) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User", "The parameter since must be a journal line number");
        return;
    }
    li_journal_each(request->engine, strtoull(since, NULL, 10), add_line, &request->out);
    lii_reply_raw(request, 200, "application/x-ndjson", request->out.len ? request->out.data : "", request->out.len);
}

const lii_route lii_journal_routes[] = {
    { "GET", "/_lambdainvoke/journal", "journal", get_journal, LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};
