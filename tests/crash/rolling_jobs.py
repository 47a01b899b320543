"""A job queue of the last release works beside a new one in PostgreSQL, and both open the same SQLite file in turn.

The processes are those of integration/embedding/combinations.py, compiled for either release, and its model checks
every start. Like rolling.py, this builds the release, or takes the folder of its build from RELEASE_BUILD."""

import contextlib
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from database import database
from embedding.combinations import BUILD, Scenario, compile_program
from embedding.combinations_cluster import Cluster
from embedding.combinations_model import Job
from rolling import build_release

KEY = ("replace", "k")


class Releases:
    """The processes of both releases on one storage. All jobs belong to one function."""

    def __init__(self, folder: str, cluster: Cluster, storage: str) -> None:
        self.folder, self.cluster = folder, cluster
        self.scenario = Scenario(0, storage, cluster)
        self.function = cluster.model.functions[0]

    def start(self, release: str, mode: str) -> str:
        self.cluster.program = Path(self.folder, release)
        self.cluster.start(mode)
        return list(self.cluster.processes)[-1]

    def send(self, name: str, kind: str, key: tuple[str, str] = ("none", "-")) -> Job:
        job = self.cluster.model.add(self.function, kind)
        job.key = key
        self.scenario.send(job, name)
        self.scenario.settle()
        return job

    def release(self, job: Job, result: str) -> None:
        self.scenario.release(job, result)
        self.scenario.settle()

    def compare_with_model(self, name: str) -> None:
        def difference() -> str:
            return self.scenario.operations.difference(name, self.function)

        self.cluster.wait(lambda: not difference(), difference)

    def begin_with_old_jobs(self) -> str:
        """Leave more than a page of failed jobs, and one that waits."""
        old = self.start("old", "2")
        self.scenario.set_retries(self.function, 1)
        for _ in range(6):
            self.send(old, "failing")
        distant = self.cluster.model.add(self.function, "quick")
        distant.is_distant = True
        self.scenario.send(distant, old, delay_ms=3600 * 1000)
        return old

    def leave_last_error(self, name: str) -> None:
        """The function stays paused, so the job waits for its retry."""
        job = self.send(name, "slow")
        self.scenario.set_paused(self.function, 1)
        self.release(job, "fail")
        self.compare_with_model(name)


@contextlib.contextmanager
def releases(folder: str, storage: str, where: str) -> Iterator[Releases]:
    with contextlib.closing(Cluster(Path(), "jobs", where, folder, storage)) as cluster:
        try:
            yield Releases(folder, cluster, storage)
        except Exception:
            print(*cluster.history, sep="\n")
            raise


def check_postgres(both: Releases) -> None:
    old = both.begin_with_old_jobs()
    predecessor = both.send(old, "slow", ("unique", "k"))
    predecessor.key = KEY
    other = both.send(old, "slow")
    new = both.start("new", "1")
    both.leave_last_error(new)
    both.compare_with_model(old)
    both.cluster.stop(new)
    both.scenario.set_paused(both.function, 0)

    sender = both.start("new", "sender")
    both.release(other, "refuse")
    retried = next(job for job in both.cluster.model.running() if job is not predecessor)
    both.release(retried, "ok")
    both.send(sender, "slow", KEY)
    successor = both.send(sender, "slow", KEY)
    both.send(sender, "quick")  # the old process has a free worker, and passes over the successor
    both.compare_with_model(sender)
    both.release(predecessor, "fail")
    assert successor.running_in == old and predecessor.is_gone
    both.cluster.stop(old)

    new = both.start("new", "1")
    both.send(new, "slow", KEY)
    old = both.start("old", "1")
    successor = both.send(new, "slow", KEY)
    both.cluster.stop(new)
    both.scenario.settle()
    assert successor.running_in == old
    both.release(successor, "refuse")
    both.compare_with_model(sender)


def check_sqlite(both: Releases) -> None:
    both.cluster.stop(both.begin_with_old_jobs())
    new = both.start("new", "1")
    both.leave_last_error(new)
    both.cluster.stop(new)
    old = both.start("old", "1")
    both.scenario.drain()
    both.send(old, "failing")
    both.cluster.stop(old)
    both.compare_with_model(both.start("new", "1"))


def main() -> None:
    old_build = Path(build_release()).resolve()
    with tempfile.TemporaryDirectory() as folder, database("-c", "fsync=off") as db:
        compile_program(Path(folder, "old"), old_build)
        compile_program(Path(folder, "new"), BUILD)
        with releases(folder, "sqlite", f"sqlite:{folder}/jobs.db") as both:
            check_sqlite(both)
        with releases(folder, "postgres", db.uri()) as both:
            check_postgres(both)
    print("the job queues of the last release and of today work on the same storage")


if __name__ == "__main__":
    main()
