"""Ends a run that keeps the test's thread and makes no progress. environment.py says whose turn it is, and a thread watches the turns.

There are three steps, of which each is for code that the one before cannot reach:
1. A signal raises TimedOut in the handler, and the test fails with all stacks.
2. Native code may never let the signal's handler run. The watching thread then prints the stacks and ends the process.
3. Native code may also keep the GIL, which stops that thread. A second one, in glue.c, then aborts, and faulthandler prints the stacks.

The threads count their ticks and read no clock, so the time in which a process is stopped does not count.
"""

from __future__ import annotations

import _thread
import faulthandler
import os
import signal
import sys
import threading
import time
import traceback
from contextlib import suppress
from types import FrameType
from typing import TYPE_CHECKING

from ._lambdainvoke import ffi, lib
from .activity import TimedOut, open_engines
from .clock import real_sleep
from .errors import Error
from .frames import is_called_by, is_own_file

if TYPE_CHECKING:
    from .environment import Environment

__tracebackhide__ = True
DEBUGGERS = ("bdb", "pdb", "pydevd", "_pydevd_bundle")
_VARIABLE = "LAMBDAINVOKE_HANG_SECONDS"
_TICK_S = 0.25
_BUSY_FACTOR = 10  # a process that computes gets so many times the allowance
_INTERRUPT_S = 5.0  # for step 1
_MOST_STACKS = 20
_MOST_FRAMES = 30


def _format_stack(title: str, frame: FrameType | None) -> str:
    stack = traceback.extract_stack(frame) if frame is not None else []
    lines = traceback.format_list([one for one in stack if not is_own_file(one.filename)][-_MOST_FRAMES:])
    return f"{title}:\n{''.join(lines)}" if lines else ""


def _find_stderr() -> int:
    """pytest captures descriptor 2, and what it has captured is lost with the process."""
    return int(getattr(sys.modules.get("lambdainvoke_pytest"), "real_stderr", 2))


def _has_ide_debugger() -> bool:
    """It may attach at any time, and stops all threads of Python, so nothing is watched under it."""
    return "_pydevd_bundle" in sys.modules


def _is_in_debugger() -> bool:
    return any(is_called_by(DEBUGGERS, frame) for frame in sys._current_frames().values())


class _Turn:
    def __init__(self, environment: Environment) -> None:
        self.environment = environment
        self.thread = threading.get_ident()
        self.timeout_s = environment.timeout_ns / 1e9
        self.total_s = self.idle_s = self.interrupted_s = 0.0
        self.report = ""  # once it hangs

    def describe(self) -> str:
        name, frames = self.environment.function.logical_id, sys._current_frames()
        stacks = [(f"{name} is here", frames.pop(self.thread, None))]
        for run in self.environment.engine.scheduler.list_suspended()[:_MOST_STACKS]:
            stacks.append((f"{run.environment.function.logical_id} is suspended here", run.frame))
        stacks += [(f"Thread {number} is here", frame) for number, frame in list(frames.items())[:_MOST_STACKS]]
        return (
            f"{name} hangs: it has neither returned nor waited in virtual time for {self.total_s:.0f} real seconds, and its timeout is "
            f"{self.timeout_s:g}. If it needs longer, raise its timeout or {_VARIABLE}. If overlapping runs share the state of a package, "
            "name that package in copy_packages.\n" + "".join(_format_stack(*one) for one in stacks)
        )


class _Watchdog:
    """Its threads end when no engine is open."""

    lock = _thread.allocate_lock()
    present: _Watchdog | None = None

    def __init__(self) -> None:
        self.allowance_s = 0
        self.turn: _Turn | None = None
        self.guard = ffi.new("struct lambdainvoke_guard *", {"n_ticks": -1})
        _thread.start_new_thread(lib.lambdainvoke_guard_run, (self.guard, int(_TICK_S * 1e6), _find_stderr()))
        while self.guard.n_ticks < 0:  # the thread needs the GIL to start, and a handler may never release that
            real_sleep(0.0001)
        _thread.start_new_thread(self._run, ())

    def _run(self) -> None:
        while not self.guard.is_over:
            before_s = time.process_time()
            real_sleep(_TICK_S)
            self.guard.n_ticks = 0
            if _has_ide_debugger():
                watch(None)
            self._look(self.turn, time.process_time() - before_s < _TICK_S / 20)
            with self.lock:
                if not open_engines:
                    self.guard.is_over, _Watchdog.present = 1, None

    def _look(self, turn: _Turn | None, is_idle: bool) -> None:
        if turn is None or (turn.total_s > turn.timeout_s and _is_in_debugger()):
            return
        turn.total_s += _TICK_S
        turn.idle_s = turn.idle_s + _TICK_S if is_idle else 0.0
        is_blocked = turn.idle_s > turn.timeout_s + self.allowance_s
        is_endless = turn.total_s > turn.timeout_s + self.allowance_s * _BUSY_FACTOR
        if not turn.report and (is_blocked or is_endless):
            turn.report = turn.describe()
            turn.environment.engine.fail_the_test(Error("LI_E_TIMEOUT", turn.report))
        if turn.report:
            self._end(turn)

    def _end(self, turn: _Turn) -> None:
        if not turn.interrupted_s and sys.platform != "win32":
            signal.pthread_kill(turn.thread, signal.SIGURG)
        turn.interrupted_s += _TICK_S
        if turn.interrupted_s > _INTERRUPT_S:
            text = f"\nlambdainvoke: {turn.report}The run cannot be interrupted, so the process ends.\n"
            with suppress(OSError):
                os.write(_find_stderr(), text.encode(errors="replace"))
            os._exit(1)


def _forget_threads() -> None:
    _Watchdog.lock, _Watchdog.present = _thread.allocate_lock(), None


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_threads)


def watch(environment: Environment | None) -> None:
    """A turn of this environment begins. None: the test has its thread again."""
    watchdog = _Watchdog.present
    if watchdog is None:
        return
    if environment is None or not watchdog.allowance_s or _has_ide_debugger():
        watchdog.turn, watchdog.guard.most_ticks = None, 0
        return
    turn = watchdog.turn = _Turn(environment)
    watchdog.guard.most_ticks = int((turn.timeout_s + watchdog.allowance_s * _BUSY_FACTOR) / _TICK_S)


def interrupt(*_: object) -> None:
    """The handler of SIGURG."""
    turn = _Watchdog.present.turn if _Watchdog.present else None
    if turn is not None and turn.report and turn.thread == threading.get_ident():
        raise TimedOut


def _replace_handler(is_installing: bool) -> None:
    """The application's own handler stays."""
    if sys.platform != "win32" and threading.current_thread() is threading.main_thread():
        if signal.getsignal(signal.SIGURG) in (signal.SIG_DFL, interrupt):
            signal.signal(signal.SIGURG, interrupt if is_installing else signal.SIG_DFL)


def install() -> None:
    """Nothing is watched after gevent has turned threads into greenlets."""
    text = os.environ.get(_VARIABLE) or "30"
    if not text.isdecimal() or len(text) > 6:
        raise Error("LI_E_INVALID", f"{_VARIABLE} must be a whole number between 0 and 999999, but is {text!r}")
    is_green = str(getattr(_thread.start_new_thread, "__module__", "")).startswith(("gevent.", "eventlet."))
    allowance_s = 0 if is_green else int(text)
    with _Watchdog.lock:
        if not allowance_s and _Watchdog.present is None:
            return
        _Watchdog.present = _Watchdog.present or _Watchdog()
        _Watchdog.present.allowance_s = allowance_s
    _replace_handler(True)
    if not faulthandler.is_enabled():
        faulthandler.enable(_find_stderr())


def uninstall() -> None:
    _replace_handler(False)
