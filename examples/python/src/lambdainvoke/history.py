"""Remembers what has happened in an engine, and writes the report that a failed test shows."""

from __future__ import annotations

import itertools
import re
import textwrap
import traceback
import weakref
from collections import Counter, deque
from contextlib import ExitStack
from datetime import timedelta
from typing import Callable, NamedTuple

from .frames import is_own_file
from .runs import Record

KEPT = 100_000  # runs, and entries of the timeline; the oldest go first
TIMELINE_LINES = 40
FAILURES_SHOWN = 30
OUTPUT_LINES = 60  # of a failed run, and of the other runs of a function together
LOSSES_KEPT = 1000  # the first ones
_NO_RUN = "No handler has run."
_OTHER_CLOCKS = (
    "Note: Native code and servers, such as pydantic and Redis, have the real clock. If a date is wrong for them, give the engine "
    'start="now". Their timeouts do not pass with virtual time.'
)
_REQUEST_ID = re.compile("[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")

_recent: deque[History] = deque(maxlen=8)  # those that the current test has used


def _one_line(text: str, width: int = 160) -> str:
    """Control characters are escaped, so that a payload cannot forge lines or move the cursor."""
    text = "".join(c if c.isprintable() else repr(c)[1:-1] for c in text[: width + 1])
    return text if len(text) <= width else text[: width - 3] + "..."


def _shorten(lines: list[str], most: int) -> list[str]:
    return (
        lines
        if len(lines) <= most
        else [*lines[: most // 2], f"... {len(lines) - most} more lines ...", *lines[-most // 2 :]]
    )


def _format_exception(error: BaseException) -> str:
    whole = traceback.TracebackException.from_exception(error)
    part: traceback.TracebackException | None = whole
    while part is not None:
        part.stack[:] = [frame for frame in part.stack if not is_own_file(frame.filename)]
        part = part.__cause__ or part.__context__
    return "".join(whole.format())


def _format_output(lines: list[str]) -> str:
    return "\n".join(_one_line(line.expandtabs(2), 1000) for line in _shorten(lines, OUTPUT_LINES))


def _describe_failure(run: Record) -> str:
    trace = (
        _format_exception(run.exception)
        if run.exception
        else "".join(map(str, (run.error or {}).get("stackTrace") or []))
    )
    output = _format_output(run.log.splitlines())
    is_explained = run.exception is not None and not str((run.error or {}).get("errorType")).startswith("Runtime.")
    trace = "\n".join(
        _one_line(line, 1000) for line in [*trace.splitlines(), *([] if is_explained else ["It " + run.describe()])]
    )
    trace += "\n" + _one_line(run.advice, 1000) if run.advice else ""
    return trace + ("\nOutput:\n" + textwrap.indent(output, "  ") if output else "")


class _End(NamedTuple):
    run: Record


def _describe_entry(what: Record | _End | str) -> str:
    if isinstance(what, str):
        return _one_line(what, 300)
    if isinstance(what, Record) and what.has_second_line:
        return _one_line(f"{what.function} begins")
    run = what if isinstance(what, Record) else what.run
    return _one_line(f"{run.function}{' (cold start)' if run.is_cold else ''} {run.describe()[:400]}")


class History:
    def __init__(self, start_ms: int, list_waiting: Callable[[], list[str]]) -> None:
        """list_waiting is a method of the engine, which a history must not keep alive."""
        self.runs: deque[Record] = deque(maxlen=KEPT)
        self.notes: list[str] = []  # about the template
        self.losses: list[str] = []
        self.has_ended = False
        self.has_other_clocks = False  # a handler has used a server, or has failed in native code
        self._start_ms = start_ms
        self._entries: deque[tuple[int, Record | _End | str]] = deque(maxlen=KEPT)
        self._recent_losses: deque[str] = deque(maxlen=LOSSES_KEPT)
        self._list_waiting = weakref.WeakMethod(list_waiting)
        self._waiting: list[str] = []  # when it was last read
        self._is_pinned = False

    def _read_waiting(self) -> list[str]:
        list_waiting = self._list_waiting()
        if list_waiting is not None and not self.has_ended:
            self._waiting = list_waiting()
        return self._waiting

    def end(self) -> None:
        """The engine is about to be closed, which may happen before the report is written."""
        self._read_waiting()
        self.has_ended = True

    def add_loss(self, text: str) -> None:
        self._recent_losses.append(text)
        if len(self.losses) < LOSSES_KEPT:
            self.losses.append(text)

    def pin_note(self, note: str, cleanups: ExitStack) -> None:
        """Each test that fails while the engine is open shows the report, even if nothing has run."""
        self.notes.insert(0, note)
        self._is_pinned = True
        cleanups.callback(setattr, self, "_is_pinned", False)
        self.mark_recent()

    def add(self, at_ms: int, what: Record | str) -> None:
        self._add_entry(at_ms, what if isinstance(what, Record) else what[:2000])
        if isinstance(what, Record):
            self.runs.append(what)

    def mark_recent(self) -> None:
        """The current test has used the engine, so it shows the report if it fails."""
        if self not in _recent:
            _recent.append(self)

    def _add_entry(self, at_ms: int, what: Record | _End | str) -> None:
        self.mark_recent()
        self._entries.append((at_ms, what))

    def add_end(self, at_ms: int, run: Record) -> None:
        """The run gets a second line, after those of its calls."""
        run.has_second_line = True
        self._add_entry(at_ms, _End(run))

    def _when(self, at_ms: int) -> str:
        return str(timedelta(milliseconds=at_ms - self._start_ms)).removesuffix("000")

    def _list_timeline(self) -> list[str]:
        """The engine logs each failure too. That line is shown only if no handler knows of the failure."""
        explained = {what.request_id for _, what in self._entries if isinstance(what, Record) and what.has_raised}
        entries = [
            (at_ms, what)
            for at_ms, what in self._entries
            if not isinstance(what, str)
            or not explained.intersection(_REQUEST_ID.findall(what))
            or "failed" not in what
        ]
        half = TIMELINE_LINES // 2
        shown = entries if len(entries) <= TIMELINE_LINES else entries[:half] + entries[-half:]
        lines = [f"{self._when(at_ms):>16}  {_describe_entry(what)}" for at_ms, what in shown]
        if len(entries) > TIMELINE_LINES:
            lines.insert(half, f"{'':>16}  ... {len(entries) - TIMELINE_LINES} more ...")
        return lines

    def _list_failures(self) -> list[str]:
        """Runs that failed in the same way are shown once."""
        groups: dict[tuple[str, str], list[Record]] = {}
        failed = [what for _, what in self._entries if isinstance(what, Record) and what.has_failed()]
        n_left = 0
        for i, run in enumerate(failed):
            if len(groups) == FAILURES_SHOWN:
                n_left = len(failed) - i
                break
            groups.setdefault((run.function, _describe_failure(run)), []).append(run)
        texts = [
            f"{function} failed at {self._when(runs[0].at_ms)}"
            + (f", and {len(runs) - 1} more times in the same way" if len(runs) > 1 else "")
            + f"\n  Event: {_one_line(runs[0].payload, 600)}\n{textwrap.indent(text, '  ')}"
            for (function, text), runs in groups.items()
        ]
        return texts + ([f"{n_left} later failures are not shown; engine.runs has them."] if n_left else [])

    def _list_outputs(self) -> list[str]:
        """What the runs without a failure have printed, because a handler may catch an error. Equal outputs are shown once."""
        logs: dict[str, Counter[str]] = {}  # by function
        for _, what in self._entries:
            if isinstance(what, Record) and what.log and not what.has_failed():
                logs.setdefault(what.function, Counter())[what.log] += 1
        texts = []
        for function, counts in itertools.islice(logs.items(), FAILURES_SHOWN):
            lines: list[str] = []
            for log, n in counts.items():
                lines += log.splitlines()
                if n > 1:
                    lines.append(f"... the same in {n} runs")
            texts.append(f"Output of {function}:\n{textwrap.indent(_format_output(lines), '  ')}")
        if len(logs) > FAILURES_SHOWN:
            texts.append(f"The output of {len(logs) - FAILURES_SHOWN} more functions is not shown; engine.runs has it.")
        return texts

    def report(self) -> str:
        timeline = ["Timeline (virtual time since the start):", *self._list_timeline()] if self._entries else []
        if timeline and not any(isinstance(what, Record) for _, what in self._entries):
            timeline.append(_NO_RUN)
        losses = [f"Lost: {_one_line(text, 1000)}" for text in _shorten(list(self._recent_losses), 10)]
        notes = _shorten(self.notes, 10) + ([_OTHER_CLOCKS] if self.has_other_clocks else [])
        lists = map("\n".join, [timeline, losses, _shorten(self._read_waiting(), 10), notes])
        return "\n\n".join(filter(None, [*self._list_failures(), *self._list_outputs(), *lists])) or _NO_RUN

    def begin_report(self) -> None:
        """The next report has only what happens from now on."""
        self._entries.clear()
        self._recent_losses.clear()
        if self in _recent and not self._is_pinned:
            _recent.remove(self)


def take_reports() -> list[str]:
    """For the pytest plugin: the report of each engine that has been used since the last call."""
    reports = [history.report() for history in _recent]
    forget_recent()
    return reports


def forget_recent() -> None:
    for history in list(_recent):
        history.begin_report()
