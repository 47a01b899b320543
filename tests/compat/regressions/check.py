"""check.py sqlite|postgres HEADERS PROGRAMS [CHECK...] - the right results of the programs in programs.cc.

PROGRAMS is that file, compiled with the headers of HEADERS: 0.7, 0.8 or today. It runs with today's libraries.
"""

import contextlib
import itertools
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "integration"))
from database import database
from harness import TIMEOUT_S

STORAGE, HEADERS, PROGRAMS = sys.argv[1:4]


def run(*arguments):
    done = subprocess.run([PROGRAMS, *arguments], check=True, stdout=subprocess.PIPE, text=True, timeout=TIMEOUT_S)
    return done.stdout.splitlines()


def expect(wanted, *arguments):
    printed = run(*arguments)
    assert sorted(printed) == sorted(wanted), f"{' '.join(arguments)} printed {printed}, and not {wanted}"


def destructor(new_storage):
    """The destructor calls no destination. Unlike that of 0.7, today's stores the last result for the next start."""
    where = new_storage()
    printed = run("loop", where)
    assert set(printed) <= {"a receipt"}, f"loop printed {printed}"
    if HEADERS == "today":
        missing = 3 - len(printed)
        expect(["a receipt"] * missing, "receipts", where, str(missing))


def full_queue(new_storage):
    """publish and upload throw for an event that is not stored. occur retries it from memory, as both did in 0.7."""
    refused = ["throws LI_E_FULL", "100 accepted, 100 handled"]
    retried = ["300 accepted, 300 handled"]
    expect(retried if HEADERS == "0.7" else refused, "burst", new_storage(), "publish")
    expect(refused, "burst", new_storage(), "upload")
    expect(retried, "burst", new_storage(), "occur-sns")
    expect(retried, "burst", new_storage(), "occur-s3")


# A binary of 0.8 has that release's destructor, which is in a header.
CHECKS = [
    (destructor, "sqlite", "0.7 today"),
    (full_queue, "sqlite", "0.7 0.8 today"),
]


@contextlib.contextmanager
def storages():
    """Yields a function that returns the location of an empty storage."""
    if STORAGE == "sqlite":
        numbers = itertools.count()
        with tempfile.TemporaryDirectory() as folder:
            yield lambda: f"{folder}/{next(numbers)}.db"
        return
    with database("-c", "fsync=off") as db:

        def emptied():
            db.ask("DROP SCHEMA IF EXISTS lambdainvoke CASCADE")
            return db.uri()

        yield emptied


def main():
    chosen = sys.argv[4:]
    with storages() as new_storage:
        for check, its_storages, its_headers in CHECKS:
            if STORAGE in its_storages.split() and HEADERS in its_headers.split():
                if not chosen or check.__name__ in chosen:
                    check(new_storage)


if __name__ == "__main__":
    main()
