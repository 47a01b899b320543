/* executions.c - durable executions whose process is killed again and again. A ledger outside knows each step that was
 * answered: none of them runs again, none is missing, and every execution that was started ends once (DUR-111,
 * DUR-112).
 *
 * executions [KILLS [EXECUTIONS]]   exit status 0: it is so. The process is killed when the ledger has grown by a
 *                                   random number of lines. */
#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#ifndef TORTURE_SQLITE
int main(void)
{
    puts("liblambdainvoke-sqlite is missing");
    return 77;
}
#else
#include <lambdainvoke/sqlite.h>

enum { STEPS = 4, MOST = 10000 };
enum { RUNS = 1, IS_ANSWERED = 2 };

typedef struct line {
    uint32_t execution;
    uint16_t step, what;
} line;

static int ledger = -1;

static void nap(void)
{
    struct timespec t = { 0, 1000000 };

    nanosleep(&t, NULL);
}

/* ---- a life of the process */

static void note(uint32_t execution, int step, int what)
{
    line l = { execution, (uint16_t)step, (uint16_t)what };

    if (write(ledger, &l, sizeof l) != (ssize_t)sizeof l)
        _exit(3);
}

static int32_t do_step(li_durable *step, void *user)
{
    const line *l = user;

    note(l->execution, l->step, RUNS);
    return li_durable_give(step, "1", 1) == LI_OK ? LI_DONE : LI_FAILED;
}

/* Steps, and in their middle a function that is invoked, for which it sleeps. */
static int32_t work(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    li_slice empty = { "{}", 2 };
    char number[16];
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    int32_t r;
    int i;

    (void)environment, (void)user;
    snprintf(number, sizeof number, "%.*s", (int)len, payload);
    for (i = 0; i < STEPS; i++) {
        line l = { (uint32_t)strtoul(number, NULL, 10), (uint16_t)i, 0 };

        if (i == STEPS / 2 && (r = li_durable_invoke(d, "other", "echo", empty, NULL)) != LI_DONE)
            return r;
        if ((r = li_durable_step(d, "step", do_step, &l, NULL)) != LI_DONE)
            return r;
        note(l.execution, i, IS_ANSWERED);
    }
    return LI_DONE;
}

static int32_t echo(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    return li_invocation_respond(invocation, "{}", 2) == LI_OK ? LI_DONE : LI_FAILED;
}

static char failed[LI_DURABLE_ARN_SIZE];

static void say_why(void *user, const li_durable_info *info)
{
    (void)user;
    fprintf(stderr, "%s: %.*s\n", info->arn.ptr, (int)info->error.len, info->error.ptr ? info->error.ptr : "");
}

static void count(void *user, const li_durable_info *info)
{
    if (info->status > LI_DURABLE_SUCCEEDED)
        snprintf(failed, sizeof failed, "%s", info->arn.ptr);
    ((int *)user)[info->status == LI_DURABLE_SUCCEEDED ? 1 : info->status == LI_DURABLE_RUNNING ? 0 : 2]++;
}

/* 0: all have succeeded. */
static int live(const char *path, int n)
{
    li_function_spec specs[2] = { LI_FUNCTION_SPEC_INIT, LI_FUNCTION_SPEC_INIT };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_engine *engine;
    int i, counts[3];

    file.path = li_z(path);
    specs[0].name = li_z("work");
    specs[0].handler = work;
    specs[0].flags = LI_FUNCTION_DURABLE;
    specs[1].name = li_z("echo");
    specs[1].handler = echo;
    if (li_sqlite_open(&file, &options.queue, &options.store, &err) != LI_OK ||
        li_engine_new(&engine, &options, &err) != LI_OK || li_durable_add(engine, &err) != LI_OK ||
        li_function_register(engine, &specs[0], NULL, &err) != LI_OK ||
        li_function_register(engine, &specs[1], NULL, &err) != LI_OK || li_engine_start(engine, 4, &err) != LI_OK)
        return fprintf(stderr, "%s\n", err.text), 2;
    for (i = 0; i < n; i++) { /* by name: those that were started are found */
        li_durable_options o = LI_DURABLE_OPTIONS_INIT;
        char name[16];

        snprintf(name, sizeof name, "%d", i);
        o.name = li_z(name);
        if (li_durable_start(engine, "work", LI_Z, name, LI_Z, &o, NULL, &err) != LI_OK)
            return fprintf(stderr, "%s: %s\n", name, err.text), 2;
    }
    do {
        memset(counts, 0, sizeof counts);
        nap();
        if (li_durable_each(engine, "work", LI_Z, 0, count, counts, &err) != LI_OK ||
            counts[0] + counts[1] + counts[2] != n)
            return fprintf(stderr, "%d run, %d succeeded, %d failed, of %d\n", counts[0], counts[1], counts[2], n), 2;
    } while (counts[0] > 0);
    if (failed[0])
        li_durable_get(engine, failed, LI_Z, say_why, NULL, NULL);
    li_engine_stop(engine, 10000, NULL, NULL);
    li_engine_free(engine);
    return counts[1] == n ? 0 : (fprintf(stderr, "%d of %d succeeded\n", counts[1], n), 2);
}

/* ---- the judge */

static int judge(const char *path, int n)
{
    static unsigned char answered[MOST][STEPS];
    int fd = open(path, O_RDONLY), bad = 0, i, s;
    line l;

    while (read(fd, &l, sizeof l) == (ssize_t)sizeof l) {
        if (l.what == RUNS && answered[l.execution][l.step])
            bad += fprintf(stderr, "step %u of %u ran again after its answer\n", l.step, l.execution) > 0;
        answered[l.execution][l.step] |= l.what == IS_ANSWERED;
    }
    close(fd);
    for (i = 0; i < n; i++)
        for (s = 0; s < STEPS; s++)
            bad += !answered[i][s] && fprintf(stderr, "step %d of %d is missing\n", s, i) > 0;
    return bad;
}

static off_t length_of(const char *path)
{
    struct stat s;

    return stat(path, &s) == 0 ? s.st_size : 0;
}

int main(int argc, char **argv)
{
    static const char *const ends[] = { "e.db", "e.db-wal", "e.db-shm", "e.db-lock", "ledger" };
    int kills = argc > 1 ? atoi(argv[1]) : 20, n = argc > 2 ? atoi(argv[2]) : 200, i, status = 0, bad;
    char folder[40], file[80], book[80];
    unsigned seed = (unsigned)time(NULL);

    if (n < 1 || n > MOST)
        return 1;
    snprintf(folder, sizeof folder, "%s/executions-XXXXXX", access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
    if (!mkdtemp(folder))
        return 1;
    snprintf(file, sizeof file, "%s/e.db", folder);
    snprintf(book, sizeof book, "%s/ledger", folder);
    ledger = open(book, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    for (i = 0; i <= kills && status == 0; i++) {
        unsigned lines = (unsigned)rand_r(&seed) % (unsigned)(n * STEPS * 2 / (kills + 1) + 1) + 1;
        off_t until = length_of(book) + (off_t)(lines * sizeof(line));
        pid_t child = fork();

        if (child == 0)
            _exit(live(file, n));
        while (i < kills && length_of(book) < until && waitpid(child, &status, WNOHANG) == 0)
            nap();
        if (i < kills && length_of(book) >= until)
            kill(child, SIGKILL);
        waitpid(child, &status, 0);
        status = WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL ? 0 : status;
    }
    bad = status != 0 ? 1 : judge(book, n);
    if (bad)
        fprintf(stderr, "seed %u, %s\n", seed, folder);
    for (i = 0; !bad && i < 5; i++) {
        snprintf(file, sizeof file, "%s/%s", folder, ends[i]);
        unlink(file);
    }
    if (!bad)
        rmdir(folder);
    if (!bad)
        printf("%d executions over %d kills: no answered step ran again, none is missing\n", n, kills);
    return bad != 0;
}
#endif
