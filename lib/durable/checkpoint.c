/* checkpoint.c - what AWS's SDKs ask while a function runs: CheckpointDurableExecution and GetDurableExecutionState. */
#include <stdio.h>
#include <stdlib.h>

#include "base/base64.h"
#include "durable/live.h"
#include "json/scan.h"

/* ---- updates as they come: texts are unescaped into one block */

typedef struct reader {
    lii_buf texts; /* as long as all of it: it does not move */
    lii_update *updates;
    size_t n;
    const char *wrong; /* a member of another type than it has to be, and what it is not */
    const char *wanted;
} reader;

/* A member of the type that it has to be; NONE when it is absent or null. What has another is not dropped, it is
 * refused. */
static lii_json_value take(reader *r, lii_json_value object, const char *name, int32_t type)
{
    lii_json_value v = lii_json_field(object, name);
    lii_json_value none = { NULL, 0, LII_JSON_NONE };

    if (v.type == type)
        return v;
    if (v.type != LII_JSON_NONE && v.type != LII_JSON_NULL) {
        r->wrong = name;
        if (type == LII_JSON_STRING)
            r->wanted = "a string";
        else if (type == LII_JSON_NUMBER)
            r->wanted = "a whole number";
        else
            r->wanted = "an object";
    }
    return none;
}

static li_slice take_text(reader *r, lii_json_value object, const char *name)
{
    lii_json_value v = take(r, object, name, LII_JSON_STRING);
    char *at = r->texts.data + r->texts.len;

    if (v.type != LII_JSON_STRING)
        return lii_slice(NULL, 0);
    r->texts.len += lii_json_text(v, at, r->texts.cap - r->texts.len);
    return lii_slice(at, (size_t)(r->texts.data + r->texts.len - at));
}

static int8_t take_name(lii_json_value v, const char *const *names)
{
    int8_t i;

    for (i = 1; names[i]; i++)
        if (v.type == LII_JSON_STRING && lii_json_text_is(v, names[i], strlen(names[i])))
            return i;
    return 0;
}

static uint64_t take_number(reader *r, lii_json_value object, const char *name)
{
    lii_json_value v = take(r, object, name, LII_JSON_NUMBER);
    int64_t n = 0;

    if (v.type == LII_JSON_NUMBER && (lii_json_i64(v, &n) != 0 || n < 0)) {
        r->wrong = name;
        r->wanted = "a non-negative whole number";
        n = 0;
    }
    return (uint64_t)n;
}

/* The service takes no others, and a function would fail there that has them (DUR-52). */
static li_slice take_printable(reader *r, lii_json_value object, const char *name)
{
    li_slice text = take_text(r, object, name);
    size_t i;

    for (i = 0; i < text.len; i++)
        if (text.ptr[i] < ' ' || text.ptr[i] > '~') {
            r->wrong = name;
            r->wanted = "printable ASCII characters";
        }
    return text;
}

static void take_update(reader *r, lii_json_value given, lii_update *u)
{
    static const char *const options_of[] = {
        "", "StepOptions", "WaitOptions", "CallbackOptions", "ChainedInvokeOptions", "ContextOptions", ""
    };
    static const char *const seconds_of[] = {
        "", "NextAttemptDelaySeconds", "WaitSeconds", "TimeoutSeconds", "TimeoutSeconds", "", ""
    };
    lii_json_value options;
    lii_json_value error = take(r, given, "Error", LII_JSON_OBJECT);

    u->type = take_name(lii_json_field(given, "Type"), lii_operation_names);
    u->action = take_name(lii_json_field(given, "Action"), lii_action_names);
    u->id = take_text(r, given, "Id");
    u->name = take_printable(r, given, "Name");
    u->sub_type = take_text(r, given, "SubType");
    u->parent_id = take_text(r, given, "ParentId");
    u->payload = take_text(r, given, "Payload");
    if (error.type == LII_JSON_OBJECT)
        u->error = lii_slice(error.ptr, error.len);
    if (!lii_error_is_one(error)) {
        r->wrong = "Error";
        r->wanted = LII_ERROR_FORM;
    }
    options = take(r, given, options_of[u->type], LII_JSON_OBJECT);
    u->has_options = options.type == LII_JSON_OBJECT;
    u->seconds = take_number(r, options, seconds_of[u->type]);
    if (u->type == LII_TYPE_CALLBACK)
        u->heartbeat_s = take_number(r, options, "HeartbeatTimeoutSeconds");
    u->replays_children = lii_json_field(options, "ReplayChildren").type == LII_JSON_TRUE;
    if (u->type == LII_TYPE_CHAINED_INVOKE) {
        u->function = take_text(r, options, "FunctionName");
        u->tenant = take_text(r, options, "TenantId");
        u->trace = take_text(r, options, "XAmznTraceId");
        u->context = take_text(r, options, "ClientContext");
    }
}

static li_status read_updates(reader *r, li_slice json, li_error *err)
{
    lii_json_value all, key, value;
    size_t at = 0;
    size_t n = 0;
    li_status status;

    if (!json.ptr)
        return LI_OK;
    status = lii_json_validate(json.ptr, json.len, err);
    if (status != LI_OK)
        return status;
    all = lii_json_root(json.ptr, json.len);
    while (all.type == LII_JSON_ARRAY && lii_json_next(all, &at, &key, &value))
        n++;
    r->updates = NULL;
    if (n > 0) {
        r->updates = lii_calloc(r->texts.allocator, n, sizeof *r->updates);
        if (!r->updates || lii_buf_reserve(&r->texts, json.len) != LI_OK)
            return lii_no_memory(err, "a checkpoint");
    }
    for (at = 0; r->n < n && lii_json_next(all, &at, &key, &value); r->n++)
        take_update(r, value, &r->updates[r->n]);
    if (r->wrong)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0, "%s of an update must be %s.", r->wrong, r->wanted);
    return LI_OK;
}

/* ---- names that only this side can give: of callbacks, and of executions that will be */

/* What the invoked function's context object is made of comes as base64 (DUR-83). It is decoded in its place. */
static li_status read_context(lii_update *u, li_error *err)
{
    enum { MOST = 3583 };
    char *text = (char *)(uintptr_t)u->context.ptr;
    size_t len = u->context.len;

    if (!text || len == 0) {
        u->context = lii_slice(NULL, 0);
        return LI_OK;
    }
    if (len <= MOST)
        len = lii_base64_read(text, len, text);
    else
        len = SIZE_MAX;
    if (len == SIZE_MAX || lii_json_check(text, len, 128, NULL) != 0)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0,
                        "ClientContext must be a valid Base64-encoded JSON object of at most %d bytes.", MOST);
    u->context = lii_slice(text, len);
    return LI_OK;
}

static li_status name_targets(lii_live *l, reader *r, char **block, li_error *err)
{
    enum { ID_MOST = 200, ROOM = LI_DURABLE_ARN_SIZE + 24 };
    li_status status;
    size_t i;
    size_t n = 0;

    for (i = 0; i < r->n; i++)
        if (r->updates[i].type == LII_TYPE_CALLBACK || r->updates[i].type == LII_TYPE_CHAINED_INVOKE)
            n++;
    *block = NULL;
    if (n == 0)
        return LI_OK;
    *block = lii_alloc(l->registry->allocator, n * ROOM);
    if (!*block)
        return lii_no_memory(err, "a checkpoint");
    n = 0;
    for (i = 0; i < r->n; i++) {
        lii_update *u = &r->updates[i];
        char *room = *block + n * ROOM;
        lii_buf id;

        if (u->type == LII_TYPE_CHAINED_INVOKE) {
            status = lii_target_name(l->registry, u, room, room + LI_DURABLE_ARN_SIZE, 1, err);
            if (status == LI_OK)
                status = read_context(u, err);
            if (status != LI_OK)
                return status;
        } else if (u->type == LII_TYPE_CALLBACK && u->id.len <= 64) {
            lii_buf_init(&id, l->registry->allocator);
            lii_callback_id(l, u->id, &id);
            if (id.status == LI_OK && id.len < ID_MOST) {
                memcpy(room, id.data, id.len);
                u->function = lii_slice(room, id.len);
            }
            lii_buf_fini(&id);
        } else {
            continue;
        }
        n++;
    }
    return LI_OK;
}

/* ---- tokens: ID/NUMBER, good for one checkpoint of the turn that has it (DUR-42) */

static li_status check_token(const lii_live *l, li_slice token, li_error *err)
{
    char wanted[80];

    lii_token_write(l, wanted);
    if (l->has_turn && !l->is_cut && l->x.status == LI_DURABLE_RUNNING && lii_slice_is(token, wanted))
        return LI_OK;
    if (token.len > LII_TOKEN_ID + 1 && token.ptr[LII_TOKEN_ID] == '/' && memcmp(token.ptr, wanted, LII_TOKEN_ID) != 0)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, token.ptr, token.len,
                        "Checkpoint token is not valid for the durable execution ARN");
    return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, token.ptr, token.len, "Invalid checkpoint token");
}

static lii_live *open_turn(li_engine *engine, const char *arn, size_t arn_len, li_status *status, li_error *err)
{
    lii_live *l = lii_live_open_arn(lii_durables_get(engine), lii_slice(arn, arn_len), status, err);

    if (!l && *status == LI_E_NOT_FOUND)
        *status = lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, arn, arn_len, "Invalid checkpoint token");
    return l;
}

static void write_answer(lii_live *l)
{
    char token[80];
    lii_json_writer w;

    lii_buf_clear(&l->answer);
    lii_json_begin(&w, &l->answer);
    lii_json_open(&w, '{');
    if (l->x.status == LI_DURABLE_RUNNING && !l->is_cut) { /* without one, an SDK ends the turn */
        lii_token_write(l, token);
        lii_json_member_string(&w, "CheckpointToken", token, LI_Z);
    }
    lii_json_key(&w, "NewExecutionState");
    lii_json_open(&w, '{');
    lii_json_key(&w, "Operations");
    lii_json_open(&w, '[');
    lii_news_write(&w, l);
    lii_json_close(&w, ']');
    lii_json_close(&w, '}');
    lii_json_close(&w, '}');
    lii_news_told(&l->x);
}

/* The same question again, whose answer was lost on its way (DUR-43). */
static int is_repeated(const lii_live *l, li_slice token, li_slice client_token)
{
    char last[80];
    lii_live before = { .id = l->id, .token = l->answered_token };

    lii_token_write(&before, last);
    return client_token.len > 0 && l->answer.len > 0 && lii_slice_is(client_token, l->client_token) &&
           lii_slice_is(token, last);
}

li_status li_durable_checkpoint(li_engine *engine, const char *arn, size_t arn_len, li_slice token,
                                li_slice client_token, li_slice updates,
                                void (*told)(void *user, const char *json, size_t len), void *user, li_error *err)
{
    li_status status;
    lii_live *l = open_turn(engine, arn, arn_len, &status, err);
    char *block = NULL;
    int is_over = 0;
    reader r;

    if (!l)
        return status;
    token = lii_measured(token);
    client_token = lii_measured(client_token);
    if (is_repeated(l, token, client_token)) {
        told(user, l->answer.data, l->answer.len);
        lii_live_close(l);
        return LI_OK;
    }
    lii_buf_init(&r.texts, l->registry->allocator);
    r.updates = NULL;
    r.wrong = NULL;
    r.n = 0;
    status = check_token(l, token, err);
    if (status == LI_OK)
        status = read_updates(&r, lii_measured(updates), err);
    if (status == LI_OK)
        status = name_targets(l, &r, &block, err);
    if (status == LI_OK && r.n == 0 && l->registry->host[0])
        lii_live_catch_up(l); /* it asks what others have done, who may be at another host */
    if (status == LI_OK)      /* time has passed, whatever becomes of the updates (DUR-45) */
        status = lii_live_run_timers(l, err);
    if (status == LI_OK && l->x.status != LI_DURABLE_RUNNING)
        status = check_token(l, token, err);
    if (status == LI_OK && r.n > 0)
        status = lii_live_checkpoint(l, r.updates, r.n, err);
    if (status == LI_OK)
        status = lii_pause_reached(l, err);
    if (status == LI_OK) {
        enum { CLIENT_TOKEN_MOST = 64 };
        size_t i;

        /* a turn that only polls waits for time to pass: a virtual clock need not stand still for it (DUR-63) */
        li_invocation_hold_clock(l->invocation, r.n > 0 || l->x.news != NULL);
        l->answered_token = l->token++;
        lii_slice_copy(l->client_token, CLIENT_TOKEN_MOST + 1, client_token);
        write_answer(l);
        status = l->answer.status;
        for (i = 0; i < r.n; i++) /* a function that goes on in other branches is not waited for */
            if (r.updates[i].type == LII_TYPE_CHAINED_INVOKE) {
                lii_calls_later(l->registry, &l->id, 50);
                break;
            }
        is_over = l->x.status != LI_DURABLE_RUNNING;
    }
    if (status == LI_OK)
        told(user, l->answer.data, l->answer.len);
    lii_free(l->registry->allocator, block);
    lii_free(l->registry->allocator, r.updates);
    lii_buf_fini(&r.texts);
    pthread_mutex_unlock(&l->lock);
    if (is_over)
        lii_live_ended(l);
    lii_live_release(l);
    return status;
}

li_status li_durable_state(li_engine *engine, const char *arn, size_t arn_len, li_slice token, li_slice marker,
                           size_t max_items, void (*told)(void *user, const char *json, size_t len), void *user,
                           li_error *err)
{
    enum { PAGE_BYTES = 5 << 20, MARKER_DIGITS = 20 };
    li_status status;
    lii_live *l = open_turn(engine, arn, arn_len, &status, err);
    char next[24];
    char given[MARKER_DIGITS + 1] = "0";
    lii_json_writer w;
    lii_buf out;
    size_t at;

    if (!l)
        return status;
    marker = lii_measured(marker);
    if (marker.ptr)
        lii_slice_copy(given, MARKER_DIGITS + 1, marker);
    at = strtoull(given, NULL, 10);
    status = check_token(l, lii_measured(token), err);
    lii_buf_init(&out, l->registry->allocator);
    if (status == LI_OK) {
        lii_json_begin(&w, &out);
        lii_json_open(&w, '{');
        lii_json_key(&w, "Operations");
        lii_json_open(&w, '[');
        if (max_items == 0)
            max_items = 1000;
        lii_operations_write(&w, l, &at, max_items, PAGE_BYTES, LII_SECONDS);
        lii_json_close(&w, ']');
        snprintf(next, sizeof next, "%zu", at);
        if (at < l->x.n)
            lii_json_member_string(&w, "NextMarker", next, LI_Z);
        lii_json_close(&w, '}');
        status = out.status;
    }
    if (status == LI_OK)
        told(user, out.data, out.len);
    lii_buf_fini(&out);
    lii_live_close(l);
    return status;
}
