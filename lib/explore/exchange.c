/* exchange.c - li_private_explore_sdk, which leads each sending of an SDK call through its steps (sdk.h).
 *
 * It also honours idempotency tokens. On AWS, a request with the token of an earlier one gets that one's response and
 * has no effect, but emulators ignore tokens. DynamoDB refuses such a transaction if its other parameters differ. */
#include "base/base64.h"
#include "base/hash.h"
#include "base/md5.h"
#include "explore/sdk.h"

enum {
    DYNAMODB_TOKEN_LIFE_MS = 10 * 60 * 1000,
    KEPT_RESPONSES_MAX = 100000 /* of an engine; later tokens are ignored */
};

typedef struct kept_response {
    uint64_t at_ms;
    uint64_t input_hash; /* of a transaction; otherwise 0 */
    size_t key_len;
    lii_buf text; /* the key, and then the member Response */
} kept_response;

/* ---- memory */

static void free_kept_response(kept_response *kept)
{
    if (kept)
        lii_buf_fini(&kept->text);
    lii_free(&lii_malloc_allocator, kept);
}

static void free_exchange(lii_exchange *e)
{
    lii_sdk_request_fini(&e->request);
    lii_buf_fini(&e->message);
    lii_buf_fini(&e->result);
    lii_buf_fini(&e->fresh);
    lii_free(&lii_malloc_allocator, e);
}

/* An exchange is left over if its request has failed, or its handler has ended. */
static void free_sdk_state(void *self)
{
    lii_sdk_state *state = self;
    const lii_table_slot *slot;
    size_t i;

    for (i = 0; (slot = lii_table_next(&state->exchanges, &i)) != NULL; i++)
        free_exchange(slot->value);
    for (i = 0; (slot = lii_table_next(&state->responses, &i)) != NULL; i++)
        free_kept_response(slot->value);
    lii_table_fini(&state->exchanges);
    lii_table_fini(&state->responses);
    lii_stale_free(state);
    lii_free(&lii_malloc_allocator, state);
}

static lii_sdk_state *get_sdk_state(li_engine *engine)
{
    void **place = lii_explore_state(engine, free_sdk_state);
    lii_sdk_state *state = *place;

    if (state)
        return state;
    state = lii_zalloc(&lii_malloc_allocator, sizeof *state);
    if (!state)
        return NULL;
    state->engine = engine;
    lii_buf_init(&state->writes, &lii_malloc_allocator);
    lii_table_init(&state->responses, &lii_malloc_allocator);
    lii_table_init(&state->exchanges, &lii_malloc_allocator);
    *place = state;
    return state;
}

/* ---- replies */

static void open_request(lii_exchange *e, int is_own, lii_exchange_step next)
{
    e->next = next;
    lii_buf_addf(e->reply, "\"Exchange\":%lld,\"IsOwn\":%s,\"Request\":{", (long long)e->number,
                 is_own ? "true" : "false");
}

/* S3 wants a checksum of some bodies, and takes MD5 in place of all others. */
static void write_s3_checksum(lii_buf *out, const lii_buf *body)
{
    uint8_t digest[16];

    lii_md5(body->data, body->len, digest);
    lii_buf_add_z(out, "\"x-amz-content-sha256\":\"UNSIGNED-PAYLOAD\",\"content-md5\":\"");
    lii_base64(out, (const char *)digest, sizeof digest);
    lii_buf_add_z(out, "\",");
}

/* operation is that of an own request, which is always for DynamoDB. NULL: the call's. */
static void ask_with_body(lii_exchange *e, const char *operation, const lii_buf *body, lii_exchange_step next)
{
    static const char of_body[] = "content-length content-md5 x-amz-content-sha256 x-amz-sdk-checksum-algorithm "
                                  "x-amz-checksum-crc32 x-amz-checksum-crc32c x-amz-checksum-crc64nvme "
                                  "x-amz-checksum-sha1 x-amz-checksum-sha256";
    lii_buf *out = e->reply;

    open_request(e, operation != NULL, next);
    lii_buf_add_z(out, "\"Operation\":");
    lii_sdk_add_string(out, lii_slice(operation ? operation : e->request.operation, LI_Z));
    lii_buf_add_z(out, ",\"Headers\":");
    lii_sdk_open_without(out, e->request.headers, operation ? "content-length x-amz-target" : of_body);
    if (operation)
        lii_buf_addf(out, "\"x-amz-target\":\"DynamoDB_20120810.%s\",\"" LII_OWN_REQUEST_HEADER "\":\"1\",", operation);
    if (strcmp(e->request.service, "s3") == 0)
        write_s3_checksum(out, body);
    lii_buf_addf(out, "\"content-length\":\"%zu\"},\"Body\":", body->len);
    lii_sdk_add_string(out, lii_piece(body->data, body->len));
    lii_buf_add_byte(out, '}');
    if (body->status != LI_OK)
        out->status = body->status;
}

void lii_exchange_ask(lii_exchange *e, const char *operation, const lii_buf *body, lii_exchange_step next)
{
    ask_with_body(e, operation, body, next);
}

void lii_exchange_ask_call(lii_exchange *e, lii_exchange_step next)
{
    open_request(e, 0, next);
    lii_buf_add_byte(e->reply, '}');
}

void lii_exchange_end(lii_exchange *e)
{
    e->next = NULL;
    if (e->result.status != LI_OK)
        e->reply->status = e->result.status;
    else if (e->result.len > 0)
        lii_buf_add(e->reply, e->result.data, e->result.len);
}

/* ---- idempotency tokens */

/* The order of an object's members does not count, because Go's SDK writes those of an item in a random one. */
static uint64_t hash_parameter(uint64_t path, lii_json_value value)
{
    uint64_t sum = lii_fnv(path, lii_piece(value.ptr, 1));
    lii_json_value name, member;
    size_t at = 0;

    if (value.type != LII_JSON_OBJECT && value.type != LII_JSON_ARRAY) {
        sum = lii_fnv(path, lii_piece(value.ptr, value.len));
        return sum * (sum >> 32 | 1); /* otherwise, changes in the last digits of two values could cancel out */
    }
    while (value.type == LII_JSON_ARRAY && lii_json_next(value, &at, NULL, &member))
        sum = hash_parameter(sum, member);
    while (value.type == LII_JSON_OBJECT && lii_json_next(value, &at, &name, &member))
        sum += hash_parameter(lii_fnv(path, lii_piece(name.ptr, name.len)), member);
    return sum;
}

static uint64_t hash_transaction(const lii_sdk_request *r)
{
    if (!lii_sdk_is(r, "dynamodb", "TransactWriteItems ExecuteTransaction") || r->input.type != LII_JSON_OBJECT)
        return 0;
    return hash_parameter(LII_FNV_START, r->input);
}

static void write_parameter_mismatch(lii_buf *out)
{
    lii_buf body;

    lii_buf_init(&body, &lii_malloc_allocator);
    lii_buf_add_z(&body, "{\"__type\":\"com.amazonaws.dynamodb.v20120810#IdempotentParameterMismatchException\","
                         "\"Message\":\"A request of the last 10 minutes had the same ClientRequestToken and other "
                         "parameters\"}");
    lii_sdk_write_response(out, 400, lii_sdk_no_value(), "\"content-type\":\"application/x-amz-json-1.0\"", &body);
    lii_buf_fini(&body);
}

/* Returns whether the request repeats a token. The exchange then has its result. */
static int take_earlier_response(lii_exchange *e)
{
    const kept_response *kept = NULL;
    lii_buf key;

    lii_buf_init(&key, &lii_malloc_allocator);
    if (lii_sdk_find_token(&e->request, &key))
        kept = lii_table_get(&e->state->responses, key.data, key.len);
    lii_buf_fini(&key);
    if (!kept)
        return 0;
    if (strcmp(e->request.service, "dynamodb") == 0 &&
        lii_engine_steady_ms(e->state->engine) - kept->at_ms > DYNAMODB_TOKEN_LIFE_MS)
        return 0;
    if (kept->input_hash != hash_transaction(&e->request))
        write_parameter_mismatch(&e->result);
    else
        lii_buf_add(&e->result, kept->text.data + kept->key_len, kept->text.len - kept->key_len);
    return 1;
}

static void keep_response(lii_exchange *e, const lii_sdk_response *response)
{
    lii_table *responses = &e->state->responses;
    kept_response *kept;

    if (!lii_sdk_find_token(&e->request, NULL) || responses->count == KEPT_RESPONSES_MAX)
        return;
    kept = lii_alloc(&lii_malloc_allocator, sizeof *kept);
    if (!kept) {
        e->result.status = LI_E_NOMEM;
        return;
    }
    kept->at_ms = lii_engine_steady_ms(e->state->engine);
    kept->input_hash = hash_transaction(&e->request);
    lii_buf_init(&kept->text, &lii_malloc_allocator);
    lii_sdk_find_token(&e->request, &kept->text);
    kept->key_len = kept->text.len;
    lii_sdk_write_response(&kept->text, response->status, response->headers, "", &response->body);
    if (kept->text.status == LI_OK)
        free_kept_response(lii_table_remove(responses, kept->text.data, kept->key_len));
    if (kept->text.status == LI_OK && lii_table_put(responses, kept->text.data, kept->key_len, kept, NULL) == LI_OK)
        return;
    free_kept_response(kept);
    e->result.status = LI_E_NOMEM;
}

/* ---- the call's own request */

static void amend_response(lii_exchange *e, const lii_sdk_response *response)
{
    lii_buf body;

    lii_buf_init(&body, &lii_malloc_allocator);
    lii_partial_amend(&e->request, response, &body);
    lii_sdk_write_response(&e->result, response->status, response->headers, "", &body);
    lii_buf_fini(&body);
}

static void take_call_response(lii_exchange *e, const lii_sdk_response *response)
{
    if (response->status < 200 || response->status >= 300) {
        lii_exchange_end(e);
        return;
    }
    if (e->fault == LI_EXPLORE_ENTRY_ERROR)
        amend_response(e, response);
    else
        keep_response(e, response);
    lii_stale_read_images(e, lii_exchange_end);
}

/* If the failed entry was the only one, nothing is sent. */
static void send_all_but_last(lii_exchange *e)
{
    char nothing[] = "";
    const lii_sdk_response empty = { .status = 200, .body = { .data = nothing } };
    lii_buf rest;

    lii_buf_init(&rest, &lii_malloc_allocator);
    lii_partial_write_rest(&e->request, &rest);
    if (rest.len > 0 || rest.status != LI_OK)
        ask_with_body(e, NULL, &rest, take_call_response);
    else
        take_call_response(e, &empty);
    lii_buf_fini(&rest);
}

static void send_call(lii_exchange *e)
{
    if (e->fault == LI_EXPLORE_ENTRY_ERROR)
        send_all_but_last(e);
    else
        lii_exchange_ask_call(e, take_call_response);
}

/* Most calls end at once, so that the package need not read their response. */
static void take_first_step(lii_exchange *e)
{
    if (e->fault == LII_EXPLORE_CANCELLED || e->fault == LII_EXPLORE_FUNCTION_ERROR) {
        lii_partial_refuse(&e->request, e->fault, &e->result);
        lii_exchange_end(e);
    } else if (take_earlier_response(e)) {
        lii_exchange_end(e);
    } else if (e->fault & LII_EXPLORE_STALE_READS) {
        lii_stale_read(e);
    } else if (lii_stale_note_writes(e)) {
        lii_stale_read_images(e, send_call);
    } else if (e->fault == LI_EXPLORE_ENTRY_ERROR || lii_sdk_find_token(&e->request, NULL)) {
        send_call(e);
    }
}

/* ---- messages */

static void keep_if_unfinished(lii_exchange *e)
{
    lii_table *exchanges = &e->state->exchanges;

    if (e->next && lii_table_put(exchanges, (const char *)&e->number, sizeof e->number, e, NULL) == LI_OK)
        return;
    if (e->next)
        e->reply->status = LI_E_NOMEM;
    free_exchange(e);
}

static li_status begin_exchange(lii_sdk_state *state, lii_json_value message, lii_buf *out)
{
    lii_exchange *e = lii_zalloc(&lii_malloc_allocator, sizeof *e);
    int64_t fault = 0;

    if (!e)
        return LI_E_NOMEM;
    lii_buf_init(&e->message, &lii_malloc_allocator);
    lii_buf_init(&e->result, &lii_malloc_allocator);
    lii_buf_init(&e->fresh, &lii_malloc_allocator);
    lii_sdk_add_value(&e->message, lii_json_field(message, "Send"));
    if (e->message.status != LI_OK ||
        !lii_sdk_request_read(&e->request, lii_json_root(e->message.data, e->message.len))) {
        free_exchange(e);
        return LI_E_NOMEM;
    }
    lii_json_i64(lii_json_field(message, "Fault"), &fault);
    e->number = ++state->n_exchanges;
    e->state = state;
    e->fault = (uint32_t)fault;
    e->reply = out;
    take_first_step(e);
    keep_if_unfinished(e);
    return LI_OK;
}

static li_status continue_exchange(lii_sdk_state *state, lii_json_value message, lii_buf *out)
{
    lii_sdk_response response;
    int64_t number = 0;
    lii_exchange *e;

    lii_json_i64(lii_json_field(message, "Exchange"), &number);
    e = lii_table_remove(&state->exchanges, (const char *)&number, sizeof number);
    if (!e)
        return LI_E_INVALID;
    e->reply = out;
    if (lii_sdk_response_read(&response, lii_json_field(message, "Response")))
        e->next(e, &response);
    else
        out->status = LI_E_NOMEM;
    lii_buf_fini(&response.body);
    keep_if_unfinished(e);
    return LI_OK;
}

static li_status take_sdk_message(lii_sdk_state *state, li_invocation *invocation, lii_json_value message, lii_buf *out)
{
    if (lii_json_field(message, "Announce").type == LII_JSON_OBJECT)
        return lii_sdk_announce(state, invocation, message, out);
    if (lii_json_field(message, "Send").type == LII_JSON_OBJECT)
        return begin_exchange(state, message, out);
    return continue_exchange(state, message, out);
}

li_status li_private_explore_sdk(li_engine *engine, li_invocation *invocation, const char *message,
                                 const li_writer *reply)
{
    lii_sdk_state *state = get_sdk_state(engine);
    size_t len = strlen(message);
    li_status status;
    lii_buf out;

    if (!state)
        return LI_E_NOMEM;
    if (lii_json_check(message, len, LII_JSON_DEPTH, NULL) != 0)
        return LI_E_INVALID;
    lii_buf_init(&out, &lii_malloc_allocator);
    lii_buf_add_byte(&out, '{');
    status = take_sdk_message(state, invocation, lii_json_root(message, len), &out);
    if (status == LI_OK)
        status = lii_buf_add_byte(&out, '}');
    if (status == LI_OK)
        status = reply->write(reply->self, out.data, out.len);
    lii_buf_fini(&out);
    return status;
}
