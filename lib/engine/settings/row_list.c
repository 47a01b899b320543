/* row_list.c - collects rows of the store, for one write or from one table (engine/extend/settings.h). */
#include "base/error.h"
#include "base/slice.h"
#include "engine/extend.h"

void lii_rows_init(lii_rows *rows, li_engine *engine)
{
    *rows = (lii_rows){ .engine = engine };
    lii_buf_init(&rows->changes, lii_engine_allocator(engine));
    lii_buf_init(&rows->text, lii_engine_allocator(engine));
}

void lii_rows_fini(lii_rows *rows)
{
    lii_buf_fini(&rows->changes);
    lii_buf_fini(&rows->text);
}

/* The text may still move, so value.len holds the key's offset until lii_rows_finish. */
static void begin_row(lii_rows *rows, const char *table, li_slice key, int is_removal)
{
    li_store_change change = { lii_slice(table, LI_Z), key, { NULL, rows->text.len }, is_removal, 0 };

    lii_buf_add(&rows->changes, &change, sizeof change);
    lii_buf_add(&rows->text, key.ptr, key.len);
    lii_buf_add_byte(&rows->text, '\0');
}

li_status lii_rows_finish(lii_rows *rows, li_error *err)
{
    li_store_change *all = (void *)rows->changes.data;

    if (rows->changes.status != LI_OK || rows->text.status != LI_OK)
        return lii_no_memory(err, "rows of the store");
    rows->all = all;
    rows->n = rows->changes.len / sizeof *all;
    for (size_t i = 0; i < rows->n; i++) {
        size_t start = all[i].value.len + all[i].key.len + 1;
        size_t end = i + 1 < rows->n ? all[i + 1].value.len : rows->text.len;

        all[i].key.ptr = rows->text.data + all[i].value.len;
        all[i].value = lii_piece(rows->text.data + start, end - start);
    }
    return LI_OK;
}

lii_buf *lii_rows_add(lii_rows *rows, const char *table, li_slice key)
{
    begin_row(rows, table, key, 0);
    return &rows->text;
}

void lii_rows_remove(lii_rows *rows, const char *table, li_slice key)
{
    begin_row(rows, table, key, 1);
}

lii_buf *lii_rows_end(lii_rows *rows, const char *table, const char *ended_table, li_slice key)
{
    lii_rows_remove(rows, table, key);
    lii_buf_addf(lii_rows_add(rows, ended_table, key),
                 "{\"ended_ms\":%llu,\"row\":", (unsigned long long)li_engine_now_ms(rows->engine));
    return &rows->text;
}

li_status lii_rows_write(lii_rows *rows, li_error *err)
{
    li_status status = lii_rows_finish(rows, err);

    return status == LI_OK && rows->n > 0 ? lii_store_write(rows->engine, rows->all, rows->n, err) : status;
}

static int32_t copy_stored_row(void *rows, li_slice key, li_slice value)
{
    return lii_buf_add(lii_rows_add(rows, "", key), value.ptr, value.len) != LI_OK;
}

static li_status finish_reading(lii_rows *rows, const char *table, li_status status, li_error *err)
{
    if (status == LI_OK)
        return lii_rows_finish(rows, err);
    return lii_error(err, status, LI_DETAIL_NONE, table, "cannot read the table \"%s\": %s", table,
                     li_strerror(status));
}

li_status lii_rows_read(lii_rows *rows, const char *table, li_error *err)
{
    return finish_reading(rows, table, lii_store_each(rows->engine, lii_slice(table, LI_Z), copy_stored_row, rows),
                          err);
}

li_status lii_rows_get(lii_rows *rows, const char *table, li_slice key, li_error *err)
{
    li_status status =
        lii_store_get(rows->engine, lii_slice(table, LI_Z), key, lii_buf_collect, lii_rows_add(rows, "", key));

    return status == LI_E_NOT_FOUND || status == LI_E_CORRUPT ? LI_OK : finish_reading(rows, table, status, err);
}

lii_json_value lii_row_object(li_slice value)
{
    enum { DEPTH = 132 }; /* the options of a trigger, in its row, in an ended row */

    if (lii_json_check(value.ptr, value.len, DEPTH, NULL) != 0)
        return lii_json_root("{}", 2);
    return lii_json_root(value.ptr, value.len);
}

uint64_t lii_row_u64(lii_json_value row, const char *name)
{
    return (uint64_t)lii_json_get_i64(row, name, 0);
}
