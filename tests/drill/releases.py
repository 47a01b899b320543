"""The drill's rows for a consumer whose handler's database is down, and for bad releases of a consumer or its producer."""
from __future__ import annotations

import json
import re

from cell import INCIDENT_S, Cell
from incidents import HANDLER_FAILS, LACKS, check_no_dead_letters, hang, redeploy, restart, row
from judge import ALARM_S, RECOVERY_S
from listings import TOP

QUIET_S = 10        # between two records, so that the circuit breaker never opens
N_BAD = 600         # more than a consumer holds of a queue while its breaker is open
DELIVERY_LIMIT = 3  # RabbitMQ 4 has 20 by default
CRASHES_TO_CONDEMN = 4
N_RESTARTS = 22     # more than that default
QUORUM_QUEUE = {"QUEUE_ARGUMENTS": '{"x-queue-type": "quorum", "x-delivery-limit": 20}'}

LACKS["sqs"] = "only SQS has a redrive policy, and the printed services stand for its consumers"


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


@row("hung-database", "service consumer", stream=("short",), services=True, cause="timed out|timeout")
def hang_a_handler(cell: Cell) -> None:
    hang(cell)
    check_no_dead_letters(cell)


@row("restarts-in-outage", "service consumer", stream=("short",), settings=QUORUM_QUEUE, backoff_s=30)
def restart_during_outage(cell: Cell) -> None:
    """A supervisor restarts the process again and again, because its health check fails."""
    with cell.flag("failing"), cell.no_stream(), cell.incident():
        for _ in range(100):
            cell.send("short")
        for _ in range(N_RESTARTS):
            cell.require("a failure or a dead letter", lambda: cell.ledger.texts("failed", who=cell.worker.name) or cell.is_drained())
            redeploy(cell)
    if "rabbitmq" not in cell.subject.traits:
        check_no_dead_letters(cell)


@row("crashing-release", "rabbitmq consumer", stream=("short",), settings=QUORUM_QUEUE, may_repeat=True)
def crash_at_each_start(cell: Cell) -> None:
    """The queue has no dead-letter exchange, so the consumer must move the messages before the broker deletes them."""
    with cell.no_stream(), cell.incident():
        cell.require("earlier work to finish", cell.is_drained)
        cell.worker.kill()
        with cell.flag("crash"):
            for _ in range(20):
                cell.send("crashing")
            for _ in range(N_RESTARTS):
                cell.worker = cell.start_worker()
                cell.require("a crash or the dead letters", lambda: cell.worker.poll() is not None or cell.is_drained())
                if cell.is_drained():
                    break
        restart(cell)


@row("bad-producer", "service consumer", stream=("short",), services=True)
def send_only_bad_records(cell: Cell) -> None:
    """Without a destination, they wait for a release that accepts them."""
    with cell.no_stream(), cell.incident():
        if cell.subject.has_dead_letters:
            bad = {cell.send("bad") for _ in range(N_BAD)}
            cell.check(3, cell.until(lambda: bad == set(cell.ledger.texts("dead")), ALARM_S), "some bad records are no dead letters")
            return
        with cell.flag("invalid"):
            for _ in range(N_BAD):
                cell.send("invalid")
            good = cell.send("short")
            cell.check(3, cell.until(lambda: good in cell.ledger.texts("end"), ALARM_S), f"{good} has not passed the bad records")
            has_alarm = cell.until(lambda: cell.ledger.texts("unhealthy"), ALARM_S)
            cell.check(2, has_alarm, "the health check passes while records wait without a destination")
        redeploy(cell)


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
        cell.check(3, cell.until(lambda: item in cell.ledger.texts("end", "dead"), RECOVERY_S), f"{item} is still condemned after the rollback")


def declare_as_the_guide_does(cell: Cell) -> None:
    rabbit = cell.subject
    printed = re.search(r'\.declare\(R"\((.*?)\)"', (TOP / "man/guide/consume.md").read_text(), re.S)[1]
    arguments = json.loads(printed.replace("orders-dead", rabbit.dead))
    rabbit.replace_queue({**arguments, "x-delivery-limit": DELIVERY_LIMIT})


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
