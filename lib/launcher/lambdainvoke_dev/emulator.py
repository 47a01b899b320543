"""Starts ministack when a project turns out to need it."""

from __future__ import annotations

import contextlib
import os
import re
import select
import shlex
import socket
import subprocess
import tempfile
import time

from . import cache, identity, ports, processes, tools
from .options import Options
from .terminal import Refusal, format_variables, say

FIRST_PORT = 4566
START_TIMEOUT_S = 120
LOG_TAIL_BYTES = 4000
# ministack gets only these variables of the shell. It obeys common names, and would send real mail to SMTP_HOST.
INHERITED = re.compile(r"PATH|LD_LIBRARY_PATH|TMPDIR|TZ|LANG|(LC|SSL_CERT|DOCKER|MINISTACK)_\w+")


class Emulator:
    """The URL is known from the start. Until ministack runs, the launcher listens there, to see who needs it."""

    def __init__(self, options: Options, installer: cache.Installer, children: contextlib.ExitStack) -> None:
        self._options = options
        self._installer = installer
        self._children = children
        self._listener: socket.socket | None = None
        self._process: subprocess.Popen[bytes] | None = None
        self._log = children.enter_context(tempfile.TemporaryFile("a+b"))
        self.url = options.value("--emulator")
        uses_aws = identity.is_asked_for(options) and not options.wants_emulator
        if not self.url and not uses_aws:
            self._listener = ports.listen(FIRST_PORT)
            self.url = f"http://{ports.ADDRESS}:{self._listener.getsockname()[1]}"

    def can_start(self) -> bool:
        return self._listener is not None

    def is_called(self, timeout_s: float) -> bool:
        """Waits for a client that connects although ministack does not run yet."""
        listeners = [self._listener] if self._listener else []
        return bool(select.select(listeners, [], [], timeout_s)[0])

    def list_server_options(self) -> list[str]:
        return ["--emulator", self.url] if self._process and self.url else []

    def stop_listening(self) -> None:
        if self._listener:
            self._listener.close()
        self._listener = None

    def start(self) -> bool:
        """Returns False if ministack is not installed, or if it is not the launcher's to start."""
        if not self._listener or not self._installer.provide(cache.MINISTACK):
            return False
        port = self._listener.getsockname()[1]
        self.stop_listening()
        variables = {
            "BIND_HOST": ports.ADDRESS,
            "GATEWAY_PORT": str(port),
            "IOT_MTLS_ENABLED": "0",  # this server and the next have fixed ports
            "SFTP_ENABLED": "0",
            "LOG_LEVEL": "ERROR",
        }
        if account := self._options.value("--account"):
            variables["MINISTACK_ACCOUNT_ID"] = account
        command = [str(cache.MINISTACK.folder / "bin/python"), "-I", tools.unpack("guarded_ministack.py")]
        shown = format_variables(variables) + shlex.join(command)
        say(f"starting the emulator, whose data ends with this command:\n    {shown}")
        inherited = {name: value for name, value in os.environ.items() if INHERITED.fullmatch(name)}
        environment = identity.hide(inherited) | variables
        self._process = self._children.enter_context(
            processes.started(command, cwd="/", env=environment, stdout=self._log, stderr=self._log)
        )
        self._wait_for(port)
        return True

    def _wait_for(self, port: int) -> None:
        deadline = time.monotonic() + START_TIMEOUT_S
        while time.monotonic() < deadline:
            self.check()
            with socket.socket() as probe:
                if probe.connect_ex((ports.ADDRESS, port)) == 0:
                    return
            time.sleep(0.05)
        raise self._fail(f"did not listen within {START_TIMEOUT_S} seconds")

    def check(self) -> None:
        """Raises Refusal if ministack has exited."""
        if self._process and self._process.poll() is not None:
            raise self._fail(f"has exited with status {self._process.returncode}")

    def _fail(self, problem: str) -> Refusal:
        size = os.fstat(self._log.fileno()).st_size
        tail = os.pread(self._log.fileno(), LOG_TAIL_BYTES, max(0, size - LOG_TAIL_BYTES)).decode(errors="replace")
        advice = f"If that happens again, delete {cache.MINISTACK.folder}, or run your own with --emulator URL"
        return Refusal(f"the emulator {problem}. {advice}\n{tail}".rstrip())
