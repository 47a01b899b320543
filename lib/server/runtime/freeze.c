/* freeze.c - freezes an idle execution environment with SIGSTOP, and thaws it with SIGCONT, so that background work is
 * late or lost as on AWS. process.c gives each environment a freezer, and the thread of ports.c serves the timer.
 *
 * An environment is frozen at once, because a local service responds so fast that a delay would hide a request that
 * is not awaited. But both signals wake every thread of every process, which back-to-back invocations should not pay
 * for. So after SHORT_PAUSES in a row, each shorter than DELAY_NS, the freeze waits for DELAY_NS.
 *
 * Nothing has to be thawed when the server dies: the guard process of li_processes sends SIGKILL to each process group,
 * which also ends stopped processes. */
#include <signal.h>
#include <string.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/os.h"
#include "server/runtime/runtime.h"

enum { DELAY_NS = 1000000, NS_PER_SECOND = 1000000000 };
enum { SHORT_PAUSES = 2 }; /* one is not enough, because the pause after the initialization is usually short */

/* ---- which environments are frozen */

static int names_debugger(const char *text)
{
    static const char *const words[] = { "--inspect", "debugpy", "pydevd", "ptvsd" };
    size_t i;

    for (i = 0; text && i < sizeof words / sizeof words[0]; i++)
        if (strcasestr(text, words[i]))
            return 1;
    return 0;
}

int freeze_has_debugger_configured(const process_spec *of)
{
    const cJSON *environment = cJSON_GetObjectItemCaseSensitive(of->attributes, "Environment");
    const cJSON *variable;

    cJSON_ArrayForEach(variable, cJSON_GetObjectItemCaseSensitive(environment, "Variables"))
        if (names_debugger(variable->string) || names_debugger(cJSON_GetStringValue(variable)))
            return 1;
    return names_debugger(command_given(&of->context->options, of->runtime));
}

int freeze_applies(const process_spec *of)
{
    if (of->context->options.is_lenient || of->info.flags & LI_FUNCTION_MANAGED)
        return 0;
    return !freeze_has_debugger_configured(of);
}

int freeze_is_debugger_output(const char *text, size_t len)
{
    static const char *const lines[] = {
        "Debugger listening on ws://",
        "Debugger attached.",
        "Debugger warning: It seems that frozen modules", /* debugpy and PyCharm, from Python 3.11 on */
    };
    size_t i;

    if (!memmem(text, len, "Debugger ", 9))
        return 0;
    for (i = 0; i < sizeof lines / sizeof lines[0]; i++)
        if (memmem(text, len, lines[i], strlen(lines[i])))
            return 1;
    return 0;
}

/* ---- the environments that are idle, but not frozen yet */

/* The timer is never cancelled, so most invocations of a busy function need no system call here. */
static void set_timer_locked(freeze_queue *queue)
{
    struct itimerspec when = { { 0, 0 }, { 0, 0 } };

    if (queue->is_timer_set || !queue->first)
        return;
    when.it_value.tv_sec = (time_t)(queue->first->due_ns / NS_PER_SECOND);
    when.it_value.tv_nsec = (long)(queue->first->due_ns % NS_PER_SECOND);
    queue->is_timer_set = timerfd_settime(queue->timer_fd, TFD_TIMER_ABSTIME, &when, NULL) == 0;
}

static void enqueue_locked(freezer *f)
{
    freeze_queue *queue = f->queue;

    f->state = FREEZER_QUEUED;
    f->next = NULL;
    f->link = queue->end;
    *queue->end = f;
    queue->end = &f->next;
    set_timer_locked(queue);
}

static void dequeue_locked(freezer *f)
{
    *f->link = f->next;
    if (f->next)
        f->next->link = f->link;
    else
        f->queue->end = f->link;
}

static void freeze_locked(freezer *f)
{
    f->state = FREEZER_FROZEN;
    f->send_signal(f->user, SIGSTOP);
}

int freeze_queue_open(freeze_queue *queue)
{
    pthread_mutex_init(&queue->lock, NULL);
    queue->end = &queue->first;
    queue->timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    return queue->timer_fd;
}

void freeze_queue_serve(freeze_queue *queue)
{
    uint64_t now = lii_os_now_ns();
    uint64_t n_expirations;

    pthread_mutex_lock(&queue->lock);
    if (read(queue->timer_fd, &n_expirations, sizeof n_expirations) > 0)
        queue->is_timer_set = 0;
    while (queue->first && queue->first->due_ns <= now) {
        freezer *f = queue->first;

        dequeue_locked(f);
        freeze_locked(f);
    }
    set_timer_locked(queue);
    pthread_mutex_unlock(&queue->lock);
}

/* ---- one environment */

static void thaw_locked(freezer *f)
{
    if (f->state == FREEZER_QUEUED)
        dequeue_locked(f);
    if (f->state == FREEZER_FROZEN)
        f->send_signal(f->user, SIGCONT);
    if (f->state != FREEZER_OFF)
        f->state = FREEZER_BUSY;
}

static void begin_pause_locked(freezer *f)
{
    f->due_ns = lii_os_now_ns() + DELAY_NS;
    if (f->n_short_pauses == SHORT_PAUSES)
        enqueue_locked(f);
    else
        freeze_locked(f);
}

static void end_pause_locked(freezer *f)
{
    if (lii_os_now_ns() >= f->due_ns)
        f->n_short_pauses = 0;
    else if (f->n_short_pauses < SHORT_PAUSES)
        f->n_short_pauses++;
    thaw_locked(f);
}

void freezer_set_idle(void *user, int is_idle)
{
    freezer *f = user;

    pthread_mutex_lock(&f->queue->lock);
    if (!is_idle)
        end_pause_locked(f);
    else if (f->state == FREEZER_BUSY)
        begin_pause_locked(f);
    pthread_mutex_unlock(&f->queue->lock);
}

void freezer_turn_off(freezer *f)
{
    pthread_mutex_lock(&f->queue->lock);
    thaw_locked(f);
    f->state = FREEZER_OFF;
    pthread_mutex_unlock(&f->queue->lock);
}
