/* layout.c - prints the offsets, sizes and constants that release 0.8 has added. */
#include <stdio.h>

#include <lambdainvoke/activemq.h>
#include <lambdainvoke/allocator.h>
#include <lambdainvoke/amqp.h>
#include <lambdainvoke/api.h>
#include <lambdainvoke/aws.h>
#include <lambdainvoke/batch.h>
#include <lambdainvoke/clock.h>
#include <lambdainvoke/consume.h>
#include <lambdainvoke/control.h>
#include <lambdainvoke/destination.h>
#include <lambdainvoke/durable.h>
#include <lambdainvoke/engine.h>
#include <lambdainvoke/event.h>
#include <lambdainvoke/executor.h>
#include <lambdainvoke/ffi.h>
#include <lambdainvoke/function.h>
#include <lambdainvoke/history.h>
#include <lambdainvoke/invocation.h>
#include <lambdainvoke/invoke.h>
#include <lambdainvoke/io.h>
#include <lambdainvoke/jobs.h>
#include <lambdainvoke/journal.h>
#include <lambdainvoke/kafka.h>
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/local_queue.h>
#include <lambdainvoke/log.h>
#include <lambdainvoke/mapping.h>
#include <lambdainvoke/metrics.h>
#include <lambdainvoke/mongo.h>
#include <lambdainvoke/part.h>
#include <lambdainvoke/pattern.h>
#include <lambdainvoke/permission.h>
#include <lambdainvoke/postgres.h>
#include <lambdainvoke/process.h>
#include <lambdainvoke/project.h>
#include <lambdainvoke/queue.h>
#include <lambdainvoke/retry.h>
#include <lambdainvoke/runtime.h>
#include <lambdainvoke/sample.h>
#include <lambdainvoke/schedule.h>
#include <lambdainvoke/schema.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/source.h>
#include <lambdainvoke/sources.h>
#include <lambdainvoke/sqlite.h>
#include <lambdainvoke/stack.h>
#include <lambdainvoke/status.h>
#include <lambdainvoke/store.h>
#include <lambdainvoke/stream.h>
#include <lambdainvoke/template.h>
#include <lambdainvoke/test.h>
#include <lambdainvoke/testing.h>
#include <lambdainvoke/trigger.h>
#include <lambdainvoke/types.h>
#include <lambdainvoke/version.h>
#include <lambdainvoke/wiring.h>

#define MEMBER(type, name) printf("%s.%s: %zu bytes at %zu\n", #type, #name, sizeof((type *)0)->name, offsetof(type, name));
#define SIZE(type) printf("%s: %zu bytes\n", #type, sizeof(type));
#define CONSTANT(name) printf("%s: %lld\n", #name, (long long)name);

int main(void)
{
#include "layout.rows"
    return 0;
}
