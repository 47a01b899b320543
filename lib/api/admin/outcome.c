/* outcome.c - how an event ended. */
#include <lambdainvoke/jobs.h>

#include "api/request.h"

static const char *state_name(int32_t state)
{
    static const char *const names[] = { "", "waiting", "running", "succeeded", "delivered", "dropped" };

    return state >= 1 && state <= 5 ? names[state] : "unknown";
}

static void note_failed(void *is_stored, const li_job *job)
{
    *(int *)is_stored = job->state == LI_JOB_FAILED;
}

static int is_stored_as_failed(li_engine *engine, const li_id *id, int32_t state)
{
    int is_stored = 0;

    if (state == LI_EVENT_DELIVERED || state == LI_EVENT_DROPPED)
        li_job_get(engine, id, note_failed, &is_stored, NULL);
    return is_stored;
}

static void get_outcome(lii_request *request)
{
    li_outcome o = LI_OUTCOME_INIT;
    lii_json_writer w;
    uint32_t i;
    li_id id;

    if (lii_request_event_id(request, &id) != 0)
        return;
    if (li_event_outcome(request->engine, &id, &o) != LI_OK) {
        lii_reply_error(request, 404, "ResourceNotFoundException", "User",
                        "Event not found. The ID is unknown, or its outcome is no longer stored.");
        return;
    }
    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "State", state_name(o.state), LI_Z);
    lii_json_member_string(&w, "Condition", li_condition_name(o.condition), LI_Z);
    lii_json_member_string(&w, "DropReason", li_drop_name(o.drop_reason), LI_Z);
    lii_json_member_u64(&w, "Starts", o.starts);
    lii_json_member_u64(&w, "Throttles", o.throttles);
    lii_json_member_u64(&w, "AcceptedMs", o.accepted_ms);
    lii_json_member_u64(&w, "EndedMs", o.ended_ms);
    lii_json_member_bool(&w, "IsStored", is_stored_as_failed(request->engine, &id, o.state));
    lii_json_key(&w, "Attempts");
    lii_json_open(&w, '[');
    for (i = 0; i < o.n_attempts; i++) {
        lii_json_open(&w, '{');
        lii_json_member_u64(&w, "StartMs", o.attempts[i].start_ms);
        lii_json_member_u64(&w, "EndMs", o.attempts[i].end_ms);
        lii_json_member_u64(&w, "StatusCode", o.attempts[i].status_code);
        lii_json_close(&w, '}');
    }
    lii_json_close(&w, ']');
    if (o.record)
        lii_json_member_raw(&w, "Record", o.record, o.record_len);
    lii_json_close(&w, '}');
    li_outcome_fini(&o);
    lii_reply(request, 200);
}

const lii_route lii_outcome_routes[] = {
    { "GET", "/_lambdainvoke/outcomes/{}", "outcomes", get_outcome, LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};
