/* declare.c - ends and restores the mappings that programs declare (program/program.h). create.c, li_consume and
 * wiring/reconcile.c call it.
 *
 * An ended mapping keeps its UUID and its checkpoints. Each change is written first, and is then applied as if another
 * engine had made it. */
#include "base/crc.h"
#include "base/log.h"
#include "mapping/mapping.h"

static const char mapping_table[] = "mapping";

/* A mapping has no name apart from its slot, so it may get another UUID. */
static uint64_t name_of_mapping(const li_mapping *m)
{
    return lii_program_name("mapping %s %s", m->name, m->info.source_arn);
}

int lii_mapping_is_stale(const li_mapping *m)
{
    return m->is_wired && !lii_program_declares(m->engine, name_of_mapping(m));
}

int lii_mapping_runs_here(const li_mapping *m)
{
    return !m->is_wired || !m->locked.is_restored || lii_program_runs(m->engine, m->name, name_of_mapping(m));
}

int lii_mappings_are_stale(lii_mappings *r, const char *function)
{
    const lii_table_slot *slot;
    int are_stale = 1;

    if (!lii_function_has_mappings(r->engine, function))
        return 1;
    pthread_mutex_lock(&r->changing);
    for (size_t i = 0; are_stale && (slot = lii_table_next(&r->by_uuid, &i)) != NULL; i++) {
        const li_mapping *m = slot->value;

        are_stale = lii_mapping_is_stale(m) || strcmp(m->name, function) != 0;
    }
    pthread_mutex_unlock(&r->changing);
    return are_stale;
}

/* The declaration's key is the function, a space and the source. */
li_status lii_mapping_store_declaration(li_mapping *m, li_error *err)
{
    lii_declaration d = { .type = LII_WIRING_MAPPING, .name = name_of_mapping(m), .slot = name_of_mapping(m) };
    char key[sizeof m->info.function + sizeof m->info.source_arn];
    li_status status;
    lii_buf given;

    lii_buf_init(&given, m->registry->allocator);
    lii_mapping_write_given(m, &given);
    snprintf(key, sizeof key, "%s %s", m->name, m->info.source_arn);
    d.key = lii_slice(key, LI_Z);
    d.value = lii_piece(given.data, given.len);
    d.checksum = lii_crc32(given.data, given.len);
    m->declared = d.checksum;
    if (given.status == LI_OK)
        status = lii_mapping_store(m, m->locked.is_enabled, m->info.changed_ms, err);
    else
        status = lii_no_memory(err, "a mapping");
    if (status == LI_OK)
        status = lii_program_declare(m->engine, &d, 0, err);
    lii_buf_fini(&given);
    return status;
}

/* Releases `changing` after the write, and frees the rows. */
static li_status write_and_apply(lii_mappings *r, lii_rows *rows, li_error *err)
{
    li_status status = lii_rows_write(rows, err);

    pthread_mutex_unlock(&r->changing);
    for (size_t i = 0; status == LI_OK && i < rows->n; i++)
        if (lii_slice_is(rows->all[i].table, mapping_table) &&
            lii_mapping_follow(r->engine, &rows->all[i]) == LI_E_NOMEM)
            status = lii_no_memory(err, "a mapping");
    lii_rows_fini(rows);
    return status;
}

/* ---- ending */

static li_status end_mappings(lii_mappings *r, int (*ends)(const void *user, const li_mapping *m), const void *user,
                              li_error *err)
{
    const lii_table_slot *slot;
    li_status status;
    lii_rows rows;
    lii_buf lines;

    lii_rows_init(&rows, r->engine);
    lii_buf_init(&lines, r->allocator);
    pthread_mutex_lock(&r->changing);
    for (size_t i = 0; (slot = lii_table_next(&r->by_uuid, &i)) != NULL; i++) {
        const li_mapping *m = slot->value;

        if (!m->is_wired || !ends(user, m))
            continue;
        lii_mapping_write_given(m,
                                lii_rows_end(&rows, mapping_table, LII_ENDED_MAPPINGS, lii_slice(m->info.uuid, LI_Z)));
        lii_mapping_write_state(m, m->declared, &rows.text);
        lii_buf_add_byte(&rows.text, '}');
        lii_buf_addf(&lines, "%s: removed the mapping %s of %s", m->name, m->info.uuid, m->info.source_arn);
        lii_buf_add_byte(&lines, '\0');
    }
    status = write_and_apply(r, &rows, err);
    for (size_t at = 0; status == LI_OK && lines.status == LI_OK && at < lines.len; at += strlen(lines.data + at) + 1)
        lii_log(lii_engine_logger(r->engine), LI_LOG_WARN, "%s, which the program no longer declares", lines.data + at);
    lii_buf_fini(&lines);
    return status;
}

/* Any queue limits the function's timeout. Another stream does not. pair is the consumer's function and source. */
static int hinders_consumer(const void *pair, const li_mapping *m)
{
    const char *const *texts = pair;
    int is_queue = m->options.position == 0;

    if (strcmp(m->name, texts[0]) != 0 || !lii_mapping_is_stale(m))
        return 0;
    return is_queue || strcmp(m->info.source_arn, texts[1]) == 0;
}

li_status lii_mappings_displace(lii_mappings *r, const char *function, const char *source_arn, li_error *err)
{
    const char *pair[] = { function, source_arn };

    return lii_function_has_mappings(r->engine, function) ? end_mappings(r, hinders_consumer, pair, err) : LI_OK;
}

static int ends_in_review(const void *review, const li_mapping *m)
{
    const lii_wiring wiring = { m->name, name_of_mapping(m), name_of_mapping(m), 0 };

    return lii_review_ends(review, &wiring);
}

/* ---- restoring */

const li_store_change *lii_mapping_last_ended(const lii_rows *ended, const char *function, const char *source_arn)
{
    const li_store_change *last = NULL;
    uint64_t last_ms = 0;

    for (size_t i = 0; i < ended->n; i++) {
        lii_json_value one = lii_row_object(ended->all[i].value);
        lii_json_value row = lii_json_get(one, "row", LI_Z);

        if (function && !lii_json_text_is(lii_json_get(row, "function", LI_Z), function, LI_Z))
            continue;
        if (!lii_json_text_is(lii_json_get(row, "source", LI_Z), source_arn, LI_Z) ||
            lii_row_u64(one, "ended_ms") < last_ms)
            continue;
        last = &ended->all[i];
        last_ms = lii_row_u64(one, "ended_ms");
    }
    return last;
}

li_status lii_mapping_revive(lii_mappings *r, const char *function, const char *source_arn, li_error *err)
{
    const li_store_change *last;
    li_status status = LI_OK;
    lii_rows ended, rows;
    li_status written;

    lii_rows_init(&ended, r->engine);
    lii_rows_init(&rows, r->engine);
    pthread_mutex_lock(&r->changing);
    if (lii_store_is_given(r->engine) && !lii_mapping_find_pair(r, function, source_arn))
        status = lii_rows_read(&ended, LII_ENDED_MAPPINGS, err);
    last = lii_mapping_last_ended(&ended, function, source_arn);
    if (last) {
        lii_json_value row = lii_json_get(lii_row_object(last->value), "row", LI_Z);

        lii_buf_add(lii_rows_add(&rows, mapping_table, last->key), row.ptr, row.len);
        lii_rows_remove(&rows, LII_ENDED_MAPPINGS, last->key);
    }
    written = write_and_apply(r, &rows, err);
    if (last && written == LI_OK)
        lii_log(lii_engine_logger(r->engine), LI_LOG_WARN, "%s: restored the mapping %s of %s", function, last->key.ptr,
                source_arn);
    lii_rows_fini(&ended);
    return status == LI_OK ? written : status;
}

/* A mapping that was removed or is kept now stays so. One that another program has declared gets these settings. */
static li_status restore_mapping(void *user, const lii_declaration *d)
{
    lii_review *review = user;
    lii_mappings *r = lii_engine_registry(review->engine, LII_REGISTRY_MAPPINGS, NULL, NULL);
    char function[sizeof r->made->info.function];
    const char *source_arn;
    const li_mapping *m;
    li_status status;
    lii_rows rows;

    if (d->type != LII_WIRING_MAPPING || lii_review_yields(review, d->slot))
        return LI_OK;
    source_arn = strchr(d->key.ptr, ' ') + 1;
    snprintf(function, sizeof function, "%.*s", (int)(source_arn - 1 - d->key.ptr), d->key.ptr);
    if (!lii_review_has_function(review, function))
        return LI_OK;
    status = lii_mapping_revive(r, function, source_arn, review->err);
    if (status != LI_OK)
        return status;
    lii_rows_init(&rows, r->engine);
    pthread_mutex_lock(&r->changing);
    m = lii_mapping_find_pair(r, function, source_arn);
    if (m && m->is_wired && m->declared != d->checksum) {
        lii_buf_add(lii_rows_add(&rows, mapping_table, lii_slice(m->info.uuid, LI_Z)), d->value.ptr, d->value.len);
        lii_mapping_write_state(m, d->checksum, &rows.text);
    }
    return write_and_apply(r, &rows, review->err);
}

/* The mappings are woken, because one may run here now. */
li_status lii_mappings_reconcile(lii_review *review)
{
    lii_mappings *r;
    li_status status = lii_mappings_get(review->engine, &r, review->err);

    if (status == LI_OK)
        status = end_mappings(r, ends_in_review, review, review->err);
    if (status != LI_OK || review->removed)
        return status;
    status = lii_program_each(review->program, restore_mapping, review);
    return status == LI_OK ? lii_mappings_live(review->engine) : status;
}
