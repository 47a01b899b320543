"""The drill's rows for processes that are killed during a stop, or paused. Neither is a crash, so no job may be blamed for it."""
from __future__ import annotations

import signal

from cell import Cell
from incidents import row

ROUNDS = 3      # so many crashes fail a job
PAUSE_S = 8


def check_not_blamed(cell: Cell, jobs: set[str]) -> None:
    cell.check(1, cell.until(lambda: jobs <= set(cell.ledger.texts("end")), 30), "an interrupted job has not finished")
    blame = [line for line in cell.ledger.texts("warning") if "interrupted twice" in line or "process ended" in line]
    cell.check(1, not blame, f"a job counts as a crash: {blame[:1]}")


@row("killed-while-stopping", "jobs", services=True, may_repeat=True)
def kill_while_stopping(cell: Cell) -> None:
    """Each deployment kills the process long before its grace period ends."""
    def have_started() -> bool:
        return jobs <= set(cell.ledger.texts("begin", who=cell.worker.name))

    with cell.holding(1) as jobs, cell.no_stream(), cell.incident():
        for _ in range(ROUNDS):
            if cell.subject.listing:
                cell.worker.terminate()
            else:
                cell.worker.tell("stop")
            cell.wait(2)
            cell.worker.kill()
            cell.worker = cell.start_worker()
            cell.check(3, cell.until(have_started, 30), "the long job does not run again")
    check_not_blamed(cell, jobs)


@row("paused-repeatedly", "leases", may_repeat=True)
def pause_repeatedly(cell: Cell) -> None:
    """The process that runs a job is paused each time, and the other one takes the job over."""
    def has_moved_over() -> bool:
        return cell.ledger.texts("begin", who=idle.name).count(job) > n_runs

    with cell.holding(1) as jobs, cell.no_stream(), cell.incident():
        (job,) = jobs
        running = cell.worker
        idle = cell.start_worker(IS_PEER="1")
        for _ in range(ROUNDS):
            n_runs = cell.ledger.texts("begin", who=idle.name).count(job)
            running.send_signal(signal.SIGSTOP)
            cell.wait(PAUSE_S)
            has_moved = cell.until(has_moved_over, 30)
            running.send_signal(signal.SIGCONT)
            cell.check(3, has_moved, f"the other process has not started {job}")
            cell.wait(5)
            running, idle = idle, running
    check_not_blamed(cell, jobs)
