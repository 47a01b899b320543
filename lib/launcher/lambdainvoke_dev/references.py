"""Gives the ${cf:} and ${ssm:} variables of a service the values of the other projects. synth.py calls it.

The framework needs the values before anything is deployed, so they come from a dry run. Some are provisional, such as a
queue's URL or a user pool's ID. The framework gets those with a mark at their end. In the packaged template, each marked
value then becomes an import or an SSM parameter, which the server resolves.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from . import cache, cdk, samconfig, serverless, tools
from .dry_run import fill_parameters
from .find import Kind, Project
from .options import Options

# With these, a dry run lists SSM parameters and names resources as with an emulator. It does not connect to them.
AS_WITH_EMULATOR = ["--endpoint", "s3=http://127.0.0.1:1", "--endpoint", "dynamodb=http://127.0.0.1:1"]
PASSED_ON = ("--account", "--region", "--parameter", "--config-env")


@dataclass(frozen=True)
class Value:
    """An output or an SSM parameter."""

    text: str
    is_provisional: bool
    name: str
    template: Path
    is_output: bool = False
    export: str | None = None
    is_list: bool = False

    @property
    def reference(self) -> str:
        """The name by which the server finds it. An output needs no Export for that."""
        return f"Fn::Output:{self.template}:{self.name}" if self.is_output else self.name

    @property
    def mark(self) -> str:
        """It has only digits, because the framework changes the case of names that it derives from a value."""
        if not self.is_provisional or self.is_list:
            return ""
        return f"{int(cache.digest(self.reference), 16) % 10**10:010}"

    def describe(self) -> dict[str, Any]:
        """Returns the form that references.cjs reads."""
        return {"text": self.text + self.mark, "isList": self.is_list}


def _list_templates(project: Project, options: Options) -> tuple[list[str], dict[Path, str]]:
    """Returns the project's server options, and the stack name of each of its templates."""
    if project.kind is Kind.SAM:
        name = samconfig.find_setting(project.folder, options, "deploy", "stack_name") or project.folder.resolve().name
        return ["--template", str(project.file)], {project.file: name}
    if project.kind is Kind.SERVERLESS:
        output = project.folder / serverless.OUTPUT
        return ["--template", str(output)], {output / serverless.TEMPLATE: serverless.read_stack_name(project, options)}
    assembly = cdk.find_assembly(project.folder / cdk.OUTPUT, options.stage)
    return (cdk.list_server_options(assembly), cdk.list_stacks(assembly)) if assembly else ([], {})


def _read_values(project: Project, template: Path, stack: str, calls: list[Any]) -> Iterator[tuple[str, Value]]:
    """A value is provisional if its expression depends on a resource, an import or a stored value."""
    for call in calls:
        given = call.get("Input", {})
        text = str(given.get("Value", ""))
        is_provisional = not call.get("IsLiteral")
        if call["Call"] == "PutParameter":
            is_list = given.get("Type") == "StringList"
            yield f"ssm:{given['Name']}", Value(text, is_provisional, given["Name"], template, is_list=is_list)
        elif call["Call"] == "Output":
            name = call["LogicalId"].rpartition("-")[2]  # equal outputs of a CDK app have their stack's name first
            value = Value(text, is_provisional, name, template, is_output=True, export=given.get("Export"))
            for owner in filter(None, (stack, project.name)):
                yield f"cf:{owner}.{name}", value


def collect(projects: list[Project], options: Options, *parameters: str) -> dict[str, Value]:
    """Returns the values of these built projects, by keys such as cf:STACK.OUTPUT and ssm:NAME."""
    chosen = []
    stacks: dict[Path, tuple[Project, str]] = {}
    for project in projects:
        words, names = _list_templates(project, options)
        chosen += words
        stacks |= {template: (project, name) for template, name in names.items()}
    if not chosen:
        return {}
    chosen += [*AS_WITH_EMULATOR, *options.list_samconfig_options(), *parameters]
    _, found = fill_parameters(chosen, options.select(*PASSED_ON))
    broken = {stacks[file][0] for file in found.list_broken_files() if file in stacks}
    if broken and not found.calls:  # its error may be that it still lacks a value of the others
        return collect([each for each in projects if each not in broken], options, *parameters)
    values: dict[str, Value] = {}
    for template, (project, name) in stacks.items():
        values.update(_read_values(project, template, name, found.calls.get(template, [])))
    return values


def _replace(node: Any, split: Callable[[str], list[Any]]) -> Any:
    """Returns a copy of a part of a template. `split` returns texts and expressions in turn."""
    if isinstance(node, str):
        parts = [part for part in split(node) if part] or [""]
        return parts[0] if len(parts) == 1 else {"Fn::Join": ["", parts]}
    if isinstance(node, list):
        return [_replace(each, split) for each in node]
    if not isinstance(node, dict):
        return node
    given = node.get("Fn::Sub")
    text, *variables = given if isinstance(given, list) and given else [given]
    if not isinstance(text, str):
        return {name: _replace(each, split) for name, each in node.items()}
    variables = _replace(variables, split)
    parts = split(text)
    parts[::2] = [{"Fn::Sub": [part, *variables] if variables else part} for part in parts[::2]]
    return parts[0] if len(parts) == 1 else {"Fn::Join": ["", parts]}


def _make_expression(value: Value, template: dict[str, Any]) -> dict[str, Any]:
    if value.is_output:
        return {"Fn::ImportValue": value.export or replace(value, template=value.template.resolve()).reference}
    name = f"Ssm{cache.digest(value.name)}"
    template.setdefault("Parameters", {})[name] = {"Type": "AWS::SSM::Parameter::Value<String>", "Default": value.name}
    return {"Ref": name}


def link(project: Project, used: list[Value]) -> None:
    """Rewrites the output of a service that was packaged with these values."""
    marked = {value.text + value.mark: value for value in used if value.mark}
    if not marked:
        return
    output = project.folder / serverless.OUTPUT
    template = tools.read_json(output / serverless.TEMPLATE)
    pattern = re.compile(f"({'|'.join(map(re.escape, marked))})")

    def split(text: str) -> list[Any]:
        parts: list[Any] = pattern.split(text)
        parts[1::2] = [_make_expression(marked[each], template) for each in parts[1::2]]
        return parts

    # A mark remains in a logical ID, and where the framework has used only the end of a value.
    marks = re.compile("|".join(value.mark for value in marked.values()))
    for section in template.keys() & {"Resources", "Outputs"}:
        template[section] = _replace(_unmark_ids(template[section], marks), split)
    state = tools.read_json(output / serverless.STATE)
    for name, document in ((serverless.TEMPLATE, template), (serverless.STATE, state)):
        (output / name).write_text(marks.sub("", json.dumps(document, indent=2)))


def _unmark_ids(node: Any, marks: re.Pattern[str]) -> Any:
    """A reference to a logical ID must remain a text, even if the framework has derived the ID from a value."""
    if isinstance(node, list):
        return [_unmark_ids(each, marks) for each in node]
    if not isinstance(node, dict):
        return node
    copy = {name: _unmark_ids(each, marks) for name, each in node.items()}
    for name in node.keys() & {"Ref", "Fn::GetAtt", "DependsOn"}:
        copy[name] = json.loads(marks.sub("", json.dumps(node[name])))
    return copy
