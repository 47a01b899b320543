/* profile.c - implements profile.h. Each function scans the text once, and allocates nothing. */
#include "base/format/profile.h"

#include <stdio.h>
#include <strings.h>

#include "base/slice.h"

typedef struct profile_reader {
    const char *at;
    char section[LII_PROFILE_NAME];
    size_t block_indent;  /* lines that are indented at least so far belong to a nested block; 0: there is none */
    li_slice name, value; /* name is empty after a header */
} profile_reader;

static li_slice trim(const char *begin, const char *end)
{
    while (begin < end && strchr(" \t\r", *begin))
        begin++;
    while (end > begin && strchr(" \t\r", end[-1]))
        end--;
    return lii_piece(begin, (size_t)(end - begin));
}

static void reader_begin(profile_reader *r, const char *text)
{
    memset(r, 0, sizeof *r);
    if (!text)
        r->at = "";
    else if (strncmp(text, "\xEF\xBB\xBF", 3) == 0)
        r->at = text + 3;
    else
        r->at = text;
}

/* [ profile   "my name" ] becomes: profile my name */
static void read_header(profile_reader *r, li_slice line)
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
    r->name.len = r->block_indent = 0;
}

/* Moves to the next header or setting. Returns 0 at the end. */
static int reader_next(profile_reader *r)
{
    while (*r->at) {
        const char *begin = r->at;
        const char *end = begin + strcspn(begin, "\n");
        const char *mark = begin + strcspn(begin, "=:\n");
        li_slice line = trim(begin, end);
        size_t indent = (size_t)(line.ptr - begin);

        r->at = *end == '\0' ? end : end + 1;
        if (line.len > 0 && line.ptr[0] == '[') {
            read_header(r, line);
            return 1;
        }
        if (mark == end || strchr("#;", line.ptr[0]) || (r->block_indent > 0 && indent >= r->block_indent))
            continue;
        r->name = trim(begin, mark);
        r->value = trim(mark + 1, end);
        r->block_indent = r->value.len == 0 ? indent + 1 : 0;
        return 1;
    }
    return 0;
}

li_slice lii_profile_get(const char *text, const char *section, const char *name)
{
    li_slice value = LII_S("");
    profile_reader r;

    for (reader_begin(&r, text); reader_next(&r);)
        if (r.name.len == strlen(name) && strncasecmp(r.name.ptr, name, r.name.len) == 0 &&
            strcmp(r.section, section) == 0)
            value = r.value;
    return value;
}

int lii_profile_exists(const char *text, const char *section)
{
    profile_reader r;

    for (reader_begin(&r, text); reader_next(&r);)
        if (strcmp(r.section, section) == 0)
            return 1;
    return 0;
}

/* Keys have no spaces, so the rest of the line is a comment. */
static li_slice first_word(li_slice value)
{
    return lii_piece(value.ptr, value.len > 0 ? strcspn(value.ptr, " \t\r\n") : 0);
}

int lii_profile_read_keys(const char *text, const char *section, lii_profile_keys *keys)
{
    snprintf(keys->profile, sizeof keys->profile, "%s", section);
    keys->key = first_word(lii_profile_get(text, section, "aws_access_key_id"));
    keys->secret = first_word(lii_profile_get(text, section, "aws_secret_access_key"));
    keys->token = first_word(lii_profile_get(text, section, "aws_session_token"));
    return keys->key.len > 0 || keys->secret.len > 0;
}

int lii_profile_choose_keys(const char *text, const char *wanted, lii_profile_keys *keys)
{
    profile_reader first;

    reader_begin(&first, text);
    reader_next(&first);
    if (!wanted || !wanted[0] || !lii_profile_exists(text, wanted))
        wanted = lii_profile_exists(text, "default") ? "default" : first.section;
    lii_profile_read_keys(text, wanted, keys);
    return keys->key.len > 0 && keys->secret.len > 0;
}
