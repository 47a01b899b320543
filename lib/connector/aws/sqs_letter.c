/* sqs_letter.c - the destination of an SQS consumer's dead letters, which sqs_consumer.c creates. Their queue has the URL of
 * the source with another name. */
#include <stdio.h>

#include "base/letter.h"
#include "connector/access/incident.h"
#include "connector/aws/sqs.h"
#include "json/write.h"

enum { MAX_ATTRIBUTES = 10, TIMEOUT_MS = 15000 };

typedef struct letter {
    lii_aws_request request;
    li_record message;
    size_t n_own; /* the attributes that the message came with */
    li_destination_done done;
    void *user;
    char url[LII_AWS_URL];
} letter;

static void send_letter(letter *l)
{
    lii_buf_clear(&l->request.body);
    lii_aws_write_message(&l->message, lii_slice(l->url, LI_Z), &l->request.body);
    lii_aws_send(&l->request, 0);
}

static int has_message_id(const lii_buf *response)
{
    return lii_json_get(lii_json_parse(response->data, response->len), "MessageId", LI_Z).type == LII_JSON_STRING;
}

/* Our attributes can make a message too large, or have characters that SQS refuses. It is then sent without them. */
static void letter_sent(lii_aws_request *r)
{
    letter *l = r->user;
    li_status status = r->status;
    char text[LII_AWS_TEXT];

    if (status == LI_E_INVALID && l->message.n_attributes > l->n_own) {
        l->message.n_attributes = l->n_own;
        send_letter(l);
        return;
    }
    if (status == LI_OK && !has_message_id(&r->answer))
        status = LI_E_JSON;
    if (status != LI_OK && l->message.error) {
        lii_aws_describe(r, status, text);
        snprintf(l->message.error, l->message.error_size, "%s", text);
    }
    l->done(l->user, status);
    lii_aws_request_end(r);
    lii_free(&lii_malloc_allocator, l);
}

static void write_url(const lii_sqs_consumer *consumer, char url[LII_AWS_URL])
{
    lii_sqs_source *s = consumer->source;
    size_t len;

    pthread_mutex_lock(&s->lock);
    len = s->url.len;
    while (len > 0 && s->url.data[len - 1] != '/')
        len--;
    snprintf(url, LII_AWS_URL, "%.*s%s", (int)len, s->url.data, consumer->dead_letters);
    pthread_mutex_unlock(&s->lock);
}

/* A FIFO queue requires a group, and a standard queue refuses a deduplication ID. */
static li_record message_of(const li_record *record, int is_fifo)
{
    li_record message = *record;

    message.kind = LI_RECORD_MESSAGE;
    if (message.n_attributes > MAX_ATTRIBUTES)
        message.n_attributes = MAX_ATTRIBUTES;
    if (!is_fifo)
        message.deduplication_id.len = 0;
    else if (message.group.len == 0)
        message.group = message.deduplication_id;
    return message;
}

static li_status put_letter(void *self, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    const lii_sqs_consumer *consumer = self;
    letter *l;

    if (record->kind != LI_RECORD_CONSUMED)
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_NONE, NULL,
                         "this target takes only the dead letters of a consumer");
    l = lii_alloc(&lii_malloc_allocator, sizeof *l);
    if (!l)
        return lii_no_memory(err, "a dead letter");
    lii_aws_request_begin(&l->request, consumer->source->endpoint, consumer->source->setup.region);
    l->request.action = "AmazonSQS.SendMessage";
    l->request.timeout_ms = TIMEOUT_MS;
    l->request.done = letter_sent;
    l->request.user = l;
    l->message = message_of(record, lii_is_fifo_name(lii_slice(consumer->dead_letters, LI_Z)));
    l->n_own = lii_letter_count_own(record);
    l->done = done;
    l->user = user;
    write_url(consumer, l->url);
    send_letter(l);
    return LI_OK;
}

const li_destination_ops lii_sqs_letters = { sizeof lii_sqs_letters,  1, LI_DESTINATION_DURABLE, "sqs", put_letter,
                                             lii_sqs_consumer_release };

/* ---- the check at the start. The source reports all other errors, and the permission is optional. */

static void check_done(lii_aws_request *r)
{
    const lii_sqs_consumer *consumer = r->user;
    lii_sqs_source *s = consumer->source;
    char text[300];

    snprintf(text, sizeof text,
             "the dead-letter queue %s does not exist, or the credentials lack sqs:GetQueueUrl for it",
             consumer->dead_letters);
    pthread_mutex_lock(&s->lock);
    if (r->status == LI_E_NOT_FOUND)
        lii_host_report(s->host, LI_SOURCE_WARNING, NULL, 1, text);
    pthread_mutex_unlock(&s->lock);
    lii_aws_request_end(r);
}

void lii_sqs_letters_check(lii_sqs_consumer *consumer)
{
    const lii_sqs_source *s = consumer->source;
    lii_aws_request *r = &consumer->check;
    lii_json_writer w;

    if (!consumer->dead_letters[0])
        return;
    lii_aws_request_begin(r, s->endpoint, s->setup.region);
    r->action = "AmazonSQS.GetQueueUrl";
    r->is_poll = 1;
    r->done = check_done;
    r->user = consumer;
    lii_json_begin(&w, &r->body);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "QueueName", consumer->dead_letters, LI_Z);
    if (s->account[0])
        lii_json_member_string(&w, "QueueOwnerAWSAccountId", s->account, LI_Z);
    lii_json_close(&w, '}');
    lii_aws_send(r, 0);
}
