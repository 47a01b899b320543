/* logs.c - FilterLogEvents, GetLogEvents and DeleteLogGroup of CloudWatch Logs, for the log lines of the engine's
 * history. service.c routes requests here.
 *
 * A pagination token is a direction and a position in the history. "f/N" continues with the events after the entry N,
 * and "b/N" with the entry N and those before it. A position stays valid when old entries are deleted. */
#include <stdio.h>
#include <stdlib.h>

#include "api/aws/forward.h"
#include "api/aws/logs.h"
#include "base/private.h"

enum {
    EVENTS_MAX = 10000,
    PAGE_BYTES = 1048576,
    EVENT_OVERHEAD = 26,
    STREAMS_MAX = 100,
    PATTERN_MAX = 1024,
    /* a request applies its pattern to this much text, and the next page continues */
    MATCHED_BYTES_MAX = 2 * PAGE_BYTES
};

/* ---- parameters */

int lii_logs_refuse(const lii_aws_call *call, const char *message)
{
    lii_aws_refuse(call, 400, "InvalidParameterException", "%s", message);
    return -1;
}

/* Returns what the value must be, or NULL if it is that. */
static const char *expected_type(const cJSON *value, char type)
{
    const cJSON *each;
    int64_t number;

    if (type == 's')
        return cJSON_IsString(value) ? NULL : "a string";
    if (type == 'b')
        return cJSON_IsBool(value) ? NULL : "true or false";
    if (type == 'w') {
        if (cJSON_IsNumber(value) && lii_aws_integer(value, 0, INT64_C(1) << 53, &number))
            return NULL;
        return "an integer that is not negative";
    }
    cJSON_ArrayForEach(each, value) {
        if (!cJSON_IsString(each))
            return "a list of strings";
    }
    return cJSON_IsArray(value) ? NULL : "a list of strings";
}

int lii_logs_check(const lii_aws_call *call, const cJSON *body, const char *members)
{
    const char *expected;
    const cJSON *value;
    char name[40];
    size_t n;

    while (*members) {
        n = strcspn(members, ":");
        snprintf(name, sizeof name, "%.*s", (int)n, members);
        value = lii_aws_member(body, name);
        expected = value ? expected_type(value, members[n + 1]) : NULL;
        if (expected) {
            lii_aws_refuse(call, 400, "InvalidParameterException", "%s must be %s", name, expected);
            return -1;
        }
        members += n + strlen(":s");
        if (*members == ' ')
            members++;
    }
    return 0;
}

int lii_logs_limit(const lii_aws_call *call, const cJSON *body, int64_t highest, int64_t *limit)
{
    char shown[LII_AWS_SHOWN];

    *limit = highest;
    if (lii_aws_integer(lii_aws_member(body, "limit"), 1, highest, limit))
        return 0;
    lii_aws_refuse(call, 400, "InvalidParameterException", "limit must be between 1 and %lld, but is %s",
                   (long long)highest, lii_aws_shown(lii_aws_member(body, "limit"), shown));
    return -1;
}

/* ---- a page of events */

typedef struct log_query {
    char group[LII_LOGS_NAME];
    const char *stream, *stream_prefix, *pattern; /* "": any */
    const cJSON *streams;                         /* NULL: any */
    int64_t from_ms, before_ms, limit;
    int is_filter; /* the operation is FilterLogEvents */
    int is_backward;
    uint64_t after, until; /* the page covers the entries with after < sequence <= until */
    int has_more, has_stream;
    lii_buf places; /* a log_place for each candidate */
    lii_buf events; /* the JSON of each event of the page, with a NUL */
} log_query;

typedef struct log_place {
    uint64_t sequence;
    size_t size;
} log_place;

static int is_in_streams(const log_query *q, const char *stream)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, q->streams) {
        if (strcmp(each->valuestring, stream) == 0)
            return 1;
    }
    return !q->streams && (!q->stream[0] || strcmp(q->stream, stream) == 0) &&
           strncmp(stream, q->stream_prefix, strlen(q->stream_prefix)) == 0;
}

/* Whether an entry is wanted, apart from the filter pattern. */
static int is_candidate(log_query *q, const li_history_entry *e)
{
    if (e->kind != LI_HISTORY_LOG || strcmp(e->log_group, q->group) != 0 || !is_in_streams(q, e->log_stream))
        return 0;
    q->has_stream = 1;
    return e->sequence > q->after && e->sequence <= q->until && e->time_ms >= (uint64_t)q->from_ms &&
           e->time_ms < (uint64_t)q->before_ms;
}

static int32_t note_place(void *user, const li_history_entry *e)
{
    log_query *q = user;
    log_place place = { e->sequence, e->text.len + EVENT_OVERHEAD };

    if (is_candidate(q, e))
        lii_buf_add(&q->places, &place, sizeof place);
    return 0;
}

/* Narrow the range to the candidates of one page. A page with a pattern may have fewer events than the limit, or none,
 * as on AWS. */
static void choose_range(log_query *q)
{
    const log_place *places = (const log_place *)(void *)q->places.data;
    size_t n = q->places.len / sizeof *places;
    size_t taken = 0;
    size_t bytes = 0;
    size_t most = (size_t)q->limit;
    size_t most_bytes = PAGE_BYTES;

    if (q->pattern[0]) {
        most = n;
        most_bytes = MATCHED_BYTES_MAX;
    }
    for (; taken < n && taken < most; taken++) {
        size_t next = q->is_backward ? n - 1 - taken : taken;

        bytes += places[next].size;
        if (bytes > most_bytes && taken > 0)
            break;
    }
    q->has_more = taken < n;
    if (q->has_more && q->is_backward)
        q->after = places[n - 1 - taken].sequence;
    else if (q->has_more)
        q->until = places[taken - 1].sequence;
}

/* From here on, places has the matches, and the size of each is where its JSON begins. */
static int32_t note_event(void *user, const li_history_entry *e)
{
    log_query *q = user;
    log_place place = { e->sequence, q->events.len };
    lii_json_writer w;
    char id[64];

    if (!is_candidate(q, e) || (q->pattern[0] && !li_log_filter_matches(q->pattern, LI_Z, e->text.ptr, e->text.len)))
        return e->sequence >= q->until;
    lii_buf_add(&q->places, &place, sizeof place);
    lii_json_begin(&w, &q->events);
    lii_json_open(&w, '{');
    if (q->is_filter) {
        snprintf(id, sizeof id, "%028llu%028llu", (unsigned long long)e->time_ms, (unsigned long long)e->sequence);
        lii_json_member_string(&w, "eventId", id, LI_Z);
        lii_json_member_string(&w, "logStreamName", e->log_stream, LI_Z);
    }
    lii_json_member_u64(&w, "timestamp", e->time_ms);
    lii_json_member_string(&w, "message", e->text.ptr, e->text.len);
    lii_json_member_u64(&w, "ingestionTime", e->time_ms);
    lii_json_close(&w, '}');
    lii_buf_add_byte(&q->events, '\0');
    return 0;
}

/* Write the matches up to the limit, and narrow the range to them. Only FilterLogEvents lists the newest first when it
 * goes backward. */
static void write_events(log_query *q, lii_json_writer *w)
{
    const log_place *places = (const log_place *)(void *)q->places.data;
    size_t n = q->places.len / sizeof *places;
    size_t taken = n < (size_t)q->limit ? n : (size_t)q->limit;
    size_t first = q->is_backward ? n - taken : 0;
    int is_newest_first = q->is_backward && q->is_filter;
    size_t i;

    for (i = 0; i < taken; i++) {
        size_t next = is_newest_first ? n - 1 - i : first + i;
        const char *event = q->events.data + places[next].size;

        lii_json_raw(w, event, strlen(event));
    }
    if (taken < n)
        q->has_more = 1;
    if (taken > 0 && (taken < n || !q->is_filter)) {
        q->after = places[first].sequence - 1;
        q->until = places[first + taken - 1].sequence;
    } else if (!q->is_filter) { /* a client has reached the end when it gets its own token back */
        if (q->is_backward)
            q->after = q->until;
        else
            q->until = q->after;
    }
}

static void write_token(lii_json_writer *w, const char *name, char direction, uint64_t position)
{
    char token[64];

    snprintf(token, sizeof token, "%c/%056llu", direction, (unsigned long long)position);
    lii_json_member_string(w, name, token, LI_Z);
}

static void reply_page(const lii_aws_call *call, log_query *q)
{
    lii_json_writer w;

    lii_reply_list(call->request, &w, "events");
    write_events(q, &w);
    lii_json_close(&w, ']');
    if (!q->is_filter) {
        write_token(&w, "nextForwardToken", 'f', q->until);
        write_token(&w, "nextBackwardToken", 'b', q->after);
    } else {
        lii_json_member_raw(&w, "searchedLogStreams", "[]", 2);
        if (q->has_more && q->is_backward)
            write_token(&w, "nextToken", 'b', q->after);
        else if (q->has_more)
            write_token(&w, "nextToken", 'f', q->until);
    }
    lii_json_close(&w, '}');
    lii_aws_reply(call);
}

static void search_logs(const lii_aws_call *call, log_query *q)
{
    li_engine *engine = call->request->engine;
    uint64_t newest = li_history_each(engine, 0, NULL, NULL);

    if (q->until > newest)
        q->until = newest;
    lii_buf_init(&q->places, &lii_malloc_allocator);
    lii_buf_init(&q->events, &lii_malloc_allocator);
    li_history_each(engine, q->is_filter ? q->after : 0, note_place, q);
    if (q->places.status == LI_OK && q->places.len > 0) {
        choose_range(q);
        lii_buf_clear(&q->places);
        li_history_each(engine, q->after, note_event, q);
    }
    if (q->places.status != LI_OK || q->events.status != LI_OK)
        lii_aws_refuse(call, 500, "ServiceUnavailableException", "out of memory");
    else if (!q->is_filter && !q->has_stream)
        lii_aws_refuse(call, 400, "ResourceNotFoundException", "The specified log stream does not exist.");
    else
        reply_page(call, q);
    lii_buf_fini(&q->places);
    lii_buf_fini(&q->events);
}

/* A token is f/NUMBER for forward, or b/NUMBER for backward. */
static int is_log_token(const char *token)
{
    size_t len = strlen(token);

    if (len < 3 || !strchr("fb", token[0]) || token[1] != '/')
        return 0;
    return strspn(token + 2, "0123456789") == len - 2;
}

/* Read the parameters that both operations have. Returns 0, or -1 after an error response. */
static int read_log_query(const lii_aws_call *call, const cJSON *body, log_query *q)
{
    const char *token = lii_aws_text(body, "nextToken");
    const cJSON *from_head = lii_aws_member(body, "startFromHead");

    if (lii_logs_check(call, body, "startTime:w endTime:w nextToken:s startFromHead:b unmask:b") != 0 ||
        lii_logs_limit(call, body, EVENTS_MAX, &q->limit) != 0)
        return -1;
    q->before_ms = INT64_MAX - 1;
    lii_aws_integer(lii_aws_member(body, "startTime"), 0, INT64_MAX, &q->from_ms);
    lii_aws_integer(lii_aws_member(body, "endTime"), 0, INT64_MAX, &q->before_ms);
    if (q->is_filter) /* only GetLogEvents excludes the end time */
        q->before_ms++;
    q->is_backward = from_head ? cJSON_IsFalse(from_head) : !q->is_filter;
    q->until = UINT64_MAX;
    if (token[0]) {
        if (!is_log_token(token))
            return lii_logs_refuse(call, "The specified nextToken is invalid.");
        q->is_backward = token[0] == 'b';
        if (q->is_backward)
            q->until = strtoull(token + 2, NULL, 10);
        else
            q->after = strtoull(token + 2, NULL, 10);
    }
    return lii_logs_group(call, body, q->group);
}

static void filter_log_events(const lii_aws_call *call, const cJSON *body)
{
    log_query q = { .stream = "",
                    .stream_prefix = lii_aws_text(body, "logStreamNamePrefix"),
                    .pattern = lii_aws_text(body, "filterPattern"),
                    .streams = lii_aws_member(body, "logStreamNames"),
                    .is_filter = 1 };
    li_error err = LI_ERROR_INIT;

    if (lii_logs_check(call, body, "logStreamNames:a logStreamNamePrefix:s filterPattern:s interleaved:b") != 0)
        return;
    if (q.streams && q.stream_prefix[0])
        lii_logs_refuse(call, "logStreamNames and logStreamNamePrefix cannot be used together");
    else if (q.streams && (!q.streams->child || cJSON_GetArraySize(q.streams) > STREAMS_MAX))
        lii_logs_refuse(call, "logStreamNames must have between 1 and 100 names");
    else if (strlen(q.pattern) > PATTERN_MAX)
        lii_logs_refuse(call, "filterPattern must not be longer than 1024 characters");
    else if (li_log_filter_check(q.pattern, LI_Z, &err) != LI_OK)
        lii_logs_refuse(call, err.text);
    else if (read_log_query(call, body, &q) == 0)
        search_logs(call, &q);
}

static void get_log_events(const lii_aws_call *call, const cJSON *body)
{
    log_query q = { .stream = lii_aws_text(body, "logStreamName"), .stream_prefix = "", .pattern = "" };

    if (!q.stream[0])
        lii_logs_refuse(call, "logStreamName is required");
    else if (read_log_query(call, body, &q) == 0)
        search_logs(call, &q);
}

/* The group of a function still exists afterwards, as it would on AWS after the next invocation. CreateLogGroup is
 * forwarded, so an emulator may have a group of the same name. */
static void delete_log_group(const lii_aws_call *call, const cJSON *body)
{
    char group[LII_LOGS_NAME];

    if (lii_logs_group(call, body, group) != 0)
        return;
    li_private_history_delete_logs(call->request->engine, group);
    if (lii_aws_is_forwarded(call)) {
        lii_aws_forward_deletion(call);
        return;
    }
    lii_buf_add_z(&call->request->out, "{}");
    lii_aws_reply(call);
}

const lii_aws_operation lii_logs_operations[] = { { "logs", "DeleteLogGroup", delete_log_group },
                                                  { "logs", "FilterLogEvents", filter_log_events },
                                                  { "logs", "GetLogEvents", get_log_events },
                                                  { "logs", "DescribeLogGroups", lii_logs_describe_groups },
                                                  { "logs", "DescribeLogStreams", lii_logs_describe_streams },
                                                  { NULL, NULL, NULL } };
