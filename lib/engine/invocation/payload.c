/* payload.c - checks whether the function accepts a request now: the payload's size and JSON, the function's state, and the tenant. */
#include "engine/invocation/invocation.h"
#include "json/scan.h"

li_status lii_payload_check(li_engine *engine, const lii_code *code, int32_t type, uint32_t flags, const char **payload,
                            size_t *payload_len, li_error *err)
{
    int64_t limit = type == LI_EVENT ? LII_CONFIG(engine, async_request_bytes) : LII_CONFIG(engine, sync_request_bytes);
    size_t len = lii_len(*payload, *payload_len);

    if (*payload == NULL && *payload_len != 0 && *payload_len != LI_Z)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "payload", "payload is NULL, but its length is not 0");
    if (len > (uint64_t)limit)
        return lii_error(err, LI_E_TOO_LARGE, type == LI_EVENT ? LI_DETAIL_EVENT_SIZE : LI_DETAIL_REQUEST_SIZE, NULL,
                         "%zu byte payload; the limit is %lld", len, (long long)limit);
    if (len == 0 && !(code->flags & LI_FUNCTION_RAW)) {
        *payload = "{}";
        len = 2;
    } else if (!(flags & LI_INVOKE_TRUSTED) && !(code->flags & LI_FUNCTION_RAW)) {
        li_status status = lii_json_validate(*payload, len, err);

        if (status != LI_OK)
            return status;
    }
    if (code->active_ns != 0 && lii_now_ns(engine) < code->active_ns)
        return lii_error(err, LI_E_STATE, LI_DETAIL_FUNCTION_STATE, NULL,
                         "the function is Pending; it becomes Active %lld ms after it was created",
                         (long long)LII_CONFIG(engine, pending_ms));
    *payload_len = len;
    return LI_OK;
}

li_status lii_tenant_check_text(li_slice tenant, li_error *err)
{
    size_t i;

    if (!tenant.ptr)
        return LI_OK;
    tenant = lii_measured(tenant);
    if (tenant.len == 0 || tenant.len > LI_TENANT_MAX)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_TENANT, "tenant", "a tenant ID must have 1 to %d characters, but has %zu",
                         LI_TENANT_MAX, tenant.len);
    for (i = 0; i < tenant.len; i++) {
        char c = tenant.ptr[i];

        if (!(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') && !(c >= '0' && c <= '9') && (c == '\0' || !strchr("._:/=+-@ ", c)))
            return lii_error(err, LI_E_VALIDATION, LI_DETAIL_TENANT, "tenant",
                             "a tenant ID may contain only letters, digits, spaces and ._:/=+-@, but character %zu is none of these", i + 1);
    }
    return LI_OK;
}

/* The messages follow AWS's wording. */
li_status lii_tenant_check(const li_engine *engine, uint32_t function_flags, li_slice tenant, li_error *err)
{
    int needs_tenant = (function_flags & LI_FUNCTION_PER_TENANT) != 0;

    if (tenant.ptr ? needs_tenant || engine->keeps_work : !needs_tenant)
        return LI_OK;
    return lii_error(err, LI_E_INVALID, LI_DETAIL_TENANT, "tenant", "%s",
                     tenant.ptr ? "The invoked function is not enabled with tenancy configuration. Remove the tenant ID from your request and try again."
                                : "The invoked function is enabled with tenancy configuration. Add a valid tenant ID in your request and try again.");
}
