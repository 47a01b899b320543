"""What release 0.7 stores and 0.6 did not, as jobs.cc lists it. Its PostgreSQL tables have version 7.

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

FOUND = [
    "dead letter forged",
    "record book",
    "record coin",
    "upload by road",
    "upload by road",
    "notification by road",
    'ran "newest"',
]
SUCCESSOR = 'ran "successor"'
MODES = ("read", "rewire")


def run(*command: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8", timeout=TIMEOUT_S, cwd=cwd).stdout


def write(out: Path) -> None:
    run(sys.argv[2], "write", "stopped.db", cwd=out)
    run(sys.argv[2], "crash", "killed.db", cwd=out)
    with database() as db:
        run(sys.argv[2], "crash", db.uri("?name=released&ttl=1000"))
        dump = run(f"{db.programs}/pg_dump", "--no-owner", db.uri()).splitlines(True)
    # Older versions of psql do not know these two commands.
    (out / "database.sql").write_text("".join(line for line in dump if not line.startswith(("\\restrict", "\\unrestrict"))))
    run("tar", "-C", out, "--owner=0", "--group=0", "-czf", HERE / "written.tar.gz", ".")


def check(mode: str, where: str | Path, wanted: list[str]) -> None:
    printed = run(sys.argv[2], mode, where).splitlines()
    assert sorted(printed) == sorted(wanted), f"{mode} {where}: {printed}"


def read_folders(tmp: Path) -> None:
    for mode in MODES:
        folder = tmp / mode
        folder.mkdir()
        run("tar", "-C", folder, "-xzf", HERE / "written.tar.gz")
        check(mode, folder / "stopped.db", FOUND)
        check(mode, folder / "killed.db", [*FOUND, SUCCESSOR])


def read_database(tmp: Path) -> None:
    run("tar", "-C", tmp, "-xzf", HERE / "written.tar.gz")
    for mode in MODES:
        with database() as db:
            run(f"{db.programs}/psql", "-qX", "-v", "ON_ERROR_STOP=1", "-d", db.uri(), "-f", tmp / "database.sql")
            check(mode, db.uri("?ttl=1000"), [*FOUND, SUCCESSOR])
    print("the database of 0.7 opens, and its jobs and messages are finished")


with tempfile.TemporaryDirectory() as temporary:
    {"write": write, "folder": read_folders, "database": read_database}[sys.argv[1]](Path(temporary))
