"""The engine: its life, its clock, and the methods that create resources in it."""

from __future__ import annotations

import atexit
import itertools
import os
import sys
import tempfile
import threading
import warnings
import weakref
from contextlib import ExitStack, nullcontext
from datetime import datetime, timezone
from os import PathLike
from typing import Any, Callable, ContextManager, Iterable, Mapping, NamedTuple, Sequence

from . import clock, executor, hooks, loggers, loops, moto, packages, powertools, sdk, surroundings, threads
from ._lambdainvoke import ffi, lib
from .activity import current, need_no_handler, open_engines, scheduled
from .app import App, find_region
from .code import need_code, uninstall_finder
from .durable import Executions
from .errors import Error, Named, NotFound, check, new_detail
from .explorer import get_explorer
from .faults import install as install_faults
from .function import Call, Destination, Function, Handler, arn_of, need_handler, need_variables, read_result
from .history import History
from .overlap import Overlap
from .replay import replay
from .runs import Run, is_own_file
from .scheduler import Scheduler
from .settling import MAX_RUNS, RUNS_FOR_EACH_INPUT, Settling
from .sources import Bus, Stream, TableStream, Topic
from .text import read_or_text, text_of
from .things import Queue, need_json, need_number, need_queue, new_struct, set_text
from .zones import ZONES

__tracebackhide__ = True  # pytest shows the line of the test
_engines: weakref.WeakSet[Engine] = weakref.WeakSet()
_left_running: list[Any] = []  # engines whose handlers did not end in time: their memory is still in use
_DAY_NS = 86400 * 10**9
_VIEWS = {
    "NEW_AND_OLD_IMAGES": lib.LI_VIEW_NEW_AND_OLD_IMAGES,
    "NEW_IMAGE": lib.LI_VIEW_NEW_IMAGE,
    "OLD_IMAGE": lib.LI_VIEW_OLD_IMAGE,
    "KEYS_ONLY": lib.LI_VIEW_KEYS_ONLY,
}


class Answer(NamedTuple):
    """What a service answers to whoever made something happen there."""

    verdict: str
    status: int
    body: Any
    n_matched: int


class Engine:
    """Functions with all that happens around them. Time stands still until advance() or settle(); with workers it is real.

    workers   so many handlers run at once, on threads
    start     the first reading of the virtual clock: a datetime, one in ISO format, or "now" (default: 2026-01-01 in UTC)
    region    default: us-east-1; see load()
    account   default: moto's account if moto is active when the engine is first used, or else 000000000000
    copy_packages  installed packages that each cold start imports again, because they keep state, such as "opentelemetry"
    """

    def __init__(
        self,
        *,
        workers: int = 0,
        start: datetime | str | None = None,
        region: str | None = None,
        account: str | None = None,
        copy_packages: Iterable[str] = (),
    ) -> None:
        self._engine = self._clock = self._api = ffi.NULL
        self.functions: Named[Function] = Named("function")
        self.queues: Named[Queue] = Named("queue")
        self.topics: Named[Topic] = Named("topic")
        self.buses: Named[Bus] = Named("event bus")
        self.streams: Named[Stream] = Named("stream")
        self.tables: Named[TableStream] = Named("table stream")
        self._workers, self._region, self._account = workers, region, account
        self._copied_packages = packages.need_names(copy_packages)
        self._is_real = workers > 0
        self._is_loaded = False
        self._failure: BaseException | None = None
        self._scheduler = Scheduler(self._elapsed_ns)
        self._thread = threading.get_ident()  # of the test
        self._calling = threading.RLock()
        self._uses_network = False
        self._temporary_folder = ""
        self._warnings: list[str] = []  # not yet given to the test
        self._settling: Settling | None = None
        self._overlap = Overlap()
        self._held: dict[int, Any] = {}  # what the library holds of us, by its address
        self._cleanups = ExitStack()  # runs after the engine is freed
        self._numbers = itertools.count(1)
        self._n_inputs = 0  # since the last settle()
        self._retention_ns = 0  # the shortest of any durable function; 0 without durable functions
        self._uploads: list[dict[str, Any]] | None = None  # see _take_upload; None: moto's buckets are not watched
        self._postponed: list[Callable[[Engine], None]] = []
        self._results: list[Any] = []
        self._left = ffi.new("uint64_t *")
        self._detail = new_detail()
        self._call_options = new_struct("li_invoke_options")
        self._call_options.log_type = lib.LI_LOG_TYPE_TAIL
        made = ffi.new("li_clock **")
        if self._is_real:
            check(lib.li_clock_real_new(ffi.NULL, made))
        else:
            given = new_struct("li_clock_virtual_options")
            if start is not None:
                given.wall_ms = _need_start_ms(start)
            check(lib.li_clock_virtual_new(ffi.NULL, given, made))
        self._clock = made[0]
        self._history = History(self._now_ms())
        self._start_ns = self._known_date_ns = self._now_ms() * 1_000_000
        self._last_date_ns = 0  # the latest reading of the date in Python; see clock.py
        _engines.add(self)
        self._install_hooks()
        if self._is_real or account is not None:
            self._open()

    def _install_hooks(self) -> None:
        open_engines.append(weakref.ref(self))
        sdk.install()
        threads.install()
        if get_explorer() is not None:
            install_faults()
        if not self._is_real:
            clock.install()
            loggers.install()
            loops.install()
            self._cleanups.callback(powertools.forget_parameters, dict(powertools.get_parameter_providers()))

    def _remove_hooks(self) -> None:
        open_engines[:] = [ref for ref in open_engines if ref() not in (self, None)]
        if not open_engines:
            clock.uninstall()
            hooks.remove_all()
            uninstall_finder()

    def _open(self) -> Any:
        """The C engine is created on first use, because a fixture usually starts moto after it has got the engine."""
        if self._engine != ffi.NULL:
            return self._engine
        if self._clock == ffi.NULL:
            raise Error("LI_E_CLOSED", "the engine is closed")
        keep: list[Any] = []
        options, engine, detail, user = (
            new_struct("li_engine_options"),
            ffi.new("li_engine **"),
            self._detail,
            self._hold(self),
        )
        self._logger = ffi.new("li_logger *", [_LOGGER_OPS, user])
        options.clock, options.codec, options.logger, options.zones = (
            self._clock,
            lib.li_codec_builtin(),
            self._logger,
            ZONES,
        )
        set_text(options.region, (self._region or "us-east-1").encode(), keep)
        set_text(
            options.account,
            (self._account or (moto.get_account() if moto.is_active() else "000000000000")).encode(),
            keep,
        )
        try:
            check(lib.li_engine_new(engine, options, detail), detail)
            self._engine = engine[0]
            check(lib.li_services_add(self._engine, detail), detail)
            check(lib.li_durable_add(self._engine, detail), detail)
            check(lib.li_config_set(self._engine, b"durable.shift_times", 0, detail), detail)
            check(
                lib.li_executor_register(
                    self._engine, b"proc", 4, ffi.new("li_executor *", [executor.OPS, user]), detail
                ),
                detail,
            )
            check(lib.li_trigger_listen(self._engine, lib.lambdainvoke_heard, user))
            explorer = get_explorer()
            if explorer is not None:
                explorer.attach(self)
            if self._is_real:
                check(lib.li_engine_start(self._engine, self._workers, detail), detail)
        except Error:
            self.close()
            raise
        surroundings.set_defaults(self.region, self._cleanups)
        sdk.install()  # botocore may have been put on the module path meanwhile
        for call in self._postponed:
            call(self)
        return self._engine

    def _postpone(self, call: Callable[[Engine], None]) -> bool:
        """A setting is no reason to choose the account yet, so before the first use it is only tried out."""
        if self._engine != ffi.NULL or self._clock == ffi.NULL:
            return False
        with Engine(account="000000000000") as trial:
            call(trial)
        self._postponed.append(call)
        return True

    @property
    def region(self) -> str:
        return text_of(lib.li_engine_get_region(self._open()))

    @property
    def account(self) -> str:
        return text_of(lib.li_engine_get_account(self._open()))

    # ---- what is in it

    def load(
        self,
        path: str | PathLike[str] = ".",
        *,
        parameters: Mapping[str, Any] | None = None,
        handlers: Mapping[str, Handler] | None = None,
        env: Mapping[str, str] | None = None,
        authorizers: bool = True,
        strict: bool = True,
    ) -> App:
        """Create the resources of a template, of cdk.out, or of the project in a folder. No handler is imported before its first run.

        parameters   the template's parameters; they take precedence over samconfig
        handlers     fakes that replace the code of functions, by their logical IDs
        env          environment variables for all functions; they take precedence over the template
        authorizers  False serves all routes without authorizers, API keys and IAM authorization
        strict       False: handlers see the test's variables and modules, and may do what fails on AWS
        If this is the engine's first use, its region is AWS_DEFAULT_REGION, or else that of samconfig.
        """
        self._need_virtual_clock("load()")
        path = os.fspath(path)
        if not os.path.exists(path):
            raise Error(
                "LI_E_NOT_FOUND",
                f"{path} does not exist" + ("" if os.path.isabs(path) else f" in the current directory, {os.getcwd()}"),
            )
        if self._engine == ffi.NULL:
            self._region = self._region or os.environ.get("AWS_DEFAULT_REGION") or find_region(path)
        for name in ("AWS_DEFAULT_REGION", "AWS_REGION"):
            surroundings.set_variable(name, self.region, self._cleanups)
        self._is_loaded = True
        sdk.check_version("moto")
        app = App(self, path, parameters or {}, handlers or {}, env or {}, authorizers)
        for function in app.functions.values():
            function._is_strict, function._warnings = strict, app.warnings
        return app

    def function(
        self,
        name: str,
        handler: Handler | str,
        *,
        timeout: float = 3,
        memory: int = 128,
        concurrency: int | None = None,
        retries: int | None = None,
        max_age: float | None = None,
        on_success: Destination | None = None,
        on_failure: Destination | None = None,
        dead_letter: Queue | Topic | str | None = None,
        env: Mapping[str, str] | None = None,
        code: str | PathLike[str] | None = None,
        layers: Sequence[str | PathLike[str]] = (),
        durable: bool | Mapping[str, int] = False,
        strict: bool = True,
    ) -> Function:
        """Create a function, or replace the one of this name. Times are in seconds.

        handler   a function object, or with `code` a name such as "app.handler", which each cold start imports from that folder
        durable   True, or a DurableConfig such as {"ExecutionTimeout": 3600}
        strict    False: a handler that is a name sees the test's variables and modules, and may do what fails on AWS
        """
        attributes: dict[str, Any] = {"Environment": {"Variables": need_variables(env)}}
        if env or code is not None:
            self._need_virtual_clock("env= or code=")
        if isinstance(handler, str) and code is not None:
            found = need_code(name, handler, code, layers)
            function = Function(self, name, None, lambda _: found)
            function._is_strict = strict
            attributes |= {"Handler": handler, "Runtime": "python{}.{}".format(*sys.version_info)}
        elif code is not None or layers:
            raise TypeError(
                f"{name}: layers= needs code=, and code= needs a handler that is a name, such as 'app.handler'"
            )
        else:
            need_handler(name, handler)
            function = Function(self, name, handler, None)  # type: ignore[arg-type]
        keep: list[Any] = []
        spec, detail = new_struct("li_function_spec"), self._new_detail()
        if durable:
            spec.flags, attributes["DurableConfig"] = lib.LI_FUNCTION_DURABLE, _need_durable_config(durable)
        set_text(spec.name, function._name, keep)
        set_text(spec.binding, b"proc:", keep)
        set_text(spec.attributes, need_json(attributes, "env"), keep)
        if dead_letter is not None:
            set_text(spec.dead_letter_target, arn_of(dead_letter), keep)
        spec.timeout_ms, spec.memory_mb = need_number(timeout, "timeout", 1000), need_number(memory, "memory")
        spec.run_on = lib.LI_RUN_WORKER if self._is_real else lib.LI_RUN_INLINE
        if concurrency is not None:
            spec.reserved_concurrency = need_number(concurrency, "concurrency")
        config = new_struct("li_event_config")
        for place, target in ((config.on_success, on_success), (config.on_failure, on_failure)):
            if target is not None:
                set_text(place, arn_of(target), keep)
        config.max_retries = -1 if retries is None else need_number(retries, "retries")
        config.max_age_s = -1 if max_age is None else need_number(max_age, "max_age", 1)
        check(lib.li_function_register(self._open(), spec, ffi.NULL, detail), detail)
        self._add_function(function, attributes.get("DurableConfig"))
        if on_success is not None or on_failure is not None or retries is not None or max_age is not None:
            check(lib.li_private_event_config_check(config, detail), detail)
            check(
                lib.li_event_config_put(
                    self._engine, function._name, len(function._name), ffi.NULL, 0, config, ffi.NULL, detail
                ),
                detail,
            )
        return function

    def _add_function(self, function: Function, durable_config: Mapping[str, int] | None) -> None:
        before = self.functions.get(function.name)
        if before is not None:
            function._runs, function.logical_id, function._http = before._runs, before.logical_id, before._http
        self.functions[function.name] = function
        if durable_config is not None:
            function._executions = Executions(self, function.name)
            retention_ns = int(durable_config.get("RetentionPeriodInDays", 14)) * _DAY_NS
            self._retention_ns = min(self._retention_ns or retention_ns, retention_ns)

    def queue(
        self,
        name: str,
        *,
        max_receives: int = 0,
        dead_letter: Queue | None = None,
        visibility: float = 30,
        delay: float = 0,
        content_deduplication: bool = False,
    ) -> Queue:
        """Create a queue, which is a FIFO queue if its name ends in .fifo. After max_receives receives, a message moves to dead_letter."""
        options = new_struct("li_local_queue_options")
        options.visibility_timeout_ms, options.delay_ms = (
            need_number(visibility, "visibility", 1000),
            need_number(delay, "delay", 1000),
        )
        options.max_receive_count = need_number(max_receives, "max_receives")
        options.is_fifo, options.is_content_based = name.endswith(".fifo"), content_deduplication
        texts = {"dead_letter_queue": need_queue(dead_letter, "dead_letter").name} if dead_letter is not None else {}
        return self._create(
            "queue",
            lambda *args: lib.li_local_queue_new(args[0], args[1], ffi.NULL, args[2]),
            options,
            name=name,
            **texts,
        )  # type: ignore[no-any-return]

    def topic(self, name: str) -> Topic:
        """Create an SNS topic, which is a FIFO topic if its name ends in .fifo."""
        return self._create("topic", lib.li_local_topic_new, new_struct("li_local_topic_options"), name=name)  # type: ignore[no-any-return]

    def bus(self, name: str = "default") -> Bus:
        """Get an EventBridge bus, and create it if necessary. Add rules with function.on("events", ...)."""
        detail = self._new_detail()
        check(lib.li_local_bus_new(self._open(), name.encode(), len(name.encode()), detail), detail)
        return self.buses.get(name) or self._adopt("bus", name)

    def stream(self, name: str, *, shards: int = 1) -> Stream:
        """Create a Kinesis stream."""
        options = new_struct("li_local_stream_options")
        options.n_shards = need_number(shards, "shards")
        return self._create(
            "stream", lambda *args: lib.li_local_stream_new(args[0], args[1], ffi.NULL, args[2]), options, name=name
        )  # type: ignore[no-any-return]

    def table_stream(
        self, name: str, *, keys: str | Sequence[str] = "id", view: str = "NEW_AND_OLD_IMAGES"
    ) -> TableStream:
        """Create the stream of a DynamoDB table. keys names the partition key, and the sort key if there is one. If moto has a table of this
        name with a stream, each write to it adds a record."""
        keys = [keys] if isinstance(keys, str) else list(keys)
        if view not in _VIEWS:
            raise NotFound("view", view, _VIEWS)
        if len(keys) not in (1, 2):
            raise Error("LI_E_INVALID", f"keys must name a partition key and at most one sort key, but is {keys!r}")
        options = new_struct("li_local_table_options")
        options.view_type = _VIEWS[view]
        return self._create(
            "table",
            lambda *args: lib.li_local_table_new(args[0], args[1], ffi.NULL, args[2]),
            options,
            name=name,  # type: ignore[no-any-return]
            **dict(zip(("partition_key", "sort_key"), keys, strict=False)),
        )

    def _create(self, kind: str, create: Callable[..., int], options: Any, **texts: str) -> Any:
        keep: list[Any] = []
        for member, text in texts.items():
            set_text(getattr(options, member), text.encode(), keep)
        detail = self._new_detail()
        check(create(self._open(), options, detail), detail)
        return self._adopt(kind, texts["name"])

    def _adopt(self, kind: str, name: str) -> Any:
        """Make the Python object for a resource that the C engine has."""
        if kind == "topic":
            return self.topics.setdefault(name, Topic(self, name, f"{self._arn('sns')}:{name}"))
        if kind == "bus":
            return self.buses.setdefault(name, Bus(self, name, f"{self._arn('events')}:event-bus/{name}"))
        rows: dict[str, Any] = {
            "queue": (self.queues, Queue, lib.li_local_queue_find),
            "stream": (self.streams, Stream, lib.li_local_stream_get),
            "table": (self.tables, TableStream, lib.li_local_table_get),
        }
        group, make, find = rows[kind]
        handle = ffi.new("li_local_queue **" if kind == "queue" else "li_local_stream **")
        check(find(self._engine, name.encode(), len(name.encode()), handle))
        return group.setdefault(name, make(self, name, handle[0]))

    def _add_trigger(self, kind: str, function: str, options: dict[str, Any]) -> None:
        keep: list[Any] = []
        spec, detail = new_struct("li_trigger_spec"), self._new_detail()
        set_text(spec.kind, kind.encode(), keep)
        set_text(spec.function, function.encode(), keep)
        set_text(spec.options, need_json(options, "the trigger configuration"), keep)
        check(lib.li_trigger_add(self._open(), spec, ffi.NULL, detail), detail)
        if kind == "s3":
            self._watch_buckets()
        elif kind == "events" and "pattern" in options:
            self.bus(options.get("bus", "default").rpartition("event-bus/")[2])

    # ---- what happens in it

    def occur(self, kind: str, **what: Any) -> Answer:
        """Something happened at a source, as occur("s3", bucket="uploads", key="cat.jpg"): its triggers invoke their functions."""
        if kind == "s3" and self._uploads:
            self._uploads = [
                one for one in self._uploads if (one["bucket"], one["key"]) != (what.get("bucket"), what.get("key"))
            ]
        answers: list[Answer] = []
        handle = self._hold(answers)
        data, detail = need_json(what, "what happened"), self._new_detail()
        self._open()
        self._note_input(f"There is an event in {kind}: {data[:300].decode(errors='replace')}")
        check(
            lib.li_trigger_occur_begin(
                self._engine,
                kind.encode(),
                len(kind.encode()),
                data,
                len(data),
                lib.lambdainvoke_answered,
                handle,
                detail,
            ),
            detail,
        )
        self._until(lambda: bool(answers))
        self._let_go(handle)
        return answers[0]

    def _watch_buckets(self) -> None:
        self._uploads = self._uploads or []
        if moto.is_active():
            moto.watch_buckets()

    def _take_upload(self, event: dict[str, Any]) -> None:
        """A change in one of moto's buckets. Without a template, the test may announce its own upload with occur(), and must not get two
        events. Such an upload therefore waits until time passes."""
        if self._uploads is not None and (self._is_loaded or self._is_real or current() is not None):
            self.occur("s3", **event)
        elif self._uploads is not None:
            self._uploads.append(event)

    def use_network(self) -> None:
        """Let boto3 send to AWS, with the developer's credentials, the requests that no fake, engine or moto answers."""
        self._uses_network = True

    def faults(self, *faults: dict[str, Any]) -> None:
        """Let things go wrong on purpose, as faults({"do": "throttle", "times": 3}); without any all is well again."""
        if self._postpone(lambda engine: engine.faults(*faults)):
            return
        lib.li_faults_clear(self._open())
        if faults:
            data, detail = need_json({"faults": faults}, "the plan"), self._new_detail()
            check(lib.li_faults_apply(self._engine, data, len(data), detail), detail)

    def replay(
        self, history: str | PathLike[str] | dict[str, Any] | list[dict[str, Any]], handler: Callable[[Any, Any], Any]
    ) -> None:
        """Try the history of a durable execution on the handler of today, which has to make the same calls again. No step runs.

        history   a file of `aws lambda get-durable-execution-history --include-execution-data`, or what is in it: an answer, its pages, or their events
        An AssertionError names the first difference: event 14: StepStarted "charge" expected, got "reserve".
        """
        replay(history, handler)

    def set(self, name: str, value: int) -> None:
        """Change a setting or a limit; lambdainvoke-limits(7) has them all."""
        if self._postpone(lambda engine: engine.set(name, value)):
            return
        detail = self._new_detail()
        check(lib.li_config_set(self._open(), name.encode(), value, detail), detail)

    @property
    def runs(self) -> list[Run]:
        """The runs of all handlers, in the order in which they began."""
        return list(self._history.runs)

    def report(self) -> str:
        """The failed runs and a timeline, as a failed test shows them."""
        return self._history.report()

    def _note(self, text: str) -> None:
        self._history.add(self._now_ms(), text)

    def _warn(self, text: str) -> None:
        """The warning is given when control returns to the test, because a filter may turn it into an exception."""
        self._warnings.append(text)
        self._history.notes.append(f"Warning: {text}")

    def _note_input(self, text: str) -> None:
        self._n_inputs += current() is None
        self._note(text)

    # ---- time

    @property
    def now(self) -> datetime:
        if self._clock == ffi.NULL:
            self._open()
        return datetime.fromtimestamp(self._now_ms() / 1000, timezone.utc)

    def _now_ms(self) -> int:
        return int(
            lib.li_engine_now_ms(self._engine)
            if self._engine
            else lib.li_clock_wall_ms(self._clock)
            if self._clock
            else 0
        )

    def _elapsed_ns(self) -> int:
        return int(lib.li_clock_now_ns(self._clock)) if self._clock else 0

    def _date_ns(self) -> int:
        self._known_date_ns = self._start_ns + self._elapsed_ns()
        return self._known_date_ns

    def advance(self, *, days: float = 0, hours: float = 0, minutes: float = 0, seconds: float = 0) -> None:
        """Let time pass: what is due on the way happens, at its time. advance() alone runs what is due now."""
        ns = round((((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1e9)
        if ns < 0:
            raise Error("LI_E_INVALID", "the clock cannot go back: the duration must not be negative")
        self._open()
        if self._is_real:
            raise Error("LI_E_NOTSUP", "an engine with workers uses the real clock, which cannot be advanced")
        need_no_handler("advance()")
        self._pass(ns)

    def settle(self, *, max_runs: int | None = None) -> None:
        """Let time pass until nothing is pending. Schedules fire meanwhile, but do not count, and neither do durable executions that only
        wait for a callback. An Error names the functions of a loop that does not end.

        max_runs   default: 5,000, and 10 more for each message or event that the test has sent
        """
        self._need_virtual_clock("settle()")
        need_no_handler("settle()")
        most = (
            MAX_RUNS + RUNS_FOR_EACH_INPUT * self._n_inputs if max_runs is None else need_number(max_runs, "max_runs")
        )
        self._settling = Settling(self, most)
        try:
            self._settling.run()
        finally:
            self._settling, self._n_inputs = None, 0

    def together(self, *requests: Callable[[], Any]) -> list[Any]:
        """Call several functions, each of which sends a request. The next one begins as soon as the previous one waits for a handler,
        so their invocations overlap. Returns their results, or raises the first exception after all of them have ended."""
        self._need_virtual_clock("together()")
        need_no_handler("together()")
        return self._overlap.run(requests)

    def _need_virtual_clock(self, what: str) -> None:
        if self._is_real:
            raise Error("LI_E_NOTSUP", f"{what} needs an engine without workers")

    def _pass(self, ns: int) -> None:
        if self._uploads:
            uploads, self._uploads = self._uploads, []
            for event in uploads:
                self.occur("s3", **event)
        while True:
            step = ns
            due = self._scheduler.next_ns()
            if due is not None:
                step = min(ns, max(0, due - self._elapsed_ns()))
            if self._retention_ns:
                step = self._save_executions(step)
            status = lib.li_clock_advance(self._clock, step, self._left)
            self._raise_failure()
            check(status)
            ns -= step - self._left[0]
            self._date_ns()
            did = self._scheduler.work()
            self._raise_failure()
            if not did and ns == 0:
                return

    def _save_executions(self, step_ns: int) -> int:
        """Executions that have ended are read before their retention period is over. Returns how far the clock may move."""
        period = self._retention_ns // 3
        until_reading = period - self._elapsed_ns() % period
        if until_reading <= step_ns:
            for function in self.functions.values():
                if function._executions is not None:
                    function._executions.read()
        return min(step_ns, until_reading)

    def _step(self) -> None:
        """Move the clock to the next timer."""
        due = [
            ns
            for ns in (lib.li_engine_next_deadline(self._engine), self._scheduler.next_ns())
            if ns not in (None, lib.LI_NEVER)
        ]
        if not due:
            raise Error("LI_E_WOULD_BLOCK", "the invocation would never finish: no timer or event is pending")
        self._pass(max(0, min(due) - self._elapsed_ns()))

    def _until(self, is_done: Callable[[], bool]) -> None:
        """Let as much time pass as it takes. A handler is suspended meanwhile."""
        if is_done():
            return
        strand = scheduled()
        is_in_handler = strand is not None and strand.activity.environment.engine is self
        if strand is not None and is_in_handler:
            strand.wait(is_done, is_for_the_engine=True)
        elif not self._is_real:
            self._overlap.begin_others()
            self._pass(0)
        while not is_done():
            if (
                self._is_real or is_in_handler
            ):  # the thread of a handler has been released, and the test moves the clock
                self._open()
                clock.real_sleep(0.0005)
            else:
                self._step()

    def _take_turns(self) -> ContextManager[Any]:
        """The threads of a test invoke one after the other, because a suspended handler can be resumed only on its own thread."""
        return nullcontext() if self._is_real or scheduled() is not None else self._calling

    def _wait_for_call(self, function: Function, payload: bytes, options: Any) -> Call:
        with self._take_turns():
            return self._call(function, payload, options)

    def _call(self, function: Function, payload: bytes, options: Any) -> Call:
        answers: list[Any] = []
        handle = self._hold(answers)
        check(
            lib.li_invoke_begin(
                self._open(),
                function._name,
                len(function._name),
                payload,
                len(payload),
                options,
                lib.lambdainvoke_done,
                handle,
            )
        )
        self._raise_failure()
        self._until(lambda: bool(answers))
        self._let_go(handle)
        if isinstance(answers[0], Error):
            raise answers[0]
        return answers[0]  # type: ignore[no-any-return]

    # ---- its end

    def close(self) -> None:
        """End it with all that is in it. Handlers that wait are cancelled; those that run on workers have a second to end."""
        failure, self._failure = self._failure, GeneratorExit()  # no handler begins any more
        _engines.discard(self)
        try:
            self._free()
        finally:
            self._remove_hooks()
            self._cleanups.close()
        self._failure = failure
        self._raise_failure()

    def _free(self) -> None:
        if not self._is_real:
            self._scheduler.close()
        is_stopped = (
            not self._is_real or not self._engine or lib.li_engine_stop(self._engine, 1000, ffi.NULL, ffi.NULL) == 0
        )
        if self._engine and not self._is_real:
            lib.li_local_queue_end_polls(self._engine)
            lib.li_engine_run_until_idle(self._engine, ffi.NULL)  # what was cancelled just now ends
        engine, own_clock, api = self._engine, self._clock, self._api
        self._engine = self._clock = self._api = ffi.NULL
        status = (lib.li_api_free(api) or lib.li_engine_free(engine)) if is_stopped else lib.LI_E_BUSY
        if status != 0:
            _left_running.append((self, own_clock, self._cleanups))
            return
        lib.li_clock_free(own_clock)
        self._held.clear()

    def __enter__(self) -> Engine:
        return self

    def __exit__(self, kind: Any, error: BaseException | None, *_: Any) -> None:
        if kind is not None:
            self._failure = None
        if (
            isinstance(error, Exception) and self._history.runs and "PYTEST_CURRENT_TEST" not in os.environ
        ):  # pytest has the plugin
            error.add_note("\n" + self.report())
        self.close()

    def __del__(self) -> None:
        if getattr(self, "_clock", ffi.NULL) != ffi.NULL:
            self._failure = None
            self.close()

    # ---- inside

    def _get_api(self) -> Any:
        if self._api == ffi.NULL:
            api = ffi.new("li_api **")
            check(lib.li_api_new(self._open(), new_struct("li_api_options"), api))
            self._api = api[0]
        return self._api

    def _hold(self, value: Any) -> Any:
        """What the library calls back with. One whose answer nobody waits for any more stays until the engine's end."""
        handle = ffi.new_handle(value)
        self._held[int(ffi.cast("uintptr_t", handle))] = handle
        return handle

    def _let_go(self, handle: Any) -> None:
        self._held.pop(int(ffi.cast("uintptr_t", handle)), None)

    def _new_detail(self) -> Any:
        return new_detail() if self._is_real or current() else self._detail

    def _fail_the_test(self, error: BaseException) -> None:
        """The error is raised when control returns to the test."""
        self._failure = self._failure or error

    def _raise_failure(self) -> None:
        if self._failure is not None and current() is None:
            failure, self._failure = self._failure, None
            raise failure
        while self._warnings and current() is None:
            warnings.warn(self._warnings.pop(0), stacklevel=_count_own_frames() + 1)

    def _get_temporary_folder(self) -> str:
        """What /tmp is on AWS."""
        if not self._temporary_folder:
            folder = tempfile.TemporaryDirectory(prefix="lambdainvoke-", ignore_cleanup_errors=True)
            self._temporary_folder = self._cleanups.enter_context(folder)
        return self._temporary_folder

    def _arn(self, service: str) -> str:
        return f"arn:{text_of(lib.li_engine_get_partition(self._open()))}:{service}:{self.region}:{self.account}"


def _count_own_frames() -> int:
    """From the caller up to the line of the test."""
    frame: Any = sys._getframe(1)
    n = 0
    while frame is not None and is_own_file(frame.f_code.co_filename):
        frame, n = frame.f_back, n + 1
    return n


def _need_start_ms(start: datetime | str) -> int:
    """A text without a time zone is in UTC."""
    if start == "now":
        return round(clock.read_present() * 1000)
    if not isinstance(start, str):
        return round(start.timestamp() * 1000)
    try:
        date = datetime.fromisoformat(start)
    except ValueError:
        raise Error(
            "LI_E_INVALID", f'start must be "now" or a date such as 2026-03-28T09:00:00Z, but is {start!r}'
        ) from None
    return _need_start_ms(date if date.tzinfo else date.replace(tzinfo=timezone.utc))


def _need_durable_config(durable: bool | Mapping[str, int]) -> dict[str, int]:
    limits = {"ExecutionTimeout": 366 * 86400, "RetentionPeriodInDays": 90}
    for name, value in ({} if isinstance(durable, bool) else durable).items():
        if name not in limits:
            raise NotFound("durable setting", name, limits)
        if not isinstance(value, int) or not 1 <= value <= limits[name]:
            raise Error("LI_E_INVALID", f"{name} must be between 1 and {limits[name]}, but is {value!r}")
    return limits if isinstance(durable, bool) else {**limits, **durable}


# ---- what the library calls


@ffi.def_extern()  # type: ignore[untyped-decorator]
def lambdainvoke_done(user: Any, status: int, result: Any, detail: Any) -> None:
    try:
        check(status, detail)
        ffi.from_handle(user).append(read_result(result))
    except Error as error:
        ffi.from_handle(user).append(error)


@ffi.def_extern()  # type: ignore[untyped-decorator]
def lambdainvoke_answered(user: Any, answer: Any) -> None:
    body = read_or_text(ffi.unpack(answer.body, answer.body_len)) if answer.body != ffi.NULL else None
    ffi.from_handle(user).append(Answer(ffi.string(answer.verdict).decode(), answer.status, body, answer.n_matched))


@ffi.def_extern()  # type: ignore[untyped-decorator]
def lambdainvoke_logged(user: Any, level: int, text: Any, size: int) -> None:
    engine = ffi.from_handle(user)
    if level <= lib.LI_LOG_WARN and engine._engine:
        line, explorer = ffi.unpack(text, min(size, 2000)).decode(errors="replace"), get_explorer()
        engine._note(line if explorer is None else explorer.use_logical_ids(line))


_LOGGER_NAME = ffi.new("char[]", b"timeline")
_LOGGER_OPS = ffi.new(
    "li_logger_ops *",
    [
        ffi.sizeof("li_logger_ops"),
        1,
        lib.LI_LOGGER_NO_HANDLERS | lib.LI_LOGGER_FAILURES,
        _LOGGER_NAME,
        lib.lambdainvoke_logged,
    ],
)


def _end_frozen_threads() -> None:
    """Python waits for all threads before it calls _end, and these would never get another turn."""
    for engine in list(_engines):
        if any(environment.strands.list_threads() for environment in engine._scheduler.environments):
            engine._scheduler.close()


vars(threading)["_register_atexit"](_end_frozen_threads)


@atexit.register
def _end() -> None:
    """Threads that run handlers do not outlive the interpreter."""
    for engine in list(_engines):
        engine._failure = None
        engine.close()
