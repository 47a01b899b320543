/* pack.c - packs the folder of a template's function or layer into a zip file, for deploy.c. A cluster stores that
 * package, so that every server can run the code. The package depends only on the files' names, contents and execute
 * bits, so equal checkouts on different machines give the same CodeSha256. Symbolic links are followed. A single
 * server packs a folder only when a client downloads the code, and then leaves out what may be private. In a cluster's
 * package such files are marked, and the API leaves them out of a download.
 *
 * The server that has the folder runs it in place, so the package must have every file that code could load. */
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/intern.h"
#include "base/sha256.h"
#include "server/project/project.h"

enum { PACKAGE_BYTES_MAX = 50000000, ENTRIES_MAX = 65000, PACK_DEPTH_MAX = 40 };

typedef struct packer {
    lii_zip *zip;
    lii_intern names; /* of the files so far */
    walk files;
    char real_root[PATH_MAX];
    const char *subfolder;    /* in the package, of the files below the root; "": none */
    char name[PATH_MAX + 20]; /* the result of name_in_package */
    size_t n_entries;
    int is_download;
    int has_warned; /* of a virtual environment */
    own_files secrets;
    li_error *err;
} packer;

static li_status fail(const packer *p, li_status status, const char *why)
{
    snprintf(p->err->text, sizeof p->err->text, "%.150s: %s", p->files.path, why);
    return status;
}

static const char *name_in_package(packer *p)
{
    if (!p->subfolder[0])
        return p->files.below;
    snprintf(p->name, sizeof p->name, "%s/%s", p->subfolder, p->files.below);
    return p->name;
}

/* The source takes precedence over its copy in the output of `sam build`, so only the first use of a name is new. */
static li_status claim_name(packer *p, int *is_new)
{
    const char *name = name_in_package(p);
    size_t n_before = p->names.table.count;
    li_status status = lii_intern_text(&p->names, name, strlen(name)) ? LI_OK : LI_E_NOMEM;

    *is_new = status == LI_OK && p->names.table.count > n_before;
    return status;
}

static li_status add_file(packer *p, const struct stat *info)
{
    const char *name = name_in_package(p);
    size_t len = (size_t)info->st_size;
    char *content;
    FILE *file;
    int is_new;
    li_status status = claim_name(p, &is_new);

    if (!is_new)
        return status;
    if (len > PACKAGE_BYTES_MAX || p->zip->out.len + p->zip->directory.len + len > PACKAGE_BYTES_MAX)
        return fail(p, LI_E_TOO_LARGE, "the folder has more than 50 MB");
    file = fopen(p->files.path, "re");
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

static li_status add_empty_folder(packer *p)
{
    char name[sizeof p->name + 1];
    int is_new;
    li_status status = claim_name(p, &is_new);

    snprintf(name, sizeof name, "%s/", name_in_package(p));
    if (is_new)
        lii_zip_add_folder(p->zip, name);
    return status;
}

/* Following a link to a parent folder would never end, so it stays a link. n_up counts from the link's own folder. */
static li_status add_link_to_parent(packer *p, int n_up)
{
    char target[3 * PACK_DEPTH_MAX + 2];
    char *end = target;
    int is_new;
    li_status status = claim_name(p, &is_new);

    for (; n_up > 1; n_up--)
        end = stpcpy(end, "../");
    stpcpy(end, n_up == 1 ? ".." : ".");
    if (is_new)
        lii_zip_add_link(p->zip, name_in_package(p), target);
    return status;
}

/* Tools change these by themselves, and no code loads them. Python ignores a file in __pycache__ whose source is
 * missing. */
static int is_left_out(const char *name, int depth)
{
    size_t len = strlen(name);

    if (strcmp(name, ".git") == 0 || strcmp(name, ".aws-sam") == 0)
        return 1;
    if (strcmp(name, "__pycache__") == 0 || strcmp(name, ".DS_Store") == 0)
        return 1;
    if (depth == 1 && (strcmp(name, ".idea") == 0 || strcmp(name, ".vscode") == 0))
        return 1;
    return name[0] == '.' && len > 4 && strcmp(name + len - 4, ".swp") == 0;
}

static int is_in_root(const packer *p, const char *real)
{
    size_t len = strlen(p->real_root);

    return strncmp(real, p->real_root, len) == 0 && strchr("/", real[len]) != NULL;
}

/* The path is relative to the root. Deeper hidden files, such as node_modules/.prisma, are code. */
static int is_private_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash ? slash + 1 : path;

    return path[0] == '.' || fnmatch(".env*", name, 0) == 0 || fnmatch("*.env", name, 0) == 0;
}

/* The folder is often the whole project, whose hidden files and links may hold keys. */
static int may_be_private(const packer *p)
{
    char real[PATH_MAX];
    const char *target = real + strlen(p->real_root);

    if (own_files_have(&p->secrets, &p->files.info))
        return 1;
    if (is_private_name(p->files.below) || !realpath(p->files.path, real) || !is_in_root(p, real))
        return 1;
    return is_private_name(target + strspn(target, "/"));
}

/* A virtual environment belongs to the interpreter of one machine. Other folders of these names are ordinary code. */
static int is_virtual_environment(const packer *p)
{
    const char *name = p->files.name;

    if (strcmp(name, "venv") != 0 && strcmp(name, ".venv") != 0)
        return 0;
    return lii_path_exists("%s/pyvenv.cfg", p->files.path);
}

static void warn_of_virtual_environment(packer *p)
{
    if (!p->has_warned && !p->is_download)
        log_line(
            LI_LOG_WARN,
            "the virtual environment %s is not stored in the database. If the function needs its packages, install "
            "them on every server, or into the function's folder with pip install --target",
            p->files.path);
    p->has_warned = 1;
}

static li_status add_folder(packer *p)
{
    walk *w = &p->files;
    int parent = walk_find_parent(w);
    int n_entries;

    if (parent >= 0)
        return add_link_to_parent(p, w->depth - 1 - parent);
    if (is_virtual_environment(p)) {
        warn_of_virtual_environment(p);
        return LI_OK;
    }
    n_entries = walk_enter(w);
    if (n_entries < 0)
        return fail(p, LI_E_IO, strerror(errno));
    return n_entries == 0 ? add_empty_folder(p) : LI_OK;
}

/* Broken links, sockets and devices are left out. */
static li_status add_entry(packer *p)
{
    const walk *w = &p->files;

    if (is_left_out(w->name, w->depth))
        return LI_OK;
    if (w->depth == PACK_DEPTH_MAX)
        return fail(p, LI_E_TOO_LARGE, "the folders are nested too deeply");
    if (++p->n_entries >= ENTRIES_MAX)
        return fail(p, LI_E_TOO_LARGE, "the folder has more than 65,000 files");
    p->zip->is_private = may_be_private(p);
    if (p->is_download && p->zip->is_private)
        return LI_OK;
    if (w->error == ENAMETOOLONG)
        return fail(p, LI_E_TOO_LARGE, "the path is too long");
    if (w->error && w->error != ENOENT && w->error != ELOOP)
        return fail(p, LI_E_IO, strerror(w->error));
    if (S_ISDIR(w->info.st_mode))
        return add_folder(p);
    return S_ISREG(w->info.st_mode) ? add_file(p, &w->info) : LI_OK;
}

/* A root that is missing, or is no folder, adds nothing. */
static li_status add_root(packer *p, const char *root)
{
    li_status status = LI_OK;

    if (walk_open(&p->files, root) < 0) {
        if (errno == ENOENT || errno == ELOOP || errno == ENOTDIR)
            return LI_OK;
        return fail(p, LI_E_IO, strerror(errno));
    }
    while (status == LI_OK && walk_next(&p->files))
        status = add_entry(p);
    walk_close(&p->files);
    return status;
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

static li_status add_code(const server_options *o, const local_code *code, int is_download, lii_zip *zip, li_error *err)
{
    const char *const roots[] = { code->folder, code->packages };
    packer *p = calloc(1, sizeof *p);
    li_status status = LI_OK;
    size_t i;

    if (!p)
        return LI_E_NOMEM;
    p->zip = zip;
    p->err = err;
    p->is_download = is_download;
    own_files_add_secrets(&p->secrets, o);
    lii_intern_init(&p->names, &lii_malloc_allocator);
    for (i = 0; i < 2 && roots[i][0] && status == LI_OK; i++) {
        p->subfolder = i == 0 ? code->subfolder : "";
        if (realpath(roots[i], p->real_root) || !is_download)
            status = add_root(p, roots[i]);
    }
    zip->is_private = 0;
    if (zip->n_files == 0) /* the API refuses an empty package */
        lii_zip_add(zip, ".empty", (li_slice){ "", 0 }, 0);
    lii_intern_fini(&p->names);
    free(p);
    return status;
}

li_status pack_folder(const project *proj, const li_project_code *location, const char *subfolder, lii_zip *zip,
                      li_error *err)
{
    const local_code code = { .folder = location->folder, .packages = location->packages, .subfolder = subfolder };
    li_status status = add_code(&proj->context->options, &code, 0, zip, err);

    if (status != LI_OK)
        return status;
    return lii_zip_end(zip, name_in_project(proj, location->path));
}

li_status pack_for_download(runtimes *all, const char *sha256, lii_zip *zip, li_error *err)
{
    const local_code *code = local_code_find(all, sha256);
    li_status status;

    if (!code || !code->folder[0])
        return LI_E_NOT_FOUND;
    status = add_code(&all->context->options, code, 1, zip, err);
    if (status != LI_OK)
        return status;
    return lii_zip_end(zip, "");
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
