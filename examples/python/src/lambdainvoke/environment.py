"""Execution environments. Each has its own threads, environment variables and logging. If its handler is imported by name, it also has
its own modules and folder.

All of them share one process, so an environment is put in place while its code runs, and taken away again when it ends or waits.
"""

from __future__ import annotations

import contextvars
import decimal
import logging
import os
import sys
import tempfile
import threading
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from . import clock, effects, hangs, isolation, loggers, output, packages, powertools, restrictions, sdk
from ._lambdainvoke import lib
from .activity import Activity, TimedOut
from .children import Children
from .code import Code, Modules
from .connections import Connections
from .loops import Loops
from .patches import Patches, release_fakes
from .strands import Group, MainStrand
from .thread_locals import ThreadLocals
from .threads import Pools
from .variables import IsolatedVariables, LambdaVariables, StrictVariables, Variables

if TYPE_CHECKING:
    from .function import Definition

__tracebackhide__ = True
_LEVELS = {"TRACE": 1, "DEBUG": 10, "INFO": 20, "WARN": 30, "ERROR": 40, "FATAL": 50}
_CREDENTIALS = dict.fromkeys(isolation.KEYS, isolation.PLACEHOLDER)

if sys.platform == "win32":  # the time module has no tzset there, but the C library reads TZ=UTC all the same
    import ctypes

    _tzset = ctypes.cdll.ucrtbase._tzset
else:
    _tzset = time.tzset


class _Process:
    lock = threading.Lock()
    n_inside = 0  # environments whose code runs now
    n_on_workers = 0  # of those
    records = output.Records()  # the log handler of the workers
    present: Environment | None = None


class Environment:
    """`with environment:` runs code in it."""

    def __init__(
        self, function: Definition, attributes: dict[str, Any], variables: LambdaVariables, timeout_ns: int
    ) -> None:
        self.function = function
        self.engine = function.engine
        self.is_isolated = function.locate is not None
        self.is_strict = self.is_isolated and function.is_strict
        self.has_json_logs = variables.reserved.get("AWS_LAMBDA_LOG_FORMAT") == "JSON"
        self.timeout_ns = timeout_ns
        self.storage_mb: int = attributes.get("EphemeralStorage", {}).get("Size", 512)
        self.lambda_variables = variables.reserved
        self._default_variables = variables.defaults
        self.uptime = clock.Uptime(self.engine.elapsed_ns)
        self._attributes = attributes
        self.code_folder = ""  # prepare() sets these two
        self.copies = frozenset[str]()
        self._outer: list[Environment | None] = []
        self._reset()

    def _reset(self) -> None:
        """The next run is a cold start."""
        self.handler: Any = self.function.handler
        self.is_imported = not self.is_isolated
        self.is_cold = True
        self.strands = Group(self.engine.elapsed_ns)
        self.loops = Loops()
        self.pools = Pools()
        self.thread_locals = ThreadLocals()
        self.connections = Connections()
        self.children = Children()
        self.rules: restrictions.Rules | None = None
        self._modules: Modules | None = None
        self._context: contextvars.Context | None = None
        self._streams = output.OwnStreams()
        self._powertools = powertools.State(self.is_isolated)
        defaults = {"AWS_XRAY_SDK_ENABLED": "false", **self.lambda_variables}
        own = {**self._attributes.get("Environment", {}).get("Variables", {}), **self.function.more_variables}
        self._given_variables = (defaults, own)
        regions = self.engine.move.list_region_variables() if self.engine.move else {}
        self._variables = Variables(defaults, regions | own, self.engine.uses_network)
        level = _LEVELS.get({**self.lambda_variables, **own}.get("AWS_LAMBDA_LOG_LEVEL", "").upper(), logging.WARNING)
        self.loggers = loggers.Loggers(level if self.is_isolated else None, self.is_isolated)

    @property
    def patches(self) -> Patches | None:
        return self._modules.patches if self._modules is not None else None

    def prepare(self, copies: frozenset[str]) -> None:
        """Find the code of a handler that is imported by name. Call it outside of the environment. It gets its own copy of these
        packages, and of those that it is known to need."""
        assert self.function.locate is not None
        powertools.check()
        code = self.function.locate(self._attributes)
        self.code_folder = code.folder
        self.copies = copies | self.engine.copied_packages | packages.list_needed(code.folder)
        self._modules, self._folder = Modules(code, self.copies, self.function.warn), code.folder
        self._temporary_folder: str | None = self.engine.get_temporary_folder()
        self._variables = self._make_variables(code)
        if self.is_strict:
            self.rules = restrictions.Rules(code, self.function)

    def _make_variables(self, code: Code) -> Variables:
        defaults, given = self._given_variables
        uses_network = self.engine.uses_network
        key = os.environ.get("AWS_ACCESS_KEY_ID")
        has_test_key = key not in (None, isolation.PLACEHOLDER) and not isolation.is_key_of_aws(key or "")
        own = {
            **({} if uses_network or has_test_key else _CREDENTIALS),
            "LAMBDA_TASK_ROOT": code.folder,
            "TZ": "UTC",
            "TMPDIR": self.engine.get_temporary_folder(),
            **self.lambda_variables,
        }
        if not self.is_strict:
            return IsolatedVariables(defaults, own | given, uses_network)
        return StrictVariables(defaults, self._default_variables | own | given, uses_network)

    def import_handler(self) -> None:
        assert self._modules is not None
        sdk.install()  # botocore may be only in the function's own folders
        self.handler = self._modules.import_handler(self._attributes["Handler"])
        effects.wrap_imported_clients()
        self.is_imported = True

    def begin_run(self, activity: Activity, trace: str) -> None:
        """The threads that the last run has left go on in this one."""
        self.is_cold = False
        self._variables.set_trace(trace)
        self.uptime.begin_run()
        if self.is_isolated:
            self.thread_locals.begin_run()
        for strand in self.strands.members:
            strand.activity = activity

    def get_context(self) -> contextvars.Context:
        """A function object sees the context variables that the test has now."""
        if not self.is_isolated:
            return contextvars.copy_context()
        if self._context is None:
            self._context = contextvars.copy_context()
            self._context.run(decimal.setcontext, decimal.Context())  # handlers change it in place
        return self._context

    def end_run(self) -> None:
        """AWS freezes the threads that are left. Those of a handler that is not strict go on in real time instead."""
        if not self.is_strict:
            self.pools.shut_down(cancel=False)
        for strand in self.strands.list_threads():
            if not self.is_strict or strand not in self.strands.parked:
                strand.release()

    def kill(self) -> None:
        """End everything that still waits, with TimedOut. Call it inside the environment."""
        self.pools.shut_down(cancel=True)
        self.strands.kill()
        if self.loops.list_open():
            MainStrand(Activity(self, lambda _: None), self._close_loops, self.get_context())
            self.strands.kill()

    def _close_loops(self) -> None:
        try:
            self.loops.close()
        except TimedOut:
            pass

    def close(self) -> None:
        """What a function object refers to belongs to the test, as with a fake."""
        if self.strands.members or self.loops.list_open():
            with self:
                self.kill()
        if self.patches is not None:
            self.connections.end_own([vars(one) for one in self.patches.modules], self.patches.all_fakes.values())
        elif self.strands.has_crashed:
            self.connections.end_own([getattr(self.handler, "__globals__", {})], [self.handler])
        self.engine.scheduler.environments.pop(self, None)

    def restart(self) -> None:
        """For a failure after which the engine uses the environment again, although AWS's runtime has ended."""
        self.close()
        self._reset()
        self.engine.scheduler.environments[self] = None

    def __enter__(self) -> None:
        is_on_worker = self.engine.is_real
        with _Process.lock:
            _Process.n_inside += 1
            _Process.n_on_workers += is_on_worker
            if is_on_worker and _Process.n_on_workers == 1:
                logging.root.handlers.append(_Process.records)
            if _Process.n_inside == 1:
                output.install()
                lib.lambdainvoke_redirect(1)
        if not is_on_worker:
            self._outer.append(_Process.present)
            _switch_to(self)

    def __exit__(self, *_: object) -> None:
        is_on_worker = self.engine.is_real
        if not is_on_worker:
            _switch_to(self._outer.pop())
        with _Process.lock:
            _Process.n_inside -= 1
            _Process.n_on_workers -= is_on_worker
            if is_on_worker and _Process.n_on_workers == 0 and _Process.records in logging.root.handlers:
                logging.root.handlers.remove(_Process.records)
            if _Process.n_inside == 0:
                lib.lambdainvoke_redirect(0)
                output.uninstall()

    def _put_in_place(self) -> None:
        release_fakes(self.patches)
        self._streams.swap()
        self._variables.enter()
        self.loggers.enter()
        self.loops.enter()
        self.thread_locals.swap()
        self._powertools.swap()
        if self._modules is not None:
            _tzset()
            self._swap_folders()
            self._modules.enter()
        if self.rules is not None:
            self.rules.enter()

    def _take_away(self) -> None:
        if self.rules is not None:
            self.rules.leave()
        if self._modules is not None:
            self._modules.leave()
            self._swap_folders()
        self._powertools.swap()
        self.thread_locals.swap()
        self.loops.leave()
        self.loggers.leave()
        self._variables.leave()
        self._streams.swap()
        if self._modules is not None:
            _tzset()

    def _swap_folders(self) -> None:
        """Either working directory may have been deleted, by the handler or by a fixture that ends before the engine."""
        folder = self._folder
        with suppress(FileNotFoundError):
            self._folder = os.getcwd()
        with suppress(FileNotFoundError):
            os.chdir(folder)
        tempfile.tempdir, self._temporary_folder = self._temporary_folder, tempfile.tempdir


def _switch_to(environment: Environment | None) -> None:
    hangs.watch(environment)
    if _Process.present is not None:
        _Process.present._take_away()
    _Process.present = environment
    if environment is not None:
        environment._put_in_place()
