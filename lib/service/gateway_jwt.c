/* gateway_jwt.c - JWT authorizers of HTTP APIs, and Cognito user pool authorizers of REST APIs. The token's form,
 * times, issuer, audience and scopes are checked, and its claims are passed on. Its signature is NOT verified, because
 * that needs the issuer's keys, so only an engine with stand-ins gets here (gateway_stand_in.c). */
#include <ctype.h>
#include <stdio.h>

#include "base/base64.h"
#include "base/format/caller.h"
#include "base/time.h"
#include "service/gateway.h"

/* These texts go into the www-authenticate header of an HTTP API. */
static const char missing[] = "", expired[] = "the token has expired", no_scope[] = "expected scopes";

li_status lii_gateway_jwt_prepare(const li_trigger *t, li_error *err)
{
    lii_json_value jwt = lii_option_json(t, "jwt");

    if (jwt.type == LII_JSON_NONE)
        return LI_OK;
    return lii_shape_check(jwt, "identitySource:s! issuers:a audience:a audiencePattern:s scopes:a", 1, "jwt",
                           LI_DETAIL_TRIGGER_OPTIONS, err);
}

/* Decodes a segment in place. Its type is NONE unless it is a JSON object in base64url. */
static lii_json_value decode(char *text, size_t len)
{
    lii_json_value none = { NULL, 0, LII_JSON_NONE };
    lii_json_value value;
    size_t i;

    for (i = 0; i < len; i++)
        if (!isalnum((unsigned char)text[i]) && text[i] != '-' && text[i] != '_' && text[i] != '=')
            return none;
    len = lii_base64_read_lenient(text, len);
    if (lii_json_check(text, len, 32, NULL) != 0)
        return none;
    value = lii_json_root(text, len);
    if (value.type != LII_JSON_OBJECT)
        return none;
    return value;
}

static const char *read_claims(lii_buf *token, lii_json_value *claims)
{
    char *start = token->data;
    char *end = start + token->len;
    char *first, *second;

    if (token->len > 7 && strncasecmp(start, "Bearer ", 7) == 0)
        start += 7;
    first = memchr(start, '.', (size_t)(end - start));
    second = NULL;
    if (first)
        second = memchr(first + 1, '.', (size_t)(end - first - 1));
    if (!second || memchr(second + 1, '.', (size_t)(end - second - 1)))
        return "token contains an invalid number of segments";
    *claims = decode(first + 1, (size_t)(second - first - 1));
    if (decode(start, (size_t)(first - start)).type == LII_JSON_NONE || claims->type == LII_JSON_NONE)
        return "the token is malformed";
    return NULL;
}

/* The whole seconds of a NumericDate. Returns 0 if the claim is not one. */
static int read_time(lii_json_value claim, int64_t *seconds)
{
    const char *dot = claim.type == LII_JSON_NUMBER ? memchr(claim.ptr, '.', claim.len) : NULL;

    if (lii_json_i64(claim, seconds) == 0)
        return 1;
    if (dot)
        claim.len = (uint32_t)(dot - claim.ptr);
    return dot && lii_json_i64(claim, seconds) == 0;
}

static int is_in_future(lii_json_value claim, int64_t now)
{
    int64_t seconds;

    return claim.type != LII_JSON_NONE && (!read_time(claim, &seconds) || seconds > now);
}

static int lists(lii_json_value list, li_slice text)
{
    lii_json_value entry;
    size_t at = 0;

    while (lii_json_next(list, &at, NULL, &entry))
        if (lii_json_text_is(entry, text.ptr, text.len))
            return 1;
    return 0;
}

/* Appends the values of a claim, which is a string or an array of them, with a separator between them. */
static void join(lii_json_value claim, char separator, lii_buf *out)
{
    lii_json_value entry;
    size_t at = 0;
    size_t n = 0;

    if (claim.type != LII_JSON_ARRAY)
        lii_gateway_text(claim, out);
    while (claim.type == LII_JSON_ARRAY && lii_json_next(claim, &at, NULL, &entry)) {
        lii_buf_add(out, &separator, n++ > 0);
        lii_gateway_text(entry, out);
    }
}

/* Takes the next word from the start of text. Returns 0 at the end. */
static int next_word(li_slice *text, char separator, li_slice *word)
{
    if (text->len == 0)
        return 0;
    *word = lii_slice_cut(text, separator);
    return 1;
}

/* Whether the list is absent, or has one of the claim's values. */
static int accepts(lii_json_value list, lii_json_value claim, char separator, lii_buf *scratch)
{
    li_slice text, word;

    scratch->len = 0;
    join(claim, separator, scratch);
    for (text = lii_buf_slice(scratch); next_word(&text, separator, &word);)
        if (lists(list, word))
            return 1;
    return list.type == LII_JSON_NONE;
}

static int matches_audience(lii_json_value pattern, lii_json_value audience, lii_buf *scratch)
{
    size_t n;

    scratch->len = 0;
    if (!lii_gateway_text(pattern, scratch))
        return 1;
    n = scratch->len;
    return lii_gateway_text(audience, scratch) && scratch->status == LI_OK &&
           lii_gateway_matches(scratch->allocator, lii_piece(scratch->data, n),
                               lii_piece(scratch->data + n, scratch->len - n));
}

static lii_json_value either(lii_json_value claims, const char *name, const char *other)
{
    lii_json_value value = lii_json_field(claims, name);

    if (value.type != LII_JSON_NONE)
        return value;
    return lii_json_field(claims, other);
}

/* Returns NULL, or why the token is refused. */
static const char *check_claims(const li_trigger *t, lii_json_value jwt, lii_json_value claims, lii_buf *scratch)
{
    int64_t now = (int64_t)(li_engine_now_ms(t->engine) / 1000);
    int64_t expiry;
    lii_json_value scopes = lii_json_field(jwt, "scopes");

    if (!read_time(lii_json_field(claims, "exp"), &expiry))
        return "the token does not have a valid exp claim";
    if (expiry <= now)
        return expired;
    if (is_in_future(lii_json_field(claims, "nbf"), now) || is_in_future(lii_json_field(claims, "iat"), now))
        return "the token is not valid yet";
    if (!accepts(lii_json_field(jwt, "issuers"), lii_json_field(claims, "iss"), '\0', scratch))
        return "the token does not have a valid issuer";
    if (!accepts(lii_json_field(jwt, "audience"), either(claims, "aud", "client_id"), '\0', scratch) ||
        !matches_audience(lii_json_field(jwt, "audiencePattern"), lii_json_field(claims, "aud"), scratch))
        return "the token does not have a valid audience";
    if (lii_gateway_is_rest(t) && scopes.type == LII_JSON_NONE &&
        lii_json_text_is(lii_json_field(claims, "token_use"), "access", 6))
        return "a method without authorization scopes needs an ID token, not an access token";
    if (accepts(scopes, either(claims, "scope", "scp"), ' ', scratch))
        return NULL;
    return no_scope;
}

/* ---- the claims of a test's caller */

static int lacks(lii_json_value claims, const char *name)
{
    return lii_json_field(claims, name).type == LII_JSON_NONE;
}

static void write_first(lii_json_writer *w, const char *name, lii_json_value list)
{
    lii_json_value first;
    size_t at = 0;

    if (lii_json_next(list, &at, NULL, &first))
        lii_caller_write_member(w, name, first);
}

/* Adds the claims that each token of the route's issuer has, so that a test gives only those that it is about. The
 * result is in out. */
static lii_json_value complete_claims(const li_trigger *t, lii_json_value jwt, lii_json_value given, lii_buf *out)
{
    uint64_t now = li_engine_now_ms(t->engine) / 1000;
    lii_json_value key, value;
    lii_json_writer w;
    size_t at = 0;

    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    if (lacks(given, "iss"))
        write_first(&w, "iss", lii_json_field(jwt, "issuers"));
    if (lacks(given, "aud") && lacks(given, "client_id"))
        write_first(&w, "aud", lii_json_field(jwt, "audience"));
    if (lacks(given, "iat"))
        lii_json_member_u64(&w, "iat", now);
    if (lacks(given, "exp"))
        lii_json_member_u64(&w, "exp", now + 3600);
    while (lii_json_next(given, &at, &key, &value)) {
        if (out->len > 1)
            lii_buf_add_byte(out, ',');
        lii_buf_add(out, key.ptr, key.len);
        lii_buf_add_byte(out, ':');
        lii_buf_add(out, value.ptr, value.len);
    }
    lii_json_close(&w, '}');
    if (out->status != LI_OK)
        return given;
    return lii_json_root(out->data, out->len);
}

/* ---- what the function gets */

/* A REST API formats exp and iat as Java's Date does. */
static void add_date(lii_buf *out, int64_t seconds)
{
    static const char weekdays[][4] = { "Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat" };
    static const char months[][4] = {
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"
    };
    lii_date d;

    lii_date_read((uint64_t)seconds * 1000, &d);
    lii_buf_addf(out, "%s %s %02d %02d:%02d:%02d UTC %d", weekdays[d.weekday], months[d.month - 1], d.day, d.hour,
                 d.minute, d.second, d.year);
}

/* Returns 0 unless the claim is a time that can be written as a date. */
static int read_date_claim(lii_json_value key, lii_json_value value, int64_t *seconds)
{
    const int64_t year_10000 = INT64_C(253402300800);

    if (!lii_json_text_is(key, "exp", 3) && !lii_json_text_is(key, "iat", 3))
        return 0;
    return read_time(value, seconds) && *seconds >= 0 && *seconds < year_10000;
}

/* Every claim becomes a string. An array is "a,b" in a REST API, and "[a b]" in an HTTP API. */
static void write_claims(const li_trigger *t, lii_json_value claims, lii_json_writer *w, lii_buf *text)
{
    int is_rest = lii_gateway_is_rest(t);
    lii_json_value key, value;
    int64_t seconds;
    size_t at = 0;

    lii_json_key(w, "claims");
    lii_json_open(w, '{');
    while (lii_json_next(claims, &at, &key, &value)) {
        int has_brackets = !is_rest && value.type == LII_JSON_ARRAY;

        text->len = 0;
        lii_gateway_text(key, text);
        lii_json_key_text(w, lii_buf_slice(text).ptr, text->len);
        text->len = 0;
        if (has_brackets)
            lii_buf_add_byte(text, '[');
        if (is_rest && read_date_claim(key, value, &seconds))
            add_date(text, seconds);
        else
            join(value, is_rest ? ',' : ' ', text);
        if (has_brackets)
            lii_buf_add_byte(text, ']');
        lii_json_string(w, lii_buf_slice(text).ptr, text->len);
    }
    lii_json_close(w, '}');
}

static void write_authorizer(const li_trigger *t, int has_scopes, lii_json_value claims, lii_buf *out, lii_buf *scratch)
{
    lii_json_writer w;
    li_slice text, word;

    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    write_claims(t, claims, &w, scratch);
    if (!lii_gateway_is_rest(t))
        lii_json_key(&w, "scopes");
    if (!lii_gateway_is_rest(t) && !has_scopes) {
        lii_json_null(&w);
    } else if (!lii_gateway_is_rest(t)) {
        scratch->len = 0;
        join(either(claims, "scope", "scp"), ' ', scratch);
        lii_json_open(&w, '[');
        for (text = lii_buf_slice(scratch); next_word(&text, ' ', &word);)
            lii_json_string(&w, word.ptr, word.len);
        lii_json_close(&w, ']');
    }
    lii_json_close(&w, '}');
}

static void refuse(const li_trigger *t, const lii_occurrence *o, lii_json_value jwt, const char *why, lii_reaction *a,
                   lii_buf *header)
{
    if (lii_gateway_is_rest(t)) {
        if (why == expired)
            lii_gateway_fail(t, o, a, LII_GATEWAY_TOKEN_EXPIRED, NULL);
        else
            lii_gateway_fail(t, o, a, LII_GATEWAY_UNAUTHORIZED, NULL);
        if (why == no_scope)
            why = "it has none of the method's scopes";
        if (why != missing)
            lii_gateway_log(t, o, "the Cognito authorizer refused the token", why);
        return;
    }
    if (why == no_scope)
        lii_gateway_fail(t, o, a, LII_GATEWAY_NOT_ALLOWED, NULL);
    else
        lii_gateway_fail(t, o, a, LII_GATEWAY_UNAUTHORIZED, NULL);
    header->len = 0;
    lii_buf_add_z(header, "Bearer");
    if (why != missing) {
        lii_buf_add_z(header, " scope=\"");
        join(lii_json_field(jwt, "scopes"), ' ', header);
        if (why == no_scope) {
            lii_buf_addf(header, "\" error=\"insufficient_scope\" error_description=\"%s: [", why);
            join(lii_json_field(jwt, "scopes"), ' ', header);
            lii_buf_add_z(header, "]\"");
        } else {
            lii_buf_addf(header, "\" error=\"invalid_token\" error_description=\"%s\"", why);
        }
    }
    lii_http_set_header(a, LII_S("www-authenticate"), lii_buf_slice(header));
}

int lii_gateway_jwt_accepts(const li_trigger *t, const lii_occurrence *o, lii_reaction *a)
{
    lii_gateway_scope scope = { t, o, NULL, { NULL, 0 } };
    lii_json_value jwt = lii_option_json(t, "jwt");
    lii_http *h = o->state;
    lii_json_value claims = lii_caller_get(h->caller, "claims");
    const char *why = missing;
    lii_buf token, scratch;

    lii_buf_init(&token, a->body.allocator);
    lii_buf_init(&scratch, a->body.allocator);
    if (claims.type != LII_JSON_NONE) {
        claims = complete_claims(t, jwt, claims, &token);
        why = NULL;
    } else if (lii_gateway_value_of(&scope, lii_json_field(jwt, "identitySource"), &token) && token.len > 0) {
        why = read_claims(&token, &claims);
    }
    if (!why)
        why = check_claims(t, jwt, claims, &scratch);
    if (why)
        refuse(t, o, jwt, why, a, &scratch);
    else
        write_authorizer(t, !lacks(jwt, "scopes"), claims, &h->authorizer, &scratch);
    h->authorizer_type = "jwt";
    if (token.status != LI_OK || scratch.status != LI_OK || h->authorizer.status != LI_OK) {
        a->body.status = LI_E_NOMEM;
        why = missing;
    }
    lii_buf_fini(&token);
    lii_buf_fini(&scratch);
    return !why;
}

int lii_gateway_jwt_pass_on(const li_trigger *t, const lii_occurrence *o, lii_json_value claims, lii_reaction *a)
{
    const lii_json_value none = { NULL, 0, LII_JSON_NONE };
    int has_scopes = either(claims, "scope", "scp").type != LII_JSON_NONE;
    lii_http *h = o->state;
    lii_buf completed, scratch;
    int is_written;

    lii_buf_init(&completed, a->body.allocator);
    lii_buf_init(&scratch, a->body.allocator);
    write_authorizer(t, has_scopes, complete_claims(t, none, claims, &completed), &h->authorizer, &scratch);
    h->authorizer_type = "jwt";
    is_written = completed.status == LI_OK && scratch.status == LI_OK && h->authorizer.status == LI_OK;
    if (!is_written)
        a->body.status = LI_E_NOMEM;
    lii_buf_fini(&completed);
    lii_buf_fini(&scratch);
    return is_written;
}
