"""Events and queues, and the checks of the numbers and values that a test passes."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any, Mapping, NamedTuple

from ._lambdainvoke import ffi, lib
from .errors import Error
from .items import list_attributes
from .native import CData, check, extern, fill, id_text, new_array, new_sized, new_struct
from .text import NotJson, read_or_text, write

if TYPE_CHECKING:
    from .core import Core

__tracebackhide__ = True
STATES = {
    lib.LI_EVENT_WAITING: "waiting",
    lib.LI_EVENT_RUNNING: "running",
    lib.LI_EVENT_SUCCEEDED: "succeeded",
    lib.LI_EVENT_DELIVERED: "delivered",
    lib.LI_EVENT_DROPPED: "dropped",
}


class Attempt(NamedTuple):
    at: float  # seconds since the event was accepted
    took: float  # seconds
    status: int  # 200, 429, 500, …
    failed: bool


def need_number(value: object, what: str, per: int = 0) -> int:
    """A number of a spec: a whole one, or `per` times one that need not be."""
    most = ((1 << 31) - 1) // (per or 1)
    if not isinstance(value, (int, float) if per else int) or not 0 <= value <= most:
        raise Error("LI_E_INVALID", f"{what} is a {'' if per else 'whole '}number from 0 to {most}, not {value!r}")
    return round(value * (per or 1))


def need_json(value: object, what: str) -> bytes:
    try:
        return write(value)
    except NotJson as error:
        raise Error("LI_E_JSON", f"{what} cannot be serialized as JSON: {error}") from None


def need_body(value: object, what: str) -> bytes:
    """Text stays as it is, and everything else becomes JSON."""
    return value.encode() if isinstance(value, str) else need_json(value, what)


class Resource:
    """Something that has a name and an ARN."""

    def __init__(self, engine: Core, name: str, arn: str) -> None:
        self.name = name
        self.arn = arn
        self.logical_id = name  # in its template, if it has one
        self._engine = engine

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name}>"


class Event:
    """An event that a function was sent, and what has become of it by now."""

    __slots__ = ("_engine", "_id")

    def __init__(self, engine: Core, request_id: CData) -> None:
        self._engine = engine
        self._id = request_id

    @property
    def request_id(self) -> str:
        return id_text(self._id)

    def _outcome(self) -> CData:
        outcome = new_sized("li_outcome")
        check(lib.li_event_outcome(self._engine.open(), self._id, outcome))
        lib.li_outcome_fini(outcome)
        return outcome

    @property
    def state(self) -> str:
        """waiting, running, succeeded, delivered (a dead-letter queue or destination has it) or dropped"""
        return STATES[self._outcome().state]

    @property
    def attempts(self) -> list[Attempt]:
        """The first eight of them."""
        o = self._outcome()
        return [
            Attempt(
                (a.start_ms - o.accepted_ms) / 1000,
                (a.end_ms - a.start_ms) / 1000 if a.end_ms else 0.0,
                a.status_code,
                a.function_error != 0,
            )
            for a in o.attempts[0 : o.n_attempts]
        ]

    def __repr__(self) -> str:
        return f"<Event {self.request_id}>"


@extern
def lambdainvoke_peeked(bodies: CData, message: CData) -> None:
    ffi.from_handle(bodies).append(ffi.unpack(message.body, message.body_len))


class Queue(Resource):
    """A queue like one of SQS: a destination, a dead-letter queue, or what a function gets its batches from."""

    def __init__(self, engine: Core, name: str, handle: CData) -> None:
        super().__init__(engine, name, f"{engine.arn('sqs')}:{name}")
        self._handle = handle

    @property
    def url(self) -> str:
        return self._engine.queue_url_prefix + self.name

    def send(
        self,
        *bodies: object,
        attributes: Mapping[str, object] | None = None,
        group: str | None = None,
        deduplication_id: str | None = None,
        delay: float | None = None,
    ) -> None:
        """Text is sent as it is, and everything else as JSON. A FIFO queue needs the group. Without an ID, it takes each message as
        unique, unless it has content-based deduplication."""
        self._engine.open()
        is_fifo = lib.li_local_queue_is_fifo(self._handle)
        if is_fifo and (not group or delay):
            raise Error(
                "LI_E_VALIDATION",
                f"{self.name} is a FIFO queue, so a message "
                + ("cannot have a delay" if group else "needs a group, as in group='a'"),
            )
        if deduplication_id is not None and not is_fifo:
            raise Error(
                "LI_E_VALIDATION",
                f"deduplication_id is only for FIFO queues, and the name of {self.name} does not end in .fifo",
            )
        rows = [{"name": name, "type": kind, "value": value} for name, kind, value in list_attributes(attributes)]
        listed = new_array("li_record_attribute", rows)
        message = new_struct("li_local_send", attributes=listed, n_attributes=len(rows))
        fill(message, group=group, deduplication_id=deduplication_id)
        if delay is not None:
            message.delay_ms = need_number(delay, "delay", 1000)
        for body in bodies:
            data = need_body(body, "the message")
            fill(message, body=data)
            check(
                lib.li_local_queue_send_message(self._handle, message),
                texts={
                    lib.LI_E_VALIDATION: "group and deduplication_id can have at most 128 bytes, delay can be at most 900, and at most 10 attributes are allowed",
                    lib.LI_E_TOO_LARGE: f"the message of {len(data)} bytes is too large for {self.name}",
                },
            )
            self._engine.note_input(f"The test sends {data[:200].decode(errors='replace')} to {self.logical_id}")

    @property
    def messages(self) -> list[Any]:
        """All bodies, the oldest first, also those that a function works on."""
        self._engine.open()
        bodies: list[bytes] = []
        lib.li_local_queue_peek_each(self._handle, sys.maxsize, lib.lambdainvoke_peeked, ffi.new_handle(bodies))
        return [read_or_text(body) for body in bodies]


def need_queue(value: object, what: str) -> Queue:
    if not isinstance(value, Queue):
        raise TypeError(f"{what} is what engine.queue() gives, not {value!r}")
    return value
