/* part.c - servers by their endpoints, mongodb://HOST:PORT,…, and the mappings of an engine that say their database. */
#include <stdlib.h>

#include "base/empty_methods.h"
#include "base/error.h"
#include "base/percent.h"
#include "connector/mongo/mongo.h"
#include "json/scan.h"

enum {
    SELECT_MS = 5000,
    CONNECT_MS = 5000,
    ANSWER_MS = 10000,
    DATABASE_MOST = 63,
    COLLECTION_MOST = 57,
    NAME_SIZE = 256,
    SERVERS_MOST = 256
};

/* Of one engine. It ends with the engine's destinations, of which it is one: sources are gone then. */
typedef struct servers {
    pthread_mutex_t lock;
    lii_mongo_server *first;
    size_t n;
} servers;

/* ---- a server */

static void begin(void)
{
    mongoc_init();
    mongoc_log_set_handler(lii_mongo_log, NULL);
}

/* --endpoint docdb=… is for clusters, whose ARNs say rds. */
static char *copy_target(const li_allocator *allocator, const li_endpoint *e)
{
    li_slice target = lii_measured(e->target);
    char *copy = lii_copy_text(allocator, target.ptr ? target.ptr : "", target.len);
    char *service = NULL;

    if (copy)
        service = strstr(copy, ":docdb:");
    if (service)
        strcpy(service, ":rds:");
    return copy;
}

static void set_default(mongoc_uri_t *uri, const char *option, int32_t value)
{
    if (!mongoc_uri_has_option(uri, option))
        mongoc_uri_set_option_as_int32(uri, option, value);
}

/* Removes the parameter loginfile from a URI, because libmongoc does not know it. */
static li_status take_login_file(lii_mongo_server *server, char *uri, li_error *err)
{
    static const char name[] = "loginfile=";
    char *at = strstr(uri, "?loginfile=");
    char *end, path[LII_ACCESS_NAME];

    if (!at)
        at = strstr(uri, "&loginfile=");
    if (!at)
        return LI_OK;
    end = at + 1 + strcspn(at + 1, "&");
    if (lii_percent_decode(lii_piece(at + sizeof name, (size_t)(end - at) - sizeof name), 0, path, sizeof path) < 0)
        return lii_error(
            err, LI_E_INVALID, LI_DETAIL_NONE, "loginfile",
            "the path in loginfile is too long, or has a %% that is not followed by two hexadecimal digits");
    if (*end == '\0')
        *at = '\0';
    else
        memmove(at + 1, end + 1, strlen(end + 1) + 1);
    server->access = lii_access_new(NULL);
    if (!server->access)
        return lii_no_memory(err, "an endpoint");
    lii_access_add(server->access, LII_ACCESS_FILE, path);
    return lii_access_check_file(path, err);
}

/* libmongoc refuses a URI that has an authMechanism but no user. Such a URI gets this user until its login is known. */
#define NO_LOGIN "no-login"

static mongoc_uri_t *parse_uri(const char *text)
{
    mongoc_uri_t *uri = mongoc_uri_new_with_error(text, NULL);
    const char *hosts = strstr(text, "://");
    char *with_user;

    if (uri || !hosts || strchr(text, '@'))
        return uri;
    with_user = bson_strdup_printf("%.*s://" NO_LOGIN ":no-password@%s", (int)(hosts - text), text, hosts + 3);
    uri = mongoc_uri_new_with_error(with_user, NULL);
    bson_free(with_user);
    return uri;
}

static int has_user(const lii_mongo_server *server)
{
    return mongoc_uri_get_username(server->uri) && strcmp(mongoc_uri_get_username(server->uri), NO_LOGIN) != 0;
}

/* libmongoc's words about a URI are not passed on: they have parts of it, which may be a password. */
static li_status read_uri(lii_mongo_server *server, const li_endpoint *e, li_error *err)
{
    li_slice given = lii_measured(e->uri);
    li_slice key = lii_measured(e->key);
    li_slice secret = lii_measured(e->secret);
    char *text = lii_copy_text(server->allocator, given.ptr ? given.ptr : "", given.len);
    char *user, *password;
    li_status status = LI_OK;

    if (!text)
        return lii_no_memory(err, "an endpoint");
    status = take_login_file(server, text, err);
    server->uri = parse_uri(text);
    lii_free(server->allocator, text);
    if (status != LI_OK)
        return status;
    if (!server->uri)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, e->service.ptr, e->service.len,
                        "the endpoint for %.*s must be a URI such as mongodb://127.0.0.1:27017 or "
                        "mongodb://HOST:27017/?tls=true&tlsCAFile=FILE",
                        LII_TEXT(lii_measured(e->service)));
    set_default(server->uri, MONGOC_URI_SERVERSELECTIONTIMEOUTMS, SELECT_MS);
    set_default(server->uri, MONGOC_URI_CONNECTTIMEOUTMS, CONNECT_MS);
    set_default(server->uri, MONGOC_URI_SOCKETTIMEOUTMS, ANSWER_MS);
    if (key.len == 0 || has_user(server))
        return LI_OK;
    user = lii_copy_text(server->allocator, key.ptr, key.len);
    password = lii_copy_text(server->allocator, secret.ptr ? secret.ptr : "", secret.len);
    if (!user || !password)
        status = lii_no_memory(err, "an endpoint");
    else if (!mongoc_uri_set_username(server->uri, user) || !mongoc_uri_set_password(server->uri, password))
        status = lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0, "the user name and password must be valid UTF-8");
    if (password)
        memset(password, 0, secret.len);
    lii_free(server->allocator, password);
    lii_free(server->allocator, user);
    return status;
}

li_status lii_mongo_server_new(const li_endpoint *e, lii_mongo_server **out, li_error *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    lii_mongo_server *server = lii_calloc(&lii_malloc_allocator, 1, sizeof *server);
    pthread_condattr_t monotonic;
    li_status status;

    if (!server)
        return lii_no_memory(err, "an endpoint");
    pthread_once(&once, begin);
    server->allocator = &lii_malloc_allocator;
    server->last = &server->first;
    pthread_mutex_init(&server->lock, NULL);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&server->news, &monotonic);
    pthread_condattr_destroy(&monotonic);
    server->target = copy_target(server->allocator, e);
    if (server->target)
        status = read_uri(server, e, err);
    else
        status = lii_no_memory(err, "an endpoint");
    if (status != LI_OK) {
        lii_mongo_server_free(server);
        return status;
    }
    *out = server;
    return LI_OK;
}

void lii_mongo_server_free(lii_mongo_server *server)
{
    lii_mongo_stop(server);
    mongoc_uri_destroy(server->uri);
    lii_access_free(server->access);
    free(server->secret);
    pthread_cond_destroy(&server->news);
    pthread_mutex_destroy(&server->lock);
    lii_free(server->allocator, server->target);
    lii_free(server->allocator, server);
}

static void servers_free(void *self)
{
    servers *all = self;
    lii_mongo_server *server;

    while ((server = all->first) != NULL) {
        all->first = server->next;
        lii_mongo_server_free(server);
    }
    pthread_mutex_destroy(&all->lock);
    lii_free(&lii_malloc_allocator, all);
}

/* ---- a mapping */

/* The closest: a cluster's own place, or that of the whole service. */
static lii_mongo_server *server_of(const servers *all, const char *arn)
{
    lii_mongo_server *server;
    lii_mongo_server *best = NULL;
    size_t len;
    size_t best_len = 0;

    for (server = all->first; server; server = server->next) {
        len = strlen(server->target);
        if (server->secret || len <= best_len || strncmp(arn, server->target, len) != 0)
            continue;
        if (server->target[len - 1] == ':' || arn[len] == '\0') {
            best = server;
            best_len = len;
        }
    }
    return best;
}

/* A client has one login, so the mappings with the same endpoint and secret share a copy of that endpoint. */
static li_status find_copy_locked(servers *all, const li_access_provider *provider, const char *secret,
                                  lii_mongo_server **server, li_error *err)
{
    li_endpoint e = { .size = sizeof e,
                      .target = lii_slice((*server)->target, LI_Z),
                      .uri = lii_slice(mongoc_uri_get_string((*server)->uri), LI_Z) };
    lii_mongo_server *copy = all->first;
    li_status status;

    while (copy && !(copy->secret && strcmp(copy->secret, secret) == 0 && strcmp(copy->target, (*server)->target) == 0))
        copy = copy->next;
    if (!copy) {
        if (all->n < SERVERS_MOST)
            status = lii_mongo_server_new(&e, &copy, err);
        else
            status = lii_error(err, LI_E_FULL, LI_DETAIL_NONE, secret,
                               "DocumentDB mappings have used the maximum of %d secrets", SERVERS_MOST);
        if (status != LI_OK || !copy)
            return status;
        copy->secret = strdup(secret);
        copy->access = lii_access_new(provider);
        if (!copy->secret || !copy->access) {
            lii_mongo_server_free(copy);
            return lii_no_memory(err, "a source");
        }
        lii_access_add(copy->access, LI_ACCESS_SECRET, secret);
        copy->next = all->first;
        all->first = copy;
        all->n++;
    }
    *server = copy;
    return LI_OK;
}

/* The endpoint's own login takes precedence over the mapping's secret. */
static li_status find_server(servers *all, li_engine *engine, const char *arn, lii_json_value properties,
                             lii_mongo_server **server, li_error *err)
{
    const li_access_provider *provider = li_access_provider_get(engine);
    char secret[LII_ACCESS_NAME];
    li_status status;

    pthread_mutex_lock(&all->lock);
    *server = server_of(all, arn);
    status = *server ? LI_OK : LI_E_NOT_FOUND;
    if (*server && !(*server)->access && !has_user(*server) && lii_access_find_login(provider, properties, secret))
        status = find_copy_locked(all, provider, secret, server, err);
    pthread_mutex_unlock(&all->lock);
    return status;
}

/* A member of the config into name; 0: it is longer than may be. */
static int read_name(lii_json_value config, const char *member, size_t most, char name[NAME_SIZE])
{
    lii_json_value text = lii_json_get(config, member, LI_Z);
    size_t len = 0;

    if (text.type == LII_JSON_STRING)
        len = lii_json_text(text, name, NAME_SIZE);
    name[len < NAME_SIZE ? len : 0] = '\0';
    return len <= most;
}

static li_status wrong(li_error *err, const char *member, const char *right)
{
    return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_MAPPING_OPTIONS, member, LI_Z, "%s must be %s", member, right);
}

static li_status find(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *err)
{
    lii_json_value properties = lii_json_parse(wanted->properties.ptr, wanted->properties.len);
    lii_json_value config = lii_json_get(properties, "DocumentDBEventSourceConfig", LI_Z);
    char database[NAME_SIZE], collection[NAME_SIZE], document[NAME_SIZE];
    lii_mongo_server *server;
    li_status status = find_server(user, engine, wanted->arn, properties, &server, err);

    if (status != LI_OK)
        return status;
    if (!read_name(config, "DatabaseName", DATABASE_MOST, database) || !database[0])
        return wrong(err, "DatabaseName", "a name of 1 to 63 bytes in DocumentDBEventSourceConfig");
    if (!read_name(config, "CollectionName", COLLECTION_MOST, collection))
        return wrong(err, "CollectionName", "at most 57 bytes");
    if (!read_name(config, "FullDocument", NAME_SIZE, document) ||
        (document[0] && strcmp(document, "Default") != 0 && strcmp(document, "UpdateLookup") != 0))
        return wrong(err, "FullDocument", "UpdateLookup or Default");
    status = lii_mongo_source_make(server, lii_slice(wanted->arn, LI_Z), lii_slice(database, LI_Z),
                                   lii_slice(collection, LI_Z), document[0] == 'U', source);
    if (status != LI_OK)
        return lii_no_memory(err, "a source");
    ((lii_mongo *)source->self)->engine = engine;
    return LI_OK;
}

/* ---- the part */

static const li_destination_ops owner = { sizeof owner, 1, 0, "docdb", lii_put_nothing, servers_free };

static li_status connect_endpoints(li_engine *engine, const li_endpoint *endpoints, size_t n, li_error *err)
{
    servers *all = lii_calloc(&lii_malloc_allocator, 1, sizeof *all);
    li_source_finder finder = { sizeof finder, find, all, NULL };
    li_destination d = { &owner, all };
    li_status status = LI_OK;
    lii_mongo_server *server = NULL;
    size_t i;

    if (!all)
        return lii_no_memory(err, "endpoints");
    pthread_mutex_init(&all->lock, NULL);
    for (i = 0; status == LI_OK && i < n; i++) {
        status = lii_mongo_server_new(&endpoints[i], &server, err);
        if (status == LI_OK && server) {
            server->next = all->first;
            all->first = server;
        }
    }
    if (status != LI_OK) {
        servers_free(all);
        return status;
    }
    status = li_destination_add(engine, "docdb:client", LI_Z, &d, err);
    if (status != LI_OK)
        return status;
    return li_source_finder_add(engine, &finder, err);
}

const li_part *li_part_mongo(void)
{
    static const li_part part = { sizeof part,       1,    0,    "mongo", "libmongoc", NULL, 0, "docdb rds",
                                  connect_endpoints, NULL, NULL, NULL };

    return &part;
}
