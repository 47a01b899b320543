"""Resumes the runs of an engine's handlers in the order of virtual time. executor.py adds the runs, and the engine calls work() whenever
its clock has moved."""

from __future__ import annotations

import heapq
import itertools
from collections import deque
from typing import TYPE_CHECKING, Callable

from . import threads
from .clock import real_seconds, real_sleep
from .connections import Connections
from .strands import NEVER, PATIENCE_S

if TYPE_CHECKING:
    from .environment import Environment
    from .executor import Invocation

__tracebackhide__ = True
GRACE_S = 2.0  # how long the timed waits of a run may take in real time, for a thread of the test


class Scheduler:
    def __init__(self, now_ns: Callable[[], int]) -> None:
        self.environments: dict[Environment, None] = {}  # those that have not been closed
        self._retired: deque[Environment] = deque()  # to be closed
        self._now_ns = now_ns
        self._new: deque[Invocation] = deque()  # these hold the clock
        self._timers: list[tuple[int, int, Invocation]] = []
        self._wake_ns: dict[Invocation, int] = {}  # of each suspended run. Its other timers are obsolete
        self._watched: dict[Invocation, None] = {}  # those that wait for more than time
        self.crashed: list[Environment] = []  # they are closed with the engine
        self._numbers = itertools.count()

    def add(self, invocation: Invocation) -> None:
        """The run is pending, and holds the engine's clock until work() has looked at it."""
        self._new.append(invocation)

    def retire(self, environment: Environment) -> None:
        if environment.strands.has_crashed:
            return
        if environment.strands.members or environment.loops.list_open() or environment.connections:
            self._retired.append(environment)
        else:
            self.environments.pop(environment, None)

    def next_ns(self) -> int | None:
        """When the next run is due."""
        while self._timers and self._wake_ns.get(self._timers[0][2]) != self._timers[0][0]:
            heapq.heappop(self._timers)
        return self._timers[0][0] if self._timers else None

    def may_hold_locks(self) -> bool:
        """Whether a run that does not have the turn may hold a lock in a database."""
        return bool((self._new or self._wake_ns or self.crashed) and Connections.of_the_process())

    def list_suspended(self) -> list[Invocation]:
        """Those with connections come first."""
        return sorted([*self._new, *self._wake_ns], key=lambda invocation: not invocation.environment.connections)

    def find_next_wake_ns(self) -> int | None:
        """When the next suspended run goes on by itself. One that is blocked too counts only if there is no other, as it may have got
        its lock meanwhile. None: they all wait for something else than time."""
        wakes = [
            (one.is_blocked, one.environment.strands.next_wake_ns() if one.frame else self._now_ns())
            for one in self.list_suspended()
        ]
        return min((wake for wake in wakes if wake[1] != NEVER), default=(False, None))[1]

    def work(self) -> bool:
        """Run everything that can run at this time. False: there was nothing."""
        has_worked = False
        while self._step_new() or self._step_due() or self._step_ready():
            has_worked = True
        while self._retired:
            self._retired.popleft().close()
        return has_worked or self._wait_for_the_test()

    def _step_new(self) -> bool:
        if not self._new:
            return False
        invocation = self._new.popleft()
        invocation.let_clock_go()
        self._step(invocation)
        return True

    def _step_due(self) -> bool:
        due_ns = self.next_ns()
        if due_ns is None or due_ns > self._now_ns():
            return False
        self._step(heapq.heappop(self._timers)[2])
        return True

    def _step_ready(self) -> bool:
        has_stepped = False
        for invocation in list(self._watched):
            if invocation.environment.strands.find_ready():
                has_stepped = True
                self._step(invocation)
        return has_stepped

    def _step(self, invocation: Invocation) -> None:
        self._wake_ns.pop(invocation, None)
        self._watched.pop(invocation, None)
        if invocation.step():
            return
        strands = invocation.environment.strands
        wake_ns = self._wake_ns[invocation] = min(strands.next_wake_ns(), invocation.activity.deadline_ns)
        heapq.heappush(self._timers, (wake_ns, next(self._numbers), invocation))
        if len(strands.members) > 1 or any(strand.condition for strand in strands.parked):
            self._watched[invocation] = None

    def _wait_for_the_test(self) -> bool:
        """Before a wait for a lock times out, a thread of the test gets some real time to end it. True: it has done so."""
        due_ns = self.next_ns()
        if due_ns is None:
            return False
        invocation = self._timers[0][2]
        strands = invocation.environment.strands
        is_at_locks = all(strand.condition and not strand.is_for_the_engine for strand in list(strands.parked))
        would_time_out = due_ns == invocation.activity.deadline_ns
        may_share_locks = not invocation.environment.is_strict or would_time_out
        left_s = (
            min((PATIENCE_S if would_time_out else GRACE_S), invocation.environment.timeout_ns / 1e9)
            - invocation.waited_s
        )
        if not is_at_locks or not may_share_locks or left_s <= 0 or not threads.has_foreign_threads():
            return False
        start_s = real_seconds()
        end_s = start_s + min(left_s, (due_ns - self._now_ns()) / 1e9)
        while not strands.find_ready() and real_seconds() < end_s:
            real_sleep(0.001)
        if strands.find_ready():
            return True
        invocation.waited_s += real_seconds() - start_s
        return False

    def close(self) -> None:
        """End the runs that are left, and all execution environments."""
        while self._new or self._wake_ns:
            (self._new.popleft() if self._new else self._wake_ns.popitem()[0]).time_out()
        self._watched.clear()
        self._timers.clear()
        for environment in list(self.environments):
            environment.close()
