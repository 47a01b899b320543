/* door.c - a request for a function URL: by Host, ID.lambda-url.REGION.…, or by path, /_aws/lambda-url/ID/…. */
#include <strings.h>

#include <lambdainvoke/services.h>

#include "api/findings.h"
#include "api/signature.h"
#include "api/url/url.h"
#include "base/format/caller.h"
#include "json/scan.h"

int lii_url_is_host(li_slice name)
{
    static const char host[] = ".lambda-url.";

    return name.len > LII_URL_ID + sizeof host - 1 && strncasecmp(name.ptr + LII_URL_ID, host, sizeof host - 1) == 0;
}

/* A function URL ends in a slash, and clients append paths that begin with one. */
static li_slice with_one_slash(li_slice path)
{
    while (path.len > 1 && path.ptr[0] == '/' && path.ptr[1] == '/')
        path = lii_slice(path.ptr + 1, path.len - 1);
    return path;
}

/* The id that a request names, and the target behind it. 0: it is for no URL. */
static int read_door(const lii_request *request, li_slice *id, li_slice *rest)
{
    static const char path[] = "/_aws/lambda-url/";
    li_slice target = request->given.target;
    li_slice name = request->host;
    size_t n = 0;

    if (target.len >= sizeof path - 1 && memcmp(target.ptr, path, sizeof path - 1) == 0) {
        target = lii_slice(target.ptr + sizeof path - 1, target.len - (sizeof path - 1));
        while (n < target.len && target.ptr[n] != '/' && target.ptr[n] != '?')
            n++;
        *id = lii_slice(target.ptr, n);
        *rest = with_one_slash(lii_slice(target.ptr + n, target.len - n));
        return 1;
    }
    if (!lii_url_is_host(name))
        return 0;
    *id = lii_slice(name.ptr, LII_URL_ID);
    *rest = with_one_slash(target);
    return 1;
}

static void answered(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    lii_request *request = user;

    if (status == LI_OK)
        lii_url_answer(request, result);
    else
        lii_url_fail(request, status, err);
}

static void invoke(lii_request *request, const lii_url *url, li_slice rest)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_status status = LI_E_NOMEM;
    lii_buf event;

    pthread_mutex_lock(&request->api->locked.lock);
    lii_random_id(&request->api->locked.random, &options.request_id);
    pthread_mutex_unlock(&request->api->locked.lock);
    lii_reply_id(request, &options.request_id);
    memcpy(request->url_function, url->function, sizeof request->url_function);
    lii_exchange_set_invocation(request, lii_slice(url->function, LI_Z), &options.request_id);
    options.flags = LI_INVOKE_WITH_ID | LI_INVOKE_TRUSTED;
    options.qualifier = lii_slice(url->qualifier, url->qualifier[0] ? LI_Z : 0);
    lii_buf_init(&event, &lii_malloc_allocator);
    lii_url_event(request, url, rest, &options.request_id, &event);
    lii_url_cors(request, url);
    li_history_add(request->engine, &(li_history_entry){ .size = sizeof(li_history_entry),
                                                         .kind = LI_HISTORY_CAUSE,
                                                         .id = options.request_id,
                                                         .what = "function-url" });
    li_private_observer_note_cause(request->engine, &options.request_id, "function-url", "", 0);
    if (event.status == LI_OK && url->is_streamed)
        status = lii_url_stream(request, lii_slice(url->function, LI_Z), lii_slice(event.data, event.len), &options);
    else if (event.status == LI_OK)
        status =
            li_invoke_begin(request->engine, url->function, LI_Z, event.data, event.len, &options, answered, request);
    lii_buf_fini(&event);
    if (status != LI_OK)
        lii_reply_status(request, status, NULL);
}

/* ---- who may ask */

static void look(void *user, const char *json, size_t len, const char *warning)
{
    lii_json_value statement = lii_json_root(json, len);
    lii_json_value action = lii_json_get(statement, "Action", LI_Z);
    lii_json_value equals = lii_json_get(lii_json_get(statement, "Condition", LI_Z), "StringEquals", LI_Z);
    lii_json_value auth = lii_json_get(equals, "lambda:FunctionUrlAuthType", LI_Z);
    int is_for_everyone = lii_json_text_is(lii_json_get(statement, "Principal", LI_Z), "*", 1);
    int allows_unsigned = auth.type == LII_JSON_NONE || lii_json_text_is(auth, "NONE", 4);
    int allows_url = lii_json_text_is(action, "lambda:InvokeFunctionUrl", LI_Z) ||
                     lii_json_text_is(action, "lambda:*", LI_Z) || lii_json_text_is(action, "*", 1);

    (void)warning;
    if (is_for_everyone && allows_unsigned && allows_url)
        *(int *)user = 1;
}

static int verdict_of_template(const lii_request *request, const lii_url *url)
{
    char key[LII_URL_VERDICT_SIZE];

    lii_url_verdict_key(key, url->function, url->qualifier);
    return li_private_verdict_get(request->engine, key);
}

/* Whether a policy has to let everybody in, and neither it nor the URL's template does (INV-540). */
static int is_closed(const lii_request *request, const lii_url *url)
{
    int verdict = LII_VERDICT_NONE;
    int64_t is_enforced = 0;
    int is_open = 0;

    li_config_get(request->engine, "policy.enforce", &is_enforced);
    if (is_enforced || atomic_load(&request->api->checks.is_on))
        verdict = verdict_of_template(request, url);
    if (verdict == LII_VERDICT_GRANTED || (!is_enforced && verdict != LII_VERDICT_REFUSED))
        return 0;
    li_permission_each(request->engine, url->function, LI_Z, url->qualifier[0] ? url->qualifier : NULL, LI_Z, look,
                       &is_open);
    return !is_open;
}

static int is_refused(lii_request *request, const lii_url *url)
{
    const char *code;

    if (!url->is_iam)
        return is_closed(request, url);
    if (lii_caller_get(request->given.caller, "iam").type != LII_JSON_NONE)
        return 0;
    if (request->api->options.secret)
        return lii_signature_refusal(request, "lambda", &code) != NULL;
    return !lii_request_header(request, "Authorization").ptr;
}

/* Without access keys, any Authorization header would pass for a signature. */
static int is_unchecked(const lii_request *request, const lii_url *url)
{
    return url->is_iam && !request->api->options.secret && !li_private_engine_has_stand_ins(request->engine);
}

static void serve_url(lii_request *request, const lii_url *url, li_slice rest)
{
    if (lii_browser_begin(request, rest)) {
        snprintf(request->page.route, sizeof request->page.route, "%s", url->id);
        lii_url_check_preflight(request, url);
    }
    if (lii_url_preflight(request, url)) /* browsers do not sign it */
        return;
    if (is_unchecked(request, url))
        lii_reply_error(
            request, 501, "NotImplementedException", NULL,
            "This function URL is not served: its AuthType is AWS_IAM, and the server has no access keys to "
            "verify a signature. Start the server with --auth sigv4, or with --admin for development.");
    else if (is_refused(request, url))
        lii_reply_error(request, 403, "AccessDeniedException", NULL,
                        "Forbidden. For troubleshooting Function URL authorization issues, see: "
                        "https://docs.aws.amazon.com/lambda/latest/dg/urls-auth.html");
    else
        invoke(request, url, rest);
}

static void serve(lii_request *request)
{
    li_slice id, rest;
    li_error err = LI_ERROR_INIT;
    lii_url url;

    read_door(request, &id, &rest);
    if (li_http_caller_check(request->given.caller.ptr, request->given.caller.len, &err) != LI_OK)
        lii_reply_error(request, 400, "BadRequestException", "User", "%s", err.text);
    else if (!lii_url_find(request, id, &url) && !(lii_request_refresh(request) && lii_url_find(request, id, &url)))
        lii_url_fail(request, LI_E_NOT_FOUND, NULL);
    else
        serve_url(request, &url, rest);
}

const lii_route *lii_url_route(lii_request *request)
{
    static const lii_route route = { "", "", "InvokeFunctionUrl", serve, LII_PAYLOAD_SYNC, LII_OPEN };
    li_slice id, rest;

    if (!read_door(request, &id, &rest))
        return NULL;
    lii_exchange_begin(request, rest);
    return &route;
}

int lii_url_find_function(lii_request *request, char function[LI_PRIVATE_FUNCTION_SIZE])
{
    li_slice id, rest;
    lii_url url;

    if (!read_door(request, &id, &rest))
        return 0;
    if (lii_url_find(request, id, &url))
        memcpy(function, url.function, sizeof url.function);
    return 1;
}
