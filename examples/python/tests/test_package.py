"""What else the package has: answers and errors, logs, triggers, real time, async handlers."""

import asyncio
import logging
import threading
import time
from time import sleep

import pytest

from lambdainvoke import Engine, Error, FunctionError, lib


def echo(event, context):
    return event


def test_an_answer_or_the_error_document_of_aws(lambda_engine):
    def declined(event, context):
        raise ValueError("no such card")

    assert lambda_engine.function("echo", echo).invoke({"n": 9007199254740993, "é": [None, 1.5]}) == {
        "n": 9007199254740993,
        "é": [None, 1.5],
    }
    with pytest.raises(FunctionError, match="ValueError: no such card") as caught:
        lambda_engine.function("declined", declined).invoke()
    document = caught.value.document
    assert document["errorType"] == "ValueError" and document["errorMessage"] == "no such card"
    assert 'raise ValueError("no such card")' in document["stackTrace"][0] and len(document["stackTrace"]) == 1


def test_what_is_printed_and_logged_is_in_the_log(lambda_engine, capsys):
    def handler(event, context):
        print("charging", event["order"])
        logging.getLogger("orders").warning("the card is %s", "old")
        return context.aws_request_id

    call = lambda_engine.function("orders", handler).call({"order": 7})
    assert call.payload == call.request_id
    assert (
        "charging 7\n" in call.log
        and f"\t{call.request_id}\tthe card is old\n" in call.log
        and "[WARNING]\t" in call.log
    )
    print("outside")
    assert capsys.readouterr().out == "outside\n"


def test_the_context_is_that_of_aws_and_can_be_kept(lambda_engine):
    kept = []

    def handler(event, context):
        time.sleep(1)
        kept.append(context)
        return [
            context.function_name,
            context.function_version,
            context.memory_limit_in_mb,
            context.get_remaining_time_in_millis(),
        ]

    call = lambda_engine.function("orders", handler, memory=256).call()
    assert call.payload == ["orders", "$LATEST", "256", 2000] and call.duration_ms == 1000
    assert (
        kept[0].aws_request_id == call.request_id
        and kept[0].invoked_function_arn == "arn:aws:lambda:us-east-1:000000000000:function:orders"
    )


def test_something_happens_at_a_service(lambda_engine):
    seen = []
    lambda_engine.function("thumbnail", lambda event, context: seen.append(event)).on("s3", bucket="uploads")
    answer = lambda_engine.occur("s3", bucket="uploads", key="a cat.jpg", size=7)
    lambda_engine.advance()
    assert answer.n_matched == 1 and seen[0]["Records"][0]["s3"]["object"]["key"] == "a+cat.jpg"


def test_a_service_that_waits_gets_the_answer(lambda_engine):
    lambda_engine.function("web", lambda event, context: {"statusCode": 201, "body": event["path"]}).on(
        "apigw-rest", apiId="shop", method="ANY", path="/{proxy+}"
    )
    answer = lambda_engine.occur("apigw-rest", method="GET", target="/orders")
    assert (answer.status, answer.body) == (201, "/orders")


def test_faults_on_purpose(lambda_engine):
    function = lambda_engine.function("echo", echo)
    lambda_engine.faults({"do": "throttle", "times": 1})
    with pytest.raises(Error) as caught:
        function.invoke()
    assert caught.value.status == "LI_E_THROTTLED" and function.invoke(1) == 1


def test_a_sleep_that_was_imported_by_name_is_declared_too(lambda_engine):
    def handler(event, context):
        sleep(2)

    assert lambda_engine.function("slow", handler).call().duration_ms == 2000


# ---- async def


def test_async_handlers_wait_in_virtual_time(lambda_engine):
    order = []

    async def handler(event, context):
        await asyncio.sleep(event["s"])
        order.append(event["s"])
        print("slept", event["s"])
        return event["s"]

    function = lambda_engine.function("wait", handler, timeout=60)
    events = [function.send({"s": s}) for s in (30, 10, 20)]
    lambda_engine.advance(seconds=25)
    assert order == [10, 20] and [e.state for e in events] == ["running", "succeeded", "succeeded"]
    lambda_engine.advance(seconds=5)
    assert order == [10, 20, 30] and [e.attempts[0].took for e in events] == [30, 10, 20]
    call = function.call({"s": 7})
    assert call.payload == 7 and call.duration_ms == 7000 and "slept 7\n" in call.log


def test_an_async_handler_that_waits_for_a_thread_holds_the_clock(lambda_engine):
    async def handler(event, context):
        return await asyncio.to_thread(lambda: 42)

    assert lambda_engine.function("work", handler).call().payload == 42


def test_a_future_that_never_comes_times_out(lambda_engine):
    after = []

    async def handler(event, context):
        await asyncio.get_running_loop().create_future()
        after.append(event)

    call = lambda_engine.function("stuck", handler, timeout=3).call()
    assert call.error["errorType"] == "Sandbox.Timedout" and call.duration_ms == 3000 and after == []


# ---- real time


def test_workers_run_at_once_and_a_time_out_ends_the_wait():
    may_return, has_returned = threading.Event(), threading.Event()

    def slow(event, context):
        may_return.wait(120)
        has_returned.set()

    with Engine(workers=2) as engine:
        assert engine.function("echo", echo).invoke({"a": 1}) == {"a": 1}
        try:
            call = engine.function("slow", slow, timeout=0.1).call()
            assert call.error["errorType"] == "Sandbox.Timedout"
            assert not has_returned.is_set()
        finally:
            may_return.set()


def test_messages_are_listed_completely_while_workers_delete_them():
    with Engine(workers=2) as engine:
        queue = engine.queue("busy")
        queue.send(*range(1000))
        earlier = set(queue.messages)
        engine.function("consumer", lambda event, context: None).on_queue(queue, batch=1)
        while earlier:
            later = set(queue.messages)
            assert later <= earlier, "the earlier list has left out messages"
            earlier = later


def test_the_c_api_is_there():
    assert lib.LI_SECOND_NS == 10**9 and lib.LI_E_NOT_FOUND == -5 and lib.li_version_number() == lib.LI_VERSION_NUMBER
