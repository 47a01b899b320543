/* sqlite.h - keep accepted events and settings in one SQLite file. This is the optional library liblambdainvoke-sqlite.
 *
 * What was accepted is on disk before it is reported (WAL, synchronous=FULL). One connection writes and checkpoints. In a
 * threaded engine a thread of the queue turns all that waits into one transaction, so that the cost of each falls as load
 * grows; in a driven one that happens once a step. Headers of all events are in memory (about 190 bytes each); payloads are as
 * far as cache_bytes goes and are read from the file beyond it. Events that are due later use at most half of that cache. Opening
 * the file reads every event in it.
 *
 * Beside FILE are FILE-wal and FILE-shm of SQLite and FILE-lock of ours: it names the owner, and it notes which handlers run,
 * so that a start is known after kill -9 although nothing was written to the disk for it. With threads FILE-wal is written
 * ahead, 32 MB of it, since overwriting is flushed sooner than growing; it goes into FILE when it is full, and before that
 * when it has 2 MB and nothing happens for 20 ms. Idempotency keys are rows of their own and outlive their events for their
 * window. A file of an older release is brought to the present schema at open. SQLite's own memory comes from SQLite;
 * everything else from the allocator. Linux.
 *
 * A file has schema version 3, which release 0.9 can open, until its first event with a tenant or an order key. From then on it has
 * version 4, and release 0.9 refuses it. That first send makes a checkpoint, and fails with LI_E_BUSY if another program keeps reading an
 * older state of the file for two seconds. The rows of a tenant leave the file when its jobs have ended and its idempotency keys are over.
 *
 * A new FILE has mode 0600, and an existing one keeps its mode. FILE-wal and FILE-shm get the mode of FILE when they are created. Each
 * open lets those who may write FILE use FILE-lock. While FILE or FILE-wal is deleted, renamed or replaced, sends and changes of settings
 * fail with LI_E_IO, and waiting events still run.
 *
 * li_jobs_open suits a small disk instead. A new file has pages of 4 kB, and FILE-wal has up to 4 MB and is not written ahead. FILE shrinks
 * when at least 4 MB and four fifths of it are unused, and the rest is at most 32 MB. Either call opens the files of the other.
 *
 * Copies are made by li_sqlite_backup (lambdainvoke queue backup), at any time. cp copies a queue whose owner has ended, FILE-wal
 * with FILE if it is there. While a queue is in use, or after a crash, FILE alone lacks what is in FILE-wal: such a copy is refused.
 * A FILE-wal that is not FILE's is never played over it; it is called FILE-wal-old then.
 *
 * On Linux, the library takes SQLite's locks as open file description locks. A second copy of SQLite in this process respects them, no
 * close of the file elsewhere in the process drops them, and a child of fork does not inherit them (nor FILE-lock, once an engine
 * has the file). To spare the locks of others, the library keeps its descriptors of a file open while another connection has a
 * lock on it. It reuses them, and closes them when it next closes any file. Descriptors of an io in the options are closed at once. On
 * Windows, SQLite's own locks are safe. On other systems, and with any VFS other than "unix", this process must not open the files by
 * other means or with a second copy of SQLite, and the engine warns.
 *
 * Other programs may read the file while it is in use, and should change nothing: one that checkpoints it with an SQLite before 3.51.3
 * (3.50.7, 3.44.6) can damage it (https://sqlite.org/wal.html#walresetbug). */
#ifndef LAMBDAINVOKE_SQLITE_H
#define LAMBDAINVOKE_SQLITE_H

#include <lambdainvoke/io.h>
#include <lambdainvoke/part.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    LI_SYNC_FULL = 1,     /* accepted means flushed: nothing is lost by a crash of the machine either. macOS uses F_FULLFSYNC */
    LI_SYNC_INTERVAL = 2, /* flushed within sync_interval_ms: a crash of the machine loses that much, one of the process nothing */
    LI_SYNC_NONE = 3      /* the operating system flushes when it likes (about 30 s); one of the process loses nothing */
};

enum {
    LI_SQLITE_CHECK_QUICK = 0, /* at open: PRAGMA quick_check, and the sum of every row */
    LI_SQLITE_CHECK_ROWS = 1   /* only the sum of every row */
};

typedef struct li_sqlite_options {
    size_t size;
    li_slice path;               /* required; made when it is not there */
    const li_allocator *allocator; /* borrowed for the backends' lives; NULL: malloc */
    const char *vfs;             /* SQLite's name of a VFS; borrowed for the call; NULL: the default one */
    uint64_t cache_bytes;        /* payloads kept in memory; default 16 MiB */
    uint64_t quota_bytes;        /* pages in use beyond: accepts are refused with LI_E_NOSPC, the rest goes on; 0: no quota */
    uint64_t retention_ms;       /* how long the quarantine keeps damaged rows (default: 14 days); intact ones stay */
    uint32_t sync_interval_ms;   /* of LI_SYNC_INTERVAL; default 1000 */
    int32_t sync;                /* LI_SYNC_*; default LI_SYNC_FULL */
    int32_t check;               /* LI_SQLITE_CHECK_* */
    uint32_t page_bytes;         /* of a new file; default 32768 */
    const li_io *io;             /* under FILE, FILE-wal and FILE-lock: our own calls and SQLite's, by a VFS over vfs. ops are copied;
                                    self is the file's from the call on if ops->free is given. NULL: the system's, without that VFS */
    uint64_t wait_ms;            /* how long a standby waits while another process has the file, or LI_NEVER (default: 0). A signal
                                    handler does not end the wait. In a URI, it is wait=SECONDS or wait=forever */
} li_sqlite_options;
#define LI_SQLITE_OPTIONS_INIT                                                                           \
    { sizeof(li_sqlite_options), { NULL, 0 }, NULL, NULL, UINT64_C(16777216), 0u, UINT64_C(1209600000), \
      1000u, LI_SYNC_FULL, LI_SQLITE_CHECK_QUICK, 32768u, NULL, 0u }
LI_API li_status li_sqlite_options_init(li_sqlite_options *options, size_t size);

/* Open or make a file. It is one process's at a time, and stays so until what was asked for has been freed.
 *   options  borrowed for the call
 *   queue    out, for li_engine_options.queue; NULL: not wanted
 *   store    out, for li_engine_options.store; NULL: not wanted. Both may go to one engine, or each to an engine of its own
 * Errors: LI_E_BUSY another process (or this one) has it open: the text has its pid; LI_E_CORRUPT damaged, not a file of
 *         ours, or its log is missing; LI_E_NOTSUP of a newer version of the library; LI_E_DENIED no permission, or a
 *         read-only place; LI_E_NOSPC, LI_E_IO, LI_E_NOMEM; LI_E_INVALID options, or path is a directory, a pipe or a device, or
 *         a new name that begins or ends with a blank. The file is not changed then, and never replaced. The engine's open adds
 *         LI_E_CLOCK: written under a virtual clock, and this one is real, or the other way round. While `lambdainvoke jobs` or
 *         `lambdainvoke failed` has the file open, the call waits for up to a minute before it returns LI_E_BUSY.
 * Threads: any. Spec: REL-4, REL-20..32, REL-102. */
LI_API li_status li_sqlite_open(const li_sqlite_options *options, li_queue *queue, li_store *store, li_error *err);

/* Turn each row that any process commits to the table lambdainvoke_outbox of another SQLite database into exactly one event, and delete the
 * row. The table is created if it is missing. A row has a function, and optionally a payload, a run_at in Unix seconds and a unique_key.
 * In a job queue, the function may be NAME[:QUALIFIER]@TENANT. A table may lack the columns replaces, in which a 1 stands for
 * LI_INVOKE_REPLACE, and order_key. Rows with one function and order key become jobs in the order of their commits. An invalid row stays,
 * with the reason in its column error, and holds up the later rows of its order key. If only its function is missing, it is queued once
 * that exists.
 * The engine reads the table while it runs, until it
 * is freed. On Linux it does so after each commit and at least every 250 ms, and starts a helper thread for inotify, also in driven mode. Without
 * inotify, it reads every 50 ms. Failures after this call go to the logger and are retried. The guide outbox.md has the details.
 *   engine  has its queue in SQLite, and the real clock
 *   path    the application's database, which must exist; copied; path_len may be LI_Z
 * Errors: LI_E_NOT_FOUND; LI_E_NOTSUP another queue, or a virtual clock; LI_E_CONFLICT the engine has an outbox; LI_E_INVALID path is the
 *         queue's file, or the table lacks a column; LI_E_CORRUPT not a database; LI_E_DENIED, LI_E_IO, LI_E_NOMEM.
 * Threads: any. */
LI_API li_status li_sqlite_outbox_attach(li_engine *engine, const char *path, size_t path_len, li_error *err);

/* Let `lambdainvoke jobs FILE` and `lambdainvoke failed` see and repair the jobs while this program runs. They connect to the Unix socket
 * FILE-control, which only the file's owner, this process's user and root can use. A socket that a crash has left is replaced, and
 * li_engine_free removes it. A client has ten seconds to send its request and ten to read the response, and holds up no job meanwhile.
 *
 * This call starts one thread, also in driven mode, which sleeps while there is no client. That thread calls the functions of jobs.h and
 * control.h, so the allocator, the logger, a journal listener, a metrics sink, the store and the callbacks of li_event_submit may run on it.
 * Handlers and destinations never do. Without worker threads, wait on li_engine_fd, which becomes readable when a command makes a job due.
 * A daemon calls this after it has forked.
 *   engine  has its queue in SQLite, and the real clock. With PostgreSQL, which the commands reach directly, the call does nothing and
 *           succeeds. So does a second call
 * Errors: LI_E_NOTSUP another queue, a virtual clock, Windows or WebAssembly; LI_E_CONFLICT FILE-control is not a socket; LI_E_DENIED,
 *         LI_E_IO, LI_E_NOMEM. On systems other than Linux, the call fails if the socket's absolute path has more than about 100 bytes.
 * Threads: any. */
LI_API li_status li_sqlite_control_listen(li_engine *engine, li_error *err);

/* What an inspection found. */
typedef struct li_sqlite_report {
    size_t size;
    uint64_t events;         /* that can be read */
    uint64_t bytes;          /* of their payloads */
    uint64_t damaged;        /* rows whose sum is wrong */
    uint64_t quarantined;    /* rows in the quarantine, which an export leaves out */
    uint64_t settings;       /* rows of the store */
    uint64_t torn_frames;    /* at the end of the WAL: written and never committed, or lost with a crash of the machine */
    uint64_t file_bytes;
    uint32_t schema;
    int32_t is_virtual;      /* written under a virtual clock */
} li_sqlite_report;
#define LI_SQLITE_REPORT_INIT { sizeof(li_sqlite_report), 0u, 0u, 0u, 0u, 0u, 0u, 0u, 0u, 0 }
LI_API li_status li_sqlite_report_init(li_sqlite_report *report, size_t size);

/* Check the structure and every row of a file without changing it. Intact events in the quarantine are a finding, but no error.
 *   path     borrowed; path_len may be LI_Z      report  out, also on LI_E_CORRUPT as far as it came
 *   say      called with each finding, a line of text without its end; may be NULL
 * Errors: LI_E_NOT_FOUND; LI_E_CORRUPT something is damaged (say has said what); LI_E_NOTSUP newer; LI_E_IO, LI_E_NOMEM.
 * Threads: any; also while another process has the file open. Spec: REL-22, REL-23. */
LI_API li_status li_sqlite_check(const char *path, size_t path_len, li_sqlite_report *report,
                                 void (*say)(void *user, const char *line), void *user, li_error *err);

/* Read out what can be read, as JSON lines: {"event":{…}} with the payload as text, or as base64 when it is not UTF-8, and
 * {"setting":{…}}. Damaged rows are left out and counted. The events of an order key come in their order, and are not parked.
 *   write  called with pieces of the text; other than LI_OK ends the export with that status
 * Errors: as li_sqlite_check; LI_E_CORRUPT when something was left out, after all the rest. Threads: any. */
LI_API li_status li_sqlite_export(const char *path, size_t path_len, li_sqlite_report *report,
                                  li_status (*write)(void *user, const char *text, size_t text_len), void *user, li_error *err);

/* Copy a file, consistent as of one moment, also while it is open elsewhere. to must not exist.
 * Errors: as li_sqlite_check; LI_E_CONFLICT to exists; LI_E_NOSPC. A half copy is removed. Threads: any. */
LI_API li_status li_sqlite_backup(const char *path, size_t path_len, const char *to, size_t to_len, li_error *err);

/* The part, for li_part_open: "sqlite:FILE[?sync=full|interval|none&quota=BYTES&cache=BYTES&wait=SECONDS]". */
LI_API const li_part *li_part_sqlite(void);

#ifdef __cplusplus
}
#endif
#endif
