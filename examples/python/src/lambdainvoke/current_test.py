"""Finds the name of the test that is running, under pytest or unittest. findings.py prints it with each loss."""

from __future__ import annotations

import sys
import unittest
from types import FrameType
from typing import Iterator

from greenlet import getcurrent  # type: ignore[import-untyped]

__tracebackhide__ = True


def _walk_frames(thread: int) -> Iterator[FrameType]:
    """A handler's stack ends with its greenlet, and the test's stack is in a parent of that."""
    tops = [sys._current_frames().get(thread)]
    parent = getcurrent().parent
    while parent is not None:
        tops.append(parent.gr_frame)
        parent = parent.parent
    for frame in tops:
        while frame is not None:
            yield frame
            frame = frame.f_back


def find_test_name(thread: int) -> str:
    """`thread` is the test's. Outside of a test, the name is ""."""
    name: str = getattr(sys.modules.get("lambdainvoke_pytest"), "current_test", "")
    if name:
        return name
    for frame in _walk_frames(thread):
        test = frame.f_locals.get("self") if frame.f_code.co_name == "run" else None
        if isinstance(test, unittest.TestCase):
            return test.id()
    return ""
