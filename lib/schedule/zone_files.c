/* zone_files.c - zones from the system's files, read as they are: no TZ, no tzset, no environment (TRG-154). */
#include <stdio.h>

#include "base/file.h"
#include "base/os.h"
#include "schedule/zone.h"

enum { FILE_MAX = 16384, PATH_SIZE = 128 }; /* the largest zone has under 5 KB */

static const char *const directories[] = { "/usr/share/zoneinfo", "/usr/lib/zoneinfo", "/usr/share/lib/zoneinfo",
                                           "/etc/zoneinfo" };

/* All of a regular file: how many bytes, or a negative number of errno.h. */
static int64_t read_file(const char *path, unsigned char *data, size_t size)
{
    lii_os_info info;
    int got = lii_os_stat(path, &info);

    return got < 0 ? got : info.type == LII_OS_FILE ? lii_file_read_start(path, data, size) : -ENOENT;      /* a directory of zones */
}

static li_status read_zone(void *self, const char *zone, void (*give)(void *user, const void *data, size_t len), void *user)
{
    unsigned char data[FILE_MAX];
    char path[PATH_SIZE];
    int64_t len;
    size_t i;

    (void)self;
    if (!LII_OS_HAS_ZONE_FILES)
        return LI_E_NOTSUP;
    for (i = 0; i < sizeof directories / sizeof *directories; i++) {
        snprintf(path, sizeof path, "%s/%s", directories[i], zone);
        len = read_file(path, data, sizeof data);
        if (len >= 0) {
            give(user, data, (size_t)len);
            return LI_OK;
        }
        if (len != -ENOENT && len != -ENOTDIR)
            return LI_E_IO;
    }
    return LI_E_NOT_FOUND;
}

const li_zone_source_ops lii_zone_files = { sizeof(li_zone_source_ops), 1, 0, "files", read_zone, NULL };
