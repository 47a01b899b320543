"""REL-65: after SIGTERM, every kind of running work has --stop-time to finish, and the server logs what it cuts off or loses."""
import concurrent.futures
import json
import os
import signal
import sys
import tempfile

from harness import ServerProcess, reserve_port, wait_until
from shutdown_help import (
    ARN,
    CODE,
    begin_shutdown,
    create,
    end_shutdown,
    ledger,
    need,
    ok,
    release,
    send_event,
    server,
    survives_clean_restarts,
)

SOURCES = {
    "queue": (ARN.format("sqs", "in"), "queues/in/messages", "text"),
    "fifo": (ARN.format("sqs", "in.fifo"), "queues/in.fifo/messages", {"MessageBody": "text", "MessageGroupId": "g"}),
    "stream": (ARN.format("kinesis", "stream/in"), "streams/in/records", "text"),
    "topic": (ARN.format("kafka", "topic/local/00000000-0000-0000-0000-000000000000-1/t"), "logs/t/records", "text"),
}


def add_mapping(host, name):
    arn = SOURCES[name][0]
    position = {} if ":sqs:" in arn else {"StartingPosition": "TRIM_HORIZON"}
    ok(host.call("POST", "/2015-03-31/event-source-mappings", {"FunctionName": name, "EventSourceArn": arn, **position}))


def put(host, name):
    ok(host.call("POST", "/_lambdainvoke/" + SOURCES[name][1], SOURCES[name][2]))


def running_work_finishes_and_is_not_repeated(folder):
    options = ("--data", os.path.join(folder, "data"), "--stop-time", "60")
    names = ["call", "event", *SOURCES]
    with server(*options) as host, concurrent.futures.ThreadPoolExecutor() as pool:
        for name in names:
            create(host, folder, name)
        ok(host.call("PUT", "/_lambdainvoke/queues/results", {}))
        ok(host.call("PUT", "/2019-09-25/functions/event/event-invoke-config",
                     {"DestinationConfig": {"OnSuccess": {"Destination": ARN.format("sqs", "results")}}}))
        for name in SOURCES:
            add_mapping(host, name)
            put(host, name)
        send_event(host, "event")
        call = pool.submit(host.invoke, "call")
        wait_until("all handlers to begin", lambda: len(ledger(folder)) == len(names))
        begin_shutdown(host)
        assert host.invoke("call")[0] == 503
        assert host.call("GET", "/_lambdainvoke/health")[0] == 503
        release(folder)
        assert ok(call.result()) == b'"done"'
        log = end_shutdown(host)
        assert "; 0 invocations were interrupted" in log and "lost" not in log, log
    assert sorted(ledger(folder)) == sorted(f"{what} {name}" for what in ("begin", "end") for name in names), ledger(folder)
    with server(*options) as host:
        assert host.messages("in") == [] and host.messages("in.fifo") == [] and len(host.messages("results")) == 1
        assert json.loads(ok(host.call("GET", "/_lambdainvoke/events")))["Events"] == []
    assert len(ledger(folder)) == 2 * len(names)


def a_running_handler_calls_the_server(folder):
    options = ("--data", os.path.join(folder, "data"), "--stop-time", "60")
    with server(*options) as host:
        create(host, folder, "calling", "calling")
        create(host, folder, "quick", "quick")
        ok(host.call("PUT", "/_lambdainvoke/queues/out", {}))
        ok(host.call("POST", "/_lambdainvoke/triggers", {"Kind": "sns", "FunctionName": "quick", "Options": {"topic": ARN.format("sns", "topic")}}))
        send_event(host, "calling")
        wait_until("the handler to begin", lambda: ledger(folder))
        begin_shutdown(host)
        release(folder)
        log = end_shutdown(host)
    assert ledger(folder) == ["begin calling", 'quick "nested"', "end calling"], (ledger(folder), log)   # stored events are not started
    with server(*options) as host:
        wait_until("the stored events", lambda: len(ledger(folder)) == 5)
        assert 'quick "queued"' in ledger(folder) and any("published" in line for line in ledger(folder))
        assert [message["Body"] for message in host.messages("out")] == ["sent"]


def a_durable_step_is_checkpointed(folder):
    options = ("--data", os.path.join(folder, "data"), "--stop-time", "60")
    with server(*options) as host:
        create(host, folder, "order", "durable", DurableConfig={"ExecutionTimeout": 600})
        send_event(host, "order:$LATEST")
        wait_until("the step to begin", lambda: ledger(folder))
        begin_shutdown(host)
        release(folder)
        assert "; 0 invocations were interrupted" in end_shutdown(host)
    with server(*options) as host, concurrent.futures.ThreadPoolExecutor() as pool:
        wait_until("the last step", lambda: "last order" in ledger(folder))
        assert ledger(folder) == ["begin order", "end order", "last order"], ledger(folder)
        os.remove(os.path.join(folder, "gate"))
        call = pool.submit(host.invoke, "order:$LATEST")       # a caller who waits gets the result, although that takes another invocation
        wait_until("the step to begin", lambda: len(ledger(folder)) == 4)
        begin_shutdown(host)
        release(folder)
        assert ok(call.result()) == b'"finished"'


def cut_off_events_are_not_poison(folder):
    survives_clean_restarts(folder, "--data", os.path.join(folder, "data"))


def work_in_memory_runs_while_there_is_time(folder):
    with server("--stop-time", "60") as host:
        create(host, folder, "one")
        ok(host.call("PUT", "/2017-10-31/functions/one/concurrency", {"ReservedConcurrentExecutions": 1}))
        create(host, folder, "stream")
        add_mapping(host, "stream")
        put(host, "stream")
        for _ in range(5):
            send_event(host, "one")
        wait_until("both handlers to begin", lambda: len(ledger(folder)) == 2)
        put(host, "stream")
        begin_shutdown(host)
        release(folder)
        assert "lost" not in end_shutdown(host)
    assert ledger(folder).count("end one") == 5 and ledger(folder).count("end stream") == 2, ledger(folder)


def what_is_lost_is_logged(folder):
    with server("--stop-time", "1") as host:
        create(host, folder, "one")
        ok(host.call("PUT", "/2017-10-31/functions/one/concurrency", {"ReservedConcurrentExecutions": 1}))
        for _ in range(3):
            send_event(host, "one")
        for name in SOURCES:
            put(host, name)
        wait_until("the handler to begin", lambda: ledger(folder))
        begin_shutdown(host)
        log = end_shutdown(host)
    for line in ("; 1 invocations were interrupted", "function one: 3 accepted events are lost", "queue in: 1 messages are lost",
                 "queue in.fifo: 1 messages are lost", "stream in: 1 unread records are lost", "Kafka topic t: 1 unread records are lost"):
        assert line in log, (line, log)


def cut_off_messages_are_not_dead_letters(folder):
    """With a maxReceiveCount of 1: one message is in a batch that is cut off, and the other waits in a batching window."""
    queue = {"Type": "AWS::SQS::Queue", "Properties": {"QueueName": "dead"}}
    redrive = {"VisibilityTimeout": 600, "RedrivePolicy": {"deadLetterTargetArn": {"Fn::GetAtt": ["Dead", "Arn"]}, "maxReceiveCount": 1}}
    with open(os.path.join(folder, "template.json"), "w") as file:
        json.dump({"Resources": {"Dead": queue, **{name: {**queue, "Properties": {"QueueName": name, **redrive}} for name in ("in", "window")}}}, file)
    options = ("--template", file.name, "--data", os.path.join(folder, "data"), "--stop-time", "1")

    def counts(host):
        return [int(message["Attributes"]["ApproximateReceiveCount"]) for name in ("in", "window") for message in host.messages(name)]

    for n in (1, 2):
        with server(*options) as host:
            if n == 1:
                create(host, folder, "queue")
                add_mapping(host, "queue")
                ok(host.call("POST", "/2015-03-31/event-source-mappings",
                             {"FunctionName": "queue", "EventSourceArn": ARN.format("sqs", "window"), "MaximumBatchingWindowInSeconds": 300}))
                put(host, "queue")
                ok(host.call("POST", "/_lambdainvoke/queues/window/messages", "text"))
            wait_until(f"attempt {n}", lambda: len(ledger(folder)) == n and counts(host) == [1, 1])  # noqa: B023 - called at once
            begin_shutdown(host)
            assert "; 1 invocations were interrupted" in end_shutdown(host)
    release(folder)
    with server(*options) as host:
        wait_until("the message to be deleted", lambda: not host.messages("in"))
        assert "end queue" in ledger(folder) and host.messages("dead") == []


def a_stored_fifo_queue_keeps_its_options(folder):
    with server("--data", folder) as host:
        ok(host.call("PUT", "/_lambdainvoke/queues/in.fifo", {"VisibilityTimeout": 77}))
    with server("--data", folder) as host:
        ok(host.call("PUT", "/_lambdainvoke/queues/in.fifo", {}))
        ok(host.call("PUT", "/_lambdainvoke/queues/in.fifo", {"VisibilityTimeout": 77}))


def lost_events_of_triggers_are_logged(folder):
    """The event that is cut off fills the queue, and keeps the server from freeing its engine.
    A rate schedule fires at once, although its commit takes time."""
    with server("--stop-time", "1", "--data", os.path.join(folder, "data")) as host:
        create(host, folder, "one")
        ok(host.call("POST", "/_lambdainvoke/limits", {"limits.queued_events": 1}))
        send_event(host, "one")
        wait_until("the handler to begin", lambda: ledger(folder))
        for name, options in (("retried", {}), ("once", {"maxAttempts": 0}), ("dead", {"maxAttempts": 0, "deadLetterArn": "arn:aws:sqs:eu-west-1:111111111111:none"}),
                              ("flexible", {"flexible": "FLEXIBLE", "window": 1440})):
            ok(host.call("POST", "/_lambdainvoke/triggers",
                         {"Id": name, "Kind": "scheduler", "FunctionName": "one", "Options": {"name": name, "expression": "rate(1 day)", **options}}))
        wait_until("the losses", lambda: "trigger once is lost" in host.read_log() and "trigger dead waits in memory, where an exit loses it" in host.read_log())
        begin_shutdown(host)
        log = end_shutdown(host)
    assert log.count("trigger retried counts as a missed run") == log.count("trigger flexible is left to the next start") == 1, log


def a_virtual_clock_waits_for_runtime_processes(folder):
    with server("--stop-time", "60", clock="virtual") as host:
        create(host, folder, "event")
        send_event(host, "event")
        wait_until("the handler to begin", lambda: ledger(folder))
        begin_shutdown(host)
        release(folder)
        log = end_shutdown(host)
    assert ledger(folder) == ["begin event", "end event"] and "lost" not in log, log


def an_attached_runtime_finishes(folder):
    port = reserve_port()
    with open(os.path.join(folder, "app.py"), "w") as file:
        file.write(CODE)
    with server("--stop-time", "60", "--attach", f"mine={port}") as host:
        variables = {"AWS_LAMBDA_RUNTIME_API": f"127.0.0.1:{port}", "AWS_LAMBDA_FUNCTION_NAME": "mine", "FOLDER": folder}
        with ServerProcess([sys.executable, "-m", "awslambdaric", "app.held"], stop_signal=signal.SIGKILL, may_exit=True, cwd=folder, env=variables):
            # An event fails unless the runtime is already waiting for it.
            ok(host.call("PUT", "/2019-09-25/functions/mine/event-invoke-config", {"MaximumRetryAttempts": 0}))
            wait_until("the handler to begin", lambda: ledger(folder) or send_event(host, "mine"))
            begin_shutdown(host)
            release(folder)
            log = end_shutdown(host)
    assert "end mine" in ledger(folder) and "lost" not in log, log


def a_worker_process_finishes(folder):
    options = ("--handlers-in-processes", "--data", os.path.join(folder, "data"))
    with server(*options, handlers=True) as host:
        send_event(host, "sleep", '{"ms":1500}')
        wait_until("the attempt", lambda: b'attempts_total{function="sleep"} 1\n' in ok(host.call("GET", "/_lambdainvoke/metrics")))
        begin_shutdown(host)
        assert "; 0 invocations were interrupted" in end_shutdown(host)
    with server(*options, handlers=True) as host:
        assert json.loads(ok(host.call("GET", "/_lambdainvoke/events")))["Events"] == []


def run(test):
    with tempfile.TemporaryDirectory() as folder:
        test(folder)


need("awslambdaric", "boto3", "aws_durable_execution_sdk_python")
TESTS = [cut_off_events_are_not_poison, cut_off_messages_are_not_dead_letters, a_durable_step_is_checkpointed,
         lost_events_of_triggers_are_logged, a_stored_fifo_queue_keeps_its_options, running_work_finishes_and_is_not_repeated,
         a_running_handler_calls_the_server, work_in_memory_runs_while_there_is_time, what_is_lost_is_logged,
         a_virtual_clock_waits_for_runtime_processes, an_attached_runtime_finishes, a_worker_process_finishes]
with concurrent.futures.ThreadPoolExecutor(3) as tests:        # they mostly wait
    list(tests.map(run, [test for test in TESTS if test.__name__ in sys.argv[1:] or len(sys.argv) == 1]))
print("running work finishes after SIGTERM; what is cut off or lost is logged")
