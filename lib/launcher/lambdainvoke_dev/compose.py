"""Replaces a serverless-compose.yml with the projects that it names. main.py calls it."""

from __future__ import annotations

import graphlib
import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

from . import cache, serverless, tools
from .find import Kind, Project, find_in
from .options import Options
from .terminal import Refusal, say

READER = "lib/configuration/read.js"
# The result is the last line, because a configuration in JavaScript may print something too.
PRINT = """require(process.argv[1])(process.argv[2]).then(
    result => console.log('\\n' + JSON.stringify(result)),
    error => { console.error(error.message); process.exitCode = 1 })"""
OUTPUT = re.compile(r"\$\{([\w-]+)\.(\w+)\}")
PARAM = re.compile(r"\$\{param:([\w.-]+)\}")
SETTINGS = {"path", "config", "params", "region", "dependsOn", "cachePatterns"}


def _load(file: Path, options: Options, installer: cache.Installer) -> dict[str, Any]:
    """The framework's own reader knows YAML, JSON, JavaScript and TypeScript."""
    package = serverless.find_package(file.parent, options)
    if not package or not (package / READER).is_file():
        if not installer.provide(cache.SERVERLESS):
            raise Refusal(f"{file} cannot be read without the Serverless Framework")
        package = cache.SERVERLESS.path / "serverless"
    command = ["node", "-e", PRINT, str(package / READER), str(file.resolve())]
    environment = tools.make_environment(file.parent, options)
    done = subprocess.run(command, cwd=file.parent, env=environment, stdout=subprocess.PIPE)
    if done.returncode != 0 or not done.stdout:
        raise Refusal(f"{file} cannot be read; see the error above")
    return tools.parse_json(done.stdout.splitlines()[-1], str(file))


def _get_map(parent: dict[str, Any], *path: str) -> dict[str, Any]:
    for name in path:
        parent = parent.get(name) or {}
        if not isinstance(parent, dict):
            raise Refusal(f'"{name}" must be a map')
    return parent


def _read_params(parent: dict[str, Any]) -> dict[str, str]:
    params = {name: value for name, value in _get_map(parent, "params").items() if value is not None}
    return {name: value if isinstance(value, str) else json.dumps(value) for name, value in params.items()}


def _sort(services: dict[str, Any]) -> list[str]:
    """Returns the names of the services, each after those that it depends on."""
    needs = {}
    for name in services:
        service = _get_map(services, name)
        given = service.get("dependsOn") or []
        needs[name] = [str(each) for each in (given if isinstance(given, list) else [given])]
        needs[name] += [other for other, _ in OUTPUT.findall(json.dumps(service))]
        if unknown := [other for other in needs[name] if other not in services]:
            raise Refusal(f"{name} depends on {unknown[0]}, but the services are {', '.join(services)}")
    try:
        return list(graphlib.TopologicalSorter(needs).static_order())
    except graphlib.CycleError as error:
        raise Refusal(f"the services have a circular dependency: {' -> '.join(error.args[1])}") from None


def _list_arguments(service: dict[str, Any], shared: dict[str, str]) -> list[str]:
    """${SERVICE.OUTPUT} becomes a ${cf:}, which synth.py replaces once that service is packaged."""

    def convert(given: str) -> str:
        return OUTPUT.sub(r"${cf:\1.\2}", PARAM.sub(lambda found: shared.get(found[1], found[0]), given))

    arguments = ["--region", convert(str(service["region"]))] if service.get("region") else []
    for name, given in (shared | _read_params(service)).items():
        arguments += ["--param", f"{name}={convert(given)}"]
    return arguments


def _find_service(top: Path, name: str, service: dict[str, Any]) -> Path:
    if not isinstance(service.get("path"), str):
        raise Refusal(f"{name} must have a path")
    folder = Path(os.path.normpath(top / service["path"]))
    files = [folder / str(service["config"])] if service.get("config") else find_in(folder)
    files = [file for file in files if file.is_file() and Project(file).kind is not Kind.COMPOSE]
    if not files:
        raise Refusal(f"{folder} has no {service.get('config') or 'serverless.yml'}; correct the path of {name}")
    return min(files, key=lambda file: Project(file).kind is not Kind.SERVERLESS)


def _list_services(file: Path, document: dict[str, Any], stage: str) -> list[Project]:
    services = _get_map(document, "services")
    if not services:
        raise Refusal('"services" must name at least one service')
    shared = _read_params(_get_map(document, "stages", "default")) | _read_params(_get_map(document, "stages", stage))
    projects = []
    for name in _sort(services):
        service = _get_map(services, name)
        arguments = ("--stage", stage, *_list_arguments(service, shared))
        project = Project(_find_service(file.parent, name, service), name, arguments, str(file.parent.resolve()))
        supported = SETTINGS if project.kind is Kind.SERVERLESS else SETTINGS - {"params", "region"}
        if ignored := sorted(service.keys() - supported):
            say(f"warning: {file}: these settings of {name} are not supported: {', '.join(ignored)}")
        projects.append(project)
    return projects


def expand(given: list[Project], options: Options, installer: cache.Installer) -> list[Project]:
    """A project that is named twice runs once, with the settings of Compose."""
    projects: dict[Path, Project] = {}
    for project in given:
        if project.kind is not Kind.COMPOSE:
            projects.setdefault(project.file.resolve(), project)
            continue
        document = _load(project.file, options, installer)
        try:
            services = _list_services(project.file, document, options.stage or "dev")
        except Refusal as refusal:
            raise Refusal(f"{project.file}: {refusal}") from None
        serverless.check_folders(services)
        projects |= {each.file.resolve(): each for each in services}
    serverless.check_folders(list(projects.values()))
    return list(projects.values())
