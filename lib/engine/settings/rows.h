/* rows.h - what outlives the process of functions, versions, aliases and event invoke configs. */
#ifndef LII_ENGINE_SETTINGS_ROWS_H
#define LII_ENGINE_SETTINGS_ROWS_H

#include "engine/settings/settings.h"

/* Around an operation that changes settings: one at a time when there is a store. */
void lii_settings_begin(li_engine *engine);
void lii_settings_end(li_engine *engine);
void lii_settings_lock(li_engine *engine);      /* the same with engine.lock */
void lii_settings_unlock(li_engine *engine);

typedef struct lii_function_row {
    const lii_code *code;
    const char *revision;
    int64_t reserved;
    uint64_t modified_ms;
    uint64_t n_published;
    uint64_t generation;
    int32_t is_paused;
    int32_t allows_loop;
    const lii_attributes *annotations;
} lii_function_row;

/* Take both locks to change a function, which is in row as it is. After an error, LI_E_NOT_FOUND, nothing is locked (change.c). */
li_status lii_function_lock(li_function *function, lii_function_row *row, li_error *err);

/* Before the change itself, when nothing else can fail. They open engine.lock while the store writes, and do nothing when no
 * store was given. After an error nothing is to be changed. */
void lii_function_row_locked(const li_function *function, lii_function_row *row); /* as it is */
li_status lii_settings_function_locked(li_function *function, const lii_function_row *row, li_error *err);
li_status lii_settings_store_again_locked(li_function *function, li_error *err); /* as it is, with its event configs */
li_status lii_settings_version_locked(li_function *function, const lii_code *code, uint64_t number, const lii_version *version,
                                      const char *latest_revision, li_error *err); /* code NULL: it goes */
li_status lii_settings_alias_locked(li_function *function, const lii_alias *alias, int is_removal, li_error *err);
li_status lii_settings_config_locked(li_function *function, const char *qualifier, const lii_event_config *config,
                                     li_error *err); /* config NULL: it goes */
li_status lii_settings_provisioned_locked(li_function *function, const char *qualifier, uint64_t n,
                                          li_error *err); /* n 0: it goes */
li_status lii_settings_remove_locked(li_function *function, li_error *err);
void lii_settings_forget_locked(li_function *function);

li_status lii_settings_rate_locked(li_function *function, const lii_rate_limit *limit, li_error *err); /* NULL: it has none */
li_status lii_settings_tenant_locked(const lii_tenant *tenant, const lii_tenant_rules *own, li_error *err);

/* ---- pacing.c */
li_status lii_rate_check_numbers(int64_t n, uint64_t period_ms, li_error *err);
void lii_rate_warn_if_not_shared(const li_engine *engine, const char *name);
#define LII_RATE_TABLE "shared-rate" /* a shared store reports the changes of tables with this prefix */
li_status lii_rate_read_row(li_function *function, li_slice row, lii_rate_limit **limit); /* LI_E_CORRUPT, LI_E_NOMEM */
li_status lii_rate_follow(void *engine, const li_store_change *change);

/* ---- tenant_settings.c */
#define LII_TENANT_TABLE "shared-tenant"
int lii_tenant_is_settable(li_slice id); /* it is a tenant's ID, or LII_EVERY_TENANT */
li_status lii_tenant_pause(li_engine *engine, li_slice name, int32_t is_paused, li_error *err); /* name has @ */
li_status lii_tenant_set_concurrency(li_engine *engine, li_slice name, int64_t n, li_error *err);
li_status lii_tenant_settings_read_locked(li_function *function, li_slice id, li_slice row); /* LI_E_CORRUPT, LI_E_NOMEM */
li_status lii_tenant_settings_follow(void *engine, const li_store_change *change);
void lii_tenant_settings_clear_locked(li_function *function);

li_status lii_store_take(li_engine *engine, li_store *given, li_error *err); /* one in memory when none is given */
li_status lii_store_open(li_engine *engine, li_error *err);

#endif
