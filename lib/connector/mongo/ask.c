/* ask.c - from when to when a server knows what has changed (ESM-321). */
#include <time.h>

#include "connector/mongo/mongo.h"

/* The oldest or the newest entry of its log. 0: it does not answer; one that does not show its log leaves both numbers
 * as they are. */
static int ask_log(const lii_mongo *s, int order, uint32_t *seconds, uint32_t *increment, bson_error_t *error)
{
    mongoc_collection_t *log = mongoc_client_get_collection(s->server->client, "local", "oplog.rs");
    bson_t *options = BCON_NEW("sort", "{", "$natural", BCON_INT32(order), "}", "limit", BCON_INT64(1));
    bson_t all = BSON_INITIALIZER;
    mongoc_cursor_t *found = mongoc_collection_find_with_opts(log, &all, options, NULL);
    const bson_t *entry;
    bson_iter_t at;
    int is_there = 1;

    if (mongoc_cursor_next(found, &entry) && bson_iter_init_find(&at, entry, "ts") && BSON_ITER_HOLDS_TIMESTAMP(&at))
        bson_iter_timestamp(&at, seconds, increment);
    else
        is_there = !mongoc_cursor_error(found, error) || error->domain == MONGOC_ERROR_SERVER;
    mongoc_cursor_destroy(found);
    bson_destroy(options);
    mongoc_collection_destroy(log);
    return is_there;
}

/* A server that hides its log, as DocumentDB does, is asked for all that it has. */
char *lii_mongo_begin(lii_mongo *s, bson_error_t *error)
{
    uint32_t seconds = 1;
    uint32_t increment = 1;

    memset(error, 0, sizeof *error);
    if (!ask_log(s, 1, &seconds, &increment, error))
        return NULL;
    s->is_at_horizon = seconds > 1;
    return lii_mongo_checkpoint_at(s->server->allocator, seconds, increment);
}

int lii_mongo_is_guessed_begin(const lii_mongo *s)
{
    char *guess = lii_mongo_checkpoint_at(s->server->allocator, 1, 1);
    int is_guessed = guess && s->checkpoint && strcmp(guess, s->checkpoint) == 0;

    lii_free(s->server->allocator, guess);
    return is_guessed;
}

/* Behind the last thing that has happened, which members of a replica set say with every answer. */
char *lii_mongo_end(const lii_mongo *s, bson_error_t *error)
{
    bson_t *ping = BCON_NEW("ping", BCON_INT32(1));
    bson_t reply;
    uint32_t seconds = 0;
    uint32_t increment = 0;
    bson_iter_t at;
    bool is_there = mongoc_client_command_simple(s->server->client, "admin", ping, NULL, &reply, error);

    if (is_there && bson_iter_init_find(&at, &reply, "operationTime") && BSON_ITER_HOLDS_TIMESTAMP(&at))
        bson_iter_timestamp(&at, &seconds, &increment);
    else if (is_there)
        is_there = ask_log(s, -1, &seconds, &increment, error);
    if (seconds == 0)
        seconds = (uint32_t)time(NULL);
    bson_destroy(&reply);
    bson_destroy(ping);
    if (!is_there)
        return NULL;
    return lii_mongo_checkpoint_at(s->server->allocator, seconds, increment + 1);
}
