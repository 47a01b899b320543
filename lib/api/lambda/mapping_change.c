/* mapping_change.c - mappings whose change is not over, as clients see them: for state.pending_ms after an operation
 * one is Creating, Updating, Enabling, Disabling or Deleting, and refuses what would change it again (ESM-22, 23). The
 * engine has the change at once. */
#include "api/lambda/mapping.h"
#include "api/ticks.h"

#include <stdio.h>

#include "base/list.h"
#include "base/table.h"

struct lii_mapping_change {
    lii_mapping_change *next;
    uint64_t end_ms;
    const char *state;
    char uuid[40];
    size_t len;
    char last[]; /* of one that was deleted: its document */
};

struct lii_mapping_changes {
    lii_mapping_change *first, *last; /* the oldest first */
    lii_table by_uuid;                /* the newest change of each mapping */
};

static void forget_locked(struct lii_mapping_changes *all, uint64_t now_ms)
{
    lii_mapping_change *c;

    while ((c = all->first) != NULL && c->end_ms <= now_ms) {
        all->first = c->next;
        if (lii_table_get(&all->by_uuid, c->uuid, strlen(c->uuid)) == c)
            lii_table_remove(&all->by_uuid, c->uuid, strlen(c->uuid));
        lii_free(&lii_malloc_allocator, c);
    }
    if (!all->first)
        all->last = NULL;
}

static lii_mapping_change *find_locked(li_api *api, const char *uuid)
{
    uint64_t now_ms = lii_api_ticks_ms(api->engine);
    lii_mapping_change *c;

    if (!api->mapping_changes)
        return NULL;
    forget_locked(api->mapping_changes, now_ms);
    c = lii_table_get(&api->mapping_changes->by_uuid, uuid, strlen(uuid));
    if (c && c->end_ms > now_ms)
        return c;
    return NULL;
}

/* When out of memory, the change is over at once. */
static void add_locked(li_api *api, lii_mapping_change *c)
{
    struct lii_mapping_changes *all = api->mapping_changes;

    if (!all) {
        all = lii_zalloc(&lii_malloc_allocator, sizeof *all);
        if (!all) {
            lii_free(&lii_malloc_allocator, c);
            return;
        }
        lii_table_init(&all->by_uuid, &lii_malloc_allocator);
        api->mapping_changes = all;
    }
    forget_locked(all, lii_api_ticks_ms(api->engine));
    if (lii_table_put(&all->by_uuid, c->uuid, strlen(c->uuid), c, NULL) == LI_OK)
        LII_LIST_ADD(all->first, all->last, c);
    else
        lii_free(&lii_malloc_allocator, c);
}

void lii_mapping_changed(lii_request *request, const char *uuid, const char *state)
{
    size_t len = strcmp(state, "Deleting") == 0 ? request->out.len : 0;
    li_api *api = request->api;
    lii_mapping_change *c;
    int64_t takes_ms = 0;

    li_config_get(api->engine, "state.pending_ms", &takes_ms);
    c = takes_ms > 0 ? lii_alloc(&lii_malloc_allocator, sizeof *c + len) : NULL;
    if (!c)
        return; /* without memory it is over at once */
    c->end_ms = lii_api_ticks_ms(api->engine) + (uint64_t)takes_ms;
    c->state = state;
    c->len = len;
    snprintf(c->uuid, sizeof c->uuid, "%s", uuid);
    if (len > 0)
        memcpy(c->last, request->out.data, len);
    pthread_mutex_lock(&api->changing);
    add_locked(api, c);
    pthread_mutex_unlock(&api->changing);
}

const char *lii_mapping_state(li_api *api, const char *uuid)
{
    const lii_mapping_change *c;
    const char *state;

    pthread_mutex_lock(&api->changing);
    c = find_locked(api, uuid);
    state = c ? c->state : NULL;
    pthread_mutex_unlock(&api->changing);
    return state;
}

int lii_mapping_is_changing(lii_request *request, const char *uuid)
{
    if (!lii_mapping_state(request->api, uuid))
        return 0;
    lii_reply_error(request, 400, "ResourceInUseException", "User",
                    "Cannot update the event source mapping because it is in use.");
    return 1;
}

int lii_mapping_write_deleted(lii_request *request, const char *uuid)
{
    const lii_mapping_change *c;
    size_t len;

    pthread_mutex_lock(&request->api->changing);
    c = find_locked(request->api, uuid);
    len = c ? c->len : 0;
    if (len > 0) {
        lii_buf_clear(&request->out);
        lii_buf_add(&request->out, c->last, len);
    }
    pthread_mutex_unlock(&request->api->changing);
    return len > 0;
}

void lii_mapping_changes_free(li_api *api)
{
    if (!api->mapping_changes)
        return;
    forget_locked(api->mapping_changes, UINT64_MAX);
    lii_table_fini(&api->mapping_changes->by_uuid);
    lii_free(&lii_malloc_allocator, api->mapping_changes);
}
