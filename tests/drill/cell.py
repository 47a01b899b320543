"""Runs one cell: a steady stream of work on one subject, an incident, and the recovery. run.py gives each cell a process and a folder."""
from __future__ import annotations

import contextlib
import dataclasses
import itertools
import os
import re
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import judge
from proxy import spawn
from timeline import Timeline

if TYPE_CHECKING:
    from incidents import Incident
    from subjects import Subject

SETUP_S = 120
WARM_UP_S = judge.COMMIT_S + 5
INCIDENT_S = judge.ALARM_S + 35      # long enough for a health check that forgets an error after 30 seconds
WATCH_S = 12      # after the time for recovery
KEYS = 3


class Worker(subprocess.Popen):
    """A process of worker.c or of a service, whose output goes to the ledger."""

    def __init__(self, name: str, settings: dict[str, str], ledger: Timeline, program: str, stderr: int = subprocess.STDOUT) -> None:
        sanitizers = {key: value for key, value in os.environ.items() if key.endswith("SAN_OPTIONS")}
        super().__init__([program], env={"HOME": os.getcwd(), **sanitizers, **settings},
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=stderr, errors="replace",
                         start_new_session=True)      # an orphaned process group gets SIGHUP if a member is stopped
        self.name = name
        self.may_exit = Path("crash").exists()
        spawn(self._read, ledger)

    def _read(self, ledger: Timeline) -> None:
        for line in self.stdout:
            if match := re.match(r"(\d+\.\d+) (\w+) (.*)", line):
                ledger.write(match[2], match[3], self.name, float(match[1]))
            else:
                ledger.write("stderr", line.rstrip(), self.name)

    def tell(self, command: str) -> None:
        print(command, file=self.stdin, flush=True)

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        self.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.pid, os.WSTOPPED)
        yield
        self.send_signal(signal.SIGCONT)

    def stop(self) -> None:
        self.may_exit = True
        self.tell("stop")
        assert self.wait(judge.LATENCY_S) == 0

    def kill(self) -> None:
        self.may_exit = True
        super().kill()
        self.wait()


class Cell:
    """The scripts of incidents.py act through this object. The stream of work flows while they call wait() or until()."""

    def __init__(self, subject: Subject, incident: Incident, stack: contextlib.ExitStack) -> None:
        self.subject = subject
        self.stack = stack
        self.name = f"orders{time.monotonic_ns()}"      # of its queue or topic. The incident's name would pass for a cause in the log
        self.ledger = Timeline(Path("ledger"))
        self.is_flowing = False
        self.settings = {"WORKERS": "16", "TIMEOUT_S": "300", "BATCH": "10", **subject.settings, **incident.settings}
        self.row = incident
        self._kinds = itertools.cycle(incident.stream or subject.stream)
        self._keys = itertools.cycle(range(KEYS))
        self._numbers = itertools.count()
        self._workers: list[Worker] = []
        self.settings = {**subject.open(self), **self.settings}
        self.worker = self.start_worker()

    def start_worker(self, **settings: str) -> Worker:
        worker = self.subject.start_worker(f"p{len(self._workers) + 1}", {**self.settings, **settings}, self.ledger)
        self._workers.append(worker)
        self.stack.callback(worker.kill)
        self.require(f"{worker.name} to start", lambda: self.ledger.texts("ready", who=worker.name))
        return worker

    def send(self, kind: str, key: str = "") -> str:
        item = f"item-{kind}-{next(self._numbers)}"
        if kind == "keyed":
            key = key or f"key-{next(self._keys)}"
        self.ledger.write("sent", item)
        self.subject.send(self, item, key)
        return item

    def until(self, condition: Callable[[], object], seconds: float) -> bool:
        """Send an item each second until the condition is true. Return False if the time runs out."""
        end = time.monotonic() + seconds
        while not condition():
            if time.monotonic() >= end:
                return False
            if self.is_flowing:
                self.send(next(self._kinds))
            time.sleep(1)
            for item in self.subject.take_dead_letters():
                self.ledger.write("dead", item)
            for worker in self._workers:
                is_alive = worker.poll() is None
                assert is_alive or worker.may_exit, f"{worker.name} exited with status {worker.returncode}: {self.ledger.texts('stderr', 'warning')[-5:]}"
        return True

    def wait(self, seconds: float = INCIDENT_S) -> None:
        self.until(lambda: False, seconds)

    def require(self, what: str, condition: Callable[[], object]) -> None:
        """Wait for something without which the cell would test nothing."""
        assert self.until(condition, SETUP_S), f"timed out while waiting for {what}"

    def check(self, rule: int, holds: object, otherwise: str) -> None:
        if not holds:
            self.ledger.write("broken", f"{rule} {otherwise}")

    @contextlib.contextmanager
    def incident(self) -> Iterator[None]:
        """Mark the incident in the ledger. Undo it after the block, so that no health sample of the recovery falls into it."""
        self.ledger.write("incident")
        yield
        self.ledger.write("over")

    @contextlib.contextmanager
    def no_stream(self) -> Iterator[None]:
        was_flowing = self.is_flowing
        self.is_flowing = False
        yield
        self.is_flowing = was_flowing

    @contextlib.contextmanager
    def flag(self, name: str) -> Iterator[None]:
        """Create one of the files that work.c looks for."""
        Path(name).touch()
        yield
        Path(name).unlink()

    @contextlib.contextmanager
    def holding(self, count: int, key: str = "") -> Iterator[set[str]]:
        """Start items whose handlers run until the end of the block."""
        with self.flag("hold"):
            with self.no_stream():
                self.require("earlier work to finish", self.is_drained)
                items = {self.send("held", key) for _ in range(count)}
                self.require("the held items to start", lambda: items <= set(self.ledger.texts("begin")))
            yield items

    def is_drained(self) -> bool:
        return set(self.ledger.texts("sent")) <= set(self.ledger.texts("end", "dead", "refused", "duplicate", "forgotten"))

    def run(self) -> list[tuple[int, str]]:
        expected = self.row.expected
        backoff_s = expected.backoff_s + (0 if expected.is_quiet else self.subject.backoff_s)
        self.send("short")
        self.require("the first item", lambda: self.ledger.texts("end"))
        self.require("a passed health check", lambda: self.ledger.texts("healthy", "unhealthy")[-1:] == ["-"])
        self.ledger.write("steady")
        self.is_flowing = True
        self.wait(WARM_UP_S / 2)
        early = set(self.ledger.texts("accepted"))
        self.wait(WARM_UP_S / 2)
        self.require("each kind of item to finish without an incident", lambda: early <= set(self.ledger.texts("end", "dead")))
        self.row.script(self)
        self.wait(judge.RECOVERY_S + backoff_s + WATCH_S)
        self.is_flowing = False
        self.wait(1)
        self.until(self.is_drained, judge.LATENCY_S)
        self.ledger.write("done")
        cause = self.subject.causes.get(self.row.name, expected.cause)
        expected = dataclasses.replace(expected, cause=cause, culprit=self.subject.culprit, backoff_s=backoff_s,
                                       has_schedule="jobs" in self.subject.traits and not self.subject.listing)
        return judge.violations(self.ledger.read(), expected)
