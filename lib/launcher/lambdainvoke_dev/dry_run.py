"""Asks the server what a project needs. lambdainvoked(8) describes the output of `--dry-run --keep-going`."""

from __future__ import annotations

import json
import subprocess
from typing import Any

from . import processes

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
        with processes.started(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as child:
            output, _ = child.communicate()
        lines = output.decode(errors="surrogateescape").split("\n")
        # A decimal number stays text, because the allowed value 3.10 is not 3.1.
        self._items = [json.loads(line, parse_float=str) for line in lines if line.startswith("{")]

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
