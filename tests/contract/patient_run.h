/* patient_run.h - a run of the contract of sources that a loaded machine does not fail. The suites whose sources
 * respond in real time use it. */
#ifndef TESTS_CONTRACT_PATIENT_RUN_H
#define TESTS_CONTRACT_PATIENT_RUN_H

#include <lambdainvoke/contract/source_world.h>

typedef struct patient_run {
    li_contract contract;
    li_contract_source_env env; /* its user points to this struct */
} patient_run;

/* Call this from the environment's open. The rules "ready" and "latest" use up all rounds on an empty source even if
 * they pass, so they keep the default. Few replays let a failure be reported before the test times out. */
static inline void set_patience(patient_run *run)
{
    const char *rule = run->contract.rule;
    int waits_for_nothing = strcmp(rule, "ready") == 0 || strcmp(rule, "latest") == 0;

    run->env.n_rounds = waits_for_nothing ? 0 : 30000;
    run->contract.n_replays = 1;
}

#endif
