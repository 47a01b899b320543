"""The history of a durable execution against the handler of today, written with AWS's SDK for Python."""

from __future__ import annotations

import json
import threading
from contextlib import suppress
from importlib import import_module
from os import PathLike
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Callable
from unittest import mock

from .errors import Error
from .text import decode_file

__tracebackhide__ = True  # pytest shows the line of the test
_YEARS_AHEAD = 32503680000000  # what is open in the history stays so: the SDK compares times with its clock
_ARN = "arn:aws:lambda:us-east-1:000000000000:function:replay:$LATEST/durable-execution/replay/replay"
_KINDS = {
    "Step": "STEP",
    "Wait": "WAIT",
    "Callback": "CALLBACK",
    "ChainedInvoke": "CHAINED_INVOKE",
    "Context": "CONTEXT",
}
_BRANCHES = ("MapIteration", "ParallelBranch")
Saved = str | PathLike[str] | dict[str, Any] | list[dict[str, Any]]  # a file, or its content
_NO_HISTORY = 'it is no history: GetDurableExecutionHistory answers {"Events": [...]}'
_ENDS = {
    "Succeeded": "SUCCEEDED",
    "Failed": "FAILED",
    "TimedOut": "TIMED_OUT",
    "Stopped": "STOPPED",
    "Cancelled": "CANCELLED",
}


def _data(event: dict[str, object], details: dict[str, Any], name: str) -> object:
    data = details.get(name) or {}
    if data.get("Truncated") and "Payload" not in data:
        raise Error(
            "LI_E_INVALID",
            f"event {event['EventId']}: {event['EventType']} has no data; "
            "export the history with --include-execution-data to replay it",
        )
    return data.get("Payload")


def _read_text(path: str | PathLike[str]) -> str:
    with suppress(UnicodeDecodeError):
        text = decode_file(Path(path).read_bytes())
        if "\0" not in text:
            return text
    raise Error("LI_E_JSON", f"{path} is not UTF-8; save it as UTF-8, or as UTF-16 with a byte order mark")


def _parse(path: str | PathLike[str]) -> list[Any]:
    """Returns the JSON documents of a file, which may have several pages of a history one after another."""
    text = _read_text(path).strip()
    found: list[Any] = []
    why: object = "it is empty"
    try:
        at = 0
        while at < len(text):
            if text[0] not in "{[":
                raise ValueError("save the history with --output json")
            document, end = json.JSONDecoder().raw_decode(text, at)
            found.append(document)
            at = end + len(text[end:]) - len(text[end:].lstrip())
    except json.JSONDecodeError as error:
        found, why = [], "it was cut off" if error.pos >= len(text) or error.msg.startswith("Unterminated") else error
    except ValueError as error:
        found, why = [], error
    if not found:
        raise Error("LI_E_JSON", f"{path} is no JSON: {why}")
    return found


def _load(history: Saved) -> list[dict[str, object]]:
    """The events of a file, or of what was in one: an answer of GetDurableExecutionHistory, its pages, or the events alone."""
    events: list[dict[str, Any]] = []
    following = None
    for document in [history] if isinstance(history, (dict, list)) else _parse(history):
        are_events = isinstance(document, list) and all(isinstance(one, dict) and "EventId" in one for one in document)
        for page in [{"Events": document}] if are_events else document if isinstance(document, list) else [document]:
            some = page.get("Events") if isinstance(page, dict) else None
            if not isinstance(some, list) or not all(isinstance(event, dict) for event in some):
                raise Error("LI_E_INVALID", _NO_HISTORY)
            events += some
            following = page.get("NextMarker") or page.get("NextToken")
    if not events:
        raise Error("LI_E_INVALID", _NO_HISTORY)
    if following:
        raise Error("LI_E_INVALID", f"the history goes on after event {len(events)}: all of its pages are needed")
    return events


def _read(events: list[dict[str, Any]]) -> tuple[dict[str, Any], dict[str, int], dict[str, int], str]:
    """What the SDK gets at the beginning of a turn, where each operation started and was seen last, and how the function ended it all."""
    operations: dict[str, Any] = {}
    started: dict[str, int] = {}
    seen: dict[str, int] = {}
    end = ""
    for number, event in enumerate(events, 1):
        kind = event.get("EventType", "")
        if event.get("EventId") != number or (number == 1) != (kind == "ExecutionStarted"):
            raise Error(
                "LI_E_INVALID",
                f"event {number} expected, got {event.get('EventId')}: "
                "the history must be complete, with the oldest event first",
            )
        details = event.get(kind + "Details") or {}
        if kind == "ExecutionStarted":
            operations[""] = {
                "Id": "replay",
                "Type": "EXECUTION",
                "Status": "STARTED",
                "ExecutionDetails": {"InputPayload": _data(event, details, "Input")},
            }
        if kind in ("ExecutionSucceeded", "ExecutionFailed"):
            end = kind
        what = next((name for name in _KINDS if kind.startswith(name)), None)
        if what is None:
            continue
        if not event.get("Id") or (not kind.endswith("Started") and event["Id"] not in operations):
            raise Error("LI_E_INVALID", f"event {number}: {kind} is of no operation")
        first = {
            "Id": event["Id"],
            "Type": _KINDS[what],
            what + "Details": {},
            **{name: event[name] for name in ("Name", "SubType", "ParentId") if event.get(name)},
        }
        operation = operations.setdefault(event["Id"], first)
        started.setdefault(event["Id"], number)
        seen[event["Id"]] = number
        retry = details.get("RetryDetails") or {}
        status = next((_ENDS[suffix] for suffix in _ENDS if kind.endswith(suffix)), "STARTED")
        is_open = status == "STARTED" or bool(retry.get("NextAttemptDelaySeconds"))
        operation["Status"] = "PENDING" if is_open and what == "Step" else status
        known = operation[what + "Details"]
        known |= {
            "Result": _data(event, details, "Result"),
            "Error": _data(event, details, "Error"),
            "Attempt": retry.get("CurrentAttempt", known.get("Attempt", 0)),
            "CallbackId": details.get("CallbackId", known.get("CallbackId")),
            "ReplayChildren": False,
            "NextAttemptTimestamp": _YEARS_AHEAD,
            "ScheduledEndTimestamp": _YEARS_AHEAD,
        }
    _look_inside(operations)
    return operations, started, seen, end


def _bare(value: object) -> Any:
    """{"t": TYPE, "v": VALUE}: so the SDK writes a result that has more than plain JSON in it, as an error."""
    return value["v"] if isinstance(value, dict) and "v" in value and isinstance(value.get("t"), str) else value


def _look_inside(operations: dict[str, Any]) -> None:
    """What is in children that have ended is compared, too: they run again, as after a large result. Of the branches of a map the SDK has to know
    by a record which had ended; a small result lacks it. If all had ended there is room for one more, so that a branch that is new is met."""
    for operation in operations.values():
        if operation["Type"] != "CONTEXT" or operation["Status"] != "SUCCEEDED":
            continue
        details = operation["ContextDetails"]
        details["ReplayChildren"] = operation.get("SubType") not in ("Map", "Parallel")
        if details["ReplayChildren"]:
            continue
        try:
            record = _bare(json.loads(details["Result"] or "null"))
        except ValueError:  # a handler writes its results as it likes
            continue
        if not isinstance(record, dict):
            continue
        reason, items = _bare(record.get("completionReason")), _bare(record.get("all"))
        if isinstance(items, list):
            open_ones = [number for number, item in enumerate(items) if _bare(_bare(item).get("status")) == "STARTED"]
            record = {"totalCount": len(items), "startedIndexes": open_ones, "completionReason": reason}
        if isinstance(record.get("totalCount"), int):
            details["Result"] = json.dumps({**record, "totalCount": record["totalCount"] + (reason == "ALL_COMPLETED")})
            details["ReplayChildren"] = True


def _stays(operation: dict[str, Any], operations: dict[str, Any]) -> bool:
    """Whether the SDK does not run it again: its child has ended and gives its result, or it was in a branch that was cut off."""
    is_open = operation["Status"] == "STARTED"
    parent = operations.get(operation.get("ParentId", "-"))
    while parent is not None:
        has_ended = parent["Status"] != "STARTED"
        if has_ended and (is_open or not parent["ContextDetails"]["ReplayChildren"]):
            return True
        is_open = is_open or not has_ended
        parent = operations.get(parent.get("ParentId", "-"))
    return False


def _say(kind: str, name: str | None, happened: str = "Started") -> str:
    what = next(word for word, type_ in _KINDS.items() if type_ == kind) + happened
    return f'{what} "{name}"' if name else what


def replay(history: Saved, handler: Callable[[Any, Any], Any]) -> None:
    sdk = "aws_durable_execution_sdk_python."
    try:
        execution, service, exceptions, identifier = (
            import_module(sdk + part) for part in ("execution", "lambda_service", "exceptions", "identifier")
        )
    except ImportError as error:
        raise Error(
            "LI_E_NOTSUP", "replay requires aws-durable-execution-sdk-python 3.0 or later; install it with pip"
        ) from error
    events = _load(history)
    operations, started, seen, end = _read(events)
    with_branches = {
        operation.get("ParentId") for operation in operations.values() if operation.get("SubType") in _BRANCHES
    }
    met: set[str] = set()
    differences: list[str] = []
    lock = threading.Lock()

    def differ(number: int, expected: str, got: str) -> None:
        with lock:
            differences.append(f"event {number}: {expected} expected, got {got}")

    def meet(call: Any, _: object) -> None:
        """The handler begins an operation. Only what has ended lets it go on: no step runs."""
        now, then = (call.type.value, call.name or None), operations.get(call.operation_id)
        if differences:
            raise exceptions.SuspendExecution("the handler diverges from its history")
        parent = operations.get(call.parent_id or "-")
        if then is None and parent and call.sub_type in _BRANCHES and call.parent_id not in with_branches:
            return  # of a flat map: what is in its branches has a history, and they have none
        if then is None:
            if parent and parent["Status"] in ("SUCCEEDED", "FAILED"):
                differ(
                    seen[call.parent_id], _say(parent["Type"], parent.get("Name"), parent["Status"].title()), _say(*now)
                )
            elif end:
                differ(len(events), end, _say(*now))
            raise exceptions.SuspendExecution("the replay has reached the end of the history")
        if now != (then["Type"], then.get("Name")):
            differ(
                started[call.operation_id],
                _say(then["Type"], then.get("Name")),
                f'"{now[1]}"' if now[1] and now[0] == then["Type"] else _say(*now),
            )
            raise exceptions.SuspendExecution("the handler diverges from its history")
        kind, was = getattr(call.sub_type, "value", call.sub_type), then.get("SubType")
        if kind and was and kind != was:  # the SDK would not take the one for the other
            differ(started[call.operation_id], f"a {was}", f"a {kind} of that name")
            raise exceptions.SuspendExecution("the handler diverges from its history")
        met.add(call.operation_id)

    nothing = service.CheckpointOutput.from_dict({"CheckpointToken": "replay"})
    client: Any = SimpleNamespace(checkpoint=lambda *_, **__: nothing)
    state = execution.InitialExecutionState.from_json_dict({"Operations": list(operations.values())})
    context = SimpleNamespace(
        aws_request_id="replay",
        function_name="replay",
        function_version="$LATEST",
        invoked_function_arn="",
        memory_limit_in_mb="128",
        log_group_name="",
        log_stream_name="",
        tenant_id=None,
        client_context=None,
        identity=None,
        get_remaining_time_in_millis=lambda: 900000,
    )
    with mock.patch.object(identifier.OperationIdentifier, "validate_checkpoint", meet):
        answer = handler(
            execution.DurableExecutionInvocationInputWithClient(_ARN, "replay", state, service_client=client), context
        )
    status = answer.get("Status") if isinstance(answer, dict) else None
    if status not in ("SUCCEEDED", "FAILED", "PENDING"):
        raise Error("LI_E_INVALID", "the handler is not durable: @durable_execution makes it so")
    got = "a function that waits" if status == "PENDING" else "Execution" + status.title()
    for identity, number in started.items():
        operation = operations[identity]
        if identity not in met and not _stays(operation, operations):
            differ(number, _say(operation["Type"], operation.get("Name")), got)
    if end and end != got:
        differ(len(events), end, got)
    if differences:
        raise AssertionError(differences[0])
