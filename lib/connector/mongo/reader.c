/* reader.c - the thread of a server: it reads the change streams of all mappings in turn, each as far as changes were
 * asked for. */
#include <stdio.h>
#include <time.h>

#include "base/backoff.h"
#include "base/os.h"
#include "connector/access/incident.h"
#include "connector/mongo/mongo.h"

enum {
    LOOK_FIRST_MS = 5,
    LOOK_MOST_MS = 250,
    LOOK_EACH_MS = 5,
    AGAIN_MS = 100,
    AGAIN_MOST_MS = 25600,
    BYTES_MOST = 16777216,
    LOGIN_LOOK_MS = 20,
    PLACE_EACH_MS = 60000,
    IDLE_MS = 60000,
    SCAN_MOST_MS = 3600000
};

uint64_t lii_mongo_now_ms(void)
{
    return lii_os_now_ns() / LI_MS_NS;
}

/* ---- what has arrived */

void lii_mongo_drop_locked(lii_mongo *s)
{
    lii_mongo_change *c;

    while ((c = s->changes) != NULL) {
        s->changes = c->next;
        lii_free(s->server->allocator, c);
    }
    s->last = &s->changes;
    s->n = 0;
    s->is_caught_up = 0;
}

void lii_mongo_add_locked(lii_mongo *s, lii_mongo_change *c)
{
    c->next = NULL;
    *s->last = c;
    s->last = &c->next;
    if (c->len > 0)
        s->n++;
    s->is_placing = 0;
}

void lii_mongo_release(lii_mongo *s)
{
    const li_allocator *allocator = s->server->allocator;

    lii_mongo_drop_locked(s);
    lii_free(allocator, s->arn);
    lii_free(allocator, s->database);
    lii_free(allocator, s->collection);
    lii_free(allocator, s->from);
    lii_free(allocator, s->checkpoint);
    lii_free(allocator, s);
}

/* ---- troubles: what a mapping is told (ESM-20, 163) */

/* The server's error codes. */
enum {
    UNAUTHORIZED = 13,
    AUTHENTICATION_FAILED = 18,
    CAPPED_POSITION_LOST = 136,
    INVALID_RESUME_TOKEN = 260,
    CHANGE_STREAM_FATAL_ERROR = 280,
    CHANGE_STREAM_HISTORY_LOST = 286,
    BSON_OBJECT_TOO_LARGE = 10334
};

/* DocumentDB also uses CappedPositionLost when change streams have not been enabled. */
static int is_not_enabled(const bson_error_t *e)
{
    return e->domain == MONGOC_ERROR_SERVER && e->code == CAPPED_POSITION_LOST && !strcasestr(e->message, "capped");
}

/* The server's codes for a checkpoint that it does not have any more, or never had. */
static int is_lost(const bson_error_t *e)
{
    if (e->domain != MONGOC_ERROR_SERVER || is_not_enabled(e))
        return 0;
    return e->code == CHANGE_STREAM_HISTORY_LOST || e->code == CHANGE_STREAM_FATAL_ERROR ||
           e->code == INVALID_RESUME_TOKEN || e->code == CAPPED_POSITION_LOST;
}

/* libmongoc has no code for a certificate that does not fit, only these words. */
static int is_strange(const bson_error_t *e)
{
    return e->domain == MONGOC_ERROR_SERVER_SELECTION && strstr(e->message, "TLS handshake failed") != NULL;
}

static int is_unreachable(const bson_error_t *e)
{
    return e->domain == MONGOC_ERROR_SERVER_SELECTION || e->domain == MONGOC_ERROR_STREAM;
}

/* The first host of the URI, or its name for the SRV lookup. */
static const char *host_of(const lii_mongo *s)
{
    const mongoc_host_list_t *hosts = mongoc_uri_get_hosts(s->server->uri);

    return hosts ? hosts->host_and_port : mongoc_uri_get_srv_hostname(s->server->uri);
}

static int is_login_refused(const bson_error_t *e)
{
    if (e->domain == MONGOC_ERROR_CLIENT)
        return e->code == MONGOC_ERROR_CLIENT_AUTHENTICATE;
    if (e->domain == MONGOC_ERROR_SERVER)
        return e->code == AUTHENTICATION_FAILED;
    return e->domain == MONGOC_ERROR_SCRAM || e->domain == MONGOC_ERROR_SASL;
}

static li_status status_of(const bson_error_t *e, const char **reason)
{
    *reason = "EVENT_SOURCE_AUTHN_ERROR";
    if (is_strange(e) || is_login_refused(e))
        return LI_E_DENIED;
    *reason = "EVENT_SOURCE_AUTHZ_ERROR";
    if (e->domain == MONGOC_ERROR_SERVER && e->code == UNAUTHORIZED)
        return LI_E_DENIED;
    *reason = "ESM_CONFIG_NOT_VALID";
    if (is_not_enabled(e))
        return LI_E_STATE;
    if (is_lost(e))
        *reason = "the change stream no longer contains the resume position; create a new event "
                  "source mapping";
    else if (is_unreachable(e))
        *reason = "the server does not respond";
    else
        *reason = "the server sent an unexpected response";
    if (is_lost(e))
        return LI_E_PRECONDITION;
    return LI_E_IO;
}

/* Reports a failure or a recovery once. A mapping whose checkpoint the server no longer has is disabled. */
static void tell_locked(lii_mongo *s, const bson_error_t *e)
{
    const char *reason = NULL;
    const char *message = NULL;
    li_status status = LI_OK;
    char text[sizeof e->message + 200];

    if (e) {
        const char *advice = "";

        if (is_not_enabled(e))
            advice = "PROBLEM: Change streams are not enabled yet. Run modifyChangeStreams for this "
                     "database or collection; the mapping keeps trying. The server said: ";
        if (is_unreachable(e))
            snprintf(text, sizeof text, "%s (endpoint %.180s)", e->message, host_of(s));
        else
            snprintf(text, sizeof text, "%s%s", advice, e->message);
        li_uri_redact(text, sizeof text, mongoc_uri_get_string(s->server->uri), LI_Z);
        if (is_strange(e))
            message = "Lambda failed to authenticate server";
        else
            message = text;
        status = status_of(e, &reason);
    }
    s->is_lost = e && is_lost(e);
    if (status != s->told || reason != s->told_reason)
        s->host->state(s->host->host, status, reason, message);
    s->told = status;
    s->told_reason = reason;
    if (!s->is_lost)
        return;
    lii_host_report(s->host, LI_SOURCE_SKIPPED, NULL, 0, "the server no longer has the changes after the checkpoint");
    s->host->post_event(s->host->host, LI_SOURCE_FATAL, NULL, 0);
}

/* ---- a stream, by the thread and without the lock */

static void end_stream(lii_mongo *s)
{
    if (s->stream)
        mongoc_change_stream_destroy(s->stream);
    s->stream = NULL;
}

static void put_checkpoint(lii_mongo *s, char *checkpoint)
{
    lii_free(s->server->allocator, s->checkpoint);
    s->checkpoint = checkpoint;
}

/* The server fails a stream at an event of more than 16 MB. This pipeline makes it send only the key and the position
 * of such a change. It needs MongoDB 4.4, so it is used only after that failure. */
static const char without_huge[] =
    "{\"pipeline\":[{\"$replaceRoot\":{\"newRoot\":{\"$cond\":["
    "{\"$lt\":[{\"$sum\":[{\"$bsonSize\":\"$fullDocument\"},{\"$bsonSize\":\"$updateDescription\"}]},15000000]},"
    "\"$$ROOT\","
    "{\"_id\":\"$_id\",\"clusterTime\":\"$clusterTime\",\"documentKey\":\"$documentKey\","
    "\"" LII_MONGO_TOO_LARGE "\":true}]}}}]}";

/* A read does not wait at the server, because this thread has other streams too. */
static int open_stream(lii_mongo *s, const char *pipeline_json, bson_error_t *error)
{
    bson_t *options = BCON_NEW("batchSize", BCON_INT32(LII_MONGO_FETCH_MOST), "maxAwaitTimeMS", BCON_INT64(1));
    bson_t *pipeline = bson_new_from_json((const uint8_t *)pipeline_json, -1, NULL);
    bson_t *checkpoint = bson_new_from_json((const uint8_t *)s->checkpoint, -1, error);
    mongoc_client_t *client = s->server->client;

    if (s->has_lookup)
        BSON_APPEND_UTF8(options, "fullDocument", "updateLookup");
    if (checkpoint && bson_concat(options, checkpoint)) {
        if (s->collection) {
            mongoc_collection_t *collection = mongoc_client_get_collection(client, s->database, s->collection);

            s->stream = mongoc_collection_watch(collection, pipeline, options);
            mongoc_collection_destroy(collection);
        } else {
            mongoc_database_t *database = mongoc_client_get_database(client, s->database);

            s->stream = mongoc_database_watch(database, pipeline, options);
            mongoc_database_destroy(database);
        }
    }
    if (checkpoint)
        bson_destroy(checkpoint);
    bson_destroy(pipeline);
    bson_destroy(options);
    return s->stream != NULL;
}

typedef struct round {
    lii_mongo_change *first, **last;
    size_t n, bytes;
    bson_error_t error;
    int is_failed;
    int is_caught_up;
    int needs_client;  /* with another timeout */
    char warning[400]; /* for the mapping's log */
} round_of;

static _Thread_local round_of *current_round;

void lii_mongo_log(mongoc_log_level_t level, const char *domain, const char *text, void *user)
{
    (void)user;
    if (current_round && level <= MONGOC_LOG_LEVEL_WARNING && !current_round->warning[0])
        snprintf(current_round->warning, sizeof current_round->warning, "libmongoc: %s: %s", domain, text);
}

static int add(lii_mongo *s, round_of *r, lii_mongo_change *c)
{
    char *checkpoint = NULL;

    if (c)
        checkpoint = lii_copy_text(s->server->allocator, c->text + c->len, c->checkpoint_len);
    if (!checkpoint) { /* without memory it is read again from where it stood */
        lii_free(s->server->allocator, c);
        end_stream(s);
        return 0;
    }
    put_checkpoint(s, checkpoint);
    s->placed_ms = lii_mongo_now_ms();
    *r->last = c;
    r->last = &c->next;
    if (c->len > 0)
        r->n++;
    r->bytes += c->len;
    return 1;
}

/* The server's position moves on even if this stream has no changes. Storing it keeps the checkpoint within the oplog,
 * and spares the next stream a slow scan. */
static void add_checkpoint(lii_mongo *s, round_of *r)
{
    const bson_t *token = mongoc_change_stream_get_resume_token(s->stream);
    char *checkpoint;

    if (!token || (s->n_slow == 0 && lii_mongo_now_ms() - s->placed_ms < PLACE_EACH_MS))
        return;
    checkpoint = lii_mongo_checkpoint_of(s->server->allocator, "resumeAfter", token);
    if (checkpoint && strcmp(checkpoint, s->checkpoint) != 0)
        add(s, r, lii_mongo_checkpoint_new(s->server->allocator, checkpoint));
    s->placed_ms = lii_mongo_now_ms();
    lii_free(s->server->allocator, checkpoint);
}

static int is_at_end(const lii_mongo *s)
{
    return strncmp(s->checkpoint, "{\"startAfter\"", 13) == 0;
}

static void read_stream(lii_mongo *s, size_t most, round_of *r)
{
    const bson_t *change, *answer;

    while (r->n < most && r->bytes < BYTES_MOST && mongoc_change_stream_next(s->stream, &change))
        if (!add(s, r, lii_mongo_change_new(s, change)) || is_at_end(s)) {
            end_stream(s);
            return;
        }
    r->is_failed = mongoc_change_stream_error_document(s->stream, &r->error, &answer);
    r->is_caught_up = !r->is_failed && r->n < most && r->bytes < BYTES_MOST;
    if (r->is_failed)
        end_stream(s);
    else if (!r->first || (r->is_caught_up && s->n_slow > 0))
        add_checkpoint(s, r);
}

static void read_changes(lii_mongo *s, size_t most, round_of *r)
{
    read_stream(s, most, r);
    if (!r->is_failed || r->error.domain != MONGOC_ERROR_SERVER || r->error.code != BSON_OBJECT_TOO_LARGE)
        return;
    r->is_failed = !open_stream(s, without_huge, &r->error);
    if (!r->is_failed)
        read_stream(s, most, r);
}

/* Finds the first checkpoint. If the server truncates its oplog during the query, the next round asks again.
 * late_ms is the time that LATEST stands for if the server did not respond then, and otherwise 0. */
static void begin_checkpoint(lii_mongo *s, int32_t position, uint64_t late_ms, round_of *r)
{
    char *checkpoint;

    if (position != LI_POSITION_LATEST)
        checkpoint = lii_mongo_begin(s, &r->error);
    else if (late_ms > 0)
        checkpoint = lii_mongo_checkpoint_at(s->server->allocator, (uint32_t)(late_ms / 1000), 1);
    else
        checkpoint = lii_mongo_end(s, &r->error);
    r->is_failed = !checkpoint;
    if (checkpoint && !is_lost(&r->error))
        add(s, r, lii_mongo_checkpoint_new(s->server->allocator, checkpoint));
    lii_free(s->server->allocator, checkpoint);
}

/* What was the oldest change when it was asked for may be gone before the first is read: then another one is the
 * oldest. */
static void look_for_horizon(lii_mongo *s, round_of *r)
{
    if (s->is_at_horizon && r->is_failed && is_lost(&r->error)) {
        put_checkpoint(s, NULL);
        r->is_failed = 0;
    } else if (!r->is_failed) {
        s->is_at_horizon = 0;
    }
}

/* A server refuses the guessed start once its oplog has wrapped. A new mapping would guess the same, so this one stays
 * enabled, and asks for the real start again. */
static void replace_guessed_begin(lii_mongo *s, round_of *r)
{
    char *checkpoint;

    if (!r->is_failed || !is_lost(&r->error) || !lii_mongo_is_guessed_begin(s))
        return;
    checkpoint = lii_mongo_begin(s, &r->error);
    if (checkpoint && s->is_at_horizon) {
        r->is_failed = 0;
        add(s, r, lii_mongo_checkpoint_new(s->server->allocator, checkpoint));
    } else if (checkpoint) {
        bson_set_error(
            &r->error, MONGOC_ERROR_SERVER, UNAUTHORIZED,
            "PROBLEM: TRIM_HORIZON needs the time of the oldest change, which this login cannot read. Grant it the action find on local.oplog.rs, or create the mapping with AT_TIMESTAMP. The mapping keeps trying.");
    }
    lii_free(s->server->allocator, checkpoint);
}

/* A server that was restored from a backup lacks the change of the checkpoint, but has those that came later. If it
 * has lost these too, it refuses the new checkpoint as well. */
static void resume_after_restore(lii_mongo *s, round_of *r)
{
    uint32_t seconds;
    uint32_t increment;
    char *checkpoint;

    if (!r->is_failed || !is_lost(&r->error) || !strstr(r->error.message, "resume token was not found"))
        return;
    if (!lii_mongo_checkpoint_time(s->checkpoint, &seconds, &increment))
        return;
    checkpoint = lii_mongo_checkpoint_at(s->server->allocator, seconds, increment);
    if (checkpoint) /* otherwise the next round tries again */
        put_checkpoint(s, checkpoint);
    r->is_failed = 0;
    snprintf(
        r->warning, sizeof r->warning,
        "the server does not have the last change that was read, as after a restore; the stream continues at the time of that change");
}

/* ---- its turn */

static void take_round_locked(lii_mongo *s, round_of *r)
{
    lii_mongo_change *c, *next;
    uint64_t most_ms = LOOK_MOST_MS + s->server->n * LOOK_EACH_MS;
    uint64_t wait_ms = 0;

    for (c = r->first; c; c = next) {
        next = c->next;
        lii_mongo_add_locked(s, c);
    }
    if (r->warning[0]) {
        li_uri_redact(r->warning, sizeof r->warning, mongoc_uri_get_string(s->server->uri), LI_Z);
        lii_host_report(s->host, LI_SOURCE_WARNING, NULL, 0, r->warning);
    }
    s->is_caught_up = r->is_caught_up;
    s->wanted -= r->n < s->wanted ? r->n : s->wanted;
    s->n_failed = r->is_failed ? s->n_failed + 1 : 0;
    s->n_empty = r->first ? 0 : s->n_empty + 1;
    if (r->is_failed)
        wait_ms = lii_backoff(AGAIN_MS, AGAIN_MOST_MS, s->n_failed);
    else if (!r->first)
        wait_ms = lii_backoff(LOOK_FIRST_MS, most_ms, s->n_empty);
    s->due_ms = lii_mongo_now_ms() + wait_ms;
    if (r->is_failed)
        s->is_late = 1;
    if (r->needs_client || (r->is_failed && r->error.domain != MONGOC_ERROR_SERVER))
        s->server->is_broken = 1;
    tell_locked(s, r->is_failed ? &r->error : NULL);
    if (s->told == LI_E_DENIED && s->server->access) { /* the password may have been rotated */
        lii_access_expire(s->server->access);
        s->server->is_broken = 1;
    }
    if (r->first)
        s->host->post_event(s->host->host, LI_SOURCE_READY, NULL, 0);
}

/* The URI's socketTimeoutMS, doubled so many times. */
static uint64_t timeout_ms_of(const lii_mongo_server *server, uint32_t n_slow)
{
    int32_t given = mongoc_uri_get_option_as_int32(server->uri, MONGOC_URI_SOCKETTIMEOUTMS, 0);
    uint64_t first_ms = given > 0 ? (uint64_t)given : MONGOC_DEFAULT_SOCKETTIMEOUTMS;

    return first_ms < SCAN_MOST_MS ? lii_backoff(first_ms, SCAN_MOST_MS, n_slow) : first_ms;
}

/* It only looks up names, if the URI asks for that. The first request connects. Returns NULL after an error. */
static mongoc_client_t *client_new(const lii_mongo_server *server, uint32_t n_slow, bson_error_t *error)
{
    mongoc_uri_t *uri = mongoc_uri_copy(server->uri);
    mongoc_client_t *client;

    if (server->access) {
        mongoc_uri_set_username(uri, server->user);
        mongoc_uri_set_password(uri, server->password);
    }
    if (n_slow > 0)
        mongoc_uri_set_option_as_int32(uri, MONGOC_URI_SOCKETTIMEOUTMS, (int32_t)timeout_ms_of(server, n_slow));
    client = mongoc_client_new_from_uri_with_error(uri, error);
    mongoc_uri_destroy(uri);
    if (client)
        mongoc_client_set_error_api(client, MONGOC_ERROR_API_VERSION_2);
    return client;
}

static int connect_to(lii_mongo_server *server, bson_error_t *error)
{
    server->client = client_new(server, server->n_slow, error);
    return server->client != NULL;
}

/* It needs a client of its own, because the one that has timed out would not connect again for 5 seconds. */
static int answers_ping(const lii_mongo_server *server)
{
    mongoc_client_t *client = client_new(server, 0, NULL);
    bson_t *ping = BCON_NEW("ping", BCON_INT32(1));
    int answers = client && mongoc_client_command_simple(client, "admin", ping, NULL, NULL, NULL);

    bson_destroy(ping);
    if (client)
        mongoc_client_destroy(client);
    return answers;
}

/* A server responds only when it has scanned the oplog up to the stream's next change, and each attempt begins that scan
 * again. So the timeout is doubled while the server answers other requests, and restored when the stream has caught up. */
static void allow_slow_scan(lii_mongo *s, round_of *r, uint64_t took_ms)
{
    const lii_mongo_server *server = s->server;
    uint64_t timeout_ms = timeout_ms_of(server, server->n_slow);
    int has_timed_out = r->is_failed && is_unreachable(&r->error) && took_ms >= timeout_ms;

    if (r->is_caught_up && s->n_slow > 0) {
        s->n_slow = 0;
        r->needs_client = 1;
    }
    if (!has_timed_out || timeout_ms >= SCAN_MOST_MS || !answers_ping(server))
        return;
    s->n_slow = server->n_slow + 1;
    r->is_failed = 0;
    r->needs_client = 1;
    snprintf(r->warning, sizeof r->warning,
             "the server has not finished its scan of the oplog in %llu ms, so the next attempt waits longer",
             (unsigned long long)timeout_ms);
}

/* The lock keeps the mapping open, and with it the access provider. */
static int has_login_locked(lii_mongo *s)
{
    lii_mongo_server *server = s->server;
    char why[LII_ACCESS_WHY];
    li_status status = LI_OK;

    if (server->access)
        status = lii_access_poll_login(server->access, server->user, server->password, why);
    if (status == LI_E_BUSY) {
        s->due_ms = lii_mongo_now_ms() + LOGIN_LOOK_MS;
    } else if (status != LI_OK) {
        s->due_ms = lii_mongo_now_ms() + lii_backoff(AGAIN_MS, AGAIN_MOST_MS, ++s->n_failed);
        s->told = status;
        s->told_reason = NULL;
        s->host->state(s->host->host, status, "EVENT_SOURCE_AUTHN_ERROR", why);
    }
    return status == LI_OK;
}

static void read_locked(lii_mongo *s)
{
    lii_mongo_server *server = s->server;
    const li_allocator *allocator = server->allocator;
    int is_new = s->is_new;
    size_t most = s->wanted;
    int32_t position = s->position;
    uint64_t late_ms = s->is_late ? s->latest_ms : 0;
    uint64_t began_ms = lii_mongo_now_ms();
    round_of r;

    memset(&r, 0, sizeof r);
    r.last = &r.first;
    if (is_new) {
        put_checkpoint(s, s->from);
        s->from = NULL;
        s->is_new = s->is_at_horizon = 0;
    }
    pthread_mutex_unlock(&server->lock);
    current_round = &r;
    if (is_new)
        end_stream(s);
    r.is_failed = !server->client && !connect_to(server, &r.error);
    if (!r.is_failed && s->checkpoint && !s->stream)
        r.is_failed = !open_stream(s, "{}", &r.error);
    if (!r.is_failed && !s->checkpoint) {
        begin_checkpoint(s, position, late_ms, &r);
    } else {
        if (!r.is_failed)
            read_changes(s, most, &r);
        resume_after_restore(s, &r);
        look_for_horizon(s, &r);
        replace_guessed_begin(s, &r);
        allow_slow_scan(s, &r, lii_mongo_now_ms() - began_ms);
    }
    current_round = NULL;
    pthread_mutex_lock(&server->lock);
    if (s->host && s->is_started && !s->is_new) {
        take_round_locked(s, &r);
    } else {
        while (r.first) {
            lii_mongo_change *c = r.first;

            r.first = c->next;
            lii_free(allocator, c);
        }
    }
    pthread_cond_broadcast(&server->news);
}

/* ---- the thread */

static void free_locked(lii_mongo_server *server, lii_mongo **link)
{
    lii_mongo *s = *link;

    *link = s->next;
    if (server->last == &s->next)
        server->last = link;
    server->n--;
    pthread_mutex_unlock(&server->lock);
    end_stream(s);
    lii_mongo_release(s);
    pthread_mutex_lock(&server->lock);
}

static int is_due(const lii_mongo *s, uint64_t now_ms, uint64_t *due_ms)
{
    if (!s->host || !s->is_started || s->is_lost)
        return 0;
    if (s->wanted == 0 && !s->is_new)
        return 0;
    if (s->due_ms > now_ms && s->due_ms < *due_ms)
        *due_ms = s->due_ms;
    return s->due_ms <= now_ms;
}

/* After a connection broke libmongoc would not try another for 5 s. A new client does; streams go on there behind what
 * they gave last. */
static void renew_locked(lii_mongo_server *server)
{
    lii_mongo *s;

    server->n_slow = 0;
    for (s = server->first; s; s = s->next) {
        if (s->is_started && s->n_slow > server->n_slow)
            server->n_slow = s->n_slow;
        pthread_mutex_unlock(&server->lock);
        end_stream(s);
        pthread_mutex_lock(&server->lock);
    }
    server->is_broken = 0;
    pthread_mutex_unlock(&server->lock);
    if (server->client)
        mongoc_client_destroy(server->client);
    server->client = NULL;
    pthread_mutex_lock(&server->lock);
}

/* Each in its turn; others are put behind the last meanwhile, and only this thread takes one out. It returns when to
 * look again; 0: now, since something may have been asked for while the lock was open. */
static uint64_t read_all_locked(lii_mongo_server *server)
{
    uint64_t due_ms = lii_mongo_now_ms() + IDLE_MS;
    lii_mongo **link = &server->first;

    if (server->is_broken)
        renew_locked(server);
    while (*link && !server->is_ending) {
        lii_mongo *s = *link;

        if (s->is_freed) {
            free_locked(server, link);
            due_ms = 0;
            continue;
        }
        if (!s->is_started && s->stream) {
            pthread_mutex_unlock(&server->lock);
            end_stream(s);
            pthread_mutex_lock(&server->lock);
            due_ms = 0;
        }
        if (is_due(s, lii_mongo_now_ms(), &due_ms)) {
            if (!(server->access && server->is_broken) && has_login_locked(s))
                read_locked(s);
            due_ms = 0;
        }
        link = &s->next;
    }
    return due_ms;
}

static void *reader_thread(void *user)
{
    lii_mongo_server *server = user;
    struct timespec until;
    uint64_t due_ms;

    pthread_mutex_lock(&server->lock);
    while (!server->is_ending) {
        due_ms = read_all_locked(server);
        until.tv_sec = (time_t)(due_ms / 1000);
        until.tv_nsec = (long)(due_ms % 1000 * 1000000);
        if (due_ms > 0 && !server->is_ending)
            pthread_cond_timedwait(&server->news, &server->lock, &until);
    }
    while (server->first)
        free_locked(server, &server->first);
    pthread_mutex_unlock(&server->lock);
    if (server->client)
        mongoc_client_destroy(server->client);
    return NULL;
}

int lii_mongo_run_locked(lii_mongo_server *server)
{
    int failed;

    if (server->has_thread)
        return 0;
    failed = lii_spawn(&server->thread, reader_thread, server);
    server->has_thread = !failed;
    return failed;
}

void lii_mongo_stop(lii_mongo_server *server)
{
    pthread_mutex_lock(&server->lock);
    server->is_ending = 1;
    pthread_cond_broadcast(&server->news);
    pthread_mutex_unlock(&server->lock);
    if (server->has_thread)
        pthread_join(server->thread, NULL);
    while (server->first) { /* made, and never opened */
        lii_mongo *s = server->first;

        server->first = s->next;
        lii_mongo_release(s);
    }
}
