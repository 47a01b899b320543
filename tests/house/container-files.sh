#!/bin/sh
# container-files.sh - every documented command publishes a container's ports on loopback only, and ministack has one version everywhere.
cd "$(dirname "$0")/../.." || exit 1
"${PYTHON:-python3}" -B - <<'END'
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, "lib/launcher")
from lambdainvoke_dev.cache import MINISTACK

CONTAINER = Path("lib/packaging/container")
ENGINE = r"\b(?:docker|podman|nerdctl) (?:container |compose )?(?:run|create)\b.*"


def list_open_ports(text: str) -> list[str]:
    """Finds them in commands, in options that the prose quotes, and in the `ports` of Compose files."""
    text = text.replace("\\\n", " ")
    commands = "\n".join(re.findall(ENGINE, text))
    published = re.findall(r" (?:-[dit]*p|--publish)[ =]?['\"]?([^\s'\"]+)", commands)
    published += re.findall(r"(?:-p|--publish)[ =]([\d.:-]+:\d+)", text)
    published += re.findall(r" (-P|--publish-all|--net(?:work)?[ =]host)\b", commands)
    published += re.findall(r"network_mode: *['\"]?host", text)
    for inline, block in re.findall(r"^ *ports:(?: *\[(.*)\]|.*\n((?: *[-#].*\n)+))", text, re.M):
        published += re.findall(r"[^\s,'\"]+", inline) + re.findall(r"^ *- *['\"]?([^\s'\"]+)", block, re.M)
    return [each for each in published if not each.startswith("127.0.0.1:")]


for sample in ("docker run -p 9001:9001 x", "podman run \\\n --publish=9001 x", "docker run -P x", "docker run --network host x",
               "as in -p 0.0.0.0:1:1", "ports:\n  - 127.0.0.1:1:1\n  - '2:2'\n", 'ports: ["1:1"]\n'):
    assert list_open_ports(sample), sample

files = [Path("README.md"), *CONTAINER.iterdir(), Path("lib/server/common/help.c"), Path("lib/cli/dev.c")]
for top in "man", "examples":
    for folder, below, names in os.walk(top):
        below[:] = [name for name in below if name != "node_modules"]
        files += [Path(folder, name) for name in names if re.search(r"\.(md|[1-8])$|compose.*\.ya?ml$", name)]
bad = [f"{file} does not publish on 127.0.0.1: {port}" for file in files for port in list_open_ports(file.read_text())]

for file in CONTAINER / "Containerfile", CONTAINER / "compose.yaml", Path(".ci/needs.sh"):
    if set(re.findall(r"ministack==[\w.]+", file.read_text())) != {MINISTACK.pins[0]}:
        bad.append(f"{file} must name {MINISTACK.pins[0]}, as cache.py does")
if " ".join(MINISTACK.pins) + "\n" not in (CONTAINER / "Containerfile").read_text():
    bad.append(f"the Containerfile must install {' '.join(MINISTACK.pins)}, as cache.py does")
sys.exit("\n".join(bad) or 0)
END
