/* fuzz_vtl.c - mapping templates. The input is a template, and after the first ` a body. Rendering must fail if the
 * check does, and the overrides must be JSON. */
#include <stdlib.h>

#include <lambdainvoke/services.h>

#include "json/scan.h"
#include "service/vtl/vtl.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = size ? (const char *)data : "", *mark = memchr(text, '`', size);
    li_slice template = lii_piece(text, mark ? (size_t)(mark - text) : size);
    lii_vtl_input input = { .params = LII_S("{\"path\":{\"a\":\"1\"},\"header\":{\"B\":\"2\"}}"),
                            .context = LII_S("{\"stage\":\"x\"}") };
    li_status checked = li_vtl_check(template.ptr, template.len, NULL), status;
    li_error err = LI_ERROR_INIT;
    lii_buf out, overrides;

    if (mark)
        input.body = lii_piece(mark + 1, size - template.len - 1);
    lii_buf_init(&out, &lii_malloc_allocator);
    lii_buf_init(&overrides, &lii_malloc_allocator);
    status = lii_vtl_render(template, &input, &out, &overrides, &err);
    if (checked != LI_OK && status != checked)
        abort();
    if (status == LI_OK ? lii_json_check(overrides.data, overrides.len, LII_JSON_DEPTH, NULL) != 0 : err.line == 0)
        abort();
    lii_buf_fini(&out);
    lii_buf_fini(&overrides);
    return 0;
}
