/* copy.c - copies the folder or zip file that a command has built, for outputs.c. A file that has not changed since the
 * previous copy becomes a hard link to that copy's file. Nothing is linked to the project's own files, because a build
 * may write into them. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "server/common/copy.h"

enum { COPY_BYTES_MAX = 1000 << 20, COPY_ENTRIES_MAX = 200000 };
enum { NEIGHBORS_MAX = 200 }; /* in one folder; the links would otherwise grow with the square of the functions */

/* One file, link or folder. */
typedef struct copy_entry {
    const char *from;
    const struct stat *info;
    char to[2 * PATH_MAX], previous[2 * PATH_MAX];
} copy_entry;

/* A tool may set a file's modification time to a constant, but not the time of its last change. */
static int is_unchanged(const tree_copy *c, const copy_entry *e)
{
    struct stat old;

    if (!c->previous || file_time_ns(&e->info->st_ctim) >= c->previous_ns || lstat(e->previous, &old) != 0)
        return 0;
    return old.st_size == e->info->st_size && file_time_ns(&old.st_mtim) == file_time_ns(&e->info->st_mtim);
}

/* The copy keeps the modification time, by which Python validates its cached bytecode. */
static int copy_content(int from, const copy_entry *e)
{
    const struct timespec times[] = { e->info->st_atim, e->info->st_mtim };
    int to = open(e->to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, e->info->st_mode & 0777);
    ssize_t n = 1;
    int error;

    if (to < 0)
        return errno;
    while (n > 0)
        n = sendfile(to, from, NULL, 1 << 30);
    error = n < 0 ? errno : 0;
    futimens(to, times);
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
    if (is_unchanged(c, e) && link(e->previous, e->to) == 0)
        return 0;
    from = open(e->from, O_RDONLY | O_CLOEXEC);
    if (from < 0)
        return errno == ENOENT || errno == EACCES ? 0 : errno;
    c->has_new_file = 1;
    error = copy_content(from, e);
    close(from);
    return error;
}

static int add_link(tree_copy *c, const char *target, const copy_entry *e)
{
    c->names_hash += lii_hash(target, strlen(target));
    return symlink(target, e->to) == 0 ? 0 : errno;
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

static int copy_current(tree_copy *c, walk *w)
{
    copy_entry e = { .from = w->path, .info = &w->info };

    if (w->error || strcmp(w->name, ".git") == 0 || strcmp(w->name, ".aws-sam") == 0)
        return 0;
    if (++c->n_entries > COPY_ENTRIES_MAX)
        return EFBIG;
    c->names_hash = c->names_hash * 31 + lii_hash(w->below, strlen(w->below));
    snprintf(e.to, sizeof e.to, "%s/%s", c->to, w->below);
    snprintf(e.previous, sizeof e.previous, "%s/%s", c->previous ? c->previous : "", w->below);
    if (w->is_link)
        return copy_link(c, &e, w->depth);
    if (own_files_have(&c->secrets, &w->info))
        return add_link(c, w->path, &e);
    if (!S_ISDIR(w->info.st_mode))
        return S_ISREG(w->info.st_mode) ? copy_file(c, &e) : 0;
    if (stays_in_place(c, w))
        return add_link(c, w->path, &e);
    if (mkdir(e.to, 0755) != 0)
        return errno;
    walk_enter(w);
    return 0;
}

/* The folder may contain the temporary folder, into which it is copied. */
static int copy_folder(tree_copy *c)
{
    int error = mkdir(c->to, 0755) == 0 ? 0 : errno;
    walk w;

    walk_open(&w, c->from);
    while (!error && walk_next(&w))
        if (!file_is_in_folder(c->to, w.path))
            error = copy_current(c, &w);
    walk_close(&w);
    return error;
}

int copy_tree(tree_copy *c)
{
    struct stat info;
    copy_entry e = { .from = c->from, .info = &info };

    if (stat(c->from, &info) != 0)
        return -1;
    snprintf(e.to, sizeof e.to, "%s", c->to);
    snprintf(e.previous, sizeof e.previous, "%s", c->previous ? c->previous : "");
    errno = S_ISDIR(info.st_mode) ? copy_folder(c) : copy_file(c, &e);
    return errno == 0 ? 0 : -1;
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
