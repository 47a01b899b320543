"""Handlers that are `async def`: what they await by asyncio comes due on the engine's virtual clock."""

from __future__ import annotations

import asyncio
import contextvars
import heapq
import itertools
import selectors
from typing import Any, Awaitable, Callable

from .activity import Strand, current, running
from .clock import CountingLoop, real

REAL_WAIT_S = 10.0  # so long a file or a server may hold the virtual clock


def _run_in_environment(callback: Callable[..., Any], *args: Any) -> None:
    """The tasks of several functions take turns on one loop."""
    strand = current()
    if strand is None:
        callback(*args)
    else:
        with strand.activity.environment:
            callback(*args)


class Loop(CountingLoop):
    """An event loop whose time is that of the engine. It runs only while the engine lets it: see work()."""

    def __init__(self, now_ns: Callable[[], int]) -> None:
        self._now_ns = now_ns
        self._timers: list[tuple[float, int, asyncio.TimerHandle]] = []
        self._numbers = itertools.count()
        self._handlers: dict[asyncio.Future[Any], tuple[Callable[[], bool], Callable[[], None]]] = {}
        super().__init__(selectors.DefaultSelector())

    def time(self) -> float:
        return self._now_ns() / 1e9

    def call_at(self, when: float, callback: Any, *args: Any, context: Any = None) -> asyncio.TimerHandle:  # type: ignore[override]
        handle = asyncio.TimerHandle(when, _run_in_environment, (callback, *args), self, context)
        heapq.heappush(self._timers, (when, next(self._numbers), handle))
        return handle

    def call_soon(self, callback: Any, *args: Any, context: Any = None) -> asyncio.Handle:  # type: ignore[override]
        return super().call_soon(_run_in_environment, callback, *args, context=context)

    def next_ns(self) -> int | None:
        """When the next timer is due."""
        while self._timers and self._timers[0][2].cancelled():
            heapq.heappop(self._timers)
        return int(self._timers[0][0] * 1e9 + 0.5) if self._timers else None

    def start(
        self,
        work: Awaitable[Any],
        strand: Strand,
        is_cancelled: Callable[[], bool],
        let_go: Callable[[], None],
        done: Callable[[asyncio.Future[Any]], None],
    ) -> None:
        """Run a handler's coroutine. `let_go` is called when it waits for time alone, and `done` at its end."""
        token = running.set(strand)  # the task takes a copy of what is set
        task = asyncio.ensure_future(work, loop=self)
        running.reset(token)
        self._handlers[task] = (is_cancelled, let_go)

        def ended(future: asyncio.Future[Any]) -> None:
            del self._handlers[future]
            done(future)

        task.add_done_callback(ended, context=contextvars.Context())  # outside of the handler

    def work(self) -> bool:
        """Run what can run now, and wait for what is not a matter of this clock. False: there was nothing."""
        for task, (is_cancelled, _) in list(self._handlers.items()):
            if is_cancelled():
                task.cancel()
        now, until, did = self._now_ns(), real["monotonic"]() + REAL_WAIT_S, False
        while True:
            due = self.next_ns()
            if due is not None and due <= now:
                self._ready.append(heapq.heappop(self._timers)[2])  # type: ignore[attr-defined]
                continue
            if not self._ready:  # type: ignore[attr-defined]
                if not self._handlers or not self.waits_outside() or real["monotonic"]() > until:
                    break
                real["sleep"](0.0005)
            did = True
            self._turn()
        for _, let_go in self._handlers.values():
            let_go()
        return did

    def _turn(self) -> None:
        self.call_soon(self.stop)
        self.run_forever()

    def end(self) -> None:
        """Nobody waits for the handlers that are left."""
        for _ in range(100):
            for task in self._handlers:
                task.cancel()
            if not self._handlers:
                break
            self._turn()
        self.close()
