/* unpack.c - a package of code becomes a folder of files. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "api/lambda/package.h"
#include "api/unpack.h"
#include "base/buf.h"
#include "base/error.h"
#include "base/io.h"
#include "base/os.h"
#include "base/private.h"

enum { PATH = 4096 };

void lii_unpack_remove(const char *path)
{
    lii_os_remove_tree(path);
}

typedef struct writer {
    const char *root;
    const li_private_file_filter *filter; /* NULL: all files are written */
    char path[PATH];                      /* of the entry that is being written */
    int file;
    int failed;    /* a number of errno.h: the package is not to blame */
    lii_buf links; /* path and target, each ending in NUL: they are made when all files are there */
} writer;

static int set_path(writer *w, const char *name)
{
    if (snprintf(w->path, sizeof w->path, "%s/%s", w->root, name) >= (int)sizeof w->path)
        return ENAMETOOLONG;
    return 0;
}

static int make_folder(const char *path)
{
    int got = lii_os_mkdir(path, 0755);

    return got == -EEXIST ? 0 : -got;
}

static int make_parents(writer *w)
{
    char *slash = w->path + strlen(w->root);
    int failed = 0;

    while (!failed && (slash = strchr(slash + 1, '/')) != NULL) {
        *slash = '\0';
        failed = make_folder(w->path);
        *slash = '/';
    }
    return failed;
}

/* With O_EXCL, a symbolic link is not followed. */
static int open_file(writer *w, mode_t mode)
{
    const int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;

    w->file = lii_os_open(w->path, flags, 0600);
    if (w->file == -ENOENT && make_parents(w) == 0)
        w->file = lii_os_open(w->path, flags, 0600);
    if (w->file < 0)
        return -w->file;
    return -lii_os_chmod(w->path, mode & 0777);
}

static int close_file(writer *w)
{
    int failed = 0;

    if (w->file >= 0)
        failed = -lii_os_close(w->file);
    w->file = -1;
    return failed;
}

static int put_piece(writer *w, const char *path, mode_t mode, const char *data, size_t len, uint64_t at)
{
    int failed = 0;
    lii_io io;

    if (at == 0) {
        failed = close_file(w);
        if (!failed)
            failed = set_path(w, path);
    }
    if (failed)
        return failed;
    if (S_ISDIR(mode)) {
        failed = make_parents(w);
        if (failed)
            return failed;
        return make_folder(w->path);
    }
    if (S_ISLNK(mode)) {
        lii_buf_add(&w->links, path, strlen(path) + 1);
        lii_buf_add(&w->links, data, len);
        if (lii_buf_add_byte(&w->links, '\0') != LI_OK)
            return ENOMEM;
        return 0;
    }
    if (at == 0)
        failed = open_file(w, mode);
    lii_io_read(&io, NULL, NULL);
    if (failed)
        return failed;
    return -lii_io_pwrite(&io, w->file, data, len, at);
}

static int put(void *user, const char *path, mode_t mode, const char *data, size_t len, uint64_t at)
{
    int failed = put_piece(user, path, mode, data, len, at);

    if (failed != EEXIST && failed != ENOTDIR && failed != EISDIR)
        ((writer *)user)->failed = failed;
    return failed;
}

static int make_links(writer *w)
{
    const char *path, *target;
    size_t at;
    int failed = 0;

    for (at = 0; at < w->links.len && !failed; at = (size_t)(target + strlen(target) + 1 - w->links.data)) {
        path = w->links.data + at;
        target = path + strlen(path) + 1;
        failed = set_path(w, path);
        if (!failed)
            failed = make_parents(w);
        if (!failed)
            failed = -lii_os_symlink(target, w->path);
    }
    return failed;
}

static int wants(void *user, const char *path)
{
    const li_private_file_filter *filter = ((writer *)user)->filter;

    return !filter || filter->wants(filter->user, path);
}

/* The files of a package, into an empty folder. */
static li_status fill(const char *root, const char *zip, size_t len, const li_private_file_filter *filter,
                      li_error *err)
{
    writer w = { .root = root, .filter = filter, .file = -1 };
    lii_package_sink sink = { put, &w, wants };
    li_status status;
    int failed;

    lii_buf_init(&w.links, &lii_malloc_allocator);
    status = lii_package_read(zip, len, &sink, err);
    failed = close_file(&w);
    if (status != LI_OK)
        failed = w.failed;
    else if (!failed)
        failed = make_links(&w);
    lii_buf_fini(&w.links);
    if (failed)
        return lii_unpack_failed(failed, err);
    return status;
}

li_status lii_unpack_failed(int error, li_error *err)
{
    return lii_fail(err, lii_io_status(error), LI_DETAIL_NONE, "code", LI_Z, "Code cannot be unpacked: %s",
                    strerror(error));
}

li_status li_private_code_unpack_some(const char *zip, size_t len, const li_private_file_filter *filter,
                                      const char *path, li_error *err)
{
    char beside[PATH + 8];
    li_status status;
    int got;

    snprintf(beside, sizeof beside, "%s.part", path);
    got = lii_os_mkdir(beside, 0755);
    if (got < 0)
        return lii_unpack_failed(-got, err);
    status = fill(beside, zip, len, filter, err);
    if (status == LI_OK) {
        got = lii_os_rename(beside, path);
        if (got < 0)
            status = lii_unpack_failed(-got, err);
    }
    if (status != LI_OK)
        lii_unpack_remove(beside);
    return status;
}

li_status lii_unpack(const char *path, const char *zip, size_t len, li_error *err)
{
    return li_private_code_unpack_some(zip, len, NULL, path, err);
}
