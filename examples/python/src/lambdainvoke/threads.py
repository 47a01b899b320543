"""Makes the threads that a handler starts its strands, and its waits for locks and threads virtual. Events, conditions, queues and
futures all wait for a lock."""

from __future__ import annotations

import _thread
import copy
import queue
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable
from weakref import WeakKeyDictionary, WeakSet

from . import hooks, redirects
from .activity import TimedOut, current, running, scheduled
from .frames import find_caller, is_debugger_waiting
from .strands import NEVER, Strand, ThreadStrand, to_ns

__tracebackhide__ = True
_threading: Any = threading
_WAITING_MODULES = ("threading", "queue")
# The durable execution SDK waits a moment for more checkpoints. That takes no virtual time, like the request that follows it.
_BATCHER = "_collect_checkpoint_batch"

_strands: WeakKeyDictionary[threading.Thread, ThreadStrand] = WeakKeyDictionary()


def has_foreign_threads() -> bool:
    """Whether a thread runs that is neither the test's nor a strand."""
    own = (threading.current_thread(), threading.main_thread())
    return any(
        thread not in own and (thread not in _strands or _strands[thread].is_free) for thread in threading.enumerate()
    )


# ---- locks


def _is_batching() -> bool:
    frame = find_caller(sys._getframe(2), _WAITING_MODULES)
    return frame is not None and frame.f_code.co_name == _BATCHER


def _redirect_lock(kind: type, is_free: Callable[[Any], bool]) -> None:
    def acquire(lock: object, blocking: bool = True, timeout: float = -1) -> object:
        strand = scheduled()
        if strand is None or not blocking or (timeout <= 0 and timeout != -1):
            return real_acquire(lock, blocking, timeout)
        ns = to_ns(None if timeout == -1 else timeout)
        if ns == 0 or (ns != NEVER and _is_batching()):  # rounding may leave a rest of less than a nanosecond
            strand.skipped_ns += ns + 1
            ns = 0
        while not real_acquire(lock, False):
            if strand.is_free or is_debugger_waiting(sys._getframe().f_back):
                return real_acquire(lock, blocking, timeout)
            if not strand.wait(lambda: is_free(lock), ns) and not strand.is_free:
                return False
        return True

    real_acquire = redirects.add(kind, "acquire", acquire, is_lock=True)
    redirects.add(kind, "__enter__", acquire, is_lock=sys.version_info < (3, 15))  # later, it takes no arguments
    if hasattr(kind, "_acquire_restore"):

        def restore(lock: object, state: object) -> None:
            """Condition.wait ends with this."""
            strand = scheduled()
            if strand is not None and not strand.is_dead and not is_free(lock):
                strand.wait(lambda: is_free(lock))
            real_restore(lock, state)

        real_restore = redirects.add(kind, "_acquire_restore", restore)


_redirect_lock(_thread.LockType, lambda lock: not lock.locked())
_redirect_lock(_thread.RLock, lambda lock: repr(lock).startswith("<unlocked"))  # it has locked() only since Python 3.14


# ---- threads


def _start(start: Callable[..., object], bootstrap: Any, *args: object, **keywords: object) -> object:
    """This is below Thread.start, which tests and tracing libraries replace themselves."""
    parent, thread = current(), getattr(bootstrap, "__self__", None)
    if parent is None or not isinstance(thread, threading.Thread):
        return start(bootstrap, *args, **keywords)
    if parent.is_dead:
        _threading._limbo.pop(thread, None)
        raise TimedOut
    if parent.is_free:
        return start(lambda: _run_free(Strand(parent.activity), bootstrap), *args, **keywords)
    strand = _strands[thread] = ThreadStrand(parent.activity, thread)
    _make_wait_for_its_turn(thread, strand)
    # The caller may hold a lock of the whole process, so it keeps its turn until the thread has started.
    running.strand = None
    try:
        handle = start(lambda: strand.run(bootstrap), *args, **keywords)
        vars(thread)["_started"].wait()
    except Exception:
        strand.group.remove(strand)
        raise
    finally:
        running.strand = parent
    return handle


def _make_wait_for_its_turn(thread: threading.Thread, strand: ThreadStrand) -> None:
    run = thread.run

    def run_in_turn() -> None:
        del vars(thread)["run"]
        try:
            strand.begin()
            run()
        except TimedOut:
            pass

    vars(thread)["run"] = run_in_turn


def _run_free(strand: Strand, work: Callable[..., object], /, *args: object, **keywords: object) -> object:
    outer, running.strand = running.strand, strand
    try:
        return work(*args, **keywords)
    finally:
        running.strand = outer


def _join(join: Callable[..., None], thread: threading.Thread, timeout: float | None = None) -> None:
    """A strand has ended a moment before its thread, so that moment is waited for in real time."""
    waiter = scheduled()
    if waiter is None or thread.ident is None or thread is threading.current_thread():
        return join(thread, timeout)
    strand = _strands.get(thread)

    def has_ended() -> bool:
        return strand.is_done if strand is not None else not thread.is_alive()

    if not has_ended() and not waiter.wait(has_ended, to_ns(timeout)) and not waiter.is_free:
        return None
    running.strand = None
    try:
        return join(thread, None if has_ended() else timeout)
    finally:
        running.strand = waiter


# ---- thread pools

_copies: WeakSet[ThreadPoolExecutor] = WeakSet()
_released: WeakKeyDictionary[ThreadPoolExecutor, WeakSet[threading.Thread]] = WeakKeyDictionary()  # by the original


class Pools:
    """An execution environment uses a copy of each thread pool. A pool in a global variable would otherwise have threads that belong
    to another environment, or to none."""

    def __init__(self) -> None:
        self.copies: WeakKeyDictionary[ThreadPoolExecutor, ThreadPoolExecutor] = WeakKeyDictionary()

    def get_copy(self, pool: ThreadPoolExecutor) -> ThreadPoolExecutor:
        if pool not in self.copies:
            own = self.copies[pool] = copy.copy(pool)
            vars(own).update(
                _work_queue=queue.SimpleQueue(),
                _threads=set(),
                _idle_semaphore=threading.Semaphore(0),
                _shutdown_lock=threading.Lock(),
            )
            _copies.add(own)
        return self.copies[pool]

    def shut_down(self, *, cancel: bool) -> None:
        while self.copies:
            pool, own = self.copies.popitem()
            ThreadPoolExecutor.shutdown(own, wait=False, cancel_futures=cancel)
            if not cancel:
                _released.setdefault(pool, WeakSet()).update(own._threads)


def _submit(submit: Callable[..., object], pool: ThreadPoolExecutor, /, *args: object, **keywords: object) -> object:
    strand = current()
    if strand is not None and strand.is_free:
        return submit(pool, _run_free, Strand(strand.activity), *args, **keywords)
    if strand is not None and pool not in _copies and not pool._shutdown:
        pool = strand.activity.environment.pools.get_copy(pool)
    return submit(pool, *args, **keywords)


def _shut_down(shut_down: Callable[..., None], pool: ThreadPoolExecutor, wait: bool = True, **keywords: object) -> None:
    shut_down(pool, wait, **keywords)
    strand = scheduled()
    own = strand.activity.environment.pools.copies.get(pool) if strand is not None else None
    if own is not None:
        shut_down(own, wait, **keywords)
    if wait:
        for thread in list(_released.pop(pool, ())):
            thread.join()


def install() -> None:
    is_new = hasattr(threading, "_start_joinable_thread")  # since Python 3.13
    hooks.wrap(threading, "_start_joinable_thread" if is_new else "_start_new_thread", _start)
    hooks.wrap(threading.Thread, "join", _join)
    hooks.wrap(ThreadPoolExecutor, "submit", _submit)
    hooks.wrap(ThreadPoolExecutor, "shutdown", _shut_down)
