"""Declared wiring across an upgrade: today's library starts on the data of release 0.9, runs beside it, and is rolled back to it.

The processes are those of wiring.c, compiled for either release. Like rolling.py, this builds the release, or takes the
folder of its build from RELEASE_BUILD."""

import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))
from database import database  # noqa: E402
from embedding.combinations import BUILD, headers_of  # noqa: E402
from harness import ServerProcess, wait_until  # noqa: E402
from rolling import build_release  # noqa: E402

NAMED_LINES = [
    "named",
    "variable",
    "limit",
]  # release 0.9 cannot tell these from a customer's, unless it prunes
FIRST = ["news-red", "sales-red", "timer", "mapping", *NAMED_LINES]
SECOND = ["news-blue"]  # one line is edited, and the others are deleted


class Process(ServerProcess):
    def lines(self, first_word: str) -> list[str]:
        return re.findall(rf"^{first_word}\b ?(.*)\n", self.read_log(), re.MULTILINE)

    def report(self) -> list[str]:
        n_before = len(self.lines("report"))
        self.send_signal(signal.SIGUSR1)
        return wait_until(
            "a report", lambda: self.lines("report")[n_before:], server=self
        )[0].split()

    def wiring(self) -> list[str]:
        return sorted(word for word in self.report() if not word.startswith("="))

    def expect(self, lines: list[str]) -> None:
        found = self.wiring()
        assert found == sorted(lines), (
            f"{self.name} has {found}, expected {sorted(lines)}{self.log_tail()}"
        )

    def await_wiring(self, lines: list[str]) -> None:
        wait_until(
            lambda: f"{sorted(lines)} in {self.name}, which has {self.wiring()}",
            lambda: self.wiring() == sorted(lines),
            interval_s=0.2,
        )

    def await_run(self, run: str) -> None:
        wait_until(f"the run {run!r}", lambda: run in self.lines("ran"), server=self)


class Site(contextlib.ExitStack):
    """The processes of both releases on one storage."""

    def __init__(self, folder: str, uri: str) -> None:
        super().__init__()
        self.folder, self.uri = folder, uri
        self.hours = 0
        self.processes: list[Process] = []

    def open(self, release: str, *arguments: str) -> Process:
        process = Process(
            [f"{self.folder}/{release}", self.uri, str(self.hours), *arguments]
        )
        self.enter_context(process)
        self.processes.append(process)
        process.wait_for_log("(?m)^ready$")
        return process

    def start(self, release: str, lines: list[str]) -> Process:
        return self.open(release, "register", *lines)

    def restart(self, release: str, lines: list[str]) -> Process:
        self.stop_all()
        return self.start(release, lines)

    def stop_all(self) -> None:
        for process in self.processes:
            process.stop_and_check()

    def expect_in_senders(self, lines: list[str]) -> None:
        self.stop_all()
        for release in "old", "new":
            sender = self.open(release)
            sender.expect(lines)
            sender.stop_and_check()

    def runs(self, tag: str) -> int:
        return sum(
            run.split()[0] == tag
            for process in self.processes
            for run in process.lines("ran")
        )

    def expect_each_event_to_run_once(self) -> None:
        for tag in "news-red", "news-blue", "sales-red":
            n_fired = sum(
                report.split().count(tag)
                for process in self.processes
                for report in process.lines("report")
            )
            wait_until(
                f"{n_fired} runs of {tag}",
                lambda tag=tag, n_fired=n_fired: self.runs(tag) >= n_fired,
            )
            assert self.runs(tag) == n_fired, (
                f"{tag} has fired {n_fired} times, but has run {self.runs(tag)} times"
            )


def unchanged_lines_keep_their_ids_and_state(site: Site) -> None:
    before = site.start("old", [*FIRST, "disable-timer"]).report()
    site.stop_all()
    site.hours = 3
    new = site.start("new", FIRST)
    assert new.report() == before, (new.report(), before)
    new.await_run("named true")
    assert "removed" not in new.read_log(), new.log_tail()
    assert site.restart("old", FIRST).report() == before
    site.stop_all()
    assert (site.runs("named"), site.runs("timer")) == (1, 0)


def undeclared_on_calls_end_and_older_lines_stay_until_a_prune(site: Site) -> None:
    site.start("old", FIRST)
    site.restart("new", SECOND).expect([*SECOND, *NAMED_LINES])
    site.restart("new", [*SECOND, "prune"]).expect(SECOND)
    site.expect_in_senders(SECOND)


def a_superseded_trigger_stays_off_until_it_is_declared(site: Site) -> None:
    before = site.start("old", ["news-red"]).report()
    site.restart("old", ["news-blue"])
    site.expect_in_senders(["news-blue"])
    assert site.restart("new", ["news-red"]).report() == before
    site.expect_in_senders(["news-red"])


def a_rollout_of_the_library_and_then_of_an_edit(site: Site) -> None:
    old = site.start("old", FIRST)
    before = old.report()
    upgraded = site.start("new", FIRST)
    assert upgraded.report() == before
    assert old.report() == before
    old.stop_and_check()

    edited = site.start("new", SECOND)
    edited.expect([*SECOND, *FIRST[1:]])
    upgraded.stop_and_check()
    edited.await_wiring(SECOND)
    edited.await_run("news-blue unset")
    site.expect_each_event_to_run_once()

    assert site.restart("new", FIRST).report() == before
    assert site.restart("old", FIRST).report() == before


def the_old_release_follows_an_ending_and_does_not_count_as_running(site: Site) -> None:
    old = site.start("old", FIRST)
    new = site.start("new", SECOND)
    new.expect([*SECOND, *NAMED_LINES])
    old.await_wiring([*SECOND, *NAMED_LINES])

    old.stop_and_check()
    old = site.start("old", FIRST)
    old.await_wiring(
        NAMED_LINES
    )  # release 0.9 does not fire a trigger that it found at its start and has not declared
    new.await_wiring([*SECOND, *NAMED_LINES])
    site.expect_each_event_to_run_once()


def a_rollback_to_the_old_release_and_a_second_rollout(site: Site) -> None:
    site.start("old", FIRST)
    site.restart("new", FIRST)
    site.restart("new", SECOND).expect(SECOND)

    old = site.restart("old", FIRST)
    old.expect(FIRST)
    old.send_signal(signal.SIGUSR2)
    old.await_run("order true")
    before = site.restart("old", [*FIRST, "prune"]).report()
    site.expect_in_senders(FIRST)

    assert site.restart("new", FIRST).report() == before
    site.restart("new", SECOND).expect(SECOND)
    new = site.restart("new", FIRST)
    assert new.report() == before
    new.send_signal(signal.SIGUSR2)
    new.await_run("order true")
    site.expect_each_event_to_run_once()


IN_TURN = [
    unchanged_lines_keep_their_ids_and_state,
    undeclared_on_calls_end_and_older_lines_stay_until_a_prune,
    a_superseded_trigger_stays_off_until_it_is_declared,
    a_rollback_to_the_old_release_and_a_second_rollout,
]
SIDE_BY_SIDE = [
    a_rollout_of_the_library_and_then_of_an_edit,
    the_old_release_follows_an_ending_and_does_not_count_as_running,
]


def compile_program(source: str, program: Path, build: Path) -> None:
    flags = [
        "-D_GNU_SOURCE",
        "-pthread",
        "-Wall",
        "-Wextra",
        "-Werror",
        f"-I{headers_of(build)}",
    ]
    libraries = [
        f"-L{build}",
        f"-Wl,-rpath,{build}",
        "-llambdainvoke-sqlite",
        "-llambdainvoke-postgres",
        "-llambdainvoke",
    ]
    subprocess.run(
        [
            *os.environ.get("CC", "cc").split(),
            *flags,
            HERE / source,
            "-o",
            program,
            *libraries,
        ],
        check=True,
    )


def check(case: Callable[[Site], None], folder: str, uri: str) -> None:
    with Site(folder, uri) as site:
        case(site)
        site.stop_all()
    print(f"ok: {uri.partition(':')[0]}: {case.__name__.replace('_', ' ')}")


def main() -> None:
    old_build = Path(build_release()).resolve()
    with tempfile.TemporaryDirectory() as folder, database("-c", "fsync=off") as db:
        compile_program("wiring.c", Path(folder, "old"), old_build)
        compile_program("wiring.c", Path(folder, "new"), BUILD)
        for case in IN_TURN:
            check(case, folder, f"sqlite:{folder}/{case.__name__}.db")
        for number, case in enumerate(IN_TURN + SIDE_BY_SIDE):
            check(case, folder, db.uri(f"?schema=case{number}"))


if __name__ == "__main__":
    main()
