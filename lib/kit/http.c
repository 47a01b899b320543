/* http.c - sends a test's HTTP request to the API that has its route. A template's APIs are reached through its
 * project, which also serves their integrations and function URLs. The test's own routes are triggers. */
#include <strings.h>

#include "base/utf8.h"
#include "kit/kit.h"

static const char *const http_kinds[] = { "apigw-http", "apigw-rest", "alb", "lattice" };

/* ---- the test's own routes */

static const char *find_own_route(li_engine *engine, const li_http_occurrence *request)
{
    char id[LI_PRIVATE_ROUTE_SIZE];

    for (size_t i = 0; i < sizeof http_kinds / sizeof *http_kinds; i++) {
        li_private_route_find_id(engine, http_kinds[i], request, id);
        if (id[0] && !lii_is_template_trigger(id))
            return http_kinds[i];
    }
    return NULL;
}

static void note_http_kind(void *kind, const li_trigger_info *info)
{
    for (size_t i = 0; i < sizeof http_kinds / sizeof *http_kinds; i++)
        if (strcmp(info->kind, http_kinds[i]) == 0)
            *(const char **)kind = http_kinds[i];
}

/* ---- a template's APIs */

typedef struct api_choice {
    const lii_kit_api *all;
    size_t n;
    const lii_kit_api *chosen;
    const lii_kit_api *rival;
} api_choice;

static li_status choose_by_name(api_choice *c, li_slice name, li_error *err)
{
    char wrong[LII_RESOURCE_NAME_SIZE];
    lii_choices choices = { .wrong = wrong };

    snprintf(wrong, sizeof wrong, "%.*s", LII_TEXT(name));
    for (size_t i = 0; i < c->n; i++) {
        if (lii_slice_is(name, c->all[i].logical_id))
            c->chosen = &c->all[i];
        lii_choices_add(&choices, c->all[i].logical_id);
    }
    return c->chosen ? LI_OK : lii_choices_refuse(&choices, "API", "", err);
}

static void take_api(void *choice, size_t index)
{
    api_choice *c = choice;

    c->rival = c->chosen;
    c->chosen = &c->all[index];
}

static li_status refuse_route(const api_choice *c, const char *method, const char *target, li_error *err)
{
    char wrong[LII_CHOICE_SIZE], text[LII_CHOICE_SIZE];
    lii_choices choices = { .wrong = wrong };
    lii_json_value route;

    snprintf(wrong, sizeof wrong, "%s %s", method, target);
    for (size_t i = 0; i < c->n && c->all[i].routes; i++) {
        lii_json_value routes = lii_json_root(c->all[i].routes, strlen(c->all[i].routes));
        size_t at = 0;

        while (lii_json_next(routes, &at, NULL, &route))
            lii_choices_add(&choices, lii_kit_read_text(route, text, sizeof text));
    }
    return lii_choices_refuse(&choices, "route", "add one to the template", err);
}

/* Function URLs follow the APIs in the list, and are candidates only if there is no API. */
static li_status choose_by_route(api_choice *c, const char *method, const char *target, li_error *err)
{
    int has_apis = c->all[0].routes != NULL;
    li_status status;
    lii_buf routes;

    lii_buf_init(&routes, &lii_malloc_allocator);
    for (size_t i = 0; i < c->n && (c->all[i].routes || !has_apis); i++) {
        lii_buf_add_byte(&routes, i == 0 ? '[' : ',');
        lii_buf_add_z(&routes, has_apis ? c->all[i].routes : "[\"$default\"]");
    }
    status = lii_buf_add_byte(&routes, ']');
    if (status == LI_OK)
        status = li_http_choose_api(routes.data, routes.len, method, target, take_api, c);
    lii_buf_fini(&routes);
    if (status != LI_OK)
        return lii_failed(err, status);
    if (c->rival)
        return lii_error(err, LI_E_CONFLICT, LI_DETAIL_NONE, target,
                         "both %s and %s have a route for %s %.60s; name the API", c->rival->logical_id,
                         c->chosen->logical_id, method, target);
    return c->chosen ? LI_OK : refuse_route(c, method, target, err);
}

static li_status send_to_project(lii_kit *kit, li_http_occurrence request, lii_kit_call *call, li_error *err)
{
    api_choice c = { .all = (const void *)kit->apis.data, .n = kit->apis.len / sizeof *c.all };
    li_status status;
    lii_buf target;

    if (request.api_id.ptr)
        status = choose_by_name(&c, lii_measured(request.api_id), err);
    else
        status = choose_by_route(&c, request.method.ptr, request.target.ptr, err);
    if (status != LI_OK || !c.chosen)
        return status;
    lii_buf_init(&target, &lii_malloc_allocator);
    status = lii_buf_addf(&target, "%s%s", c.chosen->prefix, request.target.ptr);
    request.target = lii_piece(target.data, target.len);
    if (status == LI_OK)
        status = kit->project->send(kit->project, &request, lii_kit_call_answered, call);
    lii_buf_fini(&target);
    return status == LI_OK ? LI_OK : lii_failed(err, status);
}

/* ---- the request */

/* The method and the target end in NUL. Without a route, the service itself responds with its error. */
static li_status route_request(lii_kit *kit, const li_http_occurrence *request, lii_kit_call *call, li_error *err)
{
    const char *kind = find_own_route(kit->engine, request);

    lii_harness_note(kit->engine, "the test sends %s %s", request->method.ptr, request->target.ptr);
    if (!kind && kit->apis.len > 0)
        return send_to_project(kit, *request, call, err);
    if (!kind && request->api_id.ptr &&
        li_trigger_each_at(kit->engine, request->api_id.ptr, request->api_id.len, note_http_kind, (void *)&kind) == 0)
        return lii_blame(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, lii_measured(request->api_id),
                         "there is no API \"%.*s\"; give the apiId of a route, or none");
    if (!kind)
        li_trigger_each(kit->engine, NULL, 0, note_http_kind, (void *)&kind);
    if (!kind)
        return lii_error(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, NULL,
                         "the test has no API; give a function a route first");
    return li_http_occur_begin(kit->engine, kind, LI_Z, request, lii_kit_call_answered, call, err);
}

static void add_missing_header(lii_buf *headers, const char *name, const char *value)
{
    const li_trigger_header header = { lii_slice(name, LI_Z), lii_slice(value, LI_Z) };
    const li_trigger_header *all = (const void *)headers->data;

    for (size_t i = 0; i < headers->len / sizeof *all; i++)
        if (all[i].name.len == header.name.len && strncasecmp(all[i].name.ptr, name, header.name.len) == 0)
            return;
    lii_buf_add(headers, &header, sizeof header);
}

static const char *content_type_of(li_slice body)
{
    if (lii_json_check(body.ptr, body.len, LII_JSON_DEPTH, NULL) == 0)
        return "application/json";
    return lii_utf8_end(body.ptr, body.len) == body.len ? "text/plain" : "application/octet-stream";
}

/* Adds those that any client sends. */
static void list_headers(const li_http_occurrence *request, const char *length, lii_buf *headers)
{
    for (size_t i = 0; i < request->n_headers; i++) {
        li_trigger_header header = { lii_measured(request->headers[i].name), lii_measured(request->headers[i].value) };

        lii_buf_add(headers, &header, sizeof header);
    }
    add_missing_header(headers, "Host", "localhost");
    add_missing_header(headers, "User-Agent", "lambdainvoke");
    add_missing_header(headers, "Accept", "*/*");
    if (request->body.len == 0)
        return;
    add_missing_header(headers, "Content-Length", length);
    add_missing_header(headers, "Content-Type", content_type_of(request->body));
}

static li_status begin_request(lii_kit *kit, li_http_occurrence request, lii_kit_call *call, li_error *err)
{
    char *method = lii_copy_text(&lii_malloc_allocator, request.method.ptr, request.method.len);
    char *target = lii_copy_text(&lii_malloc_allocator, request.target.ptr, request.target.len);
    li_status status;
    lii_buf headers;
    char length[24];

    snprintf(length, sizeof length, "%zu", request.body.len);
    lii_buf_init(&headers, &lii_malloc_allocator);
    list_headers(&request, length, &headers);
    request.headers = (const void *)headers.data;
    request.n_headers = headers.len / sizeof *request.headers;
    request.method.ptr = method;
    request.target.ptr = target;
    if (method && target && headers.status == LI_OK)
        status = route_request(kit, &request, call, err);
    else
        status = lii_no_memory(err, "a request");
    lii_buf_fini(&headers);
    lii_free(&lii_malloc_allocator, method);
    lii_free(&lii_malloc_allocator, target);
    return status;
}

static int is_upper_case(li_slice word)
{
    for (size_t i = 0; i < word.len; i++)
        if (word.ptr[i] < 'A' || word.ptr[i] > 'Z')
            return 0;
    return word.len > 0;
}

static li_status read_request(const li_http_occurrence *given, li_http_occurrence *request, li_error *err)
{
    li_status status = lii_options_read(request, sizeof *request, given, "li_http_occurrence", err);

    if (status != LI_OK)
        return status;
    request->method = lii_measured(request->method);
    request->target = lii_measured(request->target);
    request->body = lii_measured(request->body);
    request->caller = lii_measured(request->caller);
    if (!is_upper_case(request->method))
        return lii_blame(err, LI_E_INVALID, LI_DETAIL_NONE, request->method,
                         "the method must be a word in upper case, such as GET, but is \"%.*s\"");
    if (request->target.len == 0 || request->target.ptr[0] != '/')
        return lii_blame(err, LI_E_INVALID, LI_DETAIL_NONE, request->target,
                         "the path must begin with a slash, but is \"%.*s\"");
    if (request->n_headers > 0 && !request->headers)
        return lii_is_null(err, "headers");
    return li_http_caller_check(request->caller.ptr, request->caller.len, err);
}

li_status li_test_http_with(li_engine *test, const li_http_occurrence *given, const li_test_response **response,
                            li_error *err)
{
    li_http_occurrence request = LI_HTTP_OCCURRENCE_INIT;
    lii_kit *kit = lii_kit_of(test, err);
    lii_kit_call *call;
    li_status status;

    if (!kit)
        return LI_E_MISUSE;
    call = lii_kit_call_new(kit);
    if (!call)
        return lii_no_memory(err, "a request");
    status = read_request(given, &request, err);
    if (status == LI_OK)
        status = begin_request(kit, request, call, err);
    status = lii_kit_call_wait(kit, call, status, response, err);
    if (status == LI_OK)
        lii_harness_note(test, "the API responds with %d %s", call->response.status, call->response.body);
    return status;
}

li_status li_test_http(li_engine *test, const char *method, const char *target, const char *body,
                       const li_test_response **response, li_error *err)
{
    li_http_occurrence request = LI_HTTP_OCCURRENCE_INIT;

    request.method = li_z(method);
    request.target = li_z(target);
    request.body = li_z(body);
    return li_test_http_with(test, &request, response, err);
}
