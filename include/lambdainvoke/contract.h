/* contract.h - test a backend of your own against everything that an engine expects of it.
 *
 * A suite has rules; a rule passes, fails, or is not claimed. What a backend claims by its capabilities, or by having an
 * optional method, is a rule that must pass. Each suite is plain C in a header under lambdainvoke/contract and needs no test
 * library: give it an environment that opens your backend, and a report that is called with each verdict.
 *
 *   li_contract_queue        rules of li_queue, a crash of the process among them
 *   li_contract_queue_shared what holds between two hosts whose queues have one store
 *   li_contract_store        rules of li_store, likewise
 *   li_contract_source       rules of li_source: queues, streams and logs that mappings read
 *   li_contract_destination  rules of li_destination
 *   li_contract_retry        rules of li_retry_policy
 *   li_contract_clock        rules of clocks
 *   li_contract_executor     rules of li_executor, seen through an engine
 *   li_contract_allocator    rules of li_allocator
 *   li_contract_metrics      rules of li_metrics_sink
 *
 * The names for users are these functions, their environments (li_contract_*_env), li_contract, li_contract_init, li_contract_report,
 * li_contract_memory, li_contract_memory_init, the verdicts LI_CONTRACT_PASSED, LI_CONTRACT_FAILED and LI_CONTRACT_NOT_CLAIMED, and the time limits
 * LI_CONTRACT_HANG_SECONDS and LI_CONTRACT_PROBE_SECONDS. All other names in these headers, such as li_cq_* and li_model_*, are the suites' own code.
 *
 * Define a time limit before you include this header. LI_CONTRACT_HANG_SECONDS (default: 60) is how long threads may make no progress, and
 * LI_CONTRACT_PROBE_SECONDS (default: 5) is how long a call may wait for a lock.
 *
 * If you pass li_contract_init a name that no rule has, nothing runs. So also check that n_passed is not 0.
 *
 * A durable queue or store needs four more functions, which crash it, open it twice, and make its reads and writes fail. Without them, it can pass
 * although it loses events. After a run, print the member left_out of li_contract, which names each rule that lacked a function, or check that
 * n_left_out is 0. The guide custom-backends-reference.md describes these functions and the rules.
 *
 * The suites of queues, stores and sources end with the rule "model". It runs random sequences of calls, crashes and restarts, and compares
 * each result with a model. A failure reports the shortest sequence that was found, and its seed. The default seeds are fixed; the members seed and
 * n_seeds of li_contract select others. The default is 13 seeds for a queue, and 8 for a store or source. Each seed has one long sequence,
 * and for a queue 40 short ones too.
 *
 * The environment of a source, li_contract_source_env, has these members. Each function gets its user.
 *
 *   open      creates the source; with is_new 1 its data is empty, and with 0 the data stays, as after a restart
 *   put       adds a record; group is its message group or partition key, and a source that has neither ignores it
 *   now_ms    returns the time for the source's host
 *   arn       the ARN or URI that the source's open gets
 *   work      lets the source work, and is called until a record arrives; NULL: records arrive at once
 *   pass      lets the visibility timeout pass; NULL: the rules that need this do not run
 *   memory    a counting allocator from li_contract_memory_init, if the source does not use its host's; may be NULL
 *   n_many    the most records that a rule puts into one source
 *   n_rounds  the most calls of work for one record (default: 1000)
 *
 * To test several shards, give the source several in open, and let put choose the shard from group. Equal groups must get the same shard. */
#ifndef LAMBDAINVOKE_CONTRACT_H
#define LAMBDAINVOKE_CONTRACT_H

#include <lambdainvoke/contract/allocator.h>
#include <lambdainvoke/contract/clock.h>
#include <lambdainvoke/contract/contract.h>
#include <lambdainvoke/contract/destination.h>
#include <lambdainvoke/contract/executor.h>
#include <lambdainvoke/contract/metrics.h>
#include <lambdainvoke/contract/queue.h>
#include <lambdainvoke/contract/queue_shared.h>
#include <lambdainvoke/contract/retry.h>
#include <lambdainvoke/contract/source.h>
#include <lambdainvoke/contract/store.h>

#endif
