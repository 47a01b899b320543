"""Converts objects between the classes of the test and those of a handler. patches.py calls it.

A handler defines its own classes at each cold start. If the test has imported the same module, each exception class, enumeration and
class of values has a counterpart there. `except`, `isinstance` and `==` work on either side if an object has that side's class.
"""

from __future__ import annotations

import builtins
import copy
import enum
import functools
import gc
import operator
import os
import sys
import sysconfig
from collections import UserDict, UserList, deque
from collections.abc import Reversible
from contextlib import suppress
from itertools import islice
from queue import Queue
from types import (
    BuiltinMethodType,
    CellType,
    FunctionType,
    MemberDescriptorType,
    MethodType,
    MethodWrapperType,
    ModuleType,
    SimpleNamespace,
)
from typing import Any, Container, Iterable, Sequence
from unittest import mock

from .installed import is_in_a_package

Classes = dict[type, type]  # the counterpart of each class

MOST_OBJECTS = 10_000  # that one conversion looks at
_DEEPEST = 50
_SAMPLE = 20  # items at each end of a long list. If none of them is converted, the others are not looked at
_BUILTINS = vars(builtins)
_ATOMS = frozenset((type(None), bool, int, float, str, bytes))
_MARKS_OF_VALUES = ("_fields", "__dataclass_fields__", "__pydantic_decorators__", "__attrs_attrs__")
_CONTAINERS = (dict, list, deque, set, UserDict, UserList, Queue, SimpleNamespace, BaseException, mock.NonCallableMock)
_WRAPPERS: dict[type, tuple[str, ...]] = {
    BuiltinMethodType: ("__self__",),  # such as seen.append
    MethodWrapperType: ("__self__",),
    CellType: ("cell_contents",),
    FunctionType: ("__dict__",),
    MethodType: ("__func__", "__self__"),
    classmethod: ("__func__",),
    staticmethod: ("__func__",),
    property: ("fget",),
    functools.partial: ("func", "args", "keywords"),
}
_RECORDED_CALLS = ("_mock_call_args", "_mock_call_args_list", "_mock_mock_calls", "method_calls")


def _is_class(value: object) -> bool:
    """isinstance would wake a lazy proxy."""
    return issubclass(type(value), type)


def pair_classes(own: Any, other: Any, module: str) -> Classes:
    """The counterparts in `other` of the classes that `own` defines. Both are modules, or classes with nested ones."""
    pairs: Classes = {}
    for name, kind in vars(own).items():
        counterpart = vars(other).get(name)
        if not _is_class(kind) or not _is_class(counterpart) or kind.__module__ != module or kind is counterpart:
            continue
        if kind.__qualname__ != counterpart.__qualname__:
            continue
        if issubclass(kind, (BaseException, enum.Enum)) or any(hasattr(kind, mark) for mark in _MARKS_OF_VALUES):
            pairs[kind] = counterpart
        if isinstance(own, ModuleType) or kind.__qualname__ == f"{own.__qualname__}.{name}":
            pairs |= pair_classes(kind, counterpart, module)
    return pairs


@functools.lru_cache(maxsize=4096)
def _is_of_a_library(module: str) -> bool:
    """`pip install --target` puts a library into a folder of any name."""
    top = module.partition(".")[0]
    file = str(getattr(sys.modules.get(module), "__file__", ""))
    is_standard = top in sys.builtin_module_names or file.startswith(sysconfig.get_path("stdlib"))
    if is_standard or top == __package__ or "site-packages" in file or "dist-packages" in file:
        return True
    return os.path.isfile(file) and is_in_a_package(top, file)


@functools.lru_cache(maxsize=256)
def _list_slots(kind: Any) -> list[str]:
    """The attributes of its instances that are not in their __dict__."""
    slots = [name for base in kind.__mro__ for name, one in vars(base).items() if type(one) is MemberDescriptorType]
    return [*slots, "args", "__cause__", "__context__"] if issubclass(kind, BaseException) else slots


def _read(value: object, names: Iterable[str]) -> dict[str, Any]:
    found = {}
    for name in names:
        try:
            found[name] = object.__getattribute__(value, name)
        except (AttributeError, ValueError):  # the latter is for an empty cell
            pass
    return found


def _clone(value: Any, kind: Any, members: Any = None) -> object:
    """A shallow copy of another class. No constructor runs. `members` are the new ones of an exception group, which are read-only."""
    is_exception = isinstance(value, BaseException)
    if kind is type(value) and not is_exception:
        return copy.copy(value)
    old_kind: Any = type(value)
    fields = _read(value, ("__dict__", "__traceback__", *_list_slots(old_kind)))
    if isinstance(value, BaseExceptionGroup):
        del fields["exceptions"]
        clone = BaseExceptionGroup.__new__(kind, value.message, members or value.exceptions)
    else:
        clone = kind.__new__(kind, *value.args) if is_exception else object.__new__(kind)
    getattr(clone, "__dict__", {}).update(fields.pop("__dict__", {}))
    for name, field in fields.items():
        if not is_exception or getattr(clone, name, None) is not field:
            object.__setattr__(clone, name, field)
    return clone


class Conversion:
    """One pass over some objects and what they refer to. It looks into containers, mocks and the test's own objects and functions, but
    not into the objects of libraries, or the code of the project's `modules`.

    `changed` lists the converted objects. Those in `kept` are left as they are.
    """

    def __init__(self, classes: Classes, modules: set[str], kept: Container[int] = ()) -> None:
        self.changed: dict[int, object] = {}
        self._classes = classes
        self._modules = modules
        self._kept = kept
        self._done: dict[int, tuple[object, object]] = {}  # the original keeps its ID from being used again

    @property
    def is_incomplete(self) -> bool:
        return len(self._done) >= MOST_OBJECTS

    def convert(self, value: object, depth: int = 0) -> Any:
        kind, key = type(value), id(value)
        if kind in _ATOMS or key in self._kept or value is _BUILTINS:
            return value
        if key in self._done:
            return self._done[key][1]
        if issubclass(kind, type) and value in self._classes:
            return self._classes[value]
        if issubclass(kind, enum.Enum):
            return self._convert_member(value)
        if issubclass(kind, (tuple, frozenset)):
            return self._convert_immutable(value, depth)
        if depth >= _DEEPEST or len(self._done) >= MOST_OBJECTS:
            return value
        self._done[key] = (value, value)
        converted = self._convert_object(value, depth)
        self._done[key] = (value, converted)
        return converted

    def _convert_member(self, member: Any) -> object:
        """Its value may come from an environment variable, so its name counts. A combination of flags has only a value."""
        kind: Any = self._classes.get(type(member))
        with suppress(ValueError, TypeError):
            if kind is not None:
                return kind[member.name] if member.name in kind.__members__ else kind(member.value)
        return member

    def _convert_immutable(self, value: Any, depth: int) -> object:
        kind: Any = self._classes.get(type(value), type(value))
        make: Any = kind if kind in (tuple, frozenset) else getattr(kind, "_make", None)
        if kind is type(mock.call) and len(value) == 2:  # one that an AsyncMock has awaited
            make = functools.partial(kind, two=True)
        if depth > 2 * _DEEPEST or make is None:
            return value
        items = [self.convert(item, depth + 1) for item in value]
        if kind is type(value) and all(map(operator.is_, items, value)):
            return value
        return make(tuple(items))

    def _is_the_tests(self, module: object) -> bool:
        return module not in self._modules and not _is_of_a_library(str(module))

    def _list_attributes(self, value: Any) -> dict[str, object]:
        """The calls that a mock has recorded are left out, because they are copies with the test's classes."""
        kind: Any = type(value)
        if kind is dict or kind is list:
            return {}
        if issubclass(kind, type):
            own = {name: one for name, one in vars(value).items() if name == "__call__" or not name.startswith("__")}
            return own | {"__bases__": value.__bases__} if self._is_the_tests(value.__module__) else {}
        if kind is FunctionType and self._is_the_tests(value.__globals__.get("__name__")):
            return _read(value, ("__globals__", "__closure__", "__defaults__", "__kwdefaults__"))
        if kind in _WRAPPERS:
            return _read(value, _WRAPPERS[kind])
        if _is_of_a_library(str(kind.__module__)) and not issubclass(kind, _CONTAINERS):
            return {}
        fields = _read(value, ("__dict__", *_list_slots(kind)))
        fields = {"__class__": kind, **fields.pop("__dict__", {}), **fields}
        for name in _RECORDED_CALLS if issubclass(kind, mock.NonCallableMock) else ():
            fields.pop(name, None)
        return fields

    def _convert_items(self, value: Any, depth: int) -> list[object] | None:
        """The new content of a container, or None if it stays. That of a dict is its keys, and then its values."""
        if issubclass(type(value), dict):
            old = [*dict.keys(value), *dict.values(value)]
        elif issubclass(type(value), (list, deque, set)) and self._may_need_conversion(value, depth):
            old = list(value)
        else:
            return None
        new = [item if type(item) in _ATOMS else self.convert(item, depth + 1) for item in old]
        return None if all(map(operator.is_, new, old)) else new

    def _may_need_conversion(self, items: Any, depth: int) -> bool:
        """A fake may collect thousands of plain events, so the two ends of a long list decide for all of it."""
        if len(items) <= 2 * _SAMPLE:
            return True
        last = islice(reversed(items), _SAMPLE) if isinstance(items, Reversible) else ()
        n_changed, ends = len(self.changed), [*islice(items, _SAMPLE), *last]
        has_new = any([self.convert(item, depth + 1) is not item or id(item) in self.changed for item in ends])
        return has_new or len(self.changed) > n_changed

    def _convert_object(self, value: object, depth: int) -> object:
        attributes = {}
        for name, old in self._list_attributes(value).items():
            if type(old) not in _ATOMS and (new := self.convert(old, depth + 1)) is not old:
                attributes[name] = new
        items = self._convert_items(value, depth)
        if items is None and not attributes:
            return value
        kind = attributes.pop("__class__", type(value))
        members = attributes.pop("exceptions", None) if issubclass(kind, BaseExceptionGroup) else None
        with suppress(Exception):  # it is of a class that cannot be copied or changed
            value = self._give_class(value, kind, members)
            self.changed[id(value)] = value
            _change(value, attributes, items)
        return value

    def _give_class(self, value: object, kind: type, members: Sequence[BaseException] | None) -> object:
        raise NotImplementedError


class InPlace(Conversion):
    """Changes the objects themselves, so that the test and the handler can share them."""

    def convert_again(self, objects: Iterable[object]) -> None:
        """Convert what an earlier pass has changed, however much that is, but nothing that it refers to."""
        for value in objects:
            if id(value) not in self._done:
                self._convert_object(value, _DEEPEST)

    def _convert_object(self, value: object, depth: int) -> object:
        if type(value).__module__ in ("builtins", "itertools") and hasattr(type(value), "__next__"):
            self.convert(tuple(gc.get_referents(value)), depth + 1)  # an iterator cannot be read without using it up
        return super()._convert_object(value, depth)

    def _give_class(self, value: object, kind: type, members: Sequence[BaseException] | None) -> object:
        """Python refuses it for some classes with slots. The result is then a copy."""
        try:
            if kind is not type(value):
                object.__setattr__(value, "__class__", kind)
        except TypeError:
            return _clone(value, kind)
        return value


class Copying(Conversion):
    """Returns copies, and leaves the originals, functions and mocks alone."""

    def update_copies(self) -> None:
        """The copies get the attributes that their originals have now."""
        again = Copying(self._classes, self._modules, self._kept)
        for original, clone in self._done.values():
            if type(clone) is not type(original) and not _is_class(original):
                attributes = again._list_attributes(again.convert(original))
                attributes.pop("__class__", None)
                with suppress(Exception):  # one is read-only
                    _change(clone, attributes, None)

    def _convert_object(self, value: object, depth: int) -> object:
        is_code = callable(value) or issubclass(type(value), mock.NonCallableMock)
        return value if is_code else super()._convert_object(value, depth)

    def _give_class(self, value: object, kind: type, members: Sequence[BaseException] | None) -> object:
        return _clone(value, kind, members)


def _change(value: Any, attributes: dict[str, object], items: list[object] | None) -> None:
    if items is not None and isinstance(value, dict):
        content = dict(zip(items[: len(value)], items[len(value) :], strict=True))
        if not all(map(operator.is_, content, value)):
            value.clear()
        value.update(content)
    elif items is not None:
        value.clear()
        (value.update if isinstance(value, set) else value.extend)(items)
    for name, attribute in attributes.items():
        if _is_class(value):
            type.__setattr__(value, name, attribute)
        elif name in getattr(value, "__dict__", ()):  # a descriptor, as of an ORM, must not take it for a change
            vars(value)[name] = attribute
        else:
            object.__setattr__(value, name, attribute)
