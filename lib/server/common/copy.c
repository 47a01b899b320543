/* copy.c - copies a folder or a zip file: the output of a build for reload/outputs.c, and the code of a published
 * version for runtime/snapshots.c. A file that has not changed since the previous copy becomes a hard link to that
 * copy's file. Nothing is linked to the project's own files, because an editor or a build may write into them. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "server/common/copy.h"

enum { COPY_BYTES_MAX = 1000 << 20, COPY_ENTRIES_MAX = 200000 };
enum { SYNCED_FILES_MAX = 32 }; /* for more new files, it is faster to flush the whole file system */
enum { NEIGHBORS_MAX = 200 };   /* in one folder; the links would otherwise grow with the square of the functions */

/* One file, link or folder. */
typedef struct copy_entry {
    const char *from;
    const struct stat *info;
    int is_cache; /* it is copied, but is no change */
    char to[2 * PATH_MAX], previous[2 * PATH_MAX];
} copy_entry;

static int has_same_content(const char *path, const char *other_path)
{
    char block[16384], other_block[sizeof block];
    FILE *file = fopen(path, "re");
    FILE *other = fopen(other_path, "re");
    int is_same = file && other;

    while (is_same && !feof(file)) {
        size_t n = fread(block, 1, sizeof block, file);

        is_same = !ferror(file) && fread(other_block, 1, n, other) == n && memcmp(block, other_block, n) == 0;
    }
    if (file)
        fclose(file);
    if (other)
        fclose(other);
    return is_same;
}

/* A tool may set a file's modification time to a constant, but not the time of its last change. */
static int is_unchanged(const tree_copy *c, const copy_entry *e)
{
    const struct stat *now = e->info;
    struct stat old;

    if (!c->previous || lstat(e->previous, &old) != 0 || !S_ISREG(old.st_mode) || old.st_size != now->st_size)
        return 0;
    if (file_time_ns(&now->st_ctim) < c->previous_ns && file_time_ns(&old.st_mtim) == file_time_ns(&now->st_mtim))
        return 1;
    if (!c->is_snapshot || (old.st_mode & S_IXUSR) != (now->st_mode & S_IXUSR))
        return 0;
    return has_same_content(e->from, e->previous);
}

/* The copy keeps the modification time, by which Python validates its cached bytecode. */
static int copy_content(tree_copy *c, int from, const copy_entry *e)
{
    const struct timespec times[] = { e->info->st_atim, e->info->st_mtim };
    mode_t mode = e->info->st_mode & (c->is_snapshot ? 0555 : 0777);
    int to = open(e->to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    ssize_t n = 1;
    int error;

    if (to < 0)
        return errno;
    while (n > 0)
        n = sendfile(to, from, NULL, 1 << 30);
    error = n < 0 ? errno : 0;
    futimens(to, times);
    if (!error && c->is_durable && ++c->n_written <= SYNCED_FILES_MAX && fsync(to) != 0)
        error = errno;
    close(to);
    return error;
}

/* These functions return 0 or an error number. A file that cannot be read is left out: no function could load it. */
static int copy_file(tree_copy *c, const copy_entry *e)
{
    int from, error;

    c->n_bytes += (uint64_t)e->info->st_size;
    if (c->n_bytes > COPY_BYTES_MAX)
        return EFBIG;
    if (is_unchanged(c, e) && (!c->to || link(e->previous, e->to) == 0))
        return 0;
    from = open(e->from, O_RDONLY | O_CLOEXEC);
    if (from < 0)
        return errno == ENOENT || errno == EACCES ? 0 : errno;
    if (!e->is_cache)
        c->has_new_file = 1;
    error = c->to ? copy_content(c, from, e) : 0;
    close(from);
    return error;
}

static int add_link(tree_copy *c, const char *target, const copy_entry *e)
{
    if (!e->is_cache)
        c->names_hash += lii_hash(target, strlen(target));
    return !c->to || symlink(target, e->to) == 0 ? 0 : errno;
}

/* A snapshot has the sources that a link outside the folder leads to, as the output of `sam build` does. An installed
 * package stays where it is, because it finds its dependencies beside it. */
static int is_followed(const tree_copy *c, const walk *w)
{
    char real[PATH_MAX];

    if (!c->is_snapshot || !realpath(w->path, real) || walk_find_parent(w) >= 0)
        return 0;
    return !file_is_in_folder(real, c->from) && !file_is_in_folder(c->from, real) && !strstr(real, "/node_modules");
}

/* A link to something in the folder leads to its copy, and any other link to the same place as before. */
static int copy_link(tree_copy *c, const copy_entry *e, int depth)
{
    char real[PATH_MAX];
    char target[3 * WALK_DEPTH_MAX + PATH_MAX] = ".";
    char *end = target + 1;

    if (!realpath(e->from, real))
        return 0;
    if (!file_is_in_folder(real, c->from))
        return add_link(c, real, e);
    for (; depth > 1; depth--)
        end = stpcpy(end, "/..");
    strcpy(end, real + strlen(c->from));
    return add_link(c, target, e);
}

/* These folders are large, and no output: a virtual environment, a cache such as Cargo's target, and the packages that
 * were installed before the first build. */
static int stays_in_place(const tree_copy *c, const walk *w)
{
    if (strcmp(w->below, "node_modules") == 0)
        return file_time_ns(&w->info.st_ctim) < c->installed_ns;
    return lii_path_exists("%s/pyvenv.cfg", w->path) || lii_path_exists("%s/CACHEDIR.TAG", w->path);
}

/* A save of such a file reloads nothing, so it must not make a start deploy either. Installed packages do. */
static int is_no_code(const walk *w)
{
    char name[NAME_MAX + 1];

    for (const char *at = w->below; *at; at += strspn(at, "/")) {
        size_t len = strcspn(at, "/");

        snprintf(name, sizeof name, "%.*s", (int)len, at);
        if (file_is_ignored(name) && strcmp(name, "node_modules") != 0)
            return 1;
        at += len;
    }
    return S_ISREG(w->info.st_mode) && file_is_log(w->name, &w->info);
}

static int copy_current(tree_copy *c, walk *w)
{
    copy_entry e;

    if (w->error || strcmp(w->name, ".git") == 0 || strcmp(w->name, ".aws-sam") == 0)
        return 0;
    if (++c->n_entries > COPY_ENTRIES_MAX)
        return EFBIG;
    e.from = w->path;
    e.info = &w->info;
    e.is_cache = (c->cache_mark && strstr(w->below, c->cache_mark)) || (c->is_snapshot && is_no_code(w));
    if (!e.is_cache)
        c->names_hash = c->names_hash * 31 + lii_hash(w->below, strlen(w->below));
    snprintf(e.to, sizeof e.to, "%s/%s", c->to ? c->to : "", w->below);
    snprintf(e.previous, sizeof e.previous, "%s/%s", c->previous ? c->previous : "", w->below);
    if (w->is_link && !is_followed(c, w))
        return copy_link(c, &e, w->depth);
    if (own_files_have(&c->secrets, &w->info))
        return add_link(c, w->path, &e);
    if (!S_ISDIR(w->info.st_mode))
        return S_ISREG(w->info.st_mode) ? copy_file(c, &e) : 0;
    if (stays_in_place(c, w))
        return add_link(c, w->path, &e);
    if (c->to && mkdir(e.to, 0755) != 0)
        return errno;
    walk_enter(w);
    return 0;
}

/* The folder may contain the one into which it is copied. */
static int is_left_out(const tree_copy *c, const char *path)
{
    if (c->left_out)
        return file_is_in_folder(path, c->left_out) && !file_is_in_folder(c->from, c->left_out);
    return c->to && file_is_in_folder(c->to, path);
}

/* A comparison ends at the first difference. */
static int copy_folder(tree_copy *c)
{
    int error = !c->to || mkdir(c->to, 0755) == 0 ? 0 : errno;
    walk w;

    if (walk_open(&w, c->from) < 0 && c->is_snapshot)
        error = errno;
    while (!error && (c->to || !c->has_new_file) && walk_next(&w))
        if (!is_left_out(c, w.path))
            error = copy_current(c, &w);
    walk_close(&w);
    return error;
}

static int sync_file_system(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    int error = fd >= 0 && syncfs(fd) == 0 ? 0 : errno;

    if (fd >= 0)
        close(fd);
    return error;
}

int copy_tree(tree_copy *c)
{
    struct stat info;
    copy_entry e = { .from = c->from, .info = &info };
    int error;

    if (stat(c->from, &info) != 0)
        return -1;
    snprintf(e.to, sizeof e.to, "%s", c->to ? c->to : "");
    snprintf(e.previous, sizeof e.previous, "%s", c->previous ? c->previous : "");
    error = S_ISDIR(info.st_mode) ? copy_folder(c) : copy_file(c, &e);
    if (!error && c->n_written > SYNCED_FILES_MAX)
        error = sync_file_system(e.to);
    errno = error;
    return error == 0 ? 0 : -1;
}

/* ---- the folders above a copy */

int copy_make_surroundings(const char *folder, const char *original)
{
    static const char *const names[] = { "node_modules", "package.json" };
    char path[3 * PATH_MAX];
    const char *target = path + strlen(folder);

    for (const char *slash = original; slash; slash = strchr(slash + 1, '/')) {
        int len = (int)(slash - original);

        snprintf(path, sizeof path, "%s%.*s", folder, len, original);
        if (mkdir(path, 0755) != 0)
            return -1;
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
            snprintf(path, sizeof path, "%s%.*s/%s", folder, len, original, names[i]);
            if (access(target, F_OK) == 0 && !file_is_in_folder(original, target) && symlink(target, path) != 0)
                return -1;
        }
    }
    return 0;
}

static void link_entries(const char *folder, const char *above)
{
    char path[2 * PATH_MAX + 10];
    walk w;
    int n_entries = walk_open(&w, above);

    while (n_entries <= NEIGHBORS_MAX && walk_next(&w)) {
        snprintf(path, sizeof path, "%s%s", folder, w.path);
        if (symlink(w.path, path) != 0 && errno != EEXIST)
            break;
    }
    walk_close(&w);
}

/* Code may load a file such as ../shared/util.js. That fails on AWS, but it works when the code runs in place. */
void copy_link_neighbors(const char *folder, const char *original, const char *root)
{
    char above[PATH_MAX];
    char *slash;

    snprintf(above, sizeof above, "%s", original);
    while ((slash = strrchr(above, '/')) != NULL) {
        *slash = '\0';
        if (!file_is_in_folder(above, root))
            return;
        link_entries(folder, above);
    }
}
