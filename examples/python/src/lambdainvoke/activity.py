"""Knows which handler and engine the current thread works for. The clock, the output and the SDK hook ask it."""

from __future__ import annotations

import threading
import weakref
from contextvars import ContextVar
from typing import TYPE_CHECKING, Callable

from .errors import Error

if TYPE_CHECKING:
    from .engine import Engine
    from .environment import Environment

__tracebackhide__ = True
LOG_LIMIT = 262144  # characters of output that a run keeps


class TimedOut(BaseException):
    """Ends a handler that has slept past its timeout. It is no Exception, so that the handler does not catch it."""


class Activity:
    """One cold start or invocation, with its output and the virtual time that it has used.

    The engine's clock stands still while a handler runs. A sleep moves only the handler ahead of that clock, and the engine learns the
    duration when the handler returns.
    """

    def __init__(
        self, environment: Environment, request_id: str, limit_ns: int, forward: Callable[[bytes], object]
    ) -> None:
        caller = current()
        self.environment = environment
        self.request_id = request_id
        self.limit_ns = limit_ns
        self.caller = caller if caller and caller.activity.environment.engine is environment.engine else None
        self.start_ns = self.caller.ahead_of_engine_ns if self.caller else 0
        self.used_ns = 0  # by the strand that is furthest ahead
        self.is_over = False
        self.calling = (
            threading.RLock()
        )  # held during a synchronous call of another function, because the process has one environment
        self._forward = forward
        self._line = ""
        self._log: list[str] = []
        self._n_logged = 0

    def write(self, text: str) -> None:
        """The engine gets whole lines, because with JSON logs each piece is a record."""
        self._line += text
        if "\n" in text:
            whole, _, self._line = self._line.rpartition("\n")
            self._send(whole + "\n")

    def _send(self, text: str) -> None:
        if self.is_over:
            return
        if self._n_logged < LOG_LIMIT:
            self._log.append(text[: LOG_LIMIT - self._n_logged])
            self._n_logged += len(text)
        self._forward(text.encode(errors="backslashreplace"))

    def end(self) -> str:
        """Returns the output."""
        if self._line:
            self._send(self._line)
        self.is_over = True
        return "".join(self._log) + ("\n[the rest of the output is cut off]\n" if self._n_logged > LOG_LIMIT else "")


class Strand:
    """One thread's share of an activity. Strands sleep in parallel.

    A background strand is a thread that the handler has started itself. It often loops for ever, so it sleeps in real time and does not
    count towards the timeout.
    """

    __slots__ = ("activity", "slept_ns", "n_readings", "is_background")

    def __init__(self, activity: Activity, slept_ns: int = 0, *, is_background: bool = False) -> None:
        self.activity = activity
        self.slept_ns = slept_ns
        self.n_readings = 0
        self.is_background = is_background

    @property
    def ahead_of_engine_ns(self) -> int:
        return self.activity.start_ns + self.slept_ns

    def pass_time(self, ns: int) -> None:
        activity = self.activity
        self.slept_ns += ns
        if self.is_background:
            return
        activity.used_ns = max(activity.used_ns, self.slept_ns)
        if self.slept_ns > activity.limit_ns:
            raise TimedOut


running: ContextVar[Strand | None] = ContextVar("lambdainvoke", default=None)


def current() -> Strand | None:
    """A thread can outlive the invocation that started it."""
    strand = running.get()
    return None if strand is None or strand.activity.is_over else strand


open_engines: list[weakref.ref[Engine]] = []  # oldest first


def list_engines() -> list[Engine]:
    """That of the running handler comes first, and then the newest."""
    strand = current()
    engines = [engine for engine in (ref() for ref in reversed(open_engines)) if engine is not None]
    return sorted(engines, key=lambda engine: strand is None or engine is not strand.activity.environment.engine)


def need_no_handler(what: str) -> None:
    if current() is not None:
        raise Error("LI_E_MISUSE", f"{what} is not allowed here, because time cannot pass inside a handler")
