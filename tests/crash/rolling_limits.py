"""Limits across an upgrade: one limit holds for release 0.9 and today's library together, and 0.9 runs after a stored rate.

The processes are those of limits.c, compiled for either release. Like rolling.py, this builds the release, or takes the
folder of its build from RELEASE_BUILD."""

import contextlib
import itertools
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from database import database  # noqa: E402
from embedding.combinations import BUILD  # noqa: E402
from harness import wait_until  # noqa: E402
from rolling import build_release  # noqa: E402
from rolling_wiring import Process, compile_program  # noqa: E402

LIMIT = 3


class Site(contextlib.ExitStack):
    """The processes of both releases on one storage."""

    def __init__(self, folder: str, uri: str) -> None:
        super().__init__()
        self.folder, self.uri = folder, uri

    def start(self, release: str, n_jobs: int, rate: int = 0) -> Process:
        process = Process([f"{self.folder}/{release}", self.uri, str(n_jobs), str(LIMIT), str(rate)])
        self.enter_context(process)
        process.wait_for_log("(?m)^ready$")
        return process

    def run(self, release: str, n_jobs: int, rate: int, n_expected: int) -> None:
        process = self.start(release, n_jobs, rate)
        await_runs(process, n_expected)
        time.sleep(1)
        process.stop_and_check()
        assert len(process.lines("ran")) == n_expected, process.log_tail()


def await_runs(process: Process, n_more: int, n_before: int = 0) -> None:
    wait_until(f"{n_more} runs", lambda: len(process.lines("ran")) >= n_before + n_more, server=process)


def count_most_at_once(processes: list[Process]) -> int:
    runs = [line.split() for process in processes for line in process.lines("ran")]
    changes = sorted([(int(begin), 1) for begin, _ in runs] + [(int(end), -1) for _, end in runs])
    return max(itertools.accumulate(change for _, change in changes))


def check_side_by_side(site: Site) -> None:
    """Each newcomer gets slots from a busy process of the other release, also after a stop and a kill of that one."""
    processes = [site.start("old", 6000)]
    for number, release in enumerate(["new", "old", "new", "old"]):
        previous, newcomer = processes[-1], site.start(release, 0)
        processes.append(newcomer)
        await_runs(newcomer, 20)
        await_runs(previous, 20, len(previous.lines("ran")))
        if number < 2:
            previous.stop_and_check()
        else:
            previous.kill()
        await_runs(newcomer, 20, len(newcomer.lines("ran")))
    assert count_most_at_once(processes) == LIMIT


def check_rollback(site: Site) -> None:
    """Release 0.9 has its own rate, and leaves the stored starts alone."""
    site.run("new", n_jobs=30, rate=5, n_expected=5)
    site.run("old", n_jobs=0, rate=7, n_expected=7)
    site.run("new", n_jobs=0, rate=8, n_expected=3)
    site.run("old", n_jobs=0, rate=0, n_expected=15)
    site.run("new", n_jobs=4, rate=0, n_expected=4)


def main() -> None:
    old_build = Path(build_release()).resolve()
    with tempfile.TemporaryDirectory() as folder, database("-c", "fsync=off") as db:
        compile_program("limits.c", Path(folder, "old"), old_build)
        compile_program("limits.c", Path(folder, "new"), BUILD)
        for uri in (f"sqlite:{folder}/jobs.db", db.uri("?schema=rollback")):
            with Site(folder, uri) as site:
                check_rollback(site)
        with Site(folder, db.uri("?ttl=2000")) as site:
            check_side_by_side(site)
    print("limits hold for the last release and today's library together")


if __name__ == "__main__":
    main()
