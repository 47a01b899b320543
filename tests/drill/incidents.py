"""The rows of the drill's table. To add one, write a script with @row, which runs on each subject that has the traits it needs.

A script starts when work flows steadily. It marks the incident with `cell.incident()`, and then undoes it. cell.py watches the recovery."""
from __future__ import annotations

import itertools
import re
import signal
from collections.abc import Callable
from dataclasses import dataclass

from cell import INCIDENT_S, Cell
from judge import ALARM_S, LATENCY_S, RECOVERY_S, Expected
from subjects import PLAIN_STREAM

Script = Callable[[Cell], None]

# Why an incident makes no sense for a subject that lacks a trait.
LACKS = {
    "network":     "a local file has no connection and no login",
    "hosts":       "a file or a service of AWS has only one address",
    "partitions":  "it has no partitions",
    "replica":     "neither an open file nor a service of AWS goes back to an older state",
    "writes":      "the engine adds no data to it: it reads, and at most acknowledges",
    "read-only":   "a service of AWS has no read-only mode, and login-refused covers its refusals",
    "jobs":        "it is no storage of jobs",
    "leases":      "only PostgreSQL has heartbeats and leases between processes",
    "sessions":    "only PostgreSQL has table locks and privileges",
    "work":        "a destination runs no handler",
    "destination": "it is no destination",
    "source":      "it has no mapping",
    "ordered":     "a mapping of an SQS queue does not wait for a single message",
    "retries":     "an ActiveMQ mapping rejects a message at its seventh failure, and work goes on",
    "consumer":    "only a consumer runs single records on all workers",
    "kafka":       "only Kafka has instance IDs, and metadata in its commits",
    "rabbitmq":    "only RabbitMQ has this type of queue",
    "bandwidth":   "only Kafka and RabbitMQ answer our requests for the lag behind megabytes of records",
    "file":        "only a queue in SQLite is one file with one process",
    "outbox":      "it reads no outbox",
    "service":     "worker.c does not call serve",
}

GRACE_S = 8             # the default of serve
DOCKER_KILLS_S = 10

SILENCE = "time.?out|timed out|respon|answer|silen|heartbeat|reach|no success"
NO_CONNECTION = "refused|connect|reach|brokers are down"
NO_LOGIN = "log.?in|auth|denied|access|password|expired"
NO_SPACE = "full|space|capacity|unavailable"
NO_WRITE = "read.only|write|I/O|input/output"
HANDLER_FAILS = "planned by the drill|fail"


@dataclass
class Incident:
    name: str
    script: Script
    needs: list[str]
    expected: Expected
    stream: tuple[str, ...]      # replaces the subject's
    settings: dict[str, str]     # for worker.c and the subject
    has_services: bool           # it also runs on the subjects of services.py


INCIDENTS: dict[str, Incident] = {}


def row(name: str, needs: str = "", stream: tuple[str, ...] = (), settings: dict[str, str] | None = None, services: bool = False,
        **expected) -> Callable[[Script], Script]:
    """The other keyword arguments are those of judge.Expected."""
    def add(script: Script) -> Script:
        INCIDENTS[name] = Incident(name, script, needs.split(), Expected(**expected), stream, settings or {}, services)
        return script
    return add


def switch(cell: Cell, set_fault: Callable[[bool], object], seconds: float = INCIDENT_S) -> None:
    with cell.incident():
        set_fault(True)
        cell.wait(seconds)
    set_fault(False)


def restart(cell: Cell) -> None:
    with cell.no_stream():
        cell.worker.kill()
        cell.worker = cell.start_worker()


def redeploy(cell: Cell) -> None:
    with cell.no_stream():
        cell.worker.stop()
        cell.worker = cell.start_worker()


def check_no_dead_letters(cell: Cell) -> None:
    dead = cell.ledger.texts("dead")
    cell.check(1, not dead, f"the outage made {len(dead)} dead letters")


# ---- the other side fails

@row("refused", "network", services=True, cause=NO_CONNECTION, may_repeat=True)
def refuse_connections(cell: Cell, meanwhile: Script = Cell.wait) -> None:
    with cell.incident():
        cell.subject.proxy.refuse()
        cell.subject.proxy.disconnect()
        meanwhile(cell)
    cell.subject.proxy.listen()


@row("refused-briefly", "network", may_repeat=True)
def refuse_briefly(cell: Cell) -> None:
    refuse_connections(cell, lambda _: cell.wait(10))


@row("silent", cause=SILENCE, may_repeat=True)
def go_silent(cell: Cell) -> None:
    switch(cell, cell.subject.set_silent)


@row("silent-while-busy", "source", settings={"WORKERS": "1", "TIMEOUT_S": "150"}, stream=("short",), cause=SILENCE, may_repeat=True)
def go_silent_while_busy(cell: Cell) -> None:
    with cell.holding(1):
        go_silent(cell)


@row("node-lost", "hosts", settings={"HAS_SECOND_HOST": "1", "MOCKS_KAFKA": "1"}, may_repeat=True)
def lose_node(cell: Cell) -> None:
    """The first host never returns. The incident counts as over when it must have been noticed."""
    with cell.incident():
        cell.subject.lose_node()
        cell.wait(ALARM_S)


@row("partition-lost", "partitions", settings={"MOCKS_KAFKA": "1"}, cause="partition|leader|shard", may_repeat=True)
def lose_partition(cell: Cell) -> None:
    switch(cell, cell.subject.lose_partition)


@row("login-refused", "network", cause=NO_LOGIN, may_repeat=True)
def refuse_logins(cell: Cell) -> None:
    switch(cell, cell.subject.refuse_logins)


@row("slow", may_repeat=True)
def respond_slowly(cell: Cell) -> None:
    """Each response or sync takes three seconds. Either some work finishes, or the health check fails."""
    with cell.subject.slowed(cell), cell.incident():
        cell.wait(INCIDENT_S - ALARM_S)
        signs = ("dead" if "destination" in cell.subject.traits else "end", "unhealthy")
        before = cell.ledger.texts(*signs)
        cell.wait(ALARM_S)
        cell.check(2, cell.ledger.texts(*signs) != before, f"nothing finished for {ALARM_S} s, and the health check passed")


@row("full", "writes", settings={"HAS_SMALL_DISK": "1", "MOCKS_KAFKA": "1"}, services=True, cause=NO_SPACE, may_repeat=True)
def fill_up(cell: Cell) -> None:
    switch(cell, lambda is_on: cell.subject.set_full(cell, is_on))


@row("read-only", "writes read-only", settings={"HAS_OWN_USER": "1", "MOCKS_KAFKA": "1"}, services=True, cause=NO_WRITE, may_repeat=True)
@row("read-only-steps", "jobs", stream=("step", "short"), cause=NO_WRITE, may_repeat=True)
def refuse_writes(cell: Cell) -> None:
    def is_reported() -> bool:
        return any(text.startswith("li_engine_check:") for text in cell.ledger.texts("unhealthy"))

    with cell.incident():
        cell.subject.set_read_only(cell, True)
        cell.wait(LATENCY_S)
        if "jobs" in cell.subject.traits and not cell.subject.listing:      # serve does not say which check fails
            cell.check(2, is_reported(), f"li_engine_check still passed after {LATENCY_S} s of failed writes")
        cell.wait(INCIDENT_S - LATENCY_S)
    cell.subject.set_read_only(cell, False)


@row("missed-schedule", "jobs", may_repeat=True)
def miss_schedule(cell: Cell) -> None:
    """The storage takes no writes at the schedule's second time."""
    cell.require("the schedule's first run", lambda: cell.ledger.texts("tick"))
    cell.wait(45)
    switch(cell, lambda is_on: cell.subject.set_read_only(cell, is_on), 30)
    has_three_runs = cell.until(lambda: len(cell.ledger.texts("tick")) >= 3, RECOVERY_S)
    cell.check(1, has_three_runs, "the schedule did not make up for the run that the queue refused")


@row("refused-uploads", "jobs", stream=("upload",), backoff_s=60)
def refuse_uploads(cell: Cell) -> None:
    """S3 events meet a queue that has reached its limit."""
    switch(cell, lambda is_on: cell.worker.tell(f"set limits.queued_bytes {1 if is_on else 1 << 30}"), 15)


@row("older-state", "replica", settings={"HAS_BACKUP": "1", "TIMEOUT_S": "300"}, may_repeat=True)
def return_to_older_state(cell: Cell) -> None:
    cell.subject.return_to_older_state(cell)


@row("slow-poll", "leases", is_quiet=True, keeps_pace=True)
def slow_down_poll(cell: Cell) -> None:
    """The query LII_PG_DUE_LANES takes six seconds, as beside a million uncommitted jobs. A row security policy makes it sleep."""
    database = cell.subject.database
    with cell.incident():
        database.ask("""
            CREATE FUNCTION delay_poll() RETURNS boolean STABLE LANGUAGE plpgsql AS $$ BEGIN
                IF current_query() LIKE '%WITH RECURSIVE used (id, n)%' THEN
                    RAISE LOG 'the poll is delayed';
                    PERFORM pg_sleep_until(statement_timestamp() + interval '6 seconds');
                END IF;
                RETURN true;
            END $$;
            CREATE POLICY delay_poll ON lambdainvoke.event USING (delay_poll());
            ALTER TABLE lambdainvoke.event ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY""")
        cell.wait()
    database.ask("CREATE OR REPLACE FUNCTION delay_poll() RETURNS boolean STABLE LANGUAGE plpgsql AS 'BEGIN RETURN true; END'")
    assert "the poll is delayed" in database.process.read_log(), "no query was delayed; has the text of LII_PG_DUE_LANES changed?"


@row("locked", "sessions", cause=r"table event is locked: session \d+ holds")
def lock_table(cell: Cell) -> None:
    """Another session holds the lock that CREATE INDEX takes."""
    with cell.incident():
        n_sessions = int(cell.subject.database.ask(f"""
            DO 'BEGIN LOCK lambdainvoke.event IN SHARE MODE; PERFORM pg_sleep({INCIDENT_S}); END';
            SELECT count(*) FROM pg_stat_activity WHERE usename = 'worker'"""))
    cell.check(3, n_sessions <= 9, f"{n_sessions} sessions have piled up behind the lock")


@row("rights-revoked", "sessions", cause="permission denied for table event")
def revoke_rights(cell: Cell) -> None:
    with cell.incident():
        cell.subject.database.ask("REVOKE INSERT ON lambdainvoke.event FROM worker")
        cell.wait()
    cell.subject.database.ask("GRANT INSERT ON lambdainvoke.event TO worker")


# ---- our process fails

@row("killed", "work", services=True, may_repeat=True)
def kill(cell: Cell) -> None:
    """All interrupted work must run again at the same time."""
    is_parallel = cell.subject.traits & {"jobs", "consumer"} and "batches" not in cell.subject.traits
    with cell.holding(cell.subject.most_held if is_parallel else 1) as items:
        def waiting() -> set[str]:
            return items - set(cell.ledger.texts("begin", who=cell.worker.name))

        with cell.incident():
            cell.wait(2)
            restart(cell)
        cell.until(lambda: not waiting(), 30 if "jobs" in cell.subject.traits else RECOVERY_S)
        cell.check(3, not waiting(), f"{len(waiting())} of {len(items)} interrupted items wait beside idle workers")


@row("terminated", "service", services=True, is_quiet=True)
def terminate(cell: Cell) -> None:
    """SIGTERM meets a backlog that is longer than the grace period. Each call of a handler has two seconds left. Nothing may repeat."""
    service = cell.subject
    with cell.no_stream(), cell.incident():
        cell.require("earlier work to finish", cell.is_drained)
        with cell.flag("hold"):
            backlog = {cell.send(f"held_{2000 // service.batch}ms") for _ in range(min(400, 6 * service.workers * service.batch))}
            cell.require("the backlog", lambda: backlog <= set(cell.ledger.texts("accepted")) and backlog & set(cell.ledger.texts("begin")))
            cell.worker.terminate()
            began = cell.ledger.now()
            cell.wait(1)
        status = cell.worker.wait_for_exit()
        seconds = cell.ledger.now() - began
        cell.check(3, status == 0 and seconds < GRACE_S, f"it exited with status {status}, {seconds:.1f} s after SIGTERM")
        cut_off = set(cell.ledger.texts("begin")) - set(cell.ledger.texts("end"))
        cell.check(1, not cut_off, f"the process did not wait for {len(cut_off)} running items")
        cell.worker = cell.start_worker()


@row("outlasting", "service", services=True, may_repeat=True)
def outlast_grace(cell: Cell) -> None:
    """A handler still runs at the end of the grace period. The process must exit by itself before Docker would kill it."""
    with cell.holding(1) as (item,):
        with cell.no_stream(), cell.incident():
            n_lines = len(cell.ledger.texts("warning"))
            cell.worker.terminate()
            began = cell.ledger.now()
            status = cell.worker.wait_for_exit()
            seconds = cell.ledger.now() - began
            cell.check(3, status == 1 and GRACE_S - 1 < seconds < DOCKER_KILLS_S, f"it exited with status {status}, {seconds:.1f} s after SIGTERM")
            last_words = cell.ledger.texts("warning")[n_lines:]
            cell.check(2, re.search(cell.subject.function, "\n".join(last_words)), f"the log does not name the handler: {last_words}")
            cell.worker = cell.start_worker()
        has_returned = cell.until(lambda: item in cell.ledger.texts("begin", who=cell.worker.name), RECOVERY_S)
        cell.check(3, has_returned, f"{item} does not run again after the restart")
    if "jobs" in cell.subject.traits:
        cell.check(1, not cell.ledger.texts("attempt"), f"the shutdown has used up an attempt: {cell.ledger.texts('attempt')}")


@row("killed-while-refused", "destination", may_repeat=True)
def kill_while_refused(cell: Cell) -> None:
    def wait_and_restart(_: Cell) -> None:
        cell.wait(10)
        restart(cell)

    refuse_connections(cell, wait_and_restart)


@row("frozen", "leases", may_repeat=True)
def freeze(cell: Cell) -> None:
    """The process is declared dead, and returns while another one runs its job."""
    with cell.holding(1) as (job,):
        peer = cell.start_worker(IS_PEER="1")
        with cell.incident():
            cell.worker.send_signal(signal.SIGSTOP)
            cell.require("the other process to take the job", lambda: job in cell.ledger.texts("begin", who=peer.name))
        cell.worker.send_signal(signal.SIGCONT)
        has_stopped = cell.until(lambda: job in cell.ledger.texts("cancelled", who=cell.worker.name), 30)
        cell.check(1, has_stopped, f"{job} runs on beside its successor, and is not asked to stop")
        cell.check(1, not cell.ledger.texts("cancelled", who=peer.name), "the successor was cancelled")


@row("fenced", "kafka", settings={"KAFKA_OPTIONS": "&group.instance.id=pod-0"}, may_repeat=True, backoff_s=30)
def fence(cell: Cell) -> None:
    """A second member has the same instance ID for a while, which is a fatal error of librdkafka."""
    with cell.incident():
        twin = cell.start_worker(IS_PEER="1")
        cell.require("the second member to get a record", lambda: cell.ledger.texts("begin", who=twin.name))
        cell.wait(40)
        twin.kill()
    # Both members read until one learns that it is fenced, so the number of changes says nothing. The backoff shows as a time alone.
    begins = [entry for entry in cell.ledger.read() if entry.event == "begin"]
    turns = [list(entries) for _, entries in itertools.groupby(begins, lambda entry: entry.who)]
    longest = max(turn[-1].time - turn[0].time for turn in turns[1:])
    cell.check(3, longest >= 4, f"the two members fence each other in a tight loop: neither read alone for more than {longest:.1f} s")


# ---- handlers fail

@row("all-fail", "source", stream=("short",), cause=HANDLER_FAILS, backoff_s=30)
def fail_all(cell: Cell) -> None:
    with cell.flag("failing"), cell.incident():
        cell.wait()
    if cell.subject.listing:      # its attempts are unlimited
        check_no_dead_letters(cell)


@row("one-keeps-failing", "source ordered retries", stream=PLAIN_STREAM, settings={"DEAD_LETTERS": "", "ATTEMPTS": "", "BATCH": "1"},
     cause=HANDLER_FAILS, backoff_s=30)
def fail_one(cell: Cell) -> None:
    with cell.flag("stuck"), cell.incident():
        cell.send("stuck")
        cell.wait()


@row("breaker", "consumer", stream=("short",), settings={"HAS_BREAKER": "1"}, cause="circuit breaker")
def fail_all_with_breaker(cell: Cell) -> None:
    fail_all(cell)
    n_dead = len(cell.ledger.texts("dead"))
    cell.check(1, n_dead <= 20, f"the outage made {n_dead} dead letters")


@row("bad-series", "consumer", stream=("short",), settings={"HAS_BREAKER": "1"}, backoff_s=45)
def send_bad_series(cell: Cell) -> None:
    with cell.incident():
        for _ in range(300):
            cell.send("bad")
        good = cell.send("short")
        cell.check(3, cell.until(lambda: good in cell.ledger.texts("end"), ALARM_S), f"{good} has not passed the bad records")


@row("deployment", "kafka consumer", stream=PLAIN_STREAM, settings={"DEAD_LETTERS": "", "ATTEMPTS": ""}, backoff_s=30)
def deploy(cell: Cell) -> None:
    """Two rolling restarts while one record keeps failing. Nothing may repeat."""
    with cell.flag("stuck"), cell.incident():
        cell.send("stuck")
        for _ in range(2):
            cell.wait(15)
            old = cell.worker
            cell.worker = cell.start_worker()
            cell.wait(15)
            old.stop()


@row("crashing-record", "consumer", stream=("short",), may_repeat=True)
def crash(cell: Cell) -> None:
    """Kafka's record is condemned, and becomes a dead letter if it can. Any other is only named, and then succeeds."""
    is_kafka = "kafka" in cell.subject.traits
    becomes_letter = is_kafka and cell.subject.has_dead_letters
    with cell.flag("crash"), cell.incident():
        cell.worker.may_exit = True
        item = cell.send("crashing")
        for _ in range(4 if is_kafka else 2):
            cell.require("a crash", lambda: cell.worker.poll() is not None)
            cell.wait(1)
            last_words = cell.ledger.texts("warning", who=cell.worker.name)[-3:]
            cell.worker = cell.start_worker()
        cell.check(2, any("runs alone" in line for line in last_words), f"the log names no suspect: {last_words}")
        if becomes_letter:
            cell.until(lambda: cell.ledger.texts("dead"), RECOVERY_S)
            cell.check(3, cell.ledger.texts("dead") == [item], f"{item} is not the only dead letter after five starts")
        elif is_kafka:
            cell.require("the verdict", lambda: any("has died twice" in line for line in cell.ledger.texts("warning")))
            cell.wait(5)      # for the commit that deletes the evidence
    if not becomes_letter:
        restart(cell)


@row("hung-handler", "source ordered", stream=("short",), settings={"TIMEOUT_S": "5"}, cause="timed out|timeout", may_repeat=True)
def hang(cell: Cell) -> None:
    """The incident begins shortly before the timeout. A consumer's late success must count."""
    with cell.holding(1) as (item,):
        cell.wait(max(0, cell.subject.timeout_s - LATENCY_S))
        with cell.incident():
            cell.wait()
    if "consumer" in cell.subject.traits:
        cell.wait(LATENCY_S)
        cell.check(1, cell.ledger.texts("begin").count(item) == 1, f"{item} has run again after its late success")


# ---- nothing fails. The usual stream of a job queue or a consumer has a few bad items, which become dead letters

@row("steady", is_quiet=True, keeps_pace=True)
def go_on(cell: Cell) -> None:
    with cell.incident():
        cell.wait()


@row("idle", is_quiet=True, keeps_pace=True)
def idle(cell: Cell) -> None:
    with cell.no_stream():
        go_on(cell)


@row("long-job", "work", stream=("short",), settings={"WORKERS": "1", "TIMEOUT_S": "150"}, is_quiet=True)
def run_long_job(cell: Cell) -> None:
    with cell.holding(1):
        go_on(cell)


@row("backlog", "work", stream=("short",), settings={"WORKERS": "1", "TIMEOUT_S": "150"}, is_quiet=True)
def work_off_backlog(cell: Cell) -> None:
    for _ in range(INCIDENT_S):
        cell.send("second")
    go_on(cell)


def check_few_starts(cell: Cell) -> None:
    events = [entry.event for entry in cell.ledger.read()]
    n_starts = events[events.index("incident"):events.index("over")].count("begin")
    cell.check(4, n_starts < 10, f"{n_starts} items started, so the cell shows no wait")


@row("paused-function", "consumer", stream=("short",), settings={"PAUSES_FUNCTION": "1"}, is_quiet=True)
@row("paused", "work", stream=("short",), is_quiet=True)
def pause(cell: Cell) -> None:
    """A function is paused, or a mapping is disabled."""
    switch(cell, lambda is_on: cell.worker.tell(f"pause {int(is_on)}"))
    check_few_starts(cell)


@row("limited-consumer", "consumer", stream=("short",), is_quiet=True)
@row("rate-limit", "jobs", is_quiet=True)
def limit_rate(cell: Cell) -> None:
    switch(cell, lambda is_on: cell.worker.tell(f"hourly-limit {1 if is_on else 10000}"))
    if "consumer" in cell.subject.traits:
        check_few_starts(cell)


@row("snooze", "consumer", stream=("short",), is_quiet=True)
def snooze(cell: Cell) -> None:
    with cell.flag("snooze"), cell.incident():
        cell.send("snoozing")
        cell.wait()
    cell.check(1, not cell.ledger.texts("dead"), "the snoozes have used up the attempts")


@row("stream-queue", "rabbitmq consumer", stream=("short",), cause="stream")
def meet_a_stream(cell: Cell) -> None:
    """The queue is a stream for a while. The consumer must take nothing from it."""
    with cell.no_stream():
        cell.require("earlier work to finish", cell.is_drained)
        with cell.incident():
            cell.subject.replace_queue({"x-queue-type": "stream"})
            for number in range(INCIDENT_S // 10):
                cell.subject.publish(f"item-streamed-{number}")
                cell.wait(10)
        cell.subject.replace_queue({})
    cell.check(1, not any("streamed" in item for item in cell.ledger.texts("begin")), "the consumer has read from the stream")


def send_bursts(cell: Cell) -> None:
    """Bursts with a few failures make a consumer want another prefetch."""
    with cell.incident():
        for _ in range(4):
            for number in range(300):
                cell.send("short" if number % 50 else "flaky")
            cell.wait(10)


@row("single-active", "rabbitmq consumer", settings={"QUEUE_ARGUMENTS": '{"x-single-active-consumer": true}'}, is_quiet=True)
def stay_active(cell: Cell) -> None:
    standby = cell.start_worker(IS_PEER="1")
    send_bursts(cell)
    taken = cell.ledger.texts("begin", who=standby.name)
    cell.check(4, not taken, f"the standby took over without a cause, and got {len(taken)} messages")
