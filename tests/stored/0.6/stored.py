"""What release 0.6 stores and 0.5 did not: the states of jobs that jobs.cc lists, queued records, and an outbox's table of large values.
Its PostgreSQL tables have version 6.

    stored.py write JOBS      with BUILD of the release: write written.tar.gz, once
    stored.py folder JOBS     with BUILD of today: open the files of programs that were stopped, and of some that were killed
    stored.py database JOBS   with BUILD of today: restore the dump and open it

JOBS is the program of jobs.cc.
"""
import contextlib
import shutil
import sqlite3
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "integration"))
from database import database  # noqa: E402
from harness import TIMEOUT_S  # noqa: E402

OUTBOX = "CREATE TABLE lambdainvoke_outbox (id INTEGER PRIMARY KEY, function TEXT NOT NULL, payload TEXT, run_at REAL, unique_key TEXT, error TEXT, claim TEXT)"
FOUND = [
    'error of "retried": HTTP 503',
    'error of "failed": Köln',
    'ran "retried", attempt 2',
    'ran "snoozed", attempt 1',
    'ran "hastened", attempt 1',
    'ran "replacement", attempt 1',
    "record of 3: 1",
]
SUCCESSOR = 'ran "successor", attempt 1'
LARGE_BYTES = 11_000_000


def run(*command: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8", timeout=TIMEOUT_S, cwd=cwd).stdout


def sql(path: Path, statement: str) -> list[tuple[object, ...]]:
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection:
        return connection.execute(statement).fetchall()


def write(_: Path) -> None:
    tmp = Path("/tmp/release-0.6")  # The data contains the paths of outboxes.
    out = tmp / "written"
    out.mkdir(parents=True)
    sql(out / "shop.db", OUTBOX)
    sql(out / "shop.db", f"INSERT INTO lambdainvoke_outbox (function, payload) VALUES ('job', zeroblob({LARGE_BYTES}))")
    run(sys.argv[2], "write", "stopped.db", "shop.db", cwd=out)
    run(sys.argv[2], "crash", "killed.db", cwd=out)
    sql(out / "shop.db", "VACUUM")
    with database() as db:
        run(sys.argv[2], "crash", db.uri("?name=released&ttl=1000"))
        dump = run(f"{db.programs}/pg_dump", "--no-owner", db.uri()).splitlines(True)
    # Older versions of psql do not know these two commands.
    (out / "database.sql").write_text("".join(line for line in dump if not line.startswith(("\\restrict", "\\unrestrict"))))
    run("tar", "-C", out, "--owner=0", "--group=0", "-czf", HERE / "written.tar.gz", ".")
    shutil.rmtree(tmp)


def check_jobs(wanted: list[str], *where: str | Path) -> None:
    """A replaced job whose process has died may run once more, but only before its successor."""
    printed = run(sys.argv[2], "read", *where).splitlines()
    found = [line for n, line in enumerate(printed) if not ("predecessor" in line and SUCCESSOR in printed[n:])]
    assert sorted(found) == sorted(wanted), f"{where[0]}: {printed}"


def read_folders(tmp: Path) -> None:
    run("tar", "-C", tmp, "-xzf", HERE / "written.tar.gz")
    check_jobs(FOUND, tmp / "stopped.db", tmp / "shop.db")
    check_jobs([*FOUND, SUCCESSOR], tmp / "killed.db")
    rows = sql(tmp / "shop.db", "SELECT error IS NOT NULL, length(value) FROM lambdainvoke_outbox, lambdainvoke_outbox_large")
    assert rows == [(1, LARGE_BYTES)], rows


def read_database(tmp: Path) -> None:
    run("tar", "-C", tmp, "-xzf", HERE / "written.tar.gz")
    with database() as db:
        run(f"{db.programs}/psql", "-qX", "-v", "ON_ERROR_STOP=1", "-d", db.uri(), "-f", tmp / "database.sql")
        check_jobs([*FOUND, SUCCESSOR], db.uri("?ttl=1000"))
    print("the database of 0.6 opens, and its jobs are finished")


with tempfile.TemporaryDirectory() as temporary:
    {"write": write, "folder": read_folders, "database": read_database}[sys.argv[1]](Path(temporary))
