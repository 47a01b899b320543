/* queues.h - the folder and the PostgreSQL server in which the benchmarks of the job queue keep their queues. A failed
 * check removes both, and ends the program. The build finds a program's libraries by its own includes, so each also
 * includes postgres.h and sqlite.h itself. */
#ifndef BENCH_QUEUES_H
#define BENCH_QUEUES_H

#include "bench.h"

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/postgres.h>
#include <lambdainvoke/sqlite.h>

#include "../tests/support/postgres.h"

static const char *program;
static pg_server server;
static int has_server;
static char folder[200];
static li_error err = LI_ERROR_INIT;

static inline void create_folder(const char *program_name)
{
    const char *parent = getenv("BENCH_DIR");

    program = program_name;
    snprintf(folder, sizeof folder, "%s/%s-XXXXXX", parent ? parent : ".", program);
    if (!mkdtemp(folder)) {
        perror(folder);
        exit(1);
    }
}

static inline void clean_up(void)
{
    char command[240];

    if (has_server)
        pg_end(&server);
    snprintf(command, sizeof command, "rm -rf '%s'", folder);
    if (system(command) != 0)
        perror(folder);
}

static inline void check(li_status status, const char *what)
{
    if (status == LI_OK)
        return;
    fprintf(stderr, "%s: %s: %s. %s\n", program, what, li_strerror(status), err.text);
    clean_up();
    exit(1);
}

/* If no server is installed, it prints this row as absent, and returns 0. */
static inline int start_postgres(const char *row, const char *what)
{
    has_server = pg_find(&server);
    if (has_server)
        check(pg_start(&server) == 0 ? LI_OK : LI_E_IO, "PostgreSQL does not start");
    else
        bench_absent(row, what, "no server is installed");
    return has_server;
}

/* Opens an empty job queue, in a schema or a file of its own. */
static inline li_engine *open_new_queue(int is_postgres)
{
    static int n_opened;
    li_engine *engine = NULL;
    char where[240];

    n_opened++;
    if (is_postgres)
        snprintf(where, sizeof where, "&schema=queue%d", n_opened);
    else
        snprintf(where, sizeof where, "%s/%d.db", folder, n_opened);
    check(li_jobs_open(&engine, is_postgres ? li_part_postgres() : li_part_sqlite(),
                       is_postgres ? pg_uri(&server, where) : where, NULL, NULL, &err),
          "the queue does not open");
    return engine;
}

static inline void close_queue(li_engine *engine)
{
    check(li_engine_shutdown(engine, 60000, NULL, &err), "the engine does not stop");
    check(li_engine_free(engine), "the engine is not freed");
}

#endif
