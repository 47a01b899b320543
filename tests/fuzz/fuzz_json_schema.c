/* fuzz_json_schema.c - models of request validators. The input is a schema, which also serves as the API's other
 * models, and after the first ` a body. Every refusal must have a text. */
#include <stdlib.h>

#include <lambdainvoke/services.h>

#include "service/json_schema.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = size ? (const char *)data : "", *mark = memchr(text, '`', size);
    li_slice schema = lii_piece(text, mark ? (size_t)(mark - text) : size);
    li_error err = LI_ERROR_INIT;

    if (li_json_schema_check(schema.ptr, schema.len, schema.ptr, schema.len, NULL) == LI_E_JSON || !mark)
        return 0;
    if (lii_json_schema_validate(&lii_malloc_allocator, schema, schema, lii_piece(mark + 1, size - schema.len - 1),
                                 &err) != LI_OK &&
        !err.text[0])
        abort();
    return 0;
}
