"""Replaces functions of other libraries. The last engine that closes removes the replacements, except those that isolate the process."""

from __future__ import annotations

import copy
import functools
import sys
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any, Callable, Sequence
from weakref import WeakKeyDictionary

from . import private

__tracebackhide__ = True
_wrappers: dict[
    tuple[type | ModuleType, str], tuple[object, object]
] = {}  # ours and the original, by their owner and name
_lasting: WeakKeyDictionary[type | ModuleType, set[str]] = WeakKeyDictionary()  # the names, by their owner
_ABSENT = object()


def _replace(owner: type | ModuleType, name: str, replacement: Callable[..., object]) -> object:
    original = getattr(owner, name, None)
    if original is None:
        module = "" if isinstance(owner, ModuleType) else owner.__module__ + "."
        raise private.make_error(f"{module}{owner.__name__}.{name}")

    @functools.wraps(original)
    def wrapper(*args: object, **keywords: object) -> object:
        return replacement(original, *args, **keywords)

    setattr(owner, name, wrapper)
    return wrapper


def wrap(owner: type | ModuleType, name: str, replacement: Callable[..., object]) -> None:
    """The replacement gets the original function as its first argument. A second call does nothing.

    Someone else may wrap our wrapper and so keep it after the engine has closed. A replacement must work then, too.
    """
    if (owner, name) not in _wrappers:
        original = vars(owner).get(name, _ABSENT)
        _wrappers[owner, name] = (_replace(owner, name, replacement), original)


def wrap_for_good(owner: type | ModuleType, name: str, replacement: Callable[..., object]) -> None:
    """As wrap(), until the process ends."""
    names = _lasting.setdefault(owner, set())
    if name not in names:
        _replace(owner, name, replacement)
        names.add(name)


class _ImportWatcher:
    """A finder for sys.meta_path."""

    def __init__(self, name: str, imported: Callable[[], None]) -> None:
        self._name = name
        self._imported = imported

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path, target) if name == self._name else None
        if spec is None:
            return None
        loader: Any = copy.copy(spec.loader)  # the modules of a zip file share theirs
        execute = loader.exec_module

        def exec_module(module: ModuleType) -> None:
            execute(module)
            self._imported()

        loader.exec_module = exec_module
        spec.loader = loader
        return spec


def after_import(name: str, imported: Callable[[], None]) -> None:
    """Call `imported` whenever this module has been imported, and now if it already is."""
    sys.meta_path.insert(0, _ImportWatcher(name, imported))
    if name in sys.modules:
        imported()


def remove_all() -> None:
    while _wrappers:
        (owner, name), (wrapper, original) = _wrappers.popitem()
        if vars(owner).get(name) is not wrapper:
            continue
        if original is _ABSENT:
            delattr(owner, name)
        else:
            setattr(owner, name, original)
