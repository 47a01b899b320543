/* read.c - parses the rows of functions, versions, aliases, event invoke configs and local queues (read.h). */
#include <stdio.h>
#include <stdlib.h>

#include "engine/settings/read.h"

static void text_of(const lii_settings_row *row, const char *name, char *out, size_t out_size)
{
    lii_json_value v = lii_json_get(row->json, name, strlen(name));
    size_t len = v.type == LII_JSON_STRING ? lii_json_text(v, out, out_size) : 0;

    out[len < out_size ? len : 0] = '\0';
}

int64_t lii_row_integer(const lii_settings_row *row, const char *name, int64_t standard)
{
    return lii_json_get_i64(row->json, name, standard);
}

int lii_row_has_revision(const lii_settings_row *row, const char *revision)
{
    return lii_json_text_is(lii_json_get(row->json, "revision", LI_Z), revision, LI_Z);
}

int lii_row_open(lii_settings_row *row, li_slice key, li_slice value)
{
    const char *colon = memchr(key.ptr, ':', key.len);
    size_t rest = colon ? key.len - (size_t)(colon - key.ptr) - 1 : 0;

    row->name = lii_piece(key.ptr, colon ? (size_t)(colon - key.ptr) : key.len);
    if (lii_json_check(value.ptr, value.len, LII_JSON_DEPTH, NULL) != 0 || row->name.len == 0 || row->name.len > 64 ||
        !lii_name_is_plain(row->name) || rest >= sizeof row->qualifier)
        return 0;
    memset(row->qualifier, 0, sizeof row->qualifier);
    if (rest)
        memcpy(row->qualifier, colon + 1, rest);
    row->json = lii_json_root(value.ptr, value.len);
    row->is_removed = lii_json_get(row->json, "removed", LI_Z).type == LII_JSON_TRUE;
    return 1;
}

li_status lii_row_attributes(li_engine *engine, const lii_settings_row *row, const char *name, lii_attributes **out)
{
    lii_json_value v = lii_json_get(row->json, name, strlen(name));

    *out = NULL;
    return v.type == LII_JSON_OBJECT ? lii_attributes_read(engine, lii_piece(v.ptr, v.len), out, NULL) : LI_OK;
}

lii_code *lii_row_code(li_engine *engine, const lii_settings_row *row)
{
    lii_code *code = lii_zalloc(&engine->allocator, sizeof *code);
    int64_t logging = lii_row_integer(row, "logging", 0);

    if (!code)
        return NULL;
    atomic_init(&code->refs, 1);
    lii_code_set_timeout(engine, code, (uint32_t)lii_row_integer(row, "timeoutMs", 3000));
    code->memory_mb = (uint32_t)lii_row_integer(row, "memoryMb", 128);
    code->run_on = (int32_t)lii_row_integer(row, "runOn", LI_RUN_INLINE);
    code->flags = (uint32_t)lii_row_integer(row, "flags", 0);
    code->declared = (uint32_t)lii_row_integer(row, "declared", 0);
    code->log_format = (uint8_t)logging;
    code->application_level = (uint8_t)(logging >> 8);
    code->system_level = (uint8_t)(logging >> 16);
    text_of(row, "binding", code->binding_text, sizeof code->binding_text);
    text_of(row, "description", code->description, sizeof code->description);
    text_of(row, "deadLetter", code->dead_letter, sizeof code->dead_letter);
    if (lii_row_attributes(engine, row, "attributes", &code->attributes) != LI_OK) {
        lii_free(&engine->allocator, code);
        return NULL;
    }
    snprintf(code->version, sizeof code->version, "%.23s", lii_qualifier_or_latest(row->qualifier));
    code->binding = strcmp(code->binding_text, "poll:") == 0 ? LII_BIND_POLL : LII_BIND_C;
    code->is_parked = code->binding != LII_BIND_POLL;
    return code;
}

void lii_row_to_function_locked(const lii_settings_row *row, li_function *function)
{
    function->is_restored = 1;
    lii_function_reserve_locked(function, lii_row_integer(row, "reserved", LI_UNRESERVED));
    text_of(row, "revision", function->locked.revision, sizeof function->locked.revision);
    function->locked.modified_ms = (uint64_t)lii_row_integer(row, "modifiedMs", 0);
    function->locked.n_published = (uint64_t)lii_row_integer(row, "published", 0);
    function->locked.generation = (uint64_t)lii_row_integer(row, "generation", 1);
    atomic_store(&function->allows_loop, lii_row_integer(row, "allowsLoop", 0) != 0);
    if (lii_row_integer(row, "paused", 0) != 0)
        function->locked.is_paused = 1;
    else
        lii_function_resume_locked(function);
}

void lii_row_to_version_locked(const lii_settings_row *row, li_function *function, lii_version *version, lii_code *code, lii_env **retired)
{
    lii_version_parse(lii_slice(row->qualifier, LI_Z), &version->number);
    version->locked.code = code;
    version->locked.generation = (uint64_t)lii_row_integer(row, "generation", 0);
    version->locked.modified_ms = (uint64_t)lii_row_integer(row, "modifiedMs", 0);
    text_of(row, "revision", version->locked.revision, sizeof version->locked.revision);
    lii_version_link_locked(function, version, retired);
}

void lii_row_alias(const lii_settings_row *row, lii_alias *alias)
{
    memcpy(alias->name, row->qualifier, sizeof alias->name);
    alias->version = (uint64_t)lii_row_integer(row, "version", 0);
    alias->additional = (uint64_t)lii_row_integer(row, "additional", 0);
    alias->weight = (double)lii_row_integer(row, "weightE15", 0) / 1e15;
    text_of(row, "description", alias->description, sizeof alias->description);
    text_of(row, "revision", alias->revision, sizeof alias->revision);
}

void lii_row_config(const lii_settings_row *row, lii_event_config *config)
{
    memcpy(config->qualifier, row->qualifier, sizeof config->qualifier);
    config->max_age_s = lii_row_integer(row, "maxAgeS", -1);
    config->max_retries = lii_row_integer(row, "maxRetries", -1);
    config->backoff_ms = lii_row_integer(row, "backoffMs", -1);
    config->backoff_max_ms = lii_row_integer(row, "backoffMaxMs", 0);
    config->jitter_percent = lii_row_integer(row, "jitterPercent", -1);
    config->modified_ms = (uint64_t)lii_row_integer(row, "modifiedMs", 0);
    text_of(row, "onSuccess", config->on_success, sizeof config->on_success);
    text_of(row, "onFailure", config->on_failure, sizeof config->on_failure);
    text_of(row, "deadLetter", config->dead_letter, sizeof config->dead_letter);
    config->is_tombstone = row->is_removed;
    config->is_undeployed = lii_row_integer(row, "undeployed", 0) != 0;
}

/* ---- local queues */

li_status lii_row_named_queue(li_engine *engine, li_slice name, li_local_queue **queue, li_error *err)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;

    o.name = name;
    o.is_fifo = (uint32_t)lii_is_fifo_name(name);
    return li_local_queue_find(engine, name.ptr, name.len, queue) == LI_OK ? LI_OK : li_local_queue_new(engine, &o, queue, err);
}

/* The row has four numbers, the name of the dead-letter queue, and optionally six more numbers, a line break and the annotations. */
li_status lii_row_to_queue(li_engine *engine, li_slice key, li_slice value, li_error *err)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;
    const char *end = memchr(value.ptr, '\n', value.len);
    char row[LII_LOCAL_NAME + 200], *at = row;
    li_local_queue *dead_letter;
    li_status status;

    snprintf(row, sizeof row, "%.*s", (int)(end ? (size_t)(end - value.ptr) : value.len), value.ptr);
    if (end)
        o.annotations = lii_piece(end + 1, value.len - (size_t)(end + 1 - value.ptr));
    o.name = key;
    o.is_change = 1;
    o.is_fifo = (uint32_t)lii_is_fifo_name(key);
    o.visibility_timeout_ms = strtoull(at, &at, 10);
    o.max_messages = strtoull(at, &at, 10);
    o.max_message_bytes = strtoull(at, &at, 10);
    o.max_receive_count = strtoull(at, &at, 10);
    if (at[0] == ' ') {
        size_t len = strcspn(++at, " ");

        if (len > 0)
            o.dead_letter_queue = lii_piece(at, len);
        o.delay_ms = strtoull(at + len, &at, 10);
        o.is_content_based = strtoull(at, &at, 10) != 0;
        o.is_group_scoped = strtoull(at, &at, 10) != 0;
        o.is_strict = strtoull(at, &at, 10) != 0;
        o.retention_ms = strtoull(at, &at, 10);
        o.wait_ms = strtoull(at, NULL, 10);
    }
    status = o.dead_letter_queue.ptr ? lii_row_named_queue(engine, o.dead_letter_queue, &dead_letter, err) : LI_OK;
    return status == LI_OK ? li_local_queue_new(engine, &o, NULL, err) : status;
}
