/* request_log.c - logs one line for each request to an API, a load balancer or a function URL. If no route matches, the
 * line also has the nearest routes and a hint about the stage. After a 401, it says how to get a token.
 * answer.c calls it, on any thread. */
#include <stdio.h>
#include <string.h>

#include "server/http/http.h"

enum {
    N_NEAREST = 3,
    COMPARED = 128, /* the bytes of a path that are compared */
    ROUTE_TEXT = 200
};

typedef struct near_route {
    char text[ROUTE_TEXT]; /* METHOD /path */
    size_t distance;
} near_route;

typedef struct route_search {
    const li_private_exchange *request;
    near_route nearest[N_NEAREST]; /* sorted by distance */
    size_t n_nearest;
    char other_stage[130];   /* a stage of the API that the request does not name, or "" */
    const char *after_stage; /* the rest of a path that begins with the stage; NULL: it does not */
} route_search;

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* The Levenshtein distance between the beginnings of two texts. */
static size_t edit_distance(const char *a, const char *b)
{
    size_t row[COMPARED + 1];
    size_t len = strnlen(b, COMPARED);
    size_t i, k;

    for (k = 0; k <= len; k++)
        row[k] = k;
    for (i = 0; i < COMPARED && a[i]; i++) {
        size_t diagonal = row[0];

        row[0] = i + 1;
        for (k = 1; k <= len; k++) {
            size_t replaced = a[i] == b[k - 1] ? diagonal : diagonal + 1;

            diagonal = row[k];
            row[k] = smaller(replaced, smaller(row[k], row[k - 1]) + 1);
        }
    }
    return row[len];
}

/* Writes the route's path, with each parameter replaced by the segment that the request has in its place. */
static void fill_parameters(const char *route, const char *path, char out[COMPARED + 1])
{
    size_t n = 0;

    while (*route == '/') {
        size_t route_len = 1 + strcspn(route + 1, "/");
        size_t path_len = path[0] ? 1 + strcspn(path + 1, "/") : 0;
        int is_filled = route[1] == '{' && path_len > 0;
        size_t len;

        if (is_filled && route[route_len - 2] == '+')
            path_len = strlen(path);
        len = smaller(is_filled ? path_len : route_len, COMPARED - n);
        memcpy(out + n, is_filled ? path : route, len);
        n += len;
        route += route_len;
        path += path_len;
    }
    out[n] = '\0';
}

/* A wrong method counts for less than one wrong letter. */
static size_t route_distance(const char *route, const char *method, const char *path)
{
    size_t method_len = strcspn(route, " ");
    int is_same_method = strlen(method) == method_len && strncmp(route, method, method_len) == 0;
    char filled[COMPARED + 1];
    size_t distance;

    fill_parameters(route + strcspn(route, "/"), path, filled);
    distance = 2 * edit_distance(filled, path);
    if (is_same_method || strncmp(route, "ANY ", 4) == 0)
        return distance;
    return distance + 1;
}

static void keep_if_near(route_search *s, const near_route *route)
{
    size_t at = 0;

    while (at < s->n_nearest && s->nearest[at].distance <= route->distance)
        at++;
    if (at == N_NEAREST)
        return;
    s->n_nearest = smaller(s->n_nearest + 1, N_NEAREST);
    memmove(&s->nearest[at + 1], &s->nearest[at], (s->n_nearest - at - 1) * sizeof *route);
    s->nearest[at] = *route;
}

/* The rest of a path whose first segment is the stage, or NULL. */
static const char *skip_stage(const char *path, const char *stage)
{
    size_t len = strlen(stage);

    if (strncmp(path + 1, stage, len) != 0)
        return NULL;
    if (path[1 + len] == '/')
        return path + 1 + len;
    return path[1 + len] ? NULL : "/";
}

static const char *option_or(const cJSON *options, const char *name, const char *standard)
{
    const char *text = member_text(options, name);

    return text[0] ? text : standard;
}

static void compare_route(route_search *s, const cJSON *options, int is_rest)
{
    const li_private_exchange *x = s->request;
    const char *stage = option_or(options, "stage", is_rest ? "prod" : "$default");
    const char *path = skip_stage(x->path, stage);
    near_route route;

    if (x->stage[0] && strcmp(x->stage, stage) != 0) {
        snprintf(s->other_stage, sizeof s->other_stage, "%s", stage);
        return;
    }
    if (path)
        s->after_stage = path;
    if (is_rest)
        snprintf(route.text, sizeof route.text, "%s %s", option_or(options, "method", "ANY"),
                 option_or(options, "path", "/{proxy+}"));
    else
        snprintf(route.text, sizeof route.text, "%s", option_or(options, "routeKey", "$default"));
    route.distance = route_distance(route.text, x->method, path ? path : x->path);
    keep_if_near(s, &route);
}

static void visit_trigger(void *user, const li_trigger_info *info)
{
    int is_rest = strcmp(info->kind, "apigw-rest") == 0;
    cJSON *options;

    if (!info->is_enabled || (!is_rest && strcmp(info->kind, "apigw-http") != 0))
        return;
    options = cJSON_ParseWithLength(info->options, info->options_len);
    if (options)
        compare_route(user, options, is_rest);
    cJSON_Delete(options);
}

static void write_advice(li_engine *engine, const li_private_exchange *x, lii_buf *out)
{
    route_search s = { .request = x };
    size_t i;

    li_trigger_each_at(engine, x->api, LI_Z, visit_trigger, &s);
    if (s.n_nearest == 0 && s.other_stage[0])
        lii_buf_addf(out, ". The API has no stage \"%s\": use %s", x->stage, s.other_stage);
    else if (s.n_nearest == 0)
        lii_buf_addf(out, ". No API with the ID \"%s\" has an enabled route", x->api);
    if (s.after_stage)
        lii_buf_addf(out, ". Leave the stage out of the path: %s", s.after_stage);
    for (i = 0; i < s.n_nearest; i++)
        lii_buf_addf(out, "%s%s", i == 0 ? ". Nearest routes: " : ", ", s.nearest[i].text);
}

static int needs_token(li_engine *engine, const li_private_exchange *x)
{
    li_http_occurrence o = LI_HTTP_OCCURRENCE_INIT;

    if (x->response.status != 401 || x->function[0] || !x->api[0])
        return 0;
    o.method = li_z(x->method);
    o.target = li_z(x->path);
    o.api_id = li_z(x->api);
    if (x->stage[0])
        o.stage = li_z(x->stage);
    return li_private_route_needs_token(engine, "apigw-rest", &o) ||
           li_private_route_needs_token(engine, "apigw-http", &o);
}

static void write_token_advice(const char *url, lii_buf *out)
{
    lii_buf_add_z(out, ". To get a token, run `lambdainvoke token");
    if (strcmp(url, "http://127.0.0.1:9001") != 0)
        lii_buf_addf(out, " --endpoint %s", url);
    lii_buf_add_byte(out, '`');
}

int request_log_write(const request *r, const li_private_exchange *x)
{
    int level = r->http->context->options.template ? LI_LOG_INFO : LI_LOG_DEBUG;
    const char *function = x->function[0] ? x->function : "no function";
    lii_buf line;

    if (!log_is_shown(level))
        return 0;
    lii_buf_init(&line, &lii_malloc_allocator);
    lii_buf_addf(&line, "%s %s %d (%s, %llu ms)", x->method, x->path, (int)x->response.status,
                 x->is_unmatched ? "no route" : function, (unsigned long long)(x->duration_ns / 1000000));
    if (x->is_unmatched && x->api[0])
        write_advice(r->generation->engine, x, &line);
    if (needs_token(r->generation->engine, x))
        write_token_advice(r->http->context->url, &line);
    if (line.status == LI_OK)
        log_always(level, line.data, line.len);
    lii_buf_fini(&line);
    return 1;
}
