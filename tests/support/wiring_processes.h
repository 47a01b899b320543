/* wiring_processes.h - engines that stand for the processes of programs on one storage, for the tests of declared wiring.
 *
 * The test steps all engines on its own thread. Their clock is not virtual, but moves only in pass_tick, so the test
 * knows exactly when a schedule is due and when a process counts as stopped. A killed process loses all its later writes. */
#ifndef TESTS_SUPPORT_WIRING_PROCESSES_H
#define TESTS_SUPPORT_WIRING_PROCESSES_H

#include <stdarg.h>
#include <stdatomic.h>

#include <lambdainvoke/services.h>

#include "support/fixture.h"
#include "support/wait.h"

#define OK(call) ck_assert_msg((call) == LI_OK, "%s: %s: %s", site.where, #call, site.err.text)

enum {
    TICK_MS = 5001,  /* each running engine looks at the others once in a tick */
    LAPSE_TICKS = 6, /* after so many, a silent process counts as stopped */
    REGISTERED_TIMEOUT_MS = 3000,
    AMPLE = 100, /* a concurrency that throttles nothing, as the clock stands still while the test waits for a job */
    N_PROCESSES = 4,
    MAX_FUNCTIONS = 4,
    MAX_RUNS = 400,
    WORD_SIZE = 64,
    TEXT_SIZE = 8000
};

typedef struct process {
    char name;
    li_engine *engine;
    void *store;
    const char *functions[MAX_FUNCTIONS]; /* those that have a handler here */
    int is_running;                       /* the test steps it */
    atomic_int n_writes;
    atomic_int dies_at_write; /* counts from 1; 0: never */
    char log[TEXT_SIZE];      /* its warnings */
} process;

static struct {
    void (*open_storage)(li_engine_options *options);
    int is_shared;
    li_store_ops real_ops, ops;
    li_clock *clock;
    atomic_ullong elapsed_ms;
    process processes[N_PROCESSES];
    unsigned first_to_step;
    li_logger loggers[N_PROCESSES];
    char runs[MAX_RUNS][WORD_SIZE]; /* since the last expect_runs, as FUNCTION:TAG@PROCESS */
    int n_runs;
    char variable[WORD_SIZE]; /* what the last handler saw as DRY_RUN; "": nothing */
    int timeout_ms;           /* of the last handler */
    char where[200];          /* the beginning of each failure's message */
    uint64_t random;
    li_error err;
} site;

static pthread_mutex_t site_log_lock = PTHREAD_MUTEX_INITIALIZER;

#define A        (&site.processes[0])
#define B        (&site.processes[1])
#define C        (&site.processes[2])
#define OUTSIDER (&site.processes[3]) /* a producer or an operator */

__attribute__((format(printf, 2, 3))) static inline void append(char text[TEXT_SIZE], const char *format, ...)
{
    size_t len = strlen(text);
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text + len, TEXT_SIZE - len, format, arguments);
    va_end(arguments);
}

static inline unsigned draw(unsigned n)
{
    site.random = site.random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)(site.random >> 33) % n;
}

/* WIRING_SEED=N adds N to the seed of each test. Returns the sum. */
static inline unsigned set_seed(int seed)
{
    unsigned sum = (unsigned)(seed + wait_setting("WIRING_SEED"));

    site.random = sum;
    return sum;
}

/* ---- the clock, the log and the store */

static inline uint64_t site_ns(void *self)
{
    (void)self;
    return LI_SECOND_NS + site.elapsed_ms * LI_MS_NS;
}

/* It begins one second after 2027-01-01T00:00:00Z. */
static inline uint64_t site_ms(void *self)
{
    return UINT64_C(1798761600000) + site_ns(self) / LI_MS_NS;
}

static inline int minute_in(int ms)
{
    return (int)((site_ns(NULL) / LI_MS_NS + (uint64_t)ms) / 60000);
}

static inline void keep_warning(void *self, int32_t level, const char *text, size_t len)
{
    process *p = self;

    if (level != LI_LOG_WARN)
        return;
    pthread_mutex_lock(&site_log_lock);
    append(p->log, "%.*s\n", (int)len, text);
    pthread_mutex_unlock(&site_log_lock);
}

static inline int has_logged(process *p, const char *text)
{
    int has;

    pthread_mutex_lock(&site_log_lock);
    has = strstr(p->log, text) != NULL;
    pthread_mutex_unlock(&site_log_lock);
    return has;
}

static inline int is_dead(const process *p)
{
    return p->dies_at_write > 0 && p->n_writes >= p->dies_at_write;
}

static inline li_status write_unless_dead(void *store, const li_store_change *changes, size_t n, li_error *err)
{
    for (process *p = A; p <= OUTSIDER; p++) {
        if (p->store != store)
            continue;
        p->n_writes++;
        if (is_dead(p))
            return LI_E_IO;
    }
    return site.real_ops.write(store, changes, n, err);
}

/* ---- handlers */

static inline void note_run(process *p, li_invocation *invocation, const char *tag, size_t tag_len)
{
    ck_assert_int_lt(site.n_runs, MAX_RUNS);
    snprintf(site.runs[site.n_runs++], WORD_SIZE, "%s:%.*s@%c", li_invocation_get_function_name(invocation),
             (int)tag_len, tag, p->name);
}

/* An event has its tag between angle brackets. An event without one only asks what the handler sees. */
static inline int32_t handle_event(li_invocation *invocation, void *environment, void *user)
{
    const char *variable = li_invocation_get_variable(invocation, "DRY_RUN");
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    const char *begin = memchr(payload, '<', len);
    const char *end = memchr(payload, '>', len);

    (void)environment;
    snprintf(site.variable, sizeof site.variable, "%s", variable ? variable : "");
    site.timeout_ms = (int)li_invocation_remaining_ms(invocation);
    if (begin && end)
        note_run(user, invocation, begin + 1, (size_t)(end - begin - 1));
    return LI_DONE;
}

/* Sets site.variable and site.timeout_ms. */
static inline void ask_handler(process *p, const char *function)
{
    site.timeout_ms = 0;
    OK(li_invoke(p->engine, function, LI_Z, "{}", LI_Z, NULL, NULL, &site.err));
}

/* ---- the life of a process */

static inline void open_engine(process *p, li_engine_options *options)
{
    static const li_logger_ops logger_ops = { sizeof logger_ops, 1, LI_LOGGER_NO_HANDLERS, "test", keep_warning };
    li_logger *logger = &site.loggers[p - site.processes];

    ck_assert_ptr_null(p->engine);
    memset(p->functions, 0, sizeof p->functions);
    p->n_writes = 0;
    p->dies_at_write = 0;
    p->log[0] = '\0';
    *logger = (li_logger){ &logger_ops, p };
    OK(li_jobs_open(&p->engine, NULL, NULL, logger, options, &site.err));
    OK(li_services_add(p->engine, &site.err));
}

static inline void open_process(process *p)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    site.open_storage(&options);
    if (!site.ops.write) {
        site.real_ops = site.ops = *options.store.ops;
        site.ops.write = write_unless_dead;
    }
    p->store = options.store.self;
    options.store.ops = &site.ops;
    options.clock = site.clock;
    open_engine(p, &options);
}

/* Returns the number of steps that did something. */
static inline uint64_t step(process *p)
{
    uint64_t n_done = 0;

    OK(li_engine_run_until_idle(p->engine, &n_done));
    return n_done;
}

static inline void run(process *p)
{
    p->is_running = 1;
    step(p);
}

static inline void start(process *p, void (*program)(process *p))
{
    open_process(p);
    program(p);
    run(p);
}

/* PostgreSQL commits on a thread of its own, so an engine may have to wait for its last acknowledgement. */
static inline void stop(process *p)
{
    WAIT_WHILE(li_engine_free(p->engine) == LI_E_BUSY)
        step(p);
    p->engine = NULL;
    p->store = NULL;
    p->is_running = 0;
}

static inline void restart(process *p, void (*program)(process *p))
{
    stop(p);
    start(p, program);
}

static inline void kill_process(process *p)
{
    p->dies_at_write = p->n_writes + 1;
    stop(p);
}

/* Makes a process see the others' changes now, as it would by itself within 100 ms of real time. Any change reads them
 * first. li_settings_refresh would also turn the process into one that refreshes by hand, which few programs are. */
static inline li_engine *up_to_date(process *p)
{
    ck_assert_int_eq(li_trigger_remove(p->engine, "missing", LI_Z, NULL), LI_E_NOT_FOUND);
    return p->engine;
}

static inline void set_up_site(void (*open_storage)(li_engine_options *options), int is_shared)
{
    static const li_clock_ops ops = { sizeof ops, 1, 0, "ticks", site_ns, site_ms, NULL, NULL };

    memset(&site, 0, sizeof site);
    site.open_storage = open_storage;
    site.is_shared = is_shared;
    snprintf(site.where, sizeof site.where, "%s", is_shared ? "PostgreSQL" : "SQLite");
    site.err = (li_error)LI_ERROR_INIT;
    for (process *p = A; p <= OUTSIDER; p++)
        p->name = (char)('A' + (p - site.processes));
    OK(li_clock_new(NULL, &ops, NULL, &site.clock));
}

static inline void tear_down_site(void)
{
    for (process *p = A; p <= OUTSIDER; p++)
        stop(p);
    OK(li_clock_free(site.clock));
}

/* ---- time and runs */

static inline void step_all(void)
{
    for (unsigned i = 0; i < N_PROCESSES; i++) {
        process *p = &site.processes[(site.first_to_step + i) % N_PROCESSES];

        if (p->is_running)
            step(p);
    }
}

/* A tick takes no real time, in which the processes could have noticed the earlier changes. */
static inline void pass_tick(void)
{
    for (process *p = A; p <= OUTSIDER; p++)
        if (p->is_running)
            up_to_date(p);
    site.elapsed_ms += TICK_MS;
    step_all();
}

static inline void pass_ticks(int n)
{
    while (n-- > 0)
        pass_tick();
}

/* Each schedule of these tests is due at each full minute. */
static inline void pass_to_next_minute(void)
{
    for (int minute = minute_in(0); minute_in(0) == minute;)
        pass_tick();
}

static inline void add_open_jobs(void *n, const li_job_counts *counts)
{
    if (!counts->is_paused)
        *(uint64_t *)n += counts->due + counts->scheduled + counts->retrying + counts->running;
}

static inline int count_jobs(process *p, const char *function)
{
    uint64_t n = 0;
    li_status status = li_jobs_count(p->engine, function, add_open_jobs, &n, &site.err);

    if (status != LI_E_NOT_FOUND)
        OK(status);
    return (int)n;
}

static inline int has_work(void)
{
    for (process *p = A; p <= OUTSIDER; p++)
        for (int i = 0; p->is_running && i < MAX_FUNCTIONS && p->functions[i]; i++)
            if (count_jobs(p, p->functions[i]) > 0)
                return 1;
    return 0;
}

static inline const char *list_runs(void)
{
    static char text[TEXT_SIZE];

    text[0] = '\0';
    for (int i = 0; i < site.n_runs; i++)
        append(text, "%s%s", i > 0 ? " " : "", site.runs[i]);
    return text;
}

/* Returns 0 if no run that is still unmatched fits the word. */
static inline int match_run(const char *word, size_t len, char is_matched[MAX_RUNS])
{
    for (int i = 0; i < site.n_runs; i++) {
        const char *run = site.runs[i];

        if (!is_matched[i] && strncmp(run, word, len) == 0 && (run[len] == '\0' || run[len] == '@')) {
            is_matched[i] = 1;
            return 1;
        }
    }
    return 0;
}

static inline int count_words(const char *words)
{
    int n = 0;

    for (const char *c = words; *c; c++)
        if (*c != ' ' && (c == words || c[-1] == ' '))
            n++;
    return n;
}

static inline int are_runs(const char *words)
{
    char is_matched[MAX_RUNS] = { 0 };

    if (count_words(words) != site.n_runs)
        return 0;
    for (words += strspn(words, " "); *words; words += strspn(words, " ")) {
        size_t len = strcspn(words, " ");

        if (!match_run(words, len, is_matched))
            return 0;
        words += len;
    }
    return 1;
}

/* Checks the runs since the last call, once all jobs have run that can. They are words in any order: FUNCTION:TAG, or
 * FUNCTION:TAG@PROCESS where the process matters. Only the process `only` is stepped, unless that is NULL. */
static inline void check_runs(process *only, const char *words, int line)
{
    int64_t deadline_ms = wait_now_ms() + wait_limit_ms();

    for (;;) {
        if (only)
            step(only);
        else
            step_all();
        if ((site.n_runs >= count_words(words) && (only || !has_work())) || wait_now_ms() > deadline_ms)
            break;
        poll(NULL, 0, 1);
    }
    ck_assert_msg(are_runs(words), "%s, line %d: expected the runs \"%s\", but got \"%s\"", site.where, line, words,
                  list_runs());
    ck_assert_msg(only || !has_work(), "%s, line %d: some jobs do not run", site.where, line);
    site.n_runs = 0;
}

#define expect_runs(words)       check_runs(NULL, (words), __LINE__)
#define expect_runs_in(p, words) check_runs((p), (words), __LINE__)

#endif
