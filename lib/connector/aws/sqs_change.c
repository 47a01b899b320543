/* sqs_change.c - deletes messages and changes their visibility timeouts, in batch requests of up to ten entries. The
 * result of each entry is checked separately (ESM-77, 261). */
#include "base/backoff.h"
#include "connector/access/incident.h"
#include "connector/aws/sqs.h"

#include <stdio.h>

#include "json/scan.h"
#include "json/write.h"

enum { BACKOFF_MS = 200, BACKOFF_MOST_MS = 6400, DENIED_MS = 600000, MIN_TRYING_MS = 30000 };
enum { LOOK_MS = 5000, LAPSE_MARGIN_MS = 1000 };

static void end_changes(const lii_sqs_source *s, lii_sqs_changes *all)
{
    lii_sqs_change *c, *next;
    size_t i;

    for (c = all->first; c; c = next) {
        next = c->next;
        lii_free(s->allocator, c);
    }
    for (i = 0; i < LII_SQS_REQUESTS; i++)
        lii_aws_request_end(&all->sendings[i].request);
}

/* Moves up to ten pending changes into the request, and discards those that have expired. */
static void take_due(lii_sqs_sending *x)
{
    lii_sqs_changes *all = x->all;
    uint64_t now_ms = lii_aws_now_ms();
    lii_sqs_change **end = &x->sent;
    lii_sqs_change *c;
    int n = 0;

    all->n_called--;
    while (n < LII_SQS_AT_ONCE && (c = all->first) != NULL) {
        all->first = c->next;
        all->n--;
        if (all->n_to_group_end > 0)
            all->n_to_group_end--;
        c->next = NULL;
        if (c->until_ms <= now_ms) {
            lii_free(x->source->allocator, c);
            continue;
        }
        *end = c;
        end = &c->next;
        n++;
    }
    if (!all->first)
        all->last = &all->first;
}

static void set_state_locked(lii_sqs_sending *x, int32_t state)
{
    x->state = state;
    if (x->all->lingering == x)
        x->all->lingering = NULL;
}

/* A returned message stays hidden until our cancelled long polls have ended. Otherwise one of them would receive it,
 * which counts toward its maxReceiveCount, and hides it for a whole visibility timeout. */
static uint64_t least_delay_s_locked(const lii_sqs_source *s, uint64_t now_ms)
{
    return s->cancelled_until_ms > now_ms ? (s->cancelled_until_ms - now_ms + 999) / 1000 : 0;
}

static int prepare(lii_aws_request *r)
{
    lii_sqs_sending *x = r->user;
    lii_sqs_source *s = x->source;
    const lii_sqs_change *c;
    uint64_t least_s;
    lii_json_writer w;
    char id[12];
    int n = 0;

    pthread_mutex_lock(&s->lock);
    set_state_locked(x, LII_SQS_SENT);
    x->sent_ms = lii_aws_now_ms();
    least_s = least_delay_s_locked(s, x->sent_ms);
    take_due(x);
    lii_buf_clear(&r->body);
    lii_json_begin(&w, &r->body);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "QueueUrl", s->url.data, s->url.len);
    pthread_mutex_unlock(&s->lock);
    lii_json_key(&w, "Entries");
    lii_json_open(&w, '[');
    for (c = x->sent; c; c = c->next) {
        snprintf(id, sizeof id, "%d", n++);
        lii_json_open(&w, '{');
        lii_json_member_string(&w, "Id", id, LI_Z);
        lii_json_member_string(&w, "ReceiptHandle", c->receipt, c->len);
        if (!x->all->is_done)
            lii_json_member_u64(&w, "VisibilityTimeout", c->delay_s > least_s ? c->delay_s : least_s);
        lii_json_close(&w, '}');
    }
    lii_json_close(&w, ']');
    lii_json_close(&w, '}');
    return n > 0;
}

static int is_in(lii_json_value list, const char *id, lii_json_value *entry)
{
    size_t at = 0;

    while (list.type == LII_JSON_ARRAY && lii_json_next(list, &at, NULL, entry))
        if (lii_json_text_is(lii_json_get(*entry, "Id", LI_Z), id, LI_Z))
            return 1;
    return 0;
}

/* Whether the entry has succeeded, or never can. */
static int is_settled(lii_json_value answer, int n)
{
    lii_json_value entry;
    char id[12];

    snprintf(id, sizeof id, "%d", n);
    return is_in(lii_json_get(answer, "Successful", LI_Z), id, &entry) ||
           (is_in(lii_json_get(answer, "Failed", LI_Z), id, &entry) && lii_aws_is_entry_final(entry));
}

static void call_locked(lii_sqs_sending *x, uint64_t delay_ms)
{
    x->state = LII_SQS_CALLED;
    x->all->n_called++;
    x->source->refs++;
    lii_aws_send(&x->request, delay_ms);
}

static void hasten_locked(const lii_sqs_changes *all, uint64_t delay_ms)
{
    if (all->lingering)
        lii_aws_hasten(&all->lingering->request, lii_aws_now_ms() + delay_ms);
}

void lii_sqs_hasten_deletes_locked(lii_sqs_source *s)
{
    if (s->deletes.lingering)
        hasten_locked(&s->deletes, lii_sqs_linger_ms_locked(s));
}

/* Starts a request for each ten changes. The last request may wait for more deletions. */
static void call_more_locked(lii_sqs_changes *all)
{
    const lii_sqs_source *s = all->sendings[0].source;

    if (all->n >= all->n_called * LII_SQS_AT_ONCE) {
        hasten_locked(all, 0);
        all->lingering = NULL;
    }
    for (size_t i = 0; i < s->max_requests && all->n > all->n_called * LII_SQS_AT_ONCE; i++) {
        int may_linger = all->is_done && all->n < (all->n_called + 1) * LII_SQS_AT_ONCE;

        if (all->sendings[i].state != LII_SQS_IDLE)
            continue;
        if (may_linger)
            all->lingering = &all->sendings[i];
        call_locked(&all->sendings[i], may_linger ? lii_sqs_linger_ms_locked(s) : 0);
    }
}

/* Logs an entry that is not retried, unless the request had only optional extensions. */
static void warn_about_entry_locked(const lii_sqs_sending *x)
{
    const lii_sqs_change *needed = x->sent;
    char text[LII_AWS_TEXT];

    while (needed && needed->is_optional)
        needed = needed->next;
    if (!needed)
        return;
    lii_aws_describe(&x->request, LI_E_INVALID, text);
    lii_host_report(x->source->host, LI_SOURCE_WARNING, x->source->name, 1, text);
}

static int has_entry(lii_json_value answer, const char *list, lii_json_value *first)
{
    size_t at = 0;

    return lii_json_next(lii_json_get(answer, list, LI_Z), &at, NULL, first);
}

/* Returns the status of the first failed entry, or LI_OK if the queue works anyway. That includes an extension
 * which crosses the deletion of its message, or exceeds SQS's 12 hours. */
static li_status judge_entries_locked(lii_sqs_sending *x, lii_json_value answer)
{
    lii_json_value entry;
    li_status status;

    if (!has_entry(answer, "Failed", &entry))
        return LI_OK;
    status = lii_aws_judge_entry(&x->request, entry);
    if (status == LI_E_DENIED)
        return status;
    if (lii_aws_is_entry_final(entry)) {
        warn_about_entry_locked(x);
        status = x->source->is_renewed && !x->all->is_done ? LI_OK : LI_E_INVALID;
    }
    return has_entry(answer, "Successful", &entry) ? LI_OK : status;
}

/* Reports the outcome of the request and its entries.
 * Messages are rarely made visible again, so a successful deletion also ends a failure of that call once nothing is
 * left to retry. */
static void tell_locked(lii_sqs_sending *x, lii_json_value answer)
{
    lii_sqs_source *s = x->source;
    int has_entries = answer.type == LII_JSON_OBJECT;
    li_status status = x->request.status;

    if (status == LI_OK)
        status = has_entries ? judge_entries_locked(x, answer) : LI_E_JSON;
    if (!x->all->is_done && has_entries)
        s->may_extend = status != LI_E_DENIED;
    if (has_entries && status != LI_OK && status != LI_E_DENIED)
        lii_aws_tell_entries(s->host, &s->health, &x->all->failure, &x->request, status);
    else
        lii_aws_tell(s->host, &s->health, &x->all->failure, &x->request, status);
    if (status == LI_OK && s->returns.n == 0)
        lii_aws_tell(s->host, &s->health, &s->returns.failure, &x->request, LI_OK);
}

/* AWS's managed policy does not allow ChangeMessageVisibility. Without it, a message returns when its visibility
 * timeout ends, as in Lambda. */
static int is_return_denied_locked(lii_sqs_sending *x)
{
    lii_sqs_source *s = x->source;
    char text[400];

    if (x->all->is_done || !strstr(x->request.code, "AccessDenied"))
        return 0;
    snprintf(text, sizeof text,
             "AWS credentials lack the optional IAM action sqs:ChangeMessageVisibility, so unprocessed messages return "
             "to the queue %s only after its visibility timeout",
             s->name);
    if (s->consumer)
        lii_host_report(s->host, LI_SOURCE_WARNING, s->name, 1,
                        "AWS credentials lack the IAM action sqs:ChangeMessageVisibility, so slow and failed messages "
                        "are delivered again after the visibility timeout, even if the consumer still has them");
    else if (x->all->denied_until_ms == 0 && s->renewed_ms > 0)
        lii_host_report(
            s->host, LI_SOURCE_WARNING, s->name, 1,
            "AWS credentials lack the IAM action sqs:ChangeMessageVisibility, so the messages of a slow batch "
            "are delivered again after the visibility timeout, and a crash hides them until then");
    else if (x->all->denied_until_ms == 0)
        li_part_log(s->endpoint->engine, LI_LOG_INFO, text);
    s->may_extend = 0;
    x->all->denied_until_ms = lii_aws_now_ms() + DENIED_MS;
    return 1;
}

/* A failed entry is retried until its change expires (until_ms). SQS then delivers the message again, as a
 * duplicate. */
static void done(lii_aws_request *r)
{
    lii_sqs_sending *x = r->user;
    lii_sqs_source *s = x->source;
    lii_sqs_changes *all = x->all;
    lii_json_value answer = { NULL, 0, LII_JSON_NONE };
    lii_sqs_change *c, *next;
    lii_sqs_change *again = NULL;
    lii_sqs_change **end = &again;
    int is_given_up = r->status == LI_E_NOT_FOUND || r->status == LI_E_INVALID;
    int is_over = r->status == LI_E_CANCELLED && x->sent;
    int n = 0;

    if (r->status == LI_OK && lii_json_check(r->answer.data, r->answer.len, LII_JSON_DEPTH, NULL) == 0)
        answer = lii_json_root(r->answer.data, r->answer.len);
    pthread_mutex_lock(&s->lock);
    if (is_return_denied_locked(x))
        is_given_up = 1;
    else
        tell_locked(x, answer);
    for (c = x->sent; c; c = next) {
        next = c->next;
        c->next = NULL;
        if (is_given_up || is_settled(answer, n++)) {
            lii_free(s->allocator, c);
        } else {
            *end = c;
            end = &c->next;
            all->n++;
        }
    }
    x->sent = NULL;
    if (x->state == LII_SQS_CALLED) /* it was cancelled before it was sent */
        all->n_called--;
    set_state_locked(x, LII_SQS_IDLE);
    if (r->status == LI_OK)
        lii_sqs_note_trip_locked(s, x->sent_ms);
    x->failures = again ? x->failures + 1 : 0;
    if (again) {
        *end = all->first;
        if (!all->first)
            all->last = end;
        all->first = again;
        if (!is_over)
            call_locked(x, lii_backoff(BACKOFF_MS, BACKOFF_MOST_MS, x->failures - 1));
    }
    if (!is_over)
        call_more_locked(all);
    if (all->is_done && s->awaits_deletes && s->host) {
        s->awaits_deletes = 0;
        s->host->post_event(s->host->host, LI_SOURCE_READY, NULL, 0);
    }
    lii_sqs_release_locked(s);
}

static void add_change_locked(lii_sqs_changes *all, lii_sqs_change *c)
{
    c->next = NULL;
    *all->last = c;
    all->last = &c->next;
    all->n++;
    call_more_locked(all);
}

void lii_sqs_return_put_off_locked(lii_sqs_source *s)
{
    while (s->put_off) {
        lii_sqs_change *c = s->put_off;

        s->put_off = c->next;
        add_change_locked(&s->returns, c);
    }
}

int lii_sqs_has_settled(void *self)
{
    lii_sqs_source *s = self;
    int is_idle = 1;

    pthread_mutex_lock(&s->lock);
    for (size_t i = 0; is_idle && i < LII_SQS_REQUESTS; i++)
        is_idle = s->deletes.sendings[i].state == LII_SQS_IDLE;
    s->awaits_deletes = !is_idle;
    lii_sqs_hasten_deletes_locked(s);
    pthread_mutex_unlock(&s->lock);
    return is_idle;
}

li_status lii_sqs_change_locked(lii_sqs_source *s, const lii_sqs_received *m, int is_done, uint64_t delay_ms)
{
    lii_sqs_changes *all = is_done ? &s->deletes : &s->returns;
    lii_sqs_change *c;

    /* the message returns after its visibility timeout */
    if (m->receipt.len == 0 || all->denied_until_ms > lii_aws_now_ms())
        return LI_OK;
    c = lii_alloc(s->allocator, sizeof *c + m->receipt.len);
    if (!c)
        return LI_E_NOMEM;
    c->until_ms = m->valid_ms;
    c->delay_s = (uint32_t)(delay_ms / 1000);
    c->is_optional = delay_ms > 0 && !m->was_extended && m->valid_ms > lii_aws_now_ms() + delay_ms;
    c->len = m->receipt.len;
    memcpy(c->receipt, m->receipt.ptr, c->len);
    if (s->is_paused && s->n_receives > 0 && !is_done && delay_ms == 0) {
        c->next = s->put_off;
        s->put_off = c;
    } else {
        add_change_locked(all, c);
    }
    if (!m->has_successor)
        all->n_to_group_end = all->n;
    if (m->sqs.receive_count > 1) /* one of its neighbors may crash the process again */
        hasten_locked(all, 0);
    return LI_OK;
}

/* A message may be held for longer than its first visibility timeout. Even after a missed extension, the receipt is
 * worth trying, because it stays valid until somebody receives the message again. */
static li_status change_held_locked(lii_sqs_source *s, lii_sqs_received *m, int is_done, uint64_t delay_ms)
{
    uint64_t until_ms = lii_aws_now_ms() + (delay_ms > MIN_TRYING_MS ? delay_ms : MIN_TRYING_MS);
    li_status status;

    if (m->valid_ms < until_ms)
        m->valid_ms = until_ms;
    status = lii_sqs_change_locked(s, m, is_done, delay_ms);
    m->was_extended = 1;
    if (status == LI_OK && delay_ms > 0 && s->host)
        m->until_ms = s->host->now_ms(s->host->host) + delay_ms;
    return status;
}

/* Messages that were received ahead wait for long if the handler becomes slow. Returning them would count toward their
 * maxReceiveCount, so they get the same visibility timeouts as those that the mapping holds. */
void lii_sqs_extend_unfetched_locked(lii_sqs_source *s)
{
    uint64_t extended_ms = s->pace.hold_ms + LII_SQS_LONGER_MS;
    uint64_t now_ms;

    if (!s->first || !s->host || s->is_stopped)
        return;
    now_ms = s->host->now_ms(s->host->host);
    if (now_ms < s->pace.look_ms)
        return;
    s->pace.look_ms = now_ms + LOOK_MS;
    for (lii_sqs_reception *all = s->first; all; all = all->next) {
        uint64_t until_ms = all->messages[all->n_given].until_ms;
        int ends_soon = until_ms > now_ms && until_ms + LOOK_MS < now_ms + s->pace.hold_ms;
        int ends_late = all->was_seen && until_ms > now_ms + extended_ms + LOOK_MS;

        all->was_seen = 1;
        for (size_t i = all->n_given; i < all->n && (ends_soon || ends_late); i++)
            change_held_locked(s, &all->messages[i], 0, extended_ms);
    }
}

/* After a missed extension, the mapping returns all its waiting messages, which unfetched ones must not overtake. */
static int breaks_order_locked(const lii_sqs_source *s, const lii_sqs_received *returned)
{
    return s->is_fifo && s->host && returned->until_ms <= s->host->now_ms(s->host->host) + LAPSE_MARGIN_MS;
}

/* A mapping must know that its messages keep their first visibility timeout, so that it starts none after that. The request
 * is sent now and then all the same, in case the permission has been added. */
static int is_extension_denied_locked(const lii_sqs_source *s)
{
    return !s->consumer && s->returns.denied_until_ms != 0 && !s->may_extend;
}

/* Only a consumer follows its pace (sqs_pace.c), and only a mapping's li_fetch.hold_ms is that of a whole batch. */
li_status lii_sqs_change_held(void *self, const li_source_change *change)
{
    int is_done = change->kind == LI_SETTLE_DONE || change->kind == LI_SETTLE_DROP;
    lii_sqs_source *s = self;
    li_status status = LI_OK;

    pthread_mutex_lock(&s->lock);
    if (is_done && s->consumer)
        lii_sqs_note_finished_locked(s, change->n);
    if (change->kind == LI_SETTLE_EXTEND && !s->consumer)
        s->renewed_ms = change->delay_ms;
    for (size_t i = 0; status == LI_OK && i < change->n; i++) {
        lii_sqs_received *m = change->items[i]->internal;

        status = change_held_locked(s, m, is_done, change->delay_ms);
        if (change->kind == LI_SETTLE_RETRY && breaks_order_locked(s, m))
            lii_sqs_return_unfetched_locked(s);
    }
    if (change->kind == LI_SETTLE_EXTEND && is_extension_denied_locked(s))
        status = LI_E_NOTSUP;
    lii_sqs_hasten_deletes_locked(s);
    pthread_mutex_unlock(&s->lock);
    if (status == LI_OK)
        change->done(change->user, LI_OK, change->n);
    return status;
}

static void begin(lii_sqs_source *s, lii_sqs_changes *all, const char *action, const char *region, int is_done)
{
    size_t i;

    all->last = &all->first;
    all->is_done = is_done;
    for (i = 0; i < LII_SQS_REQUESTS; i++) {
        lii_sqs_sending *x = &all->sendings[i];

        lii_aws_request_begin(&x->request, s->endpoint, region);
        x->request.action = action;
        x->request.prepare = prepare;
        x->request.done = done;
        x->request.user = x;
        x->source = s;
        x->all = all;
    }
}

void lii_sqs_changes_begin(lii_sqs_source *s, const char *region)
{
    begin(s, &s->deletes, "AmazonSQS.DeleteMessageBatch", region, 1);
    begin(s, &s->returns, "AmazonSQS.ChangeMessageVisibilityBatch", region, 0);
}

void lii_sqs_changes_end(lii_sqs_source *s)
{
    end_changes(s, &s->deletes);
    end_changes(s, &s->returns);
}
