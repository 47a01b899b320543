"""Knows which network connections an execution environment has opened, and ends them with it. A database then releases its locks.

Drivers open their sockets in C, so only the process's list of file descriptors shows a new one. Windows has no such list.
A handler may also open a connection for the pool of the test or of an installed package. That one must stay.
"""

from __future__ import annotations

import gc
import os
import socket
import stat
import sys
import traceback
from collections import deque
from contextlib import contextmanager, suppress
from types import FrameType, FunctionType, ModuleType
from typing import Any, Iterable, Iterator

_LIST = next((folder for folder in ("/proc/self/fd", "/dev/fd") if os.path.isdir(folder)), None)
# A test may replace these, as pyfakefs does.
_listdir, _fstat, _Socket = os.listdir, os.fstat, socket.SocketType
_MOST_OBJECTS = 100_000  # that one search looks at
_MOST_ERRORS = 100


def _find_inode(descriptor: str) -> int | None:
    """None: it is no socket."""
    try:
        status = _fstat(int(descriptor))
    except OSError:
        return None
    return status.st_ino if stat.S_ISSOCK(status.st_mode) else None


def _list_sockets() -> set[tuple[str, int]]:
    """A descriptor's number is used again after it is closed, so each comes with its inode."""
    found = ((descriptor, _find_inode(descriptor)) for descriptor in (_listdir(_LIST) if _LIST else ()))
    return {(descriptor, inode) for descriptor, inode in found if inode is not None}


@contextmanager
def _borrow(descriptor: str) -> Iterator[socket.SocketType]:
    """The copy shares its blocking mode with the original, which a default timeout would change."""
    is_blocking = os.get_blocking(int(descriptor))
    copy = _Socket(fileno=os.dup(int(descriptor)))
    try:
        os.set_blocking(int(descriptor), is_blocking)
        yield copy
    finally:
        copy.close()


def _is_connection(descriptor: str) -> bool:
    """The pair of sockets that wakes an event loop has no names."""
    with suppress(OSError), _borrow(descriptor) as copy:
        return copy.type == socket.SOCK_STREAM and bool(copy.getpeername())
    return False


def _list_referents(value: Any, is_shared: bool) -> list[Any]:
    """Of a fake's code, only the global variables that it names count. The engine's own objects would lead to everything."""
    kind = type(value)
    if issubclass(kind, (ModuleType, FrameType)) or str(kind.__module__).startswith(f"{__package__}."):
        return []
    if kind is FunctionType:
        named = [value.__globals__.get(name) for name in value.__code__.co_names] if is_shared else []
        return [value.__closure__, value.__defaults__, vars(value), *named]
    return gc.get_referents(value)


def _find_descriptors(roots: Iterable[Any], seen: set[int], *, is_shared: bool) -> Iterator[str]:
    """Those of the objects that the roots refer to, nearest first. The search does not pass the objects in `seen`."""
    pending = deque(roots)
    limit = len(seen) + _MOST_OBJECTS
    while pending and len(seen) < limit:
        value = pending.popleft()
        if id(value) in seen:
            continue
        seen.add(id(value))
        kind = type(value)
        if hasattr(kind, "fileno") and (hasattr(kind, "cursor") or issubclass(kind, _Socket)):
            with suppress(Exception):  # it is closed
                yield str(kind.fileno(value))
        elif gc.is_tracked(value) or kind in (dict, tuple):
            pending += _list_referents(value, is_shared)


def _list_global_objects() -> Iterator[Any]:
    """The values of the variables in the modules of the test and of installed packages."""
    for module in list(sys.modules.values()):
        if type(module) is ModuleType:
            yield from list(vars(module).values())


class Connections:
    """True if there is one."""

    def __init__(self) -> None:
        self._sockets: set[tuple[str, int]] = set()
        self.errors: deque[BaseException] = deque(maxlen=_MOST_ERRORS)  # their tracebacks keep local variables

    @classmethod
    def of_the_process(cls) -> Connections:
        found = cls()
        found._sockets = {one for one in _list_sockets() if _is_connection(one[0])}
        return found

    def __bool__(self) -> bool:
        return bool(self._sockets)

    @contextmanager
    def opening(self) -> Iterator[None]:
        """The connections that are opened inside the block are added."""
        before = _list_sockets()
        try:
            yield
        finally:
            after = _list_sockets()
            self._sockets = (self._sockets & after) | {one for one in after - before if _is_connection(one[0])}

    def end_own(self, modules: Iterable[ModuleType], fakes: Iterable[Any]) -> None:
        """End those that the handler's modules or local variables hold, unless that is through a fake or another module's variable."""
        if not self._sockets:
            return
        shared = list(_list_global_objects())
        classes = {id(one) for one in shared if issubclass(type(one), type)}
        of_fakes = set(_find_descriptors(fakes, classes, is_shared=True))
        roots = [value for module in modules for name, value in vars(module).items() if not name.startswith("__")]
        for error in self.errors:
            frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
            roots += [value for frame in frames for value in frame.f_locals.values()]
        unknown = {descriptor for descriptor, _ in self._sockets} - of_fakes
        for descriptor in _find_descriptors(roots, set(map(id, shared)), is_shared=False):
            unknown.discard(descriptor)
            if not unknown:
                break
        self._sockets = {one for one in self._sockets if one[0] not in unknown and one[0] not in of_fakes}
        self.end()

    def end(self) -> None:
        """The descriptors stay open, because the drivers' objects own them."""
        for descriptor, inode in self._sockets:
            if _find_inode(descriptor) == inode:
                with suppress(OSError), _borrow(descriptor) as copy:
                    copy.shutdown(socket.SHUT_RDWR)
