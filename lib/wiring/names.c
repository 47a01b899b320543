/* names.c - an engine's table of the names that its templates give to resources. lib/template and the test kit fill it,
 * and resource.c reads it. The same table counts a test's runs. Nothing here is stored. */
#include <pthread.h>

#include "base/table.h"
#include "wiring/wiring.h"

enum { KEY_SIZE = 600 };

typedef struct name_entry {
    int64_t count;
    char name[LII_RESOURCE_NAME_SIZE];
    char key[]; /* the type as a digit, and then the alias */
} name_entry;

typedef struct name_registry {
    pthread_mutex_t lock; /* no other lock is taken under it, except by the allocator */
    lii_table entries;
} name_registry;

static void *name_registry_new(li_engine *engine)
{
    name_registry *r = lii_alloc(lii_engine_allocator(engine), sizeof *r);

    if (!r)
        return NULL;
    pthread_mutex_init(&r->lock, NULL);
    lii_table_init(&r->entries, lii_engine_allocator(engine));
    return r;
}

static void name_registry_free(void *registry)
{
    name_registry *r = registry;
    const li_allocator *allocator = r->entries.allocator;

    lii_table_free_values(&r->entries);
    pthread_mutex_destroy(&r->lock);
    lii_free(allocator, r);
}

/* Returns NULL if the engine has no table, and none was wanted or memory has run out. */
static name_registry *lock_names(li_engine *engine, int may_create)
{
    name_registry *r =
        lii_engine_registry(engine, LII_REGISTRY_NAMES, may_create ? name_registry_new : NULL, name_registry_free);

    if (r)
        pthread_mutex_lock(&r->lock);
    return r;
}

static name_entry *find_entry_locked(name_registry *r, int32_t type, const char *alias, int may_create)
{
    char key[KEY_SIZE];
    size_t len = (size_t)snprintf(key, sizeof key, "%c%.*s", '0' + type, KEY_SIZE - 2, alias);
    name_entry *entry = lii_table_get(&r->entries, key, len);

    if (entry || !may_create || lii_table_reserve(&r->entries, 1) != LI_OK)
        return entry;
    entry = lii_zalloc(r->entries.allocator, sizeof *entry + len + 1);
    if (!entry)
        return NULL;
    memcpy(entry->key, key, len);
    lii_table_put(&r->entries, entry->key, len, entry, NULL);
    return entry;
}

li_status li_private_name_declare(li_engine *engine, int32_t type, const char *alias, const char *name)
{
    name_registry *r = lock_names(engine, 1);
    name_entry *by_name, *by_alias;

    if (!r)
        return LI_E_NOMEM;
    by_name = find_entry_locked(r, type, name, 1);
    if (by_name && !by_name->name[0]) /* the logical ID of another resource takes precedence */
        snprintf(by_name->name, sizeof by_name->name, "%s", name);
    by_alias = find_entry_locked(r, type, alias, 1);
    if (by_alias)
        snprintf(by_alias->name, sizeof by_alias->name, "%s", name);
    pthread_mutex_unlock(&r->lock);
    return by_name && by_alias ? LI_OK : LI_E_NOMEM;
}

int lii_names_translate(li_engine *engine, int32_t type, const char *alias, char name[LII_RESOURCE_NAME_SIZE])
{
    name_registry *r = lock_names(engine, 0);
    const name_entry *entry;

    if (!r)
        return 0;
    entry = find_entry_locked(r, type, alias, 0);
    if (entry)
        memcpy(name, entry->name, sizeof entry->name);
    pthread_mutex_unlock(&r->lock);
    return entry != NULL;
}

void lii_names_each(li_engine *engine, int32_t type, void (*each)(void *user, const char *alias), void *user)
{
    name_registry *r = lock_names(engine, 0);
    const lii_table_slot *slot;

    if (!r)
        return;
    for (size_t at = 0; (slot = lii_table_next(&r->entries, &at)) != NULL; at++)
        if (slot->key[0] == '0' + type)
            each(user, slot->key + 1);
    pthread_mutex_unlock(&r->lock);
}

int64_t lii_names_count(li_engine *engine, int32_t counter, const char *key, int64_t n)
{
    name_registry *r = lock_names(engine, 1);
    name_entry *entry;
    int64_t count = 0;

    if (!r)
        return 0;
    entry = find_entry_locked(r, counter, key, 1);
    if (entry) {
        entry->count += n;
        count = entry->count;
    }
    pthread_mutex_unlock(&r->lock);
    return count;
}
