/* console.c - serves the web console at /. It is one HTML document that the build embeds from ../console, and it gets
 * its data from the API, except for the ports of the template's APIs, its problems and --allow-code, which only the
 * server knows. request.c calls this file before it hands a request to the API. */
#include <string.h>
#include <strings.h>

#include "base/format/origin.h"
#include "console.h"
#include "server/http/http.h"

static const char tag[] = "\"" PAGE_TAG "\"";
static const char apis_path[] = "/_lambdainvoke/apis";
static const char problems_path[] = "/_lambdainvoke/problems";
static const char closed[] =
    "lambdainvoked serves the Lambda API at this address. Start it with --admin to enable the web console.\n";

/* Other names are function URLs and API endpoints, whose path is / as well; and who comes by a foreign name gets
 * nothing (REL-78). */
static int is_own_name(const char *name)
{
    if (!name || strncmp(name, "[::1]", 5) == 0)
        return 1;
    if (strncmp(name, "127.", 4) == 0)
        return strspn(name, "0123456789.:") == strlen(name);
    return strncasecmp(name, "localhost", 9) == 0 && (name[9] == '\0' || name[9] == ':');
}

static int is_for_data(const request *r)
{
    return r->http->context->options.admin &&
           (strcmp(r->target, apis_path) == 0 || strcmp(r->target, problems_path) == 0);
}

/* A client of AWS that lists buckets asks here, too, and signs it. */
int console_is_requested(const request *r, const char *method)
{
    int is_root = r->target[0] == '/' && (r->target[1] == '\0' || r->target[1] == '?');
    int is_read = strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;

    if (!is_read || (!is_root && !is_for_data(r)) ||
        MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, "Authorization"))
        return 0;
    return is_own_name(MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, "Host"));
}

static void add_headers(struct MHD_Response *response, const char *type)
{
    static const char *const headers[][2] = LII_PAGE_HEADERS(PAGE_SCRIPT, PAGE_STYLE);
    size_t i;

    MHD_add_response_header(response, "Content-Type", type);
    MHD_add_response_header(response, "Cache-Control", "no-cache");
    for (i = 0; i < sizeof headers / sizeof headers[0]; i++)
        MHD_add_response_header(response, headers[i][0], headers[i][1]);
}

/* NULL: out of memory. */
static char *print_apis(http_server *h)
{
    const server_options *o = &h->context->options;
    cJSON *document = cJSON_CreateObject();
    cJSON *list = lii_doc_add_array(document, "Apis");
    const api_port *port;
    char *text = NULL;
    char url[100];

    pthread_mutex_lock(&h->lock);
    for (port = h->api_ports; port; port = port->next) {
        cJSON *api;

        if (port->port == 0)
            continue;
        api = lii_doc_append(list, cJSON_CreateObject());
        listen_name(o, o->api_address, port->port, url);
        lii_doc_add_string(api, "ApiId", port->api);
        lii_doc_add_string(api, "Url", url);
    }
    pthread_mutex_unlock(&h->lock);
    lii_doc_add(document, "AllowsCode", cJSON_CreateBool(o->allow_code));
    lii_doc_add(document, "HasTemplate", cJSON_CreateBool(o->template != NULL));
    if (lii_doc_is_complete(document))
        text = cJSON_PrintUnformatted(document);
    cJSON_Delete(document);
    return text;
}

static struct MHD_Response *copy_to_response(const char *text)
{
    return MHD_create_response_from_buffer(strlen(text), (void *)(uintptr_t)text, MHD_RESPMEM_MUST_COPY);
}

static enum MHD_Result send_data(request *r)
{
    server_context *context = r->http->context;

    if (strcmp(r->target, apis_path) == 0) {
        char *text = print_apis(r->http);

        r->response = text ? copy_to_response(text) : NULL;
        cJSON_free(text);
    } else {
        pthread_mutex_lock(&context->lock);
        r->response = copy_to_response(context->problems ? context->problems : "{\"Problems\":[],\"Stopped\":{}}");
        pthread_mutex_unlock(&context->lock);
    }
    if (r->response)
        add_headers(r->response, "application/json");
    r->status = 200;
    return answer_send(r);
}

static enum MHD_Result send_page(request *r)
{
    const char *known = MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, "If-None-Match");
    int is_page = r->http->context->options.admin;
    int is_known = is_page && known && strstr(known, tag);
    const void *text = closed;
    size_t len = sizeof closed - 1;

    if (is_page) {
        text = page;
        len = is_known ? 0 : sizeof page;
    }
    r->response = MHD_create_response_from_buffer(len, (void *)(uintptr_t)text, MHD_RESPMEM_PERSISTENT);
    if (r->response)
        add_headers(r->response, is_page ? "text/html; charset=utf-8" : "text/plain; charset=utf-8");
    if (r->response && is_page)
        MHD_add_response_header(r->response, "ETag", tag);
    if (is_known)
        r->status = 304;
    else if (is_page)
        r->status = 200;
    else
        r->status = 404;
    return answer_send(r);
}

enum MHD_Result console_send(request *r)
{
    if (is_for_data(r))
        return send_data(r);
    return send_page(r);
}
