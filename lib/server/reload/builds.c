/* builds.c - runs the builds that are wanted, of both kinds, and prints their results. reload.c calls it.
 *
 * The output of a build is shown only if it fails or is slow. Builds that share a source usually fail with the same
 * messages, which are printed once. */
#include <stdio.h>
#include <unistd.h>

#include "server/reload/pipeline.h"

enum { SLOW_MS = 5000, FIRST_PATIENCE_MS = 10000, STOP_GRACE_MS = 1000, MESSAGES_MAX = 10000 };

void builds_add(pipeline *p, build *b, const build_kind *kind, const char *name)
{
    build_list *all = &p->builds;

    b->kind = kind;
    b->name = name;
    if (all->last)
        all->last->next = b;
    else
        all->first = b;
    all->last = b;
}

/* ---- the output */

int builds_is_new_message(pipeline *p, uint64_t hash)
{
    char key[20];

    snprintf(key, sizeof key, "%llx", (unsigned long long)hash);
    if (p->builds.messages.table.count >= MESSAGES_MAX)
        set_clear(&p->builds.messages);
    return set_add(&p->builds.messages, key);
}

static void print_output(pipeline *p, build *b)
{
    char *output = build_job_take_output(&b->job);

    if (!output)
        return;
    b->kind->print(p, b, output);
    b->n_printed += strlen(output);
    free(output);
}

static void print_failures(build_list *all)
{
    const lii_buf *names = &all->failed_names;

    if (names->len == 0)
        return;
    fprintf(stderr, "%.*s: build failed with %s %d; the code is not reloaded\n", (int)names->len, names->data,
            all->failed_status < 0 ? "signal" : "exit status", abs(all->failed_status));
    lii_buf_clear(&all->failed_names);
}

/* Builds that fail together share a line. */
static void add_failure(build_list *all, const build *b)
{
    if (b->job.status != all->failed_status)
        print_failures(all);
    all->failed_status = b->job.status;
    lii_buf_addf(&all->failed_names, "%s%s", all->failed_names.len > 0 ? ", " : "", b->name);
    if (b->kind->is_exclusive)
        print_failures(all);
}

/* ---- a running build */

static void finish(pipeline *p, build *b)
{
    int has_succeeded = b->job.status == 0 && !b->is_replaced;
    uint64_t took_ms = clock_ms(CLOCK_MONOTONIC) - b->job.started_ms;

    if (!has_succeeded || b->is_slow)
        print_output(p, b);
    build_job_finish(&b->job);
    if (has_succeeded) {
        b->took_ms = took_ms + 1;
        printf("%s: built in %llu ms\n", b->name, (unsigned long long)took_ms);
        fflush(stdout);
    } else if (!b->is_replaced) {
        add_failure(&p->builds, b);
    }
    if (b->kind->finish && !b->kind->finish(p, b, has_succeeded))
        has_succeeded = 0;
    b->result = has_succeeded ? BUILD_SUCCEEDED : BUILD_FAILED;
    if (has_succeeded)
        b->has_new_output = 1;
    b->is_running = 0;
}

/* A build that is stopped may leave its caches damaged, so one that takes its usual time may finish. */
static uint64_t find_patience_ms(const build *b)
{
    if (b->took_ms == 0)
        return FIRST_PATIENCE_MS;
    return 2 * b->took_ms > SLOW_MS ? 2 * b->took_ms : SLOW_MS;
}

static void supervise(pipeline *p, build *b)
{
    uint64_t elapsed_ms = clock_ms(CLOCK_MONOTONIC) - b->job.started_ms;

    if (!b->is_slow && elapsed_ms >= SLOW_MS) {
        print_failures(&p->builds);
        fprintf(stderr,
                "%s: still building after %d s, so its output is shown. If it hangs, save a file to restart it\n",
                b->name, SLOW_MS / 1000);
        b->is_slow = 1;
        b->job.is_followed = 1;
        watch_make_due(p->watch); /* a slow bundle has more files to watch */
    }
    if (b->is_slow)
        print_output(p, b);
    if (!b->is_outdated || b->is_replaced || elapsed_ms < find_patience_ms(b) || b->job.has_ended)
        return;
    fprintf(stderr, "%s: the build is restarted after %llu s, because a file was saved\n", b->name,
            (unsigned long long)elapsed_ms / 1000);
    b->is_replaced = b->is_wanted = 1;
    li_process_end(b->job.process, STOP_GRACE_MS);
}

void builds_note_save(pipeline *p)
{
    for (int i = 0; i < p->builds.n_running; i++)
        p->builds.running[i]->is_outdated = 1;
}

int builds_notice_ends(pipeline *p)
{
    int has_command_ended = 0;

    for (int i = 0; i < p->builds.n_running; i++) {
        build *b = p->builds.running[i];

        b->has_ended = b->job.has_ended;
        if (b->has_ended && b->kind->is_exclusive)
            has_command_ended = 1;
    }
    return has_command_ended;
}

uint64_t builds_get_due_ms(const pipeline *p)
{
    uint64_t due_ms = 0;

    for (int i = 0; i < p->builds.n_running; i++) {
        const build *b = p->builds.running[i];

        if (!b->is_slow)
            due_ms = pipeline_earlier(due_ms, b->job.started_ms + SLOW_MS);
        else if (b->is_outdated && !b->is_replaced)
            due_ms = pipeline_earlier(due_ms, b->job.started_ms + find_patience_ms(b));
    }
    return due_ms;
}

void builds_stop(pipeline *p)
{
    const struct timespec pause = { 0, 1000000 };

    for (int i = 0; i < p->builds.n_running; i++)
        if (p->builds.running[i]->job.process)
            li_process_end(p->builds.running[i]->job.process, STOP_GRACE_MS);
    for (int i = 0; i < p->builds.n_running; i++)
        while (!p->builds.running[i]->job.has_ended)
            nanosleep(&pause, NULL);
}

/* ---- the order */

/* One more than there are processors. */
static int count_parallel(void)
{
    long n_processors = sysconf(_SC_NPROCESSORS_ONLN);

    return n_processors > 0 && n_processors < BUILDS_PARALLEL_MAX ? (int)n_processors + 1 : BUILDS_PARALLEL_MAX;
}

/* The bundle that a request has last waited for is likely to be needed next. */
static int is_more_urgent(const build *b, const build *other)
{
    if (b->is_awaited != other->is_awaited)
        return b->is_awaited;
    return b->awaited_ms > other->awaited_ms;
}

/* The first wanted command, or else the most urgent bundle that no failed command holds back. */
static build *find_wanted(const pipeline *p)
{
    int is_held_back = commands_hold_back_all(p);
    build *found = NULL;

    for (build *b = p->builds.first; b; b = b->next) {
        if (!b->is_wanted || b->is_running)
            continue;
        if (b->kind->is_exclusive)
            return b;
        if (is_held_back && !b->is_from_source)
            continue;
        if (!found || is_more_urgent(b, found))
            found = b;
    }
    return found;
}

/* The build to start now, or NULL. Commands come first, because bundles may include their output. While a request waits,
 * only its own bundles start, and they do not wait for those that are running. */
static build *choose_next(const pipeline *p)
{
    const build_list *all = &p->builds;
    build *b = find_wanted(p);
    int n_rivals = 0;

    if (!b)
        return NULL;
    if (b->kind->is_exclusive)
        return all->n_running == 0 ? b : NULL;
    if (p->awaited.is_any && !b->is_awaited)
        return NULL;
    for (int i = 0; i < all->n_running; i++) {
        if (all->running[i]->kind->is_exclusive)
            return NULL;
        if (!b->is_awaited || all->running[i]->is_awaited)
            n_rivals++;
    }
    return n_rivals < count_parallel() && all->n_running < BUILDS_PARALLEL_MAX ? b : NULL;
}

static void start(pipeline *p, build *b)
{
    b->is_wanted = b->is_slow = b->is_outdated = b->is_replaced = b->has_ended = 0;
    b->n_printed = 0;
    if (b->kind->is_exclusive) /* it may write to the code at once */
        watch_set_building(p->watch, WAIT_FOR_ALL_BUILDS);
    if (!b->kind->start(p, b)) {
        b->result = BUILD_FAILED;
        return;
    }
    b->is_running = 1;
    p->builds.running[p->builds.n_running++] = b;
}

int builds_work(pipeline *p)
{
    build_list *all = &p->builds;
    int n_left = 0;
    int is_busy;
    build *b;

    for (int i = 0; i < all->n_running; i++) {
        b = all->running[i];
        if (b->has_ended) {
            finish(p, b);
            continue;
        }
        supervise(p, b);
        all->running[n_left++] = b;
    }
    all->n_running = n_left;
    awaited_mark(p);
    while ((b = choose_next(p)) != NULL)
        start(p, b);
    is_busy = all->n_running > 0 || (p->awaited.is_any && find_wanted(p));
    if (all->n_running == 0 || all->running[0]->is_slow)
        print_failures(all);
    if (!is_busy)
        set_clear(&all->messages);
    return is_busy;
}
