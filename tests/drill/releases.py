"""The drill's rows for a consumer whose handler's database is down, and for bad releases of a consumer or its producer."""
from __future__ import annotations

import json
import re

from cell import INCIDENT_S, Cell
from incidents import HANDLER_FAILS, LACKS, restart, row
from judge import ALARM_S, RECOVERY_S
from listings import TOP

QUIET_S = 10        # between two records, so that the circuit breaker never opens
N_BAD = 600         # more than a consumer holds of a queue while its breaker is open
DELIVERY_LIMIT = 3  # RabbitMQ 4 has 20 by default
CRASHES_TO_CONDEMN = 4

LACKS["sqs"] = "only SQS has a redrive policy, and the guide's service stands for its consumers"


def check_no_dead_letters(cell: Cell) -> None:
    dead = cell.ledger.texts("dead")
    cell.check(1, not dead, f"the outage made {len(dead)} dead letters")


def start_after_crash(cell: Cell) -> None:
    cell.require("a crash", lambda: cell.worker.poll() is not None)
    cell.wait(1)
    cell.worker = cell.start_worker()


@row("quiet-outage", "service consumer", stream=("short",), services=True, cause=HANDLER_FAILS, backoff_s=30)
def fail_few(cell: Cell) -> None:
    with cell.flag("failing"), cell.no_stream(), cell.incident():
        for _ in range(INCIDENT_S // QUIET_S):
            cell.send("short")
            cell.wait(QUIET_S)
    check_no_dead_letters(cell)


@row("partial-outage", "service consumer", stream=("stuck", "short", "short", "short"), services=True, cause=HANDLER_FAILS, backoff_s=30)
def fail_a_quarter(cell: Cell) -> None:
    """One of the handler's four databases is down."""
    with cell.flag("stuck"), cell.incident():
        cell.wait()
    check_no_dead_letters(cell)


@row("hung-database", "service consumer", stream=("short",), services=True, cause="timed out|timeout", may_repeat=True)
def hang_a_handler(cell: Cell) -> None:
    with cell.holding(1), cell.incident():
        cell.wait()
    check_no_dead_letters(cell)


@row("bad-producer", "service consumer", stream=("short",), services=True)
def send_only_bad_records(cell: Cell) -> None:
    with cell.no_stream(), cell.incident():
        bad = {cell.send("bad") for _ in range(N_BAD)}
        cell.check(3, cell.until(lambda: bad == set(cell.ledger.texts("dead")), ALARM_S), "some bad records are no dead letters")


@row("rollback", "kafka consumer", stream=("short",), settings={"DEAD_LETTERS": "", "ATTEMPTS": ""}, may_repeat=True)
def roll_back(cell: Cell) -> None:
    """A release crashes on a good record until that is condemned."""
    def is_condemned() -> bool:
        return any("has died twice" in line for line in cell.ledger.texts("warning"))

    with cell.incident():
        with cell.flag("crash"):
            cell.worker.may_exit = True
            item = cell.send("crashing")
            for _ in range(CRASHES_TO_CONDEMN):
                start_after_crash(cell)
            cell.require("the verdict", is_condemned)
            cell.wait(5)
        restart(cell)
        cell.check(3, cell.until(lambda: item in cell.ledger.texts("end"), RECOVERY_S), f"{item} is still condemned after the rollback")


def declare_as_the_guide_does(cell: Cell) -> None:
    rabbit = cell.subject
    printed = re.search(r'\.declare\(R"\((.*?)\)"', (TOP / "man/guide/consume.md").read_text(), re.S)[1]
    arguments = json.loads(printed.replace("orders-dead", rabbit.dead))
    rabbit.channel.queue_delete(rabbit.name)
    rabbit.channel.queue_declare(rabbit.name, durable=True, arguments={**arguments, "x-delivery-limit": DELIVERY_LIMIT})


@row("delivery-limit", "rabbitmq consumer", stream=("short",), may_repeat=True)
def crash_beyond_the_limit(cell: Cell) -> None:
    with cell.no_stream(), cell.incident():
        cell.require("earlier work to finish", cell.is_drained)
        cell.worker.kill()
        declare_as_the_guide_does(cell)
        with cell.flag("crash"):
            for _ in range(20):
                cell.send("crashing")
            cell.worker = cell.start_worker()
            for _ in range(DELIVERY_LIMIT + 1):
                start_after_crash(cell)
        restart(cell)


@row("one-receive", "sqs", stream=("short",), services=True)
def start_on_a_low_receive_count(cell: Cell) -> None:
    with cell.incident():
        cell.subject.services.max_receives = 1
        restart(cell)
        cell.wait(15)
    warnings = [line for line in cell.ledger.texts("warning") if "maxReceiveCount" in line]
    cell.check(2, len(warnings) == 1, f"the log has {len(warnings)} warnings about the queue's maxReceiveCount")
