/* table.c - the admin routes of local DynamoDB streams: list them, create one, and report a change of an item. api.c
 * lists the routes. */
#include <cjson/cJSON.h>

#include "api/request.h"
#include "base/format/names.h"
#include "json/scan.h"

static void write_table(void *user, const li_local_stream_info *info)
{
    lii_json_writer *w = user;

    if (!lii_arn_is_of(info->arn, LI_Z, "dynamodb"))
        return;
    lii_json_open(w, '{');
    lii_json_member_string(w, "Name", info->name, strcspn(info->name, "/"));
    lii_json_member_string(w, "StreamArn", info->arn, LI_Z);
    lii_json_member_u64(w, "Records", info->n_records);
    lii_json_member_u64(w, "Bytes", info->n_bytes);
    lii_json_close(w, '}');
}

static void list_tables(lii_request *request)
{
    lii_json_writer w;

    lii_reply_list(request, &w, "Tables");
    li_local_stream_each(request->engine, write_table, &w);
    lii_reply_list_end(request, &w);
}

static void put_table(lii_request *request)
{
    cJSON *body = lii_body_of(request, "PartitionKey:s SortKey:s StreamViewType:s");
    li_local_table_options o = LI_LOCAL_TABLE_OPTIONS_INIT;
    li_local_stream_info info = { .size = sizeof info };
    li_slice view = lii_measured(lii_body_text(body, "StreamViewType"));
    li_error err = LI_ERROR_INIT;
    li_local_stream *stream;
    lii_json_writer w;
    li_status status;

    if (!body)
        return;
    o.name = request->parts[0];
    o.partition_key = lii_body_text(body, "PartitionKey");
    o.sort_key = lii_body_text(body, "SortKey");
    if (view.ptr)
        o.view_type = lii_word_place("NEW_AND_OLD_IMAGES NEW_IMAGE OLD_IMAGE KEYS_ONLY", ' ', view);
    else
        o.view_type = LI_VIEW_NEW_AND_OLD_IMAGES;
    o.is_change = li_local_table_get(request->engine, o.name.ptr, o.name.len, NULL) == LI_OK;
    status = li_local_table_new(request->engine, &o, &stream, &err);
    cJSON_Delete(body);
    if (status != LI_OK) {
        lii_reply_plain(request, status, &err);
        return;
    }
    li_local_stream_describe(stream, &info);
    lii_json_begin(&w, &request->out);
    write_table(&w, &info);
    lii_reply(request, o.is_change ? 200 : 201);
}

static li_slice item_of(const lii_request *request, const char *name)
{
    lii_json_value item = lii_json_get(lii_json_root(request->given.body.ptr, request->given.body.len), name, LI_Z);

    if (item.type == LII_JSON_OBJECT)
        return lii_piece(item.ptr, item.len);
    return lii_piece(NULL, 0);
}

static void put_record(lii_request *request)
{
    cJSON *body = lii_body_of(request, "NewImage:o OldImage:o Keys:o Expired:b");
    li_local_change change = LI_LOCAL_CHANGE_INIT;
    li_error err = LI_ERROR_INIT;
    li_local_stream *stream;
    li_status status;

    if (!body)
        return;
    if (body->child) {
        change.new_image = item_of(request, "NewImage");
        change.old_image = item_of(request, "OldImage");
        change.keys = item_of(request, "Keys");
        change.is_expired = cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(body, "Expired")) != 0;
    }
    cJSON_Delete(body);
    if (li_local_table_get(request->engine, request->parts[0].ptr, request->parts[0].len, &stream) != LI_OK) {
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "The table %s has no local stream",
                        request->parts[0].ptr);
        return;
    }
    status = li_local_table_put(stream, &change, &err);
    if (status != LI_OK) {
        lii_reply_plain(request, status, &err);
        return;
    }
    lii_buf_addf(&request->out, "{\"SequenceNumber\":\"%s\"}", change.sequence);
    lii_reply(request, 200);
}

const lii_route lii_table_routes[] = {
    { "GET", "/_lambdainvoke/tables", "tables", list_tables, LII_DOCUMENT, LII_ADMIN },
    { "PUT", "/_lambdainvoke/tables/{}", "tables", put_table, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/tables/{}/records", "records", put_record, 2 * LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};
