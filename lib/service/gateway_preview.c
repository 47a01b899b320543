/* gateway_preview.c - says what an API would do with a request, without invoking a function or counting the request. The
 * API library uses it to find the requests that a browser would refuse, and the function that a request waits for. */
#include <stdio.h>

#include "base/private.h"
#include "service/gateway.h"
#include "trigger/delivery/dispatch.h"

/* A preflight has no credentials. Only a Lambda authorizer that needs none may let it pass. */
static int refuses_preflight(const li_trigger *t, const lii_occurrence *o)
{
    if (lii_option_json(t, "jwt").type != LII_JSON_NONE || lii_option_json(t, "apiKeys").type != LII_JSON_NONE)
        return 1;
    return lii_slice_is(lii_option_text(t, "caller"), "IAM") || lii_gateway_lacks_identity(t, o);
}

/* Returns 0 if only a function could tell. t is NULL if no route matches. */
static int preview_route(li_trigger *t, const lii_occurrence *o, lii_reaction *a)
{
    if (!t) {
        o->kind->code->nobody(o, a);
        return 1;
    }
    if (lii_gateway_preflight_of(t, o->state, a))
        return 1;
    if (refuses_preflight(t, o)) {
        a->status = 401;
        return 1;
    }
    if (lii_option_text(t, "authorizer").len > 0 || lii_http_is_unsupported(t) || !lii_option_number(t, "mock"))
        return 0;
    if (lii_custom_map_request(t, o, a))
        lii_custom_mock(t, o, a);
    return 1;
}

/* The request gets no occasion, which would draw request IDs and so change those of a seeded engine. */
void li_private_preflight_preview(li_engine *engine, const char *kind, const li_http_occurrence *request,
                                  li_trigger_answered take, void *user)
{
    li_trigger_header headers[LII_ANSWER_HEADERS];
    li_trigger_answer answer = { .size = sizeof answer, .headers = headers };
    lii_occurrence o = { .engine = engine };
    lii_reaction a = { .verdict = "" };
    li_trigger *t = NULL;
    int is_known;

    if (lii_kind_find(engine, lii_slice(kind, LI_Z), &o.kind, NULL) != LI_OK)
        return;
    lii_buf_init(&a.headers, lii_engine_allocator(engine));
    lii_buf_init(&a.body, lii_engine_allocator(engine));
    is_known = lii_http_keep(&o, request, NULL) == LI_OK && lii_occurrence_taker(&o, &t) == LI_OK &&
               preview_route(t, &o, &a);
    if (is_known && a.headers.status == LI_OK) {
        answer.status = a.status;
        answer.n_headers = lii_reaction_list_headers(&a, headers, LII_ANSWER_HEADERS);
        take(user, &answer);
    }
    if (t)
        lii_trigger_release(t);
    lii_http_forget(&o);
    lii_buf_fini(&a.headers);
    lii_buf_fini(&a.body);
}

/* The route that would take a request, for the caller to release; NULL: none would. */
static li_trigger *find_taking_route(li_engine *engine, const char *kind, const li_http_occurrence *request)
{
    lii_occurrence o = { .engine = engine };
    li_trigger *t = NULL;

    if (lii_kind_find(engine, lii_slice(kind, LI_Z), &o.kind, NULL) != LI_OK)
        return NULL;
    if (lii_http_keep(&o, request, NULL) == LI_OK)
        lii_occurrence_taker(&o, &t);
    lii_http_forget(&o);
    return t;
}

void li_private_route_find_function(li_engine *engine, const char *kind, const li_http_occurrence *request,
                                    char function[LI_PRIVATE_FUNCTION_SIZE])
{
    li_trigger *t = find_taking_route(engine, kind, request);

    function[0] = '\0';
    if (!t)
        return;
    snprintf(function, LI_PRIVATE_FUNCTION_SIZE, "%.*s", (int)t->function.len, t->function.ptr);
    lii_trigger_release(t);
}

void li_private_route_find_id(li_engine *engine, const char *kind, const li_http_occurrence *request,
                              char id[LI_PRIVATE_ROUTE_SIZE])
{
    li_trigger *t = find_taking_route(engine, kind, request);

    id[0] = '\0';
    if (!t)
        return;
    snprintf(id, LI_PRIVATE_ROUTE_SIZE, "%s", t->id);
    lii_trigger_release(t);
}

int32_t li_private_route_needs_token(li_engine *engine, const char *kind, const li_http_occurrence *request)
{
    li_trigger *t = find_taking_route(engine, kind, request);
    int32_t needs_token;

    if (!t)
        return 0;
    needs_token = lii_option_json(t, "jwt").type != LII_JSON_NONE;
    lii_trigger_release(t);
    return needs_token;
}
