/* access.c - implements access.h. A round starts all lookups at once. Their results arrive on the provider's threads,
 * and the next poll takes them over. The struct is reference-counted, because a lookup can outlive the source that
 * started it. */
#include "connector/access/access.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/error.h"
#include "base/file.h"
#include "base/slice.h"
#include "json/write.h"

enum { VALUE_BYTES_MAX = 262144 };

typedef enum round_state { ROUND_NEEDED, ROUND_RUNNING, ROUND_TAKEN } round_state;

typedef struct access_item {
    lii_access *access;
    int32_t kind;
    char name[LII_ACCESS_NAME];
    lii_buf value;
    lii_buf fetched; /* guarded by the lock */
} access_item;

struct lii_access {
    li_access_provider provider; /* a copy, because the engine frees its own before it closes its mappings */
    access_item items[LII_ACCESS_ITEMS];
    size_t n;
    round_state state;
    uint32_t version;
    struct {
        pthread_mutex_t lock;
        const li_source_host *host;
        int32_t event;
        size_t n_running;
        int is_freed;
        li_status status; /* of the first lookup of this round that failed */
        char why[LII_ACCESS_WHY];
    } locked;
};

static void destroy(lii_access *a)
{
    size_t i;

    for (i = 0; i < a->n; i++) {
        lii_buf_fini(&a->items[i].value);
        lii_buf_fini(&a->items[i].fetched);
    }
    pthread_mutex_destroy(&a->locked.lock);
    free(a);
}

lii_access *lii_access_new(const li_access_provider *provider)
{
    lii_access *a = calloc(1, sizeof *a);

    if (a) {
        if (provider)
            a->provider = *provider;
        else
            a->provider = (li_access_provider){ 0 };
        pthread_mutex_init(&a->locked.lock, NULL);
    }
    return a;
}

void lii_access_free(lii_access *a)
{
    int is_last;

    if (!a)
        return;
    pthread_mutex_lock(&a->locked.lock);
    a->locked.host = NULL;
    a->locked.is_freed = 1;
    is_last = a->locked.n_running == 0;
    pthread_mutex_unlock(&a->locked.lock);
    if (is_last)
        destroy(a);
}

size_t lii_access_add(lii_access *a, int32_t kind, const char *name)
{
    access_item *item = &a->items[a->n];

    item->access = a;
    item->kind = kind;
    snprintf(item->name, sizeof item->name, "%s", name);
    lii_buf_init(&item->value, &lii_malloc_allocator);
    lii_buf_init(&item->fetched, &lii_malloc_allocator);
    item->value.limit = item->fetched.limit = VALUE_BYTES_MAX;
    return a->n++;
}

void lii_access_watch(lii_access *a, const li_source_host *host, int32_t event)
{
    if (!a)
        return;
    pthread_mutex_lock(&a->locked.lock);
    a->locked.host = host;
    a->locked.event = event;
    pthread_mutex_unlock(&a->locked.lock);
}

/* ---- login files */

static int is_object(const char *text, size_t len)
{
    return lii_json_parse(text, len).type == LII_JSON_OBJECT;
}

/* A file has the JSON of a secret, or one line USER:PASSWORD. Appends it as JSON, and returns NULL or what is wrong. */
static const char *read_login_file(const char *path, lii_buf *out)
{
    const char *why = NULL;
    const char *colon;
    size_t len = 0;
    size_t line;
    char *text = lii_file_read_text(path, &len, &why);
    lii_json_writer w;

    if (!text)
        return why;
    line = strcspn(text, "\r\n");
    colon = memchr(text, ':', line);
    if (is_object(text, len)) {
        lii_buf_add(out, text, len);
    } else if (text[strspn(text, " \t")] != '{' && colon && colon > text &&
               line + strspn(text + line, " \t\r\n") == len) {
        lii_json_begin(&w, out);
        lii_json_open(&w, '{');
        lii_json_member_string(&w, "username", text, (size_t)(colon - text));
        lii_json_member_string(&w, "password", colon + 1, (size_t)(text + line - colon - 1));
        lii_json_close(&w, '}');
    } else {
        why = "it must contain one line USER:PASSWORD, or a JSON object with \"username\" and \"password\"";
    }
    free(text);
    if (why)
        return why;
    if (out->status != LI_OK)
        return li_strerror(out->status);
    return NULL;
}

li_status lii_access_check_file(const char *path, li_error *err)
{
    const char *why;
    lii_buf text;

    lii_buf_init(&text, &lii_malloc_allocator);
    why = read_login_file(path, &text);
    lii_buf_fini(&text);
    if (why)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "loginfile", "cannot use the login file %.130s: %s", path,
                         why);
    return LI_OK;
}

/* ---- a round */

static void looked_up(void *user, li_status status, const char *text, size_t len)
{
    static const char *const nouns[] = { "the login file", "the secret", "the brokers of" }; /* by kind */
    access_item *item = user;
    lii_access *a = item->access;
    li_slice result = text ? lii_slice(text, len) : LII_S("");
    int is_last;

    pthread_mutex_lock(&a->locked.lock);
    lii_buf_clear(&item->fetched);
    if (status == LI_OK && !is_object(result.ptr, result.len)) {
        status = LI_E_INVALID;
        result = LII_S("its value must be a JSON object");
    } else if (status == LI_OK && (status = lii_buf_add(&item->fetched, result.ptr, result.len)) != LI_OK) {
        result = lii_slice(li_strerror(status), LI_Z);
    }
    if (status != LI_OK && a->locked.status == LI_OK) {
        a->locked.status = status == LI_E_BUSY ? LI_E_IO : status;
        snprintf(a->locked.why, sizeof a->locked.why, "PROBLEM: Cannot get %s %.200s: %.*s", nouns[item->kind],
                 item->name, (int)(result.len < 530 ? result.len : 530), result.ptr);
    }
    if (--a->locked.n_running == 0 && a->locked.host)
        a->locked.host->post_event(a->locked.host->host, a->locked.event, NULL, 0);
    is_last = a->locked.n_running == 0 && a->locked.is_freed;
    pthread_mutex_unlock(&a->locked.lock);
    if (is_last)
        destroy(a);
}

static void look_up_file(access_item *item)
{
    const char *why;
    lii_buf text;

    lii_buf_init(&text, &lii_malloc_allocator);
    why = read_login_file(item->name, &text);
    if (why)
        looked_up(item, LI_E_INVALID, why, LI_Z);
    else
        looked_up(item, LI_OK, text.data, text.len);
    lii_buf_fini(&text);
}

static void start_round(lii_access *a)
{
    size_t i;

    a->state = ROUND_RUNNING;
    pthread_mutex_lock(&a->locked.lock);
    a->locked.n_running = a->n;
    a->locked.status = LI_OK;
    pthread_mutex_unlock(&a->locked.lock);
    for (i = 0; i < a->n; i++) {
        if (a->items[i].kind == LII_ACCESS_FILE)
            look_up_file(&a->items[i]);
        else
            a->provider.get(a->provider.user, a->items[i].kind, a->items[i].name, looked_up, &a->items[i]);
    }
}

static void take_values_locked(lii_access *a)
{
    int has_changed = a->version == 0;
    size_t i;

    for (i = 0; i < a->n; i++) {
        access_item *item = &a->items[i];
        lii_buf old = item->value;

        if (!lii_slice_equal(lii_piece(old.data, old.len), lii_piece(item->fetched.data, item->fetched.len)))
            has_changed = 1;
        item->value = item->fetched;
        item->fetched = old;
    }
    if (has_changed)
        a->version++;
}

li_status lii_access_poll(lii_access *a, char why[LII_ACCESS_WHY])
{
    li_status status;

    if (a->state == ROUND_TAKEN)
        return LI_OK;
    if (a->state == ROUND_NEEDED)
        start_round(a);
    pthread_mutex_lock(&a->locked.lock);
    status = a->locked.n_running > 0 ? LI_E_BUSY : a->locked.status;
    if (status == LI_OK)
        take_values_locked(a);
    else if (status != LI_E_BUSY)
        memcpy(why, a->locked.why, LII_ACCESS_WHY);
    pthread_mutex_unlock(&a->locked.lock);
    if (status == LI_OK)
        a->state = ROUND_TAKEN;
    else if (status == LI_E_BUSY)
        a->state = ROUND_RUNNING;
    else
        a->state = ROUND_NEEDED;
    return status;
}

void lii_access_expire(lii_access *a)
{
    if (a->state == ROUND_TAKEN)
        a->state = ROUND_NEEDED;
}

uint32_t lii_access_version(const lii_access *a)
{
    return a->version;
}

lii_json_value lii_access_value(const lii_access *a, size_t index)
{
    return lii_json_root(a->items[index].value.data, a->items[index].value.len);
}

/* ---- user names and passwords */

li_status lii_access_poll_login(lii_access *a, char user[LII_ACCESS_LOGIN], char password[LII_ACCESS_LOGIN],
                                char why[LII_ACCESS_WHY])
{
    li_status status = lii_access_poll(a, why);

    if (status != LI_OK)
        return status;
    if (lii_json_copy_whole(lii_json_field(lii_access_value(a, 0), "username"), user, LII_ACCESS_LOGIN) && user[0] &&
        lii_json_copy_whole(lii_json_field(lii_access_value(a, 0), "password"), password, LII_ACCESS_LOGIN))
        return LI_OK;
    lii_access_expire(a);
    snprintf(
        why, LII_ACCESS_WHY,
        "PROBLEM: The login in %.400s must have the string fields \"username\" and \"password\", of less than %d bytes each",
        a->items[0].name, LII_ACCESS_LOGIN);
    return LI_E_INVALID;
}

int lii_access_find_login(const li_access_provider *provider, lii_json_value properties, char uri[LII_ACCESS_NAME])
{
    lii_json_value list = lii_json_get(properties, "SourceAccessConfigurations", LI_Z);
    lii_json_value each;
    size_t at = 0;

    while (provider && list.type == LII_JSON_ARRAY && lii_json_next(list, &at, NULL, &each))
        if (lii_json_text_is(lii_json_get(each, "Type", LI_Z), "BASIC_AUTH", LI_Z) &&
            lii_json_copy_whole(lii_json_field(each, "URI"), uri, LII_ACCESS_NAME))
            return provider->has(provider->user, LI_ACCESS_SECRET, uri);
    return 0;
}
