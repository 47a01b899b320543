"""Changes the environment variables of the process while an engine is open, so that the test's own boto3 clients work without an AWS account."""

from __future__ import annotations

import configparser
import os
from contextlib import ExitStack


def set_variable(name: str, value: str, cleanups: ExitStack) -> None:
    before = os.environ.get(name)

    def restore() -> None:
        if os.environ.get(name) != value:
            return  # the test has set it meanwhile
        if before is None:
            del os.environ[name]
        else:
            os.environ[name] = before

    os.environ[name] = value
    cleanups.callback(restore)


def _has_configured_region() -> bool:
    path, profile = (
        os.path.expanduser(os.environ.get("AWS_CONFIG_FILE", "~/.aws/config")),
        os.environ.get("AWS_PROFILE", "default"),
    )
    if not os.path.isfile(path):
        return False
    config = configparser.RawConfigParser(strict=False)
    try:
        config.read(path)
    except (configparser.Error, UnicodeDecodeError):
        return False  # botocore reports it
    return any(config.has_option(section, "region") for section in (profile, f"profile {profile}"))


def set_default_region(region: str, cleanups: ExitStack) -> None:
    if "AWS_DEFAULT_REGION" not in os.environ and not _has_configured_region():
        set_variable("AWS_DEFAULT_REGION", region, cleanups)
