/* probe.h - finds out whether a backend calls a callback while it holds its lock. The callback starts a thread that uses
 * the backend, and waits for that thread. */
#ifndef LAMBDAINVOKE_CONTRACT_PROBE_H
#define LAMBDAINVOKE_CONTRACT_PROBE_H

#include <pthread.h>
#include <time.h>

#include <lambdainvoke/contract/contract.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Only a backend that fails waits this long, or up to twice as long, because strict C has only a clock of seconds. The
 * wait has several parts, so that a pause of the whole process does not use it up. */
#ifndef LI_CONTRACT_PROBE_SECONDS
#define LI_CONTRACT_PROBE_SECONDS 5
#endif

typedef struct li_contract_probe {
    void (*use)(void *user); /* NULL: the probe does nothing */
    void *user;
    pthread_t thread;
    pthread_mutex_t lock; /* lock and finished exist while is_started is set */
    pthread_cond_t finished;
    uint32_t is_started;
    uint32_t is_finished; /* guarded by lock; the thread sets it when use has returned */
    uint32_t was_blocked;
    uint32_t reserved;
} li_contract_probe;

static inline void li_contract_probe_init(li_contract_probe *probe, void (*use)(void *user), void *user)
{
    memset(probe, 0, sizeof *probe);
    probe->use = use;
    probe->user = user;
}

static inline void *li_contract_probe_main(void *user)
{
    li_contract_probe *probe = (li_contract_probe *)user;

    probe->use(probe->user);
    pthread_mutex_lock(&probe->lock);
    probe->is_finished = 1;
    pthread_cond_signal(&probe->finished);
    pthread_mutex_unlock(&probe->lock);
    return NULL;
}

static inline void li_contract_probe_wait(li_contract_probe *probe)
{
    struct timespec until;
    int n_timeouts = 0;

    memset(&until, 0, sizeof until);
    pthread_mutex_lock(&probe->lock);
    while (!probe->is_finished && n_timeouts < LI_CONTRACT_PROBE_SECONDS) {
        until.tv_sec = time(NULL) + 2;
        if (pthread_cond_timedwait(&probe->finished, &probe->lock, &until) != 0)
            n_timeouts++;
    }
    probe->was_blocked = !probe->is_finished;
    pthread_mutex_unlock(&probe->lock);
}

static inline void li_contract_probe_end(li_contract_probe *probe)
{
    pthread_cond_destroy(&probe->finished);
    pthread_mutex_destroy(&probe->lock);
    probe->is_started = 0;
}

/* Call this from the backend's callback. */
static inline void li_contract_probe_run(li_contract_probe *probe)
{
    if (!probe->use || probe->is_started || probe->was_blocked)
        return;
    pthread_mutex_init(&probe->lock, NULL);
    pthread_cond_init(&probe->finished, NULL);
    probe->is_finished = 0;
    probe->is_started = 1;
    if (pthread_create(&probe->thread, NULL, li_contract_probe_main, probe) == 0)
        li_contract_probe_wait(probe);
    else
        li_contract_probe_end(probe);
}

/* Call this after the backend's method has returned. The probe can then be run again. */
static inline int li_contract_probe_was_blocked(li_contract_probe *probe)
{
    if (probe->is_started) {
        pthread_join(probe->thread, NULL);
        li_contract_probe_end(probe);
    }
    return probe->was_blocked != 0;
}

/* A faulty backend may call the callback as late as its close, when it must no longer be used. */
static inline void li_contract_probe_disarm(li_contract_probe *probe)
{
    probe->use = NULL;
}

#ifdef __cplusplus
}
#endif
#endif
