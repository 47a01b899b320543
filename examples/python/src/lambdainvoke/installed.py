"""Tells installed packages from the test's own modules, and finds those that a function would not have on AWS."""

from __future__ import annotations

import csv
import functools
import os
import re
import sys
from importlib import metadata
from pathlib import Path
from typing import TYPE_CHECKING

from .text import decode_file

if TYPE_CHECKING:
    from .code import Code

# Lambda's Python runtimes include these, with their dependencies. No handler deploys the test's tools.
_OF_THE_RUNTIME = (
    "boto3",
    "botocore",
    "s3transfer",
    "jmespath",
    "dateutil",
    "six",
    "urllib3",
    "awslambdaric",
    "simplejson",
    "snapshot_restore_py",
    "pip",
    "setuptools",
    "pkg_resources",
    "aws_durable_execution_sdk_python",
    "lambdainvoke",
)
_OTHER_BUILDS = ("pyproject.toml", "Pipfile", "setup.py", "Makefile", "poetry.lock", "uv.lock")
_REQUIREMENT = re.compile(r"([A-Za-z0-9][\w.-]*)\s*(?:\[([^\]]*)\])?\s*(?:$|[<>=!~;(@\\]|--hash)")
_NAMING_OPTIONS = ("-e", "--editable", "-r", "--requirement")
_LEVELS_UP = 3  # from the code to the folder of the project
_MOST_FILES = 20  # of requirements that include each other


class _Unknown(Exception):
    """The function's packages cannot be known."""


@functools.lru_cache(maxsize=256)
def _has_distributions(folder: str) -> bool:
    return os.path.basename(folder) in ("site-packages", "dist-packages") or any(Path(folder).glob("*.dist-info"))


@functools.lru_cache(maxsize=16)
def _list_linked_folders(path: tuple[str, ...]) -> frozenset[str]:
    """The folders that .pth files name, as after `pip install -e`."""
    files = [file for folder in path if _has_distributions(folder) for file in Path(folder).glob("*.pth")]
    lines = [(file, line) for file in files for line in file.read_text(errors="replace").splitlines()]
    return frozenset(os.path.normpath(file.parent / line.strip()) for file, line in lines if line.strip())


def _list_installed(folder: str) -> set[str]:
    """The files and folders that pip has put directly into this one."""
    installed: set[str] = set()
    for record in Path(folder).glob("*.dist-info/RECORD"):
        rows = csv.reader(record.read_text(errors="replace").splitlines())
        installed.update(row[0].partition("/")[0] for row in rows if row)
    return installed


def list_own_names(folder: str) -> dict[str, bool]:
    """The top-level modules in a folder, and whether each is a namespace package. Packages that pip has installed there are left out:
    they are imported once for the process, because their extension modules cannot be loaded twice."""
    names: dict[str, bool] = {}
    installed = {name.removesuffix(".py") for name in _list_installed(folder)}
    for entry in Path(folder).iterdir():
        if entry.suffix == ".py":
            names[entry.stem] = False
        elif entry.name.isidentifier() and entry.is_dir():
            names.setdefault(entry.name, not (entry / "__init__.py").exists())
    return {name: is_namespace for name, is_namespace in names.items() if name not in installed and name != "__main__"}


def is_in_a_package(name: str, file: str) -> bool:
    """Whether the file of this top-level module, or of one below it, was installed. A function's folder may have such files too.
    The path decides, because a script's module is not named after its file."""
    root = file.rpartition(os.sep + name + os.sep)[0]
    if root:
        return name in _list_installed(root)
    return os.path.basename(file) in _list_installed(os.path.dirname(file))


def is_installed(name: str, roots: list[str]) -> bool:
    """A module outside of the module path comes from the finder of an editable installation, unless the test has imported it."""
    if name in _OF_THE_RUNTIME or any(map(_has_distributions, roots)):
        return True
    if _list_linked_folders(tuple(sys.path)).intersection(roots):
        return True
    return not set(map(os.path.abspath, sys.path)).intersection(roots) and name in metadata.packages_distributions()


def _read_requirements(file: Path, seen: set[Path]) -> list[str]:
    if file in seen:
        return []
    seen.add(file)
    if len(seen) > _MOST_FILES or not file.is_file():
        raise _Unknown
    text = decode_file(file.read_bytes(), errors="replace")
    found: list[str] = []
    for line in (line.partition("#")[0].strip() for line in text.splitlines()):
        included = re.match(r"(?:-r|--requirement)[\s=]*(.+)", line)
        if included:
            found += _read_requirements((file.parent / included[1]).resolve(), seen)
        elif line and (not line.startswith("-") or line.startswith(_NAMING_OPTIONS)):
            found.append(line)
    return found


def _list_top_names(distribution: metadata.Distribution) -> set[str]:
    record = distribution.read_text("RECORD") or ""
    names = set(re.findall(r"^\w+", record, re.MULTILINE)) | set(
        (distribution.read_text("top_level.txt") or "").split()
    )
    if not names or ".pth," in record:
        raise _Unknown
    return names


@functools.lru_cache(maxsize=64)
def _list_provided(requirements: tuple[str, ...]) -> frozenset[str]:
    """The top-level modules of these packages and their dependencies. Markers other than extras count as true."""
    names: set[str] = set()
    pending = [(line, ";" in line) for line in requirements]
    seen: set[tuple[str, str | None]] = set()
    while pending:
        line, is_conditional = pending.pop()
        parts = _REQUIREMENT.match(line)
        if parts is None:
            raise _Unknown
        if parts.groups() in seen:
            continue
        seen.add((parts[1], parts[2]))
        try:
            distribution = metadata.distribution(parts[1])
        except metadata.PackageNotFoundError:
            if is_conditional:
                continue
            raise _Unknown from None
        names |= _list_top_names(distribution)
        extras = {extra.strip().replace("_", "-") for extra in (parts[2] or "").lower().split(",")}
        for dependency in distribution.requires or []:
            needed = {extra.replace("_", "-") for extra in re.findall(r"extra *== *['\"]([^'\"]*)", dependency.lower())}
            if not needed or needed & extras:
                pending.append((dependency, ";" in dependency))
    return frozenset(names)


def _declares_packages(folder: Path) -> bool:
    """A project's build may export its dependencies into the function's folder."""
    file = folder / "pyproject.toml"
    return (folder / "Pipfile").is_file() or (file.is_file() and b"dependencies" in file.read_bytes())


def is_missing_on_aws(name: str, code: Code) -> bool:
    """False also if that cannot be known."""
    if name in _OF_THE_RUNTIME or code.sources is None:
        return False
    folders = [Path(folder) for folder in code.sources]
    listed = [folder for folder in folders if (folder / "requirements.txt").is_file()]
    if any((folder / file).exists() for folder in folders if folder not in listed for file in _OTHER_BUILDS):
        return False
    if folders[0] not in listed and any(map(_declares_packages, folders[0].parents[:_LEVELS_UP])):
        return False
    for folder in (code.folder, *code.layers, code.packages):  # it may have been imported from elsewhere first
        if folder and (Path(folder, name).exists() or Path(folder, name + ".py").exists()):
            return False
    try:
        lines = [line for folder in listed for line in _read_requirements(folder / "requirements.txt", set())]
        return name not in _list_provided(tuple(lines))
    except _Unknown:
        return False
