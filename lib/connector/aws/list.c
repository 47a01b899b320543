/* list.c - keeps the list of a stream's shards up to date, for stream.c (ESM-272).
 *
 * The shards are listed when the source opens, every 60 seconds while its mapping is enabled, and sooner when a shard
 * ends or is not found. A list that fails is retried with backoff. So is a list that lags, which is one that has no
 * shards yet or lacks the children of an ended shard. One request is used for all of this: it waits in the client until
 * the next list is due. */
#include "base/backoff.h"
#include "connector/aws/stream.h"

#include "base/crc.h"

enum { REFRESH_MS = 60000, RETRY_MS = 250, FAILED_MOST_MS = 8000 };

/* Searches come in the order of the list, so starting at the last result makes a pass over all shards linear. */
lii_aws_shard *lii_shards_find_locked(lii_shard_source *s, li_slice id)
{
    lii_aws_shard *start = s->found ? s->found : s->first;
    lii_aws_shard *shard = start;

    while (shard && !lii_slice_is(id, shard->id)) {
        shard = shard->next ? shard->next : s->first;
        if (shard == start)
            return NULL;
    }
    s->found = shard;
    return shard;
}

/* ---- scheduling */

static void schedule_locked(lii_shard_source *s)
{
    uint64_t now_ms = lii_aws_now_ms();
    uint64_t due_ms = s->is_list_wanted ? s->earliest_ms : s->list_ms;

    if (s->is_listing || !s->host || (s->is_paused && !s->is_list_wanted))
        return;
    if (s->is_scheduled) {
        lii_aws_hasten(&s->listing, due_ms);
        return;
    }
    s->is_scheduled = 1;
    s->refs++;
    lii_aws_send(&s->listing, due_ms > now_ms ? due_ms - now_ms : 0);
}

void lii_shards_list_locked(lii_shard_source *s)
{
    s->is_list_wanted = 1;
    schedule_locked(s);
}

void lii_shards_resume_locked(lii_shard_source *s)
{
    s->is_paused = 0;
    schedule_locked(s);
}

/* ---- the shards */

/* A finished shard of a deleted stream can have the ID of a shard of the new stream. The mapping must forget it before
 * it is listed again. */
static int is_outdated(const lii_aws_shard *shard)
{
    return shard->is_finished && shard->created_ms > 0 && shard->created_ms < shard->source->created_ms;
}

/* This happens only when the mapping asks for its lanes, because until then it may still use the IDs that it was
 * given. */
void lii_shards_forget_locked(lii_shard_source *s)
{
    lii_aws_shard **link = &s->first;
    lii_aws_shard *shard;

    while ((shard = *link) != NULL) {
        if ((shard->is_gone || is_outdated(shard)) && shard->is_stopped && !shard->is_busy) {
            if (!shard->is_gone)
                lii_shards_list_locked(s);
            *link = shard->next;
            lii_shard_free_locked(shard);
        } else {
            link = &shard->next;
        }
    }
    s->last = link;
    s->found = NULL;
}

static li_status add_locked(lii_shard_source *s, const lii_aws_shard *found)
{
    lii_aws_shard *shard = lii_shards_find_locked(s, lii_slice(found->id, LI_Z));

    if (!shard) {
        shard = lii_alloc(s->allocator, sizeof *shard);
        if (!shard)
            return LI_E_NOMEM;
        memcpy(shard, found, sizeof *shard);
        lii_shard_begin(s, shard);
        *s->last = shard;
        s->last = &shard->next;
        s->has_changed = 1;
    }
    shard->is_listed = 1;
    shard->is_closed = found->is_closed;
    return LI_OK;
}

static void read_retention_locked(lii_shard_source *s, lii_json_value answer)
{
    lii_json_value summary = lii_json_get(answer, "StreamDescriptionSummary", LI_Z);
    int64_t hours = 0;

    lii_json_i64(lii_json_get(summary, "RetentionPeriodHours", LI_Z), &hours);
    if (hours > 0)
        s->retention_ms = (uint64_t)hours * 3600000;
}

static li_status take_answer_locked(lii_shard_source *s)
{
    const lii_buf *text = &s->listing.answer;
    uint32_t page = lii_crc32(s->page.data, s->page.len);
    li_status status = LI_OK;
    lii_json_value answer;
    lii_aws_shard found;
    uint64_t created_ms;
    size_t at = 0;

    if (lii_json_check(text->data, text->len, LII_JSON_DEPTH, NULL) != 0)
        return LI_E_JSON;
    answer = lii_json_root(text->data, text->len);
    read_retention_locked(s, answer);
    created_ms = s->service->created_ms(answer);
    if (created_ms > s->created_ms)
        s->created_ms = created_ms;
    while (status == LI_OK && s->listing.action == s->service->list) {
        memset(&found, 0, sizeof found);
        if (!s->service->next_shard(s, answer, &at, &found))
            break;
        if (found.id[0]) /* ShardId is optional in DynamoDB's model */
            status = add_locked(s, &found);
    }
    if (status == LI_OK && s->page.len > 0 && lii_crc32(s->page.data, s->page.len) == page)
        return LI_E_JSON; /* the same page would be requested for ever, without a pause */
    return status;
}

static int has_child(lii_aws_shard *shard)
{
    const lii_aws_shard *other;

    for (other = shard->source->first; other && !shard->has_child; other = other->next)
        shard->has_child = strcmp(other->parents[0], shard->id) == 0 || strcmp(other->parents[1], shard->id) == 0;
    return shard->has_child;
}

/* Applies a complete list, and returns 1 if it lags. A shard expires with its last record. If the service does not find
 * a shard and a later list lacks it too, the shard ends so that its children can start. An empty list proves
 * nothing. */
static int end_list_locked(lii_shard_source *s)
{
    lii_aws_shard *shard = s->first;
    int is_lagging = 0;

    while (shard && !shard->is_listed)
        shard = shard->next;
    if (!shard)
        return 1;
    for (shard = s->first; shard; shard = shard->next) {
        shard->is_gone = !shard->is_listed;
        if (shard->is_gone && shard->presence == LII_SHARD_MISSING_BEFORE_LIST && !shard->is_ended) {
            lii_host_report(s->host, LI_SOURCE_SKIPPED, shard->id, 0,
                            "the shard no longer exists, and any unread records in it are lost");
            shard->is_ended = 1;
            shard->trouble = LI_OK;
            lii_aws_tell(s->host, &s->health, &shard->failure, &shard->request, LI_OK);
        }
        if (shard->is_gone || is_outdated(shard))
            s->has_changed = 1;
        if (is_outdated(shard) || (shard->is_ended && !shard->is_gone && !has_child(shard)))
            is_lagging = 1;
    }
    s->is_listed = 1;
    return is_lagging;
}

/* ---- requests */

static int prepare(lii_aws_request *r)
{
    lii_shard_source *s = r->user;
    lii_aws_shard *shard;

    pthread_mutex_lock(&s->lock);
    if (!s->is_listing && s->page.len == 0) {
        if (s->service->summary)
            r->action = s->service->summary;
        else
            r->action = s->service->list;
        s->is_list_wanted = 0;
        for (shard = s->first; shard; shard = shard->next) {
            shard->is_listed = 0;
            if (shard->presence == LII_SHARD_MISSING)
                shard->presence = LII_SHARD_MISSING_BEFORE_LIST;
        }
    }
    s->is_listing = 1;
    lii_buf_clear(&r->body);
    s->service->ask_list(s, &r->body);
    pthread_mutex_unlock(&s->lock);
    return 1;
}

/* A stream can be read without its creation time. Only an error that the list would not report in the same way is worth
 * a line of its own. */
static void end_summary_locked(lii_shard_source *s, li_status status)
{
    char text[LII_AWS_TEXT];
    uint32_t key = 0;

    if (status != LI_OK && status != LI_E_NOT_FOUND && s->listing.http)
        key = lii_aws_failure_key(&s->listing, status);
    if (key != 0 && key != s->summary_failure) {
        lii_aws_describe(&s->listing, status, text);
        lii_shard_log(s, "cannot check whether the stream has been created again", text);
    }
    s->summary_failure = key;
    s->is_summary_throttled = status == LI_E_THROTTLED;
    s->listing.action = s->service->list;
}

/* A transient error keeps the page token, so that a long list gets through a rate limit. After any other error the list
 * starts again. */
static void end_locked(lii_shard_source *s, li_status status)
{
    int is_retry = status != LI_OK || end_list_locked(s) || s->is_summary_throttled;
    uint64_t now_ms = lii_aws_now_ms();
    uint64_t most_ms = status == LI_OK ? REFRESH_MS : FAILED_MOST_MS;

    if (status != LI_E_THROTTLED && status != LI_E_IO && status != LI_E_TIMEOUT)
        lii_buf_clear(&s->page);
    if (is_retry)
        s->list_ms = now_ms + lii_backoff(RETRY_MS, most_ms, s->n_retries);
    else
        s->list_ms = now_ms + REFRESH_MS;
    s->earliest_ms = status == LI_OK ? now_ms + RETRY_MS : s->list_ms;
    s->n_retries = is_retry ? s->n_retries + 1 : 0;
    s->n_lists++;
    s->trouble = status;
    lii_aws_tell(s->host, &s->health, &s->failure, &s->listing, status);
    if (status == LI_OK && s->has_changed && s->is_listed) {
        s->has_changed = 0;
        s->host->post_event(s->host->host, LI_SOURCE_LANES, NULL, 0);
    }
    pthread_cond_broadcast(&s->news);
}

static void listed(lii_aws_request *r)
{
    lii_shard_source *s = r->user;
    int is_open;
    int is_summary = r->action == s->service->summary;
    li_status status;

    pthread_mutex_lock(&s->lock);
    is_open = s->host && r->status != LI_E_CANCELLED;
    if (is_open && r->status == LI_OK)
        status = take_answer_locked(s);
    else
        status = r->status;
    if (is_open && (is_summary || (status == LI_OK && s->page.len > 0))) {
        if (is_summary)
            end_summary_locked(s, status);
        lii_aws_send(r, 0);
        pthread_mutex_unlock(&s->lock);
        return;
    }
    s->is_listing = s->is_scheduled = 0;
    if (is_open) {
        end_locked(s, status);
        schedule_locked(s);
    }
    lii_shard_source_release_locked(s);
}

void lii_shards_list_begin(lii_shard_source *s)
{
    s->is_paused = 1;
    lii_aws_request_begin(&s->listing, s->endpoint, s->region);
    s->listing.type = s->service->type;
    s->listing.is_poll = 1;
    s->listing.prepare = prepare;
    s->listing.done = listed;
    s->listing.user = s;
}
