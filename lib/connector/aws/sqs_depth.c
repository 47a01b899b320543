/* sqs_depth.c - the number of messages in an SQS queue, for the mapping's lag. The first one comes with the visibility
 * timeout in sqs.c. Requests cost money, so later ones are rare, and an empty queue that is being polled needs none.
 * The queue's redrive policy comes with the same requests. */
#include "connector/aws/sqs.h"

#include <stdio.h>
#include <stdlib.h>

#include "connector/access/incident.h"
#include "json/scan.h"
#include "json/write.h"

enum { INTERVAL_MS = 15000, STALE_MS = 120000, RECEIVES_LEAST = 10 };

static int64_t count_of(lii_json_value attributes, const char *name)
{
    char digits[16] = "";

    lii_json_text(lii_json_get(attributes, name, LI_Z), digits, sizeof digits - 1);
    return digits[0] ? strtoll(digits, NULL, 10) : -1;
}

void lii_sqs_depth_add_names(lii_buf *body)
{
    lii_buf_add_z(body, "\"RedrivePolicy\",");
    lii_buf_add_z(body, "\"ApproximateNumberOfMessages\",\"ApproximateNumberOfMessagesNotVisible\"]");
}

/* The policy is JSON in a string, and its count is a number or a string. */
static uint64_t max_receives_of(lii_json_value attributes)
{
    char policy[1024] = "";
    lii_json_value count;

    lii_json_text(lii_json_get(attributes, "RedrivePolicy", LI_Z), policy, sizeof policy - 1);
    count = lii_json_get(lii_json_parse(policy, strlen(policy)), "maxReceiveCount", LI_Z);
    if (count.type == LII_JSON_NONE)
        return 0;
    return strtoull(count.type == LII_JSON_STRING ? count.ptr + 1 : count.ptr, NULL, 10);
}

void lii_sqs_depth_read_locked(lii_sqs_source *s, const lii_buf *response)
{
    lii_json_value attributes;
    int64_t n_visible, n_in_flight;

    if (lii_json_check(response->data, response->len, LII_JSON_DEPTH, NULL) != 0)
        return;
    attributes = lii_json_get(lii_json_root(response->data, response->len), "Attributes", LI_Z);
    s->max_receives = max_receives_of(attributes);
    n_visible = count_of(attributes, "ApproximateNumberOfMessages");
    n_in_flight = count_of(attributes, "ApproximateNumberOfMessagesNotVisible");
    if (n_visible < 0 || n_in_flight < 0)
        return;
    s->depth.n = n_visible + n_in_flight;
    s->depth.read_ms = lii_aws_now_ms();
}

/* A failure only lets the number become stale. The receives report the health of the queue. */
static void request_done(lii_aws_request *r)
{
    lii_sqs_source *s = r->user;

    pthread_mutex_lock(&s->lock);
    s->depth.is_asking = 0;
    if (r->status == LI_OK)
        lii_sqs_depth_read_locked(s, &r->answer);
    else
        s->depth.has_received = 1;
    lii_sqs_release_locked(s);
}

static void request_locked(lii_sqs_source *s, uint64_t now_ms)
{
    lii_buf *body = &s->depth.request.body;
    lii_json_writer w;

    lii_buf_clear(body);
    lii_json_begin(&w, body);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "QueueUrl", s->url.data, s->url.len);
    lii_buf_add_z(body, ",\"AttributeNames\":[");
    lii_sqs_depth_add_names(body);
    lii_buf_add_byte(body, '}');
    s->depth.asked_ms = now_ms;
    s->depth.has_received = 0;
    s->depth.is_asking = 1;
    s->refs++;
    lii_aws_send(&s->depth.request, 0);
}

static int64_t depth_locked(lii_sqs_source *s)
{
    uint64_t now_ms = lii_aws_now_ms();
    int is_polled = !s->is_stopped && s->failure.first_ms == 0 && now_ms < s->depth.polled_ms + STALE_MS;
    int may_have_filled = s->depth.has_received || s->depth.is_asking;

    if (s->depth.n < 0)
        return -1;
    if (s->depth.n == 0 && is_polled && !may_have_filled)
        return 0;
    if (!s->depth.is_asking && now_ms >= s->depth.asked_ms + INTERVAL_MS)
        request_locked(s, now_ms);
    if (now_ms >= s->depth.read_ms + STALE_MS || (s->depth.n == 0 && may_have_filled))
        return -1;
    return s->depth.n;
}

void lii_sqs_backlog(void *self, const li_source_lane *lane, li_source_backlog *backlog)
{
    lii_sqs_source *s = self;

    (void)lane;
    pthread_mutex_lock(&s->lock);
    backlog->n_records = depth_locked(s);
    if (backlog->size >= sizeof *backlog) /* an older core has a shorter struct */
        backlog->has_dead_letters = s->max_receives > 0;
    pthread_mutex_unlock(&s->lock);
}

/* Warns of a count that stops and crashes can use up. */
void lii_sqs_check_redrive_locked(const lii_sqs_source *s)
{
    char text[300];

    if (!s->host || s->max_receives == 0 || s->max_receives >= RECEIVES_LEAST)
        return;
    snprintf(text, sizeof text,
             "the queue's maxReceiveCount is %u, so a stop or a crash can move messages that have not run to its "
             "dead-letter queue; set it to %d or more",
             (unsigned)s->max_receives, RECEIVES_LEAST);
    lii_host_report(s->host, LI_SOURCE_WARNING, s->name, 1, text);
}

/* An operator may add or change the policy, so a later call gets a newer one. */
uint64_t lii_sqs_max_receives(void *self)
{
    lii_sqs_source *s = self;
    uint64_t now_ms = lii_aws_now_ms();
    uint64_t max;

    pthread_mutex_lock(&s->lock);
    if (!s->depth.is_asking && now_ms >= s->depth.asked_ms + INTERVAL_MS)
        request_locked(s, now_ms);
    max = s->max_receives;
    pthread_mutex_unlock(&s->lock);
    return max;
}

void lii_sqs_depth_begin(lii_sqs_source *s, const char *region)
{
    s->depth.n = -1;
    s->depth.asked_ms = s->depth.polled_ms = lii_aws_now_ms();
    lii_aws_request_begin(&s->depth.request, s->endpoint, region);
    s->depth.request.action = "AmazonSQS.GetQueueAttributes";
    s->depth.request.is_poll = 1;
    s->depth.request.done = request_done;
    s->depth.request.user = s;
}
