/* credit.c - enforces reserved concurrency across all hosts. Each unit of it is a credit: a row that a host borrows for
 * a short time.
 *
 * A host that has no free credit asks for one, then for two, four and so on. After MOMENT_MS it returns those that no
 * handler uses. If other hosts are waiting, it also returns the rest as their handlers end. A host that has written no
 * heartbeat for half a TTL stops using its credits, and other hosts get them only after its last handler must have
 * ended.
 *
 * The events of a job queue borrow nothing, because their take claims the same rows (limits.c). */
#include <stdio.h>
#include <string.h>

#include "base/invariant.h"
#include "storage/postgres/postgres.h"

enum { MOMENT_MS = 100, REFUSED_MS = 30, YIELD_MS = 10 };

static lii_pg_credit *credit_of(lii_pg *q, const char *function)
{
    size_t i;
    lii_pg_credit *credits;

    for (i = 0; i < q->lending.n; i++)
        if (strcmp(q->lending.credits[i].name, function) == 0)
            return &q->lending.credits[i];
    credits = lii_grow(&q->allocator, q->lending.credits, &q->lending.cap, q->lending.n + 1, sizeof *credits);
    if (!credits)
        return NULL;
    q->lending.credits = credits;
    credits = &q->lending.credits[q->lending.n++];
    memset(credits, 0, sizeof *credits);
    snprintf(credits->name, sizeof credits->name, "%s", function);
    credits->next = 1;
    return credits;
}

/* Returns this host's number, or 0 if other hosts may consider it dead. If the number has changed, the credits that
 * were borrowed under the old one are dropped. */
static uint64_t living_host(lii_pg *q)
{
    uint64_t host = 0;
    size_t i;

    pthread_mutex_lock(&q->lock);
    if (!atomic_load(&q->has_keeper) || lii_pg_clock_ms() - q->locked.alive_ms <= q->ttl_ms / 2)
        host = q->locked.id;
    pthread_mutex_unlock(&q->lock);
    if (host != 0 && host != q->lending.host) {
        for (i = 0; i < q->lending.n; i++) {
            q->host->lend(q->host->engine, q->lending.credits[i].name, 0);
            q->lending.credits[i].held = 0;
        }
        q->lending.host = host;
    }
    return host;
}

static void add_function(lii_pg_call *call, int sql, const lii_pg_credit *c)
{
    lii_pg_call_init(call, sql);
    lii_pg_add_bytes(call, c->name, strlen(c->name));
}

/* A function with a limit cannot run without credits, so a failure goes to the log and to the health check. */
static void report(lii_pg *q, const lii_pg_credit *c, li_status status, const li_error *err)
{
    char text[400 + LII_PG_FUNCTION_SIZE];

    if (status == LI_OK) {
        lii_pg_note(q, LI_QUEUE_NOTE_READABLE, NULL, NULL, "");
        return;
    }
    snprintf(text, sizeof text, "cannot get the reserved concurrency of %s: %.300s", c->name, err->text);
    if (q->lend.is_over_limit && q->sharing)
        q->sharing->read_failed(q->host->engine, "PostgreSQL's connection limit is reached", text);
    else
        lii_pg_note(q, LI_QUEUE_NOTE_UNREADABLE, NULL, NULL, text);
}

static int is_of_tenant(const lii_pg_credit *c)
{
    return strchr(c->name, '@') != NULL;
}

/* A take claims a tenant's slots under a lock, and the upkeep deletes its free rows. */
static li_status ask_for_more(lii_pg *q, lii_pg_credit *c, uint64_t reserved, uint64_t timeout_ms, uint64_t *n)
{
    enum { AT_LOCK, AT_ROWS, AT_BORROW, N_CALLS };
    size_t first = c->made >= reserved ? AT_BORROW : AT_ROWS;
    PGresult *results[N_CALLS] = { NULL };
    li_error err = LI_ERROR_INIT;
    lii_pg_call calls[N_CALLS];
    li_status status;

    if (is_of_tenant(c))
        first = AT_LOCK;
    add_function(&calls[AT_LOCK], LII_PG_AWAIT_TENANT, c);
    add_function(&calls[AT_ROWS], LII_PG_CREDITS, c);
    lii_pg_add_number(&calls[AT_ROWS], reserved);
    add_function(&calls[AT_BORROW], LII_PG_BORROW, c);
    lii_pg_add_number(&calls[AT_BORROW], reserved);
    lii_pg_add_number(&calls[AT_BORROW], q->lending.host);
    lii_pg_add_number(&calls[AT_BORROW], timeout_ms);
    lii_pg_add_number(&calls[AT_BORROW], c->next);
    status = lii_pg_ask(q, &q->lend, &calls[first], N_CALLS - first, &results[first], &err);
    report(q, c, status, &err);
    *n = status == LI_OK ? (uint64_t)PQntuples(results[AT_BORROW]) : 0;
    lii_pg_clear(results, N_CALLS);
    if (status == LI_OK && c->made < reserved)
        c->made = reserved;
    return status;
}

static void tell_want(lii_pg *q, const lii_pg_credit *c)
{
    PGresult *result;
    lii_pg_call call;

    add_function(&call, LII_PG_WANT, c);
    lii_pg_add_number(&call, q->lending.host);
    lii_pg_ask(q, &q->lend, &call, 1, &result, NULL);
    lii_pg_clear(&result, 1);
}

void lii_pg_borrow(void *self, const char *function, uint64_t reserved, uint64_t timeout_ms)
{
    lii_pg *q = self;
    lii_pg_credit *c;
    uint64_t n = 0;
    li_status status;

    pthread_mutex_lock(&q->lend.lock);
    c = living_host(q) ? credit_of(q, function) : NULL;
    if (c && lii_pg_clock_ms() >= c->again_ms) {
        status = ask_for_more(q, c, reserved, timeout_ms, &n);
        LII_ASSERT(n <= c->next && n <= reserved);
        if (status != LI_OK)
            c->is_doubted = 1;
        if (n > 0) {
            c->held += n;
            c->is_yielding = 0;
            c->next *= 2;
            q->host->lend(q->host->engine, c->name, c->held);
        } else {
            if (status == LI_OK)
                tell_want(q, c);
            c->again_ms = lii_pg_clock_ms() + REFUSED_MS;
        }
        pthread_cond_signal(&q->lending.work);
    }
    pthread_mutex_unlock(&q->lend.lock);
}

static void give_back(lii_pg *q, lii_pg_credit *c)
{
    uint64_t used = q->host->lend(q->host->engine, c->name, 0);
    li_error err = LI_ERROR_INIT;
    li_status status;
    PGresult *result;
    lii_pg_call call;

    LII_ASSERT(q->lending.host != 0); /* 0 marks the free credits */
    if (used < c->held)
        c->held = used;
    c->next = 1;
    add_function(&call, LII_PG_GIVE_BACK, c);
    lii_pg_add_number(&call, q->lending.host);
    lii_pg_add_number(&call, used);
    status = lii_pg_ask(q, &q->lend, &call, 1, &result, &err);
    report(q, c, status, &err);
    c->is_doubted = status != LI_OK;
    if (status == LI_OK)
        c->held = lii_pg_number(result, 0, 1);
    c->is_yielding = !c->is_doubted && lii_pg_number(result, 0, 0) != 0;
    if (c->is_yielding)
        c->again_ms = lii_pg_clock_ms() + MOMENT_MS + REFUSED_MS; /* let the waiting hosts borrow first */
    else if (c->held > 0)
        q->host->lend(q->host->engine, c->name, c->held);
    lii_pg_clear(&result, 1);
}

static int has_any(const lii_pg *q)
{
    size_t i;

    for (i = 0; i < q->lending.n; i++)
        if (q->lending.credits[i].held > 0 || q->lending.credits[i].is_doubted)
            return 1;
    return 0;
}

/* A process may meet a million tenants, so it keeps only those that have credits. */
static void forget_idle_tenants(lii_pg *q)
{
    uint64_t now_ms = lii_pg_clock_ms();
    size_t n = 0;

    for (size_t i = 0; i < q->lending.n; i++) {
        const lii_pg_credit *c = &q->lending.credits[i];

        if (!is_of_tenant(c) || c->held > 0 || c->is_doubted || now_ms < c->again_ms)
            memmove(&q->lending.credits[n++], c, sizeof *c);
    }
    q->lending.n = n;
}

static void give_back_all(lii_pg *q)
{
    uint64_t host = living_host(q);
    size_t i;

    for (i = 0; i < q->lending.n; i++) {
        lii_pg_credit *c = &q->lending.credits[i];

        if (host == 0)
            q->host->lend(q->host->engine, c->name, 0);
        else if (c->held > 0 || c->is_doubted)
            give_back(q, c);
    }
    forget_idle_tenants(q);
}

void lii_pg_give_back(lii_pg *q)
{
    pthread_mutex_lock(&q->lend.lock);
    give_back_all(q);
    pthread_mutex_unlock(&q->lend.lock);
}

void lii_pg_give_back_function(void *self, const char *function)
{
    lii_pg *q = self;
    lii_pg_credit *c;

    pthread_mutex_lock(&q->lend.lock);
    c = living_host(q) ? credit_of(q, function) : NULL;
    if (c)
        give_back(q, c);
    else
        q->host->lend(q->host->engine, function, 0);
    pthread_mutex_unlock(&q->lend.lock);
}

void lii_pg_doubt_credits(lii_pg *q, const char *function)
{
    lii_pg_credit *c;

    pthread_mutex_lock(&q->lend.lock);
    c = credit_of(q, function);
    if (c)
        c->is_doubted = 1;
    pthread_cond_signal(&q->lending.work);
    pthread_mutex_unlock(&q->lend.lock);
}

void lii_pg_lending_end(lii_pg *q)
{
    PGresult *result;
    lii_pg_call call;
    size_t i;

    pthread_mutex_lock(&q->lend.lock);
    for (i = 0; i < q->lending.n && q->lending.host != 0; i++) {
        add_function(&call, LII_PG_GIVE_BACK, &q->lending.credits[i]);
        lii_pg_add_number(&call, q->lending.host);
        lii_pg_add_number(&call, 0);
        if (q->lending.credits[i].held > 0 || q->lending.credits[i].is_doubted) {
            lii_pg_ask(q, &q->lend, &call, 1, &result, NULL);
            lii_pg_clear(&result, 1);
        }
    }
    q->lending.n = 0;
    pthread_mutex_unlock(&q->lend.lock);
}

/* Returns the credits that other hosts wait for and whose handlers have ended. Returns 1 if more are to follow. */
static int yield_unused(lii_pg *q)
{
    int has_more = 0;

    for (size_t i = 0; i < q->lending.n; i++) {
        lii_pg_credit *c = &q->lending.credits[i];

        if (!c->is_yielding || c->held == 0)
            continue;
        if (q->host->lend(q->host->engine, c->name, 0) < c->held)
            give_back(q, c);
        has_more = 1;
    }
    return has_more;
}

static void wait_a_moment(lii_pg *q)
{
    uint64_t until_ns = lii_os_after_ms(MOMENT_MS);

    while (!q->lending.is_stopping && lii_os_now_ns() < until_ns)
        lii_os_cond_wait(&q->lending.work, &q->lend.lock, yield_unused(q) ? lii_os_after_ms(YIELD_MS) : until_ns);
}

void *lii_pg_lender(void *user)
{
    lii_pg *q = user;

    pthread_mutex_lock(&q->lend.lock);
    while (!q->lending.is_stopping) {
        if (!has_any(q)) {
            pthread_cond_wait(&q->lending.work, &q->lend.lock);
            continue;
        }
        wait_a_moment(q);
        give_back_all(q);
    }
    pthread_mutex_unlock(&q->lend.lock);
    return NULL;
}
