"""The rows in which the storage works, and the user's own process keeps due jobs from starting. run.py imports them."""
from __future__ import annotations

import contextlib
import os
import sqlite3

from cell import Cell
from incidents import restart, row
from judge import RECOVERY_S

ALONE_S = 30        # how long suspects may hold up other jobs


@row("others-function", "leases", stream=("short",), is_quiet=True, may_repeat=True)
@row("lost-function", "file", stream=("short",), cause="work.*no handler", may_repeat=True)
def lose_function(cell: Cell) -> None:
    """A deployment lacks a function, and the rollback has it again. On PostgreSQL, the function may be that of another service."""
    with cell.incident():
        with cell.no_stream():
            cell.worker.stop()
            cell.worker = cell.start_worker(LACKS_WORK="1")
        cell.wait()
    restart(cell)


@row("drained", "jobs", stream=("short",), cause="draining", may_repeat=True)
def drain(cell: Cell) -> None:
    """The program takes a drain for a way to wait."""
    with cell.incident():
        cell.worker.tell("drain")
        cell.wait()
    restart(cell)


@row("stuck-handlers", "jobs", stream=("short", "stalling"), cause="stalling.*timed out", may_repeat=True)
def stall_handlers(cell: Cell) -> None:
    """The handlers of one function outlast their timeout, and each retry would take another thread."""
    with cell.flag("stall"), cell.incident():
        cell.wait()
        job = cell.send("short")
        cell.check(3, cell.until(lambda: job in cell.ledger.texts("end"), 10), "the jobs of the other function have stopped too")


@row("crashing-job", "jobs", stream=("short",), may_repeat=True)
def crash_beside_long_jobs(cell: Cell) -> None:
    """Two crashes make suspects of four long jobs too. New jobs must go on beside them, and only the crashing job may fail."""
    workers = [cell.worker]

    def restart_after_crash() -> bool:
        if cell.worker.poll() is not None:
            cell.worker = cell.start_worker()
            workers.append(cell.worker)
        cell.worker.may_exit = True
        return True

    with cell.flag("crash"), cell.no_stream(), cell.incident():
        with cell.holding(4) as long_jobs:
            culprit = cell.send("bad_crashing_3000ms")
            cell.require("a long suspect", lambda: restart_after_crash() and len(workers) >= 3
                         and long_jobs & set(cell.ledger.texts("begin", who=cell.worker.name)))
            job = cell.send("short")
            cell.check(3, cell.until(lambda: job in cell.ledger.texts("end"), ALONE_S + 10), "new jobs wait for the long suspects")
        cell.until(lambda: restart_after_crash() and cell.ledger.texts("dead"), RECOVERY_S)
        cell.check(1, cell.ledger.texts("dead") == [culprit], f"{culprit} is not the only failed job: {cell.ledger.texts('dead')}")


@row("moved-file", "file", cause="deleted or replaced")
def move_file(cell: Cell) -> None:
    """To the process this is a deletion, but it can be undone."""
    with cell.incident():
        os.rename("data/jobs.db", "elsewhere.db")
        cell.wait()
    os.rename("elsewhere.db", "data/jobs.db")


@row("locked-outbox", "outbox", services=True, cause="ship.*locked")
def lock_outbox(cell: Cell) -> None:
    """A transaction of the application stays open behind a committed row."""
    with contextlib.closing(sqlite3.connect("shop.db", isolation_level=None)) as holder, cell.no_stream(), cell.incident():
        with cell.worker.frozen():
            cell.send("short")
            holder.execute("BEGIN IMMEDIATE")
        cell.wait()


@row("migrated-outbox", "outbox", services=True, cause="ship.*cannot be read")
def migrate_outbox(cell: Cell) -> None:
    """A schema tool renames a column that the application's inserts do not use."""
    with contextlib.closing(sqlite3.connect("shop.db", isolation_level=None)) as tool:
        with cell.incident():
            tool.execute("ALTER TABLE lambdainvoke_outbox RENAME claim TO unknown")
            cell.wait()
        tool.execute("ALTER TABLE lambdainvoke_outbox RENAME unknown TO claim")
