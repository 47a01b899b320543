"""Asks the server what a project needs. lambdainvoked(8) describes the output of `--dry-run --keep-going`."""

from __future__ import annotations

import itertools
import json
import os
import subprocess
from pathlib import Path
from typing import Any

from . import placeholders, processes

# The server implements these services itself, or roles have their actions only for AWS's own calls.
NO_EMULATOR = {"lambda", "sqs", "sns", "events", "kinesis", "execute-api", "logs", "xray", "ec2", "iam"}


def _list_granted(statement: object) -> list[str]:
    """Returns the known actions that a statement allows a role. That of a resource has a Principal."""
    if not isinstance(statement, dict) or statement.get("Effect") != "Allow" or "Principal" in statement:
        return []
    given = statement.get("Action")
    actions = given if isinstance(given, list) else [given]
    return [action for action in actions if isinstance(action, str)]


class DryRun:
    """The dry run's messages are not shown, because the start repeats those that still apply."""

    def __init__(self, server_options: list[str]) -> None:
        lenient = [word for word in server_options if word != "--strict"]
        command = [processes.find_beside("lambdainvoked"), *lenient, "--queue=memory:", "--keep-going", "--dry-run"]
        environment = os.environ | {"_LAMBDAINVOKE_UNMASKED": "1"}  # a NoEcho value may be a part of a path
        with processes.started(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as child:
            output, _ = child.communicate()
        lines = output.decode(errors="surrogateescape").split("\n")
        # A decimal number stays text, because the allowed value 3.10 is not 3.1.
        self._items = [json.loads(line, parse_float=str) for line in lines if line.startswith("{")]
        calls = (item for item in self._items if "Call" in item)
        templates = [item for item in self._items if "Permissions" in item]
        self.calls = {Path(each["File"]): list(itertools.islice(calls, each["Calls"])) for each in templates}
        self.empty_parameters = {name: Path(each["File"]) for each in templates for name in each["EmptyParameters"]}

    def list_broken_files(self) -> list[Path]:
        return [Path(item["File"]) for item in self._items if item.get("Problem") == "error" and item["File"]]

    def list_problems(self, code: str) -> list[dict[str, Any]]:
        return [item for item in self._items if "Problem" in item and item.get("Code") == code]

    def list_runtimes(self) -> list[str]:
        functions = [item["Input"] for item in self._items if item.get("Call") == "CreateFunction"]
        return sorted({str(each["Runtime"]) for each in functions if "Runtime" in each})

    def needs_emulator(self) -> bool:
        """A role's permissions also reveal the services in which the template creates nothing, such as SES."""
        statements = [fact.get("Statement") for item in self._items for fact in item.get("Permissions", [])]
        services = {action.partition(":")[0].lower() for each in statements for action in _list_granted(each)}
        return bool(self.list_problems("needs-emulator") or services - NO_EMULATOR)


def fill_parameters(chosen: list[str], given: list[str]) -> tuple[list[str], DryRun]:
    """Returns the options with placeholders, and the dry run with them. One value may reveal the need for another."""
    values: dict[str, str] = {}
    while True:
        parameters = [word for name, value in values.items() for word in ("--parameter", f"{name}={value}")]
        found = DryRun([*chosen, *parameters, *given])
        n_before = len(values)
        for problem in found.list_problems("missing-parameter"):
            value = placeholders.choose(problem["Subject"], problem["Declaration"])
            if problem["Problem"] == "error" and value is not None:
                values.setdefault(problem["Subject"], value)
        if len(values) == n_before:
            return parameters, found
