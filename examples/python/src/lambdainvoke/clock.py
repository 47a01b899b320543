"""Gives handlers the virtual clock: the time module, datetime, thread pools, and the event loops that they create.

executor.py installs these hooks while handler code runs. Other threads of the process keep the real clock meanwhile.
"""

from __future__ import annotations

import asyncio
import datetime
import selectors
import sys
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Callable

import time_machine

from ._lambdainvoke import ffi, lib
from .activity import Strand, current, running

__tracebackhide__ = True
UPTIME_NS = 10**15  # the monotonic clock's first reading; code often takes 0 to mean "long ago"
SPIN_READINGS = 100_000
# These modules time real waits, which would never end on a clock that stands still.
_REAL_TIME_MODULES = frozenset(
    {"threading", "queue", "subprocess", "selectors", "socket", "concurrent", "multiprocessing", "asyncio", "urllib3"}
)
# These only take timestamps, however often they read the clock.
_STAMPING_MODULES = frozenset({"moto", "botocore", "logging", "uuid"})

real: dict[str, Any] = {}  # the functions of the time module that are redirected, by their names


def _package_of(frame: Any) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0] if frame else ""


def _virtual_strand(caller: Any = None) -> Strand | None:
    """None: the caller gets the real clock."""
    strand = current()
    if strand is None or strand.activity.environment.engine._is_real:
        return None
    return None if _package_of(caller) in _REAL_TIME_MODULES else strand


def note_reading(strand: Strand) -> None:
    """A handler that reads the clock very often is waiting for it without sleeping. Then each reading takes a microsecond, and twice as
    long after every further SPIN_READINGS."""
    strand.n_readings += 1
    if strand.n_readings > SPIN_READINGS:
        strand.pass_time(500 << min(strand.n_readings // SPIN_READINGS, 20))


def _monotonic_ns(strand: Strand) -> int:
    note_reading(strand)
    return UPTIME_NS + strand.activity.environment.engine._elapsed_ns() + strand.ahead_of_engine_ns


def _sleep(seconds: Any) -> None:
    strand = _virtual_strand(sys._getframe().f_back)
    if strand is None or strand.is_background or not seconds > 0:
        real["sleep"](seconds)  # it also refuses a bad argument
    if strand is not None and seconds > 0:
        strand.pass_time(max(1, round(seconds * 1e9)))


def _reader(name: str) -> Callable[[], Any]:
    def read() -> Any:
        strand = _virtual_strand(sys._getframe().f_back)
        if strand is None:
            return real[name]()
        return _monotonic_ns(strand) if name.endswith("_ns") else _monotonic_ns(strand) / 1e9

    return read


def _prepare() -> None:
    readers = {name: _reader(name) for name in ("monotonic", "monotonic_ns", "perf_counter", "perf_counter_ns")}
    for i, (name, replacement) in enumerate({"sleep": _sleep, **readers}.items()):
        module, function, originals = (ffi.cast("void *", id(value)) for value in (time, replacement, real))
        if not lib.lambdainvoke_redirect_add(i, module, name.encode(), function, originals):
            raise ImportError(f"lambdainvoke cannot redirect time.{name} in Python {sys.version.split()[0]}")


_prepare()

# ---- threads

_start_thread, _submit = threading.Thread.start, ThreadPoolExecutor.submit


def _run_as(strand: Strand, work: Callable[..., Any], /, *args: Any, **keywords: Any) -> Any:
    token = running.set(strand)
    try:
        return work(*args, **keywords)
    finally:
        running.reset(token)


def _start_as_strand(thread: Any) -> None:
    parent = current()
    if parent is not None:
        strand, run = Strand(parent.activity, parent.slept_ns, is_background=True), thread.run
        thread.run = lambda: _run_as(strand, run)
    _start_thread(thread)


def _submit_as_strand(
    pool: ThreadPoolExecutor, work: Callable[..., Any], /, *args: Any, **keywords: Any
) -> Future[Any]:
    """The task begins at the time of its parent, and whoever takes its result has waited for it."""
    parent = current()
    if parent is None:
        return _submit(pool, work, *args, **keywords)
    strand = Strand(parent.activity, parent.slept_ns, is_background=parent.is_background)
    future: Any = _submit(pool, _run_as, strand, work, *args, **keywords)
    result = future.result

    def wait_for_result(timeout: float | None = None) -> Any:
        try:
            return result(timeout)
        finally:
            waiter = current()
            if waiter is not None and waiter.activity is strand.activity:
                waiter.slept_ns = max(waiter.slept_ns, strand.slept_ns)

    future.result = wait_for_result
    return future  # type: ignore[no-any-return]


# ---- asyncio.run() inside a handler


class CountingLoop(asyncio.SelectorEventLoop):
    """An event loop that knows whether it waits for anything other than its timers."""

    def __init__(self, selector: selectors.BaseSelector) -> None:
        super().__init__(selector)
        self._n_threads = 0
        self._descriptors = selector.get_map()
        self._n_own = len(self._descriptors)

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> Any:  # type: ignore[override]
        future = super().run_in_executor(executor, func, *args)
        self._n_threads += 1

        def ended(_: Any) -> None:
            self._n_threads -= 1

        future.add_done_callback(ended)
        return future

    def waits_outside(self) -> bool:
        return self._n_threads > 0 or len(self._descriptors) > self._n_own


class _HandlerLoop(CountingLoop):
    """Skips to its next timer when there is nothing else to wait for. A real wait takes virtual time only if it times out."""

    def __init__(self) -> None:
        selector: Any = selectors.DefaultSelector()
        self._select, selector.select = selector.select, self._wait
        super().__init__(selector)
        self._clock_resolution = 1e-6  # more than the rounding of a reading

    def time(self) -> float:
        strand = _virtual_strand()
        return super().time() if strand is None else _monotonic_ns(strand) / 1e9

    def _wait(self, timeout: float | None = None) -> Any:
        strand = _virtual_strand()
        if strand is None or not timeout:
            return self._select(timeout)
        events = self._select(
            timeout if strand.is_background or self._is_closing_threads or self.waits_outside() else 0
        )
        if not events:
            strand.pass_time(round(timeout * 1e9))
        return events

    @property
    def _is_closing_threads(self) -> bool:
        """asyncio.run() ends with a timed wait for a thread of its own."""
        return bool(getattr(self, "_executor_shutdown_called", False))


# ---- installing


def _find_loop_policy() -> Any:
    """The class that asyncio.run() asks for its loop. Python 3.14 has put an underscore before the name."""
    events = sys.modules.get("asyncio.windows_events" if sys.platform == "win32" else "asyncio.unix_events")
    return getattr(events, "_DefaultEventLoopPolicy", None) or getattr(events, "DefaultEventLoopPolicy", None)


class _Hooks:
    travel: time_machine.travel | None = None
    wall_minus_monotonic_ns = 0
    policy: Any = _find_loop_policy()
    loop_factory: Any = None


def _wall_ns() -> int:
    strand = _virtual_strand()
    if strand is None:
        return int(_Hooks.wall_minus_monotonic_ns + real["monotonic_ns"]())
    if _package_of(sys._getframe().f_back) not in _STAMPING_MODULES:
        note_reading(strand)
    return strand.activity.environment.engine._now_ms() * 1_000_000 + strand.ahead_of_engine_ns


def install() -> None:
    """If the test has set the date with freezegun or time-machine, handlers see that date."""
    if datetime.datetime.__name__ != "FakeDatetime" and not time_machine.escape_hatch.is_travelling():
        _Hooks.wall_minus_monotonic_ns = time.time_ns() - real["monotonic_ns"]()
        _Hooks.travel = time_machine.travel(0, tick=False)
        _Hooks.travel.start().time_ns = _wall_ns  # type: ignore[method-assign]
    lib.lambdainvoke_redirect(1)
    threading.Thread.start, ThreadPoolExecutor.submit = _start_as_strand, _submit_as_strand  # type: ignore[assignment, method-assign]
    if _Hooks.policy:
        _Hooks.loop_factory, _Hooks.policy._loop_factory = _Hooks.policy._loop_factory, _HandlerLoop


def uninstall() -> None:
    if _Hooks.policy:
        _Hooks.policy._loop_factory = _Hooks.loop_factory
    threading.Thread.start, ThreadPoolExecutor.submit = _start_thread, _submit  # type: ignore[method-assign]
    lib.lambdainvoke_redirect(0)
    if _Hooks.travel is not None:
        _Hooks.travel.stop()
        _Hooks.travel = None
