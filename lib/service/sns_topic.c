/* sns_topic.c - the SNS topics of an engine: those that were created, which are in the store, and those that only exist
 * because a trigger subscribes to them. Programs, templates and the SNS API call the li_local_topic functions, and
 * sns.c the others.
 *
 * A FIFO topic keeps its deduplication IDs in memory. It passes them on to FIFO queues, which also store them.
 * The lock `changing` is held during writes to the store, and is taken before `lock`. Nothing else is locked under
 * `lock`. */
#include <stdio.h>
#include <stdlib.h>

#include <lambdainvoke/services.h>

#include "base/format/names.h"
#include "base/list.h"
#include "base/options.h"
#include "base/sha256.h"
#include "service/sns.h"
#include "trigger/delivery/forward.h"

enum { TOPIC_NAME_MAX = 256, ARN_SIZE = TOPIC_NAME_MAX + 200, ANNOTATIONS_MAX = 65536, TOPICS_MAX = 100000 };
enum { DEDUP_INTERVAL_MS = 300000, DEDUPS_MAX = 1000000, SEQUENCES_PER_MS = 1000 };

typedef struct topic {
    int is_content_based, is_group_scoped;
    size_t annotations_len;
    char arn[ARN_SIZE];
    char annotations[];
} topic;

typedef struct dedup {
    struct dedup *next; /* in the order of expiry */
    uint64_t expires_ms, sequence;
    uint8_t key[LII_SHA256_SIZE];
    char id[sizeof((lii_fifo_message *)0)->id];
} dedup;

typedef struct topics {
    li_engine *engine;
    const li_allocator *allocator;
    li_status status; /* of reading the store */
    pthread_mutex_t changing, lock;
    lii_table by_arn, dedups;
    dedup *first_dedup, *last_dedup;
    uint64_t sequence;
} topics;

static topic *topic_new(const topics *all, li_slice arn, const li_local_topic_options *o)
{
    topic *t = lii_zalloc(all->allocator, sizeof *t + o->annotations.len);

    if (!t)
        return NULL;
    t->is_content_based = o->is_content_based != 0;
    t->is_group_scoped = o->is_group_scoped != 0;
    t->annotations_len = o->annotations.len;
    snprintf(t->arn, sizeof t->arn, "%.*s", (int)arn.len, arn.ptr);
    if (o->annotations.len > 0)
        memcpy(t->annotations, o->annotations.ptr, o->annotations.len);
    return t;
}

/* The ARN of a name, or the ARN itself. */
static li_slice arn_of(li_engine *engine, li_slice name, char arn[ARN_SIZE])
{
    if (lii_looks_like_arn(name.ptr, name.len) || name.len > TOPIC_NAME_MAX)
        return name;
    snprintf(arn, ARN_SIZE, "arn:%s:sns:%s:%s:%.*s", li_engine_get_partition(engine), li_engine_get_region(engine),
             li_engine_get_account(engine), (int)name.len, name.len > 0 ? name.ptr : "");
    return lii_slice(arn, LI_Z);
}

static li_slice name_of(li_slice arn)
{
    lii_arn parts;

    if (lii_arn_parse(arn.ptr, arn.len, &parts) == 0)
        return parts.resource;
    return arn;
}

/* ---- the registry. A row of the table "topic" is the name, and a digit for each of the two flags followed by the
 * annotations. */

static int32_t read_row(void *user, li_slice key, li_slice value)
{
    li_local_topic_options o = LI_LOCAL_TOPIC_OPTIONS_INIT;
    topics *all = user;
    char arn[ARN_SIZE];
    void *old = NULL;
    topic *t;

    if (value.len < 2)
        return 0;
    o.is_content_based = value.ptr[0] == '1';
    o.is_group_scoped = value.ptr[1] == '1';
    o.annotations = lii_piece(value.ptr + 2, value.len - 2);
    t = topic_new(all, arn_of(all->engine, key, arn), &o);
    if (t && lii_table_put(&all->by_arn, t->arn, strlen(t->arn), t, &old) == LI_OK) {
        lii_free(all->allocator, old);
        return 0;
    }
    lii_free(all->allocator, t);
    all->status = LI_E_NOMEM;
    return 1;
}

static void expire_locked(topics *all, uint64_t now_ms)
{
    dedup *d;

    while ((d = all->first_dedup) != NULL && (d->expires_ms <= now_ms || all->dedups.count >= DEDUPS_MAX)) {
        all->first_dedup = d->next;
        if (!d->next)
            all->last_dedup = NULL;
        lii_table_remove(&all->dedups, (const char *)d->key, sizeof d->key);
        lii_free(all->allocator, d);
    }
}

static void topics_free(void *registry)
{
    topics *all = registry;

    expire_locked(all, UINT64_MAX);
    lii_table_free_values(&all->by_arn);
    lii_table_fini(&all->dedups);
    pthread_mutex_destroy(&all->changing);
    pthread_mutex_destroy(&all->lock);
    lii_free(all->allocator, all);
}

static void *topics_new(li_engine *engine)
{
    topics *all = lii_zalloc(lii_engine_allocator(engine), sizeof *all);

    if (!all)
        return NULL;
    all->engine = engine;
    all->allocator = lii_engine_allocator(engine);
    all->sequence = li_engine_now_ms(engine) * SEQUENCES_PER_MS; /* so that it keeps increasing after a restart */
    pthread_mutex_init(&all->changing, NULL);
    pthread_mutex_init(&all->lock, NULL);
    lii_table_init(&all->by_arn, all->allocator);
    lii_table_init(&all->dedups, all->allocator);
    if (!lii_store_is_given(engine) ||
        (lii_store_each(engine, LII_S("topic"), read_row, all) == LI_OK && all->status == LI_OK))
        return all;
    topics_free(all);
    return NULL;
}

static li_status topics_get(li_engine *engine, topics **all, li_error *err)
{
    li_status status;

    *all = NULL;
    if (engine)
        status = lii_engine_check_fork(engine, err);
    else
        status = lii_is_null(err, "engine");
    if (status != LI_OK)
        return status;
    *all = lii_engine_registry(engine, LII_REGISTRY_TOPICS, topics_new, topics_free);
    if (!*all)
        return lii_no_memory(err, "the topics");
    return LI_OK;
}

li_status lii_topic_follow(void *engine, const li_store_change *change)
{
    char text[ARN_SIZE];
    li_slice arn = arn_of(engine, change->key, text);
    topics *all;
    li_status status = topics_get(engine, &all, NULL);

    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&all->changing);
    pthread_mutex_lock(&all->lock);
    if (change->is_removal)
        lii_free(all->allocator, lii_table_remove(&all->by_arn, arn.ptr, arn.len));
    else if (read_row(all, change->key, change->value) != 0)
        status = LI_E_NOMEM;
    pthread_mutex_unlock(&all->lock);
    pthread_mutex_unlock(&all->changing);
    return status;
}

static const topic *find(topics *all, li_slice arn)
{
    const topic *t;

    pthread_mutex_lock(&all->lock);
    t = lii_table_get(&all->by_arn, arn.ptr, arn.len);
    pthread_mutex_unlock(&all->lock);
    return t;
}

/* Write the row of a topic, or remove it if t is NULL. */
static li_status write_row(const topics *all, li_slice name, const topic *t, li_error *err)
{
    li_status status;
    lii_buf row;

    if (!lii_store_is_given(all->engine))
        return LI_OK;
    lii_buf_init(&row, all->allocator);
    if (t) {
        lii_buf_addf(&row, "%d%d", t->is_content_based, t->is_group_scoped);
        lii_buf_add(&row, t->annotations, t->annotations_len);
    }
    if (row.status == LI_OK)
        status = lii_store_put(all->engine, LII_S("topic"), name, lii_piece(row.data, row.len), err);
    else
        status = lii_no_memory(err, "a topic");
    lii_buf_fini(&row);
    return status;
}

/* ---- creating and deleting */

li_status li_local_topic_options_init(li_local_topic_options *options, size_t size)
{
    return lii_sized_init(options, size);
}

static li_status check(const li_local_topic_options *o, li_error *err)
{
    int is_fifo = lii_is_fifo_name(o->name);
    li_slice stem = o->name;

    if (is_fifo)
        stem.len -= strlen(".fifo");
    if (o->name.len > TOPIC_NAME_MAX || !lii_is_plain(stem, TOPIC_NAME_MAX))
        return lii_blame(
            err, LI_E_VALIDATION, LI_DETAIL_TEXT, o->name,
            "a topic's name must be 1 to 256 characters of a-z, A-Z, 0-9, - and _, and end in .fifo for a FIFO topic, not \"%.*s\"");
    if (!is_fifo && (o->is_content_based || o->is_group_scoped))
        return lii_blame(err, LI_E_VALIDATION, LI_DETAIL_NONE, o->name,
                         "deduplication needs a FIFO topic, but %.*s is a standard topic");
    if (o->annotations.len > ANNOTATIONS_MAX)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_LIMIT_RANGE, "annotations",
                         "annotations must have at most %d bytes", ANNOTATIONS_MAX);
    return LI_OK;
}

/* Takes over t. */
static li_status put_changing(topics *all, topic *t, int is_change, li_error *err)
{
    li_slice arn = lii_slice(t->arn, LI_Z);
    const topic *old = find(all, arn);
    li_status status;

    pthread_mutex_lock(&all->lock);
    status = lii_table_reserve(&all->by_arn, 1);
    if (status != LI_OK)
        status = lii_no_memory(err, "a topic");
    pthread_mutex_unlock(&all->lock);
    if (old && !is_change)
        status = lii_blame(err, LI_E_CONFLICT, LI_DETAIL_NONE, name_of(arn), "the topic %.*s already exists");
    else if (!old && all->by_arn.count >= TOPICS_MAX)
        status = lii_error(err, LI_E_FULL, LI_DETAIL_NONE, NULL, "too many topics: the limit is %d", TOPICS_MAX);
    else if (status == LI_OK && !(old && memcmp(old, t, sizeof *t) == 0 &&
                                  memcmp(old->annotations, t->annotations, t->annotations_len) == 0))
        status = write_row(all, name_of(arn), t, err);
    if (status == LI_OK) {
        pthread_mutex_lock(&all->lock);
        lii_free(all->allocator, lii_table_remove(&all->by_arn, arn.ptr, arn.len));
        lii_table_put(&all->by_arn, t->arn, arn.len, t, NULL);
        pthread_mutex_unlock(&all->lock);
    } else {
        lii_free(all->allocator, t);
    }
    return status;
}

li_status li_local_topic_new(li_engine *engine, const li_local_topic_options *options, li_error *err)
{
    li_local_topic_options o = LI_LOCAL_TOPIC_OPTIONS_INIT;
    char arn[ARN_SIZE];
    topics *all;
    topic *t;
    li_status status = topics_get(engine, &all, err);

    if (status == LI_OK)
        status = lii_options_read(&o, sizeof o, options, "li_local_topic_options", err);
    o.name = lii_measured(o.name);
    o.annotations = lii_measured(o.annotations);
    if (status == LI_OK)
        status = check(&o, err);
    if (status != LI_OK)
        return status;
    t = topic_new(all, arn_of(engine, o.name, arn), &o);
    if (!t)
        return lii_no_memory(err, "a topic");
    pthread_mutex_lock(&all->changing);
    status = put_changing(all, t, o.is_change != 0, err);
    pthread_mutex_unlock(&all->changing);
    return status;
}

/* Get the ID of any subscription of a topic. Returns 0 if it has none. */
static int find_subscription(li_engine *engine, li_slice arn, char id[sizeof((li_trigger *)0)->id])
{
    lii_triggers *r = lii_triggers_get(engine);
    const li_trigger *t;

    if (!r)
        return 0;
    pthread_mutex_lock(&r->locked.lock);
    t = lii_table_get(&r->locked.by_source, arn.ptr, arn.len);
    while (t && (t->kind != &lii_sns_kind || !t->is_listed))
        t = t->same.next;
    if (t && id)
        memcpy(id, t->id, sizeof t->id);
    pthread_mutex_unlock(&r->locked.lock);
    return t != NULL;
}

li_status li_local_topic_remove(li_engine *engine, const char *name, size_t name_len, li_error *err)
{
    char text[ARN_SIZE], id[sizeof((li_trigger *)0)->id];
    li_slice arn;
    topics *all;
    li_status status = topics_get(engine, &all, err);

    if (status != LI_OK)
        return status;
    arn = arn_of(engine, lii_slice(name, name_len), text);
    if (!lii_topic_exists(engine, arn))
        return lii_blame(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, arn, "the topic %.*s does not exist");
    while ((status == LI_OK || status == LI_E_NOT_FOUND) && find_subscription(engine, arn, id))
        status = li_trigger_remove(engine, id, LI_Z, err);
    pthread_mutex_lock(&all->changing);
    if ((status == LI_OK || status == LI_E_NOT_FOUND) && find(all, arn)) {
        status = write_row(all, name_of(arn), NULL, err);
        if (status == LI_OK) {
            pthread_mutex_lock(&all->lock);
            lii_free(all->allocator, lii_table_remove(&all->by_arn, arn.ptr, arn.len));
            pthread_mutex_unlock(&all->lock);
        }
    }
    pthread_mutex_unlock(&all->changing);
    return status;
}

/* ---- finding */

int lii_topic_exists(li_engine *engine, li_slice arn)
{
    topics *all;

    return find_subscription(engine, arn, NULL) || (topics_get(engine, &all, NULL) == LI_OK && find(all, arn));
}

li_status li_local_topic_get(li_engine *engine, const char *name, size_t name_len, li_local_topic_seen each, void *user)
{
    li_local_topic_options o = LI_LOCAL_TOPIC_OPTIONS_INIT;
    char text[ARN_SIZE];
    topic *copy = NULL;
    const topic *t;
    li_slice arn;
    topics *all;
    li_status status = topics_get(engine, &all, NULL);

    if (status != LI_OK)
        return status;
    arn = arn_of(engine, lii_slice(name, name_len), text);
    if (!lii_topic_exists(engine, arn))
        return LI_E_NOT_FOUND;
    if (!each)
        return LI_OK;
    o.name = name_of(arn);
    o.is_content_based = (uint32_t)lii_is_fifo_name(arn);
    pthread_mutex_lock(&all->lock);
    t = lii_table_get(&all->by_arn, arn.ptr, arn.len);
    if (t) {
        o.is_content_based = (uint32_t)t->is_content_based;
        o.is_group_scoped = (uint32_t)t->is_group_scoped;
        o.annotations = lii_piece(t->annotations, t->annotations_len);
    }
    copy = topic_new(all, arn, &o);
    pthread_mutex_unlock(&all->lock);
    if (!copy)
        return LI_E_NOMEM;
    o.annotations.ptr = copy->annotations;
    each(user, copy->arn, &o);
    lii_free(all->allocator, copy);
    return LI_OK;
}

static void add_arn(lii_buf *list, const char *arn)
{
    char *at = lii_buf_extend(list, ARN_SIZE);

    if (at)
        snprintf(at, ARN_SIZE, "%.*s", ARN_SIZE - 1, arn);
}

static void add_subscribed(void *list, const li_trigger_info *info)
{
    if (strcmp(info->kind, "sns") == 0)
        add_arn(list, info->source_arn);
}

static int by_arn(const void *a, const void *b)
{
    return strcmp(a, b);
}

li_status li_local_topic_each(li_engine *engine, li_local_topic_seen each, void *user)
{
    lii_table_slot *slot;
    lii_buf list;
    topics *all;
    size_t i;
    li_status status = topics_get(engine, &all, NULL);

    if (status != LI_OK)
        return status;
    lii_buf_init(&list, all->allocator);
    li_trigger_each(engine, NULL, 0, add_subscribed, &list);
    pthread_mutex_lock(&all->lock);
    for (i = 0; (slot = lii_table_next(&all->by_arn, &i)) != NULL; i++)
        add_arn(&list, ((const topic *)slot->value)->arn);
    pthread_mutex_unlock(&all->lock);
    status = list.status;
    if (list.len > 0)
        qsort(list.data, list.len / ARN_SIZE, ARN_SIZE, by_arn);
    for (i = 0; status == LI_OK && i < list.len; i += ARN_SIZE)
        if ((i == 0 || by_arn(list.data + i - ARN_SIZE, list.data + i) != 0) &&
            li_local_topic_get(engine, list.data + i, LI_Z, each, user) == LI_E_NOMEM)
            status = LI_E_NOMEM;
    lii_buf_fini(&list);
    return status;
}

/* ---- FIFO topics. One that was not created is content-based. */

static void key_of(const topic *t, const lii_fifo_message *m, uint8_t key[LII_SHA256_SIZE])
{
    char text[1500];
    int group_len = t && t->is_group_scoped ? (int)m->group.len : 0;
    size_t len = (size_t)snprintf(text, sizeof text, "%.*s %.*s %.*s", (int)m->topic.len, m->topic.ptr, group_len,
                                  m->group.ptr, (int)m->deduplication_id.len, m->deduplication_id.ptr);

    if (len >= sizeof text)
        len = sizeof text - 1;
    lii_sha256(text, len, key);
}

li_status lii_topic_number(li_engine *engine, lii_fifo_message *m)
{
    int has_id = m->deduplication_id.len > 0;
    uint64_t now_ms = lii_engine_steady_ms(engine);
    uint8_t key[LII_SHA256_SIZE];
    const dedup *d;
    const topic *t;
    topics *all;
    li_status status = topics_get(engine, &all, NULL);

    if (status != LI_OK)
        return status;
    if (!has_id) {
        lii_sha256(m->text.ptr, m->text.len, key);
        lii_id_hex(key, sizeof key, m->hash);
        m->deduplication_id = lii_piece(m->hash, sizeof m->hash);
    }
    pthread_mutex_lock(&all->lock);
    t = lii_table_get(&all->by_arn, m->topic.ptr, m->topic.len);
    if (has_id || !t || t->is_content_based)
        status = LI_OK;
    else
        status = LI_E_INVALID;
    expire_locked(all, now_ms);
    key_of(t, m, key);
    d = lii_table_get(&all->dedups, (const char *)key, sizeof key);
    m->is_duplicate = d != NULL;
    if (d) {
        m->sequence = d->sequence;
        memcpy(m->id, d->id, sizeof m->id);
    } else {
        all->sequence++;
        m->sequence = all->sequence;
    }
    pthread_mutex_unlock(&all->lock);
    return status;
}

/* Without memory, a duplicate reaches the subscriptions. */
void lii_topic_remember(li_engine *engine, const lii_fifo_message *m)
{
    topics *all;
    dedup *d;

    if (topics_get(engine, &all, NULL) != LI_OK)
        return;
    d = lii_zalloc(all->allocator, sizeof *d);
    if (!d)
        return;
    d->expires_ms = lii_engine_steady_ms(engine) + DEDUP_INTERVAL_MS;
    d->sequence = m->sequence;
    memcpy(d->id, m->id, sizeof d->id);
    pthread_mutex_lock(&all->lock);
    key_of(lii_table_get(&all->by_arn, m->topic.ptr, m->topic.len), m, d->key);
    if (!lii_table_get(&all->dedups, (const char *)d->key, sizeof d->key) &&
        lii_table_put(&all->dedups, (const char *)d->key, sizeof d->key, d, NULL) == LI_OK)
        LII_LIST_ADD(all->first_dedup, all->last_dedup, d);
    else
        lii_free(all->allocator, d);
    pthread_mutex_unlock(&all->lock);
}
