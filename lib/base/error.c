/* error.c - fill a caller's li_error, whatever version of it the caller has. */
#include "base/error.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/slice.h"
#include "base/utf8.h"

#define END_OF(member) (offsetof(li_error, member) + sizeof ((li_error *)NULL)->member)
#define HAS(err, member) (usable_size(err) >= END_OF(member))

/* Returns how many bytes of err may be written. A struct that was set to zero has no size, and counts as one that ends
 * with its text. */
static size_t usable_size(const li_error *err)
{
    if (!err || err->size > 4096)
        return 0;
    return err->size == 0 ? END_OF(text) : err->size;
}

int lii_error_has_text(const li_error *err)
{
    return HAS(err, text);
}

void lii_error_copy(li_error *err, const li_error *from)
{
    size_t size = usable_size(err);

    if (size > sizeof *from)
        size = sizeof *from;
    if (size > sizeof err->size)
        memcpy((char *)err + sizeof err->size, (const char *)from + sizeof err->size, size - sizeof err->size);
}

static void put_subject(li_error *err, const char *subject, size_t subject_len)
{
    size_t len = lii_len(subject, subject_len);

    len = lii_utf8_cut(subject, len, sizeof err->subject - 1);
    if (len > 0)
        memcpy(err->subject, subject, len);
    err->subject[len] = '\0';
}

static void put_text(li_error *err, const char *format, va_list args)
{
    char text[sizeof err->text + 4]; /* room to see where a sequence that is cut began */
    int n = vsnprintf(text, sizeof text, format, args);
    size_t len = n < 0 ? 0 : (size_t)n < sizeof text ? (size_t)n : sizeof text - 1;

    len = lii_utf8_cut(text, len, sizeof err->text - 1);
    memcpy(err->text, text, len);
    err->text[len] = '\0';
}

static li_status fill(li_error *err, li_status status, int32_t detail, const char *subject, size_t subject_len, const char *format,
                      va_list args)
{
    if (err == NULL)
        return status;
    if (HAS(err, status))
        err->status = status;
    if (HAS(err, detail))
        err->detail = detail;
    if (HAS(err, offset))
        err->offset = 0;
    if (HAS(err, line))
        err->line = 0;
    if (HAS(err, column))
        err->column = 0;
    if (HAS(err, subject))
        put_subject(err, subject, subject_len);
    if (HAS(err, text))
        put_text(err, format, args);
    return status;
}

li_status lii_fail(li_error *err, li_status status, int32_t detail, const char *subject, size_t subject_len,
                   const char *format, ...)
{
    va_list args;

    va_start(args, format);
    fill(err, status, detail, subject, subject_len, format, args);
    va_end(args);
    return status;
}

li_status lii_error(li_error *err, li_status status, int32_t detail, const char *subject, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    fill(err, status, detail, subject, LI_Z, format, args);
    va_end(args);
    return status;
}

void lii_fail_at(li_error *err, uint64_t offset, uint32_t line, uint32_t column)
{
    if (err == NULL || !HAS(err, column))
        return;
    err->offset = offset;
    err->line = line;
    err->column = column;
}

li_status lii_blame(li_error *err, li_status status, int32_t detail, li_slice subject, const char *format)
{
    return lii_fail(err, status, detail, subject.ptr, subject.len, format, LII_TEXT(subject));
}

li_status lii_failed(li_error *err, li_status status)
{
    return lii_error(err, status, LI_DETAIL_NONE, NULL, "%s", li_strerror(status));
}

li_status lii_backend_failed(li_error *err, li_status status, const char *call)
{
    if (status == LI_OK || !err || !HAS(err, text) || err->text[0])
        return status;
    return lii_error(err, status, LI_DETAIL_NONE, NULL, "%s failed: %s", call, li_strerror(status));
}

li_status lii_no_memory(li_error *err, const char *what)
{
    return lii_error(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, "out of memory while allocating %s", what);
}

li_status lii_is_null(li_error *err, const char *what)
{
    return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, "%s must not be NULL", what);
}
