/* source_model_fetch.h - the model of a source, and its comparison with what fetch returns. source_model.h describes the
 * rule. */
#ifndef LAMBDAINVOKE_CONTRACT_SOURCE_MODEL_FETCH_H
#define LAMBDAINVOKE_CONTRACT_SOURCE_MODEL_FETCH_H

#include <lambdainvoke/contract/model.h>
#include <lambdainvoke/contract/source_world.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { LI_CVM_RECORDS = 320, LI_CVM_GROUPS = 4, LI_CVM_HELD = 4, LI_CVM_POSITION = 4096, LI_CVM_DATA = 48 };

enum { LI_CVM_WAITING, LI_CVM_FETCHED, LI_CVM_FINISHED };

typedef struct li_cvm_record {
    uint64_t lease_until_ms;
    uint32_t group;
    uint32_t state;
} li_cvm_record;

typedef struct li_cvm_position {
    size_t len;
    char text[LI_CVM_POSITION + 8]; /* NUL-terminated */
} li_cvm_position;

/* A shard, partition or queue. It is known by its ID, because a source may list its lanes in any order. */
typedef struct li_cvm_lane {
    char id[LI_CV_PLACE + 8];
    li_cvm_position checkpoint; /* empty: none */
} li_cvm_lane;

/* A fetch that has not been released. */
typedef struct li_cvm_held {
    li_fetch fetch;
    li_item items[LI_CV_FETCH];
    li_cvm_position position;      /* a copy of fetch.position */
    uint32_t numbers[LI_CV_FETCH]; /* of the records */
    uint32_t lane;                 /* an index into li_cv.lanes */
    uint32_t n_settled;            /* the first items */
    uint32_t age;                  /* the number of the fetch; 0: this entry is free */
    uint32_t reserved;
} li_cvm_held;

typedef struct li_cvm {
    li_cv t;              /* first, because the host's callbacks get its address */
    li_contract contract; /* passes the failures of t on to log */
    li_model_log *log;
    li_cvm_record records[LI_CVM_RECORDS + LI_CVM_GROUPS + 1]; /* by number; the first record has 1 */
    li_cvm_lane lanes[LI_CV_LANES];
    li_cvm_held held[LI_CVM_HELD];
    uint32_t n_records;
    uint32_t n_fetches;
    uint32_t is_full; /* the environment has refused a record, and gets no more */
    uint32_t reserved;
} li_cvm;

static inline int li_cvm_goes_on(const li_cvm *m)
{
    return li_model_goes_on(m->log);
}

static inline int li_cvm_has_trait(const li_cvm *m, uint32_t feature)
{
    return m->t.ops.traits && (m->t.ops.traits->features & feature);
}

static inline int li_cvm_is_ordered(const li_cvm *m)
{
    return !m->t.is_queue || (m->t.ops.caps & LI_SOURCE_GROUPS) || li_cvm_has_trait(m, LI_TRAIT_ORDERED);
}

/* Returns the first record in a state, or 0. */
static inline uint32_t li_cvm_first(const li_cvm *m, uint32_t state)
{
    uint32_t number;

    for (number = 1; number <= m->n_records; number++)
        if (m->records[number].state == state)
            return number;
    return 0;
}

/* The data of a record is a JSON number whose value is the record's number. The lengths differ, and stay
 * below that of the record in the rule "bytes", which every environment holds. */
static inline size_t li_cvm_data(uint32_t number, char data[LI_CVM_DATA])
{
    return (size_t)snprintf(data, LI_CVM_DATA, "%" PRIu32 ".%0*d", number, (int)(1 + number * 7 % 24), 0);
}

/* Returns the number of the record that an item holds, or 0. */
static inline uint32_t li_cvm_identify(const li_cvm *m, const li_item *item)
{
    char got[LI_CVM_DATA];
    char expected[LI_CVM_DATA];
    unsigned long number;

    if (!item->data || item->data_len >= sizeof got)
        return 0;
    li_cv_copy(got, sizeof got, item->data, item->data_len);
    number = strtoul(got, NULL, 10);
    if (number > m->n_records || li_cvm_data((uint32_t)number, expected) != item->data_len)
        return 0;
    return strcmp(got, expected) == 0 ? (uint32_t)number : 0;
}

/* ---- checkpoints */

static inline li_cvm_lane *li_cvm_find_lane(li_cvm *m, const char *id, size_t len)
{
    char text[sizeof m->lanes[0].id];
    uint32_t i;

    li_cv_copy(text, sizeof text, id, len);
    for (i = 0; i + 1 < LI_CV_LANES; i++)
        if (m->lanes[i].id[0] == '\0' || strcmp(m->lanes[i].id, text) == 0)
            break;
    memcpy(m->lanes[i].id, text, strlen(text) + 1);
    return &m->lanes[i];
}

static inline li_cvm_lane *li_cvm_lane_at(li_cvm *m, size_t index)
{
    return li_cvm_find_lane(m, m->t.lanes[index].id.ptr, m->t.lanes[index].id.len);
}

static inline void li_cvm_set_position(li_cvm *m, li_cvm_position *position, li_slice text)
{
    if (text.len > LI_CVM_POSITION) {
        li_model_fail(m->log, "fetch returned a sequence or position of more than 4096 bytes");
        return;
    }
    li_cv_copy(position->text, sizeof position->text, text.ptr, text.len);
    position->len = text.len;
}

/* Stores a checkpoint as a mapping does: in the source if it has LI_SOURCE_OWN_POSITION, and otherwise for start. */
static inline void li_cvm_checkpoint(li_cvm *m, uint32_t index, li_slice text)
{
    li_cvm_lane *lane = li_cvm_lane_at(m, index);

    li_cvm_set_position(m, &lane->checkpoint, text);
    if ((m->t.ops.caps & LI_SOURCE_OWN_POSITION) && (m->t.ops.change || m->t.ops.commit))
        li_cv_change(&m->t, index, NULL, 0, LI_SETTLE_COMMIT, lane->checkpoint.text);
}

/* ---- fetch */

/* The items are filled with 0x5a before a fetch. */
static inline int li_cvm_is_unset(const void *member, size_t size)
{
    return memcmp(member, "\x5a\x5a\x5a\x5a\x5a\x5a\x5a\x5a", size) == 0;
}

static inline void li_cvm_check_members(li_cvm *m, li_item *item)
{
    const li_slice *const texts[] = { &item->sequence, &item->group, &item->identifier, &item->trace };
    static const char *const names[] = { "sequence", "group", "identifier", "trace" };
    uint32_t i;

    for (i = 0; i < LI_MODEL_COUNT(texts); i++)
        if (li_cvm_is_unset(&texts[i]->len, sizeof texts[i]->len))
            li_model_fail(m->log, "fetch did not set the %s of an item; the engine does not clear the items", names[i]);
    if (li_cvm_is_unset(&item->arrival_ms, 8) || li_cvm_is_unset(&item->lease_until_ms, 8))
        li_model_fail(m->log, "fetch did not set the arrival_ms or lease_until_ms of an item");
    li_cv_measure_text(&item->sequence);
    li_cv_measure_text(&item->identifier);
    if (!m->t.is_queue && item->sequence.len == 0)
        li_model_fail(m->log, "fetch returned a record of a stream without a sequence");
}

/* An ordered source must not return a record while an earlier one of the same group is waiting. */
static inline void li_cvm_check_order(li_cvm *m, uint32_t number)
{
    uint32_t earlier;

    for (earlier = 1; earlier < number && li_cvm_is_ordered(m); earlier++)
        if (m->records[earlier].state == LI_CVM_WAITING && m->records[earlier].group == m->records[number].group)
            li_model_fail(m->log,
                          "fetch returned record %" PRIu32 ", but record %" PRIu32 " of the same group must come first",
                          number, earlier);
}

static inline void li_cvm_accept(li_cvm *m, li_cvm_held *held, uint32_t i)
{
    li_item *item = &held->items[i];
    uint32_t number = li_cvm_identify(m, item);
    li_cvm_record *record = &m->records[number];
    uint32_t k;

    li_cvm_check_members(m, item);
    if (number == 0)
        li_model_fail(m->log, "fetch returned a record whose data was never put");
    if (!li_cvm_goes_on(m))
        return;
    if (record->state == LI_CVM_FETCHED && m->t.is_queue && record->lease_until_ms <= li_cv_now(&m->t))
        m->log->is_cut_short = 1; /* its visibility timeout has ended in real time */
    else if (record->state == LI_CVM_FETCHED)
        li_model_fail(m->log, "fetch returned record %" PRIu32 " again, although a batch still holds it", number);
    else if (record->state == LI_CVM_FINISHED)
        li_model_fail(m->log, "fetch returned record %" PRIu32 " again, although it was finished", number);
    else
        li_cvm_check_order(m, number);
    for (k = 0; k < i; k++) {
        li_slice other = held->items[k].identifier;

        if (other.len == item->identifier.len && li_model_is_same(other.ptr, item->identifier.ptr, other.len))
            li_model_fail(m->log, "fetch returned records %" PRIu32 " and %" PRIu32 " with the same identifier",
                          held->numbers[k], number);
    }
    record->state = LI_CVM_FETCHED;
    record->lease_until_ms = item->lease_until_ms;
    held->numbers[i] = number;
}

/* Writes the numbers of some records of a fetch, as in "records 1, 2". */
static inline const char *li_cvm_list(const li_cvm_held *held, uint32_t first, uint32_t n, char text[80])
{
    size_t len = (size_t)snprintf(text, 80, "%s", n > 1 ? "records" : "record");
    uint32_t i;

    for (i = 0; i < n; i++)
        len += (size_t)snprintf(text + len, 80 - len, "%s %" PRIu32, i > 0 ? "," : "", held->numbers[first + i]);
    return text;
}

/* Returns the oldest fetch that is held, or NULL. lane is UINT32_MAX for any lane. */
static inline li_cvm_held *li_cvm_oldest(li_cvm *m, uint32_t lane)
{
    li_cvm_held *oldest = NULL;
    uint32_t i;

    for (i = 0; i < LI_CVM_HELD; i++) {
        li_cvm_held *held = &m->held[i];

        if (held->age == 0 || (lane != UINT32_MAX && held->lane != lane))
            continue;
        if (!oldest || held->age < oldest->age)
            oldest = held;
    }
    return oldest;
}

static inline void li_cvm_release(li_cvm *m, li_cvm_held *held)
{
    m->t.ops.release(m->t.source.self, &held->fetch);
    held->age = 0;
}

/* The position of an empty fetch is a checkpoint once all earlier records of the lane are finished. */
static inline void li_cvm_end_empty_fetch(li_cvm *m, li_cvm_held *held)
{
    const li_cvm_lane *lane = li_cvm_lane_at(m, held->lane);
    int is_new = held->position.len > 0 && strcmp(held->position.text, lane->checkpoint.text) != 0;

    li_cvm_release(m, held);
    if (m->t.is_queue || !is_new || li_cvm_oldest(m, held->lane))
        return;
    li_model_say(m->log, "fetch from lane \"%.40s\" returns nothing; its position \"%.40s\" becomes the checkpoint",
                 lane->id, held->position.text);
    li_cvm_checkpoint(m, held->lane, li_cv_text(held->position.text));
}

/* Fetches once into a free entry, and returns whether that got records. A fetch may fail, if it changes nothing. */
static inline int li_cvm_fetch_once(li_cvm *m, li_cvm_held *held, uint32_t lane, uint32_t max)
{
    char list[80];
    uint32_t i;

    memset(held, 0, sizeof *held);
    if (m->t.ops.traits) /* the engine clears the items for other sources */
        memset(held->items, 0x5a, sizeof held->items);
    held->fetch.size = sizeof held->fetch;
    held->fetch.items = held->items;
    held->fetch.max = max;
    held->fetch.wanted = max;
    held->lane = lane;
    if (m->t.ops.fetch(m->t.source.self, &m->t.lanes[lane], 0, &held->fetch) != LI_OK)
        return 0;
    m->n_fetches++;
    held->age = m->n_fetches;
    li_cv_measure_text(&held->fetch.position);
    li_cvm_set_position(m, &held->position, held->fetch.position);
    if (held->fetch.n == 0) {
        li_cvm_end_empty_fetch(m, held);
        return 0;
    }
    if (held->fetch.n > max)
        li_model_fail(m->log, "fetch returned more records than max, which was %" PRIu32, max);
    for (i = 0; i < held->fetch.n && li_cvm_goes_on(m); i++)
        li_cvm_accept(m, held, i);
    if (li_cvm_goes_on(m))
        li_model_say(m->log, "fetch up to %" PRIu32 " from lane \"%.40s\", which returns %s", max,
                     li_cvm_lane_at(m, lane)->id, li_cvm_list(held, 0, i, list));
    return 1;
}

/* Fetches from the first lane that has records. A source may hold records back until earlier ones are settled, so one
 * is required only if no fetch is held. */
static inline void li_cvm_fetch(li_cvm *m, uint32_t first_lane, uint32_t max)
{
    const li_contract_source_env *env = m->t.env;
    uint32_t required = li_cvm_oldest(m, UINT32_MAX) ? 0 : li_cvm_first(m, LI_CVM_WAITING);
    uint32_t n_rounds = env->n_rounds ? env->n_rounds : 1000u;
    uint32_t n_lanes = (uint32_t)m->t.n_lanes;
    li_cvm_held *held = m->held;
    uint32_t round;
    uint32_t i;

    while (held < m->held + LI_CVM_HELD && held->age != 0)
        held++;
    if (held == m->held + LI_CVM_HELD)
        return;
    if (m->t.ops.traits && m->t.ops.traits->fetch_max > 0)
        max = li_model_min(max, m->t.ops.traits->fetch_max);
    for (round = 0; round <= n_rounds && li_cvm_goes_on(m); round++) {
        for (i = 0; i < n_lanes; i++)
            if (li_cvm_fetch_once(m, held, (first_lane + i) % n_lanes, max))
                return;
        if (!required || !env->work)
            break;
        env->work(env->user);
    }
    if (required)
        li_model_fail(m->log,
                      "fetch returns nothing, although record %" PRIu32 " is not finished and no batch holds it",
                      required);
}

#ifdef __cplusplus
}
#endif
#endif
