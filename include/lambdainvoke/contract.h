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
 * The suites of queues, stores and sources end with the rule "model". It runs random sequences of calls, crashes and restarts, and compares
 * each result with a model. A failure reports the shortest sequence that was found, and its seed. The default seeds are fixed; the members seed and
 * n_seeds of li_contract select others. For a durable backend, set the environment's reopen_after_crash, or nothing that it stores is tested.
 * A backend with limits may refuse new data, and the member n_refused counts those calls. To run all of the rule for a source, set the
 * environment's n_many to at least 324.
 * The rule "unlocked" checks that a queue or store does not hold its lock during a callback. These two rules always report a failure, but they
 * report and count a success only if li_contract_init has selected them by name. Since 0.6. */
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
