/* package.c - zips with the code of functions, by minizip and nettle: libzip would bring libcrypto, a quarter of the
 * host's memory. */
#include "api/lambda/package.h"

#include <stdio.h>

#include "base/base64.h"
#include "base/error.h"
#include "base/sha256.h"

#ifdef LII_HAVE_CODE
#include <errno.h>
#include <nettle/sha2.h>
#include <string.h>
#include <unzip.h>

#include "api/digest.h"
#include "base/intern.h"

enum { UNZIPPED_MAX = LII_UNZIPPED_MAX, FILES_MAX = 100000, NAME = 1024, PIECE = 65536 };

/* ---- a zip in memory, as minizip reads files */

typedef struct source {
    const char *data;
    ZPOS64_T len, at;
} source;

static voidpf open_source(voidpf user, const void *name, int mode)
{
    (void)name;
    (void)mode;
    return user;
}

static uLong read_source(voidpf user, voidpf stream, void *out, uLong size)
{
    source *s = user;
    ZPOS64_T left = s->at < s->len ? s->len - s->at : 0;
    uLong n = size > left ? (uLong)left : size;

    (void)stream;
    memcpy(out, s->data + s->at, n);
    s->at += n;
    return n;
}

static ZPOS64_T tell_source(voidpf user, voidpf stream)
{
    (void)stream;
    return ((source *)user)->at;
}

static long seek_source(voidpf user, voidpf stream, ZPOS64_T offset, int origin)
{
    source *s = user;
    ZPOS64_T from = 0;

    (void)stream;
    if (origin == ZLIB_FILEFUNC_SEEK_CUR)
        from = s->at;
    else if (origin == ZLIB_FILEFUNC_SEEK_END)
        from = s->len;
    if (offset > s->len - from)
        return -1;
    s->at = from + offset;
    return 0;
}

static int end_source(voidpf user, voidpf stream)
{
    (void)user;
    (void)stream;
    return 0;
}

static li_status bad(li_error *err, const char *name, const char *why)
{
    const char *colon = name[0] ? ": " : "";

    return lii_fail(err, LI_E_CORRUPT, LI_DETAIL_NONE, name, LI_Z,
                    "Could not unzip uploaded file. Please check your file, then try to upload again. (%.200s%s%s)",
                    name, colon, why);
}

/* ---- names */

/* What was seen. A file cannot have the name of a folder: were it a link, the files of that folder would go to where it
 * leads. */
typedef struct listing {
    lii_intern files, folders;
} listing;

/* A name as a path from the folder of the package, without "." and empty parts; "" is that folder. Returns what is
 * wrong with it, or NULL. A backslash is a character of the name, as on AWS: some programs of Windows write it for a
 * slash. */
static const char *read_name(const char *name, const unz_file_info64 *info, char path[NAME])
{
    size_t len = 0;
    size_t n;

    if (info->size_filename >= NAME)
        return "the entry name is too long";
    if (strlen(name) != info->size_filename)
        return "the entry name contains a NUL character";
    if (name[0] == '/')
        return "the entry has an absolute path";
    for (; *name; name += n + strspn(name + n, "/")) {
        n = strcspn(name, "/");
        if (n == 2 && memcmp(name, "..", 2) == 0)
            return "the entry's path contains ..";
        if (n == 0 || (n == 1 && name[0] == '.'))
            continue;
        if (len > 0)
            path[len++] = '/';
        memcpy(path + len, name, n);
        len += n;
    }
    path[len] = '\0';
    return NULL;
}

/* Note a path, and the folders that it needs. */
static const char *list(listing *seen, const char *path, mode_t mode)
{
    size_t before = seen->files.table.count;
    size_t len = strlen(path);
    const char *slash;

    for (slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/'))
        if (!lii_intern_text(&seen->folders, path, (size_t)(slash - path)))
            return "out of memory for the entry names";
    if (!lii_intern_text(S_ISDIR(mode) ? &seen->folders : &seen->files, path, len))
        return "out of memory for the entry names";
    if (!S_ISDIR(mode) && seen->files.table.count == before)
        return "duplicate entry";
    return NULL;
}

static const char *find_file_as_folder(const listing *seen)
{
    lii_table_slot *slot;
    size_t i;

    for (i = 0; (slot = lii_table_next(&seen->files.table, &i)) != NULL; i++)
        if (lii_table_get(&seen->folders.table, slot->key, slot->key_len))
            return slot->key;
    return NULL;
}

/* Whether a link stays in the package. It goes up first, out of real folders only, and then down: on its way it may
 * meet links, and they stay there, too. */
static int leads_out(const char *path, const char *target)
{
    int depth = 0;

    for (; *path; path++)
        if (*path == '/')
            depth++;
    while (strncmp(target, "../", 3) == 0 || strcmp(target, "..") == 0) {
        if (depth == 0)
            return 1;
        depth--;
        target += strlen("..");
        if (*target == '/')
            target++;
    }
    return target[0] == '/' || strstr(target, "/../") ||
           (strlen(target) > 2 && strcmp(target + strlen(target) - 3, "/..") == 0);
}

/* ---- files */

/* Permissions as a Unix has noted them. Of another system there are none: nothing can be run then, as on AWS. */
static mode_t mode_of(const unz_file_info64 *info, const char *name)
{
    mode_t mode = info->version >> 8 == 3 ? (mode_t)(info->external_fa >> 16) : 0;
    size_t len = strlen(name);

    if ((len > 0 && name[len - 1] == '/') || S_ISDIR(mode))
        return S_IFDIR | 0755;
    if (S_ISLNK(mode))
        return S_IFLNK | 0777;
    return S_IFREG | 0600 | ((mode & 0777) ? (mode & 0777) : 0644);
}

static const char *why_not(int failed)
{
    if (failed == EEXIST || failed == ENOTDIR || failed == EISDIR)
        return "a file and a folder have the same name";
    return strerror(failed);
}

/* target has len bytes and a NUL. */
static int is_safe_link(const char *path, const char *target, int len)
{
    if (len == 0 || len >= NAME || strlen(target) != (size_t)len)
        return 0;
    return !leads_out(path, target);
}

/* Unpack a file. Its checksum is looked at when as many bytes have come as its head promises (size): whether they do is
 * seen here. */
static const char *read_file(unzFile zip, const char *path, mode_t mode, uint64_t size, const lii_package_sink *sink,
                             uint64_t *total)
{
    char piece[PIECE];
    uint64_t at = 0;
    int n = unzOpenCurrentFile(zip);
    int failed = 0;

    if (n != UNZ_OK)
        return "the entry is damaged or uses an unsupported compression method";
    while (!failed) {
        int is_end;

        n = unzReadCurrentFile(zip, piece, sizeof piece - 1);
        is_end = n == 0 && at > 0; /* an empty file is passed on as one empty piece */
        if (n < 0 || is_end || *total > UNZIPPED_MAX)
            break;
        piece[n] = '\0';
        if (S_ISLNK(mode) && (at > 0 || !is_safe_link(path, piece, n)))
            return "the symbolic link points outside the archive";
        if (sink)
            failed = sink->put(sink->user, path, mode, piece, (size_t)n, at);
        at += (uint64_t)n;
        *total += (uint64_t)n;
        if (n == 0)
            break;
    }
    if ((unzCloseCurrentFile(zip) != UNZ_OK || at != size) && n == 0)
        n = -1;
    if (failed)
        return why_not(failed);
    if (n < 0)
        return "damaged";
    return NULL;
}

static int is_wanted(const lii_package_sink *sink, const char *path)
{
    return !sink || !sink->wants || sink->wants(sink->user, path);
}

static li_status read_files(unzFile zip, listing *seen, const lii_package_sink *sink, li_error *err)
{
    unz_file_info64 info;
    char name[NAME] = "";
    char path[NAME];
    uint64_t total = 0;
    int got = unzGoToFirstFile(zip);
    int n;
    const char *why;

    for (n = 0; got == UNZ_OK; got = unzGoToNextFile(zip)) {
        mode_t mode;

        if (unzGetCurrentFileInfo64(zip, &info, name, sizeof name, NULL, 0, NULL, 0) != UNZ_OK)
            return bad(err, "", "damaged");
        mode = mode_of(&info, name);
        if (++n > FILES_MAX)
            why = "the archive has more than 100000 files";
        else
            why = read_name(name, &info, path);
        if (!why && path[0])
            why = list(seen, path, mode);
        if (!why && path[0] && is_wanted(sink, path))
            why = read_file(zip, path, mode, info.uncompressed_size, sink, &total);
        if (why)
            return bad(err, name, why);
        if (total > UNZIPPED_MAX)
            return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, name, LI_Z,
                            "Unzipped size must be smaller than %d bytes", UNZIPPED_MAX);
    }
    why = find_file_as_folder(seen);
    if (why)
        return bad(err, why, "a file and a folder have the same name");
    if (n > 0 && got == UNZ_END_OF_LIST_OF_FILE)
        return LI_OK;
    return bad(err, "", "damaged");
}

li_status lii_package_read(const char *data, size_t len, const lii_package_sink *sink, li_error *err)
{
    source s = { data, len, 0 };
    zlib_filefunc64_def functions = { open_source, read_source, NULL,       tell_source,
                                      seek_source, end_source,  end_source, &s };
    listing seen;
    li_status status;
    unzFile zip;

    zip = unzOpen2_64(NULL, &functions);
    if (!zip)
        return bad(err, "", "it is not a zip file, or is truncated");
    lii_intern_init(&seen.files, &lii_malloc_allocator);
    lii_intern_init(&seen.folders, &lii_malloc_allocator);
    status = read_files(zip, &seen, sink, err);
    lii_intern_fini(&seen.files);
    lii_intern_fini(&seen.folders);
    unzClose(zip);
    return status;
}

uint64_t lii_package_unzipped_size(const char *data, size_t len)
{
    source s = { data, len, 0 };
    zlib_filefunc64_def functions = { open_source, read_source, NULL,       tell_source,
                                      seek_source, end_source,  end_source, &s };
    unzFile zip = unzOpen2_64(NULL, &functions);
    unz_file_info64 info;
    uint64_t total = 0;
    int got;

    if (!zip)
        return 0;
    for (got = unzGoToFirstFile(zip); got == UNZ_OK; got = unzGoToNextFile(zip))
        if (unzGetCurrentFileInfo64(zip, &info, NULL, 0, NULL, 0, NULL, 0) == UNZ_OK)
            total += info.uncompressed_size;
    unzClose(zip);
    return total;
}

/* nettle uses the processor's SHA instructions, which matters for a large upload. */
static void hash_package(const char *zip, size_t len, uint8_t hash[LII_SHA256_SIZE])
{
    struct sha256_ctx sum;

    sha256_init(&sum);
    sha256_update(&sum, len, (const uint8_t *)zip);
    LII_DIGEST(sha256_digest, &sum, LII_SHA256_SIZE, hash);
}

#else

li_status lii_package_read(const char *zip, size_t len, const lii_package_sink *sink, li_error *err)
{
    (void)zip;
    (void)len;
    (void)sink;
    return lii_fail(
        err, LI_E_NOTSUP, LI_DETAIL_NONE, "zipFile", LI_Z,
        "This server does not accept code uploads: liblambdainvoke-api was built without minizip or nettle");
}

uint64_t lii_package_unzipped_size(const char *zip, size_t len)
{
    (void)zip;
    (void)len;
    return 0;
}

static void hash_package(const char *zip, size_t len, uint8_t hash[LII_SHA256_SIZE])
{
    lii_sha256(zip, len, hash);
}

#endif

void lii_package_hash(const char *zip, size_t len, char out[LII_SHA256_TEXT])
{
    uint8_t hash[LII_SHA256_SIZE];
    lii_buf text;

    hash_package(zip, len, hash);
    lii_buf_init(&text, &lii_malloc_allocator);
    lii_base64(&text, (const char *)hash, sizeof hash);
    snprintf(out, LII_SHA256_TEXT, "%.*s", (int)text.len, text.data ? text.data : "");
    lii_buf_fini(&text);
}

li_status lii_package_check(const char *zip, size_t len, li_error *err)
{
    return lii_package_read(zip, len, NULL, err);
}
