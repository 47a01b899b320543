"""The rules that a ledger (ledger.py) must keep. They know nothing about brokers or about the scenario that wrote it.

Each rule takes the entries and the promises of the source, and yields a sentence for each violation. To add a rule, list it in RULES and
give rules_test.py a ledger that breaks it."""
from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterator
from typing import Literal, NamedTuple

from ledger import Entry, records_of

ANYTHING = ("anything",)


class Promises(NamedTuple):
    partitions: int
    # When the records of a partition are in order. "alone" means until a second process starts.
    order: Literal["always", "alone", "never"]
    # Whether all processes get records. Otherwise one does, and the others stand by.
    shares_work: bool
    # How many of the records that a process has last handled in a partition may still await their acknowledgement. None: all that
    # no `committed` line covers.
    in_flight: int | None
    # The events of the ledger after which those records may run again, or ANYTHING.
    repeats_after: tuple[str, ...]


def unfinished(entries: list[Entry]) -> set[int]:
    return records_of(entries, "sent") - records_of(entries, "end", "dead")


def late_calls(entries: list[Entry]) -> set[str]:
    return {entry.who for entry in entries if entry.event == "late"}


def nothing_is_lost(entries: list[Entry], _: Promises) -> Iterator[str]:
    for record in sorted(unfinished(entries)):
        yield f"record {record} was neither handled nor a dead letter"


def nothing_is_invented(entries: list[Entry], _: Promises) -> Iterator[str]:
    for record in sorted(records_of(entries, "begin", "dead") - records_of(entries, "sent")):
        yield f"record {record} was never sent"


def dead_letters_have_failed(entries: list[Entry], _: Promises) -> Iterator[str]:
    late = late_calls(entries)
    handled = {entry.who: entry.records for entry in entries if entry.event == "end" and entry.who not in late}
    failed: set[int] = set()
    for entry in entries:
        if entry.event == "begin":
            failed |= set(entry.records).difference(handled.get(entry.who, ()))
    for record in sorted(records_of(entries, "dead") - failed):
        yield f"record {record} is a dead letter, but has never failed"


def _ordered_part(entries: list[Entry], promises: Promises) -> list[Entry]:
    if promises.order == "never":
        return []
    starts = [index for index, entry in enumerate(entries) if entry.event == "started"]
    if promises.order == "alone" and len(starts) > 1:
        return entries[:starts[1]]
    return entries


def order_holds(entries: list[Entry], promises: Promises) -> Iterator[str]:
    """A record begins only after its predecessor was handled, or behind it in one batch. Dead letters arrive late, so they are left out."""
    dead = records_of(entries, "dead")
    handled: set[int] = set()
    for entry in _ordered_part(entries, promises):
        if entry.event == "end":
            handled.update(entry.records)
        if entry.event != "begin":
            continue
        for index, record in enumerate(entry.records):
            previous = record - promises.partitions
            while previous in dead:
                previous -= promises.partitions
            has_come = previous < 0 or previous in handled or previous in entry.records[:index]
            if not has_come or previous in entry.records[index:]:
                yield f"line {entry.line}: record {record} overtakes record {previous}"


def _calls_in_outages(entries: list[Entry], promises: Promises) -> set[str]:
    """Return the calls that ran at some time between an outage and its recovery, if an outage can take their records away."""
    if "outage" not in promises.repeats_after:
        return set()
    running: set[str] = set()
    calls: set[str] = set()
    is_outage = False
    for entry in entries:
        if entry.event in ("outage", "recovered"):
            is_outage = entry.event == "outage"
        elif entry.event == "begin":
            running.add(entry.who)
        elif entry.event == "end":
            running.remove(entry.who)
        if is_outage:
            calls |= running
    return calls


def batches_do_not_overlap(entries: list[Entry], promises: Promises) -> Iterator[str]:
    """A partition runs one batch at a time, even after a timeout. In an outage, a broker may give it to another process without waiting."""
    cut_off = _calls_in_outages(entries, promises)
    killed: set[str] = set()
    running: dict[str, Entry] = {}
    for entry in _ordered_part(entries, promises):
        if entry.event == "end":
            del running[entry.who]
        elif entry.event == "killed":
            killed.add(entry.process)
        elif entry.event == "begin":
            partitions = {record % promises.partitions for record in entry.records}
            for other in running.values():
                was_taken_over = other.process != entry.process and (other.who in cut_off or other.process in killed)
                if not was_taken_over and any(record % promises.partitions in partitions for record in other.records):
                    yield f"line {entry.line}: {entry.who} begins while {other.who} still runs in the same partition"
            running[entry.who] = entry


class _InFlight:
    """The handled records whose acknowledgement may not have arrived yet, by process and partition."""

    def __init__(self, promises: Promises) -> None:
        self._partitions = promises.partitions
        self._records: dict[tuple[str, int], deque[int]] = defaultdict(lambda: deque(maxlen=promises.in_flight))

    def update(self, entry: Entry) -> None:
        if entry.event == "end":
            for record in entry.records:
                self._records[entry.process, record % self._partitions].append(record)
        elif entry.event == "committed":
            for (_, partition), records in self._records.items():
                while records and records[0] < entry.records[partition]:
                    records.popleft()
        elif entry.event in ("stopped", "killed"):
            for partition in range(self._partitions):
                self._records.pop((entry.process, partition), None)

    def hit_by(self, entry: Entry) -> Iterator[int]:
        for (process, _), records in self._records.items():
            if entry.event == "outage" or entry.process == process:
                yield from records


def only_records_in_flight_repeat(entries: list[Entry], promises: Promises) -> Iterator[str]:
    """A handled record runs again only if a kill or an outage found it in flight. Joins and clean stops therefore repeat nothing."""
    if promises.repeats_after == ANYTHING:
        return
    uncertain = late_calls(entries) | _calls_in_outages(entries, promises)
    in_flight = _InFlight(promises)
    final: dict[int, Entry] = {}      # the records that must not run again, with the end of their call
    for entry in entries:
        is_success = entry.event == "end" and entry.who not in uncertain
        if entry.event == "begin" or is_success:
            for record in entry.records:
                if first := final.pop(record, None):
                    yield f"line {entry.line}: {entry.who} repeats record {record}, which {first.who} has handled in line {first.line}"
        if is_success:
            final.update(dict.fromkeys(entry.records, entry))
        if entry.event in promises.repeats_after:
            for record in in_flight.hit_by(entry):
                final.pop(record, None)
        in_flight.update(entry)


def work_resumes(entries: list[Entry], promises: Promises) -> Iterator[str]:
    """Between a fault and the next, each partition handles a record that was sent after the fault. So does each process, if they share the work."""
    faults = [index for index, entry in enumerate(entries) if entry.event == "fault"]
    for begin, end in zip(faults, [*faults[1:], len(entries)], strict=False):
        since = entries[begin:end]
        fresh = records_of(since, "sent")
        when = f"after the step '{since[0].who}' in line {since[0].line}"
        partitions = {record % promises.partitions for record in fresh & records_of(since, "end")}
        for partition in sorted(set(range(promises.partitions)) - partitions):
            yield f"partition {partition} has handled no new record {when}"
        if promises.shares_work:
            busy = {entry.process for entry in since if entry.event == "end" and fresh.intersection(entry.records)}
            for process in sorted(_live_processes(entries[:begin]) - busy):
                yield f"process {process} has handled no new record {when}"


def _live_processes(entries: list[Entry]) -> set[str]:
    started = {entry.who for entry in entries if entry.event == "started"}
    return started - {entry.who for entry in entries if entry.event in ("stopped", "killed")}


RULES = [nothing_is_lost, nothing_is_invented, dead_letters_have_failed, order_holds, batches_do_not_overlap, only_records_in_flight_repeat,
         work_resumes]


def check(entries: list[Entry], promises: Promises) -> dict[str, list[str]]:
    """Return the violations of each rule that is broken, by the rule's name."""
    results = {rule.__name__: list(rule(entries, promises)) for rule in RULES}
    return {name: violations for name, violations in results.items() if violations}
