"""Runs Python handlers for the engine. The engine decides when an execution environment starts, runs and is retired, and calls this
executor (lambdainvoke-executor(3)) to do it."""

from __future__ import annotations

import asyncio
import inspect
import json
import sys
import traceback
from contextlib import ExitStack
from importlib.machinery import ExtensionFileLoader
from types import FrameType
from typing import TYPE_CHECKING, Any, Awaitable

from . import output, packages, restrictions, stalls
from ._lambdainvoke import ffi, lib
from .activity import Activity, TimedOut, running, scheduled
from .code import RuntimeFault
from .context import Context
from .environment import Environment
from .errors import Error
from .explorer import get_explorer
from .frames import package_of, user_frames
from .native import CData, check, extern, new_sized, text_of
from .response import marshal
from .runs import Record
from .size import Usage
from .strands import NEVER, MainStrand, Strand
from .text import NotJson, read
from .variables import list_variables

if TYPE_CHECKING:
    from .core import Core

__tracebackhide__ = True  # pytest shows the line of the test, and that of the handler
INIT_LIMIT_NS = 10 * 10**9
_KILLED = 137  # the exit status after SIGKILL
_INIT_WARNING = "LAMBDA_WARNING: Unhandled exception. The most likely cause is an issue in the function code.\n"
_COROUTINE_ADVICE = "AWS does not await an `async def` handler. Call it with asyncio.run() from a plain one. To allow it in this test, pass strict=False."


def _is_for_the_test(error: BaseException) -> bool:
    """A failed assertion, Ctrl-C, and leaving pdb or pytest end the test instead of becoming a function error."""
    if isinstance(error, SystemExit):  # since Python 3.14, pdb quits with it
        return any(package_of(frame) == "pdb" for frame, _ in traceback.walk_tb(error.__traceback__))
    if isinstance(error, TimedOut):
        return False
    return (
        isinstance(error, AssertionError)
        or not isinstance(error, Exception)
        or type(error).__module__ in ("bdb", "_pytest.outcomes")
    )


def _is_from_native_code(error: BaseException | None) -> bool:
    """Whether an extension module outside of the standard library defines its class."""
    module = type(error).__module__
    loader = getattr(sys.modules.get(module), "__loader__", None)
    return isinstance(loader, ExtensionFileLoader) and module not in sys.stdlib_module_names


def _describe(error: BaseException, request_id: str) -> dict[str, Any]:
    """Lambda's error document."""
    kind, message = type(error).__name__, str(error)
    if isinstance(error, NotJson):
        kind, message, stack = "Runtime.MarshalError", f"Unable to marshal response: {message}", []
    elif isinstance(error, RuntimeFault):
        kind, stack = error.kind, error.stack
    else:
        stack = traceback.format_list(user_frames(error))
    return {"errorMessage": message, "errorType": kind, "requestId": request_id, "stackTrace": stack}


def _get_exit_status(error: BaseException) -> int | None:
    """None: the runtime survives this error. It does not survive one that it cannot turn into text."""
    if isinstance(error, SystemExit):
        return error.code if isinstance(error.code, int) else int(error.code is not None)
    try:
        str(error)
    except Exception:
        return 1
    return None


# ---- a cold start


def _init(engine: Core, init: CData, out: CData) -> int:
    """The handler is imported in its first run, because the engine's clock cannot move during this call."""
    info = new_sized("li_function_info")
    check(lib.li_init_describe(init, info))
    size = ffi.new("size_t *")
    text = lib.li_init_get_attributes(init, size)
    attributes = json.loads(ffi.unpack(text, size[0])) if size[0] else {}
    function = engine.definitions[text_of(info.name)]
    if function.unusable:
        raise Error("LI_E_NOTSUP", function.unusable)
    environment = Environment(function, attributes, list_variables(init), info.timeout_ms * 1_000_000)
    engine.scheduler.environments[environment] = None
    out[0] = engine.hold(environment)
    return int(lib.LI_DONE)


# ---- an invocation


class Invocation:
    """One run of a handler, from its event to its response. A run that does not wait ends inside the engine's call. Any other is
    pending, and scheduler.py resumes it."""

    def __init__(self, environment: Environment, handle: CData) -> None:
        self.environment, self._engine, self._handle = environment, environment.engine, handle
        self.activity = Activity(environment, self._log)
        self.activity.invocation = self
        self.activity.tenant = text_of(lib.li_invocation_get_tenant(handle)) or None
        self.waited_s = 0.0  # in real time, for a thread of the test
        self.is_blocked = self.was_blocked = False  # see stalls.py
        self.activity.usage = Usage(environment) if environment.function.is_checked else None
        size = ffi.new("size_t *")
        payload = lib.li_invocation_get_payload(handle, size)
        self._run = Record(
            environment.function.logical_id,
            ffi.unpack(payload, size[0]).decode(),
            text_of(lib.li_invocation_get_request_id(handle)),
            self._engine.now_ms(),
            environment.is_cold,
        )
        self._start_ns = self._engine.elapsed_ns()
        self._main: MainStrand | None = None
        self._search: packages.Search | None = None
        self._is_extended = False
        self._is_called = False  # by another handler, which waits for it
        self._response = b""
        self._error: BaseException | None = None

    @property
    def frame(self) -> FrameType | None:
        return self._main.frame if self._main is not None else None

    def _log(self, data: bytes) -> None:
        lib.li_invocation_log(self._handle, data, len(data))

    def begin(self) -> int:
        """A function that another handler calls begins when that handler waits, because the process has one environment at a time."""
        environment, caller = self.environment, scheduled()
        environment.function.add_run(self._run)
        limit_ns = environment.timeout_ns if environment.is_imported else INIT_LIMIT_NS
        self.activity.deadline_ns = self._start_ns + limit_ns
        if self._engine.is_real:
            self._run_on_worker()
            return self._end()
        self._is_called = caller is not None and caller.activity.environment.engine is self._engine
        if not self._is_called and self._run_strands():
            return self._end()
        lib.li_invocation_hold_clock(self._handle, 1)
        self._engine.scheduler.add(self)
        return int(lib.LI_PENDING)

    def _prepare(self) -> None:
        """A cold start must not inherit the surroundings of a handler that invokes this function, so call it outside of that."""
        if not self.environment.is_imported:
            self.environment.prepare(self._search.copies if self._search else frozenset())
        self.environment.begin_run(self.activity, text_of(lib.li_invocation_get_trace(self._handle)))

    def _run_on_worker(self) -> None:
        self._prepare()
        outer, running.strand = running.strand, Strand(self.activity)
        try:
            with self.environment:
                self._call_handler()
        finally:
            running.strand = outer

    def _call_handler(self) -> None:
        environment, activity = self.environment, self.activity
        try:
            if not environment.is_imported:
                with activity.not_counting():
                    environment.import_handler()
                if self._search is not None:
                    self._search.succeed()
                self._start_ns = self._engine.elapsed_ns()
                activity.deadline_ns = self._start_ns + environment.timeout_ns
            if environment.is_isolated and self._main is not None:
                environment.thread_locals.hold(self._main, self._run.is_cold)
            activity.request_id = self._run.request_id
            result = environment.handler(read(self._run.payload), Context(self._handle, activity))
            if inspect.isawaitable(result):
                result = self._await(result)
            self._response = marshal(result, environment.is_strict)
        except BaseException as error:
            self._error = error
            environment.connections.errors.append(error)

    def _await(self, work: Awaitable[object]) -> object:
        if self._engine.is_real:
            return asyncio.run(_awaited(work))
        if not self.environment.is_strict:
            return self.environment.loops.run(work)
        if inspect.iscoroutine(work):
            work.close()
        message = f"Unable to marshal response: Object of type {type(work).__name__} is not JSON serializable"
        raise RuntimeFault("Runtime.MarshalError", message, _COROUTINE_ADVICE)

    def _run_strands(self) -> bool:
        """Returns whether the handler has ended."""
        environment = self.environment
        self._engine.date_ns()
        try:
            if self._main is None:
                self._prepare()
            with environment:
                if self._main is None:
                    self._main = MainStrand(self.activity, self._call_handler, environment.get_context())
                self._take_turn(self._main)
        except BaseException as error:  # such as missing code, or Ctrl-C while a thread of the handler runs
            self._error = error
            if not isinstance(error, RuntimeFault):
                self._engine.fail_the_test(error)
            return True
        if environment.strands.has_crashed:
            self._error, self._run.advice = SystemExit(_KILLED), "This is the crash that the scenario injects."
            return True
        if self._main.is_done and self._starts_again():
            return self._run_strands()
        if not self._main.is_done and not environment.is_imported and not self._is_extended:
            self._is_extended = True  # the import waits, which does not count towards the timeout
            lib.li_invocation_extend(self._handle, INIT_LIMIT_NS // 1_000_000 + 1)
        return self._main.is_done

    def _starts_again(self) -> bool:
        """After a failed cold start, prepare one with a copy of another package. If none helps, the first error counts."""
        environment = self.environment
        if environment.is_imported or self._error is None:
            return False
        self._search = self._search or packages.Search(environment.code_folder, self._error, environment.copies)
        if not self._search.widen(self._error):
            self._error = self._search.first_error
            return False
        self._main = self._error = None
        self.activity.forget_output()
        environment.restart()
        return True

    def _take_turn(self, main: Strand) -> None:
        """Looking for connections takes longer than a small handler, so it ends if the first run has opened none."""
        connections, explorer = self.environment.connections, get_explorer()
        with ExitStack() as turn:
            if self._run.is_cold or connections or explorer is not None:
                turn.enter_context(connections.opening())
            if self._engine.scheduler.may_hold_locks():
                turn.enter_context(stalls.watching(self))
            if self.activity.usage is not None:
                turn.enter_context(self.activity.usage.counting())
            if explorer is not None:
                explorer.swap_random_state()
                turn.callback(explorer.swap_random_state)
            self.environment.strands.run(main)

    @property
    def handle(self) -> CData:
        return self._handle

    @property
    def may_be_delayed(self) -> bool:
        """A delay could time out another handler that waits for this one."""
        return not self._is_called

    def delay(self, strand: Strand, ms: int) -> None:
        """Suspend a strand for a time that does not count towards the timeout."""
        lib.li_invocation_extend(self._handle, ms)
        self.activity.deadline_ns += ms * 1_000_000
        strand.wait(None, ms * 1_000_000)

    def crash(self, strand: Strand) -> None:
        """The execution environment dies. Its strands are not resumed before the engine closes, so that no `finally` has an effect."""
        self.environment.strands.has_crashed = True
        self._engine.scheduler.crashed.append(self.environment)
        strand.wait(None)

    def let_clock_go(self) -> None:
        lib.li_invocation_hold_clock(self._handle, 0)

    def step(self) -> bool:
        """Go on with a pending run. Returns whether it has ended."""
        if lib.li_invocation_is_cancelled(self._handle) or self._engine.elapsed_ns() >= self.activity.deadline_ns:
            self.time_out()
            return True
        if not self._run_strands():
            self.let_clock_go()  # the checkpoint of a durable function holds it again
            return False
        self._end()
        return True

    def time_out(self) -> None:
        """The traceback of the handler's own TimedOut shows where it was waiting."""
        with self.environment:
            self.environment.kill()
        if self._error is None or not (isinstance(self._error, TimedOut) or _is_for_the_test(self._error)):
            self._error = TimedOut()
        self._end()

    def _end(self) -> int:
        self._run.log = self.activity.end()
        duration_ms = (self._engine.elapsed_ns() - self._start_ns) / 1e6
        self._run.end(b"" if self._error else self._response, duration_ms)
        if duration_ms or get_explorer() is not None:
            self._engine.history.add_end(self._engine.now_ms(), self._run)
        if self.environment.connections or _is_from_native_code(self._error):
            self._engine.history.has_other_clocks = not self._engine.is_real
        if self.activity.usage is not None:
            self.activity.usage.report()
        self.environment.function.check_batch_response(self._run)
        if not self.environment.strands.has_crashed:
            self._note_unfinished_threads()
            self.environment.end_run()
        if self._error is None:
            lib.li_invocation_respond(self._handle, self._response, len(self._response))
            return int(lib.LI_DONE)
        self._fail(self._error)
        return int(lib.LI_FAILED)

    def _note_unfinished_threads(self) -> None:
        strands = self.environment.strands
        if self.environment.is_strict and strands.members and (strands.find_ready() or strands.next_wake_ns() != NEVER):
            self._engine.note(
                f"{self._run.function} returns while a thread of it is at work. AWS freezes that thread until the next invocation"
            )

    def _fail(self, error: BaseException) -> None:
        run, environment, status = self._run, self.environment, _get_exit_status(error)
        prefix = f"RequestId: {run.request_id} Error:"
        if status is not None:
            message = f"{prefix} Runtime exited with error: exit status {status}"
            document = {"errorType": "Runtime.ExitError", "errorMessage": message}
        elif isinstance(error, TimedOut):
            limit_ns = environment.timeout_ns if environment.is_imported else INIT_LIMIT_NS
            error.args = (f"Task timed out after {limit_ns / 1e9:.2f} seconds",)
            document = {"errorType": "Sandbox.Timedout", "errorMessage": f"{prefix} {error}"}
        else:
            document = _describe(error, self.activity.request_id)
            self._report(error, document)
        cause = error.__cause__ or error if isinstance(error, RuntimeFault) else error
        run.fail(cause, document, environment.patches.copy_for_test if environment.patches else None)
        if _is_for_the_test(error):
            self._engine.fail_the_test(error)
        if not environment.strands.has_crashed and (not environment.is_imported or isinstance(error, TimedOut)):
            environment.restart()
        if status is not None:
            lib.li_invocation_exit(self._handle, status)
            return
        text = json.dumps(document).encode()
        lib.li_invocation_fail_document(self._handle, text, len(text), 0)

    def _report(self, error: BaseException, document: dict[str, Any]) -> None:
        """The runtime's entries are in the invocation's log, but not in the run's, which has only the handler's output."""
        environment = self.environment
        if environment.is_strict or isinstance(error, RuntimeFault):
            self._run.advice = restrictions.explain(error)
        if self._search is not None and self._search.advice:
            self._run.advice = self._search.advice
        if environment.is_strict:
            warning = "" if environment.is_imported else _INIT_WARNING
            self._log(
                (warning + output.format_error(document, environment.has_json_logs)).encode(errors="backslashreplace")
            )


async def _awaited(work: Awaitable[object]) -> object:
    return await work


# ---- what the library calls


@extern
def lambdainvoke_init(user: CData, init: CData, out: CData) -> int:
    engine: Core = ffi.from_handle(user)
    try:
        return _init(engine, init, out) if engine.failure is None else int(lib.LI_FAILED)
    except BaseException as error:
        engine.fail_the_test(error)
        return int(lib.LI_FAILED)


@extern
def lambdainvoke_run(_: CData, invocation: CData, user: CData) -> int:
    environment: Environment = ffi.from_handle(user)
    try:  # once the test has failed, nothing more runs
        return Invocation(environment, invocation).begin() if environment.engine.failure is None else int(lib.LI_FAILED)
    except BaseException as error:
        environment.engine.fail_the_test(error)
        return int(lib.LI_FAILED)


@extern
def lambdainvoke_retire(engine: CData, environment: CData, _: int) -> None:
    """Its threads are ended later, because no handler code may run inside this call."""
    owner: Core = ffi.from_handle(engine)
    owner.scheduler.retire(ffi.from_handle(environment))
    owner.let_go(environment)


_NAME = ffi.new("char[]", b"python")
OPS = ffi.new(
    "li_executor_ops *",
    {
        "size": ffi.sizeof("li_executor_ops"),
        "version": 1,
        "name": _NAME,
        "init": lib.lambdainvoke_init,
        "run": lib.lambdainvoke_run,
        "retire": lib.lambdainvoke_retire,
    },
)
