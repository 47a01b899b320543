"""regressions.py sqlite|postgres PROGRAMS [CHECK...] - the right results of the programs in regressions.cc.

PROGRAMS is that file, compiled.
"""

import contextlib
import itertools
import subprocess
import sys
import tempfile

from database import database
from harness import TIMEOUT_S

STORAGE, PROGRAMS = sys.argv[1:3]
EACH_MINUTE, YEARLY = "cron(* * * * ? *)", "cron(0 3 1 7 ? *)"


def run(*arguments):
    done = subprocess.run([PROGRAMS, *arguments], check=True, stdout=subprocess.PIPE, text=True, timeout=TIMEOUT_S)
    return done.stdout.splitlines()


def expect(wanted, *arguments):
    printed = run(*arguments)
    assert sorted(printed) == sorted(wanted), f"{' '.join(arguments)} printed {printed}, and not {wanted}"


def edited_trigger(new_storage):
    """A process that only sends follows a worker's edit, and then its rollback."""
    where = new_storage()
    run("worker", where, "placed")
    for topic, shipped in (("paid", "ships a paid order"), ("placed", "ships an unpaid order")):
        run("worker", where, topic)
        run("web", where)
        expect([shipped], "worker", where, topic)


def edited_schedule(new_storage):
    """No version of a schedule fires in another service, and the old one does not fire before the new declaration."""
    where = new_storage()
    run("biller", where, EACH_MINUTE)
    run("biller", where, YEARLY)
    expect([], "mailer", where)
    run("biller", where, EACH_MINUTE)
    expect([], "mailer", where)

    where = new_storage()
    run("biller", where, EACH_MINUTE)
    run("biller", where, YEARLY)
    expect([], "late-biller", where, YEARLY)


def destructor(new_storage):
    """The destructor calls no destination, and stores the last result for the next start."""
    where = new_storage()
    printed = run("loop", where)
    assert set(printed) <= {"a receipt"}, f"loop printed {printed}"
    missing = 3 - len(printed)
    expect(["a receipt"] * missing, "receipts", where, str(missing))


def prune(new_storage):
    """A schedule, a limit and a retry setting of run time survive the next start's prune, and declared ones do not."""
    subscribed = ["schedule customer", "schedule reminder", "limit 2", "retries 3"]
    for before in (["prune", "start"], ["prune"], ["start"], ["run"]):
        where = new_storage()
        expect(subscribed, "reports", where, *before, "subscribe")
        expect(subscribed, "reports", where, "prune", "start")

    where = new_storage()
    expect(subscribed, "reports", where, "subscribe", "prune", "start")
    expect([], "reports", where, "prune", "start")


def full_queue(new_storage):
    """Each call that reports a source event throws if the event is not stored."""
    refused = ["throws LI_E_FULL", "100 accepted, 100 handled"]
    expect(refused, "burst", new_storage(), "publish")
    expect(refused, "burst", new_storage(), "upload")
    expect(refused, "burst", new_storage(), "occur-sns")
    expect(refused, "burst", new_storage(), "occur-s3")


CHECKS = {
    "sqlite": [edited_trigger, edited_schedule, destructor, prune, full_queue],
    "postgres": [edited_trigger, edited_schedule],
}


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
    chosen = sys.argv[3:]
    with storages() as new_storage:
        for check in CHECKS[STORAGE]:
            if not chosen or check.__name__ in chosen:
                check(new_storage)


if __name__ == "__main__":
    main()
