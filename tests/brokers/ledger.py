"""The ledger of the broker test: one file to which scenario.py and all consumers (handler.c) append lines. rules.py judges it.

The order of the lines is the order of the events, so no rule needs a clock. A line is `EVENT WHO RECORD...`. WHO is a process, a
call of the handler as in `p2.17`, or `-`. Records are numbered from 0, and record N belongs to partition N modulo the number of partitions.

    sent - RECORD...        the records are being sent
    started PROCESS         it is being started
    stopped PROCESS         it has exited after SIGTERM
    killed PROCESS          it is being killed, and its handlers no longer return
    outage -                a broker is being stopped or killed
    recovered -             the processes have recovered from that
    committed - RECORD...   the first record of each partition that the broker has no commit for
    fault NAME              this step of the scenario has happened, and work must resume

    retry CALL              a consumer's next call is not the first attempt since it got the record
    begin CALL RECORD...    the handler has got these records
    end CALL RECORD...      it returns, and has handled these. Its other records have failed
    late CALL               it has ended so near its timeout that the engine may count it as failed
    held CALL               it waits to be killed
    dead CALL RECORD...     the records have arrived as dead letters
"""
from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple


class Entry(NamedTuple):
    line: int
    event: str
    who: str
    records: list[int]

    @property
    def process(self) -> str:
        return self.who.partition(".")[0]


def parse(lines: Iterable[str], first_line: int = 1) -> list[Entry]:
    rows = enumerate(map(str.split, lines), first_line)
    return [Entry(line, event, who, list(map(int, records))) for line, (event, who, *records) in rows]


def records_of(entries: list[Entry], *events: str) -> set[int]:
    return {record for entry in entries if entry.event in events for record in entry.records}


class Ledger:
    def __init__(self, path: Path) -> None:
        path.touch()
        self._path = path
        self._entries: list[Entry] = []
        self._offset = 0

    def write(self, event: str, who: str = "-", records: Iterable[int] = ()) -> None:
        with self._path.open("ab", buffering=0) as file:
            file.write(" ".join([event, who, *map(str, records)]).encode() + b"\n")

    def read(self) -> list[Entry]:
        """Return all entries so far. Only the new lines are parsed."""
        with self._path.open("rb") as file:
            file.seek(self._offset)
            complete, newline, _incomplete = file.read().rpartition(b"\n")
        self._offset += len(complete + newline)
        self._entries += parse(complete.decode().splitlines(), len(self._entries) + 1)
        return self._entries
