/* verdict.c - what a template's permissions say about each of its triggers and function URLs. The template's statements are
 * not added to the resource policies, so nothing here is stored: each apply sets the verdicts again. */
#include "base/private.h"
#include "trigger/delivery/delivery.h"

typedef struct verdict_entry {
    int verdict;
    char key[];
} verdict_entry;

typedef struct verdict_table {
    const li_allocator *allocator;
    pthread_mutex_t lock; /* innermost */
    lii_table by_key;
} verdict_table;

static void *verdicts_make(li_engine *engine)
{
    verdict_table *table = lii_zalloc(lii_engine_allocator(engine), sizeof *table);

    if (!table)
        return NULL;
    table->allocator = lii_engine_allocator(engine);
    if (pthread_mutex_init(&table->lock, NULL) != 0) {
        lii_free(table->allocator, table);
        return NULL;
    }
    lii_table_init(&table->by_key, table->allocator);
    return table;
}

static void verdicts_free(void *registry)
{
    verdict_table *table = registry;

    lii_table_free_values(&table->by_key);
    pthread_mutex_destroy(&table->lock);
    lii_free(table->allocator, table);
}

static li_status put_verdict_locked(verdict_table *table, const char *key, int verdict)
{
    size_t len = strlen(key);
    verdict_entry *entry = lii_table_get(&table->by_key, key, len);

    if (verdict == LII_VERDICT_NONE) {
        lii_free(table->allocator, lii_table_remove(&table->by_key, key, len));
        return LI_OK;
    }
    if (entry) {
        entry->verdict = verdict;
        return LI_OK;
    }
    entry = lii_alloc(table->allocator, sizeof *entry + len);
    if (!entry)
        return LI_E_NOMEM;
    entry->verdict = verdict;
    memcpy(entry->key, key, len);
    if (lii_table_put(&table->by_key, entry->key, len, entry, NULL) == LI_OK)
        return LI_OK;
    lii_free(table->allocator, entry);
    return LI_E_NOMEM;
}

li_status li_private_verdict_put(li_engine *engine, const char *key, int verdict)
{
    verdict_table *table = lii_engine_registry(engine, LII_REGISTRY_VERDICTS, verdicts_make, verdicts_free);
    li_status status;

    if (!table)
        return LI_E_NOMEM;
    pthread_mutex_lock(&table->lock);
    status = put_verdict_locked(table, key, verdict);
    pthread_mutex_unlock(&table->lock);
    return status;
}

int li_private_verdict_get(li_engine *engine, const char *key)
{
    verdict_table *table = lii_engine_registry(engine, LII_REGISTRY_VERDICTS, NULL, NULL);
    const verdict_entry *entry;
    int verdict;

    if (!table)
        return LII_VERDICT_NONE;
    pthread_mutex_lock(&table->lock);
    entry = lii_table_get(&table->by_key, key, strlen(key));
    verdict = entry ? entry->verdict : LII_VERDICT_NONE;
    pthread_mutex_unlock(&table->lock);
    return verdict;
}
