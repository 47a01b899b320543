"""Invents a value for a template parameter that has none, within the parameter's constraints."""

from __future__ import annotations

import importlib
import json
import re
import string
import sys
from collections.abc import Iterator
from typing import Any

VALUE_MAX = 4096  # CloudFormation's limit
NAME_MAX = 24  # a value often becomes a part of a name with a limit, such as a bucket's
CHARACTERS = string.ascii_lowercase + string.digits + string.ascii_uppercase + string.punctuation + " "
CATEGORIES = {"DIGIT": r"\d", "NOT_DIGIT": r"\D", "SPACE": r"\s", "NOT_SPACE": r"\S", "WORD": r"\w", "NOT_WORD": r"\W"}


def _accepts(operation: str, argument: Any, character: str) -> bool:
    """Whether a node of a parsed pattern matches one character."""
    if operation == "IN":
        is_negated = str(argument[0][0]) == "NEGATE"
        return is_negated != any(_accepts(str(name), each, character) for name, each in argument)
    if operation == "RANGE":
        return bool(argument[0] <= ord(character) <= argument[1])
    if operation == "CATEGORY":
        return re.match(CATEGORIES[str(argument).removeprefix("CATEGORY_")], character) is not None
    if operation == "LITERAL":
        return bool(ord(character) == argument)
    if operation == "NOT_LITERAL":
        return bool(ord(character) != argument)
    return operation == "ANY"


class _Example:
    """Writes a short text for a parsed pattern. Repetitions make it up to `extra` characters longer."""

    def __init__(self, extra: int) -> None:
        self._extra = extra

    def write(self, nodes: Any) -> str:
        return "".join(self._write_node(str(operation), argument) for operation, argument in nodes)

    def _write_node(self, operation: str, argument: Any) -> str:
        if operation == "LITERAL":
            return chr(argument)
        if operation == "BRANCH":
            return max((self.write(each) for each in argument[1]), key=bool)  # the first that is not empty
        if operation == "SUBPATTERN":
            return self.write(argument[3])
        if operation.endswith("_REPEAT"):
            return self._repeat(*argument)
        return next((each for each in CHARACTERS if _accepts(operation, argument, each)), "")

    def _repeat(self, least: int, most: int, nodes: Any) -> str:
        once = self.write(nodes) if least > 0 else _Example(0).write(nodes)
        more = min(most - least, self._extra // max(len(once), 1))
        self._extra -= more * len(once)
        return (once * min(least + more, VALUE_MAX))[:VALUE_MAX]


def _list_candidates(name: str, pattern: str, least: int, most: int) -> Iterator[str]:
    """Values differ by the parameter's name, because two resources must not get the same one."""
    word = re.sub("[^a-z0-9]", "", name.lower())[-NAME_MAX:]  # in a nested stack, the name is a path
    for text in (f"fake-{word}", f"fake{word}", "fake@example.com", "Fake1!pw", "Fake1pwd"):
        yield text.ljust(least, "x")[:most]
    parser = importlib.import_module("re._parser" if sys.version_info >= (3, 11) else "sre_parse")
    nodes = parser.parse(pattern)
    lacking = max(0, least - len(_Example(0).write(nodes)))
    for extra in range(lacking, lacking + 16):
        yield _Example(extra).write(nodes)


def _as_text(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value)


def _choose(name: str, rules: dict[str, Any]) -> str | None:
    if rules.get("AllowedValues"):
        return _as_text(rules["AllowedValues"][0])
    if rules.get("Type") in ("Number", "List<Number>"):
        number = max(1, rules.get("MinValue", 1), key=float)
        return _as_text(min(number, rules.get("MaxValue", number), key=float))
    pattern = _as_text(rules.get("AllowedPattern", ".*"))
    most = min(int(rules.get("MaxLength", VALUE_MAX)), VALUE_MAX)
    least = min(max(int(rules.get("MinLength", 1)), 1), most)
    for text in _list_candidates(name, pattern, least, most):
        if least <= len(text) <= most and re.fullmatch(pattern, text, re.ASCII):
            return text
    return None


def choose(name: str, rules: dict[str, Any]) -> str | None:
    """Returns None if nothing fits, or if the rules are malformed. The server then asks the user for a value."""
    try:
        return _choose(name, rules)
    except (re.error, ValueError, TypeError, LookupError, OverflowError, RecursionError):
        return None
