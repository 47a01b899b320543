/* mapping_check.c - the properties of an event source mapping judged without an engine: those of a template, which is
 * only read. */
#include "api/lambda/mapping.h"
#include "api/members.h"

/* The reader asks a request for its body alone, and answers it. */
li_status li_api_check_mapping(const char *properties, size_t len, li_api_respond respond, void *user)
{
    li_api_request given = {
        .size = sizeof given, .flags = LI_API_OF_HOST, .target = li_z("/"), .body = lii_slice(properties, len)
    };
    li_api *api = lii_calloc(&lii_malloc_allocator, 1, sizeof *api);
    lii_request *request = api ? lii_request_new(api, &given, respond, user) : NULL;
    li_status status = LI_E_NOMEM;

    if (request) {
        request->has_id = 1; /* nobody reads it */
        status = lii_mapping_check(request) == 0 ? LI_OK : LI_E_INVALID;
        if (status == LI_OK)
            lii_request_end(request);
        lii_request_free(atomic_load(&api->spare));
    }
    if (api)
        lii_patterns_free(api);
    lii_free(&lii_malloc_allocator, api);
    return status;
}
