/* inspect.c - li_jobs_count, li_jobs_list, li_job_get and li_job_find. The jobs that wait or run come from the queue,
 * and the failed ones from the store. Each is copied first, because a visitor may call the engine. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/list.h"
#include "engine/event/event.h"

const char *li_job_state_name(int32_t state)
{
    static const char *const names[] = { "due", "scheduled", "retrying", "running", "failed" };

    return state >= LI_JOB_DUE && state <= LI_JOB_FAILED ? names[state - LI_JOB_DUE] : NULL;
}

li_status lii_jobs_check_call(li_engine *engine, const char *name, li_error *err)
{
    if (lii_is_shut(engine))
        return lii_shut(engine, err);
    if (name && !lii_name_is_plain(lii_slice(name, LI_Z)))
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "name",
                         "name must be a function's name without a qualifier, but is \"%.100s\"", name);
    lii_dated_refresh(engine);
    return LI_OK;
}

static li_status lacks_method(const char *method, li_error *err)
{
    return lii_error(
        err, LI_E_NOTSUP, LI_DETAIL_BACKEND_METHOD, method,
        "the queue backend cannot show its jobs, because it lacks the method %s; use li_event_each and li_metrics_get",
        method);
}

static li_status cannot_read(li_status status, li_error *err)
{
    return lii_error(err, status, LI_DETAIL_NONE, NULL, "cannot read the jobs: %s", li_strerror(status));
}

/* A function that does not exist may still have lanes. Returns NULL if the engine has never heard of it. */
li_function *lii_jobs_function(li_engine *engine, const char *name)
{
    li_function *function;

    pthread_mutex_lock(&engine->lock);
    function = lii_function_lookup_locked(engine, name, strlen(name));
    pthread_mutex_unlock(&engine->lock);
    return function;
}

/* ---- counting */

/* A function's name with some of its failed jobs. */
typedef struct tally {
    char name[LII_FAILED_FUNCTION_SIZE];
    uint64_t failed;
} tally;

typedef struct census {
    const char *name; /* NULL: all functions */
    lii_buf tallies;
} census;

static void add_tally(void *user, li_slice function, uint64_t failed)
{
    census *c = user;
    tally t = { .failed = failed };

    snprintf(t.name, sizeof t.name, "%.*s", LII_TEXT(function));
    if (t.name[0] && (!c->name || strcmp(c->name, t.name) == 0))
        lii_buf_add(&c->tallies, &t, sizeof t);
}

static li_status take_census(li_engine *engine, census *c)
{
    const li_function *function;
    li_status status;
    size_t i = 0;

    if (engine->catch_up)
        engine->catch_up(engine, 1);
    if (c->name) {
        add_tally(c, lii_slice(c->name, LI_Z), 0);
    } else {
        pthread_mutex_lock(&engine->lock);
        while ((function = lii_function_next_locked(engine, &i)) != NULL)
            add_tally(c, lii_slice(function->name, LI_Z), 0);
        pthread_mutex_unlock(&engine->lock);
    }
    status = lii_failed_count(engine, add_tally, c);
    return status == LI_OK ? c->tallies.status : status;
}

static int by_name(const void *one, const void *other)
{
    return strcmp(((const tally *)one)->name, ((const tally *)other)->name);
}

static li_status count_lane(const lii_lane *lane, li_job_counts *counts)
{
    li_engine *engine = lane->engine;
    uint64_t now_ms = lii_engine_steady_ms(engine);
    li_queue_counts in_lane = { .size = sizeof in_lane, .first_due_ms = UINT64_MAX };
    li_status status = engine->queue_ops.count(engine->queue, lane->number, now_ms, &in_lane);
    uint64_t due_ms = lii_engine_date_of(engine, in_lane.first_due_ms);

    counts->due += in_lane.due;
    counts->scheduled += in_lane.scheduled;
    counts->retrying += in_lane.retrying;
    counts->running += in_lane.running;
    if (in_lane.first_due_ms <= now_ms && (counts->oldest_due_ms == 0 || due_ms < counts->oldest_due_ms))
        counts->oldest_due_ms = due_ms;
    return status;
}

/* Adds the jobs in the queue. Returns LI_E_NOT_FOUND if the function does not exist and has no jobs. */
static li_status count_function(li_engine *engine, li_job_counts *counts)
{
    li_status status = lii_lanes_open(engine, counts->function, NULL);
    li_function *function = lii_jobs_function(engine, counts->function);
    int exists = 0;

    if (function) {
        pthread_mutex_lock(&engine->lock);
        exists = lii_function_exists_locked(function);
        counts->is_paused = lii_function_is_paused_locked(function);
        pthread_mutex_unlock(&engine->lock);
        for (lii_lane *lane = lii_lane_next(function, NULL); lane && status == LI_OK;
             lane = lii_lane_next(function, lane))
            status = count_lane(lane, counts);
    }
    if (status != LI_OK || exists)
        return status;
    return counts->due + counts->scheduled + counts->retrying + counts->running + counts->failed > 0 ? LI_OK
                                                                                                     : LI_E_NOT_FOUND;
}

static li_status report_counts(li_engine *engine, const census *c, li_job_counts_visitor each, void *user)
{
    tally *tallies = (tally *)(void *)c->tallies.data;
    size_t n = c->tallies.len / sizeof(tally);

    if (n > 1)
        qsort(tallies, n, sizeof(tally), by_name);
    for (size_t i = 0; i < n;) {
        li_job_counts counts = { .size = sizeof counts, .function = tallies[i].name };
        li_status status;

        for (; i < n && strcmp(tallies[i].name, counts.function) == 0; i++)
            counts.failed += tallies[i].failed;
        status = count_function(engine, &counts);
        if (status == LI_OK)
            each(user, &counts);
        else if (status != LI_E_NOT_FOUND || c->name)
            return status;
    }
    return LI_OK;
}

li_status li_jobs_count(li_engine *engine, const char *name, li_job_counts_visitor each, void *user, li_error *err)
{
    census c = { .name = name };
    li_status status;

    if (!engine || !each)
        return lii_is_null(err, "engine or each");
    status = lii_jobs_check_call(engine, name, err);
    if (status != LI_OK)
        return status;
    if (!engine->queue_ops.count)
        return lacks_method("count", err);
    lii_buf_init(&c.tallies, &engine->allocator);
    status = take_census(engine, &c);
    if (status == LI_OK)
        status = report_counts(engine, &c, each, user);
    lii_buf_fini(&c.tallies);
    if (status == LI_E_NOT_FOUND && name)
        return lii_not_found(engine, name, strlen(name), "", err);
    return status == LI_OK ? LI_OK : cannot_read(status, err);
}

/* ---- copies of jobs */

typedef struct job_copy {
    struct job_copy *next;
    li_job job;
    char bytes[]; /* its texts, key and payload */
} job_copy;

typedef struct job_list {
    li_engine *engine;
    int is_page;
    const lii_lane *lane; /* whose events the queue is visiting */
    uint64_t now_ms;
    job_copy *first, *last;
    size_t n;
    li_status status;
} job_list;

static void add_job(job_list *list, li_job job)
{
    const char **texts[] = { &job.function, &job.qualifier, &job.error_type, &job.error_message };
    enum { N_TEXTS = sizeof texts / sizeof texts[0] };
    size_t size;
    job_copy *copy;
    char *end;

    if (list->is_page && job.payload.len > LI_QUEUE_PREVIEW)
        job.payload.len = LI_QUEUE_PREVIEW;
    size = sizeof *copy + job.payload.len + job.unique_key.len + 2;
    for (size_t i = 0; i < N_TEXTS; i++)
        size += strlen(*texts[i]) + 1;
    copy = lii_alloc(&list->engine->allocator, size);
    if (!copy) {
        list->status = LI_E_NOMEM;
        return;
    }
    end = copy->bytes;
    for (size_t i = 0; i < N_TEXTS; i++)
        *texts[i] = lii_slice_append_z(&end, lii_slice(*texts[i], LI_Z)).ptr;
    job.unique_key = lii_slice_append_z(&end, job.unique_key);
    job.payload = lii_slice_append_z(&end, job.payload);
    job.size = sizeof job;
    copy->job = job;
    LII_LIST_ADD(list->first, list->last, copy);
    list->n++;
}

static int32_t state_of(const li_queue_entry *entry, uint64_t now_ms)
{
    if (entry->is_leased)
        return LI_JOB_RUNNING;
    if (entry->header.function_failures > 0)
        return LI_JOB_RETRYING;
    return entry->header.due_ms <= now_ms ? LI_JOB_DUE : LI_JOB_SCHEDULED;
}

static void add_entry(void *user, const li_queue_entry *entry)
{
    job_list *list = user;
    const li_event_header *header = &entry->header;
    lii_failed_row error;

    lii_failed_row_read(entry->error.len > 0 ? entry->error : LII_S("{}"), &error);
    add_job(list, (li_job){ .id = header->id,
                            .function = list->lane->function->name,
                            .qualifier = list->lane->qualifier,
                            .payload = entry->payload,
                            .payload_len = header->payload_len,
                            .unique_key = lii_tail_seek(entry->tail, header->tail_len, LI_TAIL_UNIQUE_KEY),
                            .error_type = error.error_type,
                            .error_message = error.error_message,
                            .accepted_ms = lii_engine_date_of(list->engine, header->accepted_ms),
                            .due_ms = lii_engine_date_of(list->engine, header->due_ms),
                            .failed_ms = error.failed_ms,
                            .attempts = lii_event_starts(header),
                            .state = state_of(entry, list->now_ms) });
}

/* A page includes a job whose payload is damaged or missing, so that the job can be found and discarded. */
static li_status add_failed(job_list *list, const char *key)
{
    lii_failed_event stored = { 0 };
    li_status status;
    li_id id;

    if (li_id_parse(key, LI_Z, &id) != LI_OK)
        return LI_E_NOT_FOUND;
    lii_buf_init(&stored.input.bytes, &list->engine->allocator);
    status = lii_failed_read(list->engine, key, &stored);
    if (list->is_page && stored.row.function[0] && (status == LI_E_CORRUPT || status == LI_E_NOT_FOUND)) {
        stored.input.payload = stored.input.unique_key = lii_piece(NULL, 0);
        status = LI_OK;
    }
    if (status == LI_OK)
        add_job(list, (li_job){ .id = id,
                                .function = stored.row.function,
                                .qualifier = stored.row.qualifier,
                                .payload = stored.input.payload,
                                .payload_len = stored.row.payload_len,
                                .unique_key = stored.input.unique_key,
                                .error_type = stored.row.error_type,
                                .error_message = stored.row.error_message,
                                .accepted_ms = stored.row.accepted_ms,
                                .failed_ms = stored.row.failed_ms,
                                .attempts = stored.row.attempts,
                                .state = LI_JOB_FAILED,
                                .first_sent_ms = stored.row.origin.first_sent_ms,
                                .sequence = stored.row.origin.sequence });
    lii_buf_fini(&stored.input.bytes);
    return status;
}

/* Visits the jobs unless there was an error, and frees them. */
static li_status hand_out(job_list *list, li_status status, li_job_visitor each, void *user, li_error *err)
{
    if (status == LI_OK)
        status = list->status;
    for (job_copy *copy = list->first, *next; copy; copy = next) {
        next = copy->next;
        if (status == LI_OK)
            each(user, &copy->job);
        lii_free(&list->engine->allocator, copy);
    }
    return status == LI_OK ? LI_OK : cannot_read(status, err);
}

/* ---- one job */

static li_status get_from(lii_lane *lane, const li_id *id, void *user)
{
    job_list *list = user;

    list->lane = lane;
    return lane->engine->queue_ops.get(lane->engine->queue, lane->number, id, add_entry, list);
}

/* The store is asked first, because a search of the queue for an ID that is not there takes longest. It is asked again
 * afterwards, because the job may have failed for good in between. */
li_status li_job_get(li_engine *engine, const li_id *id, li_job_visitor each, void *user, li_error *err)
{
    job_list list = { .engine = engine };
    char key[LI_ID_TEXT_SIZE];
    int32_t state = 0;
    li_status status;

    if (!engine || !id || !each)
        return lii_is_null(err, "engine, id or each");
    status = lii_jobs_check_call(engine, NULL, err);
    if (status != LI_OK)
        return status;
    li_id_format(id, key);
    list.now_ms = lii_engine_steady_ms(engine);
    status = add_failed(&list, key);
    if (status != LI_E_NOT_FOUND)
        return hand_out(&list, status, each, user, err);
    if (!engine->queue_ops.get)
        return lacks_method("get", err);
    status = lii_lanes_try(engine, id, get_from, &list, &state);
    if (status == LI_E_NOT_FOUND)
        status = add_failed(&list, key);
    if (status == LI_E_NOT_FOUND)
        return lii_event_missing(id, state, err);
    return hand_out(&list, status, each, user, err);
}

/* ---- a job by its unique key */

static li_status find_holder(li_engine *engine, const char *function_name, const char *lane_name, li_slice key,
                             li_id *id)
{
    li_function *function = lii_jobs_function(engine, function_name);
    lii_lane *lane = NULL;

    if (lii_queue_may_ask_others(engine))
        return engine->sharing.ops->find_unique(engine->sharing.self, lane_name, key, id);
    if (engine->queue_ops.caps & LI_QUEUE_SHARED)
        return LI_E_NOTSUP;
    while (function && (lane = lii_lane_next(function, lane)) != NULL)
        if (strcmp(lane->name, lane_name) == 0 && lii_unique_key_find(lane, key, id))
            return LI_OK;
    return LI_E_NOT_FOUND;
}

li_status li_job_find(li_engine *engine, const char *name, const char *key, size_t key_len, li_id *id, li_error *err)
{
    li_invoke_options sent = LI_INVOKE_OPTIONS_INIT;
    char function[LII_FAILED_FUNCTION_SIZE];
    li_status status;

    if (!engine || !name || !key || !id)
        return lii_is_null(err, "engine, name, key or id");
    sent.unique_key = lii_slice(key, key_len);
    snprintf(function, sizeof function, "%.*s", (int)strcspn(name, ":"), name);
    status = lii_jobs_check_call(engine, function, err);
    if (status == LI_OK)
        status = lii_key_check(engine, &sent, err);
    if (status != LI_OK)
        return status;
    status = find_holder(engine, function, name, sent.unique_key, id);
    if (status == LI_E_NOTSUP)
        return lii_error(err, status, LI_DETAIL_BACKEND_METHOD, "key",
                         "this shared queue cannot find a job by its key; use li_jobs_list");
    if (status == LI_E_NOT_FOUND)
        return lii_error(
            err, status, LI_DETAIL_EVENT_NOT_FOUND, "key",
            "no job of %.100s with this unique key waits or runs; it may have succeeded or failed, or not be queued yet",
            name);
    return status == LI_OK ? LI_OK : cannot_read(status, err);
}

/* ---- pages */

/* As text it is DUE.SEQUENCE.QUALIFIER, and for failed jobs FAILED_MS.0.KEY. */
typedef struct page_cursor {
    li_queue_cursor position;
    char text[sizeof((lii_lane *)NULL)->qualifier];
    int is_set; /* 0: the first page, or after the last */
} page_cursor;

/* Reads digits and a dot. Returns NULL if they are not there. */
static const char *read_number(const char *text, uint64_t *number)
{
    size_t n_digits = text ? strspn(text, "0123456789") : 0;

    if (n_digits == 0 || n_digits > 20 || text[n_digits] != '.')
        return NULL;
    *number = strtoull(text, NULL, 10);
    return text + n_digits + 1;
}

static li_status read_cursor(const char *text, page_cursor *cursor, li_error *err)
{
    const char *rest;

    *cursor = (page_cursor){ .is_set = text[0] != '\0' };
    if (!cursor->is_set)
        return LI_OK;
    rest = read_number(read_number(text, &cursor->position.due), &cursor->position.sequence);
    if (!rest || strlen(rest) >= sizeof cursor->text)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "cursor",
                         "cursor must be empty, or come from the previous page, but is \"%.100s\"", text);
    memcpy(cursor->text, rest, strlen(rest) + 1);
    return LI_OK;
}

static li_status list_failed(job_list *list, const char *name, size_t max, page_cursor *cursor)
{
    lii_failed_position before = { cursor->is_set ? cursor->position.due : INT64_MAX, "" };
    const lii_failed_position *page;
    lii_buf positions;
    li_status status;
    size_t n;

    snprintf(before.key, sizeof before.key, "%.36s", cursor->text);
    lii_buf_init(&positions, &list->engine->allocator);
    status = lii_failed_page(list->engine, name, &before, max, &positions);
    page = (const lii_failed_position *)(void *)positions.data;
    n = positions.len / sizeof *page;
    for (size_t i = 0; i < n && status == LI_OK; i++) {
        status = add_failed(list, page[i].key);
        if (status == LI_E_NOT_FOUND) /* it was retried or discarded meanwhile */
            status = LI_OK;
        cursor->position.due = page[i].failed_ms;
        memcpy(cursor->text, page[i].key, sizeof page[i].key);
    }
    cursor->is_set = n == max;
    lii_buf_fini(&positions);
    return status;
}

static li_status list_queued(job_list *list, const char *name, int32_t state, size_t max, page_cursor *cursor)
{
    li_engine *engine = list->engine;
    li_status status = lii_lanes_open(engine, name, NULL);
    li_function *function = lii_jobs_function(engine, name);
    lii_lane *lane = NULL;

    while (status == LI_OK && list->n < max && function && (lane = lii_lane_next(function, lane)) != NULL) {
        int order = strcmp(lane->qualifier, cursor->text);

        if (order < 0)
            continue;
        if (order > 0)
            cursor->position = (li_queue_cursor){ 0, 0 };
        memcpy(cursor->text, lane->qualifier, sizeof cursor->text);
        list->lane = lane;
        status = engine->queue_ops.list(engine->queue, lane->number, state, list->now_ms, &cursor->position,
                                        max - list->n, add_entry, list);
    }
    cursor->is_set = list->n >= max;
    return status;
}

static li_status check_page(const li_engine *engine, int32_t state, size_t max, li_error *err)
{
    if (!li_job_state_name(state))
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "state", "state must be one of LI_JOB_*, but is %d",
                         (int)state);
    if (max < 1 || max > LI_EVENT_PAGE)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "max",
                         "a page must have 1 to %d jobs, but is to have %zu", LI_EVENT_PAGE, max);
    return state == LI_JOB_FAILED || engine->queue_ops.list ? LI_OK : lacks_method("list", err);
}

li_status li_jobs_list(li_engine *engine, const char *name, int32_t state, char cursor[LI_JOBS_CURSOR_SIZE], size_t max,
                       li_job_visitor each, void *user, li_error *err)
{
    job_list list = { .engine = engine, .is_page = 1 };
    page_cursor at;
    li_status status;

    if (!engine || !name || !cursor || !each)
        return lii_is_null(err, "engine, name, cursor or each");
    status = lii_jobs_check_call(engine, name, err);
    if (status == LI_OK)
        status = check_page(engine, state, max, err);
    if (status == LI_OK)
        status = read_cursor(cursor, &at, err);
    if (status != LI_OK)
        return status;
    list.now_ms = lii_engine_steady_ms(engine);
    status = state == LI_JOB_FAILED ? list_failed(&list, name, max, &at) : list_queued(&list, name, state, max, &at);
    status = hand_out(&list, status, each, user, err);
    if (status == LI_OK && at.is_set)
        snprintf(cursor, LI_JOBS_CURSOR_SIZE, "%" PRIu64 ".%" PRIu64 ".%s", at.position.due, at.position.sequence,
                 at.text);
    else if (status == LI_OK)
        cursor[0] = '\0';
    return status;
}
