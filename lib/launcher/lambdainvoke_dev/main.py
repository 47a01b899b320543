"""The launcher's steps: find the project, build it, ask the server what it needs, provide that, and start the server."""

from __future__ import annotations

import contextlib
import fnmatch
import os
import re
import shlex
import subprocess
import sys

from . import cache, cdk, compose, identity, ports, processes, samconfig, unconnected
from .build import Build
from .dry_run import DryRun, fill_parameters
from .emulator import Emulator
from .find import PROJECTS_MAX, Kind, Project, drop_excluded, find
from .options import Options, read
from .synth import Synthesis
from .terminal import Refusal, format_variables, indent, say

FIRST_PORT = 9001
CHECK_INTERVAL_S = 0.2
FIRST_NODE_WITH_SDK_3 = 18


def check_server_options(options: Options) -> None:
    """Finds a mistyped option before the build, which may take minutes. The server prints the error."""
    command = [processes.find_beside("lambdainvoked"), *options.server, "--version"]
    if options.has("--version"):
        sys.exit(subprocess.call(command))
    if status := subprocess.call(command, stdout=subprocess.DEVNULL):
        sys.exit(status)


def check_stray_arguments(options: Options) -> None:
    """Finds a path after a server option. Only the server knows which of its options take a value, so it is asked:
    it accepts the words before a stray argument, and refuses those before a value."""
    for index, word in enumerate(options.server):
        if word.startswith("-"):
            continue
        # An option that lacks its value takes --version for it, and the unknown option then ends the server.
        command = [processes.find_beside("lambdainvoked"), *options.server[:index], "--version", "--unknown"]
        if subprocess.call(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) == 0:
            shown = word if os.path.exists(word) else "that is no option's value"  # it may be a URI with a password
            advice = "The project's path comes first: lambdainvoke dev PATH ... [option ...]"
            raise Refusal(f"unexpected argument {shown}. {advice}", 2)


def find_projects(options: Options, installer: cache.Installer) -> list[Project]:
    """Puts the files that it has found into options.paths, for the commands that are printed or run later."""
    given = find(options)
    options.paths = [str(each.file) for each in given]
    projects = compose.expand(given, options, installer)
    if len(projects) > PROJECTS_MAX:
        raise Refusal(f"at most {PROJECTS_MAX} projects can run together, but there are {len(projects)}; name fewer", 2)
    return projects


def choose_api_port(projects: list[Project], options: Options) -> list[str]:
    """The first port that a samconfig has for `sam local start-api` is that of the first API."""
    for project in [] if options.has("--api-listen") else projects:
        if port := samconfig.find_setting(project.folder, options, "local_start_api", "port"):
            if not port.isdecimal() or int(port) > 65535:
                raise Refusal(f"port must be between 0 and 65535, but is {port} (samconfig beside {project.file})")
            return ["--api-listen", f"{ports.ADDRESS}:{port}"]
    return []


def find_sdk(runtime: str, options: Options) -> cache.Package | None:
    """Returns the SDK or runtime client that AWS's runtime of this name contains, unless the user gives one."""
    if any(fnmatch.fnmatchcase(runtime, given.partition("=")[0]) for given in options.values("--sdk")):
        return None
    if node := re.match(r"nodejs(\d+)", runtime):
        return cache.SDK_3 if int(node[1]) >= FIRST_NODE_WITH_SDK_3 else cache.SDK_2
    if runtime.startswith("java"):
        return cache.JAVA_CLIENT
    return cache.BOTO3 if runtime.startswith("python") else None


def provide(found: DryRun, options: Options, installer: cache.Installer, emulator: Emulator) -> list[str]:
    """Installs and starts what the functions need, and returns the server options for it."""
    sdks = {runtime: sdk for runtime in found.list_runtimes() if (sdk := find_sdk(runtime, options))}
    starts_emulator = emulator.can_start() and (options.wants_emulator or found.needs_emulator())
    packages = list(sdks.values())
    if starts_emulator:
        packages.append(cache.MINISTACK)
    if found.list_problems("missing-esbuild"):
        packages.append(cache.ESBUILD)
    installer.provide(*packages)
    if starts_emulator:
        emulator.start()
    chosen = emulator.list_server_options()
    for runtime, sdk in sdks.items():
        if sdk.is_installed():
            chosen += ["--sdk", f"{runtime}={sdk.path}"]
    return chosen


def format_url(options: Options) -> str:
    return f"{'https' if options.has('--tls-cert') else 'http'}://{options.value('--listen')}"


def choose_listener(options: Options) -> list[str]:
    """The server refuses --admin on other addresses than loopback."""
    chosen = ["--admin"] if options.is_local() else []
    if options.has("--listen", "--dry-run"):
        return chosen
    with ports.listen(FIRST_PORT) as listener:
        port = listener.getsockname()[1]
    chosen += ["--listen", f"{ports.ADDRESS}:{port}"]
    url = format_url(Options(server=chosen + options.server))
    if options.is_local():
        say(f"the web console will be at {url}")
    if port != FIRST_PORT:
        say(f"port {FIRST_PORT} is in use, so commands such as `lambdainvoke invoke` need --endpoint {url}")
    return chosen


def choose_options(options: Options, installer: cache.Installer, emulator: Emulator) -> list[str]:
    """With --template, the user has done the framework's work."""
    projects = [] if options.has("--template") else find_projects(options, installer)
    is_template = all(each.kind is Kind.SAM for each in projects)
    if options.stage and is_template:
        raise Refusal("--stage is for CDK and the Serverless Framework. For a template, use --config-env", 2)
    build = Build(projects, options, installer, emulator) if projects else None
    projects = drop_excluded(projects, options)
    for project in projects:
        say(f"found the {project.kind.value} {project.file}")
    chosen = build.make_templates() if build else []
    parameters, found = fill_parameters([*chosen, *options.list_samconfig_options()], options.server)
    if parameters and not options.is_local():
        problem = (
            "placeholders are predictable, so a server on a network does not get them. Set these with --parameter:"
        )
        raise Refusal(problem + indent([each.partition("=")[0] for each in parameters[1::2]]))
    if build:
        build.make_code(found)
        chosen += build.list_server_options()
    chosen += provide(found, options, installer, emulator)
    if is_template:  # only a framework knows the emulator's URL, and may call it after a save
        emulator.stop_listening()
    if parameters:
        advice = "Set them with --parameter NAME=VALUE"
        if is_template:
            advice += ", or with parameter_overrides in [default.global.parameters] of samconfig.toml"
        say(f"warning: these parameters have no value, and get placeholders. {advice}:" + indent(parameters[1::2]))
    listener = choose_listener(options)
    if emulator.list_server_options() and not options.has("--dry-run"):
        keys = format_variables({"AWS_ACCESS_KEY_ID": identity.KEY, "AWS_SECRET_ACCESS_KEY": identity.KEY})
        url = format_url(Options(server=listener + options.server))
        say(f"to run your own scripts here, use the server's region and {keys}AWS_ENDPOINT_URL={url}")
    unconnected.advise(projects, found, parameters[1::2], options)
    chosen += choose_api_port(projects, options)
    if not options.joins_cluster():
        chosen.append("--keep-going")
    return [*chosen, *parameters, *options.list_samconfig_options(), "--no-sam-local", *listener]


def serve(chosen: list[str], options: Options, emulator: Emulator) -> int:
    """Prints the server's command line, and runs it. The user's options come last, so they take precedence."""
    command = [processes.name_beside("lambdainvoked"), *chosen]
    shown = shlex.join([*command, *options.without_secrets()])
    environment = os.environ | {"_LAMBDAINVOKE_IS_DEV": "1"}  # the log may then quote requests
    if cache.ESBUILD.is_installed():
        programs = str(cache.ESBUILD.path / ".bin")
        environment["PATH"] = os.pathsep.join([*os.get_exec_path(), programs])
        shown = f"PATH=$PATH:{shlex.quote(programs)} {shown}"
    say(f"starting the server:\n    {shown}")
    with processes.started([*command, *options.server], env=environment) as server:
        processes.on_stop_signal(lambda number, _: server.send_signal(number))
        while server.poll() is None:
            emulator.check()
            if emulator.is_called(CHECK_INTERVAL_S):
                say("warning: the build now calls an AWS service. Start this command again, to get the emulator")
                emulator.stop_listening()
    if server.returncode < 0:
        raise Refusal(f"the server was ended by signal {-server.returncode}", 128 - server.returncode)
    return server.returncode


def synthesize(options: Options) -> int:
    projects = find_projects(options, cache.Installer(options.has_consent))
    if all(each.kind is Kind.SAM for each in projects):
        raise Refusal(f"--synth is for CDK and the Serverless Framework, but {projects[0].file} is a template", 2)
    return Synthesis(projects, options).run()


def launch(arguments: list[str]) -> int:
    if cdk.AS_DOCKER in os.environ:
        return cdk.stand_in_for_docker(arguments)
    options = read(arguments)
    if options.script:
        return subprocess.call(options.script, shell=True, env=identity.hide(os.environ, options.value("--region")))
    check_server_options(options)
    check_stray_arguments(options)
    if options.only_synthesizes:
        return synthesize(options)
    installer = cache.Installer(options.has_consent)
    with contextlib.ExitStack() as children:
        emulator = Emulator(options, installer, children)
        return serve(choose_options(options, installer, emulator), options, emulator)


def main() -> None:
    processes.on_stop_signal(lambda number, _: sys.exit(128 + number))
    try:
        sys.exit(launch(sys.argv[1:]))
    except Refusal as refusal:
        say(f"error: {refusal}")
        sys.exit(refusal.status)
    except OSError as error:
        say(f"error: {error}")
        sys.exit(1)
