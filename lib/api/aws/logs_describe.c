/* logs_describe.c - the log groups and log streams of CloudWatch Logs: DescribeLogGroups and DescribeLogStreams. logs.c
 * lists the operations.
 *
 * Neither is stored. A log stream exists while the history has one of its lines. A log group also exists while a
 * function is configured to write to it, so that a client can follow it before the first invocation. */
#include <stdio.h>
#include <stdlib.h>

#include "api/aws/logs.h"
#include "base/table.h"
#include "json/document.h"
#include "json/scan.h"

enum { NAMES_A_PAGE = 50, TIME_DIGITS = 20 };

/* A log group or a log stream. */
typedef struct log_name {
    uint64_t first_ms, last_ms, bytes;
    char *name;
    char key[]; /* what it is sorted by, and the token of the next page: the name, optionally after a time */
} log_name;

typedef struct log_names {
    li_engine *engine;
    const char *group;  /* collect the streams of this group; NULL: collect groups */
    const char *wanted; /* only look for this group; NULL: collect all */
    int is_found;
    lii_table table;
    li_status status;
} log_names;

/* NULL: out of memory. */
static log_name *add_log_name(log_names *all, const char *name, uint64_t time_ms)
{
    size_t len = strlen(name);
    log_name *added = lii_zalloc(&lii_malloc_allocator, sizeof *added + TIME_DIGITS + len + 1);

    if (!added)
        return NULL;
    added->name = memcpy(added->key + TIME_DIGITS, name, len);
    added->first_ms = time_ms;
    if (lii_table_put(&all->table, added->name, len, added, NULL) != LI_OK) {
        lii_free(&lii_malloc_allocator, added);
        return NULL;
    }
    return added;
}

static void note_name(log_names *all, const char *name, uint64_t time_ms, size_t bytes)
{
    log_name *found;

    if (all->wanted) {
        if (strcmp(name, all->wanted) == 0)
            all->is_found = 1;
        return;
    }
    found = lii_table_get(&all->table, name, strlen(name));
    if (!found)
        found = add_log_name(all, name, time_ms);
    if (!found) {
        all->status = LI_E_NOMEM;
        return;
    }
    if (time_ms < found->first_ms)
        found->first_ms = time_ms;
    found->last_ms = time_ms;
    found->bytes += bytes;
}

static int32_t note_line(void *user, const li_history_entry *e)
{
    log_names *all = user;

    if (e->kind == LI_HISTORY_LOG && (!all->group || strcmp(all->group, e->log_group) == 0))
        note_name(all, all->group ? e->log_stream : e->log_group, e->time_ms, e->text.len);
    return all->is_found;
}

static void read_custom_group(void *user, const char *json, size_t len)
{
    lii_json_value group = lii_json_get(lii_json_root(json, len), "LogGroup", LI_Z);

    if (group.type == LII_JSON_STRING)
        lii_json_copy_whole(group, user, LII_LOGS_NAME);
}

static void note_function(void *user, const li_function_info *info)
{
    log_names *all = user;
    char name[LII_LOGS_NAME];

    if (all->is_found)
        return;
    snprintf(name, sizeof name, "/aws/lambda/%s", info->name);
    li_function_get_attributes(all->engine, info->name, LI_Z, NULL, 0, read_custom_group, name, NULL);
    note_name(all, name, info->modified_ms, 0);
}

static void collect_names(log_names *all)
{
    li_history_each(all->engine, 0, note_line, all);
    if (!all->group && !all->is_found)
        li_function_each(all->engine, NULL, 0, SIZE_MAX, note_function, all);
}

/* ---- the log group of a request */

li_slice lii_logs_name_in(const char *identifier)
{
    const char *name = strncmp(identifier, "arn:", 4) == 0 ? strstr(identifier, ":log-group:") : NULL;

    if (name)
        return lii_piece(name + 11, strcspn(name + 11, ":"));
    return lii_slice(identifier, LI_Z);
}

static int has_group(li_engine *engine, const cJSON *body, char group[LII_LOGS_NAME])
{
    li_slice name = lii_logs_name_in(lii_aws_either_text(body, "logGroupName", "logGroupIdentifier"));
    log_names all = { .engine = engine, .wanted = group };

    lii_aws_copy_text(group, LII_LOGS_NAME, name);
    if (group[0])
        collect_names(&all);
    return all.is_found;
}

int lii_logs_group(const lii_aws_call *call, const cJSON *body, char group[LII_LOGS_NAME])
{
    int64_t bytes = 0;

    if (lii_logs_check(call, body, "logGroupName:s logGroupIdentifier:s") != 0)
        return -1;
    if (!lii_aws_member(body, "logGroupName") == !lii_aws_member(body, "logGroupIdentifier"))
        return lii_logs_refuse(call, "Give either logGroupName or logGroupIdentifier, but not both");
    li_config_get(call->request->engine, "history.bytes", &bytes);
    if (bytes == 0)
        lii_aws_refuse(call, 400, "ResourceNotFoundException",
                       "No logs are stored, because the setting history.bytes is 0.");
    else if (!has_group(call->request->engine, body, group))
        lii_aws_refuse(call, 400, "ResourceNotFoundException", "The specified log group does not exist.");
    else
        return 0;
    return -1;
}

int lii_logs_is_local(const lii_aws_call *call)
{
    li_slice text = call->request->given.body;
    char group[LII_LOGS_NAME];
    int64_t bytes = 0;
    cJSON *body;
    int is_local;

    /* The request may be for one of our log groups, so it must not be forwarded unread. */
    if (lii_doc_parse(text.ptr, text.len, &body) == LI_E_NOMEM)
        return 1;
    li_config_get(call->request->engine, "history.bytes", &bytes);
    is_local = bytes > 0 && cJSON_IsObject(body) && has_group(call->request->engine, body, group);
    cJSON_Delete(body);
    return is_local;
}

/* ---- lists */

typedef struct log_listing {
    log_names all;
    const char *prefix, *part; /* of the names */
    const cJSON *identifiers;  /* NULL: any */
    const char *token;
    int64_t limit;
    int is_by_time, is_descending;
} log_listing;

static int is_listed_name(const log_listing *l, const log_name *n)
{
    const cJSON *each;
    int order = strcmp(n->key, l->token);
    int is_after_token = l->is_descending ? order < 0 : order > 0;

    if (strncmp(n->name, l->prefix, strlen(l->prefix)) != 0 || !strstr(n->name, l->part))
        return 0;
    if (l->token[0] && !is_after_token)
        return 0;
    cJSON_ArrayForEach(each, l->identifiers) {
        if (lii_slice_is(lii_logs_name_in(each->valuestring), n->name))
            return 1;
    }
    return !l->identifiers;
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp((*(log_name *const *)a)->key, (*(log_name *const *)b)->key);
}

static void write_log_name(const log_listing *l, const log_name *n, lii_json_writer *w)
{
    li_engine *engine = l->all.engine;
    char arn[3 * LII_LOGS_NAME];
    const char *partition = li_engine_get_partition(engine);
    const char *region = li_engine_get_region(engine);
    const char *account = li_engine_get_account(engine);

    if (l->all.group)
        snprintf(arn, sizeof arn, "arn:%s:logs:%s:%s:log-group:%s:log-stream:%s", partition, region, account,
                 l->all.group, n->name);
    else
        snprintf(arn, sizeof arn, "arn:%s:logs:%s:%s:log-group:%s:*", partition, region, account, n->name);
    lii_json_open(w, '{');
    lii_json_member_string(w, l->all.group ? "logStreamName" : "logGroupName", n->name, LI_Z);
    lii_json_member_u64(w, "creationTime", n->first_ms);
    lii_json_member_string(w, "arn", arn, LI_Z);
    if (l->all.group) {
        lii_json_member_u64(w, "firstEventTimestamp", n->first_ms);
        lii_json_member_u64(w, "lastEventTimestamp", n->last_ms);
        lii_json_member_u64(w, "lastIngestionTime", n->last_ms);
        lii_json_member_u64(w, "storedBytes", 0); /* AWS no longer reports it for a stream */
    } else {
        lii_json_member_u64(w, "metricFilterCount", 0);
        lii_json_member_u64(w, "storedBytes", n->bytes);
        lii_json_member_string(w, "logGroupClass", "STANDARD", LI_Z);
        lii_json_member_string(w, "logGroupArn", arn, strlen(arn) - strlen(":*"));
    }
    lii_json_close(w, '}');
}

static void write_log_names(const lii_aws_call *call, const log_listing *l, log_name **sorted)
{
    size_t n = 0;
    size_t i;
    const lii_table_slot *slot;
    const log_name *last = NULL;
    char digits[TIME_DIGITS + 1];
    lii_json_writer w;

    for (i = 0; (slot = lii_table_next(&l->all.table, &i)) != NULL; i++) {
        log_name *each = slot->value;

        snprintf(digits, sizeof digits, "%020llu", l->is_by_time ? (unsigned long long)each->last_ms : 0);
        memcpy(each->key, digits, TIME_DIGITS);
        if (is_listed_name(l, each))
            sorted[n++] = each;
    }
    qsort(sorted, n, sizeof(log_name *), compare_keys);
    lii_reply_list(call->request, &w, l->all.group ? "logStreams" : "logGroups");
    for (i = 0; i < n && i < (size_t)l->limit; i++) {
        last = l->is_descending ? sorted[n - 1 - i] : sorted[i];
        write_log_name(l, last, &w);
    }
    lii_json_close(&w, ']');
    if (last && i < n)
        lii_json_member_string(&w, "nextToken", last->key, LI_Z);
    lii_json_close(&w, '}');
    lii_aws_reply(call);
}

static void list_log_names(const lii_aws_call *call, const cJSON *body, log_listing *l, int is_empty)
{
    log_name **sorted;

    l->token = lii_aws_text(body, "nextToken");
    if (lii_logs_limit(call, body, NAMES_A_PAGE, &l->limit) != 0)
        return;
    if (l->token[0] && strspn(l->token, "0123456789") < TIME_DIGITS) {
        lii_logs_refuse(call, "The specified nextToken is invalid.");
        return;
    }
    l->all.engine = call->request->engine;
    lii_table_init(&l->all.table, &lii_malloc_allocator);
    if (!is_empty)
        collect_names(&l->all);
    sorted = lii_calloc(&lii_malloc_allocator, l->all.table.count + 1, sizeof(log_name *));
    if (sorted && l->all.status == LI_OK)
        write_log_names(call, l, sorted);
    else
        lii_aws_refuse(call, 500, "ServiceUnavailableException", "out of memory");
    lii_free(&lii_malloc_allocator, sorted);
    lii_table_free_values(&l->all.table);
}

void lii_logs_describe_groups(const lii_aws_call *call, const cJSON *body)
{
    log_listing l = { .prefix = lii_aws_text(body, "logGroupNamePrefix"),
                      .part = lii_aws_text(body, "logGroupNamePattern"),
                      .identifiers = lii_aws_member(body, "logGroupIdentifiers") };
    const char *kind = lii_aws_text(body, "logGroupClass");

    if (lii_logs_check(
            call, body,
            "logGroupNamePrefix:s logGroupNamePattern:s logGroupIdentifiers:a logGroupClass:s nextToken:s") != 0)
        return;
    if (l.prefix[0] && l.part[0])
        lii_logs_refuse(call, "logGroupNamePrefix and logGroupNamePattern cannot be used together");
    else if (cJSON_GetArraySize(l.identifiers) > NAMES_A_PAGE)
        lii_logs_refuse(call, "logGroupIdentifiers must not have more than 50 names");
    else
        list_log_names(call, body, &l, kind[0] && strcmp(kind, "STANDARD") != 0);
}

void lii_logs_describe_streams(const lii_aws_call *call, const cJSON *body)
{
    const char *order = lii_aws_text(body, "orderBy");
    char group[LII_LOGS_NAME];
    log_listing l = { .all.group = group,
                      .prefix = lii_aws_text(body, "logStreamNamePrefix"),
                      .part = "",
                      .is_by_time = strcmp(order, "LastEventTime") == 0,
                      .is_descending = cJSON_IsTrue(lii_aws_member(body, "descending")) };

    if (lii_logs_check(call, body, "logStreamNamePrefix:s orderBy:s descending:b nextToken:s") != 0)
        return;
    if (order[0] && !l.is_by_time && strcmp(order, "LogStreamName") != 0)
        lii_logs_refuse(call, "orderBy must be LogStreamName or LastEventTime");
    else if (l.is_by_time && l.prefix[0])
        lii_logs_refuse(call, "Cannot order by LastEventTime with a logStreamNamePrefix.");
    else if (lii_logs_group(call, body, group) == 0)
        list_log_names(call, body, &l, 0);
}
