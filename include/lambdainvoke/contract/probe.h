/* probe.h - finds out whether a backend calls a callback while it holds its lock. The callback starts a thread that uses
 * the backend, and waits for that thread. */
#ifndef LAMBDAINVOKE_CONTRACT_PROBE_H
#define LAMBDAINVOKE_CONTRACT_PROBE_H

#include <pthread.h>
#ifdef _WIN32
#ifdef __cplusplus
extern "C"
#endif
    __declspec(dllimport) void __stdcall Sleep(unsigned long ms);
#define LI_CH_SLEEP_MS(ms) Sleep(ms)
#else
#include <poll.h>
#define LI_CH_SLEEP_MS(ms) poll(NULL, 0, ms) /* strict C has no nanosleep */
#endif

#include <lambdainvoke/contract/contract.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Only a backend that fails waits this long. The wait is counted in short sleeps, so a busy machine extends it. */
#ifndef LI_CONTRACT_PROBE_MS
#define LI_CONTRACT_PROBE_MS 5000
#endif

typedef struct li_contract_probe {
    void (*use)(void *user); /* NULL: the probe does nothing */
    void *user;
    pthread_t thread;
    uint32_t is_started;
    uint32_t is_finished; /* atomic; the thread sets it when use has returned */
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
    __atomic_store_n(&probe->is_finished, 1u, __ATOMIC_SEQ_CST);
    return NULL;
}

/* Call this from the backend's callback. */
static inline void li_contract_probe_run(li_contract_probe *probe)
{
    int ms;

    if (!probe->use || probe->is_started)
        return;
    probe->is_finished = 0;
    if (pthread_create(&probe->thread, NULL, li_contract_probe_main, probe) != 0)
        return;
    probe->is_started = 1;
    for (ms = 0; ms < LI_CONTRACT_PROBE_MS; ms++) {
        if (__atomic_load_n(&probe->is_finished, __ATOMIC_SEQ_CST))
            return;
        LI_CH_SLEEP_MS(1);
    }
    probe->was_blocked = 1;
}

/* Call this after the backend's method has returned. The probe can then be run again. */
static inline int li_contract_probe_was_blocked(li_contract_probe *probe)
{
    if (probe->is_started)
        pthread_join(probe->thread, NULL);
    probe->is_started = 0;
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
