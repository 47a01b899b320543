"""Finds the SAM template, CDK app or Serverless Framework service that is nearest to the top of a folder."""

from __future__ import annotations

import enum
import os
import re
import shlex
from dataclasses import dataclass
from pathlib import Path

from .terminal import Refusal, choose, say

DEPTH_MAX = 5
FOLDERS_MAX = 10_000
TEMPLATE_BYTES_MAX = 4 << 20
NOT_SEARCHED = {"node_modules", "cdk.out", "site-packages", "vendor", "__pycache__"}
SERVICE_FILES = [f"serverless.{suffix}" for suffix in ("yml", "yaml", "json", "js", "cjs", "mjs", "ts")]
TEMPLATE_FILES = ["template.yaml", "template.yml", "template.json"]
TEMPLATE_SUFFIXES = (".yaml", ".yml", ".json", ".template")
RUNNABLE_TYPE = re.compile(
    rb"(Type|Transform)['\"]?\s*:\s*['\"]?AWS::(Serverless|Lambda::Function|CloudFormation::Stack\b)"
)


class Kind(enum.Enum):
    SAM = "template"
    CDK = "CDK app"
    SERVERLESS = "Serverless Framework service"


@dataclass(frozen=True)
class Project:
    file: Path

    @property
    def folder(self) -> Path:
        return self.file.parent

    @property
    def kind(self) -> Kind:
        if self.file.name == "cdk.json":
            return Kind.CDK
        return Kind.SERVERLESS if _is_service(self.file) else Kind.SAM


def _read(file: Path) -> bytes:
    """Without its NUL bytes, UTF-16 can be searched like ASCII."""
    if not os.path.isfile(file) or not os.access(file, os.R_OK):
        return b""
    with file.open("rb") as stream:
        return stream.read(TEMPLATE_BYTES_MAX).replace(b"\0", b"")


def _is_service(file: Path) -> bool:
    """Handlers and SAM templates have these names too, but no provider."""
    return file.name in SERVICE_FILES and b"provider" in _read(file)


def _is_template(file: Path) -> bool:
    return file.suffix in TEMPLATE_SUFFIXES and RUNNABLE_TYPE.search(_read(file)) is not None


def _list(folder: Path) -> list[Path]:
    try:
        return sorted(entry for entry in folder.iterdir() if not entry.name.startswith("."))
    except PermissionError:
        return []


def _find_in(folder: Path) -> list[Path]:
    """Beside a file with a framework's usual name, other templates are its parts or its output."""
    usual = [folder / "cdk.json"] if os.path.isfile(folder / "cdk.json") else []
    usual += [folder / name for name in SERVICE_FILES if _is_service(folder / name)][:1]
    usual += [folder / name for name in TEMPLATE_FILES if _is_template(folder / name)][:1]
    return usual or [file for file in _list(folder) if _is_template(file)]


def _is_searched(entry: Path) -> bool:
    return entry.name not in NOT_SEARCHED and os.path.isdir(entry) and not entry.is_symlink()


def _choose_project(files: list[str]) -> Project:
    if all(Project(Path(file)).kind is Kind.SAM for file in files):
        together = shlex.join(word for file in files for word in ("--template", file))
        say(f"if these templates are the stacks of one application, run them together:\n    lambdainvoke dev {together}")
    return Project(Path(choose("there are several projects", files, "lambdainvoke dev")))


def find(path: Path) -> Project:
    if not path.exists():
        raise Refusal(f"{path} does not exist; give a project's folder, or its template, cdk.json or serverless.yml", 2)
    if not path.is_dir():
        return Project(path)
    level = [path]
    for _ in range(DEPTH_MAX):
        files = [str(file) for folder in level for file in _find_in(folder)]
        if len(files) > 1:
            return _choose_project(files)
        if files:
            return Project(Path(files[0]))
        level = [entry for folder in level for entry in _list(folder) if _is_searched(entry)]
        if len(level) > FOLDERS_MAX:
            raise Refusal(f"{path.resolve()} has too many folders to search; run this command in a project's folder")
    raise Refusal(
        f"found no SAM template, cdk.json or serverless.yml in {path.resolve()} or up to {DEPTH_MAX - 1} folders "
        "below it. Run this command in a project's folder, or name the file: lambdainvoke dev FILE"
    )
