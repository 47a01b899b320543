/* consumer.c - opens a RabbitMQ queue for li_consume, and has the rules in which source.c treats a consumer differently.
 *
 * basic.qos does not change the prefetch of a running subscription, and quorum queues refuse its global form. Replacing the
 * subscription would change a queue's single active consumer. The first subscription therefore has a small prefetch and
 * stays, and extra ones, which such a queue ignores, follow the demand. The messages of a canceled subscription stay
 * ours, and count toward no prefetch. But a quorum queue takes back those that are still on their way, and counts that toward
 * their delivery limit. So a subscription is canceled when its prefetch is full, unless the consumer must take no more.
 *
 * With the option prefetch or in_order, there is only the first subscription. */
#include <stdio.h>

#include "base/error.h"
#include "base/utf8.h"
#include "connector/rabbitmq/rabbit.h"

enum { PERIOD_MS = 10000, UNSERVED_MS = 2000, PREFETCH_BYTES = 64 << 20, CONSUMER_TIMEOUT_MS = 30 * 60000 };

/* The mapping runs up to one capacity of messages and queues another. The third covers acknowledgements in flight. */
enum { CAPACITIES = 3 };

/* A quorum queue writes an acknowledgement to disk before it delivers more, so one sample of work is added. */
enum { SAMPLE_MS = 100, MAX_SAMPLE = 256 };

/* A prefetch is reduced when it takes so many times the memory that it should. */
enum { EXCESS = 4 };

enum { NAME_MOST = 255 };

/* ---- the prefetch */

static int has_batches(const lii_rabbit *r)
{
    return r->options.batch_size > 1;
}

static int has_one_subscription(const lii_rabbit *r)
{
    return r->options.prefetch > 0 || r->options.is_in_order;
}

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

static void raise_to(size_t *value, size_t least)
{
    if (*value < least)
        *value = least;
}

static size_t room_of(const lii_rabbit_subscription *s)
{
    return s->prefetch - smaller(s->n_fetched, s->prefetch);
}

static size_t count_room(const lii_rabbit *r)
{
    size_t n = room_of(&r->subscription);

    for (int i = 0; i < r->extras.n; i++)
        n += room_of(&r->extras.all[i]);
    return n;
}

static size_t count_fetched(const lii_rabbit *r)
{
    size_t n = r->subscription.n_fetched;

    for (int i = 0; i < r->extras.n; i++)
        n += r->extras.all[i].n_fetched;
    return n;
}

static void note_rate(lii_rabbit *r, uint64_t now_ms)
{
    if (now_ms < r->demand.sample_end_ms)
        return;
    raise_to(&r->demand.peak_rate, smaller((size_t)(r->broker.n_given - r->demand.n_given), MAX_SAMPLE));
    raise_to(&r->demand.rate, r->demand.peak_rate);
    r->demand.n_given = r->broker.n_given;
    r->demand.sample_end_ms = now_ms + SAMPLE_MS;
}

/* The capacity and the rate rise at once. They fall at the end of a period, when the handler has become slower. */
static void note_demand(lii_rabbit *r, size_t wanted)
{
    uint64_t now_ms = lii_broker_now_ms(&r->broker);

    if (r->first)
        r->demand.average_size = (r->demand.average_size * 7 + r->first->body_size) / 8;
    raise_to(&r->demand.capacity, wanted);
    raise_to(&r->demand.peak, count_fetched(r) + wanted);
    note_rate(r, now_ms);
    if (now_ms < r->demand.period_end_ms)
        return;
    r->demand.capacity = smaller(r->demand.capacity, r->demand.peak);
    r->demand.rate = r->demand.peak_rate;
    r->demand.peak = r->demand.peak_rate = 0;
    r->demand.period_end_ms = now_ms + PERIOD_MS;
}

static size_t prefetch_bytes(const lii_rabbit *r)
{
    return has_batches(r) && r->options.memory_bytes > PREFETCH_BYTES ? r->options.memory_bytes : PREFETCH_BYTES;
}

static uint32_t affordable_prefetch(const lii_rabbit *r)
{
    return (uint32_t)smaller(prefetch_bytes(r) / (r->demand.average_size + 1), UINT16_MAX - CAPACITIES) + CAPACITIES;
}

/* The messages that the mapping has, apart from those that wait for a retry. */
static size_t count_active(const lii_rabbit *r, const li_fetch *fetch)
{
    return r->n_fetched - smaller(fetch->n_retried, r->n_fetched);
}

/* Each worker has a batch, and one more is gathered. Pending handlers can have more batches than there are workers. */
static size_t prefetch_for_batches(const lii_rabbit *r, const li_fetch *fetch)
{
    size_t n = r->demand.capacity + r->options.batch_size;

    raise_to(&n, count_active(r, fetch) + fetch->wanted);
    return n;
}

static uint32_t wanted_prefetch(lii_rabbit *r, const li_fetch *fetch)
{
    note_demand(r, fetch->wanted > fetch->max ? fetch->wanted : fetch->max);
    if (has_batches(r))
        return (uint32_t)smaller(prefetch_for_batches(r, fetch), affordable_prefetch(r));
    return (uint32_t)smaller(r->demand.capacity * CAPACITIES + r->demand.rate, affordable_prefetch(r));
}

/* In poll mode, or with pending handlers, a fetch wants far fewer messages than can run at once.
 * With in_order, each start has the same prefetch: a quorum queue puts returned messages behind those that were
 * returned earlier, so a connection must take all that the previous one has left. */
uint32_t lii_rabbit_consumer_prefetch(lii_rabbit *r, const li_fetch *fetch)
{
    size_t batch_size = has_batches(r) ? r->options.batch_size : 1;
    size_t n_parallel = r->options.is_in_order ? 1 : r->options.parallel;
    size_t prefetch;

    if (r->options.prefetch > 0)
        return r->options.prefetch;
    if (r->subscription.prefetch > 0)
        return r->subscription.prefetch;
    prefetch = r->options.is_in_order ? CAPACITIES : wanted_prefetch(r, fetch);
    raise_to(&prefetch, (n_parallel + 1) * batch_size);
    return (uint32_t)smaller(prefetch, UINT16_MAX);
}

/* The first subscription asks for whole batches before the size of the messages is known. Only the end of the
 * connection stops those that the broker has sent. */
int lii_rabbit_shrink_prefetch(lii_rabbit *r)
{
    int is_adjustable = has_batches(r) && r->options.prefetch == 0;

    if (!is_adjustable || r->unfetched_bytes / EXCESS <= prefetch_bytes(r) || r->n_out <= r->n_fetched)
        return 0;
    r->demand.average_size = r->unfetched_bytes / (r->n_out - r->n_fetched);
    if (affordable_prefetch(r) >= r->subscription.prefetch)
        return 0;
    r->subscription.prefetch = affordable_prefetch(r);
    return 1;
}

static void send_request(lii_rabbit *r, amqp_method_number_t id, void *method)
{
    lii_rabbit_send(r, LII_RABBIT_CHANNEL, id, method);
}

static void send_qos(lii_rabbit *r, uint32_t prefetch)
{
    amqp_basic_qos_t qos = { .prefetch_count = (uint16_t)prefetch };

    send_request(r, AMQP_BASIC_QOS_METHOD, &qos);
    r->n_qos++;
    r->has_new_acks = 0;
}

static void send_consume(lii_rabbit *r, const char *tag, uint32_t prefetch)
{
    amqp_basic_consume_t consume = { .queue = amqp_cstring_bytes(r->broker.queue),
                                     .consumer_tag = amqp_cstring_bytes(tag),
                                     .nowait = 1,
                                     .arguments = lii_rabbit_subscription_arguments() };

    send_qos(r, prefetch);
    send_request(r, AMQP_BASIC_CONSUME_METHOD, &consume);
}

/* A response could be mistaken for the one that link.c awaits before it closes the connection. */
static void send_cancel(lii_rabbit *r, const char *tag)
{
    amqp_basic_cancel_t cancel = { .consumer_tag = amqp_cstring_bytes(tag), .nowait = 1 };

    send_request(r, AMQP_BASIC_CANCEL_METHOD, &cancel);
}

static lii_rabbit_subscription subscribe(lii_rabbit *r, uint32_t prefetch)
{
    lii_rabbit_subscription s = { .number = ++r->n_subscriptions, .prefetch = prefetch };

    snprintf(s.tag, sizeof s.tag, "%.40s-%u", r->broker.host->uuid, (unsigned)s.number);
    send_consume(r, s.tag, prefetch);
    return s;
}

static void cancel_extra(lii_rabbit *r, int i)
{
    send_cancel(r, r->extras.all[i].tag);
    r->extras.n--;
    r->extras.all[i] = r->extras.all[r->extras.n];
}

void lii_rabbit_cancel_extras(lii_rabbit *r)
{
    while (r->extras.n > 0)
        cancel_extra(r, r->extras.n - 1);
}

/* After the cancel of its single active consumer, a classic queue delivers nothing until something else happens, such
 * as this brief subscription. */
static void wake_queue(lii_rabbit *r)
{
    char tag[sizeof r->subscription.tag];

    snprintf(tag, sizeof tag, "wake-%u", (unsigned)++r->n_subscriptions);
    send_consume(r, tag, 1);
    send_cancel(r, tag);
}

/* The new subscription comes first, because an auto-delete queue is deleted with its last one. */
static void replace_subscription(lii_rabbit *r)
{
    lii_rabbit_subscription old = r->subscription;

    lii_rabbit_cancel_extras(r);
    r->subscription = subscribe(r, (uint32_t)smaller(old.prefetch, affordable_prefetch(r)));
    send_cancel(r, old.tag);
    wake_queue(r);
}

static int takes_too_much_memory(const lii_rabbit *r, const lii_rabbit_subscription *s)
{
    return affordable_prefetch(r) < s->prefetch / EXCESS;
}

static int is_full(const lii_rabbit_subscription *s)
{
    return s->n_unsettled >= s->prefetch;
}

/* Cancels the extra subscriptions whose prefetch is mostly taken by held messages. */
static void cancel_clogged(lii_rabbit *r)
{
    for (int i = r->extras.n - 1; i >= 0; i--)
        if (is_full(&r->extras.all[i]) && 2 * r->extras.all[i].n_fetched > r->extras.all[i].prefetch)
            cancel_extra(r, i);
}

/* A subscription is rarely full just after an acknowledgement, so source.c also calls this between fetches. */
void lii_rabbit_cancel_surplus(lii_rabbit *r)
{
    int is_idle = r->demand.rate == 0 && r->n_out == 0;

    for (int i = r->extras.n - 1; i >= 0; i--) {
        const lii_rabbit_subscription *s = &r->extras.all[i];
        int is_surplus = count_room(r) > 2 * (size_t)r->extras.wanted;

        if (takes_too_much_memory(r, s) || (is_surplus && (is_idle || is_full(s))))
            cancel_extra(r, i);
    }
}

static int has_enough_room(const lii_rabbit *r, uint32_t prefetch, const li_fetch *fetch)
{
    size_t needed = smaller(fetch->wanted, prefetch / CAPACITIES) + prefetch / (2 * CAPACITIES);
    size_t room = count_room(r);

    if (has_batches(r))
        return room + count_active(r, fetch) + smaller(r->options.batch_size, prefetch) / 2 >= prefetch;
    return room > 0 && room >= needed && prefetch <= 2 * (room + count_fetched(r));
}

static void adapt_extras(lii_rabbit *r, uint32_t prefetch, const li_fetch *fetch)
{
    size_t room;

    r->extras.wanted = prefetch;
    lii_rabbit_cancel_surplus(r);
    if (has_enough_room(r, prefetch, fetch))
        return;
    cancel_clogged(r);
    room = count_room(r);
    if (has_batches(r))
        room += count_active(r, fetch);
    if (room >= prefetch || r->extras.n == LII_RABBIT_EXTRAS)
        return;
    if (r->extras.since_ms == 0)
        r->extras.since_ms = lii_broker_now_ms(&r->broker);
    r->extras.all[r->extras.n++] = subscribe(r, prefetch - (uint32_t)room);
}

/* Whether the queue seems to have a single active consumer. */
static int ignores_extras(const lii_rabbit *r)
{
    return !r->extras.are_served && r->extras.since_ms != 0 &&
           lii_broker_now_ms(&r->broker) >= r->extras.since_ms + UNSERVED_MS;
}

/* ---- messages */

static void requeue(lii_rabbit *r, uint64_t tag)
{
    amqp_basic_nack_t nack = { .delivery_tag = tag, .requeue = 1 };

    send_request(r, AMQP_BASIC_NACK_METHOD, &nack);
    r->n_out--;
}

/* A quorum queue may put a returned message at its tail, and an auto-delete queue would be deleted. */
static int stays_subscribed_in_pause(const lii_rabbit *r)
{
    return r->options.is_in_order || r->declaration.queue.auto_delete;
}

/* Inserts it in the order of delivery. */
static void insert_message(lii_rabbit *r, lii_rabbit_message *m)
{
    lii_rabbit_message **link = r->last_kept && r->last_kept->tag < m->tag ? &r->last_kept->next : &r->first;

    while (*link && (*link)->tag < m->tag)
        link = &(*link)->next;
    m->next = *link;
    *link = m;
    if (!m->next)
        r->last = &m->next;
    r->last_kept = m;
    r->unfetched_bytes += m->body_size;
}

/* Lets a message wait here again. The mapping frees the emptied original. */
static void keep_message(lii_rabbit *r, lii_rabbit_message *m)
{
    lii_rabbit_subscription *subscription = lii_rabbit_subscription_of(r, m);
    lii_rabbit_message *copy = lii_alloc(&r->broker.allocator, sizeof *copy);

    if (!copy) {
        lii_rabbit_check(r, AMQP_STATUS_NO_MEMORY);
        return;
    }
    *copy = *m;
    lii_message_init(&m->event, &r->broker.allocator);
    lii_buf_init(&m->envelope, &r->broker.allocator);
    if (lii_rabbit_is_overdue(copy->n_deliveries))
        lii_rabbit_add_overdue(r, copy);
    else
        insert_message(r, copy);
    if (subscription)
        subscription->n_unsettled++;
}

/* While there is a subscription, the broker would send a requeued message straight back. It is then requeued when the
 * connection is closed, or when the mapping fetches again. An overdue message has no delivery to spare. */
void lii_rabbit_consumer_return(lii_rabbit *r, lii_rabbit_message *m)
{
    int stays_subscribed = r->options.is_in_order || (r->is_paused && stays_subscribed_in_pause(r));

    if (stays_subscribed || lii_rabbit_is_overdue(m->n_deliveries))
        keep_message(r, m);
    else if (r->is_canceled)
        requeue(r, m->tag);
    else if (lii_buf_add(&r->failed_tags, &m->tag, sizeof m->tag) != LI_OK)
        lii_rabbit_check(r, AMQP_STATUS_NO_MEMORY);
}

static void requeue_returned(lii_rabbit *r)
{
    const uint64_t *tags = (const uint64_t *)(const void *)r->failed_tags.data;

    for (size_t i = 0; i < r->failed_tags.len / sizeof *tags; i++)
        requeue(r, tags[i]);
    lii_buf_clear(&r->failed_tags);
}

void lii_rabbit_consumer_prepare(lii_rabbit *r, const li_fetch *fetch)
{
    uint32_t prefetch = wanted_prefetch(r, fetch);
    int holds_only_failed = fetch->n_retried >= r->n_out;
    int is_blocked = holds_only_failed && room_of(&r->subscription) == 0 && ignores_extras(r);

    requeue_returned(r);
    if (r->is_canceled) {
        r->is_canceled = 0;
        lii_rabbit_declare_again(r);
        r->subscription = subscribe(r, r->subscription.prefetch);
        return;
    }
    if (has_one_subscription(r))
        return;
    if (is_blocked || takes_too_much_memory(r, &r->subscription))
        replace_subscription(r);
    if (r->held_most > 0) /* the other half is for the messages that are on their way */
        prefetch = (uint32_t)smaller(prefetch, (r->held_most - smaller(r->n_out, r->held_most) + 1) / 2);
    adapt_extras(r, prefetch, fetch);
}

/* ---- the methods of lii_consumer_ops */

static lii_record_past recall(const li_item *item)
{
    const lii_rabbit_message *m = item->internal;

    return (lii_record_past){ .interruptions = m->n_deliveries, .is_overdue = lii_rabbit_is_overdue(m->n_deliveries) };
}

/* A held consumer fetches only the messages that this counts, so those in the socket must count too. */
static size_t count_overdue(void *self)
{
    lii_rabbit *r = self;

    if (r->is_held)
        lii_rabbit_read(r);
    return r->n_overdue;
}

static int delivers_no_more(void *self)
{
    const lii_rabbit *r = self;
    int has_unfetched = r->first || r->overdue || r->half;

    if (r->broker.state != LII_BROKER_OPEN || r->is_canceled || has_unfetched)
        return 0;
    for (int i = 0; i < r->extras.n && !ignores_extras(r); i++)
        if (!is_full(&r->extras.all[i]))
            return 0;
    return is_full(&r->subscription);
}

/* The subscriptions end first, so that no message comes back. source.c repeats this for those that were on their way. */
void lii_rabbit_follow_pause(lii_rabbit *r)
{
    if (!r->is_paused || stays_subscribed_in_pause(r) || r->broker.state != LII_BROKER_OPEN)
        return;
    lii_rabbit_cancel_extras(r);
    if (!r->is_canceled) {
        send_cancel(r, r->subscription.tag);
        if (!r->first && !r->extras.are_served) /* a requeue wakes it too */
            wake_queue(r);
    }
    r->is_canceled = 1;
    requeue_returned(r);
    for (const lii_rabbit_message *m = r->first; m; m = m->next)
        requeue(r, m->tag);
    lii_rabbit_drop_all(r);
}

static void set_held(void *self, int is_held)
{
    lii_rabbit *r = self;

    r->is_held = is_held;
}

static void set_paused(void *self, int is_paused)
{
    lii_rabbit *r = self;

    r->is_paused = is_paused;
    lii_rabbit_follow_pause(r);
    r->broker.host->post_event(r->broker.host->host, LI_SOURCE_LANES, NULL, 0);
}

/* A handler that was fast before it began to fail has a large prefetch. Only first deliveries are returned, which spares
 * the delivery limit. The first subscription would get its own straight back. */
static void return_excess(lii_rabbit *r)
{
    lii_rabbit_message **link = &r->first;

    while (*link && r->n_out > r->held_most) {
        lii_rabbit_message *m = *link;

        if (m->is_again || m->subscription == r->subscription.number) {
            link = &m->next;
            continue;
        }
        *link = m->next;
        r->last_kept = NULL;
        r->unfetched_bytes -= m->body_size;
        requeue(r, m->tag);
        lii_rabbit_drop(r, m);
    }
    if (!*link)
        r->last = link;
}

static void limit(void *self, size_t n_messages, size_t n_bytes)
{
    lii_rabbit *r = self;

    r->options.memory_bytes = n_bytes;
    r->held_most = n_messages < SIZE_MAX ? n_messages : 0;
    if (r->n_out < n_messages || r->broker.state != LII_BROKER_OPEN)
        return;
    lii_rabbit_cancel_extras(r);
    return_excess(r);
}

/* A crash resets the connection, and the broker then discards what it has not read. It also counts a delivery of each
 * overdue message. */
static int has_settled(void *self)
{
    lii_rabbit *r = self;
    uint64_t last_tag = r->last_tag;

    if (r->has_new_acks)
        send_qos(r, r->subscription.prefetch);
    lii_rabbit_read(r);
    if (r->last_tag != last_tag)
        r->broker.host->post_event(r->broker.host->host, LI_SOURCE_READY, NULL, 0);
    if ((r->n_qos == 0 && !r->overdue) || r->broker.state != LII_BROKER_OPEN)
        return 1;
    lii_rabbit_watch(r);
    return 0;
}

static const lii_consumer_ops consumer_ops = { .hold_most_ms = CONSUMER_TIMEOUT_MS,
                                               .recall = recall,
                                               .name = lii_rabbit_name,
                                               .set_held = set_held,
                                               .set_paused = set_paused,
                                               .is_full = delivers_no_more,
                                               .limit = limit,
                                               .has_settled = has_settled,
                                               .count_overdue = count_overdue };

/* ---- opening */

static li_status read_options(lii_rabbit *r, const li_consume_options *o, li_error *err)
{
    if (o->prefetch > UINT16_MAX)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "prefetch", "prefetch must be at most 65535, but is %u",
                         (unsigned)o->prefetch);
    r->options.parallel = o->parallel;
    r->options.prefetch = o->prefetch;
    r->options.batch_size = o->batch_size;
    r->options.is_in_order = (o->flags & LI_CONSUME_IN_ORDER) != 0;
    return lii_rabbit_declaration_read(r, o, err);
}

/* A name that leaves no room for the suffix is cut so far that the result cannot be that name again. */
static void name_spare_queue(const char *queue, char name[NAME_MOST + 1])
{
    static const char suffix[] = "-dead";
    size_t most = NAME_MOST - strlen(suffix);
    size_t len = strlen(queue);

    if (len > most)
        len = lii_utf8_cut(queue, len, most - strlen(suffix));
    snprintf(name, NAME_MOST + 1, "%.*s%s", (int)len, queue, suffix);
}

/* Without the option dead_letters, the destination is NAME-dead. That is declared only when a letter needs it, so a
 * login that may not declare it can still consume. */
static li_status open_dead_letters(li_part_consumer *c, lii_rabbit *r, li_error *err)
{
    char spare_queue[NAME_MOST + 1];
    const char *queue = c->dead_letters ? c->dead_letters : spare_queue;
    lii_rabbit_declaration *declaration;
    li_source link;
    li_status status;

    name_spare_queue(r->broker.queue, spare_queue);
    status = lii_broker_open_uri(c->where, queue, lii_rabbit_schemes, lii_rabbit_make, &link, err);
    if (status != LI_OK)
        return status;
    declaration = &((lii_rabbit *)link.self)->declaration;
    if (!c->dead_letters || r->declaration.dead_letters[0])
        snprintf(declaration->dead_letters, sizeof declaration->dead_letters, "%s", queue);
    else
        snprintf(r->unchecked_queue, sizeof r->unchecked_queue, "%s", queue);
    snprintf(c->on_failure, sizeof c->on_failure, "%s", ((const lii_broker *)link.self)->arn);
    if (lii_rabbit_publisher_new(link.self, spare_queue, &c->destination) != LI_OK)
        return lii_no_memory(err, "a destination");
    return LI_OK;
}

li_status lii_rabbit_consumer_open(li_engine *engine, li_part_consumer *c, li_error *err)
{
    int has_callback = c->options && c->options->on_dead_letter;
    li_source source;
    li_status status;

    (void)engine;
    if (c->group)
        return lii_error(
            err, LI_E_INVALID, LI_DETAIL_NONE, "group",
            "RabbitMQ has no consumer groups, because all consumers of a queue share it; remove the group");
    status = lii_broker_open_uri(c->where, c->name, lii_rabbit_schemes, lii_rabbit_make, &source, err);
    if (status != LI_OK)
        return status;
    if (c->options)
        status = read_options(source.self, c->options, err);
    if (status == LI_OK && !has_callback)
        status = open_dead_letters(c, source.self, err);
    if (status != LI_OK) {
        lii_rabbit_free(source.self);
        return status;
    }
    snprintf(c->source_arn, sizeof c->source_arn, "%s", ((const lii_broker *)source.self)->arn);
    ((lii_rabbit *)source.self)->moves_overdue = 1;
    c->source = source;
    c->internal = &consumer_ops;
    return LI_OK;
}
