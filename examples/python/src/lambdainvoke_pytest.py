"""The pytest plugin: the fixture `lambda_engine`, the marker `lambda_explore`, the engine's part of a failed test's report, and the
findings in the summary. pytest finds it in the installed package. It loads the package, and so isolates the process from AWS, only before
the import of a test file or conftest that names it."""

from __future__ import annotations

import os
import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, Generator, Iterator

import pytest

if TYPE_CHECKING:
    from lambdainvoke import Engine


_WRONG_MARKER = pytest.StashKey[str]()
_FINDINGS = pytest.StashKey[dict[str, str]]()  # of pytest-xdist's workers
_NAMES = re.compile(rb"\b(lambda_engine|lambdainvoke)\b")
current_test = ""  # for current_test.py; a strict handler hides the variable PYTEST_CURRENT_TEST
real_stderr = 2  # for hangs.py: a descriptor that pytest does not capture


def _isolate() -> None:
    from lambdainvoke import sdk

    sdk.isolate()


def _isolate_before(path: Path) -> None:
    try:
        source = path.read_bytes()
    except OSError:
        return  # pytest reports it
    if _NAMES.search(source):
        _isolate()


def _watch_conftests(manager: Any) -> None:
    """pytest has no hook before the import of a conftest. A version without this method must still run the tests of other projects."""
    load = getattr(manager, "_importconftest", None)
    if load is None:
        return

    def load_isolated(conftestpath: Path, *args: object, **keywords: object) -> object:
        _isolate_before(conftestpath)
        return load(conftestpath, *args, **keywords)

    manager._importconftest = load_isolated


@pytest.hookimpl(tryfirst=True)
def pytest_collectstart(collector: pytest.Collector) -> None:
    if isinstance(collector, pytest.Module):
        _isolate_before(collector.path)


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node: Any) -> None:
    """A worker of pytest-xdist on this machine inherits the isolated environment."""
    isolation = sys.modules.get("lambdainvoke.isolation")
    if isolation is not None and node.gateway.spec.popen:
        node.workerinput["lambda_isolation"] = isolation.export_changes()


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    _watch_conftests(pluginmanager)  # this is the first hook that pytest calls
    parser.addoption("--lambda-replay", metavar="TOKEN", help="run only this scenario of a test with lambda_explore")
    parser.addini("lambda_start", 'where the clock of lambda_engine starts: "now" or a date (default: 2026-01-01)')
    parser.addini("lambda_copy_packages", "installed packages that each cold start imports again", type="args")


def pytest_configure(config: pytest.Config) -> None:
    global real_stderr
    if real_stderr == 2:
        real_stderr = os.dup(2)
    if changes := getattr(config, "workerinput", {}).get("lambda_isolation"):
        _isolate()
        sys.modules["lambdainvoke.isolation"].import_changes(changes)
    config.addinivalue_line(
        "markers",
        "lambda_explore(faults=, scenarios=, only=, skip=, synchronous=, all_findings=, accept=, stale_answers=): "
        "run the test with each fault that can happen on AWS",
    )
    config.addinivalue_line(
        "markers", "lambda_engine(start=, region=, account=, copy_packages=): the options of the fixture's Engine"
    )


@pytest.fixture
def lambda_engine(request: pytest.FixtureRequest) -> Iterator[Engine]:
    """An engine on a virtual clock of its own, which ends with the test. The marker of this name gives it options."""
    from lambdainvoke import Engine

    options: dict[str, Any] = {"start": request.config.getini("lambda_start") or None}
    options["copy_packages"] = request.config.getini("lambda_copy_packages")
    for marker in reversed(list(request.node.iter_markers("lambda_engine"))):
        if marker.args:
            raise TypeError(f'the marker lambda_engine takes only keywords, such as start="now", but has {marker.args}')
        options |= marker.kwargs
    with Engine(**options) as engine:
        yield engine


def pytest_runtest_logstart(nodeid: str) -> None:
    global current_test
    current_test = nodeid


def pytest_runtest_logfinish() -> None:
    global current_test
    current_test = ""


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    if "lambdainvoke.isolation" in sys.modules:
        sys.modules["lambdainvoke.isolation"].hide()
    if "lambdainvoke.history" in sys.modules:
        sys.modules["lambdainvoke.history"].forget_recent()
    if _WRONG_MARKER in item.stash:
        pytest.fail(item.stash[_WRONG_MARKER], pytrace=False)
    if item.config.getoption("lambda_replay") and item.get_closest_marker("lambda_explore") is None:
        pytest.fail(
            "--lambda-replay is for a test with the marker lambda_explore; select only that test", pytrace=False
        )


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport() -> Generator[None, Any, None]:
    report = (yield).get_result()
    if report.failed and "lambdainvoke.history" in sys.modules:
        for text in sys.modules["lambdainvoke.history"].take_reports():
            if hasattr(report.longrepr, "addsection"):
                report.longrepr.addsection("lambdainvoke", text)
            else:
                report.sections.append(("lambdainvoke", text))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
    if item.get_closest_marker("lambda_explore") is None:
        return None
    from lambdainvoke import Error
    from lambdainvoke.pytest_explore import Search

    try:
        search = Search(item)
    except (Error, TypeError) as error:
        item.stash[_WRONG_MARKER] = f"lambda_explore: {error}"
        return None
    search.run(nextitem)
    return True


def _take_findings() -> dict[str, str]:
    module = sys.modules.get("lambdainvoke.findings")
    return dict(module.take()) if module is not None else {}


def pytest_sessionfinish(session: pytest.Session) -> None:
    """A worker of pytest-xdist hands its findings over. They have their own section, so they leave the summary of warnings."""
    if hasattr(session.config, "workeroutput"):
        session.config.workeroutput["lambda_findings"] = _take_findings()
        if summary := sys.modules.get("lambdainvoke.permission_summary"):
            session.config.workeroutput["lambda_permissions"] = summary.take()
    stats = getattr(session.config.pluginmanager.get_plugin("terminalreporter"), "stats", {})
    others = [report for report in stats.pop("warnings", []) if ": RefusedTemplate: " not in report.message]
    if others:
        stats["warnings"] = others


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: Any) -> None:
    found = getattr(node, "workeroutput", {}).get("lambda_findings", {})
    node.config.stash.setdefault(_FINDINGS, {}).update(found)
    if summary := getattr(node, "workeroutput", {}).get("lambda_permissions"):
        from lambdainvoke import permission_summary

        permission_summary.add(summary)


def pytest_terminal_summary(terminalreporter: Any) -> None:
    found = terminalreporter.config.stash.get(_FINDINGS, {}) | _take_findings()
    if found:
        from lambdainvoke.findings import format_findings

        terminalreporter.section("lambdainvoke", yellow=True)
        terminalreporter.line(format_findings(found.values()))
    summary = sys.modules.get("lambdainvoke.permission_summary")
    if summary and (text := summary.take_text()):
        terminalreporter.line(text)
    _summarize_exploring(terminalreporter)


def _summarize_exploring(terminalreporter: Any) -> None:
    """A test that passes says how much of it was explored, and one that is skipped says why it could not be."""
    outcomes = ("passed", "failed", "skipped", "")
    reports = [report for outcome in outcomes for report in terminalreporter.stats.get(outcome, [])]
    lines = [
        f"{report.nodeid}: {text}"
        for report in reports
        for name, text in getattr(report, "user_properties", [])
        if name == "lambda_explore"
    ]
    if lines:
        terminalreporter.section("lambda_explore")
        terminalreporter.line("\n".join(lines))
