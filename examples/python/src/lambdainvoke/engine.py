"""Engines, and what the library calls."""

from __future__ import annotations

import atexit
import weakref
from datetime import datetime, timezone
from os import PathLike
from typing import Any, Callable, NamedTuple

from ._lambdainvoke import ffi, lib
from .context import adopt_sleep, real_sleep, running
from .errors import Error, check, new_detail
from .function import Call, Function, Handler, need_handler, read_result
from .replay import replay
from .text import read_or_text
from .things import Queue, need_json, need_number, need_queue, set_text
from .waiting import Loop

__tracebackhide__ = True        # pytest shows the line of the test
_engines: weakref.WeakSet[Engine] = weakref.WeakSet()
_left_running: list[Any] = []   # engines whose handlers did not end in time: their memory is still in use


class Answer(NamedTuple):
    """What a service answers to whoever made something happen there."""

    verdict: str
    status: int
    body: Any
    n_matched: int


class Engine:
    """Functions with all that happens around them. Time stands still until advance(); with workers it is real.

    workers   so many handlers run at once, on threads
    start     the first reading of the virtual clock; 2026-01-01 in UTC
    """

    def __init__(self, *, workers: int = 0, start: datetime | None = None) -> None:
        self._engine, self._clock = ffi.NULL, ffi.NULL
        self._is_real = workers > 0
        self._failure: BaseException | None = None
        self._loop: Loop | None = None
        self._held: dict[int, Any] = {}   # what the library holds of us, by its address
        self._results: list[Any] = []
        self._left = ffi.new("uint64_t *")
        self._detail = new_detail()
        self._call_options = ffi.new("li_invoke_options *")
        check(lib.li_invoke_options_init(self._call_options, ffi.sizeof("li_invoke_options")))
        self._call_options.log_type = lib.LI_LOG_TYPE_TAIL
        clock, engine = ffi.new("li_clock **"), ffi.new("li_engine **")
        if self._is_real:
            check(lib.li_clock_real_new(ffi.NULL, clock))
        else:
            given = ffi.new("li_clock_virtual_options *")
            check(lib.li_clock_virtual_options_init(given, ffi.sizeof("li_clock_virtual_options")))
            if start is not None:
                given.wall_ms = round(start.timestamp() * 1000)
            check(lib.li_clock_virtual_new(ffi.NULL, given, clock))
        self._clock = clock[0]
        options = ffi.new("li_engine_options *")
        check(lib.li_engine_options_init(options, ffi.sizeof("li_engine_options")))
        options.clock, options.codec = self._clock, lib.li_codec_builtin()
        try:
            check(lib.li_engine_new(engine, options, self._detail), self._detail)
            self._engine = engine[0]
            check(lib.li_services_add(self._engine, self._detail), self._detail)
            if self._is_real:
                check(lib.li_engine_start(self._engine, workers, self._detail), self._detail)
        except Error:
            self.close()
            raise
        _engines.add(self)

    # ---- what is in it

    def function(self, name: str, handler: Handler, *, timeout: float = 3, memory: int = 128, concurrency: int | None = None,
                 retries: int | None = None, max_age: float | None = None, on_success: Queue | Function | str | None = None,
                 on_failure: Queue | Function | str | None = None, dead_letter: Queue | str | None = None) -> Function:
        """Make a function, or another one of its name. Times are in seconds; destinations are queues, functions or ARNs."""
        need_handler(name, handler)
        timeout_ms, memory = need_number(timeout, "timeout", 1000), need_number(memory, "memory")
        function = Function(self, name, handler, timeout, memory)
        keep: list[Any] = []
        spec = ffi.new("li_function_spec *")
        check(lib.li_function_spec_init(spec, ffi.sizeof("li_function_spec")))
        set_text(spec.name, function._name, keep)
        if dead_letter is not None:
            set_text(spec.dead_letter_target, _arn_of(dead_letter), keep)
        spec.handler = ffi.addressof(lib, "lambdainvoke_handler")
        spec.release = lib.lambdainvoke_release
        spec.timeout_ms, spec.memory_mb = timeout_ms, memory
        spec.run_on = lib.LI_RUN_WORKER if self._is_real else lib.LI_RUN_INLINE
        if concurrency is not None:
            spec.reserved_concurrency = need_number(concurrency, "concurrency")
        engine = self._open()
        spec.user = self._hold(function)
        handle, detail = ffi.new("li_function **"), self._new_detail()
        check(lib.li_function_register(engine, spec, handle, detail), detail)
        function._handle = handle[0]
        adopt_sleep(handler)
        if on_success is not None or on_failure is not None or retries is not None or max_age is not None:
            config = ffi.new("li_event_config *")
            check(lib.li_event_config_init(config, ffi.sizeof("li_event_config")))
            if on_success is not None:
                set_text(config.on_success, _arn_of(on_success), keep)
            if on_failure is not None:
                set_text(config.on_failure, _arn_of(on_failure), keep)
            config.max_retries = -1 if retries is None else need_number(retries, "retries")
            config.max_age_s = -1 if max_age is None else need_number(max_age, "max_age", 1)
            check(lib.li_event_config_put(engine, function._name, len(function._name), ffi.NULL, 0, config, ffi.NULL, detail), detail)
        return function

    def queue(self, name: str, *, max_receives: int = 0, dead_letter: Queue | None = None, visibility: float = 30) -> Queue:
        """Make a queue. A message that was received max_receives times moves to the queue dead_letter."""
        keep: list[Any] = []
        options = ffi.new("li_local_queue_options *")
        check(lib.li_local_queue_options_init(options, ffi.sizeof("li_local_queue_options")))
        set_text(options.name, name.encode(), keep)
        options.visibility_timeout_ms = need_number(visibility, "visibility", 1000)
        options.max_receive_count = need_number(max_receives, "max_receives")
        if dead_letter is not None:
            set_text(options.dead_letter_queue, need_queue(dead_letter, "dead_letter").name.encode(), keep)
        handle, detail = ffi.new("li_local_queue **"), self._new_detail()
        check(lib.li_local_queue_new(self._open(), options, handle, detail), detail)
        return Queue(self, name, handle[0])

    def occur(self, kind: str, **what: Any) -> Answer:
        """Something happened at a source, as occur("s3", bucket="uploads", key="cat.jpg"): its triggers invoke their functions."""
        answers: list[Answer] = []
        handle = self._hold(answers)
        data, detail = need_json(what, "what happened"), self._new_detail()
        check(lib.li_trigger_occur_begin(self._open(), kind.encode(), len(kind.encode()), data, len(data), lib.lambdainvoke_answered, handle, detail), detail)
        self._until(lambda: bool(answers))
        self._let_go(handle)
        return answers[0]

    def faults(self, *faults: dict[str, Any]) -> None:
        """Let things go wrong on purpose, as faults({"do": "throttle", "times": 3}); without any all is well again."""
        lib.li_faults_clear(self._open())
        if faults:
            data, detail = need_json({"faults": faults}, "the plan"), self._new_detail()
            check(lib.li_faults_apply(self._engine, data, len(data), detail), detail)

    def replay(self, history: str | PathLike[str] | dict[str, Any] | list[dict[str, Any]], handler: Callable[[Any, Any], Any]) -> None:
        """Try the history of a durable execution on the handler of today, which has to make the same calls again. No step runs.

        history   a file of `aws lambda get-durable-execution-history --include-execution-data`, or what is in it: an answer, its pages, or their events
        An AssertionError names the first difference: event 14: StepStarted "charge" expected, got "reserve".
        """
        replay(history, handler)

    def set(self, name: str, value: int) -> None:
        """Change a setting or a limit; lambdainvoke-limits(7) has them all."""
        detail = self._new_detail()
        check(lib.li_config_set(self._open(), name.encode(), value, detail), detail)

    # ---- time

    @property
    def now(self) -> datetime:
        return datetime.fromtimestamp(lib.li_engine_now_ms(self._open()) / 1000, timezone.utc)

    def advance(self, *, days: float = 0, hours: float = 0, minutes: float = 0, seconds: float = 0) -> None:
        """Let time pass: what is due on the way happens, at its time. advance() alone runs what is due now."""
        ns = round((((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1e9)
        if ns < 0:
            raise Error("LI_E_INVALID", "the clock cannot go back: the duration must not be negative")
        self._open()
        if self._is_real:
            raise Error("LI_E_NOTSUP", "an engine with workers uses the real clock, which cannot be advanced")
        self._pass(ns)

    def _pass(self, ns: int) -> None:
        while True:
            step = ns
            if self._loop is not None:
                due = self._loop.next_ns()
                if due is not None:
                    step = min(ns, max(0, due - lib.li_clock_now_ns(self._clock)))
            status = lib.li_clock_advance(self._clock, step, self._left)
            self._raise_failure()
            check(status)
            ns -= step - self._left[0]
            did = self._loop is not None and self._loop.work()
            self._raise_failure()
            if not did and ns == 0:
                return

    def _until(self, is_done: Callable[[], bool]) -> None:
        """Let as much time pass as it takes."""
        while not is_done():
            if self._is_real:
                real_sleep(0.0005)
                continue
            now = lib.li_clock_now_ns(self._clock)
            due = [ns for ns in (lib.li_engine_next_deadline(self._engine), self._loop.next_ns() if self._loop else None) if ns is not None and ns != lib.LI_NEVER]
            self._pass(0)
            if not is_done():
                if not due:
                    raise Error("LI_E_WOULD_BLOCK", "the invocation would never finish: no timer or event is pending")
                self._pass(max(0, min(due) - now))

    def _wait_for_call(self, function: Function, payload: bytes) -> Call:
        answers: list[Any] = []
        handle = self._hold(answers)
        check(lib.li_invoke_begin(self._open(), function._name, len(function._name), payload, len(payload), self._call_options, lib.lambdainvoke_done, handle))
        self._until(lambda: bool(answers))
        self._let_go(handle)
        if isinstance(answers[0], Error):
            raise answers[0]
        return answers[0]   # type: ignore[no-any-return]

    # ---- its end

    def close(self) -> None:
        """End it with all that is in it. Handlers that wait are cancelled; those that run on workers have a second to end."""
        engine, self._engine = self._engine, ffi.NULL
        clock, self._clock = self._clock, ffi.NULL
        failure, self._failure = self._failure, GeneratorExit()   # no handler begins any more
        _engines.discard(self)
        if self._loop is not None and not self._loop.is_closed():
            self._loop.end()
        if engine != ffi.NULL:
            if self._is_real and lib.li_engine_stop(engine, 1000, ffi.NULL, ffi.NULL) != 0:
                _left_running.append((self, clock))
                return
            if not self._is_real:
                lib.li_engine_run_until_idle(engine, ffi.NULL)   # what was cancelled just now ends
            status = lib.li_engine_free(engine)
            if status != 0:
                _left_running.append((self, clock))
                check(status)
        if clock != ffi.NULL:
            lib.li_clock_free(clock)
        self._held.clear()
        self._failure = failure
        self._raise_failure()

    def __enter__(self) -> Engine:
        return self

    def __exit__(self, kind: Any, *_: Any) -> None:
        if kind is not None:
            self._failure = None
        self.close()

    def __del__(self) -> None:
        if getattr(self, "_engine", ffi.NULL) != ffi.NULL:
            self._failure = None
            self.close()

    # ---- inside

    def _open(self) -> Any:
        if self._engine == ffi.NULL:
            raise Error("LI_E_CLOSED", "the engine is closed")
        return self._engine

    def _hold(self, value: Any) -> Any:
        """What the library calls back with. One whose answer nobody waits for any more stays until the engine's end."""
        handle = ffi.new_handle(value)
        self._held[int(ffi.cast("uintptr_t", handle))] = handle
        return handle

    def _let_go(self, handle: Any) -> None:
        self._held.pop(int(ffi.cast("uintptr_t", handle)), None)

    def _new_detail(self) -> Any:
        return new_detail() if self._is_real else self._detail

    def _raise_failure(self) -> None:
        if self._failure is not None and running.get() is None:
            failure, self._failure = self._failure, None
            raise failure

    def _get_loop(self) -> Loop:
        if self._loop is None:
            clock = self._clock
            self._loop = Loop(lambda: lib.li_clock_now_ns(clock))
        return self._loop

    def _arn(self, service: str) -> str:
        engine = self._open()
        place = [ffi.string(part(engine)).decode() for part in (lib.li_engine_get_partition, lib.li_engine_get_region, lib.li_engine_get_account)]
        return f"arn:{place[0]}:{service}:{place[1]}:{place[2]}"


def _arn_of(target: Queue | Function | str) -> bytes:
    if isinstance(target, (Queue, Function)):
        return target.arn.encode()
    if isinstance(target, str):
        return target.encode()
    raise TypeError(f"a destination must be a queue, a function or an ARN, not {type(target).__name__}")


# ---- what the library calls

@ffi.def_extern()   # type: ignore[untyped-decorator]
def lambdainvoke_run(invocation: Any, user: Any, payload: Any, size: int, names: Any, client_context: Any) -> int:
    return ffi.from_handle(user)._run(invocation, ffi.unpack(payload, size).decode(), ffi.string(names).decode(),   # type: ignore[no-any-return]
                                      ffi.string(client_context).decode() if client_context else "")


@ffi.def_extern()   # type: ignore[untyped-decorator]
def lambdainvoke_release(user: Any) -> None:
    ffi.from_handle(user)._engine._let_go(user)


@ffi.def_extern()   # type: ignore[untyped-decorator]
def lambdainvoke_done(user: Any, status: int, result: Any, detail: Any) -> None:
    try:
        check(status, detail)
        ffi.from_handle(user).append(read_result(result))
    except Error as error:
        ffi.from_handle(user).append(error)


@ffi.def_extern()   # type: ignore[untyped-decorator]
def lambdainvoke_answered(user: Any, answer: Any) -> None:
    body = read_or_text(ffi.unpack(answer.body, answer.body_len)) if answer.body != ffi.NULL else None
    ffi.from_handle(user).append(Answer(ffi.string(answer.verdict).decode(), answer.status, body, answer.n_matched))


@atexit.register
def _end() -> None:
    """Threads that run handlers do not outlive the interpreter."""
    for engine in list(_engines):
        engine._failure = None
        engine.close()
