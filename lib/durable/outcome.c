/* outcome.c - interprets the response of a durable function: the execution suspends, has ended, or the invocation is
 * retried. */
#include "durable/live.h"
#include "json/scan.h"

/* What a handler in C answers when it has to wait: known by its address. */
char lii_asleep[1] = "";

int32_t lii_durable_sleep(li_invocation *invocation)
{
    li_invocation_respond_give(invocation, lii_asleep, 0, NULL, NULL);
    return LI_PENDING;
}

static li_slice raw(lii_json_value v)
{
    if (v.type == LII_JSON_NONE)
        return lii_slice(NULL, 0);
    return lii_slice(v.ptr, v.len);
}

int lii_error_is_one(lii_json_value error)
{
    static const char *const texts[] = { "ErrorType", "ErrorMessage", "ErrorData" };
    lii_json_value v, key;
    lii_json_value trace = lii_json_get(error, "StackTrace", 10);
    size_t i;
    size_t at = 0;

    for (i = 0; i < 3; i++) {
        v = lii_json_get(error, texts[i], strlen(texts[i]));
        if (v.type != LII_JSON_NONE && v.type != LII_JSON_NULL && v.type != LII_JSON_STRING)
            return 0;
    }
    while (trace.type == LII_JSON_ARRAY && lii_json_next(trace, &at, &key, &v))
        if (v.type != LII_JSON_STRING)
            return 0;
    if (error.type != LII_JSON_OBJECT && error.type != LII_JSON_NONE)
        return 0;
    return trace.type == LII_JSON_ARRAY || trace.type == LII_JSON_NONE || trace.type == LII_JSON_NULL;
}

li_status lii_error_check(li_slice json, li_error *err)
{
    li_status status = lii_json_validate(json.ptr, json.len, err);

    if (status == LI_OK && !lii_error_is_one(lii_json_root(json.ptr, json.len)))
        status = lii_fail(err, LI_E_JSON, LI_DETAIL_NONE, NULL, 0, "The error must be " LII_ERROR_FORM ".");
    return status;
}

/* The same words under other names. */
li_slice lii_error_read(li_slice document, lii_buf *out)
{
    static const struct {
        const char *of_runtime, *of_execution;
        int type;
    } members[] = {
        { "errorType", "ErrorType", LII_JSON_STRING },
        { "errorMessage", "ErrorMessage", LII_JSON_STRING },
        { "stackTrace", "StackTrace", LII_JSON_ARRAY },
    };
    lii_json_value root;
    lii_json_writer w;
    size_t i;

    if (lii_json_check(document.ptr, document.len, LII_JSON_DEPTH, NULL) != 0)
        return LII_S("{\"ErrorType\":\"Unknown\"}");
    root = lii_json_root(document.ptr, document.len);
    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    for (i = 0; i < sizeof members / sizeof members[0]; i++) {
        lii_json_value v = lii_json_get(root, members[i].of_runtime, LI_Z);

        if (v.type == LII_JSON_NONE)
            v = lii_json_get(root, members[i].of_execution, LI_Z);
        if ((int)v.type == members[i].type)
            lii_json_member_raw(&w, members[i].of_execution, v.ptr, v.len);
    }
    lii_json_close(&w, '}');
    return lii_slice(out->data, out->len);
}

/* Whether the function could not answer, so that the turn is tried again: it ran out of time, or its process ended. */
static int is_of_runtime(li_slice error)
{
    lii_json_value type = lii_json_get(lii_json_root(error.ptr, error.len), "ErrorType", 9);

    return type.len > 8 && (memcmp(type.ptr, "\"Runtime.", 9) == 0 || memcmp(type.ptr, "\"Sandbox.", 9) == 0);
}

int lii_is_without_code(const lii_durables *r, li_slice error)
{
    if (!r->host[0] || !error.ptr)
        return 0;
    return lii_json_text_is(lii_json_get(lii_json_parse(error.ptr, error.len), "ErrorType", 9),
                            "Runtime.InvalidEntrypoint", 25);
}

static void wrong(lii_turn_outcome *o, const char *message, lii_buf *text)
{
    lii_buf_clear(text);
    lii_buf_addf(text, "{\"ErrorType\":\"InvalidParameterValueException\",\"ErrorMessage\":\"%s\"}", message);
    o->status = LI_DURABLE_FAILED;
    o->result = lii_slice(NULL, 0);
    o->error = lii_slice(text->data, text->len);
}

/* What AWS's SDKs answer (DUR-25, 26). */
static void read_answer(const lii_live *l, li_slice answer, lii_turn_outcome *o, lii_buf *text)
{
    lii_json_value root = lii_json_parse(answer.ptr, answer.len);
    lii_json_value status = lii_json_get(root, "Status", 6);
    lii_json_value result = lii_json_get(root, "Result", 6);
    lii_json_value error = lii_json_get(root, "Error", 5);

    if (status.type == LII_JSON_STRING && lii_json_text_is(status, "PENDING", 7)) {
        if (!l->is_cut && !lii_execution_waits(&l->x) && l->x.stalls + 1 >= LII_TURN_STALLS)
            wrong(o, "Cannot return PENDING status with no pending operations.", text);
    } else if (status.type == LII_JSON_STRING && lii_json_text_is(status, "SUCCEEDED", 9)) {
        if (error.type != LII_JSON_NONE && error.type != LII_JSON_NULL) {
            wrong(o, "Cannot provide an Error for SUCCEEDED status.", text);
            return;
        }
        if (result.type != LII_JSON_NONE && result.type != LII_JSON_NULL && result.type != LII_JSON_STRING) {
            wrong(o, "The Result in invocation output must be a string.", text);
            return;
        }
        o->status = LI_DURABLE_SUCCEEDED;
        if (result.type == LII_JSON_STRING && lii_buf_reserve(text, result.len) == LI_OK) {
            text->len = lii_json_text(result, text->data, text->cap);
            o->result = lii_slice(text->data, text->len);
        }
    } else if (status.type == LII_JSON_STRING && lii_json_text_is(status, "FAILED", 6)) {
        if (result.type != LII_JSON_NONE && result.type != LII_JSON_NULL) {
            wrong(o, "Cannot provide a Result for FAILED status.", text);
            return;
        }
        if (error.type != LII_JSON_NULL && !lii_error_is_one(error)) {
            wrong(o, "The Error in invocation output must be " LII_ERROR_FORM ".", text);
            return;
        }
        o->status = LI_DURABLE_FAILED;
        if (error.type == LII_JSON_NULL)
            o->error = lii_slice(NULL, 0);
        else
            o->error = raw(error);
    } else {
        wrong(o, "Invalid Status in invocation output.", text);
    }
}

void lii_turn_read(const lii_live *l, li_slice answer, int32_t function_error, lii_turn_outcome *o, lii_buf *text)
{
    memset(o, 0, sizeof *o);
    o->status = LI_DURABLE_RUNNING;
    if (function_error != LI_FUNCTION_ERROR_NONE && l->is_foreign && l->is_cut)
        return; /* it was to end, however it understood that */
    if (function_error != LI_FUNCTION_ERROR_NONE) {
        o->error = lii_error_read(answer, text);
        o->has_failed = l->is_foreign || is_of_runtime(o->error);
        if (!o->has_failed || l->x.failures + 1 >= LII_TURN_FAILURES)
            o->status = LI_DURABLE_FAILED;
    } else if (l->is_foreign) {
        read_answer(l, answer, o, text);
    } else if (answer.ptr != lii_asleep) {
        o->status = LI_DURABLE_SUCCEEDED;
        o->result = answer;
    }
    if (o->result.len > l->x.output_most) /* DUR-10 */
        wrong(o, LII_OUTPUT_TOO_LARGE, text);
}
