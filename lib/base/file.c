/* file.c - implements file.h on the platform layer. */
#include "base/file.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/io.h"
#include "base/os.h"
#include "base/utf8.h"

enum { FILE_MAX = 16 << 20, PACKAGE_MAX = 250 << 20 };

/* The type is checked first, because opening a FIFO would block. Returns NULL, or why the file cannot be read. */
static const char *size_of_regular(const char *path, uint64_t *size)
{
    lii_os_info info = { 0 };
    int got = lii_os_stat(path, &info);

    *size = info.size;
    if (got < 0)
        return strerror(-got);
    if (info.type != LII_OS_FILE)
        return "not a regular file";
    return NULL;
}

int64_t lii_file_read_start(const char *path, void *data, size_t len)
{
    lii_io io;
    int64_t n;
    int file;

    lii_io_read(&io, NULL, NULL);
    file = lii_io_open(&io, path, O_RDONLY | O_NONBLOCK, 0);
    if (file < 0)
        return file;
    n = lii_io_pread(&io, file, data, len, 0);
    lii_io_close(&io, file);
    return n;
}

static char *read_up_to(const char *path, uint64_t limit, const char *too_large, size_t *len, const char **why)
{
    uint64_t size;
    int64_t n;
    char *text;

    if ((*why = size_of_regular(path, &size)) != NULL)
        return NULL;
    text = size > limit ? NULL : malloc((size_t)size + 1);
    n = text ? lii_file_read_start(path, text, (size_t)size) : 0;
    if (size > limit)
        *why = too_large;
    else if (!text)
        *why = "out of memory";
    else if (n < 0)
        *why = strerror((int)-n);
    else
        *why = NULL;
    if (!text || n < 0) {
        free(text);
        return NULL;
    }
    *len = (size_t)n;
    text[n] = '\0';
    return text;
}

char *lii_file_read(const char *path, size_t *len, const char **why)
{
    return read_up_to(path, FILE_MAX, "the file is larger than the limit of 16 MB", len, why);
}

const char *lii_file_make_text(char *data, size_t *len)
{
    size_t mark = lii_utf8_mark_length(data, *len);

    if (memchr(data, '\0', *len))
        return "the file is not UTF-8 text; if it is UTF-16, save it as UTF-8";
    *len -= mark;
    memmove(data, data + mark, *len + 1);
    return NULL;
}

char *lii_file_read_text(const char *path, size_t *len, const char **why)
{
    char *text = lii_file_read(path, len, why);

    if (!text)
        return NULL;
    *why = lii_file_make_text(text, len);
    if (!*why)
        return text;
    free(text);
    return NULL;
}

char *lii_file_read_package(const char *path, size_t *len, const char **why)
{
    return read_up_to(path, PACKAGE_MAX, "the file is larger than Lambda's limit of 250 MB", len, why);
}

int lii_file_begins_with(const char *path, const char *prefix)
{
    size_t len = strlen(prefix);
    char start[64];
    uint64_t size;

    return len <= sizeof start && !size_of_regular(path, &size) &&
           lii_file_read_start(path, start, len) == (int64_t)len && memcmp(start, prefix, len) == 0;
}

int lii_file_exists(const char *path, lii_file_info *info)
{
    lii_os_info found = { 0 }; /* gcc cannot know that a failure sets errno */

    if (lii_os_stat(path, &found) != 0)
        return 0;
    if (info)
        *info = (lii_file_info){ found.type == LII_OS_FOLDER, found.size, found.modified_ns };
    return 1;
}

int lii_path_exists(const char *format, ...)
{
    char path[2 * LII_PATH_SIZE];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(path, sizeof path, format, arguments);
    va_end(arguments);
    return lii_file_exists(path, NULL);
}

typedef struct suffix_filter {
    const char *suffix;
    void (*each)(void *user, const char *name);
    void *user;
} suffix_filter;

static void filter_name(void *user, const char *name)
{
    const suffix_filter *filter = user;
    size_t len = strlen(name);
    size_t suffix_len = strlen(filter->suffix);

    if (len >= suffix_len && strcmp(name + len - suffix_len, filter->suffix) == 0)
        filter->each(filter->user, name);
}

void lii_folder_each(const char *folder, const char *suffix, void (*each)(void *user, const char *name), void *user)
{
    suffix_filter filter = { suffix, each, user };

    lii_os_list(folder, filter_name, &filter);
}

const char *lii_path_resolve(const char *path, char out[LII_PATH_SIZE])
{
    int got = lii_os_resolve(path, out, LII_PATH_SIZE);

    if (got < 0)
        out[0] = '\0';
    if (got < 0)
        return strerror(-got);
    return NULL;
}

int lii_path_is_absolute(const char *path)
{
    return lii_os_is_absolute(path);
}
