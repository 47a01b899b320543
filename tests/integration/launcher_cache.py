"""Gives a test its own cache for `lambdainvoke dev`, with links to the packages that `make all-deps` has installed."""

import os
from pathlib import Path

INSTALLED = Path(os.environ.get("VENV", "build/venv"), "cache/lambdainvoke/dev").resolve()


def link_launcher_cache(cache_home):
    folder = Path(cache_home, "lambdainvoke/dev")
    folder.mkdir(parents=True)
    for marker in INSTALLED.glob("*/installed"):
        (folder / marker.parent.name).symlink_to(marker.parent)
