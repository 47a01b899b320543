/* layers.c - merges the layers of a function into one tree, in which the file of the later layer wins, as in /opt on
 * AWS. code.c asks for it.
 *
 * Files are hard links where possible if the tree is mounted read-only. Otherwise they are copies, because a function
 * that wrote to a hard link would change the layer's source. A layer version never changes, so all environments with
 * the same layers share a tree, and a few trees are kept while no environment uses them.
 *
 * Under a debugger, scripts are symbolic links instead, so that a breakpoint in the project's file is hit. */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/runtime/runtime.h"

enum { MAX_UNUSED_TREES = 8, MAX_LAYER_FILES = 500000 };

struct layer_tree {
    layer_tree *next;
    unsigned n_users;     /* process_lock guards these two */
    pthread_mutex_t lock; /* held while the layers are merged */
    char path[PATH_TEXT]; /* "": they are not merged yet */
    char key[];
};

/* The key of --layer is a layer's name, or its ARN with or without the version, in which * matches anything. */
static int names_layer(const char *key, const char *arn)
{
    const char *name = strstr(arn, ":layer:");
    const char *version;
    char unversioned[400];

    if (fnmatch(key, arn, 0) == 0)
        return 1;
    if (!name || name - arn >= 300)
        return 0;
    name += strlen(":layer:");
    version = name + strcspn(name, ":");
    snprintf(unversioned, sizeof unversioned, "%.*s", (int)(version - arn), arn);
    return fnmatch(key, unversioned, 0) == 0 || strcmp(key, unversioned + (name - arn)) == 0;
}

const char *layer_given(const server_options *o, const char *arn)
{
    char key[400];
    int i;

    for (i = 0; i < o->n_layers; i++) {
        snprintf(key, sizeof key, "%.*s", (int)strcspn(o->layers[i], "="), o->layers[i]);
        if (names_layer(key, arn))
            return strchr(o->layers[i], '=') + 1;
    }
    return NULL;
}

/* ---- merging. These functions return 0, or -1 with errno, and with the path that has failed in `from`. */

typedef struct merge {
    char root[PATH_TEXT]; /* the real path of the layer */
    char from[PATH_TEXT], to[PATH_TEXT];
    unsigned n_files;
    int may_link;
    int is_debugged;
    int links_scripts; /* of the current layer, to their source */
} merge;

/* The copy keeps the modification time, by which Python validates its cached bytecode. */
static int copy_file(const merge *m, const struct stat *info)
{
    const struct timespec times[] = { info->st_atim, info->st_mtim };
    int from = open(m->from, O_RDONLY | O_CLOEXEC);
    int to = from >= 0 ? open(m->to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, info->st_mode & 0777) : -1;
    ssize_t n = to >= 0 ? 1 : -1;
    int error;

    while (n > 0)
        n = sendfile(to, from, NULL, 1 << 30);
    error = errno;
    if (n == 0)
        futimens(to, times);
    if (from >= 0)
        close(from);
    if (to >= 0)
        close(to);
    errno = error;
    return (int)n;
}

/* A link stays a link if it is relative and leads to something in the layer, or to nothing on this machine. Others are
 * followed, as `sam build` does. Returns its length, or 0. */
static size_t read_kept_link(const merge *m, char target[PATH_TEXT])
{
    char real[PATH_TEXT];
    size_t root = strlen(m->root);
    ssize_t n = readlink(m->from, target, PATH_TEXT - 1);

    if (n <= 0)
        return 0;
    target[n] = '\0';
    if (!realpath(m->from, real) || (target[0] != '/' && strncmp(real, m->root, root) == 0 && strchr("/", real[root])))
        return (size_t)n;
    return 0;
}

static int is_script(const char *path)
{
    return fnmatch("*.py", path, 0) == 0 || fnmatch("*.js", path, 0) == 0 || fnmatch("*.[cm]js", path, 0) == 0;
}

/* A link to a folder on the way to it is left out. */
static int merge_subfolder(const merge *m, walk *w)
{
    if (walk_find_parent(w) >= 0)
        return 0;
    if (mkdir(m->to, 0755) != 0 && errno != EEXIST)
        return -1;
    return walk_enter(w) < 0 ? -1 : 0;
}

/* The entry replaces that of an earlier layer, unless both are folders. */
static int merge_entry(merge *m, walk *w)
{
    struct stat there;
    char target[PATH_TEXT];
    int exists = lstat(m->to, &there) == 0;
    int is_link = w->is_link && read_kept_link(m, target) > 0;

    if (++m->n_files > MAX_LAYER_FILES) {
        errno = EFBIG;
        return -1;
    }
    if (!is_link && w->error) {
        errno = w->error;
        return errno == ENOENT ? 0 : -1;
    }
    if (exists && (is_link || !S_ISDIR(w->info.st_mode) || !S_ISDIR(there.st_mode)))
        scratch_remove(m->to);
    if (is_link)
        return symlink(target, m->to);
    if (S_ISDIR(w->info.st_mode))
        return merge_subfolder(m, w);
    if (!S_ISREG(w->info.st_mode))
        return 0;
    if (m->links_scripts && is_script(m->from))
        return symlink(m->from, m->to);
    if (m->may_link && linkat(AT_FDCWD, m->from, AT_FDCWD, m->to, AT_SYMLINK_FOLLOW) == 0)
        return 0;
    return copy_file(m, &w->info);
}

static int merge_root(merge *m, const char *tree)
{
    walk w;
    int failed;

    strcpy(m->from, m->root);
    if (mkdir(tree, 0755) != 0 && errno != EEXIST)
        return -1;
    failed = walk_open(&w, m->root) < 0;
    while (!failed && walk_next(&w)) {
        snprintf(m->from, sizeof m->from, "%s", w.path);
        errno = ENAMETOOLONG;
        failed = (size_t)snprintf(m->to, sizeof m->to, "%s/%s", tree, w.below) >= sizeof m->to ||
                 merge_entry(m, &w) != 0;
    }
    walk_close(&w);
    return failed ? -1 : 0;
}

static li_status unpack_file(const char *zip, size_t len, const char *folder, li_error *err)
{
    int fd = open(zip, O_RDONLY | O_CLOEXEC);
    void *bytes = fd >= 0 ? mmap(NULL, len, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;
    li_status status = LI_E_IO;

    if (bytes != MAP_FAILED) {
        status = li_code_unpack(bytes, len, folder, err);
        munmap(bytes, len);
    } else
        snprintf(err->text, sizeof err->text, "%s", strerror(errno));
    if (fd >= 0)
        close(fd);
    return status;
}

/* The layer is a folder or a zip file. Returns 0, or -1 with the reason in err. */
static int merge_layer(merge *m, const char *layer, const char *tree, li_error *err)
{
    char unpacked[PATH_TEXT + 10] = "";
    li_error why = LI_ERROR_INIT;
    struct stat info;
    int failed = stat(layer, &info) != 0;

    snprintf(m->from, sizeof m->from, "%s", layer);
    if (!failed && !S_ISDIR(info.st_mode)) {
        m->links_scripts = 0;
        snprintf(unpacked, sizeof unpacked, "%s.zip", tree);
        failed = unpack_file(layer, (size_t)info.st_size, unpacked, &why) != LI_OK;
    }
    if (!failed && realpath(unpacked[0] ? unpacked : layer, m->root))
        failed = merge_root(m, tree);
    if (failed) {
        const char *reason = why.text;

        if (!reason[0])
            reason = errno == EFBIG ? "it has too many files" : strerror(errno);
        snprintf(err->text, sizeof err->text, "Cannot extract a layer: %.120s: %.100s", m->from, reason);
    }
    if (unpacked[0])
        scratch_remove(unpacked);
    return failed ? -1 : 0;
}

/* `sam build` copies a layer's source into a subfolder, and installs its dependencies there. The source replaces that
 * copy. */
static int merge_source(merge *m, const local_code *code, const char *tree, li_error *err)
{
    char below[PATH_TEXT + 20];

    m->links_scripts = 0;
    if (code->packages[0] && merge_layer(m, code->packages, tree, err) != 0)
        return -1;
    m->links_scripts = m->is_debugged;
    snprintf(below, sizeof below, "%s/%s", tree, code->subfolder);
    return merge_layer(m, code->folder, below, err);
}

static int merge_nth(merge *m, const process_spec *of, int i, const char *tree, li_error *err)
{
    if (of->layer_sources[i])
        return merge_source(m, of->layer_sources[i], tree, err);
    m->links_scripts = m->is_debugged;
    return merge_layer(m, of->layers[i], tree, err);
}

static void merge_layers(runtimes *all, const process_spec *of, layer_tree *tree, li_error *err)
{
    merge *m = calloc(1, sizeof *m);
    char path[PATH_TEXT];
    int i = 0;

    snprintf(path, sizeof path, "%.4000s/opt-XXXXXX", all->scratch_folder);
    if (!m || !mkdtemp(path)) {
        snprintf(err->text, sizeof err->text, "Cannot create a folder for the layers in %.150s: %s",
                 all->scratch_folder, strerror(errno));
        free(m);
        return;
    }
    m->may_link = mounts_are_available(all);
    m->is_debugged = of->debug_port != 0;
    while (i < of->n_layers && merge_nth(m, of, i, path, err) == 0)
        i++;
    if (i == of->n_layers)
        memcpy(tree->path, path, sizeof path);
    else
        scratch_remove(path);
    free(m);
}

/* ---- the trees */

static void free_tree(layer_tree *tree)
{
    if (tree->path[0])
        scratch_remove(tree->path);
    pthread_mutex_destroy(&tree->lock);
    free(tree);
}

/* The tree with this key, which becomes the first in the list, and has one more user. */
static layer_tree *find_tree(runtimes *all, const char *key)
{
    layer_tree **link, *tree;

    pthread_mutex_lock(&all->process_lock);
    for (link = &all->layer_trees; *link && strcmp((*link)->key, key) != 0; link = &(*link)->next)
        continue;
    tree = *link;
    if (tree) {
        *link = tree->next;
    } else if ((tree = calloc(1, sizeof *tree + strlen(key) + 1)) != NULL) {
        strcpy(tree->key, key);
        pthread_mutex_init(&tree->lock, NULL);
    }
    if (tree) {
        tree->n_users++;
        tree->next = all->layer_trees;
        all->layer_trees = tree;
    }
    pthread_mutex_unlock(&all->process_lock);
    return tree;
}

layer_tree *layer_tree_take(runtimes *all, const process_spec *of, li_error *err)
{
    layer_tree *tree = NULL;
    int i, is_merged;
    lii_buf key;

    lii_buf_init(&key, &lii_malloc_allocator);
    lii_buf_add_u64(&key, all->n_generations);
    if (of->debug_port)
        lii_buf_add_z(&key, " debugged");
    for (i = 0; i < of->n_layers; i++)
        lii_buf_addf(&key, "\n%s %s", of->layer_arns[i], of->layers[i]);
    if (lii_buf_add_byte(&key, '\0') == LI_OK)
        tree = find_tree(all, key.data);
    lii_buf_fini(&key);
    if (!tree) {
        snprintf(err->text, sizeof err->text, "Out of memory for the function's layers");
        return NULL;
    }
    pthread_mutex_lock(&tree->lock);
    if (!tree->path[0])
        merge_layers(all, of, tree, err);
    is_merged = tree->path[0] != '\0';
    pthread_mutex_unlock(&tree->lock);
    if (is_merged)
        return tree;
    layer_tree_release(all, tree);
    return NULL;
}

const char *layer_tree_path(const layer_tree *tree)
{
    return tree->path;
}

void layer_tree_release(runtimes *all, layer_tree *tree)
{
    layer_tree **link;
    layer_tree *oldest = NULL;
    unsigned n_unused = 0;

    if (!tree)
        return;
    pthread_mutex_lock(&all->process_lock);
    tree->n_users--;
    for (link = &all->layer_trees; *link && ((*link)->n_users > 0 || ++n_unused <= MAX_UNUSED_TREES);
         link = &(*link)->next)
        continue;
    oldest = *link;
    if (oldest)
        *link = oldest->next;
    pthread_mutex_unlock(&all->process_lock);
    if (oldest)
        free_tree(oldest);
}

void layer_trees_free(runtimes *all)
{
    layer_tree *tree;

    while ((tree = all->layer_trees) != NULL) {
        all->layer_trees = tree->next;
        free_tree(tree);
    }
}
