"""Keeps overlapping runs apart in the `threading.local` objects of installed packages. executor.py and environment.py call it.

All runs are on the test's thread, so a run would find the session of a suspended one there, as with Pony ORM. Therefore one run at a time
has the thread's values. An execution environment that begins a run meanwhile gets values of its own, and keeps them.
Only the objects in global variables of modules are found.
"""

from __future__ import annotations

import _thread
import sys
import threading
import weakref
from contextlib import suppress
from types import ModuleType

from .installed import is_in_a_package
from .strands import Strand

_Values = dict[int, dict[str, object]]  # by the id of their object
_searched: set[str] = set()  # the names of modules
_found: dict[int, threading.local] = {}
_holders: weakref.WeakSet[Strand] = weakref.WeakSet()  # the handler that has the thread's values, if any
_before: _Values = {}  # what they were when it was called


def _search() -> None:
    for name in sys.modules.keys() - _searched:
        _searched.add(name)
        module, top = sys.modules.get(name), name.partition(".")[0]
        if type(module) is not ModuleType or top in sys.stdlib_module_names or top == __package__:
            continue
        found = {id(one): one for one in list(vars(module).values()) if issubclass(type(one), threading.local)}
        if found and is_in_a_package(top, vars(module).get("__file__") or ""):
            _found.update(found)


def _get_values(key: int) -> dict[str, object]:
    """A subclass may forward its attributes elsewhere."""
    values: dict[str, object] = threading.local.__getattribute__(_found[key], "__dict__")
    return values


def _make_values() -> _Values:
    """Only a new thread makes Python call a subclass's __init__ again, with its original arguments."""
    made: _Values = {}
    done = _thread.allocate_lock()

    def read() -> None:
        for key in list(_found):
            with suppress(BaseException):  # this object stays shared
                made[key] = _before.get(key, {}) | _get_values(key)
        done.release()

    done.acquire()
    _thread.start_new_thread(read, ())
    done.acquire()
    return made


def _is_held() -> bool:
    """A run that has crashed is not done before its engine closes, so its retry does not get its values."""
    return any(not strand.is_done for strand in _holders)


class ThreadLocals:
    """Those of an execution environment whose handler is imported by name."""

    def __init__(self) -> None:
        self._own: _Values = {}

    def begin_run(self) -> None:
        """Call it outside of the environment."""
        if not _is_held():
            return
        _search()
        if len(self._own) < len(_found):
            self._own = _make_values() | self._own

    def hold(self, strand: Strand, is_cold: bool) -> None:
        """Call it between the import and the call of the handler."""
        if self._own or _is_held():
            return
        if is_cold:
            _search()
        _holders.clear()
        _holders.add(strand)
        _before.update({key: _get_values(key).copy() for key in _found})

    def swap(self) -> None:
        for key, own in self._own.items():
            values = _get_values(key)
            self._own[key] = values.copy()
            values.clear()
            values.update(own)
