"""Drives the application of sqlite_locks.c one step at a time, because a test under load passes even with unsound locks.

This process is the outside program. It takes plain POSIX locks through SQLite's own VFS.
"""

import contextlib
import os
import random
import select
import signal
import sqlite3
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from harness import read_lines

HERE = Path(__file__).resolve().parent
BUILD = Path(os.environ["BUILD"]).resolve()
PROGRAMS = tempfile.TemporaryDirectory()
SQLITE = {1: ["-lsqlite3"], 2: ["-l:libsqlite3.a", "-Wl,--exclude-libs,ALL", "-lm"]}
LOCKED = "database is locked"


def setUpModule() -> None:
    unittest.addModuleCleanup(PROGRAMS.cleanup)
    libraries = [f"-L{BUILD}", f"-Wl,-rpath,{BUILD}", "-llambdainvoke-sqlite", "-llambdainvoke", "-ldl"]
    flags = ["-D_GNU_SOURCE", "-rdynamic", "-Wall", "-Wextra", "-Werror", f"-I{HERE.parents[2]}/include"]
    for copies, sqlite in SQLITE.items():
        command = [*flags, HERE / "sqlite_locks.c", "-o", f"{PROGRAMS.name}/{copies}", *sqlite, *libraries]
        subprocess.run([*os.environ.get("CC", "cc").split(), *command], check=True)


def order(n: int) -> str:
    return f"INSERT INTO orders VALUES ({n}); INSERT INTO lambdainvoke_outbox(function, payload) VALUES ('job', {n})"


class Application(unittest.TestCase):
    copies = 2
    journal = "WAL"

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.log = self.enterContext(open(self.folder / "log", "a"))
        (self.folder / "runs").touch()
        self.outside(f"PRAGMA journal_mode = {self.journal}; CREATE TABLE orders (id INTEGER PRIMARY KEY)")
        self.start()
        self.assertEqual(self.ask("copies"), str(self.copies))

    def start(self) -> None:
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": self.log}
        self.app = subprocess.Popen([f"{PROGRAMS.name}/{self.copies}"], cwd=self.folder, text=True, bufsize=1, **pipes)
        self.enterContext(self.app)
        self.addCleanup(self.app.kill)

    def kill(self) -> None:
        self.app.kill()
        self.app.wait()

    def ask(self, command: str) -> str:
        print(command, file=self.app.stdin)
        return self.app.stdout.readline().strip()

    def do(self, *commands: str) -> None:
        for command in commands:
            self.assertEqual(self.ask(command), "ok", command)

    def fork(self, how: str = "") -> None:
        self.addCleanup(os.kill, int(self.ask(f"fork {how}")), signal.SIGKILL)

    def continue_in_child(self) -> int:
        """Returns a pidfd of the child, which ends with its input."""
        child = os.pidfd_open(int(self.ask("daemon")))
        self.addCleanup(os.close, child)
        self.app.wait()
        return child

    def connect(self, name: str = "app.db", timeout: float = 0) -> contextlib.closing:
        return contextlib.closing(sqlite3.connect(self.folder / name, timeout=timeout, isolation_level=None))

    def outside(self, script: str) -> None:
        with self.connect(timeout=120) as db:
            db.executescript(f"PRAGMA synchronous = OFF; {script}")

    def value(self, sql: str, name: str = "app.db") -> object:
        with self.connect(name, timeout=120) as db:
            return db.execute(sql).fetchone()[0]

    def is_locked(self, name: str = "app.db") -> bool:
        with self.connect(name) as db:
            try:
                db.executescript("BEGIN EXCLUSIVE; COMMIT")
            except sqlite3.OperationalError as error:
                self.assertEqual(str(error), LOCKED)
                return True
        return False

    def jobs(self) -> list[int]:
        return sorted(int(line.split()[1]) for line in set(read_lines(str(self.folder / "runs"))))

    def descriptors(self) -> int:
        return len(os.listdir(f"/proc/{self.app.pid}/fd"))


class Outbox(Application):
    def setUp(self) -> None:
        super().setUp()
        self.do("queue jobs.db", "engine app.db", "run", "connect app.db")

    def stop_in_a_commit(self) -> None:
        self.outside(order(1))
        self.do("hold app.db")
        self.assertEqual(self.ask("run"), "held")

    def check_after_a_kill(self, orders: list[int]) -> None:
        self.kill()
        self.start()
        self.do("queue jobs.db", "engine app.db", "run", "free")
        self.assertEqual(self.jobs(), orders)
        self.assertEqual(self.value("SELECT count(*) FROM orders"), len(orders))
        self.assertEqual(self.value("SELECT count(*) FROM lambdainvoke_outbox"), 0)
        for name in "app.db", "jobs.db":
            self.assertEqual(self.value("PRAGMA integrity_check", name), "ok")
        self.assertEqual((self.folder / "log").read_text(), "")

    def test_our_lock_excludes_the_application(self) -> None:
        self.stop_in_a_commit()
        self.assertEqual(self.ask("sql BEGIN IMMEDIATE"), LOCKED)
        self.assertTrue(self.is_locked())
        self.do("go", f"sql {order(2)}")
        self.check_after_a_kill([1, 2])

    def test_the_applications_lock_excludes_us(self) -> None:
        self.outside(order(1))
        self.do(f"sql BEGIN IMMEDIATE; {order(2)}", "run")
        self.assertEqual(self.jobs(), [])
        self.assertTrue(self.is_locked())
        self.do("sql COMMIT")
        self.check_after_a_kill([1, 2])

    def test_our_reads_spare_the_applications_read_lock(self) -> None:
        self.do("sql INSERT INTO orders VALUES (1); BEGIN; SELECT * FROM orders")
        for command in "run", "free":
            self.do(command)
            with self.connect() as db:
                is_checkpoint_blocked = db.execute("PRAGMA wal_checkpoint(RESTART)").fetchone()[0]
            self.assertTrue(is_checkpoint_blocked if self.journal == "WAL" else self.is_locked())

    def test_our_lock_survives_a_stray_close(self) -> None:
        self.stop_in_a_commit()
        self.do("stray", "connect")
        self.assertTrue(self.is_locked())
        self.check_after_a_kill([1])

    def test_rows_are_read_after_the_application_has_closed_its_file(self) -> None:
        for n in 1, 2, 3:
            self.do("connect app.db", "sql SELECT * FROM orders", "connect", "stray")
            self.outside(order(n))
            self.do("run")
            self.assertEqual(self.jobs(), list(range(1, n + 1)))
        self.check_after_a_kill([1, 2, 3])

    def test_our_close_spares_the_applications_lock(self) -> None:
        self.do(f"sql BEGIN IMMEDIATE; {order(1)}", "free")
        self.assertTrue(self.is_locked())
        self.do("sql COMMIT", f"sql {order(2)}")
        self.check_after_a_kill([1, 2])

    def test_a_refused_inspection_spares_the_applications_lock(self) -> None:
        self.do(f"sql BEGIN IMMEDIATE; {order(1)}")
        self.assertEqual(self.ask("check app.db"), "LI_E_CORRUPT")
        self.assertEqual(self.ask("queue app.db"), "LI_E_CORRUPT")
        self.assertTrue(self.is_locked())

    def test_descriptors_are_reused_while_the_file_is_locked_and_closed_afterwards(self) -> None:
        self.do("connect", "free")
        unused = self.descriptors()
        self.do("connect app.db", "sql BEGIN; SELECT * FROM orders")
        counts = set()
        for _ in range(5):
            self.do("queue jobs.db", "engine app.db", "run", "free")
            counts.add(self.descriptors())
        self.assertEqual(len(counts), 1)
        self.do("connect", "queue jobs.db", "engine", "free")
        self.assertEqual(self.descriptors(), unused)

    def test_a_child_keeps_no_lock_of_a_killed_parent(self) -> None:
        self.stop_in_a_commit()
        self.fork()
        self.assertTrue(self.is_locked())
        self.kill()
        self.assertFalse(self.is_locked())
        self.assertEqual(self.value("PRAGMA journal_mode = DELETE"), "delete")  # this needs to be the only connection
        self.assertEqual(self.value("PRAGMA integrity_check"), "ok")

    def test_a_raw_child_keeps_no_lock_after_our_close(self) -> None:
        self.fork("raw")
        self.do("free")
        self.assertFalse(self.is_locked())

    def test_a_child_that_abandons_the_engine_leaves_our_locks(self) -> None:
        for how in "abandon", "raw abandon":
            self.fork(how)
        for name in "app.db", "jobs.db":
            self.assertEqual(self.value("PRAGMA integrity_check", name), "ok")
        self.outside(order(1))
        self.do("send 2", "run")
        self.assertEqual(self.jobs(), [1, 2])
        self.assertTrue((self.folder / "jobs.db-wal").exists())

    def test_the_last_close_leaves_a_complete_database(self) -> None:
        self.do(f"sql {order(1)}", "connect", "run", "free")
        self.assertEqual([path.name for path in self.folder.glob("app.db*")], ["app.db"])
        self.check_after_a_kill([1])

    def test_kills_under_load(self) -> None:
        choices = random.Random(1)
        n = 0
        for _ in range(8):
            self.do("start 2")
            for _ in range(choices.randrange(20, 60)):
                self.do("connect app.db", f"sql PRAGMA busy_timeout = 120000; BEGIN IMMEDIATE; {order(n)}; COMMIT")
                self.outside(f"BEGIN IMMEDIATE; {order(n + 1)}; COMMIT")
                n += 2
                time.sleep(0.002)  # this spreads the commits over several polls
            self.kill()
            self.start()
            self.do("queue jobs.db", "engine app.db")
        self.check_after_a_kill(list(range(n)))


class OutboxWithJournal(Outbox):
    journal = "DELETE"


class OutboxWithOneCopy(Outbox):
    copies = 1

    def test_a_stray_close_does_not_let_us_into_the_applications_transaction(self) -> None:
        self.outside(order(1))
        self.do(f"sql BEGIN IMMEDIATE; {order(2)}", "stray", "run")
        self.assertEqual(self.jobs(), [])
        self.do("sql COMMIT")
        self.check_after_a_kill([1, 2])

    def test_a_stray_close_does_not_let_us_roll_back_the_applications_commit(self) -> None:
        self.do("hold app.db")
        self.assertEqual(self.ask(f"sql BEGIN IMMEDIATE; {order(1)}; COMMIT"), "held")
        self.do("stray", "run", "go")
        self.check_after_a_kill([1])

    def test_a_stray_close_does_not_let_us_delete_the_applications_log(self) -> None:
        self.do(f"sql {order(1)}", "stray", "free", f"sql {order(2)}")
        self.do("queue jobs.db", "engine app.db", "run", f"sql {order(3)}")
        self.check_after_a_kill([1, 2, 3])


class OutboxWithOneCopyAndJournal(OutboxWithOneCopy):
    journal = "DELETE"

    def test_a_stray_close_does_not_let_us_write_under_a_reader(self) -> None:
        self.do(f"sql {order(1)}; BEGIN; SELECT * FROM orders", "stray", "run")
        self.assertEqual(self.jobs(), [])
        self.do("sql COMMIT")
        self.check_after_a_kill([1])

    def test_a_stray_close_does_not_let_us_read_an_unfinished_commit(self) -> None:
        self.do("sql PRAGMA journal_mode = MEMORY", "hold app.db")
        self.assertEqual(self.ask("sql ALTER TABLE lambdainvoke_outbox RENAME TO away"), "held")
        self.do("stray", "run", "go", "sql ALTER TABLE away RENAME TO lambdainvoke_outbox")
        self.check_after_a_kill([])

    def test_creating_our_table_after_a_stray_close_spares_the_applications_journal(self) -> None:
        self.do("free", "sql DROP TABLE lambdainvoke_outbox; BEGIN; INSERT INTO orders VALUES (1)", "stray")
        journal = (self.folder / "app.db-journal").read_bytes()
        self.do("queue jobs.db", "engine app.db")
        self.assertEqual((self.folder / "app.db-journal").read_bytes(), journal)


class LostIndexLocks(Application):
    """The application shares our copy of SQLite, and a stray close has dropped its locks on the WAL index."""

    copies = 1

    def setUp(self) -> None:
        super().setUp()
        self.do("sleepless", "queue jobs.db", "engine app.db", "connect app.db", f"sql {order(1)}")

    def test_a_reader_lets_us_write_and_keeps_its_snapshot(self) -> None:
        self.do("sql BEGIN; SELECT * FROM orders", "stray", "run")
        self.assertEqual(self.jobs(), [1])
        self.assertEqual(self.ask("checkpoint app.db"), "partial")
        self.do("sql COMMIT", "checkpoint app.db")

    def test_a_checkpoint_excludes_ours(self) -> None:
        self.do("hold app.db")
        self.assertEqual(self.ask("sql PRAGMA wal_checkpoint"), "held")
        self.do("stray")
        self.assertEqual(self.ask("checkpoint app.db"), LOCKED)
        self.do("go", "checkpoint app.db")

    def test_locked_read_marks_exclude_our_reads(self) -> None:
        self.do("sql PRAGMA wal_checkpoint", "marks lock", "stray", "run")
        self.assertEqual(self.jobs(), [])
        self.do("marks unlock", "free", "queue jobs.db", "engine app.db", "run")
        self.assertEqual(self.jobs(), [1])

    def test_attaching_does_not_reset_an_index_that_is_in_use(self) -> None:
        self.do("free", f"sql BEGIN IMMEDIATE; {order(2)}", "stray")
        header = (self.folder / "app.db-shm").read_bytes()[:96]
        self.do("queue jobs.db", "engine app.db")
        self.assertEqual((self.folder / "app.db-shm").read_bytes()[:96], header)
        self.do("sql COMMIT", "run")
        self.assertEqual(self.jobs(), [1, 2])


class WriteAheadLog(Application):
    def test_the_index_gets_the_permissions_of_the_database(self) -> None:
        (self.folder / "app.db").chmod(0o666)
        self.do("queue jobs.db", "engine app.db")
        self.assertEqual((self.folder / "app.db-shm").stat().st_mode & 0o777, 0o666)

    def test_an_old_sqlite_leaves_checkpoints_to_the_application(self) -> None:
        self.do("queue jobs.db", "engine app.db")
        rows = "INSERT INTO lambdainvoke_outbox(function, payload) VALUES ('job', printf('%500000d', 1));" * 12
        self.outside(f"PRAGMA wal_autocheckpoint = 0; {rows}")
        size = (self.folder / "app.db").stat().st_size
        self.do("run")
        self.assertEqual(len(self.jobs()), 12)
        version = tuple(map(int, subprocess.getoutput("pkg-config --modversion sqlite3").split(".")))
        is_fixed = version >= {(3, 44): (3, 44, 6), (3, 50): (3, 50, 7)}.get(version[:2], (3, 51, 3))
        self.assertEqual((self.folder / "app.db").stat().st_size > size, is_fixed)


class QueueFile(Application):
    def check_after_a_kill(self, n: int) -> None:
        self.kill()
        self.assertEqual(self.value("PRAGMA integrity_check", "jobs.db"), "ok")
        self.start()
        self.do("queue jobs.db", "engine", "run")
        self.assertEqual(self.jobs(), list(range(n)))

    def test_jobs_survive_a_copy_of_the_folder_a_reader_and_a_kill(self) -> None:
        self.do("queue jobs.db", "engine", *(f"send {n}" for n in range(10)), "stray")
        self.assertEqual(self.value("SELECT count(*) FROM event", "jobs.db"), 10)
        self.do(*(f"send {n}" for n in range(10, 20)))
        self.check_after_a_kill(20)

    def test_jobs_survive_a_reader_in_the_second_copy(self) -> None:
        self.do("queue jobs.db", "engine", "send 0", "connect jobs.db", "sql SELECT * FROM event", "connect", "send 1")
        self.check_after_a_kill(2)

    def test_our_lock_excludes_the_second_copy_and_survives_a_stray_close(self) -> None:
        self.do("queue jobs.db", "engine", "send 0", "connect jobs.db", "hold jobs.db")
        self.assertEqual(self.ask("send 1"), "held")
        self.assertEqual(self.ask("sql BEGIN IMMEDIATE"), LOCKED)
        self.do("connect", "stray")
        self.assertTrue(self.is_locked("jobs.db"))
        self.do("go")
        self.check_after_a_kill(2)

    def test_two_of_our_connections_leave_no_lock_behind(self) -> None:
        self.do("queue jobs.db", "engine", "send 0", "check jobs.db")
        self.assertFalse(self.is_locked("jobs.db"))
        self.assertEqual(self.ask("queue jobs.db"), "LI_E_BUSY")
        self.do("send 1")
        self.check_after_a_kill(2)

    def test_closing_checking_and_opening_spare_a_readers_lock(self) -> None:
        self.do("queue jobs.db", "engine", "send 0", "connect jobs.db", "sql SELECT * FROM event")
        for commands in ["free"], ["check jobs.db"], ["queue jobs.db", "engine", "send 1", "free"]:
            self.do(*commands)
            self.value("SELECT count(*) FROM event", "jobs.db")
            self.assertTrue((self.folder / "jobs.db-wal").exists(), commands)
        self.check_after_a_kill(2)

    def test_a_child_keeps_no_lock_of_a_killed_parent(self) -> None:
        self.do("queue jobs.db", "engine", "send 0", "hold jobs.db")
        self.assertEqual(self.ask("send 1"), "held")
        self.fork()
        self.kill()
        self.assertFalse(self.is_locked("jobs.db"))

    def test_a_child_can_use_a_queue_that_its_parent_has_opened(self) -> None:
        self.do("queue jobs.db")
        child = self.continue_in_child()
        self.do("engine", "send 0")
        self.assertEqual(self.value("SELECT count(*) FROM event", "jobs.db"), 1)
        self.do("send 1")
        signal.pidfd_send_signal(child, signal.SIGKILL)
        select.select([child], [], [], 120)
        self.check_after_a_kill(2)

    def test_a_child_is_refused_a_queue_whose_log_was_deleted_after_the_fork(self) -> None:
        self.do("queue jobs.db")
        self.continue_in_child()
        self.value("SELECT count(*) FROM event", "jobs.db")
        self.assertEqual(self.ask("engine"), "LI_E_IO")

    def test_another_process_cannot_open_the_queue(self) -> None:
        self.do("queue jobs.db", "engine", "stray")
        self.start()
        self.assertEqual(self.ask("queue jobs.db"), "LI_E_BUSY")


class OtherSystems(Application):
    copies = 1

    def test_a_trigger_gets_the_time_without_sqlites_deprecated_method(self) -> None:
        self.do("omit-deprecated", "queue jobs.db", "engine app.db")
        action = "INSERT INTO orders VALUES (strftime('%s', 'now'))"
        self.outside(f"CREATE TRIGGER moved AFTER DELETE ON lambdainvoke_outbox BEGIN {action}; END; {order(1)}")
        self.do("run")
        self.assertGreater(self.value("SELECT max(id) FROM orders"), 1_000_000_000)

    def test_a_vfs_that_cannot_be_protected_works_with_a_warning(self) -> None:
        self.check_warnings_after("vfs mine")

    def test_a_kernel_with_only_posix_locks_works_with_a_warning(self) -> None:
        self.check_warnings_after("old-kernel")
        self.start()
        self.do("old-kernel")
        self.assertEqual(self.ask("queue jobs.db"), "LI_E_BUSY")

    def check_warnings_after(self, command: str) -> None:
        self.do(command, "queue jobs.db", "engine app.db", "send 1", "run", "check jobs.db")
        self.assertEqual(self.jobs(), [1])
        warnings = (self.folder / "log").read_text().splitlines()
        self.assertEqual(len(warnings), 2)
        self.assertIn("must not open or copy the queue's files", warnings[0])
        self.assertIn("must not open or copy the files of the outbox's database", warnings[1])


if __name__ == "__main__":
    unittest.main()
