/* snapshot.h - finds changed files by comparing their status with that of the previous scan, for --poll. watch.c uses it
 * where a file system sends no events, as shared folders of virtual machines do. */
#ifndef SERVER_SNAPSHOT_H
#define SERVER_SNAPSHOT_H

typedef struct snapshot snapshot;

/* changed is called during a scan, for each path that was created, changed or deleted since the previous one. A path
 * that the previous scan did not look for is no change. NULL: out of memory. */
snapshot *snapshot_new(void (*changed)(void *user, const char *path), void *user);

/* A scan is any number of these two calls, and then snapshot_end. Paths are absolute. */
void snapshot_add_path(snapshot *s, const char *path);   /* it need not exist */
void snapshot_add_folder(snapshot *s, const char *path); /* its entries, but not theirs */
void snapshot_end(snapshot *s);

#endif
