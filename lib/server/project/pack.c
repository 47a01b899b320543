/* pack.c - packs the folder of a template's function or layer into a zip file, for deploy.c. A cluster stores that
 * package, so that every server can run the code. The package depends only on the files' names, contents and execute
 * bits, so equal checkouts on different machines give the same CodeSha256. Symbolic links are followed. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/base64.h"
#include "base/intern.h"
#include "base/sha256.h"
#include "server/project/project.h"

enum { PACKAGE_BYTES_MAX = 50000000, ENTRIES_MAX = 65000, PACK_DEPTH_MAX = 40 };

typedef struct packer {
    lii_zip *zip;
    lii_intern names;    /* of the files so far */
    char path[PATH_MAX]; /* of the current file or folder */
    size_t root_len;
    size_t n_entries;
    struct stat parents[PACK_DEPTH_MAX];
    li_error *err;
} packer;

static li_status fail(const packer *p, li_status status, const char *why)
{
    snprintf(p->err->text, sizeof p->err->text, "%.150s: %s", p->path, why);
    return status;
}

static li_status add_file(packer *p, const struct stat *info)
{
    const char *name = p->path + p->root_len + 1;
    size_t len = (size_t)info->st_size;
    size_t n_before = p->names.table.count;
    li_status status = LI_OK;
    char *content;
    FILE *file;

    if (!lii_intern_text(&p->names, name, strlen(name)))
        return LI_E_NOMEM;
    if (p->names.table.count == n_before) /* the source takes precedence over its copy in the output of `sam build` */
        return LI_OK;
    if (len > PACKAGE_BYTES_MAX || p->zip->out.len + p->zip->directory.len + len > PACKAGE_BYTES_MAX)
        return fail(p, LI_E_TOO_LARGE, "the folder has more than 50 MB");
    file = fopen(p->path, "re");
    if (!file)
        return fail(p, LI_E_IO, strerror(errno));
    content = malloc(len + 1);
    if (content)
        lii_zip_add(p->zip, name, (li_slice){ content, fread(content, 1, len, file) }, (info->st_mode & S_IXUSR) != 0);
    if (!content || ferror(file))
        status = content ? fail(p, LI_E_IO, "the file cannot be read") : LI_E_NOMEM;
    free(content);
    fclose(file);
    return status;
}

static int is_packed(const struct dirent *entry)
{
    return !watch_is_ignored(entry->d_name) || strcmp(entry->d_name, "node_modules") == 0;
}

static int by_bytes(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static li_status add_path(packer *p, int depth);

static li_status add_folder(packer *p, int depth)
{
    struct dirent **entries;
    int i;
    int n = scandir(p->path, &entries, is_packed, by_bytes);
    size_t len = strlen(p->path);
    li_status status = LI_OK;

    if (n < 0)
        return fail(p, LI_E_IO, strerror(errno));
    for (i = 0; i < n; i++) {
        if (status == LI_OK &&
            (size_t)snprintf(p->path + len, sizeof p->path - len, "/%s", entries[i]->d_name) >= sizeof p->path - len)
            status = fail(p, LI_E_TOO_LARGE, "the path is too long");
        if (status == LI_OK)
            status = add_path(p, depth + 1);
        free(entries[i]);
    }
    free(entries);
    p->path[len] = '\0';
    return status;
}

/* Broken links, links to a parent folder, sockets and devices are left out. */
static li_status add_path(packer *p, int depth)
{
    struct stat info;
    int i;

    p->n_entries++;
    if (depth == PACK_DEPTH_MAX)
        return fail(p, LI_E_TOO_LARGE, "the folders are nested too deeply");
    if (p->n_entries > ENTRIES_MAX)
        return fail(p, LI_E_TOO_LARGE, "the folder has more than 65,000 files");
    if (stat(p->path, &info) != 0) {
        if (errno == ENOENT || errno == ELOOP)
            return LI_OK;
        return fail(p, LI_E_IO, strerror(errno));
    }
    if (!S_ISDIR(info.st_mode))
        return S_ISREG(info.st_mode) && depth > 0 ? add_file(p, &info) : LI_OK;
    for (i = 0; i < depth; i++)
        if (p->parents[i].st_dev == info.st_dev && p->parents[i].st_ino == info.st_ino)
            return LI_OK;
    p->parents[depth] = info;
    return add_folder(p, depth);
}

/* The zip's comment names the folder relative to the project, so that two folders with equal files have different
 * packages. */
static const char *name_in_project(const project *proj, const char *path)
{
    const char *root = li_project_get_folder(proj->templates);
    size_t i;
    size_t start = 0;

    for (i = 0; path[i] && (path[i] == root[i] || (path[i] == '/' && !root[i])); i++) {
        if (path[i] == '/')
            start = i + 1;
        if (!root[i])
            break;
    }
    if (strcmp(path, root) == 0)
        return "";
    return path + start;
}

li_status pack_folder(const project *proj, const li_project_code *location, lii_zip *zip, li_error *err)
{
    const char *const roots[] = { location->folder, location->packages };
    packer *p = calloc(1, sizeof *p);
    li_status status = LI_OK;
    size_t i;

    if (!p)
        return LI_E_NOMEM;
    p->zip = zip;
    p->err = err;
    lii_intern_init(&p->names, &lii_malloc_allocator);
    for (i = 0; i < 2 && roots[i][0] && status == LI_OK; i++) {
        p->root_len = (size_t)snprintf(p->path, sizeof p->path, "%s", roots[i]);
        status = add_path(p, 0);
    }
    if (zip->n_files == 0) /* the API refuses an empty package */
        lii_zip_add(zip, ".empty", (li_slice){ "", 0 }, 0);
    lii_intern_fini(&p->names);
    free(p);
    if (status != LI_OK)
        return status;
    return lii_zip_end(zip, name_in_project(proj, location->path));
}

void pack_hash(li_slice package, char hash[PACKAGE_HASH_SIZE])
{
    uint8_t digest[LII_SHA256_SIZE];
    lii_buf text;

    lii_sha256(package.ptr, package.len, digest);
    lii_buf_init(&text, &lii_malloc_allocator);
    lii_base64(&text, (const char *)digest, sizeof digest);
    snprintf(hash, PACKAGE_HASH_SIZE, "%.*s", (int)text.len, text.len ? text.data : "");
    lii_buf_fini(&text);
}
