/* start.c - an execution begins: its rows, and then its event. */
#include "base/sends.h"
#include "durable/live.h"
#include "json/scan.h"

/* ---- DurableConfig, in the attributes of a version (DUR-1) */

enum { RETENTION_DAYS = 14 };

static void take_number(lii_json_value config, const char *name, uint64_t *out)
{
    lii_json_value v = lii_json_get(config, name, strlen(name));
    int64_t n;

    if (v.type == LII_JSON_NUMBER && lii_json_i64(v, &n) == 0 && n > 0)
        *out = (uint64_t)n;
}

static void take_config(void *user, const char *json, size_t len)
{
    lii_json_value config = lii_json_get(lii_json_root(json, len), "DurableConfig", 13);
    lii_head *head = user;

    take_number(config, "ExecutionTimeout", &head->timeout_s);
    take_number(config, "RetentionPeriodInDays", &head->retention_days);
}

/* ---- rows */

lii_live *lii_live_begin(lii_durables *r, const li_id *id, const char *parent, li_slice function, li_slice version,
                         li_slice name, const li_durable_event *start, li_status *status, li_error *err)
{
    li_durable_event e = *start;
    lii_head head;
    lii_live *l;

    memset(&head, 0, sizeof head);
    head.timeout_s = LII_WAIT_MOST_S;
    head.retention_days = RETENTION_DAYS;
    lii_slice_copy(head.function, sizeof head.function, function);
    lii_slice_copy(head.version, sizeof head.version, version);
    lii_slice_copy(head.name, sizeof head.name, name);
    lii_slice_copy(head.parent, sizeof head.parent, lii_slice(parent, LI_Z));
    *status = li_function_get_attributes(r->engine, head.function, LI_Z, head.version, LI_Z, take_config, &head, err);
    if (*status != LI_OK)
        return NULL;
    l = lii_live_new(r, id, &head);
    if (!l) {
        *status = lii_no_memory(err, "an execution");
        return NULL;
    }
    if (l->x.n_events > 0) {
        lii_live_close(l);
        *status = lii_fail(err, LI_E_CONFLICT, LI_DETAIL_NONE, NULL, 0, "the execution has already started");
        return NULL;
    }
    e.kind = LI_DURABLE_EXECUTION_STARTED;
    e.time_ms = lii_durable_now_ms(r->engine);
    e.seconds = head.timeout_s;
    *status = lii_live_add(l, &e, err);
    if (*status == LI_OK)
        return l;
    lii_live_close(l);
    return NULL;
}

/* ---- by name (DUR-6, 7) */

static li_status check_name(li_slice name, li_error *err)
{
    if (lii_is_plain(name, 64))
        return LI_OK;
    return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, name.ptr, name.len,
                    "an execution name must have 1 to 64 characters of a-z, A-Z, 0-9, - and _");
}

#define NOT_ACCEPTED "{\"ErrorType\":\"Durable.NotAccepted\"}"

int lii_was_refused(const lii_execution *x)
{
    return x->status == LI_DURABLE_FAILED && lii_slice_is(x->error, NOT_ACCEPTED);
}

/* The execution that has the name. 1: it is answered, *status says how. */
static int find_named(lii_durables *r, const lii_head *head, li_slice payload, const li_durable_options *o, char *arn,
                      li_status *status, li_error *err)
{
    char text[LI_DURABLE_ARN_SIZE];
    int has_ended, is_refused;
    lii_live *l;
    li_id id;

    *status = lii_name_find(r, head, &id);
    if (*status == LI_E_NOT_FOUND)
        return 0;
    if (*status != LI_OK)
        return 1;
    l = lii_live_open(r, &id, status);
    if (!l)
        return *status != LI_E_NOT_FOUND;
    /* nobody else begins a named one now; and after a crash its rows may be there */
    is_refused = l->is_beginning || lii_was_refused(&l->x);
    if (is_refused || lii_retention_is_over(&l->head, lii_durable_now_ms(r->engine))) {
        pthread_mutex_unlock(&l->lock);
        if (is_refused)
            *status = lii_take_back(l);
        else
            *status = lii_live_remove(l, 0, err);
        lii_live_release(l);
        if (is_refused && *status == LI_OK) /* it has gone; or it goes on after all, and has the name */
            return find_named(r, head, payload, o, arn, status, err);
        return *status != LI_OK;
    }
    lii_live_write_arn(l, text);
    if (arn)
        memcpy(arn, text, sizeof text);
    has_ended = l->x.status != LI_DURABLE_RUNNING;
    if (!lii_slice_equal(l->x.input, payload) || strcmp(l->head.version, head->version) != 0 ||
        !lii_slice_equal(l->x.tenant, lii_measured(o->tenant)))
        *status = lii_fail(err, LI_E_CONFLICT, LI_DETAIL_NONE, text, LI_Z, "Execution already started: %s", text);
    else
        *status = lii_waiter_add(l, o);
    pthread_mutex_unlock(&l->lock);
    if (*status == LI_OK && has_ended)
        lii_live_ended(l);
    else if (*status == LI_OK)
        lii_recover_later(r, &id);
    lii_live_release(l);
    return 1;
}

/* ---- the event */

static li_status put_event(lii_live *l, li_slice payload, li_slice trace, int32_t type, li_error *err)
{
    li_invoke_options o = LI_INVOKE_OPTIONS_INIT;
    li_function_info info = { .size = sizeof info };

    if (l->x.tenant.len > 0 &&
        lii_function_describe(l->registry->engine, l->head.function, LI_Z, l->head.version, LI_Z, &info, NULL) ==
            LI_OK &&
        (info.flags & LI_FUNCTION_PER_TENANT))
        o.tenant = l->x.tenant;
    o.qualifier = lii_slice(l->head.version, LI_Z);
    o.request_id = l->id;
    o.trace = trace;
    o.type = type; /* DUR-10: 6 MB when somebody waits */
    o.flags = LII_INVOKE_TURNS;
    return li_invoke_event(l->registry->engine, l->head.function, LI_Z, payload.ptr, payload.len, &o, NULL, err);
}

li_status lii_event_again(lii_live *l)
{
    return put_event(l, l->x.input, l->x.trace, LI_REQUEST_RESPONSE, NULL);
}

li_status lii_take_back(lii_live *l)
{
    li_durable_event e = LII_EVENT_INIT;
    li_status status = LI_OK;
    lii_waiter *waiters = NULL;
    int was_refused, goes_on;

    pthread_mutex_lock(&l->lock);
    e.kind = LI_DURABLE_EXECUTION_FAILED;
    e.time_ms = lii_durable_now_ms(l->registry->engine);
    e.error = LII_S(NOT_ACCEPTED);
    while (l->x.status == LI_DURABLE_RUNNING && l->x.n_events == 1) {
        status = lii_live_add(l, &e, NULL);
        if (status != LI_E_CONFLICT)
            break;
    }
    was_refused = lii_was_refused(&l->x);
    /* the queue had its event after all, or another host has found it without one and put it */
    goes_on = l->x.status && l->x.n_events > 1 && !was_refused;
    /* they are told by whoever could not begin it. Who has found it by its name since waits for its end */
    if (l->is_beginning) {
        waiters = l->waiters;
        l->waiters = NULL;
    }
    if (goes_on)
        l->is_beginning = 0;
    pthread_mutex_unlock(&l->lock);
    lii_waiters_tell(l, waiters, NULL);
    if (was_refused)
        lii_live_ended(l);
    if (!goes_on && status != LI_OK && status != LI_E_CONFLICT)
        return status;
    if (!goes_on)
        return lii_live_remove(l, 1, NULL);
    status = lii_recover_one(l->registry, &l->id, 1); /* it may only have been paused, and have no event */
    if (status == LI_E_BUSY)
        lii_recover_later(l->registry, &l->id);
    if (status == LI_E_BUSY)
        return LI_OK;
    return status;
}

/* Those that begin together lie together in a store: a commit for all that run at once changes few of its pages. */
void lii_live_new_id(li_engine *engine, li_id *id)
{
    uint64_t ms = li_engine_now_ms(engine);
    int i;

    lii_engine_new_id(engine, id);
    for (i = 5; i >= 0; i--, ms >>= 8)
        id->bytes[i] = (uint8_t)(ms & 255);
    id->bytes[6] = (uint8_t)((id->bytes[6] & 15) | 0x70); /* of UUIDs that begin with their time */
}

static li_status begin(lii_durables *r, const li_id *id, const char *parent, const lii_head *head, li_slice payload,
                       const li_durable_options *o, char *arn, li_error *err)
{
    int32_t type = o->patience_ms > 0 ? LI_REQUEST_RESPONSE : LI_EVENT;
    li_durable_event start = LII_EVENT_INIT;
    li_status status;
    li_id fresh;
    lii_live *l;

    start.payload = payload;
    start.tenant = lii_measured(o->tenant);
    start.trace = lii_measured(o->trace);
    start.client_context = lii_measured(o->client_context);
    if (type == LI_EVENT)
        start.flags = LII_STARTED_ASYNC;
    if (!id)
        lii_live_new_id(r->engine, &fresh);
    l = lii_live_begin(r, id ? id : &fresh, parent, lii_slice(head->function, LI_Z), lii_slice(head->version, LI_Z),
                       lii_slice(head->name, LI_Z), &start, &status, err);
    if (!l)
        return status;
    if (arn)
        lii_live_write_arn(l, arn);
    status = lii_waiter_add(l, o);
    l->is_beginning = 1;
    pthread_mutex_unlock(&l->lock);
    if (status == LI_OK)
        status = put_event(l, payload, start.trace, type, err);
    pthread_mutex_lock(&l->lock);
    l->is_beginning = status != LI_OK;
    pthread_mutex_unlock(&l->lock);
    if (status != LI_OK && lii_take_back(l) != LI_OK)
        lii_take_back_later(l);
    else
        lii_live_release(l);
    return status;
}

li_status lii_durable_begin(lii_durables *r, const li_id *id, const char *parent, li_slice function, li_slice payload,
                            const li_durable_options *o, char *arn, li_error *err)
{
    li_slice name = lii_measured(o->name);
    li_slice qualifier = lii_measured(o->qualifier);
    li_function_info info;
    li_status status;
    int is_known;
    int n_tries = 0;
    lii_head head;

    info.size = sizeof info;
    status = lii_function_describe(r->engine, function.ptr, function.len, qualifier.ptr, qualifier.len, &info, err);
    if (status == LI_OK && !(info.flags & LI_FUNCTION_DURABLE))
        status =
            lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, info.name, LI_Z, "%s is not a durable function", info.name);
    if (status == LI_OK && name.ptr)
        status = check_name(name, err);
    if (status != LI_OK)
        return status;
    lii_retention_sweep(r);
    memset(&head, 0, sizeof head);
    memcpy(head.function, info.name, sizeof head.function);
    memcpy(head.version, info.full_version, sizeof info.full_version);
    lii_slice_copy(head.name, sizeof head.name, name);
    if (!name.ptr)
        return begin(r, id, parent, &head, payload, o, arn, err);
    pthread_mutex_lock(&r->starting);
    do { /* another host may begin one of the name at the same moment */
        is_known = find_named(r, &head, payload, o, arn, &status, err);
        if (!is_known)
            status = begin(r, id, parent, &head, payload, o, arn, err);
    } while (!is_known && status == LI_E_CONFLICT && ++n_tries < 3);
    pthread_mutex_unlock(&r->starting);
    return status;
}

li_status li_durable_options_init(li_durable_options *options, size_t size)
{
    static const li_durable_options defaults = LI_DURABLE_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

li_status li_durable_start(li_engine *engine, const char *name, size_t name_len, const char *payload,
                           size_t payload_len, const li_durable_options *options, char arn[LI_DURABLE_ARN_SIZE],
                           li_error *err)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    lii_durables *r = lii_durables_get(engine);
    li_status status = lii_options_read(&o, sizeof o, options, "li_durable_options", err);
    li_slice given = lii_slice(payload, payload_len);
    int64_t most = 0;

    if (status != LI_OK)
        return status;
    if (!r)
        return lii_fail(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL, 0,
                        "durable functions are not enabled; call li_durable_add for this engine");
    if (given.len == 0)
        given = LII_S("{}");
    if (lii_measured(o.tenant).len >= LI_DURABLE_TENANT_SIZE)
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, "tenant", LI_Z,
                        "the id of a tenant must have at most %d bytes", LI_DURABLE_TENANT_SIZE - 1);
    li_config_get(engine, "limits.client_context_bytes", &most);
    if ((lii_measured(o.client_context).len + 2) / 3 * 4 > (uint64_t)most)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_CLIENT_CONTEXT, "client_context", LI_Z,
                        "client context must have at most %lld bytes as base64", (long long)most);
    status = lii_json_validate(given.ptr, given.len, err);
    if (status == LI_OK && o.patience_ms == 0)
        status = lii_sends_check(lii_engine_serial(engine), "the start of a durable execution", err);
    if (status != LI_OK)
        return status;
    return lii_durable_begin(r, NULL, "", lii_slice(name, name_len), given, &o, arn, err);
}
