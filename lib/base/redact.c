/* redact.c - removes the secrets of a URI from a message, for the libraries, the server and the command-line tool.
 *
 * The URIs that end up in messages are mostly malformed, so nothing here parses one. Each rule marks a span that could
 * be a secret, and the spans may overlap. Hiding too much is better than hiding too little. */
#include "base/redact.h"
#include "base/ascii.h"
#include "base/error.h"
#include "base/os.h"

#include <string.h>
#include <strings.h>

static const char mask[] = "***";

enum { MASK = sizeof mask - 1, CUT_WORD = 12 };

static int is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static int is_word_byte(char c)
{
    return lii_ascii_is_alnum(c) || (unsigned char)c >= 0x80;
}

static int is_name_byte(char c)
{
    return is_word_byte(c) || is_one_of(c, "._-+");
}

/* Returns the first index from at on whose byte is not in set. */
static size_t skip(li_slice s, size_t at, const char *set)
{
    while (at < s.len && is_one_of(s.ptr[at], set))
        at++;
    return at;
}

/* Returns the first index from at on whose byte is in set. */
static size_t find(li_slice s, size_t at, const char *set)
{
    while (at < s.len && !is_one_of(s.ptr[at], set))
        at++;
    return at;
}

static size_t end_of_name(li_slice s, size_t at)
{
    while (at < s.len && is_name_byte(s.ptr[at]))
        at++;
    return at;
}

/* ---- replacing one secret */

/* Compares without case, because host names are converted to lower case. A long word may have been truncated by a
 * format. */
static int has_word(li_slice secret, const char *word, size_t len, int is_last)
{
    size_t i;

    for (i = 0; i + len <= secret.len; i++) {
        int is_after_escape = i >= 3 && secret.ptr[i - 3] == '%';
        int begins_word = i == 0 || !is_word_byte(secret.ptr[i - 1]) || is_after_escape;
        int ends_word = i + len == secret.len || !is_word_byte(secret.ptr[i + len]);
        int may_be_truncated = is_last || len >= CUT_WORD;

        if (begins_word && (ends_word || may_be_truncated) && strncasecmp(secret.ptr + i, word, len) == 0)
            return 1;
    }
    return 0;
}

/* Whether text[at] is where a URI, a quotation or an assignment has its value. */
static int begins_value(const char *text, size_t at)
{
    if (at > 0 && is_one_of(text[at - 1], ":=\"'"))
        return 1;
    return at > 1 && text[at - 1] == ' ' && text[at - 2] == '=';
}

/* Returns how many bytes at text[at] show the secret. A secret without delimiters counts only where a URI or a
 * quotation would have it: otherwise the password "password" would give itself away in "*** authentication failed". */
static size_t shown_at(const char *text, size_t at, li_slice secret, int has_delimiter)
{
    size_t n = 0;
    int is_shown;

    if (at > 0 && is_word_byte(text[at - 1]) && is_word_byte(text[at]))
        return 0;
    while (n < secret.len && text[at + n] != '\0' && text[at + n] == secret.ptr[n])
        n++;
    is_shown = (n == secret.len && !is_word_byte(text[at + n])) || text[at + n] == '\0' || n >= CUT_WORD;
    if (is_shown && (has_delimiter || begins_value(text, at)))
        return n;
    for (n = 0; is_word_byte(text[at + n]);)
        n++;
    if (has_delimiter && n > 0 && has_word(secret, text + at, n, text[at + n] == '\0' && n > MASK))
        return n;
    return 0;
}

static void hide(char *text, size_t size, li_slice uri, size_t from, size_t to)
{
    li_slice secret = lii_piece(uri.ptr + from, to - from);
    int has_delimiter = find(secret, 0, "@/?#:,;&=[]' \t\r\n") < secret.len;
    size_t at = 0;
    size_t len = strlen(text);
    size_t n, rest;

    while (secret.len > 0 && at < len) {
        n = shown_at(text, at, secret, has_delimiter);
        if (n == 0) {
            at++;
        } else if (at + MASK >= size) {
            text[at] = '\0';
            return;
        } else {
            rest = len - at - n < size - 1 - at - MASK ? len - at - n : size - 1 - at - MASK;
            memmove(text + at + MASK, text + at + n, rest);
            memcpy(text + at, mask, MASK);
            at += MASK;
            len = at + rest;
            text[len] = '\0';
        }
    }
}

/* ---- finding the secrets */

/* Returns the index after "SCHEME://", or 0. The scheme may follow "NAME=". */
static size_t after_scheme(li_slice uri)
{
    const char *mark = lii_memmem(uri.ptr, uri.len, "://", 3);
    size_t end = mark ? (size_t)(mark - uri.ptr) : 0;
    size_t at = end;

    while (at > 0 && is_name_byte(uri.ptr[at - 1]))
        at--;
    if (mark && find(uri, 0, "@") > end && (at == 0 || is_one_of(uri.ptr[at - 1], "= \"'")))
        return end + 3;
    return 0;
}

/* The password ends at the last @. Without an @, "SCHEME://USER:PASSWORD" is recognized by a port that is not a
 * number. */
static void hide_password(char *text, size_t size, li_slice uri)
{
    size_t start = after_scheme(uri);
    size_t colon = find(uri, start, ":");
    size_t end = uri.len;

    while (end > colon && uri.ptr[end - 1] != '@')
        end--;
    if (end > colon) {
        hide(text, size, uri, colon + 1, end - 1);
    } else if (start > 0 && colon < find(uri, start, "/?[")) {
        end = skip(uri, colon + 1, "0123456789");
        if (end < uri.len && (end == colon + 1 || !is_one_of(uri.ptr[end], "/?,# ")))
            hide(text, size, uri, colon + 1, uri.len);
    }
}

static int contains(li_slice name, const char *part)
{
    size_t i;
    size_t len = strlen(part);

    for (i = 0; i + len <= name.len; i++)
        if (strncasecmp(name.ptr + i, part, len) == 0)
            return 1;
    return 0;
}

static int is_secret_name(li_slice name)
{
    static const char *const secrets[] = { "pass",       "pwd",       "secret", "token",     "key",
                                           "credential", "signature", "jaas",   "properties" };
    static const char *const harmless[] = { "file", "location", "sslkey", "secretsmanager" };
    size_t i;

    if (contains(name, "password"))
        return 1;
    for (i = 0; i < sizeof harmless / sizeof harmless[0]; i++)
        if (contains(name, harmless[i]))
            return 0;
    for (i = 0; i < sizeof secrets / sizeof secrets[0]; i++)
        if (contains(name, secrets[i]))
            return 1;
    return 0;
}

/* A value ends where the next NAME= begins, so that it can contain the separator. libpq's values can be quoted. */
static size_t end_of_value(li_slice uri, size_t at, const char *separators)
{
    size_t name, end;

    if (at < uri.len && uri.ptr[at] == '\'')
        for (at++; at < uri.len && uri.ptr[at] != '\''; at++)
            if (uri.ptr[at] == '\\' && at + 1 < uri.len)
                at++;
    for (at = find(uri, at, separators); at < uri.len; at = find(uri, name, separators)) {
        name = skip(uri, at, separators);
        end = skip(uri, end_of_name(uri, name), " ");
        if (end > name && end < uri.len && uri.ptr[end] == '=')
            break;
    }
    return at;
}

static void hide_parameters(char *text, size_t size, li_slice uri)
{
    size_t at = 0;
    size_t end, value;

    while (at < uri.len) {
        end = end_of_name(uri, at);
        value = end > at ? skip(uri, end, " ") : uri.len;
        if (value < uri.len && uri.ptr[value] == '=' && is_secret_name(lii_piece(uri.ptr + at, end - at))) {
            value = skip(uri, value + 1, " ");
            end = end_of_value(uri, value, at > 0 && is_one_of(uri.ptr[at - 1], "?&") ? "&" : " ;");
            hide(text, size, uri, value, end);
        }
        at = end + 1;
    }
}

void li_uri_redact(char *text, size_t size, const char *uri, size_t uri_len)
{
    if (!text || size == 0 || !uri)
        return;
    hide_parameters(text, size, lii_slice(uri, uri_len));
    hide_password(text, size, lii_slice(uri, uri_len));
}

li_status lii_redact_error(li_error *err, li_status status, li_slice uri)
{
    if (status == LI_OK || !lii_error_has_text(err))
        return status;
    /* a third-party part may not have filled them */
    err->text[sizeof err->text - 1] = err->subject[sizeof err->subject - 1] = '\0';
    li_uri_redact(err->text, sizeof err->text, uri.ptr, uri.len);
    li_uri_redact(err->subject, sizeof err->subject, uri.ptr, uri.len);
    return status;
}
