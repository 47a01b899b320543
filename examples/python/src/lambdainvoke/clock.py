"""Gives the process the date of the open engine, and gives handlers a virtual monotonic clock and virtual sleeps.

The date is the same for the test, for moto and for the handlers. It lies below the test's own use of time-machine or freezegun.
Outside of handlers, sleeps and the monotonic clock stay real, so that pytest's timeouts and durations work.
"""

from __future__ import annotations

import datetime
import importlib.machinery
import importlib.util
import sys
import threading
import time
from contextlib import contextmanager
from types import ModuleType
from typing import TYPE_CHECKING, Any, Callable, Iterator

import time_machine

from . import redirects
from .activity import Activity, list_open_engines, scheduled
from .frames import find_caller, is_debugger_waiting, package_of

if TYPE_CHECKING:
    from .core import Core
    from .strands import Strand

__tracebackhide__ = True
UPTIME_NS = 10**15  # the monotonic clock's first reading; code often takes 0 to mean "long ago"
TICK_NS = 1000  # between two readings that would be equal; datetime has microseconds
SPIN_READINGS = 100_000
SPIN_BATCH = 250
# These modules time real waits, which would never end on a clock that stands still.
_REAL_TIME_MODULES = frozenset({"subprocess", "selectors", "socket", "multiprocessing", "asyncio", "urllib3"})
# These compute what is left of a timeout, which must end at its exact time.
_WAITING_MODULES = frozenset({"threading", "queue", "concurrent"})
# These only take timestamps, however often they read the clock.
_STAMPING_MODULES = frozenset({"moto", "botocore", "logging", "uuid", "_pytest"})


def _load_time_module() -> ModuleType:
    """A second instance of the module has the built-in functions, whatever a test has put in their place."""
    spec: Any = importlib.machinery.BuiltinImporter.find_spec("time")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


_time = _load_time_module()


# ---- the monotonic clock


def note_reading(strand: Strand) -> None:
    """A handler that reads a clock or calls sleep(0) very often is waiting for time to pass. Then each reading takes a microsecond, and
    twice as long after every further SPIN_READINGS."""
    n = strand.n_readings = strand.n_readings + 1
    if n < SPIN_READINGS or n % SPIN_BATCH:
        return
    tick_ns = TICK_NS << min(n // SPIN_READINGS - 1, 20)
    strand.wait(None, tick_ns * (n if n == SPIN_READINGS else SPIN_BATCH))
    strand.n_readings = n


class Uptime:
    """The monotonic clock of one execution environment."""

    def __init__(self, now_ns: Callable[[], int]) -> None:
        self._now_ns = now_ns
        self._offset_ns = UPTIME_NS
        self._next_ns = 0  # the least value of the next reading

    def begin_run(self) -> None:
        """The first reading of a run is exact, so that a sleep after it does not seem too short."""
        if self._next_ns:
            self._offset_ns = max(self._offset_ns, self._next_ns - self._now_ns())

    def exact_ns(self) -> int:
        return self._offset_ns + self._now_ns()

    def read_ns(self) -> int:
        reading = max(self.exact_ns(), self._next_ns)
        self._next_ns = reading + TICK_NS
        return reading


def _redirect_reading(name: str) -> Callable[[], float]:
    def read() -> float:
        strand = scheduled()
        package = package_of(sys._getframe().f_back) if strand else ""
        if strand is None or package in _REAL_TIME_MODULES:
            return real_read()
        uptime = strand.activity.environment.uptime
        if package in _WAITING_MODULES:
            ns = uptime.exact_ns() + strand.skipped_ns
        else:
            note_reading(strand)
            ns = uptime.read_ns()
        return ns if name.endswith("_ns") else ns / 1e9

    real_read: Callable[[], float] = redirects.add(_time, name, read)
    return real_read


def _sleep(seconds: float) -> None:
    strand, caller = scheduled(), sys._getframe().f_back
    if strand is None or package_of(caller) in _REAL_TIME_MODULES or is_debugger_waiting(caller):
        real_sleep(seconds)
    elif not seconds > 0:
        if not seconds >= -2 * TICK_NS / 1e9:  # in sleep(end - now()), the reading itself may have passed the end
            real_sleep(seconds)  # it refuses a bad argument
        n_readings = strand.n_readings
        strand.pause()
        strand.n_readings = n_readings
        note_reading(strand)
    else:
        if not strand.is_dead:
            strand.activity.environment.children.wait(seconds)
        strand.wait(None, max(1, round(seconds * 1e9)))
        if strand.is_free:
            real_sleep(seconds)


real_sleep: Callable[[float], None] = redirects.add(_time, "sleep", _sleep)
real_seconds: Callable[[], float] = _redirect_reading("monotonic")
_redirect_reading("monotonic_ns")
_redirect_reading("perf_counter")
_redirect_reading("perf_counter_ns")


# ---- the date


class _Date(threading.local):
    is_real = False  # for this thread, at the moment
    ahead_ns = 0  # of the engine's date, during a long poll in moto


_date = _Date()
# In a tuple, freezegun does not find and replace it.
_DATETIME = tuple(kind for kind in datetime.datetime.__mro__ if kind.__name__ == "datetime")
_DATE_FUNCTIONS = (
    "time",
    "time_ns",
    "gmtime",
    "localtime",
    "strftime",
    "clock_gettime",
    "clock_gettime_ns",
    "monotonic",
    "monotonic_ns",
)
_travellers: list[object] = vars(time_machine).get("traveller_stack", vars(time_machine).get("coordinates_stack"))  # type: ignore[assignment]
_ours: list[tuple[time_machine.travel, object]] = []  # at most one


@contextmanager
def real_date() -> Iterator[None]:
    before, _date.is_real = _date.is_real, True
    try:
        yield
    finally:
        _date.is_real = before


def poll(receive: Callable[..., object], /, *args: object, **keywords: object) -> object:
    """The hook for a long poll. The date goes back to the engine's after it; see wait_in_poll()."""
    try:
        return receive(*args, **keywords)
    finally:
        _date.ahead_ns = 0


def wait_in_poll(wait: Callable[..., object], /, *args: object, **keywords: object) -> object:
    """Outside of a handler, this thread's date moves on by the time that the wait takes."""
    start_s = real_seconds()
    result = wait(*args, **keywords)
    if scheduled() is None:
        _date.ahead_ns += round((real_seconds() - start_s) * 1e9)
    return result


def _real_date_ns() -> int:
    return int(time_machine.escape_hatch.time.time_ns())


def _get_freezegun() -> ModuleType | None:
    """Its module, while it has frozen the time."""
    freezegun = sys.modules.get("freezegun.api")
    return freezegun if getattr(freezegun, "freeze_factories", None) else None


def _read_frozen_ns(freezegun: ModuleType) -> int:
    """freezegun replaces names only in the modules that it sees when it starts, and those of a warm handler are hidden then."""
    with real_date():
        return int(round(freezegun.get_current_time().replace(tzinfo=datetime.timezone.utc).timestamp() * 1e6)) * 1000


def _find_engine() -> Core | None:
    """The newest engine with a virtual clock."""
    return next((engine for engine in reversed(list_open_engines()) if not engine.is_real and engine.clock), None)


def _get_lead_ns(activity: Activity) -> int:
    """If a run's first reading has to be a little late, so are its others. A sleep after it would otherwise seem too short."""
    if activity.lead_ns is None:
        engine = activity.environment.engine
        activity.lead_ns = max(0, engine.last_date_ns + TICK_NS - engine.date_ns())
    return activity.lead_ns


def _read_date_ns() -> int:
    """Other threads of the test read the date at any moment, so they must not change what a handler reads."""
    strand = scheduled()
    engine = strand.activity.environment.engine if strand else _find_engine()
    if engine is None or _date.is_real:
        return _real_date_ns()
    freezegun = _get_freezegun()
    if freezegun is not None and strand is not None:
        return _read_frozen_ns(freezegun)
    is_foreign = strand is None and threading.get_ident() != engine.thread
    if is_foreign:  # the engine's clock may be freed at any moment, too
        return max(engine.known_date_ns, engine.last_date_ns) + _date.ahead_ns
    reader = find_caller(sys._getframe().f_back, ("time_machine",))  # its version 2 has functions in between
    if package_of(reader) in _STAMPING_MODULES:
        return max(engine.date_ns(), engine.last_date_ns) + _date.ahead_ns
    if strand is not None:
        note_reading(strand)
    lead_ns = 0 if strand is None else _get_lead_ns(strand.activity)
    engine.last_date_ns = max(engine.date_ns() + lead_ns, engine.last_date_ns + TICK_NS)
    return engine.last_date_ns


def read_present() -> float:
    """The real date in seconds, or the one that the test has set with time-machine or freezegun."""
    with real_date():
        return time.time()


@contextmanager
def _without_mocks() -> Iterator[None]:
    """time-machine changes the built-in functions that it finds under their usual names."""
    built_in = [(time, name, getattr(_time, name)) for name in _DATE_FUNCTIONS if hasattr(_time, name)]
    built_in.append((datetime, "datetime", _DATETIME[0]))
    found = [(module, name, getattr(module, name)) for module, name, _ in built_in]
    for module, name, value in built_in:
        setattr(module, name, value)
    try:
        yield
    finally:
        for module, name, value in found:
            setattr(module, name, value)


def install() -> None:
    """Our traveller goes to the bottom of time-machine's stack, because the test's own may have begun earlier and end earlier."""
    if _ours:
        return
    with _without_mocks():
        travel = time_machine.travel(0, tick=False)
        traveller = travel.start()
    vars(traveller)["time_ns"] = _read_date_ns
    _travellers.insert(0, _travellers.pop())
    _ours.append((travel, traveller))


def uninstall() -> None:
    if not _ours:
        return
    travel, traveller = _ours.pop()
    _travellers.remove(traveller)
    _travellers.append(traveller)
    with _without_mocks():
        travel.stop()


def is_frozen() -> bool:
    return _get_freezegun() is not None


def thaw(modules: list[ModuleType]) -> None:
    """Modules that were imported under freezegun have its fakes, which fail after its block."""
    freezegun = vars(sys.modules["freezegun.api"])
    pairs = [(name, "real_" + name.removeprefix("fake_")) for name in freezegun if name.startswith("fake_")]
    pairs += [("FakeDatetime", "real_datetime"), ("FakeDate", "real_date")]
    real = {id(freezegun[fake]): freezegun[name] for fake, name in pairs if name in freezegun}
    for module in modules:
        vars(module).update({name: real[id(value)] for name, value in vars(module).items() if id(value) in real})
