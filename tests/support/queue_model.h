/* queue_model.h - a cheaper run of the rule "model" for the suites of SQLite and PostgreSQL. Each sequence creates a
 * file or a schema, so the 40 short sequences of every seed would take most of a suite's time. Those suites run the
 * contract with one seed, and then call this file for the long sequences of all seeds. */
#ifndef TESTS_SUPPORT_QUEUE_MODEL_H
#define TESTS_SUPPORT_QUEUE_MODEL_H

#include <lambdainvoke/contract/queue.h>

#include "support/contracts.h"

/* The model is that of li_cq_rule_model, without generate_short. */
static inline void expect_long_sequences_to_pass(const li_contract_queue_env *env)
{
    static const li_model model = {
        .state_size = sizeof(li_cqm),
        .generate = li_cqm_generate,
        .begin = li_cqm_begin,
        .step = li_cqm_step,
        .end = li_cqm_end,
        .n_seeds = 13,
        .n_replays = 400,
    };
    verdicts v = { "", "" };
    li_contract c;

    li_contract_init(&c, "model", note_verdict, &v);
    li_model_run(&c, "queue", &model, env);
    ck_assert_str_eq(v.failed, "");
    ck_assert_uint_eq(c.n_passed, 1);
    ck_assert_uint_eq(c.n_refused, 0);
}

#endif
