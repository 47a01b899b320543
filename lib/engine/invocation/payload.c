/* payload.c - whether a payload is what the function takes now: size, JSON, the function's state. */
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
