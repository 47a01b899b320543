/* failure.c - pure: what an on-failure destination gets of a batch that was given up (ESM-201, 202). */
#include "base/time.h"
#include "json/write.h"
#include "mapping/poller.h"

static void response_context(lii_json_writer *w, const lii_failure *f)
{
    if (f->is_uncalled) {
        lii_json_key(w, "responseContext");
        lii_json_null(w);
    }
    if (f->is_uncalled || f->reason != LII_DISCARD_RETRIES || f->status_code == 0)
        return;
    lii_json_key(w, "responseContext");
    lii_json_open(w, '{');
    lii_json_member_u64(w, "statusCode", (uint64_t)f->status_code);
    lii_json_member_string(w, "executedVersion", f->version, LI_Z);
    lii_json_key(w, "functionError");
    if (f->function_error == LI_FUNCTION_ERROR_NONE)
        lii_json_null(w);
    else
        lii_json_string(w, f->function_error == LI_FUNCTION_ERROR_HANDLED ? "Handled" : "Unhandled", LI_Z);
    lii_json_close(w, '}');
}

void lii_failure_write(lii_buf *out, const lii_failure *f)
{
    char at[LII_TIME_SIZE];
    lii_json_writer w;

    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    lii_json_key(&w, "requestContext");
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "requestId", f->request_id, LI_Z);
    lii_json_member_string(&w, "functionArn", f->function_arn, LI_Z);
    lii_json_member_string(&w, "condition", f->condition ? f->condition : f->reason == LII_DISCARD_AGE ? "RecordAgeExceeded" : "RetryAttemptsExhausted", LI_Z);
    lii_json_member_u64(&w, "approximateInvokeCount", f->attempts ? f->attempts : 1);
    lii_json_close(&w, '}');
    response_context(&w, f);
    lii_json_member_string(&w, "version", "1.0", LI_Z);
    lii_time_ms(f->time_ms, at);
    lii_json_member_string(&w, "timestamp", at, LI_Z);
    if (f->batch_info) {
        lii_json_key(&w, f->batch_info);
        lii_buf_add_byte(out, '{');
        lii_buf_add(out, f->described.ptr, f->described.len);
        lii_buf_add_byte(out, '}');
        w.needs_comma = 1;
    }
    if (f->window.len > 0) {
        lii_json_key(&w, "timeWindowInfo");
        lii_json_raw(&w, f->window.ptr, f->window.len);
    }
    if (f->payload.len > 0 && f->is_object) {
        lii_json_key(&w, "payload");
        lii_json_raw(&w, f->payload.ptr, f->payload.len);
    } else if (f->payload.len > 0) {
        lii_json_member_string(&w, "payload", f->payload.ptr, f->payload.len);
    }
    lii_json_close(&w, '}');
}
