"""Builds and operates the program of jobs_command.c, for jobs_command.py and jobs_page.py."""

import contextlib
import json
import os
import sqlite3
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

from harness import wait_until

HERE = Path(__file__).resolve().parent
BUILD = Path(os.environ["BUILD"]).resolve()
PROGRAMS = tempfile.TemporaryDirectory()
PROGRAM = Path(PROGRAMS.name, "program")
HOUR_MS = 3600000


def build_program() -> None:
    unittest.addModuleCleanup(PROGRAMS.cleanup)
    libraries = ["-llambdainvoke-sqlite", "-llambdainvoke-postgres", "-llambdainvoke"]
    flags = ["-Wall", "-Werror", f"-I{HERE.parents[2]}/include", f"-L{BUILD}", f"-Wl,-rpath,{BUILD}"]
    compiler = os.environ.get("CC", "cc").split()
    subprocess.run([*compiler, *flags, HERE / "jobs_command.c", "-o", PROGRAM, *libraries], check=True)


class Program:
    def __init__(self, where: str, workers: int, **options: Any) -> None:
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self.process = subprocess.Popen([PROGRAM, where, str(workers)], **pipes, **options)
        self.ran: list[str] = []
        assert (opened := self.read_reply()) == "ok", opened

    def read_line(self) -> str:
        return self.process.stdout.readline().decode(errors="replace").rstrip("\n")

    def read_reply(self) -> str:
        while (line := self.read_line()).startswith("ran "):
            self.ran.append(line)
        return line

    def ask(self, line: str) -> str:
        self.process.stdin.write(line.encode() + b"\n")
        self.process.stdin.flush()
        return self.read_reply()

    def tell(self, *lines: str) -> None:
        for line in lines:
            assert (reply := self.ask(line)) == "ok", reply

    def send(
        self, name: str, payload: bytes = b"", n: int = 1, delay_ms: int = 0, key: bytes = b"", order_key: bytes = b""
    ) -> None:
        function, _, tenant = name.partition("@")
        texts = " ".join(text.hex() or "-" for text in (key, payload, tenant.encode(), order_key))
        self.tell(f"send {function} {n} {delay_ms} {texts}")

    def stop(self) -> None:
        self.process.communicate()
        assert self.process.returncode == 0

    def kill(self) -> None:
        with self.process:
            self.process.kill()


class QueueCase(unittest.TestCase):
    workers = 2

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.where = str(self.folder / "jobs.db")

    def launch(self, *lines: str, where: str | None = None, **options: Any) -> Program:
        program = Program(self.where if where is None else where, self.workers, **options)
        self.addCleanup(program.kill)
        program.tell(*lines)
        return program

    def command(self, *words: str, status: int = 0, **options: Any) -> str:
        done = subprocess.run([BUILD / "lambdainvoke", *words], capture_output=True, check=False, **options)
        self.assertEqual(done.returncode, status, done)
        return (done.stdout + done.stderr).decode()

    def jobs(self, *words: str, **options: Any) -> str:
        return self.command("jobs", self.where, *words, **options)

    def json(self, *words: str) -> Any:
        return json.loads(self.jobs(*words, "--json"))

    def sql(self, statement: str, file: str = "app.db") -> list[Any]:
        with contextlib.closing(sqlite3.connect(self.folder / file, timeout=120)) as db, db:
            return db.execute(statement).fetchall()

    def launch_with_outbox(self, *lines: str) -> Program:
        self.sql("PRAGMA journal_mode = WAL")
        return self.launch("listen", f"outbox {self.folder}/app.db", *lines)

    def counts(self, function: str) -> dict[str, Any]:
        return self.json("--function", function)["functions"][0]

    def ids(self, function: str, state: str) -> list[str]:
        return [job["id"] for job in self.json("list", "--function", function, "--state", state)["jobs"]]

    def await_count(self, function: str, state: str, n: int) -> None:
        wait_until(f"{function} has {n} {state} jobs", lambda: self.counts(function)[state] == n)

    def fail_invoice(self, program: Program, payload: bytes = b"", key: bytes = b"", name: str = "invoice", order_key: bytes = b"") -> None:
        """Sends a job, and waits until it has failed and has left the queue."""
        n_failed = self.counts("invoice")["failed"]
        program.send(name, payload, key=key, order_key=order_key)
        self.await_count("invoice", "failed", n_failed + 1)
        self.await_count("invoice", "running", 0)
