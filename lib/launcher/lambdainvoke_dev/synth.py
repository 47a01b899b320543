"""`lambdainvoke dev --synth`: has CDK and the Serverless Framework write the templates of the projects.

Only packaging a service shows which values of other projects it needs. A service that asks for an unknown one is
postponed while another is unbuilt or broken, and is packaged again if such a value changes.
"""

from __future__ import annotations

import json
import re
import tempfile
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from . import cdk, references, serverless, stamp
from .find import Kind, Project, drop_excluded
from .options import Options
from .terminal import Refusal, say

POSTPONED = 75  # an exit status; placeholders.cjs knows it too
OUTPUT = re.compile(r"\$\{(cf:[\w-]+\.\w+)\}")  # in the arguments that compose.py gives a service


@dataclass
class _Job:
    project: Project
    inputs: dict[str, str]
    status: int | None = None  # of the last attempt
    answers: dict[str, Any] = field(default_factory=dict)  # to its variables; None: no other project had the value
    n_attempts: int = 0

    def is_broken(self) -> bool:
        """Whether it has failed although it lacked no value."""
        return self.status not in (None, 0, POSTPONED) and all(self.answers.values())


def _list_outputs(project: Project) -> list[str]:
    """Returns the keys of the outputs in a service's arguments. Its own are there if the params of a stage have them."""
    keys = OUTPUT.findall(" ".join(project.arguments))
    return [key for key in keys if not key.startswith(f"cf:{project.name}.")]


def _fill_outputs(project: Project, offered: dict[str, Any]) -> Project:
    """The framework needs some settings, such as the region and the profile, before it can resolve a ${cf:}."""

    def fill(found: re.Match[str]) -> str:
        return str(offered[found[1]]["text"]) if found[1] in offered else found[0]

    return replace(project, arguments=tuple(OUTPUT.sub(fill, word) for word in project.arguments))


class Synthesis:
    def __init__(self, projects: list[Project], options: Options) -> None:
        """An excluded project still counts among several, so that the others are built as they are with it."""
        self._projects = drop_excluded(projects, options)
        self._is_alone = len(projects) == 1
        self._digests = stamp.hash_folders(projects, options)
        self._options = options
        self._jobs = [self._plan(each) for each in self._projects if each.kind is not Kind.SAM]
        self._values: dict[str, references.Value] = {}
        self._has_references = len(projects) > 1 and any(each.kind is Kind.SERVERLESS for each in projects)

    def run(self) -> int:
        """Returns the exit status."""
        self._collect_values()
        while due := [job for job in self._jobs if self._is_due(job)]:
            job = min(due, key=self._rank)
            self._attempt(job)
            if job.status != POSTPONED:
                self._collect_values()
        for job in self._jobs:
            if job.n_attempts == 0:
                advice = "To build it again, as after you set an environment variable, save that file"
                say(f"reusing the last output of {job.project.file}. {advice}")
        return next((job.status for job in self._jobs if job.status and job.status != POSTPONED), 0)

    def _plan(self, project: Project) -> _Job:
        digests = self._digests.get(project.folder.resolve(), {})
        inputs = digests | {"settings": stamp.hash_settings(project, self._is_alone, self._options)}
        last = stamp.read(project) if self._options.reuses else {}
        if digests and last.get("digests") == inputs:
            return _Job(project, inputs, 0, last["answers"])
        return _Job(project, inputs)

    def _collect_values(self) -> None:
        if self._has_references:
            unbuilt = {job.project for job in self._jobs if job.status != 0}
            self._values = references.collect([each for each in self._projects if each not in unbuilt], self._options)

    def _offer(self, job: _Job) -> dict[str, Any]:
        """A service does not see its own values, as at its first deployment."""
        own = job.project.folder / serverless.OUTPUT
        return {key: value.describe() for key, value in self._values.items() if value.template.parent != own}

    def _is_due(self, job: _Job) -> bool:
        """A value that is missing while another project has failed is no reason to build."""
        if job.status is None:
            return True
        offered = self._offer(job)
        if job.status == POSTPONED:
            return job.answers.keys() <= offered.keys() or not any(each.is_broken() for each in self._jobs)
        changed = [key for key, answer in job.answers.items() if offered.get(key) != answer]
        if any(each.status != 0 for each in self._jobs):
            return any(key in offered for key in changed)
        return bool(changed)

    def _rank(self, job: _Job) -> tuple[bool, int, int]:
        """CDK apps ask for nothing, so they go first. Then comes the service that lacks the fewest values."""
        unknown = [key for key in job.answers if key not in self._values]
        return job.project.kind is not Kind.CDK, sum(key.startswith("cf:") for key in unknown), len(unknown)

    def _attempt(self, job: _Job) -> None:
        project = job.project
        stamp.remove(project)
        job.n_attempts += 1
        if job.n_attempts > len(self._jobs) + 2:
            raise Refusal(
                f"the values that {project.file} reads from other projects change with every build. "
                f"Remove the circular dependency among {', '.join(job.answers)}"
            )
        if len(self._projects) > 1:
            say(f"building {project.file}")
        if project.kind is Kind.CDK:
            job.status = cdk.synthesize(project, self._options)
        elif self._has_references:
            self._package(job)
        else:
            job.status = serverless.package(project, self._options)
        if job.status == POSTPONED and not job.answers:  # the framework itself has failed with that status
            job.status = 1
        if job.status in (0, POSTPONED):
            stamp.write(project, job.inputs if job.status == 0 else {}, job.answers)

    def _package(self, job: _Job) -> None:
        offered = self._offer(job)
        may_wait = job.status is None and any(each.status != 0 for each in self._jobs if each is not job)
        project = _fill_outputs(job.project, offered)
        keys = _list_outputs(job.project)
        missing = [key for key in keys if key not in offered]
        if missing and may_wait:
            job.status = POSTPONED
        else:
            job.status, asked = self._run_framework(project, offered, POSTPONED if may_wait else None)
            keys += asked
        job.answers = {key: offered.get(key) for key in keys}
        if job.status == POSTPONED:
            unknown = ", ".join(f"${{{key}}}" for key, answer in job.answers.items() if not answer)
            say(f"{project.file} is built later, because another project may provide {unknown}")
        elif job.status == 0:
            serverless.write_samconfig(project, self._options)
            references.link(project, [self._values[key] for key, answer in job.answers.items() if answer])
        elif missing:
            names = ", ".join(key.removeprefix("cf:") for key in missing)
            say(f"the Compose file gives {project.name} these outputs, which no service has: {names}")

    def _run_framework(self, project: Project, offered: dict[str, Any], postpone: int | None) -> tuple[int, list[str]]:
        """Returns the exit status, and the keys that the service has asked for."""
        with tempfile.TemporaryDirectory() as folder:
            given, asked = Path(folder, "given"), Path(folder, "asked")
            given.write_text(json.dumps({"values": offered, "askedFile": str(asked), "postponeStatus": postpone}))
            asked.touch()
            status = serverless.package(project, self._options, given)
            return status, [json.loads(line) for line in asked.read_bytes().splitlines()]
