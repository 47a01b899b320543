/* link.c - one database connection. The statements of a transaction are sent together in libpq's pipeline mode, and
 * their results are awaited until a deadline. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/number.h"
#include "base/redact.h"
#include "storage/postgres/postgres.h"

uint64_t lii_pg_clock_ms(void)
{
    return lii_os_now_ns() / LI_MS_NS;
}

/* ---- arguments, in PostgreSQL's binary form: numbers are big-endian */

static void write_big(char *out, uint64_t value, size_t len)
{
    while (len > 0) {
        out[--len] = (char)(value & 255);
        value >>= 8;
    }
}

enum { NO_VALUE = -1 };

void lii_pg_call_init(lii_pg_call *call, int sql)
{
    call->sql = sql;
    call->n = 0;
}

/* Clamps a value to the range of bigint, so that UINT64_MAX ("never") does not become negative. */
static uint64_t bounded(uint64_t value)
{
    return value > INT64_MAX ? INT64_MAX : value;
}

void lii_pg_add_number(lii_pg_call *call, uint64_t value)
{
    write_big(call->numbers[call->n], bounded(value), 8);
    call->lengths[call->n] = 8;
    call->values[call->n++] = NULL;
}

void lii_pg_add_bytes(lii_pg_call *call, const void *data, size_t len)
{
    call->values[call->n] = len ? data : "";
    call->lengths[call->n++] = (int)len;
}

void lii_pg_add_array(lii_pg_call *call, const lii_buf *array)
{
    lii_pg_add_bytes(call, array->data, array->len);
}

void lii_pg_make_null(lii_pg_call *call, int n)
{
    call->values[n] = NULL;
    call->lengths[n] = NO_VALUE;
}

/* The header of a binary array: dimensions, NULL flag, element type, count and lower bound, with 4 bytes each. */
enum { ARRAY_HEAD = 20, ARRAY_COUNT = 12 };

void lii_pg_array_begin(lii_buf *array, uint32_t type)
{
    char head[ARRAY_HEAD];

    memset(head, 0, sizeof head);
    head[3] = 1;
    head[7] = 1;
    write_big(head + 8, type, 4);
    head[19] = 1;
    lii_buf_clear(array);
    lii_buf_add(array, head, sizeof head);
}

void lii_pg_arrays_begin(lii_buf *arrays, const char *types)
{
    size_t i;

    for (i = 0; types[i]; i++) {
        if (types[i] == 'n')
            lii_pg_array_begin(&arrays[i], LII_PG_INT8);
        else if (types[i] == 'u')
            lii_pg_array_begin(&arrays[i], LII_PG_UUID);
        else
            lii_pg_array_begin(&arrays[i], LII_PG_BYTEA);
    }
}

void lii_pg_array_add(lii_buf *array, const void *data, size_t len)
{
    char *at = lii_buf_extend(array, 4 + (data ? len : 0));

    if (!at)
        return;
    write_big(at, data ? len : UINT32_MAX, 4);
    if (data && len)
        memcpy(at + 4, data, len);
    write_big(array->data + ARRAY_COUNT, lii_read_be(array->data + ARRAY_COUNT, 4) + 1, 4);
}

void lii_pg_array_add_number(lii_buf *array, uint64_t value)
{
    char number[8];

    write_big(number, bounded(value), 8);
    lii_pg_array_add(array, number, 8);
}

uint64_t lii_pg_number(const PGresult *result, int row, int column)
{
    uint64_t value = lii_read_be(PQgetvalue(result, row, column), (size_t)PQgetlength(result, row, column));

    return value == INT64_MAX ? UINT64_MAX : value;
}

li_slice lii_pg_bytes(const PGresult *result, int row, int column)
{
    li_slice s;

    s.ptr = PQgetvalue(result, row, column);
    s.len = (size_t)PQgetlength(result, row, column);
    return s;
}

/* ---- the connection */

enum { SILENCE_MS = 3000 }; /* a shorter wait for the database is no outage */

uint64_t lii_pg_silent_ms(lii_pg *q)
{
    uint64_t since_ms = atomic_load(&q->unanswered_ms);

    if (since_ms && atomic_load(&q->has_keeper))
        return lii_pg_clock_ms() - since_ms;
    return 0;
}

/* After a TTL without an answer, only the keeper goes on trying. The other links fail at once, so that no worker or
 * request waits for them. */
static int is_cut_off(lii_pg *q, const lii_pg_link *link)
{
    return link != &q->keep && lii_pg_silent_ms(q) > (q->ttl_ms > SILENCE_MS ? q->ttl_ms : SILENCE_MS);
}

/* Detects the warning "canceling wait for synchronous replication": the primary has the commit, but the standby may
 * not. */
static void notice(void *user, const PGresult *result)
{
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *severity = PQresultErrorField(result, PG_DIAG_SEVERITY_NONLOCALIZED);

    if (state && severity && strcmp(severity, "WARNING") == 0 && strcmp(state, "01000") == 0)
        ((lii_pg_link *)user)->is_doubted = 1;
}

void lii_pg_disconnect(lii_pg_link *link)
{
    if (link->conn)
        PQfinish(link->conn);
    link->conn = NULL;
    link->n_unread = 0;
    link->has_prepared = 0;
    memset(link->is_prepared, 0, sizeof link->is_prepared);
}

/* Extracts the reason for the last server that libpq tried, from a message such as `connection to server at "…", port …
 * failed: FATAL: …`. A hint on the next line is left out. */
static li_slice reason_of(const char *text)
{
    static const char *const marks[] = { "failed: ", "FATAL:  " };
    const char *at = text;
    const char *next;
    size_t i;

    for (i = 0; i < sizeof marks / sizeof marks[0]; i++)
        while ((next = strstr(at, marks[i])) != NULL)
            at = next + strlen(marks[i]);
    return lii_slice(at, strcspn(at, "\n"));
}

/* libpq has no SQLSTATE for a failed connection, so this recognizes only a server that speaks English. */
static int is_connection_limit(const char *text)
{
    return strstr(text, "too many connections") || strstr(text, "too many clients") || strstr(text, "connection slots");
}

/* libpq's message does not always show this, for example if it could not resolve a name. */
static int lacks_descriptors(void)
{
    int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return errno == EMFILE || errno == ENFILE;
    close(fd);
    return 0;
}

/* The server may close an idle connection, as idle_session_timeout does. A statement on it would have an unknown outcome.
 * The first read gets the server's last message, and the second the end. */
static int is_still_connected(lii_pg_link *link)
{
    enum { IDLE_MS = 100, READS = 2 };
    uint64_t now_ms = lii_pg_clock_ms();
    int was_idle = now_ms - link->used_ms >= IDLE_MS;

    link->used_ms = now_ms;
    for (int i = 0; i < READS && was_idle && link->conn; i++)
        if (!PQconsumeInput(link->conn))
            return 0;
    return PQstatus(link->conn) == CONNECTION_OK;
}

/* Waits until something can be read or written. Returns 0 if the deadline has passed, or the host is cut off. The
 * keeper goes on sending heartbeats meanwhile. */
static int wait_for(lii_pg *q, lii_pg_link *link, int wants_write, uint64_t until_ms)
{
    enum { LOOK_MS = 250, LOOKS_PER_TTL = 4 * LII_PG_BEATS };
    struct pollfd p = { PQsocket(link->conn), (short)(POLLIN | (wants_write ? POLLOUT : 0)), 0 };
    int owes_heartbeats = link == &q->keep && lii_pg_is_keeper();
    uint64_t began_ms = lii_pg_clock_ms();
    uint64_t look_ms = LOOK_MS;
    uint64_t now_ms;

    if (owes_heartbeats && q->ttl_ms / LOOKS_PER_TTL < look_ms)
        look_ms = q->ttl_ms / LOOKS_PER_TTL + 1;
    while ((now_ms = lii_pg_clock_ms()) < until_ms) {
        if (poll(&p, 1, (int)(until_ms - now_ms < look_ms ? until_ms - now_ms : look_ms)) != 0)
            return 1;
        if (is_cut_off(q, link) || lii_pg_stops_waiting(q, began_ms))
            break;
        if (owes_heartbeats)
            lii_pg_pulse(q, now_ms - began_ms);
    }
    return 0;
}

/* Without this, a dead client's session keeps its locks for the two hours of the system's keepalive. A pooler would refuse
 * the settings at the login, and its sessions are not ours, so a statement sets them only if the process IDs match.
 * Returns 0 if there is no response. A server that refuses the statement is used as it is. */
static int set_server_keepalive(lii_pg *q, lii_pg_link *link)
{
    uint64_t wait_ms = link->answer_ms; /* a pooler may have no free session */
    uint64_t until_ms;
    char pid[16];
    const char *value = pid;

    if (atomic_load(&q->is_direct) && q->dialing.timeout_ms < wait_ms)
        wait_ms = q->dialing.timeout_ms;
    until_ms = lii_pg_clock_ms() + wait_ms;
    snprintf(pid, sizeof pid, "%d", PQbackendPID(link->conn));
    if (!PQsendQueryParams(link->conn, q->sql[LII_PG_KEEPALIVE], 1, NULL, &value, NULL, NULL, 0))
        return 0;
    for (;;) {
        PGresult *result;

        while (PQisBusy(link->conn))
            if (!wait_for(q, link, 0, until_ms) || !PQconsumeInput(link->conn))
                return 0;
        result = PQgetResult(link->conn);
        if (!result)
            return PQstatus(link->conn) == CONNECTION_OK;
        PQclear(result);
    }
}

li_status lii_pg_connect(lii_pg *q, lii_pg_link *link, li_error *err)
{
    /* The URI (dbname) overrides the parameters before it, and those after it override the URI. */
    const char *const names[] = { "connect_timeout",           "target_session_attrs",
                                  "tcp_user_timeout",          "keepalives_idle",
                                  "fallback_application_name", "dbname",
                                  "client_encoding",           NULL };
    const char *const values[] = { "3", "read-write", "10000", "5", "lambdainvoke", q->uri, "UTF8", NULL };
    li_slice why;
    li_status status;

    if (is_cut_off(q, link) || lii_pg_has_stopped_trying(q, link)) {
        if (link == &q->commit) /* an error on an open connection counts as a refusal, which is not retried */
            lii_pg_disconnect(link);
        return lii_fail(err, LI_E_IO, LI_DETAIL_NONE, NULL, 0,
                        "%s: the database cannot be reached, or a table is locked", q->place);
    }
    if (is_still_connected(link) && link->generation == atomic_load(&q->generation))
        return LI_OK;
    lii_pg_disconnect(link);
    /* Others have just waited for it. The keeper tries anyway, because its error goes into the log. */
    if (link->failed_ms && lii_pg_clock_ms() - link->failed_ms < LII_PG_AGAIN_MS && !lii_pg_is_keeper())
        return lii_fail(err, LI_E_IO, LI_DETAIL_NONE, NULL, 0, "%s: %s", q->place,
                        link->is_over_limit ? "too many connections or open files" : "not connected to the database");
    link->generation = atomic_load(&q->generation);
    link->conn = lii_pg_dial(q, names, values);
    link->is_over_limit = is_connection_limit(PQerrorMessage(link->conn));
    if (PQstatus(link->conn) == CONNECTION_OK)
        PQsetNoticeReceiver(link->conn, notice, link);
    if (PQstatus(link->conn) == CONNECTION_OK && set_server_keepalive(q, link)) {
        if (link->n_opened > 0 && (link == &q->keep || link == &q->commit))
            atomic_store(&q->has_gap, 1);
        /* The idle connections have probably died with the keeper's, and each would wait for its own timeout. */
        if (link == &q->keep && lii_pg_silent_ms(q) > SILENCE_MS)
            link->generation = atomic_fetch_add(&q->generation, 1) + 1;
        link->n_opened++;
        link->failed_ms = 0;
        return LI_OK;
    }
    link->failed_ms = lii_pg_clock_ms();
    if (lacks_descriptors())
        link->is_over_limit = 1;
    why = reason_of(link->conn ? PQerrorMessage(link->conn) : "out of memory");
    if (PQstatus(link->conn) != CONNECTION_BAD)
        why = lii_slice("timeout expired", LI_Z);
    status = link->conn && PQconnectionNeedsPassword(link->conn) ? LI_E_DENIED : LI_E_IO;
    lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "%s: %.*s", q->place, LII_TEXT(why));
    lii_pg_disconnect(link);
    return lii_redact_error(err, status, lii_slice(q->uri, LI_Z));
}

int lii_pg_is_error(const PGresult *result, const char *sqlstate)
{
    const char *state = result ? PQresultErrorField(result, PG_DIAG_SQLSTATE) : NULL;

    return state && strcmp(state, sqlstate) == 0;
}

/* The database has become read-only, and another host of the URI may have been promoted. Every link reconnects before
 * its next statement. That includes links that only read, which would otherwise keep reading the old database without
 * an error. */
static void check_demotion(lii_pg *q, const lii_pg_link *link, const PGresult *result)
{
    unsigned long long seen = link->generation;

    if (lii_pg_is_error(result, "25006"))
        atomic_compare_exchange_strong(&q->generation, &seen, seen + 1); /* unless another link has found it first */
}

static li_status status_of(const PGresult *result)
{
    static const struct {
        const char *state; /* an SQLSTATE, or its two-character class */
        li_status status;
    } known[] = { { "53100", LI_E_NOSPC },   { "42501", LI_E_DENIED }, { "57014", LI_E_TIMEOUT },
                  { "55P03", LI_E_TIMEOUT }, { "54", LI_E_TOO_LARGE }, { "LI001", LI_E_CONFLICT } };
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    size_t i;

    for (i = 0; state && i < sizeof known / sizeof known[0]; i++)
        if (strncmp(state, known[i].state, strlen(known[i].state)) == 0)
            return known[i].status;
    return LI_E_IO;
}

void lii_pg_clear(PGresult **results, size_t n)
{
    while (n > 0) {
        PQclear(results[--n]);
        results[n] = NULL;
    }
}

/* Results up to the end of the transaction, without those of send_transaction's n_own statements.
 * n_unread transactions come before it, which nobody waited for. -1: the connection is over. */
static int collect(lii_pg *q, lii_pg_link *link, size_t n_own, size_t n, PGresult **results, uint64_t until_ms)
{
    size_t at = 0;

    for (;;) {
        PGresult *result;
        int unsent = PQflush(link->conn);

        if (unsent < 0)
            return -1;
        if (PQisBusy(link->conn) || unsent > 0) {
            if (!wait_for(q, link, unsent, until_ms) || !PQconsumeInput(link->conn))
                return -1;
            if (PQisBusy(link->conn))
                continue;
        }
        result = PQgetResult(link->conn);
        check_demotion(q, link, result);
        if (!result) {
            if (PQstatus(link->conn) != CONNECTION_OK)
                return -1;
            if (link->n_unread == 0)
                at++;
        } else if (PQresultStatus(result) == PGRES_PIPELINE_SYNC) {
            PQclear(result);
            if (link->n_unread == 0)
                return 0;
            link->n_unread--;
        } else if (link->n_unread == 0 && at >= n_own && at < n_own + n && !results[at - n_own]) {
            results[at - n_own] = result;
        } else { /* an error after the last statement means that the commit has failed */
            int is_bad = link->n_unread == 0 && PQresultStatus(result) == PGRES_FATAL_ERROR;

            PQclear(result);
            if (is_bad)
                return -1;
        }
    }
}

/* Prepares each statement once for each connection, in a transaction of its own. Nobody waits for that result, because
 * a failure shows when the statement is used. */
static int prepare(lii_pg *q, lii_pg_link *link, const lii_pg_call *calls, size_t n)
{
    size_t i;

    for (i = 0; i < n && atomic_load(&q->is_direct); i++) {
        if (link->is_prepared[calls[i].sql])
            continue;
        link->is_prepared[calls[i].sql] = 1;
        link->has_prepared = 1;
        if (!PQsendPrepare(link->conn, q->names[calls[i].sql], q->sql[calls[i].sql], 0, NULL) ||
            !PQpipelineSync(link->conn))
            return 0;
        link->n_unread++;
    }
    return 1;
}

static int send_call(lii_pg *q, lii_pg_link *link, const lii_pg_call *call)
{
    static const int binary[LII_PG_ARGUMENTS] = { 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1 };
    const char *values[LII_PG_ARGUMENTS];
    int i;

    for (i = 0; i < call->n; i++)
        values[i] = call->values[i] || call->lengths[i] == NO_VALUE ? call->values[i] : call->numbers[i];
    if (link->is_prepared[call->sql])
        return PQsendQueryPrepared(link->conn, q->names[call->sql], call->n, values, call->lengths, binary, 1);
    return PQsendQueryParams(link->conn, q->sql[call->sql], call->n, NULL, values, call->lengths, binary, 1);
}

static int begin(lii_pg_link *link)
{
    return PQpipelineStatus(link->conn) != PQ_PIPELINE_OFF ||
           (PQsetnonblocking(link->conn, 1) == 0 && PQenterPipelineMode(link->conn));
}

static int sets_lock_timeout(const lii_pg_call *call)
{
    return call->sql == LII_PG_FENCE || call->sql == LII_PG_QUICKLY || call->sql == LII_PG_OPTIONS ||
           call->sql == LII_PG_LOCK_TIMEOUT;
}

/* The server must give up before we do, because a session goes on waiting for a lock after its client has left. */
static int send_lock_timeout(lii_pg *q, lii_pg_link *link)
{
    lii_pg_call call;

    lii_pg_call_init(&call, LII_PG_LOCK_TIMEOUT);
    lii_pg_add_number(&call, link->answer_ms * 4 / 5);
    return send_call(q, link, &call);
}

/* The statements rely on read committed, and on a lock timeout. Settings of the session would not hold behind a pooler,
 * so each transaction sets them. */
static int send_transaction(lii_pg *q, lii_pg_link *link, const lii_pg_call *calls, size_t n)
{
    int ok = begin(link) && PQsendQueryParams(link->conn, "SET transaction_isolation = 'read committed'", 0, NULL, NULL,
                                              NULL, NULL, 0);
    size_t i;

    if (ok && !sets_lock_timeout(&calls[0]))
        ok = send_lock_timeout(q, link);
    for (i = 0; i < n && ok; i++)
        ok = send_call(q, link, &calls[i]);
    return ok && PQpipelineSync(link->conn);
}

/* Detects that a connection pooler has given us a session without our prepared statements. From then on, statements are
 * sent as text. */
static int has_lost_statements(lii_pg *q, lii_pg_link *link, const PGresult *result)
{
    if (!link->has_prepared || !lii_pg_is_error(result, "26000"))
        return 0;
    atomic_store(&q->is_direct, 0);
    lii_pg_disconnect(link);
    return 1;
}

/* A keeper that is locked out has written no heartbeat, so its silence goes on. */
static void note_response(lii_pg *q, lii_pg_link *link, PGresult *const *results, size_t n)
{
    lii_pg_note_sign_of_server(q);
    for (size_t i = 0; i < n; i++) {
        if (lii_pg_is_error(results[i], "55P03"))
            link->is_locked_out = 1;
        if (lii_pg_is_error(results[i], "42501"))
            atomic_store(&q->was_denied, 1);
    }
    if (link->is_locked_out)
        atomic_store(&q->suspects_lock, 1);
    if (link == &q->keep && !link->is_locked_out)
        atomic_store(&q->unanswered_ms, 0);
}

/* Statements are prepared after their first success, because preparing waits for a locked table without a timeout. */
li_status lii_pg_ask(lii_pg *q, lii_pg_link *link, const lii_pg_call *calls, size_t n, PGresult **results,
                     li_error *err)
{
    size_t n_own = sets_lock_timeout(&calls[0]) ? 1 : 2;
    li_status status;
    size_t i;

    link->is_locked_out = 0;
    if (link == &q->keep && atomic_load(&q->unanswered_ms) == 0)
        atomic_store(&q->unanswered_ms, lii_pg_clock_ms());
    memset(results, 0, n * sizeof(PGresult *));
    status = lii_pg_connect(q, link, err);
    if (status != LI_OK)
        return status;
    link->is_doubted = 0;
    if (!send_transaction(q, link, calls, n) ||
        collect(q, link, n_own, n, results, lii_pg_clock_ms() + link->answer_ms) != 0 || link->is_doubted) {
        lii_pg_clear(results, n);
        lii_pg_disconnect(link);
        return lii_fail(err, LI_E_UNKNOWN, LI_DETAIL_NONE, NULL, 0, "%s: the database connection was lost or timed out",
                        q->place);
    }
    note_response(q, link, results, n);
    for (i = 0; i < n; i++) {
        ExecStatusType is = PQresultStatus(results[i]);
        const char *message;

        if (is == PGRES_TUPLES_OK || is == PGRES_COMMAND_OK)
            continue;
        if (has_lost_statements(q, link, results[i])) {
            lii_pg_clear(results, n);
            return lii_pg_ask(q, link, calls, n, results, err);
        }
        status = results[i] ? status_of(results[i]) : LI_E_IO;
        message = PQresultErrorField(results[i], PG_DIAG_MESSAGE_PRIMARY);
        lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "%s: %s", q->place, message ? message : "the statement failed");
        return status;
    }
    if (!prepare(q, link, calls, n))
        lii_pg_disconnect(link);
    return LI_OK;
}

/* Flushes all output, because a partly sent transaction would hold its locks until the rest arrives. */
static int send_all(lii_pg *q, lii_pg_link *link)
{
    uint64_t until_ms = lii_pg_clock_ms() + LII_PG_AGAIN_MS;
    int unsent;

    while ((unsent = PQflush(link->conn)) > 0)
        if (!wait_for(q, link, 1, until_ms) || !PQconsumeInput(link->conn))
            return 0;
    return unsent == 0;
}

/* Also reads and discards the results that have arrived, so that they do not pile up. */
void lii_pg_send(lii_pg *q, lii_pg_link *link, const lii_pg_call *calls, size_t n)
{
    int is_queued;

    if (lii_pg_connect(q, link, NULL) != LI_OK)
        return;
    is_queued = begin(link) && prepare(q, link, calls, n) && send_transaction(q, link, calls, n);
    if (!is_queued || !send_all(q, link) || !PQconsumeInput(link->conn)) {
        lii_pg_disconnect(link);
        return;
    }
    link->n_unread++;
    while (link->n_unread > 0 && !PQisBusy(link->conn)) {
        PGresult *result = PQgetResult(link->conn);

        check_demotion(q, link, result);
        if (PQresultStatus(result) == PGRES_PIPELINE_SYNC)
            link->n_unread--;
        if (has_lost_statements(q, link, result) || (!result && PQstatus(link->conn) != CONNECTION_OK)) {
            lii_pg_disconnect(link);
            PQclear(result);
            return;
        }
        PQclear(result);
    }
}
