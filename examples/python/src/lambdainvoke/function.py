"""Functions: how they are called, and what invokes them. executor.py runs their handlers."""

from __future__ import annotations

import inspect
import itertools
from collections import deque
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any, Callable, Mapping, NamedTuple, Sequence, TypeAlias

from ._lambdainvoke import ffi, lib
from .api import Http
from .code import Code
from .durable import Execution, Executions
from .errors import Error, FunctionError, NotFound
from .history import KEPT
from .native import CData, attempt, check, extern, fill, id_text, new_struct, text_of
from .runs import Record, Run
from .sources import Bus, Stream, TableStream, Topic
from .text import read_or_bytes
from .things import Event, Queue, Resource, need_json, need_number, need_queue

if TYPE_CHECKING:
    from .core import Core

__tracebackhide__ = True  # pytest shows the line of the test, and that of the handler
Handler = Callable[[Any, Any], Any]
Destination: TypeAlias = "Queue | Topic | Bus | Function | str"
Source: TypeAlias = "Queue | Stream | TableStream"
_POSITIONS = {"TRIM_HORIZON": lib.LI_POSITION_TRIM_HORIZON, "LATEST": lib.LI_POSITION_LATEST}
_NOT_JSON = (
    "Object of type bytes is not JSON serializable: the handler succeeded, but its bytes are not JSON, which invoke() decodes. "
    "Use call().payload to get them."
)


class Call(NamedTuple):
    payload: Any  # the response, decoded from JSON; bytes that are not JSON stay bytes
    error: Any  # the error document, or None
    log: str
    request_id: str
    duration_ms: float


_OPTIONS = new_struct("li_invoke_options", log_type=lib.LI_LOG_TYPE_TAIL)


def _make_options(tenant: str | None) -> CData:
    if tenant is None:
        return _OPTIONS
    if not isinstance(tenant, str):
        raise TypeError(f"tenant must be a string, but is {tenant!r}")
    return new_struct("li_invoke_options", log_type=lib.LI_LOG_TYPE_TAIL, tenant=tenant)


@dataclass(eq=False)
class Definition:
    """The inside of a Function, which its execution environments use. It has a handler, or else `locate`."""

    engine: Core
    name: str
    logical_id: str = ""
    handler: Handler | None = None
    locate: Callable[[dict[str, Any]], Code] | None = None  # finds its code at each cold start
    is_strict: bool = True  # if its handler is imported by name
    is_checked: bool = False  # its calls and its size are compared with its template
    warnings: list[str] = field(default_factory=list)  # for a function of a template, this is app.warnings
    more_variables: dict[str, str] = field(default_factory=dict)  # of load(env=)
    unusable: str = ""  # why it cannot run
    unset_partial: dict[str, Source] = field(default_factory=dict)  # of its mappings without partial=, by ARN
    http: Http | None = None
    executions: Executions | None = None  # None: it is not durable
    runs: deque[Record] = field(default_factory=lambda: deque(maxlen=KEPT))

    def add_run(self, run: Record) -> None:
        if self.engine.settling is not None:
            self.engine.settling.count(self.name, run)
        self.runs.append(run)
        self.engine.history.add(run.at_ms, run)

    def find_run(self, request_id: str) -> Record | None:
        runs = list(self.runs) if self.engine.is_real else self.runs  # workers may add to them meanwhile
        return next((run for run in itertools.islice(reversed(runs), 1000) if run.request_id == request_id), None)

    def check_batch_response(self, run: Record) -> None:
        """A mapping without partial= heeds batchItemFailures, unlike one with AWS's defaults."""
        source = self.unset_partial.get(run.find_source_of_item_failures()) if self.unset_partial else None
        if source is None:
            return
        method = "on_queue" if isinstance(source, Queue) else "on_stream"
        self.engine.findings.add(
            f"{self.name} partial {source.arn}",
            f"{self.logical_id} returns batchItemFailures for {source.name}, but AWS ignores them by default, "
            "and does not retry those items",
            f"Pass partial=True to {method}(), and add ReportBatchItemFailures to the FunctionResponseTypes of the deployed mapping.",
            "partial",
        )

    def warn(self, text: str) -> None:
        """Each text is given once."""
        if text not in self.warnings:
            self.warnings.append(text)
            self.engine.warn(text)


class Function(Resource):
    """A handler with its settings. The methods that begin with `on` give it something that invokes it."""

    def __init__(self, definition: Definition) -> None:
        engine, name = definition.engine, definition.name
        super().__init__(engine, name, f"{engine.arn('lambda')}:function:{name}")
        self.logical_id = definition.logical_id
        self._name = name.encode()
        self._definition = definition

    # ---- calls

    def invoke(self, event: object = None, *, tenant: str | None = None) -> Any:
        """The response, decoded from JSON. Raises FunctionError when the handler fails, or returns bytes that are not JSON.
        A function with tenant isolation needs `tenant`."""
        call = self.call(event, tenant=tenant)
        if call.error is not None:
            run = self._definition.find_run(call.request_id)
            raise FunctionError(call.error, call.log, run.advice if run else "") from run.exception if run else None
        if isinstance(call.payload, bytes):
            raise FunctionError({"errorType": "Runtime.MarshalError", "errorMessage": _NOT_JSON}, call.log)
        return call.payload

    def call(self, event: object = None, *, tenant: str | None = None) -> Call:
        """Invoke it synchronously, and return the response or the error, with the log."""
        payload, options = self._payload(event), _make_options(tenant)
        if self._engine.is_real:
            return self._call_on_worker(payload, options)
        arguments = (self._name, len(self._name), payload, len(payload), options, lib.lambdainvoke_done)
        with self._engine.take_turns():
            call: Call | Error = self._engine.wait_for(
                lambda user: check(lib.li_invoke_begin(self._engine.open(), *arguments, user))
            )
        if isinstance(call, Error):
            raise call
        run = self._definition.find_run(call.request_id) if call.duration_ms and self._definition.locate else None
        return call._replace(duration_ms=run.duration_ms or 0) if run and run.is_cold else call  # without the import

    def _call_on_worker(self, payload: bytes, options: CData) -> Call:
        result = new_struct("li_invoke_result")
        try:
            attempt(lib.li_invoke, self._engine.handle, self._name, payload, options, result)
            return _read_result(result)
        finally:
            lib.li_invoke_result_fini(result)
            self._engine.raise_failure()

    def _payload(self, event: object) -> bytes:
        self._engine.open()
        return b"{}" if event is None else need_json(event, "the event")

    def send(self, event: object = None, *, tenant: str | None = None) -> Event:
        """Queue an event. Its attempts are made when time passes: engine.advance()."""
        engine, payload = self._engine, self._payload(event)
        request_id = ffi.new("li_id *")
        options = ffi.NULL if tenant is None else _make_options(tenant)
        attempt(lib.li_invoke_event, engine.handle, self._name, payload, options, request_id)
        engine.note_input(f"The test sends {payload[:200].decode(errors='replace')} to {self.logical_id}")
        return Event(engine, request_id)

    def start(self, event: object = None, *, name: str | None = None) -> Execution:
        """Start a durable execution. It runs when time passes. A name makes the start idempotent."""
        engine, payload, executions = self._engine, self._payload(event), self._get_executions()
        options, arn = new_struct("li_durable_options", name=name), ffi.new("char[]", lib.LI_DURABLE_ARN_SIZE)
        attempt(lib.li_durable_start, engine.handle, self._name, payload, options, arn)
        engine.note_input(f"The test starts {self.logical_id} with {payload[:200].decode(errors='replace')}")
        return executions.get(text_of(arn))

    @property
    def http(self) -> Http:
        """A client for its function URL."""
        if self._definition.http is None:
            raise Error(
                "LI_E_NOT_FOUND", f"{self.logical_id} has no function URL; in the template, give it a FunctionUrlConfig"
            )
        return self._definition.http

    # ---- what has happened

    @property
    def runs(self) -> list[Run]:
        """The runs of its handler, oldest first."""
        return list(self._definition.runs)

    @property
    def executions(self) -> list[Execution]:
        """Its durable executions, oldest first, whoever started them."""
        return self._get_executions().read()

    def _get_executions(self) -> Executions:
        if self._definition.executions is None:
            raise Error(
                "LI_E_INVALID",
                f"{self.logical_id} is not durable; pass durable=True to function(), or give it a DurableConfig in the template",
            )
        return self._definition.executions

    # ---- what invokes it

    def on(self, kind: str, **options: object) -> Function:
        """A trigger of a service, as on("s3", bucket="uploads"). lambdainvoke-triggers(7) has all kinds with their options."""
        if kind == "s3":
            options.setdefault("events", ["s3:ObjectCreated:*"])
        self._engine.add_trigger(kind, self.name, options)
        return self

    def on_schedule(self, expression: str, **options: object) -> Function:
        """rate(5 minutes), cron(0 9 ? * MON-FRI *) or at(2026-11-20T13:00:00); timezone="Europe/Berlin" and others are options."""
        return self.on("schedule", expression=expression, **options)

    def on_queue(
        self,
        queue: Queue,
        *,
        batch: int = 10,
        window: float = 0,
        filters: Sequence[object] | None = None,
        partial: bool | None = None,
    ) -> Function:
        """Invoke it with batches of a queue's messages.

        partial   True is ReportBatchItemFailures as on AWS, where a response such as "ok" fails the whole batch. False ignores the
                  response. Without it, an object with batchItemFailures is honoured, and every other response is a success.
                  Failures that it reports are then a finding, because AWS ignores them by default.
        """
        return self._map(new_struct("li_mapping_spec"), need_queue(queue, "the queue"), batch, window, filters, partial)

    def on_stream(
        self,
        stream: Stream | TableStream,
        *,
        batch: int = 100,
        window: float = 0,
        filters: Sequence[object] | None = None,
        partial: bool | None = None,
        bisect: bool = False,
        retries: int | None = None,
        max_age: float | None = None,
        on_failure: Queue | Topic | str | None = None,
        parallelization: int = 1,
        tumbling_window: float = 0,
        start: str | datetime = "TRIM_HORIZON",
    ) -> Function:
        """Invoke it with batches of a stream's records. Without retries or max_age, a failed batch is retried until its records expire."""
        if not isinstance(stream, (Stream, TableStream)):
            raise TypeError(f"the stream must be one of engine.stream() or engine.table_stream(), but is {stream!r}")
        spec = new_struct("li_mapping_spec", on_failure=arn_of(on_failure))
        if isinstance(start, datetime):
            spec.position, spec.position_ms = lib.LI_POSITION_TIME, round(start.timestamp() * 1000)
        elif start in _POSITIONS:
            spec.position = _POSITIONS[start]
        else:
            raise NotFound("starting position", start, [*_POSITIONS, "a datetime"])
        spec.is_halving, spec.parallel = bool(bisect), need_number(parallelization, "parallelization")
        spec.max_attempts = 0 if retries is None else need_number(retries, "retries") + 1
        spec.max_age_ms = 0 if max_age is None else need_number(max_age, "max_age", 1000)
        spec.tumbling_ms = need_number(tumbling_window, "tumbling_window", 1000)
        return self._map(spec, stream, batch, window, filters, partial)

    def _map(
        self,
        spec: CData,
        source: Source,
        batch: int,
        window: float,
        filters: Sequence[object] | None,
        partial: bool | None,
    ) -> Function:
        if partial is not None and not isinstance(partial, bool):
            raise TypeError(f"partial must be True or False, but is {partial!r}")
        text = need_json(filters, "the list of filters") if filters else None
        arn = source.stream_arn if isinstance(source, TableStream) else source.arn
        fill(spec, source_arn=arn, function=self._name, filters=text)
        spec.batch_size, spec.window_ms = need_number(batch, "batch"), need_number(window, "window", 1000)
        spec.response_types = {
            None: lib.LI_MAPPING_REPORT_IF_PRESENT,
            True: lib.LI_MAPPING_REPORT_BATCH_ITEM_FAILURES,
            False: 0,
        }[partial]
        attempt(lib.li_mapping_create, self._engine.open(), spec, ffi.NULL)
        if partial is None:
            self._definition.unset_partial[arn] = source
        return self


def arn_of(target: Destination | None) -> str | None:
    if target is None or isinstance(target, str):
        return target
    if isinstance(target, Resource):
        return target.arn
    raise TypeError(f"a destination must be a queue, a topic, a bus, a function or an ARN, not {type(target).__name__}")


def need_variables(env: Mapping[str, str] | None) -> dict[str, str]:
    for name, value in (env or {}).items():
        if not isinstance(name, str) or not isinstance(value, str) or not name or "=" in name or "\0" in name + value:
            raise TypeError(f"env must map names to strings, but has {name!r}: {value!r}")
    return dict(env or {})


def need_handler(name: str, handler: object) -> Handler:
    if not callable(handler):
        raise TypeError(
            f"{name}: the handler must be a function of (event, context), not {type(handler).__name__}"
            + (". To import it by name, pass its folder to function() as code=" if isinstance(handler, str) else "")
        )
    try:
        signature = inspect.signature(handler)
    except (TypeError, ValueError):
        return handler
    try:
        signature.bind(None, None)
    except TypeError:
        raise TypeError(
            f"{name}: a handler takes (event, context), and {getattr(handler, '__qualname__', handler)} takes {signature}"
        ) from None
    return handler


def _read_result(result: CData) -> Call:
    document = read_or_bytes(ffi.unpack(result.payload, result.payload_len) if result.payload_len else b"")
    log = ffi.unpack(result.log_tail, result.log_tail_len).decode(errors="replace") if result.log_tail_len else ""
    is_error = result.function_error != 0
    return Call(
        None if is_error else document,
        document if is_error else None,
        log,
        id_text(ffi.addressof(result, "request_id")),
        result.duration_ns / 1e6,
    )


@extern
def lambdainvoke_done(user: CData, status: int, result: CData, detail: CData) -> None:
    try:
        check(status, detail)
        ffi.from_handle(user).append(_read_result(result))
    except Error as error:
        ffi.from_handle(user).append(error)
