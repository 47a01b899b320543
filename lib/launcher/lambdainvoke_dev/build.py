"""Chooses and runs the commands that produce a project's template and code. The server repeats them after a save."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import sys
from pathlib import Path

from . import cache, cdk, identity, processes, serverless, tools
from .dry_run import DryRun
from .emulator import Emulator
from .find import Kind, Project
from .options import Options
from .terminal import Refusal, say

# The value of --build for one function. An environment variable's name has an underscore, or no lowercase letter.
HAS_ID = re.compile(r"(?=\w*[a-z])[A-Za-z0-9-]+=")


def _in_folder(folder: Path, command: str) -> str:
    relative = os.path.relpath(folder)
    return command if relative == "." else f"cd {shlex.quote(os.path.join('.', relative))} && {command}"


def _read_script(folder: Path) -> str | None:
    """Returns the command for the `build` script of package.json, or for the target `build` of a Makefile."""
    if "build" in tools.read_section(folder / "package.json", "scripts"):
        return _in_folder(folder, "npm run build")
    makefile = folder / "Makefile"
    if makefile.is_file() and re.search(rb"^build *:(?!=)", makefile.read_bytes(), re.MULTILINE):
        return _in_folder(folder, "make build")
    return None


class Build:
    """A --build for the whole project replaces all commands that the launcher would choose."""

    def __init__(self, project: Project, options: Options, installer: cache.Installer, emulator: Emulator) -> None:
        self._project = project
        self._options = options
        self._installer = installer
        self._emulator = emulator
        self._given = [command for command in options.values("--build") if not HAS_ID.match(command)]
        self._scripts: list[str] = []
        self._tried: set[str] = set()
        self._folders: list[str] = []  # of the scripts
        # Code is missing only at the first start, but its script must also run at later ones.
        self._record = f"projects/{cache.digest(str(project.file.resolve()))}.json"

    def make_template(self) -> list[str]:
        """Runs the framework, and returns the server options that name its output."""
        project = self._project
        if self._given:
            for command in self._given:
                self._require(self._run(command))
        else:
            self._run_scripts(tools.read_json(cache.folder() / self._record).get("scripts", []))
            self._require(self._run_framework() or self._repair())
        if project.kind is Kind.SAM:
            return ["--template", str(project.file)]
        if project.kind is Kind.SERVERLESS:
            return ["--template", str(project.folder / serverless.OUTPUT), "--from-source"]
        output = project.folder / cdk.OUTPUT
        if self._given:
            output = project.folder / tools.read_json(project.file).get("output", "cdk.out")
        cdk.warn_of_lookups(output)
        assembly = cdk.choose_assembly(output, self._options.stage)
        region = cdk.find_region(assembly)
        return ["--template", str(assembly), "--from-source", *(["--region", region] if region else [])]

    def make_code(self, found: DryRun) -> None:
        """Runs the builds for the code that is missing. If one fails, the server starts and lists its functions."""
        if self._given:
            return
        missing = [problem["Subject"] for problem in found.list_problems("missing-code")]
        unbuilt = [problem["Subject"] for problem in found.list_problems("not-built")]
        can_use_sam = bool(unbuilt) and self._project.kind is Kind.SAM and shutil.which("sam") is not None
        is_built_by_sam = can_use_sam and self._run_scripts([str(self._project.file)])
        if self._run_scripts(missing if is_built_by_sam else missing + unbuilt):
            self._require(self._run_framework())
        if self._scripts:
            self._remember_scripts()

    def list_server_options(self) -> list[str]:
        commands = [] if self._given else [*map(self._wrap_script, self._scripts), *self._list_framework_commands()]
        return [word for command in commands for word in ("--rebuild", command)]

    def _wrap_script(self, command: str) -> str:
        """The command itself hides the user's AWS identity, because the server repeats it in its own environment."""
        if identity.is_asked_for(self._options):
            return command
        return shlex.join([processes.name_beside("lambdainvoke"), "dev", "--without-aws", command])

    def _make_sam_command(self, template: Path) -> str:
        words = ["SAM_CLI_TELEMETRY=0", "sam", "build", "--template", template.name]
        if not identity.is_asked_for(self._options):
            words += ["--profile", identity.PROFILE]  # samconfig.toml may name a hidden one
        return shlex.join(words)

    def _list_framework_commands(self) -> list[str]:
        if self._project.kind is Kind.SAM:
            return []
        words = [processes.name_beside("lambdainvoke"), "dev", "--synth", str(self._project.file)]
        values = {name: self._options.value(name) for name in ("--account", "--region")}
        values |= {"--stage": self._options.stage, "--emulator": self._emulator.url}
        for name, value in values.items():
            if value:
                words += [name, value]
        if identity.is_asked_for(self._options):
            words.append("--aws-credentials")
        return [shlex.join(words)]

    def _run_framework(self) -> bool:
        project = self._project
        if project.kind is Kind.SERVERLESS and not serverless.is_installed(project):
            if not self._installer.provide(cache.SERVERLESS):
                raise Refusal("the service cannot be packaged without the Serverless Framework")
        if all(map(self._run, self._list_framework_commands())):
            return True
        lacks_esbuild = (project.folder / cdk.OUTPUT / cdk.NEEDS_ESBUILD).exists() and not cache.ESBUILD.is_installed()
        return lacks_esbuild and self._installer.provide(cache.ESBUILD) and self._run_framework()

    def _repair(self) -> bool:
        """A framework fails if the code that it should package is missing, or if the app itself is not compiled."""
        is_repaired = self._run_scripts([str(self._project.folder)]) and self._run_framework()
        if is_repaired:
            self._remember_scripts()
        return is_repaired

    def _require(self, has_succeeded: bool) -> None:
        if not has_succeeded:
            raise Refusal(
                f"the build of {self._project.file} has failed; see its output above. Install the project's "
                "dependencies and set the environment variables that it needs, or give your own command with --build"
            )

    def _find_script(self, path: Path) -> tuple[Path, str] | None:
        """Returns the nearest build script at or above a path, within the project. A template's is `sam build`."""
        project = self._project
        if path == project.file.resolve():
            return path, _in_folder(project.folder, self._make_sam_command(path))
        for folder in (path, *path.parents):
            is_in_project = folder.is_relative_to(Path.cwd()) or folder.is_relative_to(project.folder.resolve())
            is_copy = "cdk.out" in folder.parts
            if is_in_project and not is_copy and (command := _read_script(folder)):
                return folder, command
        return None

    def _run_scripts(self, paths: list[str]) -> bool:
        """Runs the scripts of these paths that have not run yet. Returns whether one has succeeded."""
        n_before = len(self._scripts)
        for folder, command in filter(None, (self._find_script(Path(each).resolve()) for each in paths)):
            if command in self._tried:
                continue
            self._tried.add(command)
            if not self._run(self._wrap_script(command)):
                say(f"warning: `{command}` has failed, so it does not run after a save. Fix it, and start again")
                if not identity.is_asked_for(self._options):
                    say(f"if it needs your AWS credentials, pass --aws-credentials, or --build {shlex.quote(command)}")
                continue
            self._scripts.append(command)
            self._folders.append(str(folder))
        return len(self._scripts) > n_before

    def _remember_scripts(self) -> None:
        known = tools.read_json(cache.folder() / self._record).get("scripts", [])
        cache.store(self._record, json.dumps({"scripts": list(dict.fromkeys(known + self._folders))}).encode())

    def _run(self, command: str) -> bool:
        """A command that calls the emulator before it runs is stopped, and runs again with it."""
        say(f"building: {command}")
        with processes.started(["/bin/sh", "-c", command], stdout=sys.stderr) as child:
            while not self._emulator.is_called(timeout_s=0.02):
                if child.poll() is not None:
                    return child.returncode == 0
        say("the build calls an AWS service, so it needs the emulator")
        if not self._emulator.start():
            raise Refusal("the project cannot be built without the emulator")
        return self._run(command)
