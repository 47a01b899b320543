/* credentials.c - caches the access key of a client, and renews it on a thread of its own: before it expires, when its
 * file changes, and when a service rejects it. client.c takes the key for its requests. */
#include "connector/aws/credentials.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/backoff.h"
#include "base/os.h"
#include "base/time.h"
#include "json/scan.h"

/* EC2 and ECS have a new key at least five minutes before the old one expires. PAUSE_MS is the shortest time between
 * two fetches. */
enum { EARLY_MS = 300000, PAUSE_MS = 250, RETRY_MOST_MS = 10000, SLEEP_MOST_MS = 60000 };

struct lii_aws_keys {
    lii_aws_fetch fetch;
    li_engine *engine;
    li_aws_credentials_callback callback;
    void *user;
    char *file;
    pthread_t thread;
    int has_thread;
    char logged[LII_AWS_MESSAGE]; /* the thread's last origin or failure in the log */
    struct {                      /* guarded by fetch.lock */
        li_aws_credentials current;
        uint64_t generation;         /* of current; 0: there is none */
        int is_awaited;              /* requests wait for the next fetch */
        uint64_t due_ms, fetched_ms; /* Unix time of the next and the last fetch */
        uint32_t n_failures;         /* consecutive failed fetches */
        char why[LII_AWS_MESSAGE];
        char file[LII_PATH_SIZE];
        lii_file_info stamp;
    } locked;
};

/* ---- for providers */

int lii_aws_fetch_fail(lii_aws_fetch *f, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(f->why, sizeof f->why, format, arguments);
    va_end(arguments);
    return 0;
}

/* Reads 2026-01-31T12:00:00Z, with an optional fraction, and with Z, an offset or no zone. Returns 0 if it is
 * malformed. */
static uint64_t read_expiration(li_slice given)
{
    int n = 0;
    int hours = 0;
    int minutes = 0;
    int has_offset;
    struct tm t = { 0 };
    char text[64];
    const char *rest;
    int64_t seconds;

    snprintf(text, sizeof text, "%.*s", (int)(given.len < sizeof text ? given.len : 0), given.ptr);
    if (sscanf(text, "%4d-%2d-%2d%*1[Tt ]%2d:%2d:%2d%n", &t.tm_year, &t.tm_mon, &t.tm_mday, &t.tm_hour, &t.tm_min,
               &t.tm_sec, &n) != 6)
        return 0;
    rest = text + n;
    if (*rest == '.')
        rest += 1 + strspn(rest + 1, "0123456789");
    has_offset = (*rest == '+' || *rest == '-') && (sscanf(rest + 1, "%2d:%2d", &hours, &minutes) == 2 ||
                                                    sscanf(rest + 1, "%2d%2d", &hours, &minutes) == 2);
    if (!has_offset && *rest && !lii_is_listed("Z z UTC", rest))
        return 0;
    t.tm_year -= 1900;
    t.tm_mon--;
    seconds = (int64_t)timegm(&t);
    if (*rest == '-')
        seconds += 60 * (hours * 60 + minutes);
    else
        seconds -= 60 * (hours * 60 + minutes);
    if (seconds > 0)
        return (uint64_t)seconds * 1000;
    return 1;
}

static int copy_part(li_slice part, char *out, size_t size)
{
    out[0] = '\0';
    if (part.len >= size)
        return 0;
    if (part.len > 0)
        snprintf(out, size, "%.*s", (int)part.len, part.ptr);
    return 1;
}

int lii_aws_fetch_set(lii_aws_fetch *f, li_slice key, li_slice secret, li_slice token, li_slice expiration)
{
    li_aws_credentials *c = &f->result;

    if (!copy_part(key, c->key, sizeof c->key) || !copy_part(secret, c->secret, sizeof c->secret) ||
        !copy_part(token, c->token, sizeof c->token))
        return lii_aws_fetch_fail(f, "the access key or session token from %s is too long", f->origin);
    if (expiration.len > 0)
        c->expires_ms = read_expiration(expiration);
    else
        c->expires_ms = 0;
    if (expiration.len > 0 && c->expires_ms == 0)
        return lii_aws_fetch_fail(f, "the expiration time from %s must have the form 2026-01-31T12:00:00Z", f->origin);
    return 1;
}

static li_slice unescape_member(lii_json_value object, const char *name, char **room)
{
    lii_json_value member = lii_json_get(object, name, LI_Z);
    li_slice text = lii_piece(*room, 0);

    if (member.type == LII_JSON_STRING)
        text.len = lii_json_unescape(member.ptr + 1, member.len - 2, *room);
    else if (member.type == LII_JSON_NUMBER)
        text = lii_piece(member.ptr, member.len);
    *room += text.len;
    return text;
}

int lii_aws_fetch_set_json(lii_aws_fetch *f, const lii_buf *json, const char *token_member)
{
    const char *const names[] = { "AccessKeyId", "SecretAccessKey", token_member, "Expiration" };
    li_slice parts[4];
    char *block, *room;
    int is_set, i;

    if (json->len == 0 || lii_json_check(json->data, json->len, LII_JSON_DEPTH, NULL) != 0)
        return lii_aws_fetch_fail(f, "%s did not return valid JSON", f->origin);
    block = room = malloc(json->len);
    if (!block)
        return lii_aws_fetch_fail(f, "out of memory");
    for (i = 0; i < 4; i++)
        parts[i] = unescape_member(lii_json_root(json->data, json->len), names[i], &room);
    is_set = lii_aws_fetch_set(f, parts[0], parts[1], parts[2], parts[3]);
    free(block);
    return is_set;
}

static lii_file_info stamp_of(const char *path)
{
    lii_file_info info = { 0, 0, 0 };

    lii_file_exists(path, &info);
    return info;
}

void lii_aws_fetch_watch(lii_aws_fetch *f, const char *path)
{
    snprintf(f->file, sizeof f->file, "%s", path);
    f->stamp = stamp_of(path);
}

void lii_aws_fetch_signal(lii_aws_fetch *f)
{
    pthread_mutex_lock(&f->lock);
    f->is_done = 1;
    pthread_cond_broadcast(&f->changed);
    pthread_mutex_unlock(&f->lock);
}

int lii_aws_fetch_wait(lii_aws_fetch *f, uint64_t timeout_ms)
{
    uint64_t end_ms = lii_aws_real_ms() + timeout_ms;
    int is_done;

    pthread_mutex_lock(&f->lock);
    while (!f->is_done && !f->is_ending && lii_aws_real_ms() < end_ms)
        lii_aws_sleep(&f->changed, &f->lock, end_ms);
    is_done = f->is_done;
    pthread_mutex_unlock(&f->lock);
    return is_done;
}

/* ---- the thread */

static int from_callback(lii_aws_keys *k)
{
    li_error err = LI_ERROR_INIT;
    li_status status = k->callback(k->user, &k->fetch.result, &err);

    snprintf(k->fetch.origin, sizeof k->fetch.origin, "the application's callback");
    if (status == LI_OK)
        return 1;
    if (!err.text[0])
        snprintf(err.text, sizeof err.text, "%s", li_strerror(status));
    return lii_aws_fetch_fail(&k->fetch, "the application's callback failed: %.250s", err.text);
}

/* The parts go into HTTP headers. */
static int is_printable(const char *text, size_t size)
{
    size_t i = 0;

    while (i < size && text[i] > ' ' && text[i] < 127)
        i++;
    return i < size && text[i] == '\0';
}

static int check_result(lii_aws_fetch *f)
{
    const li_aws_credentials *c = &f->result;
    char when[LII_TIME_SIZE];

    if (!c->key[0])
        return lii_aws_fetch_fail(f, "the credentials from %s have no access key ID", f->origin);
    if (!c->secret[0])
        return lii_aws_fetch_fail(f, "the credentials from %s have no secret access key", f->origin);
    if (!is_printable(c->key, sizeof c->key) || !is_printable(c->secret, sizeof c->secret) ||
        !is_printable(c->token, sizeof c->token))
        return lii_aws_fetch_fail(
            f, "the credentials from %s contain a space, a line break or a character that is not ASCII", f->origin);
    if (c->expires_ms == 0 || c->expires_ms > lii_aws_real_ms())
        return 1;
    lii_time_s(c->expires_ms, when);
    return lii_aws_fetch_fail(f, "the credentials from %s expired at %s; renew them, or check this machine's clock",
                              f->origin, when);
}

static int fetch_once(lii_aws_keys *k)
{
    lii_aws_fetch *f = &k->fetch;
    int is_fetched;

    memset(&f->result, 0, sizeof f->result);
    f->result.size = sizeof f->result;
    f->file[0] = '\0';
    if (k->callback)
        is_fetched = from_callback(k);
    else if (k->file)
        is_fetched = lii_aws_from_file(f, k->file);
    else
        is_fetched = lii_aws_from_chain(f);
    return is_fetched && check_result(f);
}

/* After a failure, the last key stays in use until it expires. */
static void store_locked(lii_aws_keys *k, int is_fetched)
{
    uint64_t now_ms = lii_aws_real_ms();
    uint64_t expires_ms = k->fetch.result.expires_ms;
    uint64_t left_ms = expires_ms > now_ms ? expires_ms - now_ms : 0;

    if (is_fetched) {
        k->locked.current = k->fetch.result;
        k->locked.generation++;
        k->locked.n_failures = 0;
        if (expires_ms == 0)
            k->locked.due_ms = UINT64_MAX;
        else if (left_ms > 2 * EARLY_MS)
            k->locked.due_ms = now_ms + left_ms - EARLY_MS;
        else
            k->locked.due_ms = now_ms + left_ms / 2;
    } else {
        memcpy(k->locked.why, k->fetch.why, sizeof k->locked.why);
        k->locked.due_ms = now_ms + lii_backoff(PAUSE_MS, RETRY_MOST_MS, k->locked.n_failures++);
    }
    memcpy(k->locked.file, k->fetch.file, sizeof k->locked.file);
    k->locked.stamp = k->fetch.stamp;
    k->locked.fetched_ms = now_ms;
    k->locked.is_awaited = 0;
}

/* Texts that differ only after a number, such as a duration or a request ID, have the same cause. */
static void log_news(lii_aws_keys *k, int is_fetched)
{
    const char *news = is_fetched ? k->fetch.origin : k->fetch.why;
    const char *after = strstr(news, " after ");
    char line[LII_AWS_MESSAGE + 40];

    if (strncmp(news, k->logged, after ? (size_t)(after - news) : sizeof k->logged) == 0)
        return;
    snprintf(k->logged, sizeof k->logged, "%s", news);
    if (is_fetched) {
        snprintf(line, sizeof line, "AWS credentials come from %s", news);
        li_part_log(k->engine, LI_LOG_INFO, line);
    } else {
        snprintf(line, sizeof line, "cannot get AWS credentials: %s", news);
        li_part_log(k->engine, LI_LOG_WARN, line);
    }
}

static void *renew_main(void *argument)
{
    lii_aws_keys *k = argument;
    lii_aws_fetch *f = &k->fetch;

    pthread_mutex_lock(&f->lock);
    while (!f->is_ending) {
        uint64_t now_ms = lii_aws_real_ms();
        uint64_t due_ms = k->locked.is_awaited ? 0 : k->locked.due_ms;
        int is_fetched;

        if (k->locked.fetched_ms <= now_ms && due_ms < k->locked.fetched_ms + PAUSE_MS)
            due_ms = k->locked.fetched_ms + PAUSE_MS;
        if (due_ms > now_ms) {
            if (due_ms - now_ms > SLEEP_MOST_MS)
                due_ms = now_ms + SLEEP_MOST_MS;
            lii_aws_sleep(&f->changed, &f->lock, due_ms);
            continue;
        }
        pthread_mutex_unlock(&f->lock);
        is_fetched = fetch_once(k);
        pthread_mutex_lock(&f->lock);
        store_locked(k, is_fetched);
        if (f->is_ending)
            break;
        pthread_mutex_unlock(&f->lock);
        log_news(k, is_fetched);
        lii_aws_wake(f->client);
        pthread_mutex_lock(&f->lock);
    }
    pthread_mutex_unlock(&f->lock);
    return NULL;
}

/* ---- the cache */

static int is_valid_locked(const lii_aws_keys *k)
{
    return k->locked.generation > 0 &&
           (k->locked.current.expires_ms == 0 || k->locked.current.expires_ms > lii_aws_real_ms());
}

static void await_locked(lii_aws_keys *k)
{
    if (!k->locked.is_awaited)
        pthread_cond_broadcast(&k->fetch.changed);
    k->locked.is_awaited = 1;
}

li_status lii_aws_keys_take(lii_aws_keys *k, li_aws_credentials *out, uint64_t *generation, char why[LII_AWS_MESSAGE])
{
    li_status status = LI_OK;
    char file[LII_PATH_SIZE];
    lii_file_info stamp;

    pthread_mutex_lock(&k->fetch.lock);
    snprintf(file, sizeof file, "%s", k->locked.file);
    pthread_mutex_unlock(&k->fetch.lock);
    if (file[0])
        stamp = stamp_of(file);
    else
        stamp = (lii_file_info){ 0, 0, 0 };
    pthread_mutex_lock(&k->fetch.lock);
    if (file[0] && (stamp.size != k->locked.stamp.size || stamp.modified_ns != k->locked.stamp.modified_ns))
        await_locked(k);
    if (!is_valid_locked(k) && k->locked.n_failures == 0)
        await_locked(k);
    if (k->locked.is_awaited && !k->fetch.is_ending) {
        status = LI_E_BUSY;
    } else if (!is_valid_locked(k)) {
        snprintf(why, LII_AWS_MESSAGE, "%s", k->locked.n_failures > 0 ? k->locked.why : "the engine is being freed");
        status = LI_E_DENIED;
    } else if (*generation != k->locked.generation) {
        *out = k->locked.current;
        *generation = k->locked.generation;
    }
    pthread_mutex_unlock(&k->fetch.lock);
    return status;
}

void lii_aws_keys_reject(lii_aws_keys *k, uint64_t generation)
{
    pthread_mutex_lock(&k->fetch.lock);
    if (generation == k->locked.generation)
        await_locked(k);
    pthread_mutex_unlock(&k->fetch.lock);
}

int lii_aws_keys_are_ready(lii_aws_keys *k)
{
    int is_ready;

    pthread_mutex_lock(&k->fetch.lock);
    is_ready = is_valid_locked(k) && !k->locked.is_awaited;
    pthread_mutex_unlock(&k->fetch.lock);
    return is_ready;
}

/* ---- creating and freeing */

li_status lii_aws_keys_new(lii_aws *client, li_engine *engine, const li_aws_options *o, lii_aws_keys **keys,
                           li_error *err)
{
    lii_aws_keys *k;

    if (!o->get_credentials && !o->credentials_file && !o->is_real)
        return LI_OK;
    k = *keys = calloc(1, sizeof *k);
    if (!k)
        return lii_no_memory(err, "AWS credentials");
    pthread_mutex_init(&k->fetch.lock, NULL);
    pthread_cond_init(&k->fetch.changed, NULL);
    k->fetch.client = client;
    k->fetch.region = li_engine_get_region(engine);
    k->engine = engine;
    k->callback = o->get_credentials;
    k->user = o->user;
    if (!k->callback && o->credentials_file) {
        k->file = strdup(o->credentials_file);
        if (!k->file)
            return lii_no_memory(err, "AWS credentials");
        if (!fetch_once(k))
            return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "credentials_file", "%s", k->fetch.why);
        store_locked(k, 1);
        log_news(k, 1);
    }
    k->has_thread = lii_spawn(&k->thread, renew_main, k) == 0;
    if (!k->has_thread)
        return lii_no_memory(err, "a thread");
    return LI_OK;
}

void lii_aws_keys_stop(lii_aws_keys *k)
{
    pthread_mutex_lock(&k->fetch.lock);
    k->fetch.is_ending = 1;
    pthread_cond_broadcast(&k->fetch.changed);
    pthread_mutex_unlock(&k->fetch.lock);
    if (k->has_thread)
        pthread_join(k->thread, NULL);
    k->has_thread = 0;
}

void lii_aws_keys_free(lii_aws_keys *k)
{
    pthread_cond_destroy(&k->fetch.changed);
    pthread_mutex_destroy(&k->fetch.lock);
    free(k->file);
    free(k);
}
