/* zip_help.h - zips made by hand, so that they can be wrong: files are stored as they are. */
#ifndef TESTS_SUPPORT_ZIP_HELP_H
#define TESTS_SUPPORT_ZIP_HELP_H

#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/crc.h"

typedef struct zip_maker {
    lii_buf out, list; /* the files, and the directory at the end */
    unsigned n;
} zip_maker;

static inline void zip_number(lii_buf *out, uint64_t value, int n_bytes)
{
    for (; n_bytes > 0; n_bytes--, value >>= 8)
        lii_buf_add_byte(out, (char)(value & 255));
}

static inline void zip_begin(zip_maker *zip)
{
    lii_buf_init(&zip->out, &lii_malloc_allocator);
    lii_buf_init(&zip->list, &lii_malloc_allocator);
    zip->n = 0;
}

/* mode 0: of a system without permissions */
static inline void zip_add(zip_maker *zip, const char *name, size_t name_len, mode_t mode, const char *data, size_t len)
{
    uint64_t at = zip->out.len;
    lii_buf *to = &zip->out;
    int is_list;

    for (is_list = 0; is_list < 2; is_list++, to = &zip->list) {
        zip_number(to, is_list ? 0x02014b50 : 0x04034b50, 4);
        if (is_list)
            zip_number(to, mode ? 0x0314 : 20, 2);
        zip_number(to, 20, 2);
        zip_number(to, 0, 8); /* flags, stored, time and date */
        zip_number(to, lii_crc32(data, len), 4);
        zip_number(to, len, 4);
        zip_number(to, len, 4);
        zip_number(to, name_len, 2);
        zip_number(to, 0, is_list ? 8 : 2);
        if (is_list) {
            zip_number(to, (uint64_t)mode << 16, 4);
            zip_number(to, at, 4);
        }
        lii_buf_add(to, name, name_len);
    }
    lii_buf_add(&zip->out, data, len);
    zip->n++;
}

/* What more than 65,534 files need before the end. */
static inline void zip_end_large(zip_maker *zip, uint64_t at)
{
    uint64_t end = zip->out.len;

    zip_number(&zip->out, 0x06064b50, 4);
    zip_number(&zip->out, 44, 8);
    zip_number(&zip->out, 45 | 45 << 16, 4);
    zip_number(&zip->out, 0, 8);
    zip_number(&zip->out, zip->n, 8);
    zip_number(&zip->out, zip->n, 8);
    zip_number(&zip->out, zip->list.len, 8);
    zip_number(&zip->out, at, 8);
    zip_number(&zip->out, 0x07064b50, 4);
    zip_number(&zip->out, 0, 4);
    zip_number(&zip->out, end, 8);
    zip_number(&zip->out, 1, 4);
}

static inline void zip_end(zip_maker *zip)
{
    uint64_t at = zip->out.len;
    unsigned n = zip->n < 65535 ? zip->n : 65535;

    lii_buf_add(&zip->out, zip->list.data, zip->list.len);
    if (n == 65535)
        zip_end_large(zip, at);
    zip_number(&zip->out, 0x06054b50, 4);
    zip_number(&zip->out, 0, 4);
    zip_number(&zip->out, n, 2);
    zip_number(&zip->out, n, 2);
    zip_number(&zip->out, zip->list.len, 4);
    zip_number(&zip->out, at, 4);
    zip_number(&zip->out, 0, 2);
    lii_buf_fini(&zip->list);
}

#endif
