"""Runs the worker of outbox.c beside an application. A job may run twice after a kill, so jobs are counted by request ID."""

import contextlib
import itertools
import os
import random
import signal
import sqlite3
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Iterable
from pathlib import Path

from harness import read_lines, wait_until

HERE = Path(__file__).resolve().parent
BUILD = Path(os.environ["BUILD"]).resolve()
PROGRAMS = tempfile.TemporaryDirectory()
WORKER = Path(PROGRAMS.name, "worker")


def setUpModule() -> None:
    unittest.addModuleCleanup(PROGRAMS.cleanup)
    libraries = [f"-L{BUILD}", f"-Wl,-rpath,{BUILD}", "-llambdainvoke-sqlite", "-llambdainvoke", "-lsqlite3", "-ldl"]
    flags = ["-D_GNU_SOURCE", "-rdynamic", "-Wall", "-Wextra", "-Werror", f"-I{HERE.parents[2]}/include", f"-I{HERE.parents[2]}/lib"]
    subprocess.run([*os.environ.get("CC", "cc").split(), *flags, HERE / "outbox.c", "-o", WORKER, *libraries], check=True)


class WalAndLoop(unittest.TestCase):
    journal = "WAL"
    workers = 0

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.log = self.enterContext(open(self.folder / "log", "a"))
        (self.folder / "reads").touch()
        self.app = self.connect()
        self.run_once()

    def connect(self) -> sqlite3.Connection:
        db = sqlite3.connect(self.folder / "app.db", timeout=120, isolation_level=None, check_same_thread=False)
        self.addCleanup(db.close)
        db.executescript(f"PRAGMA synchronous = OFF; PRAGMA journal_mode = {self.journal}")
        return db

    def start(self, **settings: object) -> subprocess.Popen:
        settings = {**os.environ, "QUEUE": "jobs.db", "OUTBOX": "app.db", "WORKERS": self.workers, **settings}
        env = {name: str(value) for name, value in settings.items()}
        worker = subprocess.Popen([WORKER], cwd=self.folder, env=env, stdin=subprocess.PIPE, stderr=self.log)
        self.enterContext(worker)
        self.addCleanup(worker.kill)
        return worker

    def stop(self, worker: subprocess.Popen) -> None:
        worker.communicate()
        self.assertEqual(worker.returncode, 0, self.logged())

    def run_once(self, **settings: object) -> None:
        self.stop(self.start(WORKERS=0, **settings))

    def logged(self) -> str:
        return (self.folder / "log").read_text()

    def insert(self, payload: object, function: str = "job", run_at: object = None, key: str | None = None) -> None:
        sql = "INSERT INTO lambdainvoke_outbox(function, payload, run_at, unique_key) VALUES(?, ?, ?, ?)"
        self.app.execute(sql, (function, payload, run_at, key))

    def rows(self, condition: str = "error IS NULL") -> int:
        return self.app.execute(f"SELECT count(*) FROM lambdainvoke_outbox WHERE {condition}").fetchone()[0]

    def stored(self, rows: str) -> int:
        with contextlib.closing(sqlite3.connect(f"file:{self.folder}/jobs.db?mode=ro", uri=True, timeout=120)) as db:
            return db.execute(f"SELECT count(*) FROM {rows}").fetchone()[0]

    def receipts(self) -> int:
        return self.stored("setting WHERE tab = CAST('outbox' AS BLOB)")

    def jobs(self) -> list[str]:
        return sorted(line.split(" ", 1)[1] for line in set(read_lines(str(self.folder / "runs"))))

    def finish(self, worker: subprocess.Popen, payloads: Iterable[object]) -> None:
        wait_until(lambda: f"an empty outbox: {self.logged()}", lambda: self.rows() == 0, interval_s=0.002)
        self.stop(worker)
        self.run_once()
        self.assertEqual(self.jobs(), sorted(map(str, payloads)))
        self.assertEqual(self.receipts(), 0)

    def kill_at(self, step: int) -> bool:
        """Returns False if the worker has finished before that step."""
        worker = self.start(KILL_AT=step)
        wait_until(lambda: f"a kill at step {step}, or an empty outbox: {self.logged()}",
                   lambda: worker.poll() or self.rows() == self.receipts() == 0, interval_s=0.002)
        worker.communicate()
        self.assertIn(worker.returncode, (0, -signal.SIGKILL), self.logged())
        return worker.returncode != 0

    def test_a_kill_at_every_step(self) -> None:
        states = set()
        for step in itertools.count(1):
            (self.folder / "runs").write_text("")
            self.app.execute("DELETE FROM lambdainvoke_outbox")
            self.insert("{")
            self.insert(1)
            self.insert(2, key="two")
            if not self.kill_at(step):
                break
            self.run_once(OUTBOX="")  # the jobs that were queued end, so the queue no longer has them or their keys
            states.add((self.rows("claim IS NOT NULL") > 0, self.receipts() > 0))
            self.insert(3)  # this reuses a rowid if the others are deleted
            self.run_once()
            self.assertEqual((self.jobs(), self.rows("1"), self.receipts()), (["1", "2", "3"], 1, 0), step)
        if self.workers == 0:  # with threads, the steps differ from run to run
            self.assertEqual(len(states), 4, "a kill came before each of the four transactions")

    def test_random_kills_beside_two_writers(self) -> None:
        def write(db: sqlite3.Connection, first: int) -> None:
            for n in range(first, 900, 2):
                db.execute("BEGIN IMMEDIATE")
                db.execute("INSERT INTO lambdainvoke_outbox(function, payload) VALUES('job', ?)", (n,))
                db.execute("COMMIT" if n % 3 else "ROLLBACK")
                time.sleep(0.002)

        writers = [threading.Thread(target=write, args=(self.connect(), first)) for first in (0, 1)]
        choices = random.Random(1)
        for writer in writers:
            writer.start()
        while any(writer.is_alive() for writer in writers):
            self.kill_at(choices.randrange(1, 100))
        self.finish(self.start(), (n for n in range(900) if n % 3))

    def test_a_claimed_row_that_is_replaced_is_a_new_job(self) -> None:
        self.insert(1)
        self.app.execute("CREATE TRIGGER keep BEFORE DELETE ON lambdainvoke_outbox BEGIN SELECT raise(ABORT, 'no'); END")
        worker = self.start()
        wait_until("the job", self.jobs)
        self.app.executescript("""BEGIN IMMEDIATE; DROP TRIGGER keep;
            REPLACE INTO lambdainvoke_outbox(id, function, payload) VALUES(1, 'job', 2); COMMIT""")
        self.finish(worker, [1, 2])

    def test_invalid_rows_are_kept_and_block_nothing(self) -> None:
        for _ in range(1100):  # more than a batch
            self.insert("{")
        for name in ("unknown", "", "job\0", "a\nforged", "arn:aws:lambda:eu-west-1:111111111111:function:job"):
            self.insert(0, function=name)
        for run_at in ("2030-01-01", -1, 1.8e12, float("inf")):
            self.insert(0, run_at=run_at)
        for key in ("", "k" * 5000):
            self.insert(0, key=key)
        for payload in ('"' + "x" * 2000000 + '"', "[" * 5000, b"\xff"):
            self.insert(payload)
        invalid = self.rows()
        self.insert(None)
        self.insert(b"1")
        self.finish(self.start(), ["{}", 1])
        self.assertEqual(self.rows("error != ''"), invalid)
        self.assertEqual(len(self.logged().splitlines()), invalid)
        self.app.execute("UPDATE lambdainvoke_outbox SET payload = 2, error = NULL WHERE id = 1")
        self.finish(self.start(), ["{}", 1, 2])

    def test_huge_values_get_an_error_without_being_loaded_and_are_kept(self) -> None:
        huge = "0123456789a" * 1000000
        self.insert(1)
        self.insert(huge)
        self.insert(2)
        self.insert(huge.encode(), key=huge)
        self.insert(0, function=huge, run_at=5)
        self.insert(0, run_at=huge)
        self.insert(3)
        self.run_once(SQLITE_BYTES=8000000)
        self.assertEqual((self.jobs(), self.rows(), self.rows("error LIKE '%too large%'")), (["1", "2", "3"], 0, 4))
        self.assertEqual(len(self.logged().splitlines()), 4)
        moved = [f"moved to row {n} of lambdainvoke_outbox_large" for n in range(1, 6)]
        self.assertEqual(
            self.app.execute("SELECT function, payload, run_at, unique_key FROM lambdainvoke_outbox").fetchall(),
            [("job", moved[0], None, None), ("job", moved[1], None, moved[2]), (moved[3], "0", 5, None), ("job", "0", moved[4], None)],
        )
        kept = self.app.execute("SELECT value = ? FROM lambdainvoke_outbox_large", (huge.encode(),)).fetchall()
        self.assertEqual(kept, [(1,)] * 5)

    def test_a_claimed_row_that_has_become_huge_blocks_nothing(self) -> None:
        self.insert(0, run_at=time.time() + 3600)
        for n in 1, 2, 3:
            self.insert(n)
        self.run_once(MAX_JOBS=1)  # this leaves three rows claimed
        self.app.execute("UPDATE lambdainvoke_outbox SET payload = zeroblob(11000000) WHERE payload = '2'")
        self.finish(self.start(SQLITE_BYTES=8000000), [1, 3])
        self.assertEqual(self.rows("error LIKE '%too large%' AND claim IS NULL"), 1)

    def test_times_and_keys(self) -> None:
        self.insert(1, run_at=time.time() + 3600, key="a")
        self.insert(2, key="a")
        self.insert(3, run_at=time.time() - 3600, key="b")
        self.finish(self.start(), [3])
        self.assertEqual(self.stored("event"), 1)

    def replace(self, payload: int, key: str | None, replaces: object = 1) -> None:
        sql = "INSERT INTO lambdainvoke_outbox(function, payload, unique_key, replaces) VALUES('job', ?, ?, ?)"
        self.app.execute(sql, (payload, key, replaces))

    def test_a_row_replaces_the_job_with_its_key(self) -> None:
        self.insert(1, run_at=time.time() + 3600, key="a")
        self.replace(2, "a", 0)
        self.replace(3, "a")
        for key, replaces in (None, 1), ("b", 2), ("b", "yes"), ("b", bytes(11 << 20)):
            self.replace(4, key, replaces)
        self.finish(self.start(), [3])
        self.assertEqual(self.stored("event"), 0)
        self.assertEqual((self.rows("error LIKE '%unique_key'"), self.rows("error LIKE 'replaces must%'")), (1, 3))

    def test_a_table_without_the_column_replaces_works_and_can_get_it_at_any_time(self) -> None:
        self.app.execute("ALTER TABLE lambdainvoke_outbox DROP replaces")
        worker = self.start()
        self.insert(1, run_at=time.time() + 3600, key="a")
        wait_until("an empty outbox", lambda: self.rows() == 0)
        self.app.execute("ALTER TABLE lambdainvoke_outbox ADD COLUMN replaces INTEGER")
        self.replace(2, "a")
        self.finish(worker, [2])

    def ordered(self, payload: object, key: object, function: str = "job@acme", run_at: object = None) -> None:
        sql = "INSERT INTO lambdainvoke_outbox(function, payload, run_at, order_key) VALUES(?, ?, ?, ?)"
        self.app.execute(sql, (function, payload, run_at, key))

    def runs(self, n: int) -> list[int]:
        """Waits for n jobs, and returns their payloads in the order in which they have run."""
        path = str(self.folder / "runs")
        wait_until(lambda: f"{n} jobs: {self.logged()}", lambda: len(read_lines(path)) >= n)
        return [int(line.split()[1]) for line in read_lines(path)]

    def test_the_rows_of_an_order_key_run_in_order_over_batches_and_delays(self) -> None:
        self.ordered(0, "a", run_at=time.time() + 0.5)
        self.app.execute("BEGIN")
        for n in range(1, 1100):
            self.ordered(f"{n}{' ' * 600000 * (n < 4)}", "a" if n % 100 < 4 else str(n % 100))
        self.app.execute("COMMIT")
        worker = self.start(JOB_QUEUE=1, QUEUE="sqlite:jobs.db?sync=none")
        order = self.runs(1100)
        self.stop(worker)
        self.assertEqual([n for n in order if n % 100 < 4], [n for n in range(1100) if n % 100 < 4])
        self.assertEqual([n for n in order if n % 100 == 7], list(range(7, 1100, 100)))

    def test_an_invalid_row_holds_up_only_its_order_key(self) -> None:
        self.ordered(1, "a", run_at="soon")
        self.ordered(2, "a")
        self.ordered(bytes(11 << 20), "b")
        self.ordered(12, "b")
        self.ordered(0, bytes(11 << 20))
        self.ordered(21, "a", function="job@other")
        worker = self.start(JOB_QUEUE=1)
        self.assertEqual(self.runs(1), [21])
        self.ordered(3, "a")
        wait_until("three held rows", lambda: self.rows("error LIKE 'waits for an earlier row%'") == 3)
        self.assertEqual(self.rows("order_key LIKE 'moved to row%'"), 1)
        self.app.execute("DELETE FROM lambdainvoke_outbox WHERE order_key = 'b' AND error LIKE '%too large%'")
        self.assertEqual(self.runs(2), [21, 12])
        self.stop(worker)
        worker = self.start(JOB_QUEUE=1)
        self.app.execute("UPDATE lambdainvoke_outbox SET run_at = NULL, error = NULL WHERE id = 1")
        self.ordered(4, "a")
        self.assertEqual(self.runs(6), [21, 12, 1, 2, 3, 4])
        self.stop(worker)

    def test_a_table_without_the_column_order_key_works_and_can_get_it_at_any_time(self) -> None:
        self.app.execute("ALTER TABLE lambdainvoke_outbox DROP order_key")
        worker = self.start(JOB_QUEUE=1)
        self.insert(bytes(11 << 20))
        self.insert(1, function="job@a b:c@d")
        self.runs(1)
        self.app.execute("ALTER TABLE lambdainvoke_outbox ADD COLUMN order_key TEXT")
        self.ordered(2, "a", run_at=time.time() + 0.3)
        self.ordered(3, "a")
        self.assertEqual(self.runs(3), [1, 2, 3])
        self.stop(worker)

    def test_a_tenant_that_release_0_9_has_refused_runs_after_the_upgrade(self) -> None:
        self.ordered(1, "a")
        error = '"job@acme" is not a valid function name, partial ARN or function ARN'
        self.app.execute("UPDATE lambdainvoke_outbox SET error = ?", (error,))
        self.ordered(2, "a")
        worker = self.start(JOB_QUEUE=1)
        self.assertEqual(self.runs(2), [1, 2])
        self.stop(worker)

    def test_the_command_counts_the_rows_of_all_tenants_with_their_function(self) -> None:
        for function in "job", "job@a", "job:live@a", "job@a:b", "jobs@a":
            self.insert(0, function=function)
        self.app.execute("UPDATE lambdainvoke_outbox SET error = 'wrong'")
        command = [BUILD / "lambdainvoke", "jobs", self.folder / "jobs.db", "outbox", "--function"]
        for name, expected in ("job", ["job", "job@a", "job:live@a", "job@a:b"]), ("job@a", ["job@a", "job:live@a"]):
            lines = subprocess.run([*command, name], check=True, capture_output=True, text=True).stdout.splitlines()
            self.assertEqual([line.split()[1] for line in lines[1:]], expected)

    def test_rows_wait_for_a_full_queue(self) -> None:
        self.insert(0, run_at=time.time() + 3600)
        for n in range(30):
            self.insert(n)
        for settings, cause in (({"MAX_JOBS": 1}, "full"), ({"QUEUE": "sqlite:jobs.db?quota=1"}, "quota")):
            worker = self.start(**settings)
            wait_until(self.logged, lambda cause=cause: cause in self.logged())
            self.stop(worker)
            self.assertEqual((self.rows(), self.jobs()), (30, []))
        self.finish(self.start(MAX_JOBS=10, QUEUE="sqlite:jobs.db?sync=none"), range(30))

    def test_jobs_run_and_the_engine_stops_while_the_application_holds_its_lock(self) -> None:
        self.insert(1, run_at=time.time() + 0.3)
        self.insert(2)
        self.run_once(MAX_JOBS=1)  # this leaves the second row claimed
        self.insert(3)
        self.app.execute("BEGIN EXCLUSIVE")
        self.insert(4)
        self.run_once()
        worker = self.start()
        wait_until("the delayed job", lambda: "1" in self.jobs())
        self.assertNotIn("4", self.jobs())
        self.app.execute("COMMIT")
        self.finish(worker, [1, 2, 3, 4])

    def test_two_queues_share_no_row(self) -> None:
        for n in range(3000):
            self.insert(n)
        other, worker = self.start(QUEUE="other.db"), self.start()
        wait_until("all jobs", lambda: len(self.jobs()) >= 3000 and self.rows() == 0)
        self.stop(other)
        self.finish(worker, range(3000))

    def test_an_idle_outbox_writes_nothing(self) -> None:
        self.insert("{")
        self.run_once()
        worker = self.start(KILL_AT=1)
        time.sleep(0.5)  # more than ten reads
        self.stop(worker)

    def reads(self) -> int:
        return len(read_lines(str(self.folder / "reads")))

    def wait_until_asleep(self) -> int:
        """Returns the number of reads. If this returns too early, a test proves less, but does not fail."""
        counts = [0]

        def has_stopped() -> bool:
            counts.append(self.reads())
            return counts[-1] == counts[-2] > 0

        wait_until("the end of the retries", has_stopped, interval_s=0.2)
        return counts[-1]

    def expect_wakeup(self, payload: int) -> None:
        """The second commit is for a test that is suspended inside the first for longer than the retries last."""
        self.wait_until_asleep()
        self.insert(payload)
        self.app.execute(f"PRAGMA user_version = {payload}")
        wait_until("the job", lambda: str(payload) in self.jobs())

    def test_a_commit_wakes_the_worker_also_after_a_fork(self) -> None:
        worker = self.start(READS=1)
        self.expect_wakeup(1)
        assert worker.stdin
        os.write(worker.stdin.fileno(), b"f")
        wait_until("the fork", lambda: "forked" in self.jobs())
        self.expect_wakeup(2)
        self.finish(worker, [1, 2, "forked"])

    def test_a_commit_wakes_poll_mode(self) -> None:
        worker = self.start(READS=1, POLL_MODE=1)
        self.expect_wakeup(1)
        self.finish(worker, [1])

    def test_one_event_causes_several_reads(self) -> None:
        """A commit becomes visible some time after its last write, and without an event."""
        worker = self.start(READS=1)
        before = self.wait_until_asleep()
        os.utime(self.folder / "app.db")
        wait_until("the retries", lambda: self.reads() >= before + 10)
        self.stop(worker)

    def test_rows_are_found_without_a_watch(self) -> None:
        for n, settings in enumerate(({"NO_INOTIFY": 1, "READS": 1}, {"NO_WATCHES": 1, "READS": 1}, {"NO_EVENTS": 1})):
            worker = self.start(**settings)
            time.sleep(0.3)  # past the first retries
            self.insert(n)
            self.finish(worker, range(n + 1))

    def test_writes_to_other_tables_cause_few_reads(self) -> None:
        """A slow machine only lowers the number of reads."""
        began = time.monotonic()
        worker = self.start(READS=1)
        wait_until("the first read", self.reads)
        end = time.monotonic() + 0.5
        while time.monotonic() < end:
            self.app.execute(f"PRAGMA user_version = {time.monotonic_ns() % 1000000}")
        self.assertLessEqual(self.reads(), 50 + 100 * (time.monotonic() - began))
        self.expect_wakeup(1)
        self.finish(worker, [1])

    def test_a_database_that_is_replaced(self) -> None:
        self.insert(1)
        worker = self.start(READS=1)
        wait_until("the first job", lambda: self.rows() == 0)
        self.app.close()
        for name in ("app.db-wal", "app.db-shm", "app.db"):
            (self.folder / name).unlink(missing_ok=True)
        (self.folder / "app.db").touch()
        self.journal = "DELETE"
        self.app = self.connect()
        wait_until("a new table", lambda: self.rows() == 0, ignore=sqlite3.OperationalError)
        self.expect_wakeup(2)
        self.finish(worker, [1, 2])

    def test_refusals(self) -> None:
        (self.folder / "text").write_text("not a database\n" * 100)
        self.app.execute("ALTER TABLE lambdainvoke_outbox DROP COLUMN run_at")
        for settings, message in (
            ({}, "no such column: run_at"),
            ({"OUTBOX": "missing.db"}, "LI_E_NOT_FOUND"),
            ({"OUTBOX": "text"}, "LI_E_CORRUPT"),
            ({"OUTBOX": "./jobs.db"}, "the queue's own file"),
            ({"QUEUE": ""}, "LI_E_NOTSUP"),
        ):
            self.assertEqual(self.start(**settings).wait(120), 1)
            self.assertIn(message, self.logged().splitlines()[-1])

    def test_a_table_whose_id_is_not_the_rowid_is_refused(self) -> None:
        for declaration in ("TEXT PRIMARY KEY", "BIGINT PRIMARY KEY", "INTEGER"):
            self.app.executescript(f"""DROP TABLE lambdainvoke_outbox;
                CREATE TABLE lambdainvoke_outbox(id {declaration}, function, payload, run_at, unique_key, error, claim)""")
            worker = self.start()
            worker.communicate()
            self.assertEqual(worker.returncode, 1)
            self.assertIn("INTEGER PRIMARY KEY", self.logged().splitlines()[-1])


class WalAndWorkers(WalAndLoop):
    workers = 2

    def test_a_kill_at_every_step_while_the_queue_shrinks(self) -> None:
        self.insert(1, run_at=time.time() + 3600)
        self.run_once()
        for step in itertools.count(1):
            with contextlib.closing(sqlite3.connect(self.folder / "jobs.db")) as db:
                db.executescript("""PRAGMA synchronous = OFF; PRAGMA secure_delete = OFF;
                    INSERT INTO meta VALUES('fill', zeroblob(4300000)); DELETE FROM meta WHERE key = 'fill'""")
            self.assertGreater((self.folder / "jobs.db").stat().st_size, 4300000)
            worker = self.start(KILL_IN_OPEN_AT=step)
            worker.communicate()
            self.run_once()
            self.assertEqual(self.stored("event"), 1, step)
            self.assertLess((self.folder / "jobs.db").stat().st_size, 100000)
            if worker.returncode == 0:
                break


class JournalAndLoop(WalAndLoop):
    journal = "DELETE"


class JournalAndWorkers(JournalAndLoop):
    workers = 2


if __name__ == "__main__":
    unittest.main()
