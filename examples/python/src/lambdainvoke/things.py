"""Events and queues, and how texts are handed to the library."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any, NamedTuple

from ._lambdainvoke import ffi, lib
from .errors import Error, check
from .text import NotJson, read_or_text, write

if TYPE_CHECKING:
    from .engine import Engine

STATES = {lib.LI_EVENT_WAITING: "waiting", lib.LI_EVENT_RUNNING: "running", lib.LI_EVENT_SUCCEEDED: "succeeded",
          lib.LI_EVENT_DELIVERED: "delivered", lib.LI_EVENT_DROPPED: "dropped"}


class Attempt(NamedTuple):
    at: float       # seconds since the event was accepted
    took: float     # seconds
    status: int     # 200, 429, 500, …
    failed: bool


def set_text(place: Any, data: bytes, keep: list[Any]) -> None:
    """A text of a spec. `keep` holds it for as long as the call lasts."""
    text = ffi.new("char[]", data)
    keep.append(text)
    place.ptr, place.len = text, len(data)


def id_text(request_id: Any) -> str:
    text = ffi.new("char[37]")
    lib.li_id_format(request_id, text)
    return ffi.string(text).decode()


def need_number(value: Any, what: str, per: int = 0) -> int:
    """A number of a spec: a whole one, or `per` times one that need not be."""
    most = ((1 << 31) - 1) // (per or 1)
    if not isinstance(value, (int, float) if per else int) or not 0 <= value <= most:
        raise Error("LI_E_INVALID", f"{what} is a {'' if per else 'whole '}number from 0 to {most}, not {value!r}")
    return round(value * (per or 1))


def need_json(value: Any, what: str) -> bytes:
    try:
        return write(value)
    except NotJson as error:
        raise Error("LI_E_JSON", f"{what} cannot be serialized as JSON: {error}") from None


class Event:
    """An event that a function was sent, and what has become of it by now."""

    __slots__ = ("_engine", "_id")

    def __init__(self, engine: Engine, request_id: Any) -> None:
        self._engine = engine
        self._id = request_id

    @property
    def request_id(self) -> str:
        return id_text(self._id)

    def _outcome(self) -> Any:
        outcome = ffi.new("li_outcome *")
        outcome.size = ffi.sizeof("li_outcome")
        check(lib.li_event_outcome(self._engine._open(), self._id, outcome))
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
        return [Attempt((a.start_ms - o.accepted_ms) / 1000, (a.end_ms - a.start_ms) / 1000 if a.end_ms else 0.0, a.status_code, a.function_error != 0)
                for a in o.attempts[0:o.n_attempts]]

    def __repr__(self) -> str:
        return f"<Event {self.request_id}>"


@ffi.def_extern()   # type: ignore[untyped-decorator]
def lambdainvoke_peeked(bodies: Any, message: Any) -> None:
    ffi.from_handle(bodies).append(ffi.unpack(message.body, message.body_len))


class Queue:
    """A queue like one of SQS: a destination, a dead-letter queue, or what a function gets its batches from."""

    def __init__(self, engine: Engine, name: str, handle: Any) -> None:
        self.name = name
        self.arn = f"{engine._arn('sqs')}:{name}"
        self._engine = engine
        self._handle = handle

    def send(self, *bodies: Any) -> None:
        """Text is sent as it is, everything else as JSON."""
        self._engine._open()
        for body in bodies:
            data = body.encode() if isinstance(body, str) else need_json(body, "the message")
            check(lib.li_local_queue_send(self._handle, data, len(data), ffi.NULL, 0, ffi.NULL))

    @property
    def messages(self) -> list[Any]:
        """All bodies, the oldest first, also those that a function works on."""
        self._engine._open()
        bodies: list[bytes] = []
        lib.li_local_queue_peek_each(self._handle, sys.maxsize, lib.lambdainvoke_peeked, ffi.new_handle(bodies))
        return [read_or_text(body) for body in bodies]

    def __repr__(self) -> str:
        return f"<Queue {self.name}>"


def need_queue(value: Any, what: str) -> Queue:
    if not isinstance(value, Queue):
        raise TypeError(f"{what} is what engine.queue() gives, not {value!r}")
    return value
