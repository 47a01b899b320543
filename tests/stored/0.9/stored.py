"""Each kind of data that a job queue of release 0.9 stores, as jobs.cc lists it. Its PostgreSQL tables have version 7.

    stored.py write JOBS      with BUILD of the release: write written.tar.gz, once
    stored.py folder JOBS     with BUILD of today: open the files of a program that was stopped, and of one that was killed
    stored.py database JOBS   with BUILD of today: restore the dump and open it

JOBS is the program of jobs.cc. The files NAME.txt in the archive have the release's own listing of the data, with all IDs and times.
"""

import contextlib
import shutil
import sqlite3
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "integration"))
from database import database  # noqa: E402
from harness import TIMEOUT_S  # noqa: E402

OUTBOX = """CREATE TABLE lambdainvoke_outbox (
    id INTEGER PRIMARY KEY, function TEXT NOT NULL, payload TEXT, run_at REAL, unique_key TEXT, error TEXT, claim TEXT)"""
# The year 2100. PostgreSQL would take a virtual clock within a day of the real date for a wrong clock, and shift the times.
WRITTEN_MS = 4_102_444_800_000
# The readers start within the five minutes in which a FIFO queue remembers a deduplication ID.
READ_MS = WRITTEN_MS + 120_000
IN_ORDER = [f"hour 0: record line {n}" for n in (1, 2, 3)]
FINISHED = [
    "the unique key is taken: 1",
    'hour 0: job "due", attempt 1',
    'hour 0: job "failed", attempt 1',
    f'hour 0: job "{"x" * 19}, attempt 1',
    "hour 0: receipt of 3: 1",
    *(f"hour 0: notice {word} by road" for word in ("stored", "hello", "cat.jpg")),
    "hour 0: record book in Köln",
    *IN_ORDER,
    "hour 1: record delayed",
    'hour 1: job "retrying", attempt 2',
    'hour 1: job "snoozed", attempt 1',
    'hour 1: job "scheduled", attempt 1',
    'hour 3: report "digest"',
    "lost still has forged",
]
STREAMS = [f"hour 0: record waiting {what}" for what in ("click", "payment", "user")]
INTERRUPTED = 'hour 0: job "interrupted", attempt 2'
ROWS = [f'hour 0: job "{which} row", attempt 1' for which in ("first", "second")]
YEAR_2199_S = 7_226_582_400


def run(*command: object, cwd: Path | None = None) -> str:
    words = [str(word) for word in command]
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, encoding="utf-8", timeout=TIMEOUT_S, cwd=cwd).stdout


def sql(path: Path, statement: str, *values: object) -> list[tuple[object, ...]]:
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection:
        return connection.execute(statement, values).fetchall()


def add_row(outbox: Path, function: str, payload: str, run_at: float | None = None, key: str | None = None) -> None:
    insert = "INSERT INTO lambdainvoke_outbox (function, payload, run_at, unique_key) VALUES (?, json_quote(?), ?, ?)"
    sql(outbox, insert, function, payload, run_at, key)


def read(mode: str, where: str | Path) -> list[str]:
    return run(sys.argv[2], mode, where, READ_MS).splitlines()


def write_queue(mode: str, where: str | Path) -> None:
    run(sys.argv[2], "wire", where, WRITTEN_MS)
    run(sys.argv[2], mode, where, WRITTEN_MS)


@contextlib.contextmanager
def restored(folder: Path) -> Iterator[str]:
    """Yields the URI of a database that has the dump."""
    with database() as db:
        run(f"{db.programs}/psql", "-qX", "-v", "ON_ERROR_STOP=1", "-d", db.uri(), "-f", folder / "database.sql")
        yield db.uri("?ttl=1000")


def assert_only_refused_row(outbox: Path) -> None:
    rows = sql(outbox, "SELECT function, error IS NOT NULL FROM lambdainvoke_outbox")
    assert rows == [("misspelled", 1)], rows


def write_outbox(out: Path) -> None:
    """The release refuses one row and takes another. Three more rows arrive after it has stopped."""
    outbox = out / "shop.db"
    sql(outbox, OUTBOX)
    add_row(outbox, "misspelled", "refused row")
    add_row(outbox, "job", "first row", key="row")
    run(sys.argv[2], "write-outbox", "outbox-jobs.db", outbox.name, cwd=out)
    assert_only_refused_row(outbox)
    add_row(outbox, "job", "duplicate row", key="row")
    add_row(outbox, "job", "dated row", run_at=YEAR_2199_S)
    add_row(outbox, "job", "second row")


def write_dump(out: Path) -> None:
    with database() as db:
        write_queue("crash", db.uri("?name=released&ttl=1000"))
        delay = f"to_timestamp({WRITTEN_MS // 1000}) - now()"  # submit uses the database's clock
        db.ask(f"""SELECT lambdainvoke.submit('job', '"first row"', {delay}, 'row')""")
        db.ask(f"""SELECT lambdainvoke.submit('job', '"second row"', {delay})""")
        db.ask(f"""SELECT lambdainvoke.submit('job', '"dated row"', {delay} + '1 hour')""")
        dump = run(f"{db.programs}/pg_dump", "--no-owner", db.uri()).splitlines(True)
    # Older versions of psql do not know these two commands.
    (out / "database.sql").write_text("".join(line for line in dump if not line.startswith(("\\restrict", "\\unrestrict"))))


def write(tmp: Path) -> None:
    out = Path("/tmp/release-0.9")  # The data contains the path of the outbox.
    out.mkdir()
    write_queue("write", out / "stopped.db")
    write_queue("crash", out / "killed.db")
    write_outbox(out)
    write_dump(out)
    copy = shutil.copytree(out, tmp / "copy")
    with restored(copy) as uri:
        for kind, where in ("stopped", copy / "stopped.db"), ("killed", copy / "killed.db"), ("database", uri):
            (out / f"{kind}.txt").write_text("\n".join(read("list", where)) + "\n", encoding="utf-8")
    run("tar", "-C", out, "--owner=0", "--group=0", "-czf", HERE / "written.tar.gz", ".")
    shutil.rmtree(out)


def assert_same(what: str, printed: list[str], wanted: list[str]) -> None:
    missing = [line for line in wanted if printed.count(line) < wanted.count(line)]
    unexpected = [line for line in printed if printed.count(line) > wanted.count(line)]
    assert not missing and not unexpected, f"{what} lacks {missing}, and has the unexpected lines {unexpected}"


def check(folder: Path, kind: str, where: str | Path, wanted: list[str]) -> None:
    listed = (folder / f"{kind}.txt").read_text(encoding="utf-8").splitlines()
    assert_same(f"the listing of {kind}", read("list", where), listed)
    printed = read("run", where)
    assert_same(f"the run of {kind}", printed, wanted)
    assert [line for line in printed if line in IN_ORDER] == IN_ORDER, printed


def read_folders(tmp: Path) -> None:
    run("tar", "-C", tmp, "-xzf", HERE / "written.tar.gz")
    for kind, more in ("stopped", []), ("killed", [INTERRUPTED]):
        check(tmp, kind, tmp / f"{kind}.db", [*FINISHED, *STREAMS, *more])
    printed = run(sys.argv[2], "run-outbox", tmp / "outbox-jobs.db", tmp / "shop.db").splitlines()
    assert_same("the run of the outbox", printed, [*ROWS, f'"dated row" is due at {YEAR_2199_S}000'])
    assert_only_refused_row(tmp / "shop.db")
    print("the files of a stopped and of a killed job queue of 0.9 open, and their work is finished")


def read_database(tmp: Path) -> None:
    run("tar", "-C", tmp, "-xzf", HERE / "written.tar.gz")
    with restored(tmp) as uri:
        submitted = [*ROWS, 'hour 1: job "dated row", attempt 1']
        check(tmp, "database", uri, [*FINISHED, INTERRUPTED, *submitted])
    print("the database of 0.9 opens, and its work is finished")


with tempfile.TemporaryDirectory() as temporary:
    {"write": write, "folder": read_folders, "database": read_database}[sys.argv[1]](Path(temporary))
