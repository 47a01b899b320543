/* exposure.c - prints where the server's routes can be reached, and which of them are closed because it cannot check their
 * protection. It reads the engine, so it includes stored routes and those of other servers of a cluster. main.c calls it
 * at the start, and reload.c after a template is saved, when it prints only what is new. */
#include <stdio.h>
#include <string.h>

#include "base/private.h"
#include "server/project/project.h"

static printed_set exposure_items; /* of the last call */

typedef struct section {
    const project *proj;
    const char *heading; /* NULL once it is printed */
    const char *function;
    lii_intern prefixes; /* that have been looked at */
} section;

static void begin_line(section *s)
{
    if (s->heading)
        puts(s->heading);
    s->heading = NULL;
    printf("    ");
}

static void print_listener(const server_options *o, const char *address, uint16_t port, int is_websocket)
{
    const char *bound = listen_address(o, address);
    const char *scheme = is_websocket ? "ws" : "http";

    printf("%s%s://", scheme, o->tls_cert ? "s" : "");
    printf(strchr(bound, ':') ? "[%s]:%u" : "%s:%u", bound, (unsigned)port);
}

static void print_addresses(void *user, const li_private_route *route)
{
    section *s = user;
    const server_options *o = &s->proj->context->options;
    const api_port *own = api_ports_find(s->proj->http, route->api);
    size_t len = strlen(route->prefix);

    if (lii_table_get(&s->prefixes.table, route->prefix, len))
        return;
    lii_intern_text(&s->prefixes, route->prefix, len); /* without memory, it may be printed twice */
    if (!printed_is_new(&exposure_items, "address", route->prefix))
        return;
    begin_line(s);
    printf("routes of %s: ", route->api);
    if (own && own->fd >= 0) {
        print_listener(o, o->api_address, own->port, route->is_websocket);
        printf(" and ");
    }
    print_listener(o, o->address, o->port, route->is_websocket);
    project_print_masked(s->proj, "", route->prefix);
    putchar('\n');
}

static void print_closed_route(void *user, const li_private_route *route)
{
    section *s = user;

    if (!route->unchecked || !printed_is_new(&exposure_items, route->prefix, route->name))
        return;
    begin_line(s);
    project_print_masked(s->proj, "", route->name);
    printf(" of %s: %s\n", route->api, route->unchecked);
}

/* The annotation "Urls" has a configuration for each qualifier. */
static void print_closed_urls(void *user, const char *json, size_t len)
{
    cJSON *annotations = cJSON_ParseWithLength(json, len);
    section *s = user;
    const cJSON *url;

    cJSON_ArrayForEach(url, cJSON_GetObjectItemCaseSensitive(annotations, "Urls")) {
        if (strcmp(member_text(url, "AuthType"), "AWS_IAM") != 0 ||
            !printed_is_new(&exposure_items, s->function, url->string))
            continue;
        begin_line(s);
        printf("the function URL of %s%s%s: AWS_IAM needs --auth sigv4\n", s->function, url->string[0] ? ":" : "",
               url->string);
    }
    cJSON_Delete(annotations);
}

static void print_closed_urls_of(void *user, const li_function_info *info)
{
    section *s = user;

    s->function = info->name;
    li_function_get_annotations(s->proj->context->current->engine, info->name, LI_Z, print_closed_urls, s, NULL);
}

void project_print_exposure(const project *proj)
{
    const server_options *o = &proj->context->options;
    li_engine *engine = proj->context->current->engine;
    section s = { .proj = proj };

    s.heading = o->is_signed ? "Routes are served at these addresses, and need no signature:"
                             : "Routes are served at these addresses:";
    lii_table_init(&s.prefixes.table, &lii_malloc_allocator);
    li_private_routes_each(engine, print_addresses, &s);
    lii_intern_fini(&s.prefixes);
    s.heading = "These routes are closed, and respond with 501, because the server cannot check their protection:";
    li_private_routes_each(engine, print_closed_route, &s);
    if (!o->is_signed && !li_private_engine_has_stand_ins(engine))
        li_function_each(engine, NULL, 0, SIZE_MAX, print_closed_urls_of, &s);
    if (!s.heading)
        puts("To serve them for development, where anybody can pass them, start the server with --admin.");
    fflush(stdout);
    printed_end_pass(&exposure_items);
}
