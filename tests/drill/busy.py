"""The rows in which the storage works, and work that has begun must end properly: slow or late handlers, busy workers, and a process whose
commands and standard error must stay ordinary. run.py imports them, and busy.h describes their items."""
from __future__ import annotations

import contextlib
import os
import sqlite3
import time
from collections.abc import Iterator

from cell import Cell
from incidents import go_on, row
from judge import LATENCY_S, RECOVERY_S

RETRY_S = 30        # covers a job's first backoff
KEY = "account"
HAS_QUEUE = {"HAS_QUEUE": "1"}
ONE_WORKER = {"WORKERS": "1"}


def times_of(cell: Cell, event: str, item: str) -> list[float]:
    return [entry.time for entry in cell.ledger.read() if (entry.event, entry.text) == (event, item)]


def has_ended(cell: Cell, *items: str, seconds: float = LATENCY_S) -> bool:
    return cell.until(lambda: set(items) <= set(cell.ledger.texts("end")), seconds)


def await_begin(cell: Cell, *items: str) -> None:
    cell.require(f"{items} to start", lambda: set(items) <= set(cell.ledger.texts("begin")))


# ---- records

@row("slow-records", "jobs", stream=("record",), settings=HAS_QUEUE, is_quiet=True)
def run_slow_records(cell: Cell) -> None:
    """A batch takes three times its function's timeout, and a stop comes in the middle of the next one. Rule 1 finds what repeats."""
    with cell.no_stream(), cell.incident():
        cell.require("earlier work to finish", cell.is_drained)
        first = [cell.send("record_long") for _ in range(10)]
        cell.check(1, has_ended(cell, *first, seconds=RECOVERY_S), "the slow records have not all finished")
        second = {cell.send("record_long") for _ in range(10)}
        cell.require("two of the next records", lambda: len(second & set(cell.ledger.texts("end"))) >= 2)
        cell.worker.stop()
        cell.worker = cell.start_worker()
    cell.wait(RECOVERY_S)
    cell.check(1, not cell.ledger.texts("dead"), f"good records are dead letters: {cell.ledger.texts('dead')}")


@row("message-behind-job", "jobs", stream=("record",), settings={**HAS_QUEUE, **ONE_WORKER}, is_quiet=True)
def keep_messages_waiting(cell: Cell) -> None:
    """A job inside its timeout holds the only worker."""
    with cell.holding(1):
        go_on(cell)
    cell.wait(RECOVERY_S)
    cell.check(1, not cell.ledger.texts("dead"), f"messages that waited are dead letters: {cell.ledger.texts('dead')}")


@row("dead-message", "jobs", stream=("record",), settings=HAS_QUEUE, is_quiet=True)
def fail_one_message(cell: Cell) -> None:
    """The only message uses up its receives, and the queue is empty afterwards."""
    with cell.no_stream(), cell.incident():
        cell.require("earlier work to finish", cell.is_drained)
        message = cell.send("record_bad")
        cell.require("its dead letter", lambda: message in cell.ledger.texts("dead"))
        cell.wait(LATENCY_S)


# ---- timeouts

@row("late-success", "jobs", stream=("short",))
def succeed_late(cell: Cell) -> None:
    """Handlers return a second after their timeout, and have not asked whether they are cancelled."""
    with cell.incident():
        jobs = [cell.send("late") for _ in range(3)]
        cell.wait(RECOVERY_S + RETRY_S)
    repeated = [job for job in jobs if len(times_of(cell, "begin", job)) > 1]
    cell.check(1, not repeated, f"{repeated} ran again after a late success")


@row("beside-timed-out", "jobs", stream=("short",), backoff_s=RETRY_S)
def wait_for_timed_out_handlers(cell: Cell) -> None:
    """Neither a retry nor a successor may start while its handler still runs. On PostgreSQL, a second process is idle."""
    if "leases" in cell.subject.traits:
        cell.start_worker(IS_PEER="1")
    with cell.flag("stall"), cell.incident():
        retried = cell.send("stalling")
        replaced = cell.send("stalling", KEY)
        await_begin(cell, retried, replaced)
        cell.wait(5)
        successor = cell.send("stalling_replacing", KEY)
        cell.ledger.write("forgotten", replaced)
        cell.wait(RECOVERY_S + RETRY_S)
        starts = [len(times_of(cell, "begin", job)) for job in (retried, replaced, successor)]
        cell.check(1, starts == [1, 1, 0], f"{retried}, {replaced} and its successor have started {starts} times during the first attempts")
    cell.check(1, has_ended(cell, successor, seconds=RECOVERY_S), f"{successor} has not run after the handler before it")


# ---- keys

@row("own-key", "jobs", stream=("short",), is_quiet=True)
def send_under_own_key(cell: Cell) -> None:
    """A handler sends the next job under its own key. The second sender then fails once, and needs its retry."""
    with cell.incident():
        for kind in ("chained", "chained_flaky"):
            sender = cell.send(kind, "chain")
            successor = sender.replace(kind, "successor")
            cell.check(1, has_ended(cell, sender, successor, seconds=RECOVERY_S + RETRY_S), f"{sender} or its successor has not finished")
            is_in_order = min(times_of(cell, "begin", successor), default=0) >= max(times_of(cell, "end", sender), default=0)
            cell.check(1, is_in_order, f"{successor} has not started after the end of its sender")
            cell.wait(5)


@contextlib.contextmanager
def submitting(cell: Cell, item: str, replaces: bool = False) -> Iterator[None]:
    """Submit a keyed job from SQL, in a transaction that commits at the end of the block."""
    cell.ledger.write("sent", item)
    if "sessions" in cell.subject.traits:
        flag = ", replaces => true" if replaces else ""
        with cell.subject.transaction(f"""SELECT lambdainvoke.submit('work', '"{item}"', '0', '{KEY}'{flag})"""):
            yield
    else:
        with contextlib.closing(sqlite3.connect("shop.db", timeout=LATENCY_S)) as shop, shop:
            shop.execute("INSERT INTO lambdainvoke_outbox (function, payload, unique_key, replaces) VALUES ('work', ?, ?, ?)",
                         (f'"{item}"', KEY, replaces))
            yield
    cell.ledger.write("accepted", item)


@row("key-from-sql", "jobs", stream=("short",), settings={"HAS_OUTBOX": "1"}, is_quiet=True)
def send_key_from_sql(cell: Cell) -> None:
    """One transaction commits after the job with its key has ended. Another asks to replace a job that runs."""
    with cell.incident():
        with contextlib.ExitStack() as transaction:
            with cell.holding(1, KEY) as (job,):
                transaction.enter_context(submitting(cell, "item-committed-0"))
            cell.require("the job's end", lambda: job in cell.ledger.texts("end"))
            cell.wait(5)
        cell.check(1, has_ended(cell, "item-committed-0"), f"a job was dropped for {job}, which had ended before its commit")
        cell.wait(5)
        with cell.holding(1, KEY) as (job,):
            with submitting(cell, "item-newer-0", replaces=True):
                pass
            cell.wait(10)
            cell.check(1, not times_of(cell, "begin", "item-newer-0"), f"the successor has started beside {job}")
        cell.check(1, has_ended(cell, "item-newer-0"), f"the job that was to replace {job} has not run")


# ---- work that needs no worker

@row("busy-schedule", "jobs", stream=("short",), settings=ONE_WORKER, is_quiet=True)
def hold_worker_over_schedule(cell: Cell) -> None:
    """The only worker is busy at the schedule's second and third time."""
    cell.require("the schedule's first run", lambda: cell.ledger.texts("tick"))
    first_run = time.monotonic()
    with cell.holding(1), cell.incident():
        cell.until(lambda: time.monotonic() > first_run + 130, 130)
    cell.until(lambda: len(cell.ledger.texts("tick")) >= 3, 2 * LATENCY_S)
    cell.check(1, len(cell.ledger.texts("tick")) >= 3, "the schedule has lost a run while the worker was busy")


@row("busy-after-end", "jobs", stream=("short",), settings=ONE_WORKER, is_quiet=True)
def take_long_job_after_end(cell: Cell) -> None:
    """A keyed job fails for good, and a long job is already waiting for the only worker."""
    with cell.no_stream(), cell.flag("hold"), cell.incident():
        cell.require("earlier work to finish", cell.is_drained)
        failing = cell.send("bad_slowly", KEY)
        await_begin(cell, failing)
        await_begin(cell, cell.send("held"))
        cell.check(3, cell.until(lambda: failing in cell.ledger.texts("dead"), LATENCY_S), f"the record of {failing} waits for a worker")
        cell.wait(5)
        following = cell.send("bad", KEY)
        cell.check(1, cell.until(lambda: following in cell.ledger.texts("accepted"), LATENCY_S), f"{failing} has ended, but keeps its key")


# ---- the process

@row("commands", "jobs", stream=("short",), keeps_pace=True, settings=ONE_WORKER)
def start_commands(cell: Cell) -> None:
    """The commands end only if they get their signals. The later ones run on a worker that has replaced another."""
    with cell.incident():
        for kind in ("commands", "late", "commands", "commands"):
            cell.send(kind)
        cell.wait(LATENCY_S)


@row("stalled-stderr", "jobs", stream=("short", "bad"), settings={"LOGS_TO_STDERR": "1"}, is_quiet=True, keeps_pace=True)
def stall_standard_error(cell: Cell) -> None:
    """The log's reader stalls, and then ends. Each bad job causes a warning."""
    with cell.incident():
        cell.worker.tell("stall-stderr")
        cell.wait(RECOVERY_S)
        cell.worker.tell("end-stderr")


@row("closed-stderr", "jobs", stream=("short", "bad"), settings={"LOGS_TO_STDERR": "1", "CLOSES_STDERR": "1"}, is_quiet=True, keeps_pace=True)
def close_standard_error(cell: Cell) -> None:
    """The process was started with 2>&-."""
    with cell.incident():
        cell.wait(LATENCY_S)
    holder = os.readlink(f"/proc/{cell.worker.pid}/fd/2")
    cell.check(1, holder == "/dev/null", f"the warnings go to {holder}")
