"""What happens to orders, in hours that pass at once."""

import time

import app
import pytest

runs, after, tries = [], [], []


@pytest.fixture(autouse=True)
def nothing_yet():
    runs.clear()
    after.clear()
    tries.clear()


def flaky(event, context):
    tries.append(event)
    if len(tries) < 3:
        raise ConnectionError("the payment service is away")
    return {"charged": event["order"]}


def report(event, context):
    runs.append(event["time"])


def slow(event, context):
    time.sleep(5)
    after.append(event)


def test_three_attempts(lambda_engine):  # flaky fails twice
    charged = lambda_engine.queue("charged")
    event = lambda_engine.function("orders", flaky, on_success=charged).send({"order": 1})
    lambda_engine.advance(hours=1)
    assert [a.at for a in event.attempts] == [0, 60, 180] and charged.messages[0]["responsePayload"] == {"charged": 1}


def test_a_dead_letter(lambda_engine):
    dead = lambda_engine.queue("dead")
    lambda_engine.function("orders", app.handler, dead_letter=dead).send({"declined": True})
    lambda_engine.advance(hours=1)
    assert dead.messages == [{"declined": True}]


def test_a_batch_with_one_bad_message(lambda_engine):  # the handler answers with batchItemFailures
    dead = lambda_engine.queue("dead")
    inbox = lambda_engine.queue("inbox", max_receives=2, dead_letter=dead)
    lambda_engine.function("orders", app.handler).on_queue(inbox, partial=True)
    inbox.send({"n": 1}, {"n": 2, "bad": True})
    lambda_engine.advance(minutes=10)
    assert dead.messages == [{"n": 2, "bad": True}] and inbox.messages == []


def test_a_week(lambda_engine):
    lambda_engine.function("report", report).on_schedule("cron(0 9 ? * MON-FRI *)")
    lambda_engine.advance(days=7)
    assert len(runs) == 5


def test_a_time_out(lambda_engine):  # slow: time.sleep(5), declared and not slept; then after.append(event)
    event = lambda_engine.function("slow", slow, timeout=3).send()
    lambda_engine.advance(hours=1)
    assert [a.took for a in event.attempts] == [3, 3, 3] and after == []


def test_one_at_a_time(lambda_engine):
    one = lambda_engine.function("one", slow, timeout=9, concurrency=1)
    events = [one.send({"n": n}) for n in range(3)]
    lambda_engine.advance(minutes=5)
    assert [e.state for e in events] == ["succeeded"] * 3
