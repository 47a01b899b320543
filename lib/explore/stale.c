/* stale.c - makes a read of DynamoDB miss recent writes, as one that is not strongly consistent may (sdk.h).
 *
 * The emulator computes the stale response itself: the old item is put back, the read is repeated, and the new item is
 * restored. So indexes, filters, projections and limits need no code here. The old items are read before each write,
 * but only in a scenario that will need them. Only the handlers' writes count, so the test's data is always old. */
#include "explore/sdk.h"

enum {
    STALE_MS = 1000,
    STALE_WRITES_MAX = 20000,  /* that an engine remembers; later ones are never missed */
    STALE_CANDIDATES_MAX = 100 /* the newest writes that a read looks at */
};

static size_t count_item_writes(const lii_sdk_state *state)
{
    return state->writes.len / sizeof(lii_item_write *);
}

static lii_item_write *get_item_write(const lii_sdk_state *state, size_t i)
{
    return ((lii_item_write **)(void *)state->writes.data)[i];
}

static lii_json_value value_of_buffer(const lii_buf *json)
{
    return json->len > 0 && json->status == LI_OK ? lii_json_root(json->data, json->len) : lii_sdk_no_value();
}

static int has_same_json(lii_json_value a, lii_json_value b)
{
    return lii_slice_equal(lii_piece(a.ptr, a.len), lii_piece(b.ptr, b.len));
}

/* ---- the writes of a request */

static void for_each_write_buffer(lii_item_write *w, void (*each)(lii_buf *buffer))
{
    each(&w->table);
    each(&w->item);
    each(&w->key);
    each(&w->before);
    each(&w->after);
}

static void init_write_buffer(lii_buf *buffer)
{
    lii_buf_init(buffer, &lii_malloc_allocator);
}

void lii_stale_free(lii_sdk_state *state)
{
    size_t i;

    for (i = 0; i < count_item_writes(state); i++) {
        for_each_write_buffer(get_item_write(state, i), lii_buf_fini);
        lii_free(&lii_malloc_allocator, get_item_write(state, i));
    }
    lii_buf_fini(&state->writes);
}

/* action is the part of a request that has an Item or a Key. */
static void note_item_write(lii_sdk_state *state, lii_json_value table, lii_json_value action)
{
    lii_json_value key = lii_json_field(action, "Key");
    lii_json_value item = key.type == LII_JSON_OBJECT ? key : lii_json_field(action, "Item");
    lii_item_write *w;

    if (table.type != LII_JSON_STRING || item.type != LII_JSON_OBJECT || count_item_writes(state) == STALE_WRITES_MAX)
        return;
    w = lii_alloc(&lii_malloc_allocator, sizeof *w);
    if (!w || lii_buf_add(&state->writes, &w, sizeof(lii_item_write *)) != LI_OK) {
        lii_free(&lii_malloc_allocator, w);
        return;
    }
    for_each_write_buffer(w, init_write_buffer);
    w->at_ms = lii_engine_steady_ms(state->engine);
    lii_sdk_add_value(&w->table, table);
    lii_sdk_add_value(&w->item, item);
    if (key.type == LII_JSON_OBJECT)
        lii_sdk_add_value(&w->key, key);
}

/* Each element has one member, such as PutRequest or Update. In a transaction, that names its table itself. */
static void note_listed_writes(lii_sdk_state *state, lii_json_value table, lii_json_value list)
{
    lii_json_value element, kind, action;
    size_t at = 0;

    while (list.type == LII_JSON_ARRAY && lii_json_next(list, &at, NULL, &element)) {
        size_t first = 0;

        if (element.type != LII_JSON_OBJECT || !lii_json_next(element, &first, &kind, &action))
            continue;
        if (!lii_json_text_is(kind, "ConditionCheck", LI_Z))
            note_item_write(state, table.type == LII_JSON_NONE ? lii_json_field(action, "TableName") : table, action);
    }
}

int lii_stale_note_writes(lii_exchange *e)
{
    const lii_sdk_request *r = &e->request;
    lii_json_value tables = lii_json_field(r->input, "RequestItems");
    lii_json_value table, list;
    size_t at = 0;

    e->first_write = count_item_writes(e->state);
    if (lii_sdk_is(r, "dynamodb", "PutItem UpdateItem DeleteItem"))
        note_item_write(e->state, lii_json_field(r->input, "TableName"), r->input);
    if (lii_sdk_is(r, "dynamodb", "TransactWriteItems"))
        note_listed_writes(e->state, lii_sdk_no_value(), lii_json_field(r->input, "TransactItems"));
    while (lii_sdk_is(r, "dynamodb", "BatchWriteItem") && lii_json_next(tables, &at, &table, &list))
        note_listed_writes(e->state, table, list);
    if (lii_explore_awaits(e->state->engine, LII_EXPLORE_STALE_READS | LII_EXPLORE_STALE_CHECKS))
        e->end_write = count_item_writes(e->state);
    return e->end_write > e->first_write;
}

/* ---- our own requests about one item */

static lii_item_write *get_current_write(const lii_exchange *e)
{
    return get_item_write(e->state, e->at_write);
}

/* members is the beginning of more members, and value ends them. */
static void ask_about_table(lii_exchange *e, const char *operation, const char *members, const lii_buf *value,
                            lii_exchange_step next)
{
    lii_buf body;

    lii_buf_init(&body, &lii_malloc_allocator);
    lii_buf_add_z(&body, "{\"TableName\":");
    lii_sdk_add_value(&body, value_of_buffer(&get_current_write(e)->table));
    lii_buf_add_z(&body, members);
    if (value)
        lii_buf_add(&body, value->data, value->len);
    lii_buf_add_byte(&body, '}');
    lii_exchange_ask(e, operation, &body, next);
    lii_buf_fini(&body);
}

static void ask_for_item(lii_exchange *e, lii_exchange_step next)
{
    ask_about_table(e, "GetItem", ",\"ConsistentRead\":true,\"Key\":", &get_current_write(e)->key, next);
}

static void ask_to_store(lii_exchange *e, const lii_buf *image, lii_exchange_step next)
{
    if (value_of_buffer(image).type == LII_JSON_OBJECT)
        ask_about_table(e, "PutItem", ",\"Item\":", image, next);
    else
        ask_about_table(e, "DeleteItem", ",\"Key\":", &get_current_write(e)->key, next);
}

/* It has the type NONE if the request has failed. */
static lii_json_value get_image_of_response(const lii_sdk_response *response)
{
    lii_json_value item = lii_json_field(response->output, "Item");

    if (response->status != 200)
        return lii_sdk_no_value();
    return item.type == LII_JSON_OBJECT ? item : lii_json_root("null", 4);
}

/* ---- the images of the written items. An item whose request fails keeps no image, and is never stale. */

static void read_next_image(lii_exchange *e);

static void take_image(lii_exchange *e, const lii_sdk_response *response)
{
    lii_item_write *w = get_current_write(e);
    lii_json_value image = get_image_of_response(response);

    if (image.type != LII_JSON_NONE)
        lii_sdk_add_value(w->before.len == 0 ? &w->before : &w->after, image);
    e->at_write++;
    read_next_image(e);
}

static int write_item_key(lii_item_write *w, lii_json_value schema)
{
    lii_json_value element;
    size_t at = 0;

    while (schema.type == LII_JSON_ARRAY && lii_json_next(schema, &at, NULL, &element)) {
        lii_json_value name = lii_json_field(element, "AttributeName");
        char text[256];
        size_t len = name.type == LII_JSON_STRING ? lii_json_text(name, text, sizeof text) : SIZE_MAX;

        if (len > sizeof text || lii_json_get(value_of_buffer(&w->item), text, len).type != LII_JSON_OBJECT)
            return 0;
        lii_buf_add_byte(&w->key, w->key.len == 0 ? '{' : ',');
        lii_sdk_add_value(&w->key, name);
        lii_buf_add_byte(&w->key, ':');
        lii_sdk_add_value(&w->key, lii_json_get(value_of_buffer(&w->item), text, len));
    }
    return w->key.len > 0 && lii_buf_add_byte(&w->key, '}') == LI_OK;
}

static void take_key_schema(lii_exchange *e, const lii_sdk_response *response)
{
    lii_item_write *w = get_current_write(e);

    if (!write_item_key(w, lii_json_field(lii_json_field(response->output, "Table"), "KeySchema"))) {
        lii_buf_clear(&w->key);
        e->at_write++;
    }
    read_next_image(e);
}

static void read_next_image(lii_exchange *e)
{
    if (e->at_write >= e->end_write)
        e->after_images(e);
    else if (get_current_write(e)->key.len == 0)
        ask_about_table(e, "DescribeTable", "", NULL, take_key_schema);
    else
        ask_for_item(e, take_image);
}

void lii_stale_read_images(lii_exchange *e, void (*then)(lii_exchange *e))
{
    e->at_write = e->first_write;
    e->after_images = then;
    read_next_image(e);
}

/* ---- the writes that a read may miss */

/* A table may be named by its ARN. */
static li_slice get_bare_table_name(lii_json_value table)
{
    size_t start = table.len;

    if (table.type != LII_JSON_STRING)
        return lii_piece(NULL, 0);
    while (start > 1 && table.ptr[start - 1] != '/')
        start--;
    return lii_piece(table.ptr + start, table.len - start);
}

static int has_key(const lii_item_write *w, lii_json_value key)
{
    lii_json_value name, value;
    size_t at = 0;

    while (key.type == LII_JSON_OBJECT && lii_json_next(key, &at, &name, &value)) {
        char text[256];
        size_t len = lii_json_text(name, text, sizeof text);

        if (len > sizeof text || !has_same_json(value, lii_json_get(value_of_buffer(&w->item), text, len)))
            return 0;
    }
    return 1;
}

/* read is the part of a request that is about one table. Without a Key or Keys, it may find any item. */
static int table_read_may_miss(const lii_item_write *w, lii_json_value table, lii_json_value read)
{
    lii_json_value keys = lii_json_field(read, "Keys");
    lii_json_value key;
    size_t at = 0;

    if (lii_json_field(read, "ConsistentRead").type == LII_JSON_TRUE)
        return 0;
    if (!lii_slice_equal(get_bare_table_name(table), get_bare_table_name(value_of_buffer(&w->table))))
        return 0;
    if (keys.type != LII_JSON_ARRAY)
        return has_key(w, lii_json_field(read, "Key"));
    while (lii_json_next(keys, &at, NULL, &key))
        if (has_key(w, key))
            return 1;
    return 0;
}

static int read_may_miss(const lii_sdk_request *r, const lii_item_write *w)
{
    lii_json_value tables = lii_json_field(r->input, "RequestItems");
    lii_json_value table, read;
    size_t at = 0;

    if (tables.type != LII_JSON_OBJECT)
        return table_read_may_miss(w, lii_json_field(r->input, "TableName"), r->input);
    while (lii_json_next(tables, &at, &table, &read))
        if (table_read_may_miss(w, table, read))
            return 1;
    return 0;
}

/* Moves *at back to the next older write that the read may miss. Returns whether it found one. */
static int find_missed_write(const lii_sdk_state *state, const lii_sdk_request *r, size_t *at)
{
    uint64_t now_ms = lii_engine_steady_ms(state->engine);

    while (*at > 0 && count_item_writes(state) - *at < STALE_CANDIDATES_MAX) {
        const lii_item_write *w = get_item_write(state, --*at);

        if (now_ms - w->at_ms >= STALE_MS)
            return 0;
        if (read_may_miss(r, w))
            return 1;
    }
    return 0;
}

uint32_t lii_stale_faults(const lii_sdk_state *state, const lii_sdk_request *r)
{
    size_t at = count_item_writes(state);

    if (!lii_sdk_is(r, "dynamodb", "GetItem BatchGetItem Query Scan") || !find_missed_write(state, r, &at))
        return 0;
    return find_missed_write(state, r, &at) ? LII_EXPLORE_STALE_READS : LII_EXPLORE_STALE_READ;
}

/* ---- the stale read. It misses the newest write that changes its items, or all with LII_EXPLORE_STALE_ALL. */

static void try_older_write(lii_exchange *e);

/* The other members, such as ScannedCount, may also change with a write that the read does not find. */
static void write_found_items(const lii_sdk_response *response, lii_buf *out)
{
    static const char *const names[] = { "Item", "Items", "Responses", "Count" };
    size_t i;

    for (i = 0; i < sizeof names / sizeof names[0]; i++)
        if (lii_json_field(response->output, names[i]).type != LII_JSON_NONE)
            lii_sdk_add_value(out, lii_json_field(response->output, names[i]));
}

static void restore_next_write(lii_exchange *e, const lii_sdk_response *response)
{
    (void)response;
    if (e->n_undone > 0) {
        e->at_write = e->undone[--e->n_undone];
        ask_to_store(e, &get_current_write(e)->after, restore_next_write);
    } else if (e->result.len > 0 || e->fault == LII_EXPLORE_STALE_ALL) {
        lii_exchange_end(e);
    } else {
        try_older_write(e);
    }
}

static void take_stale(lii_exchange *e, const lii_sdk_response *response)
{
    lii_buf items;

    lii_buf_init(&items, &lii_malloc_allocator);
    write_found_items(response, &items);
    if (response->status == 200 &&
        !lii_slice_equal(lii_piece(items.data, items.len), lii_piece(e->fresh.data, e->fresh.len)))
        lii_sdk_write_response(&e->result, 200, response->headers, "", &response->body);
    lii_buf_fini(&items);
    restore_next_write(e, response);
}

static void take_undone(lii_exchange *e, const lii_sdk_response *response)
{
    (void)response;
    e->undone[e->n_undone++] = e->at_write;
    if (e->fault == LII_EXPLORE_STALE_ALL)
        try_older_write(e);
    else
        lii_exchange_ask(e, e->request.operation, &e->request.body, take_stale);
}

/* If the item has changed again, the newer write is the test's, or has been tried. */
static void take_current(lii_exchange *e, const lii_sdk_response *response)
{
    const lii_item_write *w = get_current_write(e);

    if (has_same_json(get_image_of_response(response), value_of_buffer(&w->after)))
        ask_to_store(e, &w->before, take_undone);
    else
        try_older_write(e);
}

static int has_changed_item(const lii_item_write *w)
{
    lii_json_value before = value_of_buffer(&w->before);
    lii_json_value after = value_of_buffer(&w->after);

    return before.type != LII_JSON_NONE && after.type != LII_JSON_NONE && !has_same_json(before, after);
}

static void try_older_write(lii_exchange *e)
{
    while (e->n_tries < LII_STALE_TRIES_MAX && find_missed_write(e->state, &e->request, &e->at_write)) {
        if (!has_changed_item(get_current_write(e)))
            continue;
        e->n_tries++;
        ask_for_item(e, take_current);
        return;
    }
    if (e->n_undone > 0)
        lii_exchange_ask(e, e->request.operation, &e->request.body, take_stale);
    else
        lii_exchange_end(e);
}

static void take_fresh(lii_exchange *e, const lii_sdk_response *response)
{
    write_found_items(response, &e->fresh);
    e->at_write = response->status == 200 ? count_item_writes(e->state) : 0;
    try_older_write(e);
}

void lii_stale_read(lii_exchange *e)
{
    lii_exchange_ask_call(e, take_fresh);
}
