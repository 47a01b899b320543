"""The four rules of the drill, as functions of a cell's ledger (timeline.py). judge_test.py breaks each of them.

1. Nothing is lost that was accepted and that the server still has, and only work repeats whose end the server does not have.
2. If due work cannot go on, the health check fails within 75 seconds, stays so, and names the cause, as does a log line.
3. Within a minute of the incident's end, apart from a job's own backoff, work runs at its full rate and health returns.
4. Nothing raises a false alarm."""
from __future__ import annotations

import math
import re
from collections.abc import Iterator
from dataclasses import dataclass

from timeline import Entry

ALARM_S = 75
RECOVERY_S = 60
LATENCY_S = 20      # at the full rate, an item finishes this soon after it was sent
COMMIT_S = 15       # the server has an item's end after this time
MOST_RUNS = 3       # an end can get lost when an incident begins, and again when it ends
SAMPLE_GAP_S = 15


@dataclass(frozen=True)
class Expected:
    """Without `cause` and `is_quiet`, the health check may pass or fail during the incident."""

    cause: str = ""             # work cannot go on, and a warning must match this pattern
    culprit: str = ""           # the health check must match the cause or this pattern, which names the part that fails
    is_quiet: bool = False      # the health check must always pass
    keeps_pace: bool = False    # work must run at its full rate throughout
    may_repeat: bool = False    # the server may miss the ends of items
    backoff_s: int = 0          # the work's own backoff, which is added to the time for recovery
    has_schedule: bool = False


def some(items: list[str]) -> str:
    return items[0] if len(items) == 1 else f"{items[0]} and {len(items) - 1} more"


class Judge:
    def __init__(self, entries: list[Entry], expected: Expected) -> None:
        self.entries = entries
        self.expected = expected
        self.steady, self.began, self.over, self.done = (self.find(event)[0].time for event in ("steady", "incident", "over", "done"))
        self.recovered = self.over + RECOVERY_S + expected.backoff_s
        self.finished = {entry.text: entry.time for entry in reversed(self.find("end", "dead"))}
        forgotten = {entry.text for entry in self.find("forgotten")}
        self.owed = [entry for entry in self.find("accepted") if entry.text not in forgotten]
        self.unfinished = [entry.text for entry in self.owed if entry.text not in self.finished]
        self.is_stalled = not self.owed or self.owed[-1].text not in self.finished

    def find(self, *events: str, start: float = 0, end: float = math.inf) -> list[Entry]:
        return [entry for entry in self.entries if entry.event in events and start <= entry.time < end]

    def check_samples(self, start: float, end: float) -> Iterator[str]:
        times = [start, *(entry.time for entry in self.find("healthy", "unhealthy", start=start, end=end)), end]
        gap = max(times[i + 1] - times[i] for i in range(len(times) - 1))
        if gap > SAMPLE_GAP_S:
            yield f"the health check did not return for {gap:.0f} s"

    def nothing_is_lost(self) -> Iterator[str]:
        if self.unfinished and not self.is_stalled:
            yield f"{some(self.unfinished)} never finished, although later work did"
        ends: dict[str, list[float]] = {}
        for entry in self.find("end", "dead"):
            ends.setdefault(entry.text, []).append(entry.time)
        repeated = [item for item, times in ends.items() if not all(map(self.is_in_doubt, times[:-1]))]
        if repeated:
            yield f"{some(repeated)} finished again, although the server had the end"
        looping = [item for item, times in ends.items() if len(times) > MOST_RUNS]
        if looping:
            yield f"{some(looping)} finished up to {max(map(len, ends.values()))} times"

    def is_in_doubt(self, end: float) -> bool:
        return self.expected.may_repeat and self.began - COMMIT_S <= end < self.recovered

    def alarm_is_raised(self) -> Iterator[str]:
        cause = self.expected.cause
        if not cause:
            return
        due = self.began + ALARM_S
        assert self.over > due + SAMPLE_GAP_S, "the incident is too short for rule 2"
        yield from self.check_samples(due, self.over)
        passed = self.find("healthy", start=due, end=self.over)
        failed = self.find("unhealthy", start=due, end=self.over)
        if passed:
            yield f"{len(passed)} of {len(passed + failed)} health checks passed after {ALARM_S} s of the incident"
        named = "|".join(filter(None, (cause, self.expected.culprit)))
        vague = [entry.text for entry in failed if not re.search(named, entry.text, re.I)]
        if vague:
            yield f"the health check does not match /{named}/: {vague[0]}"
        if not any(re.search(cause, entry.text, re.I) for entry in self.find("warning", start=self.began, end=self.over)):
            yield f"no warning in the log matches /{cause}/"

    def work_resumes(self) -> Iterator[str]:
        due = self.steady if self.expected.keeps_pace else self.recovered
        if self.is_stalled:
            yield f"work has not resumed after {self.done - self.over:.0f} s, and {len(self.unfinished)} items wait"
        late = [entry.text for entry in self.owed if self.finished.get(entry.text, 0) > max(due, entry.time + LATENCY_S)]
        if late:
            yield f"{some(late)} finished late, the first at {self.finished[late[0]] - self.over:+.0f} s from the incident's end"
        accepted = {entry.text for entry in self.find("accepted")}
        refused = [entry.text for entry in self.find("sent", start=due) if entry.text not in accepted]
        if refused:
            yield f"the queue did not accept {some(refused)}"
        if self.expected.has_schedule and not self.find("tick", start=self.over):
            yield "the schedule has not run since the incident"
        yield from self.check_samples(self.recovered, self.done)
        alarms = self.find("unhealthy", start=self.recovered, end=self.done)
        if alarms and not self.expected.is_quiet:
            yield f"the health check fails {alarms[-1].time - self.over:.0f} s after the incident: {alarms[-1].text}"

    def no_false_alarm(self) -> Iterator[str]:
        end = self.done if self.expected.is_quiet else self.began
        yield from self.check_samples(self.steady, end)
        alarms = self.find("unhealthy", start=self.steady, end=end)
        if alarms:
            yield f"{len(alarms)} false alarms, the first at {alarms[0].time:.0f} s: {alarms[0].text}"


def violations(entries: list[Entry], expected: Expected) -> list[tuple[int, str]]:
    """Return the number of each rule that is broken, and how."""
    judge = Judge(entries, expected)
    rules = (judge.nothing_is_lost, judge.alarm_is_raised, judge.work_resumes, judge.no_false_alarm)
    found = [(number, text) for number, rule in enumerate(rules, 1) for text in rule()]
    for entry in judge.find("broken"):
        rule_number, text = entry.text.split(" ", 1)
        found.append((int(rule_number), text))
    return sorted(found)
