/* fuzz_unpack.c - any names, links and permissions in a package: all that is unpacked stays in its folder, wherever
 * links lead. And any bytes as a zip. */
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "api/lambda/package.h"
#include "api/unpack.h"
#include "../support/zip_help.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char root[PATH_MAX];
static size_t root_len;

static void check(int is_right)
{
    if (!is_right)
        abort();
}

static void end(void)
{
    rmdir(root);
}

/* The kernel says where a path leads. */
static int stays(const char *path, const struct stat *info, int type, struct FTW *at)
{
    char end[PATH_MAX];

    (void)info, (void)type, (void)at;
    check(!realpath(path, end) ||
          (strncmp(end, root, root_len) == 0 && (end[root_len] == '/' || end[root_len] == '\0')));
    return 0;
}

static void unpack(const char *zip, size_t len)
{
    char path[PATH_MAX + 8];
    li_status checked = lii_package_check(zip, len, NULL), status;

    snprintf(path, sizeof path, "%s/code", root);
    status = lii_unpack(path, zip, len, NULL);
    check((status == LI_OK) == (checked == LI_OK) || status == LI_E_IO); /* names that are too long for the disk */
    check((access(path, F_OK) == 0) == (status == LI_OK));
    root_len += 5;
    memcpy(root + root_len - 5, "/code", 6);
    if (status == LI_OK)
        nftw(path, stays, 16, FTW_PHYS);
    root_len -= 5;
    root[root_len] = '\0';
    lii_unpack_remove(path);
    check(rmdir(root) == 0 && mkdir(root, 0700) == 0); /* nothing came to lie beside the folder */
}

/* Lines: a sign for the kind of file, its name, and behind a space what is in it. A few letters make names that
 * meet. */
static void add_lines(zip_maker *zip, const char *text, size_t len)
{
    const char *end;

    for (; len > 0 && zip->n < 50; text = end + 1) {
        const char *blank;

        end = memchr(text, '\n', len);
        if (!end)
            end = text + len - 1;
        len -= (size_t)(end + 1 - text);
        blank = memchr(text, ' ', (size_t)(end - text));
        if (end - text > 1)
            zip_add(zip, text + 1, (size_t)((blank ? blank : end) - text - 1),
                    *text & 1   ? S_IFLNK | 0777
                    : *text & 2 ? S_IFDIR | 0755
                    : *text & 4 ? 0
                                : S_IFREG | 0644,
                    blank ? blank + 1 : "", blank ? (size_t)(end - blank - 1) : 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    zip_maker zip;

    if (root_len == 0) {
        char in_memory[] = "/dev/shm/li-fuzz-XXXXXX", made[] = "/tmp/li-fuzz-XXXXXX";

        check(realpath(mkdtemp(in_memory) ? in_memory : mkdtemp(made), root) != NULL);
        atexit(end);
        root_len = strlen(root);
    }
    unpack((const char *)data, size);
    zip_begin(&zip);
    add_lines(&zip, (const char *)data, size);
    zip_end(&zip);
    unpack(zip.out.data, zip.out.len);
    lii_buf_fini(&zip.out);
    return 0;
}
