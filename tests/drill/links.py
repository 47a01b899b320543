"""The rows of the drill in which a server must notice that our process is gone, or the link to it has little bandwidth."""
from __future__ import annotations

from cell import INCIDENT_S, Cell
from incidents import row

SESSION_ENDS_S = 30      # PostgreSQL gives up a dead client within this time
HEARTBEATS_END_S = 100      # RabbitMQ does so after up to three heartbeat timeouts
NARROW_BYTES_PER_S = 40000      # a full fetch of two Kafka partitions takes 52 of the 60 seconds that librdkafka allows
STOP_S = 3


@row("cut-commit", "sessions", may_repeat=True)
def cut_commit(cell: Cell) -> None:
    """All connections vanish in the middle of a commit, whose session holds locks. New connections work at once."""
    database = cell.subject.database
    with cell.incident():
        cell.subject.proxy.cut_at = b"item-cut"
        cell.send("cut")
        cell.require("the cut", lambda: not cell.subject.proxy.cut_at)
        query = f"SELECT count(*) FROM pg_stat_activity WHERE usename = 'worker' AND backend_start < '{database.ask('SELECT now()')}'"
        have_ended = cell.until(lambda: database.ask(query) == "0", SESSION_ENDS_S)
        cell.check(3, have_ended, f"the server still has {database.ask(query)} dead sessions after {SESSION_ENDS_S} s")


@row("frozen-active", "rabbitmq", stream=("short",), may_repeat=True,
     settings={"QUEUE_ARGUMENTS": '{"x-single-active-consumer": true}', "TIMEOUT_S": "300"})
def freeze_active_consumer(cell: Cell) -> None:
    """The kernel of a frozen process still acknowledges packets, so only heartbeats show that the standby must take over."""
    with cell.holding(1) as (item,):
        standby = cell.start_worker(IS_PEER="1")
        with cell.incident(), cell.worker.frozen():
            has_moved = cell.until(lambda: item in cell.ledger.texts("begin", who=standby.name), HEARTBEATS_END_S)
        cell.check(3, has_moved, f"the frozen process still has {item} after {HEARTBEATS_END_S} s")


def send_backlog(cell: Cell) -> set[str]:
    """Narrow the link, and send a little more than it can carry during an incident."""
    cell.subject.proxy.bytes_per_s = NARROW_BYTES_PER_S
    return {cell.send("large") for _ in range(160)}


@row("narrow", "bandwidth", stream=("short",), is_quiet=True)
def narrow_link(cell: Cell) -> None:
    with cell.incident():
        backlog = send_backlog(cell)
        cell.wait(15)
        waiting = backlog - set(cell.ledger.texts("end"))
        cell.wait()
        cell.check(3, waiting & set(cell.ledger.texts("end")), f"none of {len(waiting)} items has arrived in {INCIDENT_S} s")
    cell.subject.proxy.bytes_per_s = 0


@row("narrow-stop", "bandwidth kafka", stream=("short",))
def stop_on_narrow_link(cell: Cell) -> None:
    """A request for the lag waits behind a fetch when the process stops."""
    with cell.incident():
        send_backlog(cell)
        cell.wait(15)
        began = cell.ledger.now()
        cell.worker.stop()
        seconds = cell.ledger.now() - began
        cell.check(3, seconds < STOP_S, f"the stop took {seconds:.1f} s")
    cell.subject.proxy.bytes_per_s = 0
    cell.worker = cell.start_worker()
