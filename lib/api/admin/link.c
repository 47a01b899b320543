/* link.c - the admin route that lists where functions and queues send things, for the diagram of the web console.
 * Destinations and dead-letter queues are configured. What a function's code invokes, sends to, reads or writes is known only from the
 * history. api.c lists the routes. */
#include <stdio.h>

#include "api/admin/history.h"
#include "api/aws/sqs.h"
#include "api/permission/permission.h"
#include "base/format/names.h"
#include "base/table.h"

enum { LINK_KEY = 1400, QUEUE_NAME = 208 };

/* A value of one of the tables below. */
typedef struct link_item {
    uint64_t count;
    char key[];
} link_item;

typedef struct link_search {
    li_engine *engine;
    lii_table links; /* by "KIND\nFROM\nTO" */
    lii_senders senders;
    lii_table caused; /* by request ID: what a trigger, mapping or destination has invoked */
    const char *from; /* the function whose configuration is being read */
    li_status status;
} link_search;

/* Find or create an item. NULL: out of memory. */
static link_item *item_at(link_search *s, lii_table *table, const void *key, size_t len)
{
    link_item *item = lii_table_get(table, key, len);

    if (item)
        return item;
    item = lii_zalloc(&lii_malloc_allocator, sizeof *item + len + 1);
    if (item && lii_table_put(table, memcpy(item->key, key, len), len, item, NULL) == LI_OK)
        return item;
    lii_free(&lii_malloc_allocator, item);
    s->status = LI_E_NOMEM;
    return NULL;
}

static void add_link(link_search *s, const char *kind, li_slice from, const char *to, uint64_t count)
{
    char key[LINK_KEY];
    link_item *item;

    snprintf(key, sizeof key, "%s\n%.*s\n%s", kind, LII_TEXT_OF(from), to);
    if (!to[0])
        return;
    item = item_at(s, &s->links, key, strlen(key));
    if (item)
        item->count += count;
}

/* ---- the configuration */

static void link_destinations(void *user, const li_event_config_info *info)
{
    link_search *s = user;

    add_link(s, "on-success", lii_slice(s->from, LI_Z), info->on_success, 0);
    add_link(s, "on-failure", lii_slice(s->from, LI_Z), info->on_failure, 0);
}

static void link_function(void *user, const li_function_info *info)
{
    link_search *s = user;

    s->from = info->name;
    add_link(s, "dead-letter", lii_piece(info->name, strlen(info->name)), info->dead_letter_target, 0);
    li_event_config_each(s->engine, info->name, LI_Z, link_destinations, s, NULL);
}

static void copy_dead_letter_queue(void *user, const li_local_queue_options *options)
{
    snprintf(user, QUEUE_NAME, "%.*s", LII_TEXT_OF(lii_measured(options->dead_letter_queue)));
}

static void link_queue(void *user, li_local_queue *queue, const char *name)
{
    char dead_letter[QUEUE_NAME] = "";
    char from[LII_SQS_ARN_SIZE], to[LII_SQS_ARN_SIZE];
    link_search *s = user;

    li_local_queue_describe(queue, copy_dead_letter_queue, dead_letter);
    if (dead_letter[0])
        add_link(s, "dead-letter", lii_slice(lii_sqs_arn(s->engine, lii_slice(name, LI_Z), from), LI_Z),
                 lii_sqs_arn(s->engine, lii_slice(dead_letter, LI_Z), to), 0);
}

static void link_allowed(void *user, const char *function, const char *arn)
{
    add_link(user, "allowed", lii_slice(strrchr(function, ':') + 1, LI_Z), arn, 0);
}

/* ---- the history */

static int32_t note_caused(void *user, const li_history_entry *e)
{
    link_search *s = user;

    if (e->kind == LI_HISTORY_CAUSE)
        item_at(s, &s->caused, &e->id, sizeof e->id);
    return s->status != LI_OK;
}

/* An operation on a table or a bucket reads or writes. Any other sends a message. */
static const char *kind_of_send(const li_history_entry *e)
{
    static const char *const reads[] = { "Get", "List", "Describe", "Query", "Scan", "Search" };
    size_t i;

    if (!lii_arn_is_of(e->resource, LI_Z, "dynamodb") && !lii_arn_is_of(e->resource, LI_Z, "s3"))
        return "send";
    for (i = 0; i < sizeof reads / sizeof reads[0]; i++)
        if (strstr(e->what, reads[i]))
            return "read";
    return "write";
}

static int32_t link_entry(void *user, const li_history_entry *e)
{
    link_search *s = user;
    const lii_sender *sender = lii_senders_find(&s->senders, e->parent_trace);

    if (e->kind == LI_HISTORY_SEND && sender)
        add_link(s, kind_of_send(e), lii_slice(sender->function, LI_Z), e->resource, 1);
    if (e->kind == LI_HISTORY_STEP)
        add_link(s, "delivery", lii_piece(e->function, strcspn(e->function, ":")), e->resource, 1);
    if (e->kind != LI_HISTORY_INVOKE)
        return 0;
    if (sender && e->attempt == 1 && !lii_table_get(&s->caused, (const char *)&e->id, sizeof e->id))
        add_link(s, "invoke", lii_slice(sender->function, LI_Z), e->function, 1);
    lii_senders_add(&s->senders, e);
    if (s->senders.status != LI_OK)
        s->status = s->senders.status;
    return s->status != LI_OK;
}

static void write_links(lii_request *request, const link_search *s)
{
    const lii_table_slot *slot;
    lii_json_writer w;
    size_t i;

    lii_reply_list(request, &w, "Links");
    for (i = 0; (slot = lii_table_next(&s->links, &i)) != NULL; i++) {
        const link_item *item = slot->value;
        const char *from = strchr(item->key, '\n') + 1;
        const char *to = strchr(from, '\n') + 1;

        lii_json_open(&w, '{');
        lii_json_member_string(&w, "Kind", item->key, (size_t)(from - item->key) - 1);
        lii_json_member_string(&w, "From", from, (size_t)(to - from) - 1);
        lii_json_member_string(&w, "To", to, LI_Z);
        lii_json_member_u64(&w, "Count", item->count);
        lii_json_close(&w, '}');
    }
    lii_json_close(&w, ']');
    lii_json_close(&w, '}');
}

static void list_links(lii_request *request)
{
    link_search s = { .engine = request->engine };

    lii_table_init(&s.links, &lii_malloc_allocator);
    lii_senders_init(&s.senders);
    lii_table_init(&s.caused, &lii_malloc_allocator);
    li_function_each(s.engine, NULL, 0, SIZE_MAX, link_function, &s);
    li_local_queue_list(s.engine, link_queue, &s);
    lii_storage_each_allowed(request->api, link_allowed, &s);
    li_history_each(s.engine, 0, note_caused, &s);
    li_history_each(s.engine, 0, link_entry, &s);
    if (s.status == LI_OK)
        write_links(request, &s);
    lii_table_free_values(&s.links);
    lii_senders_fini(&s.senders);
    lii_table_free_values(&s.caused);
    if (s.status == LI_OK)
        lii_reply(request, 200);
    else
        lii_reply_error(request, 500, "ServiceException", "Service", "out of memory");
}

const lii_route lii_link_routes[] = { { "GET", "/_lambdainvoke/links", "links", list_links, LII_DOCUMENT, LII_ADMIN },
                                      LII_ROUTES_END };
