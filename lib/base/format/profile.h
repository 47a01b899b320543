/* profile.h - reads the INI format of ~/.aws/credentials and ~/.aws/config. The AWS connector and the server use it.
 *
 * A text is a C string, and may have a byte order mark and CRLF line ends. Settings before the first header belong to
 * the section "". */
#ifndef LII_BASE_FORMAT_PROFILE_H
#define LII_BASE_FORMAT_PROFILE_H

#include <lambdainvoke/types.h>

enum { LII_PROFILE_NAME = 256 };

/* The last value of a setting in a section, such as "default" or "profile ci". It is empty if there is none. text may
 * be NULL. */
li_slice lii_profile_get(const char *text, const char *section, const char *name);
int lii_profile_exists(const char *text, const char *section);

typedef struct lii_profile_keys {
    char profile[LII_PROFILE_NAME];
    li_slice key, secret, token; /* they point into the text */
} lii_profile_keys;

/* Reads the access key of a section. Returns 1 if the section has an ID or a secret. */
int lii_profile_read_keys(const char *text, const char *section, lii_profile_keys *keys);
/* Reads the access key of the profile `wanted`, which may be NULL, or else of [default], or else of the first profile.
 * Returns 0 if that profile lacks the ID or the secret. */
int lii_profile_choose_keys(const char *text, const char *wanted, lii_profile_keys *keys);

#endif
