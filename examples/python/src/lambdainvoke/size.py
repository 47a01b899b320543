"""Reports a run that clearly needs more time, memory or /tmp than its function has. All handlers share the test's process, so only
what grows during a run counts, and every doubt is in the handler's favour."""

from __future__ import annotations

import bdb
import os
import sys
import time
import tracemalloc
from contextlib import suppress
from shutil import disk_usage  # a test may mock shutil's for its handler
from typing import TYPE_CHECKING, Callable

from . import hooks
from .activity import current
from .clock import real_seconds

if TYPE_CHECKING:
    from .environment import Environment

__tracebackhide__ = True
_MB = 1 << 20
_SLOWER = 1.5  # this machine may be slower than AWS's by so much
_open, _read, _close = os.open, os.read, os.close  # a test may replace these, as pyfakefs does

if sys.platform == "win32":

    def _read_peak_bytes() -> int:
        return 0
else:
    from resource import RUSAGE_SELF, getrusage

    def _read_peak_bytes() -> int:
        return getrusage(RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)


def _read_queued_s() -> float:
    """For how long this thread has waited for a free processor. Only Linux tells."""
    try:
        descriptor = _open("/proc/thread-self/schedstat", os.O_RDONLY)
    except OSError:
        return 0
    try:
        return int(_read(descriptor, 100).split()[1]) / 1e9
    finally:
        _close(descriptor)


def _read_real_s() -> float:
    """A real clock that stands still while a busy machine holds this thread up."""
    return real_seconds() - _read_queued_s()


def _read_used_bytes(folder: str) -> int:
    """Of the whole file system, which takes one system call."""
    try:
        return disk_usage(folder).used
    except OSError:
        return 0


def _sum_file_bytes(folder: str) -> int:
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with suppress(OSError):
                total += os.lstat(os.path.join(parent, name)).st_size
    return total


def _is_traced() -> bool:
    """Coverage, debuggers and profilers take time and memory of their own."""
    monitoring = getattr(sys, "monitoring", None)
    has_monitor = monitoring is not None and any(monitoring.get_tool(i) for i in range(6))
    return has_monitor or bool(sys.gettrace() or sys.getprofile()) or tracemalloc.is_tracing()


def excuse_waits() -> None:
    """The current run has been held up by the test, so only its processor time is judged."""
    strand = current()
    if strand is not None and strand.activity.usage is not None:
        strand.activity.usage.are_waits_excused = True


def _continue(go_on: Callable[[bdb.Bdb], None], debugger: bdb.Bdb) -> None:
    """After breakpoint() and `continue`, nothing else shows that a debugger has stopped the run."""
    excuse_waits()
    go_on(debugger)


def install() -> None:
    hooks.wrap(bdb.Bdb, "set_continue", _continue)


class Part:
    """`with part:` adds the processor time and the real time of this thread, and the growth of the process's peak memory, to a run or takes them from it."""

    def __init__(self, usage: Usage, sign: int) -> None:
        self._usage, self._sign = usage, sign

    def __enter__(self) -> None:
        self._start_s, self._peak_bytes = time.thread_time(), _read_peak_bytes()
        self._real_start_s = _read_real_s()

    def __exit__(self, *_: object) -> None:
        self._usage.processor_s += self._sign * (time.thread_time() - self._start_s)
        self._usage.real_s += self._sign * (_read_real_s() - self._real_start_s)
        self._usage.memory_bytes += self._sign * (_read_peak_bytes() - self._peak_bytes)


class Usage:
    """Of one run."""

    def __init__(self, environment: Environment) -> None:
        self.processor_s = 0.0
        self.real_s = 0.0  # including waits for sockets, files and child processes
        self.are_waits_excused = False
        self.memory_bytes = 0
        self._environment = environment
        self._folder = environment.engine.get_temporary_folder()
        self._used_bytes = _read_used_bytes(self._folder)

    def counting(self) -> Part:
        return Part(self, 1)

    def leaving_out(self) -> Part:
        """For a part of counting() that is not the handler's work, such as moto's."""
        return Part(self, -1)

    def report(self) -> None:
        environment = self._environment
        timeout_s = environment.timeout_ns // 10**9
        if self.processor_s > _SLOWER * timeout_s and not _is_traced():
            text = f"computes for {self.processor_s:.1f} s, but its timeout is {timeout_s} s"
            self._add("Timeout", text)
        elif self.real_s > _SLOWER * timeout_s and not self.are_waits_excused and not _is_traced():
            self._add("Timeout", f"takes {self.real_s:.1f} s of real time, but its timeout is {timeout_s} s")
        memory_mb = int(environment.lambda_variables["AWS_LAMBDA_FUNCTION_MEMORY_SIZE"])
        if self.memory_bytes > memory_mb * _MB and not _is_traced():
            self._add("MemorySize", f"takes {self.memory_bytes // _MB} MB of memory, but has {memory_mb} MB")
        storage_mb = environment.storage_mb
        written_mb = (_read_used_bytes(self._folder) - self._used_bytes) // _MB
        if written_mb > storage_mb:  # but another process may have written them
            written_mb = min(written_mb, _sum_file_bytes(self._folder) // _MB)
        if written_mb > storage_mb:
            self._add("EphemeralStorage", f"writes {written_mb} MB to /tmp, but has {storage_mb} MB there")

    def _add(self, setting: str, text: str) -> None:
        name = self._environment.function.logical_id
        self._environment.engine.findings.add(f"{name} {setting}", f"{name} {text}", f"Increase its {setting}.")
