/* index.c - which function a URL's id belongs to, and what its config says. */
#include <stdio.h>

#include "api/url/url.h"
#include "base/ascii.h"

/* One id. */
typedef struct entry {
    char id[LII_URL_ID + 1];
    char function[72];
} entry;

li_status lii_url_index_add(li_api *api, const char *id, const char *function)
{
    entry *e = lii_calloc(&lii_malloc_allocator, 1, sizeof *e);
    li_status status = LI_E_NOMEM;
    void *old = NULL;

    if (e) {
        snprintf(e->id, sizeof e->id, "%s", id);
        snprintf(e->function, sizeof e->function, "%s", function);
        pthread_mutex_lock(&api->urls.lock);
        status = lii_table_put(&api->urls.by_id, e->id, strlen(e->id), e, &old);
        pthread_mutex_unlock(&api->urls.lock);
        lii_free(&lii_malloc_allocator, status == LI_OK ? old : e);
    }
    return status;
}

void lii_url_index_forget(li_api *api, const char *function, const char *id)
{
    lii_table_slot *slot;
    size_t i = 0;

    pthread_mutex_lock(&api->urls.lock);
    for (; (slot = lii_table_next(&api->urls.by_id, &i)) != NULL; i++) {
        entry *e = slot->value;

        if (strcmp(e->function, function) == 0 && (!id || strcmp(e->id, id) == 0)) {
            lii_table_remove(&api->urls.by_id, e->id, strlen(e->id));
            lii_free(&lii_malloc_allocator, e);
        }
    }
    pthread_mutex_unlock(&api->urls.lock);
}

/* ---- at the start */

typedef struct loader {
    li_api *api;
    const char *function;
} loader;

static void load_urls(void *user, const char *json, size_t len)
{
    lii_json_value urls = lii_json_field(lii_json_root(json, len), "Urls");
    lii_json_value config;
    const loader *l = user;
    size_t at = 0;

    while (lii_json_next(urls, &at, NULL, &config)) {
        lii_json_value id = lii_json_field(config, "Id");
        char text[LII_URL_ID + 1] = "";

        if (id.type == LII_JSON_STRING && lii_json_text(id, text, LII_URL_ID) == LII_URL_ID)
            lii_url_index_add(l->api, text, l->function);
    }
}

static void load_function(void *user, const li_function_info *info)
{
    loader l = { user, info->name };

    li_function_get_annotations(l.api->engine, info->name, LI_Z, load_urls, &l, NULL);
}

/* Another server has changed a function. The IDs of its deleted URLs are forgotten when they are next asked for. */
static li_status follow_function(void *api, const li_store_change *row)
{
    char name[72];
    loader l = { api, name };

    snprintf(name, sizeof name, "%.*s", LII_TEXT_OF(row->key));
    li_function_get_annotations(l.api->engine, name, LI_Z, load_urls, &l, NULL);
    return LI_OK;
}

li_status lii_url_index_open(li_api *api)
{
    pthread_mutex_init(&api->urls.lock, NULL);
    lii_table_init(&api->urls.by_id, &lii_malloc_allocator);
    if (li_settings_is_shared(api->engine))
        return li_settings_watch(api->engine, "function", follow_function, api, NULL);
    li_function_each(api->engine, NULL, 0, SIZE_MAX, load_function, api);
    return LI_OK;
}

void lii_url_index_close(li_api *api)
{
    lii_table_free_values(&api->urls.by_id);
    pthread_mutex_destroy(&api->urls.lock);
}

/* ---- at a request */

lii_json_value lii_url_document(const char *text, size_t len)
{
    lii_json_value value;

    while (len > 0 && strchr(" \t\r\n", text[len - 1]) && text[len - 1])
        len--;
    for (; len > 0 && strchr(" \t\r\n", *text) && *text; text++)
        len--;
    value = lii_json_root(text, len > 0); /* its first byte says what it is */
    value.len = (uint32_t)len;
    return value;
}

/* Names are rarely written with escapes. */
static int is_named(lii_json_value key, const char *name)
{
    size_t len;

    if (key.len < 2 || (key.ptr[1] != name[0] && key.ptr[1] != '\\'))
        return 0;
    len = strlen(name);
    if (key.len == len + 2 && memcmp(key.ptr + 1, name, len) == 0)
        return 1;
    return memchr(key.ptr, '\\', key.len) && lii_json_text_is(key, name, len);
}

void lii_url_members(lii_json_value object, const char *const *names, lii_json_value *values, size_t n)
{
    lii_json_value key, value;
    size_t at = 0;
    size_t i;

    memset(values, 0, n * sizeof *values);
    while (lii_json_next(object, &at, &key, &value))
        for (i = 0; i < n; i++)
            if (is_named(key, names[i]))
                values[i] = value;
}

typedef struct search {
    lii_request *request;
    lii_url *url;
    int is_found;
} search;

/* The member of "Urls" that has the id; its key is the qualifier. */
static void read_config(void *user, const char *json, size_t len)
{
    static const char *const names[] = { "Id", "AuthType", "InvokeMode", "Cors" };
    enum { ID, AUTH, MODE, CORS, N };
    lii_json_value urls = lii_json_field(lii_url_document(json, len), "Urls");
    lii_json_value config, key, of[N];
    search *s = user;
    lii_buf *room = &s->request->path;
    size_t at = 0;
    size_t n;

    while (!s->is_found && lii_json_next(urls, &at, &key, &config)) {
        lii_url_members(config, names, of, N);
        if (!lii_json_text_is(of[ID], s->url->id, LII_URL_ID))
            continue;
        s->is_found = 1;
        n = lii_json_text(key, s->url->qualifier, sizeof s->url->qualifier - 1);
        s->url->qualifier[n] = '\0';
        s->url->is_iam = lii_json_text_is(of[AUTH], "AWS_IAM", 7);
        s->url->is_streamed = lii_json_text_is(of[MODE], "RESPONSE_STREAM", 15);
        if (of[CORS].type == LII_JSON_OBJECT && lii_buf_add(room, of[CORS].ptr, of[CORS].len) == LI_OK)
            s->url->cors = lii_json_root(room->data, room->len);
    }
}

int lii_url_find(lii_request *request, li_slice id, lii_url *url)
{
    search s = { request, url, 0 };
    li_api *api = request->api;
    const entry *e;
    size_t i;

    memset(url, 0, sizeof *url);
    if (id.len != LII_URL_ID)
        return 0;
    for (i = 0; i < id.len; i++)
        url->id[i] = lii_ascii_to_lower(id.ptr[i]);
    pthread_mutex_lock(&api->urls.lock);
    e = lii_table_get(&api->urls.by_id, url->id, LII_URL_ID);
    if (e)
        memcpy(url->function, e->function, sizeof url->function);
    pthread_mutex_unlock(&api->urls.lock);
    if (url->function[0])
        li_function_get_annotations(api->engine, url->function, LI_Z, read_config, &s, NULL);
    if (url->function[0] && !s.is_found)
        lii_url_index_forget(api, url->function, url->id); /* the function, or the config, has gone */
    return s.is_found;
}
