/* postgres.h - a PostgreSQL server of our own for tests: in a temporary folder, reached by a socket there, ended by its
 * process id. */
#ifndef TESTS_SUPPORT_POSTGRES_H
#define TESTS_SUPPORT_POSTGRES_H

#include <dirent.h>
#include <glob.h>
#include <grp.h>
#include <libpq-fe.h>
#include <stdint.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

typedef struct pg_server {
    char bin[200]; /* where its programs are; "": it is not installed */
    char dir[200];
    pid_t pid;     /* 0: it does not run */
    pid_t standby; /* of a second one, which has each commit before it is told; 0: there is none */
    pid_t pooler;  /* between us and the server; 0: nothing is */
    int is_safe;   /* they flush their disks; set it before the start */
} pg_server;

/* PG_BIN, or the newest of Debian's. */
static inline int pg_find(pg_server *s)
{
    const char *given = getenv("PG_BIN");
    glob_t found;

    memset(s, 0, sizeof *s);
    if (given) {
        snprintf(s->bin, sizeof s->bin, "%s", given);
    } else if (glob("/usr/lib/postgresql/*/bin", 0, NULL, &found) == 0) {
        snprintf(s->bin, sizeof s->bin, "%s", found.gl_pathv[found.gl_pathc - 1]);
        globfree(&found);
    }
    return s->bin[0] && (geteuid() != 0 || getpwnam("postgres"));
}

/* Start a program of the server. It refuses to run as root, and ends with us. */
static inline pid_t pg_spawn(const pg_server *s, const char *const *arguments)
{
    const struct passwd *user = geteuid() == 0 ? getpwnam("postgres") : NULL;
    char path[300], log[300];
    pid_t pid = fork();

    if (pid != 0)
        return pid;
    snprintf(path, sizeof path, "%.200s/%s", arguments[0][0] == '/' ? "" : s->bin, arguments[0]);
    snprintf(log, sizeof log, "%.200s/log", s->dir);
    if (user && (setgroups(0, NULL) != 0 || setgid(user->pw_gid) != 0 || setuid(user->pw_uid) != 0))
        _exit(126);
    prctl(PR_SET_PDEATHSIG, SIGINT);
    if (!freopen(log, "a", stdout) || !freopen(log, "a", stderr) || chdir("/") != 0)
        _exit(125);
    execv(path, (char *const *)(uintptr_t)arguments);
    _exit(127);
}

static inline int pg_run(const pg_server *s, const char *const *arguments)
{
    pid_t pid = pg_spawn(s, arguments);
    int status = -1;

    while (pid > 0 && waitpid(pid, &status, 0) < 0)
        continue;
    return status;
}

/* A URI of its database; rest: "&name=value…" */
static inline const char *pg_uri(const pg_server *s, const char *rest)
{
    static _Thread_local char uri[4][600];
    static _Thread_local int turn;

    turn = (turn + 1) % 4;
    snprintf(uri[turn], sizeof uri[turn], "postgresql://test@/postgres?host=%s%s%s", s->dir,
             s->pooler ? "&port=6432" : "", rest);
    return uri[turn];
}

static inline void pg_serve(pg_server *s)
{
    char data[300], sockets[300];
    const char *const serve[] = { "postgres",
                                  "-D",
                                  data,
                                  "-c",
                                  sockets,
                                  "-c",
                                  "listen_addresses=",
                                  "-c",
                                  s->is_safe ? "fsync=on" : "fsync=off",
                                  "-c",
                                  "max_connections=200",
                                  NULL };
    int tries;

    snprintf(data, sizeof data, "%.200s/data", s->dir);
    snprintf(sockets, sizeof sockets, "unix_socket_directories=%.200s", s->dir);
    s->pid = pg_spawn(s, serve);
    for (tries = 0; tries < 600 && PQping(pg_uri(s, "")) != PQPING_OK; tries++)
        usleep(50000);
}

/* 0, or -1: it cannot be made. */
static inline int pg_start(pg_server *s)
{
    const struct passwd *user = geteuid() == 0 ? getpwnam("postgres") : NULL;
    const char *tmp = getenv("TMPDIR");
    char data[300];
    const char *const make[] = { "initdb", "-D", data,   "-U",         "test",      "-A",
                                 "trust",  "-E", "UTF8", "--locale=C", "--no-sync", NULL };

    snprintf(s->dir, sizeof s->dir, "%.100s/li-pg-XXXXXX", tmp && strlen(tmp) < 60 ? tmp : "/tmp");
    if (!mkdtemp(s->dir) || (user && chown(s->dir, user->pw_uid, user->pw_gid) != 0))
        return -1;
    snprintf(data, sizeof data, "%.200s/data", s->dir);
    if (pg_run(s, make) != 0)
        return -1;
    pg_serve(s);
    return PQping(pg_uri(s, "")) == PQPING_OK ? 0 : -1;
}

static inline const char *pg_ask(const pg_server *s, const char *sql);

/* A second server: from now on a commit is done when both have it. 0, or -1. */
static inline int pg_add_standby(pg_server *s)
{
    char data[300], sockets[300];
    const char *const copy[] = {
        "pg_basebackup", "-R", "-c", "fast", "--no-sync", "-D", data, "-d", pg_uri(s, ""), NULL
    };
    const char *const serve[] = { "postgres",
                                  "-D",
                                  data,
                                  "-p",
                                  "5433",
                                  "-c",
                                  sockets,
                                  "-c",
                                  "listen_addresses=",
                                  "-c",
                                  s->is_safe ? "fsync=on" : "fsync=off",
                                  "-c",
                                  "max_connections=200",
                                  NULL };
    int tries;

    snprintf(data, sizeof data, "%.200s/second", s->dir);
    snprintf(sockets, sizeof sockets, "unix_socket_directories=%.200s", s->dir);
    if (pg_run(s, copy) != 0)
        return -1;
    s->standby = pg_spawn(s, serve);
    pg_ask(s, "ALTER SYSTEM SET synchronous_standby_names = '*'");
    pg_ask(s, "SELECT pg_reload_conf()");
    for (tries = 0; tries < 600 && strcmp(pg_ask(s, "SELECT sync_state FROM pg_stat_replication"), "sync") != 0;
         tries++)
        usleep(50000);
    return tries < 600 ? 0 : -1;
}

#define PG_POOLER "/usr/sbin/pgbouncer"

/* From now on a connection lasts for a transaction. 0, or -1. */
static inline int pg_add_pooler(pg_server *s)
{
    char path[300];
    const char *const serve[] = { PG_POOLER, path, NULL };
    FILE *file;
    int tries;

    snprintf(path, sizeof path, "%.200s/pooler", s->dir);
    file = fopen(path, "w");
    if (!file)
        return -1;
    fprintf(
        file,
        "[databases]\npostgres = host=%s user=test\n[pgbouncer]\nlisten_addr =\nlisten_port = 6432\nunix_socket_dir = %s\n"
        "auth_type = any\npool_mode = transaction\ndefault_pool_size = 5\n",
        s->dir, s->dir);
    fclose(file);
    s->pooler = pg_spawn(s, serve);
    for (tries = 0; tries < 600 && PQping(pg_uri(s, "")) != PQPING_OK; tries++)
        usleep(50000);
    return tries < 600 ? 0 : -1;
}

static inline void pg_halt(pg_server *s, int sign)
{
    if (s->pid > 0) {
        kill(s->pid, sign);
        while (waitpid(s->pid, NULL, 0) < 0)
            continue;
    }
    s->pid = 0;
}

static inline void pg_end(pg_server *s)
{
    pid_t *const others[] = { &s->pooler, &s->standby };
    pid_t pid;
    size_t i;

    for (i = 0; i < 2; i++)
        if (*others[i] > 0) {
            kill(*others[i], SIGINT);
            while (waitpid(*others[i], NULL, 0) < 0)
                continue;
            *others[i] = 0;
        }
    pg_halt(s, SIGINT);
    if (!s->dir[0])
        return;
    pid = fork();
    if (pid == 0) {
        execlp("rm", "rm", "-rf", s->dir, (char *)NULL);
        _exit(127);
    }
    waitpid(pid, NULL, 0);
    s->dir[0] = '\0';
}

/* Ask it something, past the library: the first value, or "". */
static inline const char *pg_ask(const pg_server *s, const char *sql)
{
    static char value[2000];
    PGconn *conn = PQconnectdb(pg_uri(s, ""));
    PGresult *result = PQexec(conn, sql);

    snprintf(value, sizeof value, "%s",
             PQresultStatus(result) == PGRES_TUPLES_OK && PQntuples(result) > 0 ? PQgetvalue(result, 0, 0)
                                                                                : PQresultErrorMessage(result));
    PQclear(result);
    PQfinish(conn);
    return value;
}

#endif
