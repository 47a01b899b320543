"""The environment in which CDK and the Serverless Framework run, and their JSON files."""

from __future__ import annotations

import json
import os
import pkgutil
from pathlib import Path
from typing import Any

from . import cache
from .terminal import Refusal

KEY = "test"  # the emulator's access key, and also its secret
PROFILE = "lambdainvoke"


def read_json(file: Path) -> dict[str, Any]:
    """A missing file counts as empty."""
    return parse_json(file.read_bytes(), str(file)) if file.is_file() else {}


def read_section(file: Path, name: str) -> dict[str, Any]:
    """Returns an object in a JSON file. A missing or null one counts as empty."""
    section = read_json(file).get(name) or {}
    if not isinstance(section, dict):
        raise Refusal(f'"{name}" in {file} must be a JSON object')
    return section


def parse_json(text: str | bytes, origin: str) -> dict[str, Any]:
    try:
        document = json.loads(text) if text.strip() else {}
    except ValueError as error:
        raise Refusal(f"{origin} is not valid JSON: {error}") from None
    if not isinstance(document, dict):
        raise Refusal(f"{origin} must contain a JSON object")
    return document


def make_path(folder: Path) -> str:
    """Returns a PATH that has the project's programs first, and those of the cache last."""
    above = [folder.resolve(), *folder.resolve().parents]
    names = ["node_modules/.bin"] if "VIRTUAL_ENV" in os.environ else ["node_modules/.bin", ".venv/bin"]
    own = [str(each / name) for each in above for name in names if os.path.isdir(each / name)]
    cached = [str(each.path / ".bin") for each in (cache.ESBUILD, cache.SERVERLESS) if each.is_installed()]
    return os.pathsep.join([*own, *os.get_exec_path(), *cached])


def add_node_option(environment: dict[str, str], option: str) -> None:
    environment["NODE_OPTIONS"] = f"{environment.get('NODE_OPTIONS', '')} {option}".strip()


def preload(environment: dict[str, str], script: str) -> None:
    """Has Node.js load a script of this package. It cannot read the launcher's zip file, so it gets a copy."""
    copy = cache.store(script, pkgutil.get_data(__name__, script) or b"")
    add_node_option(environment, f"--require {json.dumps(str(copy), ensure_ascii=False)}")


def make_environment(folder: Path, emulator: str | None) -> dict[str, str]:
    """With an emulator, calls for AWS go there, and the user's credentials are out of the SDKs' sight."""
    environment = os.environ | {"PATH": make_path(folder)}
    if not emulator:
        return environment
    for name in ("AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_SESSION_TOKEN", "AWS_SDK_LOAD_CONFIG"):
        environment.pop(name, None)
    profile = f"[{PROFILE}]\naws_access_key_id = {KEY}\naws_secret_access_key = {KEY}\n"
    preload(environment, "redirect.cjs")
    return environment | {
        "AWS_ENDPOINT_URL": emulator,
        "AWS_ACCESS_KEY_ID": KEY,
        "AWS_SECRET_ACCESS_KEY": KEY,
        "AWS_SHARED_CREDENTIALS_FILE": str(cache.store("credentials", profile.encode())),
        "AWS_CONFIG_FILE": os.devnull,
        "AWS_EC2_METADATA_DISABLED": "true",
        "LAMBDAINVOKE_PLACEHOLDER_KEY": KEY,
    }
