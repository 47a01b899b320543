"""Events and queues, and how texts are handed to the library."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any, Mapping, NamedTuple

from ._lambdainvoke import ffi, lib
from .errors import Error, check
from .items import list_attributes
from .text import NotJson, read_or_text, text_of, write

if TYPE_CHECKING:
    from .engine import Engine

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


def set_text(place: Any, data: bytes, keep: list[Any]) -> None:
    """A text of a spec. `keep` holds it for as long as the call lasts."""
    text = ffi.new("char[]", data)
    keep.append(text)
    place.ptr, place.len = text, len(data)


def new_struct(name: str) -> Any:
    """A struct of the library with its defaults."""
    struct = ffi.new(name + " *")
    check(getattr(lib, name + "_init")(struct, ffi.sizeof(name)))
    return struct


def id_text(request_id: Any) -> str:
    text = ffi.new("char[37]")
    lib.li_id_format(request_id, text)
    return text_of(text)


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


def need_body(value: Any, what: str) -> bytes:
    """Text stays as it is, and everything else becomes JSON."""
    return value.encode() if isinstance(value, str) else need_json(value, what)


class Resource:
    """Something that has a name and an ARN."""

    def __init__(self, engine: Engine, name: str, arn: str) -> None:
        self.name = name
        self.arn = arn
        self.logical_id = name  # in its template, if it has one
        self._engine = engine

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name}>"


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


@ffi.def_extern()  # type: ignore[untyped-decorator]
def lambdainvoke_peeked(bodies: Any, message: Any) -> None:
    ffi.from_handle(bodies).append(ffi.unpack(message.body, message.body_len))


class Queue(Resource):
    """A queue like one of SQS: a destination, a dead-letter queue, or what a function gets its batches from."""

    def __init__(self, engine: Engine, name: str, handle: Any) -> None:
        super().__init__(engine, name, f"{engine._arn('sqs')}:{name}")
        self.url = f"http://localhost/{engine.account}/{name}"
        self._handle = handle

    def send(
        self,
        *bodies: Any,
        attributes: Mapping[str, Any] | None = None,
        group: str | None = None,
        deduplication_id: str | None = None,
        delay: float | None = None,
    ) -> None:
        """Text is sent as it is, and everything else as JSON. A FIFO queue needs the group. Without an ID, it takes each message as
        unique, unless it has content-based deduplication."""
        self._engine._open()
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
        keep: list[Any] = []
        message, listed = new_struct("li_local_send"), list_attributes(attributes)
        message.attributes = places = ffi.new("li_record_attribute[]", len(listed))
        message.n_attributes = len(listed)
        for place, (name, kind, value) in zip(places, listed, strict=True):
            set_text(place.name, name.encode(), keep)
            set_text(place.type, kind.encode(), keep)
            set_text(place.value, value, keep)
        for place, text in ((message.group, group), (message.deduplication_id, deduplication_id)):
            if text is not None:
                set_text(place, text.encode(), keep)
        if delay is not None:
            message.delay_ms = need_number(delay, "delay", 1000)
        for body in bodies:
            data = need_body(body, "the message")
            set_text(message.body, data, keep)
            check(
                lib.li_local_queue_send_message(self._handle, message),
                texts={
                    lib.LI_E_VALIDATION: "group and deduplication_id can have at most 128 bytes, delay can be at most 900, and at most 10 attributes are allowed",
                    lib.LI_E_TOO_LARGE: f"the message of {len(data)} bytes is too large for {self.name}",
                },
            )
            self._engine._note_input(f"The test sends {data[:200].decode(errors='replace')} to {self.logical_id}")

    @property
    def messages(self) -> list[Any]:
        """All bodies, the oldest first, also those that a function works on."""
        self._engine._open()
        bodies: list[bytes] = []
        lib.li_local_queue_peek_each(self._handle, sys.maxsize, lib.lambdainvoke_peeked, ffi.new_handle(bodies))
        return [read_or_text(body) for body in bodies]


def need_queue(value: Any, what: str) -> Queue:
    if not isinstance(value, Queue):
        raise TypeError(f"{what} is what engine.queue() gives, not {value!r}")
    return value
