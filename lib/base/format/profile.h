/* profile.h - reads the INI format of ~/.aws/credentials and ~/.aws/config. The AWS connector and the server use it.
 *
 * It follows Python's configparser, which boto3 uses: names have any letter case, lines end in LF, CRLF or CR, Unicode
 * white space is stripped, and all sections inherit from [DEFAULT]. It also accepts settings before the first header,
 * which belong to the section "". A text is a C string as lii_file_read_text returns it, and may be NULL. */
#ifndef LII_BASE_FORMAT_PROFILE_H
#define LII_BASE_FORMAT_PROFILE_H

#include <lambdainvoke/types.h>

enum { LII_PROFILE_NAME = 256 };

typedef struct lii_profile_reader {
    const char *at;
    unsigned line;
    char section[LII_PROFILE_NAME];
    int is_header;
    li_slice name, value; /* value.ptr is NULL for a header, and for a line without = or : */
    li_slice block;       /* for a nested setting, the name of the one above it, such as s3; otherwise empty */
    int is_continuation;  /* it is indented below a setting that has a value, to which boto3 would append it */
    struct {
        li_slice name, value;
        size_t indent;
    } outer; /* the last setting that was not nested */
} lii_profile_reader;

void lii_profile_begin(lii_profile_reader *r, const char *text);
int lii_profile_next(lii_profile_reader *r); /* moves to the next line that is no comment; 0: the text has ended */
int lii_profile_is(const lii_profile_reader *r, const char *name); /* the line sets this name, and is not nested */
li_slice lii_profile_first_word(li_slice value); /* keys have no spaces, so the rest of their line is a comment */

/* Finds what boto3 refuses in a section, or reads differently. Returns NULL, or what is wrong. */
const char *lii_profile_check(const char *text, const char *section, unsigned *line);

/* The line of a section's header, such as "default" or "profile ci", or 0 if there is none. */
unsigned lii_profile_find(const char *text, const char *section);
/* The last value of a setting. block is NULL unless the setting is nested. ptr is NULL if there is no such setting. */
li_slice lii_profile_get(const char *text, const char *section, const char *block, const char *name);

typedef struct lii_profile_keys {
    char profile[LII_PROFILE_NAME];
    li_slice key, secret, token; /* they point into the text */
} lii_profile_keys;

/* Reads the access key of a section. Returns 1 if the section has an ID or a secret, even an empty one. */
int lii_profile_read_keys(const char *text, const char *section, lii_profile_keys *keys);
/* Reads the access key of the profile `wanted`, which may be NULL, or else of [default], or else of the first profile.
 * Returns 0 if that profile lacks the ID or the secret. */
int lii_profile_choose_keys(const char *text, const char *wanted, lii_profile_keys *keys);

#endif
