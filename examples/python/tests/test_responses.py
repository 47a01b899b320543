"""What the response of a handler means for a queue's messages, and responses of bytes."""

import hashlib

import pytest

from lambdainvoke import FunctionError, findings


def first_fails(event):
    return {"batchItemFailures": [{"itemIdentifier": r["messageId"]} for r in event["Records"] if r["body"] == "a"]}


@pytest.mark.parametrize(
    "respond, partial, left",
    [
        (lambda event: "ok", None, []),
        (lambda event: [1], None, []),
        (lambda event: True, None, []),
        (lambda event: b"\xff", None, []),
        (lambda event: {"statusCode": 200}, None, []),
        (first_fails, None, ["a"]),
        (lambda event: {"batchItemFailures": [{"itemIdentifier": "unknown"}]}, None, ["a", "b"]),
        (lambda event: "ok", True, ["a", "b"]),
        (first_fails, True, ["a"]),
        (lambda event: "ok", False, []),
        (first_fails, False, []),
    ],
)
def test_which_messages_stay(lambda_engine, respond, partial, left):
    inbox = lambda_engine.queue("inbox")
    inbox.send("a", "b")
    lambda_engine.function("orders", lambda event, context: respond(event)).on_queue(inbox, partial=partial)
    lambda_engine.advance(minutes=2)
    assert inbox.messages == left


@pytest.mark.parametrize("body, partial, n", [("a", None, 1), ("b", None, 0), ("a", True, 0), ("a", False, 0)])
def test_failures_that_only_the_default_heeds_are_a_finding(lambda_engine, body, partial, n):
    inbox = lambda_engine.queue("inbox")
    orders = lambda_engine.function("orders", lambda event, context: first_fails(event))
    orders.on_queue(inbox, partial=partial).on_queue(lambda_engine.queue("other"))
    findings.take()
    inbox.send(body)
    lambda_engine.advance(minutes=2)
    found = [text for text in findings.take().values() if text.startswith(findings.PREFIX)]
    assert len(found) == n and all("for inbox" in text and "partial=True to on_queue()" in text for text in found)


def test_a_stream_has_that_finding_too(lambda_engine):
    table = lambda_engine.table_stream("items")
    response = {"batchItemFailures": [{"itemIdentifier": "1"}]}
    orders = lambda_engine.function("orders", lambda event, context: response).on_stream(table, retries=0)
    orders.invoke({"Records": [7]})
    assert "partial=True" not in lambda_engine.report()
    table.insert({"id": "a"})
    lambda_engine.settle()
    assert "Pass partial=True to on_stream()" in lambda_engine.report()


def test_partial_is_a_boolean(lambda_engine):
    with pytest.raises(TypeError, match="partial must be True or False, but is 'no'"):
        lambda_engine.function("orders", lambda event, context: None).on_queue(
            lambda_engine.queue("inbox"), partial="no"
        )


def test_a_message_has_the_md5_of_its_body(lambda_engine):
    sums, inbox = [], lambda_engine.queue("inbox")
    lambda_engine.function("orders", lambda event, context: sums.append(event["Records"][0]["md5OfBody"])).on_queue(
        inbox
    )
    inbox.send("Köln")
    lambda_engine.advance(minutes=1)
    assert sums == [hashlib.md5("Köln".encode()).hexdigest()]


def test_bytes_that_are_not_json_are_a_success(lambda_engine):
    done = lambda_engine.queue("done")
    function = lambda_engine.function("picture", lambda event, context: b"\x89PNG", on_success=done)
    event = function.send()
    lambda_engine.advance(hours=1)
    assert event.state == "succeeded" and len(event.attempts) == 1 and isinstance(done.messages[0], dict)
    assert (function.call().payload, function.call().error) == (b"\x89PNG", None)
    with pytest.raises(FunctionError, match=r"Use call\(\).payload"):
        function.invoke()
