"""Knows which network connections an execution environment has opened, and ends them with it. A database then releases its locks.

Drivers open their sockets in C, so the only trace of them is the process's list of file descriptors. Windows has no such list.
"""

from __future__ import annotations

import os
import socket
import stat
from contextlib import contextmanager, suppress
from typing import Iterator

_LIST = next((folder for folder in ("/proc/self/fd", "/dev/fd") if os.path.isdir(folder)), None)
# A test may replace these, as pyfakefs does.
_listdir, _fstat, _Socket = os.listdir, os.fstat, socket.SocketType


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


class Connections:
    """True if there is one."""

    def __init__(self) -> None:
        self._sockets: set[tuple[str, int]] = set()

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

    def end(self) -> None:
        """The descriptors stay open, because the drivers' objects own them."""
        for descriptor, inode in self._sockets:
            if _find_inode(descriptor) == inode:
                with suppress(OSError), _borrow(descriptor) as copy:
                    copy.shutdown(socket.SHUT_RDWR)
