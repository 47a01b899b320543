/* zip.c - builds an uncompressed zip archive with one file, which function.c uses as the package of inline code or of a
 * folder. */
#include "base/base64.h"
#include "base/zip.h"
#include "template/apply/apply.h"

char *lii_zip_encode(li_slice zip)
{
    lii_buf text;

    lii_buf_init(&text, &lii_malloc_allocator);
    lii_base64(&text, zip.ptr, zip.len);
    if (lii_buf_add_byte(&text, '\0') != LI_OK)
        lii_buf_fini(&text);
    return lii_buf_take(&text, NULL);
}

char *lii_zip_of_file(const char *name, const char *text)
{
    char *base64 = NULL;
    lii_zip zip;

    lii_zip_init(&zip, &lii_malloc_allocator);
    lii_zip_add(&zip, name, (li_slice){ text, strlen(text) }, 0);
    if (lii_zip_end(&zip, "") == LI_OK)
        base64 = lii_zip_encode((li_slice){ zip.out.data, zip.out.len });
    lii_zip_fini(&zip);
    return base64;
}
