"""Reads the command line. lib/cli/dev.c has its --help. Each word that is not the launcher's goes to the server."""

from __future__ import annotations

import shlex
from dataclasses import dataclass, field

from .terminal import Refusal

# The values of these options may be URIs with a password.
SECRET = ("--queue", "--endpoint")


def _hide_value(option: str, value: str) -> str:
    """Any parameter may have NoEcho. A pseudo parameter and a reference to an output are no secret."""
    if option in SECRET:
        return "..."
    name, _, given = value.partition("=")
    is_secret = option == "--parameter" and given and not name.startswith("AWS::") and not given.startswith("Fn::Output:")
    return f"{name}=..." if is_secret else value


@dataclass
class Options:
    paths: list[str] = field(default_factory=list)
    excluded: list[str] = field(default_factory=list)
    stage: str | None = None
    has_consent: bool = False
    wants_emulator: bool = False
    only_synthesizes: bool = False
    reuses: bool = False
    uses_version_3: bool = False
    script: str | None = None
    server: list[str] = field(default_factory=list)

    def has(self, *names: str) -> bool:
        """Whether one of these server options is given."""
        return any(word.partition("=")[0] in names for word in self.server)

    def values(self, name: str) -> list[str]:
        """Returns the values of a server option, which may be given as `--name VALUE` or as `--name=VALUE`."""
        found = []
        for index, word in enumerate(self.server):
            if word == name:
                found += self.server[index + 1 : index + 2]
            elif word.startswith(f"{name}="):
                found.append(word.partition("=")[2])
        return found

    def value(self, name: str) -> str | None:
        values = self.values(name)
        return values[-1] if values else None

    def select(self, *names: str) -> list[str]:
        """Returns these server options with their values."""
        return [word for name in names for value in self.values(name) for word in (name, value)]

    def list_samconfig_options(self) -> list[str]:
        """The parameters of samconfig's section deploy often name the live system."""
        return [] if self.has("--config-env") else ["--no-deploy-parameters"]

    def list_exclusions(self) -> list[str]:
        return [word for path in self.excluded for word in ("--exclude", path)]

    def format_command(self, paths: list[str], *more: str) -> str:
        """Returns the user's command with other paths or more options, for a message."""
        flags = {
            "--yes": self.has_consent,
            "--with-emulator": self.wants_emulator,
            "--synth": self.only_synthesizes,
            "--reuse": self.reuses,
            "--serverless-3": self.uses_version_3,
        }
        own = [name for name, is_given in flags.items() if is_given] + (["--stage", self.stage] if self.stage else [])
        return shlex.join(["lambdainvoke", "dev", *paths, *self.list_exclusions(), *own, *more, *self.without_secrets()])

    def is_local(self) -> bool:
        addresses = filter(None, (self.value("--listen"), self.value("--api-listen")))
        return all(address.startswith(("127.", "localhost:", "[::1]:")) for address in addresses)

    def joins_cluster(self) -> bool:
        return (self.value("--queue") or "").startswith("postgres") and not self.has("--data")

    def without_secrets(self) -> list[str]:
        shown = []
        for index, word in enumerate(self.server):
            name, is_joined, value = word.partition("=")
            if is_joined and name.startswith("--"):
                word = f"{name}={_hide_value(name, value)}"
            elif index > 0:
                word = _hide_value(self.server[index - 1], word)
            shown.append(word)
        return shown


def read(arguments: list[str]) -> Options:
    options = Options()
    words = iter(arguments)
    for word in words:
        name, is_joined, value = word.partition("=")
        if word in ("--yes", "-y"):
            options.has_consent = True
        elif word == "--with-emulator":
            options.wants_emulator = True
        elif word == "--synth":
            options.only_synthesizes = True
        elif word == "--reuse":
            options.reuses = True
        elif word == "--serverless-3":
            options.uses_version_3 = True
        elif name == "--stage":
            options.stage = value if is_joined else next(words, "")
        elif name == "--exclude":
            options.excluded.append(value if is_joined else next(words, ""))
        elif name == "--without-aws":
            options.script = value if is_joined else next(words, "")
        elif word.startswith("-") or options.server or "://" in word:
            options.server.append(word)
        else:
            options.paths.append(word)
    if options.stage is not None and options.stage[:1] in ("", "-"):
        raise Refusal("--stage needs a name, as in --stage dev", 2)
    if "" in options.excluded or (options.excluded and options.has("--template")):
        raise Refusal("--exclude needs a project's file or folder, and cannot be used with --template", 2)
    has_only_region = options.server in (options.select("--region"), [f"--region={options.value('--region')}"])
    is_script_alone = has_only_region and options == Options(script=options.script, server=options.server)
    if options.script is not None and not (options.script and is_script_alone):
        raise Refusal("--without-aws needs one command and at most --region, as in --without-aws 'make build'", 2)
    if options.has("--template") and options.paths:
        raise Refusal(f"give either {options.paths[0]} or --template, because each names the project", 2)
    return options
