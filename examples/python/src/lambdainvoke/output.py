"""Sends what a handler prints and logs to the log of its run. executor.py installs this while handler code runs."""

from __future__ import annotations

import json
import logging
import sys
import time
from typing import Any, Iterable, cast

from .activity import current

_RECORD_MEMBERS = {*vars(logging.makeLogRecord({})), "message", "asctime", "aws_request_id"}


def _is_debugger() -> bool:
    """Whether pdb writes, or a command that was typed at its prompt."""
    frame: Any = sys._getframe(2)
    while frame is not None:
        if frame.f_globals.get("__name__") == "pdb":
            return True
        frame = frame.f_back
    return False


class _Stream:
    """Stands for sys.stdout or sys.stderr. A logging handler can keep it after the run."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._replaced: Any = None

    def _below(self) -> Any:
        stream = self._replaced or getattr(sys, self._name)
        return getattr(sys, f"__{self._name}__") if stream is self else stream

    def install(self) -> None:
        if getattr(sys, self._name) is not self:
            self._replaced = getattr(sys, self._name)
            setattr(sys, self._name, self)

    def uninstall(self) -> None:
        if getattr(sys, self._name) is self:
            setattr(sys, self._name, self._replaced)
        self._replaced = None

    def write(self, text: str) -> int:
        strand = current()
        if strand is None or _is_debugger():
            return cast(int, self._below().write(text))
        strand.activity.write(text)
        return cast(int, self._below().write(text)) if self._name == "stderr" else len(text)

    def writelines(self, lines: Iterable[str]) -> None:
        self.write("".join(lines))

    def flush(self) -> None:
        if not self._below().closed:
            self._below().flush()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._below(), name)


class _Records(logging.Handler):
    """Writes log records as AWS's runtime does."""

    def __init__(self) -> None:
        super().__init__()
        self._standard = logging.Formatter(
            "[%(levelname)s]\t%(asctime)s.%(msecs)03dZ\t%(aws_request_id)s\t%(message)s", "%Y-%m-%dT%H:%M:%S"
        )
        self._standard.converter = time.gmtime

    def emit(self, record: logging.LogRecord) -> None:
        strand = current()
        if strand is None:
            return
        record.aws_request_id = strand.activity.request_id
        try:
            is_json = strand.activity.environment.has_json_logs and not self.formatter
            strand.activity.write(
                (self._as_json(record) if is_json else (self.formatter or self._standard).format(record)) + "\n"
            )
        except Exception:
            self.handleError(record)

    def _as_json(self, record: Any) -> str:
        members = {
            "timestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(record.created)),
            "level": record.levelname,
            "message": record.getMessage(),
            "logger": record.name,
            "requestId": record.aws_request_id,
        }
        if record.exc_info and record.exc_info[1]:
            members |= {
                "errorType": record.exc_info[0].__name__,
                "errorMessage": str(record.exc_info[1]),
                "stackTrace": self._standard.formatException(record.exc_info).splitlines(),
            }
        return json.dumps(
            members | {name: value for name, value in vars(record).items() if name not in _RECORD_MEMBERS}, default=str
        )


_streams, records = (_Stream("stdout"), _Stream("stderr")), _Records()


class Logging:
    """The part of the logging module that belongs to one execution environment: the root logger's level and handlers, and the loggers that
    its code has given handlers. Otherwise each cold start would add another handler, and Powertools would keep its first configuration."""

    def __init__(self, level: int) -> None:
        self._level = level
        self._handlers: list[logging.Handler] = [records]
        self._formatter: logging.Formatter | None = None
        self._loggers: dict[str, Any] = {}
        self._outside: tuple[int, list[logging.Handler], dict[str, Any]]

    def enter(self) -> None:
        root = logging.root
        self._outside = (root.level, root.handlers, root.manager.loggerDict.copy())
        root.handlers = [*(handler for handler in root.handlers if handler is not records), *self._handlers]
        root.manager.loggerDict.update(self._loggers)
        root.setLevel(self._level)
        records.setFormatter(self._formatter)

    def leave(self) -> None:
        root, (level, handlers, loggers) = logging.root, self._outside
        self._level, self._formatter = root.level, records.formatter
        self._handlers = [handler for handler in root.handlers if handler is records or handler not in handlers]
        for name, logger in list(root.manager.loggerDict.items()):
            if logger is not loggers.get(name) and any(
                type(handler) is not logging.NullHandler for handler in getattr(logger, "handlers", [])
            ):
                self._loggers[name] = root.manager.loggerDict.pop(name)
        root.manager.loggerDict.update(loggers | root.manager.loggerDict)
        root.handlers = handlers
        root.setLevel(level)
        records.setFormatter(None)


def install() -> None:
    for stream in _streams:
        stream.install()
    logging.root.handlers.append(records)


def uninstall() -> None:
    for stream in _streams:
        stream.uninstall()
    if records in logging.root.handlers:
        logging.root.handlers.remove(records)
