"""A job queue for Python on the installed liblambdainvoke. Copy this file into your project, and change it as you like.

Senders use only SQL, on the application's own connection. The worker, `python -m lijobs MODULE:QUEUE`, loads the
library and runs the handlers in child processes. It needs Linux and Python 3.10. See jobs-in-other-languages.md.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import ctypes
import fcntl
import inspect
import json
import math
import os
import pkgutil
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from ctypes import byref, c_char, c_char_p, c_int32, c_int64, c_size_t, c_uint32, c_uint64, c_void_p
from dataclasses import dataclass, replace
from multiprocessing.connection import Connection, Pipe
from typing import Any, Generic, ParamSpec

P = ParamSpec("P")

# ---- Declaring and sending jobs


class NoRetry(Exception):
    """Raise it in a handler to make the failure final."""


class Snooze(Exception):
    """Raise it in a handler to run the job again later, without using an attempt."""

    def __init__(self, seconds: float) -> None:
        self.ms = max(0, int(seconds * 1000))


@dataclass
class Job:
    id: str = ""  # the same in all attempts
    attempt: int = 0  # from 1


current = Job()  # the job that this process runs


@dataclass(frozen=True)
class Task(Generic[P]):
    queue: Queue
    handler: Callable[P, object]
    name: str
    retries: int
    backoff: float
    timeout: float
    limit: int | None
    schedule: str | None
    delay: float = 0
    key: str | None = None
    replaces: bool = False
    tenant: str | None = None
    order_key: str | None = None

    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> object:
        return self.handler(*args, **kwargs)

    def using(
        self,
        *,
        delay: float = 0,
        key: str | None = None,
        replaces: bool = False,
        tenant: str | None = None,
        order_key: str | None = None,
    ) -> Task[P]:
        """Sets the options of `send`. The delay is in seconds. With `replaces`, the newest job of a unique key wins."""
        return replace(self, delay=delay, key=key, replaces=replaces, tenant=tenant, order_key=order_key)

    def send(self, db: Any, /, *args: P.args, **kwargs: P.kwargs) -> None:
        """Queues a job in the transaction of `db`, a cursor, or a connection of sqlite3, psycopg or SQLAlchemy."""
        signature = inspect.signature(self.handler)
        arguments = dict(**signature.bind_partial(*args).arguments, **kwargs)
        signature.bind(**arguments)  # a wrong call fails here, and not in the worker
        payload = json.dumps(arguments, allow_nan=False)
        execute = getattr(db, "exec_driver_sql", None) or db.execute  # SQLAlchemy's execute takes no plain SQL
        name = self.name if self.tenant is None else f"{self.name}@{self.tenant}"
        more: dict[str, object] = {"replaces": True} if self.replaces else {}  # an older schema may lack these
        if self.order_key is not None:
            more["order_key"] = self.order_key
        if self.queue.is_postgres:
            named = "".join(f", {option} => %s" for option in more)
            sql = f"SELECT lambdainvoke.submit(%s, %s::json, make_interval(secs => %s), %s::text{named})"
            result = execute(sql, (name, payload, self.delay, self.key, *more.values()))
        else:
            run_at = time.time() + self.delay if self.delay else None
            row = {"name": name, "json": payload, "at": run_at, "key": self.key, **more}
            columns = ", ".join(["function", "payload", "run_at", "unique_key", *more])
            result = execute(f"INSERT INTO lambdainvoke_outbox ({columns}) VALUES (:{', :'.join(row)})", row)
        if inspect.isawaitable(result):
            raise TypeError(f"{self.name} was not queued, because send needs a synchronous connection")


class Queue:
    def __init__(self, database: str | os.PathLike[str]) -> None:
        """`database` is the path of the application's SQLite file, or a PostgreSQL URI."""
        self.database = os.fspath(database)
        self.is_postgres = self.database.startswith(("postgresql://", "postgres://"))
        if "://" in self.database and not self.is_postgres:
            raise ValueError("the database must be the path of a SQLite file, or a URI that begins with postgresql://")
        self.tasks: dict[str, Task[...]] = {}

    def task(self, *, name: str | None = None, retries: int = 24, backoff: float = 5, timeout: float = 3600,
             limit: int | None = None, schedule: str | None = None) -> Callable[[Callable[P, object]], Task[P]]:
        """Declares a handler. Times are in seconds."""

        def declare(handler: Callable[P, object]) -> Task[P]:
            function = (name or handler.__name__).replace(".", "-")  # Lambda's names have no dots
            if function in self.tasks:
                raise ValueError(f"two tasks have the name {function}; pass name= to one of them")
            if not 0 < timeout <= 86400:
                raise ValueError(f"the timeout of {function} must be above 0 and at most 86400, but is {timeout}")
            task = Task(self, handler, function, retries, backoff, timeout, limit, schedule)
            self.tasks[function] = task
            return task

        return declare


# ---- The child processes, which run the handlers


@dataclass
class Result:
    error_type: str = ""  # empty unless the attempt has failed
    message: str = ""
    is_final: bool = False
    snooze_ms: int | None = None


def run_handler(queue: Queue, name: str, payload: bytes) -> Result:
    try:
        value = queue.tasks[name].handler(**json.loads(payload))
        if inspect.iscoroutine(value):
            asyncio.run(value)
    except Snooze as snooze:
        return Result(snooze_ms=snooze.ms)
    except BaseException as error:  # including sys.exit
        traceback.print_exc()
        # The queue stores both ends of a long message, so begin with the error's text and the handler's own frame.
        frames = error.__traceback__.tb_next if error.__traceback__ else None
        trace = "".join(traceback.format_exception(type(error), error, frames, chain=False)).rstrip()
        return Result(type(error).__name__, f"{str(error)[:200]}\n{trace}", isinstance(error, NoRetry))
    return Result()


def serve(queue: Queue, pipe: Connection) -> None:
    # The worker's death closes standard input. The kernel then kills this process group, even if a handler is stuck.
    worker = os.dup(0)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)  # a program that a handler starts must not wait for input
    fcntl.fcntl(worker, fcntl.F_SETOWN, -os.getpid())
    fcntl.fcntl(worker, fcntl.F_SETSIG, signal.SIGKILL)
    fcntl.fcntl(worker, fcntl.F_SETFL, os.O_ASYNC)
    signal.signal(signal.SIGTERM, lambda *_: None)  # systemd sends it to all processes, but the worker ends the jobs
    os.register_at_fork(after_in_child=lambda: signal.signal(signal.SIGTERM, signal.SIG_DFL))
    pipe.send("ready")
    while True:
        name, payload, current.id, current.attempt = pipe.recv()
        pipe.send(run_handler(queue, name, payload))


class Child:
    def __init__(self, target: str) -> None:
        self.pipe, theirs = Pipe()
        with theirs:
            fd = theirs.fileno()
            command = [sys.executable, "-u", "-Xfaulthandler", "-m", __name__, target, f"--child={fd}"]
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, pass_fds=[fd], start_new_session=True)

    def is_alive(self) -> bool:
        return self.process.poll() is None

    def receive(self, should_give_up: Callable[[], bool]) -> Any:
        """Returns the child's next message, or kills the child and returns None."""
        with contextlib.suppress(EOFError, ConnectionError):
            while self.is_alive() and not should_give_up():
                if self.pipe.poll(0.05):
                    return self.pipe.recv()
        self.close()
        return None

    def close(self) -> None:
        with self.process, self.pipe, contextlib.suppress(ProcessLookupError):
            if not self.pipe.closed:
                os.killpg(self.process.pid, signal.SIGKILL)


# ---- The library's types

LI_Z = c_size_t(-1)
LI_E_NOT_FOUND = -5
LI_E_BUSY = -12
LI_TRIGGER_DECLARED = 2
LI_OPTION_CONCURRENCY = 1


class Slice(ctypes.Structure):
    _fields_ = [("ptr", c_char_p), ("len", c_size_t)]


class Error(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("status", c_int32), ("detail", c_int32), ("offset", c_uint64),
                ("line", c_uint32), ("column", c_uint32), ("subject", c_char * 288), ("text", c_char * 256)]


class EventConfig(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("on_success", Slice), ("on_failure", Slice), ("max_age_s", c_int64),
                ("max_retries", c_int64), ("backoff_ms", c_int64), ("backoff_max_ms", c_int64)]


class TriggerSpec(ctypes.Structure):
    _fields_ = [("size", c_size_t), ("kind", Slice), ("function", Slice), ("id", Slice), ("options", Slice),
                ("is_disabled", c_int32), ("flags", c_uint32)]


def call(function: Any, *arguments: object, allow: int = 0) -> None:
    """Calls a function whose last parameter is a li_error, and raises its message."""
    error = Error(ctypes.sizeof(Error))
    if function(*arguments, byref(error)) not in (0, allow):
        raise RuntimeError(error.text.decode(errors="replace"))


# ---- The worker, which has one thread for each child


class Worker:
    def __init__(self, queue: Queue, target: str) -> None:
        self.queue = queue
        self.target = target
        self.engine = c_void_p()
        self.stop_deadline = math.inf
        storage = "postgres" if queue.is_postgres else "sqlite"
        self.li = li = ctypes.CDLL(f"liblambdainvoke-{storage}.so.0")
        self.part = li[f"li_part_{storage}"]
        self.part.restype = li.li_logger_stderr.restype = li.li_invocation_get_payload.restype = c_void_p
        li.li_invocation_get_function_name.restype = li.li_invocation_get_request_id.restype = c_char_p

    def stop(self, grace: float) -> None:
        self.stop_deadline = min(self.stop_deadline, time.monotonic() + grace)

    def is_stopping(self) -> bool:
        return self.stop_deadline < math.inf

    def open(self) -> None:
        """Stands by while another worker has the SQLite file. Python handles signals between the waits."""
        where = self.queue.database if self.queue.is_postgres else f"sqlite:{self.queue.database}.jobs?wait=1"
        arguments = c_void_p(self.part()), os.fsencode(where), c_void_p(self.li.li_logger_stderr()), None
        call(self.li.li_jobs_open, byref(self.engine), *arguments, allow=0 if self.queue.is_postgres else LI_E_BUSY)
        if not self.engine:
            print("standing by", flush=True)
        while not self.engine and not self.is_stopping():
            call(self.li.li_jobs_open, byref(self.engine), *arguments, allow=LI_E_BUSY)

    def check_tasks(self) -> None:
        """Tries the tasks on a queue in memory, so that a wrong option is found while the old worker still runs."""
        engine = c_void_p()
        call(self.li.li_jobs_open, byref(engine), None, None, None, None)
        for task in self.queue.tasks.values():
            try:
                self.register(engine, task)
            except RuntimeError as error:
                sys.exit(f"task {task.name}: {error}")
        self.li.li_engine_free(engine)

    def register(self, engine: c_void_p, task: Task[...]) -> None:
        li, name = self.li, task.name.encode()
        config = EventConfig(ctypes.sizeof(EventConfig), max_age_s=-1, max_retries=task.retries,
                             backoff_ms=max(1, int(task.backoff * 1000)), backoff_max_ms=86_400_000)
        call(li.li_jobs_register_poll, engine, name, math.ceil(task.timeout * 1000))
        call(li.li_function_configure, engine, name, byref(config))
        limit = c_int64(-1 if task.limit is None else task.limit)
        call(li.li_function_set_option, engine, name, LI_OPTION_CONCURRENCY, limit, None)
        if task.schedule:
            options = json.dumps({"expression": task.schedule, "input": "{}"}).encode()
            slices = [Slice(text, len(text)) for text in (b"schedule", name, name, options)]
            spec = TriggerSpec(ctypes.sizeof(TriggerSpec), *slices, flags=LI_TRIGGER_DECLARED)
            call(li.li_trigger_put, engine, byref(spec), None)
        else:
            call(li.li_trigger_remove, engine, name, LI_Z, allow=LI_E_NOT_FOUND)

    def run_job(self, job: c_void_p, child: Child) -> Result:
        if time.monotonic() >= self.stop_deadline:  # with a short grace period, that can be before the drain
            return Result(snooze_ms=0)
        li, size = self.li, c_size_t()
        payload = ctypes.string_at(li.li_invocation_get_payload(job, byref(size)), size.value)
        name = li.li_invocation_get_function_name(job).decode()
        job_id = li.li_invocation_get_request_id(job).decode()
        with contextlib.suppress(ConnectionError):  # receive notices a dead child
            child.pipe.send((name, payload, job_id, li.li_invocation_get_attempt(job)))
        # A job also counts as cancelled after its timeout.
        result = child.receive(lambda: li.li_invocation_is_cancelled(job) or time.monotonic() >= self.stop_deadline)
        if isinstance(result, Result):
            return result
        if time.monotonic() >= self.stop_deadline:
            return Result(snooze_ms=0)
        if li.li_invocation_is_cancelled(job):
            return Result("Interrupted", "the job timed out or was cancelled")
        return Result("Runtime.ExitError", f"the handler's process ended with status {child.process.returncode}")

    def respond(self, job: c_void_p, result: Result) -> None:
        """After a timeout, the library discards the response, but needs it to free the job's concurrency."""
        if result.snooze_ms is not None:
            self.li.li_invocation_snooze(job, c_uint64(result.snooze_ms))
        if result.is_final:
            self.li.li_invocation_no_retry(job)
        if result.error_type:
            message = result.message.replace("\0", " ").encode(errors="replace")
            self.li.li_respond_error(job, result.error_type.encode(), message)
        else:
            self.li.li_respond(job, None, c_size_t(0))

    def take_jobs(self) -> None:
        """A child is ready before a job is taken, so its start does not count toward the timeout."""
        job = c_void_p()
        while not self.is_stopping():
            with contextlib.closing(Child(self.target)) as child:
                if not child.receive(self.is_stopping) and not self.is_stopping():
                    raise RuntimeError(f"a child process could not load {self.target}")
                while child.is_alive() and not self.is_stopping():
                    if status := self.li.li_next(self.engine, None, c_size_t(0), c_uint64(250), byref(job)):
                        raise RuntimeError(f"li_next failed with status {status}")
                    if job:
                        self.respond(job, self.run_job(job, child))

    def run(self, processes: int, grace: float) -> None:
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda *_: self.stop(grace))
        self.check_tasks()
        self.open()
        if not self.engine:
            return
        for task in self.queue.tasks.values():
            self.register(self.engine, task)
        if not self.queue.is_postgres:
            call(self.li.li_engine_prune, self.engine)  # for the schedules of deleted tasks
            call(self.li.li_sqlite_outbox_attach, self.engine, os.fsencode(self.queue.database), LI_Z)
            call(self.li.li_sqlite_control_listen, self.engine)
        call(self.li.li_engine_start, self.engine, 2)  # these threads store results and notice timeouts
        print("ready", flush=True)
        with ThreadPoolExecutor(processes) as pool:
            threads = [pool.submit(self.take_jobs) for _ in range(processes)]
            while not self.is_stopping() and not any(thread.done() for thread in threads):
                time.sleep(0.05)
            self.stop(grace)
            self.li.li_engine_drain(self.engine)  # no further job starts, and a kill no longer counts as a crash
            print("stopping", flush=True)
        status = self.li.li_engine_stop(self.engine, c_uint64(10_000), None, None) or self.li.li_engine_free(self.engine)
        for thread in threads:
            thread.result()  # raises the thread's exception
        if status:
            raise RuntimeError(f"stopping the engine failed with status {status}")


def main() -> None:
    parser = argparse.ArgumentParser(description="Run the jobs of a queue until SIGTERM or SIGINT.")
    parser.add_argument("target", metavar="MODULE:QUEUE")
    parser.add_argument("--processes", type=int, default=4, help="jobs that run at once (default: 4)")
    parser.add_argument("--grace", type=float, default=8, help="seconds for running jobs at a stop (default: 8)")
    parser.add_argument("--child", type=int, help=argparse.SUPPRESS)
    options = parser.parse_args()
    queue = pkgutil.resolve_name(options.target)
    if not isinstance(queue, Queue) or not queue.tasks:
        parser.error(f"{options.target} must be a Queue with at least one task")
    if options.child is None:
        Worker(queue, options.target).run(options.processes, options.grace)
    else:
        serve(queue, Connection(options.child))


if __name__ == "__main__":
    pkgutil.resolve_name(f"{__spec__.name}:main")()  # the application must see the same classes, not those of __main__
