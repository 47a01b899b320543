/* numbered.h - a queue in SQLite without an engine, and events that are told apart by number: which of them are there
 * after what has happened to the file? */
#ifndef TESTS_SUPPORT_NUMBERED_H
#define TESTS_SUPPORT_NUMBERED_H

#include "fixture.h"

#include "place.h"

enum { EVENTS = 10000, GROUP = 20 };

static li_io_ops quick; /* the system's calls, without a disk that turns: nothing here loses its power */
static uint64_t clock_ms;
static char notes[2000];

static inline int32_t no_sync(void *self, int32_t file)
{
    (void)self;
    (void)file;
    return 0;
}

static inline int32_t no_sync_directory(void *self, const char *path)
{
    (void)self;
    (void)path;
    return 0;
}

static inline uint64_t now_ms(void *engine)
{
    (void)engine;
    return clock_ms;
}

static inline void no_wake(void *engine, uint32_t lane)
{
    (void)engine;
    (void)lane;
}

static inline void note(void *engine, int32_t what, const li_id *id, const char *lane, const char *why)
{
    size_t len = strlen(notes);

    (void)engine;
    (void)id;
    (void)lane;
    snprintf(notes + len, sizeof notes - len, "%d %s;", (int)what, why);
}

static const li_queue_host host = {
    .size = sizeof host, .now_ms = now_ms, .wake = no_wake, .note = note, .max_events = 100000, .max_bytes = 1 << 30
};

static inline void set_up(void)
{
    set_up_place();
    clock_ms = UINT64_C(1700000000000);
    notes[0] = '\0';
    quick = *li_io_system()->ops;
    quick.fdatasync = no_sync;
    quick.sync_directory = no_sync_directory;
}

static inline li_status open_path(const char *path, li_queue *q, li_error *err)
{
    li_sqlite_options o = LI_SQLITE_OPTIONS_INIT;
    li_io io = { &quick, NULL };
    li_status status;

    o.path = li_z(path);
    o.io = &io;
    o.sync = LI_SYNC_NONE;
    status = li_sqlite_open(&o, q, NULL, err);
    if (status != LI_OK)
        return status;
    status = q->ops->open(q->self, &host, err);
    if (status != LI_OK)
        q->ops->free(q->self);
    return status;
}

static inline void close_queue(const li_queue *q)
{
    q->ops->close(q->self);
    q->ops->free(q->self);
}

/* ---- which events there are: a byte for each number */

static char has[EVENTS];
static int n_made;

static inline void told(void *user, li_status status)
{
    (void)user;
    ck_assert_int_eq(status, LI_OK);
}

static inline void put_group(const li_queue *q, int n)
{
    static const char payload[] = "{\"an\":\"event\"}";
    li_queue_event e[GROUP];
    uint32_t lane;
    int i;

    ck_assert_int_eq(q->ops->lane(q->self, "fn", 2, &lane, NULL), LI_OK);
    memset(e, 0, sizeof e);
    for (i = 0; i < n; i++) {
        ck_assert_int_lt(n_made, EVENTS);
        has[n_made] = 1;
        memcpy(e[i].header.id.bytes, &n_made, sizeof n_made);
        n_made++;
        e[i].header.accepted_ms = e[i].header.due_ms = clock_ms;
        e[i].header.lane = lane;
        e[i].header.payload_len = sizeof payload - 1;
        e[i].payload = payload;
    }
    ck_assert_int_eq(q->ops->put(q->self, e, (size_t)n, told, NULL, NULL), LI_OK);
    q->ops->flush(q->self);
}

static inline void put_events(const li_queue *q, int n)
{
    for (; n > 0; n -= GROUP)
        put_group(q, n < GROUP ? n : GROUP);
}

/* Take n of them, which wait no longer: ended, or left in their leases. Returns how many there were. */
static inline int take_events(const li_queue *q, int n, int are_ended, char *seen)
{
    li_lease leases[GROUP];
    int count = 0, k;
    uint32_t lane;
    size_t got, i;

    ck_assert_int_eq(q->ops->lane(q->self, "fn", 2, &lane, NULL), LI_OK);
    while (count < n && q->ops->take(q->self, lane, clock_ms, clock_ms + 1000000, GROUP, leases, &got) == LI_OK &&
           got > 0)
        for (i = 0; i < got; i++, count++) {
            memcpy(&k, leases[i].header->id.bytes, sizeof k);
            ck_assert(k >= 0 && k < EVENTS && seen[k] == are_ended); /* none comes twice */
            seen[k] = !are_ended;
            if (are_ended)
                ck_assert_int_eq(q->ops->ack(q->self, &leases[i].token, 1), LI_OK);
        }
    q->ops->flush(q->self);
    return count;
}

static inline int count_all(const li_queue *q, char *seen)
{
    memset(seen, 0, EVENTS);
    return take_events(q, EVENTS + 1, 0, seen);
}

static inline void remove_all(int n)
{
    static const char *const ends[] = { "", "-wal", "-lock", "-shm" };
    size_t i;

    for (i = 0; i < 4; i++)
        unlink(file_of(n, ends[i]));
}

/* A queue whose process was killed: n events, in its log. */
static inline void make_killed(int n, int events)
{
    li_queue q;

    here.n = 99;
    ck_assert_int_eq(open_path(file_of(99, ""), &q, NULL), LI_OK);
    put_events(&q, events);
    freeze(99, n);
    close_queue(&q);
    remove_all(99);
}

static inline int count_file(int n)
{
    static char seen[EVENTS];
    li_error err = LI_ERROR_INIT;
    li_queue q;
    int count;

    notes[0] = '\0';
    ck_assert_msg(open_path(file_of(n, ""), &q, &err) == LI_OK, "%s", err.text);
    count = count_all(&q, seen);
    close_queue(&q);
    return count;
}

#endif
