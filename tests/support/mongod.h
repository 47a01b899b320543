/* mongod.h - a MongoDB server of our own for tests: a replica set of one member on a free port of loopback, in a
 * temporary folder, ended by its process id. It speaks TLS with who asks for that. Its log of changes is so small that
 * it can be made to forget. */
#ifndef TESTS_SUPPORT_MONGOD_H
#define TESTS_SUPPORT_MONGOD_H

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "certificate.h"
#include "connector/mongo/mongo.h"
#include "port.h"

enum { MONGOD_LOG_MB = 16, MONGOD_TRIES = 1200 };

typedef struct mongod {
    char program[300];
    char dir[40], certificate[200]; /* which it has for localhost, and for no address */
    char uri[100];
    int port;
    pid_t pid;
    mongoc_client_t *client; /* a test's own, or that of who starts it */
} mongod;

/* Debian has none: it is on the PATH, or `make all-deps` has brought it. */
static inline int mongod_find(mongod *m)
{
    const char *venv = getenv("VENV");

    memset(m, 0, sizeof *m);
    snprintf(m->program, sizeof m->program, "%s/mongodb/bin/mongod", venv ? venv : "build/venv");
    if (access(m->program, X_OK) != 0)
        snprintf(m->program, sizeof m->program, "mongod");
    return access(m->program, X_OK) == 0 || system("command -v mongod >/dev/null") == 0;
}

/* Run a command; 0: the server refuses it or does not answer. */
static inline int mongod_do(mongod *m, const char *database, bson_t *command)
{
    bool is_done = mongoc_client_command_simple(m->client, database, command, NULL, NULL, NULL);

    bson_destroy(command);
    return is_done;
}

static inline void mongod_connect(mongod *m)
{
    mongoc_init();
    m->client = mongoc_client_new(m->uri);
}

static inline void mongod_leave(mongod *m)
{
    mongoc_client_destroy(m->client);
    m->client = NULL;
}

static inline pid_t mongod_spawn(const mongod *m)
{
    char port[12], log_mb[12], log[60], pem[60];
    const char *const command[] = { m->program,
                                    "--dbpath",
                                    m->dir,
                                    "--port",
                                    port,
                                    "--bind_ip",
                                    "127.0.0.1",
                                    "--nounixsocket",
                                    "--replSet",
                                    "one",
                                    "--oplogSize",
                                    log_mb,
                                    "--syncdelay",
                                    "1",
                                    "--wiredTigerCacheSizeGB",
                                    "0.25",
                                    "--tlsMode",
                                    "preferTLS",
                                    "--tlsCertificateKeyFile",
                                    pem,
                                    "--tlsCAFile",
                                    pem,
                                    "--tlsAllowConnectionsWithoutCertificates",
                                    NULL };
    pid_t pid = fork();

    if (pid != 0)
        return pid;
    snprintf(port, sizeof port, "%d", m->port);
    snprintf(log_mb, sizeof log_mb, "%d", MONGOD_LOG_MB);
    snprintf(log, sizeof log, "%s/log", m->dir);
    snprintf(pem, sizeof pem, "%s/pem", m->dir);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (!freopen(log, "a", stdout) || !freopen(log, "a", stderr))
        _exit(125);
    execvp(m->program, (char *const *)(uintptr_t)command);
    _exit(127);
}

/* A member accepts connections before it has elected itself. Returns 1 once it accepts a write. */
static inline int mongod_wait_for_primary(mongod *m)
{
    for (int tries = 0; tries < MONGOD_TRIES; tries++) {
        if (mongod_do(m, "admin", BCON_NEW("insert", "ready", "documents", "[", "{", "}", "]")))
            return 1;
        usleep(50000);
    }
    return 0;
}

/* Make it a set of one, and wait until it can be written to; 0: in vain. */
static inline int mongod_begin(mongod *m)
{
    char host[40];
    int tries;

    snprintf(host, sizeof host, "127.0.0.1:%d", m->port);
    for (tries = 0;
         tries < MONGOD_TRIES && !mongod_do(m, "admin",
                                            BCON_NEW("replSetInitiate", "{", "_id", "one", "members", "[", "{", "_id",
                                                     BCON_INT32(0), "host", BCON_UTF8(host), "}", "]", "}"));
         tries++)
        usleep(50000);
    return tries < MONGOD_TRIES && mongod_wait_for_primary(m);
}

/* 0, or -1: it does not begin to serve. */
static inline int mongod_start(mongod *m)
{
    char key[200], command[600];
    int is_one;

    snprintf(m->dir, sizeof m->dir, "/tmp/li-mongod-XXXXXX");
    if (!mkdtemp(m->dir) || !make_certificate(m->dir, "localhost", m->certificate, key))
        return -1;
    snprintf(command, sizeof command, "cat %s %s > %s/pem", key, m->certificate, m->dir);
    m->port = reserve_port();
    if (m->port < 0)
        return -1;
    snprintf(m->uri, sizeof m->uri, "mongodb://127.0.0.1:%d", m->port);
    if (system(command) != 0 || (m->pid = mongod_spawn(m)) < 0)
        return -1;
    mongod_connect(m);
    is_one = mongod_begin(m);
    mongod_leave(m);
    return is_one ? 0 : -1;
}

static inline void mongod_end(mongod *m)
{
    char command[60];

    if (m->pid > 0) {
        kill(m->pid, SIGKILL);
        while (waitpid(m->pid, NULL, 0) < 0)
            continue;
    }
    snprintf(command, sizeof command, "rm -rf %s", m->dir);
    if (m->dir[0] && system(command) != 0)
        printf("%s is left\n", m->dir);
    m->pid = 0;
}

#endif
