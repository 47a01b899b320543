"""Functions: a handler with its settings, how it is called, and how it runs."""

from __future__ import annotations

import inspect
import json
import traceback
from typing import TYPE_CHECKING, Any, Callable, NamedTuple

from ._lambdainvoke import ffi, lib
from .context import Context, TimedOut, install, running, uninstall
from .errors import FunctionError, check
from .response import marshal
from .text import NotJson, read
from .things import Event, Queue, id_text, need_json, need_number, need_queue, set_text

if TYPE_CHECKING:
    from .engine import Engine

__tracebackhide__ = True    # pytest shows the line of the test, and that of the handler
Handler = Callable[[Any, Any], Any]
_NOT_JSON = ("Object of type bytes is not JSON serializable: the handler succeeded, but its bytes are not JSON, which invoke() decodes. "
             "Use call().payload to get them.")


class Call(NamedTuple):
    payload: Any    # the response, decoded from JSON; bytes that are not JSON stay bytes
    error: Any      # the error document, or None
    log: str
    request_id: str
    duration_ms: float


class Function:
    """A handler with its settings. The methods that begin with `on` give it something that invokes it."""

    def __init__(self, engine: Engine, name: str, handler: Handler, timeout: float, memory: int) -> None:
        self.name = name
        self._memory = memory
        self.arn = f"{engine._arn('lambda')}:function:{name}"
        self._engine = engine
        self._name = name.encode()
        self._handler = handler
        self._handle = ffi.NULL
        self._is_async = inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(type(handler).__call__)
        self._timeout_ns = 0 if engine._is_real else round(timeout * 1e9)

    # ---- calls

    def invoke(self, event: Any = None) -> Any:
        """The response, decoded from JSON. Raises FunctionError when the handler fails, or returns bytes that are not JSON."""
        payload = self._payload(event)
        if self._is_async and not self._engine._is_real and running.get() is None:
            call = self._engine._wait_for_call(self, payload)
        else:
            result = self._call(payload)
            if result.function_error == 0:
                answer = _read_payload(result)
                if not isinstance(answer, bytes):
                    self._engine._results.append(result)
                    return answer
            call = read_result(result)
        if call.error is not None:
            raise FunctionError(call.error, call.log)
        if isinstance(call.payload, bytes):
            raise FunctionError({"errorType": "Runtime.MarshalError", "errorMessage": _NOT_JSON}, call.log)
        return call.payload

    def call(self, event: Any = None) -> Call:
        """The answer or the error, with all that is known of the call."""
        payload = self._payload(event)
        if self._is_async and not self._engine._is_real and running.get() is None:
            return self._engine._wait_for_call(self, payload)
        return read_result(self._call(payload))

    def _payload(self, event: Any) -> bytes:
        self._engine._open()
        return b"{}" if event is None else need_json(event, "the event")

    def _call(self, payload: bytes) -> Any:
        engine = self._engine
        result = engine._results.pop() if engine._results else _new_result()
        detail = engine._new_detail()
        status = lib.li_function_invoke(self._handle, payload, len(payload), engine._call_options, result, detail)
        engine._raise_failure()
        check(status, detail)
        return result

    def send(self, event: Any = None) -> Event:
        """Queue an event. Its attempts are made when time passes: engine.advance()."""
        engine, payload = self._engine, self._payload(event)
        request_id = ffi.new("li_id *")
        detail = engine._new_detail()
        check(lib.li_invoke_event(engine._engine, self._name, len(self._name), payload, len(payload), ffi.NULL, request_id, detail), detail)
        return Event(engine, request_id)

    # ---- what invokes it

    def on(self, kind: str, **options: Any) -> Function:
        """A trigger of a service, as on("s3", bucket="uploads"). lambdainvoke-triggers(7) has all kinds with their options."""
        if kind == "s3":
            options.setdefault("events", ["s3:ObjectCreated:*"])
        keep: list[Any] = []
        spec = ffi.new("li_trigger_spec *")
        check(lib.li_trigger_spec_init(spec, ffi.sizeof("li_trigger_spec")))
        set_text(spec.kind, kind.encode(), keep)
        set_text(spec.function, self._name, keep)
        set_text(spec.options, need_json(options, "the trigger configuration"), keep)
        detail = self._engine._new_detail()
        check(lib.li_trigger_add(self._engine._open(), spec, ffi.NULL, detail), detail)
        return self

    def on_schedule(self, expression: str, **options: Any) -> Function:
        """rate(5 minutes), cron(0 9 ? * MON-FRI *) or at(2026-11-20T13:00:00); timezone="Europe/Berlin" and others are options."""
        return self.on("schedule", expression=expression, **options)

    def on_queue(self, queue: Queue, *, batch: int = 10, window: float = 0, filters: list[Any] | None = None,
                 partial: bool | None = None) -> Function:
        """Invoke it with batches of a queue's messages.

        partial   True is ReportBatchItemFailures as on AWS, where a response such as "ok" fails the whole batch. False ignores the
                  response. Without it, an object with batchItemFailures is honoured, and every other response is a success.
        """
        if partial is not None and not isinstance(partial, bool):
            raise TypeError(f"partial must be True or False, but is {partial!r}")
        keep: list[Any] = []
        spec = ffi.new("li_mapping_spec *")
        check(lib.li_mapping_spec_init(spec, ffi.sizeof("li_mapping_spec")))
        set_text(spec.source_arn, need_queue(queue, "the queue").arn.encode(), keep)
        set_text(spec.function, self._name, keep)
        if filters:
            set_text(spec.filters, need_json(filters, "the list of filters"), keep)
        spec.batch_size, spec.window_ms = need_number(batch, "batch"), need_number(window, "window", 1000)
        spec.response_types = {None: lib.LI_MAPPING_REPORT_IF_PRESENT, True: lib.LI_MAPPING_REPORT_BATCH_ITEM_FAILURES, False: 0}[partial]
        detail = self._engine._new_detail()
        check(lib.li_mapping_create(self._engine._open(), spec, ffi.NULL, detail), detail)
        return self

    def __repr__(self) -> str:
        return f"<Function {self.name}>"

    # ---- a run of the handler

    def _run(self, invocation: Any, payload: str, names: str, client_context: str) -> int:
        engine = self._engine
        if engine._failure is not None:   # the test has failed: nothing more runs
            return lib.LI_FAILED
        context = Context(invocation, self.name, names, self._memory, client_context, self._timeout_ns)
        install()
        token = running.set(context)
        try:
            answer = self._handler(read(payload), context)
            if self._is_async or inspect.isawaitable(answer):
                return self._wait(invocation, context, answer)
            data = marshal(answer)
            lib.li_invocation_respond(invocation, data, len(data))
            verdict = lib.LI_DONE
        except BaseException as error:
            verdict = self._fail(invocation, context, error)
        finally:
            running.reset(token)
            uninstall()
        context._end()
        return verdict

    def _fail(self, invocation: Any, context: Context, error: BaseException) -> int:
        """What a caller gets for an exception. One of the test's own goes to the test."""
        if isinstance(error, TimedOut):
            return lib.LI_FAILED
        if isinstance(error, SystemExit):
            code = error.code
            lib.li_invocation_exit(invocation, code if isinstance(code, int) else 0 if code is None else 1)
            return lib.LI_FAILED
        if isinstance(error, AssertionError) or not isinstance(error, Exception):
            self._engine._failure = error
            return lib.LI_FAILED
        kind, message, frames = type(error).__name__, str(error), traceback.extract_tb(error.__traceback__)[1:]
        if isinstance(error, NotJson):
            kind, message, frames = "Runtime.MarshalError", f"Unable to marshal response: {message}", []
        document = json.dumps({"errorMessage": message, "errorType": kind, "requestId": context.aws_request_id,
                               "stackTrace": traceback.format_list(frames)}).encode()
        lib.li_invocation_fail_document(invocation, document, len(document), 0)
        return lib.LI_FAILED

    def _wait(self, invocation: Any, context: Context, work: Any) -> int:
        """The handler goes on later."""
        engine = self._engine
        if engine._is_real:
            import asyncio

            async def whole() -> Any:
                return await work

            data = marshal(asyncio.run(whole()))
            lib.li_invocation_respond(invocation, data, len(data))
            context._end()
            return lib.LI_DONE
        context._timeout_ns = 0

        def done(task: Any) -> None:
            try:
                data = marshal(None if task.cancelled() else task.result())
            except BaseException as error:
                if self._fail(invocation, context, error) == lib.LI_FAILED and engine._failure is error:
                    lib.li_invocation_fail(invocation, b"AssertionError", b"the test has failed")
                context._end()
            else:
                context._end()
                lib.li_invocation_respond(invocation, data, len(data))

        lib.li_invocation_hold_clock(invocation, 1)
        engine._get_loop().start(work, context, lambda: bool(lib.li_invocation_is_cancelled(invocation)),
                                 lambda: lib.li_invocation_hold_clock(invocation, 0), done)
        return lib.LI_PENDING


def need_handler(name: str, handler: Any) -> None:
    if not callable(handler):
        raise TypeError(f"{name}: the handler must be a function of (event, context), not {type(handler).__name__}")
    try:
        signature = inspect.signature(handler)
    except (TypeError, ValueError):
        return
    try:
        signature.bind(None, None)
    except TypeError:
        raise TypeError(f"{name}: a handler takes (event, context), and {getattr(handler, '__qualname__', handler)} takes {signature}") from None


def _new_result() -> Any:
    result = ffi.new("li_invoke_result *")
    check(lib.li_invoke_result_init(result, ffi.sizeof("li_invoke_result")))
    return ffi.gc(result, lib.li_invoke_result_fini)


def _read_payload(result: Any) -> Any:
    if not result.payload_len:
        return None
    data = ffi.unpack(result.payload, result.payload_len)
    try:
        return read(data.decode())
    except ValueError:
        return data


def read_result(result: Any) -> Call:
    document = _read_payload(result)
    log = ffi.unpack(result.log_tail, result.log_tail_len).decode(errors="replace") if result.log_tail_len else ""
    is_error = result.function_error != 0
    return Call(None if is_error else document, document if is_error else None, log, id_text(ffi.addressof(result, "request_id")), result.duration_ns / 1e6)
