/* sqs.c - receives the messages of an SQS queue with long polls, and only as many as the mapping has capacity for
 * (ESM-72..78, 90..94, 265). */
#include "connector/aws/sqs.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/empty_methods.h"
#include "base/private/engine.h"
#include "base/random.h"
#include "connector/access/incident.h"
#include "json/scan.h"
#include "json/write.h"

enum { WAIT_S = 20, VISIBILITY_MS = 30000, OPEN_MS = 3000, IDLE_BUFFER_MOST = 65536 };

static void release_reception(const lii_sqs_source *s, lii_sqs_reception *all)
{
    if (--all->refs > 0)
        return;
    for (size_t i = 0; i < all->n; i++)
        lii_free(s->allocator, all->messages[i].text);
    lii_free(s->allocator, all);
}

void lii_sqs_release_locked(lii_sqs_source *s)
{
    int is_last = --s->refs == 0;
    size_t i;

    pthread_mutex_unlock(&s->lock);
    if (!is_last)
        return;
    lii_sqs_changes_end(s);
    lii_aws_request_end(&s->setup);
    lii_aws_request_end(&s->depth.request);
    for (i = 0; i < LII_SQS_REQUESTS; i++)
        lii_aws_request_end(&s->receives[i].request);
    lii_buf_fini(&s->url);
    pthread_cond_destroy(&s->known);
    pthread_mutex_destroy(&s->lock);
    lii_free(s->allocator, s);
}

static void tell_locked(const lii_sqs_source *s)
{
    if (s->host)
        s->host->post_event(s->host->host, LI_SOURCE_READY, NULL, 0);
}

/* ---- the queue's visibility timeout. AWS's managed policy does not allow GetQueueUrl, so the URL is built from the
 * ARN. It is requested only if a configured endpoint, which may be a stand-in with URLs of another form, does not know
 * that URL, or if a consumer names the queue without its account. */

static void ask_locked(lii_sqs_source *s)
{
    lii_json_writer w;

    lii_buf_clear(&s->setup.body);
    lii_json_begin(&w, &s->setup.body);
    lii_json_open(&w, '{');
    if (s->needs_url) {
        s->setup.action = "AmazonSQS.GetQueueUrl";
        lii_json_member_string(&w, "QueueName", s->name, LI_Z);
        if (s->account[0])
            lii_json_member_string(&w, "QueueOwnerAWSAccountId", s->account, LI_Z);
    } else {
        s->setup.action = "AmazonSQS.GetQueueAttributes";
        lii_json_member_string(&w, "QueueUrl", s->url.data, s->url.len);
        lii_buf_add_z(&s->setup.body, ",\"AttributeNames\":[\"VisibilityTimeout\",");
        lii_sqs_depth_add_names(&s->setup.body);
    }
    lii_json_close(&w, '}');
    lii_aws_send(&s->setup, 0);
}

static void take_setup_locked(lii_sqs_source *s)
{
    const lii_buf *answer = &s->setup.answer;
    lii_json_value all, text;
    char seconds[24] = "";

    if (lii_json_check(answer->data, answer->len, LII_JSON_DEPTH, NULL) != 0) {
        s->trouble = LI_E_JSON;
        return;
    }
    all = lii_json_root(answer->data, answer->len);
    if (!s->needs_url) {
        lii_json_text(lii_json_get(lii_json_get(all, "Attributes", LI_Z), "VisibilityTimeout", LI_Z), seconds,
                      sizeof seconds - 1);
        if (seconds[0])
            s->visibility_ms = strtoull(seconds, NULL, 10) * 1000;
        else
            s->visibility_ms = VISIBILITY_MS;
        s->is_known = 1;
        lii_sqs_depth_read_locked(s, answer);
        lii_sqs_check_redrive_locked(s);
        if (s->host && !s->consumer) /* a consumer extends it */
            s->host->hides(s->host->host, s->visibility_ms);
        return;
    }
    text = lii_json_get(all, "QueueUrl", LI_Z);
    if (text.type != LII_JSON_STRING || text.len < 3)
        s->trouble = LI_E_NOT_FOUND;
    else if (lii_buf_reserve(&s->url, text.len) != LI_OK)
        s->trouble = LI_E_NOMEM;
    else
        s->url.len = lii_json_text(text, s->url.data, text.len);
}

static void setup_done(lii_aws_request *r)
{
    lii_sqs_source *s = r->user;
    int was_url, was_fallback;

    pthread_mutex_lock(&s->lock);
    was_url = s->needs_url;
    was_fallback = was_url && s->account[0];
    if (r->status == LI_OK)
        take_setup_locked(s);
    else
        s->trouble = was_fallback ? LI_E_NOT_FOUND : r->status;
    s->needs_url = !was_url && s->endpoint->uri && !s->has_asked_url && r->status == LI_E_NOT_FOUND;
    s->has_asked_url = was_url && s->trouble == LI_OK;
    if (s->needs_url)
        s->trouble = LI_OK;
    if (s->host && s->trouble == LI_OK && !s->is_known) {
        ask_locked(s);
        pthread_mutex_unlock(&s->lock);
        return;
    }
    s->is_asking = 0;
    s->needs_url = !s->account[0];
    if (was_fallback && s->trouble != LI_OK) { /* the missing queue is the cause, whatever GetQueueUrl says */
        r->action = "AmazonSQS.GetQueueAttributes";
        r->http = 400;
        snprintf(r->code, sizeof r->code, "QueueDoesNotExist");
        snprintf(r->message, sizeof r->message, "The specified queue does not exist.");
    }
    lii_aws_tell(s->host, &s->health, &s->failure, r, s->trouble);
    pthread_cond_broadcast(&s->known);
    tell_locked(s);
    lii_sqs_release_locked(s);
}

/* ---- receiving */

static void name_attempt(lii_sqs_receive *x)
{
    lii_random random;
    li_id id;

    lii_random_seed(&random, lii_random_system_seed());
    lii_random_id(&random, &id);
    li_id_format(&id, x->attempt);
}

static void receive_locked(lii_sqs_source *s, lii_sqs_receive *x, size_t max)
{
    lii_json_writer w;

    if (s->is_fifo && !x->attempt[0])
        name_attempt(x);
    lii_buf_clear(&x->request.body);
    lii_json_begin(&w, &x->request.body);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "QueueUrl", s->url.data, s->url.len);
    lii_json_member_u64(&w, "MaxNumberOfMessages", max);
    lii_json_member_u64(&w, "WaitTimeSeconds", WAIT_S);
    if (s->override_ms)
        lii_json_member_u64(&w, "VisibilityTimeout", s->override_ms / 1000);
    lii_json_key(&w, "AttributeNames"); /* older servers do not know MessageSystemAttributeNames */
    lii_json_raw(&w, "[\"All\"]", 7);
    lii_json_member_raw(&w, "MessageSystemAttributeNames", "[\"All\"]", 7);
    lii_json_member_raw(&w, "MessageAttributeNames", "[\"All\"]", 7);
    if (s->is_fifo)
        lii_json_member_string(&w, "ReceiveRequestAttemptId", x->attempt, LI_Z);
    lii_json_close(&w, '}');
    x->hidden_ms = s->override_ms ? s->override_ms : s->visibility_ms;
    x->asked = max;
    x->sent_ms = lii_aws_now_ms();
    s->n_asked += max;
    s->n_receives++;
    s->refs++;
    lii_aws_send(&x->request, 0);
}

/* Returns an idle receive, or NULL. It prefers one whose response was lost, so that its attempt ID is retried. */
static lii_sqs_receive *idle_receive(lii_sqs_source *s)
{
    lii_sqs_receive *idle = NULL;
    size_t i;

    for (i = 0; i < LII_SQS_REQUESTS; i++)
        if (s->receives[i].asked == 0 && (!idle || (s->receives[i].attempt[0] && !idle->attempt[0])))
            idle = &s->receives[i];
    return idle;
}

/* For a mapping, the messages of a FIFO queue that come together are one batch of at most max. A consumer's room grows
 * by single messages, and each request costs money, so it asks for fewer than ten only while no receive is open, and never
 * while it receives ahead. */
static void poll_locked(lii_sqs_source *s, size_t max, size_t wanted)
{
    int is_one_batch = s->is_fifo && !s->consumer;
    size_t most = is_one_batch && max < LII_SQS_AT_ONCE ? max : LII_SQS_AT_ONCE;
    size_t n_affordable = LII_SQS_AT_ONCE + s->budget / (s->message_size + 1);
    size_t n_ahead = lii_sqs_count_ahead_locked(s);

    wanted += n_ahead;
    if (s->budget > 0 && wanted > n_affordable)
        wanted = n_affordable;
    while (s->n_receives < s->most_receives && s->n_asked + s->n_waiting < wanted) {
        size_t lack = n_ahead > 0 ? most : wanted - s->n_asked - s->n_waiting;

        if (s->consumer && lack < most && s->n_receives > 0)
            return;
        receive_locked(s, idle_receive(s), lack < most ? lack : most);
    }
}

static uint64_t no_time(void *host)
{
    (void)host;
    return 0;
}

/* Stands in for the host of a closed source. */
static const li_source_host nobody = { .size = sizeof nobody, .source_arn = "", .region = "", .now_ms = no_time };

static int has_successor(const lii_sqs_reception *all, size_t i)
{
    for (size_t k = i + 1; k < all->n; k++)
        if (lii_slice_equal(all->messages[k].group, all->messages[i].group))
            return 1;
    return 0;
}

/* Adds the messages of a response to the unfetched ones, and returns their number. */
static size_t take_answer_locked(lii_sqs_source *s, const lii_buf *answer, uint64_t hidden_ms)
{
    const li_source_host *host = s->host ? s->host : &nobody;
    lii_sqs_reception *all = lii_calloc(s->allocator, 1, sizeof *all);
    uint64_t now_ms = host->now_ms(host->host);
    uint64_t margin_ms = hidden_ms / 20 < 1000 ? hidden_ms / 20 : 1000;
    size_t i;

    if (!all) {
        s->trouble = LI_E_NOMEM;
        return 0;
    }
    all->refs = 1;
    s->depth.polled_ms = lii_aws_now_ms();
    s->trouble = lii_sqs_parse(answer, host, s->allocator, all);
    for (i = 0; i < all->n; i++) {
        if (all->messages[i].sent_ms == 0)
            all->messages[i].sent_ms = now_ms;
        all->messages[i].until_ms = now_ms + hidden_ms - margin_ms;
        all->messages[i].valid_ms = lii_aws_now_ms() + hidden_ms;
    }
    if (s->trouble != LI_OK || all->n == 0) {
        release_reception(s, all);
        return 0;
    }
    for (i = 0; s->is_fifo && i < all->n; i++)
        all->messages[i].has_successor = has_successor(all, i);
    s->pace.is_hungry = 0;
    *s->last = all;
    s->last = &all->next;
    s->n_waiting += all->n;
    s->message_size = answer->len / all->n;
    s->depth.has_received = 1;
    return all->n;
}

void lii_sqs_return_unfetched_locked(lii_sqs_source *s)
{
    lii_sqs_reception *all;

    while ((all = s->first) != NULL) {
        s->first = all->next;
        for (; all->n_given < all->n; all->n_given++)
            lii_sqs_change_locked(s, &all->messages[all->n_given], 0, 0);
        release_reception(s, all);
    }
    s->last = &s->first;
    s->n_waiting = 0;
}

/* Returns the unfetched messages to the queue once no long poll is open. Each open poll would receive them again, and
 * so use up the maxReceiveCount of messages that no handler has seen. */
static void give_back_locked(lii_sqs_source *s)
{
    lii_sqs_hasten_deletes_locked(s);
    if (s->n_receives == 0)
        lii_sqs_return_unfetched_locked(s);
}

static int is_same(const lii_sqs_source *one, const lii_sqs_source *other)
{
    return one->endpoint == other->endpoint && strcmp(one->name, other->name) == 0 &&
           strcmp(one->account, other->account) == 0 && strcmp(one->setup.region, other->setup.region) == 0;
}

/* Hands the messages that a closed or stopped source has received to another source of the same queue, such as the one
 * that replaced it when the mapping was updated. Returning them to SQS would cost a receive, and could move them to the
 * dead-letter queue unprocessed. A FIFO source gets them only if they fit into one of its batches, which keeps each
 * message group in order. Returns 0 if no source took them. */
static int pass_on(const lii_sqs_source *s, const lii_sqs_receive *x)
{
    lii_aws_readers *readers = lii_aws_readers_of(s->endpoint->client);
    lii_sqs_source *other;
    int is_passed = 0;

    pthread_mutex_lock(&readers->lock);
    for (other = readers->first; other && !is_passed; other = other->next_open) {
        if (other == s || !is_same(other, s))
            continue;
        pthread_mutex_lock(&other->lock);
        is_passed = other->host && !other->is_stopped && (!s->is_fifo || x->asked <= other->most);
        if (is_passed && take_answer_locked(other, &x->request.answer, x->hidden_ms) > 0)
            tell_locked(other);
        pthread_mutex_unlock(&other->lock);
    }
    pthread_mutex_unlock(&readers->lock);
    return is_passed;
}

static int is_left(lii_sqs_source *s)
{
    int is;

    pthread_mutex_lock(&s->lock);
    is = !s->host || s->is_stopped;
    pthread_mutex_unlock(&s->lock);
    return is;
}

/* SQS goes on with a long poll whose connection is closed, and assigns messages to it. Its wait has begun
 * a little after sent_ms. */
static void note_cancelled_locked(lii_sqs_source *s, const lii_sqs_receive *x)
{
    uint64_t end_ms = x->sent_ms + (WAIT_S + 1) * UINT64_C(1000);

    if (end_ms > s->cancelled_until_ms)
        s->cancelled_until_ms = end_ms;
}

static void received(lii_aws_request *r)
{
    lii_sqs_receive *x = r->user;
    lii_sqs_source *s = x->source;
    int is_passed = r->status == LI_OK && is_left(s) && pass_on(s, x);
    size_t n = 0;

    pthread_mutex_lock(&s->lock);
    s->trouble = r->status == LI_E_TIMEOUT ? LI_OK : r->status;
    if (r->status == LI_OK)
        x->attempt[0] = '\0';
    if (r->status == LI_OK && !is_passed)
        n = take_answer_locked(s, &r->answer, x->hidden_ms);
    if (r->status == LI_E_CANCELLED)
        note_cancelled_locked(s, x);
    s->n_receives--;
    if (s->n_receives == 0)
        lii_sqs_return_put_off_locked(s);
    if (!s->host || s->is_stopped)
        give_back_locked(s);
    lii_aws_tell(s->host, &s->health, &s->failure, r, r->status == LI_E_TIMEOUT ? r->status : s->trouble);
    lii_sqs_adapt_receives_locked(s, x, n);
    s->n_asked -= x->asked;
    x->asked = 0;
    pthread_cond_broadcast(&s->known);
    if (r->answer.cap > IDLE_BUFFER_MOST)
        lii_free(r->answer.allocator, lii_buf_take(&r->answer, &n));
    tell_locked(s);
    lii_sqs_release_locked(s);
}

/* ---- the source */

static li_status wait_for_queue(lii_sqs_source *s, li_error *err)
{
    uint64_t end_ms = lii_aws_real_ms() + OPEN_MS;
    char advice[64 + sizeof s->setup.region] = "";

    while (s->is_asking && lii_aws_wait(s->endpoint, &s->known, &s->lock, end_ms))
        ;
    if (s->trouble != LI_E_NOT_FOUND)
        return LI_OK;
    if (!s->endpoint->uri)
        snprintf(advice, sizeof advice, " (Check the ARN's name, account and region, %s.)", s->setup.region);
    return lii_fail(
        err, LI_E_INVALID, LI_DETAIL_MAPPING_SOURCE, s->name, LI_Z,
        "Error occurred while ReceiveMessage. SQS Error Code: AWS.SimpleQueueService.NonExistentQueue. SQS Error Message: "
        "The specified queue does not exist.%s",
        advice);
}

static void sqs_close(void *self);

static void leave(const lii_sqs_source *s, lii_aws_readers *readers)
{
    lii_sqs_source **link = &readers->first;

    while (*link && *link != s)
        link = &(*link)->next_open;
    if (*link)
        *link = s->next_open;
}

/* Somebody who makes a mapping is told when there is no such queue. One of the store has no err, and nobody who
 * waits. li_consume never waits for a server. */
static li_status sqs_open(void *self, const li_source_host *host, li_error *err)
{
    lii_sqs_source *s = self;
    lii_aws_readers *readers = lii_aws_readers_of(s->endpoint->client);
    li_status status = lii_host_check(host, err);

    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&readers->lock);
    leave(s, readers);
    s->next_open = readers->first;
    readers->first = s;
    pthread_mutex_unlock(&readers->lock);
    pthread_mutex_lock(&s->lock);
    s->host = host;
    s->trouble = LI_OK;
    if (!s->is_known && !s->is_asking) {
        s->is_asking = 1;
        s->refs++;
        ask_locked(s);
    }
    if (s->consumer)
        lii_sqs_letters_check(s->consumer);
    else if (err)
        status = wait_for_queue(s, err);
    pthread_mutex_unlock(&s->lock);
    if (status != LI_OK)
        sqs_close(s);
    return status;
}

/* Receives in flight are not cancelled. A server that misses the disconnect would still assign new messages to them,
 * and those would stay invisible until their visibility timeout. */
static void sqs_close(void *self)
{
    lii_sqs_source *s = self;
    lii_aws_readers *readers = lii_aws_readers_of(s->endpoint->client);

    pthread_mutex_lock(&readers->lock);
    leave(s, readers);
    pthread_mutex_unlock(&readers->lock);
    pthread_mutex_lock(&s->lock);
    s->host = NULL;
    if (s->is_asking)
        lii_aws_cancel(&s->setup);
    if (s->depth.is_asking)
        lii_aws_cancel(&s->depth.request);
    give_back_locked(s);
    pthread_mutex_unlock(&s->lock);
}

/* Until the next fetch, arriving messages go to another source (pass_on) or back to the queue (ESM-24). */
static void sqs_stop(void *self, const li_source_lane *lane)
{
    lii_sqs_source *s = self;

    (void)lane;
    pthread_mutex_lock(&s->lock);
    s->is_stopped = 1;
    give_back_locked(s);
    pthread_mutex_unlock(&s->lock);
}

static void sqs_free(void *self)
{
    lii_sqs_source *s = self;

    if (s->consumer) {
        lii_sqs_consumer_release(s->consumer);
        return;
    }
    pthread_mutex_lock(&s->lock);
    lii_sqs_release_locked(s);
}

static li_status sqs_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    *n = 1;
    if (max > 0) {
        memset(lanes, 0, sizeof *lanes);
        lanes->size = sizeof *lanes;
        lanes->id = lii_slice(((const lii_sqs_source *)self)->name, LI_Z);
    }
    return LI_OK;
}

static void give_item(const lii_sqs_source *s, li_item *item, lii_sqs_received *m)
{
    memset(item, 0, sizeof *item);
    item->identifier = m->id;
    if (s->is_fifo) /* the groups of a standard queue have no order */
        item->group = m->group;
    item->trace = m->trace;
    item->arrival_ms = m->sent_ms;
    item->lease_until_ms = m->until_ms;
    item->data = m->body.ptr;
    item->data_len = m->body.len;
    item->internal = m;
}

static li_status sqs_read_record(void *self, const li_item *item, li_batch_record *record, li_record_taker take,
                                 void *user)
{
    const lii_sqs_received *m = item->internal;

    if (m->sequence.len > 0)
        record->position = m->sequence;
    return lii_sqs_read(self, item, record, take, user);
}

/* Returns the first reception with unfetched messages. It discards those whose visibility timeout has expired, because
 * SQS delivers them again. */
static lii_sqs_reception *first_locked(lii_sqs_source *s)
{
    uint64_t now_ms = s->host->now_ms(s->host->host);
    lii_sqs_reception *all;

    while ((all = s->first) != NULL && all->messages[all->n_given].until_ms <= now_ms) {
        s->first = all->next;
        s->n_waiting -= all->n - all->n_given;
        release_reception(s, all);
    }
    if (!all)
        s->last = &s->first;
    return all;
}

/* A mapping that extends its messages needs them hidden only until its next extension, and not for a whole batch. That is
 * safe only once it is known to have the permission. */
static uint64_t choose_hold_locked(const lii_sqs_source *s, uint64_t batch_ms)
{
    uint64_t short_ms = s->renewed_ms - LII_SQS_LONGER_MS;
    int is_extended = s->may_extend && s->renewed_ms > LII_SQS_LONGER_MS;

    return is_extended && short_ms < batch_ms ? short_ms : batch_ms;
}

/* Under the same condition, a long visibility timeout is replaced too, so that the messages return soon after a kill. */
static uint64_t choose_override_locked(const lii_sqs_source *s, uint64_t hold_ms)
{
    uint64_t own_ms = hold_ms + LII_SQS_LONGER_MS;
    int is_too_short = s->visibility_ms < hold_ms;
    int is_too_long = s->is_renewed && s->may_extend && s->visibility_ms > own_ms;

    return is_too_short || is_too_long ? own_ms : 0;
}

static li_status sqs_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    lii_sqs_source *s = self;
    lii_sqs_reception *all;
    li_status status;

    (void)lane;
    (void)wait_ms;
    pthread_mutex_lock(&s->lock);
    s->is_stopped = 0;
    s->most = fetch->max;
    s->pace.hold_ms = choose_hold_locked(s, fetch->hold_ms);
    s->override_ms = choose_override_locked(s, s->pace.hold_ms);
    all = first_locked(s);
    s->pace.is_hungry = !all;
    lii_sqs_hasten_deletes_locked(s);
    status = all ? LI_OK : s->trouble;
    if (status == LI_E_THROTTLED) /* the mapping backs off, and lii_aws_tell decides about its health */
        status = LI_E_BUSY;
    s->trouble = LI_OK;
    for (; all && fetch->n < fetch->max && all->n_given < all->n; all->n_given++)
        give_item(s, &fetch->items[fetch->n++], &all->messages[all->n_given]);
    if (all && fetch->n > 0) {
        fetch->internal = all;
        all->refs++;
        s->n_waiting -= fetch->n;
        if (all->n_given == all->n) {
            s->first = all->next;
            if (!s->first)
                s->last = &s->first;
            release_reception(s, all);
        }
        if (s->consumer && s->failure.first_ms == 0)
            poll_locked(s, fetch->max, fetch->wanted > fetch->n ? fetch->wanted - fetch->n : 0);
    } else if (status == LI_OK && fetch->max > 0) {
        if (!s->is_known && !s->is_asking) {
            s->is_asking = 1;
            s->refs++;
            ask_locked(s);
        } else if (s->is_known) {
            poll_locked(s, fetch->max, fetch->wanted);
        }
    }
    pthread_mutex_unlock(&s->lock);
    return status;
}

static void sqs_release(void *self, li_fetch *fetch)
{
    lii_sqs_source *s = self;

    pthread_mutex_lock(&s->lock);
    for (size_t i = 0; fetch->internal && i < fetch->n; i++) {
        lii_sqs_received *m = fetch->items[i].internal;

        lii_free(s->allocator, m->text);
        m->text = NULL;
    }
    if (fetch->internal)
        release_reception(s, fetch->internal);
    fetch->internal = NULL;
    pthread_mutex_unlock(&s->lock);
}

/* Only queues the deletions or visibility changes. If one of them fails, SQS delivers the message again. LI_SETTLE_DROP
 * deletes too, because SQS has no other way to drop a message. */
static li_status sqs_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how,
                            uint64_t delay_ms)
{
    lii_sqs_source *s = self;
    li_status status = LI_OK;
    size_t i;

    (void)lane;
    pthread_mutex_lock(&s->lock);
    for (i = 0; status == LI_OK && i < n; i++)
        status = lii_sqs_change_locked(s, items[i]->internal, how != LI_SETTLE_RETRY, delay_ms);
    pthread_mutex_unlock(&s->lock);
    return status;
}

/* Returns 0 (fetch now), unless no message is buffered and a request is in flight. */
static uint64_t sqs_next_ready_ms(void *self, const li_source_lane *lane)
{
    lii_sqs_source *s = self;
    uint64_t ready;

    (void)lane;
    pthread_mutex_lock(&s->lock);
    if (!s->first && (s->n_receives > 0 || s->is_asking))
        ready = UINT64_MAX;
    else
        ready = 0;
    pthread_mutex_unlock(&s->lock);
    return ready;
}

/* A mapping asks for the backlog about once a second while its batches run, and may fetch nothing for that long. */
static void sqs_backlog(void *self, const li_source_lane *lane, li_source_backlog *backlog)
{
    lii_sqs_source *s = self;

    pthread_mutex_lock(&s->lock);
    if (s->renewed_ms > 0 && s->may_extend)
        lii_sqs_extend_unfetched_locked(s);
    pthread_mutex_unlock(&s->lock);
    lii_sqs_backlog(self, lane, backlog);
}

static const li_source_traits fifo_traits = { .size = sizeof fifo_traits,
                                              .fetch_max = LII_SQS_AT_ONCE,
                                              .window_from = LI_WINDOW_FROM_RECORD };

#define METHODS                                                                                                                      \
    .size = sizeof(li_source_ops), .version = 1, .name = "sqs", .open = sqs_open, .lanes = sqs_lanes, .start = lii_start_nothing,     \
    .fetch = sqs_fetch, .encoded_size = lii_sqs_encoded_size, .encode = lii_sqs_encode, .settle = sqs_settle,                         \
    .release = sqs_release, .next_ready_ms = sqs_next_ready_ms, .stop = sqs_stop, .close = sqs_close, .free = sqs_free,               \
    .data = &lii_sqs_data, .view = lii_sqs_view, .read = sqs_read_record, .backlog = sqs_backlog

#define STANDARD METHODS, .caps = LI_SOURCE_LEASED | LI_SOURCE_STOPS
#define FIFO METHODS, .caps = LI_SOURCE_LEASED | LI_SOURCE_GROUPS | LI_SOURCE_STOPS, .traits = &fifo_traits

static const li_source_ops standard = { STANDARD };
static const li_source_ops fifo = { FIFO };
static const li_source_ops renewed_standard = { STANDARD, .change = lii_sqs_change_held };
static const li_source_ops renewed_fifo = { FIFO, .change = lii_sqs_change_held };

static void begin(lii_sqs_source *s, const char *region)
{
    size_t i;

    lii_aws_request_begin(&s->setup, s->endpoint, region);
    s->setup.done = setup_done;
    s->setup.user = s;
    s->most_receives = 1;
    for (i = 0; i < LII_SQS_REQUESTS; i++) {
        lii_sqs_receive *x = &s->receives[i];

        lii_aws_request_begin(&x->request, s->endpoint, region);
        x->request.timeout_ms = (WAIT_S + 10) * 1000;
        x->request.action = "AmazonSQS.ReceiveMessage";
        x->request.is_poll = 1;
        x->request.done = received;
        x->request.user = x;
        x->source = s;
    }
    lii_sqs_changes_begin(s, region);
    lii_sqs_depth_begin(s, region);
}

li_status lii_sqs_source_make(const lii_aws_endpoint *endpoint, const lii_arn *arn, li_source *source)
{
    const li_allocator *allocator = lii_aws_allocator(endpoint->client);
    lii_sqs_source *s;
    char region[LII_AWS_REGION];

    if (arn->resource.len >= sizeof s->name || arn->account.len >= sizeof s->account)
        return LI_E_NOT_FOUND;
    s = lii_calloc(allocator, 1, sizeof *s);
    if (!s)
        return LI_E_NOMEM;
    s->allocator = allocator;
    s->endpoint = endpoint;
    s->refs = 1;
    s->max_requests = LII_SQS_MAPPING_REQUESTS;
    s->last = &s->first;
    pthread_mutex_init(&s->lock, NULL);
    pthread_cond_init(&s->known, NULL);
    lii_buf_init(&s->url, allocator);
    snprintf(s->name, sizeof s->name, "%.*s", (int)arn->resource.len, arn->resource.ptr);
    snprintf(s->account, sizeof s->account, "%.*s", (int)arn->account.len, arn->account.ptr);
    snprintf(region, sizeof region, "%.*s", (int)arn->region.len, arn->region.ptr);
    s->is_fifo = lii_is_fifo_name(arn->resource);
    begin(s, region);
    lii_aws_queue_url(&s->setup, arn, &s->url);
    if (s->url.status != LI_OK) {
        sqs_free(s);
        return LI_E_NOMEM;
    }
    s->is_renewed = endpoint->engine && li_private_engine_keeps_work(endpoint->engine);
    if (s->is_renewed)
        source->ops = s->is_fifo ? &renewed_fifo : &renewed_standard;
    else
        source->ops = s->is_fifo ? &fifo : &standard;
    source->self = s;
    return LI_OK;
}

li_source lii_sqs_source_adopt(lii_sqs_consumer *consumer)
{
    lii_sqs_source *s = consumer->source;

    s->consumer = consumer;
    s->is_renewed = 1;
    s->max_requests = LII_SQS_REQUESTS;
    s->needs_url = !s->account[0];
    return (li_source){ s->is_fifo ? &renewed_fifo : &renewed_standard, s };
}
