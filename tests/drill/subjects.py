"""The storages and the remote destinations of the drill. sources.py and services.py have the other subjects."""
from __future__ import annotations

import contextlib
import ctypes
import json
import os
import re
import resource
import shlex
import signal
import sqlite3
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from aws_mock import AwsMock, arn
from cell import Cell, Worker
from database import Database, database
from judge import LATENCY_S, RECOVERY_S
from mock_aws_services import Stream
from proxy import HOST, Proxy
from timeline import Timeline

# An ordered mapping runs one batch at a time. With more long items, it could not catch up within a minute.
PLAIN_STREAM = ("long", *["short"] * 40)


def control_server(kind: str, verb: str, folder: Path, check: bool = True) -> None:
    subprocess.run(["sh", Path(__file__).parent.parent / "brokers" / f"{kind}.sh", verb, folder], check=check)


def start_server(kind: str, folder: Path, stack: contextlib.ExitStack) -> None:
    """Cells find the server through their environment variables."""
    stack.callback(control_server, kind, "kill", folder, check=False)
    control_server(kind, "start", folder)
    os.environ.update(word.split("=", 1) for word in shlex.split((folder / "env").read_text()))


class Subject:
    """A column of the table. An incident applies to it if it has the traits that the incident needs (incidents.LACKS)."""

    traits: set[str] = set()
    server = ""         # the script in tests/brokers whose server its cells share
    culprit = ""        # see judge.Expected
    causes: dict[str, str] = {}      # replaces the cause of an incident that the client sees as another error
    backoff_s = 0
    stream = PLAIN_STREAM      # the kinds of items, which work.h describes
    most_held = 8      # the items that an incident may hold at once, if they run in parallel
    listing = ""       # the service in listings.py that runs instead of worker.c
    has_all_incidents = True      # or else only those with `services=True`
    has_dead_letters = True
    timeout_s = 0      # of its handler, if TIMEOUT_S cannot set it
    settings: dict[str, str] = {}
    proxy: Proxy

    def open(self, cell: Cell) -> dict[str, str]:
        """Create the cell's resources, and return the environment variables with which worker.c finds them."""
        raise NotImplementedError

    def start_worker(self, name: str, settings: dict[str, str], ledger: Timeline) -> Worker:
        return Worker(name, settings, ledger, f"{os.environ['BUILD']}/tests/drill/worker")

    def send(self, cell: Cell, item: str, key: str) -> None:
        cell.worker.tell(f"send {item} {key}")

    def take_dead_letters(self) -> Iterator[str]:
        return iter(())

    def open_proxy(self, cell: Cell, port: int) -> str:
        """Return the hosts for a URI. A second host is another proxy of the same server, and has no incident."""
        self.proxy = Proxy(port)
        if "HAS_SECOND_HOST" in cell.settings:
            return f"{self.proxy.address},{Proxy(port).address}"
        return self.proxy.address

    def refuse_logins(self, is_on: bool) -> None:
        self.proxy.spoils_password = is_on
        if is_on:
            self.proxy.disconnect()

    def set_silent(self, is_on: bool) -> None:
        self.proxy.set_silent(is_on)

    def lose_node(self) -> None:
        self.proxy.refuse()
        self.proxy.set_silent(True)

    @contextlib.contextmanager
    def slowed(self, cell: Cell) -> Iterator[None]:
        self.proxy.delay_s = 3
        yield
        self.proxy.delay_s = 0


class JobQueue(Subject):
    culprit = "queue|store|database|disk"
    stream = ("long", "short", "keyed", "short", "bad", *["short"] * 5)
    settings = {"IS_JOB_QUEUE": "1", "ON_FAILURE": "ledger:"}


class Sqlite(JobQueue):
    traits = {"jobs", "work", "writes", "read-only", "file"}

    def open(self, cell: Cell) -> dict[str, str]:
        os.mkdir("data")
        if "HAS_SMALL_DISK" in cell.settings:
            status = ctypes.CDLL(None, use_errno=True).mount(b"none", b"data", b"tmpfs", 0, b"size=64m,mode=700")
            assert status == 0, f"cannot mount a tmpfs: {os.strerror(ctypes.get_errno())}"
        if "HAS_OUTBOX" in cell.settings:
            with contextlib.closing(sqlite3.connect("shop.db")) as shop:
                shop.execute("PRAGMA journal_mode = WAL")
            return {"STORAGE": "sqlite:data/jobs.db", "OUTBOX": "shop.db"}
        return {"STORAGE": "sqlite:data/jobs.db"}

    def set_full(self, _cell: Cell, is_on: bool) -> None:
        filler = Path("data/filler")
        if is_on:
            with filler.open("wb", buffering=0) as file:
                file.write(bytes(64 << 20))      # writes as much as fits
        else:
            filler.unlink()

    def set_read_only(self, cell: Cell, is_on: bool) -> None:
        limit = 1 if is_on else resource.RLIM_INFINITY
        resource.prlimit(cell.worker.pid, resource.RLIMIT_FSIZE, (limit, resource.RLIM_INFINITY))

    def set_silent(self, is_on: bool) -> None:
        if is_on:
            Path("silent-disk").touch()
        else:
            Path("silent-disk").unlink()

    @contextlib.contextmanager
    def slowed(self, cell: Cell) -> Iterator[None]:
        with cell.flag("slow-disk"):
            yield
        assert cell.ledger.texts("delayed"), "no sync was delayed; does SQLite still call the functions of work.c?"


class Postgres(JobQueue):
    """Each cell has a server of its own."""

    traits = {"jobs", "work", "writes", "read-only", "network", "hosts", "replica", "leases", "sessions"}
    OPTIONS = ("-c", "fsync=off", "-c", "shared_buffers=16MB")

    @classmethod
    def create_template(cls, stack: contextlib.ExitStack) -> None:
        """The cells copy one data folder, because initdb takes seconds of processor time."""
        template = stack.enter_context(database(*cls.OPTIONS))
        template.ask("CREATE ROLE worker LOGIN; GRANT ALL ON DATABASE postgres TO worker")
        template.ask("UPDATE pg_database SET datistemplate = false")
        template.ask("DROP DATABASE template0")
        template.ask("DROP DATABASE template1")
        template.stop()
        os.environ.update(PG_BIN=template.programs, PG_TEMPLATE=template.data)

    def open(self, cell: Cell) -> dict[str, str]:
        self.database = Database(cell.stack.enter_context(tempfile.TemporaryDirectory()), os.environ["PG_BIN"], None)
        subprocess.run(["cp", "-a", os.environ["PG_TEMPLATE"], self.database.data], check=True)
        cell.stack.callback(self.database.stop)
        self.database.start(*self.OPTIONS)
        return {"STORAGE": f"postgresql://worker@{self.open_proxy(cell, self.database.port)}/postgres"}

    @contextlib.contextmanager
    def transaction(self, statement: str) -> Iterator[None]:
        """Run a query in a transaction that commits at the end of the block."""
        command = [os.path.join(self.database.programs, "psql"), "-qAtX", "-v", "ON_ERROR_STOP=1", "-d", self.database.uri()]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as psql:
            print(f"BEGIN; {statement};", file=psql.stdin, flush=True)
            assert psql.stdout.readline(), f"{statement} has failed"
            yield
            psql.communicate("COMMIT;")
        assert psql.returncode == 0, "the commit has failed"

    def refuse_logins(self, is_on: bool) -> None:
        self.database.ask(f"ALTER ROLE worker {'NOLOGIN' if is_on else 'LOGIN'}")
        if is_on:
            self.proxy.disconnect()

    def set_full(self, _cell: Cell, is_on: bool) -> None:
        """The table of jobs cannot grow, while heartbeats still fit into their page."""
        if not is_on:
            self.database.ask("CREATE OR REPLACE FUNCTION no_space() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'")
            return
        self.database.ask("""
            CREATE FUNCTION no_space() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                RAISE disk_full USING MESSAGE = 'could not extend file: No space left on device';
            END $$;
            CREATE TRIGGER no_space BEFORE INSERT OR UPDATE ON lambdainvoke.event FOR EACH ROW EXECUTE FUNCTION no_space()""")

    def set_read_only(self, _cell: Cell, is_on: bool) -> None:
        self.database.ask(f"ALTER SYSTEM SET default_transaction_read_only = {is_on}")
        self.database.ask("SELECT pg_reload_conf()")

    def return_to_older_state(self, cell: Cell) -> None:
        """The standby has a job's lease, but not its end."""
        primary = self.database
        standby = Database(primary.folder, primary.programs, primary.user, "standby")
        standby.run("pg_basebackup", "-R", "-c", "fast", "-N", "-D", standby.data, "-d", primary.uri())
        cell.stack.callback(standby.stop)
        standby.start(*self.OPTIONS)
        with cell.incident():
            with cell.holding(1, "mailbox") as (job,):
                replicated = set(cell.ledger.texts("accepted"))
                position = primary.ask("SELECT pg_current_wal_insert_lsn()")
                cell.require("the standby to catch up", lambda: standby.ask(f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == "t")
                standby.ask("SELECT pg_promote()")
            cell.wait(4)
            primary.stop(signal.SIGQUIT)
            for item in set(cell.ledger.texts("sent")) - replicated:
                cell.ledger.write("forgotten", item)
        self.proxy.target = standby.port
        cell.wait(RECOVERY_S)
        successor = cell.send("keyed", "mailbox")
        cell.check(3, cell.until(lambda: successor in cell.ledger.texts("end"), LATENCY_S), f"{job} has finished, but its unique key stays taken")


class OnAws(Subject):
    def open_mock(self, cell: Cell) -> str:
        self.mock = AwsMock()
        self.services = self.mock.services
        self.services.queues[arn("sqs", "dead")] = []
        return f"http://{self.open_proxy(cell, self.mock.server_port)}"

    def take_dead_letters(self) -> Iterator[str]:
        while self.services.delivered:
            yield self.item_of(self.services.delivered.pop(0))

    def item_of(self, letter: str) -> str:
        return re.search(r"item-\w+-\d+", letter)[0]

    def refuse_logins(self, is_on: bool) -> None:
        self.mock.fault = (400, "ExpiredToken", "The security token included in the request is expired") if is_on else None

    def set_full(self, _cell: Cell, is_on: bool) -> None:
        self.mock.fault = (503, "ServiceUnavailable", "The service has no capacity") if is_on else None


class Destination(OnAws):
    """An engine on SQLite, whose failed events go to a service of AWS."""

    traits = {"network", "writes", "destination"}
    culprit = "destination"
    backoff_s = 30      # a job queue's delivery waits 80 seconds after its fifth attempt
    stream = ("bad", "short", "short")

    def __init__(self, service: str, **settings: str) -> None:
        self.service = service
        self.settings = {"STORAGE": "sqlite:events.db", **settings}

    def open(self, cell: Cell) -> dict[str, str]:
        return {"ENDPOINTS": f"{self.service} arn:aws:{self.service}: {self.open_mock(cell)}"}


class StreamDestination(Destination):
    """The on-failure destination of a Kinesis mapping. The stream itself has no incident."""

    def open(self, cell: Cell) -> dict[str, str]:
        source = AwsMock()
        name = arn("kinesis", "stream/orders")
        self.records = source.services.streams[name] = Stream()
        endpoints = f"{super().open(cell)['ENDPOINTS']} kinesis arn:aws:kinesis: http://{HOST}:{source.server_port}"
        return {"ENDPOINTS": endpoints, "SOURCE_ARN": name, "IS_STREAM": "1", "ATTEMPTS": "1"}

    def send(self, cell: Cell, item: str, key: str) -> None:
        self.records.put(0, item)
        cell.ledger.write("accepted", item)

    def item_of(self, letter: str) -> str:
        batch = json.loads(letter)["KinesisBatchInfo"]
        return next(item for number, _, _, item in self.records.shards[batch["shardId"]]["records"] if number == batch["startSequenceNumber"])


STORAGES = {"sqlite": Sqlite(), "postgres": Postgres()}
DESTINATIONS = {
    "to-sqs":        Destination("sqs", DEAD_LETTER_TARGET=arn("sqs", "dead")),
    "to-sns":        Destination("sns", ON_FAILURE=arn("sns", "dead")),
    "to-events":     Destination("events", ON_FAILURE=arn("events", "event-bus/dead")),
    "to-s3":         Destination("s3", ON_FAILURE="arn:aws:s3:::dead"),
    "jobs-to-sqs":   Destination("sqs", ON_FAILURE=arn("sqs", "dead"), IS_JOB_QUEUE="1"),
    "stream-to-sqs": StreamDestination("sqs", ON_FAILURE=arn("sqs", "dead"), BATCH="1"),
}
