/* error.h - fill the caller's li_error and return its status in one line. */
#ifndef LII_BASE_ERROR_H
#define LII_BASE_ERROR_H

#include <lambdainvoke/status.h>

/* err may be NULL. subject (len may be LI_Z, ptr NULL) is cut to fit; the text is formatted, cut, and always ends in NUL.
 * Only members within err->size are written; a size of 0 stands for the members up to text. Returns status. */
li_status lii_fail(li_error *err, li_status status, int32_t detail, const char *subject, size_t subject_len,
                   const char *format, ...) __attribute__((format(printf, 6, 7)));

/* The same with a subject that ends in NUL; NULL: there is none. */
li_status lii_error(li_error *err, li_status status, int32_t detail, const char *subject, const char *format, ...)
    __attribute__((format(printf, 5, 6)));

/* Of a subject that the format names, with its one "%.*s". */
li_status lii_blame(li_error *err, li_status status, int32_t detail, li_slice subject, const char *format);

/* Passes one of our own errors on to the caller. err may be NULL, and keeps its size. */
void lii_error_copy(li_error *err, const li_error *from);
/* Returns 1 if err is not NULL, and has all members up to its text. */
int lii_error_has_text(const li_error *err);

/* With the text that the status has by itself. */
li_status lii_failed(li_error *err, li_status status);
/* Returns the status of a backend's call. After an error, it names the call in err if err has no text. */
li_status lii_backend_failed(li_error *err, li_status status, const char *call);

/* Where it is: after a lii_fail about a text. Lines and columns begin with 1; 0: there are none. */
void lii_fail_at(li_error *err, uint64_t offset, uint32_t line, uint32_t column);

/* LI_E_NOMEM: "no memory for WHAT". */
li_status lii_no_memory(li_error *err, const char *what);
/* LI_E_INVALID, of arguments that may not be NULL: "WHAT is NULL", as "engine or id". */
li_status lii_is_null(li_error *err, const char *what);

/* One argument of that format for text that does not end in NUL: "%.*s", LII_TEXT(slice). */
#define LII_TEXT(s) (int)((s).len > 200 ? 200 : (s).len), ((s).ptr ? (s).ptr : "")

#endif
