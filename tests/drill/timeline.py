"""The ledger of one cell, which judge.py reads. Unlike that of the broker test, it has times, health samples and the log.

A line is `SECONDS WHO EVENT TEXT`. WHO is a process such as `p1`, or `-` for the drill. These events have an item as their text:

    sent                            it is being sent
    accepted, refused, duplicate    the result of that. A duplicate's unique key was taken
    forgotten                       the server may have lost it
    begin                           a handler has got it
    attempt ITEM N                  a service's handler gets it, and this is not the first attempt
    end, failed, cancelled          the handler returns
    dead                            it has arrived as a dead letter

The other events are:

    ready                           the process has started
    steady, incident, over, done    the first item has finished; the incident begins; it has ended; the cell ends
    healthy, unhealthy REASON       the result of both health checks, once a second
    warning TEXT, info TEXT         a line of the log
    stderr TEXT                     any other output
    tick                            the schedule has run
    delayed                         a sync waits for the slow disk
    broken RULE TEXT                a check of the incident's own has failed
"""
from __future__ import annotations

import threading
import time
from pathlib import Path
from typing import NamedTuple


class Entry(NamedTuple):
    time: float
    who: str
    event: str
    text: str


class Timeline:
    def __init__(self, path: Path) -> None:
        self._file = path.open("w", buffering=1)
        self._start = time.monotonic()
        self._entries: list[Entry] = []
        self._lock = threading.Lock()

    def now(self) -> float:
        return time.monotonic() - self._start

    def write(self, event: str, text: str = "-", who: str = "-", monotonic: float | None = None) -> None:
        entry = Entry((monotonic or time.monotonic()) - self._start, who, event, text)
        with self._lock:
            self._entries.append(entry)
            self._file.write(f"{entry.time:.3f} {who} {event} {text}\n")

    def read(self) -> list[Entry]:
        with self._lock:
            return sorted(self._entries, key=lambda entry: entry.time)

    def texts(self, *events: str, who: str | None = None) -> list[str]:
        return [entry.text for entry in self.read() if entry.event in events and who in (None, entry.who)]
