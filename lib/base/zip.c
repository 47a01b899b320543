/* zip.c - writes an uncompressed zip archive (zip.h), for the packages of a template's code. */
#include "base/zip.h"

#include <string.h>

#include "base/crc.h"
#include "base/number.h"

/* The comment of a private entry. */
static const char PRIVATE_MARK[] = "lambdainvoke: private";

enum { LOCAL_HEADER_SIZE = 30, CENTRAL_HEADER_SIZE = 46, END_RECORD_SIZE = 22 };

/* The fields that the local and the central header share: version, no compression, date, CRC, sizes and the length of
 * the name. */
static void add_file_header(lii_buf *to, uint32_t crc, size_t len, size_t name_len)
{
    lii_buf_add_le(to, 20, 2);
    lii_buf_add_le(to, 0, 4);
    lii_buf_add_le(to, 0x00210000, 4);
    lii_buf_add_le(to, crc, 4);
    lii_buf_add_le(to, len, 4);
    lii_buf_add_le(to, len, 4);
    lii_buf_add_le(to, name_len, 4);
}

void lii_zip_init(lii_zip *zip, const li_allocator *allocator)
{
    lii_buf_init(&zip->out, allocator);
    lii_buf_init(&zip->directory, allocator);
    zip->n_files = 0;
    zip->is_private = 0;
}

static void add_zip_entry(lii_zip *zip, li_slice name, li_slice content, unsigned mode)
{
    const char *comment = zip->is_private ? PRIVATE_MARK : "";
    uint32_t crc = lii_crc32(content.ptr, content.len);

    lii_buf_add_le(&zip->directory, 0x02014b50, 4);
    lii_buf_add_le(&zip->directory, 0x0314, 2); /* made on Unix */
    add_file_header(&zip->directory, crc, content.len, name.len);
    lii_buf_add_le(&zip->directory, strlen(comment), 6);
    lii_buf_add_le(&zip->directory, mode << 16, 4);
    lii_buf_add_le(&zip->directory, zip->out.len, 4);
    lii_buf_add(&zip->directory, name.ptr, name.len);
    lii_buf_add_z(&zip->directory, comment);

    lii_buf_add_le(&zip->out, 0x04034b50, 4);
    add_file_header(&zip->out, crc, content.len, name.len);
    lii_buf_add(&zip->out, name.ptr, name.len);
    lii_buf_add(&zip->out, content.ptr, content.len);
    zip->n_files++;
}

void lii_zip_add(lii_zip *zip, const char *name, li_slice content, int is_executable)
{
    add_zip_entry(zip, (li_slice){ name, strlen(name) }, content, is_executable ? 0100755u : 0100644u);
}

void lii_zip_add_folder(lii_zip *zip, const char *name)
{
    add_zip_entry(zip, (li_slice){ name, strlen(name) }, (li_slice){ "", 0 }, 0040755u);
}

void lii_zip_add_link(lii_zip *zip, const char *name, const char *target)
{
    add_zip_entry(zip, (li_slice){ name, strlen(name) }, (li_slice){ target, strlen(target) }, 0120777u);
}

li_status lii_zip_end(lii_zip *zip, const char *comment)
{
    size_t start = zip->out.len;

    if (zip->n_files >= UINT16_MAX || start >= UINT32_MAX)
        return LI_E_TOO_LARGE;
    lii_buf_add(&zip->out, zip->directory.data, zip->directory.len);
    lii_buf_add_le(&zip->out, 0x06054b50, 4);
    lii_buf_add_le(&zip->out, 0, 4);
    lii_buf_add_le(&zip->out, zip->n_files, 2);
    lii_buf_add_le(&zip->out, zip->n_files, 2);
    lii_buf_add_le(&zip->out, zip->directory.len, 4);
    lii_buf_add_le(&zip->out, start, 4);
    lii_buf_add_le(&zip->out, strlen(comment), 2);
    lii_buf_add_z(&zip->out, comment);
    return zip->directory.status == LI_OK ? zip->out.status : zip->directory.status;
}

/* ---- reading such an archive */

static size_t read_little_endian(const char *bytes, size_t n_bytes)
{
    return (size_t)lii_read_le(bytes, n_bytes);
}

/* The offset of the central directory, or archive.len if there is none. */
static size_t find_central_directory(li_slice archive)
{
    size_t n_last;

    for (n_last = END_RECORD_SIZE; n_last <= archive.len && n_last <= END_RECORD_SIZE + UINT16_MAX; n_last++) {
        const char *record = archive.ptr + archive.len - n_last;

        if (memcmp(record, "PK\5\6", 4) == 0 && read_little_endian(record + 16, 4) < archive.len)
            return read_little_endian(record + 16, 4);
    }
    return archive.len;
}

/* Returns 0 if the entry is compressed, or does not lie in the archive. */
static int copy_zip_entry(lii_zip *zip, li_slice archive, const char *header)
{
    li_slice name = { header + CENTRAL_HEADER_SIZE, read_little_endian(header + 28, 2) };
    uint64_t start = (uint64_t)read_little_endian(header + 42, 4) + LOCAL_HEADER_SIZE + name.len;
    size_t len = read_little_endian(header + 20, 4);

    if (read_little_endian(header + 10, 2) != 0 || start + len > archive.len || zip->out.len > archive.len)
        return 0;
    add_zip_entry(zip, name, (li_slice){ archive.ptr + start, len }, (unsigned)read_little_endian(header + 40, 2));
    return 1;
}

int lii_zip_copy_public(lii_zip *zip, li_slice archive)
{
    size_t at = find_central_directory(archive);
    int has_private = 0;

    while (archive.len - at >= CENTRAL_HEADER_SIZE && memcmp(archive.ptr + at, "PK\1\2", 4) == 0) {
        const char *header = archive.ptr + at;
        size_t comment_at = CENTRAL_HEADER_SIZE + read_little_endian(header + 28, 2) +
                            read_little_endian(header + 30, 2);
        size_t comment_len = read_little_endian(header + 32, 2);

        if (comment_at + comment_len > archive.len - at)
            return 0;
        if (comment_len == strlen(PRIVATE_MARK) && memcmp(header + comment_at, PRIVATE_MARK, comment_len) == 0)
            has_private = 1;
        else if (!copy_zip_entry(zip, archive, header))
            return 0;
        at += comment_at + comment_len;
    }
    return has_private;
}

void lii_zip_fini(lii_zip *zip)
{
    lii_buf_fini(&zip->out);
    lii_buf_fini(&zip->directory);
}
