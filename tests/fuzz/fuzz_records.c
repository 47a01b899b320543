/* fuzz_records.c - any bytes as the JSON event of a batch give records that keep the rules of batch.h, or an error with
 * a reason. */
#include <stdlib.h>

#include "mapping/records/records.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_slice(li_slice text, size_t event_size)
{
    int is_valid = text.ptr ? text.len <= event_size && text.ptr[text.len] == '\0' : text.len == 0;

    if (!is_valid)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    lii_records records = { .allocator = &lii_malloc_allocator };
    li_error err = LI_ERROR_INIT;
    li_status status = lii_records_of_event(&records, (li_slice){ (const char *)data, size }, 1, &err);

    if (status != LI_OK && (status != LI_E_INVALID || !err.text[0]))
        abort();
    for (size_t i = 0; i < records.n; i++) {
        const li_batch_record *r = &records.all[i]->record;

        if (r->index != i || r->attempt == 0)
            abort();
        check_slice(r->value, size);
        check_slice(r->key, size);
        check_slice(r->id, size);
        check_slice(r->partition, size);
        check_slice(r->position, size);
        for (size_t k = 0; k < r->n_headers; k++) {
            check_slice(r->headers[k].name, size);
            check_slice(r->headers[k].value, size);
        }
    }
    lii_records_clear(&records);
    return 0;
}
