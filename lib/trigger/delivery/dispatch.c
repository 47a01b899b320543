/* dispatch.c - an occurrence on its way: the triggers that match are found, each gets its delivery, and who made it is
 * told what the service answers (TRG-4, 202). */
#include "trigger/delivery/dispatch.h"

li_status lii_occasion_new(li_engine *engine, const lii_trigger_kind *kind, const char *text, size_t text_len,
                           lii_occasion **out, li_error *err)
{
    const li_allocator *allocator = lii_engine_allocator(engine);
    size_t len = lii_len(text, text_len), i;
    lii_occasion *o = lii_zalloc(allocator, sizeof *o + len + 1);

    if (!o)
        return lii_no_memory(err, "the source event");
    atomic_init(&o->refs, 1);
    atomic_init(&o->open, 1);
    o->engine = engine;
    o->occurrence.engine = engine;
    o->occurrence.kind = kind;
    o->occurrence.time_ms = li_engine_now_ms(engine);
    for (i = 0; i < sizeof o->occurrence.ids / sizeof *o->occurrence.ids; i++)
        lii_engine_new_id(engine, &o->occurrence.ids[i]);
    lii_buf_init(&o->answer.body, allocator);
    lii_buf_init(&o->answer.headers, allocator);
    if (len > 0)
        memcpy(o->text, text, len);
    if (text)
        o->occurrence.json = lii_json_root(o->text, len);
    *out = o;
    return LI_OK;
}

lii_occurrence *lii_occasion_occurrence(lii_occasion *occasion)
{
    return &occasion->occurrence;
}

void lii_occasion_release(lii_occasion *o)
{
    const li_allocator *allocator = lii_engine_allocator(o->engine);
    const lii_kind_code *code = o->occurrence.kind->code;

    if (atomic_fetch_sub_explicit(&o->refs, 1, memory_order_acq_rel) != 1)
        return;
    if (code && code->forget)
        code->forget(&o->occurrence);
    if (o->guard)
        lii_trigger_release(o->guard);
    lii_buf_fini(&o->answer.body);
    lii_buf_fini(&o->answer.headers);
    lii_free(allocator, o);
}

void lii_occasion_free(lii_occasion *occasion)
{
    lii_occasion_release(occasion);
}

/* Headers lie one after the other as NAME NUL VALUE NUL. */
size_t lii_reaction_list_headers(const lii_reaction *answer, li_trigger_header *list, size_t max)
{
    const char *p = answer->headers.data;
    size_t i;

    for (i = 0; i < answer->n_headers && i < max; i++) {
        list[i].name = lii_slice(p, LI_Z);
        p += list[i].name.len + 1;
        list[i].value = lii_slice(p, LI_Z);
        p += list[i].value.len + 1;
    }
    return i;
}

static void tell(lii_occasion *o)
{
    li_trigger_header headers[LII_ANSWER_HEADERS];
    lii_reaction *a = &o->answer;
    li_trigger_answer told;

    if (!o->done)
        return;
    memset(&told, 0, sizeof told);
    told.size = sizeof told;
    if (a->headers.status != LI_OK || a->body.status != LI_OK) { /* no memory for the answer */
        a->status = 500;
        a->verdict = "failed";
        a->n_headers = 0;
        lii_buf_clear(&a->body);
    }
    told.verdict = a->verdict ? a->verdict : "nobody";
    told.body = a->body.len > 0 ? a->body.data : NULL;
    told.body_len = a->body.len;
    told.n_headers = lii_reaction_list_headers(a, headers, LII_ANSWER_HEADERS);
    told.headers = told.n_headers > 0 ? headers : NULL;
    told.n_matched = o->n_matched;
    told.n_refused = atomic_load(&o->n_refused);
    told.request_id = o->request_id;
    told.function = o->function;
    told.status = a->status;
    told.function_error = o->function_error;
    told.refusal = atomic_load(&o->refusal);
    if (told.refusal != LI_OK) {
        told.status = told.refusal == LI_E_FULL ? 429 : 500;
        told.verdict = "refused";
    }
    o->done(o->user, &told);
}

void lii_occasion_refuse(lii_occasion *o, li_status status)
{
    int none = LI_OK;

    if (o->occurrence.caller_retries)
        atomic_compare_exchange_strong(&o->refusal, &none, status);
}

void lii_occasion_settle(lii_occasion *o)
{
    if (atomic_fetch_sub_explicit(&o->open, 1, memory_order_acq_rel) == 1)
        tell(o);
    lii_occasion_release(o);
}

void lii_reaction_header(lii_reaction *answer, const char *name, const char *value, size_t value_len)
{
    size_t len = lii_len(value, value_len);

    if (answer->n_headers == LII_ANSWER_HEADERS || memchr(value, '\0', len))
        return;
    lii_buf_add(&answer->headers, name, strlen(name) + 1);
    lii_buf_add(&answer->headers, value, len);
    if (lii_buf_add_byte(&answer->headers, '\0') == LI_OK)
        answer->n_headers++;     /* one that found no memory is not there for those who look */
}

void lii_reaction_body(lii_reaction *answer, const char *data, size_t len)
{
    answer->body.len = 0;
    lii_buf_add(&answer->body, data, lii_len(data, len));
}

/* ---- one occurrence */

void lii_choice_offer(lii_choice *choice, li_trigger *t)
{
    const lii_occurrence *o = choice->occurrence;
    const lii_kind_code *code = o->kind->code;
    const li_trigger *best = choice->best;

    if (t->kind != o->kind || !t->is_enabled || !lii_matches(t, o) || !lii_trigger_fires(t))
        return;
    if (!best || (code->better && code->better(t, best, o)) ||
        (t->sequence < best->sequence && (!code->better || !code->better(best, t, o))))
        choice->best = t;
}

static li_status offer_all_locked(lii_triggers *r, int where, li_slice name, lii_choice *choice)
{
    const lii_kind_code *code = choice->occurrence->kind->code;
    li_trigger *t;

    if (where == LII_AT_SOURCE) {
        for (t = lii_table_get(&r->locked.by_source, name.ptr, name.len); t; t = t->same.next)
            lii_choice_offer(choice, t);
        return LI_OK;
    }
    if (code->offer)
        return code->offer(r, choice);
    for (t = lii_table_get(&r->locked.by_place, name.ptr, name.len); t; t = t->at.next)
        lii_choice_offer(choice, t);
    return LI_OK;
}

/* Returns a list with the best trigger of one source or place. NULL: none matches, or *status is LI_E_NOMEM. */
static li_trigger **find_one_locked(lii_triggers *r, const lii_occurrence *o, int where, li_slice name, size_t *n, li_status *status)
{
    lii_choice choice = { o, NULL };
    li_trigger **list, *best;

    *status = offer_all_locked(r, where, name, &choice);
    best = choice.best;
    if (!best)
        return NULL;
    list = lii_alloc(r->allocator, sizeof(*list));
    if (!list) {
        *status = LI_E_NOMEM;
        return NULL;
    }
    atomic_fetch_add_explicit(&best->refs, 1, memory_order_relaxed);
    *list = best;
    *n = 1;
    return list;
}

/* List the triggers that match, each with a reference more. NULL with *n 0: there is none, or *status says no memory. */
static li_trigger **collect_locked(lii_triggers *r, const lii_occurrence *o, size_t *n, li_status *status)
{
    li_trigger **list = NULL, **more;
    li_slice name;
    size_t i, cap = 0;

    *n = 0;
    *status = LI_OK;
    if (o->kind->code && o->kind->code->pick)
        return o->kind->code->pick(o, n, status);
    if (o->kind->code && o->kind->code->where && (i = (size_t)o->kind->code->where(o, &name)) != 0)
        return find_one_locked(r, o, (int)i, name, n, status);
    for (i = 0; i < r->locked.count; i++) {
        li_trigger *t = r->locked.list[i];

        if (t->kind != o->kind || !t->is_enabled || !lii_matches(t, o) || !lii_trigger_fires(t))
            continue;
        if (*n == 1 && (o->kind->flags & LII_KIND_ONE)) {
            if (!o->kind->code || !o->kind->code->better || !o->kind->code->better(t, list[0], o))
                continue;
            lii_trigger_release(list[0]);
            *n = 0;
        }
        if (*n == cap) {
            cap = cap ? cap * 2 : 8;
            more = lii_realloc(r->allocator, list, cap * sizeof(*list));
            if (!more) {
                *status = LI_E_NOMEM;
                return list;
            }
            list = more;
        }
        atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
        list[(*n)++] = t;
    }
    return list;
}

/* Let go of a list from a place on, and free it. */
static void forget(const lii_triggers *r, li_trigger **list, size_t from, size_t n)
{
    size_t i;

    for (i = from; i < n; i++)
        lii_trigger_release(list[i]);
    lii_free(r->allocator, list);
}

li_status lii_occurrence_taker(const lii_occurrence *o, li_trigger **taker)
{
    lii_triggers *r = lii_triggers_get(o->engine);
    li_status status = LI_E_NOMEM;
    li_trigger **list;
    size_t n = 0;

    *taker = NULL;
    if (!r)
        return status;
    pthread_mutex_lock(&r->locked.lock);
    list = collect_locked(r, o, &n, &status);
    pthread_mutex_unlock(&r->locked.lock);
    if (n > 0 && status == LI_OK)
        *taker = list[0];
    forget(r, list, *taker ? 1 : 0, n);
    return status;
}

static const char *advice_for_no_match(const lii_trigger_kind *kind)
{
    if (strcmp(kind->name, "sns") == 0)
        return "; check the topic's subscriptions and their filter policies";
    if (strcmp(kind->name, "events") == 0)
        return "; check the event's bus, and the patterns of the enabled rules";
    if (strcmp(kind->name, "s3") == 0)
        return "; check the bucket's notifications, with their events, prefixes and suffixes";
    return "";
}

/* Answer for a service that asks nobody, or does not wait. */
static void answer_at_once(lii_occasion *o, size_t n)
{
    const lii_trigger_kind *kind = o->occurrence.kind;
    lii_reaction *a = &o->answer;

    if (a->verdict)              /* refused before */
        return;
    a->status = n > 0 ? 202 : kind->type == LI_REQUEST_RESPONSE ? 404 : 200;
    a->verdict = n > 0 ? "accepted" : "nobody";
    if (n == 0)
        lii_harness_note(o->engine, "no route or trigger of the kind %s matches%s", kind->name, advice_for_no_match(kind));
    if (n == 0 && kind->code && kind->code->nobody)
        kind->code->nobody(&o->occurrence, a);
}

static int is_refused(lii_occasion *o)
{
    const lii_kind_code *code = o->occurrence.kind->code;

    return code && code->refuse && code->refuse(&o->occurrence, &o->answer);
}

/* ---- an occasion that waits for others */

static void part_answered(void *whole, const li_trigger_answer *answer)
{
    lii_occasion *o = whole;

    atomic_fetch_add(&o->n_refused, answer->n_refused);
    if (answer->refusal != LI_OK)
        lii_occasion_refuse(o, answer->refusal);
    lii_occasion_settle(o);
}

static void part_begin(lii_occasion *whole)
{
    atomic_fetch_add(&whole->refs, 1);
    atomic_fetch_add(&whole->open, 1);
}

void lii_published(void *publisher, const li_trigger_answer *answer)
{
    lii_publisher p = *(lii_publisher *)publisher;

    lii_free(p.allocator, publisher);
    p.done(p.user, answer);
}

int lii_caller_retries(li_trigger_answered done, const void *user)
{
    if (done == lii_published)
        return LII_CALLER_RETRIES | (((const lii_publisher *)user)->is_relay ? 0 : LII_CALLER_IS_PROGRAM);
    return done == part_answered ? ((const lii_occasion *)user)->occurrence.caller_retries : 0;
}

void lii_occasion_begin(lii_occasion *o, li_trigger_answered done, void *user)
{
    o->done = done;
    o->user = user;
    o->occurrence.caller_retries |= lii_caller_retries(done, user);
}

li_status lii_occasion_run_part(lii_occasion *whole, lii_occasion *part, uint64_t *n_matched, li_error *err)
{
    li_status status;

    part_begin(whole);
    status = lii_occasion_run(part, part_answered, whole, n_matched, err);
    if (status != LI_OK)
        lii_occasion_settle(whole);
    return status;
}

void lii_occasion_end(lii_occasion *o, uint64_t n_matched)
{
    o->n_matched = n_matched;
    answer_at_once(o, n_matched);
    lii_occasion_settle(o);
}

/* What occurs in a bucket may also be an event on the default bus (TRG-39). */
static void tell_bus(lii_occasion *o)
{
    const lii_trigger_kind *events = NULL;
    int64_t is_on = 0;
    li_status status;

    if (strcmp(o->occurrence.kind->name, "s3") != 0 || li_config_get(o->engine, "s3.event_bridge", &is_on) != LI_OK || !is_on ||
        lii_kind_known(o->engine, LII_S("events"), &events, NULL) != LI_OK)
        return;
    part_begin(o);
    status = events->code->hears_s3(&o->occurrence, part_answered, o);
    if (status == LI_OK)
        return;
    if (status == LI_E_NOMEM)
        lii_occasion_refuse(o, status);
    lii_occasion_settle(o);
}

static li_status no_memory(li_error *err)
{
    return lii_error(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, "out of memory; the event was not delivered");
}

/* Find the triggers that get the occurrence, and give it its number. */
static li_status find_takers(lii_triggers *r, lii_occasion *o, li_trigger ***list, size_t *n, li_error *err)
{
    const lii_kind_code *code = o->occurrence.kind->code;
    li_status status;

    pthread_mutex_lock(&r->locked.lock);
    *list = collect_locked(r, &o->occurrence, n, &status);
    if (*n > 0 && code && code->guard)
        o->guard = code->guard((*list)[0]);
    o->occurrence.sequence = ++r->locked.occurrences;
    pthread_mutex_unlock(&r->locked.lock);
    if (status == LI_OK)
        return LI_OK;
    forget(r, *list, 0, *n);
    return no_memory(err);
}

void lii_occasion_deliver(li_trigger *t, lii_occasion *o, int is_first)
{
    if (lii_deliver(t, o, is_first) == LI_OK)
        return;
    if (is_first && t->type != LI_EVENT) { /* the sender waits for the function's result */
        o->answer.status = 500;
        o->answer.verdict = "failed";
    }
    lii_trigger_failed(t, LI_E_NOMEM);
    lii_occasion_refuse(o, LI_E_NOMEM);
    atomic_fetch_add(&o->n_refused, 1);
    lii_occasion_settle(o);
    lii_trigger_release(t);
}

/* Start a delivery to each trigger, to which their references go. */
static void deliver_to(lii_occasion *o, li_trigger *const *list, size_t n)
{
    const lii_kind_code *code = o->occurrence.kind->code;
    size_t i;

    atomic_fetch_add(&o->refs, (unsigned)n);
    atomic_fetch_add(&o->open, (unsigned)n);
    for (i = 0; i < n; i++)
        if (code && code->admit)
            code->admit(list[i], o);
        else
            lii_occasion_deliver(list[i], o, i == 0);
}

int lii_occasion_reroute(lii_occasion *o, const li_trigger *t)
{
    lii_triggers *r = lii_triggers_bare(o->engine);
    const lii_kind_code *code = t->kind->code;
    li_trigger **list = NULL;
    size_t n = 0;
    int is_listed;

    pthread_mutex_lock(&r->locked.lock);
    is_listed = t->is_listed;
    pthread_mutex_unlock(&r->locked.lock);
    if (is_listed || !code || !code->restart)
        return 0;
    if (o->guard)
        lii_trigger_release(o->guard);
    o->guard = NULL;
    if (find_takers(r, o, &list, &n, NULL) != LI_OK)
        return 0;
    code->restart(&o->occurrence);
    o->n_matched = n;
    o->answer.verdict = NULL;
    answer_at_once(o, n);
    deliver_to(o, list, n);
    lii_free(r->allocator, list);
    return 1;
}

static li_status read_occurrence(lii_occasion *o, li_error *err)
{
    const lii_kind_code *code = o->occurrence.kind->code;

    return code && code->read ? code->read(&o->occurrence, err) : LI_OK;
}

/* The queue may refuse an event after the caller has returned, so the limit applies before the first delivery. An error frees the list. */
static li_status check_takers(const lii_triggers *r, li_trigger **list, size_t n, li_error *err)
{
    li_status status = LI_OK;

    for (size_t i = 0; i < n && status == LI_OK; i++)
        status = lii_deliveries_check_room(list[i], err);
    if (status != LI_OK)
        forget(r, list, 0, n);
    return status;
}

void lii_triggers_tell_listener(const lii_triggers *r, const lii_trigger_kind *kind, lii_json_value source_event)
{
    if (r->heard && source_event.type != LII_JSON_NONE)
        r->heard(r->heard_user, kind->name, source_event.ptr, source_event.len);
}

li_status lii_occasion_run(lii_occasion *o, li_trigger_answered done, void *user, uint64_t *n_matched, li_error *err)
{
    lii_triggers *r = lii_triggers_get(o->engine);
    li_status status = r ? read_occurrence(o, err) : no_memory(err);
    li_trigger **list = NULL;
    size_t n = 0;

    if (status == LI_OK && !is_refused(o))
        status = find_takers(r, o, &list, &n, err);
    if (status == LI_OK && !lii_caller_retries(done, user))
        status = check_takers(r, list, n, err);
    if (status != LI_OK) {
        lii_occasion_release(o);
        return status;
    }
    if (!o->occurrence.is_part)
        lii_triggers_tell_listener(r, o->occurrence.kind, o->occurrence.json);
    lii_occasion_begin(o, done, user);
    o->n_matched = n;
    answer_at_once(o, n);
    deliver_to(o, list, n);
    lii_free(r->allocator, list);
    if (n_matched)
        *n_matched = n;
    tell_bus(o);
    lii_occasion_settle(o);
    return LI_OK;
}

li_status lii_fire(li_trigger *t, uint64_t time_ms, uint64_t last_ms, int caller_retries, li_trigger_answered done, void *user)
{
    lii_occasion *o = NULL;

    if (t->kind->code->fired) {
        t->kind->code->fired(t, time_ms);
        return LI_OK;
    }
    if (lii_occasion_new(t->engine, t->kind, NULL, 0, &o, NULL) != LI_OK) {
        lii_trigger_failed(t, LI_E_NOMEM);
        lii_trigger_release(t);
        return LI_E_NOMEM;
    }
    o->occurrence.time_ms = time_ms;
    o->occurrence.caller_retries = caller_retries;
    o->awaits_retries = done && !caller_retries;
    o->last_ms = last_ms;
    o->done = done;
    o->user = user;
    atomic_fetch_add(&o->refs, 1);
    atomic_fetch_add(&o->open, 1);
    if (lii_deliver(t, o, 1) != LI_OK) {
        lii_trigger_failed(t, LI_E_NOMEM);
        lii_trigger_release(t);
        lii_occasion_refuse(o, LI_E_NOMEM);
        lii_occasion_settle(o);
    }
    lii_occasion_settle(o);
    return LI_OK;
}
