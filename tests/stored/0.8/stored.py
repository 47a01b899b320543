"""What release 0.8 stores and 0.7 did not, as jobs.cc lists it. Its PostgreSQL tables have version 7.

    stored.py write JOBS      with BUILD of the release: write written.tar.gz, once
    stored.py folder JOBS     with BUILD of today: open the files of programs that were stopped, and of some that were killed
    stored.py database JOBS   with BUILD of today: restore the dump and open it

JOBS is the program of jobs.cc.
"""
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "integration"))
from database import database  # noqa: E402
from harness import TIMEOUT_S  # noqa: E402

TOPICS = ("placed", "packed", "paid")
LASTING = ["trigger notice-s3-1", "trigger weekly"]
THE_REST = [
    "trigger notice-s3-2",
    "trigger report-schedule-1",
    "trigger daily",
    "mapping",
    "limit of notice 2",
    "timeout of report 20000",
    "retries 3",
]
SAME = [*LASTING, *THE_REST, "upload by road, dry run true"]
SMALLER = [*LASTING, "upload by road, dry run unset"]
# The second case is a rollback. A trigger's ID shows that the stored version was found, and no new one created.
CASES = [
    ("same", "paid", [*SAME, "trigger ship-sns-2000001", "published to paid"]),
    ("same", "placed", [*SAME, "trigger ship-sns-1", "published to placed"]),
    ("smaller", "packed", [*SMALLER, "trigger ship-sns-1000001", "published to packed"]),
]
# Release 0.8 stored a schedule without keep() as a declaration even at run time, so a prune removes it.
AFTER_CRASH = ["published before the crash", "trigger kept", "limit of report 5"]


def run(*command: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8", timeout=TIMEOUT_S, cwd=cwd).stdout


def write_versions(last_mode: str, where: str, out: Path) -> None:
    for mode, topic in zip(("write", "write", last_mode), TOPICS, strict=True):
        run(sys.argv[2], mode, where, topic, cwd=out)


def write(out: Path) -> None:
    write_versions("write", "stopped.db", out)
    write_versions("crash", "killed.db", out)
    with database() as db:
        write_versions("crash", db.uri("?name=released&ttl=1000"), out)
        dump = run(f"{db.programs}/pg_dump", "--no-owner", db.uri()).splitlines(True)
    # Older versions of psql do not know these two commands.
    (out / "database.sql").write_text("".join(line for line in dump if not line.startswith(("\\restrict", "\\unrestrict"))))
    run("tar", "-C", out, "--owner=0", "--group=0", "-czf", HERE / "written.tar.gz", ".")


def check(mode: str, where: str | Path, topic: str, wanted: list[str]) -> None:
    printed = run(sys.argv[2], mode, where, topic).splitlines()
    assert sorted(printed) == sorted(wanted), f"{mode} {where} {topic}: {printed}"


def read_folders(tmp: Path) -> None:
    for mode, topic, wanted in CASES:
        folder = tmp / topic
        folder.mkdir()
        run("tar", "-C", folder, "-xzf", HERE / "written.tar.gz")
        check(mode, folder / "stopped.db", topic, wanted)
        check(mode, folder / "killed.db", topic, [*wanted, *AFTER_CRASH])


def read_database(tmp: Path) -> None:
    run("tar", "-C", tmp, "-xzf", HERE / "written.tar.gz")
    for mode, topic, wanted in CASES:
        with database() as db:
            run(f"{db.programs}/psql", "-qX", "-v", "ON_ERROR_STOP=1", "-d", db.uri(), "-f", tmp / "database.sql")
            check(mode, db.uri("?ttl=1000"), topic, [*wanted, *AFTER_CRASH])
    print("the database of 0.8 opens, and a prune removes only its undeclared wiring")


with tempfile.TemporaryDirectory() as temporary:
    {"write": write, "folder": read_folders, "database": read_database}[sys.argv[1]](Path(temporary))
