/* profile.c - implements profile.h. Each function scans the text once, and allocates nothing. */
#include "base/format/profile.h"

#include <stdio.h>
#include <strings.h>

#include "base/slice.h"
#include "base/utf8.h"

static li_slice trim(const char *begin, const char *end)
{
    const char *last;

    while (begin < end && lii_utf8_space(begin) > 0)
        begin += lii_utf8_space(begin);
    for (last = begin; last < end; last++) {
        const char *after = last;

        while (after < end && lii_utf8_space(after) > 0)
            after += lii_utf8_space(after);
        if (after >= end)
            break;
        last = after;
    }
    return lii_piece(begin, (size_t)(last - begin));
}

void lii_profile_begin(lii_profile_reader *r, const char *text)
{
    memset(r, 0, sizeof *r);
    r->at = text ? text : "";
}

/* [ profile   "my name" ] becomes: profile my name */
static void read_header(lii_profile_reader *r, li_slice line)
{
    const char *end = memchr(line.ptr, ']', line.len);
    li_slice name = trim(line.ptr + 1, end ? end : line.ptr + line.len);
    size_t i;
    size_t n = 0;

    for (i = 0; i < name.len && n + 1 < sizeof r->section; i++) {
        char c = name.ptr[i] == '\t' ? ' ' : name.ptr[i];
        int is_quote = c == '"' || c == '\'';
        int is_second_space = c == ' ' && n > 0 && r->section[n - 1] == ' ';

        if (!is_quote && !is_second_space)
            r->section[n++] = c;
    }
    r->section[n] = '\0';
    r->outer.name.len = 0;
}

static void read_setting(lii_profile_reader *r, li_slice line, size_t indent)
{
    const char *mark = line.ptr + strcspn(line.ptr, "=:\r\n");
    int is_indented = r->outer.name.len > 0 && indent > r->outer.indent;

    if (*mark == '=' || *mark == ':') {
        r->name = trim(line.ptr, mark);
        r->value = trim(mark + 1, line.ptr + line.len);
    }
    if (is_indented && r->outer.value.len == 0) {
        r->block = r->outer.name;
        return;
    }
    r->is_continuation = is_indented;
    r->outer.name = r->name;
    r->outer.value = r->value;
    r->outer.indent = indent;
}

int lii_profile_next(lii_profile_reader *r)
{
    while (*r->at) {
        const char *begin = r->at;
        const char *end = begin + strcspn(begin, "\r\n");
        li_slice line = trim(begin, end);

        r->at = *end == '\0' ? end : end + 1;
        if (end[0] == '\r' && end[1] == '\n')
            r->at++;
        r->line++;
        if (line.len == 0 || strchr("#;", line.ptr[0]))
            continue;
        r->name = r->value = r->block = (li_slice){ NULL, 0 };
        r->is_continuation = 0;
        r->is_header = line.ptr[0] == '[';
        if (r->is_header)
            read_header(r, line);
        else
            read_setting(r, line, (size_t)(line.ptr - begin));
        return 1;
    }
    return 0;
}

int lii_profile_is(const lii_profile_reader *r, const char *name)
{
    return r->block.len == 0 && lii_slice_equal_nocase(r->name, lii_slice(name, LI_Z));
}

li_slice lii_profile_first_word(li_slice value)
{
    size_t len = 0;

    while (len < value.len && lii_utf8_space(value.ptr + len) == 0)
        len++;
    value.len = len;
    return value;
}

/* ---- checks */

/* A name with an invisible character would be ignored like any unknown one. */
static const char *check_setting(const lii_profile_reader *r)
{
    size_t i;

    if (r->is_continuation)
        return "this line is indented, so boto3 appends it to the value above; remove the indentation";
    if (r->name.len == 0)
        return "expected NAME = VALUE";
    for (i = 0; i < r->name.len; i++)
        if ((unsigned char)r->name.ptr[i] > 127)
            return "the name contains a character that is not ASCII, which may be invisible; type it again";
    return NULL;
}

const char *lii_profile_check(const char *text, const char *section, unsigned *line)
{
    enum { NAMES_MAX = 100 };
    li_slice names[NAMES_MAX];
    size_t n_names = 0;
    int has_header = 0;
    lii_profile_reader r;
    size_t i;

    for (lii_profile_begin(&r, text); lii_profile_next(&r);) {
        const char *why;

        *line = r.line;
        if (!r.section[0])
            return "expected a section header such as [default]";
        if (strcmp(r.section, section) != 0)
            continue;
        if (r.is_header && has_header)
            return "this section appears twice; merge the two";
        has_header = 1;
        why = r.is_header ? NULL : check_setting(&r);
        if (why)
            return why;
        if (r.is_header || r.block.len > 0)
            continue;
        for (i = 0; i < n_names; i++)
            if (lii_slice_equal_nocase(names[i], r.name))
                return "this setting appears twice in its section; remove one";
        if (n_names < NAMES_MAX)
            names[n_names++] = r.name;
    }
    return NULL;
}

/* ---- lookups */

unsigned lii_profile_find(const char *text, const char *section)
{
    lii_profile_reader r;

    for (lii_profile_begin(&r, text); lii_profile_next(&r);)
        if (strcmp(r.section, section) == 0)
            return r.line;
    return 0;
}

li_slice lii_profile_get(const char *text, const char *section, const char *block, const char *name)
{
    li_slice value = { NULL, 0 }, inherited = { NULL, 0 };
    int has_section = 0;
    lii_profile_reader r;

    for (lii_profile_begin(&r, text); lii_profile_next(&r);) {
        int is_wanted = lii_slice_equal_nocase(r.name, lii_slice(name, LI_Z)) &&
                        lii_slice_equal_nocase(r.block, lii_slice(block, LI_Z));

        if (strcmp(r.section, section) == 0) {
            has_section = 1;
            if (is_wanted)
                value = r.value;
        } else if (is_wanted && strcmp(r.section, "DEFAULT") == 0) {
            inherited = r.value;
        }
    }
    return value.ptr || !has_section ? value : inherited;
}

static li_slice get_word(const char *text, const char *section, const char *name, int *is_present)
{
    li_slice value = lii_profile_get(text, section, NULL, name);

    if (!value.ptr)
        return LII_S("");
    *is_present = 1;
    return lii_profile_first_word(value);
}

int lii_profile_read_keys(const char *text, const char *section, lii_profile_keys *keys)
{
    int has_key = 0, has_token = 0;

    snprintf(keys->profile, sizeof keys->profile, "%s", section);
    keys->key = get_word(text, section, "aws_access_key_id", &has_key);
    keys->secret = get_word(text, section, "aws_secret_access_key", &has_key);
    keys->token = get_word(text, section, "aws_security_token", &has_token); /* the older name takes precedence */
    if (!has_token)
        keys->token = get_word(text, section, "aws_session_token", &has_token);
    return has_key;
}

int lii_profile_choose_keys(const char *text, const char *wanted, lii_profile_keys *keys)
{
    lii_profile_reader first;

    lii_profile_begin(&first, text);
    while (lii_profile_next(&first) && !first.is_header && !first.value.ptr)
        ;
    if (!wanted || !wanted[0] || !lii_profile_find(text, wanted))
        wanted = lii_profile_find(text, "default") ? "default" : first.section;
    lii_profile_read_keys(text, wanted, keys);
    return keys->key.len > 0 && keys->secret.len > 0;
}
