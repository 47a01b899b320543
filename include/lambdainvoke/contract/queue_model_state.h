/* queue_model_state.h - the model of a queue, and the lanes and events that it generates. queue_model.h describes the
 * rule. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_MODEL_STATE_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_MODEL_STATE_H

#include <lambdainvoke/contract/model.h>
#include <lambdainvoke/contract/queue_world.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    LI_CQM_EVENTS = 2048,
    LI_CQM_BATCH = 300, /* the most events of one put, take or ack */
    LI_CQM_LANES = 300,
    LI_CQM_NAMED_LANES = 13, /* the first lanes; the others are numbered */
    LI_CQM_SURE_LANES = 3,   /* the other rules use this many lanes, */
    LI_CQM_SURE_NAME = 8,    /* and names of this many bytes */
    LI_CQM_LANE_NUMBERS = 1 << 24,
    LI_CQM_NAME = 200,
    LI_CQM_STALE = 1024,
    LI_CQM_CALLS = LI_MODEL_STEPS * (LI_CONTRACT_RECOVERY_CALLS + 1),
    LI_CQM_KEY = 256,
    LI_CQM_KEY_WINDOW_MS = 300000,
    LI_CQM_TAIL = 80000
};

/* The states of an event. An absent event was refused, or its put was unfinished at a crash. The put of an
 * unknown event has reported LI_E_UNKNOWN, so it may appear at any time until the next open has ended. */
enum { LI_CQM_ABSENT, LI_CQM_PUTTING, LI_CQM_UNKNOWN, LI_CQM_WAITING, LI_CQM_LEASED, LI_CQM_ACKED };

/* More options of a step that creates events. Without them, an event has no tail, and is due at once. */
enum { LI_CQM_TAGS = 2, LI_CQM_KEYS = 4, LI_CQM_DELAYS = 8, LI_CQM_COUNTERS = 16 };

/* A call of put or resolve, and what its done has reported. */
typedef struct li_cqm_call {
    pthread_mutex_t *lock;
    uint32_t n_done;
    li_status status;
    uint32_t first; /* the index of its first event */
    uint32_t n;
} li_cqm_call;

typedef struct li_cqm_event {
    li_event_header header;  /* its lane is not used, because a queue may renumber its lanes when it opens */
    li_event_header flushed; /* the header before a delay that was not flushed */
    li_lease lease;
    uint64_t until_ms;
    char *bytes;     /* the payload, and then the tail */
    uint32_t number; /* for messages; the first event has 1 */
    uint32_t lane;   /* an index into li_cqm.lanes */
    uint32_t state;
    uint32_t has_any_rank; /* its place among events with the same due time is not checked, as after a delay */
    uint32_t key_tag;      /* LI_TAIL_IDEMPOTENCY_KEY, LI_TAIL_UNIQUE_KEY or 0 */
    uint32_t key;
    uint32_t is_key_reported; /* by the last open */
    uint32_t reported_lane;
    int32_t outcome;
    uint32_t record_len;
    uint32_t is_outcome_required; /* there was a crash after its resolve */
    uint32_t started;             /* the argument of start during this lease; 0: not started */
    uint32_t n_starts;            /* all calls of start */
    uint32_t lost_starts;
    /* The following members describe what the queue is free to choose. The next lease of the event shows its choice. */
    uint32_t is_unflushed;   /* a crash may undo its last ack or delay */
    uint32_t may_be_missing; /* its put or its ack was unfinished at the crash */
    uint32_t may_be_older;   /* it may have the header in flushed */
    uint32_t is_lost_starts_a_limit;
    uint32_t is_starts_unknown;
    uint32_t may_lack_start;   /* its last start met an outage */
    uint32_t may_lack_outcome; /* and so did its resolve */
    uint32_t is_listed;        /* by the running call of each */
} li_cqm_event;

typedef struct li_cqm_lane {
    char name[LI_CQM_NAME];
    char label[40]; /* for messages */
    uint32_t number;
    uint32_t is_open;
    uint32_t is_listed; /* by the last call of lanes */
    uint32_t listed_number;
} li_cqm_lane;

typedef struct li_cqm {
    const li_contract_queue_env *env;
    li_model_log *log;
    li_model_outage outage;
    li_queue queue;
    li_queue_ops ops; /* with NULL for members that an older table lacks */
    li_queue_host host;
    pthread_mutex_t lock; /* guards the results in calls */
    uint64_t now_ms;
    uint64_t random;
    uint64_t last_key_ms;         /* the accepted_ms of the key that open reported last */
    uint64_t stale[LI_CQM_STALE]; /* tokens of leases that have ended */
    li_cqm_event events[LI_CQM_EVENTS];
    li_cqm_lane lanes[LI_CQM_LANES];
    li_cqm_call calls[LI_CQM_CALLS]; /* a dead queue may still call done, so these are never reused */
    li_queue_event batch[LI_CQM_BATCH];
    li_lease leases[LI_CQM_BATCH + 1];
    li_queue_pin pin;
    li_lease pinned_lease;
    const li_cqm_event *pinned; /* NULL: none */
    char tail[LI_CQM_TAIL];
    uint32_t n_events;
    uint32_t n_calls;
    uint32_t n_finished_calls;
    uint32_t n_stale;
    uint32_t is_open;
    uint32_t is_opening;
    uint32_t has_unknown; /* a put has reported LI_E_UNKNOWN since open, so the counts are not known */
    uint32_t reserved;
} li_cqm;

static inline int li_cqm_is_ok(const li_cqm *m)
{
    return li_model_goes_on(m->log);
}

static inline void li_cqm_begin_outage(li_cqm *m)
{
    li_model_begin_outage(&m->outage, m->log);
}

/* A queue with flush may write only there. This flush cannot store anything for certain. */
static inline void li_cqm_end_outage(li_cqm *m)
{
    if (m->outage.is_on && m->ops.flush) {
        li_model_say(m->log, "flush");
        m->ops.flush(m->queue.self);
    }
    li_model_end_outage(&m->outage, m->log);
}

static inline int li_cqm_is_outage(li_cqm *m, const char *call, li_status status)
{
    return li_model_is_outage(&m->outage, m->log, call, status);
}

/* Like li_model_expect, for a call that adds no event. An outage or a full disk can make such a call fail too. This is
 * not for ack and open, without which a full queue could never be emptied. */
static inline int li_cqm_expect(li_cqm *m, const char *call, li_status status, li_status expected)
{
    if (li_cqm_is_outage(m, call, status))
        return 0;
    if (status == LI_E_NOSPC && li_model_may_be_full(m->log))
        li_model_stop_at_limit(m->log);
    return li_model_expect(m->log, call, status, expected);
}

static inline const char *li_cqm_outcome_name(int32_t outcome)
{
    switch (outcome) {
    case 0:
        return "0 (none)";
    case LI_EVENT_SUCCEEDED:
        return "LI_EVENT_SUCCEEDED";
    case LI_EVENT_DELIVERED:
        return "LI_EVENT_DELIVERED";
    default:
        return "(a value that resolve is never given)";
    }
}

static inline int li_cqm_is_stored(const li_cqm_event *e)
{
    return e->state == LI_CQM_WAITING || e->state == LI_CQM_LEASED;
}

static inline size_t li_cqm_size(const li_cqm_event *e)
{
    return (size_t)e->header.payload_len + e->header.tail_len;
}

static inline li_cqm_event *li_cqm_find(li_cqm *m, const li_id *id)
{
    uint32_t i;

    for (i = 0; i < m->n_events; i++)
        if (memcmp(m->events[i].header.id.bytes, id->bytes, sizeof id->bytes) == 0)
            return &m->events[i];
    return NULL;
}

/* ---- lanes */

/* An engine can produce each of these names. They are prefixes of each other, are equal as numbers, differ only in case, or differ only in
 * the last byte of the longest function name (64 bytes) with the longest qualifier (128 bytes). Half of the numbered lanes have a tenant. */
static inline void li_cqm_name_lane(li_cqm_lane *lane, uint32_t index)
{
    static const char *const names[LI_CQM_NAMED_LANES] = {
        "fn",  "fn:10", "fn:1", "f", "Fn", "$records:0123456789abcdef", NULL, NULL, "fn:$LATEST@a b:c",
        "a-b", "a_b",   "7",    "07"
    };

    if (index >= LI_CQM_NAMED_LANES) {
        snprintf(lane->name, sizeof lane->name, index % 2 ? "fn@a:b %" PRIu32 : "fn%" PRIu32, index);
    } else if (names[index]) {
        snprintf(lane->name, sizeof lane->name, "%s", names[index]);
    } else {
        memset(lane->name, 'x', 192);
        lane->name[64] = ':';
        lane->name[192] = (char)('0' + index);
        snprintf(lane->label, sizeof lane->label, "\"xx...x%c\" (193 bytes)", lane->name[192]);
        return;
    }
    snprintf(lane->label, sizeof lane->label, "\"%.32s\"", lane->name);
}

/* A queue may refuse a new lane with any error, except for the first few with short names. */
static inline int li_cqm_may_refuse_lane(const li_cqm *m, const li_cqm_lane *lane)
{
    uint32_t n_open = 0;
    uint32_t i;

    if (lane->is_open)
        return 0;
    for (i = 0; i < LI_CQM_LANES; i++)
        if (m->lanes[i].is_open)
            n_open++;
    return n_open >= LI_CQM_SURE_LANES || strlen(lane->name) > LI_CQM_SURE_NAME;
}

/* Asks the queue for the number of a lane. Returns 0 if the lane cannot be used. */
static inline int li_cqm_ask_lane(li_cqm *m, uint32_t index)
{
    li_cqm_lane *lane = &m->lanes[index];
    char name[LI_CQM_NAME];
    uint32_t number = UINT32_MAX;
    li_status status;
    uint32_t i;

    memcpy(name, lane->name, sizeof name);
    status = m->ops.lane(m->queue.self, name, strlen(name), &number, NULL);
    memset(name, '?', sizeof name - 1);
    if (li_cqm_is_outage(m, "lane", status))
        return 0;
    if (status != LI_OK) {
        if (!li_cqm_may_refuse_lane(m, lane))
            li_model_fail(m->log, "lane returned %s for the name %s", li_model_status(status), lane->label);
        m->log->n_refused++;
        return 0;
    }
    if (number >= LI_CQM_LANE_NUMBERS)
        li_model_fail(m->log,
                      "lane returned the number %" PRIu32
                      ", but lane numbers must be small, because the engine uses them to index an array",
                      number);
    if (lane->is_open && lane->number != number)
        li_model_fail(m->log, "lane returned two different numbers for the name %s", lane->label);
    for (i = 0; i < LI_CQM_LANES; i++)
        if (i != index && m->lanes[i].is_open && m->lanes[i].number == number)
            li_model_fail(m->log, "lane returned the same number for the names %s and %s", m->lanes[i].label,
                          lane->label);
    lane->number = number;
    lane->is_open = 1;
    return li_cqm_is_ok(m);
}

/* Like li_cqm_ask_lane, for a step. The story leaves out the numbered lanes, of which there are hundreds. The outage of
 * a step hits lane only sometimes, because the step ends if lane fails. */
static inline int li_cqm_open_lane(li_cqm *m, uint32_t index)
{
    int is_new = !m->lanes[index].is_open;
    int is_usable;

    if (li_model_has_outage(&m->outage) && li_model_one_in(&m->random, is_new ? 2 : 8))
        li_cqm_begin_outage(m);
    if (m->outage.is_on || (is_new && index < LI_CQM_NAMED_LANES))
        li_model_say(m->log, "ask lane for the number of %s", m->lanes[index].label);
    is_usable = li_cqm_ask_lane(m, index);
    li_cqm_end_outage(m);
    return is_usable;
}

/* ---- keys */

/* Writes the bytes of a key, and returns their number. Keys of one length differ only in their last two bytes. */
static inline uint32_t li_cqm_key_bytes(uint32_t key, char bytes[LI_CQM_KEY])
{
    static const uint32_t lengths[] = { 2, 5, 36, LI_CQM_KEY };
    uint32_t len = lengths[key % 4];

    memset(bytes, 'k', len);
    bytes[1] = '\0';
    bytes[len - 2] = (char)(unsigned char)(key / 4 / 256);
    bytes[len - 1] = (char)(unsigned char)(255 - key / 4 % 256);
    return len;
}

static inline int li_cqm_has_live_key(const li_cqm *m, const li_cqm_event *e)
{
    if (e->state == LI_CQM_ABSENT || e->key_tag == 0)
        return 0;
    if (e->key_tag == LI_TAIL_UNIQUE_KEY)
        return e->state != LI_CQM_ACKED || e->is_unflushed;
    return e->header.accepted_ms + LI_CQM_KEY_WINDOW_MS >= m->now_ms;
}

static inline int li_cqm_is_key_taken(const li_cqm *m, const li_cqm_event *e)
{
    const li_cqm_event *other;

    for (other = m->events; other < e; other++) {
        int is_same = other->lane == e->lane && other->key_tag == e->key_tag && other->key == e->key;

        if (is_same && li_cqm_has_live_key(m, other))
            return 1;
    }
    return 0;
}

/* An engine never puts a key that is taken. Lanes have the same few keys, and a key is used again once it is free.
 * A shared queue may insert events in the order of their keys, so that two engines do not deadlock. */
static inline void li_cqm_choose_key(li_cqm *m, li_cqm_event *e, uint64_t *random)
{
    int may_be_unique = (m->ops.caps & LI_QUEUE_UNIQUE_KEYS) != 0;

    e->key_tag = LI_TAIL_IDEMPOTENCY_KEY;
    if (li_model_one_in(random, 2) && may_be_unique)
        e->key_tag = LI_TAIL_UNIQUE_KEY;
    e->has_any_rank = (m->ops.caps & LI_QUEUE_SHARED) != 0;
    e->key = li_model_below(random, 8);
    if (li_cqm_is_key_taken(m, e))
        e->key = 8 + e->number;
}

/* ---- events */

static inline uint32_t li_cqm_max_size(const li_cqm *m)
{
    return m->env->max_payload ? m->env->max_payload : 1048576;
}

/* Appends an entry to the tail that is being built. Returns the place for its bytes, or NULL if it does not fit. */
static inline char *li_cqm_add_tag(li_cqm *m, li_cqm_event *e, uint32_t tag, uint32_t len)
{
    char *entry = m->tail + e->header.tail_len;
    uint16_t tag_and_zero[2] = { (uint16_t)tag, 0 };

    if (e->header.tail_len + 8 + len > li_model_min(li_cqm_max_size(m), LI_CQM_TAIL))
        return NULL;
    memcpy(entry, tag_and_zero, sizeof tag_and_zero);
    memcpy(entry + 4, &len, sizeof len);
    li_model_fill(entry + 8, len, e->number);
    e->header.tail_len += 8 + len;
    return entry + 8;
}

/* A key may come first, last, or between other entries. Large entries are rare in a large batch. */
static inline void li_cqm_build_tail(li_cqm *m, li_cqm_event *e, const li_model_step *step, uint64_t random)
{
    static const uint32_t lengths[] = { 0, 1, 3, 74, 255, 256, 3583 };
    static const uint32_t unknown_tags[] = { 256, 256 + LI_TAIL_IDEMPOTENCY_KEY, 256 + LI_TAIL_UNIQUE_KEY, 65535 };
    uint64_t key_random = ~random;
    uint32_t has_tags = step->options & LI_CQM_TAGS;
    char key[LI_CQM_KEY];

    if (has_tags && li_model_one_in(&random, 2))
        li_cqm_add_tag(m, e, LI_TAIL_TRACE, LI_MODEL_PICK(&random, lengths));
    if (has_tags && li_model_one_in(&random, 8 * step->count))
        li_cqm_add_tag(m, e, 257, 66000);
    if ((step->options & LI_CQM_KEYS) && !li_model_one_in(&key_random, 4)) {
        uint32_t len;
        char *place;

        li_cqm_choose_key(m, e, &key_random);
        len = li_cqm_key_bytes(e->key, key);
        place = li_cqm_add_tag(m, e, e->key_tag, len);
        if (place)
            memcpy(place, key, len);
        else
            e->key_tag = 0;
    }
    if (has_tags && li_model_one_in(&random, 2))
        li_cqm_add_tag(m, e, LI_MODEL_PICK(&random, unknown_tags), 5);
}

/* The long delays do not fit into 32 bits. The last is the engine's limit of 100 years. */
static inline uint64_t li_cqm_choose_delay(uint64_t *random)
{
    static const uint64_t delays_ms[] = {
        0, 1, 2, 999, 1000, 1000, 60000, 900000, UINT64_C(5000000000), UINT64_C(3153600000000)
    };

    return LI_MODEL_PICK(random, delays_ms);
}

static inline void li_cqm_choose_counters(li_event_header *header, uint64_t *random)
{
    static const uint8_t bytes[] = { 0, 1, 2, 127, 128, 224, 255 };
    static const uint16_t words[] = { 0, 1, 255, 256, 32768, 65535 };

    header->starts = LI_MODEL_PICK(random, bytes);
    header->function_failures = LI_MODEL_PICK(random, bytes);
    header->system_failures = LI_MODEL_PICK(random, words);
}

/* IDs are not in order of acceptance, contain NULs, and differ only in their first or only in their last bytes. */
static inline void li_cqm_choose_id(li_cqm_event *e)
{
    uint32_t scrambled = e->number * 40503u;
    size_t at = e->number % 2 ? 0 : sizeof e->header.id.bytes - 2;

    memset(e->header.id.bytes, 0xa5, sizeof e->header.id.bytes);
    e->header.id.bytes[5] = 0;
    e->header.id.bytes[at] = (uint8_t)(scrambled >> 8);
    e->header.id.bytes[at + 1] = (uint8_t)scrambled;
}

/* Adds an event to the model. Each option has its own random numbers, so removing one does not change the others. */
static inline void li_cqm_add_event(li_cqm *m, const li_model_step *step, uint32_t lane)
{
    li_cqm_event *e = &m->events[m->n_events];
    uint64_t size_random = li_model_below(&m->random, UINT32_MAX);
    uint64_t tail_random = size_random + 1;
    uint64_t delay_random = size_random + 2;
    uint64_t counter_random = size_random + 3;

    m->n_events++;
    e->number = m->n_events;
    e->lane = lane;
    e->state = LI_CQM_PUTTING;
    li_cqm_choose_id(e);
    e->header.accepted_ms = m->now_ms;
    e->header.due_ms = m->now_ms;
    if (step->options & LI_CQM_DELAYS)
        e->header.due_ms += li_cqm_choose_delay(&delay_random);
    if (step->options & LI_CQM_COUNTERS)
        li_cqm_choose_counters(&e->header, &counter_random);
    li_cqm_build_tail(m, e, step, tail_random);
    e->header.payload_len = li_model_choose_size(step, size_random, li_cqm_max_size(m) - e->header.tail_len);
    e->bytes = (char *)li_model_alloc(m->log, li_cqm_size(e));
    if (!e->bytes)
        return;
    li_model_fill(e->bytes, e->header.payload_len, e->number);
    memcpy(e->bytes + e->header.payload_len, m->tail, e->header.tail_len);
}

#ifdef __cplusplus
}
#endif
#endif
