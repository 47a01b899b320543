/* proxy.c - creates, updates and deletes one proxy in ministack, for proxies.c. A proxy is a function without code,
 * whose invocations ministack posts to the URL in one of its environment variables. Its description marks it as ours.
 *
 * ministack tells that URL which of its versions is invoked, but not by which alias. Each version and each alias of our
 * function therefore becomes an alias there, of a version that was published with that qualifier in its URL. ministack
 * accepts a number as the name of an alias, and looks for aliases before versions. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/common/proxy.h"

#define FUNCTIONS "/2015-03-31/functions"
#define MARK "Proxy of lambdainvoked at "
#define URL_VARIABLE "MINISTACK_LAMBDA_PROXY_URL"

enum { PAGE = 10000, MAX_PAGES = 100, TIMEOUT_S = 900, DEBUG_TIMEOUT_S = 86400 };

typedef struct proxy {
    const server_context *context;
    const char *name;
    li_error *err;
} proxy;

/* Takes input, which may be NULL. The caller deletes *output, unless output is NULL. */
__attribute__((format(printf, 4, 5))) static li_status call(const proxy *p, cJSON *input, cJSON **output,
                                                            const char *format, ...)
{
    const server_options *o = &p->context->options;
    char *body = lii_doc_is_complete(input) ? cJSON_PrintUnformatted(input) : NULL;
    char *response = NULL;
    li_status status = LI_E_NOMEM;
    char action[400];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(action, sizeof action, format, arguments);
    va_end(arguments);
    p->err->text[0] = '\0';
    if (body || !input)
        status = endpoints_ask(o, o->emulator, "lambda", action, body ? body : "", &response, p->err);
    if (output)
        *output = cJSON_Parse(response);
    free(response);
    cJSON_free(body);
    cJSON_Delete(input);
    return status;
}

static const char *callback_of(const server_context *context)
{
    return context->options.callback[0] ? context->options.callback : context->url;
}

/* The server enforces the function's own timeout, which does not expire at a breakpoint. */
static int timeout_of(const server_context *context)
{
    if (context->options.n_debugged > 0 || context->options.n_attached > 0)
        return DEBUG_TIMEOUT_S;
    return TIMEOUT_S;
}

/* The URL of the server that a function leads to, or NULL if it is not a proxy. */
static const char *find_server(const cJSON *function)
{
    const char *description = member_text(function, "Description");

    return strncmp(description, MARK, strlen(MARK)) == 0 ? description + strlen(MARK) : NULL;
}

static int leads_here(const server_context *context, const cJSON *function)
{
    return find_server(function) && strcmp(find_server(function), callback_of(context)) == 0;
}

/* The members of a request that set the proxy's URL. */
static cJSON *make_input(const proxy *p, const char *qualifier)
{
    cJSON *input = cJSON_CreateObject();
    cJSON *variables = lii_doc_add_object(lii_doc_add_object(input, "Environment"), "Variables");
    char url[600];

    snprintf(url, sizeof url, "%s" FUNCTIONS "/%s/invocations/proxy%s%s", callback_of(p->context), p->name,
             qualifier[0] ? "?Qualifier=" : "", qualifier);
    lii_doc_add_string(variables, URL_VARIABLE, url);
    return input;
}

/* ---- versions and aliases */

/* $LATEST keeps the qualifier in its URL, where the server ignores it. */
static li_status add_qualifier(const proxy *p, const char *qualifier)
{
    cJSON *version = NULL;
    cJSON *alias;
    li_status status = call(p, make_input(p, qualifier), NULL, "PUT " FUNCTIONS "/%s/configuration", p->name);

    if (status == LI_OK)
        status = call(p, cJSON_CreateObject(), &version, "POST " FUNCTIONS "/%s/versions", p->name);
    if (status == LI_OK) {
        alias = cJSON_CreateObject();
        lii_doc_add_string(alias, "Name", qualifier);
        lii_doc_add_string(alias, "FunctionVersion", member_text(version, "Version"));
        status = call(p, alias, NULL, "POST " FUNCTIONS "/%s/aliases", p->name);
    }
    cJSON_Delete(version);
    return status;
}

static li_status remove_alias(const proxy *p, const cJSON *alias)
{
    const char *version = member_text(alias, "FunctionVersion");
    li_status status = call(p, NULL, NULL, "DELETE " FUNCTIONS "/%s/aliases/%s", p->name, member_text(alias, "Name"));

    if (status != LI_OK || !version[0] || version[0] == '$') /* without a number, the function would be deleted */
        return status;
    return call(p, NULL, NULL, "DELETE " FUNCTIONS "/%s?Qualifier=%s", p->name, version);
}

static li_status update_qualifiers(const proxy *p, const cJSON *qualifiers, const cJSON *aliases)
{
    li_status status = LI_OK;
    const char *name;
    lii_table missing;
    cJSON *each;

    lii_table_init(&missing, &lii_malloc_allocator);
    cJSON_ArrayForEach(each, qualifiers) {
        if (status == LI_OK)
            status = lii_table_put(&missing, each->valuestring, strlen(each->valuestring), each, NULL);
    }
    cJSON_ArrayForEach(each, aliases) {
        name = member_text(each, "Name");
        if (status == LI_OK && !lii_table_remove(&missing, name, strlen(name)))
            status = remove_alias(p, each);
    }
    cJSON_ArrayForEach(each, qualifiers) {
        if (status == LI_OK && lii_table_get(&missing, each->valuestring, strlen(each->valuestring)))
            status = add_qualifier(p, each->valuestring);
    }
    lii_table_fini(&missing);
    return status;
}

/* ---- the function */

static li_status describe(const proxy *p, cJSON **function)
{
    return call(p, NULL, function, "GET " FUNCTIONS "/%s/configuration", p->name);
}

static li_status create(const proxy *p, cJSON **function)
{
    cJSON *input = make_input(p, "");
    char text[400];

    lii_doc_add_string(input, "FunctionName", p->name);
    lii_doc_add_string(input, "Runtime", "provided.al2023");
    lii_doc_add_number(input, "Timeout", timeout_of(p->context));
    snprintf(text, sizeof text, MARK "%s", callback_of(p->context));
    lii_doc_add_string(input, "Description", text);
    cJSON_Delete(*function);
    return call(p, input, function, "POST " FUNCTIONS);
}

/* Deletes a proxy with other settings, because its versions cannot be changed. Returns LI_E_NOT_FOUND after that. */
static li_status check_existing(const proxy *p, const cJSON *function)
{
    double timeout = cJSON_GetNumberValue(cJSON_GetObjectItemCaseSensitive(function, "Timeout"));
    li_status status;

    if (!find_server(function)) {
        snprintf(p->err->text, sizeof p->err->text,
                 "ministack has another function of that name, which it runs instead; delete that one there");
        return LI_E_CONFLICT;
    }
    if (!leads_here(p->context, function))
        log_line(LI_LOG_INFO, "the proxy of %s in ministack led to %s, and now leads to this server", p->name,
                 find_server(function));
    else if (timeout == timeout_of(p->context))
        return LI_OK;
    status = call(p, NULL, NULL, "DELETE " FUNCTIONS "/%s", p->name);
    return status == LI_OK ? LI_E_NOT_FOUND : status;
}

/* ministack does not find a function by an ARN of another account. */
static li_status check_account(const proxy *p, const cJSON *function)
{
    const char *account = p->context->options.account;
    char part[100];

    snprintf(part, sizeof part, ":%s:function:", account);
    if (strstr(member_text(function, "FunctionArn"), part))
        return LI_OK;
    snprintf(p->err->text, sizeof p->err->text,
             "ministack has another account ID than this server; start it with MINISTACK_ACCOUNT_ID=%s", account);
    return LI_E_VALIDATION;
}

li_status proxy_put(const server_context *context, const char *name, const cJSON *qualifiers, li_error *err)
{
    const proxy p = { context, name, err };
    cJSON *function;
    cJSON *listed = NULL;
    li_status status = describe(&p, &function);

    if (status == LI_OK)
        status = check_existing(&p, function);
    if (status == LI_OK)
        status = call(&p, NULL, &listed, "GET " FUNCTIONS "/%s/aliases?MaxItems=%d", name, PAGE * MAX_PAGES);
    if (status == LI_E_NOT_FOUND)
        status = create(&p, &function);
    if (status == LI_OK)
        status = update_qualifiers(&p, qualifiers, cJSON_GetObjectItemCaseSensitive(listed, "Aliases"));
    if (status == LI_OK)
        status = check_account(&p, function);
    cJSON_Delete(listed);
    cJSON_Delete(function);
    return status;
}

li_status proxy_delete(const server_context *context, const char *name, li_error *err)
{
    const proxy p = { context, name, err };
    cJSON *function;
    li_status status = describe(&p, &function);

    if (status == LI_OK && leads_here(context, function))
        status = call(&p, NULL, NULL, "DELETE " FUNCTIONS "/%s", name);
    cJSON_Delete(function);
    return status == LI_E_NOT_FOUND ? LI_OK : status;
}

li_status proxy_check(const server_context *context, const char *name, li_error *err)
{
    const proxy p = { context, name, err };

    return describe(&p, NULL);
}

/* ---- the emulator as a whole */

li_status proxy_each(const server_context *context, void (*visit)(const char *name, int leads_here), li_error *err)
{
    const proxy p = { context, "", err };
    char marker[100] = "";
    const cJSON *function;
    int n_pages = 0;
    li_status status;
    cJSON *page;

    do {
        status = call(&p, NULL, &page, "GET " FUNCTIONS "?MaxItems=%d&Marker=%s", PAGE, marker);
        cJSON_ArrayForEach(function, cJSON_GetObjectItemCaseSensitive(page, "Functions")) {
            if (find_server(function))
                visit(member_text(function, "FunctionName"), leads_here(context, function));
        }
        snprintf(marker, sizeof marker, "%s", member_text(page, "NextMarker"));
        cJSON_Delete(page);
    } while (marker[0] && ++n_pages < MAX_PAGES);
    return status;
}

li_status proxy_probe(const server_context *context, li_error *err)
{
    const proxy p = { context, "", err };
    cJSON *health;
    li_status status = call(&p, NULL, &health, "GET /_ministack/health");
    const cJSON *services = cJSON_GetObjectItemCaseSensitive(health, "services");
    const char *why = NULL;

    if (!services)
        why = "only ministack can invoke the functions of this server";
    else if (!cJSON_HasObjectItem(services, "lambda"))
        why = "ministack runs without Lambda; add lambda to its SERVICES, and restart this server";
    cJSON_Delete(health);
    if (!why || status == LI_E_IO || status == LI_E_TIMEOUT || status == LI_E_NOMEM)
        return status;
    snprintf(err->text, sizeof err->text, "%s", why);
    return LI_E_NOTSUP;
}

int proxy_ask_for_tasks(const server_context *context, const char *service)
{
    li_error err = LI_ERROR_INIT;
    const proxy p = { context, "", &err };
    cJSON *input = cJSON_CreateObject();
    cJSON *output;
    int will_send;

    lii_doc_add_string(input, "Service", service);
    lii_doc_add_string(input, "Url", callback_of(context));
    call(&p, input, &output, "POST /_lambdainvoke/tasks");
    will_send = cJSON_HasObjectItem(output, "SendsTasks");
    cJSON_Delete(output);
    return will_send;
}
