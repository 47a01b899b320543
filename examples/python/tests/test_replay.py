"""Histories of durable executions, tried on handlers written with AWS's SDK: the first difference is named, and no step runs."""

import json
import time
from pathlib import Path

import pytest

from lambdainvoke import Error

sdk = pytest.importorskip(
    "aws_durable_execution_sdk_python", reason="AWS's SDK for durable functions is missing: make all-deps"
)
from aws_durable_execution_sdk_python.config import (
    CompletionConfig,
    Duration,
    MapConfig,
    NestingType,
    ParallelConfig,
    StepConfig,
)  # noqa: E402
from aws_durable_execution_sdk_python.retries import RetryDecision  # noqa: E402
from aws_durable_execution_sdk_python.serdes import SerDes  # noqa: E402
from aws_durable_execution_sdk_python.waits import WaitForConditionConfig, WaitForConditionDecision  # noqa: E402

BRANCHES = Path(__file__).parents[3] / "tests/data/branches.json"  # as branches() did it
ORDER_17 = Path(__file__).parents[3] / "tests/data/emulator-order.json"  # AWS's emulator ran order() below
WHOLE = json.loads(ORDER_17.read_text())
FIRST_OF_FIRST = "1712f93e2f51df042e2b933907d75accfe34a48fe4a42a24e0b08131bc72d591"  # the SDK's id of the first branch of the first operation
worked = []


def again(error, made):
    return RetryDecision.retry(Duration.from_seconds(1)) if made < 3 else RetryDecision.no_retry()


def order(*steps, child=("box", "label")):
    """An order with these steps: charge and ship, with a child and a wait between them."""

    def work(name):
        return lambda _: worked.append(name)

    def pack(context):
        for name in child:
            context.step(work(name), name=name)

    @sdk.durable_execution
    def handler(event, context):
        for name in steps:
            if name == "pack":
                context.run_in_child_context(pack, name=name)
            elif name == "cool-off":
                context.wait(Duration.from_seconds(1), name=name)
            else:
                context.step(work(name), name=name, config=StepConfig(retry_strategy=again))
        return event["order"]

    return handler


@pytest.mark.parametrize(
    "handler, difference",
    [
        (order("charge", "pack", "cool-off", "ship"), None),
        (order("bill", "pack", "cool-off", "ship"), 'event 2: StepStarted "charge" expected, got "bill"'),
        (
            order("pack", "charge", "cool-off", "ship"),
            'event 2: StepStarted "charge" expected, got ContextStarted "pack"',
        ),
        (order("charge", "pack", "ship"), 'event 13: WaitStarted "cool-off" expected, got StepStarted "ship"'),
        (order("charge", "pack", "cool-off"), 'event 16: StepStarted "ship" expected, got ExecutionSucceeded'),
        (
            order("charge", "pack", "cool-off", "ship", "thank"),
            'event 19: ExecutionSucceeded expected, got StepStarted "thank"',
        ),
        (
            order("charge", "pack", "cool-off", "ship", child=("label", "box")),
            'event 8: StepStarted "box" expected, got "label"',
        ),
    ],
)
def test_the_first_difference_is_named(lambda_engine, handler, difference):
    worked.clear()
    if difference is None:
        lambda_engine.replay(ORDER_17, handler)
    else:
        with pytest.raises(AssertionError) as raised:
            lambda_engine.replay(ORDER_17, handler)
        assert str(raised.value) == difference
    assert worked == []


def test_a_step_that_is_now_a_condition(lambda_engine):
    """The SDK refuses to go on with one for the other, whatever its name."""

    @sdk.durable_execution
    def handler(event, context):
        stop = WaitForConditionConfig(initial_state=0, wait_strategy=lambda *_: WaitForConditionDecision.stop_polling())
        return context.wait_for_condition(lambda *_: worked.append("condition"), stop, name="charge")

    worked.clear()
    with pytest.raises(AssertionError, match="event 2: a Step expected, got a WaitForCondition of that name"):
        lambda_engine.replay(WHOLE, handler)
    assert worked == []


def test_one_that_sleeps_may_go_on_as_it_likes(lambda_engine):
    sleeps = {"Events": WHOLE["Events"][:13]}
    lambda_engine.replay(sleeps, order("charge", "pack", "cool-off", "thank"))
    with pytest.raises(AssertionError, match='event 13: WaitStarted "cool-off" expected, got StepStarted "thank"'):
        lambda_engine.replay(sleeps, order("charge", "pack", "thank", "cool-off"))
    assert worked == []


def test_a_branch_on_the_time_of_day(lambda_engine, monkeypatch):
    @sdk.durable_execution
    def handler(event, context):
        return context.step(lambda _: 1, name="charge" if time.time() % 86400 < 43200 else "bill")

    begun = {"Events": WHOLE["Events"][:4]}
    monkeypatch.setattr(time, "time", lambda: 1.0)
    lambda_engine.replay(begun, handler)
    monkeypatch.setattr(time, "time", lambda: 43201.0)
    with pytest.raises(AssertionError, match='event 2: StepStarted "charge" expected, got "bill"'):
        lambda_engine.replay(begun, handler)


def branches(pick="PICK", fast="FAST", flat="flat", items=(1, 2, 3)):
    """A map of which one part fails, a race that is over when the first has won, and a map without a history for each part."""

    def work(_):
        worked.append("branch")

    def choose(context, item, index, items):
        context.step(work, name=pick)
        if item == 2:
            raise ValueError("sold out")
        context.run_in_child_context(lambda child: child.step(work, name="WRAP"), name="box")
        return item

    def slow(context):
        context.wait(Duration.from_seconds(600), name="SLEEP")
        context.step(work, name="never")

    @sdk.durable_execution
    def handler(event, context):
        done = context.map(
            list(items), choose, name="pick-all", config=MapConfig(completion_config=CompletionConfig.all_completed())
        )
        context.parallel(
            [lambda child: child.step(work, name=fast), slow],
            name="race",
            config=ParallelConfig(completion_config=CompletionConfig.first_successful()),
        )
        all_flat = context.map(
            [1, 2], lambda child, *_: child.step(work, name=flat), config=MapConfig(nesting_type=NestingType.FLAT)
        )
        context.step(work, name=f"{len(all_flat.succeeded())} flat ones")
        return len(done.succeeded())

    return handler


@pytest.mark.parametrize(
    "handler, difference",
    [
        (branches(), None),
        (branches(pick="choose"), '"PICK" expected, got "choose"'),
        (branches(fast="quick"), '"FAST" expected, got "quick"'),
        (branches(flat="round"), '"flat" expected, got "round"'),
        (branches(items=(1, 2, 3, 4)), 'ContextSucceeded "pick-all" expected, got ContextStarted "map-item-3"'),
        (branches(items=(1, 2)), 'ContextStarted "map-item-2" expected, got '),
    ],
)
def test_a_change_within_branches_that_have_ended_is_found(lambda_engine, handler, difference):
    worked.clear()
    if difference is None:
        lambda_engine.replay(BRANCHES, handler)
    else:
        with pytest.raises(AssertionError, match=difference):
            lambda_engine.replay(BRANCHES, handler)
    assert worked == []


def test_branches_that_were_never_begun_are_no_difference(lambda_engine):
    """A map that gives up after its first failure has a history of that one alone."""

    def handler_of(tolerated):
        @sdk.durable_execution
        def handler(event, context):
            def fail(*_):
                raise ValueError("sold out")

            done = context.map(
                [1, 2, 3],
                fail,
                name="all",
                config=MapConfig(
                    max_concurrency=1, completion_config=CompletionConfig(tolerated_failure_count=tolerated)
                ),
            )
            return len(done.failed())

        return handler

    started, step = WHOLE["Events"][:2]
    result = {
        "t": "br",
        "v": {
            "all": {
                "t": "l",
                "v": [{"t": "m", "v": {"index": {"t": "i", "v": 0}, "status": {"t": "s", "v": "FAILED"}}}],
            },
            "completionReason": {"t": "s", "v": "FAILURE_TOLERANCE_EXCEEDED"},
        },
    }
    of_all, of_one = (
        {"Id": step["Id"], "Name": "all", "SubType": "Map"},
        {"Id": FIRST_OF_FIRST, "Name": "map-item-0", "SubType": "MapIteration", "ParentId": step["Id"]},
    )
    lambda_engine.replay(
        {
            "Events": [
                started,
                {"EventType": "ContextStarted", "EventId": 2, **of_all},
                {"EventType": "ContextStarted", "EventId": 3, **of_one},
                {
                    "EventType": "ContextFailed",
                    "EventId": 4,
                    **of_one,
                    "ContextFailedDetails": {
                        "Error": {"Payload": {"ErrorType": "ValueError", "ErrorMessage": "sold out"}}
                    },
                },
                {
                    "EventType": "ContextSucceeded",
                    "EventId": 5,
                    **of_all,
                    "ContextSucceededDetails": {"Result": {"Payload": json.dumps(result)}},
                },
                {
                    "EventType": "ExecutionSucceeded",
                    "EventId": 6,
                    "ExecutionSucceededDetails": {"Result": {"Payload": "1"}},
                },
            ]
        },
        handler_of(0),
    )


def test_results_may_be_written_in_any_way(lambda_engine):
    class Plain(SerDes):
        def serialize(self, value, _):
            return " and ".join(value.get_results())

        def deserialize(self, data, _):
            return data

    @sdk.durable_execution
    def handler(event, context):
        return context.map(["a", "b"], lambda *_: worked.append("map"), name="all", config=MapConfig(serdes=Plain()))

    started, step = WHOLE["Events"][:2]
    of_all = {"Id": step["Id"], "Name": "all", "SubType": "Map"}
    ended = {
        "EventType": "ContextSucceeded",
        "EventId": 3,
        "ContextSucceededDetails": {"Result": {"Payload": "A and B"}},
    }
    worked.clear()
    lambda_engine.replay(
        {"Events": [started, {"EventType": "ContextStarted", "EventId": 2, **of_all}, {**ended, **of_all}]}, handler
    )
    assert worked == []


@pytest.mark.parametrize(
    "history, said",
    [
        ({}, "it is no history"),
        ({"Events": WHOLE["Events"][::-1]}, "event 1 expected, got 19"),
        (
            {"Events": WHOLE["Events"][:5], "NextMarker": "6"},
            "the history goes on after event 5: all of its pages are needed",
        ),
        (
            {"Events": [WHOLE["Events"][0], {"EventId": 2, "EventType": "StepSucceeded", "Id": "x"}]},
            "event 2: StepSucceeded is of no operation",
        ),
        (
            {"Events": [{**WHOLE["Events"][0], "ExecutionStartedDetails": {"Input": {"Truncated": True}}}]},
            "event 1: ExecutionStarted has no data",
        ),
    ],
)
def test_what_cannot_be_replayed_says_why(lambda_engine, history, said):
    with pytest.raises(Error, match=said):
        lambda_engine.replay(history, order())


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "latin-1"])
def test_an_encoding_is_not_guessed(lambda_engine, tmp_path, encoding):
    (tmp_path / "order.json").write_bytes('["Zoë"]'.encode(encoding))
    with pytest.raises(Error, match="order.json is not UTF-8; save it as UTF-8, or as UTF-16 with a byte order mark"):
        lambda_engine.replay(tmp_path / "order.json", order())


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_files_as_powershell_saves_them(lambda_engine, tmp_path, encoding):
    (tmp_path / "order.json").write_bytes(ORDER_17.read_text().replace("\n", "\r\n").encode(encoding))
    lambda_engine.replay(tmp_path / "order.json", order("charge", "pack", "cool-off", "ship"))
    (tmp_path / "order.json").write_bytes("[".encode(encoding))
    with pytest.raises(Error, match="order.json is no JSON: it was cut off"):
        lambda_engine.replay(tmp_path / "order.json", order())


@pytest.mark.parametrize(
    "saved",
    [
        json.dumps(WHOLE["Events"], indent=4),  # --query Events
        json.dumps({"Events": WHOLE["Events"][:7], "NextMarker": "8"}, indent=4)
        + "\n"
        + json.dumps({"Events": WHOLE["Events"][7:]})
        + "\n",  # >> history.json
        json.dumps(
            [{"Events": WHOLE["Events"][:7], "NextToken": "8"}, {"Events": WHOLE["Events"][7:], "NextToken": None}]
        ),  # jq -s
    ],
)
def test_pages_and_events_alone(lambda_engine, tmp_path, saved):
    (tmp_path / "order.json").write_text(saved)
    lambda_engine.replay(tmp_path / "order.json", order("charge", "pack", "cool-off", "ship"))
    with pytest.raises(AssertionError, match='event 16: StepStarted "ship" expected, got "post"'):
        lambda_engine.replay(tmp_path / "order.json", order("charge", "pack", "cool-off", "post"))


@pytest.mark.parametrize(
    "saved, said",
    [
        ("", "order.json is no JSON: it is empty"),
        (" \r\n", "order.json is no JSON: it is empty"),
        ("Events:\n- EventId: 1\n", "order.json is no JSON: save the history with --output json"),
        (json.dumps(WHOLE)[:700], "order.json is no JSON: it was cut off"),
        ('{"Events": [}', r"order.json is no JSON: Expecting value: line 1 column 13"),
        ("[]", "it is no history"),
        ('["ExecutionStarted"]', "it is no history"),
    ],
)
def test_files_that_are_no_history_say_why(lambda_engine, tmp_path, saved, said):
    (tmp_path / "order.json").write_text(saved)
    with pytest.raises(Error, match=said):
        lambda_engine.replay(tmp_path / "order.json", order())


def test_a_handler_that_is_not_durable(lambda_engine):
    with pytest.raises(Error, match="@durable_execution makes it so"):
        lambda_engine.replay(WHOLE, lambda event, context: 1)
