"""settle(): lets time pass until nothing is pending, and recognizes an application that would never get there."""

from __future__ import annotations

import itertools
from collections import Counter
from typing import TYPE_CHECKING

from ._lambdainvoke import ffi, lib
from .errors import Error
from .native import CData, extern, new_sized, text_of
from .patches import holding_fakes

if TYPE_CHECKING:
    from .core import Core
    from .runs import Run

__tracebackhide__ = True
_ADVICE = {
    lib.LI_E_FULL: "If that is intended, pass a higher max_runs, or use advance().",
    lib.LI_E_RECURSION: "To test what happens next, use advance().",
    lib.LI_E_BUSY: "Check their reserved concurrency and the faults.",
}


@extern
def lambdainvoke_pending(found: CData, function: CData, what: CData) -> None:
    ffi.from_handle(found)[text_of(function).partition(":")[0]] = text_of(what)


def settle(engine: Core, max_runs: int | None) -> None:
    default = lib.li_private_settling_default(engine.n_inputs)
    engine.settling = Settling(engine, default if max_runs is None else max_runs)
    try:
        with holding_fakes():
            engine.settling.run()
            if lib.li_explore_step(engine.open()):
                engine.settling.run()
        lib.li_private_test_find_expired(engine.open())
    finally:
        engine.settling, engine.n_inputs = None, 0


class Settling:
    """The state of one settle(). The library decides when it ends, and this class explains why it does not."""

    def __init__(self, engine: Core, max_runs: int) -> None:
        handle = lib.li_private_settling_new(engine.open(), max_runs)
        if not handle:
            raise MemoryError
        self._handle = ffi.gc(handle, lib.li_private_settling_free)
        self._engine = engine
        self._detail = new_sized("li_error")
        self._pending: dict[str, str] = {}  # the kind of work, by the name of its function
        self._counts: Counter[str] = Counter()

    def count(self, name: str, run: Run) -> None:
        """Called before each run."""
        self._counts[run.function] += 1
        if lib.li_private_settling_count(self._handle, name.encode(), self._detail) != lib.LI_OK:
            raise self._error()

    def run(self) -> None:
        self._engine.pass_time(0)
        while True:
            self._pending = {}
            lib.li_engine_pending(self._engine.open(), lib.lambdainvoke_pending, ffi.new_handle(self._pending))
            status = lib.li_private_settling_check(self._handle, self._detail)
            if status == lib.LI_OK:
                return
            if status != lib.LI_E_WOULD_BLOCK:
                raise self._error()
            self._engine.step()

    def _error(self) -> Error:
        functions = self._engine.functions
        lines = [f"settle() does not end: {text_of(self._detail.text)}."]
        lines += [f"  {name} has run {n} times" for name, n in self._counts.most_common(10)]
        lines += [
            f"  {functions[name].logical_id if name in functions else 'The engine'} has pending work: {work}"
            for name, work in itertools.islice(self._pending.items(), 10)
        ]
        latest = itertools.islice(reversed(self._engine.history.runs), min(self._counts.total(), 100))
        failed = next((run for run in latest if run.error), None)
        if failed:
            lines.append(f"  Most recently, {failed.function} {failed.describe()[:300]}")
        return Error("LI_E_FULL", "\n".join([*lines, _ADVICE.get(self._detail.status, "")]))
