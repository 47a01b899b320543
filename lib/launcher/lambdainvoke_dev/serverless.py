"""Runs `serverless package` for `lambdainvoke dev --synth`."""

from __future__ import annotations

import shlex
import shutil
import subprocess

from . import identity, tools
from .find import Project
from .options import Options
from .terminal import Refusal, say

OUTPUT = ".serverless"
# Version 3 loads a plugin that is an ES module only if require() fails for it, as it did before Node.js 20.19.
OLD_REQUIRE = "--no-experimental-require-module"


def is_installed(project: Project) -> bool:
    return shutil.which("serverless", path=tools.make_path(project.folder)) is not None


def _knows_old_require() -> bool:
    node = shutil.which("node")
    return node is not None and subprocess.call([node, OLD_REQUIRE, "-e", ""], stderr=subprocess.DEVNULL) == 0


def package(project: Project, options: Options) -> int:
    if not is_installed(project):
        raise Refusal(f"the Serverless Framework was not found; run `npm install serverless@3` in {project.folder}")
    environment = tools.make_environment(project.folder, options)
    environment.setdefault("SLS_TELEMETRY_DISABLED", "1")
    environment.setdefault("SLS_NOTIFICATIONS_MODE", "off")
    tools.preload(environment, "placeholders.cjs")
    if _knows_old_require():
        tools.add_node_option(environment, OLD_REQUIRE)
    command = ["serverless", "package", "--config", project.file.name]
    if identity.is_hidden_from_framework(options):
        tools.preload(environment, "dashboard.cjs")
        command += ["--aws-profile", identity.PROFILE]  # it takes precedence over provider.profile
    if options.stage:
        command += ["--stage", options.stage]
    if region := options.value("--region"):
        command += ["--region", region]
    say(shlex.join(command))
    return subprocess.call(command, cwd=project.folder, env=environment)
