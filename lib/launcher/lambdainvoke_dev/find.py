"""Finds the SAM templates, CDK apps and Serverless Framework services that the paths of the command line stand for."""

from __future__ import annotations

import codecs
import enum
import functools
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from .options import Options
from .terminal import Refusal, choose, indent, say

DEPTH_MAX = 5
FOLDERS_MAX = 10_000
PROJECTS_MAX = 32  # of the server
TEMPLATE_BYTES_MAX = 4 << 20
NOT_SEARCHED = {"node_modules", "cdk.out", "site-packages", "vendor", "__pycache__"}
SERVICE_FILES = [f"serverless.{suffix}" for suffix in ("yml", "yaml", "json", "js", "cjs", "mjs", "ts")]
COMPOSE_FILES = [f"serverless-compose.{suffix}" for suffix in ("yml", "yaml", "json", "js", "ts")]
TEMPLATE_FILES = ["template.yaml", "template.yml", "template.json"]
TEMPLATE_SUFFIXES = (".yaml", ".yml", ".json", ".template")
RUNNABLE_TYPE = re.compile(
    rb"(Type|Transform)['\"]?\s*:\s*['\"]?AWS::(Serverless|Lambda::Function|CloudFormation::Stack\b)"
)


class Kind(enum.Enum):
    SAM = "template"
    CDK = "CDK app"
    SERVERLESS = "Serverless Framework service"
    COMPOSE = "Serverless Framework Compose file"


@dataclass(frozen=True)
class Project:
    file: Path
    name: str | None = None  # in a Compose file
    arguments: tuple[str, ...] = ()  # that the Compose file has for `serverless package`
    compose_folder: str = ""

    @property
    def folder(self) -> Path:
        return self.file.parent

    @functools.cached_property
    def kind(self) -> Kind:
        if self.file.name == "cdk.json":
            return Kind.CDK
        if self.file.name in COMPOSE_FILES:
            return Kind.COMPOSE
        return Kind.SERVERLESS if _is_service(self.file) else Kind.SAM


def _read(file: Path) -> bytes:
    """Returns the start of a file in UTF-8. A file is in UTF-16 only if it has that byte order mark."""
    if not os.path.isfile(file) or not os.access(file, os.R_OK):
        return b""
    with file.open("rb") as stream:
        data = stream.read(TEMPLATE_BYTES_MAX)
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return data.decode("utf-16", "replace").encode()
    return data


def _is_service(file: Path) -> bool:
    """Handlers and SAM templates have these names too, but no provider. A service in YAML may have any name."""
    if file.name in SERVICE_FILES:
        return b"provider" in _read(file)
    return re.search(rb"^provider *:", _read(file), re.MULTILINE) is not None


def _is_template(file: Path) -> bool:
    return file.suffix in TEMPLATE_SUFFIXES and RUNNABLE_TYPE.search(_read(file)) is not None


def _list(folder: Path) -> list[Path]:
    try:
        return sorted(entry for entry in folder.iterdir() if not entry.name.startswith("."))
    except OSError:
        return []


def find_in(folder: Path, with_compose: bool = True) -> list[Path]:
    """Beside a file with a framework's usual name, other templates are its parts or its output."""
    usual = [folder / "cdk.json"] if os.path.isfile(folder / "cdk.json") else []
    if with_compose:
        usual += [folder / name for name in COMPOSE_FILES if os.path.isfile(folder / name)][:1]
    usual += [folder / name for name in SERVICE_FILES if _is_service(folder / name)][:1]
    usual += [folder / name for name in TEMPLATE_FILES if _is_template(folder / name)][:1]
    return usual or [file for file in _list(folder) if _is_template(file)]


def _is_searched(entry: Path) -> bool:
    return entry.name not in NOT_SEARCHED and os.path.isdir(entry) and not entry.is_symlink()


def _list_levels(top: Path) -> Iterator[list[Path]]:
    """Yields the folders at each depth, until there are too many."""
    level = [top]
    for _ in range(DEPTH_MAX):
        yield level
        level = [entry for folder in level for entry in _list(folder) if _is_searched(entry)]
        if len(level) > FOLDERS_MAX:
            return


def _find_shared(folder: Path) -> list[Path]:
    """A template without functions may have the tables and queues of the others."""
    return [folder / name for name in TEMPLATE_FILES if b"AWS::" in _read(folder / name)][:1]


def _find_nearest(path: Path) -> list[Path]:
    if not path.exists():
        raise Refusal(f"{path} does not exist; give a project's folder, or its template, cdk.json or serverless.yml", 2)
    if not path.is_dir():
        return [path]
    n_levels = 0
    for level in _list_levels(path):
        n_levels += 1
        if files := [file for folder in level for file in find_in(folder)]:
            return files
    if shared := _find_shared(path):
        return shared
    if n_levels < DEPTH_MAX:
        raise Refusal(f"{path.resolve()} has too many folders to search; run this command in a project's folder")
    raise Refusal(
        f"found no SAM template, cdk.json or serverless.yml in {path.resolve()} or up to {DEPTH_MAX - 1} folders "
        "below it. Run this command in a project's folder, or name the file: lambdainvoke dev FILE"
    )


def _is_part_of(file: Path, other: Path) -> bool:
    """Whether it is a service of that Compose file, or a nested stack or included file of that project."""
    if other.name in COMPOSE_FILES:
        return file.name in SERVICE_FILES and file.is_relative_to(other.parent)
    path = re.escape(os.fsencode(os.path.relpath(file, other.parent)))
    mention = rb"""(Location|TemplateURL)['"]?\s*:\s*['"]?(\./)?%s|file\((\./)?%s\)\}""" % (path, path)
    return re.search(mention, _read(other)) is not None


def _drop_parts(files: list[Path]) -> list[Path]:
    if len(files) > 4 * PROJECTS_MAX:  # they are too many to run together, and to compare
        return files
    return [file for file in files if not any(_is_part_of(file, other) for other in files if other != file)] or files


def _find_all(top: Path, nearest: list[Path]) -> list[str]:
    """Adds the projects at any depth whose files have the usual names."""
    usual = {"cdk.json", *COMPOSE_FILES, *SERVICE_FILES, *TEMPLATE_FILES}
    folders = (folder for level in _list_levels(top) for folder in level)
    candidates = [folder for folder in folders if any(entry.name in usual for entry in _list(folder))]
    others = [file for folder in candidates for file in find_in(folder) or _find_shared(folder) if file.name in usual]
    return [str(file) for file in _drop_parts(list(dict.fromkeys(nearest + others)))]


def _find_without_compose(top: Path) -> list[Path]:
    for level in _list_levels(top):
        if files := [file for folder in level for file in find_in(folder, with_compose=False)]:
            return files
    return []


def _choose_in(path: Path, options: Options) -> list[str]:
    """A project that is the only choice apart from Compose files wins, and a message names the other command."""
    nearest = _find_nearest(path)
    composed = [str(file) for file in nearest if file.name in COMPOSE_FILES]
    if composed and len(others := _find_without_compose(path)) == 1:
        say(f"to run the services of the Compose file instead of {others[0]}:\n    {options.format_command(composed)}")
        return [str(others[0])]
    together = _find_all(path, nearest)
    can_run_together = 1 < len(together) <= PROJECTS_MAX
    command = options.format_command(together)
    if len(nearest) == 1:
        if can_run_together:
            say(f"there are more projects here. If they are one application, run them together:\n    {command}")
        return [str(nearest[0])]
    commands = {str(file): options.format_command([str(file)]) for file in nearest}
    problem = "there are several projects"
    if can_run_together:
        commands["all"] = command
        problem += " (the last choice runs all of them together, as one application)"
    answer = choose(problem, commands)
    return together if answer == "all" else [answer]


def drop_excluded(projects: list[Project], options: Options) -> list[Project]:
    remaining = projects
    for path in options.excluded:
        named = [each for each in projects if Path(path).resolve() in (each.file.resolve(), each.folder.resolve())]
        if not named:
            files = [str(each.file) for each in projects]
            raise Refusal(f"--exclude must name one of these files or its folder, but is {path}:" + indent(files), 2)
        remaining = [each for each in remaining if each not in named]
    if projects and not remaining:
        raise Refusal("--exclude leaves no project to run", 2)
    return remaining


def find(options: Options) -> list[Project]:
    """Among several paths, a folder stands for all the projects that are nearest to its top."""
    paths = [Path(each) for each in options.paths or ["."]]
    if len(paths) == 1:
        return [Project(Path(file)) for file in _choose_in(paths[0], options)]
    return [Project(file) for path in paths for file in _drop_parts(_find_nearest(path))]
