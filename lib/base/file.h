/* file.h - read-only access to files and folders. The template library makes all of its file system calls through it.
 * Paths are UTF-8. */
#ifndef LII_BASE_FILE_H
#define LII_BASE_FILE_H

#include <stddef.h>
#include <stdint.h>

enum { LII_PATH_SIZE = 4096 };

typedef struct lii_file_info {
    int is_folder;
    uint64_t size;
    uint64_t modified_ns;
} lii_file_info;

/* Read a regular file of at most 16 MB. The caller frees the result, which ends in NUL. NULL: see *why. */
char *lii_file_read(const char *path, size_t *len, const char **why);
/* The same for a file that people edit. It removes a byte order mark, and refuses a NUL byte, which UTF-16 has. */
char *lii_file_read_text(const char *path, size_t *len, const char **why);
/* Does that in place to data that was read in another way, and ends in NUL. Returns NULL, or why it is no text. */
const char *lii_file_make_text(char *data, size_t *len);
/* lii_file_read for a zip or jar file of code, which may have 250 MB. */
char *lii_file_read_package(const char *path, size_t *len, const char **why);
/* Read at most len bytes. Returns how many, or a negative number of errno.h. */
int64_t lii_file_read_start(const char *path, void *data, size_t len);
int lii_file_begins_with(const char *path, const char *prefix); /* a prefix of at most 64 bytes */
/* Returns 1 if the path exists. info may be NULL. */
int lii_file_exists(const char *path, lii_file_info *info);
int lii_path_exists(const char *format, ...) __attribute__((format(printf, 1, 2))); /* the same for a formatted path */
/* Call each() with the name of every entry of a folder that ends in suffix. */
void lii_folder_each(const char *folder, const char *suffix, void (*each)(void *user, const char *name), void *user);

/* Make a path absolute and resolve its symbolic links. The result has forward slashes on every system. Returns NULL, or
 * why that failed. */
const char *lii_path_resolve(const char *path, char out[LII_PATH_SIZE]);
int lii_path_is_absolute(const char *path);

#endif
