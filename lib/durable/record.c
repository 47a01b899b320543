/* record.c - what AWS's SDKs have to know of the branches of a map or a parallel to make them again: for a replay. */
#include "durable/live.h"
#include "json/scan.h"

int lii_has_branches(li_slice sub_type)
{
    return lii_slice_is(sub_type, "Map") || lii_slice_is(sub_type, "Parallel");
}

/* {"t": TYPE, "v": VALUE}: so AWS's SDK for Python writes a result that has more than plain JSON in it, as an error. */
static lii_json_value bare(lii_json_value value)
{
    lii_json_value inner = lii_json_get(value, "v", LI_Z);

    if (inner.type != LII_JSON_NONE && lii_json_get(value, "t", LI_Z).type == LII_JSON_STRING)
        return inner;
    return value;
}

/* Which of them had ended, as the SDKs for JavaScript and for Python write it. */
static size_t add_marks(lii_json_value all, int had_all, lii_buf *text)
{
    lii_json_value key, item;
    size_t at = 0;
    size_t n = 0;
    const char *separator = "";

    lii_buf_add_z(text, ",\"itemStatuses\":\"");
    while (lii_json_next(all, &at, &key, &item)) {
        lii_json_value status = bare(lii_json_get(bare(item), "status", LI_Z));

        if (lii_json_text_is(status, "STARTED", 7))
            lii_buf_add_z(text, "-");
        else if (lii_json_text_is(status, "FAILED", 6))
            lii_buf_add_z(text, "F");
        else
            lii_buf_add_z(text, "S");
    }
    if (had_all)
        lii_buf_add_z(text, "S");
    lii_buf_add_z(text, "\",\"startedIndexes\":[");
    for (at = 0; lii_json_next(all, &at, &key, &item); n++) {
        if (!lii_json_text_is(bare(lii_json_get(bare(item), "status", LI_Z)), "STARTED", 7))
            continue;
        lii_buf_addf(text, "%s%zu", separator, n);
        separator = ",";
    }
    lii_buf_add_z(text, "]");
    return n;
}

/* After a large result AWS's SDKs make the branches of a map again, and know from its record which had not ended. With
 * a small one there is none: here it gets one, made of the result. If all had ended there is room for one more, so that
 * a branch that is new is met. */
li_slice lii_record_add(li_slice result, lii_buf *text)
{
    lii_json_value root, all, reason, marks;
    int64_t n = 0;
    int had_all;

    if (!result.ptr || lii_json_check(result.ptr, result.len, LII_JSON_DEPTH, NULL) != 0)
        return result;
    root = bare(lii_json_root(result.ptr, result.len));
    all = bare(lii_json_get(root, "all", LI_Z));
    reason = bare(lii_json_get(root, "completionReason", LI_Z));
    marks = lii_json_get(root, "itemStatuses", LI_Z);
    had_all = lii_json_text_is(reason, "ALL_COMPLETED", 13);
    if (all.type != LII_JSON_ARRAY) {
        if (!had_all || lii_json_i64(lii_json_get(root, "totalCount", LI_Z), &n) != 0)
            return result;
        if (n < 0 || n > LII_OPERATIONS_MOST)
            return result;
    }
    lii_buf_add(text, root.ptr, root.len - 1);
    if (all.type == LII_JSON_ARRAY)
        n = (int64_t)add_marks(all, had_all, text);
    else if (marks.type == LII_JSON_STRING)
        lii_buf_addf(text, ",\"itemStatuses\":%.*sS\"", (int)marks.len - 1, marks.ptr);
    if (reason.type == LII_JSON_STRING)
        lii_buf_addf(text, ",\"completionReason\":%.*s", (int)reason.len, reason.ptr);
    if (had_all)
        n++;
    if (lii_buf_addf(text, ",\"totalCount\":%lld}", (long long)n) != LI_OK)
        return result;
    return lii_slice(text->data, text->len);
}
