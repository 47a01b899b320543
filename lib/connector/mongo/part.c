/* part.c - servers by their endpoints, mongodb://HOST:PORT,…, and the mappings of an engine that say their database. */
#include "base/error.h"
#include "connector/mongo/mongo.h"
#include "json/scan.h"

enum { SELECT_MS = 5000, CONNECT_MS = 5000, ANSWER_MS = 10000, DATABASE_MOST = 63, COLLECTION_MOST = 57, NAME_SIZE = 256 };

/* Of one engine. It ends with the engine's destinations, of which it is one: sources are gone then. */
typedef struct servers {
    lii_mongo_server *first;
} servers;

/* ---- a server */

static void silent(mongoc_log_level_t level, const char *domain, const char *text, void *user)
{
    (void)level, (void)domain, (void)text, (void)user;
}

static void begin(void)
{
    mongoc_init();
    mongoc_log_set_handler(silent, NULL);
}

/* --endpoint docdb=… is for clusters, whose ARNs say rds. */
static char *copy_target(const li_allocator *allocator, const li_endpoint *e)
{
    li_slice target = lii_measured(e->target);
    char *copy = lii_copy_text(allocator, target.ptr ? target.ptr : "", target.len), *service = copy ? strstr(copy, ":docdb:") : NULL;

    if (service)
        strcpy(service, ":rds:");
    return copy;
}

static void set_default(mongoc_uri_t *uri, const char *option, int32_t value)
{
    if (!mongoc_uri_has_option(uri, option))
        mongoc_uri_set_option_as_int32(uri, option, value);
}

/* libmongoc's words about a URI are not passed on: they have parts of it, which may be a password. */
static li_status read_uri(lii_mongo_server *server, const li_endpoint *e, li_error *err)
{
    li_slice given = lii_measured(e->uri), key = lii_measured(e->key), secret = lii_measured(e->secret);
    char *text = lii_copy_text(server->allocator, given.ptr ? given.ptr : "", given.len), *user, *password;
    li_status status = LI_OK;

    if (!text)
        return lii_no_memory(err, "an endpoint");
    server->uri = mongoc_uri_new_with_error(text, NULL);
    lii_free(server->allocator, text);
    if (!server->uri)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, e->service.ptr, e->service.len,
                        "the endpoint for %.*s must be a URI such as mongodb://127.0.0.1:27017 or "
                        "mongodb://HOST:27017/?tls=true&tlsCAFile=FILE", LII_TEXT(lii_measured(e->service)));
    set_default(server->uri, MONGOC_URI_SERVERSELECTIONTIMEOUTMS, SELECT_MS);
    set_default(server->uri, MONGOC_URI_CONNECTTIMEOUTMS, CONNECT_MS);
    set_default(server->uri, MONGOC_URI_SOCKETTIMEOUTMS, ANSWER_MS);
    if (key.len == 0 || mongoc_uri_get_username(server->uri))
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
    status = server->target ? read_uri(server, e, err) : lii_no_memory(err, "an endpoint");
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
    lii_free(&lii_malloc_allocator, all);
}

/* ---- a mapping */

/* The closest: a cluster's own place, or that of the whole service. */
static lii_mongo_server *server_of(const servers *all, const char *arn)
{
    lii_mongo_server *server, *best = NULL;
    size_t len, best_len = 0;

    for (server = all->first; server; server = server->next) {
        len = strlen(server->target);
        if (len > best_len && strncmp(arn, server->target, len) == 0 && (server->target[len - 1] == ':' || arn[len] == '\0')) {
            best = server;
            best_len = len;
        }
    }
    return best;
}

/* A member of the config into name; 0: it is longer than may be. */
static int read_name(lii_json_value config, const char *member, size_t most, char name[NAME_SIZE])
{
    lii_json_value text = lii_json_get(config, member, LI_Z);
    size_t len = text.type == LII_JSON_STRING ? lii_json_text(text, name, NAME_SIZE) : 0;

    name[len < NAME_SIZE ? len : 0] = '\0';
    return len <= most;
}

static li_status wrong(li_error *err, const char *member, const char *right)
{
    return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_MAPPING_OPTIONS, member, LI_Z, "%s must be %s", member, right);
}

static li_status find(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *err)
{
    lii_mongo_server *server = server_of(user, wanted->arn);
    char database[NAME_SIZE], collection[NAME_SIZE], document[NAME_SIZE];
    lii_json_value config;
    li_status status;

    (void)engine;
    if (!server)
        return LI_E_NOT_FOUND;
    config = wanted->properties.len > 0 && lii_json_check(wanted->properties.ptr, wanted->properties.len, LII_JSON_DEPTH, NULL) == 0
                 ? lii_json_get(lii_json_root(wanted->properties.ptr, wanted->properties.len), "DocumentDBEventSourceConfig", LI_Z)
                 : lii_json_root("null", 4);
    if (!read_name(config, "DatabaseName", DATABASE_MOST, database) || !database[0])
        return wrong(err, "DatabaseName", "a name of 1 to 63 bytes in DocumentDBEventSourceConfig");
    if (!read_name(config, "CollectionName", COLLECTION_MOST, collection))
        return wrong(err, "CollectionName", "at most 57 bytes");
    if (!read_name(config, "FullDocument", NAME_SIZE, document) || (document[0] && strcmp(document, "Default") != 0 && strcmp(document, "UpdateLookup") != 0))
        return wrong(err, "FullDocument", "UpdateLookup or Default");
    status = lii_mongo_source_make(server, lii_slice(wanted->arn, LI_Z), lii_slice(database, LI_Z), lii_slice(collection, LI_Z),
                                   document[0] == 'U', source);
    return status == LI_OK ? LI_OK : lii_no_memory(err, "a source");
}

/* ---- the part */

static li_status refuse(void *self, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    (void)self, (void)record, (void)done, (void)user, (void)err;
    return LI_E_NOTSUP;
}

static const li_destination_ops owner = { sizeof owner, 1, 0, "docdb", refuse, servers_free };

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
    return status == LI_OK ? li_source_finder_add(engine, &finder, err) : status;
}

const li_part *li_part_mongo(void)
{
    static const li_part part = { sizeof part, 1, 0, "mongo", "libmongoc", NULL, 0, "docdb rds", connect_endpoints, NULL };

    return &part;
}
