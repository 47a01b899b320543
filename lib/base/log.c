/* log.c - one formatted line to the embedder's logger, with every byte that could break the line escaped. */
#include "base/log.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/random.h"
#include "base/utf8.h"

enum { SHORT = 1024,                     /* bytes of a message that needs no allocation */
       LONGEST = LII_LOG_LINE + SHORT,   /* the longest line of a function, with room for the name and the request ID before it */
       ESCAPED = 4 };                    /* bytes that one byte may become */

static const char truncated[] = " [truncated]";

/* 0: as it is. Control bytes of either range but the tab, and what is not UTF-8, are escaped one by one. */
static int needs_escape(const unsigned char *p, size_t len)
{
    return len == 0 || (p[0] < 0x20 && p[0] != '\t') || p[0] == 0x7F || (len == 2 && p[0] == 0xC2 && p[1] < 0xA0);
}

static size_t escape(const unsigned char *in, size_t n, char *out)
{
    size_t at = 0, i = 0, good, len;

    while (i < n) {
        len = lii_utf8_length(in + i, n - i, &good);
        if (needs_escape(in + i, len)) {
            out[at++] = '\\';
            out[at++] = 'x';
            lii_id_hex(in + i, 1, out + at);
            at += 2;
            i++;
            continue;
        }
        while (len-- > 0)
            out[at++] = (char)in[i++];
    }
    return at;
}

void lii_log(const li_logger *logger, int32_t level, const char *format, ...)
{
    enum { SLACK = 4 };          /* lii_utf8_cut looks at the bytes behind the limit */
    char small[SHORT + SLACK + ESCAPED * SHORT + sizeof truncated], *text = small, *block = NULL, *line;
    size_t len, kept, most = SHORT;
    va_list args;
    int n;

    if (logger == NULL || logger->ops == NULL || logger->ops->line == NULL)
        return;
    va_start(args, format);
    n = vsnprintf(text, SHORT + SLACK, format, args);
    va_end(args);
    if (n < 0)
        return;
    len = (size_t)n;
    kept = len < LONGEST ? len : LONGEST;
    if (len > SHORT)
        block = lii_alloc(&lii_malloc_allocator, kept + SLACK + ESCAPED * kept + sizeof truncated);
    if (block) {
        text = block;
        most = kept;
        va_start(args, format);
        vsnprintf(text, most + SLACK, format, args);
        va_end(args);
    }
    line = text + most + SLACK;
    kept = escape((const unsigned char *)text, lii_utf8_cut(text, len, most), line);
    if (len > most) {
        memcpy(line + kept, truncated, sizeof truncated);
        kept += sizeof truncated - 1;
    }
    logger->ops->line(logger->self, level, line, kept);
    lii_free(&lii_malloc_allocator, block);
}

/* Runtimes send a stack trace as one text, with carriage returns between its lines (REL-84). */
void lii_log_output(const li_logger *logger, const char *function, const char *request_id, const char *text, size_t len)
{
    const char *end = text + len, *at;
    size_t n;

    if (!logger || !logger->ops || (logger->ops->caps & LI_LOGGER_NO_HANDLERS))
        return;
    for (; text < end; text = at + (at < end)) {
        for (at = text; at < end && *at != '\n' && *at != '\r'; at++) {
        }
        for (; text < at; text += n) {
            n = lii_utf8_cut(text, (size_t)(at - text), LII_LOG_LINE);
            lii_log(logger, LI_LOG_INFO, "%s %s: %.*s", function, request_id, (int)n, text);
        }
    }
}
