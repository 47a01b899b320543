/* endpoint.c - parses the URIs of RabbitMQ and ActiveMQ brokers, and finds the broker of a mapping.
 * The form is SCHEME://[USER[:PASSWORD]@]HOST[:PORT][,HOST…][/VIRTUAL_HOST][?cacertfile=FILE&loginfile=FILE]. */
#include <stdio.h>
#include <stdlib.h>

#include "base/error.h"
#include "base/os.h"
#include "base/percent.h"
#include "connector/mq/broker.h"
#include "json/scan.h"

enum { TEXT = LII_BROKER_HOST, HOSTS = 1000, PORT_MOST = 65535 };

typedef struct endpoint {
    char *target;
    char hosts[HOSTS], user[TEXT], password[TEXT], virtual_host[TEXT], ca_file[TEXT], login_file[TEXT];
    uint32_t port;
    int32_t is_tls;
} endpoint;

typedef struct endpoint_list {
    lii_broker_make *make;
    size_t n;
    endpoint all[];
} endpoint_list;

static void endpoints_free(void *user)
{
    endpoint_list *p = user;

    while (p && p->n > 0) {
        p->n--;
        free(p->all[p->n].target);
        memset(p->all[p->n].password, 0, TEXT);
    }
    free(p);
}

/* ---- a URI */

static int keep(li_slice text, char out[TEXT])
{
    return lii_percent_decode(text, 0, out, TEXT) >= 0;
}

static int read_port(li_slice text, uint32_t *port)
{
    uint32_t number = 0;
    size_t i;

    for (i = 0; i < text.len && text.ptr[i] >= '0' && text.ptr[i] <= '9' && number <= PORT_MOST; i++)
        number = number * 10 + (uint32_t)(text.ptr[i] - '0');
    *port = number;
    return i == text.len && number > 0 && number <= PORT_MOST;
}

/* HOST, HOST:PORT, [::1]:PORT */
int lii_broker_take_host(li_slice *hosts, char name[LII_BROKER_HOST], uint32_t *port)
{
    li_slice text = lii_slice_cut(hosts, ',');
    li_slice host;

    if (text.len > 0 && text.ptr[0] == '[') {
        text = lii_piece(text.ptr + 1, text.len - 1);
        host = lii_slice_cut(&text, ']');
        if (text.len > 0 && text.ptr[0] == ':')
            text = lii_piece(text.ptr + 1, text.len - 1);
    } else {
        host = lii_slice_cut(&text, ':');
    }
    return host.len > 0 && keep(host, name) && (text.len == 0 || read_port(text, port));
}

static int read_hosts(li_slice hosts, endpoint *p)
{
    char host[TEXT];
    uint32_t port;

    if (hosts.len >= HOSTS)
        return 0;
    memcpy(p->hosts, hosts.ptr, hosts.len);
    do
        if (!lii_broker_take_host(&hosts, host, &port))
            return 0;
    while (hosts.len > 0);
    return 1;
}

static int read_uri(li_slice rest, endpoint *p)
{
    li_slice query = rest;
    li_slice path, who, host;

    rest = lii_slice_cut(&query, '?');
    path = rest;
    host = lii_slice_cut(&path, '/');
    if (memchr(host.ptr, '@', host.len)) {
        who = lii_slice_cut(&host, '@');
        if (!keep(lii_slice_cut(&who, ':'), p->user) || !keep(who, p->password))
            return 0;
    }
    while (query.len > 0) {
        li_slice value = lii_slice_cut(&query, '&');
        li_slice name = lii_slice_cut(&value, '=');
        char *file = NULL;

        if (lii_slice_is(name, "cacertfile"))
            file = p->ca_file;
        else if (lii_slice_is(name, "loginfile"))
            file = p->login_file;
        if (!file || !keep(value, file))
            return 0;
    }
    return read_hosts(host, p) && keep(path, p->virtual_host);
}

/* 1: the URI has that scheme, and *rest is what stands behind it. */
static int has_scheme(li_slice uri, const char *name, li_slice *rest)
{
    size_t len = strlen(name);

    if (uri.len < len + 3 || memcmp(uri.ptr, name, len) != 0 || memcmp(uri.ptr + len, "://", 3) != 0)
        return 0;
    *rest = lii_piece(uri.ptr + len + 3, uri.len - len - 3);
    return 1;
}

static li_status read_endpoint(const li_endpoint *e, const lii_broker_scheme *scheme, li_slice rest, endpoint *p,
                               li_error *err)
{
    p->port = scheme->port;
    p->is_tls = scheme->is_tls;
    p->target = lii_strndup(e->target.ptr, e->target.len);
    if (!p->target)
        return lii_no_memory(err, "an endpoint");
    if (!read_uri(rest, p))
        return lii_fail(
            err, LI_E_INVALID, LI_DETAIL_NONE, e->target.ptr, e->target.len,
            "a broker endpoint must have the form %s://[USER:PASSWORD@]HOST[:PORT][,HOST...][/VIRTUAL_HOST][?cacertfile=FILE&loginfile=FILE], "
            "but the endpoint for %.*s does not",
            scheme->name, LII_TEXT(e->target));
    if (p->login_file[0])
        return lii_access_check_file(p->login_file, err);
    if (p->user[0] || e->key.len == 0)
        return LI_OK;
    if (e->key.len >= TEXT || e->secret.len >= TEXT)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, e->target.ptr, e->target.len,
                        "the user or password of %.*s is too long", LII_TEXT(e->target));
    memcpy(p->user, e->key.ptr, e->key.len);
    if (e->secret.len > 0)
        memcpy(p->password, e->secret.ptr, e->secret.len);
    return LI_OK;
}

/* Brokers of all parts have one service, mq: each part takes the endpoints whose protocol it speaks. */
static int is_known(li_slice uri)
{
    static const char *const all[] = { "amqp", "amqps", "activemq", "amqp+ssl" };
    li_slice rest;
    size_t i;

    for (i = 0; i < sizeof all / sizeof all[0]; i++)
        if (has_scheme(uri, all[i], &rest))
            return 1;
    return 0;
}

/* ---- the queue of a mapping */

/* The longest that fits: an ARN goes before the service. */
static const endpoint *endpoint_of(const endpoint_list *all, const char *arn)
{
    const endpoint *best = NULL;
    size_t i, len;
    size_t best_len = 0;

    for (i = 0; i < all->n; i++) {
        const endpoint *p = &all->all[i];

        len = strlen(p->target);
        if (len > best_len && strncmp(p->target, arn, len) == 0 && (arn[len] == '\0' || p->target[len - 1] == ':')) {
            best = p;
            best_len = len;
        }
    }
    return best;
}

static li_slice text_of(lii_json_value value, char out[TEXT])
{
    size_t len = 0;

    if (value.type == LII_JSON_STRING)
        len = lii_json_text(value, out, TEXT);
    return lii_slice(out, len < TEXT ? len : 0);
}

/* The endpoint's own login takes precedence over the mapping's secret. *access stays NULL if nothing has to be
 * fetched. */
static li_status find_login(const endpoint *p, li_engine *engine, lii_json_value properties, lii_access **access,
                            li_error *err)
{
    const li_access_provider *provider = li_access_provider_get(engine);
    char uri[LII_ACCESS_NAME];

    if (!p->login_file[0] && (p->user[0] || !lii_access_find_login(provider, properties, uri)))
        return LI_OK;
    *access = lii_access_new(provider);
    if (!*access)
        return lii_no_memory(err, "a source");
    if (p->login_file[0])
        lii_access_add(*access, LII_ACCESS_FILE, p->login_file);
    else
        lii_access_add(*access, LI_ACCESS_SECRET, uri);
    return LI_OK;
}

static lii_broker_options options_of(const endpoint *p)
{
    lii_broker_options o;

    memset(&o, 0, sizeof o);
    o.hosts = lii_slice(p->hosts, LI_Z);
    o.port = p->port;
    o.is_tls = p->is_tls;
    o.user = lii_slice(p->user, LI_Z);
    o.password = lii_slice(p->password, LI_Z);
    o.ca_file = lii_slice(p->ca_file, LI_Z);
    o.virtual_host = lii_slice(p->virtual_host, LI_Z);
    return o;
}

static li_status find(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *err)
{
    const endpoint_list *all = user;
    const endpoint *p = endpoint_of(all, wanted->arn);
    char name[TEXT], virtual_host[TEXT];
    lii_json_value root, each, queue;
    lii_broker_options o;
    li_status status;
    size_t at = 0;

    if (!p)
        return LI_E_NOT_FOUND;
    root = lii_json_parse(wanted->properties.ptr, wanted->properties.len);
    each = lii_json_get(root, "Queues", LI_Z);
    if (each.type != LII_JSON_ARRAY || !lii_json_next(each, &at, NULL, &queue))
        return LI_E_NOT_FOUND;
    o = options_of(p);
    o.arn = lii_slice(wanted->arn, LI_Z);
    o.queue = text_of(queue, name);
    status = find_login(p, engine, root, &o.access, err);
    root = lii_json_get(root, "SourceAccessConfigurations", LI_Z);
    for (at = 0; root.type == LII_JSON_ARRAY && lii_json_next(root, &at, NULL, &each);)
        if (lii_json_text_is(lii_json_get(each, "Type", LI_Z), "VIRTUAL_HOST", 12))
            o.virtual_host = text_of(lii_json_get(each, "URI", LI_Z), virtual_host);
    if (status == LI_OK)
        status = all->make(NULL, &o, source, err);
    if (status != LI_OK)
        lii_access_free(o.access);
    return status;
}

static li_endpoint measured(const li_endpoint *given)
{
    li_endpoint e = { .size = sizeof e, .target = lii_measured(given->target), .uri = lii_measured(given->uri) };

    e.key = lii_measured(given->key);
    e.secret = lii_measured(given->secret);
    return e;
}

static li_status read_endpoints(const li_endpoint *endpoints, size_t n, const lii_broker_scheme *ours,
                                endpoint_list *all, li_error *err)
{
    li_status status = LI_OK;
    const lii_broker_scheme *scheme;
    li_endpoint e;
    li_slice rest;
    size_t i;

    for (i = 0; status == LI_OK && i < n; i++) {
        e = measured(&endpoints[i]);
        for (scheme = ours; scheme->name; scheme++)
            if (has_scheme(e.uri, scheme->name, &rest)) {
                status = read_endpoint(&e, scheme, rest, &all->all[all->n++], err);
                break;
            }
        if (!scheme->name && !is_known(e.uri))
            status = lii_fail(
                err, LI_E_INVALID, LI_DETAIL_NONE, e.target.ptr, e.target.len,
                "the endpoint for %.*s must be amqp://HOST or amqps://HOST (RabbitMQ), or activemq://HOST or amqp+ssl://HOST "
                "(ActiveMQ over AMQP)",
                LII_TEXT(e.target));
    }
    return status;
}

li_status lii_broker_connect(li_engine *engine, const li_endpoint *endpoints, size_t n, const lii_broker_scheme *ours,
                             lii_broker_make *make, lii_broker_add *add, li_error *err)
{
    endpoint_list *all = calloc(1, sizeof *all + n * sizeof all->all[0]);
    li_source_finder finder = { .size = sizeof finder, .find = find, .user = all, .free = endpoints_free };
    li_status status;

    if (!all)
        return lii_no_memory(err, "endpoints");
    all->make = make;
    status = read_endpoints(endpoints, n, ours, all, err);
    if (status == LI_OK && all->n > 0)
        status = add(engine, &finder, err);
    if (status != LI_OK || all->n == 0)
        endpoints_free(all);
    return status;
}

/* ---- the queues of a consumer */

static li_status open_at(const endpoint *p, const char *queue, const char *arn, lii_broker_make *make,
                         li_source *source, li_error *err)
{
    lii_broker_options o = options_of(p);
    li_status status;

    o.queue = lii_slice(queue, LI_Z);
    o.arn = lii_slice(arn, LI_Z);
    if (p->login_file[0]) {
        o.access = lii_access_new(NULL);
        if (!o.access)
            return lii_no_memory(err, "a source");
        lii_access_add(o.access, LII_ACCESS_FILE, p->login_file);
    }
    status = make(NULL, &o, source, err);
    if (status != LI_OK)
        lii_access_free(o.access);
    return status;
}

li_status lii_broker_open_uri(const char *uri, const char *queue, const lii_broker_scheme *ours, lii_broker_make *make,
                              li_source *source, li_error *err)
{
    const li_endpoint e = { .size = sizeof e, .target = lii_slice(queue, LI_Z), .uri = lii_slice(uri, LI_Z) };
    const lii_broker_scheme *scheme = ours;
    char location[240], arn[520];
    endpoint p = { 0 };
    li_slice rest = { NULL, 0 };
    li_status status;

    while (scheme->name && !has_scheme(e.uri, scheme->name, &rest))
        scheme++;
    if (!scheme->name)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "where", "the broker's URI must begin with %s:// or %s://",
                         ours[0].name, ours[1].name);
    status = read_endpoint(&e, scheme, rest, &p, err);
    free(p.target);
    if (status != LI_OK)
        return status;
    /* An unescaped @ or / in a password puts the rest of it into these two. */
    snprintf(location, sizeof location, "%.130s/%.100s", p.hosts, p.virtual_host);
    li_uri_redact(location, sizeof location, uri, LI_Z);
    snprintf(arn, sizeof arn, "%.10s://%s#%.255s", scheme->name, location, queue);
    return open_at(&p, queue, arn, make, source, err);
}
