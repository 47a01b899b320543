/* copy.h - copies a folder of code, so that functions can run from it while the original changes. */
#ifndef SERVER_COPY_H
#define SERVER_COPY_H

#include "server/common/common.h"
#include "server/common/files.h"

typedef struct tree_copy {
    const char *from, *to;  /* `to` does not exist, but its parent does. NULL: only compare with `previous` */
    const char *previous;   /* an earlier copy, with which unchanged files are shared */
    uint64_t previous_ns;   /* when that was begun */
    uint64_t installed_ns;  /* a node_modules that is older is no output, and becomes a link */
    own_files secrets;      /* these become links too, because a download knows them by their inodes */
    const char *left_out;   /* the folder of all copies; NULL: leave out each folder on the way to `to` */
    const char *cache_mark; /* a file with this text in its path is copied, but is no change; may be NULL */
    int is_snapshot;        /* its files are read-only, it follows links, and a touched file counts as unchanged */
    int is_durable;         /* its files are flushed to the disk */
    /* the results */
    int has_new_file;
    uint64_t names_hash;
    uint64_t n_bytes, n_entries, n_written;
} tree_copy;

int copy_tree(tree_copy *c); /* 0, or -1 with errno; EFBIG: it is too large */

/* A copy has the original's whole path below a folder of its own. The first function creates the folders on that path,
 * with links to their node_modules and package.json, so that Node.js finds the same packages. It returns 0, or -1 with
 * errno. The second links the other entries of those folders, as far as they are within root. */
int copy_make_surroundings(const char *folder, const char *original);
void copy_link_neighbors(const char *folder, const char *original, const char *root);

#endif
