/* lambdainvoke.h - all of the core library. Each optional library has its own header: api.h, runtime.h, template.h, sqlite.h, postgres.h,
 * aws.h, kafka.h, amqp.h, activemq.h and mongo.h.
 *
 * In the comments, a number such as INV-204 names a tested guarantee in lambdainvoke-semantics(7). You can skip these numbers: the
 * manual pages have the same comments, with the guarantees in words. */
#ifndef LAMBDAINVOKE_LAMBDAINVOKE_H
#define LAMBDAINVOKE_LAMBDAINVOKE_H

#include <lambdainvoke/allocator.h>
#include <lambdainvoke/batch.h>
#include <lambdainvoke/clock.h>
#include <lambdainvoke/consume.h>
#include <lambdainvoke/control.h>
#include <lambdainvoke/destination.h>
#include <lambdainvoke/durable.h>
#include <lambdainvoke/engine.h>
#include <lambdainvoke/event.h>
#include <lambdainvoke/executor.h>
#include <lambdainvoke/explore.h>
#include <lambdainvoke/ffi.h>
#include <lambdainvoke/function.h>
#include <lambdainvoke/history.h>
#include <lambdainvoke/invocation.h>
#include <lambdainvoke/invoke.h>
#include <lambdainvoke/io.h>
#include <lambdainvoke/jobs.h>
#include <lambdainvoke/journal.h>
#include <lambdainvoke/local_queue.h>
#include <lambdainvoke/log.h>
#include <lambdainvoke/mapping.h>
#include <lambdainvoke/metrics.h>
#include <lambdainvoke/part.h>
#include <lambdainvoke/pattern.h>
#include <lambdainvoke/permission.h>
#include <lambdainvoke/process.h>
#include <lambdainvoke/queue.h>
#include <lambdainvoke/retry.h>
#include <lambdainvoke/sample.h>
#include <lambdainvoke/schedule.h>
#include <lambdainvoke/schema.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/source.h>
#include <lambdainvoke/sources.h>
#include <lambdainvoke/status.h>
#include <lambdainvoke/store.h>
#include <lambdainvoke/stream.h>
#include <lambdainvoke/test.h>
#include <lambdainvoke/testing.h>
#include <lambdainvoke/trigger.h>
#include <lambdainvoke/types.h>
#include <lambdainvoke/version.h>
#include <lambdainvoke/wiring.h>

#endif
