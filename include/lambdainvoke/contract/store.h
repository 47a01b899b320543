/* store.h - the contract of li_store: rows by key, in order, all or none, and what a crash leaves.
 *
 * li_contract_store_env, which opens your store for the suite, is in store_model_state.h.
 *
 * This header needs no threads. The rule "unlocked" does, so it exists only if contract/probe.h was included earlier,
 * as lambdainvoke/contract.h and contract/queue.h do. */
#ifndef LAMBDAINVOKE_CONTRACT_STORE_H
#define LAMBDAINVOKE_CONTRACT_STORE_H

#include <lambdainvoke/contract/store_failed.h>
#include <lambdainvoke/contract/store_model.h>

#ifdef __cplusplus
extern "C" {
#endif

/* One rule's world. */
typedef struct li_cs {
    li_contract *c;
    const li_contract_store_env *env;
    li_store store;
    li_store_host host;
    int32_t is_open;
    uint32_t n_given;
    char given[400];           /* what get and each gave: KEY=VALUE; */
    size_t n_text;
} li_cs;

static inline int li_cs_attach(li_cs *t)
{
    memset(&t->host, 0, sizeof t->host);
    t->host.size = sizeof t->host;
    t->host.now_ms = li_cs_now;
    t->host.engine = t;
    t->is_open = t->store.ops->open(t->store.self, &t->host, NULL) == LI_OK;
    LI_CONTRACT_CHECK(t->c, t->is_open);
    return t->is_open;
}

static inline int li_cs_open(li_cs *t, li_contract *c, const li_contract_store_env *env)
{
    memset(t, 0, sizeof *t);
    t->c = c;
    t->env = env;
    if (env->open(env->user, &t->store) != LI_OK) {
        li_contract_fail(c, "the environment opens a store", __LINE__);
        return 0;
    }
    return li_cs_attach(t);
}

static inline void li_cs_close(li_cs *t)
{
    if (t->is_open)
        t->store.ops->close(t->store.self);
    if (t->store.ops)
        t->env->close(t->env->user, &t->store);
}

static inline li_store_change li_cs_change(const char *table, const char *key, const char *value)
{
    li_store_change c;

    memset(&c, 0, sizeof c);
    c.table = li_cs_slice(table, strlen(table));
    c.key = li_cs_slice(key, strlen(key));
    if (value)
        c.value = li_cs_slice(value, strlen(value));
    c.is_removal = value == NULL;
    return c;
}

static inline void li_cs_write(li_cs *t, const char *table, const char *key, const char *value)
{
    li_store_change c = li_cs_change(table, key, value);

    LI_CONTRACT_CHECK(t->c, t->store.ops->write(t->store.self, &c, 1, NULL) == LI_OK);
}

static inline void li_cs_note(li_cs *t, const char *bytes, size_t len)
{
    if (t->n_text + len < sizeof t->given) {
        memcpy(t->given + t->n_text, bytes, len);
        t->n_text += len;
        t->given[t->n_text] = '\0';
    }
}

static inline void li_cs_value(void *user, const char *data, size_t len)
{
    ((li_cs *)user)->n_given++;
    li_cs_note((li_cs *)user, data, len);
}

static inline int32_t li_cs_row(void *user, li_slice key, li_slice value)
{
    li_cs *t = (li_cs *)user;

    t->n_given++;
    li_cs_note(t, key.ptr, key.len);
    li_cs_note(t, "=", 1);
    li_cs_note(t, value.ptr, value.len);
    li_cs_note(t, ";", 1);
    return 0;
}

static inline int32_t li_cs_first_row(void *user, li_slice key, li_slice value)
{
    li_cs_row(user, key, value);
    return 1;
}

static inline const char *li_cs_rows(li_cs *t, const char *table)
{
    t->n_text = t->n_given = 0;
    t->given[0] = '\0';
    LI_CONTRACT_CHECK(t->c, t->store.ops->each(t->store.self, li_cs_slice(table, strlen(table)), li_cs_row, t) == LI_OK);
    return t->given;
}

static inline const char *li_cs_get(li_cs *t, const char *table, const char *key)
{
    t->n_text = t->n_given = 0;
    t->given[0] = '\0';
    LI_CONTRACT_CHECK(t->c, t->store.ops->get(t->store.self, li_cs_slice(table, strlen(table)), li_cs_slice(key, strlen(key)),
                                              li_cs_value, t) == LI_OK);
    LI_CONTRACT_CHECK(t->c, t->n_given == 1);
    return t->given;
}

static inline void li_cs_rule_get(li_cs *t)
{
    li_cs_write(t, "a", "k", "v");
    LI_CONTRACT_CHECK(t->c, strcmp(li_cs_get(t, "a", "k"), "v") == 0);
    t->n_given = 0;
    LI_CONTRACT_CHECK(t->c, t->store.ops->get(t->store.self, li_cs_slice("a", 1), li_cs_slice("K", 1), li_cs_value, t) == LI_E_NOT_FOUND);
    LI_CONTRACT_CHECK(t->c, t->n_given == 0);
}

static inline void li_cs_rule_replace(li_cs *t)
{
    li_cs_write(t, "a", "k", "first and long");
    li_cs_write(t, "a", "k", "second");
    LI_CONTRACT_CHECK(t->c, strcmp(li_cs_rows(t, "a"), "k=second;") == 0);
}

static inline void li_cs_rule_remove(li_cs *t)
{
    li_cs_write(t, "a", "k", "v");
    li_cs_write(t, "a", "none", NULL);
    li_cs_write(t, "a", "k", NULL);
    li_cs_write(t, "a", "k", NULL);
    LI_CONTRACT_CHECK(t->c, strcmp(li_cs_rows(t, "a"), "") == 0);
}

static inline void li_cs_rule_order(li_cs *t)
{
    li_cs_write(t, "a", "b", "1");
    li_cs_write(t, "a", "ba", "2");
    li_cs_write(t, "a", "a", "3");
    li_cs_write(t, "a", "\xc3", "4");
    li_cs_write(t, "a", "B", "5");
    LI_CONTRACT_CHECK(t->c, strcmp(li_cs_rows(t, "a"), "B=5;a=3;b=1;ba=2;\xc3=4;") == 0);
}

static inline void li_cs_rule_stop(li_cs *t)
{
    li_cs_write(t, "a", "1", "x");
    li_cs_write(t, "a", "2", "y");
    t->n_text = t->n_given = 0;
    LI_CONTRACT_CHECK(t->c, t->store.ops->each(t->store.self, li_cs_slice("a", 1), li_cs_first_row, t) == LI_OK);
    LI_CONTRACT_CHECK(t->c, t->n_given == 1);
}

static inline void li_cs_rule_tables(li_cs *t)
{
    li_cs_write(t, "a", "k", "1");
    li_cs_write(t, "ab", "k", "2");
    li_cs_write(t, "a", "bk", "3");
    LI_CONTRACT_CHECK(t->c, strcmp(li_cs_rows(t, "a"), "bk=3;k=1;") == 0);
    LI_CONTRACT_CHECK(t->c, strcmp(li_cs_rows(t, "ab"), "k=2;") == 0);
    LI_CONTRACT_CHECK(t->c, strcmp(li_cs_rows(t, "none"), "") == 0);
}

static inline void li_cs_rule_batch(li_cs *t)
{
    li_store_change c[4];

    li_cs_write(t, "a", "old", "1");
    c[0] = li_cs_change("a", "x", "1");
    c[1] = li_cs_change("b", "y", "2");
    c[2] = li_cs_change("a", "old", NULL);
    c[3] = li_cs_change("a", "x", "3");
    LI_CONTRACT_CHECK(t->c, t->store.ops->write(t->store.self, c, 4, NULL) == LI_OK);
    LI_CONTRACT_CHECK(t->c, strcmp(li_cs_rows(t, "a"), "x=3;") == 0);
    LI_CONTRACT_CHECK(t->c, strcmp(li_cs_rows(t, "b"), "y=2;") == 0);
    LI_CONTRACT_CHECK(t->c, t->store.ops->write(t->store.self, c, 0, NULL) == LI_OK);
}

static inline void li_cs_rule_bytes(li_cs *t)
{
    li_store_change c;
    char all[256];
    int i;

    for (i = 0; i < 256; i++)
        all[i] = (char)i;
    memset(&c, 0, sizeof c);
    c.table = li_cs_slice("a", 1);
    c.key = li_cs_slice(all, 256);
    c.value = li_cs_slice(all, 256);
    LI_CONTRACT_CHECK(t->c, t->store.ops->write(t->store.self, &c, 1, NULL) == LI_OK);
    c.value = li_cs_slice(NULL, 0);
    c.key = li_cs_slice(NULL, 0);
    LI_CONTRACT_CHECK(t->c, t->store.ops->write(t->store.self, &c, 1, NULL) == LI_OK);
    t->n_text = t->n_given = 0;
    LI_CONTRACT_CHECK(t->c, t->store.ops->get(t->store.self, c.table, li_cs_slice(all, 256), li_cs_value, t) == LI_OK);
    LI_CONTRACT_CHECK(t->c, t->n_text == 256 && memcmp(t->given, all, 256) == 0);
    t->n_text = t->n_given = 0;
    LI_CONTRACT_CHECK(t->c, t->store.ops->get(t->store.self, c.table, c.key, li_cs_value, t) == LI_OK);
    LI_CONTRACT_CHECK(t->c, t->n_text == 0 && t->n_given == 1);
}

static inline void li_cs_rule_reopen(li_cs *t)
{
    li_cs_write(t, "a", "k", "v");
    t->store.ops->close(t->store.self);
    t->is_open = 0;
    if (li_cs_attach(t))
        LI_CONTRACT_CHECK(t->c, strcmp(li_cs_rows(t, "a"), "k=v;") == 0);
}

static inline int li_cs_is_shared(const li_store_ops *ops)
{
    return ops->size > offsetof(li_store_ops, changes) && ops->changes;
}

/* Notes all rules for durable stores that lack a function. */
static inline void li_cs_note_left_out(li_cs *t)
{
    if (!(t->store.ops->caps & LI_STORE_DURABLE))
        return;
    if (!t->env->reopen_after_crash)
        li_contract_leave_out(t->c, "survives", "reopen_after_crash");
    li_contract_leave_out_faults(t->c, "model", t->env->reopen_after_crash != NULL);
    if (!li_cs_is_shared(t->store.ops) && !t->c->open_second_store)
        li_contract_leave_out(t->c, "one-owner", "open_second_store");
}

static inline void li_cs_rule_survives(li_cs *t)
{
    li_cs_note_left_out(t);
    if (!(t->store.ops->caps & LI_STORE_DURABLE) || !t->env->reopen_after_crash) {
        li_contract_not_claimed(t->c);
        t->c->has_failed = 1;  /* said */
        return;
    }
    li_cs_write(t, "a", "k", "v");
    li_cs_write(t, "a", "gone", "v");
    li_cs_write(t, "a", "gone", NULL);
    LI_CONTRACT_CHECK(t->c, t->env->reopen_after_crash(t->env->user, &t->store) == LI_OK);
    t->is_open = 0;
    if (!t->c->has_failed && li_cs_attach(t))
        LI_CONTRACT_CHECK(t->c, strcmp(li_cs_rows(t, "a"), "k=v;") == 0);
}

static inline void li_cs_submitted(void *user, li_status status)
{
    li_cs *t = (li_cs *)user;

    t->n_given++;
    LI_CONTRACT_CHECK(t->c, status == LI_OK);
}

static inline void li_cs_rule_submit(li_cs *t)
{
    li_store_change c[2];

    if (t->store.ops->size <= offsetof(li_store_ops, submit) || !t->store.ops->submit) {
        li_contract_not_claimed(t->c);
        t->c->has_failed = 1;  /* said */
        return;
    }
    t->n_given = 0;
    c[0] = li_cs_change("a", "k", "v");
    c[1] = li_cs_change("a", "l", "w");
    LI_CONTRACT_CHECK(t->c, t->store.ops->submit(t->store.self, c, 2, li_cs_submitted, t) == LI_OK);
    li_cs_write(t, "a", "l", "x");
    LI_CONTRACT_CHECK(t->c, t->n_given == 1);
    LI_CONTRACT_CHECK(t->c, strcmp(li_cs_rows(t, "a"), "k=v;l=x;") == 0);
}

/* why is the failure to report if the second store opens. */
static inline void li_cs_try_second(li_cs *t, const char *why)
{
    li_store second = { NULL, NULL };
    li_status status = t->c->open_second_store(t->env->user, &second);

    if (status != LI_OK) {
        LI_CONTRACT_CHECK(t->c, status == LI_E_BUSY);
        return;
    }
    if (second.ops->open(second.self, &t->host, NULL) == LI_OK) {
        li_contract_fail_with(t->c, why);
        second.ops->close(second.self);
    }
    if (second.ops->free)
        second.ops->free(second.self);
}

/* The second attempt finds a store whose refused open releases the owner's lock. */
static inline void li_cs_rule_one_owner(li_contract *c, const li_contract_store_env *env)
{
    li_cs t;

    if (!li_contract_begin_if(c, "store", "one-owner", c->open_second_store != NULL))
        return;
    if (li_cs_open(&t, c, env) && (t.store.ops->caps & LI_STORE_DURABLE) && !li_cs_is_shared(t.store.ops)) {
        li_cs_write(&t, "a", "k", "v");
        li_cs_try_second(&t, "open succeeded on storage that another store has open, so two engines would overwrite "
                             "each other's rows. Take a lock in open, and return LI_E_BUSY if it is held");
        if (!c->has_failed)
            li_cs_try_second(&t, "a store whose open was refused has released the lock of the owner, because a third store "
                                 "could then open. In open and free, release only a lock that this store has taken");
        li_cs_write(&t, "a", "l", "w");
        LI_CONTRACT_CHECK(c, strcmp(li_cs_rows(&t, "a"), "k=v;l=w;") == 0);
    }
    li_cs_close(&t);
    li_contract_end(c);
}

#ifdef LAMBDAINVOKE_CONTRACT_PROBE_H
static inline void li_cs_use(void *user)
{
    li_cs_get((li_cs *)user, "a", "k");
}

static inline void li_cs_value_probing(void *probe, const char *data, size_t len)
{
    (void)data;
    (void)len;
    li_contract_probe_run((li_contract_probe *)probe);
}

/* store.h promises that the callback of get may use the store. */
static inline void li_cs_rule_unlocked(li_contract *c, const li_contract_store_env *env)
{
    li_contract_probe probe;
    li_cs t;

    if (!li_contract_begin(c, "store", "unlocked"))
        return;
    li_contract_probe_init(&probe, li_cs_use, &t);
    if (li_cs_open(&t, c, env)) {
        li_cs_write(&t, "a", "k", "v");
        t.store.ops->get(t.store.self, li_cs_slice("a", 1), li_cs_slice("k", 1), li_cs_value_probing, &probe);
    }
    if (li_contract_probe_was_blocked(&probe))
        li_contract_fail_with(c, "get calls value while it holds a lock that another get takes");
    li_cs_close(&t);
    li_contract_end(c);
}
#endif

static inline void li_cs_rule_failed_index(li_contract *c, const li_contract_store_env *env)
{
    li_cs t;

    if (!li_contract_begin(c, "store", "failed-index"))
        return;
    if (li_cs_open(&t, c, env))
        li_csf_check(c, &t.store);
    li_cs_close(&t);
    li_contract_end(c);
}

/* Runs the rules, and reports the results to c. Afterwards, c->n_failed is the number of failures. */
static inline void li_contract_store(li_contract *c, const li_contract_store_env *env)
{
    static const struct {
        const char *name;
        void (*run)(li_cs *t);
    } rules[] = {
        { "get", li_cs_rule_get }, /* a row is found by its key, and only by its key */
        { "replace", li_cs_rule_replace }, /* a key has one value */
        { "remove", li_cs_rule_remove }, /* what is removed is gone; removing nothing is no error */
        { "order", li_cs_rule_order }, /* rows come in order of key bytes */
        { "stop", li_cs_rule_stop }, /* each ends when it is told to */
        { "tables", li_cs_rule_tables }, /* tables do not mix */
        { "batch", li_cs_rule_batch }, /* changes of one write are all there, in their order */
        { "bytes", li_cs_rule_bytes }, /* every byte, and none */
        { "reopen", li_cs_rule_reopen }, /* what was written stays over a close */
        { "submit", li_cs_rule_submit }, /* of a store that has it: written in its turn, done is called once */
        { "survives", li_cs_rule_survives }, /* and, of a store that claims LI_STORE_DURABLE, over a crash */
    };
    size_t i;
    li_cs t;

    for (i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        if (!li_contract_begin(c, "store", rules[i].name))
            continue;
        if (li_cs_open(&t, c, env))
            rules[i].run(&t);
        li_cs_close(&t);
        li_contract_end(c);
    }
    li_cs_rule_one_owner(c, env);
#ifdef LAMBDAINVOKE_CONTRACT_PROBE_H
    li_cs_rule_unlocked(c, env);
#endif
    li_cs_rule_failed_index(c, env);
    li_cs_rule_model(c, env);
    /* In a run of all rules, "survives" has noted what is left out. */
    if (c->has_failed || !(li_contract_has_selected(c, "model") || li_contract_has_selected(c, "one-owner")))
        return;
    if (li_cs_open(&t, c, env))
        li_cs_note_left_out(&t);
    li_cs_close(&t);
}

#ifdef __cplusplus
}
#endif
#endif
