/* read.h - parses the rows that rows.c writes. restore.c reads them when an engine opens, and apply.c when another
 * engine has changed them. */
#ifndef LII_ENGINE_SETTINGS_READ_H
#define LII_ENGINE_SETTINGS_READ_H

#include "engine/settings/rows.h"
#include "json/scan.h"

/* A row whose key is FUNCTION or FUNCTION:QUALIFIER. It borrows the key and the value. */
typedef struct lii_settings_row {
    li_slice name;
    lii_json_value json;
    int is_removed;      /* the row is a tombstone */
    char qualifier[136]; /* "": none */
} lii_settings_row;

int lii_row_open(lii_settings_row *row, li_slice key, li_slice value); /* 0: it is damaged */
int64_t lii_row_integer(const lii_settings_row *row, const char *name, int64_t standard);
int lii_row_has_revision(const lii_settings_row *row, const char *revision);
li_status lii_row_attributes(li_engine *engine, const lii_settings_row *row, const char *name, lii_attributes **out);
lii_code *lii_row_code(li_engine *engine, const lii_settings_row *row); /* without a handler; NULL: out of memory */
void lii_row_alias(const lii_settings_row *row, lii_alias *alias);
void lii_row_config(const lii_settings_row *row, lii_event_config *config);

/* Set everything of a function except its code and its annotations. */
void lii_row_to_function_locked(const lii_settings_row *row, li_function *function);
/* Fill a new version, which takes the code, and add it to the function. */
void lii_row_to_version_locked(const lii_settings_row *row, li_function *function, lii_version *version, lii_code *code,
                               lii_env **retired);

/* Create a local queue from its row, or change it. */
li_status lii_row_to_queue(li_engine *engine, li_slice key, li_slice value, li_error *err);
/* Find a local queue that a row names. If its own row has not been read yet, it is created with the default options. */
li_status lii_row_named_queue(li_engine *engine, li_slice name, li_local_queue **queue, li_error *err);

#endif
