"""What a handler has around it: its context, and where its output, its log lines and its sleeps go."""

from __future__ import annotations

import io
import logging
import sys
import threading
import time
from contextvars import ContextVar
from types import SimpleNamespace
from typing import Any, cast

from ._lambdainvoke import lib
from .errors import Error
from .text import read

running: ContextVar[Context | None] = ContextVar("lambdainvoke", default=None)


class TimedOut(BaseException):
    """Ends a handler that has slept past its time-out: no Exception, so that it is not taken for one."""


class _Client(dict[str, Any]):
    """client_context.client. Its members are attributes, as on AWS, and keys, as in release 0.2."""

    MEMBERS = ("installation_id", "app_title", "app_version_name", "app_version_code", "app_package_name")

    def __getattr__(self, name: str) -> Any:
        if name in self.MEMBERS:
            return self.get(name)
        raise AttributeError(name)


class Context:
    """The second argument of a handler, with the members that AWS gives it."""

    tenant_id = None

    def __init__(self, invocation: Any, function_name: str, names: str, memory_mb: int, client_context: str, timeout_ns: int) -> None:
        self.function_name = function_name
        self.aws_request_id, self.function_version, self.invoked_function_arn = names.split(" ")
        self.memory_limit_in_mb = str(memory_mb)
        self.identity = SimpleNamespace(cognito_identity_id=None, cognito_identity_pool_id=None)
        self.client_context: SimpleNamespace | None = None
        self._w3c: dict[str, str] = {}
        if client_context:
            self._read_client_context(read(client_context))
        self._invocation = invocation   # None: it has ended
        self._timeout_ns = timeout_ns   # 0: time is real
        self._slept_ns = 0
        self._line = ""

    def _read_client_context(self, given: dict[str, Any]) -> None:
        w3c, client = given.pop("w3c", None), given.get("client")
        if isinstance(w3c, dict):
            self._w3c = {name: w3c[name] for name in ("traceparent", "tracestate", "baggage") if isinstance(w3c.get(name), str)}
        if isinstance(client, dict):
            given["client"] = _Client(client)
        self.client_context = SimpleNamespace(**{"custom": None, "client": None, "env": None, **given})

    def w3c(self) -> dict[str, str]:
        """The W3C trace context of the client context."""
        return dict(self._w3c)

    @property
    def log_group_name(self) -> str:
        return f"/aws/lambda/{self.function_name}"

    @property
    def log_stream_name(self) -> str:
        return f"[{self.function_version}]{self.aws_request_id.replace('-', '')}"

    def get_remaining_time_in_millis(self) -> int:
        return 0 if self._invocation is None else cast(int, lib.li_invocation_remaining_ms(self._invocation))

    def log(self, text: str) -> None:
        self._write(text)

    def _write(self, text: str) -> None:
        """A line at a time: with JSON logs each call is a record."""
        self._line += text
        if "\n" in text:
            whole, self._line = self._line.rsplit("\n", 1)
            self._send(whole + "\n")

    def _send(self, text: str) -> None:
        if self._invocation is not None:
            data = text.encode(errors="backslashreplace")
            lib.li_invocation_log(self._invocation, data, len(data))

    def _end(self) -> None:
        """The invocation goes; the handler may have kept its context."""
        if self._line:
            self._send(self._line)
        self._invocation = None

    def _sleep(self, seconds: float) -> None:
        """On a virtual clock a sleep is declared: what the handler does next happens that much later, or not at all."""
        ns = round(seconds * 1e9)
        if ns < 0:
            raise ValueError("sleep length must be non-negative")
        self._slept_ns += ns
        lib.li_invocation_simulate(self._invocation, ns)
        if self._slept_ns > self._timeout_ns:
            raise TimedOut


class _Output(io.TextIOBase):
    """Stands for sys.stdout while handlers run. Of other threads it hands on what they write."""

    below: Any = None

    def write(self, text: str) -> int:
        context = running.get()
        if context is None:
            return cast(int, self.below.write(text))
        context._write(text)
        return len(text)

    def flush(self) -> None:
        if running.get() is None:
            self.below.flush()

    def __getattribute__(self, name: str) -> Any:
        if name in ("encoding", "errors", "buffer", "fileno", "isatty"):
            return getattr(object.__getattribute__(self, "below"), name)
        return object.__getattribute__(self, name)


class _Records(logging.Handler):
    """Writes log records as AWS's runtime does."""

    def __init__(self) -> None:
        super().__init__()
        formatter = logging.Formatter("[%(levelname)s]\t%(asctime)s.%(msecs)03dZ\t%(request)s\t%(message)s\n", "%Y-%m-%dT%H:%M:%S")
        formatter.converter = time.gmtime
        self.setFormatter(formatter)

    def emit(self, record: logging.LogRecord) -> None:
        context = running.get()
        if context is not None:
            record.request = context.aws_request_id
            context._write(self.format(record))


real_sleep = time.sleep


def sleep(seconds: Any) -> None:
    """time.sleep, while handlers run."""
    context = running.get()
    if context is None or context._timeout_ns == 0 or context._invocation is None:
        real_sleep(seconds)
    else:
        context._sleep(seconds)


_output, _records, _lock, _n_inside = _Output(), _Records(), threading.Lock(), 0


def install() -> None:
    """Code of handlers runs from here on: what it prints, logs and sleeps is its own."""
    global _n_inside
    with _lock:
        if _n_inside == 0:
            _output.below, sys.stdout = sys.stdout, _output
            time.sleep = sleep
            logging.root.handlers.append(_records)
        _n_inside += 1


def uninstall() -> None:
    global _n_inside
    with _lock:
        _n_inside -= 1
        if _n_inside == 0:
            if sys.stdout is _output:
                sys.stdout = _output.below
            if time.sleep is sleep:
                time.sleep = real_sleep
            if _records in logging.root.handlers:
                logging.root.handlers.remove(_records)


def adopt_sleep(handler: Any) -> None:
    """`from time import sleep` in the handler's file is the same sleep."""
    names = getattr(getattr(handler, "__func__", handler), "__globals__", {})
    for name, value in list(names.items()):
        if value is real_sleep:
            names[name] = sleep


def need_no_handler(what: str) -> None:
    if running.get() is not None:
        raise Error("LI_E_MISUSE", f"{what} cannot be called inside a handler")
