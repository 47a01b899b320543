/* react.c - the default reaction of a service to a function's response, and the results and warnings of a trigger. */
#include <stdio.h>

#include "base/log.h"
#include "engine/extend.h"
#include "trigger/delivery/delivery.h"

/* ---- the answer */

void lii_reaction_plain(const li_trigger *t, li_status status, const li_invoke_result *result, lii_reaction *a)
{
    li_error err = LI_ERROR_INIT;
    lii_json_value document;

    if (status != LI_OK) {
        a->status = status == LI_E_TIMEOUT ? 504 : status == LI_E_THROTTLED ? 429 : status == LI_E_DENIED ? 403
                    : status == LI_E_NOT_FOUND ? 404 : 500;
        a->verdict = status == LI_E_TIMEOUT ? "timeout" : "refused";
        return;
    }
    lii_reaction_body(a, result->payload, result->payload_len);
    a->status = 200;
    a->verdict = "ok";
    if (result->function_error != LI_FUNCTION_ERROR_NONE) {
        a->status = 502;
        a->verdict = "function-error";
        return;
    }
    document = lii_json_root(result->payload, result->payload_len);
    if (t->kind->response &&
        (document.type != LII_JSON_OBJECT || lii_shape_check(document, t->kind->response, 0, "response", 0, &err) != LI_OK)) {
        lii_reaction_malformed(a, err.text[0] ? err.text : "it must be a JSON object");
        a->status = 502;
        a->verdict = "malformed";
    }
}

/* ---- results and warnings */

void lii_trigger_ended(li_trigger *t, const char *word)
{
    atomic_store_explicit(&t->last_ms, li_engine_now_ms(t->engine), memory_order_relaxed);
    atomic_store_explicit(&t->last_result, word, memory_order_relaxed);
}

void lii_trigger_failed(li_trigger *t, li_status status)
{
    atomic_fetch_add_explicit(&t->failures, 1, memory_order_relaxed);
    lii_trigger_ended(t, li_status_name(status));
}

void lii_trigger_warn(li_trigger *t, const char *warning)
{
    if (atomic_exchange(&t->warning, warning) == warning)
        return;
    lii_log(lii_engine_logger(t->engine), LI_LOG_WARN, "trigger %s of %s: %s", t->id, lii_trigger_label(t), warning);
    lii_engine_journal(t->engine, LI_STEP_TRIGGER, NULL, t->journal_name, 0, warning);
}

void lii_trigger_watch(li_trigger *t)
{
    if (!t->is_direct && lii_inside_function(t->engine, t->journal_name, strcspn(t->journal_name, ":")))
        lii_trigger_warn(t, "recursive loop: the function's own actions fire this trigger, which invokes it again");
}
