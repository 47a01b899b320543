"""Notices a run that blocks the test's thread while another run is suspended, in a process with a connection. executor.py calls it.

The suspended run may hold a lock in a database, and cannot release it before it gets the thread back. So a thread watches the turn. If
the process is idle, it sends a signal, whose handler suspends the blocked run in the middle of its call until the other has gone on.
"""

from __future__ import annotations

import _thread
import importlib
import signal
import sys
import threading
import time
import traceback
from contextlib import ExitStack, contextmanager
from types import FrameType
from typing import TYPE_CHECKING, Any, Iterator

from . import hangs, size
from .activity import scheduled
from .clock import real_sleep
from .connections import Connections
from .errors import Error
from .frames import is_called_by, is_own_file
from .strands import PATIENCE_S, MainStrand

if TYPE_CHECKING:
    from .executor import Invocation

__tracebackhide__ = True
_TICK_S = 0.05
_STALL_S = 1.0  # a slow server must not change the order of runs. A run that was blocked before gets only one tick
_REFUSE_CALLBACKS = ("copy_expert", "copy_from", "copy_to", "lobject")
_NO_DRIVERS = ("http", "httpcore", "subprocess", "urllib3")  # a run that waits in these keeps its turn


def _describe(invocation: Invocation, verb: str, frame: FrameType | None) -> str:
    stack = traceback.extract_stack(frame) if frame is not None else []
    lines = traceback.format_list([one for one in stack if not is_own_file(one.filename)][-8:])
    return f"{invocation.environment.function.logical_id} {verb}:\n{''.join(lines)}"


@contextmanager
def _interruptible_drivers() -> Iterator[None]:
    """psycopg2 waits in C, where no signal handler runs, unless it has a callback to wait with. Some of its methods refuse to work
    with a callback, and only a profile function can notice their calls."""
    extensions: Any = sys.modules.get("psycopg2.extensions")
    if not hasattr(extensions, "__file__") or extensions.get_wait_callback() is not None or sys.getprofile():
        yield
        return
    wait = importlib.import_module("psycopg2.extras").wait_select

    def follow_calls(_: FrameType, event: str, function: object) -> None:
        if event.startswith("c_") and getattr(function, "__name__", "") in _REFUSE_CALLBACKS:
            extensions.set_wait_callback(None if event == "c_call" else wait)

    extensions.set_wait_callback(wait)
    sys.setprofile(follow_calls)
    try:
        yield
    finally:
        sys.setprofile(None)
        extensions.set_wait_callback(None)


class _Watch:
    def __init__(self, invocation: Invocation) -> None:
        self._invocation = invocation
        self._engine = invocation.environment.engine
        self._thread = threading.get_ident()
        self._can_interrupt = threading.current_thread() is threading.main_thread()
        self._lock = _thread.allocate_lock()  # so that nothing happens after the turn
        self._is_over = False
        self._next_signal_s = 0.0

    def _let_others_go_on(self, _: int, frame: FrameType | None) -> None:
        hangs.interrupt()
        strand, wake_ns = scheduled(), self._engine.scheduler.find_next_wake_ns()
        if self._is_over or not isinstance(strand, MainStrand) or wake_ns is None:
            return
        if frame is None or is_own_file(frame.f_code.co_filename):  # the machine is busy, and the run is not blocked
            return
        invocation = self._invocation
        if not invocation.was_blocked:
            name = invocation.environment.function.logical_id
            self._engine.note(f"{name} is blocked, perhaps by a lock in a database, so the other runs go on")
        invocation.was_blocked = invocation.is_blocked = True
        size.excuse_waits()  # the other run would not have held its lock for so long
        try:
            invocation.delay(strand, max(1, -((self._engine.elapsed_ns() - wake_ns) // 1_000_000)))
        finally:
            invocation.is_blocked = False

    def _give_up(self, seconds: float, frame: FrameType | None) -> None:
        """Without their connections, the driver's call returns."""
        scheduler = self._engine.scheduler
        stacks = [_describe(self._invocation, "is blocked here", frame)]
        stacks += [_describe(other, "is suspended here", other.frame) for other in scheduler.list_suspended()[:3]]
        text = (
            f"A run has been blocked for {seconds:.0f} real seconds, probably by a lock that a suspended run holds, and that run cannot "
            "go on meanwhile. Commit before the handler sleeps or invokes a function, or give the function concurrency=1.\n"
        )
        self._engine.fail_the_test(Error("LI_E_TIMEOUT", text + "".join(stacks)))
        Connections.of_the_process().end()

    def _act(self, idle_s: float) -> None:
        if idle_s < (_TICK_S if self._invocation.was_blocked else _STALL_S):
            return
        frame = sys._current_frames().get(self._thread)
        if is_called_by(hangs.DEBUGGERS, frame):
            return
        if idle_s >= max(PATIENCE_S, self._invocation.environment.timeout_ns / 1e9):
            return self._give_up(idle_s, frame)
        if is_called_by(_NO_DRIVERS, frame):
            return
        for environment in self._engine.scheduler.crashed:
            environment.connections.end()
        if self._can_interrupt and idle_s >= self._next_signal_s:
            self._next_signal_s = idle_s + _STALL_S  # psycopg looks for signals only after a while without one
            signal.pthread_kill(self._thread, signal.SIGURG)

    def _look(self) -> None:
        idle_s = 0.0
        while not self._is_over:
            before_s = time.process_time()
            real_sleep(_TICK_S)
            idle_s += _TICK_S
            if time.process_time() - before_s > _TICK_S / 20:
                idle_s = self._next_signal_s = 0.0
            with self._lock:
                if not self._is_over:
                    self._act(idle_s)

    def begin(self, cleanups: ExitStack) -> None:
        if self._can_interrupt:
            cleanups.callback(signal.signal, signal.SIGURG, signal.signal(signal.SIGURG, self._let_others_go_on) or 0)
            cleanups.enter_context(_interruptible_drivers())
        cleanups.callback(self._end)
        _thread.start_new_thread(self._look, ())

    def _end(self) -> None:
        with self._lock:
            self._is_over = True


@contextmanager
def watching(invocation: Invocation) -> Iterator[None]:
    """The block is one turn of this run."""
    with ExitStack() as cleanups:
        _Watch(invocation).begin(cleanups)
        yield
