/* handler.c - the API of durable handlers in C: steps, waits, callbacks and child contexts. */
#include <stdio.h>

#include "durable/live.h"

/* ---- roots. A handler that overran has its own until it returns: what it does with it is no part of the next turn.
 * One that speaks as AWS's SDKs do has what it was given in there */

enum { KNOWN_FIRST = 16 };

/* The first that are known stand beside it: one place of memory for a turn. */
typedef struct root {
    li_durable d;
    uint64_t known[KNOWN_FIRST];
} root;

li_status lii_root_open(lii_live *l)
{
    li_durable *d = l->root;

    if (!d) {
        root *made = lii_calloc(l->registry->allocator, 1, sizeof *made);

        if (!made)
            return LI_E_NOMEM;
        d = l->root = &made->d;
        d->known = made->known;
        lii_buf_init(&d->result, l->registry->allocator);
        lii_buf_init(&d->error, l->registry->allocator);
        d->live = l;
    }
    d->invocation = l->invocation;
    d->n_calls = 0;
    d->policy = NULL;
    return LI_OK;
}

void lii_root_close(lii_live *l, li_durable *d)
{
    if (!d)
        return;
    lii_buf_fini(&d->result);
    lii_buf_fini(&d->error);
    if (d->n_known > KNOWN_FIRST)
        lii_free(l->registry->allocator, d->known);
    lii_free(l->registry->allocator, d);
}

void lii_root_end(lii_live *l)
{
    li_durable *d = l->root;

    if (!d || !lii_invocation_goes_on(l->invocation))
        return;
    if (l->is_foreign) {
        lii_buf_fini(&d->result);
        d->result = l->envelope;
        lii_buf_init(&l->envelope, l->registry->allocator);
    }
    l->root = NULL;
    d->next = l->overran;
    l->overran = d;
    lii_live_retain(l);
}

void lii_root_left(li_invocation *inv)
{
    li_durable **link, *d;
    const char *binding;
    li_status status;
    lii_live *l = lii_live_of(inv, &binding, &status);

    if (!l)
        return;
    for (link = &l->overran; *link && (*link)->invocation != inv; link = &(*link)->next) {
    }
    d = *link;
    if (d)
        *link = d->next;
    if (l->replay) { /* nobody else wants it */
        l->has_turn = 0;
        l->x.status = 0;
    }
    lii_root_close(l, d);
    lii_live_close(l);
    if (d)
        lii_live_release(l); /* the handler's */
}

li_durable *li_durable_of(li_invocation *inv)
{
    const char *binding;
    li_durable *found;
    li_status status;
    lii_live *l;

    if (!inv)
        return NULL;
    found = atomic_load(lii_invocation_turn(inv));
    if (found)
        return found;
    l = lii_live_of(inv, &binding, &status);
    if (!l)
        return NULL;
    if (l->has_turn && l->invocation == inv && (l->root || lii_root_open(l) == LI_OK))
        found = l->root;
    lii_live_close(l); /* its event keeps it */
    return found;
}

li_status li_durable_give(li_durable *d, const char *data, size_t len)
{
    if (!d)
        return LI_E_INVALID;
    lii_buf_clear(&d->result);
    return lii_buf_add(&d->result, data ? data : "", lii_len(data, len));
}

li_status li_durable_fail(li_durable *d, const char *error_type, const char *message)
{
    lii_json_writer w;

    if (!d)
        return LI_E_INVALID;
    lii_buf_clear(&d->error);
    lii_json_begin(&w, &d->error);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "ErrorType", error_type ? error_type : "Error", LI_Z);
    lii_json_member_string(&w, "ErrorMessage", message ? message : "", LI_Z);
    lii_json_close(&w, '}');
    return d->error.status;
}

const char *li_durable_get_error(const li_durable *d, size_t *len)
{
    *len = d ? d->error.len : 0;
    return *len > 0 ? d->error.data : "";
}

uint32_t li_durable_get_attempt(const li_durable *d)
{
    return d ? d->attempt : 0;
}

void li_durable_set_retry(li_durable *d, const li_retry_policy *policy, const li_retry_limits *limits)
{
    if (!d)
        return;
    d->policy = policy;
    d->limits = limits;
}

/* ---- one call of a handler is one operation, named by its place */

typedef struct call {
    li_durable *d;
    lii_operation *o; /* NULL: it is new */
    int32_t verdict;  /* what became of it, when it was last looked at. LI_PENDING: it has not ended */
    li_slice said;    /* its result, or its error */
    char id[65];
    lii_update update;
} call;

/* Under the lock of its execution. Texts last as long as that. */
static void look(call *c, lii_operation *o)
{
    c->o = o;
    c->verdict = LI_PENDING;
    if (o && !o->is_open) {
        if (o->state == LII_IS_SUCCEEDED)
            c->verdict = LI_DONE;
        else
            c->verdict = LI_FAILED;
        if (o->state == LII_IS_SUCCEEDED)
            c->said = o->result;
        else if (o->error.ptr)
            c->said = o->error;
        else
            c->said = LII_S("{\"ErrorType\":\"Error\"}");
    }
}

/* The handler fails with this error if it says no more. */
static int32_t fail(li_durable *d, li_slice error)
{
    li_invocation_fail_document(d->invocation, error.ptr, error.len, 0);
    lii_buf_clear(&d->error);
    lii_buf_add(&d->error, error.ptr, error.len);
    return LI_FAILED;
}

static int32_t fail_with(li_durable *d, const char *type, const char *message)
{
    li_durable_fail(d, type, message);
    li_invocation_fail_document(d->invocation, d->error.data, d->error.len, 0);
    return LI_FAILED;
}

/* The third call of a handler that has no children is the third operation: most are found where they are looked for. */
static lii_operation *find_call(const lii_execution *x, li_slice id, uint32_t n)
{
    lii_operation *o = n <= x->n ? x->operations[n - 1] : NULL;

    if (o && lii_slice_equal(o->id, id))
        return o;
    return lii_operation_find(x, id);
}

/* Its place behind the one that it is a part of: "2", or "2-1". 0: there is no room for it. */
static size_t write_id(char id[65], const char *parent, uint32_t n)
{
    size_t len = parent[0] ? strlen(parent) : 0;
    size_t digits = 1;
    uint32_t most;

    for (most = n; most >= 10; most /= 10)
        digits++;
    if (len + 1 + digits >= 65)
        return 0;
    memcpy(id, parent, len);
    if (len > 0)
        id[len++] = '-';
    len += digits;
    id[len] = '\0';
    for (digits = len; n >= 10; n /= 10)
        id[--digits] = (char)('0' + n % 10);
    id[digits - 1] = (char)('0' + n);
    return len;
}

static int32_t fail_as_other(const call *c)
{
    const lii_update *u = &c->update;
    char text[400];

    snprintf(
        text, sizeof text,
        "Operation %s was %s \"%.*s\" before, and is %s \"%.*s\" now: a durable handler must make the same calls on every replay.",
        c->id, lii_operation_names[c->o->type], LII_TEXT(c->o->name), lii_operation_names[u->type], LII_TEXT(u->name));
    return fail_with(c->d, "Durable.NotDeterministic", text);
}

/* What has succeeded does not change: a handler that comes by it again passes without a look at its execution. Those
 * are the first calls of a root; behind one that has not succeeded, and in children, each is looked up. */

static uint64_t what_of(int8_t type, li_slice name)
{
    return lii_hash(name.ptr, name.len) + (uint64_t)type;
}

static int is_known(li_durable *d, int8_t type, const char *name)
{
    if (!d || d->n_calls >= d->n_known || d->known[d->n_calls] != what_of(type, lii_slice(name, LI_Z)))
        return 0;
    d->n_calls++;
    return 1;
}

static void note_known(const call *c)
{
    li_durable *d = c->d;
    uint32_t n = d->n_known;

    if (d->id[0] || n + 1 != d->n_calls)
        return;
    if (n >= KNOWN_FIRST && (n & (n - 1)) == 0) { /* it is full: room for twice as many */
        uint64_t *known =
            lii_realloc(d->live->registry->allocator, n > KNOWN_FIRST ? d->known : NULL, 2 * n * sizeof *known);

        if (!known)
            return;
        if (n == KNOWN_FIRST)
            memcpy(known, d->known, n * sizeof *known);
        d->known = known;
    }
    d->known[n] = what_of(c->update.type, c->update.name);
    d->n_known++;
}

/* Find what is known of this call; another one in its place means that the handler does not do the same as before. */
static int32_t begin(call *c, li_durable *d, int8_t type, li_slice sub_type, const char *name)
{
    lii_operation *o = NULL;
    int32_t verdict;
    size_t len;
    int is_cut, is_over;

    if (!d)
        return LI_FAILED;
    c->d = d;
    len = write_id(c->id, d->id, ++d->n_calls);
    if (len == 0)
        return fail_with(d, "Durable.Depth", "Child contexts are nested too deeply.");
    memset(&c->update, 0, sizeof c->update);
    c->update.id = lii_slice(c->id, len);
    c->update.type = type;
    c->update.sub_type = sub_type;
    c->update.name = lii_slice(name && name[0] ? name : NULL, LI_Z);
    c->update.parent_id = lii_slice(d->id[0] ? d->id : NULL, LI_Z);
    if (d->live->replay) {
        verdict = lii_replay_meet(d->live, d->invocation, &c->update, &o);
        look(c, o); /* a history does not change */
        return verdict;
    }
    pthread_mutex_lock(&d->live->lock);
    is_cut = d->live->is_cut;
    is_over = d->invocation != d->live->invocation;
    look(c, find_call(&d->live->x, c->update.id, d->n_calls));
    pthread_mutex_unlock(&d->live->lock);
    if (is_over) /* it timed out: nobody hears of what else is done in the turn */
        return LI_FAILED;
    if (is_cut)
        return lii_durable_sleep(d->invocation);
    if (c->o && (c->o->type != type || !lii_slice_equal(c->o->name, c->update.name)))
        return fail_as_other(c);
    if (c->verdict == LI_DONE)
        note_known(c);
    return LI_DONE;
}

/* What has ended, as the handler sees it. LI_PENDING: it has not. */
static int32_t known(const call *c, li_slice *result)
{
    if (c->verdict == LI_DONE && result)
        *result = c->said;
    if (c->verdict == LI_FAILED)
        return fail(c->d, c->said);
    return c->verdict;
}

static int32_t checkpoint(call *c, lii_update *updates, size_t n)
{
    lii_live *l = c->d->live;
    const char *type = "Runtime.Checkpoint";
    li_error err;
    li_status status;

    err.size = sizeof err; /* the rest is seldom needed */
    err.text[0] = '\0';
    pthread_mutex_lock(&l->lock);
    if (c->d->invocation != l->invocation) {
        pthread_mutex_unlock(&l->lock);
        return LI_FAILED;
    }
    if (l->x.status == LI_DURABLE_RUNNING)
        status = lii_live_checkpoint(l, updates, n, &err);
    else
        status = LI_E_STATE;
    if (status == LI_OK)
        status = lii_pause_reached(l, &err);
    look(c, find_call(&l->x, c->update.id, c->d->n_calls));
    pthread_mutex_unlock(&l->lock);
    if (status == LI_OK)
        return LI_DONE;
    /* a store that fails ends the turn, and not the execution */
    if (status == LI_E_INVALID)
        type = "InvalidParameterValueException";
    if (err.text[0])
        return fail_with(c->d, type, err.text);
    return fail_with(c->d, type, li_strerror(status));
}

/* ---- steps */

static void step_open(li_durable *step, li_durable *d, const char id[65])
{
    memset(step, 0, sizeof *step);
    step->live = d->live;
    step->invocation = d->invocation;
    step->policy = d->policy;
    step->limits = d->limits;
    lii_buf_init(&step->result, d->live->registry->allocator);
    lii_buf_init(&step->error, d->live->registry->allocator);
    memcpy(step->id, id, sizeof step->id);
}

static void step_close(li_durable *step)
{
    lii_buf_fini(&step->result);
    lii_buf_fini(&step->error);
}

/* After a failure: how many seconds until the next attempt; 0: there is none. */
static uint64_t ask_policy(const li_durable *d, uint32_t attempt, uint64_t age_ms)
{
    uint64_t wait_ms = 0;
    int32_t verdict = LI_VERDICT_EXHAUSTED;
    li_status status;

    if (!d->policy)
        return 0;
    if (d->policy->ops)
        status =
            d->policy->ops->next(d->policy->self, d->limits, LI_FAULT_FUNCTION, attempt, age_ms, 0, &verdict, &wait_ms);
    else
        status = li_retry_next(d->limits, LI_FAULT_FUNCTION, attempt, age_ms, &verdict, &wait_ms);
    if (status != LI_OK || verdict != LI_VERDICT_RETRY)
        return 0;
    if (wait_ms < 1000)
        return 1;
    return (wait_ms + 999) / 1000;
}

/* The explorer may end the invocation after a step. The handler's next call then returns LI_PENDING, as after a pause. */
static void explore_replay(const li_durable *d)
{
    lii_live *l = d->live;
    const char *function = li_invocation_get_function_name(d->invocation);

    if (!lii_explore_delivery(l->registry->engine, function, "a checkpoint", LII_EXPLORE_REPLAY))
        return;
    pthread_mutex_lock(&l->lock);
    l->is_cut = 1;
    pthread_mutex_unlock(&l->lock);
}

static int32_t run_step(call *c, li_durable_work work, void *user, li_slice *result)
{
    lii_live *l = c->d->live;
    lii_update updates[2] = { c->update, c->update };
    int starts = !c->o || c->o->state == LII_IS_READY; /* one that a crash cut off has started (DUR-102) */
    uint64_t began_ms = c->o ? c->o->start_ms : lii_durable_now_ms(l->registry->engine);
    li_durable step;
    int32_t verdict;

    step_open(&step, c->d, c->id);
    step.attempt = 1;
    if (c->o)
        step.attempt += c->o->attempt;
    verdict = work(&step, user);
    updates[0].action = LII_ACT_START;
    if (verdict == LI_DONE) {
        updates[1].action = LII_ACT_SUCCEED;
        updates[1].payload = lii_slice(step.result.data, step.result.len);
    } else {
        if (step.error.len == 0)
            li_durable_fail(&step, "Error", "");
        updates[1].error = lii_slice(step.error.data, step.error.len);
        updates[1].seconds = ask_policy(c->d, step.attempt, lii_durable_now_ms(l->registry->engine) - began_ms);
        updates[1].has_options = 1;
        if (updates[1].seconds > 0)
            updates[1].action = LII_ACT_RETRY;
        else
            updates[1].action = LII_ACT_FAIL;
    }
    if (starts)
        verdict = checkpoint(c, updates, 2);
    else
        verdict = checkpoint(c, &updates[1], 1);
    step_close(&step);
    if (verdict == LI_DONE && lii_engine_explores(l->registry->engine))
        explore_replay(c->d);
    if (verdict == LI_DONE)
        verdict = known(c, result);
    if (verdict != LI_PENDING)
        return verdict;
    return lii_durable_sleep(c->d->invocation);
}

int32_t li_durable_step(li_durable *d, const char *name, li_durable_work work, void *user, li_slice *result)
{
    int32_t verdict;
    call c;

    if (!result && is_known(d, LII_TYPE_STEP, name))
        return LI_DONE;
    verdict = begin(&c, d, LII_TYPE_STEP, LII_S("Step"), name);
    if (verdict != LI_DONE)
        return verdict;
    verdict = known(&c, result);
    if (verdict != LI_PENDING)
        return verdict;
    if (c.o && c.o->state == LII_IS_PENDING)
        return lii_durable_sleep(d->invocation);
    return run_step(&c, work, user, result);
}

/* ---- what takes its time: begun once, and asked for in each turn */

static int32_t await(call *c, li_slice *result)
{
    int32_t verdict = LI_DONE;

    if (!c->o) {
        c->update.action = LII_ACT_START;
        c->update.has_options = 1;
        verdict = checkpoint(c, &c->update, 1);
    }
    if (verdict == LI_DONE)
        verdict = known(c, result);
    if (verdict != LI_PENDING)
        return verdict;
    return lii_durable_sleep(c->d->invocation);
}

int32_t li_durable_wait(li_durable *d, const char *name, uint64_t duration_ns)
{
    int32_t verdict;
    call c;

    if (is_known(d, LII_TYPE_WAIT, name))
        return LI_DONE;
    verdict = begin(&c, d, LII_TYPE_WAIT, LII_S("Wait"), name);
    if (verdict != LI_DONE)
        return verdict;
    c.update.seconds = duration_ns / LI_SECOND_NS;
    if (duration_ns % LI_SECOND_NS != 0)
        c.update.seconds++;
    return await(&c, NULL);
}

li_status li_durable_callback_options_init(li_durable_callback_options *options, size_t size)
{
    static const li_durable_callback_options defaults = LI_DURABLE_CALLBACK_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

int32_t li_durable_callback(li_durable *d, const char *name, const li_durable_callback_options *options,
                            li_slice *result)
{
    li_durable_callback_options o = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    int32_t verdict;
    lii_buf id;
    call c;

    if (!result && is_known(d, LII_TYPE_CALLBACK, name))
        return LI_DONE;
    verdict = begin(&c, d, LII_TYPE_CALLBACK, LII_S("Callback"), name);
    if (verdict != LI_DONE)
        return verdict;
    if (lii_options_read(&o, sizeof o, options, "li_durable_callback_options", NULL) != LI_OK)
        return fail_with(d, "Durable.Options", "The callback options require a newer version of the library.");
    lii_buf_init(&id, d->live->registry->allocator);
    lii_callback_id(d->live, c.update.id, &id);
    lii_buf_add_byte(&id, '\0');
    c.update.function = lii_slice(id.data, id.len - 1);
    c.update.seconds = o.timeout_s;
    c.update.heartbeat_s = o.heartbeat_s;
    verdict = await(&c, result);
    if (verdict == LI_PENDING && o.created)
        o.created(o.user, id.data);
    lii_buf_fini(&id);
    return verdict;
}

int32_t li_durable_invoke(li_durable *d, const char *name, const char *function, li_slice payload, li_slice *result)
{
    char arn[LI_DURABLE_ARN_SIZE], version[24];
    li_error err = LI_ERROR_INIT;
    int32_t verdict;
    call c;

    if (!result && is_known(d, LII_TYPE_CHAINED_INVOKE, name))
        return LI_DONE;
    verdict = begin(&c, d, LII_TYPE_CHAINED_INVOKE, LII_S("ChainedInvoke"), name);
    if (verdict != LI_DONE)
        return verdict;
    c.update.function = lii_slice(function, LI_Z);
    c.update.payload = lii_measured(payload);
    if (!c.o && lii_target_name(d->live->registry, &c.update, arn, version, 0, &err) != LI_OK)
        return fail_with(d, "InvalidParameterValueException", err.text);
    return await(&c, result);
}

/* ---- children */

int32_t li_durable_child(li_durable *d, const char *name, li_durable_work work, void *user, li_slice *result)
{
    li_durable child;
    int32_t verdict;
    call c;

    if (!result && is_known(d, LII_TYPE_CONTEXT, name))
        return LI_DONE;
    verdict = begin(&c, d, LII_TYPE_CONTEXT, LII_S("RunInChildContext"), name);
    if (verdict != LI_DONE)
        return verdict;
    if (d->live->replay) { /* what is in it is compared, too, and its result is the one of then */
        step_open(&child, d, c.id);
        work(&child, user);
        step_close(&child);
        verdict = known(&c, result);
        if (verdict != LI_PENDING)
            return verdict;
        return lii_durable_sleep(d->invocation);
    }
    verdict = known(&c, result);
    if (verdict != LI_PENDING)
        return verdict;
    c.update.action = LII_ACT_START;
    if (!c.o && checkpoint(&c, &c.update, 1) != LI_DONE)
        return LI_FAILED;
    step_open(&child, d, c.id);
    verdict = work(&child, user);
    if (verdict != LI_PENDING) {
        c.update.action = verdict == LI_DONE ? LII_ACT_SUCCEED : LII_ACT_FAIL;
        if (verdict == LI_DONE)
            c.update.payload = lii_slice(child.result.data, child.result.len);
        else if (child.error.len > 0)
            c.update.error = lii_slice(child.error.data, child.error.len);
        else
            c.update.error = LII_S("{\"ErrorType\":\"Error\"}");
        verdict = checkpoint(&c, &c.update, 1);
        if (verdict == LI_DONE)
            verdict = known(&c, result);
    }
    step_close(&child);
    return verdict;
}
