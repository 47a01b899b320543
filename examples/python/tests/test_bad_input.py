"""What is wrong is said at once, and where."""

import asyncio
import gc
import subprocess
import sys

import pytest

from lambdainvoke import Engine, Error, FunctionError


def echo(event, context):
    return event


@pytest.mark.parametrize(
    "handler, said",
    [
        (lambda event: event, r"takes \(event, context\), and .* takes \(event\)"),
        (lambda event, context, more: event, r"takes \(event, context, more\)"),
        (None, "not NoneType"),
        ("app.handler", "not str"),
    ],
)
def test_a_handler_of_another_shape_is_refused(lambda_engine, handler, said):
    with pytest.raises(TypeError, match=said):
        lambda_engine.function("orders", handler)


def test_an_assertion_inside_a_handler_fails_the_test(lambda_engine):
    runs = []

    def handler(event, context):
        runs.append(event)
        assert event == {"order": 8}

    lambda_engine.function("orders", handler).send({"order": 7})
    with pytest.raises(AssertionError):
        lambda_engine.advance(hours=6)
    assert len(runs) == 1


def test_a_test_that_fails_while_a_call_waits_leaves_nothing_behind():
    async def handler(event, context):
        await asyncio.sleep(5)

    def failing(event, context):
        raise AssertionError("not this one")

    with pytest.raises(AssertionError, match="not this one"):
        with Engine() as engine:
            engine.function("failing", failing).send()
            engine.function("wait", handler, timeout=9).call()


def cycle():
    value = []
    value.append(value)
    return value


@pytest.mark.parametrize(
    "answer, said",
    [
        ({1, 2}, "set is not JSON serializable"),
        (float("nan"), "not JSON compliant"),
        (cycle(), "Circular reference"),
        ("\ud83d", r"half a surrogate pair, U\+D83D"),
        (b"bytes", "bytes is not JSON serializable"),
    ],
)
def test_what_is_no_json(lambda_engine, answer, said):
    function = lambda_engine.function("orders", lambda event, context: answer)
    with pytest.raises(FunctionError, match=said) as caught:
        function.invoke()
    assert caught.value.document["errorType"] == "Runtime.MarshalError"
    for give in (
        function.invoke,
        function.send,
        lambda_engine.queue("q").send if isinstance(answer, (set, bytes)) else function.call,
    ):
        with pytest.raises(Error, match=said) as refused:
            give(answer)
        assert refused.value.status == "LI_E_JSON"


def test_exit_ends_the_runtime(lambda_engine):
    with pytest.raises(FunctionError) as caught:
        lambda_engine.function("orders", lambda event, context: sys.exit(3)).invoke()
    assert (
        caught.value.document["errorType"] == "Runtime.ExitError"
        and "exit status 3" in caught.value.document["errorMessage"]
    )


def test_seven_megabytes(lambda_engine):
    function = lambda_engine.function("orders", lambda event, context: "x" * 7_000_000)
    with pytest.raises(Error) as refused:
        function.invoke("x" * 7_000_000)
    assert refused.value.status == "LI_E_TOO_LARGE"
    with pytest.raises(FunctionError) as caught:
        function.invoke()
    assert caught.value.document["errorType"] == "Function.ResponseSizeTooLarge"


def test_calls_after_close_say_so():
    engine = Engine()
    function, queue = engine.function("echo", echo), engine.queue("q")
    event = function.send()
    engine.close()
    engine.close()
    for call in (
        function.invoke,
        function.send,
        lambda: queue.messages,
        lambda: queue.send(1),
        engine.advance,
        lambda: event.state,
        lambda: engine.function("b", echo),
        lambda: engine.now,
    ):
        with pytest.raises(Error, match="closed") as refused:
            call()
        assert refused.value.status == "LI_E_CLOSED"


def test_time_does_not_pass_inside_a_handler_nor_backwards(lambda_engine):
    with pytest.raises(FunctionError, match="Error: .*not allowed here"):
        lambda_engine.function("orders", lambda event, context: lambda_engine.advance(hours=1)).invoke()
    with pytest.raises(Error, match="back"):
        lambda_engine.advance(seconds=-1)


def test_an_engine_is_closed_while_handlers_wait():
    ended = []

    async def handler(event, context):
        try:
            await asyncio.sleep(5)
        finally:
            ended.append(event)

    with Engine() as engine:
        engine.function("wait", handler, timeout=9).send(1)
        engine.advance(seconds=1)
    assert ended == [1]


def test_unknown_names_and_values_are_named(lambda_engine):
    function = lambda_engine.function("orders", echo)
    for call, said in [
        (lambda: lambda_engine.function("no spaces", echo), "no spaces|name"),
        (lambda: lambda_engine.function("orders", echo, timeout=4000), "900|time"),
        (lambda: function.on("s4", bucket="b"), "kind"),
        (lambda: function.on("s3", bucket="b", evnets=[]), "evnets"),
        (lambda: function.on_schedule("every day"), "every day|schedule|expression"),
        (lambda: lambda_engine.faults({"do": "explode"}), "explode|do"),
        (lambda: lambda_engine.set("no.such", 1), "no such|no.such"),
    ]:
        with pytest.raises(Error, match=said):
            call()


def test_a_number_out_of_range_is_named(lambda_engine):
    function, queue = lambda_engine.function("orders", echo), lambda_engine.queue("inbox")
    for call, said in [
        (lambda: lambda_engine.function("orders", echo, timeout=-1), "timeout .* not -1"),
        (lambda: lambda_engine.function("orders", echo, timeout="3"), "timeout .* not '3'"),
        (lambda: lambda_engine.function("orders", echo, timeout=float("nan")), "timeout .* not nan"),
        (lambda: lambda_engine.function("orders", echo, memory=128.5), "memory is a whole number"),
        (lambda: lambda_engine.function("orders", echo, retries=-1), "retries .* not -1"),
        (lambda: lambda_engine.function("orders", echo, max_age=-1), "max_age .* not -1"),
        (lambda: lambda_engine.queue("other", max_receives=-1), "max_receives .* not -1"),
        (lambda: function.on_queue(queue, batch=-1), "batch .* not -1"),
        (lambda: function.on_queue(queue, window=-1), "window .* not -1"),
    ]:
        with pytest.raises(Error, match=said) as refused:
            call()
        assert refused.value.status == "LI_E_INVALID"


def test_a_queue_is_not_its_name(lambda_engine):
    for call in (
        lambda: lambda_engine.function("orders", echo).on_queue("inbox"),
        lambda: lambda_engine.queue("inbox", dead_letter="dead"),
    ):
        with pytest.raises(TypeError, match=r"is what engine.queue\(\) gives, not '"):
            call()


def test_a_failure_shows_the_lines_of_the_test_and_of_the_handler(lambda_engine):
    def handler(event, context):
        return event["order"]  # there is none

    with pytest.raises(FunctionError) as caught:
        lambda_engine.function("orders", handler).invoke()
    shown = str(caught.getrepr())
    assert "in handler\n" in shown and 'return event["order"]' in shown and "function.py" not in shown


@pytest.mark.skipif(sys.platform != "linux", reason="it reads the peak memory as Linux reports it")
def test_two_thousand_engines_do_not_grow():
    import resource

    def live(n):
        for _ in range(n):
            with Engine() as engine:
                engine.function("echo", echo).invoke(1)
        gc.collect()

    live(200)
    before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    live(2000)
    assert resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before < 4096  # KB


def test_a_handler_on_a_worker_at_the_end_of_the_interpreter():
    program = """
import threading, time
from lambdainvoke import Engine
has_begun = threading.Event()
def slow(event, context):
    has_begun.set()
    time.sleep(600)
engine = Engine(workers=2)
engine.function("slow", slow, timeout=900).send()
has_begun.wait()
print("the end")
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=120)
    assert (done.returncode, done.stdout, done.stderr) == (0, "the end\n", "")
